//! Recognises the commands "agent", "repeat" and "wait", which work at any question.
//!
//! A command has no other content, so "the agent was friendly" and "I need a repeat prescription"
//! are answers.

use core_types::v1::{GrammarIntent, SpeechCommand};

use crate::{
    language::Language,
    tokenizer::{Boundary, Word, words},
    vocabulary::Phrases,
    yes_no::{Answer, after_answer, find_answers},
};

/// A longer phrase of an intent is an example sentence and not a command.
const MAX_COMMAND_BYTES: usize = 80;

/// Returns the command in an utterance.
pub(crate) fn find_command(said: &[Word], language: Language) -> Option<SpeechCommand> {
    let vocabulary = language.vocabulary();
    let people = [&vocabulary.agent, &vocabulary.supervisor];
    let mut clauses = said.chunk_by(|_, next| next.boundary == Boundary::Word);
    if clauses.any(|clause| people.iter().any(|it| asks_for(it, clause, language))) {
        return Some(SpeechCommand::Agent);
    }
    let (length, is_found) = read(said, &vocabulary.repeat, language);
    // "Uh-huh" is a yes, although "huh" asks for a repetition.
    let is_request = is_found && length == said.len() && !find_answers(said, language).is_clear;
    is_request.then_some(SpeechCommand::Repeat)
}

/// How clearly an utterance asks for time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum WaitRequest {
    /// It says nothing else, as in "Just a second".
    Certain,
    /// Each clause begins like such a request, as in "Hold on, let me get my calendar". It may
    /// still be an answer, such as "Let me check my balance".
    Possible,
}

/// Returns whether the caller asks for time.
pub(crate) fn find_wait_request(said: &[Word], language: Language) -> Option<WaitRequest> {
    let vocabulary = language.vocabulary();
    let mut request = None;
    for clause in said.chunk_by(|_, next| next.boundary == Boundary::Word) {
        // "Okay, one moment" has no answer in it.
        let lead_in = vocabulary.agreement.match_length(clause).unwrap_or(0);
        let clause = &clause[lead_in.max(vocabulary.yes.match_length(clause).unwrap_or(0))..];
        request = match read(clause, &vocabulary.wait, language) {
            (length, false) if length == clause.len() => request,
            (_, false) => return None,
            (length, true) if length == clause.len() => request.or(Some(WaitRequest::Certain)),
            (_, true) => Some(WaitRequest::Possible),
        };
    }
    request
}

/// Returns the first intent that has a phrase which is nothing but a request for an agent. A menu that
/// routes "agent" by itself thereby also routes "representative".
pub(crate) fn agent_intent(intents: &[GrammarIntent], language: Language) -> Option<&str> {
    let vocabulary = language.vocabulary();
    let is_command = |phrase: &String| {
        let phrase: Vec<Word> = words(phrase, language).collect();
        let (length, is_found) = read(&phrase, &vocabulary.agent, language);
        is_found && length == phrase.len()
    };
    let has_command = |intent: &&GrammarIntent| {
        Answer::from_intent(&intent.name).is_none()
            && intent.phrases.iter().filter(|it| it.len() <= MAX_COMMAND_BYTES).any(is_command)
    };
    intents.iter().find(has_command).map(|intent| intent.name.as_str())
}

fn asks_for(people: &Phrases, clause: &[Word], language: Language) -> bool {
    // "No I want an agent" asks for one, but "no agent" does not.
    let rest = after_answer(clause, language);
    if rest.len() == 1 && clause.len() > 1 {
        return read(clause, people, language) == (clause.len(), true);
    }
    let (length, is_found) = read(rest, people, language);
    let has_verb =
        rest[..length].iter().any(|word| language.vocabulary().agent_verbs.contains(&word.text));
    is_found && (length == rest.len() || has_verb)
}

/// Returns how many of the first words are `expressions` or fillers, and whether one of them is
/// an expression.
fn read(said: &[Word], expressions: &Phrases, language: Language) -> (usize, bool) {
    let (mut length, mut is_found) = (0, false);
    while let Some(word) = said.get(length) {
        if let Some(count) = expressions.match_length(&said[length..]) {
            (length, is_found) = (length + count, true);
        } else if language.is_stop_word(&word.text)
            || language.vocabulary().command_fillers.contains(&word.text)
            || language.vocabulary().agent_verbs.contains(&word.text)
        {
            length += 1;
        } else {
            break;
        }
    }
    (length, is_found)
}
