//! Runs every query of the Grafana dashboards against a cluster that has used every feature: PromQL
//! in a real Prometheus, and TraceQL on the spans that the cluster has exported. The cluster also has
//! faults, whose causes the panels must show.

mod contact_centre;
mod dashboard_files;
mod traceql;

use std::{collections::BTreeSet, sync::Arc};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    condition_polling::{DEFAULT_TIMEOUT, wait_for_command_with_timeout},
    port_reservation::ReservedPortRange,
    servers::{
        otlp_receiver::OtlpReceiver,
        prometheus_server::{CLUSTER_LABEL, PrometheusServer},
    },
};

use self::{
    contact_centre::{CRM_DELAY, ContactCentre},
    dashboard_files::{Language, PanelQuery, read_queries},
    traceql::{SpanRow, TraceQuery},
};

/// The variables' values when all tenants and queues are selected.
const ALL: [(&str, &str); 3] = [("$cluster", CLUSTER_LABEL), ("$tenant", ".*"), ("$queue", ".*")];

/// The panels that may stay at zero, because the test does not cause what they count or because it
/// can pass between two scrapes. Most counters start at zero, so every other panel must show more.
const MAY_BE_ZERO: &[&str] = &[
    "calls/Gateway failovers",
    "calls/RTP jitter",
    "calls/RTP packet loss",
    "calls/Rejected SIP messages",
    "campaigns/Abandon rate",
    "campaigns/Answering machine detection",
    "campaigns/Automatic pauses",
    "campaigns/Calls not dialled",
    "campaigns/Paused automatically",
    "campaigns/Suspended tenants",
    "cluster/History buffer",
    "cluster/History lag",
    "cluster/Leader elections",
    "cluster/Limits reached",
    "cluster/Record backlog and gaps",
    "cluster/Replication lag",
    "dependencies/Failed lookups",
    "dependencies/History lag",
    "dependencies/Tenants over their share",
    "dependencies/Unsent reports",
    "desk/Failed requests",
    "desk/Interrupted live updates",
    "desk/Limits reached",
    "recording/Failed jobs",
    "recording/Keys and integrity",
    "recording/Lost audio",
    "sms/Messages waiting",
    "sms/Providers not ready",
    "sms/Queue",
    "speech/Missing prompts",
    "speech/Transcript backlog",
    "speech/Transcript delay",
    "speech/Voice bot sessions",
];

/// The dashboards with their data sources.
struct Dashboards {
    queries: Vec<PanelQuery>,
    prometheus: PrometheusServer,
    collector: OtlpReceiver,
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn every_panel_has_data_and_faults_are_visible() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let collector = OtlpReceiver::start(ports.next_port()?)?;
    let mut centre = ContactCentre::start(ports, &collector.endpoint)?;
    let prometheus = PrometheusServer::start(&mut centre.calls.cluster, "groups: []")?;
    let dashboards = Dashboards { queries: read_queries()?, prometheus, collector };

    // A counter's increase is visible only if it was scraped before.
    eventually("every process is scraped", || {
        let scraped = dashboards.prometheus.query("up == 1")?;
        ensure!(scraped.len() == 7, "only {scraped:?} are up");
        Ok(())
    })?;

    let _tab = centre.open_browser_tab()?;
    let call = use_every_feature(&centre, &dashboards)?;
    centre.record_call_without_store()?;

    check_every_metric_query(&dashboards)?;
    check_every_trace_query(&dashboards, &call)?;
    check_tenant_filter(&dashboards)?;

    check_slow_call_leads_to_its_trace(&dashboards, &centre, &call)?;
    check_failing_dependencies_are_named(&dashboards)
}

