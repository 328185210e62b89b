//! The `AuditTrail` gRPC service, through which users read the audit log and nodes write to it.

use node::{
    directory::audit_log::is_chain_intact,
    grpc_metadata::not_leader_status,
    shard_router::{ShardRouter, audit_rejection_status},
};
use proto::v1::{
    AuditList, ListAuditRequest, WriteAuditReply, WriteAuditRequest, audit_trail_server,
    peer_query_reply::PeerQueryResult, peer_query_request::PeerQuery,
};
use tonic::{Request, Response, Status};

use crate::cluster_querier::LEADER_TIMEOUT;

/// The implementation of the `AuditTrail` gRPC service.
#[derive(Clone)]
pub struct AuditTrailService {
    shards: ShardRouter,
}

impl AuditTrailService {
    /// Creates the service. It uses `shards` to reach the cluster directory (shard 0), which stores
    /// the audit log.
    #[must_use]
    pub const fn new(shards: ShardRouter) -> Self {
        Self { shards }
    }
}

#[async_macros::grpc_service]
impl audit_trail_server::AuditTrail for AuditTrailService {
    async fn list(
        &self,
        request: Request<ListAuditRequest>,
    ) -> Result<Response<AuditList>, Status> {
        match self.shards.query(0, PeerQuery::Audit(request.into_inner()), LEADER_TIMEOUT).await? {
            Some(PeerQueryResult::Audit(list)) => {
                Ok(Response::new(AuditList { chain_whole: is_chain_intact(&list.lines), ..list }))
            }
            _ => Err(Status::unimplemented(
                "cannot read the audit log: the leader node runs an older release; upgrade every node",
            )),
        }
    }

    async fn write(
        &self,
        request: Request<WriteAuditRequest>,
    ) -> Result<Response<WriteAuditReply>, Status> {
        let written = self.shards.write_audit_at_leader(request.into_inner()).await;
        let reply = written
            .map_err(|leader| not_leader_status(&leader))?
            .map_err(|rejection| audit_rejection_status(&rejection))?;
        Ok(Response::new(reply))
    }
}
