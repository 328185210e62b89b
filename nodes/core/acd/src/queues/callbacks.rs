//! Queued callbacks. The caller hangs up and keeps their position; when it is their turn, an agent
//! is reserved and the caller is dialled.

use cluster_version::Feature;
use core_types::v1::SegmentKind;
use router::{AssignmentStage, Offer};

use super::call_queueing::{is_full, move_to_queue, new_queue_entry};
use crate::agents::{self, AgentHooks};
use crate::call_store::{
    CallState, CallbackRequest, ConnectedParty, DesiredLegState, ReleaseReason, RingingLeg,
    SegmentResult,
};
use crate::calls::{self, CallHooks};
use crate::commands::{CommandAccepted, CommandRejection, CommandReply, invalid, wrong_state};
use crate::context::Context;
use crate::figures::{self, VisitEnd};
use crate::slab_table::{AgentKey, CallKey, QueueKey};
use crate::state_machine_output::CallOutcome;
use crate::tenant_limits::CALLBACK_AHEAD_MS_MAX;
use crate::{
    CallId, Name, Timestamp, announcements, call_legs, call_timeline, call_timers, statistics,
    waiting_calls,
};

pub(crate) fn request_callback(
    cx: &mut Context<impl CallHooks>,
    id: CallId,
    number: &str,
) -> CommandReply {
    let key = cx.calls.live_call_key(id)?;
    cx.check_name("number", number)?;
    let number: Name =
        if number.is_empty() { cx.calls[key].caller().clone() } else { number.into() };
    begin_callback(cx, key, &number)
}

pub(crate) fn begin_callback(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    number: &str,
) -> CommandReply {
    check_length(cx, number)?;
    let Some(entry) = cx.calls[key].active_queue_entry() else {
        return wrong_state("the call is not waiting in a queue");
    };
    if cx.calls[key].placed_by.is_some() {
        return wrong_state("a call made by an agent cannot become a callback");
    }
    if cx.calls[key].waiting_agent().is_some() {
        return wrong_state("an agent is waiting in the queue for this caller");
    }

    let queue = entry.queue;
    if entry.callback.is_some() {
        return Ok(CommandAccepted);
    }
    let Some(policy) = cx.router[queue].policy.callback() else {
        return wrong_state("callbacks are not enabled for this queue");
    };
    if let Some(refusal) = callback_refusal(cx, key, number) {
        return invalid(refusal);
    }

    let expires = cx.now.saturating_add(policy.expiry_ms);
    cx.router[queue].counts.callbacks_asked += 1;
    convert_to_callback(cx, key, queue, new_request(number, expires));
    Ok(CommandAccepted)
}

/// Turns a call in a flow into a callback of any queue, whether that is open or not. Without a `number`, the caller
/// ID is called.
pub(crate) fn schedule_callback(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    queue: QueueKey,
    number: Option<&str>,
    at: Timestamp,
) -> Result<(), CommandRejection> {
    let call = &cx.calls[key];
    if call.placed_by.is_some() || call.waiting_agent().is_some() {
        return wrong_state("a call with an agent on it cannot become a callback");
    }
    let e164 = number.or(call.caller_e164.as_deref()).filter(|it| it.starts_with('+'));
    let request = check_new_callback(cx, queue, number.unwrap_or(call.caller()), e164, at)?;

    if cx.calls.is_queued(key) {
        move_to_queue(cx, key, queue);
        cx.router[queue].counts.callbacks_asked += 1;
        convert_to_callback(cx, key, queue, request);
    } else {
        cx.calls[key].state = CallState::Waiting;
        enqueue_new_callback(cx, key, queue, request);
    }
    Ok(())
}

/// Checks that a queue accepts a callback that is due `at` or later, and returns the request.
pub(crate) fn check_new_callback(
    cx: &Context,
    queue: QueueKey,
    number: &str,
    e164: Option<&str>,
    at: Timestamp,
) -> Result<Box<CallbackRequest>, CommandRejection> {
    check_length(cx, number)?;
    let row = &cx.router[queue];
    let Some(policy) = row.policy.callback() else {
        return wrong_state("callbacks are not enabled for this queue; set the queue's callback");
    };
    if let Some(refusal) = core_types::dial_policy::rejection_reason(&cx.centre, number, e164) {
        return invalid(refusal);
    }
    if row.policy.document.going {
        return wrong_state("the queue is being deleted; choose another queue");
    }
    if is_full(cx, queue) {
        return wrong_state("the queue is full; try again later");
    }

    let at = at.max(cx.now);
    if at > cx.now + CALLBACK_AHEAD_MS_MAX {
        return invalid("the callback's time is more than 30 days away");
    }
    let opens = row.next_opening(at);
    if has_scheduled_callbacks(cx) {
        let Some(due) = opens.filter(|opens| *opens <= at + CALLBACK_AHEAD_MS_MAX) else {
            return wrong_state("the queue stays closed for more than 30 days; try again later");
        };
        let mut request = new_request(number, due.saturating_add(policy.expiry_ms));
        if due > cx.now {
            (request.scheduled_for, request.deferred_until) = (Some(at), Some(due));
        }
        return Ok(request);
    }

    let expires = cx.now.saturating_add(policy.expiry_ms);
    if opens.is_none_or(|opens| opens >= expires) {
        return wrong_state(
            "the queue is closed, and the callback would expire before it opens; try again later",
        );
    }
    Ok(new_request(number, expires))
}

