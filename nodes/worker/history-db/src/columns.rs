//! Converts the fields of records to column values that both engines always accept.

use api_types::{
    TenantName,
    v1::{Channel, Record},
};

use crate::value::{TIME_MS_MAX, Value, without_nul};

/// The limit for names, numbers and IDs. A PostgreSQL index entry can have at most 2,704 bytes.
const NAME_BYTES_MAX: usize = 512;
/// The limit for notes, IVR variables and other free text.
const TEXT_BYTES_MAX: usize = 16 * 1024;

/// Returns the record's tenant exactly as the database will hold it.
pub(crate) fn tenant(record: &Record) -> TenantName {
    TenantName::new(&stored_name(&record.tenant)).into_owned()
}

/// Formats a call ID as `cordctl` prints it.
pub(crate) fn call_id(call: u64) -> String {
    format!("{call:016x}")
}

/// Returns a name, number or ID exactly as the database will hold it.
pub(crate) fn stored_name(text: &str) -> String {
    truncate(text, NAME_BYTES_MAX)
}

/// Returns free text exactly as the database will hold it.
pub(crate) fn stored_text(text: &str) -> String {
    truncate(text, TEXT_BYTES_MAX)
}

/// Returns a time or a duration exactly as the database will hold it.
pub(crate) fn stored_ms(ms: u64) -> u64 {
    ms.min(TIME_MS_MAX)
}

/// Converts a name, number or ID. An empty one is NULL.
pub(crate) fn name(text: &str) -> Value {
    (!text.is_empty()).then(|| stored_name(text)).into()
}

/// Converts free text. Empty text is NULL.
pub(crate) fn text(text: &str) -> Value {
    (!text.is_empty()).then(|| stored_text(text)).into()
}

/// Converts a duration.
pub(crate) fn duration(ms: u64) -> Value {
    Value::Int(stored_ms(ms) as i64)
}

/// Converts a count or a duration from the database.
pub(crate) fn unsigned(value: i64) -> u64 {
    u64::try_from(value).unwrap_or(0)
}

/// Converts a number for the database.
pub(crate) fn signed(value: u64) -> i64 {
    i64::try_from(value).unwrap_or(i64::MAX)
}

/// Parses the ID of a recording or a call.
pub(crate) fn parse_id(text: &str) -> u64 {
    u64::from_str_radix(text, 16).unwrap_or_default()
}

/// Returns an E.164 number as `campaign_numbers` stores it.
pub(crate) fn number_key(e164: &str) -> i64 {
    e164.parse().unwrap_or_default()
}

fn truncate(text: &str, bytes_max: usize) -> String {
    let text = without_nul(text);
    let end = (0..=bytes_max.min(text.len())).rfind(|end| text.is_char_boundary(*end));
    text[..end.unwrap_or(0)].to_owned()
}

/// Returns the value of the column `subject` for a channel's tenant, queues, agents or teams.
pub(crate) fn stored_subject(channel: Channel, subject: &str) -> String {
    match channel {
        Channel::Voice => subject.to_owned(),
        text => format!("{}-{subject}", text.word()),
    }
}
