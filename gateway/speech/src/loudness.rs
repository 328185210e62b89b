//! Normalises the loudness of recordings and trims the silence at their ends.

use crate::SAMPLE_RATE_HZ;

/// Target RMS level of active speech (-20 dBFS), which telephone networks are designed for.
const TARGET_LEVEL: f32 = 0.1;
/// Level below which audio is silence and is not amplified (-55 dBFS).
pub(crate) const SILENCE_LEVEL: f32 = 0.001_8;
/// Threshold for pauses in speech, relative to the sustained level of a recording (-30 dB). Quieter
/// frames are ignored when the loudness is measured.
const PAUSE_RATIO: f32 = 0.032;
/// The most that a frame counts for when the loudness is measured, relative to the sustained level
/// (12 dB). Otherwise a loud click would make the rest of a quiet recording inaudible.
const CLICK_RATIO: f32 = 4.0;
/// The sustained level of a recording is the level that this many frames reach (200 ms).
const SUSTAINED_FRAMES: usize = 20;
/// Threshold for trimming the ends of a fragment, relative to its loudest frame (-35 dB). It is low
/// so that faint beginnings and endings of words are kept.
const TRIM_RATIO: f32 = 0.018;
/// Maximum gain for a quiet recording (30 dB).
const GAIN_MAX: f32 = 32.0;
/// Level above which peaks are soft-clipped, so that they never reach full scale.
const KNEE: f32 = 0.7;

/// Samples per analysis frame (10 ms).
const FRAME_SAMPLES: usize = SAMPLE_RATE_HZ as usize / 100;

/// How much is trimmed from the ends of a recording.
#[derive(Clone, Copy)]
pub(crate) enum SilenceTrimming {
    /// Only what is inaudible both before and after normalisation, leaving half a second.
    Prompt,
    /// Background noise too, leaving 30 ms, for a clip that is concatenated with others.
    Fragment,
}

/// Scales speech to the target level and trims the ends. Pure silence is not changed.
pub(crate) fn normalize(mut signal: Vec<f32>, trimming: SilenceTrimming) -> Vec<i16> {
    let sum: f64 = signal.iter().map(|sample| f64::from(*sample)).sum();
    let mean = (sum / signal.len().max(1) as f64) as f32;
    signal.iter_mut().for_each(|sample| *sample -= mean);
    let frames: Vec<f32> = signal.chunks(FRAME_SAMPLES).map(rms).collect();
    let loudest = frames.iter().copied().fold(0.0, f32::max);
    if loudest < SILENCE_LEVEL {
        return signal.into_iter().map(to_sample).collect();
    }

    let sustained = match trimming {
        SilenceTrimming::Prompt => sustained_level(frames.clone()).unwrap_or(loudest),
        // A word of one syllable can be as short as a click, and would be amplified until it clips.
        SilenceTrimming::Fragment => loudest,
    };
    let speech: Vec<f32> = frames
        .iter()
        .filter(|frame| **frame > sustained * PAUSE_RATIO)
        .map(|frame| frame.min(sustained * CLICK_RATIO))
        .collect();
    let gain = (TARGET_LEVEL / rms(&speech)).min(GAIN_MAX);
    let (threshold, margin_frames) = match trimming {
        SilenceTrimming::Prompt => (SILENCE_LEVEL / gain.max(1.0), 50),
        SilenceTrimming::Fragment => (SILENCE_LEVEL.max(loudest * TRIM_RATIO), 3),
    };
    let is_audible = |frame: &f32| *frame > threshold;
    let first = frames.iter().position(is_audible).unwrap_or(0).saturating_sub(margin_frames);
    let end = frames.iter().rposition(is_audible).unwrap_or(frames.len()) + 1 + margin_frames;
    let retained = first * FRAME_SAMPLES..(end * FRAME_SAMPLES).min(signal.len());
    signal[retained].iter().map(|sample| to_sample(soft_clip(sample * gain))).collect()
}

