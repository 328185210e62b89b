//! The actions and events (effects) that the I/O-free SIP endpoint emits for the gateway to handle.

use bytes::Bytes;

use crate::endpoint::RegisteredPhone;
use crate::forwarding_party::ForwardingParty;

use super::{
    LegId, OptionsPingId, OutboundRegistrationId, PendingRegisterId, RemoteMedia, Transport,
    TransportFlow,
};

/// The reason why a call leg ended. The variants correspond to the end causes in `shard.proto`.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum LegEndCause {
    /// The remote party sent BYE.
    Hangup,
    /// The caller cancelled before the call was answered.
    Cancelled,
    /// The remote party is busy (486 or 600).
    Busy,
    /// The remote party sent 603 or another failure response.
    Rejected,
    /// The call rang but was not answered (408 or 480).
    NoAnswer,
    /// There was no provisional response, a transport error, or a 404, 410 or 5xx response.
    Unreachable,
    /// The parties have no codec in common.
    Media,
    /// The gateway ended the leg by calling `Endpoint::end`.
    Ordered,
    /// The dialog failed because of a missing ACK, an expired session timer or a protocol error.
    Failed,
    /// The call was redirected (300, 301 or 302). `EndpointEffect::Redirected` directly precedes
    /// this cause.
    Moved,
}

/// The progress of a REFER that the endpoint has sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum ReferProgress {
    /// The remote party has rejected the REFER, or has not responded.
    Refused,
    /// The remote party has rejected the REFER, because it is working on another request.
    AnotherPending,
    /// The remote party is calling the target.
    Accepted,
    /// The remote party's call to the target has got this final status.
    Finished(u16),
}

