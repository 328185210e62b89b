//! Voice activity detection for one leg: speech is audio that is clearly louder than the leg's noise.

use media::decoding::SampleRate;

use super::ms_to_samples;
use super::time_ranges::TimeRanges;
use crate::frame::{power, stride};

const BLOCK_LENGTH: i64 = ms_to_samples(20);
/// The range of the noise estimate. With `SPEECH_TO_NOISE_MIN`, audio below about -50 dBFS is never
/// speech, and audio above -31 dBFS always is.
const NOISE_POWER_MIN: f32 = 35.0 * 35.0;
const NOISE_POWER_MAX: f32 = 300.0 * 300.0;
const SPEECH_TO_NOISE_MIN: f32 = 9.0;
/// The noise estimate falls at once, and rises by this factor per block: about 4 dB per second.
const NOISE_RISE: f32 = 1.02;
/// A pause up to this length does not end a span of speech.
const PAUSE_MAX: i64 = ms_to_samples(500);
/// A shorter span is a click.
const SPEECH_MIN: i64 = ms_to_samples(100);

pub(crate) struct SpeechDetector {
    noise_power: f32,
    spans: TimeRanges,
}

impl Default for SpeechDetector {
    fn default() -> SpeechDetector {
        SpeechDetector { noise_power: NOISE_POWER_MAX, spans: TimeRanges::default() }
    }
}

impl SpeechDetector {
    pub(crate) fn push(&mut self, position: i64, audio: &[i16], rate: SampleRate) {
        for (index, block) in audio.chunks(BLOCK_LENGTH as usize / stride(rate)).enumerate() {
            let (start, power) = (position + index as i64 * BLOCK_LENGTH, power(block));
            if power > SPEECH_TO_NOISE_MIN * self.noise_power {
                let previous_end = self.spans.iter().next_back().map(|span| span.end);
                let joined = previous_end.filter(|end| start - end <= PAUSE_MAX);
                self.spans.insert(joined.unwrap_or(start)..start + BLOCK_LENGTH);
            }
            self.noise_power =
                power.min(self.noise_power * NOISE_RISE).clamp(NOISE_POWER_MIN, NOISE_POWER_MAX);
        }
    }

    /// Forgets the spans that ended before a position.
    pub(crate) fn forget(&mut self, before: i64) {
        self.spans.remove_ended(before);
    }

    /// Returns the spans of speech before `end`.
    pub(crate) fn spans(&self, end: i64) -> TimeRanges {
        self.spans.within(0..end).filter(|span| span.end - span.start >= SPEECH_MIN).collect()
    }
}
