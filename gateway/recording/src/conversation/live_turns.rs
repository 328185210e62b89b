//! Finds the finished turns in the chunks of a recording that is still in progress (ADR 0182).

use std::{collections::VecDeque, ops::Range};

use api_types::v1::{CallRecording, RecordingChannel, RecordingChunk, RecordingRecord};
use media::decoding::{Downsampler, SampleRate};

use super::windows::{PADDING_MS, TranscribedPeriod, Turn, recording_turns};
use crate::{
    assembly::{Origin, mixer::Mixer},
    frame::{NARROW_RATE_HZ, SAMPLES_PER_MS, power},
};

/// Speech has ended after this much silence. The speech detector bridges slightly shorter pauses.
const SILENCE_MS: i64 = 540;
/// Speech without such a silence is cut after this time, at the quietest moment of its last part.
const TURN_MS_MAX: i64 = 10_000;
const CUT_RANGE_MS: i64 = 3_000;
const CUT_BLOCK_MS: i64 = 100;
/// Speech may have begun this long before it is long enough to be reported.
const ONSET_MS: i64 = SILENCE_MS + 100;
/// The most audio that one search mixes, which bounds its time after a long gap.
const STEP_MS_MAX: i64 = 30_000;
const NARROW_SAMPLES_PER_MS: i64 = NARROW_RATE_HZ as i64 / 1_000;

/// Turns chunks into turns. It keeps only the audio that no finished turn has taken yet.
pub struct LiveTurnFinder {
    origin: Origin,
    mixer: Mixer,
    /// The IDs of the captures, in the order in which they began.
    captures: Vec<u64>,
    received_until_ms: i64,
    /// Each channel's samples at 8 kHz, from `pending_from_ms` to the mixer's position.
    audio: [VecDeque<i16>; 2],
    downsamplers: [Downsampler; 2],
    pending_from_ms: i64,
    /// The turns that have been taken and reach beyond `pending_from_ms`.
    done: Vec<TranscribedPeriod>,
}

impl std::fmt::Debug for LiveTurnFinder {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "LiveTurnFinder({} ms)", self.pending_from_ms)
    }
}

impl LiveTurnFinder {
    /// Starts at `from_ms` in the recording that began at `started_at_ms`, and skips what is `done`.
    pub fn new(started_at_ms: u64, from_ms: u64, done: Vec<TranscribedPeriod>) -> Self {
        let from_ms = from_ms.min(crate::DURATION_MS_MAX) as i64;
        Self {
            origin: Origin(started_at_ms),
            mixer: Mixer::live(from_ms),
            captures: Vec::new(),
            received_until_ms: from_ms,
            audio: Default::default(),
            downsamplers: Default::default(),
            pending_from_ms: from_ms,
            done,
        }
    }

    /// Takes the next chunk. Returns false if some of its audio is unusable.
    pub fn push_chunk(&mut self, capture: u64, chunk: &RecordingChunk) -> bool {
        if !self.captures.contains(&capture) {
            self.captures.push(capture);
        }
        let capture = self.captures.iter().position(|id| *id == capture).unwrap_or_default();
        let from_ms = self.origin.relative_ms(chunk.from_ms);
        self.received_until_ms =
            self.received_until_ms.max(self.origin.relative_ms(chunk.until_ms));

        let results =
            chunk.tracks.iter().map(|track| self.mixer.add_track(capture, from_ms, track));
        let failures = results.filter(Result::is_err).count();
        chunk.events.iter().for_each(|event| self.mixer.add_key_press(capture, self.origin, event));
        failures == 0
    }

    /// Returns the position before which all speech has been taken.
    pub fn pending_from_ms(&self) -> u64 {
        self.pending_from_ms as u64
    }

