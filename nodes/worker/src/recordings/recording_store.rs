//! Reads, writes and deletes the objects in the recording store, each request within a time limit.

mod small_objects;

use std::{io::ErrorKind, ops::Range, path::PathBuf, sync::Arc, time::Duration};

use anyhow::Context as _;
use futures::{StreamExt as _, TryStreamExt as _, future::ready, stream};
use object_storage::{NetworkSettings, open_url_or_folder, process_environment};
use object_store::{
    Error, MultipartUpload, ObjectMeta, ObjectStore, ObjectStoreExt as _, local::LocalFileSystem,
    path::Path, prefix::PrefixStore,
};
use recording::{CHUNK_BYTES_MAX, ChunkName, FileName};
use tokio::{runtime::Handle, time::timeout};

use super::RecordingError;

/// The time limit for reading a chunk.
const READ_TIMEOUT: Duration = Duration::from_secs(25);
/// The time limit for reading a part of a file. It is below the 15 seconds that a node allows for a
/// playback task, so that the user learns that the store is the cause.
const PLAYBACK_TIMEOUT: Duration = Duration::from_secs(12);
/// The time limit for a listing, a part of an upload or a batch of deletions.
const BULK_TIMEOUT: Duration = Duration::from_secs(120);
/// The size of the parts of a long file. S3 requires at least 5 MiB.
pub(super) const PART_BYTES: usize = 5 << 20;
/// The most chunks of one recording that are listed. A call of 24 hours has 43,200.
const CHUNKS_MAX: usize = 200_000;
/// The number of objects that one request to S3 can delete.
const DELETION_BATCH: usize = 1_000;
/// The longest text of the store's own error message that is passed on.
const ERROR_CHARS_MAX: usize = 400;

/// A client for the recording store.
pub(super) struct RecordingStore {
    objects: Arc<dyn ObjectStore>,
    /// If the store is a folder, its path. A writer that is killed leaves a temporary file there,
    /// which `objects` neither lists nor deletes.
    folder: Option<PathBuf>,
}

