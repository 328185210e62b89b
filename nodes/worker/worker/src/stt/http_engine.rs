//! Transcribes audio with an OpenAI-compatible service: `POST /v1/audio/transcriptions`. The server
//! of whisper.cpp takes the same form at `/inference`.

use std::{
    sync::atomic::{AtomicBool, Ordering},
    time::{Duration, SystemTime},
};

use anyhow::Context as _;
use reqwest::{Client, Response, StatusCode, header::CONTENT_TYPE};
use speech::{api_key::ApiKey, service_url, traced_http};
use url::Url;

use super::{
    EncodedRequest, LIVE_RETRY_DELAY, RESPONSE_BYTES_MAX, SttError, SttPriority, SttText, response,
};
use crate::http_transport::retry_after;

/// The delay of a background request after a 429 response that has no `Retry-After` header.
const BACKGROUND_RETRY_DELAY: Duration = Duration::from_secs(2);
/// The statuses with which services refuse the format `verbose_json`.
const FORMAT_REFUSALS: [u16; 3] = [400, 422, 501];
/// The default path of whisper.cpp's server.
const WHISPER_CPP_PATH: &str = "/inference";
/// The form fields that keep whisper.cpp from ending a segment within a word, and from running its
/// model a second time to detect the language.
const WHISPER_CPP_FIELDS: [(&str, &str); 2] =
    [("split_on_word", "true"), ("no_language_probabilities", "true")];

pub(super) struct HttpEngine {
    client: Client,
    url: Url,
    /// The configured URL, if it ends in whisper.cpp's path. Other services have a base URL that
    /// ends in the same way, so it is used only after `url` has answered 404.
    whisper_cpp_url: Option<Url>,
    /// True once `whisper_cpp_url` has returned a transcript.
    is_whisper_cpp: AtomicBool,
    model: String,
    key: Option<ApiKey>,
    /// True once the service has refused `verbose_json`, the format with timestamps, and has
    /// accepted `json`.
    refuses_verbose_json: AtomicBool,
}

impl HttpEngine {
    pub(super) fn new(
        client: Client,
        url: &str,
        model: &str,
        key: Option<ApiKey>,
    ) -> anyhow::Result<Self> {
        let configured = Url::parse(url.trim()).ok();
        Ok(Self {
            client,
            url: endpoint(url, "/audio/transcriptions")?,
            whisper_cpp_url: configured.filter(|url| url.path().ends_with(WHISPER_CPP_PATH)),
            is_whisper_cpp: AtomicBool::new(false),
            model: model.to_owned(),
            key,
            refuses_verbose_json: AtomicBool::new(false),
        })
    }

    pub(super) async fn transcribe(&self, request: &EncodedRequest) -> Result<SttText, SttError> {
        let Some(whisper_cpp_url) = &self.whisper_cpp_url else {
            return self.negotiate_format(&self.url, &[], request).await;
        };
        if !self.is_whisper_cpp.load(Ordering::Relaxed) {
            match self.negotiate_format(&self.url, &[], request).await {
                Err(SttError::Status(StatusCode::NOT_FOUND, _)) => {}
                result => return result,
            }
        }
        let text = self.negotiate_format(whisper_cpp_url, &WHISPER_CPP_FIELDS, request).await?;
        self.is_whisper_cpp.store(true, Ordering::Relaxed);
        Ok(text)
    }

    /// Asks for `verbose_json`, and for `json` if the service refuses that.
    async fn negotiate_format(
        &self,
        url: &Url,
        extra_fields: &[(&str, &str)],
        request: &EncodedRequest,
    ) -> Result<SttText, SttError> {
        if !self.refuses_verbose_json.load(Ordering::Relaxed) {
            match self.post(url, extra_fields, request, "verbose_json").await {
                Err(SttError::Status(status, _)) if FORMAT_REFUSALS.contains(&status.as_u16()) => {}
                result => return result,
            }
        }
        let text = self.post(url, extra_fields, request, "json").await?;
        self.refuses_verbose_json.store(true, Ordering::Relaxed);
        Ok(text)
    }

    async fn post(
        &self,
        url: &Url,
        extra_fields: &[(&str, &str)],
        request: &EncodedRequest,
        format: &str,
    ) -> Result<SttText, SttError> {
        let mut fields = vec![
            ("model", self.model.as_str()),
            ("response_format", format),
            ("temperature", "0"),
            ("language", request.language.as_str()),
            ("prompt", request.hints.as_str()),
        ];
        fields.extend_from_slice(extra_fields);
        let (content_type, body) = multipart_form(&fields, &request.wav);
        let mut post = self.client.post(url.clone()).header(CONTENT_TYPE, content_type);
        if let Some(key) = &self.key {
            post = key.authorize(post);
        }
        // The default urgency is 3, and 7 is for background tasks (RFC 9218, section 4.1).
        post = match request.priority {
            SttPriority::Live => post,
            SttPriority::Turn => post.header("priority", "u=5"),
            SttPriority::Background => post.header("priority", "u=7"),
        };
        let expected: &[u16] = if format == "verbose_json" { &FORMAT_REFUSALS } else { &[] };
        let response = traced_http::send(post.body(body), expected).await.map_err(root_cause)?;
        let status = response.status();
        match (status, retry_after(response.headers(), SystemTime::now())) {
            (StatusCode::TOO_MANY_REQUESTS, delay)
            | (StatusCode::SERVICE_UNAVAILABLE, delay @ Some(_)) => {
                Err(SttError::RateLimited(delay.unwrap_or(match request.priority {
                    SttPriority::Live => LIVE_RETRY_DELAY,
                    SttPriority::Turn | SttPriority::Background => BACKGROUND_RETRY_DELAY,
                })))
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
pub(crate) fn endpoint(text: &str, resource: &str) -> anyhow::Result<Url> {
    service_url::endpoint(text, resource).context("expected a URL such as http://127.0.0.1:8178")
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

pub(crate) async fn read_body(mut response: Response) -> Result<Vec<u8>, SttError> {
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
pub(crate) fn root_cause(error: reqwest::Error) -> SttError {
    let error = error.without_url();
    let mut cause: &dyn std::error::Error = &error;
    while let Some(inner) = cause.source() {
        cause = inner;
    }
    SttError::Unreachable(cause.to_string())
}
