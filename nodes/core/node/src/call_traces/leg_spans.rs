//! Turns the records of a call's legs into spans, which say how each leg ended and sounded.

use proto::v1::{CallLegRecord, MediaQualityRecord, Record, record::Kind};
use telemetry::{SpanAttributeValue, TraceSpan, TraceSpanKind};

/// Returns a span for each leg that has ended. It names no agent.
pub(super) fn leg_spans(events: &[Record]) -> impl Iterator<Item = TraceSpan> {
    events.iter().filter_map(|event| match &event.kind {
        Some(Kind::Sound(record)) => Some(leg_span(record, record.leg.as_ref()?)),
        _ => None,
    })
}

fn leg_span(record: &MediaQualityRecord, leg: &CallLegRecord) -> TraceSpan {
    let quality = record.sound.unwrap_or_default();
    let [received, sent] = quality.directions();
    let texts = [
        ("cordboard.leg.role", leg.role().word()),
        ("cordboard.trunk", &leg.trunk),
        ("cordboard.codec", &leg.codec),
        ("cordboard.end_cause", leg.end_cause().word()),
        ("cordboard.ended_by", leg.ended_by()),
        ("cordboard.drop_cause", leg.drop_cause().word()),
    ];
    let numbers = [
        ("cordboard.leg", leg.number.into()),
        ("sip.status", leg.sip_status.into()),
        ("sip.q850_cause", leg.q850_cause.into()),
        ("cordboard.failovers", leg.failovers.into()),
        ("cordboard.round_trip_ms", quality.round_trip_ms.into()),
        ("cordboard.received.mos_x100", received.mos_x100.into()),
        ("cordboard.received.worst_mos_x100", received.worst_mos_x100.into()),
        ("cordboard.received.no_audio_ms", received.no_audio_ms),
        ("cordboard.sent.mos_x100", sent.mos_x100.into()),
        ("cordboard.sent.worst_mos_x100", sent.worst_mos_x100.into()),
        ("cordboard.sent.no_audio_ms", sent.no_audio_ms),
    ];
    let texts = texts.into_iter().filter(|(_, text)| !text.is_empty());
    let numbers = numbers.into_iter().filter(|(_, number)| *number != 0);
    let attributes = texts
        .map(|(key, text)| (key, SpanAttributeValue::Text(text.to_owned())))
        .chain(numbers.map(|(key, number)| (key, SpanAttributeValue::Number(number))));

    let ended_ms = leg.ended_at_ms;
    let started_ms = ended_ms.saturating_sub(quality.measured_ms).max(leg.call_started_at_ms);
    TraceSpan {
        name: "leg".to_owned(),
        kind: TraceSpanKind::Internal,
        id: 0,
        parent: record.call,
        start_us: started_ms.min(ended_ms) * 1_000,
        end_us: ended_ms * 1_000,
        error: leg.drop_cause().word().to_owned(),
        attributes: attributes.collect(),
        links: Vec::new(),
    }
}
