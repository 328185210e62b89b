//! Connects, holds, transfers and ends calls, and writes their call detail records (CDRs).
//!
//! This file ends calls. The submodules handle conversations, transfers and consultations. A call
//! that goes to a queue, an IVR flow or voicemail leaves this module through [`CallHooks`].

mod call_forwarding;
mod call_hooks;
mod call_refusals;
mod conference_audio;
mod conference_participants;
mod connected_calls;
mod consultation_endings;
mod consultations;
mod dial_permissions;
mod external_parties;
mod static_contact_calls;
mod transfer_targets;
mod transfers;
mod warm_transfers;
mod whispers;

pub(crate) use call_forwarding::{forward, forward_direct, no_answer_rule, stop_ringing_mobile};
pub(crate) use call_hooks::CallHooks;
pub(crate) use call_refusals::{report_refusal, report_release};
pub(crate) use conference_participants::{control_participant, keep_emergency_consultation};
pub(crate) use connected_calls::{
    connect_party, end_call_part, has_queue_to_return_to, hold, requeue_after_agent_lost, resume,
    start_conversation,
};
pub(crate) use consultation_endings::{
    complete_consultation, consultation_leg_ended, expire_consultation,
};
pub(crate) use consultations::{consult, consult_call, consultation_answered, control_call};
pub use dial_permissions::may_forward_to;
pub(crate) use dial_permissions::{
    check_transfer_allowed, dial_refusal, external_address, is_internal_number, outbound_caller_id,
    restrict_redirect, tenant_caller_id,
};
pub(crate) use external_parties::{
    check_return, end_handed_back_call, expire_external_party, return_from_external_party,
};
pub(crate) use static_contact_calls::{free_static_contact_agent, occupy_static_contact_agent};
pub(crate) use transfer_targets::{
    expire_transfer, may_hop, pull_transfer, target_answered, target_failed, withdraw_target,
};
pub(crate) use transfers::{
    blind_transfer, check_target, resolve_target, target_party, transfer_call, transfer_caller_to,
    transfer_to, write_transfer_result,
};
pub(crate) use warm_transfers::{fail_warm_transfer, leave_customer_in_queue};
pub(crate) use whispers::{accept_offer, queue_whisper, whispering_leg};

use std::sync::Arc;

use cluster_version::Feature;
use core_types::v1::EndLeg;

use crate::call_store::{
    Call, CallAttributes, CallLeg, CallState, DesiredLegState, PromptKind, ReleaseReason,
};
use crate::commands::{CommandAccepted, CommandReply};
use crate::config_document::AnswerMode;
use crate::context::Context;
use crate::slab_table::{AgentKey, CallKey, QueueKey};
use crate::state_machine_output::{CallOutcome, CallRecord, RecordKind};
use crate::tenant_limits::STAR_CODE_RESULT_MS;
use crate::{
    CallId, agents, announcements, call_legs, call_timeline, call_timers, statistics, waiting_calls,
};
use connected_calls::end_conversation;
use transfers::cancel_transfer;
use warm_transfers::end_waiting_conversation;
use whispers::may_connect_at_once;

/// Creates the caller's leg of a new call, answered or ringing according to the queue's answer
/// mode.
pub(crate) fn add_caller_leg(cx: &mut Context, key: CallKey, queue: QueueKey) {
    if cx.calls[key].caller_leg().is_some() {
        return;
    }
    let desired = match cx.router[queue].policy.document.answer() {
        AnswerMode::Unspecified | AnswerMode::OnEntry => DesiredLegState::music(),
        AnswerMode::OnAgent | AnswerMode::EarlyMusic => DesiredLegState::Alert,
    };
    call_legs::add_leg(cx, key, None, desired);
}

