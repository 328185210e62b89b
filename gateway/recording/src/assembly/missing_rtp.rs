//! Turns the gateways' reports of missing RTP into the timeline's `NO_AUDIO` entries. All times are
//! milliseconds.

use std::collections::BTreeMap;
use std::ops::Range;

use api_types::v1::{RecordingGap, RecordingSpan, RecordingSpanKind, RecordingTrack};

use super::Origin;
use super::mixer::LegKey;
use super::time_ranges::TimeRanges;

/// A shorter period is not listed. It can be left over when a phone resumes its audio after a hold.
const PERIOD_MIN_MS: i64 = 2_000;
/// The most entries for one leg. Beyond it, those that are closest are merged.
const SPANS_PER_LEG_MAX: usize = 200;
/// Packets that arrive this close together are one period of audio.
const PACKET_DISTANCE_MAX_MS: u32 = 1_000;

#[derive(Default)]
pub(super) struct MissingRtp {
    /// The reported periods by leg and capture index.
    periods: BTreeMap<LegKey, BTreeMap<usize, TimeRanges>>,
    /// The start of each capture.
    capture_starts: BTreeMap<usize, i64>,
    /// When any gateway received a leg's RTP.
    received: BTreeMap<LegKey, TimeRanges>,
}

impl MissingRtp {
    pub(super) fn add_chunk(&mut self, capture: usize, from_ms: i64, tracks: &[RecordingTrack]) {
        self.capture_starts.entry(capture).or_insert(from_ms);
        for track in tracks {
            let runs = track.arrivals_ms.chunk_by(|a, b| a.abs_diff(*b) <= PACKET_DISTANCE_MAX_MS);
            let time = |arrival: &u32| from_ms.saturating_add(i64::from(*arrival));
            let periods = runs.filter_map(|run| Some(time(run.first()?)..time(run.last()?)));
            self.received.entry((track.channel(), track.leg)).or_default().extend(periods);
        }
    }

    pub(super) fn add(&mut self, capture: usize, leg: LegKey, period: Range<i64>) {
        self.periods.entry(leg).or_default().entry(capture).or_default().insert(period);
    }

    /// Returns the entries for the time in which a leg was a party, and in which no hold, pause or gap
    /// explains its silence.
    pub(super) fn spans(
        &self,
        origin: Origin,
        timeline: &[RecordingSpan],
        gaps: &[RecordingGap],
    ) -> Vec<RecordingSpan> {
        let period = |from_ms, until_ms| origin.relative_ms(from_ms)..origin.relative_ms(until_ms);
        let mut explained: TimeRanges =
            gaps.iter().map(|gap| period(gap.from_ms, gap.until_ms)).collect();
        let holds_and_pauses = timeline.iter().filter(|span| {
            matches!(span.kind(), RecordingSpanKind::Hold | RecordingSpanKind::Pause)
        });
        explained.extend(holds_and_pauses.map(|span| period(span.from_ms, span.until_ms)));

        let mut spans = Vec::new();
        for party in timeline.iter().filter(|span| span.kind() == RecordingSpanKind::Party) {
            let missing = self.periods_of((party.channel(), party.leg)).without(&explained);
            let parts = missing.within(period(party.from_ms, party.until_ms));
            let parts = parts.filter(|part| part.end - part.start >= PERIOD_MIN_MS);
            spans.extend(parts.map(|part| RecordingSpan {
                kind: RecordingSpanKind::NoAudio.into(),
                from_ms: origin.unix_ms(part.start),
                until_ms: origin.unix_ms(part.end),
                ..party.clone()
            }));
        }
        spans
    }

    fn periods_of(&self, leg: LegKey) -> TimeRanges {
        let mut missing = TimeRanges::default();
        for (capture, periods) in self.periods.get(&leg).into_iter().flatten() {
            // A gateway that has lost the call misses the RTP that its successor receives.
            let successor = self.capture_starts.range(capture + 1..).next();
            missing.extend(periods.within(0..successor.map_or(i64::MAX, |(_, start)| *start)));
        }
        // A successor that cannot reach a party misses the RTP that the draining gateway still receives.
        if let Some(received) = self.received.get(&leg) {
            missing = missing.without(received);
        }

        let mut distance = PERIOD_MIN_MS;
        while missing.len() > SPANS_PER_LEG_MAX {
            missing.bridge(distance);
            distance *= 2;
        }
        missing
    }
}
