//! Derives where a call ended up from its timeline. Unlike the outcome, the result tells an answered
//! call from one that ended in the IVR, in voicemail, or in a queue after a transfer.

use api_types::{
    contact_filters::ContactResult,
    v1::{CallOutcome, CallRecord, CallSegment, SegmentKind},
};

/// The target of the IVR segment in which a caller is in voicemail.
const VOICEMAIL: &str = "voicemail";

/// Returns the result of a call whose [timeline](super::timeline) is `segments`.
pub(crate) fn call_result(call: &CallRecord, segments: &[CallSegment]) -> ContactResult {
    let last = |kind: SegmentKind| segments.iter().rposition(|segment| segment.kind() == kind);
    let (queue, talk) = (last(SegmentKind::Queue), last(SegmentKind::Talk));
    let (ivr, ring) = (last(SegmentKind::Ivr), last(SegmentKind::Ring));

    // The last visit to a queue decides, unless a conversation followed it.
    let visit = queue.filter(|_| queue > talk).map_or("", |at| segments[at].result.as_str());
    let is_voicemail = |it: &CallSegment| it.kind() == SegmentKind::Ivr && it.target == VOICEMAIL;
    let ended_in_voicemail = segments.iter().rposition(is_voicemail) > queue.max(talk);
    let has_agent =
        segments.iter().any(|it| it.kind() == SegmentKind::Talk && !it.agent.is_empty());

    match (visit, call.outcome()) {
        ("abandoned", _) if call.callback && !has_agent => ContactResult::CallbackFailed,
        ("abandoned", _) => ContactResult::Abandoned,
        _ if ended_in_voicemail => ContactResult::Voicemail,
        ("refused", _) => ContactResult::Refused,
        ("failed", _) => ContactResult::Failed,
        _ if has_agent && call.callback => ContactResult::CallbackAnswered,
        _ if has_agent => ContactResult::Answered,
        _ if talk.is_some() => ContactResult::Forwarded,
        (_, CallOutcome::Refused) if ring > queue.max(ivr) => ContactResult::Unanswered,
        (_, CallOutcome::Refused) => ContactResult::Refused,
        (_, CallOutcome::Failed | CallOutcome::Unspecified) => ContactResult::Failed,
        _ if ivr.is_some_and(|at| at + 1 == segments.len()) => ContactResult::EndedInIvr,
        (_, CallOutcome::Abandoned) => ContactResult::Unanswered,
        (_, CallOutcome::Completed) => ContactResult::Completed,
    }
}
