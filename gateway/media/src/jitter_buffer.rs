//! A jitter buffer that reorders one remote party's audio by RTP timestamp (RFC 3550) and outputs
//! 20 ms frames. It is used for audio that is mixed or sent to a voice bot; relayed packets are not
//! buffered.

use crate::outgoing_stream::FRAME_SAMPLES;
use crate::rtp::RtpHeader;

/// The jitter buffer's playout delay: 30 ms, in 8 kHz samples. It is applied at the start of each
/// talk spurt, and in practice tolerates 20 to 40 ms of jitter.
pub const DELAY_SAMPLES: u32 = 30 * 8;
/// The most audio that the jitter buffer holds: 80 ms, in 8 kHz samples. Older audio is discarded
/// if a burst of packets or a fast sender clock exceeds this.
pub const BUFFERED_SAMPLES_MAX: u32 = 80 * 8;
/// The longest accepted packet, 200 ms.
pub const PACKET_SAMPLES_MAX: u32 = 200 * 8;

/// The size of the ring buffer in samples, which fits the longest accepted packet plus the audio
/// buffered before it.
const RING_SAMPLES: usize = 2_048;
/// An RTP timestamp that jumps by more than this many samples (one second) restarts playout as a
/// new talk spurt.
const JUMP_SAMPLES_MAX: i32 = 8_000;

const FRAME: usize = FRAME_SAMPLES as usize;

/// 20 ms of linear PCM samples.
pub type AudioFrame = [i16; FRAME];

/// The jitter buffer of one remote party.
#[derive(Debug)]
pub struct JitterBuffer {
    /// Samples indexed by timestamp. Samples that were already played or never received are zero.
    ring: Box<[i16; RING_SAMPLES]>,
    ssrc: u32,
    /// The RTP timestamp of the next frame to play.
    next: u32,
    /// The RTP timestamp that follows the newest buffered sample.
    end: u32,
    in_talk_spurt: bool,
}

/// The result of inserting a packet into the jitter buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum JitterInsertResult {
    /// The whole packet was buffered.
    Buffered,
    /// The buffer overflowed, so older audio was discarded.
    Overflowed,
    /// The packet was too late or had an unsupported length.
    Late,
}

impl Default for JitterBuffer {
    fn default() -> JitterBuffer {
        JitterBuffer {
            ring: Box::new([0; RING_SAMPLES]),
            ssrc: 0,
            next: 0,
            end: 0,
            in_talk_spurt: false,
        }
    }
}

impl JitterBuffer {
    /// Creates a buffer whose first frame starts with this packet instead of with the playout delay.
    /// The caller must provide the delay.
    pub fn starting_at(header: RtpHeader) -> JitterBuffer {
        let RtpHeader { ssrc, timestamp, .. } = header;
        JitterBuffer {
            ssrc,
            next: timestamp,
            end: timestamp,
            in_talk_spurt: true,
            ..Self::default()
        }
    }

    /// Returns all samples that have not been played yet.
    pub fn into_samples(mut self) -> Vec<i16> {
        let length = if self.is_empty() { 0 } else { self.end.wrapping_sub(self.next) };
        self.ring_slices(self.next, length as usize).map(|part| &*part).concat()
    }

    /// Inserts a packet of 8 kHz linear audio.
    pub fn insert(&mut self, header: RtpHeader, samples: &[i16]) -> JitterInsertResult {
        let length = samples.len() as u32;
        if length == 0 || length > PACKET_SAMPLES_MAX {
            return JitterInsertResult::Late;
        }
        let ahead = header.timestamp.wrapping_sub(self.next) as i32;
        let other = header.ssrc != self.ssrc || ahead.abs() > JUMP_SAMPLES_MAX;
        if !self.in_talk_spurt || other {
            self.start_talk_spurt(header);
        } else if ahead < 0 {
            // The packet is late. If the jitter buffer is also empty, the sender has paused or its
            // clock is slow, so restart playout from this packet instead of dropping it.
            if self.is_empty() && (header.timestamp.wrapping_sub(self.end) as i32) >= 0 {
                self.start_talk_spurt(header);
            } else if ahead.unsigned_abs() >= length {
                return JitterInsertResult::Late;
            }
        }
        self.write(header.timestamp, samples);
        let buffered = self.end.wrapping_sub(self.next);
        let limit = BUFFERED_SAMPLES_MAX.max(length + DELAY_SAMPLES);
        if buffered <= limit {
            return JitterInsertResult::Buffered;
        }
        self.drop_oldest(buffered - limit.min(length + DELAY_SAMPLES));
        JitterInsertResult::Overflowed
    }

