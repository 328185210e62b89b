//! Parses the numbers, amounts, dates and times that IVR flows read aloud. A text that could mean
//! two different values is rejected, so a caller hears the correct value or none.
//!
//! The ACD state machine uses this crate to decide whether an IVR step takes its fallback. Changing
//! which texts are accepted therefore needs a new cluster version.

mod currency;
mod date_and_time;
mod decimal;
mod locale;
#[cfg(test)]
mod tests;

use std::fmt;

pub use currency::minor_unit_digits;
pub use decimal::Decimal;
pub use locale::Locale;

/// The maximum length of a value's text in characters.
pub const VALUE_CHARS_MAX: usize = 256;

/// A value to be spoken.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum SpokenValue {
    /// An integer. From one billion up, it is read digit by digit.
    Number(i64),
    /// A number with a fractional part, whose digits are read one by one.
    Decimal(Decimal),
    /// Digits, Latin letters, `+`, `*` and `#`, read one by one. Other characters are skipped.
    Digits(String),
    /// A caller's position in a queue. It is spoken in the form that completes the prompt "You are
    /// number ...".
    QueuePosition(u32),
    /// A time of day. An invalid time is read as two numbers.
    Time {
        /// The hour, from 0 to 23.
        hour: u8,
        /// The minute, from 0 to 59.
        minute: u8,
    },
    /// A date. An invalid date is read as numbers.
    Date {
        /// The year, or `None` to omit it.
        year: Option<u16>,
        /// The month, from 1 to 12.
        month: u8,
        /// The day of the month, from 1 to 31.
        day: u8,
    },
    /// A duration in minutes. From one hour up, it is read as hours and minutes.
    Minutes(u32),
    /// An amount of money.
    Money {
        /// The amount in the currency's minor unit. See [`minor_unit_digits`].
        minor: i64,
        /// The ISO 4217 currency code. EUR, USD, GBP, CHF and RUB are spoken by name, and in Spanish MXN. Any other
        /// code is spelled out, as in "twelve point five zero S E K".
        currency: String,
    },
}

/// The reason why a text cannot be spoken. The messages never contain the text, so they may be
/// logged.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ValueError {
    /// The format is not one that [`SpokenValue::parse`] knows.
    UnknownFormat,
    /// The text is too long, or the number is too large.
    TooLarge,
    /// The text is not a number.
    InvalidNumber,
    /// A comma or point could be a decimal separator or a thousands separator.
    AmbiguousSeparator,
    /// An amount has more decimal places than its currency.
    TooPrecise,
    /// The currency is missing, unknown or ambiguous.
    UnknownCurrency,
    /// The text is not a whole number of minutes.
    InvalidMinutes,
    /// The text contains a character that cannot be spelled out or skipped.
    InvalidDigits,
    /// The text is not a date.
    InvalidDate,
    /// The day and the month could be in either order.
    AmbiguousDate,
    /// The text is not a time of day.
    InvalidTime,
}

impl SpokenValue {
    /// Parses `text` in a `format` of the IVR's `say` step: `number`, `digits`, `money`, `time`,
    /// `date` or `minutes`.
    pub fn parse(format: &str, text: &str, locale: &Locale<'_>) -> Result<Self, ValueError> {
        if text.chars().count() > VALUE_CHARS_MAX {
            return Err(ValueError::TooLarge);
        }
        let text = text.trim();
        match format {
            "number" => Decimal::parse(text, locale, true).map(|number| match number.decimals {
                0 => Self::Number(number.scaled),
                _ => Self::Decimal(number),
            }),
            "minutes" => Decimal::parse(text, locale, false)?
                .in_units(0)
                .ok()
                .and_then(|minutes| minutes.try_into().ok())
                .map(Self::Minutes)
                .ok_or(ValueError::InvalidMinutes),
            "digits" => parse_digits(text),
            "money" => currency::parse_money(text, locale),
            "time" => date_and_time::parse_time(text, locale),
            "date" => date_and_time::parse_date(text, locale),
            _ => Err(ValueError::UnknownFormat),
        }
    }
}

/// Accepts a phone number or a reference, such as `+49 (30) 555-01` or `AB/123`. A sign, a decimal
/// separator or a letter that has no recording is rejected, because skipping it would change the
/// meaning.
fn parse_digits(text: &str) -> Result<SpokenValue, ValueError> {
    let is_spoken =
        |character: char| character.is_ascii_alphanumeric() || "+*#".contains(character);
    let points_separate_groups = text.matches('.').count() > 1;
    let is_separator = |character: char| {
        character.is_whitespace()
            || "-–/()".contains(character)
            || (character == '.' && points_separate_groups)
    };
    let is_valid = text.contains(is_spoken)
        && !text.starts_with(['-', '–'])
        && text.chars().all(|character| is_spoken(character) || is_separator(character));
    is_valid.then(|| SpokenValue::Digits(text.to_owned())).ok_or(ValueError::InvalidDigits)
}

/// Writes a parsed value in a form that [`SpokenValue::parse`] reads identically in every locale.
impl fmt::Display for SpokenValue {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Number(number) => write!(f, "{number}"),
            Self::Decimal(number) => write!(f, "{number}"),
            Self::Digits(digits) => f.write_str(digits),
            Self::QueuePosition(number) | Self::Minutes(number) => write!(f, "{number}"),
            Self::Time { hour, minute } => write!(f, "{hour:02}:{minute:02}"),
            Self::Date { year: Some(year), month, day } => write!(f, "{year}-{month:02}-{day:02}"),
            Self::Date { year: None, month, day } => write!(f, "--{month:02}-{day:02}"),
            Self::Money { minor, currency } => {
                let amount = Decimal { scaled: *minor, decimals: minor_unit_digits(currency) };
                write!(f, "{amount} {currency}")
            }
        }
    }
}

impl fmt::Display for ValueError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::UnknownFormat => "the format is unknown to this release",
            Self::TooLarge => "the value is too long",
            Self::InvalidNumber => "the value is not a number such as 1234.56",
            Self::AmbiguousSeparator => {
                "the comma or point could separate thousands or decimals; omit thousands \
                 separators, or add a trailing zero to three decimal places"
            }
            Self::TooPrecise => "the amount has more decimal places than its currency; round it",
            Self::UnknownCurrency => {
                "the currency is missing, unknown or ambiguous; use an ISO 4217 code, as in \
                 12.50 EUR"
            }
            Self::InvalidMinutes => "the value is not a whole number of minutes",
            Self::InvalidDigits => {
                "the value has a sign, a decimal separator or a character that cannot be spelled"
            }
            Self::InvalidDate => "the value is not a date such as 2027-01-31",
            Self::AmbiguousDate => {
                "the day and month could be in either order; write the date as 2027-01-31"
            }
            Self::InvalidTime => "the value is not a time such as 17:30 or 5:30 PM",
        })
    }
}

impl std::error::Error for ValueError {}
