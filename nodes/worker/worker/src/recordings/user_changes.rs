//! Deletes a recording or changes its legal holds, in the index and then in the store.
//!
//! Each change first synchronises the recording, so that it is not decided on rows that have gone
//! back in time. Its transaction queues a job, which completes whatever cannot be done at once.

use std::time::Duration;

use history_db::recordings::IndexEntry;
use proto::v1::{CallRecording, LegalHoldChange};
use tokio::time::timeout;

use super::{
    RecordingError, TaskContext,
    manifest_folders::ManifestFolders,
    manifest_sync::{IndexChange, sync},
};

/// How long a user waits for a step in the store that a job would otherwise take.
pub(super) const OPTIONAL_STEP_TIMEOUT: Duration = Duration::from_secs(4);

/// Deletes a recording unless something keeps it, and returns it as it was. It succeeds only when
/// the store has the deletion marker.
pub(super) async fn delete(
    context: &TaskContext,
    id: u64,
) -> Result<Option<CallRecording>, RecordingError> {
    let (database, task) = (&context.resources.database, &context.task);
    let has_manifests = context.has_manifests().await?;
    // If the store is down, nothing is deleted. A recording whose key is lost can be deleted.
    if has_manifests
        && let Err(error @ (RecordingError::Temporary(_) | RecordingError::Database(_))) =
            sync(context, id, None).await
    {
        return Err(error);
    }
    let recording =
        database.delete_recording(context.tenant(), task.visibility.as_ref(), id).await?;
    if !has_manifests {
        return Ok(recording);
    }

    let indexed = database.indexed_recording(context.tenant(), id).await?;
    if recording.as_ref().is_some_and(|it| it.legal_hold.is_empty()) {
        if !matches!(indexed.entry, IndexEntry::Deleted { .. }) {
            let reason = "the recording has changed while it was being deleted; try again";
            return Err(RecordingError::Temporary(reason.to_owned()));
        }
        ManifestFolders::read(context, &indexed, None).await?.mark_deleted(context).await?;
        try_sync(context, id).await;
    }
    Ok(recording)
}

/// Places a legal hold, and returns the recording. It does not need the store.
pub(super) async fn set_legal_hold(
    context: &TaskContext,
    change: &LegalHoldChange,
) -> Result<Option<CallRecording>, RecordingError> {
    let (database, task) = (&context.resources.database, &context.task);
    let has_store = context.has_manifests().await? && try_sync(context, change.id).await.is_some();
    let recording =
        database.set_legal_hold(context.tenant(), task.visibility.as_ref(), change).await?;
    let is_gone = has_store && try_sync(context, change.id).await == Some(IndexChange::Removed);
    Ok(recording.filter(|_| !is_gone))
}

/// Releases a legal hold, and returns the recording and the hold's reason. It does not need the store.
pub(super) async fn release_legal_hold(
    context: &TaskContext,
    change: &LegalHoldChange,
) -> Result<Option<(CallRecording, String)>, RecordingError> {
    let (database, task) = (&context.resources.database, &context.task);
    let has_store = context.has_manifests().await? && try_sync(context, change.id).await.is_some();
    let released =
        database.release_legal_hold(context.tenant(), task.visibility.as_ref(), change).await?;
    if has_store {
        try_sync(context, change.id).await;
    }
    Ok(released)
}

/// Synchronises a recording if that is possible at once.
pub(super) async fn try_sync(context: &TaskContext, id: u64) -> Option<IndexChange> {
    let synced = timeout(OPTIONAL_STEP_TIMEOUT, sync(context, id, None)).await;
    Some(synced.ok()?.ok()?.change)
}
