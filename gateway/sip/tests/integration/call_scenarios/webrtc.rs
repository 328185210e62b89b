//! WebRTC phones: SDP negotiation, ICE restarts and temporary logins.

use sip::{
    Codec, EndpointEffect, FailoverLegState, InviteParams, LegEndCause, LegId, MediaDirection,
    OpusPolicy, RemoteMedia, Transport, TransportFlow,
};

use super::registrar::{authorization, nonce, register};
use crate::endpoint_harness::*;

const LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };
const CONTACT: &str = "sip:alice@df7jal23ls0d.invalid;transport=ws";

/// An SDP offer from Chromium, as generated before ICE has discovered the browser's address.
const BROWSER: &str = "v=0
o=- 8213914017186912375 2 IN IP4 127.0.0.1
s=-
t=0 0
a=group:BUNDLE voice
a=extmap-allow-mixed
a=msid-semantic: WMS stream
m=audio 9 UDP/TLS/RTP/SAVPF 111 63 0 8 13 110 126
c=IN IP4 0.0.0.0
a=rtcp:9 IN IP4 0.0.0.0
a=candidate:1 1 udp 2113937151 b6c5.local 50000 typ host generation 0
a=ice-ufrag:aBcD
a=ice-pwd:0123456789012345678901ab
a=ice-options:trickle
a=fingerprint:sha-256 00:01:02:03:04:05:06:07:08:09:0A:0B:0C:0D:0E:0F:10:11:12:13:14:15:16:17:18:19:1A:1B:1C:1D:1E:1F
a=setup:actpass
a=mid:voice
a=sendrecv
a=rtcp-mux
a=rtcp-rsize
a=rtpmap:111 opus/48000/2
a=rtpmap:63 red/48000/2
a=rtpmap:110 telephone-event/48000
a=rtpmap:126 telephone-event/8000
a=ssrc:1 cname:x
";

fn gateway(incarnation: u64) -> EndpointHarness {
    harness_with(|config| {
        (config.cluster_version, config.incarnation, config.fingerprint) =
            (12, incarnation, Some([0xAB; 32]));
    })
}

fn browser_answer() -> String {
    BROWSER
        .replace("a=setup:actpass", "a=setup:active")
        .replace("a=mid:voice", "a=mid:0")
        .replace("BUNDLE voice", "BUNDLE 0")
}

fn line<'a>(sdp: &'a str, start: &str) -> &'a str {
    sdp.lines()
        .find(|line| line.starts_with(start))
        .unwrap_or_else(|| panic!("no line starts with {start} in\n{sdp}"))
}

fn ice_credentials(sdp: &str) -> [String; 2] {
    ["a=ice-ufrag:", "a=ice-pwd:"].map(|name| line(sdp, name)[name.len()..].to_owned())
}

/// Establishes a call from a browser and returns its leg, its media and the 200.
fn establish_webrtc_call(harness: &mut EndpointHarness) -> (LegId, RemoteMedia, String) {
    harness.receive(&invite_with("", BROWSER));
    harness.expect_sent("SIP/2.0 100");
    let EndpointEffect::Offered { leg, media: Some(media), .. } = harness.next_effect() else {
        panic!("expected an Offered effect with media")
    };
    harness.endpoint.answer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    let ok = harness.expect_sent("SIP/2.0 200 OK\r\n");
    harness.receive(&in_dialog("ACK", 1, &ok, ""));
    assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    (leg, media, ok)
}

