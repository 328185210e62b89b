//! Checks the timeline's `NO_AUDIO` entries.

use super::*;

fn party(leg: mixer::LegKey, name: &str, period: Period) -> RecordingSpan {
    let span = span(RecordingSpanKind::Party, period);
    RecordingSpan { channel: leg.0.into(), leg: leg.1, party: name.to_owned(), ..span }
}

/// Adds what a gateway reports while a leg's RTP is missing: in each chunk, the period so far.
fn report_missing(chunks: &mut [Chunk], leg: mixer::LegKey, period: Period) {
    let (from_ms, until_ms) = (ORIGIN.unix_ms(period.start), ORIGIN.unix_ms(period.end));
    for (_, chunk) in chunks.iter_mut().filter(|(name, _)| name.from_ms < until_ms) {
        chunk.events.extend((chunk.until_ms >= from_ms + 2_000).then(|| RecordingEvent {
            kind: RecordingEventKind::MissingRtp.into(),
            channel: leg.0.into(),
            leg: leg.1,
            from_ms,
            until_ms: until_ms.min(chunk.until_ms),
            ..RecordingEvent::default()
        }));
    }
}

fn no_audio(
    duration_ms: i64,
    timeline: Vec<RecordingSpan>,
    chunks: Vec<Chunk>,
) -> Vec<RecordingSpan> {
    let (mut assembly, _) = assemble(assembler(duration_ms, timeline), chunks);
    assembly.timeline.retain(|span| span.kind() == RecordingSpanKind::NoAudio);
    assembly.timeline
}

fn expected(leg: mixer::LegKey, name: &str, period: Period) -> RecordingSpan {
    RecordingSpan { kind: RecordingSpanKind::NoAudio.into(), ..party(leg, name, period) }
}

#[test]
fn missing_rtp_is_marked_outside_holds_and_pauses() {
    let timeline = vec![
        party(CUSTOMER, "", 0..20_000),
        party(AGENT, "anna", 9_000..20_000),
        span(RecordingSpanKind::Hold, 12_000..15_000),
        span(RecordingSpanKind::Pause, 16_000..17_000),
    ];
    let mut chunks = capture(1, 0..20_000, &[]);
    report_missing(&mut chunks, CUSTOMER, 1_000..9_000);
    report_missing(&mut chunks, CUSTOMER, 12_100..15_300);
    report_missing(&mut chunks, AGENT, 5_000..20_000);
    let spans = [
        expected(CUSTOMER, "", 1_000..9_000),
        expected(AGENT, "anna", 9_000..12_000),
        expected(AGENT, "anna", 17_000..20_000),
    ];
    assert_eq!(no_audio(20_000, timeline, chunks), spans);
}

#[test]
fn gateway_that_has_lost_the_call_marks_nothing() {
    let mut former = capture(1, 0..8_000, &[]);
    report_missing(&mut former, CUSTOMER, 2_500..8_000);
    let chunks = [former, capture(2, 3_000..8_000, &[])].concat();
    assert_eq!(no_audio(8_000, vec![party(CUSTOMER, "", 0..8_000)], chunks), []);
}

#[test]
fn audio_that_another_gateway_receives_is_not_missing() {
    let packets = Phone::new(CUSTOMER, Codec::Pcmu).send(0..7_001, steady_tone);
    let mut successor = capture(2, 2_000..12_000, &[]);
    report_missing(&mut successor, CUSTOMER, 2_000..12_000);
    let chunks = [capture(1, 0..12_000, &packets), successor].concat();
    let spans = no_audio(12_000, vec![party(CUSTOMER, "", 0..12_000)], chunks);
    assert_eq!(spans, [expected(CUSTOMER, "", 7_000..12_000)]);
}
