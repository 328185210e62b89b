//! Forwards gRPC requests to the cluster as raw bytes, failing over between nodes.

use std::{
    error::Error as _,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher},
    net::IpAddr,
    sync::atomic::{AtomicUsize, Ordering::Relaxed},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use axum::http::uri::PathAndQuery;
use bytes::Bytes;
use futures::{Stream, stream};
use mtls::{BROWSER_ADDRESS_HEADER, ClusterTls, ExpectedServerIdentity, SESSION_HEADER};
use proto::codec::WireCodec;
use tokio::time::{Instant, timeout};
use tonic::{
    Code, ConnectError, Request, Status, Streaming,
    client::Grpc,
    codec::BufferSettings,
    metadata::{AsciiMetadataValue, MetadataMap},
    transport::{Channel, Endpoint},
};

use crate::client_limits::REQUEST_WINDOW;

/// Maximum wait for the first response message, across all nodes.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum wait for one node to open a bidirectional stream.
const DUPLEX_TIMEOUT: Duration = Duration::from_secs(3);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(1);
/// Interval and timeout of HTTP/2 keep-alive pings.
const KEEP_ALIVE: Duration = Duration::from_secs(5);
/// Maximum size of a gRPC response or live update from a node, which may describe every agent and
/// queue of a contact centre.
const RESPONSE_BYTES_MAX: usize = 64 << 20;
/// Size of the HTTP/2 flow-control window for a connection to a node. The update streams of many
/// browsers share this window, so it is large enough that one slow browser does not block the
/// others.
const WINDOW_BYTES: u32 = 16 << 20;
/// Size of the gRPC encoding and decoding buffers, kept small because every client of
/// `WatchDesk` has its own stream.
const BUFFER_BYTES: usize = 512;

/// gRPC connections to the nodes of one cluster.
pub(crate) struct NodeConnectionPool {
    all: Vec<NodeChannels>,
    /// Index of the node that responded last, which is tried first.
    preferred: AtomicUsize,
    /// Round-robin counter that spreads update streams across the nodes.
    next_stream: AtomicUsize,
}

struct NodeChannels {
    requests: Channel,
    /// A separate gRPC connection for the streams of live updates to browsers, so that they never
    /// wait behind a large response.
    streams: Channel,
}

/// How long a request may take on all nodes together.
#[derive(Clone, Copy)]
enum TimeLimit {
    /// Each node gets an equal share of [`RESPONSE_TIMEOUT`], so that a hung node cannot use it all.
    Quick,
    /// A node may use all the time until this deadline, for example to compute a report.
    Slow(Instant),
}

