//! One simulated node: a [`RaftHost`] that exists while the node is up, and an in-memory disk that
//! survives crashes.

use cluster::{
    MemoryRaftStore, PersistedWriteBatch, RaftGroupStatus, RaftHost, RaftHostConfig, RaftStore as _,
};

use super::SHARD;
use super::ledger_state_machine::LedgerStateMachine;

pub(crate) const TICK_MS: u64 = 20;
pub(crate) const APPEND_BYTES_MAX: u64 = 512;

pub(crate) struct SimNode {
    pub(crate) number: u64,
    /// True if this node is one of the Raft group's initial voters, and therefore creates the group
    /// when it starts with an empty disk.
    pub(crate) is_initial_voter: bool,
    /// True from the wiping of this node's disk until its replica has caught up with the Raft group
    /// again.
    pub(crate) has_lost_its_disk: bool,
    pub(crate) tick_ms: u64,
    tick_phase: u64,
    ticks_due: u64,
    pub(crate) paused_until: u64,
    /// The time since which this node has acted as leader although another node leads in a later
    /// term.
    pub(crate) stale_since: Option<u64>,
    pub(crate) host: Option<RaftHost<LedgerStateMachine>>,
    pub(crate) store: MemoryRaftStore,
    /// Incremented by each crash, so that events from before the crash are ignored.
    pub(crate) boot_count: u64,
    /// Write batches that were passed to the store but have not yet been reported as durable.
    pub(crate) writing: Vec<PersistedWriteBatch>,
    /// True if the node's `RaftHost` has received input since its output was last collected with
    /// `drain`.
    pub(crate) needs_drain: bool,
}

impl SimNode {
    pub(crate) fn new(number: u64, is_initial_voter: bool, tick_phase: u64) -> Self {
        Self {
            number,
            is_initial_voter,
            has_lost_its_disk: false,
            tick_ms: TICK_MS,
            tick_phase,
            ticks_due: 0,
            paused_until: 0,
            stale_since: None,
            host: None,
            store: MemoryRaftStore::default(),
            boot_count: 0,
            writing: Vec::new(),
            needs_drain: false,
        }
    }

    /// Starts the node from its disk. An initial voter with an empty disk bootstraps with `voters`.
    pub(crate) fn start(
        &mut self,
        voters: &[u64],
        ledger: LedgerStateMachine,
        may_quiesce: bool,
    ) -> Result<(), String> {
        let mut host = RaftHost::new(RaftHostConfig {
            snapshot_entries: 24,
            snapshot_chunk_bytes: 2_000,
            entries_kept: 6,
            append_bytes_max: APPEND_BYTES_MAX,
            appends_in_flight_max: 8,
            quiesce_after_ticks: 8,
            quiesced_ping_ticks: 24,
            ..RaftHostConfig::new(self.number)
        });
        let recovered = self.store.recover(SHARD).map_err(|error| error.to_string())?;
        let recovered =
            if self.is_initial_voter { recovered.or_bootstrap(voters) } else { recovered };
        host.set_quiescence(may_quiesce);
        host.add(SHARD, ledger, recovered).map_err(|error| error.to_string())?;
        self.host = Some(host);
        self.needs_drain = true;
        Ok(())
    }

    pub(crate) fn tick(&mut self, now_ms: u64) {
        if self.is_unpaused(now_ms)
            && (now_ms + self.tick_phase).is_multiple_of(self.tick_ms)
            && let Some(host) = &mut self.host
        {
            // Like a real node, an idle one sleeps through several ticks.
            self.ticks_due += 1;
            if self.ticks_due >= host.ticks_until_work() {
                (0..std::mem::take(&mut self.ticks_due)).for_each(|_| host.tick());
                self.needs_drain = true;
            }
        }
    }

    /// Returns whether the node is not paused. It may still be down.
    pub(crate) const fn is_unpaused(&self, now_ms: u64) -> bool {
        self.paused_until <= now_ms
    }

    pub(crate) fn status(&self) -> Option<RaftGroupStatus> {
        self.host.as_ref()?.status(SHARD)
    }

    pub(crate) fn machine(&self) -> Option<&LedgerStateMachine> {
        self.host.as_ref()?.machine(SHARD)
    }

    /// Returns whether the node is the leader and has applied an entry of its own term.
    pub(crate) fn is_leader(&self) -> bool {
        self.status().is_some_and(|status| status.established)
    }

    pub(crate) fn is_quiesced(&self) -> bool {
        self.status().is_some_and(|status| status.quiesced)
    }

    pub(crate) fn is_saving(&self) -> bool {
        self.status().is_some_and(|status| status.saving)
    }
}
