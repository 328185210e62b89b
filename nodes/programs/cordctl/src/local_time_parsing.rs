//! The values of the options that take a time or a day. `config::TenantCalendar` defines their
//! syntax, and they are read in the tenant's time zone, which usually only the node knows.

use std::time::{SystemTime, UNIX_EPOCH};

use config::{TenantCalendar, is_local_time};

use crate::{
    time_formats::format_utc,
    time_zone::{self, format_timestamp},
};

/// A valid time from the command line.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TimeArg(String);

impl TimeArg {
    /// Returns the text for a request. A relative time becomes a timestamp, so that it stays the
    /// same for all pages of a list.
    pub fn text(&self) -> String {
        if self.0.starts_with(['-', '+']) { format_utc(self.past_ms("")) } else { self.0.clone() }
    }

    /// Returns whether the time depends on the time zone.
    pub fn is_local(&self) -> bool {
        is_local_time(&self.0)
    }

    /// Reads the bound of a period in a time zone, or in the user's if `zone` is empty. The result is
    /// never 0, which means "unset" in the API.
    pub fn past_ms(&self, zone: &str) -> u64 {
        calendar(zone).parse_time(&self.0).unwrap_or_default().max(1)
    }

    /// Reads a deadline or an appointment, with `zone` as in [`Self::past_ms`].
    pub fn future_ms(&self, zone: &str) -> u64 {
        calendar(zone).parse_future_time(&self.0).unwrap_or_default().max(1)
    }
}

/// Checks a time such as `yesterday`, `2026-12-18T08:00`, `tomorrow 9:00` or `-2h`.
pub fn parse_time(text: &str) -> Result<TimeArg, String> {
    let calendar = calendar("");
    calendar.parse_time(text).or_else(|_| calendar.parse_future_time(text))?;
    Ok(TimeArg(text.trim().to_owned()))
}

/// Checks a day such as `yesterday` or `2026-12-18`.
pub fn parse_day(text: &str) -> Result<String, String> {
    calendar("").parse_day(text).map(|_| text.to_owned())
}

/// Returns the calendar of a time zone, or of the user's if `zone` is empty. Requests carry the
/// user's reading of a time beside its text, because nodes of earlier releases ignore the text.
pub fn calendar(zone: &str) -> TenantCalendar {
    TenantCalendar::new(if zone.is_empty() { time_zone::name() } else { zone }, now_ms())
}

/// Returns the current system time in Unix milliseconds.
pub fn now_ms() -> u64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    u64::try_from(since.as_millis()).unwrap_or(u64::MAX)
}

/// Returns the current year in the local time zone.
pub fn this_year() -> u32 {
    let stamp = format_timestamp(now_ms());
    stamp.split('-').next().and_then(|year| year.parse().ok()).unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_relative_times_are_resolved_before_they_are_sent() {
        let time = |text: &str| parse_time(text).expect(text);
        assert_eq!(time("yesterday 9:00").text(), "yesterday 9:00");
        let sent = time(&time("-2h").text());
        assert!(!sent.is_local() && sent.text().ends_with('Z'), "{sent:?}");
        assert!(sent.past_ms("").abs_diff(now_ms() - 2 * 3_600_000) < 60_000);
        assert_eq!(time("2026-12-18").past_ms("Europe/Berlin"), 1_797_548_400_000);
        assert_eq!(time("1970-01-01T00:00:00Z").past_ms(""), 1);
    }
}
