//! Transcodes and repacketizes outgoing audio for remote parties that use a different codec or
//! packet duration (ptime).

use super::leg_socket::{LegSocket, send};
use crate::leg_table::LegWithSocket;
use crate::media_counters::{MediaCounter, MediaThreadCounters};
use crate::packetizer::{Packetizer, PacketizerInput};
use crate::remote_party::RtpDestination;
use crate::rtp::{HEADER_BYTES, RtpHeader};
use crate::transcoding::PAYLOAD_BYTES_MAX;

/// Converts audio to the remote party's codec and packet duration (ptime), and sends the resulting
/// RTP packets.
///
/// `clock` is the current time in samples. `received` is the RTP header with which the audio
/// arrived, or `None` if the gateway generated the audio.
pub(super) fn packetize_and_send(
    open_leg: &mut LegWithSocket<LegSocket>,
    target: RtpDestination,
    (clock, received): (u64, Option<RtpHeader>),
    input: PacketizerInput<'_>,
    counters: &MediaThreadCounters,
) {
    let RtpDestination { destination, codec, payload_type, packet_ms, .. } = target;
    let packetizer = open_leg
        .leg
        .packetizer
        .take()
        .filter(|packetizer| packetizer.matches(codec, packet_ms, input));
    let Some(mut packetizer) =
        packetizer.or_else(|| Packetizer::new(codec, packet_ms, input).map(Box::new))
    else {
        return counters.add(MediaCounter::NotTranscoded, 1);
    };
    packetizer.set_fec(open_leg.leg.rtcp.is_outgoing_stream_lossy());
    let at = received.map_or(clock as u32, |received| received.timestamp);
    let in_time = packetizer.push(received, at, input, |output| {
        let header = match received {
            None => Some(open_leg.leg.outgoing.packet(
                output.start.into(),
                output.samples,
                payload_type,
            )),
            Some(received) => {
                let marker = received.marker && output.start == received.timestamp;
                let received = RtpHeader {
                    marker,
                    sequence: output.sequence,
                    timestamp: output.start,
                    ..received
                };
                open_leg.leg.outgoing.relay(clock, received, payload_type)
            }
        };
        let Some(header) = header else { return counters.add(MediaCounter::PacketsLate, 1) };
        let mut packet = [0; HEADER_BYTES + PAYLOAD_BYTES_MAX];
        let length = HEADER_BYTES + output.payload.len().min(PAYLOAD_BYTES_MAX);
        packet[..HEADER_BYTES].copy_from_slice(&header.to_bytes());
        packet[HEADER_BYTES..length].copy_from_slice(&output.payload[..length - HEADER_BYTES]);
        send(open_leg, &packet[..length], destination, counters);
    });
    open_leg.leg.packetizer = Some(packetizer);
    if !in_time {
        counters.add(MediaCounter::PacketsLate, 1);
    }
}
