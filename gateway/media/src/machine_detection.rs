//! Answering machine detection (AMD) in a stream of 8 kHz audio. This module performs no I/O and
//! reads no clock.
//!
//! A person says a few words and then waits, whereas a recorded greeting goes on or ends with a beep.
//! Everything else, such as silence, noise or a short greeting, counts as a person, because hanging
//! up on a person is worse than connecting an agent to a machine.

mod beep_detector;
#[cfg(test)]
mod tests;

use self::beep_detector::BeepDetector;
use crate::timer_wheel::FRAME_MS;
use crate::voice_activity::{FRAME_SAMPLES, FrameClass, FrameClassifier};

/// A line on which nobody has spoken after this long counts as a person.
const INITIAL_SILENCE_MS: u64 = 2_000;
/// A pause of this length ends the greeting.
const AFTER_GREETING_SILENCE_MS: u64 = 700;
/// A tone that may be a beep delays the verdict by at most this long.
const TONE_GRACE_MS: u64 = 140;
/// A greeting that lasts this long is a machine's.
const GREETING_MS_MAX: u64 = 3_000;
/// A beep indicates a machine only after a greeting of this length. An earlier tone may be a
/// network's signal or a call recorder's warning.
const GREETING_BEFORE_BEEP_MS_MIN: u64 = 1_000;
/// A machine's greeting is voiced for at least one in this many frames. Background noise is not.
const VOICED_SHARE_DIVISOR: u64 = 4;
/// The latest time of the verdict.
const ANALYSIS_MS_MAX: u64 = 4_800;
/// The quiet time that confirms the end of a beep. It bridges lost packets and double beeps.
const AFTER_BEEP_SILENCE_MS: u64 = 240;
/// A machine that has been silent for this long is not going to beep.
const BEEP_SILENCE_MS_MAX: u64 = 8_000;
/// The latest time of the result about the beep.
const BEEP_WAIT_MS_MAX: u64 = 59_000;
/// A sound is speech if this many of the latest eight frames are voiced.
const VOICED_FRAMES_MIN: u32 = 3;
/// Other sounds belong to the speech if they are this close to it, as consonants are.
const CONSONANT_MS_MAX: u64 = 100;

/// A result of the detection: either `Person`, or `Machine` followed by `Beep` or `NoBeep`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DetectionResult {
    /// A person answered, or the audio leaves doubt.
    Person,
    /// An answering machine answered.
    Machine,
    /// The machine's beep has ended, so it is recording.
    Beep,
    /// The machine did not beep.
    NoBeep,
}

/// Analyses the audio of one answered call. All times are positions in that audio.
#[derive(Debug, Default)]
pub struct MachineDetector {
    classifier: FrameClassifier,
    beep: BeepDetector,
    /// The samples that do not fill a frame yet.
    pending: Vec<i16>,
    now_ms: u64,
    /// One bit for each of the latest frames, which is set if the frame is voiced.
    voiced_bits: u8,
    greeting: Option<Greeting>,
    state: State,
}

/// The speech that has been heard so far.
#[derive(Clone, Copy, Debug)]
struct Greeting {
    start_ms: u64,
    /// The end of the latest voiced speech.
    voice_ms: u64,
    /// The end of the latest speech, including consonants.
    end_ms: u64,
    voiced_total_ms: u64,
}

#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
enum State {
    #[default]
    Classifying,
    AwaitingBeep,
    /// A beep was heard, and its latest tone ended at `tone_ms`.
    Beeping {
        tone_ms: u64,
    },
    Finished,
}

impl MachineDetector {
    /// Analyses more audio, and returns the results that it leads to.
    pub fn push(&mut self, samples: &[i16]) -> Vec<DetectionResult> {
        let mut audio = std::mem::take(&mut self.pending);
        audio.extend_from_slice(samples);
        let frames = audio.chunks_exact(FRAME_SAMPLES);
        self.pending = frames.remainder().to_vec();
        frames.filter_map(|frame| self.analyse(frame)).collect()
    }

    /// Returns true once the last result has been returned.
    pub fn is_finished(&self) -> bool {
        self.state == State::Finished
    }

