//! Converts numbers, times and money into a sequence of built-in voice clips, or into text.
//!
//! The output never starts with a preposition, because the prompt that is played before it supplies
//! one: "closed until" + "June third", or "geschlossen bis zum" + "dritten Juni".

mod spoken_datetime;
mod spoken_money;
mod spoken_numbers;
mod written_text;

pub use ::spoken_values::{Locale, SpokenValue, VALUE_CHARS_MAX, ValueError};

use crate::Language;
use spoken_numbers::PhraseBuilder;

/// Returns the names of the clips that speak a value, in order. The built-in voice has all of them.
pub fn to_clip_names(value: &SpokenValue, language: Language) -> Vec<String> {
    let mut builder = PhraseBuilder::new(language);
    match value {
        SpokenValue::Number(number) => builder.signed(*number),
        SpokenValue::Decimal(number) => builder.decimal(*number),
        SpokenValue::Digits(digits) => builder.spell(digits),
        SpokenValue::QueuePosition(position) => {
            builder.number(u64::from(*position), None);
            builder.add_if_known("in-line");
        }
        SpokenValue::Time { hour, minute } => builder.time(*hour, *minute),
        SpokenValue::Date { year, month, day } => builder.date(*year, *month, *day),
        SpokenValue::Minutes(minutes) => builder.minutes(*minutes),
        SpokenValue::Money { minor, currency } => builder.money(*minor, currency),
    }
    builder.clips
}

/// Returns a value written out in words, for TTS engines.
pub fn to_text(value: &SpokenValue, language: Language) -> String {
    written_text::join(&to_clip_names(value, language), language)
}
