//! Keeps each call's timer at its earliest deadline. `call_control` handles the timers that fire.

use cluster_version::Feature;

use crate::Timestamp;
use crate::call_store::{Call, CallState, ConsultationStage};
use crate::context::Context;
use crate::slab_table::CallKey;
use crate::timer_queue::TenantTimer;

/// Recomputes the call's timer after its state may have changed.
pub(crate) fn set_call_timer(cx: &mut Context, key: CallKey) {
    let Some(call) = cx.calls.get(key) else { return };
    let due = call_deadline(cx, call);
    cx.timers.update(TenantTimer::Call(key), &mut cx.calls[key].timer, due);
    // Every change of the call's flow step or queue passes through here.
    cx.mark_for_recording_update(key);
}

/// Returns the call's earliest deadline.
pub(crate) fn call_deadline(cx: &Context, call: &Call) -> Option<Timestamp> {
    if let Some(since) = call.orphaned_since {
        // A gateway that is only cut off still carries the call, and can return later than a dead one.
        let timeout_ms = match Feature::GatewayPartitions.is_enabled(cx.cluster_version) {
            true => cx.limits.partition_timeout_ms,
            false => cx.limits.orphan_timeout_ms,
        };
        return call.adopted_at.or(Some(since.saturating_add(timeout_ms)));
    }

    let state = match &call.state {
        CallState::InFlow | CallState::Waiting | CallState::Ended { .. } => None,
        CallState::ExternalRouting { until, .. }
        | CallState::CallingBack { until, .. }
        | CallState::FinalPrompt { until, .. } => Some(*until),
        CallState::Offered(offer) => Some(offer.terms.until),
        CallState::Dialling(dialling) => Some(dialling.until),
        CallState::Originating(origination) => Some(origination.until),
        CallState::Transferring(transfer) => Some(transfer.until),
        CallState::Talking(_) => match call.consultation_stage() {
            Some(ConsultationStage::Ringing { until }) => Some(until),
            Some(_) | None => None,
        },
    };
    let flow = call.execution.as_deref().filter(|_| call.is_in_flow());
    let flow = flow.map(|execution| execution.until);
    let moving = call.next_move_deadline().map(|(until, _)| until);
    let others = [flow, call.external_until(), call.pause_deadline(), call.idle_until(), moving];
    let state = others.into_iter().flatten().chain(state).min();
    let Some(entry) = call.active_queue_entry() else { return state };
    let is_waiting = call.state == CallState::Waiting;
    let callback = entry.callback.as_deref();
    let times = entry.announce_at.iter().copied().chain([
        state,
        entry.step_at,
        entry.tier_at,
        entry.wait_until.filter(|_| is_waiting && callback.is_none()),
        entry.preferred_agent.and_then(|preferred| preferred.until).filter(|_| is_waiting),
        entry.excluded_until.filter(|_| is_waiting),
        callback.map(|callback| callback.expires).filter(|_| is_waiting),
        callback.and_then(|callback| callback.deferred_until).filter(|_| is_waiting),
    ]);
    times.flatten().min()
}

/// Keeps a queued call's time limits from counting a jump of `ms`.
pub(crate) fn keep_place_over_jump(cx: &mut Context, key: CallKey, ms: u64) {
    if cx.calls[key].active_queue_entry().is_some() {
        cx.calls.postpone_queue_limits(key, ms);
        set_call_timer(cx, key);
    }
}

/// Postpones the call's timeouts by `ms`. This covers the IVR step, the inter-digit timeout,
/// ringing, the external routing request and the final prompt. If the call is ringing at an
/// agent, its next queue overflow action is postponed too.
pub(crate) fn extend_call_deadlines(cx: &mut Context, key: CallKey, ms: u64) {
    let postpone = |last_key_at: &mut Timestamp| {
        if *last_key_at != 0 {
            *last_key_at = last_key_at.saturating_add(ms);
        }
    };
    if let Some(attributes) = &mut cx.calls[key].attributes {
        postpone(&mut attributes.last_key_at);
    }
    if let Some(until) = cx.calls[key].external_until() {
        cx.calls.set_external_until(key, Some(until.saturating_add(ms)));
        set_call_timer(cx, key);
    }
    if let Some(execution) = &mut cx.calls[key].execution {
        execution.until = execution.until.saturating_add(ms);
        if execution.ignore_digits_until != 0 {
            execution.ignore_digits_until = execution.ignore_digits_until.saturating_add(ms);
        }
        set_call_timer(cx, key);
    }
    if !matches!(
        cx.calls[key].state,
        CallState::InFlow | CallState::Waiting | CallState::Ended { .. }
    ) {
        match &mut cx.calls[key].state {
            CallState::Offered(offer) => {
                offer.terms.until = offer.terms.until.saturating_add(ms);
                if Feature::DelayedOverflow.is_enabled(cx.cluster_version)
                    && let Some(entry) = cx.calls[key].queue_entry()
                {
                    let at = entry.step_at.map(|at| at.saturating_add(ms));
                    cx.calls.schedule_overflow_step(key, entry.step, at);
                }
            }
            CallState::ExternalRouting { until, .. }
            | CallState::CallingBack { until, .. }
            | CallState::FinalPrompt { until, .. } => {
                *until = until.saturating_add(ms);
            }
            CallState::Transferring(transfer) => transfer.until = transfer.until.saturating_add(ms),
            CallState::Dialling(dialling) => dialling.extend_timeout(ms),
            CallState::Originating(origination) => {
                origination.until = origination.until.saturating_add(ms);
            }
            CallState::Talking(conversation) => {
                postpone(&mut conversation.star_code.last_key_at);
                if let Some(consultation) = &mut conversation.consultation
                    && let ConsultationStage::Ringing { until } = &mut consultation.stage
                {
                    *until = until.saturating_add(ms);
                }
            }
            CallState::InFlow | CallState::Waiting | CallState::Ended { .. } => {}
        }
        set_call_timer(cx, key);
    }
}
