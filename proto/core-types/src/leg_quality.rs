//! Rates and combines the media quality of call legs, and says how a leg ended.

use crate::v1::{CallLegRecord, DropCause, EndCause, LegMediaQuality, LegRole, RtpStatistics};

/// Below this, ITU-T G.107 expects some users to be dissatisfied. G.711 reaches it at 3.5 % loss.
const POOR_MOS_X100: u32 = 400;
/// One interval counts only if nearly all users would be dissatisfied, as at 20 % loss.
const POOR_INTERVAL_MOS_X100: u32 = 260;
const POOR_NO_AUDIO_MS: u64 = 5_000;

/// Converts a stored MOS, which is 0 if it is unknown.
#[must_use]
pub fn mos(mos_x100: u32) -> Option<f64> {
    (mos_x100 > 0).then(|| f64::from(mos_x100) / 100.0)
}

impl RtpStatistics {
    /// Returns true if the audio in this direction was poor, or missing for a while.
    #[must_use]
    pub fn is_poor(&self) -> bool {
        (1..POOR_MOS_X100).contains(&self.mos_x100)
            || (1..POOR_INTERVAL_MOS_X100).contains(&self.worst_mos_x100)
            || self.no_audio_ms >= POOR_NO_AUDIO_MS
    }

    fn followed_by(self, later: Self) -> Self {
        let rated = [self, later].into_iter().filter(|part| part.mos_x100 > 0);
        let weight = |part: &Self| u128::from(part.packets.max(1));
        let weights: u128 = rated.clone().map(|part| weight(&part)).sum();
        let scores: u128 = rated.map(|part| weight(&part) * u128::from(part.mos_x100)).sum();
        let intervals = [self, later].into_iter().filter(|part| part.worst_mos_x100 > 0);
        let worst = intervals.min_by_key(|part| part.worst_mos_x100).unwrap_or_default();

        Self {
            packets: self.packets.saturating_add(later.packets),
            told: self.told || later.told,
            lost: self.lost.saturating_add(later.lost),
            jitter_ms: if later.told { later.jitter_ms } else { self.jitter_ms },
            late: self.late.saturating_add(later.late),
            mos_x100: scores.checked_div(weights).unwrap_or_default() as u32,
            worst_mos_x100: worst.worst_mos_x100,
            worst_at_ms: worst.worst_at_ms,
            no_audio_ms: self.no_audio_ms.saturating_add(later.no_audio_ms),
        }
    }
}

impl LegMediaQuality {
    /// Returns the statistics of the received and the sent audio.
    #[must_use]
    pub fn directions(&self) -> [RtpStatistics; 2] {
        [self.received, self.sent].map(Option::unwrap_or_default)
    }

    /// Returns the MOS of the worse direction times 100, if either has one.
    #[must_use]
    pub fn mos_x100(&self) -> Option<u32> {
        self.directions().into_iter().map(|it| it.mos_x100).filter(|mos| *mos > 0).min()
    }

    /// Returns true if either direction [is poor](RtpStatistics::is_poor).
    #[must_use]
    pub fn is_poor(&self) -> bool {
        self.directions().iter().any(RtpStatistics::is_poor)
    }

    /// Adds the statistics that the next gateway has collected after a failover.
    #[must_use]
    pub fn followed_by(self, later: Self) -> Self {
        let [received, sent] = self.directions();
        let [later_received, later_sent] = later.directions();
        Self {
            received: Some(received.followed_by(later_received)),
            sent: Some(sent.followed_by(later_sent)),
            round_trip_ms: match later.round_trip_ms {
                0 => self.round_trip_ms,
                known => known,
            },
            unreached: later.unreached,
            measured_ms: self.measured_ms.saturating_add(later.measured_ms),
        }
    }
}

impl EndCause {
    /// Returns true if a fault ended the leg, rather than a person or the routing.
    #[must_use]
    pub const fn is_fault(self) -> bool {
        matches!(self, Self::Unreachable | Self::Media | Self::NoMedia | Self::Failed | Self::Lost)
    }
}

impl CallLegRecord {
    /// Returns true if a fault cut the party off after the answer.
    #[must_use]
    pub fn is_dropped(&self) -> bool {
        self.drop_cause() != DropCause::Unspecified
    }

    /// Returns true if the leg could not be connected. An agent who declines a call is no failure, but a
    /// phone that cannot accept its media is.
    #[must_use]
    pub fn has_failed(&self) -> bool {
        let is_phone = matches!(self.role(), LegRole::Agent | LegRole::Supervisor);
        let is_declined = is_phone && !matches!(self.sip_status, 415 | 488 | 606);
        let is_refused = self.end_cause() == EndCause::Rejected && !is_declined;
        !self.answered && (self.end_cause().is_fault() || is_refused)
    }

    /// Returns `party` if the phone or the carrier ended the leg, and `system` if Cordboard did.
    #[must_use]
    pub fn ended_by(&self) -> &'static str {
        let has_responded =
            self.sip_messages.last().is_some_and(|it| !it.sent || it.method == "ACK");
        match self.end_cause() {
            EndCause::Hangup
            | EndCause::Cancelled
            | EndCause::Busy
            | EndCause::NoAnswer
            | EndCause::Moved => "party",
            // The gateway also uses these causes when it blocks a call or gets no response.
            EndCause::Rejected | EndCause::Unreachable if has_responded => "party",
            EndCause::Rejected
            | EndCause::Unreachable
            | EndCause::Media
            | EndCause::NoMedia
            | EndCause::Ordered
            | EndCause::Failed
            | EndCause::Lost
            | EndCause::Unspecified => "system",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn received(packets: u64, mos_x100: u32, worst_mos_x100: u32) -> LegMediaQuality {
        let worst_at_ms = packets;
        let received =
            RtpStatistics { packets, mos_x100, worst_mos_x100, worst_at_ms, ..Default::default() };
        LegMediaQuality { received: Some(received), ..Default::default() }
    }

    #[test]
    fn periods_are_weighted_by_their_packets_and_keep_the_worst_interval() {
        let whole = received(3_000, 300, 150).followed_by(received(1_000, 440, 430));
        let [audio, sent] = whole.directions();
        assert_eq!((audio.packets, audio.mos_x100), (4_000, 335));
        assert_eq!((audio.worst_mos_x100, audio.worst_at_ms), (150, 3_000));
        assert_eq!((sent.mos_x100, whole.mos_x100()), (0, Some(335)));

        let unrated = received(9_000, 0, 0).followed_by(received(100, 440, 440));
        assert_eq!((unrated.mos_x100(), unrated.is_poor()), (Some(440), false));
    }

    #[test]
    fn unknown_quality_is_not_poor() {
        assert!(!LegMediaQuality::default().is_poor());
        assert!(received(500, 399, 399).is_poor() && received(500, 430, 200).is_poor());
    }
}
