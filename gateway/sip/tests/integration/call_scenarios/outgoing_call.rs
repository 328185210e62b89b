//! Outgoing calls to agents: ringing, rejection, timeout, forking and cancellation.

use sip::{EndpointEffect, LegEndCause, LegId};

use crate::endpoint_harness::*;

const LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };

fn start_call() -> (EndpointHarness, String) {
    let mut harness = new_harness();
    harness.from = udp("192.0.2.50:5070");
    harness.endpoint.invite(harness.now, LEG, invite_to("sip:bob@192.0.2.50:5070"));
    harness.endpoint.invite(harness.now, LEG, invite_to("sip:bob@192.0.2.50:5070"));
    harness.drain();
    let (flow, invite) =
        harness.expect_sent_with_flow("INVITE sip:bob@192.0.2.50:5070 SIP/2.0\r\n");
    assert_eq!(flow.remote, address("192.0.2.50:5070"));
    harness.expect_nothing_sent();
    (harness, invite)
}

#[test]
fn invite_is_retransmitted_until_first_response() {
    let (mut harness, invite) = start_call();
    for wait in [500, 1_000] {
        harness.advance(wait);
        assert_eq!(harness.expect_sent("INVITE "), invite);
    }
    harness.receive(&response(&invite, "100 Trying", "", ""));
    harness.receive(&response(&invite, "180 Ringing", "b1", ""));
    harness.receive(&response(&invite, "183 Session Progress", "b1", ""));
    assert_eq!(harness.next_effect(), EndpointEffect::Ringing { leg: LEG });
    harness.expect_no_effect();
    harness.advance(60_000);
    harness.expect_nothing_sent();
    harness.receive(&response(&invite, "200 OK", "b1", ANSWER));
    let ack = harness.expect_sent("ACK sip:bob@192.0.2.50:5070 SIP/2.0\r\n");
    assert_eq!(field(&ack, "CSeq"), "1 ACK");
    assert!(matches!(harness.next_effect(), EndpointEffect::Answered { leg: LEG, .. }));
    // The ACK was lost, so the 200 is retransmitted.
    harness.receive(&response(&invite, "200 OK", "b1", ANSWER));
    assert_eq!(harness.expect_sent("ACK "), ack);
    harness.expect_no_effect();
}

#[test]
fn agent_without_any_response_is_unreachable() {
    let (mut harness, invite) = start_call();
    harness.advance(4_000);
    harness.expect_ended(LEG, LegEndCause::Unreachable, 408);
    harness.sent.clear();
    // The phone responds late: a provisional response gets CANCEL, and a 200 gets BYE.
    harness.receive(&response(&invite, "180 Ringing", "b1", ""));
    harness.expect_sent("CANCEL ");
    harness.receive(&response(&invite, "200 OK", "b1", ANSWER));
    harness.expect_sent("ACK ");
    harness.expect_sent("BYE ");
    harness.expect_no_effect();
    harness.expect_no_leaks();
}

#[test]
fn progress_timeout_ends_only_a_call_that_has_got_nothing_but_trying() {
    for next in ["100 Trying", "180 Ringing", "181 Call Is Being Forwarded", "183 Session Progress"]
    {
        let mut harness = new_harness();
        harness.from = udp("192.0.2.50:5070");
        let mut params = invite_to("sip:911@192.0.2.50:5070");
        params.is_emergency = true;
        params.progress_timeout_ms = Some(15_000);
        harness.endpoint.invite(harness.now, LEG, params);
        harness.drain();
        let invite = harness.expect_sent("INVITE ");

        harness.receive(&response(&invite, "100 Trying", "", ""));
        harness.advance(14_000);
        harness.receive(&response(&invite, next, "b1", ""));
        harness.expect_nothing_sent();
        if next == "100 Trying" {
            harness.advance(1_000);
            harness.expect_sent("CANCEL ");
            harness.expect_ended(LEG, LegEndCause::NoAnswer, 408);
        } else {
            harness.advance(3_600_000);
            harness.expect_nothing_sent();
        }
    }
}

