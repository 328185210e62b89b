//! Outgoing calls to host names: DNS lookups and failover between the resolved addresses.

use std::net::SocketAddr;

use sip::{EndpointEffect, InviteParams, LegEndCause, LegId, Transport};

use super::failover::successor_gateway;
use crate::endpoint_harness::*;

const LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };

fn start_lookup(invite: InviteParams) -> (EndpointHarness, (String, u16, Transport)) {
    let mut harness = new_harness();
    harness.endpoint.invite(harness.now, LEG, invite.clone());
    harness.endpoint.invite(harness.now, LEG, invite);
    harness.drain();
    harness.expect_nothing_sent();
    let EndpointEffect::Resolve { leg: LEG, host, port, transport } = harness.next_effect() else {
        panic!()
    };
    harness.expect_no_effect();
    (harness, (host, port, transport))
}

fn resolve_to(harness: &mut EndpointHarness, addresses: &[&str]) {
    let addresses: Vec<SocketAddr> = addresses.iter().map(|text| address(text)).collect();
    harness.endpoint.resolved(harness.now, LEG, &addresses);
    harness.drain();
}

#[test]
fn lookup_request_follows_rfc_3263() {
    let by = |route: &str| InviteParams {
        route: vec![route.to_owned()],
        ..invite_to("sip:bob@192.0.2.50")
    };
    for (invite, expected) in [
        (invite_to("sip:bob@Phone.Example"), ("phone.example", 0, Transport::Udp)),
        (
            invite_to("sip:bob@phone.example:5070;transport=tcp"),
            ("phone.example", 5070, Transport::Tcp),
        ),
        (invite_to("sips:bob@phone.example"), ("phone.example", 0, Transport::Tls)),
        (by("<sip:proxy.example;lr>"), ("proxy.example", 0, Transport::Udp)),
    ] {
        let (mut harness, (host, port, transport)) = start_lookup(invite.clone());
        assert_eq!((host.as_str(), port, transport), expected);
        resolve_to(&mut harness, &["192.0.2.60:5061"]);
        let (flow, sent) = harness.expect_sent_with_flow("INVITE ");
        assert_eq!((flow.transport, flow.remote), (transport, address("192.0.2.60:5061")));
        assert!(sent.starts_with(&format!("INVITE {} SIP/2.0", invite.target)), "{sent}");
        assert_eq!(field(&sent, "Route"), invite.route.join(", "));
    }
}

#[test]
fn next_address_is_tried_after_failure() {
    let (mut harness, _) = start_lookup(invite_to("sip:bob@phone.example"));
    resolve_to(
        &mut harness,
        &["192.0.2.60:5060", "192.0.2.61:5060", "192.0.2.62:5060", "192.0.2.63:5060"],
    );
    let (flow, first) = harness.expect_sent_with_flow("INVITE ");
    // The first resolved address does not respond, so the INVITE goes to the second one after four
    // seconds.
    harness.advance(4_000);
    harness.sent.retain(|(to, _)| to.remote != flow.remote);
    let (flow, second) = harness.expect_sent_with_flow("INVITE ");
    assert_eq!(flow.remote, address("192.0.2.61:5060"));
    assert_eq!(field(&second, "Call-ID"), field(&first, "Call-ID"));
    assert_ne!(field(&second, "Via"), field(&first, "Via"));
    // The second resolved address fails with a transport error, so the INVITE goes to the third
    // one.
    harness.endpoint.flow_failed(harness.now, flow);
    harness.drain();
    let (flow, third) = harness.expect_sent_with_flow("INVITE ");
    assert_eq!(flow.remote, address("192.0.2.62:5060"));
    // The third resolved address responds with 503, so the INVITE goes to the last one.
    harness.receive_from(flow, &response(&third, "100 Trying", "", ""));
    harness.receive_from(flow, &response(&third, "503 Service Unavailable", "b1", ""));
    harness.expect_sent("ACK ");
    let (flow, last) = harness.expect_sent_with_flow("INVITE ");
    assert_eq!(flow.remote, address("192.0.2.63:5060"));
    harness.expect_no_effect();
    harness.receive_from(flow, &response(&last, "486 Busy Here", "b1", ""));
    harness.expect_sent("ACK ");
    harness.expect_ended(LEG, LegEndCause::Busy, 486);
    harness.advance(40_000);
    harness.sent.clear();
    harness.expect_no_leaks();
}

#[test]
fn failed_or_timed_out_lookup_is_unreachable() {
    let (mut harness, _) = start_lookup(invite_to("sip:bob@phone.example"));
    resolve_to(&mut harness, &[]);
    harness.expect_ended(LEG, LegEndCause::Unreachable, 0);
    let (mut harness, _) = start_lookup(invite_to("sip:bob@phone.example"));
    harness.advance(6_000);
    harness.expect_ended(LEG, LegEndCause::Unreachable, 0);
    // A DNS result that arrives after the lookup has timed out is ignored.
    resolve_to(&mut harness, &["192.0.2.60:5060"]);
    harness.expect_nothing_sent();
    harness.expect_no_leaks();
    let mut full = harness_with(|config| config.limits.lookups_max = 1);
    for leg in [LEG, LegId { leg: 3, ..LEG }] {
        full.endpoint.invite(full.now, leg, invite_to("sip:bob@phone.example"));
    }
    full.drain();
    assert!(matches!(full.next_effect(), EndpointEffect::Resolve { .. }));
    full.expect_ended(LegId { leg: 3, ..LEG }, LegEndCause::Unreachable, 0);
}

#[test]
fn leg_ended_during_lookup_sends_no_invite() {
    let (mut harness, _) = start_lookup(invite_to("sip:bob@phone.example"));
    harness.endpoint.end(harness.now, LEG, 0, "").unwrap();
    harness.drain();
    harness.expect_ended(LEG, LegEndCause::Ordered, 0);
    resolve_to(&mut harness, &["192.0.2.60:5060"]);
    harness.expect_nothing_sent();
    harness.expect_no_leaks();
}

#[test]
fn failed_gateway_invite_to_host_name_is_cancelled() {
    let (mut previous, _) = start_lookup(invite_to("sip:bob@phone.example"));
    resolve_to(&mut previous, &["192.0.2.60:5060"]);
    let invite = previous.expect_sent("INVITE ");
    let mut harness = successor_gateway();
    harness.endpoint.cancel_foreign_invite(
        harness.now,
        LEG,
        invite_to("sip:bob@phone.example"),
        "192.0.2.1:5060",
        (0, "taken over"),
    );
    harness.drain();
    assert!(matches!(harness.next_effect(), EndpointEffect::Resolve { .. }));
    harness.expect_ended(LEG, LegEndCause::Ordered, 0);
    resolve_to(&mut harness, &["192.0.2.60:5060"]);
    let (flow, cancel) = harness.expect_sent_with_flow("CANCEL ");
    assert_eq!(
        (flow.remote, field(&cancel, "Via")),
        (address("192.0.2.60:5060"), field(&invite, "Via"))
    );
}
