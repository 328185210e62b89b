//! Media types of the SIP crate: codecs, directions, local and remote endpoints, and SRTP policy.

use std::net::{IpAddr, SocketAddr};

/// An audio codec that can be negotiated in SDP.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Codec {
    /// G.711 mu-law, payload type 0.
    Pcmu,
    /// G.711 A-law, payload type 8.
    Pcma,
    /// G.722, payload type 9. It samples at 16 kHz with an RTP clock rate of 8000 (RFC 3551 4.5.2).
    G722,
    /// Opus (RFC 7587), with a dynamic payload type and a clock rate of 48000.
    Opus,
    /// G.729 without Annex B, payload type 18.
    G729,
}

/// When a WebRTC leg uses Opus although the leg that it is bridged with does not, which makes the
/// gateway transcode.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum OpusPolicy {
    /// Opus is used when the browser asks for it, because its network is poor.
    #[default]
    Auto,
    /// Opus is used whenever the browser supports it.
    Always,
    /// Opus is used only if the bridged leg uses it.
    Never,
}

impl std::str::FromStr for OpusPolicy {
    type Err = &'static str;

    fn from_str(name: &str) -> Result<Self, Self::Err> {
        match name {
            "auto" => Ok(Self::Auto),
            "always" => Ok(Self::Always),
            "never" => Ok(Self::Never),
            _ => Err("expected auto, always or never"),
        }
    }
}

/// The direction of a stream **as seen by the SDP's author** (RFC 3264). `SendOnly` in a
/// `RemoteMedia` means that the remote party has put the call on hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum MediaDirection {
    /// The party that wrote the SDP sends and receives media.
    #[default]
    SendRecv,
    /// The party that wrote the SDP only sends media.
    SendOnly,
    /// The party that wrote the SDP only receives media.
    RecvOnly,
    /// The party that wrote the SDP neither sends nor receives media.
    Inactive,
}

impl MediaDirection {
    /// Returns the direction as seen from the other side.
    #[must_use]
    pub fn mirrored(self) -> Self {
        match self {
            Self::SendRecv => Self::SendRecv,
            Self::SendOnly => Self::RecvOnly,
            Self::RecvOnly => Self::SendOnly,
            Self::Inactive => Self::Inactive,
        }
    }

    /// Returns whether the SDP's author sends media.
    #[must_use]
    pub fn sends(self) -> bool {
        matches!(self, Self::SendRecv | Self::SendOnly)
    }

    /// Returns whether the SDP's author receives media.
    #[must_use]
    pub fn receives(self) -> bool {
        matches!(self, Self::SendRecv | Self::RecvOnly)
    }
}

/// Whether a leg uses SRTP (RFC 4568). Keys are sent only to a peer that is connected over TLS or
/// WSS, unless `EndpointConfig::srtp_keys_on_any_transport` is set.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, Default)]
pub enum SrtpPolicy {
    /// Outgoing calls offer SRTP on secure transports and then require it. Incoming calls follow
    /// the caller's offer.
    #[default]
    Default,
    /// SRTP is never used, even over TLS.
    Disabled,
    /// SRTP is offered on secure transports, with a fallback to plain RTP if the remote party
    /// declines.
    Optional,
    /// SRTP is mandatory, so calls fail on transports that must not carry keys.
    Required,
}

impl SrtpPolicy {
    /// Returns the local media to offer, or `None` if SRTP is required but not possible.
    pub(crate) fn offer(self, media: LocalMedia, allows_keys: bool) -> Option<LocalMedia> {
        let crypto = media.crypto.filter(|_| self != Self::Disabled && allows_keys);
        (crypto.is_some() || self != Self::Required).then_some(LocalMedia { crypto, ..media })
    }
}

/// The remote party's DTLS-SRTP (RFC 5763) and ICE (RFC 8839) parameters.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct WebrtcParams {
    /// SHA-256 fingerprint of the remote certificate.
    pub fingerprint: [u8; 32],
    /// True if the remote party waits for this side to start the DTLS handshake.
    pub is_passive: bool,
    /// Hash of the remote ICE credentials. A change signals an ICE restart (RFC 8839 4.4.1.1.1).
    pub session: u64,
}

