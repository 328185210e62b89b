//! Opens the WebSocket to a voice bot's URL, if the egress policy (the configured allow and deny
//! lists of addresses) permits it.

use std::{
    net::SocketAddr,
    path::PathBuf,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicUsize, Ordering::Relaxed},
    },
};

use sip::Transport;
use telemetry::Span;
use tokio::{
    io::{AsyncRead, AsyncWrite},
    net::TcpStream,
};
use tokio_rustls::{
    TlsConnector,
    rustls::{ClientConfig, pki_types::ServerName},
};
use tokio_tungstenite::{
    WebSocketStream, client_async_with_config,
    tungstenite::{Error, client::IntoClientRequest as _, http::Uri, protocol::WebSocketConfig},
};
use tokio_util::io::InspectReader;

use super::VoiceBotEndReason;
use crate::{
    cluster_config::SharedDirectory,
    dns::{DnsResolver, SipHost},
    egress_policy::{ClusterOwnAddresses, EgressPolicy},
    sip_tls,
};

/// Maximum size of a WebSocket message in bytes. Ten minutes of audio take 6.4 MB in Base64.
const MESSAGE_BYTES_MAX: usize = 8 << 20;
/// Initial size of the read and write buffers, which is small because most messages are short.
const BUFFER_BYTES: usize = 8 * 1024;
/// Maximum number of addresses tried per host name.
const ADDRESSES_MAX: usize = 4;

pub(super) type BotSocket = WebSocketStream<Box<dyn DuplexStream>>;

/// An open WebSocket to a voice bot.
pub(super) struct BotConnection {
    pub(super) socket: BotSocket,
    pub(super) read_buffer: ReadBufferMeter,
}

/// Estimates the size of a WebSocket's read buffer, which grows to hold the longest message and
/// never shrinks. A message that has not arrived completely counts too.
#[derive(Default)]
pub(super) struct ReadBufferMeter {
    /// The bytes that have been read since the last complete message.
    partial_bytes: Arc<AtomicUsize>,
    longest_bytes: usize,
}

impl ReadBufferMeter {
    /// Records that a text or binary message is complete.
    pub(super) fn on_message(&mut self) {
        self.longest_bytes = self.longest_bytes.max(self.partial_bytes.swap(0, Relaxed));
    }

    pub(super) fn peak_bytes(&self) -> usize {
        self.longest_bytes.max(self.partial_bytes.load(Relaxed))
    }

    /// Wraps the stream whose reads are counted.
    fn observe(&self, stream: Box<dyn DuplexStream>) -> Box<dyn DuplexStream> {
        let partial_bytes = Arc::clone(&self.partial_bytes);
        Box::new(InspectReader::new(stream, move |bytes: &[u8]| {
            partial_bytes.fetch_add(bytes.len(), Relaxed);
        }))
    }
}

/// A bidirectional byte stream, with or without TLS.
pub(super) trait DuplexStream: AsyncRead + AsyncWrite + Unpin + Send {}
impl<T: AsyncRead + AsyncWrite + Unpin + Send> DuplexStream for T {}

/// Opens WebSocket connections to voice bots.
pub(super) struct VoiceBotConnector {
    directory: SharedDirectory,
    own_addresses: Arc<ClusterOwnAddresses>,
    resolver: Option<DnsResolver>,
    roots: Option<PathBuf>,
    /// The TLS configuration, created on the first `wss://` connection.
    tls: OnceLock<Option<Arc<ClientConfig>>>,
}

/// A parsed voice bot URL.
struct VoiceBotUrl {
    uri: Uri,
    host: String,
    port: u16,
    secure: bool,
}

impl VoiceBotConnector {
    pub(super) fn new(
        directory: SharedDirectory,
        own_addresses: Arc<ClusterOwnAddresses>,
        resolver: Option<DnsResolver>,
        roots: Option<PathBuf>,
    ) -> Self {
        Self { directory, own_addresses, resolver, roots, tls: OnceLock::new() }
    }

