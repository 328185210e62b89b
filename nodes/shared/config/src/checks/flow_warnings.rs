//! Warns about flows and prompts that are valid, but would not do what their author meant.

use std::collections::{BTreeMap, BTreeSet};

use api_types::trunk_variables::{CALLER_ATTESTATION, CALLER_VERIFICATION, EMERGENCY_CALL};
use api_types::v1::{
    Action, Condition, Document, DocumentError, Flow, FlowStep, Target, action, document::Kind,
    flow_step::Kind as StepKind, target,
};

use super::{ivr_extension_checks::documents, pending_change::PendingConfigChange};
use crate::limits;
use crate::model::{
    document_references::{conditions_of, expressions_of, references},
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};
use crate::yaml::parse_diagnostics::{QuotedInput, path_segment};

/// The variables that Cordboard itself sets.
const BUILT_IN_VARIABLES: [&str; 7] = [
    "caller-name",
    "forwarded-from",
    "speech-intent",
    "speech-text",
    CALLER_ATTESTATION,
    CALLER_VERIFICATION,
    EMERGENCY_CALL,
];
/// What URLs and expressions can read of a call, although it is not a variable.
const CALL_FIELDS: [&str; 3] = ["caller", "number", "call_id"];

pub(crate) fn find_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut settable = BTreeMap::new();
    let mut warnings = Vec::new();
    for parsed in change.incoming {
        let tenant = parsed.document.tenant.as_str();
        let mut reads = variables_read(&parsed.document);
        if !reads.is_empty() && !is_campaign_flow(&change.after, parsed) {
            let known =
                settable.entry(tenant).or_insert_with(|| variables_set(&change.after, tenant));
            reads.retain(|name, _| !known.contains(name.as_str()));
            warnings.extend(reads.iter().map(|(name, field)| unset_warning(parsed, name, field)));
        }

        for (field, when) in conditions_of(&parsed.document) {
            warnings.extend(comparison_warning(parsed, &field, when));
        }
        match &parsed.document.kind {
            Some(Kind::Flow(flow)) => {
                warnings.extend(placeholder_warnings(parsed, flow));
                warnings.extend(voicemail_warnings(parsed, flow));
                warnings.extend(silent_callback_warning(parsed, flow));
                warnings.extend(else_warning(&change.after, parsed, flow));
                for (index, step) in flow.steps.iter().enumerate() {
                    let mut texts = step.speech_parts().iter().flat_map(|part| &part.text);
                    let field = format!("steps[{index}]");
                    warnings.extend(texts.find_map(|it| text_warning(parsed, &field, &it.text)));
                }
            }
            Some(Kind::Prompt(prompt)) => {
                warnings
                    .extend(prompt.wordings.iter().find_map(|it| markup_warning(parsed, &it.text)));
            }
            _ => {}
        }
    }
    warnings
}

/// Returns the variables that a document reads, each with a field that does so.
fn variables_read(document: &Document) -> BTreeMap<String, String> {
    let mut reads = BTreeMap::new();
    let mut add = |name: &str, field: &str| {
        _ = reads.entry(name.to_owned()).or_insert_with(|| field.to_owned())
    };
    for used in expressions_of(document) {
        used.expression.reads().variables.iter().for_each(|name| add(name, &used.field));
    }
    for (field, when) in conditions_of(document) {
        when.kept.iter().for_each(|test| add(&test.name, &format!("{field}.kept")));
    }

    let steps = if let Some(Kind::Flow(flow)) = &document.kind { &flow.steps[..] } else { &[] };
    for (index, step) in steps.iter().enumerate() {
        let field = format!("steps[{index}]");
        if let Some(StepKind::Ask(question)) = &step.kind
            && !question.day.is_empty()
        {
            add(&question.day, &format!("{field}.day"));
        }
        if let Some(StepKind::LookUp(lookup)) = &step.kind {
            let names = placeholders(&lookup.url).filter(|name| !CALL_FIELDS.contains(name));
            names.for_each(|name| add(name, &field));
        }
        for part in step.speech_parts() {
            let is_variable =
                |name: &&str| part.text.is_empty() || !["caller", "number"].contains(name);
            part.variables().filter(is_variable).for_each(|name| add(name, &field));
        }
    }
    reads
}