/// Returns the ID of the call that waited for the CRM. Calls last until a gauge has shown them.
fn use_every_feature(centre: &ContactCentre, dashboards: &Dashboards) -> anyhow::Result<String> {
    let backup = centre.calls.cluster.dir().join("all.backup");
    centre.cordctl(&["backup", "save", &backup.to_string_lossy()])?;
    centre.exchange_sms()?;
    centre.request_unknown_path()?;
    centre.call_unknown_number()?;

    let call = centre.call_through_ivr(|| {
        dashboards.wait_for_series("callers/Calls talking", "main", is_positive)?;
        dashboards.wait_for_series("recording/Calls being recorded", "", is_positive)
    })?;
    centre.abandon_call(|| {
        dashboards.wait_for_series("callers/Longest wait", "main/unstaffed", is_positive)
    })?;
    centre.run_campaign(|| {
        dashboards.wait_for_series("campaigns/Calls in progress", "main/renewals", is_positive)
    })?;
    centre.accept_chat(|| {
        let queue = "main/web-support (chat)";
        dashboards.wait_for_series("conversations/Longest wait", queue, is_positive)
    })?;
    centre.leave_voicemail()?;

    // The call and the voicemail are transcribed while the store still works.
    eventually("both transcripts are complete", || {
        let done = "sum(cordboard_node_transcripts_completed_total) >= 2";
        ensure!(!dashboards.prometheus.query(done)?.is_empty(), "a transcript is missing");
        Ok(())
    })?;
    Ok(call)
}

/// Checks that each PromQL query is valid and returns series, and that each panel rises above zero.
fn check_every_metric_query(dashboards: &Dashboards) -> anyhow::Result<()> {
    let queries: Vec<&PanelQuery> = dashboards.queries_in(Language::PromQl).collect();
    let mut without_series: BTreeSet<String> = queries.iter().map(|it| it.text(&ALL)).collect();
    let mut at_zero: BTreeSet<&str> = queries.iter().map(|it| it.panel.as_str()).collect();
    for panel in MAY_BE_ZERO {
        ensure!(at_zero.remove(*panel), "no dashboard has the panel {panel}");
    }

    eventually("every panel has data", || {
        for query in &queries {
            let text = query.text(&ALL);
            if !without_series.contains(&text) && !at_zero.contains(query.panel.as_str()) {
                continue;
            }

            // Like a graph, the subquery covers the whole test.
            let series = dashboards.prometheus.query(&format!("max_over_time(({text})[5m:1s])"))?;
            if !series.is_empty() {
                without_series.remove(&text);
            }
            if series.iter().map(value_of).any(is_positive) {
                at_zero.remove(query.panel.as_str());
            }
        }

        ensure!(
            without_series.is_empty() && at_zero.is_empty(),
            "queries without series: {without_series:#?}\npanels at zero: {at_zero:#?}"
        );
        Ok(())
    })
}

/// Checks that each TraceQL query finds a span with a value in every column.
fn check_every_trace_query(dashboards: &Dashboards, call: &str) -> anyhow::Result<()> {
    for query in dashboards.queries_in(Language::TraceQl) {
        eventually(&query.panel, || {
            let rows = dashboards.rows(&query.panel, &[("$call", call), ("$slow", "0ms")])?;
            let is_complete = |row: &SpanRow| row.columns.iter().all(Option::is_some);
            ensure!(rows.iter().any(is_complete), "no complete row among {rows:?}");
            Ok(())
        })?;
    }
    Ok(())
}

/// Checks that queues with the same name stay apart, and that the selected tenant hides the others.
fn check_tenant_filter(dashboards: &Dashboards) -> anyhow::Result<()> {
    for (tenant, expected) in
        [(".*", vec!["acme/support", "main/support"]), ("acme", vec!["acme/support"])]
    {
        let variables = [("$cluster", CLUSTER_LABEL), ("$tenant", tenant), ("$queue", "support")];
        eventually("each tenant's queue has its own series", || {
            let series = dashboards.series("callers/Calls in queue", &variables)?;
            let mut legends: Vec<&str> = series.iter().map(|(legend, _)| legend.as_str()).collect();
            legends.sort_unstable();
            ensure!(legends == expected, "the panel shows {legends:?}");
            Ok(())
        })?;
    }
    Ok(())
}

