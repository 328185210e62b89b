//! One SIP connection over TCP or TLS. It passes each complete message to the SIP worker that owns
//! the call, and writes the queued outgoing messages. All reads and writes have time and size
//! limits.

use std::{net::SocketAddr, time::Duration};

use bytes::Bytes;
use sip::{
    Transport, TransportFlow, WorkerThreadRoute,
    stream_framing::{SipStreamFrame, StreamFramer},
};
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _, split},
    net::TcpStream,
    sync::{Mutex, mpsc},
    time::{Instant, sleep_until, timeout},
};

use super::{
    TcpTransportConfig,
    outbound_connection::{ConnectError, connect_tcp, connect_tls},
    sip_websocket,
};
use crate::{
    log_throttle::LogThrottle, observability::metrics::ConnectionCloseReason, trunks::lock_trunks,
};

static TLS_FAILURE_LOG: LogThrottle = LogThrottle::new();

const READ_BYTES: usize = 8 * 1024;

/// The state of one SIP connection.
pub(super) struct SipConnection {
    pub(super) config: TcpTransportConfig,
    pub(super) flow: TransportFlow,
    pub(super) queue: Mutex<mpsc::Receiver<Bytes>>,
}

impl SipConnection {
    pub(super) fn new(
        flow: TransportFlow,
        config: TcpTransportConfig,
        queue: mpsc::Receiver<Bytes>,
    ) -> Self {
        Self { config, flow, queue: Mutex::new(queue) }
    }

    /// Serves an accepted connection until it closes. Any TLS or WebSocket handshake is performed
    /// first.
    pub(super) async fn run_inbound(&self, stream: TcpStream) -> ConnectionCloseReason {
        let _ = stream.set_nodelay(true);
        match self.flow.transport {
            Transport::Tls | Transport::Wss => {
                let is_websocket = self.flow.transport == Transport::Wss;
                let Some(tls) = &self.config.tls else { return ConnectionCloseReason::Handshake };
                let handshake = timeout(self.handshake_timeout(), tls.accept(stream, is_websocket));
                match handshake.await {
                    Ok(Ok(stream)) if is_websocket => sip_websocket::run(self, stream).await,
                    Ok(Ok(stream)) => self.run(stream, true).await,
                    Ok(Err(_)) | Err(_) => ConnectionCloseReason::Handshake,
                }
            }
            Transport::Ws => sip_websocket::run(self, stream).await,
            Transport::Tcp | Transport::Udp => self.run(stream, true).await,
        }
    }

    fn mark(&self, stream: &TcpStream) {
        // This fails only for a connection that is already broken, which its first use shows.
        let _ = self.config.dscp.mark(&stream.into());
    }

    /// Opens and runs an outbound connection. Over TLS, the peer's certificate must match one of
    /// `names`.
    pub(super) async fn run_outbound(&self, names: &[String]) -> ConnectionCloseReason {
        let TransportFlow { transport, remote, .. } = self.flow;
        let limits = &self.config.limits;
        if transport != Transport::Tls {
            return match connect_tcp(remote, limits).await {
                Ok(stream) => {
                    self.mark(&stream);
                    self.run(stream, false).await
                }
                Err(_) => ConnectionCloseReason::Unconnected,
            };
        }

        let Some(tls) = &self.config.tls else { return ConnectionCloseReason::Handshake };
        match connect_tls(tls, remote, names, limits).await {
            Ok(stream) => {
                self.mark(stream.get_ref().0);
                self.run(stream, false).await
            }
            Err(ConnectError::Tcp(_)) => ConnectionCloseReason::Unconnected,
            Err(error @ ConnectError::Tls { .. }) => {
                // Any other address may be that of a person's phone.
                let trunk = lock_trunks(&self.config.trunks).trunk_at(self.flow);
                match trunk.filter(|_| TLS_FAILURE_LOG.allows()) {
                    Some(trunk) => tracing::warn!(
                        trunk = trunk.name,
                        %remote,
                        %error,
                        "cannot open a TLS connection to a trunk; check its `domain` and --tls-roots"
                    ),
                    None => tracing::debug!(%error, "cannot establish a SIP TLS connection"),
                }
                ConnectionCloseReason::Handshake
            }
        }
    }

