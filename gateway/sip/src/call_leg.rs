//! Data types of a call leg: its dialog, media, timers and state. The `endpoint` module implements
//! the transitions.

use std::collections::VecDeque;

use bytes::Bytes;

use crate::dialog::Dialog;
use crate::media_session::MediaSession;
use crate::public_types::{
    InviteParams, LegEndCause, LegId, LocalMedia, RemoteMedia, TimestampMs, TransportFlow,
};
use crate::response_template::ResponseTemplate;
use crate::sdp::RemoteSdp;
use crate::timer_heap::LEG_TIMER_COUNT;

/// One party's SIP connection to a call.
#[derive(Debug)]
pub(crate) struct CallLeg {
    pub(crate) id: LegId,
    /// The local tag, which is also the user part of the local Contact.
    pub(crate) token: String,
    pub(crate) state: LegState,
    pub(crate) dialog: Dialog,
    pub(crate) audio: MediaSession,
    pub(crate) session_timer: Option<SessionTimer>,
    /// Max-Forwards of the INVITE, for an incoming call.
    pub(crate) max_forwards: Option<u8>,
    /// Deadline of each leg timer, or zero if it is not set.
    pub(crate) deadlines: [TimestampMs; LEG_TIMER_COUNT],
}

/// Call setup state of a leg.
#[derive(Debug)]
// Legs are already boxed and nearly all are established, so boxing the large `Established` variant
// would only add an allocation.
#[allow(clippy::large_enum_variant)]
pub(crate) enum LegState {
    /// An incoming call without a final response.
    Incoming(Box<IncomingInvite>),
    /// An outgoing call without a final response.
    Outgoing(Box<OutgoingInvite>),
    /// A 2xx was sent or received.
    Established(EstablishedLeg),
}

/// An incoming INVITE that has no final response yet.
#[derive(Debug)]
pub(crate) struct IncomingInvite {
    /// Key of the INVITE server transaction.
    pub(crate) key: u64,
    pub(crate) cseq: u32,
    pub(crate) template: ResponseTemplate,
    /// The caller's SDP offer, or `None` if the 200 must carry the offer.
    pub(crate) offer: Option<RemoteSdp>,
    pub(crate) alerted: bool,
    /// True once the local SDP has been sent in a 183 for early media.
    pub(crate) early_media_sent: bool,
    /// The local media for a 200 response that has been postponed until the caller acknowledges the
    /// 183 response with PRACK.
    pub(crate) deferred_answer: Option<LocalMedia>,
    /// Session timer headers (RFC 4028) to send in the 200 response.
    pub(crate) session_headers: String,
    /// True if the call came from an agent's phone. This flag is not saved for failover, so it is
    /// always false on a leg that was taken over from another gateway.
    pub(crate) from_agent: bool,
    /// True if the leg was taken over in a failover from another gateway, which may have answered
    /// it already.
    pub(crate) adopted: bool,
    /// True once the call is committed to the Raft log, after which it can fail over to another
    /// gateway.
    pub(crate) committed: bool,
    pub(crate) reliable: ReliableProvisionals,
}

/// State of the reliable provisional responses to a caller (RFC 3262).
#[derive(Debug, Default)]
pub(crate) struct ReliableProvisionals {
    /// True if the caller requires `100rel`.
    pub(crate) required: bool,
    /// Number of reliable responses sent.
    pub(crate) sent_count: u32,
    /// True if a reliable response has carried the SDP answer.
    pub(crate) sdp_answered: bool,
    /// The response that waits for its PRACK.
    pub(crate) awaiting_prack: Option<UnackedProvisional>,
}

/// A reliable provisional response that is retransmitted until its PRACK arrives.
#[derive(Debug)]
pub(crate) struct UnackedProvisional {
    pub(crate) response: Bytes,
    pub(crate) interval_ms: u64,
    pub(crate) until: TimestampMs,
}

