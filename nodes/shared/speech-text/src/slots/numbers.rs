//! Combines number words into numbers.

use super::token::{
    Numeral, Parsed,
    Token::{self, *},
    skip,
};
use crate::{language::Language, number_words::continues};

/// A quantity is counted in thousandths, so that "1.125 million" is exact.
pub(super) const ONE: i64 = 1_000;

/// Merges runs such as "two hundred and five", "twenty first" and "oh five" into one token each.
pub(super) fn combine(tokens: &[Token], language: Language) -> Vec<Token> {
    let mut combined: Vec<Token> = Vec::new();
    for &token in tokens {
        let (merged, replaced) = match (combined.as_slice(), token) {
            ([.., Number(count)], Hundred) if (1..100).contains(&count.value) => {
                let (value, width) = (count.value * 100, count.width + 2);
                (Number(Numeral { value, width, is_written: false }), 1)
            }
            (_, Hundred) => (Number(Numeral::spoken(100)), 0),
            ([.., Number(zero)], Number(digit))
                if *zero == Numeral::spoken(0) && digit.width == 1 =>
            {
                (Number(Numeral { width: 2, ..digit }), 1)
            }
            ([.., Number(first)], _) => sum(*first, token, language).map_or((token, 0), |n| (n, 1)),
            // "Las veinte y cinco" is five past eight.
            ([.., At, Number(Numeral { value: 20, .. }), And], _)
                if language == Language::Spanish =>
            {
                (token, 0)
            }
            // "A hundred and five" and "vingt et un" are one number, but "twenty and five" is not.
            ([.., Number(first), And], _)
                if first.value % 100 == 0
                    || matches!(language, Language::French | Language::Spanish) =>
            {
                sum(*first, token, language).map_or((token, 0), |n| (n, 2))
            }
            _ => (token, 0),
        };
        combined.truncate(combined.len() - replaced);
        combined.push(merged);
    }
    combined
}

/// Returns the number that `first` and `next` are together, if `next` continues `first`.
fn sum(first: Numeral, next: Token, language: Language) -> Option<Token> {
    let addend = match next {
        Number(next) if !next.is_written && !next.has_leading_zero() => next.value,
        Ordinal(next) => next,
        _ => return None,
    };
    let increase = match (language, first.value % 100, addend) {
        _ if first.is_written => return None,
        // The French "quatre-vingts" is four times twenty.
        (Language::French, 4, 20) => 76,
        (Language::German, 0, 1..100) if first.value > 0 => addend,
        _ if continues(first.value.try_into().ok()?, addend.try_into().ok()?, language) => addend,
        _ => return None,
    };
    let value = first.value + increase;
    let width = first.width.max(Numeral::spoken(value).width);
    Some(if let Ordinal(_) = next {
        Ordinal(value)
    } else {
        Number(Numeral { value, width, ..first })
    })
}

/// Reads a number with its scales and its fraction, in units of [`ONE`]. Examples are "1,234.50",
/// "two and a half thousand" and "one million two hundred thousand".
pub(super) fn quantity(tokens: &[Token], language: Language) -> Parsed<'_, i64> {
    let (mut total, mut rest, mut last_scale) = (0_i64, tokens, None);
    loop {
        let term = match (last_scale, rest) {
            (None, [Scale(_), ..]) => Some((ONE, rest)),
            (None, [Quarters(count), Number(Numeral { value: 1, .. }), tail @ ..])
            | (None, [Quarters(count), tail @ ..])
                if matches!(tail, [Scale(_), ..]) =>
            {
                Some((count * ONE / 4, tail))
            }
            (None, _) => Some(decimal(rest, language)?),
            (Some(scale), [And, Quarters(count), tail @ ..]) => {
                return Some((total.saturating_add(scale * count * ONE / 4), tail));
            }
            (Some(scale), _) => {
                // Engines write a comma in "two thousand, five hundred".
                let term = decimal(skip(skip(rest, Pause), And), language);
                term.filter(|(value, tail)| match tail {
                    [Scale(next), ..] => *next < scale,
                    [Cents, ..] => false,
                    _ => *value < scale * ONE,
                })
            }
        };
        match term {
            Some((value, [Scale(scale), tail @ ..])) => {
                total = total.saturating_add(value.saturating_mul(*scale));
                (rest, last_scale) = (tail, Some(*scale));
            }
            Some((value, tail)) => return Some((total.saturating_add(value), tail)),
            None => return Some((total, rest)),
        }
    }
}

/// Reads a number without a scale, in units of [`ONE`].
fn decimal(tokens: &[Token], language: Language) -> Parsed<'_, i64> {
    let (first, mut rest) = match tokens {
        [Number(first), rest @ ..] => (*first, rest),
        [Point, Number(_), ..] => (Numeral::spoken(0), tokens),
        _ => return None,
    };

    // Engines do not always follow the language's separators, but money has no three decimal
    // places. Only an English point is never taken for a thousands separator.
    let mut whole = first.value;
    for _ in 0..4 {
        let (group, tail) = match rest {
            [Separator('.'), ..] if language == Language::English => break,
            [Separator('.' | ','), Number(group), tail @ ..] | [Number(group), tail @ ..] => {
                (group, tail)
            }
            _ => break,
        };
        let is_group = first.is_written && group.is_written && first.width <= 3 && group.width == 3;
        if !is_group || whole == 0 || matches!(tail, [Scale(_), ..]) {
            break;
        }
        (whole, rest) = (whole * 1_000 + group.value, tail);
    }

    let mut value = whole * ONE;
    match rest {
        [And, Quarters(count), tail @ ..] => Some((value + count * ONE / 4, tail)),
        [Point | Separator('.' | ','), Number(_), ..] => {
            rest = &rest[1..];
            let mut place = ONE;
            while let [Number(digits), tail @ ..] = rest
                && digits.width <= place.ilog10()
            {
                place /= 10_i64.pow(digits.width);
                (value, rest) = (value + digits.value * place, tail);
            }
            Some((value, rest))
        }
        _ => Some((value, rest)),
    }
}
