//! Adds the faults of machines that stay alive: stalled disks and a wrong clock.

use fastrand::Rng;

use super::{FaultKind, SECOND, ScheduledFault, SimulationScenario};

const HOUR_MS: i64 = 3_600_000;
const CLOCK_ERRORS_MS: [i64; 4] = [8 * HOUR_MS, -8 * HOUR_MS, 9_600 * HOUR_MS, -9_600 * HOUR_MS];

pub(super) fn add_machine_faults(scenario: &mut SimulationScenario) {
    let mut rng = Rng::with_seed(scenario.seed ^ 0xfa17_0000);
    scenario.faults.retain(|fault| !matches!(fault.kind, FaultKind::SetClock(..)));

    // A stall takes the place of another fault, so it overlaps none on its node.
    for fault in &mut scenario.faults {
        if let FaultKind::SlowDisk(node) | FaultKind::Isolate(node) | FaultKind::Pause(node) =
            fault.kind
            && rng.u8(..3) > 0
        {
            fault.kind = FaultKind::StallDisk(node);
        }
    }

    // The clock is wrong for most of the run, so that it meets crashes, power failures and partitions.
    let node = rng.usize(..scenario.nodes);
    let mut at_us = 3 * SECOND;
    while at_us < scenario.heal_us - 4 * SECOND {
        let duration_us = rng.u64(3 * SECOND..25 * SECOND);
        let kind = FaultKind::WrongClock(node, CLOCK_ERRORS_MS[rng.usize(..CLOCK_ERRORS_MS.len())]);
        scenario.faults.push(ScheduledFault { at_us, duration_us, kind });
        at_us += duration_us + rng.u64(SECOND..5 * SECOND);
    }
}
