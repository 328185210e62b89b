//! Lists, reads and deletes the objects that hold chunks of several recordings (ADR 0110).

use std::{ops::Range, sync::Arc, time::SystemTime};

use futures::{StreamExt as _, TryStreamExt as _, future::ready, stream::BoxStream};
use object_store::{Error, ObjectMeta, path::Path};
use proto::v1::RecordingSlice;
use recording::{
    ChunkName, SHARED_OBJECT_BYTES_MAX, SLICE_TABLE_BYTES_MAX, SharedObjectName, SliceKey,
    SliceKeyName, parse_slice_table,
};

use super::{
    BULK_TIMEOUT, Location, RecordingError, RecordingStore, StoredChunk, chunks::READ_TIMEOUT,
};

/// The most shared objects that one listing returns.
const OBJECTS_MAX: usize = 500_000;

/// A shared object as the store lists it.
#[derive(Debug, Clone, Copy)]
pub(in crate::recordings) struct StoredSharedObject {
    pub(in crate::recordings) name: SharedObjectName,
    pub(in crate::recordings) size_bytes: u64,
    pub(in crate::recordings) modified_ms: i64,
    is_in_main_store: bool,
}

/// The position of a chunk in a shared object.
#[derive(Debug, Clone)]
pub(in crate::recordings) struct StoredSlice {
    pub(in crate::recordings) object: StoredSharedObject,
    pub(in crate::recordings) offset: u64,
    /// The capture's key, or `None` if its object is damaged.
    pub(in crate::recordings) key: Option<Arc<SliceKey>>,
}

impl RecordingStore {
    /// Returns all of a tenant's shared objects.
    pub(in crate::recordings) async fn list_shared_objects(
        &self,
        tenant: u32,
    ) -> Result<Vec<StoredSharedObject>, RecordingError> {
        let prefix = Path::from(SharedObjectName::tenant_prefix(tenant));
        self.collect_shared_objects(|location| location.objects.list(Some(&prefix))).await
    }

    /// Returns the objects that may have slices of a capture, up to the number `last`.
    pub(in crate::recordings) async fn list_shared_objects_of(
        &self,
        key: &SliceKeyName,
        last: u64,
    ) -> Result<Vec<StoredSharedObject>, RecordingError> {
        let mut objects = Vec::new();
        for first in key.first_object_of_each_folder(last) {
            // A listing starts after its offset, which may be in the previous folder.
            let before =
                first.number.checked_sub(1).map(|number| SharedObjectName { number, ..first });
            let offset = before.filter(|it| it.folder() == first.folder());
            let prefix = Path::from(first.folder());
            let list = |location: &Location| match offset {
                Some(name) => {
                    location.objects.list_with_offset(Some(&prefix), &name.to_string().into())
                }
                None => location.objects.list(Some(&prefix)),
            };
            objects.extend(self.collect_shared_objects(list).await?);
        }

        objects.retain(|object| key.covers(&object.name) && object.name.number <= last);
        Ok(objects)
    }

    /// Returns the slice keys of all of a tenant's recordings.
    pub(in crate::recordings) async fn list_slice_keys(
        &self,
        tenant: u32,
    ) -> Result<Vec<SliceKeyName>, RecordingError> {
        let prefix = Path::from(ChunkName::tenant_prefix(tenant));
        let parse = |object: ObjectMeta| ready(Ok(SliceKeyName::parse(object.location.as_ref())));
        let mut keys = Vec::new();
        for location in self.chunk_locations() {
            let listing = location.objects.list(Some(&prefix)).try_filter_map(parse);
            keys.extend(self.read("list", BULK_TIMEOUT, listing.try_collect::<Vec<_>>()).await?);
        }
        Ok(keys)
    }