#[test]
fn webrtc_offer_gets_webrtc_answer() {
    let mut harness = gateway(1);
    let (leg, media, ok) = establish_webrtc_call(&mut harness);
    let browser = media.webrtc.expect("the remote media has WebRTC parameters");
    assert_eq!(browser.fingerprint, std::array::from_fn(|at| at as u8));
    assert!(!browser.is_passive && media.rtcp == Some(media.address));
    assert_eq!(
        (media.direction, media.dtmf_payload),
        (MediaDirection::SendRecv, Some(126)),
        "the address 0.0.0.0 does not mean hold in WebRTC"
    );
    let sdp = body(&ok);
    line(sdp, "m=audio 20000 UDP/TLS/RTP/SAVPF 0 ");
    for expected in [
        "a=group:BUNDLE voice",
        "a=ice-lite",
        "a=mid:voice",
        "a=fingerprint:sha-256 AB:AB:AB:",
        "a=setup:passive",
        "a=rtcp-mux",
        "a=candidate:1 1 udp 2130706431 192.0.2.1 20000 typ host",
        "a=end-of-candidates",
        "a=sendrecv",
    ] {
        line(sdp, expected);
    }
    let ice = harness.endpoint.ice(leg).expect("the leg should have ICE credentials");
    assert_eq!(
        ice_credentials(sdp).map(String::into_bytes),
        [ice.user.to_vec(), ice.password.to_vec()]
    );
    assert!(!format!("{ice:?} {media:?}").contains(&ice_credentials(sdp)[1]));
}

#[test]
fn ice_restarts_only_when_browser_restarts_it() {
    let mut harness = gateway(1);
    let (leg, _, ok) = establish_webrtc_call(&mut harness);
    let mut before = ice_credentials(body(&ok));
    let offers = [
        (BROWSER.replace("a=sendrecv", "a=inactive"), false, "inactive"),
        (BROWSER.replace("ufrag:aBcD", "ufrag:eFgH"), true, "sendrecv"),
        // A browser phone whose page was reloaded has new ICE credentials and a new certificate.
        (
            BROWSER.replace("ufrag:aBcD", "ufrag:iJkL").replace("00:01:02", "FF:01:02"),
            true,
            "sendrecv",
        ),
    ];
    for (cseq, (offer, restarts_ice, direction)) in (2..).zip(offers) {
        harness.receive(&in_dialog_with("INVITE", cseq, &ok, "", "application/sdp", &offer));
        let again = harness.expect_sent("SIP/2.0 200 OK\r\n");
        line(body(&again), &format!("a={direction}"));
        assert_eq!(ice_credentials(body(&again)) != before, restarts_ice, "{again}");
        before = ice_credentials(body(&again));
        let EndpointEffect::MediaChanged { media, .. } = harness.next_effect() else {
            panic!("expected a MediaChanged effect")
        };
        assert!(media.webrtc.is_some());
        harness.receive(&in_dialog("ACK", cseq, &ok, ""));
        assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    }
    // A WebRTC leg cannot switch to plain RTP.
    harness.receive(&in_dialog_with("INVITE", 9, &ok, "", "application/sdp", OFFER));
    harness.expect_sent("SIP/2.0 488");
    assert_eq!(harness.endpoint.legs().collect::<Vec<_>>(), [leg]);
}

#[test]
fn offer_without_required_webrtc_attributes_is_rejected() {
    for (original, replacement) in [
        ("a=fingerprint:sha-256", "a=fingerprint:sha-1"),
        ("a=fingerprint", "a=x"),
        ("00:01:02", "00:01"),
        ("a=ice-pwd", "a=x"),
        ("a=ice-ufrag:aBcD", "a=ice-ufrag:a"),
        ("a=rtcp-mux\n", ""),
        ("a=setup:actpass", "a=setup:holdconn"),
        ("m=audio 9 ", "m=audio 0 "),
    ] {
        let mut harness = gateway(1);
        assert!(BROWSER.contains(original));
        harness.receive(&invite_with("", &BROWSER.replace(original, replacement)));
        harness.expect_sent("SIP/2.0 488");
        harness.expect_no_effect();
    }
    // WebRTC is rejected before cluster version 12 and without a certificate.
    for (cluster_version, fingerprint) in [(11, Some([1; 32])), (12, None)] {
        let mut harness = harness_with(|config| {
            (config.cluster_version, config.fingerprint) = (cluster_version, fingerprint)
        });
        harness.receive(&invite_with("", BROWSER));
        harness.expect_sent("SIP/2.0 488");
    }
}

