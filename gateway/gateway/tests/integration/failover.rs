//! Tests gateway failover, draining and the loss of the Raft leader, using two gateways and a mock
//! cluster.

use std::{net::SocketAddr, time::Duration};

use gateway::Gateway;
use proto::v1::{
    AlertCaller, EndCause, RejectionCode, ReleaseLeg, YieldLeg, command::Kind,
    order::LegInstruction,
};

use crate::{
    basic_calls::{connect_call, play_music, ring},
    config,
    mock_cluster::MockCluster,
    monitoring_and_lifecycle::wait_for_metric,
    ready_gateway,
    test_sip_peer::{ReceivedSipMessage, SipPeer},
    wait_until,
};

/// A short wait for asserting that no message arrives.
const QUIET_PERIOD: Duration = Duration::from_millis(300);

pub async fn start_second_gateway(cluster: &MockCluster) -> Gateway {
    let mut config = config(cluster);
    config.id = "g2".to_owned();
    ready_gateway(config).await
}

/// Returns the latest serialised SIP dialog state that a gateway submitted to the mock cluster for
/// a call leg.
pub fn dialog_state(cluster: &MockCluster, call: u64, leg: u32) -> Vec<u8> {
    let pick = |kind: &Kind| match kind {
        Kind::AnswerLeg(answer) if (answer.call, answer.leg) == (call, leg) => {
            Some(answer.passport.clone())
        }
        Kind::ConfirmLeg(confirm) if (confirm.call, confirm.leg) == (call, leg) => {
            Some(confirm.passport.clone())
        }
        Kind::OfferCall(offer) if (offer.call, 1) == (call, leg) => Some(offer.passport.clone()),
        _ => None,
    };
    cluster
        .find_commands(pick)
        .into_iter()
        .next_back()
        .expect("the gateway submitted a dialog state")
}

/// Makes `peer` accept the re-INVITE that follows a failover. Asserts that its Contact is the
/// gateway address `to`, and directs the peer's later requests there.
pub async fn accept_reinvite(peer: &mut SipPeer, to: SocketAddr) -> ReceivedSipMessage {
    let invite = peer.expect("INVITE").await;
    assert!(
        invite.contact().contains(&to.to_string()),
        "the Contact {} does not point at {to}",
        invite.contact()
    );
    peer.gateway = to;
    let contact = format!("Contact: <sip:peer@{}>\r\n", peer.address);
    peer.send(&invite.response("200 OK", &contact, &peer.sdp())).await;
    peer.expect("ACK").await;
    invite
}

