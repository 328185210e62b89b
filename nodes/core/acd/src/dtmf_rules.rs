//! The rules for DTMF input, as pure functions. "DTMF input" in `docs/reference/ivr.md` states the same rules
//! for users. They apply from [`Feature::DtmfRules`](cluster_version::Feature::DtmfRules).
//!
//! 1. **Entries.** Digits, an extension or a score end at their maximum length, at `#`, or after
//!    the inter-digit timeout. `*` clears an entry. See [`key_effect`] and [`read_entry`].
//! 2. **Terminators.** A `#` that directly follows a complete answer belongs to that answer, like
//!    VoiceXML's `termtimeout`, but the flow does not wait for it. See [`PreviousAnswer`].
//! 3. **The inter-digit timeout** runs from the release of the last key, even if a step reads that
//!    key later. A pause between buffered keys is buffered too, as [`PAUSE`].
//! 4. **Type-ahead.** A key skips `say` and `wait` steps only on the way to a question that
//!    [`accepts`] it, as with Asterisk's `Background(m)`. Otherwise the key is discarded and the
//!    prompt goes on, as with `Playback`. An invalid answer that was typed ahead uses no attempt.
//! 5. **Transitions.** Type-ahead follows the call through lookups, jumps and other flows. It never
//!    reaches a queue's options, a ringing phone, voicemail or a voice bot.
//! 6. **Star codes** during a call must start a key sequence, and the inter-digit timeout cancels
//!    them. See [`StarCodeEntry`].
//!
//! `ivr/dtmf_input.rs` applies rule 1, `ivr/type_ahead.rs` rules 2 to 5, and
//! `call_control/in_call_star_codes.rs` rule 6. [`legacy`] has the rules of earlier cluster versions.

pub(crate) mod legacy;

pub(crate) use core_types::INTER_DIGIT_TIMEOUT_MS;

use core_types::v1::{FlowKey, Question, SlotType};

use crate::Timestamp;
use crate::tenant_limits::STAR_CODE_DIGITS_MAX;

/// The key that ends an entry.
pub(crate) const TERMINATOR: char = '#';
/// The key that clears an entry.
const CLEAR: char = '*';
/// The key that separates an amount from its decimal places. A second one clears the entry.
pub(crate) const DECIMAL_POINT: char = '*';
/// Stands for an inter-digit timeout between two buffered keys. No gateway can send it.
pub(crate) const PAUSE: char = ',';

/// The number of digits that ends an amount without a decimal point.
const AMOUNT_KEYS_MAX: u32 = 12;

/// The first placeholder character for a masked DTMF digit: the start of Unicode's supplementary
/// private use area B.
pub(crate) const FIRST_PLACEHOLDER: u32 = 0x10_0000;

/// What a key does at a question.
#[derive(Debug, PartialEq)]
pub(crate) enum KeyEffect<'a> {
    /// The key extends the entry, and more digits may follow.
    Append,
    /// The key extends the entry to its maximum length, which ends it.
    Complete,
    /// The entry ends without this key.
    Terminate,
    /// The entry starts again.
    Clear,
    /// The key is a whole CSAT score.
    Score(u32),
    /// The key selects a menu option.
    Select(&'a FlowKey),
    Invalid,
}

/// The meaning of an entry that has ended.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Entry {
    /// Digits to store in a variable.
    Digits,
    Extension,
    Score(u32),
    Invalid,
}

/// Returns the type of the value that the question collects, or `None` if it has no slot.
pub(crate) fn slot_type(question: &Question) -> Option<SlotType> {
    let has_slot = question.slot_type() != SlotType::Unspecified
        && !question.keep.is_empty()
        && !question.secret;
    has_slot.then(|| question.slot_type())
}

