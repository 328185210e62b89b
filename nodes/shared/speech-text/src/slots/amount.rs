//! The grammar of amounts. The currency is recognised, but it is not part of the value.

use super::{
    date,
    mentions::{Grammar, Phrase},
    numbers::{ONE, quantity},
    token::{
        Numeral, Parsed,
        Token::{self, *},
        skip,
    },
    vocabulary::Vocabulary,
};
use crate::language::Language;

const CENT: i64 = ONE / 100;

/// Amounts are below one billion, from which a flow would read them back digit by digit.
const LIMIT: i64 = 1_000_000_000 * ONE;

pub(super) struct AmountGrammar(pub(super) &'static Vocabulary);

/// The two readings of an amount, in units of [`ONE`].
type Readings = [Option<i64>; 2];

impl Grammar for AmountGrammar {
    type Fields = Readings;

    fn phrase<'a>(&self, tokens: &'a [Token]) -> Parsed<'a, Phrase<Readings>> {
        if let Some(rest) = date::skip_date(tokens) {
            return Some((Phrase::Unrelated, rest));
        }
        let language = self.0.language;
        let start = skip(tokens, Currency);
        let (readings, rest) = digit_groups(start).or_else(|| with_cents(start, language))?;
        let rest = if start.len() == tokens.len() { skip(rest, Currency) } else { rest };
        let used = &tokens[..tokens.len() - rest.len()];

        let is_number =
            |token: &Token| matches!(token, Number(_) | Scale(_) | Separator(_) | Point);
        Some(match rest {
            [Unit(_) | OClock | Minutes, rest @ ..] if used.len() == 1 => (Phrase::Unrelated, rest),
            [Percent, rest @ ..] => (Phrase::Unusable, rest),
            // A part of the number was not understood, as in "1.2345" or "50-60".
            [next, ..] if is_number(next) => {
                (Phrase::Unusable, &rest[rest.iter().take_while(|it| is_number(it)).count()..])
            }
            _ if used.contains(&Currency) || used.contains(&Cents) => {
                (Phrase::Explicit(readings), rest)
            }
            _ => (Phrase::Bare(readings), rest),
        })
    }

    fn merge(_: Readings, _: Readings) -> Option<Readings> {
        None
    }

    fn complete(readings: Readings, _: Readings) -> Readings {
        readings
    }

    fn offered_fields(&self, _: &str) -> Option<Readings> {
        None
    }

    fn readings(&self, readings: Readings) -> Vec<String> {
        let amounts = readings.into_iter().flatten();
        let valid = amounts.filter(|amount| *amount < LIMIT && amount % CENT == 0);
        valid
            .map(|amount| match (amount / ONE, amount % ONE / CENT) {
                (whole, 0) => whole.to_string(),
                (whole, cents) => format!("{whole}.{cents:02}"),
            })
            .collect()
    }
}

/// Reads short numbers without a word between them. "Twelve fifty" is 12.50 or 1250, and "one two
/// five" is 125.
fn digit_groups(tokens: &[Token]) -> Parsed<'_, Readings> {
    let groups = tokens.iter().take(9).map_while(|token| match token {
        Number(group) if group.width <= 2 => Some(*group),
        _ => None,
    });
    let groups: Vec<Numeral> = groups.collect();
    let rest = &tokens[groups.len()..];
    let digits = groups.iter().fold(0, |sum, group| sum * 10_i64.pow(group.width) + group.value);
    let readings = match groups[..] {
        [] | [_] => return None,
        _ if matches!(rest, [Cents | Scale(_), ..]) => return None,
        [_, cents] if cents.width == 2 && cents.value > 0 => {
            [Some(digits * CENT), Some(digits * ONE)]
        }
        // "One twenty-five fifty".
        [hundreds, tens, cents] if hundreds.width == 1 && tens.value > 9 && cents.value > 9 => {
            [Some(digits * CENT), None]
        }
        _ if groups.iter().all(|group| group.value < 10) => [Some(digits * ONE), None],
        _ => return None,
    };
    Some((readings, rest))
}

/// Reads a quantity, and the cents after it, as in "twelve euros fifty".
fn with_cents(tokens: &[Token], language: Language) -> Parsed<'_, Readings> {
    let (amount, rest) = quantity(tokens, language)?;
    let after_currency = skip(rest, Currency);
    let (amount, rest) = match (after_currency, skip(skip(after_currency, Pause), And)) {
        ([Cents, rest @ ..], _) => (amount / 100, rest),
        _ if amount % ONE != 0 => (amount, rest),
        ([And, Quarters(count), rest @ ..], _) => (amount.saturating_add(count * ONE / 4), rest),
        (_, [Number(cents), Cents, tail @ ..]) | ([Number(cents), tail @ ..], _)
            if cents.width <= 2 && date::skip_date(after_currency).is_none() =>
        {
            (amount.saturating_add(cents.value * CENT), tail)
        }
        // "Veinte con cinco" is 20.05 as a price, and 20.5 as a decimal number.
        ([With, Number(cents), tail @ ..], _)
            if cents.width <= 2 && !tail.starts_with(&[Other]) =>
        {
            let sum = |cents: i64| amount.saturating_add(cents * CENT);
            let is_ambiguous =
                cents.width == 1 && rest[0] != Currency && !tail.starts_with(&[Cents]);
            let decimal = is_ambiguous.then(|| sum(cents.value * 10));
            return Some(([Some(sum(cents.value)), decimal], skip(tail, Cents)));
        }
        ([And, Number(cents), tail @ ..], _)
            if cents.width <= 2 && rest[0] == Currency && !tail.starts_with(&[Other]) =>
        {
            (amount.saturating_add(cents.value * CENT), tail)
        }
        _ => (amount, rest),
    };
    Some(([Some(amount), None], rest))
}
