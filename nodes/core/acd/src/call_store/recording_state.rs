//! What a call stores about its recording, and its snapshot format.

use core_types::v1::{
    LegRecordingControl, RecordLeg, RecordingRecord, RecordingSpan, RecordingSpanKind,
};

use super::{Call, CallLeg};
use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};
use crate::{Name, Timestamp};

/// The recording state of a call. A call has it only if it is or should be recorded, if a flow or a
/// user has controlled its recording, or if its legs have recording controls.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct CallRecordingState {
    pub(crate) request: RecordingRequest,
    /// The user who stopped the recording, while `request` is `Stopped`.
    pub(crate) stopped_by: Option<Name>,
    pub(crate) pause: Option<ManualPause>,
    /// True if the customer has refused consent.
    pub(crate) is_refused: bool,
    /// True if an attended transfer brought in an external party whose own call had the policy
    /// `never`.
    pub(crate) inherits_never: bool,
    pub(crate) active: Option<Box<ActiveRecording>>,
    /// True if a flow has stopped the recording, which a `mandatory` policy does not undo.
    pub(crate) is_stopped_by_flow: bool,
    /// The strictest policy that has applied to a conversation of the call.
    pub(crate) requirement: RecordingRequirement,
    /// The first reason why a conversation was not recorded despite `requirement`.
    pub(crate) missed_reason: Option<Name>,
    /// True once the parties have heard the announcement of the recording in progress.
    pub(crate) is_announced: bool,
    /// When the latest long period without a Raft leader ended.
    pub(crate) outage_ended_at: Option<Timestamp>,
    /// The recording controls in the legs' orders, by leg number.
    pub(crate) leg_controls: Vec<LegControl>,
}

/// How strictly the policies demand a recording. The discriminants are stored in snapshots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
#[repr(u32)]
pub(crate) enum RecordingRequirement {
    #[default]
    None = 0,
    Always = 1,
    Mandatory = 2,
}

/// The recording control in one leg's order.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct LegControl {
    pub(crate) leg: u32,
    pub(crate) order: LegRecordingControl,
}

/// The latest start or stop of a call's recording. The discriminants are stored in snapshots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum RecordingRequest {
    /// The policies alone decide.
    #[default]
    None = 0,
    StartedByFlow = 1,
    StartedByUser = 2,
    Stopped = 3,
}

/// A pause that a user has asked for, or may have asked for.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ManualPause {
    pub(crate) by: Name,
    /// The agent who was handling the call when the pause began.
    pub(crate) agent: Option<Name>,
    /// When the recording resumes by itself.
    pub(crate) until: Option<Timestamp>,
    /// When the pause was last requested, other than through a gateway's report. A resume code that
    /// was dialled earlier does not end it.
    pub(crate) requested_at: Option<Timestamp>,
    /// True if a gateway was lost that may have received the pause code.
    pub(crate) is_precaution: bool,
}

/// A recording that has started. `recording_timeline.rs` has its methods.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct ActiveRecording {
    /// The record of the end so far. Its timeline has only the finished entries.
    pub(crate) record: RecordingRecord,
    /// The timeline entries that are in progress.
    pub(crate) open: Vec<OpenSpan>,
}

/// A timeline entry that is in progress.
#[derive(Clone, Debug, PartialEq)]
pub(crate) struct OpenSpan {
    pub(crate) span: RecordingSpan,
    /// For a party, the leg's number in its current call. `span.leg` is the number that the gateway
    /// knows, which differs if the leg came from another call.
    pub(crate) leg: u32,
    /// True if the party is an agent.
    pub(crate) is_agent: bool,
}

stored! {
    CallRecordingState as SavedCallRecordingState {
        request: uint32 = 1,
        stopped_by: optional string = 2,
        pause: optional message<SavedManualPause> = 3,
        is_refused: bool = 4,
        inherits_never: bool = 5,
        active: optional message<SavedActiveRecording> = 6,
        is_stopped_by_flow: bool = 7,
        requirement: uint32 = 8,
        missed_reason: optional string = 9,
        is_announced: bool = 10,
        outage_ended_at: optional uint64 = 11 as time,
        leg_controls: repeated message<SavedLegControl> = 12,
    }
}

stored_enum!(RecordingRequirement { None, Always, Mandatory } else "invalid recording requirement");

stored! {
    LegControl as SavedLegControl {
        leg: uint32 = 1,
        order: required message<LegRecordingControl> = 2,
    }
}

stored_enum! {
    RecordingRequest { None, StartedByFlow, StartedByUser, Stopped } else "invalid recording request"
}

stored! {
    ManualPause as SavedManualPause {
        by: string = 1,
        agent: optional string = 2,
        until: optional uint64 = 3 as time,
        requested_at: optional uint64 = 4 as time,
        is_precaution: bool = 5,
    }
}

stored! {
    ActiveRecording as SavedActiveRecording {
        record: required message<RecordingRecord> = 1,
        open: repeated message<SavedOpenSpan> = 2,
    }
}

stored! {
    OpenSpan as SavedOpenSpan {
        span: required message<RecordingSpan> = 1,
        leg: uint32 = 2,
        is_agent: bool = 3,
    }
}

impl ActiveRecording {
    pub(crate) fn id(&self) -> u64 {
        self.record.recording
    }

    /// Returns what the gateway must do with a leg's audio, or `None` if the leg is not recorded.
    pub(crate) fn order(&self, leg: u32) -> Option<RecordLeg> {
        let party = self.spans(RecordingSpanKind::Party).find(|open| open.leg == leg)?;
        Some(RecordLeg {
            recording: self.id(),
            channel: party.span.channel,
            paused: self.is_paused(),
        })
    }

    /// Returns true if no audio is captured, for whatever reason.
    pub(crate) fn is_paused(&self) -> bool {
        self.spans(RecordingSpanKind::Pause).next().is_some()
    }

    pub(crate) fn spans(&self, kind: RecordingSpanKind) -> impl Iterator<Item = &OpenSpan> {
        self.open.iter().filter(move |open| open.span.kind() == kind)
    }
}

impl Call {
    /// Returns the part of a leg's order that tells the gateway what to capture.
    pub(crate) fn recording_order(&self, leg: &CallLeg) -> Option<RecordLeg> {
        self.active_recording()?.order(leg.number())
    }

    pub(crate) fn active_recording(&self) -> Option<&ActiveRecording> {
        self.recording.as_ref()?.active.as_deref()
    }

    /// Returns when the call's paused recording resumes by itself.
    pub(crate) fn pause_deadline(&self) -> Option<Timestamp> {
        self.pause()?.until
    }

    pub(crate) fn pause(&self) -> Option<&ManualPause> {
        self.recording.as_ref()?.pause.as_ref()
    }
}
