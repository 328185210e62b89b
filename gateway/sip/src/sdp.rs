//! SDP offer/answer (RFC 3264) for one audio stream with RFC 4733 DTMF, as plain RTP, SRTP
//! (RFC 4568) or WebRTC. The types of the `sipx-sdp` parser stay within this module. Host names in SDP
//! are not resolved.

mod codecs;
mod connection_data;
mod sdp_writer;
mod webrtc;

use std::borrow::Cow;
use std::net::{Ipv4Addr, SocketAddr};

pub(crate) use codecs::{DynamicPayloadTypes, static_payload_type};
pub(crate) use sdp_writer::{OfferParams, answer, offer};
use sipx_sdp::{MediaDescription, SessionDescription};
pub(crate) use webrtc::{LocalWebrtcParams, webrtc_codecs};

use crate::endpoint_config::SipLimits;
use crate::public_types::{Codec, MediaDirection, OpusPolicy, RemoteMedia};
use crate::sdes::{self, CryptoAttribute};

const PTIME_MS: u16 = 20;
const PTIME_MS_MIN: u16 = 10;
const PTIME_MS_MAX: u16 = 200;
/// The bit rate of G.711 and of G.722.
const G711_BITS_PER_SECOND: u64 = 64_000;

/// Reason why a session description is rejected.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum SdpError {
    /// The SDP cannot be parsed (400).
    Malformed,
    /// The SDP has no acceptable stream (488).
    NotAcceptable,
}

/// Session ID and version of the local `o=` line. The version increases by one with each change
/// (RFC 3264 8).
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) struct SdpOrigin {
    pub(crate) id: u64,
    pub(crate) version: u64,
}

/// The remote party's SDP, reduced to what the answer needs.
#[derive(Debug, Clone)]
pub(crate) struct RemoteSdp {
    /// All media lines in order, because the answer must list each of them.
    streams: Vec<MediaLine>,
    /// Index of the selected audio stream.
    chosen: usize,
    /// Tag of the selected `crypto` attribute, which the answer repeats.
    crypto_tag: u32,
    /// The `mid` of the selected stream (RFC 5888), or empty.
    pub(crate) mid: String,
    pub(crate) media: RemoteMedia,
    /// The dynamic payload types of the selected stream.
    pub(crate) payload_types: DynamicPayloadTypes,
}

impl RemoteSdp {
    /// Returns the parts of this SDP that are saved for gateway failover: its `m=` lines, the index
    /// of the selected audio line, and the tag of the selected `crypto` attribute.
    pub(crate) fn streams(&self) -> (Vec<String>, usize, u32) {
        let line =
            |stream: &MediaLine| format!("{} {} {}", stream.kind, stream.protocol, stream.formats);
        (self.streams.iter().map(line).collect(), self.chosen, self.crypto_tag)
    }

    /// Rebuilds a caller's SDP offer after a gateway failover, so that the new gateway can answer
    /// it. The first three arguments are the values that `streams` returned on the previous
    /// gateway.
    pub(crate) fn restore(
        streams: &[String],
        chosen: usize,
        crypto_tag: u32,
        media: RemoteMedia,
    ) -> Option<Self> {
        let stream = |line: &String| {
            let mut parts = line.splitn(3, ' ').map(str::to_owned);
            let (kind, protocol, formats) = (parts.next()?, parts.next()?, parts.next()?);
            (!line.chars().any(char::is_control)).then_some(MediaLine { kind, protocol, formats })
        };
        let streams: Vec<MediaLine> = streams.iter().map(stream).collect::<Option<_>>()?;
        let opus = (media.codec == Codec::Opus).then_some(media.payload);
        let (events, events_48khz) = media.dtmf_payloads();
        let mut payload_types = DynamicPayloadTypes { events, events_48khz, opus, used: 0 };
        let formats = streams.get(chosen)?.formats.split(' ');
        formats
            .filter_map(|format| format.parse().ok())
            .for_each(|payload| payload_types.mark_used(payload));
        Some(Self { streams, chosen, crypto_tag, mid: String::new(), media, payload_types })
    }

    /// Sets the `mid` of a WebRTC stream.
    pub(crate) fn with_mid(self, mid: String) -> Self {
        Self { mid, ..self }
    }
}

#[derive(Debug, Clone)]
struct MediaLine {
    kind: String,
    protocol: String,
    formats: String,
}

