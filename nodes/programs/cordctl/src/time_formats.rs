//! Parses durations and formats timestamps. The `local_time_parsing` module reads times.

pub(crate) use config::parse_duration_ms;
use jiff::Timestamp;

pub(crate) const MS_PER_SECOND: u64 = 1000;
const DAY_SECONDS: u64 = 86_400;

/// Parses a duration such as `30s`, `2m`, `1h` or `30` into whole seconds.
pub fn parse_seconds(text: &str) -> Result<u32, String> {
    let seconds = parse_duration_ms(text).filter(|ms| *ms > 0).map(|ms| ms / MS_PER_SECOND);
    let seconds = seconds
        .filter(|seconds| *seconds <= DAY_SECONDS)
        .and_then(|seconds| u32::try_from(seconds).ok());
    seconds.ok_or_else(|| {
        format!("invalid duration {text:?}; use a value from 1s to 24h, such as 30s, 2m or 1h")
    })
}

/// Formats Unix milliseconds as RFC 3339 in UTC, truncated to seconds.
pub fn format_utc(ms: u64) -> String {
    format_ms(ms, "%Y-%m-%dT%H:%M:%SZ")
}

/// Formats milliseconds since 1970 with a `strftime` pattern, without applying a time zone. Times
/// beyond jiff's range, which ends in the year 9999, are shown as the end of that range.
pub(crate) fn format_ms(ms: u64, pattern: &str) -> String {
    let time = i64::try_from(ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
    time.unwrap_or(Timestamp::MAX).strftime(pattern).to_string()
}

pub(crate) fn parse_digits(digits: &str) -> Option<u64> {
    Some(digits)
        .filter(|digits| !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit()))?
        .parse()
        .ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn timestamps_are_truncated_to_seconds_and_never_fail() {
        assert_eq!(format_utc(1_700_000_000_999), "2023-11-14T22:13:20Z");
        assert!(format_utc(u64::MAX).ends_with('Z'));
    }

    #[test]
    fn durations_are_whole_seconds_up_to_a_day() {
        assert_eq!(
            ["30s", "30", "2m", "24h"].map(parse_seconds),
            [Ok(30), Ok(30), Ok(120), Ok(86_400)]
        );
        for invalid in ["", "0", "s", "-5s", "25h", "1.5s", "5 s"] {
            assert!(parse_seconds(invalid).is_err(), "{invalid}");
        }
    }
}
