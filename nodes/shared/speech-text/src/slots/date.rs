//! The phrases of dates. The module `calendar` finds the days that they mean.

mod calendar;

use self::calendar::{DateFields, DayOfMonth, Shift};
use super::{
    SlotContext,
    mentions::{Grammar, Phrase},
    time,
    token::{
        Numeral, Parsed,
        Token::{self, *},
        Unit::{self, *},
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
        let date = self.day_and_month(skip(tokens, At)).or_else(|| self.relative_date(tokens));
        if let Some((fields, rest)) = date {
            return Some((Phrase::Explicit(fields), rest));
        }
        // "By 3/4" and "в 1985 году" have a word that also introduces a time.
        let start = skip(tokens, At);
        let is_date = skip_date(start).is_some() || matches!(start, [_, Separator('/') | Unit(_), ..]);
        if !is_date && let Some(rest) = time::skip_time(tokens, self.language) {
            return Some((Phrase::Unrelated, rest));
        }
        self.numeric_date(tokens).or_else(|| self.lone_part(tokens))
    }

    fn merge(first: DateFields, second: DateFields) -> Option<DateFields> {
        first.merge(second)
    }

    fn complete(fields: DateFields, neighbour: DateFields) -> DateFields {
        fields.complete(neighbour)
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
            _ => named_month(tokens)?,
        };
        let (year, rest) = self.year_after_date(rest);
        let day = Some(DayOfMonth::Number(day));
        Some((DateFields { day, month: Some(month), year, ..DateFields::default() }, rest))
    }

    /// Reads a phrase that depends on today's date, such as "next Tuesday" or "in two weeks".
    fn relative_date<'a>(&self, tokens: &'a [Token]) -> Parsed<'a, DateFields> {
        let none = DateFields::default();
        if let Some((shift, rest)) = shift(tokens) {
            // "In two weeks, on Monday" names a week, and "Monday in two weeks" counts from Monday.
            let names_week = shift.is_from_today
                && matches!(tokens, [_, _, Unit(Weeks), ..])
                && matches!(skip(skip(rest, Pause), At), [Weekday(_), ..]);
            let week = names_week.then_some(shift.days / 7);
            return Some((DateFields { week, shift: week.is_none().then_some(shift), ..none }, rest));
        }
        let names_month = |rest: &[Token]| {
            matches!(skip(rest, In), [Month(_) | Unit(Months), ..] | [Relative(_), Unit(Months), ..])
        };
        Some(match *tokens {
            [Ordinal(nth @ 1..=5) | Relative(nth @ -1), Weekday(weekday), ref rest @ ..]
                if names_month(rest) =>
            {
                (DateFields { day: Some(DayOfMonth::NthWeekday { nth, weekday }), ..none }, rest)
            }
            [Relative(-1), Unit(Days), ref rest @ ..] if names_month(rest) => {
                (DateFields { day: Some(DayOfMonth::Last), ..none }, rest)
            }
            // "The end of the month" is a day on which people pay, but "the end of March" is vague.
            [End, ref rest @ ..] if names_month(rest) && !matches!(rest, [Month(_), ..]) => {
                (DateFields { day: Some(DayOfMonth::Last), ..none }, rest)
            }
            [Relative(count), Unit(unit), ref rest @ ..] => (self.calendar_unit(unit, count)?, rest),
            [Unit(unit), Relative(count), ref rest @ ..]
                if !matches!(rest, [Unit(_) | Weekday(_), ..]) || self.language == Language::French =>
            {
                (self.calendar_unit(unit, count)?, rest)
            }
            [Relative(relative), Weekday(weekday), ref rest @ ..] => {
                (DateFields { weekday: Some(weekday), relative: Some(relative), ..none }, rest)
            }
            [Weekday(weekday), Relative(relative), ref rest @ ..]
                if !matches!(rest, [Unit(_), ..]) =>
            {
                (DateFields { weekday: Some(weekday), relative: Some(relative), ..none }, rest)
            }
            [Weekday(weekday), ref rest @ ..] => {
                let (shift, rest) = british_week(rest);
                (DateFields { weekday: Some(weekday), shift, ..none }, rest)
            }
            [Day(days), ref rest @ ..] => {
                let (shift, rest) = british_week(rest);
                (DateFields { days_from_today: Some(days), shift, ..none }, rest)
            }
            // "This afternoon" and "last night".
            [Relative(days @ ..=0), Period(_), ref rest @ ..] => {
                (DateFields { days_from_today: Some(days), ..none }, rest)
            }
            [Relative(relative @ -1), ref rest @ ..] if matches!(rest, [Month(_), ..]) => {
                (DateFields { relative: Some(relative), ..none }, rest)
            }
            _ => return None,
        })
    }

    /// Returns the week, month or year that is `count` after the current one.
    fn calendar_unit(&self, unit: Unit, count: i64) -> Option<DateFields> {
        let (today, none) = (self.context.today, DateFields::default());
        match unit {
            Weeks => Some(DateFields { week: Some(count), ..none }),
            Months => {
                let months = calendar::month_index(today) + count;
                Some(DateFields { month: Some(months % 12 + 1), year: Some(months / 12), ..none })
            }
            Years => Some(DateFields { year: Some(i64::from(today.year()) + count), ..none }),
            Days | Fortnights => None,
        }
    }

    /// Reads "3/4", "3.4.1985", "2027-03-04", "03041985" or "three four eighty-five".
    fn numeric_date<'a>(&self, tokens: &'a [Token]) -> Parsed<'a, Phrase<DateFields>> {
        let (first, second, year, rest) = match *tokens {
            [Number(year), Separator(_), Number(month), Separator(_), Number(day), ref rest @ ..]
                if year.width == 4 =>
            {
                let (day, month) = (Some(DayOfMonth::Number(day.value)), Some(month.value));
                let fields = DateFields { day, month, year: Some(year.value), ..Default::default() };
                return Some((Phrase::Explicit(fields), rest));
            }
            [Number(Numeral { value, width: 8, .. }), ref rest @ ..] => {
                (value / 1_000_000, value / 10_000 % 100, Some(value % 10_000), rest)
            }
            [Number(first), Separator(_), Number(second), Separator(_), Number(year), ref rest @ ..] => {
                (first.value, second.value, Some(self.full_year(year)), rest)
            }
            [Number(first), Separator(_), Number(second), ref rest @ ..]
            | [Number(first), Number(second), ref rest @ ..]
            | [Number(first), Pause, Number(second), ref rest @ ..]
                if first.width <= 2 && second.width <= 2 =>
            {
                let (year, rest) = self.year_after_date(rest);
                if tokens[1] == Pause && year.is_none() {
                    return None;
                }
                (first.value, second.value, year, rest)
            }
            _ => return None,
        };

        let has_points = tokens.get(1) == Some(&Separator('.'));
        let is_month_first = self.is_month_first && !has_points;
        let (day, month) = if is_month_first { (second, first) } else { (first, second) };
        // Only English has both orders.
        let can_swap = self.language == Language::English;
        let fits = |day, month| (1..=31).contains(&day) && (1..=12).contains(&month);
        let is_possible = fits(day, month) || (can_swap && fits(month, day));
        let is_time = year.is_none() && tokens.get(1) != Some(&Separator('/')) && first < 24 && second < 60;
        let day = Some(DayOfMonth::Number(day));
        let fields = DateFields { day, month: Some(month), year, can_swap, ..Default::default() };
        let phrase = match rest {
            // "3-5 March" is a range.
            [Month(_), rest @ ..] | [Pause, Month(_), rest @ ..] => return Some((Phrase::Unusable, rest)),
            _ if is_time && !is_possible => Phrase::Unrelated,
            _ if is_time => Phrase::Bare(DateFields { is_doubtful: true, ..fields }),
            _ => Phrase::Explicit(fields),
        };
        Some((phrase, rest))
    }

    /// Reads a month, a year or a day that stands alone.
    fn lone_part<'a>(&self, tokens: &'a [Token]) -> Parsed<'a, Phrase<DateFields>> {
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
            | [In, Number(_), ref rest @ ..] => (Phrase::Unusable, rest),
            // "The first available day" and "for two people".
            [Ordinal(1 | 2), Other, ref rest @ ..]
            | [Number(_), Other | Unit(_) | Currency | Minutes, ref rest @ ..]
            | [Period(_) | NamedHour(_), ref rest @ ..] => (Phrase::Unrelated, rest),
            [Ordinal(number), ref rest @ ..] => (Phrase::Explicit(day(number)), rest),
            [Number(number), ref rest @ ..] => {
                (Phrase::Bare(DateFields { is_doubtful: true, ..day(number.value) }), rest)
            }
            _ => return None,
        })
    }

    /// Reads the year after a day and a month, where two digits are enough.
    fn year_after_date<'a>(&self, tokens: &'a [Token]) -> (Option<i64>, &'a [Token]) {
        let start = skip(tokens, Pause);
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
            [Ordinal(year @ 32..100), ref rest @ ..] => (Some(self.full_year(Numeral::spoken(year))), rest),
            // A smaller number is more likely the hour of an appointment.
            [Number(year), ref rest @ ..]
                if year.width == 2
                    && (year.value > 24 || year.has_leading_zero() || self.context.prefers_past)
                    && !matches!(rest, [Number(_) | Separator(_) | Other, ..]) =>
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
        [Number(_), Separator(first @ ('.' | '/' | '-')), Number(month), Separator(second), Number(_), rest @ ..]
            if first == second && month.width <= 2 =>
        {
            Some(rest)
        }
        _ => {
            let (_, rest) = named_month(tokens)?;
            match skip(rest, Pause) {
                [Number(Numeral { value: 1900..2100, .. }), rest @ ..] => Some(rest),
                _ => Some(rest),
            }
        }
    }
}

