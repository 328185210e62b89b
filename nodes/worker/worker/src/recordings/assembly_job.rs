//! Decides when a recording is assembled, whether the new file replaces an earlier one, and how
//! long the chunks are kept.
//!
//! A recording is published soon after its end, with gaps if chunks are missing. While late chunks
//! or a restored key could fill a gap, the job keeps the chunks and looks for changes.
//!
//! After a rewind of the database, the job may belong to a recording that was finished long ago. It
//! therefore adopts the file that the store has before it writes one.

use std::fmt::Write as _;

use history_db::recordings::{
    AssembledFile, AssemblyInput, FileContents, Job, JobOutcome, JobState,
};
use proto::v1::{
    RecordingGap, RecordingGapCause, RecordingManifest, RecordingRecord, RecordingSpanKind,
};
use recording::{FileFormat, FileName};
use sha2::{Digest as _, Sha256};

use super::{
    RecordingError, TaskContext,
    chunk_lookup::{ChunkListing, read},
    file_writer::{self, WrittenFile},
    job_runner::{JobResult, retry_delay_ms},
    manifest_sync::{self, Synced},
    quarantine,
    recording_store::StoredChunk,
};

/// How long chunks wait for the missing ones, not counting outages of the store or the database.
pub(super) const CHUNK_RETENTION_MS: u64 = 7 * 24 * 3_600_000;
/// How long after the end the first assembly waits for chunks that are being uploaded.
const UPLOAD_GRACE_MS: u64 = 4_000;
const UPLOAD_POLL_MS: u64 = 300;
/// The bounds of the delay between two looks for late chunks, which doubles each time.
const RECHECK_DELAY_MIN_MS: u64 = 2_000;
const RECHECK_DELAY_MAX_MS: u64 = 3_600_000;
/// Marks the fingerprint of chunks that have been seen but not assembled.
const SEEN: &str = "seen ";
/// The number of final chunks among which a readable one is sought.
const LAST_CHUNKS_TRIED: usize = 8;

/// A file that is ready to be published.
pub(super) struct NewFile {
    pub(super) assembled: AssembledFile,
    /// False if it replaces an earlier file.
    pub(super) is_first: bool,
}

pub(super) async fn run(context: &TaskContext, job: &Job) -> Result<JobResult, RecordingError> {
    let resources = &context.resources;
    let listing = ChunkListing::read(context, job.recording).await?;
    let awaits_key = !job.state.key_error.is_empty();
    if job.state.fingerprint == fingerprint(context, &listing, awaits_key) {
        return Ok(wait_for_changes(job, job.state.clone()).into());
    }

    let has_manifests = context.has_manifests().await?;
    let Synced { manifest, unusable, .. } = match has_manifests {
        true => manifest_sync::sync(context, job.recording, None).await?,
        false => Synced::default(),
    };
    let Some(input) = resources.database.assembly_input(job).await? else {
        return Ok(JobOutcome::Done.into());
    };
    if listing.is_empty() {
        let is_complete = |it: &RecordingManifest| {
            it.gaps.is_empty() && it.ended_at_ms == input.record.ended_at_ms
        };
        if manifest.as_ref().is_some_and(is_complete) {
            return Ok(JobOutcome::Done.into());
        }
        // Silence must not take the place of audio that only lacks its master key or its file.
        if let Some(error) = unusable {
            return Err(error);
        }
    }

    let mut record = input.record.clone();
    // The quarantine has already waited for the end of the call.
    if record.ended_at_ms == 0 && !input.is_released {
        // Gateways write chunks even during silence and pauses, so a call without new ones is over.
        let fingerprint = format!("{SEEN}{}", fingerprint(context, &listing, false));
        if job.state.fingerprint != fingerprint {
            let state = JobState { fingerprint, ..JobState::default() };
            return Ok(again(Job::ACTIVE_CALL_INTERVAL_MS, state).into());
        }
    }
    let may_be_uploading =
        record.ended_at_ms > 0 && context.now_ms().abs_diff(record.ended_at_ms) < UPLOAD_GRACE_MS;
    if may_be_uploading && listing.lacks_last_chunk() {
        return Ok(again(UPLOAD_POLL_MS, job.state.clone()).into());
    }

    let chunks = listing.chunks(context).await?;
    if record.ended_at_ms == 0 {
        record.ended_at_ms = estimate_end(context, record.started_at_ms, &chunks).await?;
        // Only the record of the end has the pauses, and says whether the customer refused consent.
        let is_undecided = !input.is_released && input.current.is_none() && !chunks.is_empty();
        if is_undecided && resources.database.has_quarantine() {
            let period_ms = record.started_at_ms..record.ended_at_ms;
            return quarantine::enter(context, job, period_ms).await.map(Into::into);
        }
    } else if may_be_uploading && !is_upload_complete(context, &chunks).await? {
        return Ok(again(UPLOAD_POLL_MS, job.state.clone()).into());
    }

    // Late audio must not cost a recording its codec, even if the setting has changed.
    let file = manifest.as_ref().and_then(|manifest| FileName::parse(&manifest.file));
    let has_wav = file.is_some_and(|file| file.format == FileFormat::Wav);
    let keeps_codec = has_manifests && (context.task.keeps_codec || has_wav);
    let writing = file_writer::write(context, job, &record, &chunks, keeps_codec);
    let Some(mut written) = writing.await? else {
        // The lease is lost, so the outcome will be ignored.
        return Ok(again(0, job.state.clone()).into());
    };
    if !has_manifests {
        // The previous release, which may still read the index, does not know these entries.
        written.assembly.timeline.retain(|span| span.kind() != RecordingSpanKind::NoAudio);
    }
    let name = written.file.object.name.clone();
    let result = conclude(context, job, &input, &record, &listing, &chunks, written);
    if result.file.is_none() {
        // Only the file's deletion job knows of it, and a rewind could lose that job. After a failure
        // here, the job still runs.
        let _ = resources.store.delete_object(&name).await;
    }
    if has_manifests && let Some(file) = &result.file {
        manifest_sync::write_first_manifest(context, &file.assembled, manifest.as_ref()).await?;
    }
    Ok(result)
}