pub async fn wait_for_confirmation(cluster: &MockCluster, call: u64, leg: u32, owner_epoch: u32) {
    let pick = |kind: &Kind| match kind {
        Kind::ConfirmLeg(c) if (c.call, c.leg, c.tenure) == (call, leg, owner_epoch) => Some(()),
        _ => None,
    };
    cluster.wait_for_command("the leg confirmation after failover", pick).await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn connected_call_fails_over_and_the_old_gateway_sends_no_bye() {
    let cluster = MockCluster::start(2).await;
    let first = crate::gateway(&cluster).await;
    let (mut caller, mut agent, call) = connect_call(&cluster, first.sip(), "moves").await;
    let other = start_second_gateway(&cluster).await;
    let dialog_states = [1, 2].map(|leg| (leg, dialog_state(&cluster, call, leg)));
    cluster.fail_over(call, "g2", &first.sip().to_string(), &dialog_states);
    accept_reinvite(&mut caller, other.sip()).await;
    accept_reinvite(&mut agent, other.sip()).await;
    wait_for_confirmation(&cluster, call, 1, 2).await;
    wait_for_confirmation(&cluster, call, 2, 2).await;

    // A Raft leader change makes the first gateway reload its calls from the cluster. The call that
    // failed over is no longer among them, so that gateway reports both legs as lost.
    cluster.set_leader(Some(1));
    let is_loss_report = |kind: &Kind| {
        matches!(kind, Kind::EndLeg(e) if e.cause() == EndCause::Lost && e.tenure == 1)
            .then_some(())
    };
    wait_until("both legs to be reported as lost", || {
        (cluster.find_commands(is_loss_report).len() == 2).then_some(())
    })
    .await;
    wait_until("the first gateway to be ready again", || first.is_ready().then_some(())).await;
    caller.expect_none("BYE", QUIET_PERIOD).await;
    agent.expect_none("BYE", QUIET_PERIOD).await;

    // The second gateway now controls the call, so it sends the BYE and reports the end of the leg.
    cluster.order(
        call,
        2,
        LegInstruction::Gone(ReleaseLeg { sip_status: 480, reason: String::new() }),
    );
    let bye = agent.expect("BYE").await;
    assert!(!bye.0.contains("cause=480"), "{}", bye.0);
    agent.send(&bye.response("200 OK", "", "")).await;
    let ended = |kind: &Kind| {
        matches!(kind, Kind::EndLeg(e) if (e.call, e.leg, e.tenure) == (call, 2, 2)).then_some(())
    };
    cluster.wait_for_command("the leg end report from the owning gateway", ended).await;
    first.stop().await;
    other.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn unanswered_call_is_answered_by_the_new_gateway() {
    let cluster = MockCluster::start(1).await;
    let first = crate::gateway(&cluster).await;
    let mut caller = SipPeer::udp(first.sip()).await;
    caller.send(&caller.invite("early", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, LegInstruction::Alert(AlertCaller::default()));
    let ringing = caller.expect("SIP/2.0 180").await;
    let other = start_second_gateway(&cluster).await;
    cluster.fail_over(offer.call, "g2", &first.sip().to_string(), &[(1, offer.passport.clone())]);
    cluster.order(offer.call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    assert!(ok.contact().contains(&other.sip().to_string()), "{}", ok.0);
    assert_eq!(ok.header("To"), ringing.header("To"), "the response belongs to the same dialog");
    caller.gateway = other.sip();
    caller.send(&caller.in_dialog("ACK", 1, "early", &ok)).await;
    // The second gateway cannot know whether the first one answered the call before the failover.
    // It therefore sends a re-INVITE to make sure that it receives the caller's audio.
    accept_reinvite(&mut caller, other.sip()).await;
    wait_for_confirmation(&cluster, offer.call, 1, 2).await;
    first.stop().await;
    other.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn ringing_leg_is_cancelled_and_rung_again_after_failover() {
    let cluster = MockCluster::start(1).await;
    let first = crate::gateway(&cluster).await;
    let mut caller = SipPeer::udp(first.sip()).await;
    caller.send(&caller.invite("rings", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, LegInstruction::Alert(AlertCaller::default()));
    let mut agent = SipPeer::udp(first.sip()).await;
    let ring_order = ring(&agent);
    cluster.order(offer.call, 2, ring_order.clone());
    let invite = agent.expect("INVITE").await;
    agent.send(&invite.response("180 Ringing", "", "")).await;
    let other = start_second_gateway(&cluster).await;
    let LegInstruction::Ring(ring_order) = ring_order else { panic!("expected a Ring order") };
    // A real shard never sends the new owner the order to ring that the old owner had.
    cluster.remove_order(offer.call, 2);
    cluster.fail_over(offer.call, "g2", &first.sip().to_string(), &[(1, offer.passport.clone())]);
    cluster.cancel_inherited_ring(offer.call, 2, &first.sip().to_string(), ring_order.clone());
    cluster.order(offer.call, 3, LegInstruction::Ring(ring_order));
    let cancel = agent.expect("CANCEL").await;
    for name in ["Call-ID", "From", "Via"] {
        assert_eq!(
            cancel.header(name),
            invite.header(name),
            "the CANCEL's {name} matches the INVITE's"
        );
    }
    let again = agent.expect("INVITE").await;
    assert_ne!(again.header("Call-ID"), invite.header("Call-ID"));
    assert_eq!(cluster.wait_for_end(offer.call, 2).await.cause(), EndCause::Ordered);
    first.stop().await;
    other.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn misrouted_request_is_relayed_to_the_owning_gateway() {
    let cluster = MockCluster::start(1).await;
    let first = crate::gateway(&cluster).await;
    let (mut caller, _agent, call) = connect_call(&cluster, first.sip(), "astray").await;
    cluster.set_owner(call, "g1");
    let other = start_second_gateway(&cluster).await;
    let ok = caller.last_ok.clone().expect("the caller received a 200 response");
    caller.gateway = other.sip();
    caller.send(&caller.in_dialog("BYE", 2, "astray", &ok)).await;
    let answer = caller.expect("SIP/2.0 200").await;
    assert!(answer.header("CSeq").ends_with("BYE"), "{}", answer.0);
    assert_eq!(answer.headers("Via").len(), 1, "the relaying gateway removed its Via");
    assert_eq!(cluster.wait_for_end(call, 1).await.cause(), EndCause::Hangup);
    // When no gateway owns the call, the same BYE gets a 481 response instead of being relayed.
    cluster.set_owner(call, "");
    caller.send(&caller.in_dialog("BYE", 3, "astray", &ok)).await;
    caller.expect("SIP/2.0 481").await;
    first.stop().await;
    other.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn duplicate_invite_at_another_gateway_is_answered_by_the_owner() {
    let cluster = MockCluster::start(1).await;
    let first = crate::gateway(&cluster).await;
    let mut caller = SipPeer::udp(first.sip()).await;
    let invite = caller.invite("twice", "5000");
    caller.send(&invite).await;
    let call = cluster.wait_for_offer().await.call;
    cluster.order(call, 1, LegInstruction::Alert(AlertCaller::default()));
    caller.expect("SIP/2.0 180").await;
    cluster.set_owner(call, "g1");
    let other = start_second_gateway(&cluster).await;
    caller.gateway = other.sip();
    cluster.reject_next_offer(RejectionCode::WrongState);
    caller.send(&invite.replace("branch=z9hG4bKinvtwice", "branch=z9hG4bKagain")).await;
    let ringing = caller.expect("SIP/2.0 180").await;
    assert!(ringing.header("Via").contains("z9hG4bKagain"), "{}", ringing.0);
    assert_eq!(ringing.headers("Via").len(), 1, "the relaying gateway removed its Via");
    cluster.order(call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    assert!(
        ok.header("Via").contains("z9hG4bKagain")
            && ok.contact().contains(&first.sip().to_string()),
        "{}",
        ok.0
    );
    caller.send(&caller.in_dialog("ACK", 1, "twice", &ok)).await;
    wait_for_confirmation(&cluster, call, 1, 1).await;
    assert!(
        cluster.find_commands(|kind| matches!(kind, Kind::EndLeg(_)).then_some(())).is_empty(),
        "no leg is reported as ended"
    );
    first.stop().await;
    other.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn invite_for_an_ended_call_is_rejected_without_a_report() {
    let cluster = MockCluster::start(1).await;
    let gateway = crate::gateway(&cluster).await;
    cluster.reject_next_offer(RejectionCode::WrongState);
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("over", "5000")).await;
    caller.expect("SIP/2.0 481").await;
    assert!(cluster.find_commands(|kind| matches!(kind, Kind::EndLeg(_)).then_some(())).is_empty());
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn yielded_leg_is_not_hung_up() {
    let cluster = MockCluster::start(1).await;
    let gateway = crate::gateway(&cluster).await;
    let (mut caller, _agent, call) = connect_call(&cluster, gateway.sip(), "yields").await;
    cluster.order_on_gateway("g1", call, 1, LegInstruction::Yield(YieldLeg::default()));
    cluster.order_on_gateway("g1", call, 2, LegInstruction::Yield(YieldLeg::default()));
    cluster.set_owner(call, "g2");
    caller.expect_none("BYE", QUIET_PERIOD).await;
    gateway.stop().await;
    caller.expect_none("BYE", QUIET_PERIOD).await;
    assert!(
        cluster.find_commands(|kind| matches!(kind, Kind::EndLeg(_)).then_some(())).is_empty(),
        "the previous gateway reports no leg as ended"
    );
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn accepted_call_without_orders_is_ended() {
    let cluster = MockCluster::start(1).await;
    let mut config = config(&cluster);
    config.limits.first_order_timeout_ms = 300;
    let gateway = ready_gateway(config).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("limbo", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    caller.expect("SIP/2.0 503").await;
    let pick = |kind: &Kind| {
        matches!(kind, Kind::EndLeg(e) if e.call == offer.call && e.cause() == EndCause::Lost)
            .then_some(())
    };
    assert_eq!(cluster.find_commands(pick).len(), 1, "the leg is reported as lost exactly once");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn draining_gateway_refuses_new_calls_until_the_drain_ends() {
    let cluster = MockCluster::start(1).await;
    let gateway = crate::gateway(&cluster).await;
    cluster.set_draining(true);
    let mut caller = SipPeer::udp(gateway.sip()).await;
    let mut attempt = 0;
    let refused = async {
        loop {
            attempt += 1;
            let name = format!("late{attempt}");
            caller.send(&caller.invite(&name, "5000")).await;
            let answer = caller.expect("SIP/2.0 ").await;
            if answer.0.starts_with("SIP/2.0 503") {
                return answer;
            }
        }
    };
    let answer = tokio::time::timeout(crate::TIMEOUT, refused)
        .await
        .expect("the draining gateway eventually refuses calls");
    assert!(!answer.header("Retry-After").is_empty());
    cluster.set_draining(false);
    let served = async {
        loop {
            attempt += 1;
            let name = format!("again{attempt}");
            caller.send(&caller.invite(&name, "5000")).await;
            if caller.expect("SIP/2.0 ").await.0.starts_with("SIP/2.0 100") {
                return;
            }
        }
    };
    tokio::time::timeout(crate::TIMEOUT, served)
        .await
        .expect("the gateway eventually accepts calls again");
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn stray_request_gets_no_481_without_a_leader() {
    let cluster = MockCluster::start(1).await;
    let first = crate::gateway(&cluster).await;
    let (mut caller, _agent, call) = connect_call(&cluster, first.sip(), "unsure").await;
    cluster.set_owner(call, "g1");
    let other = start_second_gateway(&cluster).await;
    let ok = caller.last_ok.clone().expect("the caller received a 200 response");
    caller.gateway = other.sip();
    cluster.set_leader(None);
    wait_until("the second gateway to lose the leader", || (!other.is_ready()).then_some(())).await;
    let bye = caller.in_dialog("BYE", 2, "unsure", &ok);
    caller.send(&bye).await;
    caller.expect_none("SIP/2.0 481", QUIET_PERIOD).await;
    cluster.set_leader(Some(0));
    wait_until("the second gateway to find the leader again", || other.is_ready().then_some(()))
        .await;
    caller.send(&bye).await;
    assert!(caller.expect("SIP/2.0 200").await.header("CSeq").ends_with("BYE"));
    first.stop().await;
    other.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn caller_hears_music_after_failover_until_the_phone_reregisters() {
    let cluster = MockCluster::start(2).await;
    let first = crate::gateway(&cluster).await;
    let (mut caller, agent, call) = connect_call(&cluster, first.sip(), "found").await;
    let other = start_second_gateway(&cluster).await;
    let dialog_states = [1, 2].map(|leg| (leg, dialog_state(&cluster, call, leg)));
    cluster.fail_over(call, "g2", &first.sip().to_string(), &dialog_states);
    accept_reinvite(&mut caller, other.sip()).await;
    // Closing the agent's socket makes the phone unreachable at its old address.
    drop(agent);
    let legs = async |phase: &str, count| {
        let name = format!("cordboard_gateway_legs{{phase=\"{phase}\"}}");
        wait_for_metric(other.http().unwrap(), &name, |legs| legs == count).await;
    };
    legs("listening", 1).await;
    let mut edge = SipPeer::udp(other.sip()).await;
    cluster.send_phone_route(call, 2, &format!("<sip:{};lr>", edge.address));
    accept_reinvite(&mut edge, other.sip()).await;
    wait_for_confirmation(&cluster, call, 2, 2).await;
    legs("joined", 2).await;
    first.stop().await;
    other.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn media_timeout_starts_only_when_the_phone_has_responded_to_the_failover() {
    let cluster = MockCluster::start(2).await;
    let first = crate::gateway(&cluster).await;
    let (mut caller, mut agent, call) = connect_call(&cluster, first.sip(), "late").await;
    let other = start_second_gateway(&cluster).await;
    let dialog_states = [1, 2].map(|leg| (leg, dialog_state(&cluster, call, leg)));
    cluster.fail_over(call, "g2", &first.sip().to_string(), &dialog_states);
    accept_reinvite(&mut caller, other.sip()).await;
    let hear = proto::v1::HearAudio { media_timeout_seconds: 1, ..Default::default() };
    cluster.order(call, 2, LegInstruction::Hear(hear));

    // The third retransmission comes long after the timeout.
    for _ in 0..3 {
        agent.expect("INVITE").await;
    }
    accept_reinvite(&mut agent, other.sip()).await;
    wait_for_confirmation(&cluster, call, 2, 2).await;
    assert!(agent.expect("BYE").await.header("Reason").contains("media timeout"));
    first.stop().await;
    other.stop().await;
}
