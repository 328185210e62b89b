//! Implements `GetStats` on any node by collecting each tenant's statistics from its shard's
//! leader, and `AddStatistics`, which imports past intervals.

use std::time::Duration;

use api_types::call_statistics::INTERVAL_MS;
use cluster_version::Feature;
use history::{
    STATS_ROWS_MAX, StatsAggregationError, merge_intervals, merge_names, pack_chunk,
    validate_stats_request,
};
use node::{
    directory::Directory,
    grpc_metadata::{STATS_SHARD_HEADER, not_leader_status},
    local_queries::StatsQueryError,
    monotonic_clock::{DAY_MS, now_us},
};
use node_api::{
    access_control::TenantAccessLevel, cluster_querier::LEADER_TIMEOUT,
    feature_gates::require_channels, request_times::RequestTimes, tenant_scope::TenantScope,
};
use proto::v1::{
    AddStatisticsRequest, ImportStatistics, ImportedVisits, IntervalRecord, Record, StatsReply,
    StatsRequest, TenantRow, command, record,
};
use tonic::{Request, Response, Status};

use crate::admin_service::AdminService;

/// Additional timeout for a statistics query, per day of the requested period. It is enough to read
/// one day of a large tenant's statistics.
const READ_TIME_PER_DAY: Duration = Duration::from_millis(100);
/// The maximum number of rows in an `AddStatistics` request, which becomes one Raft log entry.
const ADDED_ROWS_MAX: usize = 2_000;

