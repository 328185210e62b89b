//! Orders, decodes and places the packets of one RTP stream. A lost packet leaves silence.

use std::collections::VecDeque;

use media::Codec;
use media::decoding::{LegDecoder, SAMPLES_MAX, SampleRate, Upsampler};

use super::playout_clock::{DELAY_MAX, PlayoutClock};
use crate::frame::{power, stride};

/// The most packets that a packet is compared with, which limits the work per packet.
const NEIGHBOURS_MAX: usize = 300;
/// A packet with less power than this, about -44 dBFS, holds no speech.
const QUIET_POWER: f32 = 200.0 * 200.0;

pub(super) struct Packet {
    pub(super) arrival: i64,
    pub(super) sequence: u16,
    pub(super) timestamp: u32,
    pub(super) payload: Box<[u8]>,
}

pub(super) struct RtpStream {
    /// The packets that have not been decoded, in the order in which they were sent.
    queue: VecDeque<Packet>,
    queued_bytes: usize,
    latest_arrival: i64,
    highest_timestamp: Option<u32>,
    decoder: LegDecoder,
    rate: SampleRate,
    /// Converts narrowband audio while the leg is wideband.
    upsampler: Upsampler,
    clock: PlayoutClock,
    /// The position that follows the latest decoded packet.
    end: i64,
}

impl Packet {
    fn memory_bytes(&self) -> usize {
        size_of::<Packet>() + self.payload.len()
    }

    fn is_duplicate_of(&self, other: &Packet) -> bool {
        (self.sequence, self.timestamp, &self.payload)
            == (other.sequence, other.timestamp, &other.payload)
    }

    /// Both numbers must agree, because senders restart either of them.
    fn was_sent_after(&self, other: &Packet) -> bool {
        (1..=NEIGHBOURS_MAX).contains(&self.sequence.wrapping_sub(other.sequence).into())
            && self.timestamp.wrapping_sub(other.timestamp) as i32 > 0
    }
}

impl RtpStream {
    /// Returns `None` if this build cannot decode the codec.
    pub(super) fn new(codec: Codec) -> Option<RtpStream> {
        let rate = SampleRate::of(codec)?;
        Some(RtpStream {
            queue: VecDeque::new(),
            queued_bytes: 0,
            latest_arrival: i64::MIN,
            highest_timestamp: None,
            decoder: LegDecoder::new(codec, rate)?,
            rate,
            upsampler: Upsampler::default(),
            clock: PlayoutClock::new(codec.units_per_ms()),
            end: i64::MIN,
        })
    }

    pub(super) fn rate(&self) -> SampleRate {
        self.rate
    }

    pub(super) fn queued_bytes(&self) -> usize {
        self.queued_bytes
    }

    pub(super) fn end(&self) -> i64 {
        self.end
    }

    /// Returns where an RTP timestamp near the latest decoded packet belongs.
    pub(super) fn position_of(&self, timestamp: u32) -> Option<i64> {
        self.clock.position_of(timestamp)
    }

    pub(super) fn is_idle_since(&self, time: i64) -> bool {
        self.queue.is_empty() && self.latest_arrival < time
    }

    /// Queues the packet that arrived next, unless it is a duplicate.
    pub(super) fn push(&mut self, packet: Packet) {
        self.latest_arrival = packet.arrival;
        let recent = (self.queue.iter().rev().take(NEIGHBOURS_MAX))
            .take_while(|other| other.arrival >= packet.arrival - DELAY_MAX);

        // Nearly every packet has a new timestamp, which saves the search for a duplicate.
        let is_above = |highest: u32| packet.timestamp.wrapping_sub(highest) as i32 > 0;
        if self.highest_timestamp.is_none_or(is_above) {
            self.highest_timestamp = Some(packet.timestamp);
        } else if recent.clone().any(|other| other.is_duplicate_of(&packet)) {
            return;
        }

        let overtaken_by = recent.take_while(|other| other.was_sent_after(&packet)).count();
        let index = self.queue.len() - overtaken_by;
        // A late packet fills a hole in the sequence numbers. Without one, the sender has restarted.
        let has_restarted = self.queue.range(..index).next_back().is_some_and(|previous| {
            usize::from(previous.sequence.wrapping_sub(packet.sequence)) <= NEIGHBOURS_MAX
        });
        self.queued_bytes += packet.memory_bytes();
        self.queue.insert(if has_restarted { self.queue.len() } else { index }, packet);
    }

    /// Decodes the next packet into `audio` if it arrived before `time`, and returns its position.
    /// The audio has the given rate, which is at least the codec's.
    pub(super) fn decode_next(
        &mut self,
        time: i64,
        rate: SampleRate,
        audio: &mut Vec<i16>,
    ) -> Option<i64> {
        debug_assert!(stride(rate) <= stride(self.rate));

        self.queue.front().filter(|packet| packet.arrival < time)?;
        let packet = self.queue.pop_front()?;
        self.queued_bytes -= packet.memory_bytes();
        audio.clear();
        let mut buffer = [0; SAMPLES_MAX];
        let decoded = self.decoder.decode(&packet.payload, &mut buffer);
        if decoded.is_empty() {
            return Some(packet.arrival);
        }
        let length = (decoded.len() * stride(self.rate)) as i64;
        let following = self.queue.iter().take(NEIGHBOURS_MAX);
        let position = self.clock.place(&packet, length, power(decoded) < QUIET_POWER, following);
        if rate == self.rate || position != self.end {
            self.upsampler = Upsampler::default();
        }
        if rate == self.rate {
            audio.extend_from_slice(decoded);
        } else {
            self.upsampler.upsample(decoded, audio);
        }
        self.end = position + length;
        Some(position)
    }
}
