//! The stateless proxy: phones that are reachable only through another gateway, and requests for
//! calls that another gateway holds.

use sip::stateless_proxy::{StatelessProxy, StatelessProxyAction};
use sip::{
    EndpointConfig, EndpointEffect, FailoverLegState, InviteParams, LegEndCause, LegId,
    MessageHead, RegisterOutcome, Transport, TransportFlow,
};

use crate::endpoint_harness::*;

const LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };
const CONTACT: &str = "sip:alice@198.51.100.20:5070;transport=tcp";

/// Returns the phone's TCP connection to the edge gateway. In these tests, the edge gateway is the
/// one at which the phone registered.
fn phone_flow() -> TransportFlow {
    tcp("198.51.100.20:41000", 3)
}

pub(super) fn owner_address() -> TransportFlow {
    udp("192.0.2.1:5060")
}

pub(super) fn edge_address() -> TransportFlow {
    udp("192.0.2.2:5060")
}

fn config(incarnation: u64) -> EndpointConfig {
    let mut config = EndpointConfig::new(SECRET, "cordboard", "192.0.2.2", 5060);
    config.cluster_version = CLUSTER_VERSION;
    config.incarnation = incarnation;
    config
}

fn relay() -> StatelessProxy {
    StatelessProxy::new(&config(7))
}

fn edge() -> EndpointHarness {
    harness_with(|changed| *changed = config(7))
}

#[track_caller]
pub(super) fn expect_forward(action: StatelessProxyAction) -> (TransportFlow, String) {
    let StatelessProxyAction::Forward { flow, bytes } = action else {
        panic!("expected a forwarded request, got {action:?}")
    };
    let text = String::from_utf8(bytes.to_vec()).unwrap();
    assert_well_formed(&text);
    (flow, text)
}

#[track_caller]
pub(super) fn expect_response(action: StatelessProxyAction) -> (TransportFlow, String) {
    let StatelessProxyAction::Respond { flow, bytes } = action else {
        panic!("expected a response, got {action:?}")
    };
    let text = String::from_utf8(bytes.to_vec()).unwrap();
    assert_well_formed(&text);
    (flow, text)
}

/// Registers the phone at the edge gateway and returns the Path value through which other gateways
/// reach it.
fn path() -> String {
    register_at_edge(phone_flow(), CONTACT)
}

/// Registers a phone at the edge gateway and returns its Path.
fn register_at_edge(from: TransportFlow, contact: &str) -> String {
    register_at(&mut edge(), from, contact)
}

/// Registers a phone at the given gateway and returns its Path.
pub(super) fn register_at(
    harness: &mut EndpointHarness,
    from: TransportFlow,
    contact: &str,
) -> String {
    let register = |extra_headers: String| {
        super::registrar::register(&(extra_headers + &format!("Contact: <{contact}>\n")))
    };
    harness.receive_from(from, &register(String::new()));
    let challenge = harness.expect_sent("SIP/2.0 401");
    let nonce = field(&challenge, "WWW-Authenticate")
        .split("nonce=\"")
        .nth(1)
        .unwrap()
        .split('"')
        .next()
        .unwrap()
        .to_owned();
    harness.receive_from(
        from,
        &register(super::registrar::authorization("MD5", "alice", "secret", &nonce)),
    );
    let EndpointEffect::Register { id, path, contact: bound, connection_only: flow, .. } =
        harness.next_effect()
    else {
        panic!()
    };
    assert_eq!((bound.as_str(), flow), (contact, from.transport != Transport::Udp));
    harness.endpoint.answer_register(harness.now, id, RegisterOutcome::Accepted(Vec::new()));
    harness.drain();
    harness.expect_sent("SIP/2.0 200");
    path
}

fn invite_via_path(path: &str) -> InviteParams {
    InviteParams { route: vec![path.to_owned()], ..invite_to(CONTACT) }
}