impl AdminService {
    pub(crate) async fn stats(
        &self,
        request: Request<StatsRequest>,
    ) -> Result<Response<StatsReply>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let shard_header = request
            .metadata()
            .get(STATS_SHARD_HEADER)
            .map(|shard| shard.to_str().ok().and_then(|shard| shard.parse().ok()));
        let mut request = request.into_inner();
        require_channels(self.querier.shards.queries(), request.channel()).await?;
        // The total of a user who sees a part of the tenant is added up after the other rows are gone.
        let is_added_here = request.together && !matches!(access, TenantAccessLevel::All);
        request.together &= !is_added_here;
        match shard_header {
            Some(Some(shard)) => self.stats_as_leader(shard, validate(request)?).await,
            Some(None) => Err(Status::invalid_argument(format!(
                "the {STATS_SHARD_HEADER} header must contain a shard number"
            ))),
            None => self.stats_of_all(&scope, request).await.map(|mut reply| {
                reply.rows.retain(|row| access.has_statistics(&row.subject, &row.name));
                if is_added_here {
                    merge_names(&mut reply.rows);
                }
                reply
            }),
        }
        .map(Response::new)
    }

    /// Adds one chunk of past intervals to the statistics of the scope's tenant.
    pub(crate) async fn add_intervals(
        &self,
        scope: &TenantScope,
        request: AddStatisticsRequest,
    ) -> Result<(), Status> {
        let AddStatisticsRequest { import_id, chunk, intervals } = request;
        let now_ms = now_us() / 1_000;
        let is_past_interval = |row: &IntervalRecord| {
            row.from_ms.is_multiple_of(INTERVAL_MS)
                && row.until_ms.checked_sub(row.from_ms) == Some(INTERVAL_MS)
                && row.until_ms <= now_ms
        };
        if !(1..=ADDED_ROWS_MAX).contains(&intervals.len())
            || !intervals.iter().all(is_past_interval)
        {
            return Err(Status::invalid_argument(format!(
                "intervals: send 1 to {ADDED_ROWS_MAX} rows, each for a 15-minute interval that has \
                 ended"
            )));
        }

        let tenant = scope.tenant_or_default();
        let to_record = |row: IntervalRecord| Record {
            at_ms: row.until_ms,
            tenant: tenant.wire_name().to_owned(),
            kind: Some(record::Kind::Interval(row)),
            ..Record::default()
        };
        let queries = self.querier.shards.queries();
        let version = queries.read_local_directory(Directory::cluster_version).await.unwrap_or(0);
        let recent = match Feature::VisitsAndWork.is_enabled(version) {
            true => recent_visits(&intervals, now_ms),
            false => Vec::new(),
        };
        let records = pack_chunk(&intervals.into_iter().map(to_record).collect::<Vec<_>>());
        let import =
            ImportStatistics { backup_ms: import_id, chunk, records, until_ms: now_ms, recent };
        let scope = TenantScope::for_tenant(tenant);
        if let Some(row) = self.querier.tenants(&scope).await?.pop() {
            self.querier.submit(row.number, command::Kind::ImportStatistics(import)).await?;
        }
        Ok(())
    }

    /// Answers another node's statistics request as the tenant's leader.
    async fn stats_as_leader(
        &self,
        shard: u32,
        request: StatsRequest,
    ) -> Result<StatsReply, Status> {
        self.querier.shards.queries().stats(shard, request).await.map_err(|error| match error {
            StatsQueryError::NotLeader(leader) => not_leader_status(&leader),
            other => other.into(),
        })
    }

    async fn stats_of_all(
        &self,
        scope: &TenantScope,
        request: StatsRequest,
    ) -> Result<StatsReply, Status> {
        let mut sum = StatsReply { complete: true, ..StatsReply::default() };
        for row in self.querier.tenants(scope).await? {
            let mut part = self.stats_of_tenant(&row, request.clone()).await?;
            let name = row.tenant_name().wire_name().to_owned();
            part.rows.iter_mut().for_each(|part| part.tenant.clone_from(&name));
            sum.rows.extend(part.rows);
            sum.at_ms = sum.at_ms.max(part.at_ms);
            sum.complete &= part.complete;
            if sum.rows.len() > STATS_ROWS_MAX {
                return Err(StatsQueryError::Aggregation(StatsAggregationError::TooManyRows).into());
            }
        }
        Ok(sum)
    }

    /// Returns one tenant's statistics, with the period and the intervals in its time zone.
    async fn stats_of_tenant(
        &self,
        tenant: &TenantRow,
        mut request: StatsRequest,
    ) -> Result<StatsReply, Status> {
        if request.from_ms == 0 && request.from.is_empty() && request.date.is_empty() {
            "today".clone_into(&mut request.from);
        }
        let shards = &self.querier.shards;
        let times = RequestTimes::new(shards, tenant.tenant_name());
        times.resolve_period(&mut request).await?;
        let request = validate(request)?;

        let days = (request.until_ms - request.from_ms) / DAY_MS;
        let read_time = READ_TIME_PER_DAY * u32::try_from(days).unwrap_or(u32::MAX);
        let mut reply = shards.stats(tenant.number, &request, LEADER_TIMEOUT, read_time).await??;

        let length_ms = u64::from(request.interval_minutes) * 60_000;
        if length_ms > INTERVAL_MS {
            let calendar = times.calendar().await?;
            let end_ms = request.until_ms.min(reply.at_ms);
            merge_intervals(&mut reply.rows, |at_ms| {
                let start_ms = calendar.interval_start(at_ms, length_ms);
                start_ms.max(request.from_ms)..(start_ms + length_ms).min(end_ms)
            });
        }
        Ok(reply)
    }
}

fn validate(request: StatsRequest) -> Result<StatsRequest, Status> {
    validate_stats_request(request, now_us() / 1_000).map_err(Status::invalid_argument)
}

/// Returns the queues' visits of the last 24 hours.
fn recent_visits(rows: &[IntervalRecord], now_ms: u64) -> Vec<ImportedVisits> {
    let rows = rows.iter().filter(|row| row.subject == "queue" && row.until_ms + DAY_MS > now_ms);
    let visits = rows.map(|row| ImportedVisits {
        queue: row.name.clone(),
        from_ms: row.from_ms,
        visits: row.counts.as_ref().map(|counts| counts.visits()),
    });
    visits.collect()
}
