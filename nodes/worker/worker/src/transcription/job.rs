//! Runs a transcription job while it renews the lease, and records the outcome.

use std::{
    ops::ControlFlow,
    time::{Duration, Instant},
};

use history_db::{Database, assist::LiveTurn, transcripts::TranscriptJob};
use proto::v1::{
    CallRecording, Transcript, TranscriptSegment, TranscriptionResult, TranscriptionTask,
};
use recording::conversation::{conversation_metrics, is_transcribable};
use telemetry::{Span, TraceSpanKind};
use tokio::time::sleep;

use super::{
    Draft, SpeechAudio, Transcriber, categories::matching_categories, live_draft::period_of,
};
use crate::{
    recordings::{RecordingArchive, RecordingError},
    stt::SttError,
};

/// A run continues for up to this many time slices while its draft hides numbers that may be harmless.
const TIME_SLICES_MAX: u32 = 6;

/// Why a run did not finish its job. The text contains nothing that a caller said.
#[derive(Debug, thiserror::Error)]
pub(super) enum JobError {
    #[error("the task's time is up")]
    TimeUp,
    #[error("the audio has been deleted or replaced, or another worker has taken the job")]
    LeaseLost,
    #[error("{0}")]
    Temporary(String),
    #[error(transparent)]
    Database(#[from] history_db::Error),
}

/// Runs the jobs of one task.
pub(super) struct JobRunner<'a> {
    pub(super) transcriber: &'a Transcriber,
    pub(super) task: &'a TranscriptionTask,
    pub(super) database: &'a Database,
    pub(super) started: Instant,
}

impl From<SttError> for JobError {
    fn from(error: SttError) -> Self {
        // Even a refusal is retried: an operator can correct a wrong key, model or proxy limit.
        Self::Temporary(error.to_string())
    }
}

impl From<RecordingError> for JobError {
    fn from(error: RecordingError) -> Self {
        match error {
            RecordingError::Database(error) => Self::Database(error),
            // An operator can restore a missing key or file.
            RecordingError::Temporary(text) | RecordingError::Permanent(text) => {
                Self::Temporary(text)
            }
        }
    }
}

