//! Drives Raft for a set of shards and keeps the leader-only state of their tenants, without doing
//! any IO (sans-IO).
//!
//! The caller is an actor in production and the simulator in tests. It supplies the inputs and the
//! time, and performs the returned [`ShardIoEffects`]. This module contains no call routing logic.

mod clock_changes;
mod replica_lifecycle;
mod shard_io_effects;
mod stream_replies;
mod tenant_leader;

use std::{
    collections::{BTreeMap, BTreeSet},
    mem,
};

use cluster::{
    AppliedLogEntry, PeerMessage, PersistedWriteBatch, ProposeError, RaftHost, RaftRoleChange,
};
use prost::Message as _;
use proto::v1::{Batch, DirectoryEntry, NotLeader, Submission, Unavailable, WatchRequest, outcome};

pub use shard_io_effects::{
    CompletedCommand, ReadIndexToken, ShardIoEffects, SubmitStreamKey, WatchStreamKey,
};
use stream_replies::{not_leader_reply, outcome_of};
pub(crate) use tenant_leader::INTERNAL_COMMAND_ERROR;
pub use tenant_leader::TenantLeaderLimits;
use tenant_leader::TenantLeaderState;

use crate::{
    cluster_members::ClusterMembers,
    resource_limits::{self, ResourceLimit},
    shard_tenants::{ShardTenants, TenantBatchOutput, TenantHostingChange},
    state_machine::{AppliedEntryOutput, ReplicaStateMachine, ShardStateMachine},
    tenant_placement::TenantPlacement,
};

/// The sans-IO state of all shard replicas that one actor owns. `M` is a [`ShardMachine`], or a
/// wrapper that observes one in the simulator.
pub struct ShardCore<M: ReplicaStateMachine = ShardStateMachine> {
    host: RaftHost<M>,
    /// The shards in which this node is leader and has applied an entry of its own term.
    led_shards: BTreeSet<u32>,
    /// The shards whose elections this node has won before its clock was checked.
    shards_awaiting_clock: BTreeSet<u32>,
    is_clock_checked: bool,
    /// The leader-only state of each tenant, by tenant number.
    ///
    /// Entries are not removed when a tenant moves to another shard. Each holds the next ID for
    /// commands that the leader generates, and those IDs must not repeat if the tenant returns.
    leaders: BTreeMap<u32, TenantLeaderState>,
    /// The tenants that have commands waiting to be proposed.
    busy_tenants: BTreeSet<u32>,
    placement: TenantPlacement,
    sender: u64,
    limits: TenantLeaderLimits,
    members: ClusterMembers,
    effects: ShardIoEffects,
    now_us: u64,
}

impl<M: ReplicaStateMachine> ShardCore<M> {
    /// Creates a `ShardCore` for the Raft replicas in `host`. `sender` must be random, because it
    /// distinguishes the IDs of the commands that this process generates from those of other
    /// processes.
    #[must_use]
    pub fn new(
        host: RaftHost<M>,
        members: ClusterMembers,
        sender: u64,
        limits: TenantLeaderLimits,
    ) -> Self {
        Self {
            host,
            led_shards: BTreeSet::new(),
            shards_awaiting_clock: BTreeSet::new(),
            is_clock_checked: true,
            leaders: BTreeMap::new(),
            busy_tenants: BTreeSet::new(),
            placement: TenantPlacement::default(),
            sender,
            limits,
            members,
            effects: ShardIoEffects::default(),
            now_us: 0,
        }
    }

    /// Sets the mapping from tenants to shards.
    pub fn set_placement(&mut self, placement: TenantPlacement) {
        self.placement = placement;
    }

    /// Performs one Raft tick and handles deadlines, leases and keep-alives.
    pub fn tick(&mut self) {
        self.host.tick();
        for (&tenant, leader_state) in
            self.leaders.iter_mut().filter(|(_, leader_state)| leader_state.leads())
        {
            let Some(shard) = active_tenant(&self.host, leader_state.shard(), tenant) else {
                continue;
            };
            leader_state.tick(self.now_us, shard, &mut self.effects);
            if leader_state.is_busy() {
                self.busy_tenants.insert(tenant);
            }
        }
    }

