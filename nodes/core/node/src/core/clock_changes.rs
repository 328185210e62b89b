//! Keeps a clock that has jumped, or that nobody has checked yet, from harming calls (ADR 0058).

use std::mem;

use super::ShardCore;
use crate::state_machine::ReplicaStateMachine;

/// Threshold in microseconds for detecting a process stall or a correction of the clock. The clock
/// is read on every Raft tick, so consecutive readings are normally much closer together.
const CLOCK_JUMP_US: u64 = 1_000_000;

impl<M: ReplicaStateMachine> ShardCore<M> {
    /// Sets the current time. A time that is slightly earlier than the previous one is ignored.
    ///
    /// After a forward clock jump, the ring timeouts of the tenants that this node leads are
    /// extended by the same amount, so that the jump does not expire them.
    pub fn set_now(&mut self, unix_us: u64) {
        if self.now_us.saturating_sub(unix_us) > CLOCK_JUMP_US {
            return self.set_clock_back(unix_us);
        }

        let passed_us = unix_us.saturating_sub(self.now_us);
        if passed_us > CLOCK_JUMP_US {
            for (&tenant, leader_state) in
                self.leaders.iter_mut().filter(|(_, leader_state)| leader_state.leads())
            {
                leader_state.on_clock_jump(unix_us, passed_us);
                if leader_state.is_busy() {
                    self.busy_tenants.insert(tenant);
                }
            }
        }
        self.now_us = self.now_us.max(unix_us);
    }

    /// Sets whether the node's clock has been compared with another node's. Until then, this node
    /// can win an election, but does not act as the leader. By default, the clock counts as checked.
    pub fn set_clock_checked(&mut self, is_checked: bool) {
        self.is_clock_checked = is_checked;
        if is_checked {
            for shard in mem::take(&mut self.shards_awaiting_clock) {
                self.on_leadership_established(shard);
            }
        }
    }

    /// Returns whether this node's time may enter a shard's log, where it cannot be taken back. The
    /// only voter of a shard may have nobody to ask.
    pub(super) fn may_write_time(&self, shard: u32) -> bool {
        self.is_clock_checked || self.host.status(shard).is_some_and(|it| it.voters.len() == 1)
    }

    /// Starts each leadership again, because its leases and batch windows would end far too late.
    fn set_clock_back(&mut self, unix_us: u64) {
        self.now_us = unix_us;
        for shard in self.led_shards.clone() {
            self.on_leadership_lost(shard);
            self.on_leadership_established(shard);
        }
    }
}
