//! A simulated node: the real `ShardCore` with an in-memory disk, its own clock and gateway
//! streams. It can crash, pause and sync slowly.

use std::collections::{BTreeMap, BTreeSet};

use cluster::{
    MemoryRaftStore, PersistedWriteBatch, RaftHost, RaftHostConfig, RaftStore as _, RaftWriteBatch,
};
use node::{
    clock_monitor::clock_agreement::{PeerClock, judge},
    cluster_members::ClusterMembers,
    core::{ShardCore, ShardIoEffects, TenantLeaderLimits},
    monotonic_clock::{self, SLEW_US_MAX, TOLERANCE_US, difference_us},
    tenant_placement::TenantPlacement,
};

use crate::{
    injected_bugs::Mutant,
    instrumented_state_machine::{self, AppliedRaftEntries, InstrumentedStateMachine, SHARDS},
    shard_connection::TENANT,
    simulation_scenario::{Micros, START_UNIX_US},
};

/// Duration of one Raft tick.
pub(crate) const TICK_US: Micros = 20_000;
/// The gateway lease duration. The leader declares a gateway lost after it has been disconnected
/// for this long.
pub(crate) const LEASE_US: Micros = 700_000;
/// A clock step that is small enough for a node not to detect it as a clock jump. The injected bug
/// `Mutant::UnhandledClockJump` hides a large jump by splitting it into steps of this size.
const CLOCK_STEP_US: usize = 900_000;

/// A simulated node's process and disk.
pub(crate) struct SimulatedNode {
    index: usize,
    pub(crate) core: Option<ShardCore<InstrumentedStateMachine>>,
    store: MemoryRaftStore,
    /// The number of times that this node has crashed. It is used to discard messages that were
    /// sent to the process before its last crash.
    pub(crate) incarnation: u64,
    /// Time until which the process is paused.
    pub(crate) paused_until_us: Option<Micros>,
    pub(crate) slow_until_us: Micros,
    writing: Vec<PersistedWriteBatch>,
    batches: u64,
    /// The scheduled fault that stalls the disk.
    pub(crate) disk_stall: Option<usize>,
    /// Since when the node has led a shard whose entries its stalled disk cannot store.
    pub(crate) blocks_shard_since_us: Option<Micros>,
    /// How far the machine's clock is from virtual time.
    pub(crate) clock_error_us: i64,
    /// Whether a majority has confirmed the node's time, or `None` until another node has answered.
    is_clock_confirmed: Option<bool>,
    /// Offset from virtual time of the time that the node follows, in microseconds.
    offset_us: i64,
    local_us: u64,
    read_at_us: Micros,
    applied: AppliedRaftEntries,
    mutant: Option<Mutant>,
    /// Time at which the node's `ShardCore` next needs to be polled.
    pub(crate) wake_us: Option<Micros>,
    /// The open gateway streams, keyed by connection ID.
    pub(crate) connections: BTreeMap<u64, ()>,
    /// The mapping from tenants to shards in this node's replica of the cluster directory. It
    /// survives crashes.
    placements: TenantPlacement,
    quiesced: BTreeSet<u32>,
}

impl SimulatedNode {
    pub(crate) fn new(index: usize, applied: AppliedRaftEntries, mutant: Option<Mutant>) -> Self {
        Self {
            index,
            core: None,
            store: MemoryRaftStore::default(),
            incarnation: 0,
            paused_until_us: None,
            slow_until_us: 0,
            writing: Vec::new(),
            batches: 0,
            disk_stall: None,
            blocks_shard_since_us: None,
            clock_error_us: 0,
            is_clock_confirmed: None,
            offset_us: 0,
            local_us: START_UNIX_US,
            read_at_us: 0,
            applied,
            mutant,
            wake_us: None,
            connections: BTreeMap::new(),
            placements: TenantPlacement::default(),
            quiesced: BTreeSet::new(),
        }
    }

    /// Returns whether the process is alive and not paused.
    pub(crate) fn is_running(&self) -> bool {
        self.core.is_some() && self.paused_until_us.is_none()
    }

    /// Returns whether this node is the active Raft leader of the shard that hosts the simulated
    /// tenant.
    pub(crate) fn leads_tenant(&self) -> bool {
        self.core.as_ref().is_some_and(|core| core.leads_tenant(TENANT))
    }

