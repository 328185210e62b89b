//! Implements `cordctl recording key`, which lists and rotates the keys that encrypt recordings.

use clap::Subcommand;
use proto::v1::{
    ListRecordingKeysRequest, RecordingKeyInfo, ReencryptRecordingKeysRequest,
    RotateRecordingKeyRequest, recordings_client::RecordingsClient,
};

use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{ToJson as _, impl_to_json},
    list_rendering::TableRow,
    output_rendering::OutputRenderer,
    table_columns::TableColumn,
};

/// List and rotate the keys that encrypt recordings.
#[derive(Debug, Subcommand)]
pub(crate) enum KeyCommand {
    /// List the versions of the recording keys of all tenants, or of the one in --tenant.
    ///
    /// JSON output is an array with one object for each version, with these fields:
    ///
    /// - `tenant`, `version`, `created_at_ms`: The key's tenant, version and creation time.
    ///
    /// - `state`: `active` for the newest version, `retiring` while a rotation moves recordings away
    ///   from a version, and then `retired`.
    ///
    /// - `master_key_id`: The fingerprint of the master key that encrypts the version.
    List,
    /// Create a new version of the tenant's key.
    ///
    /// Existing recordings move to it in the background, and their audio is not rewritten. JSON
    /// output is an object with the fields of `cordctl recording key list`.
    Rotate {
        /// Rotate even if the worker cannot decrypt the active version, because its master key is lost.
        #[arg(long)]
        force: bool,
    },
    /// Encrypt the keys of all tenants, or of the one in --tenant, with the first master key.
    ///
    /// Run this after you have put a new master key first in every worker's --recording-master-key.
    /// The output is that of `cordctl recording key list`. An earlier version whose master key the
    /// worker lacks is skipped, and still shows that key's fingerprint. Manifests follow in the
    /// background, so keep the earlier master key until `cordctl recording status` shows none pending.
    Reencrypt,
}

impl_to_json! { RecordingKeyInfo as it =>
    tenant, version, state = it.state().word(), master_key_id, created_at_ms,
}

pub(super) async fn run(
    command: &KeyCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let list = match command {
        KeyCommand::List => {
            let request = ListRecordingKeysRequest {};
            cluster
                .send("recording key list", request, RecordingsClient::list_recording_keys)
                .await?
        }
        KeyCommand::Reencrypt => {
            let request = ReencryptRecordingKeysRequest {};
            cluster
                .send_long_running(
                    "recording key reencrypt",
                    request,
                    RecordingsClient::reencrypt_recording_keys,
                )
                .await?
        }
        KeyCommand::Rotate { force } => {
            // A repeated request adds a second version, which does no harm.
            let request = RotateRecordingKeyRequest { force: *force };
            let key = cluster
                .send_change(
                    "recording key rotate",
                    request,
                    RecordingsClient::rotate_recording_key,
                )
                .await?;
            return output.show(&key.to_json(), |page| {
                let RecordingKeyInfo { tenant, version, .. } = &key;
                page.line(format!("tenant {tenant} now records with version {version} of its key"));
                page.line("Run `cordctl backup save` now: earlier backups lack this version.");
            });
        }
    };
    output.list(cluster.tenant_scope(), list.keys)
}

impl TableRow for RecordingKeyInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::count("VERSION", |it| Some(it.version.into())),
        TableColumn::state("STATE", |it| it.state().word().to_owned()),
        TableColumn::timestamp("CREATED", |it| Some(it.created_at_ms)),
        TableColumn::text("MASTER KEY", |it| it.master_key_id.clone()),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        &self.tenant
    }
}
