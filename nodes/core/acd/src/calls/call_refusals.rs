//! Tells the gateway why the shard turns a new call away, for its list of rejected calls (ADR 0117).
//!
//! The cause is only an output. It is sent with the caller's next order and is not stored, so it
//! needs no cluster version.

use core_types::RefusalCause;
use core_types::v1::{CallDirection, CallRefusal};

use crate::call_store::ReleaseReason;
use crate::context::Context;
use crate::slab_table::CallKey;

/// Reports that the current command turns an inbound call away. The first cause counts. A call that
/// is waiting in a queue or has reached an agent was accepted, and is not reported.
pub(crate) fn report_refusal(cx: &mut Context, key: CallKey, cause: RefusalCause) {
    let call = &cx.calls[key];
    let was_accepted = call.active_queue_entry().is_some() || !call.parts.is_empty();
    if was_accepted || call.direction() != CallDirection::Inbound {
        return;
    }

    let refusal = CallRefusal { cause: cause.name().to_owned(), number: call.number.to_string() };
    cx.refusals.entry((call.id(), call.caller_leg)).or_insert(refusal);
}

/// Reports a refusal if `release` is a reason for turning a new call away.
pub(crate) fn report_release(cx: &mut Context, key: CallKey, release: ReleaseReason) {
    let cause = match release {
        ReleaseReason::UnknownNumber => RefusalCause::UnknownNumber,
        ReleaseReason::CallerBlocked => RefusalCause::BlockedCaller,
        ReleaseReason::QueueFull => RefusalCause::QueueFull,
        ReleaseReason::Closed => RefusalCause::QueueClosed,
        ReleaseReason::Overflow => RefusalCause::RoutingRule,
        _ => return,
    };
    report_refusal(cx, key, cause);
}