/// An encoded gRPC request and its metadata.
pub(crate) struct GrpcRequest {
    /// The method's path, `/cordboard.v1.SERVICE/METHOD`.
    pub(crate) path: PathAndQuery,
    pub(crate) message: Bytes,
    /// True if the request changes state and must not be retried once a node may have applied it.
    pub(crate) is_mutating: bool,
    pub(crate) session: Option<AsciiMetadataValue>,
    /// The IP address of the user's browser.
    pub(crate) browser: Option<IpAddr>,
    /// Further metadata, such as an idempotency key.
    pub(crate) metadata: Vec<(&'static str, AsciiMetadataValue)>,
}

/// Returns the metadata with which the audit log records a request as an export.
pub(crate) fn export_mark(
    is_export: bool,
) -> impl Iterator<Item = (&'static str, AsciiMetadataValue)> {
    is_export
        .then(|| (proto::rest_metadata::EXPORT, AsciiMetadataValue::from_static("1")))
        .into_iter()
}

impl GrpcRequest {
    /// Returns the path of the method to call. A node of an earlier release would ignore the scopes
    /// of a new API token and create it with its whole role, but it refuses `CreateScopedToken`.
    fn path_to_send(&self) -> PathAndQuery {
        let has_scopes = || {
            let request = <proto::v1::CreateTokenRequest as prost::Message>::decode(&*self.message);
            request.is_ok_and(|request| !request.scopes.is_empty())
        };
        if self.path.path() == "/cordboard.v1.Tokens/CreateToken" && has_scopes() {
            return PathAndQuery::from_static("/cordboard.v1.Tokens/CreateScopedToken");
        }
        self.path.clone()
    }
}

/// A node's gRPC response. Its first message has already been read, so that an error status is
/// detected before anything is sent to the browser.
pub(crate) struct GrpcResponse {
    pub(crate) metadata: MetadataMap,
    pub(crate) first: Option<Bytes>,
    pub(crate) rest: Streaming<Bytes>,
}

impl GrpcResponse {
    /// Returns the response of a unary RPC.
    pub(crate) async fn into_single_message(mut self) -> Result<Bytes, Status> {
        let message =
            self.first.ok_or_else(|| Status::internal("the node returned an empty response"))?;
        // Read the end of the response stream, so that the node does not treat the request as
        // cancelled.
        let _ = self.rest.message().await;
        Ok(message)
    }
}

impl NodeConnectionPool {
    /// Creates the channels, which connect lazily.
    pub(crate) fn new(endpoints: &[String], trust: &ClusterTls) -> anyhow::Result<Self> {
        ensure!(!endpoints.is_empty(), "no nodes are configured; set --nodes");
        let all = endpoints.iter().map(|address| {
            let endpoint = Endpoint::from_shared(format!("http://{address}"))
                .with_context(|| {
                    format!("invalid node address {address:?} in --nodes; expected HOST:PORT")
                })?
                .connect_timeout(CONNECT_TIMEOUT)
                .initial_connection_window_size(WINDOW_BYTES)
                .http2_keep_alive_interval(KEEP_ALIVE)
                .keep_alive_timeout(KEEP_ALIVE);
            let channel = || trust.connect_lazily(&endpoint, ExpectedServerIdentity::AnyNode);
            Ok(NodeChannels { requests: channel(), streams: channel() })
        });
        let all = all.collect::<anyhow::Result<_>>()?;
        Ok(Self { all, preferred: AtomicUsize::new(0), next_stream: AtomicUsize::new(0) })
    }

    /// Sends a gRPC request to the node that responded last, and fails over to the other nodes if
    /// the error is retryable.
    pub(crate) async fn send(&self, grpc_request: &GrpcRequest) -> Result<GrpcResponse, Status> {
        self.send_to_preferred(grpc_request, TimeLimit::Quick).await
    }

    /// Like `send`, but lets the request take as long as `limit`, if it is set.
    pub(crate) async fn send_within(
        &self,
        grpc_request: &GrpcRequest,
        limit: Option<Duration>,
    ) -> Result<GrpcResponse, Status> {
        let Some(limit) = limit else { return self.send(grpc_request).await };
        let deadline = Instant::now() + limit;

        // A hung node would use all the time. If no node answers, the request reports the reason.
        if self.all.len() > 1 {
            let _ = Box::pin(self.probe()).await;
        }
        self.send_to_preferred(grpc_request, TimeLimit::Slow(deadline)).await
    }

    async fn send_to_preferred(
        &self,
        grpc_request: &GrpcRequest,
        limit: TimeLimit,
    ) -> Result<GrpcResponse, Status> {
        let (index, response) = self
            .try_nodes(self.preferred.load(Relaxed), |node| &node.requests, grpc_request, limit)
            .await?;
        self.preferred.store(index, Relaxed);
        Ok(response)
    }

    /// Like `send`, but for a request that may take as long as `limit`, such as a long poll. It uses
    /// the connection for streams, whose pings detect a hung node.
    pub(crate) async fn long_poll(
        &self,
        grpc_request: &GrpcRequest,
        limit: Duration,
    ) -> Result<GrpcResponse, Status> {
        let (first, limit) =
            (self.preferred.load(Relaxed), TimeLimit::Slow(Instant::now() + limit));
        let sent = self.try_nodes(first, |node| &node.streams, grpc_request, limit);
        sent.await.map(|(_, response)| response)
    }

    /// Like `send`, but begins with a node that depends only on `key`. Desk servers with the same
    /// list of nodes choose the same one.
    pub(crate) async fn send_by_key(
        &self,
        grpc_request: &GrpcRequest,
        key: &str,
    ) -> Result<GrpcResponse, Status> {
        let hash = BuildHasherDefault::<DefaultHasher>::default().hash_one(key);
        let first = usize::try_from(hash >> 32).unwrap_or_default();
        let sent = self.try_nodes(first, |node| &node.requests, grpc_request, TimeLimit::Quick);
        sent.await.map(|(_, response)| response)
    }