    fn analyse(&mut self, frame: &[i16]) -> Option<DetectionResult> {
        if self.is_finished() {
            return None;
        }
        self.now_ms += FRAME_MS;
        let class = self.classifier.classify(frame, 0);
        self.beep.push(frame, class);
        self.track_greeting(class);
        let (state, result) = self.transition();
        self.state = state;
        result
    }

    fn track_greeting(&mut self, class: FrameClass) {
        let is_voiced = class == FrameClass::Voiced && !self.beep.hears_tone();
        self.voiced_bits = (self.voiced_bits << 1) | u8::from(is_voiced);
        let now_ms = self.now_ms;
        if is_voiced && self.voiced_bits.count_ones() >= VOICED_FRAMES_MIN {
            let start_ms = now_ms - u64::from(VOICED_FRAMES_MIN) * FRAME_MS;
            let first = Greeting { start_ms, voice_ms: 0, end_ms: 0, voiced_total_ms: 0 };
            let greeting = self.greeting.get_or_insert(first);
            greeting.voice_ms = now_ms;
            greeting.voiced_total_ms += FRAME_MS;
        }
        if let Some(greeting) = &mut self.greeting
            && class != FrameClass::Background
            && now_ms - greeting.voice_ms <= CONSONANT_MS_MAX
        {
            greeting.end_ms = now_ms;
        }
    }

    fn transition(&self) -> (State, Option<DetectionResult>) {
        let now_ms = self.now_ms;
        let voice_ms = self.greeting.map_or(0, |greeting| greeting.voice_ms);
        let beeping = State::Beeping { tone_ms: now_ms };
        match self.state {
            State::Classifying => match self.verdict() {
                None => (State::Classifying, None),
                Some(DetectionResult::Machine) => {
                    let next = if self.beep.hears_beep() { beeping } else { State::AwaitingBeep };
                    (next, Some(DetectionResult::Machine))
                }
                person => (State::Finished, person),
            },
            State::Finished => (State::Finished, None),
            State::AwaitingBeep | State::Beeping { .. } if now_ms >= BEEP_WAIT_MS_MAX => {
                (State::Finished, Some(DetectionResult::NoBeep))
            }
            State::AwaitingBeep if self.beep.hears_beep() => (beeping, None),
            State::AwaitingBeep if now_ms - voice_ms >= BEEP_SILENCE_MS_MAX => {
                (State::Finished, Some(DetectionResult::NoBeep))
            }
            State::AwaitingBeep => (State::AwaitingBeep, None),
            State::Beeping { .. } if self.beep.hears_tone() => (beeping, None),
            // The greeting goes on, so the tone was not the signal to speak.
            State::Beeping { tone_ms } if voice_ms > tone_ms => (State::AwaitingBeep, None),
            State::Beeping { tone_ms } if now_ms - tone_ms >= AFTER_BEEP_SILENCE_MS => {
                (State::Finished, Some(DetectionResult::Beep))
            }
            State::Beeping { tone_ms } => (State::Beeping { tone_ms }, None),
        }
    }

    /// Returns `Person` or `Machine` once the audio so far allows a decision.
    fn verdict(&self) -> Option<DetectionResult> {
        let Some(greeting) = self.greeting else {
            return (self.now_ms >= INITIAL_SILENCE_MS).then_some(DetectionResult::Person);
        };
        let length_ms = greeting.end_ms - greeting.start_ms;
        let (machine_ms, pause_ms) = match (self.beep.hears_beep(), self.beep.hears_tone()) {
            (true, _) => (GREETING_BEFORE_BEEP_MS_MIN, AFTER_GREETING_SILENCE_MS),
            (false, true) => (GREETING_MS_MAX, AFTER_GREETING_SILENCE_MS + TONE_GRACE_MS),
            (false, false) => (GREETING_MS_MAX, AFTER_GREETING_SILENCE_MS),
        };
        if length_ms >= machine_ms && greeting.voiced_total_ms * VOICED_SHARE_DIVISOR >= length_ms {
            return Some(DetectionResult::Machine);
        }
        let has_ended = self.now_ms - greeting.end_ms >= pause_ms;
        (has_ended || self.now_ms >= ANALYSIS_MS_MAX).then_some(DetectionResult::Person)
    }
}
