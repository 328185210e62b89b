//! Applies the messages that have been stored. A stored message has been acknowledged, so none is
//! refused here. The node refuses new conversations earlier, by the inbox's status.

use std::collections::BTreeSet;

use core_types::v1::{
    ApplyConversationUpdates, ConversationEventRecord, ConversationState, ConversationUpdate,
    ConversationUpdateKind, Inbox,
};

use super::contact_history;
use super::opening::{self, Route};
use super::queueing;
use super::transitions::{self, Cause};
use super::{flows, has_turns};
use crate::commands::{CommandAccepted, CommandReply, invalid, stale};
use crate::context::Context;
use crate::conversation_store::RoutingState;
use crate::router_state::is_text_queue;
use crate::slab_table::{ConversationKey, QueueKey};
use crate::state_machine_output::RecordKind;
use crate::tenant_limits::{PRIORITY_DEFAULT, UNKNOWN_INBOX_MS};
use crate::timer_queue::TenantTimer;
use crate::{Timestamp, config_document};

pub(crate) fn apply_updates(cx: &mut Context, batch: ApplyConversationUpdates) -> CommandReply {
    if batch.after != cx.conversations.position {
        return stale("the updates do not begin at the shard's position in the message journal");
    }
    if batch.position < batch.after {
        return invalid("the updates end before they begin");
    }

    cx.conversations.position = batch.position;
    batch.updates.into_iter().for_each(|update| apply_update(cx, update));
    Ok(CommandAccepted)
}

/// Returns an inbox and the text queue of its new conversations.
pub(crate) fn inbox_route<'a>(cx: &'a Context, name: &str) -> Option<(&'a Inbox, QueueKey)> {
    let inbox = config_document::inbox(cx.document("Inbox", name)?)?;
    let queue_name = &inbox.route.as_ref()?.queue;
    // A deleted queue is still in the router until the end of its configuration change.
    cx.document("Queue", queue_name)?;
    let queue = cx.router.queues().find(queue_name)?;
    is_text_queue(&cx.router[queue]).then_some((inbox, queue))
}

/// Applies the updates that have waited for their inbox, after a configuration change.
pub(crate) fn route_unrouted(cx: &mut Context) {
    let updates = std::mem::take(&mut cx.conversations.unrouted);
    let (routable, rest): (Vec<_>, _) =
        updates.into_iter().partition(|update| inbox_route(cx, &update.inbox).is_some());
    cx.conversations.unrouted = rest;
    routable.into_iter().for_each(|update| apply_update(cx, update));
}

/// Reports the conversations as closed whose inbox has not appeared in time.
pub(crate) fn close_unrouted(cx: &mut Context) {
    cx.conversations.unrouted_until = None;
    let mut closed = BTreeSet::new();
    for update in std::mem::take(&mut cx.conversations.unrouted).into_iter().rev() {
        let is_open = cx.conversations.find(update.conversation).is_some();
        if !is_open && closed.insert(update.conversation) {
            let event = ConversationEventRecord {
                conversation: update.conversation,
                inbox: update.inbox,
                state: ConversationState::Closed.into(),
                reason: "inbox-deleted".to_owned(),
                last_message: update.number,
                ..ConversationEventRecord::default()
            };
            cx.write_record(RecordKind::ConversationEvent(Box::new(event)));
        }
    }
}

fn apply_update(cx: &mut Context, mut update: ConversationUpdate) {
    if !has_turns(cx) {
        (update.queue, update.started_ms) = Default::default();
    }
    let kind = update.kind();
    let Some(key) = cx.conversations.find(update.conversation) else {
        return apply_to_closed_conversation(cx, update);
    };
    if kind == ConversationUpdateKind::Erased {
        cx.conversations.contact_mut(key).dispositions.iter_mut().for_each(|it| it.note.clear());
        return transitions::finish(cx, key, Cause::automatic("erased"));
    }

    // A shard that starts again from position 0 receives messages that it already knows.
    if update.number <= cx.conversations[key].last_message {
        return;
    }
    if kind == ConversationUpdateKind::CustomerMessage && answers_outbound_contact(cx, key) {
        return continue_as_inbound(cx, key, update);
    }
    cx.conversations.update(key, |row| row.last_message = update.number);

    match kind {
        ConversationUpdateKind::CustomerMessage => customer_wrote(cx, key, &update),
        ConversationUpdateKind::ReplyFailed => reply_failed(cx, key, &update),
        // The conversation was closed when its user asked, so it has just been reopened otherwise.
        ConversationUpdateKind::Reopened => {
            let was_answered = transitions::owe_message(cx, key);
            call_agent(cx, key, was_answered, Cause { reason: "reopened", by: &update.agent });
        }
        ConversationUpdateKind::Reply | ConversationUpdateKind::Started => {
            replied(cx, key, &update)
        }
        ConversationUpdateKind::CustomerLeft => {
            cx.conversations.update(key, |row| row.has_customer_left = true);
            transitions::close(cx, key, "caller", Cause::automatic("customer-left"));
        }
        ConversationUpdateKind::Erased
        | ConversationUpdateKind::Other
        | ConversationUpdateKind::Unspecified => {}
    }
}