/// Rejects a call before it reaches an agent, and writes its CDR.
pub(crate) fn reject_call(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    queue: Option<QueueKey>,
    release: ReleaseReason,
    status: u16,
) {
    report_release(cx, key, release);
    if let Some(queue) = queue {
        cx.router[queue].counts.refused += 1;
    }
    statistics::count_unqueued_end(cx, key, CallOutcome::Refused);
    let record = write_call_record(cx, key, queue, CallOutcome::Refused, "system");
    cx.calls[key].state = CallState::Ended { record };
    if cx.calls[key].caller_leg().is_none() {
        call_legs::add_leg(cx, key, None, DesiredLegState::Released { release, status });
    } else {
        call_legs::set_caller_leg_state(cx, key, DesiredLegState::Released { release, status });
    }
    free_calling_agent(cx, key);
    call_timers::set_call_timer(cx, key);
}

/// Writes the CDR. Returns it without the timeline, which the ended call still holds.
fn write_call_record(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    queue: Option<QueueKey>,
    outcome: CallOutcome,
    ended_by: &str,
) -> Arc<CallRecord> {
    debug_assert!(!cx.calls[key].is_ended(), "a call must have only one CDR");

    let recording_missed_reason = CallHooks::call_ended(cx, key);
    call_timeline::end_timeline(cx, key, outcome);
    let record = call_record(cx, key, queue, outcome, ended_by);
    let complete = CallRecord { recording_missed_reason, ..cx.calls[key].with_timeline(&record) };
    cx.write_record(RecordKind::Call(complete));
    record
}

fn call_record(
    cx: &Context,
    key: CallKey,
    queue: Option<QueueKey>,
    outcome: CallOutcome,
    ended_by: &str,
) -> Arc<CallRecord> {
    let call = &cx.calls[key];
    let entry = call.queue_entry();
    let first = call.parts.first();
    Arc::new(CallRecord {
        call: call.id(),
        number: call.number.to_string(),
        caller: call.caller().to_string(),
        queue: queue.map(|queue| cx.router[queue].name().to_string()).unwrap_or_default(),
        agent: call.parts.last().map(|part| part.agent.clone()).unwrap_or_default(),
        offered_ms: call.arrived_at,
        answered_ms: first.map_or(0, |part| part.from_ms),
        ended_ms: cx.now,
        outcome: outcome as i32,
        ended_by: ended_by.to_owned(),
        offers: call.offer_count,
        gateway: cx.gateways[call.gateway()].id().to_string(),
        parts: call.parts.clone(),
        priority: entry.map_or(0, |entry| u32::from(entry.sort_key.priority)),
        callback: call.called_back,
        skills: entry
            .map(|entry| cx.router.skills().text(entry.requirements).to_owned())
            .unwrap_or_default(),
        waited_ms: call.waited_ms,
        made_by: call.placed_by.as_deref().unwrap_or_default().to_owned(),
        requested_by: call.requested_by().unwrap_or_default().to_owned(),
        caller_normal: call.caller_e164.as_deref().unwrap_or_default().to_owned(),
        closed_by: call.closed_by.as_deref().unwrap_or_default().to_owned(),
        team: call.parts.last().map(|part| part.team.clone()).unwrap_or_default(),
        region: call.region.as_deref().unwrap_or_default().to_owned(),
        ..call.attributes.as_deref().map(CallAttributes::to_call_record).unwrap_or_default()
    })
}

pub(crate) fn clear_call(
    cx: &mut Context<impl CallHooks>,
    id: CallId,
    ended_by: &str,
) -> CommandReply {
    let key = cx.calls.call_key(id)?;
    cx.check_name("by", ended_by)?;
    let ended_by =
        if ended_by.is_empty() { "admin".to_owned() } else { format!("admin:{ended_by}") };
    let call = &cx.calls[key];
    let outcome = match call.state {
        CallState::Ended { .. } => return Ok(CommandAccepted),
        CallState::Talking(_) => CallOutcome::Completed,
        _ if call.was_answered() => CallOutcome::Completed,
        CallState::InFlow
        | CallState::Waiting
        | CallState::ExternalRouting { .. }
        | CallState::Offered(_)
        | CallState::CallingBack { .. }
        | CallState::Originating(_)
        | CallState::Transferring(_) => CallOutcome::Abandoned,
        CallState::Dialling(_) => CallOutcome::Refused,
        CallState::FinalPrompt { done, .. } => final_prompt_outcome(done),
    };
    end_call(cx, key, outcome, &ended_by, ReleaseReason::Cleared);
    Ok(CommandAccepted)
}

