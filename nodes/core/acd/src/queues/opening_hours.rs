//! Opens and closes queues, and handles the calls that wait in them at that time.

use super::execute_action;
use crate::call_store::{Call, CallState, CallbackRequest};
use crate::calls::CallHooks;
use crate::context::Context;
use crate::queues::routing_actions::RoutingActionContext;
use crate::router_state::is_text_queue;
use crate::slab_table::{CallKey, QueueKey};
use crate::tenant_limits::CONDITION_RECHECK_SECONDS;
use crate::timer_queue::TenantTimer;
use crate::{Timestamp, waiting_calls};

/// One year in milliseconds. A queue whose schedule has no upcoming opening or closing time is
/// checked again after this delay.
const YEAR_MS: u64 = 365 * 24 * 3600 * 1000;

/// Handles a queue's timer, at which the queue may open or close.
pub(crate) fn expire_queue(cx: &mut Context<impl CallHooks>, key: QueueKey) {
    let was_open = cx.router[key].open;
    update_open_state(cx, key);
    if is_text_queue(&cx.router[key]) {
        return;
    }
    if was_open {
        defer_callbacks(cx, key);
    }
    let queue = &cx.router[key];
    if was_open && queue.evicts_callers() {
        for (_, call) in queue.items_in_order() {
            if cx.calls.get(call).and_then(Call::queue) == Some(key) {
                evict_if_closed(cx, call);
            }
        }
    }
    if cx.router.queues().get(key).is_some_and(|queue| queue.policy.leave_rule().is_some()) {
        cx.router.schedule_queue_review(key);
    }
}

/// Opens or closes a queue after the time has been set back. Callers who are waiting stay.
pub(crate) fn reapply_opening_hours(cx: &mut Context, key: QueueKey) {
    // The router reacts only to a change of the pause, so it first gets the opposite value.
    if is_text_queue(&cx.router[key]) {
        let is_open = cx.router[key].is_open_at(cx.now);
        cx.router[key].restore_paused(is_open);
    }
    update_open_state(cx, key);
    resume_callbacks(cx, key);
}

/// If a waiting call's queue has closed and is configured to remove waiting callers, applies
/// the queue's `closed` action to the call.
pub(super) fn evict_if_closed(cx: &mut Context<impl CallHooks>, call: CallKey) {
    let Some(row) = cx.calls.get(call).filter(|row| row.state == CallState::Waiting) else {
        return;
    };
    let entry = row.active_queue_entry().filter(|entry| !entry.is_scheduled());
    let queue = entry.map(|entry| &cx.router[entry.queue]);
    if let Some(queue) = queue.filter(|queue| queue.evicts_callers()) {
        let action = queue.policy.closed_action();
        execute_action(cx, call, RoutingActionContext::Queued, &action);
    }
}

/// Resumes the callbacks that were postponed while the queue was closed, when the queue is
/// reopened early. A callback that has already been attempted still waits for the retry delay.
pub(crate) fn resume_callbacks(cx: &mut Context, key: QueueKey) {
    let next_at =
        cx.router[key].policy.callback().map(|policy| cx.now.saturating_add(policy.retry_ms));
    let now = cx.now;
    update_waiting_callbacks(cx, key, |request| {
        if let Some(at) = request.scheduled_for {
            return request.deferred_until = Some(at).filter(|at| *at > now);
        }
        let due = next_at.filter(|_| request.attempts > 0);
        request.deferred_until = request.deferred_until.zip(due).map(|(a, b)| a.min(b));
    });
}

/// Defers all callbacks of a closed queue until it opens.
pub(crate) fn defer_callbacks(cx: &mut Context, key: QueueKey) {
    if !cx.router[key].open {
        // Re-queue every callback without changing it. Adding a callback to a closed queue
        // postpones it until the queue opens.
        update_waiting_callbacks(cx, key, |_| {});
    }
}

fn update_waiting_callbacks(
    cx: &mut Context,
    key: QueueKey,
    change: impl Fn(&mut CallbackRequest),
) {
    if is_text_queue(&cx.router[key]) {
        return;
    }
    for (_, call) in cx.router[key].items_in_order() {
        let row = &cx.calls[call];
        if row.state == CallState::Waiting && row.queue() == Some(key) && row.awaits_callback() {
            waiting_calls::update_queue_entry(cx, call, |entry| {
                entry.callback.as_deref_mut().map_or((), &change)
            });
        }
    }
}

/// Updates the queue's open state and sets its timer.
pub(crate) fn update_open_state(cx: &mut Context, key: QueueKey) {
    let now = cx.now;
    let opening_hours = cx.router[key].policy.opening_hours.as_ref();
    let open = cx.router[key].is_open_at(now);
    let next = opening_hours.and_then(|hours| hours.next_change(now));
    // If the opening hours do not change within the period that was searched, check them again
    // after a year.
    let next = next.or_else(|| opening_hours.map(|_| now + YEAR_MS));
    // A queue's `leave` rule removes waiting callers when its condition holds. The condition
    // can become true without any event, so check it periodically while calls are waiting.
    let queue = &cx.router[key];
    let next_at = (queue.policy.leave_rule().is_some() && queue.waiting_count() > 0)
        .then(|| now + u64::from(CONDITION_RECHECK_SECONDS) * 1000);
    let manual_until = Some(queue.closed_until).filter(|until| *until > now);
    let next = [next, next_at, manual_until].into_iter().flatten().min();
    cx.router[key].closed_until = manual_until.unwrap_or_default();
    cx.router[key].open = open;
    // Conversations stay in a closed queue, but are not offered until it opens.
    let is_paused = !open && is_text_queue(&cx.router[key]);
    cx.router.set_queue_paused(key, is_paused);
    set_queue_timer(cx, key, next);
}

pub(crate) fn set_queue_timer(cx: &mut Context, key: QueueKey, due: Option<Timestamp>) {
    cx.timers.update(TenantTimer::Queue(key), &mut cx.router[key].timer, due);
}
