//! Parses iCalendar dates, times and durations (RFC 5545 sections 3.3.4 to 3.3.6).

use std::rc::Rc;

use ical::{recur::IcalRecurDateTime, value::utc_offset::IcalUtcOffset};
use jiff::{SpanRelativeTo, fmt::temporal::SpanParser};

use super::civil_days::DAY;
use config::TimeZone;

/// A DATE or DATE-TIME value.
#[derive(Clone)]
pub(super) struct DateValue {
    /// The clock time as written. It is midnight for a DATE.
    pub(super) clock: i64,
    pub(super) form: TimeForm,
}

/// The clock on which a [`DateValue`] is read.
#[derive(Clone)]
pub(super) enum TimeForm {
    /// A whole day, in any time zone.
    Date,
    /// A local time without a time zone.
    Floating,
    Utc,
    ZonedDateTime(Rc<TimeZone>),
}

impl DateValue {
    /// Parses `20261225`, `20261225T120000` or `20261225T120000Z`.
    pub(super) fn parse(text: &str) -> Option<Self> {
        // The crate would read `+1` as a number.
        if text.contains('+') {
            return None;
        }

        // Some programs write the end of a day as 240000.
        let text = text.to_ascii_uppercase();
        let next_day = if text.contains("T240000") { DAY } else { 0 };
        let time = IcalRecurDateTime::parse(&text.replace("T240000", "T000000")).ok()?;

        let form = match (text.contains('T'), text.ends_with('Z')) {
            (false, _) => TimeForm::Date,
            (true, false) => TimeForm::Floating,
            (true, true) => TimeForm::Utc,
        };
        Some(Self { clock: time.seconds() + next_day, form })
    }

    pub(super) fn is_date(&self) -> bool {
        matches!(self.form, TimeForm::Date)
    }

    /// Returns another time on the same clock.
    pub(super) fn at(&self, clock: i64) -> Self {
        Self { clock, form: self.form.clone() }
    }
}

/// Parses a duration that is not negative, such as `P2D`, `P1W` or `PT24H`, into seconds.
pub(super) fn parse_duration(text: &str) -> Option<i64> {
    // `ical-rs` would read `P1M` as one minute, whereas jiff refuses months here.
    let span = SpanParser::new().parse_span(text).ok()?;
    let duration = span.to_duration(SpanRelativeTo::days_are_24_hours()).ok()?;
    Some(duration.as_secs()).filter(|seconds| *seconds >= 0)
}

/// Parses a UTC offset, such as `+0100` or `-033000`, into seconds.
pub(super) fn parse_offset(text: &str) -> Option<i64> {
    // The padding accepts an offset that has only hours.
    let seconds = IcalUtcOffset::from(format!("{text:0<7}")).seconds()?;
    Some(i64::from(seconds)).filter(|seconds| seconds.abs() <= DAY)
}
