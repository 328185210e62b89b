//! Implements the `Agents` gRPC service, with which agents document their calls and forward them to
//! a mobile (ADR 0126).

pub(crate) mod dispositions;
mod mobile_forwarding;
mod note_merge;

use node_api::{access_control::TenantAccessLevel, tenant_scope::TenantScope};
use proto::v1::{
    GetMobileForwardingRequest, MobileForwarding, SetMobileForwardingRequest,
    UpdateDispositionRequest, UpdatedDisposition, agents_server::Agents,
};
use tonic::{Request, Response, Status};

use crate::admin_service::AdminService;

/// The implementation of the `Agents` gRPC service.
pub(crate) struct AgentsService(pub(crate) AdminService);

#[async_macros::grpc_service]
impl Agents for AgentsService {
    async fn update_disposition(
        &self,
        request: Request<UpdateDispositionRequest>,
    ) -> Result<Response<UpdatedDisposition>, Status> {
        let scope = TenantScope::of(&request)?;
        TenantAccessLevel::of(&request).require_agent(&request.get_ref().name)?;
        let update = dispositions::update(&self.0.querier, &scope, request.get_ref());
        Box::pin(update).await.map(Response::new)
    }

    async fn get_mobile_forwarding(
        &self,
        request: Request<GetMobileForwardingRequest>,
    ) -> Result<Response<MobileForwarding>, Status> {
        TenantAccessLevel::of(&request).require_agent(&request.get_ref().name)?;
        mobile_forwarding::get(&self.0, request).await
    }

    async fn set_mobile_forwarding(
        &self,
        request: Request<SetMobileForwardingRequest>,
    ) -> Result<Response<MobileForwarding>, Status> {
        TenantAccessLevel::of(&request).require_agent(&request.get_ref().name)?;
        Box::pin(mobile_forwarding::set(&self.0, request)).await
    }
}
