//! Starts a cluster, and connects calls through SIP and a queue, one after the other.

use std::{
    collections::BTreeMap,
    fs,
    io::{BufRead as _, BufReader, Read as _, Write as _},
    net::{SocketAddr, TcpStream, UdpSocket},
    path::Path,
    sync::{Arc, atomic::Ordering},
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use tests::{background_thread::BackgroundThread, port_reservation::ReservedPortRange};
use tokio_rustls::rustls::{ClientConfig, ClientConnection, RootCertStore, StreamOwned};

use super::{MediaVariant, Relay, rtp_legs::RtpCall};
use crate::{
    LoadTestOptions,
    load_test_cluster::{CallAnswerTiming, LoadTestCluster, QUEUE_DID},
    minimal_sip_parser::{body, build_response, header, status, uri},
    process_usage::{by_process, cpu},
};

const SIP_TIMEOUT: Duration = Duration::from_secs(10);
/// This stays below the rate at which a gateway admits requests from one address.
const CALL_INTERVAL: Duration = Duration::from_millis(12);

struct Cordboard {
    cluster: LoadTestCluster,
    _phones: [BackgroundThread; 2],
    _database: Option<TestDatabase>,
    _ports: ReservedPortRange,
}

/// The callers' or the agents' connection to the gateway.
enum SipConnection {
    Udp(UdpSocket),
    /// SDES keys require TLS.
    Tls(Box<BufReader<StreamOwned<ClientConnection, TcpStream>>>),
}

pub(super) fn start(
    options: &LoadTestOptions,
    variant: MediaVariant,
    calls: &mut [RtpCall],
) -> anyhow::Result<Box<dyn Relay>> {
    let (ports, folder) = (ReservedPortRange::reserve()?, tempfile::tempdir()?);
    let tls_address = SocketAddr::from(([127, 0, 0, 1], ports.next_port()?));
    let mut options = options.clone();
    // The benchmark measures a full gateway too.
    options.gateway_flags.push("--media-load-max=100".into());
    let roots = enable_tls(&mut options, tls_address, folder.path())?;
    let database = (variant == MediaVariant::Recording).then(TestDatabase::sqlite);
    let (cluster, agents_port) = LoadTestCluster::with_database(
        &options,
        CallAnswerTiming::OnAgent,
        u32::try_from(calls.len())?,
        1,
        database.as_ref().map(TestDatabase::url),
    )?;
    configure(&cluster, variant)?;
    let mut agents = SipConnection::udp(UdpSocket::bind(("127.0.0.1", agents_port))?, cluster.sip)?;
    let mut callers = match variant {
        MediaVariant::Srtp => SipConnection::tls(tls_address, roots)?,
        _ => SipConnection::udp(ports.socket()?, cluster.sip)?,
    };
    for (number, call) in calls.iter_mut().enumerate() {
        let began = Instant::now();
        connect(number, call, variant, [&mut callers, &mut agents])
            .with_context(|| format!("call {number} was not connected"))?;
        std::thread::sleep(CALL_INTERVAL.saturating_sub(began.elapsed()));
    }
    let _phones = [callers.answer_probes()?, agents.answer_probes()?];
    Ok(Box::new(Cordboard { cluster, _phones, _database: database, _ports: ports }))
}

/// Adds the gateway's flags for SIP over TLS, and returns its certificate.
fn enable_tls(
    options: &mut LoadTestOptions,
    address: SocketAddr,
    folder: &Path,
) -> anyhow::Result<RootCertStore> {
    let generated = rcgen::generate_simple_self_signed(vec![address.ip().to_string()])?;
    let (certificate, key) = (folder.join("tls.pem"), folder.join("tls.key"));
    fs::write(&certificate, generated.cert.pem())?;
    fs::write(&key, generated.signing_key.serialize_pem())?;
    options.gateway_flags.extend([
        format!("--tls-listen={address}"),
        format!("--tls-certificate={}", certificate.display()),
        format!("--tls-key={}", key.display()),
    ]);
    let mut roots = RootCertStore::empty();
    roots.add(generated.cert.der().clone())?;
    Ok(roots)
}

fn configure(cluster: &LoadTestCluster, variant: MediaVariant) -> anyhow::Result<()> {
    let document = match variant {
        MediaVariant::G711 | MediaVariant::Srtp => return Ok(()),
        MediaVariant::Recording => "kind: Queue\nname: load\nanswer: on-agent\nrecording: always\n",
        MediaVariant::Opus => "kind: Trunk\nname: load\naddresses: [127.0.0.1]\ncodecs: [opus]\n",
    };
    cluster.apply_documents(document)
}

fn connect(
    number: usize,
    call: &mut RtpCall,
    variant: MediaVariant,
    [callers, agents]: [&mut SipConnection; 2],
) -> anyhow::Result<()> {
    let (transport, address) = callers.local_address()?;
    let caller = (100_000 + number).to_string();
    let request = |method: &str, target: &str, to: &str| {
        format!(
            "{method} {target} SIP/2.0\r\nVia: SIP/2.0/{transport} {address};branch=z9hG4bK{method}{caller}\r\n\
             Max-Forwards: 70\r\nFrom: <sip:{caller}@127.0.0.1>;tag=c\r\nTo: {to}\r\nCall-ID: {caller}\r\n\
             CSeq: 1 {method}\r\nContact: <sip:{caller}@{address};transport={transport}>\r\n"
        )
    };
    let target = format!("sip:{QUEUE_DID}@127.0.0.1");
    let offer = body(&call.caller.sdp(variant)?);
    callers.send(&(request("INVITE", &target, &format!("<{target}>")) + &offer))?;
    let invite = agents
        .wait_for(|text| text.starts_with("INVITE") && header(text, "From").contains(&caller))?;
    let contact = format!("sip:agent@{}", agents.local_address()?.1);
    let answer = call.agent.sdp(MediaVariant::G711)?;
    agents.send(&build_response(&invite, "200 OK", "a", &contact, &answer))?;
    let response =
        callers.wait_for(|text| status(text) >= Some(200) && header(text, "Call-ID") == caller)?;
    ensure!(status(&response) == Some(200), "the gateway responded {response}");
    let ack = request("ACK", uri(header(&response, "Contact")), header(&response, "To"));
    callers.send(&(ack + &body("")))?;
    call.caller.connect(&response)?;
    call.agent.connect(&invite)
}

impl SipConnection {
    fn udp(socket: UdpSocket, gateway: SocketAddr) -> anyhow::Result<Self> {
        socket.connect(gateway)?;
        socket.set_read_timeout(Some(SIP_TIMEOUT))?;
        Ok(Self::Udp(socket))
    }

    fn tls(gateway: SocketAddr, roots: RootCertStore) -> anyhow::Result<Self> {
        let config = ClientConfig::builder_with_provider(Arc::new(mtls::crypto_provider()))
            .with_safe_default_protocol_versions()?
            .with_root_certificates(roots)
            .with_no_client_auth();
        let socket = TcpStream::connect(gateway)?;
        socket.set_read_timeout(Some(SIP_TIMEOUT))?;
        socket.set_nodelay(true)?;
        let connection = ClientConnection::new(Arc::new(config), gateway.ip().into())?;
        Ok(Self::Tls(Box::new(BufReader::new(StreamOwned::new(connection, socket)))))
    }

    fn local_address(&self) -> anyhow::Result<(&'static str, SocketAddr)> {
        Ok(match self {
            Self::Udp(socket) => ("UDP", socket.local_addr()?),
            Self::Tls(stream) => ("TLS", stream.get_ref().sock.local_addr()?),
        })
    }

    fn send(&mut self, message: &str) -> anyhow::Result<()> {
        Ok(match self {
            Self::Udp(socket) => socket.send(message.as_bytes()).map(drop),
            Self::Tls(stream) => stream.get_mut().write_all(message.as_bytes()),
        }?)
    }

    /// Keeps answering the probes of the calls that had no audio while others were connected.
    fn answer_probes(mut self) -> anyhow::Result<BackgroundThread> {
        let stop_check = Some(Duration::from_millis(200));
        match &self {
            Self::Udp(socket) => socket.set_read_timeout(stop_check),
            Self::Tls(stream) => stream.get_ref().sock.set_read_timeout(stop_check),
        }?;
        Ok(BackgroundThread::start(move |done| {
            while !done.load(Ordering::Relaxed) {
                let _ = self.wait_for(|_| false);
                std::thread::sleep(CALL_INTERVAL);
            }
        }))
    }

    /// Returns the next wanted message, and answers the gateway's liveness probes meanwhile.
    fn wait_for(&mut self, is_wanted: impl Fn(&str) -> bool) -> anyhow::Result<String> {
        let began = Instant::now();
        loop {
            let message = self.receive()?;
            if is_wanted(&message) {
                return Ok(message);
            }
            if message.starts_with("OPTIONS") || message.starts_with("UPDATE") {
                self.send(&build_response(&message, "200 OK", "", "", ""))?;
            }
            ensure!(began.elapsed() < SIP_TIMEOUT, "the expected SIP message did not arrive");
        }
    }

    fn receive(&mut self) -> anyhow::Result<String> {
        match self {
            Self::Udp(socket) => {
                let mut datagram = [0; 4_096];
                let length = socket.recv(&mut datagram)?;
                Ok(String::from_utf8_lossy(&datagram[..length]).into_owned())
            }
            Self::Tls(stream) => {
                let mut message = String::new();
                while !message.ends_with("\r\n\r\n") {
                    ensure!(
                        stream.read_line(&mut message)? > 0,
                        "the gateway closed the connection"
                    );
                }
                let length = header(&message, "Content-Length").parse().unwrap_or(0);
                stream.take(length).read_to_string(&mut message)?;
                Ok(message)
            }
        }
    }
}

impl Relay for Cordboard {
    fn cpu_seconds(&self) -> anyhow::Result<BTreeMap<&'static str, f64>> {
        let used = by_process(&cpu(&self.cluster.processes)?);
        let [gateway, worker] = ["g1", "w1"].map(|id| used.get(id).copied().unwrap_or_default());
        let all = used.values().sum::<f64>() - worker;
        Ok([("all", all), ("gateway", gateway), ("worker", worker)].into())
    }
}
