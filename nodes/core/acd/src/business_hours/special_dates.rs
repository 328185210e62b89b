//! Days with special opening hours: single dates, date ranges and holidays relative to Easter.

use super::{MonthDay, OpenPeriods, civil_date, merge_periods};
use crate::config_document::{DateHours, MovableHoliday};

/// The number of days by which the Julian calendar, which determines Orthodox Easter, lags the
/// Gregorian calendar from 1900 to 2099.
const JULIAN_DAYS: i64 = 13;
/// The value of `DateHours.occurrence` for the last such weekday of a month.
const LAST_OCCURRENCE: u32 = 5;

/// The holidays and other dates with special opening hours in a schedule or calendar.
///
/// If several entries match a day, the order of precedence is: a date in a specific year, an annual
/// date, a weekday of a month, a holiday relative to Easter, and a date range.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct SpecialDates {
    /// The single dates, sorted by (year, month, day). Year 0 means every year.
    single: Vec<((u32, u32, u32), OpenPeriods)>,
    /// The dates such as the fourth Thursday of November, as (month, weekday, occurrence, opening hours).
    weekdays: Vec<(u32, u32, u32, OpenPeriods)>,
    /// Holidays that move with Easter, as (Western or Orthodox Easter, days after Easter Sunday,
    /// opening hours).
    movable_holidays: Vec<(MovableHoliday, i64, OpenPeriods)>,
    /// The date ranges, each with its starting year, first day and last day.
    ranges: Vec<(u32, MonthDay, MonthDay, OpenPeriods)>,
}

impl SpecialDates {
    pub(super) fn new(dates: &[DateHours]) -> Self {
        let (mut single, mut movable_holidays, mut ranges) = (Vec::new(), Vec::new(), Vec::new());
        let mut weekdays = Vec::new();
        for date in dates {
            let hours = merge_periods(date.hours.iter());
            match date.feast() {
                MovableHoliday::Unspecified if date.weekday > 0 => {
                    weekdays.push((date.month, date.weekday, date.occurrence, hours));
                }
                MovableHoliday::Unspecified if date.to_month == 0 => {
                    single.push(((date.year, date.month, date.day), hours))
                }
                MovableHoliday::Unspecified => {
                    ranges.push((
                        date.year,
                        (date.month, date.day),
                        (date.to_month, date.to_day),
                        hours,
                    ));
                }
                feast => movable_holidays.push((feast, i64::from(date.feast_days), hours)),
            }
        }
        single.sort_by_key(|(date, _)| *date);
        single.dedup_by_key(|(date, _)| *date);
        ranges.sort_by_key(|(year, ..)| *year == 0);
        SpecialDates { single, weekdays, movable_holidays, ranges }
    }

    /// Returns the day's open periods, or `None` if no special date matches.
    pub(super) fn periods_of(&self, day: i64) -> Option<&OpenPeriods> {
        self.entry_of(day).map(|(hours, _)| hours)
    }

    /// Returns the day's open periods, and whether they belong to a date that falls on another weekday each year.
    pub(super) fn entry_of(&self, day: i64) -> Option<(&OpenPeriods, bool)> {
        let (year, month, date) = civil_date(day);
        let year = u32::try_from(year).unwrap_or(u32::MAX).max(1);
        let single = [(year, month, date), (0, month, date)].into_iter().find_map(|key| {
            let at = self.single.binary_search_by_key(&key, |(date, _)| *date).ok()?;
            Some((&self.single[at].1, key.0 == 0))
        });
        let weekday = || {
            let is_nth = |occurrence| match occurrence {
                LAST_OCCURRENCE => civil_date(day + 7).1 != month,
                _ => date.div_ceil(7) == occurrence,
            };
            // Day 0, 1 January 1970, was a Thursday.
            let today = (month, (day + 3).rem_euclid(7) as u32 + 1);
            let found = self.weekdays.iter().find(|it| (it.0, it.1) == today && is_nth(it.2));
            found.map(|(.., hours)| (hours, false))
        };

        let feast = || {
            self.movable_holidays
                .iter()
                .find(|(feast, after, _)| is_easter(*feast, day - after))
                .map(|(.., hours)| (hours, false))
        };
        let today = (month, date);
        let holds = |from_year: u32, from: MonthDay, to: MonthDay| {
            // A range that crosses New Year may have started in the previous year.
            let begun = year - u32::from(to < from && today <= to);
            is_within(today, from, to) && (from_year == 0 || from_year == begun)
        };
        let ranges = || {
            self.ranges
                .iter()
                .find(|(year, from, to, _)| holds(*year, *from, *to))
                .map(|(year, .., hours)| (hours, *year == 0))
        };
        single.or_else(weekday).or_else(feast).or_else(ranges)
    }
}

