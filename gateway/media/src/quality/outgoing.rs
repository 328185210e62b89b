//! Rates the audio that a remote party receives, from its RTCP reports.
//!
//! A relay passes on the gaps of another party's stream, which the listener reports as lost too. They are
//! subtracted here, so that only the listener's own network is rated.

use super::{Conditions, PACKET_MS, PacketCounts, RatingHistory};
use crate::media_interface::AudioRating;
use crate::rtcp::RtcpReportBlock;

/// A party whose reports confirm none of this many packets hears nothing. Reports are at most 7.5 s
/// apart, and some phones also send reports that say nothing about reception.
const UNCONFIRMED_PACKETS_MAX: u64 = 400;
/// How many packets a report may undercount, because of duplicates or reordering.
const UNDERCOUNT_MAX: i64 = 8;

#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct OutgoingQuality {
    packets: u64,
    highest_sequence: u16,
    /// Bit `n` is set if the sequence number `n` below the highest one has not been sent.
    recent_gaps: u128,
    /// All sequence numbers that were left out.
    gaps: u64,
    previous_report: Option<PreviousReport>,
    /// The loss on the party's own network, which is negative while a report has undercounted.
    unsettled_loss: i64,
    reported: PacketCounts,
    /// `packets` when the party last confirmed one, or was last found to hear nothing.
    accounted_packets: u64,
    history: RatingHistory,
}

#[derive(Clone, Copy, Debug, Default)]
struct PreviousReport {
    highest_sequence: u16,
    lost: i64,
    gaps: u64,
    packets: u64,
}

impl OutgoingQuality {
    pub(crate) fn send(&mut self, sequence: u16) {
        let step = match self.packets {
            0 => 1,
            _ => sequence.wrapping_sub(self.highest_sequence).cast_signed(),
        };
        let distance = u32::from(step.unsigned_abs());
        self.packets += 1;

        if step > 0 {
            let skipped = low_bits(distance) & !1;
            self.recent_gaps = self.recent_gaps.checked_shl(distance).unwrap_or(0) | skipped;
            self.gaps += u64::from(distance - 1);
            self.highest_sequence = sequence;
        } else if let Some(bit) = 1_u128.checked_shl(distance)
            && self.recent_gaps & bit != 0
        {
            self.recent_gaps &= !bit;
            self.gaps -= 1;
        }
    }

    /// Reads a report on the outgoing stream.
    pub(crate) fn read_block(&mut self, block: &RtcpReportBlock, conditions: Conditions) {
        let highest_sequence = block.highest as u16;
        if self.previous_report.is_some_and(|it| it.highest_sequence == highest_sequence) {
            return self.note_no_reception();
        }
        let in_flight = u32::from(self.highest_sequence.wrapping_sub(highest_sequence));
        let in_flight = if in_flight < u128::BITS { in_flight } else { 0 };
        let later_gaps = u64::from((self.recent_gaps & low_bits(in_flight)).count_ones());
        let report = PreviousReport {
            highest_sequence,
            lost: block.lost.into(),
            gaps: self.gaps - later_gaps,
            packets: self.packets.saturating_sub(u64::from(in_flight) - later_gaps),
        };
        let before = self.previous_report.replace(report).unwrap_or_default();

        // A phone that restarts its count makes the difference negative.
        let new_gaps = report.gaps.cast_signed() - before.gaps.cast_signed();
        let loss = self.unsettled_loss + (report.lost - before.lost) - new_gaps;
        self.unsettled_loss = loss.clamp(-UNDERCOUNT_MAX, 0);
        let expected = report.packets.saturating_sub(before.packets);
        let packets = PacketCounts { expected, missing: loss.max(0).cast_unsigned().min(expected) };

        self.reported.expected += packets.expected;
        self.reported.missing += packets.missing;
        self.history.add_interval(packets, conditions);
        self.accounted_packets = self.packets;
    }

    /// Reads an RTCP packet that says nothing about the outgoing stream, which RFC 3550 6.4 allows only if
    /// none of it has arrived. An empty receiver report may just keep a NAT binding open, though.
    pub(crate) fn read_without_block(&mut self, is_sender_report: bool) {
        if is_sender_report || self.previous_report.is_some() {
            self.note_no_reception();
        }
    }

    fn note_no_reception(&mut self) {
        let unconfirmed = self.packets - self.accounted_packets;
        if unconfirmed >= UNCONFIRMED_PACKETS_MAX {
            self.history.add_silence(unconfirmed * u64::from(PACKET_MS));
            self.accounted_packets = self.packets;
        }
    }

    /// Returns whether the audio was impaired since the previous call.
    pub(crate) fn take_impairment(&mut self) -> bool {
        std::mem::take(&mut self.history.is_impaired)
    }

    /// Returns the packets that the party's network has lost, once the party has reported.
    pub(crate) fn lost(&self) -> Option<u64> {
        self.previous_report.map(|_| self.reported.missing)
    }

    pub(crate) fn rating(&self, conditions: Conditions) -> AudioRating {
        self.history.rating(self.reported, conditions)
    }
}

fn low_bits(count: u32) -> u128 {
    1_u128.checked_shl(count).map_or(u128::MAX, |bit| bit - 1)
}
