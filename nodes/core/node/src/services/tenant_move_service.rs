//! The `Tenancy` gRPC service, which is used to move tenants between shards. The leader of the
//! cluster directory (shard 0) calls it to freeze, fetch, install or drop a tenant on a shard that
//! this node leads. It also carries the steps of a quarantined tenant's recovery.

use proto::v1::{
    FetchQuarantinedRequest, FetchTenantRequest, RecoveryProgress, RecoveryStepRequest,
    TenancyReply, TenancyRequest, tenancy_server,
};
use tonic::{Request, Response, Status};

use crate::{
    grpc_metadata::not_leader_status,
    shard_router::{TenantChunkStream, TenantTransferHandler},
};

/// The implementation of the `Tenancy` gRPC service.
#[derive(Clone)]
pub(crate) struct TenantMoveService(pub(crate) TenantTransferHandler);

#[async_macros::grpc_service]
impl tenancy_server::Tenancy for TenantMoveService {
    async fn change(
        &self,
        request: Request<TenancyRequest>,
    ) -> Result<Response<TenancyReply>, Status> {
        self.0
            .change(request.into_inner())
            .await
            .map(Response::new)
            .map_err(|leader| not_leader_status(&leader))
    }

    async fn recover(
        &self,
        request: Request<RecoveryStepRequest>,
    ) -> Result<Response<RecoveryProgress>, Status> {
        self.0
            .recover(request.into_inner())
            .await
            .map(Response::new)
            .map_err(|leader| not_leader_status(&leader))
    }

    type FetchQuarantinedStream = TenantChunkStream;

    async fn fetch_quarantined(
        &self,
        request: Request<FetchQuarantinedRequest>,
    ) -> Result<Response<Self::FetchQuarantinedStream>, Status> {
        self.0.fetch_quarantined(request.into_inner()).await.map(Response::new)
    }

    type FetchStream = TenantChunkStream;

    async fn fetch(
        &self,
        request: Request<FetchTenantRequest>,
    ) -> Result<Response<Self::FetchStream>, Status> {
        self.0
            .fetch(request.into_inner())
            .await
            .map(Response::new)
            .map_err(|leader| not_leader_status(&leader))
    }
}
