//! Parses and prints the settings of an `ask` step that collects a slot: its `type`, its limits
//! and its `choices`.

use std::collections::BTreeSet;

use api_types::DateLimit;
use api_types::v1::{DateRange, Question, SlotChoice, SlotType};
use spoken_values::{Locale, SpokenValue};

use crate::limits;
use crate::values::speech_phrases::{PHRASE_ALLOWED, normalise_phrase};
use crate::yaml::{
    parse_diagnostics::{ParseDiagnostics, QuotedInput},
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{read_items, read_one_or_more, read_text},
};

const DATE_ALLOWED: &str = "a day such as 2027-03-01, today, today+2d or today-18y";
const CHOICES_ALLOWED: &str = "choices: [VALUE, { value: VALUE, synonyms: [WORDS, ...] }, ...]";

/// Adds the slot settings to a question whose `keep` has been parsed.
pub(super) fn parse_slot(
    question: &mut Question,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let errors = diagnostics.errors.len();
    question.slot_type =
        fields.enum_value("type", SlotType::WORDS, diagnostics).unwrap_or_default();
    question.dates = fields.enum_value("dates", DateRange::WORDS, diagnostics).unwrap_or_default();
    question.require_year = fields.boolean("require-year", diagnostics);
    question.day = fields.name("day", diagnostics);
    question.earliest = parse_limit("earliest", question.slot_type(), fields, diagnostics);
    question.latest = parse_limit("latest", question.slot_type(), fields, diagnostics);
    let (path, choices) = (fields.path_of("choices"), fields.take("choices", diagnostics));
    if diagnostics.errors.len() > errors {
        return;
    }

    if let Some(line) = fields.line_of("type").filter(|_| !fields.has("keep")) {
        let problem = "the step does not name the variable that stores the value";
        diagnostics.report(line, &fields.path_of("type"), problem, "keep: VARIABLE");
    }
    if question.slot_type() != SlotType::Date {
        let (reason, allowed) = ("the step collects no date", "only with type: date");
        reject_ineffective(fields, "dates", reason, allowed, diagnostics);
        reject_ineffective(fields, "require-year", reason, allowed, diagnostics);
    }
    if question.slot_type() != SlotType::Time {
        let reason = "the step collects no time";
        reject_ineffective(fields, "day", reason, "only with type: time", diagnostics);
    }
    if let Some(line) = fields.line_of("latest").filter(|_| is_empty_range(question)) {
        let problem = "the step would accept no value";
        diagnostics.report(line, &fields.path_of("latest"), problem, "a value from `earliest` on");
    }

    match (question.slot_type(), choices) {
        (SlotType::Choice, Some(node)) => {
            question.choices = parse_choices(node, &path, diagnostics);
        }
        (SlotType::Choice, None) => {
            diagnostics.report(fields.line(), &path, "the step has no choices", CHOICES_ALLOWED);
        }
        _ => {
            let (reason, allowed) = ("the step collects no choice", "only with type: choice");
            reject_ineffective(fields, "choices", reason, allowed, diagnostics);
        }
    }
}

