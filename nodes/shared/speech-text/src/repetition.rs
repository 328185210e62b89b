//! Tells a caller who insists ("Agent! Representative! Human!") from an engine that repeats its
//! hints or its own output.

use core_types::v1::{GrammarIntent, SpeechGrammar};

use crate::{
    hint_list::{Echo, detect_echo},
    language::Language,
    tokenizer::{Boundary, Word, words},
    yes_no::{Answer, find_answers},
};

/// Returns the first occurrence of the words that `text` consists of, if it repeats them.
pub(crate) fn first_repetition<'a>(text: &'a str, words: &[Word]) -> Option<&'a str> {
    let period = (1..=words.len() / 2).find(|&period| {
        words.iter().zip(&words[period..]).all(|(first, second)| first.text == second.text)
    })?;
    Some(&text[..words[period - 1].range.end]).filter(|once| once.len() < text.len())
}

/// Returns how closely an utterance resembles the hints. Several phrases of one intent are suspect
/// only if they are listed as in the hints: in their order, and with commas.
pub(crate) fn echo_or_insistence(
    grammar: &SpeechGrammar,
    said: &[Word],
    language: Language,
) -> Echo {
    let echo = detect_echo(grammar, said);
    // The hints have yes before no.
    let is_change_of_mind =
        said.len() == 2 && find_answers(said, language).found == [Answer::No, Answer::Yes];
    if echo == Echo::Unlikely || is_change_of_mind {
        return Echo::Unlikely;
    }
    let insisted = (grammar.intents.iter())
        .find_map(|intent| Some((intent, phrase_indexes(intent, said, language)?)));
    let Some((intent, indexes)) = insisted else { return echo };

    let is_listed = said.iter().any(|word| word.boundary == Boundary::Clause)
        && indexes.windows(2).all(|pair| pair[1] == (pair[0] + 1) % intent.phrases.len());
    match is_listed {
        true if grammar.intents.len() == 1 => echo,
        true => Echo::Possible,
        false => Echo::Unlikely,
    }
}

/// Returns the positions in `intent` of the phrases in `said`, if it has no other words.
fn phrase_indexes(
    intent: &GrammarIntent,
    mut said: &[Word],
    language: Language,
) -> Option<Vec<usize>> {
    let phrases: Vec<Vec<Word>> =
        intent.phrases.iter().map(|phrase| words(phrase, language).collect()).collect();
    let mut indexes = Vec::new();
    while !said.is_empty() {
        let begins_rest = |phrase: &[Word]| {
            (1..=said.len()).contains(&phrase.len())
                && phrase.iter().zip(said).all(|(expected, word)| expected.text == word.text)
        };
        let (index, phrase) = (phrases.iter().enumerate())
            .filter(|(_, phrase)| begins_rest(phrase))
            .max_by_key(|(_, phrase)| phrase.len())?;
        indexes.push(index);
        said = &said[phrase.len()..];
    }
    Some(indexes)
}
