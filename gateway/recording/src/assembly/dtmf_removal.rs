//! Finds the in-band DTMF tones in one leg's audio, so that they can be silenced.
//!
//! A tone may be a digit of a card number, so this is much stricter than detecting key presses. Every
//! window that resembles a digit is a candidate, together with the audio around it that has the same
//! frequencies. Speech has several candidates per minute, so they are silenced only near a window that
//! clearly is a digit.

use std::collections::VecDeque;
use std::ops::Range;

use super::dtmf_spectrum::{BLOCK_SAMPLES, Block, Digit, Resemblance, WINDOW_BLOCKS};
use super::leg_audio::LegAudio;
use super::ms_to_samples;
use super::time_ranges::TimeRanges;

/// How far the search must be ahead of the audio that is silenced.
pub(super) const SEARCH_AHEAD: i64 = KEYING_DISTANCE_MAX + ms_to_samples(100);
/// The longest distance between a clear digit and a candidate that is silenced because of it.
const KEYING_DISTANCE_MAX: i64 = ms_to_samples(2_000);
/// The lengths of a block and a window in samples of the recording. The analysis uses half that rate.
const BLOCK_LENGTH: i64 = 2 * BLOCK_SAMPLES as i64;
const WINDOW_LENGTH: i64 = WINDOW_BLOCKS as i64 * BLOCK_LENGTH;
/// What is silenced before and after a tone, for its edges and for the ringing of codecs.
const MARGIN_BEFORE: i64 = ms_to_samples(30);
const MARGIN_AFTER: i64 = ms_to_samples(50);
/// The longest interruption, such as lost packets, after which a tone can continue.
const INTERRUPTION_MAX: i64 = ms_to_samples(100);
/// The most blocks up to the end of a window that can belong to its tone.
const HISTORY_BLOCKS: usize = 30;

/// What makes a window a candidate. AMR at its lowest bit rate distorts short tones this much.
const CANDIDATE: Limits =
    Limits { frequency_error: 0.03, twist_db: 20.0, prominence_db: 0.0, share: 0.0 };
/// What makes one window a clear digit. It includes 10 ms of a tone in a quiet window.
const CLEAR_ONCE: Limits =
    Limits { frequency_error: 0.025, twist_db: 16.0, prominence_db: 7.0, share: 0.45 };
/// What makes two successive windows a clear digit. It includes tones in noise of the same level.
const CLEAR_TWICE: Limits =
    Limits { frequency_error: 0.022, twist_db: 16.0, prominence_db: 3.0, share: 0.45 };

#[derive(Default)]
pub(super) struct ToneFinder {
    /// The end of the audio that has been searched.
    position: i64,
    /// The blocks before `position`.
    history: VecDeque<Block>,
    /// The digit of the previous window, if that window was within `CLEAR_TWICE`.
    previous: Option<Digit>,
    tone: Option<Tone>,
    candidates: TimeRanges,
    /// The periods around clear digits.
    keying: TimeRanges,
}

/// The worst values that a [`Resemblance`] may have.
struct Limits {
    frequency_error: f32,
    twist_db: f32,
    prominence_db: f32,
    share: f32,
}

struct Tone {
    digit: Digit,
    /// The energy of the digit's frequencies in the strongest block of its window.
    energy: f32,
    /// The end of the latest block in which it was heard.
    end: i64,
}

impl ToneFinder {
    /// Searches a period of a leg's buffer, which begins with that period. What follows the buffer is
    /// silence. A period shorter than [`SEARCH_AHEAD`] can miss faint tones before a clear digit.
    pub(super) fn search(&mut self, Range { start, end }: Range<i64>, audio: &LegAudio) {
        self.candidates.remove_ended(start);
        self.keying.remove_ended(start);
        self.position = self.position.max(start);

        let audio_end = start + audio.length();
        while self.position < end {
            if self.position < audio_end {
                self.push(Block::new(audio.narrowband_at(self.position - start)));
            } else if self.history.iter().any(|block| block.energy > 0.0) {
                self.push(Block::SILENT);
            } else {
                self.position = end;
            }
        }
    }

    /// Returns the parts of a period that must be silenced.
    pub(super) fn tones(&self, period: Range<i64>) -> impl Iterator<Item = Range<i64>> {
        self.keying.within(period).flat_map(|keying| self.candidates.within(keying))
    }

    fn push(&mut self, block: Block) {
        self.follow_tone(&block);
        self.position += BLOCK_LENGTH;
        self.history.push_back(block);
        while self.history.len() < HISTORY_BLOCKS {
            self.history.push_front(Block::SILENT);
        }
        self.history.drain(..self.history.len() - HISTORY_BLOCKS);

        let window = std::array::from_fn(|n| &self.history[HISTORY_BLOCKS - WINDOW_BLOCKS + n]);
        let previous = self.previous.take();
        let Some(found) = Resemblance::of(window).filter(|found| CANDIDATE.admit(found)) else {
            return;
        };
        self.previous = CLEAR_TWICE.admit(&found).then_some(found.digit);
        if CLEAR_ONCE.admit(&found) || (previous.is_some() && previous == self.previous) {
            let end = self.position;
            self.keying.insert(end - KEYING_DISTANCE_MAX..end + KEYING_DISTANCE_MAX);
        }

        let energy = window.iter().map(|block| block.energy_of(found.digit)).fold(0.0, f32::max);
        let tone = Tone { digit: found.digit, energy, end: self.position };
        self.candidates.insert(self.start_of(&tone) - MARGIN_BEFORE..tone.end + MARGIN_AFTER);
        self.tone = Some(tone);
    }

    /// Extends the current tone if the next block continues it.
    fn follow_tone(&mut self, block: &Block) {
        let end = self.position + BLOCK_LENGTH;
        self.tone.take_if(|tone| self.position - tone.end > INTERRUPTION_MAX);
        if let Some(tone) = self.tone.as_mut().filter(|tone| tone.is_in(block)) {
            self.candidates.insert(tone.end..end + MARGIN_AFTER);
            tone.end = end;
        }
    }

    /// Follows the tone of the latest window back to its start.
    fn start_of(&self, tone: &Tone) -> i64 {
        let mut start = self.position - WINDOW_LENGTH;
        for (age, block) in (0..).zip(self.history.iter().rev()) {
            let end = self.position - age * BLOCK_LENGTH;
            if start - end <= INTERRUPTION_MAX && tone.is_in(block) {
                start = start.min(end - BLOCK_LENGTH);
            }
        }
        start
    }
}

impl Limits {
    fn admit(&self, found: &Resemblance) -> bool {
        found.frequency_error <= self.frequency_error
            && found.twist_db <= self.twist_db
            && found.prominence_db >= self.prominence_db
            && found.share >= self.share
    }
}

impl Tone {
    /// Returns whether the block is mostly the tone, or has it at its full level beneath other audio.
    fn is_in(&self, block: &Block) -> bool {
        let energy = block.energy_of(self.digit);
        let share_min = if energy > 0.5 * self.energy { 0.15 } else { 0.5 };
        energy > share_min * block.energy
    }
}
