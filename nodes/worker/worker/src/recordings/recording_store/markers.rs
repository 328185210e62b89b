//! Reads and writes the objects that identify the store. The caller sets the time limits.

use futures::TryStreamExt as _;
use health::store_markers;
use history_db::Database;
use object_store::{Error, ObjectStoreExt as _, PutPayload, path::Path};

use super::{Location, RecordingStore};

impl RecordingStore {
    /// Returns the oldest marker of each location, after writing one if there is none.
    pub(in crate::recordings) async fn own_markers(
        &self,
        database_id: &str,
    ) -> Result<Vec<String>, Error> {
        let mut markers = Vec::new();
        for is_chunk_store in [false, true] {
            let Some(location) = self.marked_location(is_chunk_store) else { continue };
            let folder = store_markers::folder(is_chunk_store, database_id);
            let found = list_markers(location, &folder).await?;

            // A bare folder must not become the store, but one that is mounted late has an older marker.
            let marker = match found.into_iter().chain(location.lost_marker().await).min() {
                Some(marker) => marker,
                None => {
                    let now_ms = history_db::clock::now_ms();
                    let marker = store_markers::new_path(&folder, now_ms, fastrand::u32(..));
                    location.objects.put(&Path::from(marker.as_str()), PutPayload::new()).await?;
                    marker
                }
            };
            location.remember_marker(&marker);
            markers.push(marker);
        }
        Ok(markers)
    }

    /// Returns every marker. A location has several if they were written at the same time.
    pub(in crate::recordings) async fn all_markers(
        &self,
        database_id: &str,
    ) -> Result<Vec<String>, Error> {
        let mut markers = Vec::new();
        for is_chunk_store in [false, true] {
            let Some(location) = self.marked_location(is_chunk_store) else { continue };
            let folder = store_markers::folder(is_chunk_store, database_id);
            markers.extend(list_markers(location, &folder).await?);
        }
        Ok(markers)
    }

    pub(in crate::recordings) async fn recall_markers(
        &self,
        database: &Database,
    ) -> Result<(), history_db::Error> {
        if let Some(chunk_store) = &self.chunk_store {
            chunk_store.recall_marker(database).await?;
        }
        self.main.recall_marker(database).await
    }

    pub(in crate::recordings) async fn note_markers(
        &self,
        database: &Database,
    ) -> Result<(), history_db::Error> {
        if let Some(chunk_store) = &self.chunk_store {
            chunk_store.note_marker(database).await?;
        }
        self.main.note_marker(database).await
    }

    /// Returns a marker that its location lacks.
    pub(in crate::recordings) async fn missing_marker(
        &self,
        markers: &[String],
    ) -> Result<Option<String>, Error> {
        for marker in markers {
            // Workers get a chunk store one after another.
            let Some(location) = self.marked_location(store_markers::is_in_chunk_store(marker))
            else {
                continue;
            };
            match location.objects.head(&Path::from(marker.as_str())).await {
                Err(Error::NotFound { .. }) => return Ok(Some(marker.clone())),
                found => found?,
            };
        }
        Ok(None)
    }

    const fn marked_location(&self, is_chunk_store: bool) -> Option<&Location> {
        if is_chunk_store { self.chunk_store.as_ref() } else { Some(&self.main) }
    }
}

async fn list_markers(location: &Location, folder: &str) -> Result<Vec<String>, Error> {
    let listing = location.objects.list(Some(&Path::from(folder)));
    listing.map_ok(|object| object.location.to_string()).try_collect().await
}
