//! Copies a remote party's audio to a channel for voicemail recording. The recorder never blocks:
//! audio that is dropped because the channel is full is later replaced by silence of the same
//! length.

use tokio::sync::mpsc::{Sender, error::TrySendError};

use crate::media_leg::SAMPLES_PER_MS;
use crate::rtp::RtpHeader;

/// The maximum number of silent samples inserted for one gap in the incoming audio.
const GAP_SAMPLES_MAX: usize = 5_000 * SAMPLES_PER_MS as usize;
/// By how many milliseconds a gap in the timestamps may exceed the gap in the arrival times.
const JITTER_MS_MAX: u64 = 500;

/// The channel that receives recorded 8 kHz audio, one chunk per packet.
pub type RecordedAudioSender = Sender<Vec<i16>>;

/// The recording state of one leg, whose channel carries chunks of the type `T`.
#[derive(Debug)]
pub(crate) struct LegAudioRecorder<T = Vec<i16>> {
    to: Sender<T>,
    last: Option<RecordedPacket>,
    /// The number of samples dropped because the channel was full.
    dropped_samples: usize,
}

/// The most recently recorded packet.
#[derive(Clone, Copy, Debug)]
struct RecordedPacket {
    header: RtpHeader,
    samples: usize,
    arrival_ms: u64,
}

impl RecordedPacket {
    /// Returns the number of samples that are missing between this packet and the next.
    ///
    /// Timestamps alone cannot tell, because they jump when a PBX switches the source of a stream.
    /// A gap is therefore believed only if lost packets or a pause in the arrivals explain it.
    fn gap_before(self, next: RtpHeader, now_ms: u64) -> usize {
        if next.ssrc != self.header.ssrc {
            return 0;
        }
        let packets = next.sequence.wrapping_sub(self.header.sequence) as i16;
        let expected = self.header.timestamp.wrapping_add(self.samples as u32);
        let gap = next.timestamp.wrapping_sub(expected) as i32;
        let lost = usize::try_from(packets).unwrap_or(0) * self.samples;
        let paused = (now_ms.saturating_sub(self.arrival_ms) + JITTER_MS_MAX) * SAMPLES_PER_MS;
        usize::try_from(gap).ok().filter(|gap| *gap <= lost.max(paused as usize)).unwrap_or(0)
    }
}

impl LegAudioRecorder {
    /// Adds the audio of one RTP packet to the voicemail recording, inserting silence for any
    /// missing packets. The timestamp in `header` must already be in 8 kHz units. Returns false if
    /// the recording channel is closed.
    pub(crate) fn record_packet(
        &mut self,
        now_ms: u64,
        header: RtpHeader,
        samples: &[i16],
    ) -> bool {
        self.record_packet_as(now_ms, header, samples, |chunk| chunk)
    }
}

impl<T> LegAudioRecorder<T> {
    pub(crate) const fn new(to: Sender<T>) -> LegAudioRecorder<T> {
        LegAudioRecorder { to, last: None, dropped_samples: 0 }
    }

    /// Works like `record_packet`, and converts the chunk to the channel's type with `wrap`.
    pub(crate) fn record_packet_as(
        &mut self,
        now_ms: u64,
        header: RtpHeader,
        samples: &[i16],
        wrap: impl FnOnce(Vec<i16>) -> T,
    ) -> bool {
        let whole_ms = |samples: usize| samples - samples % SAMPLES_PER_MS as usize;
        let missing = self.last.map_or(0, |last| last.gap_before(header, now_ms));
        self.last =
            Some(RecordedPacket { header, samples: whole_ms(samples.len()), arrival_ms: now_ms });
        let silence_samples = (whole_ms(missing) + self.dropped_samples).min(GAP_SAMPLES_MAX);
        let mut chunk = vec![0; silence_samples];
        chunk.extend_from_slice(samples);
        match self.to.try_send(wrap(chunk)) {
            Ok(()) => self.dropped_samples = 0,
            Err(TrySendError::Full(_)) => self.dropped_samples = silence_samples + samples.len(),
            Err(TrySendError::Closed(_)) => return false,
        }
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(timestamp: u32) -> RtpHeader {
        let sequence = (timestamp / 160) as u16;
        RtpHeader { marker: false, payload_type: 0, sequence, timestamp, ssrc: 7 }
    }

    #[test]
    fn recording_keeps_its_length_despite_loss_and_overflow() {
        let (to, mut chunks) = tokio::sync::mpsc::channel(2);
        let mut recorder = LegAudioRecorder::new(to);
        let audio = [5; 160];
        assert!(recorder.record_packet(0, header(0), &audio));
        // Silence is recorded in place of the packet with the timestamp 160.
        assert!(recorder.record_packet(0, header(320), &audio));
        // The recording channel already holds its two chunks, so this packet is dropped and later
        // replaced by silence.
        assert!(recorder.record_packet(0, header(480), &audio));
        let lengths: Vec<usize> =
            std::iter::from_fn(|| chunks.try_recv().ok()).map(|chunk| chunk.len()).collect();
        assert_eq!(lengths, [160, 320]);
        assert!(recorder.record_packet(0, header(640), &audio));
        assert_eq!(chunks.try_recv().expect("a chunk was recorded"), [[0; 160], audio].concat());
        drop(chunks);
        assert!(!recorder.record_packet(0, header(800), &audio));
    }

    /// Records 100 packets. From the 50th, the timestamps and sequence numbers are shifted and the
    /// packets arrive `pause_ms` later. Returns the numbers of audible and of silent samples.
    fn record_with_jump(timestamps: i32, sequences: i16, pause_ms: u64) -> (usize, usize) {
        let (to, mut chunks) = tokio::sync::mpsc::channel(100);
        let mut recorder = LegAudioRecorder::new(to);
        for packet in 0..100 {
            let (mut header, mut now_ms) = (header(packet * 160), u64::from(packet) * 20);
            if packet >= 50 {
                header.timestamp = header.timestamp.wrapping_add_signed(timestamps);
                header.sequence = header.sequence.wrapping_add_signed(sequences);
                now_ms += pause_ms;
            }
            assert!(recorder.record_packet(now_ms, header, &[5; 160]));
        }
        let audio: Vec<i16> = std::iter::from_fn(|| chunks.try_recv().ok()).flatten().collect();
        let silent = audio.iter().filter(|sample| **sample == 0).count();
        (audio.len() - silent, silent)
    }

    #[test]
    fn timestamp_jumps_neither_lose_audio_nor_insert_silence() {
        for timestamps in [-160, -8_000, -800_000, i32::MIN, 8_000, 800_000, i32::MAX] {
            assert_eq!(record_with_jump(timestamps, 0, 0), (16_000, 0), "{timestamps}");
        }
        for sequences in [-20, -1_000, 1_000, i16::MIN] {
            for timestamps in [0, -800_000, 80_000_000] {
                assert_eq!(record_with_jump(timestamps, sequences, 0), (16_000, 0), "{sequences}");
            }
        }
    }

    #[test]
    fn real_pause_is_recorded_as_silence() {
        assert_eq!(record_with_jump(16_000, 0, 2_000), (16_000, 16_000));
    }
}
