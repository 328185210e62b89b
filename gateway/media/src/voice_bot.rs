//! Passes audio between a call leg and a voice bot session in 20 ms frames, at the pace of the
//! media thread. The queues in both directions are bounded and never block. The WebSocket to the
//! bot is handled elsewhere.

use std::collections::VecDeque;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

use tokio::sync::mpsc::{Receiver, Sender, channel};

use crate::g711;
use crate::media_interface::Codec;
use crate::outgoing_stream::FRAME_SAMPLES;
use crate::receiver::{AudioFrame, JitterBuffer, JitterInsertResult};
use crate::rtp::RtpHeader;

/// The maximum number of 20 ms audio frames (five seconds) that wait for the voice bot to read
/// them.
const INPUT_FRAMES_MAX: usize = 250;
/// The maximum number of the bot's audio chunks queued for playback, regardless of their length.
const OUTPUT_CHUNKS_MAX: usize = 6_000;
/// The number of frames by which the start of the bot's speech is delayed to absorb jitter.
const PREBUFFER_FRAMES: u8 = 2;

const FRAME: usize = FRAME_SAMPLES as usize;

/// 20 ms of the remote party's audio for a voice bot, in G.711 mu-law.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VoiceBotInputFrame {
    /// The number of this 20 ms frame, counted from 0. A gap means that frames were dropped because
    /// the voice bot read too slowly.
    pub number: u64,
    /// The 160 mu-law samples of this frame, which are silence if the remote party sent nothing.
    pub audio: [u8; FRAME],
    /// The number of octets of the bot's audio that have been played or discarded so far.
    played: u64,
}

/// The media thread's end of a voice bot's audio channel. It plays the bot's audio to one call leg
/// and forwards that leg's incoming audio to the bot.
#[derive(Debug)]
pub struct BotMediaPort {
    jitter: JitterBuffer,
    input: Sender<VoiceBotInputFrame>,
    number: u64,
    output: Receiver<Vec<u8>>,
    buffered: VecDeque<u8>,
    played: u64,
    discard_until: Arc<AtomicU64>,
    prebuffer_frames: u8,
    /// The mu-law audio of the bot's latest frame, or `None` if the bot was silent.
    last_output: Option<[u8; FRAME]>,
}

/// The voice bot's end of its audio channel. After it is dropped, the remote party hears silence.
#[derive(Debug)]
pub struct BotAudioHandle {
    input: Receiver<VoiceBotInputFrame>,
    output: Sender<Vec<u8>>,
    /// The total number of octets of bot audio that have been queued for playback since the channel
    /// was created.
    queued: u64,
    played: u64,
    discard_until: Arc<AtomicU64>,
}

/// Creates both ends of a voice bot's audio channel.
pub fn bot_channel() -> (BotMediaPort, BotAudioHandle) {
    let (input, input_receiver) = channel(INPUT_FRAMES_MAX);
    let (output_sender, output) = channel(OUTPUT_CHUNKS_MAX);
    let discard_until = Arc::new(AtomicU64::new(0));
    let port = BotMediaPort {
        jitter: JitterBuffer::default(),
        input,
        number: 0,
        output,
        buffered: VecDeque::new(),
        played: 0,
        discard_until: Arc::clone(&discard_until),
        prebuffer_frames: PREBUFFER_FRAMES,
        last_output: None,
    };
    (
        port,
        BotAudioHandle {
            input: input_receiver,
            output: output_sender,
            queued: 0,
            played: 0,
            discard_until,
        },
    )
}

impl BotMediaPort {
    /// Buffers audio from the remote party.
    pub(crate) fn insert(&mut self, header: RtpHeader, samples: &[i16]) -> JitterInsertResult {
        self.jitter.insert(header, samples)
    }

    /// Exchanges 20 ms of audio with the voice bot. It sends the caller's next frame to the bot,
    /// and returns the bot's next frame for playback.
    pub(crate) fn exchange_frame(&mut self) -> AudioFrame {
        self.last_output = self.next_output_frame();
        let decode = |octets: [u8; FRAME]| octets.map(|octet| g711::decode(Codec::Pcmu, octet));
        let bot_audio = self.last_output.map_or([0; FRAME], decode);
        let input = self.jitter.next_frame();
        let audio = input.map(|sample| g711::encode(Codec::Pcmu, sample));
        // If the voice bot reads too slowly and its queue is full, this frame is dropped. The bot
        // can detect the gap from the frame numbers.
        let _ = self.input.try_send(VoiceBotInputFrame {
            number: self.number,
            audio,
            played: self.played,
        });
        self.number += 1;
        bot_audio
    }

    /// Returns the mu-law audio of the bot's latest frame, or `None` if the bot was silent.
    pub(crate) fn last_output(&self) -> Option<&[u8; FRAME]> {
        self.last_output.as_ref()
    }

