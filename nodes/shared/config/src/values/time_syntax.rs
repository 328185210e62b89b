//! Parses and formats durations, times of day and weekdays. This module knows no dates or time
//! zones.

use std::{
    fmt::{self, Display},
    str::FromStr as _,
};

use api_types::v1::Hours;

pub(super) const DAYS: [&str; 7] = ["mon", "tue", "wed", "thu", "fri", "sat", "sun"];
const LONG_DAYS: [&str; 7] =
    ["monday", "tuesday", "wednesday", "thursday", "friday", "saturday", "sunday"];
const MINUTES_PER_DAY: u32 = 1_440;

/// A duration in seconds that displays as `1h30m`, `45s` or `0s`.
pub(crate) struct DisplayDuration(pub(crate) u32);

impl Display for DisplayDuration {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == 0 {
            return f.write_str("0s");
        }
        for (amount, unit) in [(self.0 / 3_600, 'h'), (self.0 / 60 % 60, 'm'), (self.0 % 60, 's')] {
            if amount > 0 {
                write!(f, "{amount}{unit}")?;
            }
        }
        Ok(())
    }
}

/// Parses `1h30m`, `90s` or `90` into seconds. Units must be in descending order and appear at most
/// once.
pub(crate) fn parse_duration(text: &str) -> Option<u32> {
    if let Some(seconds) = parse_integer(text) {
        return Some(seconds);
    }
    let mut rest = text;
    let mut seconds = 0_u32;
    let mut units: &[(char, u32)] = &[('d', 86_400), ('h', 3_600), ('m', 60), ('s', 1)];
    while !rest.is_empty() {
        let (amount, after) = rest.split_at(rest.find(|letter: char| !letter.is_ascii_digit())?);
        let unit = after.chars().next()?;
        let at = units.iter().position(|(known, _)| *known == unit)?;
        seconds = seconds.checked_add(parse_integer(amount)?.checked_mul(units[at].1)?)?;
        units = &units[at + 1..];
        rest = &after[unit.len_utf8()..];
    }
    (!text.is_empty()).then_some(seconds)
}

/// Parses weekly hours such as `mon-fri 09:00-17:30` or `Mon, Wed 22-6`.
pub(crate) fn parse_weekly_hours(text: &str) -> Result<Hours, &'static str> {
    let text = normalize(text);
    let hours = text
        .find(|one: char| one.is_ascii_digit())
        .filter(|at| *at > 0)
        .ok_or("has no weekdays before the hours")?;
    let (days, range) = text.split_at(hours);
    let (from_minute, to_minute) = parse_time_range(range)?;
    Ok(Hours { weekdays: parse_weekdays(days)?, from_minute, to_minute })
}

/// Parses a time range such as `09:00-17:30` or `9-17:30`.
pub(crate) fn parse_daily_hours(text: &str) -> Result<Hours, &'static str> {
    let (from_minute, to_minute) = parse_time_range(&normalize(text))?;
    Ok(Hours { weekdays: Vec::new(), from_minute, to_minute })
}

/// Parses a time of day into minutes since midnight.
pub(crate) fn parse_time_of_day(text: &str) -> Option<u32> {
    parse_minute_of_day(&normalize(text)).ok().filter(|minute| *minute < MINUTES_PER_DAY)
}

/// Formats minutes since midnight so that [`parse_time_of_day`] can read them.
pub(crate) fn format_time_of_day(minute: u32) -> String {
    format!("{:02}:{:02}", minute / 60, minute % 60)
}

/// Parses a weekday's name or abbreviation. Monday is 0.
pub(crate) fn parse_weekday(name: &str) -> Option<i32> {
    let at = LONG_DAYS.iter().position(|known| name.len() >= 2 && known.starts_with(name))?;
    i32::try_from(at).ok()
}

/// Lowercases text, removes whitespace, and replaces typographic dashes with hyphens.
fn normalize(text: &str) -> String {
    let letters = text.chars().filter(|one| !one.is_whitespace()).flat_map(char::to_lowercase);
    letters.map(|one| if matches!(one, '\u{2010}'..='\u{2015}') { '-' } else { one }).collect()
}