impl JobRunner<'_> {
    /// Returns the time by the node's clock, so that the clocks of workers need not agree on leases.
    pub(super) fn now_ms(&self) -> u64 {
        self.task.now_ms.saturating_add(self.started.elapsed().as_millis() as u64)
    }

    pub(super) fn is_time_up(&self) -> bool {
        self.started.elapsed() >= self.transcriber.time_slice
    }

    pub(super) async fn transcribe_recording(
        &self,
        job: &TranscriptJob,
        archive: Option<&RecordingArchive>,
    ) -> Result<(), JobError> {
        let reason = "the worker with the STT engine has no --recording-store";
        let archive = archive.ok_or_else(|| JobError::Temporary(reason.to_owned()))?;
        let transcribing = Box::pin(async {
            let recording =
                self.database.recording(job.tenant.as_ref(), None, job.source_id).await?;
            let recording = recording.ok_or(JobError::LeaseLost)?;
            let live = self.reusable_turns(job, &recording).await?;
            let done: Vec<_> = live.iter().map(period_of).collect();
            let audio =
                SpeechAudio::of_recording(archive, self.task, &recording, &done, job.turns_done);

            // The draft of an earlier run already has them.
            let known =
                live.into_iter().filter(|_| job.turns_done == 0).flat_map(|turn| turn.segments);
            self.transcribe(job.clone(), audio, known.collect(), Some(&recording)).await
        });
        self.with_lease(job, transcribing).await
    }

    /// Returns the turns of the live transcript that the engine need not hear again.
    async fn reusable_turns(
        &self,
        job: &TranscriptJob,
        recording: &CallRecording,
    ) -> Result<Vec<LiveTurn>, JobError> {
        let progress =
            self.database.live_progress(job.tenant.as_ref(), &[recording.id]).await?.pop();
        let mut turns = progress.map(|(_, progress)| progress.turns).unwrap_or_default();

        // A live transcript does not name an external party.
        let is_named =
            |turn: &LiveTurn| !turn.is_agent || turn.segments.iter().all(|it| !it.party.is_empty());
        let is_allowed = is_transcribable(recording);
        turns.retain(|turn| turn.is_settled && is_named(turn) && is_allowed(&turn.period_ms));
        Ok(turns)
    }

    pub(super) async fn transcribe_voicemail(
        &self,
        job: &TranscriptJob,
        wav: &[u8],
    ) -> Result<(), JobError> {
        let audio = SpeechAudio::of_voicemail(wav, job.turns_done).await?;
        self.with_lease(job, Box::pin(self.transcribe(job.clone(), audio, Vec::new(), None))).await
    }

    /// Records the outcome of a run, and returns whether the task may take another job.
    pub(super) async fn record(
        &self,
        job: &TranscriptJob,
        outcome: Result<(), JobError>,
        result: &mut TranscriptionResult,
    ) -> Result<ControlFlow<()>, history_db::Error> {
        match outcome {
            Ok(()) => result.done += 1,
            Err(JobError::LeaseLost) => {}
            Err(JobError::TimeUp) => {
                self.database.release_transcript_job(job, self.now_ms()).await?;
                result.has_more = true;
            }
            // The next job would probably fail for the same reason.
            Err(JobError::Temporary(error)) => {
                self.database.retry_transcript_job(job, &error, self.now_ms()).await?;
                (result.failed, result.error) = (result.failed + 1, error);
                return Ok(ControlFlow::Break(()));
            }
            // The job becomes due again when its lease expires.
            Err(JobError::Database(error)) => return Err(error),
        }
        Ok(ControlFlow::Continue(()))
    }

    async fn transcribe(
        &self,
        mut job: TranscriptJob,
        mut audio: SpeechAudio,
        known: Vec<TranscriptSegment>,
        recording: Option<&CallRecording>,
    ) -> Result<(), JobError> {
        let language = match job.language.as_str() {
            "" => self.task.default_language.clone(),
            language => language.to_owned(),
        };
        let mut draft = Draft::new(std::mem::take(&mut job.draft), &language, self.task);
        draft.extend(known);
        while let Some(segments) = self.transcriber.transcribe_next(&mut audio, &language).await? {
            job.turns_done += 1;
            draft.extend(segments);
            if audio.is_finished() {
                break;
            }

            // The draft is redacted too, so that no card data ever reaches the database.
            job.draft = draft.redacted(audio.pending_from_ms());
            if !self.database.save_transcript_draft(&mut job).await? {
                return Err(JobError::LeaseLost);
            }
            let is_overdue =
                self.started.elapsed() >= self.transcriber.time_slice * TIME_SLICES_MAX;
            if is_overdue || (self.is_time_up() && job.draft == draft.redacted(None)) {
                return Err(JobError::TimeUp);
            }
        }

        let segments = draft.redacted(None);
        let categories = recording.map(|recording| {
            matching_categories(
                &self.task.categories,
                segments.iter(),
                &recording.queues,
                &language,
            )
        });
        let transcript = Transcript {
            language,
            segments,
            categories: categories.unwrap_or_default(),
            metrics: recording.map(conversation_metrics),
            ..Transcript::default()
        };
        let (webhooks, now_ms) = (&self.task.subscriptions, self.now_ms());
        let publishing = self.database.publish_transcript(&job, &transcript, webhooks, now_ms);
        if Box::pin(publishing).await? { Ok(()) } else { Err(JobError::LeaseLost) }
    }

    /// Runs `work` in its call's trace while it renews the lease, and cancels it if the lease is lost.
    async fn with_lease(
        &self,
        job: &TranscriptJob,
        work: impl Future<Output = Result<(), JobError>>,
    ) -> Result<(), JobError> {
        let renewing = async {
            loop {
                sleep(Duration::from_millis(TranscriptJob::RENEWAL_INTERVAL_MS)).await;
                // After a database error, the next write finds out whether the lease has survived.
                if self.database.renew_transcript_job(job, self.now_ms()).await == Ok(false) {
                    return Err(JobError::LeaseLost);
                }
            }
        };

        let span = Span::of_call(job.call_id, "transcription", TraceSpanKind::Internal);
        let outcome = tokio::select! {
            biased;
            outcome = span.scope(work) => outcome,
            outcome = renewing => outcome,
        };
        if let Err(error @ (JobError::Temporary(_) | JobError::Database(_))) = &outcome {
            span.fail("job-failed", error);
        }
        outcome
    }
}
