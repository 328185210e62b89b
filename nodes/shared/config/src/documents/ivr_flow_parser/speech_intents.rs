//! Parses and prints the speech recognition settings of an `ask` step: `intents` and `speech`.

use std::collections::BTreeMap;

use api_types::v1::{Question, SpeechIntent};

use super::{
    FLOW_ACTIONS, ivr_flow_printer::with_action, speech_menu_settings::parse_menu_settings,
};
use crate::values::speech_phrases::{PHRASE_ALLOWED, normalise_phrase};
use crate::yaml::{
    parse_diagnostics::{ParseDiagnostics, QuotedInput},
    yaml_builder::{YamlMappingBuilder, YamlOutput},
    yaml_field_reader::YamlFieldReader,
    yaml_tree::{YamlNode, YamlValue},
    yaml_value_readers::{read_entries, read_one_or_more, read_text},
};
use crate::{documents::routing_rules, limits};

/// The intents whose phrases are built in for each language.
const BUILT_IN_INTENTS: [&str; 2] = ["yes", "no"];
const INTENT_ALLOWED: &str = "NAME: { phrases: [WORDS, ...], queue: NAME }, or another action";

/// The normalised phrases of a step, each with the intent or the list that has it.
pub(super) type PhraseOwners = BTreeMap<String, String>;

/// Adds `intents` and `speech` to a question whose other fields have been parsed.
pub(super) fn parse_speech_input(
    question: &mut Question,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let collects_digits = !question.keep.is_empty() || question.marks > 0;
    let mut owners = PhraseOwners::new();
    let path = fields.path_of("intents");
    if let Some(node) = fields.take("intents", diagnostics) {
        if collects_digits {
            let problem = "intents cannot be combined with keep or csat";
            let allowed = "`speech: true` for spoken digits, or a separate step for the intents";
            diagnostics.report(node.line, &path, problem, allowed);
        } else {
            question.intents = parse_intents(node, &path, &mut owners, diagnostics);
        }
    }
    parse_menu_settings(question, &mut owners, fields, diagnostics);
    question.speech = fields.boolean("speech", diagnostics);
    let (problem, allowed) = match question.speech {
        true if question.secret => (
            "speech cannot be combined with secret, because the speech-to-text engine would \
             receive the secret",
            "DTMF input for secrets; remove speech",
        ),
        true if !collects_digits => (
            "the field has no effect because the step collects neither digits nor a score",
            "only with keep or csat; a menu needs only intents",
        ),
        _ => return,
    };
    let line = fields.line_of("speech").unwrap_or_else(|| fields.line());
    diagnostics.report(line, &fields.path_of("speech"), problem, allowed);
}

fn parse_intents(
    node: YamlNode,
    path: &str,
    owners: &mut PhraseOwners,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<SpeechIntent> {
    let (line, errors) = (node.line, diagnostics.errors.len());
    let mut intents = Vec::new();
    for (path, entry) in read_entries(node, path, limits::SPEECH_INTENTS_MAX, diagnostics) {
        if !limits::is_name(&entry.key) {
            diagnostics.report_input(
                entry.line,
                &path,
                &entry.key,
                "is not a valid intent name",
                limits::NAME_ALLOWED,
            );
        }
        intents.extend(parse_intent(entry.key, entry.node, &path, owners, diagnostics));
    }
    if intents.is_empty() && diagnostics.errors.len() == errors {
        diagnostics.report(line, path, "the mapping has no intents", INTENT_ALLOWED);
    }
    intents.sort_by(|one, other| one.name.cmp(&other.name));
    intents
}

fn parse_intent(
    name: String,
    node: YamlNode,
    path: &str,
    owners: &mut PhraseOwners,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Option<SpeechIntent> {
    let (line, errors) = (node.line, diagnostics.errors.len());
    let mut intent = SpeechIntent { name, ..SpeechIntent::default() };
    if let YamlValue::Text(_) = node.value {
        // The intent is a bare action such as `hang-up`.
        intent.action = routing_rules::parse_action(node, path, &FLOW_ACTIONS, diagnostics);
    } else {
        let mut fields = YamlFieldReader::new(node, path, diagnostics)?;
        if let Some(node) = fields.take("phrases", diagnostics) {
            let path = fields.path_of("phrases");
            let (owner, limit) = (format!("intent {}", intent.name), limits::INTENT_PHRASES_MAX);
            intent.phrases = parse_phrases(node, &path, &owner, limit, owners, diagnostics);
        }
        intent.confirm_prompt = fields.name("confirm-prompt", diagnostics);
        intent.always_confirm = fields.boolean("always-confirm", diagnostics);
        if FLOW_ACTIONS.iter().any(|action| fields.has(action)) {
            intent.action = routing_rules::take_action(&mut fields, &FLOW_ACTIONS, diagnostics);
        } else {
            diagnostics.report(line, path, "the intent has no action", FLOW_ACTIONS.join(", "));
        }
        fields.finish(diagnostics);
    }
    if diagnostics.errors.len() > errors {
        return Some(intent);
    }
    let can_be_named = !intent.confirm_prompt.is_empty()
        || intent.phrases.iter().any(|phrase| api_types::is_speakable_name(phrase));
    if intent.phrases.is_empty() && !BUILT_IN_INTENTS.contains(&intent.name.as_str()) {
        let problem = "the intent has no phrases; only `yes` and `no` need none";
        diagnostics.report(line, path, problem, INTENT_ALLOWED);
    } else if intent.always_confirm && !can_be_named {
        let problem = "always-confirm needs a prompt, because the intent has no phrase to read out";
        diagnostics.report(line, path, problem, "confirm-prompt: PROMPT");
    }
    Some(intent)
}

pub(super) fn parse_phrases(
    node: YamlNode,
    path: &str,
    owner: &str,
    limit: usize,
    owners: &mut PhraseOwners,
    diagnostics: &mut ParseDiagnostics<'_>,
) -> Vec<String> {
    let mut phrases = Vec::new();
    for (path, item) in read_one_or_more(node, path, limit, diagnostics) {
        let Some((text, line)) = read_text(item, &path, diagnostics) else { continue };
        let (phrase, words) = (text.trim(), normalise_phrase(&text));
        if !limits::is_line(phrase, limits::PHRASE_CHARS_MAX) || words.is_empty() {
            let problem = format!("{} is not a valid phrase", QuotedInput(&text));
            let allowed = format!(
                "{PHRASE_ALLOWED}, on one line of up to {} characters",
                limits::PHRASE_CHARS_MAX
            );
            diagnostics.report(line, &path, problem, allowed);
        } else if let Some(other) = owners.get(&words) {
            let problem = format!("{} is already a phrase of {other}", QuotedInput(phrase));
            diagnostics.report(line, &path, problem, "each phrase once in a step");
        } else {
            owners.insert(words, owner.to_owned());
            phrases.push(phrase.to_owned());
        }
    }
    phrases
}

pub(super) fn print_intent(intent: &SpeechIntent) -> (String, YamlOutput) {
    let phrases = intent.phrases.iter().map(|phrase| YamlOutput::text(phrase));
    let mapping = YamlMappingBuilder::default().list("phrases", phrases);
    let mapping = intent
        .action
        .iter()
        .fold(mapping, with_action)
        .text("confirm-prompt", &intent.confirm_prompt)
        .boolean("always-confirm", intent.always_confirm);
    (intent.name.clone(), mapping.build())
}
