//! The RTCP session of one leg (RFC 3550 6): schedules and writes our reports and reads the remote
//! party's, and keeps the leg's statistics. The caller supplies the time.

use crate::media_interface::{Codec, QualityReport, SilenceSuppression};
use crate::quality::{Conditions, IncomingQuality, OutgoingQuality};
use crate::reception_stats::RtpReceptionStats;
use crate::rtcp::{
    self, CNAME_BYTES, COMPOUND_BYTES_MAX, ParsedRtcpItem, RtcpCompoundPacket, RtcpReportBlock,
    RtcpSenderInfo,
};
use crate::rtp::RtpHeader;

/// The mean interval between RTCP reports, which is the minimum that RFC 3550 6.2 recommends.
const REPORT_INTERVAL_MS: u64 = 5_000;
/// A call leg counts as having carried audio once it has sent and received this many RTP packets in
/// total.
const PACKETS_MIN: u64 = 5;
/// The seconds between the NTP epoch (1900) and the Unix epoch (1970).
const NTP_UNIX_OFFSET_SECONDS: u64 = 2_208_988_800;
/// The longest plausible round-trip time. A longer measurement indicates a clock error and is
/// ignored.
const ROUND_TRIP_MS_MAX: u32 = 60_000;
/// How many packets a sender report may count that have not arrived yet.
const IN_FLIGHT_PACKETS_MAX: u64 = 25;
/// About 1 % in the units of a report block.
const LOSSY_FRACTION_MIN: u8 = 3;

/// The RTCP state of one leg.
#[derive(Clone, Copy, Debug)]
pub(crate) struct RtcpSession {
    cname: [u8; CNAME_BYTES],
    rng_state: u32,
    next_ms: u64,
    /// The statistics of the incoming stream.
    reception: RtpReceptionStats,
    sent: RtpSentCounts,
    /// The number of packets sent at the time of the last report.
    packets_at_last_report: u32,
    has_reported: bool,
    /// The timestamp of the remote party's last RTCP sender report (the middle 32 bits of its NTP
    /// time) and the time at which it arrived. They supply the LSR and DLSR fields of the gateway's
    /// next report.
    last_sender: Option<(u32, u64)>,
    remote_report: Option<RemoteRtcpReport>,
    /// The packet count in the remote party's last sender report, and the packets received until then.
    last_sender_counts: Option<(u32, u64)>,
    /// See [`RtcpSession::last_sign_of_life_ms`].
    sign_of_life_ms: Option<u64>,
    pub(crate) incoming: IncomingQuality,
    outgoing: OutgoingQuality,
}

/// The packet and octet counts of the outgoing stream.
#[derive(Clone, Copy, Debug, Default)]
struct RtpSentCounts {
    packets: u32,
    octets: u32,
}

/// The statistics that the remote party reported about the outgoing stream.
#[derive(Clone, Copy, Debug)]
struct RemoteRtcpReport {
    /// The share of lost packets in 1/256. It rises at once, and halves with each better report.
    recent_loss: u8,
    jitter: u32,
    round_trip_ms: Option<u32>,
}

/// One instant, expressed both on the media plane's monotonic clock and as Unix time.
#[derive(Clone, Copy, Debug)]
pub(crate) struct MediaClockReading {
    /// Milliseconds since the media plane started.
    pub(crate) now_ms: u64,
    /// Milliseconds since the Unix epoch.
    pub(crate) unix_ms: u64,
}

impl MediaClockReading {
    fn ntp(self) -> u64 {
        let seconds = self.unix_ms / 1_000 + NTP_UNIX_OFFSET_SECONDS;
        (seconds << 32) + ((self.unix_ms % 1_000) << 32) / 1_000
    }

    /// Returns "the middle 32 bits" of the NTP time (RFC 3550 4), in units of 1/65,536 second.
    fn ntp_middle(self) -> u32 {
        (self.ntp() >> 16) as u32
    }
}

impl RtcpSession {
    /// Creates a session with an anonymous CNAME that lasts as long as the leg: 96 random bits in
    /// Base64 (RFC 7022 4.2).
    pub(crate) fn new(seed: [u8; 12]) -> RtcpSession {
        const LETTERS: &[u8; 64] =
            b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
        let bits = seed.iter().fold(0u128, |bits, octet| bits << 8 | u128::from(*octet));
        RtcpSession {
            cname: std::array::from_fn(|index| LETTERS[(bits >> (6 * index)) as usize & 63]),
            rng_state: (bits as u32) | 1,
            next_ms: 0,
            reception: RtpReceptionStats::default(),
            sent: RtpSentCounts::default(),
            packets_at_last_report: 0,
            has_reported: false,
            last_sender: None,
            remote_report: None,
            last_sender_counts: None,
            sign_of_life_ms: None,
            incoming: IncomingQuality::default(),
            outgoing: OutgoingQuality::default(),
        }
    }

