//! Feeds a leg's audio to an endpointer, and adds the timers that end an utterance when no packets
//! arrive, as with silence suppression.

use std::time::Duration;

use media::{
    TappedAudio,
    endpointing::{Endpointer, EndpointerState, Utterance},
};
use tokio::{
    sync::mpsc,
    time::{Instant, timeout_at},
};

/// While packets arrive, the endpointer decides when the utterance ends, not the timer.
const PACKET_WAIT_MIN: Duration = Duration::from_millis(100);

/// Consumes audio until an utterance begins. Returns `None` if the audio channel closes first.
pub(super) async fn wait_for_speech(
    audio: &mut mpsc::Receiver<TappedAudio>,
    mut endpointer: Endpointer,
) -> Option<Endpointer> {
    while endpointer.state() == EndpointerState::Waiting {
        let piece = audio.recv().await?;
        endpointer.push(&piece.samples, piece.prompt_level);
    }
    Some(endpointer)
}

/// Returns the utterance that has begun and the time of its last sound, or `None` if the audio
/// channel closes first. An utterance that lasts until `cut_off` is truncated.
pub(super) async fn wait_for_end(
    audio: &mut mpsc::Receiver<TappedAudio>,
    mut endpointer: Endpointer,
    cut_off: Instant,
) -> Option<(Utterance, Instant)> {
    loop {
        let (silence_ms, has_ended) = match endpointer.state() {
            EndpointerState::Waiting => (0, false),
            EndpointerState::Speaking { silence_ms } => (silence_ms, false),
            EndpointerState::Ended { silence_ms } => (silence_ms, true),
        };
        let now = Instant::now();
        let last_sound = now.checked_sub(Duration::from_millis(silence_ms)).unwrap_or(now);
        let end_silence = Duration::from_millis(endpointer.end_silence_ms());
        let deadline = cut_off.min((last_sound + end_silence).max(now + PACKET_WAIT_MIN));
        if !has_ended && let Ok(piece) = timeout_at(deadline, audio.recv()).await {
            let piece = piece?;
            endpointer.push(&piece.samples, piece.prompt_level);
            continue;
        }
        let mut utterance = endpointer.finish();
        utterance.is_truncated |= Instant::now() >= cut_off;
        return Some((utterance, last_sound));
    }
}

#[cfg(test)]
mod tests {
    use speech::{Language, builtin_voice};

    use super::*;

    const END_SILENCE: Duration = Duration::from_millis(700);

    async fn listen(
        mut audio: mpsc::Receiver<TappedAudio>,
        endpointer: Endpointer,
    ) -> Option<(Utterance, Instant)> {
        let endpointer = wait_for_speech(&mut audio, endpointer).await?;
        wait_for_end(&mut audio, endpointer, Instant::now() + Duration::from_secs(15)).await
    }

    /// Returns a channel that holds the voiced beginning of a word.
    fn started_word() -> (mpsc::Sender<TappedAudio>, mpsc::Receiver<TappedAudio>) {
        let word = builtin_voice::find(Language::ALL[0], "number-9").unwrap();
        let (sender, audio) = mpsc::channel(1);
        let samples = word.samples()[..2_400].to_vec();
        sender.try_send(TappedAudio { samples, prompt_level: 0 }).unwrap();
        (sender, audio)
    }

    #[tokio::test(start_paused = true)]
    async fn utterance_ends_when_no_packets_arrive() {
        let (_sender, audio) = started_word();
        let (utterance, last_sound) = listen(audio, Endpointer::new(700)).await.unwrap();
        assert!(!utterance.is_truncated);
        assert_eq!(last_sound.elapsed(), END_SILENCE);
    }

    #[tokio::test(start_paused = true)]
    async fn only_an_opening_word_gets_the_longer_pause() {
        let word = builtin_voice::find(Language::ALL[0], "number-9").unwrap();
        for (words, pause_ms) in [(1, 1_200), (3, 700)] {
            let (sender, audio) = mpsc::channel(1);
            let samples = word.samples()[..2_400].repeat(words);
            sender.try_send(TappedAudio { samples, prompt_level: 0 }).unwrap();
            let endpointer = Endpointer::new(700).with_opening_silence(1_200);
            let (_, last_sound) = listen(audio, endpointer).await.unwrap();
            assert_eq!(last_sound.elapsed(), Duration::from_millis(pause_ms));
        }
    }

    #[tokio::test(start_paused = true)]
    async fn trickle_of_audio_is_cut_off() {
        let ((sender, audio), started) = (started_word(), Instant::now());
        tokio::spawn(async move {
            while sender.send(TappedAudio { samples: vec![0], prompt_level: 0 }).await.is_ok() {
                tokio::time::sleep(Duration::from_millis(200)).await;
            }
        });
        let (utterance, _) = listen(audio, Endpointer::new(700)).await.unwrap();
        assert!(utterance.is_truncated);
        assert_eq!(started.elapsed().as_secs(), 15);
    }

    #[tokio::test]
    async fn closed_leg_has_no_utterance() {
        let (_, audio) = started_word();
        assert_eq!(listen(audio, Endpointer::new(700)).await, None);
    }
}
