//! Health-checks the gateway's own SIP listeners by sending OPTIONS over each transport every few
//! seconds, and reports those that fail.

use std::{
    net::{IpAddr, Ipv4Addr, Ipv6Addr, SocketAddr},
    sync::{
        Arc,
        atomic::{AtomicU32, Ordering},
    },
    time::Duration,
};

use futures::{SinkExt as _, StreamExt as _};
use sip::Transport;
use tokio::{
    io::{AsyncRead, AsyncReadExt as _, AsyncWrite, AsyncWriteExt as _},
    net::{TcpStream, UdpSocket},
    time::{sleep, timeout},
};
use tokio_rustls::{
    TlsConnector,
    client::TlsStream,
    rustls::{
        ClientConfig, DigitallySignedStruct, Error, SignatureScheme,
        client::danger::{HandshakeSignatureValid, ServerCertVerified, ServerCertVerifier},
        pki_types::{CertificateDer, ServerName, UnixTime},
    },
};
use tokio_tungstenite::{
    client_async,
    tungstenite::{
        Message,
        client::IntoClientRequest as _,
        http::{HeaderValue, header},
    },
};

use crate::sip_tls::crypto_provider;

/// The start of every SIP response.
const RESPONSE_PREFIX: &[u8] = b"SIP/2.0 ";

/// A SIP listener to probe.
#[derive(Clone, Debug)]
pub(crate) struct ListenerProbeTarget {
    pub(crate) transport: Transport,
    pub(crate) address: SocketAddr,
    /// True if the listener requires a client certificate. The probe has none, so a TLS handshake
    /// counts as success.
    pub(crate) requires_client_certificate: bool,
    /// An `Origin` header value that the WebSocket listener accepts.
    pub(crate) origin: Option<String>,
}

/// The probe interval and the failure threshold.
#[derive(Clone, Copy, Debug)]
pub(crate) struct ListenerProbeSettings {
    pub(crate) interval_ms: u64,
    pub(crate) misses_max: u32,
}

/// The probed listeners, each with its count of consecutive failures.
pub(crate) struct SipListenerProbe {
    settings: ListenerProbeSettings,
    targets: Vec<(ListenerProbeTarget, AtomicU32)>,
}

impl SipListenerProbe {
    pub(crate) fn new(
        settings: ListenerProbeSettings,
        targets: Vec<ListenerProbeTarget>,
    ) -> Arc<Self> {
        let targets = targets.into_iter().map(|target| (target, AtomicU32::new(0))).collect();
        Arc::new(Self { settings, targets })
    }

    /// Returns a message for each listener that has reached the failure threshold.
    pub(crate) fn failures(&self) -> impl Iterator<Item = String> {
        self.targets
            .iter()
            .filter(|(_, misses)| misses.load(Ordering::Relaxed) >= self.settings.misses_max)
            .map(|(target, _)| {
                format!("the SIP {} listener is not responding", target.transport.via_name())
            })
    }

    /// Probes the listeners for ever.
    pub(crate) async fn run(self: Arc<Self>) {
        let interval = Duration::from_millis(self.settings.interval_ms);
        let tls = unverified_tls_config();
        for number in 0..u64::MAX {
            for (target, misses) in &self.targets {
                let answered = matches!(
                    timeout(interval, probe_once(target, &tls, number)).await,
                    Ok(Some(()))
                );
                let missed =
                    if answered { 0 } else { misses.load(Ordering::Relaxed).saturating_add(1) };
                if missed == self.settings.misses_max {
                    tracing::error!(
                        transport = target.transport.via_name(),
                        "a SIP listener failed its health check"
                    );
                }
                misses.store(missed, Ordering::Relaxed);
            }
            sleep(interval).await;
        }
    }
}

/// Sends one OPTIONS request. Returns `None` if no response arrives.
async fn probe_once(
    target: &ListenerProbeTarget,
    tls: &Arc<ClientConfig>,
    number: u64,
) -> Option<()> {
    let address = connect_address(target.address);
    let options_text = |local: SocketAddr| {
        options_request(target.transport, local, &format!("sip:{address}"), number)
    };
    if target.transport == Transport::Udp {
        let socket = UdpSocket::bind(SocketAddr::new(address.ip(), 0)).await.ok()?;
        socket.connect(address).await.ok()?;
        socket.send(options_text(socket.local_addr().ok()?).as_bytes()).await.ok()?;
        let mut buffer = [0; 2_048];
        let length = socket.recv(&mut buffer).await.ok()?;
        return buffer[..length].starts_with(RESPONSE_PREFIX).then_some(());
    }
    let stream = TcpStream::connect(address).await.ok()?;
    let options_text = options_text(stream.local_addr().ok()?);
    match target.transport {
        Transport::Udp | Transport::Tcp => probe_stream(stream, &options_text).await,
        Transport::Tls => {
            let stream = tls_handshake(stream, address, tls).await?;
            if target.requires_client_certificate {
                Some(())
            } else {
                probe_stream(stream, &options_text).await
            }
        }
        Transport::Ws => probe_websocket(stream, target, options_text).await,
        Transport::Wss => {
            probe_websocket(tls_handshake(stream, address, tls).await?, target, options_text).await
        }
    }
}

async fn tls_handshake(
    stream: TcpStream,
    address: SocketAddr,
    tls: &Arc<ClientConfig>,
) -> Option<TlsStream<TcpStream>> {
    let name = ServerName::IpAddress(address.ip().into());
    TlsConnector::from(Arc::clone(tls)).connect(name, stream).await.ok()
}

