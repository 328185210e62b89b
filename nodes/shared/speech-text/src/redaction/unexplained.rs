//! Finds the customer's short numbers that nothing explains while a payment is discussed.
//!
//! No list has every way to ask for a security code, and engines write "PIN" as "DIN" or "PI".

use std::{collections::HashSet, ops::RangeInclusive};

use super::{
    Token,
    numbers::{Kind, Number, is_year, possible_length},
    rules::Run,
    secret_window::SECRET_DIGITS_MIN,
    topics::{Cue, TOPIC_WORDS, Topic},
};
use crate::language::WordList;

/// The lengths of security codes and PINs.
const SECRET_DIGITS: RangeInclusive<usize> = SECRET_DIGITS_MIN..=6;
/// A cue such as "order" explains a number that begins within this many words after it.
const CUE_BEFORE_WORDS: usize = 8;
/// The same for a cue that follows, as in "1600 Main Street".
const CUE_AFTER_WORDS: usize = 3;
const CARD_ENDING_WORDS: usize = 4;

const PAYMENTS: WordList = WordList(
    "pay paying payment bank buy buying bought purchase transaction checkout \
     bezahlen zahlen zahlung kauf оплатить \
     оплата банк покупка pagar pago banco compra payer paiement banque achat",
);
/// The last four digits of a card may be stored.
const CARD_ENDINGS: WordList = WordList(
    "ending ends endet endung endziffern заканчивается оканчивается termina terminada finit termine",
);
const BEFORE_YEARS: WordList = WordList("in since from until of seit bis в с desde en depuis");

/// Sets the marks of those numbers, and of each repetition of one.
pub(super) fn mark(
    tokens: &[Token<'_>],
    numbers: &[Number],
    runs: &[Run],
    cues: &[Cue],
    marks: &mut [bool],
) {
    let card_cues = cues.iter().filter(|cue| !is_other_topic(cue)).map(|cue| cue.tokens.start);
    let payments = (0..tokens.len()).filter(|index| PAYMENTS.contains(&tokens[*index].text));
    let mut mentions: Vec<usize> = card_cues.chain(payments).collect();
    mentions.sort_unstable();

    let is_near_payment = |start: usize| {
        let first = mentions.partition_point(|mention| mention + TOPIC_WORDS < start);
        mentions.get(first).is_some_and(|mention| *mention <= start + TOPIC_WORDS)
    };
    let is_suspect = |run: &Run, number: &Number, length: usize| {
        number.kind == Kind::Digits
            && SECRET_DIGITS.contains(&length)
            && !tokens[number.tokens.start].source.is_agent
            && is_near_payment(number.tokens.start)
            && !is_explained(run, number, tokens, cues)
    };

    let mut suspects = HashSet::new();
    for run in runs {
        // A customer may pause after each digit.
        if is_suspect(run, &numbers[run.numbers[0]], run.digits.len()) {
            run.numbers.iter().for_each(|index| marks[*index] = true);
            suspects.insert(run.digits.as_bytes());
        }
        for number in run.numbers.iter().map(|index| &numbers[*index]) {
            let lengths = [number.digits.len(), possible_length(tokens, number)];
            if lengths.into_iter().any(|length| is_suspect(run, number, length)) {
                suspects.insert(number.digits.as_bytes());
            }
        }
    }

    // A read-back can have the digits that the engine has missed in the answer.
    let parts: HashSet<&[u8]> = suspects.iter().flat_map(|digits| digits.windows(4)).collect();
    for (number, mark) in numbers.iter().zip(marks).filter(|(it, _)| it.kind == Kind::Digits) {
        let digits = number.digits.as_bytes();
        let is_short = SECRET_DIGITS.contains(&digits.len());
        *mark |=
            suspects.contains(digits) || is_short && digits.windows(4).any(|it| parts.contains(it));
    }
}

fn is_explained(run: &Run, number: &Number, tokens: &[Token<'_>], cues: &[Cue]) -> bool {
    // What arrives on a phone, and is too short for a phone number, is a one-time password.
    let explains = |cue: &Cue| match cue.topic {
        Topic::Phone => {
            run.digits.len() > *SECRET_DIGITS.end() || tokens[cue.tokens.start].text == "extension"
        }
        _ => is_other_topic(cue),
    };
    let start = number.tokens.start;
    let (before, after) = cues.split_at(cues.partition_point(|cue| cue.tokens.start < start));
    let is_announced = before
        .last()
        .is_some_and(|cue| explains(cue) && start <= cue.tokens.end + CUE_BEFORE_WORDS);
    let is_named_afterwards = after.first().is_some_and(|cue| {
        explains(cue)
            && cue.tokens.start <= number.tokens.end + CUE_AFTER_WORDS
            && tokens[cue.tokens.start].utterance == tokens[start].utterance
    });

    let follows = |list: WordList, distance: usize| {
        tokens[start.saturating_sub(distance)..start].iter().any(|it| list.contains(&it.text))
    };
    is_announced
        || is_named_afterwards
        || follows(CARD_ENDINGS, CARD_ENDING_WORDS)
        || is_year(&number.digits) && follows(BEFORE_YEARS, 1)
}

fn is_other_topic(cue: &Cue) -> bool {
    matches!(cue.topic, Topic::Phone | Topic::Order | Topic::Personal)
}
