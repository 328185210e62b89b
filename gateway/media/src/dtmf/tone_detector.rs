//! Detects in-band DTMF key presses in a stream of RTP audio packets.
//!
//! The audio is examined in blocks of 10 ms. A key press starts when two overlapping windows of
//! 20 ms both hold the digit, which any tone of 40 ms achieves and no tone of 23 ms does. It ends
//! after three blocks without the digit, so a pause of 40 ms separates two key presses and a
//! dropout of 10 ms does not (ITU-T Q.24).

use super::tone_analysis::{BLOCK_SAMPLES, BlockSpectrum, WINDOW_SAMPLES, recognise};
use super::{Digit, KeyPress};
use crate::rtp::RtpHeader;

/// The number of blocks without the digit that end a key press.
const PAUSE_BLOCKS: u32 = 3;
/// The number of consecutive lost blocks that a key press can outlast.
const LOST_BLOCKS_MAX: u32 = 8;
/// A key press continues while its frequencies keep this share of their initial energy, and make up
/// this share of the block's energy.
const HELD_SHARE_MIN: f32 = 0.15;
/// The number of packets that may wait for a delayed packet.
const WAITING_PACKETS_MAX: usize = 2;
/// A packet whose sequence number is further behind than this has restarted the stream.
const MISORDER_MAX: i16 = 100;

/// Detects the key presses in one leg's audio.
#[derive(Debug)]
pub(super) struct ToneDetector {
    /// The header that the next packet is expected to have.
    expected: Option<RtpHeader>,
    /// The packets that have overtaken the expected one, in order.
    waiting: Vec<(RtpHeader, Vec<i16>)>,
    /// The previous block and the current one, of which `filled` samples have arrived.
    window: [[i16; BLOCK_SAMPLES]; 2],
    filled: usize,
    /// True if the previous block looked like a digit.
    follows_likely_block: bool,
    /// The digit in the previous window, if it has not become a key press yet.
    candidate: Option<Digit>,
    held: Option<HeldKey>,
    last_id: u32,
    /// The digit that sounded during the latest packet.
    audible: Option<Digit>,
}

/// A key press in progress.
#[derive(Clone, Copy, Debug)]
struct HeldKey {
    press: KeyPress,
    /// The energy of the digit's frequencies in the block that started the key press.
    energy: f32,
    /// The numbers of blocks since the digit was last heard that arrived and that were lost.
    silent_blocks: u32,
    lost_blocks: u32,
}

impl ToneDetector {
    pub(super) fn new() -> ToneDetector {
        ToneDetector {
            expected: None,
            waiting: Vec::new(),
            window: [[0; BLOCK_SAMPLES]; 2],
            filled: 0,
            follows_likely_block: false,
            candidate: None,
            held: None,
            last_id: 0,
            audible: None,
        }
    }

    /// Processes a packet of 8 kHz audio and reports the key presses that start, continue or end.
    pub(super) fn receive(
        &mut self,
        header: RtpHeader,
        samples: &[i16],
        mut report: impl FnMut(KeyPress),
    ) {
        self.audible = self.held.map(|held| held.press.digit).or(self.candidate);
        if self.waiting.is_empty() && !self.follows_missing_packet(header) {
            return self.receive_in_order(header, samples, &mut report);
        }
        let is_earlier = |(other, _): &(RtpHeader, Vec<i16>)| {
            other.ssrc != header.ssrc || header.sequence.wrapping_sub(other.sequence) as i16 >= 0
        };
        let at = self.waiting.iter().take_while(|waiting| is_earlier(waiting)).count();
        self.waiting.insert(at, (header, samples.to_vec()));
        while let Some((next, _)) = self.waiting.first()
            && (self.waiting.len() > WAITING_PACKETS_MAX || !self.follows_missing_packet(*next))
        {
            let (header, samples) = self.waiting.remove(0);
            self.receive_in_order(header, &samples, &mut report);
        }
    }

    /// Returns the digit that sounded during the latest packet, even if it has not lasted long
    /// enough to be a key press.
    pub(super) fn audible_digit(&self) -> Option<Digit> {
        self.audible
    }

    /// Returns true if the audible digit has not been reported as a key press.
    pub(super) fn is_undecided(&self) -> bool {
        self.candidate.is_some()
    }

    /// Returns by how many sequence numbers and samples a packet is ahead of the expected one.
    fn lead_of(&self, header: RtpHeader) -> (i16, i32) {
        self.expected.filter(|expected| expected.ssrc == header.ssrc).map_or((0, 0), |expected| {
            (
                header.sequence.wrapping_sub(expected.sequence) as i16,
                header.timestamp.wrapping_sub(expected.timestamp) as i32,
            )
        })
    }

    /// Returns whether audio before this packet was lost or delayed. A gap before a marker bit or
    /// between consecutive sequence numbers is suppressed silence instead.
    fn follows_missing_packet(&self, header: RtpHeader) -> bool {
        let (packets, samples) = self.lead_of(header);
        packets > 0 && samples > 0 && !header.marker
    }

