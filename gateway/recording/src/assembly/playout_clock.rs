//! Maps one stream's RTP timestamps to positions in the recording.
//!
//! Timestamps give the spacing of the packets, and arrival times give the offset. The network only
//! ever adds delay, so the best estimate of the offset comes from the fastest of the packets that
//! follow. As in an adaptive jitter buffer, small corrections wait for silence.

use super::ms_to_samples;
use super::rtp_stream::Packet;

/// How far ahead the estimate looks, and the longest network delay that is undone.
pub(super) const DELAY_MAX: i64 = ms_to_samples(3_000);
/// An error up to this size is left alone.
const ERROR_IGNORED: i64 = ms_to_samples(10);
/// An error beyond this size is corrected even during speech.
const ERROR_MAX: i64 = ms_to_samples(30);
/// Audio moves to a later position only if packets arrive at their natural pace for this long, within
/// `PACE_JITTER_MAX`. Otherwise they may just have been held up.
const PACE_SPAN_MIN: i64 = ms_to_samples(200);
const PACE_JITTER_MAX: i64 = ms_to_samples(60);
/// The most consecutive lost packets across which timestamps are trusted without a check.
const LOST_PACKETS_MAX: u16 = 3;

pub(super) struct PlayoutClock {
    units_per_ms: i64,
    previous: Option<PlacedPacket>,
    /// How many packets after the previous one are known not to be early for its schedule.
    checked_packets: usize,
}

struct PlacedPacket {
    sequence: u16,
    timestamp: u32,
    position: i64,
    length: i64,
}

/// Where the arrival times say that a packet belongs.
struct Estimate {
    position: i64,
    is_paced: bool,
}

impl PlayoutClock {
    pub(super) fn new(units_per_ms: u32) -> PlayoutClock {
        PlayoutClock { units_per_ms: units_per_ms.into(), previous: None, checked_packets: 0 }
    }

