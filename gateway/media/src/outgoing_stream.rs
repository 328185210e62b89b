//! Generates the headers of a leg's outgoing RTP stream. The SSRC, sequence numbers and timestamps
//! stay continuous when the audio source changes.

use crate::rtp::RtpHeader;

/// The number of samples in a 20 ms frame at 8 kHz.
pub const FRAME_SAMPLES: u32 = 160;

// The limits for jumps in a relayed stream's sequence numbers and timestamps. A larger jump means
// that its sender has restarted (RFC 3550, A.1).
const DROPOUT_MAX: i16 = 3_000;
const MISORDER_MAX: i16 = 100;
const JUMP_FORWARD_SAMPLES_MAX: i32 = 60 * 8_000;
const JUMP_BACK_SAMPLES_MAX: i32 = 10 * 8_000;
/// The longest time between the last packet of one source and the first of the next for which
/// [`OutgoingRtpStream::splice`] keeps the timestamps contiguous: 200 ms.
const SPLICE_SAMPLES_MAX: u32 = 200 * 8;

/// Generates the RTP headers for the audio that one call leg sends. All times that it takes or
/// stores are in 8 kHz samples. Only the timestamps in the generated headers use the codec's clock
/// rate.
#[derive(Clone, Copy, Debug)]
pub struct OutgoingRtpStream {
    ssrc: u32,
    /// The offset that is added to the media thread's clock, in samples, to obtain this stream's
    /// RTP timestamp.
    offset: u32,
    /// The highest sequence number sent.
    last_sequence: u16,
    /// The highest timestamp sent.
    last_timestamp: u32,
    /// The media thread's clock, in samples, when the packet with `last_timestamp` was sent.
    last_clock: u32,
    /// The duration of the last generated packet in samples.
    last_samples: u32,
    scale: RtpClockConverter,
    source: RtpStreamSource,
}

/// Converts 8 kHz timestamps to a codec's RTP clock.
#[derive(Clone, Copy, Debug)]
struct RtpClockConverter {
    factor: u32,
    /// A reference point for the conversion, as a timestamp on the internal 8 kHz clock.
    /// `codec_time` is the same instant on the codec's RTP clock.
    internal_time: u32,
    codec_time: u32,
}

impl RtpClockConverter {
    fn codec_time(self, timestamp: u32) -> u32 {
        self.codec_time
            .wrapping_add(timestamp.wrapping_sub(self.internal_time).wrapping_mul(self.factor))
    }
}

/// The current source of an outgoing stream.
#[derive(Clone, Copy, Debug)]
enum RtpStreamSource {
    /// The stream is paused, and the next packet starts a talk spurt.
    Paused,
    /// The next packet continues the audio of the last one, although it is produced in another way.
    Spliced,
    /// Frames are generated locally every 20 ms.
    Generated,
    /// Packets are relayed from another leg.
    Relayed(RtpRelayMapping),
}

/// The mapping from a relayed source's sequence numbers and timestamps to those of the outgoing
/// stream.
#[derive(Clone, Copy, Debug)]
struct RtpRelayMapping {
    ssrc: u32,
    in_sequence: u16,
    in_timestamp: u32,
    out_sequence: u16,
    out_timestamp: u32,
    /// The lowest incoming sequence number that can be relayed. Earlier packets are dropped,
    /// because they would map to outgoing sequence numbers that were used before this relay began.
    floor: u16,
}

impl OutgoingRtpStream {
    /// Creates a stream from random bytes. RFC 3550 requires an unpredictable SSRC, initial
    /// sequence number and initial timestamp.
    pub fn new(seed: [u8; 12]) -> OutgoingRtpStream {
        let [s0, s1, s2, s3, t0, t1, t2, t3, q0, q1, _, _] = seed;
        let offset = u32::from_be_bytes([t0, t1, t2, t3]);
        OutgoingRtpStream {
            ssrc: u32::from_be_bytes([s0, s1, s2, s3]),
            offset,
            last_sequence: u16::from_be_bytes([q0, q1]),
            last_timestamp: offset.wrapping_sub(FRAME_SAMPLES),
            last_clock: 0u32.wrapping_sub(FRAME_SAMPLES),
            last_samples: FRAME_SAMPLES,
            scale: RtpClockConverter { factor: 1, internal_time: 0, codec_time: 0 },
            source: RtpStreamSource::Paused,
        }
    }

