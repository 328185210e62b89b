//! Builds the grammar that tells a gateway and a worker what the caller may say.

use core_types::v1::{DateRange, GrammarIntent, Question, SlotChoice, SlotType, SpeechGrammar};

use super::speech_confirmation::{NO, YES};
use crate::call_store::SpeechInput;
use crate::dtmf_rules::slot_type;

/// Returns the grammar of a question's first attempt. A date slot also needs `today`.
#[must_use]
pub fn question_grammar(question: &Question, language: &str) -> SpeechGrammar {
    SpeechGrammar {
        accepts_commands: true,
        accepts_wait: true,
        ..answer_grammar(question, language)
    }
}

/// Returns the grammar of the utterance that a step listens for.
pub(super) fn current_grammar(question: &Question, speech: &SpeechInput) -> SpeechGrammar {
    let offer = speech.confirmation.as_ref().map(|confirmation| confirmation.answer.value());
    match (&speech.dialogue, offer) {
        (Some(dialogue), _) => SpeechGrammar {
            today: dialogue.today.clone(),
            country: dialogue.country.clone(),
            accepts_wait: dialogue.accepts_wait,
            offered_answer: offer.unwrap_or_default().to_owned(),
            ..question_grammar(question, &speech.language)
        },
        (None, None) => answer_grammar(question, &speech.language),
        (None, Some(_)) => {
            let intent = |name: &str| GrammarIntent { name: name.to_owned(), phrases: Vec::new() };
            let (language, intents) = (speech.language.clone(), [YES, NO].map(intent).into());
            SpeechGrammar { language, intents, ..SpeechGrammar::default() }
        }
    }
}

/// Returns the minimum and maximum number of digits, if the caller may speak digits.
pub(super) fn digit_range(question: &Question) -> Option<(u32, u32)> {
    if !question.speech || slot_type(question).is_some() {
        None
    } else if !question.keep.is_empty() {
        Some((question.digits_min.max(1), question.digits_max.max(1)))
    } else {
        (question.marks > 0).then_some((1, if question.marks > 9 { 2 } else { 1 }))
    }
}

fn answer_grammar(question: &Question, language: &str) -> SpeechGrammar {
    let mut grammar = SpeechGrammar { language: language.to_owned(), ..SpeechGrammar::default() };
    if let Some(slot_type) = slot_type(question) {
        grammar.set_slot_type(slot_type);
        grammar.prefers_past = question.dates() == DateRange::Past;
        grammar.requires_year = question.require_year;
        if slot_type == SlotType::Choice {
            grammar.intents = question.choices.iter().map(choice_intent).collect();
        }
    } else if let Some(range) = digit_range(question) {
        (grammar.digits_min, grammar.digits_max) = range;
    } else {
        let intents = question.intents.iter().map(|intent| GrammarIntent {
            name: intent.name.clone(),
            phrases: intent.phrases.clone(),
        });
        grammar.intents = intents.collect();
        grammar.out_of_scope.clone_from(&question.out_of_scope);
        grammar.confirm_threshold = question.confirm_threshold;
        grammar.route_threshold = question.route_threshold;
        grammar.route_margin = question.route_margin;
    }
    grammar
}

fn choice_intent(choice: &SlotChoice) -> GrammarIntent {
    let phrases = [&choice.value].into_iter().chain(&choice.synonyms).cloned().collect();
    GrammarIntent { name: choice.value.clone(), phrases }
}
