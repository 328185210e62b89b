//! One replica of a Raft group, without IO. It never blocks or reads a clock.
//!
//! It adds two rules to the raft crate: a message that acknowledges a write is held until that
//! write is durable, and a replica with an empty disk does not vote in a group that has already
//! committed entries.

mod append_splitting;
mod group_quiescence;
mod leader_requests;
mod membership_changes;
mod peer_message_handling;
mod replica_initial_sync;
mod replica_snapshots;
mod replica_status;
mod snapshot_scheduler;
mod stalled_disk;

use std::collections::VecDeque;

use bytes::Bytes;
use protobuf::Message as _;
use raft::eraftpb::{ConfChangeV2, Entry, EntryType, HardState, Message, MessageType};
use raft::{Config, RawNode, ReadOnlyOption, StateRole};

pub use replica_status::{FollowerProgress, RaftGroupStatus, RaftRole};

use crate::in_memory_log::InMemoryRaftLog;
use crate::linearizable_reads::PendingLinearizableReads;
use crate::peer_liveness::PeerLiveness;
use crate::raft_host_config::{RaftHostConfig, RaftHostCounters};
use crate::raft_output::{
    AppliedLogEntry, LeaderEstablished, LinearizableReadToken, RaftHostOutput, RaftRoleChange,
    ReplicaFailure,
};
use crate::raft_store::{BOOTSTRAP_INDEX, LocalSnapshot, RaftGroupWrite, RecoveredRaftState};
use crate::{PeerMessage, SnapshotRestoreError, StateMachine};
use append_splitting::{is_oversized, split_message};
use group_quiescence::QuiescenceState;
use membership_changes::{RANKS_MAX, election_timeout_ticks};
use replica_initial_sync::InitialSyncState;
use replica_snapshots::PendingSnapshot;
pub(crate) use snapshot_scheduler::SnapshotScheduler;

/// Log entries larger than this many bytes are passed to [`StateMachine::prepare`] over several
/// ticks before they are applied, so that they do not block the thread.
const PREPARE_THRESHOLD_BYTES: usize = 64 << 10;
/// The timeout in ticks for sending a snapshot to a follower. It limits how long the leader keeps
/// the snapshot in memory and how long it waits for the transfer. Large snapshots get extra time
/// for the transfer.
const SNAPSHOT_TICKS_MAX: u64 = 250;

/// This node's replica of one Raft group.
pub(crate) struct RaftGroup<M> {
    pub(crate) shard: u32,
    raw: RawNode<InMemoryRaftLog>,
    pub(crate) machine: M,
    applied: u64,
    applied_term: u64,
    /// Committed entries that are not applied yet, because the state machine is still preparing a
    /// large entry at the front.
    unapplied: VecDeque<Entry>,
    /// True if [`StateMachine::prepare`] was called for a large log entry during this tick and did
    /// not finish. It is then not called again until the next tick, so that other work can run.
    prepare_slice_used: bool,
    reads: PendingLinearizableReads,
    initial_sync: InitialSyncState,
    initial_sync_persisted: bool,
    bootstrap: Option<raft::eraftpb::ConfState>,
    /// Ticks since this replica started on this node.
    age_ticks: u64,

    /// The proposals that are waiting for the next [`RaftGroup::drain`], which passes them to Raft
    /// as one batch.
    queued: Vec<Entry>,
    queued_bytes: usize,
    queued_term: u64,

    /// The disk writes that are not durable yet, each identified by the sequence number of the raft
    /// crate's `Ready` batch that it stores.
    outstanding: VecDeque<u64>,
    held_messages: VecDeque<(u64, Vec<Message>)>,
    last_ready: u64,
    /// A Raft hard state in which only the commit index has changed, and which is not on disk yet.
    /// Raft does not require the commit index to be durable, so this is saved with the next write
    /// instead of causing an extra one.
    lazy_hard_state: Option<HardState>,
    /// Set while a snapshot received from the leader is being written to disk. It holds the
    /// sequence number of the raft crate's `Ready` batch that carried the snapshot, and the
    /// snapshot's log index.
    restoring: Option<(u64, u64)>,

