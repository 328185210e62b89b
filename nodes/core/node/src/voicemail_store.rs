//! Reads and writes voicemail audio in the object store, through workers. Each object is named by
//! its SHA-256. The `voicemail_store` module of the crate `worker` describes the store's layout.

use std::collections::BTreeSet;

use api_types::worker_tasks::{DeleteObject, GetObject, ListObjects, PutObject};
use audio::audio_hash;
use cluster_version::Feature;
use proto::v1::{ObjectList, ObjectTask};

use crate::{
    directory::Directory,
    task_dispatcher::{TaskDispatcher, WorkerTaskError},
};

/// A client for the object store that holds voicemail audio.
#[derive(Clone)]
pub struct VoicemailObjectStore(pub(crate) TaskDispatcher);

/// The folder of the object store in which a cluster keeps its voicemail audio. It is the cluster's
/// ID, or an empty string for the store's top-level folder.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ObjectStorePrefix(String);

impl ObjectStorePrefix {
    /// The store's top-level folder, which earlier releases wrote to.
    pub const SHARED: Self = Self(String::new());

    /// Returns the part of the object store that this cluster uses, or `None` before the cluster is
    /// bootstrapped.
    pub fn of(directory: &Directory) -> Option<Self> {
        let cluster = directory.identity()?.cluster.clone();
        let has_folder = Feature::VoicemailStoreFolder.is_enabled(directory.cluster_version());
        Some(Self(if has_folder { cluster } else { String::new() }))
    }

    fn object(&self, name: &str) -> ObjectTask {
        ObjectTask { cluster: self.0.clone(), name: name.to_owned(), ..ObjectTask::default() }
    }
}

/// A listing of the voicemail audio objects under one cluster's prefix in the object store.
pub struct VoicemailObjectListing(ObjectList);

impl VoicemailObjectStore {
    /// Returns whether the cluster stores voicemail in an object store.
    pub fn is_enabled(&self) -> bool {
        self.0.uses_object_store()
    }

    /// Reads voicemail audio from the cluster's prefix in the object store, falling back to the
    /// store's top-level folder. Returns `None` if the audio is missing or corrupt, or the store
    /// fails.
    pub(crate) async fn read(
        &self,
        prefix: &ObjectStorePrefix,
        object_name: &str,
    ) -> Option<Vec<u8>> {
        match self.0.run(GetObject(prefix.object(object_name))).await {
            Ok(found) => return found.filter(|bytes| audio_hash(bytes) == object_name),
            Err(WorkerTaskError::TimedOut) => {
                tracing::warn!("reading from the voicemail store timed out");
            }
            Err(error) => tracing::warn!(%error, "cannot read audio from the voicemail store"),
        }
        None
    }

    /// Stores voicemail audio under the given prefix.
    pub async fn write(
        &self,
        prefix: &ObjectStorePrefix,
        object_name: &str,
        bytes: Vec<u8>,
    ) -> Result<(), WorkerTaskError> {
        self.0.run(PutObject(ObjectTask { data: bytes.into(), ..prefix.object(object_name) })).await
    }

    /// Deletes voicemail audio under the given prefix in the object store. It does not fall back to
    /// the top-level folder, whose files another cluster may need.
    pub async fn remove(
        &self,
        prefix: &ObjectStorePrefix,
        object_name: &str,
    ) -> Result<(), WorkerTaskError> {
        self.0.run(DeleteObject(prefix.object(object_name))).await
    }

    /// Lists the objects under the given prefix.
    pub async fn list(
        &self,
        prefix: &ObjectStorePrefix,
    ) -> Result<VoicemailObjectListing, WorkerTaskError> {
        self.0.run(ListObjects(prefix.object(""))).await.map(VoicemailObjectListing)
    }
}

impl VoicemailObjectListing {
    /// Returns the names of the objects.
    pub fn names(&self) -> BTreeSet<String> {
        self.0.modified_ms.keys().cloned().collect()
    }

    /// Returns the objects that are not in `wanted` and were written before `before_ms`.
    pub fn unreferenced(&self, wanted: &BTreeSet<String>, before_ms: i64) -> Vec<String> {
        let objects = self.0.modified_ms.iter();
        let old = objects.filter(|(name, at)| **at < before_ms && !wanted.contains(*name));
        old.map(|(name, _)| name.clone()).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_old_objects_without_a_voicemail_are_unreferenced() {
        let listing =
            VoicemailObjectListing(ObjectList { modified_ms: [("own".to_owned(), 5)].into() });
        assert!(listing.unreferenced(&listing.names(), i64::MAX).is_empty());
        assert!(listing.unreferenced(&BTreeSet::new(), 0).is_empty());
        assert_eq!(listing.unreferenced(&BTreeSet::new(), i64::MAX), ["own"]);
    }
}
