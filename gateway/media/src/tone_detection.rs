//! Measures the level of one frequency in audio with the Goertzel algorithm.

use std::f64::consts::TAU;

/// The internal sample rate of this crate.
pub const SAMPLE_RATE_HZ: u32 = 8_000;

/// Measures the amplitude of a tone of frequency `hz` in the audio, on the scale of 16-bit PCM.
/// Returns 0 if `samples` is empty. A quarter of a second of audio is enough to distinguish tones
/// that are 8 Hz apart.
pub fn amplitude(samples: &[i16], hz: f64) -> f64 {
    if samples.is_empty() {
        return 0.0;
    }
    let turn = TAU * hz / f64::from(SAMPLE_RATE_HZ);
    let coefficient = 2.0 * turn.cos();
    let (mut last, mut before) = (0.0, 0.0);
    for &sample in samples {
        (last, before) = (f64::from(sample) + coefficient * last - before, last);
    }
    let power = last * last + before * before - coefficient * last * before;
    2.0 * power.max(0.0).sqrt() / samples.len() as f64
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn sine_is_detected_only_at_its_frequency() {
        let sine: Vec<i16> = (0..2_000)
            .map(|n| (1_000.0 * (TAU * 440.0 * f64::from(n) / 8_000.0).sin()) as i16)
            .collect();
        assert!((amplitude(&sine, 440.0) - 1_000.0).abs() < 10.0);
        assert!(amplitude(&sine, 480.0) < 50.0);
        assert_eq!(amplitude(&[], 440.0), 0.0);
    }
}
