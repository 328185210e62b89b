//! Erases personal data from this node's records.
//!
//! Records are rewritten in place and never removed, so cursors and totals stay valid. Each applied
//! tombstone is stored with the records and loaded before the first write, because Raft log replay
//! and backfill write the original records again.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, PoisonError, RwLock, RwLockReadGuard, RwLockWriteGuard,
        mpsc::{SyncSender, sync_channel},
    },
};

use api_types::erasure::{ERASED_CALLS_MAX, ErasedCalls, PersonNumber, merge_calls};
use cluster::{CdrOutbox, PSEUDO_SHARD_MIN, RaftStoreError, TaggedOutboxRecord};
use prost::Message as _;
use proto::v1::{ErasedCall, FoundCalls, NumberSearch, Record, Tombstone, record::Kind};

use super::{
    RecordStore, RecordWriter, RecordWriterTask,
    interval_statistics::{repack_without, statistics_shard},
};

/// The pseudo-shard whose rows are the applied tombstones, by ID.
const TOMBSTONE_SHARD: u32 = PSEUDO_SHARD_MIN | (1 << 29);
/// The number of calls that the writer thread rewrites before it stores new records again.
const CALLS_PER_STEP: usize = 16;
/// The same for the log entries that are searched for a deleted tenant's records.
const ENTRIES_PER_STEP: usize = 256;

/// The tombstones that this node applies to every record that it stores. Clones share the state.
#[derive(Clone, Default)]
pub(super) struct AppliedTombstones(Arc<RwLock<TombstoneIndex>>);

#[derive(Default)]
struct TombstoneIndex {
    /// The tombstones whose calls have been rewritten on disk, by ID.
    stored: BTreeMap<u64, Arc<Tombstone>>,
    calls: ErasedCalls,
    /// The deleted tenants, of whose records only the time and the tenant's name remain.
    tenants: BTreeSet<String>,
}

/// The part of an erasure that the writer thread runs, so that it never races with another write.
pub(super) enum ErasureStep {
    /// Rewrites the stored records of these calls.
    Rewrite(Vec<u64>),
    /// Rewrites some log entries of a shard from this index, and sends the index at which to continue.
    RewriteAll { shard: u32, from: u64, next: SyncSender<Option<u64>> },
    /// Stores a tombstone whose calls have been rewritten.
    Store(Arc<Tombstone>),
    /// Deletes the tombstone with this ID.
    Expire(u64),
}

impl AppliedTombstones {
    pub(super) fn load(outbox: &CdrOutbox) -> Result<Self, RaftStoreError> {
        let mut index = TombstoneIndex::default();
        for entry in outbox.entries_before(TOMBSTONE_SHARD, u64::MAX) {
            // A row that cannot be decoded is applied again from the directory.
            let rows = entry?.1.into_iter().filter_map(|row| Tombstone::decode(&*row).ok());
            index.stored.extend(rows.map(|tombstone| (tombstone.id, Arc::new(tombstone))));
        }
        index.rebuild();
        Ok(Self(Arc::new(RwLock::new(index))))
    }

    /// Returns a copy of the record without its erased data, or `None` if it contains none.
    pub(super) fn redacted(&self, record: &Record) -> Option<Record> {
        let index = self.read();
        if record.kind.is_some() && index.tenants.contains(&record.tenant) {
            let Record { at_ms, tenant, .. } = record;
            return Some(Record { at_ms: *at_ms, tenant: tenant.clone(), ..Record::default() });
        }
        index.calls.redacted(record)
    }

    pub(super) fn is_of_deleted_tenant(&self, record: &Record) -> bool {
        self.read().tenants.contains(&record.tenant)
    }

    fn read(&self) -> RwLockReadGuard<'_, TombstoneIndex> {
        self.0.read().unwrap_or_else(PoisonError::into_inner)
    }

    fn write(&self) -> RwLockWriteGuard<'_, TombstoneIndex> {
        self.0.write().unwrap_or_else(PoisonError::into_inner)
    }
}

