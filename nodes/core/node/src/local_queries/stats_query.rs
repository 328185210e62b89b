//! Answers a statistics query on the leader of the tenant's shard, because only the leader has the
//! counts of the 15-minute interval in progress.

use std::time::Duration;

use fair_share::{FairSemaphore, Limits, Permit};
use history::{
    CurrentStatsInterval, STATS_ROWS_MAX, StatsAggregationError, aggregate_stats, stored_subject,
};
use proto::v1::{NotLeader, StatsReply, StatsRequest};
use tokio::time::timeout;
use tonic::Status;

use super::LocalReplicaQueries;
use crate::{
    monotonic_clock::now_us,
    resource_limits::{self, ResourceLimit},
};

/// The number of agents from which a tenant's queries for one agent's totals use the cache.
const CACHED_AGENTS_MIN: usize = 200;
/// The queries for one agent or queue that run at a time. Open pages repeat them by themselves, so they
/// grow with the calls. Each takes longer on a busy node, which therefore serves fewer.
pub(super) const PAGE_QUERIES: Limits = Limits::new(8, 8);
/// How long such a query waits for its turn. Another node would send it again after 700 ms.
const PAGE_QUERY_WAIT: Duration = Duration::from_millis(250);

/// The reason why a statistics query failed.
#[derive(Debug)]
pub enum StatsQueryError {
    /// This node is not the leader; the value is a leader hint.
    NotLeader(NotLeader),
    /// The stored statistics of the 15-minute intervals could not be added up.
    Aggregation(StatsAggregationError),
    /// The query was shed, so that it delays no call.
    Overloaded,
}

/// Converts the error into the final gRPC status for the client.
impl From<StatsQueryError> for Status {
    fn from(why: StatsQueryError) -> Self {
        match why {
            StatsQueryError::Aggregation(StatsAggregationError::TooManyRows) => {
                Self::resource_exhausted(format!(
                    "the result has more than {STATS_ROWS_MAX} rows; request a shorter period, a single name, or totals \
                 without intervals"
                ))
            }
            StatsQueryError::Aggregation(StatsAggregationError::Unreadable) => {
                Self::internal("cannot read the call records; see the node's log for the cause")
            }
            StatsQueryError::Overloaded => {
                Self::resource_exhausted("the cluster is too busy for these statistics; try again")
            }
            StatsQueryError::NotLeader(_) => {
                Self::unavailable("a leader election is in progress; try again")
            }
        }
    }
}

impl LocalReplicaQueries {
    /// Returns a tenant's statistics for all intervals that began within `from_ms..until_ms`. Both
    /// bounds must be set.
    ///
    /// # Errors
    ///
    /// See [`StatsQueryError`].
    pub async fn stats(
        &self,
        tenant: u32,
        request: StatsRequest,
    ) -> Result<StatsReply, StatsQueryError> {
        let _turn = match request.name.is_empty() {
            true => None,
            false => Some(page_query_turn(&self.page_queries, tenant).await?),
        };

        let subject = stored_subject(&request.subject);
        let agent = Some(request.name.clone())
            .filter(|name| request.subject == "agent" && !name.is_empty());

        let no_leader = || StatsQueryError::NotLeader(NotLeader::default());
        let shard = self.owners.placement().shard_of(tenant).ok_or_else(no_leader)?;
        let seen = self.read_as_leader(shard, move |core| {
            let tenants = core.tenants(shard)?;
            let state = tenants.active(tenant)?;
            let name = tenants.name(tenant).wire_name().to_owned();
            let applied = core.host().status(shard)?.applied;
            let view = state.view_at(now_us() / 1_000);
            let rows =
                agent.as_ref().map_or_else(|| view.counts(subject), |it| view.agent_counts(it));
            let current = CurrentStatsInterval { shard, name, applied, now_ms: state.now(), rows };
            Some((current, view.agent_count() >= CACHED_AGENTS_MIN))
        });
        let (current, is_large) =
            seen.await.map_err(StatsQueryError::NotLeader)?.ok_or_else(no_leader)?;

        let agent_totals = self.agent_totals.clone();
        let records = self.records.clone();
        // Read every shard that has hosted the tenant, because statistics from before a move stay
        // with the former shard.
        let shards = self.shards_of(tenant).await.map_err(StatsQueryError::NotLeader)?;
        let (from_ms, until_ms) = (request.from_ms, request.until_ms);
        let is_restored = self
            .read_local_directory(move |directory| directory.lacks_statistics(from_ms, until_ms));
        let has_restore_gap = is_restored.await.ok_or_else(no_leader)?;
        // Disk reads must not block an async thread.
        let read = tokio::task::spawn_blocking(move || match is_large {
            true => agent_totals.aggregate(&records, &shards, &request, current),
            false => aggregate_stats(&records, &shards, &request, current),
        });
        let mut reply = read
            .await
            .unwrap_or(Err(StatsAggregationError::Unreadable))
            .map_err(StatsQueryError::Aggregation)?;
        reply.complete &= !has_restore_gap;
        Ok(reply)
    }
}

async fn page_query_turn(queries: &FairSemaphore, tenant: u32) -> Result<Permit, StatsQueryError> {
    let turn = timeout(PAGE_QUERY_WAIT, queries.acquire(&tenant.to_string())).await;
    turn.ok().and_then(Result::ok).ok_or_else(|| {
        resource_limits::reached(ResourceLimit::PageStatistics);
        StatsQueryError::Overloaded
    })
}

#[cfg(test)]
mod tests {
    use tonic::Code;

    use super::*;

    #[tokio::test(start_paused = true)]
    async fn only_the_busy_tenant_has_its_page_queries_shed() {
        let queries = FairSemaphore::new("page_statistics", PAGE_QUERIES);
        let mut running = Vec::new();
        for _ in 0..PAGE_QUERIES.tenant_max {
            running.push(page_query_turn(&queries, 1).await.expect("there is room"));
        }

        let refusal = page_query_turn(&queries, 1).await.err().map(Status::from);
        assert_eq!(refusal.map(|status| status.code()), Some(Code::ResourceExhausted));
        assert!(page_query_turn(&queries, 2).await.is_ok());

        let finishing = async {
            tokio::time::sleep(PAGE_QUERY_WAIT / 2).await;
            running.pop();
        };
        let (turn, ()) = tokio::join!(page_query_turn(&queries, 1), finishing);
        assert!(turn.is_ok(), "a short wait is no reason to refuse");
    }
}