/// An action or event for the gateway. `Endpoint::poll` returns effects in order.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EndpointEffect {
    /// Asks the gateway to send a SIP message. If `flow` is TCP and its connection ID is 0, the
    /// gateway opens a connection to the remote address or reuses an existing one.
    Send {
        /// The transport and destination of the message.
        flow: TransportFlow,
        /// The complete message.
        bytes: Bytes,
    },
    /// A new incoming call has arrived and passed validation. Invalid INVITEs are rejected without
    /// this event.
    ///
    /// The endpoint sends 100 Trying when the gateway calls `mark_committed` to confirm that the
    /// cluster has stored the call, or after 180 ms at the latest.
    Offered {
        /// The caller's leg (leg 1).
        leg: LegId,
        /// The INVITE's Call-ID, or an empty string if it is not valid UTF-8.
        sip_call_id: String,
        /// The dialled number. An agent can also dial a feature code, a name or an external SIP
        /// URI.
        number: String,
        /// The agent whose phone placed the call, or `None` for a call from a trunk.
        agent: Option<String>,
        /// The caller ID, which may be empty.
        caller: String,
        /// The caller ID in E.164 form, if its `phone-context` (RFC 3966) determines it.
        caller_in_context: Option<String>,
        /// The caller's display name, which may be empty. It never contains control characters.
        caller_name: String,
        /// True if the caller ID is withheld (`Privacy`, RFC 3323 and 3325), so that `caller` may
        /// be used only for routing.
        withheld: bool,
        /// The party that forwarded a call from a trunk, if the INVITE names one.
        forwarded_by: Option<Box<ForwardingParty>>,
        /// For a call pickup by an authenticated phone, the leg to take over, as named by the
        /// INVITE's Replaces header (RFC 3891).
        replaces_leg: Option<LegId>,
        /// The media from the caller's SDP offer, or `None` if the INVITE had no SDP. In that case,
        /// `MediaChanged` reports the media when it arrives in the ACK.
        media: Option<RemoteMedia>,
        /// The serialized dialog state that another gateway needs to answer the call after a
        /// failover.
        dialog_state: Vec<u8>,
    },
    /// Announces that a dialog's messages will need a new TLS connection. The server's certificate
    /// must match `host` or one of the trunk's names.
    ExpectServer {
        /// The server's address.
        address: std::net::SocketAddr,
        /// The host name or IP address by which the dialog knows the server.
        host: String,
        /// The name of the dialog's trunk, if it has one.
        trunk: Option<std::sync::Arc<str>>,
    },
    /// Asks the gateway to resolve the host name of a leg's next hop in DNS. The gateway must pass
    /// the result to `Endpoint::resolved`, even if the leg has ended by then.
    Resolve {
        /// The leg that needs the lookup.
        leg: LegId,
        /// The host name in lower case.
        host: String,
        /// The port, or 0 if none is given and SRV records must be queried first (RFC 3263 4.2).
        port: u16,
        /// The transport to use.
        transport: Transport,
    },
    /// The remote party of an outgoing call is ringing. This is emitted once per leg.
    Ringing {
        /// The ringing leg.
        leg: LegId,
    },
    /// The callee has started or changed early media, such as a ringback tone or an announcement,
    /// by sending SDP in a 180 or 183 response.
    EarlyMedia {
        /// The leg with early media.
        leg: LegId,
        /// The remote party's media.
        media: RemoteMedia,
    },
    /// The remote party has answered an outgoing call, and the ACK has been sent.
    Answered {
        /// The answered leg.
        leg: LegId,
        /// The remote party's media.
        media: RemoteMedia,
        /// The serialized dialog state that another gateway needs to take over the leg in a
        /// failover.
        dialog_state: Vec<u8>,
    },
    /// A leg's dialog state has changed and must be saved again for failover. This happens when the
    /// caller's ACK arrives and when the remote target or the media changes.
    Confirmed {
        /// The leg whose dialog changed.
        leg: LegId,
        /// The serialized dialog state that another gateway needs to take over the leg in a
        /// failover.
        dialog_state: Vec<u8>,
    },
    /// The remote media has changed because of hold, resume, a new address or the answer to a local
    /// offer.
    MediaChanged {
        /// The leg whose media changed.
        leg: LegId,
        /// The new remote media.
        media: RemoteMedia,
    },
    /// A DTMF digit has arrived by SIP INFO.
    Digit {
        /// The leg that received the digit.
        leg: LegId,
        /// The digit: 0-9, *, # or A-D.
        digit: char,
        /// The duration of the key press so far, or 0 if the request gives none.
        duration_ms: u16,
        /// False for an RFC 4733 event without the end bit, which further requests may continue.
        has_ended: bool,
    },
    /// A leg has ended. This is emitted exactly once per leg.
    Ended {
        /// The leg that ended.
        leg: LegId,
        /// The reason why the leg ended.
        cause: LegEndCause,
        /// The final SIP status that was received or sent, or 0 if there was none.
        status: u16,
    },
    /// The remote party of a call no longer responds at its known address. The gateway should pass
    /// the phone's registered contacts to `offer_contacts`, so that the endpoint can try another
    /// route.
    ///
    /// The event repeats every few seconds until the party responds or the endpoint gives up.
    FlowLost {
        /// The leg that needs a new route.
        leg: LegId,
    },
    /// The endpoint has stopped waiting for the response to a BYE, because it arrived or timed out.
    /// This is emitted only for legs for which `has_pending_bye` returned true.
    ByeFinished {
        /// The ended leg.
        leg: LegId,
        /// True if the remote party received the BYE.
        delivered: bool,
    },
    /// The remote party requests a transfer with REFER (RFC 3515). Respond with `answer_refer`.
    Referred {
        /// The leg that received the REFER.
        leg: LegId,
        /// The Refer-To URI, without header components.
        to: String,
        /// The URI's user part, or the number of a tel URI.
        user: String,
        /// True if the URI is a tel URI or addresses this cluster's host or realm.
        is_local: bool,
        /// For an attended transfer within this cluster, the leg to be replaced. It comes from the
        /// Replaces parameter (RFC 3891) of the Refer-To URI.
        replaces_leg: Option<LegId>,
        /// For an attended transfer to a call outside this cluster, the unescaped Replaces
        /// parameter of the Refer-To URI. It is empty in all other cases.
        replaces: String,
    },
    /// A transfer that `Endpoint::refer` has requested has progressed. After a failover, this can
    /// concern a REFER from the previous gateway.
    ReferProgressed {
        /// The leg that is being transferred.
        leg: LegId,
        /// What has happened.
        progress: ReferProgress,
    },
    /// An outgoing call was redirected with a 3xx response. `Ended` with `Moved` follows.
    Redirected {
        /// The redirected leg.
        leg: LegId,
        /// The redirect targets from the Contact header, most preferred first (by `q` value). For a
        /// tel URI or a URI of this cluster, only the number or user name is given.
        contacts: Vec<String>,
    },
    /// The result of an outgoing REGISTER.
    Bound {
        /// The registration that the result belongs to.
        id: OutboundRegistrationId,
        /// The final status: 408 for a timeout and 503 for a transport error.
        status: u16,
        /// The granted interval, or 0 if the endpoint is not registered.
        expires_seconds: u32,
    },
    /// The result of an outgoing OPTIONS ping.
    Pinged {
        /// The ID that was passed to `Endpoint::ping`.
        id: OptionsPingId,
        /// The final status, or 0 if there was no response.
        status: u16,
    },
    /// A SIP request has arrived for a call that this gateway does not have. The gateway should
    /// relay it to the gateway that has the call, or call `reject_stray` if there is none.
    Stray {
        /// The call's tenant, if it is known.
        tenant: Option<u32>,
        /// The call ID.
        call: u64,
        /// The transport and source address from which the request arrived.
        flow: TransportFlow,
        /// The complete request.
        bytes: Bytes,
    },
    /// A phone has subscribed to an extension's busy lamp field (BLF) or to voicemail notifications
    /// (MWI). The gateway must pass the current state, and every later change, to
    /// `update_presence`.
    PresenceSubscribed {
        /// The subscription's ID, to pass to `update_presence`. It never equals the ID of a call
        /// leg.
        id: LegId,
        /// The monitored extension or voicemail box.
        resource: String,
    },
    /// A phone's unsolicited voicemail notifications (MWI) must start because it has registered, or
    /// stop because it has subscribed. The gateway must call `set_mwi_phone` on the SIP worker
    /// thread that is responsible for `id`.
    MwiPhoneChanged {
        /// The ID under which the phone's MWI state is stored. It never equals the ID of a call
        /// leg.
        id: LegId,
        /// The phone's address and registration expiry for unsolicited MWI, or `None` if it has
        /// subscribed instead.
        phone: Option<Box<RegisteredPhone>>,
    },
    /// A phone has stopped monitoring BLF or MWI state.
    PresenceUnsubscribed {
        /// The subscription's ID.
        id: LegId,
        /// The extension or voicemail box that was monitored, as reported by `PresenceSubscribed`.
        resource: String,
    },
    /// An authenticated agent registers a contact. Respond with `answer_register`.
    Register {
        /// The ID to pass to `answer_register`.
        id: PendingRegisterId,
        /// The agent's name.
        agent: String,
        /// The agent's tenant.
        tenant: u32,
        /// The contact URI from the REGISTER. At cluster version 5 or lower, its address is
        /// replaced with the phone's source address.
        ///
        /// The value `*` with an expiry of 0 removes all of the agent's registrations.
        contact: String,
        /// The same contact in the form that cluster versions up to 5 use, with its address
        /// replaced by the phone's source address. It is empty if it would equal `contact`.
        legacy_contact: String,
        /// The registration interval. Zero removes the binding.
        expires_seconds: u32,
        /// The route that INVITEs to this contact must take, as comma-separated Path header values
        /// (RFC 3327). It is empty if the phone is reached directly.
        path: String,
        /// True if the phone is behind NAT, so that requests must go through this gateway to the
        /// source address of its REGISTER.
        behind_nat: bool,
        /// True if the phone is reachable only over the connection on which it registered.
        connection_only: bool,
        /// The Contact's `reg-id` parameter (RFC 5626), which tells apart several connections from
        /// the same phone. It is 0 if the parameter is absent.
        reg_id: u32,
        /// True if the REGISTER came through an external SIP proxy. Its source address is then the
        /// proxy's and cannot be used to identify the phone.
        proxied: bool,
    },
}