    /// Returns the position of the next packet, which has `length` samples.
    pub(super) fn place<'a>(
        &mut self,
        packet: &Packet,
        length: i64,
        is_quiet: bool,
        following: impl Iterator<Item = &'a Packet> + Clone,
    ) -> i64 {
        let position = self.on_schedule(packet, length, following.clone()).unwrap_or_else(|| {
            self.checked_packets = 0;
            let estimate = self.estimate(packet, length, following);
            let position = self.corrected(packet, &estimate, is_quiet).unwrap_or(estimate.position);
            position.max(packet.arrival - DELAY_MAX)
        });

        let (sequence, timestamp) = (packet.sequence, packet.timestamp);
        self.previous = Some(PlacedPacket { sequence, timestamp, position, length });
        position
    }

    /// Returns the position of a timestamp, as seen from the packet that was placed last.
    pub(super) fn position_of(&self, timestamp: u32) -> Option<i64> {
        let previous = self.previous.as_ref()?;
        Some(previous.position + self.samples_between(previous.timestamp, timestamp))
    }

    /// Returns the position that continues the previous packet, if the estimate would differ from it
    /// by at most [`ERROR_IGNORED`]. That is the usual case, and proving it looks at each packet about
    /// once, whereas every estimate looks at three seconds of packets.
    fn on_schedule<'a>(
        &mut self,
        packet: &Packet,
        length: i64,
        following: impl Iterator<Item = &'a Packet> + Clone,
    ) -> Option<i64> {
        let expected = self.position_of(packet.timestamp)?;
        let lateness = packet.arrival - expected;
        let has_advanced = expected > self.previous.as_ref()?.position;
        if !has_advanced || !(-ERROR_IGNORED..=DELAY_MAX).contains(&lateness) {
            return None;
        }

        let mut checked = self.checked_packets.saturating_sub(1);
        let unchecked = following.clone().skip(checked);
        for next in unchecked.take_while(|next| next.arrival <= packet.arrival + DELAY_MAX) {
            if next.arrival < self.position_of(next.timestamp)? - ERROR_IGNORED {
                return None;
            }
            checked += 1;
        }
        self.checked_packets = checked;

        let is_punctual = |(arrival, distance)| arrival - distance <= expected + ERROR_IGNORED;
        self.talkspurt(packet, length, following).any(is_punctual).then_some(expected)
    }

    /// Continues from the previous packet. Returns `None` if the estimate should be used instead.
    fn corrected(&self, packet: &Packet, estimate: &Estimate, is_quiet: bool) -> Option<i64> {
        let previous = self.previous.as_ref()?;
        let step = self.samples_between(previous.timestamp, packet.timestamp);
        let expected = previous.position + step;
        let error = estimate.position - expected;
        let packets = packet.sequence.wrapping_sub(previous.sequence);
        let starts_talkspurt = !is_continuous(step, packets, previous.length);
        if step <= 0 || error > DELAY_MAX {
            None
        } else if error > ERROR_IGNORED && estimate.is_paced {
            (!is_quiet && !starts_talkspurt && error <= ERROR_MAX).then_some(expected)
        } else if error >= -ERROR_IGNORED {
            Some(expected)
        } else if starts_talkspurt || expected > packet.arrival + ERROR_MAX {
            None
        } else if is_quiet {
            // The next packet will overwrite this one, so at most this packet is lost.
            Some(estimate.position.max(expected - previous.length))
        } else {
            Some(expected)
        }
    }

    fn estimate<'a>(
        &self,
        packet: &Packet,
        length: i64,
        following: impl Iterator<Item = &'a Packet> + Clone,
    ) -> Estimate {
        let talkspurt = self.talkspurt(packet, length, following);
        let position = talkspurt
            .clone()
            .fold(packet.arrival, |best, (arrival, distance)| best.min(arrival - distance));
        let mut punctual = talkspurt
            .filter(|(arrival, distance)| arrival - distance <= position + PACE_JITTER_MAX)
            .map(|(arrival, _)| arrival);
        let first = punctual.next().unwrap_or(packet.arrival);
        Estimate { position, is_paced: punctual.any(|arrival| arrival >= first + PACE_SPAN_MIN) }
    }

    /// Returns the arrival times of a packet and those that follow, each with its distance from the
    /// packet. They stop at a break in the timestamps, which may be silence or a jump.
    fn talkspurt<'a>(
        &self,
        packet: &Packet,
        length: i64,
        following: impl Iterator<Item = &'a Packet> + Clone,
    ) -> impl Iterator<Item = (i64, i64)> + Clone {
        let rest = following.take_while(|next| next.arrival <= packet.arrival + DELAY_MAX).scan(
            (packet.sequence, packet.timestamp),
            move |(sequence, timestamp), next| {
                let step = self.samples_between(*timestamp, next.timestamp);
                let packets = next.sequence.wrapping_sub(*sequence);
                (*sequence, *timestamp) = (next.sequence, next.timestamp);
                let distance = self.samples_between(packet.timestamp, next.timestamp);
                is_continuous(step, packets, length).then_some((next.arrival, distance))
            },
        );
        std::iter::once((packet.arrival, 0)).chain(rest)
    }

    fn samples_between(&self, earlier: u32, later: u32) -> i64 {
        ms_to_samples(i64::from(later.wrapping_sub(earlier) as i32)) / self.units_per_ms
    }
}

/// Returns whether a timestamp advanced by no more than `packets` packets of `length` samples explain.
fn is_continuous(step: i64, packets: u16, length: i64) -> bool {
    let packets = if packets > LOST_PACKETS_MAX + 1 { 1 } else { packets };
    step > 0 && step <= length * i64::from(packets)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn shortcut_agrees_with_the_full_estimate() {
        let length = ms_to_samples(20);
        let mut shortcuts = 0;
        for seed in 0..20 {
            let mut rng = fastrand::Rng::with_seed(seed);
            let (mut delay_ms, mut arrival) = (100, 0);
            let mut packets = Vec::new();
            for index in 0..600 {
                delay_ms = if rng.u8(..100) == 0 { rng.i64(0..200) } else { delay_ms };
                let sent_ms = 20 * i64::from(index);
                arrival = ms_to_samples(sent_ms + delay_ms + rng.i64(0..25)).max(arrival);
                let timestamp = 160 * u32::from(index);
                packets.push(Packet { arrival, sequence: index, timestamp, payload: Box::new([]) });
            }

            let mut clock = PlayoutClock::new(8);
            for (index, packet) in packets.iter().enumerate() {
                let (following, is_quiet) = (packets[index + 1..].iter(), rng.bool());
                let estimate = clock.estimate(packet, length, following.clone());
                let expected =
                    clock.corrected(packet, &estimate, is_quiet).unwrap_or(estimate.position);
                assert_eq!(
                    clock.place(packet, length, is_quiet, following),
                    expected,
                    "seed {seed}"
                );
                shortcuts += usize::from(clock.checked_packets > 0);
            }
        }
        assert!(shortcuts > 1_000, "{shortcuts}");
    }
}
