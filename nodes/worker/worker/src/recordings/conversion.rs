//! Converts recordings that kept their codec to Ogg Opus, for clients that expect that format.
//!
//! A client needs the size and the hash before the first block, so the whole file is converted and
//! then kept in memory for its blocks. Nothing is written to the store, where a second file would
//! have to follow every deletion and key rotation.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use fair_share::on_behalf_of;
use proto::v1::{CallRecording, RecordingRange};
use recording::{DecodeError, FileFormat, OpusConverter};
use sha2::{Digest as _, Sha256};
use tokio::{
    sync::watch,
    time::{Instant, sleep},
};

use super::{RecordingError, TaskContext, playback};

/// The most memory of all conversions. A tenant's running conversions may have half of it, which is
/// enough for the longest file.
const MEMORY_BYTES_MAX: u64 = 128 << 20;
/// How long a conversion stays in memory.
const LIFETIME: Duration = Duration::from_secs(600);
/// The size of one read of the stored file, which is about half a minute of audio.
const READ_BYTES: u32 = 512 << 10;

/// A worker's running and recent conversions, oldest first.
#[derive(Clone, Default)]
pub(super) struct Conversions(Arc<Mutex<Vec<Conversion>>>);

struct Conversion {
    source: Source,
    reserved_bytes: u64,
    started: Instant,
    result: watch::Receiver<Option<Outcome>>,
}

/// Identifies a stored file.
#[derive(PartialEq)]
struct Source {
    tenant: u32,
    recording: u64,
    sha256: String,
}

struct ConvertedFile {
    ogg: Vec<u8>,
    sha256: String,
}

type Outcome = Result<Arc<ConvertedFile>, RecordingError>;

/// Returns a recording as if it were stored as Ogg Opus, if the user may see it.
pub(super) async fn describe(
    context: &Arc<TaskContext>,
    id: u64,
) -> Result<Option<CallRecording>, RecordingError> {
    let mut found = find(context, id).await?;
    if let Some(recording) = found.as_mut().filter(|it| is_wav(it)) {
        let file = converted_file(context, recording).await?;
        recording.format = FileFormat::Ogg.extension().to_owned();
        recording.size_bytes = file.ogg.len() as u64;
        recording.sha256.clone_from(&file.sha256);
    }
    Ok(found)
}

/// Returns a part of the file that [`describe`] has described.
pub(super) async fn read(
    context: &Arc<TaskContext>,
    range: &RecordingRange,
) -> Result<Vec<u8>, RecordingError> {
    playback::check_length(range)?;
    let changed = || playback::refusal(range, "has changed or has been deleted; download it again");
    let recording = find(context, range.id).await?.filter(is_wav).ok_or_else(changed)?;
    let file = converted_file(context, &recording).await?;
    if file.sha256 != range.sha256 {
        return Err(changed());
    }

    let start = usize::try_from(range.offset).unwrap_or(usize::MAX);
    let rest = file.ogg.get(start..).unwrap_or_default();
    Ok(rest[..rest.len().min(range.length as usize)].to_vec())
}

async fn find(context: &TaskContext, id: u64) -> Result<Option<CallRecording>, RecordingError> {
    let (database, task) = (&context.resources.database, &context.task);
    Ok(database.recording(context.tenant(), task.visibility.as_ref(), id).await?)
}

fn is_wav(recording: &CallRecording) -> bool {
    FileFormat::named(&recording.format) == FileFormat::Wav
}

async fn converted_file(context: &Arc<TaskContext>, recording: &CallRecording) -> Outcome {
    // A copy in memory must not outlast the right to read the file, which a deletion marker or a
    // missing key can end while the row exists.
    Box::pin(playback::read(context, &first_bytes(recording, 1))).await?;

    let mut result = context.resources.conversions.find_or_start(context, recording)?;
    let outcome = result.wait_for(Option::is_some).await.ok().and_then(|it| it.clone());
    outcome.unwrap_or_else(|| Err(RecordingError::Temporary("the worker is stopping".to_owned())))
}

