//! Lists ended calls on the tenant's leader: recent calls from memory, or any call by searching the
//! records.

use std::time::{Duration, Instant};

use history::EndedCallFilter;
use proto::v1::{
    CallDirection, CallInfo, CallList, CallOutcome, CallRecord, ListCallsRequest, NotLeader,
};

use super::LocalReplicaQueries;
use crate::acd_proto_conversion;

/// Maximum number of ended calls in one response.
const ENDED_CALLS_MAX: usize = 10_000;
/// Time limit for reading one page of a CDR search. It is short enough that the requesting node
/// does not time out while it waits.
const SEARCH_TIME_LIMIT: Duration = Duration::from_millis(250);

impl LocalReplicaQueries {
    pub(super) async fn list_ended_calls(
        &self,
        tenant: u32,
        request: ListCallsRequest,
    ) -> Result<CallList, NotLeader> {
        let limit = usize::try_from(request.limit).unwrap_or(ENDED_CALLS_MAX).min(ENDED_CALLS_MAX);
        // The linearizable read ensures that this node has applied every acknowledged command.
        let name = self.read_tenant_as_leader(tenant, |_, name| name.into_owned()).await?;
        let (is_search, filter) = (request.search.is_some(), EndedCallFilter::new(request));
        if !is_search {
            let calls = self.records.search_ended_calls(name.wire_name(), limit, &filter);
            return Ok(CallList {
                calls: calls.iter().map(ended_call_info).collect(),
                since_ms: self.records.ended_since().unwrap_or_default(),
                ..CallList::default()
            });
        }
        let (mut shards, current_shard) =
            (self.shards_of(tenant).await?, self.owners.placement().shard_of(tenant));
        shards.sort_by_key(|shard| (Some(*shard) != current_shard, *shard));
        let (records, bounds) = (self.records.clone(), (limit, Instant::now() + SEARCH_TIME_LIMIT));
        // Disk reads must not block an async thread.
        let read = tokio::task::spawn_blocking(move || {
            records.search(&shards, name.wire_name(), &filter, bounds)
        });
        let read = read.await.map_err(|_| NotLeader::default())?;
        let found = read.map_err(|error| {
            tracing::error!(%error, "cannot read call records from disk");
            NotLeader::default()
        })?;
        let calls = found.calls.iter().map(ended_call_info).collect();
        Ok(CallList {
            calls,
            since_ms: found.since_ms,
            rest: found.next_cursor,
            refused: Vec::new(),
        })
    }
}

pub(super) fn ended_call_info(call: &CallRecord) -> CallInfo {
    let waited_until = if call.answered_ms > 0 { call.answered_ms } else { call.ended_ms };
    let direction = match call.direction() {
        CallDirection::Unspecified if call.made_by.is_empty() => CallDirection::Inbound,
        direction => direction,
    };
    CallInfo {
        direction: acd::tenant_views::direction_name(direction).to_owned(),
        call: acd_proto_conversion::id_to_hex(call.call),
        state: "ended".into(),
        number: call.number.clone(),
        caller: call.caller.clone(),
        queue: call.queue.clone(),
        agent: call.agent.clone(),
        team: Some(call.team.clone()),
        age_ms: call.ended_ms.saturating_sub(call.offered_ms),
        waited_ms: waited_until.saturating_sub(call.offered_ms),
        gateway: call.gateway.clone(),
        outcome: match call.outcome() {
            CallOutcome::Unspecified => "",
            CallOutcome::Completed => "completed",
            CallOutcome::Abandoned => "abandoned",
            CallOutcome::Refused => "refused",
            CallOutcome::Failed => "failed",
        }
        .into(),
        caller_normal: call.caller_normal.clone(),
        ended_ms: call.ended_ms,
        ..CallInfo::default()
    }
}