/// Returns the variables that Cordboard, a trunk or one of the tenant's flows can set.
fn variables_set<'a>(store: &'a DocumentStore, tenant: &'a str) -> BTreeSet<&'a str> {
    let mut names = BTreeSet::from(BUILT_IN_VARIABLES);
    for document in documents(store, "Flow", tenant).chain(documents(store, "Trunk", "")) {
        let steps = match &document.kind {
            Some(Kind::Flow(flow)) => &flow.steps[..],
            Some(Kind::Trunk(trunk)) => {
                names.extend(trunk.accept_headers.iter().map(|it| it.value.as_str()));
                continue;
            }
            _ => continue,
        };
        for step in steps {
            match &step.kind {
                Some(StepKind::Ask(question)) => _ = names.insert(&question.keep),
                Some(StepKind::LookUp(it)) => {
                    names.extend(it.keep.iter().map(|it| it.name.as_str()))
                }
                Some(StepKind::Robot(bot)) => names.extend(bot.keep.iter().map(String::as_str)),
                Some(StepKind::Set(set)) => {
                    names.extend(
                        set.data.iter().chain(&set.computed_data).map(|it| it.name.as_str()),
                    );
                }
                _ => {}
            }
        }
    }
    names
}

/// Returns true if a campaign runs this flow, and so gives it the columns of a contact list.
fn is_campaign_flow(store: &DocumentStore, parsed: &ParsedDocument) -> bool {
    parsed.key.kind.name == "Flow"
        && documents(store, "Campaign", &parsed.document.tenant)
            .any(|it| matches!(&it.kind, Some(Kind::Campaign(it)) if it.flow == parsed.key.name))
}

fn unset_warning(parsed: &ParsedDocument, name: &str, field: &str) -> DocumentError {
    let message = format!("no flow or trunk sets the variable {}", QuotedInput(name));
    let allowed = match CALL_FIELDS.contains(&name) {
        true => format!("the call's own field, as in expr: \"{name}.startsWith('+1')\""),
        false => "a variable that a step sets, unless the API or a contact list sets it".to_owned(),
    };
    field_error(parsed, field, message, allowed)
}

fn comparison_warning(
    parsed: &ParsedDocument,
    field: &str,
    when: &Condition,
) -> Option<DocumentError> {
    let mut patterns = when.kept.iter().flat_map(|test| &test.values);
    let pattern = patterns.find(|it| it.starts_with(['<', '>', '=']) || it.starts_with("!="))?;
    let message = format!("{} is compared as text, and is not an operator", QuotedInput(pattern));
    let allowed = "an expression, such as expr: \"int(vars.balance) > 100\"";
    Some(field_error(parsed, &format!("{field}.kept"), message, allowed))
}

fn placeholder_warnings(parsed: &ParsedDocument, flow: &Flow) -> Vec<DocumentError> {
    let mut warnings = Vec::new();
    for (index, step) in flow.steps.iter().enumerate() {
        let Some(StepKind::Set(set)) = &step.kind else { continue };
        for variable in &set.data {
            let Some(name) = placeholders(&variable.value).next() else { continue };
            let field = format!("steps[{index}].set.data.{}", path_segment(&variable.name));
            let message = format!("{{{name}}} is stored as it is written, and is not replaced");
            let allowed = "an expression, such as { expr: \"'Tashkent ' + caller\" }";
            warnings.push(field_error(parsed, &field, message, allowed));
        }
    }
    warnings
}

fn markup_warning(parsed: &ParsedDocument, text: &str) -> Option<DocumentError> {
    let Some(name) = placeholders(text).next() else { return ssml_warning(parsed, "text", text) };
    let message = format!("{{{name}}} is not replaced in a prompt's text");
    let allowed = format!("a step such as say: {{ text: \"Hello, {{{name}}}.\" }}");
    Some(field_error(parsed, "text", message, allowed))
}

fn text_warning(parsed: &ParsedDocument, field: &str, text: &str) -> Option<DocumentError> {
    let message = "callers may hear the outer braces of {{NAME}}";
    let doubled = text.contains("{{").then(|| field_error(parsed, field, message, "{NAME}"));
    doubled.or_else(|| ssml_warning(parsed, field, text))
}

