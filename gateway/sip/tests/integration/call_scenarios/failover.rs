//! Gateway failover for unanswered, possibly answered and established calls.

use sip::{EndpointEffect, FailoverLegState, LegEndCause, LegId, LocalMedia, MediaDirection};

use super::failover_cancel::RINGING_LEG;
use crate::endpoint_harness::*;

pub(super) const SUCCESSOR_MEDIA: LocalMedia = LocalMedia { port: 31_000, ..MEDIA };

/// Returns a second gateway, with its own IP address, that takes over calls in failover tests.
pub(super) fn successor_gateway() -> EndpointHarness {
    let mut harness = harness_with(|config| config.host = "192.0.2.2".to_owned());
    harness.advance(10_000);
    harness
}

/// Sends an INVITE to one gateway and fails the unanswered call over to a second one. Returns the
/// leg and the second gateway.
pub(super) fn adopt_unanswered(text: &str) -> (LegId, EndpointHarness) {
    let mut previous = new_harness();
    previous.receive(text);
    previous.expect_sent("SIP/2.0 100");
    let EndpointEffect::Offered { leg, dialog_state, .. } = previous.next_effect() else {
        panic!()
    };
    let mut harness = successor_gateway();
    assert_eq!(
        harness.endpoint.adopt(harness.now, leg, &dialog_state),
        Ok(FailoverLegState::Incoming)
    );
    assert!(harness.endpoint.adopt(harness.now, leg, &dialog_state).is_err());
    harness.drain();
    harness.expect_nothing_sent();
    (leg, harness)
}

pub(super) fn cancel(invite: &str) -> String {
    let head = crlf(invite).split("Contact").next().unwrap().to_owned();
    with_body(&head.replace("INVITE sip", "CANCEL sip").replace("1 INVITE", "1 CANCEL"), "", "")
}

/// Accepts a re-INVITE as the remote party and checks the ACK and the effects.
pub(super) fn accept_reinvite(harness: &mut EndpointHarness, leg: LegId, reinvite: &str) {
    harness.receive(&response_with(
        reinvite,
        "200 OK",
        "",
        "Contact: <sip:491234@192.0.2.77:5060>\n",
        OFFER,
    ));
    harness.expect_sent("ACK ");
    let EndpointEffect::MediaChanged { leg: changed_leg, .. } = harness.next_effect() else {
        panic!()
    };
    assert_eq!(changed_leg, leg);
    assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    harness.expect_no_effect();
}

#[test]
fn unanswered_call_is_alerted_and_answered_after_failover() {
    let (leg, mut harness) = adopt_unanswered(&invite());
    // A retransmitted INVITE at the new gateway gets the last response.
    harness.receive(&invite());
    let trying = harness.expect_sent("SIP/2.0 100 Trying\r\n");
    assert!(trying.contains(";branch=z9hG4bKa1;received=192.0.2.77;rport=5060\r\n"), "{trying}");
    harness.endpoint.alert(harness.now, leg).unwrap();
    harness.drain();
    let (flow, ringing) = harness.expect_sent_with_flow("SIP/2.0 180");
    assert_eq!(flow.remote, address("192.0.2.77:5060"));
    harness.receive(&invite());
    assert_eq!(harness.expect_sent("SIP/2.0 180"), ringing);
    harness.endpoint.answer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
    harness.drain();
    let ok = harness.expect_sent("SIP/2.0 200 OK\r\n");
    assert!(body(&ok).contains("m=audio 31000 RTP/AVP 8 101\r\n"), "{ok}");
    assert!(field(&ok, "Contact").contains("@192.0.2.2:5060>"));
    for name in ["Via", "From", "Call-ID", "CSeq", "To"] {
        assert_eq!(field(&ok, name), field(&ringing, name));
    }
    harness.receive(&in_dialog("ACK", 1, &ok, ""));
    assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    // The new gateway sends a re-INVITE at once, because the caller may have received an earlier
    // 200 with the failed gateway's media address.
    let reinvite = harness.expect_sent("INVITE sip:491234@192.0.2.77:5060 ");
    assert!(body(&reinvite).contains("m=audio 31000 "));
    assert_eq!(field(&reinvite, "From"), field(&ok, "To"));
    accept_reinvite(&mut harness, leg, &reinvite);
    harness.advance(40_000);
    harness.expect_nothing_sent();
    harness.receive(&in_dialog("BYE", 2, &ok, ""));
    harness.expect_sent("SIP/2.0 200");
    harness.expect_ended(leg, LegEndCause::Hangup, 200);
    harness.expect_no_leaks();
}

