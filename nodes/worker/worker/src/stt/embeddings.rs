//! Suggests intents by meaning, with an OpenAI-compatible service: `POST /v1/embeddings`.
//!
//! A suggestion only ever leads to a confirmation, so it cannot route a call by accident. If the
//! service is slow or fails, the result of matching the phrases stands.

use std::{
    collections::HashMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use anyhow::{Context as _, anyhow, ensure};
use proto::v1::{GrammarIntent, RecognitionOutcome, RecognitionResult, SpeechGrammar};
use reqwest::Client;
use serde_json::{Value, json};
use speech::api_key::ApiKey;
use tokio::time::timeout;
use url::Url;

use super::{
    SttError,
    http_engine::{endpoint, read_body, root_cause},
};

/// The longest time by which a suggestion delays the caller.
const SUGGESTION_TIMEOUT: Duration = Duration::from_millis(400);
/// Time limit for fetching the embeddings of a grammar's phrases, which no caller waits for.
const LOAD_TIMEOUT: Duration = Duration::from_secs(30);
/// This many of the largest embeddings in use fit in a response.
const TEXTS_PER_REQUEST: usize = 8;
const DIMENSIONS_MAX: usize = 4_096;
/// The cache is emptied when it holds more phrases.
const CACHED_PHRASES_MAX: usize = 10_000;
/// Greetings and other short utterances resemble every short phrase.
const WORDS_MIN: usize = 3;
/// An intent's score is the mean cosine similarity of this many of its closest phrases.
const CLOSEST_PHRASES: usize = 3;
const SCORE_MIN: f32 = 0.22;
/// A phrase's match needs confirmation if another intent's score is higher by this much.
const DOUBT_MARGIN: f32 = 0.05;

/// An embeddings service, and the embeddings of the phrases that it has returned.
pub(super) struct IntentEmbeddings {
    client: Client,
    url: Url,
    model: String,
    key: Option<ApiKey>,
    phrases: Mutex<HashMap<String, Vec<f32>>>,
    /// Keeps simultaneous calls from fetching the same phrases.
    loading: tokio::sync::Mutex<()>,
}

impl IntentEmbeddings {
    pub(super) fn new(
        client: Client,
        url: &str,
        model: &str,
        key: Option<ApiKey>,
    ) -> anyhow::Result<Arc<Self>> {
        let (url, model) = (endpoint(url, "/embeddings")?, model.to_owned());
        let (phrases, loading) = Default::default();
        Ok(Arc::new(Self { client, url, model, key, phrases, loading }))
    }

    /// Starts to fetch the embeddings of the grammar's phrases that are not cached.
    pub(super) fn prefetch(self: &Arc<Self>, grammar: &SpeechGrammar) {
        if self.missing(grammar).is_empty() {
            return;
        }
        let (this, grammar) = (Arc::clone(self), grammar.clone());
        tokio::spawn(async move {
            let loaded = timeout(LOAD_TIMEOUT, this.load(&grammar)).await;
            if let Err(error) = loaded.context("the service is too slow").flatten() {
                tracing::warn!(%error, "cannot fetch the embeddings of an IVR step's phrases");
            }
        });
    }

    /// Adds the intents that are closest in meaning to a result that has no certain match. Makes a
    /// match uncertain if the utterance is clearly closer to another intent.
    pub(super) async fn suggest(&self, grammar: &SpeechGrammar, result: &mut RecognitionResult) {
        let is_match = result.outcome() == RecognitionOutcome::Match;
        let is_open =
            matches!(result.outcome(), RecognitionOutcome::NoMatch | RecognitionOutcome::Uncertain);
        let has_topic = topics(grammar).any(|it| is_open || (is_match && it.name == result.intent));
        if !has_topic || result.text.split_whitespace().count() < WORDS_MIN {
            return;
        }
        let ranked = timeout(SUGGESTION_TIMEOUT, self.rank(grammar, &result.text)).await;
        let ranked = ranked.context("the service is too slow").flatten().unwrap_or_else(|error| {
            tracing::warn!(%error, "cannot match an utterance by meaning");
            Vec::new()
        });
        let own_score = ranked.iter().find(|(_, intent)| is_match && *intent == result.intent);
        let score_min = own_score.map_or(SCORE_MIN, |(own, _)| SCORE_MIN.max(own + DOUBT_MARGIN));
        // The phrases keep the first place, because embeddings ignore negation.
        let mut others = ranked
            .into_iter()
            .filter(|(score, intent)| *score >= score_min && *intent != result.intent)
            .map(|(_, intent)| intent);
        let (best, second) = (others.next(), others.next());
        let Some(best) = best else { return };
        result.set_outcome(RecognitionOutcome::Uncertain);
        if result.intent.is_empty() {
            result.intent = best.to_owned();
            result.alternative = second.unwrap_or_default().to_owned();
        } else if result.alternative.is_empty() {
            result.alternative = best.to_owned();
        }
    }

    /// Returns the score of each intent, the closest first.
    async fn rank<'a>(
        &self,
        grammar: &'a SpeechGrammar,
        text: &str,
    ) -> anyhow::Result<Vec<(f32, &'a str)>> {
        let said = self.embed(&[text]).await?.pop().unwrap_or_default();
        // Vectors of another length come from a model that the service no longer runs.
        self.cache().retain(|_, vector| vector.len() == said.len());
        if !self.missing(grammar).is_empty() {
            self.load(grammar).await?;
        }
        let cache = self.cache();
        let score = |intent: &GrammarIntent| {
            let vectors = intent.phrases.iter().filter_map(|phrase| cache.get(phrase));
            let mut closest: Vec<f32> = vectors.map(|vector| dot(vector, &said)).collect();
            closest.sort_by(|a, b| b.total_cmp(a));
            closest.truncate(CLOSEST_PHRASES);
            closest.iter().sum::<f32>() / closest.len().max(1) as f32
        };
        let mut scores: Vec<_> = topics(grammar).map(|it| (score(it), it.name.as_str())).collect();
        scores.sort_by(|a, b| b.0.total_cmp(&a.0));
        Ok(scores)
    }

    async fn load(&self, grammar: &SpeechGrammar) -> anyhow::Result<()> {
        let _loading = self.loading.lock().await;
        if self.cache().len() > CACHED_PHRASES_MAX {
            self.cache().clear();
        }
        for phrases in self.missing(grammar).chunks(TEXTS_PER_REQUEST) {
            let vectors = self.embed(phrases).await?;
            self.cache().extend(phrases.iter().map(|phrase| (*phrase).to_owned()).zip(vectors));
        }
        Ok(())
    }

    fn missing<'a>(&self, grammar: &'a SpeechGrammar) -> Vec<&'a str> {
        let cache = self.cache();
        let phrases = topics(grammar).flat_map(|intent| &intent.phrases);
        phrases.filter(|phrase| !cache.contains_key(*phrase)).map(String::as_str).collect()
    }

    fn cache(&self) -> MutexGuard<'_, HashMap<String, Vec<f32>>> {
        self.phrases.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Returns a vector of length 1 for each text. Errors quote neither the texts nor the response.
    pub(super) async fn embed(&self, texts: &[&str]) -> anyhow::Result<Vec<Vec<f32>>> {
        let body = json!({ "model": self.model, "input": texts });
        let mut post = self.client.post(self.url.clone()).json(&body);
        if let Some(key) = &self.key {
            post = key.authorize(post);
        }
        let response =
            speech::traced_http::send(post, &[]).await.map_err(|error| {
                match root_cause(error) {
                    SttError::Unreachable(cause) => anyhow!("cannot reach the service: {cause}"),
                    other => other.into(),
                }
            })?;
        ensure!(response.status().is_success(), "the service answered {}", response.status());
        let body: Value = serde_json::from_slice(&read_body(response).await?).unwrap_or_default();
        let items = body["data"].as_array().into_iter().flatten();
        let vectors: Option<Vec<_>> = items.map(|item| unit_vector(&item["embedding"])).collect();
        let vectors = vectors.filter(|vectors| vectors.len() == texts.len());
        vectors.context("the response does not have an embedding for each text")
    }
}