/// An early dialog of an outgoing INVITE.
#[derive(Debug)]
pub(crate) struct EarlyDialog {
    pub(crate) tag: Bytes,
    /// The last RSeq received in order, or 0 if no response was reliable.
    pub(crate) rseq: u32,
}

/// An outgoing INVITE that has no final response yet.
#[derive(Debug)]
pub(crate) struct OutgoingInvite {
    /// Key of the INVITE client transaction.
    pub(crate) key: u64,
    pub(crate) rang: bool,
    /// True once a provisional response has arrived, which allows CANCEL (RFC 3261 9.1).
    pub(crate) got_provisional: bool,
    /// The reason for cancelling the outgoing call. It is set once the gateway has ended the leg
    /// with `Endpoint::end`.
    pub(crate) termination: Option<TerminationReason>,
    /// SDP from a provisional response, for remote parties that omit it from the 200.
    pub(crate) early_media: Option<RemoteMedia>,
    /// The early dialogs that this INVITE has created.
    pub(crate) forks: Vec<EarlyDialog>,
    pub(crate) attempt: Box<InviteAttempt>,
}

/// The INVITE that is currently being tried for an outgoing leg, and the fallbacks (other addresses
/// or media) that remain.
#[derive(Debug, Clone)]
pub(crate) struct InviteAttempt {
    pub(crate) invite: InviteParams,
    /// True if the remote party has rejected SRTP.
    pub(crate) without_srtp: bool,
    /// True if the remote party has rejected WebRTC.
    pub(crate) without_webrtc: bool,
    /// True if the phone rang during an earlier attempt.
    pub(crate) rang: bool,
    /// DNS addresses of the target host that have not been tried yet, in reverse order so that
    /// `pop` returns the next one.
    pub(crate) remaining_addresses: Vec<TransportFlow>,
}

impl OutgoingInvite {
    /// Returns false if the call is being cancelled, or if its `retry_deadline` forbids a retry.
    pub(crate) fn may_retry(&self, now: TimestampMs) -> bool {
        let deadline = self.attempt.invite.retry_deadline;
        self.termination.is_none() && deadline.is_none_or(|deadline| now < deadline && !self.rang)
    }
}

impl InviteAttempt {
    pub(crate) fn new(invite: InviteParams) -> Self {
        Self {
            invite,
            without_srtp: false,
            without_webrtc: false,
            rang: false,
            remaining_addresses: Vec::new(),
        }
    }

    /// Returns the CSeq number for this attempt at an outgoing INVITE.
    ///
    /// A retry without SRTP or without WebRTC skips ahead by a fixed amount. The skipped numbers
    /// are reserved for answering digest challenges to the original INVITE.
    pub(crate) fn cseq(&self) -> u32 {
        self.invite.cseq()
            + match (self.without_srtp, self.without_webrtc) {
                (true, _) => CSEQ_BLOCK_SIZE,
                // The retry without WebRTC needs only one CSeq number, the last of the first block.
                // It is never resent with credentials, because WebSocket phones send no digest
                // challenges.
                (false, true) => CSEQ_BLOCK_SIZE - 1,
                (false, false) => 0,
            }
    }
}

/// The number of CSeq values reserved for an outgoing INVITE and its retries with digest
/// credentials.
///
/// Each destination gets two such blocks: one for the first INVITE and one for a retry without
/// SRTP. A retry without WebRTC uses the last value of the first block.
pub(crate) const CSEQ_BLOCK_SIZE: u32 = 4;

