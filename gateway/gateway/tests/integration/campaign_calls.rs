//! Tests campaign calls: auto-answer, dialling at most once, trunk shares and answering machine
//! detection.

use std::time::{Duration, SystemTime, UNIX_EPOCH};

use gateway::Gateway;
use media::{Codec, g711};
use proto::v1::{
    self, EndCause, MachineDetectionResult, TrunkRefusal, command::Kind,
    leg_failover::PendingInvite, order::LegInstruction,
};
use speech::{Language, builtin_voice};

use crate::{
    basic_calls::{ring, rtp},
    gateway,
    mock_cluster::MockCluster,
    monitoring_and_lifecycle::wait_for_metric,
    test_sip_peer::SipPeer,
    wait_until,
};

/// The time within which an unwanted INVITE would arrive.
const QUIET: Duration = Duration::from_millis(100);

/// A gateway with one trunk, whose hosts are `first` and `second`.
struct CampaignFixture {
    cluster: MockCluster,
    gateway: Gateway,
    first: SipPeer,
    second: SipPeer,
}

impl CampaignFixture {
    async fn start(settings: v1::Trunk) -> Self {
        let cluster = MockCluster::start(1).await;
        let unset = "127.0.0.1:0".parse().unwrap();
        let (mut first, mut second) = (SipPeer::udp(unset).await, SipPeer::udp(unset).await);
        let hosts = [(&first, 1), (&second, 2)].map(|(peer, priority)| v1::TrunkHost {
            host: peer.address.ip().to_string(),
            port: peer.address.port().into(),
            priority,
            ..v1::TrunkHost::default()
        });
        let trunk = v1::Trunk {
            name: "carrier".into(),
            addresses: vec!["127.0.0.1".into()],
            hosts: hosts.into(),
            ..settings
        };
        cluster.edit_config(|view| view.routes = vec![v1::TrunkRoute { trunk: Some(trunk) }]);
        let gateway = gateway(&cluster).await;
        (first.gateway, second.gateway) = (gateway.sip(), gateway.sip());
        wait_until("the Watch stream", || cluster.watches().pop()).await;
        Self { cluster, gateway, first, second }
    }

    /// Waits for the end of a call's first leg. Returns its cause, its SIP status, and whether the
    /// number was dialled.
    async fn end_of(&self, call: u64) -> (EndCause, u32, bool) {
        let end = self.cluster.wait_for_end(call, 1).await;
        (end.cause(), end.sip_status, !end.not_dialled)
    }
}

fn campaign_dial(target: &str, deadline_in_ms: i64) -> v1::DialOut {
    let now_ms = SystemTime::now().duration_since(UNIX_EPOCH).unwrap().as_millis() as u64;
    let dial_by_ms = now_ms.saturating_add_signed(deadline_in_ms);
    let campaign = Some(v1::CampaignDial { dial_by_ms });
    v1::DialOut { target: target.into(), campaign, ..v1::DialOut::default() }
}

fn dial(target: &str) -> LegInstruction {
    LegInstruction::Dial(campaign_dial(target, 60_000))
}

#[tokio::test]
async fn auto_answer_headers_are_sent_only_when_ordered() {
    let CampaignFixture { cluster, gateway, .. } =
        CampaignFixture::start(v1::Trunk::default()).await;
    for (call, auto_answer, is_dialled) in [(1, true, false), (2, true, true), (3, false, false)] {
        let mut agent = SipPeer::udp(gateway.sip()).await;
        let LegInstruction::Ring(ring) = ring(&agent) else { panic!("the order rings a phone") };
        let want = match is_dialled {
            true => LegInstruction::Dial(v1::DialOut {
                target: ring.contact,
                auto_answer,
                ..Default::default()
            }),
            false => LegInstruction::Ring(v1::RingPhone { auto_answer, ..ring }),
        };
        cluster.order(call, 2, want);
        let invite = agent.expect("INVITE").await;
        let has = |name, text| invite.headers(name).iter().any(|value| value.ends_with(text));
        assert_eq!(has("Call-Info", ">;answer-after=0"), auto_answer, "{}", invite.0);
        assert_eq!(has("Alert-Info", ">;info=alert-autoanswer"), auto_answer, "{}", invite.0);
    }
    gateway.stop().await;
}

#[tokio::test]
async fn rejected_call_moves_to_the_next_host_and_reports_its_status() {
    let mut fixture = CampaignFixture::start(v1::Trunk::default()).await;
    fixture.cluster.order(1, 1, dial("+4930"));
    let invite = fixture.first.expect("INVITE").await;
    fixture.first.send(&invite.response("503 Service Unavailable", "", "")).await;
    let invite = fixture.second.expect("INVITE").await;
    fixture.second.send(&invite.response("404 Not Found", "", "")).await;
    assert_eq!(fixture.end_of(1).await, (EndCause::Unreachable, 404, true));
    fixture.gateway.stop().await;
}

