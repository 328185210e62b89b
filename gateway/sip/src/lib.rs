//! Sans-IO SIP stack: transactions, dialogs and call legs. Bytes and method calls go in, and
//! effects come out.
//!
//! The crate uses no sockets, clocks, RNGs, threads, async or DNS. The caller passes the time as
//! `Millis`.
//!
//! ```text
//! receive(bytes)  ─▶ message ─▶ transaction ─▶ leg (dialog) ─▶ Effect::{Offered, Ringing, Answered, ..}
//! alert/answer/invite/end ─────────────────────▶ leg ─▶ transaction ─▶ Effect::Send
//! timeout(now) ─▶ expired timers
//! ```
//!
//! Standards: RFC 3261, 3262, 3264, 3311, 3323, 3325, 3326, 3515, 3581, 3605, 3608, 3891, 3892,
//! 4028, 4235, 4488, 4568, 5031, 5761, 5763, 5806, 6026, 6442, 6665, 7044, 7090, 7433, 7587,
//! 8839, 2617/7616/8760.

mod blf_dialog_info;
pub mod call_data;
mod call_leg;
mod caller_identity;
mod dialog;
mod dialog_peer;
mod digest_auth;
mod digest_client;
mod endpoint;
mod endpoint_config;
mod flow_token;
mod forwarding_party;
mod geolocation;
mod key_wrap;
pub mod leg_tag;
mod media_session;
mod message_head;
mod message_parser;
mod message_redaction;
mod message_summary;
mod message_writer;
mod multipart_body;
mod phone_context;
mod public_types;
mod raw_headers;
mod response_template;
mod saved_dialog_state;
mod sdes;
mod sdp;
pub mod stateless_proxy;
pub mod stream_framing;
mod syntax_repair;
mod timer_heap;
mod traceable_call_id;
mod transaction;
mod uri;
mod worker_routing;

pub use dialog_peer::DialogPeer;
pub use endpoint::{Endpoint, RECONNECT_TIMEOUT_MS, RegisteredPhone, VOICEMAIL_PREFIX};
pub use endpoint_config::{EndpointConfig, SipLimits, SipTimers};
pub use forwarding_party::ForwardingParty;
pub use geolocation::CivicAddress;
pub use message_head::{HangupFault, MessageHead, StartLine, called_party_of, caller_of, user_of};
pub use message_redaction::{TransactionInfo, is_call_related, redact, transaction_info};
pub use message_writer::COMPLETED_ELSEWHERE;
pub use public_types::{
    CallerIdOptions, CarrierAddressing, ClientCredentials, Codec, DidAndAuthLookup, DigestHa1,
    DiversionReason, EndpointEffect, FailoverLegState, IceCredentials, InviteParams, LegEndCause,
    LegId, LocalMedia, MediaDirection, OptionsPingId, OpusPolicy, OutboundRegistrationId,
    OutboundRegistrationParams, PendingRegisterId, PresenceState, ReferProgress, RegisterOutcome,
    RegisteredAgent, RegisteredContact, RegistrarDetails, RemoteMedia, SrtpPolicy,
    TemporarySipLogin, TimestampMs, Transport, TransportFlow, UnknownLegError, WebrtcParams,
};
pub use saved_dialog_state::DialogStateError;
pub use traceable_call_id::traceable_call_id;
pub use uri::is_behind_nat;
pub use worker_routing::{WorkerThreadRoute, peek};
