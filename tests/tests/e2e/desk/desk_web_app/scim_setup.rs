//! Tests in a browser how an admin connects an identity provider and maps its groups.

use anyhow::bail;
use tests::processes::dev_cluster::{DevCluster, DevClusterOptions};

use super::run_browser_script;

const CONFIG: &str = "
--- { kind: Queue, name: support, title: Support }
--- { kind: Agent, name: ada, title: Ada Brandt, password: ada-secret, role: admin }
";

#[test]
fn admin_connects_an_identity_provider_and_gives_a_group_a_role() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    run_browser_script(&mut cluster, "scim-setup", "", |_, request| {
        bail!("unknown request from the browser script: {request}")
    })
}
