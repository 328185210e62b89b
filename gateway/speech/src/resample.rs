//! A streaming resampler from any rate to 8 kHz. Its windowed sinc filter removes everything above
//! 4 kHz to prevent aliasing.

use std::f64::consts::{PI, TAU};

use crate::SAMPLE_RATE_HZ;

/// Cutoff frequency of the low-pass filter, as a fraction of the input or output sample rate,
/// whichever is lower. For 8 kHz, the cutoff is 3.7 kHz.
const CUTOFF: f64 = 0.4625;
/// Half the length of the low-pass filter, in samples at the input or output rate, whichever is
/// lower. With this length, the filter rolls off between 3.4 kHz and 4 kHz.
const HALF_WIDTH: f64 = 34.0;
/// Maximum number of filter phases that the resampler precomputes. For unusual sample rates that
/// would need more, the position of each output sample is rounded down to an available phase.
const PHASES_MAX: u32 = 1_024;

/// A polyphase resampler for one audio stream.
pub(crate) struct Resampler {
    /// One filter for each fractional position between two input samples.
    phases: Vec<Vec<f32>>,
    /// How far the resampler advances in the input for each output sample: `stride.0 + stride.1 /
    /// steps` input samples.
    stride: (usize, u32),
    steps: u32,
    /// The fractional part of the current input position, in units of `1 / steps` of an input
    /// sample.
    fraction: u32,
    /// Input samples that the filter still needs.
    history: Vec<f32>,
}

impl Resampler {
    pub(crate) fn new(rate: u32) -> Resampler {
        let divisor = gcd(rate.max(1), SAMPLE_RATE_HZ);
        let (rate, steps) = (rate.max(1) / divisor, SAMPLE_RATE_HZ / divisor);
        let lower = f64::from(rate.min(steps)) / f64::from(rate);
        let half_width = if rate == steps { 1 } else { (HALF_WIDTH / lower).ceil() as usize };
        let count = steps.min(PHASES_MAX);
        let phases = (0..count)
            .map(|phase| filter(f64::from(phase) / f64::from(count), half_width, lower * CUTOFF));
        Resampler {
            phases: phases.collect(),
            stride: ((rate / steps) as usize, rate % steps),
            steps,
            fraction: 0,
            history: vec![0.0; half_width - 1],
        }
    }

    /// Resamples `input` and appends every output sample that can be computed so far to `out`.
    pub(crate) fn feed(&mut self, input: &[f32], out: &mut Vec<f32>) {
        self.history.extend_from_slice(input);
        let mut from = 0;
        loop {
            let phase = u64::from(self.fraction) * self.phases.len() as u64 / u64::from(self.steps);
            let filter = &self.phases[phase as usize];
            let Some(window) = self.history.get(from..from + filter.len()) else { break };
            out.push(dot_product(filter, window));
            self.fraction += self.stride.1;
            from += self.stride.0 + (self.fraction / self.steps) as usize;
            self.fraction %= self.steps;
        }
        self.history.drain(..from.min(self.history.len()));
    }

    /// Flushes the filter and appends the remaining output.
    pub(crate) fn finish(mut self, out: &mut Vec<f32>) {
        let half_width = self.phases[0].len() / 2;
        self.feed(&vec![0.0; half_width], out);
    }
}

/// Converts 16-bit samples from another sample rate to 8 kHz.
#[must_use]
pub fn resample_to_8_khz(samples: &[i16], rate_hz: u32) -> Vec<i16> {
    let (mut resampler, mut output) = (Resampler::new(rate_hz), Vec::new());
    resampler
        .feed(&samples.iter().map(|sample| f32::from(*sample)).collect::<Vec<_>>(), &mut output);
    resampler.finish(&mut output);
    // The cast from float to integer saturates.
    output.into_iter().map(|sample| sample.round() as i16).collect()
}

fn gcd(a: u32, b: u32) -> u32 {
    if b == 0 { a } else { gcd(b, a % b) }
}

