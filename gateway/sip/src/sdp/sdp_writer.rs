//! Serializes local SDP offers and answers.

use bytes::Bytes;

use super::codecs::{self, COMFORT_NOISE, DynamicPayloadTypes, static_payload_type};
use super::{LocalWebrtcParams, RemoteSdp, SdpOrigin, webrtc};
use crate::message_writer::number;
use crate::public_types::{Codec, LocalMedia, MediaDirection};
use crate::sdes;

/// Tag of the only `crypto` attribute in an offer.
const CRYPTO_TAG: u32 = 1;

/// Inputs for generating an SDP offer.
#[derive(Debug, Clone, Copy)]
pub(crate) struct OfferParams<'a> {
    pub(crate) local: LocalMedia,
    /// Codecs in order of preference.
    pub(crate) codecs: &'a [Codec],
    pub(crate) payload_types: DynamicPayloadTypes,
    pub(crate) comfort_noise: bool,
    /// Whether to offer RTCP multiplexed on the RTP port.
    pub(crate) rtcp: bool,
    /// Set if the offer goes to a WebRTC peer.
    pub(crate) webrtc: Option<LocalWebrtcParams>,
    /// The previous local SDP of this session, or empty.
    pub(crate) previous_sdp: &'a [u8],
}

/// Generates an offer with all codecs and DTMF, and with SRTP if there is a key.
pub(crate) fn offer(origin: SdpOrigin, offer: &OfferParams<'_>) -> Bytes {
    let mut out = session_header(origin, offer.local);
    if offer.webrtc.is_some() {
        webrtc::write_session_attributes(&mut out, &webrtc::previous_mid(offer.previous_sdp));
    }
    let previous_lines: Vec<&[u8]> = offer
        .previous_sdp
        .split(|&b| b == b'\n')
        .filter_map(|line| line.strip_prefix(b"m="))
        .collect();
    if !previous_lines.iter().any(|line| is_active_stream(line)) {
        write_offer_stream(&mut out, offer);
        return Bytes::from(out);
    }
    // RFC 3264 8: a new offer must keep all previous media lines in their positions.
    for line in previous_lines {
        if is_active_stream(line) {
            write_offer_stream(&mut out, offer);
        } else {
            out.extend_from_slice(b"m=");
            out.extend_from_slice(line.trim_ascii_end());
            out.extend_from_slice(b"\r\n");
        }
    }
    Bytes::from(out)
}

/// Returns whether an `m=` line describes the stream in use. Rejected streams have port 0.
fn is_active_stream(line: &[u8]) -> bool {
    line.split(|&b| b == b' ').nth(1).is_some_and(|port| port != b"0")
}

fn write_offer_stream(out: &mut Vec<u8>, offer: &OfferParams<'_>) {
    let OfferParams { local, codecs, payload_types, comfort_noise, rtcp, .. } = offer;
    let numbered =
        |codec: &Codec| Some((*codec, static_payload_type(*codec).or(payload_types.opus)?));
    let codecs: Vec<(Codec, u8)> = codecs.iter().filter_map(numbered).collect();
    let protocol = match (&offer.webrtc, local.crypto) {
        (Some(_), _) => webrtc::PROTOCOL,
        (None, Some(_)) => "RTP/SAVP",
        (None, None) => "RTP/AVP",
    };
    let formats = SdpPayloadFormats {
        codecs: &codecs,
        comfort_noise: *comfort_noise,
        events: payload_types.events,
        events_48khz: payload_types
            .events_48khz
            .filter(|_| codecs.iter().any(|(codec, _)| *codec == Codec::Opus)),
    };
    write_media_line(out, "audio", local.port, protocol, &formats);
    if let Some(local_webrtc) = &offer.webrtc {
        // RFC 5763 5: the offer uses `actpass`, and the answerer chooses the DTLS role.
        webrtc::write_media_attributes(
            out,
            local_webrtc,
            *local,
            &webrtc::previous_mid(offer.previous_sdp),
            "actpass",
        );
    } else if let Some(key) = &local.crypto {
        sdes::write(out, CRYPTO_TAG, key);
    }
    formats.write_attributes(out);
    if *rtcp {
        out.extend_from_slice(b"a=rtcp-mux\r\n");
        write_rtcp(out, local.port);
    }
    write_ptime_and_direction(out, MediaDirection::SendRecv);
}