/// Reads `earliest` or `latest`.
fn parse_limit(
    field: &'static str,
    slot_type: SlotType,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> String {
    let Some((text, line)) = fields.text(field, diagnostics) else { return String::new() };
    let is_stored_form = |format: &str, length: usize| {
        let parsed = SpokenValue::parse(format, &text, &Locale::of_languages(["en", ""]));
        text.len() == length && parsed.is_ok_and(|parsed| parsed.to_string() == text)
    };
    let (is_valid, allowed) = match (slot_type, DateLimit::parse(&text)) {
        (SlotType::Date, Some(DateLimit::Fixed(_))) => (is_stored_form("date", 10), DATE_ALLOWED),
        (SlotType::Date, limit) => (limit.is_some(), DATE_ALLOWED),
        (SlotType::Time, _) => (is_stored_form("time", 5), "a time such as 09:00"),
        _ => (false, "a limit only with type: date or type: time"),
    };
    if !is_valid {
        let problem = format!("{} is not a valid limit", QuotedInput(&text));
        diagnostics.report(line, &fields.path_of(field), problem, allowed);
    }
    text
}

/// Returns true if `latest` is before `earliest` on every day.
fn is_empty_range(question: &Question) -> bool {
    let days = |limit| match limit {
        DateLimit::Fixed(_) => None,
        DateLimit::Days(days) => Some(days),
        DateLimit::Years(years) => Some(years * 365),
    };
    match DateLimit::parse(&question.earliest).zip(DateLimit::parse(&question.latest)) {
        Some((DateLimit::Fixed(earliest), DateLimit::Fixed(latest))) => latest < earliest,
        Some((earliest, latest)) => days(latest).zip(days(earliest)).is_some_and(|it| it.0 < it.1),
        None => false,
    }
}

/// Reports the settings of digits, which a slot cannot have.
pub(super) fn reject_digit_settings(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    fields.take("digits", diagnostics);
    let reason = "the type of the slot decides which keys are valid";
    reject_ineffective(fields, "digits", reason, "only without type", diagnostics);
    if fields.boolean("secret", diagnostics) {
        let line = fields.line_of("secret").unwrap_or_else(|| fields.line());
        let problem = "a slot cannot be secret, because the speech-to-text engine receives its \
            value, and the caller hears it again";
        let allowed = "digits with secret: true; remove type";
        diagnostics.report(line, &fields.path_of("secret"), problem, allowed);
    }
}

fn parse_choices(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<SlotChoice> {
    let (line, errors) = (node.line, diagnostics.errors.len());
    let (mut choices, mut phrases) = (Vec::new(), BTreeSet::new());
    for (path, item) in read_items(node, path, limits::SLOT_CHOICES_MAX, diagnostics) {
        choices.extend(parse_choice(item, &path, &mut phrases, diagnostics));
    }
    if choices.len() < 2 && diagnostics.errors.len() == errors {
        diagnostics.report(line, path, "a caller needs at least two choices", CHOICES_ALLOWED);
    }
    choices
}

fn parse_choice(
    node: YamlNode,
    path: &str,
    phrases: &mut BTreeSet<String>,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<SlotChoice> {
    if let YamlValue::Text(_) = node.value {
        let value = parse_phrase(node, path, phrases, diagnostics)?;
        return Some(SlotChoice { value, ..SlotChoice::default() });
    }
    let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
    let value_path = fields.path_of("value");
    let value = (fields.require("value", limits::LABEL_ALLOWED, diagnostics))
        .and_then(|node| parse_phrase(node, &value_path, phrases, diagnostics));

    let mut synonyms = Vec::new();
    if let Some(node) = fields.take("synonyms", diagnostics) {
        let path = fields.path_of("synonyms");
        for (path, item) in read_one_or_more(node, &path, limits::SYNONYMS_MAX, diagnostics) {
            synonyms.extend(parse_phrase(item, &path, phrases, diagnostics));
        }
    }
    let confirm_prompt = fields.name("confirm-prompt", diagnostics);
    fields.finish(diagnostics);
    Some(SlotChoice { value: value?, synonyms, confirm_prompt })
}

/// Reads a value or a synonym. `phrases` has the normalised forms of the earlier ones.
fn parse_phrase(
    node: YamlNode,
    path: &str,
    phrases: &mut BTreeSet<String>,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<String> {
    let (text, line) = read_text(node, path, diagnostics)?;
    let (phrase, words) = (text.trim(), normalise_phrase(&text));
    if !limits::is_label(phrase) || words.is_empty() {
        let problem = format!("{} is not a valid choice", QuotedInput(&text));
        let allowed = format!("{PHRASE_ALLOWED}, on {}", limits::LABEL_ALLOWED);
        diagnostics.report(line, path, problem, allowed);
        return None;
    }
    if !phrases.insert(words) {
        let problem = format!("{} is already a value or a synonym", QuotedInput(phrase));
        diagnostics.report(line, path, problem, "each value and synonym once in a step");
        return None;
    }
    Some(phrase.to_owned())
}

pub(super) fn print_slot(mapping: YamlMappingBuilder, question: &Question) -> YamlMappingBuilder {
    mapping
        .text("type", question.slot_type().word())
        .text("dates", question.dates().word())
        .boolean("require-year", question.require_year)
        .text("day", &question.day)
        .text("earliest", &question.earliest)
        .text("latest", &question.latest)
        .list("choices", question.choices.iter().map(print_choice))
}

fn print_choice(choice: &SlotChoice) -> YamlOutput {
    if choice.synonyms.is_empty() && choice.confirm_prompt.is_empty() {
        return YamlOutput::text(&choice.value);
    }
    YamlMappingBuilder::default()
        .with("value", YamlOutput::text(&choice.value))
        .list("synonyms", choice.synonyms.iter().map(|synonym| YamlOutput::text(synonym)))
        .text("confirm-prompt", &choice.confirm_prompt)
        .build()
}
