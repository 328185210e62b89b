//! Saves CPU by quiescing idle Raft groups, which means stopping their timers and Raft heartbeats.
//!
//! When all members have the whole log and nothing is in progress, the leader offers to quiesce. It
//! does so once every member has agreed.
//!
//! Failures are still detected, because each `RaftHost` sends other nodes one shared heartbeat for
//! all its groups. A replica resumes its timers when a peer's shared heartbeat is missing for an
//! election timeout. That time counts as already elapsed, so leader leases and quorum checks stay
//! accurate.
//!
//! The shared heartbeat does not prove that a leader still leads. A quiesced leader therefore also
//! pings its followers about once a second, and a follower that misses several pings resumes its
//! timers.
//!
//! Quiescence does not affect safety, because votes, commits and reads still need a quorum.

use proto::v1::QuiesceShard;
use raft::eraftpb::{Message, MessageType};
use raft::{ProgressState, StateRole};

use super::{InitialSyncState, RaftGroup};
use crate::peer_liveness::PeerLiveness;
use crate::raft_host_config::RaftHostConfig;
use crate::{PeerMessage, StateMachine};

/// The number of missed pings from the leader after which the follower of a quiesced (idle) Raft
/// group resumes its election timer.
const MISSED_PINGS_MAX: u64 = 3;

/// Tracks whether a replica is quiesced, meaning that its idle Raft group has stopped ticking and
/// sending heartbeats.
#[derive(Debug, Default)]
pub(super) struct QuiescenceState {
    pub(super) quiesced: bool,
    /// Consecutive ticks without work.
    idle_ticks: u64,
    /// The Raft group members that have accepted the leader's offer to quiesce (stop ticking while
    /// idle) since the last activity.
    agreed: Vec<u64>,
    /// The followers that replied to the leader's latest ping, which checks that they are alive
    /// while the group is idle. It is `None` until the first ping.
    answered: Option<Vec<u64>>,
    /// The tick at which this group's leader was last heard from.
    last_heard_tick: u64,
}

impl<M: StateMachine> RaftGroup<M> {
    /// Records activity in this Raft group. This restarts the replica's timers if they were stopped
    /// for being idle, and resets the count of idle ticks.
    pub(crate) fn mark_active(&mut self, liveness: &PeerLiveness) {
        self.wake(liveness);
        self.quiescence.idle_ticks = 0;
        self.quiescence.agreed.clear();
    }

    /// Records activity like `mark_active`, which restarts the timers of an idle Raft group, but
    /// only if this replica is the leader. Use it for events that only a leader must handle, such
    /// as an unreachable follower.
    pub(crate) fn mark_active_if_leader(&mut self, liveness: &PeerLiveness) {
        if self.is_leader() {
            self.mark_active(liveness);
        }
    }

    /// Resumes the timers of a quiesced (idle) replica when a Raft message shows new activity.
    /// Routine heartbeats from the known leader, and responses to them, do not count as activity.
    pub(super) fn mark_active_on_message(&mut self, message: &Message, liveness: &PeerLiveness) {
        let raft = &self.raw.raft;
        let same_term = message.term == raft.term;
        match message.get_msg_type() {
            MessageType::MsgHeartbeat
                if same_term
                    && message.from == raft.leader_id
                    && message.commit <= raft.raft_log.committed =>
            {
                self.quiescence.last_heard_tick = liveness.now;
            }
            MessageType::MsgHeartbeatResponse if same_term && self.is_leader() => {
                if let Some(answered) = &mut self.quiescence.answered {
                    answered.push(message.from);
                }
            }
            _ => self.mark_active(liveness),
        }
    }

    /// Stops the timers and heartbeats of this Raft group (quiesces it) if this replica is the
    /// leader, the group has been idle long enough, and all members agree. Until they do, it
    /// periodically asks them. It is called on every tick.
    pub(super) fn try_quiesce(
        &mut self,
        config: &RaftHostConfig,
        liveness: &PeerLiveness,
        out: &mut Vec<(u64, PeerMessage)>,
    ) {
        if !self.is_leader() || !self.is_idle(config) {
            self.quiescence.idle_ticks = 0;
            self.quiescence.agreed.clear();
            return;
        }
        self.quiescence.idle_ticks += 1;
        let ticks_past_threshold =
            self.quiescence.idle_ticks.saturating_sub(config.quiesce_after_ticks);
        if ticks_past_threshold == 0 {
            return;
        }
        let last = self.raw.raft.raft_log.last_index();
        let mut all_agreed = true;
        for (node, progress) in self.raw.raft.prs().iter() {
            if *node == self.raw.raft.id {
                continue;
            }
            if progress.matched != last || progress.state == ProgressState::Snapshot {
                self.quiescence.idle_ticks = 0;
                self.quiescence.agreed.clear();
                return;
            }
            let agreed = self.quiescence.agreed.contains(node);
            all_agreed &= agreed && !liveness.is_silent(*node, self.shard);
            if !agreed && ticks_past_threshold % config.heartbeat_ticks.max(1) as u64 == 1 {
                out.push((*node, self.quiesce_message()));
            }
        }
        if all_agreed {
            self.enter_quiescence(liveness);
        }
    }