    snapshot_index: u64,
    /// The purge epoch of the last snapshot that this process has begun. After a restart it is 0, so
    /// that an interrupted purge is repeated.
    purge_epoch: u64,
    /// True from then until that snapshot has compacted the log.
    is_purging: bool,
    bytes_since_snapshot: usize,
    /// The snapshot that the state machine is currently serializing, if any. When serialization
    /// ends, the snapshot moves to `writing` and is written to disk in chunks.
    saving: Option<PendingSnapshot>,
    writing: Option<LocalSnapshot>,
    chunk_in_flight: Option<u64>,
    offer_ticks: u64,
    /// The size in bytes of the latest snapshot prepared for lagging followers. The transfer
    /// timeout grows with this size.
    offered_bytes: usize,
    snapshot_ticks: Vec<(u64, u64, u64)>,
    /// The followers that were sent a snapshot and have not caught up yet, as pairs of node ID and
    /// ticks without activity. Log compaction keeps the entries that these followers still need.
    catching_up: Vec<(u64, u64)>,

    quiescence: QuiescenceState,
    /// This replica's priority in leader elections. Rank 0 has the shortest election timeout and
    /// therefore campaigns first; each higher rank waits longer.
    rank: usize,
    reported_role: (u64, Option<u64>, bool),
    established: Option<u64>,
    pub(crate) failed: bool,
}

impl<M: StateMachine> RaftGroup<M> {
    pub(crate) fn new(
        config: &RaftHostConfig,
        logger: &slog::Logger,
        shard: u32,
        mut machine: M,
        recovered: RecoveredRaftState,
    ) -> Result<Self, ReplicaFailure> {
        let RecoveredRaftState {
            hard_state,
            conf_state,
            index,
            term,
            snapshot,
            entries,
            before,
            initial_sync_done,
            needs_bootstrap_write,
            ..
        } = recovered;

        // Entries up to `index` are in the snapshot. Raft delivers the later ones again as
        // committed.
        if !snapshot.is_empty() {
            machine.restore(&snapshot).map_err(|error| ReplicaFailure { shard, error })?;
        }

        let raft_config = Config {
            id: config.node,
            election_tick: config.election_ticks,
            heartbeat_tick: config.heartbeat_ticks,
            applied: index,
            max_size_per_msg: config.append_bytes_max,
            max_inflight_msgs: config.appends_in_flight_max,
            // A partitioned leader steps down, and a returning node cannot disrupt the group.
            check_quorum: true,
            pre_vote: true,
            // The raft crate picks a random election timeout from this range, but
            // `override_election_timeout` replaces it with a deterministic one before each tick.
            min_election_tick: election_timeout_ticks(config, 0),
            max_election_tick: election_timeout_ticks(config, RANKS_MAX),
            read_only_option: ReadOnlyOption::Safe,
            // Let the raft crate merge pending appends into one message per follower. Without this,
            // leadership transfers are slower and a lagging follower causes elections.
            // `split_message` splits any message that becomes too large.
            batch_append: true,
            max_uncommitted_size: config.uncommitted_bytes_max,
            max_committed_size_per_ready: config.apply_bytes_max,
            ..Config::default()
        };

        // A new group's first write stores its initial membership.
        let reported_role = (hard_state.term, None, false);
        let bootstrap = needs_bootstrap_write.then(|| conf_state.clone());
        let log = InMemoryRaftLog::new(before, entries, hard_state, conf_state);
        let raw = RawNode::new(&raft_config, log, logger).map_err(|error| ReplicaFailure {
            shard,
            error: SnapshotRestoreError(error.to_string()),
        })?;

        let mut group = Self {
            shard,
            raw,
            machine,
            applied: index,
            applied_term: term,
            unapplied: VecDeque::new(),
            prepare_slice_used: false,
            reads: PendingLinearizableReads::default(),
            initial_sync: if initial_sync_done {
                InitialSyncState::Done
            } else {
                InitialSyncState::Unknown
            },
            initial_sync_persisted: initial_sync_done,
            bootstrap,
            age_ticks: 0,
            queued: Vec::new(),
            queued_bytes: 0,
            queued_term: 0,
            outstanding: VecDeque::new(),
            held_messages: VecDeque::new(),
            last_ready: 0,
            lazy_hard_state: None,
            restoring: None,
            snapshot_index: index,
            purge_epoch: 0,
            is_purging: false,
            bytes_since_snapshot: 0,
            saving: None,
            writing: None,
            chunk_in_flight: None,
            offer_ticks: 0,
            offered_bytes: 0,
            snapshot_ticks: Vec::new(),
            catching_up: Vec::new(),
            quiescence: QuiescenceState::default(),
            rank: 0,
            reported_role,
            established: None,
            failed: false,
        };
        group.update_election_rank();
        Ok(group)
    }

