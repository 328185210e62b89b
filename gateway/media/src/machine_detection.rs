//! Answering machine detection (AMD) in a stream of 8 kHz audio. This module performs no I/O and
//! reads no clock.
//!
//! A person stops and waits for an answer, even after a receptionist's greeting of six seconds,
//! whereas a recorded greeting goes on or ends with a beep. Everything else, such as silence, noise or a short greeting, counts as a person, because hanging
//! up on a person is worse than connecting an agent to a machine.

mod beep_detector;
#[cfg(test)]
mod tests;

use self::beep_detector::BeepDetector;
use crate::timer_wheel::FRAME_MS;
use crate::voice_activity::{FRAME_SAMPLES, FrameClass, FrameClassifier, mean_amplitude};

/// A line on which nobody has spoken after this long counts as a person.
const INITIAL_SILENCE_MS: u64 = 2_000;
/// A pause of this length ends the shortest greeting.
const PAUSE_MS_MIN: u64 = 700;
/// The pause grows by this fraction of the greeting, because a machine pauses between sentences.
const PAUSE_DIVISOR: u64 = 4;
/// The longest pause. An agent must be connected within two seconds of the greeting's end, and the
/// shard needs the rest of that time.
const PAUSE_MS_MAX: u64 = 1_240;
/// The length of a machine's greeting if the shard names none.
const RELEASED_GREETING_MS: u64 = 3_000;
/// A sound that may be a beep or the next word delays the verdict by at most this long.
const SOUND_GRACE_MS: u64 = 120;
/// A beep indicates a machine only after a greeting of this length. An earlier tone may be a
/// network's signal or a call recorder's warning.
const GREETING_BEFORE_BEEP_MS_MIN: u64 = 1_000;
/// A machine's greeting is voiced for at least one in this many frames. Background noise is not.
const VOICED_SHARE_DIVISOR: u64 = 4;
/// The verdict comes at most this much later than the longest greeting of a person would end.
const ANALYSIS_EXTRA_MS: u64 = 1_800;
/// Speech that is this many times quieter than the loudest part of the greeting is not the
/// greeting. It may come from a television or from other people in the room.
const BACKGROUND_ATTENUATION: u32 = 6;
/// The quiet time that confirms the end of a beep. It bridges lost packets and double beeps.
const AFTER_BEEP_SILENCE_MS: u64 = 240;
/// A machine that has been silent for this long is not going to beep. It is already recording, and
/// many hang up after five seconds of silence.
const BEEP_SILENCE_MS_MAX: u64 = 3_000;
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
    Person {
        /// The time since the greeting ended, or 0 if there was none.
        silence_ms: u64,
    },
    /// An answering machine answered.
    Machine,
    /// The machine's beep has ended, so it is recording.
    Beep,
    /// The machine's greeting has ended without a beep.
    NoBeep,
}

/// Analyses the audio of one answered call. All times are positions in that audio.
#[derive(Debug)]
pub struct MachineDetector {
    /// A greeting that lasts this long is a machine's.
    greeting_ms_max: u64,
    pause_ms_max: u64,
    /// The level of the loudest speech so far, and the smoothed level of the latest speech.
    peak_level: u32,
    speech_level: u32,
    /// True if the latest frame is louder than the line and the background.
    hears_sound: bool,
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

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum State {
    Classifying,
    AwaitingBeep,
    /// A beep was heard, and its latest tone ended at `tone_ms`.
    Beeping {
        tone_ms: u64,
    },
    Finished,
}

impl MachineDetector {
    /// Creates a detector that takes a greeting of `greeting_ms_max` for a machine's. A shard before
    /// cluster version 15 passes 0. It waits only briefly for the verdict, and allows for no long pause.
    pub fn new(greeting_ms_max: u64) -> Self {
        let (greeting_ms_max, pause_ms_max) = match greeting_ms_max {
            0 => (RELEASED_GREETING_MS, PAUSE_MS_MIN),
            _ => (greeting_ms_max, PAUSE_MS_MAX),
        };
        Self {
            greeting_ms_max,
            pause_ms_max,
            peak_level: 0,
            speech_level: 0,
            hears_sound: false,
            classifier: FrameClassifier::default(),
            beep: BeepDetector::default(),
            pending: Vec::new(),
            now_ms: 0,
            voiced_bits: 0,
            greeting: None,
            state: State::Classifying,
        }
    }

    /// Analyses more audio, and returns the results that it leads to.
    pub fn push(&mut self, samples: &[i16]) -> Vec<DetectionResult> {
        let mut audio = std::mem::take(&mut self.pending);
        audio.extend_from_slice(samples);
        let (frames, rest) = audio.as_chunks::<FRAME_SAMPLES>();
        self.pending = rest.to_vec();
        frames.iter().filter_map(|frame| self.analyse(frame)).collect()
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
        self.hears_sound =
            !self.is_background_talk(frame, class) && class != FrameClass::Background;
        self.track_greeting(class);
        let (state, result) = self.transition();
        self.state = state;
        result
    }

    /// Returns true if the frame is much quieter than the person who answered. A machine's greeting
    /// may continue in a quieter voice, so this applies only until the verdict.
    fn is_background_talk(&mut self, frame: &[i16], class: FrameClass) -> bool {
        let level = mean_amplitude(frame.iter().copied());
        if class == FrameClass::Voiced {
            self.speech_level = (3 * self.speech_level + level) / 4;
            self.peak_level = self.peak_level.max(self.speech_level);
        }
        self.state == State::Classifying && level * BACKGROUND_ATTENUATION < self.peak_level
    }

    fn track_greeting(&mut self, class: FrameClass) {
        let is_voiced = self.hears_sound && class == FrameClass::Voiced && !self.beep.hears_tone();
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
            let person = DetectionResult::Person { silence_ms: 0 };
            return (self.now_ms >= INITIAL_SILENCE_MS).then_some(person);
        };
        let length_ms = greeting.end_ms - greeting.start_ms;
        let pause_ms = (PAUSE_MS_MIN + length_ms / PAUSE_DIVISOR).min(self.pause_ms_max);
        let (machine_ms, pause_ms) = match (self.beep.hears_beep(), self.hears_sound) {
            (true, _) => (GREETING_BEFORE_BEEP_MS_MIN, pause_ms),
            (false, true) => (self.greeting_ms_max, pause_ms + SOUND_GRACE_MS),
            (false, false) => (self.greeting_ms_max, pause_ms),
        };
        if length_ms >= machine_ms && greeting.voiced_total_ms * VOICED_SHARE_DIVISOR >= length_ms {
            return Some(DetectionResult::Machine);
        }

        let silence_ms = self.now_ms - greeting.end_ms;
        let is_too_late = self.now_ms >= self.greeting_ms_max + ANALYSIS_EXTRA_MS;
        (silence_ms >= pause_ms || is_too_late).then_some(DetectionResult::Person { silence_ms })
    }
}
