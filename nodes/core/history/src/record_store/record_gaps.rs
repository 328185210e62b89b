//! Tracks which ranges of a shard's CDRs and events are missing on this node. Such a range is
//! called a gap.
//!
//! A gap arises when old records are pruned, or when the node installs a Raft snapshot instead of
//! applying the log entries. Gaps are stored in the records database. After a crash, a gap may
//! cover records that are present, but missing records are never left out.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, PoisonError},
};

use cluster::{CdrOutbox, OutboxRecordKey, RaftStoreError, TaggedOutboxRecord};
use proto::v1::Record;

/// Flag that is added to a shard number to form the database key for that shard's list of missing
/// records. No real shard number has this bit set, so the keys cannot collide.
const GAP_SHARD_BIT: u32 = 1 << 31;
/// Row number under which the database stores the range of pruned records. Other missing ranges are
/// stored under their last Raft log index, which is never 0.
const PRUNED_ROW: u64 = 0;
/// Maximum number of stored ranges of missing records that one database read loads.
const ROWS_MAX: usize = 1_000;

/// A range of log entries whose records this node lacks.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct RecordGap {
    /// The Raft log index after which the range of missing records starts (exclusive).
    pub after: u64,
    /// The Raft log index at which the range of missing records ends (inclusive).
    pub until: u64,
    /// The earliest possible time of a missing record, in Unix milliseconds.
    pub from_ms: u64,
    /// The latest possible time of a missing record, in Unix milliseconds.
    pub until_ms: u64,
    /// True if the records were deleted because of their age, which eventually happens on every
    /// node. False if this node skipped them by installing a Raft snapshot, in which case another
    /// node may have them.
    pub pruned: bool,
}

impl RecordGap {
    /// Returns true if some of these missing records belong between two consecutive stored records,
    /// whose Raft log indexes are `one` and `next`.
    #[must_use]
    pub const fn lies_between(&self, one: u64, next: u64) -> bool {
        self.after < next && self.until > one
    }

    /// Returns what is still missing after the records in the log range `(from, through]` have been
    /// copied from another node. `times` holds the timestamps of the first and last copied record.
    ///
    /// The result holds the missing parts before and after the copied range. It is `None` if this
    /// gap is unaffected.
    fn without(
        self,
        from: u64,
        through: u64,
        times: Option<(u64, u64)>,
    ) -> Option<[Option<Self>; 2]> {
        if self.pruned || from >= self.until || through <= self.after {
            return None;
        }
        let (first_ms, last_ms) = times.unwrap_or((self.until_ms, self.from_ms));
        let before = Self { until: from, until_ms: first_ms.max(self.from_ms), ..self };
        let remainder = Self { after: through, from_ms: last_ms.min(self.until_ms), ..self };
        Some([(from > self.after).then_some(before), (through < self.until).then_some(remainder)])
    }

    fn encode(self) -> Vec<u8> {
        [self.after, self.until, self.from_ms, self.until_ms]
            .iter()
            .flat_map(|field| field.to_be_bytes())
            .collect()
    }

    fn decode(row: u64, bytes: &[u8]) -> Option<Self> {
        let fields: Vec<u64> =
            bytes.as_chunks::<8>().0.iter().map(|field| u64::from_be_bytes(*field)).collect();
        let [after, until, from_ms, until_ms] = fields.try_into().ok()?;
        Some(Self { after, until, from_ms, until_ms, pruned: row == PRUNED_ROW })
    }
}

/// Finds the first contiguous part of the Raft log range `(after, until]` that contains none of the
/// `gaps`. Returns its exclusive start and inclusive end, which are equal if there is no such part.
pub(super) fn first_complete_range(gaps: &[RecordGap], after: u64, until: u64) -> (u64, u64) {
    let mut from = after;
    while let Some(gap) = gaps.iter().find(|gap| gap.after <= from && from < gap.until) {
        from = gap.until;
    }
    let next = gaps.iter().map(|gap| gap.after).filter(|after| *after > from).min();
    (from, until.min(next.unwrap_or(u64::MAX)).max(from))
}

/// The ranges of missing CDRs and events of all shards, keyed by shard and database row. Clones
/// share the state.
#[derive(Clone, Default)]
pub(super) struct RecordGapTracker(Arc<Mutex<BTreeMap<(u32, u64), RecordGap>>>);

impl RecordGapTracker {
    /// Loads one shard's ranges of missing records from the records database.
    pub(super) fn load(&self, outbox: &CdrOutbox, shard: u32) -> Result<(), RaftStoreError> {
        let mut from = OutboxRecordKey { shard: GAP_SHARD_BIT | shard, index: 0, position: 0 };
        loop {
            let rows = outbox.read(from, ROWS_MAX)?;
            let Some((last, _)) = rows.last() else { break };
            from = OutboxRecordKey { index: last.index.saturating_add(1), ..from };
            let gaps = rows.iter().filter_map(|(key, row)| {
                Some(((shard, key.index), RecordGap::decode(key.index, row)?))
            });
            self.0.lock().unwrap_or_else(PoisonError::into_inner).extend(gaps);
        }
        // Recompute the pruned range, because the node may have crashed after deleting old records
        // but before storing that they are missing.
        let pruned = outbox.is_full(shard) || self.pruned_until(shard) > 0;
        if pruned { self.on_pruned(outbox, shard) } else { Ok(()) }
    }

