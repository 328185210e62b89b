//! Implements `DrainGateway`, which asks every tenant to move a gateway's calls to other gateways.
//! The shards decide when each call moves.

use futures::future::join_all;
use node_api::{
    cluster_querier::LEADER_TIMEOUT,
    grpc_errors::{not_found_status, rejection_status},
    tenant_scope::TenantScope,
};
use proto::v1::{DrainGateway, DrainGatewayRequest, GatewayInfo, RejectionCode, command};
use tonic::Status;

use crate::admin_service::AdminService;

impl AdminService {
    pub(crate) async fn drain(&self, request: DrainGatewayRequest) -> Result<GatewayInfo, Status> {
        let DrainGatewayRequest { id, undo, by, force } = request;
        if id.is_empty() {
            return Err(Status::invalid_argument("id is missing: specify the gateway to drain"));
        }
        let gateway = find_gateway(self.querier.gateways().await?, &id)?;
        if !gateway.up {
            return Err(Status::failed_precondition(format!(
                "gateway {id:?} is down; other gateways take over its calls"
            )));
        }
        let tenants = self.querier.tenants(&TenantScope::CLUSTER).await?;
        let requests = tenants.into_iter().map(|row| {
            let drain =
                DrainGateway { gateway: id.clone(), incarnation: 0, undo, by: by.clone(), force };
            self.querier.shards.submit(
                row.number,
                command::Kind::DrainGateway(drain),
                LEADER_TIMEOUT,
            )
        });
        for answer in join_all(requests).await {
            match answer? {
                // Ignore this rejection: the gateway does not serve this tenant, so there are no
                // calls to move.
                Err(rejection) if rejection.code() == RejectionCode::UnknownGateway => {}
                answer => answer.map_err(|rejection| rejection_status(&rejection))?,
            }
        }
        find_gateway(self.querier.gateways_with_spools().await?, &id)
    }
}

fn find_gateway(gateways: Vec<GatewayInfo>, id: &str) -> Result<GatewayInfo, Status> {
    let found = gateways.into_iter().find(|gateway| gateway.id == id);
    found.ok_or_else(|| not_found_status("gateway", id, "gateway list"))
}
