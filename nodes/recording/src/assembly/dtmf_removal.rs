//! Finds the in-band DTMF tones in one leg's audio, so that they can be silenced.
//!
//! A tone may be a digit of a card number, so this is stricter than detecting key presses. One window
//! of 20 ms is enough, and quiet audio is amplified first. The removal then extends in both directions
//! for as long as the digit's frequencies are heard, across lost packets, and by a margin.

use std::collections::VecDeque;

use media::decoding::{BLOCK_SAMPLES, BlockSpectrum, Digit, recognise};

use super::time_ranges::TimeRanges;
use super::{ms_to_samples, power};

/// The length of a block in samples of the recording. The analysis uses half that sample rate.
const BLOCK_LENGTH: i64 = 2 * BLOCK_SAMPLES as i64;
/// What is silenced before and after a tone, for its edges and for the ringing of codecs.
const MARGIN_BEFORE: i64 = ms_to_samples(30);
const MARGIN_AFTER: i64 = ms_to_samples(50);
/// The longest interruption after which a tone can continue.
const INTERRUPTION_MAX: i64 = ms_to_samples(100);
/// The most blocks before the recognised window that can belong to the tone.
const HISTORY_BLOCKS: usize = 30;
/// Audio with less power is amplified by `QUIET_GAIN`, which finds tones down to about -57 dBm0.
const QUIET_POWER: f32 = 1_000.0 * 1_000.0;
const QUIET_GAIN: i16 = 8;

#[derive(Default)]
pub(super) struct ToneFinder {
    /// The samples that do not fill a block yet, and the position of the first.
    pending: Vec<i16>,
    position: i64,
    history: VecDeque<Block>,
    tone: Option<Tone>,
}

struct Block {
    position: i64,
    samples: [i16; BLOCK_SAMPLES],
    gain: i16,
    spectrum: BlockSpectrum,
}

struct Tone {
    digit: Digit,
    /// The energy of the digit's frequencies in the block in which it was recognised.
    energy: f32,
    /// The end of the latest block in which it was heard.
    end: i64,
}

impl ToneFinder {
    /// Examines one packet's audio, and adds the periods that must be silenced to `muted`.
    pub(super) fn push(&mut self, position: i64, audio: &[i16], muted: &mut TimeRanges) {
        if position != self.position + self.pending.len() as i64 {
            self.pending.clear();
            self.position = position;
        }
        let mut pending = std::mem::take(&mut self.pending);
        pending.extend_from_slice(audio);
        let (blocks, rest) = pending.as_chunks::<{ BLOCK_LENGTH as usize }>();
        for block in blocks {
            self.examine(Block::new(self.position, block), muted);
            self.position += BLOCK_LENGTH;
        }
        pending.drain(..pending.len() - rest.len());
        self.pending = pending;
    }

    fn examine(&mut self, block: Block, muted: &mut TimeRanges) {
        let end = block.position + BLOCK_LENGTH;
        self.tone.take_if(|tone| (block.position - tone.end).abs() > INTERRUPTION_MAX);
        if let Some(tone) = self.tone.as_mut().filter(|tone| block.holds(tone)) {
            muted.insert(tone.end.min(block.position) - MARGIN_BEFORE..end + MARGIN_AFTER);
            tone.end = end;
        }
        if let Some(digit) = self.recognise_new_digit(&block) {
            let tone = Tone { digit, energy: block.energy_of(digit), end };
            let mut start = block.position - BLOCK_LENGTH;
            for earlier in self.history.iter().rev().filter(|earlier| earlier.holds(&tone)) {
                if start - (earlier.position + BLOCK_LENGTH) <= INTERRUPTION_MAX {
                    start = start.min(earlier.position);
                }
            }
            muted.insert(start - MARGIN_BEFORE..end + MARGIN_AFTER);
            self.tone = Some(tone);
        }
        if self.history.len() == HISTORY_BLOCKS {
            self.history.pop_front();
        }
        self.history.push_back(block);
    }

    /// Returns the digit that fills this block and the previous one, unless it is the current tone.
    fn recognise_new_digit(&self, block: &Block) -> Option<Digit> {
        let likely = block.spectrum.likely_digit()?;
        let previous = self.history.back()?;
        if self.tone.as_ref().is_some_and(|tone| tone.digit == likely)
            || previous.position + BLOCK_LENGTH != block.position
        {
            return None;
        }
        let gain = block.gain.min(previous.gain);
        let window = [previous, block].map(|block| amplified(&block.samples, gain));
        recognise(window.as_flattened().first_chunk()?, likely)
    }
}

impl Block {
    fn new(position: i64, audio: &[i16; BLOCK_LENGTH as usize]) -> Block {
        let mean = |n: usize| (i32::from(audio[2 * n]) + i32::from(audio[2 * n + 1])) / 2;
        let samples = std::array::from_fn(|n| mean(n) as i16);
        let gain = if power(&samples) < QUIET_POWER { QUIET_GAIN } else { 1 };
        Block { position, samples, gain, spectrum: BlockSpectrum::of(&amplified(&samples, gain)) }
    }

    fn energy_of(&self, digit: Digit) -> f32 {
        self.spectrum.energy_of(digit) / f32::from(self.gain).powi(2)
    }

    /// Returns whether the block is mostly the tone, or has it at its full level beneath other audio.
    fn holds(&self, tone: &Tone) -> bool {
        let is_at_full_level = self.energy_of(tone.digit) > 0.5 * tone.energy;
        let share_min = if is_at_full_level { 0.15 } else { 0.5 };
        self.spectrum.energy_of(tone.digit) > share_min * self.spectrum.energy
    }
}

fn amplified(samples: &[i16; BLOCK_SAMPLES], gain: i16) -> [i16; BLOCK_SAMPLES] {
    samples.map(|sample| sample.saturating_mul(gain))
}
