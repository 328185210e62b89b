//! Negotiation of codecs, payload types, comfort noise, RTCP and RTP profiles.

use sip::{Codec, EndpointEffect, InviteParams, LegId, LocalMedia, RemoteMedia};

use crate::endpoint_harness::*;

const LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };
const ALL_CODECS: [Codec; 5] = [Codec::Opus, Codec::G722, Codec::Pcma, Codec::Pcmu, Codec::G729];

/// Builds an SDP from a media line and the lines that follow it.
fn sdp(media: &str, lines: &str) -> String {
    format!("v=0\no=ann 1 1 IN IP4 192.0.2.77\ns=-\nc=IN IP4 192.0.2.77\nt=0 0\n{media}\n{lines}")
}

fn harness_with_codecs(codecs: &[Codec]) -> EndpointHarness {
    harness_with(|config| config.codecs = codecs.to_vec())
}

/// Answers a call with this offer and returns its leg, the remote media and the 200.
fn answer_call(harness: &mut EndpointHarness, offer: &str) -> (LegId, RemoteMedia, String) {
    harness.receive(&invite_with("", offer));
    harness.expect_sent("SIP/2.0 100");
    let EndpointEffect::Offered { leg, media, .. } = harness.next_effect() else { panic!() };
    harness.endpoint.answer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    (leg, media.unwrap(), harness.expect_sent("SIP/2.0 200"))
}

fn start_call(harness: &mut EndpointHarness, codecs: &[Codec]) -> String {
    harness.from = udp("192.0.2.50:5070");
    let invite = InviteParams { codecs: codecs.to_vec(), ..invite_to("sip:bob@192.0.2.50:5070") };
    harness.endpoint.invite(harness.now, LEG, invite);
    harness.drain();
    harness.expect_sent("INVITE ")
}

fn line(text: &str, start: &str) -> String {
    body(text).lines().find(|line| line.starts_with(start)).unwrap_or_default().to_owned()
}

#[test]
fn other_codecs_need_configuration_and_cluster_version() {
    let offer = sdp("m=audio 6000 RTP/AVP 111 9 18 8 101", "a=rtpmap:111 opus/48000/2\n");
    assert_eq!(answer_call(&mut new_harness(), &offer).1.codec, Codec::Pcma);
    assert_eq!(line(&start_call(&mut new_harness(), &[]), "m="), "m=audio 20000 RTP/AVP 0 8 101");
    let old_version = |config: &mut sip::EndpointConfig| {
        (config.cluster_version, config.codecs) = (6, ALL_CODECS.to_vec())
    };
    let (_, media, ok) = answer_call(&mut harness_with(old_version), &offer);
    assert_eq!((media.codec, line(&ok, "a=rtcp")), (Codec::Pcma, String::new()));
    assert_eq!(
        line(&start_call(&mut harness_with(old_version), &ALL_CODECS), "m="),
        "m=audio 20000 RTP/AVP 8 0 101"
    );
    assert_eq!(
        line(&start_call(&mut harness_with(old_version), &[Codec::G729]), "m="),
        "m=audio 20000 RTP/AVP 0 8 101"
    );
}

#[test]
fn offer_lists_codecs_in_preference_order() {
    let invite = start_call(&mut new_harness(), &ALL_CODECS);
    assert_eq!(line(&invite, "m="), "m=audio 20000 RTP/AVP 111 9 8 0 18 101");
    for expected in [
        "a=rtpmap:111 opus/48000/2",
        "a=fmtp:111 useinbandfec=1",
        "a=rtpmap:9 G722/8000",
        "a=rtpmap:18 G729/8000",
        "a=fmtp:18 annexb=no",
        "a=rtcp-mux",
        "a=rtcp:20000",
    ] {
        assert!(
            body(&invite).contains(&format!("{expected}\r\n")),
            "{expected} is missing from {invite}"
        );
    }
}