/// Makes the gateway `owner` call a phone that is registered at another gateway, which proxies the
/// INVITE. Returns the INVITE before and after proxying.
fn call_phone(owner: &mut EndpointHarness) -> (String, String) {
    let path = path();
    owner.endpoint.invite(owner.now, LEG, invite_via_path(&path));
    owner.drain();
    let (flow, invite) = owner.expect_sent_with_flow(&format!("INVITE {CONTACT} SIP/2.0\r\n"));
    assert_eq!(flow, edge_address());
    assert_eq!(field(&invite, "Route"), path);
    assert!(field(&invite, "Via").starts_with("SIP/2.0/UDP 192.0.2.1:5060;"));
    let (flow, at_phone) =
        expect_forward(relay().classify(owner_address(), &MessageHead::read(invite.as_bytes())));
    assert_eq!(flow, phone_flow());
    (invite, at_phone)
}

/// Builds the phone's response, copying every Via and Record-Route of the request.
pub(super) fn phone_response(request: &str, status: &str, sdp: &str) -> String {
    let lines = |name: &str| -> String {
        let start = format!("{name}: ");
        request
            .lines()
            .take_while(|line| !line.is_empty())
            .filter(|line| line.starts_with(&start))
            .fold(String::new(), |all, line| all + line + "\n")
    };
    let to = if field(request, "To").contains("tag=") {
        lines("To")
    } else {
        lines("To").replace('\n', ";tag=p1\n")
    };
    let head = format!(
        "SIP/2.0 {status}\n{}{}{}{to}{}{}Contact: <{CONTACT}>\n",
        lines("Via"),
        lines("Record-Route"),
        lines("From"),
        lines("Call-ID"),
        lines("CSeq"),
    );
    with_body(&head, "application/sdp", sdp)
}

/// Relays a response from the phone through the edge gateway to `owner`, the gateway that holds the
/// call.
fn relay_response(owner: &mut EndpointHarness, response: &str) {
    let (flow, text) =
        expect_response(relay().classify(phone_flow(), &MessageHead::read(response.as_bytes())));
    assert_eq!(flow, owner_address());
    assert_eq!(text.matches("\r\nVia: ").count(), 1);
    owner.receive_from(edge_address(), &text);
}

/// Sends the phone's in-dialog request `text` through the proxying gateway to `owner`, the gateway
/// that has the call. Returns the response that reaches the phone.
fn relay_phone_request(
    owner: &mut EndpointHarness,
    at_phone: &str,
    text: &str,
    to: TransportFlow,
) -> String {
    let mut edge = edge();
    assert_eq!(
        relay().classify(phone_flow(), &MessageHead::read(text.as_bytes())),
        StatelessProxyAction::Local
    );
    edge.receive_from(phone_flow(), text);
    let EndpointEffect::Stray { tenant, call, flow, bytes } = edge.next_effect() else { panic!() };
    assert_eq!((tenant, call, flow), (Some(LEG.tenant), LEG.call, phone_flow()));
    let (flow, relayed) = expect_forward(relay().forward(&bytes, phone_flow(), to));
    assert_eq!((flow, field(&relayed, "Route").as_str()), (to, ""));
    assert!(at_phone.contains("Record-Route"));
    owner.receive_from(edge_address(), &relayed);
    let (flow, response) = owner.expect_sent_with_flow("SIP/2.0 ");
    assert_eq!(flow, edge_address());
    let (flow, response) =
        expect_response(relay().classify(to, &MessageHead::read(response.as_bytes())));
    assert_eq!(flow, phone_flow());
    assert_eq!(field(&response, "Via"), field(text, "Via"));
    response
}

