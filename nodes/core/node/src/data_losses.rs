//! Reports lost data to the directory, from which the status, `cordctl doctor`, the audit log and
//! an alert learn of it.

use std::time::Duration;

use cluster_version::Feature;
use proto::v1::{DataLoss, directory_entry::Kind};

use crate::{directory::Directory, shard_router::ShardRouter};

const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);

/// Stores a report. Repeating it changes nothing, and a larger one of the same loss replaces it.
/// Before cluster version 16, only the audit log gets it.
///
/// # Errors
/// Fails if the directory is unavailable. The caller must then repeat the report.
pub async fn report(shards: &ShardRouter, loss: DataLoss) -> Result<(), String> {
    let entry = shards.queries().read_local_directory(move |directory| entry_for(directory, loss));
    let Some(entry) = entry.await.ok_or("cannot report lost data: this node is overloaded")? else {
        return Ok(());
    };
    match Box::pin(shards.propose(entry, COMMIT_TIMEOUT)).await {
        Ok(outcome) => outcome.map_err(|rejection| rejection.detail),
        Err(error) => Err(format!("cannot report lost data: {error}")),
    }
}

/// Returns `None` if the directory has the report already.
fn entry_for(directory: &Directory, loss: DataLoss) -> Option<Kind> {
    if Feature::DataLosses.is_enabled(directory.cluster_version()) {
        return (!directory.knows_loss(&loss)).then_some(Kind::ReportLoss(loss));
    }
    let audit = crate::directory::loss_audit(&loss);
    let is_audited = directory.audit().rev().any(|record| record.what.as_ref() == Some(&audit));
    (!is_audited).then_some(Kind::Audit(audit))
}
