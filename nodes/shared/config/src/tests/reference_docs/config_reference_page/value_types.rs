//! Describes the values of YAML keys. The reference page shows a type as a phrase, and the web
//! application derives its inputs and their validation from the type's JSON.

use std::ops::RangeInclusive;

use api_types::TextFormat;
use serde_json::{Value as Json, json};

use super::quoted;
use crate::{limits, values::time_syntax::DisplayDuration};

/// The type of a value. `nodes/desk/pages/config/schema.ts` declares its JSON form.
#[derive(Clone)]
pub(super) enum ValueType {
    /// A key that is written without a value.
    Empty,
    Boolean,
    Integer(RangeInclusive<u32>),
    Decimal(RangeInclusive<f64>),
    Seconds(RangeInclusive<u32>),
    Milliseconds(RangeInclusive<u32>),
    Enum(Vec<String>),
    /// Text in a format that the web application may know, such as `email`.
    Text {
        format: &'static str,
        max_chars: Option<usize>,
        singular: String,
        plural: String,
    },
    /// The name of a document of this kind.
    Reference(&'static str),
    /// If `allows_single` is true, a single item may be written without brackets.
    List {
        item: Box<Self>,
        max: Option<usize>,
        allows_single: bool,
    },
    Mapping {
        key: Box<Self>,
        value: Box<Self>,
        max: Option<usize>,
    },
    /// A mapping with the fields of the section whose anchor is `id`.
    Section {
        id: &'static str,
        noun: &'static str,
    },
    Alternatives(Vec<Self>),
    /// A mapping with exactly one of `keys`, which are fields of the `sections`. It may also have
    /// the fields of the section `extra`.
    Choice {
        sections: Vec<&'static str>,
        keys: Vec<String>,
        extra: Option<&'static str>,
    },
    /// A type that the reference page describes with this phrase, in the singular and the plural.
    Worded(Box<Self>, String),
}

impl ValueType {
    pub(super) fn worded(self, phrase: &str) -> Self {
        Self::Worded(Box::new(self), phrase.to_owned())
    }

    /// Returns the phrase for the reference page's Value column, in Markdown.
    pub(super) fn phrase(&self) -> String {
        self.inflected(false)
    }

    fn inflected(&self, is_plural: bool) -> String {
        let ending = if is_plural { "s" } else { "" };
        let limit = |max: &Option<usize>, unit: &str| {
            max.map(|max| format!(", up to {max}{unit}")).unwrap_or_default()
        };
        match self {
            Self::Empty => "no value".to_owned(),
            Self::Boolean => "boolean".to_owned(),
            Self::Integer(range) => format!("{} to {}", range.start(), range.end()),
            Self::Decimal(range) => format!("{} to {}", range.start(), range.end()),
            Self::Seconds(range) => {
                let (min, max) = (DisplayDuration(*range.start()), DisplayDuration(*range.end()));
                format!("duration, {min} to {max}")
            }
            Self::Milliseconds(range) => {
                format!("duration, {}ms to {}ms", range.start(), range.end())
            }
            Self::Enum(values) if is_plural => {
                format!("of {}", quoted(values.iter().map(String::as_str)))
            }
            Self::Enum(values) => quoted(values.iter().map(String::as_str)),
            Self::Text { plural, .. } if is_plural => plural.clone(),
            Self::Text { singular: phrase, .. } | Self::Worded(_, phrase) => phrase.clone(),
            Self::Reference(kind) => format!("[{kind}](#{}) name{ending}", kind.to_lowercase()),
            Self::List { item, max: Some(max), allows_single: false } => {
                format!("list of up to {max} {}", item.inflected(true))
            }
            Self::List { item, max, .. } => {
                format!("one or more {}{}", item.inflected(true), limit(max, ""))
            }
            Self::Mapping { key, value, max } => {
                format!(
                    "mapping of {} to {}{}",
                    key.phrase(),
                    value.phrase(),
                    limit(max, " entries")
                )
            }
            Self::Section { id, noun } => format!("[{noun}{ending}](#{id})"),
            Self::Alternatives(options) => {
                let phrases: Vec<_> = options.iter().map(|it| it.inflected(is_plural)).collect();
                phrases.join(" or ")
            }
            Self::Choice { sections, .. } => {
                let noun = sections[0].trim_end_matches('s');
                format!("[{noun}{ending}](#{})", sections[0])
            }
        }
    }