/// Formats hours so that [`parse_weekly_hours`] or [`parse_daily_hours`] can read them.
pub(crate) fn format_hours(hours: &Hours) -> String {
    let range = format!(
        "{}-{}",
        format_time_of_day(hours.from_minute),
        format_time_of_day(hours.to_minute)
    );
    if hours.weekdays.is_empty() {
        range
    } else {
        format!("{} {range}", format_weekdays(&hours.weekdays))
    }
}

fn parse_time_range(text: &str) -> Result<(u32, u32), &'static str> {
    let (from, to) = text.split_once('-').ok_or("is not a range of two times separated by -")?;
    let (from, to) = (parse_minute_of_day(from)?, parse_minute_of_day(to)?);
    if from == MINUTES_PER_DAY {
        return Err(
            "is not a valid time range: instead of starting at 24:00, start at 00:00 on the next day",
        );
    }
    if from == to {
        return Err(
            "is an empty time range: the start equals the end; write 00:00-24:00 for a whole day",
        );
    }
    Ok((from, to))
}

/// Parses a time such as `9`, `9:00`, `09.30` or `5pm` into minutes since midnight.
fn parse_minute_of_day(text: &str) -> Result<u32, &'static str> {
    const INVALID_TIME: &str = "has a time that is not in HH:MM format";
    let (clock, meridiem) = match text
        .strip_suffix('m')
        .and_then(|text| text.split_at_checked(text.len().saturating_sub(1)))
    {
        Some((clock, meridiem @ ("a" | "p"))) => (clock, Some(meridiem)),
        _ => (text, None),
    };
    let (hour, minute) = clock.split_once([':', '.']).unwrap_or((clock, "00"));
    let hour =
        parse_fixed_digits(hour, 2).or_else(|| parse_fixed_digits(hour, 1)).ok_or(INVALID_TIME)?;
    let minute = parse_fixed_digits(minute, 2).ok_or(INVALID_TIME)?;
    let hour = match meridiem {
        Some(_) if !(1..=12).contains(&hour) => return Err(INVALID_TIME),
        Some(meridiem) => hour % 12 + if meridiem == "p" { 12 } else { 0 },
        None => hour,
    };
    if minute > 59 || hour * 60 + minute > MINUTES_PER_DAY {
        return Err("is not a valid time range: times must be between 00:00 and 24:00");
    }
    Ok(hour * 60 + minute)
}

fn parse_weekdays(text: &str) -> Result<Vec<u32>, &'static str> {
    let day = |name: &str| {
        parse_weekday(name)
            .and_then(|day| usize::try_from(day).ok())
            .ok_or("has an unknown weekday")
    };
    let mut open = [false; 7];
    for part in text.trim_end_matches([',', ':']).split([',', '&', ';', '+']) {
        let (first, last) = part.split_once('-').unwrap_or((part, part));
        let (first, last) = (day(first)?, day(last)?);
        for step in 0..=(last + 7 - first) % 7 {
            let weekday = &mut open[(first + step) % 7];
            if *weekday {
                return Err("is not a valid list of weekdays: the same weekday appears twice");
            }
            *weekday = true;
        }
    }
    Ok((1..).zip(open).filter_map(|(number, open)| open.then_some(number)).collect())
}

/// Formats weekdays, collapsing three or more consecutive days into a range.
fn format_weekdays(days: &[u32]) -> String {
    let name = |day: u32| {
        usize::try_from(day)
            .ok()
            .and_then(|day| DAYS.get(day.wrapping_sub(1)).copied())
            .unwrap_or("?")
    };
    days.chunk_by(|left, right| left.checked_add(1) == Some(*right))
        .flat_map(|run| match run {
            [first, .., last] if run.len() > 2 => vec![format!("{}-{}", name(*first), name(*last))],
            _ => run.iter().map(|day| name(*day).to_owned()).collect(),
        })
        .collect::<Vec<_>>()
        .join(",")
}

fn parse_fixed_digits(text: &str, count: usize) -> Option<u32> {
    (text.len() == count).then(|| parse_integer(text)).flatten()
}

fn parse_integer(text: &str) -> Option<u32> {
    (!text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit()))
        .then(|| u32::from_str(text).ok())
        .flatten()
}
