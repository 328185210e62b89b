//! Endpoint configuration: identity, timers and limits.

use std::net::IpAddr;

use crate::public_types::{Codec, OpusPolicy, RemoteMedia, TransportFlow};
use cluster_version::Feature;

/// Configuration of an `Endpoint`.
#[derive(Clone)]
pub struct EndpointConfig {
    /// Cluster secret, shared by all gateways, from which tags, call IDs and nonces are derived.
    pub secret: [u8; 32],
    /// Realm for digest authentication.
    pub realm: String,
    /// Host in the local Via and Contact headers: a host name or an IP address (IPv6 without
    /// brackets).
    pub host: String,
    /// Other host names that refer to this cluster, such as those of other gateways. A Refer-To URI
    /// with one of these hosts is treated as a transfer within the cluster.
    pub host_aliases: Vec<String>,
    /// The cluster-wide feature version, which enables new features on all gateways at once during
    /// an upgrade. Every release supports version 0.
    pub cluster_version: u32,
    /// Port in the local Via and Contact headers.
    pub port: u16,
    /// Local media address. SDP of the other IP family is rejected (RFC 3264 6); `None` accepts
    /// both families.
    pub media_ip: Option<IpAddr>,
    /// Port of the TLS listener, used instead of `port` in the Contact of dialogs over TLS.
    pub tls_port: u16,
    /// Identifies this run of the gateway process, so that flow tokens (RFC 5626) for connections
    /// from before a restart are rejected.
    pub incarnation: u64,
    /// Value of the `User-Agent` header in requests and of the `Server` header in responses.
    pub user_agent: String,
    /// Limits on the resources that network input can consume.
    pub limits: SipLimits,
    /// RFC 3261 timers.
    pub timers: SipTimers,
    /// Time in milliseconds after which an incoming INVITE is rejected with 503 if the gateway has
    /// not rung, answered or ended the call.
    pub setup_timeout_ms: u64,
    /// Time in milliseconds after which an outgoing INVITE without a provisional response fails.
    pub provisional_timeout_ms: u64,
    /// DNS lookup timeout in milliseconds.
    pub dns_timeout_ms: u64,
    /// Maximum time in milliseconds that an outgoing INVITE may ring.
    pub ring_ms_max: u64,
    /// Value of `Retry-After` in a 503 response, in seconds.
    pub retry_after_seconds: u32,
    /// Age in milliseconds after which a digest nonce is stale.
    pub nonce_lifetime_ms: u64,
    /// Requested session interval in seconds (RFC 4028). With 0, session timers run only if the
    /// remote party requests them.
    pub session_seconds: u32,
    /// Default codecs in order of preference. Codecs other than G.711 require a cluster version
    /// that supports them.
    pub codecs: Vec<Codec>,
    /// When WebRTC legs use Opus.
    pub webrtc_opus: OpusPolicy,
    /// Allows SRTP keys over any transport instead of only TLS, for networks that are secured by
    /// other means.
    pub srtp_keys_on_any_transport: bool,
    /// Sends a SHA-256 challenge (RFC 8760) before the MD5 one. It is off by default because RFC
    /// 2617 phones, including baresip 1.0 and SIPp 3.6, fail on an unknown challenge in any
    /// position. SHA-256 credentials are accepted either way.
    pub challenge_sha256: bool,
    /// SHA-256 fingerprint of the DTLS certificate (RFC 8122). `None` disables DTLS-SRTP.
    pub fingerprint: Option<[u8; 32]>,
}

impl EndpointConfig {
    /// Creates a configuration with the given identity and default values for all other settings.
    #[must_use]
    pub fn new(secret: [u8; 32], realm: &str, host: &str, port: u16) -> Self {
        Self {
            secret,
            realm: realm.to_owned(),
            host: host.to_owned(),
            host_aliases: Vec::new(),
            cluster_version: 0,
            port,
            media_ip: None,
            tls_port: 5061,
            incarnation: 0,
            user_agent: "Cordboard".to_owned(),
            limits: SipLimits::default(),
            timers: SipTimers::default(),
            setup_timeout_ms: 8_000,
            provisional_timeout_ms: 4_000,
            dns_timeout_ms: 6_000,
            ring_ms_max: 600_000,
            retry_after_seconds: 5,
            nonce_lifetime_ms: 60_000,
            session_seconds: 1_800,
            codecs: G711.to_vec(),
            webrtc_opus: OpusPolicy::Auto,
            srtp_keys_on_any_transport: false,
            challenge_sha256: false,
            fingerprint: None,
        }
    }
}

