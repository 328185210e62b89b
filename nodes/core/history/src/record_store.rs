//! Stores call detail records (CDRs) and events in a database on this node, called the outbox.
//!
//! A dedicated thread does the writing, so that applying Raft log entries does not wait for the
//! disk. Records lost in a crash are regenerated from the Raft log. All records must therefore be
//! flushed before a snapshot truncates that log.
//!
//! `interval_statistics.rs` keeps a second copy of the statistics records for a longer time.

use std::{
    sync::{
        Arc, Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU64, Ordering},
        mpsc::{Receiver, SyncSender, TrySendError, sync_channel},
    },
    thread,
    time::Duration,
};

use cluster::{
    CdrOutbox, OutboxRecordKey, RaftStore, RaftStoreError, RaftWriteBatch, TaggedOutboxRecord,
};
use prost::Message as _;
use proto::v1::{CallRecord, Record, record::Kind};
use tokio::sync::watch;

mod call_search;
mod ended_call_cache;
mod export_cursor;
mod interval_statistics;
mod record_chunks;
mod record_erasure;
mod record_gaps;
mod record_reader;
#[cfg(test)]
mod tests;

pub use call_search::{CallSearchPage, EndedCallFilter};
use ended_call_cache::{CallSignature, EndedCallCache};
pub use export_cursor::{ExportCursor, ExportCursorError};
pub(crate) use interval_statistics::STATS_DAYS_MAX;
pub use interval_statistics::{
    StatisticsFilter, pack_chunk, source_shard, statistics_shard, unpack,
};
pub use record_chunks::RecordChunk;
use record_erasure::{AppliedTombstones, ErasureStep};
pub use record_gaps::RecordGap;
use record_gaps::RecordGapTracker;
pub use record_reader::{RecordFilter, RecordReader};

/// Maximum time, in milliseconds, by which the timestamps of a shard's stored CDRs and events can
/// be out of order.
pub const TIMESTAMP_SKEW_MS: u64 = 60_000;
/// Capacity of the writer thread's queue. When it is full, applying entries blocks, which provides
/// back-pressure.
const WRITE_QUEUE_MAX: usize = 4_096;
/// The writer thread rests this long when its queue is empty, unless somebody waits for it. Writing
/// several entries per wake-up takes much less CPU.
const WRITER_PAUSE: Duration = Duration::from_millis(50);
/// Maximum number of stored CDRs and events that are scanned at startup to rebuild the cache of
/// ended calls.
const STARTUP_SCAN_MAX: usize = 50_000;

enum RecordWriterTask {
    Put {
        shard: u32,
        index: u64,
        records: Vec<Record>,
    },
    /// The shard's state machine was replaced by a Raft snapshot, so this node lacks the records of
    /// the log entries that it skipped.
    Restored {
        shard: u32,
        index: u64,
        now_ms: u64,
    },
    /// A chunk of missing records that was fetched from another node.
    Fill {
        shard: u32,
        chunk: RecordChunk,
        done: SyncSender<()>,
    },
    /// A step of an erasure of personal data.
    Erase {
        step: ErasureStep,
        done: SyncSender<()>,
    },
    /// A flush request, which is acknowledged once all earlier records are in the database.
    Barrier(SyncSender<()>),
    Stop,
}

/// The node's store of CDRs and events. Clones share the state.
#[derive(Clone)]
pub struct RecordStore {
    tasks: SyncSender<RecordWriterTask>,
    /// Ends the writer thread's pause.
    wake_writer: SyncSender<()>,
    outbox: CdrOutbox,
    ended_calls: Arc<Mutex<EndedCallCache>>,
    gaps: RecordGapTracker,
    tombstones: AppliedTombstones,
    /// A write counter that record streams watch, so that they wake up when new CDRs or events are
    /// stored. It becomes `None` to end those streams when the node stops.
    written: Arc<watch::Sender<Option<u64>>>,
    stopping: Arc<watch::Sender<bool>>,
    buffered: Arc<AtomicU64>,
    retention_time_ms: Arc<AtomicU64>,
    thread: Arc<Mutex<Option<thread::JoinHandle<()>>>>,
}

