//! Handles a gateway's reports that a leg has been answered, confirmed or ended, or has played its
//! announcement.

use cluster_version::Feature;
use core_types::v1::{AnswerLeg, ConfirmLeg, EndAnnouncement, EndLeg, SegmentKind};

use super::click_to_call::{agent_phone_failed, dial_destination};
use super::emergency_calls::backdate_answer;
use super::expire_call;
use super::media_connection::wait_for_media;
use super::phone_requests::redirect_targets;
use crate::call_store::{
    self, CALLER_LEG, CallState, ConnectedParty, DesiredLegState, PromptKind, ReleaseReason,
    unknown_leg,
};
use crate::calls::{self, final_prompt_outcome};
use crate::commands::{CommandAccepted, CommandRejection, CommandReply, EndCause, limit_reached};
use crate::config_document::Target;
use crate::context::Context;
use crate::parts::Parts;
use crate::slab_table::CallKey;
use crate::state_machine_output::CallOutcome;
use crate::tenant_limits::TenantLimits;
use crate::{
    agents, call_legs, call_timeline, call_timers, campaigns, gateway_handover, ivr, leg_records,
    monitoring, queues, voicemail,
};

pub(crate) fn answer_leg(cx: &mut Context<Parts>, request: AnswerLeg) -> CommandReply {
    let (key, leg) = cx.calls.resolve_leg(request.call, request.leg, request.tenure)?;
    store_dialog_state(cx, key, leg, request.passport)?;

    let call = &mut cx.calls[key];
    let row = call.leg_mut(leg).expect("the leg exists after its dialog state is stored");
    row.answered = true;
    row.cancelled_invite = None;
    if let DesiredLegState::Released { release, status } = row.desired {
        // The phone answered after its leg was already released. Tell the gateway again to hang
        // up, so that the leg does not stay connected.
        call_legs::set_leg_state(cx, key, leg, DesiredLegState::Released { release, status });
        campaigns::count_late_answer(&mut cx.parts.campaigns, &cx.calls, cx.now, key, leg);
        return Ok(CommandAccepted);
    }
    if row.is_monitor {
        monitoring::monitor_answered(cx, key, leg);
        return Ok(CommandAccepted);
    }
    // A gateway that takes a leg over may report its answer again.
    if row.desired.is_whisper() {
        return Ok(CommandAccepted);
    }
    let is_external = matches!(row.desired, DesiredLegState::Dial { .. });
    if is_external && call.requires_confirmation(leg) {
        // Require a DTMF confirmation, because an answering machine may have picked up.
        call_legs::set_leg_state(cx, key, leg, DesiredLegState::play(PromptKind::PressKey));
        return Ok(CommandAccepted);
    }
    leg_accepted(cx, key, leg);
    backdate_answer(cx, key, request.connected_ms);
    Ok(CommandAccepted)
}

/// Connects a leg whose called party has accepted the call.
pub(super) fn leg_accepted(cx: &mut Context<Parts>, key: CallKey, leg: u32) {
    cx.calls[key].leg_mut(leg).into_iter().for_each(call_legs::confirm_connection);

    match &cx.calls[key].state {
        CallState::Offered(offer) => {
            if let Some(&answered) = offer.ringing.iter().find(|ringing| ringing.leg == leg) {
                calls::accept_offer(cx, key, answered);
            }
        }
        CallState::CallingBack { leg: called, .. } if *called == leg => {
            queues::callback_answered(cx, key)
        }
        &CallState::Dialling(dialling) => campaigns::campaign_leg_answered(cx, key, dialling, leg),
        CallState::Originating(_) => dial_destination(cx, key, leg),
        CallState::Transferring(transfer)
            if transfer.ringing.iter().any(|(_, ringing)| *ringing == leg) =>
        {
            calls::target_answered(cx, key, leg);
        }
        CallState::Talking(_) if cx.calls[key].is_consulted_on(leg) => {
            calls::consultation_answered(cx, key, leg)
        }
        CallState::InFlow
        | CallState::Waiting
        | CallState::ExternalRouting { .. }
        | CallState::CallingBack { .. }
        | CallState::Transferring(_)
        | CallState::Talking(_)
        | CallState::FinalPrompt { .. }
        | CallState::Ended { .. } => {}
    }
}

