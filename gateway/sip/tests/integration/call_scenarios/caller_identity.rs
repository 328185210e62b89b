//! Caller ID on incoming and outgoing calls, and loop detection.

use sip::{CallerIdOptions, EndpointEffect, InviteParams, LegId};

use crate::endpoint_harness::*;

const LEG: LegId = LegId { tenant: 1, call: 77, leg: 2 };

fn send_invite(invite: InviteParams) -> String {
    let mut harness = new_harness();
    harness.endpoint.invite(harness.now, LEG, invite);
    harness.drain();
    harness.expect_sent("INVITE ")
}

#[track_caller]
fn received_caller_id(
    harness: &mut EndpointHarness,
    extra_headers: &str,
    from: &str,
) -> (String, String, bool) {
    harness.receive(
        &invite_with(extra_headers, OFFER).replace("\"Ann\" <sip:491234@192.0.2.77>", from),
    );
    harness.expect_sent("SIP/2.0 100");
    match harness.next_effect() {
        EndpointEffect::Offered { caller, caller_name, withheld: hidden, .. } => {
            (caller, caller_name, hidden)
        }
        other => panic!("expected an Offered effect, got {other:?}"),
    }
}

/// Returns the forwarding party of an INVITE with these headers, as its number and whether it is
/// withheld.
#[track_caller]
fn forwarding_party(headers: &str) -> Option<(String, bool)> {
    let mut harness = new_harness();
    harness.receive(&invite_with(&format!("{headers}\n"), OFFER));
    harness.expect_sent("SIP/2.0 100");
    match harness.next_effect() {
        EndpointEffect::Offered { forwarded_by, .. } => forwarded_by
            .map(|party| (party.number_in_context.unwrap_or(party.number), party.withheld)),
        other => panic!("expected an Offered effect, got {other:?}"),
    }
}

#[test]
fn last_forwarding_party_is_read_from_diversion_or_history_info() {
    for (headers, number) in [
        ("Diversion: <sip:111@a>;reason=user-busy, <sip:222@a>", "111"),
        ("Diversion: \"A <b>\" <tel:+49-30-111>;privacy=off\nDiversion: <sip:222@a>", "+4930111"),
        ("Diversion: sip:111@a;reason=unconditional", "111"),
        ("Diversion: <tel:30111222;phone-context=+49>", "+4930111222"),
        ("Diversion: <sip:111@a>\nHistory-Info: <sip:222@a>;index=1, <sip:5@a>;index=1.1", "111"),
        ("Diversion: <sip:anonymous@a>\nHistory-Info: <sip:222@a>, <sip:5@a>", "222"),
        // The call is forwarded twice, and the last target is then resolved to its contact.
        (
            "History-Info: <sip:111@a>;index=1, <sip:222@a>;index=1.1;mp=1\n\
             History-Info: <sip:5@a>;index=1.1.1;mp=1.1, <sip:pbx@b>;index=1.1.1.1;rc=1.1.1",
            "222",
        ),
        // The user's own phone is tried first.
        (
            "History-Info: <sip:111@a>;index=1, <sip:phone@b?Reason=SIP%3Bcause%3D408>;index=1.1;rc=1, \
             <sip:5@a;cause=408>;index=1.2;mp=1",
            "111",
        ),
        ("History-Info: <sip:111@a>;index=1, <sip:5@a;cause=302>;index=1.1", "111"),
        ("History-Info: <sip:111@a?Reason=SIP;cause=302>;index=1", "111"),
    ] {
        assert_eq!(forwarding_party(headers), Some((number.to_owned(), false)), "{headers}");
    }
}

#[test]
fn forwarding_party_can_be_withheld_or_absent() {
    for headers in [
        "Diversion: <sip:111@a>;privacy=\"full\"",
        "History-Info: <sip:111@a?Privacy=history>;index=1, <sip:5@a>;index=1.1;mp=1",
        "History-Info: <sip:111@a>;index=1, <sip:5@a>;index=1.1;mp=1\nPrivacy: history",
    ] {
        assert_eq!(forwarding_party(headers), Some(("111".to_owned(), true)), "{headers}");
    }
    for headers in [
        "Subject: not forwarded",
        "Diversion: <<>;;=",
        "Diversion: <sip:a>",
        "History-Info: <sip:5@a>;index=1",
        "History-Info: <sip:5@a>;index=1, <sip:pbx@b>;index=1.1;rc=1",
    ] {
        assert_eq!(forwarding_party(headers), None, "{headers}");
    }
}

#[test]
fn asserted_identity_is_used_only_from_trusted_trunk() {
    let extra_headers = "P-Asserted-Identity: \"Real\" <sip:4999@192.0.2.77>, <tel:+494999>\n";
    let from = "\"Ann\" <sip:491234@192.0.2.77>";
    assert_eq!(
        received_caller_id(&mut new_harness(), extra_headers, from),
        ("491234".into(), "Ann".into(), false)
    );
    let mut trusted = new_harness();
    trusted.from = udp(TRUSTED);
    assert_eq!(
        received_caller_id(&mut trusted, extra_headers, from),
        ("4999".into(), "Real".into(), false)
    );
    let mut hidden = new_harness();
    hidden.from = udp(TRUSTED);
    let anonymous = "\"Anonymous\" <sip:anonymous@anonymous.invalid>";
    assert_eq!(
        received_caller_id(
            &mut hidden,
            &format!("{extra_headers}Privacy: critical;id\n"),
            anonymous
        )
        .0,
        "4999"
    );
    assert_eq!(
        received_caller_id(&mut new_harness(), extra_headers, anonymous),
        (String::new(), String::new(), true)
    );
    assert_eq!(
        received_caller_id(&mut new_harness(), "Privacy: id\n", from),
        ("491234".into(), "Ann".into(), true)
    );
}

