//! The outbox, a node's store of call detail records (CDRs) and events, which it treats as opaque
//! bytes. Records are keyed by the Raft log entry that produced them, so writes are idempotent.

mod export_buffer;
mod low_disk_space;

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

pub use export_buffer::OutboxUsage;

use crate::disk_space::DiskSpace;
use crate::kv_store::{KvBatch, KvStore, KvTable};
use crate::raft_store::RaftStoreError;

/// Old records are deleted only when a shard exceeds its record limit by `limit /
/// PRUNE_SLACK_DIVISOR`. The margin lets deletions run in batches instead of after every insert.
const PRUNE_SLACK_DIVISOR: u64 = 16;
/// Maximum of that margin. A deletion holds its rows in memory and delays the next insert.
const PRUNE_SLACK_MAX: u64 = 62_500;
/// Number of records that each insert deletes from a shard whose limit has been lowered by much.
const SHRINK_STEP: u64 = 100;
/// Shard numbers from this value up do not belong to Raft groups. They are used to store long-term
/// statistics, which have their own retention period.
///
/// The per-shard record limit does not apply to them, and they are pruned last when disk space is
/// low.
pub const PSEUDO_SHARD_MIN: u32 = 1 << 30;
/// The maximum number of records that one call to [`CdrOutbox::read`] returns.
const PAGE_MAX: usize = 1_000;
/// The maximum length in bytes of a record's tag, the secondary key by which it can be looked up.
const TAG_BYTES_MAX: usize = 255;

/// The retention and compaction settings of the [`CdrOutbox`], the store of call detail records and
/// events.
#[derive(Debug, Clone, Copy)]
pub struct CdrOutboxLimits {
    /// Maximum records per shard, unless they still have to be exported. The oldest are pruned first.
    pub records_per_shard_max: u64,
    /// The memory that the process may use. If it runs short, the record limit no longer waits for the export.
    pub memory_bytes: u64,
    /// The interval in milliseconds between compactions of the sled database, which keep its file
    /// from growing forever.
    ///
    /// sled can reuse a 512 KiB segment of the file only after its remaining rows have been moved
    /// out. Each compaction frees at least one segment, so an interval of 500 ms supports about 700
    /// new records per second. At higher rates, the file grows until the load drops.
    pub compaction_interval_ms: u64,
    /// The function that measures free disk space, which tests replace to simulate a full disk.
    pub disk_space: fn(&Path) -> io::Result<DiskSpace>,
}

impl Default for CdrOutboxLimits {
    fn default() -> Self {
        Self {
            records_per_shard_max: 1_000_000,
            memory_bytes: u64::MAX,
            compaction_interval_ms: 500,
            disk_space: DiskSpace::of,
        }
    }
}

impl CdrOutboxLimits {
    fn slack(&self) -> u64 {
        (self.records_per_shard_max / PRUNE_SLACK_DIVISOR).min(PRUNE_SLACK_MAX)
    }

    /// Returns how many old records to delete from a shard that has `count` after `added` new ones.
    fn records_to_delete(&self, count: u64, added: u64) -> u64 {
        match count.saturating_sub(self.records_per_shard_max) {
            excess if excess <= self.slack() => 0,
            excess if excess <= PRUNE_SLACK_MAX + SHRINK_STEP + added => excess,
            _ => SHRINK_STEP + added,
        }
    }
}

/// Identifies a call detail record or event by the Raft log entry that produced it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OutboxRecordKey {
    /// The shard number.
    pub shard: u32,
    /// The index of the log entry.
    pub index: u64,
    /// The record's position among all records that the same Raft log entry produced.
    pub position: u32,
}

/// The index of a Raft log entry, and the encoded call detail records and events that the entry
/// produced, in order.
pub type OutboxEntry = (u64, Vec<Vec<u8>>);

/// An encoded call detail record or event to store, with the tag (secondary key) under which it is
/// indexed.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TaggedOutboxRecord<'a> {
    /// The lookup tag. Only the first 255 bytes are used, and an empty tag is not indexed.
    pub tag: &'a [u8],
    /// The encoded record.
    pub record: &'a [u8],
}

const KEY_BYTES: usize = 16;

/// The database key of the row that holds all records of one Raft log entry. It includes the number
/// of records, so that counting needs only the keys.
#[derive(Debug, Clone, Copy)]
struct OutboxRowKey {
    shard: u32,
    index: u64,
    records: u32,
}

