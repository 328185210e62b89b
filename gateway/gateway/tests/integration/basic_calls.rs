//! Tests basic call flows.

use std::{net::SocketAddr, time::Duration};

use proto::v1::{
    self, AlertCaller, BridgeLeg, EndCause, PlayAudio, RejectionCode, ReleaseLeg, RingPhone,
    command::Kind, order::LegInstruction,
};
use tokio::time::timeout;

use crate::{
    TIMEOUT, config, gateway, mock_cluster::MockCluster, monitoring_and_lifecycle::wait_for_metric,
    ready_gateway, test_sip_peer::SipPeer, wait_until,
};

pub fn play_music() -> LegInstruction {
    LegInstruction::Listen(PlayAudio { prompt: "music".into(), ..PlayAudio::default() })
}

pub fn ring(agent: &SipPeer) -> LegInstruction {
    LegInstruction::Ring(RingPhone {
        contact: format!("sip:agent@{}", agent.address),
        agent: "agent".into(),
        caller: "ann".into(),
        caller_name: "Ann".into(),
        number: "5000".into(),
        queue: "support".into(),
        ..RingPhone::default()
    })
}

/// Connects a caller (leg 1) with an agent (leg 2). Returns both peers and the call ID.
pub async fn connect_call(
    cluster: &MockCluster,
    sip: SocketAddr,
    name: &str,
) -> (SipPeer, SipPeer, u64) {
    let mut caller = SipPeer::udp(sip).await;
    caller.send(&caller.invite(name, "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, LegInstruction::Alert(AlertCaller::default()));
    let agent = answered_agent(cluster, sip, offer.call).await;
    cluster.order(offer.call, 1, LegInstruction::Join(BridgeLeg { leg: 2 }));
    cluster.order(offer.call, 2, LegInstruction::Join(BridgeLeg { leg: 1 }));
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, name, &ok)).await;
    cluster
        .wait_for_command("the saved dialog state", |kind| {
            matches!(kind, Kind::ConfirmLeg(c) if c.leg == 1).then_some(())
        })
        .await;
    (caller, agent, offer.call)
}

/// Adds a simulated agent to `call` as leg 2. The agent's phone rings and answers, and is then
/// returned.
pub async fn answered_agent(cluster: &MockCluster, sip: SocketAddr, call: u64) -> SipPeer {
    let mut agent = SipPeer::udp(sip).await;
    cluster.order(call, 2, ring(&agent));
    let invite = agent.expect("INVITE").await;
    agent.send(&invite.response("180 Ringing", "", "")).await;
    let contact = format!("Contact: <sip:agent@{}>\r\n", agent.address);
    agent.send(&invite.response("200 OK", &contact, &agent.sdp())).await;
    agent.expect("ACK").await;
    let dialog_state = cluster
        .wait_for_command("the agent's answer", |kind| match kind {
            Kind::AnswerLeg(answer) if (answer.call, answer.leg) == (call, 2) => {
                Some(answer.passport.clone())
            }
            _ => None,
        })
        .await;
    assert!(!dialog_state.is_empty());
    agent
}

