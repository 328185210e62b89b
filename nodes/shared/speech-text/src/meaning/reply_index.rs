//! Finds the saved replies whose example questions are closest to a request (ADR 0182).
//!
//! A centre can have thousands of questions, which is too many for the classifier of a menu. The
//! search compares embeddings directly, with a threshold that comes from the questions themselves.

use super::{Embedding, background, matrix::dot, median, mix};
use crate::language::Language;

const SUGGESTIONS_MAX: usize = 3;
/// The most questions from which the threshold is derived.
const SAMPLES_MAX: usize = 64;

// Each share is a part of the way from a similarity to 1. They were chosen on the tuning half of
// `tests/speech/evaluate_assist.py`.

/// A request must be this much closer to a reply than the replies are to each other.
const ABOVE_NEIGHBOURS: f32 = 0.22;
/// The least distance from unrelated sentences, which is also the most for replies with one question.
const ABOVE_BACKGROUND: f32 = 0.38;
/// With each further question of a reply, a matching request is likely to be this much closer.
const PER_QUESTION: f32 = 0.12;
const COUNTED_QUESTIONS_MAX: f32 = 4.0;

/// A saved reply's name, and its example questions.
pub type ReplyQuestions = (String, Vec<String>);

/// The embeddings of a tenant's example questions.
#[derive(Debug)]
pub struct ReplyIndex {
    replies: Vec<(String, Vec<Embedding>)>,
    background: Vec<Embedding>,
    threshold: f32,
}

impl ReplyIndex {
    /// Returns the texts whose embeddings [`Self::new`] needs.
    pub fn texts<'a>(replies: &'a [ReplyQuestions], language: &str) -> Vec<&'a str> {
        let questions = replies.iter().flat_map(|(_, questions)| questions).map(String::as_str);
        questions.chain(background::sentences(Language::from_code(language))).collect()
    }

    /// Returns `None` if there are no questions, or too few embeddings.
    pub fn new(replies: &[ReplyQuestions], embeddings: Vec<Embedding>) -> Option<Self> {
        let mut embeddings = embeddings.into_iter();
        let reply = |(name, questions): &ReplyQuestions| {
            (name.clone(), Vec::from_iter(embeddings.by_ref().take(questions.len())))
        };
        let replies: Vec<_> = replies.iter().map(reply).collect();
        let mut index = Self { replies, background: embeddings.collect(), threshold: 1.0 };
        index.threshold = index.derive_threshold().filter(|it| it.is_finite())?;
        Some(index)
    }

    /// Returns the names of the replies that fit any of a request's texts, the closest first.
    pub fn search(&self, texts: &[Embedding]) -> Vec<String> {
        // A text that is closer to a greeting than to a question asks for nothing.
        let texts: Vec<_> =
            texts.iter().map(|text| (text, closest(text, &self.background))).collect();
        let similarity = |questions: &[Embedding]| {
            let all =
                texts.iter().map(|(text, background)| (closest(text, questions), *background));
            all.filter(|(own, background)| *own >= self.threshold && own > background)
                .map(|it| it.0)
                .reduce(f32::max)
        };

        let found = self
            .replies
            .iter()
            .filter_map(|(name, questions)| Some((similarity(questions)?, name)));
        let mut found: Vec<_> = found.collect();
        found.sort_by(|one, other| other.0.total_cmp(&one.0));
        found.into_iter().take(SUGGESTIONS_MAX).map(|(_, name)| name.clone()).collect()
    }

    fn derive_threshold(&self) -> Option<f32> {
        let all = self
            .replies
            .iter()
            .flat_map(|(name, questions)| questions.iter().map(move |it| (name, it)));
        let count = all.clone().count();
        let samples: Vec<_> = all.step_by(count.div_ceil(SAMPLES_MAX).max(1)).collect();

        let pairs = samples
            .iter()
            .flat_map(|(_, question)| self.background.iter().map(|it| dot(question, it)));
        let unrelated = pairs.sum::<f32>() / (samples.len() * self.background.len()) as f32;
        let nearest_other = |(name, question): &(&String, &Embedding)| {
            let others = self.replies.iter().filter(|(other, _)| other != *name);
            others.map(|(_, questions)| closest(question, questions)).fold(unrelated, f32::max)
        };
        let neighbours = median(samples.iter().map(nearest_other).collect())?;

        let questions = (count as f32 / self.replies.len() as f32).min(COUNTED_QUESTIONS_MAX);
        let highest = mix(unrelated, 1.0, ABOVE_BACKGROUND + PER_QUESTION * (questions - 1.0));
        Some(mix(neighbours, 1.0, ABOVE_NEIGHBOURS).min(highest).max(mix(
            unrelated,
            1.0,
            ABOVE_BACKGROUND,
        )))
    }
}

fn closest(text: &[f32], others: &[Embedding]) -> f32 {
    let comparable = others.iter().filter(|other| other.len() == text.len());
    comparable.map(|other| dot(text, other)).fold(-1.0, f32::max)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns the unit vector that has equal parts of these axes.
    fn between(axes: &[usize]) -> Embedding {
        (0..40).map(|axis| f32::from(axes.contains(&axis)) / (axes.len() as f32).sqrt()).collect()
    }

    #[test]
    fn at_most_three_close_replies_are_found() {
        let reply = |number: usize| (format!("r{number}"), vec![number.to_string()]);
        let replies: Vec<_> = (0..5).map(reply).collect();
        let embeddings = (0..ReplyIndex::texts(&replies, "en").len()).map(|axis| between(&[axis]));
        let index = ReplyIndex::new(&replies, embeddings.collect()).expect("there are questions");

        assert_eq!(index.search(&[between(&[1, 39]), between(&[3])]), ["r3", "r1"]);
        assert_eq!(index.search(&[between(&[0, 1, 2, 3])]).len(), 3);
        assert!(index.search(&[between(&[39]), between(&[1, 5])]).is_empty());
        assert!(ReplyIndex::new(&[], vec![between(&[0])]).is_none());
    }
}