/// A chunk as the store lists it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct StoredChunk {
    pub(super) name: ChunkName,
    pub(super) size_bytes: u64,
    pub(super) modified_ms: i64,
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
    /// Opens the store at a URL or in a folder, which it creates if necessary.
    pub(super) fn open(location: &str, network: NetworkSettings<'_>) -> anyhow::Result<Self> {
        let (objects, root) = open_url_or_folder(location, process_environment(), network)
            .context("invalid --recording-store")?;
        if location.contains("://") && !location.starts_with("file:") {
            return Ok(Self { objects: Arc::new(PrefixStore::new(objects, root)), folder: None });
        }
        let folder = LocalFileSystem::new().path_to_filesystem(&root);
        let folder = folder.context("invalid --recording-store")?;
        let context = || format!("cannot use the folder {} as --recording-store", folder.display());
        std::fs::create_dir_all(&folder).with_context(context)?;
        // A file must survive a power failure before its chunks are deleted.
        let objects = LocalFileSystem::new_with_prefix(&folder).with_context(context)?;
        Ok(Self { objects: Arc::new(objects.with_fsync(true)), folder: Some(folder) })
    }

    #[cfg(test)]
    pub(super) fn with_client(objects: Arc<dyn ObjectStore>, folder: PathBuf) -> Self {
        Self { objects, folder: Some(folder) }
    }

    /// Returns the IDs of a tenant's recordings that have a folder of chunks.
    pub(super) async fn recordings_with_chunks(
        &self,
        tenant: u32,
    ) -> Result<Vec<u64>, RecordingError> {
        let prefix = Path::from(ChunkName::tenant_prefix(tenant));
        let listing = self.objects.list_with_delimiter(Some(&prefix));
        let folders = request("list", BULK_TIMEOUT, listing).await?.common_prefixes;
        let ids = folders.iter().filter_map(|it| ChunkName::parse_recording_prefix(it.as_ref()));
        Ok(ids.map(|(_, recording)| recording).collect())
    }

    /// Returns a recording's chunks in the order of their names.
    pub(super) async fn list_chunks(
        &self,
        tenant: u32,
        recording: u64,
    ) -> Result<Vec<StoredChunk>, RecordingError> {
        let prefix = Path::from(ChunkName::recording_prefix(tenant, recording));
        let chunk = |object: ObjectMeta| {
            let name = ChunkName::parse(object.location.as_ref());
            let (size_bytes, modified_ms) = (object.size, object.last_modified.timestamp_millis());
            ready(Ok(name.map(|name| StoredChunk { name, size_bytes, modified_ms })))
        };
        let listing = self.objects.list(Some(&prefix)).try_filter_map(chunk).take(CHUNKS_MAX);
        let mut chunks: Vec<_> = request("list", BULK_TIMEOUT, listing.try_collect()).await?;
        chunks.sort_unstable();
        Ok(chunks)
    }

    /// Reads a chunk. An object that is too large for a chunk reads as empty, and so as damaged.
    pub(super) async fn read_chunk(&self, name: ChunkName) -> Result<Vec<u8>, RecordingError> {
        let reading = async {
            let found = self.objects.get(&Path::from(name.to_string())).await?;
            match found.meta.size > CHUNK_BYTES_MAX as u64 {
                true => Ok(Vec::new()),
                false => Ok(found.bytes().await?.into()),
            }
        };
        request("read from", READ_TIMEOUT, reading).await
    }

    /// Deletes everything in a recording's folder of chunks, and returns the number of objects.
    pub(super) async fn delete_chunks(
        &self,
        tenant: u32,
        recording: u64,
    ) -> Result<usize, RecordingError> {
        let prefix = ChunkName::recording_prefix(tenant, recording);
        let listing = self.objects.list(Some(&Path::from(prefix.as_str())));
        let listing = listing.map_ok(|object| object.location).take(CHUNKS_MAX);
        let paths: Vec<Path> = request("list", BULK_TIMEOUT, listing.try_collect()).await?;
        for batch in paths.chunks(DELETION_BATCH) {
            self.delete(batch.to_vec()).await?;
        }
        if let Some(folder) = &self.folder {
            ignore_missing(tokio::fs::remove_dir_all(folder.join(prefix)).await)?;
        }
        Ok(paths.len())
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
        let (path, start) = (Path::from(name.to_string()), range.start);
        let reading = async {
            match self.objects.get_range(&path, range).await {
                Ok(bytes) => Ok(Some(bytes.into())),
                Err(Error::NotFound { .. }) => Ok(None),
                // Stores have no error of their own for a range that starts after the end.
                Err(error) => match self.objects.head(&path).await {
                    Ok(object) if object.size <= start => Ok(Some(Vec::new())),
                    _ => Err(error),
                },
            }
        };
        request("read from", PLAYBACK_TIMEOUT, reading).await
    }

    /// Deletes a file if it exists.
    pub(super) async fn delete_file(&self, name: &FileName) -> Result<(), RecordingError> {
        self.delete_object(&name.to_string()).await
    }

    /// Deletes any object if it exists.
    pub(super) async fn delete_object(&self, name: &str) -> Result<(), RecordingError> {
        self.delete(vec![Path::from(name)]).await?;
        let Some(folder) = &self.folder else { return Ok(()) };
        // The temporary file of an interrupted writer has the first number.
        ignore_missing(tokio::fs::remove_file(folder.join(format!("{name}#1"))).await)
    }

    async fn delete(&self, paths: Vec<Path>) -> Result<(), RecordingError> {
        let mut results = self.objects.delete_stream(stream::iter(paths).map(Ok).boxed());
        let deleting = async {
            while let Some(result) = results.next().await {
                match result {
                    Ok(_) | Err(Error::NotFound { .. }) => {}
                    Err(error) => return Err(error),
                }
            }
            Ok(())
        };
        request("delete from", BULK_TIMEOUT, deleting).await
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
                    let starting = self.store.objects.put_multipart(&self.path);
                    none.insert(request("write to", BULK_TIMEOUT, starting).await?)
                }
            };
            request("write to", BULK_TIMEOUT, parts.put_part(part.into())).await?;
        }
        Ok(())
    }

    pub(super) async fn finish(mut self) -> Result<(), RecordingError> {
        let rest = std::mem::take(&mut self.buffer).into();
        match &mut self.parts {
            None => {
                request("write to", BULK_TIMEOUT, self.store.objects.put(&self.path, rest)).await?
            }
            Some(parts) => {
                request("write to", BULK_TIMEOUT, parts.put_part(rest)).await?;
                request("write to", BULK_TIMEOUT, parts.complete()).await?
            }
        };
        self.parts = None;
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
        Err(_) => Err(store_error(verb, &format!("no answer within {} s", limit.as_secs()))),
    }
}

fn ignore_missing(removal: std::io::Result<()>) -> Result<(), RecordingError> {
    match removal {
        Err(error) if error.kind() != ErrorKind::NotFound => {
            Err(store_error("delete from", &error.to_string()))
        }
        _ => Ok(()),
    }
}

fn store_error(verb: &str, cause: &str) -> RecordingError {
    let cause: String = cause.chars().take(ERROR_CHARS_MAX).collect();
    RecordingError::Temporary(format!(
        "cannot {verb} the recording store ({cause}); check that the worker's --recording-store is \
         reachable, has free space and permits this"
    ))
}
