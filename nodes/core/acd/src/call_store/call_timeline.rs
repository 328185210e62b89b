//! The timeline of a call: the segments that its CDR lists, such as queue, ring, talk and hold.
//!
//! The module `crate::call_timeline` decides when segments begin and end.

mod visits;

use core_types::v1::{CallDirection, CallRecord, CallSegment, SegmentKind, Visit, Work};
use router::MissedOfferReason;

use self::visits::{OpenVisit, SavedOpenVisit};
use super::{ReleaseReason, miss_reason};
use crate::commands::EndCause;
use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};
use crate::state_machine_output::CallOutcome;
use crate::wait_calibration::{SavedWaitSample, WaitSample};
use crate::{Name, Timestamp};

/// The number of finished segments from which a call keeps no more unanswered rings. They are the
/// first to go, because a ring-all queue adds one for every agent in every round.
const MISSED_RINGS_UP_TO: usize = 64;
/// The number of finished segments from which a call keeps only queue segments, which reports need
/// for their totals.
const ALL_KINDS_UP_TO: usize = 128;
/// The maximum number of finished segments of a call.
pub(crate) const SEGMENTS_MAX: usize = 256;

/// The data that a call collects only for its CDR and its events.
#[derive(Clone, Debug, Default)]
pub(crate) struct CallTimeline {
    direction: CallDirection,
    sip_call_id: String,
    /// The segments in the order in which they began, including those in progress.
    segments: Vec<Segment>,
    /// The number of segments that were dropped because of the limits above.
    omitted: u32,
    open_visit: Option<OpenVisit>,
    /// It is set until an agent answers the callback.
    callback_requested_at: Option<Timestamp>,
    /// For how long the connected party was consulted before it took over the call.
    pub(crate) briefing_ms: u64,
    work: Vec<Work>,
}

/// A period of a call. `CallSegment` in `log.proto` describes the fields.
#[derive(Clone, Debug, Default)]
pub(crate) struct Segment {
    pub(crate) kind: SegmentKind,
    from: Timestamp,
    until: Timestamp,
    pub(crate) queue: Option<Name>,
    pub(crate) agent: Option<Name>,
    pub(crate) target: Option<Name>,
    result: SegmentResult,
    pub(crate) within_threshold: bool,
    pub(crate) short_abandon: bool,
    pub(crate) requeued: bool,
    pub(crate) wait_ms: u64,
    pub(crate) announced_wait_ms: u64,
    pub(crate) announced_after_ms: u64,
    /// The estimate at the start of a queue segment, from which the queue learns. It is not in the CDR.
    pub(crate) wait_sample: Option<Box<WaitSample>>,
    visit: Option<Visit>,
    pub(crate) offer_team: Option<Name>,
}

/// How a segment ended. The discriminants are stored in snapshots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum SegmentResult {
    #[default]
    InProgress = 0,
    Completed = 1,
    Answered = 2,
    AnsweredElsewhere = 3,
    NoAnswer = 4,
    Declined = 5,
    Busy = 6,
    Unreachable = 7,
    Cancelled = 8,
    Abandoned = 9,
    Overflowed = 10,
    Forwarded = 11,
    Transferred = 12,
    Refused = 13,
    Failed = 14,
    AgentLeft = 15,
}

impl CallTimeline {
    pub(crate) fn new(direction: CallDirection, sip_call_id: String) -> Self {
        // A call that only waits, as most do under overload, needs a single segment.
        let segments = Vec::with_capacity(1);
        Self { direction, sip_call_id, segments, ..Self::default() }
    }

    pub(crate) fn direction(&self) -> CallDirection {
        self.direction
    }

    pub(crate) fn sip_call_id(&self) -> &str {
        &self.sip_call_id
    }

    pub(crate) fn begin(&mut self, segment: Segment) {
        self.segments.push(segment);
    }

    /// Moves everything that has happened after a time back to that time.
    pub(crate) fn backdate(&mut self, at: Timestamp) {
        for segment in &mut self.segments {
            segment.from = segment.from.min(at);
            segment.until = segment.until.min(at);
        }
    }

    pub(crate) fn add_work(&mut self, work: Work) {
        if self.work.len() < SEGMENTS_MAX {
            self.work.push(work);
        }
    }

    /// Returns the flows and parties that the call has been sent to.
    pub(crate) fn targets(&self) -> impl Iterator<Item = &str> {
        self.segments.iter().filter_map(|segment| segment.target.as_deref())
    }

    /// Returns the queues that the call has entered, in order.
    pub(crate) fn queues(&self) -> impl Iterator<Item = &str> {
        let stays = self.segments.iter().filter(|segment| segment.kind == SegmentKind::Queue);
        stays.filter_map(|segment| segment.queue.as_deref())
    }

