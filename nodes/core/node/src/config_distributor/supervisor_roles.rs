//! Gives an upgraded tenant the roles of its supervisors.
//!
//! Call monitoring needs each supervisor's role and teams in the tenant's state machine. Earlier
//! cluster versions dropped both, so those documents are sent again after an upgrade.

use std::sync::Arc;

use cluster_version::Feature;
use proto::v1::{TenantRow, command};

use super::{ConfigSnapshot, REQUEST_TIMEOUT, config_update_parts};
use crate::shard_router::{ShardRouter, ShardUnavailable};

/// Sends the documents of the tenant's supervisors and admins again, without changing the
/// configuration version. A tenant that already knows their roles ignores them.
pub(super) async fn resend(
    shards: &ShardRouter,
    snapshot: &ConfigSnapshot,
    row: &TenantRow,
) -> Result<(), ShardUnavailable> {
    if !Feature::CallRecording.is_enabled(snapshot.cluster_version) {
        return Ok(());
    }
    let (store, tenant, version) =
        (Arc::clone(&snapshot.documents), row.tenant_name().into_owned(), row.documents);
    let collect = move || {
        let users = store.users_who_may_monitor(tenant.wire_name());
        let documents = users.map(|user| config::effective_document(&store, user));
        config_update_parts::split_update(version, version, documents, Vec::new())
    };
    let parts = tokio::task::spawn_blocking(collect).await.unwrap_or_default();
    for part in parts.into_iter().filter(|part| !part.upserts.is_empty()) {
        let command = command::Kind::ChangeDocuments(part);
        if let Err(rejection) = shards.submit(row.number, command, REQUEST_TIMEOUT).await? {
            tracing::debug!(
                tenant = row.name,
                detail = rejection.detail,
                "the tenant rejected its supervisors' documents, probably because it has newer ones"
            );
        }
    }
    Ok(())
}
