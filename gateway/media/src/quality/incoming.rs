//! Rates the audio that a remote party sends. A packet that a phone's jitter buffer would discard
//! counts like a lost one, because loss and mean jitter do not show a Wi-Fi network's stalls.

use std::ops::Range;

use super::{Conditions, JITTER_BUFFER_MS, PacketCounts, RatingHistory};
use crate::media_interface::AudioRating;
use crate::media_leg::SAMPLES_PER_MS;
use crate::rtp::RtpHeader;

const INTERVAL_MS: u64 = 5_000;
/// If all packets are late for this long, the delay has changed, and a jitter buffer adapts to it.
const ADAPTATION_MS: u64 = 100;
/// How much the shortest transit time is raised in each interval, for a sender's slow clock.
const DRIFT_SAMPLES: u32 = 16;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct IncomingQuality {
    /// The stream's SSRC, and its shortest transit time in samples.
    fastest: Option<(u32, u32)>,
    late_since_ms: Option<u64>,
    late: u64,
    /// The end of the current interval, and the totals at its start.
    interval: Option<(u64, PacketCounts)>,
    /// The current time without audio, which may yet turn out to be intended.
    pause_ms: u64,
    pause_counted_until_ms: u64,
    last_sequence: u16,
    history: RatingHistory,
}

impl IncomingQuality {
    /// Notes an audio packet, whose timestamp must count 8 kHz samples.
    pub(crate) fn receive(&mut self, now_ms: u64, header: RtpHeader) {
        // A party that has only paused continues its sequence numbers, and marks the new talk spurt.
        let previous = std::mem::replace(&mut self.last_sequence, header.sequence);
        let pause_ms = std::mem::take(&mut self.pause_ms);
        if pause_ms > 0 && !(header.marker && header.sequence == previous.wrapping_add(1)) {
            self.history.add_silence(pause_ms);
        }

        let transit = ((now_ms * SAMPLES_PER_MS) as u32).wrapping_sub(header.timestamp);
        let delay = match self.fastest {
            Some((ssrc, fastest)) if ssrc == header.ssrc && !header.marker => {
                transit.wrapping_sub(fastest).cast_signed()
            }
            // A jitter buffer restarts with each talk spurt.
            Some(_) | None => 0,
        };

        let is_late = i64::from(delay) > i64::from(JITTER_BUFFER_MS) * SAMPLES_PER_MS as i64;
        self.late += u64::from(is_late);
        self.late_since_ms = is_late.then(|| self.late_since_ms.unwrap_or(now_ms));
        if delay <= 0 || self.late_since_ms.is_some_and(|since| now_ms >= since + ADAPTATION_MS) {
            self.fastest = Some((header.ssrc, transit));
        }
    }

    /// Counts a period without audio, which may overlap the previous one.
    pub(crate) fn miss_audio(&mut self, period_ms: &Range<u64>) {
        let from_ms = period_ms.start.max(self.pause_counted_until_ms);
        self.pause_ms += period_ms.end.saturating_sub(from_ms);
        self.pause_counted_until_ms = period_ms.end;
        self.history.is_impaired = true;
    }

    /// Notes that nobody has missed the audio since the last call of [`Self::miss_audio`].
    pub(crate) const fn skip_pause(&mut self, now_ms: u64) {
        self.pause_counted_until_ms = now_ms;
    }

    /// Notes that the party has been muted since its last packet.
    pub(crate) const fn forgive_pause(&mut self, now_ms: u64) {
        self.pause_ms = 0;
        self.skip_pause(now_ms);
    }

    /// Returns true if the current interval is over.
    pub(crate) fn is_interval_over(&self, now_ms: u64) -> bool {
        self.interval.is_none_or(|(until_ms, _)| now_ms >= until_ms)
    }

    /// Rates the current interval and starts the next. `totals` has the received and the lost packets.
    pub(crate) fn end_interval(&mut self, now_ms: u64, totals: (u64, u64), conditions: Conditions) {
        let counts = self.counts(totals);
        let before = self.interval.replace((now_ms + INTERVAL_MS, counts)).unwrap_or_default().1;
        let packets = PacketCounts {
            expected: counts.expected.saturating_sub(before.expected),
            missing: counts.missing.saturating_sub(before.missing),
        };
        self.history.add_interval(packets, conditions);

        if let Some((_, fastest)) = &mut self.fastest {
            *fastest = fastest.wrapping_add(DRIFT_SAMPLES);
        }
    }

    /// Returns whether the audio was impaired since the previous call.
    pub(crate) fn take_impairment(&mut self) -> bool {
        std::mem::take(&mut self.history.is_impaired)
    }

    pub(crate) const fn late(&self) -> u64 {
        self.late
    }

    /// Returns the rating so far, which includes the unfinished interval.
    pub(crate) fn rating(mut self, totals: (u64, u64), conditions: Conditions) -> AudioRating {
        self.end_interval(0, totals, conditions);
        self.history.add_silence(self.pause_ms);
        self.history.rating(self.counts(totals), conditions)
    }

    const fn counts(&self, (received, lost): (u64, u64)) -> PacketCounts {
        PacketCounts { expected: received + lost, missing: lost + self.late }
    }
}
