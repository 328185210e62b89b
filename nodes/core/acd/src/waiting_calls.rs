//! Adds calls to their queues' waiting lists and takes them off again.
//!
//! Every rule that ends, transfers or routes a queued call uses these functions.

use cluster_version::Feature;
use core_types::v1::SegmentKind;
use router::ItemState;

use crate::call_store::{Call, CallState, QueueEntry, ReleaseReason, RingingLeg, SegmentResult};
use crate::context::Context;
use crate::slab_table::{AgentKey, CallKey, QueueKey};
use crate::tenant_limits::TRANSFER_EXCLUSION_MS;
use crate::{Timestamp, agents, call_legs, call_timeline, call_timers, statistics};

/// Changes a call's queue entry and updates the waiting lists accordingly.
pub(crate) fn update_queue_entry(
    cx: &mut Context,
    key: CallKey,
    change: impl FnOnce(&mut QueueEntry),
) {
    cx.router.dequeue(key);
    change(cx.calls.dequeued_entry_mut(key, &cx.router));
    restore_position(cx, key);
}

/// Puts a call back at its queue position, if its state is one of a queued call.
pub(crate) fn restore_position(cx: &mut Context, key: CallKey) {
    match item_state(&cx.calls[key]) {
        Some(_) if cx.calls[key].state == CallState::Waiting => enqueue(cx, key),
        Some(state) => cx.router.enqueue(key, cx.calls.queue_entry(key).item.clone(), state),
        None => {}
    }
}

/// Returns the state that a call must have in the router, or `None` if it is not queued.
pub(crate) fn item_state(call: &Call) -> Option<ItemState> {
    let callback = call.active_queue_entry()?.callback.as_deref();
    let is_deferred = callback.is_some_and(|request| request.deferred_until.is_some());
    Some(match call.state {
        CallState::Waiting if callback.is_some_and(|it| it.scheduled_for.is_some()) => {
            ItemState::Scheduled
        }
        CallState::Waiting if call.orphaned_since.is_some() => ItemState::Held,
        CallState::Waiting if is_deferred => ItemState::Deferred,
        CallState::Waiting => ItemState::Waiting,
        CallState::ExternalRouting { .. } => ItemState::AwaitingDecision,
        _ => ItemState::Held,
    })
}

/// Hands a waiting call to the router. A deferred callback or a call without a gateway only keeps
/// its position.
pub(crate) fn enqueue(cx: &mut Context, key: CallKey) {
    debug_assert!(cx.calls[key].state == CallState::Waiting, "only a waiting call is routable");
    defer_callback_if_closed(cx, key);
    begin_wait_of_callback(cx, key);

    let state = item_state(&cx.calls[key]).expect("a waiting call has a queue entry");
    cx.router.enqueue(key, cx.calls.queue_entry(key).item.clone(), state);
    call_timers::set_call_timer(cx, key);
}

/// Returns the call to its queue position after a failed offer. Its wait time is preserved.
pub(crate) fn requeue(cx: &mut Context, key: CallKey) {
    debug_assert!(cx.calls.is_queued(key), "the call must have kept its queue position");
    cx.router.dequeue(key);
    cx.calls[key].state = CallState::Waiting;
    enqueue(cx, key);
    let queue = cx.calls[key].active_queue_entry().map(|entry| &cx.router[entry.queue]);
    if queue.is_some_and(|queue| queue.evicts_callers())
        && Feature::CallerIdNormalisation.is_enabled(cx.cluster_version)
    {
        cx.router.schedule_item_review(key);
    }
}

/// Stops any ringing for a queued call, whether it is ringing agents or dialling the customer
/// for a callback. The queues' waiting lists are not changed.
pub(crate) fn withdraw_all(cx: &mut Context, key: CallKey, reason: &str) {
    match cx.calls[key].state {
        CallState::Offered(_) => withdraw_offer(cx, key, ReleaseReason::Withdrawn, reason),
        CallState::CallingBack { agent, leg, .. } => {
            call_timeline::end_segments(cx, key, SegmentKind::Ring, SegmentResult::Cancelled);
            call_legs::release_leg(cx, key, leg, ReleaseReason::Withdrawn);
            agents::unassign_call(cx, agent, key, reason);
        }
        _ => {}
    }
}

