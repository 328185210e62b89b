//! Moves the points in time of a snapshot, for a repair of log time (ADR 0156).
//!
//! `message!` implements [`ShiftTimes`] for the snapshot's own messages. This module does so for the
//! protobuf messages that a snapshot embeds.

use core_types::v1::{self, hear_audio::VoiceBotStream};

use crate::Timestamp;
use crate::tenant_limits::TIME_MAX;

/// A correction of log time. It never reverses the order of two times, so no duration becomes negative.
#[derive(Clone, Copy, Debug)]
pub(crate) struct TimeShift {
    /// How far log time is ahead.
    pub(crate) by_ms: u64,
    /// Times up to this one stay as they are, and no later time moves before it.
    pub(crate) last_right: Timestamp,
}

impl TimeShift {
    /// Corrects a field that holds points in time.
    pub(crate) fn time(self, field: &mut impl TimeField) {
        field.shift(self);
    }

    fn corrected(self, at: Timestamp) -> Timestamp {
        // Such a time stands for "never".
        if at >= TIME_MAX {
            return at;
        }
        at.saturating_sub(self.by_ms).max(at.min(self.last_right))
    }
}

/// The type of a field that is marked `as time`.
pub(crate) trait TimeField {
    fn shift(&mut self, shift: TimeShift);
}

impl TimeField for u64 {
    fn shift(&mut self, shift: TimeShift) {
        *self = shift.corrected(*self);
    }
}

impl TimeField for i64 {
    fn shift(&mut self, shift: TimeShift) {
        if let Ok(at) = u64::try_from(*self) {
            *self = shift.corrected(at).cast_signed();
        }
    }
}

impl TimeField for Option<u64> {
    fn shift(&mut self, shift: TimeShift) {
        self.iter_mut().for_each(|at| shift.time(at));
    }
}

impl TimeField for Vec<u64> {
    fn shift(&mut self, shift: TimeShift) {
        self.iter_mut().for_each(|at| shift.time(at));
    }
}

/// A part of a snapshot.
pub(crate) trait ShiftTimes {
    /// Corrects the points in time within this value. By default, it has none.
    fn shift_times(&mut self, _: TimeShift) {}
}

impl<T: ShiftTimes> ShiftTimes for Option<T> {
    fn shift_times(&mut self, shift: TimeShift) {
        self.iter_mut().for_each(|it| it.shift_times(shift));
    }
}

impl<T: ShiftTimes> ShiftTimes for Vec<T> {
    fn shift_times(&mut self, shift: TimeShift) {
        self.iter_mut().for_each(|it| it.shift_times(shift));
    }
}

macro_rules! without_times {
    ($($type:ty),*) => { $(impl ShiftTimes for $type {})* };
}

without_times!(bool, u8, u32, u64, i32, i64, String, VoiceBotStream);
without_times!(v1::Campaign, v1::Document, v1::Flow, v1::Mailbox, v1::Question, v1::RequiredSkill);
without_times!(v1::CallVariable, v1::LegRecordingControl, v1::WaitAccuracy);
without_times!(v1::Visit, v1::VisitCounts, v1::WorkCounts, v1::TextFlowState);
// These times come from a gateway's clock.
without_times!(v1::LegMediaQuality);
// A repair ends the recordings in progress, and forgets the jump.
without_times!(v1::RecordingRecord, v1::RecordingSpan, v1::TimeJump);

/// Lists the points in time of each message, and after `nested` its messages that have some.
macro_rules! with_times {
    ($($message:ident [$($time:ident),*] $(nested [$($nested:ident),*])?;)*) => {$(
        impl ShiftTimes for v1::$message {
            fn shift_times(&mut self, shift: TimeShift) {
                $(shift.time(&mut self.$time);)*
                $($(self.$nested.shift_times(shift);)*)?
            }
        }
    )*};
}

with_times! {
    AlertSnapshot [] nested [alerts, outboxes];
    AlertOutbox [due_ms];
    TrackedAlert [raised_at_ms, normal_since_ms];
    AuditTask [at_ms];
    CallPart [from_ms, until_ms];
    CallSegment [from_ms, until_ms];
    CampaignAttemptRecord [accepted_ms, dialled_ms, answered_ms, connected_ms, ended_ms];
    ConversationUpdate [at_ms, started_ms];
    DispositionRecord [] nested [answers];
    ScriptAnswer [set_at_ms];
    StepRecord [from_ms];
    SurveyAnswer [at_ms];
    VoicemailInfo [left_ms] nested [mails];
    VoicemailEmailStatus [due_ms, resent_ms];
    Work [until_ms];
}
