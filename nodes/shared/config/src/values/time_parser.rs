//! The time syntax that every API and command accepts: RFC 3339, a relative time such as `-2h`, or a
//! day and a time of day in the tenant's time zone. docs/reference/cli.md describes it.

use jiff::{
    Timestamp, ToSpan as _,
    civil::{Date, DateTime},
};

use super::{
    date_parser,
    tenant_calendar::{TenantCalendar, unix_ms},
    time_syntax,
};

/// The forms of a time, as errors and help texts list them.
pub const TIME_FORMS: &str = "a day (2026-05-04, today, yesterday, monday), a local time \
    (2026-05-04T09:00, tomorrow 9:00), a relative time (-2h, +30m) or RFC 3339 \
    (2026-05-04T09:00:00Z)";
/// How many days to search for the nearest occurrence of a weekday or of a date without a year.
const SEARCH_DAYS_MAX: i32 = 400;

/// Which occurrence a weekday or a date without a year means. Both directions include today.
#[derive(Clone, Copy)]
enum Direction {
    Past = -1,
    Future = 1,
}

impl TenantCalendar {
    /// Parses a bound of a search or report into Unix milliseconds. A day means its start, and a
    /// weekday or a date without a year means its latest occurrence.
    ///
    /// # Errors
    ///
    /// Returns a message that lists the allowed forms.
    pub fn parse_time(&self, text: &str) -> Result<u64, String> {
        self.time(text.trim(), Direction::Past).ok_or_else(|| invalid_time(text))
    }

    /// Parses a deadline or an appointment. Unlike in [`Self::parse_time`], a weekday or a date
    /// without a year means its next occurrence.
    ///
    /// # Errors
    ///
    /// Returns a message that lists the allowed forms.
    pub fn parse_future_time(&self, text: &str) -> Result<u64, String> {
        self.time(text.trim(), Direction::Future).ok_or_else(|| invalid_time(text))
    }

    /// Parses a day, and returns its start and the start of the next day.
    ///
    /// # Errors
    ///
    /// Returns a message that lists the allowed forms.
    pub fn parse_day(&self, text: &str) -> Result<(u64, u64), String> {
        let bounds = |date: Date| self.start_of(date).zip(self.start_of(date.tomorrow().ok()?));
        self.day(text.trim(), Direction::Past).and_then(bounds).ok_or_else(|| {
            format!("{text:?} is not a valid day; use 2026-05-04, today, yesterday or monday")
        })
    }

    /// Parses a request's fields `from`, `until` and `date` into the start and the exclusive end of
    /// a period. An absent bound is 0.
    ///
    /// # Errors
    ///
    /// Returns a message that begins with the name of the invalid field.
    pub fn parse_period(&self, from: &str, until: &str, date: &str) -> Result<(u64, u64), String> {
        let time = |field: &str, text: &str| match text {
            "" => Ok(0),
            text => self.parse_time(text).map_err(|error| format!("{field}: {error}")),
        };
        let (from_ms, until_ms) = match (from, until, date) {
            (_, "", "") => return Ok((time("from", from)?, 0)),
            (_, _, "") => (time("from", from)?, time("until", until)?),
            ("", "", _) => self.parse_day(date).map_err(|error| format!("date: {error}"))?,
            _ => return Err("date: it cannot be combined with from or until".to_owned()),
        };
        match (from_ms < until_ms, date) {
            (true, _) => Ok((from_ms, until_ms)),
            (false, "") => Err("until: the end of the period must be later than its start; the \
                                end is exclusive, so use date to select a single day"
                .to_owned()),
            (false, _) => Err("date: the day must be in 1970 or later".to_owned()),
        }
    }

    fn time(&self, text: &str, direction: Direction) -> Option<u64> {
        if !is_local_time(text) {
            return zoneless_time(text, self.now_ms);
        }
        // A `DateTime` would silently ignore a time zone in brackets.
        if text.contains('[') {
            return None;
        }
        let local = text.parse().ok().or_else(|| self.informal_time(text, direction))?;
        self.to_ms(local)
    }