#[test]
fn adopted_answer_differs_only_in_contact_address() {
    let extra_headers = "Record-Route: <sip:192.0.2.61;lr>, <sip:192.0.2.60:5080;lr>\nSession-Expires: 90\nSupported: timer\n";
    let mut previous = new_harness();
    previous.receive(&invite_with(extra_headers, OFFER));
    let same = previous.expect_offered();
    previous.endpoint.answer(previous.now, same, MEDIA).unwrap();
    previous.drain();
    let expected = previous.expect_sent("SIP/2.0 200").replace(
        "Record-Route: <sip:192.0.2.61;lr>, ",
        "Record-Route: <sip:192.0.2.61;lr>\r\nRecord-Route: ",
    );
    let (leg, mut harness) = adopt_unanswered(&invite_with(extra_headers, OFFER));
    assert_eq!(leg, same);
    harness.endpoint.answer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    let ok = harness.expect_sent("SIP/2.0 200");
    assert_eq!(ok.replace("@192.0.2.2:5060>", "@192.0.2.1:5060>"), expected);
}

#[test]
fn reinvite_is_sent_after_failover_even_without_ack() {
    let (leg, mut harness) = adopt_unanswered(&invite());
    harness.endpoint.answer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
    harness.drain();
    harness.expect_sent("SIP/2.0 200");
    harness.advance(999);
    harness.expect_sent("SIP/2.0 200");
    harness.expect_nothing_sent();
    harness.advance(1);
    let reinvite = harness.expect_sent("INVITE sip:491234@192.0.2.77:5060 ");
    accept_reinvite(&mut harness, leg, &reinvite);
    // The caller never sent an ACK, but accepting the re-INVITE proves that it got the 200. The
    // gateway therefore stops retransmitting the 200 and keeps the call.
    harness.advance(100_000);
    harness.expect_nothing_sent();
    harness.expect_no_effect();
    assert_eq!(harness.endpoint.legs().collect::<Vec<_>>(), [leg]);
    harness.endpoint.end(harness.now, leg, 0, "").unwrap();
    harness.drain();
    harness.expect_sent("BYE ");
    harness.expect_ended(leg, LegEndCause::Ordered, 200);
    harness.expect_no_leaks();
}

#[test]
fn reinvite_rejected_before_ack_is_retried() {
    let (leg, mut harness) = adopt_unanswered(&invite());
    harness.endpoint.answer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
    harness.drain();
    let ok = harness.expect_sent("SIP/2.0 200");
    harness.advance(1_000);
    harness.expect_sent("SIP/2.0 200");
    let early = harness.expect_sent("INVITE ");
    harness.receive(&response(&early, "481 Unknown", "", ""));
    harness.expect_sent("ACK ");
    harness.expect_no_effect();
    harness.receive(&in_dialog("ACK", 1, &ok, ""));
    assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    let reinvite = harness.expect_sent("INVITE ");
    assert_ne!(field(&reinvite, "CSeq"), field(&early, "CSeq"));
    accept_reinvite(&mut harness, leg, &reinvite);
    harness.advance(60_000);
    harness.expect_nothing_sent();
}

#[test]
fn silent_adopted_caller_times_out() {
    let (leg, mut harness) = adopt_unanswered(&invite());
    harness.endpoint.answer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
    harness.advance(32_000);
    assert!(harness.sent.iter().any(|(_, text)| text.starts_with("BYE ")));
    harness.expect_ended(leg, LegEndCause::Failed, 408);
    harness.sent.clear();
    harness.advance(200_000);
    harness.expect_no_effect();
    assert_eq!(harness.endpoint.transaction_count(), 0);
}

#[test]
fn cancel_reaches_adopted_call() {
    let (leg, mut harness) = adopt_unanswered(&invite());
    harness.receive(&cancel(&invite()));
    harness.expect_sent("SIP/2.0 200 OK\r\n");
    let rejection = harness.expect_sent("SIP/2.0 487");
    harness.expect_ended(leg, LegEndCause::Cancelled, 487);
    let ack = cancel(&invite())
        .replace("CANCEL", "ACK")
        .replace("To: <sip:5000@192.0.2.1>", &format!("To: {}", field(&rejection, "To")));
    harness.receive(&ack);
    harness.advance(4_000);
    harness.expect_nothing_sent();
    harness.expect_no_leaks();
}

