//! Tests matching by meaning with a toy model, in which a text's embedding is the sum of its words'.

use core_types::v1::{MatchReason, MeaningStatus, RecognitionOutcome, SpeechGrammar};
use speech_text::{Embedding, IntentClassifier, match_sentence, meaning_input};

use crate::{check, grammar};

const DIMENSIONS: usize = 251;
/// The words of a group have almost the same embedding.
const SYNONYMS: [&str; 5] = [
    "billing invoice bill charged money payment fee",
    "support broken smoke crashes faulty repair",
    "cancel close leave terminate quit",
    "open join become",
    "account contract subscription",
];
/// Like real models, the toy model gives negations and other small words little weight.
const SMALL_WORDS: &str = "i a my the is to it me was you of do don t not no want please am there";

/// The toy model. `shared` is the length of a direction that all its embeddings share, which
/// compresses their similarities as in the E5 models.
#[derive(Clone, Copy)]
struct Model {
    shared: f32,
}

const PLAIN: Model = Model { shared: 0.0 };
const COMPRESSED: Model = Model { shared: 2.5 };

impl Model {
    fn embed(self, text: &str) -> Embedding {
        let mut sum = vec![0.0; DIMENSIONS];
        for word in text.to_lowercase().split(|it: char| !it.is_alphabetic()) {
            let has_word = |list: &&str| list.split(' ').any(|it| it == word);
            let concept = SYNONYMS.into_iter().find(has_word).unwrap_or(word);
            let weight = if word.is_empty() || has_word(&SMALL_WORDS) { 0.1 } else { 1.0 };
            for (name, share) in [(concept, weight), (word, 0.3 * weight)] {
                let seed =
                    name.bytes().fold(7_u64, |seed, it| seed.wrapping_mul(31) ^ u64::from(it));
                let mut random = fastrand::Rng::with_seed(seed);
                sum.iter_mut().for_each(|it| *it += share * (random.f32() - 0.5));
            }
        }
        unit(unit(sum).into_iter().chain([self.shared]).collect()).into()
    }

    fn train(self, menu: &SpeechGrammar) -> IntentClassifier {
        let embeddings = IntentClassifier::texts(menu).into_iter().map(|it| self.embed(it));
        IntentClassifier::train(menu, embeddings.collect()).expect("the embeddings differ")
    }

    /// Checks lines of `EXPECTED REASON: UTTERANCE | UTTERANCE`, with `?` after an intent that must
    /// be confirmed, and `-` for no match.
    #[track_caller]
    fn check(self, menu: &SpeechGrammar, table: &str) {
        let (classifier, mut failures) = (self.train(menu), Vec::new());
        for line in table.lines() {
            let (expected, texts) = line.trim().split_once(": ").expect("the line has a colon");
            for text in texts.split(" | ") {
                let meaning = classifier.score(&self.embed(text));
                let found = match_sentence(menu, text, Ok(meaning.as_ref()));
                let (result, why) = (found.recognition.unwrap_or_default(), found.explanation);
                let why = why.unwrap_or_default();
                let actual = match result.outcome() {
                    RecognitionOutcome::Match => result.intent,
                    RecognitionOutcome::Uncertain => {
                        format!("{}?{}", result.intent, result.alternative)
                    }
                    _ => "-".to_owned(),
                };
                let actual = format!("{actual} {:?}", why.reason());
                if actual != expected {
                    failures
                        .push(format!("{text:?} gives {actual}, not {expected}: {:?}", why.scores));
                }
            }
        }
        assert!(failures.is_empty(), "{}", failures.join("\n"));
    }
}

fn unit(vector: Vec<f32>) -> Vec<f32> {
    let length = vector.iter().map(|it| it * it).sum::<f32>().sqrt();
    vector.into_iter().map(|it| it / length).collect()
}

#[test]
fn short_example_does_not_overrule_another_intents_sentence() {
    for keyword in ["I need router", "router"] {
        let mut menu = sentences();
        menu.intents[0].phrases.push(keyword.to_owned());
        PLAIN.check(&menu, "support HighScore: My router is broken.");
    }
}

fn sentences() -> SpeechGrammar {
    let billing = [
        "My invoice is wrong.",
        "I was charged twice.",
        "There is a strange fee.",
        "Explain the bill to me.",
        "My payment failed.",
    ];
    let support = [
        "My router is broken.",
        "The app crashes.",
        "I want a repair.",
        "The cable is faulty.",
        "It is broken again.",
    ];
    let cancel = [
        "Please close my account.",
        "I want to cancel my contract.",
        "Terminate the subscription.",
        "I want to leave.",
        "Cancel my account today.",
    ];
    grammar("en", &[("billing", &billing), ("cancel", &cancel), ("support", &support)])
}

fn keywords() -> SpeechGrammar {
    grammar("en", &[("billing", &["billing", "invoice"]), ("support", &["support", "broken"])])
}

#[test]
fn meaning_routes_confirms_and_rejects_alike_with_any_scale_of_similarity() {
    for model in [PLAIN, COMPRESSED] {
        model.check(
            &sentences(),
            "billing HighScore: it is my money | money
             billing? LowScore: my invoice is not right
             support HighScore: there is smoke | nothing but a faulty, broken router
             support? LowScore: No, I see smoke
             cancel HighScore: I quit
             billing?support Ambiguous: smoke money
             - NoIntent: how is the weather | I have a question",
        );
    }
}