    /// Advances the replica's Raft timers by one tick, and returns true if [`RaftGroup::drain`] may
    /// now have output.
    ///
    /// If `liveness` is given, an idle group may quiesce, which means that it stops sending
    /// heartbeats. This method is not called while the group is quiesced.
    pub(crate) fn tick(
        &mut self,
        config: &RaftHostConfig,
        liveness: Option<&PeerLiveness>,
        out: &mut Vec<(u64, PeerMessage)>,
    ) -> bool {
        self.age_ticks += 1;
        self.prepare_slice_used = false;
        let is_due = !self.unapplied.is_empty();
        if self.initial_sync != InitialSyncState::Done
            && self.raw.raft.raft_log.last_index() > BOOTSTRAP_INDEX
        {
            // Do not advance the election timer of a replica that started with an empty disk and is
            // still catching up. If it won an election, committed entries that it once stored could
            // be lost.
            return is_due;
        }
        if self.restoring.is_some() {
            // Do not tick while a snapshot from the leader is being written. The raft crate would
            // look up entries that the snapshot replaced, and panic.
            return is_due;
        }
        if self.raw.store().has_offered_snapshot() {
            self.offer_ticks += 1;
            if self.offer_ticks > SNAPSHOT_TICKS_MAX {
                self.raw.mut_store().offer(None);
            }
        }
        self.override_election_timeout(config);
        let active = self.raw.tick();
        if self.is_leader() {
            self.expire_slow_snapshots();
            self.leave_joint();
        }
        if let Some(liveness) = liveness {
            self.try_quiesce(config, liveness, out);
        }
        active || is_due || self.raw.has_ready()
    }

    /// Collects all pending output in `out`, and adds the data that must become durable to
    /// `writes`.
    pub(crate) fn drain(
        &mut self,
        config: &RaftHostConfig,
        counters: &mut RaftHostCounters,
        scheduler: &mut SnapshotScheduler,
        out: &mut RaftHostOutput<M::Output>,
        writes: &mut Vec<RaftGroupWrite>,
    ) {
        self.flush_queued();
        self.report_role_change(out);
        self.request_read_index();
        if !self.unapplied.is_empty() {
            self.apply(counters, out);
            self.report_role_change(out);
        }
        while !self.failed && self.raw.has_ready() {
            self.drain_ready(counters, out, writes);
            self.report_role_change(out);
        }
        let applied = self.applied;
        let shard = self.shard;
        self.reads.release(applied, |token| out.reads.push(LinearizableReadToken { shard, token }));
        if !self.failed {
            self.advance_snapshot(config, counters, scheduler, writes);
        }
    }

