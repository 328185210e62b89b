//! Public data types of the SIP crate: call legs, transport flows, media, registrations and the
//! events that the SIP endpoint emits.

mod endpoint_effects;
mod invite_params;
mod media_types;
mod presence_state;

use std::net::{IpAddr, SocketAddr};

use crate::digest_auth;

pub use endpoint_effects::{EndpointEffect, LegEndCause, ReferProgress};
pub use invite_params::{
    CallerIdOptions, CarrierAddressing, ClientCredentials, DiversionReason, InviteParams,
};
pub(crate) use media_types::SrtpKey;
pub use media_types::{
    Codec, IceCredentials, LocalMedia, MediaDirection, OpusPolicy, RemoteMedia, SrtpPolicy,
    WebrtcParams,
};
pub use presence_state::PresenceState;

/// A point in time in milliseconds. It should be Unix time, because digest nonces contain it.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct TimestampMs(pub u64);

impl TimestampMs {
    /// Returns this time plus `ms` milliseconds.
    #[must_use]
    pub fn plus(self, ms: u64) -> Self {
        Self(self.0.saturating_add(ms))
    }
}

/// Permanent identifier of a call leg: its tenant, its call and its number within the call.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct LegId {
    /// The tenant that owns the call.
    pub tenant: u32,
    /// The call ID, derived from the Call-ID and From tag of the caller's INVITE.
    pub call: u64,
    /// The leg's number within the call. The caller is leg 1.
    pub leg: u32,
}

/// The transport protocol of a SIP message.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Transport {
    /// UDP, on which the endpoint retransmits messages.
    Udp,
    /// TCP, with messages framed by Content-Length.
    Tcp,
    /// TLS over TCP (RFC 3261 26.2.1).
    Tls,
    /// WebSocket (RFC 7118), with one message per frame. The gateway cannot open such connections.
    Ws,
    /// WebSocket over TLS.
    Wss,
}

impl Transport {
    /// Returns whether the transport itself retransmits lost data.
    #[must_use]
    pub fn is_reliable(self) -> bool {
        self != Self::Udp
    }

    /// Returns whether the transport is encrypted, so that it may carry `sips` requests and SRTP
    /// keys.
    #[must_use]
    pub fn is_secure(self) -> bool {
        matches!(self, Self::Tls | Self::Wss)
    }

    /// Returns the transport's name for a Via header.
    #[must_use]
    pub fn via_name(self) -> &'static str {
        match self {
            Self::Udp => "UDP",
            Self::Tcp => "TCP",
            Self::Tls => "TLS",
            Self::Ws => "WS",
            Self::Wss => "WSS",
        }
    }

    /// Returns the value for a URI's `transport` parameter. RFC 7118 5.2 uses `ws` for both WS and
    /// WSS.
    #[must_use]
    pub fn uri_name(self) -> &'static str {
        match self {
            Self::Udp => "udp",
            Self::Tcp => "tcp",
            Self::Tls => "tls",
            Self::Ws | Self::Wss => "ws",
        }
    }
}

/// The transport, remote address and connection of a SIP message (a flow in RFC 5626).
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TransportFlow {
    /// The transport protocol.
    pub transport: Transport,
    /// The remote party's address.
    pub remote: SocketAddr,
    /// Identifies the TCP, TLS or WebSocket connection within the gateway. Always 0 for UDP. For
    /// the other transports, 0 means that any new or existing connection to `remote` may be used.
    pub connection: u64,
}

/// An agent's digest authentication hashes (`H(A1)` in RFC 7616).
#[derive(Clone, PartialEq, Eq)]
pub struct DigestHa1 {
    /// MD5(user:realm:password).
    pub md5: [u8; 16],
    /// SHA-256(user:realm:password).
    pub sha256: [u8; 32],
    /// The agent's tenant.
    pub tenant: u32,
}

impl std::fmt::Debug for DigestHa1 {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Ha1").field("shard", &self.tenant).finish_non_exhaustive()
    }
}

impl DigestHa1 {
    /// Computes the hashes from a plaintext password.
    #[must_use]
    pub fn from_password(user: &str, realm: &str, password: &str, tenant: u32) -> Self {
        let (md5, sha256) = digest_auth::ha1(user, realm, password);
        Self { md5, sha256, tenant }
    }
}

/// A time-limited SIP login with which the browser phone authenticates as an agent.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct TemporarySipLogin {
    /// The agent that the login belongs to.
    pub agent: String,
    /// Time at which the login expires.
    pub expires_at: TimestampMs,
    /// The digest hashes of the login.
    pub ha1: DigestHa1,
}

/// The agent that a phone belongs to.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegisteredAgent {
    /// The agent's name.
    pub agent: String,
    /// The agent's tenant.
    pub tenant: u32,
}

