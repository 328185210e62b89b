//! Tests how the gateway handles calls when the Raft leader changes, stops responding or no longer
//! knows a call leg.

use std::time::{Duration, Instant};

use proto::v1::{
    BridgeLeg, EndCause, RejectionCode, ReleaseLeg, command::Kind, order::LegInstruction,
};

use crate::{
    basic_calls::{answered_agent, connect_call, play_music, ring},
    config, gateway,
    mock_cluster::MockCluster,
    ready_gateway,
    test_sip_peer::SipPeer,
    wait_until,
};

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn pending_commands_reach_the_new_leader_with_the_same_id() {
    let cluster = MockCluster::start(3).await;
    let gateway = gateway(&cluster).await;
    let (mut caller, _agent, call) = connect_call(&cluster, gateway.sip(), "moved").await;
    cluster.withhold_replies(true);
    cluster.order(call, 2, LegInstruction::Gone(ReleaseLeg::default()));
    wait_until("the first EndLeg command", || submitted_ends(&cluster, call, 2).first().copied())
        .await;
    cluster.set_leader(None);
    cluster.withhold_replies(false);
    cluster.set_leader(Some(2));
    let began = Instant::now();
    wait_until("the EndLeg command at the new leader", || {
        submitted_ends(&cluster, call, 2).iter().any(|(node, _)| *node == 2).then_some(())
    })
    .await;
    assert!(began.elapsed() < Duration::from_secs(2));
    let ids: Vec<_> = submitted_ends(&cluster, call, 2).into_iter().map(|(_, id)| id).collect();
    assert!(ids.len() >= 2 && ids.windows(2).all(|pair| pair[0] == pair[1]), "{ids:?}");
    caller.expect_none("BYE", Duration::from_millis(300)).await;
    gateway.stop().await;
}

