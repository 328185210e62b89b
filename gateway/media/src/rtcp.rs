//! Parses and writes RTCP packets (RFC 3550 6). Parsing checks every bound; nothing here allocates
//! or keeps state.

/// The size of the longest compound packet that we write: a sender report with one block, a CNAME
/// and a BYE.
pub const COMPOUND_BYTES_MAX: usize = 88;
/// The length in octets of the random RTCP canonical name (CNAME) that the gateway sends.
pub const CNAME_BYTES: usize = 16;

const SENDER_REPORT: u8 = 200;
const RECEIVER_REPORT: u8 = 201;
const SOURCE_DESCRIPTION: u8 = 202;
const BYE: u8 = 203;
const CNAME: u8 = 1;

const SENDER_BYTES: usize = 20;
const BLOCK_BYTES: usize = 24;

/// The sender information of an RTCP sender report (RFC 3550 6.4.1).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RtcpSenderInfo {
    /// The sender's wall-clock time in NTP format.
    pub ntp: u64,
    /// The RTP timestamp that corresponds to `ntp`.
    pub timestamp: u32,
    /// The number of packets sent since the stream began.
    pub packets: u32,
    /// The number of payload octets sent since the stream began.
    pub octets: u32,
}

/// An RTCP report block, which describes a received stream (RFC 3550 6.4.1).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RtcpReportBlock {
    /// The SSRC of the stream that the block describes.
    pub ssrc: u32,
    /// The fraction of packets lost since the last report, in units of 1/256.
    pub fraction_lost: u8,
    /// The cumulative number of lost packets, which duplicates can make negative. The wire format
    /// has 24 bits.
    pub lost: i32,
    /// The highest sequence number received, with the cycle count in the upper 16 bits.
    pub highest: u32,
    /// The interarrival jitter in RTP timestamp units.
    pub jitter: u32,
    /// The middle 32 bits of the last sender report's `ntp` (LSR), or 0 if there was none.
    pub last_sender: u32,
    /// The delay since the last sender report (DLSR), in units of 1/65,536 second.
    pub delay: u32,
}

/// One item parsed from a compound RTCP packet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ParsedRtcpItem {
    /// The sender information from an RTCP sender report, which describes the stream that the
    /// report's author sends.
    SenderReport(RtcpSenderInfo),
    /// An RTCP report block, which describes a stream that the report's author receives.
    ReceptionReport(RtcpReportBlock),
}

/// The contents of a compound RTCP packet to write.
#[derive(Clone, Copy, Debug)]
pub struct RtcpCompoundPacket {
    /// The SSRC that identifies the author of this RTCP packet. It equals the SSRC of the author's
    /// outgoing RTP stream.
    pub ssrc: u32,
    /// The sender information, if RTP has been sent since the last RTCP report.
    pub sender: Option<RtcpSenderInfo>,
    /// The report block, if RTP has been received since the last RTCP report.
    pub block: Option<RtcpReportBlock>,
    /// The canonical name, which links the streams of one participant.
    pub cname: [u8; CNAME_BYTES],
    /// Whether to append an RTCP BYE packet, because the RTP session is ending.
    pub bye: bool,
}

/// Calls `each` for every item of a compound RTCP packet, in order. Stops and returns false at the
/// first invalid length.
pub fn read(mut bytes: &[u8], mut each: impl FnMut(ParsedRtcpItem)) -> bool {
    while let Some(([flags, kind, high, low], rest)) = bytes.split_first_chunk::<4>() {
        let length = usize::from(u16::from_be_bytes([*high, *low])) * 4;
        let Some(packet) = rest.get(..length).filter(|_| flags >> 6 == 2) else { return false };
        bytes = rest.get(length..).unwrap_or_default();
        let blocks = match *kind {
            SENDER_REPORT => {
                let Some(sender) = packet.get(4..4 + SENDER_BYTES) else { return false };
                each(ParsedRtcpItem::SenderReport(read_sender(sender)));
                packet.get(4 + SENDER_BYTES..)
            }
            RECEIVER_REPORT => packet.get(4..),
            // Packets of unknown types are skipped (RFC 3550 6.1).
            _ => continue,
        };
        let count = usize::from(flags & 0x1F);
        let Some(blocks) = blocks.and_then(|blocks| blocks.get(..count * BLOCK_BYTES)) else {
            return false;
        };
        blocks
            .as_chunks::<BLOCK_BYTES>()
            .0
            .iter()
            .for_each(|block| each(ParsedRtcpItem::ReceptionReport(read_block(block))));
    }
    bytes.is_empty()
}

