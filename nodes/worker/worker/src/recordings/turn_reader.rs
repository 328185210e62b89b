//! Reads the audio of speaker turns from a recording's file, for transcription.

use std::sync::Arc;

use proto::v1::{CallRecording, RecordingRange, RecordingTask, TranscriptionTask};
use recording::{
    FileFormat,
    conversation::{Turn, TurnDecoder},
};

use super::{RecordingArchive, RecordingError, TaskContext, playback};

/// The size of one read, which is about a minute of conversation in Ogg Opus.
const READ_BYTES: u32 = 256 << 10;

/// Reads a recording once from start to end, and keeps only the turns that have not been taken yet.
pub(crate) struct TurnReader {
    context: TaskContext,
    next_range: RecordingRange,
    /// Unset while another thread decodes, and after an error.
    decoder: Option<TurnDecoder>,
}

impl RecordingArchive {
    /// Returns the context in which a transcription task reads its tenant's audio.
    pub(super) fn transcription_context(&self, task: &TranscriptionTask) -> TaskContext {
        let task = RecordingTask {
            tenant: task.tenant.clone(),
            tenant_number: task.tenant_number,
            keys: task.keys.clone(),
            ..RecordingTask::default()
        };
        TaskContext::new(Arc::clone(&self.resources), task)
    }

    /// Prepares to read turns of a recording of the task's tenant.
    pub(crate) fn read_turns(
        &self,
        task: &TranscriptionTask,
        recording: &CallRecording,
        turns: impl IntoIterator<Item = Turn>,
    ) -> TurnReader {
        let sha256 = recording.sha256.clone();
        let format = FileFormat::named(&recording.format);
        TurnReader {
            context: self.transcription_context(task),
            next_range: RecordingRange {
                id: recording.id,
                length: READ_BYTES,
                sha256,
                ..RecordingRange::default()
            },
            decoder: Some(TurnDecoder::new(format, recording.duration_ms, turns)),
        }
    }
}

impl TurnReader {
    /// Returns the samples of the next `count` turns at 8 kHz.
    pub(crate) async fn take(&mut self, count: usize) -> Result<Vec<Vec<i16>>, RecordingError> {
        let damaged = || {
            let reason = "the recording's file cannot be decoded; restore it from a backup";
            RecordingError::Permanent(reason.to_owned())
        };
        let resources = &self.context.resources;
        loop {
            let mut decoder = self.decoder.take().ok_or_else(damaged)?;
            if let Some(turns) = decoder.take(count) {
                let rate_hz = decoder.sample_rate_hz();
                self.decoder = Some(decoder);
                let resample = move |turn: &Vec<i16>| speech::resample_to_8_khz(turn, rate_hz);
                return resources.compute(move || turns.iter().map(resample).collect()).await;
            }
            let bytes = Box::pin(playback::read(&self.context, &self.next_range)).await?;
            if bytes.is_empty() {
                return Err(damaged());
            }
            self.next_range.offset += bytes.len() as u64;
            self.decoder =
                resources.compute(move || decoder.push(&bytes).ok().map(|()| decoder)).await?;
        }
    }
}