    /// Counts a sent RTP packet.
    pub(crate) fn sent(&mut self, sequence: u16, payload_bytes: usize) {
        self.outgoing.send(sequence);
        self.sent.packets = self.sent.packets.wrapping_add(1);
        self.sent.octets = self.sent.octets.wrapping_add(payload_bytes as u32);
    }

    /// Returns the number of RTP packets sent so far.
    pub(crate) fn packets_sent(&self) -> u32 {
        self.sent.packets
    }

    /// Counts a received RTP packet. See [`RtpReceptionStats::record_packet`].
    pub(crate) fn record_received(&mut self, header: RtpHeader, arrival: Option<u32>) {
        self.reception.record_packet(header, arrival);
    }

    /// Returns whether an RTCP report is due and, if so, schedules the next one. Each interval is
    /// randomized to between 0.5 and 1.5 times the mean, and the first is halved (RFC 3550 6.2).
    pub(crate) fn is_due(&mut self, now_ms: u64) -> bool {
        if now_ms < self.next_ms {
            return false;
        }
        let is_first = self.next_ms == 0;
        self.rng_state ^= self.rng_state << 13;
        self.rng_state ^= self.rng_state >> 17;
        self.rng_state ^= self.rng_state << 5;
        let wait_ms = REPORT_INTERVAL_MS / 2 + u64::from(self.rng_state) % REPORT_INTERVAL_MS;
        self.next_ms = now_ms + if is_first { wait_ms / 2 } else { wait_ms };
        !is_first
    }

    /// Returns true if the leg has exchanged real audio, and not just the few RTP packets that open
    /// a NAT binding.
    pub(crate) fn carried_audio(&self) -> bool {
        u64::from(self.sent.packets) + self.reception.totals().0 >= PACKETS_MIN
    }

    /// Writes an RTCP report to `out` and returns its length. `ssrc` and `timestamp` describe the
    /// outgoing RTP stream, and `bye` appends an RTCP BYE.
    ///
    /// Returns `None` for a BYE on a leg that has carried no audio and sent no report, because RFC
    /// 3550 6.3.7 forbids it.
    pub(crate) fn write(
        &mut self,
        clock: MediaClockReading,
        (ssrc, timestamp): (u32, u32),
        bye: bool,
        out: &mut [u8; COMPOUND_BYTES_MAX],
    ) -> Option<usize> {
        if bye && !self.has_reported && !self.carried_audio() {
            return None;
        }
        let RtpSentCounts { packets, octets } = self.sent;
        let has_sent = packets != std::mem::replace(&mut self.packets_at_last_report, packets);
        self.has_reported = true;
        let sender =
            has_sent.then(|| RtcpSenderInfo { ntp: clock.ntp(), timestamp, packets, octets });
        let block = self.reception.report().map(|block| match self.last_sender {
            Some((last_sender, received_ms)) => {
                let delay = (clock.now_ms.saturating_sub(received_ms) * 65_536 / 1_000) as u32;
                RtcpReportBlock { last_sender, delay, ..block }
            }
            None => block,
        });
        Some(RtcpCompoundPacket { ssrc, sender, block, cname: self.cname, bye }.write(out))
    }