#[test]
fn rejecting_adopted_call_also_sends_bye() {
    let (leg, mut harness) = adopt_unanswered(&invite());
    harness.endpoint.end(harness.now, leg, 486, "").unwrap();
    harness.drain();
    harness.expect_sent("SIP/2.0 486");
    harness.expect_sent("BYE sip:491234@192.0.2.77:5060 ");
    harness.expect_ended(leg, LegEndCause::Ordered, 486);
    // If the new gateway neither answers nor rejects the call, it gets 503 after the usual setup
    // timeout.
    let (leg, mut harness) = adopt_unanswered(&invite());
    harness.advance(8_000);
    harness.expect_sent("SIP/2.0 503");
    harness.expect_ended(leg, LegEndCause::Failed, 503);
}

#[test]
fn a_late_offer_is_adopted_too() {
    let (leg, mut harness) = adopt_unanswered(&invite_with("", ""));
    assert_eq!(harness.endpoint.remote_media(leg), None);
    harness.endpoint.answer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
    harness.drain();
    let ok = harness.expect_sent("SIP/2.0 200");
    assert!(body(&ok).contains("m=audio 31000 RTP/AVP 0 8 101\r\n"));
    harness.receive(&in_dialog_with("ACK", 1, &ok, "", "application/sdp", OFFER));
    assert!(matches!(harness.next_effect(), EndpointEffect::MediaChanged { .. }));
    assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    let reinvite = harness.expect_sent("INVITE ");
    accept_reinvite(&mut harness, leg, &reinvite);
}

#[test]
fn adopted_tcp_call_uses_new_connection() {
    let mut previous = new_harness();
    let text =
        invite().replace("SIP/2.0/UDP 192.0.2.77:5060", "SIP/2.0/TCP 192.0.2.77:5070").replace(
            "Contact: <sip:491234@192.0.2.77:5060>",
            "Contact: <sip:491234@192.0.2.77:5070;transport=tcp>",
        );
    previous.receive_from(tcp("192.0.2.77:40000", 9), &text);
    previous.expect_sent("SIP/2.0 100");
    let EndpointEffect::Offered { leg, dialog_state, .. } = previous.next_effect() else {
        panic!()
    };
    let mut harness = successor_gateway();
    harness.endpoint.adopt(harness.now, leg, &dialog_state).unwrap();
    harness.endpoint.answer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
    harness.drain();
    let (flow, _) = harness.expect_sent_with_flow("SIP/2.0 200");
    assert_eq!(flow, tcp("192.0.2.77:5070", 0));
    harness.advance(1_000);
    harness.expect_sent("SIP/2.0 200");
    let (flow, reinvite) =
        harness.expect_sent_with_flow("INVITE sip:491234@192.0.2.77:5070;transport=tcp ");
    assert_eq!(flow, tcp("192.0.2.77:5070", 0));
    assert!(field(&reinvite, "Via").starts_with("SIP/2.0/TCP 192.0.2.2:5060"));
}

/// Establishes a call and fails it over to a second gateway. Returns the leg, the first gateway's
/// 200 and the second gateway.
pub(super) fn adopt_established(held: bool) -> (LegId, String, EndpointHarness) {
    let mut previous = new_harness();
    let (leg, ok) = previous.establish_incoming();
    if held {
        let hold = in_dialog_with(
            "INVITE",
            2,
            &ok,
            "",
            "application/sdp",
            &OFFER.replace("sendrecv", "sendonly"),
        );
        previous.receive(&hold);
        previous.expect_sent("SIP/2.0 200");
        previous.receive(&in_dialog("ACK", 2, &ok, ""));
        previous.effects.clear();
    }
    let dialog_state = previous.endpoint.dialog_state(leg).unwrap();
    let mut harness = successor_gateway();
    assert_eq!(
        harness.endpoint.adopt(harness.now, leg, &dialog_state),
        Ok(FailoverLegState::Established)
    );
    (leg, ok, harness)
}

#[test]
fn adopted_leg_gets_reinvite_even_with_unchanged_media() {
    let (leg, _, mut harness) = adopt_established(false);
    harness.endpoint.reoffer(harness.now, leg, MEDIA).unwrap();
    harness.endpoint.reoffer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    let reinvite = harness.expect_sent("INVITE sip:491234@192.0.2.77:5060 ");
    harness.expect_nothing_sent();
    accept_reinvite(&mut harness, leg, &reinvite);
    harness.endpoint.reoffer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    harness.expect_nothing_sent();
}

