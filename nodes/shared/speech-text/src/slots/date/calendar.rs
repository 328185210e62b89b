//! Finds the days that fit what a caller has said. A week starts on Monday.

use jiff::{Span, civil::Date};

use crate::{
    language::Language,
    slots::{SlotContext, mentions::either},
};

/// Other years are mistakes of the caller or the engine.
const YEARS: std::ops::RangeInclusive<i16> = 1900..=2199;

/// The longest wait for a day of the year, which is that for 29 February around the year 2100.
const MAX_MONTHS_SEARCHED: i64 = 8 * 12;

/// What the caller has said about a date.
#[derive(Clone, Copy, Default)]
pub(in crate::slots) struct DateFields {
    pub(super) day: Option<DayOfMonth>,
    pub(super) month: Option<i64>,
    pub(super) year: Option<i64>,
    /// True if the day and the month may be in the other order.
    pub(super) can_swap: bool,
    /// True if the numbers may be something else, as in "Friday for four" and "tomorrow 10.12".
    pub(super) is_doubtful: bool,
    pub(super) days_from_today: Option<i64>,
    /// The day of the week. Monday is 0.
    pub(super) weekday: Option<i64>,
    /// The "last", "this" or "next" before a weekday or a month.
    pub(super) relative: Option<i64>,
    /// The number of weeks after the current one.
    pub(super) week: Option<i64>,
    pub(super) shift: Option<Shift>,
}

/// A day within a month.
#[derive(Clone, Copy)]
pub(super) enum DayOfMonth {
    Number(i64),
    Last,
    /// A day such as "the first Monday". For the last one, `nth` is -1.
    NthWeekday {
        nth: i64,
        weekday: i64,
    },
}

/// A distance from another day.
#[derive(Clone, Copy)]
pub(super) struct Shift {
    pub(super) days: i64,
    pub(super) months: i64,
    /// True for "in a week", which needs no other day, and false for "a week after".
    pub(super) is_from_today: bool,
}

impl DateFields {
    /// Combines two phrases, unless both have the same field.
    pub(super) fn merge(self, other: Self) -> Option<Self> {
        Some(Self {
            day: either(self.day, other.day)?,
            month: either(self.month, other.month)?,
            year: either(self.year, other.year)?,
            can_swap: self.can_swap || other.can_swap,
            is_doubtful: self.is_doubtful || other.is_doubtful,
            days_from_today: either(self.days_from_today, other.days_from_today)?,
            weekday: either(self.weekday, other.weekday)?,
            relative: either(self.relative, other.relative)?,
            week: either(self.week, other.week)?,
            shift: either(self.shift, other.shift)?,
        })
    }

    /// Takes the missing parts of a calendar date, or of a weekday and its week, from `other`.
    pub(super) fn complete(mut self, other: Self) -> Self {
        if self.day.is_some() || self.month.is_some() || self.year.is_some() {
            self.day = self.day.or(other.day);
            self.month = self.month.or(other.month);
            self.year = self.year.or(other.year);
        } else if self.weekday.is_none() && self.relative.is_some() {
            // "Not this Friday, the one after."
            (self.weekday, self.relative) = (other.weekday, other.relative);
        } else if self.relative.is_none() && self.days_from_today.is_none() && self.shift.is_none()
        {
            self.weekday = self.weekday.or(other.weekday);
            self.week = self.week.or(other.week);
        }
        self
    }

    /// Returns true if the numbers are within the ranges of a day and a month, in a permitted order.
    pub(super) fn is_in_range(self) -> bool {
        let (Some(DayOfMonth::Number(day)), Some(month)) = (self.day, self.month) else {
            return false;
        };
        let fits = |day, month| (1..=31).contains(&day) && (1..=12).contains(&month);
        fits(day, month) || (self.can_swap && fits(month, day))
    }

