//! Matches utterances by meaning, with an OpenAI-compatible service: `POST /v1/embeddings`.
//!
//! If the service is slow or fails, only the phrases are matched. The same applies if its responses
//! have a list of `languages` that lacks the menu's. The local engine adds such a list.

use std::{
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use anyhow::{Context as _, anyhow, ensure};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use proto::v1::{MeaningStatus, SpeechGrammar};
use reqwest::Client;
use serde_json::{Value, json};
use speech::api_key::ApiKey;
use speech_text::{Embedding, IntentClassifier, Meaning};
use tokio::{
    sync::Semaphore,
    task::spawn_blocking,
    time::{Instant, timeout, timeout_at},
};
use url::Url;

use super::{
    SttError,
    http_engine::{endpoint, read_body, root_cause},
    menu_cache::{CachedMenu, MenuCache},
};

/// Time limit for training a menu, including the embeddings of its phrases.
const TRAINING_TIMEOUT: Duration = Duration::from_secs(120);
/// How many menus are trained at once.
const TRAININGS_MAX: usize = 4;
/// This many of the largest embeddings in use fit in a response.
const TEXTS_PER_REQUEST: usize = 8;
/// How many requests for one list of texts are in flight.
const REQUESTS_MAX: usize = 4;
const LANGUAGES_MAX: usize = 200;
const DIMENSIONS_MAX: usize = 4_096;
/// Bounds the training time of a grammar that was not validated. The largest valid one fits.
const MENU_TEXTS_MAX: usize = 1_200;

/// An embeddings service, and the menus that have been trained with it.
pub(crate) struct IntentEmbeddings {
    client: Client,
    url: Url,
    model: String,
    key: Option<ApiKey>,
    cache: Mutex<MenuCache>,
    trainings: Semaphore,
    /// The languages that the latest response named. If it is empty, the model may know any.
    languages: Mutex<Vec<String>>,
}

/// Why only the phrases can be matched.
#[derive(Debug)]
pub(crate) struct MeaningError {
    pub(super) status: MeaningStatus,
    /// It quotes neither the texts nor the service's response.
    pub(crate) message: String,
}

impl IntentEmbeddings {
    pub(super) fn new(
        client: Client,
        url: &str,
        model: &str,
        key: Option<ApiKey>,
    ) -> anyhow::Result<Arc<Self>> {
        let (url, model) = (endpoint(url, "/embeddings")?, model.to_owned());
        let (cache, trainings) = (Mutex::default(), Semaphore::new(TRAININGS_MAX));
        Ok(Arc::new(Self {
            client,
            url,
            model,
            key,
            cache,
            trainings,
            languages: Mutex::default(),
        }))
    }

    /// Returns the grammar's menu, and starts to train it if it is new. Returns `None` if the grammar
    /// has no meaning to compare.
    pub(crate) fn prepare(self: &Arc<Self>, grammar: &SpeechGrammar) -> Option<CachedMenu> {
        let texts = Some(IntentClassifier::texts(grammar).len()).filter(|count| *count > 0)?;
        let (menu, sender) = self.cache().menu(grammar, texts);
        if let Some(sender) = sender {
            let (this, grammar) = (Arc::clone(self), grammar.clone());
            tokio::spawn(async move {
                let trained = timeout(TRAINING_TIMEOUT, Box::pin(this.train(grammar))).await;
                let trained = trained.context("the service is too slow").flatten();
                sender.send_replace(Some(trained.map(Arc::new).map_err(|error| {
                    tracing::warn!(%error, "cannot fetch the embeddings of an IVR step's phrases");
                    (Instant::now(), error.to_string())
                })));
            });
        }
        Some(menu)
    }

    /// Returns the meaning of each text. It waits for the menu's training until `trained_by`, and
    /// for the embeddings of the texts until `embedded_by`.
    pub(crate) async fn score(
        &self,
        mut menu: CachedMenu,
        language: &str,
        texts: Vec<String>,
        trained_by: Instant,
        embedded_by: Instant,
    ) -> Result<Vec<Meaning>, MeaningError> {
        let classifier = async {
            let training = timeout_at(trained_by, menu.training.wait_for(Option::is_some)).await;
            match training.ok().and_then(Result::ok).and_then(|training| training.clone()) {
                Some(result) => result.map_err(|(_, message)| MeaningError::failed(message)),
                None => Err(MeaningError {
                    status: MeaningStatus::Loading,
                    message: "the embeddings of the menu's phrases are still being fetched".into(),
                }),
            }
        };
        let embeddings = async {
            let embeddings = timeout_at(embedded_by, self.embed_all(&texts, |_, _| {})).await;
            let embeddings = embeddings.context("the service is too slow").flatten();
            embeddings.map_err(|error| MeaningError::failed(error.to_string()))
        };
        let results = tokio::try_join!(classifier, embeddings);
        self.check_language(language)?;
        let (classifier, embeddings) = results?;

        let scoring = move || embeddings.iter().map(|it| classifier.score(it)).collect();
        let meanings: Option<Vec<Meaning>> = spawn_blocking(scoring).await.unwrap_or_default();
        meanings.ok_or_else(|| {
            self.cache().clear();
            let message = "the service has changed its model".to_owned();
            MeaningError { status: MeaningStatus::Loading, message }
        })
    }

    /// Fails if the service has said that its model does not know a language. Such a model would
    /// find any two sentences of that language similar.
    pub(crate) fn check_language(&self, tag: &str) -> Result<(), MeaningError> {
        let language = Some(api_types::language_tags::primary(tag)).filter(|it| !it.is_empty());
        let language = language.unwrap_or("en");
        let known = self.languages.lock().unwrap_or_else(PoisonError::into_inner);
        if known.is_empty() || known.iter().any(|it| it == language) {
            return Ok(());
        }
        let message =
            format!("the embeddings model knows only {}, and not {language}", known.join(", "));
        Err(MeaningError { status: MeaningStatus::UnsupportedLanguage, message })
    }

    async fn train(&self, grammar: SpeechGrammar) -> anyhow::Result<IntentClassifier> {
        let _permit = self.trainings.acquire().await?;
        let texts = IntentClassifier::texts(&grammar);
        ensure!(texts.len() <= MENU_TEXTS_MAX, "the menu has too many phrases");
        let embeddings = self.embed_cached(&texts).await?;

        let classifier = spawn_blocking(move || IntentClassifier::train(&grammar, embeddings));
        classifier.await?.context("the service returns the same embedding for every text")
    }

    /// Returns the embeddings of a tenant's examples, which are fetched only once.
    pub(crate) async fn embed_examples(&self, texts: &[&str]) -> anyhow::Result<Vec<Embedding>> {
        let missing = {
            let cache = self.cache();
            texts.iter().filter(|text| !cache.embeddings.contains_key(**text)).count()
        };
        let _permit = match missing {
            0 => None,
            _ => Some(self.trainings.acquire().await?),
        };
        self.cache().make_room_for_embeddings(missing);
        self.embed_cached(texts).await
    }

    async fn embed_cached(&self, texts: &[&str]) -> anyhow::Result<Vec<Embedding>> {
        let cached: Vec<Option<Embedding>> = {
            let cache = self.cache();
            texts.iter().map(|text| cache.embeddings.get(*text).cloned()).collect()
        };

        // Each embedding is kept at once, so that a later attempt continues where this one fails.
        let missing = texts.iter().zip(&cached).filter(|(_, cached)| cached.is_none());
        let missing: Vec<String> = missing.map(|(text, _)| (*text).to_owned()).collect();
        let keep = |text: &str, embedding: &Embedding| {
            self.cache().embeddings.insert(text.to_owned(), Arc::clone(embedding));
        };
        let mut fetched = self.embed_all(&missing, keep).await?.into_iter();
        let embeddings: Vec<Embedding> =
            cached.into_iter().filter_map(|cached| cached.or_else(|| fetched.next())).collect();
        if embeddings.windows(2).any(|pair| pair[0].len() != pair[1].len()) {
            self.cache().clear();
            anyhow::bail!("the service has changed its model");
        }
        Ok(embeddings)
    }

    fn cache(&self) -> MutexGuard<'_, MenuCache> {
        self.cache.lock().unwrap_or_else(PoisonError::into_inner)
    }

    /// Fetches any number of embeddings, and shows each to `on_fetched` when it arrives.
    pub(crate) async fn embed_all(
        &self,
        texts: &[String],
        on_fetched: impl Fn(&str, &Embedding),
    ) -> anyhow::Result<Vec<Embedding>> {
        let mut requests = Vec::new();
        for chunk in texts.chunks(TEXTS_PER_REQUEST) {
            requests.push(self.embed(chunk));
        }
        let mut responses = stream::iter(requests).buffered(REQUESTS_MAX);
        let mut embeddings = Vec::with_capacity(texts.len());
        while let Some(response) = responses.try_next().await? {
            for (text, embedding) in texts[embeddings.len()..].iter().zip(response) {
                on_fetched(text, &embedding);
                embeddings.push(embedding);
            }
        }
        Ok(embeddings)
    }

    /// Returns a vector of length 1 for each text. Errors quote neither the texts nor the response.
    pub(super) async fn embed(&self, texts: &[String]) -> anyhow::Result<Vec<Embedding>> {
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
        let languages =
            body["languages"].as_array().into_iter().flatten().filter_map(Value::as_str);
        *self.languages.lock().unwrap_or_else(PoisonError::into_inner) =
            languages.filter(|it| it.len() <= 3).take(LANGUAGES_MAX).map(str::to_owned).collect();

        let items = body["data"].as_array().into_iter().flatten();
        let vectors: Option<Vec<_>> = items.map(|item| unit_vector(&item["embedding"])).collect();
        let vectors = vectors.filter(|vectors| vectors.len() == texts.len());
        vectors.context("the response does not have an embedding for each text")
    }
}

impl MeaningError {
    const fn failed(message: String) -> Self {
        Self { status: MeaningStatus::Failed, message }
    }
}

fn unit_vector(numbers: &Value) -> Option<Embedding> {
    let numbers = numbers.as_array().filter(|numbers| numbers.len() <= DIMENSIONS_MAX)?;
    let vector: Vec<f32> =
        numbers.iter().map(|it| Some(it.as_f64()? as f32)).collect::<Option<_>>()?;
    let length = vector.iter().map(|number| number * number).sum::<f32>().sqrt();
    length.is_normal().then(|| vector.iter().map(|number| number / length).collect())
}
