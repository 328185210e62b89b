//! Finds the start and the end of one utterance in a stream of 8 kHz audio (endpointing). This
//! module performs no I/O and reads no clock.

use crate::timer_wheel::FRAME_MS;
use crate::voice_activity::{FRAME_SAMPLES, FrameClass, FrameClassifier};

#[cfg(test)]
mod tests;

/// The longest utterance, including the audio that is kept before it.
pub const UTTERANCE_MS_MAX: u64 = 15_000;
const UTTERANCE_FRAMES_MAX: usize = (UTTERANCE_MS_MAX / FRAME_MS) as usize;
/// Speech is a sound of at least this many frames (80 ms). The edges of a tone are shorter.
const SOUND_FRAMES_MIN: usize = 4;
/// In speech, at least this many of a sound's latest eight frames are voiced.
const VOICED_FRAMES_MIN: u32 = 3;
/// This much audio (300 ms) is kept before and after the speech, because the first and the last
/// sounds of a word can be quieter than the line's noise.
const MARGIN_FRAMES: usize = 15;
/// Other sounds belong to the speech if they are this close to it (300 ms), as consonants are.
const CONSONANT_FRAMES_MAX: usize = 15;
/// A word becomes voiced within this many frames (200 ms).
const ONSET_FRAMES_MAX: usize = 10;
/// The most audio (1 s) that is kept while nobody speaks.
const PRE_ROLL_FRAMES_MAX: usize = 50;

/// The progress of an [`Endpointer`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum EndpointerState {
    /// Nobody has spoken yet.
    Waiting,
    /// The utterance has begun.
    Speaking {
        /// The time since the last sound of speech.
        silence_ms: u64,
    },
    /// The utterance has ended, and further audio is ignored.
    Ended {
        /// The time between the last sound of speech and the end.
        silence_ms: u64,
    },
}

/// Collects one utterance.
#[derive(Debug)]
pub struct Endpointer {
    classifier: FrameClassifier,
    end_silence_ms: u64,
    /// The frame at which the speech began.
    first_frame: usize,
    /// The kept frames, followed by the samples that do not fill a frame yet.
    samples: Vec<i16>,
    /// The number of kept frames.
    frames: usize,
    /// The length of the current sound in frames.
    sound_frames: usize,
    /// One bit for each of the current sound's latest frames, which is set if the frame is voiced.
    voiced_bits: u8,
    /// The number of frames since the last sound that may belong to speech.
    since_sound: usize,
    /// The number of frames since the last voiced speech, or `None` before the utterance.
    since_voice: Option<usize>,
}

impl Endpointer {
    /// Creates an endpointer for which a pause of `end_silence_ms` ends the utterance.
    pub fn new(end_silence_ms: u64) -> Self {
        Self {
            classifier: FrameClassifier::default(),
            end_silence_ms,
            first_frame: 0,
            samples: Vec::new(),
            frames: 0,
            sound_frames: 0,
            voiced_bits: 0,
            since_sound: MARGIN_FRAMES,
            since_voice: None,
        }
    }

    /// Analyses more audio. `prompt_level` is the mean amplitude of the prompt that may echo in it.
    pub fn push(&mut self, samples: &[i16], prompt_level: u32) {
        if self.has_ended() {
            return;
        }
        self.samples.extend_from_slice(samples);
        while !self.has_ended()
            && let Some(frame) = self.samples.as_chunks::<FRAME_SAMPLES>().0.get(self.frames)
        {
            let class = self.classifier.classify(frame, prompt_level);
            self.advance(class);
        }
    }

    /// Returns the progress of the utterance.
    pub fn state(&self) -> EndpointerState {
        let silence_ms = self.silence_ms();
        let is_pause_over = silence_ms >= self.end_silence_ms && !self.is_sound_beginning();
        if self.since_voice.is_none() {
            EndpointerState::Waiting
        } else if is_pause_over || self.frames >= UTTERANCE_FRAMES_MAX {
            EndpointerState::Ended { silence_ms }
        } else {
            EndpointerState::Speaking { silence_ms }
        }
    }

    /// Returns the time from the first to the latest sound of speech.
    pub fn speech_ms(&self) -> u64 {
        let pause_and_margin = self.first_frame.saturating_add(self.since_sound);
        self.frames.saturating_sub(pause_and_margin) as u64 * FRAME_MS
    }

    /// Returns the time since the latest sound of speech.
    pub fn silence_ms(&self) -> u64 {
        self.since_sound as u64 * FRAME_MS
    }

    /// Returns true if a sound has just begun. It delays the end of a pause, because it may turn out
    /// to be speech.
    pub fn is_sound_beginning(&self) -> bool {
        (1..=ONSET_FRAMES_MAX).contains(&self.sound_frames)
    }

    /// Returns the speech so far with a margin on each side, up to [`UTTERANCE_MS_MAX`]. Silence
    /// completes the margin if a phone with silence suppression has sent no audio after the speech.
    pub fn utterance(&self) -> Vec<i16> {
        let end = self.frames.saturating_sub(self.since_sound) + MARGIN_FRAMES;
        let mut samples = self.samples.clone();
        samples.resize(end.min(UTTERANCE_FRAMES_MAX) * FRAME_SAMPLES, 0);
        samples
    }

    fn has_ended(&self) -> bool {
        matches!(self.state(), EndpointerState::Ended { .. })
    }

    fn advance(&mut self, class: FrameClass) {
        self.frames += 1;
        (self.sound_frames, self.voiced_bits) = match class {
            FrameClass::Background | FrameClass::Tone => (0, 0),
            FrameClass::Unvoiced => (self.sound_frames + 1, self.voiced_bits << 1),
            FrameClass::Voiced => (self.sound_frames + 1, (self.voiced_bits << 1) | 1),
        };
        let is_voice = self.sound_frames >= SOUND_FRAMES_MIN
            && self.voiced_bits.count_ones() >= VOICED_FRAMES_MIN;
        if is_voice && self.since_voice.is_none() {
            self.first_frame = self.frames.saturating_sub(self.sound_frames);
        }
        self.since_voice = match is_voice {
            true => Some(0),
            false => self.since_voice.map(|frames| frames + 1),
        };
        let is_speech = class != FrameClass::Background
            && self.since_voice.is_none_or(|frames| frames <= CONSONANT_FRAMES_MAX);
        self.since_sound = if is_speech { 0 } else { self.since_sound.saturating_add(1) };
        if self.since_voice.is_none() {
            // Recent sounds are kept with their margin, because they may be the first consonants.
            let is_quiet = self.since_sound >= MARGIN_FRAMES;
            let kept = self.frames.min(if is_quiet { MARGIN_FRAMES } else { PRE_ROLL_FRAMES_MAX });
            self.samples.drain(..(self.frames - kept) * FRAME_SAMPLES);
            self.frames = kept;
        }
    }
}
