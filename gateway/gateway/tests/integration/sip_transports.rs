//! Tests SIP over TLS and WebSocket, and the limits on idle and slow connections.

use std::{
    net::SocketAddr,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use gateway::{Gateway, GatewayConfig};
use proto::v1::{
    AlertCaller, BridgeLeg, EndCause, ReleaseLeg, RingPhone, command::Kind, order::LegInstruction,
};
use sip::Transport;
use sipx_rtp::srtp::{Context, Profile};
use tempfile::TempDir;
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
    time::{sleep, timeout},
};
use tokio_rustls::{
    TlsAcceptor, TlsConnector,
    client::TlsStream,
    rustls::{
        ClientConfig, RootCertStore, ServerConfig,
        pki_types::{CertificateDer, PrivateKeyDer, ServerName, pem::PemObject},
    },
};
use tokio_tungstenite::{
    WebSocketStream, client_async,
    tungstenite::{
        Error, Message,
        client::IntoClientRequest as _,
        http::{StatusCode, header},
    },
};

use crate::{
    TIMEOUT,
    basic_calls::{answered_agent, play_music},
    config,
    mock_cluster::MockCluster,
    monitoring_and_lifecycle::http_get,
    ready_gateway,
    test_sip_peer::{DuplexStream, SipPeer},
    wait_until,
};

const EPHEMERAL_ADDRESS: &str = "127.0.0.1:0";
const SHORT_MS: u64 = 1_000;

/// A self-signed loopback certificate and its key in temporary files.
pub struct TestCertificate {
    folder: TempDir,
}

impl TestCertificate {
    pub fn new() -> Self {
        let files = Self { folder: tempfile::tempdir().unwrap() };
        files.renew();
        files
    }

    /// Replaces the files with a new certificate and key.
    fn renew(&self) {
        let generated = rcgen::generate_simple_self_signed(vec![
            "127.0.0.1".to_owned(),
            "desk.example".to_owned(),
        ])
        .unwrap();
        std::fs::write(self.key(), generated.signing_key.serialize_pem()).unwrap();
        std::fs::write(self.certificate(), generated.cert.pem()).unwrap();
    }

    fn certificate(&self) -> std::path::PathBuf {
        self.folder.path().join("certificate.pem")
    }

    fn key(&self) -> std::path::PathBuf {
        self.folder.path().join("key.pem")
    }

    fn der(&self) -> CertificateDer<'static> {
        CertificateDer::from_pem_file(self.certificate()).unwrap()
    }

    /// Returns a TLS acceptor that presents this certificate.
    pub fn acceptor(&self) -> TlsAcceptor {
        let config = ServerConfig::builder_with_provider(Arc::new(mtls::crypto_provider()))
            .with_safe_default_protocol_versions()
            .unwrap()
            .with_no_client_auth()
            .with_single_cert(vec![self.der()], PrivateKeyDer::from_pem_file(self.key()).unwrap())
            .unwrap();
        TlsAcceptor::from(Arc::new(config))
    }
}

fn roots(of: &Path) -> RootCertStore {
    let mut roots = RootCertStore::empty();
    roots.add(CertificateDer::from_pem_file(of).unwrap()).unwrap();
    roots
}

/// Returns a gateway configuration with TLS, WS and WSS listeners.
pub fn tls_config(cluster: &MockCluster, files: &TestCertificate) -> GatewayConfig {
    let mut config = config(cluster);
    config.tls_listen = Some(EPHEMERAL_ADDRESS.parse().unwrap());
    (config.tls_certificate, config.tls_key) = (Some(files.certificate()), Some(files.key()));
    config.tls_roots = Some(files.certificate());
    config.ws_listen = Some(EPHEMERAL_ADDRESS.parse().unwrap());
    config.wss_listen = Some(EPHEMERAL_ADDRESS.parse().unwrap());
    config.limits.certificate_poll_ms = 20;
    config
}