/// Looks up the DIDs, trunks and agent credentials that the endpoint needs to route and authorize a
/// request, without contacting the cluster.
pub trait DidAndAuthLookup {
    /// Returns the tenant that owns a DID.
    fn tenant_of_number(&self, number: &str) -> Option<u32>;
    /// Returns the DID that a number dialled from this address refers to, and its tenant.
    fn resolve_did(&self, dialled: &str, _source: IpAddr) -> Option<(String, u32)> {
        Some((dialled.to_owned(), self.tenant_of_number(dialled)?))
    }
    /// Returns whether `user` is the account name that the gateway uses to register with the SIP
    /// trunk at `source`. Some providers address incoming calls to that account name and put the
    /// dialled DID in the To header.
    fn is_trunk_account(&self, _user: &str, _source: IpAddr) -> bool {
        false
    }
    /// Returns whether a trunk accepts calls from this address.
    fn trunk_allows(&self, ip: IpAddr) -> bool;
    /// Returns the name of the trunk that calls from this address belong to.
    fn trunk_name(&self, _source: IpAddr) -> Option<std::sync::Arc<str>> {
        None
    }
    /// Returns the agent whose phone has registered from this address and port, or over this
    /// connection.
    fn phone_owner(&self, _flow: TransportFlow) -> Option<RegisteredAgent> {
        None
    }
    /// Returns whether this is an emergency number, which a registered phone may dial without
    /// authentication.
    fn is_emergency(&self, _number: &str) -> bool {
        false
    }
    /// Returns the number that `urn:service:sos` (RFC 5031) stands for.
    fn default_emergency_number(&self) -> Option<String> {
        None
    }
    /// Returns whether a From header with this host marks an agent's call from a trunk's address.
    fn is_agent_domain(&self, _source: IpAddr, _host: &str) -> bool {
        false
    }
    /// Returns an agent's digest hashes.
    fn credential(&self, agent: &str) -> Option<DigestHa1>;
    /// Returns the temporary login with this user name, if there is one.
    fn temporary_login(&self, _user: &str) -> Option<TemporarySipLogin> {
        None
    }
    /// Returns whether P-Asserted-Identity from this address is trusted (RFC 3325 section 5).
    fn trusts_identity(&self, _ip: IpAddr) -> bool {
        false
    }
    /// Returns the codecs to allow for an incoming call from `source`, in order of preference. An
    /// empty list means the defaults in `EndpointConfig::codecs`.
    ///
    /// `caller` is the agent's name if an agent placed the call, or else the user part of the From
    /// header.
    fn codecs(&self, _source: IpAddr, _caller: &str) -> Vec<Codec> {
        Vec::new()
    }
    /// Returns the SRTP policy for a call from this address. `caller` is the agent if their phone
    /// placed the call, and otherwise the unauthenticated user part of From.
    fn srtp(&self, _source: IpAddr, _caller: &str) -> SrtpPolicy {
        SrtpPolicy::Default
    }
}

/// Identifies a contact from an incoming REGISTER that is waiting to be accepted or rejected. Pass
/// it to `answer_register` with the decision.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct PendingRegisterId(pub u64);

/// A contact that a phone has registered.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RegisteredContact {
    /// The contact URI, as reported by `EndpointEffect::Register`.
    pub contact: String,
    /// Seconds until the binding expires.
    pub expires_seconds: u32,
    /// The Contact's `reg-id` parameter (RFC 5626), which tells apart several connections from the
    /// same phone. It is 0 if the parameter is absent.
    pub reg_id: u32,
}

/// The cluster's decision about one contact binding of a REGISTER request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum RegisterOutcome {
    /// The registration was stored, and the phone gets 200 OK. The list contains all of the agent's
    /// registered contacts, or is empty if the cluster did not return them.
    Accepted(Vec<RegisteredContact>),
    /// The cluster could not process the registration. The phone gets 503 with Retry-After.
    Unavailable,
    /// The cluster rejected the binding (403).
    Refused,
}

/// The state of a call leg that was taken over from another gateway in a failover.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum FailoverLegState {
    /// An incoming call that has not been answered yet. The new gateway can ring, answer or reject
    /// it with `alert`, `answer` or `end`.
    Incoming,
    /// An answered call. The new gateway can take over its media with `reoffer` or hang up with
    /// `end`.
    Established,
}

/// Identifies an outbound registration at an external registrar.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OutboundRegistrationId(pub u64);

/// Identifies an outgoing OPTIONS ping.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct OptionsPingId(pub u64);

/// Parameters of an outbound registration at an external registrar (RFC 3261 section 10.2).
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct OutboundRegistrationParams {
    /// The address of record as a SIP URI. Its user part goes into Contact, and its host into the
    /// Request-URI.
    pub aor: String,
    /// The transport and address of the registrar.
    pub registrar: TransportFlow,
    /// Requested registration interval. The registrar may grant less.
    pub expires_seconds: u32,
    /// Credentials for the registrar's digest challenges.
    pub login: Option<ClientCredentials>,
}

/// What a registrar's latest response says besides its status.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RegistrarDetails {
    /// The route that the account's calls must take (RFC 3608).
    pub service_route: Vec<String>,
    /// The realm of a challenge that was not answered, because the credentials are for another one.
    pub other_realm: Option<String>,
}

/// Error for a leg that has ended or is held by another gateway.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
#[error("leg {} of call {:016x} is not on this gateway", .0.leg, .0.call)]
pub struct UnknownLegError(pub LegId);
