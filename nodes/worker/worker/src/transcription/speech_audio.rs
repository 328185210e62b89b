//! Provides the speech of a recording or a voicemail, one turn at a time.

use std::collections::VecDeque;

use audio::{AudioClip, SAMPLE_RATE_HZ};
use proto::v1::{CallRecording, TranscriptionTask};
use recording::conversation::{TranscribedPeriod, Turn, recording_windows, voicemail_windows};
use tokio::task::spawn_blocking;

use super::JobError;
use crate::recordings::{RecordingArchive, TurnReader};

/// The turns that remain to be transcribed.
pub(super) struct SpeechAudio {
    source: Source,
    /// The rest of the current window, with the samples of each turn at 8 kHz.
    current: VecDeque<(Turn, Vec<i16>)>,
    later: VecDeque<Vec<Turn>>,
}

enum Source {
    Recording(Box<TurnReader>),
    Voicemail(AudioClip),
}

impl SpeechAudio {
    /// Returns the speech of a recording that is not `done`, after its first `turns_done` turns.
    pub(super) fn of_recording(
        archive: &RecordingArchive,
        task: &TranscriptionTask,
        recording: &CallRecording,
        done: &[TranscribedPeriod],
        turns_done: usize,
    ) -> Self {
        let later = skip_turns(recording_windows(recording, done), turns_done);
        let reader = archive.read_turns(task, recording, later.iter().flatten().cloned());
        Self { source: Source::Recording(Box::new(reader)), current: VecDeque::new(), later }
    }

    /// Returns the speech of a voicemail's WAV file after its first `turns_done` turns.
    pub(super) async fn of_voicemail(wav: &[u8], turns_done: usize) -> Result<Self, JobError> {
        let wav = wav.to_vec();
        let analysing = spawn_blocking(move || {
            let clip = audio::parse_stored_wav(&wav)?;
            let later = skip_turns(voicemail_windows(clip.samples()), turns_done);
            Some(Self { source: Source::Voicemail(clip), current: VecDeque::new(), later })
        });
        let reason = "the voicemail's audio is currently not available from any node";
        analysing.await.ok().flatten().ok_or_else(|| JobError::Temporary(reason.to_owned()))
    }

    pub(super) fn is_finished(&self) -> bool {
        self.current.is_empty() && self.later.is_empty()
    }

    /// Returns the start of the earliest turn that remains.
    pub(super) fn pending_from_ms(&self) -> Option<u64> {
        let turns = self.current.iter().map(|(turn, _)| turn).chain(self.later.iter().flatten());
        turns.map(|turn| turn.time_ms(0)).min()
    }

    /// Takes the next turn with its samples, or returns `None` at the end.
    pub(super) async fn next_turn(&mut self) -> Result<Option<(Turn, Vec<i16>)>, JobError> {
        if self.current.is_empty() {
            let Some(turns) = self.later.pop_front() else { return Ok(None) };
            let samples = match &mut self.source {
                Source::Recording(reader) => reader.take(turns.len()).await?,
                Source::Voicemail(clip) => turns.iter().map(|turn| cut(clip, turn)).collect(),
            };
            self.current = turns.into_iter().zip(samples).collect();
        }
        Ok(self.current.pop_front())
    }
}

fn skip_turns(windows: Vec<Vec<Turn>>, mut count: usize) -> VecDeque<Vec<Turn>> {
    let rest = windows.into_iter().filter_map(|mut window| {
        let skipped = count.min(window.len());
        count -= skipped;
        window.drain(..skipped);
        (!window.is_empty()).then_some(window)
    });
    rest.collect()
}

fn cut(clip: &AudioClip, turn: &Turn) -> Vec<i16> {
    let index = |ms: u64| (ms * u64::from(SAMPLE_RATE_HZ) / 1_000) as usize;
    let parts = turn.clips_ms.iter().map(|ms| index(ms.start)..index(ms.end));
    parts.filter_map(|part| clip.samples().get(part)).flatten().copied().collect()
}