pub async fn tls_connect(
    address: SocketAddr,
    files: &TestCertificate,
    with_client_certificate: bool,
) -> std::io::Result<TlsStream<TcpStream>> {
    let config = ClientConfig::builder_with_provider(Arc::new(mtls::crypto_provider()))
        .with_safe_default_protocol_versions()
        .unwrap()
        .with_root_certificates(roots(&files.certificate()));
    let config = match with_client_certificate {
        true => config
            .with_client_auth_cert(
                vec![files.der()],
                PrivateKeyDer::from_pem_file(files.key()).unwrap(),
            )
            .unwrap(),
        false => config.with_no_client_auth(),
    };
    let stream = TcpStream::connect(address).await?;
    TlsConnector::from(Arc::new(config))
        .connect(ServerName::IpAddress(address.ip().into()), stream)
        .await
}

async fn tls_peer(gateway: &Gateway, files: &TestCertificate) -> SipPeer {
    let address = gateway.transport(Transport::Tls).unwrap();
    let stream = tls_connect(address, files, false).await.unwrap();
    let local = stream.get_ref().0.local_addr().unwrap();
    SipPeer::stream("TLS", stream, local, address).await
}

async fn open_websocket(
    stream: Box<dyn DuplexStream>,
    protocol: Option<&str>,
    origin: Option<&str>,
) -> Result<WebSocketStream<Box<dyn DuplexStream>>, Error> {
    let mut request = "ws://desk.example/".into_client_request().unwrap();
    if let Some(protocol) = protocol {
        request.headers_mut().insert(header::SEC_WEBSOCKET_PROTOCOL, protocol.parse().unwrap());
    }
    if let Some(origin) = origin {
        request.headers_mut().insert(header::ORIGIN, origin.parse().unwrap());
    }
    client_async(request, stream).await.map(|(socket, _)| socket)
}

async fn tcp_connect(address: SocketAddr) -> Box<dyn DuplexStream> {
    Box::new(TcpStream::connect(address).await.unwrap())
}

/// The caller's SRTP key, which `with_srtp` adds to an INVITE in base64.
const CALLER_KEY: [u8; 30] = [2; 30];
fn with_srtp(invite: &str) -> String {
    let crypto =
        "a=crypto:4 AES_CM_128_HMAC_SHA1_80 inline:AgICAgICAgICAgICAgICAgICAgICAgICAgICAgIC\r\n";
    let (head, body) = invite.split_once("\r\n\r\n").unwrap();
    let body = body.replace("RTP/AVP", "RTP/SAVP") + crypto;
    let head: Vec<&str> = head.lines().filter(|line| !line.starts_with("Content-Length")).collect();
    format!("{}\r\nContent-Length: {}\r\n\r\n{body}", head.join("\r\n"), body.len())
}

fn srtp_context(key: &[u8]) -> Context {
    Context::new(Profile::AesCm128HmacSha1_80, &key[..16], &key[16..]).unwrap()
}

/// Returns the SRTP key of the SDP crypto line with this tag.
fn srtp_key(message: &str, tag: &str) -> Vec<u8> {
    const ALPHABET: &str = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";
    let start = format!("a=crypto:{tag} AES_CM_128_HMAC_SHA1_80 inline:");
    let key = message
        .lines()
        .find_map(|line| line.strip_prefix(&start))
        .expect("the SDP has a crypto line");
    let six = |char: char| ALPHABET.find(char).unwrap() as u32;
    let chars: Vec<u32> = key.trim().chars().map(six).collect();
    let three = |four: &[u32]| {
        (four.iter().fold(0, |bits, six| bits << 6 | six)).to_be_bytes()[1..].to_vec()
    };
    chars.chunks(4).flat_map(three).collect()
}