    /// Returns true if an agent has been connected to the caller.
    pub(crate) fn has_agent_talked(&self) -> bool {
        self.segments.iter().any(|it| it.kind == SegmentKind::Talk && it.agent.is_some())
    }

    /// Returns true if the caller has been in a conversation since last waiting in a queue.
    pub(crate) fn has_talked_since_queue(&self) -> bool {
        let mut segments = self
            .segments
            .iter()
            .filter(|it| matches!(it.kind, SegmentKind::Queue | SegmentKind::Talk));
        let Some(last) = segments.next_back() else { return false };

        // The visit of a warm transfer begins during a conversation, which can outlast it.
        last.kind == SegmentKind::Talk
            || matches!(last.result, SegmentResult::Answered | SegmentResult::Cancelled)
            || segments.any(|it| it.kind == SegmentKind::Talk && it.until > last.until)
    }

    pub(crate) fn in_progress(&self) -> impl Iterator<Item = &Segment> {
        self.segments.iter().filter(|segment| segment.is_in_progress())
    }

    /// Returns the latest segment of this kind if it is in progress.
    pub(crate) fn current_mut(&mut self, kind: SegmentKind) -> Option<&mut Segment> {
        self.segments.iter_mut().rfind(|it| it.kind == kind && it.is_in_progress())
    }

    /// Ends the selected segments that are in progress.
    pub(crate) fn end(
        &mut self,
        now: Timestamp,
        result: SegmentResult,
        is_selected: impl Fn(&Segment) -> bool,
    ) {
        debug_assert_ne!(result, SegmentResult::InProgress);
        let mut finished = self.segments.len() - self.in_progress().count();
        let omitted = &mut self.omitted;
        self.segments.retain_mut(|segment| {
            if !segment.is_in_progress() || !is_selected(segment) {
                return true;
            }
            (segment.until, segment.result) = (now, result);
            let is_kept = finished < segment.kept_up_to();
            finished += usize::from(is_kept);
            *omitted = omitted.saturating_add(u32::from(!is_kept));
            is_kept
        });
    }

    /// Copies the timeline of an ended call into its CDR.
    pub(crate) fn add_to(&self, record: &mut CallRecord) {
        record.direction = self.direction.into();
        record.sip_call_id.clone_from(&self.sip_call_id);
        record.segments = self.segments.iter().map(Segment::to_record).collect();
        record.segments_omitted = self.omitted;
        record.work.clone_from(&self.work);
    }
}

impl Segment {
    /// Creates a segment that is in progress.
    pub(crate) fn new(kind: SegmentKind, now: Timestamp) -> Self {
        Self { kind, from: now, ..Self::default() }
    }

    pub(crate) fn elapsed_ms(&self, now: Timestamp) -> u64 {
        now.saturating_sub(self.from)
    }

    fn is_in_progress(&self) -> bool {
        self.result == SegmentResult::InProgress
    }

    /// Returns the number of finished segments from which this one is dropped when it ends.
    fn kept_up_to(&self) -> usize {
        match self.kind {
            SegmentKind::Queue => SEGMENTS_MAX,
            SegmentKind::Ring if self.result != SegmentResult::Answered => MISSED_RINGS_UP_TO,
            _ => ALL_KINDS_UP_TO,
        }
    }

    fn to_record(&self) -> CallSegment {
        let text = |name: &Option<Name>| name.as_deref().unwrap_or_default().to_owned();
        CallSegment {
            kind: self.kind.into(),
            from_ms: self.from,
            until_ms: self.until,
            queue: text(&self.queue),
            agent: text(&self.agent),
            target: text(&self.target),
            result: self.result.name().to_owned(),
            within_threshold: self.within_threshold,
            short_abandon: self.short_abandon,
            requeued: self.requeued,
            wait_ms: self.wait_ms,
            announced_wait_ms: self.announced_wait_ms,
            announced_after_ms: self.announced_after_ms,
            visit: self.visit,
            offer_team: self.offer_team.save(),
        }
    }
}

impl SegmentResult {
    fn name(self) -> &'static str {
        match self {
            Self::InProgress => "",
            Self::Completed => "completed",
            Self::Answered => "answered",
            Self::AnsweredElsewhere => "answered-elsewhere",
            Self::NoAnswer => "no-answer",
            Self::Declined => "declined",
            Self::Busy => "busy",
            Self::Unreachable => "unreachable",
            Self::Cancelled => "cancelled",
            Self::Abandoned => "abandoned",
            Self::Overflowed => "overflowed",
            Self::Forwarded => "forwarded",
            Self::Transferred => "transferred",
            Self::Refused => "refused",
            Self::Failed => "failed",
            Self::AgentLeft => "agent-left",
        }
    }

    /// Converts the `result` of a transfer record.
    pub(crate) fn of_transfer(result: &str) -> Self {
        match result {
            "done" => Self::Completed,
            "no-answer" => Self::NoAnswer,
            "busy" | "full" => Self::Busy,
            "unreachable" => Self::Unreachable,
            _ => Self::Cancelled,
        }
    }
}

