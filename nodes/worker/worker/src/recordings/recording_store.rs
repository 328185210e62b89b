//! Reads, writes and deletes the objects in the recording store, each request within a time limit.

mod chunks;
mod location;
mod markers;
mod message_objects;
mod probes;
mod shared_objects;
mod small_objects;
mod store_health;

use std::{ops::Range, sync::Arc, time::Duration};

use anyhow::Context as _;
use object_storage::{Environment, NetworkSettings, ObjectLock};
use object_store::{Error, MultipartUpload, ObjectStoreExt as _, path::Path};
use prometheus_client::metrics::counter::Counter;
use recording::FileName;
use tokio::{runtime::Handle, time::timeout};

use self::location::Location;
pub(super) use self::{
    chunks::{ChunkFolder, StoredChunk},
    message_objects::EncryptedMessageObjects,
    shared_objects::{StoredSharedObject, StoredSlice},
    store_health::StoreHealth,
};
use super::RecordingError;

/// The time limit for reading a part of a file. It is below the 15 seconds that a node allows for a
/// playback task, so that the user learns that the store is the cause.
const PLAYBACK_TIMEOUT: Duration = Duration::from_secs(12);
/// The time limit for a listing, a part of an upload or a batch of deletions.
const BULK_TIMEOUT: Duration = Duration::from_secs(120);
/// The size of the parts of a long file. S3 requires at least 5 MiB.
pub(super) const PART_BYTES: usize = 5 << 20;
/// The longest text of the store's own error message that is passed on.
const ERROR_CHARS_MAX: usize = 400;

/// A client for the recording store.
pub(super) struct RecordingStore {
    main: Location,
    /// The separate store for chunks, if there is one.
    chunk_store: Option<Location>,
    pub(super) objects_written: Counter,
    pub(super) health: Arc<StoreHealth>,
}

/// A file that is being written. It appears in the store only when it is finished.
pub(super) struct FileUpload<'a> {
    store: &'a RecordingStore,
    path: Path,
    buffer: Vec<u8>,
    /// The multipart upload, once the file has outgrown one part.
    parts: Option<Box<dyn MultipartUpload>>,
}

impl RecordingStore {
    /// Opens the stores, each at a URL or in a folder.
    pub(super) fn open(
        location: &str,
        chunk_location: Option<&str>,
        environment: &Environment,
        network: NetworkSettings<'_>,
    ) -> anyhow::Result<Self> {
        let open = |location| Location::open(location, environment.clone(), network);
        let main = open(location).context("invalid --recording-store")?;
        let chunk_store = chunk_location.map(open).transpose();
        let chunk_store = chunk_store.context("invalid --recording-chunk-store")?;
        Ok(Self { main, chunk_store, objects_written: Counter::default(), health: Arc::default() })
    }

    #[cfg(test)]
    pub(super) fn with_client(
        objects: Arc<dyn object_store::ObjectStore>,
        folder: std::path::PathBuf,
    ) -> Self {
        let main = Location::in_folder(objects, folder);
        Self {
            main,
            chunk_store: None,
            objects_written: Counter::default(),
            health: Arc::default(),
        }
    }

    pub(super) fn set_health(&mut self, health: StoreHealth) {
        self.health = Arc::new(health);
        for location in self.chunk_store.iter_mut().chain([&mut self.main]) {
            location.health = Arc::clone(&self.health);
        }
    }

