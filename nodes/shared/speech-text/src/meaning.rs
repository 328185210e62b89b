//! Scores an utterance against a menu's intents by the embeddings of their phrases (ADR 0136).
//!
//! The classifier is kernel ridge regression. Unlike a nearest-neighbour search, it learns what sets
//! the intents apart, so a request that only shares their subject gets a low score. Its kernel width
//! and its scale come from the menu's own phrases, so no constant depends on the embeddings model.

mod background;
mod matrix;
mod reply_index;

use std::{collections::BTreeSet, ops::Range, sync::Arc};

use core_types::v1::{GrammarIntent, IntentScore, SpeechGrammar};

use self::matrix::{Matrix, dot};
pub use self::reply_index::{ReplyIndex, ReplyQuestions};
use crate::{language::Language, stemming::stem, tokenizer::words, yes_no::Answer};

/// The default of `confirm-threshold`. Calibration moves the menu's derived threshold to this score.
pub(crate) const CONFIRM_SCORE: u32 = 45;
/// The default of `route-threshold`, which is calibrated in the same way.
pub(crate) const ROUTE_SCORE: u32 = 50;

// The following constants were chosen on the tuning half of `tests/speech/evaluate_intents.py`.

/// The kernel is `exp(-KERNEL_DECAY)` at the mean distance between phrases of different intents.
const KERNEL_DECAY: f32 = 1.5;
/// The regularisation, which also keeps the matrix invertible if two phrases have the same embedding.
const RIDGE: f32 = 0.1;
/// The share of the closest phrase in a raw score. The regression has the rest.
const CLOSEST_SHARE: f32 = 0.4;
/// The threshold for example sentences is a weighted sum of the raw scores that the menu gives to
/// phrases of an intent that it lacks, and to new phrases of its own intents.
const UNCOVERED_WEIGHT: f32 = 0.5;
const COVERED_WEIGHT: f32 = 0.13;
const THRESHOLD_BASE: f32 = 0.175;
const SENTENCE_THRESHOLD_MIN: f32 = 0.25;
/// The raw scores of left-out phrases between which a menu's intents begin to count as too broad for
/// their phrases.
const NARROW_INTENTS_SCORE: f32 = 0.5;
const BROAD_INTENTS_SCORE: f32 = 0.42;
/// The threshold for keywords and for broad intents is this multiple of the background sentences' raw score.
const BACKGROUND_FACTOR: f32 = 1.25;
/// Among many keywords, one resembles almost any background sentence. Without this limit, adding
/// keywords would raise the threshold and reject requests that a smaller menu understands.
const KEYWORD_THRESHOLD_MAX: f32 = 0.25;
const CONFIRM_MIN: f32 = 0.1;
/// Requests near the threshold may or may not be covered, so the caller is asked from this far below
/// it to this far above it. A question costs less than a refusal or a wrong queue.
const DOUBT_BELOW: f32 = 0.1;
const DOUBT_ABOVE: f32 = 0.15;
/// A menu whose own phrases score low is wrong more often, so it routes only from a higher raw
/// score: `ROUTE_BASE - ROUTE_WEIGHT * covered`, up to a limit. Keywords have a lower limit, because
/// no sentence resembles them closely.
const ROUTE_BASE: f32 = 0.85;
const ROUTE_WEIGHT: f32 = 0.4;
const SENTENCE_CAUTION_MAX: f32 = 0.6;
const KEYWORD_CAUTION_MAX: f32 = 0.49;
/// A class whose raw score trails the best by more than this clearly fits less well.
const CONTENDER_GAP_MAX: f32 = 0.06;
/// A longer phrase is an example sentence, whose single words say little.
const KEYWORD_WORDS_MAX: usize = 4;
/// Keeps the phrases themselves above the thresholds, even if two intents mean the same.
const CONFIRM_MAX: f32 = 0.7;
const ROUTE_MAX: f32 = 0.8;
/// A background sentence that is this similar to a phrase belongs to the menu, and is left out.
const BACKGROUND_SIMILARITY_MAX: f32 = 0.7;

/// The embedding of a text. It has length 1.
pub type Embedding = Arc<[f32]>;

