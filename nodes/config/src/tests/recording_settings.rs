//! Tests the call recording policies and the `recording` action of IVR flows.

use proto::v1::{RecordingDefaults, document::Kind};

use super::{assert_rejected, check_text, file};

const CONSENT_FLOW: &str = "kind: Flow\nname: f\nsteps:\n- say: welcome\n\
    - { ask: welcome, keys: { 1: { recording: start } }, otherwise: { recording: refuse } }\n\
    - hang-up\n";

fn parse(text: &str) -> Kind {
    let plan = check_text(&[], text).unwrap_or_else(|errors| panic!("{text}: {errors}"));
    plan.upserts[0].kind.clone().expect("the document has a kind")
}

#[test]
fn centre_takes_one_policy_or_one_per_direction() {
    for (value, expected) in
        [("always", ["always"; 3]), ("{ inbound: 25 %, internal: never }", ["25%", "", "never"])]
    {
        let Kind::Centre(centre) = parse(&format!("kind: Centre\nname: c\nrecording: {value}\n"))
        else {
            panic!("expected a Centre")
        };
        let [inbound, outbound, internal] = expected.map(str::to_owned);
        assert_eq!(centre.recording, Some(RecordingDefaults { inbound, outbound, internal }));
    }
}

#[test]
fn invalid_policy_is_rejected_with_the_allowed_values() {
    for value in ["true", "25", "0%", "101%", "2.5%", "-1%"] {
        assert_rejected(
            &[],
            &format!("kind: Queue\nname: q\nrecording: {value}\n"),
            &format!(
                "centre.yaml:3: Queue q: recording: \"{value}\" is not a recording policy \
                 (allowed: always, never, on-demand, or a percentage from 1% to 100%)"
            ),
        );
    }
}

#[test]
fn only_an_explicit_recording_code_conflicts_with_transfer_codes() {
    parse("kind: Centre\nname: c\nblind_code: \"*3\"\n");
    let errors = check_text(&[], "kind: Centre\nname: c\nrecording_code: \"*81\"\n");
    let errors = errors.expect_err("the codes conflict");
    assert!(errors.contains("recording_code: *81 conflicts with blind_code *8"), "{errors}");
}

#[test]
fn recording_action_is_no_way_out_of_a_flow() {
    let flow = "kind: Flow\nname: f\nsteps: [{ label: top, recording: start }, { jump: top }]\n";
    let errors = check_text(&[], flow).expect_err("the flow is an endless loop");
    assert!(errors.contains("the flow loops forever"), "{errors}");
}

#[test]
fn documents_that_can_cause_recording_are_recognised() {
    for (text, field) in [
        ("kind: Queue\nname: q\n", None),
        ("kind: Queue\nname: q\nrecording: never\n", None),
        ("kind: Queue\nname: q\nrecording: always\n", Some("recording")),
        ("kind: Agent\nname: a\nrecording: on-demand\n", Some("recording")),
        ("kind: Centre\nname: c\nrecording: { internal: never }\n", None),
        ("kind: Centre\nname: c\nrecording: { inbound: never, outbound: 5% }\n", Some("recording")),
        ("kind: Flow\nname: f\nsteps: [{ recording: refuse }]\n", None),
        (CONSENT_FLOW, Some("steps[1]")),
    ] {
        assert_eq!(parse(text).field_that_records().as_deref(), field, "{text}");
    }
}

#[test]
fn recording_requires_cluster_version_14() {
    for text in [
        "kind: Queue\nname: q\nrecording: always\n",
        "kind: Centre\nname: c\nrecording: never\n",
        CONSENT_FLOW,
    ] {
        let errors = crate::check(&crate::DocumentStore::default(), 13, &[file("a.yaml", text)]);
        let errors = errors.expect_err("cluster version 13 rejects the document");
        assert!(errors[0].message.starts_with("requires cluster version 14"), "{errors:?}");
    }
}
