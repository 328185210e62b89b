//! Converts linear PCM between 8 kHz and 16 kHz with a half-band filter, which passes up to 3.4 kHz.

/// The filter's odd coefficients, scaled by 32,768. It is a windowed sinc and symmetric, so only one
/// half is stored, starting at the centre. The even coefficients are zero, except for the central one.
const INTERPOLATION_TAPS: [i32; 8] = [20_704, -6_432, 3_342, -1_908, 1_081, -574, 269, -98];

/// Upsamples audio from 8 kHz to 16 kHz.
#[derive(Clone, Copy, Debug, Default)]
pub struct Upsampler {
    interpolator: Interpolator,
}

/// Downsamples audio from 16 kHz to 8 kHz, and removes what would alias.
#[derive(Clone, Copy, Debug, Default)]
pub struct Downsampler {
    /// The second sample of each pair.
    odd: Interpolator,
    /// The first samples of the last eight pairs, oldest first.
    even: [i16; 8],
}

/// Holds the last 16 samples at 8 kHz, oldest first.
#[derive(Clone, Copy, Debug, Default)]
struct Interpolator([i32; 16]);

impl Upsampler {
    /// Appends the upsampled audio, which has twice as many samples, to `out`.
    pub fn upsample(&mut self, samples: &[i16], out: &mut Vec<i16>) {
        for sample in samples {
            let between = self.interpolator.push(*sample);
            out.extend([clip(self.interpolator.0[7].into()), clip(between)]);
        }
    }
}

impl Downsampler {
    /// Downsamples in place, and returns the new number of samples.
    pub fn downsample(&mut self, samples: &mut [i16]) -> usize {
        let pairs = samples.len() / 2;
        for pair in 0..pairs {
            self.even.copy_within(1.., 0);
            self.even[7] = samples[2 * pair];
            let between = self.odd.push(samples[2 * pair + 1]);
            samples[pair] = clip((between + i64::from(self.even[0])) / 2);
        }
        pairs
    }
}

impl Interpolator {
    /// Adds a sample, and returns the value halfway between the two in the middle.
    fn push(&mut self, sample: i16) -> i64 {
        self.0.copy_within(1.., 0);
        self.0[15] = sample.into();
        let (before, after) = self.0.split_at(8);
        let pairs = before.iter().rev().zip(after).zip(INTERPOLATION_TAPS);
        // With full-scale audio, each product fits into 32 bits, but their sum may not.
        pairs.map(|((left, right), weight)| i64::from((left + right) * weight)).sum::<i64>() >> 15
    }
}

fn clip(value: i64) -> i16 {
    value.clamp(i16::MIN.into(), i16::MAX.into()) as i16
}

#[cfg(test)]
mod tests {
    use std::f64::consts::TAU;

    use super::*;
    use crate::tone_detection::amplitude;

    fn tone(hz: f64, rate: usize) -> Vec<i16> {
        (0..rate).map(|n| (10_000.0 * (TAU * hz * n as f64 / rate as f64).sin()) as i16).collect()
    }

    #[test]
    fn upsampling_preserves_a_tone_and_adds_no_image() {
        let (mut upsampler, mut wide) = (Upsampler::default(), Vec::new());
        tone(1_700.0, 8_000).chunks(160).for_each(|frame| upsampler.upsample(frame, &mut wide));
        assert_eq!(wide.len(), 16_000);
        // The frequencies are halved, because `amplitude` assumes 8 kHz.
        assert!((9_800.0..10_200.0).contains(&amplitude(&wide[8_000..], 1_700.0 / 2.0)));
        assert!(amplitude(&wide[8_000..], 6_300.0 / 2.0) < 100.0);
    }

    #[test]
    fn upsampling_clips_the_loudest_possible_audio() {
        // The filter's output is largest if each sample has the sign of its coefficient.
        for (peak, opposite) in [(i16::MAX, i16::MIN), (i16::MIN, i16::MAX)] {
            let after = INTERPOLATION_TAPS.map(|weight| if weight > 0 { peak } else { opposite });
            let samples: Vec<i16> = after.into_iter().rev().chain(after).collect();
            let mut wide = Vec::new();
            Upsampler::default().upsample(&samples, &mut wide);
            assert_eq!(wide.last(), Some(&peak));
        }
    }

    #[test]
    fn downsampling_keeps_the_telephone_band_and_removes_what_would_alias() {
        let level = |hz: u32| {
            let mut audio = tone(hz.into(), 16_000);
            let length = Downsampler::default().downsample(&mut audio);
            amplitude(&audio[length / 2..length], hz.min(8_000 - hz).into())
        };
        for hz in (200..=3_400).step_by(100) {
            assert!((9_500.0..10_300.0).contains(&level(hz)), "{hz} Hz: {}", level(hz));
        }
        for hz in (4_800..8_000).step_by(100) {
            assert!(level(hz) < 100.0, "{hz} Hz: {}", level(hz));
        }
    }
}
