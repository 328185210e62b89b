//! The requests of the `Conversations` service that the usual limits do not fit: long polls, and
//! messages with attachments. Each has slots of its own, so that neither delays other requests.
//! Imports of forecast history and shifts share the slots and the size limit of attachments.

use std::{net::IpAddr, sync::Arc, time::Duration};

use axum::{
    body::{Body, HttpBody as _},
    http::uri::PathAndQuery,
};
use bytes::Bytes;
use prost_reflect::MethodDescriptor;
use tokio::{
    sync::{OwnedSemaphorePermit, Semaphore},
    time::timeout,
};
use tonic::{Status, metadata::AsciiMetadataValue};

use crate::{
    WebServerState,
    client_limits::{BODY_TIMEOUT, ClientLimitKind, LARGE_BODY_TIMEOUT, REQUEST_BYTES_MAX},
    node_client::GrpcRequest,
};

/// The paths of the requests that spend most of their time waiting.
pub(crate) const LONG_POLL_PATHS: [&str; 3] = [
    "/api/Conversations/WaitForMessages",
    "/api/Assist/GetLiveTranscript",
    "/api/Assist/SuggestSummary",
];
/// A node answers a long poll after 25 seconds. The rest allows for a failover.
pub(crate) const LONG_POLL_TIMEOUT: Duration = Duration::from_secs(35);
/// Maximum number of agents' and supervisors' long polls.
const LONG_POLLS_MAX: usize = 20_000;
/// The methods whose requests may have attachments, or the rows of a whole file.
const UPLOAD_METHODS: [&str; 5] = [
    "ImportForecastHistory",
    "ImportShifts",
    "PostInboxMessage",
    "SendConversationMessage",
    "StartConversation",
];
/// Maximum size of such a request. It holds 10 MiB of files in Base64.
const UPLOAD_BYTES_MAX: usize = 15 << 20;
/// Maximum number of such requests that are being read or stored. Further ones wait.
const UPLOADS_MAX: usize = 8;

/// The slots for long polls and for messages with attachments.
pub(crate) struct ConversationSlots {
    long_polls: Arc<Semaphore>,
    uploads: Arc<Semaphore>,
}

/// How long a request's body may take and how large it may be.
pub(crate) struct BodyLimit {
    pub(crate) time_max: Duration,
    pub(crate) bytes_max: usize,
    /// Reserves the memory for a large body.
    _slot: Option<OwnedSemaphorePermit>,
}

impl BodyLimit {
    pub(crate) const USUAL: Self =
        Self { time_max: BODY_TIMEOUT, bytes_max: REQUEST_BYTES_MAX, _slot: None };
}

impl Default for ConversationSlots {
    fn default() -> Self {
        Self {
            long_polls: Arc::new(Semaphore::new(LONG_POLLS_MAX)),
            uploads: Arc::new(Semaphore::new(UPLOADS_MAX)),
        }
    }
}

impl ConversationSlots {
    /// Acquires a slot for a long poll. Hold the permit until the request ends.
    pub(crate) fn acquire_long_poll(&self) -> Result<OwnedSemaphorePermit, ClientLimitKind> {
        Arc::clone(&self.long_polls).try_acquire_owned().map_err(|_| ClientLimitKind::Requests)
    }
}

/// Returns the limit for a request's body. Hold it until the request ends. A node must accept the
/// token before a large body gets a slot, so that nobody else can occupy the few slots.
pub(crate) async fn body_limit(
    desk: &WebServerState,
    method: &MethodDescriptor,
    is_large: bool,
    session: Option<AsciiMetadataValue>,
    address: IpAddr,
) -> Result<BodyLimit, Status> {
    if !is_large || !UPLOAD_METHODS.contains(&method.name()) {
        return Ok(BodyLimit::USUAL);
    }
    let probe = GrpcRequest {
        path: PathAndQuery::from_static("/cordboard.v1.Desk/GetSession"),
        message: Bytes::new(),
        is_mutating: false,
        session,
        browser: Some(address),
        metadata: Vec::new(),
    };
    Box::pin(desk.nodes.send(&probe)).await?.into_single_message().await?;

    let slot = Arc::clone(&desk.conversations.uploads).acquire_owned();
    let slot = timeout(BODY_TIMEOUT, slot).await.ok().and_then(Result::ok);
    let slot = slot.ok_or_else(|| desk.too_many_requests(ClientLimitKind::Requests))?;
    Ok(BodyLimit { time_max: LARGE_BODY_TIMEOUT, bytes_max: UPLOAD_BYTES_MAX, _slot: Some(slot) })
}

/// Returns whether a body is larger than the usual limit, or does not declare its size.
pub(crate) fn may_be_large(body: &Body) -> bool {
    body.size_hint().upper().is_none_or(|bytes| bytes > REQUEST_BYTES_MAX as u64)
}
