//! Decides how long a caller must pause before an answer is recognised, and before it counts as
//! complete. VoiceXML calls these times `completetimeout` and `incompletetimeout`.

use proto::v1::{RecognitionOutcome, RecognitionResult, SlotType, SpeechGrammar};

/// The pause after which recognition starts. The audio then has its whole margin, so the engine gets
/// the same samples as after a longer pause.
const EARLY_MS: u64 = 300;
/// The pause that ends an answer.
const END_MS: u64 = 700;
/// The pause that ends a date, a time or an amount, for which callers stop to think. It also applies
/// to an open answer that seems unfinished.
const THINKING_MS: u64 = 1_200;
/// The pause that ends a string of digits, a name or an address, which callers dictate in groups.
const DICTATION_MS: u64 = 1_500;
/// An open or dictated answer that matches nothing waits this much longer for its continuation.
const CONTINUATION_MS: u64 = 1_300;
/// Speech of at most this length may be only an opening word, such as "um" or "sorry".
const OPENING_WORD_MS_MAX: u64 = 400;
/// A result is late after this pause, or half a second after the pause that ends the answer.
const LATE_MS: u64 = 1_500;

/// The pauses of one question, in milliseconds since the caller's last sound.
#[derive(Clone, Copy, Debug)]
pub(super) struct Pauses {
    /// An early request may start.
    pub(super) early_ms: u64,
    /// The answer has probably ended, so a request always starts.
    pub(super) end_ms: u64,
    /// Even an answer that matches nothing has ended.
    incomplete_ms: u64,
    /// The waiting tone starts.
    pub(super) late_ms: u64,
}

impl Pauses {
    pub(super) fn new(grammar: &SpeechGrammar) -> Self {
        let end_ms = match grammar.slot_type() {
            _ if grammar.digits_max > 1 => DICTATION_MS,
            SlotType::Text => DICTATION_MS,
            SlotType::Date | SlotType::Time | SlotType::Amount => THINKING_MS,
            SlotType::Choice | SlotType::Unspecified => END_MS,
        };
        // Dictation has many short pauses, but most answers to a confirmation are one word.
        let is_dictated = end_ms > END_MS && grammar.offered_answer.is_empty();
        let has_phrases = grammar.intents.iter().any(|intent| !intent.phrases.is_empty());
        let may_continue = has_phrases || end_ms > END_MS;
        Self {
            early_ms: if is_dictated { end_ms / 2 } else { EARLY_MS },
            end_ms,
            incomplete_ms: end_ms + if may_continue { CONTINUATION_MS } else { 0 },
            late_ms: LATE_MS.max(end_ms + 500),
        }
    }

    /// Returns the pause after which the result for `speech_ms` of speech is reported.
    pub(super) fn report_ms(self, result: &RecognitionResult, speech_ms: u64) -> u64 {
        let pause_ms = match (result.outcome(), result.intent.as_str()) {
            // The rest of the sentence must not be matched alone: "I don't want to ... cancel".
            (RecognitionOutcome::NoMatch, _) => self.incomplete_ms,
            (RecognitionOutcome::Match, "yes") => END_MS,
            // A correction often follows a no.
            (RecognitionOutcome::Match, intent)
                if intent != "no" && speech_ms > OPENING_WORD_MS_MAX =>
            {
                self.end_ms
            }
            _ => self.end_ms.max(THINKING_MS),
        };
        pause_ms.min(self.incomplete_ms)
    }
}
