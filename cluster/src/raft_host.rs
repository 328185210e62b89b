//! [`RaftHost`] drives all Raft groups (shards) that one thread of a node owns, without clocks, IO,
//! threads or randomness. Its owner passes in ticks, messages and proposals, and then calls
//! [`RaftHost::drain`] to get the resulting [`RaftHostOutput`].

use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::mem;

use proto::v1::HostHeartbeat;
use protobuf::Message as _;
use raft::eraftpb::Message;

use crate::peer_liveness::PeerLiveness;
use crate::raft_group::{RaftGroup, RaftGroupStatus, SnapshotScheduler};
use crate::raft_host_config::{MembershipChange, ProposeError, RaftHostConfig, RaftHostCounters};
use crate::raft_output::{RaftHostOutput, ReplicaFailure};
use crate::raft_store::{PersistedWriteBatch, RaftWriteBatch, RecoveredRaftState};
use crate::{PeerMessage, StateMachine};

/// How often a [`RaftHost`] rebuilds its list of heartbeat recipients, measured in heartbeat
/// intervals. The recipients are the other members of its Raft groups.
const NEIGHBOUR_REFRESH_HEARTBEATS: u64 = 10;

/// The Raft replicas that one thread of a node drives. A node spreads its shards over several
/// `RaftHost` instances.
pub struct RaftHost<M: StateMachine> {
    config: RaftHostConfig,
    groups: BTreeMap<u32, RaftGroup<M>>,
    dirty_shards: BTreeSet<u32>,
    /// The messages that the next [`RaftHost::drain`] will return for sending, each with the
    /// recipient's node ID. An example is an acknowledgement that was waiting for a disk write.
    outgoing: Vec<(u64, PeerMessage)>,
    /// The write batches that are not durable yet, as `(batch number, [(shard, Ready number)])`.
    /// When a batch becomes durable, each listed shard is told that this Raft `Ready` has been
    /// persisted.
    in_flight: VecDeque<(u64, Vec<(u32, u64)>)>,
    /// The ticks for which writes have been in flight without any of them finishing.
    disk_wait_ticks: u64,
    batches: u64,
    snapshot_scheduler: SnapshotScheduler,
    may_quiesce: bool,
    liveness: PeerLiveness,
    /// The other nodes that have a replica of any shard on this `RaftHost` and therefore get its
    /// heartbeats, each with the tick of its last one. The list is refreshed periodically.
    neighbours: BTreeMap<u64, u64>,
    counters: RaftHostCounters,
    logger: slog::Logger,
}

impl<M: StateMachine> RaftHost<M> {
    /// Creates a `RaftHost` without any Raft groups.
    pub fn new(config: RaftHostConfig) -> Self {
        Self {
            liveness: PeerLiveness::new(config.election_ticks),
            config,
            groups: BTreeMap::new(),
            dirty_shards: BTreeSet::new(),
            outgoing: Vec::new(),
            in_flight: VecDeque::new(),
            disk_wait_ticks: 0,
            batches: 0,
            snapshot_scheduler: SnapshotScheduler::default(),
            may_quiesce: false,
            neighbours: BTreeMap::new(),
            counters: RaftHostCounters::default(),
            logger: slog::Logger::root(slog::Discard, slog::o!()),
        }
    }

    /// Starts a replica of `shard` from its recovered state. Later calls to [`RaftHost::drain`]
    /// replay the log entries after the snapshot.
    ///
    /// # Errors
    ///
    /// Fails if the state machine cannot decode its snapshot.
    pub fn add(
        &mut self,
        shard: u32,
        machine: M,
        recovered: RecoveredRaftState,
    ) -> Result<(), ReplicaFailure> {
        let group = RaftGroup::new(&self.config, &self.logger, shard, machine, recovered)?;
        self.snapshot_scheduler.end(shard);
        self.groups.insert(shard, group);
        self.dirty_shards.insert(shard);
        Ok(())
    }

