//! Prometheus with the shipped alerting rules, at the scrape interval that they are written for.

use std::{fs, path::Path, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::json;
use tests::http_client;

use super::{PROCESSES, Site, retry};
use crate::sandbox::SCRATCH;

pub(crate) const PROMETHEUS_PORT: u16 = 9_090;

pub(super) fn start(site: &mut Site, rules: &Path) -> anyhow::Result<()> {
    let rules = rules.canonicalize().with_context(|| format!("cannot find {}", rules.display()))?;
    let targets = PROCESSES.map(|id| site.http(id));
    let group = json!({ "targets": targets, "labels": { "cordboard_cluster": "reference" } });
    let configuration = json!({
        "global": { "scrape_interval": "15s" },
        "rule_files": [rules],
        "scrape_configs": [{ "job_name": "cordboard", "static_configs": [group] }],
    });
    fs::write(format!("{SCRATCH}/prometheus.yaml"), configuration.to_string())?;

    let command_line = format!(
        "prometheus --config.file={SCRATCH}/prometheus.yaml --storage.tsdb.path={SCRATCH}/metrics"
    );
    site.launch("prometheus", &command_line)?;
    retry("Prometheus is ready", || {
        let address = site.socket("prometheus", PROMETHEUS_PORT);
        let (head, _) = http_client::get(address, "/-/ready", Duration::from_secs(2))?;
        ensure!(head.contains(" 200 "), "{head}");
        Ok(())
    })
}
