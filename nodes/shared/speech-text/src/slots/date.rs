//! The phrases of dates. The module `calendar` finds the days that they mean.

mod calendar;
mod relative;

use self::calendar::{DateFields, DayOfMonth};
use super::{
    Date, SlotContext,
    mentions::{Grammar, Phrase},
    time,
    token::{
        Numeral, Parsed,
        Token::{self, *},
        Unit::{Weeks, Years},
        skip,
    },
    vocabulary::Vocabulary,
};
use crate::language::Language;

/// The regions in which English puts the month first. Engines also do so without a region.
const MONTH_FIRST_REGIONS: [&str; 5] = ["", "US", "CA", "PH", "PR"];

pub(super) struct DateGrammar<'a> {
    context: &'a SlotContext<'a>,
    language: Language,
    is_month_first: bool,
}

impl Grammar for DateGrammar<'_> {
    type Fields = DateFields;

    fn phrase<'a>(&self, tokens: &'a [Token]) -> Parsed<'a, Phrase<DateFields>> {
        let date = self
            .day_and_month(skip(tokens, At))
            .or_else(|| relative::distance(tokens))
            .or_else(|| self.relative_date(tokens));
        if let Some((fields, rest)) = date {
            return Some((Phrase::Explicit(fields), rest));
        }
        // "By 3/4" and "в 1985 году" have a word that also introduces a time.
        let start = skip(tokens, At);
        let is_date =
            skip_date(start).is_some() || matches!(start, [_, Separator('/') | Unit(_), ..]);
        if !is_date && let Some(rest) = time::skip_time(tokens, self.language) {
            return Some((Phrase::Unrelated, rest));
        }
        // The numbers in "Friday after three" and "Friday between two and four" are hours.
        if let [After | Before, Number(_), rest @ ..]
        | [Vague, Number(_), And | To, Number(_), rest @ ..] = tokens
            && !matches!(skip(rest, Pause), [Separator(_) | Month(_), ..])
        {
            return Some((Phrase::Unrelated, rest));
        }
        self.numeric_date(tokens).or_else(|| lone_part(tokens))
    }

    fn merge(first: DateFields, second: DateFields) -> Option<DateFields> {
        first.merge(second)
    }

    fn complete(fields: DateFields, neighbour: DateFields) -> DateFields {
        fields.complete(neighbour)
    }

    fn offered_fields(&self, value: &str) -> Option<DateFields> {
        let date: Date = value.parse().ok()?;
        let (day, month) = (Some(DayOfMonth::Number(date.day().into())), Some(date.month().into()));
        let none = DateFields::default();
        // A month or a year that the caller need not have said does not bind the correction.
        let year = Some(date.year().into());
        [
            DateFields { day, ..none },
            DateFields { day, month, ..none },
            DateFields { day, month, year, ..none },
        ]
        .into_iter()
        .find(|fields| fields.dates(self.context, self.language) == [date])
    }

    fn readings(&self, fields: DateFields) -> Vec<String> {
        fields.dates(self.context, self.language).iter().map(ToString::to_string).collect()
    }
}

impl<'c> DateGrammar<'c> {
    pub(super) fn new(context: &'c SlotContext<'c>, vocabulary: &Vocabulary) -> Self {
        let region = context.language.split(['-', '_']).nth(1).unwrap_or("").to_ascii_uppercase();
        let language = vocabulary.language;
        let is_month_first =
            language == Language::English && MONTH_FIRST_REGIONS.contains(&region.as_str());
        Self { context, language, is_month_first }
    }

