//! Writes what the operator sees into the ledger: alerts that begin to fire, and elections.

use std::{
    collections::{BTreeMap, BTreeSet},
    net::SocketAddr,
    time::Duration,
};

use serde_json::Value;
use tests::http_client;

use crate::{
    installation::{NODES, PROMETHEUS_PORT, Site},
    ledger::{Event, OPERATOR},
    people::Stage,
};

const INTERVAL: Duration = Duration::from_secs(2);
const TIMEOUT: Duration = Duration::from_secs(1);

pub(crate) struct Monitor {
    prometheus: SocketAddr,
    nodes: [SocketAddr; 3],
}

impl Monitor {
    pub(crate) fn new(site: &Site) -> Self {
        let prometheus = site.socket("prometheus", PROMETHEUS_PORT);
        Self { prometheus, nodes: NODES.map(|id| site.http(id)) }
    }

    /// Watches until the day is over.
    pub(crate) fn watch(&self, stage: &Stage<'_>) {
        let mut firing = BTreeSet::new();
        let mut terms = BTreeMap::new();
        while stage.pause(INTERVAL) {
            if let Some(now_firing) = self.firing_alerts() {
                for (name, severity) in now_firing.difference(&firing).cloned() {
                    stage.ledger.write(OPERATOR, Event::Alert { name, severity });
                }
                firing = now_firing;
            }

            for (shard, term) in self.nodes.iter().flat_map(|node| raft_terms(*node)) {
                let known = terms.entry(shard).or_insert(term);
                if term > *known {
                    stage.ledger.write(OPERATOR, Event::Election { shard, term });
                    *known = term;
                }
            }
        }
    }

    /// Returns the name and severity of each alert that fires.
    fn firing_alerts(&self) -> Option<BTreeSet<(String, String)>> {
        let (_, body) = http_client::get(self.prometheus, "/api/v1/alerts", TIMEOUT).ok()?;
        let response: Value = serde_json::from_str(&body).ok()?;
        let alerts = response["data"]["alerts"].as_array()?.iter();
        let label = |alert: &Value, name: &str| Some(alert["labels"][name].as_str()?.to_owned());
        let firing = alerts.filter(|alert| alert["state"] == "firing");
        firing.map(|alert| label(alert, "alertname").zip(label(alert, "severity"))).collect()
    }
}

/// Returns each shard's term at a node, or nothing if the node is down.
fn raft_terms(node: SocketAddr) -> Vec<(u32, u64)> {
    let (_, metrics) = http_client::get(node, "/metrics", TIMEOUT).unwrap_or_default();
    let parse = |line: &str| {
        let rest = line.strip_prefix("cordboard_node_shard_term{shard=\"")?;
        let (shard, term) = rest.split_once("\"} ")?;
        shard.parse().ok().zip(term.parse().ok())
    };
    metrics.lines().filter_map(parse).collect()
}
