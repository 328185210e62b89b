//! Evaluates opening hours and local day boundaries from replicated data, without a clock or a time
//! zone database.
//!
//! Instants are converted to local time, never the reverse. A local time that daylight saving skips
//! therefore never occurs, a repeated one occurs twice, and every instant has a defined result.

mod holidays;
mod schedule_store;
mod special_dates;

use std::sync::Arc;

use special_dates::{SpecialDates, is_within};

use crate::Timestamp;
use crate::config_document::{DateHours, Hours, Schedule, Season, Zone};
pub use holidays::holidays_around;
pub(crate) use schedule_store::ScheduleStore;

/// The number of days that [`OpeningHours::next_change`] searches, which covers any annual holiday.
pub(crate) const LOOK_AHEAD_DAYS: i64 = 400;
/// The maximum UTC offset in seconds. Larger offsets are clamped to it.
const OFFSET_SECONDS_MAX: i64 = 26 * 3600;
const DAY_SECONDS: i64 = 86_400;
const DAY_MINUTES: u32 = 1440;

/// The part of a schedule that determines a day's opening hours.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum OpeningHoursSource {
    /// The schedule was closed manually.
    ManualClosure,
    /// A holiday or other special date applies. Index 0 is the schedule's own list of dates, and
    /// higher indexes are the shared calendars that it references.
    Dates(usize),
    Season,
    WeeklyHours,
}

/// A day's open periods as (start, end) in minutes since midnight. They are sorted and disjoint,
/// and may extend past midnight into the next day.
type OpenPeriods = Vec<(u32, u32)>;
/// The open periods of each weekday, starting with Monday.
type WeeklyHours = [OpenPeriods; 7];
/// A (month, day) pair.
type MonthDay = (u32, u32);

/// A business hours schedule, prepared for fast evaluation.
///
/// A day's hours come from the first of these that matches: the schedule's special dates, its
/// shared holiday calendars, a season, or the regular weekly hours. Hours that run past midnight
/// belong to the day on which they start.
#[derive(Clone, Debug, PartialEq)]
pub struct OpeningHours {
    /// The end of a manual closure, which overrides all hours, or 0 if there is none.
    pub(crate) closed_until: Timestamp,
    /// True if a yearly half day also opens a day that is otherwise closed, as before cluster version 16.
    pub(crate) opens_half_days: bool,
    zone: Option<Arc<Zone>>,
    week: WeeklyHours,
    /// The schedule's own special dates, followed by those of each calendar.
    dates: Vec<SpecialDates>,
    /// The first day, last day and weekly hours of each season.
    seasons: Vec<(MonthDay, MonthDay, WeeklyHours)>,
}