    fn receive_in_order(
        &mut self,
        header: RtpHeader,
        mut samples: &[i16],
        report: &mut impl FnMut(KeyPress),
    ) {
        let (packets, gap_samples) = self.lead_of(header);
        if (-MISORDER_MAX..0).contains(&packets) && gap_samples < 0 {
            return;
        }
        if gap_samples > 0 {
            let blocks = gap_samples.unsigned_abs() / BLOCK_SAMPLES as u32;
            self.skip_blocks(blocks, self.follows_missing_packet(header), report);
        }
        self.expected = Some(RtpHeader {
            sequence: header.sequence.wrapping_add(1),
            timestamp: header.timestamp.wrapping_add(samples.len() as u32),
            ..header
        });
        while !samples.is_empty() {
            let (part, rest) = samples.split_at(samples.len().min(BLOCK_SAMPLES - self.filled));
            self.window[1][self.filled..][..part.len()].copy_from_slice(part);
            (self.filled, samples) = (self.filled + part.len(), rest);
            if self.filled == BLOCK_SAMPLES {
                self.examine_block(report);
                (self.window[0], self.filled) = (self.window[1], 0);
            }
        }
    }

    /// Accounts for audio that was lost, or that the sender left out because it was silent.
    fn skip_blocks(&mut self, blocks: u32, is_loss: bool, report: &mut impl FnMut(KeyPress)) {
        // A gap between consecutive packets that is shorter than a pause is an inexact timestamp.
        if blocks == 0 || (!is_loss && blocks < PAUSE_BLOCKS) {
            return;
        }
        self.follows_likely_block = false;
        match &mut self.held {
            Some(held) if is_loss && held.lost_blocks + blocks <= LOST_BLOCKS_MAX => {
                held.lost_blocks += blocks;
            }
            None if is_loss && blocks <= LOST_BLOCKS_MAX => {}
            Some(_) | None => {
                self.candidate = None;
                self.release_key(report);
            }
        }
        self.filled = 0;
    }

    fn examine_block(&mut self, report: &mut impl FnMut(KeyPress)) {
        let spectrum = BlockSpectrum::of(&self.window[1]);
        let likely = spectrum.likely_digit();
        self.track_held_key(&spectrum, report);
        let follows_likely_block =
            std::mem::replace(&mut self.follows_likely_block, likely.is_some());
        let held = self.held.map(|held| held.press.digit);
        let Some(likely) = likely.filter(|likely| Some(*likely) != held) else {
            self.candidate = None;
            return;
        };
        let window = self.window.as_flattened().first_chunk::<WINDOW_SAMPLES>();
        // A candidate survives the first block after a lost packet, which has no complete window.
        let Some(window) = window.filter(|_| follows_likely_block) else { return };
        let recognised = recognise(window, likely).filter(|digit| Some(*digit) != held);
        self.audible = recognised.or(self.audible);
        match (std::mem::replace(&mut self.candidate, recognised), recognised) {
            (Some(before), Some(digit)) if before == digit => {
                self.candidate = None;
                self.release_key(report);
                self.last_id = self.last_id.wrapping_add(1);
                let (id, samples) = (self.last_id, 3 * BLOCK_SAMPLES as u32);
                let press = KeyPress { id, digit, is_new: false, samples, has_ended: false };
                let energy = spectrum.energy_of(digit);
                self.held = Some(HeldKey { press, energy, silent_blocks: 0, lost_blocks: 0 });
                report(KeyPress { is_new: true, ..press });
            }
            _ => {}
        }
    }

    /// Extends or ends the key press in progress, depending on whether the block holds its digit.
    fn track_held_key(&mut self, spectrum: &BlockSpectrum, report: &mut impl FnMut(KeyPress)) {
        let Some(held) = &mut self.held else { return };
        let energy = spectrum.energy_of(held.press.digit);
        let is_heard = energy > HELD_SHARE_MIN * held.energy.max(spectrum.energy);
        held.silent_blocks += u32::from(!is_heard);
        // Lost blocks count as part of a pause if they are next to silence.
        let missing_blocks = held.silent_blocks + held.lost_blocks;
        if held.silent_blocks > 0 && missing_blocks >= PAUSE_BLOCKS {
            self.release_key(report);
        } else if is_heard {
            let added = (missing_blocks + 1) * BLOCK_SAMPLES as u32;
            held.press.samples = held.press.samples.saturating_add(added);
            (held.silent_blocks, held.lost_blocks) = (0, 0);
            report(held.press);
        }
    }

    fn release_key(&mut self, report: &mut impl FnMut(KeyPress)) {
        if let Some(held) = self.held.take() {
            report(KeyPress { has_ended: true, ..held.press });
        }
    }
}