pub(super) fn phone_request(method: &str, cseq: u32, at_phone: &str) -> String {
    let target = field(at_phone, "Contact").trim_matches(['<', '>']).to_owned();
    let routes: Vec<&str> =
        at_phone.lines().filter_map(|line| line.strip_prefix("Record-Route: ")).collect();
    let head = format!(
        "{method} {target} SIP/2.0
Via: SIP/2.0/TCP 198.51.100.20:41000;branch=z9hG4bKphone{cseq}
Max-Forwards: 70
Route: {}
From: {};tag=p1
To: {}
Call-ID: {}
CSeq: {cseq} {method}
Contact: <{CONTACT}>
",
        routes.join(", "),
        field(at_phone, "To"),
        field(at_phone, "From"),
        field(at_phone, "Call-ID"),
    );
    with_body(&head, "", "")
}

#[test]
fn a_phone_behind_another_gateway_is_called_and_hangs_up() {
    let mut owner = new_harness();
    let (invite, at_phone) = call_phone(&mut owner);
    let vias: Vec<&str> = at_phone.lines().filter(|line| line.starts_with("Via: ")).collect();
    assert!(vias[0].starts_with("Via: SIP/2.0/TCP 192.0.2.2:5060;branch=z9hG4bKr"), "{vias:?}");
    assert!(vias[1].contains(";received=192.0.2.1;rport=5060"), "{vias:?}");
    assert_eq!(field(&at_phone, "Max-Forwards"), "69");
    assert_eq!(field(&at_phone, "Route"), "");
    assert_eq!(body(&at_phone), body(&invite));
    // The stateless proxy forwards a retransmitted INVITE exactly as it forwarded the original.
    assert_eq!(
        expect_forward(relay().classify(owner_address(), &MessageHead::read(invite.as_bytes()))).1,
        at_phone
    );

    relay_response(&mut owner, &phone_response(&at_phone, "180 Ringing", ""));
    assert_eq!(owner.next_effect(), EndpointEffect::Ringing { leg: LEG });
    relay_response(&mut owner, &phone_response(&at_phone, "200 OK", ANSWER));
    let EndpointEffect::Answered { .. } = owner.next_effect() else { panic!() };
    let (flow, ack) = owner.expect_sent_with_flow(&format!("ACK {CONTACT} "));
    assert_eq!((flow, ack.matches("\r\nRoute: ").count()), (edge_address(), 2));
    let (flow, ack) =
        expect_forward(relay().classify(owner_address(), &MessageHead::read(ack.as_bytes())));
    assert_eq!((flow, field(&ack, "Route").as_str()), (phone_flow(), ""));

    // The gateway at which the phone registered proxies in-dialog requests both from and to the
    // phone.
    relay_phone_request(
        &mut owner,
        &at_phone,
        &phone_request("UPDATE", 1, &at_phone),
        owner_address(),
    );
    owner.effects.clear();
    owner.endpoint.reoffer(owner.now, LEG, sip::LocalMedia { port: 31_000, ..MEDIA }).unwrap();
    owner.drain();
    let (flow, reinvite) = owner.expect_sent_with_flow(&format!("INVITE {CONTACT} "));
    assert_eq!(flow, edge_address());
    let (_, reinvite) =
        expect_forward(relay().classify(owner_address(), &MessageHead::read(reinvite.as_bytes())));
    relay_response(&mut owner, &phone_response(&reinvite, "200 OK", ANSWER));
    owner.expect_sent("ACK ");
    owner.effects.clear();
    relay_phone_request(
        &mut owner,
        &at_phone,
        &phone_request("BYE", 2, &at_phone),
        owner_address(),
    );
    owner.expect_ended(LEG, LegEndCause::Hangup, 200);
    owner.expect_no_leaks();
}