pub(crate) fn confirm_leg(cx: &mut Context<Parts>, request: ConfirmLeg) -> CommandReply {
    let (key, leg) = cx.calls.resolve_leg(request.call, request.leg, request.tenure)?;

    // A gateway sends an empty dialog state to signal that it cannot reach the remote party. Resend
    // the leg's instructions, so that the gateway gets the current route.
    if request.passport.is_empty() && Feature::PhoneRecovery.is_enabled(cx.cluster_version) {
        cx.calls.resend_order(key, leg);
        return Ok(CommandAccepted);
    }
    store_dialog_state(cx, key, leg, request.passport)?;

    // A confirmed SIP dialog means that the caller's leg has been answered. An agent's leg counts
    // as answered only after the `AnswerLeg` command.
    let call = &mut cx.calls[key];
    if leg == call.caller_leg || leg == CALLER_LEG {
        call.leg_mut(leg).expect("the resolved leg exists").answered = true;
    }
    wait_for_media(cx, key, leg);
    Ok(CommandAccepted)
}

fn store_dialog_state(
    cx: &mut Context,
    key: CallKey,
    leg: u32,
    dialog_state: Vec<u8>,
) -> Result<(), CommandRejection> {
    check_dialog_state(&cx.limits, &dialog_state)?;
    let counts_failovers = Feature::LegRecords.is_enabled(cx.cluster_version);
    let row = cx.calls[key].leg_mut(leg).expect("the resolved leg exists");
    if !dialog_state.is_empty() {
        row.dialog_state = dialog_state.into_boxed_slice();
    }
    if let Some(previous_sip) = row.previous_gateway.take() {
        row.failovers = row.failovers.saturating_add(counts_failovers.into());
        gateway_handover::finish_handover(cx, key, leg, &previous_sip);
        ivr::expect_stray_digits(&mut cx.calls, cx.now, key);
    }
    cx.gateways.mark_for_handover(key, &cx.calls);
    Ok(())
}

pub(super) fn check_dialog_state(
    limits: &TenantLimits,
    dialog_state: &[u8],
) -> Result<(), CommandRejection> {
    if dialog_state.len() > limits.dialog_state_bytes_max {
        return limit_reached("the SIP dialog state is too large to store");
    }
    Ok(())
}

