//! Runs a real Prometheus server that scrapes a test cluster.

use std::{
    fs,
    net::SocketAddr,
    path::Path,
    process::{Child, Command, Stdio},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};

use crate::{http_client, port_reservation::ReservedPortRange, processes::dev_cluster::DevCluster};

/// The value of every target's `cordboard_cluster` label.
pub const CLUSTER_LABEL: &str = "test";

/// A Prometheus server; it is killed when dropped.
#[derive(Debug)]
pub struct PrometheusServer {
    child: Child,
    address: SocketAddr,
}

impl PrometheusServer {
    /// Starts Prometheus, which scrapes the nodes, the gateways, the worker and the desk every
    /// second and evaluates the given rules.
    pub fn start(cluster: &mut DevCluster, rules: &str) -> anyhow::Result<Self> {
        Self::start_with_targets(cluster, rules, &[])
    }

    /// Like [`Self::start`], and also scrapes processes that were started outside `cordboard dev`.
    pub fn start_with_targets(
        cluster: &mut DevCluster,
        rules: &str,
        extra_targets: &[SocketAddr],
    ) -> anyhow::Result<Self> {
        let targets = [Self::targets_of(cluster)?.as_slice(), extra_targets].concat();
        Self::scrape(cluster.dir(), &cluster.ports, &targets, "1s", rules)
    }

    /// Returns the metrics addresses of the nodes, the gateways, the worker and the desk.
    pub fn targets_of(cluster: &mut DevCluster) -> anyhow::Result<Vec<SocketAddr>> {
        let mut targets: Vec<_> = cluster.processes()?.iter().map(|row| row.http).collect();
        targets.extend([cluster.http_address("w1")?, cluster.http_address("d1")?]);
        Ok(targets)
    }

    /// Starts Prometheus for any targets, with its data in `dir` and an interval such as `15s`.
    pub fn scrape(
        dir: &Path,
        ports: &ReservedPortRange,
        targets: &[SocketAddr],
        interval: &str,
        rules: &str,
    ) -> anyhow::Result<Self> {
        let group = json!({ "targets": targets, "labels": { "cordboard_cluster": CLUSTER_LABEL } });
        let config = json!({
            "global": { "scrape_interval": interval },
            "rule_files": ["rules.yaml"],
            "scrape_configs": [{ "job_name": "cordboard", "static_configs": [group] }],
        });
        let folder = dir.join("prometheus");
        fs::create_dir(&folder)?;
        fs::write(folder.join("rules.yaml"), rules)?;
        // The Prometheus configuration is written as JSON, which is also valid YAML.
        fs::write(folder.join("config.yaml"), config.to_string())?;

        let address = SocketAddr::from(([127, 0, 0, 1], ports.next_port()?));
        let log = fs::File::create(folder.join("log"))?;
        let child = Command::new("prometheus")
            .arg(format!("--config.file={}", folder.join("config.yaml").display()))
            .arg(format!("--storage.tsdb.path={}", folder.display()))
            .arg(format!("--web.listen-address={address}"))
            .arg("--enable-feature=exemplar-storage")
            .stdin(Stdio::null())
            .stderr(log)
            .spawn()
            .context("cannot start prometheus; check that it is installed")?;
        Ok(Self { child, address })
    }

    /// Runs a PromQL query and returns the resulting series.
    pub fn query(&self, promql: &str) -> anyhow::Result<Vec<Value>> {
        let data = self.get("query", promql)?;
        Ok(data["result"].as_array().cloned().unwrap_or_default())
    }

    /// Returns the exemplars of the series that a PromQL query selects. Each has `labels` and a
    /// `value`.
    pub fn exemplars(&self, promql: &str) -> anyhow::Result<Vec<Value>> {
        let data = self.get("query_exemplars", promql)?;
        let series = data.as_array().into_iter().flatten();
        Ok(series.filter_map(|series| series["exemplars"].as_array()).flatten().cloned().collect())
    }

    /// Sends a query to an endpoint of the HTTP API, and returns the `data` of the response.
    fn get(&self, endpoint: &str, promql: &str) -> anyhow::Result<Value> {
        let encoded: String = promql.bytes().map(|byte| format!("%{byte:02x}")).collect();
        let path = format!("/api/v1/{endpoint}?query={encoded}");
        let (head, body) = http_client::get(self.address, &path, Duration::from_secs(5))?;
        ensure!(head.contains(" 200 "), "{promql}: {head} {body}");

        let mut response: Value = serde_json::from_str(&body)?;
        Ok(response["data"].take())
    }
}

impl Drop for PrometheusServer {
    fn drop(&mut self) {
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