/// The kinds of media stream that may be accepted.
#[derive(Debug, Clone, Copy)]
pub(crate) struct AcceptableMediaTypes<'a> {
    /// Whether unencrypted RTP is accepted.
    pub(crate) plain: bool,
    /// Whether SRTP with SDES key exchange is accepted. It requires a local key and a SIP transport
    /// over which keys may be sent, such as TLS.
    pub(crate) sdes: bool,
    /// Whether WebRTC is accepted.
    pub(crate) webrtc: bool,
    pub(crate) codecs: &'a [Codec],
    /// The policy that selects the codec of a WebRTC offer. It is `None` for an answer, in which the
    /// remote party has selected one.
    pub(crate) webrtc_offer_policy: Option<OpusPolicy>,
    /// Whether RTCP, comfort noise and SRTP packets with an MKI are supported.
    pub(crate) extended_media: bool,
}

/// Parses a session description and selects its first acceptable stream.
pub(crate) fn parse(
    body: &[u8],
    limits: &SipLimits,
    accepted: &AcceptableMediaTypes<'_>,
) -> Result<RemoteSdp, SdpError> {
    let text = std::str::from_utf8(body).map_err(|_| SdpError::Malformed)?;
    let sdp = sipx_sdp::parse(&shorten_origin(text)).map_err(|_| SdpError::Malformed)?;
    // RFC 8866 5.1 defines only version 0.
    let is_other_version = |line: &str| line.strip_prefix("v=").is_some_and(|v| v.trim() != "0");
    if sdp.media.is_empty()
        || sdp.media.len() > limits.streams_max
        || text.lines().any(is_other_version)
    {
        return Err(SdpError::NotAcceptable);
    }
    // Reject control characters in the `m=` lines, because their fields are copied into the SDP
    // answer.
    let plain = |text: &String| !text.chars().any(char::is_control);
    if !sdp
        .media
        .iter()
        .all(|media| [&media.media, &media.protocol].into_iter().chain(&media.formats).all(plain))
    {
        return Err(SdpError::Malformed);
    }
    let found = sdp
        .media
        .iter()
        .zip(connection_data::supported_by_stream(text))
        .enumerate()
        .filter(|(_, (_, is_supported))| *is_supported)
        .find_map(|(index, (media, _))| Some((index, parse_audio(&sdp, media, accepted)?)));
    let (chosen, (media, crypto_tag)) = found.ok_or(SdpError::NotAcceptable)?;
    let (payload_types, mid) =
        (dynamic_payload_types(&sdp.media[chosen]), webrtc::mid(&sdp.media[chosen]));
    let streams = sdp
        .media
        .into_iter()
        .map(|media| MediaLine {
            kind: media.media,
            protocol: media.protocol,
            formats: media.formats.join(" "),
        })
        .collect();
    Ok(RemoteSdp { streams, chosen, crypto_tag, mid, media, payload_types })
}

/// Replaces very long numbers in the SDP `o=` line with 0, because the SDP parser rejects numbers
/// that do not fit in 64 bits. This is harmless, because the gateway does not use the remote `o=`
/// line.
fn shorten_origin(text: &str) -> Cow<'_, str> {
    let long = |word: &&str| word.len() > 19 && word.bytes().all(|b| b.is_ascii_digit());
    let origin = text.lines().find(|line| line.starts_with("o=")).unwrap_or_default();
    if !origin.split(' ').any(|word| long(&word)) {
        return Cow::Borrowed(text);
    }
    let short: Vec<&str> =
        origin.split(' ').map(|word| if long(&word) { "0" } else { word }).collect();
    Cow::Owned(text.replacen(origin, &short.join(" "), 1))
}