#[test]
fn websocket_phone_falls_back_from_webrtc_to_rtp() {
    let flow = TransportFlow { transport: Transport::Ws, ..tcp("198.51.100.9:40000", 7) };
    let invite = || InviteParams { destination: Some(flow), ..invite_to(CONTACT) };
    let mut harness = gateway(1);
    harness.endpoint.invite(harness.now, LEG, invite());
    harness.drain();
    let sent_invite = harness.expect_sent("INVITE ");
    line(body(&sent_invite), "a=setup:actpass");
    line(body(&sent_invite), "m=audio 20000 UDP/TLS/RTP/SAVPF ");
    harness.receive_from(flow, &response(&sent_invite, "200 OK", "b1", &browser_answer()));
    harness.expect_sent("ACK ");
    let EndpointEffect::Answered { media, .. } = harness.next_effect() else {
        panic!("expected an Answered effect")
    };
    assert!(media.webrtc.is_some_and(|browser| !browser.is_passive));

    let mut harness = gateway(1);
    harness.endpoint.invite(harness.now, LEG, invite());
    harness.drain();
    let sent_invite = harness.expect_sent("INVITE ");
    harness.receive_from(flow, &response(&sent_invite, "488 Not Acceptable Here", "b1", ""));
    harness.expect_sent("ACK ");
    let again = harness.expect_sent("INVITE ");
    line(body(&again), "m=audio 20000 RTP/AVP ");
    assert_ne!(field(&sent_invite, "CSeq"), field(&again, "CSeq"));
    harness.receive_from(flow, &response(&again, "200 OK", "b2", ANSWER));
    harness.expect_sent("ACK ");
    assert!(matches!(harness.next_effect(), EndpointEffect::Answered { .. }));
    // A phone that does not use a WebSocket is offered plain RTP instead of WebRTC.
    harness.endpoint.invite(
        harness.now,
        LegId { leg: 3, ..LEG },
        invite_to("sip:bob@192.0.2.50:5070"),
    );
    harness.drain();
    line(body(&harness.expect_sent("INVITE ")), "m=audio 20000 RTP/AVP ");
}

#[test]
fn failover_changes_ice_credentials_and_keeps_mid() {
    let mut previous = gateway(1);
    let (leg, media, ok) = establish_webrtc_call(&mut previous);
    let dialog_state = previous.endpoint.dialog_state(leg).expect("the leg has a dialog state");
    let mut harness = gateway(2);
    assert_eq!(
        harness.endpoint.adopt(harness.now, leg, &dialog_state),
        Ok(FailoverLegState::Established)
    );
    assert_eq!(harness.endpoint.remote_media(leg), Some(&media));
    harness.endpoint.reoffer(harness.now, leg, sip::LocalMedia { port: 31_000, ..MEDIA }).unwrap();
    harness.drain();
    let again = harness.expect_sent("INVITE ");
    let sdp = body(&again);
    for expected in [
        "a=group:BUNDLE voice",
        "a=mid:voice",
        "a=setup:actpass",
        "m=audio 31000 UDP/TLS/RTP/SAVPF ",
    ] {
        line(sdp, expected);
    }
    assert_ne!(ice_credentials(sdp), ice_credentials(body(&ok)));
    let answer =
        BROWSER.replace("a=setup:actpass", "a=setup:active").replace("ufrag:aBcD", "ufrag:eFgH");
    harness.receive(&response_with(
        &again,
        "200 OK",
        "",
        "Contact: <sip:491234@192.0.2.77:5060>\n",
        &answer,
    ));
    harness.expect_sent("ACK ");
    let EndpointEffect::MediaChanged { media: moved, .. } = harness.next_effect() else {
        panic!("expected a MediaChanged effect")
    };
    assert_ne!(moved.webrtc, media.webrtc);

    // An unanswered WebRTC call can also fail over to another gateway.
    let mut previous = gateway(1);
    previous.receive(&invite_with("", BROWSER));
    previous.expect_sent("SIP/2.0 100");
    let EndpointEffect::Offered { leg, dialog_state, .. } = previous.next_effect() else {
        panic!("expected an Offered effect")
    };
    let mut harness = gateway(2);
    assert_eq!(
        harness.endpoint.adopt(harness.now, leg, &dialog_state),
        Ok(FailoverLegState::Incoming)
    );
    harness.endpoint.answer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    let ok = harness.expect_sent("SIP/2.0 200 OK\r\n");
    line(body(&ok), "a=mid:voice");
    line(body(&ok), "a=setup:passive");
}

