//! Implements `GetTallies`, which counts call dispositions, agents' break reasons or IVR steps over
//! a period. It reads the stored CDRs and events, so any node can serve it.

use std::time::Duration;

use futures::StreamExt as _;
use history::{BreakdownCounter, StatsBreakdownKind, TIMESTAMP_SKEW_MS};
use node_api::{
    access_control::TenantAccessLevel, request_times::RequestTimes, tenant_scope::TenantScope,
};
use proto::v1::{CountList, CountsRequest, StreamRecordsRequest, record::Kind};
use tokio::time::{Instant, timeout_at};
use tonic::{Request, Response, Status, metadata::MetadataMap};

use crate::admin_service::AdminService;

/// Time limit for reading the CDRs and events of one `GetTallies` request.
const READ_TIMEOUT: Duration = Duration::from_secs(8);

impl AdminService {
    pub(crate) async fn breakdown(
        &self,
        request: Request<CountsRequest>,
    ) -> Result<Response<CountList>, Status> {
        let (scope, access) = (TenantScope::of(&request)?, TenantAccessLevel::of(&request));
        let (metadata, _, mut request) = request.into_parts();
        RequestTimes::of(&self.querier.shards, &scope).resolve_period(&mut request).await?;
        let CountsRequest { of, from_ms, until_ms, .. } = request;
        let (of, kind) = StatsBreakdownKind::parse(&of).map_err(Status::invalid_argument)?;
        let mut counter = BreakdownCounter::new(of, from_ms, until_ms);
        let deadline = Instant::now() + READ_TIMEOUT;
        let mut batches = self.records_of(&metadata, kind, from_ms).await?;
        loop {
            let next = timeout_at(deadline, batches.next()).await.map_err(|_| too_many())?;
            let Some(batch) = next else { return Ok(Response::new(counter.into_reply())) };
            for record in batch?.records {
                if let Some(kind) = record.kind.filter(|kind| is_visible(&access, kind)) {
                    counter.add(record.at_ms, kind);
                }
            }
            if counter.is_too_large() {
                return Err(too_many());
            }
        }
    }

    async fn records_of(
        &self,
        metadata: &MetadataMap,
        kind: &str,
        from_ms: u64,
    ) -> Result<crate::call_record_stream::RecordBatchStream, Status> {
        let wanted = StreamRecordsRequest {
            kinds: vec![kind.to_owned()],
            from_ms: from_ms.saturating_sub(TIMESTAMP_SKEW_MS).max(1),
            batch_max: 1_000,
            ..StreamRecordsRequest::default()
        };
        let mut request = Request::new(wanted);
        *request.metadata_mut() = metadata.clone();
        self.streams.open(request).await.map(Response::into_inner)
    }
}

/// Returns whether a record may be counted for a user with this access level.
fn is_visible(access: &TenantAccessLevel, record: &Kind) -> bool {
    match record {
        Kind::Agent(change) => access.has_agent(&change.agent),
        Kind::Result(disposition) => access.has_agent(&disposition.agent),
        Kind::Call(call) => {
            access.has_call(std::iter::once(&*call.agent).filter(|it| !it.is_empty()), &call.queue)
        }
        _ => false,
    }
}

fn too_many() -> Status {
    Status::resource_exhausted("there are too many records to count; request a shorter period")
}