impl RecordStore {
    /// Creates the record store and starts the thread that writes to the `outbox` database.
    ///
    /// `fatal` is called on a database error and must stop the node. `on_disk_full` is called
    /// whenever old records are deleted to free disk space.
    ///
    /// # Errors
    ///
    /// Fails if the thread cannot be started or the database cannot be read.
    pub fn start(
        outbox: CdrOutbox,
        shards: &[u32],
        fatal: impl Fn(&RaftStoreError) + Send + 'static,
        on_disk_full: fn(),
    ) -> anyhow::Result<Self> {
        let (work, receiver) = sync_channel(WRITE_QUEUE_MAX);
        let (wake_writer, woken) = sync_channel(1);
        let records = Self {
            tasks: work,
            wake_writer,
            tombstones: AppliedTombstones::load(&outbox)?,
            outbox,
            ended_calls: Arc::default(),
            gaps: RecordGapTracker::default(),
            written: Arc::new(watch::Sender::new(Some(0))),
            stopping: Arc::new(watch::Sender::new(false)),
            buffered: Arc::default(),
            retention_time_ms: Arc::default(),
            thread: Arc::default(),
        };
        for &shard in shards {
            records.load(shard)?;
        }
        let writer = RecordWriter {
            outbox: records.outbox.clone(),
            gaps: records.gaps.clone(),
            tombstones: records.tombstones.clone(),
            written: Arc::clone(&records.written),
            buffered: Arc::clone(&records.buffered),
            retention_time_ms: Arc::clone(&records.retention_time_ms),
            on_disk_full,
        };
        let thread = thread::Builder::new().name("records".into()).spawn(move || {
            if let Err(error) = writer.run(&receiver, &woken) {
                fatal(&error);
            }
        })?;
        *records.thread.lock().unwrap_or_else(PoisonError::into_inner) = Some(thread);
        Ok(records)
    }

    /// Sets the latest time by which statistics may expire, because a record's own time can be wrong.
    /// None expire before the first call.
    pub fn set_retention_time(&self, at_ms: u64) {
        self.retention_time_ms.store(at_ms, Ordering::Relaxed);
    }

