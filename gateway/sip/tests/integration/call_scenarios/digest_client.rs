//! Retries of outgoing requests after digest challenges and 422 responses.

use sip::{ClientCredentials, EndpointEffect, InviteParams, LegEndCause, LegId, LocalMedia};

use crate::endpoint_harness::*;

const LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };

pub(super) fn test_credentials() -> ClientCredentials {
    ClientCredentials {
        user: "alice".into(),
        realm: "cordboard".into(),
        md5: crate::endpoint_harness::md5_ha1("alice"),
        sha256: crate::endpoint_harness::sha256_ha1("alice"),
    }
}

fn start_call() -> (EndpointHarness, String) {
    let mut harness = new_harness();
    harness.from = udp("192.0.2.50:5070");
    let invite =
        InviteParams { login: Some(test_credentials()), ..invite_to("sip:bob@192.0.2.50:5070") };
    harness.endpoint.invite(harness.now, LEG, invite);
    harness.drain();
    let invite = harness.expect_sent("INVITE ");
    (harness, invite)
}

pub(super) const BOTH_CHALLENGES: &str = "WWW-Authenticate: Digest realm=\"cordboard\", nonce=\"n1\", algorithm=MD5, qop=\"auth\"
WWW-Authenticate: Digest realm=\"cordboard\", nonce=\"n2\", algorithm=SHA-256, qop=\"auth\", opaque=\"o\"\n";

pub(super) fn challenge_response(request: &str, extra_headers: &str) -> String {
    response_with(request, "401 Unauthorized", "b0", extra_headers, "")
}

#[test]
fn invite_with_a_retry_deadline_is_retried_only_in_time_and_before_ringing() {
    for (has_rung, time_left_ms) in [(false, 1), (true, 1), (false, 0)] {
        let mut harness = new_harness();
        harness.from = udp("192.0.2.50:5070");
        let invite = InviteParams {
            login: Some(test_credentials()),
            retry_deadline: Some(sip::TimestampMs(harness.now.0 + time_left_ms)),
            ..invite_to("sip:bob@192.0.2.50:5070")
        };
        harness.endpoint.invite(harness.now, LEG, invite);
        harness.drain();
        let first = harness.expect_sent("INVITE ");
        if has_rung {
            harness.receive(&response(&first, "180 Ringing", "b0", ""));
            assert_eq!(harness.next_effect(), EndpointEffect::Ringing { leg: LEG });
        }
        harness.receive(&challenge_response(&first, BOTH_CHALLENGES));
        harness.expect_sent("ACK ");
        if has_rung || time_left_ms == 0 {
            assert!(matches!(harness.next_effect(), EndpointEffect::Ended { status: 401, .. }));
        } else {
            harness.expect_sent("INVITE ");
        }
        harness.expect_nothing_sent();
    }
}

#[test]
fn challenged_invite_is_retried_with_sha256() {
    let (mut harness, first) = start_call();
    harness.receive(&challenge_response(&first, BOTH_CHALLENGES));
    let ack = harness.expect_sent("ACK ");
    assert_eq!(field(&ack, "CSeq"), "1 ACK");
    assert_eq!(field(&ack, "Via"), field(&first, "Via"));
    let second = harness.expect_sent("INVITE sip:bob@192.0.2.50:5070 SIP/2.0\r\n");
    assert_eq!(field(&second, "CSeq"), "2 INVITE");
    assert_ne!(field(&second, "Via"), field(&first, "Via"));
    for name in ["From", "To", "Call-ID", "Contact", "Session-Expires"] {
        assert_eq!(field(&second, name), field(&first, name));
    }
    assert_eq!(body(&second), body(&first));
    let credentials = field(&second, "Authorization");
    for part in [
        "username=\"alice\"",
        "nonce=\"n2\"",
        "algorithm=SHA-256",
        "opaque=\"o\"",
        "qop=auth",
        "nc=00000001",
    ] {
        assert!(credentials.contains(part), "{part} is missing from {credentials}");
    }
    // A retransmitted challenge only gets the ACK again.
    harness.receive(&challenge_response(&first, BOTH_CHALLENGES));
    assert_eq!(harness.expect_sent("ACK "), ack);
    harness.expect_nothing_sent();
    harness.receive(&response(&second, "180 Ringing", "b1", ""));
    assert_eq!(harness.next_effect(), EndpointEffect::Ringing { leg: LEG });
    harness.receive(&response(&second, "200 OK", "b1", ANSWER));
    let ack = harness.expect_sent("ACK ");
    assert_eq!(field(&ack, "CSeq"), "2 ACK");
    assert_eq!(field(&ack, "Authorization"), credentials);
    assert!(matches!(harness.next_effect(), EndpointEffect::Answered { .. }));
    // The trunk also challenges a re-INVITE and a BYE, and each is retried with credentials.
    harness.endpoint.reoffer(harness.now, LEG, LocalMedia { port: 20_002, ..MEDIA }).unwrap();
    harness.drain();
    let reinvite = harness.expect_sent("INVITE ");
    assert_eq!(field(&reinvite, "CSeq"), "3 INVITE");
    harness.receive(&challenge_response(&reinvite, BOTH_CHALLENGES));
    harness.expect_sent("ACK ");
    let reinvite = harness.expect_sent("INVITE ");
    assert_eq!(field(&reinvite, "CSeq"), "4 INVITE");
    assert!(field(&reinvite, "To").ends_with(";tag=b1"));
    harness.receive(&response(&reinvite, "200 OK", "", ANSWER));
    assert_eq!(field(&harness.expect_sent("ACK "), "CSeq"), "4 ACK");
    assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    harness.endpoint.end(harness.now, LEG, 0, "").unwrap();
    harness.drain();
    let bye = harness.expect_sent("BYE ");
    harness.expect_ended(LEG, LegEndCause::Ordered, 200);
    harness.receive(&challenge_response(&bye, BOTH_CHALLENGES));
    let bye = harness.expect_sent("BYE ");
    assert_eq!(field(&bye, "CSeq"), "6 BYE");
    assert!(field(&bye, "Authorization").contains("username=\"alice\""));
    harness.receive(&challenge_response(&bye, BOTH_CHALLENGES));
    harness.expect_nothing_sent();
    harness.expect_no_leaks();
}

