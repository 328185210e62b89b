//! Assembles a recording's chunks into a stereo file.
//!
//! `mixer` sorts the packets by leg. Each `rtp_stream` orders and decodes its packets, and its
//! `playout_clock` gives them their positions. `dtmf_removal`, `telephone_events` and
//! `speech_detection` examine each leg before the legs of a channel are summed. `coverage` works out
//! the gaps, and `missing_rtp` the one-way audio. Only the last few seconds of audio are in memory.
//!
//! Times in these modules are relative to the start of the recording. They count samples at 16 kHz
//! unless their names end in `_ms`. The audio itself stays at 8 kHz where all its codecs are narrowband.

mod coverage;
mod dtmf_removal;
mod dtmf_spectrum;
mod file_writer;
mod leg_audio;
mod missing_rtp;
pub(crate) mod mixer;
mod playout_clock;
mod rtp_stream;
pub(crate) mod speech_detection;
mod telephone_events;
#[cfg(test)]
mod tests;
pub(crate) mod time_ranges;

use std::ops::Range;

use api_types::v1::{
    RecordingChunk, RecordingEvent, RecordingEventKind, RecordingGap, RecordingGapCause,
    RecordingRecord, RecordingSpan, RecordingSpanKind,
};

use self::coverage::Coverage;
pub use self::coverage::{CLOCK_SKEW_TOLERANCE_MS, EDGE_TOLERANCE_MS};
use self::file_writer::FileWriter;
use self::missing_rtp::MissingRtp;
use self::mixer::{LegKey, Mixer};
use self::time_ranges::TimeRanges;
use crate::frame::SAMPLES_PER_MS;
use crate::{ChunkName, FileFormat};

/// The longest audio of one recording: 24 hours. The rest of a longer call is listed as a gap.
pub const DURATION_MS_MAX: u64 = 24 * 3_600_000;
/// The most `SPEECH` entries of a timeline. Beyond it, the entries that are closest are merged.
const SPEECH_SPANS_MAX: usize = 5_000;

/// Turns the chunks of one recording into its file. It takes the chunks in the order of their names.
pub struct Assembler {
    record: RecordingRecord,
    origin: Origin,
    duration_ms: i64,
    latest_from_ms: u64,
    coverage: Coverage,
    missing_rtp: MissingRtp,
    mixer: Mixer,
    writer: FileWriter,
}

/// What is known about an assembled recording.
#[derive(Clone, Debug, PartialEq)]
pub struct Assembly {
    /// The length of the audio.
    pub duration_ms: u64,
    /// The periods whose audio is missing, in order and without overlaps. Every other moment is
    /// covered by an intact chunk or a pause, except for [`EDGE_TOLERANCE_MS`] and
    /// [`CLOCK_SKEW_TOLERANCE_MS`].
    pub gaps: Vec<RecordingGap>,
    /// The record's timeline and the `SPEECH` and `NO_AUDIO` entries, ordered by their start.
    pub timeline: Vec<RecordingSpan>,
    /// True if there is a capture, and every capture has ended with no chunk outstanding.
    pub captures_complete: bool,
    /// True if a late chunk or a restored key could still fill a gap.
    pub may_improve: bool,
}

/// Why a recording cannot be assembled. Bad chunks are never the cause: they become gaps.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AssemblyError {
    /// The record has no end.
    #[error("the recording has not ended yet; assemble it after the call")]
    NotEnded,
    /// The caller did not sort the chunks.
    #[error("the chunk {0} is out of order; sort the chunks by name")]
    OutOfOrder(ChunkName),
    /// A WAV file was requested for a recording that is not all G.711, has no audio, lasts more than
    /// two hours or lacks more than five minutes in one piece.
    #[error("the recording cannot keep its codec; assemble it as Ogg Opus")]
    NeedsOpus,
    /// The Opus encoder refused its input.
    #[error("the Opus encoder failed: {0}; please report this as a bug")]
    Encoder(&'static str),
}

/// The start of a recording in Unix milliseconds, which converts between absolute and relative times.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Origin(pub(crate) u64);

impl std::fmt::Debug for Assembler {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "Assembler({:016x})", self.record.recording)
    }
}

impl Assembler {
    /// Starts to assemble the recording that has this record of its end.
    pub fn new(record: &RecordingRecord, format: FileFormat) -> Result<Assembler, AssemblyError> {
        if record.ended_at_ms == 0 {
            return Err(AssemblyError::NotEnded);
        }
        let origin = Origin(record.started_at_ms);
        // A change of leader can put the end before the start, because node clocks differ.
        let end_ms = origin.relative_ms(record.ended_at_ms).max(0);
        let duration_ms = end_ms.min(DURATION_MS_MAX as i64);
        let mut pauses_ms = TimeRanges::default();
        for span in record.timeline.iter().filter(|span| span.kind() == RecordingSpanKind::Pause) {
            let until_ms = if span.until_ms == 0 { record.ended_at_ms } else { span.until_ms };
            pauses_ms.insert(origin.relative_ms(span.from_ms)..origin.relative_ms(until_ms));
        }
        let mixer = Mixer::new(duration_ms, &pauses_ms);
        let mut coverage = Coverage::new(origin, end_ms, pauses_ms);
        coverage.add_unusable(duration_ms..end_ms, RecordingGapCause::NotCaptured);
        let writer = FileWriter::new(format, record.recording, duration_ms as u64)?;
        let record = record.clone();
        Ok(Assembler {
            record,
            origin,
            duration_ms,
            latest_from_ms: 0,
            coverage,
            missing_rtp: MissingRtp::default(),
            mixer,
            writer,
        })
    }

