//! Brings a recording's rows and its manifest in line with each other, whichever is out of date.
//!
//! Jobs, playback, deletion and the reindex all use this one procedure, and it trusts neither side:
//!
//! - A deletion marker is final.
//! - The later change of a legal hold wins, and a hold that the index has lost undoes a deletion
//!   that has no marker yet.
//! - Among several files, the one with the highest [`rank`] is kept. The rank depends only on the
//!   manifests, so two workers never delete each other's choice.
//!
//! It needs no lock. After writing, it reads the index again, and repeats if that has changed.

use history_db::recordings::{AssembledFile, IndexEntry, IndexedRecording, LegalHold};
use object_storage::ObjectLock;
use proto::v1::{RecordingKey, RecordingManifest, WrappedDataKey};
use recording::{EncryptionError, FileName, RecordingFolder, TenantKeys};

use super::{
    RecordingError, TaskContext,
    manifest_folders::{ManifestFolders, delete_with_manifest, master_key_for, write_manifest},
};

/// How often the procedure starts again because the index has changed.
const PASSES_MAX: usize = 8;

/// The result of [`sync`].
#[derive(Default)]
pub(super) struct Synced {
    pub(super) change: IndexChange,
    /// The manifest of the recording's file, if it has one.
    pub(super) manifest: Option<RecordingManifest>,
    /// Why a manifest that may describe the recording's audio cannot be used.
    pub(super) unusable: Option<RecordingError>,
    /// The lock that keeps a file which should be deleted. A job waits for its end.
    pub(super) lock: Option<ObjectLock>,
    /// The lock that keeps an earlier version of the manifest, until the manifest is written again or
    /// deleted.
    pub(super) manifest_lock: Option<ObjectLock>,
}

/// What has happened to a recording's rows.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum IndexChange {
    #[default]
    Unchanged,
    Added,
    Updated,
    Removed,
}

/// One pass over a recording.
struct Pass<'a> {
    context: &'a TaskContext,
    indexed: &'a IndexedRecording,
    found: &'a ManifestFolders,
}

/// Synchronises a recording. `folder` is needed only if the index may not know where it is.
pub(super) async fn sync(
    context: &TaskContext,
    recording: u64,
    folder: Option<RecordingFolder>,
) -> Result<Synced, RecordingError> {
    let read_index = || context.resources.database.indexed_recording(context.tenant(), recording);
    let mut indexed = read_index().await?;
    let (was_stored, mut has_adopted) = (indexed.stored().is_some(), false);
    for _ in 0..PASSES_MAX {
        let found = ManifestFolders::read(context, &indexed, folder).await?;
        let synced = Box::pin(Pass { context, indexed: &indexed, found: &found }.run()).await?;
        let previous = std::mem::replace(&mut indexed, read_index().await?);
        has_adopted |= synced.is_none();
        if let Some(synced) = synced.filter(|_| previous == indexed) {
            let change = match (was_stored, indexed.stored().is_some()) {
                (true, false) => IndexChange::Removed,
                (false, true) => IndexChange::Added,
                (true, true) if has_adopted => IndexChange::Updated,
                (true, true) | (false, false) => IndexChange::Unchanged,
            };
            return Ok(Synced { change, ..synced });
        }
    }
    Err(RecordingError::Temporary(format!(
        "recording {recording:016x} keeps changing, so its manifest is not up to date; try again"
    )))
}

/// Synchronises a recording like [`sync`], and fails if one of its manifests cannot be used.
pub(super) async fn sync_completely(
    context: &TaskContext,
    recording: u64,
    folder: Option<RecordingFolder>,
) -> Result<Synced, RecordingError> {
    let mut synced = sync(context, recording, folder).await?;
    synced.unusable.take().map_or(Ok(synced), Err)
}

