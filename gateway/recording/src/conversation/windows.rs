//! Selects the speech that is sent to an engine, and groups each speaker's turns into windows.
//!
//! A window is decoded at once, but each of its turns is a request of its own. A job stores its
//! progress as a number of turns, so every release must find the same turns in the same order.

use std::{collections::BTreeMap, ops::Range};

use api_types::v1::{CallRecording, RecordingChannel, RecordingSpanKind};
use media::decoding::SampleRate;

use super::{excluded_periods, spans};
use crate::{
    assembly::{speech_detection::SpeechDetector, time_ranges::TimeRanges},
    frame::{SAMPLES_PER_MS, stride},
};

/// The longest audio of one window, including the gaps between its turns.
pub(super) const WINDOW_MS_MAX: u64 = 28_000;
/// What each turn adds to the length of a window besides its audio.
pub(super) const TURN_GAP_MS: u64 = 600;
/// The audio that is kept around speech, because its first and last sounds are often quiet.
pub(super) const PADDING_MS: i64 = 200;
/// What remains of speech next to a hold or a pause is dropped if it is no longer than this.
const CLIP_MS_MIN: i64 = PADDING_MS + 50;
/// A longer pause ends a turn.
const PAUSE_MS_MAX: u64 = 1_000;
/// Any pause ends a turn that would otherwise get longer than this, to keep timestamps useful.
const TURN_MS_MAX: u64 = 15_000;

/// What one speaker said without a long pause.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Turn {
    /// The speaker's channel.
    pub channel: RecordingChannel,
    /// The speaker's name. It is empty for the customer.
    pub party: String,
    /// The periods of audio, in order. The pauses between them are left out.
    pub clips_ms: Vec<Range<u64>>,
}

/// A period of one channel that a live transcript has covered.
pub type TranscribedPeriod = (RecordingChannel, Range<u64>);

/// A speaker's channel and leg.
pub(super) type Speaker = (RecordingChannel, u32);

struct Clip<'a> {
    speaker: Speaker,
    party: &'a str,
    period: Range<u64>,
}

impl Turn {
    /// Returns the length of the turn's audio.
    pub fn audio_ms(&self) -> u64 {
        self.clips_ms.iter().map(|clip| clip.end - clip.start).sum()
    }

    /// Converts a position in the turn's audio to its time in the recording. A position beyond the
    /// audio gives the end of the turn.
    pub fn time_ms(&self, mut position_ms: u64) -> u64 {
        for clip in &self.clips_ms {
            if position_ms < clip.end - clip.start {
                return clip.start + position_ms;
            }
            position_ms -= clip.end - clip.start;
        }
        self.end_ms()
    }

    /// Returns the end of the turn in the recording.
    pub fn end_ms(&self) -> u64 {
        self.clips_ms.last().map_or(0, |clip| clip.end)
    }
}

/// Returns the windows of a recording in the order in which they end. They contain only the speech
/// of the parties, and nothing from a hold, a pause, a gap or the periods that are `done`.
pub fn recording_windows(recording: &CallRecording, done: &[TranscribedPeriod]) -> Vec<Vec<Turn>> {
    pack(recording_turns(recording, done))
}

/// Returns a test of whether a period is free of holds and pauses, which may be reported after it
/// has been transcribed.
pub fn is_transcribable(recording: &CallRecording) -> impl Fn(&Range<u64>) -> bool + use<> {
    let kinds = [RecordingSpanKind::Hold, RecordingSpanKind::Pause];
    let excluded: TimeRanges =
        kinds.into_iter().flat_map(|kind| spans(recording, kind)).map(|it| it.1).collect();
    move |period| excluded.within(period.start as i64..period.end as i64).next().is_none()
}

