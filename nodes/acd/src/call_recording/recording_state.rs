//! What a call stores about its recording, and its snapshot format.

use api_types::v1::{RecordingRecord, RecordingSpan};

use crate::Name;
use crate::snapshot::{Corrupt, Result, SnapshotValue};

/// The recording state of a call. A call has it only if it is recorded, or if a flow or a user has
/// controlled its recording.
#[derive(Clone, Debug, Default, PartialEq)]
pub(crate) struct CallRecordingState {
    pub(super) request: RecordingRequest,
    /// The user who stopped the recording, while `request` is `Stopped`.
    pub(super) stopped_by: Option<Name>,
    pub(super) pause: Option<ManualPause>,
    /// True if the customer has refused consent.
    pub(super) is_refused: bool,
    /// True if an attended transfer brought in an external party whose own call had the policy
    /// `never`.
    pub(super) inherits_never: bool,
    pub(super) active: Option<Box<ActiveRecording>>,
}

/// The latest start or stop of a call's recording. The discriminants are stored in snapshots.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[repr(u32)]
pub(super) enum RecordingRequest {
    /// The policies alone decide.
    #[default]
    None = 0,
    StartedByFlow = 1,
    StartedByUser = 2,
    Stopped = 3,
}

/// A pause that a user has asked for.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct ManualPause {
    pub(super) by: Name,
    /// The agent who was handling the call when the pause began.
    pub(super) agent: Option<Name>,
}

/// A recording that has started. `recording_timeline.rs` has its methods.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct ActiveRecording {
    /// The record of the end so far. Its timeline has only the finished entries.
    pub(super) record: RecordingRecord,
    /// The timeline entries that are in progress.
    pub(super) open: Vec<OpenSpan>,
}

/// A timeline entry that is in progress.
#[derive(Clone, Debug, PartialEq)]
pub(super) struct OpenSpan {
    pub(super) span: RecordingSpan,
    /// For a party, the leg's number in its current call. `span.leg` is the number that the gateway
    /// knows, which differs if the leg came from another call.
    pub(super) leg: u32,
    /// True if the party is an agent.
    pub(super) is_agent: bool,
}

stored! {
    CallRecordingState as SavedCallRecordingState {
        request: uint32 = 1,
        stopped_by: optional string = 2,
        pause: optional message<SavedManualPause> = 3,
        is_refused: bool = 4,
        inherits_never: bool = 5,
        active: optional message<SavedActiveRecording> = 6,
    }
}

stored_enum! {
    RecordingRequest { None, StartedByFlow, StartedByUser, Stopped } else "invalid recording request"
}

stored! {
    ManualPause as SavedManualPause {
        by: string = 1,
        agent: optional string = 2,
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
