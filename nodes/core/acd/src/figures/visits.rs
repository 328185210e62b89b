//! Gives each visit to a queue its one outcome, and counts it in the interval of its arrival.
//!
//! A call that leaves its queue may still come back, for example if nobody answers a forward. Its visit
//! therefore stays open until the next event that settles it, which a [`VisitEnd`] names.

use core_types::v1::{
    Channel, LeftQueueRule, ServiceLevelResult, ShortAbandonRule, Visit, VisitCounts, VisitOutcome,
};

use super::counts_contact;
use crate::call_store::{Call, SegmentResult};
use crate::context::Context;
use crate::figure_store::Subject;
use crate::router_state::channel_of;
use crate::slab_table::{CallKey, QueueKey};
use crate::{Name, Timestamp};

/// What settles a call's open visit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum VisitEnd {
    /// The customer is connected to somebody.
    Talk,
    NextQueue,
    Voicemail,
    Callback,
    /// The call or a consultation has ended.
    Other,
}

/// Opens a visit for the queue segment that has just begun.
pub(crate) fn begin_visit(cx: &mut Context, key: CallKey, queue: QueueKey) {
    // A callback that is moved to another queue has had its outcome.
    if cx.calls[key].awaits_callback() {
        return continue_visit(cx, key);
    }
    let is_closed = !cx.router[queue].open;
    if counts_contact(cx, cx.calls[key].arrived_at)
        && let Some(timeline) = &mut cx.calls[key].timeline
    {
        timeline.open_visit(is_closed);
    }
}

/// Marks the queue segment that has just begun as a part of an earlier visit.
pub(crate) fn continue_visit(cx: &mut Context, key: CallKey) {
    if counts_contact(cx, cx.calls[key].arrived_at)
        && let Some(timeline) = &mut cx.calls[key].timeline
    {
        timeline.continue_visit();
    }
}

/// Gives the call's open visit, if it has one, its outcome.
pub(crate) fn end_visit(cx: &mut Context, key: CallKey, end: VisitEnd) {
    let call = &cx.calls[key];
    let Some(open) = call.timeline.as_ref().and_then(|it| it.current_visit(cx.now)) else { return };
    let outcome = match outcome_of(end, open.result) {
        served @ (VisitOutcome::Answered | VisitOutcome::Callback) => served,
        _ if open.is_closed => VisitOutcome::Closed,
        outcome => outcome,
    };

    let queue = cx.router.queues().find(&open.queue);
    let gone_ms = if outcome == VisitOutcome::Abandoned { cx.hang_up_delay_ms } else { 0 };
    let mut visit = judge(cx, queue, outcome, open.wait_ms.saturating_sub(gone_ms));
    // Nobody waited for a callback that the API or a closed queue has taken.
    if outcome == VisitOutcome::Callback && (open.is_closed || call.requested_by().is_some()) {
        visit.set_service_level(ServiceLevelResult::Excluded);
    }

    let of_caller = open.is_first_wait && outcome != VisitOutcome::Moved;
    count_for_call(cx, key, (&open.queue, open.began_at, of_caller), |it| it.count(&visit));
    if let Some(timeline) = &mut cx.calls[key].timeline {
        timeline.close_visit(visit, cx.now);
    }
}

/// Counts the callback of a customer whom an agent has just answered, if they requested one.
pub(crate) fn count_callback(cx: &mut Context, key: CallKey) {
    let timeline = cx.calls[key].timeline.as_mut();
    if let Some((queue, began_at, wait_ms)) = timeline.and_then(|it| it.answer_callback(cx.now)) {
        let of_caller = !cx.calls[key].was_answered();
        count_for_call(cx, key, (&queue, began_at, of_caller), |it| it.count_callback(wait_ms));
    }
}

/// Returns when a waiting call's visit began and since when its customer has waited, unless the visit
/// has ended, as with a callback.
pub(crate) fn waiting_since(call: &Call, now: Timestamp) -> Option<(Timestamp, Timestamp)> {
    let open = call.timeline.as_ref()?.current_visit(now)?;
    Some((open.began_at, now.saturating_sub(open.wait_ms)))
}

/// Counts a conversation's visit, which began at `began_at`, and returns it. The first `closed_ms` of
/// its wait were before the queue opened, and do not make it late.
pub(crate) fn count_conversation_visit(
    cx: &mut Context,
    (queue, began_at): (QueueKey, Timestamp),
    outcome: VisitOutcome,
    (wait_ms, closed_ms): (u64, u64),
) -> Visit {
    let open_ms = wait_ms.saturating_sub(closed_ms);
    let visit = Visit { wait_ms, ..judge(cx, Some(queue), outcome, open_ms) };
    let row = &cx.router[queue];
    cx.figures.count_visit(row.name(), channel_of(row), began_at, |it| it.count(&visit));
    visit
}