    /// Returns the next 20 ms frame, or `None` between talk spurts.
    pub fn next_frame(&mut self) -> Option<AudioFrame> {
        if !self.in_talk_spurt {
            return None;
        }
        let mut frame = [0; FRAME];
        let [first, second] = self.ring_slices(self.next, FRAME);
        frame[..first.len()].copy_from_slice(first);
        frame[first.len()..].copy_from_slice(second);
        self.drop_oldest(FRAME_SAMPLES);
        // A talk spurt ends after one second without audio, and the next packet starts a new one.
        let idle_samples = self.next.wrapping_sub(self.end) as i32;
        self.in_talk_spurt = idle_samples <= JUMP_SAMPLES_MAX;
        Some(frame)
    }

    fn is_empty(&self) -> bool {
        self.next.wrapping_sub(self.end) as i32 >= 0
    }

    fn start_talk_spurt(&mut self, header: RtpHeader) {
        self.ring.fill(0);
        self.ssrc = header.ssrc;
        self.next = header.timestamp.wrapping_sub(DELAY_SAMPLES);
        self.end = header.timestamp;
        self.in_talk_spurt = true;
    }

    /// Writes a packet's samples to the ring buffer, except those whose playout time has passed.
    /// The oldest audio is discarded if the ring buffer is full.
    fn write(&mut self, timestamp: u32, samples: &[i16]) {
        let furthest = self.next.wrapping_add(RING_SAMPLES as u32);
        let packet_end = timestamp.wrapping_add(samples.len() as u32);
        if (packet_end.wrapping_sub(furthest) as i32) > 0 {
            self.drop_oldest(packet_end.wrapping_sub(furthest));
        }
        let late = (self.next.wrapping_sub(timestamp) as i32).max(0);
        let samples = samples.get(late as usize..).unwrap_or_default();
        let [first, second] = self.ring_slices(timestamp.wrapping_add(late as u32), samples.len());
        let (early, later) = samples.split_at(first.len());
        first.copy_from_slice(early);
        second.copy_from_slice(later);
        if (packet_end.wrapping_sub(self.end) as i32) > 0 {
            self.end = packet_end;
        }
    }

    fn drop_oldest(&mut self, samples: u32) {
        self.ring_slices(self.next, samples as usize).into_iter().for_each(|part| part.fill(0));
        self.next = self.next.wrapping_add(samples);
    }

