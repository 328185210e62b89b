//! Describes what a call recording must know about a leg beside its audio: when keys were pressed, and
//! when RTP was missing. The digits themselves are never captured. This module performs no I/O.

use std::ops::Range;

use crate::call_capture::{CaptureSource, RecordingId};
use crate::media_interface::Codec;
use crate::media_leg::{ReceivedPacket, SAMPLES_PER_MS};

/// The time without RTP after which a leg's audio counts as missing.
pub(crate) const RTP_MISSING_MS: u64 = 2_000;
/// The length in samples of a pause that may come from voice activity detection.
const SPEECH_PAUSE_SAMPLES: Range<u32> = 1_600..80_000;
/// A party that has made this many such pauses suppresses silence without sending comfort noise.
const SPEECH_PAUSES_MIN: u8 = 3;
/// How much longer than its tone a key press may take to arrive by SIP INFO.
const INFO_DELAY_MS: u64 = 200;
/// The longest digit duration that is accepted from a SIP INFO request.
const INFO_DURATION_MS_MAX: u64 = 1_000;
/// The lengths of a G.729 speech frame and of the comfort noise frame that may follow (RFC 3551, 4.5.6).
const G729_FRAME_BYTES: usize = 10;
const G729_COMFORT_NOISE_BYTES: usize = 2;

/// Something that happened on a recorded leg.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct CapturedEvent {
    /// The recording that the event belongs to.
    pub recording: RecordingId,
    /// The leg.
    pub source: CaptureSource,
    /// What happened.
    pub kind: CapturedEventKind,
    /// When it happened, in Unix milliseconds. An event that continues is reported again.
    pub period_ms: Range<u64>,
}

/// What a [`CapturedEvent`] reports.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CapturedEventKind {
    /// A key press by RFC 4733.
    TelephoneEvent {
        /// The SSRC of the event's packets.
        ssrc: u32,
        /// Their RTP timestamp, which is the start of the tone.
        timestamp: u32,
    },
    /// A key press by SIP INFO.
    InfoDigit,
    /// No RTP has arrived, although the party is neither on hold nor suppressing silence.
    MissingRtp,
}

/// Tracks whether a leg's remote party sends audio.
#[derive(Debug, Default)]
pub(crate) struct RtpActivity {
    /// True from a failover until the next packet.
    pub(crate) is_resumed: bool,
    /// True from a comfort noise packet until the next audio.
    is_suppressing_silence: bool,
    /// The latest time at which audio arrived or was not expected.
    last_ms: Option<u64>,
    last_packet_ms: Option<u64>,
    /// The sequence number and the timestamp of the last audio packet.
    last_audio: Option<(u16, u32)>,
    speech_pauses: u8,
    has_sent_comfort_noise: bool,
}

impl RtpActivity {
    /// Continues the stream of a party that has been sending to another gateway.
    pub(crate) const fn resume(&mut self, now_ms: u64, pauses_silently: bool) {
        self.is_resumed = true;
        self.last_packet_ms = Some(now_ms);
        if pauses_silently {
            self.speech_pauses = SPEECH_PAUSES_MIN;
        }
    }

    pub(crate) fn receive(&mut self, now_ms: u64, received: ReceivedPacket<'_>) {
        self.is_resumed = false;
        if let ReceivedPacket::Audio { header, .. } = received
            && let Some((sequence, timestamp)) =
                self.last_audio.replace((header.sequence, header.timestamp))
            && header.sequence == sequence.wrapping_add(1)
            && SPEECH_PAUSE_SAMPLES.contains(&header.timestamp.wrapping_sub(timestamp))
        {
            self.speech_pauses = self.speech_pauses.saturating_add(1);
        }

        self.is_suppressing_silence = match received {
            ReceivedPacket::ComfortNoise { .. } => true,
            ReceivedPacket::Audio { codec: Codec::G729, payload, .. } => {
                payload.len() % G729_FRAME_BYTES == G729_COMFORT_NOISE_BYTES
            }
            ReceivedPacket::Audio { .. } => false,
            ReceivedPacket::Dtmf { .. } => self.is_suppressing_silence,
            _ => return,
        };
        self.has_sent_comfort_noise |= self.is_suppressing_silence;
        self.last_ms = Some(now_ms);
        self.last_packet_ms = Some(now_ms);
    }

    /// Returns true if the party has ever suppressed silence.
    pub(crate) const fn has_suppressed_silence(&self) -> bool {
        self.has_sent_comfort_noise || self.suppresses_silence()
    }