    /// Parses a day, a time of day or both, such as `friday`, `18:30` or `6 May 5pm`.
    fn informal_time(&self, text: &str, direction: Direction) -> Option<DateTime> {
        // A `T` separates the time only after a digit, so that "Tuesday" stays whole.
        let iso = text.split_once('T').filter(|(day, _)| day.ends_with(char::is_numeric));
        let (day, clock) = iso.or_else(|| text.rsplit_once(' ')).unwrap_or(("today", text));
        // Without a colon, `am` or `pm`, a number belongs to the date.
        let (day, minute) = if clock.contains(':') || clock.ends_with(['m', 'M']) {
            (day.trim(), time_syntax::parse_time_of_day(clock)?)
        } else {
            (text, 0)
        };
        let (hour, minute) = (i8::try_from(minute / 60).ok()?, i8::try_from(minute % 60).ok()?);
        Some(self.day(day, direction)?.at(hour, minute, 0, 0))
    }

    fn day(&self, text: &str, direction: Direction) -> Option<Date> {
        let (today, word) = (self.date_at(self.now_ms), text.to_lowercase());
        match word.as_str() {
            "today" => return Some(today),
            "yesterday" => return today.yesterday().ok(),
            "tomorrow" => return today.tomorrow().ok(),
            _ => {}
        }
        // Without the check of the length, a `Date` would silently ignore a time of day.
        if let Some(date) = text.parse().ok().filter(|_| text.len() == "2026-05-04".len()) {
            return Some(date);
        }

        let step = direction as i32;
        let mut nearest =
            (0..SEARCH_DAYS_MAX).filter_map(|days| today.checked_add((days * step).days()).ok());
        if let Some(weekday) = time_syntax::parse_weekday(&word) {
            return nearest.find(|day| i32::from(day.weekday().to_monday_zero_offset()) == weekday);
        }
        // The dates of business hours can also be ranges and movable holidays.
        let date = date_parser::parse_date(&word).ok();
        let date = date.filter(|date| date.to_month == 0 && date.day != 0)?;
        let (month, day) = (i8::try_from(date.month).ok()?, i8::try_from(date.day).ok()?);
        match date.year {
            0 => nearest.find(|other| (other.month(), other.day()) == (month, day)),
            year => Date::new(i16::try_from(year).ok()?, month, day).ok(),
        }
    }
}

/// Returns whether the meaning of a time depends on the time zone, as that of `today` does.
#[must_use]
pub fn is_local_time(text: &str) -> bool {
    let text = text.trim();
    let is_relative = text.starts_with(['-', '+']) || text.eq_ignore_ascii_case("now");
    !is_relative && text.parse::<Timestamp>().is_err()
}

/// Parses a duration such as `90s`, `30m`, `2h`, `1d` or `1w`. A bare number counts seconds.
#[must_use]
pub fn parse_duration_ms(text: &str) -> Option<u64> {
    let digits = text.strip_suffix(['s', 'm', 'h', 'd', 'w']).unwrap_or(text);
    let unit_seconds: u64 = match &text[digits.len()..] {
        "m" => 60,
        "h" => 3_600,
        "d" => 86_400,
        "w" => 7 * 86_400,
        _ => 1,
    };
    let is_number = digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse::<u64>().ok().filter(|_| is_number)?.checked_mul(unit_seconds * 1_000)
}

/// Parses RFC 3339, `now` or a relative time.
fn zoneless_time(text: &str, now_ms: u64) -> Option<u64> {
    if let Ok(timestamp) = text.parse() {
        Some(unix_ms(timestamp))
    } else if let Some(ago) = text.strip_prefix('-') {
        Some(now_ms.saturating_sub(parse_duration_ms(ago)?))
    } else if let Some(delay) = text.strip_prefix('+') {
        let at_ms = now_ms.checked_add(parse_duration_ms(delay)?)?;
        (at_ms <= unix_ms(Timestamp::MAX)).then_some(at_ms)
    } else {
        Some(now_ms)
    }
}

fn invalid_time(text: &str) -> String {
    format!("{text:?} is not a valid time; use {TIME_FORMS}")
}

#[cfg(test)]
mod tests {
    use super::*;

    fn ms(time: &str) -> u64 {
        unix_ms(time.parse().expect(time))
    }

    /// It is Monday in Berlin and still Sunday in UTC. Daylight saving time began that Sunday.
    fn berlin() -> TenantCalendar {
        TenantCalendar::new("Europe/Berlin", ms("2026-03-29T22:30:00Z"))
    }

