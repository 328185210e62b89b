//! Generates `docs/reference/metrics.md` from the metric descriptions, and checks that the page is up to
//! date. `UPDATE_GOLDEN=1 cargo test -p cordboard metrics_page` rewrites the page.

use std::{
    collections::{BTreeMap, BTreeSet},
    fmt::Write as _,
    fs,
    path::Path,
};

const PAGE: &str = "../../../docs/reference/metrics.md";

const INTRODUCTION: &str = "\
# Metrics reference

This page is generated: run `UPDATE_GOLDEN=1 cargo test -p cordboard metrics_page` to update it.

Each process serves Prometheus metrics in the OpenMetrics format at `/metrics` on its `--http` address.
See [monitoring](../guides/sres/monitoring.md) for scraping and dashboards, [alerts](../alerts.md) for the alert rules, and
[limits](limits.md) for the limits that the metrics refer to.
";

/// Metric labels whose values `docs/reference/metrics.md` does not list, because they differ between
/// deployments.
const OPEN_LABELS: [&str; 11] = [
    "id",
    "name",
    "version",
    "shard",
    "tenant",
    "tenant_name",
    "queue",
    "trunk",
    "certificate",
    "operation",
    "code",
];

/// The type, description and labels of one metric.
#[derive(Debug, Default)]
struct MetricDescription<'a> {
    kind: &'a str,
    help: &'a str,
    labels: BTreeMap<&'a str, BTreeSet<&'a str>>,
}

/// Parses OpenMetrics text into metrics by family name.
fn parse(text: &str) -> BTreeMap<&str, MetricDescription<'_>> {
    let mut metrics: BTreeMap<&str, MetricDescription<'_>> = BTreeMap::new();
    let mut family = "";
    for line in text.lines() {
        if let Some((name, help)) =
            line.strip_prefix("# HELP ").and_then(|rest| rest.split_once(' '))
        {
            assert!(
                !help.contains(['"', '\\']),
                "the description of {name} needs escaping: {help}"
            );
            assert!(
                metrics
                    .insert(name, MetricDescription { help, ..MetricDescription::default() })
                    .is_none(),
                "{name} is registered twice"
            );
            family = name;
            continue;
        }
        let metric = metrics.get_mut(family).expect("every metric starts with a HELP line");
        if let Some((_, kind)) = line.strip_prefix("# TYPE ").and_then(|rest| rest.split_once(' '))
        {
            metric.kind = kind;
        } else if let Some((labels, _)) =
            line.split_once('{').and_then(|(_, rest)| rest.split_once('}'))
        {
            let labels = labels.split(',').filter_map(|label| label.split_once('='));
            // Skip the `le` label, which only holds the upper bound of a histogram bucket.
            for (name, value) in labels.filter(|(name, _)| *name != "le") {
                metric.labels.entry(name).or_default().insert(value.trim_matches('"'));
            }
        }
    }
    metrics
}

fn label(name: &str, values: &BTreeSet<&str>) -> String {
    if OPEN_LABELS.contains(&name) {
        return format!("`{name}`");
    }
    let values: Vec<String> = values.iter().map(|value| format!("`{value}`")).collect();
    format!("`{name}` ({})", values.join(", "))
}

/// Renders a Markdown table of the metrics in the OpenMetrics `text` whose names start with
/// `prefix`.
fn table(text: &str, prefix: &str) -> String {
    let mut table = "| Metric | Type | Labels | Description |\n|---|---|---|---|\n".to_owned();
    for (name, metric) in parse(text).iter().filter(|(name, _)| name.starts_with(prefix)) {
        let suffix = if metric.kind == "counter" { "_total" } else { "" };
        let labels: Vec<String> =
            metric.labels.iter().map(|(name, values)| label(name, values)).collect();
        let (kind, labels, help) =
            (metric.kind, labels.join(", "), metric.help.replace('|', "\\|"));
        let _ = writeln!(table, "| `{name}{suffix}` | {kind} | {labels} | {help} |");
    }
    table
}

fn page() -> String {
    let (node, gateway, desk) =
        (node::metrics_sample(), gateway::metrics_sample(), desk::metrics_sample());
    let worker = worker::metrics_sample();
    let replicas = "Calls, agents and queues are replicated, so several nodes report the same values for them. \
                    Aggregate call, agent and queue metrics across nodes with `max`, not `sum`.";
    let sections = [
        ("Node", replicas, &node, "cordboard_node_"),
        (
            "Gateway",
            "Each gateway counts only its own traffic. Use `sum` to aggregate a metric across gateways.",
            &gateway,
            "cordboard_gateway_",
        ),
        (
            "Desk",
            "Each instance of the web application (`cordboard desk`) reports metrics only for the browsers connected \
             to that instance.",
            &desk,
            "cordboard_desk_",
        ),
        (
            "Worker",
            "Each node reports these metrics for its embedded worker too, except `build_info`, `nodes_connected` and \
             `fair_share_*`, for which it has its own. The nodes report the outcomes of HTTP lookups and e-mails for all \
             workers.",
            &worker,
            "cordboard_worker_",
        ),
        (
            "Certificate",
            "Every process that uses TLS reports this metric.",
            &node,
            "cordboard_certificate_",
        ),
        ("Log", "Every process reports this metric.", &node, "cordboard_log_"),
        (
            "Process",
            "Nodes, gateways, workers and the desk web application all report the standard Prometheus `process_*` metrics.",
            &node,
            "process_",
        ),
    ];
    let mut page = INTRODUCTION.to_owned();
    for (title, note, text, prefix) in sections {
        let _ = write!(page, "\n## {title} metrics\n\n{note}\n\n{}", table(text, prefix));
    }
    for text in [&node, &gateway, &desk, &worker] {
        for name in parse(text).keys() {
            assert!(
                page.contains(&format!("| `{name}")),
                "{name} belongs to no section of the page"
            );
        }
    }
    page
}

#[test]
fn metrics_page_is_up_to_date() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join(PAGE);
    let wanted = page();
    if std::env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&path, &wanted).expect("the page is writable");
    } else {
        let found = fs::read_to_string(&path).expect("the page exists");
        assert!(
            found == wanted,
            "docs/reference/metrics.md is out of date; run this test with UPDATE_GOLDEN=1"
        );
    }
}

#[test]
fn table_lists_name_type_labels_and_description() {
    let text = "# HELP a_calls Calls.\n# TYPE a_calls counter\n\
                a_calls_total{trunk=\"x\",way=\"out\"} 1\na_calls_total{trunk=\"x\",way=\"in\"} 1\n\
                # HELP a_wait Wait.\n# TYPE a_wait histogram\na_wait_bucket{le=\"1.0\"} 0\n\
                # HELP b_other Other.\n# TYPE b_other gauge\nb_other 0\n# EOF\n";
    let table = table(text, "a_");
    assert_eq!(
        table.lines().skip(2).collect::<Vec<_>>(),
        [
            "| `a_calls_total` | counter | `trunk`, `way` (`in`, `out`) | Calls. |",
            "| `a_wait` | histogram |  | Wait. |"
        ]
    );
}