    /// Loads a shard's in-memory state from the database: which record ranges are missing, and the
    /// recently ended calls. Call it at startup and when this node becomes a replica of the shard
    /// again. It performs blocking I/O.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn load(&self, shard: u32) -> Result<(), RaftStoreError> {
        self.gaps.load(&self.outbox, shard)?;
        self.load_statistics(shard)?;
        let found = self.outbox.read_last(shard, STARTUP_SCAN_MAX)?;
        let found: Vec<_> =
            found.iter().filter_map(|(_, bytes)| Record::decode(bytes.as_slice()).ok()).collect();
        self.cache_ended_calls(&found);
        Ok(())
    }

    /// Stores the CDRs and events that the Raft log entry at `index` produced. The operation is
    /// idempotent.
    pub fn put(&self, shard: u32, index: u64, records: Vec<Record>) {
        self.cache_ended_calls(&records);
        self.buffered.fetch_add(records.len() as u64, Ordering::Relaxed);
        if let Err(TrySendError::Full(task)) =
            self.tasks.try_send(RecordWriterTask::Put { shard, index, records })
        {
            let _ = self.wake_writer.try_send(());
            self.run_now(task);
        }
    }

    /// Queues a task and ends the writer thread's pause. Returns false if the thread has ended,
    /// which means that the process is stopping.
    fn run_now(&self, task: RecordWriterTask) -> bool {
        let is_queued = self.tasks.send(task).is_ok();
        let _ = self.wake_writer.try_send(());
        is_queued
    }

    fn cache_ended_calls(&self, records: &[Record]) {
        let mut ended = self.ended_call_cache();
        for record in records.iter().filter(|record| matches!(record.kind, Some(Kind::Call(_)))) {
            ended.insert(self.tombstones.redacted(record).as_ref().unwrap_or(record));
        }
    }

    /// Marks the shard's CDRs and events up to log index `index` as missing. This node never
    /// produced them, because it installed a Raft snapshot instead of applying those entries.
    /// `now_ms` is the state machine's time in the snapshot.
    pub fn on_snapshot_restored(&self, shard: u32, index: u64, now_ms: u64) {
        let _ = self.tasks.send(RecordWriterTask::Restored { shard, index, now_ms });
    }

    /// Returns a channel that changes after each write of CDRs and events, and becomes `None` when
    /// their streams must end.
    #[must_use]
    pub fn written(&self) -> watch::Receiver<Option<u64>> {
        self.written.subscribe()
    }

    /// Returns a channel that becomes true when the node is stopping, which tells gRPC streams to
    /// end. Unlike `written`, it does not wake its receivers each time a record is stored.
    #[must_use]
    pub fn stopping(&self) -> watch::Receiver<bool> {
        self.stopping.subscribe()
    }

    /// Tells all open gRPC streams to end, because the node is stopping.
    pub fn end_streams(&self) {
        self.stopping.send_replace(true);
        self.written.send_replace(None);
    }

    /// Returns the number of CDRs and events that have not been written to the database yet.
    #[must_use]
    pub fn buffered(&self) -> u64 {
        self.buffered.load(Ordering::Relaxed)
    }

    /// Blocks until all earlier CDRs and events are in the database.
    pub fn flush(&self) {
        let (done, flushed) = sync_channel(1);
        if self.run_now(RecordWriterTask::Barrier(done)) {
            let _ = flushed.recv();
        }
    }

    /// Blocks until all earlier CDRs and events are in the database, and stops the writer thread.
    pub fn stop(self) {
        let thread = self.thread.lock().unwrap_or_else(PoisonError::into_inner).take();
        self.run_now(RecordWriterTask::Stop);
        if let Some(thread) = thread {
            let _ = thread.join();
        }
    }

    /// Returns all records of one call, in order. This call blocks.
    ///
    /// # Errors
    /// Fails if the records database cannot be read.
    pub fn call_records(
        &self,
        shard: u32,
        tenant: &str,
        call: u64,
    ) -> Result<Vec<Record>, RaftStoreError> {
        self.flush();
        let found = self.outbox.read_tagged(shard, &call.to_be_bytes())?;
        let records = found.iter().filter_map(|(_, bytes)| Record::decode(bytes.as_slice()).ok());
        // The records of all tenants on a shard are stored together.
        Ok(records.filter(|record| record.tenant == tenant).collect())
    }

    /// Reads at most 1,000 encoded records of a shard, starting at a key. This call blocks.
    ///
    /// # Errors
    /// Fails if the records database cannot be read.
    pub fn read(
        &self,
        from: OutboxRecordKey,
        limit: usize,
    ) -> Result<Vec<(OutboxRecordKey, Vec<u8>)>, RaftStoreError> {
        self.outbox.read(from, limit)
    }

    /// Returns the key of a record from shortly before `at_ms`, or `None` if there is no earlier
    /// record. This call blocks.
    ///
    /// # Errors
    /// Fails if the records database cannot be read.
    pub fn key_before(
        &self,
        shard: u32,
        at_ms: u64,
    ) -> Result<Option<OutboxRecordKey>, RaftStoreError> {
        self.last_early_key(shard, |record_ms| record_ms < at_ms)
    }

    /// Bisects a shard's records by their time.
    fn last_early_key(
        &self,
        shard: u32,
        is_early_time: impl Fn(u64) -> bool,
    ) -> Result<Option<OutboxRecordKey>, RaftStoreError> {
        let at = |index| self.outbox.read(OutboxRecordKey { shard, index, position: 0 }, 1);
        let (Some((first, _)), Some((last, _))) =
            (at(0)?.pop(), self.outbox.read_last(shard, 1)?.pop())
        else {
            return Ok(None);
        };
        let (mut low, mut high, mut found) = (first.index, last.index + 1, None);
        while low < high {
            let middle = low + (high - low) / 2;
            let next = at(middle)?.pop();
            let is_early = |(_, bytes): &(OutboxRecordKey, Vec<u8>)| {
                Record::decode(&**bytes).is_ok_and(|it| is_early_time(it.at_ms))
            };
            match next.filter(is_early) {
                Some((key, _)) => (low, found) = (key.index + 1, Some(key)),
                None => high = middle,
            }
        }
        Ok(found)
    }

    /// Returns the ranges of a shard's Raft log whose CDRs and events this node lacks.
    #[must_use]
    pub fn gaps(&self, shard: u32) -> Vec<RecordGap> {
        self.gaps.for_shard(shard)
    }

    /// Returns a tenant's cached ended calls that match a filter, newest first. `tenant` is its
    /// name as stored in CDRs, which is empty for `main`.
    #[must_use]
    pub fn ended_calls(
        &self,
        tenant: &str,
        limit: usize,
        matches: impl Fn(&CallRecord) -> bool,
    ) -> Vec<CallRecord> {
        self.ended_call_cache().find(tenant, CallSignature::ANY, limit, matches)
    }

    /// Returns the same as [`Self::ended_calls`] for a search, but skips most other calls unread.
    #[must_use]
    pub fn search_ended_calls(
        &self,
        tenant: &str,
        limit: usize,
        filter: &EndedCallFilter,
    ) -> Vec<CallRecord> {
        self.ended_call_cache().find(tenant, filter.signature(), limit, |it| filter.matches(it))
    }

    /// Returns the end time of the oldest cached call of any tenant, if there is one.
    #[must_use]
    pub fn ended_since(&self) -> Option<u64> {
        self.ended_call_cache().oldest_ms()
    }

    fn ended_call_cache(&self) -> MutexGuard<'_, EndedCallCache> {
        self.ended_calls.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// The state of the thread that writes CDRs and events to the node's database.
