//! Reports the health of the trunks and the recording store to every node (ADR 0115).

use std::{sync::Arc, time::Duration};

use futures::future::join_all;
use health::DependencyKind;
use mtls::GrpcChannelPool;
use proto::v1::{DependencyReport, dependency_reports_client::DependencyReportsClient};
use tokio::time::{sleep, timeout};

use crate::{
    cluster_config_sync::known_endpoints,
    readiness::GatewayStatus,
    trunks::{TrunkCondition, lock_trunks},
};

/// The interval at which the state of the trunks is read.
const TRUNK_CHECK_INTERVAL: Duration = Duration::from_secs(1);
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) struct DependencyReporter {
    pub(crate) gateway: String,
    pub(crate) channels: GrpcChannelPool,
    pub(crate) nodes: Vec<String>,
    pub(crate) status: Arc<GatewayStatus>,
}

impl DependencyReporter {
    /// Runs until the gateway stops.
    pub(crate) async fn run(self) {
        tokio::join!(self.observe_trunks(), self.send_reports());
    }

    async fn observe_trunks(&self) {
        let health = &self.status.metrics.health;
        loop {
            sleep(TRUNK_CHECK_INTERVAL).await;
            let conditions = lock_trunks(&self.status.trunks).conditions();

            health.retain(|dependency| {
                dependency.kind != DependencyKind::Trunk
                    || conditions.contains_key(&dependency.name)
            });
            for (name, condition) in conditions {
                let trunk = DependencyKind::Trunk.named(&name);
                match condition {
                    TrunkCondition::Up => health.record_success(trunk),
                    TrunkCondition::Degraded(error) => health.record_partial_failure(trunk, &error),
                    TrunkCondition::Down(error) => health.record_failure(trunk, &error),
                }
            }
        }
    }

    async fn send_reports(&self) {
        let health = &self.status.metrics.health;
        loop {
            let next_report = health.next_report_due();
            let process = format!("gateway {}", self.gateway);
            let report = DependencyReport { process, ..health.report() };

            // A node that is down, or that runs an earlier release, simply misses the report.
            let endpoints = known_endpoints(&self.nodes, &self.status.directory);
            let requests =
                endpoints.iter().map(|endpoint| {
                    let mut node = DependencyReportsClient::new(self.channels.channel(endpoint));
                    let report = report.clone();
                    async move {
                        timeout(REPORT_TIMEOUT, node.report_dependencies(report)).await.is_ok()
                    }
                });
            join_all(requests).await;
            next_report.await;
        }
    }
}