/// State of a leg after a 2xx was sent or received.
#[derive(Debug, Default)]
pub(crate) struct EstablishedLeg {
    /// True once the ACK for the first 2xx was sent or received.
    pub(crate) confirmed: bool,
    /// The sent 2xx that waits for its ACK.
    pub(crate) unacked: Option<Box<Unacked2xx>>,
    /// The outgoing re-INVITE or UPDATE that waits for its response.
    pub(crate) pending_request: Option<PendingReinvite>,
    /// A change to the local media that is waiting to be sent to the remote party as a new SDP
    /// offer.
    pub(crate) pending_media: Option<LocalMedia>,
    /// Set if `Endpoint::end` was called before the ACK arrived, because BYE must wait for the ACK
    /// (RFC 3261 15).
    pub(crate) termination: Option<TerminationReason>,
    /// True from a gateway failover until a re-INVITE succeeds. Until then the remote party may
    /// still send audio to the previous gateway.
    pub(crate) media_stale: bool,
    /// For a leg that was taken over in a failover, the last local CSeq number that the previous
    /// gateway saved. It is used to send any ACK that the previous gateway may have missed.
    pub(crate) adopted_cseq: u32,
    /// Time until which re-INVITEs to an unreachable remote party are retried after a gateway
    /// failover.
    pub(crate) reconnect_deadline: TimestampMs,
    /// Until this time, the first re-INVITE after a failover waits for the DNS lookup of its next hop.
    pub(crate) dns_deadline: TimestampMs,
    /// True if the previous gateway can take the leg back, so that a rejected re-INVITE must not end it.
    pub(crate) may_return: bool,
    /// How often the re-INVITE after a failover has been repeated without the usual back-off.
    pub(crate) quick_retries: u8,
    /// The incoming REFER that is in progress.
    pub(crate) refer: Option<Box<PendingRefer>>,
    /// The DTMF digits to send by INFO, with their durations in milliseconds. The first one has been
    /// sent and waits for its response.
    pub(crate) info_digits: VecDeque<(char, u16)>,
}

impl EstablishedLeg {
    /// Abandons the outgoing re-INVITE or UPDATE whose transaction key is `key`, if it is still
    /// pending. Its SDP offer is queued to be sent again in a later request.
    pub(crate) fn requeue_request(&mut self, key: u64) {
        if let Some(pending) = self.pending_request.take_if(|pending| pending.key == key) {
            self.pending_media = self.pending_media.or(pending.media);
        }
    }
}

/// An incoming REFER (RFC 3515) that is in progress.
#[derive(Debug, Clone)]
pub(crate) struct PendingRefer {
    /// Transaction key and response template, or `None` once the REFER is accepted.
    pub(crate) transaction: Option<(u64, ResponseTemplate)>,
    /// CSeq number of the REFER, which is the `id` of its event (RFC 3515 2.4.6).
    pub(crate) cseq: u32,
    /// True if the request had `Refer-Sub: false` (RFC 4488).
    pub(crate) suppress_notify: bool,
    /// The validated Referred-By value (RFC 3892), or empty.
    pub(crate) referred_by: String,
}

/// The SIP status and reason text with which `Endpoint::end` was asked to end a leg.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct TerminationReason {
    pub(crate) status: u16,
    pub(crate) reason: String,
}

/// A sent 2xx that is retransmitted until its ACK arrives.
#[derive(Debug)]
pub(crate) struct Unacked2xx {
    pub(crate) flow: TransportFlow,
    pub(crate) response: Bytes,
    pub(crate) cseq: u32,
    pub(crate) interval_ms: u64,
    pub(crate) until: TimestampMs,
    /// True if the 2xx carried an SDP offer, so that the ACK must carry the answer.
    pub(crate) carries_offer: bool,
    /// True if the dialog state has changed and must be saved for failover once the ACK arrives.
    pub(crate) state_changed: bool,
}

/// An outgoing re-INVITE or UPDATE that waits for its response.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct PendingReinvite {
    pub(crate) key: u64,
    /// The local media that the request offers.
    pub(crate) media: Option<LocalMedia>,
}

/// A negotiated session timer (RFC 4028).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SessionTimer {
    pub(crate) seconds: u32,
    /// True if the gateway, and not the remote party, sends the session refreshes.
    pub(crate) local_refresher: bool,
}

/// Tells the caller of an event handler whether the call leg continues or has ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
#[must_use]
pub(crate) enum LegEventOutcome {
    Continues,
    Ended(LegEndCause, u16),
}
