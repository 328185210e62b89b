//! Parses and formats dates, date ranges and movable holidays. Ambiguous dates are rejected. This
//! module never reads a clock.

use api_types::v1::{DateHours, MovableHoliday, Season};
use jiff::civil::Date;

use super::time_syntax::{DAYS, parse_weekday};
use crate::limits::YEAR;

/// The date formats, as shown in errors.
pub(crate) const DATE_ALLOWED: &str = "12-25 or 25 Dec for every year, 2026-12-25, 24 Dec..31 Dec, 4th thu of nov, last mon of may, easter+1 or good-friday; years from 2000 to 2099";
/// The format of a season (a yearly date range with its own business hours), as shown in error
/// messages.
pub(crate) const SEASON_ALLOWED: &str = "MM-DD..MM-DD, such as 06-01..08-31";

const MONTHS: [&str; 12] = [
    "january",
    "february",
    "march",
    "april",
    "may",
    "june",
    "july",
    "august",
    "september",
    "october",
    "november",
    "december",
];
/// The named movable holidays and their offsets in days from Easter Sunday.
const MOVABLE_HOLIDAYS: [(&str, i32); 13] = [
    ("easter", 0),
    ("easter-sunday", 0),
    ("shrove-monday", -48),
    ("ash-wednesday", -46),
    ("maundy-thursday", -3),
    ("good-friday", -2),
    ("easter-monday", 1),
    ("ascension", 39),
    ("whit-sunday", 49),
    ("pentecost", 49),
    ("whit-monday", 50),
    ("corpus-christi", 60),
    ("orthodox-easter", 0),
];
/// The values of `DateHours.occurrence`, from 1.
const OCCURRENCES: [[&str; 2]; 5] =
    [["1st", "first"], ["2nd", "second"], ["3rd", "third"], ["4th", "fourth"], ["last", "last"]];
const ORTHODOX: &str = "orthodox-";
/// The largest allowed offset from Easter, in days.
const EASTER_OFFSET_DAYS_MAX: u32 = 80;
const NOT_A_DATE: &str = "is not a date";

/// Parses a date or date range from a business hours schedule. The result's `year` is 0 if the date
/// recurs every year. Its `hours` list is left empty for the calling function to fill in.
pub(crate) fn parse_date(text: &str) -> Result<DateHours, String> {
    let text =
        text.trim().to_lowercase().replace(['\u{2013}', '\u{2014}'], "..").replace(" to ", "..");
    let Some((from, to)) = text.split_once("..") else { return parse_single_date(&text) };
    let (from, to) = (parse_single_date(from.trim())?, parse_single_date(to.trim())?);
    if from.day == 0 || to.day == 0 {
        return Err("is not a valid date range: list movable holidays, such as Easter, separately"
            .to_owned());
    }
    let next_year = (to.month, to.day) < (from.month, from.day);
    if to.year != 0 && to.year != from.year + u32::from(next_year) {
        return Err(
            "is not a valid date range: the end must be after the start and within a year of it"
                .to_owned(),
        );
    }
    Ok(DateHours { to_month: to.month, to_day: to.day, ..from })
}

/// Parses a season, which is a yearly date range such as `06-01..08-31`. Month names are accepted
/// too.
pub(crate) fn parse_season(text: &str) -> Result<Season, String> {
    let DateHours { year, month, day, to_month, to_day, .. } = parse_date(text)?;
    match (year, to_month) {
        (_, 0) => {
            Err("is not a valid season: write two dates separated by two dots, as in 06-01..08-31"
                .to_owned())
        }
        (0, _) => {
            Ok(Season { from_month: month, from_day: day, to_month, to_day, hours: Vec::new() })
        }
        _ => {
            Err("is not a valid season: remove the year, because seasons repeat every year"
                .to_owned())
        }
    }
}

/// Formats a date so that [`parse_date`] can read it.
pub(crate) fn format_date(date: &DateHours) -> String {
    if date.feast != 0 {
        let orthodox = if date.feast() == MovableHoliday::OrthodoxEaster { ORTHODOX } else { "" };
        let named = MOVABLE_HOLIDAYS
            .iter()
            .find(|(_, days)| *days == date.feast_days && orthodox.is_empty());
        return named.map_or_else(
            || {
                format!(
                    "{orthodox}easter{}",
                    if date.feast_days == 0 {
                        String::new()
                    } else {
                        format!("{:+}", date.feast_days)
                    }
                )
            },
            |(name, _)| (*name).to_owned(),
        );
    }
    if date.weekday != 0 {
        let nth = |number: u32| (number as usize).saturating_sub(1);
        let occurrence = OCCURRENCES.get(nth(date.occurrence)).map_or("", |it| it[0]);
        let weekday = DAYS.get(nth(date.weekday)).unwrap_or(&"");
        return format!(
            "{occurrence} {weekday} of {}",
            MONTHS.get(nth(date.month)).map_or("", |it| &it[..3])
        );
    }

    let year = if date.year == 0 { String::new() } else { format!("{:04}-", date.year) };
    let from = format!("{year}{:02}-{:02}", date.month, date.day);
    if date.to_month == 0 {
        from
    } else {
        format!("{from}..{:02}-{:02}", date.to_month, date.to_day)
    }
}

