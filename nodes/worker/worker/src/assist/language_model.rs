//! Asks an OpenAI-compatible service for a JSON answer: `POST /v1/chat/completions`.

use std::{
    path::PathBuf,
    sync::atomic::{AtomicBool, Ordering},
    time::{Duration, SystemTime},
};

use anyhow::Context as _;
use clap::Args;
use health::{DependencyKind, HealthTracker};
use proto::v1::{Dialogue, DialogueTurn};
use reqwest::{Client, StatusCode, header::HeaderName};
use serde_json::{Value, json};
use speech::{api_key::ApiKey, traced_http};
use tokio::time::{Instant, sleep, timeout_at};
use url::Url;

use super::Prompt;
use crate::{
    http_transport::{HttpTransport, retry_after},
    stt::{SttError, endpoint, read_body, read_key, root_cause},
};

/// The time limit for a summary, including all attempts.
const TIME_MAX: Duration = Duration::from_secs(80);
const ATTEMPTS_MAX: u32 = 4;
/// The delay before the second attempt, unless the service sends `Retry-After`. It then doubles.
const RETRY_DELAY: Duration = Duration::from_secs(1);
const ANSWER_TOKENS_MAX: u32 = 600;
/// A reasoning model also counts the tokens that it does not show.
const REASONING_TOKENS_MAX: u32 = 4_000;
/// The statuses with which services refuse a parameter.
const REFUSALS: [u16; 2] = [400, 422];

/// The flags that select the language model.
#[derive(Debug, Clone, Default, Args)]
pub struct LanguageModelConfig {
    /// URL of an OpenAI-compatible chat service, which writes summaries. The worker sends redacted
    /// transcripts and messages to URL/v1/chat/completions, for the tenants that enable summaries.
    #[arg(long, env = "CORDBOARD_LLM_URL", value_name = "URL", hide_env_values = true)]
    pub llm_url: Option<String>,
    /// Model name to request from the chat service. A service with a single model needs none.
    #[arg(long, env = "CORDBOARD_LLM_MODEL", value_name = "MODEL")]
    pub llm_model: Option<String>,
    /// File containing the API key for the chat service.
    #[arg(long, env = "CORDBOARD_LLM_KEY_FILE", value_name = "FILE")]
    pub llm_key_file: Option<PathBuf>,
    /// HTTP header that carries the chat service's API key, such as api-key for Azure OpenAI. By
    /// default, the key is a bearer token in Authorization.
    #[arg(long, env = "CORDBOARD_LLM_KEY_HEADER", value_name = "NAME")]
    pub llm_key_header: Option<HeaderName>,
}

/// A chat service.
pub(crate) struct LanguageModel {
    client: Client,
    url: Url,
    model: Option<String>,
    key: Option<ApiKey>,
    /// True once the service has refused the usual parameters, and accepted those of reasoning models.
    is_restricted: AtomicBool,
    health: HealthTracker,
}

/// Why there is no answer. A service's own message is left out, because it may quote the dialogue.
#[derive(Debug, thiserror::Error)]
pub(crate) enum ModelError {
    #[error("cannot reach the language model: {0}")]
    Unreachable(String),
    #[error("the language model answered {0}")]
    Status(StatusCode, Option<Duration>),
    #[error("the language model did not answer within {} s", TIME_MAX.as_secs())]
    Timeout,
    #[error("the response is no chat completion; check --llm-url")]
    InvalidResponse,
}

impl LanguageModelConfig {
    /// Returns this worker's language model, or `None` if no flag selects one.
    pub(crate) fn open(
        &self,
        http: &HttpTransport,
        health: &HealthTracker,
    ) -> anyhow::Result<Option<LanguageModel>> {
        let Some(url) = self.llm_url.as_deref().filter(|url| !url.trim().is_empty()) else {
            return Ok(None);
        };
        let key =
            self.llm_key_file.as_deref().map(|file| read_key(file, self.llm_key_header.as_ref()));

        health.declare(DependencyKind::LanguageModel.single());
        Ok(Some(LanguageModel {
            client: http.unrestricted_client()?,
            url: endpoint(url, "/chat/completions").context("invalid --llm-url")?,
            model: self.llm_model.clone().filter(|model| !model.is_empty()),
            key: key.transpose().context("invalid --llm-key-file")?,
            is_restricted: AtomicBool::new(false),
            health: health.clone(),
        }))
    }
}

