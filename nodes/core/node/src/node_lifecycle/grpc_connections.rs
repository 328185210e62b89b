//! Serves the node's gRPC connections, each on the thread that suits it (ADR 0100).
//!
//! Every connection starts on the routing thread, and its first request shows what it is for. A
//! connection for Raft messages or for a gateway's commands stays there, so that they reach the
//! first shard actor without a thread hop. Any other connection moves to the I/O runtime, which
//! then runs its TLS, its HTTP/2 and its handlers.

use std::{
    convert::Infallible,
    future::poll_fn,
    sync::{Arc, OnceLock},
    task::Poll,
    time::Duration,
};

use futures::FutureExt as _;
use hyper::{
    HeaderMap, Request, Response, body::Incoming, rt::Executor, server::conn::http2,
    service::service_fn,
};
use hyper_util::rt::{TokioIo, TokioTimer};
use mtls::{AcceptedConnection, AccessRole, IncomingConnections};
use tokio::{runtime::Handle, sync::watch, time::timeout};
use tokio_stream::StreamExt as _;
use tonic::{Status, TimeoutExpired, body::Body, transport::server::Connected as _};
use tower::{Service, ServiceExt as _};

use crate::ping_pace::PingPace;

/// These pings detect a failed gateway or worker. A gateway's lease begins to expire when its
/// connection is closed (ADR 0040). They are this fast only while a [`PingPace`] says so.
const FAILOVER_PINGS: Pings =
    Pings { interval: Duration::from_millis(250), timeout: Duration::from_millis(600) };
/// Raft's heartbeats detect a failed node, so these pings only free its connections.
const NODE_PINGS: Pings =
    Pings { interval: Duration::from_secs(2), timeout: Duration::from_secs(2) };
/// Closing a busy desk server's connection would make it busier, because all its tabs start again. A
/// user's client can be silent for seconds, on a slow link or while it encodes a large import.
const CLIENT_PINGS: Pings =
    Pings { interval: Duration::from_secs(5), timeout: Duration::from_secs(10) };
/// Maximum number of HTTP/2 streams that a client may cancel before the server has accepted them.
/// Exceeding it closes the connection.
///
/// The default is too low, because a gateway cancels many requests whenever this node stalls.
const RESET_STREAMS_MAX: usize = 1_024;
/// The HTTP/2 flow-control window of a connection, in bytes. A larger window also lets more small
/// messages wait unread before the HTTP/2 library treats them as a flood attack.
const WINDOW_BYTES: u32 = 8 << 20;
/// Maximum time for open streams to end at shutdown.
const CLOSE_TIMEOUT: Duration = Duration::from_secs(1);

/// The timing of HTTP/2 pings.
struct Pings {
    /// The idle time after which a connection is sent a ping.
    interval: Duration,
    /// The time after which a connection that has not acknowledged a ping is closed.
    timeout: Duration,
}

/// The node's services behind their layers.
pub trait GrpcService:
    Service<Request<Body>, Response = Response<Body>, Error = Infallible, Future: Send>
    + Clone
    + Send
    + 'static
{
}

impl<S> GrpcService for S where
    S: Service<Request<Body>, Response = Response<Body>, Error = Infallible, Future: Send>
        + Clone
        + Send
        + 'static
{
}

/// The node's running gRPC server. Dropping it begins to close the connections.
pub struct GrpcServer {
    /// The listener and each open connection hold a receiver.
    close: watch::Sender<()>,
}

impl GrpcServer {
    /// Serves the accepted connections on the current runtime and on `io_runtime`.
    pub fn start(
        mut accepted: IncomingConnections,
        service: impl GrpcService,
        io_runtime: Handle,
    ) -> Self {
        let (close, mut closed) = watch::channel(());
        tokio::spawn(async move {
            loop {
                let connection = tokio::select! {
                    Some(connection) = accepted.next() => connection,
                    _ = closed.changed() => return,
                };
                let Ok(connection) = connection else { continue };
                let runtime = ConnectionRuntime::default();
                let serving = serve(
                    connection,
                    service.clone(),
                    runtime.clone(),
                    io_runtime.clone(),
                    closed.clone(),
                );
                tokio::spawn(runtime.run(Box::pin(serving)));
            }
        });
        Self { close }
    }

    /// Stops accepting connections, and waits a limited time for the open streams to end.
    pub(super) async fn close(self) {
        self.close.send_replace(());
        let _ = timeout(CLOSE_TIMEOUT, self.close.closed()).await;
    }
}

/// The runtime of one connection and its requests. The first request chooses it.
#[derive(Clone, Default)]
struct ConnectionRuntime(Arc<OnceLock<Handle>>);

