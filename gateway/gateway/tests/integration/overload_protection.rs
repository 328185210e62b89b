//! Tests the gateway under overload and without a shard leader.

use std::time::{Duration, Instant};

use gateway::{Gateway, GatewayConfig};
use proto::v1::{self, EndCause, command::Kind};
use tokio::net::UdpSocket;

use crate::{
    basic_calls::{play_music, rtp},
    config,
    mock_cluster::MockCluster,
    monitoring_and_lifecycle::http_get,
    ready_gateway,
    test_sip_peer::SipPeer,
    wait_until,
};

/// Starts a gateway that is rate limited to 40 SIP requests per second, with a burst of 4. The
/// OPTIONS health checks that it sends to itself count towards the limit.
async fn rate_limited_gateway(cluster: &MockCluster) -> Gateway {
    let mut config = config(cluster);
    (config.limits.admission.rate_max, config.limits.admission.rate_min) = (40, 40);
    config.lanes = 1;
    ready_gateway(config).await
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn overload_refuses_new_calls_but_not_established_or_emergency_calls() {
    let cluster = MockCluster::start(1).await;
    cluster.edit_config(|view| {
        view.numbers.push(v1::NumberRoute { number: "112".into(), shard: 1 });
        view.emergency = vec!["112".into()];
    });
    let gateway = rate_limited_gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("first", "5000")).await;
    let offer = cluster.wait_for_offer().await;
    cluster.order(offer.call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, "first", &ok)).await;

    for turn in 0..40 {
        caller.send(&caller.invite(&format!("storm{turn}"), "5000")).await;
    }
    let refusal = caller.expect("SIP/2.0 503").await;
    let wait: u32 = refusal.header("Retry-After").parse().unwrap();
    assert!((1..=5).contains(&wait), "{wait}");
    // Acknowledge the 503. The gateway sent it statelessly, so the ACK matches no transaction and
    // must do no harm.
    let name = refusal.header("Call-ID").trim_end_matches("@test").to_owned();
    caller.send(&caller.ack_refusal(&name, "5000", &refusal)).await;

    caller.send(&caller.invite("help", "112")).await;
    let called =
        |kind: &Kind| matches!(kind, Kind::OfferCall(offer) if offer.number == "112").then_some(());
    cluster.wait_for_command("the emergency call", called).await;
    caller.send(&caller.in_dialog("BYE", 2, "first", &ok)).await;
    assert_eq!(cluster.wait_for_end(offer.call, 1).await.cause(), EndCause::Hangup);

    let offers =
        cluster.find_commands(|kind| matches!(kind, Kind::OfferCall(_)).then_some(())).len();
    assert!(offers < 30, "some calls are refused without reaching the cluster");
    let text = http_get(gateway.http().unwrap(), "/metrics").await;
    for line in [
        r#"admission_total{verdict="refused_rate"}"#,
        r#"admission_total{verdict="passed_emergency"} 1"#,
    ] {
        assert!(text.contains(line), "{line}: {text}");
    }
    let row = cluster.wait_for_refusal("overload").await;
    assert_eq!((row.number.as_str(), row.tenant_number), ("5000", 1));
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn busy_media_thread_refuses_new_calls_and_is_reported_until_it_recovers() {
    let cluster = MockCluster::start(1).await;
    cluster.edit_config(|view| {
        view.rules = 14;
        view.numbers.push(v1::NumberRoute { number: "112".into(), shard: 1 });
        view.emergency = vec!["112".into()];
    });
    let gateway = ready_gateway(GatewayConfig { media_load_max: 1, ..config(&cluster) }).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    caller.send(&caller.invite("first", "5000")).await;
    let call = cluster.wait_for_offer().await.call;
    cluster.order(call, 1, play_music());
    let ok = caller.expect("SIP/2.0 200").await;
    caller.send(&caller.in_dialog("ACK", 1, "first", &ok)).await;
    let last_report = || {
        let reports = cluster.find_commands(|kind| match kind {
            Kind::ReportGatewayOverload(report) => Some(report.overloaded),
            _ => None,
        });
        reports.last().copied()
    };
    let is_offered = |number: &'static str| {
        move |kind: &Kind| matches!(kind, Kind::OfferCall(it) if it.number == number).then_some(())
    };

    let (socket, port) = (UdpSocket::bind("127.0.0.1:0").await.unwrap(), ok.audio_port());
    let flood = tokio::spawn(async move {
        for sequence in (0..=u16::MAX).cycle().take(10_000_000) {
            let _ = socket.send_to(&rtp(sequence, 0), ("127.0.0.1", port)).await;
        }
    });
    wait_until("the overload is reported", || last_report().filter(|it| *it)).await;
    caller.send(&caller.invite("second", "5000")).await;
    assert!(!caller.expect("SIP/2.0 503").await.header("Retry-After").is_empty());
    caller.send(&caller.invite("help", "112")).await;
    cluster.wait_for_command("the emergency call", is_offered("112")).await;
    let text = http_get(gateway.http().unwrap(), "/metrics").await;
    assert!(text.contains(r#"admission_total{verdict="refused_media"} 1"#), "{text}");
    let load = text.lines().find_map(|it| it.strip_prefix("cordboard_gateway_media_load_ratio "));
    assert!(load.unwrap().parse::<f64>().unwrap() > 0.008, "{text}");

    flood.abort();
    caller.send(&caller.in_dialog("BYE", 2, "first", &ok)).await;
    assert_eq!(cluster.wait_for_end(call, 1).await.cause(), EndCause::Hangup);
    wait_until("the recovery is reported", || last_report().filter(|it| !*it)).await;
    caller.send(&caller.invite("third", "5000")).await;
    let offers = || cluster.find_commands(is_offered("5000")).len();
    wait_until("the next call is admitted", || (offers() == 2).then_some(())).await;
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn leaderless_call_is_refused_after_the_setup_timeout() {
    let cluster = MockCluster::start(1).await;
    let mut config = config(&cluster);
    // Let the new call wait for a Raft leader for more than half of the gateway's lease (its
    // failover timeout). The gateway then suspects that its calls have failed over, but must still
    // answer this call with 503.
    config.setup_wait_ms = 2_200;
    let gateway = ready_gateway(config).await;
    cluster.set_leader(None);
    let mut caller = SipPeer::udp(gateway.sip()).await;
    let began = Instant::now();
    caller.send(&caller.invite("alone", "5000")).await;
    caller.expect("SIP/2.0 100").await;
    let refusal = caller.expect("SIP/2.0 503").await;
    assert!(!refusal.header("Retry-After").is_empty());
    assert!(began.elapsed() >= Duration::from_millis(2_000), "{:?}", began.elapsed());
    gateway.stop().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn malformed_request_line_is_answered_over_udp() {
    let cluster = MockCluster::start(1).await;
    let gateway = crate::gateway(&cluster).await;
    let mut caller = SipPeer::udp(gateway.sip()).await;
    for (turn, version, status) in
        [("spaces", " SIP/2.0 ", "SIP/2.0 400"), ("foreign", "SIP/7.0", "SIP/2.0 505")]
    {
        let invite = caller.invite(turn, "5000").replacen("SIP/2.0", version, 1);
        caller.send(&invite).await;
        caller.expect(status).await;
    }
    gateway.stop().await;
}
