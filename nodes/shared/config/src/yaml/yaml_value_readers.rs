//! Converts single YAML nodes to text, numbers, names, lists and mappings. This module is
//! independent of document kinds.

use std::{collections::BTreeSet, ops::RangeInclusive};

use api_types::EnumValue;

use super::{
    parse_diagnostics::{ParseDiagnostics, path_segment},
    yaml_tree::{YamlEntry, YamlNode, YamlValue},
};
use crate::{
    limits::{LABEL_ALLOWED, NAME_ALLOWED, NUMBER_ALLOWED, is_label, is_name, is_phone_number},
    values::time_syntax,
};

/// Reads a scalar as text and returns it with its line.
pub(crate) fn read_text(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<(String, u32)> {
    match node.value {
        YamlValue::Text(text) => Some((text, node.line)),
        YamlValue::Invalid => None,
        other @ (YamlValue::Null | YamlValue::List(_) | YamlValue::Map(_)) => {
            diagnostics.report(
                node.line,
                path,
                format_args!("expected a single value, found {}", other.type_description()),
                "",
            );
            None
        }
    }
}

/// Reads an enum value by its YAML name.
pub(crate) fn read_enum(
    node: YamlNode,
    path: &str,
    enum_values: &[EnumValue],
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<i32> {
    let (text, line) = read_text(node, path, diagnostics)?;
    let known = enum_values.iter().find(|known| known.word == text);
    if known.is_none() {
        let allowed: Vec<_> = enum_values.iter().map(|known| known.word).collect();
        diagnostics.report_unknown_value(line, path, &text, allowed.join(", "));
    }
    known.map(|known| known.value)
}

/// Reads an integer within a range.
pub(crate) fn read_integer(
    node: YamlNode,
    path: &str,
    range: &RangeInclusive<u32>,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<u32> {
    let (text, line) = read_text(node, path, diagnostics)?;
    match text.parse::<u32>() {
        Ok(number) if range.contains(&number) => Some(number),
        parsed => {
            let problem = if parsed.is_ok() || is_integer(&text) {
                "is out of range"
            } else {
                "is not a whole number"
            };
            let allowed = format_args!("{} to {}", range.start(), range.end()).to_string();
            diagnostics.report_input(line, path, &text, problem, allowed);
            None
        }
    }
}

/// Reads a duration within a range, in seconds.
pub(crate) fn read_duration(
    node: YamlNode,
    path: &str,
    range: &RangeInclusive<u32>,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<u32> {
    let (text, line) = read_text(node, path, diagnostics)?;
    let problem = match time_syntax::parse_duration(&text) {
        Some(seconds) if range.contains(&seconds) => return Some(seconds),
        Some(_) => "is out of range",
        None => "is not a duration",
    };
    let allowed = format_args!(
        "{} to {}, such as 30s, 5m or 1h30m",
        time_syntax::DisplayDuration(*range.start()),
        time_syntax::DisplayDuration(*range.end())
    )
    .to_string();
    diagnostics.report_input(line, path, &text, problem, allowed);
    None
}

/// Reads the name of a document or a prompt.
pub(crate) fn read_name(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<String> {
    let (text, line) = read_text(node, path, diagnostics)?;
    if is_name(&text) {
        return Some(text);
    }
    diagnostics.report_input(line, path, &text, "is not a valid name", NAME_ALLOWED);
    None
}

/// Reads a disposition or a break reason, without the spaces around it.
pub(crate) fn read_label(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<String> {
    let (text, line) = read_text(node, path, diagnostics)?;
    if is_label(text.trim()) {
        return Some(text.trim().to_owned());
    }
    diagnostics.report_input(line, path, &text, "is not a valid label", LABEL_ALLOWED);
    None
}

/// Reads a phone number and removes its formatting spaces.
pub(crate) fn read_phone_number(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<String> {
    let (text, line) = read_text(node, path, diagnostics)?;
    let number = api_types::strip_formatting(&text);
    if is_phone_number(&number) {
        return Some(number);
    }
    diagnostics.report_input(line, path, &text, "is not a valid phone number", NUMBER_ALLOWED);
    None
}

/// Reads a list and returns each item with its path. A list over the limit yields one error and no
/// items.
pub(crate) fn read_items(
    node: YamlNode,
    path: &str,
    limit: usize,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<(String, YamlNode)> {
    let line = node.line;
    let items = read_list(node, path, diagnostics);
    if items.len() > limit {
        diagnostics.report(
            line,
            path,
            format_args!("the list or mapping has too many entries: {}", items.len()),
            format_args!("up to {limit}"),
        );
        return Vec::new();
    }
    let items =
        items.into_iter().enumerate().map(|(index, node)| (format!("{path}[{index}]"), node));
    items.inspect(|(path, node)| diagnostics.lines.push((path.clone().into(), node.line))).collect()
}

/// Like `read_items`, but also accepts a single item without brackets.
pub(crate) fn read_one_or_more(
    node: YamlNode,
    path: &str,
    limit: usize,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<(String, YamlNode)> {
    match node.value {
        YamlValue::List(_) => read_items(node, path, limit, diagnostics),
        YamlValue::Invalid => Vec::new(),
        YamlValue::Null | YamlValue::Text(_) | YamlValue::Map(_) => vec![(path.to_owned(), node)],
    }
}

/// Reads a mapping, and returns the first entry of each key and the duplicates. If `node` is not a
/// mapping, the error shows `example` as the allowed syntax.
pub(super) fn read_mapping(
    node: YamlNode,
    path: &str,
    example: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<(Vec<YamlEntry>, Vec<YamlEntry>)> {
    match node.value {
        YamlValue::Map(entries) => {
            let mut seen = BTreeSet::new();
            Some(entries.into_iter().partition(|entry| seen.insert(entry.key.clone())))
        }
        YamlValue::Invalid => None,
        other @ (YamlValue::Null | YamlValue::Text(_) | YamlValue::List(_)) => {
            let message = format_args!("expected a mapping, found {}", other.type_description());
            diagnostics.report(node.line, path, message, example);
            None
        }
    }
}

/// Reads a mapping with arbitrary keys and returns each entry with its path. For a duplicate key,
/// the first value is used.
pub(crate) fn read_entries(
    node: YamlNode,
    path: &str,
    limit: usize,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<(String, YamlEntry)> {
    let line = node.line;
    let (entries, duplicates) = read_mapping(node, path, "", diagnostics).unwrap_or_default();
    let path_of = |entry: &YamlEntry| format!("{path}.{}", path_segment(&entry.key));
    for entry in &duplicates {
        diagnostics.report(entry.line, &path_of(entry), "duplicate key", "each key once");
    }
    if entries.len() > limit {
        let message = format!("the list or mapping has too many entries: {}", entries.len());
        diagnostics.report(line, path, message, format_args!("up to {limit}"));
        return Vec::new();
    }

    let mut result = Vec::new();
    for mut entry in entries {
        let path = path_of(&entry);
        diagnostics.lines.push((path.clone().into(), entry.line));
        if matches!(entry.node.value, YamlValue::Null) {
            diagnostics.report(
                entry.line,
                &path,
                "the field has no value",
                "a value; omit the field to use its default",
            );
            entry.node.value = YamlValue::Invalid;
        }
        result.push((path, entry));
    }
    result
}

/// Reads a bare word or a mapping with one key, such as `hang-up` or `{ move-to: sales }`. A bare
/// word gets a null value.
pub(crate) fn read_single_entry(
    node: YamlNode,
    path: &str,
    allowed: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<(String, YamlEntry)> {
    let line = node.line;
    if let YamlValue::Text(word) = node.value {
        let path = format!("{path}.{}", path_segment(&word));
        diagnostics.lines.push((path.clone().into(), line));
        return Some((
            path,
            YamlEntry { key: word, line, node: YamlNode { line, value: YamlValue::Null } },
        ));
    }
    let is_invalid = matches!(node.value, YamlValue::Invalid);
    if let YamlValue::List(_) | YamlValue::Null = node.value {
        diagnostics.report(
            line,
            path,
            format_args!(
                "expected an action name or a mapping with one YAML key, found {}",
                node.value.type_description()
            ),
            allowed,
        );
        return None;
    }
    let mut entries = read_entries(node, path, usize::MAX, diagnostics);
    if entries.len() != 1 {
        if !is_invalid {
            diagnostics.report(
                line,
                path,
                format_args!("expected exactly one YAML key, found {}", entries.len()),
                allowed,
            );
        }
        return None;
    }
    entries.pop()
}

/// Reads the items of a list.
fn read_list(node: YamlNode, path: &str, diagnostics: &mut ParseDiagnostics<'_>) -> Vec<YamlNode> {
    match node.value {
        YamlValue::List(items) => items,
        YamlValue::Invalid => Vec::new(),
        other @ (YamlValue::Null | YamlValue::Text(_) | YamlValue::Map(_)) => {
            diagnostics.report(
                node.line,
                path,
                format_args!("expected a list, found {}", other.type_description()),
                "",
            );
            Vec::new()
        }
    }
}

impl YamlValue {
    fn type_description(&self) -> &'static str {
        match self {
            Self::Null => "no value",
            Self::Text(_) => "a single value",
            Self::List(_) => "a list",
            Self::Map(_) => "a mapping",
            Self::Invalid => "an unreadable value",
        }
    }
}

fn is_integer(text: &str) -> bool {
    let digits = text.strip_prefix('-').unwrap_or(text);
    !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// The accepted spellings of boolean values.
pub(crate) const BOOLEAN_VALUES: &[EnumValue] = &[
    EnumValue { word: "true", value: 1, since: 0 },
    EnumValue { word: "false", value: 0, since: 0 },
    EnumValue { word: "yes", value: 1, since: 0 },
    EnumValue { word: "no", value: 0, since: 0 },
];
