//! Describes the talk segments of a call, which are the unit of the agents' figures.

use api_types::v1::{CallPart, CallRecord, CallSegment, SegmentKind};

/// Returns the part of a call that has the team and the hold time of a talk segment.
pub(crate) fn part_of<'a>(call: &'a CallRecord, segment: &CallSegment) -> Option<&'a CallPart> {
    let has_period =
        |it: &&CallPart| (it.from_ms, it.until_ms) == (segment.from_ms, segment.until_ms);
    call.parts.iter().find(has_period).filter(|_| segment.kind() == SegmentKind::Talk)
}

/// Returns true for a talk segment whose agent did not take a customer's call, but dialled out or
/// talked to a colleague.
pub(crate) fn is_dialled(call: &CallRecord, segment: &CallSegment) -> bool {
    let is_internal = !call.made_by.is_empty() && segment.queue.is_empty();
    segment.kind() == SegmentKind::Talk && (is_internal || !segment.target.is_empty())
}
