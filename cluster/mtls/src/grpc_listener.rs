//! The server side of cluster mTLS, which accepts TCP connections and passes them to tonic with the
//! caller's identity. Handshakes run concurrently within limits, so that a slow client blocks no
//! others.
//!
//! Plaintext connections are accepted as unauthenticated, so that Kubernetes health probes work and
//! a client without a certificate gets a clear error.

use std::{
    collections::HashMap,
    io,
    net::{IpAddr, SocketAddr},
    os::fd::AsFd as _,
    pin::Pin,
    sync::{
        Arc, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
    task::{Context, Poll},
    time::{Duration, Instant},
};

use tokio::{
    io::{AsyncRead, AsyncWrite, ReadBuf},
    net::{TcpListener, TcpStream},
    runtime::{self, Handle},
    sync::{OwnedSemaphorePermit, Semaphore, mpsc},
    time::{sleep, timeout},
};
use tokio_rustls::{TlsAcceptor, server::TlsStream};
use tokio_stream::wrappers::ReceiverStream;
use tonic::transport::server::Connected;

use crate::{
    certificate_files::{ClusterTls, GrpcListenerCounters, RustlsConfigs},
    certificate_identity::{AccessRole, CertificateIdentity},
};

/// Maximum concurrent handshakes. Further connections wait in the kernel's backlog.
const HANDSHAKES_MAX: usize = 512;
/// Maximum concurrent handshakes per IP address, so that one address cannot starve others. Further
/// connections are closed.
const HANDSHAKES_PER_ADDRESS_MAX: usize = 128;
/// Timeout for a handshake, including the wait for its first byte.
const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(3);
/// Maximum connections without a client certificate. Further ones are closed.
const ANONYMOUS_CONNECTIONS_MAX: usize = 256;
/// The maximum number of accepted connections that are queued for the gRPC server to pick up.
const READY_MAX: usize = 64;
/// Delay after a failed accept, for example when file descriptors run out.
const ACCEPT_RETRY_DELAY: Duration = Duration::from_millis(50);
/// Minimum interval between log lines about rejected connections.
const REJECTION_LOG_INTERVAL_MS: u64 = 1_000;
/// The first byte of a TLS connection: the handshake record type (RFC 8446, section 5.1).
const TLS_FIRST_BYTE: u8 = 22;

/// The client of a gRPC connection, which is available in every request's extensions.
#[derive(Debug, Clone)]
pub struct GrpcCaller {
    /// The client's socket address.
    pub address: Option<SocketAddr>,
    /// The client's identity, or `None` if it is unauthenticated.
    pub identity: Option<Arc<CertificateIdentity>>,
    /// Whether the client's role must be checked before a method is called. This is true if mTLS is
    /// enabled or the request carries a user's session token.
    pub auth_required: bool,
    /// The role of the process that forwarded this request for a logged-in user, taken from that
    /// process's certificate. It is `None` for a direct request.
    pub proxy_role: Option<AccessRole>,
}

impl GrpcCaller {
    /// Returns the caller's role. A caller without an identity is anonymous, which includes clients
    /// that connect while mTLS is off.
    #[must_use]
    pub fn role(&self) -> AccessRole {
        self.identity.as_ref().map_or(AccessRole::Anonymous, |identity| identity.role)
    }
}

/// The stream of connections for `serve_with_incoming`. Dropping it stops the listener.
pub type IncomingConnections = ReceiverStream<io::Result<AcceptedConnection>>;

/// An accepted TCP or TLS connection, together with the address and identity of its client.
#[derive(Debug)]
pub struct AcceptedConnection {
    stream: MaybeTlsStream,
    /// The runtime that polls the socket.
    runtime: runtime::Id,
    caller: GrpcCaller,
    _permit: Option<OwnedSemaphorePermit>,
}

#[derive(Debug)]
enum MaybeTlsStream {
    Plaintext(TcpStream),
    Tls(Box<TlsStream<TcpStream>>),
}

impl ClusterTls {
    /// Accepts connections until the returned stream is dropped. It must be called within a tokio
    /// runtime.
    #[must_use]
    pub fn accept(&self, listener: TcpListener) -> IncomingConnections {
        let (ready, incoming) = mpsc::channel(READY_MAX);
        let acceptor = GrpcListener {
            tls: self.clone(),
            ready,
            handshakes: Arc::new(Semaphore::new(HANDSHAKES_MAX)),
            anonymous_permits: Arc::new(Semaphore::new(ANONYMOUS_CONNECTIONS_MAX)),
            addresses: HandshakesPerAddress::default(),
            rejection_log: Arc::default(),
            counters: self.counters(),
        };
        tokio::spawn(acceptor.run(listener));
        ReceiverStream::new(incoming)
    }
}

#[derive(Clone)]
struct GrpcListener {
    tls: ClusterTls,
    ready: mpsc::Sender<io::Result<AcceptedConnection>>,
    handshakes: Arc<Semaphore>,
    anonymous_permits: Arc<Semaphore>,
    addresses: HandshakesPerAddress,
    rejection_log: Arc<RejectedConnectionLog>,
    counters: Arc<GrpcListenerCounters>,
}

impl GrpcListener {
    async fn run(self, listener: TcpListener) {
        loop {
            let accepted = tokio::select! {
                accepted = listener.accept() => accepted,
                () = self.ready.closed() => return,
            };
            let (stream, address) = match accepted {
                Ok(accepted) => accepted,
                Err(error) => {
                    tracing::warn!(%error, "cannot accept a gRPC connection");
                    sleep(ACCEPT_RETRY_DELAY).await;
                    continue;
                }
            };
            // Disable Nagle's algorithm, which can hold a response for 40 ms while it waits for a
            // delayed ACK. tonic does not do this for connections that it did not accept itself.
            let _ = stream.set_nodelay(true);
            let Some(loaded) = self.tls.loaded() else {
                let caller = GrpcCaller {
                    address: Some(address),
                    identity: None,
                    auth_required: false,
                    proxy_role: None,
                };
                if self
                    .ready
                    .send(Ok(AcceptedConnection {
                        stream: MaybeTlsStream::Plaintext(stream),
                        runtime: Handle::current().id(),
                        caller,
                        _permit: None,
                    }))
                    .await
                    .is_err()
                {
                    return;
                }
                continue;
            };
            let Some(address_slot) = self.addresses.try_acquire(address.ip()) else {
                self.counters.handshakes_limit.fetch_add(1, Relaxed);
                self.record_rejection(
                    address,
                    "too many concurrent TLS handshakes from this address",
                );
                continue;
            };
            if self.handshakes.available_permits() == 0 {
                self.counters.handshakes_limit.fetch_add(1, Relaxed);
            }
            let Ok(permit) = Arc::clone(&self.handshakes).acquire_owned().await else { return };
            let acceptor = self.clone();
            tokio::spawn(async move {
                let result =
                    timeout(HANDSHAKE_TIMEOUT, acceptor.handshake(stream, address, &loaded)).await;
                drop((permit, address_slot));
                match result {
                    Ok(Ok(connection)) => {
                        let _ = acceptor.ready.send(Ok(connection)).await;
                    }
                    Ok(Err(error)) => acceptor.record_rejection(address, &error.to_string()),
                    Err(_) => acceptor.record_rejection(address, "the TLS handshake timed out"),
                }
            });
        }
    }

    fn record_rejection(&self, address: SocketAddr, why: &str) {
        self.counters.refused.fetch_add(1, Relaxed);
        self.rejection_log.record(address, why);
    }

    async fn handshake(
        &self,
        stream: TcpStream,
        address: SocketAddr,
        loaded: &RustlsConfigs,
    ) -> io::Result<AcceptedConnection> {
        let mut first = [0];
        if stream.peek(&mut first).await? == 0 {
            return Err(io::ErrorKind::UnexpectedEof.into());
        }
        let mut caller = GrpcCaller {
            address: Some(address),
            identity: None,
            auth_required: true,
            proxy_role: None,
        };
        let stream = if first[0] == TLS_FIRST_BYTE {
            let stream = TlsAcceptor::from(Arc::clone(&loaded.server)).accept(stream).await?;
            let certificate =
                stream.get_ref().1.peer_certificates().and_then(|chain| chain.first());
            // Read the client's identity from its certificate, if it sent one. The TLS handshake
            // has already verified the certificate.
            let identity = certificate
                .map(CertificateIdentity::from_certificate)
                .transpose()
                .map_err(io::Error::other)?;
            caller.identity = identity.map(Arc::new);
            MaybeTlsStream::Tls(Box::new(stream))
        } else {
            MaybeTlsStream::Plaintext(stream)
        };
        let permit = match caller.identity {
            Some(_) => {
                self.counters.authenticated.fetch_add(1, Relaxed);
                None
            }
            None => {
                let permit =
                    Arc::clone(&self.anonymous_permits).try_acquire_owned().map_err(|_| {
                        self.counters.anonymous_limit.fetch_add(1, Relaxed);
                        io::Error::other("too many connections without a client certificate")
                    })?;
                self.counters.anonymous.fetch_add(1, Relaxed);
                Some(permit)
            }
        };
        Ok(AcceptedConnection { stream, runtime: Handle::current().id(), caller, _permit: permit })
    }
}

/// The number of handshakes in progress per IP address.
#[derive(Debug, Clone, Default)]
struct HandshakesPerAddress(Arc<Mutex<HashMap<IpAddr, usize>>>);

/// A permit for one TLS handshake, which counts towards the limit of concurrent handshakes per IP
/// address until it is dropped.
#[derive(Debug)]
struct HandshakeSlot {
    addresses: HandshakesPerAddress,
    address: IpAddr,
}

impl HandshakesPerAddress {
    fn try_acquire(&self, address: IpAddr) -> Option<HandshakeSlot> {
        let mut counts = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let count = counts.entry(address).or_default();
        if *count >= HANDSHAKES_PER_ADDRESS_MAX {
            return None;
        }
        *count += 1;
        Some(HandshakeSlot { addresses: self.clone(), address })
    }
}

impl Drop for HandshakeSlot {
    fn drop(&mut self) {
        let mut counts = self.addresses.0.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(count) = counts.get_mut(&self.address) {
            *count -= 1;
            if *count == 0 {
                counts.remove(&self.address);
            }
        }
    }
}

/// Rate-limits the log lines about rejected connections.
#[derive(Debug)]
struct RejectedConnectionLog {
    start: Instant,
    last_logged_ms: AtomicU64,
    suppressed: AtomicU64,
}

impl Default for RejectedConnectionLog {
    fn default() -> Self {
        Self {
            start: Instant::now(),
            last_logged_ms: AtomicU64::new(0),
            suppressed: AtomicU64::new(0),
        }
    }
}

impl RejectedConnectionLog {
    fn record(&self, address: SocketAddr, why: &str) {
        // Add 1 so that the timestamp is never 0, because 0 in `last_logged_ms` means that nothing
        // has been logged yet.
        let now_ms = 1 + u64::try_from(self.start.elapsed().as_millis()).unwrap_or(u64::MAX - 1);
        let at_ms = self.last_logged_ms.load(Relaxed);
        let due = at_ms == 0 || now_ms.saturating_sub(at_ms) >= REJECTION_LOG_INTERVAL_MS;
        if due && self.last_logged_ms.compare_exchange(at_ms, now_ms, Relaxed, Relaxed).is_ok() {
            let others = self.suppressed.swap(0, Relaxed);
            tracing::warn!(from = %address, why, others, "rejected a gRPC connection");
        } else {
            self.suppressed.fetch_add(1, Relaxed);
        }
    }
}

impl AcceptedConnection {
    /// Registers the socket with the runtime that reads it now. Otherwise every packet would first wake
    /// the thread that accepted the connection.
    fn follow_runtime(&mut self) {
        let current = Handle::current().id();
        if std::mem::replace(&mut self.runtime, current) == current {
            return;
        }

        let socket = match &mut self.stream {
            MaybeTlsStream::Plaintext(socket) => socket,
            MaybeTlsStream::Tls(stream) => stream.get_mut().0,
        };
        // If this fails, the earlier registration still works.
        let copy = socket.as_fd().try_clone_to_owned();
        if let Ok(moved) = copy.and_then(|copy| TcpStream::from_std(copy.into())) {
            *socket = moved;
        }
    }
}

impl Connected for AcceptedConnection {
    type ConnectInfo = GrpcCaller;

    fn connect_info(&self) -> GrpcCaller {
        self.caller.clone()
    }
}

impl AsyncRead for AcceptedConnection {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        self.follow_runtime();
        match &mut self.stream {
            MaybeTlsStream::Plaintext(stream) => Pin::new(stream).poll_read(cx, buf),
            MaybeTlsStream::Tls(stream) => Pin::new(stream).poll_read(cx, buf),
        }
    }
}