/// Ends a queued call with the outcome "refused", unless an agent waits there for a warm transfer.
pub(crate) fn refuse_queued_call(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    release: ReleaseReason,
) {
    if cx.calls[key].waiting_agent().is_some() {
        return fail_warm_transfer(cx, key);
    }
    end_call(cx, key, CallOutcome::Refused, "system", release);
}

/// Ends a live call: writes its CDR, frees its agents and releases all its legs.
pub(crate) fn end_call(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    outcome: CallOutcome,
    ended_by: &str,
    release: ReleaseReason,
) {
    CallHooks::close_voicemail(cx, key);
    end_waiting_conversation(cx, key, false);

    // Take the call away from its queue and its agents.
    let is_queued = cx.calls[key].active_queue_entry().is_some();
    match cx.calls[key].state {
        CallState::Waiting | CallState::ExternalRouting { .. } => cx.router.dequeue(key),
        CallState::Offered(_) => {
            waiting_calls::withdraw_offer(cx, key, release, "call ended");
            cx.router.dequeue(key);
        }
        CallState::CallingBack { agent, .. } => {
            cx.router.dequeue(key);
            agents::unassign_call(cx, agent, key, "call ended");
        }
        CallState::Dialling(_) => CallHooks::stop_dialling(cx, key, release),
        CallState::Transferring(_) => cancel_transfer(cx, key, "caller-left"),
        CallState::Talking(_) => end_conversation(cx, key),
        CallState::InFlow | CallState::Originating(_) | CallState::FinalPrompt { .. } => {}
        CallState::Ended { .. } => panic!("a call must not be ended twice"),
    }

    let queue = cx.calls[key].queue();
    if is_queued {
        statistics::count_queued_end(cx, key, outcome, release);
    } else {
        statistics::count_unqueued_end(cx, key, outcome);
    }
    dial_permissions::charge_placing_agent(cx, key);
    let record = write_call_record(cx, key, queue, outcome, ended_by);
    cx.calls.unindex_callback(key, &mut cx.router);
    cx.calls[key].state = CallState::Ended { record };

    // The ended call stays until its gateway has hung up the last leg.
    free_calling_agent(cx, key);
    release_legs(cx, key, release);
    if let Some(queue) = queue {
        waiting_calls::drop_queue_when_done(cx, queue);
    }
    call_timers::set_call_timer(cx, key);
    cx.calls.drop_call_without_legs(key);
}

fn release_legs(cx: &mut Context, key: CallKey, release: ReleaseReason) {
    debug_assert!(cx.calls[key].is_ended(), "a live call needs its legs");

    let legs = cx.calls[key].legs();
    let active_legs =
        legs.iter().filter(|leg| !matches!(leg.desired, DesiredLegState::Released { .. }));
    for leg in active_legs.map(|leg| leg.number()).collect::<Vec<_>>() {
        call_legs::release_leg(cx, key, leg, release);
    }
}

/// Returns the CDR outcome for a call that ends after an announcement, such as the result of a star
/// code. It is `Completed` if the requested action succeeded (`done`), and `Refused` otherwise.
pub(crate) fn final_prompt_outcome(done: bool) -> CallOutcome {
    if done { CallOutcome::Completed } else { CallOutcome::Refused }
}

/// Adds a ringing leg for each of the agent's phones and returns the leg numbers.
pub(crate) fn add_agent_legs(cx: &mut Context, key: CallKey, agent: AgentKey) -> Vec<u32> {
    let is_automatic = may_connect_at_once(cx, &cx.calls[key], agent);
    let mut phones: Vec<_> = cx.router[agent].legs_to_ring(cx.cluster_version).collect();
    // Several phones must not all answer by themselves.
    if is_automatic && cx.router[agent].policy.auto_answer {
        phones.truncate(1);
        if let [DesiredLegState::Ring(phone)] = &mut phones[..] {
            phone.auto_answer = true;
        }
    }

    if !phones.is_empty() {
        call_timeline::begin_agent_ring(cx, key, agent);
    }
    let ring = |phone| call_legs::ring_phone(cx, key, agent, (phone, is_automatic));
    phones.into_iter().map(ring).collect()
}

