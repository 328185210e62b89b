//! Buffers a voice bot's audio and marks until the caller hears them.
//!
//! Bots send audio faster than real time, in messages of any size. It waits here, and the media
//! thread receives only the next few seconds, so that a long message cannot delay other calls.

use std::collections::VecDeque;

use media::BotAudioHandle;

/// Maximum bytes of audio that wait for playback, which is ten minutes of G.711.
const AUDIO_BYTES_MAX: usize = 10 * 60 * 8_000;
/// Maximum bytes of marks that wait for playback. It allows a mark named with a UUID after every
/// 20 ms of `AUDIO_BYTES_MAX`.
const MARK_BYTES_MAX: usize = 2 << 20;
/// Bytes of audio that the media thread holds in advance. Five seconds outlast a blocked write to
/// the bot.
const LOOKAHEAD_BYTES: u64 = 5 * 8_000;

/// The error for a bot that has sent more audio or marks than the gateway buffers.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct PlaybackOverflow;

/// The audio and marks that a bot has sent. An offset counts the bytes of audio before it.
pub(super) struct BotPlayback {
    pub(super) media: BotAudioHandle,
    /// The audio that the media thread has not received yet.
    audio: VecDeque<u8>,
    /// The offsets and names of the marks that have not been echoed yet.
    marks: VecDeque<(u64, String)>,
    mark_bytes: usize,
    /// The bytes of audio that `clear` discarded before the media thread received them.
    skipped: u64,
}

impl BotPlayback {
    pub(super) const fn new(media: BotAudioHandle) -> Self {
        Self { media, audio: VecDeque::new(), marks: VecDeque::new(), mark_bytes: 0, skipped: 0 }
    }

    /// Queues mu-law audio behind the audio that is already waiting.
    pub(super) fn push_audio(&mut self, audio: Vec<u8>) -> Result<(), PlaybackOverflow> {
        if self.audio.len() + audio.len() > AUDIO_BYTES_MAX {
            return Err(PlaybackOverflow);
        }
        self.audio.extend(audio);
        self.feed_media_thread();
        Ok(())
    }

    /// Queues a mark, which is due once all earlier audio has been played or discarded.
    pub(super) fn push_mark(&mut self, name: String) -> Result<(), PlaybackOverflow> {
        if self.mark_bytes + mark_size(&name) > MARK_BYTES_MAX {
            return Err(PlaybackOverflow);
        }
        self.mark_bytes += mark_size(&name);
        self.marks.push_back((self.end_offset(), name));
        Ok(())
    }

    /// Discards the audio that has not been played, which makes every mark due.
    pub(super) fn clear(&mut self) {
        self.skipped += std::mem::take(&mut self.audio).len() as u64;
        self.media.clear_playback();
    }

    /// Removes and returns the name of the next mark if it is due.
    pub(super) fn pop_due_mark(&mut self) -> Option<String> {
        self.marks.front().filter(|(offset, _)| self.has_played(*offset))?;
        let (_, name) = self.marks.pop_front()?;
        self.mark_bytes -= mark_size(&name);
        Some(name)
    }

    /// Passes audio to the media thread until it holds `LOOKAHEAD_BYTES`.
    pub(super) fn feed_media_thread(&mut self) {
        let room = LOOKAHEAD_BYTES.saturating_sub(self.media.queued() - self.media.played());
        let bytes = self.audio.len().min(room as usize);
        if self.media.play(self.audio.range(..bytes).copied().collect()) {
            self.audio.drain(..bytes);
        }
        if self.audio.is_empty() {
            self.audio.shrink_to(LOOKAHEAD_BYTES as usize);
        }
    }

    /// Returns the offset at which the queued audio ends.
    pub(super) fn end_offset(&self) -> u64 {
        self.skipped + self.media.queued() + self.audio.len() as u64
    }

    /// Returns whether all audio before `offset` has been played or discarded.
    pub(super) fn has_played(&self, offset: u64) -> bool {
        offset <= self.skipped + self.media.played()
    }

    pub(super) fn is_playing(&self) -> bool {
        !self.has_played(self.end_offset())
    }

    /// Returns the memory that the audio and the marks occupy.
    pub(super) fn memory_bytes(&self) -> usize {
        self.audio.capacity() + self.mark_bytes
    }
}

fn mark_size(name: &str) -> usize {
    size_of::<(u64, String)>() + name.len()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn ten_minutes_of_audio_fit_in_messages_of_any_size() {
        for message_bytes in [160, 3_333, AUDIO_BYTES_MAX] {
            let (_port, handle) = media::bot_channel();
            let mut playback = BotPlayback::new(handle);
            let messages = AUDIO_BYTES_MAX / message_bytes;
            for number in 0..messages {
                assert_eq!(playback.push_audio(vec![0x10; message_bytes]), Ok(()));
                assert_eq!(playback.push_mark(format!("{number:036}")), Ok(()));
            }
            assert_eq!(playback.media.queued(), LOOKAHEAD_BYTES);
            assert_eq!(playback.end_offset(), (messages * message_bytes) as u64);
            assert_eq!(playback.pop_due_mark(), None);
            assert_eq!(playback.push_audio(vec![0x10; 60 * 8_000]), Err(PlaybackOverflow));

            playback.clear();
            assert!(!playback.is_playing());
            for number in 0..messages {
                assert_eq!(playback.pop_due_mark(), Some(format!("{number:036}")));
            }
            assert_eq!(playback.memory_bytes(), 0);
        }
    }

    #[test]
    fn mark_after_clear_waits_for_the_new_audio() {
        let (_port, handle) = media::bot_channel();
        let mut playback = BotPlayback::new(handle);
        assert_eq!(playback.push_audio(vec![0x10; 100_000]), Ok(()));
        assert_eq!(playback.push_mark("before".to_owned()), Ok(()));
        playback.clear();
        assert_eq!(playback.push_audio(vec![0x20; 160]), Ok(()));
        assert_eq!(playback.push_mark("after".to_owned()), Ok(()));
        assert_eq!(playback.pop_due_mark().as_deref(), Some("before"));
        assert_eq!(playback.pop_due_mark(), None);
        assert!(playback.is_playing());
    }

    #[test]
    fn marks_are_limited_by_their_total_size() {
        let (_port, handle) = media::bot_channel();
        let mut playback = BotPlayback::new(handle);
        let accepted = (0..100).filter(|_| playback.push_mark("m".repeat(100_000)).is_ok()).count();
        assert_eq!(accepted, 20);
    }
}