    /// Reads "March 3rd", "the third of March" or "am dritten Dritten", and the year after it.
    fn day_and_month<'a>(&self, tokens: &'a [Token]) -> Parsed<'a, DateFields> {
        let ((day, month), rest) = match tokens {
            [Ordinal(day), Ordinal(month @ 1..=12), rest @ ..] => ((*day, *month), rest),
            [Ordinal(day), Number(Numeral { value: month @ 1..=12, .. }), rest @ ..]
                if self.year_after_date(rest).0.is_some() =>
            {
                ((*day, *month), rest)
            }
            _ => named_month(tokens)?,
        };
        let (year, rest) = self.year_after_date(rest);
        let day = Some(DayOfMonth::Number(day));
        Some((DateFields { day, month: Some(month), year, ..DateFields::default() }, rest))
    }

    /// Reads "3/4", "3.4.1985", "2027-03-04", "03041985" or "three four eighty-five".
    fn numeric_date<'a>(&self, tokens: &'a [Token]) -> Parsed<'a, Phrase<DateFields>> {
        let (first, second, year, rest) = match *tokens {
            [
                Number(year),
                Separator(_),
                Number(month),
                Separator(_),
                Number(day),
                ref rest @ ..,
            ] if year.width == 4 => {
                let (day, month) = (Some(DayOfMonth::Number(day.value)), Some(month.value));
                let fields =
                    DateFields { day, month, year: Some(year.value), ..Default::default() };
                return Some((Phrase::Explicit(fields), rest));
            }
            [Number(digits), ref rest @ ..] if digits.width >= 4 && digits.is_written => {
                let fields = self.split_digits(digits)?;
                return Some((Phrase::Bare(DateFields { is_doubtful: true, ..fields }), rest));
            }
            [
                Number(first),
                Separator(_),
                Number(second),
                Separator(_),
                Number(year),
                ref rest @ ..,
            ] => (first.value, second.value, Some(self.full_year(year)), rest),
            [Number(first), Separator(_), Number(second), ref rest @ ..]
            | [Number(first), Number(second), ref rest @ ..]
            | [Number(first), Pause, Number(second), ref rest @ ..]
                if first.width <= 2 && second.width <= 2 =>
            {
                let (year, rest) = self.year_after_date(rest);
                // The points of "2. 11." are pauses. Otherwise, a pause separates two answers.
                let has_points = self.language == Language::German
                    && second.is_written
                    && rest.starts_with(&[Pause]);
                if tokens[1] == Pause && year.is_none() && !has_points {
                    return None;
                }
                (first.value, second.value, year, rest)
            }
            _ => return None,
        };

        let is_month_first = self.is_month_first && tokens[1] != Separator('.');
        let fields = self.numeric_fields(first, second, year, is_month_first);
        let is_time = year.is_none() && tokens[1] != Separator('/') && first < 24 && second < 60;
        let phrase = match rest {
            // "3-5 March" is a range.
            [Month(_), rest @ ..] | [Pause, Month(_), rest @ ..] => {
                return Some((Phrase::Unusable, rest));
            }
            _ if is_time && !fields.is_in_range() => Phrase::Unrelated,
            _ if is_time => Phrase::Bare(DateFields { is_doubtful: true, ..fields }),
            _ => Phrase::Explicit(fields),
        };
        Some((phrase, rest))
    }

    /// Splits a run of digits into a date. Engines write "6368" for "six three sixty-eight".
    fn split_digits(&self, digits: Numeral) -> Option<DateFields> {
        // Each layout has the widths of the second number and of the year.
        let layouts: &[(u32, u32)] = match (digits.width, digits.value) {
            (4, 1900..2200) => &[],
            (4, _) => &[(2, 0), (1, 2)],
            (5, _) => &[(2, 2), (1, 2)],
            (6, _) => &[(2, 2)],
            (8, _) => &[(2, 4)],
            _ => &[],
        };
        let mut dates = layouts.iter().map(|&(second_width, width)| {
            let (scale, year_scale) = (10_i64.pow(second_width), 10_i64.pow(width));
            let year = Numeral { value: digits.value % year_scale, width, ..digits };
            let (pair, year) =
                (digits.value / year_scale, (width > 0).then(|| self.full_year(year)));
            self.numeric_fields(pair / scale, pair % scale, year, self.is_month_first)
        });
        dates.find(|fields| fields.is_in_range())
    }

    fn numeric_fields(
        &self,
        first: i64,
        second: i64,
        year: Option<i64>,
        is_month_first: bool,
    ) -> DateFields {
        let (day, month) = if is_month_first { (second, first) } else { (first, second) };
        DateFields {
            day: Some(DayOfMonth::Number(day)),
            month: Some(month),
            year,
            // Only English has both orders.
            can_swap: self.language == Language::English,
            ..DateFields::default()
        }
    }

    /// Reads the year after a day and a month, where two digits are enough.
    fn year_after_date<'a>(&self, tokens: &'a [Token]) -> (Option<i64>, &'a [Token]) {
        let start = skip(skip(tokens, Pause), Neutral);
        if time::skip_time(start, self.language).is_some() {
            return (None, tokens);
        }
        if let Some((year, rest)) = long_year(start) {
            return (Some(year), rest);
        }
        match *start {
            [Ordinal(year @ ..100), Unit(Years), ref rest @ ..] => {
                (Some(self.full_year(Numeral { width: 2, ..Numeral::spoken(year) })), rest)
            }
            [Ordinal(year @ 32..100), ref rest @ ..] => {
                (Some(self.full_year(Numeral::spoken(year))), rest)
            }
            // A smaller number is more likely the hour of an appointment.
            [Number(year), ref rest @ ..]
                if year.width == 2
                    && (year.value > 24
                        || year.has_leading_zero()
                        || self.context.prefers_past)
                    && !matches!(
                        rest,
                        [Number(_) | Separator(_) | Minutes | Currency | Other, ..]
                    ) =>
            {
                (Some(self.full_year(year)), skip(rest, Unit(Years)))
            }
            _ => (None, tokens),
        }
    }

    /// Adds the century to a year of two digits. The result is at most ten years ahead.
    fn full_year(&self, year: Numeral) -> i64 {
        let ahead = if self.context.prefers_past { 0 } else { 10 };
        let latest = i64::from(self.context.today.year()) + ahead;
        if year.width == 2 { latest - (latest - year.value).rem_euclid(100) } else { year.value }
    }
}

