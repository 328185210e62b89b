//! Executes `ControlConversation`: what agents, supervisors and API clients do with a conversation.

use core_types::v1::control_conversation::Action;
use core_types::v1::{
    ControlConversation, DispositionRecord, SetConversationDisposition, TransferConversation,
    WaitForCustomer,
};
use router::{AgentPreference, MissedOfferReason};

use super::contact_history::{self, Ending};
use super::has_turns;
use super::queueing::{self, Restriction};
use super::transitions::{self, Cause};
use crate::commands::{
    CommandAccepted, CommandRejection, CommandReply, RejectionCode, invalid, stale, wrong_state,
};
use crate::context::Context;
use crate::conversation_store::{OpenConversation, RoutingState};
use crate::router_state::channel_of;
use crate::slab_table::{AgentKey, ConversationKey};
use crate::tenant_limits::{AFTER_DISPOSITION_MS, CHOSEN_CONVERSATIONS_MAX, FOLLOW_UP_MS_MAX};
use crate::{agents, statistics, waiting_calls};

type Outcome = Result<(), CommandRejection>;

/// Who acts on a conversation.
#[derive(Clone, Copy)]
struct Actor<'a> {
    /// It is `None` for a supervisor or an API client whom the node has authorised.
    agent: Option<AgentKey>,
    by: &'a str,
}