/// Establishes a call to a browser phone and then closes its connection.
fn establish_then_disconnect(
    harness: &mut EndpointHarness,
    contact: &str,
) -> (TransportFlow, String) {
    let flow = |connection| TransportFlow {
        transport: Transport::Ws,
        ..tcp("198.51.100.9:40000", connection)
    };
    harness.endpoint.invite(
        harness.now,
        LEG,
        InviteParams { destination: Some(flow(7)), ..invite_to(contact) },
    );
    harness.drain();
    let sent_invite = harness.expect_sent("INVITE ");
    let ok = response(&sent_invite, "200 OK", "b1", &browser_answer())
        .replace("sip:bob@192.0.2.50:5070", contact);
    harness.receive_from(flow(7), &ok);
    harness.expect_sent("ACK ");
    harness.effects.clear();
    harness.endpoint.probe_liveness(harness.now, LEG);
    harness.drain();
    harness.expect_sent("OPTIONS ");
    harness.endpoint.flow_failed(harness.now, flow(7));
    harness.drain();
    harness.advance(0);
    assert_eq!(harness.next_effect(), EndpointEffect::FlowLost { leg: LEG });
    (flow(8), sent_invite)
}

#[test]
fn page_reloaded_within_25_seconds_resumes_with_own_offer() {
    let mut harness = gateway(1);
    let (flow, sent_invite) = establish_then_disconnect(&mut harness, CONTACT);
    harness.advance(20_000);
    harness.effects.clear();
    harness.expect_nothing_sent();
    // The reloaded browser phone has registered again. The gateway sends no re-INVITE yet, because
    // it waits for the browser's own offer.
    harness.endpoint.offer_contacts(
        harness.now,
        LEG,
        &[(CONTACT.to_owned(), vec!["<sip:x@198.51.100.9:40000;lr>".to_string()])],
    );
    harness.drain();
    harness.expect_nothing_sent();
    let offer = BROWSER
        .replace("aBcD", "eFgH")
        .replace("00:01:02", "FF:01:02")
        .replace("a=mid:voice", "a=mid:0");
    let again =
        agent_request("INVITE", 5, &sent_invite, "b1").replace("sip:bob@192.0.2.50:5070", CONTACT);
    let head = again.replace("Content-Length: 0\r\n\r\n", "");
    harness.receive_from(flow, &with_body(&head, "application/sdp", &offer));
    let ok = harness.expect_sent("SIP/2.0 200 OK\r\n");
    line(body(&ok), "a=setup:passive");
    assert!(matches!(harness.next_effect(), EndpointEffect::MediaChanged { .. }));
    harness.receive_from(flow, &agent_request("ACK", 5, &sent_invite, "b1"));
    assert!(matches!(harness.next_effect(), EndpointEffect::Confirmed { .. }));
    harness.advance(60_000);
    harness.expect_nothing_sent();
    assert_eq!(harness.endpoint.flow(LEG), Some(flow));
}