/// The classifier of one menu.
#[derive(Debug)]
pub struct IntentClassifier {
    classes: Vec<Class>,
    /// The embeddings of each class's phrases, followed by those of the background sentences.
    embeddings: Vec<Embedding>,
    /// The factor from cosine distance to the kernel's exponent.
    decay: f32,
    /// The raw scores that become [`CONFIRM_SCORE`] and [`ROUTE_SCORE`].
    confirm_from: f32,
    route_from: f32,
    shared_keywords: Arc<BTreeSet<String>>,
}

/// How well an utterance fits each intent of a menu.
#[derive(Debug, Clone, Default, PartialEq)]
pub struct Meaning {
    /// The intents, the closest first.
    pub(crate) intents: Vec<IntentScore>,
    pub(crate) out_of_scope: Option<IntentScore>,
    /// The names of the classes that fit about as well as the best one.
    pub(crate) contenders: Vec<String>,
    /// The keywords that occur in another intent's example sentence, and so decide nothing.
    pub(crate) shared_keywords: Arc<BTreeSet<String>>,
}

/// An intent, or the out-of-scope examples, whose name is empty.
#[derive(Debug)]
struct Class {
    name: String,
    phrases: Vec<String>,
    /// The positions of the phrases in `IntentClassifier::embeddings`.
    rows: Range<usize>,
    /// The regression's weight of each embedding.
    weights: Vec<f32>,
}

impl Meaning {
    /// Returns the closest intent, if a menu would offer it by default.
    pub fn plausible_intent(&self) -> Option<&IntentScore> {
        self.intents.first().filter(|best| best.score >= CONFIRM_SCORE)
    }
}

impl IntentClassifier {
    /// Returns the texts whose embeddings [`Self::train`] needs. There are none if the grammar has
    /// no intent with a meaning to compare.
    pub fn texts(grammar: &SpeechGrammar) -> Vec<&str> {
        if topics(grammar).next().is_none() {
            return Vec::new();
        }
        let phrases = topics(grammar).flat_map(|intent| &intent.phrases);
        let phrases = phrases.chain(&grammar.out_of_scope).map(String::as_str);
        phrases.chain(background::sentences(Language::from_code(&grammar.language))).collect()
    }

    /// Trains and calibrates a classifier on the embeddings of [`Self::texts`]. The time grows with
    /// the cube of their number. Returns `None` if the embeddings do not tell the texts apart.
    pub fn train(grammar: &SpeechGrammar, mut embeddings: Vec<Embedding>) -> Option<Self> {
        let dimensions = embeddings.first()?.len();
        if embeddings.len() != Self::texts(grammar).len()
            || embeddings.iter().any(|embedding| embedding.len() != dimensions)
        {
            return None;
        }
        let mut classes = classes(grammar);
        let phrase_count = classes.last()?.rows.end;

        let decay = KERNEL_DECAY / mean_distance_between_classes(&classes, &embeddings)?;
        for sentence in embeddings.split_off(phrase_count) {
            let is_close =
                |it: &Embedding| kernel(decay, it, &sentence) > BACKGROUND_SIMILARITY_MAX;
            if !embeddings[..phrase_count].iter().any(is_close) {
                embeddings.push(sentence);
            }
        }

        // The target of a class is 1 for its own phrases and 0 for all other texts.
        let kernels = Matrix::symmetric(embeddings.len(), |row, column| {
            kernel(decay, &embeddings[row], &embeddings[column])
        });
        let inverse = kernels.clone().with_ridge(RIDGE).inverse()?;
        for class in &mut classes {
            let weight = |row| inverse.row(row)[class.rows.clone()].iter().sum::<f32>();
            class.weights = (0..embeddings.len()).map(weight).collect();
        }

        let (confirm_from, route_from) = derive_thresholds(&classes, &kernels, &inverse)?;
        let shared_keywords = Arc::new(shared_keywords(grammar));
        Some(Self { classes, embeddings, decay, confirm_from, route_from, shared_keywords })
    }

