//! Puts chunks that have no record in quarantine, and carries out an admin's decision (ADR 0155).
//!
//! Only the record says whether the customer consented and what must be cut out, so the chunks are
//! neither assembled nor deleted.

use std::ops::Range;

use futures::{StreamExt as _, stream};
use history_db::recordings::{IndexEntry, IndexedRecording, Job, JobOutcome};
use proto::v1::{QuarantineDecision, QuarantineOutcome};
use recording::RecordingFolder;
use tokio::time::timeout;

use super::{
    RecordingError, TaskContext,
    assembly_job::{CHUNK_RETENTION_MS, estimate_end, is_upload_complete},
    chunk_lookup::ChunkListing,
    deletion_jobs::{wait, wait_for_lock},
    manifest_folders::ManifestFolders,
    manifest_jobs::CONCURRENT_SYNCS,
    manifest_sync,
    user_changes::{OPTIONAL_STEP_TIMEOUT, try_sync},
};

const DAY_MS: u64 = 24 * 3_600_000;
/// The first delay between two runs. It grows quickly, because a backlog has many of these jobs.
const DELAY_MIN_MS: u64 = 5_000;
const DELAY_FACTOR: u64 = 3;
/// How long audio waits for its record if no later contact shows that the record is lost. An outage
/// of the database does not count.
const RECORD_WAIT_MS: u64 = 12 * 3_600_000;

/// Runs a job of the kind `Quarantine`.
pub(super) async fn run(context: &TaskContext, job: &Job) -> Result<JobOutcome, RecordingError> {
    let database = &context.resources.database;
    let later = wait(job, (job.state.waited_ms * DELAY_FACTOR).clamp(DELAY_MIN_MS, DAY_MS));
    if !database.has_quarantine() {
        return Ok(later);
    }
    let indexed = database.indexed_recording(context.tenant(), job.recording).await?;
    match &indexed.entry {
        IndexEntry::Missing => {}
        // The store may have a decision that both the database and the journal have lost.
        IndexEntry::Stored(stored) if stored.file.is_empty() => {
            manifest_sync::sync(context, job.recording, None).await?;
            return Ok(wait(job, DAY_MS));
        }
        IndexEntry::Stored(_) | IndexEntry::Deleted { .. } => return Ok(JobOutcome::Done),
    }

    let chunks = ChunkListing::read(context, job.recording).await?.chunks(context).await?;
    let Some(start_ms) = chunks.first().map(|chunk| chunk.name.from_ms) else {
        if job.state.waited_ms < CHUNK_RETENTION_MS {
            return Ok(later);
        }
        // The folder has only slice keys or unfinished uploads.
        let store = &context.resources.store;
        let deletion = store.delete_chunks(context.task.tenant_number, job.recording).await?;
        return Ok(deletion
            .lock
            .map_or(JobOutcome::Done, |lock| wait_for_lock(context, job, lock)));
    };

    let end_ms = estimate_end(context, start_ms, &chunks).await?;
    let is_overdue = job.state.waited_ms >= RECORD_WAIT_MS
        || database.has_contact_after(context.tenant(), end_ms).await?;
    let is_silent = context.now_ms().saturating_sub(end_ms) >= Job::ACTIVE_CALL_INTERVAL_MS;
    if !is_overdue || !(is_silent || is_upload_complete(context, &chunks).await?) {
        return Ok(later);
    }

    if Box::pin(adopt_from_store(context, &indexed, start_ms)).await? {
        return Ok(JobOutcome::Done);
    }
    enter(context, job, start_ms..end_ms).await
}

/// Puts a job's audio in quarantine.
pub(super) async fn enter(
    context: &TaskContext,
    job: &Job,
    period_ms: Range<u64>,
) -> Result<JobOutcome, RecordingError> {
    context.resources.database.quarantine_audio(job, period_ms, context.now_ms()).await?;
    let recording = format!("{:016x}", job.recording);
    tracing::warn!(recording, "found audio without a record; see `cordctl recording quarantine`");
    Ok(wait(job, DAY_MS))
}

/// Releases or deletes recordings that are in quarantine.
pub(super) async fn resolve(
    context: &TaskContext,
    decision: &QuarantineDecision,
) -> Result<QuarantineOutcome, RecordingError> {
    let database = &context.resources.database;
    let outcome = database.resolve_quarantine(context.tenant(), decision, context.now_ms()).await?;
    if decision.is_deletion {
        // The journal has the deletions, and jobs write the markers that this does not.
        let mark = |id: u64| async move { _ = try_sync(context, id).await };
        let marking =
            stream::iter(outcome.done.clone()).for_each_concurrent(CONCURRENT_SYNCS, mark);
        let _ = timeout(OPTIONAL_STEP_TIMEOUT, marking).await;
    }
    Ok(outcome)
}

/// Returns true if the store shows that the recording was finished or deleted before the database
/// went back in time. The index then follows the store.
async fn adopt_from_store(
    context: &TaskContext,
    indexed: &IndexedRecording,
    first_chunk_ms: u64,
) -> Result<bool, RecordingError> {
    // The recording's folder has the day of its start, which may not be that of the first chunk.
    for at_ms in [
        first_chunk_ms,
        first_chunk_ms.saturating_sub(DAY_MS),
        first_chunk_ms.saturating_add(DAY_MS),
    ] {
        let folder = Some(RecordingFolder::new(context.task.tenant_number, indexed.id, at_ms));
        let found = ManifestFolders::read(context, indexed, folder).await?;
        if found.has_marker {
            context.resources.database.adopt_deletion(context.tenant(), indexed.id).await?;
            return Ok(true);
        }
        if !found.manifests.is_empty() || !found.unreadable.is_empty() {
            manifest_sync::sync_completely(context, indexed.id, folder).await?;
            return Ok(true);
        }
    }
    Ok(false)
}