    fn drain_ready(
        &mut self,
        counters: &mut RaftHostCounters,
        out: &mut RaftHostOutput<M::Output>,
        writes: &mut Vec<RaftGroupWrite>,
    ) {
        let mut ready = self.raw.ready();
        let number = ready.number();
        self.last_ready = number;
        for state in ready.take_read_states() {
            self.reads.confirm(&state.request_ctx, state.index);
        }
        self.send(counters, out, ready.take_messages());

        let mut write =
            RaftGroupWrite { shard: self.shard, ready: number, ..RaftGroupWrite::default() };
        if !ready.snapshot().is_empty() {
            let snapshot = ready.snapshot().clone();
            if let Err(error) = self.restore(number, &snapshot, counters, out) {
                self.failed = true;
                out.failures.push(ReplicaFailure { shard: self.shard, error });
                return;
            }
            write.restored = Some(snapshot);
        }
        let entries = ready.take_entries();
        self.raw.mut_store().append(&entries);
        write.entries = entries;
        if let Some(hard_state) = ready.hs() {
            self.lazy_hard_state = Some(hard_state.clone());
        }
        write.initial_sync_done = self.initial_sync_just_finished();
        if ready.must_sync() || write.initial_sync_done {
            write.hard_state = self.lazy_hard_state.take();
            write.bootstrap = self.bootstrap.take();
            writes.push(write);
            self.outstanding.push_back(number);
        }
        let acknowledgements = ready.take_persisted_messages();
        self.unapplied.extend(ready.take_committed_entries());
        self.raw.advance_append_async(ready);
        if self.outstanding.is_empty() {
            // All earlier writes are already durable, so the messages that Raft may send only after
            // persisting its state need not wait.
            self.raw.on_persist_ready(number);
            self.send(counters, out, acknowledgements);
        } else if !acknowledgements.is_empty() {
            self.held_messages.push_back((number, acknowledgements));
        }
        self.apply(counters, out);
    }

    fn apply(&mut self, counters: &mut RaftHostCounters, out: &mut RaftHostOutput<M::Output>) {
        let before = self.applied;
        out.applied.reserve(self.unapplied.len());
        while let Some(entry) = self.unapplied.pop_front() {
            if !self.is_prepared(&entry) {
                self.unapplied.push_front(entry);
                break;
            }
            self.applied = entry.index;
            self.applied_term = entry.term;
            self.bytes_since_snapshot += entry.data.len();
            match entry.entry_type {
                EntryType::EntryNormal if entry.data.is_empty() => {}
                EntryType::EntryNormal => {
                    let output = self.machine.apply(entry.index, &entry.data);
                    counters.applied += 1;
                    out.applied.push(AppliedLogEntry {
                        shard: self.shard,
                        index: entry.index,
                        term: entry.term,
                        output,
                    });
                }
                // This crate proposes only `ConfChangeV2`, so a legacy configuration change is
                // counted as invalid and ignored.
                EntryType::EntryConfChange => counters.invalid_messages += 1,
                EntryType::EntryConfChangeV2 => match ConfChangeV2::parse_from_bytes(&entry.data) {
                    Ok(change) => self.apply_conf_change(&change, counters),
                    Err(_) => counters.invalid_messages += 1,
                },
            }
        }
        if self.applied != before {
            self.raw.raft.commit_apply(self.applied);
        }
    }

    /// Returns whether a committed entry is ready to be applied. A large entry is first passed to
    /// [`StateMachine::prepare`] over several ticks, so that applying it does not delay other
    /// requests. Without a leader, no requests are being served, so the entry is applied at once.
    fn is_prepared(&mut self, entry: &Entry) -> bool {
        if entry.data.len() <= PREPARE_THRESHOLD_BYTES || self.leader().is_none() {
            return true;
        }
        self.prepare_slice_used =
            self.prepare_slice_used || !self.machine.prepare(entry.index, &entry.data);
        !self.prepare_slice_used
    }