pub(crate) fn has_scheduled_callbacks(cx: &Context) -> bool {
    Feature::ScheduledCallbacks.is_enabled(cx.cluster_version)
}

fn new_request(number: &str, expires: Timestamp) -> Box<CallbackRequest> {
    let number = number.to_owned();
    Box::new(CallbackRequest {
        number,
        attempts: 0,
        deferred_until: None,
        expires,
        scheduled_for: None,
    })
}

/// Adds a new call without legs to a queue as a callback. The queue's `join` rules do not apply,
/// because there is no caller whom they could redirect.
pub(crate) fn enqueue_new_callback(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    queue: QueueKey,
    request: Box<CallbackRequest>,
) {
    statistics::count_offered(cx, key, queue);
    cx.router[queue].counts.callbacks_asked += 1;
    let now = cx.now;
    let entry = new_queue_entry(cx, key, queue, now);
    cx.calls.set_queue_entry(key, Some(entry), &mut cx.router);
    waiting_calls::enqueue(cx, key);
    convert_to_callback(cx, key, queue, request);
}

fn check_length(cx: &Context, number: &str) -> Result<(), CommandRejection> {
    let digits = number.bytes().filter(u8::is_ascii_digit).count();
    if digits < cx.centre.callback_digits_min.max(1) as usize {
        return invalid("the callback number is missing or too short");
    }
    Ok(())
}

/// Returns the reason why this number may not be called back, or `None` if it may.
pub(super) fn callback_refusal(cx: &Context, key: CallKey, number: &str) -> Option<&'static str> {
    if !Feature::CallbackDialPolicy.is_enabled(cx.cluster_version) {
        return None;
    }
    let call = &cx.calls[key];
    let e164 = call
        .caller_e164
        .as_deref()
        .filter(|e164| **call.caller() == *number && e164.starts_with('+'));
    core_types::dial_policy::rejection_reason(&cx.centre, number, e164)
}

/// Releases the caller's leg and keeps the call in the queue as a callback.
fn convert_to_callback(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    queue: QueueKey,
    request: Box<CallbackRequest>,
) {
    if cx.calls[key].state != CallState::Waiting {
        waiting_calls::withdraw_all(cx, key, "caller left");
        waiting_calls::requeue(cx, key);
    }
    cx.router.dequeue(key);
    figures::end_visit(cx, key, VisitEnd::Callback);
    inherit_callback(cx, key, queue, Some(&request.number));
    cx.calls.set_callback(key, Some(request), &mut cx.router);
    let entry = cx.calls.dequeued_entry_mut(key, &cx.router);
    entry.earlier_callback = None;
    entry.announce_at = Box::default();
    // Overflow rules count the time in which agents could have taken the call.
    entry.step_at = entry.step_at.filter(|_| !entry.is_scheduled());
    waiting_calls::enqueue(cx, key);
    let call = &mut cx.calls[key];
    call.called_back = true;
    call.execution = None;
    let leg = cx.calls[key].caller_leg;
    if cx.calls[key].leg(leg).is_some() {
        call_legs::release_leg(cx, key, leg, ReleaseReason::CalledBack);
    }
    calls::free_static_contact_agent(cx, key);
    call_timers::set_call_timer(cx, key);
}

/// Restores a pending callback when its caller rang in again but left before reaching an agent,
/// so that the caller is still called back. Returns true if a callback was restored.
pub(crate) fn restore_callback(cx: &mut Context<impl CallHooks>, key: CallKey) -> bool {
    let Some(entry) = cx.calls[key].active_queue_entry().filter(|_| cx.calls[key].parts.is_empty())
    else {
        return false;
    };
    let queue = entry.queue;
    let earlier_callback = entry.earlier_callback.clone();
    let Some(request) = earlier_callback.filter(|_| cx.router[queue].policy.callback().is_some())
    else {
        return false;
    };
    convert_to_callback(cx, key, queue, request);
    true
}