impl TombstoneIndex {
    fn rebuild(&mut self) {
        self.calls = ErasedCalls::default();
        for tombstone in self.stored.clone().values() {
            self.add(tombstone);
        }
    }

    fn add(&mut self, tombstone: &Tombstone) {
        self.calls.extend(&tombstone.tenant, &tombstone.calls);
        self.tenants.extend(tombstone.is_whole_tenant.then(|| tombstone.tenant.clone()));
    }
}

impl RecordStore {
    /// Finds the calls whose records contain a phone number. It reads all shards but `skipped`,
    /// including those that this node no longer replicates. This call blocks.
    ///
    /// # Errors
    /// Fails if the records database cannot be read.
    pub fn find_number(
        &self,
        search: &NumberSearch,
        skipped: &[u32],
    ) -> Result<FoundCalls, RaftStoreError> {
        self.flush();
        let mut shards = self.outbox.shards();
        shards.retain(|shard| !skipped.contains(shard));
        let person = PersonNumber::new(search);
        let (mut by_call, mut truncated) = (BTreeMap::<u64, Vec<ErasedCall>>::new(), false);
        'shards: for &shard in &shards {
            for entry in self.outbox.entries_before(shard, u64::MAX) {
                let rows = entry?.1.into_iter().filter(|row| person.may_occur_in(row));
                let records = rows.filter_map(|row| Record::decode(&*row).ok());
                let records = records.filter(|record| record.tenant == search.tenant);
                let found = records.filter_map(|record| person.find_in(&record));
                for found in found.filter(|found| found.from_ms <= search.until_ms) {
                    truncated =
                        by_call.len() >= ERASED_CALLS_MAX && !by_call.contains_key(&found.call);
                    if truncated {
                        break 'shards;
                    }
                    by_call.entry(found.call).or_default().push(found);
                }
            }
        }
        let mut calls = Vec::new();
        for (call, found) in by_call {
            let arrivals = self.arrival_times(&shards, &search.tenant, call)?;
            calls.extend(found.into_iter().map(|found| {
                let next = arrivals.iter().copied().filter(|at_ms| *at_ms > found.from_ms).min();
                found.bounded(search.until_ms, next)
            }));
        }
        Ok(FoundCalls { calls: merge_calls(calls), truncated })
    }

    /// Returns when each ended call with this ID arrived.
    fn arrival_times(
        &self,
        shards: &[u32],
        tenant: &str,
        call: u64,
    ) -> Result<Vec<u64>, RaftStoreError> {
        let mut times = Vec::new();
        for &shard in shards {
            for record in self.call_records(shard, tenant, call)? {
                if let Some(Kind::Call(call)) = record.kind {
                    times.push(call.offered_ms);
                }
            }
        }
        Ok(times)
    }

    /// Applies the tombstones that this node has not applied yet, and blocks until the result is
    /// durable. `tombstones` is the directory's list, oldest first. Calls must not overlap.
    ///
    /// # Errors
    /// Fails if the records database cannot be written, or if the node is stopping.
    pub fn apply_tombstones(&self, tombstones: &[Arc<Tombstone>]) -> anyhow::Result<()> {
        let mut oldest_ms = BTreeMap::new();
        for tombstone in tombstones {
            oldest_ms.entry(tombstone.tenant.as_str()).or_insert(tombstone.at_ms);
            if self.tombstones.read().stored.contains_key(&tombstone.id) {
                continue;
            }
            // New writes are redacted from here on, so only the earlier ones need rewriting.
            self.tombstones.write().add(tombstone);
            self.redact_cache(tombstone);
            for calls in tombstone.calls.chunks(CALLS_PER_STEP) {
                self.run_step(ErasureStep::Rewrite(calls.iter().map(|it| it.call).collect()))?;
            }
            if tombstone.is_whole_tenant {
                self.erase_tenant(&tombstone.tenant)?;
            }
            self.run_step(ErasureStep::Store(Arc::clone(tombstone)))?;
            self.tombstones.write().stored.insert(tombstone.id, Arc::clone(tombstone));
        }
        // A tombstone that is merely absent is kept, because the directory may be replaying its log.
        let has_expired = |it: &&Arc<Tombstone>| {
            oldest_ms.get(it.tenant.as_str()).is_some_and(|oldest_ms| it.at_ms < *oldest_ms)
        };
        let expired: Vec<u64> =
            self.tombstones.read().stored.values().filter(has_expired).map(|it| it.id).collect();
        expired.iter().try_for_each(|id| self.run_step(ErasureStep::Expire(*id)))?;
        if !expired.is_empty() {
            let mut stored = self.tombstones.read().stored.clone();
            expired.iter().for_each(|id| drop(stored.remove(id)));
            let mut index = TombstoneIndex { stored, ..TombstoneIndex::default() };
            index.rebuild();
            *self.tombstones.write() = index;
        }
        Ok(self.outbox.sync()?)
    }

    /// Rewrites all records and statistics, because a tenant may have been on any shard.
    fn erase_tenant(&self, tenant: &str) -> anyhow::Result<()> {
        self.ended_call_cache().remove_tenant(tenant);
        for shard in self.outbox.shards().into_iter().flat_map(|it| [it, statistics_shard(it)]) {
            let mut position = Some(0);
            while let Some(from) = position {
                let (next, received) = sync_channel(1);
                self.run_step(ErasureStep::RewriteAll { shard, from, next })?;
                position = received.recv()?;
            }
        }
        Ok(())
    }

    fn redact_cache(&self, tombstone: &Tombstone) {
        let erased: BTreeSet<u64> = tombstone.calls.iter().map(|call| call.call).collect();
        let calls = self.ended_calls(&tombstone.tenant, usize::MAX, |it| erased.contains(&it.call));
        let record = |call| Record {
            tenant: tombstone.tenant.clone(),
            kind: Some(Kind::Call(call)),
            ..Record::default()
        };
        self.cache_ended_calls(&calls.into_iter().map(record).collect::<Vec<_>>());
    }

    fn run_step(&self, step: ErasureStep) -> anyhow::Result<()> {
        let (done, finished) = sync_channel(1);
        let is_sent = self.run_now(RecordWriterTask::Erase { step, done });
        anyhow::ensure!(is_sent && finished.recv().is_ok(), "the node is stopping");
        Ok(())
    }
}

