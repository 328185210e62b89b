//! Removes card numbers, security codes, expiry dates, PINs and other long numbers from a dialogue.
//!
//! `numbers` finds the numbers and sets amounts apart, `topics` finds the words that announce a kind
//! of number, `secret_window` follows a request for a secret to its answer, and `rules` decides what
//! is removed. Engines drop and repeat digits, so no checksum is tested.

mod foreign_numbers;
mod numbers;
mod rules;
mod secret_window;
mod topics;
mod unexplained;

use std::ops::Range;

use crate::{
    language::Language,
    tokenizer::{Boundary, words},
};

/// The text that replaces a number.
pub const REDACTED: &str = "[redacted]";

/// What one side of a dialogue said without a long pause.
#[derive(Clone, Copy, Debug, Default)]
pub struct Utterance<'a> {
    /// True if the agent spoke, and false if the customer did.
    pub is_agent: bool,
    /// The text, which may already contain [`REDACTED`].
    pub text: &'a str,
    /// True if speech near this utterance has not been transcribed yet. Its dates, its numbers of
    /// three or more digits and a customer's last number might turn out to be card data, so they are redacted.
    pub lacks_context: bool,
}

/// The long numbers that a tenant wants to keep.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct KeptNumbers {
    /// Keeps phone numbers.
    pub phone: bool,
    /// Keeps order, invoice, booking and ticket numbers.
    pub order: bool,
}

/// A word of the dialogue.
struct Token<'a> {
    /// The word in the tokenizer's normal form.
    text: String,
    /// The index of its utterance.
    utterance: usize,
    source: &'a Utterance<'a>,
    /// Its bytes in that utterance.
    range: Range<usize>,
    boundary: Boundary,
}

/// Redacts a dialogue whose utterances are in the order of time. Returns one text for each.
pub fn redact(dialogue: &[Utterance<'_>], language: &str, kept: KeptNumbers) -> Vec<String> {
    let tokens = tokenize(dialogue, language);
    let numbers = numbers::find(&tokens);
    let cues = topics::find(&tokens);
    let is_sensitive = rules::sensitive_numbers(&tokens, &numbers, &cues, kept);

    let mut ranges = vec![Vec::new(); dialogue.len()];
    let decided = Vec::from_iter(numbers.iter().zip(is_sensitive));
    let groups =
        decided.chunk_by(|(first, _), (next, _)| numbers::may_be_one(&tokens, first, next));
    for group in groups.filter(|group| group.iter().any(|(_, is_sensitive)| *is_sensitive)) {
        let first = group[0].0;
        let last = group[group.len() - 1].0;
        ranges[tokens[first.tokens.start].utterance]
            .push(numbers::possible_bytes(&tokens, first, last));
    }
    dialogue
        .iter()
        .zip(ranges)
        .map(|(utterance, ranges)| replace(utterance.text, &ranges))
        .collect()
}

/// Redacts a single utterance, such as a caller's answer in an IVR flow.
pub fn redact_digits(text: &str, language: &str) -> String {
    let utterance = Utterance { text, ..Utterance::default() };
    redact(&[utterance], language, KeptNumbers::default()).pop().unwrap_or_default()
}

/// Returns true if a text has a card number, a security code, an expiry date or a PIN.
pub(crate) fn has_card_data(text: &str, language: &str) -> bool {
    let dialogue = [Utterance { text, ..Utterance::default() }];
    let tokens = tokenize(&dialogue, language);
    rules::has_card_data(&tokens, &numbers::find(&tokens), &topics::find(&tokens))
}

fn tokenize<'a>(dialogue: &'a [Utterance<'a>], language: &str) -> Vec<Token<'a>> {
    let language = Language::from_code(language);
    let mut tokens = Vec::new();
    for (utterance, source) in dialogue.iter().enumerate() {
        for word in words(source.text, language) {
            let (text, range, boundary) = (word.text, word.range, word.boundary);
            tokens.push(Token { text, utterance, source, range, boundary });
        }
    }
    tokens
}

impl Token<'_> {
    fn written(&self) -> &str {
        &self.source.text[self.range.clone()]
    }

    /// Returns the text of the utterance before this word.
    fn before(&self) -> &str {
        &self.source.text[..self.range.start]
    }

    /// Returns the text of the utterance after this word.
    fn after(&self) -> &str {
        &self.source.text[self.range.end..]
    }
}

/// Replaces ranges that are in ascending order. Ranges with no word between them become one.
fn replace(text: &str, ranges: &[Range<usize>]) -> String {
    let mut redacted = String::new();
    let mut position = 0;
    for range in ranges {
        // Ranges overlap if two numbers share a word with an apostrophe.
        let kept = text.get(position..range.start).unwrap_or_default();
        if position == 0 || kept.contains(char::is_alphanumeric) {
            redacted.push_str(kept);
            redacted.push_str(REDACTED);
        }
        position = position.max(range.end);
    }
    redacted + &text[position..]
}
