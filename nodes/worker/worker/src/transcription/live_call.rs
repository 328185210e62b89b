//! Advances the live transcript of one recording: chunks become turns, the engine hears each turn,
//! and the redacted text becomes a row.

use std::time::Duration;

use fair_share::{current_tenant, on_behalf_of};
use history_db::assist::{Departures, LiveProgress, LiveRow};
use proto::v1::{
    CallRecording, RecordingChunk, RecordingRecord, RecordingSpanKind, TranscriptionTask,
};
use recording::{
    DURATION_MS_MAX, EDGE_TOLERANCE_MS,
    conversation::{LiveTurnFinder, Turn, is_transcribable},
};
use tokio::{
    task::JoinSet,
    time::{Instant, sleep, timeout_at},
};

use super::{
    categories::matching_categories,
    draft::kept_numbers,
    live_draft::{LiveDraft, period_of},
    segments,
};
use crate::{
    recordings::{CATCH_UP_MS, RecordingError},
    stt::{SttEngine, SttError, SttPriority, SttRequest, SttText},
};

/// A turn that the engine has not heard after this time is left to the final transcript.
const TURN_LIFETIME: Duration = Duration::from_secs(60);
const RETRY_DELAY: Duration = Duration::from_secs(2);
/// Readers are told when the engine or the audio is this late.
const LATE: Duration = Duration::from_secs(10);
/// Turns that begin this soon after missing audio may have lost their first word.
const GAP_MARGIN_MS: u64 = 300;

const ENGINE_FAILS: &str = "the speech-to-text engine is failing";
const ENGINE_IS_SLOW: &str = "the speech-to-text engine is slow";
const NO_AUDIO: &str = "the call's audio cannot be read from the recording store";
const TIMELINE_IS_FULL: &str = "the call has had too many holds and pauses to be followed";

/// A recording whose live transcript this worker writes.
pub(super) struct LiveCall {
    record: RecordingRecord,
    finder: LiveTurnFinder,
    /// The Unix time up to which the finder has audio, and that up to which it has searched it.
    received_until_ms: u64,
    searched_until_ms: u64,
    received_at: Instant,
    /// The chunks that the finder has not seen yet, each with its capture.
    chunks: Vec<(u64, RecordingChunk)>,
    attempts: JoinSet<(Attempt, Result<SttText, SttError>)>,
    /// The start of each turn that is with the engine, and when it was found.
    pending: Vec<(u64, Instant)>,
    has_engine_failed: bool,
    draft: LiveDraft,
    categories: Vec<String>,
    /// The problem in the stored row, and when that was written. It is `None` if the row is outdated.
    saved: Option<(&'static str, Instant)>,
}

/// A turn on its way to the engine.
pub(super) struct Attempt {
    turn: Turn,
    samples: Vec<i16>,
    found_at: Instant,
}

impl LiveCall {
    /// Continues after what is stored, or begins.
    pub(super) fn new(record: &RecordingRecord, stored: LiveProgress, now_ms: u64) -> Self {
        let started_at_ms = record.started_at_ms;
        let from_ms = stored.cursor_ms.max(now_ms.saturating_sub(started_at_ms + CATCH_UP_MS));
        let finder = LiveTurnFinder::new(
            started_at_ms,
            from_ms,
            stored.turns.iter().map(period_of).collect(),
        );
        let has_gap = from_ms > stored.cursor_ms;
        let mut draft = LiveDraft::new(stored);
        if has_gap {
            draft.add_gap(from_ms + GAP_MARGIN_MS);
        }

        Self {
            record: RecordingRecord::default(),
            finder,
            received_until_ms: started_at_ms + from_ms,
            searched_until_ms: started_at_ms + from_ms,
            received_at: Instant::now(),
            chunks: Vec::new(),
            attempts: JoinSet::new(),
            pending: Vec::new(),
            has_engine_failed: false,
            draft,
            categories: Vec::new(),
            saved: None,
        }
    }

    /// Returns the Unix time from which the call needs audio.
    pub(super) const fn received_until_ms(&self) -> u64 {
        self.received_until_ms
    }

    pub(super) fn categories(&self) -> &[String] {
        &self.categories
    }

    /// Takes the shard's current record.
    pub(super) fn update(&mut self, record: &RecordingRecord) {
        if *record != self.record {
            self.record = record.clone();
            self.remove_excluded_turns();
            self.saved = None;
        }
    }

    /// Takes the next chunk, or passes on why it is unreadable.
    pub(super) fn receive(
        &mut self,
        chunk: Result<(u64, RecordingChunk), RecordingError>,
    ) -> Result<(), RecordingError> {
        let (capture, chunk) = chunk?;
        if chunk.from_ms > self.received_until_ms + EDGE_TOLERANCE_MS {
            self.add_gap(chunk.from_ms);
        }
        self.received_until_ms = self.received_until_ms.max(chunk.until_ms);
        self.received_at = Instant::now();
        self.chunks.push((capture, chunk));
        Ok(())
    }

    pub(super) const fn has_unsearched_audio(&self) -> bool {
        self.searched_until_ms < self.received_until_ms || !self.chunks.is_empty()
    }

