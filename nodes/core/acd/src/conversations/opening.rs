//! Begins a contact: for a customer's message, for a failed reply, or for an agent who writes first or
//! reopens a conversation.

use core_types::v1::{ConversationState, ConversationUpdate, ConversationUpdateKind as Kind};

use super::queueing::{self, Restriction};
use super::transitions::{self, Cause};
use super::{contact_history, flows, has_turns, queue_rules};
use crate::context::Context;
use crate::conversation_store::{Contact, OpenConversation, RoutingState};
use crate::router_state::channel_of;
use crate::slab_table::{AgentKey, ConversationKey, QueueKey};
use crate::{Timestamp, config_document};

/// Where a new contact is routed.
#[derive(Clone, Copy)]
pub(super) struct Route {
    pub(super) queue: QueueKey,
    pub(super) priority: u8,
}

/// Opens a conversation that is new or has been closed, if the update asks for that. `at` is when its
/// message arrived.
pub(super) fn open(cx: &mut Context, update: &ConversationUpdate, route: Route, at: Timestamp) {
    let route = Route { queue: last_queue(cx, update, route.queue), ..route };
    let author = cx.active_agent_key(&update.agent).ok();
    let author = author.filter(|agent| queueing::can_take(cx, *agent, route.queue));
    let by = &update.agent;
    let is_unanswered = update.number == 1 || by.is_empty();

    match (update.kind(), author) {
        (Kind::CustomerMessage, _) if is_unanswered && has_rules(cx, update, route.queue) => {
            let key = route_by_rules(cx, update, route, at);
            contact_history::count_customer_message(cx, key);
        }
        (Kind::CustomerMessage, _) => {
            let reason = if update.number > 1 { "reopened" } else { "new" };
            let key = queue(cx, update, route, at, Cause::automatic(reason));
            contact_history::count_customer_message(cx, key);
        }
        (Kind::ReplyFailed, _) => {
            queue(cx, update, route, at, Cause::automatic("reply-failed"));
        }
        (Kind::Reopened, None) => {
            queue(cx, update, route, at, Cause { reason: "reopened", by });
        }
        (Kind::Reopened, Some(_)) => {
            let key = insert_outbound(cx, update, route);
            transitions::owe_message(cx, key);
            hand_over(cx, key, author, Cause { reason: "reopened", by });
        }
        (Kind::Started, _) => {
            let key = insert_outbound(cx, update, route);
            let writer = cx.agent_key(by).ok();
            contact_history::count_reply(cx, key, writer, at);
            hand_over(cx, key, author, Cause { reason: "started", by });
        }
        (Kind::Reply | Kind::CustomerLeft | Kind::Erased | Kind::Other | Kind::Unspecified, _) => {}
    }
}

fn flow_of(cx: &Context, update: &ConversationUpdate) -> Option<String> {
    let inbox = config_document::inbox(cx.document("Inbox", &update.inbox)?)?;
    Some(inbox.route.as_ref()?.flow.clone()).filter(|flow| !flow.is_empty())
}

fn has_rules(cx: &Context, update: &ConversationUpdate, queue: QueueKey) -> bool {
    !cx.router[queue].policy.document.join.is_empty() || flow_of(cx, update).is_some()
}

/// Opens a conversation that no agent has answered, if its inbox has a flow or its queue has entry rules.
fn route_by_rules(
    cx: &mut Context,
    update: &ConversationUpdate,
    route: Route,
    at: Timestamp,
) -> ConversationKey {
    let mut row = new_row(cx, update, route, at);
    row.last_customer_message = update.number;
    (row.unanswered_since, row.asked_at) = (Some(at), Some(at));
    let cause = Cause::automatic(if update.number > 1 { "reopened" } else { "new" });
    if let Some(flow) = flow_of(cx, update) {
        flows::begin(cx, &mut row, flow);
        let key = cx.conversations.insert(row);
        transitions::set_timer(cx, key);
        transitions::write_event(cx, key, ConversationState::Unspecified, cause, None);
        return key;
    }

    let key = cx.conversations.insert(row);
    let (queue, action) = queue_rules::follow_entry_rules(cx, key, route.queue);
    queueing::place(cx, key, queue, route.priority, at, 0);
    cx.conversations.contact_mut(key).is_after_hours = !cx.router[queue].open;
    queueing::begin_queue_visit(cx, key);
    queueing::restrict(cx, key, Restriction::None);
    transitions::write_event(cx, key, ConversationState::Unspecified, cause, None);
    queue_rules::execute_action(cx, key, action);
    key
}

