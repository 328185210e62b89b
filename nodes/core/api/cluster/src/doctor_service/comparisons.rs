//! Compares the processes with each other: their clocks, master keys and recording stores.

use std::time::Duration;

use health::{
    DependencyKind,
    checks::{Check, probe_path},
};
use proto::v1::{CheckResult, DoctorResult, ProcessRole, StoreProbe};

use super::{check_run::CheckedProcess, processes::Process};

/// The offset from the nodes' median clock that gives a warning, and a failure.
const OFFSET_WARNING_US: u64 = 500_000;
const OFFSET_FAILURE_US: u64 = 5_000_000;

const CLOCK_REMEDY: &str = "Synchronise the machine's clock with NTP, for example with chrony.";
const MASTER_KEY_REMEDY: &str = "Give all workers the same --recording-master-key. To change the key, \
                                 follow docs/guides/storage/recording-storage.md#keys.";
const STORE_REMEDY: &str = "Give all gateways and workers the same --recording-store and \
    --recording-chunk-store, with the same endpoint. A folder must be shared by all machines.";
const UNREAD_REMEDY: &str = "Repair the workers' access to the store, and run the checks again.";

/// How far a process's clock is ahead of this node's.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct ClockOffset {
    pub(super) ahead_us: i64,
    /// The largest possible error, which is half of the time that the messages were under way.
    pub(super) error_us: u64,
}

/// A process that has written a probe to its recording store.
pub(super) struct StoreUser<'a> {
    pub(super) process: &'a Process,
    pub(super) probe: StoreProbe,
    /// The probes that a worker has found. It is `None` for a gateway, and if reading has failed.
    pub(super) found: Option<Vec<StoreProbe>>,
}

impl ClockOffset {
    /// Computes the offset as NTP does (RFC 5905, section 8), so a slow check does not distort it.
    pub(super) fn measure(sent_us: u64, round_trip: Duration, result: &DoctorResult) -> Self {
        let round_trip_us = u64::try_from(round_trip.as_micros()).unwrap_or(u64::MAX);
        let working_us = result.replied_us.saturating_sub(result.received_us);

        let own_us = sent_us.saturating_add(round_trip_us / 2).cast_signed();
        let other_us = result.received_us.midpoint(result.replied_us).cast_signed();
        Self {
            ahead_us: other_us.saturating_sub(own_us),
            error_us: round_trip_us.saturating_sub(working_us) / 2,
        }
    }
}

/// Compares each clock with the median of the nodes' clocks, so that a wrong clock on this node does
/// not blame all others. Only an offset beyond the error of the measurement counts.
pub(super) fn compare_clocks(checked: &[CheckedProcess<'_>]) -> Vec<CheckResult> {
    let nodes = checked.iter().filter(|it| it.process.connected.role() == ProcessRole::Node);
    let mut offsets: Vec<ClockOffset> = nodes.map(|node| node.clock).collect();
    offsets.sort_unstable_by_key(|offset| offset.ahead_us);
    let median = offsets.get(offsets.len() / 2).copied().unwrap_or_default();

    let own_clocks =
        checked.iter().filter(|it| it.process.connected.role() != ProcessRole::EmbeddedWorker);
    let results = own_clocks.map(|CheckedProcess { process, clock, .. }| {
        let ahead_us = clock.ahead_us.saturating_sub(median.ahead_us);
        let error_us = clock.error_us.saturating_add(median.error_us);
        let (offset_ms, error_ms) = (ahead_us.unsigned_abs() / 1_000, error_us.div_ceil(1_000));
        let direction = if ahead_us < 0 { "behind" } else { "ahead of" };
        let message = format!("{offset_ms} ms (±{error_ms}) {direction} the nodes' median");

        process.attribute(match ahead_us.unsigned_abs().saturating_sub(error_us) {
            OFFSET_FAILURE_US.. => Check::Clock.failed(message, CLOCK_REMEDY),
            OFFSET_WARNING_US.. => Check::Clock.warning(message, CLOCK_REMEDY),
            _ => Check::Clock.ok(message),
        })
    });
    results.collect()
}

/// Checks that every worker can decrypt what the others encrypt. Before the first recording, nothing
/// else would show that their keys differ.
pub(super) fn compare_master_keys(checked: &[CheckedProcess<'_>]) -> Vec<CheckResult> {
    let workers = || checked.iter().filter(|it| !it.result.master_keys.is_empty());
    let results = workers().filter_map(|worker| {
        let (other, key) = workers().find_map(|other| {
            let key = other.result.master_keys.first()?;
            (!worker.result.master_keys.contains(key)).then_some((other, key))
        })?;

        let message = format!("lacks the key {key}, with which {} encrypts", other.process.name());
        let check = Check::Dependency(DependencyKind::MasterKey);
        Some(worker.process.attribute(check.failed(message, MASTER_KEY_REMEDY)))
    });
    results.collect()
}

/// Checks that all processes use one store, and blames those that differ from the others. URLs cannot
/// show that: equal paths may be local folders, and different endpoints may serve one bucket.
pub(super) fn compare_recording_stores(users: &[StoreUser<'_>]) -> Vec<CheckResult> {
    let check = Check::Dependency(DependencyKind::RecordingStore);
    let has_reader = users.iter().any(|user| user.found.is_some());
    let is_read_by_another = |writer: &StoreUser<'_>| {
        let others = users.iter().filter(|other| other.probe != writer.probe);
        others.flat_map(|other| &other.found).any(|found| found.contains(&writer.probe))
    };

    let mut results = Vec::new();
    for user in users {
        let result = match &user.found {
            Some(found) => {
                // A probe that nobody else finds is its writer's fault, unless this worker is alone too.
                let is_alone = found.iter().all(|probe| *probe == user.probe);
                let is_expected = |other: &StoreUser<'_>| {
                    other.probe == user.probe
                        || is_read_by_another(other)
                        || (!other.probe.is_from_gateway && is_alone)
                };
                match users.iter().find(|it| !found.contains(&it.probe) && is_expected(it)) {
                    None => check.ok("wrote a probe object and read it back"),
                    Some(other) => {
                        let name = other.process.name();
                        let message =
                            format!("cannot find the probe object of {name} in its store");
                        check.failed(message, STORE_REMEDY)
                    }
                }
            }
            // The worker has reported why it could not read.
            None if !user.probe.is_from_gateway => continue,
            None if is_read_by_another(user) => {
                check.ok("wrote a probe object, which a worker read")
            }
            None if has_reader => {
                let path = probe_path(&user.probe);
                let message =
                    format!("uses another store than the workers, which cannot find {path}");
                check.failed(message, STORE_REMEDY)
            }
            None => check.warning("wrote a probe object, but no worker could read", UNREAD_REMEDY),
        };
        results.push(user.process.attribute(result));
    }
    results
}