    /// Returns how many ticks the owner may wait and then run together.
    #[must_use]
    pub fn ticks_until_work(&self) -> u64 {
        match self.host.ticks_until_work() {
            2.. if self.leaders.values().any(TenantLeaderState::needs_every_tick) => 1,
            ticks => ticks,
        }
    }

    /// Processes Raft messages from the node with the number `from`.
    pub fn step(&mut self, from: u64, messages: Vec<PeerMessage>) {
        for message in messages {
            self.host.step_from(from, &message);
        }
    }

    /// Reports the result of sending a snapshot to a node.
    pub fn snapshot_done(&mut self, shard: u32, to: u64, ok: bool) {
        self.host.snapshot_done(shard, to, ok);
    }

    /// Sets whether idle shards may pause their heartbeats, which requires support on every node.
    pub fn set_may_quiesce(&mut self, may_quiesce: bool) {
        self.host.set_quiescence(may_quiesce);
    }

    /// Reports that the log writer has made a batch durable.
    pub fn persisted(&mut self, done: PersistedWriteBatch) {
        self.host.persisted(done);
    }

    /// Reports that a peer cannot be reached.
    pub fn unreachable(&mut self, node: u64) {
        self.host.unreachable(node);
    }

    /// Accepts commands from one client's gRPC Submit stream.
    pub fn submit(&mut self, client: SubmitStreamKey, submissions: Vec<Submission>) {
        for submission in submissions {
            let tenant = submission.shard;
            let refusal = if let Some(leader_state) =
                self.leaders.get_mut(&tenant).filter(|leader_state| leader_state.leads())
            {
                self.busy_tenants.insert(tenant);
                match leader_state.submit(
                    self.now_us,
                    client,
                    submission,
                    active_tenant(&self.host, leader_state.shard(), tenant),
                ) {
                    Ok(()) => continue,
                    Err(refusal) => refusal,
                }
            } else if self.hosts_tenant(tenant) {
                outcome_of(
                    submission.id,
                    tenant,
                    outcome::Result::NotLeader(self.leader_of_tenant(tenant)),
                )
            } else {
                let detail = format!("shard {tenant} does not accept commands on this node");
                outcome_of(
                    submission.id,
                    tenant,
                    outcome::Result::Unavailable(Unavailable { detail }),
                )
            };
            self.effects.outcomes.entry(client).or_default().push(refusal);
        }
    }

    /// Stops delivering outcomes to a Submit stream that has ended.
    pub fn forget_client(&mut self, client: SubmitStreamKey) {
        self.leaders.values_mut().for_each(|leader_state| leader_state.forget_client(client));
    }

    /// Opens a gateway's gRPC Watch stream. The gateway is registered with the tenant, receives the
    /// desired state of all its call legs, and then receives each change.
    pub fn watch(&mut self, key: WatchStreamKey, request: WatchRequest) {
        let tenant = request.shard;
        match self.leaders.get_mut(&tenant) {
            Some(leader_state) if leader_state.leads() => {
                leader_state.watch(self.now_us, key, request, &mut self.effects);
                self.busy_tenants.insert(tenant);
            }
            Some(_) | None => {
                let not_leader = self.leader_of_tenant(tenant);
                self.effects.watch.push((key, not_leader_reply(not_leader)));
                self.effects.unwatch.push(key);
            }
        }
    }

    /// Handles the end of a gateway's gRPC Watch stream. The gateway is considered failed unless it
    /// reconnects within the lease time.
    pub fn unwatch(&mut self, key: WatchStreamKey) {
        self.leaders.values_mut().for_each(|leader_state| leader_state.unwatch(self.now_us, key));
    }

    /// Requests a read index for a linearizable read. The token later appears in `ready_reads` or
    /// `failed_reads` of the effects.
    pub fn request_read(&mut self, shard: u32, token: ReadIndexToken) {
        if self.host.read(shard, token).is_err() {
            self.effects.failed_reads.push((shard, token));
        }
    }

    /// Proposes a change to the replicated cluster directory (shard 0).
    ///
    /// # Errors
    /// Returns a leader hint if this node is not the leader or the shard is busy.
    pub fn propose_directory(&mut self, mut entry: DirectoryEntry) -> Result<(), NotLeader> {
        if !self.may_write_time(0) {
            return Err(not_leader(&self.host, &self.members, 0));
        }
        entry.at_ms = self.now_us / 1_000;
        self.host.propose(0, entry.to_log_bytes()).map_err(|error| match error {
            ProposeError::NotLeader { .. }
            | ProposeError::Busy
            | ProposeError::UnknownShard
            | ProposeError::InvalidMembership => not_leader(&self.host, &self.members, 0),
        })
    }

