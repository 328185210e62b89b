//! SDP names of the supported codecs (RFC 3551, 7587) and the allocation of dynamic payload types.

use crate::message_writer::number;
use crate::public_types::Codec;

/// Payload type of comfort noise (RFC 3389).
pub(crate) const COMFORT_NOISE: u8 = 13;
/// The RTP payload type that is offered for DTMF events (RFC 4733), unless the session already uses
/// that number.
const TELEPHONE_EVENT: u8 = 101;
const OPUS: u8 = 111;
/// Range of dynamic payload types (RFC 3551 6).
const DYNAMIC: std::ops::RangeInclusive<u8> = 96..=127;

/// Returns the static payload type of a codec, if it has one.
pub(crate) fn static_payload_type(codec: Codec) -> Option<u8> {
    match codec {
        Codec::Pcmu => Some(0),
        Codec::Pcma => Some(8),
        Codec::G722 => Some(9),
        Codec::G729 => Some(18),
        Codec::Opus => None,
    }
}

/// Returns the codec of a payload type. A static payload type needs no rtpmap (RFC 3551).
pub(super) fn codec_of(payload: u8, rtpmap: Option<&str>) -> Option<Codec> {
    const FIXED: [Codec; 4] = [Codec::Pcmu, Codec::Pcma, Codec::G722, Codec::G729];
    if let Some(codec) =
        FIXED.into_iter().find(|codec| static_payload_type(*codec) == Some(payload))
    {
        return Some(codec);
    }
    // The rtpmap of Opus is always `opus/48000/2`, whatever the actual sample rate and channel
    // count (RFC 7587 7).
    let opus = rtpmap.is_some_and(|map| map.trim().eq_ignore_ascii_case("opus/48000/2"));
    (opus && DYNAMIC.contains(&payload)).then_some(Codec::Opus)
}

/// Returns true if a payload type stands for DTMF telephone events with this RTP clock rate.
pub(super) fn is_telephone_event(payload: u8, rtpmap: Option<&str>, rate: &str) -> bool {
    let map = rtpmap.unwrap_or_default();
    let event = map.get(..16).is_some_and(|name| name.eq_ignore_ascii_case("telephone-event/"));
    event && map[16..].starts_with(rate) && DYNAMIC.contains(&payload)
}

/// Writes the SDP attributes of a codec.
pub(super) fn write_attributes(out: &mut Vec<u8>, codec: Codec, payload: u8) {
    out.extend_from_slice(b"a=rtpmap:");
    number(out, u64::from(payload));
    out.extend_from_slice(match codec {
        Codec::Pcmu => b" PCMU/8000\r\n".as_slice(),
        Codec::Pcma => b" PCMA/8000\r\n",
        // RFC 3551 4.5.2: the RTP clock rate of G.722 is 8000 for historical reasons.
        Codec::G722 => b" G722/8000\r\n",
        Codec::Opus => b" opus/48000/2\r\n",
        // Annex B silence suppression is on by default (RFC 4856 2.1.9), but is not supported here.
        Codec::G729 => b" G729/8000\r\na=fmtp:18 annexb=no\r\n",
    });
    // A sender adds forward error correction only if the receiver asks for it (RFC 7587 6.1).
    if codec == Codec::Opus {
        out.extend_from_slice(b"a=fmtp:");
        number(out, u64::from(payload));
        out.extend_from_slice(b" useinbandfec=1\r\n");
    }
}

/// Writes the SDP attributes for DTMF telephone events (RFC 4733).
pub(super) fn write_dtmf_attributes(out: &mut Vec<u8>, payload: u8, rate: u64) {
    out.extend_from_slice(b"a=rtpmap:");
    number(out, u64::from(payload));
    out.extend_from_slice(b" telephone-event/");
    number(out, rate);
    out.extend_from_slice(b"\r\na=fmtp:");
    number(out, u64::from(payload));
    out.extend_from_slice(b" 0-15\r\n");
}

/// Tracks which dynamic RTP payload type numbers an SDP session has used, because a number must
/// keep its meaning for the whole session (RFC 3264 8.3.2).
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub(crate) struct DynamicPayloadTypes {
    /// Bitmap of the payload types that either side has used. Bit 0 stands for 96.
    pub(crate) used: u32,
    pub(crate) events: Option<u8>,
    /// Telephone events with the clock rate of Opus. They are used only with a remote party that
    /// has none at 8 kHz.
    pub(crate) events_48khz: Option<u8>,
    pub(crate) opus: Option<u8>,
}

impl DynamicPayloadTypes {
    /// Marks a payload type as used.
    pub(super) fn mark_used(&mut self, payload: u8) {
        if DYNAMIC.contains(&payload) {
            self.used |= 1 << (payload - DYNAMIC.start());
        }
    }

    /// Adds the payload types from a remote description to those already known.
    pub(crate) fn merge(&mut self, remote: Self) {
        self.used |= remote.used;
        self.events = self.events.or(remote.events);
        self.events_48khz = self.events_48khz.or(remote.events_48khz);
        self.opus = self.opus.or(remote.opus);
    }

    /// Allocates a dynamic payload type for DTMF events, and for Opus if `opus` is true, unless
    /// they already have one. If all numbers are in use, the format is left without one.
    pub(crate) fn assign_missing(&mut self, opus: bool) {
        if self.events.is_none() {
            self.events = self.allocate(TELEPHONE_EVENT);
        }
        if opus && self.opus.is_none() {
            self.opus = self.allocate(OPUS);
        }
    }

    fn allocate(&mut self, preferred: u8) -> Option<u8> {
        let is_free = |payload: &u8| self.used & (1 << (payload - DYNAMIC.start())) == 0;
        let payload = std::iter::once(preferred).chain(DYNAMIC).find(is_free)?;
        self.mark_used(payload);
        Some(payload)
    }
}
