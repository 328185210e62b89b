//! Rates the audio of a leg in both directions (ADR 0164). Nothing here does I/O or reads a clock.

mod incoming;
mod outgoing;
#[cfg(test)]
mod tests;

pub(crate) use incoming::IncomingQuality;
pub(crate) use outgoing::OutgoingQuality;

use crate::media_interface::{AudioRating, Codec};

/// An interval with fewer packets is not rated, because a single lost one would decide it.
const RATED_PACKETS_MIN: u64 = 50;
/// The delay of the jitter buffer that the ratings assume.
const JITTER_BUFFER_MS: u32 = 60;
const PACKET_MS: u32 = 20;

/// What a leg's MOS depends on beside its loss.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Conditions {
    pub(crate) codec: Codec,
    pub(crate) round_trip_ms: u32,
    pub(crate) unix_ms: u64,
}

/// Packets that should have been played, and how many of them were lost or late.
#[derive(Clone, Copy, Debug, Default)]
struct PacketCounts {
    expected: u64,
    missing: u64,
}

impl PacketCounts {
    /// Returns the MOS times 100 by the E-model (ITU-T G.107), or 0 if there are too few packets.
    fn mos_x100(self, conditions: Conditions) -> u16 {
        if self.expected < RATED_PACKETS_MIN {
            return 0;
        }

        // ITU-T G.113 has these values. It has none for Opus, and wideband audio gets no bonus.
        let (codec_impairment, robustness) = match conditions.codec {
            Codec::G729 => (11.0, 19.0),
            Codec::Pcmu | Codec::Pcma | Codec::G722 | Codec::Opus => (0.0, 25.1),
        };
        let percent = 100.0 * self.missing.min(self.expected) as f64 / self.expected as f64;
        let loss_impairment = (95.0 - codec_impairment) * percent / (percent + robustness);

        // This is Cole and Rosenbluth's approximation of the delay impairment.
        let delay_ms = f64::from(conditions.round_trip_ms / 2 + JITTER_BUFFER_MS + PACKET_MS);
        let delay_impairment = 0.024 * delay_ms + 0.11 * (delay_ms - 177.3).max(0.0);

        let r = (93.2 - codec_impairment - loss_impairment - delay_impairment).max(0.0);
        let mos = 1.0 + 0.035 * r + 7e-6 * r * (r - 60.0) * (100.0 - r);
        (100.0 * mos.max(1.0)).round() as u16
    }

    /// Returns true if at least 2 % are missing.
    const fn is_impaired(self) -> bool {
        self.missing > 1 && self.missing * 50 >= self.expected
    }
}

/// The parts of a direction's rating that are collected over time.
#[derive(Clone, Copy, Debug, Default)]
struct RatingHistory {
    worst_mos_x100: u16,
    worst_at_ms: u64,
    no_audio_ms: u64,
    /// True if the audio was impaired since the flag was last taken.
    is_impaired: bool,
}

impl RatingHistory {
    fn add_interval(&mut self, packets: PacketCounts, conditions: Conditions) {
        let mos_x100 = packets.mos_x100(conditions);
        if mos_x100 > 0 && (self.worst_mos_x100 == 0 || mos_x100 < self.worst_mos_x100) {
            self.worst_mos_x100 = mos_x100;
            self.worst_at_ms = conditions.unix_ms;
        }
        self.is_impaired |= packets.is_impaired();
    }

    fn add_silence(&mut self, duration_ms: u64) {
        self.no_audio_ms += duration_ms;
        self.is_impaired = true;
    }

    fn rating(&self, packets: PacketCounts, conditions: Conditions) -> AudioRating {
        let Self { worst_mos_x100, worst_at_ms, no_audio_ms, .. } = *self;

        // Time without audio counts with the lowest score.
        let score = u64::from(packets.mos_x100(conditions));
        let rated_ms = if score == 0 { 0 } else { packets.expected * u64::from(PACKET_MS) };
        let mean = (score * rated_ms + 100 * no_audio_ms).checked_div(rated_ms + no_audio_ms);
        AudioRating { mos_x100: mean.unwrap_or(0) as u16, worst_mos_x100, worst_at_ms, no_audio_ms }
    }
}