#[test]
fn proxy_authorization_matches_reference_digest() {
    use md5::Digest;
    let (mut harness, first) = start_call();
    let extra_headers = "Proxy-Authenticate: Digest realm=\"cordboard\", nonce=\"abc\"\n";
    harness.receive(&response_with(
        &first,
        "407 Proxy Authentication Required",
        "p",
        extra_headers,
        "",
    ));
    harness.expect_sent("ACK ");
    let second = harness.expect_sent("INVITE ");
    let hex = |bytes: &[u8]| bytes.iter().map(|b| format!("{b:02x}")).collect::<String>();
    let ha2 = hex(&md5::Md5::digest("INVITE:sip:bob@192.0.2.50:5070"));
    let expected = hex(&md5::Md5::digest(format!(
        "{}:abc:{ha2}",
        hex(&crate::endpoint_harness::md5_ha1("alice"))
    )));
    assert!(field(&second, "Proxy-Authorization").contains(&format!("response=\"{expected}\"")));
}

#[test]
fn stale_nonce_is_retried_but_wrong_password_is_not() {
    let (mut harness, first) = start_call();
    harness.receive(&challenge_response(&first, BOTH_CHALLENGES));
    harness.expect_sent("ACK ");
    let second = harness.expect_sent("INVITE ");
    harness.receive(&challenge_response(
        &second,
        &BOTH_CHALLENGES.replace("qop", "stale=true, qop").replace("n2", "n3"),
    ));
    harness.expect_sent("ACK ");
    let third = harness.expect_sent("INVITE ");
    assert_eq!(field(&third, "CSeq"), "3 INVITE");
    assert!(field(&third, "Authorization").contains("nonce=\"n3\""));
    assert_eq!(third.matches("Authorization: ").count(), 1);
    harness.receive(&challenge_response(&third, BOTH_CHALLENGES));
    harness.expect_sent("ACK ");
    harness.expect_nothing_sent();
    harness.expect_ended(LEG, LegEndCause::Rejected, 401);
    harness.expect_no_leaks();
}

#[test]
fn foreign_realm_is_not_answered() {
    for extra_headers in [
        BOTH_CHALLENGES.replace("realm=\"cordboard\"", "realm=\"evil\""),
        BOTH_CHALLENGES.replace("\"auth\"", "\"auth-int\""),
        String::new(),
    ] {
        let (mut harness, first) = start_call();
        harness.receive(&challenge_response(&first, &extra_headers));
        harness.expect_sent("ACK ");
        harness.expect_nothing_sent();
        harness.expect_ended(LEG, LegEndCause::Rejected, 401);
    }
}

#[test]
fn cancelled_invite_is_not_retried() {
    let (mut harness, first) = start_call();
    harness.receive(&response(&first, "100 Trying", "", ""));
    harness.endpoint.end(harness.now, LEG, 0, "").unwrap();
    harness.drain();
    harness.expect_sent("CANCEL ");
    harness.receive(&challenge_response(&first, BOTH_CHALLENGES));
    harness.expect_sent("ACK ");
    harness.expect_nothing_sent();
    harness.expect_ended(LEG, LegEndCause::Ordered, 401);
}

#[test]
fn retried_invite_can_be_cancelled() {
    let (mut harness, first) = start_call();
    harness.receive(&challenge_response(&first, BOTH_CHALLENGES));
    harness.expect_sent("ACK ");
    let second = harness.expect_sent("INVITE ");
    harness.receive(&response(&second, "180 Ringing", "b1", ""));
    harness.next_effect();
    harness.endpoint.end(harness.now, LEG, 0, "").unwrap();
    harness.drain();
    let cancel = harness.expect_sent("CANCEL ");
    assert_eq!(field(&cancel, "CSeq"), "2 CANCEL");
    assert_eq!(field(&cancel, "Via"), field(&second, "Via"));
    harness.receive(&response(&cancel, "200 OK", "b1", ""));
    harness.receive(&response(&second, "487 Request Terminated", "b1", ""));
    harness.expect_sent("ACK ");
    harness.expect_ended(LEG, LegEndCause::Ordered, 487);
    harness.expect_no_leaks();
}

#[test]
fn status_422_is_retried_with_min_se() {
    let (mut harness, first) = start_call();
    assert_eq!(
        (field(&first, "Session-Expires"), field(&first, "Min-SE")),
        ("1800".into(), "90".into())
    );
    harness.receive(&response_with(
        &first,
        "422 Session Interval Too Small",
        "b0",
        "Min-SE: 3600\n",
        "",
    ));
    harness.expect_sent("ACK ");
    let second = harness.expect_sent("INVITE ");
    assert_eq!(
        (field(&second, "Session-Expires"), field(&second, "Min-SE")),
        ("3600".into(), "3600".into())
    );
    assert_eq!(field(&second, "CSeq"), "2 INVITE");
    // A second 422 with the same Min-SE is not retried and ends the call.
    harness.receive(&response_with(
        &second,
        "422 Session Interval Too Small",
        "b0",
        "Min-SE: 3600\n",
        "",
    ));
    harness.expect_sent("ACK ");
    harness.expect_ended(LEG, LegEndCause::Rejected, 422);
}