/// Parses one `m=` section into the remote media parameters and the tag of the selected `crypto`
/// attribute. Returns `None` if it is not an audio stream that `accepted` allows.
fn parse_audio(
    sdp: &SessionDescription,
    media: &MediaDescription,
    accepted: &AcceptableMediaTypes<'_>,
) -> Option<(RemoteMedia, u32)> {
    if !media.media.eq_ignore_ascii_case("audio") || media.port == 0 {
        return None;
    }
    let (crypto, webrtc) = match media.protocol.to_ascii_uppercase().as_str() {
        // Accept the AVPF profile as if it were AVP, because its early RTCP feedback is optional
        // (RFC 4585 3.1, RFC 5124).
        "RTP/AVP" | "RTP/AVPF" if accepted.plain => (None, None),
        "RTP/SAVP" | "RTP/SAVPF" if accepted.sdes => {
            (Some(select_crypto(media, accepted.extended_media)?), None)
        }
        "UDP/TLS/RTP/SAVP" | webrtc::PROTOCOL if accepted.webrtc => {
            (None, Some(webrtc::parse(sdp, media)?))
        }
        _ => return None,
    };
    // A browser's SDP may contain a host name instead of an IP address. Use 0.0.0.0 as a
    // placeholder then, because ICE discovers the real address later.
    let fallback_ip = webrtc.map(|_| Ipv4Addr::UNSPECIFIED.into());
    let ip = sdp.address_for(media).or(fallback_ip).filter(|ip| !ip.is_multicast())?;
    let address = SocketAddr::new(ip, media.port);
    let (codec, payload) = select_codec(sdp, media, accepted, webrtc.is_some())?;
    // Comfort noise is not used with Opus, because payload type 13 is defined only for an 8 kHz RTP
    // clock (RFC 3389 4). Nor is it used with a browser, which would then suppress what it takes for
    // silence, but only after its own offers.
    let comfort_noise = accepted.extended_media
        && webrtc.is_none()
        && codec != Codec::Opus
        && payloads(media).any(|it| it == codecs::COMFORT_NOISE);
    let payload_types = dynamic_payload_types(media);
    let events_48khz = payload_types.events_48khz.filter(|_| codec == Codec::Opus);
    let audio = RemoteMedia {
        address,
        codec,
        payload,
        dtmf_payload: payload_types.events.or(events_48khz),
        dtmf_is_48khz: events_48khz.is_some(),
        comfort_noise,
        direction: direction(sdp, media, ip.is_unspecified() && webrtc.is_none()),
        ptime_ms: ptime_ms(media),
        rtcp: if webrtc.is_some() {
            Some(address)
        } else {
            rtcp_address(sdp, media, address, accepted.extended_media)
        },
        crypto: crypto.map(|crypto| crypto.key.0),
        mki_bytes: crypto.map_or(0, |crypto| crypto.mki_bytes),
        webrtc,
    };
    Some((audio, crypto.map_or(0, |crypto| crypto.tag)))
}

/// Returns a stream's codec and its payload type. The remote party's order decides, except in a
/// WebRTC offer, because browsers list Opus first whatever their network is like.
fn select_codec(
    sdp: &SessionDescription,
    media: &MediaDescription,
    accepted: &AcceptableMediaTypes<'_>,
    is_webrtc: bool,
) -> Option<(Codec, u8)> {
    let listed = || {
        payloads(media).filter_map(|payload| {
            Some((codecs::codec_of(payload, media.rtpmap(&payload.to_string()))?, payload))
        })
    };
    let Some(policy) = accepted.webrtc_offer_policy.filter(|_| is_webrtc) else {
        return listed().find(|(codec, _)| accepted.codecs.contains(codec));
    };

    // TIAS is in bits per second (RFC 3890), and AS in kilobits per second (RFC 8866 5.8).
    let is_below = |name, needed| bandwidth(sdp, media, name).is_some_and(|limit| limit < needed);
    let is_constrained =
        is_below("TIAS", G711_BITS_PER_SECOND) || is_below("AS", G711_BITS_PER_SECOND / 1_000);
    webrtc_codecs(accepted.codecs, policy, is_constrained)
        .into_iter()
        .find_map(|wanted| listed().find(|(codec, _)| *codec == wanted))
}

/// Returns the value of the `b=` line with this name in a stream, or else in its session.
fn bandwidth(sdp: &SessionDescription, media: &MediaDescription, wanted: &str) -> Option<u64> {
    let lines = media.other.iter().chain(&sdp.other).filter(|(kind, _)| *kind == 'b');
    let (_, value) = lines
        .filter_map(|(_, line)| line.split_once(':'))
        .find(|(name, _)| name.eq_ignore_ascii_case(wanted))?;
    value.trim().parse().ok()
}

fn payloads(media: &MediaDescription) -> impl Iterator<Item = u8> + '_ {
    media.formats.iter().filter_map(|format| format.parse().ok()).filter(|payload| *payload < 128)
}