#[test]
fn reregistered_page_gets_reinvite_and_absent_page_times_out() {
    let mut harness = gateway(1);
    establish_then_disconnect(&mut harness, CONTACT);
    let contacts = [(CONTACT.to_owned(), vec!["<sip:x@198.51.100.9:40000;lr>".to_owned()])];
    for _ in 0..2 {
        harness.expect_nothing_sent();
        harness.endpoint.offer_contacts(harness.now, LEG, &contacts);
        harness.drain();
    }
    line(body(&harness.expect_sent("INVITE ")), "a=setup:actpass");

    let mut harness = gateway(1);
    establish_then_disconnect(&mut harness, CONTACT);
    harness.advance(24_900);
    harness.effects.retain(|effect| *effect != EndpointEffect::FlowLost { leg: LEG });
    harness.expect_no_effect();
    harness.advance(2_200);
    harness.effects.retain(|effect| *effect != EndpointEffect::FlowLost { leg: LEG });
    harness.expect_ended(LEG, LegEndCause::Failed, 408);
}

#[test]
fn call_of_a_loading_embedded_phone_is_not_sent_to_the_desk() {
    let mut harness = gateway(1);
    establish_then_disconnect(&mut harness, "sip:crm@crm.invalid;transport=ws;embedded");
    let desk = [(CONTACT.to_owned(), vec!["<sip:x@198.51.100.9:40000;lr>".to_owned()])];
    for _ in 0..2 {
        harness.endpoint.offer_contacts(harness.now, LEG, &desk);
        harness.drain();
        harness.expect_nothing_sent();
    }
}

#[test]
fn temporary_login_authenticates_agent_until_it_expires() {
    for (user, status) in [("alice~9", "200"), ("alice~1", "403"), ("alice~7", "401")] {
        let mut harness = gateway(1);
        harness.receive(&register(""));
        let nonce = nonce(&harness.expect_sent("SIP/2.0 401 "));
        let contact = format!("Contact: <{CONTACT}>\n");
        harness.receive(&register(&(authorization("SHA-256", user, "counted", &nonce) + &contact)));
        if status == "200" {
            let EndpointEffect::Register { agent, tenant, expires_seconds, .. } =
                harness.next_effect()
            else {
                panic!("expected a Register effect")
            };
            assert_eq!((agent.as_str(), tenant, expires_seconds), ("alice", 4, 600));
            continue;
        }
        let rejection = harness.expect_sent(&format!("SIP/2.0 {status}"));
        assert_eq!(
            field(&rejection, "Reason").contains("has expired"),
            status == "403",
            "{rejection}"
        );
    }
}

/// Returns the payload types in the audio line of a message's SDP.
fn formats(message: &str) -> &str {
    line(body(message), "m=audio ").splitn(4, ' ').last().unwrap()
}

fn gateway_with_policy(policy: OpusPolicy) -> EndpointHarness {
    harness_with(|config| {
        (config.cluster_version, config.fingerprint) = (12, Some([0xAB; 32]));
        config.webrtc_opus = policy;
    })
}

#[test]
fn browser_is_offered_the_codec_of_the_bridged_leg_first() {
    let flow = TransportFlow { transport: Transport::Ws, ..tcp("198.51.100.9:40000", 7) };
    for (policy, bridged, expected) in [
        (OpusPolicy::Auto, Codec::Pcmu, "0 8 111 101"),
        (OpusPolicy::Auto, Codec::Pcma, "8 0 111 101"),
        (OpusPolicy::Auto, Codec::G722, "9 0 8 111 101"),
        (OpusPolicy::Auto, Codec::Opus, "111 0 8 101"),
        (OpusPolicy::Always, Codec::Pcma, "111 0 8 101"),
        (OpusPolicy::Never, Codec::Pcma, "8 0 101"),
        (OpusPolicy::Never, Codec::Opus, "111 0 8 101"),
    ] {
        let mut harness = gateway_with_policy(policy);
        let (destination, bridged_codec) = (Some(flow), Some(bridged));
        let invite = InviteParams { destination, bridged_codec, ..invite_to(CONTACT) };
        harness.endpoint.invite(harness.now, LEG, invite);
        harness.drain();
        assert_eq!(formats(&harness.expect_sent("INVITE ")), expected, "{policy:?} {bridged:?}");
    }
}