    /// Decodes the new audio, and returns the turns that have ended. It takes about a millisecond.
    pub(super) fn find_turns(&mut self, known_until_ms: u64) -> Vec<Attempt> {
        for (capture, chunk) in std::mem::take(&mut self.chunks) {
            if !self.finder.push_chunk(capture, &chunk) {
                self.add_gap(chunk.until_ms);
            }
        }
        self.searched_until_ms = self.received_until_ms.min(known_until_ms);

        let mut turns = self.finder.take_turns(&self.record, known_until_ms);
        // An entry that the timeline lacks may be a pause.
        if self.record.spans_omitted > 0 {
            turns.clear();
            self.add_gap(self.received_until_ms);
        }
        turns
            .into_iter()
            .map(|(turn, samples)| Attempt { turn, samples, found_at: Instant::now() })
            .collect()
    }

    /// Sends a turn to the engine after a delay.
    pub(super) fn send(
        &mut self,
        engine: &SttEngine,
        attempt: Attempt,
        delay: Duration,
        task: &TranscriptionTask,
    ) {
        self.pending.push((attempt.turn.time_ms(0), attempt.found_at));
        let engine = engine.clone();
        let language = self.language(task).to_owned();
        let hearing = async move {
            if !delay.is_zero() {
                sleep(delay).await;
            }
            let request = SttRequest {
                samples: &attempt.samples,
                language: &language,
                hints: "",
                priority: SttPriority::Turn,
            };
            let heard =
                timeout_at(attempt.found_at + TURN_LIFETIME, Box::pin(engine.transcribe(request)))
                    .await;
            (attempt, heard.unwrap_or(Err(SttError::Timeout(TURN_LIFETIME))))
        };
        self.attempts.spawn(on_behalf_of(&current_tenant(), hearing));
    }

    /// Takes the engine's answers, sends failed turns again, and returns the errors.
    pub(super) fn collect(
        &mut self,
        engine: &SttEngine,
        task: &TranscriptionTask,
    ) -> Vec<SttError> {
        let mut errors = Vec::new();
        while let Some(Ok((attempt, heard))) = self.attempts.try_join_next() {
            let key = (attempt.turn.time_ms(0), attempt.found_at);
            if let Some(index) = self.pending.iter().position(|it| *it == key) {
                self.pending.swap_remove(index);
            }

            self.has_engine_failed = heard.is_err();
            match heard {
                Ok(heard) => {
                    self.draft.add(&attempt.turn, segments::of_turn(heard, &attempt.turn));
                    self.remove_excluded_turns();
                }
                Err(error) => {
                    match attempt.found_at.elapsed() + RETRY_DELAY < TURN_LIFETIME {
                        true => self.send(engine, attempt, RETRY_DELAY, task),
                        false => self.draft.add_gap(attempt.turn.end_ms()),
                    }
                    errors.push(error);
                }
            }
        }
        errors
    }

    /// Redacts what is new, and returns the row if it must be written.
    pub(super) fn row_to_save(&mut self, task: &TranscriptionTask) -> Option<LiveRow> {
        let cursor_ms = self
            .pending
            .iter()
            .map(|(from_ms, _)| *from_ms)
            .fold(self.finder.pending_from_ms(), u64::min);
        let language = self.language(task).to_owned();
        if self.draft.redact(cursor_ms, &language, kept_numbers(task)) {
            self.categories = matching_categories(
                &task.categories,
                self.draft.segments(),
                &self.record.queues,
                &language,
            );
            self.saved = None;
        }

        let refresh = Duration::from_millis(LiveRow::REFRESH_MS);
        let is_current = self
            .saved
            .is_some_and(|(problem, at)| problem == self.problem() && at.elapsed() < refresh);
        (!is_current).then(|| LiveRow {
            recording: self.record.recording,
            call: self.record.call,
            started_ms: self.record.started_at_ms,
            queue: self.record.queues.last().cloned().unwrap_or_default(),
            language,
            agents: self.record.agents.clone(),
            departures: self.departures(),
            categories: self.categories.clone(),
            problem: self.problem().to_owned(),
            progress: self.draft.progress(cursor_ms),
        })
    }

    fn departures(&self) -> Departures {
        let record = &self.record;
        let left = record.agents.iter().filter_map(|agent| {
            let mut spans = record.timeline.iter();
            let last =
                spans.rfind(|it| it.kind() == RecordingSpanKind::Party && it.party == *agent)?;
            let position = last.until_ms.saturating_sub(record.started_at_ms);
            (last.until_ms != 0).then(|| (agent.clone(), position))
        });
        left.collect()
    }

    pub(super) fn mark_saved(&mut self) {
        self.saved = Some((self.problem(), Instant::now()));
    }

    fn problem(&self) -> &'static str {
        match self.pending.iter().map(|(_, found_at)| found_at.elapsed()).max() {
            _ if self.record.spans_omitted > 0 => TIMELINE_IS_FULL,
            _ if self.has_engine_failed => ENGINE_FAILS,
            Some(waited) if waited > LATE / 2 => ENGINE_IS_SLOW,
            _ if self.received_at.elapsed() > LATE => NO_AUDIO,
            _ => "",
        }
    }

    fn language<'a>(&'a self, task: &'a TranscriptionTask) -> &'a str {
        if self.record.language.is_empty() { &task.default_language } else { &self.record.language }
    }

    /// Notes that audio is missing before a Unix time.
    fn add_gap(&mut self, until_ms: u64) {
        self.draft.add_gap(until_ms.saturating_sub(self.record.started_at_ms) + GAP_MARGIN_MS);
    }

    /// A pause can be reported with an earlier start, to cover what was said just before it.
    fn remove_excluded_turns(&mut self) {
        self.draft.retain(is_transcribable(&CallRecording {
            started_at_ms: self.record.started_at_ms,
            duration_ms: DURATION_MS_MAX,
            timeline: self.record.timeline.clone(),
            ..CallRecording::default()
        }));
    }
}
