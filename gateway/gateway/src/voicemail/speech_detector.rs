//! Finds the part of a voicemail recording in which the caller speaks. Silence, steady line noise,
//! clicks and busy tones are not speech.
//!
//! A busy tone is what an analogue line or a PBX sends after the caller has hung up. Its cadence
//! differs by country (ITU-T E.180, Supplement 2), so every short pure tone at one of the usual
//! frequencies is ignored, whatever its rhythm.

use std::{f32::consts::TAU, ops::Range};

use media::voice_activity::{FRAME_SAMPLES, NoiseFloor, mean_amplitude};

/// A burst continues across this many quiet frames, such as lost packets.
const GAP_FRAMES_MAX: usize = 3;
/// Speech has this many loud frames in a row that are no busy tone. Clicks, and the edges of tones
/// and of lost packets, have fewer.
const SPEECH_FRAMES_MIN: usize = 5;
/// A burst with more loud frames (1 s) is no busy tone.
const TONE_FRAMES_MAX: usize = 50;
/// This many consecutive tone frames end the speech that precedes them without a pause.
const TONE_ONSET_FRAMES: usize = 6;
/// These frequencies in Hz cover the single busy tones of 400, 425, 440 and 450 Hz with their
/// tolerances.
const SINGLE_TONES_HZ: [f32; 4] = [390.0, 410.0, 430.0, 450.0];
/// The busy tone of North America and parts of Asia.
const DUAL_TONE_HZ: [f32; 2] = [480.0, 620.0];
/// The share of a frame's energy that a tone must have.
const TONE_SHARE_MIN: f32 = 0.7;
/// The share of a frame's energy that each frequency of a dual tone must have.
const COMPONENT_SHARE_MIN: f32 = 0.1;

/// Classifies a recording's audio as it arrives.
#[derive(Default)]
pub(super) struct SpeechDetector {
    /// Samples that do not fill a frame yet.
    pending: Vec<i16>,
    /// The index of the next frame.
    next_frame: usize,
    noise: NoiseFloor,
    quiet_frames: usize,
    burst: Option<Burst>,
    /// The frames from the start of the first speech to the end of the last.
    speech: Option<Range<usize>>,
}

/// A run of loud frames.
#[derive(Default)]
struct Burst {
    first_frame: usize,
    loud_frames: usize,
    /// How many of the latest loud frames are a busy tone.
    tone_run: usize,
    /// How many of the latest loud frames are not a busy tone.
    other_run: usize,
    is_speech: bool,
}

impl SpeechDetector {
    /// Analyses more audio, and returns true if it contains speech.
    pub(super) fn push(&mut self, samples: &[i16]) -> bool {
        let before = self.speech.clone();
        let mut pending = std::mem::take(&mut self.pending);
        pending.extend_from_slice(samples);
        pending.as_chunks::<FRAME_SAMPLES>().0.iter().for_each(|frame| self.push_frame(frame));
        pending.drain(..pending.len() - pending.len() % FRAME_SAMPLES);
        self.pending = pending;
        self.speech != before
    }

    /// Returns the samples from the start of the first speech to the end of the last.
    pub(super) fn speech(&self) -> Option<Range<usize>> {
        self.speech.as_ref().map(|frames| frames.start * FRAME_SAMPLES..frames.end * FRAME_SAMPLES)
    }

    fn push_frame(&mut self, frame: &[i16]) {
        let index = self.next_frame;
        self.next_frame += 1;
        if !self.is_loud(frame) {
            self.quiet_frames += 1;
            self.burst.take_if(|_| self.quiet_frames > GAP_FRAMES_MAX);
            return;
        }
        self.quiet_frames = 0;
        let burst = self.burst.get_or_insert(Burst { first_frame: index, ..Burst::default() });
        let is_tone = is_busy_tone(frame);
        burst.loud_frames += 1;
        (burst.tone_run, burst.other_run) =
            if is_tone { (burst.tone_run + 1, 0) } else { (0, burst.other_run + 1) };
        burst.is_speech |= burst.other_run >= SPEECH_FRAMES_MIN;
        if burst.is_speech && burst.tone_run == TONE_ONSET_FRAMES {
            (burst.is_speech, burst.loud_frames) = (false, TONE_ONSET_FRAMES);
        }
        if burst.loud_frames > TONE_FRAMES_MAX || (burst.is_speech && !is_tone) {
            let start = self.speech.as_ref().map_or(burst.first_frame, |speech| speech.start);
            self.speech = Some(start..index + 1);
        }
    }

    fn is_loud(&mut self, frame: &[i16]) -> bool {
        let level = mean_amplitude(frame.iter().copied());
        self.noise.push(level);
        level > self.noise.threshold()
    }
}

fn is_busy_tone(frame: &[i16]) -> bool {
    let energy: f32 = frame.iter().map(|sample| f32::from(*sample).powi(2)).sum();
    let share = |hz: f32| energy_at(frame, hz) / energy;
    let [low, high] = DUAL_TONE_HZ.map(share);
    (low + high > TONE_SHARE_MIN && low.min(high) > COMPONENT_SHARE_MIN)
        || SINGLE_TONES_HZ.into_iter().any(|hz| share(hz) > TONE_SHARE_MIN)
}

