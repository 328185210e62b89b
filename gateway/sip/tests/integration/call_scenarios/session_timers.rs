//! Locally requested session timers (RFC 4028) and liveness probes. Timers that callers request are
//! tested in `in_dialog_requests`.

use sip::{EndpointEffect, LegEndCause, LegId, TransportFlow};

use crate::endpoint_harness::*;

const LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };

fn establish_call(extra_headers: &str) -> (EndpointHarness, String) {
    let mut harness = new_harness();
    harness.from = udp("192.0.2.50:5070");
    harness.endpoint.invite(harness.now, LEG, invite_to("sip:bob@192.0.2.50:5070"));
    harness.drain();
    let invite = harness.expect_sent("INVITE ");
    let extra_headers = format!("Contact: <sip:bob@192.0.2.50:5070>\n{extra_headers}");
    harness.receive(&response_with(&invite, "200 OK", "b1", &extra_headers, ANSWER));
    harness.expect_sent("ACK ");
    assert!(matches!(harness.next_effect(), EndpointEffect::Answered { .. }));
    (harness, invite)
}

#[test]
fn session_refresh_repeats_unchanged_sdp() {
    let (mut harness, invite) =
        establish_call("Require: timer\nSession-Expires: 1800;refresher=uac\n");
    assert_eq!(field(&invite, "Session-Expires"), "1800");
    harness.advance(899_999);
    harness.expect_nothing_sent();
    harness.advance(1);
    let next_request = harness.expect_sent("INVITE ");
    assert_eq!(body(&next_request), body(&invite));
    assert_eq!(field(&next_request, "Session-Expires"), "1800;refresher=uac");
    harness.receive(&response_with(
        &next_request,
        "422 Session Interval Too Small",
        "",
        "Min-SE: 2000\n",
        "",
    ));
    harness.expect_sent("ACK ");
    let longer = harness.expect_sent("INVITE ");
    assert_eq!(field(&longer, "Session-Expires"), "2000;refresher=uac");
    assert_eq!(field(&longer, "Min-SE"), "2000");
    harness.receive(&response_with(
        &longer,
        "200 OK",
        "",
        "Session-Expires: 2000;refresher=uac\n",
        ANSWER,
    ));
    harness.expect_sent("ACK ");
    // The session interval has changed, so the dialog state is reported again to be saved for
    // failover.
    assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    harness.expect_no_effect();
    harness.advance(999_999);
    harness.expect_nothing_sent();
    harness.advance(1);
    harness.expect_sent("INVITE ");
}

#[test]
fn refresh_uses_update_when_supported() {
    let (mut harness, _) =
        establish_call("Session-Expires: 120;refresher=uac\nAllow: INVITE, UPDATE\n");
    harness.advance(60_000);
    assert_eq!(body(&harness.expect_sent("UPDATE ")), "");
}

#[test]
fn remote_refresher_is_honoured_and_timer_is_optional() {
    let (mut harness, _) = establish_call("Session-Expires: 120;refresher=uas\n");
    harness.advance(87_999);
    harness.expect_nothing_sent();
    harness.advance(1);
    harness.expect_sent("BYE ");
    let (mut harness, _) = establish_call("");
    harness.advance(4_000_000);
    harness.expect_nothing_sent();
}

#[test]
fn a_held_leg_stays_held_when_it_is_refreshed() {
    let mut harness = new_harness();
    harness.receive(&invite_with("Supported: timer\nMin-SE: 200\n", OFFER));
    let leg = harness.expect_offered();
    harness.endpoint.answer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    let ok = harness.expect_sent("SIP/2.0 200");
    assert_eq!(field(&ok, "Session-Expires"), "1800;refresher=uas");
    harness.receive(&in_dialog("ACK", 1, &ok, ""));
    harness.next_effect();
    let hold = OFFER.replace("sendrecv", "sendonly");
    harness.receive(&in_dialog_with(
        "INVITE",
        2,
        &ok,
        "Supported: timer\n",
        "application/sdp",
        &hold,
    ));
    let held = harness.expect_sent("SIP/2.0 200");
    harness.receive(&in_dialog("ACK", 2, &ok, ""));
    harness.advance(900_000);
    let next_request = harness.expect_sent("INVITE ");
    assert_eq!(body(&next_request), body(&held));
    assert!(body(&next_request).contains("a=recvonly"));
}

#[test]
fn session_timer_is_not_requested_when_disabled() {
    let mut harness = harness_with(|config| config.session_seconds = 0);
    harness.endpoint.invite(harness.now, LEG, invite_to("sip:bob@192.0.2.50:5070"));
    harness.drain();
    assert_eq!(field(&harness.expect_sent("INVITE "), "Session-Expires"), "");
    harness.receive(&invite_with("Supported: timer\n", OFFER));
    let leg = loop {
        if let EndpointEffect::Offered { leg, .. } = harness.next_effect() {
            break leg;
        }
    };
    harness.expect_sent("SIP/2.0 100");
    harness.endpoint.answer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    assert_eq!(field(&harness.expect_sent("SIP/2.0 200"), "Session-Expires"), "");
}