#[test]
fn successive_adoptions_use_distinct_cseq_and_sdp_version() {
    let mut previous = new_harness();
    let (leg, _) = previous.establish_incoming();
    let dialog_state = previous.endpoint.dialog_state(leg).unwrap();
    let mut requests = Vec::new();
    for wait in [7_000, 14_000] {
        let mut harness = new_harness();
        harness.advance(1_000_000_000 + wait);
        harness.endpoint.adopt(harness.now, leg, &dialog_state).unwrap();
        harness.endpoint.reoffer(harness.now, leg, MEDIA).unwrap();
        harness.drain();
        let reinvite = harness.expect_sent("INVITE ");
        requests.push((
            field(&reinvite, "CSeq"),
            body(&reinvite).lines().nth(1).unwrap().to_owned(),
            field(&reinvite, "Via"),
        ));
    }
    assert_ne!(requests[0].0, requests[1].0);
    assert_ne!(requests[0].1, requests[1].1);
    assert_ne!(requests[0].2, requests[1].2);
}

#[test]
fn temporary_reinvite_failure_is_retried_after_failover() {
    for status in ["491 Request Pending", "500 Later", "503 Overloaded"] {
        let (leg, _, mut harness) = adopt_established(false);
        harness.endpoint.reoffer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
        harness.drain();
        let first = harness.expect_sent("INVITE ");
        harness.receive(&response(&first, status, "", ""));
        harness.expect_sent("ACK ");
        // The remote party may be waiting for an ACK from the failed gateway, so the new one sends
        // ACKs for the CSeq numbers that it may have used.
        for cseq in ["1 ACK", "2 ACK", "3 ACK"] {
            assert_eq!(field(&harness.expect_sent("ACK "), "CSeq"), cseq);
        }
        harness.advance(1_900);
        let reinvite = harness.expect_sent("INVITE ");
        harness.sent.clear();
        accept_reinvite(&mut harness, leg, &reinvite);
    }
}

#[test]
fn reinvite_that_overtakes_the_previous_gateways_ack_is_repeated_at_once() {
    for status in ["491 Request Pending", "500 Later"] {
        let (leg, _, mut harness) = adopt_established(false);
        harness.endpoint.reoffer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
        harness.drain();
        for delay_ms in [40, 80, 160, 320] {
            let refused = harness.expect_sent("INVITE ");
            harness.receive(&response(&refused, status, "", ""));
            harness.sent.clear();
            harness.advance(delay_ms);
        }
        let reinvite = harness.expect_sent("INVITE ");
        accept_reinvite(&mut harness, leg, &reinvite);
    }
}

#[test]
fn permanent_reinvite_failure_ends_adopted_leg() {
    for (status, cause, number) in [
        ("481 Gone", LegEndCause::Hangup, 481),
        ("488 No", LegEndCause::Media, 488),
        ("403 No", LegEndCause::Failed, 403),
    ] {
        let (leg, _, mut harness) = adopt_established(false);
        harness.endpoint.reoffer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
        harness.drain();
        let first = harness.expect_sent("INVITE ");
        harness.receive(&response(&first, status, "", ""));
        harness.expect_sent("ACK ");
        harness.expect_sent("BYE ");
        harness.expect_ended(leg, cause, number);
    }
}

#[test]
fn hold_survives_failover() {
    for answered in ["sendonly", "inactive"] {
        let (leg, ok, mut harness) = adopt_established(true);
        harness.endpoint.reoffer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
        harness.drain();
        let reinvite = harness.expect_sent("INVITE ");
        assert!(body(&reinvite).contains("a=sendrecv"));
        harness.receive(&response(&reinvite, "200 OK", "", &OFFER.replace("sendrecv", answered)));
        harness.expect_sent("ACK ");
        let EndpointEffect::MediaChanged { media, .. } = harness.next_effect() else { panic!() };
        assert_eq!(
            media.direction,
            if answered == "sendonly" {
                MediaDirection::SendOnly
            } else {
                MediaDirection::Inactive
            }
        );
        let EndpointEffect::Confirmed { dialog_state, .. } = harness.next_effect() else {
            panic!()
        };
        // The caller resumes the call after a second failover.
        let mut third = successor_gateway();
        third.endpoint.adopt(third.now, leg, &dialog_state).unwrap();
        third.endpoint.reoffer(third.now, leg, MEDIA).unwrap();
        third.drain();
        let reinvite = third.expect_sent("INVITE ");
        third.receive(&response(&reinvite, "200 OK", "", &OFFER.replace("sendrecv", answered)));
        third.expect_sent("ACK ");
        third.effects.clear();
        third.receive(&in_dialog_with("INVITE", 3, &ok, "", "application/sdp", OFFER));
        let resumed = third.expect_sent("SIP/2.0 200");
        assert!(body(&resumed).contains("a=sendrecv"));
    }
}

