//! Tests sorting, filtering and output formats of lists, and the stability of their JSON fields.

use std::collections::BTreeSet;

use serde_json::Value;

use super::{FakeNode, start_cluster, start_cluster_with, stderr, stdout};

/// The exact JSON field names of each list, which scripts depend on. New fields must be added here.
const STABLE_JSON_FIELDS: [(&str, &str); 9] = [
    (
        "node list",
        "id grpc up leads replicas version uptime_ms place zone disk_stalled_ms clock_error_ms slow",
    ),
    ("shard list", "id role leader replicas term committed applied config_version"),
    ("gateway list", "id sip up legs since_ms calls draining overloaded spool_bytes calls_kept"),
    (
        "queue list",
        "tenant name title strategy calls_waiting calls_ringing calls_reserved calls_in_line calls_talking agents_ready \
         agents_logged_in agents_total longest_wait_ms calls_offered calls_answered calls_abandoned open callbacks \
         estimate now closed_until_ms channel",
    ),
    (
        "agent list",
        "tenant name title state reason in_state_ms call queues contacts calls_answered skills state_ms capacity calls",
    ),
    (
        "call list",
        "tenant call state number caller caller_normal queue agent age_ms waited_ms gateway outcome",
    ),
    (
        "call list --refused",
        "number source trunk reason sip_status times first_ms last_ms gateway tenant cause has_cdr",
    ),
    ("get", "kind name route"),
    ("explain queue", "field value default since_rules meaning"),
];

#[test]
fn json_field_names_are_stable() {
    let cluster = start_cluster();
    for (command, expected) in STABLE_JSON_FIELDS {
        let json = cluster.json(command);
        let names: BTreeSet<&str> = json[0]
            .as_object()
            .expect("the first list item is a JSON object")
            .keys()
            .map(String::as_str)
            .collect();
        let expected: BTreeSet<&str> = expected.split(' ').collect();
        assert_eq!(names, expected, "{command}");
    }
}

#[test]
fn tables_fit_100_columns_and_wide_adds_columns() {
    let cluster = start_cluster_with(FakeNode { has_second_tenant: true, ..FakeNode::default() });
    let commands = [
        "queue list",
        "agent list",
        "call list",
        "gateway list",
        "node list",
        "shard list",
        "stats queue",
    ];
    for command in commands.into_iter().chain([
        "stats agent",
        "stats number",
        "call list --refused",
        "queue show support",
    ]) {
        let table = cluster.text(command);
        let widest = table.lines().map(|line| line.chars().count()).max().unwrap_or_default();
        assert!(widest <= 100, "the output of {command} is {widest} columns wide:\n{table}");
        let wide = cluster.text(&format!("{command} -o wide"));
        let header_count =
            |text: &str| text.lines().next().unwrap_or_default().split_whitespace().count();
        assert!(header_count(&wide) >= header_count(&table), "{command}:\n{wide}");
    }
    assert!(cluster.text("queue list -o wide").contains("longest-idle"));
}

#[test]
fn lists_are_sorted_by_a_column_or_a_field() {
    let cluster = start_cluster();
    let names = |command: &str| cluster.text(&format!("{command} -o name"));
    assert_eq!(names("node list --sort-by id"), "n1\nn2\nn3\n");
    assert_eq!(names("node list --sort-by -id"), "n3\nn2\nn1\n");
    // This sorts by a JSON field name in descending order. Node n3 reports no uptime, so it comes
    // last.
    assert_eq!(names("node list --sort-by=-uptime_ms"), "n1\nn2\nn3\n");
    assert_eq!(cluster.json("agent list --sort-by=-name")[0]["name"], "ben");
    assert_eq!(cluster.json("stats queue --sort-by offered")["rows"][0]["name"], "sales");
    let output = cluster.run("queue list --sort-by wating");
    assert_eq!(output.status.code(), Some(2));
    assert!(stderr(&output).contains("did you mean waiting?"), "{}", stderr(&output));
}

