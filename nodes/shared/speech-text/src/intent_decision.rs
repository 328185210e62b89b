//! Decides whether an utterance is routed to an intent, must be confirmed, or matches nothing.
//!
//! With a [`Meaning`], its scores decide, and keywords help: they route a call unless the meaning
//! contradicts them. Without one, only the phrases count.

use std::borrow::Cow;

use core_types::v1::{GrammarIntent, IntentExplanation, IntentScore, MatchReason, SpeechGrammar};

use crate::{
    intent_matching::{Ranking, rank},
    language::Language,
    meaning::{CONFIRM_SCORE, Meaning, ROUTE_SCORE, is_keyword},
    negation::{Negations, has_reversal},
    tokenizer::{Word, words},
    yes_no::Answer,
};

/// The default of `route-margin`.
const ROUTE_MARGIN: u32 = 10;
/// An intent is offered this far below `confirm-threshold` if a part of a keyword supports it, or if
/// it is only the second offer.
const NEAR_MISS: u32 = 10;
/// A keyword of an intent that trails a routable one by this much is a coincidence.
const WIDE_LEAD: u32 = 25;
/// Fewer phrases teach the classifier little, so all of them count as keywords.
const EXAMPLES_MIN: usize = 5;
const EXPLAINED_INTENTS_MAX: usize = 3;
/// The name under which the out-of-scope examples are matched like an intent.
const OUT_OF_SCOPE: &str = "";

/// The intents to route to or to offer, and the reason.
#[derive(Debug)]
pub(crate) struct Decision {
    /// Empty if nothing is offered.
    pub(crate) intent: String,
    pub(crate) alternative: String,
    pub(crate) reason: MatchReason,
}

/// A grammar's settings, or their defaults.
struct Thresholds {
    confirm: u32,
    route: u32,
    margin: u32,
}

/// Matches the words of an utterance with the grammar's intents.
pub(crate) fn decide(
    grammar: &SpeechGrammar,
    said: &[Word],
    language: Language,
    meaning: Option<&Meaning>,
) -> Decision {
    let intents = literal_intents(grammar, meaning);
    let ranking = rank(&intents, said, language);
    let is_yes_or_no =
        ranking.as_ref().is_some_and(|it| it.is_certain && Answer::from_intent(it.best).is_some());
    let by_meaning = meaning.filter(|_| !is_yes_or_no).and_then(|meaning| {
        let is_rejected = |score: &IntentScore| {
            let phrase: Vec<Word> = words(&score.closest_phrase, language).collect();
            Negations::new(said, language).contradict(&Negations::new(&phrase, language))
        };
        decide_by_meaning(meaning, ranking.as_ref(), &Thresholds::of(grammar), is_rejected)
    });
    let decision = by_meaning.unwrap_or_else(|| decide_by_phrases(ranking.as_ref()));

    let doubt = meaning.filter(|_| decision.is_certain() && !is_yes_or_no).and_then(|meaning| {
        let intent = grammar.intents.iter().find(|it| it.name == decision.intent)?;
        let is_example =
            |it: &String| has_reversal(&words(it, language).collect::<Vec<_>>(), language);
        if has_reversal(said, language) && !intent.phrases.iter().any(is_example) {
            return Some(MatchReason::Negated);
        }
        // Example sentences describe an intent better than a keyword that happens to occur.
        let examples = intent.phrases.iter().filter(|it| !is_keyword(it)).count();
        let score = meaning.intents.iter().find(|it| it.intent == intent.name)?.score;
        let is_low = examples >= EXAMPLES_MIN && score < Thresholds::of(grammar).route;
        is_low.then_some(MatchReason::LowScore)
    });
    Decision { reason: doubt.unwrap_or(decision.reason), ..decision }
}

/// Returns what a manager needs to understand a decision. The caller adds the meaning's status.
pub(crate) fn explain(
    grammar: &SpeechGrammar,
    reason: MatchReason,
    meaning: Option<&Meaning>,
) -> IntentExplanation {
    let thresholds = Thresholds::of(grammar);
    let scores = meaning.into_iter().flat_map(|it| &it.intents).take(EXPLAINED_INTENTS_MAX);
    IntentExplanation {
        reason: reason.into(),
        scores: scores.cloned().collect(),
        out_of_scope: meaning.and_then(|it| it.out_of_scope.clone()),
        confirm_threshold: thresholds.confirm,
        route_threshold: thresholds.route,
        route_margin: thresholds.margin,
        ..IntentExplanation::default()
    }
}

impl Decision {
    fn new(intent: &str, alternative: Option<&str>, reason: MatchReason) -> Self {
        let alternative = alternative.unwrap_or_default().to_owned();
        Self { intent: intent.to_owned(), alternative, reason }
    }

    fn nothing(reason: MatchReason) -> Self {
        Self::new("", None, reason)
    }

    /// Returns true if the caller need not confirm the intent.
    pub(crate) const fn is_certain(&self) -> bool {
        matches!(self.reason, MatchReason::HighScore | MatchReason::Phrase)
    }
}

