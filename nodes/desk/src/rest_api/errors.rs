//! The error responses of the REST API.

use axum::{
    http::{HeaderValue, Method, StatusCode},
    response::Response,
};
use proto::rest_metadata::{
    ERROR_CODE, IDEMPOTENCY_KEY_REUSED, OUTCOME_UNKNOWN, PRECONDITION_FAILED, REQUEST_IN_PROGRESS,
    RESPONSE_UNAVAILABLE,
};
use serde_json::{Value, json};
use tonic::{Code, Status};

use super::{OPENAPI_PATH, PATH_PREFIX, body_response, http_input::JSON};
use crate::node_client::retry_after_seconds;

/// Each error status with the `code` in its body and its description in the OpenAPI document.
pub(super) const ERROR_KINDS: [(u16, &str, &str); 18] = [
    (400, "invalid_argument", "A parameter or the body is unknown, missing or malformed."),
    (401, "unauthenticated", "The token is missing, invalid, expired or revoked."),
    (403, "permission_denied", "The role or the scopes do not allow this, or `Origin` is wrong."),
    (404, "not_found", "The resource does not exist."),
    (405, "method_not_allowed", "The path does not support this HTTP method."),
    (408, "request_timeout", "The body did not arrive in time."),
    (409, "conflict", "The current state does not allow this, or a feature is not configured."),
    (410, "gone", "The cursor is no longer valid. Start again without it."),
    (
        410,
        RESPONSE_UNAVAILABLE,
        "The request with this `Idempotency-Key` has run, but its response is gone.",
    ),
    (412, PRECONDITION_FAILED, "`If-Match` or `If-None-Match` is false, and nothing was changed."),
    (413, "body_too_large", "The body is too large."),
    (415, "unsupported_media_type", "The `Content-Type` header is missing or not supported."),
    (416, "range_not_satisfiable", "The `Range` header lies outside the file."),
    (422, "invalid_documents", "The configuration is invalid, and nothing was changed."),
    (429, "limit_reached", "A limit was reached. Wait for the seconds in `Retry-After`."),
    (500, "internal", "The result is unknown. Check whether a change was made before you retry."),
    (501, "not_implemented", "The node runs an earlier release that lacks this operation."),
    (503, "unavailable", "The cluster or the history database is temporarily unavailable."),
];

/// The errors whose `code` is not the usual one of their status.
pub(super) const SPECIFIC_ERRORS: [(u16, &str, &str); 3] = [
    (
        409,
        REQUEST_IN_PROGRESS,
        "The request with this `Idempotency-Key` is still running. Retry it.",
    ),
    (
        410,
        OUTCOME_UNKNOWN,
        "The request with this `Idempotency-Key` was interrupted. Check its effect.",
    ),
    (422, IDEMPOTENCY_KEY_REUSED, "This `Idempotency-Key` was used with another URL or body."),
];

const CHALLENGE: &str = r#"Bearer realm="cordboard""#;

/// A request's failure.
#[derive(Debug)]
pub(super) struct ApiError {
    pub(super) status: StatusCode,
    /// Replaces the usual `code` of the status.
    code: Option<&'static str>,
    pub(super) message: String,
    /// The errors in configuration documents.
    details: Vec<Value>,
    header: Option<(&'static str, String)>,
}

impl ApiError {
    pub(super) fn new(status: StatusCode, message: impl Into<String>) -> Self {
        Self { status, code: None, message: message.into(), details: Vec::new(), header: None }
    }

    pub(super) fn invalid(message: impl Into<String>) -> Self {
        Self::new(StatusCode::BAD_REQUEST, message)
    }

    pub(super) fn internal(message: impl Into<String>) -> Self {
        Self::new(StatusCode::INTERNAL_SERVER_ERROR, message)
    }

    pub(super) fn missing_token() -> Self {
        let message = "the request has no token; create one with `cordctl token create` and send \
                       it as `Authorization: Bearer TOKEN`";
        Self::new(StatusCode::UNAUTHORIZED, message).with_header("www-authenticate", CHALLENGE)
    }