impl OpeningHours {
    /// Compiles a schedule, using UTC if there is no zone. The first matching season wins. Periods
    /// that start at minute 1440 or later and invalid weekdays are ignored.
    pub fn new<'a>(
        schedule: &'a Schedule,
        calendars: impl Iterator<Item = &'a [DateHours]>,
        zone: Option<Arc<Zone>>,
    ) -> Self {
        let season = |season: &Season| {
            (
                (season.from_month, season.from_day),
                (season.to_month, season.to_day),
                week(&season.hours),
            )
        };
        OpeningHours {
            closed_until: 0,
            opens_half_days: false,
            zone,
            week: week(&schedule.hours),
            dates: std::iter::once(schedule.dates.as_slice())
                .chain(calendars)
                .map(SpecialDates::new)
                .collect(),
            seasons: schedule.seasons.iter().map(season).collect(),
        }
    }

    /// Returns true if the schedule is open at this instant.
    pub fn is_open(&self, at: Timestamp) -> bool {
        at >= self.closed_until && self.is_open_at(seconds(at))
    }

    /// Returns true if this instant is on a holiday or another special date.
    pub fn is_special_date(&self, at: Timestamp) -> bool {
        matches!(self.source_at(at), OpeningHoursSource::Dates(_))
    }

    /// Works like [`OpeningHours::is_special_date`], but also during a manual closure.
    pub(crate) fn is_holiday(&self, at: Timestamp) -> bool {
        let day = self.local(seconds(at)).0;
        self.dates.iter().any(|dates| dates.periods_of(day).is_some())
    }

    /// Returns the part of the schedule that applies at this instant.
    pub(crate) fn source_at(&self, at: Timestamp) -> OpeningHoursSource {
        let day = self.local(seconds(at)).0;
        let today = (civil_date(day).1, civil_date(day).2);
        match self.dates.iter().position(|dates| dates.periods_of(day).is_some()) {
            _ if at < self.closed_until => OpeningHoursSource::ManualClosure,
            Some(at) => OpeningHoursSource::Dates(at),
            None if self.seasons.iter().any(|(from, to, _)| is_within(today, *from, *to)) => {
                OpeningHoursSource::Season
            }
            None => OpeningHoursSource::WeeklyHours,
        }
    }

    /// Returns the first instant after `at` at which [`OpeningHours::is_open`] changes, or `None`
    /// if there is none within [`LOOK_AHEAD_DAYS`].
    pub(crate) fn next_change(&self, at: Timestamp) -> Option<Timestamp> {
        if at < self.closed_until {
            let then = self.closed_until;
            return if self.is_open(then) { Some(then) } else { self.next_change(then) };
        }
        let start = seconds(at);
        let open = self.is_open_at(start);
        let mut instant = start;
        loop {
            instant = self.next_boundary(instant);
            if instant - start > LOOK_AHEAD_DAYS * DAY_SECONDS {
                return None;
            }
            if self.is_open_at(instant) != open {
                return u64::try_from(instant).ok()?.checked_mul(1000);
            }
        }
    }

    fn is_open_at(&self, instant: i64) -> bool {
        let (day, second) = self.local(instant);
        let minute = (second / 60) as u32;
        let within = |spans: &OpenPeriods, minute: u32| {
            spans.iter().any(|(from, to)| (*from..*to).contains(&minute))
        };
        within(self.periods_of(day), minute)
            || within(self.periods_of(day - 1), minute + DAY_MINUTES)
    }

    /// Returns the next time after `instant`, in Unix seconds, at which the schedule might open or
    /// close. That is the next start or end of an open period, local midnight, or a change of the
    /// UTC offset.
    fn next_boundary(&self, instant: i64) -> i64 {
        let (day, second) = self.local(instant);
        let today = self.periods_of(day).iter().map(|(from, to)| (*from, *to));
        // Include yesterday's periods that extend past midnight.
        let overnight = self.periods_of(day - 1).iter().filter(|(_, to)| *to > DAY_MINUTES);
        let overnight = overnight.map(|(_, to)| (0, to - DAY_MINUTES));
        let ends = today
            .chain(overnight)
            .flat_map(|(from, to)| [i64::from(from) * 60, i64::from(to) * 60]);
        let next_second =
            ends.filter(|end| *end > second).min().unwrap_or(DAY_SECONDS).min(DAY_SECONDS);
        let boundary = instant + next_second - second;
        match next_offset_change(self.zone.as_deref(), instant) {
            Some(change) if change < boundary => change,
            _ => boundary,
        }
    }

    /// Returns the local day since 1970-01-01 and the second within that day.
    fn local(&self, instant: i64) -> (i64, i64) {
        let local = instant + offset(self.zone.as_deref(), instant);
        (local.div_euclid(DAY_SECONDS), local.rem_euclid(DAY_SECONDS))
    }

    fn periods_of(&self, day: i64) -> &OpenPeriods {
        let (_, month, date) = civil_date(day);
        let in_season = |(from, to, _): &&(MonthDay, MonthDay, WeeklyHours)| {
            is_within((month, date), *from, *to)
        };
        let week = self.seasons.iter().find(in_season).map_or(&self.week, |(.., week)| week);
        // 1970-01-01 was a Thursday.
        let regular = &week[(day + 3).rem_euclid(7) as usize];
        let Some((special, is_yearly)) = self.dates.iter().find_map(|dates| dates.entry_of(day))
        else {
            return regular;
        };

        // A half day on 24 December must not open the centre when that is a Sunday.
        let minutes =
            |periods: &OpenPeriods| periods.iter().map(|(from, to)| to - from).sum::<u32>();
        let is_half_day = || week.iter().any(|usual| minutes(usual) > minutes(special));
        let stays_closed =
            is_yearly && regular.is_empty() && !self.opens_half_days && is_half_day();
        if stays_closed { regular } else { special }
    }
}