#[test]
fn rejected_update_falls_back_to_reinvite() {
    let (mut harness, _) =
        establish_call("Session-Expires: 120;refresher=uac\nAllow: INVITE, UPDATE\n");
    harness.advance(60_000);
    let update = harness.expect_sent("UPDATE ");
    harness.receive(&response(&update, "501 Not Implemented", "", ""));
    let next_request = harness.expect_sent("INVITE ");
    harness.receive(&response(&next_request, "405 Method Not Allowed", "", ""));
    harness.expect_sent("ACK ");
    // Even a rejected refresh proves that the remote party is alive, so the session interval
    // restarts and refreshes continue.
    harness.advance(59_999);
    harness.sent.retain(|(_, text)| text.starts_with("BYE"));
    harness.expect_nothing_sent();
    harness.advance(1);
    harness.expect_sent("INVITE ");
    harness.expect_no_effect();
}

/// Establishes an incoming call over the TCP connection `carrier`. The INVITE has a Record-Route
/// header that points to the address `hop`.
pub(super) fn establish_carrier_call(
    carrier: TransportFlow,
    hop: &str,
) -> (EndpointHarness, LegId) {
    let mut harness = new_harness();
    harness.from = carrier;
    let route = format!("Record-Route: <sip:{hop};transport=tcp;lr>\n");
    harness.receive(&invite_with(&route, OFFER).replace("SIP/2.0/UDP", "SIP/2.0/TCP"));
    let leg = harness.expect_offered();
    harness.endpoint.answer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    let ok = harness.expect_sent("SIP/2.0 200 OK\r\n");
    harness.receive(&in_dialog("ACK", 1, &ok, ""));
    harness.effects.clear();
    (harness, leg)
}

#[test]
fn dialog_outlives_its_connection() {
    let carrier = tcp("203.0.113.5:45409", 17);
    let new_connection = tcp("203.0.113.5:5062", 0);
    let (mut harness, leg) = establish_carrier_call(carrier, "203.0.113.5:5062");
    harness.endpoint.end(harness.now, leg, 0, "").unwrap();
    harness.drain();
    let (flow, bye) = harness.expect_sent_with_flow("BYE ");
    assert_eq!(flow, carrier);
    // The carrier's connection turns out to be closed, so the BYE is resent over a new one.
    harness.endpoint.flow_failed(harness.now, carrier);
    harness.drain();
    assert_eq!(harness.expect_sent_with_flow("BYE "), (new_connection, bye.clone()));
    // The new connection fails too, so the BYE is retried every two seconds, at each address in turn.
    let origin = tcp("203.0.113.5:45409", 0);
    let mut failed = new_connection;
    for next in [new_connection, origin, new_connection] {
        harness.endpoint.flow_failed(harness.now, std::mem::replace(&mut failed, next));
        harness.drain();
        harness.expect_nothing_sent();
        harness.advance(2_000);
        let (flow, next_request) = harness.expect_sent_with_flow("BYE ");
        assert_eq!((flow, field(&next_request, "Reason")), (next, field(&bye, "Reason")));
    }
}

/// Establishes a call, starts a liveness probe and returns the OPTIONS request.
fn start_liveness_probe() -> (EndpointHarness, String) {
    let (mut harness, _) = establish_call("");
    harness.endpoint.probe_liveness(harness.now, LEG);
    harness.drain();
    let options = harness.expect_sent("OPTIONS ");
    (harness, options)
}

#[test]
fn any_probe_response_except_481_keeps_call() {
    for line in
        ["200 OK", "405 Method Not Allowed", "501 Not Implemented", "401 Unauthorized", "503 Busy"]
    {
        let (mut harness, options) = start_liveness_probe();
        harness.receive(&response(&options, line, "", ""));
        harness.advance(60_000);
        harness.expect_no_effect();
        harness.expect_nothing_sent();
    }
}

#[test]
fn probe_timeout_or_481_ends_call() {
    let (mut harness, options) = start_liveness_probe();
    harness.receive(&response(&options, "481 No Such Call", "", ""));
    harness.expect_sent("BYE ");
    harness.expect_ended(LEG, LegEndCause::Failed, 481);

    let (mut harness, options) = start_liveness_probe();
    harness.advance(14_999);
    harness.expect_no_effect();
    let repeats = harness.sent.iter().filter(|(_, text)| *text == options).count();
    assert!(repeats >= 3, "the OPTIONS probe was retransmitted only {repeats} times");
    harness.sent.clear();
    harness.advance(1);
    harness.expect_sent("BYE ");
    harness.expect_ended(LEG, LegEndCause::Failed, 408);
}
