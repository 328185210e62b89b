//! Measures how many of a shard's records are waiting for the history database.
//!
//! A backlog can reach millions of records, so it is counted incrementally. Each record is counted
//! once when it is written, and at most once more when it is exported.

use cluster::RaftStoreError;
use history::RecordStore;

/// The records of one shard that are not in the history database yet.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) struct Backlog {
    /// The number of records. It includes those that were dropped for lack of disk space.
    pub(super) records: u64,
    /// The time of the oldest record, in Unix milliseconds.
    pub(super) oldest_ms: Option<u64>,
    /// The log entries `(after, until]` have been counted.
    after: u64,
    until: u64,
    /// Records up to this log index may have been dropped before they were counted.
    uncounted_until: u64,
}

impl Backlog {
    /// Returns how many records after the log index `after` have been dropped, or 0 if that is
    /// unknown. This call blocks.
    pub(super) fn dropped(
        self,
        store: &RecordStore,
        shard: u32,
        after: u64,
    ) -> Result<u64, RaftStoreError> {
        if after != self.after
            || self.uncounted_until > after
            || pruned_until(store, shard) > self.until
        {
            return Ok(0);
        }
        Ok(self.records.saturating_sub(store.count(shard, after, self.until)?))
    }

    /// Returns the backlog of the entries after the log index `after`. This call blocks.
    pub(super) fn updated(
        self,
        store: &RecordStore,
        shard: u32,
        after: u64,
    ) -> Result<Self, RaftStoreError> {
        let until = store.last_index(shard).max(after);
        let is_continued = (self.after..self.until).contains(&after);
        let records = if is_continued {
            let remaining = self.records.saturating_sub(store.count(shard, self.after, after)?);
            remaining + store.count(shard, self.until, until)?
        } else {
            store.count(shard, after, until)?
        };
        // Records that were dropped can no longer be subtracted when the export passes them. Once
        // it moves again, the backlog is at most what the buffer holds.
        let records = if after > self.after { records.min(store.stored(shard)) } else { records };

        let counted_from = if is_continued && after == self.after { self.until } else { after };
        let pruned = pruned_until(store, shard);
        let uncounted_until = if pruned > counted_from { pruned } else { self.uncounted_until };
        let oldest_ms = store.first_time_after(shard, after)?;
        Ok(Self { records, oldest_ms, after, until, uncounted_until })
    }
}

/// Returns the log index up to which this node has dropped a shard's records.
pub(super) fn pruned_until(store: &RecordStore, shard: u32) -> u64 {
    store.gaps(shard).iter().find(|gap| gap.pruned).map_or(0, |gap| gap.until)
}
