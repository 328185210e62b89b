//! Calls an OpenAI-compatible TTS service over HTTP.

use reqwest::{Client, Response};
use serde_json::{Value, json};

use super::{OUTPUT_BYTES_MAX, TtsError};
use crate::{api_key::ApiKey, service_url, traced_http};

/// Maximum number of characters quoted from an error response.
const ERROR_CHARS_MAX: usize = 200;

pub(super) async fn synthesize(
    client: &Client,
    url: &str,
    key: Option<&ApiKey>,
    model: &str,
    voice: &str,
    text: &str,
) -> Result<Vec<u8>, TtsError> {
    let payload =
        json!({ "model": model, "input": text, "voice": voice, "response_format": "wav" });
    let url = service_url::endpoint(url, "/audio/speech")
        .ok_or_else(|| TtsError::Failed("--tts-url is not an HTTP URL".to_owned()))?;
    let mut request = client.post(url).json(&payload);
    if let Some(key) = key {
        request = key.authorize(request);
    }
    let response = traced_http::send(request, &[]).await.map_err(|error| root_cause(&error))?;
    let status = response.status();
    let body = read_all(response).await?;
    if status.is_success() {
        Ok(body)
    } else {
        Err(TtsError::Failed(format!("{status}: {}", error_message(&body))))
    }
}

async fn read_all(mut response: Response) -> Result<Vec<u8>, TtsError> {
    let mut body = Vec::new();
    while let Some(part) = response.chunk().await.map_err(|error| root_cause(&error))? {
        body.extend_from_slice(&part);
        if body.len() > OUTPUT_BYTES_MAX {
            return Err(TtsError::OutputTooLarge);
        }
    }
    Ok(body)
}

/// Extracts the message from an error response, which is `{"error": {"message": "..."}}` or plain
/// text.
fn error_message(body: &[u8]) -> String {
    let json: Option<Value> = serde_json::from_slice(body).ok();
    let message =
        json.as_ref().and_then(|json| json.pointer("/error/message")).and_then(Value::as_str);
    let text = message.map_or_else(|| String::from_utf8_lossy(body), Into::into);
    text.split_whitespace().collect::<Vec<_>>().join(" ").chars().take(ERROR_CHARS_MAX).collect()
}

/// Converts an error to its root cause, such as "connection refused" instead of "error sending
/// request".
fn root_cause(error: &reqwest::Error) -> TtsError {
    let mut reason: &dyn std::error::Error = error;
    while let Some(inner) = reason.source() {
        reason = inner;
    }
    TtsError::Failed(reason.to_string())
}
