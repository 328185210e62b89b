//! Tests health checks, readiness, metrics, tracing, shutdown and agent registration.

use std::{
    net::SocketAddr,
    sync::{Arc, Mutex},
    time::{Duration, Instant},
};

use gateway::Gateway;
use md5::{Digest as _, Md5};
use opentelemetry_proto::tonic::{
    collector::trace::v1::{
        ExportTraceServiceRequest, ExportTraceServiceResponse,
        trace_service_server::{TraceService, TraceServiceServer},
    },
    trace::v1::Span,
};
use proto::v1::{Credential, PlayAudio, command::Kind, order::LegInstruction};
use tokio::{
    io::{AsyncReadExt as _, AsyncWriteExt as _},
    net::{TcpListener, TcpStream},
};
use tokio_stream::wrappers::TcpListenerStream;
use tonic::{Request, Response, Status};

use crate::{
    basic_calls::connect_call, config, gateway, mock_cluster::MockCluster, ready_gateway,
    test_sip_peer::SipPeer, wait_until,
};

pub async fn http_get(address: SocketAddr, path: &str) -> String {
    let mut stream = TcpStream::connect(address).await.unwrap();
    stream
        .write_all(
            format!("GET {path} HTTP/1.1\r\nHost: g\r\nConnection: close\r\n\r\n").as_bytes(),
        )
        .await
        .unwrap();
    let mut response = String::new();
    stream.read_to_string(&mut response).await.unwrap();
    response
}