#[test]
fn remote_reinvite_is_deferred_until_media_is_reoffered() {
    let (leg, ok, mut harness) = adopt_established(false);
    harness.receive(&in_dialog_with("INVITE", 2, &ok, "", "application/sdp", OFFER));
    assert_eq!(field(&harness.expect_sent("SIP/2.0 500"), "Retry-After"), "1");
    harness.endpoint.reoffer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
    harness.drain();
    harness.expect_sent("INVITE ");
    harness.receive(&in_dialog_with("INVITE", 3, &ok, "", "application/sdp", OFFER));
    harness.expect_sent("SIP/2.0 491");
    harness.receive(&in_dialog("BYE", 4, &ok, ""));
    harness.expect_sent("SIP/2.0 200");
    harness.expect_ended(leg, LegEndCause::Hangup, 200);
}

#[test]
fn saved_dialog_state_is_small() {
    let size = |text: &str| {
        let mut harness = new_harness();
        harness.receive(text);
        harness.expect_sent("SIP/2.0 100");
        let EndpointEffect::Offered { leg, dialog_state, .. } = harness.next_effect() else {
            panic!()
        };
        harness.endpoint.answer(harness.now, leg, MEDIA).unwrap();
        (dialog_state.len(), harness.endpoint.dialog_state(leg).unwrap().len())
    };
    let plain = size(&invite());
    // A typical carrier INVITE has two hops, long identifiers and a session timer.
    let hops = "Via: SIP/2.0/UDP 192.0.2.77:5060;branch=z9hG4bK-524287-1---8a7fd1c2b3e4f5a6;rport\nVia: SIP/2.0/UDP 203.0.113.12:5060;branch=z9hG4bK-d87543-0a5b4c3d2e1f0a9b-1--d87543-;received=203.0.113.12;rport=5060\nRecord-Route: <sip:192.0.2.77:5060;lr;ftag=as5d1f8a07;did=8a1.2f3>\nRecord-Route: <sip:203.0.113.12;lr=on;nat=yes>\n";
    let text = invite_with("Session-Expires: 1800\nSupported: timer\n", OFFER)
        .replace("Via: SIP/2.0/UDP 192.0.2.77:5060;branch=z9hG4bKa1;rport\r\n", hops)
        .replace("call-1@192.0.2.77", "6b1d5f2e4c3a47b8a9d0e1f2a3b4c5d6@203.0.113.12:5060");
    let carrier = size(&text);
    assert!(plain.0 < 400 && carrier.0 < 900, "{plain:?}, {carrier:?}");
    assert!(plain.1 < 600 && carrier.1 < 900, "{plain:?}, {carrier:?}");
}

#[test]
fn corrupt_dialog_state_never_causes_panic() {
    let mut previous = new_harness();
    previous
        .receive(&invite_with("Record-Route: <sip:192.0.2.61;lr>\nSession-Expires: 90\n", OFFER));
    previous.expect_sent("SIP/2.0 100");
    let EndpointEffect::Offered { leg, dialog_state: early, .. } = previous.next_effect() else {
        panic!()
    };
    previous.endpoint.answer(previous.now, leg, MEDIA).unwrap();
    let established_state = previous.endpoint.dialog_state(leg).unwrap();
    let mut rng = fastrand::Rng::with_seed(4);
    let mut adopted = 0;
    for round in 0..20_000 {
        let mut bytes = if round % 2 == 0 { early.clone() } else { established_state.clone() };
        for _ in 0..rng.usize(1..8) {
            let at = rng.usize(0..bytes.len().max(1));
            match rng.u32(0..4) {
                0 => bytes.truncate(at),
                1 => bytes.insert(at.min(bytes.len()), rng.u8(..)),
                _ if at < bytes.len() => bytes[at] = rng.u8(..),
                _ => {}
            }
        }
        let mut harness = successor_gateway();
        if harness.endpoint.adopt(harness.now, leg, &bytes).is_ok() {
            adopted += 1;
            // If `adopt` accepts the corrupted dialog state, then using the restored leg must not
            // panic either.
            let _ = harness.endpoint.alert(harness.now, leg);
            let _ = harness.endpoint.answer(harness.now, leg, SUCCESSOR_MEDIA);
            let _ = harness.endpoint.reoffer(harness.now, leg, SUCCESSOR_MEDIA);
            harness.now = harness.now.plus(2_000);
            harness.endpoint.timeout(harness.now);
            let _ = harness.endpoint.end(harness.now, leg, 0, "");
            while harness.endpoint.poll().is_some() {}
        }
    }
    assert!(adopted > 0);
}

