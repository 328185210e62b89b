//! Works out the stopped, paused and one-way time of recordings, which their timelines give.
//! The columns exist from schema version 2.

use api_types::v1::{RecordingRecord, RecordingSpan, RecordingSpanKind};

use super::AssembledFile;
use crate::{Value, columns};

/// The `detail` of a timeline's pause that is due to a stop or to the policy `never`.
const STOPPED: &str = "stopped";

/// Returns the columns with a recording's stopped and paused time.
pub(super) fn pause_columns(record: &RecordingRecord) -> [(&'static str, Value); 2] {
    let pauses = record.timeline.iter().filter(|span| span.kind() == RecordingSpanKind::Pause);
    let (stops, pauses): (Vec<_>, Vec<_>) = pauses.partition(|span| span.detail == STOPPED);
    [("stopped_ms", stops), ("paused_ms", pauses)]
        .map(|(column, spans)| (column, columns::duration(covered_ms(spans))))
}

/// Returns the one-way time of a recording's file.
pub(super) fn one_way_ms(assembled: &AssembledFile) -> u64 {
    let spans = assembled.timeline.iter().filter(|span| span.kind() == RecordingSpanKind::NoAudio);
    covered_ms(spans.collect())
}

/// Returns the time that at least one of the spans covers.
fn covered_ms(mut spans: Vec<&RecordingSpan>) -> u64 {
    spans.sort_unstable_by_key(|span| span.from_ms);
    let (mut total_ms, mut counted_until_ms) = (0, 0);
    for span in spans {
        total_ms += span.until_ms.saturating_sub(span.from_ms.max(counted_until_ms));
        counted_until_ms = counted_until_ms.max(span.until_ms);
    }
    total_ms
}
