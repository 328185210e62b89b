//! Sorts a recording's packets into tracks, and cuts the tracks into chunks that cover time without
//! holes. This module performs no I/O.

use std::ops::Range;

use media::{CaptureSource, CapturedEvent, CapturedPacket, Codec};
use proto::v1::{
    RecordingChannel, RecordingChunk, RecordingGap, RecordingGapCause, RecordingTrack,
};
use recording::CHUNK_MS;

use super::event_buffer::EventBuffer;

/// The shortest duration of a capture's first chunk.
const FIRST_CHUNK_MS_MIN: u64 = 100;
/// The maximum number of streams and codecs of one leg in a chunk. Further ones are not recorded.
const TRACKS_PER_SOURCE_MAX: usize = 16;
/// The smallest jump of the shard's clock that a running capture follows.
const CLOCK_JUMP_MS_MIN: i64 = 100;

/// The audio of one capture that has not been cut into chunks yet. Its methods take times on the
/// gateway's monotonic clock.
pub(super) struct ChunkBuilder {
    /// The start of the next chunk.
    from_ms: u64,
    /// The end of the next chunk, unless the capture ends before.
    cut_ms: u64,
    ended_ms: Option<u64>,
    is_finished: bool,
    /// How far the clock of the recording's timeline is ahead of the monotonic clock.
    clock_offset_ms: i64,
    /// The end of the previous chunk or gap, on the timeline's clock.
    covered_until_ms: Option<u64>,
    tracks: Vec<TrackBuffer>,
    events: EventBuffer,
}

/// The packets of one stream with one codec. The buffers are reused for successive chunks.
struct TrackBuffer {
    source: CaptureSource,
    codec: Codec,
    ssrc: u32,
    packets: Vec<BufferedPacket>,
    payloads: Vec<u8>,
}

struct BufferedPacket {
    at_ms: u64,
    timestamp: u32,
    sequence: u16,
    length: u16,
}

impl ChunkBuilder {
    /// Starts a capture. The first chunk's duration depends on the recording's ID, which spreads the
    /// uploads of recordings that start together, as they do after a failover.
    pub(super) fn new(recording: u64, from_ms: u64, clock_offset_ms: i64) -> Self {
        let hash = recording.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32;
        let cut_ms = from_ms + FIRST_CHUNK_MS_MIN + hash % (CHUNK_MS - FIRST_CHUNK_MS_MIN);
        Self {
            from_ms,
            cut_ms,
            ended_ms: None,
            is_finished: false,
            clock_offset_ms,
            covered_until_ms: None,
            tracks: Vec::new(),
            events: EventBuffer::default(),
        }
    }

    /// Adopts the shard's clock. After the first chunk, the capture follows only a jump forwards, which a
    /// new leader can cause. Following the clock backwards would overwrite audio.
    pub(super) fn align_clock(&mut self, offset_ms: i64) {
        let has_jumped = offset_ms.saturating_sub(self.clock_offset_ms) >= CLOCK_JUMP_MS_MIN;
        if self.covered_until_ms.is_none() || has_jumped {
            self.clock_offset_ms = offset_ms;
        }
    }

    /// Returns the end of the next chunk, unless the capture ends before.
    pub(super) fn next_cut_ms(&self) -> u64 {
        self.cut_ms
    }

    /// Moves the cuts so that they are whole chunks apart from `cut_ms`. No chunk gets longer than usual.
    pub(super) fn align_cuts(&mut self, cut_ms: u64) {
        let latest_ms = self.from_ms + CHUNK_MS;
        self.cut_ms = latest_ms - (latest_ms - cut_ms % CHUNK_MS) % CHUNK_MS;
    }

    pub(super) fn push_event(&mut self, event: &CapturedEvent) {
        self.events.push(event);
    }

    /// Sets the end of the capture, or removes it if a leg has joined before the last chunk was cut.
    pub(super) fn set_end(&mut self, ended_ms: Option<u64>) {
        self.ended_ms = ended_ms;
    }

    /// Returns true once the last chunk has been cut.
    pub(super) fn is_finished(&self) -> bool {
        self.is_finished
    }