    #[test]
    fn times_without_an_offset_are_in_the_tenants_zone() {
        for (text, utc) in [
            ("today", "2026-03-29T22:00:00Z"),
            ("Monday", "2026-03-29T22:00:00Z"),
            ("yesterday", "2026-03-28T23:00:00Z"),
            ("yesterday 9:00", "2026-03-29T07:00:00Z"),
            ("Tomorrow 9:00", "2026-03-31T07:00:00Z"),
            ("18:30", "2026-03-30T16:30:00Z"),
            ("6:30pm", "2026-03-30T16:30:00Z"),
            ("2026-01-31", "2026-01-30T23:00:00Z"),
            ("4.5.2026", "2026-05-03T22:00:00Z"),
            ("2026-07-01T09:00", "2026-07-01T07:00:00Z"),
            ("2026-07-01T9:00", "2026-07-01T07:00:00Z"),
            ("2026-07-01 09:00:30", "2026-07-01T07:00:30Z"),
            // The clock skips 02:30 in spring, and shows it twice in autumn.
            ("2026-03-29T02:30", "2026-03-29T01:30:00Z"),
            ("2026-10-25T02:30", "2026-10-25T00:30:00Z"),
        ] {
            assert_eq!(berlin().parse_time(text), Ok(ms(utc)), "{text}");
            assert_eq!(berlin().parse_future_time(text), Ok(ms(utc)), "{text}");
            assert!(is_local_time(text), "{text}");
        }
    }

    #[test]
    fn timestamps_and_relative_times_need_no_zone() {
        for (text, utc) in [
            ("now", "2026-03-29T22:30:00Z"),
            ("-90", "2026-03-29T22:28:30Z"),
            ("-2h", "2026-03-29T20:30:00Z"),
            ("-2w", "2026-03-15T22:30:00Z"),
            ("+30m", "2026-03-29T23:00:00Z"),
            ("-99999w", "1970-01-01T00:00:00Z"),
            ("2026-07-01T09:00:00.5-04:00", "2026-07-01T13:00:00.5Z"),
            ("2024-02-29t00:00:00z", "2024-02-29T00:00:00Z"),
        ] {
            assert_eq!(berlin().parse_time(text), Ok(ms(utc)), "{text}");
            assert!(!is_local_time(text), "{text}");
        }
    }

    #[test]
    fn periods_look_back_and_deadlines_look_ahead() {
        for (text, past, future) in [
            ("Tuesday", "2026-03-23T23:00:00Z", "2026-03-30T22:00:00Z"),
            ("fri 9:00", "2026-03-27T08:00:00Z", "2026-04-03T07:00:00Z"),
            ("25 Dec 9:00", "2025-12-25T08:00:00Z", "2026-12-25T08:00:00Z"),
            ("25.12.", "2025-12-24T23:00:00Z", "2026-12-24T23:00:00Z"),
        ] {
            assert_eq!(berlin().parse_time(text), Ok(ms(past)), "{text}");
            assert_eq!(berlin().parse_future_time(text), Ok(ms(future)), "{text}");
        }
    }

    #[test]
    fn invalid_times_are_rejected() {
        let words = ["", "soon", "é", "easter", "easter-2147483648", "24 Dec..26 Dec", "5/6 10:00"];
        let numbers = ["25:00", "30 Feb 10:00", "2026-02-30", "1767225600", "2026-12-18T24:00"];
        let offsets = ["2026-07-01T09:00[UTC]", "2023-11-14T22:13:20+1:00"];
        let relative = ["-", "-h", "--2h", "-+2h", "-1.5", "-99999999999999999999d", "+9999999w"];
        for text in [&words[..], &numbers[..], &offsets[..], &relative[..]].concat() {
            assert_eq!(berlin().parse_time(text), Err(invalid_time(text)));
        }
    }

    #[test]
    fn period_is_a_day_or_has_ordered_bounds() {
        let today_ms = ms("2026-03-29T22:00:00Z");
        let yesterday = Ok((ms("2026-03-28T23:00:00Z"), today_ms));
        assert_eq!(berlin().parse_period("", "", "yesterday"), yesterday);
        assert_eq!(berlin().parse_period("sunday", "today", ""), yesterday);
        assert_eq!(berlin().parse_period("today", "", ""), Ok((today_ms, 0)));
        for (field, [from, until, date]) in [
            ("from", ["soon", "", ""]),
            ("until", ["today", "today", ""]),
            ("date", ["today", "", "today"]),
            ("date", ["", "", "2026-03-29T09:00"]),
        ] {
            let error = berlin().parse_period(from, until, date).expect_err(field);
            assert!(error.starts_with(field), "{error}");
        }
    }
}