pub(crate) fn end_leg(cx: &mut Context<Parts>, end: &EndLeg) -> CommandReply {
    let cause = end.cause();
    let (key, leg) = cx.calls.resolve_leg(end.call, end.leg, end.tenure)?;

    // The leg names the agent whose dial permissions limit a redirect, so this precedes its removal.
    let mut moved_to = Vec::new();
    if cause == EndCause::Moved {
        moved_to = redirect_targets(cx, &end.moved_to);
        calls::restrict_redirect(cx, key, leg, &mut moved_to);
    }

    // Without this leg, the call may be stable enough to leave a draining gateway.
    cx.gateways.mark_for_handover(key, &cx.calls);
    let index = cx.calls[key].legs().iter().position(|row| row.number() == leg);
    let ended = cx.calls.remove_leg(key, index.ok_or_else(unknown_leg)?);
    if ended.connection.is_some() {
        call_timers::set_call_timer(cx, key);
    }
    let is_dropped = leg_records::record_end(cx, key, &ended, end);

    // A supervisor's leg does not affect the call, and `update_monitoring` notices that it is gone.
    if ended.is_monitor {
        cx.calls.drop_call_without_legs(key);
        return Ok(CommandAccepted);
    }

    // The call no longer needs a released leg, but a 200 OK that crossed the CANCEL still counts.
    if ended.is_released() {
        if (200..300).contains(&end.sip_status) {
            campaigns::count_late_answer(&mut cx.parts.campaigns, &cx.calls, cx.now, key, leg);
        }
        cx.calls.drop_call_without_legs(key);
        return Ok(CommandAccepted);
    }

    // A carrier that refuses to move an open connection has not made the agent miss the call.
    if ended.is_moving_connection()
        && cause != EndCause::Hangup
        && call_legs::dial_again(cx, key, leg)
    {
        return Ok(CommandAccepted);
    }

    let was_dialled = matches!(ended.desired, DesiredLegState::Dial { .. });
    if was_dialled {
        cx.numbers.remove_toll_targets(&mut moved_to);
    }

    // A phone that hangs up because of a fault has not finished its conversation.
    let is_talking = matches!(cx.calls[key].state, CallState::Talking(_));
    let is_cut_off = is_dropped && is_talking && cause == EndCause::Hangup;
    cx.hang_up_delay_ms = crate::figures::report_delay_ms(cx, end);
    active_leg_ended(
        cx,
        key,
        (leg, if is_cut_off { EndCause::Failed } else { cause }),
        end,
        moved_to,
    );
    cx.hang_up_delay_ms = 0;
    if was_dialled {
        calls::pass_on_refusal(cx, key, end);
    }

    if let Some(agent) = ended.party.as_deref().filter(|_| cause == EndCause::NoMedia) {
        agents::pause_agent_without_audio(cx, agent);
    }
    cx.calls.drop_call_without_legs(key);
    Ok(CommandAccepted)
}

/// Passes the end of a leg that had not been released to the part that is handling the call.
fn active_leg_ended(
    cx: &mut Context<Parts>,
    key: CallKey,
    (leg, cause): (u32, EndCause),
    end: &EndLeg,
    moved_to: Vec<(Target, u64)>,
) {
    let call = &cx.calls[key];
    let is_caller = leg == call.caller_leg;
    debug_assert!(call.leg(leg).is_none(), "the leg must already be removed");

    match &call.state {
        _ if call.waiting_conversation().is_some_and(|it| it.leg == leg) => {
            calls::leave_customer_in_queue(cx, key)
        }
        CallState::InFlow | CallState::Waiting | CallState::ExternalRouting { .. } => {
            assert!(is_caller, "a waiting call has only the caller's leg");
            caller_left(cx, key, cause);
        }
        CallState::Offered(_) | CallState::Transferring(_) if is_caller => {
            caller_left(cx, key, cause)
        }
        CallState::Offered(_) => queues::ring_failed(cx, key, leg, cause, moved_to),
        CallState::Transferring(_) if end.is_handed_back && !call.rings_an_agent(leg) => {
            calls::end_handed_back_call(cx, key, leg)
        }
        CallState::Transferring(_) => calls::target_failed(cx, key, leg, cause, moved_to),
        CallState::CallingBack { .. } => {
            call_timeline::end_segments(cx, key, SegmentKind::Ring, cause.into());
            queues::callback_missed(cx, key);
        }
        &CallState::Dialling(dialling) => {
            campaigns::campaign_leg_ended(cx, key, dialling, leg, end)
        }
        CallState::Originating(_) => agent_phone_failed(cx, key, leg, cause),
        CallState::Talking(_) if is_caller => {
            let ended_by = call.caller_side_name(cause);
            let outcome = match cause {
                EndCause::NoMedia => CallOutcome::Failed,
                _ => CallOutcome::Completed,
            };
            if !calls::keep_emergency_consultation(cx, key, ended_by) {
                calls::end_call(cx, key, outcome, ended_by, ReleaseReason::OtherSideEnded);
            }
        }
        CallState::Talking(conversation) if conversation.leg == leg => party_left(cx, key, cause),
        CallState::Talking(_) => calls::consultation_leg_ended(cx, key, leg, cause),
        CallState::FinalPrompt { done, .. } => {
            let outcome = final_prompt_outcome(*done);
            calls::end_call(cx, key, outcome, "caller", ReleaseReason::CallerLeft);
        }
        CallState::Ended { .. } => panic!("every leg of an ended call is already released"),
    }
}

