//! Recovers from a loss of quorum, and makes the journal of the history database account for it.
//!
//! The survivors may lack acknowledged opt-outs and the records of campaign calls. If the database
//! has lost the same ones, the two agree and no rewind is noticed. The offline recovery therefore
//! leaves a marker, and the node moves every journal ahead before it uses the database again.

use std::{
    collections::BTreeSet,
    fs::{self, File},
    path::Path,
    time::Duration,
};

use cluster::{NodeIdentity, QuorumRecoveryReport, RaftStoreError};
use cluster_version::Feature;
use proto::v1::{
    JournalRecovery, JournalWrite, RowsRequest, directory_entry, journal_write,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};
use tokio::time::sleep;

use crate::{monotonic_clock::now_us, shard_router::ShardRouter};

/// The file in a node's data directory that says that the journal has yet to be moved.
const MARKER: &str = "quorum-recovered";
const LEADER_TIMEOUT: Duration = Duration::from_secs(5);
const RETRY_DELAY: Duration = Duration::from_millis(250);

/// Makes the nodes in `only` the sole voters of every shard in a stopped node's data directory. If
/// `write` is false, it only reports the changes.
///
/// # Errors
/// Fails if the directory is in use, belongs to another node, or cannot be read or written.
pub fn recover(
    folder: &Path,
    identity: &NodeIdentity,
    only: &BTreeSet<u64>,
    write: bool,
) -> Result<Vec<QuorumRecoveryReport>, RaftStoreError> {
    let reports = cluster::recover(folder, identity, only, write)?;
    if write {
        let path = folder.join(MARKER);
        let created = File::create(&path).and_then(|_| File::open(folder)?.sync_all());
        created.map_err(|source| RaftStoreError::Io { path, source })?;
    }
    Ok(reports)
}

/// Returns when the journal accounts for a quorum recovery of this node, if there was one.
pub async fn move_journal_ahead(folder: &Path, shards: &ShardRouter) {
    let marker = folder.join(MARKER);
    if !marker.exists() {
        return;
    }
    while Box::pin(try_to_move(shards)).await.is_none() {
        sleep(RETRY_DELAY).await;
    }
    if let Err(error) = fs::remove_file(&marker) {
        tracing::warn!(%error, file = %marker.display(), "cannot delete a file; delete it before the next start");
    }
}

async fn try_to_move(shards: &ShardRouter) -> Option<()> {
    let reply = shards.query(0, PeerQuery::Rows(RowsRequest {}), LEADER_TIMEOUT).await;
    let Ok(Some(PeerQueryResult::Documents(rows))) = reply else {
        return None;
    };
    if !Feature::DatabaseJournal.is_enabled(rows.rules) {
        return Some(());
    }
    let version = rows.version + rows.changes;
    let database = shards.queries().read_local_directory(move |directory| {
        (directory.view_version() >= version)
            .then(|| directory.history_database().map(str::to_owned))
    });
    let Some(database) = database.await?? else { return Some(()) };

    let position = journal::position_after_loss(now_us() / 1_000);
    for tenant in rows.tenants {
        let recovery = JournalRecovery { position, ..JournalRecovery::default() };
        let kind = Some(journal_write::Kind::Recover(recovery));
        let write = JournalWrite { database: database.clone(), tenant: tenant.name, kind };
        shards
            .propose(directory_entry::Kind::WriteJournal(write), LEADER_TIMEOUT)
            .await
            .ok()?
            .ok()?;
    }
    Some(())
}