/// The result of a ring that the phone ended.
impl From<EndCause> for SegmentResult {
    fn from(cause: EndCause) -> Self {
        match miss_reason(cause) {
            _ if cause == EndCause::Moved => Self::Forwarded,
            MissedOfferReason::NoAnswer => Self::NoAnswer,
            MissedOfferReason::Busy => Self::Busy,
            MissedOfferReason::Rejected => Self::Declined,
            MissedOfferReason::Unreachable | MissedOfferReason::DeviceFailed => Self::Unreachable,
        }
    }
}

/// The result of a ring that Cordboard ended.
impl From<ReleaseReason> for SegmentResult {
    fn from(release: ReleaseReason) -> Self {
        match release {
            ReleaseReason::NoAnswer => Self::NoAnswer,
            ReleaseReason::AnsweredElsewhere => Self::AnsweredElsewhere,
            _ => Self::Cancelled,
        }
    }
}

/// The result of the queue or IVR segment in which a call ended.
impl From<CallOutcome> for SegmentResult {
    fn from(outcome: CallOutcome) -> Self {
        match outcome {
            CallOutcome::Completed => Self::Completed,
            CallOutcome::Abandoned => Self::Abandoned,
            CallOutcome::Refused => Self::Refused,
            CallOutcome::Failed => Self::Failed,
        }
    }
}

stored! {
    CallTimeline as SavedCallTimeline {
        sip_call_id: string = 2,
        segments: repeated message<SavedSegment> = 3,
        omitted: uint32 = 4,
        open_visit: optional message<SavedOpenVisit> = 5,
        callback_requested_at: optional uint64 = 6 as time,
        briefing_ms: uint64 = 7,
        work: repeated message<Work> = 8,
    }
    save(row) {
        direction: int32 = 1 => row.direction.into(),
    }
    restore(saved) {
        direction: CallDirection::try_from(saved.direction)
            .map_err(|_| Corrupt("invalid call direction"))?,
    }
}

stored! {
    Segment as SavedSegment {
        from: uint64 = 2 as time,
        until: uint64 = 3 as time,
        queue: optional string = 4,
        agent: optional string = 5,
        target: optional string = 6,
        result: uint32 = 7,
        within_threshold: bool = 8,
        short_abandon: bool = 9,
        requeued: bool = 10,
        wait_ms: uint64 = 11,
        announced_wait_ms: uint64 = 12,
        announced_after_ms: uint64 = 13,
        wait_sample: optional message<SavedWaitSample> = 14,
        visit: optional message<Visit> = 15,
        offer_team: optional string = 16,
    }
    save(row) {
        kind: int32 = 1 => row.kind.into(),
    }
    restore(saved) {
        kind: SegmentKind::try_from(saved.kind).map_err(|_| Corrupt("invalid call segment kind"))?,
    }
}

stored_enum! {
    SegmentResult {
        InProgress, Completed, Answered, AnsweredElsewhere, NoAnswer, Declined, Busy, Unreachable,
        Cancelled, Abandoned, Overflowed, Forwarded, Transferred, Refused, Failed, AgentLeft,
    } else "invalid call segment result"
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_timeline_drops_missed_rings_first_and_queue_segments_last() {
        let mut timeline = CallTimeline::new(CallDirection::Inbound, String::new());
        let added = [
            (SegmentKind::Ring, SegmentResult::NoAnswer, 64),
            (SegmentKind::Ring, SegmentResult::Answered, 64),
            (SegmentKind::Hold, SegmentResult::Completed, 0),
            (SegmentKind::Queue, SegmentResult::Overflowed, 128),
        ];
        for (kind, result, kept) in added {
            let before = timeline.segments.len();
            for now in 0..300 {
                timeline.begin(Segment::new(kind, now));
                timeline.end(now, result, |_| true);
            }
            assert_eq!(timeline.segments.len() - before, kept, "{kind:?} {result:?}");
        }
        let mut record = CallRecord::default();
        timeline.add_to(&mut record);
        assert_eq!((record.segments.len(), record.segments_omitted), (SEGMENTS_MAX, 1_200 - 256));
    }
}