    pub(super) async fn connect(&self, url: &str) -> Result<BotConnection, VoiceBotEndReason> {
        let target = VoiceBotUrl::parse(url).ok_or(VoiceBotEndReason::Refused)?;
        let request = (&target.uri).into_client_request();
        let mut request = request.map_err(|_| VoiceBotEndReason::Unreachable)?;
        let span = Span::http_client(request.method(), request.uri());
        span.inject(request.headers_mut());

        let stream = self.connect_tcp(&target).await?;
        let stream: Box<dyn DuplexStream> =
            if target.secure { self.connect_tls(&target, stream).await? } else { Box::new(stream) };
        let read_buffer = ReadBufferMeter::default();
        let stream = read_buffer.observe(stream);
        let config = WebSocketConfig::default()
            .read_buffer_size(BUFFER_BYTES)
            .write_buffer_size(BUFFER_BYTES)
            .max_message_size(Some(MESSAGE_BYTES_MAX))
            .max_frame_size(Some(MESSAGE_BYTES_MAX));
        match client_async_with_config(request, stream, Some(config)).await {
            Ok((socket, response)) => {
                span.set_http_status(response.status(), &[]);
                Ok(BotConnection { socket, read_buffer })
            }
            Err(Error::Http(response)) => {
                span.set_http_status(response.status(), &[]);
                Err(VoiceBotEndReason::Refused)
            }
            Err(_) => Err(VoiceBotEndReason::Unreachable),
        }
    }

    /// Connects to the first allowed address that accepts the connection.
    async fn connect_tcp(&self, target: &VoiceBotUrl) -> Result<TcpStream, VoiceBotEndReason> {
        let view = self.directory.load_full().ok_or(VoiceBotEndReason::Refused)?;
        let egress = EgressPolicy::from_view(&view, &self.own_addresses);
        if !egress.allows_host(&target.host, target.port) {
            return Err(VoiceBotEndReason::Refused);
        }
        let mut addresses = self.resolve(target).await;
        if addresses.is_empty() {
            return Err(VoiceBotEndReason::Unreachable);
        }
        addresses.retain(|address| egress.allows(*address));
        if addresses.is_empty() {
            return Err(VoiceBotEndReason::Refused);
        }
        for address in addresses.into_iter().take(ADDRESSES_MAX) {
            if let Ok(stream) = TcpStream::connect(address).await {
                // Disable Nagle's algorithm, so that 20 ms audio frames are sent at once.
                let _ = stream.set_nodelay(true);
                return Ok(stream);
            }
        }
        Err(VoiceBotEndReason::Unreachable)
    }

    async fn resolve(&self, target: &VoiceBotUrl) -> Vec<SocketAddr> {
        let name =
            SipHost { host: target.host.clone(), port: target.port, transport: Transport::Tcp };
        if let Some(address) = name.address() {
            return vec![address];
        }
        let Some(resolver) = &self.resolver else { return Vec::new() };
        let found = resolver.lookup(&name).await.map(|found| found.addresses).unwrap_or_default();
        found.into_iter().map(|hop| hop.address).collect()
    }

    async fn connect_tls(
        &self,
        target: &VoiceBotUrl,
        stream: TcpStream,
    ) -> Result<Box<dyn DuplexStream>, VoiceBotEndReason> {
        let config = self.tls.get_or_init(|| match sip_tls::anonymous_client_config(self.roots.as_ref()) {
            Ok(config) => Some(Arc::new(config)),
            Err(error) => {
                tracing::error!(%error, "cannot set up TLS; voice bots at wss:// URLs are unreachable");
                None
            }
        });
        let config = config.clone().ok_or(VoiceBotEndReason::Unreachable)?;
        let name =
            ServerName::try_from(target.host.clone()).map_err(|_| VoiceBotEndReason::Refused)?;
        let stream = TlsConnector::from(config)
            .connect(name, stream)
            .await
            .map_err(|_| VoiceBotEndReason::Unreachable)?;
        Ok(Box::new(stream))
    }
}

impl VoiceBotUrl {
    fn parse(url: &str) -> Option<Self> {
        let uri: Uri = url.parse().ok()?;
        let secure = match uri.scheme_str()? {
            "wss" => true,
            "ws" => false,
            _ => return None,
        };
        let host = uri.host()?.trim_start_matches('[').trim_end_matches(']').to_ascii_lowercase();
        let port = uri.port_u16().unwrap_or(if secure { 443 } else { 80 });
        Some(Self { uri, host, port, secure })
    }
}