    /// Advances all groups, and any snapshot in progress, by one tick.
    pub fn tick(&mut self) {
        self.dirty_shards.extend(self.snapshot_scheduler.tick());
        self.liveness.tick();
        self.send_heartbeats();
        self.disk_wait_ticks += u64::from(!self.in_flight.is_empty());
        let is_disk_stalled = self.is_disk_stalled();

        let mut wakes = 0;
        for (shard, group) in self.groups.iter_mut().filter(|(_, group)| !group.failed) {
            if is_disk_stalled {
                group.yield_to_working_disks();
                self.dirty_shards.insert(*shard);
                if group.is_waiting_for_disk() {
                    continue;
                }
            }
            if group.is_quiesced() {
                if wakes < self.config.wakes_per_tick_max
                    && group.should_wake(&self.config, &self.liveness)
                {
                    group.mark_active(&self.liveness);
                    wakes += 1;
                }
                if group.has_ready() {
                    self.dirty_shards.insert(*shard);
                }
                continue;
            }
            let liveness = self.may_quiesce.then_some(&self.liveness);
            if group.tick(&self.config, liveness, &mut self.outgoing) {
                self.dirty_shards.insert(*shard);
            }
            self.counters.quiesces += u64::from(group.is_quiesced());
        }
        self.counters.wakes_by_silence += wakes as u64;
    }

    /// Returns how many ticks the owner may wait and then run together. It is more than one only
    /// while all groups are quiesced and no peer is close to its election timeout.
    pub fn ticks_until_work(&self) -> u64 {
        let interval = self.heartbeat_interval();
        let is_idle = self.is_quiesced() && !self.liveness.may_fall_silent_within(interval);
        if is_idle { interval - self.liveness.now % interval } else { 1 }
    }

    fn is_disk_stalled(&self) -> bool {
        self.disk_wait_ticks >= self.config.disk_stall_ticks
    }

    fn is_quiesced(&self) -> bool {
        self.groups.values().all(RaftGroup::is_quiesced)
    }

    fn heartbeat_interval(&self) -> u64 {
        self.config.host_heartbeat_ticks.max(1)
    }

    /// Sends one heartbeat per interval to every node that is a member of one of this `RaftHost`'s
    /// groups. Idle groups send no Raft heartbeats of their own, and use these shared heartbeats to
    /// detect node failures.
    fn send_heartbeats(&mut self) {
        if !self.may_quiesce {
            return;
        }
        let (now, interval) = (self.liveness.now, self.heartbeat_interval());
        if now % (interval * NEIGHBOUR_REFRESH_HEARTBEATS) == interval {
            let members = self.groups.values().flat_map(RaftGroup::members);
            let last_sent = |node| self.neighbours.get(&node).copied().unwrap_or(0);
            self.neighbours = members.map(|node| (node, last_sent(node))).collect();
            self.neighbours.remove(&self.config.node);
            self.liveness.retain_nodes(|node| self.neighbours.contains_key(&node));
        }
        // An idle owner wakes up only at multiples of the interval.
        let are_all_due = now.is_multiple_of(interval) && self.is_quiesced();
        let mut outgoing = mem::take(&mut self.outgoing);
        self.add_heartbeats(&mut outgoing, |_, age, _| are_all_due || age >= interval);
        self.outgoing = outgoing;
    }

    /// Adds a heartbeat for each neighbour for which `is_due` holds. It is given the node, the
    /// ticks since its last heartbeat, and the messages.
    fn add_heartbeats(
        &mut self,
        messages: &mut Vec<(u64, PeerMessage)>,
        is_due: impl Fn(u64, u64, &[(u64, PeerMessage)]) -> bool,
    ) {
        let beat = Some(HostHeartbeat { host: self.config.host, hosts: self.config.hosts });
        for (node, last_sent) in &mut self.neighbours {
            if is_due(*node, self.liveness.now - *last_sent, messages) {
                *last_sent = self.liveness.now;
                self.counters.host_heartbeats += 1;
                messages.push((*node, PeerMessage { beat, ..PeerMessage::default() }));
            }
        }
    }

    /// Removes a replica, drops its pending work and ignores its later messages. Returns false if
    /// there was none. The shard must also be destroyed in the store before it is added again.
    pub fn remove(&mut self, shard: u32) -> bool {
        self.snapshot_scheduler.end(shard);
        self.dirty_shards.remove(&shard);
        self.outgoing.retain(|(_, message)| message.shard != shard);
        self.in_flight
            .iter_mut()
            .for_each(|(_, readies)| readies.retain(|(written, _)| *written != shard));
        self.groups.remove(&shard).is_some()
    }