/// Returns the turns in the order in which they begin.
pub(super) fn recording_turns(
    recording: &CallRecording,
    done: &[TranscribedPeriod],
) -> Vec<(Speaker, Turn)> {
    let parties: Vec<_> = spans(recording, RecordingSpanKind::Party).collect();
    let mut speech: Vec<_> = spans(recording, RecordingSpanKind::Speech).collect();
    speech.sort_by_key(|(span, period)| (period.start, span.channel, span.leg));
    let excluded = [RecordingChannel::Customer, RecordingChannel::Agent].map(|channel| {
        let own = done.iter().filter(|(own, _)| *own == channel);
        let mut excluded = excluded_periods(recording);
        excluded.extend(own.map(|(_, period)| period.start as i64..period.end as i64));
        excluded
    });

    let duration_ms = recording.duration_ms.min(crate::DURATION_MS_MAX) as i64;
    let (mut clips, mut channel_ends) = (Vec::new(), BTreeMap::new());
    for (span, period) in speech.into_iter().filter(|(_, period)| !period.is_empty()) {
        let speaker = (span.channel(), span.leg);
        // Before and after a party's time in the call, its channel can have prompts or music.
        let present = parties.iter().filter(|(party, present)| {
            (party.channel(), party.leg) == speaker
                && present.start < period.end
                && period.start < present.end
        });
        let present = present.map(|(_, present)| present.clone());
        let bounds = present.reduce(|a, b| a.start.min(b.start)..a.end.max(b.end));
        let bounds = bounds.unwrap_or(0..duration_ms);
        // The parties on one channel are mixed, so overlapping speech goes to whoever began first.
        let channel_end = channel_ends.entry(span.channel).or_insert(0);
        let start = (period.start - PADDING_MS).max(bounds.start).max(*channel_end);
        let end = (period.end + PADDING_MS).min(bounds.end);
        *channel_end = end.max(*channel_end);
        let excluded = &excluded[usize::from(span.channel() != RecordingChannel::Customer)];
        let allowed = std::iter::once(start..end).collect::<TimeRanges>().without(excluded);
        let periods = allowed.iter().flat_map(split);
        clips.extend(periods.map(|period| Clip { speaker, party: &span.party, period }));
    }
    clips.sort_by_key(|clip| clip.period.start);
    join_turns(clips)
}

/// Finds the speech in a voicemail's samples at 8 kHz, and returns its windows.
pub fn voicemail_windows(samples: &[i16]) -> Vec<Vec<Turn>> {
    let mut detector = SpeechDetector::default();
    detector.push(0, samples, SampleRate::Narrow);
    let length = (samples.len() * stride(SampleRate::Narrow)) as i64;
    let duration_ms = length / SAMPLES_PER_MS;
    let padded = |speech: Range<i64>| {
        (speech.start / SAMPLES_PER_MS - PADDING_MS).max(0)
            ..(speech.end / SAMPLES_PER_MS + PADDING_MS).min(duration_ms)
    };
    let speech: TimeRanges = detector.spans(length).iter().map(padded).collect();
    let clip = |period| Clip { speaker: (RecordingChannel::Customer, 0), party: "", period };
    pack(join_turns(speech.iter().flat_map(split).map(clip).collect()))
}

/// Drops a period that is too short, and splits one that is too long into equal parts.
fn split(period: Range<i64>) -> impl Iterator<Item = Range<u64>> {
    let (start, length) = (period.start as u64, (period.end - period.start) as u64);
    let parts = if length > CLIP_MS_MIN as u64 { length.div_ceil(WINDOW_MS_MAX) } else { 0 };
    (0..parts).map(move |part| start + length * part / parts..start + length * (part + 1) / parts)
}

/// Joins clips, which are sorted by their start, into turns. Another speaker's clip ends a turn.
fn join_turns(clips: Vec<Clip<'_>>) -> Vec<(Speaker, Turn)> {
    let mut turns: Vec<(Speaker, Turn)> = Vec::new();
    for Clip { speaker, party, period } in clips {
        match turns.last_mut() {
            Some((last, turn))
                if *last == speaker
                    && period.start <= turn.end_ms() + PAUSE_MS_MAX
                    && turn.audio_ms() + (period.end - period.start) <= TURN_MS_MAX =>
            {
                turn.clips_ms.push(period);
            }
            _ => {
                let party = party.to_owned();
                turns.push((speaker, Turn { channel: speaker.0, party, clips_ms: vec![period] }));
            }
        }
    }
    turns
}

fn pack(turns: Vec<(Speaker, Turn)>) -> Vec<Vec<Turn>> {
    let (mut windows, mut open) = (Vec::new(), BTreeMap::<Speaker, Vec<Turn>>::new());
    for (speaker, turn) in turns {
        let window = open.entry(speaker).or_default();
        let used_ms: u64 = window.iter().map(|turn| turn.audio_ms() + TURN_GAP_MS).sum();
        if used_ms + turn.audio_ms() > WINDOW_MS_MAX {
            debug_assert!(!window.is_empty(), "every turn fits into a window");
            windows.push(std::mem::take(window));
        }
        window.push(turn);
    }
    windows.extend(open.into_values());
    windows.sort_by_key(|window| window.last().map(Turn::end_ms));
    windows
}