    /// Returns the part of the ring buffer that holds `samples` samples from RTP timestamp
    /// `timestamp`, capped at the buffer's size. The second slice is empty unless the range wraps
    /// around.
    fn ring_slices(&mut self, timestamp: u32, samples: usize) -> [&mut [i16]; 2] {
        let (second, first) = self.ring.split_at_mut(timestamp as usize % RING_SAMPLES);
        let samples = samples.min(RING_SAMPLES);
        let before_end = samples.min(first.len());
        [&mut first[..before_end], &mut second[..samples - before_end]]
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const LOUD: i16 = 9_000;

    fn test_header(sequence: u16, timestamp: u32) -> RtpHeader {
        RtpHeader { marker: false, payload_type: 0, sequence, timestamp, ssrc: 5 }
    }

    fn insert(jitter: &mut JitterBuffer, timestamp: u32, samples: usize) -> JitterInsertResult {
        jitter.insert(test_header(0, timestamp), &vec![LOUD; samples])
    }

    /// Takes the next frame and counts its non-silent samples.
    fn audible_samples(jitter: &mut JitterBuffer) -> usize {
        jitter.next_frame().map_or(0, |frame| frame.iter().filter(|sample| **sample != 0).count())
    }

    #[test]
    fn talk_spurt_is_delayed_and_played_completely() {
        let mut jitter = JitterBuffer::default();
        assert_eq!(jitter.next_frame(), None);
        let start = u32::MAX - 100;
        let mut audible = 0;
        for n in 0..10 {
            assert_eq!(
                insert(&mut jitter, start.wrapping_add(n * 160), 160),
                JitterInsertResult::Buffered
            );
            audible += audible_samples(&mut jitter);
        }
        audible += (0..3).map(|_| audible_samples(&mut jitter)).sum::<usize>();
        assert_eq!(audible, 1_600);
    }

    #[test]
    fn packets_are_reordered_and_deduplicated() {
        let mut jitter = JitterBuffer::default();
        assert_eq!(insert(&mut jitter, 0, 160), JitterInsertResult::Buffered);
        assert_eq!(audible_samples(&mut jitter), 0);
        for timestamp in [320, 160, 160] {
            assert_eq!(insert(&mut jitter, timestamp, 160), JitterInsertResult::Buffered);
        }
        assert_eq!((0..6).map(|_| audible_samples(&mut jitter)).sum::<usize>(), 480);
    }

    #[test]
    fn any_packet_time_yields_the_same_audio() {
        for ptime in [80, 240, 320, 480, 800, 1_600] {
            let (mut jitter, mut audible, mut sent) = (JitterBuffer::default(), 0, 0);
            for now in 0..100u32 {
                while sent + ptime <= (now + 1) * 160 {
                    assert_eq!(
                        insert(&mut jitter, sent, ptime as usize),
                        JitterInsertResult::Buffered,
                        "{ptime}"
                    );
                    sent += ptime;
                }
                audible += audible_samples(&mut jitter);
            }
            // All samples that were sent must have been played, except those that are still in the
            // jitter buffer.
            let (all, buffered) = (sent as usize, (ptime + DELAY_SAMPLES) as usize);
            assert!(
                (all - buffered..=all).contains(&audible),
                "packet length {ptime}: only {audible} of {all} samples were played"
            );
        }
    }

    #[test]
    fn buffer_never_exceeds_its_limit() {
        let mut jitter = JitterBuffer::default();
        let buffered_packets = (0..50)
            .filter(|n| insert(&mut jitter, n * 160, 160) == JitterInsertResult::Buffered)
            .count();
        assert!(buffered_packets < 50);
        let mut frames = 0;
        while audible_samples(&mut jitter) > 0 || frames < 2 {
            frames += 1;
        }
        assert!(frames <= 6, "{frames}");
    }

    #[test]
    fn slow_clock_or_pause_restarts_the_talk_spurt() {
        let mut jitter = JitterBuffer::default();
        insert(&mut jitter, 0, 160);
        assert_eq!((0..5).map(|_| audible_samples(&mut jitter)).sum::<usize>(), 160);
        // The playout time of timestamp 160 has long passed, but the jitter buffer is empty, so the
        // packet starts a new talk spurt instead of being dropped.
        assert_eq!(insert(&mut jitter, 160, 160), JitterInsertResult::Buffered);
        assert_eq!((0..5).map(|_| audible_samples(&mut jitter)).sum::<usize>(), 160);
        // A packet that was already played counts as late.
        assert_eq!(insert(&mut jitter, 0, 160), JitterInsertResult::Late);
        for _ in 0..60 {
            jitter.next_frame();
        }
        assert_eq!(jitter.next_frame(), None);
    }

    #[test]
    fn any_packets_in_any_order_never_panic() {
        let mut rng = fastrand::Rng::with_seed(11);
        let mut jitter = JitterBuffer::default();
        for _ in 0..100_000 {
            let near = jitter.next.wrapping_add(rng.u32(..4_000)).wrapping_sub(2_000);
            let timestamp = if rng.u8(..10) == 0 { rng.u32(..) } else { near };
            let samples = vec![LOUD; rng.usize(..2_000)];
            jitter.insert(RtpHeader { ssrc: rng.u32(..2), ..test_header(0, timestamp) }, &samples);
            if rng.bool() {
                jitter.next_frame();
            }
            assert!(
                !jitter.in_talk_spurt
                    || jitter.end.wrapping_sub(jitter.next) as i32 <= RING_SAMPLES as i32
            );
        }
    }
}
