//! The jobs that delete objects from the recording store. Each is safe to repeat.

use history_db::recordings::{Job, JobKind, JobOutcome, JobState};
use object_storage::ObjectLock;
use recording::FileName;

use super::{
    RecordingError, TaskContext, manifest_folders::ManifestFolders, manifest_sync,
    shared_object_deletion,
};

/// The time after which a folder of chunks is checked again, in case a gateway is still writing.
const RECHECK_DELAY_MS: u64 = 60_000;
/// The fingerprint of a job that has deleted a slice key.
const HAD_SLICES: &str = "had slices";
/// The delay before a locked object is tried again, if the end of its lock is unknown.
const LOCK_RETRY_MS: u64 = 24 * 3_600_000;
/// The longest wait for a lock whose end is known. An administrator can lift a governance lock early.
const LOCK_WAIT_MS_MAX: u64 = 30 * LOCK_RETRY_MS;

/// Deletes a recording's chunks until a second look finds none. The task `expire` finds later ones.
pub(super) async fn delete_chunks(
    context: &TaskContext,
    job: &Job,
) -> Result<JobOutcome, RecordingError> {
    let (store, tenant) = (&context.resources.store, context.task.tenant_number);
    // A slice key that only the second look finds has arrived after the recording was final.
    let has_slices = job.state.waited_ms == 0
        && context.has_manifests().await?
        && !store.list_chunks(tenant, job.recording).await?.slice_keys.is_empty();
    if has_slices {
        require_final_in_store(context, job.recording).await?;
    }

    let deletion = store.delete_chunks(tenant, job.recording).await?;
    if let Some(lock) = deletion.lock {
        return Ok(wait_for_lock(context, job, lock));
    }
    // A run that is in progress has not seen this deletion, and its end removes the job. The second
    // look therefore queues it again.
    if has_slices || job.state.fingerprint == HAD_SLICES {
        shared_object_deletion::queue(context).await?;
    }

    if deletion.count == 0 && job.state.waited_ms > 0 {
        return Ok(JobOutcome::Done);
    }
    let mut outcome = wait(job, RECHECK_DELAY_MS);
    if has_slices && let JobOutcome::Again { state, .. } = &mut outcome {
        HAD_SLICES.clone_into(&mut state.fingerprint);
    }
    Ok(outcome)
}

/// Fails unless the store has a recording's deletion marker, or its file and manifest. The deletion of
/// shared objects takes a missing slice key as proof of that.
async fn require_final_in_store(context: &TaskContext, id: u64) -> Result<(), RecordingError> {
    let resources = &context.resources;
    let indexed = resources.database.indexed_recording(context.tenant(), id).await?;
    let Some(stored) = indexed.stored() else {
        // This writes the marker, unless the deletion has reached the database before the recording's
        // start, which the marker's name needs. An erasure must not wait for that.
        return match manifest_sync::sync(context, id, None).await?.change {
            manifest_sync::IndexChange::Added => Err(RecordingError::Temporary(
                "the recording store has a legal hold that has undone the deletion".to_owned(),
            )),
            _ => Ok(()),
        };
    };

    let found = ManifestFolders::read(context, &indexed, None).await?;
    let has_manifest =
        FileName::parse(&stored.file).is_some_and(|file| found.manifest_of(file).is_some());
    if found.has_marker || has_manifest && resources.store.has_object(&stored.file).await? {
        return Ok(());
    }
    Err(RecordingError::Permanent(format!(
        "the recording store lacks the file or the manifest of recording {id:016x}, so its chunks are \
         kept; restore them from a backup, or delete the recording"
    )))
}

pub(super) async fn delete_file(
    context: &TaskContext,
    job: &Job,
) -> Result<JobOutcome, RecordingError> {
    // Any other name cannot have been written by a worker.
    let Some(name) = FileName::parse(&job.file) else { return Ok(JobOutcome::Done) };
    let lock = delete_unless_best(context, name).await?;
    Ok(lock.map_or(JobOutcome::Done, |lock| wait_for_lock(context, job, lock)))
}

/// Deletes a file that the index does not use. If the file has a manifest, the index may have gone
/// back to a time before it was published, so the manifests decide. Returns the lock that keeps it.
pub(super) async fn delete_unless_best(
    context: &TaskContext,
    file: FileName,
) -> Result<Option<ObjectLock>, RecordingError> {
    let store = &context.resources.store;
    if context.has_manifests().await? && store.has_object(&file.manifest()).await? {
        return manifest_sync::sync_completely(context, file.recording, Some(file.folder()))
            .await
            .map(|synced| synced.lock);
    }
    store.delete_file(&file).await
}

/// Schedules the next attempt at a locked object. The job has not failed, so it raises no alert.
pub(super) fn wait_for_lock(context: &TaskContext, job: &Job, lock: ObjectLock) -> JobOutcome {
    let state = JobState::locked(job.state.waited_ms);
    if job.state != state {
        let remedy = match job.kind {
            JobKind::DeleteFile => "set a retention period that outlasts the bucket's",
            _ => "set --recording-chunk-store to a bucket without locks",
        };
        let recording = format!("{:016x}", job.recording);
        tracing::warn!(
            job = job.kind.name(),
            recording,
            %lock,
            remedy,
            "cannot delete a locked object yet; it is deleted when its lock ends"
        );
    }
    let delay_ms = lock.until.map_or(LOCK_RETRY_MS, |until| {
        let remaining_ms = until.as_millisecond().cast_unsigned().saturating_sub(context.now_ms());
        // The store's clock may be behind.
        remaining_ms.min(LOCK_WAIT_MS_MAX) + RECHECK_DELAY_MS
    });
    JobOutcome::Again { delay_ms, state, error: None }
}

pub(super) fn wait(job: &Job, delay_ms: u64) -> JobOutcome {
    let state = JobState { waited_ms: job.state.waited_ms + delay_ms, ..JobState::default() };
    JobOutcome::Again { delay_ms, state, error: None }
}
