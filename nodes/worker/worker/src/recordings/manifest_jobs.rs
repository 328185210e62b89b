//! The jobs and tasks that keep all manifests up to date with the index and the keys.

use futures::{StreamExt as _, stream};
use history_db::recordings::{Job, JobKind, JobOutcome, JobState};
use proto::v1::RecordingProgress;
use recording::KeyName;

use super::{RecordingError, TaskContext, manifest_sync::sync_completely};

/// The number of recordings that one task synchronises at a time.
pub(super) const CONCURRENT_SYNCS: usize = 16;
/// The most erasures that one task applies.
const ERASURES_MAX: usize = 200;
/// How long a job waits for a task that has the keys which it needs.
const KEY_WAIT_MS: u64 = 1_000;
/// How long the job of an erasure that has met a lock stays, so that `cordctl forget` reports it.
const LOCK_REPORT_MS: u64 = 10 * 60_000;

/// Runs a job of the kind `SyncManifest` or `RefreshManifest`.
pub(super) async fn run(context: &TaskContext, job: &Job) -> Result<JobOutcome, RecordingError> {
    // A task that started just before a key change can still claim jobs.
    if job.kind == JobKind::RefreshManifest && job.state.fingerprint != key_fingerprint(context) {
        return Ok(JobOutcome::Again {
            delay_ms: KEY_WAIT_MS,
            state: job.state.clone(),
            error: None,
        });
    }
    let synced = sync_completely(context, job.recording, None).await?;
    let is_locked = synced.lock.or(synced.manifest_lock).is_some();
    if is_locked && job.is_erasure() && job.state.waited_ms == 0 {
        let state = JobState::locked(LOCK_REPORT_MS);
        return Ok(JobOutcome::Again { delay_ms: LOCK_REPORT_MS, state, error: None });
    }
    Ok(JobOutcome::Done)
}

/// Identifies the keys with which all of the tenant's manifests should be encrypted.
pub(super) fn key_fingerprint(context: &TaskContext) -> String {
    let active = context.task.keys.last().cloned().unwrap_or_default();
    format!("{} {}", KeyName::new("", &active.public.unwrap_or_default()), active.master_key_id)
}

/// Applies a batch of erasures to the store without waiting for their jobs. An erasure that meets a
/// lock fails only once, so that it does not fail other people's erasures until the lock ends.
pub(super) async fn sync_erasures(
    context: &TaskContext,
) -> Result<RecordingProgress, RecordingError> {
    let database = &context.resources.database;
    let tenant = context.tenant();
    let mut pending = database.pending_recording_erasures(tenant).await?;
    let mut progress = RecordingProgress {
        has_more: pending.len() > ERASURES_MAX,
        ..RecordingProgress::default()
    };
    pending.truncate(ERASURES_MAX);

    let sync = |erasure: (u64, String)| async move {
        sync_completely(context, erasure.0, None).await.map(|synced| (erasure, synced))
    };
    let mut results = stream::iter(pending).map(sync).buffer_unordered(CONCURRENT_SYNCS);
    let mut finished = Vec::new();
    while let Some(result) = results.next().await {
        match result {
            Ok((erasure, synced)) => {
                if let Some(lock) = synced.lock.or(synced.manifest_lock) {
                    progress.failed += 1;
                    progress.error = format!(
                        "recording {:016x} is erased from the index, but the store keeps a copy \
                         under {lock}",
                        erasure.0
                    );
                }
                finished.push(erasure);
            }
            // The store is down, so the others would only time out as well.
            Err(error @ RecordingError::Temporary(_)) => return Err(error),
            Err(error) => {
                (progress.failed, progress.error) = (progress.failed + 1, error.to_string())
            }
        }
    }
    database.finish_recording_erasures(tenant, &finished).await?;
    Ok(RecordingProgress { done: finished.len() as u64, ..progress })
}
