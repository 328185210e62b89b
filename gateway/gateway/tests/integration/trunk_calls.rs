//! Tests outbound calls over trunks.

use std::time::Duration;

use proto::v1::{self, EndCause, command::Kind, order::LegInstruction};

use crate::{
    basic_calls::play_music, gateway, mock_cluster::MockCluster,
    monitoring_and_lifecycle::http_get, test_sip_peer::SipPeer,
};

/// Builds a trunk whose only SIP server is `peer`. Lower priorities are tried first.
pub fn trunk(name: &str, peer: &SipPeer, priority: u32) -> v1::TrunkRoute {
    let host = peer.address.ip().to_string();
    let host = v1::TrunkHost { host, port: peer.address.port().into(), ..v1::TrunkHost::default() };
    v1::TrunkRoute {
        trunk: Some(v1::Trunk {
            name: name.into(),
            hosts: vec![host],
            priority,
            ..v1::Trunk::default()
        }),
    }
}

pub fn dial(target: &str) -> LegInstruction {
    LegInstruction::Dial(v1::DialOut {
        target: target.to_owned(),
        caller: "ann".into(),
        ..v1::DialOut::default()
    })
}

#[tokio::test]
async fn chosen_caller_id_is_never_another_tenants_number() {
    let cluster = MockCluster::start(1).await;
    let mut carrier = SipPeer::udp("127.0.0.1:9".parse().unwrap()).await;
    let did = |number: &str, shard| v1::NumberRoute { number: number.into(), shard };
    cluster.edit_config(|view| {
        let mut route = trunk("only", &carrier, 1);
        route.trunk.as_mut().unwrap().assert_identity = true;
        view.routes = vec![route];
        view.numbers.extend([did("+4930555000", 2), did("+4940555000", 1)]);
    });
    let gateway = gateway(&cluster).await;
    carrier.gateway = gateway.sip();
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("out", "5000")).await;
    let call = cluster.wait_for_offer().await.call;
    cluster.order(call, 1, play_music());

    for (leg, is_caller_chosen, hidden, presented) in [
        (2, true, false, "+4940555000"),
        (3, true, true, "+4940555000"),
        (4, false, false, "004930555000"),
    ] {
        let (target, caller) = ("+4989".into(), "004930555000".into());
        let dial =
            v1::DialOut { target, caller, is_caller_chosen, hidden, ..v1::DialOut::default() };
        cluster.order(call, leg, LegInstruction::Dial(dial));
        let invite = carrier.expect("INVITE").await;
        assert!(invite.header("P-Asserted-Identity").contains(presented), "{}", invite.0);
        assert_eq!(invite.0.contains("30555000"), !is_caller_chosen, "{}", invite.0);
        carrier.send(&invite.response("486 Busy Here", "", "")).await;
        carrier.expect("ACK").await;
    }
    gateway.stop().await;
}

#[tokio::test]
async fn outbound_call_fails_over_on_503_but_not_on_busy() {
    let cluster = MockCluster::start(1).await;
    let nowhere = "127.0.0.1:9".parse().unwrap();
    let (mut first, mut second) = (SipPeer::udp(nowhere).await, SipPeer::udp(nowhere).await);
    cluster.edit_config(|view| {
        view.routes = vec![trunk("first", &first, 1), trunk("second", &second, 2)]
    });
    let gateway = gateway(&cluster).await;
    (first.gateway, second.gateway) = (gateway.sip(), gateway.sip());
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("out", "5000")).await;
    let call = cluster.wait_for_offer().await.call;
    cluster.order(call, 1, play_music());

    cluster.order(call, 2, dial("+4930"));
    let invite = first.expect("INVITE").await;
    assert!(
        invite.0.starts_with(&format!("INVITE sip:+4930@{} SIP/2.0\r\n", first.address)),
        "{}",
        invite.0
    );
    first.send(&invite.response("503 Service Unavailable", "", "")).await;
    first.expect("ACK").await;
    let again = second.expect("INVITE").await;
    assert_ne!(
        again.header("CSeq"),
        invite.header("CSeq"),
        "the retry is a new request with its own CSeq"
    );
    assert_ne!(again.header("Via"), invite.header("Via"));
    let contact = format!("Contact: <sip:x@{}>\r\n", second.address);
    second.send(&again.response("200 OK", &contact, &second.sdp())).await;
    second.expect("ACK").await;
    let answered =
        |kind: &Kind| matches!(kind, Kind::AnswerLeg(answer) if answer.leg == 2).then_some(());
    cluster.wait_for_command("the answer", answered).await;

    cluster.order(call, 3, dial("+4940"));
    let invite = first.expect("INVITE").await;
    first.send(&invite.response("486 Busy Here", "", "")).await;
    let end = cluster.wait_for_end(call, 3).await;
    assert_eq!((end.cause(), end.sip_status), (EndCause::Busy, 486));
    gateway.stop().await;
}