impl OutboxRowKey {
    fn encode(self) -> [u8; KEY_BYTES] {
        let mut key = [0; KEY_BYTES];
        key[..4].copy_from_slice(&self.shard.to_be_bytes());
        key[4..12].copy_from_slice(&self.index.to_be_bytes());
        key[12..].copy_from_slice(&self.records.to_be_bytes());
        key
    }

    fn decode(key: &[u8]) -> Option<Self> {
        let key: [u8; KEY_BYTES] = key.try_into().ok()?;
        let number = u128::from_be_bytes(key);
        Some(Self {
            shard: (number >> 96) as u32,
            index: (number >> 32) as u64,
            records: number as u32,
        })
    }

    /// Returns the key range of a shard's rows, starting at log index `from`.
    fn key_range(shard: u32, from: u64) -> ([u8; KEY_BYTES], [u8; KEY_BYTES]) {
        let bound = |index, records| Self { shard, index, records }.encode();
        (bound(from, 0), bound(u64::MAX, u32::MAX))
    }
}

/// The number of records that are stored for a shard, and the range of Raft log indexes that
/// produced them.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
struct ShardRecordCount {
    records: u64,
    first: u64,
    last: u64,
    /// True if this count has been saved to the `totals` table and has not changed since.
    is_stored: bool,
}

impl ShardRecordCount {
    fn add(&mut self, row: OutboxRowKey) {
        self.is_stored = false;
        self.first = if self.records == 0 { row.index } else { self.first.min(row.index) };
        self.last = self.last.max(row.index);
        self.records += u64::from(row.records);
    }

    fn encode(self) -> [u8; 24] {
        let mut total = [0; 24];
        for (part, number) in
            total.as_chunks_mut::<8>().0.iter_mut().zip([self.records, self.first, self.last])
        {
            part.copy_from_slice(&number.to_be_bytes());
        }
        total
    }

    fn decode(total: &[u8]) -> Option<Self> {
        let ([records, first, last], []) = total.as_chunks::<8>() else { return None };
        let [records, first, last] =
            [records, first, last].map(|number| u64::from_be_bytes(*number));
        Some(Self { records, first, last, is_stored: true })
    }
}

/// A node's store of call detail records (CDRs) and events. Clones share the same data, and all
/// methods are thread-safe.
#[derive(Clone)]
pub struct CdrOutbox {
    kv: KvStore,
    /// The table of records, with one row per Raft log entry. A row's value is a sequence of
    /// records, each encoded as tag length, tag, data length and data.
    records: KvTable,
    /// The index for looking up records by tag. Its keys consist of shard, tag length, tag and row
    /// key, and its values are empty.
    tags: KvTable,
    /// The record count of each shard, stored so that startup does not have to count millions of
    /// rows.
    totals: KvTable,
    counts: Arc<Mutex<BTreeMap<u32, ShardRecordCount>>>,
    low_space: Arc<Mutex<low_disk_space::LowDiskSpaceState>>,
    export_buffer: Arc<Mutex<export_buffer::ExportBuffer>>,
    folder: Arc<PathBuf>,
    limits: CdrOutboxLimits,
}

impl CdrOutbox {
    /// Opens or creates an outbox in its own directory.
    ///
    /// # Errors
    /// Fails if the directory cannot be used.
    pub fn open(folder: &Path, limits: CdrOutboxLimits) -> Result<Self, RaftStoreError> {
        if let Some(parent) = folder.parent() {
            std::fs::create_dir_all(parent)
                .map_err(|source| RaftStoreError::Io { path: parent.to_owned(), source })?;
        }
        let kv = KvStore::open_compacting(folder, limits.compaction_interval_ms)?;
        let (records, tags, totals) =
            (kv.table("records")?, kv.table("tags")?, kv.table("totals")?);
        let counts = Arc::new(Mutex::new(count_records(&records, &totals)?));
        let folder = Arc::new(folder.to_owned());
        let (low_space, export_buffer) = Default::default();
        let outbox =
            Self { kv, records, tags, totals, counts, low_space, export_buffer, folder, limits };
        outbox.measure_disk();
        Ok(outbox)
    }

