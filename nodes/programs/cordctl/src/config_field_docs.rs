//! Describes configuration fields for `cordctl explain`. Field names come from the YAML
//! configuration parser, and ranges, defaults and descriptions come from the `.proto` files, so
//! nothing is duplicated here.

use api_types::{Field, Fields, Form, TextFormat, Value};
use proto::v1::{Document, DocumentError, SourceFile};

use crate::json_output::impl_to_json;

/// Upper bound on the nesting depth of fields in the YAML configuration.
const DEPTH_MAX: usize = 5;

/// Returns true if two names refer to the same YAML key.
pub(crate) fn is_same_key(one: &str, other: &str) -> bool {
    config::standard_key(one) == config::standard_key(other)
}

/// The documentation of one configuration field, as `cordctl explain` shows it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct ConfigFieldDescription {
    /// The field's path, such as `queue.sticky.wait_seconds`.
    pub(crate) field: String,
    /// The allowed values.
    pub(crate) value: Option<String>,
    /// The value that applies if the field is unset.
    pub(crate) default: Option<String>,
    /// The cluster version that introduced the field, if it has not always existed.
    pub(crate) since_rules: Option<u32>,
    /// The field's description.
    pub(crate) meaning: Option<String>,
}

impl_to_json! { ConfigFieldDescription => field, value, default, since_rules, meaning }

/// Returns all kinds of configuration resource and their top-level fields, such as `queue` and
/// `queue.strategy`.
pub(crate) fn all() -> Vec<String> {
    let fields = |kind: config::DocumentKind| {
        let one = kind.cli_names[0];
        std::iter::once(one.to_owned())
            .chain(child_names(kind, &[]).into_iter().map(move |field| format!("{one}.{field}")))
    };
    config::DocumentKind::user_kinds().flat_map(fields).collect()
}

/// Describes the fields nested directly under `path` in a configuration resource of this kind.
pub(crate) fn child_fields(
    kind: config::DocumentKind,
    path: &[&str],
) -> Vec<ConfigFieldDescription> {
    let full_path = |field: &str| [&[kind.cli_names[0]][..], path, &[field]].concat().join(".");
    let explained = |field: &String| {
        let path = [path, &[field.as_str()]].concat();
        let definition = with_proto_field(kind, &path, |definition| {
            (
                describe_range(definition),
                default_value(definition),
                Some(definition.since).filter(|since| *since > 0),
                sentence(definition.description),
            )
        });
        let (value, default, since_rules, meaning) = definition.unwrap_or_default();
        ConfigFieldDescription {
            field: full_path(field),
            value: value.or_else(|| allowed_values(kind, &path)),
            default,
            since_rules,
            meaning,
        }
    };
    child_names(kind, path).iter().map(explained).collect()
}

/// Returns the name and the default of each top-level field that has one.
pub(crate) fn defaults(kind: config::DocumentKind) -> Vec<(String, String)> {
    let with_default = |name: String| {
        let default = with_proto_field(kind, &[name.as_str()], default_value)??;
        Some((config::standard_key(&name).to_owned(), default))
    };
    child_names(kind, &[]).into_iter().filter_map(with_default).collect()
}

/// Returns the names of the fields nested directly under `path`.
pub(crate) fn child_names(kind: config::DocumentKind, path: &[&str]) -> Vec<String> {
    probe_children(kind, path).map(|(_, names)| names).unwrap_or_default()
}

/// Discovers the field names allowed under `path`, by giving the YAML parser an unknown field and
/// reading the valid names from its error.
///
/// Returns a bitmask and the names. Bit `i` of the mask is set if `path[i]` is a YAML list.
fn probe_children(kind: config::DocumentKind, path: &[&str]) -> Option<(u32, Vec<String>)> {
    if path.len() > DEPTH_MAX {
        return None;
    }
    let unknown = |error: &DocumentError| error.message == "unknown field";
    // It is not known which segments of the field path are YAML lists and which are mappings, so
    // try every combination until the parser accepts the structure.
    let probe = |lists| {
        Some((
            lists,
            probe_parser(kind, path, lists, "{ x: 1 }").into_iter().find(unknown)?.allowed,
        ))
    };
    let (lists, names) = (0..1_u32 << path.len()).find_map(probe)?;
    let is_listed = |name: &&str| !(path.is_empty() && *name == "kind");
    Some((lists, names.split(", ").filter(is_listed).map(str::to_owned).collect()))
}

/// Describes the values allowed for the configuration field at `path`. It finds them by giving the
/// YAML parser an invalid value and reading the error.
fn allowed_values(kind: config::DocumentKind, path: &[&str]) -> Option<String> {
    let (last, before) = path.split_last()?;
    if let Some((lists, names)) = probe_children(kind, path) {
        let list_prefix = if (lists >> before.len()) & 1 == 1 { "a list of " } else { "" };
        return Some(format!("{list_prefix}{{ {} }}", names.join(", ")));
    }
    let is_at_path =
        |error: &DocumentError| error.field.ends_with(last) && !error.allowed.is_empty();
    let probe = |lists| probe_parser(kind, path, lists, "\"?\"").into_iter().find(is_at_path);
    (0..1_u32 << before.len()).find_map(probe).map(|error| error.allowed)
}

