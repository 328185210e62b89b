//! Generates the master key of a new installation (ADR 0118).

use anyhow::{anyhow, ensure};
use object_storage::process_environment;
use recording::MasterKey;

use super::recording_store::RecordingStore;
use crate::http_transport::{HttpTransport, OutboundHttpConfig};

/// The store's folder with everything that depends on a master key: files, manifests, legal holds
/// and tenant keys.
const ENCRYPTED_FOLDER: &str = "recordings";

/// Generates a master key for the recording store at `location`, which must not need one already.
///
/// # Errors
/// Fails if the store has recordings or tenant keys, or cannot be listed.
#[async_macros::boxed]
pub async fn generate_first_master_key(
    location: &str,
    http: &OutboundHttpConfig,
) -> anyhow::Result<MasterKey> {
    let transport = HttpTransport::new(http)?;
    let network = transport.object_storage_settings();
    let store = RecordingStore::open(location, None, &process_environment(), network)?;

    let folders = store.list_folders(ENCRYPTED_FOLDER).await.map_err(|error| anyhow!("{error}"))?;
    ensure!(
        folders.is_empty(),
        "the recording store has recordings or tenant keys that need an earlier master key; \
         restore that key from your backup, or give a new installation a store of its own"
    );

    Ok(MasterKey::generate()?)
}
