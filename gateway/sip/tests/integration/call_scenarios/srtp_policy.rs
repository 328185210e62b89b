//! SRTP policies, which are chosen independently of the signalling transport.

use sip::{
    EndpointEffect, InviteParams, LegEndCause, LegId, LocalMedia, SrtpPolicy, TransportFlow,
};

use super::srtp::{LOCAL_KEY, WITH_KEY, over_tls, remote_crypto_line, tls, with_srtp};
use crate::endpoint_harness::*;

const LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };
const BOB: &str = "192.0.2.50:5071";

fn invite_params(srtp: SrtpPolicy, flow: TransportFlow) -> InviteParams {
    InviteParams {
        destination: Some(flow),
        media: WITH_KEY,
        srtp,
        ..invite_to("sip:bob@192.0.2.50:5070")
    }
}

fn start_call(srtp: SrtpPolicy, flow: TransportFlow) -> (EndpointHarness, String) {
    let mut harness = new_harness();
    harness.from = flow;
    harness.endpoint.invite(harness.now, LEG, invite_params(srtp, flow));
    harness.drain();
    let invite = harness.expect_sent("INVITE ");
    (harness, invite)
}

fn has_keys(text: &str) -> bool {
    let keys = body(text).contains(" RTP/SAVP ");
    assert_eq!(body(text).contains("a=crypto:"), keys, "{text}");
    keys
}

#[test]
fn optional_srtp_falls_back_to_rtp_on_same_leg() {
    for rejection in ["415 Unsupported Media Type", "488 Not Acceptable Here", "606 Not Acceptable"]
    {
        let (mut harness, invite) = start_call(SrtpPolicy::Optional, tls(BOB));
        assert!(has_keys(&invite));
        harness.receive(&response(&invite, "180 Ringing", "b1", ""));
        assert_eq!(harness.next_effect(), EndpointEffect::Ringing { leg: LEG });
        harness.receive(&response(&invite, rejection, "b1", ""));
        harness.expect_sent("ACK ");
        let next_invite = harness.expect_sent("INVITE ");
        assert!(!has_keys(&next_invite));
        assert_eq!(field(&next_invite, "Call-ID"), field(&invite, "Call-ID"));
        assert_eq!(
            (field(&invite, "CSeq"), field(&next_invite, "CSeq")),
            ("1 INVITE".into(), "5 INVITE".into())
        );
        harness.receive(&response(&next_invite, "180 Ringing", "b2", ""));
        harness.expect_no_effect();
        harness.receive(&response(&next_invite, "200 OK", "b2", ANSWER));
        harness.expect_sent("ACK ");
        let EndpointEffect::Answered { media, .. } = harness.next_effect() else { panic!() };
        assert_eq!((media.crypto, harness.endpoint.local_media(LEG).unwrap().crypto), (None, None));
        // If the plain RTP INVITE is rejected too, the call ends without another retry.
        let (mut harness, invite) = start_call(SrtpPolicy::Optional, tls(BOB));
        harness.receive(&response(&invite, rejection, "b1", ""));
        harness.expect_sent("ACK ");
        let next_invite = harness.expect_sent("INVITE ");
        harness.receive(&response(&next_invite, rejection, "b1", ""));
        harness.expect_sent("ACK ");
        harness.expect_nothing_sent();
        harness.expect_ended(LEG, LegEndCause::Rejected, rejection[..3].parse().unwrap());
        harness.expect_no_leaks();
    }
}

