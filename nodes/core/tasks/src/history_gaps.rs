//! Finds out whether the history database lacks records that the nodes no longer hold, before the export
//! has noticed that.

use api_types::worker_tasks::StoreHistory;
use cluster_version::Feature;
use history::ExportCursor;
use node::{
    directory::{ClusterIdentity, Directory},
    record_backfill::fetch_next_chunk,
    shard_router::ShardRouter,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::StoreHistoryTask;

use crate::database_journal;

/// Returns true if the export has yet to report a gap to the database, which then queues a reindex.
/// Otherwise the database already has every reindex that a restore calls for.
pub async fn has_unreported_gap(
    shards: &ShardRouter,
    dispatcher: &TaskDispatcher,
) -> Result<bool, WorkerTaskError> {
    let identity = shards.queries().read_local_directory(identity).await;
    let Some(identity) = identity.ok_or_else(|| unknown("this node is overloaded or starting"))?
    else {
        return Ok(false);
    };
    // The restore of a whole site leaves no gap, and shows only in the journal.
    database_journal::check(shards, dispatcher).await?;

    let mut nodes = shards.members().all();
    for shard in identity.shards.into_iter().filter(|shard| *shard != 0) {
        let cluster = identity.cluster.clone();
        let read = StoreHistory(StoreHistoryTask { cluster, shard, ..Default::default() });
        let cursor = dispatcher.run(read).await?.cursor.parse::<ExportCursor>();
        let after = cursor.map_err(|error| WorkerTaskError::Permanent(error.to_string()))?.index;

        let next = fetch_next_chunk(shards.channels(), &mut nodes, shard, after, u64::MAX).await;
        if next.is_some_and(|chunk| chunk.from > after && !chunk.entries.is_empty()) {
            return Ok(true);
        }
        if nodes.is_empty() {
            return Err(unknown("no node answered"));
        }
    }
    Ok(false)
}

fn unknown(cause: &str) -> WorkerTaskError {
    WorkerTaskError::Temporary(format!("could not check it for missing records, because {cause}"))
}

/// Returns `None` while the cluster reindexes nothing by itself.
fn identity(directory: &Directory) -> Option<ClusterIdentity> {
    let reindexes = Feature::ReindexPeriods.is_enabled(directory.cluster_version());
    directory.identity().filter(|_| reindexes).cloned()
}