    pub(crate) fn leads_shard(&self, shard: u32) -> bool {
        self.core.as_ref().is_some_and(|core| core.leads(shard))
    }

    pub(crate) fn is_quiesced(&self, shard: u32) -> bool {
        let status = self.core.as_ref().and_then(|core| core.host().status(shard));
        status.is_some_and(|status| status.quiesced)
    }

    /// Returns a hash of this node's state for a shard.
    pub(crate) fn hash(&self, shard: u32) -> Option<u64> {
        self.core
            .as_ref()
            .and_then(|core| core.tenants(shard))
            .map(instrumented_state_machine::hash)
    }

    /// Tells this node that the simulated tenant is now on `shard`, as the replicated cluster
    /// directory would.
    pub(crate) fn set_placement(&self, shard: u32) {
        self.placements.set(BTreeMap::from([(TENANT, shard)]), SHARDS.into());
    }

    /// Advances the node's Raft timers by one tick. Returns the shards whose Raft group went idle
    /// or woke up since the previous tick, as (shard ID, whether it is now idle).
    pub(crate) fn tick(&mut self, now_us: Micros) -> Vec<(u32, bool)> {
        if let Some(core) = self.core(now_us) {
            core.set_may_quiesce(true);
            core.tick();
        }
        let quiesced: BTreeSet<u32> =
            SHARDS.into_iter().filter(|shard| self.is_quiesced(*shard)).collect();
        let before = std::mem::replace(&mut self.quiesced, quiesced);
        before
            .symmetric_difference(&self.quiesced)
            .map(|shard| (*shard, self.quiesced.contains(shard)))
            .collect()
    }

    pub(crate) fn start(&mut self, now_us: Micros, nodes: usize) -> Result<(), String> {
        let peers: Vec<_> =
            (1..=nodes).map(|number| format!("n{number}=10.0.0.{number}:7000")).collect();
        let members = ClusterMembers::parse(&peers).map_err(|error| error.to_string())?;
        let mut config = RaftHostConfig {
            snapshot_entries: 60,
            entries_kept: 12,
            ..RaftHostConfig::new(self.index as u64 + 1)
        };
        if self.mutant == Some(Mutant::StalledLeaderStays) {
            config.disk_stall_ticks = u64::MAX;
        }
        let mut host = RaftHost::new(config);
        for shard in SHARDS {
            let recovered = self.store.recover(shard).map_err(|error| error.to_string())?;
            let machine = InstrumentedStateMachine::new(
                shard,
                self.index,
                Some(self.applied.clone()),
                self.mutant,
            );
            host.add(shard, machine, recovered.or_bootstrap(&members.numbers()))
                .map_err(|error| error.to_string())?;
        }
        let limits = TenantLeaderLimits { lease_us: LEASE_US, ..TenantLeaderLimits::default() };
        let sender = 0xa000_0000 + (self.index as u64) * 0x1_0000 + self.incarnation;
        let mut core = ShardCore::new(host, members, sender, limits);
        (self.local_us, self.read_at_us) = (self.target_us(now_us), now_us);
        core.set_now(self.local_us);
        core.set_placement(self.placements.clone());
        self.core = Some(core);
        Ok(())
    }

    /// Crashes the node's process and loses some of its unsynced writes. The first `survivors`
    /// write batches still reach the disk. If `torn` is set, part of the next batch does too.
    pub(crate) fn crash(&mut self, survivors: usize, torn: bool) -> Result<(), String> {
        self.core = None;
        self.quiesced.clear();
        self.incarnation += 1;
        self.paused_until_us = None;
        self.wake_us = None;
        self.writing.clear();
        self.connections.clear();
        self.store.crash(survivors, torn).map_err(|error| error.to_string())
    }

    pub(crate) fn staged(&self) -> usize {
        self.store.staged()
    }

    pub(crate) fn set_clock(&mut self, by_us: i64) {
        self.offset_us += by_us;
    }

    /// Makes a node that has just started use its machine's clock, which nobody has checked.
    pub(crate) fn start_from_system_clock(&mut self, now_us: Micros) {
        self.offset_us = self.clock_error_us;
        self.local_us = self.target_us(now_us);
        self.is_clock_confirmed = None;
        if let Some(core) = self.core(now_us) {
            core.set_clock_checked(false);
        }
    }

    pub(crate) const fn is_clock_checked(&self) -> bool {
        self.is_clock_confirmed.is_some()
    }

