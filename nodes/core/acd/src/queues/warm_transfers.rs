//! Lets an agent wait in a queue for a warm transfer. `calls/warm_transfers.rs` ends the wait.

use router::{AgentPreference, AssignmentStage};

use super::call_queueing::{is_full, join_action};
use super::{RoutingActionContext, execute_action, new_queue_entry, update_caller_audio};
use crate::calls::{self, CallHooks};
use crate::commands::{CommandAccepted, CommandReply, wrong_state};
use crate::config_document::Action;
use crate::context::Context;
use crate::slab_table::{AgentKey, CallKey, QueueKey};
use crate::{agents, call_timeline, statistics, waiting_calls};

/// Puts the customer on hold, and lets the agent wait in `queue` for a colleague to consult.
pub(crate) fn consult_queue(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    agent: AgentKey,
    queue: QueueKey,
) -> CommandReply {
    if !cx.router[queue].open || cx.router[queue].policy.document.going {
        return wrong_state("the queue is closed; choose another queue, or use a blind transfer");
    }
    let action = join_action(cx, key, queue).cloned();
    if is_full(cx, queue) || matches!(action, Some(Action::HangUp(_) | Action::Forward(_))) {
        return wrong_state("the queue accepts no calls now; choose another, or try again later");
    }

    calls::hold(cx, key);
    call_timeline::begin_queue_consult_segment(cx, key, queue);
    agents::assign_call(cx, agent, key, AssignmentStage::Consulting);
    cx.calls.suspend_conversation(key, &mut cx.router);

    // The call no longer waits for the owner of a personal DID, and never for the waiting agent.
    statistics::count_offered(cx, key, queue);
    let now = cx.now;
    let mut entry = new_queue_entry(cx, key, queue, now);
    entry.preferred_agent =
        entry.preferred_agent.filter(|preferred| preferred.preference != AgentPreference::Direct);
    entry.exclude_agent(Some(agent), None);
    cx.calls.set_queue_entry(key, Some(entry), &mut cx.router);
    waiting_calls::enqueue(cx, key);
    update_caller_audio(cx, key);

    if cx.router[queue].policy.leave_rule().is_some() {
        cx.router.schedule_queue_review(queue);
    }
    if let Some(action) = action {
        execute_action(cx, key, RoutingActionContext::Queued, &action);
    }
    Ok(CommandAccepted)
}
