//! Finds the intents whose phrases occur in an utterance.
//!
//! A phrase occurs if its keywords, which are all words except stop words and negations, are close
//! together in any order.

use std::cmp::Reverse;

use core_types::v1::GrammarIntent;

use crate::{
    language::Language,
    negation::{Negations, Polarity, is_negation},
    similarity::{Similarity, Term},
    tokenizer::{Boundary, Word, truncate, words},
    yes_no::{Answer, find_answers},
};

/// These limits bound the cost of a grammar that was not validated.
const MAX_PHRASES: usize = 5_000;
const MAX_PHRASE_CHARS: usize = 200;
const MAX_PHRASE_WORDS: usize = 16;

/// How many other words may stand between the keywords of a phrase.
const MAX_GAP_WORDS: usize = 6;
/// In an utterance with more keywords, a single weakly similar word is probably a coincidence.
const MAX_KEYWORDS_FOR_WEAK_MATCH: usize = 4;

/// The intents that fit an utterance.
#[derive(Debug)]
pub(crate) struct Ranking<'a> {
    pub(crate) best: &'a str,
    pub(crate) alternative: Option<&'a str>,
    /// True if the caller need not confirm the best intent.
    pub(crate) is_certain: bool,
    /// True if every keyword of the best intent's phrase occurs, if only weakly.
    pub(crate) is_whole: bool,
    /// True if the best intent itself is negated.
    pub(crate) is_negated: bool,
    /// True if any phrase that clearly occurs may be negated.
    pub(crate) has_negation: bool,
}

/// An occurrence of a phrase.
#[derive(Debug)]
struct Candidate<'a> {
    intent: &'a str,
    /// False if keywords are missing, far apart or only weakly similar.
    is_strong: bool,
    /// False if keywords are missing.
    is_whole: bool,
    polarity: Polarity,
    /// The lowest similarity of a keyword.
    similarity: Similarity,
    /// The positions of the matched words, in ascending order. Yes and no have none.
    positions: Vec<usize>,
}

struct Utterance<'a> {
    language: Language,
    terms: Vec<Term>,
    /// Each word joined with the next, because engines split words: "in voice".
    pairs: Vec<Option<Term>>,
    negations: Negations<'a>,
}

/// Returns the intents that fit `words`, or `None` if none does.
pub(crate) fn rank<'a>(
    intents: &'a [GrammarIntent],
    words: &[Word],
    language: Language,
) -> Option<Ranking<'a>> {
    let utterance = Utterance::new(words, language);
    let mut candidates = answer_candidates(intents, words, language);
    let phrases = intents.iter().flat_map(|i| i.phrases.iter().map(move |phrase| (i, phrase)));
    for (intent, phrase) in phrases.take(MAX_PHRASES) {
        candidates.extend(utterance.find(&intent.name, phrase));
    }
    let mut fitting: Vec<&Candidate<'a>> = (candidates.iter())
        .filter(|candidate| !candidates.iter().any(|other| other.supersedes(candidate)))
        .collect();
    fitting.sort_by_key(|c| {
        let is_negated = c.polarity == Polarity::Negated;
        (is_negated, !c.is_strong, Reverse(c.similarity), Reverse(c.positions.len()))
    });
    let best = *fitting.first()?;
    let is_rival = |other: &&Candidate<'_>| {
        other.intent != best.intent
            && (other.is_strong || !best.is_strong || other.positions.is_empty())
    };
    let rival = fitting.iter().copied().find(is_rival);
    let has_negation = fitting.iter().any(|c| c.is_strong && c.polarity != Polarity::Affirmed);
    Some(Ranking {
        best: best.intent,
        alternative: rival.filter(|c| c.polarity != Polarity::Negated).map(|c| c.intent),
        is_certain: best.is_strong && rival.is_none() && !has_negation,
        is_whole: best.is_whole,
        is_negated: best.polarity == Polarity::Negated,
        has_negation,
    })
}

fn answer_candidates<'a>(
    intents: &'a [GrammarIntent],
    words: &[Word],
    language: Language,
) -> Vec<Candidate<'a>> {
    let answers = find_answers(words, language);
    let candidate = |answer: &Answer| {
        let intent = intents.iter().find(|i| Answer::from_intent(&i.name) == Some(*answer))?;
        Some(Candidate {
            intent: &intent.name,
            is_strong: answers.is_clear,
            is_whole: true,
            polarity: Polarity::Affirmed,
            similarity: Similarity::Exact,
            positions: Vec::new(),
        })
    };
    answers.found.iter().filter_map(candidate).collect()
}

impl Candidate<'_> {
    /// Returns true if this candidate explains the words of `other` better, as "cancel my order"
    /// does for "order".
    fn supersedes(&self, other: &Self) -> bool {
        self.is_strong
            && !other.positions.is_empty()
            && (self.positions.len(), self.similarity) > (other.positions.len(), other.similarity)
            && self.similarity >= other.similarity.min(Similarity::Close)
            && other.positions.iter().all(|position| self.positions.contains(position))
    }
}

/// A word of the utterance, or two joined words, that matches a keyword.
#[derive(Clone, Copy)]
struct Hit {
    first: usize,
    last: usize,
    similarity: Similarity,
}

impl<'u> Utterance<'u> {
    fn new(words: &'u [Word], language: Language) -> Self {
        let join = |pair: &[Word]| {
            (pair[1].boundary == Boundary::Word)
                .then(|| Term::new(format!("{}{}", pair[0].text, pair[1].text), language))
        };
        Self {
            language,
            terms: words.iter().map(|word| Term::new(word.text.clone(), language)).collect(),
            pairs: words.windows(2).map(join).collect(),
            negations: Negations::new(words, language),
        }
    }