fn rtp(sequence: u16, fill: u8) -> Vec<u8> {
    let mut packet = vec![0x80, 8];
    packet.extend_from_slice(&sequence.to_be_bytes());
    packet.extend_from_slice(&(u32::from(sequence) * 160).to_be_bytes());
    packet.extend_from_slice(&[0, 0, 0, 9]);
    packet.extend_from_slice(&[fill; 160]);
    packet
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn srtp_caller_over_tls_is_bridged_to_a_plain_rtp_agent() {
    let (cluster, files) = (MockCluster::start(1).await, TestCertificate::new());
    let gateway = ready_gateway(tls_config(&cluster, &files)).await;
    let mut caller = tls_peer(&gateway, &files).await;
    caller.send(&with_srtp(&caller.invite("tls", "5000"))).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    assert!(ok.0.contains(" RTP/SAVP 8 101\r\n"), "{}", ok.0);
    let port = gateway.transport(Transport::Tls).unwrap().port();
    assert!(ok.contact().ends_with(&format!(":{port};transport=tls")), "{}", ok.contact());
    caller.send(&caller.in_dialog("ACK", 1, "tls", &ok)).await;
    // The hold music is encrypted with the SRTP key from the gateway's SDP answer.
    let mut inbound_srtp = srtp_context(&srtp_key(&ok.0, "4"));
    let mut buffer = [0; 2_048];
    let (length, _) = timeout(TIMEOUT, caller.rtp.recv_from(&mut buffer)).await.unwrap().unwrap();
    assert_eq!(
        inbound_srtp
            .unprotect(&buffer[..length])
            .expect("the packet should pass SRTP authentication")
            .len(),
        12 + 160
    );
    // An agent without SRTP hears the caller.
    let agent = answered_agent(&cluster, gateway.sip(), offer.call).await;
    cluster.order(offer.call, 1, LegInstruction::Join(BridgeLeg { leg: 2 }));
    cluster.order(offer.call, 2, LegInstruction::Join(BridgeLeg { leg: 1 }));
    let mut outbound_srtp = srtp_context(&CALLER_KEY);
    let payload = rtp(1, 0x33)[12..].to_vec();
    let heard = async {
        for sequence in 1u16.. {
            let packet = outbound_srtp.protect(&rtp(sequence, 0x33)).unwrap();
            caller.rtp.send_to(&packet, ("127.0.0.1", ok.audio_port())).await.unwrap();
            let received =
                timeout(Duration::from_millis(20), agent.rtp.recv_from(&mut buffer)).await;
            if let Ok(Ok((length, _))) = received
                && buffer[12..length] == payload[..]
            {
                return;
            }
        }
    };
    timeout(TIMEOUT, heard).await.expect("the agent hears the caller");
    caller.send(&caller.in_dialog("BYE", 2, "tls", &ok)).await;
    caller.expect("SIP/2.0 200").await;
    assert_eq!(cluster.wait_for_end(offer.call, 1).await.cause(), EndCause::Hangup);
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn wss_call_is_answered_and_ended_on_the_same_connection() {
    let (cluster, files) = (MockCluster::start(1).await, TestCertificate::new());
    let gateway = ready_gateway(tls_config(&cluster, &files)).await;
    let address = gateway.transport(Transport::Wss).unwrap();
    let stream = tls_connect(address, &files, false).await.unwrap();
    let local = stream.get_ref().0.local_addr().unwrap();
    let socket =
        open_websocket(Box::new(stream), Some("sip"), Some("https://any.example")).await.unwrap();
    let mut caller = SipPeer::websocket("WSS", socket, local, address).await;
    // Make the INVITE look like a browser's (RFC 7118). It uses a `.invalid` host name instead of
    // its own address and omits Content-Length.
    let invite =
        caller.invite("wss", "5000").replace(&format!("WSS {local}"), "WSS df7jal23ls0d.invalid");
    let invite = invite.replace(
        &format!("sip:ann@{local};transport=wss"),
        "sip:ann@df7jal23ls0d.invalid;transport=ws",
    );
    let head_and_body =
        invite.split("\r\n").filter(|line| !line.starts_with("Content-Length")).collect::<Vec<_>>();
    caller.send(&head_and_body.join("\r\n")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, LegInstruction::Alert(AlertCaller::default()));
    caller.expect("SIP/2.0 180").await;
    cluster.order(offer.call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, "wss", &ok)).await;
    cluster
        .wait_for_command("the saved dialog state", |kind| {
            matches!(kind, Kind::ConfirmLeg(c) if c.leg == 1).then_some(())
        })
        .await;
    cluster.order(offer.call, 1, LegInstruction::Gone(ReleaseLeg::default()));
    let bye = caller.expect("BYE sip:ann@df7jal23ls0d.invalid").await;
    assert!(bye.header("Via").starts_with("SIP/2.0/WSS "), "{}", bye.0);
    caller.send(&bye.response("200 OK", "", "")).await;
    cluster.wait_for_end(offer.call, 1).await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn certificate_reload_applies_valid_files_and_ignores_invalid_ones() {
    let (cluster, files) = (MockCluster::start(1).await, TestCertificate::new());
    let gateway = ready_gateway(tls_config(&cluster, &files)).await;
    let address = gateway.transport(Transport::Tls).unwrap();
    let existing = tls_connect(address, &files, false).await.unwrap();
    let presented =
        |stream: &TlsStream<TcpStream>| stream.get_ref().1.peer_certificates().unwrap()[0].clone();
    let first = presented(&existing);
    // Install a key that does not match the certificate.
    let other = TestCertificate::new();
    std::fs::copy(other.key(), files.key()).unwrap();
    wait_for_counter(&gateway, "cordboard_gateway_certificate_failures_total", 1).await;
    assert_eq!(presented(&tls_connect(address, &files, false).await.unwrap()), first);
    files.renew();
    let began = Instant::now();
    loop {
        assert!(began.elapsed() < TIMEOUT, "the gateway never presented the new certificate");
        if let Ok(stream) = tls_connect(address, &files, false).await {
            assert_eq!(presented(&stream), files.der());
            break;
        }
        sleep(Duration::from_millis(10)).await;
    }
    // A TLS connection that was opened before the certificate reload still works.
    let local = existing.get_ref().0.local_addr().unwrap();
    let mut peer = SipPeer::stream("TLS", existing, local, address).await;
    peer.send(&peer.invite("standing", "5000")).await;
    peer.expect("SIP/2.0 100").await;
    assert!(gateway.is_ready());
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn client_without_a_required_certificate_is_rejected() {
    let (cluster, files) = (MockCluster::start(1).await, TestCertificate::new());
    let mut config = tls_config(&cluster, &files);
    config.limits.probe_ms = 50;
    let rounds = u64::from(config.limits.probe_misses_max) + 2;
    config.tls_client_ca = Some(files.certificate());
    let gateway = ready_gateway(config).await;
    let address = gateway.transport(Transport::Tls).unwrap();
    // In TLS 1.3, a client only learns of its rejection after it has finished the handshake.
    if let Ok(mut stream) = tls_connect(address, &files, false).await {
        let mut byte = [0];
        let read = timeout(TIMEOUT, stream.read(&mut byte)).await.unwrap();
        assert!(!matches!(read, Ok(1)));
    }
    let stream = tls_connect(address, &files, true).await.unwrap();
    let local = stream.get_ref().0.local_addr().unwrap();
    let mut peer = SipPeer::stream("TLS", stream, local, address).await;
    peer.send(&peer.invite("known", "5000")).await;
    peer.expect("SIP/2.0 100").await;
    // The gateway must stay ready even though its own health probe has no client certificate. Wait
    // until enough probe rounds have run for a failure to show. Each round adds two to this
    // counter, one for UDP and one for TCP.
    wait_for_counter(&gateway, "cordboard_gateway_sip_in_total{kind=\"OPTIONS\"}", rounds * 2)
        .await;
    assert!(gateway.is_ready());
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn outbound_tls_call_requires_a_trusted_certificate() {
    let (cluster, files) = (MockCluster::start(1).await, TestCertificate::new());
    let gateway = ready_gateway(tls_config(&cluster, &files)).await;
    let listener = TcpListener::bind(EPHEMERAL_ADDRESS).await.unwrap();
    let address = listener.local_addr().unwrap();
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("out", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, LegInstruction::Alert(AlertCaller::default()));
    let ring = |leg| {
        let contact = format!("sip:agent@{address};transport=tls");
        cluster.order(
            offer.call,
            leg,
            LegInstruction::Ring(RingPhone { contact, ..RingPhone::default() }),
        );
    };
    ring(2);
    let (stream, from) = timeout(TIMEOUT, listener.accept()).await.unwrap().unwrap();
    let stream = files.acceptor().accept(stream).await.unwrap();
    let mut phone = SipPeer::stream("TLS", stream, address, from).await;
    let invite = phone.expect("INVITE").await;
    assert!(invite.header("Via").starts_with("SIP/2.0/TLS "));
    assert!(invite.0.contains(" RTP/SAVP 0 8 101\r\n"), "{}", invite.0);
    assert_eq!(srtp_key(&invite.0, "1").len(), 30);
    drop(phone);
    cluster.wait_for_end(offer.call, 2).await;
    // For the next leg, the phone presents a certificate that the gateway does not trust.
    ring(3);
    let (stream, _) = timeout(TIMEOUT, listener.accept()).await.unwrap().unwrap();
    assert!(TestCertificate::new().acceptor().accept(stream).await.is_err());
    assert_eq!(cluster.wait_for_end(offer.call, 3).await.cause(), EndCause::Unreachable);
    gateway.stop().await;
}

/// Waits until a gateway counter is at least `least`.
async fn wait_for_counter(gateway: &Gateway, name: &str, least: u64) {
    let began = Instant::now();
    loop {
        let metrics = http_get(gateway.http().unwrap(), "/metrics").await;
        let value =
            metrics.lines().find_map(|line| line.strip_prefix(name)?.trim().parse::<u64>().ok());
        if value >= Some(least) {
            return;
        }
        assert!(began.elapsed() < TIMEOUT, "timed out while the counter {name} is {value:?}");
        sleep(Duration::from_millis(10)).await;
    }
}

/// Sends the same text repeatedly until the gateway closes the connection.
async fn send_until_closed(gateway: SocketAddr, drop: &str) {
    let mut stream = TcpStream::connect(gateway).await.unwrap();
    let all = async {
        while stream.write_all(drop.as_bytes()).await.is_ok() {
            sleep(Duration::from_millis(20)).await;
        }
    };
    timeout(TIMEOUT, all).await.expect("the gateway closes the connection");
}

/// Waits until the gateway closes the connection.
async fn wait_for_close(mut stream: impl DuplexStream) {
    let mut buffer = [0; 4_096];
    let all = async { while !matches!(stream.read(&mut buffer).await, Ok(0) | Err(_)) {} };
    timeout(TIMEOUT, all).await.expect("the gateway closes the connection");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn closing_a_connection_removes_its_registration() {
    let cluster = MockCluster::start(1).await;
    crate::monitoring_and_lifecycle::add_agent(&cluster, "agent7");
    let gateway = crate::gateway(&cluster).await;
    let mut phone = SipPeer::tcp(gateway.sip()).await;
    crate::monitoring_and_lifecycle::register_with(&mut phone, "agent7", "right", "").await;
    phone.expect("SIP/2.0 200").await;
    let bindings = |kind: &Kind| match kind {
        Kind::RegisterContact(binding) => {
            Some((binding.contact.clone(), binding.expires_seconds, binding.flow))
        }
        _ => None,
    };
    let (contact, seconds, is_flow) =
        cluster.wait_for_command("the registration binding", bindings).await;
    assert_eq!((seconds, is_flow), (300, true));
    drop(phone);
    let gone = |kind: &Kind| bindings(kind).filter(|(_, seconds, _)| *seconds == 0);
    assert_eq!(
        cluster.wait_for_command("the removal of the registration binding", gone).await.0,
        contact
    );
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn simultaneous_disconnects_are_all_processed() {
    let cluster = MockCluster::start(1).await;
    let gateway = crate::gateway(&cluster).await;
    let open = async |enough: &dyn Fn(usize) -> bool| {
        let began = Instant::now();
        loop {
            let metrics = http_get(gateway.http().unwrap(), "/metrics").await;
            let gauge = "cordboard_gateway_sip_connections{transport=\"tcp\"} ";
            let open = metrics.lines().find_map(|line| line.strip_prefix(gauge)?.parse().ok());
            if open.is_some_and(enough) {
                return;
            }
            assert!(began.elapsed() < TIMEOUT, "timed out with {open:?} open connections");
            sleep(Duration::from_millis(10)).await;
        }
    };
    let connections = futures::future::join_all((0..200).map(|_| tcp_connect(gateway.sip()))).await;
    open(&|count| count >= 200).await;
    drop(connections);
    // Wait until the gateway has closed the test's connections. One may remain, which belongs to
    // the gateway's own health probe.
    open(&|count| count <= 1).await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn slow_and_silent_connections_are_closed_without_affecting_others() {
    let (cluster, files) = (MockCluster::start(1).await, TestCertificate::new());
    let mut config = tls_config(&cluster, &files);
    config.limits.first_message_ms_max = SHORT_MS;
    config.limits.handshake_ms_max = SHORT_MS;
    let gateway = ready_gateway(config).await;
    let at = |transport| gateway.transport(transport).unwrap();
    let mut good = SipPeer::tcp(gateway.sip()).await;
    good.send(&good.invite("good", "5000")).await;
    good.expect("SIP/2.0 100").await;
    // Open connections that never send a SIP message, some with and some without a TLS or WebSocket
    // handshake. The gateway must close them all.
    let tls_stream = tls_connect(at(Transport::Tls), &files, false).await.unwrap();
    let socket =
        open_websocket(tcp_connect(at(Transport::Ws)).await, Some("sip"), None).await.unwrap();
    tokio::join!(
        wait_for_close(tcp_connect(gateway.sip()).await),
        wait_for_close(tcp_connect(at(Transport::Tls)).await),
        wait_for_close(tcp_connect(at(Transport::Ws)).await),
        wait_for_close(tcp_connect(at(Transport::Wss)).await),
        wait_for_close(tls_stream),
        wait_for_close(socket.into_inner()),
        // These two clients send data but never a complete SIP message. One sends single bytes and
        // the other sends only CRLF keep-alives.
        send_until_closed(gateway.sip(), "I"),
        send_until_closed(gateway.sip(), "\r\n\r\n"),
    );
    // The metrics count closed connections by reason and open ones by transport.
    let is_counted = |metrics: &str| {
        let closed = ["slow", "handshake"].iter().all(|reason| {
            let start =
                format!("cordboard_gateway_sip_connections_closed_total{{reason=\"{reason}\"}} ");
            let count = metrics.lines().find_map(|line| line.strip_prefix(&start));
            count.is_some_and(|count| count.parse::<u32>().is_ok_and(|count| count >= 3))
        });
        let open = |transport, count| {
            metrics.contains(&format!(
                "cordboard_gateway_sip_connections{{transport=\"{transport}\"}} {count}\n"
            ))
        };
        closed && open("tcp", 1) && open("wss", 0)
    };
    let began = Instant::now();
    loop {
        let metrics = http_get(gateway.http().unwrap(), "/metrics").await;
        if is_counted(&metrics) {
            break;
        }
        assert!(began.elapsed() < TIMEOUT, "{metrics}");
        sleep(Duration::from_millis(10)).await;
    }
    // The TCP client that sent a complete INVITE must still be connected, although it has been idle
    // since then.
    cluster.order(
        cluster.wait_for_offer().await.call,
        1,
        LegInstruction::Alert(AlertCaller::default()),
    );
    good.expect("SIP/2.0 180").await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn websocket_rejects_wrong_subprotocol_origin_and_oversized_frames() {
    let (cluster, files) = (MockCluster::start(1).await, TestCertificate::new());
    let mut config = tls_config(&cluster, &files);
    config.ws_origins = vec!["https://desk.example".to_owned()];
    config.limits.message_bytes_max = 4_096;
    config.limits.ws_ping_ms = 1_000;
    config.limits.probe_ms = 50;
    // The mock cluster sends no instruction for this test's call until the other connections have
    // been tested. Raise the timeout, so that the gateway does not give up on the call.
    config.limits.first_order_timeout_ms = 60_000;
    let gateway = ready_gateway(config).await;
    let address = gateway.transport(Transport::Ws).unwrap();
    let refused = |outcome: Result<_, Error>| match outcome {
        Err(Error::Http(response)) => response.status(),
        other => panic!(
            "the handshake was not refused with an HTTP status; success: {:?}",
            other.is_ok()
        ),
    };
    for protocol in [None, Some("chat"), Some("sipx, msrp")] {
        let outcome =
            open_websocket(tcp_connect(address).await, protocol, Some("https://desk.example"))
                .await;
        assert_eq!(refused(outcome), StatusCode::BAD_REQUEST);
    }
    let outcome =
        open_websocket(tcp_connect(address).await, Some("sip"), Some("https://evil.example")).await;
    assert_eq!(refused(outcome), StatusCode::FORBIDDEN);

    let socket =
        open_websocket(tcp_connect(address).await, Some("chat, sip"), Some("https://desk.example"))
            .await
            .unwrap();
    let mut caller = SipPeer::websocket("WS", socket, address, address).await;
    caller.send(&caller.invite("ws", "5000")).await;
    caller.expect("SIP/2.0 100").await;
    let mut large = open_websocket(tcp_connect(address).await, Some("sip"), None).await.unwrap();
    let _ = futures::SinkExt::send(&mut large, Message::text("x".repeat(5_000))).await;
    wait_for_close(large.into_inner()).await;
    // The gateway closes a WebSocket that ignores pings. The caller's WebSocket stays open, because
    // reading from it answers the pings.
    let unresponsive =
        open_websocket(tcp_connect(address).await, Some("sip"), None).await.unwrap().into_inner();
    let mut stays = std::pin::pin!(caller.expect("SIP/2.0 180"));
    tokio::select! {
        () = wait_for_close(unresponsive) => {}
        _ = &mut stays => panic!("received 180 Ringing before the cluster ordered it"),
    }
    cluster.order(
        cluster.wait_for_offer().await.call,
        1,
        LegInstruction::Alert(AlertCaller::default()),
    );
    stays.await;
    wait_until("the gateway's health probe to succeed", || gateway.is_ready().then_some(())).await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn crossing_bye_is_answered_over_tcp() {
    let cluster = MockCluster::start(1).await;
    let gateway = crate::gateway(&cluster).await;
    let mut caller = SipPeer::tcp(gateway.sip()).await;
    caller.send(&caller.invite("crossing", "5000")).await;
    let call = cluster.wait_for_offer().await.call;
    cluster.order(call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, "crossing", &ok)).await;
    cluster.order(
        call,
        1,
        LegInstruction::Gone(ReleaseLeg { sip_status: 480, reason: "over".into() }),
    );
    let ours = caller.expect("BYE").await;
    for answered in [false, true] {
        let theirs = caller.in_dialog("BYE", 2 + u32::from(answered), "crossing", &ok);
        caller.send(&theirs).await;
        // The caller's BYE has crossed the gateway's own BYE, but it must still get a response.
        // Over TCP, the caller would otherwise wait for the 32 s transaction timeout.
        let answer = caller.expect("SIP/2.0 ").await;
        assert!(answer.header("CSeq").ends_with("BYE"), "{}", answer.0);
        if !answered {
            caller.send(&ours.response("200 OK", "", "")).await;
            cluster.wait_for_end(call, 1).await;
        }
    }
    gateway.stop().await;
}
