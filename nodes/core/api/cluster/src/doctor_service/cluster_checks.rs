//! Checks for the processes that the cluster needs, but that are not there to check themselves.

use std::time::Duration;

use health::{DependencyKind, checks::Check};
use node::{monotonic_clock::now_us, task_dispatcher::WorkerTaskError};
use node_tasks::conversation_hub::MISSING_DEPENDENCIES;
use proto::v1::{
    CheckResult, CheckStatus, GatewayInfo, LocalChecks, ProcessRole, TaskPriority, WorkerCapability,
};
use tokio::time::timeout;

use super::{
    DoctorService,
    processes::{Process, UNRESPONSIVE_REMEDY, UPGRADE_REMEDY, process_name},
};

const LEADERS_TIMEOUT: Duration = Duration::from_secs(10);
/// The cluster lists a gateway for ever. One that has been down for this long may have been retired.
const RETIRED_AFTER_MS: u64 = 3_600_000;

const QUORUM_REMEDY: &str = "Start the nodes that are down. `cordctl status` shows the shards without \
    a leader and the quarantined tenants. See docs/guides/sres/troubleshooting.md#the-cluster-is-unavailable.";
const GATEWAY_REMEDY: &str =
    "Start a gateway, and check its --nodes and its certificate in its log.";
const RETIRED_REMEDY: &str = "Start the gateway, or ignore this if you have retired it.";
const WORKER_REMEDY: &str = "Start a worker with the flags that the result names, and check its \
                             --nodes and its certificate in its log.";

impl DoctorService {
    /// Checks that every tenant's leader answers, and that the gateways that they know are there.
    pub(super) async fn check_cluster(&self, processes: &[Process]) -> Vec<CheckResult> {
        let error = match timeout(LEADERS_TIMEOUT, self.querier.gateways()).await {
            Ok(Ok(gateways)) => return check_gateways(&gateways, processes, now_us() / 1_000),
            Ok(Err(status)) => status.message().to_owned(),
            Err(_) => format!("no answer within {} s", LEADERS_TIMEOUT.as_secs()),
        };
        let message = format!("cannot reach the leader of every tenant: {error}");
        vec![Check::Cluster.failed(message, QUORUM_REMEDY)]
    }

    /// Checks that this node has a worker for each dependency that the cluster relies on. A
    /// dependency that has failed already needs no second result.
    pub(super) fn check_required_workers(
        &self,
        processes: &[Process],
        checks: &LocalChecks,
        results: &[CheckResult],
        has_inboxes: bool,
    ) -> Vec<CheckResult> {
        let required = [
            (Check::Cluster, WorkerCapability::Basic, true),
            (
                Check::Dependency(DependencyKind::Database),
                WorkerCapability::Database,
                !checks.database_id.is_empty(),
            ),
            (
                Check::Dependency(DependencyKind::VoicemailStore),
                WorkerCapability::ObjectStore,
                self.dispatcher.uses_object_store(),
            ),
        ];
        let mut missing = Vec::new();
        for (check, capability, _) in required.into_iter().filter(|(.., is_needed)| *is_needed) {
            let error = self.dispatcher.check(capability, TaskPriority::Background).err();
            missing.extend(error.map(|error| (check, error)));
        }

        // The dispatcher would blame the recording store for an outage of the database.
        let has_recording_worker = processes.iter().any(|it| it.connected.has_recording_store);
        if !checks.active_keys.is_empty() && !has_recording_worker {
            let error = WorkerTaskError::NotConfigured(WorkerCapability::Recordings);
            missing.push((Check::Dependency(DependencyKind::RecordingStore), error));
        }

        let has_message_store = has_recording_worker && self.dispatcher.has_database();
        if has_inboxes && !has_message_store {
            let error = WorkerTaskError::Permanent(MISSING_DEPENDENCIES.to_owned());
            missing.push((Check::Dependency(DependencyKind::RecordingStore), error));
        }

        missing.retain(|(check, _)| {
            !results
                .iter()
                .any(|it| it.check == check.label() && it.status() == CheckStatus::Failed)
        });
        missing.into_iter().map(|(check, error)| check.failed(error, WORKER_REMEDY)).collect()
    }
}

/// Compares the gateways that the tenants know with the processes that can be checked.
pub(super) fn check_gateways(
    gateways: &[GatewayInfo],
    processes: &[Process],
    now_ms: u64,
) -> Vec<CheckResult> {
    let mut results = vec![match gateways.iter().any(|gateway| gateway.up && !gateway.draining) {
        true => Check::Cluster.ok("every tenant has a leader, and a gateway takes calls"),
        false => Check::Cluster.failed("no gateway takes calls", GATEWAY_REMEDY),
    }];

    for gateway in gateways {
        let process = process_name(ProcessRole::Gateway, &gateway.id);
        if processes.iter().any(|it| it.name() == process) {
            continue;
        }

        let down_ms = now_ms.saturating_sub(gateway.since_ms);
        let result = if gateway.up {
            let message = "not checked, because it runs an earlier release or is reconnecting";
            Check::Process.warning(message, UPGRADE_REMEDY)
        } else if gateway.draining {
            Check::Process.skipped("was drained and stopped")
        } else if down_ms >= RETIRED_AFTER_MS {
            let message = format!("has been down for {} h", down_ms / 3_600_000);
            Check::Process.warning(message, RETIRED_REMEDY)
        } else {
            let message = format!("has been down for {} s", down_ms / 1_000);
            Check::Process.failed(message, UNRESPONSIVE_REMEDY)
        };
        results.push(CheckResult { process, ..result });
    }
    results
}
