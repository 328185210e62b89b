//! Reads and changes what the store holds beside one recording's files.

use std::collections::BTreeSet;

use history_db::recordings::{IndexEntry, IndexedRecording, LegalHold};
use object_storage::ObjectLock;
use proto::v1::RecordingManifest;
use recording::{DecryptedObject, EncryptionError, FileName, MasterKey, RecordingFolder};

use super::{RecordingError, TaskContext};

/// The manifests and deletion markers of one recording. It has several folders only if its tenant
/// has had several numbers.
#[derive(Default)]
pub(super) struct ManifestFolders {
    pub(super) has_marker: bool,
    without_marker: Vec<RecordingFolder>,
    pub(super) manifests: Vec<(FileName, DecryptedObject<RecordingManifest>)>,
    pub(super) unreadable: Vec<(FileName, EncryptionError)>,
}

impl ManifestFolders {
    /// Reads `folder`, and the folders that follow from the index.
    pub(super) async fn read(
        context: &TaskContext,
        indexed: &IndexedRecording,
        folder: Option<RecordingFolder>,
    ) -> Result<Self, RecordingError> {
        let (started_at_ms, file) = match &indexed.entry {
            IndexEntry::Missing => (None, ""),
            IndexEntry::Deleted { started_at_ms, file } => (*started_at_ms, file.as_str()),
            IndexEntry::Stored(stored) => {
                (stored.record.as_ref().map(|record| record.started_at_ms), stored.file.as_str())
            }
        };
        let of_file = FileName::parse(file).map(|file| file.folder());
        let current = started_at_ms
            .map(|ms| RecordingFolder::new(context.task.tenant_number, indexed.id, ms));
        let folders: BTreeSet<_> = [folder, of_file, current].into_iter().flatten().collect();

        let mut found = Self::default();
        for folder in folders.into_iter().filter(|folder| folder.recording == indexed.id) {
            found.add(context, folder).await?;
        }
        Ok(found)
    }

    /// Returns the manifest of a file.
    pub(super) fn manifest_of(
        &self,
        file: FileName,
    ) -> Option<&DecryptedObject<RecordingManifest>> {
        self.manifests.iter().find(|(name, _)| *name == file).map(|(_, manifest)| manifest)
    }

    /// Returns the latest legal hold that any of the manifests has.
    pub(super) fn legal_hold(&self) -> LegalHold {
        let holds = self.manifests.iter().map(|(_, manifest)| LegalHold::of(&manifest.message));
        holds.max().unwrap_or_default()
    }

    /// Writes the deletion markers that are missing.
    pub(super) async fn mark_deleted(&self, context: &TaskContext) -> Result<(), RecordingError> {
        for folder in &self.without_marker {
            context.resources.store.write_object(&folder.deletion_marker(), Vec::new()).await?;
        }
        Ok(())
    }

    /// Writes the deletion markers, and then deletes every file that has a manifest and no lock.
    pub(super) async fn delete_all(
        &self,
        context: &TaskContext,
    ) -> Result<Option<ObjectLock>, RecordingError> {
        self.mark_deleted(context).await?;
        let readable = self.manifests.iter().map(|(file, _)| *file);
        let files: Vec<FileName> =
            readable.chain(self.unreadable.iter().map(|(file, _)| *file)).collect();
        let mut lock = None;
        for file in files {
            lock = ObjectLock::earliest(lock, delete_with_manifest(context, file).await?);
        }
        Ok(lock)
    }

    async fn add(
        &mut self,
        context: &TaskContext,
        folder: RecordingFolder,
    ) -> Result<(), RecordingError> {
        let resources = &context.resources;
        let objects = resources.store.list_objects(&folder.to_string()).await?;
        if objects.contains(&folder.deletion_marker()) {
            self.has_marker = true;
        } else {
            self.without_marker.push(folder);
        }
        for name in &objects {
            let Some(file) = folder.file_of_manifest(name) else { continue };
            let Some(object) = resources.store.read_object(name).await? else { continue };
            match resources.master_keys.decrypt_object::<RecordingManifest>(name, &object) {
                // Another tenant may have had this tenant's number in an earlier cluster.
                Ok(manifest) if manifest.message.tenant != context.task.tenant => {}
                Ok(manifest) => self.manifests.push((file, manifest)),
                Err(error) => self.unreadable.push((file, error)),
            }
        }
        Ok(())
    }
}

/// Returns the master key that encrypts a manifest, which is that of its tenant key if possible.
/// All workers then agree, even while they list their master keys in different orders.
pub(super) fn master_key_for<'a>(
    context: &'a TaskContext,
    manifest: &RecordingManifest,
) -> &'a MasterKey {
    let master_keys = &context.resources.master_keys;
    let own = manifest.tenant_key.as_ref().and_then(|key| master_keys.find(&key.master_key_id));
    own.unwrap_or_else(|| master_keys.current())
}

/// Creates or replaces a file's manifest.
pub(super) async fn write_manifest(
    context: &TaskContext,
    file: FileName,
    manifest: &RecordingManifest,
) -> Result<(), RecordingError> {
    let name = file.manifest();
    let object = master_key_for(context, manifest).encrypt_object(&name, manifest)?;
    context.resources.store.write_object(&name, object).await
}

/// Deletes a file and then its manifest, by which a repeated attempt finds the file again. If either is
/// locked, it leaves the rest to a job and returns the lock.
pub(super) async fn delete_with_manifest(
    context: &TaskContext,
    file: FileName,
) -> Result<Option<ObjectLock>, RecordingError> {
    let (store, database) = (&context.resources.store, &context.resources.database);
    let lock = match store.delete_file(&file).await? {
        None => store.delete_object(&file.manifest()).await?,
        lock => lock,
    };
    if lock.is_some() {
        database.queue_locked_file(context.tenant(), file.recording, &file.to_string()).await?;
    }
    Ok(lock)
}