/// Waits until a metric's value satisfies `predicate`.
pub async fn wait_for_metric(http: SocketAddr, name: &str, predicate: impl Fn(u64) -> bool) {
    let poll = async {
        loop {
            let metrics = http_get(http, "/metrics").await;
            let value =
                metrics.lines().find_map(|line| line.strip_prefix(name)?.trim().parse().ok());
            if predicate(value.unwrap_or_default()) {
                return;
            }
            tokio::time::sleep(Duration::from_millis(20)).await;
        }
    };
    tokio::time::timeout(crate::TIMEOUT, poll)
        .await
        .unwrap_or_else(|_| panic!("the metric {name} never reached the expected value"));
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unconfigured_gateway_is_healthy_but_not_ready() {
    let cluster = MockCluster::start(1).await;
    cluster.edit_config(|view| view.version = 0);
    let gateway = Gateway::start(config(&cluster)).await.unwrap();
    let http = gateway.http().unwrap();
    assert!(http_get(http, "/health").await.starts_with("HTTP/1.1 200"));
    assert!(http_get(http, "/ready").await.starts_with("HTTP/1.1 503"));
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("early", "5000")).await;
    let refusal = caller.expect("SIP/2.0 503").await;
    assert!(!refusal.header("Retry-After").is_empty());
    let mut caller = SipPeer::tcp(gateway.sip()).await;
    caller.send(&caller.invite("earlytcp", "5000")).await;
    caller.expect("SIP/2.0 503").await;
    cluster.edit_config(|view| view.version = 1);
    wait_until("readiness", || gateway.is_ready().then_some(())).await;
    assert!(http_get(http, "/ready").await.starts_with("HTTP/1.1 200"));
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn grpc_health_and_reflection_are_served() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let url = format!("http://{}", gateway.grpc());
    let channel = tonic::transport::Endpoint::from_shared(url).unwrap().connect().await.unwrap();
    let mut health = tonic_health::pb::health_client::HealthClient::new(channel.clone());
    let mut status = 0;
    for _ in 0..100 {
        let request = tonic_health::pb::HealthCheckRequest { service: String::new() };
        status = health.check(request).await.unwrap().into_inner().status;
        if status == 1 {
            break;
        }
        tokio::time::sleep(Duration::from_millis(50)).await;
    }
    assert_eq!(status, 1, "serving");
    use tonic_reflection::pb::v1::{
        ServerReflectionRequest, server_reflection_client::ServerReflectionClient,
        server_reflection_request::MessageRequest,
    };
    let request = ServerReflectionRequest {
        host: String::new(),
        message_request: Some(MessageRequest::ListServices(String::new())),
    };
    let requests = futures::stream::once(std::future::ready(request));
    let mut replies = ServerReflectionClient::new(channel)
        .server_reflection_info(requests)
        .await
        .unwrap()
        .into_inner();
    assert!(format!("{:?}", replies.message().await.unwrap()).contains("grpc.health.v1.Health"));
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn metrics_reflect_a_call_without_personal_data() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("counted", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(
        offer.call,
        1,
        LegInstruction::Listen(PlayAudio { prompt: "music".into(), ..PlayAudio::default() }),
    );
    caller.expect("SIP/2.0 200").await;
    let text = http_get(gateway.http().unwrap(), "/metrics").await;
    for line in [
        "cordboard_gateway_calls_offered_total 1",
        "cordboard_gateway_sip_in_total{kind=\"INVITE\"} 1",
        "cordboard_gateway_legs{phase=\"listening\"} 1",
        "cordboard_gateway_outcomes_total{result=\"accepted\"}",
        "cordboard_gateway_commands_pending 0",
        "cordboard_gateway_media{count=\"open_legs\"} 1",
        "# EOF",
    ] {
        assert!(text.contains(line), "{line} is not in {text}");
    }
    let mut samples = text.lines().filter(|line| !line.starts_with("# HELP"));
    assert!(!samples.any(|line| line.contains("ann")), "the metrics contain no caller name");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn shutdown_refuses_new_calls_and_ends_existing_ones_in_time() {
    let cluster = MockCluster::start(1).await;
    let mut config = config(&cluster);
    config.drain_ms = 1_500;
    let gateway = ready_gateway(config).await;
    let (mut caller, mut agent, call) = connect_call(&cluster, gateway.sip(), "stopped").await;
    let sip = gateway.sip();
    let began = Instant::now();
    let stopping = tokio::spawn(gateway.stop());
    let mut late = SipPeer::udp(sip).await;
    // Calls that arrive before the shutdown has started are accepted, so keep calling until one is
    // refused.
    let refused = async {
        for attempt in 0.. {
            late.send(&late.invite(&format!("late{attempt}"), "5000")).await;
            let own = format!("late{attempt}@test");
            let response = loop {
                let response = late.expect("SIP/2.0 ").await;
                if response.header("Call-ID") == own {
                    break response;
                }
            };
            if response.0.starts_with("SIP/2.0 503") {
                return response;
            }
        }
        unreachable!("the loop only ends by returning")
    };
    let response = tokio::time::timeout(crate::TIMEOUT, refused)
        .await
        .expect("the stopping gateway eventually refuses calls");
    assert!(!response.header("Retry-After").is_empty());
    for peer in [&mut caller, &mut agent] {
        let bye = peer.expect("BYE").await;
        peer.send(&bye.response("200 OK", "", "")).await;
    }
    cluster.wait_for_end(call, 1).await;
    cluster.wait_for_end(call, 2).await;
    stopping.await.unwrap();
    assert!(began.elapsed() < Duration::from_secs(6));
}

fn md5(text: &str) -> String {
    Md5::digest(text).iter().map(|byte| format!("{byte:02x}")).collect()
}

async fn register(peer: &mut SipPeer, agent: &str, password: &str) {
    register_with(peer, agent, password, "").await;
}

/// Adds credentials for an agent with the password `right`.
pub fn add_agent(cluster: &MockCluster, agent: &str) {
    let ha1_md5 = Md5::digest(format!("{agent}:cordboard:right")).to_vec();
    cluster.edit_config(|view| {
        view.credentials.push(Credential {
            agent: agent.into(),
            shard: 1,
            ha1_md5,
            ha1_sha256: vec![0; 32],
            ..Credential::default()
        });
    });
}

/// Registers `agent` with SIP digest authentication, adding the given extra header lines to the
/// REGISTER request.
pub async fn register_with(peer: &mut SipPeer, agent: &str, password: &str, extra_headers: &str) {
    peer.send(&peer.register(agent, 1, "")).await;
    let challenge = peer.expect("SIP/2.0 401").await;
    let challenges = challenge.headers("WWW-Authenticate");
    let challenge = challenges
        .iter()
        .find(|challenge| !challenge.contains("SHA-256"))
        .unwrap_or_else(|| panic!("no MD5 challenge in {challenges:?}"));
    let nonce = challenge.split("nonce=\"").nth(1).unwrap().split('"').next().unwrap();
    let uri = format!("sip:{}", peer.gateway);
    let (ha1, ha2) =
        (md5(&format!("{agent}:cordboard:{password}")), md5(&format!("REGISTER:{uri}")));
    let response = md5(&format!("{ha1}:{nonce}:00000001:c:auth:{ha2}"));
    let authorization = format!(
        "Authorization: Digest username=\"{agent}\", realm=\"cordboard\", nonce=\"{nonce}\", uri=\"{uri}\", \
         response=\"{response}\", algorithm=MD5, qop=auth, nc=00000001, cnonce=\"c\"\r\n{extra_headers}"
    );
    peer.send(&peer.register(agent, 2, &authorization)).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn registration_requires_the_correct_password() {
    let cluster = MockCluster::start(1).await;
    add_agent(&cluster, "agent7");
    let gateway = gateway(&cluster).await;
    let mut phone = SipPeer::udp(gateway.sip()).await;
    register(&mut phone, "agent7", "wrong").await;
    let refusal = phone.expect("SIP/2.0 4").await;
    assert!(
        refusal.0.starts_with("SIP/2.0 401") || refusal.0.starts_with("SIP/2.0 403"),
        "{}",
        refusal.0
    );
    assert!(cluster.submissions().is_empty(), "no command is submitted to the cluster");
    let mut phone = SipPeer::udp(gateway.sip()).await;
    register(&mut phone, "agent7", "right").await;
    phone.expect("SIP/2.0 200").await;
    let binding = cluster
        .wait_for_command("the registration binding", |kind| match kind {
            Kind::RegisterContact(binding) => Some(binding.clone()),
            _ => None,
        })
        .await;
    assert_eq!(
        (binding.agent.as_str(), binding.gateway.as_str(), binding.expires_seconds),
        ("agent7", "g1", 300)
    );
    assert!(binding.contact.contains(&phone.address.to_string()), "{}", binding.contact);
    gateway.stop().await;
}

/// A mock OTLP collector that stores the spans it receives.
#[derive(Clone, Default)]
struct MockTraceCollector {
    spans: Arc<Mutex<Vec<Span>>>,
}

#[tonic::async_trait]
impl TraceService for MockTraceCollector {
    async fn export(
        &self,
        request: Request<ExportTraceServiceRequest>,
    ) -> Result<Response<ExportTraceServiceResponse>, Status> {
        let spans = request
            .into_inner()
            .resource_spans
            .into_iter()
            .flat_map(|r| r.scope_spans)
            .flat_map(|s| s.spans);
        self.spans.lock().unwrap().extend(spans);
        Ok(Response::new(ExportTraceServiceResponse::default()))
    }
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateway_traces_refused_calls_and_propagates_context_for_accepted_ones() {
    let collector = MockTraceCollector::default();
    let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
    let otlp = format!("http://{}", listener.local_addr().unwrap());
    let server = tonic::transport::Server::builder()
        .add_service(TraceServiceServer::new(collector.clone()))
        .serve_with_incoming(TcpListenerStream::new(listener));
    tokio::spawn(server);
    let cluster = MockCluster::start(1).await;
    let mut config = config(&cluster);
    config.otlp = Some(otlp);
    let gateway = ready_gateway(config).await;
    let (_caller, _agent, call) = connect_call(&cluster, gateway.sip(), "traced").await;
    let traceparent =
        cluster.submissions().first().unwrap().1.trace.as_ref().unwrap().traceparent.clone();
    assert_eq!(traceparent, telemetry::traceparent(call, true), "every call is sampled by default");

    let mut unknown_caller = SipPeer::udp(gateway.sip()).await;
    unknown_caller.send(&unknown_caller.invite("nobody", "0041441234567")).await;
    unknown_caller.expect("SIP/2.0 404").await;
    let spans = wait_until("the span of the refused call", || {
        Some(collector.spans.lock().unwrap().clone()).filter(|it| !it.is_empty())
    });
    let [span] = &spans.await[..] else {
        panic!("expected one span, because the nodes trace the accepted call")
    };
    assert_eq!((span.name.as_str(), span.parent_span_id.len()), ("call", 0));
    assert_eq!(span.status.as_ref().unwrap().message, "the dialled number is not configured");
    let text = format!("{span:?}");
    assert!(!text.contains("0041441234567") && !text.contains("127.0.0.1"), "{text}");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn refused_calls_are_reported_with_their_reason() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    for attempt in ["one", "two"] {
        caller.send(&caller.invite(attempt, "4711")).await;
        caller.expect("SIP/2.0 404").await;
    }
    let seen = wait_until("the report of both refused calls", || {
        let refused = cluster.refused();
        refused.iter().any(|row| row.times == 2).then_some(refused)
    });
    let [row] = &seen.await[..] else { panic!("both refused calls share one row") };
    assert_eq!(
        (row.number.as_str(), row.source.as_str(), row.trunk.as_str()),
        ("4711", "127.0.0.1", "loopback")
    );
    assert_eq!(
        (row.sip_status, row.reason.as_str()),
        (404, "the dialled number is not configured")
    );

    cluster.edit_config(|view| {
        view.version += 1;
        view.trunks.clear();
    });
    cluster.close_follow_streams();
    wait_until("the gateway to load the new configuration", || {
        (gateway.directory_version() == 2).then_some(())
    })
    .await;
    // The SIP worker receives the configuration a moment later, and responds with 404 until then.
    for attempt in 0.. {
        assert!(attempt < 1000, "the SIP worker still accepts the removed trunk");
        caller.send(&caller.invite(&format!("later{attempt}"), "4711")).await;
        if caller.expect("SIP/2.0 40").await.0.starts_with("SIP/2.0 403") {
            break;
        }
        tokio::time::sleep(std::time::Duration::from_millis(10)).await;
    }
    let unknown_caller = wait_until("the report of the call from an unknown source", || {
        cluster.refused().into_iter().find(|row| row.trunk.is_empty())
    });
    assert_eq!(unknown_caller.await.reason, "the source address matches no trunk");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rtp_timeout_ends_a_leg_whose_dialog_is_gone() {
    let cluster = MockCluster::start(1).await;
    let mut config = config(&cluster);
    config.limits.rtp_timeout_ms = 200;
    let gateway = ready_gateway(config).await;
    let (_caller, mut agent, call) = connect_call(&cluster, gateway.sip(), "gone").await;
    let options = agent.expect("OPTIONS").await;
    agent.send(&options.response("481 No Such Call", "", "")).await;
    let end = cluster.wait_for_end(call, 2).await;
    assert_eq!(end.cause(), proto::v1::EndCause::Failed, "{end:?}");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn hep_server_receives_messages_with_the_call_id() {
    let cluster = MockCluster::start(1).await;
    let homer = tokio::net::UdpSocket::bind("127.0.0.1:0").await.unwrap();
    let hep = Some(homer.local_addr().unwrap().to_string());
    let gateway = Gateway::start(gateway::GatewayConfig { hep, ..config(&cluster) }).await.unwrap();
    wait_until("readiness", || gateway.is_ready().then_some(())).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("seen", "5000")).await;
    caller.expect("SIP/2.0 100").await;
    let call = cluster.wait_for_offer().await.call;
    for begin in ["INVITE sip:5000", "SIP/2.0 100"] {
        let mut packet = vec![0; 65_535];
        let got = tokio::time::timeout(crate::TIMEOUT, homer.recv(&mut packet))
            .await
            .expect("the HEP server receives the SIP message")
            .unwrap();
        packet.truncate(got);
        assert_eq!(
            (&packet[..4], usize::from(u16::from_be_bytes([packet[4], packet[5]]))),
            (&b"HEP3"[..], got)
        );
        let mut chunks = std::collections::BTreeMap::new();
        let mut rest = &packet[6..];
        while let [0, 0, high, low, long, short, ..] = *rest {
            let length = usize::from(u16::from_be_bytes([long, short]));
            chunks.insert(u16::from_be_bytes([high, low]), &rest[6..length]);
            rest = &rest[length..];
        }
        assert!(rest.is_empty());
        assert!(
            chunks[&15].starts_with(begin.as_bytes()),
            "{}",
            String::from_utf8_lossy(chunks[&15])
        );
        assert_eq!(chunks[&17], format!("{call:016x}").as_bytes());
        let port = if begin.starts_with("INVITE") { 8 } else { 7 };
        assert_eq!(chunks[&port], gateway.sip().port().to_be_bytes());
    }
    gateway.stop().await;
}