    /// Starts to write a file.
    pub(super) fn upload(&self, name: &FileName) -> FileUpload<'_> {
        let path = Path::from(name.to_string());
        FileUpload { store: self, path, buffer: Vec::new(), parts: None }
    }

    /// Reads a part of a file, or returns `None` if the file is missing. The part of a truncated
    /// file is shorter than the range.
    pub(super) async fn read_file(
        &self,
        name: &FileName,
        range: Range<u64>,
    ) -> Result<Option<Vec<u8>>, RecordingError> {
        let path = Path::from(name.to_string());
        let reading = self.main.read_range(&path, range);
        self.read("read from", PLAYBACK_TIMEOUT, reading).await
    }

    /// Deletes a file if it exists, or returns the lock that prevents it.
    pub(super) async fn delete_file(
        &self,
        name: &FileName,
    ) -> Result<Option<ObjectLock>, RecordingError> {
        self.delete_object(&name.to_string()).await
    }

    /// Deletes any object with all of its versions, or returns the lock that prevents it.
    pub(super) async fn delete_object(
        &self,
        name: &str,
    ) -> Result<Option<ObjectLock>, RecordingError> {
        Ok(self.main.delete_object(name).await?.lock)
    }

    /// Deletes a batch of a folder's objects, in the main store and in that for chunks.
    pub(super) async fn delete_folder(
        &self,
        name: &str,
    ) -> Result<object_storage::Deletion, RecordingError> {
        let mut total = self.main.delete_folder(name).await?;
        if let Some(chunk_store) = &self.chunk_store {
            let deletion = chunk_store.delete_folder(name).await?;
            (total.count, total.lock) =
                (total.count + deletion.count, total.lock.or(deletion.lock));
        }
        Ok(total)
    }

    /// Deletes what a versioned bucket has kept of an object's earlier contents.
    pub(super) async fn delete_noncurrent_versions(
        &self,
        name: &str,
    ) -> Result<Option<ObjectLock>, RecordingError> {
        Ok(self.main.delete_noncurrent_versions(name).await?.lock)
    }

    /// Runs a request that reads or lists, and records its outcome.
    async fn read<T>(
        &self,
        verb: &str,
        limit: Duration,
        reading: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, RecordingError> {
        self.health.require_right_store()?;
        let result = request(verb, limit, reading).await;
        self.health.record_read(result.as_ref().err());
        self.confirm_mounts(result?).await
    }

    pub(super) async fn confirm_mounts<T>(&self, result: T) -> Result<T, RecordingError> {
        self.main.confirm_mount().await?;
        if let Some(chunk_store) = &self.chunk_store {
            chunk_store.confirm_mount().await?;
        }
        Ok(result)
    }

    /// Runs a request that writes, and records its outcome.
    async fn write<T>(
        &self,
        limit: Duration,
        writing: impl Future<Output = Result<T, Error>>,
    ) -> Result<T, RecordingError> {
        self.health.require_right_store()?;
        let result = request("write to", limit, writing).await;
        self.health.record_write(result.as_ref().err());
        self.confirm_mounts(result?).await
    }
}

impl FileUpload<'_> {
    /// Appends to the file, and uploads the parts that are complete.
    pub(super) async fn write(&mut self, bytes: &[u8]) -> Result<(), RecordingError> {
        self.buffer.extend_from_slice(bytes);
        // Some stores require all parts except the last to have the same size.
        while self.buffer.len() > PART_BYTES {
            let rest = self.buffer.split_off(PART_BYTES);
            let part = std::mem::replace(&mut self.buffer, rest);
            let parts = match &mut self.parts {
                Some(parts) => parts,
                none @ None => {
                    let starting = self.store.main.objects.put_multipart(&self.path);
                    none.insert(self.store.write(BULK_TIMEOUT, starting).await?)
                }
            };
            self.store.write(BULK_TIMEOUT, parts.put_part(part.into())).await?;
        }
        Ok(())
    }

    pub(super) async fn finish(mut self) -> Result<(), RecordingError> {
        let rest = std::mem::take(&mut self.buffer).into();
        match &mut self.parts {
            None => {
                self.store
                    .write(BULK_TIMEOUT, self.store.main.objects.put(&self.path, rest))
                    .await?
            }
            Some(parts) => {
                self.store.write(BULK_TIMEOUT, parts.put_part(rest)).await?;
                self.store.write(BULK_TIMEOUT, parts.complete()).await?
            }
        };
        self.parts = None;
        self.store.objects_written.inc();
        Ok(())
    }
}

impl Drop for FileUpload<'_> {
    /// Aborts an unfinished multipart upload, whose parts the store would otherwise keep.
    fn drop(&mut self) {
        if let (Some(mut parts), Ok(runtime)) = (self.parts.take(), Handle::try_current()) {
            runtime.spawn(async move { timeout(BULK_TIMEOUT, parts.abort()).await });
        }
    }
}

/// Runs a request, and describes its failure. `verb` completes "cannot ... the recording store".
async fn request<T>(
    verb: &str,
    limit: Duration,
    request: impl Future<Output = Result<T, Error>>,
) -> Result<T, RecordingError> {
    match timeout(limit, request).await {
        Ok(Ok(result)) => Ok(result),
        Ok(Err(error)) => Err(store_error(verb, &mtls::describe_transport_error(&error))),
        Err(_) => Err(timeout_error(verb, limit)),
    }
}

fn timeout_error(verb: &str, limit: Duration) -> RecordingError {
    store_error(verb, &format!("no answer within {} s", limit.as_secs()))
}

fn store_error(verb: &str, cause: &str) -> RecordingError {
    let cause: String = cause.chars().take(ERROR_CHARS_MAX).collect();
    RecordingError::Temporary(format!(
        "cannot {verb} the recording store ({cause}); check that the worker's --recording-store is \
         reachable, has free space and permits this"
    ))
}
