//! Tests the alerting rules of `k8s/alerts.yaml` in a real Prometheus server while processes are
//! killed. `k8s/alerts.test.yaml` tests how soon they fire.

use anyhow::Context as _;
use tests::{
    condition_polling::wait_for_command,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::prometheus_server::PrometheusServer,
};

const RULES: &str = include_str!("../../../../k8s/alerts.yaml");
const OUTAGES: &str = "CordboardNoNodes|CordboardNoGateways|CordboardGatewayDown|CordboardNodeGone";

/// Waits until exactly these outage alerts fire.
fn wait_for_alerts(prometheus: &PrometheusServer, expected: &[&str]) -> anyhow::Result<()> {
    let query =
        format!("group by (alertname) (ALERTS{{alertstate='firing', alertname=~'{OUTAGES}'}})");
    let mut firing = Vec::new();
    wait_for_command(&format!("exactly the alerts {expected:?} are firing"), || {
        let series = prometheus.query(&query).ok()?;
        firing = series
            .iter()
            .filter_map(|alert| alert["metric"]["alertname"].as_str().map(str::to_owned))
            .collect();
        firing.sort();
        (firing == expected).then_some(())
    })
    .with_context(|| format!("firing: {firing:?}"))
}

#[test]
fn each_outage_raises_an_alert_until_it_ends() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions {
        gateways: 2,
        ..DevClusterOptions::with_config("kind: Queue\nname: support\n")
    })?;
    let rules = RULES.replace("interval: 15s", "interval: 500ms").replace("for: 1m", "for: 0s");
    let prometheus = PrometheusServer::start(&mut cluster, &rules)?;
    wait_for_command("all seven processes are scraped", || {
        prometheus.query("up == 1").ok().filter(|up| up.len() == 7)
    })?;
    wait_for_alerts(&prometheus, &[])?;
    cluster.kill("g1")?;
    cluster.kill("n1")?;
    wait_for_alerts(&prometheus, &["CordboardGatewayDown", "CordboardNodeGone"])?;
    ["g2", "n2", "n3"].into_iter().try_for_each(|id| cluster.kill(id))?;
    wait_for_alerts(
        &prometheus,
        &["CordboardGatewayDown", "CordboardNoGateways", "CordboardNoNodes"],
    )?;
    ["n1", "n2", "n3", "g1", "g2"].into_iter().try_for_each(|id| cluster.restart(id))?;
    wait_for_alerts(&prometheus, &[])
}
