//! In-dialog requests: hold, glare, DTMF, session timers, forged tags and failover.

use sip::{EndpointEffect, LegEndCause, LegId, LocalMedia, MediaDirection};

use crate::endpoint_harness::*;

fn reinvite(cseq: u32, ok: &str, sdp: &str) -> String {
    in_dialog_with("INVITE", cseq, ok, "", "application/sdp", sdp)
}

#[test]
fn hold_and_resume_are_answered_by_endpoint() {
    let mut harness = new_harness();
    let (leg, ok) = harness.establish_incoming();
    let version = |text: &str| {
        body(text)
            .lines()
            .find(|l| l.starts_with("o="))
            .unwrap()
            .split(' ')
            .nth(2)
            .unwrap()
            .parse::<u64>()
            .unwrap()
    };
    for (cseq, offered, answered, expected) in [
        (2, "sendonly", "recvonly", MediaDirection::SendOnly),
        (3, "inactive", "inactive", MediaDirection::Inactive),
        (4, "sendrecv", "sendrecv", MediaDirection::SendRecv),
    ] {
        harness.receive(&reinvite(cseq, &ok, &OFFER.replace("sendrecv", offered)));
        let held = harness.expect_sent("SIP/2.0 200");
        assert!(body(&held).contains(&format!("a={answered}\r\n")), "{held}");
        assert_eq!(version(&held), u64::from(cseq));
        let EndpointEffect::MediaChanged { media, .. } = harness.next_effect() else { panic!() };
        assert_eq!(media.direction, expected);
        // The 200 is retransmitted until the ACK arrives.
        harness.advance(500);
        harness.expect_sent("SIP/2.0 200");
        harness.receive(&in_dialog("ACK", cseq, &ok, ""));
        assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    }
    harness.receive(&reinvite(5, &ok, &OFFER.replace("RTP/AVP 8 0", "RTP/AVP 9")));
    harness.expect_sent("SIP/2.0 488");
    harness.expect_no_effect();
    assert_eq!(harness.endpoint.legs().collect::<Vec<_>>(), [leg]);
}

#[test]
fn a_reinvite_without_ack_ends_the_call() {
    let mut harness = new_harness();
    let (leg, ok) = harness.establish_incoming();
    harness.receive(&reinvite(2, &ok, OFFER));
    harness.advance(32_000);
    let last = harness.sent.pop_back().unwrap().1;
    assert!(last.starts_with("BYE "), "{last}");
    harness.expect_ended(leg, LegEndCause::Failed, 408);
    harness.sent.clear();
    harness.expect_no_leaks();
}

#[test]
fn glare_gets_491_and_is_retried() {
    let mut harness = new_harness();
    let (leg, ok) = harness.establish_incoming();
    let other = LocalMedia { port: 20_002, ..MEDIA };
    harness.endpoint.reoffer(harness.now, leg, other).unwrap();
    harness.endpoint.reoffer(harness.now, leg, other).unwrap();
    harness.drain();
    let sent_reinvite = harness.expect_sent("INVITE sip:491234@192.0.2.77:5060 SIP/2.0\r\n");
    assert!(body(&sent_reinvite).contains("m=audio 20002 "));
    harness.expect_nothing_sent();
    harness.receive(&reinvite(2, &ok, OFFER));
    harness.expect_sent("SIP/2.0 491");
    harness.receive(&response(&sent_reinvite, "491 Request Pending", "", ""));
    harness.expect_sent("ACK ");
    // After the 491, the gateway retries its re-INVITE after a delay, with a higher CSeq.
    harness.receive(&in_dialog("ACK", 2, &ok, "").replace("z9hG4bKACK2", "z9hG4bKINVITE2"));
    harness.advance(2_000);
    let next_invite = harness.expect_sent("INVITE ");
    assert_eq!(field(&next_invite, "CSeq"), "2 INVITE");
    // Discard any retransmissions of the re-INVITE that were sent while the clock advanced.
    harness.sent.clear();
    harness.receive(&response_with(
        &next_invite,
        "200 OK",
        "",
        "Contact: <sip:491234@192.0.2.78:5060>\n",
        &OFFER.replace("6000", "6002"),
    ));
    let ack = harness.expect_sent("ACK sip:491234@192.0.2.77:5060 ");
    assert_eq!(field(&ack, "CSeq"), "2 ACK");
    let EndpointEffect::MediaChanged { media, .. } = harness.next_effect() else { panic!() };
    assert_eq!(media.address.port(), 6002);
    assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    // A retransmitted 200 gets the ACK again, and media that is in use is not offered again.
    harness.receive(&response(&next_invite, "200 OK", "", OFFER));
    harness.expect_sent("ACK ");
    harness.endpoint.reoffer(harness.now, leg, other).unwrap();
    harness.drain();
    harness.expect_nothing_sent();
}