    /// Proposes a log entry that adds a tenant to a shard, freezes it for a move, or removes it.
    ///
    /// # Errors
    /// Returns a leader hint if this node is not the leader or the shard is busy.
    pub fn propose_placement(&mut self, shard: u32, mut batch: Batch) -> Result<(), NotLeader> {
        if !self.may_write_time(shard) {
            return Err(not_leader(&self.host, &self.members, shard));
        }
        batch.at_ms = self.now_us / 1_000;
        self.host
            .propose(shard, batch.encode_to_vec())
            .map_err(|_| not_leader(&self.host, &self.members, shard))
    }

    /// Transfers the leadership of every led shard to another replica before a planned stop.
    pub fn transfer_all_leaderships(&mut self) {
        for &shard in &self.led_shards {
            self.host.transfer_leadership(shard, None);
        }
    }

    /// Returns whether this node is the Raft leader of any of this actor's shards.
    #[must_use]
    pub fn leads_any(&self) -> bool {
        !self.led_shards.is_empty()
    }

    /// Returns whether this node is the shard's Raft leader and has applied an entry of its own
    /// term.
    #[must_use]
    pub fn leads(&self, shard: u32) -> bool {
        self.led_shards.contains(&shard)
    }

    /// Returns whether this node is the Raft leader of the tenant's shard and has applied an entry
    /// of its own term.
    #[must_use]
    pub fn leads_tenant(&self, tenant: u32) -> bool {
        self.leaders.get(&tenant).is_some_and(TenantLeaderState::leads)
    }

    /// Returns the last applied log index of the tenant's shard, or `None` if this node does not
    /// lead the tenant.
    #[must_use]
    pub fn applied_index_of(&self, tenant: u32) -> Option<u64> {
        let leader_state = self.leaders.get(&tenant).filter(|leader_state| leader_state.leads())?;
        Some(self.host.status(leader_state.shard())?.applied)
    }

    /// Returns the state of a tenant that is hosted on one of this actor's shards.
    #[must_use]
    pub fn tenant(&self, tenant: u32) -> Option<&acd::Tenant> {
        let led = self
            .leaders
            .get(&tenant)
            .filter(|leader_state| leader_state.leads())
            .map(TenantLeaderState::shard);
        active_tenant(&self.host, led.or_else(|| self.placement.shard_of(tenant))?, tenant)
    }

    /// Returns the tenants that a shard hosts.
    #[must_use]
    pub fn tenants(&self, shard: u32) -> Option<&ShardTenants> {
        self.machine(shard)?.tenants()
    }

    /// Returns the state machine of a shard.
    #[must_use]
    pub fn machine(&self, shard: u32) -> Option<&ShardStateMachine> {
        self.host.machine(shard).map(M::shard)
    }

    /// Returns the `RaftHost` that runs the Raft groups of this actor's shards, for status reports.
    #[must_use]
    pub const fn host(&self) -> &RaftHost<M> {
        &self.host
    }

    fn hosts_tenant(&self, tenant: u32) -> bool {
        self.placement
            .shard_of(tenant)
            .is_some_and(|shard| shard != 0 && self.host.machine(shard).is_some())
    }

    /// Returns the redirect that tells a tenant's clients which node leads its shard. While the
    /// tenant is moving between shards, the redirect names no leader, so that clients are not sent
    /// back to this node in a loop. The same holds for a tenant that the leader has quarantined.
    #[must_use]
    pub fn leader_of_tenant(&self, tenant: u32) -> NotLeader {
        match self.placement.shard_of(tenant) {
            Some(shard) if !self.leads(shard) => not_leader(&self.host, &self.members, shard),
            Some(shard) => NotLeader {
                is_quarantined: self.is_quarantined(shard, tenant),
                ..NotLeader::default()
            },
            None => NotLeader::default(),
        }
    }

    fn is_quarantined(&self, shard: u32, tenant: u32) -> bool {
        self.tenants(shard).is_some_and(|tenants| tenants.quarantine(tenant).is_some())
    }

