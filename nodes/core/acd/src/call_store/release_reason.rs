//! The reasons for hanging up a leg, with their SIP status codes.

use cluster_version::Feature;
use router::MissedOfferReason;

use crate::commands::EndCause;
use crate::snapshot_encoding::{Corrupt, Result, SnapshotValue};

/// The reason why a leg is hung up. The discriminants are stored in snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[repr(u32)]
pub(crate) enum ReleaseReason {
    UnknownNumber = 1,
    QueueFull = 2,
    WaitLimit = 3,
    QueueRemoved = 4,
    Cleared = 5,
    OtherSideEnded = 6,
    NoAnswer = 7,
    Withdrawn = 8,
    Failed = 9,
    CallerLeft = 10,
    AnsweredElsewhere = 11,
    Closed = 12,
    Overflow = 13,
    Transferred = 14,
    CalledBack = 15,
    NotTaken = 16,
    Forbidden = 17,
    OutboundLimit = 18,
    Done = 19,
    CallerBlocked = 20,
    /// Since cluster version 16.
    FarEndRefused = 21,
}

impl ReleaseReason {
    /// Returns the reason for a ringing phone whose call another agent picks up.
    pub(crate) fn picked_up(cluster_version: u32) -> Self {
        match Feature::PickupReason.is_enabled(cluster_version) {
            true => ReleaseReason::AnsweredElsewhere,
            false => ReleaseReason::Withdrawn,
        }
    }

    /// Returns the final SIP status for an unanswered INVITE (RFC 3261 section 21) and the reason
    /// text.
    pub(crate) fn sip_status_and_text(self) -> (u32, &'static str) {
        match self {
            ReleaseReason::UnknownNumber => (404, "unknown number"),
            ReleaseReason::QueueFull => (486, "queue full"),
            ReleaseReason::WaitLimit => (480, "waited too long"),
            ReleaseReason::QueueRemoved => (480, "queue closed"),
            ReleaseReason::Cleared => (480, "cleared"),
            ReleaseReason::OtherSideEnded => (480, "other side hung up"),
            ReleaseReason::NoAnswer => (487, "no answer"),
            ReleaseReason::Withdrawn => (487, "offer withdrawn"),
            ReleaseReason::Failed => (500, "call failed"),
            ReleaseReason::CallerLeft => (487, "caller left"),
            ReleaseReason::AnsweredElsewhere => (487, "answered elsewhere"),
            ReleaseReason::Closed => (480, "out of hours"),
            ReleaseReason::Overflow => (480, "let go by rule"),
            ReleaseReason::Transferred => (480, "transferred"),
            ReleaseReason::CalledBack => (487, "will be called back"),
            ReleaseReason::NotTaken => (480, "nobody took the call"),
            ReleaseReason::Forbidden => (403, "the agent may not call there"),
            ReleaseReason::CallerBlocked => (603, "the caller is refused"),
            ReleaseReason::OutboundLimit => (403, "the agent has too many calls out"),
            ReleaseReason::Done => (480, "done"),
            ReleaseReason::FarEndRefused => (480, "refused by the carrier or the called party"),
        }
    }
}

/// Maps the end cause of a ringing leg to the reason for the missed offer.
pub(crate) fn miss_reason(cause: EndCause) -> MissedOfferReason {
    match cause {
        EndCause::NoAnswer => MissedOfferReason::NoAnswer,
        EndCause::Busy => MissedOfferReason::Busy,
        EndCause::NoMedia => MissedOfferReason::DeviceFailed,
        EndCause::Rejected | EndCause::Moved | EndCause::Hangup | EndCause::Cancelled => {
            MissedOfferReason::Rejected
        }
        EndCause::Unreachable
        | EndCause::Media
        | EndCause::Ordered
        | EndCause::Failed
        | EndCause::Lost
        | EndCause::Unspecified => MissedOfferReason::Unreachable,
    }
}

/// Returns the `ended_by` value of a CDR: "system" for a failure, otherwise `party`.
pub(crate) fn ending_party(cause: EndCause, party: &'static str) -> &'static str {
    match cause {
        EndCause::Media | EndCause::NoMedia | EndCause::Failed | EndCause::Lost => "system",
        EndCause::Hangup
        | EndCause::Cancelled
        | EndCause::Busy
        | EndCause::Rejected
        | EndCause::Moved
        | EndCause::NoAnswer
        | EndCause::Unreachable
        | EndCause::Ordered
        | EndCause::Unspecified => party,
    }
}

stored_enum! {
    ReleaseReason {
        UnknownNumber, QueueFull, WaitLimit, QueueRemoved, Cleared, OtherSideEnded, NoAnswer,
        Withdrawn, Failed, CallerLeft, AnsweredElsewhere, Closed, Overflow, Transferred, CalledBack,
        NotTaken, Forbidden, OutboundLimit, Done, CallerBlocked, FarEndRefused,
    } else "invalid release reason of a call leg"
}
