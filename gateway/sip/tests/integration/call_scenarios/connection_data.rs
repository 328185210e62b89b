//! The network type, address type and address in SDP offers and answers (RFC 8866 5.7).

use sip::{EndpointEffect, LegEndCause, LegId, RemoteMedia};

use crate::endpoint_harness::*;

const CONNECTION: &str = "c=IN IP4 192.0.2.77";
/// Connection data to which an IPv4 gateway cannot send.
const UNUSABLE: [&str; 8] = [
    "c=IN IP7 192.0.2.77",
    "c=AF IP4 192.0.2.77",
    "c=ATM NSAP 192.0.2.77",
    "c=PSTN E164 +15550100",
    "c=IN IP6 192.0.2.77",
    "c=IN IP4 2001:db8::7",
    "c=IN IP6 2001:db8::7",
    "c=IN IP4 224.2.1.1/127",
];

fn ipv4_gateway() -> EndpointHarness {
    harness_with(|config| config.media_ip = Some(MEDIA.address))
}

fn accepted_media(sdp: &str) -> RemoteMedia {
    let mut harness = ipv4_gateway();
    harness.receive(&invite_with("", sdp));
    match harness.next_effect() {
        EndpointEffect::Offered { media: Some(media), .. } => media,
        other => panic!("{other:?} for {sdp}"),
    }
}

#[test]
fn unusable_offer_gets_488_in_every_request() {
    let for_session = UNUSABLE.map(|line| OFFER.replace(CONNECTION, line));
    let for_stream = UNUSABLE.map(|line| format!("{OFFER}{line}\n"));
    for sdp in for_session.into_iter().chain(for_stream).chain([OFFER.replace("v=0", "v=1")]) {
        let mut harness = ipv4_gateway();
        harness.receive(&invite_with("", &sdp));
        harness.expect_sent("SIP/2.0 488");
        for method in ["INVITE", "UPDATE"] {
            let mut harness = ipv4_gateway();
            let (_, ok) = harness.establish_incoming();
            harness.receive(&in_dialog_with(method, 2, &ok, "", "application/sdp", &sdp));
            harness.expect_sent("SIP/2.0 488");
            harness.expect_no_effect();
        }
    }
}

#[test]
fn unusable_answer_ends_the_leg() {
    let leg = LegId { tenant: 1, call: 77, leg: 2 };
    for line in UNUSABLE {
        let mut harness = ipv4_gateway();
        harness.endpoint.invite(harness.now, leg, invite_to("sip:bob@192.0.2.50:5070"));
        harness.drain();
        let invite = harness.expect_sent("INVITE ");
        harness.receive(&response(&invite, "200 OK", "b1", &format!("{ANSWER}{line}\n")));
        harness.expect_ended(leg, LegEndCause::Media, 200);
    }
}

#[test]
fn only_the_connection_data_of_the_chosen_stream_matters() {
    let overridden = OFFER.replace(CONNECTION, "c=IN IP7 192.0.2.1") + "c=in ip4 192.0.2.77\n";
    let second_stream =
        OFFER.replace("m=audio", "m=audio 5000 RTP/AVP 8\nc=AF IP4 192.0.2.1\nm=audio");
    for sdp in [overridden, second_stream] {
        assert_eq!(accepted_media(&sdp).address, address("192.0.2.77:6000"), "{sdp}");
    }
}

#[test]
fn unusable_rtcp_address_disables_only_rtcp() {
    let rtcp = |value: &str| accepted_media(&format!("{OFFER}a=rtcp:{value}\n")).rtcp;
    assert_eq!(rtcp("7000 IN IP4 192.0.2.78"), Some(address("192.0.2.78:7000")));
    assert_eq!(rtcp("7000 IN IP7 192.0.2.78"), None);
    assert_eq!(rtcp("7000 AF IP4 192.0.2.78"), None);
}
