//! Tests matching by meaning against a stand-in embeddings service on loopback.

use std::sync::{
    Arc,
    atomic::{AtomicUsize, Ordering::Relaxed},
};

use axum::{Router, http::StatusCode, routing::post};
use proto::v1::{GrammarIntent, MeaningStatus};
use serde_json::{Value, json};

use super::*;
use crate::test_servers::{direct_transport, serve};

const BACKGROUND_SENTENCES: usize = 20;
const LONG: Duration = Duration::from_secs(600);

/// A service that knows two subjects.
struct Service {
    embeddings: Arc<IntentEmbeddings>,
    /// The number of texts that it has received.
    texts: Arc<AtomicUsize>,
    /// The number of zeros that it appends to each vector.
    padding: Arc<AtomicUsize>,
}

impl Service {
    async fn start() -> Self {
        let (texts, padding) = (Arc::new(AtomicUsize::new(0)), Arc::new(AtomicUsize::new(0)));
        let (counter, zeros) = (Arc::clone(&texts), Arc::clone(&padding));
        let handler = move |body: String| async move {
            let request: Value = serde_json::from_str(&body).expect("the request is JSON");
            let mut data = Vec::new();
            for text in request["input"].as_array().into_iter().flatten().filter_map(Value::as_str)
            {
                counter.fetch_add(1, Relaxed);
                let has = |words: [&str; 2]| u8::from(words.iter().any(|it| text.contains(it)));
                let (billing, support) = (has(["invoice", "money"]), has(["broken", "smoke"]));
                let mut vector = vec![billing, support, u8::from(billing + support == 0)];
                vector.extend(vec![0; zeros.load(Relaxed)]);
                match text {
                    "money that hangs" => std::future::pending().await,
                    "money that fails" => return Err(StatusCode::INTERNAL_SERVER_ERROR),
                    "money without data" => {}
                    "money of zeros" => data.push(json!({ "embedding": [0, 0, 0] })),
                    _ => data.push(json!({ "embedding": vector })),
                }
            }
            Ok(json!({ "data": data, "languages": ["en"] }).to_string())
        };
        let address = serve(Router::new().route("/v1/embeddings", post(handler))).await;
        let client = direct_transport().unrestricted_client().expect("the client is built");
        let embeddings = IntentEmbeddings::new(client, &format!("http://{address}"), "m", None);
        Self { embeddings: embeddings.expect("the URL is valid"), texts, padding }
    }

    /// Returns the outcome and the intent of an utterance, or why it has no meaning.
    async fn recognise(&self, grammar: &SpeechGrammar, text: &str, wait: Duration) -> String {
        let menu = self.embeddings.prepare(grammar).expect("the grammar has intents");
        let deadline = Instant::now() + wait;
        match self
            .embeddings
            .score(menu, &grammar.language, vec![text.to_owned()], deadline, deadline)
            .await
        {
            Ok(meanings) => {
                let heard = Heard { text, is_doubtful: false, meaning: meanings.first() };
                let result = speech_text::interpret_heard(grammar, heard);
                format!("{:?} {}", result.outcome(), result.intent)
            }
            Err(error) => format!("{:?}: {}", error.status, error.message),
        }
    }
}

fn grammar(billing: &[&str]) -> SpeechGrammar {
    let intent = |name: &str, phrases: &[&str]| GrammarIntent {
        name: name.to_owned(),
        phrases: phrases.iter().map(|it| (*it).to_owned()).collect(),
    };
    let intents = vec![intent("support", &["broken"]), intent("billing", billing)];
    SpeechGrammar { language: "en".into(), intents, ..SpeechGrammar::default() }
}

#[tokio::test]
async fn changed_menu_fetches_only_its_new_phrases() {
    let service = Service::start().await;
    for (billing, fetched) in [
        (&["invoice"][..], 2 + BACKGROUND_SENTENCES),
        (&["invoice"], 0),
        (&["invoice", "my invoice"], 1),
    ] {
        let result = service.recognise(&grammar(billing), "you took my money", LONG).await;
        assert_eq!(result, "Match billing");
        assert_eq!(service.texts.swap(0, Relaxed), fetched + 1, "{billing:?}");
    }
}

#[tokio::test]
async fn menu_is_trained_again_after_a_change_of_the_model() {
    let (service, grammar) = (Service::start().await, grammar(&["invoice"]));
    assert_eq!(service.recognise(&grammar, "I see smoke", LONG).await, "Match support");
    service.padding.store(1, Relaxed);
    let result = service.recognise(&grammar, "I see smoke", LONG).await;
    assert_eq!(result, "Loading: the service has changed its model");
    assert_eq!(service.recognise(&grammar, "I see smoke", LONG).await, "Match support");
}

#[tokio::test]
async fn faulty_service_is_reported() {
    let (service, menu) = (Service::start().await, grammar(&["invoice"]));
    assert_eq!(service.recognise(&menu, "money", LONG).await, "Match billing");
    for (text, wait, expected) in [
        ("money that hangs", Duration::from_millis(50), "Failed: the service is too slow"),
        ("money that fails", LONG, "Failed: the service answered 500"),
        ("money without data", LONG, "Failed: the response does not have"),
        ("money of zeros", LONG, "Failed: the response does not have"),
    ] {
        let result = service.recognise(&menu, text, wait).await;
        assert!(result.starts_with(expected), "{text}: {result}");
    }

    let result = service.recognise(&grammar(&["money that fails"]), "money", LONG).await;
    assert!(result.starts_with("Failed: the service answered 500"), "{result}");
}

#[tokio::test]
async fn caller_does_not_wait_for_a_training_that_began_long_ago() {
    let (service, grammar) = (Service::start().await, grammar(&["money that hangs"]));
    let mut menu = service.embeddings.prepare(&grammar).expect("the grammar has intents");
    menu.started_at -= TRAINING_WAIT;
    let (embeddings, never) = (&service.embeddings, Instant::now() + LONG);

    let started = Instant::now();
    assert_eq!(live_meaning(embeddings, menu.clone(), &grammar, "money", never).await, None);
    assert!(started.elapsed() < TRAINING_WAIT);
    let error = embeddings.score(menu, "en", Vec::new(), Instant::now(), never).await.err();
    assert_eq!(error.map(|error| error.status), Some(MeaningStatus::Loading));
}

#[tokio::test]
async fn meaning_is_used_only_in_the_languages_of_the_model() {
    let service = Service::start().await;
    let menu =
        |language: &str| SpeechGrammar { language: language.into(), ..grammar(&["invoice"]) };
    for language in ["", "en", "en-GB"] {
        assert_eq!(service.recognise(&menu(language), "money", LONG).await, "Match billing");
    }
    assert_eq!(
        service.recognise(&menu("ru"), "money", LONG).await,
        "UnsupportedLanguage: the embeddings model knows only en, and not ru"
    );
}