/// Returns the tokens after a phrase that can only be a date.
pub(super) fn skip_date(tokens: &[Token]) -> Option<&[Token]> {
    match tokens {
        [
            Number(_),
            Separator(first @ ('.' | '/' | '-')),
            Number(month),
            Separator(second),
            Number(_),
            rest @ ..,
        ] if first == second && month.width <= 2 => Some(rest),
        _ => {
            let (_, rest) = named_month(tokens)?;
            match skip(rest, Pause) {
                [Number(Numeral { value: 1900..2100, .. }), rest @ ..] => Some(rest),
                _ => Some(rest),
            }
        }
    }
}

/// Reads a month, a year or a day that stands alone.
fn lone_part(tokens: &[Token]) -> Parsed<'_, Phrase<DateFields>> {
    let none = DateFields::default();
    let day = |day| DateFields { day: Some(DayOfMonth::Number(day)), ..none };
    if let Some((year, rest)) = long_year(skip(tokens, In)) {
        return Some((Phrase::Explicit(DateFields { year: Some(year), ..none }), rest));
    }
    Some(match *tokens {
        [Month(month), ref rest @ ..] => {
            let (year, rest) = long_year(rest).map_or((None, rest), |(it, rest)| (Some(it), rest));
            (Phrase::Explicit(DateFields { month: Some(month), year, ..none }), rest)
        }
        // "The first week of March" and "in two or three days".
        [Ordinal(_), Unit(Weeks) | Quarters(_), ref rest @ ..]
        | [In, Number(_), Or | To | Separator(_), Number(_), ref rest @ ..]
        | [In, Number(_), Unit(_), Or, Number(_), ref rest @ ..]
        | [In, Number(_), ref rest @ ..] => (Phrase::Unusable, rest),
        // "The first available day" and "for two people".
        [Ordinal(1 | 2), Other, ref rest @ ..]
        | [Number(_), Other | Unit(_) | Currency | Minutes | Later(_), ref rest @ ..]
        | [Period(_) | NamedHour(_), ref rest @ ..] => (Phrase::Unrelated, rest),
        [Ordinal(number), ref rest @ ..] => (Phrase::Explicit(day(number)), rest),
        [Number(number), ref rest @ ..] => {
            (Phrase::Bare(DateFields { is_doubtful: true, ..day(number.value) }), rest)
        }
        _ => return None,
    })
}

/// Reads a day and the name of a month, in either order.
fn named_month(tokens: &[Token]) -> Parsed<'_, (i64, i64)> {
    let day = |token: Token| match token {
        Ordinal(day) | Number(Numeral { value: day, width: ..=2, .. }) => Some(day),
        _ => None,
    };
    match *tokens {
        // The month has its own day in "50 on March 5th".
        [Number(_), Month(_), Ordinal(..=31), ref rest @ ..]
            if !rest.starts_with(&[Unit(Years)]) =>
        {
            None
        }
        [Number(Numeral { value: 32.., .. }), Month(_), Number(_), ..]
        | [_, Pause, Month(_), Ordinal(_), ..] => None,
        // The point of "3. März" is a pause.
        [number, Month(month), ref rest @ ..] | [number, Pause, Month(month), ref rest @ ..] => {
            Some(((day(number)?, month), rest))
        }
        [Month(month), number, ref rest @ ..] => {
            // "March twenty twenty-seven" has a year and no day.
            let is_year =
                long_year(&tokens[1..]).is_some_and(|(_, rest)| !matches!(rest, [Number(_), ..]));
            Some(((day(number).filter(|_| !is_year)?, month), rest))
        }
        _ => None,
    }
}

/// Reads a year with its century, such as "1985", "nineteen oh five" or "two thousand and five".
fn long_year(tokens: &[Token]) -> Parsed<'_, i64> {
    let (year, rest) = match *tokens {
        [Number(Numeral { value: year, width: 4, .. }) | Ordinal(year @ 1000..), ref rest @ ..] => {
            (year, rest)
        }
        [
            Number(Numeral { value: century @ (19 | 20), is_written: false, .. }),
            Number(year),
            ref rest @ ..,
        ] if year.width == 2 => (century * 100 + year.value, rest),
        _ => {
            let (thousands, rest) = match *tokens {
                [Number(count), Scale(1_000), ref rest @ ..] => (count.value * 1_000, rest),
                [Scale(1_000), ref rest @ ..] => (1_000, rest),
                _ => return None,
            };
            match *skip(rest, And) {
                [Number(Numeral { value, .. }) | Ordinal(value), ref rest @ ..] => {
                    (thousands + value, rest)
                }
                _ => (thousands, rest),
            }
        }
    };
    Some((year, skip(rest, Unit(Years))))
}