/// Builds a minimal YAML document in which the field at `path` is set to `value_text`, and returns
/// the errors from parsing it. If bit `i` of `lists` is set, `path[i]` is written as a YAML list.
fn probe_parser(
    kind: config::DocumentKind,
    path: &[&str],
    lists: u32,
    value_text: &str,
) -> Vec<DocumentError> {
    let document =
        path.iter().enumerate().rev().fold(value_text.to_owned(), |inner, (at, field)| {
            let is_list = (lists >> at) & 1 == 1;
            if is_list {
                format!("{{ {field}: [{inner}] }}")
            } else {
                format!("{{ {field}: {inner} }}")
            }
        });
    let name = if path.first() == Some(&"name") { "" } else { "name: x," };
    let text = document.replacen('{', &format!("{{ kind: {}, {name}", kind.name), 1);
    config::parse(&[SourceFile { name: String::new(), text }]).err().unwrap_or_default()
}

/// Calls `show` with the protobuf definition of the field at `path`, if there is one.
fn with_proto_field<T>(
    kind: config::DocumentKind,
    path: &[&str],
    show: impl FnOnce(&'static Field) -> T,
) -> Option<T> {
    let mut document = Document::default();
    let indices = 0..document.fields().len();
    let index = indices
        .into_iter()
        .find(|at| document.make(*at).is_some_and(|candidate| candidate.message() == kind.name))?;
    let mut message: &mut dyn Fields = document.make(index)?;
    let (last, before) = path.split_last()?;
    let at = |message: &dyn Fields, name: &str| {
        message.fields().iter().position(|field| is_same_key(field.name, name))
    };
    for name in before {
        let index = at(message, name)?;
        message = message.make(index)?;
    }
    at(message, last).map(|at| show(&message.fields()[at]))
}

/// Describes the values that a configuration field allows, such as "1 to 100". Returns `None` for
/// lists and special formats, whose description is taken from the YAML parser instead.
fn describe_range(field: &Field) -> Option<String> {
    Some(match &field.form {
        Form::Number(range) => format!("{} to {}", range.start(), range.end()),
        Form::Bool => "true or false".to_owned(),
        Form::Enum(enum_values) => {
            enum_values.iter().map(|enum_value| enum_value.word).collect::<Vec<_>>().join(", ")
        }
        Form::Text(TextFormat::Name) => "a name".to_owned(),
        Form::Text(TextFormat::PhoneNumber) => "a phone number as dialled".to_owned(),
        Form::Text(TextFormat::StarCode) => "a feature code, such as *45".to_owned(),
        Form::Text(TextFormat::Free { max_chars }) => format!("text, up to {max_chars} characters"),
        Form::Text(_) | Form::List { .. } | Form::Custom => return None,
    })
}

fn default_value(field: &Field) -> Option<String> {
    match (field.default_value(), &field.form) {
        (Value::Number(0), _) if !field.allows_zero() => None,
        (Value::Number(number), _) => Some(number.to_string()),
        (Value::Bool(flag), _) => Some(flag.to_string()),
        (Value::Enum(value), Form::Enum(enum_values)) => enum_values
            .iter()
            .find(|enum_value| enum_value.value == value)
            .map(|enum_value| enum_value.word.to_owned()),
        (Value::Text(text), _) => Some(text.to_owned()).filter(|text| !text.is_empty()),
        _ => None,
    }
}

/// Capitalises a description and ends it with a full stop.
fn sentence(meaning: &str) -> Option<String> {
    let first = meaning.chars().next()?;
    let end = if meaning.ends_with('.') { "" } else { "." };
    Some(format!("{}{}{end}", first.to_uppercase(), &meaning[first.len_utf8()..]))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn queue() -> config::DocumentKind {
        config::DocumentKind::from_name("Queue").expect("the Queue kind exists")
    }

    #[test]
    fn range_default_and_description_come_from_the_proto() {
        let fields = child_fields(queue(), &[]);
        let ring = fields
            .iter()
            .find(|field| field.field == "queue.ring_seconds")
            .expect("the field ring_seconds is listed");
        assert_eq!(
            (ring.value.as_deref(), ring.default.as_deref()),
            (Some("1 to 300"), Some("15"))
        );
        assert!(
            ring.meaning.as_ref().is_some_and(|it| it.starts_with("How long an agent's phone"))
        );
        let strategy = fields
            .iter()
            .find(|field| field.field == "queue.strategy")
            .expect("the field strategy is listed");
        assert_eq!(strategy.default.as_deref(), Some("longest-idle"));
    }

    #[test]
    fn nested_fields_are_listed() {
        let names = |path: &[&str]| {
            child_fields(queue(), path).into_iter().map(|field| field.field).collect::<Vec<_>>()
        };
        assert_eq!(
            names(&["sticky"]),
            ["queue.sticky.window_seconds", "queue.sticky.wait_seconds"]
        );
        assert!(
            names(&["overflow"]).contains(&"queue.overflow.after".to_owned()),
            "{:?}",
            names(&["overflow"])
        );
        assert_eq!(names(&["ring_seconds"]), [""; 0]);
    }

    #[test]
    fn lists_and_mappings_are_described_as_such() {
        let value = |field: &str| allowed_values(queue(), &[field]);
        assert_eq!(value("overflow").as_deref(), Some("a list of { after, when, do }"));
        assert_eq!(value("sticky").as_deref(), Some("{ window_seconds, wait_seconds }"));
    }

    #[test]
    fn every_kind_has_fields_and_a_name_first() {
        for kind in config::DocumentKind::user_kinds() {
            let fields = child_fields(kind, &[]);
            assert_eq!(
                fields.first().map(|field| field.field.clone()),
                Some(format!("{}.name", kind.cli_names[0]))
            );
        }
    }
}
