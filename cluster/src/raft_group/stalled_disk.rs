//! What a replica does while its node's disk finishes no write (ADR 0152).
//!
//! Raft's heartbeats need no disk, so a leader would otherwise keep its group although it can apply
//! nothing, and a follower would collect entries that it cannot store.

use raft::{INVALID_ID, StateRole};

use super::RaftGroup;
use crate::StateMachine;

impl<M: StateMachine> RaftGroup<M> {
    /// Gives up this replica's part in the group. It is called on every tick of the stall.
    pub(crate) fn yield_to_working_disks(&mut self) {
        let raft = &self.raw.raft;
        if self.is_leader() {
            // An entry that is committed without this disk proves that a quorum of the others works.
            // If every disk is slow, an election would only make matters worse.
            let is_left_behind = raft.raft_log.committed > raft.raft_log.persisted;
            if is_left_behind && raft.lead_transferee.is_none() {
                self.transfer_leadership(None);
            }
            return;
        }

        // Forget the leader, as a partitioned replica does, so that no client relies on this one.
        let takes_part = raft.leader_id != INVALID_ID || raft.state != StateRole::Follower;
        if takes_part && self.is_waiting_for_disk() && self.restoring.is_none() {
            let term = raft.term;
            self.raw.raft.become_follower(term, INVALID_ID);
        }
    }

    /// Returns whether this replica can send nothing until a write has finished. During a stall, it
    /// then ignores ticks and messages, so that neither its writes nor its replies pile up.
    pub(crate) fn is_waiting_for_disk(&self) -> bool {
        !self.is_leader() && !self.outstanding.is_empty()
    }
}