impl Conversions {
    /// Returns the result of a file's conversion. A new one continues if its task is abandoned, so
    /// that a client whose request has timed out succeeds with the next.
    fn find_or_start(
        &self,
        context: &Arc<TaskContext>,
        recording: &CallRecording,
    ) -> Result<watch::Receiver<Option<Outcome>>, RecordingError> {
        let tenant = context.task.tenant_number;
        let source = Source { tenant, recording: recording.id, sha256: recording.sha256.clone() };
        let mut conversions = self.lock();
        conversions.retain(|it| !matches!(*it.result.borrow(), Some(Err(_))));
        if let Some(known) = conversions.iter().find(|it| it.source == source) {
            return Ok(known.result.clone());
        }

        // Ogg Opus takes at most two fifths of the space of G.711.
        let reserved_bytes = recording.size_bytes / 5 * 2;
        if !make_room(&mut conversions, tenant, reserved_bytes) {
            let reason = "too many recordings are being converted to Ogg Opus; try again, or \
                          request the original file";
            return Err(RecordingError::Temporary(reason.to_owned()));
        }
        let (sender, result) = watch::channel(None);
        let started = Instant::now();
        conversions.push(Conversion { source, reserved_bytes, started, result: result.clone() });
        drop(conversions);

        let (context, recording, all) = (Arc::clone(context), recording.clone(), self.clone());
        let span = telemetry::Span::child("convert recording", telemetry::TraceSpanKind::Internal);
        tokio::spawn(async move {
            let converting = span.scope(Box::pin(convert(&context, &recording)));
            sender.send_replace(Some(on_behalf_of(&context.task.tenant, converting).await));
            drop((sender, context, recording, span));
            sleep(LIFETIME).await;
            all.lock().retain(|it| it.is_running() || it.started.elapsed() < LIFETIME);
        });
        Ok(result)
    }

    fn lock(&self) -> MutexGuard<'_, Vec<Conversion>> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl Conversion {
    fn is_running(&self) -> bool {
        self.result.borrow().is_none()
    }
}

/// Drops the oldest finished conversions until a new one fits. Returns false if it cannot.
fn make_room(conversions: &mut Vec<Conversion>, tenant: u32, bytes: u64) -> bool {
    let own = conversions.iter().filter(|it| it.source.tenant == tenant && it.is_running());
    if own.map(|it| it.reserved_bytes).sum::<u64>() + bytes > MEMORY_BYTES_MAX / 2 {
        return false;
    }

    while conversions.iter().map(|it| it.reserved_bytes).sum::<u64>() + bytes > MEMORY_BYTES_MAX {
        let Some(oldest) = conversions.iter().position(|it| !it.is_running()) else { return false };
        conversions.remove(oldest);
    }
    true
}

async fn convert(context: &TaskContext, recording: &CallRecording) -> Outcome {
    let mut range = first_bytes(recording, READ_BYTES);
    let failed = |error: DecodeError| {
        let id = recording.id;
        RecordingError::Permanent(format!("recording {id:016x} cannot be converted: {error}"))
    };
    let mut converter = OpusConverter::new(recording.id, recording.duration_ms).map_err(failed)?;

    let mut ogg = Vec::new();
    while range.offset < recording.size_bytes {
        let wav = Box::pin(playback::read(context, &range)).await?;
        range.offset += u64::from(READ_BYTES);
        let step = move || converter.push(&wav, &mut ogg).map(|()| (converter, ogg));
        (converter, ogg) = context.resources.compute(step).await?.map_err(failed)?;
    }

    let finish = move || {
        converter.finish(&mut ogg)?;
        ogg.shrink_to_fit();
        let sha256 = Sha256::digest(&ogg).iter().map(|byte| format!("{byte:02x}")).collect();
        Ok(Arc::new(ConvertedFile { ogg, sha256 }))
    };
    context.resources.compute(finish).await?.map_err(failed)
}

fn first_bytes(recording: &CallRecording, length: u32) -> RecordingRange {
    let sha256 = recording.sha256.clone();
    RecordingRange { id: recording.id, length, sha256, ..RecordingRange::default() }
}

#[cfg(test)]
mod tests {
    use super::*;

    const QUARTER: u64 = MEMORY_BYTES_MAX / 4;

    fn conversion(tenant: u32, recording: u64, is_running: bool) -> Conversion {
        let file = Arc::new(ConvertedFile { ogg: Vec::new(), sha256: String::new() });
        Conversion {
            source: Source { tenant, recording, sha256: String::new() },
            reserved_bytes: QUARTER,
            started: Instant::now(),
            result: watch::channel((!is_running).then_some(Ok(file))).1,
        }
    }

    #[test]
    fn only_finished_conversions_make_room_and_a_tenant_gets_half() {
        let states = [(1, 1, true), (1, 2, false), (1, 3, true), (2, 4, false)];
        let mut all = states.map(|(tenant, id, runs)| conversion(tenant, id, runs)).into();
        assert!(!make_room(&mut all, 1, 1));

        assert!(make_room(&mut all, 2, QUARTER));
        assert_eq!(all.iter().map(|it| it.source.recording).collect::<Vec<_>>(), [1, 3, 4]);

        all.push(conversion(2, 5, true));
        assert!(!make_room(&mut all, 3, QUARTER + 1));
    }
}
