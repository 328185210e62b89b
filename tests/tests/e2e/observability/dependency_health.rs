//! Stops the dependencies of a cluster, and checks `cordctl status` and the alerts of a real Prometheus.

mod embedded_workers;
mod faulty_workers;
mod installation;

use std::{
    collections::BTreeSet,
    net::SocketAddr,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use serde_json::Value;
use tests::{
    condition_polling::{DEFAULT_TIMEOUT, wait_for_command, wait_for_command_with_timeout},
    http_client,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::prometheus_server::PrometheusServer,
};

use self::installation::Installation;

const RULES: &str = include_str!("../../../../k8s/alerts.yaml");
const STATUS_DELAY_MAX: Duration = Duration::from_secs(30);
/// Two minutes, less the usual scrape interval, because the test's Prometheus scrapes every second.
const ALERT_DELAY_MAX: Duration = Duration::from_secs(105);
/// A repaired dependency is used up to this many times, because a worker may pause after a failure.
const USES_AFTER_REPAIR_MAX: usize = 8;
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(5);

/// Returns the dependencies of one kind in the cluster's status, worst first.
fn dependencies(cluster: &DevCluster, kind: &str) -> anyhow::Result<Vec<Value>> {
    let status = cluster.query(&["status"])?;
    let all = status["dependencies"].as_array().into_iter().flatten();
    Ok(all.filter(|dependency| dependency["kind"] == kind).cloned().collect())
}

/// Waits until the worst dependency of a kind is in one of these states, and returns it.
fn wait_for_state(
    cluster: &DevCluster,
    kind: &str,
    states: &[&str],
    timeout: Duration,
) -> anyhow::Result<Value> {
    let mut worst = Value::Null;
    wait_for_command_with_timeout(&format!("{kind} is {states:?}"), timeout, || {
        worst = dependencies(cluster, kind).ok()?.into_iter().next()?;
        states.iter().any(|state| worst["state"] == *state).then(|| worst.clone())
    })
    .with_context(|| format!("the status is {worst}"))
}

fn wait_for_alert(
    prometheus: &PrometheusServer,
    alert: &str,
    is_firing: bool,
    timeout: Duration,
) -> anyhow::Result<()> {
    let query = format!("ALERTS{{alertstate='firing', alertname='{alert}'}}");
    wait_for_command_with_timeout(&format!("{alert} firing is {is_firing}"), timeout, || {
        (prometheus.query(&query).ok()?.is_empty() != is_firing).then_some(())
    })
}

/// Stops a dependency and uses it once. Its failure must show in time, and clear after the repair.
fn check_outage(
    installation: &mut Installation,
    prometheus: &PrometheusServer,
    kind: &str,
    alert: &str,
) -> anyhow::Result<()> {
    installation.set_working(kind, false)?;
    // The clock starts before the use, and so before its failure.
    let started = Instant::now();
    installation.use_once(kind)?;

    let remaining = |limit: Duration| limit.saturating_sub(started.elapsed());
    let failing = ["down", "degraded"];
    let failure =
        wait_for_state(&installation.cluster, kind, &failing, remaining(STATUS_DELAY_MAX))?;
    ensure!(failure["error"].is_string(), "the status has no error: {failure}");
    let status_delay = started.elapsed();
    let text = installation.cordctl(&["status"])?;
    ensure!(text.contains("what to do:"), "{text}");

    wait_for_alert(prometheus, alert, true, remaining(ALERT_DELAY_MAX))?;
    eprintln!("{kind}: status after {status_delay:.1?}, alert after {:.1?}", started.elapsed());

    installation.set_working(kind, true)?;
    for _ in 0..USES_AFTER_REPAIR_MAX {
        installation.use_once(kind)?;
        if wait_for_state(&installation.cluster, kind, &["up"], RECOVERY_TIMEOUT).is_ok() {
            break;
        }
    }
    wait_for_state(&installation.cluster, kind, &["up"], RECOVERY_TIMEOUT)?;
    wait_for_alert(prometheus, alert, false, DEFAULT_TIMEOUT)
}

/// Declares one test for each dependency, on three nodes and with the alerting rules as they are shipped.
macro_rules! outage_tests {
    ($($name:ident: $kind:literal, $alert:literal;)*) => {
        $(
            #[test]
            #[ignore = "waits for the alert's real delay"]
            fn $name() -> anyhow::Result<()> {
                let mut installation = Installation::start(3, TestDatabase::postgres())?;
                let prometheus = PrometheusServer::start(&mut installation.cluster, RULES)?;
                check_outage(&mut installation, &prometheus, $kind, $alert)
            }
        )*

        const TESTED_KINDS: &[&str] = &[$($kind),*];
    };
}

outage_tests! {
    stopped_database_is_named_and_alerts_in_time: "database", "CordboardDatabaseFailing";
    stopped_recording_store_is_named_and_alerts_in_time: "recording_store", "CordboardRecordingStoreFailing";
    stopped_master_key_is_named_and_alerts_in_time: "master_key", "CordboardMasterKeyFailing";
    stopped_voicemail_store_is_named_and_alerts_in_time: "voicemail_store", "CordboardVoicemailStoreFailing";
    stopped_speech_to_text_is_named_and_alerts_in_time: "speech_to_text", "CordboardSpeechToTextFailing";
    stopped_text_to_speech_is_named_and_alerts_in_time: "text_to_speech", "CordboardTextToSpeechFailing";
    stopped_language_model_is_named_and_alerts_in_time: "language_model", "CordboardLanguageModelFailing";
    stopped_smtp_is_named_and_alerts_in_time: "smtp", "CordboardSmtpFailing";
    stopped_trunk_is_named_and_alerts_in_time: "trunk", "CordboardTrunkFailing";
    stopped_sms_provider_is_named_and_alerts_in_time: "sms_provider", "CordboardSmsProviderFailing";
    stopped_inbox_imap_is_named_and_alerts_in_time: "inbox_imap", "CordboardInboxImapFailing";
    stopped_inbox_smtp_is_named_and_alerts_in_time: "inbox_smtp", "CordboardInboxSmtpFailing";
    stopped_lookup_is_named_and_alerts_in_time: "lookup", "CordboardLookupFailing";
    stopped_webhook_is_named_and_alerts_in_time: "webhook", "CordboardWebhookFailing";
    stopped_identity_provider_is_named_and_alerts_in_time: "identity_provider", "CordboardIdentityProviderFailing";
}

#[test]
fn every_alert_for_a_dependency_has_an_outage_test() {
    let selectors = RULES.split("cordboard_node_dependency_up{kind=\"").skip(1);
    let kinds: Vec<_> = selectors.filter_map(|rest| rest.split('"').next()).collect();
    assert_eq!(kinds, TESTED_KINDS);
}

#[test]
fn outages_alert_until_they_are_repaired_or_deleted() -> anyhow::Result<()> {
    let mut installation = Installation::start(1, TestDatabase::sqlite())?;
    let rules = RULES.replace("interval: 15s", "interval: 500ms").replace("for: 1m", "for: 0s");
    let prometheus = PrometheusServer::start(&mut installation.cluster, &rules)?;
    let store_alert = "CordboardRecordingStoreFailing";
    check_outage(&mut installation, &prometheus, "recording_store", store_alert)?;

    // A CRM that does not know the caller is healthy.
    installation.crm.respond_with(404);
    installation.use_once("lookup")?;
    wait_for_state(&installation.cluster, "lookup", &["up"], DEFAULT_TIMEOUT)?;

    // So is one that refuses what a caller has entered.
    installation.crm.respond_with(422);
    installation.use_once("lookup")?;
    let lookups = dependencies(&installation.cluster, "lookup")?;
    ensure!(lookups.first().is_some_and(|it| it["state"] == "up"), "{lookups:?}");

    installation.set_working("lookup", false)?;
    installation.use_once("lookup")?;
    wait_for_alert(&prometheus, "CordboardLookupFailing", true, DEFAULT_TIMEOUT)?;

    installation.cluster.apply("{ kind: Flow, name: lookup, steps: [{ queue: support }] }")?;
    wait_for_alert(&prometheus, "CordboardLookupFailing", false, DEFAULT_TIMEOUT)?;
    ensure!(dependencies(&installation.cluster, "lookup")?.is_empty());
    Ok(())
}

#[test]
fn worker_that_cannot_reach_the_database_is_named_until_it_stops() -> anyhow::Result<()> {
    let mut cluster =
        DevCluster::start(DevClusterOptions::one_node("kind: Queue\nname: support\n"))?;
    wait_for_state(&cluster, "database", &["up"], DEFAULT_TIMEOUT)?;

    let closed_port = cluster.ports.next_port()?;
    let flag = format!("--database=postgres://nobody@127.0.0.1:{closed_port}/history");
    let worker = cluster.start_worker("w2", &[flag])?;
    let database = wait_for_state(&cluster, "database", &["degraded"], DEFAULT_TIMEOUT)?;
    ensure!(database["processes"] == serde_json::json!(["worker w2"]), "{database}");

    drop(worker);
    wait_for_state(&cluster, "database", &["up"], DEFAULT_TIMEOUT).map(drop)
}

#[test]
fn embedded_worker_exports_the_metrics_of_a_separate_worker() -> anyhow::Result<()> {
    let mut cluster =
        DevCluster::start(DevClusterOptions::one_node("kind: Queue\nname: support\n"))?;
    let worker_metrics = |address: SocketAddr| {
        wait_for_command("the process is scraped", || {
            let (_, text) = http_client::get(address, "/metrics", DEFAULT_TIMEOUT).ok()?;
            let types = text.lines().filter_map(|it| it.strip_prefix("# TYPE cordboard_worker_"));
            let names: BTreeSet<_> = types.map(str::to_owned).collect();
            (text.matches("# EOF").count() == 1 && text.ends_with("# EOF\n")).then_some(names)
        })
    };

    let embedded = worker_metrics(cluster.http_address("n1")?)?;
    let mut separate = worker_metrics(cluster.http_address("w1")?)?;
    let of_the_process = ["build_info", "nodes_connected", "fair_share_"];
    separate.retain(|name| !of_the_process.iter().any(|prefix| name.starts_with(prefix)));
    ensure!(separate.contains("recording_damaged_objects counter"), "{separate:?}");
    ensure!(embedded == separate, "embedded: {embedded:?}, separate: {separate:?}");
    Ok(())
}