    fn counts(&self) -> MutexGuard<'_, BTreeMap<u32, ShardRecordCount>> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Saves a shard's record count to the database, so that the next start only has to count the
    /// records that were added afterwards.
    fn store_total(&self, shard: u32) -> Result<(), RaftStoreError> {
        let total = match self.counts().get_mut(&shard) {
            Some(total) if !total.is_stored => {
                total.is_stored = true;
                total.encode()
            }
            _ => return Ok(()),
        };
        self.totals.put(&shard.to_be_bytes(), &total).map(drop)
    }

    /// Stores all records that one Raft log entry produced, and returns false if they were already
    /// stored. They become durable with the next [`CdrOutbox::sync`]. If the node crashes before
    /// that, replaying the Raft log recreates them.
    ///
    /// # Errors
    ///
    /// Fails if the database fails.
    pub fn put(
        &self,
        shard: u32,
        index: u64,
        records: &[TaggedOutboxRecord<'_>],
    ) -> Result<bool, RaftStoreError> {
        let key = OutboxRowKey { shard, index, records: records.len() as u32 };
        let mut row = Vec::with_capacity(
            records.iter().map(|put| 5 + put.tag.len() + put.record.len()).sum(),
        );
        let mut tags = BTreeSet::new();
        for TaggedOutboxRecord { tag, record } in records {
            let tag = &tag[..tag.len().min(TAG_BYTES_MAX)];
            append_to_row(&mut row, tag, record);
            tags.insert(tag);
        }
        for tag in tags.into_iter().filter(|tag| !tag.is_empty()) {
            self.tags.put(&tag_key(key, tag), &[])?;
        }
        let new = self.records.put(&key.encode(), &row)?;
        if new {
            let (total, fills_gap) = {
                let mut counts = self.counts();
                let total = counts.entry(shard).or_default();
                let fills_gap = index < total.last;
                total.add(key);
                (*total, fills_gap)
            };
            if fills_gap {
                self.store_total(shard)?;
            }
            let added = records.len() as u64;
            let exported = self.count_added(shard, added);
            let excess = self.limits.records_to_delete(total.records, added);
            if shard < PSEUDO_SHARD_MIN && excess > 0 {
                if total.first <= exported {
                    self.prune_until(shard, excess, exported)?;
                } else if self.stored() > self.limits.records_in_memory_max() {
                    self.prune(shard, excess.min(SHRINK_STEP + added))?;
                }
            }
        }
        Ok(new)
    }

    /// Removes a shard's oldest entries until at least `count` records are gone.
    ///
    /// # Errors
    /// Fails if the database fails.
    pub fn prune(&self, shard: u32, count: u64) -> Result<(), RaftStoreError> {
        self.prune_until(shard, count, u64::MAX)
    }

    /// Does the same as [`Self::prune`], but keeps the entries after the log index `until`.
    fn prune_until(&self, shard: u32, count: u64, until: u64) -> Result<(), RaftStoreError> {
        let from = OutboxRowKey::key_range(shard, 0).0;
        let to = OutboxRowKey { shard, index: until, records: u32::MAX }.encode();
        let (mut rows, mut removed) = (Vec::new(), 0);
        for item in self.records.range(&from, &to) {
            if removed >= count {
                break;
            }
            let (key, row) = item?;
            removed += OutboxRowKey::decode(&key).map_or(0, |key| u64::from(key.records));
            rows.push((key, row));
        }
        self.remove_rows(shard, rows.into_iter())
    }

    fn remove_rows(
        &self,
        shard: u32,
        rows: impl Iterator<Item = (Vec<u8>, Vec<u8>)>,
    ) -> Result<(), RaftStoreError> {
        let (mut records, mut tags, mut removed) = (KvBatch::default(), KvBatch::default(), 0);
        for (key, row) in rows {
            if let Some(parsed) = OutboxRowKey::decode(&key) {
                RowRecordIter(&row)
                    .filter(|(tag, _)| !tag.is_empty())
                    .for_each(|(tag, _)| tags.remove(&tag_key(parsed, tag)));
                removed += u64::from(parsed.records);
            }
            records.remove(&key);
        }
        self.records.apply(records)?;
        self.tags.apply(tags)?;
        let (low, high) = OutboxRowKey::key_range(shard, 0);
        let first = self
            .records
            .range(&low, &high)
            .next()
            .transpose()?
            .and_then(|(key, _)| OutboxRowKey::decode(&key));
        if let Some(total) = self.counts().get_mut(&shard) {
            total.records = total.records.saturating_sub(removed);
            total.first = first.map_or(0, |key| key.index);
            total.is_stored = false;
        }
        self.store_total(shard)
    }

    /// Returns up to `limit` records of a shard in order, starting at `from`.
    ///
    /// # Errors
    /// Fails if the database fails.
    pub fn read(
        &self,
        from: OutboxRecordKey,
        limit: usize,
    ) -> Result<Vec<(OutboxRecordKey, Vec<u8>)>, RaftStoreError> {
        let (low, high) = OutboxRowKey::key_range(from.shard, from.index);
        let (limit, mut found) = (limit.min(PAGE_MAX), Vec::new());
        for item in self.records.range(&low, &high) {
            let (key, row) = item?;
            found.extend(
                expand(&key, &row)
                    .filter(|(key, ..)| *key >= from)
                    .map(|(key, _, record)| (key, record.to_vec())),
            );
            if found.len() >= limit {
                break;
            }
        }
        found.truncate(limit);
        Ok(found)
    }

    /// Returns a shard's records for the Raft log indexes in `(after, until]`, in order and grouped
    /// by log entry. The result is limited to `bytes` bytes, except that the first entry is always
    /// included. The second value is the last log index that the result covers.
    ///
    /// # Errors
    ///
    /// Fails if the database fails.
    pub fn read_entries(
        &self,
        shard: u32,
        after: u64,
        until: u64,
        bytes: usize,
    ) -> Result<(Vec<OutboxEntry>, u64), RaftStoreError> {
        let (low, high) = OutboxRowKey::key_range(shard, after.saturating_add(1));
        let (mut found, mut size): (Vec<OutboxEntry>, _) = (Vec::new(), 0);
        for item in self.records.range(&low, &high) {
            let (key, row) = item?;
            let Some(OutboxRowKey { index, .. }) =
                OutboxRowKey::decode(&key).filter(|key| key.index <= until)
            else {
                break;
            };
            if found.last().is_some_and(|(last, _)| *last == index) {
                continue; // Skip a second row for the same log entry. One exists only if another software version replayed the entry and produced a different number of records.
            }
            size += row.len();
            if let Some((last, _)) = found.last().filter(|_| size > bytes) {
                let last = *last;
                return Ok((found, last));
            }
            found.push((index, RowRecordIter(&row).map(|(_, record)| record.to_vec()).collect()));
        }
        Ok((found, until))
    }

    /// Removes the records that one Raft log entry produced, if there are any.
    ///
    /// # Errors
    ///
    /// Fails if the database fails.
    pub fn remove(&self, shard: u32, index: u64) -> Result<(), RaftStoreError> {
        let row = |records| OutboxRowKey { shard, index, records }.encode();
        for item in self.records.range(&row(0), &row(u32::MAX)) {
            self.remove_rows(shard, std::iter::once(item?))?;
        }
        Ok(())
    }

    /// Returns the last `limit` records of a shard, newest first, but no more than 50,000.
    ///
    /// # Errors
    ///
    /// Fails if the database fails.
    pub fn read_last(
        &self,
        shard: u32,
        limit: usize,
    ) -> Result<Vec<(OutboxRecordKey, Vec<u8>)>, RaftStoreError> {
        let (low, high) = OutboxRowKey::key_range(shard, 0);
        let (limit, mut found) = (limit.min(50 * PAGE_MAX), Vec::new());
        for item in self.records.range(&low, &high).rev() {
            let (key, row) = item?;
            let entry: Vec<_> = expand(&key, &row).collect();
            found.extend(entry.into_iter().rev().map(|(key, _, record)| (key, record.to_vec())));
            if found.len() >= limit {
                break;
            }
        }
        found.truncate(limit);
        Ok(found)
    }

    /// Returns a shard's records from before the Raft log index `index`, grouped by log entry,
    /// newest first.
    pub fn entries_before(
        &self,
        shard: u32,
        index: u64,
    ) -> impl Iterator<Item = Result<OutboxEntry, RaftStoreError>> + use<> {
        let bound = |index| OutboxRowKey::key_range(shard, index).0;
        self.records.range(&bound(0), &bound(index)).rev().map(|item| {
            let (key, row) = item?;
            let index = OutboxRowKey::decode(&key).map_or(0, |key| key.index);
            Ok((index, RowRecordIter(&row).map(|(_, record)| record.to_vec()).collect()))
        })
    }

    /// Returns a shard's records with this tag in order, from at most 1,000 Raft log entries.
    ///
    /// # Errors
    ///
    /// Fails if the database fails.
    pub fn read_tagged(
        &self,
        shard: u32,
        tag: &[u8],
    ) -> Result<Vec<(OutboxRecordKey, Vec<u8>)>, RaftStoreError> {
        let tag = &tag[..tag.len().min(TAG_BYTES_MAX)];
        let bound = |index, records| tag_key(OutboxRowKey { shard, index, records }, tag);
        let mut found = Vec::new();
        for item in self.tags.range(&bound(0, 0), &bound(u64::MAX, u32::MAX)).take(PAGE_MAX) {
            let (tagged, _) = item?;
            let key = &tagged[tagged.len() - KEY_BYTES..];
            if let Some(row) = self.records.get(key)? {
                let tagged = expand(key, &row).filter(|(_, other, _)| *other == tag);
                found.extend(tagged.map(|(key, _, record)| (key, record.to_vec())));
            }
        }
        Ok(found)
    }

    /// Replaces each of a shard's records with this tag for which `rewrite` returns new bytes. No
    /// other thread may write to the shard meanwhile.
    ///
    /// # Errors
    ///
    /// Fails if the database fails.
    pub fn rewrite_tagged(
        &self,
        shard: u32,
        tag: &[u8],
        rewrite: &dyn Fn(&[u8]) -> Option<Vec<u8>>,
    ) -> Result<(), RaftStoreError> {
        let tag = &tag[..tag.len().min(TAG_BYTES_MAX)];
        let bound = |index, records| tag_key(OutboxRowKey { shard, index, records }, tag);
        for item in self.tags.range(&bound(0, 0), &bound(u64::MAX, u32::MAX)) {
            let (tagged, _) = item?;
            let key = &tagged[tagged.len() - KEY_BYTES..];
            let Some(row) = self.records.get(key)? else { continue };
            self.rewrite_row(key, &row, |other, record| {
                (other == tag).then(|| rewrite(record))?
            })?;
        }
        Ok(())
    }

    /// Like [`Self::rewrite_tagged`], for all records of up to `limit` log entries from the index
    /// `from`. Returns the index at which to continue, if there may be more.
    ///
    /// # Errors
    ///
    /// Fails if the database fails.
    pub fn rewrite_from(
        &self,
        shard: u32,
        from: u64,
        limit: usize,
        rewrite: &dyn Fn(&[u8]) -> Option<Vec<u8>>,
    ) -> Result<Option<u64>, RaftStoreError> {
        let bound = |index| OutboxRowKey::key_range(shard, index).0;
        let rows = self.records.range(&bound(from), &bound(u64::MAX)).take(limit);
        let mut next = None;
        for (key, row) in rows.collect::<Result<Vec<_>, _>>()? {
            self.rewrite_row(&key, &row, |_, record| rewrite(record))?;
            next = OutboxRowKey::decode(&key).map(|key| key.index + 1);
        }
        Ok(next)
    }

    fn rewrite_row(
        &self,
        key: &[u8],
        row: &[u8],
        rewrite: impl Fn(&[u8], &[u8]) -> Option<Vec<u8>>,
    ) -> Result<(), RaftStoreError> {
        let mut rewritten = Vec::with_capacity(row.len());
        for (tag, record) in RowRecordIter(row) {
            append_to_row(&mut rewritten, tag, rewrite(tag, record).as_deref().unwrap_or(record));
        }
        if rewritten != row {
            self.records.put(key, &rewritten)?;
        }
        Ok(())
    }

    /// Returns the shards that have records, without the pseudo-shards.
    pub fn shards(&self) -> Vec<u32> {
        self.counts().range(..PSEUDO_SHARD_MIN).map(|(shard, _)| *shard).collect()
    }

    /// Returns whether a shard is at its record limit, so that its oldest records may have been
    /// pruned.
    pub fn is_full(&self, shard: u32) -> bool {
        let max = self.limits.records_per_shard_max;
        shard < PSEUDO_SHARD_MIN && self.len(shard) > max - self.limits.slack()
    }

    /// Returns the number of records stored for a shard.
    pub fn len(&self, shard: u32) -> u64 {
        self.counts().get(&shard).map_or(0, |total| total.records)
    }

    /// Returns the highest log index for which a shard has stored records, or 0 if there is none.
    pub fn last_index(&self, shard: u32) -> u64 {
        self.counts().get(&shard).map_or(0, |total| total.last)
    }

    /// Counts a shard's records for the Raft log indexes in `(after, until]`.
    ///
    /// # Errors
    /// Fails if the database fails.
    pub fn count(&self, shard: u32, after: u64, until: u64) -> Result<u64, RaftStoreError> {
        let (low, high) = OutboxRowKey::key_range(shard, after.saturating_add(1));
        let mut count = 0;
        for item in self.records.range(&low, &high) {
            match OutboxRowKey::decode(&item?.0) {
                Some(key) if key.index <= until => count += u64::from(key.records),
                _ => break,
            }
        }
        Ok(count)
    }

    /// Blocks until all earlier writes are durable.
    ///
    /// # Errors
    /// Fails if the flush fails, in which case the node must stop.
    pub fn sync(&self) -> Result<(), RaftStoreError> {
        let shards: Vec<u32> = self.counts().keys().copied().collect();
        shards.into_iter().try_for_each(|shard| self.store_total(shard))?;
        self.kv.sync()
    }
}

/// Returns the number of records of each shard at startup. It starts from the counts saved in
/// `totals` and scans only newer rows.
///
/// A shard is scanned in full if its saved count is missing or no longer starts at the shard's
/// oldest row, which can happen after a crash.
fn count_records(
    records: &KvTable,
    totals: &KvTable,
) -> Result<BTreeMap<u32, ShardRecordCount>, RaftStoreError> {
    let mut counts = BTreeMap::new();
    let mut from = OutboxRowKey::key_range(0, 0).0;
    while let Some(first) =
        records.keys_from(&from).next().transpose()?.and_then(|key| OutboxRowKey::decode(&key))
    {
        let stored = totals
            .get(&first.shard.to_be_bytes())?
            .and_then(|total| ShardRecordCount::decode(&total));
        let mut total = stored.filter(|stored| stored.first == first.index).unwrap_or_default();
        let next_index = if total.records == 0 { 0 } else { total.last.saturating_add(1) };
        for key in records.keys_from(&OutboxRowKey::key_range(first.shard, next_index).0) {
            match OutboxRowKey::decode(&key?) {
                Some(row) if row.shard == first.shard => total.add(row),
                _ => break,
            }
        }
        counts.insert(first.shard, total);
        from = OutboxRowKey::key_range(first.shard, u64::MAX).1;
    }
    Ok(counts)
}

fn append_to_row(row: &mut Vec<u8>, tag: &[u8], record: &[u8]) {
    row.push(tag.len() as u8);
    row.extend_from_slice(tag);
    row.extend_from_slice(&(record.len() as u32).to_be_bytes());
    row.extend_from_slice(record);
}

/// An iterator over the tags and records of a row. It ends early if the row is corrupt.
struct RowRecordIter<'a>(&'a [u8]);

