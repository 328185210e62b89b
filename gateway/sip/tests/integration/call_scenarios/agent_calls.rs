//! Calls that agents place from their own phones: authentication and dialled targets.

use sip::{EndpointEffect, LegId, TransportFlow};

use super::failover::{cancel, successor_gateway};
use super::registrar::{authorization_for, nonce};
use crate::endpoint_harness::*;

/// First cluster version in which agents can place calls.
const AGENT_CALLS_VERSION: u32 = cluster_version::Feature::AgentCalls.since();

fn harness_from(from: TransportFlow) -> EndpointHarness {
    let mut harness = harness_with(|config| config.cluster_version = AGENT_CALLS_VERSION);
    harness.from = from;
    harness
}

/// Builds a phone's INVITE. Each CSeq gets its own branch.
pub(super) fn phone_invite(uri: &str, cseq: u32, extra_headers: &str) -> String {
    let text = invite_with(extra_headers, OFFER).replacen(
        "INVITE sip:5000@192.0.2.1",
        &format!("INVITE {uri}"),
        1,
    );
    text.replace("CSeq: 1 ", &format!("CSeq: {cseq} "))
        .replace("z9hG4bKa1", &format!("z9hG4bKa{cseq}"))
}

fn invite_credentials(agent: &str, password: &str, nonce: &str) -> String {
    authorization_for("INVITE", "MD5", agent, password, nonce)
}

/// Sends an INVITE without credentials, asserts that the challenge is stateless and returns its
/// nonce.
#[track_caller]
fn expect_challenge(harness: &mut EndpointHarness, uri: &str) -> String {
    let text = phone_invite(uri, 1, "");
    harness.receive(&text);
    let challenge = harness.expect_sent("SIP/2.0 401 ");
    let ack = crlf(&text).split("Contact").next().unwrap().replace("INVITE", "ACK");
    harness.receive(&with_body(
        &ack.replace("To: <sip:5000@192.0.2.1>", &format!("To: {}", field(&challenge, "To"))),
        "",
        "",
    ));
    harness.expect_nothing_sent();
    harness.expect_no_effect();
    assert_eq!((harness.endpoint.transaction_count(), harness.endpoint.legs().count()), (0, 0));
    nonce(&challenge)
}

#[track_caller]
fn expect_call(harness: &mut EndpointHarness) -> (LegId, String, Option<String>) {
    harness.expect_sent("SIP/2.0 100 Trying\r\n");
    let EndpointEffect::Offered { leg, number, agent, caller, caller_name, .. } =
        harness.next_effect()
    else {
        panic!("expected an Offered effect")
    };
    assert_eq!(
        (caller.as_str(), caller_name.as_str()),
        ("491234", "Ann"),
        "the caller ID comes from the From header"
    );
    (leg, number, agent)
}

/// Places an authenticated call and returns its leg, dialled number and agent.
#[track_caller]
pub(super) fn dial(
    harness: &mut EndpointHarness,
    uri: &str,
    agent: &str,
    extra_headers: &str,
) -> (LegId, String, Option<String>) {
    let nonce = expect_challenge(harness, uri);
    harness.receive(&phone_invite(
        uri,
        2,
        &(invite_credentials(agent, "secret", &nonce) + extra_headers),
    ));
    expect_call(harness)
}

const NUMBER: &str = "sip:5000@192.0.2.1";

#[test]
fn call_belongs_to_authenticated_agent() {
    for from in [udp(PHONE), tcp("198.51.100.99:41000", 9), udp(UNKNOWN_SOURCE)] {
        let mut harness = harness_from(from);
        let nonce = expect_challenge(&mut harness, NUMBER);
        let text = phone_invite(NUMBER, 2, &invite_credentials("bob", "secret", &nonce));
        harness.receive(&text);
        let (leg, _, agent) = expect_call(&mut harness);
        // The call belongs to Bob's tenant (2), although tenant 1 owns the dialled number.
        assert_eq!((agent.as_deref(), leg.tenant, leg.leg), (Some("bob"), 2, 1), "{from:?}");
        // The same INVITE with another Via branch is a merged request (RFC 3261 8.2.2.2) and
        // gets 482.
        harness.receive(&text.replace("z9hG4bKa2", "z9hG4bKq"));
        harness.expect_sent("SIP/2.0 482");
    }
}