#[tokio::test]
async fn asserted_identity_is_trusted_only_if_the_trunk_enables_it() {
    for (asserts, caller) in [(true, "+4930"), (false, "ann")] {
        let cluster = MockCluster::start(1).await;
        cluster.edit_config(|view| {
            let addresses = vec!["127.0.0.1".to_owned()];
            let trunk = v1::Trunk {
                name: "near".into(),
                addresses,
                assert_identity: asserts,
                ..v1::Trunk::default()
            };
            view.routes = vec![v1::TrunkRoute { trunk: Some(trunk) }];
        });
        let gateway = gateway(&cluster).await;
        let mut peer = SipPeer::udp(gateway.sip()).await;
        let asserted = "P-Asserted-Identity: <sip:+4930@carrier.example>\r\nCSeq:";
        peer.send(&peer.invite("who", "5000").replacen("CSeq:", asserted, 1)).await;
        assert_eq!(cluster.wait_for_offer().await.caller, caller);
        let metrics = http_get(gateway.http().unwrap(), "/metrics").await;
        assert!(metrics.contains(r#"cordboard_gateway_trunk_calls{trunk="near"} 1"#), "{metrics}");
        gateway.stop().await;
    }
}

#[tokio::test]
async fn dialling_a_cluster_endpoint_is_blocked() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("in", "5000")).await;
    let call = cluster.wait_for_offer().await.call;
    cluster.order(call, 2, dial(&format!("sip:x@{}", cluster.endpoints()[0])));
    assert_eq!(cluster.wait_for_end(call, 2).await.sip_status, 403);
    cluster.order(call, 3, dial("+4930"));
    assert_eq!(cluster.wait_for_end(call, 3).await.cause(), EndCause::Unreachable);
    gateway.stop().await;
}

/// Sends one RTP packet with 20 ms of a constant A-law value.
pub async fn send_audio(peer: &SipPeer, to: u16, number: u16, octet: u8) {
    let mut packet = vec![0x80, 8];
    packet.extend(number.to_be_bytes());
    packet.extend((u32::from(number) * 160).to_be_bytes());
    packet.extend([0, 0, 0, 1]);
    packet.resize(12 + 160, octet);
    peer.rtp.send_to(&packet, ("127.0.0.1", to)).await.unwrap();
}

