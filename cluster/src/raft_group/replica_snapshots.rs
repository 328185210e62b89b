//! Snapshot handling for one replica: taking snapshots for log compaction or for followers, and
//! restoring a leader's snapshot. It performs no IO.

use std::mem;

use bytes::Bytes;
use raft::eraftpb::{ConfState, Snapshot};
use raft::{ProgressState, SnapshotStatus};

use super::{RaftGroup, SNAPSHOT_TICKS_MAX, SnapshotScheduler};
use crate::raft_host_config::{RaftHostConfig, RaftHostCounters};
use crate::raft_output::{RaftHostOutput, SnapshotRestored};
use crate::raft_store::{LocalSnapshot, RaftGroupWrite, SnapshotChunk};
use crate::snapshot_store::SNAPSHOT_BYTES_MAX;
use crate::{SnapshotRestoreError, StateMachine};

/// The minimum transfer rate assumed for sending a snapshot to a follower, from which the
/// transfer's timeout is computed.
const SNAPSHOT_BYTES_PER_TICK_MIN: u64 = 64 << 10;

/// A snapshot that the state machine is still serializing.
pub(super) struct PendingSnapshot {
    index: u64,
    term: u64,
    conf_state: ConfState,
    /// The total size in bytes of the log entries that were applied between the previous snapshot
    /// and this one.
    bytes: usize,
    /// True if a follower is waiting for this snapshot.
    offer: bool,
}

impl<M: StateMachine> RaftGroup<M> {
    pub(super) fn restore(
        &mut self,
        number: u64,
        snapshot: &Snapshot,
        counters: &mut RaftHostCounters,
        out: &mut RaftHostOutput<M::Output>,
    ) -> Result<(), SnapshotRestoreError> {
        let metadata = snapshot.get_metadata();
        if !snapshot.data.is_empty() {
            self.machine.restore(&snapshot.data)?;
        }
        self.raw.mut_store().restart_at(
            metadata.index,
            metadata.term,
            metadata.get_conf_state().clone(),
        );
        self.restoring = Some((number, metadata.index));
        (self.applied, self.applied_term) = (metadata.index, metadata.term);
        self.unapplied.clear();
        (self.snapshot_index, self.bytes_since_snapshot) = (metadata.index, 0);
        (self.saving, self.writing, self.chunk_in_flight) = (None, None, None);
        self.bootstrap = None;
        (self.purge_epoch, self.is_purging) = (0, false);
        self.update_election_rank();
        counters.snapshots_restored += 1;
        out.restored.push(SnapshotRestored { shard: self.shard, index: metadata.index });
        Ok(())
    }

    /// Returns whether a snapshot is in progress.
    pub(crate) fn is_saving(&self) -> bool {
        (self.saving.is_some() || self.writing.is_some()) && !self.failed
    }

    /// Starts a snapshot if the log is due for compaction or a follower needs one. Then does one
    /// short step of serializing or writing the snapshot, if `scheduler` allows it in this tick.
    pub(super) fn advance_snapshot(
        &mut self,
        config: &RaftHostConfig,
        counters: &mut RaftHostCounters,
        scheduler: &mut SnapshotScheduler,
        writes: &mut Vec<RaftGroupWrite>,
    ) {
        // Check whether the raft crate has asked for a snapshot to send to a follower. Clearing the
        // request is safe, because it is repeated until a snapshot is available.
        let wanted = self.raw.store().take_snapshot_request()
            && !self.raw.store().has_offered_snapshot()
            && self.is_leader();
        if let Some(saving) = &mut self.saving {
            saving.offer |= wanted;
        } else if (wanted || self.is_snapshot_due(config))
            && self.may_begin_snapshot()
            && scheduler.begin(self.shard)
        {
            let epoch = self.machine.purge_epoch();
            if epoch > self.purge_epoch && self.applied > self.snapshot_index {
                (self.purge_epoch, self.is_purging) = (epoch, true);
            }
            self.machine.begin_save();
            self.saving = Some(PendingSnapshot {
                index: self.applied,
                term: self.applied_term,
                conf_state: self.raw.store().conf_state().clone(),
                bytes: self.bytes_since_snapshot,
                offer: wanted,
            });
        }
        // Stop here if no snapshot is in progress, if its previous chunk is still being written to
        // disk, or if the scheduler allows no more snapshot work in this tick.
        if !self.is_saving() || self.chunk_in_flight.is_some() || !scheduler.take_slice(self.shard)
        {
            return;
        }
        counters.snapshot_slices += 1;
        if self.saving.is_some() {
            let Some(data) = self.machine.save_slice() else { return };
            self.finish_serializing(data, counters);
        }
        self.write_chunk(config, counters, writes);
    }

