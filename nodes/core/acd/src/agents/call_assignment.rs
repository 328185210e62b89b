//! Tells the router when an agent's call rings, is missed, is answered or ends.

use cluster_version::Feature;
use router::{
    AgentPresence, AssignedItem, AssignmentStage, MissedOffer, MissedOfferReason, NextPresence,
};

use super::dispositions::add_recent_call;
use super::{AgentHooks, delete_agent, record_state_changes, stop_taking_calls};
use crate::context::Context;
use crate::slab_table::{AgentKey, CallKey};

/// The not-ready reason of an agent whose media failed.
const NO_AUDIO: &str = "no-audio";

/// Counts an offer that an agent has missed, and pauses the agent as the queue's settings say.
pub(crate) fn handle_missed_offer(cx: &mut Context, key: AgentKey, missed: MissedOffer) {
    // A call that rang several agents at once is not held against any of them.
    let counts_declines = Feature::StrictAgentStates.is_enabled(cx.cluster_version);
    match missed.reason {
        _ if missed.is_group => {}
        MissedOfferReason::NoAnswer => {
            cx.router[key].counts.rona += 1;
            cx.router[missed.queue].counts.rona += 1;
        }
        MissedOfferReason::Rejected if counts_declines => {
            cx.router[key].counts.declined += 1;
            cx.router[missed.queue].counts.declined += 1;
        }
        _ => {}
    }

    let reason = match missed.reason {
        MissedOfferReason::NoAnswer => "rona",
        MissedOfferReason::Busy => "busy",
        MissedOfferReason::Rejected => "rejected",
        MissedOfferReason::Unreachable => "unreachable",
        MissedOfferReason::DeviceFailed => NO_AUDIO,
    };
    let id = cx.calls[missed.item].id();
    cx.router.miss_offer(key, missed, reason.into(), cx.now);
    record_state_changes(cx, reason, id);
}

/// Makes an agent not ready after their phone's media has failed, because the next call would
/// fail too. A break or logout that the agent chose stays in effect, and nothing changes while
/// another of the agent's phones rings.
pub(crate) fn pause_agent_without_audio(cx: &mut Context<impl AgentHooks>, name: &str) {
    let Ok(key) = cx.agent_key(name) else { return };
    let agent = &cx.router[key];
    let stays_away = *agent.next_presence() != NextPresence::Ready
        || matches!(
            agent.presence(),
            AgentPresence::LoggedOut | AgentPresence::NotReady { until: None, .. }
        );
    if !stays_away && agent.reserved_item().is_none() {
        let not_ready = NextPresence::NotReady { reason: NO_AUDIO.into() };
        stop_taking_calls(cx, key, not_ready, NO_AUDIO);
    }
}

/// Assigns a call to the agent, or updates the stage of an assigned call.
pub(crate) fn assign_call(
    cx: &mut Context<impl AgentHooks>,
    key: AgentKey,
    call: CallKey,
    stage: AssignmentStage,
) {
    let row = &cx.calls[call];
    debug_assert!(!row.is_ended(), "an ended call cannot occupy an agent");
    let id = row.id();
    let assigned = AssignedItem { item: call, stage, is_outbound: row.is_from(key) };

    // Only a conversation with a customer can get a disposition.
    let is_customer_call =
        row.is_outbound() || !row.is_internal() && row.static_contact_agent != Some(key);
    if stage != AssignmentStage::Reserved && is_customer_call {
        add_recent_call(cx, key, call);
    }

    cx.router.assign(key, assigned, cx.now);
    record_state_changes(cx, "", id);
}

/// Removes a call from the agent without starting wrap-up or resetting the agent's idle time.
pub(crate) fn unassign_call(cx: &mut Context, key: AgentKey, call: CallKey, reason: &str) {
    let id = cx.calls[call].id();
    forget_static_contact(cx, key, call);
    cx.router.unassign(key, call, cx.now);
    record_state_changes(cx, reason, id);

    if cx.router[key].is_retired() && cx.router[key].assigned().is_empty() {
        delete_agent(cx, key, id);
    }
}

/// An agent has one assignment for a call, even if they are also its caller. A call that still named them
/// could outlive their deletion.
fn forget_static_contact(cx: &mut Context, key: AgentKey, call: CallKey) {
    if Feature::StaticContactRelease.is_enabled(cx.cluster_version)
        && cx.calls[call].static_contact_agent == Some(key)
    {
        cx.calls[call].static_contact_agent = None;
    }
}

/// Ends the agent's part in a conversation. The agent moves to a pending state, to wrap-up or
/// to ready.
pub(crate) fn finish_agent_conversation(
    cx: &mut Context,
    key: AgentKey,
    call: CallKey,
    queue_seconds: u32,
) {
    let id = cx.calls[call].id();
    forget_static_contact(cx, key, call);
    let agent = &cx.router[key];
    if agent.is_retired() && agent.assigned().iter().all(|assigned| assigned.item == call) {
        return delete_agent(cx, key, id);
    }

    // A very short conversation, such as a wrong number, needs no wrap-up.
    let is_short = agent.last_conversation.is_some_and(|(queue, handle_ms)| {
        handle_ms < u64::from(cx.router[queue].policy.document.short_talk_seconds) * 1000
    });
    let wrap_up_ms = (!is_short).then_some(u64::from(queue_seconds) * 1000);

    cx.router.finish(key, call, wrap_up_ms, cx.now);
    record_state_changes(cx, "", id);
}
