//! One bucket or folder of the recording store.

use std::{
    fs,
    io::ErrorKind,
    ops::Range,
    path::PathBuf,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::SystemTime,
};

use anyhow::Context as _;
use history_db::Database;
use object_storage::{Deletion, Environment, NetworkSettings, Store, open_url_or_folder};
use object_store::{
    Error, ObjectStore, ObjectStoreExt as _, local::LocalFileSystem, path::Path,
    prefix::PrefixStore,
};
use tokio::{task::spawn_blocking, time::timeout};

use super::{BULK_TIMEOUT, RecordingError, StoreHealth, store_error, timeout_error};

pub(super) struct Location {
    /// The client for reading and writing. Its paths are relative to the location.
    pub(super) objects: Arc<dyn ObjectStore>,
    store: Store,
    /// If the location is a folder, its path. A writer that is killed leaves a temporary file there,
    /// which `objects` neither lists nor deletes.
    folder: Option<PathBuf>,
    /// The folder as the flag names it, under which the database has its marker. A link can be lost
    /// like a mount, so it is not resolved.
    folder_name: Option<String>,
    /// The marker that the folder has had. Nothing expires in a folder, so only a lost mount removes it.
    marker: Mutex<Option<String>>,
    /// The marker that the database is known to have for the folder.
    noted_marker: Mutex<Option<String>>,
    pub(super) health: Arc<StoreHealth>,
}

impl Location {
    /// Opens a URL or a folder, which it creates if necessary.
    pub(super) fn open(
        location: &str,
        environment: Environment,
        network: NetworkSettings<'_>,
    ) -> anyhow::Result<Self> {
        let store = open_url_or_folder(location, environment, network)?;
        if location.contains("://") && !location.starts_with("file:") {
            let objects = PrefixStore::new(Arc::clone(&store.objects), store.root.clone());
            return Ok(Self {
                objects: Arc::new(objects),
                store,
                folder: None,
                folder_name: None,
                marker: Mutex::default(),
                noted_marker: Mutex::default(),
                health: Arc::default(),
            });
        }

        let folder = LocalFileSystem::new().path_to_filesystem(&store.root)?;
        let context = || format!("cannot use the folder {}", folder.display());
        fs::create_dir_all(&folder).with_context(context)?;
        // A file must survive a power failure before its chunks are deleted.
        let objects = LocalFileSystem::new_with_prefix(&folder).with_context(context)?;

        let mut opened = Self::in_folder(Arc::new(objects.with_fsync(true)), folder);
        if !location.contains("://") {
            let named: PathBuf = std::path::absolute(location)?.components().collect();
            opened.folder_name = Some(named.to_string_lossy().into_owned());
        }
        Ok(opened)
    }

    pub(super) fn in_folder(objects: Arc<dyn ObjectStore>, folder: PathBuf) -> Self {
        let store = Store::unversioned(Arc::clone(&objects), Path::default());
        Self {
            objects,
            store,
            folder_name: Some(folder.to_string_lossy().into_owned()),
            folder: Some(folder),
            marker: Mutex::default(),
            noted_marker: Mutex::default(),
            health: Arc::default(),
        }
    }

    pub(super) fn remember_marker(&self, marker: &str) {
        *lock(&self.marker) = Some(marker.to_owned());
    }

    /// Expects the marker that the folder had before this worker started.
    pub(super) async fn recall_marker(&self, database: &Database) -> Result<(), history_db::Error> {
        let folder = self.folder_name.as_ref().filter(|_| lock(&self.noted_marker).is_none());
        if let Some(folder) = folder
            && let Some(marker) = database.folder_marker(folder).await?
        {
            *lock(&self.noted_marker) = Some(marker);
        }
        Ok(())
    }

    /// Notes the folder's marker for the workers that start later.
    pub(super) async fn note_marker(&self, database: &Database) -> Result<(), history_db::Error> {
        let marker = lock(&self.marker).clone();
        let is_new = marker != *lock(&self.noted_marker);
        if is_new
            && let (Some(folder), Some(marker)) = (&self.folder_name, marker)
            && database.set_folder_marker(folder, &marker).await?
        {
            *lock(&self.noted_marker) = Some(marker);
        }
        Ok(())
    }

    /// If the location is a folder that no longer has its marker, returns that.
    pub(super) async fn lost_marker(&self) -> Option<String> {
        let folder = self.folder.as_ref()?;
        let noted = lock(&self.noted_marker).clone();
        let marker = noted.or_else(|| lock(&self.marker).clone())?;
        let exists = tokio::fs::try_exists(folder.join(&marker)).await;
        matches!(exists, Ok(false)).then_some(marker)
    }

    /// Fails if the request that has just succeeded went to the bare folder of a lost mount.
    pub(super) async fn confirm_mount(&self) -> Result<(), RecordingError> {
        let lost = Box::pin(timeout(BULK_TIMEOUT, self.lost_marker())).await;
        let lost = lost.map_err(|_| timeout_error("read from", BULK_TIMEOUT))?;
        lost.map_or(Ok(()), |marker| Err(self.health.record_lost_mount(&marker)))
    }