/// Reads a day and the name of a month, in either order.
fn named_month(tokens: &[Token]) -> Parsed<'_, (i64, i64)> {
    let day = |token: Token| match token {
        Ordinal(day) | Number(Numeral { value: day, width: ..=2, .. }) => Some(day),
        _ => None,
    };
    match *tokens {
        // The point of "3. März" is a pause.
        [number, Month(month), ref rest @ ..] | [number, Pause, Month(month), ref rest @ ..]
            if day(number).is_some() && !(tokens[1] == Pause && matches!(rest, [Ordinal(_), ..])) =>
        {
            Some(((day(number)?, month), rest))
        }
        [Month(month), number, ref rest @ ..] => {
            // "March twenty twenty-seven" has a year and no day.
            let is_year = long_year(&tokens[1..]).is_some_and(|(_, rest)| !matches!(rest, [Number(_), ..]));
            Some(((day(number).filter(|_| !is_year)?, month), rest))
        }
        _ => None,
    }
}

/// Reads a year with its century, such as "1985", "nineteen oh five" or "two thousand and five".
fn long_year(tokens: &[Token]) -> Parsed<'_, i64> {
    let (year, rest) = match *tokens {
        [Number(Numeral { value: year, width: 4, .. }) | Ordinal(year @ 1000..), ref rest @ ..] => (year, rest),
        [Number(Numeral { value: century @ (19 | 20), is_written: false, .. }), Number(year), ref rest @ ..]
            if year.width == 2 =>
        {
            (century * 100 + year.value, rest)
        }
        _ => {
            let (thousands, rest) = match *tokens {
                [Number(count), Scale(1_000), ref rest @ ..] => (count.value * 1_000, rest),
                [Scale(1_000), ref rest @ ..] => (1_000, rest),
                _ => return None,
            };
            match *skip(rest, And) {
                [Number(Numeral { value, .. }) | Ordinal(value), ref rest @ ..] => (thousands + value, rest),
                _ => (thousands, rest),
            }
        }
    };
    Some((year, skip(rest, Unit(Years))))
}