#[test]
fn control_characters_are_removed_from_caller_id() {
    let from = "\"A\u{1b}[31m\u{202e}n\u{2066}\u{200b}n\u{0085}\" <sip:49%0d%0a1%1b2@192.0.2.77>";
    let (caller, name, _) = received_caller_id(&mut new_harness(), "", from);
    assert_eq!((caller.as_str(), name.as_str()), ("4912", "A[31mnn"));
}

#[test]
fn outgoing_identity_headers_follow_invite_params() {
    let plain = send_invite(invite_to("sip:bob@192.0.2.50:5070"));
    assert!(
        field(&plain, "From")
            .starts_with("\"Ann \\\"A\\\" \\\\ B\" <sip:491234@192.0.2.1:5060>;tag=")
    );
    for name in ["P-Asserted-Identity", "Privacy", "History-Info", "Diversion", "Replaces"] {
        assert_eq!(field(&plain, name), "", "{name}");
    }
    let hidden = send_invite(InviteParams {
        identity: CallerIdOptions { asserted: false, withheld: true },
        ..invite_to("sip:bob@192.0.2.50:5070")
    });
    assert!(!hidden.contains("491234") && !hidden.contains("Ann"), "{hidden}");
    assert!(
        field(&hidden, "From").starts_with("\"Anonymous\" <sip:anonymous@anonymous.invalid>;tag=")
    );
    assert_eq!(field(&hidden, "Privacy"), "id");
    let trunk = send_invite(InviteParams {
        identity: CallerIdOptions { asserted: true, withheld: true },
        domain: "trunk.example".into(),
        max_forwards: 20,
        history: vec!["5000".into(), "sip:bob@192.0.2.9".into(), "x\r\nEvil: 1".into()],
        diversion: true,
        replaces: "c1@h;to-tag=a;from-tag=b".into(),
        ..invite_to("sip:+4930123@192.0.2.50:5070")
    });
    assert!(trunk.starts_with("INVITE sip:+4930123@trunk.example SIP/2.0\r\n"));
    assert_eq!(field(&trunk, "To"), "<sip:+4930123@trunk.example>");
    assert_eq!(
        field(&trunk, "P-Asserted-Identity"),
        "\"Ann \\\"A\\\" \\\\ B\" <sip:491234@trunk.example>"
    );
    assert_eq!(field(&trunk, "Max-Forwards"), "20");
    assert_eq!(field(&trunk, "Replaces"), "c1@h;to-tag=a;from-tag=b");
    let of = |name: &str| {
        let start = format!("{name}: ");
        trunk
            .lines()
            .filter_map(|line| line.strip_prefix(&start))
            .map(str::to_owned)
            .collect::<Vec<_>>()
    };
    assert_eq!(
        of("History-Info"),
        [
            "<sip:5000@trunk.example>;index=1",
            "<sip:bob@192.0.2.9>;index=1.1",
            "<sip:+4930123@trunk.example>;index=1.1.1"
        ]
    );
    assert_eq!(
        of("Diversion"),
        [
            "<sip:bob@192.0.2.9>;reason=unknown;counter=1",
            "<sip:5000@trunk.example>;reason=unknown;counter=1"
        ]
    );
    assert!(!trunk.contains("Evil"));
    let injected = send_invite(InviteParams {
        domain: "a b\r\nEvil: 1".into(),
        replaces: "c1\r\nEvil: 1;to-tag=a;from-tag=b".into(),
        ..invite_to("sip:+4930123@192.0.2.50:5070")
    });
    assert!(
        injected.starts_with("INVITE sip:+4930123@192.0.2.50:5070 ") && !injected.contains("Evil"),
        "{injected}"
    );
}

#[test]
fn looped_invite_gets_482() {
    let mut harness = new_harness();
    harness.endpoint.invite(harness.now, LEG, invite_to("sip:5000@192.0.2.50:5070"));
    harness.drain();
    let invite = harness.expect_sent("INVITE ");
    let looped = invite.replacen(
        "Via: ",
        "Via: SIP/2.0/UDP 192.0.2.50:5070;branch=z9hG4bKproxy\r\nVia: ",
        1,
    );
    harness.receive_from(udp("192.0.2.50:5070"), &looped);
    harness.expect_sent("SIP/2.0 482");
    // An INVITE that has this gateway's From tag but not its Via branch is not treated as a loop.
    let via = field(&invite, "Via");
    harness.receive_from(
        udp("192.0.2.50:5070"),
        &invite.replace(&via, "SIP/2.0/UDP 192.0.2.50:5070;branch=z9hG4bKx"),
    );
    harness.expect_sent("SIP/2.0 100");
    harness.receive(&invite_with("", OFFER).replace("Max-Forwards: 70", "Max-Forwards: 0"));
    harness.expect_sent("SIP/2.0 483");
}
