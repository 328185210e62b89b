//! Tests calls whose phone is unreachable after a gateway failover but may still register with
//! another gateway.

use sip::LegEndCause;

use super::failover::{accept_reinvite, adopt_established, successor_gateway};
use crate::endpoint_harness::*;

const PHONE: &str = "sip:491234@192.0.2.77:5060";

fn contact_with_path(contact: &str, hop: &str) -> (String, Vec<String>) {
    (contact.to_owned(), vec![hop.to_owned()])
}

#[test]
fn reinvite_follows_new_registration_immediately() {
    let (leg, _, mut harness) = adopt_established(false);
    harness.endpoint.reoffer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    let first = harness.expect_sent("INVITE ");
    harness.advance(400);
    // The first contact belongs to another phone of the same agent and must be ignored.
    let contacts = [
        contact_with_path("sip:491234@198.51.100.3:5060", "<sip:192.0.2.8;lr>"),
        contact_with_path(PHONE, "<sip:192.0.2.9;lr>"),
    ];
    harness.endpoint.offer_contacts(harness.now, leg, &contacts);
    harness.drain();
    let (flow, retry) = harness.expect_sent_with_flow(&format!("INVITE {PHONE} "));
    assert_eq!(
        (flow, field(&retry, "Route").as_str()),
        (udp("192.0.2.9:5060"), "<sip:192.0.2.9;lr>")
    );
    assert_ne!(field(&retry, "CSeq"), field(&first, "CSeq"));
    harness.endpoint.offer_contacts(harness.now, leg, &contacts);
    harness.drain();
    harness.expect_nothing_sent();
    accept_reinvite(&mut harness, leg, &retry);
    // The phone has responded, so later registrations do not affect this call.
    harness.endpoint.offer_contacts(
        harness.now,
        leg,
        &[contact_with_path(PHONE, "<sip:192.0.2.10;lr>")],
    );
    harness.advance(60_000);
    harness.expect_nothing_sent();
    harness.expect_no_effect();
}

#[test]
fn other_contact_is_used_only_if_the_agent_has_one_phone() {
    let registered = "sip:491234@192.0.2.77:40000";
    for (second, is_used) in [(registered, true), ("sip:491234@198.51.100.3:5060", false)] {
        let (leg, _, mut harness) = adopt_established(false);
        harness.endpoint.reoffer(harness.now, leg, MEDIA).unwrap();
        harness.drain();
        harness.expect_sent("INVITE ");

        let contacts = [
            contact_with_path(registered, "<sip:192.0.2.8;lr>"),
            contact_with_path(second, "<sip:192.0.2.9;lr>"),
        ];
        harness.endpoint.offer_contacts(harness.now, leg, &contacts);
        harness.drain();
        if is_used {
            assert_eq!(harness.expect_sent_with_flow("INVITE ").0, udp("192.0.2.8:5060"));
        }
        harness.expect_nothing_sent();
    }
}

#[test]
fn contact_without_a_path_keeps_its_own_call_and_takes_no_other() {
    for (direct, is_rerouted) in [(PHONE, false), ("sip:491234@198.51.100.3:5060", true)] {
        let (leg, _, mut harness) = adopt_established(false);
        harness.endpoint.reoffer(harness.now, leg, MEDIA).unwrap();
        harness.drain();
        harness.expect_sent("INVITE ");

        let routed = contact_with_path("sip:491234@192.0.2.77:40000", "<sip:192.0.2.8;lr>");
        harness.endpoint.offer_contacts(
            harness.now,
            leg,
            &[(direct.to_owned(), Vec::new()), routed],
        );
        harness.drain();
        if is_rerouted {
            assert_eq!(harness.expect_sent_with_flow("INVITE ").0, udp("192.0.2.8:5060"));
        }
        harness.expect_nothing_sent();
    }
}

#[test]
fn call_of_a_phone_that_needs_no_gateway_is_not_offered_to_the_agents_browser() {
    for other in ["sip:491234@f3kq.invalid;transport=ws", "sip:491234@198.51.100.3;transport=WSS"] {
        let (leg, _, mut harness) = adopt_established(false);
        harness.endpoint.reoffer(harness.now, leg, MEDIA).unwrap();
        harness.drain();
        let reinvite = harness.expect_sent("INVITE ");

        let contacts = [contact_with_path(other, "<sip:192.0.2.8;lr>")];
        harness.endpoint.offer_contacts(harness.now, leg, &contacts);
        harness.drain();
        harness.expect_nothing_sent();
        accept_reinvite(&mut harness, leg, &reinvite);
    }
}

#[test]
fn unreachable_phone_is_retried_for_25_seconds() {
    let (leg, _, mut harness) = adopt_established(false);
    harness.endpoint.reoffer(harness.now, leg, MEDIA).unwrap();
    harness.drain();
    let mut tries = 0;
    let started = harness.now;
    while harness.effects.is_empty() {
        assert!(harness.now.0 - started.0 <= 25_000, "the retries stop within 25 seconds");
        if harness.sent.iter().any(|(_, text)| text.starts_with("INVITE ")) {
            tries += 1;
            harness.sent.clear();
            harness.endpoint.flow_failed(harness.now, udp("192.0.2.77:5060"));
            harness.drain();
        }
        harness.advance(100);
    }
    assert!((20..=30).contains(&tries), "{tries}");
    assert!(harness.now.0 - started.0 >= 24_900);
    harness.expect_ended(leg, LegEndCause::Failed, 503);
}

#[test]
fn status_481_is_a_hang_up_only_from_the_caller_of_a_failed_gateway() {
    for (is_caller, is_drain, cause) in [
        (true, false, LegEndCause::Hangup),
        (true, true, LegEndCause::Failed),
        (false, false, LegEndCause::Failed),
        (false, true, LegEndCause::Failed),
    ] {
        let mut previous = new_harness();
        let (leg, _) =
            if is_caller { previous.establish_incoming() } else { previous.establish_outgoing() };
        let dialog_state = previous.endpoint.dialog_state(leg).unwrap();
        let mut harness = successor_gateway();
        harness.endpoint.adopt(harness.now, leg, &dialog_state).unwrap();
        if is_drain {
            harness.endpoint.allow_return(leg);
        }

        harness.endpoint.reoffer(harness.now, leg, MEDIA).unwrap();
        harness.drain();
        let reinvite = harness.expect_sent("INVITE ");
        harness.receive(&response(&reinvite, "481 No Such Call", "", ""));
        harness.expect_ended(leg, cause, 481);
    }
}
