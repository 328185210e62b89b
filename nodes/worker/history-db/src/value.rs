//! The parameters and results of statements.

use std::borrow::Cow;

use api_types::TenantName;
use jiff::{Timestamp, fmt::temporal::DateTimePrinter};
use ring::rand::{SecureRandom as _, SystemRandom};

use crate::Error;

/// The length of a day in UTC.
pub(crate) const DAY_MS: u64 = 86_400_000;

/// 9999-01-01 in Unix milliseconds. Later times are stored as this one, which keeps every time
/// within the range of both engines and keeps SQLite's text form sortable.
pub(crate) const TIME_MS_MAX: u64 = 253_370_764_800_000;

/// A parameter or a result column.
#[derive(Debug, Clone, PartialEq)]
pub enum Value {
    /// SQL's NULL. PostgreSQL infers its type from the parameter's first use, so `$1 IS NULL`
    /// needs a cast.
    Null,
    /// A boolean. SQLite stores it as 0 or 1.
    Bool(bool),
    /// An integer.
    Int(i64),
    /// A floating-point number.
    Float(f64),
    /// Text. NUL characters, which PostgreSQL cannot store, are sent to both engines as U+FFFD.
    Text(String),
    /// A time in Unix milliseconds. SQLite stores it as text, such as `2026-01-31T09:00:00.000Z`.
    Time(u64),
}

impl Value {
    /// Describes the value's type for an error message.
    pub(crate) const fn type_name(&self) -> &'static str {
        match self {
            Self::Null => "NULL",
            Self::Bool(_) => "a boolean",
            Self::Int(_) => "an integer",
            Self::Float(_) => "a floating-point number",
            Self::Text(_) => "text",
            Self::Time(_) => "a time",
        }
    }
}

impl From<bool> for Value {
    fn from(value: bool) -> Self {
        Self::Bool(value)
    }
}

impl From<i64> for Value {
    fn from(value: i64) -> Self {
        Self::Int(value)
    }
}

impl From<&str> for Value {
    fn from(value: &str) -> Self {
        Self::Text(value.to_owned())
    }
}

impl From<String> for Value {
    fn from(value: String) -> Self {
        Self::Text(value)
    }
}

/// The database stores a tenant's display name, which is `main` for the default tenant.
impl From<TenantName<&str>> for Value {
    fn from(tenant: TenantName<&str>) -> Self {
        tenant.display_name().into()
    }
}

impl From<&TenantName> for Value {
    fn from(tenant: &TenantName) -> Self {
        tenant.as_ref().into()
    }
}

impl From<TenantName> for Value {
    fn from(tenant: TenantName) -> Self {
        tenant.as_ref().into()
    }
}

impl<T: Into<Value>> From<Option<T>> for Value {
    fn from(value: Option<T>) -> Self {
        value.map_or(Self::Null, Into::into)
    }
}

/// One row of a result that has no declaration, because only its presence matters or because its
/// columns are known only at run time. See [`crate::row`] for all other results.
pub type Row = Vec<Value>;

/// Returns the system time in Unix milliseconds, or the cluster's if the system clock is wrong.
pub(crate) fn system_time_ms() -> u64 {
    crate::clock::now_ms()
}

/// Formats a time as SQLite stores it.
pub(crate) fn time_text(ms: u64) -> String {
    let time = Timestamp::from_millisecond(ms.min(TIME_MS_MAX) as i64).unwrap_or(Timestamp::MAX);
    DateTimePrinter::new().precision(Some(3)).timestamp_to_string(&time)
}

/// Parses a time as SQLite stores it.
pub(crate) fn parse_time(text: &str) -> Option<u64> {
    text.parse::<Timestamp>().ok()?.as_millisecond().try_into().ok()
}

/// Replaces NUL characters with U+FFFD.
pub(crate) fn without_nul(text: &str) -> Cow<'_, str> {
    if text.contains('\0') { text.replace('\0', "\u{fffd}").into() } else { text.into() }
}

/// Formats bytes in hexadecimal.
pub(crate) fn to_hex(bytes: &[u8]) -> String {
    let digits = bytes.iter().flat_map(|byte| [byte >> 4, byte & 15]);
    digits.filter_map(|digit| char::from_digit(digit.into(), 16)).collect()
}

/// Decodes hexadecimal text, unless it is invalid.
pub(crate) fn from_hex(text: &str) -> Option<Vec<u8>> {
    let byte = |at: usize| u8::from_str_radix(text.get(at..at + 2)?, 16).ok();
    (0..text.len()).step_by(2).map(byte).collect()
}

/// Returns a random ID, which is never 0.
pub(crate) fn random_id() -> Result<u64, Error> {
    let mut bytes = [0; 8];
    let filled = SystemRandom::new().fill(&mut bytes);
    filled.map_err(|_| Error::Unavailable("the system provides no random numbers".into()))?;
    Ok(u64::from_be_bytes(bytes).max(1))
}