    /// Handles a leader's offer to quiesce (stop ticking and sending heartbeats while idle), or a
    /// member's acceptance of that offer.
    pub(crate) fn step_quiesce(
        &mut self,
        config: &RaftHostConfig,
        liveness: &PeerLiveness,
        from: u64,
        offer: QuiesceShard,
        out: &mut Vec<(u64, PeerMessage)>,
    ) {
        let raft = &self.raw.raft;
        if offer.term != raft.term || offer.last != raft.raft_log.last_index() {
            return;
        }
        if self.is_leader() {
            if raft.prs().get(from).is_some()
                && !self.quiescence.quiesced
                && !self.quiescence.agreed.contains(&from)
            {
                self.quiescence.agreed.push(from);
            }
        } else if raft.state == StateRole::Follower && raft.leader_id == from {
            if !self.quiescence.quiesced
                && self.is_idle(config)
                && !liveness.is_silent(from, self.shard)
            {
                self.enter_quiescence(liveness);
            }
            if self.quiescence.quiesced {
                out.push((from, self.quiesce_message()));
            }
        }
    }

    fn quiesce_message(&self) -> PeerMessage {
        let sleep =
            QuiesceShard { term: self.raw.raft.term, last: self.raw.raft.raft_log.last_index() };
        PeerMessage { shard: self.shard, sleep: Some(sleep), ..PeerMessage::default() }
    }

    /// Returns whether the replica has no work in progress or pending.
    fn is_idle(&self, config: &RaftHostConfig) -> bool {
        let raft = &self.raw.raft;
        let last = raft.raft_log.last_index();
        let leads =
            !self.is_leader() || (self.applied_term == raft.term && raft.lead_transferee.is_none());
        leads
            && self.initial_sync == InitialSyncState::Done
            && raft.raft_log.committed == last
            && self.applied == last
            && self.queued.is_empty()
            && self.outstanding.is_empty()
            && self.held_messages.is_empty()
            && self.restoring.is_none()
            && !self.is_saving()
            && self.chunk_in_flight.is_none()
            && !self.is_snapshot_due(config)
            && !self.raw.store().has_offered_snapshot()
            && self.raw.store().conf_state().voters_outgoing.is_empty()
    }

    fn enter_quiescence(&mut self, liveness: &PeerLiveness) {
        self.quiescence = QuiescenceState {
            quiesced: true,
            last_heard_tick: liveness.now,
            ..QuiescenceState::default()
        };
        let own = self.raw.raft.id;
        let others = self.raw.raft.mut_prs().iter_mut().filter(|(node, _)| **node != own);
        for (_, progress) in others {
            progress.recent_active = true;
            // A follower that was once unreachable stays in Raft's probe state until the next
            // append, which an idle group does not send. This follower has the whole log, so switch
            // it back to normal replication.
            if progress.state == ProgressState::Probe {
                progress.become_replicate();
            }
        }
    }

    /// Returns whether the replica of an idle (quiesced) Raft group must restart its timers because
    /// a peer has stopped responding. It is called on every tick. On the leader, it also pings the
    /// followers periodically.
    pub(crate) fn should_wake(&mut self, config: &RaftHostConfig, liveness: &PeerLiveness) -> bool {
        let raft = &self.raw.raft;
        if liveness.any_silent {
            let silent = |node: u64| node != raft.id && liveness.is_silent(node, self.shard);
            let missed = if self.is_leader() {
                raft.prs().iter().any(|(node, _)| silent(*node))
            } else {
                silent(raft.leader_id)
            };
            if missed {
                return true;
            }
        }
        if !self.is_leader() {
            return liveness.now - self.quiescence.last_heard_tick
                > MISSED_PINGS_MAX * config.quiesced_ping_ticks;
        }
        // Ping the followers of this idle group only on a tick on which the `RaftHost` sends its
        // node-to-node heartbeat, so that both messages share one network batch.
        let heartbeat_ticks = config.host_heartbeat_ticks.max(1);
        let heartbeats_per_ping = (config.quiesced_ping_ticks / heartbeat_ticks).max(1);
        if !liveness.now.is_multiple_of(heartbeat_ticks) {
            return false;
        }
        let heartbeats = liveness.now / heartbeat_ticks + u64::from(self.shard);
        if !heartbeats.is_multiple_of(heartbeats_per_ping) {
            // A read does not wake the group, so its heartbeat is repeated here in case it was lost.
            if self.reads.open() > 0 {
                self.raw.ping();
            }
            return false;
        }
        if let Some(answered) = &self.quiescence.answered
            && raft.prs().iter().any(|(node, _)| *node != raft.id && !answered.contains(node))
        {
            return true;
        }
        self.quiescence.answered = Some(Vec::new());
        self.raw.ping();
        false
    }

    /// Restarts the timers of a replica whose Raft group was idle (quiesced). The time since the
    /// peer nodes' last heartbeats counts as already elapsed, so that failover takes no longer than
    /// in an active group.
    pub(crate) fn wake(&mut self, liveness: &PeerLiveness) {
        if !self.quiescence.quiesced {
            return;
        }
        self.quiescence = QuiescenceState::default();
        let shard = self.shard;
        let (leads, own, leader) = (self.is_leader(), self.raw.raft.id, self.raw.raft.leader_id);
        let raft = &mut self.raw.raft;
        let timeout = raft.election_timeout();
        if leads {
            let mut silence = 0;
            for (node, progress) in raft.mut_prs().iter_mut() {
                if *node != own {
                    progress.recent_active = !liveness.is_silent(*node, shard);
                    silence = silence.max(liveness.silent_ticks(*node, shard));
                }
            }
            // A leader checks for a quorum once per election timeout. Start that timer at the
            // longest time for which a follower has been silent, so that having been idle does not
            // delay the check.
            raft.election_elapsed = (silence as usize).min(timeout - 1);
            raft.ping();
        } else if leader != 0 {
            raft.election_elapsed = (liveness.silent_ticks(leader, shard) as usize).min(timeout);
        }
    }
}
