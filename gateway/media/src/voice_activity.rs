//! Voice activity detection (VAD): classifies 20 ms frames of telephone audio. This module performs
//! no I/O.
//!
//! A frame is voiced if it is louder than the line's noise and the prompt's echo, periodic at the
//! pitch of a human voice, and richer than one or two sine waves. The last two conditions exclude
//! clicks and bursts of noise, and DTMF, fax and call progress tones.

use std::array;
use std::collections::VecDeque;
use std::f32::consts::{PI, TAU};
use std::ops::RangeInclusive;
use std::sync::LazyLock;

/// Samples per analysis frame (20 ms).
pub const FRAME_SAMPLES: usize = 160;
/// Pitch and spectrum are measured over a frame and its predecessor.
const WINDOW_SAMPLES: usize = 2 * FRAME_SAMPLES;
/// The mean amplitude that a frame must exceed to be loud. Within this range, the threshold is
/// twice the noise floor.
const THRESHOLD_MIN: u32 = 50;
const THRESHOLD_MAX: u32 = 600;
/// The noise floor is the quietest of this many recent frames (1.5 s).
const NOISE_FLOOR_FRAMES: usize = 75;
/// With fewer frames (0.5 s), the noise floor may be the level of speech, because a phone with
/// silence suppression sends nothing else.
const SETTLED_FRAMES_MIN: usize = 25;
/// Audio that is this many times quieter (20 dB) than the prompt may be its echo.
const ECHO_ATTENUATION: u32 = 10;
/// The pitch periods of a voice in samples, from 400 Hz down to 60 Hz.
const PITCH_PERIODS: RangeInclusive<usize> = 20..=133;
/// The lowest normalised autocorrelation of a voiced frame.
const PERIODICITY_MIN: f32 = 0.55;
/// The spectrum has this many bins, which are 25 Hz apart.
const BINS: usize = WINDOW_SAMPLES / 2;
/// No telephone tone is below this bin (325 Hz), but the fundamental of a voice is.
const TONE_BIN_MIN: usize = 13;
/// A sine wave spreads over this many bins on each side of its peak.
const PEAK_HALF_WIDTH_BINS: usize = 2;
/// The largest share of a tone's energy that is neither in its two peaks nor line noise.
const TONE_RESIDUAL_MAX: f32 = 0.01;
/// The line noise's mean square as a multiple of the squared noise floor, with a margin.
const NOISE_POWER_FACTOR: f32 = 2.5;

static HANN: LazyLock<[f32; WINDOW_SAMPLES]> = LazyLock::new(|| {
    array::from_fn(|n| (PI * (n as f32 + 0.5) / WINDOW_SAMPLES as f32).sin().powi(2))
});
/// The Goertzel coefficient of each bin.
static COEFFICIENTS: LazyLock<[f32; BINS]> =
    LazyLock::new(|| array::from_fn(|bin| 2.0 * (TAU * bin as f32 / WINDOW_SAMPLES as f32).cos()));

/// Tracks the level of a line's steady noise.
#[derive(Debug, Default)]
pub struct NoiseFloor {
    recent_levels: VecDeque<u32>,
}

/// What a frame contains.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FrameClass {
    /// Silence, line noise or echo.
    Background,
    /// One or two sine waves. Some vowels and nasal sounds are in this class too.
    Tone,
    /// A sound without pitch, such as a consonant or a click.
    Unvoiced,
    /// A sound with the pitch and the harmonics of a voice.
    Voiced,
}

/// Classifies the consecutive frames of one audio stream.
#[derive(Debug)]
pub(crate) struct FrameClassifier {
    noise: NoiseFloor,
    window: [f32; WINDOW_SAMPLES],
    /// The noise floor at the last quiet frame. A long tone does not raise it.
    quiet_floor: u32,
}

impl NoiseFloor {
    /// Adds the mean amplitude of the next frame.
    pub fn push(&mut self, level: u32) {
        if self.recent_levels.len() == NOISE_FLOOR_FRAMES {
            self.recent_levels.pop_front();
        }
        self.recent_levels.push_back(level);
    }

    /// Returns the mean amplitude above which a frame is loud. It is limited, so that a sustained
    /// loud sound never counts as noise.
    pub fn threshold(&self) -> u32 {
        (2 * self.level()).clamp(THRESHOLD_MIN, THRESHOLD_MAX)
    }

    /// Returns a threshold that follows noise of any level, once the noise has been uninterrupted
    /// for long enough.
    fn adaptive_threshold(&self) -> u32 {
        let is_settled = self.recent_levels.len() >= SETTLED_FRAMES_MIN;
        let quietest = self.recent_levels.iter().min().filter(|_| is_settled);
        self.threshold().max(quietest.map_or(0, |level| 2 * level))
    }