    /// Sets whether idle shards may quiesce, meaning stop ticking and sending Raft heartbeats. It
    /// is off by default, because every node in the cluster must support it.
    pub fn set_quiescence(&mut self, may_quiesce: bool) {
        if mem::replace(&mut self.may_quiesce, may_quiesce) && !may_quiesce {
            self.wake_groups(|_| true);
        }
    }

    /// Ends the quiescence of the Raft groups that match `filter` and resets their idle timers.
    fn wake_groups(&mut self, filter: impl Fn(&RaftGroup<M>) -> bool) {
        for (shard, group) in &mut self.groups {
            if filter(group) {
                group.mark_active(&self.liveness);
                self.dirty_shards.insert(*shard);
            }
        }
    }

    /// Processes a message from a node. Invalid messages, including those with a forged sender, are
    /// counted and dropped.
    pub fn step_from(&mut self, node: u64, message: &PeerMessage) {
        if let Some(beat) = message.beat {
            self.counters.invalid_messages +=
                u64::from(node == self.config.node || !self.liveness.record_heartbeat(node, beat));
            return;
        }
        let shard = message.shard;
        let is_disk_stalled = self.is_disk_stalled();
        let Some(group) = self.groups.get_mut(&shard).filter(|group| !group.failed) else {
            self.counters.invalid_messages += 1;
            return;
        };
        if is_disk_stalled && group.is_waiting_for_disk() {
            return;
        }
        if let Some(offer) = message.sleep {
            if self.may_quiesce {
                let was_quiesced = group.is_quiesced();
                group.step_quiesce(&self.config, &self.liveness, node, offer, &mut self.outgoing);
                self.counters.quiesces += u64::from(!was_quiesced && group.is_quiesced());
            }
            return;
        }
        // Decode the Raft message and check that it names the real sender. Decoding copies the
        // entries on purpose, because references would keep the large receive buffer in memory.
        let raft = Message::parse_from_bytes(&message.raft).ok().filter(|raft| raft.from == node);
        let accepted = raft.is_some_and(|mut raft| {
            if !message.snapshot.is_empty() {
                raft.mut_snapshot().data = message.snapshot.clone();
            }
            group.step(raft, self.config.node, &self.liveness)
        });
        if accepted {
            self.dirty_shards.insert(shard);
        } else {
            self.counters.invalid_messages += 1;
        }
    }

    /// Proposes `data` as a log entry. `Ok` does not mean committed; only
    /// [`RaftHostOutput::applied`] confirms that.
    ///
    /// # Errors
    /// Fails without effect if the proposal is rejected.
    pub fn propose(&mut self, shard: u32, data: Vec<u8>) -> Result<(), ProposeError> {
        let group = self.groups.get_mut(&shard).ok_or(ProposeError::UnknownShard)?;
        if group.failed {
            return Err(ProposeError::NotLeader { hint: None });
        }
        group.propose(&self.config, data)?;
        group.mark_active(&self.liveness);
        self.dirty_shards.insert(shard);
        Ok(())
    }

    /// Requests a linearizable read, which sees all previously applied proposals. The caller
    /// chooses `token` to identify the read. The token later appears in [`RaftHostOutput::reads`]
    /// when the state machine may be read, or in [`RaftHostOutput::failed_reads`].
    ///
    /// # Errors
    /// Fails if the read is rejected.
    pub fn read(&mut self, shard: u32, token: u64) -> Result<(), ProposeError> {
        let group = self.groups.get_mut(&shard).ok_or(ProposeError::UnknownShard)?;
        group.read(&self.config, token)?;
        self.dirty_shards.insert(shard);
        Ok(())
    }

    /// Records that this batch and all earlier ones are durable. Call `drain` afterwards.
    pub fn persisted(&mut self, done: PersistedWriteBatch) {
        self.disk_wait_ticks = 0;
        while self.in_flight.front().is_some_and(|(number, _)| *number <= done.batch) {
            let Some((_, readies)) = self.in_flight.pop_front() else { break };
            for (shard, ready) in readies {
                if let Some(group) = self.groups.get_mut(&shard) {
                    group.persisted(ready, &mut self.counters, &mut self.outgoing);
                    self.dirty_shards.insert(shard);
                }
            }
        }
    }

