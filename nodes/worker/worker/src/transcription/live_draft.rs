//! Keeps the turns of one live transcript, and redacts them as the dialogue continues.
//!
//! Only redacted text leaves this type. The engine's own text stays in memory for as long as it can
//! explain a later number.

use std::ops::Range;

use history_db::assist::{LiveProgress, LiveTurn};
use proto::v1::{RecordingChannel, TranscriptSegment};
use recording::conversation::{TranscribedPeriod, Turn};
use speech_text::{KeptNumbers, REDACTED};

use super::draft::{CONTEXT_MS, redact_dialogue};

/// How many turns before the undecided ones are redacted with them.
const CONTEXT_TURNS: usize = 60;
/// For this long after missing speech, any number may be the answer to a question that nobody heard.
const DOUBT_AFTER_GAP_MS: u64 = 120_000;
/// The most turns, which is about two hours of talk. The earliest ones make room for further ones.
const TURNS_MAX: usize = 2_000;

/// The turns of a live transcript, in the order in which they began.
pub(super) struct LiveDraft {
    turns: Vec<DraftTurn>,
    /// The end of the latest speech that is missing, or 0.
    gap_until_ms: u64,
    /// True if a turn has been added or removed since the last redaction.
    is_changed: bool,
}

struct DraftTurn {
    redacted: LiveTurn,
    /// The engine's segments, unless another worker has heard the turn or it is long past.
    heard: Option<Vec<TranscriptSegment>>,
    /// True until the speech after it can no longer change its text.
    is_undecided: bool,
    /// True if it may have lost words to a gap.
    is_near_gap: bool,
}

impl LiveDraft {
    pub(super) fn new(stored: LiveProgress) -> Self {
        let turn =
            |redacted| DraftTurn { redacted, heard: None, is_undecided: false, is_near_gap: false };
        let turns = stored.turns.into_iter().map(turn).collect();
        Self { turns, gap_until_ms: stored.gap_until_ms, is_changed: true }
    }

    /// Adds what the engine has heard. It appears with the next call of [`Self::redact`].
    pub(super) fn add(&mut self, turn: &Turn, heard: Vec<TranscriptSegment>) {
        let period_ms = turn.time_ms(0)..turn.end_ms();
        let index = self.turns.partition_point(|it| it.redacted.period_ms.start <= period_ms.start);
        let is_near_gap = period_ms.start < self.gap_until_ms;
        let is_agent = turn.channel != RecordingChannel::Customer;
        let redacted = LiveTurn { is_agent, period_ms, is_settled: false, segments: Vec::new() };
        self.turns.insert(
            index,
            DraftTurn { redacted, heard: Some(heard), is_undecided: true, is_near_gap },
        );

        if self.turns.len() > TURNS_MAX {
            let earliest = self.turns.remove(0);
            self.add_gap(earliest.redacted.period_ms.end);
        }
        self.is_changed = true;
    }

    /// Notes that speech is missing before a position.
    pub(super) fn add_gap(&mut self, until_ms: u64) {
        self.gap_until_ms = self.gap_until_ms.max(until_ms);
        self.is_changed = true;
    }

    /// Removes the turns whose period has turned out to be a hold or a pause.
    pub(super) fn retain(&mut self, is_allowed: impl Fn(&Range<u64>) -> bool) {
        let count = self.turns.len();
        self.turns.retain(|turn| is_allowed(&turn.redacted.period_ms));
        self.is_changed |= self.turns.len() < count;
    }

    /// Redacts the undecided turns, given the position before which all speech has been heard.
    /// Returns true if the transcript may have changed.
    pub(super) fn redact(
        &mut self,
        heard_until_ms: u64,
        language: &str,
        kept: KeptNumbers,
    ) -> bool {
        let has_context =
            |turn: &DraftTurn| turn.redacted.period_ms.end + CONTEXT_MS <= heard_until_ms;
        let first =
            self.turns.iter().position(|turn| turn.is_undecided).unwrap_or(self.turns.len());
        let (past, recent) = self.turns.split_at_mut(first.saturating_sub(CONTEXT_TURNS));
        past.iter_mut().rev().map_while(|turn| turn.heard.take()).for_each(drop);

        let reveals =
            |turn: &DraftTurn| turn.is_undecided && has_context(turn) && !turn.redacted.is_settled;
        let is_due = std::mem::take(&mut self.is_changed) || recent.iter().any(reveals);
        if is_due {
            let doubtful_until_ms =
                if self.gap_until_ms > 0 { self.gap_until_ms + DOUBT_AFTER_GAP_MS } else { 0 };
            let dialogue = recent.iter().flat_map(|turn| {
                let lacks_context =
                    !has_context(turn) || turn.redacted.period_ms.start < doubtful_until_ms;
                turn.heard
                    .as_ref()
                    .unwrap_or(&turn.redacted.segments)
                    .iter()
                    .map(move |it| (it, lacks_context))
            });
            let mut texts = redact_dialogue(&Vec::from_iter(dialogue), language, kept).into_iter();
            recent.iter_mut().for_each(|turn| turn.take_texts(&mut texts));
        }
        for turn in recent {
            turn.is_undecided &= !has_context(turn);
        }
        is_due
    }

