//! Removes the words around a name, an address or other free text. The rest keeps its spelling.

use super::{
    spelling::{self, WrittenWord},
    text_correction,
    vocabulary::{FreeTextWords, Vocabulary},
};
use crate::{
    language::HESITATIONS,
    tokenizer::{Boundary, Word, starts_with, words},
};

/// A longer answer is refused, because cutting it would change it.
const MAX_TEXT_CHARS: usize = 200;

/// The most words in a name such as "Anna Maria Berg".
const MAX_NAME_WORDS: usize = 3;

/// The most words in an e-mail address such as `a.m.berg@example.co.uk`.
const MAX_EMAIL_WORDS: usize = 6;

/// Returns the value in `text` on one line, or `None` if the caller gave none. If a value was
/// `offered`, `text` is read as a correction of it.
pub(super) fn clean(text: &str, vocabulary: &Vocabulary, offered: &str) -> Option<String> {
    let phrases = &vocabulary.free_text;
    // "Er" and "um" are also words, so only those that punctuation sets off are hesitations.
    let all: Vec<Word> = words(text, vocabulary.language).collect();
    let is_hesitation = |index: usize| {
        HESITATIONS.contains(&all[index].text)
            && (ends_clause(&all[index + 1..])
                || all[index].text.starts_with(['ä', 'ö', 'э'])
                || matches!(all[index].text.as_str(), "uh" | "uhm" | "umm" | "erm"))
    };
    let spoken: Vec<Word> =
        (0..all.len()).filter(|index| !is_hesitation(*index)).map(|it| all[it].clone()).collect();

    let (withdrawn, answer) = split_at_correction(&spoken, phrases);
    let mut value = value_in(text, answer, vocabulary)?;
    // A shorter second attempt, as in "12 Mill Road, no, 14", may correct only a part.
    if let Some(first) = value_in(text, withdrawn, vocabulary)
        && value.split(' ').count() < first.split(' ').count()
    {
        value = text_correction::apply(&first, &value)?;
    }
    if !offered.is_empty() {
        value = text_correction::apply(offered, &value)?;
    }
    (value.chars().count() <= MAX_TEXT_CHARS).then_some(value)
}

fn value_in(text: &str, answer: &[Word], vocabulary: &Vocabulary) -> Option<String> {
    let phrases = &vocabulary.free_text;
    let value = without_closing(without_introduction(text, answer, phrases), phrases);
    let is_only = |list: &str| phrase_length(value, list) == Some(value.len());
    let is_objection = phrase_length(value, phrases.objections).is_some();
    if value.is_empty()
        || is_objection
        || is_only(phrases.refusals)
        || is_only(phrases.interjections)
    {
        return None;
    }
    let has_parts = subject_length(answer, phrases).is_some();
    let value = if has_parts { without_subjects(value, phrases) } else { value.to_vec() };
    Some(with_spelling(text, &value, vocabulary)).filter(|it| it.chars().count() <= MAX_TEXT_CHARS)
}

/// Returns the words before the first clause such as "no, wait", and those after the last one.
fn split_at_correction<'a>(words: &'a [Word], phrases: &FreeTextWords) -> (&'a [Word], &'a [Word]) {
    let mut corrections = (1..words.len()).filter_map(|start| {
        let end = start + phrase_length(&words[start..], phrases.corrections)?;
        // "No. 5" and a final "sorry" correct nothing.
        let is_clause =
            ends_clause(&words[start..]) && words.get(end)?.boundary == Boundary::Clause;
        is_clause.then_some(start..end)
    });
    let Some(first) = corrections.next() else { return (&[], words) };
    (&words[..first.start], &words[corrections.next_back().map_or(first.end, |last| last.end)..])
}

fn without_introduction<'a>(
    text: &str,
    mut words: &'a [Word],
    phrases: &FreeTextWords,
) -> &'a [Word] {
    // An engine that writes no capitals gives no sign of where a name starts.
    let has_capitals = text.contains(char::is_uppercase);
    let starts_value = |rest: &[Word]| {
        let first = rest.first().and_then(|word| text[word.range.clone()].chars().next());
        let is_email = rest.len() <= MAX_EMAIL_WORDS && text.contains('@');
        !has_capitals || first.is_none_or(|c| !c.is_lowercase()) || ends_clause(rest) || is_email
    };
    let introduction = |words: &[Word]| {
        let weak = phrase_length(words, phrases.weak_introductions);
        let weak = weak.filter(|length| starts_value(&words[*length..]));
        phrase_length(words, phrases.introductions).max(subject_length(words, phrases)).max(weak)
    };
    while phrase_length(words, phrases.refusals) != Some(words.len()) {
        let interjection = phrase_length(words, phrases.interjections).filter(|length| {
            let rest = &words[*length..];
            ends_clause(rest)
                || introduction(rest).is_some()
                || phrase_length(rest, phrases.interjections).is_some()
        });
        let Some(length) = introduction(words).or(interjection) else { break };
        words = &words[length..];
    }
    words
}

