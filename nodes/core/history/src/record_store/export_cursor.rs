//! Locates the history database's cursor among a shard's stored records.
//!
//! The export works in whole Raft log entries. Every replica derives the same records from an entry,
//! also when it replays the entry after a crash, so a cursor is valid on every node.

use std::{fmt, str::FromStr};

use cluster::{OutboxUsage, RaftStoreError};
use prost::Message as _;
use proto::v1::Record;

use super::{RecordChunk, RecordStore};

/// The last Raft log entry whose records are in the history database.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct ExportCursor {
    /// The entry's log index, or 0 if nothing has been exported.
    pub index: u64,
    /// The time of the entry's last record. A quorum recovery can discard entries and use their
    /// indexes again, and the time tells the new entry from the discarded one.
    pub at_ms: u64,
}

/// The error for a stored cursor that this release did not write.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("the history database holds an invalid export cursor; restore the database from a backup")]
pub struct ExportCursorError;

impl ExportCursor {
    /// Returns the cursor after the records of a chunk, or `None` if it has no records.
    #[must_use]
    pub fn after(chunk: &RecordChunk) -> Option<Self> {
        let mut entries = chunk.entries.iter().rev();
        entries
            .find_map(|(index, records)| Some(Self { index: *index, at_ms: records.last()?.at_ms }))
    }
}

/// The text is empty if nothing has been exported.
impl fmt::Display for ExportCursor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.index == 0 { Ok(()) } else { write!(f, "{}@{}", self.index, self.at_ms) }
    }
}

impl FromStr for ExportCursor {
    type Err = ExportCursorError;

    fn from_str(text: &str) -> Result<Self, ExportCursorError> {
        let (index, at_ms) = text.split_once('@').unwrap_or_default();
        let number = |digits: &str| digits.parse().unwrap_or_default();
        let cursor = Self { index: number(index), at_ms: number(at_ms) };
        if cursor.to_string() == text { Ok(cursor) } else { Err(ExportCursorError) }
    }
}

impl RecordStore {
    /// Sets whether records stay until they are in the history database, or the node has no room.
    pub fn expect_export(&self, is_expected: bool) {
        self.outbox.expect_export(is_expected);
    }

    /// Notes that the history database has a shard's records up to a log index.
    pub fn mark_exported(&self, shard: u32, index: u64) {
        self.outbox.mark_exported(shard, index);
    }

    /// Returns the size of the store and its room for growth. It does not read the disk.
    #[must_use]
    pub fn usage(&self) -> OutboxUsage {
        self.outbox.usage()
    }

    /// Returns the number of stored records of a shard. It does not read the disk.
    #[must_use]
    pub fn stored(&self, shard: u32) -> u64 {
        self.outbox.len(shard)
    }

    /// Returns the last log index that has produced records or may have, including the ranges that
    /// this node lacks. It does not read the disk.
    #[must_use]
    pub fn last_index(&self, shard: u32) -> u64 {
        let gaps = self.gaps(shard).into_iter().map(|gap| gap.until);
        gaps.fold(self.outbox.last_index(shard), u64::max)
    }

    /// Counts the stored records of the log entries `(after, until]`. This call blocks.
    ///
    /// # Errors
    /// Fails if the records database cannot be read.
    pub fn count(&self, shard: u32, after: u64, until: u64) -> Result<u64, RaftStoreError> {
        self.outbox.count(shard, after, until)
    }

    /// Returns the time of the first stored record after a log index. This call blocks.
    ///
    /// # Errors
    /// Fails if the records database cannot be read.
    pub fn first_time_after(&self, shard: u32, index: u64) -> Result<Option<u64>, RaftStoreError> {
        let (entries, _) = self.outbox.read_entries(shard, index, u64::MAX, 0)?;
        Ok(entries.first().and_then(|(_, records)| time_of(records.first()?)))
    }

    /// Returns the log index after which the export resumes if a quorum recovery has discarded the
    /// entry of `cursor`. This call blocks.
    ///
    /// The entries that survived the recovery are no newer than the cursor, and have been exported.
    /// All later entries were written after the recovery.
    ///
    /// # Errors
    /// Fails if the records database cannot be read.
    pub fn last_index_before_recovery(
        &self,
        shard: u32,
        cursor: ExportCursor,
    ) -> Result<u64, RaftStoreError> {
        let gaps = self.gaps(shard).into_iter();
        let exported = gaps.filter(|gap| gap.until < cursor.index && gap.until_ms <= cursor.at_ms);
        let floor = exported.map(|gap| gap.until).max().unwrap_or(0);
        for entry in self.outbox.entries_before(shard, cursor.index) {
            let (index, records) = entry?;
            let at_ms = records.last().and_then(|record| time_of(record));
            if at_ms.is_some_and(|at_ms| at_ms <= cursor.at_ms) {
                return Ok(index.max(floor));
            }
        }
        Ok(floor)
    }
}

fn time_of(record: &[u8]) -> Option<u64> {
    Record::decode(record).ok().map(|record| record.at_ms)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_cursors_that_the_export_writes_are_accepted() {
        for cursor in [ExportCursor::default(), ExportCursor { index: u64::MAX, at_ms: 0 }] {
            assert_eq!(cursor.to_string().parse(), Ok(cursor));
        }
        for text in ["@", "0@0", "0@5", "7", "7@", "07@1", "+7@1", "7@1@2", "7@x", " "] {
            assert_eq!(text.parse::<ExportCursor>(), Err(ExportCursorError), "{text:?}");
        }
    }
}