    /// Returns a leader hint for a shard.
    #[must_use]
    pub fn leader_of(&self, shard: u32) -> NotLeader {
        not_leader(&self.host, &self.members, shard)
    }

    /// Returns when `drain` should be called even without new input, in Unix microseconds.
    #[must_use]
    pub fn next_wake(&self) -> Option<u64> {
        self.busy_tenants.iter().filter_map(|tenant| self.leaders.get(tenant)?.next_wake()).min()
    }

    /// Proposes waiting commands, advances Raft and returns the effects. Call it after a burst of
    /// inputs, and again when the effects have `has_more` set.
    ///
    /// # Panics
    ///
    /// Panics if a snapshot from the leader cannot be restored, because continuing would make the
    /// replicas diverge.
    pub fn drain(&mut self) -> ShardIoEffects {
        self.propose_waiting();
        let drained = self.host.drain();
        if let Some(failure) = drained.failures.first() {
            panic!("cannot restore shard {}: {}", failure.shard, failure.error);
        }
        for role in drained.roles {
            self.role_changed(&role);
        }
        for applied in drained.applied {
            self.on_applied(applied);
        }
        for established in drained.established {
            self.on_leadership_established(established.shard);
        }
        let mut effects = mem::take(&mut self.effects);
        effects.write = drained.write;
        effects.messages = drained.messages;
        effects.ready_reads.extend(drained.reads.into_iter().map(|read| (read.shard, read.token)));
        effects
            .failed_reads
            .extend(drained.failed_reads.into_iter().map(|read| (read.shard, read.token)));
        effects
            .restored
            .extend(drained.restored.iter().map(|restored| (restored.shard, restored.index)));
        effects.directory_changed |= drained.restored.iter().any(|restored| restored.shard == 0);
        // Ask for another `drain` if Raft has more work or a batch of commands is due. A batch that
        // was held back by the in-flight limit can become due when an earlier one is applied.
        effects.has_more =
            self.host.has_work() || self.next_wake().is_some_and(|at| at <= self.now_us);
        effects
    }

    fn propose_waiting(&mut self) {
        for tenant in mem::take(&mut self.busy_tenants) {
            let Some(leader_state) =
                self.leaders.get_mut(&tenant).filter(|leader_state| leader_state.leads())
            else {
                continue;
            };
            while let Some(proposal) = leader_state.take_batch(self.now_us) {
                if let Err(error) = self.host.propose(leader_state.shard(), proposal.data) {
                    if error == ProposeError::Busy {
                        resource_limits::reached(ResourceLimit::ProposalsInFlight);
                    }
                    leader_state.on_batch_refused(
                        self.now_us,
                        proposal.commands,
                        &mut self.effects,
                    );
                }
            }
            if leader_state.is_busy() {
                self.busy_tenants.insert(tenant);
            }
        }
    }

    /// Starts acting as the shard's Raft leader. It is called once an entry of this node's term has
    /// been applied, which guarantees that the state machine is up to date.
    fn on_leadership_established(&mut self, shard: u32) {
        if !self.may_write_time(shard) {
            self.shards_awaiting_clock.insert(shard);
            return;
        }
        if !self.led_shards.insert(shard) {
            return;
        }
        self.effects.leadership_gained.push(shard);
        let active_tenants: Vec<u32> =
            self.tenants(shard).into_iter().flat_map(ShardTenants::active_tenants).collect();
        active_tenants.into_iter().for_each(|tenant| self.start_leading_tenant(shard, tenant));
    }

    fn start_leading_tenant(&mut self, shard: u32, tenant: u32) {
        if self.is_quarantined(shard, tenant) {
            return;
        }
        let Some(state) = active_tenant(&self.host, shard, tenant) else { return };
        let sender = self.sender ^ u64::from(tenant);
        let leader_state = self
            .leaders
            .entry(tenant)
            .or_insert_with(|| TenantLeaderState::new(tenant, sender, self.limits));
        if leader_state.leads() {
            // The tenant has moved here from another shard that this node still believes it leads,
            // so end that leadership first.
            leader_state.step_down(&NotLeader::default(), &mut self.effects);
        }
        leader_state.become_leader(self.now_us, shard, state);
        self.busy_tenants.insert(tenant);
        // The previous leader may not have sent the requests that are still unanswered.
        leader_state.send_external_requests(state.pending_requests(), &mut self.effects);
    }