#[tokio::test]
async fn deadline_follows_the_shards_clock() {
    for skew_ms in [8, -8, 400 * 24, -400 * 24].map(|hours| hours * 3_600_000) {
        let mut fixture = CampaignFixture::start(v1::Trunk::default()).await;
        fixture.cluster.set_clock_skew(skew_ms);
        // The keep-alives that carry the drain state also carry the time.
        for is_draining in [true, false] {
            fixture.cluster.set_draining(is_draining);
            wait_until("a keep-alive", || {
                (fixture.gateway.is_ready() != is_draining).then_some(())
            })
            .await;
        }

        fixture.cluster.order(1, 1, LegInstruction::Dial(campaign_dial("+4930", skew_ms - 60_000)));
        assert_eq!(fixture.end_of(1).await, (EndCause::Unreachable, 0, false));
        fixture.cluster.order(2, 1, LegInstruction::Dial(campaign_dial("+4940", skew_ms + 60_000)));
        fixture.first.expect("INVITE sip:+4940").await;
        fixture.gateway.stop().await;
    }
}

#[tokio::test]
async fn call_that_has_rung_is_not_dialled_again() {
    let mut fixture = CampaignFixture::start(v1::Trunk::default()).await;
    fixture.cluster.order(1, 1, dial("+4930"));
    let invite = fixture.first.expect("INVITE").await;
    fixture.first.send(&invite.response("180 Ringing", "", "")).await;
    fixture.first.send(&invite.response("503 Service Unavailable", "", "")).await;
    assert_eq!(fixture.end_of(1).await, (EndCause::NoAnswer, 503, true));
    fixture.second.expect_none("INVITE", QUIET).await;
    fixture.gateway.stop().await;
}

#[tokio::test]
async fn call_without_any_response_is_not_dialled_again_and_later_calls_avoid_the_host() {
    let mut fixture = CampaignFixture::start(v1::Trunk::default()).await;
    for call in [1, 2] {
        fixture.cluster.order(call, 1, dial("+4930"));
    }
    fixture.first.expect("INVITE").await;
    for call in [1, 2] {
        assert_eq!(fixture.end_of(call).await, (EndCause::Unreachable, 0, true));
    }
    fixture.second.expect_none("INVITE", QUIET).await;
    // The second host's port is closed, so its calls fail at once with an ICMP error.
    fixture.second.close_udp_port().await;
    let mut ends = Vec::new();
    for call in 3..=5 {
        fixture.cluster.order(call, 1, dial("+4930"));
        ends.push(fixture.end_of(call).await);
    }
    assert_eq!(ends[0], (EndCause::Unreachable, 0, true));
    assert_eq!(ends[2], (EndCause::Rejected, 0, false));
    fixture.gateway.stop().await;
}

#[tokio::test]
async fn rejected_call_does_not_move_to_the_next_host_after_its_deadline() {
    let mut fixture = CampaignFixture::start(v1::Trunk::default()).await;
    fixture.cluster.order(1, 1, LegInstruction::Dial(campaign_dial("+4930", 1_500)));
    let invite = fixture.first.expect("INVITE").await;
    fixture.first.send(&invite.response("100 Trying", "", "")).await;
    fixture.second.expect_none("INVITE", Duration::from_millis(1_510)).await;
    fixture.first.send(&invite.response("503 Service Unavailable", "", "")).await;
    assert_eq!(fixture.end_of(1).await, (EndCause::Unreachable, 503, true));
    fixture.second.expect_none("INVITE", QUIET).await;
    fixture.gateway.stop().await;
}

#[tokio::test]
async fn repeated_order_is_not_dialled_after_its_leg_is_forgotten() {
    let mut fixture = CampaignFixture::start(v1::Trunk::default()).await;
    let order = dial("+4930");
    fixture.cluster.order(1, 1, order.clone());
    let invite = fixture.first.expect("INVITE").await;
    fixture.first.send(&invite.response("486 Busy Here", "", "")).await;
    fixture.first.expect("ACK").await;
    assert_eq!(fixture.end_of(1).await, (EndCause::Busy, 486, true));
    // The gateway ignores the order while it remembers the ended leg, and then reports it as lost.
    let lost = |kind: &Kind| match kind {
        Kind::EndLeg(end) if end.cause() == EndCause::Lost => Some(end.not_dialled),
        _ => None,
    };
    let repeat_order = || {
        fixture.cluster.order_with_revision(1, 1, 1, order.clone());
        fixture.cluster.find_commands(lost).pop()
    };
    assert!(!wait_until("the lost leg", repeat_order).await);
    fixture.first.expect_none("INVITE", QUIET).await;
    fixture.gateway.stop().await;
}