/// Returns the time at which the local day that contains `at` began, which is normally midnight.
///
/// If daylight saving skips midnight, the day begins at the clock change. If clocks go back across
/// midnight, the repeated hour belongs to the new day.
#[cfg(test)]
pub(crate) fn midnight_before(zone: Option<&Zone>, at: Timestamp) -> Timestamp {
    let instant = seconds(at);
    let day = (instant + offset(zone, instant)).div_euclid(DAY_SECONDS);
    let begun =
        (0..=3).rev().map(|more| day_start(zone, day + more)).find(|begin| *begin <= instant);
    milliseconds(begun.unwrap_or(instant))
}

/// Returns the start of the next local day. It is later than `at` unless the timestamp saturates.
pub(crate) fn midnight_after(zone: Option<&Zone>, at: Timestamp) -> Timestamp {
    let instant = seconds(at);
    let day = (instant + offset(zone, instant)).div_euclid(DAY_SECONDS);
    let next = (0..=4).map(|more| day_start(zone, day + more)).find(|begin| *begin > instant);
    milliseconds(next.unwrap_or(instant + DAY_SECONDS))
}

/// Returns the timestamp of `hour:minute` local time in `zone`, on the same local day as `at`.
pub(crate) fn in_local_time(
    zone: Option<&Zone>,
    at: Timestamp,
    hour: u32,
    minute: u32,
) -> Timestamp {
    let instant = seconds(at);
    let day = (instant + offset(zone, instant)).div_euclid(DAY_SECONDS);
    let local = day * DAY_SECONDS + i64::from(hour) * 3_600 + i64::from(minute) * 60;
    // Daylight saving may change the UTC offset between `at` and the target time. Estimate the
    // target with the current offset first, and then convert again with the offset that applies at
    // that estimate.
    let near = local - offset(zone, instant);
    milliseconds(local - offset(zone, near))
}

/// Returns the instant of a local time as `core_types::parse_callback_time` reads it. Without a date, that is the
/// next such time. Returns `None` for a date that does not exist, or is not within a year.
pub(crate) fn local_instant(
    zone: Option<&Zone>,
    now: Timestamp,
    (date, hour, minute): (Option<(u32, u32, u32)>, u32, u32),
) -> Option<Timestamp> {
    let today = (seconds(now) + offset(zone, seconds(now))).div_euclid(DAY_SECONDS);
    let on = |day: i64| {
        let noon = milliseconds(day_start(zone, day) + DAY_SECONDS / 2);
        in_local_time(zone, noon, hour, minute)
    };
    match date {
        Some((year, month, date)) => {
            let mut days = today - 366..=today + 366;
            days.find(|day| civil_date(*day) == (year.into(), month, date)).map(on)
        }
        None => [today, today + 1].into_iter().map(on).find(|at| *at + 60_000 > now),
    }
}

