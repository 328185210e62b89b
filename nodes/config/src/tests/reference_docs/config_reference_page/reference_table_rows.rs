//! Builds the table rows of `docs/configuration-reference.md`. Each row documents one YAML key,
//! using the comment and options of the corresponding protobuf field.

use std::ops::RangeInclusive;

use api_types::{
    Field, Form, TextFormat, Value,
    proto_docs::{Definition, Member},
};

use super::{definition, quoted};
use crate::{limits, time_syntax::DisplayDuration, yaml_key_aliases::standard_key};

/// The table row that documents one YAML key.
#[derive(Clone, Default)]
pub(super) struct ReferenceTableRow {
    pub(super) key: String,
    pub(super) value: String,
    pub(super) default: String,
    pub(super) description: String,
    /// The field's protobuf enum, if any, whose values are described below the Markdown table.
    pub(super) values: Option<&'static Definition>,
}

impl ReferenceTableRow {
    pub(super) fn with_default(self, default: &str) -> Self {
        Self { default: format!("`{default}`"), ..self }
    }

    pub(super) fn required(self) -> Self {
        Self { default: "required".to_owned(), ..self }
    }

    pub(super) fn with_values(self, name: &str) -> Self {
        Self { values: Some(definition(name)), ..self }
    }
}

/// Returns the `.proto` comment and options of the protobuf field `source`, which is written as
/// `Message.field`.
pub(super) fn lookup(source: &str) -> (&'static Member, &'static Field) {
    let (message, name) = source.split_once('.').expect("the source has the form Message.field");
    let member = definition(message).members.iter().find(|member| member.name == name);
    let field = fields_of(message).iter().find(|field| field.name == name);
    member.zip(field).unwrap_or_else(|| panic!("{source} is not defined"))
}

fn fields_of(message: &str) -> &'static [Field] {
    let found = api_types::messages().into_iter().find(|(name, _)| *name == message);
    found.unwrap_or_else(|| panic!("{message} is not defined")).1
}

/// Returns the sentence that the configuration reference adds to a field that needs cluster version
/// `since`. Returns an empty string if every supported release has the field.
pub(super) fn requirement(since: u32) -> String {
    if since > acd::BASE_VERSION {
        format!(
            " This feature is available once the cluster has been upgraded to cluster version {since} or later."
        )
    } else {
        String::new()
    }
}

/// Builds the documentation table row for the YAML key `key`. Its description is the `.proto`
/// comment of the field `source`, which is written as `Message.field`.
pub(super) fn row(key: &str, source: &str, value: &str) -> ReferenceTableRow {
    let (member, field) = lookup(source);
    assert!(!member.comment.is_empty(), "{source} needs a comment");
    described(key, value, &format!("{}{}", member.comment, requirement(field.since)))
}

/// Returns a reference table row with an explicit description, for a YAML key that has no protobuf
/// field of its own.
pub(super) fn described(key: &str, value: &str, description: &str) -> ReferenceTableRow {
    ReferenceTableRow {
        key: key.to_owned(),
        value: value.to_owned(),
        description: description.to_owned(),
        ..ReferenceTableRow::default()
    }
}

pub(super) fn integer(key: &str, source: &str, range: &RangeInclusive<u32>) -> ReferenceTableRow {
    let found = row(key, source, &format!("{} to {}", range.start(), range.end()));
    match lookup(source).1.default_number {
        0 => found,
        default => found.with_default(&default.to_string()),
    }
}

pub(super) fn duration(key: &str, source: &str, range: &RangeInclusive<u32>) -> ReferenceTableRow {
    let found = row(
        key,
        source,
        &format!(
            "duration, {} to {}",
            DisplayDuration(*range.start()),
            DisplayDuration(*range.end())
        ),
    );
    match lookup(source).1.default_number {
        0 => found,
        default => found.with_default(&DisplayDuration(default).to_string()),
    }
}

/// Returns the reference table row for a YAML key whose value is a protobuf enum.
pub(super) fn choice(key: &str, source: &str) -> ReferenceTableRow {
    let (member, field) = lookup(source);
    row(key, source, &quoted(field.words.iter().map(|enum_value| enum_value.word)))
        .with_values(member.type_name)
}