    pub(super) fn no_such_path() -> Self {
        let message = format!("there is no such path; {PATH_PREFIX}{OPENAPI_PATH} lists them all");
        Self::new(StatusCode::NOT_FOUND, message)
    }

    pub(super) fn no_such_resource() -> Self {
        Self::new(StatusCode::NOT_FOUND, "there is no resource with this name or ID")
    }

    pub(super) fn method_not_allowed(method: &Method, allowed: &[&Method]) -> Self {
        let mut names: Vec<&str> = allowed.iter().map(|method| method.as_str()).collect();
        if names.contains(&"GET") {
            names.push("HEAD");
        }
        names.sort_unstable();
        let names = names.join(", ");
        let message = format!("this path does not support {method} (allowed: {names})");
        Self::new(StatusCode::METHOD_NOT_ALLOWED, message).with_header("allow", names)
    }

    pub(super) fn range_not_satisfiable(size_bytes: u64) -> Self {
        let message = format!("the range lies outside the file, which has {size_bytes} bytes");
        Self::new(StatusCode::RANGE_NOT_SATISFIABLE, message)
            .with_header("content-range", format!("bytes */{size_bytes}"))
    }

    pub(super) fn with_details(self, details: Vec<Value>) -> Self {
        Self { details, ..self }
    }

    fn with_header(self, name: &'static str, value: impl Into<String>) -> Self {
        Self { header: Some((name, value.into())), ..self }
    }

    pub(super) fn into_response(self) -> Response {
        let kind = ERROR_KINDS.iter().find(|(status, ..)| *status == self.status.as_u16());
        let code = self.code.or(kind.map(|(_, code, _)| *code)).unwrap_or("internal");
        let body = json!({ "code": code, "message": self.message, "details": self.details });
        let mut response = body_response(JSON, body.to_string());
        *response.status_mut() = self.status;
        if let Some((name, value)) = self.header
            && let Ok(value) = HeaderValue::try_from(value)
        {
            response.headers_mut().insert(name, value);
        }
        response
    }
}

impl From<Status> for ApiError {
    fn from(status: Status) -> Self {
        let error = |code| Self::new(code, status.message());
        let retry_later =
            |code| error(code).with_header("retry-after", retry_after_seconds(&status).to_string());
        if let Some(wanted) = status.metadata().get(ERROR_CODE)
            && let Some((http, code, _)) =
                SPECIFIC_ERRORS.iter().chain(&ERROR_KINDS).find(|(_, code, _)| wanted == *code)
            && let Ok(http) = StatusCode::from_u16(*http)
        {
            let error = if *code == REQUEST_IN_PROGRESS { retry_later(http) } else { error(http) };
            return Self { code: Some(*code), ..error };
        }
        match status.code() {
            Code::OutOfRange if status.metadata().contains_key(api_types::GONE_METADATA) => {
                error(StatusCode::GONE)
            }
            Code::InvalidArgument | Code::OutOfRange => error(StatusCode::BAD_REQUEST),
            Code::Unauthenticated => error(StatusCode::UNAUTHORIZED)
                .with_header("www-authenticate", format!(r#"{CHALLENGE}, error="invalid_token""#)),
            Code::PermissionDenied => error(StatusCode::FORBIDDEN),
            Code::NotFound => error(StatusCode::NOT_FOUND),
            Code::FailedPrecondition | Code::AlreadyExists => error(StatusCode::CONFLICT),
            Code::ResourceExhausted => retry_later(StatusCode::TOO_MANY_REQUESTS),
            Code::Unimplemented => Self::new(
                StatusCode::NOT_IMPLEMENTED,
                "the node does not support this operation; upgrade every node",
            ),
            Code::Unavailable | Code::DeadlineExceeded | Code::Aborted | Code::Cancelled => {
                retry_later(StatusCode::SERVICE_UNAVAILABLE)
            }
            Code::Ok | Code::Unknown | Code::Internal | Code::DataLoss => {
                error(StatusCode::INTERNAL_SERVER_ERROR)
            }
        }
    }
}

impl From<prost::DecodeError> for ApiError {
    fn from(error: prost::DecodeError) -> Self {
        Self::internal(format!("cannot decode the node's response: {error}"))
    }
}