    /// Reads and writes messages until either side closes the connection.
    async fn run(
        &self,
        stream: impl AsyncRead + AsyncWrite + Unpin,
        is_inbound: bool,
    ) -> ConnectionCloseReason {
        let (mut reader, mut writer) = split(stream);
        let mut queue = self.queue.lock().await;
        let limits = &self.config.limits;
        let idle = Duration::from_millis(limits.connection_idle_ms);
        let message_max = Duration::from_millis(limits.message_ms_max);
        let mut framer = StreamFramer::new(self.sip_limits());
        let mut buffer = vec![0; READ_BYTES];
        // An inbound connection is closed unless its first SIP message arrives within
        // `first_message_ms_max`. An outbound connection has no such deadline.
        let mut awaits_first_message = is_inbound;
        let first_until = Instant::now() + Duration::from_millis(limits.first_message_ms_max);
        let mut until = Instant::now() + idle;
        loop {
            tokio::select! {
                read = reader.read(&mut buffer) => {
                    let Ok(length @ 1..) = read else { return ConnectionCloseReason::Ended };
                    let was_pending = framer.pending() > 0;
                    framer.push(&buffer[..length]);
                    let frames = match self.drain_frames(&mut framer, &mut writer).await {
                        Ok(frames) => frames,
                        Err(close) => return close,
                    };
                    awaits_first_message &= frames.messages == 0;
                    // Set the next read deadline. More bytes of an incomplete SIP message do not
                    // extend it, so that a slow sender (Slowloris) cannot hold the connection open.
                    until = match framer.pending() {
                        0 => Instant::now() + idle,
                        _ if frames.any() || !was_pending => Instant::now() + message_max,
                        _ => until,
                    };
                }
                bytes = queue.recv() => {
                    let Some(bytes) = bytes else { return ConnectionCloseReason::Ended };
                    if !self.write(&mut writer, &bytes).await {
                        return ConnectionCloseReason::Unwritable;
                    }
                    if framer.pending() == 0 {
                        until = Instant::now() + idle;
                    }
                }
                () = sleep_until(first_until), if awaits_first_message => return ConnectionCloseReason::Slow,
                () = sleep_until(until) => return if framer.pending() > 0 { ConnectionCloseReason::Slow } else { ConnectionCloseReason::Idle },
            }
        }
    }

    /// Delivers all complete messages in the buffer and answers keep-alive pings.
    async fn drain_frames(
        &self,
        framer: &mut StreamFramer,
        writer: &mut (impl AsyncWrite + Unpin),
    ) -> Result<ReceivedFrameCounts, ConnectionCloseReason> {
        let mut frames = ReceivedFrameCounts::default();
        loop {
            match framer.next_frame() {
                Ok(Some(SipStreamFrame::Message(bytes))) => {
                    frames.messages += 1;
                    self.deliver(bytes).await;
                }
                // Answer a keep-alive ping with a single CRLF (RFC 5626 section 4.4.1).
                Ok(Some(SipStreamFrame::Ping)) => {
                    frames.pings += 1;
                    if !self.write(writer, b"\r\n").await {
                        return Err(ConnectionCloseReason::Unwritable);
                    }
                }
                Ok(None) => return Ok(frames),
                Err(error) => {
                    tracing::debug!(%error, "closing a SIP connection: invalid message framing");
                    return Err(ConnectionCloseReason::Unreadable);
                }
            }
        }
    }

    /// Passes a received SIP message to the SIP worker thread that owns its call.
    pub(super) async fn deliver(&self, bytes: Bytes) {
        self.config.router.send_sip(self.worker_for(&bytes), self.flow, bytes).await;
    }

    fn worker_for(&self, bytes: &[u8]) -> usize {
        let view = self.config.directory.load();
        match view.as_ref().map(|view| sip::peek(&view.keys, bytes)) {
            Some(WorkerThreadRoute::Call(call)) => self.config.router.worker_of(call),
            Some(WorkerThreadRoute::Unroutable) | None => 0,
        }
    }

    fn sip_limits(&self) -> sip::SipLimits {
        sip::SipLimits {
            message_bytes_max: self.config.limits.message_bytes_max,
            ..sip::SipLimits::default()
        }
    }

    fn handshake_timeout(&self) -> Duration {
        Duration::from_millis(self.config.limits.handshake_ms_max)
    }

    async fn write(&self, writer: &mut (impl AsyncWrite + Unpin), bytes: &[u8]) -> bool {
        let written = async {
            writer.write_all(bytes).await?;
            writer.flush().await
        };
        matches!(
            timeout(Duration::from_millis(self.config.limits.write_ms_max), written).await,
            Ok(Ok(()))
        )
    }
}

/// Counts the complete SIP messages and keep-alive pings that were found after one read from the
/// socket.
#[derive(Default)]
struct ReceivedFrameCounts {
    messages: usize,
    pings: usize,
}

impl ReceivedFrameCounts {
    fn any(&self) -> bool {
        self.messages + self.pings > 0
    }
}

/// Prints only the connection ID, so that logs contain no personal data.
impl std::fmt::Debug for SipConnection {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Connection").field("number", &self.flow.connection).finish_non_exhaustive()
    }
}

/// Converts an IPv4-mapped address to plain IPv4.
pub(super) fn canonical_address(remote: SocketAddr) -> SocketAddr {
    SocketAddr::new(remote.ip().to_canonical(), remote.port())
}
