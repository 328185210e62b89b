//! Connects the history database with its journal in the directory (ADR 0083).
//!
//! Every node relays its workers' requests to the directory's leader. That leader also has a worker
//! compare the database with the journal regularly, which migrates the schema after an upgrade and
//! notices a rewind while nothing is written.

use std::{collections::HashMap, time::Duration};

use api_types::worker_tasks::database;
use cluster_version::Feature;
use node::{
    directory::Directory,
    poll_timer::next_poll,
    shard_router::ShardRouter,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};
use proto::v1::{
    DatabaseCheck, JournalReply, JournalRequest, directory_entry, journal_request::Kind,
    node_message, peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};

/// How long a worker's request waits for the directory to have a leader.
const LEADER_TIMEOUT: Duration = Duration::from_secs(3);
/// The most requests that are relayed at once. A worker has one for each open transaction.
const REQUESTS_MAX: usize = 256;
const CHECK_INTERVAL: Duration = Duration::from_secs(2);

/// Answers the workers' requests to the journal until the node stops.
pub(crate) async fn relay_requests(shards: ShardRouter, dispatcher: TaskDispatcher) {
    let relay = |request: JournalRequest, _: u64| {
        let shards = shards.clone();
        async move {
            let reply = answer(&shards, request.kind).await;
            node_message::Kind::Journal(JournalReply { id: request.id, ..reply })
        }
    };
    dispatcher.answer_requests(|queues| &mut queues.journal, REQUESTS_MAX, relay).await;
}

async fn answer(shards: &ShardRouter, request: Option<Kind>) -> JournalReply {
    let failed =
        |error: String, is_rejected| JournalReply { error, is_rejected, ..JournalReply::default() };
    let unsupported =
        || failed("a node does not support this request; upgrade the nodes".into(), true);
    match request {
        Some(Kind::Read(read)) => {
            match shards.query(0, PeerQuery::Journal(read), LEADER_TIMEOUT).await {
                Ok(Some(PeerQueryResult::Journal(reply))) => reply,
                Ok(_) => unsupported(),
                Err(error) => failed(error.to_string(), false),
            }
        }
        Some(Kind::Write(write)) => {
            // An earlier release stops at a log entry that it does not know.
            let version = shards.queries().read_local_directory(Directory::cluster_version).await;
            if !Feature::DatabaseJournal.is_enabled(version.unwrap_or_default()) {
                return failed("this node is not at cluster version 15 yet".into(), false);
            }
            match shards.propose(directory_entry::Kind::WriteJournal(write), LEADER_TIMEOUT).await {
                Ok(Ok(())) => JournalReply::default(),
                Ok(Err(rejection)) => failed(rejection.detail, true),
                Err(error) => failed(error.to_string(), false),
            }
        }
        None => unsupported(),
    }
}

/// Has the database checked until the node stops. Only the directory's leader does so.
pub(crate) async fn check_regularly(shards: ShardRouter, dispatcher: TaskDispatcher) {
    loop {
        next_poll(CHECK_INTERVAL).await;
        if dispatcher.database_streams().is_empty() {
            continue;
        }
        if shards.queries().read_directory_as_leader(|_| ()).await.is_ok() {
            // The export and the worker's log report a database that fails.
            let _ = check(&shards, &dispatcher).await;
        }
    }
}

/// Has a worker repair every tenant whose rows are not at the journal's position.
pub(crate) async fn check(
    shards: &ShardRouter,
    dispatcher: &TaskDispatcher,
) -> Result<(), WorkerTaskError> {
    if let Some(positions) = shards.queries().read_local_directory(positions).await.flatten() {
        let contents = dispatcher.run(database::Check(DatabaseCheck { positions })).await?;
        dispatcher.set_database_contents(contents);
    }
    Ok(())
}

/// Returns each tenant's position in the journal, or `None` if the cluster has no journal yet.
fn positions(directory: &Directory) -> Option<HashMap<String, u64>> {
    Feature::DatabaseJournal.is_enabled(directory.cluster_version()).then(|| {
        directory
            .tenants()
            .map(|row| (row.name.clone(), directory.journal().position(&row.name)))
            .collect()
    })
}
