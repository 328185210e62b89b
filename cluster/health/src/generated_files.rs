//! Generates the alerts of the dependencies, their unit tests and their runbook entries, and checks
//! that the files are up to date. `UPDATE_GOLDEN=1 cargo test -p health` rewrites them.

use std::{env, fs, path::Path};

use crate::{Declaration, DependencyKind};

const BEGIN: &str = "Begin of the part that is generated from cluster/health/src/kinds.rs.";
const END: &str = "End of the generated part.";

/// Returns an alert's summary, given the text for the dependency's name and for its tenant.
fn summary(declaration: &Declaration, name: &str, tenant: &str) -> String {
    let tenant =
        if declaration.is_per_tenant { format!(" of tenant {tenant}") } else { String::new() };
    format!("The {}{name}{tenant} is failing: run cordctl status for the reason", declaration.title)
}

fn alert_rule(declaration: &Declaration) -> String {
    let Declaration { label, alert, severity, .. } = declaration;
    let name = "{{ with $labels.name }} {{ . }}{{ end }}";
    let summary = summary(declaration, name, "{{ $labels.tenant_name }}");
    let anchor = alert.to_lowercase();
    format!(
        r#"      - alert: {alert}
        expr: min by (cordboard_cluster, tenant_name, name) (cordboard_node_dependency_up{{kind="{label}"}}) == 0
        for: 1m
        labels: {{ severity: {severity} }}
        annotations:
          summary: "{summary}"
          runbook_url: docs/alerts.md#{anchor}
"#
    )
}

/// The dependency fails after 60 seconds, is first scraped as failing after 75, and recovers after 300.
fn alert_test(declaration: &Declaration) -> String {
    let Declaration { label, alert, severity, is_per_tenant, .. } = declaration;
    let summary = summary(declaration, " one", "acme");
    let anchor = alert.to_lowercase();
    let (series, labels) =
        if *is_per_tenant { (r#",tenant_name="acme""#, ", tenant_name: acme") } else { ("", "") };
    format!(
        r#"  - interval: 15s
    input_series:
      - {{ series: 'cordboard_node_dependency_up{{kind="{label}",name="one"{series}}}', values: '1+0x4 0+0x15 1+0x4' }}
    alert_rule_test:
      - {{ alertname: {alert}, eval_time: 2m }}
      - alertname: {alert}
        eval_time: 3m
        exp_alerts:
          - {{ exp_labels: {{ severity: {severity}, name: one{labels} }}, exp_annotations: {{ summary: "{summary}", runbook_url: "docs/alerts.md#{anchor}" }} }}
      - {{ alertname: {alert}, eval_time: 6m }}
"#
    )
}

fn runbook_entry(declaration: &Declaration) -> String {
    let Declaration { alert, title, impact, remedy, .. } = declaration;
    format!(
        "\n## {alert}\n\nThe {title} is [down or degraded](guides/sres/monitoring.md#states), and `cordctl status` shows the \
         error.\n{impact}\n{remedy}\n"
    )
}

/// Compares the lines between a file's two markers with what `render` returns for all kinds.
fn check(file: &str, render: fn(&Declaration) -> String) {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").join(file);
    let found = fs::read_to_string(&path).expect("the file exists");
    let begin = found.find(BEGIN).expect("the file has the first marker");
    let end = found.find(END).expect("the file has the second marker");
    let head = &found[..=begin + found[begin..].find('\n').expect("a line follows the marker")];
    let tail = &found[found[..end].rfind('\n').expect("a line precedes the marker") + 1..];

    let generated: String = DependencyKind::ALL.iter().map(|it| render(it.declaration())).collect();
    let wanted = format!("{head}{generated}{tail}");
    if env::var_os("UPDATE_GOLDEN").is_some() {
        fs::write(&path, wanted).expect("the file is writable");
    } else {
        assert!(found == wanted, "{file} is out of date; run this test with UPDATE_GOLDEN=1");
    }
}

#[test]
fn every_dependency_has_a_tested_alert_and_a_runbook_entry() {
    check("k8s/chart/files/alerts.yaml", alert_rule);
    check("k8s/alerts.test.yaml", alert_test);
    check("docs/alerts.md", runbook_entry);
}

#[test]
fn web_application_and_manual_name_every_dependency() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..");
    let read = |file: &str| fs::read_to_string(root.join(file)).expect("the file exists");
    let (messages, manual) =
        (read("nodes/desk/pages/health/messages.ts"), read("docs/guides/sres/monitoring.md"));

    for kind in DependencyKind::ALL {
        let label = kind.declaration().label;
        let translations = messages.matches(&format!("\n  {label}: [")).count();
        assert_eq!(translations, 2, "messages.ts needs a title and an impact for {label}");
        assert!(
            manual.contains(&format!("| `{label}` |")),
            "docs/guides/sres/monitoring.md lacks {label}"
        );
    }
}