    /// Scores an utterance. Returns `None` if its embedding comes from another model.
    pub fn score(&self, utterance: &[f32]) -> Option<Meaning> {
        if self.embeddings.first()?.len() != utterance.len() {
            return None;
        }
        let kernels: Vec<f32> =
            self.embeddings.iter().map(|it| kernel(self.decay, it, utterance)).collect();
        let score = |class: &Class| {
            let phrases = kernels[class.rows.clone()].iter().zip(&class.phrases);
            let (closest, phrase) = phrases.max_by(|a, b| a.0.total_cmp(b.0))?;
            let raw = raw_score(dot(&class.weights, &kernels), *closest);
            let (intent, closest_phrase) = (class.name.clone(), phrase.clone());
            Some((raw, IntentScore { intent, score: self.calibrate(raw), closest_phrase }))
        };
        let mut scores: Vec<_> = self.classes.iter().filter_map(score).collect();
        scores.sort_by(|a, b| b.0.total_cmp(&a.0));
        let raw_min = scores.first()?.0 - CONTENDER_GAP_MAX;
        let contenders = scores.iter().filter(|(raw, _)| *raw >= raw_min);
        let contenders = contenders.map(|(_, score)| score.intent.clone()).collect();

        let (mut out_of_scope, intents): (Vec<_>, Vec<_>) =
            scores.into_iter().map(|(_, score)| score).partition(|it| it.intent.is_empty());
        let shared_keywords = Arc::clone(&self.shared_keywords);
        Some(Meaning { intents, out_of_scope: out_of_scope.pop(), contenders, shared_keywords })
    }

    /// Maps a raw score to the scale from 0 to 100 on which the default thresholds are fixed.
    fn calibrate(&self, raw: f32) -> u32 {
        let (raw_range, scores) = if raw < self.confirm_from {
            (0.0..self.confirm_from, 0..CONFIRM_SCORE)
        } else if raw < self.route_from {
            (self.confirm_from..self.route_from, CONFIRM_SCORE..ROUTE_SCORE)
        } else {
            (self.route_from..1.0, ROUTE_SCORE..100)
        };
        let share = (raw - raw_range.start) / (raw_range.end - raw_range.start);
        scores.start + (share.clamp(0.0, 1.0) * (scores.end - scores.start) as f32) as u32
    }
}

/// Returns the intents that have a meaning to compare, which yes and no do not.
pub(crate) fn topics(grammar: &SpeechGrammar) -> impl Iterator<Item = &GrammarIntent> {
    let intents = grammar.intents.iter();
    intents.filter(|it| Answer::from_intent(&it.name).is_none() && !it.phrases.is_empty())
}

/// Returns true for a phrase that is a keyword and not an example sentence.
pub(crate) fn is_keyword(phrase: &str) -> bool {
    phrase.split_whitespace().count() <= KEYWORD_WORDS_MAX && !phrase.ends_with(['.', '?', '!'])
}

/// Returns the keywords whose words all occur in an example sentence of another intent.
fn shared_keywords(grammar: &SpeechGrammar) -> BTreeSet<String> {
    let language = Language::from_code(&grammar.language);
    let stems = |phrase: &str| -> BTreeSet<String> {
        let content = words(phrase, language).filter(|word| !language.is_stop_word(&word.text));
        content.map(|word| stem(&word.text, language)).collect()
    };
    let phrases = topics(grammar)
        .flat_map(|intent| intent.phrases.iter().map(move |it| (&intent.name, it, stems(it))));
    let (keywords, sentences): (Vec<_>, Vec<_>) = phrases.partition(|(_, it, _)| is_keyword(it));

    let shared = keywords.into_iter().filter(|(intent, _, keyword)| {
        sentences.iter().any(|(other, _, sentence)| other != intent && keyword.is_subset(sentence))
    });
    shared.map(|(_, keyword, _)| keyword.clone()).collect()
}

fn classes(grammar: &SpeechGrammar) -> Vec<Class> {
    let intents = topics(grammar).map(|intent| (intent.name.as_str(), &intent.phrases));
    let out_of_scope = Some(("", &grammar.out_of_scope)).filter(|(_, it)| !it.is_empty());
    let mut end = 0;
    let class = |(name, phrases): (&str, &Vec<String>)| {
        let rows = end..end + phrases.len();
        end = rows.end;
        Class { name: name.to_owned(), phrases: phrases.clone(), rows, weights: Vec::new() }
    };
    intents.chain(out_of_scope).map(class).collect()
}

/// Returns the mean cosine distance between two texts of different classes, where the background
/// sentences count as one class. Returns `None` if all embeddings are the same.
fn mean_distance_between_classes(classes: &[Class], embeddings: &[Embedding]) -> Option<f32> {
    let (mut sum, mut pairs) = (0.0, 0_u32);
    for class in classes {
        for phrase in &embeddings[class.rows.clone()] {
            for other in &embeddings[class.rows.end..] {
                sum += f64::from(1.0 - dot(phrase, other));
                pairs += 1;
            }
        }
    }
    Some((sum / f64::from(pairs)) as f32).filter(|mean| *mean > 1e-4)
}

