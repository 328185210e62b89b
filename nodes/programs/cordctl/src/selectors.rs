//! Parses and applies `--selector`. Documents have no labels, so it selects by columns and fields.

use std::str::FromStr;

use serde_json::Value;

use crate::{
    cli_error::CliError,
    object_names::{NamedObjectKind, UnknownNameError},
};

/// Conditions that must all hold.
#[derive(Clone, Debug)]
pub struct Selector(Vec<Requirement>);

#[derive(Clone, Debug)]
struct Requirement {
    field: String,
    value: String,
    is_negated: bool,
}

impl FromStr for Selector {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parse = |term: &str| {
            let (field, value) =
                term.split_once('=').filter(|(field, _)| !field.trim().is_empty())?;
            Some(Requirement {
                field: field.trim_end_matches('!').trim().to_owned(),
                value: value.strip_prefix('=').unwrap_or(value).trim().to_owned(),
                is_negated: field.ends_with('!'),
            })
        };
        let requirements = text.split(',').map(parse).collect::<Option<_>>();
        requirements
            .map(Self)
            .ok_or_else(|| "expected FIELD=VALUE or FIELD!=VALUE, separated by commas".to_owned())
    }
}

impl Selector {
    /// Returns the top-level field of each condition.
    pub(crate) fn fields(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter_map(|it| it.field.split('.').next())
    }

    pub(crate) fn matches(&self, object: &Value) -> bool {
        self.0.iter().all(|it| {
            let path = Vec::from_iter(it.field.split('.'));
            has_value(object, &path, &it.value) != it.is_negated
        })
    }
}

/// A list has a value if one of its items does, and a mapping if it has that name or key. An absent field is empty.
fn has_value(value: &Value, path: &[&str], wanted: &str) -> bool {
    match (value, path) {
        (Value::Array(items), _) if items.is_empty() => wanted.is_empty(),
        (Value::Array(items), _) => items.iter().any(|item| has_value(item, path, wanted)),
        (_, [name, rest @ ..]) => has_value(&value[name], rest, wanted),
        (Value::Object(_), []) if value["name"].is_string() => {
            has_value(&value["name"], path, wanted)
        }
        (Value::Object(fields), []) => fields.contains_key(wanted),
        (Value::Null, []) => wanted.is_empty(),
        (Value::String(text), []) => text.eq_ignore_ascii_case(wanted),
        (Value::Bool(_) | Value::Number(_), []) => {
            serde_json::from_str::<Value>(wanted).is_ok_and(|it| it == *value)
        }
    }
}

pub(crate) fn unknown_field(field: &str, existing: Vec<String>) -> CliError {
    let error = UnknownNameError { kind: NamedObjectKind::Field, name: field.to_owned(), existing };
    CliError::Usage(format!("--selector: {error}"))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn selectors_compare_scalars_lists_and_nested_fields() {
        let agent = json!({
            "team": "north", "calls": 2, "queues": ["sales", { "name": "support" }], "skills": { "french": 3 }, "contacts": [],
        });
        for (selector, is_selected) in [
            ("team=north", true),
            ("team==North, calls=2", true),
            ("team=north,calls!=2", false),
            ("queues=support", true),
            ("queues!=support", false),
            ("skills=french", true),
            ("skills.french=4", false),
            ("title=,contacts=", true),
            ("title!=", false),
        ] {
            let parsed: Selector = selector.parse().expect("it is valid");
            assert_eq!(parsed.matches(&agent), is_selected, "{selector}");
        }
        for invalid in ["", "team", "=north", "team in (north,south)"] {
            assert!(invalid.parse::<Selector>().is_err(), "{invalid}");
        }
    }
}
