//! Lists, reads and deletes chunks.
//!
//! With a separate chunk store, the main store is searched too, because gateways get the setting one
//! at a time and a recording may have chunks in both.

use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _};
use object_storage::{Deletion, ObjectLock};
use object_store::{Error, ObjectMeta, ObjectStoreExt as _, path::Path};
use recording::{CHUNK_BYTES_MAX, ChunkName, SharedObjectName, SliceKeyName};

use super::{BULK_TIMEOUT, Location, RecordingError, RecordingStore, StoredSlice};

/// The time limit for reading a chunk.
pub(super) const READ_TIMEOUT: Duration = Duration::from_secs(25);
/// The most chunks of one recording that are listed. A call of 24 hours has 43,200.
const CHUNKS_MAX: usize = 200_000;

/// A chunk in the store.
#[derive(Debug, Clone)]
pub(in crate::recordings) struct StoredChunk {
    pub(in crate::recordings) name: ChunkName,
    pub(in crate::recordings) size_bytes: u64,
    pub(in crate::recordings) modified_ms: i64,
    /// Where the chunk is, unless it has an object of its own.
    pub(in crate::recordings) slice: Option<StoredSlice>,
}

/// What a recording's folder of chunks holds, in the order of the names.
#[derive(Default)]
pub(in crate::recordings) struct ChunkFolder {
    pub(in crate::recordings) chunks: Vec<StoredChunk>,
    pub(in crate::recordings) slice_keys: Vec<SliceKeyName>,
}

/// The subfolders of a tenant's folder of chunks.
#[derive(Default)]
pub(in crate::recordings) struct TenantFolders {
    /// The IDs of the recordings that have chunks or slice keys, in order.
    pub(in crate::recordings) recordings: Vec<u64>,
    pub(in crate::recordings) has_shared_objects: bool,
}

impl RecordingStore {
    pub(in crate::recordings) async fn list_chunk_folders(
        &self,
        tenant: u32,
    ) -> Result<TenantFolders, RecordingError> {
        let prefix = Path::from(ChunkName::tenant_prefix(tenant));
        let shared = Path::from(SharedObjectName::tenant_prefix(tenant));
        let mut found = TenantFolders::default();
        for location in self.chunk_locations() {
            let listing = location.objects.list_with_delimiter(Some(&prefix));
            let folders = self.read("list", BULK_TIMEOUT, listing).await?.common_prefixes;
            let ids =
                folders.iter().filter_map(|it| ChunkName::parse_recording_prefix(it.as_ref()));
            found.recordings.extend(ids.map(|(_, recording)| recording));
            found.has_shared_objects |= folders.contains(&shared);
        }

        found.recordings.sort_unstable();
        found.recordings.dedup();
        Ok(found)
    }

    /// Lists a recording's folder. It does not look into shared objects.
    pub(in crate::recordings) async fn list_chunks(
        &self,
        tenant: u32,
        recording: u64,
    ) -> Result<ChunkFolder, RecordingError> {
        let prefix = Path::from(ChunkName::recording_prefix(tenant, recording));
        let mut folder = ChunkFolder::default();
        for location in self.chunk_locations() {
            let listing = location.objects.list(Some(&prefix)).take(CHUNKS_MAX);
            let objects: Vec<ObjectMeta> =
                self.read("list", BULK_TIMEOUT, listing.try_collect()).await?;
            for object in objects {
                let (size_bytes, modified_ms) =
                    (object.size, object.last_modified.timestamp_millis());
                let chunk = |name| StoredChunk { name, size_bytes, modified_ms, slice: None };
                folder.chunks.extend(ChunkName::parse(object.location.as_ref()).map(chunk));
                folder.slice_keys.extend(SliceKeyName::parse(object.location.as_ref()));
            }
        }

        folder.chunks.sort_unstable_by_key(|it| (it.name, it.size_bytes, it.modified_ms));
        folder.chunks.dedup_by_key(|chunk| chunk.name);
        folder.slice_keys.sort_unstable();
        folder.slice_keys.dedup();
        Ok(folder)
    }

    /// Reads a chunk from its own object or from a shared one.
    pub(in crate::recordings) async fn read_chunk(
        &self,
        chunk: &StoredChunk,
    ) -> Result<Vec<u8>, RecordingError> {
        match &chunk.slice {
            Some(slice) => self.read_slice(chunk, slice).await,
            None => self.read_from_chunk_folder(&chunk.name.to_string()).await,
        }
    }

    /// Reads a chunk's own object or a slice key. One that is too large reads as empty, and so as damaged.
    pub(in crate::recordings) async fn read_from_chunk_folder(
        &self,
        name: &str,
    ) -> Result<Vec<u8>, RecordingError> {
        let path = Path::from(name);
        let reading = async {
            let first = self.chunk_store.as_ref().unwrap_or(&self.main);
            let found = match first.objects.get(&path).await {
                Err(Error::NotFound { .. }) if self.chunk_store.is_some() => {
                    self.main.objects.get(&path).await?
                }
                found => found?,
            };
            match found.meta.size > CHUNK_BYTES_MAX as u64 {
                true => Ok(Vec::new()),
                false => Ok(found.bytes().await?.into()),
            }
        };
        self.read("read from", READ_TIMEOUT, reading).await
    }

    /// Deletes everything in a recording's folder of chunks. Without their keys, its slices in shared
    /// objects can no longer be read.
    pub(in crate::recordings) async fn delete_chunks(
        &self,
        tenant: u32,
        recording: u64,
    ) -> Result<Deletion, RecordingError> {
        let prefix = ChunkName::recording_prefix(tenant, recording);
        let mut total = Deletion::default();
        for location in self.chunk_locations() {
            let deletion = location.delete_folder(&prefix).await?;
            total.count += deletion.count;
            total.lock = ObjectLock::earliest(total.lock, deletion.lock);
        }
        Ok(total)
    }

    pub(super) fn chunk_locations(&self) -> impl Iterator<Item = &Location> {
        self.chunk_store.iter().chain([&self.main])
    }
}