#[test]
fn failure_status_maps_to_end_cause() {
    let cases = [
        ("486 Busy Here", LegEndCause::Busy, 486),
        ("600 Busy Everywhere", LegEndCause::Busy, 600),
        ("603 Decline", LegEndCause::Rejected, 603),
        ("305 Use Proxy", LegEndCause::Rejected, 305),
        ("401 Unauthorized", LegEndCause::Rejected, 401),
        // A 408 or 480 from a phone that never rang must not map to `NoAnswer`, which would count
        // as a missed call.
        ("408 Request Timeout", LegEndCause::Unreachable, 408),
        ("480 Do Not Disturb", LegEndCause::Busy, 480),
        ("404 Not Found", LegEndCause::Unreachable, 404),
        ("410 Gone", LegEndCause::Unreachable, 410),
        ("503 Overloaded", LegEndCause::Unreachable, 503),
    ];
    for (line, cause, status) in cases {
        let (mut harness, invite) = start_call();
        harness.receive(&response(&invite, line, "b1", ""));
        let ack = harness.expect_sent("ACK sip:bob@192.0.2.50:5070 SIP/2.0\r\n");
        assert_eq!(field(&ack, "Via"), field(&invite, "Via"));
        assert!(field(&ack, "To").ends_with(";tag=b1"));
        harness.expect_ended(LEG, cause, status);
        harness.receive(&response(&invite, line, "b1", ""));
        assert_eq!(harness.expect_sent("ACK "), ack);
        harness.expect_no_effect();
        harness.expect_no_leaks();
    }
}

#[test]
fn timeout_after_ringing_is_no_answer() {
    for (line, status) in [("408 Request Timeout", 408), ("480 Away", 480)] {
        let (mut harness, invite) = start_call();
        harness.receive(&response(&invite, "180 Ringing", "b1", ""));
        assert_eq!(harness.next_effect(), EndpointEffect::Ringing { leg: LEG });
        harness.receive(&response(&invite, line, "b1", ""));
        harness.expect_sent("ACK ");
        harness.expect_ended(LEG, LegEndCause::NoAnswer, status);
    }
}

#[test]
fn transport_failure_is_unreachable() {
    let (mut harness, _) = start_call();
    harness.endpoint.flow_failed(harness.now, udp("192.0.2.50:5070"));
    harness.drain();
    harness.expect_ended(LEG, LegEndCause::Unreachable, 503);
    harness.expect_no_leaks();
}

#[test]
fn invalid_target_is_unreachable() {
    for target in [
        "",
        "sip:bob@phone.example;transport=ws",
        "tel:123",
        "sip:bob@192.0.2.50?Route=x",
        "sip:bob@192.0.2.50\r\nX: y",
        "sips:bob@phone.example;transport=ws",
    ] {
        let mut harness = new_harness();
        harness.endpoint.invite(harness.now, LEG, invite_to(target));
        harness.drain();
        harness.expect_ended(LEG, LegEndCause::Unreachable, 0);
        harness.expect_nothing_sent();
    }
}

#[test]
fn ending_ringing_leg_sends_cancel() {
    let (mut harness, invite) = start_call();
    harness.receive(&response(&invite, "180 Ringing", "b1", ""));
    harness.next_effect();
    harness.endpoint.end(harness.now, LEG, 200, "answered elsewhere").unwrap();
    harness.endpoint.end(harness.now, LEG, 200, "answered elsewhere").unwrap();
    harness.drain();
    let cancel = harness.expect_sent("CANCEL sip:bob@192.0.2.50:5070 SIP/2.0\r\n");
    harness.expect_nothing_sent();
    assert_eq!(field(&cancel, "Via"), field(&invite, "Via"));
    assert_eq!(field(&cancel, "CSeq"), "1 CANCEL");
    assert_eq!(field(&cancel, "Reason"), "SIP;cause=200;text=\"answered elsewhere\"");
    harness.receive(&response(&cancel, "200 OK", "b1", ""));
    harness.receive(&response(&invite, "487 Request Terminated", "b1", ""));
    harness.expect_sent("ACK ");
    harness.expect_ended(LEG, LegEndCause::Ordered, 487);
    harness.expect_no_leaks();
}

#[test]
fn cancel_waits_for_first_provisional_response() {
    let (mut harness, invite) = start_call();
    harness.endpoint.end(harness.now, LEG, 0, "").unwrap();
    harness.drain();
    harness.expect_nothing_sent();
    harness.receive(&response(&invite, "100 Trying", "", ""));
    harness.expect_sent("CANCEL ");
    harness.expect_no_effect();
    // The phone ignores the CANCEL, so the leg ends by timeout.
    harness.advance(200_000);
    assert_eq!(harness.effects.len(), 1);
    harness.sent.clear();
    harness.expect_no_leaks();
}

#[test]
fn ok_crossing_cancel_gets_ack_and_bye() {
    let (mut harness, invite) = start_call();
    harness.receive(&response(&invite, "180 Ringing", "b1", ""));
    harness.next_effect();
    harness.endpoint.end(harness.now, LEG, 0, "").unwrap();
    harness.drain();
    harness.expect_sent("CANCEL ");
    harness.receive(&response(&invite, "200 OK", "b1", ANSWER));
    harness.expect_sent("ACK ");
    harness.expect_sent("BYE ");
    harness.expect_ended(LEG, LegEndCause::Ordered, 200);
    harness.advance(200_000);
    harness.sent.clear();
    harness.expect_no_leaks();
}

