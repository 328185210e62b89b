//! The `Query` gRPC service, through which other nodes read this node's shard replicas and its
//! stored CDRs and events.

use proto::v1::{
    DescribeRequest, EntryRecords, NodeDescription, PeerQueryReply, PeerQueryRequest,
    ReadRecordsReply, ReadRecordsRequest, SipTraceReply, SipTraceRequest, WatchTenantRequest,
    query_server,
};
use tonic::{Request, Response, Status};

use crate::{
    call_traces::CallTraceBuffer,
    gateway_spools::SpoolReports,
    grpc_metadata::not_leader_status,
    local_queries::{DeskUpdateStream, LocalReplicaQueries},
    monotonic_clock::now_us,
    refused_calls::RefusedCallReports,
    sip_trace_relay::SipTraceRelay,
};

/// The implementation of the `Query` gRPC service.
#[derive(Clone)]
pub(crate) struct InternalQueryService {
    pub(crate) queries: LocalReplicaQueries,
    pub(crate) refused_calls: RefusedCallReports,
    pub(crate) spools: SpoolReports,
    pub(crate) trace_relay: SipTraceRelay,
    pub(crate) traces: CallTraceBuffer,
}

#[async_macros::grpc_service]
impl query_server::Query for InternalQueryService {
    async fn ask(
        &self,
        request: Request<PeerQueryRequest>,
    ) -> Result<Response<PeerQueryReply>, Status> {
        self.queries
            .answer(request.into_inner())
            .await
            .map(Response::new)
            .map_err(|leader| not_leader_status(&leader))
    }

    async fn describe(
        &self,
        request: Request<DescribeRequest>,
    ) -> Result<Response<NodeDescription>, Status> {
        if request.get_ref().clock_only {
            let clock = Some(self.queries.vitals().clock());
            return Ok(Response::new(NodeDescription { clock, ..NodeDescription::default() }));
        }

        let description = self.queries.describe().await;
        let mut description = description.ok_or_else(|| {
            Status::unavailable("this node is overloaded or shutting down; try another node")
        })?;
        if request.get_ref().refusals {
            description.refusals = self.refused_calls.all(now_us() / 1_000);
        }
        if request.get_ref().spools {
            description.spools = self.spools.all();
        }
        Ok(Response::new(description))
    }

    async fn recall(
        &self,
        request: Request<SipTraceRequest>,
    ) -> Result<Response<SipTraceReply>, Status> {
        let request = request.into_inner();
        let spans = self.traces.take_spans(&request.calls);
        Ok(Response::new(SipTraceReply {
            gateways: self.trace_relay.query_gateways(request).await,
            deeds: spans,
            version: telemetry::release().to_owned(),
        }))
    }

    type WatchTenantStream = DeskUpdateStream;

    async fn watch_tenant(
        &self,
        request: Request<WatchTenantRequest>,
    ) -> Result<Response<DeskUpdateStream>, Status> {
        let updates = self.queries.watch_tenant(request.into_inner().tenant).await;
        updates.map(Response::new).map_err(|leader| not_leader_status(&leader))
    }

    async fn read_records(
        &self,
        request: Request<ReadRecordsRequest>,
    ) -> Result<Response<ReadRecordsReply>, Status> {
        let ReadRecordsRequest { shard, after, until } = request.into_inner();
        let chunk = self.queries.read_record_chunk(shard, after, until).await;
        let chunk = chunk.ok_or_else(|| {
            Status::not_found(format!(
                "this node has no call records of shard {shard}; try another node"
            ))
        })?;
        let entries =
            chunk.entries.into_iter().map(|(index, records)| EntryRecords { index, records });
        let (from, through) = (chunk.from, chunk.through);
        Ok(Response::new(ReadRecordsReply { from, through, entries: entries.collect() }))
    }
}