#[test]
fn browser_offer_gets_opus_only_if_g711_exceeds_its_bandwidth() {
    for (policy, bandwidth, expected) in [
        (OpusPolicy::Auto, "", Codec::Pcmu),
        (OpusPolicy::Auto, "b=TIAS:32000\n", Codec::Opus),
        (OpusPolicy::Auto, "b=TIAS:64000\n", Codec::Pcmu),
        (OpusPolicy::Auto, "b=AS:40\n", Codec::Opus),
        (OpusPolicy::Auto, "b=TIAS:little\n", Codec::Pcmu),
        (OpusPolicy::Always, "", Codec::Opus),
        (OpusPolicy::Never, "b=TIAS:32000\n", Codec::Pcmu),
    ] {
        let mut harness = gateway_with_policy(policy);
        let offer = BROWSER.replace("a=rtcp:9", &format!("{bandwidth}a=rtcp:9"));
        harness.receive(&invite_with("", &offer));
        let EndpointEffect::Offered { media: Some(media), .. } = harness.next_effect() else {
            panic!("expected an Offered effect with media")
        };
        assert_eq!(media.codec, expected, "{policy:?} {bandwidth}");
    }
}

#[test]
fn browser_is_asked_once_to_follow_the_bridged_leg() {
    let mut harness = gateway(1);
    let (leg, _, ok) = establish_webrtc_call(&mut harness);
    let prefer = |harness: &mut EndpointHarness, codec| {
        harness.endpoint.prefer_codec(harness.now, leg, codec);
        harness.drain();
    };
    prefer(&mut harness, Codec::Pcmu);
    harness.expect_nothing_sent();

    // The browser's network is poor, so it answers with Opus first.
    prefer(&mut harness, Codec::Pcma);
    let offer = harness.expect_sent("INVITE ");
    assert!(formats(&offer).starts_with("8 0 111 "), "{offer}");
    assert_eq!(ice_credentials(body(&offer)), ice_credentials(body(&ok)));
    let answer = BROWSER.replace("a=setup:actpass", "a=setup:active");
    let contact = "Contact: <sip:491234@192.0.2.77:5060>\n";
    harness.receive(&response_with(&offer, "200 OK", "", contact, &answer));
    harness.expect_sent("ACK ");
    assert_eq!(harness.endpoint.remote_media(leg).unwrap().codec, Codec::Opus);
    prefer(&mut harness, Codec::Pcma);
    harness.expect_nothing_sent();

    // Another gateway remembers the preference, and its offer still allows Opus.
    let dialog_state = harness.endpoint.dialog_state(leg).unwrap();
    let mut next = gateway(2);
    next.endpoint.adopt(next.now, leg, &dialog_state).unwrap();
    prefer(&mut next, Codec::G722);
    next.expect_nothing_sent();
    next.endpoint.reoffer(next.now, leg, sip::LocalMedia { port: 31_000, ..MEDIA }).unwrap();
    next.drain();
    assert_eq!(formats(&next.expect_sent("INVITE ")), "8 0 111 126");

    // The network recovers, and the browser's offer has no bandwidth limit. The answer has no comfort
    // noise, which would turn on the browser's silence suppression in the middle of the call.
    harness.receive(&in_dialog_with("INVITE", 2, &ok, "", "application/sdp", BROWSER));
    assert_eq!(formats(&harness.expect_sent("SIP/2.0 200 OK\r\n")), "8 126");
}

#[test]
fn sip_phone_is_not_asked_to_change_its_codec() {
    let mut harness = gateway(1);
    let (leg, _) = harness.establish_incoming();
    harness.endpoint.prefer_codec(harness.now, leg, Codec::G722);
    harness.drain();
    harness.expect_nothing_sent();
}
