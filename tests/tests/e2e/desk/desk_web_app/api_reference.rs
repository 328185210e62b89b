//! Tests the browsable reference of the REST API.

use tests::processes::dev_cluster::{DevCluster, DevClusterOptions};

use super::run_browser_script;

#[test]
fn an_integrator_browses_and_searches_the_api_reference() -> anyhow::Result<()> {
    let mut cluster =
        DevCluster::start(DevClusterOptions::one_node("{ kind: Queue, name: support }"))?;
    run_browser_script(&mut cluster, "api-reference", "", |_, _| Ok(()))
}
