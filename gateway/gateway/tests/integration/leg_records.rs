//! Tests what the gateway reports about the end of a leg, local ringback, the media timeout and DSCP.

use std::{io::IoSliceMut, os::fd::AsRawFd as _, time::Duration};

use gateway::Gateway;
use nix::sys::socket::{self, ControlMessageOwned, MsgFlags, sockopt};
use proto::v1::{self, DropCause, EndCause, command::Kind, order::LegInstruction};
use tokio::{io::Interest, net::UdpSocket, time::timeout};

use crate::{
    TIMEOUT,
    basic_calls::{answered_agent, play_music},
    gateway,
    mock_cluster::MockCluster,
    test_sip_peer::{ReceivedSipMessage, SipPeer},
    trunk_calls::{dial, expect_audio, send_audio, trunk},
};

/// Starts a gateway whose only trunk is the returned peer.
async fn start() -> (MockCluster, Gateway, SipPeer) {
    let cluster = MockCluster::start(1).await;
    let mut carrier = SipPeer::udp("127.0.0.1:9".parse().unwrap()).await;
    cluster.edit_config(|view| {
        view.rules = 16;
        view.routes = vec![trunk("only", &carrier, 1)];
    });
    let gateway = gateway(&cluster).await;
    carrier.gateway = gateway.sip();
    (cluster, gateway, carrier)
}

async fn answer(
    cluster: &MockCluster,
    caller: &mut SipPeer,
    name: &str,
) -> (u64, ReceivedSipMessage) {
    caller.send(&caller.invite(name, "5000")).await;
    let id = format!("{name}@test");
    let offered = |kind: &Kind| match kind {
        Kind::OfferCall(offer) if offer.sip_call_id == id => Some(offer.call),
        _ => None,
    };
    let call = cluster.wait_for_command("the offer", offered).await;
    cluster.order(call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, name, &ok)).await;
    (call, ok)
}

fn ladder(report: &v1::LegReport) -> String {
    let step = |it: &v1::SipLadderStep| {
        let what = if it.status == 0 { it.method.clone() } else { it.status.to_string() };
        format!("{}{what}", if it.sent { '>' } else { '<' })
    };
    report.sip_messages.iter().map(step).collect::<Vec<_>>().join(" ")
}

#[tokio::test]
async fn reason_of_a_bye_tells_a_fault_from_a_goodbye() {
    let (cluster, gateway, _carrier) = start().await;
    let reasons = [
        ("Q.850;cause=16;text=\"Normal call clearing\"", 16, DropCause::Unspecified),
        ("Q.850;cause=31", 31, DropCause::Unspecified),
        ("Q.850;cause=102;text=\"RTP timeout\"", 102, DropCause::MediaTimeout),
        ("SIP;cause=604;text=\"MEDIA_TIMEOUT\"", 0, DropCause::MediaTimeout),
        ("SIP;cause=200, q.850;cause=41", 41, DropCause::NetworkError),
        ("SIP;cause=503", 0, DropCause::NetworkError),
    ];
    for (index, (reason, q850_cause, drop_cause)) in reasons.into_iter().enumerate() {
        let (mut caller, name) = (SipPeer::udp(gateway.sip()).await, format!("bye{index}"));
        let (call, ok) = answer(&cluster, &mut caller, &name).await;
        let bye = caller.in_dialog("BYE", 2, &name, &ok);
        caller
            .send(&bye.replace("Content-Length", &format!("Reason: {reason}\r\nContent-Length")))
            .await;

        let end = cluster.wait_for_end(call, 1).await;
        let report = end.report.as_deref().unwrap();
        assert_eq!((end.q850_cause, report.drop_cause()), (q850_cause, drop_cause), "{reason}");
        let has_ladder = ladder(report).starts_with("<INVITE") && ladder(report).contains("<BYE");
        assert_eq!(has_ladder, drop_cause != DropCause::Unspecified, "{}", ladder(report));
    }
    gateway.stop().await;
}