    fn may_begin_snapshot(&self) -> bool {
        self.writing.is_none() && self.chunk_in_flight.is_none() && self.restoring.is_none()
    }

    pub(super) fn is_snapshot_due(&self, config: &RaftHostConfig) -> bool {
        let reached_threshold = self.applied - self.snapshot_index >= config.snapshot_entries
            || self.bytes_since_snapshot >= config.snapshot_bytes
            || self.machine.purge_epoch() > self.purge_epoch;
        reached_threshold && self.applied != self.snapshot_index
    }

    /// Wraps the state machine's serialized data in a Raft snapshot, offers it to followers if one
    /// asked, and queues it for writing to disk.
    fn finish_serializing(&mut self, data: Vec<u8>, counters: &mut RaftHostCounters) {
        let Some(saving) = self.saving.take() else { return };
        let mut snapshot = Snapshot { data: Bytes::from(data), ..Snapshot::default() };
        let metadata = snapshot.mut_metadata();
        (metadata.index, metadata.term) = (saving.index, saving.term);
        metadata.set_conf_state(saving.conf_state);
        if saving.offer {
            self.offer(&snapshot, counters);
        }
        // Write the snapshot to disk only if it is newer than the stored one. A snapshot that was
        // taken just for a follower may have the same index.
        if saving.index > self.snapshot_index {
            self.bytes_since_snapshot -= saving.bytes;
            self.writing = Some(LocalSnapshot { snapshot, written: 0 });
        }
    }

    /// Queues the next chunk of the snapshot for writing. The last chunk also compacts the log.
    fn write_chunk(
        &mut self,
        config: &RaftHostConfig,
        counters: &mut RaftHostCounters,
        writes: &mut Vec<RaftGroupWrite>,
    ) {
        let Some(mut taken) = self.writing.take() else { return };
        let index = taken.snapshot.get_metadata().index;
        if writes.last().is_none_or(|write| write.shard != self.shard) {
            let hard_state = self.lazy_hard_state.take();
            let ready = self.last_ready;
            writes.push(RaftGroupWrite {
                shard: self.shard,
                ready,
                hard_state,
                ..RaftGroupWrite::default()
            });
            self.outstanding.push_back(ready);
        }
        let Some(write) = writes.last_mut() else { return };
        self.chunk_in_flight = Some(write.ready);
        let (offset, data) = (taken.written, &taken.snapshot.data);
        if data.len() - offset > config.snapshot_chunk_bytes {
            let data = data.slice(offset..offset + config.snapshot_chunk_bytes);
            taken.written += data.len();
            write.chunk = Some(SnapshotChunk { index, offset, data });
            self.writing = Some(taken);
            return;
        }
        let is_purge = std::mem::take(&mut self.is_purging);
        let keep_from = if is_purge { index + 1 } else { self.compaction_index(config, index) };
        write.purge_epoch = if is_purge { self.purge_epoch } else { 0 };
        self.raw.mut_store().compact_below(keep_from);
        counters.snapshots_taken += 1;
        self.snapshot_index = index;
        write.taken = Some(taken);
        write.compact_below = Some(keep_from);
    }

    /// Returns the first log index to keep when the log is compacted after a snapshot.
    ///
    /// A leader keeps up to `catch_up_bytes_max` bytes of entries for followers that are still
    /// catching up from an earlier snapshot. Otherwise, a slow follower would find its next entries
    /// deleted and would need another snapshot.
    fn compaction_index(&self, config: &RaftHostConfig, index: u64) -> u64 {
        let kept = self.raw.store().tail_start(index, config.entries_kept, config.snapshot_bytes);
        if !self.is_leader() {
            return kept;
        }
        let progress =
            self.catching_up.iter().filter_map(|(node, _)| self.raw.raft.prs().get(*node));
        let needed =
            progress.map(|progress| progress.matched.max(progress.pending_snapshot) + 1).min();
        let furthest = self.raw.store().tail_start(index, u64::MAX, config.catch_up_bytes_max);
        needed.map_or(kept, |needed| kept.min(needed.max(furthest)))
    }

