//! Replaces faint, steady line noise with silence, which takes no time to encode.
//!
//! A recording is evidence, so the gate does not try to recognise speech. It passes everything
//! except audio that is both faint and constant, and speech is never constant, however quiet it is.

use std::collections::VecDeque;

use media::decoding::SampleRate;

use crate::frame::{Frame, power};

/// A frame with more power than this, about -50 dBFS, always passes.
const NOISE_POWER_MAX: f32 = 105.0 * 105.0;
/// The most by which the power of steady noise varies between frames: 3 dB.
const VARIATION_MAX: f32 = 2.0;
/// How many frames before and after a frame must be steady too, so that the faint start and end of
/// a word pass.
const FRAMES_BEFORE: usize = 3;
const FRAMES_AFTER: usize = 2;
const WINDOW_FRAMES: usize = FRAMES_BEFORE + 1 + FRAMES_AFTER;

/// The gate of one channel. Its output is [`FRAMES_AFTER`] frames behind its input.
#[derive(Default)]
pub(super) struct NoiseGate {
    waiting: VecDeque<Frame>,
    /// The levels of the latest frames.
    levels: VecDeque<Level>,
}

/// A frame's power in total, and below about 1 kHz. Vowels show in the low band even if the noise
/// is louder overall.
type Level = [f32; 2];

impl NoiseGate {
    /// Takes the next frame, and returns an earlier one.
    pub(super) fn push(&mut self, frame: Frame) -> Option<Frame> {
        if self.levels.len() == WINDOW_FRAMES {
            self.levels.pop_front();
        }
        self.levels.push_back(level_of(&frame));
        self.waiting.push_back(frame);
        if self.waiting.len() <= FRAMES_AFTER {
            return None;
        }

        let frame = self.waiting.pop_front()?;
        Some(if self.is_steady_noise() { Frame::silent(frame.rate()) } else { frame })
    }

    fn is_steady_noise(&self) -> bool {
        let is_steady = |band: usize| {
            let powers = self.levels.iter().map(|level| level[band]);
            let lowest = powers.clone().fold(f32::MAX, f32::min);
            let highest = powers.fold(0.0, f32::max);
            highest <= NOISE_POWER_MAX && highest <= VARIATION_MAX * lowest
        };
        self.levels.len() == WINDOW_FRAMES && is_steady(0) && is_steady(1)
    }
}

fn level_of(frame: &Frame) -> Level {
    let total = power(frame.samples());
    if total > NOISE_POWER_MAX {
        // The frame passes whatever its low band holds.
        return [total; 2];
    }

    let low = match frame.rate() {
        SampleRate::Narrow => power_of_means::<4>(frame.samples()),
        SampleRate::Wide => power_of_means::<8>(frame.samples()),
    };
    [total, low]
}

/// Returns the power of the means of `N` samples each, which are a cheap low-pass filter.
fn power_of_means<const N: usize>(samples: &[i16]) -> f32 {
    let (groups, _) = samples.as_chunks::<N>();
    let square = |group: &[i16; N]| group.iter().copied().map(i64::from).sum::<i64>().pow(2);
    groups.iter().map(square).sum::<i64>() as f32 / (groups.len() * N * N) as f32
}