/// Returns a frame's energy at one frequency, using the Goertzel algorithm.
fn energy_at(frame: &[i16], hz: f32) -> f32 {
    let coefficient = 2.0 * (TAU * hz / speech::SAMPLE_RATE_HZ as f32).cos();
    let (last, before) = frame.iter().fold((0.0_f32, 0.0_f32), |(last, before), sample| {
        (f32::from(*sample) + coefficient * last - before, last)
    });
    2.0 * (last * last + before * before - coefficient * last * before) / frame.len() as f32
}

#[cfg(test)]
mod tests {
    use speech::{Language, builtin_voice};

    use super::*;

    const SAMPLES_PER_MS: usize = 8;
    /// Busy and congestion tones: frequencies in Hz, and alternating on and off times in ms.
    const BUSY_TONES: [(&str, &[f32], &[usize]); 13] = [
        ("Germany", &[425.0], &[480, 480]),
        ("Germany, congestion", &[425.0], &[240, 240]),
        ("Spain, at the lower tolerance", &[410.0], &[170, 170]),
        ("Sweden", &[425.0], &[250, 750]),
        ("Russia", &[425.0], &[350, 350]),
        ("France", &[440.0], &[500, 500]),
        ("United Kingdom", &[400.0], &[375, 375]),
        ("United Kingdom, congestion", &[400.0], &[400, 350, 225, 525]),
        ("India", &[400.0], &[750, 750]),
        ("Japan, at the lower tolerance", &[380.0], &[500, 500]),
        ("China", &[450.0], &[350, 350]),
        ("North America", &[480.0, 620.0], &[500, 500]),
        ("North America, reorder", &[480.0, 620.0], &[250, 250]),
    ];

    fn tone(frequencies: &[f32], cadence: &[usize], amplitude: f32) -> Vec<i16> {
        let periods = cadence.iter().zip([true, false].into_iter().cycle()).cycle();
        let is_on = periods.flat_map(|(ms, is_on)| std::iter::repeat_n(is_on, ms * SAMPLES_PER_MS));
        let sample = |n: usize| -> f32 {
            frequencies.iter().map(|hz| amplitude * (TAU * hz * n as f32 / 8_000.0).sin()).sum()
        };
        (0..32_000).zip(is_on).map(|(n, is_on)| if is_on { sample(n) as i16 } else { 0 }).collect()
    }

    /// Returns where speech is found, in milliseconds, after adding noise of the given amplitude.
    fn detect(parts: &[&[i16]], noise: i16) -> Option<Range<usize>> {
        let (rng, mut detector) = (&mut fastrand::Rng::with_seed(1), SpeechDetector::default());
        let audio: Vec<i16> = parts
            .concat()
            .iter()
            .map(|sample| sample.saturating_add(rng.i16(-noise..=noise)))
            .collect();
        for packet in audio.chunks(240) {
            detector.push(packet);
        }
        detector.speech().map(|speech| speech.start / SAMPLES_PER_MS..speech.end / SAMPLES_PER_MS)
    }

    #[test]
    fn busy_tones_are_not_speech() {
        for (country, frequencies, cadence) in BUSY_TONES {
            for (amplitude, noise) in [(500.0, 8), (8_000.0, 400)] {
                let mut audio = tone(frequencies, cadence, amplitude);
                // One packet in 20 is lost, and the recording starts in the middle of a tone.
                audio.chunks_mut(160).skip(7).step_by(20).for_each(|packet| packet.fill(0));
                assert_eq!(detect(&[&audio[777..]], noise), None, "{country} at {amplitude}");
            }
        }
    }

    #[test]
    fn silence_noise_and_clicks_are_not_speech() {
        let (silence, click) = (vec![0; 16_050], [20_000, -20_000].repeat(160));
        for noise in [0, 8, 600] {
            assert_eq!(detect(&[&silence, &click, &silence, &click], noise), None, "{noise}");
        }
    }

    #[test]
    fn speech_is_found_between_silence_and_a_busy_tone() {
        let (silence, busy) = (vec![0; 16_000], tone(&[425.0], &[480, 480], 5_000.0));
        for language in Language::ALL {
            let phrase = builtin_voice::find(language, "goodbye").expect("the phrase is built in");
            for (attenuation, noise) in [(1, 400), (6, 8), (20, 8)] {
                let voice: Vec<i16> = phrase.samples().iter().map(|s| s / attenuation).collect();
                let found = detect(&[&silence, &voice, &busy], noise).expect("speech is found");
                // The phrase ends with a pause of 200 ms.
                let end = 2_000 + phrase.length_ms() as usize - 200;
                assert!(
                    found.start.abs_diff(2_000) < 300 && found.end.abs_diff(end) < 400,
                    "{language:?} at 1/{attenuation}: {found:?} should end at {end}"
                );
            }
        }
    }

    #[test]
    fn busy_tone_that_interrupts_speech_is_cut_off() {
        let (voice, busy) = (tone(&[900.0], &[1], 5_000.0), tone(&[425.0], &[480, 480], 5_000.0));
        let found = detect(&[&voice, &busy], 0).expect("speech is found");
        assert!((4_000..=4_100).contains(&found.end), "{found:?}");
    }

    #[test]
    fn continuous_tone_is_kept() {
        assert_eq!(detect(&[&tone(&[440.0], &[1], 5_000.0)], 0), Some(0..4_000));
    }
}
