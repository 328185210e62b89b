//! The reasons for which calls are refused: a cause to filter by, and an explanation.

use proto::{RefusalCause as Cause, v1::RejectionCode};

use crate::trunks::TrunkLimitError;

/// Why a call was refused.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct RefusalReason {
    pub(super) cause: Cause,
    /// The explanation for troubleshooting, which contains no personal data.
    pub(super) text: &'static str,
}

impl RefusalReason {
    pub(crate) const OVERLOAD: Self = Self::new(Cause::Overload, "overload or rate limit reached");
    pub(crate) const GATEWAY_FULL: Self =
        Self::new(Cause::Overload, "the gateway has reached its limit of call legs");
    pub(crate) const NO_RTP_PORT: Self =
        Self::new(Cause::Overload, "the gateway has no free RTP port");
    pub(crate) const STARTING: Self =
        Self::new(Cause::Unavailable, "the gateway has not loaded its configuration yet");
    pub(crate) const DRAINING: Self = Self::new(Cause::Unavailable, "the gateway is draining");
    pub(crate) const FAULTY: Self =
        Self::new(Cause::Unavailable, "the gateway is faulty, and another can take the call");
    pub(crate) const CLUSTER_UNAVAILABLE: Self =
        Self::new(Cause::Unavailable, "no capacity, or the cluster is unavailable");
    pub(crate) const MEDIA_ADDRESS: Self =
        Self::new(Cause::Media, "the SDP media address is not an allowed destination");
    pub(crate) const TRUNK_RATE: Self =
        Self::new(Cause::TrunkLimit, "the trunk has reached its limit of calls per second");
    const UNKNOWN_NUMBER: Self =
        Self::new(Cause::UnknownNumber, "the dialled number is not configured");
    const UNKNOWN_SOURCE: Self =
        Self::new(Cause::UnknownSource, "the source address matches no trunk");
    const FORBIDDEN: Self = Self::new(Cause::Forbidden, "the phone's login is not accepted");
    const MALFORMED: Self = Self::new(Cause::InvalidRequest, "malformed SIP request");

    const fn new(cause: Cause, text: &'static str) -> Self {
        Self { cause, text }
    }

    /// Explains a status with which the SIP endpoint rejected an INVITE.
    pub(super) const fn of_status(status: u16, is_unknown_source: bool) -> Self {
        match status {
            400 | 413 | 414 | 505 | 513 => Self::MALFORMED,
            403 if is_unknown_source => Self::UNKNOWN_SOURCE,
            403 => Self::FORBIDDEN,
            404 => Self::UNKNOWN_NUMBER,
            406 | 415 | 488 | 606 => Self::new(Cause::Media, "no common codec or media transport"),
            416 => Self::new(Cause::InvalidRequest, "unsupported URI scheme"),
            420 | 421 => Self::new(Cause::InvalidRequest, "unsupported SIP extension"),
            422 => Self::new(Cause::InvalidRequest, "the session interval is too short"),
            482 | 483 => Self::new(Cause::InvalidRequest, "routing loop or too many hops"),
            500..=599 => Self::OVERLOAD,
            _ => Self::new(Cause::InvalidRequest, "refused"),
        }
    }

    /// Explains why a trunk has no slot for a call.
    pub(crate) const fn of_trunk_limit(error: TrunkLimitError) -> Self {
        match error {
            TrunkLimitError::Calls => {
                Self::new(Cause::TrunkLimit, "the trunk has reached its call limit")
            }
            TrunkLimitError::Rate => Self::TRUNK_RATE,
            TrunkLimitError::Removed => Self::UNKNOWN_SOURCE,
        }
    }

    /// Explains why the shard rejected the command `OfferCall`.
    pub(crate) const fn of_rejection(code: RejectionCode) -> Self {
        match code {
            RejectionCode::LimitReached => Self::new(
                Cause::TenantLimit,
                "the tenant has reached its limit of concurrent calls, or the INVITE is too large",
            ),
            RejectionCode::UnknownNumber => Self::UNKNOWN_NUMBER,
            RejectionCode::UnknownAgent => Self::FORBIDDEN,
            RejectionCode::Invalid => Self::MALFORMED,
            RejectionCode::Unspecified
            | RejectionCode::UnknownCall
            | RejectionCode::UnknownLeg
            | RejectionCode::UnknownGateway
            | RejectionCode::WrongState
            | RejectionCode::Duplicate
            | RejectionCode::Unavailable
            | RejectionCode::Stale => Self::CLUSTER_UNAVAILABLE,
        }
    }

    /// Explains the cause that the shard gave for turning a call away while routing it.
    pub(crate) fn of_routing(cause: &str) -> Self {
        // A cause of a later release is still a decision of the tenant's routing.
        match Cause::from_name(cause).unwrap_or(Cause::RoutingRule) {
            Cause::UnknownNumber => Self::UNKNOWN_NUMBER,
            cause @ Cause::BlockedCaller => Self::new(cause, "the caller is on a block list"),
            cause @ Cause::QueueFull => Self::new(cause, "the queue is full"),
            cause @ Cause::QueueClosed => Self::new(cause, "the queue is closed"),
            cause => Self::new(cause, "a routing rule rejected the call"),
        }
    }
}
