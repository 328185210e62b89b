//! Parses the `json` and `verbose_json` responses of STT engines.

use proto::v1::SpeechGrammar;
use serde_json::Value;

use super::{SttError, SttSegment, SttText};

/// A segment is dropped if the engine finds it at least this likely that nobody spoke. Whisper's
/// usual threshold of 0.6 would also drop some one-word answers.
const NO_SPEECH_THRESHOLD: f64 = 0.8;
/// A text is doubtful if the mean log probability of its tokens is lower. Whisper itself takes this
/// value as a failed decoding.
const LOG_PROBABILITY_MIN: f64 = -1.0;
/// The same limit for a single digit. With the digits as hints, Whisper turns any sound into a digit,
/// but is much surer of a real one.
const DIGIT_LOG_PROBABILITY_MIN: f64 = -0.35;
/// Maximum number of characters quoted from an error response.
const ERROR_CHARS_MAX: usize = 200;

impl SttText {
    /// Returns true if the engine has too little confidence in this answer to a question.
    pub(super) fn is_doubtful(&self, grammar: &SpeechGrammar) -> bool {
        let minimum = match speech_text::expects_one_digit(grammar) {
            true => DIGIT_LOG_PROBABILITY_MIN,
            false => LOG_PROBABILITY_MIN,
        };
        self.log_probability.is_some_and(|log_probability| log_probability < minimum)
    }
}

/// Parses the transcript of `duration_ms` of audio, without the segments that are not speech.
pub(super) fn parse_json(body: &[u8], duration_ms: u64) -> Result<SttText, SttError> {
    let json: Value = serde_json::from_slice(body).map_err(|_| SttError::InvalidResponse)?;
    let text = json["text"].as_str().ok_or_else(|| match json["error"].is_null() {
        true => SttError::InvalidResponse,
        false => SttError::Reported(error_message(body)),
    })?;
    let all = json["segments"].as_array().map_or(&[][..], Vec::as_slice);
    if all.is_empty() || !all.iter().all(|segment| segment["text"].is_string()) {
        return Ok(SttText { text: one_line(text), ..SttText::default() });
    }

    // Some engines trim their segments, so that a missing space says nothing. whisper.cpp keeps the
    // spaces, and ends its text with a line break.
    let keeps_spaces = text.ends_with('\n') || all.iter().any(|it| text_of(it).starts_with(' '));
    let spoken: Vec<(&[Value], String)> = all
        .chunk_by(|one, next| keeps_spaces && is_split_word(text_of(one), text_of(next)))
        .filter(|parts| parts.iter().all(is_speech))
        .map(|parts| (parts, one_line(&parts.iter().map(text_of).collect::<String>())))
        .filter(|(_, text)| !text.is_empty())
        .collect();
    let text = spoken.iter().map(|(_, text)| text.as_str()).collect::<Vec<_>>().join(" ");
    let log_probability = log_probability(spoken.iter().flat_map(|(parts, _)| parts.iter()));

    let mut earliest_ms = 0;
    let segments = spoken.into_iter().map(|(parts, text)| {
        // The cast saturates, so a negative time becomes 0.
        let time_ms = |seconds: &Value| Some((seconds.as_f64()? * 1_000.0).round() as u64);
        let start_ms = time_ms(&parts.first()?["start"])?.clamp(earliest_ms, duration_ms);
        let end_ms = time_ms(&parts.last()?["end"])?.clamp(start_ms, duration_ms);
        earliest_ms = start_ms;
        Some(SttSegment { start_ms, end_ms, text })
    });
    let segments = segments.collect::<Option<_>>().unwrap_or_default();
    Ok(SttText { text, segments, log_probability })
}

/// Extracts the message from an error response, which is JSON or plain text.
pub(super) fn error_message(body: &[u8]) -> String {
    let json: Value = serde_json::from_slice(body).unwrap_or_default();
    let fields = [&json["error"]["message"], &json["error"], &json["detail"]];
    let message = fields.into_iter().find_map(Value::as_str);
    let text = message.map_or_else(|| String::from_utf8_lossy(body), Into::into);
    one_line(&text).chars().take(ERROR_CHARS_MAX).collect()
}

/// Replaces each run of white space and control characters with one space, and trims the ends.
pub(super) fn one_line(text: &str) -> String {
    let words = text.split(|letter: char| letter.is_whitespace() || letter.is_control());
    words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ")
}

fn text_of(segment: &Value) -> &str {
    segment["text"].as_str().unwrap_or_default()
}

/// Returns true if the next segment continues the last word of a segment. whisper.cpp ends a segment
/// after 60 bytes, also within a word.
fn is_split_word(segment: &str, next: &str) -> bool {
    let (Some(last), Some(first)) = (segment.chars().next_back(), next.chars().next()) else {
        return false;
    };
    let is_new_sentence = matches!(last, '.' | '?' | '!' | '…') && first.is_uppercase();
    // Thai, Japanese and Chinese have no spaces between words.
    let has_no_spaces = matches!(first, '\u{0e00}'..='\u{0eff}' | '\u{3000}'..='\u{9fff}');
    !(last.is_whitespace() || first.is_whitespace() || is_new_sentence || has_no_spaces)
}

