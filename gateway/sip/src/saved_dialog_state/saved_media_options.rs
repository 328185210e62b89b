//! The part of a call leg's saved dialog state that describes media beyond plain G.711, such as
//! other codecs and RTCP. It is written only once the cluster version guarantees that every gateway
//! can read it.

use std::net::SocketAddr;

use prost::Message;

use crate::media_session::MediaSession;
use crate::public_types::{Codec, RemoteMedia};
use crate::sdp::{DynamicPayloadTypes, static_payload_type};

#[derive(Clone, PartialEq, Message)]
pub(super) struct SavedMediaOptions {
    /// The remote party's payload type for the codec, if it is dynamic.
    #[prost(uint32, tag = "1")]
    payload: u32,
    /// The remote RTCP address as text. `=` means the RTP port, `+` means the RTP port plus one,
    /// and an empty string means no RTCP. Any other value is an IP address and port.
    #[prost(string, tag = "2")]
    rtcp: String,
    #[prost(bool, tag = "3")]
    comfort_noise: bool,
    /// Allowed codecs in order of preference, encoded by `encode_codec`.
    #[prost(uint32, repeated, tag = "4")]
    codecs: Vec<u32>,
    /// Bitmap of the dynamic RTP payload type numbers that are already in use in this SDP session.
    #[prost(fixed32, tag = "5")]
    used_payload_types: u32,
    #[prost(uint32, tag = "6")]
    events: u32,
    #[prost(uint32, tag = "7")]
    opus: u32,
    /// Length in bytes of the master key identifier (MKI) in the remote party's SRTP packets.
    #[prost(uint32, tag = "8")]
    mki_bytes: u32,
    #[prost(uint32, tag = "9")]
    events_48khz: u32,
    #[prost(bool, tag = "10")]
    dtmf_is_48khz: bool,
}

/// Encodes a codec as its static payload type, or as a reserved number for Opus.
pub(super) fn encode_codec(codec: Codec) -> u32 {
    static_payload_type(codec).map_or(OPUS, u32::from)
}

const OPUS: u32 = 111;

pub(super) fn decode_codec(number: u32) -> Codec {
    match number {
        8 => Codec::Pcma,
        9 => Codec::G722,
        18 => Codec::G729,
        OPUS => Codec::Opus,
        _ => Codec::Pcmu,
    }
}

impl SavedMediaOptions {
    pub(super) fn from_session(audio: &MediaSession) -> Self {
        let remote = audio.remote.as_ref();
        let fixed =
            remote.is_none_or(|remote| static_payload_type(remote.codec) == Some(remote.payload));
        let DynamicPayloadTypes { used: named, events, events_48khz, opus } = audio.payload_types;
        Self {
            payload: remote.filter(|_| !fixed).map_or(0, |remote| u32::from(remote.payload)),
            rtcp: remote.map(rtcp_text).unwrap_or_default(),
            comfort_noise: remote.is_some_and(|remote| remote.comfort_noise),
            codecs: audio.codecs.iter().copied().map(encode_codec).collect(),
            used_payload_types: named,
            events: events.map_or(0, u32::from),
            opus: opus.map_or(0, u32::from),
            events_48khz: events_48khz.map_or(0, u32::from),
            dtmf_is_48khz: remote.is_some_and(|remote| remote.dtmf_is_48khz),
            mki_bytes: remote.map_or(0, |remote| u32::from(remote.mki_bytes)),
        }
    }

    /// Returns `media` with the saved payload type, RTCP address, comfort noise setting, DTMF
    /// clock rate and MKI length filled in.
    pub(super) fn apply_to(&self, media: RemoteMedia) -> RemoteMedia {
        let next = || {
            media
                .address
                .port()
                .checked_add(1)
                .map(|port| SocketAddr::new(media.address.ip(), port))
        };
        RemoteMedia {
            payload: payload(self.payload).unwrap_or(media.payload),
            rtcp: match self.rtcp.as_str() {
                "=" => Some(media.address),
                "+" => next(),
                other => other.parse().ok(),
            },
            comfort_noise: self.comfort_noise,
            dtmf_is_48khz: self.dtmf_is_48khz,
            mki_bytes: u8::try_from(self.mki_bytes).unwrap_or(0),
            ..media
        }
    }

    pub(super) fn codecs(&self) -> Vec<Codec> {
        self.codecs.iter().take(8).copied().map(decode_codec).collect()
    }

    pub(super) fn payload_types(&self) -> DynamicPayloadTypes {
        DynamicPayloadTypes {
            used: self.used_payload_types,
            events: payload(self.events),
            events_48khz: payload(self.events_48khz),
            opus: payload(self.opus),
        }
    }
}

/// Decodes a payload type. Zero means that none was saved.
fn payload(number: u32) -> Option<u8> {
    u8::try_from(number).ok().filter(|payload| (1..128).contains(payload))
}

fn rtcp_text(media: &RemoteMedia) -> String {
    match media.rtcp {
        None => String::new(),
        Some(rtcp) if rtcp == media.address => "=".to_owned(),
        Some(rtcp)
            if rtcp.ip() == media.address.ip()
                && rtcp.port().wrapping_sub(1) == media.address.port() =>
        {
            "+".to_owned()
        }
        Some(rtcp) => rtcp.to_string(),
    }
}