#[test]
fn answer_selects_first_allowed_remote_codec() {
    let opus = "a=rtpmap:96 OPUS/48000/2\na=rtpmap:97 telephone-event/8000\n";
    for (formats, codec, payload, expected_formats) in [
        ("96 9 8 97", Codec::Opus, 96, "96 97"),
        ("9 96 8 97", Codec::G722, 9, "9 97"),
        ("18 8 97", Codec::G729, 18, "18 97"),
        ("3 98 0 97", Codec::Pcmu, 0, "0 97"),
    ] {
        let offer = sdp(&format!("m=audio 6000 RTP/AVP {formats}"), opus);
        let (_, media, ok) = answer_call(&mut harness_with_codecs(&ALL_CODECS), &offer);
        assert_eq!((media.codec, media.payload, media.dtmf_payload), (codec, payload, Some(97)));
        assert_eq!(line(&ok, "m="), format!("m=audio 20000 RTP/AVP {expected_formats}"));
    }
    let mut harness = harness_with_codecs(&[Codec::G722]);
    harness.receive(&invite_with("", OFFER));
    harness.expect_sent("SIP/2.0 488");
}

#[test]
fn answer_may_use_different_opus_payload_type() {
    let mut harness = new_harness();
    let invite = start_call(&mut harness, &ALL_CODECS);
    harness.receive(&response(
        &invite,
        "200 OK",
        "b1",
        &sdp("m=audio 7000 RTP/AVP 120", "a=rtpmap:120 opus/48000/2\n"),
    ));
    harness.expect_sent("ACK ");
    let EndpointEffect::Answered { media, dialog_state, .. } = harness.next_effect() else {
        panic!()
    };
    assert_eq!((media.codec, media.payload), (Codec::Opus, 120));
    let mut successor = crate::endpoint_harness::new_harness();
    successor.endpoint.adopt(successor.now, LEG, &dialog_state).unwrap();
    assert_eq!(successor.endpoint.remote_media(LEG), Some(&media));
    successor.endpoint.reoffer(successor.now, LEG, LocalMedia { port: 30_000, ..MEDIA }).unwrap();
    successor.drain();
    assert_eq!(
        line(&successor.expect_sent("INVITE "), "m="),
        "m=audio 30000 RTP/AVP 111 9 8 0 18 101"
    );
}

#[test]
fn dtmf_uses_the_opus_clock_only_if_the_peer_has_no_other() {
    let maps = "a=rtpmap:111 opus/48000/2\na=rtpmap:110 telephone-event/48000\n\
        a=rtpmap:97 telephone-event/8000\n";
    for (formats, answered, dtmf, reoffered) in [
        ("111 110", "111 110", (Some(110), true), "111 9 8 0 18 101 110"),
        ("111 110 97", "111 97", (Some(97), false), "111 9 8 0 18 97"),
        ("8 110", "8", (None, false), "111 9 8 0 18 101 110"),
    ] {
        let mut harness = harness_with_codecs(&ALL_CODECS);
        let offer = sdp(&format!("m=audio 6000 RTP/AVP {formats}"), maps);
        let (leg, media, ok) = answer_call(&mut harness, &offer);
        assert_eq!((media.dtmf_payload, media.dtmf_is_48khz), dtmf);
        assert_eq!(line(&ok, "m="), format!("m=audio 20000 RTP/AVP {answered}"));
        assert_eq!(body(&ok).contains("a=rtpmap:110 telephone-event/48000\r\n"), dtmf.1);

        let mut successor = new_harness();
        let dialog_state = harness.endpoint.dialog_state(leg).unwrap();
        successor.endpoint.adopt(successor.now, leg, &dialog_state).unwrap();
        assert_eq!(successor.endpoint.remote_media(leg), Some(&media));
        successor.endpoint.reoffer(successor.now, leg, MEDIA).unwrap();
        successor.drain();
        let invite = successor.expect_sent("INVITE ");
        assert_eq!(line(&invite, "m="), format!("m=audio 20000 RTP/AVP {reoffered}"));
    }
}

