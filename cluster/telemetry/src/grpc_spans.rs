//! gRPC client and server spans: <https://opentelemetry.io/docs/specs/semconv/rpc/grpc/>.
//!
//! A status's message can quote what a user typed, so a span has only the code.

use spans::{Span, SpanContext, TRACEPARENT, TraceSpanKind};
use tonic::{Code, Status, codegen::http::Uri, metadata::MetadataMap};

/// The names of the status codes, by number.
const CODE_NAMES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];
/// The codes that fail a server's span. The others are the client's fault.
const SERVER_ERRORS: [Code; 6] = [
    Code::Unknown,
    Code::DeadlineExceeded,
    Code::Unimplemented,
    Code::Internal,
    Code::Unavailable,
    Code::DataLoss,
];

/// Starts the span of an outgoing RPC below the current span, and adds its `traceparent` to the
/// request's metadata. `method` is `PACKAGE.SERVICE/METHOD`, and `endpoint` is the server's
/// `HOST:PORT` or URL, if it is known.
#[must_use]
pub fn start_rpc_client(method: &str, endpoint: &str, metadata: &mut MetadataMap) -> Span {
    let span = Span::child(method, TraceSpanKind::Client);
    let Some(Ok(traceparent)) = span.traceparent().map(|text| text.parse()) else { return span };
    metadata.insert(TRACEPARENT, traceparent);

    set_method(&span, method);
    let uri = endpoint.parse::<Uri>().unwrap_or_default();
    span.set("server.address", uri.host().unwrap_or_default());
    if let Some(port) = uri.port_u16() {
        span.set("server.port", u64::from(port));
    }
    span
}

/// Records the result of an outgoing RPC.
pub fn set_rpc_result<T>(span: &Span, result: &Result<T, Status>) {
    let code = result.as_ref().map_or_else(Status::code, |_| Code::Ok);
    set_code(span, code, code != Code::Ok);
}

/// Starts the span of an incoming RPC. `method` is `None` if the server does not know it.
#[must_use]
pub fn start_rpc_server(parent: SpanContext, method: Option<&str>) -> Span {
    let span = Span::remote_child(parent, method.unwrap_or("grpc"), TraceSpanKind::Server);
    set_method(&span, method.unwrap_or("_OTHER"));
    span
}

/// Records the status with which the server answers an incoming RPC.
pub fn set_rpc_response(span: &Span, code: Code) {
    set_code(span, code, SERVER_ERRORS.contains(&code));
}

fn set_method(span: &Span, method: &str) {
    span.set("rpc.system.name", "grpc");
    span.set("rpc.method", method);
}

fn set_code(span: &Span, code: Code, is_error: bool) {
    let name = CODE_NAMES.get(code as usize).copied().unwrap_or("UNKNOWN");
    span.set("rpc.response.status_code", name);
    if is_error {
        span.fail(name, code.description());
    }
}
