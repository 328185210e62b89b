//! Wraps the data keys of stored files with a tenant's newest key. The audio stays as it is.

use history_db::recordings::FileKey;
use proto::v1::RecordingProgress;

use super::{RecordingError, TaskContext};

/// The number of keys that one transaction replaces.
const BATCH_KEYS: usize = if cfg!(test) { 2 } else { 200 };

/// Wraps at least one batch of keys. It passes over keys that cannot be unwrapped, so that they do
/// not hold up the others.
pub(super) async fn rewrap_data_keys(
    context: &TaskContext,
) -> Result<RecordingProgress, RecordingError> {
    let resources = &context.resources;
    let tenant = context.tenant();
    let version = context.keys().newest_public_key()?.version;
    let (mut progress, mut last) = (RecordingProgress::default(), None);
    loop {
        let files = resources
            .database
            .outdated_data_keys(tenant, version, last.as_ref(), BATCH_KEYS)
            .await?;
        progress.has_more = files.len() == BATCH_KEYS;
        last = files.last().cloned();

        let keys = context.keys().clone();
        let rewrap = move |file: FileKey| {
            let key = keys.rewrap_data_key(file.recording, &file.key);
            let key = key.map_err(|error| format!("recording {:016x}: {error}", file.recording))?;
            Ok(FileKey { key, ..file })
        };
        let results: Vec<Result<FileKey, String>> =
            resources.compute(move || files.into_iter().map(rewrap).collect()).await?;
        let mut rewrapped = Vec::new();
        for result in results {
            match result {
                Ok(file) => rewrapped.push(file),
                Err(error) => (progress.failed, progress.error) = (progress.failed + 1, error),
            }
        }
        if !rewrapped.is_empty() {
            resources.database.replace_data_keys(tenant, &rewrapped).await?;
            progress.done += rewrapped.len() as u64;
        }
        if progress.done > 0 || !progress.has_more {
            return Ok(progress);
        }
    }
}
