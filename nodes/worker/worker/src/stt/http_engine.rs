//! Transcribes audio with an OpenAI-compatible service: `POST /v1/audio/transcriptions`.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::{Duration, SystemTime},
};

use anyhow::Context as _;
use reqwest::{Client, Response, StatusCode, header::CONTENT_TYPE};
use speech::traced_http;
use url::Url;

use super::{EncodedRequest, RESPONSE_BYTES_MAX, SttError, SttPriority, SttText, response};
use crate::http_transport::retry_after;

/// The delay after a 429 response that has no `Retry-After` header.
const DEFAULT_RETRY_DELAY: Duration = Duration::from_secs(2);
/// The statuses with which services refuse the format `verbose_json`.
const FORMAT_REFUSALS: [u16; 3] = [400, 422, 501];

pub(super) struct HttpEngine {
    client: Client,
    url: Url,
    model: String,
    key: Option<String>,
    /// True once the service has refused `verbose_json`, the format with timestamps, and has
    /// accepted `json`.
    refuses_verbose_json: AtomicBool,
}

impl HttpEngine {
    pub(super) fn new(
        client: Client,
        url: &str,
        model: &str,
        key: Option<String>,
    ) -> anyhow::Result<Self> {
        let (url, model) = (endpoint(url, "/audio/transcriptions")?, model.to_owned());
        Ok(Self { client, url, model, key, refuses_verbose_json: AtomicBool::new(false) })
    }

    pub(super) async fn transcribe(&self, request: &EncodedRequest) -> Result<SttText, SttError> {
        if !self.refuses_verbose_json.load(Ordering::Relaxed) {
            match self.post(request, "verbose_json").await {
                Err(SttError::Status(status, _)) if FORMAT_REFUSALS.contains(&status.as_u16()) => {}
                result => return result,
            }
        }
        let text = self.post(request, "json").await?;
        self.refuses_verbose_json.store(true, Ordering::Relaxed);
        Ok(text)
    }

    async fn post(&self, request: &EncodedRequest, format: &str) -> Result<SttText, SttError> {
        let fields = [
            ("model", self.model.as_str()),
            ("response_format", format),
            ("temperature", "0"),
            ("language", request.language.as_str()),
            ("prompt", request.hints.as_str()),
        ];
        let (content_type, body) = multipart_form(&fields, &request.wav);
        let mut post = self.client.post(self.url.clone()).header(CONTENT_TYPE, content_type);
        if let Some(key) = &self.key {
            post = post.bearer_auth(key);
        }
        if request.priority == SttPriority::Background {
            // The lowest urgency, which is for background tasks (RFC 9218, section 4.1).
            post = post.header("priority", "u=7");
        }
        let expected: &[u16] = if format == "verbose_json" { &FORMAT_REFUSALS } else { &[] };
        let response = traced_http::send(post.body(body), expected).await.map_err(root_cause)?;
        let status = response.status();
        match (status, retry_after(response.headers(), SystemTime::now())) {
            (StatusCode::TOO_MANY_REQUESTS, delay)
            | (StatusCode::SERVICE_UNAVAILABLE, delay @ Some(_)) => {
                Err(SttError::RateLimited(delay.unwrap_or(DEFAULT_RETRY_DELAY)))
            }
            _ if status.is_success() => {
                response::parse_json(&read_body(response).await?, request.duration_ms)
            }
            _ => {
                let body = read_body(response).await.unwrap_or_default();
                Err(SttError::Status(status, response::error_message(&body)))
            }
        }
    }
}

/// Completes a base URL. The error does not quote the URL, because it may contain a password.
pub(super) fn endpoint(text: &str, resource: &str) -> anyhow::Result<Url> {
    let url = Url::parse(text.trim()).ok().filter(|url| matches!(url.scheme(), "http" | "https"));
    let mut url = url.context("expected a URL such as http://127.0.0.1:8178")?;
    let path = url.path().trim_end_matches('/');
    let path = if path.ends_with(resource) {
        path.to_owned()
    } else {
        format!("{}/v1{resource}", path.strip_suffix("/v1").unwrap_or(path))
    };
    url.set_path(&path);
    Ok(url)
}

/// Returns the content type and the body of a form (RFC 7578). Empty fields are left out.
fn multipart_form(fields: &[(&str, &str)], wav: &[u8]) -> (String, Vec<u8>) {
    // The audio cannot contain its own hash, and the fields contain no line breaks.
    let boundary = audio::audio_hash(wav);
    let header = |name| format!("--{boundary}\r\nContent-Disposition: form-data; name=\"{name}\"");
    let mut body = Vec::new();
    for (name, value) in fields.iter().filter(|(_, value)| !value.is_empty()) {
        body.extend(format!("{}\r\n\r\n{value}\r\n", header(*name)).bytes());
    }
    body.extend(header("file").bytes());
    body.extend(b"; filename=\"audio.wav\"\r\nContent-Type: audio/wav\r\n\r\n");
    body.extend(wav);
    body.extend(format!("\r\n--{boundary}--\r\n").bytes());
    (format!("multipart/form-data; boundary={boundary}"), body)
}

pub(super) async fn read_body(mut response: Response) -> Result<Vec<u8>, SttError> {
    let mut body = Vec::new();
    while let Some(chunk) = response.chunk().await.map_err(root_cause)? {
        if body.len() + chunk.len() > RESPONSE_BYTES_MAX {
            return Err(SttError::ResponseTooLarge);
        }
        body.extend_from_slice(&chunk);
    }
    Ok(body)
}

/// Reports the innermost error, such as "connection refused".
pub(super) fn root_cause(error: reqwest::Error) -> SttError {
    let error = error.without_url();
    let mut cause: &dyn std::error::Error = &error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    SttError::Unreachable(cause.to_string())
}