#[tokio::test]
async fn adopted_leg_is_cancelled_and_never_dialled() {
    let mut fixture = CampaignFixture::start(v1::Trunk::default()).await;
    let former_sip = fixture.second.address.to_string();
    let rang = PendingInvite::Dial(campaign_dial("+4930", 60_000));
    fixture.cluster.cancel_inherited_leg(1, 1, &former_sip, rang);
    fixture.first.expect("CANCEL").await;
    fixture.cluster.order(1, 1, dial("+4930"));
    fixture.first.expect_none("INVITE", QUIET).await;
    fixture.gateway.stop().await;
}

#[tokio::test]
async fn late_or_unroutable_order_is_reported_as_not_dialled() {
    let prefixes = vec!["+49".to_owned()];
    let mut fixture = CampaignFixture::start(v1::Trunk { prefixes, ..Default::default() }).await;
    fixture.cluster.order(1, 1, LegInstruction::Dial(campaign_dial("+4930", -1_000)));
    assert_eq!(fixture.end_of(1).await, (EndCause::Unreachable, 0, false));
    fixture.cluster.order(2, 1, dial("+331"));
    assert_eq!(fixture.end_of(2).await, (EndCause::Rejected, 0, false));
    fixture.first.expect_none("INVITE", QUIET).await;
    fixture.gateway.stop().await;
}

#[tokio::test]
async fn campaigns_leave_part_of_the_trunk_for_inbound_calls() {
    let trunk = v1::Trunk { calls_max: 2, campaign_percent: 50, ..v1::Trunk::default() };
    let mut fixture = CampaignFixture::start(trunk).await;
    fixture.cluster.order(1, 1, dial("+4930"));
    let invite = fixture.first.expect("INVITE").await;
    fixture.first.send(&invite.response("180 Ringing", "", "")).await;
    fixture.cluster.order(2, 1, dial("+4940"));
    assert_eq!(fixture.end_of(2).await, (EndCause::Unreachable, 0, false));
    let refused = "cordboard_gateway_campaign_calls_not_dialled_total{reason=\"trunk-limit\"}";
    wait_for_metric(fixture.gateway.http().unwrap(), refused, |count| count == 1).await;
    let mut caller = SipPeer::udp(fixture.gateway.sip()).await;
    caller.send(&caller.invite("inbound", "5000")).await;
    assert_eq!(fixture.cluster.wait_for_offer().await.number, "5000");
    fixture.gateway.stop().await;
}

#[tokio::test]
async fn q850_cause_is_reported_and_a_dead_number_does_not_move_to_the_next_host() {
    let mut fixture = CampaignFixture::start(v1::Trunk::default()).await;
    let responses = [
        ("503 Service Unavailable", "Q.850;cause=1", 1),
        ("503 Service Unavailable", "SIP;cause=503, q.850 ;text=\"a, b\"; cause=017", 17),
        ("480 Temporarily Unavailable", "Q.850;cause=22;text=\"Number changed\"", 22),
        ("480 Temporarily Unavailable", "SIP;cause=1", 0),
        ("480 Temporarily Unavailable", "Q.850;cause=257", 0),
    ];
    for (call, (status, reason, cause)) in (1..).zip(responses) {
        fixture.cluster.order(call, 1, dial("+4930"));
        let invite = fixture.first.expect("INVITE").await;
        fixture.first.send(&invite.response(status, &format!("Reason: {reason}\r\n"), "")).await;
        fixture.first.expect("ACK").await;
        assert_eq!(fixture.cluster.wait_for_end(call, 1).await.q850_cause, cause, "{reason}");
    }
    fixture.second.expect_none("INVITE", QUIET).await;
    fixture.gateway.stop().await;
}