    /// Returns the SSRC and the RTP timestamp at local time `clock`, for a sender report.
    pub fn ssrc_and_timestamp(&self, clock: u64) -> (u32, u32) {
        let timestamp =
            self.last_timestamp.wrapping_add((clock as u32).wrapping_sub(self.last_clock));
        (self.ssrc, self.scale.codec_time(timestamp))
    }

    /// Sets the RTP clock rate to `factor` times 8 kHz, for example after a codec change.
    /// Timestamps continue from the last packet sent.
    ///
    /// The SSRC is kept, although RFC 7160 section 4.1 recommends a new one, because receivers then
    /// play more smoothly.
    pub fn set_clock_factor(&mut self, factor: u32) {
        if factor != self.scale.factor {
            let codec_time = self.scale.codec_time(self.last_timestamp);
            self.scale =
                RtpClockConverter { factor, internal_time: self.last_timestamp, codec_time };
        }
    }

    /// Pauses the stream for hold, silence or a source change. The next packet has the marker bit
    /// set.
    pub fn pause(&mut self) {
        self.source = RtpStreamSource::Paused;
    }

    /// Makes the next packet follow the last one without a marker bit or a gap in the timestamps,
    /// when the same audio changes between being relayed and being mixed. `relayed_samples` is the
    /// duration of a relayed packet.
    pub fn splice(&mut self, relayed_samples: u32) {
        match self.source {
            RtpStreamSource::Paused => return,
            RtpStreamSource::Relayed(_) => self.last_samples = relayed_samples,
            RtpStreamSource::Generated | RtpStreamSource::Spliced => {}
        }
        self.source = RtpStreamSource::Spliced;
    }

    /// Returns the header of the next generated 20 ms frame. `clock` is the local time in samples.
    pub fn frame(&mut self, clock: u64, payload_type: u8) -> RtpHeader {
        self.packet(clock, FRAME_SAMPLES, payload_type)
    }

    /// Returns the header of the next generated packet of any length.
    pub fn packet(&mut self, clock: u64, samples: u32, payload_type: u8) -> RtpHeader {
        let marker = !matches!(self.source, RtpStreamSource::Generated) && !self.is_spliced(clock);
        let timestamp = self.forward_timestamp(clock);
        self.source = RtpStreamSource::Generated;
        (self.last_timestamp, self.last_clock) = (timestamp, clock as u32);
        self.last_samples = samples;
        self.last_sequence = self.last_sequence.wrapping_add(1);
        self.header(marker, payload_type, self.last_sequence, timestamp)
    }

    /// Returns the header for a relayed packet, preserving gaps and reordering. Returns `None` if
    /// the packet is too late.
    pub fn relay(
        &mut self,
        clock: u64,
        received: RtpHeader,
        payload_type: u8,
    ) -> Option<RtpHeader> {
        let Some((mut relay, sequence_step, timestamp_step)) = self.continued_relay(received)
        else {
            return Some(self.begin_relay(clock, received, payload_type));
        };
        if (received.sequence.wrapping_sub(relay.floor) as i16) < 0 {
            return None;
        }
        let sequence = relay.out_sequence.wrapping_add(sequence_step as u16);
        let timestamp = relay.out_timestamp.wrapping_add(timestamp_step as u32);
        if sequence_step > 0 {
            relay.in_sequence = received.sequence;
            relay.in_timestamp = received.timestamp;
            relay.out_sequence = sequence;
            relay.out_timestamp = timestamp;
            self.last_sequence = sequence;
            self.source = RtpStreamSource::Relayed(relay);
        }
        if (timestamp.wrapping_sub(self.last_timestamp) as i32) > 0 {
            (self.last_timestamp, self.last_clock) = (timestamp, clock as u32);
        }
        Some(self.header(received.marker, payload_type, sequence, timestamp))
    }

