//! Reads the value of a slot from a caller's answer: a date, a time, an amount or free text.
//!
//! One grammar serves English, German, Russian, French and Spanish. The `lexer` looks words up in
//! the language's `vocabulary`, and returns tokens that are the same in every language. The modules
//! `date`, `time` and `amount` each recognise their phrases in the tokens, and `mentions` picks
//! the value that the caller meant if there are several, as in "not Monday, Tuesday". In other
//! languages, only values in digits are understood.
//!
//! No library is used, because none answers this question. The `duckling` crate has these
//! languages, but it extracts every entity from a written text. It leaves corrections, negations
//! and vague answers to its user, and it would add a regex engine and a second calendar library.

mod amount;
mod date;
mod free_text;
mod lexer;
mod mentions;
mod numbers;
mod spelling;
mod text_correction;
mod time;
mod token;
mod vocabulary;

pub use jiff::civil::Date;

use self::vocabulary::Vocabulary;

/// The kind of value that a question asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SlotType {
    /// A day, stored as `2027-03-02`.
    Date,
    /// A time of day, stored as `14:30`.
    Time,
    /// A number that is not negative, stored as `2500` or `49.90`, without its currency.
    Amount,
    /// Free text such as a name or an address, stored without a lead-in such as "my name is".
    Text,
}

/// What the meaning of an answer depends on.
#[derive(Clone, Copy, Debug)]
pub struct SlotContext<'a> {
    /// The caller's language, such as `de` or `en-GB`. The region decides whether "3/4" is in
    /// March or in April.
    pub language: &'a str,
    /// The caller's local date.
    pub today: Date,
    /// True if the question asks for a past date, such as a date of birth. "Monday" and "March 3"
    /// then mean the last such day instead of the next one.
    pub prefers_past: bool,
    /// True if a day of the month is not understood without its year.
    pub requires_year: bool,
    /// The value that was just read back to the caller, or an empty string. A correction such as
    /// "no, the 4th" or "no, in the morning" changes only a part of it.
    pub offered: &'a str,
}

/// The value of a slot.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SlotValue {
    /// The most likely reading, in the form in which it is stored.
    pub value: String,
    /// The second reading of an ambiguous answer. "At three" is `15:00`, or else `03:00`.
    pub alternative: Option<String>,
}

/// Returns the value in `text`, or `None` if it has none, or only a vague or impossible one. The
/// cost is linear in the length of `text`.
pub fn parse(slot_type: SlotType, text: &str, context: &SlotContext<'_>) -> Option<SlotValue> {
    let vocabulary = Vocabulary::of(context.language);
    let tokens = || lexer::tokens(text, vocabulary);
    match slot_type {
        SlotType::Date => mentions::choose(
            &date::DateGrammar::new(context, vocabulary),
            &tokens(),
            context.offered,
        ),
        SlotType::Time => {
            mentions::choose(&time::TimeGrammar(vocabulary), &tokens(), context.offered)
        }
        SlotType::Amount => {
            mentions::choose(&amount::AmountGrammar(vocabulary), &tokens(), context.offered)
        }
        SlotType::Text => free_text::clean(text, vocabulary, context.offered)
            .map(|value| SlotValue { value, alternative: None }),
    }
}

/// Returns the time in an answer to a question about a day, such as "Tomorrow at nine". A bare
/// number is no time here, because it may be a part of the date.
pub fn time_beside_date(text: &str, context: &SlotContext<'_>) -> Option<SlotValue> {
    let vocabulary = Vocabulary::of(context.language);
    let tokens = lexer::tokens(text, vocabulary);
    let is_time = |start: usize| {
        let rest = &tokens[start..];
        let is_date = date::skip_date(token::skip(rest, token::Token::At)).is_some();
        !is_date && time::skip_time(rest, vocabulary.language).is_some()
    };
    (0..tokens.len())
        .any(is_time)
        .then(|| mentions::choose(&time::TimeGrammar(vocabulary), &tokens, ""))?
}