    pub(super) fn push(&mut self, packet: &CapturedPacket, payload: &[u8]) {
        let &CapturedPacket { source, codec, header, at_ms, .. } = packet;
        let Ok(length) = u16::try_from(payload.len()) else { return };
        let is_stream = |track: &TrackBuffer| {
            (track.source, track.codec, track.ssrc) == (source, codec, header.ssrc)
        };
        let index = self.tracks.iter().position(is_stream).unwrap_or(self.tracks.len());
        if index == self.tracks.len() {
            let of_source = self.tracks.iter().filter(|track| track.source == source);
            if of_source.count() >= TRACKS_PER_SOURCE_MAX {
                return;
            }
            let (packets, payloads) = (Vec::new(), Vec::new());
            self.tracks.push(TrackBuffer { source, codec, ssrc: header.ssrc, packets, payloads });
        }
        let track = &mut self.tracks[index];
        let (timestamp, sequence) = (header.timestamp, header.sequence);
        track.packets.push(BufferedPacket { at_ms, timestamp, sequence, length });
        track.payloads.extend_from_slice(payload);
    }

    /// Returns the next chunk that is due. All packets up to `complete_until_ms` must have been pushed.
    pub(super) fn next_chunk(&mut self, complete_until_ms: u64) -> Option<RecordingChunk> {
        let ended_ms = self.ended_ms.unwrap_or(u64::MAX);
        let until_ms = self.cut_ms.min(ended_ms).max(self.from_ms);
        if self.is_finished || until_ms > complete_until_ms {
            return None;
        }
        self.is_finished = ended_ms <= until_ms;
        self.cut_ms += CHUNK_MS;
        Some(self.cut(until_ms))
    }

    /// Leaves out a period whose audio was not captured. Returns the chunks before it, and the gap.
    pub(super) fn skip(
        &mut self,
        lost: &Range<u64>,
    ) -> (Vec<RecordingChunk>, Option<RecordingGap>) {
        let mut chunks: Vec<_> = std::iter::from_fn(|| self.next_chunk(lost.start)).collect();
        let until_ms = lost.end.min(self.ended_ms.unwrap_or(u64::MAX));
        if self.is_finished || until_ms <= self.from_ms {
            return (chunks, None);
        }
        if lost.start > self.from_ms {
            chunks.push(self.cut(lost.start));
        }
        let period = self.advance(until_ms);
        let gap = RecordingGap {
            from_ms: period.start,
            until_ms: period.end,
            cause: RecordingGapCause::NotCaptured.into(),
        };
        if self.cut_ms <= until_ms {
            self.cut_ms += ((until_ms - self.cut_ms) / CHUNK_MS + 1) * CHUNK_MS;
        }
        (chunks, Some(gap))
    }

    fn cut(&mut self, until_ms: u64) -> RecordingChunk {
        let period = self.advance(until_ms);
        // After a jump of the clock, the chunk begins with that much silence.
        let from_ms = period.start.saturating_add_signed(self.clock_offset_ms.saturating_neg());
        // A stream that has been silent for a whole chunk gives up its buffers.
        self.tracks.retain(|track| !track.packets.is_empty());
        let tracks = self.tracks.iter_mut().filter_map(|track| track.cut(from_ms, until_ms));
        RecordingChunk {
            tracks: tracks.collect(),
            events: self.events.cut(until_ms, self.clock_offset_ms),
            from_ms: period.start,
            until_ms: period.end,
            is_last: self.is_finished,
            ..RecordingChunk::default()
        }
    }

    /// Moves the start of the next chunk, and returns the period up to it on the timeline's clock.
    fn advance(&mut self, until_ms: u64) -> Range<u64> {
        let from_ms = std::mem::replace(&mut self.from_ms, until_ms);
        let [start, end] =
            [from_ms, until_ms].map(|ms| ms.saturating_add_signed(self.clock_offset_ms));
        self.covered_until_ms.replace(end).unwrap_or(start)..end
    }
}

