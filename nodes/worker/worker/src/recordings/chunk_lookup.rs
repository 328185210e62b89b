//! Finds a recording's chunks, in its own folder and in shared objects, with nothing but the store.
//!
//! The folder has a slice key for each capture that has used shared objects, and the key's name says
//! which objects those can be. The capture's last chunk lists the slices. If that chunk is missing,
//! as it is after a gateway's crash, the tables of those objects are read instead.

use std::{collections::BTreeMap, sync::Arc};

use futures::future::try_join_all;
use proto::v1::{RecordingChunk, RecordingSlice};
use recording::{ChunkDecryptor, ChunkName, SliceKey, SliceKeyName};
use sha2::{Digest as _, Sha256};

use super::{
    RecordingError, TaskContext,
    recording_store::{ChunkFolder, StoredChunk, StoredSharedObject, StoredSlice},
};

/// The number of tables that are read at a time.
const CONCURRENT_READS: usize = 16;

/// What a few requests reveal about a recording's chunks. It is enough to notice any change.
pub(super) struct ChunkListing {
    /// The chunks that have objects of their own, in order.
    own: Vec<StoredChunk>,
    shared: Vec<SharedCapture>,
}

/// A capture that has a slice key.
struct SharedCapture {
    key_name: SliceKeyName,
    key: Option<Arc<SliceKey>>,
    /// The slices that the gateway has tried to upload, if the capture's last chunk can be read.
    slices: Option<Vec<RecordingSlice>>,
    /// The existing objects that may have slices of the capture, by their number.
    objects: BTreeMap<u64, StoredSharedObject>,
}

impl ChunkListing {
    pub(super) async fn read(
        context: &TaskContext,
        recording: u64,
    ) -> Result<Self, RecordingError> {
        let store = &context.resources.store;
        let ChunkFolder { chunks, slice_keys } =
            store.list_chunks(context.task.tenant_number, recording).await?;

        let mut shared = Vec::new();
        for key_name in slice_keys {
            shared.push(SharedCapture::read(context, key_name, &chunks).await?);
        }
        Ok(Self { own: chunks, shared })
    }

    pub(super) fn is_empty(&self) -> bool {
        self.own.is_empty() && self.shared.iter().all(|capture| capture.objects.is_empty())
    }

    /// Returns true if a capture with a slice key has no readable last chunk.
    pub(super) fn lacks_last_chunk(&self) -> bool {
        self.shared.iter().any(|capture| capture.slices.is_none())
    }

    /// Adds everything to `hash` that changes when a chunk arrives, vanishes or is restored.
    pub(super) fn hash(&self, hash: &mut Sha256) {
        for StoredChunk { name, size_bytes, modified_ms, .. } in &self.own {
            hash.update(format!("{name} {size_bytes} {modified_ms}\n"));
        }
        for capture in &self.shared {
            // The hash is stored in the database, and reveals nothing about a random key.
            hash.update(capture.key.as_ref().map_or(&[][..], |key| key.as_bytes()));
            for StoredSharedObject { name, size_bytes, modified_ms, .. } in capture.objects.values()
            {
                hash.update(format!("{name} {size_bytes} {modified_ms}\n"));
            }
        }
    }

    /// Returns all chunks in the order of their names.
    pub(super) async fn chunks(
        &self,
        context: &TaskContext,
    ) -> Result<Vec<StoredChunk>, RecordingError> {
        let mut chunks = self.own.clone();
        for capture in &self.shared {
            let slices = match &capture.slices {
                Some(slices) => slices.clone(),
                None => capture.read_tables(context).await?,
            };
            chunks.extend(slices.iter().filter_map(|slice| capture.chunk(slice)));
        }

        // An upload that seemed to fail leaves a chunk in both forms. The stable sort keeps its own object.
        chunks.sort_by_key(|chunk| chunk.name);
        chunks.dedup_by_key(|chunk| chunk.name);
        Ok(chunks)
    }
}

impl SharedCapture {
    async fn read(
        context: &TaskContext,
        key_name: SliceKeyName,
        own: &[StoredChunk],
    ) -> Result<Self, RecordingError> {
        let store = &context.resources.store;
        let key = store.read_from_chunk_folder(&key_name.to_string()).await?;
        let latest = match own.iter().rfind(|chunk| chunk.name.capture == key_name.capture) {
            Some(chunk) => read(context, chunk).await?,
            None => None,
        };
        let slices = latest.filter(|chunk| chunk.is_last).map(|chunk| chunk.slices);

        let last = match &slices {
            Some(slices) => slices.iter().map(|slice| slice.object).max(),
            None => Some(u64::MAX),
        };
        let objects = match last {
            Some(last) => store.list_shared_objects_of(&key_name, last).await?,
            None => Vec::new(),
        };

        let objects = objects.into_iter().map(|object| (object.name.number, object)).collect();
        Ok(Self { key_name, key: SliceKey::from_bytes(&key).map(Arc::new), slices, objects })
    }

    /// Returns the capture's slices from the tables of its objects. A damaged table leaves a gap.
    async fn read_tables(
        &self,
        context: &TaskContext,
    ) -> Result<Vec<RecordingSlice>, RecordingError> {
        let resources = &context.resources;
        let objects: Vec<StoredSharedObject> = self.objects.values().copied().collect();
        let mut slices = Vec::new();
        for batch in objects.chunks(CONCURRENT_READS) {
            let reads: Vec<_> =
                batch.iter().map(|it| resources.store.read_slice_table(it)).collect();
            for table in try_join_all(reads).await? {
                resources.metrics.damaged_objects.inc_by(table.is_none().into());
                slices.extend(table.into_iter().flatten().filter(|slice| self.owns(slice)));
            }
        }
        Ok(slices)
    }

    fn owns(&self, slice: &RecordingSlice) -> bool {
        (slice.recording, slice.capture) == (self.key_name.recording, self.key_name.capture)
    }

    /// Returns the chunk in one of the capture's slices, unless its object has not arrived.
    fn chunk(&self, slice: &RecordingSlice) -> Option<StoredChunk> {
        let object = *self.objects.get(&slice.object)?;
        let name = ChunkName {
            tenant: object.name.tenant,
            recording: self.key_name.recording,
            from_ms: slice.from_ms,
            capture: self.key_name.capture,
            sequence: slice.sequence,
        };
        Some(StoredChunk {
            name,
            size_bytes: slice.length.into(),
            modified_ms: object.modified_ms,
            slice: Some(StoredSlice { object, offset: slice.offset.into(), key: self.key.clone() }),
        })
    }
}

/// Reads a chunk, or returns `None` if it cannot be decrypted.
pub(super) async fn read(
    context: &TaskContext,
    chunk: &StoredChunk,
) -> Result<Option<RecordingChunk>, RecordingError> {
    let object = context.resources.store.read_chunk(chunk).await?;
    Ok(ChunkDecryptor::new(context.keys()).decrypt(&chunk.name, &object).ok())
}
