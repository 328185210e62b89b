//! The values of slots, as pure functions: which values a question accepts, what a string of DTMF
//! digits means, and how a value is read back.

use core_types::v1::{DateRange, Question, SlotType};
use spoken_values::{Locale, SpokenValue};

use crate::dtmf_rules::{DECIMAL_POINT, has_placeholders, slot_type};

/// The maximum length of free text, in characters.
const TEXT_CHARS_MAX: usize = 200;
/// The maximum number of digits before an amount's decimal point.
const AMOUNT_DIGITS_MAX: usize = 9;
/// The longest time between two leap years.
const LEAP_YEARS_APART_MAX: i64 = 8;
/// A keyed hour from 1 to this one without a leading zero more likely means the afternoon.
const AFTERNOON_HOUR_MAX: u32 = 6;

/// Returns true if the question may store `value`. `today` is the local date in ISO 8601 format.
pub(super) fn is_valid(question: &Question, value: &str, today: &str) -> bool {
    match slot_type(question) {
        // Dates in this format sort in the order of time.
        Some(SlotType::Date) => {
            is_date(value)
                && match question.dates() {
                    DateRange::Future => value >= today,
                    DateRange::Past => value <= today,
                    DateRange::Unspecified => true,
                }
        }
        Some(SlotType::Time) => is_time(value),
        Some(SlotType::Amount) => {
            let (whole, fraction) = value.split_once('.').unwrap_or((value, "00"));
            (1..=AMOUNT_DIGITS_MAX).contains(&whole.len())
                && fraction.len() == 2
                && whole.bytes().chain(fraction.bytes()).all(|byte| byte.is_ascii_digit())
        }
        Some(SlotType::Choice) => question.choices.iter().any(|choice| choice.value == value),
        Some(SlotType::Text) => {
            value.chars().count() <= TEXT_CHARS_MAX
                && value.contains(char::is_alphanumeric)
                && !value.contains(char::is_control)
                && !has_placeholders(value)
        }
        Some(SlotType::Unspecified) | None => false,
    }
}

/// Returns the values that an entry of DTMF digits may mean, the most likely first. Some of them
/// may be invalid.
pub(super) fn keyed_values(
    question: &Question,
    keys: &str,
    today: &str,
    country: &str,
) -> Vec<String> {
    if !keys.chars().all(|key| key.is_ascii_digit() || key == DECIMAL_POINT) {
        return Vec::new();
    }
    match slot_type(question) {
        Some(SlotType::Date) if question.require_year && keys.len() == "DDMM".len() => Vec::new(),
        Some(SlotType::Date) => keyed_dates(keys, today, question.dates(), country == "US"),
        Some(SlotType::Time) => keyed_times(keys),
        Some(SlotType::Amount) => keyed_amount(keys).into_iter().collect(),
        Some(SlotType::Choice) => {
            let index = keys.parse::<usize>().ok().and_then(|position| position.checked_sub(1));
            let choice = index.and_then(|index| question.choices.get(index));
            choice.map(|choice| choice.value.clone()).into_iter().collect()
        }
        Some(SlotType::Text | SlotType::Unspecified) | None => Vec::new(),
    }
}

/// Returns the announcement parts that read a valid value back. An amount is in the currency of
/// `country`.
pub(super) fn read_back_parts(question: &Question, value: &str, country: &str) -> Vec<String> {
    let part = match slot_type(question) {
        Some(SlotType::Date) => format!("=date:{value}"),
        Some(SlotType::Time) => format!("=time:{value}"),
        Some(SlotType::Amount) => {
            let locale = Locale { country, ..Locale::of_languages(["en", ""]) };
            match SpokenValue::parse("money", value, &locale) {
                Ok(amount) => format!("=money:{amount}"),
                Err(_) => format!("=number:{value}"),
            }
        }
        _ => {
            let choice = question.choices.iter().find(|choice| choice.value == value);
            if let Some(choice) = choice.filter(|choice| !choice.confirm_prompt.is_empty()) {
                return vec![choice.confirm_prompt.clone()];
            }
            format!("=text:{value}")
        }
    };
    vec!["did-you-mean".to_owned(), part]
}

/// Returns true for a time of day in the form `14:30`.
pub(super) fn is_time(value: &str) -> bool {
    is_normal_form("time", value)
}

/// Returns true for a day that exists, in the form `2027-03-02`.
fn is_date(value: &str) -> bool {
    value.len() == "2027-03-02".len() && is_normal_form("date", value)
}

fn is_normal_form(format: &str, value: &str) -> bool {
    let parsed = SpokenValue::parse(format, value, &Locale::of_languages(["en", ""]));
    parsed.is_ok_and(|parsed| parsed.to_string() == value)
}

/// Reads `DDMM`, `DDMMYY`, `DDMMYYYY` or `YYYYMMDD`. Day and month are tried in both orders.
fn keyed_dates(keys: &str, today: &str, range: DateRange, is_month_first: bool) -> Vec<String> {
    let this_year = today.get(..4).and_then(|year| year.parse::<i64>().ok());
    let (Some(this_year), 4 | 6 | 8) = (this_year, keys.len()) else { return Vec::new() };
    let (first, second, year) = (&keys[..2], &keys[2..4], &keys[4..]);
    let is_plausible = |year: &str| year.starts_with("19") || year.starts_with("20");
    if keys.len() == 8 && !(is_plausible(year) && first.min(second) <= "12") {
        let date = format!("{}-{}-{}", &keys[..4], &keys[4..6], &keys[6..]);
        return is_plausible(keys).then_some(date).into_iter().collect();
    }

    let is_past = range == DateRange::Past;
    let date = |(day, month): (&str, &str)| {
        let on = |year: i64| format!("{year}-{month}-{day}");
        match year.parse::<i64>() {
            Ok(full) if year.len() == 4 => Some(on(full)),
            Ok(short) => {
                let year = this_year - this_year % 100 + short;
                let is_last_century =
                    if is_past { on(year).as_str() > today } else { year > this_year + 50 };
                Some(on(if is_last_century { year - 100 } else { year }))
            }
            Err(_) => (0..=LEAP_YEARS_APART_MAX)
                .map(|years| on(if is_past { this_year - years } else { this_year + years }))
                .filter(|date| is_date(date))
                .find(|date| if is_past { date.as_str() <= today } else { date.as_str() >= today }),
        }
    };
    let (day, month) = if is_month_first { (second, first) } else { (first, second) };
    [(day, month), (month, day)].into_iter().filter_map(date).collect()
}

