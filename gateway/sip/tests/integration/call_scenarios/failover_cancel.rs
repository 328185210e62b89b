//! Outgoing INVITEs of a failed gateway: another gateway cancels them and handles late responses.

use sip::{LegEndCause, LegId};

use super::failover::{SUCCESSOR_MEDIA, successor_gateway};
use crate::endpoint_harness::*;

pub(super) const RINGING_LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };

/// Returns the INVITE that the failed gateway sent to an agent's phone.
fn failed_gateway_invite() -> String {
    let mut previous = new_harness();
    previous.endpoint.invite(previous.now, RINGING_LEG, invite_to("sip:bob@192.0.2.50:5070"));
    previous.drain();
    previous.expect_sent("INVITE ")
}

#[test]
fn invite_of_failed_gateway_is_cancelled_on_its_behalf() {
    let invite = failed_gateway_invite();
    let mut harness = successor_gateway();
    harness.endpoint.cancel_foreign_invite(
        harness.now,
        RINGING_LEG,
        invite_to("sip:bob@192.0.2.50:5070"),
        "192.0.2.1:5060",
        sip::COMPLETED_ELSEWHERE,
    );
    harness.drain();
    let (flow, cancel) =
        harness.expect_sent_with_flow("CANCEL sip:bob@192.0.2.50:5070 SIP/2.0\r\n");
    assert_eq!(flow.remote, address("192.0.2.50:5070"));
    for name in ["Via", "From", "To", "Call-ID"] {
        assert_eq!(field(&cancel, name), field(&invite, name), "{name}");
    }
    assert_eq!(field(&cancel, "CSeq"), "1 CANCEL");
    assert_eq!(field(&cancel, "Reason"), "SIP;cause=200;text=\"Call completed elsewhere\"");
    harness.expect_ended(RINGING_LEG, LegEndCause::Ordered, 0);
    // The CANCEL is retransmitted, and calling `cancel_foreign_invite` again sends nothing new.
    harness.advance(500);
    assert_eq!(harness.expect_sent("CANCEL "), cancel);
    harness.endpoint.cancel_foreign_invite(
        harness.now,
        RINGING_LEG,
        invite_to("sip:bob@192.0.2.50:5070"),
        "192.0.2.1:5060",
        (0, "taken over"),
    );
    harness.drain();
    harness.expect_nothing_sent();
    harness.effects.clear();
    harness.receive(&response(&cancel, "200 OK", "b1", ""));
    harness.advance(32_000);
    harness.expect_nothing_sent();
    harness.expect_no_leaks();
    // Each late 200 gets a stateless ACK and BYE.
    for _ in 0..2 {
        harness.receive(&response(&invite, "200 OK", "b1", ANSWER));
        let ack = harness.expect_sent("ACK sip:bob@192.0.2.50:5070 ");
        let bye = harness.expect_sent("BYE sip:bob@192.0.2.50:5070 ");
        assert_eq!(
            (field(&ack, "CSeq").as_str(), field(&bye, "CSeq").as_str()),
            ("1 ACK", "2 BYE")
        );
        assert!(field(&bye, "To").ends_with(";tag=b1"));
    }
    harness.expect_no_effect();
    assert_eq!(harness.endpoint.transaction_count(), 0);
}

#[test]
fn response_to_unknown_invite_is_ignored() {
    let invite = failed_gateway_invite();
    let mut harness = successor_gateway();
    let answer = response(&invite, "200 OK", "b1", ANSWER);
    let tag = field(&invite, "From").split("tag=").nth(1).unwrap().to_owned();
    harness.receive(&answer.replace(&tag, "cb1.1.000000000000004d.2.0123456789abcdef"));
    harness.receive(&answer.replace("z9hG4bK", "z9hG4bKx"));
    harness.receive(&response(&invite, "180 Ringing", "b1", ""));
    harness.receive(&response(&invite, "486 Busy", "b1", ""));
    harness.receive(&answer.replace("1 INVITE", "1 BYE"));
    harness.expect_nothing_sent();
    harness.expect_no_effect();
}

#[test]
fn retransmitted_200_for_adopted_leg_only_gets_ack() {
    let mut previous = new_harness();
    let (leg, invite) = previous.establish_outgoing();
    let dialog_state = previous.endpoint.dialog_state(leg).unwrap();
    let mut harness = successor_gateway();
    harness.endpoint.adopt(harness.now, leg, &dialog_state).unwrap();
    harness.receive(&response(&invite, "200 OK", "b1", ANSWER));
    harness.expect_sent("ACK ");
    harness.expect_nothing_sent();
    // A second phone to which the INVITE was forked also answers, and gets ACK and BYE.
    harness.receive(&response(&invite, "200 OK", "b2", ANSWER));
    harness.expect_sent("ACK ");
    harness.expect_sent("BYE ");
    assert_eq!(harness.endpoint.legs().collect::<Vec<_>>(), [leg]);
    // A late 200 to a re-INVITE gets an ACK but no BYE, because another gateway may have taken over
    // the call.
    previous.endpoint.reoffer(previous.now, leg, SUCCESSOR_MEDIA).unwrap();
    previous.drain();
    let reinvite = previous.expect_sent("INVITE ");
    previous.endpoint.forget_leg(leg);
    previous.receive(&response(&reinvite, "200 OK", "", ANSWER));
    previous.expect_sent("ACK ");
    previous.expect_nothing_sent();
    previous.expect_no_effect();
}
