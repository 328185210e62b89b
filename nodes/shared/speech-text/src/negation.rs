//! Decides whether a negation in an utterance rejects a phrase.
//!
//! "I don't want billing" rejects billing, but "I don't understand my bill" does not. Only known
//! complaints count as harmless. Any other negation makes the caller confirm.

use crate::{
    language::Language,
    stemming::stem,
    tokenizer::{Boundary, Word},
    vocabulary::Vocabulary,
};

/// How the negations of an utterance affect a phrase in it.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Polarity {
    Affirmed,
    /// An earlier clause of the sentence has a negation, which may extend to the phrase.
    Doubtful,
    Negated,
}

/// Returns true if the words may take a request back, as "stop the cancellation" does.
pub(crate) fn has_reversal(words: &[Word], language: Language) -> bool {
    let reversals = &language.vocabulary().reversals;
    (0..words.len()).any(|index| reversals.match_length(&words[index..]).is_some())
}

pub(crate) fn is_negation(word: &str, language: Language) -> bool {
    language.vocabulary().negations.contains(word)
}

/// The clauses and negations of an utterance.
pub(crate) struct Negations<'a> {
    words: &'a [Word],
    language: Language,
    vocabulary: &'static Vocabulary,
    /// The number of each word's clause.
    clauses: Vec<usize>,
    /// The positions of the negations.
    positions: Vec<usize>,
}

impl<'a> Negations<'a> {
    pub(crate) fn new(words: &'a [Word], language: Language) -> Self {
        let vocabulary = language.vocabulary();
        let mut clause = 0;
        let clauses = words.iter().map(|word| {
            clause += usize::from(match word.boundary {
                Boundary::Sentence => true,
                Boundary::Clause => !vocabulary.subordinators.contains(&word.text),
                Boundary::Word => vocabulary.conjunctions.contains(&word.text),
            });
            clause
        });
        let is_negative = |&index: &usize| {
            let previous = index.checked_sub(1).map(|previous| words[previous].text.as_str());
            is_negation(&words[index].text, language)
                || matches!(
                    (previous, words[index].text.as_str()),
                    (Some("anything" | "everything"), "but") | (Some("other" | "rather"), "than")
                )
        };
        let positions = (0..words.len()).filter(is_negative).collect();
        Self { words, language, vocabulary, clauses: clauses.collect(), positions }
    }

    /// Returns the position of the negation that belongs to the `matched` words of a phrase such
    /// as "does not work", and whether it clearly does.
    pub(crate) fn find_for(&self, matched: &[usize]) -> Option<(usize, bool)> {
        let stopped = (0..self.words.len())
            .filter(|&index| self.vocabulary.stopped.contains(&self.words[index].text));
        (self.positions.iter().copied().chain(stopped))
            .filter(|&negation| matched.iter().any(|&m| self.clauses[m] == self.clauses[negation]))
            .map(|negation| (negation, matched.iter().any(|&m| self.governs(negation, m))))
            .max_by_key(|&(negation, is_clear)| {
                let distance = matched.iter().map(|m| m.abs_diff(negation)).min();
                (is_clear, std::cmp::Reverse(distance))
            })
            .filter(|&(negation, is_clear)| is_clear || matched.iter().any(|&m| m > negation))
    }

    /// Returns the polarity of the `matched` words. A negation among them is the phrase's own.
    pub(crate) fn polarity(&self, matched: &[usize]) -> Polarity {
        let (Some(&first), Some(&last)) = (matched.iter().min(), matched.iter().max()) else {
            return Polarity::Affirmed;
        };
        let effect = |negation: usize| {
            let clause = self.clauses[negation];
            let is_alone = self.clause_words(negation).all(|i| self.positions.contains(&i));
            if (self.clauses[first]..=self.clauses[last]).contains(&clause) {
                Polarity::Negated
            } else if negation > last {
                // "Billing? No." and "Cancel? I don't want that."
                let is_retraction = clause == self.clauses[last] + 1
                    && self.clause_words(negation).all(|index| {
                        self.positions.contains(&index)
                            || self.language.is_stop_word(&self.words[index].text)
                    });
                if is_retraction { Polarity::Negated } else { Polarity::Affirmed }
            } else {
                // The first word of "No, billing" answers an earlier question.
                let is_answer = is_alone && self.vocabulary.no.contains(&self.words[negation].text);
                let is_earlier_sentence = first > negation + 3
                    && self.words[negation + 1..=first].iter().any(is_sentence_start);
                if is_answer || is_earlier_sentence {
                    Polarity::Affirmed
                } else {
                    Polarity::Doubtful
                }
            }
        };
        (self.positions.iter().copied())
            .filter(|negation| !matched.contains(negation))
            .filter(|&negation| !self.is_complaint(negation, matched))
            .map(effect)
            .max()
            .unwrap_or(Polarity::Affirmed)
    }