/// Plays an announcement over the music on hold, if the caller hears music and no agent is waiting
/// in their place.
pub(crate) fn announce_over_music(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    mut parts: Vec<String>,
) {
    if !cx.calls[key].hears_announcements() {
        return;
    }
    // This announcement interrupts any IVR prompt that is playing, so append that prompt to
    // have it replayed.
    let interrupted = CallHooks::current_flow_prompt(cx, key)
        .filter(|_| Feature::ResumableFlows.is_enabled(cx.cluster_version));
    let report_end = interrupted.is_some();
    parts.extend(interrupted.into_iter().flatten());
    announcements::set_announcement(cx, key, parts, report_end);
    call_legs::set_caller_leg_state(cx, key, DesiredLegState::music());
}

/// Frees the agent on the caller's side of a call that has ended. The agent gets no wrap-up time.
fn free_calling_agent(cx: &mut Context, key: CallKey) {
    if let Some(agent) =
        cx.calls[key].calling_agent.take().filter(|agent| cx.router.agents().get(*agent).is_some())
    {
        agents::unassign_call(cx, agent, key, "");
    }
    free_static_contact_agent(cx, key);
}

/// Ends an agent's call that no target accepted. A busy target is reported as SIP 486.
fn reject_agent_call(cx: &mut Context<impl CallHooks>, key: CallKey, reason: &str) {
    // The phone of a click to call has answered, so it can no longer play a busy tone by itself.
    if cx.calls[key].requested_by().is_some() {
        return play_code_result(cx, key, false);
    }
    if reason == "busy" {
        let busy = DesiredLegState::Released { release: ReleaseReason::NotTaken, status: 486 };
        call_legs::set_caller_leg_state(cx, key, busy);
    }
    end_call(cx, key, CallOutcome::Refused, "system", ReleaseReason::NotTaken);
}

/// Tells an agent's phone why the call that it has dialled failed, if `end` has just made it fail. An
/// agent must be able to tell a wrong number and a blocked caller ID from a busy line.
pub(crate) fn pass_on_refusal(cx: &mut Context, key: CallKey, end: &EndLeg) {
    let is_rejected = |leg: &CallLeg| {
        matches!(leg.desired, DesiredLegState::Released { release: ReleaseReason::NotTaken, .. })
            && !leg.answered
    };
    let is_agent_call =
        |call: &Call| call.placed_by.is_some() && call.caller_leg().is_some_and(is_rejected);
    if !Feature::LegRecords.is_enabled(cx.cluster_version)
        || !cx.calls.get(key).is_some_and(is_agent_call)
    {
        return;
    }

    // Statuses such as 401 or 420 would make a phone repeat the call. A 503 may be the gateway's own.
    let status = match (end.sip_status, end.q850_cause) {
        (_, 1 | 22) | (404 | 410 | 604, _) => 404,
        (_, 28) | (484, _) => 484,
        (_, 17) | (486 | 503 | 600, _) => return,
        (status @ (403 | 480 | 603 | 607 | 608), _) => status as u16,
        (402 | 428 | 433 | 436..=438, _) => 403,
        (400..=407 | 409..=479 | 481..=483 | 485 | 488..=599 | 606, _) => 502,
        _ => return,
    };
    let refused = DesiredLegState::Released { release: ReleaseReason::FarEndRefused, status };
    call_legs::set_caller_leg_state(cx, key, refused);
}

/// Answers the phone, plays a success or failure prompt, and then hangs up.
pub(crate) fn play_code_result(cx: &mut Context, key: CallKey, done: bool) {
    cx.calls[key].state = CallState::FinalPrompt { until: cx.now + STAR_CODE_RESULT_MS, done };
    let prompt = if done { PromptKind::Success } else { PromptKind::Failure };
    call_legs::set_caller_leg_state(cx, key, DesiredLegState::play(prompt));
    call_timers::set_call_timer(cx, key);
}
