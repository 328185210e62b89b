//! SIP over TCP, TLS and WebSocket: listeners, inbound and outbound connections, and their limits.
//! One task manages the connection table, and each connection has its own task. Messages are framed
//! here but not parsed.

pub(crate) mod outbound_connection;
mod sip_connection;
mod sip_websocket;
mod tls_server_names;

use std::{
    collections::HashMap,
    net::{IpAddr, SocketAddr},
    sync::Arc,
    time::Duration,
};

use bytes::Bytes;
use sip::{Transport, TransportFlow};
use tokio::{
    net::{TcpListener, TcpStream},
    sync::mpsc,
    task::JoinSet,
};

use self::{
    sip_connection::{SipConnection, canonical_address},
    tls_server_names::TlsServerNames,
};
use crate::{
    cluster_config::SharedDirectory,
    observability::metrics::{ConnectionCloseReason, GatewayMetrics},
    sip_tls::SipTls,
    startup_config::GatewayLimits,
    trunks::SharedTrunks,
    worker_router::{SipWorkerMessage, SipWorkerRouter},
};

/// Capacity of the queue of outgoing SIP messages from the SIP workers to the task that manages the
/// TCP connections.
const OUTGOING_MAX: usize = 8_192;
/// Maximum number of accepted TCP connections that wait to be added to the connection table.
const ACCEPT_QUEUE_MAX: usize = 64;
/// Capacity of the queue through which connection tasks report that they have closed. When it is
/// full, they wait.
const CLOSE_QUEUE_MAX: usize = 64;
/// Pause after an accept error, such as running out of file descriptors. Existing connections are
/// unaffected.
const ACCEPT_PAUSE_MS: u64 = 20;
/// The file descriptors that inbound connections leave for RTP, the health endpoints and the nodes.
const RESERVED_DESCRIPTORS: u64 = 32;

/// A handle for sending SIP messages over TCP, TLS and WebSocket connections. It is cheap to clone.
#[derive(Clone)]
pub(crate) struct SipTcpSender {
    outgoing: mpsc::Sender<TcpManagerRequest>,
}

/// A request from a SIP worker to the task that manages the TCP connections.
enum TcpManagerRequest {
    Message(TransportFlow, Bytes),
    ServerNames(SocketAddr, Vec<String>),
}

impl SipTcpSender {
    /// Queues a message for its connection. Returns false if the queue is full.
    pub(crate) fn send(&self, flow: TransportFlow, bytes: Bytes) -> bool {
        self.outgoing.try_send(TcpManagerRequest::Message(flow, bytes)).is_ok()
    }

    /// Sets the names of which the TLS certificate of `remote` must match one (RFC 5922 section 7.1).
    /// Unless `remote` is a trunk's host, call this before the first message, or the certificate must
    /// match the IP address. Returns false if the queue is full.
    pub(crate) fn set_server_names(&self, remote: SocketAddr, names: Vec<String>) -> bool {
        self.outgoing
            .try_send(TcpManagerRequest::ServerNames(canonical_address(remote), names))
            .is_ok()
    }
}

/// Settings and shared services of all SIP connections over TCP, TLS and WebSocket.
#[derive(Clone)]
pub(crate) struct TcpTransportConfig {
    pub(crate) limits: GatewayLimits,
    pub(crate) tls: Option<SipTls>,
    /// The mark of outbound connections. Inbound ones inherit it from their listener.
    pub(crate) dscp: media::Dscp,
    pub(crate) ws_origins: Arc<[String]>,
    pub(crate) directory: SharedDirectory,
    pub(crate) trunks: SharedTrunks,
    pub(crate) router: SipWorkerRouter,
    pub(crate) metrics: Arc<GatewayMetrics>,
}

/// A listening socket and its SIP transport.
pub(crate) struct SipListener {
    pub(crate) transport: Transport,
    pub(crate) socket: TcpListener,
}

/// A newly accepted inbound connection.
struct AcceptedTcpConnection {
    transport: Transport,
    remote: SocketAddr,
    stream: TcpStream,
}

