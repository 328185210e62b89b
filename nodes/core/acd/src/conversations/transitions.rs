//! Moves a conversation to its next state, and keeps the router, the timer and the records in step.

use core_types::v1::{ConversationEventRecord, ConversationState, DecisionRecord};
use router::{ConversationStage, ItemKey, ItemState};

use super::contact_history::{self, Ending};
use super::has_turns;
use super::queue_rules::overflow_deadline;
use crate::context::Context;
use crate::conversation_store::{OpenConversation, RoutingState};
use crate::slab_table::{AgentKey, ConversationKey};
use crate::state_machine_output::RecordKind;
use crate::timer_queue::TenantTimer;
use crate::{Timestamp, agents, statistics};

/// Why a state changes. See `ConversationEventRecord`.
#[derive(Clone, Copy)]
pub(super) struct Cause<'a> {
    pub(super) reason: &'a str,
    /// The user or API token, or an empty string.
    pub(super) by: &'a str,
}

impl Cause<'static> {
    /// Returns the cause of a change that no user has requested.
    pub(super) fn automatic(reason: &'static str) -> Self {
        Cause { reason, by: "" }
    }
}

/// Gives a conversation to an agent, whatever its state and their capacity.
pub(super) fn activate(cx: &mut Context, key: ConversationKey, agent: AgentKey, cause: Cause<'_>) {
    contact_history::end_period(cx, key, Ending::TakenBy(agent));
    contact_history::count_handling(cx, key, agent);
    let now = cx.now;
    if cx.conversations[key].follow_up_at.is_some_and(|at| at <= now) {
        begin_follow_up(cx, key);
    }

    let idle_at = idle_deadline(cx, &cx.conversations[key]);
    change_state(cx, key, RoutingState::Active { agent, idle_at }, cause);
}

/// Returns when the party whose turn begins now counts as idle, if there is a limit.
pub(super) fn idle_deadline(cx: &Context, row: &OpenConversation) -> Option<Timestamp> {
    let policy = &cx.router[row.item.queue].policy;
    let idle_ms = match row.unanswered_since {
        Some(_) => policy.agent_idle_ms()?,
        // A conversation that closes by itself has no wrap-up, so the disposition is due now.
        None if has_turns(cx) && lacks_disposition(cx, row) => {
            policy.customer_idle_ms() + policy.wrap_up_ms_max()
        }
        None => policy.customer_idle_ms(),
    };
    Some(cx.now + idle_ms)
}

/// Makes it the centre's turn, as from the customer's last question. Returns false if it already was.
pub(super) fn owe_message(cx: &mut Context, key: ConversationKey) -> bool {
    let was_answered = cx.conversations[key].unanswered_since.is_none();
    cx.conversations.update(key, |row| {
        row.unanswered_since.get_or_insert(row.asked_at.unwrap_or(row.contact.started_at));
    });
    was_answered
}

/// Turns a follow-up that is due into a message that the centre owes.
pub(super) fn begin_follow_up(cx: &mut Context, key: ConversationKey) {
    cx.conversations.update(key, |row| row.follow_up_at = None);
    owe_message(cx, key);
}

/// Returns the state of a conversation that begins to wait for the customer now.
pub(super) fn waiting_state(cx: &Context, row: &OpenConversation) -> RoutingState {
    let auto_close_at = cx.now + cx.router[row.item.queue].policy.auto_close_ms();
    let until = row.follow_up_at.map_or(auto_close_at, |at| at.max(cx.now));
    RoutingState::WaitingForCustomer { until }
}

/// Frees the agent of an active conversation until the customer writes again.
pub(super) fn wait_for_customer(cx: &mut Context, key: ConversationKey, cause: Cause<'_>) {
    contact_history::end_period(cx, key, Ending::Completed);
    let state = waiting_state(cx, &cx.conversations[key]);
    change_state(cx, key, state, cause);
}

