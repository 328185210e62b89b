//! Warns where a customer would get another language than the one that a flow or the Centre has chosen.

use std::collections::BTreeSet;

use api_types::language_tags::{closest, normalise, primary};
use api_types::v1::{
    Action, Document, DocumentError, FlowStep, PromptTranslation, action, document::Kind, flow_step,
};

use super::{ivr_extension_checks::documents, pending_change::PendingConfigChange};
use crate::model::{
    document_kinds::{self, DocumentKind},
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
    reached_documents::reached_documents,
};

/// The languages in which every gateway has the built-in prompts, numbers and dates.
const BUILT_IN_LANGUAGES: &str = env!("BUILT_IN_LANGUAGES");
/// The most documents that one warning names.
const NAMED_MAX: usize = 5;

pub(crate) fn find_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let mut warnings = Vec::new();
    for parsed in change.incoming {
        match &parsed.document.kind {
            Some(Kind::Centre(centre)) if !centre.language.is_empty() => {
                warnings.extend(voice_warning(parsed, "language", &centre.language));
            }
            Some(Kind::Flow(flow)) => {
                let mut seen = BTreeSet::from([""]);
                for (index, step) in flow.steps.iter().enumerate() {
                    let (languages, called) = languages_set(&change.after, &parsed.document, step);
                    let key = if called.is_empty() { "set.language" } else { "call" };
                    let field = format!("steps[{index}].{key}");
                    for language in languages.into_iter().filter(|it| seen.insert(*it)) {
                        warnings.extend(
                            voice_warning(parsed, &field, language).filter(|_| key != "call"),
                        );
                        let names = untranslated(&change.after, &parsed.document, index, language);
                        warnings.extend(translation_warning(parsed, &field, language, &names));
                    }
                }
            }
            _ => {}
        }
    }

    let flows = change.incoming.iter().filter(|it| it.key.kind.name == "Flow");
    let tenants: BTreeSet<&str> = flows.map(|it| &*it.document.tenant).collect();
    let stored = tenants.into_iter().flat_map(|tenant| documents(&change.after, "Flow", tenant));
    warnings.extend(
        stored.filter(|it| !change.is_incoming(it)).filter_map(|it| caller_warning(change, it)),
    );
    warnings
}

/// Warns if a stored flow lacks a language that a submitted sub-flow sets.
fn caller_warning(change: &PendingConfigChange<'_>, caller: &Document) -> Option<DocumentError> {
    let Some(Kind::Flow(flow)) = &caller.kind else { return None };
    flow.steps.iter().enumerate().find_map(|(index, step)| {
        let (languages, called) = languages_set(&change.after, caller, step);
        let parsed = called
            .into_iter()
            .find_map(|it| change.incoming_by_key.get(&document_kinds::key(it)?))?;
        languages.into_iter().filter(|it| !it.is_empty()).find_map(|language| {
            translation_warning(
                parsed,
                "steps",
                language,
                &untranslated(&change.after, caller, index, language),
            )
        })
    })
}

/// Returns the languages that a step of `flow` or its sub-flows can set, and those sub-flows.
fn languages_set<'a>(
    store: &'a DocumentStore,
    flow: &Document,
    step: &'a FlowStep,
) -> (Vec<&'a str>, Vec<&'a Document>) {
    let mut languages = Vec::new();
    let mut called = Vec::new();
    let mut names = BTreeSet::new();
    let mut pending = vec![step];
    while let Some(step) = pending.pop() {
        match &step.kind {
            Some(flow_step::Kind::Set(set)) => languages.push(set.language.as_str()),
            Some(flow_step::Kind::Act(Action { kind: Some(action::Kind::Call(name)) }))
                if names.insert(name) =>
            {
                if let Some(document) = store.find("Flow", &flow.tenant, name)
                    && let Some(Kind::Flow(sub_flow)) = &document.kind
                {
                    pending.extend(sub_flow.steps.iter().rev());
                    called.push(document);
                }
            }
            _ => {}
        }
    }
    (languages, called)
}

fn voice_warning(parsed: &ParsedDocument, field: &str, language: &str) -> Option<DocumentError> {
    if normalise(language).as_deref() != Some(language) {
        let message = format!("{language} is not a language tag, so no prompt is in that language");
        return Some(field_error(parsed, field, message, "a BCP 47 tag such as en or fr-CA"));
    }
    let has_voice =
        BUILT_IN_LANGUAGES.split(", ").any(|it| it == language || it == primary(language));
    (!has_voice).then(|| {
        let message = format!("there is no built-in voice for {language}, so numbers and built-in prompts are in English");
        field_error(parsed, field, message, format!("{BUILT_IN_LANGUAGES}; or only prompts of your own"))
    })
}

/// Names what follows the step that sets a language, here or in other flows and queues, and lacks that language.
fn untranslated(
    store: &DocumentStore,
    document: &Document,
    index: usize,
    language: &str,
) -> Vec<String> {
    let Some(Kind::Flow(flow)) = &document.kind else { return Vec::new() };
    let mut rest = flow.clone();
    rest.steps.drain(..=index);
    rest.steps.truncate(rest.steps.iter().position(always_leaves).map_or(usize::MAX, |at| at + 1));
    let rest = Document { kind: Some(Kind::Flow(rest)), ..document.clone() };

    let default = store.language_of(&document.tenant);
    let is_default = primary(language) == primary(if default.is_empty() { "en" } else { &default });
    let lacks = |texts: &[PromptTranslation]| {
        let has_own = closest(texts, |it| &it.language, language).is_some();
        !(texts.is_empty()
            || has_own
            || is_default && texts.iter().any(|it| it.language.is_empty()))
    };
    let is_untranslated = |document: &&Document| match &document.kind {
        Some(Kind::Prompt(prompt)) => lacks(&prompt.wordings),
        Some(Kind::Flow(flow)) => flow.steps.iter().any(|step| {
            let keys = if let Some(flow_step::Kind::Ask(menu)) = &step.kind {
                &menu.keys[..]
            } else {
                &[]
            };
            step.speech_parts().iter().any(|it| lacks(&it.text))
                || keys.iter().any(|it| lacks(&it.button))
        }),
        _ => false,
    };

    let reached = reached_documents(store, [&rest], &["Flow", "Queue", "Prompt"]);
    let names = reached.into_iter().filter(is_untranslated).filter_map(DocumentKind::of);
    names.take(NAMED_MAX).map(|(kind, name)| format!("{} {name}", kind.name)).collect()
}

fn translation_warning(
    parsed: &ParsedDocument,
    field: &str,
    language: &str,
    names: &[String],
) -> Option<DocumentError> {
    (!names.is_empty()).then(|| {
        let message =
            format!("customers get another language than {language} in {}", names.join(", "));
        field_error(parsed, field, message, format!("text: {{ {language}: ... }} in each of them"))
    })
}

/// Returns true if the steps after this one are probably those of another language.
fn always_leaves(step: &FlowStep) -> bool {
    let Some(flow_step::Kind::Act(action)) = &step.kind else { return false };
    step.when.is_none()
        && !matches!(action.kind, Some(action::Kind::Call(_) | action::Kind::Recording(_)))
}