/// Returns the queue that had a conversation last, if it can take it again.
fn last_queue(cx: &Context, update: &ConversationUpdate, of_inbox: QueueKey) -> QueueKey {
    let is_usable = |queue: &QueueKey| {
        let row = &cx.router[*queue];
        cx.document("Queue", &update.queue).is_some()
            && !row.policy.document.going
            && channel_of(row) == channel_of(&cx.router[of_inbox])
    };
    cx.router.queues().find(&update.queue).filter(is_usable).unwrap_or(of_inbox)
}

/// The wait counts from the message, so a delay on its way here does not change the order.
fn queue(
    cx: &mut Context,
    update: &ConversationUpdate,
    route: Route,
    at: Timestamp,
    cause: Cause<'_>,
) -> ConversationKey {
    let mut row = new_row(cx, update, route, at);
    (row.last_customer_message, row.unanswered_since) = (update.number, Some(at));
    if has_turns(cx) {
        let queue = &cx.router[route.queue];
        row.asked_at = Some(at);
        row.contact.is_after_hours = !queue.open;

        // A matter that was not settled keeps its age, but an old thread is no way past the backlog.
        let age_ms = if update.started_ms > 0 { at.saturating_sub(update.started_ms) } else { 0 };
        cx.router.boost(&mut row.item, age_ms.min(queue.policy.auto_close_ms()));
    }
    let key = cx.conversations.insert(row);
    queueing::begin_queue_visit(cx, key);

    let restriction = Restriction::previous_agent(cx, key, &update.agent);
    queueing::restrict(cx, key, restriction);
    transitions::write_event(cx, key, ConversationState::Unspecified, cause, None);
    key
}

/// Inserts a conversation that visits no queue.
fn insert_outbound(cx: &mut Context, update: &ConversationUpdate, route: Route) -> ConversationKey {
    let now = cx.now;
    let mut row = new_row(cx, update, route, now);
    row.state = RoutingState::WaitingForCustomer { until: cx.now };
    row.contact.is_outbound = true;
    row.contact.answered_at = Some(cx.now);
    cx.conversations.insert(row)
}

/// Gives an outbound conversation to its author. Without one, it waits for the customer.
fn hand_over(cx: &mut Context, key: ConversationKey, author: Option<AgentKey>, cause: Cause<'_>) {
    let row = &cx.conversations[key];
    let state = match author {
        Some(agent) => RoutingState::Active { agent, idle_at: transitions::idle_deadline(cx, row) },
        None => transitions::waiting_state(cx, row),
    };
    transitions::set_state(cx, key, state);
    transitions::write_event(cx, key, ConversationState::Unspecified, cause, None);
}

fn new_row(
    cx: &mut Context,
    update: &ConversationUpdate,
    Route { queue, priority }: Route,
    at: Timestamp,
) -> OpenConversation {
    let mut item = cx.router.new_item(queue, priority, at);
    let required = queueing::required_skills(cx, queue, &update.inbox, None);
    item.requirements = cx.router.requirements_id(&required);
    OpenConversation {
        id: update.conversation,
        inbox: update.inbox.as_str().into(),
        channel: channel_of(&cx.router[queue]),
        state: RoutingState::Queued { restricted_until: None },
        since: at,
        agent: None,
        item,
        is_return: false,
        overdue_at: None,
        closed_ms: 0,
        last_message: update.number,
        last_customer_message: 0,
        unanswered_since: None,
        asked_at: None,
        follow_up_at: None,
        has_customer_left: false,
        is_customer_away: false,
        transferred_by: None,
        contact: Contact { started_at: at, first_message: update.number, ..Contact::default() },
        timer: None,
        rules: None,
    }
}
