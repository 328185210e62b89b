//! Signs and posts one event according to Standard Webhooks, and interprets the response.

use std::time::{Duration, SystemTime};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use history_db::webhook_outbox::EndpointResponse;
use http_body_util::{BodyExt as _, Limited};
use hyper::{Response, body::Incoming};
use proto::v1::WebhookEndpoint;
use ring::hmac;
use tokio::time::timeout;
use url::Url;

use super::{millis, now_ms};
use crate::{
    http_transport::retry_after,
    outbound_http::{HttpError, OutboundHttpClient, OutboundHttpRequest, OutboundRequestContext},
};

/// A response's body is read only so that its connection can be reused. A body that exceeds this
/// size or this time is dropped with the connection.
const BODY_BYTES_MAX: usize = 64 << 10;
const BODY_TIMEOUT: Duration = Duration::from_millis(100);

/// A webhook's URL with its signing keys, its egress rules and its limits.
pub(super) struct SigningEndpoint {
    /// The name of the Webhook document.
    pub(super) name: String,
    client: OutboundHttpClient,
    context: OutboundRequestContext,
    url: Url,
    keys: Vec<hmac::Key>,
    /// The value of the `Authorization` header. No redirect is followed, so only `url` receives it.
    authorization: Option<String>,
    pub(super) timeout: Duration,
    pub(super) concurrency_max: u32,
}

impl SigningEndpoint {
    pub(super) fn new(
        client: OutboundHttpClient,
        endpoint: WebhookEndpoint,
        own_port: Option<u16>,
    ) -> Result<Self, String> {
        let document = endpoint.document.unwrap_or_default();
        let context = OutboundRequestContext::new(endpoint.context.unwrap_or_default(), own_port);
        let secret = context.secrets.get(&document.secret).map_or("", String::as_str);
        let keys = config::signing_keys(secret)
            .map_err(|problem| format!("the secret {} {problem}", document.secret))?;
        Ok(Self {
            name: document.name.clone(),
            client,
            context,
            url: Url::parse(&document.url).map_err(|error| format!("invalid URL: {error}"))?,
            keys: keys.iter().map(|key| hmac::Key::new(hmac::HMAC_SHA256, key)).collect(),
            authorization: endpoint.authorization.map(|value| value.text),
            timeout: Duration::from_secs(document.timeout_seconds.into()),
            concurrency_max: document.concurrency_max,
        })
    }

    /// Makes one attempt to deliver an event. Only the response's status and headers count.
    pub(super) async fn post(&self, id: &str, body: String) -> EndpointResponse {
        let failed = |error| EndpointResponse { error: Some(error), ..EndpointResponse::default() };
        let response = match timeout(self.timeout, Box::pin(self.send(id, body))).await {
            Ok(Ok(response)) => response,
            Ok(Err(error)) => return failed(error.detail),
            Err(_) => {
                let seconds = self.timeout.as_secs();
                return failed(format!("the endpoint did not respond within {seconds} s"));
            }
        };
        let (head, body) = response.into_parts();
        let _ = timeout(BODY_TIMEOUT, Limited::new(body, BODY_BYTES_MAX).collect()).await;
        let advice = match head.status.is_redirection() {
            true => "; redirects are not followed, so set `url` to the final address",
            false => "",
        };
        EndpointResponse {
            status: Some(head.status.as_u16()),
            error: (!head.status.is_success())
                .then(|| format!("the endpoint returned HTTP status {}{advice}", head.status)),
            retry_after_ms: retry_after(&head.headers, SystemTime::now()).map(millis),
        }
    }

    async fn send(&self, id: &str, body: String) -> Result<Response<Incoming>, HttpError> {
        let timestamp = (now_ms() / 1_000).to_string();
        let signature = signatures(&self.keys, id, &timestamp, &body);
        let mut request = OutboundHttpRequest::post_json(self.url.clone(), body)
            .with_header("webhook-id", id)?
            .with_header("webhook-timestamp", &timestamp)?
            .with_header("webhook-signature", &signature)?;
        if let Some(value) = &self.authorization {
            request = request.with_header("authorization", value)?;
        }
        self.client.send_once(&request, &self.context).await
    }
}

/// Returns the value of the `webhook-signature` header, which has one signature for each key.
fn signatures(keys: &[hmac::Key], id: &str, timestamp: &str, body: &str) -> String {
    let content = format!("{id}.{timestamp}.{body}");
    let sign = |key| format!("v1,{}", STANDARD.encode(hmac::sign(key, content.as_bytes())));
    keys.iter().map(sign).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The expected value was computed with the Python package `standardwebhooks`.
    #[test]
    fn signature_matches_the_reference_library() {
        let keys = b"ab".map(|byte| hmac::Key::new(hmac::HMAC_SHA256, &[byte; 24]));
        assert_eq!(
            signatures(&keys, "msg_1", "1700000000", "{\"a\":\"ü\"}"),
            "v1,DWn3W60SBxAGN/jsfAvKR7CHLI0orWo7SUlafFykPks= v1,aYJMOO/H0eSgqlyT6lwKjXiaJmF1RF+yKYXEsI9tA4U="
        );
    }
}