#[test]
fn report_list_has_the_options_of_other_lists() {
    let cluster = start_cluster();
    let csv = cluster.text("report list --sort-by to -o csv");
    let rows: Vec<&str> = csv.lines().collect();
    assert!(rows.len() == 4 && rows[1].contains("daily,gone@example.com,"), "{csv}");
    // With nothing to connect to, a command that accepts --watch fails as unreachable.
    for command in ["report list", "prompt list", "flow show front"] {
        let mut cordctl = super::cordctl();
        cordctl.args(command.split(' ')).args(["--watch", "--endpoint", &super::unused_endpoint()]);
        let output = cordctl.output().expect("cordctl runs");
        assert_eq!(output.status.code(), Some(3), "{command}: {}", stderr(&output));
    }
}

#[test]
fn filters_select_matching_rows() {
    let cluster = start_cluster_with(FakeNode { has_second_tenant: true, ..FakeNode::default() });
    let count = |command: &str| cluster.json(command).as_array().map(Vec::len);
    for (command, expected) in [
        ("queue list --waiting --open", 2),
        ("queue list --unstaffed", 0),
        ("queue list --closed", 0),
        ("agent list --state ready", 2),
        ("agent list --state READY,talking --skill english", 2),
        ("agent list --state logged-out", 0),
        ("call list --state talking", 1),
        ("call list --state talking,waiting --number 5000 --gateway g1", 2),
        ("call list --caller mallory --limit 1", 1),
        ("call list --waited 4s", 2),
        ("call list --waited 5s", 0),
        ("gateway list --state up", 2),
        ("gateway list --state draining", 0),
    ] {
        assert_eq!(count(command), Some(expected), "{command}");
    }
    let output = cluster.run("agent list --state redy");
    assert_eq!(output.status.code(), Some(2));
    assert!(stderr(&output).contains("'ready'"), "{}", stderr(&output));
}

#[test]
fn csv_has_every_column_and_no_formulas() {
    let cluster = start_cluster();
    let csv = cluster.text("call list -o csv");
    let mut lines = csv.split("\r\n");
    assert_eq!(
        lines.next(),
        Some("TENANT,CALL,STATE,NUMBER,CALLER,QUEUE,AGENT,AGE (s),WAITED (s),GATEWAY,OUTCOME")
    );
    assert_eq!(
        lines.next(),
        Some("main,00000000deadbeef,waiting,5000,[2Jmallory,support,,5.0,4.0,g1,")
    );
    let queues = cluster.text("queue list -o csv");
    assert!(
        queues.contains("ESTIMATE (s),SL (%),") && queues.contains(",65.0,65.0 to 130.0,75.0,"),
        "{queues}"
    );
    assert!(!stdout(&cluster.run("explain queue -o csv")).contains(",="));
}

#[test]
fn unsupported_output_options_are_rejected_before_any_change() {
    let cluster = start_cluster();
    for line in [
        "agent ready anna -o csv",
        "agent ready anna --watch",
        "agent ready anna --sort-by name",
        "status -o name",
        "records --watch",
        "context list --watch",
    ] {
        let output = cluster.run(line);
        assert_eq!((output.status.code(), stdout(&output).as_str()), (Some(2), ""), "{line}");
    }
    assert!(cluster.received.blocking_lock().changes.is_empty());
}

#[test]
fn a_field_is_explained_without_a_cluster() {
    let explain =
        |what: &str| super::cordctl().args(["explain", what]).output().expect("cordctl runs");
    let field = stdout(&explain("queue.ring_seconds"));
    for expected in ["1 to 300", "15", "How long an agent's phone rings"] {
        assert!(field.contains(expected), "{expected} is not in\n{field}");
    }
    let kind = stdout(&explain("Queues"));
    assert!(kind.contains("queue.ring_seconds  1 to 300; default 15\n"), "{kind}");
    assert!(stdout(&explain("queue.sticky")).contains("queue.sticky.wait_seconds"));
    let misspelled = explain("queue.ring_secs");
    assert_eq!(misspelled.status.code(), Some(2));
    assert!(
        stderr(&misspelled).contains("did you mean queue.ring_seconds?"),
        "{}",
        stderr(&misspelled)
    );
    let json: Value =
        serde_json::from_str(&start_cluster().text("explain queue.ring_seconds -o json"))
            .expect("the text is valid JSON");
    assert_eq!((&json["default"], &json["value"]), (&"15".into(), &"1 to 300".into()));
}
