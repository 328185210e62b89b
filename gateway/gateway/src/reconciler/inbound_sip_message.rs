//! Details of the inbound SIP message that the leg reconciler needs while it handles the events
//! that the message caused.

use bytes::Bytes;
use sip::{HangupFault, MessageHead, StartLine, TransportFlow};

use crate::refused_calls::RefusalReason;

/// The inbound SIP message that is being processed.
pub(super) struct InboundSipMessage {
    pub(super) flow: TransportFlow,
    /// The raw message if it is an INVITE.
    pub(super) invite: Option<Bytes>,
    /// The raw message if it is a REFER.
    pub(super) refer: Option<Bytes>,
    /// The status code if the message is a response.
    pub(super) status: Option<u16>,
    /// The Retry-After value of a 503 response in seconds, or 0 if absent.
    pub(super) retry_after_seconds: u32,
    /// The Q.850 cause of a failure response, a BYE or a CANCEL.
    pub(super) q850_cause: Option<u8>,
    pub(super) hangup_fault: Option<HangupFault>,
    /// True for a CANCEL of a call that was answered elsewhere.
    pub(super) is_completed_elsewhere: bool,
    /// The reason for refusing the request, if the SIP status does not explain it.
    pub(super) refusal_reason: Option<RefusalReason>,
}

impl InboundSipMessage {
    pub(super) fn new(flow: TransportFlow, head: &MessageHead<'_>) -> Self {
        let request = |wanted: &[u8]| {
            matches!(head.start, StartLine::Request { method, .. } if method == wanted)
                .then(|| Bytes::copy_from_slice(head.bytes))
        };
        Self {
            flow,
            invite: request(b"INVITE"),
            refer: request(b"REFER"),
            status: head.start.status(),
            retry_after_seconds: head.retry_after_seconds(),
            q850_cause: head.q850_cause(),
            hangup_fault: head.hangup_fault(),
            is_completed_elsewhere: head.is_completed_elsewhere(),
            refusal_reason: None,
        }
    }
}