/// Returns the mean of the segments' `avg_logprob`, weighted by their length.
fn log_probability<'a>(segments: impl Iterator<Item = &'a Value>) -> Option<f64> {
    let (mut sum, mut bytes) = (0.0, 0.0);
    for segment in segments {
        let length = text_of(segment).len() as f64;
        sum += segment["avg_logprob"].as_f64()? * length;
        bytes += length;
    }
    (bytes > 0.0).then(|| sum / bytes)
}

fn is_speech(segment: &Value) -> bool {
    segment["no_speech_prob"].as_f64().is_none_or(|probability| probability < NO_SPEECH_THRESHOLD)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn parse(body: &Value) -> Result<SttText, SttError> {
        parse_json(body.to_string().as_bytes(), 5_000)
    }

    #[test]
    fn segments_without_speech_are_dropped_from_the_text() {
        let body = json!({ "text": "ignored", "segments": [
            { "start": 0, "end": 1, "text": " Yes.", "no_speech_prob": 0.65 },
            { "start": 2, "end": 3, "text": " Bye.", "no_speech_prob": 0.9 },
            { "start": 3, "end": 4, "text": " Billing." },
        ] });
        let heard = parse(&body).expect("the response is valid");
        assert_eq!((heard.text.as_str(), heard.segments.len()), ("Yes. Billing.", 2));
    }

    #[test]
    fn word_that_is_split_between_segments_is_joined() {
        let body = json!({ "text": " About my cancell\nation\n, please.\n Thanks.\n", "segments": [
            { "start": 0, "end": 1, "text": " About my cancell" },
            { "start": 1, "end": 2, "text": "ation" },
            { "start": 2, "end": 3, "text": ", please." },
            { "start": 3, "end": 4, "text": " Thanks." },
        ] });
        let heard = parse(&body).expect("the response is valid");
        assert_eq!(heard.text, "About my cancellation, please. Thanks.");
        let times: Vec<_> = heard.segments.iter().map(|it| (it.start_ms, it.end_ms)).collect();
        assert_eq!(times, [(0, 3_000), (3_000, 4_000)]);
    }

    #[test]
    fn trimmed_segments_stay_separate() {
        for (first, second) in [("about my", "bill"), (" Hello.", "My bill."), (" 你好", "账单")]
        {
            let segment = |text| json!({ "start": 0, "end": 1, "text": text });
            let body = json!({ "text": "", "segments": [segment(first), segment(second)] });
            assert_eq!(parse(&body).map(|heard| heard.segments.len()), Ok(2), "{first}");
        }
    }

    #[test]
    fn low_log_probability_makes_the_text_doubtful() {
        let digit = SpeechGrammar { digits_max: 1, ..SpeechGrammar::default() };
        for (long, short, expected) in [
            (json!(-0.1), -2.0, [false, false]),
            (json!(-0.5), -0.1, [false, true]),
            (json!(-1.6), -0.1, [true, true]),
            (json!(null), -2.0, [false, false]),
        ] {
            let body = json!({ "text": "", "segments": [
                { "text": " I have a question about my bill.", "avg_logprob": long },
                { "text": " Hm.", "avg_logprob": short },
            ] });
            let heard = parse(&body).expect("the response is valid");
            let doubts = [heard.is_doubtful(&SpeechGrammar::default()), heard.is_doubtful(&digit)];
            assert_eq!(doubts, expected, "{long}");
        }
    }

    #[test]
    fn timestamps_are_ordered_and_within_the_audio() {
        let body = json!({ "text": "a b c", "segments": [
            { "start": -3, "end": 1.25, "text": "a" },
            { "start": 4, "end": 1e300, "text": "b" },
            { "start": 2, "end": 1, "text": "c" },
        ] });
        let segments = parse(&body).expect("the response is valid").segments;
        let times: Vec<_> = segments.iter().map(|it| (it.start_ms, it.end_ms)).collect();
        assert_eq!(times, [(0, 1_250), (4_000, 5_000), (4_000, 4_000)]);
    }

    #[test]
    fn text_is_kept_when_the_segments_are_unusable() {
        for segments in [json!(null), json!([]), json!([7]), json!([{ "text": "a\0 b" }])] {
            let heard = parse(&json!({ "text": " a\n\0b ", "segments": segments }));
            assert_eq!(heard, Ok(SttText { text: "a b".into(), ..SttText::default() }));
        }
    }

    #[test]
    fn response_without_text_is_invalid() {
        for body in [json!([]), json!("hello"), json!({ "text": 1 })] {
            assert_eq!(parse(&body), Err(SttError::InvalidResponse));
        }
        let failure = parse(&json!({ "error": "failed to read audio data" }));
        assert_eq!(failure, Err(SttError::Reported("failed to read audio data".into())));
    }
}