fn dynamic_payload_types(media: &MediaDescription) -> DynamicPayloadTypes {
    let mut payload_types = DynamicPayloadTypes::default();
    for payload in payloads(media) {
        payload_types.mark_used(payload);
        let map = media.rtpmap(&payload.to_string());
        if payload_types.events.is_none() && codecs::is_telephone_event(payload, map, "8000") {
            payload_types.events = Some(payload);
        }
        if payload_types.events_48khz.is_none() && codecs::is_telephone_event(payload, map, "48000")
        {
            payload_types.events_48khz = Some(payload);
        }
        if payload_types.opus.is_none() && codecs::codec_of(payload, map) == Some(Codec::Opus) {
            payload_types.opus = Some(payload);
        }
    }
    if payload_types.events.is_some() {
        payload_types.events_48khz = None;
    }
    payload_types
}

fn direction(
    sdp: &SessionDescription,
    media: &MediaDescription,
    is_legacy_hold: bool,
) -> MediaDirection {
    match media.declared_direction().unwrap_or_else(|| sdp.direction()) {
        // RFC 3264 8.4: an unspecified address is the legacy way to put a call on hold.
        _ if is_legacy_hold => MediaDirection::SendOnly,
        sipx_sdp::Direction::SendRecv => MediaDirection::SendRecv,
        sipx_sdp::Direction::SendOnly => MediaDirection::SendOnly,
        sipx_sdp::Direction::RecvOnly => MediaDirection::RecvOnly,
        sipx_sdp::Direction::Inactive => MediaDirection::Inactive,
    }
}

/// Returns the requested `ptime`, limited by `maxptime` (RFC 8866 6.4, 6.5).
fn ptime_ms(media: &MediaDescription) -> u16 {
    let read = |name| attribute_value(media, name).and_then(|value| value.parse::<u16>().ok());
    let ptime =
        read("ptime").filter(|ms| (PTIME_MS_MIN..=PTIME_MS_MAX).contains(ms)).unwrap_or(PTIME_MS);
    let max_ptime = read("maxptime").filter(|ms| *ms >= PTIME_MS_MIN).unwrap_or(PTIME_MS_MAX);
    ptime.min(max_ptime)
}

fn attribute_value<'a>(media: &'a MediaDescription, name: &str) -> Option<&'a str> {
    Some(media.attribute(name)?.value.as_deref()?.trim())
}

/// Returns the remote RTCP address, or `None` if RTCP is disabled.
fn rtcp_address(
    sdp: &SessionDescription,
    media: &MediaDescription,
    rtp: SocketAddr,
    mux: bool,
) -> Option<SocketAddr> {
    // RFC 3556 2: zero bandwidth for both senders and receivers disables RTCP.
    let is_zero_bandwidth = |name| bandwidth(sdp, media, name) == Some(0);
    if rtp.ip().is_unspecified() || (is_zero_bandwidth("RS") && is_zero_bandwidth("RR")) {
        return None;
    }
    if mux && media.rtcp_mux() {
        return Some(rtp);
    }
    let Some(attribute) = attribute_value(media, "rtcp") else {
        return rtp.port().checked_add(1).map(|port| SocketAddr::new(rtp.ip(), port));
    };
    // RFC 3605 2.1: the format is `port [IN IP4 address]`.
    let (port, connection) = attribute.split_once(' ').unwrap_or((attribute, ""));
    let port = port.parse().ok().filter(|port| *port != 0)?;
    if !connection.is_empty() && !connection_data::is_supported(connection) {
        return None;
    }
    let ip = connection.split_ascii_whitespace().nth(2).and_then(|ip| ip.parse().ok());
    let ip = ip.unwrap_or(rtp.ip());
    Some(SocketAddr::new(ip, port))
}

/// Selects the SRTP key from a stream's `crypto` attributes (RFC 4568 5.1.2). A key with a master
/// key identifier (MKI) makes every packet larger, so it is chosen only as a last resort and only
/// if `mki` is true.
fn select_crypto(media: &MediaDescription, mki: bool) -> Option<CryptoAttribute> {
    let lines =
        media.attributes.iter().filter(|attribute| attribute.name.eq_ignore_ascii_case("crypto"));
    let usable: Vec<CryptoAttribute> =
        lines.filter_map(|attribute| sdes::read(attribute.value.as_deref()?)).collect();
    usable
        .iter()
        .find(|crypto| crypto.mki_bytes == 0)
        .or_else(|| usable.first().filter(|_| mki))
        .copied()
}
