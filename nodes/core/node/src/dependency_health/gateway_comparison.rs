//! Compares the gateways' reports, to tell a faulty gateway from an outage of a shared dependency.
//!
//! It asks for more evidence than the comparison of workers, because a faulty gateway refuses calls.

use std::collections::BTreeMap;

use health::{DependencyKind, Usability};
use proto::v1::{
    DependencyObservation, DependencyReport, ReportDependenciesReply, WorkingDependency,
};

/// How far apart two gateways may notice the start of an outage.
const OUTAGE_START_SPREAD_MS: u64 = 2_000;
/// How long after the end of an outage a request that began during it may still fail.
const OUTAGE_END_SPREAD_MS: u64 = 10_000;

/// Answers a report that has just arrived. All times are those of this node's clock.
pub(super) fn compare<'a>(
    own: &DependencyReport,
    all: impl Iterator<Item = &'a DependencyReport>,
) -> ReportDependenciesReply {
    let now_ms = own.at_ms;
    let mut reply = ReportDependenciesReply { now_ms, ..Default::default() };
    let is_gateway = |report: &DependencyReport| report.process.starts_with("gateway ");
    if !is_gateway(own) {
        return reply;
    }

    let mut undecided: BTreeMap<_, _> =
        own.observations.iter().map(|it| ((&it.kind, &it.name), it)).collect();
    let peers = all.filter(|it| is_gateway(it) && it.process != own.process);
    for other in peers.flat_map(|it| &it.observations) {
        let key = (&other.kind, &other.name);
        let Some(&own) = undecided.get(&key) else { continue };
        if own.kind == DependencyKind::RecordingStore.declaration().label {
            reply.should_probe_store |= Usability::of(own, now_ms) != Usability::Working
                || (other.failing_since_ms != 0 && !has_worked_during(own, other));
        }
        if fails_alone(own, other, now_ms) {
            undecided.remove(&key);
            reply
                .working_dependencies
                .push(WorkingDependency { kind: own.kind.clone(), name: own.name.clone() });
        }
    }
    reply
}

fn fails_alone(own: &DependencyObservation, other: &DependencyObservation, now_ms: u64) -> bool {
    let is_proven = Usability::of(own, now_ms) == Usability::Failing
        && has_worked_during(other, own)
        && own.failed_at_ms > own.failing_since_ms
        && own.failed_at_ms > other.recovered_at_ms + OUTAGE_END_SPREAD_MS;
    // A new gateway must show that its settings work, so that a rollout stops at it.
    Usability::of(other, now_ms) == Usability::Working && (is_proven || own.succeeded_at_ms == 0)
}

const fn has_worked_during(
    working: &DependencyObservation,
    failing: &DependencyObservation,
) -> bool {
    working.succeeded_at_ms > failing.failing_since_ms + OUTAGE_START_SPREAD_MS
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Takes the seconds of the last success, the first and the last failure, and the recovery.
    fn report(process: &str, seconds: [u64; 4]) -> DependencyReport {
        let [succeeded_at_ms, failing_since_ms, failed_at_ms, recovered_at_ms] =
            seconds.map(|it| it * 1_000);
        let observation = DependencyObservation {
            kind: "recording_store".to_owned(),
            succeeded_at_ms,
            failing_since_ms,
            failed_at_ms,
            recovered_at_ms,
            ..Default::default()
        };
        DependencyReport {
            process: process.to_owned(),
            at_ms: 100_000,
            observations: vec![observation],
            ..Default::default()
        }
    }

    #[test]
    fn only_a_gateway_that_fails_alone_is_blamed() {
        let failing = [40, 50, 90, 0];
        for (case, own, other, is_blamed, should_probe) in [
            ("fails alone", failing, [60, 0, 0, 0], true, true),
            ("has never worked", [0, 50, 50, 0], [10, 0, 0, 0], true, true),
            ("failed once", [40, 50, 50, 0], [60, 0, 0, 0], false, true),
            ("the other is idle", failing, [10, 0, 0, 0], false, true),
            ("is idle", [10, 0, 0, 0], failing, false, true),
            ("has been compared", [60, 0, 0, 0], failing, false, false),
            ("outage", failing, failing, false, true),
            ("the outage has just ended", failing, [95, 0, 80, 85], false, true),
        ] {
            let reply = compare(&report("gateway g1", own), [report("gateway g2", other)].iter());
            assert_eq!(reply.working_dependencies.len(), usize::from(is_blamed), "{case}");
            assert_eq!(reply.should_probe_store, should_probe, "{case}");
        }
    }
}