/// Handles a caller's leg that ended while no agent was connected.
fn caller_left(cx: &mut Context<Parts>, key: CallKey, cause: EndCause) {
    let was_served = cx.calls[key].was_answered()
        || voicemail::has_left_voicemail(&cx.parts.voicemail, &cx.calls, cx.now, key);
    if queues::restore_callback(cx, key) {
        return;
    }
    match cause {
        EndCause::Hangup
        | EndCause::Cancelled
        | EndCause::NoAnswer
        | EndCause::Rejected
        | EndCause::Moved
        | EndCause::Busy => {
            let outcome = if was_served { CallOutcome::Completed } else { CallOutcome::Abandoned };
            calls::end_call(cx, key, outcome, "caller", ReleaseReason::CallerLeft);
        }
        EndCause::Unreachable
        | EndCause::Media
        | EndCause::NoMedia
        | EndCause::Ordered
        | EndCause::Failed
        | EndCause::Lost
        | EndCause::Unspecified => {
            calls::end_call(cx, key, CallOutcome::Failed, "system", ReleaseReason::Failed)
        }
    }
}

/// Handles the end of the connected party's leg.
fn party_left(cx: &mut Context<Parts>, key: CallKey, cause: EndCause) {
    let CallState::Talking(conversation) = &cx.calls[key].state else { return };
    if conversation.consultation.is_some() {
        return calls::complete_consultation(cx, key, false);
    }
    let role = match conversation.party {
        ConnectedParty::Agent(_) => "agent",
        ConnectedParty::External(_) => "target",
    };
    let ended_by = call_store::ending_party(cause, role);
    if role == "agent"
        && ended_by == "system"
        && Feature::RequeueOnPhoneLoss.is_enabled(cx.cluster_version)
        && calls::has_queue_to_return_to(cx, key)
    {
        return calls::requeue_after_agent_lost(cx, key);
    }
    if role == "agent" && ivr::begin_post_call_flow(cx, key) {
        return;
    }
    calls::end_call(cx, key, CallOutcome::Completed, ended_by, ReleaseReason::OtherSideEnded);
}

/// Handles a gateway's report that an announcement has finished playing.
pub(crate) fn end_speech(cx: &mut Context<Parts>, report: &EndAnnouncement) -> CommandReply {
    let (key, leg) = cx.calls.resolve_leg(report.call, report.leg, report.tenure)?;
    if report.is_recording_notice {
        ivr::withhold_recording(cx, key);
        return Ok(CommandAccepted);
    }
    let call = &cx.calls[key];
    let whisper = call.leg(leg).filter(|leg| leg.desired.is_whisper());
    if whisper.is_some_and(|it| it.announcement_number(PromptKind::Whisper) == report.number) {
        if !call_legs::repeat_while_moving(cx, key, leg) {
            leg_accepted(cx, key, leg);
        }
        return Ok(CommandAccepted);
    }
    if leg != call.caller_leg || report.number != call.announcement.number {
        return Ok(CommandAccepted);
    }

    if report.is_incomplete {
        ivr::note_missing_audio(cx, key);
    }
    if let CallState::FinalPrompt { done, .. } = cx.calls[key].state {
        let until = cx.now + campaigns::campaign_message_ended(cx, key, !report.is_incomplete);
        cx.calls[key].state = CallState::FinalPrompt { until, done };
        if until > cx.now {
            call_timers::set_call_timer(cx, key);
        } else {
            expire_call(cx, key);
        }
    } else if cx.calls.playing_announcement(key).is_some() {
        if voicemail::is_in_voicemail(&cx.parts.voicemail, &cx.calls, key) {
            voicemail::advance_voicemail(cx, key);
        } else if report.is_incomplete {
            ivr::prompt_failed(cx, key);
        } else {
            ivr::prompt_finished(cx, key);
        }
    }
    Ok(CommandAccepted)
}
