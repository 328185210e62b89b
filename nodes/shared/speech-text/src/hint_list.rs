//! Builds the vocabulary hints for an engine, and detects an engine that repeats them.

use std::collections::BTreeSet;

use core_types::v1::{GrammarIntent, SpeechGrammar};

use crate::{
    language::Language,
    tokenizer::{Boundary, Word, words},
    yes_no::Answer,
};

/// Whisper uses only about 220 tokens of its prompt.
const MAX_HINT_BYTES: usize = 600;
const MAX_HINTS_PER_INTENT: usize = 50;
/// The hints for a single digit, which Whisper otherwise often writes as a word such as "Bye". They
/// are shuffled, so that the engine does not go on counting.
const DIGIT_HINTS: [&str; 10] = ["7", "2", "9", "4", "0", "5", "8", "1", "6", "3"];

/// How closely an utterance resembles the hints.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Echo {
    Unlikely,
    /// The utterance is two hints, which a caller might also say.
    Possible,
    Certain,
}

/// Returns the grammar's phrases as a prompt for the engine. If they do not all fit, each intent
/// keeps its first phrases. A string of digits gets no hints, because an echo would look like an
/// answer.
pub fn hints(grammar: &SpeechGrammar) -> String {
    match select(grammar).as_slice() {
        _ if expects_one_digit(grammar) => digit_hints(grammar).join(". ") + ".",
        [] => String::new(),
        hints => hints.join(", ") + ".",
    }
}

/// Returns true if the answer is a single digit, such as a satisfaction score.
pub fn expects_one_digit(grammar: &SpeechGrammar) -> bool {
    grammar.digits_max == 1 && grammar.intents.is_empty() && grammar.offered_answer.is_empty()
}

/// Compares an utterance with the hints that the engine was given.
pub(crate) fn detect_echo(grammar: &SpeechGrammar, utterance: &[Word]) -> Echo {
    let language = Language::from_code(&grammar.language);
    let hints: Vec<Vec<String>> = (select(grammar).iter())
        .map(|hint| words(hint, language).map(|word| word.text).collect())
        .collect();
    let said: Vec<String> = utterance.iter().map(|word| word.text.clone()).collect();
    if expects_one_digit(grammar) {
        let hints: Vec<String> = digit_hints(grammar).into_iter().map(str::to_lowercase).collect();
        let is_echo = said.len() > 1 && hints.windows(said.len()).any(|hints| hints == said);
        return if is_echo { Echo::Certain } else { Echo::Unlikely };
    }
    // Russian "да нет" means no. An echo would have the comma that separates the hints.
    if said == ["да", "нет"] && utterance[1].boundary == Boundary::Word {
        return Echo::Unlikely;
    }
    let all = hints.concat();
    if hints.len() >= 4 && said.windows(all.len()).any(|window| window == all) {
        return Echo::Certain;
    }
    let mut repeated = BTreeSet::new();
    let mut rest = said.as_slice();
    while let Some(hint) = hints.iter().filter(|h| rest.starts_with(h)).max_by_key(|h| h.len()) {
        repeated.insert(hint);
        rest = &rest[hint.len()..];
    }
    // An echo may stop in the middle of a hint.
    if !hints.iter().any(|hint| hint.starts_with(rest)) {
        return Echo::Unlikely;
    }
    match repeated.len() {
        0 | 1 => Echo::Unlikely,
        2 if hints.len() > 2 => Echo::Possible,
        _ => Echo::Certain,
    }
}

/// Returns the digits, after the commands. Without those, the engine would turn a command into a
/// digit too.
fn digit_hints(grammar: &SpeechGrammar) -> Vec<&'static str> {
    let commands = Language::from_code(&grammar.language).vocabulary().command_hints.iter();
    commands.filter(|_| grammar.accepts_commands).chain(DIGIT_HINTS).collect()
}

/// Returns the hints in the grammar's order. Each has at least one word.
fn select(grammar: &SpeechGrammar) -> Vec<&str> {
    let language = Language::from_code(&grammar.language);
    // Most replies to a confirmation are yes or no, which other hints would make the engine miss.
    if !grammar.offered_answer.is_empty() {
        return [Answer::Yes, Answer::No].into_iter().filter_map(|it| it.word(language)).collect();
    }
    let mut selected: Vec<(usize, &str)> = Vec::new();
    let mut free_bytes = MAX_HINT_BYTES;
    for rank in 0..MAX_HINTS_PER_INTENT {
        for (index, intent) in grammar.intents.iter().enumerate().take(MAX_HINT_BYTES) {
            if let Some(hint) = hint_at(intent, rank, language)
                && hint.len() + 2 <= free_bytes
                && words(hint, language).next().is_some()
                && selected.iter().all(|(_, other)| *other != hint)
            {
                free_bytes -= hint.len() + 2;
                selected.push((index, hint));
            }
        }
    }
    selected.sort_by_key(|(index, _)| *index);
    let mut hints: Vec<&str> = selected.into_iter().map(|(_, hint)| hint).collect();
    // The echo of a single hint would look like an answer, so an unrelated word precedes it.
    if hints.len() == 1 {
        hints.insert(0, if language == Language::Russian { "меню" } else { "menu" });
    }
    hints
}

fn hint_at(intent: &GrammarIntent, rank: usize, language: Language) -> Option<&str> {
    let built_in = Answer::from_intent(&intent.name).and_then(|answer| answer.word(language));
    built_in.into_iter().chain(intent.phrases.iter().map(|phrase| phrase.trim())).nth(rank)
}