impl TrackBuffer {
    /// Removes the packets that arrived up to `until_ms`, and returns them unless there are none.
    fn cut(&mut self, from_ms: u64, until_ms: u64) -> Option<RecordingTrack> {
        let count = self.packets.iter().rposition(|packet| packet.at_ms <= until_ms)? + 1;
        let packets = &self.packets[..count];
        let bytes = packets.iter().map(|packet| usize::from(packet.length)).sum();
        let (channel, leg) = channel_and_leg(self.source);
        let arrival_ms =
            |packet: &BufferedPacket| packet.at_ms.min(until_ms).saturating_sub(from_ms) as u32;
        let track = RecordingTrack {
            channel: channel.into(),
            leg,
            codec: codec_name(self.codec).to_owned(),
            ssrc: self.ssrc,
            arrivals_ms: packets.iter().map(arrival_ms).collect(),
            sequence_numbers: packets.iter().map(|packet| packet.sequence.into()).collect(),
            rtp_timestamps: packets.iter().map(|packet| packet.timestamp).collect(),
            payload_lengths: packets.iter().map(|packet| packet.length.into()).collect(),
            payloads: self.payloads[..bytes].to_vec(),
        };
        self.packets.drain(..count);
        self.payloads.drain(..bytes);
        Some(track)
    }
}

pub(super) const fn channel_and_leg(source: CaptureSource) -> (RecordingChannel, u32) {
    match source {
        CaptureSource::Customer(leg) => (RecordingChannel::Customer, leg),
        CaptureSource::Agent(leg) => (RecordingChannel::Agent, leg),
        CaptureSource::Playback => (RecordingChannel::Agent, 0),
    }
}