fn apply_to_closed_conversation(cx: &mut Context, update: ConversationUpdate) {
    if update.kind() == ConversationUpdateKind::Erased {
        return cx.conversations.unrouted.retain(|it| it.conversation != update.conversation);
    }

    let Some((inbox, queue)) = inbox_route(cx, &update.inbox) else {
        let until = Some(cx.now + UNKNOWN_INBOX_MS);
        cx.timers.update(TenantTimer::UnknownInbox, &mut cx.conversations.unrouted_until, until);
        return cx.conversations.unrouted.push(update);
    };
    let priority = if inbox.priority == 0 { PRIORITY_DEFAULT } else { inbox.priority.min(9) };
    let at = stored_at(cx, &update);
    opening::open(cx, &update, Route { queue, priority: priority as u8 }, at);
}

/// Returns true if the centre has begun the contact, which now waits for the customer.
fn answers_outbound_contact(cx: &Context, key: ConversationKey) -> bool {
    let row = &cx.conversations[key];
    row.contact.is_outbound
        && matches!(row.state, RoutingState::WaitingForCustomer { .. })
        && inbox_route(cx, &row.inbox).is_some()
}

/// Makes the customer's answer a contact of its own, so that its wait counts for the service level.
fn continue_as_inbound(cx: &mut Context, key: ConversationKey, mut update: ConversationUpdate) {
    let row = &cx.conversations[key];
    let id = row.id;
    let follow_up_at = row.follow_up_at;
    update.queue = cx.router[row.item.queue].name().to_string();
    update.started_ms = 0;
    transitions::finish(cx, key, Cause::automatic("customer-replied"));

    apply_to_closed_conversation(cx, update);
    if let Some(key) = cx.conversations.find(id) {
        cx.conversations.update(key, |row| row.follow_up_at = follow_up_at);
    }
}

fn customer_wrote(cx: &mut Context, key: ConversationKey, update: &ConversationUpdate) {
    let at = stored_at(cx, update);
    let has_turns = has_turns(cx);
    let was_answered = cx.conversations[key].unanswered_since.is_none();
    cx.conversations.update(key, |row| {
        row.last_customer_message = update.number;
        row.unanswered_since.get_or_insert(at);
        row.asked_at = row.unanswered_since.filter(|_| has_turns);
        row.has_customer_left = false;
    });
    call_agent(cx, key, was_answered, Cause::automatic("customer-replied"));
    contact_history::count_customer_message(cx, key);
}

/// Nobody may close the conversation without having seen the note about the failure.
fn reply_failed(cx: &mut Context, key: ConversationKey, update: &ConversationUpdate) {
    contact_history::count_failed_reply(cx, key);
    cx.conversations.update(key, |row| row.last_customer_message = update.number);
    let was_answered = transitions::owe_message(cx, key);
    call_agent(cx, key, was_answered, Cause::automatic("reply-failed"));
}

/// Brings a conversation in which the centre owes a message before an agent.
fn call_agent(cx: &mut Context, key: ConversationKey, was_answered: bool, cause: Cause<'_>) {
    match cx.conversations[key].state {
        _ if cx.conversations[key].current_flow().is_some() => flows::customer_wrote(cx, key),
        RoutingState::Active { agent, .. } if was_answered => {
            let idle_at = transitions::idle_deadline(cx, &cx.conversations[key]);
            transitions::change_deadline(cx, key, RoutingState::Active { agent, idle_at });
        }
        // A further message gives the agent no more time for the first.
        RoutingState::Queued { .. }
        | RoutingState::Offered { .. }
        | RoutingState::Active { .. } => {}
        RoutingState::WaitingForCustomer { .. } => queueing::return_to_its_agent(cx, key, cause),
        RoutingState::WrapUp { agent, .. } => {
            cx.conversations.contact_mut(key).ended_by = None;
            transitions::activate(cx, key, agent, cause);
        }
    }
}

fn replied(cx: &mut Context, key: ConversationKey, update: &ConversationUpdate) {
    let (author, at) = (cx.agent_key(&update.agent).ok(), stored_at(cx, update));
    contact_history::count_reply(cx, key, author, at);
    // A bot may only have said that an agent will come, so the next agent still owes an answer.
    if cx.conversations[key].current_flow().is_some() {
        return;
    }
    let is_holding_reply = author.is_none() && cx.conversations[key].state.is_in_queue();
    if !(is_holding_reply && has_turns(cx)) {
        cx.conversations.update(key, |row| row.unanswered_since = None);
    }

    // The customer gets the whole time to answer this reply.
    let row = &cx.conversations[key];
    match row.state {
        RoutingState::Active { agent, .. } => {
            let idle_at = transitions::idle_deadline(cx, row);
            transitions::change_deadline(cx, key, RoutingState::Active { agent, idle_at });
        }
        RoutingState::WaitingForCustomer { .. } => {
            let state = transitions::waiting_state(cx, row);
            transitions::change_deadline(cx, key, state);
        }
        RoutingState::Queued { .. }
        | RoutingState::Offered { .. }
        | RoutingState::WrapUp { .. } => {}
    }
}

/// Returns when a message was stored. A worker's clock can be ahead of the shard's.
fn stored_at(cx: &Context, update: &ConversationUpdate) -> Timestamp {
    if update.at_ms == 0 { cx.now } else { update.at_ms.min(cx.now) }
}