#[test]
fn second_fork_gets_ack_and_bye() {
    let (mut harness, invite) = start_call();
    harness.receive(&response(&invite, "200 OK", "b1", ANSWER));
    harness.expect_sent("ACK ");
    harness.next_effect();
    harness.receive(
        &response(&invite, "200 OK", "b2", ANSWER)
            .replace("sip:bob@192.0.2.50:5070>\r\nContent", "sip:bob@192.0.2.51:5071>\r\nContent"),
    );
    let (flow, ack) = harness.expect_sent_with_flow("ACK sip:bob@192.0.2.51:5071 ");
    assert_eq!(flow.remote, address("192.0.2.51:5071"));
    assert!(field(&ack, "To").ends_with(";tag=b2"));
    let bye = harness.expect_sent("BYE sip:bob@192.0.2.51:5071 ");
    assert!(field(&bye, "To").ends_with(";tag=b2"));
    harness.expect_no_effect();
    assert_eq!(harness.endpoint.legs().count(), 1);
}

#[test]
fn answer_without_common_codec_gets_bye() {
    let (mut harness, invite) = start_call();
    harness.receive(&response(
        &invite,
        "200 OK",
        "b1",
        &ANSWER.replace("RTP/AVP 0 101", "RTP/AVP 9 101"),
    ));
    harness.expect_sent("ACK ");
    harness.expect_sent("BYE ");
    harness.expect_ended(LEG, LegEndCause::Media, 200);
}

#[test]
fn early_sdp_is_used_when_200_has_none() {
    let (mut harness, invite) = start_call();
    harness.receive(&response(&invite, "183 Session Progress", "b1", ANSWER));
    assert_eq!(harness.next_effect(), EndpointEffect::Ringing { leg: LEG });
    assert!(matches!(harness.next_effect(), EndpointEffect::EarlyMedia { .. }));
    harness.receive(&response(&invite, "200 OK", "b1", ""));
    harness.expect_sent("ACK ");
    assert!(matches!(harness.next_effect(), EndpointEffect::Answered { .. }));
}

#[test]
fn route_set_is_followed() {
    let (mut harness, invite) = start_call();
    let extra_headers = "Contact: <sip:bob@192.0.2.50:5070>\nRecord-Route: <sip:192.0.2.61;lr>, <sip:192.0.2.60:5080;lr>\n";
    harness.receive(&response_with(&invite, "200 OK", "b1", extra_headers, ANSWER));
    let (flow, ack) = harness.expect_sent_with_flow("ACK sip:bob@192.0.2.50:5070 ");
    assert_eq!(flow.remote, address("192.0.2.60:5080"));
    let first = ack.find("Route: <sip:192.0.2.60:5080;lr>").unwrap();
    assert!(first < ack.find("Route: <sip:192.0.2.61;lr>").unwrap());
    harness.next_effect();
    // A Record-Route without `lr` denotes a strict router. The ACK must use that URI as its
    // Request-URI and put the Contact in the Route header.
    let (mut harness, invite) = start_call();
    let extra_headers = "Contact: <sip:bob@192.0.2.50:5070>\nRecord-Route: <sip:192.0.2.60:5080>\n";
    harness.receive(&response_with(&invite, "200 OK", "b1", extra_headers, ANSWER));
    let ack = harness.expect_sent("ACK sip:192.0.2.60:5080 SIP/2.0\r\n");
    assert_eq!(field(&ack, "Route"), "<sip:bob@192.0.2.50:5070>");
}

#[test]
fn invite_is_not_retransmitted_over_tcp() {
    let mut harness = new_harness();
    harness.endpoint.invite(harness.now, LEG, invite_to("sip:bob@192.0.2.50:5070;transport=tcp"));
    harness.drain();
    let (flow, invite) = harness.expect_sent_with_flow("INVITE ");
    assert_eq!(flow, tcp("192.0.2.50:5070", 0));
    assert!(field(&invite, "Via").starts_with("SIP/2.0/TCP"));
    assert!(field(&invite, "Contact").ends_with(";transport=tcp>"));
    harness.advance(3_000);
    harness.expect_nothing_sent();
    harness.receive_from(tcp("192.0.2.50:5070", 9), &response(&invite, "200 OK", "b1", ANSWER));
    let (flow, _) = harness.expect_sent_with_flow("ACK ");
    assert_eq!(flow, tcp("192.0.2.50:5070", 9));
}