    /// Records that an incoming packet, such as unsupported DTMF, is deliberately not relayed. The
    /// outgoing sequence numbers then have no gap that would look like packet loss.
    pub fn skip(&mut self, received: RtpHeader) {
        let Some((mut relay, sequence_step, timestamp_step)) = self.continued_relay(received)
        else {
            return;
        };
        if sequence_step > 0 {
            relay.in_sequence = received.sequence;
            relay.in_timestamp = received.timestamp;
            relay.out_sequence =
                relay.out_sequence.wrapping_add(sequence_step as u16).wrapping_sub(1);
            relay.out_timestamp = relay.out_timestamp.wrapping_add(timestamp_step as u32);
            relay.floor = received.sequence;
            self.last_sequence = relay.out_sequence;
            self.source = RtpStreamSource::Relayed(relay);
        }
    }

    /// Checks whether the packet `received` continues the RTP stream that is being relayed, and
    /// returns `None` if it does not.
    ///
    /// Otherwise returns the relay's header mapping, followed by how far the packet's sequence
    /// number and timestamp are ahead of the newest relayed packet.
    fn continued_relay(&self, received: RtpHeader) -> Option<(RtpRelayMapping, i16, i32)> {
        let RtpStreamSource::Relayed(relay) = self.source else { return None };
        let sequence_step = received.sequence.wrapping_sub(relay.in_sequence) as i16;
        let timestamp_step = received.timestamp.wrapping_sub(relay.in_timestamp) as i32;
        let same = received.ssrc == relay.ssrc
            && (-MISORDER_MAX..DROPOUT_MAX).contains(&sequence_step)
            && (-JUMP_BACK_SAMPLES_MAX..JUMP_FORWARD_SAMPLES_MAX).contains(&timestamp_step);
        same.then_some((relay, sequence_step, timestamp_step))
    }

    fn begin_relay(&mut self, clock: u64, received: RtpHeader, payload_type: u8) -> RtpHeader {
        let marker = received.marker || !self.is_spliced(clock);
        let timestamp = self.forward_timestamp(clock);
        let sequence = self.last_sequence.wrapping_add(1);
        (self.last_timestamp, self.last_clock) = (timestamp, clock as u32);
        self.last_sequence = sequence;
        self.source = RtpStreamSource::Relayed(RtpRelayMapping {
            ssrc: received.ssrc,
            in_sequence: received.sequence,
            in_timestamp: received.timestamp,
            out_sequence: sequence,
            out_timestamp: timestamp,
            floor: received.sequence,
        });
        self.header(marker, payload_type, sequence, timestamp)
    }

    fn header(&self, marker: bool, payload_type: u8, sequence: u16, timestamp: u32) -> RtpHeader {
        RtpHeader {
            marker,
            payload_type,
            sequence,
            timestamp: self.scale.codec_time(timestamp),
            ssrc: self.ssrc,
        }
    }

    /// Returns true if a packet that is sent at `clock` must directly follow the last one.
    fn is_spliced(&self, clock: u64) -> bool {
        let elapsed = (clock as u32).wrapping_sub(self.last_clock) as i32;
        matches!(self.source, RtpStreamSource::Spliced)
            && elapsed.unsigned_abs() <= SPLICE_SAMPLES_MAX
    }

    /// Returns the outgoing RTP timestamp for the local time `clock`. The timestamp is moved
    /// forward if it would overlap audio that was already sent, as can happen after relaying a
    /// source with a fast clock.
    fn forward_timestamp(&mut self, clock: u64) -> u32 {
        let timestamp = self.offset.wrapping_add(clock as u32);
        let last_samples = match self.source {
            RtpStreamSource::Generated | RtpStreamSource::Spliced => self.last_samples,
            RtpStreamSource::Paused | RtpStreamSource::Relayed(_) => FRAME_SAMPLES,
        };
        let earliest = self.last_timestamp.wrapping_add(last_samples);
        if (timestamp.wrapping_sub(earliest) as i32) >= 0 && !self.is_spliced(clock) {
            return timestamp;
        }
        self.offset = self.offset.wrapping_add(earliest.wrapping_sub(timestamp));
        earliest
    }
}

#[cfg(test)]
mod tests;