/// Formats a season (a yearly date range) as `MM-DD..MM-DD`, which [`parse_season`] can read.
pub(crate) fn format_season(season: &Season) -> String {
    format!(
        "{:02}-{:02}..{:02}-{:02}",
        season.from_month, season.from_day, season.to_month, season.to_day
    )
}

fn parse_single_date(text: &str) -> Result<DateHours, String> {
    if let Some((feast, feast_days)) = parse_movable_holiday(text) {
        return Ok(DateHours { feast: feast.into(), feast_days, ..DateHours::default() });
    }
    let parts: Vec<&str> =
        text.split(|one: char| !one.is_alphanumeric()).filter(|part| !part.is_empty()).collect();
    let (year, month, day) = match parts.as_slice() {
        [occurrence, weekday, "of" | "in", month] => {
            return parse_weekday_of_month(occurrence, weekday, month);
        }
        [year, month, day] if year.len() == 4 => {
            (parse_digits(year)?, parse_month(month)?, parse_digits(day)?)
        }
        [one, other, year] => {
            let (month, day) = parse_month_and_day(one, other, text)?;
            (parse_digits(year).ok().filter(|_| year.len() == 4).ok_or(NOT_A_DATE)?, month, day)
        }
        [one, other] => {
            let (month, day) = parse_month_and_day(one, other, text)?;
            (0, month, day)
        }
        _ => return Err(NOT_A_DATE.to_owned()),
    };
    if year != 0 && !YEAR.contains(&year) {
        return Err("is not a valid date: the year must be from 2000 to 2099".to_owned());
    }
    // Check that the date exists. For a date that recurs every year, use the leap year 2000, so
    // that 29 February is accepted.
    if calendar_date(if year == 0 { 2000 } else { year }, month, day).is_none() {
        return Err("is not a valid date: the month or the day does not exist".to_owned());
    }
    Ok(DateHours { year, month, day, ..DateHours::default() })
}

fn parse_weekday_of_month(
    occurrence: &str,
    weekday: &str,
    month: &str,
) -> Result<DateHours, String> {
    let (occurrence, _) =
        (1..).zip(OCCURRENCES).find(|(_, names)| names.contains(&occurrence)).ok_or(NOT_A_DATE)?;
    let weekday = parse_weekday(weekday).ok_or(NOT_A_DATE)?.unsigned_abs() + 1;
    let month = Some(parse_month(month)?).filter(|it| (1..=12).contains(it)).ok_or(NOT_A_DATE)?;
    Ok(DateHours { month, weekday, occurrence, ..DateHours::default() })
}

fn calendar_date(year: u32, month: u32, day: u32) -> Option<Date> {
    Date::new(year.try_into().ok()?, month.try_into().ok()?, day.try_into().ok()?).ok()
}

/// Parses a movable holiday such as `good-friday`, `easter+1` or `orthodox-easter-2`.
fn parse_movable_holiday(text: &str) -> Option<(MovableHoliday, i32)> {
    let (feast, name) = match text.strip_prefix(ORTHODOX) {
        Some(rest) => (MovableHoliday::OrthodoxEaster, rest),
        None => (MovableHoliday::Easter, text),
    };
    if let Some((_, days)) =
        MOVABLE_HOLIDAYS.iter().find(|(known, _)| *known == name.replace(' ', "-"))
    {
        return Some((feast, *days));
    }
    let days: i32 = name.strip_prefix("easter")?.replace(' ', "").parse().ok()?;
    (days.unsigned_abs() <= EASTER_OFFSET_DAYS_MAX).then_some((feast, days))
}