struct RecordWriter {
    outbox: CdrOutbox,
    gaps: RecordGapTracker,
    tombstones: AppliedTombstones,
    written: Arc<watch::Sender<Option<u64>>>,
    buffered: Arc<AtomicU64>,
    retention_time_ms: Arc<AtomicU64>,
    on_disk_full: fn(),
}

impl RecordWriter {
    fn run(
        &self,
        tasks: &Receiver<RecordWriterTask>,
        woken: &Receiver<()>,
    ) -> Result<(), RaftStoreError> {
        let after_pause = |_| {
            let _ = woken.recv_timeout(WRITER_PAUSE);
            tasks.recv()
        };
        while let Ok(work) = tasks.try_recv().or_else(after_pause) {
            match work {
                RecordWriterTask::Put { shard, index, records } => {
                    self.put(shard, index, &records)?
                }
                RecordWriterTask::Restored { shard, index, now_ms } => {
                    self.gaps.on_snapshot_restored(&self.outbox, shard, index, now_ms)?;
                    self.gaps.on_snapshot_restored(
                        &self.outbox,
                        statistics_shard(shard),
                        index,
                        now_ms,
                    )?;
                    self.notify_readers();
                }
                RecordWriterTask::Fill { shard, chunk, done } => {
                    self.fill(shard, &chunk)?;
                    let _ = done.send(());
                }
                RecordWriterTask::Erase { step, done } => {
                    self.erase(step)?;
                    let _ = done.send(());
                }
                RecordWriterTask::Barrier(done) => drop(done.send(())),
                RecordWriterTask::Stop => return Ok(()),
            }
        }
        Ok(())
    }

    fn put(&self, shard: u32, index: u64, records: &[Record]) -> Result<(), RaftStoreError> {
        if records.iter().any(|record| record.imported) {
            let own: Vec<Record> =
                records.iter().filter(|record| !record.imported).cloned().collect();
            if !own.is_empty() {
                self.write(shard, index, &own)?;
            }
        } else {
            self.write(shard, index, records)?;
        }
        self.store_statistics(shard, index, records)?;
        self.buffered.fetch_sub(records.len() as u64, Ordering::Relaxed);
        self.notify_readers();
        Ok(())
    }

    /// Stores a chunk of records copied from another node and removes its range from the list of
    /// missing records. The records are written first, so a crash between the two steps only causes
    /// the chunk to be copied again.
    fn fill(&self, shard: u32, chunk: &RecordChunk) -> Result<(), RaftStoreError> {
        // Skip records in the range that this node has pruned since it requested the chunk.
        let pruned = self.gaps.pruned_until(shard);
        let retained = chunk.entries.iter().filter(|(index, _)| *index > pruned);
        retained.into_iter().try_for_each(|(index, records)| self.write(shard, *index, records))?;
        self.gaps.on_filled(&self.outbox, shard, (chunk.from, chunk.through), chunk.times())?;
        self.notify_readers();
        Ok(())
    }