    /// Checks that some node is reachable, and remembers that node so that later requests try it
    /// first.
    pub(crate) async fn probe(&self) -> Result<(), Status> {
        let path = PathAndQuery::from_static("/grpc.health.v1.Health/Check");
        let grpc_request = GrpcRequest {
            path,
            message: Bytes::new(),
            is_mutating: false,
            session: None,
            browser: None,
            metadata: Vec::new(),
        };
        self.send(&grpc_request).await.map(drop)
    }

    /// Sends a client-streaming gRPC request to one reachable node, with `messages` as its body.
    /// There is no failover, because the stream can be read only once.
    pub(crate) async fn send_stream(
        &self,
        grpc_request: &GrpcRequest,
        messages: impl Stream<Item = Bytes> + Send + 'static,
    ) -> Result<GrpcResponse, Status> {
        self.probe().await?;
        send(self.all[self.preferred.load(Relaxed)].requests.clone(), grpc_request, messages).await
    }

    /// Opens a long-lived gRPC stream of live updates for a browser. The node is chosen round-robin
    /// to spread the load, and the other nodes are tried if it is unavailable.
    pub(crate) async fn watch(&self, grpc_request: &GrpcRequest) -> Result<GrpcResponse, Status> {
        let turn = self.next_stream.fetch_add(1, Relaxed);
        let opened = self.try_nodes(turn, |node| &node.streams, grpc_request, TimeLimit::Quick);
        opened.await.map(|(_, response)| response)
    }

    /// Returns the number of configured nodes.
    pub(crate) const fn node_count(&self) -> usize {
        self.all.len()
    }

    /// Opens a bidirectional stream of live data to one node. `turn` chooses the node.
    pub(crate) async fn open_duplex(
        &self,
        turn: usize,
        path: &'static str,
        messages: impl Stream<Item = Bytes> + Send + 'static,
    ) -> Result<GrpcResponse, Status> {
        let grpc_request = GrpcRequest {
            path: PathAndQuery::from_static(path),
            message: Bytes::new(),
            is_mutating: false,
            session: None,
            browser: None,
            metadata: Vec::new(),
        };
        let channel = self.all[turn % self.all.len()].streams.clone();
        let opened =
            timeout(DUPLEX_TIMEOUT, Box::pin(send(channel, &grpc_request, messages))).await;
        opened.unwrap_or_else(|_| Err(Status::unavailable("the request to the node timed out")))
    }

