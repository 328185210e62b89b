//! Feeds a leg's audio to an endpointer, and measures the caller's pauses even when no packets
//! arrive, as with silence suppression.

use std::time::Duration;

use media::{
    TappedAudio,
    endpointing::{Endpointer, EndpointerState, UTTERANCE_MS_MAX},
};
use tokio::{
    sync::mpsc,
    time::{Instant, timeout},
};

/// While packets arrive at least this often, their audio measures a pause, not the clock.
const PACKET_WAIT_MIN: Duration = Duration::from_millis(100);
/// The longest time for which [`UtteranceListener::receive`] waits, which is that of one packet.
const TICK: Duration = Duration::from_millis(20);

/// Listens to one utterance, including its pauses, for up to [`UTTERANCE_MS_MAX`].
pub(super) struct UtteranceListener {
    audio: mpsc::Receiver<TappedAudio>,
    endpointer: Endpointer,
    /// After a shorter pause, the caller counts as still speaking.
    end_pause_ms: u64,
    /// When the utterance is cut off, even if its audio arrives too slowly to fill the endpointer.
    cut_off: Instant,
    /// When the endpointer last got audio.
    received: Instant,
    state: ListenerState,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum ListenerState {
    Listening,
    /// The limit of an utterance was reached during a pause.
    Ended,
    /// The caller was still speaking at the limit of an utterance.
    Truncated,
}

impl UtteranceListener {
    /// Consumes audio until an utterance begins. Returns `None` if the audio channel closes first.
    pub(super) async fn wait_for_speech(
        mut audio: mpsc::Receiver<TappedAudio>,
        end_pause_ms: u64,
    ) -> Option<Self> {
        // No pause ends the utterance, because a caller can add to it until its result is reported.
        let mut endpointer = Endpointer::new(UTTERANCE_MS_MAX);
        while endpointer.state() == EndpointerState::Waiting {
            let piece = audio.recv().await?;
            endpointer.push(&piece.samples, piece.prompt_level);
        }
        let received = Instant::now();
        let cut_off = received + Duration::from_millis(UTTERANCE_MS_MAX);
        let state = ListenerState::Listening;
        Some(Self { audio, endpointer, end_pause_ms, cut_off, received, state })
    }

    /// Waits for the next packet, but at most for one tick. Returns `None` if the audio channel has
    /// closed.
    pub(super) async fn receive(&mut self) -> Option<()> {
        let piece = match timeout(TICK, self.audio.recv()).await {
            Ok(piece) => Some(piece?),
            Err(_) => None,
        };
        if self.state != ListenerState::Listening {
            return Some(());
        }
        if let Some(piece) = piece {
            self.endpointer.push(&piece.samples, piece.prompt_level);
            self.received = Instant::now();
        }

        let has_ended = matches!(self.endpointer.state(), EndpointerState::Ended { .. })
            || Instant::now() >= self.cut_off;
        if has_ended {
            let is_truncated = self.pause_ms() < self.end_pause_ms;
            self.state = if is_truncated { ListenerState::Truncated } else { ListenerState::Ended };
        }
        Some(())
    }

    /// Returns the time from the first to the latest sound of speech.
    pub(super) fn speech_ms(&self) -> u64 {
        self.endpointer.speech_ms()
    }

    /// Returns the time since the latest sound of speech.
    pub(super) fn pause_ms(&self) -> u64 {
        let unheard = if self.is_stalled() { self.received.elapsed() } else { Duration::ZERO };
        self.endpointer.silence_ms() + unheard.as_millis() as u64
    }

    /// Returns true if the caller has paused for this long, or can add nothing to the utterance.
    pub(super) fn has_paused(&self, pause_ms: u64) -> bool {
        let may_resume = self.endpointer.is_sound_beginning() && !self.is_stalled();
        self.state != ListenerState::Listening || (self.pause_ms() >= pause_ms && !may_resume)
    }

    pub(super) fn is_truncated(&self) -> bool {
        self.state == ListenerState::Truncated
    }

    /// Returns the speech so far, with a margin on each side.
    pub(super) fn samples(&self) -> Vec<i16> {
        self.endpointer.utterance()
    }

    /// Returns true if the endpointer gets no audio, so that the clock measures the pause.
    fn is_stalled(&self) -> bool {
        self.state != ListenerState::Listening || self.received.elapsed() >= PACKET_WAIT_MIN
    }
}