/// Decides whether to publish a file, and whether the chunks are still needed.
fn conclude(
    context: &TaskContext,
    job: &Job,
    input: &AssemblyInput,
    record: &RecordingRecord,
    listing: &ChunkListing,
    chunks: &[StoredChunk],
    written: WrittenFile,
) -> JobResult {
    let error = describe_defects(input, chunks, &written);
    let WrittenFile { file, assembly, unreadable } = written;
    let key_error = unreadable.key_error.map(|error| error.to_string()).unwrap_or_default();
    let start_ms = record.started_at_ms;
    let contents = FileContents { duration_ms: assembly.duration_ms, gaps: assembly.gaps, error };
    let is_worse = match &input.current {
        None => !key_error.is_empty() && unreadable.count == chunks.len(),
        // Chunks may have vanished, or this worker may lack a key. Only the period that both files
        // cover is compared, unless vanished chunks have moved an estimated end.
        Some(current) => {
            let end_ms = start_ms + contents.duration_ms.min(current.duration_ms);
            missing_ms(&contents.gaps, end_ms) > missing_ms(&current.gaps, end_ms)
                || input.record.ended_at_ms == 0 && contents.duration_ms < current.duration_ms
        }
    };
    // A damaged chunk can be restored from a backup, another build may have the missing codec, and
    // an estimated end can be corrected.
    let lacks_codec =
        contents.gaps.iter().any(|gap| gap.cause() == RecordingGapCause::UnsupportedCodec);
    let keeps_chunks = assembly.may_improve
        || is_worse
        || unreadable.count > 0
        || lacks_codec
        || input.record.ended_at_ms == 0;
    let fingerprint = fingerprint(context, listing, !key_error.is_empty());
    let state = JobState { waited_ms: job.state.waited_ms, fingerprint, key_error };
    let outcome = if keeps_chunks { wait_for_changes(job, state) } else { JobOutcome::Done };
    if is_worse || input.current.as_ref() == Some(&contents) {
        return outcome.into();
    }
    let ended_at_ms = record.ended_at_ms.max(start_ms);
    let assembled = AssembledFile { file, ended_at_ms, contents, timeline: assembly.timeline };
    JobResult { outcome, file: Some(NewFile { assembled, is_first: input.current.is_none() }) }
}

