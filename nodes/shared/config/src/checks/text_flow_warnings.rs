//! Warns about the steps of a flow that do nothing for the channel of the inbox that runs it.

use std::collections::BTreeSet;

use api_types::v1::{
    Channel, Document, DocumentError, FlowStep, Inbox, InboxType, SmsIntent, Target, action,
    document::Kind, flow_step::Kind as StepKind, target,
};
use api_types::{CHAT_FORM_FIELDS, sms};

use super::{ivr_extension_checks::documents, pending_change::PendingConfigChange};
use crate::model::{
    document_kinds,
    document_references::{expressions_of, references},
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, field_error},
    reached_documents::reached_documents,
};

pub(crate) fn find_warnings(change: &PendingConfigChange<'_>) -> Vec<DocumentError> {
    let relevant = change.incoming.iter().filter(|it| matches!(it.key.kind.name, "Flow" | "Inbox"));
    let tenants: BTreeSet<&str> = relevant.map(|it| &*it.document.tenant).collect();
    tenants.into_iter().flat_map(|tenant| tenant_warnings(change, tenant)).collect()
}

fn tenant_warnings(change: &PendingConfigChange<'_>, tenant: &str) -> Vec<DocumentError> {
    let store = &change.after;
    let incoming = |it: &Document| change.incoming_by_key.get(&document_kinds::key(it)?).copied();
    let mut warnings = Vec::new();
    for start in documents(store, "Inbox", tenant) {
        let Some(Kind::Inbox(inbox)) = &start.kind else { continue };
        for document in reached_documents(store, [start], &["Flow"]) {
            let Some(Kind::Flow(flow)) = &document.kind else { continue };
            let Some(parsed) = incoming(document).or_else(|| incoming(start)) else { continue };
            let mut steps = flow.steps.iter().enumerate().filter(|(_, step)| !tests_channel(step));
            let found =
                steps.find_map(|(at, step)| Some((at, problem(store, tenant, inbox, step)?)));
            warnings.extend(found.map(|(index, (problem, allowed))| {
                let step = format!("steps[{index}]");
                let message =
                    format!("in inbox {}, {step} of Flow {} {problem}", inbox.name, flow.name);
                let field = if parsed.key.kind.name == "Flow" { &step } else { "route.flow" };
                field_error(parsed, field, message, allowed)
            }));
        }
    }

    let served = reached_documents(store, documents(store, "Inbox", tenant), &["Flow"]);
    let served: BTreeSet<_> = served.into_iter().filter_map(document_kinds::key).collect();
    let flows = change
        .incoming
        .iter()
        .filter(|it| it.key.kind.name == "Flow" && it.document.tenant == tenant);
    warnings.extend(flows.filter_map(|it| match served.contains(&it.key) {
        true => question_warning(store, it),
        false => unserved_warning(store, it),
    }));
    warnings
}

fn tests_channel(step: &FlowStep) -> bool {
    step.when.as_ref().is_some_and(|it| it.tests_only_calls() || it.expr.contains("channel"))
}

