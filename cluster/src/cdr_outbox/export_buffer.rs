//! The outbox as a buffer for an export. Records that have not been exported are exempt from the
//! record limit, so only a shortage of disk space or memory deletes them.

use std::{
    collections::BTreeMap,
    sync::{MutexGuard, PoisonError},
};

use super::{
    CdrOutbox, CdrOutboxLimits, PSEUDO_SHARD_MIN, low_disk_space::LOW_SPACE_PRUNE_DIVISOR,
};
use crate::disk_space::DiskSpace;

/// The disk space to allow for one record, including its index and the database's overhead.
const DISK_BYTES_PER_RECORD: u64 = 530;
/// The memory to allow for one record. sled keeps an entry for each page on disk. Reading a page
/// allocates its entry again on another thread, so an export doubles the memory that they take.
const MEMORY_BYTES_PER_RECORD: u64 = 160;

impl CdrOutboxLimits {
    /// Returns the number of records that fill half of the memory. The other half is for the calls.
    #[must_use]
    pub fn records_in_memory_max(&self) -> u64 {
        (self.memory_bytes / 2 / MEMORY_BYTES_PER_RECORD).max(self.records_per_shard_max)
    }
}

#[derive(Default)]
pub(super) struct ExportBuffer {
    is_export_expected: bool,
    /// The log index up to which each shard has been exported, where that is known.
    exported: BTreeMap<u32, u64>,
    added: u64,
    spare_bytes: u64,
}

/// The size of an outbox and its room for growth, in records of all shards.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct OutboxUsage {
    /// The records that it holds.
    pub stored: u64,
    /// The records that fit in before disk space is low.
    pub room: u64,
    /// The records that fit in before memory is short.
    pub room_in_memory: u64,
    /// The records that a shard keeps even then.
    pub records_per_shard_max: u64,
    /// The records that were added since it was opened.
    pub added: u64,
}

impl OutboxUsage {
    /// Returns how many more records fit in before one of the `unexported` ones is deleted. The exported
    /// records make way first.
    #[must_use]
    pub fn room_beside(self, unexported: u64) -> u64 {
        let when_low = self.stored + self.room;
        // A share is deleted once, when the space becomes low.
        let share = if self.room > 0 { when_low / LOW_SPACE_PRUNE_DIVISOR } else { 0 };
        let on_disk = self.room.max((when_low - share).saturating_sub(unexported));
        // In the worst case, one shard gets all new records, and only its own make way.
        let exported = self.stored.min(self.records_per_shard_max).saturating_sub(unexported);
        on_disk.min(self.room_in_memory + exported)
    }
}

impl CdrOutbox {
    /// Sets whether records must be exported before the record limit deletes them.
    pub fn expect_export(&self, is_expected: bool) {
        self.export_buffer().is_export_expected = is_expected;
    }

    /// Notes that a shard's records up to the log index `index` have been exported.
    pub fn mark_exported(&self, shard: u32, index: u64) {
        self.export_buffer().exported.insert(shard, index);
    }

    /// Returns the usage as of the last write. It does not read the disk.
    pub fn usage(&self) -> OutboxUsage {
        let stored = self.stored();
        let ExportBuffer { added, spare_bytes, .. } = *self.export_buffer();
        OutboxUsage {
            stored,
            room: spare_bytes / DISK_BYTES_PER_RECORD,
            room_in_memory: self.limits.records_in_memory_max().saturating_sub(stored),
            records_per_shard_max: self.limits.records_per_shard_max,
            added,
        }
    }

    pub(super) fn stored(&self) -> u64 {
        self.counts().range(..PSEUDO_SHARD_MIN).map(|(_, total)| total.records).sum()
    }

    /// Counts new records, and returns the last log index of the shard that the record limit may
    /// delete.
    pub(super) fn count_added(&self, shard: u32, records: u64) -> u64 {
        let mut buffer = self.export_buffer();
        buffer.added += records;
        match buffer.is_export_expected {
            true => buffer.exported.get(&shard).copied().unwrap_or(0),
            false => u64::MAX,
        }
    }

    pub(super) fn measure_disk(&self) -> Option<DiskSpace> {
        let space = (self.limits.disk_space)(&self.folder).ok()?;
        self.export_buffer().spare_bytes = space.spare();
        Some(space)
    }

    fn export_buffer(&self) -> MutexGuard<'_, ExportBuffer> {
        self.export_buffer.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
