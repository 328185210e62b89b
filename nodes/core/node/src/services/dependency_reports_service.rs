//! The `DependencyReports` gRPC service, and the part of the cluster's status that it feeds.

use mtls::AccessRole;
use proto::v1::{
    DependencyReport, DependencyStatus, ReportDependenciesReply,
    dependency_reports_server::DependencyReports,
};
use tonic::{Request, Response, Status};

use super::tenant_scope::TenantScope;
use crate::{dependency_health::DependencyHealth, rbac::require_own_name};

/// Maximum number of dependencies in the cluster's status. The worst ones come first.
const STATUSES_MAX: usize = 1_000;

/// The implementation of the `DependencyReports` gRPC service.
pub(crate) struct DependencyReportsService(pub(crate) DependencyHealth);

#[async_macros::grpc_service]
impl DependencyReports for DependencyReportsService {
    async fn report_dependencies(
        &self,
        request: Request<DependencyReport>,
    ) -> Result<Response<ReportDependenciesReply>, Status> {
        let process = &request.get_ref().process;
        for (role, prefix) in [(AccessRole::Gateway, "gateway "), (AccessRole::Node, "node ")] {
            require_own_name(&request, role, process.strip_prefix(prefix).unwrap_or_default())?;
        }

        self.0.store(request.into_inner());
        Ok(Response::new(ReportDependenciesReply {}))
    }
}

/// Returns the dependencies in a scope. Errors can name internal addresses, so they are optional.
pub(super) async fn visible_dependencies(
    health: &DependencyHealth,
    scope: &TenantScope,
    with_errors: bool,
) -> Vec<DependencyStatus> {
    let mut statuses = health.statuses(scope.tenant()).await;
    statuses.truncate(STATUSES_MAX);
    if !with_errors {
        statuses.iter_mut().for_each(|status| status.error.clear());
    }
    statuses
}
