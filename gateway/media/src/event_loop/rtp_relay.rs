//! Delivers each received RTP packet to the call legs that should hear it. The packet is relayed at
//! once, or handed to the leg's receiving stage, or both.

use super::leg_socket::send;
use super::{MediaEventLoop, SAMPLES_PER_MS};
use crate::dtmf::{EventPayload, InbandTone};
use crate::g711;
use crate::media_counters::MediaCounter;
use crate::media_leg::{COMFORT_NOISE, ReceivedPacket};
use crate::mixer::AudioOutputMode;
use crate::receiver::AudioPacket;
use crate::rtp::HEADER_BYTES;

impl MediaEventLoop {
    /// Delivers a received RTP packet to everything that listens to the leg at table index `index`:
    /// its DTMF detector, the call recording, other legs and its receiving stage.
    pub(super) fn distribute(&mut self, now_ms: u64, index: u32, received: ReceivedPacket<'_>) {
        self.capture_activity(now_ms, index, received);
        let tone = self.detect_dtmf(now_ms, index, received);
        self.capture_audio(now_ms, index, received);

        let mut number = 0;
        let mut is_decoded = false;
        while let Some(subscriber) = self.leg_table.subscriber(index, number) {
            number += 1;
            match self.output_mode_of_listener(subscriber) {
                AudioOutputMode::Relay(_) if self.needs_conversion(subscriber, received) => {
                    self.track_comfort_noise(subscriber, received);
                    is_decoded = true;
                }
                AudioOutputMode::Relay(_) => self.relay(now_ms, subscriber, received, tone),
                AudioOutputMode::Generated => is_decoded = true,
                AudioOutputMode::Silence => {}
            }
        }

        let Some(leg) = self.leg_table.get_mut(index).map(|it| &mut it.leg) else { return };
        match received {
            ReceivedPacket::Audio { .. } if !is_decoded && !leg.consumes_own_audio() => {
                leg.receiver = None;
                return;
            }
            ReceivedPacket::Audio { header, codec, payload } => {
                let packet = AudioPacket { header, codec, payload: payload.to_vec(), tone };
                let is_in_time = leg.receiver.get_or_insert_default().packets.push(now_ms, packet);
                self.context.counters.add(MediaCounter::PacketsLate, (!is_in_time).into());
            }
            ReceivedPacket::Dtmf { header, .. }
            | ReceivedPacket::ComfortNoise { header, .. }
            | ReceivedPacket::Empty { header } => leg.skip_received(now_ms, header),
            ReceivedPacket::WrongDirection
            | ReceivedPacket::Rtcp(_)
            | ReceivedPacket::Early
            | ReceivedPacket::UnknownSource
            | ReceivedPacket::Invalid => return,
        }
        self.deliver_ordered_audio(now_ms, index);
    }

    /// Passes received audio to the leg's call recording, if it has one.
    fn capture_audio(&mut self, now_ms: u64, index: u32, received: ReceivedPacket<'_>) {
        if let ReceivedPacket::Audio { header, codec, payload } = received
            && let Some(leg) = self.leg_table.get_mut(index).map(|open_leg| &mut open_leg.leg)
            && let (Some(capture), Some(party)) = (&mut leg.capture, &leg.remote_party)
            && leg.pause.effect().is_none()
        {
            let header = party.restore_timestamp(header);
            self.capture.push_received(capture, now_ms, (header, codec, payload));
        }
    }

    /// Returns true for audio that the leg at table index `subscriber` cannot receive as it is.
    fn needs_conversion(&mut self, subscriber: u32, received: ReceivedPacket<'_>) -> bool {
        let ReceivedPacket::Audio { header, codec, payload } = received else { return false };
        let Some(leg) = self.leg_table.get_mut(subscriber).map(|it| &it.leg) else { return false };
        leg.rtp_destination().is_some_and(|it| leg.needs_conversion(&it, header, codec, payload))
    }

    /// Starts or stops the generated silence for a leg that does not support comfort noise. Returns
    /// false if the packet is too late for that leg.
    fn track_comfort_noise(&mut self, subscriber: u32, received: ReceivedPacket<'_>) -> bool {
        let listener = self.leg_table.get_mut(subscriber);
        let has_changed = listener.and_then(|open_leg| open_leg.leg.track_comfort_noise(received));
        match has_changed {
            Some(true) => self.leg_table.update_schedule(subscriber),
            Some(false) => {}
            None => self.count(MediaCounter::PacketsLate),
        }
        has_changed.is_some()
    }

    /// Forwards an RTP packet to the leg at table index `subscriber`, which has no other audio source.
    /// `tone` is the in-band DTMF tone in the packet.
    fn relay(
        &mut self,
        now_ms: u64,
        subscriber: u32,
        received: ReceivedPacket<'_>,
        tone: Option<InbandTone>,
    ) {
        if !self.track_comfort_noise(subscriber, received) {
            return;
        }
        let Some(open_leg) = self.leg_table.get_mut(subscriber) else { return };
        let Some(target) = open_leg.leg.relay_destination() else { return };
        let counters = &self.context.counters;

        // Choose the receiver's payload type. A skipped packet leaves no gap in the sequence
        // numbers.
        let (header, payload_type, payload) = match received {
            ReceivedPacket::Audio { header, .. } if target.removes(tone) => {
                return open_leg.leg.skip_relayed(header);
            }
            ReceivedPacket::Audio { header, payload, .. } => {
                (header, Some(target.payload_type), payload)
            }
            // Digits are generated by the leg's DTMF sender. Other events, such as hook flash and fax
            // tones, are relayed.
            ReceivedPacket::Dtmf { header, payload } if EventPayload::parse(payload).is_some() => {
                counters.add(MediaCounter::UnsupportedDropped, target.dtmf_method.is_none().into());
                return open_leg.leg.skip_relayed(header);
            }
            ReceivedPacket::Dtmf { header, payload } => (header, target.dtmf_payload, payload),
            ReceivedPacket::ComfortNoise { header, payload } => {
                (header, target.comfort_noise.then_some(COMFORT_NOISE), payload)
            }
            ReceivedPacket::Empty { header } => (header, None, &[][..]),
            ReceivedPacket::WrongDirection
            | ReceivedPacket::Rtcp(_)
            | ReceivedPacket::Early
            | ReceivedPacket::UnknownSource
            | ReceivedPacket::Invalid => return,
        };

        // The receiver did not negotiate this kind of packet.
        let Some(payload_type) = payload_type else {
            open_leg.leg.skip_relayed(header);
            return counters.add(MediaCounter::UnsupportedDropped, 1);
        };

        // Rewrite the header, so that the receiver sees one continuous stream whatever its source
        // is.
        let Some(outgoing_header) =
            open_leg.leg.outgoing.relay(now_ms * SAMPLES_PER_MS, header, payload_type)
        else {
            return counters.add(MediaCounter::PacketsLate, 1);
        };

        // A-law and µ-law have the same size, so the payload is converted in the send buffer.
        let packet = &mut self.outgoing[..HEADER_BYTES + payload.len()];
        packet[..HEADER_BYTES].copy_from_slice(&outgoing_header.to_bytes());
        packet[HEADER_BYTES..].copy_from_slice(payload);
        if let ReceivedPacket::Audio { codec, .. } = received {
            g711::convert_in_place(codec, target.codec, &mut packet[HEADER_BYTES..]);
        }
        send(open_leg, packet, target.destination, counters);
    }
}
