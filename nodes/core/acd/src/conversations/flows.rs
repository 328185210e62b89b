//! Keeps a new conversation out of the queues while its inbox's flow runs (ADR 0180).
//!
//! The leader runs the steps outside the state machine, with `tenant_views/text_flows.rs`, and commits where the
//! flow has stopped. If it does not, the conversation goes to its inbox's queue.

use core_types::v1::{
    AdvanceTextFlows, TextFlowAdvance, TextFlowPosition, text_flow_advance::Outcome,
};
use router::AgentPreference;

use super::contact_history::{self, Ending};
use super::queue_rules;
use super::queueing::{self, Restriction, destination_queue};
use super::transitions::{self, Cause};
use crate::commands::{CommandAccepted, CommandReply};
use crate::context::Context;
use crate::conversation_store::{OpenConversation, RoutingState};
use crate::slab_table::ConversationKey;
use crate::tenant_limits::TEXT_FLOW_TIMEOUT_MS;

/// The value of `CallRecord.ended_by` for a conversation that its flow has closed.
pub(super) const ENDED_BY_FLOW: &str = "flow";

/// Puts a conversation that is about to be inserted at the first step of a flow.
pub(super) fn begin(cx: &Context, row: &mut OpenConversation, flow: String) {
    row.state = RoutingState::WaitingForCustomer { until: cx.now + TEXT_FLOW_TIMEOUT_MS };
    let rules = row.rules_mut();
    rules.flow.stack.push(TextFlowPosition { flow, step: 0 });
    rules.is_flow_due = true;
}

/// Results for conversations that have left their flows in the meantime are skipped.
pub(crate) fn advance_flows(cx: &mut Context, command: AdvanceTextFlows) -> CommandReply {
    command.flows.into_iter().for_each(|it| advance(cx, it));
    Ok(CommandAccepted)
}

/// Lets a menu take the customer's answer.
pub(super) fn customer_wrote(cx: &mut Context, key: ConversationKey) {
    let row = &cx.conversations[key];
    let asked_after = row.rules.as_ref().map_or(0, |it| it.flow.asked_after);
    if !row.is_flow_due() && (1..row.last_customer_message).contains(&asked_after) {
        wait(cx, key, true, TEXT_FLOW_TIMEOUT_MS);
    }
}

/// Handles the deadline of a conversation in a flow.
pub(super) fn expire(cx: &mut Context, key: ConversationKey) {
    if !cx.conversations[key].is_flow_due() {
        return wait(cx, key, true, TEXT_FLOW_TIMEOUT_MS);
    }
    let notice = "the flow could not run in time, because its messages could not be read or stored";
    cx.conversations.update(key, |row| row.add_notice(notice.to_owned()));
    leave_for_queue(cx, key, "", "");
}

fn advance(cx: &mut Context, advance: TextFlowAdvance) {
    let TextFlowAdvance { conversation, state, notices, outcome, agent } = advance;
    let (Some(key), Some(mut state), Some(outcome)) =
        (cx.conversations.find(conversation), state, outcome)
    else {
        return;
    };
    let row = &cx.conversations[key];
    let is_current =
        row.is_flow_due() && row.rules.as_ref().is_some_and(|it| it.flow.turn == state.turn);
    // The flow runs again, and then has seen the new message.
    let is_overtaken =
        matches!(outcome, Outcome::ClosedAfter(seen) if seen < row.last_customer_message);
    if !is_current || is_overtaken || state.stack.is_empty() {
        return;
    }

    state.turn += 1;
    cx.conversations.update(key, |row| {
        row.rules_mut().flow = state;
        notices.into_iter().for_each(|notice| row.add_notice(notice));
    });
    match outcome {
        Outcome::WaitMs(ms) => {
            wait(cx, key, false, ms);
            customer_wrote(cx, key);
        }
        Outcome::Queue(queue) => leave_for_queue(cx, key, &queue, &agent),
        Outcome::ClosedAfter(_) => {
            transitions::close(cx, key, ENDED_BY_FLOW, Cause::automatic("closed-by-flow"));
        }
    }
}

fn wait(cx: &mut Context, key: ConversationKey, is_due: bool, ms: u64) {
    cx.conversations.update(key, |row| row.rules_mut().is_flow_due = is_due);
    let until = cx.now.saturating_add(ms);
    transitions::change_deadline(cx, key, RoutingState::WaitingForCustomer { until });
}

/// Ends the flow. The conversation stays with its inbox's queue if it cannot join the named one.
fn leave_for_queue(cx: &mut Context, key: ConversationKey, queue: &str, agent: &str) {
    let row = &cx.conversations[key];
    let queue = destination_queue(cx, row, queue).unwrap_or(row.item.queue);
    let flow = row.rules.as_ref().map(|it| it.flow.clone()).unwrap_or_default();
    let priority = match flow.priority {
        0 => row.item.sort_key.priority,
        priority => priority.min(9) as u8,
    };
    // A customer whom the flow has not kept has been waiting since their message arrived.
    let arrived_at = row.contact.started_at;
    let joined_at = if flow.turn <= 1 { arrived_at } else { cx.now };
    let credit_ms = joined_at.saturating_sub(arrived_at) + u64::from(flow.boost_seconds) * 1000;
    contact_history::end_flow(cx, key, joined_at, Ending::Completed);

    let (queue, action) = queue_rules::follow_entry_rules(cx, key, queue);
    queueing::place(cx, key, queue, priority, joined_at, credit_ms);
    cx.conversations.contact_mut(key).is_after_hours = !cx.router[queue].open;
    queueing::begin_queue_visit(cx, key);

    let agent = cx.active_agent_key(agent).ok().filter(|it| queueing::can_serve(cx, *it, key));
    let restriction =
        agent.map_or(Restriction::None, |it| Restriction::Prefer(it, AgentPreference::Direct));
    queueing::requeue(cx, key, restriction, Cause::automatic("routed-by-flow"));
    queue_rules::execute_action(cx, key, action);
}
