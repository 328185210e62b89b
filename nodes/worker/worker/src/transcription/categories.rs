//! Applies a tenant's categories to the transcript of a call.

use proto::v1::{Category, Speaker, TranscriptSegment};
use speech_text::{contains_phrase, index_terms};

use super::segments::{AGENT, CUSTOMER};

/// Returns the names of the categories whose rules match a call that was in `queues`.
pub(super) fn matching_categories<'a>(
    categories: &[Category],
    segments: impl Iterator<Item = &'a TranscriptSegment>,
    queues: &[String],
    language: &str,
) -> Vec<String> {
    if categories.is_empty() {
        return Vec::new();
    }
    let segments: Vec<_> = segments.collect();

    // Each side's words form one sequence, because an engine may end a segment within a phrase.
    let [customer, agent] = [CUSTOMER, AGENT].map(|speaker| {
        let own = segments.iter().filter(|segment| segment.speaker == speaker);
        own.flat_map(|segment| index_terms(&segment.text, language)).collect::<Vec<_>>()
    });
    let matches = |category: &&Category| {
        let sides = match category.speaker() {
            Speaker::Unspecified => vec![&customer, &agent],
            Speaker::Customer => vec![&customer],
            Speaker::Agent => vec![&agent],
        };
        let is_said =
            |phrase: &String| sides.iter().any(|terms| contains_phrase(terms, phrase, language));
        (category.queues.is_empty() || category.queues.iter().any(|queue| queues.contains(queue)))
            && category.phrases.iter().any(is_said)
            && !category.exclude.iter().any(is_said)
    };
    categories.iter().filter(matches).map(|category| category.name.clone()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn categories_respect_the_speaker_the_queue_and_the_exclusions() {
        let segment = |speaker: &str, text: &str| TranscriptSegment {
            speaker: speaker.into(),
            text: text.into(),
            ..TranscriptSegment::default()
        };
        let segments = [
            segment(CUSTOMER, "I am cancelling"),
            segment(AGENT, "I can offer a discount."),
            segment(CUSTOMER, "my contract."),
        ];
        let rule = |name: &str, phrase: &str| Category {
            name: name.into(),
            phrases: vec!["never said".into(), phrase.into()],
            ..Category::default()
        };
        let categories = [
            rule("churn", "cancel my contract"),
            rule("mixed-speakers", "discount my contract"),
            Category { speaker: Speaker::Agent.into(), ..rule("offer", "discounts") },
            Category { speaker: Speaker::Customer.into(), ..rule("haggling", "discount") },
            Category { exclude: vec!["discount".into()], ..rule("no-offer", "cancel") },
            Category { queues: vec!["support".into()], ..rule("in-support", "contract") },
            Category { queues: vec!["sales".into()], ..rule("in-sales", "contract") },
        ];
        let found = matching_categories(&categories, segments.iter(), &["support".into()], "en");
        assert_eq!(found, ["churn", "offer", "in-support"]);
    }
}
