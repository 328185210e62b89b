//! Lists, reads and writes manifests, deletion markers and keys.

use std::time::Duration;

use futures::{StreamExt as _, TryStreamExt as _};
use object_store::{Error, ObjectStoreExt as _, path::Path};

use super::{BULK_TIMEOUT, RecordingError, RecordingStore};

/// The time limit for one request. A user may be waiting, and should learn that the store is the cause.
const TIMEOUT: Duration = Duration::from_secs(10);
/// The size above which an object cannot be a manifest.
const OBJECT_BYTES_MAX: u64 = 64 << 20;
/// The most objects that are listed in the folder of a recording or of a tenant's keys.
const OBJECTS_MAX: usize = 10_000;

impl RecordingStore {
    /// Returns the names of the objects in a small folder.
    pub(in crate::recordings) async fn list_objects(
        &self,
        folder: &str,
    ) -> Result<Vec<String>, RecordingError> {
        let listing = self.main.objects.list(Some(&Path::from(folder)));
        let names = listing.map_ok(|object| object.location.to_string()).take(OBJECTS_MAX);
        self.read("list", TIMEOUT, names.try_collect()).await
    }

    /// Returns the names of a folder's subfolders, in order.
    pub(in crate::recordings) async fn list_folders(
        &self,
        folder: &str,
    ) -> Result<Vec<String>, RecordingError> {
        let prefix = Path::from(folder);
        let listing =
            self.read("list", BULK_TIMEOUT, self.main.objects.list_with_delimiter(Some(&prefix)));
        let mut names: Vec<String> =
            listing.await?.common_prefixes.iter().map(Path::to_string).collect();
        names.sort_unstable();
        Ok(names)
    }

    /// Reads an object, or returns `None` if it is missing. One that is too large reads as empty,
    /// and so as damaged.
    pub(in crate::recordings) async fn read_object(
        &self,
        name: &str,
    ) -> Result<Option<Vec<u8>>, RecordingError> {
        let reading = async {
            match self.main.objects.get(&Path::from(name)).await {
                Ok(found) if found.meta.size > OBJECT_BYTES_MAX => Ok(Some(Vec::new())),
                Ok(found) => Ok(Some(found.bytes().await?.into())),
                Err(Error::NotFound { .. }) => Ok(None),
                Err(error) => Err(error),
            }
        };
        self.read("read from", TIMEOUT, reading).await
    }

    /// Returns true if the store has an object.
    pub(in crate::recordings) async fn has_object(
        &self,
        name: &str,
    ) -> Result<bool, RecordingError> {
        let asking = async {
            match self.main.objects.head(&Path::from(name)).await {
                Ok(_) => Ok(true),
                Err(Error::NotFound { .. }) => Ok(false),
                Err(error) => Err(error),
            }
        };
        self.read("read from", TIMEOUT, asking).await
    }

    /// Creates or replaces an object atomically.
    pub(in crate::recordings) async fn write_object(
        &self,
        name: &str,
        contents: Vec<u8>,
    ) -> Result<(), RecordingError> {
        let path = Path::from(name);
        self.write(TIMEOUT, self.main.objects.put(&path, contents.into())).await?;
        self.objects_written.inc();
        Ok(())
    }
}