    /// Reads an object's table of slices, or returns `None` if it is damaged. An object that has been
    /// deleted since it was listed has no slices.
    pub(in crate::recordings) async fn read_slice_table(
        &self,
        object: &StoredSharedObject,
    ) -> Result<Option<Vec<RecordingSlice>>, RecordingError> {
        let start = object.size_bytes.saturating_sub(SLICE_TABLE_BYTES_MAX as u64);
        let end = self.read_shared_range(object, start..object.size_bytes).await?;
        Ok(end.map_or(Some(Vec::new()), |end| parse_slice_table(&object.name, &end)))
    }

    /// Reads a whole shared object, or returns `None` if it does not exist yet.
    pub(in crate::recordings) async fn read_shared_object(
        &self,
        name: &SharedObjectName,
    ) -> Result<Option<Vec<u8>>, RecordingError> {
        let path = Path::from(name.to_string());
        for location in self.chunk_locations() {
            let reading = location.read_range(&path, 0..SHARED_OBJECT_BYTES_MAX as u64);
            if let Some(object) = self.read("read from", READ_TIMEOUT, reading).await? {
                return Ok(Some(object));
            }
        }
        Ok(None)
    }

    /// Reads the chunk in a slice. A slice that cannot be decrypted reads as empty, and so as damaged.
    pub(super) async fn read_slice(
        &self,
        chunk: &StoredChunk,
        slice: &StoredSlice,
    ) -> Result<Vec<u8>, RecordingError> {
        let end = (slice.offset + chunk.size_bytes).min(SHARED_OBJECT_BYTES_MAX as u64);
        let bytes = self.read_shared_range(&slice.object, slice.offset..end).await?;
        let stored =
            slice.key.as_ref().zip(bytes).and_then(|(key, it)| key.decrypt(&chunk.name, &it));
        Ok(stored.unwrap_or_default())
    }

    /// Deletes a shared object with all of its versions. One that is locked stays in the listing.
    pub(in crate::recordings) async fn delete_shared_object(
        &self,
        object: &StoredSharedObject,
    ) -> Result<(), RecordingError> {
        self.location_of(object).delete_object(&object.name.to_string()).await.map(drop)
    }

    /// Removes the empty folders of shared objects, and the incomplete objects from before `before`.
    pub(in crate::recordings) async fn remove_shared_leftovers(
        &self,
        tenant: u32,
        before: SystemTime,
    ) {
        for location in self.chunk_locations() {
            location.remove_leftovers(&SharedObjectName::tenant_prefix(tenant), before).await;
        }
    }

    async fn collect_shared_objects(
        &self,
        list: impl Fn(&Location) -> BoxStream<'static, Result<ObjectMeta, Error>>,
    ) -> Result<Vec<StoredSharedObject>, RecordingError> {
        let mut objects = Vec::new();
        for location in self.chunk_locations() {
            let is_in_main_store = std::ptr::eq(location, &self.main);
            let parse = move |object: ObjectMeta| {
                let name = SharedObjectName::parse(object.location.as_ref());
                ready(Ok(name.map(|name| StoredSharedObject {
                    name,
                    size_bytes: object.size,
                    modified_ms: object.last_modified.timestamp_millis(),
                    is_in_main_store,
                })))
            };
            let listing = list(location).try_filter_map(parse).take(OBJECTS_MAX);
            objects.extend(self.read("list", BULK_TIMEOUT, listing.try_collect::<Vec<_>>()).await?);
        }
        Ok(objects)
    }

    async fn read_shared_range(
        &self,
        object: &StoredSharedObject,
        range: Range<u64>,
    ) -> Result<Option<Vec<u8>>, RecordingError> {
        // Stores refuse an empty range, which only a damaged object leads to.
        if range.is_empty() {
            return Ok(Some(Vec::new()));
        }
        let path = Path::from(object.name.to_string());
        self.read("read from", READ_TIMEOUT, self.location_of(object).read_range(&path, range))
            .await
    }

    fn location_of(&self, object: &StoredSharedObject) -> &Location {
        self.chunk_store.as_ref().filter(|_| !object.is_in_main_store).unwrap_or(&self.main)
    }
}