/// Closes a conversation. If an agent handles it, their wrap-up follows.
pub(super) fn close(cx: &mut Context, key: ConversationKey, ended_by: &str, cause: Cause<'_>) {
    let row = &cx.conversations[key];
    let wrap_up = match row.state {
        RoutingState::WrapUp { .. } => return,
        RoutingState::Active { agent, .. } => {
            let wrap_up_ms = match lacks_disposition(cx, row) {
                true => cx.router[row.item.queue].policy.wrap_up_ms_max(),
                false => 0,
            };
            let wrap_up_ms = wrap_up_ms.max(usual_wrap_up_ms(cx, row, agent));
            (wrap_up_ms > 0).then_some(RoutingState::WrapUp { agent, until: cx.now + wrap_up_ms })
        }
        RoutingState::Queued { .. }
        | RoutingState::Offered { .. }
        | RoutingState::WaitingForCustomer { .. } => None,
    };

    cx.conversations.contact_mut(key).ended_by = Some(ended_by.into());
    match wrap_up {
        Some(wrap_up) => {
            contact_history::end_period(cx, key, Ending::Completed);
            change_state(cx, key, wrap_up, cause);
        }
        None => finish(cx, key, cause),
    }
}

/// Ends a contact at once, and removes the conversation from the store.
pub(super) fn finish(cx: &mut Context, key: ConversationKey, cause: Cause<'_>) {
    let has_left = cx.conversations[key].has_customer_left;
    let ending = if has_left { Ending::CustomerLeft } else { Ending::Completed };
    contact_history::end_period(cx, key, ending);

    let row = &cx.conversations[key];
    let (item, previous) = (row.item_key(key), row.state);
    let mut event = event(cx, row, previous.public(), cause);
    event.set_state(ConversationState::Closed);
    if previous.is_in_queue() {
        (event.agent, event.team) = Default::default();
    }
    cx.write_record(RecordKind::ConversationEvent(Box::new(event)));

    let row = cx.conversations.remove(key);
    contact_history::write_contact(cx, row);
    cx.router.dequeue(item);
    if let Some((agent, _)) = previous.assignment() {
        unassign(cx, agent, item);
    }
}

/// Returns the wrap-up time that applies unless a required disposition is missing.
pub(super) fn usual_wrap_up_ms(cx: &Context, row: &OpenConversation, agent: AgentKey) -> u64 {
    let of_queue = u64::from(cx.router[row.item.queue].policy.document.wrap_up_seconds) * 1000;
    cx.router[agent].config().wrap_up_ms.unwrap_or(of_queue)
}

/// Returns true if the conversation's queue or the centre requires a disposition.
pub(crate) fn requires_disposition(cx: &Context, row: &OpenConversation) -> bool {
    let queue = &cx.router[row.item.queue];
    (cx.centre.require_disposition || queue.policy.document.require_disposition)
        && !agents::dispositions_of(cx, queue.name()).is_empty()
}

pub(super) fn lacks_disposition(cx: &Context, row: &OpenConversation) -> bool {
    requires_disposition(cx, row) && row.disposition().is_none_or(|it| it.result.is_empty())
}

/// Sets a conversation's state, and writes the event. The period that ends must have been recorded.
pub(super) fn change_state(
    cx: &mut Context,
    key: ConversationKey,
    state: RoutingState,
    cause: Cause<'_>,
) {
    let previous = cx.conversations[key].state.public();
    set_state(cx, key, state);
    write_event(cx, key, previous, cause, None);
}

/// Sets a conversation's state without an event. Every change of state goes through this function.
pub(super) fn set_state(cx: &mut Context, key: ConversationKey, state: RoutingState) {
    let row = &cx.conversations[key];
    let (item, previous) = (row.item_key(key), row.state);
    let agent = match state {
        RoutingState::Queued { .. } => {
            let restricted =
                row.item.preferred_agent.map(|it| it.agent).or(row.item.excluded_agent);
            restricted.map(|agent| cx.router[agent].name().clone())
        }
        RoutingState::WaitingForCustomer { .. } => row.agent.clone(),
        RoutingState::Offered { agent, .. }
        | RoutingState::Active { agent, .. }
        | RoutingState::WrapUp { agent, .. } => Some(cx.router[agent].name().clone()),
    };

    let now = cx.now;
    cx.conversations.update(key, |row| {
        row.state = state;
        row.agent = agent;
        row.since = if state.is_in_queue() { row.item.joined_at } else { now };
        // Only the store's index of agents finds these keys when their agent is deleted.
        if !matches!(state, RoutingState::Queued { .. }) {
            row.item.excluded_agent = None;
        }
        if !state.is_in_queue() {
            row.item.preferred_agent = None;
            row.item.extra_queues.clear();
        }
        // A flow changes only its deadline, so any other change ends it.
        if let Some(rules) = &mut row.rules {
            rules.flow.stack.clear();
            rules.is_flow_due = false;
        }
    });
    restore_position(cx, key);

    let next_agent = state.assignment().map(|(agent, _)| agent);
    if let Some((agent, _)) = previous.assignment().filter(|(it, _)| Some(*it) != next_agent) {
        unassign(cx, agent, item);
    }
    if let Some((agent, stage)) = state.assignment() {
        assign(cx, agent, item, stage);
    }
    set_timer(cx, key);
}