    /// Makes a snapshot available for the raft crate to send to lagging followers, unless it is too
    /// large or its membership is outdated.
    fn offer(&mut self, snapshot: &Snapshot, counters: &mut RaftHostCounters) {
        if !self.is_leader()
            || snapshot.get_metadata().get_conf_state() != self.raw.store().conf_state()
        {
            return;
        }
        if snapshot.data.len() > SNAPSHOT_BYTES_MAX {
            counters.snapshots_too_large += 1;
            return;
        }
        counters.snapshots_offered += 1;
        self.offer_ticks = 0;
        self.offered_bytes = snapshot.data.len();
        self.raw.mut_store().offer(Some(snapshot.clone()));
    }

    /// Fails snapshot transfers that take too long. A snapshot message can be lost, and the raft
    /// crate would wait for its outcome forever.
    pub(super) fn expire_slow_snapshots(&mut self) {
        let mut transfers = mem::take(&mut self.snapshot_ticks);
        transfers.retain(|(node, index, _)| {
            let progress = self.raw.raft.prs().get(*node);
            progress
                .is_some_and(|p| p.state == ProgressState::Snapshot && p.pending_snapshot == *index)
        });
        for (node, progress) in self.raw.raft.prs().iter() {
            if progress.state == ProgressState::Snapshot
                && !transfers.iter().any(|(known, ..)| known == node)
            {
                transfers.push((*node, progress.pending_snapshot, 0));
            }
        }
        transfers.sort_unstable();
        for (node, _, ticks) in &mut transfers {
            *ticks += 1;
            if *ticks > SNAPSHOT_TICKS_MAX + self.offered_bytes as u64 / SNAPSHOT_BYTES_PER_TICK_MIN
            {
                self.raw.report_snapshot(*node, SnapshotStatus::Failure);
            }
        }
        self.snapshot_ticks = transfers;
        self.update_catching_up();
    }

    /// Updates the list of followers that are catching up after a snapshot, for which the leader
    /// delays log compaction. A follower leaves the list once it replicates normally or has been
    /// inactive for too long.
    fn update_catching_up(&mut self) {
        for (node, ..) in &self.snapshot_ticks {
            if !self.catching_up.iter().any(|(known, _)| known == node) {
                self.catching_up.push((*node, 0));
            }
        }
        let raft = &self.raw.raft;
        self.catching_up.retain_mut(|(node, silent_ticks)| {
            let Some(progress) = raft.prs().get(*node) else { return false };
            let is_silent = progress.state != ProgressState::Snapshot && !progress.recent_active;
            *silent_ticks = if is_silent { *silent_ticks + 1 } else { 0 };
            let is_caught_up = progress.state == ProgressState::Replicate
                && progress.matched >= raft.raft_log.committed;
            !is_caught_up && *silent_ticks <= SNAPSHOT_TICKS_MAX
        });
    }

    /// Reports to Raft whether the transport delivered a snapshot.
    pub(crate) fn snapshot_done(&mut self, node: u64, ok: bool) {
        let sent = self
            .raw
            .raft
            .prs()
            .get(node)
            .is_some_and(|progress| progress.state == ProgressState::Snapshot);
        if self.is_leader() && sent {
            self.raw.report_snapshot(
                node,
                if ok { SnapshotStatus::Finish } else { SnapshotStatus::Failure },
            );
        }
    }

    pub(crate) fn unreachable(&mut self, node: u64) {
        if !self.is_leader() {
            return;
        }
        self.raw.report_unreachable(node);
        if self
            .raw
            .raft
            .prs()
            .get(node)
            .is_some_and(|progress| progress.state == ProgressState::Snapshot)
        {
            self.raw.report_snapshot(node, SnapshotStatus::Failure);
        }
    }
}