pub(crate) fn cancel_callback(
    cx: &mut Context<impl CallHooks>,
    id: CallId,
    by: &str,
) -> CommandReply {
    let key = cx.calls.live_call_key(id)?;
    cx.check_name("by", by)?;
    if !cx.calls[key].awaits_callback() {
        return wrong_state("no callback was requested for this call");
    }
    let by = if by.is_empty() { "admin".to_owned() } else { format!("admin:{by}") };
    calls::end_call(cx, key, CallOutcome::Abandoned, &by, ReleaseReason::Cleared);
    Ok(CommandAccepted)
}

/// Cancels the pending callbacks of a caller who has rung in again, and gives their queue
/// position to the new call, together with the variables of an API request. `new_number` is set if
/// that call becomes a callback itself.
pub(super) fn inherit_callback(
    cx: &mut Context<impl CallHooks>,
    key: CallKey,
    queue: QueueKey,
    new_number: Option<&str>,
) {
    let caller = cx.calls[key].caller().clone();
    if caller.is_empty() {
        return;
    }
    let others = cx.router[queue].callbacks_of(&caller).filter(|other| *other != key);
    for old in others.collect::<Vec<_>>() {
        if cx.calls[old].state != CallState::Waiting || !is_replaced(cx, old, new_number) {
            continue;
        }
        let entry = cx.calls.queue_entry(old);
        let sort_key = entry.sort_key;
        let joined = entry.joined_at;
        let request = entry
            .callback
            .clone()
            .filter(|_| Feature::DurableCallbacks.is_enabled(cx.cluster_version));
        // What an earlier caller has entered in the IVR must not pass to whoever uses their caller ID.
        if cx.calls[old].requested_by().is_some() {
            cx.calls.inherit_variables(old, key);
        }
        calls::end_call(cx, old, CallOutcome::Abandoned, "caller", ReleaseReason::CallerLeft);
        let entry = cx.calls.dequeued_entry_mut(key, &cx.router);
        entry.sort_key = entry.sort_key.min(sort_key);
        entry.joined_at = entry.joined_at.min(joined);
        entry.earlier_callback = request
            .map(|request| Box::new(CallbackRequest { deferred_until: None, ..*request }))
            .or(entry.earlier_callback.take());
    }
}

/// Returns true if a call with the same caller ID replaces a pending callback. Colleagues who share a caller ID enter
/// different numbers, and an appointment gives no place in today's queue.
fn is_replaced(cx: &Context, old: CallKey, new_number: Option<&str>) -> bool {
    let call = &cx.calls[old];
    let entry = cx.calls.queue_entry(old);
    let Some(request) = entry.callback.as_deref().filter(|_| has_scheduled_callbacks(cx)) else {
        return true;
    };
    let is_caller_id =
        |number: &str| **call.caller() == *number || call.caller_e164.as_deref() == Some(number);
    match new_number {
        Some(new) => new == request.number || is_caller_id(new) && is_caller_id(&request.number),
        None => is_caller_id(&request.number) && !entry.is_scheduled(),
    }
}

/// Reserves the agent and dials the caller of a callback.
pub(super) fn dial_callback(
    cx: &mut Context<impl AgentHooks>,
    key: CallKey,
    queue: QueueKey,
    agent: AgentKey,
) {
    debug_assert!(cx.calls[key].awaits_callback(), "only a pending callback is dialled");

    // A callback has no legs, so any gateway can dial it.
    let Some(gateway) = cx.gateways.least_loaded(&cx.calls) else {
        return defer_callback(cx, key, 1_000);
    };
    let previous_gateway = cx.calls[key].gateway();
    if previous_gateway != gateway && cx.calls[key].legs().is_empty() {
        cx.calls.set_gateway(key, gateway);
    }

    let ring_ms = cx.router[queue].policy.callback().map_or(30_000, |policy| policy.ring_ms);
    let Some(request) = cx.calls.callback_mut(key) else { return };
    request.attempts += 1;
    let number: Name = request.number.as_str().into();

    let call = &mut cx.calls[key];
    call.offer_count = call.offer_count.saturating_add(1);
    call_timeline::begin_ring(cx, key, &ConnectedParty::External(number.clone()));

    // A callback that the API has requested came through no DID, which it could present.
    let caller_id = match cx.router[queue].policy.document.caller_id.as_str() {
        "" => cx.calls[key].requested_by().map(|_| calls::tenant_caller_id(cx)),
        of_queue => Some(of_queue.into()),
    };
    let leg = call_legs::dial_customer(cx, key, number, caller_id);

    // The agent is reserved now, so that the customer does not wait again after answering.
    let until = cx.now.saturating_add(ring_ms);
    cx.calls[key].caller_leg = leg;
    cx.calls[key].state = CallState::CallingBack { agent, leg, queue, until };
    waiting_calls::restore_position(cx, key);
    agents::assign_call(cx, agent, key, AssignmentStage::Reserved);
    call_timers::set_call_timer(cx, key);
}

