//! Checks that every Grafana dashboard query returns data from a real Prometheus that scrapes a
//! cluster with calls.

use std::{fs, path::Path};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    condition_polling::{DEFAULT_TIMEOUT, wait_for_command_with_timeout},
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::prometheus_server::{CLUSTER_LABEL, PrometheusServer},
};

const DASHBOARDS: &str = "../k8s/dashboards";
/// A SIP trunk that is added to the demo configuration so that the trunk panels have data. It
/// accepts the inbound calls, and its outbound host is unreachable.
const TRUNKS: &str =
    "kind: Trunk\nname: carrier\naddresses: [127.0.0.0/8]\nhosts: [{ host: 127.0.0.1, port: 9 }]\n";
/// A tenant with a queue that has the same name as one of the demo's.
const SECOND_TENANT: &str =
    "kind: Tenant\nname: acme\n---\nkind: Queue\nname: support\ntenant: acme\n";

/// Returns the name and PromQL query of each Grafana panel, for all queues of the given tenants.
fn panel_queries(tenants: &str) -> anyhow::Result<Vec<(String, String)>> {
    let mut found = Vec::new();
    for file in fs::read_dir(Path::new(env!("CARGO_MANIFEST_DIR")).join(DASHBOARDS))? {
        let dashboard: Value = serde_json::from_str(&fs::read_to_string(file?.path())?)?;
        for panel in dashboard["panels"].as_array().context("the dashboard has no panels")? {
            let name = format!("{}, {}", dashboard["title"], panel["title"]);
            let queries = panel["targets"]
                .as_array()
                .into_iter()
                .flatten()
                .filter_map(|target| target["expr"].as_str());
            let fill_in = |query: &str| {
                query
                    .replace("$queue", ".*")
                    .replace("$tenant", tenants)
                    .replace("$cluster", CLUSTER_LABEL)
            };
            found.extend(queries.map(|query| (name.clone(), fill_in(query))));
        }
    }
    Ok(found)
}

#[test]
fn every_panel_of_every_dashboard_has_data() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions {
        gateways: 2,
        demo: true,
        ..DevClusterOptions::with_config("")
    })?;
    cluster.apply(TRUNKS)?;
    cluster.apply(SECOND_TENANT)?;
    cluster.query(&["backup", "save", &cluster.dir().join("all.backup").to_string_lossy()])?;
    let prometheus = PrometheusServer::start(&mut cluster, "groups: []")?;
    let mut remaining = panel_queries(".*")?;
    ensure!(remaining.len() > 30, "{remaining:?}");
    // The queries are retried, because some return data only after one of the demo's calls has
    // ended.
    let result = wait_for_command_with_timeout(
        "every dashboard query returns data",
        DEFAULT_TIMEOUT * 3,
        || {
            remaining.retain(|(_, query)| {
                prometheus.query(query).map_or(true, |series| series.is_empty())
            });
            remaining.is_empty().then_some(())
        },
    );
    result.with_context(|| format!("queries without data: {remaining:#?}\n{}", cluster.logs()))?;

    for (selected, expected) in [(".*", vec!["acme", "main"]), ("acme", vec!["acme"])] {
        let queries = panel_queries(selected)?;
        let (_, query) = queries
            .iter()
            .find(|(name, _)| name.contains("Calls in queue"))
            .context("the panel \"Calls in queue\" is missing")?;
        wait_for_command_with_timeout(
            "each tenant's queue has its own series",
            DEFAULT_TIMEOUT,
            || {
                let series = prometheus.query(query).ok()?;
                let support = series.iter().filter(|series| series["metric"]["queue"] == "support");
                let mut tenants: Vec<_> =
                    support.filter_map(|series| series["metric"]["tenant_name"].as_str()).collect();
                tenants.sort_unstable();
                (tenants == expected).then_some(())
            },
        )?;
    }
    Ok(())
}