/// Stops all ringing phones without counting a missed offer, because the caller has left or was
/// moved.
pub(crate) fn withdraw_offer(cx: &mut Context, key: CallKey, release: ReleaseReason, reason: &str) {
    let CallState::Offered(offer) = &mut cx.calls[key].state else { return };
    let ringing = std::mem::take(&mut offer.ringing);
    let mut agents: Vec<AgentKey> = ringing.iter().map(|ringing| ringing.agent).collect();
    agents.dedup();
    call_timeline::end_segments(cx, key, SegmentKind::Ring, release.into());
    for RingingLeg { leg, .. } in ringing {
        call_legs::release_leg(cx, key, leg, release);
    }
    for agent in agents {
        agents::unassign_call(cx, agent, key, reason);
    }
}

/// Lets a scheduled callback that is due begin its wait. It keeps the position of its request.
fn begin_wait_of_callback(cx: &mut Context, key: CallKey) {
    let request = cx.calls.queue_entry(key).callback.as_deref();
    if request.is_some_and(|it| it.scheduled_for.is_some() && it.deferred_until.is_none()) {
        cx.router.dequeue(key);
        let entry = cx.calls.dequeued_entry_mut(key, &cx.router);
        entry.item.joined_at = cx.now;
        let expiry_ms = cx.router[entry.queue].policy.callback().map(|policy| policy.expiry_ms);
        if let Some(request) = &mut entry.callback {
            request.scheduled_for = None;
            request.expires = expiry_ms.map_or(request.expires, |ms| cx.now.saturating_add(ms));
        }
        if let Some(timeline) = &mut cx.calls[key].timeline {
            timeline.restart_callback_wait(cx.now);
        }
    }
}

/// Defers a callback while its queue is closed.
fn defer_callback_if_closed(cx: &mut Context, key: CallKey) {
    let now = cx.now;
    let entry = cx.calls.queue_entry(key);
    let Some(request) =
        entry.callback.as_deref().filter(|request| request.deferred_until.is_none())
    else {
        return;
    };
    let queue = &cx.router[entry.queue];
    if queue.is_open_at(now) {
        return;
    }
    let opening = queue.next_opening(now);
    let opens = opening.unwrap_or(request.expires);
    if let Some(request) = cx.calls.callback_mut(key) {
        // A scheduled callback cannot expire before its wait has begun.
        if opening.is_some() && request.scheduled_for.is_some() {
            request.expires = request.expires.max(opens.saturating_add(1_000));
        }
        request.deferred_until = Some(opens.min(request.expires));
    }
}

/// Decides whether an agent who transferred a call to `queue` must be kept from getting it
/// straight back. Returns the agent to exclude and the end of the exclusion. There is no
/// exclusion if no other queue member is logged in.
pub(crate) fn transfer_exclusion(
    cx: &Context,
    queue: QueueKey,
    agent: Option<AgentKey>,
) -> (Option<AgentKey>, Option<Timestamp>) {
    if !Feature::AgentCalls.is_enabled(cx.cluster_version) {
        return (agent, None);
    }
    let is_other_logged_in =
        |other: &AgentKey| Some(*other) != agent && !cx.router[*other].is_logged_out();
    let others = cx.router[queue].members().iter().any(is_other_logged_in);
    let until = cx.now.saturating_add(TRANSFER_EXCLUSION_MS);
    (agent.filter(|_| others), agent.filter(|_| others).map(|_| until))
}

/// Deletes a removed queue once its last call has ended.
pub(crate) fn drop_queue_when_done(cx: &mut Context, key: QueueKey) {
    let Some(queue) = cx.router.queues().get(key) else { return };
    if !queue.removed || queue.talking > 0 || queue.queued_count() > 0 {
        return;
    }

    // A call that is being transferred may still return to the queue.
    let refers =
        |call: &Call| !call.is_ended() && [call.queue(), call.other_queue()].contains(&Some(key));
    if cx.calls.iter().any(|(_, call)| refers(call)) {
        return;
    }

    // The key will be reused, so nothing may keep it.
    for call in cx.calls.keys() {
        let row = &cx.calls[call];
        let Some(entry) = row.queue_entry() else { continue };
        if row.is_ended() && (entry.queue == key || entry.extra_queues.contains(&key)) {
            cx.calls.set_queue_entry(call, None, &mut cx.router);
        } else {
            cx.calls.remove_extra_queue(call, key);
        }
    }
    for agent in cx.router.agents().keys() {
        let agent = &mut cx.router[agent];
        agent.last_conversation = agent.last_conversation.filter(|(queue, _)| *queue != key);
    }

    statistics::write_final_queue_interval(cx, key);
    cx.router.remove_queue(key);
}