/// Parses a date without a year, such as `12-25`, `25.12.`, `25/12` or `Dec 25`, and returns the
/// month and the day. Which part is the month is inferred from a month name, from the separator, or
/// from one number being above 12.
fn parse_month_and_day(one: &str, other: &str, text: &str) -> Result<(u32, u32), String> {
    let is_word = |part: &str| part.starts_with(char::is_alphabetic);
    match (is_word(one), is_word(other)) {
        (true, _) => return Ok((parse_month(one)?, parse_digits(other)?)),
        (_, true) => return Ok((parse_month(other)?, parse_digits(one)?)),
        _ => {}
    }
    let (first, second) = (parse_digits(one)?, parse_digits(other)?);
    match text.chars().find(|one| !one.is_ascii_digit()) {
        Some('.') => Ok((second, first)),
        Some('/') if first <= 12 && second <= 12 && first != second => {
            let name = |month: u32| {
                MONTHS[month as usize - 1..]
                    .first()
                    .map(|name| name[..3].to_owned())
                    .unwrap_or_default()
            };
            if first == 0 || second == 0 {
                return Err(NOT_A_DATE.to_owned());
            }
            Err(format!(
                "is an ambiguous date: it could mean {first} {} or {second} {}",
                name(second),
                name(first)
            ))
        }
        Some('/') if first > 12 => Ok((second, first)),
        _ => Ok((first, second)),
    }
}

/// Parses a month's number, name or abbreviation.
fn parse_month(text: &str) -> Result<u32, String> {
    let named = MONTHS.iter().position(|month| text.len() >= 3 && month.starts_with(text));
    match named.and_then(|at| u32::try_from(at + 1).ok()) {
        Some(month) => Ok(month),
        None => parse_digits(text),
    }
}

/// Parses up to four digits, ignoring an ordinal suffix as in `25th`.
fn parse_digits(text: &str) -> Result<u32, String> {
    let digits =
        ["st", "nd", "rd", "th"].iter().find_map(|end| text.strip_suffix(end)).unwrap_or(text);
    let plain = (1..=4).contains(&digits.len()) && digits.bytes().all(|byte| byte.is_ascii_digit());
    digits.parse().ok().filter(|_| plain).ok_or_else(|| NOT_A_DATE.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn normalize(text: &str) -> String {
        parse_date(text)
            .map_or_else(|problem| format!("{text} {problem}"), |date| format_date(&date))
    }

    #[test]
    fn common_date_formats_are_parsed() {
        for text in [
            "12-25",
            "25 Dec",
            "25. December",
            "Dec 25",
            "25.12.",
            "25/12",
            "12/25",
            "December 25th",
        ] {
            assert_eq!(normalize(text), "12-25", "{text}");
        }
        for text in ["2026-12-25", "25.12.2026", "25 Dec 2026", "Dec 25, 2026", "2026/12/25"] {
            assert_eq!(normalize(text), "2026-12-25", "{text}");
        }
        for text in ["12-24..12-31", "24 Dec..31 Dec", "24.12. \u{2013} 31.12.", "24 Dec to 31 Dec"]
        {
            assert_eq!(normalize(text), "12-24..12-31", "{text}");
        }
        assert_eq!(normalize("24 Dec 2026..2 Jan 2027"), "2026-12-24..01-02");
    }

    #[test]
    fn movable_holiday_is_parsed_by_name_or_easter_offset() {
        assert_eq!(
            [normalize("easter-2"), normalize("Good Friday"), normalize("easter+1")],
            ["good-friday", "good-friday", "easter-monday"]
        );
        assert_eq!(
            [normalize("orthodox-easter"), normalize("orthodox-easter+1")],
            ["orthodox-easter", "orthodox-easter+1"]
        );
        assert_eq!([normalize("easter+5"), normalize("whit-monday")], ["easter+5", "whit-monday"]);
    }

    #[test]
    fn ambiguous_or_invalid_date_is_rejected_with_a_reason() {
        assert_eq!(normalize("5/6"), "5/6 is an ambiguous date: it could mean 5 jun or 6 may");
        assert_eq!(
            normalize("30 Feb"),
            "30 Feb is not a valid date: the month or the day does not exist"
        );
        assert_eq!(
            normalize("2027-02-29"),
            "2027-02-29 is not a valid date: the month or the day does not exist"
        );
        for text in [
            "",
            "today",
            "easter+99",
            "12",
            "1-2-3",
            "13-13",
            "0/0",
            "..",
            "1 Jan..",
            "\u{e4}\u{f6} 1",
        ] {
            assert!(parse_date(text).is_err(), "{text}");
        }
        assert!(
            parse_date("24 Dec 2026..2 Jan 2028").is_err()
                && parse_season("easter..05-01").is_err()
        );
    }
}
