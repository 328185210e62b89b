//! The answers to a choice other than its words: a position in the list, and a rejection.

use core_types::v1::GrammarIntent;

use crate::{
    language::Language,
    negation::is_negation,
    spoken_digits,
    tokenizer::{Boundary, Word, starts_with},
    vocabulary::Vocabulary,
};

/// Returns the choice that the caller names by its number, as in "three" or "the second one".
pub(crate) fn choice_by_number<'a>(
    choices: &'a [GrammarIntent],
    text: &str,
    words: &[Word],
    language: Language,
) -> Option<&'a GrammarIntent> {
    if let Some(index) = ordinal(words, language) {
        return choices.get(index);
    }
    let number = spoken_digits::parse(text, words, language, &(1..=2))?;
    let digits = number.is_certain.then_some(number.digits)?;
    // Among choices such as 6 and 12, a number is a value and never a position.
    if choices.iter().any(|choice| choice.name.contains(char::is_numeric)) {
        return choices.iter().find(|choice| choice.name == digits);
    }
    choices.get(digits.parse::<usize>().ok()?.checked_sub(1)?)
}

/// Returns the words outside the clauses that reject something, such as "not water".
pub(crate) fn without_rejections(words: &[Word], language: Language) -> Vec<Word> {
    if words.windows(2).any(|pair| starts_with(pair, "anything but")) {
        return Vec::new();
    }
    let is_affirmed = |clause: &&[Word]| !clause.iter().any(|it| is_negation(&it.text, language));
    let clauses = words.chunk_by(|_, next| next.boundary == Boundary::Word && next.text != "but");
    clauses.filter(is_affirmed).flatten().cloned().collect()
}

/// Returns the index that an ordinal number stands for, if it is the whole answer.
fn ordinal(words: &[Word], language: Language) -> Option<usize> {
    let Vocabulary { ordinals, choice_fillers: fillers, .. } = language.vocabulary();
    let mut content = (words.iter().enumerate())
        .filter(|(_, word)| !language.is_stop_word(&word.text) && !fillers.contains(&word.text));
    let (Some((at, word)), None) = (content.next(), content.next()) else { return None };
    // "Just a second" asks for time.
    let previous = at.checked_sub(1).map(|previous| words[previous].text.as_str());
    let index = usize::from(ordinals.get_by_prefix(&word.text)?).checked_sub(1);
    index.filter(|_| !matches!(previous, Some("a" | "one")))
}