/// Replaces a conversation's state with one that differs only in its deadline.
pub(super) fn change_deadline(cx: &mut Context, key: ConversationKey, state: RoutingState) {
    cx.conversations.update(key, |row| {
        debug_assert_eq!(row.state.public(), state.public(), "only the deadline changes");
        row.state = state;
    });
    set_timer(cx, key);
}

/// Returns the state that a conversation must have in the router, or `None` if it is not queued.
pub(super) fn item_state(state: RoutingState) -> Option<ItemState> {
    let is_offered = matches!(state, RoutingState::Offered { .. });
    state.is_in_queue().then_some(if is_offered { ItemState::Held } else { ItemState::Waiting })
}

/// Hands the router a conversation's current queue position, or takes the position away.
pub(super) fn restore_position(cx: &mut Context, key: ConversationKey) {
    let row = &cx.conversations[key];
    match item_state(row.state) {
        Some(state) => cx.router.enqueue(row.item_key(key), row.item.clone(), state),
        None => cx.router.dequeue(row.item_key(key)),
    }
}

/// Sets a conversation's timer to its earliest deadline.
pub(super) fn set_timer(cx: &mut Context, key: ConversationKey) {
    let row = &cx.conversations[key];
    let is_queued = matches!(row.state, RoutingState::Queued { .. });
    let tier_at = cx.router.next_tier_at(&row.item).filter(|_| is_queued);
    let due = [row.state.until(), row.overdue_at, tier_at, overflow_deadline(cx, row)]
        .into_iter()
        .flatten()
        .min();
    cx.timers.update(TenantTimer::Conversation(key), cx.conversations.timer_mut(key), due);
}

fn assign(cx: &mut Context, agent: AgentKey, item: ItemKey, stage: ConversationStage) {
    cx.router.assign_conversation(agent, item, stage, cx.now);
    record_agent_changes(cx, agent, "");
}

fn unassign(cx: &mut Context, agent: AgentKey, item: ItemKey) {
    // The router has already taken a missed offer from its agent.
    if cx.router[agent].conversation_stage(item).is_some() {
        cx.router.unassign_conversation(agent, item, cx.now);
        record_agent_changes(cx, agent, "");
    }
}

/// Records what a change of an agent's conversations has done to their state and their occupancy.
pub(super) fn record_agent_changes(cx: &mut Context, agent: AgentKey, reason: &str) {
    agents::record_state_changes(cx, reason, 0);
    statistics::update_occupying_channel(cx, agent);
}

pub(super) fn write_event(
    cx: &mut Context,
    key: ConversationKey,
    previous: ConversationState,
    cause: Cause<'_>,
    decision: Option<DecisionRecord>,
) {
    let event = event(cx, &cx.conversations[key], previous, cause);
    let event = ConversationEventRecord { decision, ..event };
    cx.write_record(RecordKind::ConversationEvent(Box::new(event)));
}

fn event(
    cx: &Context,
    row: &OpenConversation,
    previous: ConversationState,
    cause: Cause<'_>,
) -> ConversationEventRecord {
    let agent = cx.router.agents().find(row.shown_agent());
    ConversationEventRecord {
        conversation: row.id,
        contact: row.contact_id(),
        inbox: row.inbox.to_string(),
        channel: row.channel.into(),
        previous_state: previous.into(),
        state: row.state.public().into(),
        reason: cause.reason.to_owned(),
        queue: cx.router[row.item.queue].name().to_string(),
        agent: row.shown_agent().to_owned(),
        team: agent.map(|agent| statistics::team_of(cx, agent)).unwrap_or_default(),
        by: cause.by.to_owned(),
        last_message: row.last_message,
        decision: None,
    }
}
