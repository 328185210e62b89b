//! Collects the segments of a transcript, and redacts them before they are stored.
//!
//! Each side's speech is transcribed in windows of its own, so a security code may be known before
//! the question for it. A stored draft therefore hides the numbers that speech which is still to be
//! transcribed may explain. The original text stays in memory, and only another run loses those numbers.

use proto::v1::{TranscriptSegment, TranscriptionTask};
use speech_text::{KeptNumbers, Utterance, redact};

use super::segments::AGENT;

/// Speech that begins this soon after a segment can change how the segment is redacted. So can all
/// earlier speech, because a customer may take any time to answer.
pub(super) const CONTEXT_MS: u64 = 20_000;
/// The shortest time from the start of a question to the end of its answer.
const EXCHANGE_MS_MIN: u64 = 1_500;

/// The segments of a transcript in the making.
pub(super) struct Draft {
    /// The segments in the order of time, each with whether an earlier run has redacted it.
    segments: Vec<(TranscriptSegment, bool)>,
    language: String,
    kept: KeptNumbers,
}

impl Draft {
    /// Continues after the segments that an earlier run has stored.
    pub(super) fn new(
        stored: Vec<TranscriptSegment>,
        language: &str,
        task: &TranscriptionTask,
    ) -> Self {
        Self {
            segments: stored.into_iter().map(|segment| (segment, true)).collect(),
            language: language.to_owned(),
            kept: kept_numbers(task),
        }
    }

    pub(super) fn extend(&mut self, heard: Vec<TranscriptSegment>) {
        self.segments.extend(heard.into_iter().map(|segment| (segment, false)));
        self.segments.sort_by_key(|(segment, _)| segment.offset_ms);
    }

    /// Returns the redacted segments. `pending_from_ms` is the start of the earliest speech that has
    /// not been transcribed yet.
    pub(super) fn redacted(&self, pending_from_ms: Option<u64>) -> Vec<TranscriptSegment> {
        let lacks_context = |segment: &TranscriptSegment| {
            let until_ms = segment.offset_ms + segment.duration_ms + CONTEXT_MS;
            pending_from_ms.is_some_and(|from_ms| from_ms < until_ms)
        };
        let dialogue: Vec<_> =
            self.segments.iter().map(|(it, _)| (it, lacks_context(it))).collect();
        let texts = redact_dialogue(&dialogue, &self.language, self.kept);

        // A redacted number is taken for a card's, so a second pass would remove its neighbours.
        let segments =
            self.segments.iter().zip(texts).map(|((segment, is_final), text)| match is_final {
                true => segment.clone(),
                false => TranscriptSegment { text, ..segment.clone() },
            });
        segments.collect()
    }
}

pub(super) const fn kept_numbers(task: &TranscriptionTask) -> KeptNumbers {
    KeptNumbers { phone: task.keep_phone_numbers, order: task.keep_order_numbers }
}

/// Returns the redacted text of each segment, given with whether speech near it is still unknown.
pub(super) fn redact_dialogue(
    segments: &[(&TranscriptSegment, bool)],
    language: &str,
    kept: KeptNumbers,
) -> Vec<String> {
    let mut order: Vec<usize> = (0..segments.len()).collect();
    order.sort_by_key(|index| dialogue_time_ms(segments[*index].0));
    let utterance = |index: &usize| {
        let (segment, lacks_context) = segments[*index];
        Utterance { is_agent: segment.speaker == AGENT, text: &segment.text, lacks_context }
    };
    let dialogue: Vec<_> = order.iter().map(utterance).collect();

    let mut texts = vec![String::new(); segments.len()];
    for (index, text) in order.into_iter().zip(redact(&dialogue, language, kept)) {
        texts[index] = text;
    }
    texts
}

/// Returns a segment's place in the dialogue that is redacted. A customer who talks on, or whose
/// line is noisy, can answer a question within a segment that began before the question.
fn dialogue_time_ms(segment: &TranscriptSegment) -> u64 {
    match segment.speaker.as_str() {
        AGENT => segment.offset_ms,
        _ => segment.offset_ms + segment.duration_ms.saturating_sub(EXCHANGE_MS_MIN),
    }
}

#[cfg(test)]
mod tests {
    use super::{super::segments::CUSTOMER, *};

    fn said(offset_ms: u64, speaker: &str, text: &str) -> Vec<TranscriptSegment> {
        let (speaker, text) = (speaker.into(), text.into());
        vec![TranscriptSegment { offset_ms, speaker, text, ..Default::default() }]
    }

    fn texts(segments: Vec<TranscriptSegment>) -> Vec<String> {
        segments.into_iter().map(|segment| segment.text).collect()
    }

    #[test]
    fn draft_hides_an_answer_whose_question_is_still_to_be_transcribed() {
        let mut draft = Draft::new(Vec::new(), "en", &TranscriptionTask::default());
        draft.extend(said(1_000, CUSTOMER, "Room 204, for 149.99."));
        draft.extend(said(120_000, CUSTOMER, "It is 7:37."));
        assert_eq!(
            texts(draft.redacted(Some(500))),
            ["Room [redacted], for [redacted].", "It is [redacted]."]
        );
        assert_eq!(
            texts(draft.redacted(Some(57_000))),
            ["Room 204, for 149.99.", "It is [redacted]."]
        );

        draft.extend(said(57_000, AGENT, "And the security code?"));
        assert_eq!(
            texts(draft.redacted(None)),
            ["Room [redacted], for 149.99.", "And the security code?", "It is [redacted]."]
        );
    }

    #[test]
    fn answer_is_redacted_in_a_segment_that_began_before_its_question() {
        let mut draft = Draft::new(Vec::new(), "en", &TranscriptionTask::default());
        let mut answers = said(1_000, CUSTOMER, "Jo Smith, 986.");
        answers[0].duration_ms = 6_000;
        draft.extend(answers);
        draft.extend(said(3_000, AGENT, "And the security code?"));
        assert_eq!(
            texts(draft.redacted(None)),
            ["Jo Smith, [redacted].", "And the security code?"]
        );
    }

    #[test]
    fn card_number_stays_redacted_when_another_run_continues_it() {
        let mut stored = Vec::new();
        let turns = [
            (CUSTOMER, "It is 4111"),
            (AGENT, "Step 2"),
            (CUSTOMER, "2222"),
            (CUSTOMER, "33, yes"),
        ];
        for (offset_ms, (speaker, text)) in (0..).zip(turns) {
            let mut draft = Draft::new(stored, "en", &TranscriptionTask::default());
            draft.extend(said(offset_ms, speaker, text));
            stored = draft.redacted(Some(5));
        }
        assert_eq!(texts(stored), ["It is [redacted]", "Step 2", "[redacted]", "[redacted], yes"]);
    }
}