/// Returns true if a day is in the inclusive range, which may wrap around New Year.
pub(super) fn is_within(today: MonthDay, from: MonthDay, to: MonthDay) -> bool {
    match from <= to {
        true => (from..=to).contains(&today),
        false => today >= from || today <= to,
    }
}

/// Returns true if the day is Easter Sunday.
fn is_easter(feast: MovableHoliday, day: i64) -> bool {
    let day = if feast == MovableHoliday::OrthodoxEaster { day - JULIAN_DAYS } else { day };
    let (year, month, date) = civil_date(day);
    // Both kinds of Easter fall in March or April of their calendar, so this cheap check comes
    // first.
    matches!(month, 3 | 4)
        && (month, date)
            == if feast == MovableHoliday::Easter {
                gregorian_easter(year)
            } else {
                julian_easter(year)
            }
}

/// Returns the month and day of Gregorian Easter Sunday, using the corrected Gauss algorithm.
fn gregorian_easter(year: i64) -> MonthDay {
    let (golden, century) = (year.rem_euclid(19), year.div_euclid(100));
    let shift = century - century / 4 - (8 * century + 13) / 25;
    let moon = (19 * golden + shift + 15).rem_euclid(30);
    let moon = moon - i64::from(moon > 28 || moon == 28 && golden > 10);
    let weekday = (year + year / 4 + moon + 2 - century + century / 4).rem_euclid(7);
    date_after_march_28(moon - weekday)
}

/// Returns the month and day of Easter Sunday in the Julian calendar.
fn julian_easter(year: i64) -> MonthDay {
    let moon = (19 * year.rem_euclid(19) + 15).rem_euclid(30);
    let weekday = (year + year / 4 + moon).rem_euclid(7);
    date_after_march_28(moon - weekday)
}

/// Converts a number of days after 28 March to a month and day.
fn date_after_march_28(days: i64) -> MonthDay {
    let month = 3 + (days + 40) / 44;
    (month as u32, (days + 28 - 31 * (month / 4)) as u32)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The published dates of Western and Orthodox Easter.
    const EASTER_DATES: [(i64, MonthDay, MonthDay); 9] = [
        (2000, (4, 23), (4, 30)),
        (2008, (3, 23), (4, 27)),
        (2011, (4, 24), (4, 24)),
        (2016, (3, 27), (5, 1)),
        (2024, (3, 31), (5, 5)),
        (2025, (4, 20), (4, 20)),
        (2026, (4, 5), (4, 12)),
        (2027, (3, 28), (5, 2)),
        (2038, (4, 25), (4, 25)),
    ];

    #[test]
    fn easter_matches_published_dates() {
        // Search every day from 2000-01-01, which is 10,957 days after the Unix epoch, to the end
        // of 2039.
        let days: Vec<i64> = (10_957..25_567).collect();
        for (year, western, orthodox) in EASTER_DATES {
            for (feast, expected) in
                [(MovableHoliday::Easter, western), (MovableHoliday::OrthodoxEaster, orthodox)]
            {
                let found: Vec<_> = days
                    .iter()
                    .filter(|day| civil_date(**day).0 == year && is_easter(feast, **day))
                    .collect();
                let found: Vec<_> =
                    found.into_iter().map(|day| (civil_date(*day).1, civil_date(*day).2)).collect();
                assert_eq!(found, [expected], "{feast:?} {year}");
            }
        }
    }
}