/// Writes the manifest of a file that is about to be published in place of `previous`.
pub(super) async fn write_first_manifest(
    context: &TaskContext,
    assembled: &AssembledFile,
    previous: Option<&RecordingManifest>,
) -> Result<(), RecordingError> {
    let object = &assembled.file.object;
    let database = &context.resources.database;
    let indexed = database.indexed_recording(context.tenant(), object.recording).await?;
    // If the recording has been deleted, publishing the file will fail.
    let (Some(stored), Some(file)) = (indexed.stored(), FileName::parse(&object.name)) else {
        return Ok(());
    };
    let mut manifest = RecordingManifest {
        file: object.name.clone(),
        data_key: Some(object.key.clone()),
        tenant_key: context.task.keys.last().cloned(),
        size_bytes: assembled.file.size_bytes,
        sha256: assembled.file.sha256.clone(),
        ended_at_ms: assembled.ended_at_ms,
        duration_ms: assembled.contents.duration_ms,
        gaps: assembled.contents.gaps.clone(),
        error: assembled.contents.error.clone(),
        speech: assembled.speech().cloned().collect(),
        generation: previous.map_or(0, |it| it.generation).saturating_add(1),
        ..stored.clone()
    };
    manifest.audio_ms = audio_ms(&manifest).max(previous.map_or(0, |it| it.audio_ms));
    write_manifest(context, file, &manifest).await
}

/// Returns the keys that a manifest itself supplies.
pub(super) fn keys_of(context: &TaskContext, manifest: &RecordingManifest) -> TenantKeys {
    let public = manifest.tenant_key.as_ref().and_then(|key| key.public.as_ref());
    let number = public.map_or(0, |public| public.tenant);
    TenantKeys::new(&context.resources.master_keys, number, manifest.tenant_key.as_slice())
}