    /// Returns true if the party may be sending nothing because nobody speaks.
    pub(crate) const fn suppresses_silence(&self) -> bool {
        self.is_suppressing_silence || self.speech_pauses >= SPEECH_PAUSES_MIN
    }

    /// Returns when audio, comfort noise or a key press last arrived.
    pub(crate) const fn last_packet_ms(&self) -> Option<u64> {
        self.last_packet_ms
    }

    /// Returns the period up to now in which audio has been missing, once that is long enough.
    /// `is_expected` is false unless the party's SDP says that it sends.
    pub(crate) fn poll_missing(&mut self, now_ms: u64, is_expected: bool) -> Option<Range<u64>> {
        if !is_expected || self.suppresses_silence() {
            self.last_ms = Some(now_ms);
        }
        let last_ms = *self.last_ms.get_or_insert(now_ms);
        (now_ms >= last_ms + RTP_MISSING_MS).then_some(last_ms..now_ms)
    }
}

/// Returns how long before its arrival the first event of an RFC 4733 payload began. The durations count
/// 8 kHz samples, and the events of one payload follow each other without a pause (RFC 4733, 2.5.1.5).
pub(crate) fn telephone_event_ms(payload: &[u8]) -> u64 {
    let samples = |&[_, _, high, low]: &[u8; 4]| u64::from(u16::from_be_bytes([high, low]));
    let total: u64 = payload.as_chunks().0.iter().map(samples).sum();
    total.min(u16::MAX.into()) / SAMPLES_PER_MS
}

/// Returns when the tone of a SIP INFO request may be audible. Some senders report a key when it is
/// pressed, and others when it is released.
pub(crate) fn info_digit_period(now_ms: u64, duration_ms: u16) -> Range<u64> {
    let duration_ms = u64::from(duration_ms).min(INFO_DURATION_MS_MAX);
    now_ms.saturating_sub(duration_ms + INFO_DELAY_MS)..now_ms + duration_ms
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rtp::RtpHeader;

    const HEADER: RtpHeader =
        RtpHeader { marker: false, payload_type: 0, sequence: 1, timestamp: 2, ssrc: 3 };

    fn audio(codec: Codec, payload: &[u8]) -> ReceivedPacket<'_> {
        ReceivedPacket::Audio { header: HEADER, codec, payload }
    }

    #[test]
    fn pauses_in_speech_reveal_silence_suppression_but_loss_does_not() {
        for (sequence_step, is_suppression) in [(1, true), (25, false)] {
            let mut activity = RtpActivity::default();
            for at in 0..4 {
                let (sequence, timestamp) = (at * sequence_step, u32::from(at) * 4_000);
                let header = RtpHeader { sequence, timestamp, ..HEADER };
                let packet = ReceivedPacket::Audio { header, codec: Codec::Pcma, payload: &[0] };
                activity.receive(u64::from(at) * 500, packet);
            }
            assert_eq!(activity.poll_missing(9_000, true).is_none(), is_suppression);
        }
    }

    #[test]
    fn audio_is_missing_only_without_hold_or_comfort_noise() {
        let mut activity = RtpActivity::default();
        assert_eq!(activity.poll_missing(1_000, true), None);
        assert_eq!(activity.poll_missing(3_000, true), Some(1_000..3_000), "it never began");

        activity.receive(4_000, audio(Codec::Pcmu, &[0; 160]));
        assert_eq!(activity.poll_missing(5_900, true), None);
        activity.receive(6_000, ReceivedPacket::Empty { header: HEADER });
        assert_eq!(activity.poll_missing(12_000, true), Some(4_000..12_000));

        assert_eq!(activity.poll_missing(20_000, false), None);
        assert_eq!(activity.poll_missing(21_000, true), None, "the hold has just ended");

        let comfort_noise = ReceivedPacket::ComfortNoise { header: HEADER, payload: &[70] };
        for silence in [comfort_noise, audio(Codec::G729, &[0; 12])] {
            activity.receive(30_000, silence);
            activity.receive(31_000, ReceivedPacket::Dtmf { header: HEADER, payload: &[0; 4] });
            assert_eq!(activity.poll_missing(40_000, true), None);
            activity.receive(41_000, audio(Codec::G729, &[0; 20]));
            assert_eq!(activity.poll_missing(44_000, true), Some(41_000..44_000));
        }
    }
}
