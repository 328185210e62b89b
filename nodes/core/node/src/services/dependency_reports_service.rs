//! The `DependencyReports` gRPC service, through which gateways and nodes report the health of
//! their external dependencies.

use mtls::AccessRole;
use proto::v1::{
    DependencyReport, ReportDependenciesReply, dependency_reports_server::DependencyReports,
};
use tonic::{Request, Response, Status};

use crate::{dependency_health::DependencyHealth, rbac::require_own_name};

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

        Ok(Response::new(self.0.store(request.into_inner())))
    }
}
