//! Tests dispositions and break reasons, which are free text.

use super::*;

const LABELS: &str = r#"kind: Centre
name: main
breaks: [lunch, Team meeting]
dispositions: [" Wrong number ", Rückruf, "Sold, paid: yes"]
codes: { "*21": { disposition: Wrong number }, "*22": { not-ready: Team meeting } }
---
kind: Queue
name: sales
dispositions: [Продажа]
require_disposition: true
"#;

#[test]
fn labels_are_stored_and_printed_as_written() {
    let documents = check_text(&[], LABELS).expect("the labels are valid").upserts;
    let centre = documents.iter().find_map(|document| match &document.kind {
        Some(document::Kind::Centre(centre)) => Some(centre),
        _ => None,
    });
    let centre = centre.expect("the centre is stored");
    assert_eq!(centre.results, ["Wrong number", "Rückruf", "Sold, paid: yes"]);
    let printed = to_yaml(&documents);
    assert!(printed.contains("dispositions:\n- Продажа\n"), "{printed}");
    let again = check_text(&documents, &printed).expect("the printed documents are valid");
    assert!(again.upserts.is_empty(), "{printed}");
}

#[test]
fn label_is_one_short_line() {
    let longest = "я".repeat(64);
    let queue = |label: &str| format!("kind: Queue\nname: q\ndispositions: [\"{label}\"]\n");
    check_text(&[], &queue(&longest)).expect("the limit counts characters");
    for label in [" ", "two\\nlines", &format!("{longest}я")] {
        let error = check_text(&[], &queue(label)).expect_err(label);
        assert!(error.starts_with("centre.yaml:3: Queue q: dispositions[0]: "), "{error}");
        assert!(error.ends_with("(allowed: one line of 1 to 64 characters)"), "{error}");
    }
}

#[test]
fn labels_require_cluster_version_14() {
    let check = |text: &str| crate::check(&DocumentStore::default(), 13, &[file("a.yaml", text)]);
    check("{ kind: Centre, name: c, breaks: [lunch], dispositions: [wrong-number] }")
        .expect("names need no upgrade");
    for text in [
        "{ kind: Centre, name: c, breaks: [Team meeting] }",
        "{ kind: Centre, name: c, dispositions: [Rückruf] }",
        "{ kind: Centre, name: c, codes: { '*22': { not-ready: Team meeting } } }",
        "{ kind: Centre, name: c, require_disposition: true }",
        "{ kind: Queue, name: q, dispositions: [sold] }",
        "{ kind: Agent, name: visitor, test_caller: true }",
    ] {
        let errors = check(text).expect_err(text);
        assert_eq!(errors[0].message, "requires cluster version 14 (current: 13)", "{text}");
    }
}

#[test]
fn script_fields_are_checked() {
    let queue = |fields: &str| format!("{{ kind: Queue, name: q, script_fields: [{fields}] }}");
    let valid = queue("{ name: a, required: true }, { name: b, format: choice, choices: [x, y] }");
    let documents = check_text(&[], &valid).expect("the fields are valid").upserts;
    let again = check_text(&documents, &to_yaml(&documents)).expect("the printed queue is valid");
    assert!(again.upserts.is_empty());

    for (fields, path) in [
        ("{ name: a }, { name: a }", "script_fields[1]"),
        ("{ label: Order }", "script_fields[0]"),
        ("{ name: a, format: date }", "script_fields[0].format"),
        ("{ name: a, format: choice }", "script_fields[0].choices"),
        ("{ name: a, choices: [x] }", "script_fields[0].choices"),
    ] {
        let error = check_text(&[], &queue(fields)).expect_err(fields);
        assert!(error.contains(path), "{fields}: {error}");
    }

    let errors = crate::check(&DocumentStore::default(), 14, &[file("a.yaml", &valid)]);
    let errors = errors.expect_err("the cluster version is too old");
    assert_eq!(errors[0].message, "requires cluster version 15 (current: 14)");
}
