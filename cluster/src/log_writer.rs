//! The node's log writer thread, which combines all queued writes into one flush (group commit). It
//! never retries a failed flush.

use std::collections::BTreeMap;
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use crate::raft_store::{
    PersistedWriteBatch, RaftStore, RaftStoreError, RaftWriteBatch, RecoveredRaftState,
};
use crate::storage_panic::catch_storage_panic;

/// The maximum number of write batches queued for the log writer thread. A thread that submits a
/// batch blocks while the queue is full.
const QUEUE_BATCHES_MAX: usize = 1024;
/// The approximate maximum number of bytes that are combined into one disk flush. The limit keeps a
/// write from waiting too long for the other writes in the same flush.
const FLUSH_BYTES_MAX: usize = 16 << 20;

/// The owner of the thread that writes the Raft log.
pub struct LogWriter {
    handle: LogWriterHandle,
    thread: Option<JoinHandle<()>>,
}

/// A cloneable handle through which other threads submit work to the Raft log writer thread.
#[derive(Clone)]
pub struct LogWriterHandle {
    jobs: SyncSender<LogWriterJob>,
    counters: Arc<LogWriterCounters>,
}

/// Counters of the log writer, for metrics.
#[derive(Debug, Default)]
pub struct LogWriterCounters {
    /// Flushes completed.
    pub flushes: AtomicU64,
    /// Batches written.
    pub batches: AtomicU64,
    /// Time spent flushing, in microseconds.
    pub flush_us: AtomicU64,
    flush_started: Mutex<Option<Instant>>,
}

impl LogWriterCounters {
    /// Returns how long the current flush has taken so far, or zero if there is none.
    pub fn pending_flush_time(&self) -> Duration {
        let started = self.flush_started.lock().unwrap_or_else(PoisonError::into_inner);
        started.map_or(Duration::ZERO, |started| started.elapsed())
    }

    fn set_flush_started(&self, started: Option<Instant>) {
        *self.flush_started.lock().unwrap_or_else(PoisonError::into_inner) = started;
    }
}

/// The error returned after the log writer thread was stopped, or failed and called its `fatal`
/// callback.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("the Raft log writer has stopped")]
pub struct LogWriterStopped;

type StoreOperation = Box<dyn FnOnce(&mut dyn RaftStore) -> Result<(), RaftStoreError> + Send>;

enum LogWriterJob {
    Write(usize, RaftWriteBatch),
    /// A store operation other than a log write, such as deleting a shard. It runs after the writes
    /// that were queued before it.
    Run(StoreOperation),
    Stop,
}

impl LogWriter {
    /// Starts the thread that writes the Raft log to `store`.
    ///
    /// After each flush, `persisted` is called once for each `RaftHost` whose writes have become
    /// durable. It runs on the writer thread and must return quickly.
    ///
    /// On a storage error, `fatal` is called and the thread stops writing.
    ///
    /// # Errors
    ///
    /// Fails if the thread cannot be spawned.
    pub fn start<S, P, F>(store: S, persisted: P, fatal: F) -> std::io::Result<Self>
    where
        S: RaftStore + 'static,
        P: Fn(usize, PersistedWriteBatch) + Send + 'static,
        F: FnOnce(RaftStoreError) + Send + 'static,
    {
        let (jobs, queue) = sync_channel(QUEUE_BATCHES_MAX);
        let counters = Arc::new(LogWriterCounters::default());
        let counted = Arc::clone(&counters);
        let thread = thread::Builder::new().name("log-writer".into()).spawn(move || {
            if let Err(error) = run(store, &queue, &persisted, &counted) {
                tracing::error!(%error, "cannot write the Raft log");
                fatal(error);
            }
        })?;
        Ok(Self { handle: LogWriterHandle { jobs, counters }, thread: Some(thread) })
    }

    /// Returns a handle through which another thread can submit writes.
    pub fn handle(&self) -> LogWriterHandle {
        self.handle.clone()
    }

    /// Queues a write batch, like [`LogWriterHandle::submit`].
    ///
    /// # Errors
    ///
    /// Fails if the writer thread has stopped.
    pub fn submit(&self, host: usize, batch: RaftWriteBatch) -> Result<(), LogWriterStopped> {
        self.handle.submit(host, batch)
    }

    /// Returns the writer's counters.
    pub fn counters(&self) -> Arc<LogWriterCounters> {
        Arc::clone(&self.handle.counters)
    }
}

impl LogWriterHandle {
    /// Queues a write batch, and blocks if the queue is full. Each `RaftHost` must submit its
    /// batches in the order in which it produced them. `host` is any ID for that `RaftHost`, which
    /// is passed back when the batch is durable.
    ///
    /// # Errors
    ///
    /// Fails if the writer thread has stopped.
    pub fn submit(&self, host: usize, batch: RaftWriteBatch) -> Result<(), LogWriterStopped> {
        self.jobs.send(LogWriterJob::Write(host, batch)).map_err(|_| LogWriterStopped)
    }

