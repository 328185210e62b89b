//! The visits in a call's timeline. The first queue segment of a visit has its result, and the others
//! are marked as continuing it.

use core_types::v1::{SegmentKind, Visit, VisitOutcome};

use super::{CallTimeline, Segment, SegmentResult};
use crate::snapshot_encoding::{Result, SnapshotValue};
use crate::{Name, Timestamp};

/// A visit that has no outcome yet.
#[derive(Clone, Debug)]
pub(super) struct OpenVisit {
    pub(super) queue: Name,
    pub(super) began_at: Timestamp,
    /// The wait in the queues from which the call was moved.
    pub(super) earlier_wait_ms: u64,
    pub(super) is_closed: bool,
    pub(super) is_first_wait: bool,
}

/// What is known about the open visit at one moment.
pub(crate) struct CurrentVisit {
    pub(crate) queue: Name,
    pub(crate) began_at: Timestamp,
    pub(crate) wait_ms: u64,
    /// True if the customer's wait began at a closed queue.
    pub(crate) is_closed: bool,
    /// True if nobody had talked to the customer before.
    pub(crate) is_first_wait: bool,
    /// The result of its last segment.
    pub(crate) result: SegmentResult,
    /// The agent who has answered.
    pub(crate) agent: Option<Name>,
}

impl CallTimeline {
    /// Opens a visit for the latest queue segment. The previous one must have been closed.
    pub(crate) fn open_visit(&mut self, is_closed: bool) {
        debug_assert!(self.open_visit.is_none(), "a call makes one visit at a time");
        let moved = self.visits().next_back().filter(|it| it.outcome() == VisitOutcome::Moved);
        let earlier_wait_ms = moved.map(|visit| visit.wait_ms);
        let is_first_wait = self.segments.iter().all(|it| it.kind != SegmentKind::Talk);
        let Some(segment) = self.current_mut(SegmentKind::Queue) else { return };

        segment.visit = Some(Visit::default());
        self.open_visit = Some(OpenVisit {
            queue: segment.queue.clone().unwrap_or_default(),
            began_at: segment.from,
            earlier_wait_ms: earlier_wait_ms.unwrap_or(0),
            is_closed: is_closed && earlier_wait_ms.is_none(),
            is_first_wait,
        });
    }

    pub(crate) fn continue_visit(&mut self) {
        if let Some(segment) = self.current_mut(SegmentKind::Queue) {
            let outcome = VisitOutcome::Continued.into();
            segment.visit = Some(Visit { outcome, ..Visit::default() });
        }
    }

    pub(crate) fn current_visit(&self, now: Timestamp) -> Option<CurrentVisit> {
        let OpenVisit { queue, began_at, earlier_wait_ms, is_closed, is_first_wait } =
            self.open_visit.clone()?;
        // A timeline at its size limit drops each segment that ends.
        let last = self.segments.iter().rfind(|it| it.kind == SegmentKind::Queue);
        let last = last.filter(|it| it.from >= began_at);
        let until = last.filter(|it| !it.is_in_progress()).map_or(now, |it| it.until);
        Some(CurrentVisit {
            queue,
            began_at,
            wait_ms: earlier_wait_ms + until.saturating_sub(began_at),
            is_closed,
            is_first_wait,
            result: last.map_or(SegmentResult::Overflowed, |it| it.result),
            agent: last.and_then(|it| it.agent.clone()),
        })
    }

    pub(crate) fn close_visit(&mut self, visit: Visit, now: Timestamp) {
        self.open_visit = None;
        if visit.outcome() == VisitOutcome::Callback {
            self.callback_requested_at = Some(now);
        }
        let mut visits = self.segments.iter_mut().filter_map(|it| it.visit.as_mut());
        if let Some(open) = visits.rfind(|it| it.outcome() == VisitOutcome::Unspecified) {
            *open = visit;
        }
    }

    /// Counts a scheduled callback's wait from the time at which it has become due.
    pub(crate) fn restart_callback_wait(&mut self, now: Timestamp) {
        self.callback_requested_at = self.callback_requested_at.and(Some(now));
    }

    /// Completes a requested callback. Returns the queue and the start of its visit, and its wait.
    pub(crate) fn answer_callback(&mut self, now: Timestamp) -> Option<(Name, Timestamp, u64)> {
        let wait_ms = now.saturating_sub(self.callback_requested_at.take()?);
        let is_callback =
            |it: &&mut Segment| it.visit.is_some_and(|it| it.outcome() == VisitOutcome::Callback);
        let segment = self.segments.iter_mut().rfind(is_callback)?;
        segment.visit.as_mut()?.callback_wait_ms = Some(wait_ms);
        Some((segment.queue.clone()?, segment.from, wait_ms))
    }

    /// Returns the time that the call has spent in queues, without the time in which an agent had it
    /// on hold to wait there for a colleague.
    pub(crate) fn queued_ms(&self) -> u64 {
        let of_kind = |kind| self.segments.iter().filter(move |it| it.kind == kind);
        let own_ms = |stay: &Segment| {
            let overlap = |talk: &Segment| {
                stay.until.min(talk.until).saturating_sub(stay.from.max(talk.from))
            };
            let held_ms: u64 = of_kind(SegmentKind::Talk).map(overlap).sum();
            stay.until.saturating_sub(stay.from).saturating_sub(held_ms)
        };
        of_kind(SegmentKind::Queue).map(own_ms).sum()
    }

    fn visits(&self) -> impl DoubleEndedIterator<Item = Visit> {
        let visits = self.segments.iter().filter_map(|segment| segment.visit);
        visits.filter(|visit| visit.outcome() != VisitOutcome::Continued)
    }
}

stored! {
    OpenVisit as SavedOpenVisit {
        queue: string = 1,
        began_at: uint64 = 2 as time,
        earlier_wait_ms: uint64 = 3,
        is_closed: bool = 4,
        is_first_wait: bool = 5,
    }
}
