//! Parses, prints and limits the settings that apply to all intents of a speech menu: its
//! out-of-scope examples and its thresholds.

use api_types::v1::{Document, FlowStep, Question, document, flow_step};
use cluster_version::Feature;

use super::speech_intents::{PhraseOwners, parse_phrases};
use crate::limits;
use crate::yaml::{
    parse_diagnostics::ParseDiagnostics,
    yaml_builder::{YamlMappingBuilder, print_texts},
    yaml_field_reader::{YamlFieldReader, reject_ineffective},
};

const OUT_OF_SCOPE: &str = "out-of-scope";
const CONFIRM_THRESHOLD: &str = "confirm-threshold";
const ROUTE_THRESHOLD: &str = "route-threshold";
const ROUTE_MARGIN: &str = "route-margin";

/// The limits before [`Feature::ExampleSentences`].
const FORMER_PHRASE_CHARS_MAX: usize = 64;
const FORMER_INTENT_PHRASES_MAX: usize = 50;
const FORMER_STEP_PHRASES_MAX: usize = 300;

/// Adds the settings to a question whose intents, with the phrases in `owners`, have been parsed.
pub(super) fn parse_menu_settings(
    question: &mut Question,
    owners: &mut PhraseOwners,
    fields: &mut YamlFieldReader,
    diagnostics: &mut ParseDiagnostics<'_>,
) {
    let path = fields.path_of(OUT_OF_SCOPE);
    if let Some(node) = fields.take(OUT_OF_SCOPE, diagnostics) {
        let limit = limits::OUT_OF_SCOPE_MAX;
        question.out_of_scope =
            parse_phrases(node, &path, OUT_OF_SCOPE, limit, owners, diagnostics);
    }
    let scores = &limits::CONFIDENCE_SCORE;
    question.confirm_threshold = fields.integer(CONFIRM_THRESHOLD, scores, diagnostics);
    question.route_threshold = fields.integer(ROUTE_THRESHOLD, scores, diagnostics);
    question.route_margin = fields.integer(ROUTE_MARGIN, scores, diagnostics);

    let Some(intents_line) = fields.line_of("intents") else {
        for field in [OUT_OF_SCOPE, CONFIRM_THRESHOLD, ROUTE_THRESHOLD, ROUTE_MARGIN] {
            let reason = "the step has no intents";
            reject_ineffective(fields, field, reason, "only with intents", diagnostics);
        }
        return;
    };
    let (confirm, route) = (question.confirm_threshold, question.route_threshold);
    if route != 0 && confirm > route {
        let line = fields.line_of(CONFIRM_THRESHOLD).unwrap_or(intents_line);
        let problem = format!("{confirm} is above the route-threshold of {route}");
        let allowed =
            "at most route-threshold, because a routed intent must also be good enough to offer";
        diagnostics.report(line, &fields.path_of(CONFIRM_THRESHOLD), problem, allowed);
    }

    let (count, bytes) =
        (phrases(question).count(), phrases(question).map(String::len).sum::<usize>());
    let (problem, most) = if count > limits::STEP_PHRASES_MAX {
        (format!("the step has {count} phrases"), limits::STEP_PHRASES_MAX.to_string())
    } else if bytes > limits::STEP_PHRASE_BYTES_MAX {
        let problem = format!("the step's phrases have {} KiB", bytes.div_ceil(1024));
        (problem, format!("{} KiB", limits::STEP_PHRASE_BYTES_MAX / 1024))
    } else {
        return;
    };
    let allowed = format!("at most {most} in all intents together, including {OUT_OF_SCOPE}");
    diagnostics.report(intents_line, &fields.path_of("intents"), problem, allowed);
}

pub(super) fn print_menu_settings(
    mapping: YamlMappingBuilder,
    question: &Question,
) -> YamlMappingBuilder {
    mapping
        .list(OUT_OF_SCOPE, print_texts(&question.out_of_scope))
        .number(CONFIRM_THRESHOLD, question.confirm_threshold)
        .number(ROUTE_THRESHOLD, question.route_threshold)
        .number(ROUTE_MARGIN, question.route_margin)
}

/// Returns the path of the first speech menu that exceeds the former limits, and the cluster version
/// that it needs, if `cluster_version` is lower. An older node could not apply such a menu again.
pub(crate) fn unsupported_phrases(
    document: &Document,
    cluster_version: u32,
) -> Option<(String, u32)> {
    let Some(document::Kind::Flow(flow)) = &document.kind else { return None };
    let is_large = |step: &FlowStep| {
        let Some(flow_step::Kind::Ask(question)) = &step.kind else { return false };
        phrases(question).count() > FORMER_STEP_PHRASES_MAX
            || phrases(question).any(|it| it.chars().count() > FORMER_PHRASE_CHARS_MAX)
            || question.intents.iter().any(|it| it.phrases.len() > FORMER_INTENT_PHRASES_MAX)
    };
    let at = flow.steps.iter().position(is_large)?;
    let feature = Feature::ExampleSentences;
    (!feature.is_enabled(cluster_version))
        .then(|| (format!("steps[{at}].intents"), feature.since()))
}

fn phrases(question: &Question) -> impl Iterator<Item = &String> {
    question.intents.iter().flat_map(|intent| &intent.phrases).chain(&question.out_of_scope)
}
