//! Tests business units, custom roles and the deletion of a tenant in a browser.

use anyhow::bail;
use tests::processes::dev_cluster::{DevCluster, DevClusterOptions};

use super::run_browser_script;

const CONFIG: &str = "
--- { kind: Agent, name: ada, password: ada-secret, role: admin }
--- { kind: Queue, name: support, title: Support }
--- { kind: Skill, name: french, title: French }
--- { kind: Tenant, name: initech }
--- { kind: Queue, name: reports, tenant: initech }
";

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn units_and_custom_roles_limit_the_pages_and_a_tenant_is_deleted() -> anyhow::Result<()> {
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(CONFIG))?;
    run_browser_script(&mut cluster, "business-units", "", |_, request| {
        bail!("unknown request from the browser script: {request}")
    })
}