#[test]
fn negation_is_never_routed_at_once() {
    PLAIN.check(
        &sentences(),
        "cancel? Negated: I don't want to quit | do not quit | please don't terminate my contract
         cancel? Negated: I never asked to close my account | stop, terminate my contract
         billing? Negated: not billing | I was not charged twice",
    );
    PLAIN.check(
        &keywords(),
        "billing? Negated: not billing | not money | I changed my mind about the invoice
         support?billing Negated: not billing or invoice, support",
    );

    let mut menu = sentences();
    menu.intents[1].phrases.push("I don't want it anymore.".to_owned());
    PLAIN.check(&menu, "cancel HighScore: I do not want it anymore");
}

#[test]
fn keywords_route_unless_the_meaning_contradicts_them() {
    PLAIN.check(
        &keywords(),
        "billing Phrase: billing | yesterday some strange invoice from your northern office arrived by post
         billing HighScore: money | broken payment, money, fee
         billing?support Ambiguous: broken payment, smoke, money, fee
         billing? LowScore: bolling",
    );
}

#[test]
fn keyword_beside_example_sentences_needs_a_high_score() {
    let mut menu = sentences();
    menu.intents[1].phrases.push("cancel".to_owned());
    PLAIN.check(
        &menu,
        "cancel Phrase: cancel
         cancel? LowScore: cancel tomorrow's early visit from your northern office",
    );
}

#[test]
fn keyword_menu_offers_an_intent_for_a_long_sentence_in_other_words() {
    for model in [PLAIN, COMPRESSED] {
        model.check(
            &keywords(),
            "billing? LowScore: yesterday your northern office took far too much money
             - NoIntent: yesterday your northern office sent far too many flowers",
        );
    }
}

#[test]
fn keywords_that_resemble_small_talk_do_not_stop_the_offers_of_other_intents() {
    let many = "anybody morning moment question help calling information talking number garden \
                films dinner snow football kitchen";
    let many: Vec<_> = many.split(' ').collect();
    let mut menu = keywords();
    menu.intents.extend(grammar("en", &[("shop", &many)]).intents);
    for model in [PLAIN, COMPRESSED] {
        model.check(&menu, "billing? LowScore: you took too much money");
    }
}

#[test]
fn out_of_scope_examples_reject_similar_requests() {
    let mut menu = sentences();
    let request = "I want to join, new account, new contract";
    let intent = |menu: &SpeechGrammar| {
        let meaning = PLAIN.train(menu).score(&PLAIN.embed(request));
        match_sentence(menu, request, Ok(meaning.as_ref())).recognition.unwrap_or_default().intent
    };
    menu.confirm_threshold = 30;
    assert_eq!(intent(&menu), "cancel");

    menu.out_of_scope = vec!["I want to open a new account.".to_owned()];
    PLAIN.check(&menu, &format!("- OutOfScope: {request}\ncancel HighScore: I quit my contract"));
}

#[test]
fn out_of_scope_examples_work_without_meaning() {
    let mut menu = grammar("en", &[("close", &["account"])]);
    menu.out_of_scope = vec!["open an account".to_owned()];
    check(&menu, "close: about my account\n-: I would like to open a new account");
}

#[test]
fn thresholds_move_the_outcome() {
    let with = |confirm_threshold, route_threshold, route_margin| SpeechGrammar {
        confirm_threshold,
        route_threshold,
        route_margin,
        ..sentences()
    };
    PLAIN.check(&with(0, 100, 0), "billing? LowScore: it is my money");
    PLAIN.check(&with(100, 0, 0), "- NoIntent: it is my money");
    PLAIN.check(&with(0, 0, 100), "billing? Ambiguous: it is my money");
    PLAIN.check(&with(0, 20, 1), "support HighScore: my old router is blue");
}

#[test]
fn menu_with_one_phrase_has_a_scale() {
    let menu = grammar("en", &[("billing", &["invoice"]), ("no", &[])]);
    for model in [PLAIN, COMPRESSED] {
        model.check(
            &menu,
            "billing HighScore: my money\n- NoIntent: a large pizza\nno Unspecified: no",
        );
    }
}

#[test]
fn useless_embeddings_train_nothing() {
    let (menu, count) = (keywords(), IntentClassifier::texts(&keywords()).len());
    for embedding in [vec![1.0], vec![f32::NAN]] {
        assert!(IntentClassifier::train(&menu, vec![embedding.into(); count]).is_none());
    }
    assert!(IntentClassifier::train(&menu, Vec::new()).is_none());
    assert_eq!(PLAIN.train(&menu).score(&[1.0]), None);
}

#[test]
fn service_gets_only_redacted_requests() {
    let menu = keywords();
    let input = meaning_input(&menu, " my card is 4111 1111 1111 1111 [cough]");
    assert_eq!(input.as_deref(), Some("my card is [redacted]"));
    assert_eq!(meaning_input(&grammar("en", &[("yes", &["go on"])]), "my money"), None);

    let confirmation = SpeechGrammar { offered_answer: "billing".to_owned(), ..menu };
    assert_eq!(meaning_input(&confirmation, "Yes."), None);
    assert_eq!(meaning_input(&confirmation, "No, I see smoke").as_deref(), Some("I see smoke"));
}

#[test]
fn explanation_says_when_the_meaning_is_missing() {
    let found =
        match_sentence(&keywords(), "my invoice", Err((MeaningStatus::Failed, "status 500")));
    let why = found.explanation.expect("the sentence is compared with intents");
    assert_eq!((why.meaning(), why.reason()), (MeaningStatus::Failed, MatchReason::Phrase));
    assert_eq!((why.meaning_error.as_str(), why.scores.len()), ("status 500", 0));
    assert_eq!([why.confirm_threshold, why.route_threshold, why.route_margin], [45, 50, 10]);
}