    /// Loads a shard's Raft state from disk and passes it to `reply`, so that a replica can be
    /// started on a running node. `reply` runs on the writer thread and must return quickly. If the
    /// read fails, `reply` is not called and the node stops.
    ///
    /// # Errors
    /// Fails if the writer thread has stopped.
    pub fn open(
        &self,
        shard: u32,
        reply: impl FnOnce(RecoveredRaftState) + Send + 'static,
    ) -> Result<(), LogWriterStopped> {
        self.enqueue(move |store| store.recover(shard).map(reply))
    }

    /// Permanently deletes a shard's data once all queued writes have finished, and then calls
    /// `reply` on the writer thread. Stop the replica with [`crate::RaftHost::remove`] first. See
    /// also [`RaftStore::destroy`].
    ///
    /// # Errors
    ///
    /// Fails if the writer thread has stopped.
    pub fn destroy(
        &self,
        shard: u32,
        reply: impl FnOnce() + Send + 'static,
    ) -> Result<(), LogWriterStopped> {
        self.enqueue(move |store| {
            store.destroy(shard)?;
            reply();
            Ok(())
        })
    }

    /// Stores a named value for this node with [`RaftStore::put_metadata`]. Once the value is
    /// durable, `reply` is called on the writer thread, and must return quickly.
    ///
    /// # Errors
    /// Fails if the writer thread has stopped.
    pub fn put_metadata(
        &self,
        key: &str,
        value: Vec<u8>,
        reply: impl FnOnce() + Send + 'static,
    ) -> Result<(), LogWriterStopped> {
        let key = key.to_owned();
        self.enqueue(move |store| {
            store.put_metadata(&key, &value)?;
            reply();
            Ok(())
        })
    }

    fn enqueue(
        &self,
        work: impl FnOnce(&mut dyn RaftStore) -> Result<(), RaftStoreError> + Send + 'static,
    ) -> Result<(), LogWriterStopped> {
        self.jobs.send(LogWriterJob::Run(Box::new(work))).map_err(|_| LogWriterStopped)
    }
}

/// Stops the thread after all queued writes are durable.
impl Drop for LogWriter {
    fn drop(&mut self) {
        let _ = self.handle.jobs.send(LogWriterJob::Stop);
        if let Some(thread) = self.thread.take() {
            let _ = thread.join();
        }
    }
}

fn run<S: RaftStore>(
    mut store: S,
    queue: &Receiver<LogWriterJob>,
    persisted: &impl Fn(usize, PersistedWriteBatch),
    counters: &LogWriterCounters,
) -> Result<(), RaftStoreError> {
    // A flush takes writes from the queue until it meets another kind of job, such as deleting a
    // shard. That job is kept in `next` and runs before the queue is read again.
    let mut next = None;
    while let Some(job) = next.take().or_else(|| queue.recv().ok()) {
        match job {
            LogWriterJob::Write(host, batch) => {
                next = flush(&mut store, host, batch, queue, persisted, counters)?
            }
            LogWriterJob::Run(work) => catch_storage_panic(|| work(&mut store))?,
            LogWriterJob::Stop => break,
        }
    }
    Ok(())
}

/// Writes `batch` and the write batches queued behind it to disk with a single sync. If it takes
/// another kind of job from the queue, it stops there and returns that job for the caller to run.
fn flush<S: RaftStore>(
    store: &mut S,
    host: usize,
    mut batch: RaftWriteBatch,
    queue: &Receiver<LogWriterJob>,
    persisted: &impl Fn(usize, PersistedWriteBatch),
    counters: &LogWriterCounters,
) -> Result<Option<LogWriterJob>, RaftStoreError> {
    let mut last = BTreeMap::from([(host, batch.number)]);
    let (mut bytes, mut batches, mut next) = (batch.bytes(), 1, None);
    while bytes < FLUSH_BYTES_MAX {
        match queue.try_recv() {
            Ok(LogWriterJob::Write(host, later)) => {
                last.insert(host, later.number);
                bytes += later.bytes();
                batches += 1;
                batch.merge(later);
            }
            Ok(other) => {
                next = Some(other);
                break;
            }
            Err(_) => break,
        }
    }
    let began = Instant::now();
    counters.set_flush_started(Some(began));
    catch_storage_panic(|| store.write(&batch))?;
    counters.set_flush_started(None);
    let flush_us = began.elapsed().as_micros() as u64;
    counters.flushes.fetch_add(1, Relaxed);
    counters.batches.fetch_add(batches, Relaxed);
    counters.flush_us.fetch_add(flush_us, Relaxed);
    while let Some((host, batch)) = last.pop_first() {
        persisted(host, PersistedWriteBatch { batch });
    }
    Ok(next)
}

#[cfg(test)]
mod tests;