    /// Returns true if this utterance may say the opposite of an `example` that resembles it, as
    /// "I don't want to leave" does for "Please close my account".
    pub(crate) fn contradict(&self, example: &Negations<'_>) -> bool {
        if self.has_refusal() {
            return !example.has_refusal();
        }
        let is_in_example = |word: &Word| {
            let said = stem(&word.text, self.language);
            !self.language.is_stop_word(&word.text)
                && example.words.iter().any(|it| stem(&it.text, self.language) == said)
        };
        let negates_example = |negation: usize| {
            (self.clause_words(negation))
                .any(|index| self.governs(negation, index) && is_in_example(&self.words[index]))
        };
        example.positions.is_empty() && self.objections().any(negates_example)
    }

    /// Returns true if a negation is about the caller's wish or topic, as in "I don't need a refund",
    /// or begins a clause, as in "not billing" and "don't cancel it".
    fn has_refusal(&self) -> bool {
        let has_free_word_order = !matches!(self.language, Language::English);
        self.objections().any(|negation| {
            let text = |index: usize| self.words[index].text.as_str();
            let is_opening =
                self.clause_words(negation).take_while(|it| *it < negation).all(|it| {
                    self.vocabulary.conjunctions.contains(text(it))
                        || self.vocabulary.refusal_openings.contains(text(it))
                });
            let is_about_wish = self.clause_words(negation).any(|index| {
                let is_in_reach = has_free_word_order || (negation..=negation + 2).contains(&index);
                is_in_reach
                    && (self.vocabulary.wishes.contains(text(index))
                        || self.vocabulary.earlier_requests.contains(text(index)))
            });
            // "Nothing works" begins with a negation too, but is a complaint.
            (is_opening && !["nothing", "nichts"].contains(&text(negation))) || is_about_wish
        })
    }

    /// Returns the positions of the negations that are neither a complaint nor a bare "no".
    fn objections(&self) -> impl Iterator<Item = usize> {
        self.positions.iter().copied().filter(|&negation| {
            let is_alone = self.clause_words(negation).all(|it| self.positions.contains(&it));
            let is_unsure = self
                .words
                .get(negation + 1)
                .is_some_and(|it| self.vocabulary.certainty.contains(&it.text));
            !is_alone && !is_unsure && !self.is_complaint(negation, &[])
        })
    }

    fn clause_words(&self, position: usize) -> impl Iterator<Item = usize> {
        (0..self.words.len()).filter(move |&index| self.clauses[index] == self.clauses[position])
    }

    /// Returns true if the negation applies directly to the word at `position`.
    fn governs(&self, negation: usize, position: usize) -> bool {
        if self.clauses[negation] != self.clauses[position] {
            return false;
        }
        if matches!(self.language, Language::German | Language::French) {
            // The negation may stand on either side of a German or French verb, and far from it.
            let mut clause = self.clause_words(negation);
            return negation.abs_diff(position) <= 6
                && !clause.any(|index| self.vocabulary.wishes.contains(&self.words[index].text));
        }
        let skipped = &self.vocabulary.negation_fillers;
        // Russian also says "интернета нет".
        (self.words[negation].text == "нет" && position + 1 == negation)
            || (negation < position
                && self.words[negation + 1..position].iter().all(|w| skipped.contains(&w.text)))
    }

    /// Returns true if the negation reports a problem, as in "I didn't get my invoice".
    fn is_complaint(&self, negation: usize, matched: &[usize]) -> bool {
        if !self.vocabulary.verb_negations.contains(&self.words[negation].text) {
            return false;
        }
        let follows_can = negation
            .checked_sub(1)
            .is_some_and(|previous| matches!(self.words[previous].text.as_str(), "can" | "could"));
        follows_can
            || self.words[negation].text == "unable"
            || self.clause_words(negation).any(|index| {
                !matched.contains(&index)
                    && self.vocabulary.complaints.contains_prefix_of(&self.words[index].text)
                    && self.governs(negation, index)
            })
    }
}

fn is_sentence_start(word: &Word) -> bool {
    word.boundary == Boundary::Sentence
}