async fn probe_stream(
    mut stream: impl AsyncRead + AsyncWrite + Unpin,
    options_text: &str,
) -> Option<()> {
    stream.write_all(options_text.as_bytes()).await.ok()?;
    stream.flush().await.ok()?;
    let mut start = [0; RESPONSE_PREFIX.len()];
    stream.read_exact(&mut start).await.ok()?;
    (start == RESPONSE_PREFIX).then_some(())
}

async fn probe_websocket(
    stream: impl AsyncRead + AsyncWrite + Unpin,
    target: &ListenerProbeTarget,
    options_text: String,
) -> Option<()> {
    let mut request =
        format!("ws://{}/", connect_address(target.address)).into_client_request().ok()?;
    let headers = request.headers_mut();
    headers.insert(header::SEC_WEBSOCKET_PROTOCOL, HeaderValue::from_static("sip"));
    if let Some(origin) = &target.origin {
        headers.insert(header::ORIGIN, origin.parse().ok()?);
    }
    let (mut socket, _) = client_async(request, stream).await.ok()?;
    socket.send(Message::text(options_text)).await.ok()?;
    let response = socket.next().await?.ok()?;
    let answered = response.into_data().starts_with(RESPONSE_PREFIX);
    let _ = socket.close(None).await;
    answered.then_some(())
}

pub(crate) fn options_request(
    transport: Transport,
    local: SocketAddr,
    uri: &str,
    number: u64,
) -> String {
    let via = transport.via_name();
    format!(
        "OPTIONS {uri} SIP/2.0\r\nVia: SIP/2.0/{via} {local};branch=z9hG4bKprobe{port}x{number};rport\r\n\
         Max-Forwards: 1\r\nFrom: <sip:probe@{local}>;tag=probe\r\nTo: <{uri}>\r\n\
         Call-ID: probe-{port}-{number}-{via}\r\nCSeq: 1 OPTIONS\r\nContent-Length: 0\r\n\r\n",
        port = local.port(),
    )
}

/// Returns the address at which the probe can reach a listener that is bound to `address`. A
/// wildcard IP address becomes the loopback address.
fn connect_address(address: SocketAddr) -> SocketAddr {
    let ip = match address.ip() {
        IpAddr::V4(ip) if ip.is_unspecified() => Ipv4Addr::LOCALHOST.into(),
        IpAddr::V6(ip) if ip.is_unspecified() => Ipv6Addr::LOCALHOST.into(),
        ip => ip,
    };
    SocketAddr::new(ip, address.port())
}

/// Returns a TLS configuration that accepts any certificate. This is safe, because the probe only
/// sends OPTIONS to its own process.
fn unverified_tls_config() -> Arc<ClientConfig> {
    let config = ClientConfig::builder_with_provider(crypto_provider())
        .with_safe_default_protocol_versions()
        .expect("the crypto provider supports the default TLS versions")
        .dangerous()
        .with_custom_certificate_verifier(Arc::new(AcceptAnyCertificate))
        .with_no_client_auth();
    Arc::new(config)
}

#[derive(Debug)]
struct AcceptAnyCertificate;

impl ServerCertVerifier for AcceptAnyCertificate {
    fn verify_server_cert(
        &self,
        _: &CertificateDer<'_>,
        _: &[CertificateDer<'_>],
        _: &ServerName<'_>,
        _: &[u8],
        _: UnixTime,
    ) -> Result<ServerCertVerified, Error> {
        Ok(ServerCertVerified::assertion())
    }

    fn verify_tls12_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn verify_tls13_signature(
        &self,
        _: &[u8],
        _: &CertificateDer<'_>,
        _: &DigitallySignedStruct,
    ) -> Result<HandshakeSignatureValid, Error> {
        Ok(HandshakeSignatureValid::assertion())
    }

    fn supported_verify_schemes(&self) -> Vec<SignatureScheme> {
        crypto_provider().signature_verification_algorithms.supported_schemes()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[tokio::test]
    async fn silent_listener_is_reported_until_it_responds() {
        let listener = UdpSocket::bind("127.0.0.1:0").await.unwrap();
        let address = listener.local_addr().unwrap();
        let target = ListenerProbeTarget {
            transport: Transport::Udp,
            address,
            requires_client_certificate: false,
            origin: None,
        };
        let probe = SipListenerProbe::new(
            ListenerProbeSettings { interval_ms: 20, misses_max: 3 },
            vec![target],
        );
        assert_eq!(probe.failures().count(), 0);
        let running = tokio::spawn(Arc::clone(&probe).run());
        let until = async |missing: usize| {
            let waited = timeout(Duration::from_secs(10), async {
                while probe.failures().count() != missing {
                    sleep(Duration::from_millis(2)).await;
                }
            });
            waited.await.unwrap();
        };
        until(1).await;
        assert_eq!(probe.failures().next().unwrap(), "the SIP UDP listener is not responding");
        let answering = tokio::spawn(async move {
            let mut buffer = [0; 2_048];
            loop {
                let (_, from) = listener.recv_from(&mut buffer).await.unwrap();
                let _ = listener.send_to(b"SIP/2.0 200 OK\r\n\r\n", from).await;
            }
        });
        until(0).await;
        running.abort();
        answering.abort();
    }
}
