//! Implements the admin API for business hours: showing whether a schedule is open, and closing a
//! schedule or queue manually.

use std::collections::BTreeMap;

use node::monotonic_clock::now_us;
use node_api::{
    grpc_errors::not_found_status, request_times::RequestTimes, tenant_scope::TenantScope,
};
use proto::v1::{
    CloseQueue, CloseSchedule, GetQueueRequest, ListSchedulesRequest, QueueInfo, ScheduleInfo,
    ScheduleList, SwitchQueueRequest, SwitchScheduleRequest, TenantRow, command::Kind,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};
use tonic::Status;

use crate::admin_service::AdminService;

impl AdminService {
    pub(crate) async fn schedules(
        &self,
        scope: &TenantScope,
        request: ListSchedulesRequest,
    ) -> Result<ScheduleList, Status> {
        let ListSchedulesRequest { name, at_ms, at } = request;
        // The requested local time is a different Unix time in each tenant's time zone. Group the
        // tenants by Unix time, so that each group can be sent the same query.
        let mut tenants_by_time: BTreeMap<u64, Vec<TenantRow>> = BTreeMap::new();
        for row in self.querier.tenants(scope).await? {
            let times = RequestTimes::new(&self.querier.shards, row.tenant_name());
            let at_ms = times.future("at", &at, at_ms).await?;
            tenants_by_time.entry(at_ms).or_default().push(row);
        }
        let mut schedules = Vec::new();
        for (at_ms, rows) in tenants_by_time {
            let query = PeerQuery::Schedules(ListSchedulesRequest {
                name: name.clone(),
                at_ms,
                at: String::new(),
            });
            for reply in self.querier.query_each(&rows, query).await? {
                schedules.extend(schedules_in(reply)?);
            }
        }
        if schedules.is_empty() && !name.is_empty() {
            return Err(not_found_status("schedule", &name, "schedule list"));
        }
        Ok(ScheduleList { schedules })
    }

    /// Closes or reopens a schedule on behalf of `user`.
    pub(crate) async fn close_schedule(
        &self,
        scope: &TenantScope,
        request: SwitchScheduleRequest,
        user: String,
    ) -> Result<ScheduleInfo, Status> {
        let SwitchScheduleRequest { name, until, until_ms } = request;
        let query = || {
            PeerQuery::Schedules(ListSchedulesRequest {
                name: name.clone(),
                ..ListSchedulesRequest::default()
            })
        };
        let row = &self
            .owning_tenant(scope, ("schedule", &name), query(), |reply| {
                Ok(!schedules_in(reply)?.is_empty())
            })
            .await?;
        let until_ms = self.closure_end_ms(row, &until, until_ms).await?;
        let close = CloseSchedule { schedule: name.clone(), until_ms, by: user };
        self.querier.submit(row.number, Kind::CloseSchedule(close)).await?;
        let found = self.querier.query_each(std::slice::from_ref(row), query()).await?;
        let found = found
            .into_iter()
            .next()
            .map(schedules_in)
            .transpose()?
            .and_then(|all| all.into_iter().next());
        found.ok_or_else(|| not_found_status("schedule", &name, "schedule list"))
    }

    /// Closes or reopens a queue on behalf of the user named `by`.
    pub(crate) async fn close_queue(
        &self,
        scope: &TenantScope,
        request: SwitchQueueRequest,
        by: String,
    ) -> Result<QueueInfo, Status> {
        let SwitchQueueRequest { name, until, until_ms } = request;
        let query = || PeerQuery::Queue(GetQueueRequest { name: name.clone(), limit: 1 });
        let info = |reply| {
            if let PeerQueryResult::Queue(queue) = reply { queue.info } else { None }
        };
        let row = self
            .owning_tenant(scope, ("queue", &name), query(), |reply| Ok(info(reply).is_some()))
            .await?;
        let until_ms = self.closure_end_ms(&row, &until, until_ms).await?;
        self.querier
            .submit(row.number, Kind::CloseQueue(CloseQueue { queue: name.clone(), until_ms, by }))
            .await?;
        let found = self.querier.query_each(&[row], query()).await?;
        found
            .into_iter()
            .find_map(info)
            .ok_or_else(|| not_found_status("queue", &name, "queue list"))
    }

    /// Returns the only tenant that has a schedule or queue with this name. It is an error if
    /// several tenants have one.
    async fn owning_tenant(
        &self,
        scope: &TenantScope,
        (kind, name): (&str, &str),
        query: PeerQuery,
        has: impl Fn(PeerQueryResult) -> Result<bool, Status>,
    ) -> Result<TenantRow, Status> {
        let all = self.querier.tenants(scope).await?;
        let replies = self.querier.query_each(&all, query).await?;
        let mut owner = None;
        for (row, reply) in all.into_iter().zip(replies) {
            if has(reply)? && owner.replace(row).is_some() {
                let reason =
                    format!("several tenants have a {kind} {name}; select one with --tenant");
                return Err(Status::invalid_argument(reason));
            }
        }
        owner.ok_or_else(|| not_found_status(kind, name, &format!("{kind} list")))
    }

    /// Returns the requested end of a manual schedule or queue closure, in Unix milliseconds. The
    /// end is given either as local time in `text` or, if `text` is empty, in `ms`. The value 0
    /// means to reopen immediately.
    async fn closure_end_ms(&self, row: &TenantRow, text: &str, ms: u64) -> Result<u64, Status> {
        let times = RequestTimes::new(&self.querier.shards, row.tenant_name());
        let until_ms = times.future("until", text, ms).await?;
        if until_ms != 0 && until_ms <= now_us() / 1_000 {
            return Err(Status::invalid_argument(
                "until: the time is in the past; choose a future time for the closure to end",
            ));
        }
        Ok(until_ms)
    }
}

/// Extracts the schedules from a reply. It fails if the leader runs an earlier release without
/// schedules.
fn schedules_in(reply: PeerQueryResult) -> Result<Vec<ScheduleInfo>, Status> {
    match reply {
        PeerQueryResult::Schedules(list) => Ok(list.schedules),
        _ => Err(Status::failed_precondition(
            "a node runs an older release that does not support schedules; upgrade every node, then run `cordctl \
             upgrade finish`",
        )),
    }
}