impl Pass<'_> {
    /// Returns `None` if it has tried to change the index, after which another pass is needed.
    async fn run(&self) -> Result<Option<Synced>, RecordingError> {
        let (context, indexed, found) = (self.context, self.indexed, self.found);
        let (database, task) = (&context.resources.database, &context.task);
        if found.has_marker && indexed.stored().is_some() {
            database.adopt_deletion(context.tenant(), indexed.id).await?;
            return Ok(None);
        }
        let hold = found.legal_hold();
        let has_lost_hold = hold > indexed.hold && !hold.reason.is_empty();
        if found.has_marker || matches!(indexed.entry, IndexEntry::Deleted { .. }) && !has_lost_hold
        {
            let lock = found.delete_all(context).await?;
            return Ok(Some(Synced { lock, ..Synced::default() }));
        }

        let Some((file, best, exists)) = self.choose_file().await? else {
            return Ok(Some(Synced { unusable: self.why_no_file(), ..Synced::default() }));
        };
        let (data_key, tenant_key) = self.current_keys(file, &best)?;
        let offered = self.offer(&best, &data_key, hold);
        let Some(stored) = indexed.stored().filter(|_| !indexed.is_behind(&offered)) else {
            let webhooks = &task.subscriptions;
            database
                .adopt_manifest(context.tenant(), indexed, &offered, webhooks, context.now_ms())
                .await?;
            return Ok(None);
        };

        let manifest = RecordingManifest {
            data_key: Some(data_key),
            tenant_key: Some(tenant_key),
            audio_ms: best.audio_ms,
            generation: best.generation,
            ..stored.clone()
        };
        let master_key_id = master_key_for(context, &manifest).fingerprint();
        let current = found.manifest_of(file);
        if current.is_none_or(|it| it.message != manifest || it.master_key_id != master_key_id) {
            write_manifest(context, file, &manifest).await?;
        }
        // An earlier version may have a phone number that has been erased since.
        let store = &context.resources.store;
        let manifest_lock = store.delete_noncurrent_versions(&file.manifest()).await?;
        let mut lock = None;
        for (other, _) in &found.manifests {
            if exists && *other != file {
                lock = ObjectLock::earliest(lock, delete_with_manifest(context, *other).await?);
            }
        }
        let unreadable = found.unreadable.iter().find(|(other, _)| *other != file);
        let unusable = unreadable.map(|(_, error)| error.clone().into());
        Ok(Some(Synced {
            manifest: Some(manifest),
            unusable,
            lock,
            manifest_lock,
            ..Synced::default()
        }))
    }

    /// Returns the best file that exists, or else the one that the index has. The flag is true if
    /// the store is known to have it.
    async fn choose_file(
        &self,
    ) -> Result<Option<(FileName, RecordingManifest, bool)>, RecordingError> {
        let manifests = self.found.manifests.iter();
        let mut candidates: Vec<_> =
            manifests.map(|(file, it)| (*file, it.message.clone())).collect();
        let stored = self.indexed.stored();
        let indexed_file = stored.and_then(|stored| FileName::parse(&stored.file));
        if let (Some(stored), Some(file)) = (stored, indexed_file)
            && self.found.manifest_of(file).is_none()
        {
            candidates
                .push((file, RecordingManifest { audio_ms: audio_ms(stored), ..stored.clone() }));
        }
        candidates.sort_by_key(|(file, manifest)| std::cmp::Reverse(rank(*file, manifest)));

        // Usually the only candidate is the index's file, and there is nothing to choose.
        if candidates.iter().any(|(file, _)| Some(*file) != indexed_file) {
            for (file, manifest) in &candidates {
                if self.context.resources.store.has_object(&file.to_string()).await? {
                    return Ok(Some((*file, manifest.clone(), true)));
                }
            }
        }
        let fallback = candidates.into_iter().find(|(file, _)| Some(*file) == indexed_file);
        Ok(fallback.map(|(file, manifest)| (file, manifest, false)))
    }

    fn why_no_file(&self) -> Option<RecordingError> {
        if let Some((_, error)) = self.found.unreadable.first() {
            return Some(error.clone().into());
        }
        let (file, _) = self.found.manifests.first()?;
        Some(RecordingError::Permanent(format!(
            "the recording store has a manifest, but its file is missing; restore {file} from a \
             backup, or remove {}",
            file.manifest()
        )))
    }

    /// Returns a file's data key and the tenant key that wraps it, which is the active one if possible.
    fn current_keys(
        &self,
        file: FileName,
        best: &RecordingManifest,
    ) -> Result<(WrappedDataKey, RecordingKey), EncryptionError> {
        let (task, keys) = (&self.context.task, self.context.keys());
        let data_key = best.data_key.clone().unwrap_or_default();
        let active = keys
            .newest_public_key()
            .map(|public| (public, task.keys.last().cloned().unwrap_or_default()));

        let Some(own) = best.tenant_key.clone() else {
            // The file has no readable manifest, so the key comes from the index. A worker that
            // lacks the active master key must not replace a manifest that others can read.
            let (public, active) = active?;
            let has_version = |key: &&RecordingKey| {
                key.public.as_ref().is_some_and(|it| it.version == data_key.key_version)
            };
            return match (
                keys.check_data_key(file.recording, &data_key),
                task.keys.iter().find(has_version),
            ) {
                (Ok(()), _) if data_key.key_version == public.version => Ok((data_key, active)),
                (Ok(()), _) => Ok((keys.rewrap_data_key(file.recording, &data_key)?, active)),
                // The master key of an earlier version is lost, but it may be found again.
                (Err(EncryptionError::UnknownMasterKey { .. }), Some(key)) => {
                    Ok((data_key, key.clone()))
                }
                (Err(error), _) => Err(error),
            };
        };

        let Ok((public, active)) = active else { return Ok((data_key, own)) };
        let own_public = own.public.clone().unwrap_or_default();
        if own_public == public {
            return Ok((data_key, active));
        }
        // A restored cluster has yet to get the later version from the store.
        if own_public.tenant == public.tenant && own_public.version > public.version {
            return Ok((data_key, own));
        }
        let rewrapped =
            keys_of(self.context, best).rewrap_data_key_for(keys, file.recording, &data_key);
        Ok(rewrapped.map_or((data_key, own), |rewrapped| (rewrapped, active)))
    }

    /// Returns what the index should adopt. It keeps a data key that works.
    fn offer(
        &self,
        best: &RecordingManifest,
        data_key: &WrappedDataKey,
        hold: LegalHold,
    ) -> RecordingManifest {
        let stored = self.indexed.stored().filter(|stored| stored.file == best.file);
        let works = |key: &&WrappedDataKey| {
            self.context.keys().check_data_key(self.indexed.id, key).is_ok()
        };
        let working = stored.and_then(|stored| stored.data_key.as_ref()).filter(works);
        RecordingManifest {
            data_key: Some(working.unwrap_or(data_key).clone()),
            legal_hold: hold.reason,
            legal_hold_changed_at_ms: hold.changed_at_ms,
            ..best.clone()
        }
    }
}

/// Orders a recording's files. Silence never outranks audio, and a file outranks the one it replaced.
const fn rank(file: FileName, manifest: &RecordingManifest) -> (u64, u32, u64) {
    (manifest.audio_ms, manifest.generation, file.revision)
}

fn audio_ms(manifest: &RecordingManifest) -> u64 {
    let gaps = manifest.gaps.iter().map(|gap| gap.until_ms.saturating_sub(gap.from_ms));
    manifest.duration_ms.saturating_sub(gaps.sum())
}