    /// Returns the turns that have ended, each with its samples at 8 kHz. It looks no further than
    /// `known_until_ms`, up to which the record's timeline has every hold and pause.
    pub fn take_turns(
        &mut self,
        record: &RecordingRecord,
        known_until_ms: u64,
    ) -> Vec<(Turn, Vec<i16>)> {
        let before_ms = self.mixer.position_ms();
        let known_ms = self.origin.relative_ms(known_until_ms);
        self.mix(self.received_until_ms.min(known_ms).min(before_ms + STEP_MS_MAX));
        let position_ms = self.mixer.position_ms();
        if position_ms == before_ms {
            return Vec::new();
        }

        let mut timeline = record.timeline.clone();
        let mut open_from_ms = position_ms - ONSET_MS;
        for (leg, speech) in self.mixer.speech() {
            for span in speech.iter() {
                let mut period = (span.start / SAMPLES_PER_MS).max(self.pending_from_ms)
                    ..span.end / SAMPLES_PER_MS;
                if period.end + SILENCE_MS > position_ms {
                    period.end = self.cut(leg.0, period.clone());
                    open_from_ms = open_from_ms.min(period.end);
                }
                if !period.is_empty() {
                    timeline.push(self.origin.speech_span(leg, period, &record.timeline));
                }
            }
        }

        let recording = CallRecording {
            started_at_ms: self.origin.0,
            duration_ms: position_ms as u64,
            timeline,
            ..CallRecording::default()
        };
        let past = [RecordingChannel::Customer, RecordingChannel::Agent]
            .map(|it| (it, 0..self.pending_from_ms()));
        let turns = recording_turns(&recording, &[&self.done[..], &past].concat());
        let turns: Vec<_> =
            turns.into_iter().map(|(_, turn)| (self.samples_of(&turn), turn)).collect();
        self.done
            .extend(turns.iter().map(|(_, turn)| (turn.channel, turn.time_ms(0)..turn.end_ms())));
        self.forget(open_from_ms - PADDING_MS);
        turns.into_iter().map(|(samples, turn)| (turn, samples)).collect()
    }

    fn mix(&mut self, until_ms: i64) {
        while let Some(frames) = self.mixer.next_frame(until_ms) {
            let channels = self.audio.iter_mut().zip(&mut self.downsamplers);
            for (mut frame, (audio, downsampler)) in frames.into_iter().zip(channels) {
                let length = match frame.rate() {
                    SampleRate::Narrow => frame.samples().len(),
                    SampleRate::Wide => downsampler.downsample(frame.samples_mut()),
                };
                audio.extend(&frame.samples()[..length]);
            }
        }
    }

    /// Returns where the part of unfinished speech ends that can be taken now. That is its start
    /// unless it has become too long.
    fn cut(&self, channel: RecordingChannel, speech: Range<i64>) -> i64 {
        let earlier = self.done.iter().filter(|(own, done)| {
            *own == channel && done.start as i64 <= speech.start + PADDING_MS
        });
        let start = earlier.map(|(_, done)| done.end as i64).fold(speech.start, i64::max);
        if speech.end - start < TURN_MS_MAX {
            return speech.start;
        }

        let blocks =
            (start + TURN_MS_MAX - CUT_RANGE_MS..start + TURN_MS_MAX - CUT_BLOCK_MS).step_by(20);
        let level = |from_ms: i64| {
            power(&Vec::from_iter(self.samples(channel, from_ms..from_ms + CUT_BLOCK_MS)))
        };
        let quietest =
            blocks.map(|ms| (level(ms), ms)).min_by(|one, other| one.0.total_cmp(&other.0));
        // The turn is padded, and must then end in the middle of that block.
        quietest.map_or(speech.start, |(_, from_ms)| from_ms + CUT_BLOCK_MS / 2 - PADDING_MS)
    }

    fn samples_of(&self, turn: &Turn) -> Vec<i16> {
        let clips = turn.clips_ms.iter().map(|clip| clip.start as i64..clip.end as i64);
        clips.flat_map(|clip| self.samples(turn.channel, clip)).collect()
    }

    fn samples(
        &self,
        channel: RecordingChannel,
        period_ms: Range<i64>,
    ) -> impl Iterator<Item = i16> {
        let audio = &self.audio[usize::from(channel != RecordingChannel::Customer)];
        let index = |ms: i64| {
            (((ms - self.pending_from_ms) * NARROW_SAMPLES_PER_MS).max(0) as usize).min(audio.len())
        };
        audio.range(index(period_ms.start)..index(period_ms.end)).copied()
    }

    fn forget(&mut self, before_ms: i64) {
        let before_ms = before_ms.max(self.pending_from_ms);
        let count = ((before_ms - self.pending_from_ms) * NARROW_SAMPLES_PER_MS) as usize;
        for audio in &mut self.audio {
            audio.drain(..count.min(audio.len()));
        }
        self.pending_from_ms = before_ms;
        self.mixer.forget_speech(before_ms);
        self.done.retain(|(_, period)| period.end as i64 > before_ms);
    }
}
