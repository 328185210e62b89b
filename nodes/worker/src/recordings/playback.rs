//! Reads and decrypts a part of a recording's file.

use proto::v1::RecordingRange;
use recording::{FileDecryptor, FileName};

use super::{RecordingError, TaskContext};

/// The most bytes that one task reads.
const RANGE_BYTES_MAX: u32 = 1 << 20;

pub(super) async fn read(
    context: &TaskContext,
    range: &RecordingRange,
) -> Result<Vec<u8>, RecordingError> {
    let (resources, task) = (&context.resources, &context.task);
    let refusal =
        |reason: &str| RecordingError::Permanent(format!("recording {:016x} {reason}", range.id));
    if range.length > RANGE_BYTES_MAX {
        return Err(refusal("can be read only 1 MiB at a time; request a shorter range"));
    }
    let file = resources.database.recording_file(&task.tenant, task.visibility.as_ref(), range.id);
    let file = file.await?.ok_or_else(|| {
        refusal("does not exist or is not ready; check its state with `cordctl recording list`")
    })?;
    if !range.sha256.is_empty() && range.sha256 != file.sha256 {
        return Err(refusal("has changed because late audio arrived; download it again"));
    }
    let name = FileName::parse(&file.object.name).filter(|name| name.recording == range.id);
    let name = name.ok_or_else(|| {
        refusal("has an invalid file name; restore the history database from a backup")
    })?;
    let decryptor = FileDecryptor::new(context.keys(), &name, &file.object.key, file.size_bytes)?;
    let stored_range = decryptor.stored_range(range.offset, range.length.into());
    if stored_range.is_empty() {
        return Ok(Vec::new());
    }
    let stored = resources.store.read_file(&name, stored_range).await?.ok_or_else(|| {
        refusal(&format!(
            "is missing from the recording store; check that all workers have the same \
             --recording-store, or restore {name} from a backup"
        ))
    })?;
    // Decrypting 1 MiB takes about a millisecond, so it does not wait for a thread.
    let audio = decryptor.decrypt(range.offset, range.length.into(), &stored);
    Ok(audio.inspect_err(|_| _ = resources.metrics.damaged_objects.inc())?)
}