/// Schedules the next look at the chunks, or gives up on them. Chunks that lack a key are never
/// given up.
fn wait_for_changes(job: &Job, mut state: JobState) -> JobOutcome {
    if !state.key_error.is_empty() {
        let error = Some(state.key_error.clone());
        return JobOutcome::Again { delay_ms: retry_delay_ms(job), state, error };
    }
    if state.waited_ms >= CHUNK_RETENTION_MS {
        return JobOutcome::Done;
    }
    let delay_ms = state.waited_ms.clamp(RECHECK_DELAY_MIN_MS, RECHECK_DELAY_MAX_MS);
    state.waited_ms += delay_ms;
    again(delay_ms, state)
}

const fn again(delay_ms: u64, state: JobState) -> JobOutcome {
    JobOutcome::Again { delay_ms, state, error: None }
}

/// Returns what the operator should know about a file's audio, or nothing.
fn describe_defects(input: &AssemblyInput, chunks: &[StoredChunk], file: &WrittenFile) -> String {
    let has_gap = |cause| file.assembly.gaps.iter().any(|gap| gap.cause() == cause);
    let unreadable = &file.unreadable;
    if let Some(error) = unreadable.key_error.as_ref().or(unreadable.damage.as_ref()) {
        let (count, total) = (unreadable.count, chunks.len());
        format!("{count} of {total} chunks cannot be read: {error}")
    } else if chunks.is_empty() && has_gap(RecordingGapCause::NotReceived) {
        "no audio has arrived; check that all gateways and workers have the same --recording-store"
            .to_owned()
    } else if has_gap(RecordingGapCause::UnsupportedCodec) {
        "a leg used a codec that workers cannot decode; to recover G.729 audio, run workers with \
         the g729 feature within seven days"
            .to_owned()
    } else if input.is_released {
        "an admin has released this audio from quarantine; its pauses and the customer's \
         consent are unknown"
            .to_owned()
    } else if input.record.ended_at_ms == 0 {
        "the end of the call was not reported, so the recording ends with its last chunk and its \
         timeline is incomplete; check whether the export of the history has lost records"
            .to_owned()
    } else {
        String::new()
    }
}

/// Returns the total length of the gaps before a time.
fn missing_ms(gaps: &[RecordingGap], until_ms: u64) -> u64 {
    gaps.iter().map(|gap| gap.until_ms.min(until_ms).saturating_sub(gap.from_ms)).sum()
}

/// Returns a hash that changes with the chunks and the codecs, and `with_keys` also with the keys.
fn fingerprint(context: &TaskContext, listing: &ChunkListing, with_keys: bool) -> String {
    let mut hash = Sha256::new_with_prefix([u8::from(recording::can_decode_g729())]);
    listing.hash(&mut hash);
    for key in context.task.keys.iter().filter(|_| with_keys) {
        hash.update([u8::from(context.resources.master_keys.rewrap_tenant_key(key).is_ok())]);
    }
    hash.finalize().iter().take(16).fold(String::new(), |mut text, byte| {
        // Writing to a String cannot fail.
        let _ = write!(text, "{byte:02x}");
        text
    })
}

/// Returns true if the gateway that had the call at its end has uploaded all of its chunks.
pub(super) async fn is_upload_complete(
    context: &TaskContext,
    chunks: &[StoredChunk],
) -> Result<bool, RecordingError> {
    let Some(last) = chunks.last() else { return Ok(false) };
    let of_capture = chunks.iter().filter(|chunk| chunk.name.capture == last.name.capture);
    Ok(of_capture.count() as u64 > u64::from(last.name.sequence)
        && read(context, last).await?.is_some_and(|chunk| chunk.is_last))
}

/// Returns the end of the last chunk, for a recording whose end has not been reported.
pub(super) async fn estimate_end(
    context: &TaskContext,
    started_at_ms: u64,
    chunks: &[StoredChunk],
) -> Result<u64, RecordingError> {
    let mut end_ms = chunks.last().map_or(0, |chunk| chunk.name.from_ms);
    for stored in chunks.iter().rev().take(LAST_CHUNKS_TRIED) {
        if let Some(chunk) = read(context, stored).await? {
            end_ms = chunk.until_ms;
            break;
        }
    }
    Ok(end_ms.min(context.now_ms()).max(started_at_ms + 1))
}