#[test]
fn only_optional_srtp_is_retried_without_keys() {
    for srtp in [SrtpPolicy::Default, SrtpPolicy::Required, SrtpPolicy::Disabled] {
        let (mut harness, invite) = start_call(srtp, tls(BOB));
        assert_eq!(has_keys(&invite), srtp != SrtpPolicy::Disabled);
        harness.receive(&response(&invite, "488 Not Acceptable Here", "b1", ""));
        harness.expect_sent("ACK ");
        harness.expect_nothing_sent();
        harness.expect_ended(LEG, LegEndCause::Rejected, 488);
    }
    // There are two cases in which a rejected INVITE is not retried with plain RTP: it was sent
    // over UDP and never offered SRTP, or the callee is busy.
    for (flow, rejection) in [(udp(BOB), "488 Not Acceptable Here"), (tls(BOB), "486 Busy Here")] {
        let (mut harness, invite) = start_call(SrtpPolicy::Optional, flow);
        harness.receive(&response(&invite, rejection, "b1", ""));
        harness.expect_sent("ACK ");
        harness.expect_nothing_sent();
        assert!(matches!(harness.next_effect(), EndpointEffect::Ended { .. }));
    }
}

#[test]
fn plain_answer_is_accepted_only_for_optional_srtp() {
    for (srtp, is_accepted) in
        [(SrtpPolicy::Optional, true), (SrtpPolicy::Required, false), (SrtpPolicy::Default, false)]
    {
        let (mut harness, invite) = start_call(srtp, tls(BOB));
        harness.receive(&response(&invite, "200 OK", "b1", ANSWER));
        harness.expect_sent("ACK ");
        if !is_accepted {
            harness.expect_sent("BYE ");
            harness.expect_ended(LEG, LegEndCause::Media, 200);
            continue;
        }
        assert!(
            matches!(harness.next_effect(), EndpointEffect::Answered { media, .. } if media.crypto.is_none())
        );
        let dialog_state = harness.endpoint.dialog_state(LEG).unwrap();
        let mut successor = crate::endpoint_harness::new_harness();
        successor.endpoint.adopt(successor.now, LEG, &dialog_state).unwrap();
        for gateway in [&mut harness, &mut successor] {
            let media = LocalMedia { port: 30_000, crypto: Some([5; 30]), ..MEDIA };
            gateway.endpoint.reoffer(gateway.now, LEG, media).unwrap();
            gateway.drain();
            assert!(!has_keys(&gateway.expect_sent("INVITE ")));
        }
    }
}

#[test]
fn required_srtp_fails_on_insecure_transport() {
    let no_key = InviteParams { media: MEDIA, ..invite_params(SrtpPolicy::Required, tls(BOB)) };
    for invite in [
        invite_params(SrtpPolicy::Required, udp(BOB)),
        invite_params(SrtpPolicy::Required, tcp(BOB, 0)),
        no_key,
    ] {
        let mut harness = new_harness();
        harness.endpoint.invite(harness.now, LEG, invite);
        harness.drain();
        harness.expect_nothing_sent();
        harness.expect_ended(LEG, LegEndCause::Media, 0);
    }
    let mut harness = harness_with(|config| config.srtp_keys_on_any_transport = true);
    harness.endpoint.invite(harness.now, LEG, invite_params(SrtpPolicy::Required, udp(BOB)));
    harness.drain();
    assert!(has_keys(&harness.expect_sent("INVITE ")));
}

/// Receives a call with this offer, answers it if possible and returns the final response.
fn receive_call(flow: TransportFlow, caller: &str, sdp: &str) -> (EndpointHarness, String) {
    let mut harness = new_harness();
    harness.from = flow;
    harness.receive(
        &over_tls(&invite_with("", sdp)).replace("<sip:491234@", &format!("<sip:{caller}@")),
    );
    let first = harness.expect_sent("SIP/2.0 ");
    if !first.starts_with("SIP/2.0 100") {
        harness.expect_no_effect();
        return (harness, first);
    }
    let EndpointEffect::Offered { leg, .. } = harness.next_effect() else { panic!() };
    harness.endpoint.answer(harness.now, leg, WITH_KEY).unwrap();
    harness.drain();
    let answer = harness.expect_sent("SIP/2.0 ");
    (harness, answer)
}

