//! Schedules the key presses that are sent to one leg's remote party, in frames of 20 ms.
//!
//! A key press starts as soon as it is detected and lasts as long as the original. Short key
//! presses and pauses are extended, so that digits that arrive in a burst remain distinguishable.

use std::collections::VecDeque;
use std::f64::consts::TAU;

use super::{COLUMN_HZ, Digit, EventPayload, KeyPress, ROW_HZ};
use crate::outgoing_stream::FRAME_SAMPLES;
use crate::receiver::AudioFrame;

/// The number of key presses that can wait to be sent.
const QUEUE_MAX: usize = 32;
/// The shortest key press that is sent: 80 ms.
const SAMPLES_MIN: u32 = 80 * 8;
/// The longest key press that is sent, 8 seconds, which fits the 16-bit duration of RFC 4733.
const SAMPLES_MAX: u32 = 8_000 * 8;
/// The longest reported duration that is reproduced: 2 seconds. A key press lasts longer only while
/// the key is still held, so that a wrong duration does not interrupt the audio for long.
const REPORTED_SAMPLES_MAX: u32 = 2_000 * 8;
/// The same limit while up to three other key presses wait: 240 ms. If more wait, each key press is
/// as short as possible.
const HURRIED_SAMPLES_MAX: u32 = 240 * 8;
/// The number of frames without news of a held key after which its end packets count as lost.
const IDLE_FRAMES_MAX: u32 = 10;
/// The number of frames between two key presses. The first two repeat the RFC 4733 end packet.
const PAUSE_FRAMES: u32 = 3;
/// The amplitudes of the row and column tones: -10 and -8 dBm0.
const AMPLITUDES: [f64; 2] = [7_100.0, 8_900.0];

/// The key presses that are being sent to one remote party.
#[derive(Debug, Default)]
pub(crate) struct DtmfSender {
    /// The key press that is being sent, followed by those that wait.
    queue: VecDeque<KeyPress>,
    /// The last frame of the key press that is being sent.
    last_frame: Option<DtmfFrame>,
    /// The number of frames since the newest key press was last updated.
    idle_frames: u32,
    /// The RTP timestamp of the RFC 4733 packets of the key press that is being sent.
    pub(crate) timestamp: u32,
}

/// 20 ms of a key press or of the pause after it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct DtmfFrame {
    pub(crate) digit: Digit,
    /// The duration of the key press up to the end of this frame.
    pub(crate) samples: u32,
    /// `Some(0)` in the last frame of the key press, and counted up during the pause.
    frames_since_end: Option<u32>,
}

impl DtmfSender {
    /// Queues a new key press or updates the newest one. Returns false if the queue is full.
    pub(crate) fn push(&mut self, press: KeyPress) -> bool {
        if press.is_new {
            if self.queue.len() == QUEUE_MAX {
                return false;
            }
            self.queue.push_back(press);
            self.idle_frames = 0;
        } else if let Some(newest) = self.queue.back_mut().filter(|newest| newest.id == press.id) {
            newest.samples = newest.samples.max(press.samples);
            newest.has_ended |= press.has_ended;
            self.idle_frames = 0;
        }
        true
    }

    /// Returns the next frame, or `None` if all key presses have been sent.
    pub(crate) fn next_frame(&mut self) -> Option<DtmfFrame> {
        let press = *self.queue.front()?;
        self.idle_frames = self.idle_frames.saturating_add(1);
        let frame = match self.last_frame {
            Some(last @ DtmfFrame { frames_since_end: Some(frames), .. }) => {
                DtmfFrame { frames_since_end: Some(frames + 1), ..last }
            }
            last => {
                let samples = last.map_or(0, |last| last.samples) + FRAME_SAMPLES;
                let is_released =
                    press.has_ended || self.queue.len() > 1 || self.idle_frames > IDLE_FRAMES_MAX;
                let longest = match self.queue.len() {
                    1 => REPORTED_SAMPLES_MAX,
                    2..=4 => HURRIED_SAMPLES_MAX,
                    _ => SAMPLES_MIN,
                };
                let is_complete = samples >= press.samples.clamp(SAMPLES_MIN, longest);
                let ends = (is_released && is_complete) || samples >= SAMPLES_MAX;
                DtmfFrame { digit: press.digit, samples, frames_since_end: ends.then_some(0) }
            }
        };
        self.last_frame = Some(frame);
        if frame.frames_since_end == Some(PAUSE_FRAMES) {
            self.queue.pop_front();
            self.last_frame = None;
        }
        Some(frame)
    }

    pub(crate) fn is_finished(&self) -> bool {
        self.queue.is_empty()
    }
}

impl DtmfFrame {
    pub(crate) fn starts_key_press(self) -> bool {
        self.samples == FRAME_SAMPLES
    }

    pub(crate) fn ends_key_press(self) -> bool {
        self.frames_since_end == Some(0)
    }

    /// Returns the frame as an RFC 4733 event. The end packet is sent three times (2.5.1.4).
    pub(crate) fn event(self) -> Option<EventPayload> {
        let (end, duration) = (self.frames_since_end.is_some(), self.samples as u16);
        (self.frames_since_end != Some(PAUSE_FRAMES)).then_some(EventPayload {
            digit: self.digit,
            end,
            duration,
        })
    }

    /// Returns the frame as in-band audio, which is silent during the pause.
    pub(crate) fn audio(self) -> AudioFrame {
        if self.frames_since_end.is_some_and(|frames| frames > 0) {
            return [0; FRAME_SAMPLES as usize];
        }
        let (row, column) = self.digit.position();
        std::array::from_fn(|n| {
            let seconds = f64::from(self.samples - FRAME_SAMPLES + n as u32) / 8_000.0;
            let wave = |hz: f32| (TAU * f64::from(hz) * seconds).sin();
            (AMPLITUDES[0] * wave(ROW_HZ[row]) + AMPLITUDES[1] * wave(COLUMN_HZ[column])) as i16
        })
    }
}
