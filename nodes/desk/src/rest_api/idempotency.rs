//! Passes the `Idempotency-Key` header to the nodes, which run each request once (ADR 0129).

use std::sync::{
    Arc, OnceLock,
    atomic::{AtomicBool, Ordering::Relaxed},
};

use axum::{
    http::{HeaderValue, Method, header},
    response::Response,
};
use prost_reflect::{DynamicMessage, Value};
use proto::rest_metadata::{FINGERPRINT, HAS_REQUEST_ID, IDEMPOTENCY_KEY, REPLAYED};
use sha2::{Digest as _, Sha256};
use tonic::metadata::{AsciiMetadataValue, MetadataMap};

use super::{http_input::HttpInput, routes::Route};

/// The request header with the client's key.
pub(super) const KEY_HEADER: &str = "idempotency-key";
/// The response header that is `true` for a stored response, and `false` for the first one.
pub(super) const REPLAYED_HEADER: &str = "idempotent-replayed";
/// The response header that says why the key does not protect the request.
pub(super) const IGNORED_HEADER: &str = "idempotency-key-ignored";
/// The request field by which an RPC recognises a repetition itself.
const REQUEST_ID: &str = "request_id";

/// True once a node has used an idempotency key. The cluster version never decreases, so all nodes
/// use them from then on.
static NODES_USE_KEYS: AtomicBool = AtomicBool::new(false);

/// The idempotency key of one request. Clones share what the node has answered.
#[derive(Clone)]
pub(super) enum IdempotencyKey {
    /// The key is not sent to the nodes, for this reason.
    Ignored(&'static str),
    Sent {
        metadata: Vec<(&'static str, AsciiMetadataValue)>,
        is_replay: Arc<OnceLock<bool>>,
    },
}

/// Returns whether a route accepts a key. The other methods are idempotent by definition.
pub(super) fn applies_to(route: &Route) -> bool {
    [Method::POST, Method::PATCH].contains(&route.method)
}

impl IdempotencyKey {
    /// Reads a request's key, and copies it to the RPC's `request_id` if the RPC has an empty one.
    pub(super) fn read(
        route: &Route,
        input: &HttpInput,
        request: &mut DynamicMessage,
    ) -> Option<Self> {
        let value = input.headers.get(KEY_HEADER).filter(|_| applies_to(route))?.as_bytes();
        // The IETF draft puts the key in quotes, and most clients do not.
        let key = value.strip_prefix(b"\"").and_then(|it| it.strip_suffix(b"\"")).unwrap_or(value);
        if key.is_empty() {
            return Some(Self::Ignored("the key is empty"));
        }
        if request.get_field_by_name("dry_run").is_some_and(|it| it.as_bool() == Some(true)) {
            return Some(Self::Ignored("a dry run changes nothing"));
        }

        let key = hex_digest(Sha256::new_with_prefix(key));
        let mut metadata = vec![
            (IDEMPOTENCY_KEY, key.parse().ok()?),
            (FINGERPRINT, fingerprint(route, input).parse().ok()?),
        ];
        if let Some(Value::String(id)) = request.get_field_by_name_mut(REQUEST_ID) {
            if id.is_empty() {
                *id = key;
            }
            metadata.push((HAS_REQUEST_ID, AsciiMetadataValue::from_static("1")));
        }
        Some(Self::Sent { metadata, is_replay: Arc::default() })
    }

    pub(super) fn metadata(&self) -> Vec<(&'static str, AsciiMetadataValue)> {
        match self {
            Self::Ignored(_) => Vec::new(),
            Self::Sent { metadata, .. } => metadata.clone(),
        }
    }

    /// Returns whether the desk may repeat the request on another node if the first does not answer.
    pub(super) fn allows_failover(&self) -> bool {
        matches!(self, Self::Sent { .. }) && NODES_USE_KEYS.load(Relaxed)
    }

    /// Reads the metadata of a node's response or error.
    pub(super) fn note_answer(&self, answer: &MetadataMap) {
        if let (Self::Sent { is_replay, .. }, Some(replayed)) = (self, answer.get(REPLAYED)) {
            NODES_USE_KEYS.store(true, Relaxed);
            is_replay.get_or_init(|| replayed == "true");
        }
    }

    /// Tells the client what has become of the key.
    pub(super) fn add_header(&self, response: &mut Response) {
        let (name, value) = match self {
            Self::Ignored(reason) => (IGNORED_HEADER, *reason),
            Self::Sent { is_replay, .. } => match is_replay.get() {
                Some(true) => (REPLAYED_HEADER, "true"),
                Some(false) => (REPLAYED_HEADER, "false"),
                None if response.status().is_success() => (
                    IGNORED_HEADER,
                    "idempotency keys require cluster version 15; run `cordctl upgrade finish`",
                ),
                None => return,
            },
        };
        response.headers_mut().insert(name, HeaderValue::from_static(value));
    }
}

/// Hashes everything that determines a request's effect. White space in JSON and the order of its
/// keys do not count, because a client may encode the body again for a retry.
fn fingerprint(route: &Route, input: &HttpInput) -> String {
    let json = serde_json::from_slice::<serde_json::Value>(&input.body).map(|it| it.to_string());
    let body = json.as_ref().map_or(input.body.as_slice(), String::as_bytes);
    let mut query: Vec<&str> = input.uri.query().unwrap_or_default().split('&').collect();
    query.sort_unstable();
    let query = query.join("&");
    let conditions = [header::IF_MATCH, header::IF_NONE_MATCH]
        .map(|name| input.headers.get(name).map_or(&[][..], HeaderValue::as_bytes));

    let mut hash = Sha256::new();
    let parts = [route.id.as_bytes(), input.uri.path().as_bytes(), query.as_bytes(), body];
    for part in parts.into_iter().chain(conditions) {
        hash.update((part.len() as u64).to_be_bytes());
        hash.update(part);
    }
    hex_digest(hash)
}

fn hex_digest(hash: Sha256) -> String {
    hash.finalize().iter().map(|byte| format!("{byte:02x}")).collect()
}