    /// Takes the next chunk, and appends the completed part of the file to `file`.
    pub fn push_chunk(
        &mut self,
        name: &ChunkName,
        chunk: &RecordingChunk,
        file: &mut Vec<u8>,
    ) -> Result<(), AssemblyError> {
        if chunk.from_ms < self.latest_from_ms {
            return Err(AssemblyError::OutOfOrder(*name));
        }
        self.latest_from_ms = chunk.from_ms;
        let period_ms =
            self.origin.relative_ms(chunk.from_ms)..self.origin.relative_ms(chunk.until_ms);
        self.writer.admit(&chunk.tracks)?;
        self.encode(period_ms.start, file)?;
        let capture = self.coverage.add_chunk(name, chunk);
        for track in &chunk.tracks {
            if let Err(cause) = self.mixer.add_track(capture, period_ms.start, track) {
                self.coverage.add_unusable(period_ms.clone(), cause);
            }
        }
        self.missing_rtp.add_chunk(capture, period_ms.start, &chunk.tracks);
        chunk.events.iter().for_each(|event| self.add_event(capture, event));
        Ok(())
    }

    /// Takes the place of a chunk that exists but cannot be decrypted, so that its gap has a cause.
    pub fn push_unreadable_chunk(&mut self, name: &ChunkName, cause: RecordingGapCause) {
        self.coverage.add_unreadable_chunk(name, cause);
    }

    /// Appends the rest of the file to `file`.
    pub fn finish(mut self, file: &mut Vec<u8>) -> Result<Assembly, AssemblyError> {
        self.encode(i64::MAX, file)?;
        let mut timeline = self.speech_spans();
        self.writer.finish(file)?;
        let gaps = self.coverage.gaps();
        timeline.extend(self.missing_rtp.spans(self.origin, &self.record.timeline, &gaps));
        timeline.splice(..0, self.record.timeline);
        timeline.sort_by_key(|span| span.from_ms);
        let may_improve = gaps.iter().any(|gap| {
            matches!(gap.cause(), RecordingGapCause::NotReceived | RecordingGapCause::NoKey)
        });
        Ok(Assembly {
            duration_ms: self.duration_ms as u64,
            gaps,
            timeline,
            captures_complete: self.coverage.are_captures_complete(),
            may_improve,
        })
    }

    fn add_event(&mut self, capture: usize, event: &RecordingEvent) {
        if event.kind() == RecordingEventKind::MissingRtp {
            let period_ms =
                self.origin.relative_ms(event.from_ms)..self.origin.relative_ms(event.until_ms);
            self.missing_rtp.add(capture, (event.channel(), event.leg), period_ms);
        }
        self.mixer.add_key_press(capture, self.origin, event);
    }

    /// Encodes the audio that no packet arriving after `received_until_ms` can change.
    fn encode(&mut self, received_until_ms: i64, file: &mut Vec<u8>) -> Result<(), AssemblyError> {
        let due_ms = received_until_ms.min(self.duration_ms) - self.mixer.position_ms();
        if !self.writer.is_ready(due_ms)? {
            return Ok(());
        }

        while let Some(frame) = self.mixer.next_frame(received_until_ms) {
            self.writer.push(frame, file)?;
        }
        Ok(())
    }

    fn speech_spans(&self) -> Vec<RecordingSpan> {
        let mut legs = self.mixer.speech();
        let mut bridged = ms_to_samples(1_000);
        while legs.iter().map(|(_, speech)| speech.len()).sum::<usize>() > SPEECH_SPANS_MAX {
            legs.iter_mut().for_each(|(_, speech)| speech.bridge(bridged));
            bridged *= 2;
        }
        let spans = legs.iter().flat_map(|(leg, speech)| {
            let periods_ms =
                speech.iter().map(|it| it.start / SAMPLES_PER_MS..it.end / SAMPLES_PER_MS);
            periods_ms
                .map(|period_ms| self.origin.speech_span(*leg, period_ms, &self.record.timeline))
        });
        spans.collect()
    }
}

impl Origin {
    /// The limit of about 35 years keeps all arithmetic on relative times from overflowing.
    pub(crate) fn relative_ms(self, unix_ms: u64) -> i64 {
        (i128::from(unix_ms) - i128::from(self.0)).clamp(-1 << 40, 1 << 40) as i64
    }

    pub(crate) fn unix_ms(self, relative_ms: i64) -> u64 {
        self.0.saturating_add_signed(relative_ms)
    }

    /// Returns the `SPEECH` entry for a period in which a leg's party spoke.
    pub(crate) fn speech_span(
        self,
        (channel, leg): LegKey,
        period_ms: Range<i64>,
        timeline: &[RecordingSpan],
    ) -> RecordingSpan {
        let [from_ms, until_ms] = [period_ms.start, period_ms.end].map(|ms| self.unix_ms(ms));
        let mut parties = timeline.iter().filter(|span| {
            (span.kind(), span.channel(), span.leg) == (RecordingSpanKind::Party, channel, leg)
        });
        let party = parties.clone().rfind(|party| party.from_ms < until_ms).or(parties.next());
        RecordingSpan {
            kind: RecordingSpanKind::Speech.into(),
            from_ms,
            until_ms,
            party: party.map(|span| span.party.clone()).unwrap_or_default(),
            channel: channel.into(),
            leg,
            ..RecordingSpan::default()
        }
    }
}

/// Returns true if this build has the `g729` feature.
pub fn can_decode_g729() -> bool {
    media::decoding::SampleRate::of(media::Codec::G729).is_some()
}

const fn ms_to_samples(ms: i64) -> i64 {
    ms.saturating_mul(SAMPLES_PER_MS)
}
