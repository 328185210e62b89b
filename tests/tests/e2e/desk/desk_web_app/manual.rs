//! Tests the manual that the desk serves, and the links to it.

use anyhow::ensure;
use tests::processes::{
    cli_runner::combined_output,
    dev_cluster::{DevCluster, DevClusterOptions},
};

use super::run_browser_script;

const CONFIG: &str = "--- { kind: Centre, name: main, public_url: 'https://desk.example.com/' }
--- { kind: Queue, name: support }
--- { kind: Agent, name: anna, password: anna-secret, queues: [support] }";

#[test]
fn alerts_the_doctor_and_the_application_lead_to_a_searchable_manual() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    let report = combined_output(&cluster.cordctl(&["doctor"])?);
    let link = "See https://desk.example.com/docs/guides/security/login-policy.md";
    ensure!(report.contains(link), "{report}");

    run_browser_script(&mut cluster, "manual", "", |_, _| Ok(()))
}
