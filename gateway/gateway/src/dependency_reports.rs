//! Reports the health of the trunks and the recording store to every node, and learns from the replies
//! which failures are this gateway's own (ADR 0115).

use std::{
    collections::BTreeMap,
    sync::{Arc, atomic::Ordering},
    time::Duration,
};

use futures::future::join_all;
use health::DependencyKind;
use mtls::GrpcChannelPool;
use proto::v1::{
    DependencyObservation, DependencyReport, GatewayFault, ReportDependenciesReply,
    dependency_reports_client::DependencyReportsClient,
};
use tokio::time::timeout;

use crate::{
    cluster_config_sync::known_endpoints,
    readiness::GatewayStatus,
    shard_connector::has_any_leader,
    trunks::{TrunkChecks, TrunkCondition, lock_trunks},
};

/// The longest pause between two reports. The replies steer calls, so they must be recent.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);
const REPORT_TIMEOUT: Duration = Duration::from_secs(2);

pub(crate) struct DependencyReporter {
    pub(crate) gateway: String,
    pub(crate) channels: GrpcChannelPool,
    pub(crate) nodes: Vec<String>,
    pub(crate) status: Arc<GatewayStatus>,
}

/// What was last recorded about a trunk.
struct ObservedTrunk {
    condition: TrunkCondition,
    /// `None` if DNS has returned no address.
    checks: Option<TrunkChecks>,
    /// Some carriers never answer OPTIONS, so their silence proves nothing.
    has_ever_answered: bool,
}

type ObservedTrunks = BTreeMap<String, ObservedTrunk>;

impl DependencyReporter {
    /// Runs until the gateway stops.
    pub(crate) async fn run(self) {
        let health = &self.status.metrics.health;
        let mut trunks = ObservedTrunks::new();
        loop {
            let next_report = health.next_report_due();
            let process = format!("gateway {}", self.gateway);
            let report = DependencyReport { process, ..health.report() };
            let has_nodes = has_any_leader(&self.status.shards);
            let replies = self.send(&report).await;
            if has_nodes || !replies.is_empty() {
                self.judge_store(&report, &replies);
            }
            self.status.metrics.faults.set(GatewayFault::Trunks, trunk_fault(&trunks, &replies));

            let _ = timeout(REPORT_INTERVAL, next_report).await;
            self.observe_trunks(&mut trunks);
        }
    }

    fn observe_trunks(&self, trunks: &mut ObservedTrunks) {
        let health = &self.status.metrics.health;
        let table = lock_trunks(&self.status.trunks);
        let conditions = table.conditions();
        let all_checks = table.checks();
        drop(table);
        health.retain(|it| it.kind != DependencyKind::Trunk || conditions.contains_key(&it.name));

        // A trunk has no condition while its new address is being checked.
        trunks.retain(|name, _| conditions.contains_key(name) || all_checks.contains_key(name));
        for (name, condition) in conditions {
            let known = trunks.get(&name);
            let checks = all_checks.get(&name).copied();
            // An old success that was recorded again would make an outage look like the fault of the
            // gateway that notices it first.
            let is_old = known.is_some_and(|it| it.condition == condition && it.checks == checks);
            let trunk = DependencyKind::Trunk.named(&name);
            match &condition {
                TrunkCondition::Up if is_old => {}
                TrunkCondition::Up => health.record_success(trunk),
                TrunkCondition::Degraded(error) => health.record_partial_failure(trunk, error),
                TrunkCondition::Down(error) => health.record_failure(trunk, error),
            }

            let has_ever_answered = known.is_some_and(|it| it.has_ever_answered)
                || checks.is_some_and(|it| it.is_any_answered);
            trunks.insert(name, ObservedTrunk { condition, checks, has_ever_answered });
        }
    }

    /// Sends a report to every node. One that is down, or that runs an earlier release, misses it.
    async fn send(&self, report: &DependencyReport) -> Vec<ReportDependenciesReply> {
        let endpoints = known_endpoints(&self.nodes, &self.status.directory);
        let requests = endpoints.iter().map(|endpoint| async {
            let mut node = DependencyReportsClient::new(self.channels.channel(endpoint));
            let reply = timeout(REPORT_TIMEOUT, node.report_dependencies(report.clone())).await;
            Some((reply.ok()?.ok()?.into_inner(), self.status.clock.now_ms()))
        });
        let replies: Vec<_> = join_all(requests).await.into_iter().flatten().collect();

        let timed = replies.iter().filter(|(reply, _)| reply.now_ms != 0);
        let offsets_ms =
            timed.map(|(reply, at_ms)| reply.now_ms.wrapping_sub(*at_ms).cast_signed());
        self.status.time_offset.update(offsets_ms.collect());
        replies.into_iter().map(|(reply, _)| reply).collect()
    }

    fn judge_store(&self, report: &DependencyReport, replies: &[ReportDependenciesReply]) {
        let kind = DependencyKind::RecordingStore;
        let own = report.observations.iter().find(|it| it.kind == kind.declaration().label);
        let Some(DependencyObservation { succeeded_at_ms, failing_since_ms, error, .. }) = own
        else {
            return;
        };
        let faults = &self.status.metrics.faults;
        let markers = replies.iter().flat_map(|reply| &reply.store_markers);
        faults.store_markers.send_replace(health::store_markers::oldest(markers));
        let should_probe = replies.iter().any(|reply| reply.should_probe_store);
        if should_probe {
            faults.store_probe.notify_one();
        }

        let works_elsewhere = works_for_others(replies, kind, "");
        let is_failing = *failing_since_ms != 0;
        // A gateway that is already serving stays ready while it tries the store for the first time.
        let is_starting = faults.is_store_unproven.load(Ordering::Relaxed);
        let is_unproven = *succeeded_at_ms == 0
            && if is_failing { works_elsewhere } else { is_starting && should_probe };
        faults.is_store_unproven.store(is_unproven, Ordering::Relaxed);
        let cause = (works_elsewhere && is_failing).then(|| describe("the recording store", error));
        faults.set(GatewayFault::Store, cause);
    }
}

/// Describes a trunk that only this gateway cannot resolve, or has lost together with all its other
/// trunks. If it has lost only some, it can still carry the calls of the rest.
fn trunk_fault(trunks: &ObservedTrunks, replies: &[ReportDependenciesReply]) -> Option<String> {
    let has_any = trunks.values().filter_map(|it| it.checks).any(|it| it.is_any_answered);
    trunks.iter().find_map(|(name, trunk)| {
        let TrunkCondition::Down(error) = &trunk.condition else { return None };
        let counts = trunk.checks.is_none() || (trunk.has_ever_answered && !has_any);
        (counts && works_for_others(replies, DependencyKind::Trunk, name))
            .then(|| describe(&format!("the trunk {name}"), error))
    })
}

fn works_for_others(replies: &[ReportDependenciesReply], kind: DependencyKind, name: &str) -> bool {
    let mut working = replies.iter().flat_map(|reply| &reply.working_dependencies);
    working.any(|it| it.kind == kind.declaration().label && it.name == name)
}

fn describe(dependency: &str, error: &str) -> String {
    format!("another gateway can use {dependency}, but this one cannot: {error}")
}