/// The notification that a connection's task sends when it ends.
struct TcpConnectionClosed {
    connection: u64,
    reason: ConnectionCloseReason,
}

/// The send queue of an open connection.
struct TcpConnectionHandle {
    flow: TransportFlow,
    queue: mpsc::Sender<Bytes>,
}

/// The table of all open connections.
struct TcpConnectionManager {
    config: TcpTransportConfig,
    connections: HashMap<u64, TcpConnectionHandle>,
    /// Maps a transport and remote address to the ID of the newest connection with that peer, so
    /// that outgoing messages can reuse the connection.
    by_remote: HashMap<(Transport, SocketAddr), u64>,
    per_address: HashMap<IpAddr, usize>,
    server_names: TlsServerNames,
    next_connection: u64,
    closed: mpsc::Sender<TcpConnectionClosed>,
}

/// Starts the connection manager's task.
pub(crate) fn serve(listeners: Vec<SipListener>, config: TcpTransportConfig) -> SipTcpSender {
    let (outgoing, messages) = mpsc::channel(OUTGOING_MAX);
    tokio::spawn(run(listeners, config, messages));
    SipTcpSender { outgoing }
}

async fn run(
    listeners: Vec<SipListener>,
    config: TcpTransportConfig,
    mut messages: mpsc::Receiver<TcpManagerRequest>,
) {
    let (closed, mut closings) = mpsc::channel(CLOSE_QUEUE_MAX);
    let (arrived, mut arrivals) = mpsc::channel(ACCEPT_QUEUE_MAX);
    // Dropping this `JoinSet` aborts the listeners' accept tasks when the connection manager ends.
    let mut accept_tasks = JoinSet::new();
    for listener in listeners {
        accept_tasks.spawn(accept(listener, arrived.clone(), Arc::clone(&config.metrics)));
    }
    let server_names = TlsServerNames::new(Arc::clone(&config.trunks), config.limits.tls_names_max);
    let mut manager = TcpConnectionManager {
        config,
        connections: HashMap::new(),
        by_remote: HashMap::new(),
        per_address: HashMap::new(),
        server_names,
        next_connection: 1,
        closed,
    };
    loop {
        tokio::select! {
            Some(arrival) = arrivals.recv() => manager.on_accepted(arrival),
            message = messages.recv() => match message {
                Some(TcpManagerRequest::Message(flow, bytes)) => manager.send(flow, bytes),
                Some(TcpManagerRequest::ServerNames(remote, names)) => manager.server_names.insert(remote, names),
                None => return,
            },
            Some(closed) = closings.recv() => manager.close(closed.connection, closed.reason),
        }
    }
}

/// Accepts connections on one listener for ever.
async fn accept(
    listener: SipListener,
    arrived: mpsc::Sender<AcceptedTcpConnection>,
    metrics: Arc<GatewayMetrics>,
) {
    let transport = listener.transport;
    loop {
        match listener.socket.accept().await {
            Ok((stream, _)) if media::descriptors_left(&stream) < RESERVED_DESCRIPTORS => {
                metrics.connections_refused.inc();
            }
            Ok((stream, remote)) => {
                if arrived
                    .send(AcceptedTcpConnection {
                        transport,
                        remote: canonical_address(remote),
                        stream,
                    })
                    .await
                    .is_err()
                {
                    return;
                }
            }
            Err(error) => {
                tracing::warn!(%error, transport = transport.via_name(), "cannot accept a SIP connection");
                tokio::time::sleep(Duration::from_millis(ACCEPT_PAUSE_MS)).await;
            }
        }
    }
}

impl TcpConnectionManager {
    fn on_accepted(
        &mut self,
        AcceptedTcpConnection { transport, remote, stream }: AcceptedTcpConnection,
    ) {
        let from_address = self.per_address.get(&remote.ip()).copied().unwrap_or(0);
        if self.connections.len() >= self.config.limits.connections_max
            || from_address >= self.config.limits.connections_per_address_max
        {
            self.config.metrics.connections_refused.inc();
            let view = self.config.directory.load();
            if view.as_ref().is_some_and(|view| view.trunk_of(remote.ip()).is_some()) {
                self.config.metrics.calls_refused.inc();
            }
            tracing::debug!("closing a SIP connection: connection limit reached");
            return;
        }
        let connection = self.register(transport, remote);
        let closed = self.closed.clone();
        tokio::spawn(async move {
            let reason = connection.run_inbound(stream).await;
            let _ = closed
                .send(TcpConnectionClosed { connection: connection.flow.connection, reason })
                .await;
        });
    }