/// Returns what `key` does at a question, after the caller has entered `typed`.
pub(crate) fn key_effect<'a>(question: &'a Question, typed: &str, key: char) -> KeyEffect<'a> {
    let append = |length_max: u32| match typed.chars().count() + 1 >= length_max as usize {
        true => KeyEffect::Complete,
        false => KeyEffect::Append,
    };
    if let Some(slot_type) = slot_type(question) {
        let point = typed.find(DECIMAL_POINT);
        return match (slot_type, key) {
            (SlotType::Text | SlotType::Unspecified, _) => KeyEffect::Invalid,
            (_, TERMINATOR | PAUSE) => KeyEffect::Terminate,
            (SlotType::Amount, DECIMAL_POINT) if point.is_none() && !typed.is_empty() => {
                KeyEffect::Append
            }
            (_, CLEAR) => KeyEffect::Clear,
            (SlotType::Date, _) => append("DDMMYYYY".len() as u32),
            (SlotType::Time, _) => append("HHMM".len() as u32),
            (SlotType::Amount, _) => append(point.map_or(AMOUNT_KEYS_MAX, |at| at as u32 + 3)),
            (SlotType::Choice, _) => append(if question.choices.len() > 9 { 2 } else { 1 }),
        };
    }
    if !question.keep.is_empty() || !typed.is_empty() {
        return match key {
            TERMINATOR | PAUSE => KeyEffect::Terminate,
            CLEAR => KeyEffect::Clear,
            _ if !question.keep.is_empty() => append(question.digits_max),
            _ if starts_with_score(question, typed) => KeyEffect::Complete,
            _ => append(question.extensions),
        };
    }
    match key.to_digit(10).filter(|digit| is_score(question, *digit)) {
        Some(1) if is_score(question, 10) => KeyEffect::Append,
        Some(score) => KeyEffect::Score(score),
        None => match menu_option(question, key) {
            Some(option) => KeyEffect::Select(option),
            None if key.is_ascii_digit() && question.extensions > 0 => append(question.extensions),
            None => KeyEffect::Invalid,
        },
    }
}

/// Returns the meaning of the entry `typed`, which has ended.
pub(crate) fn read_entry(question: &Question, typed: &str) -> Entry {
    if typed.is_empty() {
        Entry::Invalid
    } else if !question.keep.is_empty() {
        let is_long_enough = typed.chars().count() >= question.digits_min as usize;
        if is_long_enough { Entry::Digits } else { Entry::Invalid }
    } else if starts_with_score(question, typed) {
        let score = typed.parse().ok().filter(|score| is_score(question, *score));
        score.map_or(Entry::Invalid, Entry::Score)
    } else {
        Entry::Extension
    }
}

/// Returns true if an answer to the question can start with `key`. A masked digit may be any digit.
pub(crate) fn accepts(question: &Question, key: char) -> bool {
    if is_placeholder(key) {
        return ('0'..='9').any(|digit| accepts(question, digit));
    }
    !matches!(
        key_effect(question, "", key),
        KeyEffect::Terminate | KeyEffect::Clear | KeyEffect::Invalid
    )
}

/// Returns true if the inter-digit timeout has passed since a key was pressed at `last_key_at`.
pub(crate) fn has_paused(last_key_at: Timestamp, now: Timestamp) -> bool {
    last_key_at == 0 || now >= last_key_at.saturating_add(INTER_DIGIT_TIMEOUT_MS)
}

fn menu_option(question: &Question, key: char) -> Option<&FlowKey> {
    question.keys.iter().find(|option| option.key.starts_with(key))
}

fn is_score(question: &Question, score: u32) -> bool {
    question.marks > 0 && (u32::from(!question.csat_from_zero)..=question.marks).contains(&score)
}

fn starts_with_score(question: &Question, typed: &str) -> bool {
    let first = typed.chars().next().and_then(|key| key.to_digit(10));
    first.is_some_and(|digit| is_score(question, digit))
}

/// The answer that the caller's previous key completed, if that answer may still get a terminator.
/// The discriminants are stored in snapshots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum PreviousAnswer {
    #[default]
    None = 0,
    /// A menu option, or an entry after which the caller has heard the whole next question. A `#`
    /// is its terminator unless the next menu has an option for `#`.
    MayBeTerminated = 1,
    /// An entry that ended at its maximum length. A `#` is always its terminator.
    Unterminated = 2,
}