impl RecordWriter {
    pub(super) fn erase(&self, step: ErasureStep) -> Result<(), RaftStoreError> {
        let redact = |bytes: &[u8]| {
            let record = self.tombstones.redacted(&Record::decode(bytes).ok()?)?;
            Some(record.encode_to_vec())
        };
        match step {
            ErasureStep::RewriteAll { shard, from, next } => {
                let without_deleted =
                    |row: &[u8]| repack_without(row, |it| self.tombstones.is_of_deleted_tenant(it));
                let rewrite = |row: &[u8]| {
                    if shard == statistics_shard(shard) {
                        without_deleted(row)
                    } else {
                        redact(row)
                    }
                };
                let _ =
                    next.send(self.outbox.rewrite_from(shard, from, ENTRIES_PER_STEP, &rewrite)?);
                Ok(())
            }
            ErasureStep::Rewrite(calls) => {
                for shard in self.outbox.shards() {
                    for call in &calls {
                        self.outbox.rewrite_tagged(shard, &call.to_be_bytes(), &redact)?;
                    }
                }
                Ok(())
            }
            ErasureStep::Store(tombstone) => {
                let row = TaggedOutboxRecord { tag: &[], record: &tombstone.encode_to_vec() };
                self.outbox.put(TOMBSTONE_SHARD, tombstone.id, &[row]).map(drop)
            }
            ErasureStep::Expire(id) => self.outbox.remove(TOMBSTONE_SHARD, id),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::path::Path;

    use cluster::CdrOutboxLimits;
    use proto::v1::{CallRecord, DispositionRecord};

    use super::*;
    use crate::RecordChunk;

    const NUMBER: &str = "+4930555123";

    fn open(dir: &Path) -> RecordStore {
        let outbox = CdrOutbox::open(&dir.join("outbox"), CdrOutboxLimits::default())
            .expect("the records database opens");
        RecordStore::start(outbox, &[1], |error| panic!("{error}"), || ())
            .expect("the record store starts")
    }

    /// Returns a note and the CDR of a call.
    fn call(tenant: &str, call: u64, caller: &str, at_ms: u64) -> Vec<Record> {
        let (caller, note) = (caller.to_owned(), format!("note {at_ms}"));
        let cdr =
            CallRecord { call, caller, offered_ms: at_ms, ended_ms: at_ms, ..Default::default() };
        [
            Kind::Result(DispositionRecord { call, note, ..DispositionRecord::default() }),
            Kind::Call(cdr),
        ]
        .map(|kind| Record { at_ms, tenant: tenant.into(), kind: Some(kind), imported: false })
        .into()
    }

    /// Returns the caller IDs and notes of a call ID, from the disk and from the cache.
    fn personal_data(records: &RecordStore, shard: u32, tenant: &str, call: u64) -> Vec<String> {
        let stored = records.call_records(shard, tenant, call).expect("the read succeeds");
        assert!(!stored.is_empty(), "the anonymous records remain");
        let stored = stored.into_iter().filter_map(|record| match record.kind? {
            Kind::Call(call) => Some(call.caller),
            Kind::Result(disposition) => Some(disposition.note),
            _ => None,
        });
        let cached = records.ended_calls(tenant, 9, |it| it.call == call).into_iter();
        stored.chain(cached.map(|call| call.caller)).filter(|text| !text.is_empty()).collect()
    }

    #[test]
    fn erased_data_does_not_return_through_replay_or_backfill() {
        let dir = tempfile::tempdir().expect("the temporary directory is created");
        let records = open(dir.path());
        records.put(1, 1, call("", 7, NUMBER, 100));
        records.put(1, 2, call("acme", 7, NUMBER, 200));
        records.put(1, 3, call("", 7, "+4940111222", 300));
        // This node no longer replicates shard 2.
        records.put(2, 1, call("", 8, "4930555123", 400));
        let search = NumberSearch { number: NUMBER.into(), until_ms: 900, ..Default::default() };
        let found = records.find_number(&search, &[]).expect("the search succeeds");
        let periods: Vec<_> = found.calls.iter().map(|it| (it.call, it.until_ms)).collect();
        assert_eq!(periods, [(7, 299), (8, 900)]);
        let tombstone = Tombstone { id: 5, at_ms: 900, calls: found.calls, ..Default::default() };
        records.apply_tombstones(&[Arc::new(tombstone)]).expect("the erasure succeeds");
        let check = |records: &RecordStore| {
            assert_eq!(
                personal_data(records, 1, "", 7),
                ["note 300", "+4940111222", "+4940111222"]
            );
            assert_eq!(personal_data(records, 1, "acme", 7), ["note 200", NUMBER, NUMBER]);
            assert_eq!(personal_data(records, 2, "", 8), [""; 0]);
            assert_eq!(records.find_number(&search, &[]).expect("the search succeeds").calls, []);
        };
        check(&records);
        records.stop();

        // After a restart, the shards replay their logs before the directory has its tombstones.
        let records = open(dir.path());
        records.apply_tombstones(&[]).expect("nothing is applied");
        records.put(1, 1, call("", 7, NUMBER, 100));
        let entries = vec![(1, call("", 8, "4930555123", 400))];
        records.fill(2, RecordChunk { from: 0, through: 1, entries });
        check(&records);

        let later = Tombstone { id: 6, at_ms: 901, ..Tombstone::default() };
        records.apply_tombstones(&[Arc::new(later)]).expect("the old tombstone expires");
        assert_eq!(records.outbox.len(TOMBSTONE_SHARD), 1);
        check(&records);
    }
}
