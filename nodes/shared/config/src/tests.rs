use std::collections::BTreeSet;

use api_types::v1::{AnswerMode, Document, DocumentChange, StartState, document};

use super::{values::address_syntax, *};

mod business_units;
mod caller_ids_and_transfers;
mod campaign_regulations;
mod campaign_validation;
mod channel_validation;
mod cross_document_errors;
mod dispositions;
mod document_deletion;
mod document_store_indexes;
mod field_diffs;
mod flow_expressions;
mod indexed_checks;
mod ivr_flow_validation;
mod login_names;
mod mobile_forwarding;
mod number_record_checks;
mod outside_services;
mod quality_validation;
mod realistic_config;
mod recording_retention;
mod recording_settings;
mod reference_docs;
mod renamed_yaml_keys;
mod report_validation;
mod single_document_errors;
mod slot_validation;
mod sms_validation;
mod speech_validation;
mod tenant_isolation;
mod tenant_lookups;
mod time_zones;
mod trunk_validation;
mod webhook_validation;
mod yaml_round_trip;

const EXAMPLE: &str = r#"kind: Number
name: "5000"
route: { queue: support }
---
kind: Queue
name: support
strategy: longest-idle
answer: on-entry        # 200 and music at once
ring_seconds: 15
wrap_up_seconds: 0
---
kind: Agent
name: agent0001
contact: sip:agent0001@127.0.0.1:15080    # static
queues: [{ name: support }]
start: ready
---
kind: Trunk
name: carrier
addresses: [192.0.2.0/24, 2001:db8::1]
"#;

fn file(name: &str, text: &str) -> SourceFile {
    SourceFile { name: name.to_owned(), text: text.to_owned() }
}

/// Validates YAML files against the already stored documents `current`, with the features of every
/// cluster version enabled.
fn check(
    current: &[Document],
    files: &[SourceFile],
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    super::check(&current.iter().cloned().collect(), u32::MAX, files)
}

fn check_text(current: &[Document], text: &str) -> Result<ConfigChangePlan, String> {
    check(current, &[file("centre.yaml", text)])
        .map_err(|errors| errors.iter().map(format_error).collect::<Vec<_>>().join("\n"))
}

fn example_documents() -> Vec<Document> {
    check_text(&[], EXAMPLE).expect("the example is valid").upserts
}

#[track_caller]
fn assert_rejected(current: &[Document], text: &str, expected: &str) {
    match check_text(current, text) {
        Ok(plan) => panic!("the invalid configuration was accepted: {plan:?}"),
        Err(errors) => assert_eq!(errors, expected.trim_matches('\n')),
    }
}

#[test]
fn every_user_kind_has_a_parser() {
    for kind in DocumentKind::user_kinds() {
        // A kind without a parser would give neither a document nor an error.
        let parsed = parse(&[file("a.yaml", &format!("kind: {}\nname: \"100\"", kind.name))]);
        assert_ne!(parsed, Ok(Vec::new()), "add {} to `parse_kind`", kind.name);
    }
}

#[test]
fn example_is_parsed_with_its_defaults() {
    let documents = example_documents();
    let Some(document::Kind::Number(number)) = &documents[0].kind else { panic!("{documents:?}") };
    assert_eq!((number.name.as_str(), number.queue.as_str()), ("5000", "support"));
    let Some(document::Kind::Queue(queue)) = &documents[1].kind else { panic!("{documents:?}") };
    assert_eq!(queue.answer(), AnswerMode::OnEntry);
    assert_eq!(
        (queue.ring_seconds, queue.wrap_up_seconds, queue.waiting_max, queue.wait_seconds_max),
        (15, 0, 0, 0)
    );
    assert_eq!(
        (queue.busy_delay_seconds, queue.unreachable_delay_seconds, queue.music.as_str()),
        (5, 30, "music")
    );
    let Some(document::Kind::Agent(agent)) = &documents[2].kind else { panic!("{documents:?}") };
    assert_eq!(agent.contact, "sip:agent0001@127.0.0.1:15080");
    assert_eq!(agent.start(), StartState::Ready);
    assert_eq!(agent.queues[0].queue, "support");
    let Some(document::Kind::Trunk(trunk)) = &documents[3].kind else { panic!("{documents:?}") };
    assert_eq!(trunk.addresses, ["192.0.2.0/24", "2001:db8::1"]);
}

