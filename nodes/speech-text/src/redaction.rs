//! Removes long runs of digits, such as card and account numbers, from transcripts.
//!
//! Engines drop and repeat digits, so no checksum is tested. Phone numbers and dates that are
//! written as eight digits are redacted too.

use std::ops::Range;

use crate::{
    language::{HESITATIONS, Language, WordList},
    number_words::{NumberWord, continues, number_word},
    tokenizer::{Boundary, Word, words},
};

/// The text that replaces a run of digits.
pub const REDACTED: &str = "[redacted]";

const MIN_REDACTED_DIGITS: usize = 7;

/// The words that may separate the digits of one number.
const CONNECTORS: WordList = WordList(
    "and then dash hyphen slash dot space ok okay und dann strich bindestrich schrägstrich punkt \
     и потом затем дальше тире дефис дробь точка",
);

/// The words that engines write instead of "one", "two", "four" and "eight".
const HOMOPHONES: WordList = WordList("won to too for ate");

/// Replaces each run of seven or more digits, in numerals or words, with [`REDACTED`].
pub fn redact_digits(text: &str, language: &str) -> String {
    redact_digits_across(&[text], language).pop().unwrap_or_default()
}

/// Redacts the consecutive segments of one speaker, who may pause in the middle of a number.
/// Returns one text for each segment.
pub fn redact_digits_across(segments: &[impl AsRef<str>], language: &str) -> Vec<String> {
    let language = Language::from_code(language);
    let mut redactions = vec![Vec::new(); segments.len()];
    let mut run = Run::default();
    for (index, segment) in segments.iter().enumerate() {
        let segment = segment.as_ref();
        for word in words(segment, language) {
            if let Some(digits) = run.count_digits(&word, &segment[word.range.clone()]) {
                run.extend(index, word.range, digits);
            } else if !CONNECTORS.contains(&word.text) && !HESITATIONS.contains(&word.text) {
                std::mem::take(&mut run).finish(&mut redactions);
            }
        }
    }
    run.finish(&mut redactions);
    segments.iter().zip(redactions).map(|(text, ranges)| replace(text.as_ref(), &ranges)).collect()
}

/// Consecutive numerals and number words.
#[derive(Default)]
struct Run {
    digits: usize,
    /// The index of each segment that the run touches, and the run's bytes in it.
    parts: Vec<(usize, Range<usize>)>,
    /// The value of the previous word, if it was a number word or a single digit.
    previous: Option<u16>,
}

impl Run {
    /// Returns how many digits a word adds, or `None` if it is not part of a number.
    fn count_digits(&mut self, word: &Word, written: &str) -> Option<usize> {
        let previous = self.previous.take();
        let numerals = written.chars().filter(|c| c.is_numeric()).count();
        if numerals > 0 {
            self.previous = word.text.parse().ok().filter(|_| numerals == 1);
            return Some(numerals);
        }
        if previous.is_some_and(|value| value < 10) && HOMOPHONES.contains(&word.text) {
            self.previous = previous;
            return Some(1);
        }
        // Callers do not always speak the language of the call, so every language is tried.
        let (number, language) = [Language::English, Language::German, Language::Russian]
            .into_iter()
            .find_map(|language| Some((number_word(&word.text, language)?, language)))?;
        Some(match number {
            NumberWord::Value(value) => {
                self.previous = Some(value);
                let is_continuation = word.boundary == Boundary::Word
                    && previous.is_some_and(|previous| continues(previous, value, language))
                    // "Eight hundred five" may be the start of 800 5.
                    && !(language == Language::English && previous == Some(100) && value < 10);
                if is_continuation { 0 } else { value.to_string().len() }
            }
            NumberWord::Hundred => {
                self.previous = Some(100);
                2
            }
            NumberWord::Repeat(times) => times - 1,
            // A German word such as "viertausendelf" is a whole group of four digits.
            NumberWord::Large if word.text.contains("tausend") => 4,
            NumberWord::Large => 0,
        })
    }

    fn extend(&mut self, segment: usize, range: Range<usize>, digits: usize) {
        self.digits += digits;
        match self.parts.last_mut() {
            Some((last, part)) if *last == segment => part.end = range.end,
            _ => self.parts.push((segment, range)),
        }
    }

    fn finish(self, redactions: &mut [Vec<Range<usize>>]) {
        if self.digits >= MIN_REDACTED_DIGITS {
            for (segment, range) in self.parts {
                redactions[segment].push(range);
            }
        }
    }
}

fn replace(text: &str, ranges: &[Range<usize>]) -> String {
    let mut redacted = String::new();
    let mut position = 0;
    for range in ranges {
        // Ranges overlap if two runs share a word with an apostrophe.
        if let Some(kept) = text.get(position..range.start) {
            redacted.push_str(kept);
            redacted.push_str(REDACTED);
        }
        position = range.end;
    }
    redacted + &text[position..]
}