impl Thresholds {
    fn of(grammar: &SpeechGrammar) -> Self {
        let or = |value: u32, default: u32| if value == 0 { default } else { value.min(100) };
        // A threshold that is set moves the other one's default out of its way.
        let route = or(grammar.route_threshold, ROUTE_SCORE.max(grammar.confirm_threshold));
        let confirm = or(grammar.confirm_threshold, CONFIRM_SCORE).min(route);
        Self { confirm, route, margin: or(grammar.route_margin, ROUTE_MARGIN) }
    }
}

/// Returns the phrases that are sought word by word. Example sentences are left to the meaning.
fn literal_intents<'a>(
    grammar: &'a SpeechGrammar,
    meaning: Option<&Meaning>,
) -> Cow<'a, [GrammarIntent]> {
    let has_meaning = meaning.is_some();
    if !has_meaning && grammar.out_of_scope.is_empty() {
        return Cow::Borrowed(&grammar.intents);
    }
    let intents = grammar.intents.iter().map(|intent| (intent.name.as_str(), &intent.phrases));
    let literal = |(name, phrases): (&str, &Vec<String>)| {
        let takes_all = !has_meaning
            || Answer::from_intent(name).is_some()
            || (name != OUT_OF_SCOPE && phrases.len() < EXAMPLES_MIN);
        let phrases = phrases.iter().filter(|phrase| takes_all || is_keyword(phrase));
        let phrases = phrases
            .filter(|it| meaning.is_none_or(|meaning| !meaning.shared_keywords.contains(*it)));
        GrammarIntent { name: name.to_owned(), phrases: phrases.cloned().collect() }
    };
    intents.chain([(OUT_OF_SCOPE, &grammar.out_of_scope)]).map(literal).collect()
}

fn decide_by_phrases(ranking: Option<&Ranking<'_>>) -> Decision {
    let Some(ranking) = ranking else { return Decision::nothing(MatchReason::NoIntent) };
    let reason = match (ranking.best, ranking.alternative) {
        (OUT_OF_SCOPE, Some(intent)) => return Decision::new(intent, None, MatchReason::Ambiguous),
        (OUT_OF_SCOPE, None) if ranking.is_whole => MatchReason::OutOfScope,
        (OUT_OF_SCOPE, None) => MatchReason::NoIntent,
        _ if ranking.is_certain => MatchReason::Phrase,
        _ if ranking.has_negation => MatchReason::Negated,
        (_, Some(_)) => MatchReason::Ambiguous,
        (_, None) => MatchReason::LowScore,
    };
    Decision::new(ranking.best, ranking.alternative, reason)
}

/// Returns `None` if the meaning has nothing to add to the keywords.
fn decide_by_meaning(
    meaning: &Meaning,
    keywords: Option<&Ranking<'_>>,
    thresholds: &Thresholds,
    is_rejected: impl Fn(&IntentScore) -> bool,
) -> Option<Decision> {
    let (best, second) = (meaning.intents.first()?, meaning.intents.get(1));
    let score_of = |name: &str| {
        let mut scores = meaning.intents.iter().chain(&meaning.out_of_scope);
        scores.find(|it| it.intent == name).map_or(0, |it| it.score)
    };
    let is_near = |name: &&str| score_of(name) + NEAR_MISS >= thresholds.confirm;
    let is_far_behind =
        |name: &str| best.score >= thresholds.route && score_of(name) + WIDE_LEAD <= best.score;
    let keywords = keywords.filter(|it| it.is_whole || is_near(&it.best));
    let keywords = keywords.filter(|it| it.has_negation || !is_far_behind(it.best));

    let out_of_scope = score_of(OUT_OF_SCOPE);
    if out_of_scope >= thresholds.confirm && out_of_scope > best.score {
        return Some(Decision::nothing(MatchReason::OutOfScope));
    }
    if best.score < thresholds.confirm {
        return keywords.is_none().then(|| Decision::nothing(MatchReason::NoIntent));
    }
    let clear_keyword = keywords.filter(|it| it.is_certain).map(|it| it.best);
    if clear_keyword.is_some_and(|name| meaning.contenders.iter().any(|it| it == name)) {
        return None;
    }

    // Embeddings hardly notice a negation, so in "not billing, support" the keywords choose.
    let negated = keywords.filter(|it| it.has_negation);
    let rival_score = out_of_scope.max(second.map_or(0, |it| it.score));
    let reason = if negated.is_some() || is_rejected(best) {
        MatchReason::Negated
    } else if clear_keyword.is_some() || rival_score + thresholds.margin > best.score {
        MatchReason::Ambiguous
    } else if best.score < thresholds.route {
        MatchReason::LowScore
    } else {
        return Some(Decision::new(&best.intent, None, MatchReason::HighScore));
    };
    let candidates = [
        negated.filter(|it| !it.is_negated).map(|it| it.best),
        Some(best.intent.as_str()),
        keywords.filter(|it| !it.is_negated).map(|it| it.best),
        keywords.and_then(|it| it.alternative),
        second.map(|it| it.intent.as_str()).filter(is_near),
    ];
    let mut candidates = candidates.into_iter().flatten().filter(|name| *name != OUT_OF_SCOPE);
    let intent = candidates.next()?;
    Some(Decision::new(intent, candidates.find(|name| *name != intent), reason))
}