/// Returns the raw scores from which an intent is offered, and from which a call is routed.
///
/// Cross-validation estimates how requests score. A phrase that is left out stands for a new sentence
/// of its intent, and an intent that is left out stands for a request that the menu lacks.
fn derive_thresholds(classes: &[Class], kernels: &Matrix, inverse: &Matrix) -> Option<(f32, f32)> {
    let intents = || classes.iter().filter(|class| !class.name.is_empty());
    let closest = |row: usize, class: &Class| {
        let others = class.rows.clone().filter(|column| *column != row);
        others.map(|column| kernels.row(row)[column]).fold(0.0, f32::max)
    };

    // Leaving rows out needs no new training: their residuals are their weights, multiplied by the
    // inverse of their block of `inverse`.
    let (mut covered, mut uncovered) = (Vec::new(), Vec::new());
    for intent in intents() {
        let block = inverse.block(intent.rows.clone()).inverse()?;
        for (index, row) in intent.rows.clone().enumerate() {
            let own = 1.0 - intent.weights[row] / inverse.row(row)[row];
            covered.push(raw_score(own, closest(row, intent)));

            let others = intents().filter(|other| other.rows != intent.rows).map(|other| {
                let regression = -dot(block.row(index), &other.weights[intent.rows.clone()]);
                raw_score(regression, closest(row, other))
            });
            uncovered.push(others.fold(0.0, f32::max));
        }
    }

    let (covered, uncovered) = (median(covered)?, median(uncovered)?);
    let for_sentences = THRESHOLD_BASE + UNCOVERED_WEIGHT * uncovered + COVERED_WEIGHT * covered;
    let for_sentences = for_sentences.max(SENTENCE_THRESHOLD_MIN);

    // Keywords resemble each other more than they resemble any sentence, and a few phrases cannot
    // cover a broad intent. Such a menu offers whatever scores clearly above the background sentences.
    let background = (classes.last()?.rows.end..inverse.size()).map(|row| {
        let score =
            |it: &Class| raw_score(-it.weights[row] / inverse.row(row)[row], closest(row, it));
        intents().map(score).fold(0.0, f32::max)
    });
    let mut for_sparse_menu =
        median(background.collect()).map_or(for_sentences, |it| BACKGROUND_FACTOR * it);
    let phrases = || intents().flat_map(|intent| &intent.phrases);
    let keyword_share =
        phrases().filter(|it| is_keyword(it)).count() as f32 / phrases().count() as f32;
    if keyword_share > 0.5 {
        for_sparse_menu = for_sparse_menu.min(KEYWORD_THRESHOLD_MAX);
    }
    let breadth = (NARROW_INTENTS_SCORE - covered) / (NARROW_INTENTS_SCORE - BROAD_INTENTS_SCORE);
    let keyword_weight = (2.0 * keyword_share - 1.0).max(0.0);
    let sparseness = breadth.max(keyword_weight).clamp(0.0, 1.0);

    let threshold =
        Some(mix(for_sentences, for_sparse_menu, sparseness)).filter(|it| it.is_finite())?;
    let threshold = threshold.clamp(CONFIRM_MIN, CONFIRM_MAX);
    let confirm = (threshold - DOUBT_BELOW).max(for_sparse_menu).clamp(CONFIRM_MIN, threshold);
    let caution_max = mix(SENTENCE_CAUTION_MAX, KEYWORD_CAUTION_MAX, keyword_weight);
    let cautious = (ROUTE_BASE - ROUTE_WEIGHT * covered).min(caution_max);
    Some((confirm, cautious.max(threshold + DOUBT_ABOVE).min(ROUTE_MAX)))
}

/// Returns the value that is `share` of the way from one value to the other.
fn mix(from: f32, to: f32, share: f32) -> f32 {
    from + share * (to - from)
}

/// Returns the similarity of two embeddings, from 0 to 1.
fn kernel(decay: f32, first: &[f32], second: &[f32]) -> f32 {
    (-decay * (1.0 - dot(first, second)).max(0.0)).exp()
}

fn raw_score(regression: f32, closest: f32) -> f32 {
    (1.0 - CLOSEST_SHARE) * regression + CLOSEST_SHARE * closest
}

fn median(mut values: Vec<f32>) -> Option<f32> {
    values.sort_by(f32::total_cmp);
    values.get(values.len() / 2).copied()
}
