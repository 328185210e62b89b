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
    let card_cues = cues.iter().filter(|cue| !explains(cue)).map(|cue| cue.tokens.start);
    let payments = (0..tokens.len()).filter(|index| PAYMENTS.contains(&tokens[*index].text));
    let mut mentions: Vec<usize> = card_cues.chain(payments).collect();
    mentions.sort_unstable();

    let is_near_payment = |start: usize| {
        let first = mentions.partition_point(|mention| mention + TOPIC_WORDS < start);
        mentions.get(first).is_some_and(|mention| *mention <= start + TOPIC_WORDS)
    };
    let is_suspect = |number: &Number, length: usize| {
        number.kind == Kind::Digits
            && SECRET_DIGITS.contains(&length)
            && !tokens[number.tokens.start].source.is_agent
            && is_near_payment(number.tokens.start)
            && !is_explained(number, tokens, cues)
    };

    // A customer may pause after each digit.
    for run in runs.iter().filter(|run| is_suspect(&numbers[run.numbers[0]], run.digits.len())) {
        run.numbers.iter().for_each(|index| marks[*index] = true);
    }

    let suspects = numbers.iter().filter(|number| {
        is_suspect(number, number.digits.len())
            || is_suspect(number, possible_length(tokens, number))
    });
    let suspects: HashSet<&str> = suspects.map(|number| number.digits.as_str()).collect();

    for (number, mark) in numbers.iter().zip(marks) {
        *mark |= number.kind == Kind::Digits && suspects.contains(number.digits.as_str());
    }
}

fn is_explained(number: &Number, tokens: &[Token<'_>], cues: &[Cue]) -> bool {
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

fn explains(cue: &Cue) -> bool {
    matches!(cue.topic, Topic::Phone | Topic::Order | Topic::Personal)
}
