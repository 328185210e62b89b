//! Validates IVR flows against the rest of the configuration: prompts must exist in the selected
//! languages, queues must allow the callbacks that flows request, and menus need a fallback.

use std::collections::BTreeSet;

use api_types::language_tags::closest;
use api_types::v1::{
    Document, DocumentError, Flow, FlowStep, action, document::Kind as Itself,
    flow_step::Kind as ActionKind,
};

use super::{ivr_extension_checks::documents, pending_change::PendingConfigChange};
use crate::documents::audio_prompt_yaml::is_built_in;
use crate::model::{
    document_references::{DocumentReference, references},
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
};
use crate::yaml::parse_diagnostics::{QuotedInput, path_segment};

/// Returns errors for prompts that are missing in a language that the flow selects.
pub(crate) fn find_errors(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let errors = change.incoming.iter().flat_map(|sourced| match &sourced.document.kind {
        Some(Itself::Flow(flow)) => missing_languages(&change.after, sourced, flow),
        _ => Vec::new(),
    });
    errors.collect()
}

/// Returns warnings for `callback` actions whose queue has no callbacks. The caller would keep
/// waiting instead.
pub(crate) fn callback_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let allows_callbacks = |document: &Document| match &document.kind {
        Some(Itself::Queue(queue)) => queue.callback.is_some_and(|callback| callback.on),
        _ => false,
    };
    let mut warnings = Vec::new();
    for sourced in change.incoming {
        let tenant = sourced.document.tenant.as_str();
        let mut warn = |field: &str, queue: &str, flow: &str| {
            let message = format!(
                "callbacks are not enabled for queue {}, so a caller who requests one in Flow {flow} keeps waiting",
                QuotedInput(queue)
            );
            let allowed = format!("callback: true in Queue {queue}");
            warnings.push(field_error(sourced, field, message, allowed));
        };
        for action in callback_actions(&sourced.document) {
            if !change.after.find("Queue", tenant, action.name).is_some_and(allows_callbacks) {
                warn(&action.field, action.name, &sourced.key.name);
            }
        }
        let allowed_them = change.before.get(&sourced.key).is_some_and(|it| allows_callbacks(it));
        if allowed_them && !allows_callbacks(&sourced.document) {
            let queue = sourced.key.name.as_str();
            for document in documents(&change.after, "Flow", tenant) {
                if let Some(Itself::Flow(flow)) = &document.kind
                    && !change.is_incoming(document)
                    && callback_actions(document).iter().any(|action| action.name == queue)
                {
                    warn("callback", queue, &flow.name);
                }
            }
        }
    }
    warnings
}

/// Returns warnings for menus after which a caller who makes no choice is disconnected without a
/// word. `otherwise: hang-up` says that this is intended. A campaign's flow gets no warning, because
/// its call normally ends when the customer has heard the message.
pub(crate) fn missing_fallback_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let lacks_fallback = |step: &FlowStep| match &step.kind {
        Some(ActionKind::Ask(ask)) => {
            ask.keep.is_empty() && ask.marks == 0 && ask.otherwise.is_none()
        }
        _ => false,
    };
    let hangs_up_silently = |step: &FlowStep| match &step.kind {
        Some(ActionKind::Act(act)) if step.when.is_none() => {
            matches!(&act.kind, Some(action::Kind::HangUp(hang_up)) if hang_up.prompt.is_empty())
        }
        _ => false,
    };
    let mut warnings = Vec::new();
    for sourced in change.incoming {
        let Some(Itself::Flow(flow)) = &sourced.document.kind else { continue };
        let mut campaigns = documents(&change.after, "Campaign", &sourced.document.tenant);
        if campaigns
            .any(|it| matches!(&it.kind, Some(Itself::Campaign(it)) if it.flow == flow.name))
        {
            continue;
        }
        for (index, step) in flow.steps.iter().enumerate() {
            if lacks_fallback(step) && flow.steps.get(index + 1).is_none_or(hangs_up_silently) {
                let message =
                    "the menu has no fallback, so a caller who presses no key is disconnected";
                let allowed =
                    "otherwise: { queue: NAME }, or otherwise: hang-up if that is intended";
                let field = format!("steps[{index}]");
                warnings.push(field_error(sourced, &field, message, allowed));
            }
        }
    }
    warnings
}

