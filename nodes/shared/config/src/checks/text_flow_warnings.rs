//! Warns about the steps of a flow that do nothing for the channel of the inbox that runs it.

use std::collections::BTreeSet;

use api_types::v1::{
    Channel, Document, DocumentError, FlowStep, Inbox, InboxType, Target, action, document::Kind,
    flow_step::Kind as StepKind, target,
};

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
            warnings.extend(found.map(|(index, problem)| {
                let step = format!("steps[{index}]");
                let message =
                    format!("in inbox {}, {step} of Flow {} {problem}", inbox.name, flow.name);
                let field = if parsed.key.kind.name == "Flow" { &step } else { "route.flow" };
                field_error(
                    parsed,
                    field,
                    message,
                    "the step with when: { expr: \"channel == 'voice'\" }",
                )
            }));
        }
    }

    let served = reached_documents(store, documents(store, "Inbox", tenant), &["Flow"]);
    let served: BTreeSet<_> = served.into_iter().filter_map(document_kinds::key).collect();
    let flows = change
        .incoming
        .iter()
        .filter(|it| it.key.kind.name == "Flow" && it.document.tenant == tenant);
    warnings.extend(
        flows.filter(|it| !served.contains(&it.key)).filter_map(|it| unserved_warning(store, it)),
    );
    warnings
}

fn tests_channel(step: &FlowStep) -> bool {
    step.when.as_ref().is_some_and(|it| it.tests_only_calls() || it.expr.contains("channel"))
}

fn problem(store: &DocumentStore, tenant: &str, inbox: &Inbox, step: &FlowStep) -> Option<String> {
    let can_write = matches!(inbox.r#type(), InboxType::Chat | InboxType::Sms);
    let works = match step.kind.as_ref()? {
        StepKind::Say(_) | StepKind::Ask(_) if !can_write => {
            return Some("is skipped, because flows write only in chats and by SMS".to_owned());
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
        return Some("works only for calls".to_owned());
    }

    let has_text =
        |name: &str| match store.find("Prompt", tenant, name).and_then(|it| it.kind.as_ref()) {
            Some(Kind::Prompt(prompt)) => prompt.wordings.iter().all(|it| !it.text.is_empty()),
            _ => false,
        };
    let mut prompts = step.speech_parts().iter().map(|part| &part.prompt);
    let name = prompts.find(|name| !name.is_empty() && !has_text(name))?;
    Some(format!("fails, because the prompt {name} has only audio"))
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
