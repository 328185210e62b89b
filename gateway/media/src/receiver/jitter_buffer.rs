//! An adaptive jitter buffer, which turns one party's ordered audio into a frame every 20 ms.
//!
//! When it runs empty, it conceals the hole and then continues where it was. Its delay thereby grows
//! to what the network needs, and no speech is lost. Delay that was not needed for some seconds is
//! cut out again, if possible in a pause.

use std::collections::VecDeque;

use super::concealment::{Concealer, PERIOD_MS, crossfade, most_similar};
use crate::outgoing_stream::FRAME_SAMPLES;
use crate::rtp::RtpHeader;
use crate::transcoding::SampleRate;
use crate::voice_activity::mean_amplitude;

const FRAME: usize = FRAME_SAMPLES as usize;
const SAMPLES_PER_MS: usize = SampleRate::Narrow.samples_per_ms();
/// The audio that remains after each frame on a perfect network. It absorbs 20 to 40 ms of jitter.
const RESERVE_SAMPLES: usize = FRAME;
/// Older audio is discarded when the buffer holds more than this.
const BUFFERED_SAMPLES_MAX: usize = 300 * SAMPLES_PER_MS;
/// The delay is reduced by what was not needed during this many frames: five seconds.
const WINDOW_FRAMES: u32 = 250;
/// Audio with a lower mean amplitude is a pause.
const PAUSE_AMPLITUDE_MAX: u32 = 150;
/// If a whole window had no pause, one pitch period is cut out of this many frames.
const FRAMES_PER_FORCED_CUT: u32 = 10;
/// The length of the crossfade at a cut.
const CUT_FADE_SAMPLES: usize = 10 * SAMPLES_PER_MS;

/// 20 ms of linear PCM samples.
pub(crate) type AudioFrame = [i16; FRAME];

/// The jitter buffer of one remote party, for 8 kHz audio.
#[derive(Debug)]
pub(crate) struct JitterBuffer {
    samples: VecDeque<i16>,
    /// The SSRC, and the RTP timestamp that follows the newest sample.
    end: Option<(u32, u32)>,
    /// The number of samples that were concealed since the last packet.
    concealed: u32,
    concealer: Concealer,
    window: Window,
}

/// The state of the search for unneeded delay.
#[derive(Debug, Default)]
struct Window {
    frames: u32,
    /// The fewest samples that remained after a frame.
    remaining_min: Option<usize>,
    /// The samples that are still to be cut.
    surplus: usize,
    /// True if the previous window already had a surplus that it could not cut.
    is_overdue: bool,
}

/// The result of inserting a packet into the jitter buffer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum JitterInsertResult {
    /// The packet arrived in time.
    Buffered,
    /// The buffer overflowed, so older audio was discarded.
    Overflowed,
    /// The buffer had run empty while it waited for the packet.
    Late,
}

impl Default for JitterBuffer {
    fn default() -> JitterBuffer {
        JitterBuffer {
            samples: VecDeque::new(),
            end: None,
            concealed: 0,
            concealer: Concealer::new(SampleRate::Narrow),
            window: Window::default(),
        }
    }
}

impl JitterBuffer {
    /// Creates a buffer whose first frame starts with this packet instead of with the playout delay.
    /// The caller must provide the delay.
    pub(crate) fn starting_at(header: RtpHeader) -> JitterBuffer {
        JitterBuffer { end: Some((header.ssrc, header.timestamp)), ..Self::default() }
    }

    /// Returns all samples that have not been played yet.
    pub(crate) fn into_samples(self) -> Vec<i16> {
        self.samples.into()
    }