    /// Reads a part of an object, or returns `None` if the object is missing. The part of a truncated
    /// object is shorter than the range.
    pub(super) async fn read_range(
        &self,
        path: &Path,
        range: Range<u64>,
    ) -> Result<Option<Vec<u8>>, Error> {
        let start = range.start;
        match self.objects.get_range(path, range).await {
            Ok(bytes) => Ok(Some(bytes.into())),
            Err(Error::NotFound { .. }) => Ok(None),
            // Stores have no error of their own for a range that starts after the end.
            Err(error) => match self.objects.head(path).await {
                Ok(object) if object.size <= start => Ok(Some(Vec::new())),
                _ => Err(error),
            },
        }
    }

    /// If the location is a folder, removes from the subfolders of `name` the temporary files that
    /// killed writers have left before `before`, and then the subfolders that are empty. Whatever
    /// fails is tried again by the next call.
    pub(super) async fn remove_leftovers(&self, name: &str, before: SystemTime) {
        let Some(parent) = self.folder_to_clean().map(|folder| folder.join(name)) else { return };
        let entries = |folder: &PathBuf| fs::read_dir(folder).into_iter().flatten().flatten();
        let is_leftover = move |file: &fs::DirEntry| {
            file.file_name().to_string_lossy().contains('#')
                && file.metadata().and_then(|it| it.modified()).is_ok_and(|time| time < before)
        };

        let removing = spawn_blocking(move || {
            for folder in entries(&parent).map(|entry| entry.path()) {
                entries(&folder)
                    .filter(is_leftover)
                    .for_each(|it| drop(fs::remove_file(it.path())));
                drop(fs::remove_dir(folder));
            }
        });
        drop(timeout(BULK_TIMEOUT, removing).await);
    }

    /// Deletes an object with its versions. Nothing in `chunks` is worth a replica, or a delete marker.
    pub(super) async fn delete_object(&self, name: &str) -> Result<Deletion, RecordingError> {
        let deletion = match name.starts_with("chunks/") {
            true => self.delete(self.store.delete_object(name)).await?,
            false => self.delete(self.store.delete_replicated_object(name)).await?,
        };
        self.delete_temporary_file(name).await?;
        Ok(deletion)
    }

    /// If the location is a folder, deletes what an interrupted writer of an object has left.
    pub(super) async fn delete_temporary_file(&self, name: &str) -> Result<(), RecordingError> {
        let Some(folder) = self.folder_to_clean() else { return Ok(()) };
        // The temporary file of an interrupted writer has the first number.
        ignore_missing(tokio::fs::remove_file(folder.join(format!("{name}#1"))).await)
    }

    pub(super) async fn delete_folder(&self, name: &str) -> Result<Deletion, RecordingError> {
        let deletion = self.delete(self.store.delete_folder(name)).await?;
        if let Some(folder) = self.folder_to_clean() {
            ignore_missing(tokio::fs::remove_dir_all(folder.join(name)).await)?;
        }
        Ok(deletion)
    }

    pub(super) async fn delete_noncurrent_versions(
        &self,
        name: &str,
    ) -> Result<Deletion, RecordingError> {
        self.delete(self.store.delete_noncurrent_versions(name)).await
    }

    /// Deletes a probe, which is written even to a wrong store.
    pub(super) async fn delete_probe(&self, name: &str) -> Result<Deletion, RecordingError> {
        run_deletion(self.store.delete_replicated_object(name)).await
    }

    fn folder_to_clean(&self) -> Option<&PathBuf> {
        self.folder.as_ref().filter(|_| !self.health.is_rehearsal())
    }

    /// Fails in a wrong store, where a deletion would count as done although the data is still there.
    /// A rehearsal skips it.
    async fn delete(
        &self,
        deletion: impl Future<Output = anyhow::Result<Deletion>>,
    ) -> Result<Deletion, RecordingError> {
        if self.health.is_rehearsal() {
            return Ok(Deletion::default());
        }
        self.health.require_right_store()?;
        let deletion = run_deletion(deletion).await?;
        self.confirm_mount().await.map(|()| deletion)
    }
}

fn lock(marker: &Mutex<Option<String>>) -> MutexGuard<'_, Option<String>> {
    marker.lock().unwrap_or_else(PoisonError::into_inner)
}

/// Runs a deletion, and describes its failure.
async fn run_deletion(
    deletion: impl Future<Output = anyhow::Result<Deletion>>,
) -> Result<Deletion, RecordingError> {
    match timeout(BULK_TIMEOUT, Box::pin(deletion)).await {
        Ok(Ok(deletion)) => Ok(deletion),
        Ok(Err(error)) => Err(store_error("delete from", &mtls::describe_transport_error(&*error))),
        Err(_) => Err(timeout_error("delete from", BULK_TIMEOUT)),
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn folder_keeps_its_name_when_a_bare_one_replaces_its_link() -> anyhow::Result<()> {
        let root = tempfile::tempdir()?;
        let [volume, link] = ["volume", "link"].map(|name| root.path().join(name));
        let name_of = |path: String| {
            let location = Location::open(&path, Environment::new(), NetworkSettings::default());
            location.map(|location| location.folder_name)
        };
        fs::create_dir(&volume)?;
        std::os::unix::fs::symlink(&volume, &link)?;
        let linked = name_of(format!("{}/", link.display()))?;

        fs::remove_file(&link)?;
        assert_eq!(name_of(link.display().to_string())?, linked);
        assert_ne!(name_of(volume.display().to_string())?, linked);
        Ok(())
    }
}