/// Returns the 32-bit word at an index, or 0 if the index is out of range.
fn word(bytes: &[u8], position: usize) -> u32 {
    let word = bytes.get(position * 4..).and_then(|rest| rest.first_chunk::<4>());
    word.map_or(0, |word| u32::from_be_bytes(*word))
}

fn read_sender(bytes: &[u8]) -> RtcpSenderInfo {
    RtcpSenderInfo {
        ntp: u64::from(word(bytes, 0)) << 32 | u64::from(word(bytes, 1)),
        timestamp: word(bytes, 2),
        packets: word(bytes, 3),
        octets: word(bytes, 4),
    }
}

fn read_block(bytes: &[u8]) -> RtcpReportBlock {
    let losses = word(bytes, 1);
    RtcpReportBlock {
        ssrc: word(bytes, 0),
        fraction_lost: (losses >> 24) as u8,
        // The cumulative number of lost packets is a signed 24-bit value, so sign-extend it.
        lost: (losses << 8) as i32 >> 8,
        highest: word(bytes, 2),
        jitter: word(bytes, 3),
        last_sender: word(bytes, 4),
        delay: word(bytes, 5),
    }
}

impl RtcpCompoundPacket {
    /// Writes the compound packet and returns its length in octets.
    ///
    /// RFC 3550 6.1: "Each RTCP packet ... MUST be sent in a compound packet of at least two
    /// individual packets". A report comes first, even if it is empty, followed by the CNAME.
    pub fn write(&self, out: &mut [u8; COMPOUND_BYTES_MAX]) -> usize {
        let mut writer = RtcpWriter { out, length: 0 };
        let kind = if self.sender.is_some() { SENDER_REPORT } else { RECEIVER_REPORT };
        let body =
            4 + self.sender.map_or(0, |_| SENDER_BYTES) + self.block.map_or(0, |_| BLOCK_BYTES);
        writer.begin(u8::from(self.block.is_some()), kind, body);
        writer.word(self.ssrc);
        if let Some(sender) = self.sender {
            writer.words([
                (sender.ntp >> 32) as u32,
                sender.ntp as u32,
                sender.timestamp,
                sender.packets,
            ]);
            writer.word(sender.octets);
        }
        if let Some(block) = self.block {
            let lost = block.lost.clamp(-0x80_0000, 0x7F_FFFF) as u32 & 0xFF_FFFF;
            writer.words([
                block.ssrc,
                u32::from(block.fraction_lost) << 24 | lost,
                block.highest,
                block.jitter,
            ]);
            writer.words([block.last_sender, block.delay]);
        }
        // Write the SDES packet with the CNAME. Two zero octets terminate the item list and pad it
        // to a 32-bit boundary.
        writer.begin(1, SOURCE_DESCRIPTION, 4 + 2 + CNAME_BYTES + 2);
        writer.word(self.ssrc);
        writer.octets(&[CNAME, CNAME_BYTES as u8]);
        writer.octets(&self.cname);
        writer.octets(&[0, 0]);
        if self.bye {
            writer.begin(1, BYE, 4);
            writer.word(self.ssrc);
        }
        writer.length
    }
}

struct RtcpWriter<'a> {
    out: &'a mut [u8; COMPOUND_BYTES_MAX],
    length: usize,
}