    /// Returns the days that the fields can mean, the most likely one first.
    pub(super) fn dates(self, context: &SlotContext<'_>, language: Language) -> Vec<Date> {
        if context.requires_year && self.day.is_some() && self.year.is_none() {
            return Vec::new();
        }
        let today = context.today;
        let is_past = self.relative.map_or(context.prefers_past, |relative| relative < 0);
        let named_day = self.days_from_today.and_then(|days| add(today, 0, days));
        let weekdays = self.weekdays(context, language);

        let mut dates = match (self.day, self.shift) {
            (Some(day), _) => {
                let dates = self.calendar_dates(day, today, is_past);
                let fits = |date: &Date| self.weekday.is_none_or(|it| weekday_of(*date) == it);
                let other_day = named_day.or(weekdays.first().copied());
                match dates.iter().copied().find(fits) {
                    // "Friday the 13th" is the 13th that is a Friday.
                    Some(date) if self.weekday.is_some() => vec![date],
                    _ if self.is_doubtful && other_day.is_some() => {
                        other_day.into_iter().chain(dates).collect()
                    }
                    // A date that contradicts its weekday is offered first, and then the weekday.
                    None => {
                        let nearest = |date: &Date| {
                            let days = (self.weekday? - weekday_of(*date) + 3).rem_euclid(7) - 3;
                            add(*date, 0, days)
                        };
                        dates
                            .first()
                            .copied()
                            .into_iter()
                            .chain(dates.first().and_then(nearest))
                            .collect()
                    }
                    Some(_) => dates.into_iter().chain(named_day).collect(),
                }
            }
            // "A Tuesday in March" is vague.
            _ if self.month.is_some() || self.year.is_some() => Vec::new(),
            (None, Some(shift)) => {
                return self.shifted_dates(shift, named_day, &weekdays, today, language);
            }
            (None, None) => match named_day {
                Some(day) if self.weekday.is_none_or(|it| weekday_of(day) == it) => vec![day],
                _ => weekdays
                    .into_iter()
                    .take(if named_day.is_some() { 1 } else { 2 })
                    .chain(named_day)
                    .collect(),
            },
        };
        if let Some(shift) = self.shift.filter(|shift| !shift.is_from_today) {
            dates = dates.iter().filter_map(|date| add(*date, shift.months, shift.days)).collect();
        }
        dates
    }

    /// Returns the readings of a day of the month, with or without its month and year.
    fn calendar_dates(self, day: DayOfMonth, today: Date, is_past: bool) -> Vec<Date> {
        // "In two months, on the 15th" starts the search in that month.
        let origin = match self.shift {
            Some(Shift { months: months @ 1.., is_from_today: true, .. }) => {
                add(today.first_of_month(), months, 0).unwrap_or(today)
            }
            _ => today,
        };
        let occurrences = |day: DayOfMonth, month: Option<i64>| {
            let direction = if is_past { -1 } else { 1 };
            let indexes =
                (0..=MAX_MONTHS_SEARCHED).map(move |it| month_index(origin) + direction * it);
            indexes
                .filter(move |index| month.is_none_or(|month| index % 12 + 1 == month))
                .filter_map(move |index| day.in_month(index / 12, index % 12 + 1))
                .filter(move |date| if is_past { *date <= origin } else { *date >= origin })
        };
        let find = |day: DayOfMonth, month: Option<i64>| match self.year {
            Some(year) => day.in_month(year, month?),
            None => occurrences(day, month).next(),
        };
        let swapped = match (day, self.month) {
            (DayOfMonth::Number(day), Some(month)) if self.can_swap => {
                find(DayOfMonth::Number(month), Some(day))
            }
            // The weekday may select one of the following months.
            (_, None) if self.weekday.is_some() && self.year.is_none() && !self.is_doubtful => {
                return occurrences(day, None).take(3).collect();
            }
            _ => None,
        };
        find(day, self.month).into_iter().chain(swapped).collect()
    }

