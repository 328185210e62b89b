//! Runs the tasks that transcribe call recordings and voicemail.
//!
//! The crate `history-db` holds the queue of jobs, and `recording::conversation` selects the speech
//! that the engine may hear. `job` runs one job, `segments` turns the engine's text into redacted
//! segments with speakers and times, and `categories` tags the call. `live_job` does the same for calls
//! in progress.

mod categories;
mod draft;
mod job;
mod live_call;
mod live_draft;
mod live_job;
mod segments;
mod speech_audio;

use std::{
    ops::ControlFlow,
    time::{Duration, Instant},
};

use api_types::TenantName;
use history_db::{Database, transcripts::TranscriptSource};
use proto::v1::{
    LiveRecordingList, TaskFailure, TranscriptSegment, TranscriptionResult, TranscriptionTask,
    VoicemailAudio, task_failure::Reason,
};

use self::{
    draft::Draft,
    job::{JobError, JobRunner},
    live_job::{LiveJobs, Step},
    speech_audio::SpeechAudio,
};
use crate::{
    history_tasks::database_failure,
    recordings::RecordingArchive,
    stt::{SttEngine, SttPriority, SttRequest},
};

/// A task starts no further request to the engine after this time. The job then goes to the end of
/// the queue, so that neither a long call nor one tenant keeps the others waiting.
const TIME_SLICE: Duration = Duration::from_secs(20);
/// How often live transcripts get the current timelines and the new audio.
const LIVE_STEP: Duration = Duration::from_millis(250);

/// Transcribes recordings and voicemail with a worker's STT engine.
pub(crate) struct Transcriber {
    engine: SttEngine,
    time_slice: Duration,
    live_jobs: LiveJobs,
}

impl Transcriber {
    pub(crate) fn new(engine: SttEngine) -> Self {
        Self { engine, time_slice: TIME_SLICE, live_jobs: LiveJobs::default() }
    }

    /// Advances the live transcripts of one gateway's calls.
    pub(crate) async fn follow_calls(
        &self,
        task: &TranscriptionTask,
        list: &LiveRecordingList,
        database: &Database,
        archive: &RecordingArchive,
    ) -> Result<TranscriptionResult, TaskFailure> {
        let step = Step {
            task,
            list,
            engine: &self.engine,
            database,
            archive,
            duration: LIVE_STEP.min(self.time_slice),
        };
        self.live_jobs.run(step).await.map_err(database_failure)
    }

    /// Frees the memory of the calls that this worker no longer follows.
    pub(crate) fn forget_idle_calls(&self) {
        self.live_jobs.forget_idle();
    }

    /// Makes every task end after one request to the engine.
    #[cfg(test)]
    pub(crate) fn without_time(self) -> Self {
        Self { time_slice: Duration::ZERO, ..self }
    }

    /// Runs a tenant's due jobs for recordings, or discards them if its policy no longer covers them.
    pub(crate) async fn run_recording_jobs(
        &self,
        task: &TranscriptionTask,
        database: &Database,
        archive: Option<&RecordingArchive>,
    ) -> Result<TranscriptionResult, TaskFailure> {
        let runner = JobRunner { transcriber: self, task, database, started: Instant::now() };
        let result = match task.policy().covers_recordings() {
            true => transcribe_recordings(&runner, archive).await,
            false => discard(&runner, TranscriptSource::Recording).await,
        };
        result.map_err(database_failure)
    }

    /// Like `run_recording_jobs`, for one voicemail.
    pub(crate) async fn run_voicemail_job(
        &self,
        task: &TranscriptionTask,
        database: &Database,
        voicemail: &VoicemailAudio,
    ) -> Result<TranscriptionResult, TaskFailure> {
        let runner = JobRunner { transcriber: self, task, database, started: Instant::now() };
        let result = match task.policy().covers_voicemail() {
            true => transcribe_voicemail(&runner, voicemail).await,
            false => discard(&runner, TranscriptSource::Voicemail).await,
        };
        result.map_err(database_failure)
    }

    /// Returns the redacted text of a voicemail, and stores nothing.
    pub(crate) async fn voicemail_text(
        &self,
        voicemail: &VoicemailAudio,
        task: &TranscriptionTask,
    ) -> Result<String, TaskFailure> {
        let language = &task.default_language;
        let transcribing = async {
            let mut audio = SpeechAudio::of_voicemail(&voicemail.audio, 0).await?;
            let mut draft = Draft::new(Vec::new(), language, task);
            while let Some(segments) = self.transcribe_next(&mut audio, language).await? {
                draft.extend(segments);
            }
            let segments = draft.redacted(None);
            Ok::<_, JobError>(segments.into_iter().map(|it| it.text).collect::<Vec<_>>().join(" "))
        };
        transcribing.await.map_err(|error| Reason::Temporary(error.to_string()).into())
    }

    /// Transcribes the next turn. Returns `None` at the end of the audio.
    ///
    /// Each turn is sent alone. An engine would join several into one sentence, and so move an
    /// answer in front of the question that makes it a secret.
    async fn transcribe_next(
        &self,
        audio: &mut SpeechAudio,
        language: &str,
    ) -> Result<Option<Vec<TranscriptSegment>>, JobError> {
        let Some((turn, samples)) = audio.next_turn().await? else { return Ok(None) };
        let priority = SttPriority::Background;
        let request = SttRequest { samples: &samples, language, hints: "", priority };
        let heard = Box::pin(self.engine.transcribe(request)).await?;
        Ok(Some(segments::of_turn(heard, &turn)))
    }
}

/// Runs the tenant's due jobs until the time is up or one of them must be retried.
async fn transcribe_recordings(
    runner: &JobRunner<'_>,
    archive: Option<&RecordingArchive>,
) -> Result<TranscriptionResult, history_db::Error> {
    let (JobRunner { task, database, .. }, mut result) = (runner, TranscriptionResult::default());
    let tenant = TenantName::new(&task.tenant);
    while let Some(job) = database.claim_recording_transcript(tenant, runner.now_ms()).await? {
        let outcome = Box::pin(runner.transcribe_recording(&job, archive)).await;
        if runner.record(&job, outcome, &mut result).await? == ControlFlow::Break(()) {
            break;
        }
        if runner.is_time_up() {
            result.has_more = true;
            break;
        }
    }
    Ok(result)
}

async fn transcribe_voicemail(
    runner: &JobRunner<'_>,
    voicemail: &VoicemailAudio,
) -> Result<TranscriptionResult, history_db::Error> {
    let (JobRunner { task, database, .. }, mut result) = (runner, TranscriptionResult::default());
    let tenant = TenantName::new(&task.tenant);
    match database.claim_voicemail_transcript(tenant, voicemail.id, runner.now_ms()).await? {
        Some(job) if voicemail.is_deleted => database.discard_transcript(&job).await?,
        Some(job) => {
            let outcome = Box::pin(runner.transcribe_voicemail(&job, &voicemail.audio)).await;
            let _ = runner.record(&job, outcome, &mut result).await?;
        }
        None => {}
    }
    Ok(result)
}

async fn discard(
    runner: &JobRunner<'_>,
    source: TranscriptSource,
) -> Result<TranscriptionResult, history_db::Error> {
    let tenant = TenantName::new(&runner.task.tenant);
    let has_more = runner.database.discard_pending_transcripts(tenant, source).await?;
    Ok(TranscriptionResult { has_more, ..TranscriptionResult::default() })
}