#[test]
fn relayed_cancel_and_ack_use_invite_branch() {
    let mut owner = new_harness();
    let (_, at_phone) = call_phone(&mut owner);
    relay_response(&mut owner, &phone_response(&at_phone, "180 Ringing", ""));
    owner.next_effect();
    owner.endpoint.end(owner.now, LEG, 0, "").unwrap();
    owner.drain();
    let cancel = owner.expect_sent("CANCEL ");
    let (flow, cancel) =
        expect_forward(relay().classify(owner_address(), &MessageHead::read(cancel.as_bytes())));
    assert_eq!((flow, field(&cancel, "Via")), (phone_flow(), field(&at_phone, "Via")));
    relay_response(&mut owner, &phone_response(&at_phone, "487 Terminated", ""));
    let (_, ack) = expect_forward(
        relay().classify(owner_address(), &MessageHead::read(owner.expect_sent("ACK ").as_bytes())),
    );
    assert_eq!(field(&ack, "Via"), field(&at_phone, "Via"));
    owner.expect_ended(LEG, LegEndCause::Ordered, 487);
    // After a failover, another gateway cancels the failed gateway's INVITE. Its CANCEL must reach
    // the phone with the same Via as that INVITE.
    let mut third = harness_with(|config| config.host = "192.0.2.3".to_owned());
    third.endpoint.cancel_foreign_invite(
        third.now,
        LEG,
        invite_via_path(&path()),
        "192.0.2.1:5060",
        (0, "taken over"),
    );
    third.drain();
    let (flow, cancel) = third.expect_sent_with_flow("CANCEL ");
    assert_eq!(flow, edge_address());
    let (flow, cancel) = expect_forward(
        relay().classify(udp("192.0.2.3:5060"), &MessageHead::read(cancel.as_bytes())),
    );
    assert_eq!(flow, phone_flow());
    let branch = |text: &str| field(text, "Via").split(";rport").next().unwrap().to_owned();
    assert_eq!(branch(&cancel), branch(&at_phone));
    let (flow, _) = expect_response(relay().classify(
        phone_flow(),
        &MessageHead::read(phone_response(&cancel, "200 OK", "").as_bytes()),
    ));
    assert_eq!(flow, udp("192.0.2.3:5060"));
}

#[test]
fn phone_is_reached_through_edge_after_failover() {
    let mut owner = new_harness();
    let (_, at_phone) = call_phone(&mut owner);
    relay_response(&mut owner, &phone_response(&at_phone, "200 OK", ANSWER));
    owner.expect_sent("ACK ");
    let EndpointEffect::Answered { dialog_state, .. } = owner.next_effect() else { panic!() };
    let mut third = harness_with(|config| config.host = "192.0.2.3".to_owned());
    assert_eq!(
        third.endpoint.adopt(third.now, LEG, &dialog_state),
        Ok(FailoverLegState::Established)
    );
    third.endpoint.reoffer(third.now, LEG, MEDIA).unwrap();
    third.drain();
    let (flow, reinvite) = third.expect_sent_with_flow(&format!("INVITE {CONTACT} "));
    assert_eq!(flow, edge_address());
    let (flow, at_phone_again) = expect_forward(
        relay().classify(udp("192.0.2.3:5060"), &MessageHead::read(reinvite.as_bytes())),
    );
    assert_eq!(flow, phone_flow());
    let (flow, ok) = expect_response(relay().classify(
        phone_flow(),
        &MessageHead::read(phone_response(&at_phone_again, "200 OK", ANSWER).as_bytes()),
    ));
    assert_eq!(flow, udp("192.0.2.3:5060"));
    third.receive_from(edge_address(), &ok);
    third.expect_sent("ACK ");
    third.effects.clear();
    // The phone addresses its BYE to the failed gateway. The proxy must redirect it to the gateway
    // that took over the call.
    relay_phone_request(
        &mut third,
        &at_phone,
        &phone_request("BYE", 2, &at_phone),
        udp("192.0.2.3:5060"),
    );
    third.expect_ended(LEG, LegEndCause::Hangup, 200);
}

