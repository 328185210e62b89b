//! Implements `ConfirmClock` and `RepairClock` (ADR 0156). Both change one log after another, and can be
//! repeated after a failure.

use api_types::worker_tasks::RepairDeadlines;
use cluster_version::Feature;
use node::{monotonic_clock::now_ms, node_vitals::clock_error_ms, task_dispatcher::TaskDispatcher};
use node_api::{cluster_overview::LogTime, cluster_querier::ClusterQuerier};
use proto::v1::{
    ClockChange, ClockChangeReply, ConfirmTime, RepairTime, TotalsRequest, command,
    directory_entry, peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};
use tonic::Status;

pub(super) async fn confirm(querier: &ClusterQuerier) -> Result<ClockChangeReply, Status> {
    let logs = read_logs(querier).await?;
    if logs.iter().any(|log| log.ahead_ms > 0) {
        return Err(Status::failed_precondition(
            "the skipped time has not passed by the nodes' clocks; run `cordctl clock repair` instead",
        ));
    }

    let entry = directory_entry::Kind::ConfirmTime(ConfirmTime {});
    let command = command::Kind::ConfirmTime(ConfirmTime {});
    change(querier, logs, |log| log.skipped_ms, entry, command).await
}

pub(super) async fn repair(
    querier: &ClusterQuerier,
    dispatcher: &TaskDispatcher,
) -> Result<ClockChangeReply, Status> {
    let logs = read_logs(querier).await?;
    let entry = directory_entry::Kind::RepairTime(RepairTime {});
    let command = command::Kind::RepairTime(RepairTime {});
    let reply = change(querier, logs, |log| log.ahead_ms, entry, command).await?;

    let queries = querier.shards.queries();
    if queries.read_local_directory(|it| it.history_database().is_some()).await != Some(false) {
        dispatcher.run(RepairDeadlines(now_ms())).await.map_err(|error| {
            Status::failed_precondition(format!(
                "the time is right again, but the deadlines in the history database may not be: \
                 {error}; repeat the command when the database is available"
            ))
        })?;
    }
    Ok(reply)
}

/// Returns the times of all logs, if the cluster is ready to change them.
async fn read_logs(querier: &ClusterQuerier) -> Result<Vec<LogTime>, Status> {
    let directory = querier.directory_rows().await?;
    if !Feature::TimeRepair.is_enabled(directory.rules) {
        return Err(Status::failed_precondition(
            "this needs cluster version 16; upgrade every node, then run `cordctl upgrade finish`",
        ));
    }

    // Each leader writes its own time, so that must not be in doubt.
    let nodes = querier.describe_all().await;
    if nodes.iter().flat_map(|(_, node)| node).any(|node| clock_error_ms(node) != 0) {
        return Err(Status::failed_precondition(
            "a node's clock differs from the time that it works with, as `cordctl status` shows; \
             correct the clock, or restart the node if its clock is right",
        ));
    }

    let query = PeerQuery::Totals(TotalsRequest::default());
    let replies = querier.query_each(&directory.tenants, query).await?;
    let mut tenants = Vec::new();
    for (row, reply) in directory.tenants.into_iter().zip(replies) {
        if let PeerQueryResult::Totals(totals) = reply {
            tenants.push((row, totals));
        }
    }
    Ok(querier.log_times(&tenants).await)
}

/// Sends the entry or the command to each log whose `duration_ms` is not 0.
async fn change(
    querier: &ClusterQuerier,
    logs: Vec<LogTime>,
    duration_ms: fn(&LogTime) -> u64,
    entry: directory_entry::Kind,
    command: command::Kind,
) -> Result<ClockChangeReply, Status> {
    let mut changes = Vec::new();
    for log in logs {
        let duration_ms = duration_ms(&log);
        match &log.tenant {
            _ if duration_ms == 0 => continue,
            None => querier.commit(entry.clone()).await?,
            Some(tenant) => querier.submit(tenant.number, command.clone()).await?,
        }
        changes.push(ClockChange { tenant: log.tenant.unwrap_or_default().name, duration_ms });
    }
    Ok(ClockChangeReply { changes })
}