#[test]
fn shared_phone_calls_as_authenticated_agent() {
    let mut harness = harness_with(|config| {
        (config.cluster_version, config.srtp_keys_on_any_transport) = (AGENT_CALLS_VERSION, true)
    });
    harness.from = udp(PHONE);
    let nonce = expect_challenge(&mut harness, NUMBER);
    // Alice authenticates, so her policy of requiring SRTP applies regardless of the From header,
    // and plain RTP gets 488.
    harness.receive(&phone_invite(NUMBER, 2, &invite_credentials("alice", "secret", &nonce)));
    harness.expect_sent("SIP/2.0 488");
    let key = "a=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:WVNfX19zZW1jdGwgKCkgewkyMjA7fQp9CnVubGVz\na=sendrecv";
    let text = phone_invite(NUMBER, 3, &invite_credentials("alice", "secret", &nonce));
    let (head, _) = text.split_once("Content-Type").unwrap();
    let sdp = OFFER.replace("RTP/AVP", "RTP/SAVP").replace("a=sendrecv", key);
    harness.receive(&with_body(head, "application/sdp", &sdp));
    let (leg, _, agent) = expect_call(&mut harness);
    assert_eq!((agent.as_deref(), leg.tenant), (Some("alice"), 1));
}

#[test]
fn trunk_is_not_challenged() {
    let mut harness = harness_from(udp("192.0.2.77:5060"));
    harness.receive(&phone_invite(NUMBER, 1, ""));
    let (leg, number, agent) = expect_call(&mut harness);
    assert_eq!((leg.tenant, number.as_str(), agent), (1, "5000", None));
    harness.receive(&phone_invite("sip:*03@192.0.2.1", 2, ""));
    harness.expect_sent("SIP/2.0 404");
}

#[test]
fn proxy_authorization_from_phone_is_accepted() {
    let mut harness = harness_from(udp(UNKNOWN_SOURCE));
    let nonce = expect_challenge(&mut harness, NUMBER);
    let own =
        invite_credentials("bob", "secret", &nonce).replace("Authorization", "Proxy-Authorization");
    let others = own.replace("cordboard", "elsewhere.example");
    harness.receive(&phone_invite(NUMBER, 2, &(others + &own)));
    assert_eq!(expect_call(&mut harness).2.as_deref(), Some("bob"));
}

#[test]
fn bad_credentials_are_challenged_and_then_blocked() {
    let mut harness = harness_from(udp(PHONE));
    let nonce = expect_challenge(&mut harness, NUMBER);
    for (agent, password) in [("bob", "wrong"), ("nobody", "secret")] {
        harness.receive(&phone_invite(NUMBER, 2, &invite_credentials(agent, password, &nonce)));
        assert!(!harness.expect_sent("SIP/2.0 401").contains("stale"));
    }
    // A digest that was computed for the REGISTER method must not authenticate an INVITE.
    harness.receive(&phone_invite(
        NUMBER,
        3,
        &authorization_for("REGISTER", "MD5", "bob", "secret", &nonce),
    ));
    harness.expect_sent("SIP/2.0 401");
    harness.advance(60_001);
    harness.receive(&phone_invite(NUMBER, 4, &invite_credentials("bob", "secret", &nonce)));
    assert!(harness.expect_sent("SIP/2.0 401").contains("stale=true"));
    for cseq in 5..15 {
        harness.receive(&phone_invite(NUMBER, cseq, &invite_credentials("bob", "wrong", &nonce)));
        harness.expect_sent("SIP/2.0 401");
    }
    harness.receive(&phone_invite(NUMBER, 15, &invite_credentials("bob", "wrong", &nonce)));
    harness.expect_sent("SIP/2.0 403");
    harness.expect_no_effect();
    assert_eq!(harness.endpoint.transaction_count(), 0);
}