    /// Sends the request to each node in turn, starting at index `from`, and returns the first
    /// successful response with that node's index.
    async fn try_nodes(
        &self,
        from: usize,
        channel: fn(&NodeChannels) -> &Channel,
        grpc_request: &GrpcRequest,
        limit: TimeLimit,
    ) -> Result<(usize, GrpcResponse), Status> {
        let (deadline, is_slow) = match limit {
            TimeLimit::Quick => (Instant::now() + RESPONSE_TIMEOUT, false),
            TimeLimit::Slow(deadline) => (deadline, true),
        };
        let mut last_error = Status::unavailable(
            "no node is reachable; check that the nodes in --nodes are running",
        );
        // What a node answers, for example that the database is down, says more than the failure to
        // reach another one.
        let mut last_answer = None;

        let count = self.all.len();
        for step in 0..count {
            let index = from.wrapping_add(step) % count;
            let remaining = deadline.saturating_duration_since(Instant::now());
            let shares = if is_slow { 1 } else { count - step };
            let share = remaining / u32::try_from(shares).unwrap_or(1);
            let attempt = Box::pin(send_reconnecting(channel(&self.all[index]), grpc_request));
            match timeout(share, attempt).await {
                Ok(Ok(response)) => return Ok((index, response)),
                Ok(Err(status)) if grpc_request.is_mutating && may_have_been_applied(&status) => {
                    return Err(unknown_outcome());
                }
                // All nodes use the same database, so another would only repeat the slow query.
                Ok(Err(status)) if is_slow && status.code() == Code::DeadlineExceeded => {
                    return Err(status);
                }
                Ok(Err(status)) if !is_retryable(status.code()) => return Err(status),
                Ok(Err(status)) if status.source().is_none() => last_answer = Some(status),
                Ok(Err(status)) => last_error = status,
                Err(_) if grpc_request.is_mutating => {
                    // The client's next attempt must not go to the same hung node.
                    let next = (index + 1) % count;
                    let _ = self.preferred.compare_exchange(index, next, Relaxed, Relaxed);
                    return Err(unknown_outcome());
                }
                Err(_) => last_error = Status::unavailable("the request to the node timed out"),
            }
            if Instant::now() >= deadline {
                break;
            }
        }
        Err(last_answer.unwrap_or(last_error))
    }
}

/// Sends a request to one node, and repeats a read once if the connection broke. A healthy node
/// closes the connection of a desk that was too busy to answer its ping.
async fn send_reconnecting(
    channel: &Channel,
    grpc_request: &GrpcRequest,
) -> Result<GrpcResponse, Status> {
    let attempt = || {
        let message = stream::iter([grpc_request.message.clone()]);
        Box::pin(send(channel.clone(), grpc_request, message))
    };
    match attempt().await {
        Err(status) if !grpc_request.is_mutating && may_have_been_applied(&status) => {
            attempt().await
        }
        result => result,
    }
}

fn unknown_outcome() -> Status {
    Status::unknown(
        "the node did not respond; check whether the change was applied before you retry",
    )
}

/// Returns true if the request may have reached a node but its outcome is unknown.
fn may_have_been_applied(status: &Status) -> bool {
    let source = status.source();
    let mut causes = std::iter::successors(source, |&cause| cause.source());
    source.is_some() && !causes.any(|cause| cause.is::<ConnectError>())
}

/// Returns true if the method's `idempotency_level` option says that a repetition changes nothing.
pub(crate) fn is_idempotent(method: &prost_reflect::MethodDescriptor) -> bool {
    method.options().has_field_by_name("idempotency_level")
}

/// Returns true if a request that failed with this gRPC status code should be retried on another
/// node.
pub(crate) fn is_retryable(code: Code) -> bool {
    matches!(
        code,
        Code::Unavailable
            | Code::Unknown
            | Code::Cancelled
            | Code::DeadlineExceeded
            | Code::Aborted
    )
}

/// Returns how long a client should wait before it repeats a request that failed with `status`.
pub(crate) fn retry_after_seconds(status: &Status) -> u64 {
    let given = status.metadata().get("retry-after").and_then(|it| it.to_str().ok()?.parse().ok());
    let is_limit = status.code() == Code::ResourceExhausted;
    given.unwrap_or(if is_limit { REQUEST_WINDOW.as_secs() } else { 1 })
}

/// Sends a gRPC request to one node and reads the first response message. Every method is called as
/// a streaming RPC, because a unary RPC is the same on the wire as a stream of one message.
async fn send(
    channel: Channel,
    grpc_request: &GrpcRequest,
    messages: impl Stream<Item = Bytes> + Send + 'static,
) -> Result<GrpcResponse, Status> {
    let mut request = Request::new(messages);
    if let Some(session) = &grpc_request.session {
        request.metadata_mut().insert(SESSION_HEADER, session.clone());
    }
    if let Some(address) = grpc_request.browser.and_then(|address| address.to_string().parse().ok())
    {
        request.metadata_mut().insert(BROWSER_ADDRESS_HEADER, address);
    }
    for (name, value) in &grpc_request.metadata {
        request.metadata_mut().insert(*name, value.clone());
    }
    let path = grpc_request.path_to_send();
    let method = path.path().trim_start_matches('/');
    let span = telemetry::start_rpc_client(method, "", request.metadata_mut());

    let sending = async {
        let mut client = Grpc::new(channel).max_decoding_message_size(RESPONSE_BYTES_MAX);
        client.ready().await.map_err(|error| Status::unavailable(error.to_string()))?;
        let codec = WireCodec::with_buffers(BufferSettings::new(BUFFER_BYTES, BUFFER_BYTES));
        let (metadata, mut rest, _) =
            client.streaming(request, path.clone(), codec).await?.into_parts();
        Ok::<_, Status>(GrpcResponse { metadata, first: rest.message().await?, rest })
    };
    let result = sending.await;
    telemetry::set_rpc_result(&span, &result);
    result
}