    /// Reads an RTCP packet from the remote party, ignoring report blocks about other streams.
    pub(crate) fn read(
        &mut self,
        clock: MediaClockReading,
        (ssrc, codec): (u32, Codec),
        compound: &[u8],
    ) -> bool {
        let mut sender = None;
        let mut block = None;
        let is_valid = rtcp::read(compound, |report| match report {
            ParsedRtcpItem::SenderReport(info) => sender = Some(info),
            ParsedRtcpItem::ReceptionReport(it) if it.ssrc == ssrc => block = Some(it),
            ParsedRtcpItem::ReceptionReport(_) => {}
        });
        if !is_valid {
            return false;
        }

        let mut is_audio_lost = false;
        if let Some(sender) = sender {
            self.last_sender = Some(((sender.ntp >> 16) as u32, clock.now_ms));
            let received = self.reception.totals().0;
            let before = self.last_sender_counts.replace((sender.packets, received));
            if let Some((sent_before, received_before)) = before {
                let sent = u64::from(sender.packets.wrapping_sub(sent_before));
                let arrived = received - received_before;
                is_audio_lost =
                    sent > arrived + IN_FLIGHT_PACKETS_MAX || (sent > 0 && arrived == 0);
            }
        }
        if !is_audio_lost {
            self.sign_of_life_ms = Some(clock.now_ms);
        }

        match block {
            Some(block) => {
                self.read_block(clock, block);
                self.outgoing.read_block(&block, self.conditions(clock, codec));
            }
            None => self.outgoing.read_without_block(sender.is_some()),
        }
        true
    }

    /// Returns when RTCP last showed that the remote party is there. A report of packets that have
    /// not arrived does not count, because that party is not muted.
    pub(crate) const fn last_sign_of_life_ms(&self) -> Option<u64> {
        self.sign_of_life_ms
    }

    /// Notes that the remote party has been sending RTCP to another gateway until now.
    pub(crate) const fn resume(&mut self, now_ms: u64) {
        self.sign_of_life_ms = Some(now_ms);
    }

    fn read_block(&mut self, clock: MediaClockReading, block: RtcpReportBlock) {
        // The round-trip time is the report's arrival time minus its LSR and DLSR fields (RFC 3550
        // 6.4.1). Millisecond rounding can make it slightly negative.
        let round_trip =
            clock.ntp_middle().wrapping_sub(block.last_sender).wrapping_sub(block.delay) as i32;
        let round_trip_ms = (i64::from(round_trip.max(0)) * 1_000 / 65_536) as u32;
        let is_known =
            block.last_sender != 0 && round_trip > -66 && round_trip_ms <= ROUND_TRIP_MS_MAX;
        self.remote_report = Some(RemoteRtcpReport {
            recent_loss: block.fraction_lost.max(self.recent_loss() / 2),
            jitter: block.jitter,
            round_trip_ms: is_known
                .then_some(round_trip_ms)
                .or(self.remote_report.and_then(|before| before.round_trip_ms)),
        });
    }

    /// Returns true if the remote party reports so much loss that forward error correction is worth
    /// its share of the bit rate.
    pub(crate) fn is_outgoing_stream_lossy(&self) -> bool {
        self.recent_loss() >= LOSSY_FRACTION_MIN
    }

    fn recent_loss(&self) -> u8 {
        self.remote_report.map_or(0, |report| report.recent_loss)
    }

    /// Rates the incoming audio if an interval is over.
    pub(crate) fn end_due_interval(&mut self, clock: MediaClockReading, codec: Codec) {
        if self.incoming.is_interval_over(clock.now_ms) {
            let conditions = self.conditions(clock, codec);
            self.incoming.end_interval(clock.now_ms, self.reception.totals(), conditions);
        }
    }

    /// Returns whether either direction was impaired since the previous call.
    pub(crate) fn take_impairment(&mut self) -> bool {
        self.incoming.take_impairment() | self.outgoing.take_impairment()
    }

    /// Returns the statistics of the leg, except its duration.
    pub(crate) fn quality(&self, clock: MediaClockReading, codec: Codec) -> QualityReport {
        let totals @ (packets_received, packets_lost) = self.reception.totals();
        let conditions = self.conditions(clock, codec);
        let to_ms = |jitter| jitter / codec.units_per_ms();
        QualityReport {
            silence_suppression: SilenceSuppression::Unseen,
            packets_received,
            packets_lost,
            jitter_ms: self.reception.jitter().map(to_ms),
            packets_sent: self.sent.packets.into(),
            remote_packets_lost: self.outgoing.lost(),
            remote_jitter_ms: self.remote_report.map(|reported| to_ms(reported.jitter)),
            round_trip_ms: self.remote_report.and_then(|reported| reported.round_trip_ms),
            packets_late: self.incoming.late(),
            received: self.incoming.rating(totals, conditions),
            sent: self.outgoing.rating(conditions),
            codec: Some(codec),
            measured_ms: 0,
        }
    }