impl LanguageModel {
    /// Returns the model's answer. A request is repeated after status 429 or 5xx, or a broken connection.
    pub(super) async fn complete(&self, prompt: &Prompt<'_>) -> Result<String, ModelError> {
        let deadline = Instant::now() + TIME_MAX;
        let mut attempts = 0;
        let result = loop {
            let result =
                timeout_at(deadline, Box::pin(self.negotiate(prompt, ANSWER_TOKENS_MAX))).await;
            let result = result.unwrap_or(Err(ModelError::Timeout));
            let delay = result.as_ref().err().and_then(|error| error.retry_delay(attempts));
            attempts += 1;
            match delay.filter(|delay| {
                attempts < ATTEMPTS_MAX
                    && *delay < deadline.saturating_duration_since(Instant::now())
            }) {
                Some(delay) => sleep(delay).await,
                None => break result,
            }
        };

        let dependency = DependencyKind::LanguageModel.single();
        match &result {
            Ok(_) => self.health.record_success(dependency),
            // A content filter or a long dialogue can be the cause.
            Err(error) if error.is_refusal() => {
                self.health.record_partial_failure(dependency, &error.to_string())
            }
            Err(error) => self.health.record_failure(dependency, &error.to_string()),
        }
        result
    }

    /// Asks for the start of a summary, which shows that the service takes the parameters.
    pub(crate) async fn probe(&self) -> Result<(), String> {
        let turn = DialogueTurn { position: 0, is_agent: false, text: "Hello.".to_owned() };
        let prompt = Prompt::new(&Dialogue { turns: vec![turn], ..Dialogue::default() }, &[], "en");
        Box::pin(self.negotiate(&prompt, 1)).await.map(drop).map_err(|error| error.to_string())
    }

    async fn negotiate(&self, prompt: &Prompt<'_>, tokens_max: u32) -> Result<String, ModelError> {
        let body = |has_limits: bool| {
            let schema =
                json!({"name": "summary", "strict": true, "schema": prompt.schema(has_limits)});
            let mut body = json!({"messages": prompt.messages(), "response_format": {"type": "json_schema", "json_schema": schema}});
            if let Some(model) = &self.model {
                body["model"] = json!(model);
            }
            body
        };

        if !self.is_restricted.load(Ordering::Relaxed) {
            let mut usual = body(true);
            usual["temperature"] = json!(0);
            usual["max_tokens"] = json!(tokens_max);
            match self.post(&usual).await {
                Err(error) if error.is_refusal() => {}
                result => return result,
            }
        }
        let mut restricted = body(false);
        restricted["max_completion_tokens"] = json!(REASONING_TOKENS_MAX);
        let answer = self.post(&restricted).await?;
        self.is_restricted.store(true, Ordering::Relaxed);
        Ok(answer)
    }

    async fn post(&self, body: &Value) -> Result<String, ModelError> {
        let mut post = self.client.post(self.url.clone()).json(body);
        if let Some(key) = &self.key {
            post = key.authorize(post);
        }
        let response = traced_http::send(post, &REFUSALS).await.map_err(root_cause)?;
        if !response.status().is_success() {
            return Err(ModelError::Status(
                response.status(),
                retry_after(response.headers(), SystemTime::now()),
            ));
        }

        let body: Value = serde_json::from_slice(&read_body(response).await?).unwrap_or_default();
        let message =
            body["choices"][0]["message"].as_object().ok_or(ModelError::InvalidResponse)?;
        Ok(message.get("content").and_then(Value::as_str).unwrap_or_default().to_owned())
    }
}

impl ModelError {
    fn is_refusal(&self) -> bool {
        matches!(self, Self::Status(status, _) if REFUSALS.contains(&status.as_u16()))
    }

    fn retry_delay(&self, earlier_attempts: u32) -> Option<Duration> {
        let backoff = RETRY_DELAY * (1 << earlier_attempts);
        match self {
            Self::Unreachable(_) => Some(backoff),
            Self::Status(status, delay)
                if *status == StatusCode::TOO_MANY_REQUESTS || status.is_server_error() =>
            {
                Some(delay.unwrap_or(backoff))
            }
            _ => None,
        }
    }
}

impl From<SttError> for ModelError {
    fn from(error: SttError) -> Self {
        match error {
            SttError::Unreachable(cause) => Self::Unreachable(cause),
            _ => Self::InvalidResponse,
        }
    }
}
