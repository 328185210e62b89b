//! Handles the requests with which supervisors monitor calls and follow agents.
//!
//! This file checks what the client may ask for. The tenant's state machine checks whether the named
//! supervisor may monitor the agent, and checks it again whenever the call or the teams change.

use node::acd_proto_conversion::id_to_hex;
use node_api::{
    access_control::TenantAccessLevel, cluster_querier::ClusterQuerier, tenant_scope::TenantScope,
};
use proto::v1::{
    AgentInfo, CallDetail, FollowAgentRequest, GetCallRequest, MonitorCallRequest,
    StopMonitoringRequest, command::Kind,
};
use tonic::{Request, Status};

pub(crate) async fn monitor_call(
    querier: &ClusterQuerier,
    request: Request<MonitorCallRequest>,
) -> Result<CallDetail, Status> {
    let (scope, access) = authorize(&request, &request.get_ref().supervisor)?;
    let request = request.into_inner();
    let query = GetCallRequest { call: id_to_hex(request.call) };
    let (tenant, call) = querier.call(&scope, query.clone()).await?;
    access.require_call(&call)?;
    querier.submit(tenant, Kind::MonitorCall(request)).await?;
    querier.call(&scope, query).await.map(|(_, call)| call)
}

pub(crate) async fn follow_agent(
    querier: &ClusterQuerier,
    request: Request<FollowAgentRequest>,
) -> Result<AgentInfo, Status> {
    let supervisor = request.get_ref().supervisor.clone();
    let (scope, access) = authorize(&request, &supervisor)?;
    access.require_agent(&request.get_ref().agent)?;
    submit_for(querier, &scope, supervisor, Kind::FollowAgent(request.into_inner())).await
}

pub(crate) async fn stop_monitoring(
    querier: &ClusterQuerier,
    request: Request<StopMonitoringRequest>,
) -> Result<AgentInfo, Status> {
    let supervisor = request.get_ref().supervisor.clone();
    let (scope, _) = authorize(&request, &supervisor)?;
    submit_for(querier, &scope, supervisor, Kind::StopMonitoring(request.into_inner())).await
}

/// Checks that the client may act as `supervisor`, and returns what else the client may access.
fn authorize<T>(
    request: &Request<T>,
    supervisor: &str,
) -> Result<(TenantScope, TenantAccessLevel), Status> {
    if supervisor.is_empty() {
        return Err(Status::invalid_argument(
            "supervisor is missing: name the user whose phone monitors the call",
        ));
    }
    let access = TenantAccessLevel::of(request);
    access.require_to_act_as(supervisor)?;
    Ok((TenantScope::of(request)?, access))
}

/// Submits a command to the supervisor's tenant, and returns the supervisor's new state.
async fn submit_for(
    querier: &ClusterQuerier,
    scope: &TenantScope,
    supervisor: String,
    command: Kind,
) -> Result<AgentInfo, Status> {
    let (tenant, _) = querier.agent(scope, supervisor.clone()).await?;
    querier.submit(tenant, command).await?;
    querier.agent(scope, supervisor).await.map(|(_, supervisor)| supervisor)
}