    /// Appends a packet's audio.
    pub(crate) fn insert(&mut self, header: RtpHeader, samples: &[i16]) -> JitterInsertResult {
        // A gap in the timestamps is a pause, of which the concealed part has passed. The delay is
        // therefore kept while a sender suppresses silence.
        let concealed = std::mem::take(&mut self.concealed);
        let end = self.end.filter(|(ssrc, _)| *ssrc == header.ssrc).map(|(_, end)| end);
        let early =
            end.map(|end| header.timestamp.wrapping_sub(end).wrapping_sub(concealed) as i32);
        let early = early.filter(|early| early.unsigned_abs() as usize <= BUFFERED_SAMPLES_MAX);
        let first_delay = RESERVE_SAMPLES + FRAME.saturating_sub(samples.len());
        let silence = match early {
            Some(early) => early.max(0) as usize,
            None => first_delay.saturating_sub(self.samples.len()),
        };

        self.samples.extend(std::iter::repeat_n(0, silence));
        self.samples.extend(samples);
        self.end = Some((header.ssrc, header.timestamp.wrapping_add(samples.len() as u32)));

        let excess = self.samples.len().saturating_sub(BUFFERED_SAMPLES_MAX);
        self.samples.drain(..excess);
        match early {
            _ if excess > 0 => JitterInsertResult::Overflowed,
            Some(..0) if concealed > 0 => JitterInsertResult::Late,
            Some(_) | None => JitterInsertResult::Buffered,
        }
    }

    /// Returns the next 20 ms.
    pub(crate) fn next_frame(&mut self) -> AudioFrame {
        self.cut_surplus();

        let mut frame = [0; FRAME];
        let (real, missing) = frame.split_at_mut(self.samples.len().min(FRAME));
        let taken = self.samples.drain(..real.len());
        real.iter_mut().zip(taken).for_each(|(to, from)| *to = from);
        self.concealer.pass(real);
        self.concealer.conceal(missing);
        self.concealed = self.concealed.saturating_add(missing.len() as u32);

        self.window.note_frame(self.samples.len());
        frame
    }

    /// Removes one pitch period from the start of the audio, if the delay is too long.
    fn cut_surplus(&mut self) {
        let spare = self.samples.len().saturating_sub(FRAME + RESERVE_SAMPLES);
        let shortest = PERIOD_MS.start() * SAMPLES_PER_MS;
        let longest = (PERIOD_MS.end() * SAMPLES_PER_MS).min(self.window.surplus).min(spare);
        if longest < shortest {
            return;
        }

        let audio = self.samples.make_contiguous();
        let level = mean_amplitude(audio[..longest + CUT_FADE_SAMPLES].iter().copied());
        let is_forced =
            self.window.is_overdue && self.window.frames.is_multiple_of(FRAMES_PER_FORCED_CUT);
        if level > PAUSE_AMPLITUDE_MAX && !is_forced {
            return;
        }

        let later = |shift: usize| &audio[shift..shift + CUT_FADE_SAMPLES];
        let length = most_similar(later(0), shortest..=longest, later);
        for n in (0..CUT_FADE_SAMPLES).rev() {
            audio[length + n] = crossfade(audio[n], audio[length + n], n, CUT_FADE_SAMPLES);
        }
        self.samples.drain(..length);
        self.window.note_cut(length);
    }
}

impl Window {
    fn note_frame(&mut self, remaining: usize) {
        let remaining_min = self.remaining_min.map_or(remaining, |min| min.min(remaining));
        let unneeded = remaining_min.saturating_sub(RESERVE_SAMPLES);
        self.remaining_min = Some(remaining_min);
        self.surplus = self.surplus.min(unneeded);
        self.frames += 1;

        if self.frames == WINDOW_FRAMES {
            let is_overdue = self.surplus >= PERIOD_MS.start() * SAMPLES_PER_MS;
            *self = Window { frames: 0, remaining_min: None, surplus: unneeded, is_overdue };
        }
    }

    fn note_cut(&mut self, samples: usize) {
        self.surplus -= samples;
        self.remaining_min = self.remaining_min.map(|min| min.saturating_sub(samples));
    }
}

#[cfg(test)]
mod tests;
