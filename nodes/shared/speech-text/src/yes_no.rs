//! Recognises the built-in intents `yes` and `no`.

use crate::{
    language::Language,
    negation::is_negation,
    tokenizer::{Boundary, Word},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Answer {
    Yes,
    No,
}

impl Answer {
    /// Returns the name of the answer's intent.
    pub(crate) fn intent(self) -> &'static str {
        if self == Self::Yes { "yes" } else { "no" }
    }

    pub(crate) fn from_intent(name: &str) -> Option<Self> {
        match name {
            "yes" => Some(Self::Yes),
            "no" => Some(Self::No),
            _ => None,
        }
    }

    /// Returns the usual word for the answer.
    pub(crate) fn word(self, language: Language) -> Option<&'static str> {
        let vocabulary = language.vocabulary();
        (if self == Self::Yes { &vocabulary.yes } else { &vocabulary.no }).first()
    }
}

/// The answers in an utterance.
#[derive(Debug, Default)]
pub(crate) struct Answers {
    /// The answers in the order in which they were said.
    pub(crate) found: Vec<Answer>,
    /// True if there is one answer and nothing casts doubt on it.
    pub(crate) is_clear: bool,
    /// True if the answer would be a clear yes, except that further words follow. They may take it
    /// back, as in "Okay, that amount is wrong".
    pub(crate) is_yes_with_remainder: bool,
    /// True if the caller has said "yes" itself, and not only a word such as "okay".
    pub(crate) has_plain_yes: bool,
    /// True if the caller says that they do not know or did not understand.
    pub(crate) has_doubt: bool,
    /// True if a word such as "wrong" occurs, even in a clause that is no answer.
    pub(crate) has_disagreement: bool,
}

/// Finds the words for yes and no in an utterance.
pub(crate) fn find_answers(words: &[Word], language: Language) -> Answers {
    let mut answers = Answers::default();
    let mut has_objection = false;
    let mut has_remainder = false;
    for clause in words.chunk_by(|_, next| next.boundary == Boundary::Word) {
        if language.vocabulary().questions.match_length(clause).is_some() {
            answers.has_doubt = true;
            continue;
        }
        let expressions = classify(clause, language);
        has_remainder |= !is_courtesy(clause, &expressions, language);
        let kinds: Vec<Kind> = expressions.into_iter().map(|(kind, _)| kind).collect();
        let has = |kind| kinds.contains(&kind);
        answers.has_plain_yes |= has(Kind::Plain(Answer::Yes));
        answers.has_doubt |= has(Kind::Doubt);
        answers.has_disagreement |= has(Kind::Disagreement);
        has_objection |= has(Kind::Objection);
        let is_bare = !has(Kind::Content) && !has(Kind::Doubt);
        let is_negated = has(Kind::Negation);
        for (index, kind) in kinds.iter().enumerate() {
            let answer = match kind {
                Kind::Plain(answer) => *answer,
                // In "конечно нет", the first word only strengthens the second.
                Kind::Agreement if has(Kind::Plain(Answer::No)) => continue,
                Kind::Agreement if is_bare && !is_negated => Answer::Yes,
                Kind::Disagreement if is_bare && !is_negated => Answer::No,
                Kind::Negation if is_bare && !has(Kind::Disagreement) => Answer::No,
                Kind::Guess if is_bare && kinds.iter().all(|it| it.is_neutral()) => Answer::Yes,
                _ => continue,
            };
            // "No internet" and "das ist ja teuer" are not answers.
            let is_determiner = answer == Answer::No && kinds.get(1) == Some(&Kind::Content);
            answers.is_clear |= !has(Kind::Guess) && (is_bare || (index == 0 && !is_determiner));
            if !answers.found.contains(&answer) {
                answers.found.push(answer);
            }
        }
        // "Yes, I don't want that" contradicts itself, but "no, I don't want that" does not.
        has_objection |= is_negated;
    }

    let is_yes = answers.found == [Answer::Yes];
    let is_contradicted = is_yes && (has_objection || answers.has_disagreement);
    answers.is_clear &= answers.found.len() == 1 && !answers.has_doubt && !is_contradicted;
    answers.is_yes_with_remainder = answers.is_clear && is_yes && has_remainder;
    answers.is_clear &= !answers.is_yes_with_remainder;
    answers
}