/// The codecs that every gateway and remote party supports.
pub(crate) const G711: [Codec; 2] = [Codec::Pcmu, Codec::Pcma];

impl EndpointConfig {
    /// Returns whether media features beyond plain G.711 are enabled. During a rolling upgrade they
    /// stay disabled until all gateways support them, so that any gateway can take over any call.
    pub(crate) fn supports_extended_media(&self) -> bool {
        Feature::ExtendedMedia.is_enabled(self.cluster_version)
    }

    /// Returns whether agents can place calls from their own phones.
    pub(crate) fn supports_agent_dialling(&self) -> bool {
        Feature::AgentCalls.is_enabled(self.cluster_version)
    }

    /// Returns whether WebRTC is configured and supported by the cluster version.
    pub(crate) fn supports_webrtc(&self) -> bool {
        self.fingerprint.is_some() && Feature::WebRtc.is_enabled(self.cluster_version)
    }

    /// Returns whether SDP on this flow may carry SRTP keys. RFC 4568 8.3 requires a secure
    /// transport.
    pub(crate) fn allows_srtp_keys(&self, flow: TransportFlow) -> bool {
        flow.transport.is_secure() || self.srtp_keys_on_any_transport
    }

    /// Returns whether SRTP keys are encrypted on their way to another gateway. That needs a cluster
    /// version at which every gateway can decrypt them.
    pub(crate) fn wraps_srtp_keys(&self) -> bool {
        Feature::WrappedSrtpKeys.is_enabled(self.cluster_version)
            && !self.srtp_keys_on_any_transport
    }

    /// Returns the codecs from `requested` that are enabled at the current cluster version. An
    /// empty request means the configured defaults. Falls back to G.711 if no codec remains.
    pub(crate) fn usable_codecs(&self, requested: &[Codec]) -> Vec<Codec> {
        let requested = if requested.is_empty() { &self.codecs } else { requested };
        let mut usable: Vec<Codec> = Vec::with_capacity(requested.len());
        for codec in
            requested.iter().filter(|codec| self.supports_extended_media() || G711.contains(codec))
        {
            if !usable.contains(codec) {
                usable.push(*codec);
            }
        }
        if usable.is_empty() { G711.to_vec() } else { usable }
    }

    /// Returns whether this gateway can send RTP to the remote media address, which requires both
    /// sides to use the same IP family.
    pub(crate) fn can_reach(&self, media: &RemoteMedia) -> bool {
        // A WebRTC peer is accepted with either IP family, because it has more ICE candidates than
        // the default address in its SDP. So is an unspecified address, to which nothing is sent.
        media.webrtc.is_some()
            || media.address.ip().is_unspecified()
            || self.media_ip.is_none_or(|own| own.is_ipv4() == media.address.is_ipv4())
    }
}

impl std::fmt::Debug for EndpointConfig {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("EndpointConfig")
            .field("host", &self.host)
            .field("port", &self.port)
            .finish_non_exhaustive()
    }
}

/// SIP timer values in milliseconds (RFC 3261 section 17.1.1.1).
#[derive(Debug, Clone, Copy)]
pub struct SipTimers {
    /// T1: the round-trip time estimate.
    pub t1_ms: u64,
    /// T2: the maximum retransmission interval.
    pub t2_ms: u64,
    /// T4: the maximum time that a message stays in the network.
    pub t4_ms: u64,
}

impl SipTimers {
    /// Returns the transaction timeout, 64*T1 (timers B, F, H, J, L and M).
    #[must_use]
    pub fn transaction_timeout_ms(&self) -> u64 {
        self.t1_ms.saturating_mul(64)
    }
}

impl Default for SipTimers {
    fn default() -> Self {
        Self { t1_ms: 500, t2_ms: 4_000, t4_ms: 5_000 }
    }
}

