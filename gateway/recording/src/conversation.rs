//! Prepares a recording or a voicemail for transcription, and measures a conversation.
//!
//! `windows` selects the speech that an engine may hear and divides it into turns, `turn_decoder`
//! cuts that audio out of a recording's file, `live_turns` finds the turns of a recording in progress, and `metrics` measures talk time, silence and
//! interruptions. Times are milliseconds after the start of the audio.

mod live_turns;
mod metrics;
#[cfg(test)]
mod tests;
mod turn_decoder;
mod windows;

use std::ops::Range;

use api_types::v1::{CallRecording, RecordingChannel, RecordingSpan, RecordingSpanKind};

pub use self::{
    live_turns::LiveTurnFinder,
    metrics::conversation_metrics,
    turn_decoder::TurnDecoder,
    windows::{TranscribedPeriod, Turn, is_transcribable, recording_windows, voicemail_windows},
};
use crate::assembly::time_ranges::TimeRanges;

/// Converts a period in Unix milliseconds. An end of 0 means the end of the recording.
fn relative(recording: &CallRecording, from_ms: u64, until_ms: u64) -> Range<i64> {
    let duration_ms = recording.duration_ms.min(crate::DURATION_MS_MAX);
    let offset = |ms: u64| ms.saturating_sub(recording.started_at_ms).min(duration_ms) as i64;
    offset(from_ms)..offset(if until_ms == 0 { u64::MAX } else { until_ms })
}

fn spans(
    recording: &CallRecording,
    kind: RecordingSpanKind,
) -> impl Iterator<Item = (&RecordingSpan, Range<i64>)> {
    let spans = recording.timeline.iter().filter(move |span| span.kind() == kind);
    spans.map(|span| (span, relative(recording, span.from_ms, span.until_ms)))
}

fn periods_on(
    recording: &CallRecording,
    kind: RecordingSpanKind,
    channel: RecordingChannel,
) -> TimeRanges {
    let own = spans(recording, kind).filter(|(span, _)| span.channel() == channel);
    own.map(|(_, period)| period).collect()
}

/// Returns the holds, pauses and gaps, which are neither transcribed nor measured.
fn excluded_periods(recording: &CallRecording) -> TimeRanges {
    let kinds = [RecordingSpanKind::Hold, RecordingSpanKind::Pause];
    let periods = kinds.into_iter().flat_map(|kind| spans(recording, kind));
    let gaps = recording.gaps.iter().map(|gap| relative(recording, gap.from_ms, gap.until_ms));
    periods.map(|(_, period)| period).chain(gaps).collect()
}