    /// Reports that messages to a node cannot be delivered.
    pub fn unreachable(&mut self, node: u64) {
        for (shard, group) in &mut self.groups {
            if group.members().contains(&node) {
                group.mark_active_if_leader(&self.liveness);
                group.unreachable(node);
                self.dirty_shards.insert(*shard);
            }
        }
    }

    /// Reports whether a snapshot was delivered to a node.
    pub fn snapshot_done(&mut self, shard: u32, to: u64, ok: bool) {
        if let Some(group) = self.groups.get_mut(&shard) {
            group.snapshot_done(to, ok);
            group.mark_active_if_leader(&self.liveness);
            self.dirty_shards.insert(shard);
        }
    }

    /// Transfers leadership to a voter, or to the most up-to-date one if `to` is `None`. It has no
    /// effect on a follower. The outcome appears in [`RaftHostOutput::roles`].
    pub fn transfer_leadership(&mut self, shard: u32, to: Option<u64>) {
        if let Some(group) = self.groups.get_mut(&shard) {
            group.transfer_leadership(to);
            group.mark_active_if_leader(&self.liveness);
            self.dirty_shards.insert(shard);
        }
    }

    /// Changes the group's membership, using joint consensus if voters change. Steps already in
    /// effect are skipped. The outcome appears in [`RaftHost::status`].
    ///
    /// # Errors
    /// Returns [`ProposeError::Busy`] while another change is in progress, and
    /// [`ProposeError::InvalidMembership`] if the leader would lose its vote; transfer leadership
    /// first.
    pub fn change_members(
        &mut self,
        shard: u32,
        steps: &[MembershipChange],
    ) -> Result<(), ProposeError> {
        let group = self.groups.get_mut(&shard).ok_or(ProposeError::UnknownShard)?;
        group.change_members(steps)?;
        group.mark_active(&self.liveness);
        self.dirty_shards.insert(shard);
        Ok(())
    }

    /// Returns the disk writes, messages and applied entries that the inputs since the last call
    /// have produced. Call it after a burst of inputs rather than after each one, so that the burst
    /// shares one disk flush.
    pub fn drain(&mut self) -> RaftHostOutput<M::Output> {
        let mut out = RaftHostOutput::new();
        out.messages = mem::take(&mut self.outgoing);
        let mut groups = Vec::new();
        for shard in mem::take(&mut self.dirty_shards) {
            if let Some(group) = self.groups.get_mut(&shard).filter(|group| !group.failed) {
                group.drain(
                    &self.config,
                    &mut self.counters,
                    &mut self.snapshot_scheduler,
                    &mut out,
                    &mut groups,
                );
                if !group.is_saving() {
                    self.snapshot_scheduler.end(shard);
                }
            }
        }
        self.snapshot_scheduler.drain();
        if self.may_quiesce {
            // An early heartbeat that joins other messages saves a packet and a wake-up later.
            self.add_heartbeats(&mut out.messages, |node, age, messages| {
                age > 0 && messages.iter().any(|(to, _)| *to == node)
            });
        }
        if !groups.is_empty() {
            self.batches += 1;
            let readies = groups.iter().map(|write| (write.shard, write.ready)).collect();
            self.in_flight.push_back((self.batches, readies));
            out.write = Some(RaftWriteBatch { number: self.batches, groups });
        }
        out
    }

    /// Returns whether [`RaftHost::drain`] may produce output.
    pub fn has_work(&self) -> bool {
        !self.dirty_shards.is_empty() || !self.outgoing.is_empty()
    }

    /// Returns a shard's state machine.
    pub fn machine(&self, shard: u32) -> Option<&M> {
        self.groups.get(&shard).map(|group| &group.machine)
    }

    /// Returns the Raft status of a shard's replica.
    pub fn status(&self, shard: u32) -> Option<RaftGroupStatus> {
        self.groups.get(&shard).map(RaftGroup::status)
    }

    /// Returns the shards that have a replica on this `RaftHost`, in order.
    pub fn shards(&self) -> impl Iterator<Item = u32> + '_ {
        self.groups.keys().copied()
    }

    /// Returns the cumulative counters of this `RaftHost`, for metrics.
    pub fn counters(&self) -> RaftHostCounters {
        self.counters
    }
}
