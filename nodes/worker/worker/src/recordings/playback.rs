//! Reads and decrypts a part of a recording's file.

use proto::v1::{RecordingManifest, RecordingRange};
use recording::{FileDecryptor, FileName};

use super::{RecordingError, TaskContext, manifest_sync};

/// The most bytes that one task reads.
const RANGE_BYTES_MAX: u32 = 1 << 20;

/// How a read has ended, unless it has failed for good.
enum Attempt {
    Audio(Vec<u8>),
    /// The recording's rows or the cluster's keys may be out of date.
    Outdated(RecordingError),
}

pub(super) async fn read(
    context: &TaskContext,
    range: &RecordingRange,
) -> Result<Vec<u8>, RecordingError> {
    check_length(range)?;
    let error = match try_read(context, range, None).await? {
        Attempt::Audio(audio) => return Ok(audio),
        Attempt::Outdated(error) => error,
    };
    if !context.has_manifests().await? {
        return Err(error);
    }

    let synced = match manifest_sync::sync(context, range.id, None).await {
        Err(RecordingError::Permanent(_)) => return Err(error),
        result => result?,
    };
    match try_read(context, range, synced.manifest.as_ref()).await? {
        Attempt::Audio(audio) => Ok(audio),
        Attempt::Outdated(error) => Err(error),
    }
}

/// Reads with the keys of the file's manifest if it is given, and otherwise with the cluster's.
async fn try_read(
    context: &TaskContext,
    range: &RecordingRange,
    manifest: Option<&RecordingManifest>,
) -> Result<Attempt, RecordingError> {
    let (resources, task) = (&context.resources, &context.task);
    let file =
        resources.database.recording_file(context.tenant(), task.visibility.as_ref(), range.id);
    let file = file.await?.ok_or_else(|| {
        refusal(
            range,
            "does not exist or is not ready; check its state with `cordctl recording list`",
        )
    })?;
    if !range.sha256.is_empty() && range.sha256 != file.sha256 {
        return Err(refusal(range, "has changed because late audio arrived; download it again"));
    }
    let name = FileName::parse(&file.object.name).filter(|name| name.recording == range.id);
    let name = name.ok_or_else(|| {
        refusal(range, "has an invalid file name; restore the history database from a backup")
    })?;

    let decryptor = match manifest.filter(|manifest| manifest.file == file.object.name) {
        Some(manifest) => {
            let data_key = manifest.data_key.clone().unwrap_or_default();
            FileDecryptor::new(
                &manifest_sync::keys_of(context, manifest),
                &name,
                &data_key,
                file.size_bytes,
            )
        }
        None => FileDecryptor::new(context.keys(), &name, &file.object.key, file.size_bytes),
    };
    let decryptor = match decryptor {
        Ok(decryptor) => decryptor,
        Err(error) => return Ok(Attempt::Outdated(error.into())),
    };
    let stored_range = decryptor.stored_range(range.offset, range.length.into());
    if stored_range.is_empty() {
        return Ok(Attempt::Audio(Vec::new()));
    }

    // The file of a deleted recording can outlast its marker, and a rewind can bring its row back.
    let marker = name.folder().deletion_marker();
    let has_marker = async {
        Ok::<_, RecordingError>(
            context.has_manifests().await? && resources.store.has_object(&marker).await?,
        )
    };
    let (stored, is_deleted) =
        tokio::try_join!(resources.store.read_file(&name, stored_range), has_marker)?;
    let Some(stored) = stored.filter(|_| !is_deleted) else {
        let reason = format!(
            "is missing from the recording store; check that all workers have the same \
             --recording-store, or restore {name} from a backup"
        );
        return Ok(Attempt::Outdated(refusal(range, &reason)));
    };
    // Decrypting 1 MiB takes about a millisecond, so it does not wait for a thread.
    let audio = decryptor.decrypt(range.offset, range.length.into(), &stored);
    Ok(Attempt::Audio(audio.inspect_err(|_| _ = resources.metrics.damaged_objects.inc())?))
}

pub(super) fn check_length(range: &RecordingRange) -> Result<(), RecordingError> {
    if range.length > RANGE_BYTES_MAX {
        return Err(refusal(range, "can be read only 1 MiB at a time; request a shorter range"));
    }
    Ok(())
}

pub(super) fn refusal(range: &RecordingRange, reason: &str) -> RecordingError {
    RecordingError::Permanent(format!("recording {:016x} {reason}", range.id))
}