/// Rings the reserved agent after the caller has answered the callback.
pub(crate) fn callback_answered(cx: &mut Context, key: CallKey) {
    let CallState::CallingBack { agent, queue, .. } = cx.calls[key].state else { return };
    cx.router[queue].counts.callbacks_done += 1;
    call_timeline::end_segments(cx, key, SegmentKind::Ring, SegmentResult::Answered);
    cx.calls.set_callback(key, None, &mut cx.router);

    // The new leg would otherwise repeat the last announcement, such as an outdated wait.
    if Feature::CalibratedWaits.is_enabled(cx.cluster_version)
        && !cx.calls[key].announcement.parts.is_empty()
    {
        announcements::set_announcement(cx, key, Vec::new(), false);
    }
    call_legs::set_caller_leg_state(cx, key, DesiredLegState::music());
    let terms = Offer::new(queue, false, cx.router[queue].policy.ring_ms(), cx.now);
    cx.calls[key].state = CallState::new_offer(terms, calls::queue_whisper(cx, key));
    let legs = calls::add_agent_legs(cx, key, agent);
    if legs.is_empty() {
        // The agent became unreachable while the caller was being dialled.
        agents::unassign_call(cx, agent, key, "unreachable");
        return waiting_calls::requeue(cx, key);
    }
    if let CallState::Offered(offer) = &mut cx.calls[key].state {
        offer.ringing.extend(legs.into_iter().map(|leg| RingingLeg { agent, leg }));
    }
    call_timers::set_call_timer(cx, key);
}

/// Handles an unanswered callback: frees the agent and keeps the queue position for the next
/// attempt, if any.
pub(crate) fn callback_missed(cx: &mut Context<impl CallHooks>, key: CallKey) {
    let CallState::CallingBack { agent, leg, queue, .. } = cx.calls[key].state else { return };
    call_timeline::end_segments(cx, key, SegmentKind::Ring, SegmentResult::NoAnswer);
    if cx.calls[key].leg(leg).is_some() {
        call_legs::release_leg(cx, key, leg, ReleaseReason::NoAnswer);
    }
    cx.router.dequeue(key);
    cx.calls[key].state = CallState::Waiting;
    agents::unassign_call(cx, agent, key, "caller did not answer");
    let policy = cx.router[queue].policy.callback();
    let attempts = cx.calls.callback_mut(key).map_or(0, |request| request.attempts);
    match policy {
        Some(policy) if attempts < policy.attempts => defer_callback(cx, key, policy.retry_ms),
        Some(_) | None => {
            calls::end_call(cx, key, CallOutcome::Abandoned, "caller", ReleaseReason::NoAnswer);
        }
    }
}

/// Cancels a callback attempt whose gateway was lost. The attempt does not count.
pub(crate) fn abort_callback_attempt(cx: &mut Context, key: CallKey) {
    let CallState::CallingBack { agent, .. } = cx.calls[key].state else { return };
    cx.router.dequeue(key);
    cx.calls[key].state = CallState::Waiting;
    call_timeline::end_segments(cx, key, SegmentKind::Ring, SegmentResult::Cancelled);
    agents::unassign_call(cx, agent, key, "gateway lost");
    refund_callback_attempt(cx, key);
    defer_callback(cx, key, 1_000);
}

/// Keeps the current attempt from counting towards `attempts_max`.
pub(crate) fn refund_callback_attempt(cx: &mut Context, key: CallKey) {
    if let Some(request) = cx.calls.callback_mut(key) {
        request.attempts = request.attempts.saturating_sub(1);
    }
}

fn defer_callback(cx: &mut Context, key: CallKey, ms: u64) {
    cx.router.dequeue(key);
    cx.calls[key].state = CallState::Waiting;
    let until = cx.now.saturating_add(ms);
    if let Some(request) = cx.calls.callback_mut(key) {
        request.deferred_until = Some(until);
    }
    waiting_calls::enqueue(cx, key);
}

/// Handles a queued callback's timer. Ends the callback as abandoned if it has expired, or
/// makes it routable again if it was postponed until now.
pub(crate) fn expire_callback(cx: &mut Context<impl CallHooks>, key: CallKey) {
    let now = cx.now;
    let Some(call) = cx.calls.get(key) else { return };
    if call.state != CallState::Waiting {
        return;
    }
    let Some(request) = call.queue_entry().and_then(|entry| entry.callback.as_deref()) else {
        return;
    };
    if request.expires <= now {
        return calls::end_call(
            cx,
            key,
            CallOutcome::Abandoned,
            "system",
            ReleaseReason::WaitLimit,
        );
    }
    if request.deferred_until.is_some_and(|until| until <= now) {
        cx.router.dequeue(key);
        if let Some(request) = cx.calls.callback_mut(key) {
            request.deferred_until = None;
        }
        waiting_calls::enqueue(cx, key);
    }
}