/// Returns the codec's encoding name in SDP.
const fn codec_name(codec: Codec) -> &'static str {
    match codec {
        Codec::Pcmu => "PCMU",
        Codec::Pcma => "PCMA",
        Codec::G722 => "G722",
        Codec::Opus => "opus",
        Codec::G729 => "G729",
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeSet;

    use media::{RecordingId, rtp::RtpHeader};

    use super::*;

    /// Returns a builder whose chunks end at 10,100 ms, 11,600 ms and so on.
    fn builder() -> ChunkBuilder {
        ChunkBuilder::new(0, 10_000, 0)
    }

    fn packet(source: CaptureSource, ssrc: u32, at_ms: u64) -> CapturedPacket {
        let (sequence, timestamp) = ((at_ms / 20) as u16, at_ms as u32 * 8);
        let header = RtpHeader { marker: false, payload_type: 0, sequence, timestamp, ssrc };
        let recording = RecordingId { tenant: 1, recording: 0 };
        CapturedPacket { recording, source, codec: Codec::Pcmu, header, at_ms }
    }

    fn due_chunks(builder: &mut ChunkBuilder, complete_until_ms: u64) -> Vec<RecordingChunk> {
        std::iter::from_fn(|| builder.next_chunk(complete_until_ms)).collect()
    }

    fn periods(chunks: &[RecordingChunk]) -> Vec<(u64, u64, bool)> {
        chunks.iter().map(|chunk| (chunk.from_ms, chunk.until_ms, chunk.is_last)).collect()
    }

    #[test]
    fn chunks_cover_silence_and_the_last_is_marked() {
        let mut builder = ChunkBuilder::new(0, 10_000, -5_000);
        assert_eq!(builder.next_chunk(10_099), None);
        builder.set_end(Some(12_500));
        let expected = [(5_000, 5_100, false), (5_100, 6_600, false), (6_600, 7_500, true)];
        assert_eq!(periods(&due_chunks(&mut builder, 99_000)), expected);
        assert!(builder.is_finished());
    }

    #[test]
    fn chunks_use_the_shards_clock_and_follow_it_only_forwards() {
        let mut builder = builder();
        let mut chunks = Vec::new();
        for (offset_ms, at_ms) in
            [(-3_000, 10_100), (-2_990, 11_600), (-9_000, 13_100), (0, 14_600)]
        {
            builder.align_clock(offset_ms);
            builder.push(&packet(CaptureSource::Customer(1), 7, at_ms - 20), &[1]);
            chunks.extend(due_chunks(&mut builder, at_ms));
        }
        let expected = [
            (7_000, 7_100, false),
            (7_100, 8_600, false),
            (8_600, 10_100, false),
            (10_100, 14_600, false),
        ];
        assert_eq!(periods(&chunks), expected);
        let arrivals = chunks.iter().map(|it| it.from_ms + u64::from(it.tracks[0].arrivals_ms[0]));
        assert_eq!(arrivals.collect::<Vec<_>>(), [7_080, 8_580, 10_080, 14_580]);
    }

    #[test]
    fn each_packet_is_in_the_chunk_in_which_it_arrived() {
        let mut builder = builder();
        for (at_ms, payload) in [(10_080, &[1, 1][..]), (10_100, &[2]), (10_120, &[3, 3, 3])] {
            builder.push(&packet(CaptureSource::Customer(1), 7, at_ms), payload);
        }
        builder.push(&packet(CaptureSource::Playback, 1, 10_500), &[4]);
        let chunks = due_chunks(&mut builder, 12_100);
        let expected = RecordingTrack {
            channel: RecordingChannel::Customer.into(),
            leg: 1,
            codec: "PCMU".to_owned(),
            ssrc: 7,
            arrivals_ms: vec![80, 100],
            sequence_numbers: vec![504, 505],
            rtp_timestamps: vec![80_640, 80_800],
            payload_lengths: vec![2, 1],
            payloads: vec![1, 1, 2],
        };
        assert_eq!(chunks[0].tracks, [expected]);
        let [customer, playback] = &chunks[1].tracks[..] else { panic!("{chunks:?}") };
        assert_eq!((&customer.arrivals_ms[..], &customer.payloads[..]), (&[20][..], &[3; 3][..]));
        assert_eq!((playback.channel(), playback.leg), (RecordingChannel::Agent, 0));
    }

    #[test]
    fn no_chunk_covers_a_lost_period() {
        let mut builder = builder();
        let (chunks, gap) = builder.skip(&(11_000..15_000));
        assert_eq!(periods(&chunks), [(10_000, 10_100, false), (10_100, 11_000, false)]);
        assert_eq!(gap.map(|gap| gap.from_ms..gap.until_ms), Some(11_000..15_000));
        assert_eq!(periods(&due_chunks(&mut builder, 16_100)), [(15_000, 16_100, false)]);
        builder.set_end(Some(17_000));
        let (_, gap) = builder.skip(&(16_100..20_000));
        assert_eq!(gap.map(|gap| gap.from_ms..gap.until_ms), Some(16_100..17_000));
        assert_eq!(periods(&due_chunks(&mut builder, 20_000)), [(17_000, 17_000, true)]);
    }

    #[test]
    fn leg_with_ever_new_streams_does_not_displace_another_leg() {
        let mut builder = builder();
        (0..100)
            .for_each(|ssrc| builder.push(&packet(CaptureSource::Customer(1), ssrc, 10_000), &[1]));
        builder.push(&packet(CaptureSource::Agent(2), 0, 10_000), &[2]);
        let tracks = builder.next_chunk(10_100).unwrap().tracks;
        assert_eq!((tracks.len(), tracks.last().unwrap().leg), (TRACKS_PER_SOURCE_MAX + 1, 2));
        due_chunks(&mut builder, 12_100);
        assert!(builder.tracks.is_empty());
    }

    #[test]
    fn aligned_capture_is_cut_with_its_group_and_no_later_than_before() {
        for (cut_ms, expected_ms) in [(1_001, 10_001), (10_000, 11_500), (99_000, 10_500)] {
            let mut builder = builder();
            builder.align_cuts(cut_ms);
            let chunks = due_chunks(&mut builder, expected_ms + CHUNK_MS);
            let expected =
                [(10_000, expected_ms, false), (expected_ms, expected_ms + CHUNK_MS, false)];
            assert_eq!(periods(&chunks), expected);
        }
    }

    #[test]
    fn recordings_that_start_together_are_cut_at_different_times() {
        let first_cuts = (0..100).map(|recording| ChunkBuilder::new(recording, 0, 0).cut_ms);
        let tenths: BTreeSet<u64> = first_cuts.map(|cut_ms| cut_ms / 100).collect();
        assert!(tenths.len() >= 12 && tenths.iter().all(|tenth| *tenth < 15), "{tenths:?}");
    }
}
