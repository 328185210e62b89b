//! The signal processing for in-band DTMF. [`BlockSpectrum`] is cheap and runs on all audio.
//! [`recognise`] is precise and runs only where the spectrum looks like a digit.
//!
//! The limits are those of ITU-T Q.24 with a margin. Speech and music are rejected because two
//! steady sine waves leave too much of their energy unexplained.

use std::array;
use std::f32::consts::{PI, TAU};
use std::sync::LazyLock;

use super::{COLUMN_HZ, Digit, ROW_HZ};

/// The length of a block: 10 ms.
pub(super) const BLOCK_SAMPLES: usize = 80;
/// The length of the audio that [`recognise`] examines: 20 ms.
pub(super) const WINDOW_SAMPLES: usize = 2 * BLOCK_SAMPLES;
/// A frequency is measured from the phase difference between two overlapping parts of the window,
/// which are this far apart.
const PHASE_STEP_SAMPLES: usize = 40;
const PART_SAMPLES: usize = WINDOW_SAMPLES - PHASE_STEP_SAMPLES;
const RADIANS_PER_HZ: f32 = TAU / 8_000.0;

/// The lowest amplitude of each tone, about -39 dBm0.
const AMPLITUDE_MIN: f32 = 250.0;
/// The largest frequency error. Q.24 requires accepting 1.5% and rejecting 3.5%.
const FREQUENCY_ERROR_MAX: f32 = 0.023;
/// Two tones whose ratio is this close to an octave are one note and its second harmonic. No digit
/// within the tolerance of Q.24 comes closer than 1.1%.
const OCTAVE_ERROR_MAX: f32 = 0.003;
/// How much more power the row tone may have than the column tone: 10.5 dB. Q.24 requires 8 dB.
const ROW_TWIST_MAX: f32 = 11.2;
/// How much more power the column tone may have than the row tone: 8 dB. Q.24 requires up to 6 dB.
const COLUMN_TWIST_MAX: f32 = 6.3;
/// The largest share of the energy that is not in the two tones, about -12 dB.
const NOISE_SHARE_MAX: f32 = 0.06;
/// A tone is a musical note or a vowel if one of its harmonics has more than this share of its power
/// (-17 dB), and more of the unexplained power than noise could put at one frequency.
const HARMONIC_SHARE_MAX: f32 = 0.02;
const HARMONIC_NOISE_SHARE_MAX: f32 = 0.33;
/// The lowest share of a block's energy in the strongest row and column together, and in each of
/// them. Short blocks measure these shares only roughly.
const PAIR_SHARE_MIN: f32 = 0.6;
const TONE_SHARE_MIN: f32 = 0.02;

/// The Goertzel coefficients of the four rows and the four columns.
static COEFFICIENTS: LazyLock<[f32; 8]> = LazyLock::new(|| {
    array::from_fn(|n| 2.0 * (RADIANS_PER_HZ * [ROW_HZ, COLUMN_HZ].as_flattened()[n]).cos())
});
/// The Hann window, which keeps each tone from disturbing the measurement of the other.
static HANN: LazyLock<[f32; PART_SAMPLES]> = LazyLock::new(|| {
    array::from_fn(|n| (PI * (n as f32 + 0.5) / PART_SAMPLES as f32).sin().powi(2))
});

/// The energy of one block, in total and at each DTMF frequency.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct BlockSpectrum {
    /// The sum of the squared samples.
    pub(super) energy: f32,
    rows: [f32; 4],
    columns: [f32; 4],
}

/// A complex number, as the amplitude and phase of a sine wave.
#[derive(Clone, Copy)]
struct Phasor {
    re: f32,
    im: f32,
}

/// A sine wave that was fitted to a window of audio.
struct FittedTone {
    hz: f32,
    /// The amplitude, and the phase at the first sample.
    start: Phasor,
}

impl BlockSpectrum {
    /// Measures a block with the Goertzel algorithm. A block that is too quiet for a digit has an
    /// empty spectrum.
    pub(super) fn of(block: &[i16; BLOCK_SAMPLES]) -> BlockSpectrum {
        // Dividing each square by 128 keeps the sum within 32 bits, so that it is vectorised.
        let squares: i32 = block.iter().map(|sample| i32::from(*sample).pow(2) >> 7).sum();
        let energy = squares as f32 * 128.0;
        if energy < AMPLITUDE_MIN * AMPLITUDE_MIN * BLOCK_SAMPLES as f32 / 2.0 {
            return BlockSpectrum::default();
        }
        let coefficients = *COEFFICIENTS;
        let (mut last, mut before) = ([0.0f32; 8], [0.0f32; 8]);
        for pair in block.as_chunks::<2>().0 {
            let (even, odd) = (f32::from(pair[0]), f32::from(pair[1]));
            before = array::from_fn(|n| (even - before[n]) + coefficients[n] * last[n]);
            last = array::from_fn(|n| (odd - last[n]) + coefficients[n] * before[n]);
        }
        let energy_at = |n: usize| {
            let cross = coefficients[n] * last[n] * before[n];
            (last[n] * last[n] + before[n] * before[n] - cross) * (2.0 / BLOCK_SAMPLES as f32)
        };
        BlockSpectrum {
            energy,
            rows: array::from_fn(energy_at),
            columns: array::from_fn(|n| energy_at(n + 4)),
        }
    }

