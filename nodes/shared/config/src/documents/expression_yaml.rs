//! Parses and prints the expressions of conditions, values and destinations, which are written as
//! `{ expr: SOURCE }`.

use api_types::v1::{ComputedTarget, ComputedTargetKind, ScheduledCallback, action};
use expressions::{Expression, Purpose};

use super::number_patterns::parse_number_patterns;
use crate::limits;
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::{YamlMappingBuilder, YamlOutput, print_texts},
    yaml_field_reader::YamlFieldReader,
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::read_text,
};

/// Takes the field `expr` from a mapping. Returns an empty text if it is absent.
pub(crate) fn take_expression(
    fields: &mut YamlFieldReader,
    purpose: Purpose,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    let Some((source, line)) = fields.text("expr", diagnostics) else { return String::new() };
    let source = source.trim();
    match Expression::parse(source).and_then(|it| it.check(purpose, &|_| None)) {
        Ok(()) => source.to_owned(),
        Err(error) => {
            diagnostics.report(line, &fields.path_of("expr"), error, "");
            String::new()
        }
    }
}

/// Returns true if a value is written as a mapping, and so as an expression instead of a constant.
pub(crate) fn is_computed(node: &YamlNode) -> bool {
    matches!(node.value, YamlValue::Map(_))
}

pub(crate) fn parse_computed_value(
    node: YamlNode,
    path: &str,
    purpose: Purpose,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    let Some(mut fields) = YamlFieldReader::new(node, path, diagnostics) else {
        return String::new();
    };
    fields.check_required("expr", "a constant, or { expr: EXPRESSION }", diagnostics);
    let source = take_expression(&mut fields, purpose, diagnostics);
    fields.finish(diagnostics);
    source
}

/// Returns what the destination with this YAML key names, if an expression can name it.
pub(crate) fn computed_kind(key: &str) -> Option<ComputedTargetKind> {
    let word = ComputedTargetKind::WORDS.iter().find(|it| it.word == key)?;
    ComputedTargetKind::try_from(word.value).ok()
}

pub(crate) fn parse_computed_target(
    kind: ComputedTargetKind,
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<ComputedTarget> {
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    fields.check_required("expr", "a name, or { expr: EXPRESSION }", diagnostics);
    let expr = take_expression(&mut fields, Purpose::Name, diagnostics);

    let mut allow = Vec::new();
    if kind == ComputedTargetKind::Number
        && let Some(node) = fields.take("allow", diagnostics)
    {
        let line = node.line;
        let path = fields.path_of("allow");
        allow = parse_number_patterns(node, &path, limits::ALLOWED_NUMBERS_MAX, diagnostics);
        for pattern in allow.iter().filter(|it| !is_e164_pattern(it)) {
            let allowed = "a number such as +4930555123, or a prefix such as +4930*";
            diagnostics.report_input(line, &path, pattern, "is not in E.164 format", allowed);
        }
    }

    fields.finish(diagnostics);
    Some(ComputedTarget { kind: kind.into(), expr, allow })
}

/// Parses `callback: { queue: NAME, number: ..., at: ... }`.
pub(crate) fn parse_scheduled_callback(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<action::Kind> {
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    let queue = fields.required_name("queue", "the name of a queue", diagnostics);
    let mut callback = ScheduledCallback { queue, ..ScheduledCallback::default() };

    let path = fields.path_of("number");
    match fields.take("number", diagnostics) {
        Some(node) if is_computed(&node) => {
            let line = node.line;
            callback.number =
                parse_computed_target(ComputedTargetKind::Number, node, &path, diagnostics);
            if callback.number.as_ref().is_some_and(|it| it.allow.is_empty()) {
                let allowed = "the numbers that may be called back, such as allow: \"+49*\"";
                diagnostics.report(line, &path, "the number has no `allow` list", allowed);
            }
        }
        Some(node) => {
            let allowed = "{ expr: vars.NAME, allow: [PREFIX*] }";
            diagnostics.report(node.line, &path, "the number must be an expression", allowed);
        }
        None => {}
    }

    let path = fields.path_of("at");
    match fields.take("at", diagnostics) {
        Some(node) if is_computed(&node) => {
            callback.at_expr = parse_computed_value(node, &path, Purpose::Name, diagnostics);
        }
        Some(node) => {
            let (text, line) = read_text(node, &path, diagnostics)?;
            if api_types::parse_callback_time(&text).is_none() {
                let allowed = "17:30, 2031-12-24 17:30, or { expr: EXPRESSION }";
                diagnostics.report_input(line, &path, &text, "is not a time", allowed);
            }
            callback.at = text;
        }
        None => {}
    }

    fields.finish(diagnostics);
    Some(match (&callback.number, &*callback.at, &*callback.at_expr) {
        (None, "", "") => action::Kind::CallBack(callback.queue),
        _ => action::Kind::ScheduledCallback(callback),
    })
}

fn is_e164_pattern(pattern: &str) -> bool {
    let digits = pattern.strip_suffix('*').unwrap_or(pattern).strip_prefix('+');
    digits.is_some_and(|it| !it.is_empty() && it.bytes().all(|byte| byte.is_ascii_digit()))
}

pub(crate) fn print_computed_value(source: &str) -> YamlOutput {
    YamlMappingBuilder::default().text("expr", source).build()
}

pub(crate) fn print_computed_target(target: &ComputedTarget) -> YamlOutput {
    let mapping = YamlMappingBuilder::default().text("expr", &target.expr);
    mapping.list("allow", print_texts(&target.allow)).build()
}

pub(crate) fn print_scheduled_callback(callback: &ScheduledCallback) -> YamlOutput {
    let mut mapping = YamlMappingBuilder::default().text("queue", &callback.queue);
    if let Some(number) = &callback.number {
        mapping = mapping.with("number", print_computed_target(number));
    }
    let is_computed = !callback.at_expr.is_empty();
    mapping
        .text("at", &callback.at)
        .with_if("at", is_computed, || print_computed_value(&callback.at_expr))
        .build()
}