/// Returns true if all words of a clause that are no part of an answer are courtesies.
fn is_courtesy(clause: &[Word], expressions: &[(Kind, usize)], language: Language) -> bool {
    let mut position = 0;
    let mut courtesy_end = 0;
    expressions.iter().all(|(kind, length)| {
        let courtesy = language.vocabulary().courtesies.match_length(&clause[position..]);
        courtesy_end = courtesy_end.max(position + courtesy.unwrap_or(0));
        position += length;
        *kind != Kind::Content || position <= courtesy_end
    })
}

/// Returns the words after the yes or no with which an utterance begins, such as "I need support"
/// in "No, that's wrong, I need support". They are empty if the utterance says nothing else.
pub(crate) fn after_answer(words: &[Word], language: Language) -> &[Word] {
    if language == Language::Other {
        return words;
    }
    let mut start = 0;
    for clause in words.chunk_by(|_, next| next.boundary == Boundary::Word) {
        let kinds = classify(clause, language);
        if kinds.iter().any(|(kind, _)| *kind == Kind::Content) {
            let answer = kinds.iter().take_while(|(kind, _)| matches!(kind, Kind::Plain(_)));
            return &words[start + answer.map(|(_, length)| length).sum::<usize>()..];
        }
        start += clause.len();
    }
    &[]
}

/// Returns the words before and after the caller's last self-correction.
pub(crate) fn split_at_self_correction(
    words: &[Word],
    language: Language,
) -> Option<(&[Word], &[Word])> {
    (1..words.len()).rev().find_map(|at| {
        let length = language.vocabulary().self_corrections.match_length(&words[at..])?;
        Some((&words[..at], &words[at + length..]))
    })
}

/// The role of a word or expression in an answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Kind {
    Plain(Answer),
    Agreement,
    Disagreement,
    Negation,
    Guess,
    Doubt,
    /// "But" and its translations.
    Objection,
    StopWord,
    Content,
}

impl Kind {
    fn is_neutral(self) -> bool {
        matches!(self, Self::Guess | Self::StopWord)
    }
}

/// Splits a clause into expressions, preferring the longest. Returns each with its number of words.
fn classify(mut clause: &[Word], language: Language) -> Vec<(Kind, usize)> {
    let vocabulary = language.vocabulary();
    let lists = [
        (&vocabulary.yes, Kind::Plain(Answer::Yes)),
        (&vocabulary.no, Kind::Plain(Answer::No)),
        (&vocabulary.agreement, Kind::Agreement),
        (&vocabulary.disagreement, Kind::Disagreement),
        (&vocabulary.guess, Kind::Guess),
        (&vocabulary.doubt, Kind::Doubt),
        (&vocabulary.objections, Kind::Objection),
    ];

    let mut kinds = Vec::new();
    while let Some(first) = clause.first() {
        let longest = (lists.iter())
            .filter_map(|(list, kind)| Some((list.match_length(clause)?, *kind)))
            .max_by_key(|(length, _)| *length);
        let (length, kind) = match longest {
            Some((1, Kind::Disagreement)) | None if is_negation(&first.text, language) => {
                (1, Kind::Negation)
            }
            // The Spanish "no quiero soporte" is not "no, quiero soporte".
            Some((1, Kind::Plain(Answer::No)))
                if clause.len() > 1 && vocabulary.verb_negations.contains(&first.text) =>
            {
                (1, Kind::Negation)
            }
            // "I do" is an answer only at the end of a clause, unlike in "I do need that".
            Some((length, Kind::Agreement))
                if matches!(first.text.as_str(), "i" | "it") && length < clause.len() =>
            {
                (1, Kind::StopWord)
            }
            // "I am fine" declines, but "I am fine with that" agrees.
            Some((length, Kind::Disagreement))
                if clause.get(length).is_some_and(|next| next.text == "with")
                    && matches!(first.text.as_str(), "i" | "we") =>
            {
                (1, Kind::StopWord)
            }
            Some(expression) => expression,
            None if language.is_stop_word(&first.text) => (1, Kind::StopWord),
            None => (1, Kind::Content),
        };
        kinds.push((kind, length));
        clause = &clause[length..];
    }
    kinds
}