impl<'a> Actor<'a> {
    fn cause(self, reason: &'a str) -> Cause<'a> {
        Cause { reason, by: self.by }
    }

    fn required_agent(self) -> Result<AgentKey, CommandRejection> {
        self.agent.map_or_else(|| invalid("only an agent can do this; name the agent"), Ok)
    }
}

pub(crate) fn control_conversation(cx: &mut Context, request: ControlConversation) -> CommandReply {
    let ControlConversation { conversation, agent: name, by, action } = request;
    let Some(action) = action else { return invalid("the action on the conversation is missing") };
    cx.check_name("by", &by)?;
    let Some(key) = cx.conversations.find(conversation) else {
        let detail = "there is no such open conversation; it may have been closed";
        return Err(CommandRejection::new(RejectionCode::UnknownCall, detail));
    };

    let agent = (!name.is_empty()).then(|| cx.active_agent_key(&name)).transpose()?;
    let is_own = cx.conversations[key].shown_agent() == name;
    if agent.is_some() && !is_own && !matches!(action, Action::TakeOver(_) | Action::Pick(_)) {
        return wrong_state(
            "the agent does not have this conversation; its offer may have timed out, or it may have been transferred",
        );
    }

    let actor = Actor { agent, by: if by.is_empty() { &name } else { &by } };
    let outcome = match action {
        Action::Accept(_) => accept(cx, key, actor),
        Action::Decline(_) => decline(cx, key, actor),
        Action::Transfer(target) => transfer(cx, key, actor, &target),
        Action::Close(request) => close(cx, key, actor, request.last_message),
        Action::WaitForCustomer(request) => wait_for_customer(cx, key, actor, request),
        Action::SetDisposition(request) => set_disposition(cx, key, actor, request),
        Action::EndWrapUp(_) => end_wrap_up(cx, key, actor),
        Action::TakeOver(_) => take_over(cx, key, actor),
        Action::Pick(_) => pick(cx, key, actor),
        Action::ChangePriority(request) => change_priority(cx, key, request.priority),
    };
    outcome.map(|()| CommandAccepted)
}

fn accept(cx: &mut Context, key: ConversationKey, actor: Actor<'_>) -> Outcome {
    let agent = actor.required_agent()?;
    let reason = match cx.conversations[key].state {
        RoutingState::Offered { .. } => "accepted",
        RoutingState::WaitingForCustomer { .. } => "resumed",
        RoutingState::Active { .. } => return Ok(()),
        RoutingState::Queued { .. } | RoutingState::WrapUp { .. } => return not_offered(),
    };
    check_logged_in(cx, agent)?;
    transitions::activate(cx, key, agent, actor.cause(reason));
    Ok(())
}

fn decline(cx: &mut Context, key: ConversationKey, actor: Actor<'_>) -> Outcome {
    let agent = actor.required_agent()?;
    if !matches!(cx.conversations[key].state, RoutingState::Offered { .. }) {
        return not_offered();
    }
    queueing::miss_offer(cx, key, agent, MissedOfferReason::Rejected, actor.by);
    Ok(())
}

fn transfer(
    cx: &mut Context,
    key: ConversationKey,
    actor: Actor<'_>,
    target: &TransferConversation,
) -> Outcome {
    check_not_closed(&cx.conversations[key])?;
    check_accepted(&cx.conversations[key], actor)?;
    let cause = actor.cause("transferred");

    match (target.queue.as_str(), target.agent.as_str()) {
        ("", "") => return invalid("the transfer target is missing; name a queue or an agent"),
        (queue, "") => transfer_to_queue(cx, key, queue, cause)?,
        ("", agent) => transfer_to_agent(cx, key, agent, cause)?,
        _ => return invalid("a transfer has one target; name either a queue or an agent"),
    }

    let by = (!actor.by.is_empty()).then(|| actor.by.into());
    cx.conversations.update(key, |row| row.transferred_by = by);
    Ok(())
}

fn transfer_to_queue(
    cx: &mut Context,
    key: ConversationKey,
    name: &str,
    cause: Cause<'_>,
) -> Outcome {
    let queue = cx.any_queue_key(name)?;
    let row = &cx.conversations[key];
    if channel_of(&cx.router[queue]) != row.channel {
        return invalid(
            "the queue serves another channel; choose one of the conversation's channel",
        );
    }
    if cx.router[queue].policy.document.going {
        return wrong_state("the queue is being deleted; choose another queue");
    }
    if row.state.is_in_queue() && row.item.queue == queue {
        return wrong_state("the conversation already waits in this queue");
    }

    let previous = cx.agent_key(row.shown_agent()).ok().filter(|_| !row.state.is_in_queue());
    let (excluded, _) = waiting_calls::transfer_exclusion(cx, queue, previous);
    let restriction = excluded.map_or(Restriction::None, Restriction::Exclude);
    leave_unanswered(cx, key);
    queueing::transfer_to_queue(cx, key, queue, restriction, cause);
    Ok(())
}

fn transfer_to_agent(
    cx: &mut Context,
    key: ConversationKey,
    name: &str,
    cause: Cause<'_>,
) -> Outcome {
    let agent = cx.active_agent_key(name)?;
    let state = cx.conversations[key].state;
    if state.assignment().is_some_and(|(current, _)| current == agent) {
        return wrong_state("the agent already has this conversation; name another agent");
    }
    if !queueing::can_serve(cx, agent, key) {
        return wrong_state(
            "the agent is logged out or serves no queue of this channel; choose another agent or a queue",
        );
    }

    let restriction = Restriction::Prefer(agent, AgentPreference::Direct);
    leave_unanswered(cx, key);
    if state.is_in_queue() {
        contact_history::end_offer(cx, key, "cancelled");
        queueing::requeue(cx, key, restriction, cause);
    } else {
        queueing::return_to_queue(cx, key, Ending::Transferred, restriction, cause);
    }
    Ok(())
}

/// A reply that announces a transfer is no answer, so the next agent owes one.
fn leave_unanswered(cx: &mut Context, key: ConversationKey) {
    if has_turns(cx) {
        transitions::owe_message(cx, key);
    }
}

fn close(cx: &mut Context, key: ConversationKey, actor: Actor<'_>, last_seen: u32) -> Outcome {
    let row = &cx.conversations[key];
    check_accepted(row, actor)?;
    check_seen(row, last_seen)?;
    // No wrap-up follows a wait for the customer, so this is the last chance for a disposition.
    if matches!(row.state, RoutingState::WaitingForCustomer { .. }) {
        check_disposition_is_set(cx, row, actor)?;
    }

    let ended_by = match (actor.agent, actor.by) {
        (Some(_), _) => "agent".to_owned(),
        (None, "") => "admin".to_owned(),
        (None, by) => format!("admin:{by}"),
    };
    transitions::close(cx, key, &ended_by, actor.cause("closed"));
    Ok(())
}

fn wait_for_customer(
    cx: &mut Context,
    key: ConversationKey,
    actor: Actor<'_>,
    WaitForCustomer { last_message, follow_up_ms }: WaitForCustomer,
) -> Outcome {
    let follow_up_at = Some(follow_up_ms).filter(|at| *at > 0 && has_turns(cx));
    if follow_up_at.is_some_and(|at| at <= cx.now || at > cx.now + FOLLOW_UP_MS_MAX) {
        return invalid("the follow-up must be in the future, and within a year");
    }

    let row = &cx.conversations[key];
    match row.state {
        RoutingState::Active { .. } => check_seen(row, last_message)?,
        RoutingState::WaitingForCustomer { .. } => {
            if let Some(until) = follow_up_at {
                cx.conversations.update(key, |row| row.follow_up_at = follow_up_at);
                transitions::change_deadline(cx, key, RoutingState::WaitingForCustomer { until });
            }
            return Ok(());
        }
        RoutingState::Queued { .. }
        | RoutingState::Offered { .. }
        | RoutingState::WrapUp { .. } => {
            return wrong_state(
                "only a conversation that an agent handles can wait for the customer",
            );
        }
    }

    let now = cx.now;
    cx.conversations.update(key, |row| {
        row.follow_up_at = follow_up_at.or(row.follow_up_at.filter(|at| *at > now));
    });
    transitions::wait_for_customer(cx, key, actor.cause("requested"));
    Ok(())
}

fn set_disposition(
    cx: &mut Context,
    key: ConversationKey,
    actor: Actor<'_>,
    request: SetConversationDisposition,
) -> Outcome {
    let SetConversationDisposition { disposition, note } = request;
    let agent = actor.required_agent()?;
    let row = &cx.conversations[key];
    check_accepted(row, actor)?;
    let queue = cx.router[row.item.queue].name().to_string();
    let is_cleared = disposition.is_empty() && note.is_empty();
    if !is_cleared {
        agents::check_disposition(cx, &queue, &disposition, &note)?;
    }

    let was_missing = transitions::lacks_disposition(cx, row);
    let record = DispositionRecord {
        call: row.contact_id(),
        agent: row.shown_agent().to_owned(),
        result: disposition,
        team: statistics::team_of(cx, agent),
        note,
        queue,
        ..DispositionRecord::default()
    };
    let dispositions = &mut cx.conversations.contact_mut(key).dispositions;
    dispositions.retain(|it| it.agent != record.agent);
    if !is_cleared {
        contact_history::add_bounded(dispositions, record);
    }

    // A state that was prolonged for the disposition now ends at its usual time.
    let row = &cx.conversations[key];
    if !was_missing || transitions::lacks_disposition(cx, row) {
        return Ok(());
    }
    match row.state {
        RoutingState::WrapUp { until, .. } => {
            let usual_end = row.since + transitions::usual_wrap_up_ms(cx, row, agent);
            let until = until.min(usual_end.max(cx.now + AFTER_DISPOSITION_MS));
            transitions::change_deadline(cx, key, RoutingState::WrapUp { agent, until });
        }
        RoutingState::Active { idle_at, .. } if has_turns(cx) && row.unanswered_since.is_none() => {
            let idle_at = idle_at.min(transitions::idle_deadline(cx, row));
            transitions::change_deadline(cx, key, RoutingState::Active { agent, idle_at });
        }
        RoutingState::Queued { .. }
        | RoutingState::Offered { .. }
        | RoutingState::Active { .. }
        | RoutingState::WaitingForCustomer { .. } => {}
    }
    Ok(())
}

fn end_wrap_up(cx: &mut Context, key: ConversationKey, actor: Actor<'_>) -> Outcome {
    let row = &cx.conversations[key];
    if !matches!(row.state, RoutingState::WrapUp { .. }) {
        return wrong_state("the conversation is not in wrap-up; close it first");
    }
    check_disposition_is_set(cx, row, actor)?;
    transitions::finish(cx, key, actor.cause("wrap-up-over"));
    Ok(())
}

fn take_over(cx: &mut Context, key: ConversationKey, actor: Actor<'_>) -> Outcome {
    let supervisor = actor.required_agent()?;
    let row = &cx.conversations[key];
    check_not_closed(row)?;
    if cx.router[supervisor].policy.supervised_teams.is_none() {
        return wrong_state(
            "only a supervisor can take over a conversation; set `role: supervisor` in the user's Agent document",
        );
    }
    check_logged_in(cx, supervisor)?;

    // An offer belongs to no team yet, so the node's check of the queue is enough.
    let current = cx.agent_key(row.shown_agent()).ok().filter(|_| !row.state.is_in_queue());
    match current {
        Some(agent) if agent != supervisor => agents::check_may_monitor(cx, supervisor, agent)?,
        Some(_) if matches!(row.state, RoutingState::Active { .. }) => return Ok(()),
        Some(_) | None => {}
    }
    transitions::activate(cx, key, supervisor, actor.cause("taken-over"));
    Ok(())
}

fn pick(cx: &mut Context, key: ConversationKey, actor: Actor<'_>) -> Outcome {
    let agent = actor.required_agent()?;
    let row = &cx.conversations[key];
    let queue = row.item.queue;
    match row.state {
        RoutingState::Queued { .. } => {}
        RoutingState::Offered { agent: own, .. } | RoutingState::Active { agent: own, .. }
            if own == agent =>
        {
            return accept(cx, key, actor);
        }
        RoutingState::Offered { .. }
        | RoutingState::Active { .. }
        | RoutingState::WaitingForCustomer { .. }
        | RoutingState::WrapUp { .. } => {
            return wrong_state("the conversation is no longer queued; a colleague may have it");
        }
    }

    check_logged_in(cx, agent)?;
    if !has_turns(cx) || cx.router[queue].policy.document.disable_picking {
        return wrong_state("the queue does not let agents pick its conversations");
    }
    if cx.router[agent].membership(queue).is_none() {
        return wrong_state("the agent does not serve the conversation's queue");
    }
    if !queueing::can_take(cx, agent, queue) {
        return wrong_state(&format!(
            "the agent has {CHOSEN_CONVERSATIONS_MAX} conversations, or no connected browser"
        ));
    }
    transitions::activate(cx, key, agent, actor.cause("picked"));
    Ok(())
}

fn change_priority(cx: &mut Context, key: ConversationKey, priority: u32) -> Outcome {
    if !(1..=9).contains(&priority) {
        return invalid("the priority must be from 1 (highest) to 9");
    }
    cx.conversations.update(key, |row| row.item.sort_key.priority = priority as u8);
    transitions::restore_position(cx, key);
    Ok(())
}

fn not_offered() -> Outcome {
    wrong_state("the conversation is not offered to the agent")
}

fn check_logged_in(cx: &Context, agent: AgentKey) -> Outcome {
    match cx.router[agent].is_logged_out() {
        true => wrong_state("the agent is logged out; log the agent in first"),
        false => Ok(()),
    }
}

fn check_not_closed(row: &OpenConversation) -> Outcome {
    match row.state {
        RoutingState::WrapUp { .. } => wrong_state("the conversation has been closed"),
        _ => Ok(()),
    }
}

/// Rejects the action of an agent who only has the conversation's offer.
fn check_accepted(row: &OpenConversation, actor: Actor<'_>) -> Outcome {
    match actor.agent.is_some() && row.state.is_in_queue() {
        true => wrong_state("the agent has not accepted the conversation; accept it first"),
        false => Ok(()),
    }
}

fn check_seen(row: &OpenConversation, last_seen: u32) -> Outcome {
    match row.last_customer_message > last_seen {
        true => stale("the customer has written again; read the new message first"),
        false => Ok(()),
    }
}

fn check_disposition_is_set(cx: &Context, row: &OpenConversation, actor: Actor<'_>) -> Outcome {
    match actor.agent.is_some() && transitions::lacks_disposition(cx, row) {
        true => wrong_state("the conversation requires a disposition; set it first"),
        false => Ok(()),
    }
}
