//! Ends an agent's wait in a queue during a warm transfer: a member answers, the agent completes or
//! cancels the transfer, or the queue turns the call away.

use core_types::v1::SegmentKind;

use super::conference_audio::route_audio;
use super::consultations::IN_CONSULTATION;
use super::transfers::write_transfer;
use super::{CallHooks, end_call_part, resume};
use crate::agents::AgentHooks;
use crate::call_store::{
    ConnectedParty, Consultation, ConsultedParty, ReleaseReason, SegmentResult,
};
use crate::commands::{CallControl, CommandAccepted, CommandReply, wrong_state};
use crate::context::Context;
use crate::figures::{self, VisitEnd};
use crate::slab_table::{AgentKey, CallKey};
use crate::{Name, call_legs, call_timeline, call_timers, statistics, waiting_calls};

/// Executes a call control operation of the agent who waits in the call's queue.
pub(super) fn control_warm_transfer(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    control: CallControl,
) -> CommandReply {
    match control {
        CallControl::Complete | CallControl::Leave => leave_customer_in_queue(cx, key),
        CallControl::TakeBack => {
            call_timeline::end_segments(cx, key, SegmentKind::Queue, SegmentResult::Cancelled);
            return_to_customer(cx, key, "taken-back");
        }
        CallControl::Swap | CallControl::Conference => {
            return wrong_state("nobody in the queue has answered yet");
        }
        CallControl::Hold | CallControl::Resume | CallControl::Unspecified => {
            return wrong_state(IN_CONSULTATION);
        }
    }
    Ok(CommandAccepted)
}

/// Connects the waiting agent to the member who has answered. The call must be dequeued.
pub(super) fn consult_member(
    cx: &mut Context<impl AgentHooks>,
    key: CallKey,
    member: AgentKey,
    leg: u32,
) {
    // The event names the member's queue, which the call is about to leave.
    call_timeline::write_consulted_event(cx, key, member);
    cx.calls.restore_conversation(key, &mut cx.router);
    cx.router[member].reset_missed_offers();
    let name = cx.router[member].name().clone();
    if let Some(segment) = call_timeline::current_segment(&mut cx.calls, key, SegmentKind::Consult)
    {
        segment.target = Some(name);
    }

    let party = ConnectedParty::Agent(member);
    let member = ConsultedParty { party, leg, since: cx.now, is_held: false };
    if let Some(conversation) = cx.calls.conversation_mut(key) {
        conversation.consultation = Consultation::of(vec![member], true);
    }
    route_audio(cx, key);
    call_timers::set_call_timer(cx, key);
}

/// Completes the transfer before a member has answered. The customer takes over the agent's place
/// in the queue.
pub(crate) fn leave_customer_in_queue(cx: &mut Context<impl CallHooks>, key: CallKey) {
    let Some(leg) = cx.calls[key].waiting_conversation().map(|it| it.leg) else { return };
    if cx.calls[key].leg(leg).is_some() {
        call_legs::release_leg(cx, key, leg, ReleaseReason::Transferred);
    }
    end_waiting_conversation(cx, key, true);
    CallHooks::begin_waiting_flow(cx, key);
    call_timers::set_call_timer(cx, key);
}

/// Ends the conversation of the agent who waits in the queue, if there is one. The call keeps its
/// place there. `is_transferred` is false if the whole call is about to end.
pub(super) fn end_waiting_conversation(
    cx: &mut Context<impl AgentHooks>,
    key: CallKey,
    is_transferred: bool,
) {
    let Some(agent) = cx.calls[key].waiting_agent() else { return };
    let (from, target) = (cx.router[agent].name().clone(), target_queue_name(cx, key));
    let remaining_agent = (!cx.router[agent].is_retired()).then_some(agent);

    // The conversation counts for its own queue, so it ends with that queue's entry in place.
    cx.router.dequeue(key);
    let (state, mut entry) = cx.calls.restore_conversation(key, &mut cx.router);
    if is_transferred {
        statistics::count_transfer_out(cx, key, agent);
        call_timeline::end_consult_segment(cx, key, SegmentResult::Transferred);
        end_call_part(cx, key, SegmentResult::Transferred);
        call_timeline::add_attended_transfer(cx, key, &from, &target);
    } else {
        call_timeline::end_consult_segment(cx, key, SegmentResult::Cancelled);
        end_call_part(cx, key, SegmentResult::Completed);
    }
    let result = if is_transferred { "done" } else { "caller-left" };
    write_transfer(cx, key, Some(from), "consult", &target, result);

    let (excluded, until) = waiting_calls::transfer_exclusion(cx, entry.queue, remaining_agent);
    entry.exclude_agent(excluded, until);
    cx.calls.set_entry_aside(key);
    cx.calls.set_queue_entry(key, Some(entry), &mut cx.router);
    cx.calls[key].state = state;
    waiting_calls::restore_position(cx, key);
    forget_warm_transfer(cx, key);
}

/// Returns the waiting agent to the customer, because the queue would forward or disconnect the call.
pub(crate) fn fail_warm_transfer(cx: &mut Context<impl AgentHooks>, key: CallKey) {
    statistics::count_overflow(cx, key);
    call_timeline::end_segments(cx, key, SegmentKind::Queue, SegmentResult::Overflowed);
    return_to_customer(cx, key, "no-answer");
}

fn return_to_customer(cx: &mut Context<impl AgentHooks>, key: CallKey, result: &'static str) {
    let Some(agent) = cx.calls[key].waiting_agent() else { return };
    let (from, target) = (cx.router[agent].name().clone(), target_queue_name(cx, key));
    waiting_calls::withdraw_all(cx, key, "taken-back");
    cx.router.dequeue(key);
    cx.calls.restore_conversation(key, &mut cx.router);
    forget_warm_transfer(cx, key);
    figures::end_visit(cx, key, VisitEnd::Other);

    call_timeline::end_consult_segment(cx, key, SegmentResult::of_transfer(result));
    write_transfer(cx, key, Some(from), "consult", &target, result);
    resume(cx, key);
    call_timers::set_call_timer(cx, key);
}

/// Discards what the call's warm transfer, if any, has set aside.
pub(super) fn forget_warm_transfer(cx: &mut Context, key: CallKey) {
    let queue = cx.calls[key].other_queue();
    cx.calls[key].warm_transfer = None;
    if let Some(queue) = queue {
        waiting_calls::drop_queue_when_done(cx, queue);
    }
}

fn target_queue_name(cx: &Context, key: CallKey) -> Name {
    cx.router[cx.calls.queue_entry(key).queue].name().clone()
}