/// Generates an answer that accepts one codec and rejects all other streams. `local_webrtc` is set
/// for a WebRTC peer.
pub(crate) fn answer(
    origin: SdpOrigin,
    local: LocalMedia,
    offered: &RemoteSdp,
    rtcp: bool,
    local_webrtc: Option<&LocalWebrtcParams>,
) -> Bytes {
    let mut out = session_header(origin, local);
    let media = &offered.media;
    let browser = local_webrtc.zip(media.webrtc);
    if browser.is_some() {
        webrtc::write_session_attributes(&mut out, &offered.mid);
    }
    for (index, stream) in offered.streams.iter().enumerate() {
        if index != offered.chosen {
            // RFC 3264 6: a rejected stream is still listed, with port zero.
            let line = format!("m={} 0 {} {}\r\n", stream.kind, stream.protocol, stream.formats);
            out.extend_from_slice(line.as_bytes());
            continue;
        }
        let codecs = [(media.codec, media.payload)];
        let (events, events_48khz) = media.dtmf_payloads();
        let formats = SdpPayloadFormats {
            codecs: &codecs,
            comfort_noise: media.comfort_noise,
            events,
            events_48khz,
        };
        write_media_line(&mut out, &stream.kind, local.port, &stream.protocol, &formats);
        if let Some((local_webrtc, remote_webrtc)) = browser {
            let setup = if remote_webrtc.is_passive { "active" } else { "passive" };
            webrtc::write_media_attributes(&mut out, local_webrtc, local, &offered.mid, setup);
        }
        if let Some(key) = local.crypto.filter(|_| media.crypto.is_some()) {
            sdes::write(&mut out, offered.crypto_tag, &key);
        }
        formats.write_attributes(&mut out);
        if rtcp {
            // RFC 5761 5.1.1: the answer may contain `rtcp-mux` only if the offer did.
            if media.rtcp == Some(media.address) {
                out.extend_from_slice(b"a=rtcp-mux\r\n");
            }
            write_rtcp(&mut out, local.port);
        }
        write_ptime_and_direction(&mut out, media.direction.mirrored());
    }
    Bytes::from(out)
}

/// The payload formats of one media line.
struct SdpPayloadFormats<'a> {
    codecs: &'a [(Codec, u8)],
    comfort_noise: bool,
    events: Option<u8>,
    events_48khz: Option<u8>,
}

impl SdpPayloadFormats<'_> {
    fn write_attributes(&self, out: &mut Vec<u8>) {
        for (codec, payload) in self.codecs {
            codecs::write_attributes(out, *codec, *payload);
        }
        if self.comfort_noise {
            out.extend_from_slice(b"a=rtpmap:13 CN/8000\r\n");
        }
        if let Some(events) = self.events {
            codecs::write_dtmf_attributes(out, events, 8_000);
        }
        if let Some(events) = self.events_48khz {
            codecs::write_dtmf_attributes(out, events, 48_000);
        }
    }
}

fn write_media_line(
    out: &mut Vec<u8>,
    kind: &str,
    port: u16,
    protocol: &str,
    formats: &SdpPayloadFormats<'_>,
) {
    out.extend_from_slice(format!("m={kind} {port} {protocol}").as_bytes());
    let noise = formats.comfort_noise.then_some(COMFORT_NOISE);
    let others = [noise, formats.events, formats.events_48khz].into_iter().flatten();
    for payload in formats.codecs.iter().map(|(_, payload)| *payload).chain(others) {
        out.push(b' ');
        number(out, u64::from(payload));
    }
    out.extend_from_slice(b"\r\n");
}

fn session_header(origin: SdpOrigin, local: LocalMedia) -> Vec<u8> {
    let family: &[u8] = if local.address.is_ipv6() { b" IN IP6 " } else { b" IN IP4 " };
    let address = local.address.to_string();
    let mut out = Vec::with_capacity(400);
    out.extend_from_slice(b"v=0\r\no=cordboard ");
    number(&mut out, origin.id);
    out.push(b' ');
    number(&mut out, origin.version);
    out.extend_from_slice(family);
    out.extend_from_slice(address.as_bytes());
    out.extend_from_slice(b"\r\ns=-\r\nc=");
    out.extend_from_slice(family.trim_ascii_start());
    out.extend_from_slice(address.as_bytes());
    out.extend_from_slice(b"\r\nt=0 0\r\n");
    out
}

/// Writes an `a=rtcp` line (RFC 3605) that asks the peer to send RTCP to `port`. The gateway uses
/// it to receive RTCP on its RTP port even if the peer does not support `rtcp-mux`.
fn write_rtcp(out: &mut Vec<u8>, port: u16) {
    out.extend_from_slice(b"a=rtcp:");
    number(out, u64::from(port));
    out.extend_from_slice(b"\r\n");
}

fn write_ptime_and_direction(out: &mut Vec<u8>, direction: MediaDirection) {
    out.extend_from_slice(b"a=ptime:20\r\na=");
    out.extend_from_slice(match direction {
        MediaDirection::SendRecv => b"sendrecv\r\n".as_slice(),
        MediaDirection::SendOnly => b"sendonly\r\n",
        MediaDirection::RecvOnly => b"recvonly\r\n",
        MediaDirection::Inactive => b"inactive\r\n",
    });
}