#[test]
fn incoming_call_follows_srtp_policy_of_source_or_agent() {
    let keys = with_srtp(OFFER, &remote_crypto_line(1));
    let both = format!(
        "{keys}{}",
        OFFER.split_once("m=audio").map(|(_, rest)| format!("m=audio{rest}")).unwrap()
    );
    let default_policy = ("192.0.2.77:5061", "491234");
    let disabled = ("192.0.2.101:5061", "491234");
    let optional = ("192.0.2.102:5061", "491234");
    let required = ("192.0.2.77:5061", "alice");
    // Each case lists the call's source, its SDP offer, the expected status and whether the
    // response has an SRTP key.
    for ((source, caller), sdp, status, secure) in [
        (default_policy, &*keys, 200, true),
        (default_policy, OFFER, 200, false),
        (default_policy, "", 200, true),
        (disabled, &keys, 488, false),
        (disabled, &both, 200, false),
        (disabled, "", 200, false),
        (optional, &keys, 200, true),
        (optional, OFFER, 200, false),
        (optional, "", 200, true),
        (required, &keys, 200, true),
        (required, &both, 200, true),
        (required, OFFER, 488, false),
        (required, "", 200, true),
    ] {
        let (_, answer) = receive_call(tls(source), caller, sdp);
        assert!(
            answer.starts_with(&format!("SIP/2.0 {status} ")),
            "{source} {caller} {sdp}: {answer}"
        );
        assert_eq!(answer.contains(LOCAL_KEY), secure, "{source} {caller} {sdp}: {answer}");
    }
    for sdp in [OFFER, &keys, ""] {
        assert!(
            receive_call(udp("192.0.2.77:5060"), "alice", sdp).1.starts_with("SIP/2.0 488 "),
            "{sdp}"
        );
    }
}

#[test]
fn srtp_policy_applies_to_reoffers_and_after_failover() {
    let keys = with_srtp(OFFER, &remote_crypto_line(1));
    let (mut harness, ok) = receive_call(tls("192.0.2.77:5061"), "alice", &keys);
    let ack = |text: String| over_tls(&text);
    harness.receive(&ack(in_dialog("ACK", 1, &ok, "")));
    let EndpointEffect::Confirmed { leg, dialog_state } = harness.next_effect() else { panic!() };
    harness.receive(&ack(in_dialog_with("INVITE", 2, &ok, "", "application/sdp", OFFER)));
    harness.expect_sent("SIP/2.0 488 ");
    let mut successor = crate::endpoint_harness::new_harness();
    successor.from = harness.from;
    successor.endpoint.adopt(successor.now, leg, &dialog_state).unwrap();
    successor.endpoint.reoffer(successor.now, leg, WITH_KEY).unwrap();
    successor.drain();
    let next_invite = successor.expect_sent("INVITE ");
    assert!(has_keys(&next_invite));
    assert!(matches!(successor.next_effect(), EndpointEffect::ExpectServer { .. }));
    // SRTP is still required after the failover, so a plain RTP answer ends the call.
    successor.receive(&response(&next_invite, "200 OK", "", OFFER));
    successor.expect_sent("ACK ");
    successor.expect_sent("BYE ");
    successor.expect_ended(leg, LegEndCause::Media, 200);
}

#[test]
fn failover_also_cancels_plain_rtp_fallback_invite() {
    let (mut previous, invite) = start_call(SrtpPolicy::Optional, tls(BOB));
    previous.receive(&response(&invite, "488 Not Acceptable Here", "b1", ""));
    previous.expect_sent("ACK ");
    let next_invite = previous.expect_sent("INVITE ");
    let mut harness = super::failover::successor_gateway();
    harness.endpoint.cancel_foreign_invite(
        harness.now,
        LEG,
        invite_params(SrtpPolicy::Optional, tls(BOB)),
        "192.0.2.1:5060",
        (0, "taken over"),
    );
    harness.drain();
    let branches = [harness.expect_sent("CANCEL "), harness.expect_sent("CANCEL ")]
        .map(|cancel| field(&cancel, "Via"));
    assert_eq!(branches, [invite, next_invite].map(|invite| field(&invite, "Via")));
    harness.expect_nothing_sent();
}
