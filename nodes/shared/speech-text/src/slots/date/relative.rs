//! The phrases that name a day by its distance from today or from another day.

use super::{
    DateGrammar,
    calendar::{self, DateFields, DayOfMonth, Shift},
    named_month,
};
use crate::{
    language::Language,
    slots::token::{
        Parsed,
        Token::{self, *},
        Unit::{self, *},
        skip,
    },
};

impl DateGrammar<'_> {
    /// Reads a phrase that depends on today's date, such as "next Tuesday" or "last month".
    pub(super) fn relative_date<'a>(&self, tokens: &'a [Token]) -> Parsed<'a, DateFields> {
        let none = DateFields::default();
        let names_month = |rest: &[Token]| {
            matches!(
                skip(rest, In),
                [Month(_) | Unit(Months), ..] | [Relative(_), Unit(Months), ..]
            )
        };
        Some(match *tokens {
            [Ordinal(nth @ 1..=5) | Relative(nth @ -1), Weekday(weekday), ref rest @ ..]
                if names_month(rest) =>
            {
                (DateFields { day: Some(DayOfMonth::NthWeekday { nth, weekday }), ..none }, rest)
            }
            // "Two Mondays from now" is a week after the next Monday.
            [Number(count), Weekday(weekday), end @ (Day(0) | Ago), ref rest @ ..]
            | [end @ In, Number(count), Weekday(weekday), ref rest @ ..]
                if (1..=52).contains(&count.value) =>
            {
                let direction = if end == Ago { -1 } else { 1 };
                let today = i64::from(self.context.today.weekday().to_monday_zero_offset());
                let nearest = ((weekday - today) * direction - 1).rem_euclid(7) + 1;
                let days = direction * (nearest + 7 * (count.value - 1));
                (DateFields { days_from_today: Some(days), ..none }, rest)
            }
            [Relative(-1), Unit(Days), ref rest @ ..] if names_month(rest) => {
                (DateFields { day: Some(DayOfMonth::Last), ..none }, rest)
            }
            // "The end of the month" is a day on which people pay, but "the end of March" is vague.
            [End, ref rest @ ..] if names_month(rest) && !matches!(rest, [Month(_), ..]) => {
                (DateFields { day: Some(DayOfMonth::Last), ..none }, rest)
            }
            [Relative(count), Unit(unit), ref rest @ ..] => {
                (self.calendar_unit(unit, count)?, rest)
            }
            [Unit(unit), Relative(count), ref rest @ ..]
                if !matches!(rest, [Unit(_) | Weekday(_), ..])
                    || matches!(self.language, Language::French | Language::Spanish) =>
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
            [OneAfter, ref rest @ ..] => {
                let shift = Some(Shift { days: 7, months: 0, is_from_today: false });
                (DateFields { relative: Some(0), shift, ..none }, rest)
            }
            // "This afternoon" and "last night".
            [Relative(days @ ..=0), Period(_), ref rest @ ..] => {
                (DateFields { days_from_today: Some(days), ..none }, rest)
            }
            [Relative(relative @ -1), ref rest @ ..]
                if matches!(rest, [Month(_), ..]) || named_month(rest).is_some() =>
            {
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
}

/// Reads "in two weeks", "three days ago", or the start of "a week from Friday".
pub(super) fn distance(tokens: &[Token]) -> Parsed<'_, DateFields> {
    let (shift, rest) = shift(tokens)?;
    // "In two weeks, on Monday" names a week, and "Monday in two weeks" counts from Monday.
    let names_week = shift.is_from_today
        && matches!(tokens, [_, _, Unit(Weeks), ..])
        && matches!(skip(skip(rest, Pause), At), [Weekday(_), ..]);
    let (week, shift) = if names_week { (Some(shift.days / 7), None) } else { (None, Some(shift)) };
    Some((DateFields { week, shift, ..DateFields::default() }, rest))
}

fn shift(tokens: &[Token]) -> Parsed<'_, Shift> {
    let start = if matches!(tokens, [In | Before, ..]) { &tokens[1..] } else { tokens };
    let (mut length, mut rest) = duration(start)?;
    if let [And, tail @ ..] = rest
        && let Some((more, tail)) = duration(tail).filter(|_| matches!(tail, [Number(_), ..]))
    {
        (length.days, length.months, rest) =
            (length.days + more.days, length.months + more.months, tail);
    }

    let has_count = matches!(start, [Number(_), ..]);
    let is_anchor = |tokens: &[Token]| {
        matches!(tokens, [Day(_) | Weekday(_), ..] | [Relative(_), Weekday(_), ..])
            || named_month(tokens).is_some()
    };
    let (sign, is_from_today, rest) = match (tokens[0], rest) {
        (_, [And, Quarters(_), ..] | [Or, Number(_), Pause | Neutral, ..]) => return None,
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
        [Unit(Weeks | Fortnights), rest @ ..]
            if !matches!(rest, [Relative(_) | After | Before | Ago, ..]) =>
        {
            (duration(tokens).map(|(shift, _)| shift), rest)
        }
        _ => (None, tokens),
    }
}