    fn role_changed(&mut self, role: &RaftRoleChange) {
        if !role.is_leader {
            self.effects.follower_shards.push(role.shard);
            self.on_leadership_lost(role.shard);
        }
    }

    /// Stops acting as the shard's leader and notifies the waiting clients.
    fn on_leadership_lost(&mut self, shard: u32) {
        self.shards_awaiting_clock.remove(&shard);
        if !self.led_shards.remove(&shard) {
            return;
        }
        let next = not_leader(&self.host, &self.members, shard);
        for leader_state in self
            .leaders
            .values_mut()
            .filter(|leader_state| leader_state.leads() && leader_state.shard() == shard)
        {
            leader_state.step_down(&next, &mut self.effects);
        }
    }

    fn on_applied(&mut self, applied: AppliedLogEntry<AppliedEntryOutput>) {
        let AppliedLogEntry { shard, index, output, .. } = applied;
        match output {
            AppliedEntryOutput::Directory { id, result, audit, has_changed } => {
                self.effects.directory_changed |= has_changed;
                if !audit.is_empty() {
                    self.effects.records.push((shard, index, audit));
                }
                self.effects.directory_outcomes.push((id, result));
            }
            AppliedEntryOutput::Tenant(mut output) => {
                self.effects.commands_applied += output.outcomes.len() as u64;
                let records = mem::take(&mut output.records);
                if !records.is_empty() {
                    self.effects.records.push((shard, index, records));
                }
                let quarantine = output.quarantine.take();
                self.effects.quarantines.extend(quarantine.map(|it| (output.tenant, it)));
                match output.placement_change {
                    None => self.on_tenant_output(shard, output),
                    Some(change) => self.on_placement_changed(shard, output.tenant, change),
                }
            }
        }
    }

    fn on_tenant_output(&mut self, shard: u32, output: TenantBatchOutput) {
        let tenant = output.tenant;
        let leads_on_shard = |leader_state: &&mut TenantLeaderState| {
            leader_state.leads() && leader_state.shard() == shard
        };
        let Some(leader_state) = self.leaders.get_mut(&tenant).filter(leads_on_shard) else {
            return;
        };
        leader_state.on_applied(
            self.now_us,
            output,
            active_tenant(&self.host, shard, tenant),
            &mut self.effects,
        );
        if leader_state.is_busy() {
            self.busy_tenants.insert(tenant);
        }
    }

    /// Handles a tenant being added to or removed from a shard. If this node leads the shard, it
    /// starts or stops leading the tenant, so gateways handle the move like any other leader
    /// change.
    fn on_placement_changed(&mut self, shard: u32, tenant: u32, change: TenantHostingChange) {
        self.effects.placement_changes.push((shard, tenant));
        if !self.led_shards.contains(&shard) {
            return;
        }
        match change {
            TenantHostingChange::Activated => self.start_leading_tenant(shard, tenant),
            TenantHostingChange::Deactivated => {
                let leads_on_shard = |leader_state: &&mut TenantLeaderState| {
                    leader_state.leads() && leader_state.shard() == shard
                };
                let is_quarantined = self.is_quarantined(shard, tenant);
                if let Some(leader_state) = self.leaders.get_mut(&tenant).filter(leads_on_shard) {
                    let next = NotLeader { is_quarantined, ..NotLeader::default() };
                    leader_state.step_down(&next, &mut self.effects);
                }
            }
            TenantHostingChange::Unchanged => {}
        }
    }
}

fn active_tenant<M: ReplicaStateMachine>(
    host: &RaftHost<M>,
    shard: u32,
    tenant: u32,
) -> Option<&acd::Tenant> {
    host.machine(shard).map(M::shard)?.tenant(tenant)
}

fn not_leader<M: ReplicaStateMachine>(
    host: &RaftHost<M>,
    members: &ClusterMembers,
    shard: u32,
) -> NotLeader {
    let leader = host.status(shard).and_then(|status| status.leader);
    leader.and_then(|number| members.get(number)).map_or_else(NotLeader::default, |member| {
        NotLeader { leader: member.id, endpoint: member.endpoint, is_quarantined: false }
    })
}

#[cfg(test)]
mod tests;
