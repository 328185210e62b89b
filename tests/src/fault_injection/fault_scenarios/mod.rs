//! The fault scenarios. Each injects a fault under load, proves that it took effect, checks that
//! the cluster keeps working and removes the fault. A scenario fails if any of these steps fails.

pub mod clock_faults;
pub mod degradation_faults;
pub mod disk_faults;
pub mod gateway_faults;
pub mod leader_faults;
pub mod membership_changes;
pub mod rolling_upgrades;

use std::time::Instant;

use anyhow::ensure;

use super::fault_runner::{FaultEvidence, FaultTestRun};

/// A named fault scenario.
#[derive(Clone, Copy, Debug)]
pub struct FaultScenario {
    /// The scenario's name on the command line and in reports.
    pub name: &'static str,
    /// The function that runs the scenario.
    pub run: fn(&mut FaultTestRun) -> anyhow::Result<FaultEvidence>,
    /// Whether the scenario also runs in the short version of the fault suite, which every code
    /// change must pass.
    pub short: bool,
}

/// All scenarios that can run on one cluster, in suite order.
pub const ALL: [FaultScenario; 21] = [
    FaultScenario { name: "leader-killed", run: leader_faults::leader_killed, short: false },
    FaultScenario { name: "leader-stopped", run: leader_faults::leader_stopped, short: false },
    FaultScenario {
        name: "leader-in-minority",
        run: leader_faults::leader_in_minority,
        short: true,
    },
    FaultScenario {
        name: "leader-inbound-blocked",
        run: leader_faults::leader_inbound_blocked,
        short: true,
    },
    FaultScenario {
        name: "leader-outbound-blocked",
        run: leader_faults::leader_outbound_blocked,
        short: false,
    },
    FaultScenario { name: "nodes-restarted", run: leader_faults::nodes_restarted, short: false },
    FaultScenario { name: "disk-full", run: disk_faults::disk_full, short: false },
    FaultScenario { name: "fsync-fails", run: disk_faults::fsync_fails, short: false },
    FaultScenario { name: "node-wiped", run: disk_faults::node_wiped, short: false },
    FaultScenario { name: "slow-disk", run: degradation_faults::slow_disk, short: false },
    FaultScenario { name: "slow-cpu", run: degradation_faults::slow_cpu, short: false },
    FaultScenario { name: "packets-lost", run: degradation_faults::packets_lost, short: false },
    FaultScenario {
        name: "packets-delayed",
        run: degradation_faults::packets_delayed,
        short: false,
    },
    FaultScenario {
        name: "clock-jumps-forward",
        run: clock_faults::clock_jumps_forward,
        short: false,
    },
    FaultScenario { name: "clock-jumps-back", run: clock_faults::clock_jumps_back, short: false },
    FaultScenario { name: "gateway-killed", run: gateway_faults::gateway_killed, short: false },
    FaultScenario { name: "gateway-stopped", run: gateway_faults::gateway_stopped, short: false },
    FaultScenario {
        name: "gateway-inbound-blocked",
        run: gateway_faults::gateway_inbound_blocked,
        short: false,
    },
    FaultScenario {
        name: "gateway-high-latency",
        run: gateway_faults::gateway_high_latency,
        short: true,
    },
    FaultScenario { name: "members-change", run: membership_changes::members_change, short: false },
    FaultScenario { name: "all-nodes-killed", run: leader_faults::all_nodes_killed, short: false },
];

/// Returns the IDs of all nodes except the given one.
pub(super) fn other_nodes(test_run: &FaultTestRun, excluded: &str) -> Vec<String> {
    test_run.cluster.nodes().into_iter().filter(|id| id != excluded).collect()
}

/// Waits until a node other than `former` is the Raft leader. Returns a description of the
/// election, including how long it took, for the test report.
pub(super) fn wait_for_new_leader(
    test_run: &mut FaultTestRun,
    former: &str,
    term: u64,
) -> anyhow::Result<String> {
    let began = Instant::now();
    let rest = other_nodes(test_run, former);
    let next = test_run.cluster.leader_among(&rest)?;
    let seconds = began.elapsed().as_secs_f64();
    let now = test_run.cluster.shard_metric(&next, "shard_term", 1)?;
    ensure!(now > term, "{next} is the leader in term {now}, expected a term above {term}");
    Ok(format!(
        "{next} (term {now}) replaced {former} (term {term}) as leader within {seconds:.1} s"
    ))
}

/// Returns the ID and Raft term of the leader of shard 1, which handles all test calls.
pub(super) fn leader_and_term(test_run: &mut FaultTestRun) -> anyhow::Result<(String, u64)> {
    let leader = test_run.cluster.leader()?;
    let term = test_run.cluster.shard_metric(&leader, "shard_term", 1)?;
    Ok((leader, term))
}