impl RtcpWriter<'_> {
    fn begin(&mut self, count: u8, kind: u8, body_bytes: usize) {
        self.octets(&[0x80 | count, kind, 0, (body_bytes / 4) as u8]);
    }

    fn words<const N: usize>(&mut self, words: [u32; N]) {
        words.into_iter().for_each(|word| self.word(word));
    }

    fn word(&mut self, word: u32) {
        self.octets(&word.to_be_bytes());
    }

    fn octets(&mut self, octets: &[u8]) {
        let end = self.length + octets.len();
        if let Some(position) = self.out.get_mut(self.length..end) {
            position.copy_from_slice(octets);
            self.length = end;
        }
    }
}

#[cfg(test)]
mod tests {
    use sipx_rtp::Rtcp;

    use super::*;

    const SENDER: RtcpSenderInfo =
        RtcpSenderInfo { ntp: 0x0102_0304_0506_0708, timestamp: 9, packets: 10, octets: 1_600 };
    const BLOCK: RtcpReportBlock = RtcpReportBlock {
        ssrc: 7,
        fraction_lost: 12,
        lost: -3,
        highest: 0x1_0005,
        jitter: 16,
        last_sender: 0x0304_0506,
        delay: 65_536,
    };

    fn written(
        sender: Option<RtcpSenderInfo>,
        block: Option<RtcpReportBlock>,
        bye: bool,
    ) -> Vec<u8> {
        let mut out = [0; COMPOUND_BYTES_MAX];
        let length =
            RtcpCompoundPacket { ssrc: 5, sender, block, cname: *b"0123456789abcdef", bye }
                .write(&mut out);
        out[..length].to_vec()
    }

    #[test]
    fn written_packet_round_trips() {
        for (sender, block, bye) in [
            (None, None, false),
            (Some(SENDER), None, false),
            (None, Some(BLOCK), true),
            (Some(SENDER), Some(BLOCK), true),
        ] {
            let bytes = written(sender, block, bye);
            assert!(crate::rtp::is_rtcp(&bytes) && bytes.len().is_multiple_of(4));
            let mut reports = Vec::new();
            assert!(read(&bytes, |report| reports.push(report)));
            let expected: Vec<ParsedRtcpItem> = sender
                .map(ParsedRtcpItem::SenderReport)
                .into_iter()
                .chain(block.map(ParsedRtcpItem::ReceptionReport))
                .collect();
            assert_eq!(reports, expected);
        }
        assert_eq!(written(Some(SENDER), Some(BLOCK), true).len(), COMPOUND_BYTES_MAX);
    }

    #[test]
    fn another_implementation_parses_our_packets() {
        let bytes = written(Some(SENDER), Some(BLOCK), true);
        let packets = Rtcp::decode_compound(&bytes.into()).expect("the compound packet is valid");
        let [Rtcp::Sender(report), Rtcp::Sdes(description), Rtcp::Other { packet_type: BYE, .. }] =
            &packets[..]
        else {
            panic!("{packets:?}")
        };
        assert_eq!((report.ssrc, report.packet_count, report.octet_count), (5, 10, 1_600));
        assert_eq!((report.reports[0].cumulative_lost, report.reports[0].jitter), (-3, 16));
        assert_eq!(description.chunks[0].items[0].value, b"0123456789abcdef"[..]);
    }

    #[test]
    fn parsing_stops_at_an_invalid_length() {
        let bytes = written(Some(SENDER), Some(BLOCK), false);
        for length in (0..bytes.len()).filter(|length| !length.is_multiple_of(4)) {
            assert!(!read(&bytes[..length], |_| {}), "{length}");
        }
        let mut more_blocks = bytes;
        more_blocks[0] |= 0x1F;
        assert!(!read(&more_blocks, |report| assert!(matches!(
            report,
            ParsedRtcpItem::SenderReport(_)
        ))));
    }

    #[test]
    fn garbage_never_panics() {
        let mut rng = fastrand::Rng::with_seed(3);
        let mut buffer = [0u8; 128];
        for _ in 0..200_000 {
            let length = rng.usize(..=buffer.len());
            rng.fill(&mut buffer);
            buffer[..4].copy_from_slice(&[0x80 | rng.u8(..4), rng.u8(199..206), 0, rng.u8(..40)]);
            read(&buffer[..length], |_| {});
        }
    }
}
