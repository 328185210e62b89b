//! Parameters of an outgoing INVITE.

use super::{Codec, LocalMedia, SrtpPolicy, TimestampMs, TransportFlow};
use crate::geolocation::CivicAddress;

/// Parameters of an outgoing INVITE.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct InviteParams {
    /// The SIP URI to call.
    pub target: String,
    /// Explicit destination. If it is unset, the request goes to the first route or to the host of
    /// `target`.
    pub destination: Option<TransportFlow>,
    /// Route header values, with the first hop first (a Path, RFC 3327).
    pub route: Vec<String>,
    /// The caller ID to present. An empty value makes the call anonymous.
    pub caller: String,
    /// The caller's display name, which may be empty.
    pub caller_name: String,
    /// The number that the caller dialled, which may be empty.
    pub number: String,
    /// The local media address and key.
    pub media: LocalMedia,
    /// Codecs to offer in order of preference. An empty list selects `EndpointConfig::codecs`.
    pub codecs: Vec<Codec>,
    /// The codec of the leg that this one will be bridged with. A WebRTC peer is offered it first.
    pub bridged_codec: Option<Codec>,
    /// The SRTP policy for this leg.
    pub srtp: SrtpPolicy,
    /// Additional headers as name and value. Headers that contain CR or LF, or whose name is not a
    /// token, are omitted.
    pub headers: Vec<(String, String)>,
    /// Caller ID presentation and privacy (RFC 3323, 3325).
    pub identity: CallerIdOptions,
    /// The numbers or URIs from which the call was forwarded, oldest first. They are sent in
    /// History-Info (RFC 7044) and optionally in Diversion (RFC 5806). Any other kind of entry is
    /// sent as the dialled `number`.
    pub history: Vec<String>,
    /// Whether to send Diversion in addition to History-Info.
    pub diversion: bool,
    /// The reason why the call was diverted from the last entry of `history`.
    pub diverted: DiversionReason,
    /// Value of the Replaces header (RFC 3891), or empty.
    pub replaces: String,
    /// Credentials for digest challenges.
    pub login: Option<ClientCredentials>,
    /// The SIP domain to use in the From header, and in the Request-URI if the target is a phone
    /// number. If it is empty, From uses `carrier.host` and the target URI is unchanged.
    pub domain: String,
    /// The name of the trunk that carries the call, which its saved dialog state keeps.
    pub trunk: Option<std::sync::Arc<str>>,
    /// Max-Forwards value. Zero selects one less than the caller's value if that is known, and
    /// otherwise 70.
    pub max_forwards: u8,
    /// Number of destinations that were already tried for this leg. Each one gets a separate INVITE
    /// with its own CSeq and Via branch.
    pub attempt: u8,
    /// If set, the INVITE is not retried from this time on or once the phone has rung, even if a
    /// retry could satisfy the response.
    pub retry_deadline: Option<TimestampMs>,
    /// How the carrier wants the caller and the numbers to be named.
    pub carrier: CarrierAddressing,
    /// True for an emergency call, which has `Priority: emergency` and rings without a time limit.
    pub is_emergency: bool,
    /// If set, the call fails after this long with no more than 100 Trying.
    pub progress_timeout_ms: Option<u64>,
    /// The caller's location (RFC 6442).
    pub location: Option<Box<CivicAddress>>,
}

impl InviteParams {
    /// Creates parameters for an anonymous call to this SIP URI with the given local media.
    #[must_use]
    pub fn to(target: &str, media: LocalMedia) -> Self {
        Self {
            target: target.to_owned(),
            destination: None,
            route: Vec::new(),
            caller: String::new(),
            caller_name: String::new(),
            number: String::new(),
            media,
            codecs: Vec::new(),
            bridged_codec: None,
            srtp: SrtpPolicy::Default,
            headers: Vec::new(),
            identity: CallerIdOptions::default(),
            history: Vec::new(),
            diversion: false,
            diverted: DiversionReason::Unknown,
            replaces: String::new(),
            login: None,
            domain: String::new(),
            trunk: None,
            max_forwards: 0,
            attempt: 0,
            retry_deadline: None,
            carrier: CarrierAddressing::default(),
            is_emergency: false,
            progress_timeout_ms: None,
            location: None,
        }
    }

    /// Returns the CSeq number for this INVITE: 1 for the first destination, 9 for the second, and
    /// so on. The gaps leave room to resend an INVITE, for example after a digest challenge.
    pub(crate) fn cseq(&self) -> u32 {
        1 + u32::from(self.attempt) * 8
    }
}

/// The reason why a call was diverted (`reason` in RFC 5806, `Reason` in RFC 7044).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum DiversionReason {
    /// No reason was given.
    #[default]
    Unknown,
    /// All calls are forwarded unconditionally.
    Always,
    /// The previous target was busy.
    Busy,
    /// The previous target did not answer.
    NoAnswer,
    /// The previous target was unreachable.
    Unreachable,
    /// The previous target deflected this call.
    Deflected,
}

/// How an outgoing INVITE presents the caller ID.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct CallerIdOptions {
    /// Whether to send P-Asserted-Identity, because the remote party is in the trust domain (RFC
    /// 3325 section 5).
    pub asserted: bool,
    /// Whether to send an anonymous From with `Privacy: id`.
    pub withheld: bool,
}

/// The parts of an INVITE's addresses in which carriers differ.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct CarrierAddressing {
    /// The host of the caller's URIs if there is no `domain`. Empty for the gateway's own address.
    pub host: String,
    /// The account that From names instead of the caller ID, or empty.
    pub account: String,
    /// Whether to send the caller ID in P-Preferred-Identity (RFC 3325).
    pub has_preferred_identity: bool,
    /// Whether the URIs of phone numbers have `;user=phone` (RFC 3261 19.1.1).
    pub has_user_phone: bool,
}

/// Client credentials for digest authentication (RFC 7616), stored as hashes without the password.
#[derive(Clone, PartialEq, Eq)]
pub struct ClientCredentials {
    /// User name.
    pub user: String,
    /// The only realm whose challenges are answered.
    pub realm: String,
    /// MD5(user:realm:password).
    pub md5: [u8; 16],
    /// SHA-256(user:realm:password).
    pub sha256: [u8; 32],
}

impl std::fmt::Debug for ClientCredentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Login").field("realm", &self.realm).finish_non_exhaustive()
    }
}