    /// Copies the list of missing record ranges from shard number `from` to `to`. This initialises
    /// the list for a shard's long-term statistics, which are stored under their own shard number.
    ///
    /// The row for pruned records is written last, even if it is empty, to mark the copy as
    /// complete.
    pub(super) fn copy(
        &self,
        outbox: &CdrOutbox,
        from: u32,
        to: u32,
    ) -> Result<(), RaftStoreError> {
        let (pruned, others): (Vec<RecordGap>, Vec<RecordGap>) =
            self.for_shard(from).into_iter().partition(|gap| gap.pruned);
        others.into_iter().try_for_each(|gap| self.store(outbox, to, gap.until, gap))?;
        let empty_gap = RecordGap { pruned: true, ..RecordGap::default() };
        self.store(outbox, to, PRUNED_ROW, pruned.first().copied().unwrap_or(empty_gap))
    }

    /// Returns whether the database has a row for the shard's range of pruned records, even if that
    /// range is empty.
    pub(super) fn has_pruning_row(&self, shard: u32) -> bool {
        self.0.lock().unwrap_or_else(PoisonError::into_inner).contains_key(&(shard, PRUNED_ROW))
    }

    /// Extends the stored range of pruned records after the shard's oldest records have been
    /// deleted.
    pub(super) fn on_pruned(&self, outbox: &CdrOutbox, shard: u32) -> Result<(), RaftStoreError> {
        let first =
            outbox.read(OutboxRecordKey { shard, index: 0, position: 0 }, 1)?.into_iter().next();
        let Some((key, until_ms)) = first.map(|(key, bytes)| (key, at_ms(&bytes))) else {
            return Ok(());
        };
        let until = key.index.saturating_sub(1).max(self.pruned_until(shard));
        let gap = RecordGap { after: 0, until, from_ms: 0, until_ms, pruned: true };
        self.store(outbox, shard, PRUNED_ROW, gap)?;
        // Forget missing ranges that lie within the pruned range. Every node prunes those records,
        // so there is no point in copying them.
        let mut obsolete = self
            .for_shard(shard)
            .into_iter()
            .filter(|other| !other.pruned && other.until <= gap.until);
        obsolete.try_for_each(|gap| self.remove(outbox, shard, gap.until))
    }

    /// Shrinks the missing ranges after the records of the log entries `(from, through]` were
    /// copied from another node. `times` holds the first and last record times.
    pub(super) fn on_filled(
        &self,
        outbox: &CdrOutbox,
        shard: u32,
        (from, through): (u64, u64),
        times: Option<(u64, u64)>,
    ) -> Result<(), RaftStoreError> {
        for gap in self.for_shard(shard) {
            let Some([before, remainder]) = gap.without(from, through, times) else { continue };
            // Store the remainder before removing the gap, so that a crash in between never hides
            // missing records.
            if let Some(before) = before {
                self.merge(outbox, shard, before)?;
            }
            match remainder {
                Some(remainder) => self.store(outbox, shard, remainder.until, remainder)?,
                None => self.remove(outbox, shard, gap.until)?,
            }
        }
        Ok(())
    }

    /// Returns the log index up to which records were pruned.
    pub(super) fn pruned_until(&self, shard: u32) -> u64 {
        let gaps = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        gaps.get(&(shard, PRUNED_ROW)).map_or(0, |gap| gap.until)
    }

    /// Stores a range of missing records, merged with any stored range that ends at the same Raft
    /// log index.
    fn merge(&self, outbox: &CdrOutbox, shard: u32, gap: RecordGap) -> Result<(), RaftStoreError> {
        let known =
            self.0.lock().unwrap_or_else(PoisonError::into_inner).get(&(shard, gap.until)).copied();
        let gap = known.map_or(gap, |known| RecordGap {
            after: gap.after.min(known.after),
            from_ms: gap.from_ms.min(known.from_ms),
            until_ms: gap.until_ms.max(known.until_ms),
            ..gap
        });
        self.store(outbox, shard, gap.until, gap)
    }

    /// Records a gap after this node installs a Raft snapshot. The gap runs from the last stored
    /// record to the snapshot's log index, `index`. `now_ms` is the state machine's time in the
    /// snapshot.
    pub(super) fn on_snapshot_restored(
        &self,
        outbox: &CdrOutbox,
        shard: u32,
        index: u64,
        now_ms: u64,
    ) -> Result<(), RaftStoreError> {
        let last = outbox.read_last(shard, 1)?.into_iter().next();
        let (after, from_ms) = last.map_or((0, 0), |(key, bytes)| (key.index, at_ms(&bytes)));
        if after >= index {
            return Ok(());
        }
        let gap = RecordGap {
            after,
            until: index,
            from_ms,
            until_ms: now_ms.max(from_ms),
            pruned: false,
        };
        self.merge(outbox, shard, gap)
    }

    fn store(
        &self,
        outbox: &CdrOutbox,
        shard: u32,
        row: u64,
        gap: RecordGap,
    ) -> Result<(), RaftStoreError> {
        outbox.put(
            GAP_SHARD_BIT | shard,
            row,
            &[TaggedOutboxRecord { tag: &[], record: &gap.encode() }],
        )?;
        self.0.lock().unwrap_or_else(PoisonError::into_inner).insert((shard, row), gap);
        Ok(())
    }

    fn remove(&self, outbox: &CdrOutbox, shard: u32, row: u64) -> Result<(), RaftStoreError> {
        outbox.remove(GAP_SHARD_BIT | shard, row)?;
        self.0.lock().unwrap_or_else(PoisonError::into_inner).remove(&(shard, row));
        Ok(())
    }

    /// Returns one shard's ranges of missing records.
    pub(super) fn for_shard(&self, shard: u32) -> Vec<RecordGap> {
        let gaps = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        gaps.range((shard, 0)..=(shard, u64::MAX)).map(|(_, gap)| *gap).collect()
    }
}

fn at_ms(bytes: &[u8]) -> u64 {
    prost::Message::decode(bytes).map_or(0, |record: Record| record.at_ms)
}