#[test]
fn only_trunks_can_call_before_cluster_version_8() {
    let mut harness = harness_with(|config| config.cluster_version = AGENT_CALLS_VERSION - 1);
    harness.receive_from(udp(UNKNOWN_SOURCE), &phone_invite("sip:112@192.0.2.1", 1, ""));
    harness.expect_sent("SIP/2.0 403");
    harness.receive_from(udp(PHONE), &phone_invite(NUMBER, 1, ""));
    let (leg, _, agent) = expect_call(&mut harness);
    assert_eq!((leg.tenant, agent), (1, None));
}

#[test]
fn emergency_call_from_registered_phone_needs_no_credentials() {
    for uri in ["sip:112@192.0.2.1", "urn:service:sos", "urn:service:SOS.fire"] {
        let mut harness = harness_from(udp(PHONE));
        harness.receive(
            &phone_invite(uri, 1, "").replace("<sip:5000@192.0.2.1>", &format!("<{uri}>")),
        );
        let (leg, number, agent) = expect_call(&mut harness);
        assert_eq!((leg.tenant, number.as_str(), agent.as_deref()), (2, "112", Some("bob")));
        expect_challenge(&mut harness_from(udp(UNKNOWN_SOURCE)), uri);
    }
}

#[test]
fn phone_can_dial_numbers_codes_and_uris() {
    for (uri, expected) in [
        ("sip:*03@192.0.2.1", "*03"),
        ("sip:%2A03@192.0.2.1", "*03"),
        ("sip:%2303@cordboard", "#03"),
        ("sip:#03@192.0.2.1", "#03"),
        ("sip:carol@192.0.2.1;user=phone", "carol"),
        ("tel:+49-30-123", "+4930123"),
        // The phone also uses this host in its From header, so the URI is treated as the local
        // number 5001 and not as an external address.
        ("sip:5001@192.0.2.77", "5001"),
        ("sip:carol@x.example;transport=tcp", "sip:carol@x.example;transport=tcp"),
        ("sip:192.0.2.200", "sip:192.0.2.200"),
    ] {
        let (_, number, _) = dial(&mut harness_from(udp(PHONE)), uri, "bob", "");
        assert_eq!(number, expected, "{uri}");
    }
    for (uri, status) in
        [("sip:192.0.2.1", 404), ("sip:a%0d%0aEvil:1@x.example", 400), ("mailto:a@b.example", 416)]
    {
        let mut harness = harness_from(udp(PHONE));
        let nonce = expect_challenge(&mut harness, uri);
        harness.receive(&phone_invite(uri, 2, &invite_credentials("bob", "secret", &nonce)));
        harness.expect_sent(&format!("SIP/2.0 {status}"));
        harness.expect_no_effect();
    }
}

#[test]
fn phone_retrying_at_next_gateway_reaches_adopted_call() {
    let mut previous = harness_from(udp(PHONE));
    let nonce = expect_challenge(&mut previous, NUMBER);
    let text = phone_invite(NUMBER, 2, &invite_credentials("bob", "secret", &nonce));
    previous.receive(&text);
    previous.expect_sent("SIP/2.0 100");
    let EndpointEffect::Offered { leg, dialog_state, .. } = previous.next_effect() else {
        panic!()
    };
    let mut harness = successor_gateway();
    harness.endpoint.set_cluster_version(AGENT_CALLS_VERSION);
    harness.from = udp(PHONE);
    harness.receive(&cancel(&text).replace("2 INVITE", "2 CANCEL"));
    let EndpointEffect::Stray { tenant, call, .. } = harness.next_effect() else { panic!() };
    assert_eq!((tenant, call), (Some(2), leg.call));
    harness.endpoint.adopt(harness.now, leg, &dialog_state).unwrap();
    harness.receive(&text.replace("z9hG4bKa2", "z9hG4bKb2"));
    assert!(field(&harness.expect_sent("SIP/2.0 100"), "Via").contains("z9hG4bKb2"));
    harness.expect_no_effect();
    assert_eq!(harness.endpoint.legs().collect::<Vec<_>>(), [leg]);
}