#[test]
fn local_phone_is_called_directly() {
    let mut harness = edge();
    harness.endpoint.invite(harness.now, LEG, invite_via_path(&path()));
    harness.drain();
    let (flow, invite) = harness.expect_sent_with_flow(&format!("INVITE {CONTACT} "));
    assert_eq!((flow, field(&invite, "Route").as_str()), (phone_flow(), ""));
    assert!(field(&invite, "Via").starts_with("SIP/2.0/TCP 192.0.2.2:5060;"));
    // After the gateway restarts, the connection that the phone's Path names no longer exists, so
    // the call fails.
    let mut harness = harness_with(|changed| *changed = config(8));
    harness.endpoint.invite(harness.now, LEG, invite_via_path(&path()));
    harness.drain();
    harness.expect_nothing_sent();
    harness.expect_ended(LEG, LegEndCause::Unreachable, 0);
}

#[test]
fn stale_or_forged_flow_token_gets_430() {
    let mut owner = new_harness();
    let (invite, _) = call_phone(&mut owner);
    let stale = StatelessProxy::new(&config(8));
    let (flow, rejection) =
        expect_response(stale.classify(owner_address(), &MessageHead::read(invite.as_bytes())));
    assert_eq!(flow, owner_address());
    assert!(rejection.starts_with("SIP/2.0 430 Flow Failed\r\n"));
    owner.receive_from(edge_address(), &rejection);
    owner.expect_sent("ACK ");
    owner.expect_ended(LEG, LegEndCause::Rejected, 430);
    let forged = invite.replace("<sip:cbf.1.3.", "<sip:cbf.1.4.");
    assert!(
        expect_response(relay().classify(owner_address(), &MessageHead::read(forged.as_bytes())))
            .1
            .starts_with("SIP/2.0 430")
    );
    assert_eq!(
        relay().classify(
            owner_address(),
            &MessageHead::read(forged.replace("INVITE", "ACK").as_bytes())
        ),
        StatelessProxyAction::Discard
    );
    // If the phone's connection has just closed, the gateway calls `reject` to respond with 430.
    assert!(
        expect_response(relay().reject(invite.as_bytes(), owner_address(), 430))
            .1
            .starts_with("SIP/2.0 430")
    );
}

#[test]
fn proxy_is_not_an_open_relay() {
    let mut owner = new_harness();
    let (invite, at_phone) = call_phone(&mut owner);
    // The proxy relays a request only if its top Route has both this gateway's address and a flow
    // token. None of these Route headers does, so the request is handled locally.
    for route in [
        "Route: <sip:203.0.113.9;lr>",
        "X-Route: x",
        "Route: <sip:192.0.2.2:5060;lr>",
        "Route: <sip:cbf.x@203.0.113.9;lr>",
    ] {
        let text = invite.replace(&format!("Route: {}", field(&invite, "Route")), route);
        assert_eq!(
            relay().classify(udp("203.0.113.9:5060"), &MessageHead::read(text.as_bytes())),
            StatelessProxyAction::Local,
            "{route}"
        );
    }
    // A response to a request that was never relayed here is dropped.
    let ok = crlf(&phone_response(&at_phone, "200 OK", ANSWER));
    for (from, to) in [
        ("branch=z9hG4bKr", "branch=z9hG4bKr0"),
        ("192.0.2.1:5060;branch", "203.0.113.9:5060;branch"),
        ("cbf=cbf.0.0.c0000201", "cbf=cbf.0.0.cb007109"),
    ] {
        assert!(ok.contains(from), "{ok}");
        assert_eq!(
            relay().classify(phone_flow(), &MessageHead::read(ok.replacen(from, to, 1).as_bytes())),
            StatelessProxyAction::Discard,
            "{to}"
        );
    }
    // A response whose top Via was not added by this proxy goes to the local endpoint.
    assert_eq!(
        relay().classify(
            phone_flow(),
            &MessageHead::read(response(&invite, "200 OK", "b", "").as_bytes())
        ),
        StatelessProxyAction::Local
    );
    assert_eq!(
        relay().classify(
            phone_flow(),
            &MessageHead::read(
                ok.replace("192.0.2.2:5060;branch", "192.0.2.9:5060;branch").as_bytes()
            )
        ),
        StatelessProxyAction::Local
    );
}