/// Reads "in two weeks", "three days ago", or the start of "a week from Friday".
fn shift(tokens: &[Token]) -> Parsed<'_, Shift> {
    let start = if matches!(tokens, [In | Before, ..]) { &tokens[1..] } else { tokens };
    let (mut length, mut rest) = duration(start)?;
    if let [And, tail @ ..] = rest
        && let Some((more, tail)) = duration(tail).filter(|_| matches!(tail, [Number(_), ..]))
    {
        (length.days, length.months, rest) = (length.days + more.days, length.months + more.months, tail);
    }

    let has_count = matches!(start, [Number(_), ..]);
    let is_anchor = |tokens: &[Token]| {
        matches!(tokens, [Day(_) | Weekday(_), ..] | [Relative(_), Weekday(_), ..])
            || named_month(tokens).is_some()
    };
    let (sign, is_from_today, rest) = match (tokens[0], rest) {
        (_, [And, Quarters(_), ..]) => return None,
        (_, [After, rest @ ..]) if is_anchor(rest) => (1, false, rest),
        (_, [Before, rest @ ..]) if is_anchor(rest) => (-1, false, rest),
        (_, [Ago, rest @ ..]) => (-1, true, rest),
        (In, _) if has_count => (1, true, rest),
        (Before, _) if has_count => (-1, true, rest),
        _ if (has_count || start[0] == Unit(Fortnights)) && is_anchor(rest) => (1, false, rest),
        _ => return None,
    };
    Some((Shift { days: sign * length.days, months: sign * length.months, is_from_today }, rest))
}

/// Reads a length of time. Its count is optional, as in "the day after tomorrow".
fn duration(tokens: &[Token]) -> Parsed<'_, Shift> {
    let (count, unit, rest) = match *tokens {
        [Number(count), Unit(unit), ref rest @ ..] if count.width <= 3 => (count.value, unit, rest),
        [Unit(unit), ref rest @ ..] => (1, unit, rest),
        _ => return None,
    };
    let (days, months) = match unit {
        Days => (count, 0),
        Weeks => (count * 7, 0),
        Fortnights => (count * 14, 0),
        Months => (0, count),
        Years => (0, count * 12),
    };
    Some((Shift { days, months, is_from_today: false }, rest))
}

/// Reads the end of "Tuesday week", which is a week after Tuesday.
fn british_week(tokens: &[Token]) -> (Option<Shift>, &[Token]) {
    match tokens {
        [Unit(Weeks | Fortnights), rest @ ..] if !matches!(rest, [Relative(_) | After | Before | Ago, ..]) => {
            (duration(tokens).map(|(shift, _)| shift), rest)
        }
        _ => (None, tokens),
    }
}