/// Returns the intents that have a meaning to compare, which yes and no do not.
fn topics(grammar: &SpeechGrammar) -> impl Iterator<Item = &GrammarIntent> {
    grammar.intents.iter().filter(|intent| !matches!(intent.name.as_str(), "yes" | "no"))
}

fn unit_vector(numbers: &Value) -> Option<Vec<f32>> {
    let numbers = numbers.as_array().filter(|numbers| numbers.len() <= DIMENSIONS_MAX)?;
    let vector: Vec<f32> =
        numbers.iter().map(|it| Some(it.as_f64()? as f32)).collect::<Option<_>>()?;
    let length = dot(&vector, &vector).sqrt();
    length.is_normal().then(|| vector.iter().map(|number| number / length).collect())
}

fn dot(first: &[f32], second: &[f32]) -> f32 {
    first.iter().zip(second).map(|(a, b)| a * b).sum()
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::{AtomicUsize, Ordering};

    use axum::{Router, routing::post};

    use super::*;
    use crate::test_servers::{direct_transport, serve};

    /// Starts a service that knows two subjects, and counts the texts that it gets.
    async fn service() -> (Arc<IntentEmbeddings>, Arc<AtomicUsize>) {
        let count = Arc::new(AtomicUsize::new(0));
        let counter = Arc::clone(&count);
        let handler = move |body: String| async move {
            let request: Value = serde_json::from_str(&body).expect("the request is JSON");
            let mut data = Vec::new();
            for text in request["input"].as_array().into_iter().flatten().filter_map(Value::as_str)
            {
                counter.fetch_add(1, Ordering::Relaxed);
                let has = |words: [&str; 2]| f32::from(words.iter().any(|it| text.contains(it)));
                let vector =
                    [2.0 * has(["invoice", "money"]), has(["broken", "smoke"]), 0.1].map(f64::from);
                match text {
                    "money that hangs" | "broken money hangs" => std::future::pending().await,
                    "money without data" => {}
                    "money of zeros" => data.push(json!({ "embedding": [0, 0, 0] })),
                    _ => data.push(json!({ "embedding": vector })),
                }
            }
            json!({ "data": data }).to_string()
        };
        let address = serve(Router::new().route("/v1/embeddings", post(handler))).await;
        let client = direct_transport().unrestricted_client().expect("the client is built");
        let service = IntentEmbeddings::new(client, &format!("http://{address}"), "m", None);
        (service.expect("the URL is valid"), count)
    }

    fn grammar() -> SpeechGrammar {
        let intent = |(name, phrase): (&str, &str)| GrammarIntent {
            name: name.into(),
            phrases: vec![phrase.into()],
        };
        let intents = [("support", "broken"), ("billing", "invoice")].map(intent).into();
        SpeechGrammar { language: "en".into(), intents, ..SpeechGrammar::default() }
    }

    async fn recognise(service: &IntentEmbeddings, text: &str) -> String {
        let mut result = speech_text::interpret(&grammar(), text);
        service.suggest(&grammar(), &mut result).await;
        format!("{:?} {} {}", result.outcome(), result.intent, result.alternative).trim().into()
    }

    #[tokio::test]
    async fn meaning_leads_only_to_a_confirmation() {
        let (service, count) = service().await;
        service.load(&grammar()).await.expect("the phrases are fetched");
        for (text, expected) in [
            ("you took my money", "Uncertain billing"),
            ("smoke cost me money", "Uncertain billing support"),
            ("not the invoice, I see smoke", "Uncertain billing support"),
            ("how is the weather", "NoMatch"),
            ("my invoice is in smoke", "Match billing"),
            ("the broken promise about money", "Uncertain support billing"),
            ("it is broken again", "Match support"),
            ("money", "NoMatch"),
        ] {
            assert_eq!(recognise(&service, text).await, expected, "{text}");
        }
        assert_eq!(count.load(Ordering::Relaxed), 2 + 7, "phrases are fetched once");
    }

    #[tokio::test]
    async fn phrases_are_fetched_again_after_a_change_of_the_model() {
        let (service, _) = service().await;
        service.cache().extend(["broken", "invoice"].map(|it| (it.to_owned(), vec![1.0, 0.0])));
        assert_eq!(recognise(&service, "you took my money").await, "Uncertain billing");
    }

    #[tokio::test]
    async fn faulty_service_changes_nothing() {
        let (service, _) = service().await;
        for text in ["money that hangs", "money without data", "money of zeros"] {
            assert_eq!(recognise(&service, text).await, "NoMatch", "{text}");
        }
        assert_eq!(recognise(&service, "broken money hangs").await, "Match support");
    }
}