#[test]
fn max_forwards_is_enforced_and_garbage_is_dropped() {
    let mut owner = new_harness();
    let (invite, _) = call_phone(&mut owner);
    let last = invite.replace("Max-Forwards: 70", "Max-Forwards: 0");
    assert!(
        expect_response(relay().classify(owner_address(), &MessageHead::read(last.as_bytes())))
            .1
            .starts_with("SIP/2.0 483 Too Many Hops\r\n")
    );
    let without = invite.replace("Max-Forwards: 70\r\n", "");
    assert_eq!(
        field(
            &expect_forward(
                relay().classify(owner_address(), &MessageHead::read(without.as_bytes()))
            )
            .1,
            "Max-Forwards"
        ),
        "69"
    );
    let broken = invite.replace("CSeq: 1 INVITE", "CSeq: x INVITE");
    assert!(
        expect_response(relay().classify(owner_address(), &MessageHead::read(broken.as_bytes())))
            .1
            .starts_with("SIP/2.0 400")
    );
    // A missing Content-Length is added when forwarding over a stream.
    let length = format!("Content-Length: {}\r\n", field(&invite, "Content-Length"));
    let (_, bare) = expect_forward(
        relay()
            .classify(owner_address(), &MessageHead::read(invite.replace(&length, "").as_bytes())),
    );
    assert_eq!(body(&bare), body(&invite));
    let mut rng = fastrand::Rng::with_seed(11);
    let corpus = [invite.clone(), crlf(&phone_response(&invite, "200 OK", ANSWER))];
    for round in 0..20_000 {
        let mut bytes = corpus[round % 2].clone().into_bytes();
        for _ in 0..rng.usize(1..6) {
            let at = rng.usize(0..bytes.len().max(1));
            match rng.u32(0..4) {
                0 if rng.bool() => bytes.truncate(at),
                1 => bytes.insert(at.min(bytes.len()), *rng.choice(b"\r\n;,:<>\" @").unwrap()),
                2 if at < bytes.len() => drop(bytes.remove(at)),
                _ if at < bytes.len() => bytes[at] = rng.u8(..),
                _ => {}
            }
        }
        let _ = relay().classify(owner_address(), &MessageHead::read(&bytes));
        let _ = relay().forward(&bytes, phone_flow(), owner_address());
        let _ = relay().reject(&bytes, phone_flow(), 430);
    }
}

#[test]
fn stray_request_is_relayed_to_owner_and_answered() {
    let mut owner = new_harness();
    let (leg, ok) = owner.establish_incoming();
    // The caller is behind NAT. The response returns through the edge gateway to the caller's
    // source address.
    let caller = udp("198.51.100.9:40000");
    let mut edge_gateway = edge();
    let bye = in_dialog("BYE", 2, &ok, "");
    edge_gateway.receive_from(caller, &bye);
    let EndpointEffect::Stray { call, flow, bytes, .. } = edge_gateway.next_effect() else {
        panic!()
    };
    assert_eq!((call, flow), (leg.call, caller));
    let (flow, relayed) = expect_forward(relay().forward(&bytes, caller, owner_address()));
    assert_eq!(flow, owner_address());
    assert!(field(&relayed, "Via").starts_with("SIP/2.0/UDP 192.0.2.2:5060;branch=z9hG4bKr"));
    owner.receive_from(edge_address(), &relayed);
    let (flow, response) = owner.expect_sent_with_flow("SIP/2.0 200");
    assert_eq!(flow, edge_address());
    let (flow, response) =
        expect_response(relay().classify(owner_address(), &MessageHead::read(response.as_bytes())));
    assert_eq!(flow, caller);
    assert!(
        field(&response, "Via").contains("branch=z9hG4bKBYE2;received=198.51.100.9;rport=40000")
    );
    owner.expect_ended(leg, LegEndCause::Hangup, 200);
}