    fn write(&self, shard: u32, index: u64, records: &[Record]) -> Result<(), RaftStoreError> {
        let encoded: Vec<_> = match shard == statistics_shard(shard) {
            true => interval_statistics::pack(
                records.iter().filter(|it| !self.tombstones.is_of_deleted_tenant(it)),
            ),
            false => {
                let encode = |record: &Record| {
                    let redacted = self.tombstones.redacted(record);
                    (tag_of(record), redacted.as_ref().unwrap_or(record).encode_to_vec())
                };
                records.iter().map(encode).collect()
            }
        };
        let row: Vec<_> =
            encoded.iter().map(|(tag, record)| TaggedOutboxRecord { tag, record }).collect();
        let count = row.len() as u64;
        let before = self.outbox.len(shard);
        if self.outbox.put(shard, index, &row)? && self.outbox.len(shard) < before + count {
            self.gaps.on_pruned(&self.outbox, shard)?;
        }
        if let Some((shard, prune_count)) = self.outbox.records_to_prune(count) {
            // Disk space is low, so delete the oldest records. Mark the deleted range as missing
            // both before and after the deletion, so that a crash cannot hide the loss.
            self.gaps.on_pruned(&self.outbox, shard)?;
            self.outbox.prune(shard, prune_count)?;
            self.gaps.on_pruned(&self.outbox, shard)?;
            (self.on_disk_full)();
        }
        Ok(())
    }

    fn notify_readers(&self) {
        self.written
            .send_modify(|written| *written = written.map(|changes| changes.wrapping_add(1)));
    }
}

/// Returns the secondary index key (tag) under which the database can look up a record. The key is
/// based on the call ID, or on the time interval for a statistics record. It is empty for other
/// records.
fn tag_of(record: &Record) -> Vec<u8> {
    let call = match &record.kind {
        Some(Kind::Call(call)) => call.call,
        Some(Kind::CallEvent(event)) => event.call,
        Some(Kind::Recording(recording)) => recording.call,
        Some(Kind::Agent(agent)) => agent.call,
        Some(Kind::Decision(decision)) => decision.call,
        Some(Kind::Transfer(transfer)) => transfer.call,
        Some(Kind::Sound(sound)) => sound.call,
        Some(Kind::Result(result)) => result.call,
        Some(Kind::Message(message)) => message.call,
        Some(Kind::Mail(mail)) => mail.call,
        Some(Kind::SmsRequest(request)) => request.call,
        Some(Kind::Interval(interval)) => return interval_tag(interval.from_ms),
        Some(Kind::CampaignAttempt(attempt)) => attempt.attempt,
        Some(Kind::DoNotCall(opt_out)) => opt_out.call,
        Some(Kind::ConversationEvent(event)) => event.conversation,
        // An erasure names the contact, whose ID is its conversation's unless that was reopened.
        Some(Kind::ConversationContact(text)) => text.contact.as_ref().map_or(0, |it| it.call),
        Some(Kind::Audit(_) | Kind::PermitWatermark(_) | Kind::Alert(_)) | None => 0,
    };
    if call == 0 { Vec::new() } else { call.to_be_bytes().to_vec() }
}

/// Returns the index key that all statistics records of one 15-minute interval share. It is one
/// byte longer than a call's key, so the two never collide.
fn interval_tag(from_ms: u64) -> Vec<u8> {
    let interval = from_ms / api_types::call_statistics::INTERVAL_MS;
    std::iter::once(b'i').chain(interval.to_be_bytes()).collect()
}

/// A Raft store wrapper that flushes all CDRs and events to their database before a snapshot
/// truncates the log.
pub struct RecordFlushingStore<S> {
    store: S,
    records: RecordStore,
}

impl<S: RaftStore> RecordFlushingStore<S> {
    /// Wraps a Raft store. The wrapper writes pending CDRs and events to their database but does
    /// not sync it, so `store` must do that before it saves a snapshot.
    pub const fn new(store: S, records: RecordStore) -> Self {
        Self { store, records }
    }
}

impl<S: RaftStore> RaftStore for RecordFlushingStore<S> {
    fn recover(&mut self, shard: u32) -> Result<cluster::RecoveredRaftState, RaftStoreError> {
        self.store.recover(shard)
    }

    fn replicas(&mut self) -> Result<Vec<u32>, RaftStoreError> {
        self.store.replicas()
    }

    fn destroy(&mut self, shard: u32) -> Result<(), RaftStoreError> {
        self.store.destroy(shard)
    }

    fn put_metadata(&mut self, key: &str, fact: &[u8]) -> Result<(), RaftStoreError> {
        self.store.put_metadata(key, fact)
    }

    fn get_metadata(&mut self, key: &str) -> Result<Option<Vec<u8>>, RaftStoreError> {
        self.store.get_metadata(key)
    }

    fn write(&mut self, batch: &RaftWriteBatch) -> Result<(), RaftStoreError> {
        if batch.has_snapshot() {
            self.records.flush();
        }
        self.store.write(batch)
    }
}
