//! The soft tone that a caller hears while the result of speech recognition is late.
//!
//! The gateway keeps listening while the tone plays. Each note is shorter than the shortest sound
//! that counts as speech, so its echo is never mistaken for the caller, however loud or distorted.

use std::f64::consts::{PI, TAU};
use std::sync::LazyLock;

use crate::media_interface::Codec;
use crate::prompt_store::EncodedPrompt;
use crate::tone_detection::SAMPLE_RATE_HZ;

/// The frequencies of the two notes, which repeat every second.
pub const WAITING_TONE_HZ: [f64; 2] = [524.0, 655.0];
/// The peak amplitude of a note, which is 24 dB below full scale.
const AMPLITUDE: f64 = 2_000.0;
/// The length of a note (50 ms).
const NOTE_SAMPLES: usize = 400;
/// The time from the start of the first note to the start of the second (240 ms).
const INTERVAL_SAMPLES: usize = 1_920;

static TONE: LazyLock<EncodedPrompt> = LazyLock::new(|| EncodedPrompt::new(&samples()));

/// Returns the 20 ms frame with this index, in the G.711 law of `codec`.
pub(crate) fn frame(codec: Codec, number: u64) -> &'static [u8] {
    TONE.frame(codec, number)
}

/// Returns one period of the tone as linear PCM.
pub(crate) fn samples() -> Vec<i16> {
    let mut audio = vec![0; SAMPLE_RATE_HZ as usize];
    for (interval, hz) in audio.chunks_mut(INTERVAL_SAMPLES).zip(WAITING_TONE_HZ) {
        for (n, sample) in interval.iter_mut().take(NOTE_SAMPLES).enumerate() {
            let envelope = (PI * n as f64 / NOTE_SAMPLES as f64).sin().powi(2);
            let wave = (TAU * hz * n as f64 / f64::from(SAMPLE_RATE_HZ)).sin();
            *sample = (AMPLITUDE * envelope * wave).round() as i16;
        }
    }
    audio
}