    /// Returns the digit whose two frequencies hold most of the block's energy, if there is one.
    pub(super) fn likely_digit(&self) -> Option<Digit> {
        let strongest = |tones: &[f32; 4]| {
            (1..4).fold(0, |best, n| if tones[n] > tones[best] { n } else { best })
        };
        let (row, column) = (strongest(&self.rows), strongest(&self.columns));
        let (low, high) = (self.rows[row], self.columns[column]);
        (low + high > PAIR_SHARE_MIN * self.energy && low.min(high) > TONE_SHARE_MIN * self.energy)
            .then(|| Digit::at(row, column))
    }

    /// Returns the energy at the two frequencies of a digit.
    pub(super) fn energy_of(&self, digit: Digit) -> f32 {
        let (row, column) = digit.position();
        self.rows[row] + self.columns[column]
    }
}

/// Returns the digit that fills the whole window, if there is one. `likely` gives the frequencies
/// near which to search.
pub(super) fn recognise(window: &[i16; WINDOW_SAMPLES], likely: Digit) -> Option<Digit> {
    let mut audio = window.map(f32::from);
    let power = mean_square(&audio);
    let (row, column) = likely.position();
    let low = FittedTone::near(ROW_HZ[row], &audio);
    let row = low.index_in(ROW_HZ)?;
    let high = FittedTone::near(COLUMN_HZ[column], &audio);
    let column = high.index_in(COLUMN_HZ)?;
    let (low_power, high_power) = (low.start.power(), high.start.power());
    if low_power.min(high_power) < AMPLITUDE_MIN * AMPLITUDE_MIN / 2.0
        || (high.hz - 2.0 * low.hz).abs() < OCTAVE_ERROR_MAX * high.hz
        || low_power > ROW_TWIST_MAX * high_power
        || high_power > COLUMN_TWIST_MAX * low_power
    {
        return None;
    }
    low.subtract_from(&mut audio);
    high.subtract_from(&mut audio);
    let noise = mean_square(&audio);
    let has_harmonic = |(hz, tone_power): (f32, f32)| {
        Phasor::measure(hz, &audio[PHASE_STEP_SAMPLES / 2..]).power()
            > (HARMONIC_SHARE_MAX * tone_power).max(HARMONIC_NOISE_SHARE_MAX * noise)
    };
    let harmonics =
        [(2.0 * low.hz, low_power), (3.0 * low.hz, low_power), (2.0 * high.hz, high_power)];
    (noise <= NOISE_SHARE_MAX * power && !harmonics.into_iter().any(has_harmonic))
        .then(|| Digit::at(row, column))
}

impl FittedTone {
    /// Fits the sine wave that is within 100 Hz of `guess_hz`.
    fn near(guess_hz: f32, audio: &[f32; WINDOW_SAMPLES]) -> FittedTone {
        let early = Phasor::measure(guess_hz, audio);
        let late = Phasor::measure(guess_hz, &audio[PHASE_STEP_SAMPLES..]);
        let expected = Phasor::rotation(guess_hz, PHASE_STEP_SAMPLES);
        let excess = late.times(early.times(expected).conjugate());
        let hz = guess_hz + excess.im.atan2(excess.re) / PHASE_STEP_SAMPLES as f32 / RADIANS_PER_HZ;
        let middle = Phasor::measure(hz, &audio[PHASE_STEP_SAMPLES / 2..]);
        FittedTone { hz, start: middle.times(Phasor::rotation(-hz, PHASE_STEP_SAMPLES / 2)) }
    }

    /// Returns the index of the nominal frequency that the tone has, within the tolerance.
    fn index_in(&self, nominal: [f32; 4]) -> Option<usize> {
        nominal.iter().position(|hz| (self.hz - hz).abs() <= FREQUENCY_ERROR_MAX * hz)
    }

    fn subtract_from(&self, audio: &mut [f32; WINDOW_SAMPLES]) {
        let (mut wave, step) = (self.start, Phasor::rotation(self.hz, 1));
        for sample in audio {
            *sample -= wave.re;
            wave = wave.times(step);
        }
    }
}

impl Phasor {
    /// Measures the amplitude and initial phase at one frequency in the first `PART_SAMPLES` of the
    /// audio. The Goertzel filter runs backwards, so that it ends at the first sample.
    fn measure(hz: f32, audio: &[f32]) -> Phasor {
        let step = Phasor::rotation(hz, 1);
        let (mut last, mut before) = (0.0, 0.0);
        for (sample, weight) in audio.iter().zip(HANN.iter()).rev() {
            (last, before) = ((sample * weight - before) + 2.0 * step.re * last, last);
        }
        let scale = 4.0 / PART_SAMPLES as f32;
        Phasor { re: (last - step.re * before) * scale, im: -step.im * before * scale }
    }

    /// Returns the change in phase of a frequency over a number of samples.
    fn rotation(hz: f32, samples: usize) -> Phasor {
        let (im, re) = (RADIANS_PER_HZ * hz * samples as f32).sin_cos();
        Phasor { re, im }
    }

    fn times(self, other: Phasor) -> Phasor {
        Phasor {
            re: self.re * other.re - self.im * other.im,
            im: self.re * other.im + self.im * other.re,
        }
    }

    fn conjugate(self) -> Phasor {
        Phasor { im: -self.im, ..self }
    }

    /// Returns the mean square of the sine wave.
    fn power(self) -> f32 {
        (self.re * self.re + self.im * self.im) / 2.0
    }
}

fn mean_square(audio: &[f32; WINDOW_SAMPLES]) -> f32 {
    audio.iter().map(|sample| sample * sample).sum::<f32>() / WINDOW_SAMPLES as f32
}