impl<'a> Iterator for RowRecordIter<'a> {
    type Item = (&'a [u8], &'a [u8]);

    fn next(&mut self) -> Option<Self::Item> {
        let (tag_bytes, rest) = self.0.split_first()?;
        let (tag, rest) = rest.split_at_checked(usize::from(*tag_bytes))?;
        let (record_bytes, rest) = rest.split_first_chunk::<4>()?;
        let (record, rest) = rest.split_at_checked(u32::from_be_bytes(*record_bytes) as usize)?;
        self.0 = rest;
        Some((tag, record))
    }
}

/// Decodes a database row, which holds all records of one Raft log entry, into the key, tag and
/// data of each record.
fn expand<'a>(
    key: &[u8],
    row: &'a [u8],
) -> impl Iterator<Item = (OutboxRecordKey, &'a [u8], &'a [u8])> + use<'a> {
    let from = OutboxRowKey::decode(key);
    (0..).zip(RowRecordIter(row)).filter_map(move |(position, (tag, record))| {
        let OutboxRowKey { shard, index, .. } = from?;
        Some((OutboxRecordKey { shard, index, position }, tag, record))
    })
}

fn tag_key(key: OutboxRowKey, tag: &[u8]) -> Vec<u8> {
    let mut tagged = Vec::with_capacity(4 + 1 + tag.len() + KEY_BYTES);
    tagged.extend_from_slice(&key.shard.to_be_bytes());
    tagged.push(tag.len() as u8);
    tagged.extend_from_slice(tag);
    tagged.extend_from_slice(&key.encode());
    tagged
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the number of rows in a table.
    fn rows(table: &KvTable) -> usize {
        table.keys().inspect(|key| assert!(key.is_ok(), "readable")).count()
    }

    #[test]
    fn one_insert_deletes_a_bounded_number_of_records() {
        let limits =
            |records_per_shard_max| CdrOutboxLimits { records_per_shard_max, ..Default::default() };
        for limit in [1_000_000, 100_000_000] {
            assert_eq!(limits(limit).records_to_delete(limit + 62_500, 3), 0);
            assert_eq!(limits(limit).records_to_delete(limit + 62_503, 3), 62_503);
        }
        assert_eq!(limits(10_000).records_to_delete(50_000_000, 3), 103, "the limit was lowered");
    }

    #[test]
    fn pruning_removes_rows_and_their_tags() {
        let folder = tempfile::tempdir().expect("the temporary directory is created");
        let limits = CdrOutboxLimits { records_per_shard_max: 64, ..CdrOutboxLimits::default() };
        let outbox =
            CdrOutbox::open(&folder.path().join("outbox"), limits).expect("the storage opens");
        for index in 1..=3_000_u64 {
            // Store four records per log entry. Two use the entry's index as their lookup tag, one
            // uses the tag `call`, and one has no tag.
            let own = index.to_be_bytes();
            let records = [&own[..], &own[..], b"call", b""]
                .map(|tag| TaggedOutboxRecord { tag, record: &[7; 40] });
            assert!(outbox.put(index as u32 % 3, index, &records).expect("the records are stored"));
            if index % 500 == 0 {
                let kept: u64 = (0..3).map(|shard| outbox.len(shard)).sum();
                let (records, tags) = (rows(&outbox.records), rows(&outbox.tags));
                assert_eq!(
                    (records as u64, tags),
                    (kept / 4, 2 * records),
                    "pruning keeps rows and tags consistent after {index} entries"
                );
                assert!(kept <= 3 * (64 + 64 / 16 + 4), "{kept}");
            }
        }
    }

    #[test]
    fn record_counts_are_correct_after_restart_and_downgrade() {
        let folder = tempfile::tempdir().expect("the temporary directory is created");
        let open = || {
            CdrOutbox::open(&folder.path().join("outbox"), CdrOutboxLimits::default())
                .expect("the storage opens")
        };
        let put = |outbox: &CdrOutbox, shard, index| {
            outbox
                .put(shard, index, &[TaggedOutboxRecord { tag: b"", record: b"." }; 2])
                .expect("the records are stored");
        };
        let outbox = open();
        (10..20).for_each(|index| put(&outbox, 1, index));
        outbox.sync().expect("the sync succeeds");
        // The sync saved the record count for indexes 10 to 19 of shard 1. Add records that this
        // count omits: at a later index, at an earlier index, and in another shard.
        [(1, 20), (1, 5), (7, 1)].into_iter().for_each(|(shard, index)| put(&outbox, shard, index));
        drop(outbox);
        let outbox = open();
        assert_eq!((outbox.len(1), outbox.len(7)), (24, 2));
        outbox.prune(1, 4).expect("the records are pruned");
        drop(outbox);
        let outbox = open();
        assert_eq!(outbox.len(1), 20);
        // Simulate an older release that does not update the saved record counts: it removes the
        // oldest row and adds a new one.
        let oldest = outbox
            .records
            .keys()
            .next()
            .expect("the outbox has records")
            .expect("the stored data is readable");
        outbox.records.remove(&oldest).expect("the file is removed");
        outbox
            .records
            .put(&OutboxRowKey { shard: 1, index: 30, records: 2 }.encode(), b"")
            .expect("the records are stored");
        drop(outbox);
        assert_eq!(open().len(1), 20, "an outdated saved count is ignored");
    }
}