fn submitted_ends(cluster: &MockCluster, call: u64, leg: u32) -> Vec<(usize, (u64, u64))> {
    let submissions = cluster.submissions();
    let ends = submissions.iter().filter(|(_, submission)| {
        let kind = submission.command.as_ref().and_then(|command| command.kind.as_ref());
        matches!(kind, Some(Kind::EndLeg(end)) if (end.call, end.leg) == (call, leg))
    });
    ends.map(|(node, submission)| (*node, submission.id.map(|id| (id.sender, id.number)).unwrap()))
        .collect()
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn waiting_call_survives_a_leader_change() {
    let cluster = MockCluster::start(3).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("waits", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, "waits", &ok)).await;
    cluster.set_leader(None);
    wait_until("the gateway to notice the loss of the leader", || {
        (!gateway.is_ready()).then_some(())
    })
    .await;
    cluster.set_leader(Some(1));
    wait_until("the gateway to find the new leader", || gateway.is_ready().then_some(())).await;
    let mut agent = answered_agent(&cluster, gateway.sip(), offer.call).await;
    cluster.order(offer.call, 1, LegInstruction::Join(BridgeLeg { leg: 2 }));
    cluster.order(offer.call, 2, LegInstruction::Join(BridgeLeg { leg: 1 }));
    caller.expect_none("BYE", Duration::from_millis(200)).await;
    caller.send(&caller.in_dialog("BYE", 2, "waits", &ok)).await;
    caller.expect("SIP/2.0 200").await;
    assert_eq!(cluster.wait_for_end(offer.call, 1).await.cause(), EndCause::Hangup);
    cluster.order(offer.call, 2, LegInstruction::Gone(ReleaseLeg::default()));
    agent.expect("BYE").await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateway_switches_away_from_a_silent_leader() {
    let cluster = MockCluster::start(3).await;
    let gateway = gateway(&cluster).await;
    cluster.silence_node(0);
    let mut caller = SipPeer::udp(gateway.sip()).await;
    let began = Instant::now();
    caller.send(&caller.invite("silent", "5000")).await;
    wait_until("the OfferCall command at the silent leader", || {
        (!cluster.submissions().is_empty()).then_some(())
    })
    .await;
    wait_until("the gateway to notice the leader's silence", || {
        (!gateway.is_ready()).then_some(())
    })
    .await;
    cluster.set_leader(Some(1));
    wait_until("the OfferCall command at the new leader", || {
        cluster.submissions().iter().any(|(node, _)| *node == 1).then_some(())
    })
    .await;
    assert!(began.elapsed() < Duration::from_secs(4), "{:?}", began.elapsed());
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, play_music());
    caller.expect("SIP/2.0 200").await;
    assert_eq!(
        cluster.find_commands(|kind| matches!(kind, Kind::OfferCall(_)).then_some(())).len(),
        1,
        "the resent command keeps its ID"
    );
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unanswered_offer_is_rejected_after_the_setup_timeout() {
    let cluster = MockCluster::start(2).await;
    let mut config = config(&cluster);
    config.setup_wait_ms = 600;
    let gateway = ready_gateway(config).await;
    cluster.withhold_replies(true);
    let mut caller = SipPeer::udp(gateway.sip()).await;
    let began = Instant::now();
    caller.send(&caller.invite("mute", "5000")).await;
    caller.expect("SIP/2.0 100").await;
    let refusal = caller.expect("SIP/2.0 503").await;
    assert!(!refusal.header("Retry-After").is_empty());
    assert!(began.elapsed() >= Duration::from_millis(500));
    let offer = cluster.wait_for_offer().await;
    // The caller got a 503, but the gateway's `OfferCall` command turns out to have been committed. The
    // gateway must therefore also report that the call has ended.
    cluster.withhold_replies(false);
    cluster.set_leader(Some(1));
    cluster.wait_for_end(offer.call, 1).await;
    let row = cluster.wait_for_refusal("unavailable").await;
    assert_eq!((row.number.as_str(), row.sip_status, row.tenant_number), ("5000", 503, 1));
    gateway.stop().await;
}

/// The carrier tries another gateway after a 503, and the call has the same ID there.
#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn call_that_was_refused_without_a_leader_is_neither_offered_nor_ended_later() {
    let cluster = MockCluster::start(1).await;
    let mut config = config(&cluster);
    config.setup_wait_ms = 600;
    let gateway = ready_gateway(config).await;
    cluster.set_leader(None);
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("refused", "5000")).await;
    caller.expect("SIP/2.0 503").await;

    cluster.set_leader(Some(0));
    let withdrawn = || {
        let mut kinds = cluster.submissions().into_iter().filter_map(|(_, it)| it.command?.kind);
        kinds.find(|kind| matches!(kind, Kind::EndLeg(end) if end.leg == 0))
    };
    wait_until("the withdrawn offer", withdrawn).await;
    wait_until("the gateway to be ready", || gateway.is_ready().then_some(())).await;
    caller.send(&caller.invite("next", "5000")).await;
    let is_next = |kind: &Kind| {
        matches!(kind, Kind::OfferCall(it) if it.sip_call_id.starts_with("next")).then_some(())
    };
    wait_until("the next call", || cluster.find_commands(is_next).pop()).await;

    let is_end = |kind: &Kind| matches!(kind, Kind::EndLeg(end) if end.leg == 1).then_some(());
    assert_eq!(cluster.find_commands(is_end), []);
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn no_agent_rings_for_a_caller_who_already_left() {
    let cluster = MockCluster::start(1).await;
    let mut config = config(&cluster);
    config.setup_wait_ms = 600;
    let gateway = ready_gateway(config).await;
    cluster.withhold_replies(true);
    let mut caller = SipPeer::udp(gateway.sip()).await;
    let mut agent = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("early", "5000")).await;
    caller.expect("SIP/2.0 503").await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 2, ring(&agent));
    assert_eq!(cluster.wait_for_end(offer.call, 2).await.cause(), EndCause::Ordered);
    agent.expect_none("INVITE", Duration::from_millis(300)).await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leg_unknown_to_the_new_leader_is_ended() {
    let cluster = MockCluster::start(2).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("forgotten", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, "forgotten", &ok)).await;
    cluster.remove_order(offer.call, 1);
    cluster.set_leader(Some(1));
    let bye = caller.expect("BYE").await;
    caller.send(&bye.response("200 OK", "", "")).await;
    assert_eq!(cluster.wait_for_end(offer.call, 1).await.cause(), EndCause::Lost);
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unknown_leg_is_reported_lost_unless_ordered_to_ring() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut agent = SipPeer::udp(gateway.sip()).await;
    cluster.order(77, 1, play_music());
    assert_eq!(cluster.wait_for_end(77, 1).await.cause(), EndCause::Lost);
    // Ring the agent for a different call (78). The gateway would ignore this instruction for call
    // 77, because it has reported that call's caller leg as lost.
    cluster.order(78, 2, ring(&agent));
    agent.expect("INVITE").await;
    assert!(submitted_ends(&cluster, 78, 2).is_empty());
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn gateway_reattaches_and_retries_after_unknown_gateway_rejection() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let watches = cluster.watches().len();
    cluster.reject_next_offer(RejectionCode::UnknownGateway);
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("unknown", "5000")).await;
    wait_until("the second OfferCall command", || {
        (cluster.find_commands(|kind| matches!(kind, Kind::OfferCall(_)).then_some(())).len() == 2)
            .then_some(())
    })
    .await;
    assert!(cluster.watches().len() > watches);
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, play_music());
    caller.expect("SIP/2.0 200").await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn busy_agent_is_not_rung_again_after_a_leader_change() {
    let cluster = MockCluster::start(2).await;
    let gateway = gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("refused", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    let mut agent = SipPeer::udp(gateway.sip()).await;
    cluster.order(offer.call, 2, ring(&agent));
    let invite = agent.expect("INVITE").await;
    cluster.withhold_replies(true);
    agent.send(&invite.response("486 Busy Here", "", "")).await;
    agent.expect("ACK").await;
    wait_until("the EndLeg command at the muted leader", || {
        submitted_ends(&cluster, offer.call, 2).first().copied()
    })
    .await;
    // Fail over to a new Raft leader, which does not know that the agent answered 486 Busy Here. It
    // repeats the instruction to ring the agent, but the gateway must not send a second INVITE.
    cluster.withhold_replies(false);
    cluster.set_leader(Some(1));
    wait_until("the EndLeg command at the new leader", || {
        submitted_ends(&cluster, offer.call, 2).iter().any(|(node, _)| *node == 1).then_some(())
    })
    .await;
    agent.expect_none("INVITE", Duration::from_millis(300)).await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn command_backlog_rejects_new_calls_at_once() {
    let cluster = MockCluster::start(1).await;
    let mut config = config(&cluster);
    config.limits.commands_pending_max = 1;
    let gateway = ready_gateway(config).await;
    cluster.withhold_replies(true);
    let mut first = SipPeer::udp(gateway.sip()).await;
    first.send(&first.invite("first", "5000")).await;
    cluster.wait_for_offer().await;
    let mut second = SipPeer::udp(gateway.sip()).await;
    second.send(&second.invite("second", "5000")).await;
    assert!(!second.expect("SIP/2.0 503").await.header("Retry-After").is_empty());
    assert_eq!(
        cluster.find_commands(|kind| matches!(kind, Kind::OfferCall(_)).then_some(())).len(),
        1
    );
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn late_answer_is_rejected_and_hung_up() {
    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    cluster.refuse_answers();
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("late", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    let mut agent = answered_agent(&cluster, gateway.sip(), offer.call).await;
    let bye = agent.expect("BYE").await;
    agent.send(&bye.response("200 OK", "", "")).await;
    assert_eq!(cluster.wait_for_end(offer.call, 2).await.cause(), EndCause::Ordered);
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn malformed_tcp_stream_is_closed_without_affecting_others() {
    use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    let cluster = MockCluster::start(1).await;
    let gateway = gateway(&cluster).await;
    let mut noise = tokio::net::TcpStream::connect(gateway.sip()).await.unwrap();
    noise.write_all(b"INVITE sip:5000@h SIP/2.0\r\nContent-Length: many\r\n\r\n").await.unwrap();
    let mut rest = Vec::new();
    let closed = tokio::time::timeout(crate::TIMEOUT, noise.read_to_end(&mut rest)).await;
    assert!(closed.is_ok(), "the connection is closed");
    let mut caller = SipPeer::tcp(gateway.sip()).await;
    caller.send("\r\n\r\n").await;
    caller.send(&caller.invite("after", "5000")).await;
    cluster.wait_for_offer().await;
    gateway.stop().await;
}