    pub(super) fn to_json(&self) -> Json {
        let mut json = match self {
            Self::Empty => json!({"type": "empty"}),
            Self::Boolean => json!({"type": "boolean"}),
            Self::Integer(it) => json!({"type": "integer", "min": it.start(), "max": it.end()}),
            Self::Decimal(it) => json!({"type": "decimal", "min": it.start(), "max": it.end()}),
            Self::Seconds(it) => json!({"type": "duration", "min": it.start(), "max": it.end()}),
            Self::Milliseconds(range) => {
                let [min, max] = [range.start(), range.end()].map(|ms| f64::from(*ms) / 1_000.0);
                json!({"type": "duration", "min": min, "max": max})
            }
            Self::Enum(values) => json!({"type": "enum", "values": values}),
            Self::Text { format, max_chars, .. } => {
                json!({"type": "text", "format": format, "max": max_chars})
            }
            Self::Reference(kind) => json!({"type": "reference", "kind": kind}),
            Self::List { item, max, allows_single } => {
                let allows_single = allows_single.then_some(true);
                json!({"type": "list", "item": item.to_json(), "max": max, "allowsSingle": allows_single})
            }
            Self::Mapping { key, value, max } => {
                json!({"type": "mapping", "key": key.to_json(), "value": value.to_json(), "max": max})
            }
            Self::Section { id, .. } => json!({"type": "section", "id": id}),
            Self::Alternatives(options) => {
                let options: Vec<Json> = options.iter().map(Self::to_json).collect();
                json!({"type": "alternatives", "options": options})
            }
            Self::Choice { sections, keys, extra } => {
                json!({"type": "choice", "sections": sections, "keys": keys, "extra": extra})
            }
            Self::Worded(value, _) => value.to_json(),
        };
        remove_nulls(&mut json);
        json
    }
}

pub(super) fn remove_nulls(object: &mut Json) {
    object.as_object_mut().expect("the value is an object").retain(|_, value| !value.is_null());
}

impl From<TextFormat> for ValueType {
    fn from(format: TextFormat) -> Self {
        let (format, singular, plural) = match format {
            TextFormat::Free { max_chars } => return text(max_chars),
            TextFormat::Label => return limited_text("label", limits::DISPOSITION_CHARS_MAX),
            TextFormat::Name => ("name", "name", "names"),
            TextFormat::PhoneNumber => ("phone-number", "phone number", "phone numbers"),
            TextFormat::StarCode => ("star-code", "star code", "star codes"),
            TextFormat::RecordingPolicy => (
                "recording-policy",
                "`always`, `mandatory`, `never`, `on-demand` or a percentage such as `25%`",
                "recording policies",
            ),
            TextFormat::Url => ("url", "URL", "URLs"),
            TextFormat::Origin => ("origin", "web origin", "web origins"),
            TextFormat::Email => ("email", "email address", "email addresses"),
            TextFormat::Host => ("host", "host name or IP address", "host names or IP addresses"),
            TextFormat::Domain => {
                ("domain", "domain name or IPv4 address", "domain names or IPv4 addresses")
            }
            TextFormat::NetworkOrHost => (
                "network-or-host",
                "IP address, CIDR block or host name",
                "IP addresses, CIDR blocks or host names",
            ),
            TextFormat::Network => {
                ("network", "IP address or CIDR block", "IP addresses or CIDR blocks")
            }
        };
        let (singular, plural) = (singular.to_owned(), plural.to_owned());
        Self::Text { format, max_chars: None, singular, plural }
    }
}

pub(super) fn text(max_chars: usize) -> ValueType {
    limited_text("free", max_chars)
}

pub(super) fn limited_text(format: &'static str, max_chars: usize) -> ValueType {
    ValueType::Text {
        format,
        max_chars: Some(max_chars),
        singular: format!("text, up to {max_chars} characters"),
        plural: format!("texts of up to {max_chars} characters"),
    }
}

/// Returns text in a format that `says` cannot declare. The reference page calls it `phrase`.
pub(super) fn formatted(format: &'static str, phrase: &str) -> ValueType {
    let (singular, plural) = (phrase.to_owned(), phrase.to_owned());
    ValueType::Text { format, max_chars: None, singular, plural }
}

pub(super) fn name() -> ValueType {
    TextFormat::Name.into()
}

pub(super) fn url() -> ValueType {
    TextFormat::Url.into()
}

pub(super) fn words<'a>(values: impl IntoIterator<Item = &'a str>) -> ValueType {
    ValueType::Enum(values.into_iter().map(str::to_owned).collect())
}

pub(super) fn section(id: &'static str, noun: &'static str) -> ValueType {
    ValueType::Section { id, noun }
}

pub(super) fn either(options: impl Into<Vec<ValueType>>) -> ValueType {
    ValueType::Alternatives(options.into())
}

pub(super) fn list(item: ValueType, max: usize) -> ValueType {
    ValueType::List { item: Box::new(item), max: Some(max), allows_single: false }
}

/// Returns a list that may also be written as a single item without brackets.
pub(super) fn one_or_more(item: ValueType, max: impl Into<Option<usize>>) -> ValueType {
    ValueType::List { item: Box::new(item), max: max.into(), allows_single: true }
}

pub(super) fn mapping(
    key: ValueType,
    value: ValueType,
    max: impl Into<Option<usize>>,
) -> ValueType {
    ValueType::Mapping { key: Box::new(key), value: Box::new(value), max: max.into() }
}

/// Returns a routing action that is one of `keys`.
pub(super) fn action(keys: &[&str]) -> ValueType {
    let keys = keys.iter().map(|key| (*key).to_owned()).collect();
    ValueType::Choice { sections: vec!["actions", "destinations"], keys, extra: None }
}

/// Returns a destination or one of the `actions`, optionally with the fields of the section `extra`.
pub(super) fn destination(actions: &[&str], extra: Option<&'static str>) -> ValueType {
    let keys = crate::documents::routing_rules::DESTINATION_KEYS.iter().chain(actions);
    let keys = keys.map(|key| (*key).to_owned()).collect();
    ValueType::Choice { sections: vec!["destinations", "actions"], keys, extra }
}

pub(super) fn condition() -> ValueType {
    section("conditions", "condition")
}

pub(super) fn dtmf_key() -> ValueType {
    words(["1", "2", "3", "4", "5", "6", "7", "8", "9", "0", "*", "#"])
        .worded("DTMF key (`0` to `9`, `*`, `#`)")
}

/// Returns the type of `hang-up` and `refuse`, whose simplest form is `plain`.
pub(super) fn hang_up(plain: ValueType) -> ValueType {
    let phrase =
        format!("{}, a prompt's name, or [hang-up settings](#hang-up-settings)", plain.phrase());
    either([plain, ValueType::Reference("Prompt"), section("hang-up-settings", "")]).worded(&phrase)
}