#[test]
fn dialog_state_is_reported_on_every_change() {
    let mut harness = new_harness();
    let (leg, ok) = harness.establish_incoming();
    let expect_state_reported = |harness: &mut EndpointHarness, expected: bool, what: &str| {
        let reported = harness
            .effects
            .drain(..)
            .filter(|effect| matches!(effect, EndpointEffect::Confirmed { .. }))
            .count();
        assert_eq!(reported, usize::from(expected), "{what}");
    };
    let send_request = |harness: &mut EndpointHarness,
                        cseq: u32,
                        method: &str,
                        extra_headers: &str,
                        sdp: &str| {
        harness.receive(&in_dialog_with(method, cseq, &ok, extra_headers, "application/sdp", sdp));
        harness.expect_sent("SIP/2.0 200");
        if method == "INVITE" {
            harness.receive(&in_dialog("ACK", cseq, &ok, ""));
        }
    };
    send_request(&mut harness, 2, "INVITE", "", OFFER);
    expect_state_reported(&mut harness, false, "an unchanged re-INVITE");
    send_request(&mut harness, 3, "INVITE", "Session-Expires: 90\nSupported: timer\n", OFFER);
    expect_state_reported(&mut harness, true, "a session timer set by re-INVITE");
    send_request(&mut harness, 4, "UPDATE", "Session-Expires: 90\nSupported: timer\n", "");
    expect_state_reported(&mut harness, false, "a session refresh");
    send_request(&mut harness, 5, "UPDATE", "Session-Expires: 120\nSupported: timer\n", "");
    expect_state_reported(&mut harness, true, "a changed session timer");
    send_request(
        &mut harness,
        6,
        "INVITE",
        "Session-Expires: 120\nSupported: timer\n",
        &OFFER.replace("sendrecv", "sendonly"),
    );
    expect_state_reported(&mut harness, true, "hold");
    harness.endpoint.reoffer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
    harness.drain();
    let reinvite = harness.expect_sent("INVITE ");
    let extra_headers =
        "Contact: <sip:491234@192.0.2.78:5060>\nSession-Expires: 120;refresher=uas\n";
    harness.receive(&response_with(
        &reinvite,
        "200 OK",
        "",
        extra_headers,
        &OFFER.replace("sendrecv", "sendonly"),
    ));
    harness.expect_sent("ACK ");
    expect_state_reported(&mut harness, true, "changed local media and remote target");
    // A gateway that takes over from the last saved state knows the hold state, the new Contact and
    // the session timer.
    let dialog_state = harness.endpoint.dialog_state(leg).unwrap();
    let mut next = successor_gateway();
    next.endpoint.adopt(next.now, leg, &dialog_state).unwrap();
    assert_eq!(next.endpoint.remote_media(leg).unwrap().direction, MediaDirection::SendOnly);
    next.endpoint.reoffer(next.now, leg, MEDIA).unwrap();
    next.drain();
    let reinvite = next.expect_sent("INVITE sip:491234@192.0.2.78:5060 ");
    assert_eq!(field(&reinvite, "Session-Expires"), "120;refresher=uas");
}

