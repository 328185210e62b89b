//! Turns what an engine heard in a window into segments with speakers and times.

use std::ops::Range;

use proto::v1::{RecordingChannel, TranscriptSegment};
use recording::conversation::{TURN_GAP_MS, Turn};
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

/// The part of a turn's audio that one of the engine's segments covers.
struct Overlap<'a> {
    turn: &'a Turn,
    position_ms: Range<u64>,
}

/// Assigns the text of a window to its turns. Returns `None` if that needs timestamps which the
/// engine did not give.
pub(super) fn assign(heard: SttText, turns: &[&Turn]) -> Option<Vec<TranscriptSegment>> {
    let window_ms: u64 = turns.iter().map(|turn| turn.audio_ms() + TURN_GAP_MS).sum();
    let mut parts = heard.segments;
    if parts.is_empty() && !heard.text.is_empty() {
        if turns.len() > 1 {
            return None;
        }
        parts.push(SttSegment { start_ms: 0, end_ms: window_ms, text: heard.text });
    }
    let mut chars_left = (window_ms * CHARS_PER_SECOND_MAX / 1_000 + CHARS_EXTRA) as usize;
    let mut segments = Vec::new();
    let runs = parts.chunk_by(|one, next| one.text == next.text);
    for part in runs.flat_map(|run| run.iter().take(REPEATS_MAX)) {
        let chars = part.text.chars().count();
        if chars <= chars_left && !is_hallucination(&part.text) {
            chars_left -= chars;
            segments.extend(distribute(&part.text, &overlaps(part, turns)));
        }
    }
    Some(segments)
}

/// Returns what a segment covers. If it lies in a gap, that is the end of the previous turn.
fn overlaps<'a>(part: &SttSegment, turns: &[&'a Turn]) -> Vec<Overlap<'a>> {
    let (mut overlaps, mut start_ms) = (Vec::new(), 0);
    for &turn in turns {
        if start_ms <= part.end_ms {
            let position = |ms: u64| ms.saturating_sub(start_ms).min(turn.audio_ms());
            let position_ms = position(part.start_ms)..position(part.end_ms);
            overlaps.push(Overlap { turn, position_ms });
        }
        start_ms += turn.audio_ms() + TURN_GAP_MS;
    }
    if overlaps.iter().all(|overlap| overlap.position_ms.is_empty()) {
        return overlaps.pop().into_iter().collect();
    }
    overlaps.retain(|overlap| !overlap.position_ms.is_empty());
    overlaps
}

/// Distributes a segment's sentences over the turns that it covers. A sentence stays whole, and goes
/// to the turn in which its middle falls at a constant rate of speech.
fn distribute(text: &str, overlaps: &[Overlap<'_>]) -> Vec<TranscriptSegment> {
    let length_ms = |overlap: &Overlap<'_>| overlap.position_ms.end - overlap.position_ms.start;
    let (speech_ms, bytes) = (overlaps.iter().map(length_ms).sum::<u64>(), text.len() as u64);
    let mut texts = vec![String::new(); overlaps.len()];
    let (mut index, mut passed_ms, mut start) = (0, 0, 0);
    for sentence in sentences(text) {
        let middle_ms = (start + sentence.len() as u64 / 2) * speech_ms / bytes.max(1);
        start += sentence.len() as u64;
        while index + 1 < overlaps.len() && middle_ms >= passed_ms + length_ms(&overlaps[index]) {
            passed_ms += length_ms(&overlaps[index]);
            index += 1;
        }
        if let Some(text) = texts.get_mut(index) {
            text.push_str(sentence);
        }
    }
    let spoken = overlaps.iter().zip(texts).filter(|(_, text)| !text.is_empty());
    let segment = |(Overlap { turn, position_ms }, text): (&Overlap<'_>, String)| {
        let offset_ms = turn.time_ms(position_ms.start);
        TranscriptSegment {
            offset_ms,
            duration_ms: turn.time_ms(position_ms.end).saturating_sub(offset_ms),
            speaker: if turn.channel == RecordingChannel::Customer { CUSTOMER } else { AGENT }
                .into(),
            party: turn.party.clone(),
            text: text.trim().to_owned(),
            highlights: Vec::new(),
        }
    };
    spoken.map(segment).collect()
}

/// Splits text after each space that follows the end of a sentence.
fn sentences(text: &str) -> impl Iterator<Item = &str> {
    let mut previous = ' ';
    text.split_inclusive(move |letter| {
        matches!(std::mem::replace(&mut previous, letter), '.' | '?' | '!' | '…') && letter == ' '
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn turn(clip_ms: Range<u64>) -> Turn {
        Turn { channel: RecordingChannel::Agent, party: "anna".into(), clips_ms: vec![clip_ms] }
    }

    /// Assigns segments to two turns, which are at 0..2000 and 2600..6600 in their window.
    fn assigned(parts: &[(u64, u64, &str)]) -> Vec<String> {
        let part = |&(start_ms, end_ms, text): &(u64, u64, &str)| SttSegment {
            start_ms,
            end_ms,
            text: text.into(),
        };
        let segments = parts.iter().map(part).collect();
        let heard = SttText { text: "text".into(), segments, log_probability: None };
        let segments = assign(heard, &[&turn(10_000..12_000), &turn(50_000..54_000)]);
        let describe =
            |it: TranscriptSegment| format!("{}+{} {}", it.offset_ms, it.duration_ms, it.text);
        segments.expect("there are timestamps").into_iter().map(describe).collect()
    }

    #[test]
    fn segments_get_the_times_of_their_turns() {
        assert_eq!(
            assigned(&[
                (100, 2_300, "Hello."),
                (2_300, 2_400, "Well."),
                (3_600, 6_600, "Goodbye.")
            ]),
            ["10100+1900 Hello.", "12000+0 Well.", "51000+3000 Goodbye."]
        );
        assert_eq!(
            assigned(&[(0, 6_600, "Good morning. It costs 3.50 euros. Is that all?")]),
            ["10000+2000 Good morning.", "50000+4000 It costs 3.50 euros. Is that all?"]
        );
        assert_eq!(assigned(&[(1_800, 6_600, "One sentence")]), ["50000+4000 One sentence"]);
    }

    #[test]
    fn invented_text_is_dropped() {
        let endless: String = (0..300).map(|number| format!("word{number} ")).collect();
        let mut parts = vec![(0, 500, "Thanks for watching!"), (500, 900, endless.as_str())];
        parts.extend([(1_000, 1_100, "I see."); 5]);
        assert_eq!(assigned(&parts), ["11000+100 I see."; 2]);
    }
}