/// Returns the queues that a flow's `callback` actions name.
fn callback_actions(document: &Document) -> Vec<DocumentReference<'_>> {
    if !matches!(document.kind, Some(Itself::Flow(_))) {
        return Vec::new();
    }
    let mut queues = references(document);
    queues.retain(|named| named.kind == "Queue" && named.field.ends_with(".callback"));
    queues
}

/// Returns warnings for prompts that are neither built in nor configured. These are not errors,
/// because gateways may have the files in their `--prompts` folder.
pub(crate) fn missing_prompt_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let warnings = change.incoming.iter().flat_map(|sourced| {
        let tenant = sourced.document.tenant.as_str();
        let missing = move |prompt: &DocumentReference<'_>| {
            !is_built_in(prompt.name) && change.after.find("Prompt", tenant, prompt.name).is_none()
        };
        let prompts = references(&sourced.document).into_iter().filter(|named| named.kind == "Prompt" && !named.is_required);
        prompts.filter(missing).map(|prompt| {
            let message = format!(
                "prompt {} does not exist, so callers will hear two tones unless every gateway has it in --prompts",
                QuotedInput(prompt.name)
            );
            let allowed = "a built-in prompt, or the name of a Prompt document";
            field_error(sourced, &prompt.field, message, allowed)
        })
    });
    warnings.collect()
}

/// Checks that an IVR flow's prompts exist in the language that the flow selects with a `set` step.
/// Returns an error for each later prompt that has neither text nor a recording in that language.
fn missing_languages(
    store: &DocumentStore,
    sourced: &ParsedDocument,
    flow: &Flow,
) -> Vec<DocumentError> {
    let mut errors = Vec::new();
    let mut languages_set: BTreeSet<&str> = BTreeSet::new();
    for (index, step) in flow.steps.iter().enumerate() {
        if let Some(ActionKind::Set(set)) = &step.kind {
            languages_set
                .extend(Some(set.language.as_str()).filter(|language| !language.is_empty()));
        }
        for (field, prompt) in prompts_of_step(step) {
            let Some(Itself::Prompt(known)) = store
                .find("Prompt", &sourced.document.tenant, prompt)
                .and_then(|document| document.kind.as_ref())
            else {
                continue;
            };
            let has =
                |language: &&&str| closest(&known.wordings, |it| &it.language, language).is_some();
            if let Some(language) = languages_set.iter().find(|language| !has(language)) {
                let message = format!(
                    "prompt {} has no text or recording for the language {language}",
                    QuotedInput(prompt)
                );
                let allowed = format!("text: {{ {language}: ... }} in Prompt {prompt}");
                errors.push(field_error(
                    sourced,
                    &format!("steps[{index}].{field}"),
                    message,
                    allowed,
                ));
            }
        }
    }
    errors
}

/// Returns the prompts that a step plays, each with the path of its field within the step.
fn prompts_of_step(step: &FlowStep) -> impl Iterator<Item = (String, &str)> {
    let (field, speech, question) = match &step.kind {
        Some(ActionKind::Say(speech)) => ("say", Some(speech), None),
        Some(ActionKind::Ask(ask)) => ("ask", ask.prompt.as_ref(), Some(ask)),
        _ => ("", None, None),
    };
    let parts = speech.into_iter().flat_map(|speech| &speech.parts);
    let confirmations = question.into_iter().flat_map(|ask| &ask.intents).map(|intent| {
        let field = format!("intents.{}.confirm-prompt", path_segment(&intent.name));
        (field, intent.confirm_prompt.as_str())
    });
    let prompts = parts.map(move |part| (field.to_owned(), part.prompt.as_str()));
    let choices = question.into_iter().flat_map(|ask| ask.choices.iter().enumerate());
    let choices = choices.map(|(index, choice)| {
        (format!("choices[{index}].confirm-prompt"), choice.confirm_prompt.as_str())
    });
    let keypad = question.map(|ask| ("keypad-prompt".to_owned(), ask.keypad_prompt.as_str()));
    prompts
        .chain(confirmations)
        .chain(choices)
        .chain(keypad)
        .filter(|(_, prompt)| !prompt.is_empty())
}
