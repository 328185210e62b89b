//! The gRPC metadata with which a desk and a node implement the REST API's `Idempotency-Key` header,
//! its exports and its specific error codes.

/// Request metadata with the SHA-256 hash of the idempotency key, in hexadecimal.
pub const IDEMPOTENCY_KEY: &str = "cordboard-idempotency-key";
/// Request metadata with the SHA-256 hash of the HTTP request, in hexadecimal.
pub const FINGERPRINT: &str = "cordboard-fingerprint";
/// Request metadata that is present if the request has a `request_id`. Its handler then recognises
/// a repetition by itself.
pub const HAS_REQUEST_ID: &str = "cordboard-has-request-id";
/// Request metadata that is present if the client saves the response as a file. The audit log then
/// records an export. A browser sends it as an HTTP header.
pub const EXPORT: &str = "cordboard-export";
/// Response metadata that is `true` for a stored response and `false` for a new one. It is absent
/// if the node has not used the idempotency key.
pub const REPLAYED: &str = "cordboard-replayed";
/// Metadata of an error with its `code` in the REST API, if the gRPC status does not determine it.
pub const ERROR_CODE: &str = "cordboard-error-code";

/// The error code of a retry whose first request is still running.
pub const REQUEST_IN_PROGRESS: &str = "request_in_progress";
/// The error code of an idempotency key that belongs to another request.
pub const IDEMPOTENCY_KEY_REUSED: &str = "idempotency_key_reused";
/// The error code of a retry whose first request was interrupted and cannot be completed safely.
pub const OUTCOME_UNKNOWN: &str = "outcome_unknown";
/// The error code of a retry whose first response is no longer stored or may not be returned.
pub const RESPONSE_UNAVAILABLE: &str = "response_unavailable";
/// The error code of a false `If-Match` or `If-None-Match` condition.
pub const PRECONDITION_FAILED: &str = "precondition_failed";