/// Returns what goes wrong with a step in an inbox, and the remedy.
fn problem(
    store: &DocumentStore,
    tenant: &str,
    inbox: &Inbox,
    step: &FlowStep,
) -> Option<(String, &'static str)> {
    const ONLY_CALLS: &str = "the step with when: { expr: \"channel == 'voice'\" }";
    let can_write = matches!(inbox.r#type(), InboxType::Chat | InboxType::Sms);
    let works = match step.kind.as_ref()? {
        StepKind::Say(_) | StepKind::Ask(_) if !can_write => {
            let problem =
                "is skipped, because flows write only in inboxes of the types chat and sms";
            return Some((
                problem.to_owned(),
                "a condition on `channel`, or another flow for this inbox",
            ));
        }
        StepKind::Ask(menu) => !menu.keys.is_empty(),
        StepKind::LookUp(_) | StepKind::Robot(_) | StepKind::Sms(_) => false,
        StepKind::Act(it) => match &it.kind {
            Some(action::Kind::Go(Target { kind: Some(to) })) => {
                matches!(
                    to,
                    target::Kind::Queue(_) | target::Kind::Agent(_) | target::Kind::Flow(_)
                )
            }
            kind => !matches!(
                kind,
                Some(
                    action::Kind::CallBack(_)
                        | action::Kind::ScheduledCallback(_)
                        | action::Kind::DoNotCall(_)
                )
            ),
        },
        StepKind::Say(_) | StepKind::Set(_) | StepKind::Split(_) | StepKind::WaitSeconds(_) => true,
    };
    if !works {
        return Some(("works only for calls".to_owned(), ONLY_CALLS));
    }
    if let Some(text) = keyword_button(store, tenant, inbox, step) {
        return Some((
            format!("has the button {text:?}, which is a keyword such as STOP or HELP"),
            "another text",
        ));
    }

    let has_text =
        |name: &str| match store.find("Prompt", tenant, name).and_then(|it| it.kind.as_ref()) {
            Some(Kind::Prompt(prompt)) => prompt.wordings.iter().all(|it| !it.text.is_empty()),
            _ => false,
        };
    let mut prompts = step.speech_parts().iter().map(|part| &part.prompt);
    let name = prompts.find(|name| !name.is_empty() && !has_text(name))?;
    Some((format!("fails, because the prompt {name} has only audio"), ONLY_CALLS))
}

/// Returns the text of an SMS menu's option with which a customer would opt out or ask for help.
fn keyword_button<'a>(
    store: &DocumentStore,
    tenant: &str,
    inbox: &Inbox,
    step: &'a FlowStep,
) -> Option<&'a str> {
    let Some(StepKind::Ask(menu)) = &step.kind else { return None };
    let Some(Kind::SmsProvider(provider)) =
        &store.find("SmsProvider", tenant, &inbox.provider)?.kind
    else {
        return None;
    };
    let mut texts = menu.keys.iter().flat_map(|key| &key.button).map(|it| it.text.as_str());
    texts.find(|it| {
        matches!(
            sms::classify(it, provider),
            SmsIntent::OptOut | SmsIntent::OptIn | SmsIntent::Help
        )
    })
}

/// Warns about an expression that reads the answer to a question which no chat asks.
fn question_warning(store: &DocumentStore, parsed: &ParsedDocument) -> Option<DocumentError> {
    let is_asked = |question: &String| {
        let mut inboxes = documents(store, "Inbox", &parsed.document.tenant);
        CHAT_FORM_FIELDS.contains(&question.as_str())
            || inboxes.any(|it| matches!(&it.kind, Some(Kind::Inbox(it)) if it.chat.iter().any(|it| it.questions.contains(question))))
    };
    expressions_of(&parsed.document).iter().find_map(|used| {
        let question = used.expression.reads().questions.iter().find(|it| !is_asked(it))?;
        let message = format!("no inbox asks the question {question:?}");
        Some(field_error(
            parsed,
            &used.field,
            message,
            "one of an inbox's chat.questions, Page or Language",
        ))
    })
}

/// Warns about a flow for conversations that only calls can reach.
fn unserved_warning(store: &DocumentStore, parsed: &ParsedDocument) -> Option<DocumentError> {
    let is_text_queue = |name: &str| {
        let queue =
            store.find("Queue", &parsed.document.tenant, name).and_then(|it| it.kind.as_ref());
        matches!(queue, Some(Kind::Queue(it)) if it.channel() != Channel::Voice)
    };
    let mut queues = references(&parsed.document)
        .into_iter()
        .filter(|it| it.kind == "Queue" && it.field.ends_with(".queue"));
    let (field, reason) = match queues.find(|it| is_text_queue(it.name)) {
        Some(queue) => (queue.field, format!("queue {} takes no calls", queue.name)),
        None => {
            let mut uses = expressions_of(&parsed.document).into_iter();
            (
                uses.find(|it| it.expression.reads().has_message)?.field,
                "a call has no message".to_owned(),
            )
        }
    };
    let allowed = format!("route: {{ flow: {} }} in an Inbox", parsed.key.name);
    Some(field_error(parsed, &field, format!("{reason}, and no inbox runs this flow"), allowed))
}
