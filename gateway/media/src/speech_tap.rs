//! Copies a remote party's audio to a channel for speech recognition, also while an announcement
//! plays. The tap fills pauses with silence, and never blocks. It also holds
//! the position of the waiting tone, which therefore never outlasts the recognition.

use std::collections::VecDeque;

use tokio::sync::mpsc::Sender;

use crate::g711;
use crate::media_interface::Codec;
use crate::rtp::RtpHeader;
use crate::voice_activity::mean_amplitude;
use crate::voicemail_recorder::LegAudioRecorder;
use crate::waiting_tone;

/// The longest time between sending a prompt's audio and receiving its echo.
const ECHO_DELAY_MS_MAX: u64 = 600;

/// A piece of a remote party's audio.
#[derive(Debug, PartialEq, Eq)]
pub struct TappedAudio {
    /// Linear PCM at 8 kHz that directly follows the previous piece.
    pub samples: Vec<i16>,
    /// The highest mean amplitude among the announcement's frames that may echo in the samples.
    pub prompt_level: u32,
}

/// The channel that receives the audio of a speech tap.
pub type TappedAudioSender = Sender<TappedAudio>;

/// The speech tap of one leg.
#[derive(Debug)]
pub(crate) struct SpeechTap {
    recorder: LegAudioRecorder<TappedAudio>,
    /// The time and the level of the announcement's recent frames.
    played: VecDeque<(u64, u32)>,
    /// The index of the waiting tone's next frame, while the tone plays.
    waiting_tone_frame: Option<u64>,
}

impl SpeechTap {
    pub(crate) fn new(to: TappedAudioSender) -> SpeechTap {
        let recorder = LegAudioRecorder::new(to);
        SpeechTap { recorder, played: VecDeque::new(), waiting_tone_frame: None }
    }

    /// Starts the waiting tone from its beginning, or stops it.
    pub(crate) fn set_waiting_tone(&mut self, is_on: bool) {
        self.waiting_tone_frame = is_on.then_some(0);
    }

    pub(crate) const fn plays_waiting_tone(&self) -> bool {
        self.waiting_tone_frame.is_some()
    }

    /// Returns the next G.711 frame of the waiting tone, if it plays.
    pub(crate) fn next_waiting_tone_frame(&mut self, codec: Codec) -> Option<&'static [u8]> {
        let number = self.waiting_tone_frame?;
        self.waiting_tone_frame = Some(number + 1);
        Some(waiting_tone::frame(codec, number))
    }

    /// Notes a G.711 frame of an announcement that is sent to the remote party.
    pub(crate) fn note_played(&mut self, now_ms: u64, codec: Codec, frame: &[u8]) {
        self.forget_played(now_ms);
        let level = mean_amplitude(frame.iter().map(|octet| g711::decode(codec, *octet)));
        self.played.push_back((now_ms, level));
    }

    /// Adds the next audio. Returns false if the channel is closed.
    pub(crate) fn push(&mut self, now_ms: u64, header: RtpHeader, samples: &[i16]) -> bool {
        self.forget_played(now_ms);
        let prompt_level = self.played.iter().map(|(_, level)| *level).max().unwrap_or(0);
        let wrap = |samples| TappedAudio { samples, prompt_level };
        self.recorder.record_packet_as(now_ms, header, samples, wrap)
    }

    fn forget_played(&mut self, now_ms: u64) {
        while self.played.front().is_some_and(|(at_ms, _)| at_ms + ECHO_DELAY_MS_MAX < now_ms) {
            self.played.pop_front();
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn header(packet: u16) -> RtpHeader {
        let (sequence, timestamp) = (packet.wrapping_sub(3), u32::from(packet) * 160);
        RtpHeader { marker: false, payload_type: 0, sequence, timestamp, ssrc: 7 }
    }

    #[test]
    fn prompt_level_lasts_as_long_as_an_echo_can() {
        let (to, mut audio) = tokio::sync::mpsc::channel(1);
        let mut tap = SpeechTap::new(to);
        let octet = g711::encode(Codec::Pcma, 4_000);
        tap.note_played(0, Codec::Pcma, &[octet; 160]);
        let levels = [(1, 600), (2, 620)].map(|(packet, now_ms)| {
            assert!(tap.push(now_ms, header(packet), &[0; 160]));
            audio.try_recv().expect("the packet is tapped").prompt_level
        });
        assert_eq!(levels, [g711::decode(Codec::Pcma, octet) as u32, 0]);
        drop(audio);
        assert!(!tap.push(640, header(3), &[0; 160]));
    }
}