#[test]
fn reinvite_failing_with_481_or_408_ends_call() {
    for status in ["481 Gone", "408 Timeout"] {
        let mut harness = new_harness();
        let (leg, _) = harness.establish_incoming();
        harness.endpoint.reoffer(harness.now, leg, LocalMedia { port: 20_002, ..MEDIA }).unwrap();
        harness.drain();
        let sent_reinvite = harness.expect_sent("INVITE ");
        harness.receive(&response(&sent_reinvite, status, "", ""));
        harness.expect_sent("ACK ");
        harness.expect_sent("BYE ");
        harness.expect_ended(leg, LegEndCause::Failed, status[..3].parse().unwrap());
    }
}

#[test]
fn dtmf_digits_are_received_by_info() {
    let mut harness = new_harness();
    let (leg, ok) = harness.establish_incoming();
    let cases = [
        ("application/dtmf-relay", "Signal=5\nDuration=160\n", Some(('5', 160))),
        ("application/dtmf-relay", "Signal = *\n", Some(('*', 0))),
        ("application/dtmf", "11", Some(('#', 0))),
        ("application/dtmf", "d", Some(('D', 0))),
        ("application/dtmf-relay", "signal=12\nduration=long\n", Some(('A', 0))),
        ("application/dtmf-relay", "7\n", Some(('7', 0))),
        ("application/dtmf", "Signal=0\n", Some(('0', 0))),
        ("audio/telephone-event", "Signal=#\nDuration=80\n", Some(('#', 80))),
        ("audio/telephone-event", "3", Some(('3', 0))),
        ("audio/telephone-event", "x", None),
        ("application/dtmf", "55", None),
        ("application/dtmf-relay", "Duration=1\n", None),
        ("text/plain", "5", None),
    ];
    for (index, (kind, text, digit)) in cases.into_iter().enumerate() {
        let info = in_dialog_with("INFO", 2 + index as u32, &ok, "", kind, text);
        harness.receive(&info);
        match digit {
            Some((digit, duration_ms)) => {
                harness.expect_sent("SIP/2.0 200");
                assert_eq!(
                    harness.next_effect(),
                    EndpointEffect::Digit { leg, digit, duration_ms, has_ended: true }
                );
                harness.receive(&info);
                harness.expect_sent("SIP/2.0 200");
            }
            None => {
                harness.expect_sent("SIP/2.0 4");
            }
        }
        harness.expect_no_effect();
    }
}

#[test]
fn binary_telephone_events_are_received_by_info() {
    let mut harness = new_harness();
    let (leg, ok) = harness.establish_incoming();
    for event in 0..=16u8 {
        let cseq = 2 + u32::from(event);
        let info = in_dialog_with("INFO", cseq, &ok, "", "audio/telephone-event", "four");
        let head = crlf(info.strip_suffix("four").expect("the body is last"));
        let has_ended = event % 3 != 0;
        let payload = [event, if has_ended { 0x8a } else { 0x0a }, 0x03, 0x20];
        harness.receive_bytes(&[head.as_bytes(), &payload].concat());
        harness.expect_sent("SIP/2.0 200");
        if let Some(digit) = "0123456789*#ABCD".chars().nth(event.into()) {
            let expected = EndpointEffect::Digit { leg, digit, duration_ms: 100, has_ended };
            assert_eq!(harness.next_effect(), expected);
        }
        harness.expect_no_effect();
    }
}

#[test]
fn info_digits_are_sent_one_at_a_time() {
    let mut harness = new_harness();
    let (leg, _) = harness.establish_incoming();
    let send = |harness: &mut EndpointHarness, digits: &str| {
        for digit in digits.chars() {
            harness.endpoint.send_info_digit(harness.now, leg, digit, 120);
        }
        harness.drain();
    };
    send(&mut harness, "1#23");
    // A rejected digit does not hold up the next one.
    for (digit, status) in [('1', "200 OK"), ('#', "415 Unsupported Media Type")] {
        let info = harness.expect_sent("INFO ");
        assert_eq!(field(&info, "Content-Type"), "application/dtmf-relay");
        assert_eq!(body(&info), format!("Signal={digit}\r\nDuration=120\r\n"));
        harness.expect_nothing_sent();
        harness.receive(&response(&info, status, "", ""));
    }
    // After a timeout, the waiting digit is discarded and the call continues.
    harness.advance(33_000);
    assert!(harness.sent.drain(..).all(|(_, text)| text.contains("Signal=2")));
    harness.expect_no_effect();
    send(&mut harness, "4");
    assert!(harness.expect_sent("INFO ").contains("Signal=4"));
}

