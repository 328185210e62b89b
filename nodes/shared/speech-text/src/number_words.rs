//! The meanings of number words, and how they combine.

use crate::language::Language;

/// The meaning of a number word.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NumberWord {
    /// A number below 1,000 that is written as one word.
    Value(u16),
    /// The English "hundred" or the French "cent", which multiplies the previous word.
    Hundred,
    /// "Double" or "triple", which repeats the next digit.
    Repeat(usize),
    /// A word for thousands or millions.
    Large,
}

/// Returns the meaning of a normalised word, if it is a number word in `language`.
pub(crate) fn number_word(word: &str, language: Language) -> Option<NumberWord> {
    let vocabulary = language.vocabulary();
    match language {
        _ if vocabulary.hundred.contains(word) => Some(NumberWord::Hundred),
        _ if vocabulary.double.contains(word) => Some(NumberWord::Repeat(2)),
        _ if vocabulary.triple.contains(word) => Some(NumberWord::Repeat(3)),
        _ if vocabulary.large_numbers.contains(word) => Some(NumberWord::Large),
        Language::German if word.contains("tausend") => Some(NumberWord::Large),
        Language::German => german_value(word).map(NumberWord::Value),
        _ => vocabulary.numbers.get(word).map(NumberWord::Value),
    }
}

/// Returns true if `next` fills the trailing zeros of `value`, as in "twenty three". German puts
/// the units first, so "zwanzig drei" is two numbers.
pub(crate) fn continues(value: u16, next: u16, language: Language) -> bool {
    let room = match (value % 100, value % 10) {
        (0, _) if value > 0 => 100,
        // French counts on to 19 after 60 and 80, and says "dix-sept" for 17.
        (60 | 80, _) if language == Language::French => 20,
        (10, _) if language == Language::French => return (7..10).contains(&next),
        (20.., 0) => 10,
        _ => 0,
    };
    language != Language::German && (1..room).contains(&next)
}

/// Parses a word such as "dreihundertvierundzwanzig".
fn german_value(word: &str) -> Option<u16> {
    let Some((hundreds, rest)) = word.split_once("hundert") else {
        return german_below_100(word);
    };
    let hundreds = if hundreds.is_empty() { 1 } else { german_unit(hundreds)? };
    let rest = match rest {
        "" => 0,
        _ => german_below_100(rest.strip_prefix("und").unwrap_or(rest))?,
    };
    Some(hundreds * 100 + rest)
}

fn german_below_100(word: &str) -> Option<u16> {
    let numbers = &Language::German.vocabulary().numbers;
    match word.split_once("und") {
        Some((unit, rest)) => {
            Some(german_unit(unit)? + numbers.get(rest).filter(|tens| *tens >= 20)?)
        }
        None => numbers.get(word),
    }
}

fn german_unit(word: &str) -> Option<u16> {
    let word = if word == "ein" { "eins" } else { word };
    Language::German.vocabulary().numbers.get(word).filter(|unit| (1..10).contains(unit))
}
