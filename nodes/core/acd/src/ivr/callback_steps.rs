//! Takes the callbacks that do not wait in their queue at once: those to a computed number, at a chosen time,
//! or for a queue that is closed.

use core_types::parse_callback_time;
use core_types::v1::ScheduledCallback;
use expressions::Error;

use super::IvrHooks;
use super::computed_steps::allowed_number;
use super::flow_steps::fail_step;
use crate::business_hours::local_instant;
use crate::config_document::Action;
use crate::context::Context;
use crate::queues::{self, evaluate};
use crate::slab_table::CallKey;

/// A time that has only just passed means now.
const PAST_MS_MAX: u64 = 60_000;

/// Returns true if the action is such a callback, and has been executed or has failed its step.
pub(super) fn take_callback(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    action: &Action,
) -> bool {
    let result = match action {
        Action::ScheduledCallback(callback) => schedule(cx, key, callback),
        Action::CallBack(queue) if is_closed(cx, queue) && queues::has_scheduled_callbacks(cx) => {
            let callback = ScheduledCallback { queue: queue.clone(), ..Default::default() };
            // The queue's `closed` action takes a caller who cannot be called back.
            return schedule(cx, key, &callback).is_ok();
        }
        _ => return false,
    };
    result.unwrap_or_else(|error| fail_step(cx, key, &error));
    true
}

fn is_closed(cx: &Context, queue: &str) -> bool {
    cx.queue_key(queue).is_ok_and(|queue| !cx.router[queue].open)
}

fn schedule(
    cx: &mut Context<impl IvrHooks>,
    key: CallKey,
    callback: &ScheduledCallback,
) -> Result<(), Error> {
    let number = callback.number.as_ref().map(|computed| {
        allowed_number(cx, computed, evaluate(cx, Some(key), &computed.expr)?.to_string())
    });
    let number = number.transpose()?;

    let time = match callback.at_expr.as_str() {
        "" => callback.at.clone(),
        source => evaluate(cx, Some(key), source)?.to_string(),
    };
    let at = match time.as_str() {
        "" => cx.now,
        time => parse_callback_time(time)
            .and_then(|time| local_instant(cx.zone.as_ref(), cx.now, time))
            .filter(|at| at + PAST_MS_MAX > cx.now)
            .ok_or_else(|| Error::new("the callback's time is not a time in the future"))?,
    };

    let scheduled = cx
        .queue_key(&callback.queue)
        .and_then(|queue| queues::schedule_callback(cx, key, queue, number.as_deref(), at));
    scheduled.map_err(|rejection| Error::new(rejection.detail))
}