    /// Returns this node's clocks, as seen by a node whose time is `reader_us`.
    pub(crate) fn read_clocks(&mut self, now_us: Micros, reader_us: u64) -> PeerClock {
        PeerClock {
            system_us: difference_us(START_UNIX_US + now_us, reader_us) + self.clock_error_us,
            node_us: difference_us(self.local_us(now_us), reader_us),
            is_confirmed: self.is_clock_confirmed == Some(true),
        }
    }

    /// Corrects the node's time as its clock monitor would, with the real rule of agreement.
    pub(crate) fn compare_clocks(&mut self, now_us: Micros, peers: &[PeerClock]) {
        let local_us = self.local_us(now_us);
        let own = self.read_clocks(now_us, local_us);
        let mut verdict = judge(own.system_us, own.is_confirmed, peers);
        if self.mutant == Some(Mutant::OwnClockTrusted) {
            verdict.correction_us = own.system_us;
        }

        self.offset_us = difference_us(local_us, START_UNIX_US + now_us) + verdict.correction_us;
        let slew_us_max = if self.is_clock_checked() { SLEW_US_MAX } else { TOLERANCE_US };
        if verdict.correction_us.unsigned_abs() > slew_us_max {
            self.local_us = self.target_us(now_us);
        }

        if self.is_clock_checked() || !peers.is_empty() {
            self.is_clock_confirmed = Some(verdict.is_confirmed);
            self.core(now_us).into_iter().for_each(|core| core.set_clock_checked(true));
        }
    }

    const fn target_us(&self, now_us: Micros) -> u64 {
        (START_UNIX_US + now_us).saturating_add_signed(self.offset_us)
    }

    /// Updates and returns the node's monotonic clock, in microseconds. As on a real node, this
    /// clock is slewed towards the time that the node follows.
    pub(crate) fn local_us(&mut self, now_us: Micros) -> u64 {
        let passed_us = now_us - self.read_at_us;
        self.local_us = monotonic_clock::slew(self.local_us, passed_us, self.target_us(now_us));
        self.read_at_us = now_us;
        self.local_us
    }

    /// Returns the node's `ShardCore` after updating its clock, or `None` if the node is down.
    pub(crate) fn core(
        &mut self,
        now_us: Micros,
    ) -> Option<&mut ShardCore<InstrumentedStateMachine>> {
        let before_us = self.local_us;
        let local_us = self.local_us(now_us);
        let core = self.core.as_mut()?;
        if self.mutant == Some(Mutant::UnhandledClockJump) {
            // This injected bug hides a clock jump by advancing the clock in steps that are too
            // small to be detected.
            (before_us..local_us).step_by(CLOCK_STEP_US).for_each(|us| core.set_now(us));
        }
        core.set_now(local_us);
        Some(core)
    }

    /// Collects the pending effects of the node's `ShardCore` and buffers its disk writes. Also
    /// returns whether an fsync is needed.
    pub(crate) fn drain(&mut self, now_us: Micros) -> Option<(ShardIoEffects, bool)> {
        let mut effects = self.core(now_us)?.drain();
        let writes = effects.write.take().is_some_and(|batch| self.stage(batch));
        let local_us = self.local_us;
        let wake = self.core.as_ref().and_then(|core| core.next_wake());
        self.wake_us = wake.map(|at_us| now_us + at_us.saturating_sub(local_us));
        Some((effects, writes))
    }

    /// Buffers a write batch on the simulated disk and returns whether an fsync is needed.
    fn stage(&mut self, batch: RaftWriteBatch) -> bool {
        let done = batch.done();
        self.batches += 1;
        let skipped = self.mutant == Some(Mutant::SkippedFsync) && self.batches.is_multiple_of(5);
        let early = skipped || self.mutant == Some(Mutant::AckBeforeFsync);
        self.store.stage(batch);
        if early && let Some(core) = &mut self.core {
            core.persisted(done);
        } else {
            self.writing.push(done);
        }
        !skipped
    }

    /// Completes a simulated fsync, which makes all buffered disk writes durable.
    pub(crate) fn complete_sync(&mut self) -> Result<(), String> {
        self.store.sync().map_err(|error| error.to_string())?;
        if let Some(core) = &mut self.core {
            self.writing.drain(..).for_each(|done| core.persisted(done));
        }
        Ok(())
    }
}