/// Returns the low-pass filter coefficients for an output sample that lies `fraction` of the way
/// between two input samples. `cutoff` is in cycles per input sample.
fn filter(fraction: f64, half_width: usize, cutoff: f64) -> Vec<f32> {
    if half_width == 1 {
        return vec![1.0, 0.0];
    }
    let weight = |tap: usize| {
        let distance = tap as f64 - (half_width - 1) as f64 - fraction;
        let angle = PI * distance / half_width as f64;
        // Apply a Blackman window.
        let window = if angle.abs() < PI {
            0.42 + 0.5 * angle.cos() + 0.08 * (2.0 * angle).cos()
        } else {
            0.0
        };
        let sinc = if distance == 0.0 {
            1.0
        } else {
            (TAU * cutoff * distance).sin() / (TAU * cutoff * distance)
        };
        window * sinc
    };
    let weights: Vec<f64> = (0..2 * half_width).map(weight).collect();
    let sum: f64 = weights.iter().sum();
    weights.into_iter().map(|weight| (weight / sum) as f32).collect()
}

/// Computes a dot product with eight parallel sums, so that the compiler can vectorise it.
fn dot_product(filter: &[f32], window: &[f32]) -> f32 {
    let (filters, filter) = filter.as_chunks::<8>();
    let (windows, window) = window.as_chunks::<8>();
    let mut sums = [0.0f32; 8];
    for (weights, samples) in filters.iter().zip(windows) {
        for ((sum, weight), sample) in sums.iter_mut().zip(weights).zip(samples) {
            *sum += weight * sample;
        }
    }
    sums.iter().sum::<f32>()
        + filter.iter().zip(window).map(|(weight, sample)| weight * sample).sum::<f32>()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Resamples a one-second tone of frequency `hz` from `rate` to 8 kHz. Returns the number of
    /// output samples and their mean power, ignoring the first and last 200 samples.
    fn power(rate: u32, hz: f64) -> (usize, f64) {
        let tone: Vec<f32> =
            (0..rate).map(|n| (TAU * hz * f64::from(n) / f64::from(rate)).sin() as f32).collect();
        let mut resampler = Resampler::new(rate);
        let mut out = Vec::new();
        tone.chunks(977).for_each(|chunk| resampler.feed(chunk, &mut out));
        resampler.finish(&mut out);
        let middle = &out[200..7_800];
        (
            out.len(),
            middle.iter().map(|sample| f64::from(sample * sample)).sum::<f64>()
                / middle.len() as f64,
        )
    }

    #[test]
    fn passband_is_preserved_and_higher_frequencies_do_not_alias() {
        for rate in [8_000, 11_025, 16_000, 22_050, 24_000, 44_100, 44_101, 48_000, 96_000] {
            for hz in [300.0, 1_000.0, 3_300.0] {
                let (length, power) = power(rate, hz);
                assert!(
                    (7_999..=8_001).contains(&length),
                    "{rate} Hz: the output has the wrong length of {length} samples"
                );
                assert!(
                    (0.47..0.53).contains(&power),
                    "{rate} Hz: a passband tone of {hz} Hz has the wrong power of {power}"
                );
            }
            for hz in
                [4_100.0, 4_700.0, 5_400.0].into_iter().filter(|hz| hz * 2.0 < f64::from(rate))
            {
                let (_, power) = power(rate, hz);
                assert!(
                    power < 0.5e-5,
                    "{rate} Hz: a stopband tone of {hz} Hz still has a power of {power}"
                );
            }
        }
    }

    #[test]
    fn input_at_8_khz_is_unchanged_and_lower_rates_are_upsampled() {
        let mut out = Vec::new();
        let mut resampler = Resampler::new(8_000);
        resampler.feed(&[0.1, -0.2, 0.3], &mut out);
        resampler.finish(&mut out);
        assert_eq!(out, [0.1, -0.2, 0.3]);
        let (length, power) = power(6_000, 1_000.0);
        assert!(
            (7_998..=8_002).contains(&length) && (0.47..0.53).contains(&power),
            "upsampling gave {length} samples with a power of {power}"
        );
    }
}
