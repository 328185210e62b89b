//! Turns what an engine heard in a turn into segments with a speaker and times.

use proto::v1::{RecordingChannel, TranscriptSegment};
use recording::conversation::Turn;
use speech_text::is_hallucination;

use crate::stt::{SttSegment, SttText};

pub(super) const CUSTOMER: &str = "customer";
pub(super) const AGENT: &str = "agent";

/// Nobody speaks more characters than this in a second, so further text is invented.
const CHARS_PER_SECOND_MAX: u64 = 60;
/// The characters that are allowed in addition, for very short audio.
const CHARS_EXTRA: u64 = 200;
/// Further repetitions of the same segment are a decoding loop.
const REPEATS_MAX: usize = 2;

/// Returns the segments of a turn. Without timestamps, one segment covers the whole turn.
pub(super) fn of_turn(heard: SttText, turn: &Turn) -> Vec<TranscriptSegment> {
    let mut parts = heard.segments;
    if parts.is_empty() {
        parts.push(SttSegment { start_ms: 0, end_ms: turn.audio_ms(), text: heard.text });
    }

    let mut chars_left = (turn.audio_ms() * CHARS_PER_SECOND_MAX / 1_000 + CHARS_EXTRA) as usize;
    let mut segments = Vec::new();
    let runs = parts.chunk_by(|one, next| one.text == next.text);
    for part in runs.flat_map(|run| run.iter().take(REPEATS_MAX)) {
        let chars = part.text.chars().count();
        if (1..=chars_left).contains(&chars) && !is_hallucination(&part.text) {
            chars_left -= chars;
            segments.push(segment(part, turn));
        }
    }
    segments
}

fn segment(part: &SttSegment, turn: &Turn) -> TranscriptSegment {
    let offset_ms = turn.time_ms(part.start_ms);
    TranscriptSegment {
        offset_ms,
        duration_ms: turn.time_ms(part.end_ms).saturating_sub(offset_ms),
        speaker: if turn.channel == RecordingChannel::Customer { CUSTOMER } else { AGENT }.into(),
        party: turn.party.clone(),
        text: part.text.trim().to_owned(),
        highlights: Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the segments of a turn whose two clips are at 0..2000 and 2000..6000 in its audio.
    fn segments(text: &str, parts: &[(u64, u64, &str)]) -> Vec<String> {
        let part = |&(start_ms, end_ms, text): &(u64, u64, &str)| SttSegment {
            start_ms,
            end_ms,
            text: text.into(),
        };
        let segments = parts.iter().map(part).collect();
        let heard = SttText { text: text.into(), segments, log_probability: None };
        let clips_ms = vec![10_000..12_000, 13_000..17_000];
        let turn = Turn { channel: RecordingChannel::Agent, party: "anna".into(), clips_ms };

        let describe =
            |it: TranscriptSegment| format!("{}+{} {}", it.offset_ms, it.duration_ms, it.text);
        of_turn(heard, &turn).into_iter().map(describe).collect()
    }

    #[test]
    fn segments_stay_within_their_turn() {
        assert_eq!(
            segments("Hello. Goodbye.", &[(100, 1_900, "Hello."), (3_000, 30_000, "Goodbye.")]),
            ["10100+1800 Hello.", "14000+3000 Goodbye."]
        );
        assert_eq!(segments("Hello. Goodbye.", &[]), ["10000+7000 Hello. Goodbye."]);
        assert!(segments("", &[]).is_empty());
    }

    #[test]
    fn invented_text_is_dropped() {
        let endless: String = (0..300).map(|number| format!("word{number} ")).collect();
        let mut parts = vec![(0, 500, "Thanks for watching!"), (500, 900, endless.as_str())];
        parts.extend([(1_000, 1_100, "I see."); 5]);
        assert_eq!(segments("text", &parts), ["11000+100 I see."; 2]);
    }
}