/// Returns the length of an introduction such as "my last name is".
fn subject_length(words: &[Word], phrases: &FreeTextWords) -> Option<usize> {
    (0..=3).rev().find_map(|qualifiers| {
        let is_qualifier = |index| phrase_length(words.get(index..)?, phrases.qualifiers);
        (0..qualifiers).try_for_each(|index| is_qualifier(index).map(drop))?;
        let end = qualifiers + phrase_length(&words[qualifiers..], phrases.subjects)?;
        // Russian has no verb here, and "my name's Anna" loses it in the tokenizer.
        let needs_no_verb = phrases.verbs.is_empty()
            || (qualifiers > 0 && ends_clause(&words[end..]))
            || words[end - 1].text == "name";
        Some(end + phrase_length(&words[end..], phrases.verbs).or(needs_no_verb.then_some(0))?)
    })
}

/// Removes the second introduction from "my first name is Anna, and my last name is Berg".
fn without_subjects(mut words: &[Word], phrases: &FreeTextWords) -> Vec<Word> {
    let mut kept = Vec::new();
    while let [word, rest @ ..] = words {
        kept.push(word.clone());
        let conjunction = phrase_length(rest, "and, und, и, а, et, y");
        let clause = &rest[conjunction.unwrap_or(0)..];
        let subject =
            subject_length(clause, phrases).filter(|_| conjunction.is_some() || ends_clause(rest));
        words = subject.map_or(rest, |length| &clause[length..]);
    }
    kept
}

fn without_closing<'a>(mut words: &'a [Word], phrases: &FreeTextWords) -> &'a [Word] {
    // "Here" is a closing in "Anna Berg here", but not at the end of a sentence.
    while let Some(start) = (words.len().saturating_sub(5).max(1)..words.len()).find(|start| {
        let rest = &words[*start..];
        phrase_length(rest, phrases.closings) == Some(rest.len())
            && (ends_clause(rest)
                || *start <= MAX_NAME_WORDS
                || !matches!(rest[0].text.as_str(), "here" | "hier" | "speaking"))
    }) {
        words = &words[..start];
    }
    words
}

/// Returns the words as they are written, with each spelled word in the place of the one that it
/// spells. In "Ann Smith, that is S-M-Y-T-H", the clause before the letters is dropped too.
fn with_spelling(text: &str, words: &[Word], vocabulary: &Vocabulary) -> String {
    let mut kept = Vec::<WrittenWord>::new();
    let mut rest = words;
    while let [word, tail @ ..] = rest {
        let Some((spelled, length)) = spelling::read(text, rest, vocabulary.language) else {
            // The parts of a name such as "O'Brien" share one range.
            if kept.last().is_none_or(|last| last.range != word.range) {
                kept.push(WrittenWord::of(text, word));
            }
            rest = tail;
            continue;
        };

        let start = words.len() - rest.len();
        let clause = words[..start].iter().rposition(|word| word.boundary != Boundary::Word);
        let lead_in = clause.filter(|clause| *clause > 0).map(|clause| &words[clause..start]);
        if let Some(lead_in @ [first, ..]) = lead_in
            && without_introduction(text, lead_in, &vocabulary.free_text).is_empty()
        {
            kept.retain(|word| word.range.start < first.range.start);
        }
        if !spelled.apply(&mut kept) {
            kept.extend(rest[..length].iter().map(|word| WrittenWord::of(text, word)));
        }
        rest = &rest[length..];
    }
    original_text(text, &kept)
}

/// Returns `words` as they are written in `text`, with the punctuation between them.
fn original_text(text: &str, words: &[WrittenWord]) -> String {
    let mut original = String::new();
    let mut end = words.first().map_or(0, |word| word.range.start);
    // The parts of a contraction share one range.
    for word in words {
        let Some(gap) = text.get(end..word.range.start) else { continue };
        // A gap with letters has words that were removed, and their commas go with them.
        original.push_str(if gap.contains(char::is_alphanumeric) { " " } else { gap });
        original.push_str(&word.text);
        end = word.range.end;
    }
    let parts = original.split(|c: char| c.is_whitespace() || c.is_control());
    parts.filter(|part| !part.is_empty()).collect::<Vec<_>>().join(" ")
}

/// Returns the number of words in the longest phrase of `list` with which `words` begins.
fn phrase_length(words: &[Word], list: &str) -> Option<usize> {
    let phrases = list.split(", ").filter(|phrase| starts_with(words, phrase));
    phrases.map(|phrase| phrase.split(' ').count()).max()
}

/// Returns true if punctuation or the end of the text comes before `rest`.
fn ends_clause(rest: &[Word]) -> bool {
    rest.first().is_none_or(|word| word.boundary != Boundary::Word)
}