#[test]
fn error_names_file_line_field_and_allowed_values() {
    let text = "# our centre\nkind: Queue\nname: support\n\nstrategy: fastest\n";
    assert_rejected(
        &[],
        text,
        r#"centre.yaml:5: Queue support: strategy: unknown value "fastest" (allowed: longest-idle, round-robin, linear, fewest-calls, least-talk, least-occupied, most-skilled, random, weighted-random, ring-all, progressive, external)"#,
    );
}

#[test]
fn all_errors_are_reported_together() {
    let text = r#"kind: Queue
name: support
strategy: fastest
ring_seconds: 900
wrap_up_seconds: soon
colour: red
---
kind: Agent
name: anna b
contact: tel:123
queues: [{ name: support }, { name: sales }, { name: support }, {}]
start: asleep
---
kind: Number
name: "5000"
---
kind: Menu
name: menu
---
name: nobody
---
just text
---
kind: Trunk
name: carrier
addresses: [10.0.0.1/8, nowhere, 10.0.0.0/33]
"#;
    // Collect the names of a queue's simple fields. The expected "unknown field" error below lists
    // them among the allowed fields.
    let scalar_fields = api_types::Fields::fields(&api_types::v1::Queue::default())
        .iter()
        .filter(|field| field.form != api_types::Form::Custom && field.group == 0);
    let scalar_fields: Vec<_> = scalar_fields.map(|field| field.name).collect();
    let kinds: Vec<_> = DocumentKind::user_kinds().map(|kind| kind.name).collect();
    assert!(scalar_fields.len() > 20 && kinds.len() > 9, "{scalar_fields:?} {kinds:?}");
    assert_rejected(
        &[],
        text,
        &r#"
centre.yaml:3: Queue support: strategy: unknown value "fastest" (allowed: longest-idle, round-robin, linear, fewest-calls, least-talk, least-occupied, most-skilled, random, weighted-random, ring-all, progressive, external)
centre.yaml:4: Queue support: ring_seconds: "900" is out of range (allowed: 1 to 300)
centre.yaml:5: Queue support: wrap_up_seconds: "soon" is not a whole number (allowed: 0 to 86400)
centre.yaml:6: Queue support: colour: unknown field (allowed: kind, name, title, tenant, unit, PLAIN, window, steps, chooser, tiers, skills, mail_to, script, screen_pop, script_fields, disposition_examples, sticky, callback, overflow, join, leave, closed, keys, announcements, alerts)
centre.yaml:9: Agent: name: "anna b" is not a valid name (allowed: 1 to 64 letters, digits and . _ - +)
centre.yaml:10: Agent: contact: "tel:123" is not a SIP URI: the address must start with sip: (allowed: sip:USER@IP or sip:USER@IP:PORT, optionally with ;transport=udp or ;transport=tcp)
centre.yaml:11: Agent: queues[2].name: "support" is listed twice (allowed: each queue once)
centre.yaml:11: Agent: queues[3].name: required field is missing (allowed: the name of a queue)
centre.yaml:12: Agent: start: unknown value "asleep" (allowed: ready, not-ready, logged-out)
centre.yaml:14: Number 5000: route: required field is missing (allowed: { queue: NAME })
centre.yaml:17: kind: unknown kind "Menu" (allowed: KINDS)
centre.yaml:20: kind: required field is missing (allowed: KINDS)
centre.yaml:22: expected a mapping, found a single value
centre.yaml:26: Trunk carrier: addresses[0]: "10.0.0.1/8" is not a valid CIDR block because host bits are set; use 10.0.0.0/8 (allowed: an IP address or a CIDR block, such as 192.0.2.7, 192.0.2.0/24 or 2001:db8::/32)
centre.yaml:26: Trunk carrier: addresses[1]: "nowhere" is not an IP address (allowed: an IP address or a CIDR block, such as 192.0.2.7, 192.0.2.0/24 or 2001:db8::/32)
centre.yaml:26: Trunk carrier: addresses[2]: "10.0.0.0/33" has a prefix length that is not between 0 and 32 (allowed: an IP address or a CIDR block, such as 192.0.2.7, 192.0.2.0/24 or 2001:db8::/32)
"#
        .replace("KINDS", &kinds.join(", "))
        .replace("PLAIN", &scalar_fields.join(", ")),
    );
}

