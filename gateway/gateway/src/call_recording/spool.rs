//! The spool: a folder with one file for each encrypted chunk that the store has not taken yet.
//!
//! A file appears atomically and is named after its object, so the folder is the spool's only state.
//! Files are not synced. A chunk that a power failure damages becomes a gap in its recording.

mod checks;

use std::{
    collections::{HashMap, VecDeque},
    fs, io,
    path::{Path, PathBuf},
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use bytes::Bytes;
use media::RecordingId;
use recording::{CHUNK_BYTES_MAX, ChunkName};
use tokio::{
    runtime::Handle,
    sync::{Notify, Semaphore},
};

use super::chunk_queue::EncryptedChunk;
use crate::observability::metrics::GatewayMetrics;

/// The unit in which a file system allocates space.
const BLOCK_BYTES: u64 = 4_096;
/// One part in this many of the spool is reserved for the chunks that report a capture's final gaps.
const RESERVE_DIVISOR: u64 = 32;
/// The maximum number of concurrent file operations.
const OPERATIONS_MAX: usize = 4;
const TEMPORARY_SUFFIX: &str = ".tmp";

pub(super) struct Spool {
    folder: PathBuf,
    limit_bytes: u64,
    state: Mutex<SpoolState>,
    enqueued: Notify,
    /// The runtime that runs the file operations. It is not the recording thread's runtime, whose
    /// blocking threads may all be waiting for a store on a network file system.
    runtime: Handle,
    operations: Semaphore,
    metrics: Arc<GatewayMetrics>,
}

#[derive(Default)]
struct SpoolState {
    /// The chunks that wait for an upload.
    queue: VecDeque<SpoolEntry>,
    /// The size of all files, including those that are being written or uploaded.
    used_bytes: u64,
    /// The space that all chunks since the start would have needed, whether or not they were spooled.
    recorded_bytes: u64,
    /// The start of the oldest chunk since the spool was last empty.
    oldest_ms: Option<u64>,
    /// Each recording's share of `used_bytes`.
    recordings: HashMap<RecordingId, u64>,
}

/// A chunk in the spool. It must be passed to [`Spool::enqueue`] or [`Spool::remove`].
#[must_use]
pub(super) struct SpoolEntry {
    pub(super) name: ChunkName,
    disk_bytes: u64,
}

impl SpoolEntry {
    fn recording(&self) -> RecordingId {
        RecordingId { tenant: self.name.tenant, recording: self.name.recording }
    }
}

impl Spool {
    /// Opens or creates the spool, and queues the chunks that an earlier process left, oldest first.
    pub(super) fn open(
        folder: &Path,
        limit_bytes: u64,
        metrics: Arc<GatewayMetrics>,
    ) -> io::Result<Self> {
        fs::create_dir_all(folder)?;
        // An empty file proves that the folder is writable. A full disk must not stop the gateway.
        let probe = folder.join(format!("probe{TEMPORARY_SUFFIX}"));
        match fs::write(&probe, []).and_then(|()| fs::remove_file(&probe)) {
            Err(error) if error.kind() != io::ErrorKind::StorageFull => return Err(error),
            Ok(()) | Err(_) => {}
        }
        let mut entries = scan(folder)?;
        entries.sort_unstable_by_key(|entry| entry.name.from_ms);
        metrics.recording.spool_limit_bytes.set(limit_bytes.cast_signed());
        let spool = Self {
            folder: folder.to_owned(),
            limit_bytes,
            state: Mutex::default(),
            enqueued: Notify::new(),
            runtime: Handle::current(),
            operations: Semaphore::new(OPERATIONS_MAX),
            metrics,
        };
        for entry in entries {
            spool.reserve(&mut spool.lock(), &entry);
            spool.enqueue(entry);
        }
        Ok(spool)
    }

    pub(super) fn is_empty(&self) -> bool {
        self.lock().used_bytes == 0
    }

    pub(super) fn oldest_ms(&self) -> Option<u64> {
        self.lock().oldest_ms
    }

    pub(super) fn bytes_by_recording(&self) -> HashMap<RecordingId, u64> {
        self.lock().recordings.clone()
    }

    /// Counts a new chunk towards the rate at which an outage would fill the spool.
    pub(super) fn count_recorded(&self, chunk: &EncryptedChunk) {
        self.lock().recorded_bytes += (chunk.object.len() as u64).next_multiple_of(BLOCK_BYTES);
    }

    /// Writes a chunk to the disk, but does not queue it for an upload yet.
    pub(super) async fn write(&self, chunk: &EncryptedChunk) -> io::Result<SpoolEntry> {
        let entry = self.allocate(chunk)?;
        let (path, object) = (self.path(&entry.name), chunk.object.clone());
        let written = self.run(move || {
            let mut temporary = path.clone().into_os_string();
            temporary.push(TEMPORARY_SUFFIX);
            let written = fs::write(&temporary, object).and_then(|()| fs::rename(&temporary, path));
            written.inspect_err(|_| drop(fs::remove_file(&temporary)))
        });
        match written.await {
            Ok(()) => Ok(entry),
            Err(error) => {
                self.release(&entry);
                Err(error)
            }
        }
    }

    /// Queues a chunk for an upload after all others.
    pub(super) fn enqueue(&self, entry: SpoolEntry) {
        self.lock().queue.push_back(entry);
        self.enqueued.notify_one();
    }

    /// Waits until chunks are queued, and takes up to `count` of them.
    pub(super) async fn take(&self, count: usize) -> Vec<SpoolEntry> {
        while self.lock().queue.is_empty() {
            self.enqueued.notified().await;
        }
        let mut state = self.lock();
        let count = count.min(state.queue.len());
        state.queue.drain(..count).collect()
    }

    pub(super) async fn read(&self, entry: &SpoolEntry) -> io::Result<Bytes> {
        let path = self.path(&entry.name);
        self.run(move || fs::read(path).map(Bytes::from)).await
    }

    pub(super) async fn remove(&self, entry: SpoolEntry) {
        let path = self.path(&entry.name);
        if let Err(error) = self.run(move || fs::remove_file(path)).await {
            tracing::debug!(%error, "cannot delete a chunk from the recording spool");
        }
        self.release(&entry);
    }

    fn allocate(&self, chunk: &EncryptedChunk) -> io::Result<SpoolEntry> {
        let disk_bytes = (chunk.object.len() as u64).next_multiple_of(BLOCK_BYTES);
        let reserve = if chunk.is_final_report() { 0 } else { self.limit_bytes / RESERVE_DIVISOR };
        let mut state = self.lock();
        if state.used_bytes + disk_bytes + reserve > self.limit_bytes {
            return Err(io::Error::new(io::ErrorKind::StorageFull, "the spool is full"));
        }
        let entry = SpoolEntry { name: chunk.name, disk_bytes };
        self.reserve(&mut state, &entry);
        Ok(entry)
    }

    fn reserve(&self, state: &mut SpoolState, entry: &SpoolEntry) {
        state.oldest_ms = state.oldest_ms.into_iter().chain([entry.name.from_ms]).min();
        *state.recordings.entry(entry.recording()).or_default() += entry.disk_bytes;
        self.set_used(state, state.used_bytes + entry.disk_bytes);
    }

    fn release(&self, entry: &SpoolEntry) {
        let mut state = self.lock();
        let recording_bytes = state.recordings.remove(&entry.recording()).unwrap_or_default();
        if recording_bytes > entry.disk_bytes {
            state.recordings.insert(entry.recording(), recording_bytes - entry.disk_bytes);
        }
        let used_bytes = state.used_bytes - entry.disk_bytes;
        self.set_used(&mut state, used_bytes);
    }

    fn set_used(&self, state: &mut SpoolState, used_bytes: u64) {
        state.used_bytes = used_bytes;
        state.oldest_ms.take_if(|_| used_bytes == 0);
        self.metrics.recording.spool_bytes.set(used_bytes.cast_signed());
    }

    fn path(&self, name: &ChunkName) -> PathBuf {
        self.folder.join(name.to_string().replace('/', "_"))
    }

    fn lock(&self) -> MutexGuard<'_, SpoolState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn run<T: Send + 'static>(
        &self,
        operation: impl FnOnce() -> io::Result<T> + Send + 'static,
    ) -> io::Result<T> {
        let _permit = self.operations.acquire().await.map_err(io::Error::other)?;
        self.runtime.spawn_blocking(operation).await?
    }
}

/// Lists the chunks in a spool folder, and deletes the incomplete ones. Other files are left alone.
fn scan(folder: &Path) -> io::Result<Vec<SpoolEntry>> {
    let mut entries = Vec::new();
    for file in fs::read_dir(folder)? {
        let file = file?;
        let text = file.file_name().to_string_lossy().replace('_', "/");
        let temporary = text.strip_suffix(TEMPORARY_SUFFIX);
        let name = ChunkName::parse(temporary.unwrap_or(&text));
        let metadata = file.metadata().ok().filter(fs::Metadata::is_file);
        let (Some(name), Some(metadata)) = (name, metadata) else { continue };
        if temporary.is_none() && (1..=CHUNK_BYTES_MAX as u64).contains(&metadata.len()) {
            entries.push(SpoolEntry {
                name,
                disk_bytes: metadata.len().next_multiple_of(BLOCK_BYTES),
            });
        } else if let Err(error) = fs::remove_file(file.path()) {
            tracing::warn!(%error, "cannot delete an incomplete chunk from the recording spool");
        }
    }
    Ok(entries)
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in crate::call_recording) fn chunk(from_ms: u64, bytes: usize) -> EncryptedChunk {
        let name = ChunkName { tenant: 1, recording: 2, from_ms, capture: 3, sequence: 4 };
        let object = vec![from_ms as u8; bytes].into();
        EncryptedChunk { name, object, until_ms: from_ms + 1, is_last: false, dropped: Vec::new() }
    }

    fn open(folder: &Path, limit_bytes: u64) -> Spool {
        Spool::open(folder, limit_bytes, Arc::new(GatewayMetrics::new())).unwrap()
    }

    #[tokio::test]
    async fn reopened_spool_has_its_complete_chunks_oldest_first() {
        let folder = tempfile::tempdir().unwrap();
        let spool = open(folder.path(), 1 << 20);
        for from_ms in [7, 5, 6] {
            spool.enqueue(spool.write(&chunk(from_ms, 5_000)).await.unwrap());
        }
        let empty = spool.path(&chunk(1, 0).name);
        let temporary = spool.path(&chunk(2, 0).name).with_extension("tmp");
        let foreign = folder.path().join("notes.tmp");
        for (path, contents) in [(&empty, ""), (&temporary, "half"), (&foreign, "keep")] {
            fs::write(path, contents).unwrap();
        }
        let spool = open(folder.path(), 1 << 20);
        assert_eq!(spool.metrics.recording.spool_bytes.get(), 3 * 8_192);
        assert_eq!([&empty, &temporary, &foreign].map(|path| path.exists()), [false, false, true]);
        for (entry, octet) in spool.take(9).await.into_iter().zip([5_u8, 6, 7]) {
            assert_eq!(spool.read(&entry).await.unwrap(), vec![octet; 5_000]);
            spool.remove(entry).await;
        }
        assert!(spool.is_empty() && open(folder.path(), 1 << 20).is_empty());
    }

    #[tokio::test]
    async fn full_spool_refuses_audio_but_takes_a_final_report() {
        let folder = tempfile::tempdir().unwrap();
        let spool = open(folder.path(), 32 * BLOCK_BYTES);
        let first = spool.write(&chunk(1, 31 * BLOCK_BYTES as usize)).await.unwrap();
        assert!(spool.write(&chunk(2, 100)).await.is_err());
        let report = |from_ms| EncryptedChunk { until_ms: from_ms, ..chunk(from_ms, 100) };
        assert!(spool.write(&report(3)).await.is_ok());
        assert!(spool.write(&report(4)).await.is_err());
        spool.remove(first).await;
        assert!(spool.write(&chunk(2, 100)).await.is_ok());
    }

    #[tokio::test]
    async fn failed_write_frees_its_space() {
        let folder = tempfile::tempdir().unwrap();
        let spool = open(folder.path(), 1 << 20);
        folder.close().unwrap();
        assert!(spool.write(&chunk(1, 100)).await.is_err() && spool.is_empty());
    }
}
