//! Lets the nodes compare their clocks, and checks that a wrong clock or a stalled disk does no harm.

use node::monotonic_clock::TOLERANCE_US;

use super::SimulatedSystem;
use crate::{
    instrumented_state_machine::SHARDS,
    invariants::{InvariantCheckResult, ensure_invariant},
    simulated_node::TICK_US,
    simulation_scenario::{MILLI, Micros, SECOND, START_UNIX_US, unix_ms},
};

/// The longest that a node may lead while a write waits for its disk.
const STALLED_LEADER_US_MAX: Micros = 3 * SECOND;

impl SimulatedSystem {
    /// Runs a node's clock monitor, if that is due in this tick.
    pub(super) fn compare_clocks(&mut self, node: usize) {
        let interval_us = if self.nodes[node].is_clock_checked() { SECOND } else { 100 * MILLI };
        if self.now_us % interval_us >= TICK_US || !self.scenario.has_wrong_clock() {
            return;
        }

        let own_us = self.nodes[node].local_us(self.now_us);
        let is_open = |from, to| self.network.blocked_by(from, to).is_empty();
        let mut clocks = Vec::new();
        for (index, peer) in self.nodes.iter_mut().enumerate() {
            if index != node && peer.is_running() && is_open(node, index) && is_open(index, node) {
                clocks.push(peer.read_clocks(self.now_us, own_us));
            }
        }
        self.nodes[node].compare_clocks(self.now_us, &clocks);
    }

    /// Returns true if a node with a stalled disk leads a shard that has work, and all else is healthy.
    fn blocks_a_shard(&self, index: usize) -> bool {
        let node = &self.nodes[index];
        let is_left_behind = |shard: u32| {
            let status = node.core.as_ref().and_then(|core| core.host().status(shard));
            status.is_some_and(|it| it.applied < self.checker.last_index(shard))
        };
        let working = self.nodes.iter().filter(|it| it.is_running() && it.disk_stall.is_none());
        node.disk_stall.is_some()
            && working.count() == self.nodes.len() - 1
            && self.network.is_healthy()
            && SHARDS.into_iter().any(|shard| node.leads_shard(shard) && is_left_behind(shard))
    }

    pub(super) fn check_machines(&mut self, has_recovered: bool) -> InvariantCheckResult {
        for index in 0..self.nodes.len() {
            let since_us = self.nodes[index].blocks_shard_since_us.or(Some(self.now_us));
            let since_us = since_us.filter(|_| self.blocks_a_shard(index));
            self.nodes[index].blocks_shard_since_us = since_us;
            let stalled_us = since_us.map_or(0, |since_us| self.now_us - since_us);
            ensure_invariant!(
                stalled_us <= STALLED_LEADER_US_MAX,
                StalledLeader,
                "n{} leads although its disk has been stalled for {} ms",
                index + 1,
                stalled_us / MILLI
            );
        }
        if !self.scenario.has_wrong_clock() {
            return Ok(());
        }

        let ahead_ms = self.checker.tenant().now().saturating_sub(unix_ms(self.now_us));
        ensure_invariant!(
            ahead_ms <= TOLERANCE_US / MILLI,
            TrueTime,
            "log time is {ahead_ms} ms ahead"
        );
        for (index, node) in self.nodes.iter_mut().enumerate().filter(|_| has_recovered) {
            let error_us = node.local_us(self.now_us).abs_diff(START_UNIX_US + self.now_us);
            ensure_invariant!(
                error_us <= TOLERANCE_US,
                TrueTime,
                "the time of n{} is off by {} ms",
                index + 1,
                error_us / MILLI
            );
        }
        Ok(())
    }
}
