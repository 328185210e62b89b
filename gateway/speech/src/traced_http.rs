//! Sends the requests to speech services with an HTTP client span and a `traceparent` header.

use reqwest::{RequestBuilder, Response};
use spans::Span;

/// Sends a request. The `expected` statuses do not fail the span, because the caller handles them.
///
/// # Errors
/// Fails like [`RequestBuilder::send`].
pub async fn send(request: RequestBuilder, expected: &[u16]) -> reqwest::Result<Response> {
    let (client, request) = request.build_split();
    let mut request = request?;
    let span = Span::http_client(request.method(), request.url());
    span.inject(request.headers_mut());

    let result = client.execute(request).await;
    match &result {
        Ok(response) => span.set_http_status(response.status(), expected),
        Err(error) if error.is_timeout() => span.fail_with_cause("timeout", error),
        Err(error) => span.fail_with_cause("unreachable", error),
    }
    result
}