fn silent_callback_warning(parsed: &ParsedDocument, flow: &Flow) -> Option<DocumentError> {
    let is_silent = |index: &usize| {
        let previous = index.checked_sub(1).and_then(|it| flow.steps[it].kind.as_ref());
        matches!(
            &flow.steps[*index].kind,
            Some(StepKind::Act(Action { kind: Some(action::Kind::ScheduledCallback(_)) }))
        ) && !matches!(previous, Some(StepKind::Say(_)))
    };
    let index = (0..flow.steps.len()).find(is_silent)?;
    let message = "the step ends the call without telling the caller about the callback";
    Some(field_error(
        parsed,
        &format!("steps[{index}]"),
        message,
        "`say: callback-taken` before it",
    ))
}

/// Warns about a last step whose `otherwise` seems to be meant for a false condition.
fn else_warning(
    store: &DocumentStore,
    parsed: &ParsedDocument,
    flow: &Flow,
) -> Option<DocumentError> {
    let last = flow.steps.last().filter(|it| it.when.is_some() && it.otherwise.is_some())?;
    let continues_elsewhere = |kind: &str, field: &str| {
        let mut named = documents(store, kind, &parsed.document.tenant).flat_map(references);
        named.any(|it| it.kind == "Flow" && it.name == flow.name && it.field.ends_with(field))
    };
    let is_destination = matches!(last.kind, Some(StepKind::Act(_)));
    (is_destination
        && !continues_elsewhere("Flow", ".call")
        && !continues_elsewhere("Inbox", ".flow"))
    .then(|| {
        let field = format!("steps[{}].otherwise", flow.steps.len() - 1);
        let message =
            "this is not the else branch of `when`, so the flow ends if the condition is false";
        field_error(parsed, &field, message, "a further step for those calls")
    })
}

fn ssml_warning(parsed: &ParsedDocument, field: &str, text: &str) -> Option<DocumentError> {
    let message = "the text is sent to the engine as plain text, so callers may hear its SSML tags";
    let has_tags = ["<speak", "<break", "<say-as", "<prosody"].iter().any(|it| text.contains(it));
    has_tags.then(|| field_error(parsed, field, message, "plain text, or a recording"))
}

/// Returns the names in braces.
fn placeholders(text: &str) -> impl Iterator<Item = &str> {
    let names = text.split('{').skip(1).filter_map(|rest| Some(rest.split_once('}')?.0));
    names.filter(|name| limits::is_name(name))
}

/// Warns where a caller who has left a message would go on to a menu or a queue.
fn voicemail_warnings(parsed: &ParsedDocument, flow: &Flow) -> Vec<DocumentError> {
    let is_voicemail =
        |action: &Action| matches!(destination(action), Some(target::Kind::Message(_)));
    let takes_message = |step: &FlowStep| match &step.kind {
        Some(StepKind::Act(action)) => is_voicemail(action),
        Some(StepKind::Ask(menu)) => menu.keys.iter().flat_map(|it| &it.action).any(is_voicemail),
        _ => false,
    };

    let voicemails = flow.steps.iter().enumerate().filter(|(_, step)| takes_message(step));
    let warnings = voicemails.filter_map(|(index, step)| {
        let next = flow.steps[index + 1..].iter().find_map(|later| continuation(step, later))??;
        let message =
            format!("a caller who stays on the line after their voicemail goes on to {next}");
        let allowed = "a hang-up step after it, with the same condition if it has one";
        Some(field_error(parsed, &format!("steps[{index}]"), message, allowed))
    });
    warnings.collect()
}

/// Returns `None` if a caller may pass the `later` step. Otherwise it has the menu or queue, if it is one.
fn continuation(voicemail: &FlowStep, later: &FlowStep) -> Option<Option<&'static str>> {
    if later.when.is_some() && later.when != voicemail.when {
        return None;
    }
    match later.kind.as_ref()? {
        StepKind::Ask(menu) => Some((menu.keep.is_empty() && menu.marks == 0).then_some("a menu")),
        StepKind::Act(action) => {
            Some(matches!(destination(action), Some(target::Kind::Queue(_))).then_some("a queue"))
        }
        _ => None,
    }
}

fn destination(action: &Action) -> Option<&target::Kind> {
    match &action.kind {
        Some(action::Kind::Go(Target { kind })) => kind.as_ref(),
        _ => None,
    }
}