#[test]
fn other_in_dialog_requests_get_correct_status() {
    let mut harness = new_harness();
    let (_, ok) = harness.establish_incoming();
    harness.receive(&in_dialog("OPTIONS", 2, &ok, ""));
    harness.expect_sent("SIP/2.0 200");
    harness.receive(&in_dialog("UPDATE", 3, &ok, ""));
    harness.expect_sent("SIP/2.0 200");
    harness.receive(&in_dialog("NOTIFY", 4, &ok, ""));
    harness.expect_sent("SIP/2.0 405");
    harness.receive(&in_dialog("INFO", 2, &ok, ""));
    harness.expect_sent("SIP/2.0 500");
    harness.receive(&in_dialog("INFO", 5, &ok, "Require: x\n"));
    harness.expect_sent("SIP/2.0 420");
    harness.expect_no_effect();
    // The remote party changes its Contact with UPDATE, so the later BYE must go to the new
    // address.
    harness.receive(
        &in_dialog("UPDATE", 6, &ok, "").replace(
            "Contact: <sip:491234@192.0.2.77:5060>",
            "Contact: <sip:491234@192.0.2.99:5062>",
        ),
    );
    harness.expect_sent("SIP/2.0 200");
    let EndpointEffect::Confirmed { leg, .. } = harness.next_effect() else { panic!() };
    harness.endpoint.end(harness.now, leg, 0, "").unwrap();
    harness.drain();
    let (flow, _) = harness.expect_sent_with_flow("BYE sip:491234@192.0.2.99:5062 ");
    assert_eq!(flow.remote, address("192.0.2.99:5062"));
}

#[test]
fn forged_or_foreign_dialog_gets_481() {
    let mut harness = new_harness();
    let (_, ok) = harness.establish_incoming();
    let to = field(&ok, "To");
    let tag = to.split("tag=").nth(1).unwrap();
    let flipped = if tag.ends_with('0') { '1' } else { '0' };
    let forged = format!("{}{flipped}", &tag[..tag.len() - 1]);
    harness.receive(&in_dialog("BYE", 2, &ok.replace(tag, &forged), ""));
    harness.expect_sent("SIP/2.0 481");
    harness.receive(&in_dialog("BYE", 3, &ok.replace("tag=a1", "tag=zz"), ""));
    harness.expect_sent("SIP/2.0 481");
    harness.receive(&in_dialog("BYE", 4, &ok.replace("call-1@", "call-9@"), ""));
    harness.expect_sent("SIP/2.0 481");
    harness.expect_no_effect();
    assert_eq!(harness.endpoint.legs().count(), 1);
}

#[test]
fn reinvite_before_answer_gets_500() {
    let mut harness = new_harness();
    harness.receive(&invite());
    let leg = harness.expect_offered();
    harness.endpoint.alert(harness.now, leg).unwrap();
    harness.drain();
    let ringing = harness.expect_sent("SIP/2.0 180");
    harness.receive(&reinvite(2, &ringing, OFFER));
    let rejection = harness.expect_sent("SIP/2.0 500");
    assert_eq!(field(&rejection, "Retry-After"), "1");
    // A BYE ends the early dialog (RFC 3261 15.1.2).
    harness.receive(&in_dialog("BYE", 3, &ringing, ""));
    harness.expect_sent("SIP/2.0 200");
    harness.expect_sent("SIP/2.0 487");
    harness.expect_ended(leg, LegEndCause::Cancelled, 487);
}

fn establish_with_headers(extra_headers: &str) -> (EndpointHarness, LegId, String) {
    let mut harness = new_harness();
    harness.receive(&invite_with(extra_headers, OFFER));
    let leg = harness.expect_offered();
    harness.endpoint.answer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    let ok = harness.expect_sent("SIP/2.0 200");
    harness.receive(&in_dialog("ACK", 1, &ok, ""));
    harness.next_effect();
    (harness, leg, ok)
}