/// Asserts that audio flows from the peer `from` through the gateway to `peer`. It sends RTP
/// packets filled with `octet` to the gateway's port `to` until one arrives.
pub async fn expect_audio(peer: &SipPeer, from: &SipPeer, to: u16, octet: u8) {
    let mut packet = [0; 400];
    let listening = async {
        for number in u16::from(octet) * 256.. {
            send_audio(from, to, number, octet).await;
            let wait =
                tokio::time::timeout(Duration::from_millis(20), peer.rtp.recv_from(&mut packet));
            if let Ok(Ok((length, _))) = wait.await
                && packet[12..length].iter().all(|sent| *sent == octet)
            {
                return;
            }
        }
    };
    tokio::time::timeout(crate::TIMEOUT, listening).await.expect("the peer receives the audio");
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn consultation_early_media_moves_to_the_caller_when_the_agent_leaves() {
    let cluster = MockCluster::start(1).await;
    let mut carrier = SipPeer::udp("127.0.0.1:9".parse().unwrap()).await;
    cluster.edit_config(|view| view.routes = vec![trunk("only", &carrier, 1)]);
    let gateway = gateway(&cluster).await;
    carrier.gateway = gateway.sip();
    let (caller, mut agent, call) =
        crate::basic_calls::connect_call(&cluster, gateway.sip(), "consult").await;
    cluster.order(call, 1, crate::basic_calls::play_music());
    cluster.order(call, 2, LegInstruction::Quiet(v1::PlaySilence {}));
    let dialled = |heard_by| {
        LegInstruction::Dial(v1::DialOut {
            target: "+4930".into(),
            heard_by,
            ..v1::DialOut::default()
        })
    };
    cluster.order(call, 3, dialled(2));
    let invite = carrier.expect("INVITE").await;
    carrier.send(&invite.response("183 Session Progress", "", &carrier.sdp())).await;
    expect_audio(&agent, &carrier, invite.audio_port(), 42).await;
    cluster.order(call, 2, LegInstruction::Gone(v1::ReleaseLeg::default()));
    cluster.order(call, 3, dialled(1));
    expect_audio(&caller, &carrier, invite.audio_port(), 43).await;
    agent.expect("BYE").await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn carrier_early_media_reaches_the_caller_and_ringback_resumes() {
    let cluster = MockCluster::start(1).await;
    let mut carrier = SipPeer::udp("127.0.0.1:9".parse().unwrap()).await;
    cluster.edit_config(|view| view.routes = vec![trunk("only", &carrier, 1)]);
    let gateway = gateway(&cluster).await;
    carrier.gateway = gateway.sip();
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("moved", "5000")).await;
    let call = cluster.wait_for_offer().await.call;
    cluster.order(call, 1, LegInstruction::Alert(v1::AlertCaller::default()));
    caller.expect("SIP/2.0 180").await;
    let dialled = v1::DialOut {
        target: "+4930".into(),
        number: "5000".into(),
        history: vec!["ben".into()],
        diverted: v1::DiversionInfo::Busy.into(),
        heard_by: 1,
        ..v1::DialOut::default()
    };
    cluster.order(call, 2, LegInstruction::Dial(dialled.clone()));
    let invite = carrier.expect("INVITE").await;
    assert!(invite.header("History-Info").contains("<sip:5000@"), "{}", invite.0);
    assert!(invite.header("History-Info").contains("cause%3D486"), "{}", invite.0);
    let contact = format!("Contact: <sip:x@{}>\r\n", carrier.address);
    carrier.send(&invite.response("183 Session Progress", &contact, &carrier.sdp())).await;
    let early = caller.expect("SIP/2.0 183").await;
    expect_audio(&caller, &carrier, invite.audio_port(), 42).await;
    expect_audio(&carrier, &caller, early.audio_port(), 43).await;

    carrier.send(&invite.response("404 Not Found", "", "")).await;
    assert_eq!(cluster.wait_for_end(call, 2).await.sip_status, 404);
    let mut packet = [0; 400];
    let ringing = async {
        while caller.rtp.recv(&mut packet).await.unwrap() == 172 && packet[12..172] == [42; 160] {}
    };
    tokio::time::timeout(crate::TIMEOUT, ringing)
        .await
        .expect("the caller receives ringback instead of the carrier's audio");

    // Dial out again, and this time let the carrier answer. The audio must stay on the RTP ports
    // that were used for early media.
    cluster.order(call, 3, LegInstruction::Dial(dialled));
    let invite = carrier.expect("INVITE").await;
    carrier.send(&invite.response("183 Session Progress", &contact, &carrier.sdp())).await;
    expect_audio(&caller, &carrier, invite.audio_port(), 44).await;
    carrier.send(&invite.response("200 OK", &contact, &carrier.sdp())).await;
    cluster.order(call, 1, LegInstruction::Join(v1::BridgeLeg { leg: 3 }));
    cluster.order(call, 3, LegInstruction::Join(v1::BridgeLeg { leg: 1 }));
    let ok = caller.expect("SIP/2.0 200").await;
    if ok.0.contains("m=audio") {
        assert_eq!(ok.audio_port(), early.audio_port());
    }
    expect_audio(&caller, &carrier, invite.audio_port(), 45).await;
    expect_audio(&carrier, &caller, early.audio_port(), 46).await;

    // Send more than a second of audio, because only then does the gateway include RTP statistics
    // in its `EndLeg` command.
    for number in 0..60 {
        send_audio(&carrier, invite.audio_port(), 47 * 256 + number, 47).await;
        tokio::time::sleep(Duration::from_millis(20)).await;
    }
    caller.send(&caller.in_dialog("BYE", 2, "moved", &ok)).await;
    let media_quality = cluster
        .wait_for_end(call, 1)
        .await
        .sound
        .expect("the EndLeg command has a media quality report");
    let packet_counts = [media_quality.received, media_quality.sent]
        .map(|direction| direction.expect("the report covers both directions").packets);
    assert!(packet_counts[0] > 0 && packet_counts[1] >= 50, "{media_quality:?}");
    gateway.stop().await;
}