    pub(super) fn segments(&self) -> impl Iterator<Item = &TranscriptSegment> {
        self.turns.iter().flat_map(|turn| &turn.redacted.segments)
    }

    /// Returns what a worker stores, given the position before which no speech waits for the engine.
    pub(super) fn progress(&self, cursor_ms: u64) -> LiveProgress {
        let turns = self.turns.iter().map(|turn| turn.redacted.clone()).collect();
        LiveProgress { cursor_ms, gap_until_ms: self.gap_until_ms, turns }
    }
}

impl DraftTurn {
    /// Takes one text for each segment, and uses them if the turn is undecided.
    fn take_texts(&mut self, texts: &mut impl Iterator<Item = String>) {
        let segments = self.heard.as_ref().unwrap_or(&self.redacted.segments);
        let texts: Vec<String> = texts.take(segments.len()).collect();
        if self.is_undecided {
            let segment =
                |(it, text): (&TranscriptSegment, String)| TranscriptSegment { text, ..it.clone() };
            // The final transcript hears a number again, and then knows all the speech around it.
            self.redacted.is_settled =
                !self.is_near_gap && !texts.iter().any(|it| it.contains(REDACTED));
            self.redacted.segments = segments.iter().zip(texts).map(segment).collect();
        }
    }
}

/// Returns the audio that a turn covers.
pub(super) fn period_of(turn: &LiveTurn) -> TranscribedPeriod {
    let channel = if turn.is_agent { RecordingChannel::Agent } else { RecordingChannel::Customer };
    (channel, turn.period_ms.clone())
}

#[cfg(test)]
mod tests {
    use super::{
        super::segments::{AGENT, CUSTOMER},
        *,
    };

    fn say(draft: &mut LiveDraft, second: u64, speaker: &str, text: &str) {
        let channel =
            if speaker == AGENT { RecordingChannel::Agent } else { RecordingChannel::Customer };
        let offset_ms = second * 1_000;
        let turn = Turn {
            channel,
            party: String::new(),
            clips_ms: std::iter::once(offset_ms..offset_ms + 1_000).collect(),
        };
        let (speaker, text) = (speaker.into(), text.into());
        draft.add(
            &turn,
            vec![TranscriptSegment {
                offset_ms,
                duration_ms: 1_000,
                speaker,
                text,
                ..Default::default()
            }],
        );
    }

    fn shown(draft: &mut LiveDraft, second: u64) -> Vec<String> {
        draft.redact(second * 1_000, "en", KeptNumbers::default());
        draft.segments().map(|segment| segment.text.clone()).collect()
    }

    #[test]
    fn number_appears_only_when_the_speech_around_it_is_known() {
        let mut draft = LiveDraft::new(LiveProgress::default());
        say(&mut draft, 1, CUSTOMER, "Room 204, please.");
        assert_eq!(shown(&mut draft, 21), ["Room [redacted], please."]);
        assert!(!draft.progress(0).turns[0].is_settled);
        assert_eq!(shown(&mut draft, 22), ["Room 204, please."]);
        assert!(draft.progress(0).turns[0].is_settled);
    }

    #[test]
    fn code_in_single_digits_is_never_shown_even_if_its_question_comes_late() {
        let mut draft = LiveDraft::new(LiveProgress::default());
        for (second, digit) in [(10, "Seven."), (12, "3"), (14, "It ends with 7.")] {
            say(&mut draft, second, CUSTOMER, digit);
            assert!(shown(&mut draft, 8).iter().all(|text| text.contains(REDACTED)), "{digit}");
        }
        say(&mut draft, 8, AGENT, "And the security code?");
        assert!(shown(&mut draft, 100)[1..3].iter().all(|text| text.contains(REDACTED)));
    }

    #[test]
    fn answer_stays_redacted_when_its_question_is_long_past() {
        let mut draft = LiveDraft::new(LiveProgress::default());
        say(&mut draft, 0, AGENT, "And the security code?");
        say(&mut draft, 2, CUSTOMER, "986");
        for turn in 2..200 {
            say(&mut draft, turn * 2, AGENT, "Thank you.");
            assert_eq!(shown(&mut draft, turn * 2)[1], REDACTED);
        }
        assert!(draft.turns.iter().filter(|turn| turn.heard.is_some()).count() < 80);
    }

    #[test]
    fn numbers_after_missing_speech_stay_hidden() {
        let mut draft = LiveDraft::new(LiveProgress::default());
        draft.add_gap(5_000);
        say(&mut draft, 30, CUSTOMER, "It is 986, I think.");
        say(&mut draft, 300, CUSTOMER, "Room 204, please.");
        assert_eq!(shown(&mut draft, 400), ["It is [redacted], I think.", "Room 204, please."]);
    }
}
