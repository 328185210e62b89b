//! HTTP client and server spans: <https://opentelemetry.io/docs/specs/semconv/http/http-spans/>.
//!
//! A URL's path and query can hold phone numbers, account numbers and keys, so no span has them.

use std::fmt::Display;

use http::{HeaderMap, HeaderValue, Method, StatusCode, Uri};

use crate::{Span, SpanContext, TRACEPARENT, TraceSpanKind, tracer::Tracer};

/// The methods that the conventions know. A client can invent any other.
const KNOWN_METHODS: [&str; 9] =
    ["CONNECT", "DELETE", "GET", "HEAD", "OPTIONS", "PATCH", "POST", "PUT", "TRACE"];

impl Span {
    /// Starts the span of an outgoing request, in a new trace if there is no current span.
    #[must_use]
    pub fn http_client(method: &Method, url: &impl Display) -> Self {
        if Tracer::get().is_none() {
            return Self::default();
        }
        let span = Self::child_or_root(span_name(method), TraceSpanKind::Client);
        span.set_method(method);

        let uri = url.to_string().parse::<Uri>().unwrap_or_default();
        if let (Some(scheme), Some(host)) = (uri.scheme_str(), uri.host()) {
            let default_port = if matches!(scheme, "https" | "wss") { 443 } else { 80 };
            let port = uri.port_u16().unwrap_or(default_port);
            span.set("server.address", host.trim_matches(['[', ']']));
            span.set("server.port", u64::from(port));
            span.set("url.full", format!("{scheme}://{host}:{port}/REDACTED"));
        }
        span
    }

    /// Starts the span of an incoming request, which continues the trace of its `traceparent`.
    /// Without one, the span joins the trace of `call`, or starts a new trace if that is 0.
    #[must_use]
    pub fn http_server(method: &Method, headers: &HeaderMap, call: u64) -> Self {
        let Some(tracer) = Tracer::get() else { return Self::default() };
        let (name, kind) = (span_name(method), TraceSpanKind::Server);

        let header = headers.get(TRACEPARENT).filter(|_| tracer.config.propagates_http);
        let span = match header.and_then(|value| SpanContext::parse(value.to_str().ok()?)) {
            Some(parent) => {
                let span = Self::remote_child(parent, name, kind);
                if call != 0 {
                    span.set("cordboard.call", format!("{call:016x}"));
                    span.link(SpanContext::of_call(call, tracer.config.sampler.samples(call)));
                }
                span
            }
            None => Self::of_call(call, name, kind),
        };
        span.set_method(method);
        span
    }

    /// Adds `traceparent` to an outgoing request, unless its configuration has set one.
    pub fn inject(&self, headers: &mut HeaderMap) {
        if Tracer::get().is_some_and(|tracer| tracer.config.propagates_http)
            && let Some(Ok(value)) = self.traceparent().map(HeaderValue::try_from)
        {
            headers.entry(TRACEPARENT).or_insert(value);
        }
    }

    /// Names a server span after its route, which is the path with placeholders for its values.
    pub fn set_http_route(&self, method: &Method, prefix: &str, template: &str) {
        if self.context().is_some() {
            let route = format!("{prefix}{template}");
            self.update(|span| span.name = format!("{} {route}", span_name(method)));
            self.set("url.path", route.as_str());
            self.set("http.route", route);
        }
    }

    /// Records a response's status. Server errors fail the span. Client errors fail only a client
    /// span. Neither does if it is among the `expected` ones, such as 404 for an unknown customer.
    pub fn set_http_status(&self, status: StatusCode, expected: &[u16]) {
        let mut is_client = false;
        self.update(|span| is_client = span.kind == TraceSpanKind::Client);
        self.set("http.response.status_code", u64::from(status.as_u16()));

        let is_error = status.is_server_error() || (is_client && status.is_client_error());
        if is_error && !expected.contains(&status.as_u16()) {
            self.fail(status.as_str(), status);
        }
    }

    fn set_method(&self, method: &Method) {
        self.set("http.request.method", known_method(method).unwrap_or("_OTHER"));
    }
}

fn known_method(method: &Method) -> Option<&'static str> {
    KNOWN_METHODS.into_iter().find(|known| *known == method.as_str())
}

fn span_name(method: &Method) -> &'static str {
    known_method(method).unwrap_or("HTTP")
}