    /// Records that the writes of all the raft crate's `Ready` batches up to number `ready` are
    /// durable, and sends the messages that waited for them.
    pub(crate) fn persisted(
        &mut self,
        ready: u64,
        counters: &mut RaftHostCounters,
        out: &mut Vec<(u64, PeerMessage)>,
    ) {
        if self.failed {
            return;
        }
        while self.outstanding.front().is_some_and(|number| *number <= ready) {
            self.outstanding.pop_front();
        }
        let durable = self.outstanding.front().map_or(self.last_ready, |number| number - 1);
        self.raw.on_persist_ready(durable);
        if let Some((number, index)) = self.restoring
            && number <= durable
        {
            self.restoring = None;
            self.raw.raft.commit_apply(index);
        }
        if self.chunk_in_flight.is_some_and(|number| number <= ready) {
            self.chunk_in_flight = None;
        }
        while self.held_messages.front().is_some_and(|(number, _)| *number <= durable) {
            let Some((_, messages)) = self.held_messages.pop_front() else { break };
            encode(self.shard, self.raw.raft.max_msg_size, counters, out, messages);
        }
    }

    fn send(
        &self,
        counters: &mut RaftHostCounters,
        out: &mut RaftHostOutput<M::Output>,
        messages: Vec<Message>,
    ) {
        encode(self.shard, self.raw.raft.max_msg_size, counters, &mut out.messages, messages);
    }

    fn report_role_change(&mut self, out: &mut RaftHostOutput<M::Output>) {
        let raft = &self.raw.raft;
        let now = (raft.term, self.leader(), self.is_leader());
        let shard = self.shard;
        if now != self.reported_role {
            let was_leader = self.reported_role.2;
            if was_leader && (!now.2 || now.0 != self.reported_role.0) {
                self.reads
                    .fail(|token| out.failed_reads.push(LinearizableReadToken { shard, token }));
                if now.2 {
                    out.roles.push(RaftRoleChange {
                        shard,
                        term: self.reported_role.0,
                        leader: None,
                        is_leader: false,
                    });
                }
            }
            self.reported_role = now;
            out.roles.push(RaftRoleChange { shard, term: now.0, leader: now.1, is_leader: now.2 });
        }
        if now.2 && self.established != Some(now.0) && self.applied_term == now.0 {
            self.established = Some(now.0);
            out.established.push(LeaderEstablished { shard, term: now.0, applied: self.applied });
        }
    }

    fn is_leader(&self) -> bool {
        self.raw.raft.state == StateRole::Leader
    }

    /// Returns whether Raft has messages, writes or committed entries for [`RaftGroup::drain`] to
    /// collect.
    pub(crate) fn has_ready(&self) -> bool {
        self.raw.has_ready()
    }

    /// Returns all voters and learners of this group, including this node if it is a member.
    pub(crate) fn members(&self) -> Vec<u64> {
        let conf = self.raw.store().conf_state();
        [&conf.voters, &conf.voters_outgoing, &conf.learners]
            .into_iter()
            .flatten()
            .copied()
            .collect()
    }

    pub(crate) fn is_quiesced(&self) -> bool {
        self.quiescence.quiesced
    }

    fn leader(&self) -> Option<u64> {
        Some(self.raw.raft.leader_id).filter(|node| *node != 0)
    }
}

fn encode(
    shard: u32,
    bytes_max: u64,
    counters: &mut RaftHostCounters,
    out: &mut Vec<(u64, PeerMessage)>,
    mut messages: Vec<Message>,
) {
    if messages.iter().any(|message| is_oversized(message, bytes_max)) {
        messages =
            messages.into_iter().flat_map(|message| split_message(message, bytes_max)).collect();
    }
    for mut message in messages {
        counters.messages_out += 1;
        // Take the snapshot data out without copying it; it is large and is sent on a separate
        // stream.
        let snapshot = match message.get_msg_type() {
            MessageType::MsgSnapshot => message.mut_snapshot().take_data(),
            _ => Bytes::new(),
        };
        // Encoding to memory fails only for missing required fields, and eraftpb has none.
        if let Ok(bytes) = message.write_to_bytes() {
            out.push((
                message.to,
                PeerMessage { shard, raft: bytes.into(), snapshot, ..PeerMessage::default() },
            ));
        }
    }
}
