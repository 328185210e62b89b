//! Detects an answering machine's beep: a single sine wave whose frequency stays the same. DTMF and
//! most call progress tones have two frequencies, and a voice has harmonics and a changing pitch.

use std::ops::RangeInclusive;

use crate::tone_detection::amplitude;
use crate::voice_activity::FrameClass;

/// The distance between the frequencies that are tested.
const STEP_HZ: f64 = 12.5;
/// The frequencies of a beep as multiples of `STEP_HZ`, from 400 Hz to 2,200 Hz.
const STEPS: RangeInclusive<u32> = 32..=176;
/// The smallest share of a frame's power that the sine wave must have.
const PURITY_MIN: f64 = 0.88;
/// The lowest mean square of a tone, about -45 dBm0.
const POWER_MIN: f64 = 8_000.0;
/// A beep lasts at least this many frames (120 ms).
const BEEP_FRAMES_MIN: u32 = 6;

/// Follows the consecutive frames of one audio stream.
#[derive(Debug, Default)]
pub(super) struct BeepDetector {
    /// The tone in the latest frame.
    tone: Option<Tone>,
}

#[derive(Clone, Copy, Debug)]
struct Tone {
    /// The frequency in the tone's first frame, as a multiple of `STEP_HZ`.
    step: u32,
    frames: u32,
}

impl BeepDetector {
    /// Analyses the next frame, which voice activity detection has put in `class`.
    pub(super) fn push(&mut self, frame: &[i16], class: FrameClass) {
        // A known tone is followed whatever its class, because a long one becomes background noise.
        let continued =
            self.tone.filter(|tone| pure_frequency(frame, tone.step - 1..=tone.step + 1).is_some());
        self.tone = match continued {
            Some(tone) => Some(Tone { frames: tone.frames.saturating_add(1), ..tone }),
            None if class == FrameClass::Tone => {
                pure_frequency(frame, STEPS).map(|step| Tone { step, frames: 1 })
            }
            None => None,
        };
    }

    /// Returns true if the latest frame is a sine wave.
    pub(super) const fn hears_tone(&self) -> bool {
        self.tone.is_some()
    }

    /// Returns true if the current sine wave has lasted long enough to be a beep.
    pub(super) fn hears_beep(&self) -> bool {
        self.tone.is_some_and(|tone| tone.frames >= BEEP_FRAMES_MIN)
    }
}

/// Returns the frequency among `steps` that has nearly all of the frame's power, if there is one.
fn pure_frequency(frame: &[i16], steps: RangeInclusive<u32>) -> Option<u32> {
    let energy: f64 = frame.iter().map(|sample| f64::from(*sample).powi(2)).sum();
    let power = energy / frame.len() as f64;
    if power < POWER_MIN {
        return None;
    }
    let amplitudes = steps.map(|step| (step, amplitude(frame, f64::from(step) * STEP_HZ)));
    let (step, peak) = amplitudes.max_by(|left, right| left.1.total_cmp(&right.1))?;
    (peak * peak / 2.0 >= PURITY_MIN * power).then_some(step)
}