#[test]
fn a_session_that_the_caller_does_not_refresh_expires() {
    let (mut harness, leg, ok) = establish_with_headers("Session-Expires: 90\nSupported: timer\n");
    assert_eq!(field(&ok, "Session-Expires"), "90;refresher=uac");
    assert_eq!(field(&ok, "Require"), "timer");
    harness.advance(50_000);
    harness.expect_nothing_sent();
    harness.receive(&in_dialog("UPDATE", 2, &ok, "Session-Expires: 90\nSupported: timer\n"));
    let refreshed = harness.expect_sent("SIP/2.0 200");
    assert_eq!(field(&refreshed, "Session-Expires"), "90;refresher=uac");
    harness.advance(59_999);
    harness.expect_nothing_sent();
    harness.advance(1);
    harness.expect_sent("BYE ");
    harness.expect_ended(leg, LegEndCause::Failed, 408);
}

#[test]
fn endpoint_refreshes_session_when_caller_cannot() {
    let (mut harness, leg, ok) =
        establish_with_headers("Session-Expires: 100\nAllow: INVITE, UPDATE\n");
    assert_eq!(field(&ok, "Session-Expires"), "100;refresher=uas");
    harness.advance(50_000);
    let update = harness.expect_sent("UPDATE ");
    assert_eq!(field(&update, "Session-Expires"), "100;refresher=uac");
    harness.receive(&response_with(
        &update,
        "200 OK",
        "",
        "Session-Expires: 100;refresher=uac\n",
        "",
    ));
    harness.advance(50_000);
    harness.expect_sent("UPDATE ");
    // The remote party does not respond to the session refresh, so the call is ended with BYE.
    harness.advance(32_000);
    assert!(harness.sent.iter().any(|(_, text)| text.starts_with("BYE ")));
    harness.expect_ended(leg, LegEndCause::Failed, 408);
}

#[test]
fn session_is_refreshed_by_reinvite_without_update_support() {
    let (mut harness, leg, ok) =
        establish_with_headers("Session-Expires: 100;refresher=uas\nSupported: timer\n");
    assert_eq!(field(&ok, "Session-Expires"), "100;refresher=uas");
    harness.advance(50_000);
    let next_invite = harness.expect_sent("INVITE ");
    harness.receive(&response_with(
        &next_invite,
        "200 OK",
        "",
        "Session-Expires: 100;refresher=uac\nContact: <sip:491234@192.0.2.77:5060>\n",
        OFFER,
    ));
    harness.expect_sent("ACK ");
    harness.advance(49_999);
    harness.expect_nothing_sent();
    assert_eq!(harness.endpoint.legs().collect::<Vec<_>>(), [leg]);
}

#[test]
fn another_gateway_continues_from_saved_dialog_state() {
    let mut one = new_harness();
    let (leg, ok) = one.establish_incoming();
    let dialog_state = one.endpoint.dialog_state(leg).unwrap();
    assert!(
        dialog_state.len() < 1_000,
        "the dialog state is too large: {} bytes",
        dialog_state.len()
    );
    let mut two = new_harness();
    let other = LegId { leg: 2, ..leg };
    assert!(two.endpoint.adopt(two.now, other, &dialog_state).is_err());
    assert!(two.endpoint.adopt(two.now, leg, b"rubbish").is_err());
    two.endpoint.adopt(two.now, leg, &dialog_state).unwrap();
    assert!(two.endpoint.adopt(two.now, leg, &dialog_state).is_err());
    assert_eq!(two.endpoint.remote_media(leg), one.endpoint.remote_media(leg));
    two.endpoint.reoffer(two.now, leg, LocalMedia { port: 31_000, ..MEDIA }).unwrap();
    two.drain();
    let next_invite = two.expect_sent("INVITE sip:491234@192.0.2.77:5060 ");
    assert_eq!(field(&next_invite, "CSeq"), "10001 INVITE");
    assert_eq!(field(&next_invite, "Call-ID"), field(&ok, "Call-ID"));
    two.receive(&response(&next_invite, "200 OK", "", OFFER));
    two.expect_sent("ACK ");
    assert!(matches!(two.next_effect(), EndpointEffect::MediaChanged { .. }));
    assert!(matches!(two.next_effect(), EndpointEffect::Confirmed { .. }));
    two.receive(&in_dialog("BYE", 2, &ok, ""));
    two.expect_sent("SIP/2.0 200");
    two.expect_ended(leg, LegEndCause::Hangup, 200);
}