/// Returns the reference table rows for a protobuf message's scalar fields, whose range and default
/// come from their `says` option in the `.proto` file.
pub(super) fn scalar_rows(message: &str) -> Vec<ReferenceTableRow> {
    fields_of(message).iter().filter_map(|field| scalar_row(message, field)).collect()
}

fn scalar_row(message: &str, field: &Field) -> Option<ReferenceTableRow> {
    let value = match &field.form {
        Form::Number(range) => format!("{} to {}", range.start(), range.end()),
        Form::Bool => "boolean".to_owned(),
        Form::Enum(enum_values) => quoted(enum_values.iter().map(|enum_value| enum_value.word)),
        Form::Text(format) => format_names(*format).0,
        Form::List { format, max_items, .. } => one_or_more(&format_names(*format).1, *max_items),
        Form::Custom => return None,
    };
    let source = format!("{message}.{}", field.name);
    let mut found = row(standard_key(field.name), &source, &value);
    if ["Report.mail_to", "SamplingRule.evaluators"].contains(&source.as_str()) {
        found = found.required();
    }
    if matches!(field.form, Form::Enum(_)) {
        found = found.with_values(lookup(&source).0.type_name);
    }
    let default = match field.default_value() {
        Value::Number(number) if number > 0 || field.allows_zero() => number.to_string(),
        Value::Bool(flag) => flag.to_string(),
        Value::Enum(value) => field
            .words
            .iter()
            .find(|enum_value| enum_value.value == value)
            .map_or("", |enum_value| enum_value.word)
            .to_owned(),
        Value::Text(text) => text.to_owned(),
        _ => String::new(),
    };
    Some(if default.is_empty() { found } else { found.with_default(&default) })
}

/// Returns what the configuration reference calls a value in this format, in the singular and the
/// plural, such as "phone number" and "phone numbers".
fn format_names(format: TextFormat) -> (String, String) {
    let (singular, plural) = match format {
        TextFormat::Name => ("name", "names"),
        TextFormat::PhoneNumber => ("phone number", "phone numbers"),
        TextFormat::StarCode => ("star code", "star codes"),
        TextFormat::Free { max_chars } => {
            return (text(max_chars), format!("texts of up to {max_chars} characters"));
        }
        TextFormat::RecordingPolicy => {
            ("`always`, `never`, `on-demand` or a percentage such as `25%`", "recording policies")
        }
        TextFormat::Url => ("URL", "URLs"),
        TextFormat::Email => ("email address", "email addresses"),
        TextFormat::Host => ("host name or IP address", "host names or IP addresses"),
        TextFormat::Domain => ("domain name or IPv4 address", "domain names or IPv4 addresses"),
        TextFormat::NetworkOrHost => {
            ("IP address, CIDR block or host name", "IP addresses, CIDR blocks or host names")
        }
        TextFormat::Network => ("IP address or CIDR block", "IP addresses or CIDR blocks"),
    };
    (singular.to_owned(), plural.to_owned())
}

/// Returns the phrase "list of up to `max` `items`", which describes a field's value in the
/// configuration reference.
pub(super) fn list(items: &str, max: usize) -> String {
    format!("list of up to {max} {items}")
}

/// Returns the reference table's description of a YAML list that may also be written as a single
/// item without brackets.
pub(super) fn one_or_more(items: &str, max: usize) -> String {
    format!("one or more {items}, up to {max}")
}

pub(super) fn mapping(entries: &str, max: usize) -> String {
    format!("mapping of {entries}, up to {max} entries")
}

pub(super) fn text(max: usize) -> String {
    format!("text, up to {max} characters")
}

pub(super) fn skills(source: &str) -> ReferenceTableRow {
    let entries = format!(
        "skill to level ({} to {})",
        limits::SKILL_LEVEL.start(),
        limits::SKILL_LEVEL.end()
    );
    row("skills", source, &mapping(&entries, limits::SKILL_LEVELS_MAX))
}

pub(super) fn credentials(message: &str, purpose: &str) -> Vec<ReferenceTableRow> {
    let description =
        format!("{purpose} Only hashes of the password are stored, not the password itself.");
    vec![
        described("password", &text(limits::PASSWORD_CHARS_MAX), &description),
        row("ha1_md5", &format!("{message}.ha1_md5"), "32 hex digits"),
        row("ha1_sha256", &format!("{message}.ha1_sha256"), "64 hex digits"),
    ]
}