/// Reads `H`, `HH`, `HMM` or `HHMM`. An hour up to 11 may be in the afternoon, unless it has a
/// leading zero.
fn keyed_times(keys: &str) -> Vec<String> {
    let (hour, minute) = if keys.len() <= 2 { (keys, "00") } else { keys.split_at(keys.len() - 2) };
    let hours = match hour.parse::<u32>() {
        Ok(hour) if keys.starts_with('0') || hour >= 12 => vec![hour],
        Ok(hour) if hour <= AFTERNOON_HOUR_MAX => vec![hour + 12, hour],
        Ok(hour) => vec![hour, hour + 12],
        Err(_) => Vec::new(),
    };
    hours.into_iter().map(|hour| format!("{hour:02}:{minute}")).collect()
}

/// Reads `49*9` as `49.90`, and `025*00` as `25`.
fn keyed_amount(keys: &str) -> Option<String> {
    let (whole, fraction) = keys.split_once(DECIMAL_POINT).unwrap_or((keys, ""));
    let whole: u64 = whole.parse().ok()?;
    let has_fraction = fraction.contains(|digit| digit != '0');
    Some(if has_fraction { format!("{whole}.{fraction:0<2}") } else { whole.to_string() })
}

#[cfg(test)]
mod tests {
    use super::*;

    const TODAY: &str = "2027-03-10";

    fn question(slot_type: SlotType, dates: DateRange) -> Question {
        let (slot_type, dates) = (slot_type.into(), dates.into());
        Question { keep: "value".to_owned(), slot_type, dates, ..Question::default() }
    }

    fn keyed(question: &Question, keys: &str, country: &str) -> String {
        let mut values = keyed_values(question, keys, TODAY, country);
        values.retain(|value| is_valid(question, value, TODAY));
        values.join(" ")
    }

    #[test]
    fn keys_give_a_date_within_the_range() {
        let cases = [
            (DateRange::Unspecified, "2503", "DE", "2027-03-25"),
            (DateRange::Unspecified, "0325", "DE", "2027-03-25"),
            (DateRange::Unspecified, "0204", "DE", "2027-04-02 2028-02-04"),
            (DateRange::Unspecified, "0204", "US", "2028-02-04 2027-04-02"),
            (DateRange::Unspecified, "2902", "", "2028-02-29"),
            (DateRange::Unspecified, "250380", "", "1980-03-25"),
            (DateRange::Unspecified, "20122019", "", "2019-12-20"),
            (DateRange::Unspecified, "20270402", "US", "2027-04-02"),
            (DateRange::Unspecified, "3102", "", ""),
            (DateRange::Unspecified, "25030027", "", ""),
            (DateRange::Unspecified, "253", "", ""),
            (DateRange::Future, "1003", "", "2027-03-10 2027-10-03"),
            (DateRange::Future, "25022027", "", ""),
            (DateRange::Past, "2503", "", "2026-03-25"),
            (DateRange::Past, "250345", "", "1945-03-25"),
            (DateRange::Past, "25032027", "", ""),
        ];
        for (dates, keys, country, expected) in cases {
            assert_eq!(keyed(&question(SlotType::Date, dates), keys, country), expected, "{keys}");
        }
    }

    #[test]
    fn keys_give_a_time_or_an_amount() {
        let cases = [
            (SlotType::Time, "1430", "14:30"),
            (SlotType::Time, "230", "14:30 02:30"),
            (SlotType::Time, "0230", "02:30"),
            (SlotType::Time, "9", "09:00 21:00"),
            (SlotType::Time, "1275", ""),
            (SlotType::Time, "25", ""),
            (SlotType::Amount, "49*9", "49.90"),
            (SlotType::Amount, "0*05", "0.05"),
            (SlotType::Amount, "025*00", "25"),
            (SlotType::Amount, "1234567890", ""),
            (SlotType::Text, "1", ""),
        ];
        for (slot_type, keys, expected) in cases {
            let question = question(slot_type, DateRange::Unspecified);
            assert_eq!(keyed(&question, keys, ""), expected, "{keys}");
        }
    }

    #[test]
    fn value_from_a_worker_must_be_in_its_stored_form() {
        let cases = [
            (SlotType::Date, ["2027-02-30", "25.03.2027", "--03-25"]),
            (SlotType::Time, ["24:30", "9:00", "5 PM"]),
            (SlotType::Amount, ["-5", "1.5", "5 EUR"]),
            (SlotType::Text, [" ", "a\nb", "a\u{100000}"]),
        ];
        for (slot_type, values) in cases {
            let question = question(slot_type, DateRange::Unspecified);
            assert!(!values.iter().any(|value| is_valid(&question, value, TODAY)), "{values:?}");
        }
    }
}
