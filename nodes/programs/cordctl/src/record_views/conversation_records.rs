//! Defines the JSON and the text form of the records of conversations.

use proto::v1::{CallPart, ConversationContactRecord, ConversationEventRecord};

use super::{call_outcome_name, record_descriptions::describe_decision, word_or_unknown};
use crate::{
    json_output::impl_to_json,
    output_rendering::{format_duration, non_empty, non_zero},
};

impl_to_json! { ConversationEventRecord as it =>
    conversation: Hex, contact: Hex, inbox, channel: Nullable = it.channel().word(),
    previous_state: Nullable = it.previous_state().word(),
    state = word_or_unknown(it.state().word()), reason, queue: Nullable, agent: Nullable,
    team: Nullable, by: Nullable, last_message, decision,
}

impl_to_json! { ConversationContactRecord as it =>
    conversation: Hex, inbox, channel = it.channel().word(), contact, first_message, last_message,
    customer_messages, replies, first_reply_at_ms: Nullable = it.first_reply_ms, dispositions,
    wrap_ups,
}

/// Describes a change of state. An offer is described by its routing decision.
pub(super) fn describe_conversation_event(event: &ConversationEventRecord) -> Vec<String> {
    if let Some(decision) = &event.decision {
        return describe_decision(decision);
    }

    let place = match (non_empty(&event.agent), non_empty(&event.queue)) {
        (Some(agent), _) => format!(" with {agent}"),
        (None, Some(queue)) => format!(" in {queue}"),
        (None, None) => String::new(),
    };
    let by = non_empty(&event.by).map(|by| format!(" by {by}")).unwrap_or_default();
    vec![format!("{}{place} ({}{by})", word_or_unknown(event.state().word()), event.reason)]
}

/// Describes how a contact ended, and the period that each agent spent on it.
pub(super) fn describe_conversation_contact(record: &ConversationContactRecord) -> Vec<String> {
    let contact = record.contact.clone().unwrap_or_default();
    let first_reply = non_zero(record.first_reply_ms).map(|at_ms| {
        format!(", first reply after {}", format_duration(at_ms.saturating_sub(contact.offered_ms)))
    });
    let mut lines = vec![
        format!(
            "{} contact in the inbox {} ended: {}",
            record.channel().word(),
            record.inbox,
            call_outcome_name(contact.outcome())
        ),
        format!(
            "waited {} in queue, customer messages: {}, replies: {}{}",
            format_duration(contact.waited_ms),
            record.customer_messages,
            record.replies,
            first_reply.unwrap_or_default()
        ),
    ];

    let period = |activity: &str, part: &CallPart| {
        let duration = format_duration(part.until_ms.saturating_sub(part.from_ms));
        format!("{} {activity} for {duration}", part.agent)
    };
    lines.extend(contact.parts.iter().map(|part| period("handled it", part)));
    lines.extend(record.wrap_ups.iter().map(|part| period("wrapped it up", part)));

    let dispositions = record.dispositions.iter().filter(|it| !it.result.is_empty());
    lines.extend(dispositions.map(|it| format!("{} set the disposition: {}", it.agent, it.result)));
    lines.extend(contact.notices.iter().cloned());
    lines
}