impl PreviousAnswer {
    /// Returns true if `key` is this answer's terminator, which no other step may read.
    pub(crate) fn is_terminated_by(self, key: char, is_option: impl FnOnce() -> bool) -> bool {
        key == TERMINATOR
            && match self {
                PreviousAnswer::None => false,
                PreviousAnswer::MayBeTerminated => !is_option(),
                PreviousAnswer::Unterminated => true,
            }
    }
}

/// Recognises a star code with its number, such as `*8201#`, among the keys that an agent presses
/// during a call. All other keys are meant for the other party.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct StarCodeEntry {
    /// The keys so far, or nothing if the current key sequence is not a star code.
    pub(crate) typed: String,
    /// The time of the last key press, or 0 if the next key starts a sequence.
    pub(crate) last_key_at: Timestamp,
}

impl StarCodeEntry {
    /// Adds a key. Returns one of `codes` followed by a number when `#` completes them.
    pub(crate) fn press(&mut self, codes: &[&str], key: char, now: Timestamp) -> Option<String> {
        if has_paused(std::mem::replace(&mut self.last_key_at, now), now) {
            self.typed.clear();
        } else if self.typed.is_empty() {
            return None;
        }
        let has_code = codes.iter().any(|code| self.typed.starts_with(code));
        if has_code && key == TERMINATOR {
            return Some(std::mem::take(self).typed);
        }
        self.typed.push(key);
        let may_be_code = has_code || codes.iter().any(|code| code.starts_with(&self.typed));
        if !may_be_code || self.typed.len() > STAR_CODE_DIGITS_MAX {
            self.typed.clear();
        }
        None
    }

    /// Restarts the inter-digit timer because the last key is still held.
    pub(crate) fn hold(&mut self, now: Timestamp) {
        if self.last_key_at != 0 {
            self.last_key_at = now;
        }
    }
}

/// Returns the position within its call of the DTMF digit that a placeholder character stands for,
/// or `None` for any other character.
pub(crate) fn position(character: char) -> Option<u32> {
    u32::from(character).checked_sub(FIRST_PLACEHOLDER)
}

pub(crate) fn is_placeholder(character: char) -> bool {
    position(character).is_some()
}

/// Returns true if `text` contains a placeholder for a secret DTMF digit.
pub fn has_placeholders(text: &str) -> bool {
    !text.is_ascii() && text.chars().any(is_placeholder)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the star codes found in `keys`, in which a comma is a pause.
    fn star_codes(codes: [&str; 2], keys: &str) -> Vec<String> {
        let (mut entry, mut now) = (StarCodeEntry::default(), 1_000_000);
        let press = |key| {
            now += if key == PAUSE { INTER_DIGIT_TIMEOUT_MS } else { 500 };
            if key == PAUSE { None } else { entry.press(&codes, key, now) }
        };
        keys.chars().filter_map(press).collect()
    }

    #[test]
    fn star_code_must_be_a_whole_key_sequence() {
        let too_long = format!("*8{}#", "1".repeat(STAR_CODE_DIGITS_MAX));
        for keys in ["12*80#", "1234#*80#", "**80#", "*9*80#", "*8,0#", "*80,#", "*,80#", &too_long]
        {
            assert_eq!(star_codes(["*8", "*7"], keys), [""; 0], "{keys}");
        }
        for keys in ["*8201#", "12,*8201#", "*85,*8201#", "*9,*8201#5"] {
            assert_eq!(star_codes(["*8", "*7"], keys), ["*8201"], "{keys}");
        }
        assert_eq!(star_codes(["*8", "*7"], "*71#*82#"), ["*71", "*82"]);
    }

    #[test]
    fn star_code_may_contain_the_terminator() {
        assert_eq!(star_codes(["#1", "##"], "#1201#,##202#,5#1203#,#2#"), ["#1201", "##202"]);
    }
}