    fn conditions(&self, clock: MediaClockReading, codec: Codec) -> Conditions {
        let round_trip_ms = self.remote_report.and_then(|it| it.round_trip_ms).unwrap_or(0);
        Conditions { codec, round_trip_ms, unix_ms: clock.unix_ms }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const OURS: u32 = 5;
    const THEIRS: u32 = 6;

    fn at(now_ms: u64) -> MediaClockReading {
        MediaClockReading { now_ms, unix_ms: 1_800_000_000_000 + now_ms }
    }

    fn packet(ssrc: u32, index: u16) -> RtpHeader {
        RtpHeader {
            marker: false,
            payload_type: 0,
            sequence: index,
            timestamp: u32::from(index) * 160,
            ssrc,
        }
    }

    #[test]
    fn report_interval_is_randomized_around_five_seconds() {
        let mut gaps = Vec::new();
        for seed in 0..200 {
            let mut reports = RtcpSession::new([seed; 12]);
            let due: Vec<u64> =
                (0..60_000).step_by(100).filter(|now_ms| reports.is_due(*now_ms)).collect();
            assert!((1_200..=4_000).contains(&due[0]), "{due:?}");
            gaps.extend(due.windows(2).map(|pair| pair[1] - pair[0]));
        }
        assert!(gaps.iter().all(|gap| (2_500..=7_600).contains(gap)), "{gaps:?}");
        let mean = gaps.iter().sum::<u64>() / gaps.len() as u64;
        assert!((4_500..=5_500).contains(&mean), "{mean}");
    }

    #[test]
    fn reports_yield_round_trip_time_and_remote_loss() {
        let (mut local, mut remote) = (RtcpSession::new([1; 12]), RtcpSession::new([2; 12]));
        let mut out = [0; COMPOUND_BYTES_MAX];
        for index in 0..100 {
            local.sent(index, 160);
            if index % 10 != 5 {
                remote.record_received(
                    packet(OURS, index),
                    Some(u32::from(index) * 160 + u32::from(index % 2) * 80),
                );
            }
        }
        // Simulate a network delay of 40 ms in each direction and a remote party that sends its
        // report 700 ms after receiving ours.
        let length = local
            .write(at(1_000), (OURS, 8_000), false, &mut out)
            .expect("an RTCP report should be produced");
        assert!(remote.read(at(1_040), (THEIRS, Codec::Pcma), &out[..length]));
        let length = remote
            .write(at(1_740), (THEIRS, 0), false, &mut out)
            .expect("an RTCP report should be produced");
        assert!(local.read(at(1_780), (OURS, Codec::Pcma), &out[..length]));
        let quality = local.quality(at(1_780), Codec::Pcma);
        assert!(
            (79..=81)
                .contains(&quality.round_trip_ms.expect("the round-trip time should be measured")),
            "{quality:?}"
        );
        assert_eq!((quality.packets_sent, quality.remote_packets_lost), (100, Some(10)));
        assert!(
            (8..=10).contains(
                &quality.remote_jitter_ms.expect("the round-trip time should be measured")
            ),
            "{quality:?}"
        );
        assert_eq!((quality.packets_received, quality.jitter_ms), (0, None));
        // A report about another stream is ignored.
        let mut other = RtcpSession::new([3; 12]);
        assert!(other.read(at(1_780), (99, Codec::Pcma), &out[..length]));
        assert_eq!(other.quality(at(1_780), Codec::Pcma).remote_packets_lost, None);
    }

    #[test]
    fn report_of_packets_that_never_arrived_is_no_sign_of_life() {
        let (mut local, mut remote) = (RtcpSession::new([1; 12]), RtcpSession::new([2; 12]));
        let mut report_at = |now_ms, is_sending| {
            if is_sending {
                remote.sent((now_ms / 5_000) as u16, 160);
            }
            let mut out = [0; COMPOUND_BYTES_MAX];
            let length = remote.write(at(now_ms), (THEIRS, 0), false, &mut out).expect("a report");
            assert!(local.read(at(now_ms), (OURS, Codec::Pcma), &out[..length]));
            local.last_sign_of_life_ms()
        };
        assert_eq!(report_at(5_000, true), Some(5_000));
        assert_eq!(report_at(10_000, true), Some(5_000));
        assert_eq!(report_at(15_000, false), Some(15_000), "a muted phone reports no new packets");
    }

    #[test]
    fn inactive_leg_sends_no_bye() {
        let mut out = [0; COMPOUND_BYTES_MAX];
        assert_eq!(RtcpSession::new([1; 12]).write(at(0), (OURS, 0), true, &mut out), None);
    }
}
