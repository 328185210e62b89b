//! Implements `cordctl call explain`, which shows the recorded routing decisions for a call or a
//! conversation.

use std::collections::BTreeMap;

use proto::v1::{
    AgentInfo, CallExplanation, ConversationState, GetCallRequest, GetQueueRequest,
    LiveConversation, QueueDetail, Record, admin_client::AdminClient, record::Kind,
};

use super::call_command;
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::json_object,
    output_rendering::{OutputRenderer, non_empty, non_zero, time_of_day},
    record_views::describe_record,
};

pub(super) async fn run(
    id: String,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = format!("call explain {id}");
    let request = GetCallRequest { call: id.clone() };
    let response = cluster.send(&what, request, AdminClient::explain_call).await?;

    let is_conversation_event = |it: &Record| matches!(it.kind, Some(Kind::ConversationEvent(_)));
    if response.conversation.is_some() || response.records.iter().any(is_conversation_event) {
        let mut waiting_reason = None;
        let open = response.conversation.as_ref();
        if let Some(queued) = open.filter(|it| it.state() == ConversationState::Queued) {
            // The records are worth showing even if the queue cannot be read.
            let request = GetQueueRequest { name: queued.queue.clone(), limit: 1 };
            let queue = cluster.send(&what, request, AdminClient::get_queue).await.ok();
            waiting_reason = queue.map(|queue| describe_wait(queued, &queue));
        }
        return explain_conversation(&id, &response, waiting_reason.as_deref(), output);
    }

    let info = response.info.unwrap_or_default();
    let explanation =
        json_object! { response => info: Flatten = info, records, waiting_reason: OmitEmpty };

    output.show(&explanation, |page| {
        call_command::draw_summary(page, &info);
        page.line("");
        if let Some(reason) = non_empty(&response.waiting_reason) {
            page.line(format!("The call waits, because {}.", crate::terminal_text::sanitize(reason)));
        } else if response.records.is_empty() {
            page.line("No routing decisions were found: the call is still waiting, or its records have expired.");
        }
        record_lines(&response.records).for_each(|line| page.line(line));
    })
}

fn explain_conversation(
    id: &str,
    response: &CallExplanation,
    waiting_reason: Option<&str>,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let open = response.conversation.as_ref();
    let state = open.map_or("closed", |it| it.state().word());
    let explanation = json_object! { response =>
        conversation = id, state = state, queue = open.map(|it| it.queue.as_str()),
        agent = open.and_then(|it| non_empty(it.agent.as_str())),
        position = open.and_then(|it| non_zero(it.position)), waiting_reason = waiting_reason,
        records,
    };

    output.show(&explanation, |page| {
        let details = open.map(describe_open_conversation).unwrap_or_default();
        page.line(format_args!("Conversation {id}: {state}{details}"));
        if let Some(reason) = waiting_reason {
            page.line(format_args!("It is waiting because {reason}."));
        }
        page.line("");
        record_lines(&response.records).for_each(|line| page.line(line));
    })
}

fn describe_open_conversation(conversation: &LiveConversation) -> String {
    let details = [
        Some(format!("{} queue {}", conversation.channel().word(), conversation.queue)),
        non_zero(conversation.position).map(|position| format!("position {position}")),
        Some(format!("priority {}", conversation.priority)),
        non_empty(&conversation.agent).map(|agent| format!("agent {agent}")),
    ];
    format!(", {}", details.into_iter().flatten().collect::<Vec<_>>().join(", "))
}

/// Says why a queued conversation has no offer at the moment.
fn describe_wait(conversation: &LiveConversation, queue: &QueueDetail) -> String {
    if !conversation.queue_open {
        return "the queue is closed".to_owned();
    }
    if let Some(agent) = non_empty(&conversation.preferred_agent) {
        return format!("it is reserved for {agent}");
    }
    if queue.agents.is_empty() {
        return "the queue has no agents".to_owned();
    }
    if queue.info.as_ref().is_some_and(|info| info.agents_ready > 0) {
        return "the ready agents lack a skill, are in a tier that has not opened yet, have just \
                passed it on, or are kept free for another queue"
            .to_owned();
    }

    let mut counts = BTreeMap::<String, usize>::new();
    for agent in &queue.agents {
        *counts.entry(describe_unavailable_agent(agent)).or_default() += 1;
    }
    let counts: Vec<_> = counts.iter().map(|(state, count)| format!("{count} {state}")).collect();
    format!("no agent is available: {}", counts.join(", "))
}

fn describe_unavailable_agent(agent: &AgentInfo) -> String {
    match (agent.state.as_str(), agent.reason.as_str()) {
        ("logged-out", _) => "logged out".to_owned(),
        ("not-ready", "") => "not ready".to_owned(),
        ("not-ready", reason) => format!("not ready ({reason})"),
        (_, "" | "unreachable") => "at capacity or busy with other work".to_owned(),
        (_, reason) => format!("taking no new work ({reason})"),
    }
}

/// Describes each record, with its time on the first line.
fn record_lines(records: &[Record]) -> impl Iterator<Item = String> {
    records.iter().flat_map(|record| {
        describe_record(record).into_iter().enumerate().map(|(index, line)| match index {
            0 => format!("{}  {line}", time_of_day(record.at_ms)),
            _ => format!("              {line}"),
        })
    })
}