impl std::fmt::Debug for WebrtcParams {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("WebrtcParams").field("session", &self.session).finish_non_exhaustive()
    }
}

/// Local ICE credentials for one WebRTC session (RFC 8445 5.3).
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct IceCredentials {
    /// The `ice-ufrag` value.
    pub user: [u8; 8],
    /// The `ice-pwd` value.
    pub password: [u8; 32],
}

impl std::fmt::Debug for IceCredentials {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Ice")
    }
}

/// An SRTP master key and salt, which `Debug` output hides.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(crate) struct SrtpKey(pub(crate) [u8; 30]);

impl std::fmt::Debug for SrtpKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Key")
    }
}

/// The local media address and key of a leg.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct LocalMedia {
    /// The address advertised in the local SDP.
    pub address: IpAddr,
    /// The RTP port.
    pub port: u16,
    /// The SRTP master key and salt for outgoing packets (RFC 4568). It is offered on secure
    /// transports and ignored if the remote party wants plain RTP.
    pub crypto: Option<[u8; 30]>,
}

impl std::fmt::Debug for LocalMedia {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { address, port, crypto } = self;
        let crypto = crypto.map(SrtpKey);
        f.debug_struct("LocalMedia")
            .field("address", address)
            .field("port", port)
            .field("crypto", &crypto)
            .finish()
    }
}

/// The remote party's media as negotiated by offer and answer.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub struct RemoteMedia {
    /// The RTP address from the remote SDP.
    pub address: SocketAddr,
    /// The negotiated codec.
    pub codec: Codec,
    /// The remote party's payload type for the codec.
    pub payload: u8,
    /// The payload type of RFC 4733 DTMF events, if the remote party supports them.
    pub dtmf_payload: Option<u8>,
    /// True if the DTMF events use the 48 kHz clock of Opus instead of 8 kHz.
    pub dtmf_is_48khz: bool,
    /// The direction in the remote SDP. `SendOnly` means that the remote party has put the call on
    /// hold.
    pub direction: MediaDirection,
    /// The requested packet time in milliseconds, limited by `maxptime`.
    pub ptime_ms: u16,
    /// The address to which RTCP is sent, or `None` if RTCP is off. It is the remote RTP port (RFC
    /// 5761), the port above it, or an address given in the SDP (RFC 3605).
    ///
    /// The gateway sends and receives RTCP on its own RTP port.
    pub rtcp: Option<SocketAddr>,
    /// True if the remote party supports comfort noise, payload type 13 (RFC 3389).
    pub comfort_noise: bool,
    /// The SRTP master key and salt for incoming packets. `None` means plain RTP in both
    /// directions.
    pub crypto: Option<[u8; 30]>,
    /// Length in bytes of the master key identifier (MKI, RFC 3711 3.1) in incoming SRTP packets,
    /// or 0 if they have none.
    pub mki_bytes: u8,
    /// Set for a WebRTC peer, whose `address` may be a placeholder and whose keys are negotiated by
    /// DTLS.
    pub webrtc: Option<WebrtcParams>,
}

impl RemoteMedia {
    /// Returns the payload types of DTMF events at 8 kHz and at 48 kHz. At most one of them is set.
    pub(crate) const fn dtmf_payloads(&self) -> (Option<u8>, Option<u8>) {
        if self.dtmf_is_48khz { (None, self.dtmf_payload) } else { (self.dtmf_payload, None) }
    }
}

impl std::fmt::Debug for RemoteMedia {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let Self { address, codec, payload, dtmf_payload, direction, ptime_ms, .. } = self;
        let Self { rtcp, comfort_noise, crypto, mki_bytes, webrtc, .. } = self;
        f.debug_struct("RemoteMedia")
            .field("address", address)
            .field("codec", codec)
            .field("payload", payload)
            .field("dtmf_payload", dtmf_payload)
            .field("dtmf_is_48khz", &self.dtmf_is_48khz)
            .field("direction", direction)
            .field("ptime_ms", ptime_ms)
            .field("rtcp", rtcp)
            .field("comfort_noise", comfort_noise)
            .field("crypto", &crypto.map(SrtpKey))
            .field("mki_bytes", mki_bytes)
            .field("webrtc", webrtc)
            .finish()
    }
}