/// Builds an RTP packet with 20 ms of mu-law audio.
pub fn rtp(sequence: u16, fill: u8) -> Vec<u8> {
    let mut packet = vec![0x80, 0];
    packet.extend_from_slice(&sequence.to_be_bytes());
    packet.extend_from_slice(&(u32::from(sequence) * 160).to_be_bytes());
    packet.extend_from_slice(&[0, 0, 0, 9]);
    packet.extend_from_slice(&[fill; 160]);
    packet
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn caller_hears_music_talks_to_an_agent_and_hangs_up() {
    let cluster = MockCluster::start(3).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("whole", "5000")).await;
    caller.expect("SIP/2.0 100").await;
    let offer = cluster.wait_for_offer().await;
    assert_eq!(
        (offer.number.as_str(), offer.caller.as_str(), offer.caller_name.as_str()),
        ("5000", "ann", "Ann")
    );
    assert_eq!(
        (offer.gateway.as_str(), offer.incarnation),
        ("g1", cluster.watches()[0].1.incarnation)
    );

    cluster.order(offer.call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, "whole", &ok)).await;
    let mut buffer = [0; 400];
    let music = timeout(TIMEOUT, caller.rtp.recv(&mut buffer))
        .await
        .expect("the caller receives music on hold")
        .unwrap();
    assert_eq!(music, 172);

    let mut agent = answered_agent(&cluster, gateway.sip(), offer.call).await;
    cluster.order(offer.call, 1, LegInstruction::Join(BridgeLeg { leg: 2 }));
    cluster.order(offer.call, 2, LegInstruction::Join(BridgeLeg { leg: 1 }));
    let heard = timeout(TIMEOUT, async {
        for sequence in 0.. {
            let to = SocketAddr::new(gateway.sip().ip(), ok.audio_port());
            caller.rtp.send_to(&rtp(sequence, 0x2a), to).await.unwrap();
            let mut buffer = [0; 400];
            if let Ok(length) =
                timeout(Duration::from_millis(20), agent.rtp.recv(&mut buffer)).await
                && length.unwrap() == 172
                && buffer[12..172].iter().all(|byte| *byte == buffer[12])
            {
                return;
            }
        }
    });
    heard.await.expect("the agent hears the caller");

    caller.send(&caller.in_dialog("BYE", 2, "whole", &ok)).await;
    caller.expect("SIP/2.0 200").await;
    let end = cluster.wait_for_end(offer.call, 1).await;
    assert_eq!(end.cause(), EndCause::Hangup);
    cluster.order(
        offer.call,
        2,
        LegInstruction::Gone(ReleaseLeg { sip_status: 0, reason: "caller hung up".into() }),
    );
    let bye = agent.expect("BYE").await;
    agent.send(&bye.response("200 OK", "", "")).await;
    assert_eq!(cluster.wait_for_end(offer.call, 2).await.cause(), EndCause::Ordered);
    assert_eq!(
        cluster.find_commands(|kind| matches!(kind, Kind::EndLeg(_)).then_some(())).len(),
        2
    );
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn call_over_tcp_is_answered_and_ended() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::tcp(gateway.sip()).await;
    let invite = caller.invite("stream", "5000");
    let (first, second) = invite.split_at(100);
    caller.send(first).await;
    caller.send(second).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, "stream", &ok)).await;
    cluster
        .wait_for_command("the saved dialog state", |kind| {
            matches!(kind, Kind::ConfirmLeg(_)).then_some(())
        })
        .await;
    cluster.order(offer.call, 1, LegInstruction::Gone(ReleaseLeg::default()));
    let bye = caller.expect("BYE").await;
    caller.send(&bye.response("200 OK", "", "")).await;
    cluster.wait_for_end(offer.call, 1).await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn agent_is_called_over_tcp_if_the_contact_requests_it() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("tcpagent", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    let contact = format!("sip:agent@{};transport=tcp", listener.local_addr().unwrap());
    cluster.order(offer.call, 2, LegInstruction::Ring(RingPhone { contact, ..Default::default() }));
    let (mut stream, _) = timeout(TIMEOUT, listener.accept()).await.unwrap().unwrap();
    let mut buffer = vec![0; 4096];
    let length = timeout(TIMEOUT, tokio::io::AsyncReadExt::read(&mut stream, &mut buffer))
        .await
        .unwrap()
        .unwrap();
    assert!(buffer[..length].starts_with(b"INVITE "));
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn repeated_and_outdated_orders_have_no_effect() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("twice", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, LegInstruction::Alert(AlertCaller::default()));
    caller.expect("SIP/2.0 180").await;
    let mut agent = SipPeer::udp(gateway.sip()).await;
    cluster.order(offer.call, 2, ring(&agent));
    let invite = agent.expect("INVITE").await;
    agent.send(&invite.response("180 Ringing", "", "")).await;
    cluster.resend_orders();
    cluster.resend_orders();
    cluster.order_with_revision(
        offer.call,
        1,
        0,
        LegInstruction::Gone(ReleaseLeg { sip_status: 603, reason: String::new() }),
    );
    caller.expect_none("SIP/2.0", Duration::from_millis(300)).await;
    agent.expect_none("INVITE", Duration::from_millis(300)).await;
    assert!(cluster.find_commands(|kind| matches!(kind, Kind::EndLeg(_)).then_some(())).is_empty());
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn abandoned_call_is_reported_and_agent_ringing_is_cancelled() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("gaveup", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, LegInstruction::Alert(AlertCaller::default()));
    caller.expect("SIP/2.0 180").await;
    let mut agent = SipPeer::udp(gateway.sip()).await;
    cluster.order(offer.call, 2, ring(&agent));
    let invite = agent.expect("INVITE").await;
    agent.send(&invite.response("180 Ringing", "", "")).await;
    caller.send(&caller.cancel("gaveup", "5000")).await;
    let refusal = caller.expect("SIP/2.0 487").await;
    caller.send(&caller.ack_refusal("gaveup", "5000", &refusal)).await;
    assert_eq!(cluster.wait_for_end(offer.call, 1).await.cause(), EndCause::Cancelled);
    cluster.order(
        offer.call,
        2,
        LegInstruction::Gone(ReleaseLeg { sip_status: 487, reason: String::new() }),
    );
    let cancel = agent.expect("CANCEL").await;
    agent.send(&cancel.response("200 OK", "", "")).await;
    agent.send(&invite.response("487 Request Terminated", "", "")).await;
    agent.expect("ACK").await;
    assert_eq!(cluster.wait_for_end(offer.call, 2).await.cause(), EndCause::Ordered);
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn busy_and_unreachable_agents_are_reported_with_their_cause() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("busy", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    let mut agent = SipPeer::udp(gateway.sip()).await;
    cluster.order(offer.call, 2, ring(&agent));
    let invite = agent.expect("INVITE").await;
    agent.send(&invite.response("486 Busy Here", "", "")).await;
    agent.expect("ACK").await;
    let end = cluster.wait_for_end(offer.call, 2).await;
    assert_eq!((end.cause(), end.sip_status), (EndCause::Busy, 486));
    let closed_port = std::net::UdpSocket::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
    let started = std::time::Instant::now();
    cluster.order(
        offer.call,
        3,
        LegInstruction::Ring(RingPhone {
            contact: format!("sip:agent@{closed_port}"),
            ..Default::default()
        }),
    );
    assert_eq!(cluster.wait_for_end(offer.call, 3).await.cause(), EndCause::Unreachable);
    assert!(started.elapsed() < Duration::from_secs(3), "an ICMP error ends the leg at once");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rejected_offer_rejects_the_invite_without_an_end_report() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    for (name, code, status) in [
        ("full", RejectionCode::LimitReached, "SIP/2.0 503"),
        ("gone", RejectionCode::UnknownNumber, "SIP/2.0 404"),
    ] {
        cluster.reject_next_offer(code);
        let mut caller = SipPeer::udp(gateway.sip()).await;
        caller.send(&caller.invite(name, "5000")).await;
        let refusal = caller.expect(status).await;
        caller.send(&caller.ack_refusal(name, "5000", &refusal)).await;
    }
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("nowhere", "4711")).await;
    caller.expect("SIP/2.0 404").await;
    assert_eq!(
        cluster.find_commands(|kind| matches!(kind, Kind::OfferCall(_)).then_some(())).len(),
        2
    );
    assert!(cluster.find_commands(|kind| matches!(kind, Kind::EndLeg(_)).then_some(())).is_empty());
    assert_eq!(cluster.wait_for_refusal("tenant-limit").await.tenant_number, 1);
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn rtp_port_exhaustion_rejects_the_call_with_media_cause() {
    let cluster = MockCluster::start(1).await;
    let taken = std::net::UdpSocket::bind("127.0.0.1:0").unwrap();
    let port = taken.local_addr().unwrap().port();
    let mut config = config(&cluster);
    (config.rtp_first, config.rtp_last) = (port, port);
    let gateway = ready_gateway(config).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("noport", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, play_music());
    let refusal = caller.expect("SIP/2.0 503").await;
    assert!(!refusal.header("Retry-After").is_empty());
    assert_eq!(cluster.wait_for_end(offer.call, 1).await.cause(), EndCause::Media);
    let listed = cluster.wait_for_refusal("overload").await;
    assert_eq!((&*listed.number, &*listed.reason), ("5000", "the gateway has no free RTP port"));
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn dtmf_digits_reach_the_shard() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("keys", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, "keys", &ok)).await;
    let body = "Signal=7\r\nDuration=160\r\n";
    let info = caller.in_dialog("INFO", 2, "keys", &ok).replace(
        "Content-Length: 0\r\n\r\n",
        &format!(
            "Content-Type: application/dtmf-relay\r\nContent-Length: {}\r\n\r\n{body}",
            body.len()
        ),
    );
    caller.send(&info).await;
    let digits = cluster
        .wait_for_command("the DTMF digit", |kind| match kind {
            Kind::PressDigits(v1::PressDigits { call, leg: 1, digits, .. })
                if *call == offer.call =>
            {
                Some(digits.clone())
            }
            _ => None,
        })
        .await;
    assert_eq!(digits, "7");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn concurrent_calls_on_two_workers_are_all_answered() {
    let cluster = MockCluster::start(1).await;
    let mut config = config(&cluster);
    config.lanes = 2;
    let gateway = ready_gateway(config).await;
    let mut callers = Vec::new();
    for number in 0..20 {
        let mut caller = SipPeer::udp(gateway.sip()).await;
        caller.send(&caller.invite(&format!("many{number}"), "5000")).await;
        callers.push(caller);
    }
    let calls = wait_until("all OfferCall commands", || {
        let calls = cluster.find_commands(|kind| match kind {
            Kind::OfferCall(offer) => Some(offer.call),
            _ => None,
        });
        (calls.len() == 20).then_some(calls)
    })
    .await;
    for call in calls {
        cluster.order(call, 1, play_music());
    }
    for (number, mut caller) in callers.into_iter().enumerate() {
        let ok = caller.expect("SIP/2.0 200").await;
        caller.send(&caller.in_dialog("ACK", 1, &format!("many{number}"), &ok)).await;
        caller.send(&caller.in_dialog("BYE", 2, &format!("many{number}"), &ok)).await;
        caller.expect("SIP/2.0 200 OK").await;
    }
    wait_until("all EndLeg commands", || {
        (cluster.find_commands(|kind| matches!(kind, Kind::EndLeg(_)).then_some(())).len() == 20)
            .then_some(())
    })
    .await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn early_media_and_answer_use_the_same_rtp_port() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("free", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, LegInstruction::Alert(AlertCaller { prompt: "music".into() }));
    let progress = caller.expect("SIP/2.0 183").await;
    let audio = |message: &str| {
        message.lines().find(|line| line.starts_with("m=audio ")).map(str::to_owned)
    };
    let port = audio(&progress.0).expect("the 183 response has an m=audio line");
    let sent = r#"cordboard_gateway_media{count="packets_sent"}"#;
    wait_for_metric(gateway.http().unwrap(), sent, |sent| sent > 0).await;
    cluster.order(offer.call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    assert_eq!(audio(&ok.0).unwrap_or_else(|| port.clone()), port);
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn call_still_rings_new_legs_after_its_originator_transferred_it() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let (mut caller, _agent, call) = connect_call(&cluster, gateway.sip(), "passed-on").await;
    cluster.order(
        call,
        1,
        LegInstruction::Gone(ReleaseLeg { sip_status: 0, reason: "transferred".into() }),
    );
    let bye = caller.expect("BYE").await;
    caller.send(&bye.response("200 OK", "", "")).await;
    cluster.wait_for_end(call, 1).await;
    let mut next = SipPeer::udp(gateway.sip()).await;
    cluster.order(call, 3, ring(&next));
    next.expect("INVITE").await;
    gateway.stop().await;
}