/// Returns the zone's UTC offset in seconds at an instant in Unix seconds.
pub(crate) fn offset(zone: Option<&Zone>, instant: i64) -> i64 {
    let Some(zone) = zone else { return 0 };
    let changed = zone.changes.partition_point(|change| change.at_seconds <= instant);
    let offset = changed
        .checked_sub(1)
        .map_or(zone.first_offset_seconds, |last| zone.changes[last].offset_seconds);
    i64::from(offset).clamp(-OFFSET_SECONDS_MAX, OFFSET_SECONDS_MAX)
}

fn next_offset_change(zone: Option<&Zone>, instant: i64) -> Option<i64> {
    let zone = zone?;
    let next = zone.changes.partition_point(|change| change.at_seconds <= instant);
    // Never return a change at or before `instant`. With unsorted time zone data, that could make
    // callers loop forever.
    zone.changes.get(next).map(|change| change.at_seconds).filter(|from| *from > instant)
}

/// Returns the Unix time in seconds at which a local day begins in `zone`. `day` counts days since
/// 1970-01-01.
fn day_start(zone: Option<&Zone>, day: i64) -> i64 {
    let midnight = day * DAY_SECONDS;
    let mut instant = midnight - OFFSET_SECONDS_MAX - 1;
    loop {
        let reached = midnight - offset(zone, instant);
        match next_offset_change(zone, instant) {
            Some(change) if change <= reached => instant = change,
            _ => return reached,
        }
        if instant + offset(zone, instant) >= midnight {
            return instant;
        }
    }
}

/// Returns the local date at `at` as (year, month, day).
pub(crate) fn local_date(zone: Option<&Zone>, at: Timestamp) -> (i64, u32, u32) {
    let instant = (at / 1000) as i64;
    civil_date((instant + offset(zone, instant)).div_euclid(DAY_SECONDS))
}

/// Converts days since 1970-01-01 to (year, month, day) in the proleptic Gregorian calendar.
pub(crate) fn civil_date(day: i64) -> (i64, u32, u32) {
    // Years start in March here, so that the leap day is the last day of the year.
    let from_march = day + 719_468;
    let (era, day_of_era) = (from_march.div_euclid(146_097), from_march.rem_euclid(146_097));
    let year_of_era =
        (day_of_era - day_of_era / 1_460 + day_of_era / 36_524 - day_of_era / 146_096) / 365;
    let day_of_year = day_of_era - (365 * year_of_era + year_of_era / 4 - year_of_era / 100);
    let month_from_march = (5 * day_of_year + 2) / 153;
    let date = day_of_year - (153 * month_from_march + 2) / 5 + 1;
    let (month, next_year) =
        if month_from_march < 10 { (month_from_march + 3, 0) } else { (month_from_march - 9, 1) };
    (year_of_era + era * 400 + next_year, month as u32, date as u32)
}

fn week(hours: &[Hours]) -> WeeklyHours {
    std::array::from_fn(|weekday| {
        merge_periods(hours.iter().filter(|span| span.weekdays.contains(&(weekday as u32 + 1))))
    })
}

/// Returns the periods sorted, with overlapping and adjacent ones merged.
fn merge_periods<'a>(hours: impl Iterator<Item = &'a Hours>) -> OpenPeriods {
    let span = |hours: &Hours| {
        let (from, to) = (hours.from_minute, hours.to_minute.min(DAY_MINUTES));
        (from, if to > from { to } else { to + DAY_MINUTES })
    };
    let mut spans: OpenPeriods =
        hours.filter(|hours| hours.from_minute < DAY_MINUTES).map(span).collect();
    spans.sort_unstable();
    spans.dedup_by(|next, last| {
        let overlaps = next.0 <= last.1;
        if overlaps {
            last.1 = last.1.max(next.1);
        }
        overlaps
    });
    spans
}

/// Converts a timestamp to whole seconds, the resolution of schedules.
fn seconds(at: Timestamp) -> i64 {
    (at / 1000) as i64
}

fn milliseconds(instant: i64) -> Timestamp {
    u64::try_from(instant).unwrap_or(0).saturating_mul(1000)
}

#[cfg(test)]
mod tests;