#[test]
fn relayed_target_refresh_uses_original_source() {
    let mut owner = new_harness();
    let (leg, ok) = owner.establish_incoming();
    let caller = udp("198.51.100.9:40000");
    // The Contact has a private address, so later requests must go to the caller's source address.
    let update = in_dialog("UPDATE", 2, &ok, "")
        .replace("Contact: <sip:491234@192.0.2.77:5060>", "Contact: <sip:491234@10.0.0.9>");
    let (_, relayed) =
        expect_forward(relay().forward(crlf(&update).as_bytes(), caller, owner_address()));
    owner.receive_from(edge_address(), &relayed);
    owner.expect_sent("SIP/2.0 200");
    owner.endpoint.end(owner.now, leg, 0, "").unwrap();
    owner.drain();
    let (flow, _) = owner.expect_sent_with_flow("BYE ");
    assert_eq!(flow, caller);
}

#[test]
fn via_and_contact_match_each_transport() {
    for (target, destination, via, contact) in [
        ("sip:bob@192.0.2.50", None, "SIP/2.0/UDP 192.0.2.1:5060", "@192.0.2.1:5060>"),
        (
            "sip:bob@192.0.2.50;transport=tcp",
            None,
            "SIP/2.0/TCP 192.0.2.1:5060",
            "@192.0.2.1:5060;transport=tcp>",
        ),
        (
            "sip:bob@192.0.2.50;transport=tls",
            None,
            "SIP/2.0/TLS 192.0.2.1:5060",
            "@192.0.2.1:5061;transport=tls>",
        ),
        (
            "sips:bob@192.0.2.50",
            None,
            "SIP/2.0/TLS 192.0.2.1:5060",
            "@192.0.2.1:5061;transport=tls>",
        ),
        (
            "sip:bob@x.invalid",
            Some(Transport::Ws),
            "SIP/2.0/WS 192.0.2.1:5060",
            "@192.0.2.1:5060;transport=ws>",
        ),
        (
            "sips:bob@x.invalid",
            Some(Transport::Wss),
            "SIP/2.0/WSS 192.0.2.1:5060",
            "@192.0.2.1:5060;transport=ws>",
        ),
    ] {
        let mut harness = new_harness();
        let destination =
            destination.map(|transport| TransportFlow { transport, ..tcp("192.0.2.50:4000", 5) });
        harness.endpoint.invite(
            harness.now,
            LEG,
            InviteParams { destination, ..invite_to(target) },
        );
        harness.drain();
        let (flow, invite) = harness.expect_sent_with_flow(&format!("INVITE {target} SIP/2.0\r\n"));
        assert!(field(&invite, "Via").starts_with(via), "{invite}");
        assert!(field(&invite, "Contact").ends_with(contact), "{invite}");
        assert_eq!(field(&invite, "Contact").starts_with("<sips:"), target.starts_with("sips:"));
        assert_eq!(
            flow.remote.port() == 5061,
            destination.is_none() && flow.transport == Transport::Tls
        );
    }
    // A `sips` request is never sent unencrypted.
    let mut harness = new_harness();
    let invite = InviteParams {
        destination: Some(udp("192.0.2.50:5060")),
        ..invite_to("sips:bob@192.0.2.50")
    };
    harness.endpoint.invite(harness.now, LEG, invite);
    harness.drain();
    harness.expect_nothing_sent();
    harness.expect_ended(LEG, LegEndCause::Unreachable, 0);
}