/// Resource limits of an endpoint.
#[derive(Debug, Clone, Copy)]
pub struct SipLimits {
    /// Maximum number of concurrent legs. Further INVITEs are rejected with 503.
    pub legs_max: usize,
    /// Maximum number of transactions, including completed ones that absorb retransmissions.
    /// Further requests get 503.
    pub transactions_max: usize,
    /// Maximum size of a message in bytes.
    pub message_bytes_max: usize,
    /// Maximum number of header fields in a message.
    pub headers_max: usize,
    /// Maximum size of a header field in bytes, including line folding.
    pub header_bytes_max: usize,
    /// Maximum number of Via headers in a request. Max-Forwards allows 70 hops.
    pub vias_max: usize,
    /// Maximum number of Record-Route values stored for a dialog.
    pub routes_max: usize,
    /// Maximum number of contacts in a REGISTER.
    pub contacts_max: usize,
    /// Maximum number of pending incoming REGISTER requests.
    pub registers_max: usize,
    /// Maximum number of media streams in an SDP.
    pub streams_max: usize,
    /// Minimum registration interval in seconds. A REGISTER with a shorter one is rejected
    /// with 423.
    pub register_seconds_min: u32,
    /// Maximum registration interval. Longer ones are shortened to this value.
    pub register_seconds_max: u32,
    /// Minimum session interval (RFC 4028). Shorter ones are rejected with 422.
    pub session_seconds_min: u32,
    /// Maximum number of failed logins from one IP address (or IPv6 /64) within
    /// `failure_window_ms`. Further requests get 403 without a password check.
    ///
    /// The default is high so that a few phones with outdated passwords cannot lock out a whole
    /// office behind one NAT.
    pub source_failures_max: u32,
    /// Maximum number of failed logins for one user within `failure_window_ms`. At the limit, the
    /// user is blocked with 403, but only from IP addresses that have had a failed login
    /// themselves.
    pub user_failures_max: u32,
    /// Maximum number of sources and users whose failed logins are tracked.
    pub failures_max: usize,
    /// Length of the window in which failed logins are counted, in milliseconds.
    pub failure_window_ms: u64,
    /// Maximum length in bytes of a URI in Refer-To or in the Contact of a 3xx response.
    pub uri_bytes_max: usize,
    /// Maximum number of contacts reported from a 3xx response.
    pub redirects_max: usize,
    /// Maximum number of pending DNS lookups.
    pub lookups_max: usize,
    /// Maximum number of addresses tried for one host name.
    pub addresses_max: usize,
    /// Maximum number of early dialogs tracked for an outgoing INVITE (RFC 3262).
    pub forks_max: usize,
    /// Maximum number of History-Info and Diversion entries in an INVITE.
    pub history_max: usize,
    /// Maximum number of outbound registrations.
    pub bindings_max: usize,
    /// Maximum number of pending OPTIONS pings.
    pub pings_max: usize,
    /// Maximum number of BLF and MWI subscriptions. Further SUBSCRIBE requests get 503.
    pub subscriptions_max: usize,
    /// Maximum stored length in bytes of a dialled number, caller ID or display name.
    pub name_bytes_max: usize,
}

impl Default for SipLimits {
    fn default() -> Self {
        Self {
            legs_max: 20_000,
            transactions_max: 60_000,
            message_bytes_max: 64 * 1024,
            headers_max: 128,
            header_bytes_max: 8 * 1024,
            vias_max: 70,
            routes_max: 16,
            contacts_max: 8,
            registers_max: 10_000,
            streams_max: 16,
            register_seconds_min: 60,
            register_seconds_max: 3_600,
            session_seconds_min: 90,
            source_failures_max: 200,
            user_failures_max: 10,
            failures_max: 10_000,
            failure_window_ms: 60_000,
            uri_bytes_max: 512,
            redirects_max: 8,
            lookups_max: 1_000,
            addresses_max: 8,
            forks_max: 8,
            history_max: 8,
            bindings_max: 1_000,
            pings_max: 1_000,
            subscriptions_max: 50_000,
            name_bytes_max: 128,
        }
    }
}
