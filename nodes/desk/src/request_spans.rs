//! Gives each request to the REST API, to the web application's API and to an SMS callback an HTTP
//! server span. The handlers name its route.

use axum::{
    body::Body,
    http::{Method, Request},
};
use telemetry::Span;

use crate::{json_api_proxy, sms_callbacks};

/// A call ID follows this prefix.
const CALL_PATH_PREFIX: &str = "/api/v1/calls/";

/// Starts a request's span. Pages, settings and live updates get none.
pub(crate) fn start(request: &Request<Body>, is_https: bool) -> Span {
    let (method, path) = (request.method(), request.uri().path());
    let is_callback = path.starts_with(sms_callbacks::PATH_PREFIX);
    if !telemetry::is_tracing() || !(is_callback || path.starts_with(json_api_proxy::PATH_PREFIX)) {
        return Span::default();
    }

    // A client may poll a call, and that would fill the call's trace.
    let is_action = !matches!(*method, Method::GET | Method::HEAD);
    let call = call_in(path).filter(|_| is_action);
    let span = Span::http_server(method, request.headers(), call.unwrap_or_default());
    span.set("url.scheme", if is_https { "https" } else { "http" });
    if is_callback {
        span.set_http_route(method, sms_callbacks::PATH_PREFIX, "{tenant}/{provider}");
    }
    span
}

fn call_in(path: &str) -> Option<u64> {
    let id = path.strip_prefix(CALL_PATH_PREFIX)?.split('/').next()?;
    u64::from_str_radix(id, 16).ok()
}