/// Returns true if a signal is audible for longer than a click.
pub(crate) fn has_sustained_sound(signal: &[f32]) -> bool {
    sustained_level(signal.chunks(FRAME_SAMPLES).map(rms).collect()).is_some()
}

/// Returns the level that [`SUSTAINED_FRAMES`] frames reach, unless that is silence.
fn sustained_level(mut frames: Vec<f32>) -> Option<f32> {
    let index = frames.len().checked_sub(SUSTAINED_FRAMES)?;
    let (_, level, _) = frames.select_nth_unstable_by(index, f32::total_cmp);
    Some(*level).filter(|level| *level >= SILENCE_LEVEL)
}

/// Returns the root mean square of the samples.
fn rms(samples: &[f32]) -> f32 {
    (samples.iter().map(|sample| sample * sample).sum::<f32>() / samples.len().max(1) as f32).sqrt()
}

fn soft_clip(sample: f32) -> f32 {
    let over = (sample.abs() - KNEE).max(0.0);
    let bent = KNEE + (1.0 - KNEE) * (over / (1.0 - KNEE)).tanh();
    if over > 0.0 { bent.copysign(sample) } else { sample }
}

/// Converts a sample to 16 bits. The cast saturates.
fn to_sample(sample: f32) -> i16 {
    (sample * 32_767.0).round() as i16
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Builds two half-second tones one second apart, with two seconds of silence before and after.
    fn test_signal(amplitude: f32) -> Vec<f32> {
        let tone = (0..4_000).map(|n| amplitude * (n as f32 * 0.7).sin());
        let silence = |samples| std::iter::repeat_n(0.0, samples);
        silence(16_000)
            .chain(tone.clone())
            .chain(silence(8_000))
            .chain(tone)
            .chain(silence(16_000))
            .collect()
    }

    #[test]
    fn speech_is_normalised_regardless_of_input_level_and_pauses() {
        for amplitude in [0.02, 0.2, 0.95] {
            let signal = normalize(test_signal(amplitude), SilenceTrimming::Prompt);
            let speech: Vec<f32> =
                signal[4_100..7_900].iter().map(|sample| f32::from(*sample) / 32_767.0).collect();
            assert!(
                (0.095..0.105).contains(&rms(&speech)),
                "amplitude {amplitude} was normalised to the wrong level: {}",
                rms(&speech)
            );
        }
    }

    #[test]
    fn short_word_with_a_faint_ending_is_not_too_loud() {
        let amplitude = |n: usize| if n < 800 { 0.3 } else { 0.005 };
        let word = (0..2_400).map(|n| amplitude(n) * (n as f32 * 0.3).sin()).collect();
        let highest = normalize(word, SilenceTrimming::Fragment).into_iter().max();
        assert!(highest.is_some_and(|highest| (4_000..5_500).contains(&highest)), "{highest:?}");
    }

    #[test]
    fn silence_is_trimmed_only_at_the_ends() {
        let signal = normalize(test_signal(0.3), SilenceTrimming::Prompt);
        assert_eq!(signal.len(), 4_000 + 16_000 + 4_000);
        assert_eq!(
            normalize(test_signal(0.3), SilenceTrimming::Fragment).len(),
            240 + 16_000 + 240
        );
    }

    #[test]
    fn silence_is_not_amplified_and_peaks_are_not_clipped() {
        let noise: Vec<f32> = (0..16_000).map(|n| 0.000_5 * (n as f32 * 1.3).sin()).collect();
        let silence = normalize(noise, SilenceTrimming::Prompt);
        assert_eq!(silence.len(), 16_000);
        assert!(silence.iter().all(|sample| sample.abs() < 20));
        let mut peaks = test_signal(0.05);
        (16_100..20_000).step_by(400).for_each(|index| peaks[index] = 0.8);
        let highest = normalize(peaks, SilenceTrimming::Prompt).into_iter().max();
        assert!(highest.is_some_and(|highest| (23_000..32_767).contains(&highest)), "{highest:?}");
    }
}