    fn next_output_frame(&mut self) -> Option<[u8; FRAME]> {
        let discard_until = self.discard_until.load(Ordering::Acquire).saturating_sub(self.played);
        self.fill(usize::try_from(discard_until).unwrap_or(usize::MAX));
        self.take(usize::try_from(discard_until).unwrap_or(usize::MAX)).for_each(drop);
        self.fill(FRAME);
        if self.buffered.is_empty() {
            self.prebuffer_frames = PREBUFFER_FRAMES;
            return None;
        }
        if self.prebuffer_frames > 0 {
            self.prebuffer_frames -= 1;
            return None;
        }
        let mut frame = [g711::silence(Codec::Pcmu); FRAME];
        frame.iter_mut().zip(self.take(FRAME)).for_each(|(to, octet)| *to = octet);
        Some(frame)
    }

    /// Moves the bot's audio chunks from the playback queue into `buffered` until it holds `octets`
    /// octets or the queue is empty.
    fn fill(&mut self, octets: usize) {
        while self.buffered.len() < octets
            && let Ok(chunk) = self.output.try_recv()
        {
            self.buffered.extend(chunk);
        }
    }

    fn take(&mut self, octets: usize) -> impl Iterator<Item = u8> {
        let octets = octets.min(self.buffered.len());
        self.played += octets as u64;
        self.buffered.drain(..octets)
    }
}

impl BotAudioHandle {
    /// Receives the remote party's next 20 ms frame. Returns `None` once the leg is closed or the
    /// bot is disconnected.
    pub async fn receive(&mut self) -> Option<VoiceBotInputFrame> {
        let input = self.input.recv().await?;
        self.played = self.played.max(input.played);
        Some(input)
    }

    /// Queues mu-law audio for playback. Returns false and drops the audio if the queue is full.
    pub fn play(&mut self, audio: Vec<u8>) -> bool {
        let octets = audio.len() as u64;
        let taken = octets == 0 || self.output.try_send(audio).is_ok();
        self.queued += if taken { octets } else { 0 };
        taken
    }

    /// Discards the audio that is queued for playback.
    pub fn clear_playback(&mut self) {
        self.discard_until.store(self.queued, Ordering::Release);
        self.played = self.queued;
    }

    /// Returns the total number of octets of bot audio that have been queued for playback.
    pub fn queued(&self) -> u64 {
        self.queued
    }

    /// Returns the total number of octets of bot audio that have been played or discarded.
    pub fn played(&self) -> u64 {
        self.played
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn next(handle: &mut BotAudioHandle) -> VoiceBotInputFrame {
        let input = handle.input.try_recv().expect("a frame is queued for the bot");
        handle.played = handle.played.max(input.played);
        input
    }

    fn levels(port: &mut BotMediaPort, frames: usize) -> Vec<u8> {
        (0..frames).map(|_| g711::encode(Codec::Pcmu, port.exchange_frame()[0])).collect()
    }

    #[test]
    fn chunks_play_in_order_after_prebuffering() {
        let (mut port, mut handle) = bot_channel();
        assert!(
            handle.play(vec![0x10; 100])
                && handle.play(vec![0x10; 60])
                && handle.play(vec![0x20; 330])
        );
        assert_eq!(levels(&mut port, 6), [0xFF, 0xFF, 0x10, 0x20, 0x20, 0x20]);
        let played: Vec<u64> = (0..6).map(|_| next(&mut handle).played).collect();
        assert_eq!(played, [0, 0, 160, 320, 480, 490]);
        assert_eq!(levels(&mut port, 1), [0xFF]);
    }

    #[test]
    fn clearing_playback_discards_only_earlier_audio() {
        let (mut port, mut handle) = bot_channel();
        (0..50).for_each(|_| assert!(handle.play(vec![0x10; 500])));
        assert_eq!(levels(&mut port, 3), [0xFF, 0xFF, 0x10]);
        handle.clear_playback();
        assert!(handle.play(vec![0x20; 160]));
        assert_eq!(levels(&mut port, 2), [0x20, 0xFF]);
        assert_eq!((0..5).map(|_| next(&mut handle).played).last(), Some(handle.queued()));
    }

    #[test]
    fn full_queues_drop_audio_without_blocking() {
        let (mut port, mut handle) = bot_channel();
        levels(&mut port, INPUT_FRAMES_MAX + 9);
        next(&mut handle);
        levels(&mut port, 1);
        let last = (1..INPUT_FRAMES_MAX).map(|_| next(&mut handle).number).last();
        assert_eq!(
            (last, next(&mut handle).number),
            (Some(INPUT_FRAMES_MAX as u64 - 1), INPUT_FRAMES_MAX as u64 + 9)
        );
        (0..OUTPUT_CHUNKS_MAX).for_each(|_| assert!(handle.play(vec![0x10])));
        assert!(!handle.play(vec![0x10]));
        assert_eq!(handle.queued(), OUTPUT_CHUNKS_MAX as u64);
    }
}
