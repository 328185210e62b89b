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
}

impl Backlog {
    /// Returns the backlog of the entries after the log index `after`. This call blocks.
    pub(super) fn updated(
        self,
        store: &RecordStore,
        shard: u32,
        after: u64,
    ) -> Result<Self, RaftStoreError> {
        let until = store.last_index(shard).max(after);
        let records = if (self.after..self.until).contains(&after) {
            let remaining = self.records.saturating_sub(store.count(shard, self.after, after)?);
            remaining + store.count(shard, self.until, until)?
        } else {
            store.count(shard, after, until)?
        };
        // Records that were dropped can no longer be subtracted when the export passes them. Once
        // it moves again, the backlog is at most what the buffer holds.
        let records = if after > self.after { records.min(store.stored(shard)) } else { records };
        Ok(Self { records, oldest_ms: store.first_time_after(shard, after)?, after, until })
    }
}
