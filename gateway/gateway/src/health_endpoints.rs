//! Supplies the responses for `/metrics` and `/ready`, and serves the gRPC health and reflection
//! services.

use std::{fmt::Write as _, sync::Arc, time::Duration};

use mtls::{AccessRole, AccessRoleSet, AuthorizationLayer, ClusterTls};
use telemetry::HealthEndpointSource;
use tokio::net::TcpListener;
use tonic_health::ServingStatus;

use crate::readiness::GatewayStatus;

/// Update interval of the gRPC health status in milliseconds.
const HEALTH_INTERVAL_MS: u64 = 500;

impl HealthEndpointSource for GatewayStatus {
    async fn metrics(&self) -> Result<String, String> {
        self.update_gauges();
        Ok(self.metrics.encode_text())
    }

    /// The gateway is ready if it can take calls. The response body lists any problems and the
    /// version of the loaded cluster configuration.
    async fn readiness(&self) -> Result<String, String> {
        let mut problems = String::new();
        for problem in self.not_ready_reasons() {
            let _ = writeln!(problems, "{problem}");
        }
        let version = format!("directory version {}\n", self.directory_version());
        if problems.is_empty() { Ok(format!("ready\n{version}")) } else { Err(problems + &version) }
    }
}

/// Returns the roles that may call the gRPC method at `path`. Anyone may call the health service,
/// and only clients with a user certificate may call server reflection. All other methods are
/// denied.
fn allowed_roles(path: &str) -> Option<AccessRoleSet> {
    match path {
        "/grpc.health.v1.Health/Check" | "/grpc.health.v1.Health/Watch" => {
            Some(AccessRoleSet::of(&AccessRole::ALL))
        }
        "/grpc.reflection.v1.ServerReflection/ServerReflectionInfo" => {
            Some(AccessRoleSet::of(&AccessRole::USER_ROLES))
        }
        _ => None,
    }
}

/// Serves gRPC health and reflection until the process ends.
pub(crate) async fn serve_grpc(
    listener: TcpListener,
    tls: ClusterTls,
    gateway_status: Arc<GatewayStatus>,
) -> anyhow::Result<()> {
    let (reporter, health) = tonic_health::server::health_reporter();
    let reflection = tonic_reflection::server::Builder::configure()
        .register_encoded_file_descriptor_set(proto::DESCRIPTORS)
        .register_encoded_file_descriptor_set(tonic_health::pb::FILE_DESCRIPTOR_SET)
        .build_v1()?;
    let update_health = async move {
        loop {
            let serving = gateway_status.not_ready_reasons().is_empty();
            let status = if serving { ServingStatus::Serving } else { ServingStatus::NotServing };
            reporter.set_service_status("", status).await;
            reporter.set_service_status("cordboard.gateway", status).await;
            tokio::time::sleep(Duration::from_millis(HEALTH_INTERVAL_MS)).await;
        }
    };
    let server = tonic::transport::Server::builder()
        .layer(AuthorizationLayer::new(allowed_roles))
        .add_service(health)
        .add_service(reflection)
        .serve_with_incoming(tls.accept(listener));
    tokio::select! {
        ended = server => Ok(ended?),
        () = update_health => Ok(()),
    }
}