/// Follows both ways from a graph to a trace: a table of slow spans, and an exemplar.
fn check_slow_call_leads_to_its_trace(
    dashboards: &Dashboards,
    centre: &ContactCentre,
    call: &str,
) -> anyhow::Result<()> {
    let is_slow = |seconds: f64| seconds >= CRM_DELAY.as_secs_f64();
    dashboards.wait_for_series("dependencies/HTTP lookup duration", "p95", is_slow)?;

    let lookups = dashboards.rows("traces/Slow lookups", &[("$slow", "1000ms")])?;
    let [lookup] = &lookups[..] else { anyhow::bail!("expected one slow lookup: {lookups:?}") };
    let expected =
        ["main".to_owned(), centre.crm.address.ip().to_string(), call.to_owned()].map(Some);
    ensure!(lookup.columns == expected, "the row does not name the CRM and the call: {lookup:?}");

    let spans = dashboards.rows("one-call/Call trace", &[("$call", call)])?;
    ensure!(spans.iter().any(|span| span.trace == lookup.trace), "the call has another trace");

    let with_exemplars = dashboards.queries.iter().find(|query| query.has_exemplars);
    let query = with_exemplars.context("no panel shows exemplars")?.text(&ALL);
    let exemplars = dashboards.prometheus.exemplars(&query)?;
    let is_linked = |exemplar: &Value| exemplar["labels"]["trace_id"] == lookup.trace.as_str();
    ensure!(exemplars.iter().any(is_linked), "no exemplar links to the call: {exemplars:?}");
    Ok(())
}

fn check_failing_dependencies_are_named(dashboards: &Dashboards) -> anyhow::Result<()> {
    let is_failing = |state: f64| state < 1.0;
    let health = "dependencies/Dependency health";
    for dependency in ["smtp", "recording_store", "webhook main archive"] {
        dashboards.wait_for_series(health, dependency, is_failing)?;
    }
    for dependency in ["database", "webhook main crm"] {
        dashboards.wait_for_series(health, dependency, |state| state == 1.0)?;
    }

    dashboards.wait_for_series("calls/Rejected calls", "unknown-number", is_positive)?;
    dashboards.wait_for_series("dependencies/E-mails", "later", is_positive)?;
    dashboards.wait_for_series("recording/Uploads", "failed writes", is_positive)?;
    dashboards.wait_for_series("webhooks/Delay", "main/archive", is_positive)
}

impl Dashboards {
    fn queries_in(&self, language: Language) -> impl Iterator<Item = &PanelQuery> {
        self.queries.iter().filter(move |query| query.language == language)
    }

    /// Returns the legend and the current value of each series of a panel.
    fn series(
        &self,
        panel: &str,
        variables: &[(&str, &str)],
    ) -> anyhow::Result<Vec<(String, f64)>> {
        let mut shown = Vec::new();
        for query in self.queries.iter().filter(|query| query.panel == panel) {
            let all = self.prometheus.query(&query.text(variables))?;
            shown.extend(all.iter().map(|series| (query.legend(series), value_of(series))));
        }
        Ok(shown)
    }

    /// Waits until a panel's series has the expected value. A single figure has an empty legend.
    fn wait_for_series(
        &self,
        panel: &str,
        legend: &str,
        is_expected: impl Fn(f64) -> bool,
    ) -> anyhow::Result<()> {
        eventually(&format!("{panel} has the expected value for {legend:?}"), || {
            let shown = self.series(panel, &ALL)?;
            let is_found = shown.iter().any(|(name, value)| name == legend && is_expected(*value));
            ensure!(is_found, "the panel shows {shown:?}");
            Ok(())
        })
    }

    /// Returns the rows of a table of spans.
    fn rows(&self, panel: &str, variables: &[(&str, &str)]) -> anyhow::Result<Vec<SpanRow>> {
        let query = self.queries.iter().find(|query| query.panel == panel);
        let query = query.with_context(|| format!("no dashboard has the panel {panel}"))?;
        Ok(TraceQuery::parse(&query.text(variables))?.rows(&self.collector.spans()))
    }
}

/// Repeats a check until it passes. A timeout reports its last error.
fn eventually(what: &str, mut check: impl FnMut() -> anyhow::Result<()>) -> anyhow::Result<()> {
    let mut last_error = String::new();
    let passed = wait_for_command_with_timeout(what, DEFAULT_TIMEOUT * 2, || {
        check().inspect_err(|error| last_error = format!("{error:#}")).ok()
    });
    passed.context(last_error)
}

/// Returns the value of a series in a Prometheus response.
fn value_of(series: &Value) -> f64 {
    series["value"][1].as_str().and_then(|value| value.parse().ok()).unwrap_or(f64::NAN)
}

fn is_positive(value: f64) -> bool {
    value > 0.0
}