    /// Returns the best occurrence of `phrase`.
    fn find<'a>(&self, intent: &'a str, phrase: &str) -> Option<Candidate<'a>> {
        let phrase: Vec<Word> = words(truncate(phrase, MAX_PHRASE_CHARS), self.language)
            .take(MAX_PHRASE_WORDS)
            .collect();
        if Answer::from_intent(intent).is_some() && find_answers(&phrase, self.language).is_clear {
            // The built-in vocabulary covers the phrase, and knows when it is not an answer.
            return None;
        }
        let phrase: Vec<Term> =
            phrase.into_iter().map(|word| Term::new(word.text, self.language)).collect();
        let (keywords, is_negative) = self.keywords(&phrase);
        let hits: Vec<Vec<Hit>> = keywords.iter().map(|&index| self.hits(&phrase, index)).collect();
        let rarest = hits.iter().filter(|hits| !hits.is_empty()).min_by_key(|hits| hits.len())?;
        let occurrence = |anchor: &Hit| {
            let nearest = |hits: &Vec<Hit>| {
                hits.iter().copied().min_by_key(|hit| {
                    let distance = hit.first.abs_diff(anchor.first);
                    (distance > MAX_GAP_WORDS, Reverse(hit.similarity), distance)
                })
            };
            let found: Vec<(&Term, Hit)> = (keywords.iter().zip(&hits))
                .filter_map(|(&index, hits)| Some((&phrase[index], nearest(hits)?)))
                .collect();
            self.evaluate(intent, &found, keywords.len(), is_negative)
        };
        // A phrase that is both affirmed and negated counts as negated.
        rarest.iter().filter_map(occurrence).max_by_key(|c| (c.is_strong, c.polarity, c.similarity))
    }

    /// Returns the positions of the phrase's keywords, and whether they must be negated.
    fn keywords(&self, phrase: &[Term]) -> (Vec<usize>, bool) {
        let is_negative = |term: &Term| is_negation(&term.text, self.language);
        let is_keyword = |&index: &usize| {
            // A final preposition is part of a verb such as "log in".
            let is_particle =
                index + 1 == phrase.len() && matches!(phrase[index].text.as_str(), "in" | "on");
            is_particle || !(phrase[index].is_stop_word || is_negative(&phrase[index]))
        };
        let keywords: Vec<usize> = (0..phrase.len()).filter(is_keyword).collect();
        if keywords.is_empty() {
            return ((0..phrase.len()).collect(), false);
        }
        (keywords, phrase.iter().any(is_negative))
    }

    /// Returns every place where the phrase's word at `index` occurs.
    fn hits(&self, phrase: &[Term], index: usize) -> Vec<Hit> {
        let keyword = &phrase[index];
        // Engines also join words: "login" for "log in".
        let joined: Vec<Term> = phrase[index.saturating_sub(1)..phrase.len().min(index + 2)]
            .windows(2)
            .map(|pair| Term::new(format!("{}{}", pair[0].text, pair[1].text), self.language))
            .collect();
        let hit = |(first, heard): (usize, &Term)| {
            let similarity = keyword.compare(heard, self.language);
            if similarity < Some(Similarity::Close) {
                let close = |last| Some(Hit { first, last, similarity: Similarity::Close });
                if joined.iter().any(|term| term.is_same_as(heard)) {
                    return close(first);
                }
                let pair = self.pairs.get(first).and_then(Option::as_ref);
                if pair.is_some_and(|pair| keyword.is_same_as(pair)) {
                    return close(first + 1);
                }
            }
            Some(Hit { first, last: first, similarity: similarity? })
        };
        self.terms.iter().enumerate().filter_map(hit).collect()
    }

    /// Judges the keywords that were `found`, out of `keyword_count`.
    fn evaluate<'a>(
        &self,
        intent: &'a str,
        found: &[(&Term, Hit)],
        keyword_count: usize,
        is_negative: bool,
    ) -> Option<Candidate<'a>> {
        let reliable = || found.iter().filter(|(_, hit)| hit.similarity > Similarity::Weak);
        let is_complete = found.len() == keyword_count;
        let is_plausible = if is_complete {
            reliable().next().is_some()
                || self.terms.iter().filter(|term| !term.is_stop_word).count()
                    <= MAX_KEYWORDS_FOR_WEAK_MATCH
        } else {
            reliable().count() * 2 >= keyword_count
                && reliable().any(|(t, _)| !t.is_stop_word && !self.language.is_generic(&t.text))
        };
        if !is_plausible {
            return None;
        }
        let mut positions: Vec<usize> = found.iter().flat_map(|(_, h)| h.first..=h.last).collect();
        let span = positions.iter().max()? - positions.iter().min()?;
        let mut is_strong = is_complete
            && reliable().count() == keyword_count
            && span < keyword_count + MAX_GAP_WORDS;
        if is_negative {
            let (negation, is_clear) = self.negations.find_for(&positions)?;
            positions.push(negation);
            is_strong &= is_clear;
        }
        positions.sort_unstable();
        positions.dedup();
        Some(Candidate {
            intent,
            is_strong,
            is_whole: is_complete,
            polarity: self.negations.polarity(&positions),
            similarity: found.iter().map(|(_, hit)| hit.similarity).min()?,
            positions,
        })
    }
}