#[test]
fn text_and_list_settings_are_checked_against_their_options() {
    let text = format!(
        "kind: Queue\nname: q\nmail_to: [a@example.com, a@example.com, b]\nscript: {}\n\
         screen_pop: ftp://example.com\n---\nkind: Centre\nname: c\nemergency: [{}]\n",
        "x".repeat(10_001),
        ["112"; 65].join(", "),
    );
    assert_rejected(
        &[],
        &text,
        r#"
centre.yaml:3: Queue q: mail_to[1]: "a@example.com" is listed twice (allowed: each address once)
centre.yaml:3: Queue q: mail_to[2]: "b" is not a valid email address (allowed: an email address, such as support@example.com)
centre.yaml:4: Queue q: script: the script is too long (allowed: up to 10000 characters)
centre.yaml:5: Queue q: screen_pop: "ftp://example.com" is not an HTTP or HTTPS URL (allowed: a URL such as https://crm.example.net/customers?phone={caller})
centre.yaml:9: Centre c: emergency: the list or mapping has too many entries: 65 (allowed: up to 64)
"#,
    );
}

#[test]
fn dangling_reference_is_reported_with_other_errors() {
    let text = "kind: Queue\nname: support\nring_seconds: 0\n---\nkind: Number\nname: 5000\nroute:\n  queue: suport\n\
                ---\nkind: Agent\nname: a1\nqueues:\n  - name: support\n  - name: sales\n";
    assert_rejected(
        &[],
        text,
        r#"
centre.yaml:3: Queue support: ring_seconds: "0" is out of range (allowed: 1 to 300)
centre.yaml:8: Number 5000: route.queue: queue "suport" does not exist (allowed: support)
centre.yaml:14: Agent a1: queues[1].name: queue "sales" does not exist (allowed: support)
"#,
    );
}

#[test]
fn reference_may_point_to_a_stored_document() {
    let plan =
        check_text(&example_documents(), "kind: Number\nname: 5001\nroute: { queue: support }\n")
            .expect("the configuration is valid");
    assert_eq!(plan.upserts.len(), 1);
    assert_eq!(plan.changes[0].action, "created");
}

#[test]
fn duplicate_document_is_rejected_with_both_locations() {
    let one = file("one.yaml", "kind: Queue\nname: support\n");
    let two = file("two.yaml", "\nkind: Queue\nname: support\nmusic: waltz\n");
    let errors = check(&[], &[one, two]).expect_err("a duplicate document is rejected");
    assert_eq!(
        errors.iter().map(format_error).collect::<Vec<_>>(),
        [
            "two.yaml:3: Queue support: name: Queue support is already defined at one.yaml:1 (allowed: each document once)"
        ]
    );
}

#[test]
fn duplicate_field_is_rejected() {
    assert_rejected(
        &[],
        "kind: Queue\nname: support\nring_seconds: 10\nring_seconds: 20\n",
        "centre.yaml:4: Queue support: ring_seconds: duplicate key (allowed: each key once)",
    );
}

#[test]
fn a_syntax_error_hides_only_the_rest_of_its_document() {
    let text =
        "kind: Queue\nname: support\nmusic: [waltz\n---\nkind: Queue\nname: sales\nanswer: never\n";
    let errors = check_text(&[], text).expect_err("malformed YAML is rejected");
    let errors: Vec<_> = errors.lines().collect();
    assert_eq!(errors.len(), 2, "{errors:?}");
    assert!(errors[0].starts_with("centre.yaml:3: not valid YAML: "), "{errors:?}");
    assert_eq!(
        errors[1],
        r#"centre.yaml:7: Queue sales: answer: unknown value "never" (allowed: on-entry, on-agent, early-music)"#
    );
}

#[test]
fn unchanged_documents_are_not_written() {
    let current = example_documents();
    let text = EXAMPLE.replace("ring_seconds: 15", "ring_seconds: 20");
    let plan = check_text(&current, &text).expect("the configuration is valid");
    let summary: Vec<_> =
        plan.changes.iter().map(|c| format!("{} {} {}", c.kind, c.name, c.action)).collect();
    assert_eq!(
        summary,
        [
            "Number 5000 unchanged",
            "Queue support changed",
            "Agent agent0001 unchanged",
            "Trunk carrier unchanged"
        ]
    );
    assert_eq!(plan.upserts.len(), 1);
}

#[test]
fn printed_yaml_applies_without_changes() {
    let text = format!(
        "{EXAMPLE}---\nkind: Agent\nname: \"007\"\npassword: \"s3cret: #1\"\nwrap_up_seconds: 9\n"
    );
    let current = check_text(&[], &text).expect("the configuration is valid").upserts;
    let yaml = to_yaml(&current);
    assert!(!yaml.contains("s3cret"), "{yaml}");
    let plan = check_text(&current, &yaml).expect("the printed YAML is valid");
    assert_eq!(plan.upserts, []);
    assert_eq!(plan.changes.len(), 5);
    assert_eq!(check_text(&[], &yaml).expect("the configuration is valid").upserts, current);
}

#[test]
fn password_is_stored_only_as_two_digests() {
    // The expected digests come from `printf anna:cordboard:secret | md5sum` and `sha256sum`.
    let plan = check_text(&[], "kind: Agent\nname: anna\npassword: secret\n")
        .expect("the configuration is valid");
    let Some(document::Kind::Agent(agent)) = &plan.upserts[0].kind else { panic!("{plan:?}") };
    assert_eq!(address_syntax::to_hex(&agent.ha1_md5), "d2f8edf412ce69ff85d1c864af0d27c1");
    assert_eq!(
        address_syntax::to_hex(&agent.ha1_sha256),
        "083b94a04fcb2656fcab2bfa6a4628db8a521e641276e2a4539ddaf48bc2f871"
    );
    assert!(!format!("{:?}", plan.upserts).contains("secret"));
}

#[test]
fn no_error_repeats_a_password() {
    let text = "kind: Agent\nname: anna\npassword: [hunter2]\nha1_md5: hunter2\n---\nkind: Agent\nname: ben\n\
                password: hunter2\nha1_md5: 00112233445566778899aabbccddeeff\n";
    let errors = check_text(&[], text).expect_err("the invalid configuration is rejected");
    assert_eq!(
        errors,
        "centre.yaml:3: Agent anna: password: expected a single value, found a list\n\
         centre.yaml:4: Agent anna: ha1_md5: the value is not a valid password digest (allowed: 32 hex digits)\n\
         centre.yaml:8: Agent ben: password: password cannot be combined with ha1_md5 or ha1_sha256 (allowed: one or the other; remove the digests to set a new password)"
    );
}

#[test]
fn contacts_are_sip_uris_with_an_address() {
    for good in [
        "sip:a@127.0.0.1:15080",
        "sip:a@[2001:db8::1]:5060;transport=tcp",
        "sip:192.0.2.1",
        "sip:a%20b@192.0.2.1",
        "SIP:a@192.0.2.1;transport=UDP;lr",
    ] {
        assert_eq!(address_syntax::check_contact(good), Ok(()), "{good}");
    }
    for bad in [
        "",
        "a@b",
        "sip:",
        "sip:@host",
        "sip:a@",
        "sip:a@host:0",
        "sip:a@host:65536",
        "sip:a@host:+1",
        "sip:a@host:",
        "sip:a@300.1.1.1",
        "sip:a@phones.example",
        "sip:a@[::1",
        "sip:a@[::x]",
        "sip:a@[::1]5060",
        "sip:a@h?x=y",
        "sip:a@h;",
        "sips:a@h",
        "sip:a b@h",
        "sip:a@h\r\nVia: x",
        "sip:a@h;transport=tls",
        "<sip:a@h>",
        "sip:a%2@h",
        "sip:a:pw@h",
        "sip:a@-h",
    ] {
        assert!(address_syntax::check_contact(bad).is_err(), "{bad}");
    }
}

#[test]
fn trunk_network_must_not_have_host_bits() {
    for good in ["0.0.0.0/0", "192.0.2.1", "192.0.2.1/32", "::/0", "2001:db8::/32", "::1/128"] {
        assert_eq!(address_syntax::check_network(good).as_deref(), Ok(good));
    }
    for bad in [
        "",
        "/",
        "1.2.3.4/",
        "1.2.3.4/33",
        "1.2.3.4/+8",
        "1.2.3.0/8",
        "2001:db8::1/32",
        "::/129",
        "1.2.3",
    ] {
        assert!(address_syntax::check_network(bad).is_err(), "{bad}");
    }
}

#[test]
fn anchors_aliases_and_tags_are_refused() {
    let text = "kind: Queue\nname: &n support\nmusic: *n\nanswer: !x on-entry\n";
    assert_rejected(
        &[],
        text,
        r#"
centre.yaml:2: YAML anchors (&name) are not supported (allowed: a plain value)
centre.yaml:3: YAML aliases (*name) are not supported (allowed: the value written out in full)
centre.yaml:4: YAML tags (!name) are not supported (allowed: a plain value)
"#,
    );
}

#[test]
fn an_empty_file_changes_nothing() {
    for text in ["", "# only words\n", "---\n---\n", "\u{feff}"] {
        assert_eq!(
            check_text(&example_documents(), text),
            Ok(ConfigChangePlan::default()),
            "{text:?}"
        );
    }
}

#[test]
fn field_without_a_value_is_rejected() {
    assert_rejected(
        &[],
        "kind: Queue\nname: support\nmusic:\nanswer: ~\n",
        r#"
centre.yaml:3: Queue support: music: the field has no value (allowed: a value; omit the field to use its default)
centre.yaml:4: Queue support: answer: the field has no value (allowed: a value; omit the field to use its default)
"#,
    );
}

#[test]
fn names_that_resemble_yaml_literals_stay_text() {
    for name in [
        "null", "true", "1e5", "0x10", "1.5", "-", "--", "---", "+1", ".", "...", "007", "no",
        "12_3", ".inf",
    ] {
        let text = format!(
            "kind: Queue\nname: \"{name}\"\nmusic: \"{name}\"\n---\nkind: Number\nname: \"{name}\"\nroute: {{ queue: \"{name}\" }}\n"
        );
        let current = check_text(&[], &text).expect("the configuration is valid").upserts;
        let yaml = to_yaml(&current);
        assert_eq!(
            check_text(&[], &yaml).expect("the configuration is valid").upserts,
            current,
            "{yaml}"
        );
        // Parse the printed YAML with a third-party parser, to check that names such as `007` or
        // `null` are still read as strings.
        let read: Vec<std::collections::BTreeMap<String, InferredYamlType>> =
            serde_saphyr::from_multiple(&yaml).expect("the configuration is valid");
        assert!(matches!(&read[0]["name"], InferredYamlType::Text(text) if text == name), "{yaml}");
    }
}

/// A YAML value as a third-party parser reads it. The variant shows whether it was taken as a
/// number, a boolean, a string or a mapping.
#[derive(serde::Deserialize)]
#[serde(untagged)]
#[expect(dead_code, reason = "only the variant matters")]
enum InferredYamlType {
    Figure(f64),
    Truth(bool),
    Text(String),
    Fields(std::collections::BTreeMap<String, String>),
}

#[test]
fn random_input_never_panics() {
    let mut rng = fastrand::Rng::with_seed(2);
    let fragments = [
        "kind: Queue\n",
        "name: q\n",
        "---\n",
        "...\n",
        "- ",
        "[",
        "]",
        "{",
        "}",
        ": ",
        "? ",
        "&a ",
        "*a",
        "!x ",
        "|\n",
        ">",
        "\"",
        "'",
        "#",
        "\n",
        "  ",
        "\t",
        "\u{0}",
        "\u{feff}",
        "é",
        "<<: ",
        "%YAML 1.2\n",
        "password: ",
        "queues: ",
        "addresses: ",
        "hosts: ",
        "- { host: h }\n",
        "login: ",
        "route: ",
        "kind: Agent\n",
        "kind: Trunk\n",
        "kind: Number\n",
        "1",
        "-1",
        "~",
        ",",
    ];
    for _ in 0..20_000 {
        let text: String =
            (0..rng.usize(0..30)).map(|_| fragments[rng.usize(0..fragments.len())]).collect();
        if let Ok(plan) = check(&[], &[file("f", &text)]) {
            let yaml = to_yaml(&plan.upserts);
            assert_eq!(
                check_text(&[], &yaml).expect("the printed YAML is valid").upserts,
                plan.upserts,
                "{text}"
            );
        }
    }
}