impl ConnectionRuntime {
    /// Polls a connection until its runtime is chosen, and then hands it over.
    async fn run(self, mut connection: impl Future<Output = ()> + Unpin + Send + 'static) {
        // hyper calls the service while the connection is polled, so the choice needs no wake-up.
        let chosen = poll_fn(|cx| match connection.poll_unpin(cx) {
            Poll::Ready(()) => Poll::Ready(None),
            Poll::Pending if self.0.get().is_none() => Poll::Pending,
            Poll::Pending => Poll::Ready(self.0.get()),
        });
        if let Some(runtime) = chosen.await {
            runtime.spawn(connection);
        }
    }
}

impl<F: Future<Output = ()> + Send + 'static> Executor<F> for ConnectionRuntime {
    fn execute(&self, request: F) {
        debug_assert!(self.0.get().is_some(), "hyper calls the service before it spawns a request");
        self.0.get_or_init(Handle::current).spawn(request);
    }
}

/// Serves one connection until the client or the server closes it.
fn serve(
    connection: AcceptedConnection,
    service: impl GrpcService,
    runtime: ConnectionRuntime,
    io_runtime: Handle,
    mut closed: watch::Receiver<()>,
) -> impl Future<Output = ()> + Send {
    let caller = connection.connect_info();
    let pace = PingPace::default();
    let mut builder = http2::Builder::new(runtime.clone());
    builder.timer(TokioTimer::new());
    let pings = match caller.role() {
        AccessRole::Node => NODE_PINGS,
        // Without mTLS, gateways and workers are anonymous.
        AccessRole::Gateway | AccessRole::Worker | AccessRole::Anonymous => {
            builder.timer(pace.clone());
            FAILOVER_PINGS
        }
        _ => CLIENT_PINGS,
    };
    builder
        .keep_alive_interval(pings.interval)
        .keep_alive_timeout(pings.timeout)
        .initial_connection_window_size(WINDOW_BYTES)
        .max_pending_accept_reset_streams(RESET_STREAMS_MAX)
        // One connection carries the streams of all of a gateway's tenants or a desk's users.
        .max_concurrent_streams(None)
        .max_local_error_reset_streams(None);

    let service = service_fn(move |request: Request<Incoming>| {
        runtime.0.get_or_init(|| match routes_calls(request.uri().path(), caller.role()) {
            true => Handle::current(),
            false => io_runtime.clone(),
        });
        let mut request = request.map(Body::new);
        request.extensions_mut().insert(caller.clone());
        request.extensions_mut().insert(pace.clone());
        respond(service.clone(), request).boxed()
    });

    let mut connection = Box::pin(builder.serve_connection(TokioIo::new(connection), service));
    async move {
        // An error only means that the client has gone.
        tokio::select! {
            _ = &mut connection => return,
            _ = closed.changed() => connection.as_mut().graceful_shutdown(),
        }
        let _ = connection.await;
    }
}

/// Returns whether a connection that begins with this method carries Raft messages or a gateway's
/// commands. Nodes and gateways open separate connections for those.
fn routes_calls(method: &str, role: AccessRole) -> bool {
    match method.strip_prefix("/cordboard.v1.").and_then(|method| method.split_once('/')) {
        Some(("Peer", _)) => true,
        // A node forwards users' commands on the connection that also carries audio and backups.
        Some(("Shard", "Locate" | "Submit" | "Watch" | "WatchLamps")) => role != AccessRole::Node,
        _ => false,
    }
}

/// Runs a request's handler until it responds or the client's deadline passes.
async fn respond(
    service: impl GrpcService,
    request: Request<Body>,
) -> Result<Response<Body>, Infallible> {
    let time_limit = grpc_timeout(request.headers());
    let response = service.oneshot(request);
    let Some(time_limit) = time_limit else { return response.await };
    let expired = |_| Ok(Status::cancelled(TimeoutExpired(()).to_string()).into_http());
    timeout(time_limit, response).await.unwrap_or_else(expired)
}

/// Reads the header `grpc-timeout`, which has up to eight digits and a unit.
fn grpc_timeout(headers: &HeaderMap) -> Option<Duration> {
    let value = headers.get("grpc-timeout")?.to_str().ok()?;
    let (digits, unit) = value.split_at_checked(value.len().checked_sub(1)?)?;
    let unit = match unit {
        "H" => Duration::from_secs(3_600),
        "M" => Duration::from_secs(60),
        "S" => Duration::from_secs(1),
        "m" => Duration::from_millis(1),
        "u" => Duration::from_micros(1),
        "n" => Duration::from_nanos(1),
        _ => return None,
    };
    unit.checked_mul(digits.parse().ok()?)
}

#[cfg(test)]
mod tests;