#[tokio::test]
async fn refused_leg_keeps_its_trunk_and_its_ladder() {
    let (cluster, gateway, mut carrier) = start().await;
    let (call, _) = answer(&cluster, &mut SipPeer::udp(gateway.sip()).await, "out").await;
    cluster.order(call, 2, dial("+4930"));
    let invite = carrier.expect("INVITE").await;
    carrier.send(&invite.response("100 Trying", "", "")).await;
    carrier.send(&invite.response("608 Rejected", "Reason: Q.850;cause=21\r\n", "")).await;

    let end = cluster.wait_for_end(call, 2).await;
    let report = end.report.as_deref().unwrap();
    assert_eq!((end.sip_status, end.q850_cause, report.trunk.as_str()), (608, 21, "only"));
    assert_eq!(ladder(report), ">INVITE <100 <608 >ACK");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateway_plays_ringback_while_a_ringing_carrier_sends_no_early_media() {
    let (cluster, gateway, mut carrier) = start().await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("ringback", "5000")).await;
    let call = cluster.wait_for_offer().await.call;
    cluster.order(call, 1, LegInstruction::Alert(v1::AlertCaller::default()));
    let dialled = v1::DialOut { target: "+4930".into(), heard_by: 1, ..v1::DialOut::default() };
    cluster.order(call, 2, LegInstruction::Dial(dialled));

    let invite = carrier.expect("INVITE").await;
    let headers =
        |early| format!("Contact: <sip:x@{}>\r\nP-Early-Media: {early}\r\n", carrier.address);
    let (inactive, active) = (headers("inactive"), headers("sendonly"));
    carrier.send(&invite.response("183 Session Progress", &inactive, &carrier.sdp())).await;
    caller.expect("SIP/2.0 183").await;
    carrier.send(&invite.response("180 Ringing", &inactive, "")).await;
    expect_tone(&caller).await;

    // An announcement replaces the tone, which returns when the announcement is over.
    carrier.send(&invite.response("183 Session Progress", &active, &carrier.sdp())).await;
    expect_audio(&caller, &carrier, invite.audio_port(), 42).await;
    while timeout(Duration::from_millis(100), caller.rtp.recv(&mut [0; 400])).await.is_ok() {}
    expect_tone(&caller).await;
    gateway.stop().await;
}

async fn expect_tone(peer: &SipPeer) {
    let mut packet = [0; 400];
    let tone = async {
        loop {
            let length = peer.rtp.recv(&mut packet).await.unwrap();
            if packet[12..length].iter().collect::<std::collections::BTreeSet<_>>().len() > 10 {
                return;
            }
        }
    };
    timeout(TIMEOUT, tone).await.expect("the peer hears a tone");
}

#[tokio::test]
async fn leg_whose_audio_dies_is_hung_up_after_its_media_timeout() {
    let (cluster, gateway, _carrier) = start().await;
    let mut agent = SipPeer::udp(gateway.sip()).await;
    let (call, ok) = answer(&cluster, &mut agent, "silent").await;
    let _listener = answered_agent(&cluster, gateway.sip(), call).await;
    cluster.order(call, 2, LegInstruction::Join(v1::BridgeLeg { leg: 1 }));
    send_audio(&agent, ok.audio_port(), 1, 42).await;
    let hear = v1::HearAudio { media_timeout_seconds: 3, ..Default::default() };
    cluster.order(call, 1, LegInstruction::Hear(hear));

    let bye = agent.expect("BYE").await;
    assert!(bye.header("Reason").contains("media timeout"), "{}", bye.0);
    let end = cluster.wait_for_end(call, 1).await;
    assert_eq!(end.cause(), EndCause::NoMedia);
    assert_eq!(end.report.unwrap().drop_cause(), DropCause::MediaTimeout);

    // The shard has learnt of the silence before the leg ended.
    let saved = |kind: &Kind| match kind {
        Kind::ReportLegQuality(report) if report.leg == 1 => report.quality?.received,
        _ => None,
    };
    assert!(cluster.wait_for_command("the statistics", saved).await.no_audio_ms >= 2_000);
    gateway.stop().await;
}

#[tokio::test]
async fn audio_and_signalling_carry_their_dscp() {
    let (cluster, gateway, _carrier) = start().await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    socket::setsockopt(&caller.rtp, sockopt::IpRecvTos, &true).unwrap();
    answer(&cluster, &mut caller, "marked").await;
    assert_eq!(next_dscp(&caller.rtp).await, 46);

    let probe = UdpSocket::bind("127.0.0.1:0").await.unwrap();
    socket::setsockopt(&probe, sockopt::IpRecvTos, &true).unwrap();
    let invite = caller.invite("probe", "5000");
    let invite =
        invite.replace(&caller.address.to_string(), &probe.local_addr().unwrap().to_string());
    probe.send_to(invite.as_bytes(), gateway.sip()).await.unwrap();
    assert_eq!(next_dscp(&probe).await, 24);
    gateway.stop().await;
}

async fn next_dscp(socket: &UdpSocket) -> u8 {
    let receive = || {
        let (mut packet, mut control) = ([0; 2_000], nix::cmsg_space!(u8));
        let buffers = &mut [IoSliceMut::new(&mut packet)];
        let message = socket::recvmsg::<()>(
            socket.as_raw_fd(),
            buffers,
            Some(&mut control),
            MsgFlags::empty(),
        )?;
        match message.cmsgs()?.next() {
            Some(ControlMessageOwned::Ipv4Tos(tos)) => Ok(tos >> 2),
            other => panic!("the packet came with {other:?}"),
        }
    };
    timeout(TIMEOUT, socket.async_io(Interest::READABLE, receive)).await.unwrap().unwrap()
}