    /// Returns the readings of the weekday.
    fn weekdays(self, context: &SlotContext<'_>, language: Language) -> Vec<Date> {
        let Some(weekday) = self.weekday else { return Vec::new() };
        let in_this_week = weekday - weekday_of(context.today);
        // The next and the last such day, other than today.
        let (ahead, behind) =
            ((in_this_week - 1).rem_euclid(7) + 1, in_this_week.rem_euclid(7) - 7);
        let nearest = if context.prefers_past { behind } else { ahead };
        let days = match (self.week, self.relative) {
            // A day of "this week" that is over may be meant as the next such day.
            (Some(0), _) if in_this_week < 0 && !context.prefers_past => vec![ahead, in_this_week],
            (Some(week), _) => vec![week * 7 + in_this_week],
            (None, None) if in_this_week == 0 && self.shift.is_some() => vec![0],
            (None, None) if in_this_week == 0 => vec![nearest, 0],
            (None, Some(0)) if in_this_week == 0 => vec![0, nearest],
            (None, None | Some(0)) => vec![nearest],
            (None, Some(-1)) if in_this_week < 0 => vec![behind, behind - 7],
            (None, Some(count @ ..0)) => vec![behind + (count + 1) * 7],
            (None, Some(1)) if in_this_week <= 0 => vec![ahead],
            // On a Monday, "next Friday" is this week's or next week's. German, French and Spanish
            // speakers more often mean the nearer one, unless they could have said "tomorrow".
            (None, Some(1))
                if matches!(language, Language::German | Language::French | Language::Spanish)
                    && ahead > 1 =>
            {
                vec![ahead, ahead + 7]
            }
            (None, Some(1)) => vec![ahead + 7, ahead],
            (None, Some(_)) if in_this_week <= 0 => vec![ahead + 7],
            (None, Some(_)) => vec![ahead + 7, ahead + 14],
        };
        days.into_iter().filter_map(|days| add(context.today, 0, days)).collect()
    }

    /// Returns the readings of "in two weeks", "a week from Friday" or "Freitag in acht Tagen".
    fn shifted_dates(
        self,
        shift: Shift,
        named_day: Option<Date>,
        weekdays: &[Date],
        today: Date,
        language: Language,
    ) -> Vec<Date> {
        // "Acht Tage", "quinze jours" and "quince días" also mean one week and two weeks.
        let idiom = match (language, shift.days) {
            (Language::German | Language::French | Language::Spanish, 8) => Some(7),
            (Language::French | Language::Spanish, 15) => Some(14),
            _ => None,
        };
        let from = |origin: Date, days: i64| add(origin, shift.months, days);
        let from_today = from(today, shift.days);
        let dates = match (named_day, weekdays.first().copied()) {
            (Some(day), _) => [from(day, idiom.unwrap_or(shift.days)), from(day, shift.days)],
            (None, None) => [from_today, idiom.and_then(|days| from(today, days))],
            (None, Some(day)) if !shift.is_from_today => [from(day, shift.days), None],
            // "In two days, on Friday" says the same thing twice.
            (None, Some(_)) if from_today.map(weekday_of) == self.weekday => [from_today, None],
            (None, Some(day)) => match idiom.unwrap_or(shift.days) {
                days if days % 7 == 0 && shift.months == 0 => {
                    let is_next_week = weekday_of(day) < weekday_of(today);
                    [from(day, days), from(day, days - 7).filter(|_| is_next_week)]
                }
                _ => [Some(day), from_today],
            },
        };
        dates.into_iter().flatten().collect()
    }
}

impl DayOfMonth {
    fn in_month(self, year: i64, month: i64) -> Option<Date> {
        let year = year.try_into().ok().filter(|year| YEARS.contains(year))?;
        let first = Date::new(year, month.try_into().ok()?, 1).ok()?;
        match self {
            Self::Number(day) => Date::new(year, first.month(), day.try_into().ok()?).ok(),
            Self::Last => Some(first.last_of_month()),
            Self::NthWeekday { nth, weekday } => {
                let weekday = jiff::civil::Weekday::Monday.wrapping_add(weekday);
                first.nth_weekday_of_month(nth.try_into().ok()?, weekday).ok()
            }
        }
    }
}

/// Returns the number of months between the year 0 and `date`.
pub(super) fn month_index(date: Date) -> i64 {
    i64::from(date.year()) * 12 + i64::from(date.month()) - 1
}

fn weekday_of(date: Date) -> i64 {
    date.weekday().to_monday_zero_offset().into()
}

fn add(date: Date, months: i64, days: i64) -> Option<Date> {
    let date = date.checked_add(Span::new().try_months(months).ok()?).ok()?;
    let date = date.checked_add(Span::new().try_days(days).ok()?).ok()?;
    YEARS.contains(&date.year()).then_some(date)
}
