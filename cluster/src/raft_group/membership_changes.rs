//! Proposes and applies membership changes of a Raft group, and derives this replica's election
//! timeout from the membership.

use raft::INVALID_ID;
use raft::eraftpb::{ConfChangeSingle, ConfChangeTransition, ConfChangeType, ConfChangeV2};

use super::RaftGroup;
use crate::StateMachine;
use crate::raft_host_config::{MembershipChange, ProposeError, RaftHostConfig, RaftHostCounters};

/// The maximum number of different election timeouts in a Raft group. Each voter gets its own
/// timeout to avoid split votes. If there are more voters than this, the remaining ones share the
/// longest timeout.
pub(super) const RANKS_MAX: usize = 16;

impl<M: StateMachine> RaftGroup<M> {
    /// Proposes a membership change, skipping steps that are already in effect. A change of voters
    /// uses joint consensus, which ends automatically.
    pub(crate) fn change_members(
        &mut self,
        steps: &[MembershipChange],
    ) -> Result<(), ProposeError> {
        self.require_leader()?;
        let conf = self.raw.store().conf_state();
        let raft = &self.raw.raft;
        if raft.has_pending_conf()
            || raft.lead_transferee.is_some()
            || !conf.voters_outgoing.is_empty()
        {
            return Err(ProposeError::Busy);
        }
        let (mut voters, mut learners) = (conf.voters.clone(), conf.learners.clone());
        let mut change = ConfChangeV2::default();
        for step in steps {
            let (kind, node, in_effect) = match *step {
                MembershipChange::AddLearner(node) => {
                    (ConfChangeType::AddLearnerNode, node, learners.contains(&node))
                }
                MembershipChange::AddVoter(node) => {
                    (ConfChangeType::AddNode, node, voters.contains(&node))
                }
                MembershipChange::Remove(node) => {
                    let is_non_member = !voters.contains(&node) && !learners.contains(&node);
                    (ConfChangeType::RemoveNode, node, is_non_member)
                }
            };
            if node == INVALID_ID {
                return Err(ProposeError::InvalidMembership);
            }
            if in_effect {
                continue;
            }
            voters.retain(|known| *known != node);
            learners.retain(|known| *known != node);
            match kind {
                ConfChangeType::AddNode => voters.push(node),
                ConfChangeType::AddLearnerNode => learners.push(node),
                ConfChangeType::RemoveNode => {}
            }
            let mut single = ConfChangeSingle::default();
            single.set_change_type(kind);
            single.node_id = node;
            change.mut_changes().push(single);
        }
        if change.get_changes().is_empty() {
            return Ok(());
        }
        // A leader must remain a voter, so leadership has to be transferred before its vote is
        // removed.
        if !voters.contains(&raft.id) {
            return Err(ProposeError::InvalidMembership);
        }
        voters.sort_unstable();
        if voters != conf.voters {
            change.set_transition(ConfChangeTransition::Implicit);
        }
        self.raw.propose_conf_change(Vec::new(), change).map_err(|_| ProposeError::Busy)
    }

    pub(super) fn apply_conf_change(
        &mut self,
        change: &ConfChangeV2,
        counters: &mut RaftHostCounters,
    ) {
        // An invalid membership change can be ignored safely, because every replica rejects the
        // same changes.
        let Ok(mut conf_state) = self.raw.apply_conf_change(change) else {
            counters.invalid_messages += 1;
            return;
        };
        // The raft crate returns unordered sets; sort them for storage and display.
        conf_state.voters.sort_unstable();
        conf_state.learners.sort_unstable();
        conf_state.voters_outgoing.sort_unstable();
        conf_state.learners_next.sort_unstable();
        let (remains_voter, is_joint) =
            (conf_state.voters.contains(&self.raw.raft.id), !conf_state.voters_outgoing.is_empty());
        self.raw.mut_store().set_conf_state(conf_state);
        self.update_election_rank();
        if self.is_leader() && !remains_voter {
            // This leader is no longer a voter, which can happen if it applies a change proposed by
            // the previous leader. Step down explicitly, because the raft crate would let it keep
            // leading.
            if is_joint {
                self.transfer_leadership(None);
            } else {
                let term = self.raw.raft.term;
                self.raw.raft.become_follower(term, INVALID_ID);
            }
        }
    }

    /// Computes this replica's rank, which is its position in the order in which voters start an
    /// election. Each rank has a different election timeout, which avoids split votes without
    /// randomness. The order depends on the shard number, so that leaders are spread over the
    /// nodes.
    pub(super) fn update_election_rank(&mut self) {
        let voters = &self.raw.store().conf_state().voters;
        let own = self.raw.raft.id;
        let rank = voters.iter().filter(|voter| **voter < own).count() + self.shard as usize;
        self.rank = (rank % voters.len().max(1)).min(RANKS_MAX - 1);
    }

    /// Sets this replica's deterministic election timeout. It must be set repeatedly, because the
    /// raft crate picks a new random timeout on every role change.
    pub(super) fn override_election_timeout(&mut self, config: &RaftHostConfig) {
        let timeout_ticks = election_timeout_ticks(config, self.rank);
        self.raw.raft.set_randomized_election_timeout(timeout_ticks);
    }

    /// Proposes leaving joint consensus if a previous leader left a membership change unfinished.
    pub(super) fn leave_joint(&mut self) {
        let raft = &self.raw.raft;
        if self.is_leader()
            && !self.raw.store().conf_state().voters_outgoing.is_empty()
            && self.applied_term == raft.term
            && !raft.has_pending_conf()
            && raft.lead_transferee.is_none()
        {
            // An empty membership change ends joint consensus. The error is ignored, because it
            // only means that this change is already in progress.
            let _ = self.raw.propose_conf_change(Vec::new(), ConfChangeV2::default());
        }
    }
}

/// Returns a voter's election timeout in ticks. `rank` is the voter's position in the order of
/// campaigning, so higher ranks wait longer.
///
/// The shortest timeout is `election_ticks + 1`, because the other voters refuse to vote for
/// `election_ticks` after they last heard from the leader.
pub(super) fn election_timeout_ticks(config: &RaftHostConfig, rank: usize) -> usize {
    config.election_ticks + 1 + rank * config.election_spread_ticks
}