#[test]
fn invite_and_cancel_go_to_first_route() {
    let mut harness = new_harness();
    let route = vec!["<sip:192.0.2.60:5080;lr>".to_owned(), "<sip:192.0.2.61;lr>".to_owned()];
    harness.endpoint.invite(
        harness.now,
        LEG,
        InviteParams { route, ..invite_to("sip:bob@x.invalid") },
    );
    harness.drain();
    let (flow, invite) = harness.expect_sent_with_flow("INVITE sip:bob@x.invalid SIP/2.0\r\n");
    assert_eq!(flow, udp("192.0.2.60:5080"));
    let first = invite.find("Route: <sip:192.0.2.60:5080;lr>\r\n").unwrap();
    assert!(first < invite.find("Route: <sip:192.0.2.61;lr>\r\n").unwrap());
    harness.receive_from(flow, &response(&invite, "180 Ringing", "b1", ""));
    harness.endpoint.end(harness.now, LEG, 0, "").unwrap();
    harness.drain();
    let (flow, cancel) = harness.expect_sent_with_flow("CANCEL sip:bob@x.invalid ");
    assert_eq!(flow, udp("192.0.2.60:5080"));
    assert_eq!(cancel.matches("\r\nRoute: ").count(), 2);
}

/// Contact of a phone behind NAT, with a parameter that identifies its account.
const NAT_CONTACT: &str = "sip:alice@10.0.0.5:5066;line=abc123";

#[test]
fn nat_phone_is_called_at_source_with_original_contact() {
    let nat = udp("198.51.100.20:41000");
    let invite =
        InviteParams { route: vec![register_at_edge(nat, NAT_CONTACT)], ..invite_to(NAT_CONTACT) };
    // The edge gateway, at which the phone registered, calls the phone directly.
    let mut harness = edge();
    harness.endpoint.invite(harness.now, LEG, invite.clone());
    harness.drain();
    let (flow, text) = harness.expect_sent_with_flow(&format!("INVITE {NAT_CONTACT} SIP/2.0\r\n"));
    assert_eq!((flow, field(&text, "Route").as_str()), (nat, ""));
    // Another gateway calls the phone through the edge gateway.
    let mut owner = crate::endpoint_harness::new_harness();
    owner.endpoint.invite(owner.now, LEG, invite);
    owner.drain();
    let (flow, text) = owner.expect_sent_with_flow(&format!("INVITE {NAT_CONTACT} SIP/2.0\r\n"));
    assert_eq!(flow, edge_address());
    let (flow, at_phone) =
        expect_forward(relay().classify(owner_address(), &MessageHead::read(text.as_bytes())));
    assert_eq!(flow, nat);
    let ok = phone_response(&at_phone, "200 OK", ANSWER).replace(CONTACT, NAT_CONTACT);
    let (_, ok) = expect_response(relay().classify(nat, &MessageHead::read(ok.as_bytes())));
    owner.receive_from(edge_address(), &ok);
    let (flow, ack) = owner.expect_sent_with_flow(&format!("ACK {NAT_CONTACT} SIP/2.0\r\n"));
    assert_eq!(flow, edge_address());
    assert_eq!(
        expect_forward(relay().classify(owner_address(), &MessageHead::read(ack.as_bytes()))).0,
        nat
    );
}

#[test]
fn phone_is_tried_directly_when_edge_gateway_is_down() {
    let nat = udp("198.51.100.20:41000");
    let invite =
        InviteParams { route: vec![register_at_edge(nat, NAT_CONTACT)], ..invite_to(NAT_CONTACT) };
    for refused in [false, true] {
        let mut owner = new_harness();
        owner.endpoint.invite(owner.now, LEG, invite.clone());
        owner.drain();
        assert_eq!(owner.expect_sent_with_flow("INVITE ").0, edge_address());
        if refused {
            owner.endpoint.flow_failed(owner.now, edge_address());
            owner.drain();
        } else {
            owner.advance(4_000);
            owner.sent.retain(|(flow, _)| *flow != edge_address());
        }
        let (flow, text) =
            owner.expect_sent_with_flow(&format!("INVITE {NAT_CONTACT} SIP/2.0\r\n"));
        assert_eq!((flow, field(&text, "Route").as_str()), (nat, ""));
        owner.expect_no_effect();
        owner.receive_from(nat, &response(&text, "200 OK", "b1", ANSWER));
        owner.expect_sent("ACK ");
        assert!(matches!(owner.next_effect(), EndpointEffect::Answered { .. }));
    }
}