/// Builds a Replaces header that identifies the dialog established by the 200 response `ok`.
fn replaces_header(ok: &str) -> String {
    let tag = |name| field(ok, name).split("tag=").nth(1).unwrap().to_owned();
    format!("Replaces: {};to-tag={};from-tag={}\n", field(ok, "Call-ID"), tag("To"), tag("From"))
}

#[test]
fn authenticated_phone_picks_up_call_with_replaces() {
    let (leg, ok) = new_harness().establish_incoming();
    let replaces = replaces_header(&ok);
    let foreign = replaces.replace("cb1.", "cb2.");
    let replaced_leg = |harness: &mut EndpointHarness| {
        harness.expect_sent("SIP/2.0 100");
        let EndpointEffect::Offered { replaces_leg, .. } = harness.next_effect() else { panic!() };
        replaces_leg
    };
    for (uri, extra_headers, expected) in [
        (NUMBER, format!("{replaces}Require: replaces\n"), Some(leg)),
        (
            NUMBER,
            replaces
                .replace("to-tag", "x")
                .replace("from-tag", "to-tag")
                .replace(";x", ";from-tag"),
            Some(leg),
        ),
        ("sip:112@192.0.2.1", replaces.clone(), None),
    ] {
        let mut harness = harness_from(udp(PHONE));
        let credentials = invite_credentials("bob", "secret", &fresh_nonce());
        harness.receive(&phone_invite(uri, 2, &(credentials + &extra_headers)));
        assert_eq!(replaced_leg(&mut harness), expected, "{uri} {extra_headers}");
    }
    // A trunk cannot replace a call. Its INVITE gets 481, or 420 if it also has `Require: replaces`.
    let mut trunk = harness_from(udp("192.0.2.77:5060"));
    trunk.receive(&phone_invite(NUMBER, 1, &replaces));
    trunk.expect_sent("SIP/2.0 481");
    trunk.receive(&phone_invite(NUMBER, 2, &format!("{replaces}Require: replaces\n")));
    assert_eq!(field(&trunk.expect_sent("SIP/2.0 420"), "Unsupported"), "replaces");
    let mut phone = harness_from(udp(PHONE));
    let credentials = invite_credentials("bob", "secret", &fresh_nonce());
    phone.receive(&phone_invite(NUMBER, 2, &(credentials + &foreign)));
    phone.expect_sent("SIP/2.0 481");

    let mut harness = harness_from(udp(PHONE));
    harness.receive(&phone_invite(
        NUMBER,
        2,
        &(invite_credentials("bob", "secret", &fresh_nonce()) + &foreign + "Require: replaces\n"),
    ));
    harness.expect_sent("SIP/2.0 420");
}

fn fresh_nonce() -> String {
    expect_challenge(&mut harness_from(udp(PHONE)), NUMBER)
}

#[test]
fn replaces_is_advertised_only_to_phones() {
    for (from, expected) in [(PHONE, true), ("192.0.2.77:5060", false)] {
        let mut harness = harness_from(udp(from));
        harness.receive(&phone_invite(
            NUMBER,
            2,
            &invite_credentials("bob", "secret", &fresh_nonce()),
        ));
        let leg = harness.expect_offered();
        harness.endpoint.answer(harness.now, leg, MEDIA).unwrap();
        harness.drain();
        let ok = harness.expect_sent("SIP/2.0 200");
        assert_eq!(field(&ok, "Supported").contains("replaces"), expected, "{from}");
    }
}