fn outcome_of(end: VisitEnd, result: SegmentResult) -> VisitOutcome {
    match (result, end) {
        (_, VisitEnd::Callback) => VisitOutcome::Callback,
        (SegmentResult::Answered, VisitEnd::Talk) => VisitOutcome::Answered,
        (SegmentResult::Answered, _) => VisitOutcome::Consulted,
        (SegmentResult::Abandoned, _) => VisitOutcome::Abandoned,
        (SegmentResult::Forwarded, _) => VisitOutcome::Forwarded,
        (SegmentResult::Cancelled | SegmentResult::Completed, _) => VisitOutcome::Cancelled,
        (SegmentResult::Refused, _) => VisitOutcome::Refused,
        (SegmentResult::Failed, _) => VisitOutcome::Failed,
        (_, VisitEnd::NextQueue) => VisitOutcome::Moved,
        (_, VisitEnd::Voicemail) => VisitOutcome::Voicemail,
        (_, VisitEnd::Talk | VisitEnd::Other) => VisitOutcome::Overflowed,
    }
}

/// Applies the queue's thresholds and the centre's rules. A deleted queue has no thresholds.
fn judge(cx: &Context, queue: Option<QueueKey>, outcome: VisitOutcome, wait_ms: u64) -> Visit {
    use ServiceLevelResult::{Excluded, Met, Missed};

    let policy = queue.map(|queue| &cx.router[queue].policy);
    let is_late = policy.is_some_and(|policy| wait_ms > policy.service_level_ms());
    let short_abandon = outcome == VisitOutcome::Abandoned
        && policy.is_some_and(|policy| wait_ms <= policy.short_abandon_ms());
    let by_rule =
        |rule: LeftQueueRule, default: LeftQueueRule| match if rule == LeftQueueRule::Unspecified {
            default
        } else {
            rule
        } {
            LeftQueueRule::Missed => Missed,
            LeftQueueRule::MissedIfLate if is_late => Missed,
            _ => Excluded,
        };

    let centre = &cx.centre;
    let result = match outcome {
        VisitOutcome::Answered if !is_late => Met,
        VisitOutcome::Abandoned if short_abandon => match centre.service_level_short_abandons() {
            ShortAbandonRule::Unspecified | ShortAbandonRule::Excluded => Excluded,
            ShortAbandonRule::Missed => Missed,
            ShortAbandonRule::Met => Met,
        },
        VisitOutcome::Answered
        | VisitOutcome::Abandoned
        | VisitOutcome::Refused
        | VisitOutcome::Failed => Missed,
        VisitOutcome::Moved | VisitOutcome::Overflowed => {
            by_rule(centre.service_level_overflow(), LeftQueueRule::MissedIfLate)
        }
        VisitOutcome::Voicemail => by_rule(centre.service_level_voicemail(), LeftQueueRule::Missed),
        VisitOutcome::Callback => {
            by_rule(centre.service_level_callbacks(), LeftQueueRule::MissedIfLate)
        }
        VisitOutcome::Forwarded
        | VisitOutcome::Consulted
        | VisitOutcome::Cancelled
        | VisitOutcome::Closed
        | VisitOutcome::Continued
        | VisitOutcome::Unspecified => Excluded,
    };
    let outcome = outcome.into();
    Visit { outcome, wait_ms, service_level: result.into(), short_abandon, callback_wait_ms: None }
}

/// Counts for a queue. A DID and a region count only the end of their callers' first wait.
fn count_for_call(
    cx: &mut Context,
    key: CallKey,
    (queue, began_at, of_caller): (&Name, Timestamp, bool),
    count: impl Fn(&mut VisitCounts),
) {
    cx.figures.count_visit(queue, Channel::Voice, began_at, &count);

    let call = &cx.calls[key];
    if of_caller && call.placed_by.is_none() {
        let number = cx.numbers.get(&call.number).map(|_| (Subject::Number, &call.number));
        let region = call.region.as_ref().map(|region| (Subject::Region, region));
        for (subject, name) in number.into_iter().chain(region) {
            count(&mut cx.figures.entry(subject, name, Channel::Voice, "", began_at).visits);
        }
    }
}