impl AsyncWrite for AcceptedConnection {
    fn poll_write(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &[u8],
    ) -> Poll<io::Result<usize>> {
        match &mut self.stream {
            MaybeTlsStream::Plaintext(stream) => Pin::new(stream).poll_write(cx, buf),
            MaybeTlsStream::Tls(stream) => Pin::new(stream).poll_write(cx, buf),
        }
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[io::IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match &mut self.stream {
            MaybeTlsStream::Plaintext(stream) => Pin::new(stream).poll_write_vectored(cx, bufs),
            MaybeTlsStream::Tls(stream) => Pin::new(stream).poll_write_vectored(cx, bufs),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match &self.stream {
            MaybeTlsStream::Plaintext(stream) => stream.is_write_vectored(),
            MaybeTlsStream::Tls(stream) => stream.is_write_vectored(),
        }
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.stream {
            MaybeTlsStream::Plaintext(stream) => Pin::new(stream).poll_flush(cx),
            MaybeTlsStream::Tls(stream) => Pin::new(stream).poll_flush(cx),
        }
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match &mut self.stream {
            MaybeTlsStream::Plaintext(stream) => Pin::new(stream).poll_shutdown(cx),
            MaybeTlsStream::Tls(stream) => Pin::new(stream).poll_shutdown(cx),
        }
    }
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use tokio::io::AsyncReadExt as _;
    use tokio_stream::StreamExt as _;

    use super::*;

    #[test]
    fn connection_is_read_without_the_runtime_that_accepted_it() -> io::Result<()> {
        let new_runtime = || runtime::Builder::new_current_thread().enable_all().build();
        let accepting = new_runtime()?;
        let listener = accepting.block_on(TcpListener::bind("127.0.0.1:0"))?;
        let mut client = std::net::TcpStream::connect(listener.local_addr()?)?;
        let accepted =
            accepting.block_on(async { ClusterTls::off().accept(listener).next().await });
        let mut connection = accepted.expect("the listener runs")?;

        // Nothing drives the first runtime from here on.
        client.write_all(&[7])?;
        let reading = async { timeout(Duration::from_secs(60), connection.read_u8()).await };
        assert_eq!(new_runtime()?.block_on(reading)??, 7);
        Ok(())
    }

    #[test]
    fn handshake_limit_is_per_address() {
        let addresses = HandshakesPerAddress::default();
        let (greedy, other) = (IpAddr::from([192, 0, 2, 1]), IpAddr::from([192, 0, 2, 2]));
        let mut slots: Vec<HandshakeSlot> =
            std::iter::from_fn(|| addresses.try_acquire(greedy)).take(10_000).collect();
        assert_eq!(slots.len(), HANDSHAKES_PER_ADDRESS_MAX);
        assert!(addresses.try_acquire(other).is_some());
        slots.pop();
        assert!(addresses.try_acquire(greedy).is_some());
        slots.clear();
        assert!(
            addresses.0.lock().expect("the mutex is not poisoned").is_empty(),
            "addresses without handshakes are removed from the table"
        );
    }
}