#[tokio::test]
async fn answer_that_crosses_the_cancel_is_reported_with_its_status() {
    let mut fixture = CampaignFixture::start(v1::Trunk::default()).await;
    fixture.cluster.order(1, 1, dial("+4930"));
    let invite = fixture.first.expect("INVITE").await;
    fixture.first.send(&invite.response("180 Ringing", "", "")).await;
    fixture.cluster.order(
        1,
        1,
        LegInstruction::Gone(v1::ReleaseLeg { sip_status: 487, reason: String::new() }),
    );
    fixture.first.expect("CANCEL").await;
    let contact = format!("Contact: <sip:x@{}>\r\n", fixture.first.address);
    fixture.first.send(&invite.response("200 OK", &contact, &fixture.first.sdp())).await;
    let bye = fixture.first.expect("BYE").await;
    fixture.first.send(&bye.response("200 OK", "", "")).await;
    assert_eq!(fixture.end_of(1).await, (EndCause::Ordered, 200, true));
    fixture.gateway.stop().await;
}

#[tokio::test]
async fn agent_is_rung_only_with_a_reserved_trunk_channel() {
    let trunk = v1::Trunk { calls_max: 1, prefixes: vec!["+49".into()], ..v1::Trunk::default() };
    let mut fixture = CampaignFixture::start(trunk).await;
    let mut agent = SipPeer::udp(fixture.gateway.sip()).await;
    let LegInstruction::Ring(ring) = ring(&agent) else { panic!("the order rings a phone") };
    let ring_for = |number: &str| {
        LegInstruction::Ring(v1::RingPhone {
            number: number.into(),
            reserve_trunk_channel: true,
            ..ring.clone()
        })
    };

    // The first call holds the only channel while its agent's phone rings.
    fixture.cluster.order(1, 2, ring_for("+4930"));
    let invite = agent.expect("INVITE").await;
    agent.send(&invite.response("180 Ringing", "", "")).await;
    for (call, number, refusal) in
        [(2, "+4940", TrunkRefusal::Limit), (3, "+331", TrunkRefusal::NoRoute)]
    {
        fixture.cluster.order(call, 2, ring_for(number));
        let end = fixture.cluster.wait_for_end(call, 2).await;
        assert_eq!((end.not_dialled, end.trunk_refusal()), (true, refusal));
    }
    agent.expect_none("INVITE", QUIET).await;

    // The agent declines, which frees the channel for a call whose contact is then dialled on it.
    agent.send(&invite.response("486 Busy Here", "", "")).await;
    assert!(!fixture.cluster.wait_for_end(1, 2).await.not_dialled);
    fixture.cluster.order(4, 2, ring_for("+4950"));
    agent.expect("INVITE").await;
    fixture.cluster.order(4, 3, dial("+4950"));
    fixture.first.expect("INVITE").await;
    fixture.gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn machine_and_its_beep_are_reported() {
    let mut fixture = CampaignFixture::start(v1::Trunk::default()).await;
    fixture.cluster.order(1, 1, dial("+4930"));
    let invite = fixture.first.expect("INVITE").await;
    let contact = format!("Contact: <sip:x@{}>\r\n", fixture.first.address);
    fixture.first.send(&invite.response("200 OK", &contact, &fixture.first.sdp())).await;
    let answer = |kind: &Kind| matches!(kind, Kind::AnswerLeg(_)).then_some(());
    fixture.cluster.wait_for_command("the answer", answer).await;
    let hear =
        v1::HearAudio { prompt: "music".into(), detect_machine: true, ..v1::HearAudio::default() };
    fixture.cluster.order(1, 1, LegInstruction::Hear(hear));
    // The first packet of the music shows that the gateway listens.
    fixture.first.rtp.recv(&mut [0; 400]).await.unwrap();

    let greeting = builtin_voice::find(Language::ALL[0], "leave-message").unwrap();
    let beep = [0, 4_243, 6_000, 4_243, 0, -4_243, -6_000, -4_243].repeat(320);
    let audio = [&greeting.samples()[..12_800], &[0; 1_600], &beep[..]].concat();
    for (frame, sequence) in audio.chunks(160).zip(0_u16..) {
        let mut packet = rtp(sequence, 0)[..12].to_vec();
        packet[1] = 8;
        packet.extend(frame.iter().map(|sample| g711::encode(Codec::Pcma, *sample)));
        fixture.first.rtp.send_to(&packet, ("127.0.0.1", invite.audio_port())).await.unwrap();
        if sequence.is_multiple_of(10) {
            // A longer burst could overflow the socket's buffer.
            tokio::time::sleep(Duration::from_millis(10)).await;
        }
    }
    let result = |kind: &Kind| match kind {
        Kind::ReportMachineDetection(report) => Some((report.owner_epoch, report.result())),
        _ => None,
    };
    let both = || Some(fixture.cluster.find_commands(result)).filter(|found| found.len() == 2);
    assert_eq!(
        wait_until("two results", both).await,
        [(1, MachineDetectionResult::Machine), (1, MachineDetectionResult::Beep)]
    );
    fixture.gateway.stop().await;
}
