//! Parses the `ask` step of an IVR flow, which collects DTMF input or speech.

use std::collections::BTreeSet;

use api_types::v1::{Document, FlowKey, FlowStep, Question, document, flow_step};
use cluster_version::Feature;

use super::{FLOW_ACTIONS, slot_step, speech_intents::parse_speech_input};
use crate::documents::audio_prompt_yaml::{parse_speech, parse_texts};
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::read_entries,
};
use crate::{documents::routing_rules, limits};

/// The YAML action for an IVR menu key that replays the menu's prompt.
pub(super) const AGAIN: &str = "again";
const DTMF_KEYS: &str = "0123456789*#";
const KEYS_ALLOWED: &str = "0 to 9, \"*\" and \"#\"";

pub(super) fn parse_ask_step(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Question {
    let (ask, keys, otherwise) =
        (fields.path_of("ask"), fields.path_of("keys"), fields.path_of("otherwise"));
    let mut question = Question {
        prompt: fields.take("ask", diagnostics).map(|node| parse_speech(node, &ask, diagnostics)),
        wait_seconds: fields
            .duration("wait", &limits::ASK_SECONDS, diagnostics)
            .unwrap_or_default(),
        tries: fields.integer("tries", &limits::TRIES, diagnostics),
        otherwise: fields.take("otherwise", diagnostics).and_then(|node| {
            routing_rules::parse_action(node, &otherwise, &FLOW_ACTIONS, diagnostics)
        }),
        keep: fields.name("keep", diagnostics),
        ..Question::default()
    };
    (question.csat_from_zero, question.marks) = parse_csat_scale(fields, diagnostics);
    slot_step::parse_slot(&mut question, fields, diagnostics);
    if !question.keep.is_empty() {
        if fields.has("type") {
            slot_step::reject_digit_settings(fields, diagnostics);
        } else {
            (question.digits_min, question.digits_max) = parse_digit_range(fields, diagnostics);
            question.secret = fields.boolean("secret", diagnostics);
        }
        for field in ["keys", "extensions", "csat"] {
            reject_ineffective(
                fields,
                field,
                "the step collects digits for keep",
                "only without keep",
                diagnostics,
            );
        }
    }
    question.extensions = fields.integer("extensions", &limits::EXTENSION_DIGITS, diagnostics);
    parse_speech_input(&mut question, fields, diagnostics);
    parse_dialogue_settings(&mut question, fields, diagnostics);
    match fields.take("keys", diagnostics) {
        Some(node) => question.keys = parse_menu_keys(node, &keys, diagnostics),
        None if fields.has("intents") || fields.has("type") => {}
        None if question.keep.is_empty() && question.marks == 0 && question.extensions == 0 => {
            let line = fields.line();
            diagnostics.report(
                line,
                &keys,
                "the IVR flow's `ask` step does not say which DTMF input to collect",
                "keys, intents, keep, csat or extensions",
            );
        }
        None => {}
    }
    parse_buttons(&mut question.keys, fields, diagnostics);
    question
}

/// Gives the keys of a menu the texts of their buttons.
fn parse_buttons(
    keys: &mut [FlowKey],
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let Some(node) = fields.take("buttons", diagnostics) else { return };
    let mut seen = BTreeSet::new();
    for (path, entry) in
        read_entries(node, &fields.path_of("buttons"), DTMF_KEYS.len(), diagnostics)
    {
        let texts = parse_texts(entry.node, &path, limits::BUTTON_CHARS_MAX, diagnostics);
        if !texts.iter().all(|it| seen.insert((it.language.clone(), it.text.to_lowercase()))) {
            diagnostics.report(
                entry.line,
                &path,
                "another button has the same text",
                "a text for each key",
            );
        }
        match keys.iter_mut().find(|it| it.key == entry.key) {
            Some(key) => key.button = texts,
            None => {
                diagnostics.report(entry.line, &path, "the menu has no such key", "a key of `keys`")
            }
        }
    }
}

/// Adds `always-confirm` and `keypad-prompt`, which need a step that accepts speech.
fn parse_dialogue_settings(
    question: &mut Question,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    question.always_confirm = fields.boolean("always-confirm", diagnostics);
    if question.always_confirm && (!question.speech || fields.has("type")) {
        let reason = "the step accepts no spoken digits";
        let allowed = "with speech: true, or in an intent; a slot is always confirmed";
        reject_ineffective(fields, "always-confirm", reason, allowed, diagnostics);
    }
    question.keypad_prompt = fields.name("keypad-prompt", diagnostics);
    if !question.speech && !fields.has("type") && !fields.has("intents") {
        let (reason, allowed) = ("the step accepts only keys", "only with type, speech or intents");
        reject_ineffective(fields, "keypad-prompt", reason, allowed, diagnostics);
    }
}

/// Parses a CSAT scale, such as `5`, `1-5` or `0-10`. Returns whether it starts at 0, and its
/// highest score, which is 0 if the step asks for no score.
fn parse_csat_scale(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> (bool, u32) {
    let path = fields.path_of("csat");
    let Some((text, line)) = fields.text("csat", diagnostics) else { return (false, 0) };
    let (lowest, highest) = text.split_once('-').unwrap_or(("1", &text));
    match (lowest.trim(), highest.trim().parse::<u32>()) {
        (lowest @ ("0" | "1"), Ok(highest)) if limits::CSAT_SCALE.contains(&highest) => {
            (lowest == "0", highest)
        }
        _ => {
            let (least, most) = (limits::CSAT_SCALE.start(), limits::CSAT_SCALE.end());
            diagnostics.report_input(
                line,
                &path,
                &text,
                "is not a valid CSAT scale",
                format_args!("a highest score from {least} to {most}, or a range such as 0-10"),
            );
            (false, *least)
        }
    }
}

/// Returns the path of the first CSAT scale with two-digit scores, and the cluster version that it
/// needs, if `cluster_version` is lower.
pub(crate) fn unsupported_csat_scale(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let Some(document::Kind::Flow(flow)) = &document.kind else { return None };
    let has_two_digits =
        |step: &FlowStep| matches!(&step.kind, Some(flow_step::Kind::Ask(ask)) if ask.marks > 9);
    let at = flow.steps.iter().position(has_two_digits)?;
    (!Feature::DtmfRules.is_enabled(cluster_version))
        .then(|| (format!("steps[{at}].csat"), Feature::DtmfRules.since()))
}

/// Parses the number of digits to collect, such as `4` or `4-6`.
fn parse_digit_range(
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> (u32, u32) {
    let path = fields.path_of("digits");
    let Some((text, line)) = fields.text("digits", diagnostics) else {
        return (1, *limits::ANSWER_DIGITS.end());
    };
    let (min, max) = text.split_once('-').unwrap_or((&text, &text));
    let number = |text: &str| {
        text.trim().parse::<u32>().ok().filter(|digits| limits::ANSWER_DIGITS.contains(digits))
    };
    match (number(min), number(max)) {
        (Some(min), Some(max)) if min <= max => (min, max),
        _ => {
            let allowed =
                format_args!("1 to {}, or a range such as 4-6", limits::ANSWER_DIGITS.end())
                    .to_string();
            diagnostics.report_input(
                line,
                &path,
                &text,
                "is not a valid number of digits",
                allowed,
            );
            (1, 1)
        }
    }
}

fn parse_menu_keys(
    node: YamlNode,
    path: &str,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<FlowKey> {
    let mut found: Vec<FlowKey> = Vec::new();
    for (path, entry) in read_entries(node, path, DTMF_KEYS.len(), diagnostics) {
        let key = entry.key;
        if key.len() != 1 || !DTMF_KEYS.contains(&key) {
            diagnostics.report_input(entry.line, &path, &key, "is not a DTMF key", KEYS_ALLOWED);
            continue;
        }
        let again = matches!(&entry.node.value, YamlValue::Text(word) if word == AGAIN);
        let action = if again {
            None
        } else {
            routing_rules::parse_action(entry.node, &path, &FLOW_ACTIONS, diagnostics)
        };
        if again || action.is_some() {
            found.push(FlowKey { key, again, action, button: Vec::new() });
        }
    }
    found.sort_by(|one, other| one.key.cmp(&other.key));
    found
}