    fn level(&self) -> u32 {
        // Lost packets are filled with zeros, which say nothing about the line's noise.
        self.recent_levels.iter().copied().filter(|level| *level > 0).min().unwrap_or(0)
    }
}

impl Default for FrameClassifier {
    fn default() -> Self {
        Self { noise: NoiseFloor::default(), window: [0.0; WINDOW_SAMPLES], quiet_floor: 0 }
    }
}

impl FrameClassifier {
    /// Classifies the next frame. `prompt_level` is the level of the audio that may echo in it.
    pub(crate) fn classify(&mut self, frame: &[i16], prompt_level: u32) -> FrameClass {
        debug_assert_eq!(frame.len(), FRAME_SAMPLES);
        self.window.copy_within(FRAME_SAMPLES.., 0);
        for (slot, sample) in self.window[FRAME_SAMPLES..].iter_mut().zip(frame) {
            *slot = f32::from(*sample);
        }
        let level = mean_amplitude(frame.iter().copied());
        self.noise.push(level);
        if level <= self.noise.adaptive_threshold().max(prompt_level / ECHO_ATTENUATION) {
            self.quiet_floor = self.noise.level().min(level);
            return FrameClass::Background;
        }
        if is_tone(&self.window, self.quiet_floor) {
            FrameClass::Tone
        } else if is_periodic(&self.window) {
            FrameClass::Voiced
        } else {
            FrameClass::Unvoiced
        }
    }
}

/// Returns the mean absolute value of the samples, which is the measure of level in this module.
pub fn mean_amplitude(samples: impl ExactSizeIterator<Item = i16>) -> u32 {
    let count = samples.len().max(1) as u64;
    (samples.map(|sample| u64::from(sample.unsigned_abs())).sum::<u64>() / count) as u32
}

/// Returns true if the window's second frame resembles the audio one pitch period earlier.
fn is_periodic(window: &[f32; WINDOW_SAMPLES]) -> bool {
    let dot = |a: &[f32], b: &[f32]| a.iter().zip(b).map(|(a, b)| a * b).sum::<f32>();
    let frame = &window[FRAME_SAMPLES..];
    let energy = dot(frame, frame);
    PITCH_PERIODS.into_iter().any(|period| {
        let earlier = &window[FRAME_SAMPLES - period..WINDOW_SAMPLES - period];
        let correlation = dot(frame, earlier);
        correlation > 0.0 && correlation > PERIODICITY_MIN * (energy * dot(earlier, earlier)).sqrt()
    })
}

/// Returns true if one or two sine waves and the line's noise explain the window.
fn is_tone(window: &[f32; WINDOW_SAMPLES], noise_floor: u32) -> bool {
    let mut spectrum = power_spectrum(window);
    let total: f32 = spectrum.iter().sum();
    for _ in 0..2 {
        let peak = (TONE_BIN_MIN..BINS).max_by(|a, b| spectrum[*a].total_cmp(&spectrum[*b]));
        let peak = peak.unwrap_or(TONE_BIN_MIN);
        let last = (peak + PEAK_HALF_WIDTH_BINS).min(BINS - 1);
        spectrum[peak - PEAK_HALF_WIDTH_BINS..=last].fill(0.0);
    }
    let noise = NOISE_POWER_FACTOR * (noise_floor as f32).powi(2);
    spectrum.iter().sum::<f32>() < TONE_RESIDUAL_MAX * total + noise
}

/// Returns the power in each bin. The bins add up to the mean square of the samples.
fn power_spectrum(window: &[f32; WINDOW_SAMPLES]) -> [f32; BINS] {
    let coefficients = &*COEFFICIENTS;
    let (mut last, mut before) = ([0.0_f32; BINS], [0.0_f32; BINS]);
    for (sample, weight) in window.iter().zip(&*HANN) {
        for ((last, before), coefficient) in last.iter_mut().zip(&mut before).zip(coefficients) {
            (*last, *before) = (sample * weight + coefficient * *last - *before, *last);
        }
    }
    // The Hann window keeps 3/8 of the power, and the negative frequencies have half of that.
    let scale = 16.0 / 3.0 / (WINDOW_SAMPLES * WINDOW_SAMPLES) as f32;
    array::from_fn(|bin| {
        let (last, before) = (last[bin], before[bin]);
        (last * last + before * before - coefficients[bin] * last * before) * scale
    })
}
