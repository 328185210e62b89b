//! SDP attributes for WebRTC: ICE lite (RFC 8839) and DTLS-SRTP (RFC 5763, 8842). Remote candidates
//! are ignored, because connectivity checks reveal the browser's address. Local ICE credentials are
//! derived from the cluster secret.

use std::hash::Hasher as _;

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;
use siphasher::sip::SipHasher24;
use sipx_sdp::answer::{fingerprint_of, setup_of};
use sipx_sdp::fingerprint::{HashFunc, Setup};
use sipx_sdp::{MediaDescription, SessionDescription};

use crate::digest_auth::hex;
use crate::endpoint_config::EndpointConfig;
use crate::public_types::{Codec, IceCredentials, LocalMedia, OpusPolicy, WebrtcParams};

/// Transport protocol of DTLS-SRTP (RFC 5764 8) with RTCP feedback (RFC 5124).
pub(super) const PROTOCOL: &str = "UDP/TLS/RTP/SAVPF";
/// The `mid` of the only stream, if the browser has not assigned one.
const DEFAULT_MID: &str = "0";
/// ICE priority of the gateway's only candidate, a host candidate for RTP (RFC 8445 5.1.2).
const CANDIDATE_PRIORITY: u32 = (126 << 24) | (65_535 << 8) | 255;

/// Local WebRTC parameters for an SDP.
#[derive(Debug, Clone, Copy)]
pub(crate) struct LocalWebrtcParams {
    pub(crate) ice: IceCredentials,
    /// SHA-256 fingerprint of the local certificate.
    pub(crate) fingerprint: [u8; 32],
}

impl LocalWebrtcParams {
    /// Returns the gateway's DTLS fingerprint and ICE credentials for a session, or `None` if
    /// WebRTC is not configured.
    ///
    /// The credentials depend on `ice_restarts` and on the gateway process, so a failover to
    /// another gateway triggers an ICE restart.
    pub(crate) fn derive(config: &EndpointConfig, session: u64, ice_restarts: u32) -> Option<Self> {
        let fingerprint = config.fingerprint?;
        let mut mac = Hmac::<Sha256>::new_from_slice(&config.secret).ok()?;
        mac.update(b"ice");
        [session, u64::from(ice_restarts), config.incarnation]
            .iter()
            .for_each(|part| mac.update(&part.to_be_bytes()));
        let credentials = hex(&mac.finalize().into_bytes());
        let (user, rest) = credentials.as_bytes().split_first_chunk()?;
        Some(Self {
            ice: IceCredentials { user: *user, password: *rest.first_chunk()? },
            fingerprint,
        })
    }
}

/// Returns the codecs of a WebRTC leg in order of preference, which may name Opus twice.
/// `is_constrained` is true if the browser has too little bandwidth for G.711.
pub(crate) fn webrtc_codecs(
    codecs: &[Codec],
    policy: OpusPolicy,
    is_constrained: bool,
) -> Vec<Codec> {
    match (policy, is_constrained) {
        (OpusPolicy::Always, _) | (OpusPolicy::Auto, true) => [&[Codec::Opus], codecs].concat(),
        (OpusPolicy::Auto, false) => [codecs, &[Codec::Opus]].concat(),
        (OpusPolicy::Never, _) => codecs.to_vec(),
    }
}

/// Parses the WebRTC parameters of a stream. Returns `None` if they are missing or unsupported.
pub(super) fn parse(sdp: &SessionDescription, media: &MediaDescription) -> Option<WebrtcParams> {
    let fingerprint = fingerprint_of(sdp, media)
        .filter(|it| it.func == HashFunc::Sha256)?
        .digest
        .try_into()
        .ok()?;
    let credentials = sdp.ice_credentials_for(media)?;
    let mut session = SipHasher24::new();
    session.write(credentials.ufrag().as_bytes());
    session.write(&[0]);
    session.write(credentials.pwd().as_bytes());
    // RFC 4145 4: the default `setup` role is active.
    let is_passive = match setup_of(sdp, media).unwrap_or(Setup::Active) {
        Setup::Passive => true,
        Setup::Active | Setup::ActPass => false,
        Setup::HoldConn => return None,
    };
    media.rtcp_mux().then_some(WebrtcParams { fingerprint, is_passive, session: session.finish() })
}

/// Returns the stream's `mid` attribute (RFC 5888), which the SDP answer must echo. Returns an
/// empty string if it is missing, is longer than 32 bytes or contains invalid characters.
pub(super) fn mid(media: &MediaDescription) -> String {
    let mid =
        media.attribute("mid").and_then(|mid| mid.value.as_deref()).unwrap_or_default().trim();
    let is_token = mid.len() <= 32 && mid.bytes().all(crate::raw_headers::is_token);
    if is_token { mid.to_owned() } else { String::new() }
}

/// Returns the `mid` used in the previous local SDP.
pub(super) fn previous_mid(previous_sdp: &[u8]) -> String {
    let mid =
        previous_sdp.split(|octet| *octet == b'\n').find_map(|line| line.strip_prefix(b"a=mid:"));
    mid.map_or_else(
        || DEFAULT_MID.to_owned(),
        |mid| String::from_utf8_lossy(mid.trim_ascii_end()).into_owned(),
    )
}

/// Writes the session-level WebRTC attributes.
pub(super) fn write_session_attributes(out: &mut Vec<u8>, mid: &str) {
    if !mid.is_empty() {
        out.extend_from_slice(format!("a=group:BUNDLE {mid}\r\n").as_bytes());
    }
    out.extend_from_slice(b"a=ice-lite\r\n");
}

/// Writes the media-level WebRTC attributes. `setup` is the DTLS role (RFC 5763 5).
pub(super) fn write_media_attributes(
    out: &mut Vec<u8>,
    params: &LocalWebrtcParams,
    local: LocalMedia,
    mid: &str,
    setup: &str,
) {
    if !mid.is_empty() {
        out.extend_from_slice(format!("a=mid:{mid}\r\n").as_bytes());
    }
    out.extend_from_slice(b"a=ice-ufrag:");
    out.extend_from_slice(&params.ice.user);
    out.extend_from_slice(b"\r\na=ice-pwd:");
    out.extend_from_slice(&params.ice.password);
    out.extend_from_slice(b"\r\na=fingerprint:sha-256 ");
    let pairs: Vec<String> =
        params.fingerprint.iter().map(|octet| format!("{octet:02X}")).collect();
    out.extend_from_slice(pairs.join(":").as_bytes());
    let LocalMedia { address, port, .. } = local;
    let candidate = format!(
        "a=candidate:1 1 udp {CANDIDATE_PRIORITY} {address} {port} typ host\r\na=end-of-candidates\r\n"
    );
    out.extend_from_slice(format!("\r\na=setup:{setup}\r\n{candidate}").as_bytes());
}