    fn register(&mut self, transport: Transport, remote: SocketAddr) -> SipConnection {
        let flow = TransportFlow { transport, remote, connection: self.next_connection };
        self.next_connection += 1;
        let (queue, bytes) = mpsc::channel(self.config.limits.connection_queue_max);
        self.connections.insert(flow.connection, TcpConnectionHandle { flow, queue });
        self.by_remote.insert((transport, remote), flow.connection);
        *self.per_address.entry(remote.ip()).or_insert(0) += 1;
        self.config.metrics.add_connections(transport, 1);
        SipConnection::new(flow, self.config.clone(), bytes)
    }

    fn send(&mut self, flow: TransportFlow, bytes: Bytes) {
        let connection = match flow.connection {
            0 => self
                .by_remote
                .get(&(flow.transport, flow.remote))
                .copied()
                .or_else(|| self.connect(flow)),
            connection => Some(connection),
        };
        let Some(connection) = connection else { return self.config.report_flow_failure(flow) };
        let Some(handle) = self.connections.get(&connection) else {
            return self.config.report_flow_failure(flow);
        };
        if handle.queue.try_send(bytes).is_err() {
            tracing::debug!("closing a SIP connection: the peer is not reading");
            self.close(connection, ConnectionCloseReason::Unwritable);
            self.config.report_flow_failure(flow);
        }
    }

    /// Opens an outbound TCP or TLS connection and returns its ID. Returns `None` if the connection
    /// limit is reached or the transport cannot connect outbound, as with WebSocket (RFC 7118
    /// section 5.1).
    fn connect(&mut self, flow: TransportFlow) -> Option<u64> {
        let possible = match flow.transport {
            Transport::Tcp => true,
            Transport::Tls => self.config.tls.is_some(),
            Transport::Udp | Transport::Ws | Transport::Wss => false,
        };
        if !possible || self.connections.len() >= self.config.limits.connections_max {
            return None;
        }
        let names = if flow.transport == Transport::Tls {
            self.server_names.get(flow.remote)
        } else {
            Vec::new()
        };
        let connection = self.register(flow.transport, flow.remote);
        let (number, closed) = (connection.flow.connection, self.closed.clone());
        tokio::spawn(async move {
            let reason = connection.run_outbound(&names).await;
            if matches!(
                reason,
                ConnectionCloseReason::Unconnected | ConnectionCloseReason::Handshake
            ) {
                connection.config.report_flow_failure(TransportFlow { connection: 0, ..flow });
            }
            let _ = closed.send(TcpConnectionClosed { connection: number, reason }).await;
        });
        Some(number)
    }

    fn close(&mut self, connection: u64, reason: ConnectionCloseReason) {
        let Some(TcpConnectionHandle { flow, .. }) = self.connections.remove(&connection) else {
            return;
        };
        let key = (flow.transport, flow.remote);
        if self.by_remote.get(&key) == Some(&connection) {
            self.by_remote.remove(&key);
        }
        if let Some(count) = self.per_address.get_mut(&flow.remote.ip()) {
            *count = count.saturating_sub(1);
            if *count == 0 {
                self.per_address.remove(&flow.remote.ip());
            }
        }
        self.config.metrics.add_connections(flow.transport, -1);
        self.config.metrics.connection_closed(reason);
        self.config.report_flow_failure(flow);
    }
}

impl TcpTransportConfig {
    /// Notifies all SIP workers of a failed connection, because any of them may have used it.
    fn report_flow_failure(&self, flow: TransportFlow) {
        let lost = self.router.try_broadcast_network(|| SipWorkerMessage::FlowFailed(flow));
        self.metrics.datagrams_dropped.inc_by(lost);
    }
}