#[test]
fn rtcp_address_follows_remote_sdp() {
    let at = |address: &str| Some(address.parse().unwrap());
    for (lines, rtcp, mux) in [
        ("", at("192.0.2.77:6001"), false),
        ("a=rtcp-mux\n", at("192.0.2.77:6000"), true),
        ("a=rtcp-mux\na=rtcp:6001\n", at("192.0.2.77:6000"), true),
        ("a=rtcp:6005\n", at("192.0.2.77:6005"), false),
        ("a=rtcp:6005 IN IP4 192.0.2.78\n", at("192.0.2.78:6005"), false),
        ("a=rtcp:0\n", None, false),
        ("b=RS:0\nb=RR:0\n", None, false),
        ("b=RR:0\n", at("192.0.2.77:6001"), false),
        ("c=IN IP4 0.0.0.0\n", None, false),
    ] {
        let mut harness = new_harness();
        let (leg, media, ok) = answer_call(&mut harness, &sdp("m=audio 6000 RTP/AVP 8", lines));
        assert_eq!(media.rtcp, rtcp, "{lines}");
        assert_eq!(body(&ok).contains("a=rtcp-mux\r\n"), mux, "{lines}");
        assert!(body(&ok).contains("a=rtcp:20000\r\n"), "{ok}");
        let mut successor = crate::endpoint_harness::new_harness();
        successor
            .endpoint
            .adopt(successor.now, leg, &harness.endpoint.dialog_state(leg).unwrap())
            .unwrap();
        assert_eq!(successor.endpoint.remote_media(leg), Some(&media));
    }
}

#[test]
fn ptime_is_honoured_up_to_maxptime() {
    for (lines, ptime_ms) in [
        ("", 20),
        ("a=ptime:30\n", 30),
        ("a=ptime:5\n", 20),
        ("a=maxptime:10\n", 10),
        ("a=ptime:60\na=maxptime:40\n", 40),
        ("a=ptime:20\na=maxptime:150\n", 20),
        ("a=maxptime:0\n", 20),
    ] {
        let (_, media, _) = answer_call(&mut new_harness(), &sdp("m=audio 6000 RTP/AVP 8", lines));
        assert_eq!(media.ptime_ms, ptime_ms, "{lines}");
    }
}

#[test]
fn comfort_noise_is_used_when_offered() {
    let (_, media, ok) = answer_call(&mut new_harness(), &sdp("m=audio 6000 RTP/AVP 8 13", ""));
    assert!(media.comfort_noise);
    assert_eq!(line(&ok, "m="), "m=audio 20000 RTP/AVP 8 13");
    let opus = sdp("m=audio 6000 RTP/AVP 111 13", "a=rtpmap:111 opus/48000/2\n");
    assert!(!answer_call(&mut harness_with_codecs(&ALL_CODECS), &opus).1.comfort_noise);
    assert!(!answer_call(&mut new_harness(), OFFER).1.comfort_noise);
}

#[test]
fn avpf_offer_gets_avpf_answer() {
    let (_, _, ok) =
        answer_call(&mut new_harness(), &sdp("m=audio 6000 RTP/AVPF 8", "a=rtcp-fb:* ccm tmmbr\n"));
    assert_eq!(line(&ok, "m="), "m=audio 20000 RTP/AVPF 8");
    let mut browser = new_harness();
    browser.receive(&invite_with("", &sdp("m=audio 6000 UDP/TLS/RTP/SAVPF 8", "")));
    browser.expect_sent("SIP/2.0 488");
}

#[test]
fn overlong_session_id_is_accepted() {
    for id in ["18446744073709551616", "3923479823749823749823749283742398472398472"] {
        answer_call(&mut new_harness(), &OFFER.replace("o=ann 1 1", &format!("o=ann {id} {id}")));
    }
    let mut harness = new_harness();
    harness.receive(&invite_with("", &OFFER.replace("o=ann 1 1", "o=ann x 1")));
    harness.expect_sent("SIP/2.0 400");
}