#[test]
fn trunk_credentials_survive_failover() {
    use super::digest_client::{BOTH_CHALLENGES, challenge_response, test_credentials};
    let ring = || sip::InviteParams {
        login: Some(test_credentials()),
        ..invite_to("sip:bob@192.0.2.50:5070")
    };
    let mut previous = new_harness();
    previous.endpoint.invite(previous.now, RINGING_LEG, ring());
    previous.drain();
    let first = previous.expect_sent("INVITE ");
    previous.receive(&challenge_response(&first, BOTH_CHALLENGES));
    previous.expect_sent("ACK ");
    let second = previous.expect_sent("INVITE ");
    // The new gateway cancels both the original INVITE and its authenticated retry.
    let mut harness = successor_gateway();
    harness.endpoint.cancel_foreign_invite(
        harness.now,
        RINGING_LEG,
        ring(),
        "192.0.2.1:5060",
        (0, "taken over"),
    );
    harness.drain();
    for invite in [&first, &second] {
        let cancel = harness.expect_sent("CANCEL ");
        assert_eq!(field(&cancel, "Via"), field(invite, "Via"));
        assert_eq!(field(&cancel, "CSeq"), field(invite, "CSeq").replace("INVITE", "CANCEL"));
    }
    // The new gateway also cancels a possible third INVITE, which the failed gateway would have
    // sent if both a proxy and the server had asked for credentials.
    harness.expect_sent("CANCEL ");
    harness.expect_nothing_sent();
    // A late answer gets ACK and BYE.
    harness.effects.clear();
    harness.receive(&response(&second, "200 OK", "b1", ANSWER));
    harness.expect_sent("ACK ");
    harness.expect_sent("BYE ");
    // If the call was answered before the failover, the saved dialog state includes the trunk
    // credentials.
    previous.receive(&response(&second, "200 OK", "b1", ANSWER));
    previous.expect_sent("ACK ");
    let EndpointEffect::Answered { dialog_state, .. } = previous.next_effect() else { panic!() };
    let mut harness = successor_gateway();
    harness.endpoint.adopt(harness.now, RINGING_LEG, &dialog_state).unwrap();
    harness.endpoint.reoffer(harness.now, RINGING_LEG, SUCCESSOR_MEDIA).unwrap();
    harness.drain();
    let reinvite = harness.expect_sent("INVITE ");
    harness.receive(&challenge_response(&reinvite, BOTH_CHALLENGES));
    harness.expect_sent("ACK ");
    let reinvite = harness.expect_sent("INVITE ");
    assert!(field(&reinvite, "Authorization").contains("username=\"alice\""));
    harness.receive(&response(&reinvite, "200 OK", "", ANSWER));
    harness.expect_sent("ACK ");
    harness.effects.clear();
    harness.endpoint.forget_leg(RINGING_LEG);
    assert!(harness.endpoint.dialog_state(RINGING_LEG).is_none());
}

#[test]
fn caller_retrying_at_next_gateway_reaches_adopted_call() {
    for alerted in [false, true] {
        let (leg, mut harness) = adopt_unanswered(&invite());
        if alerted {
            harness.endpoint.alert(harness.now, leg).unwrap();
            harness.drain();
            harness.expect_sent("SIP/2.0 180");
        }
        let moved = invite()
            .replace("z9hG4bKa1", "z9hG4bKb1")
            .replace("192.0.2.77:5060;branch", "192.0.2.77:5062;branch");
        harness.receive(&moved);
        harness.expect_sent("SIP/2.0 100");
        if alerted {
            assert!(field(&harness.expect_sent("SIP/2.0 180"), "Via").contains("z9hG4bKb1"));
        }
        harness.expect_nothing_sent();
        harness.expect_no_effect();
        harness.receive(&moved);
        harness.expect_sent("SIP/2.0 1");
        // The same INVITE from an unknown source address gets 403 and does not take over the call.
        harness.receive_from(udp("203.0.113.66:5060"), &invite().replace("z9hG4bKa1", "z9hG4bKc1"));
        harness.expect_sent("SIP/2.0 403");
        harness.endpoint.answer(harness.now, leg, SUCCESSOR_MEDIA).unwrap();
        harness.drain();
        let ok = harness.expect_sent("SIP/2.0 200");
        assert!(field(&ok, "Via").contains("z9hG4bKb1"));
        harness.receive(&in_dialog("ACK", 1, &ok, ""));
        assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
        let reinvite = harness.expect_sent("INVITE ");
        accept_reinvite(&mut harness, leg, &reinvite);
        harness.endpoint.end(harness.now, leg, 0, "").unwrap();
        harness.drain();
        harness.expect_sent("BYE ");
        harness.effects.clear();
        harness.sent.clear();
        harness.advance(200_000);
        assert_eq!(harness.endpoint.transaction_count(), 0);
    }
}
