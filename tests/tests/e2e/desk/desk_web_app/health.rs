//! Tests the System health page, and the state of trunks in their list and on their pages.

use tests::{
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::stoppable_servers::StoppableServer,
};

use super::run_browser_script;

const CONFIG: &str = "
--- { kind: Queue, name: support }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], hosts: [{ host: 127.0.0.1, port: PORT }] }
--- { kind: Webhook, name: archive, url: 'http://127.0.0.1:PORT/', secret: missing, events: call.ended }
--- { kind: Agent, name: ada, password: ada-secret, role: admin }
--- { kind: Agent, name: vera, password: vera-secret, role: viewer }
--- { kind: Tenant, name: acme }
--- { kind: Agent, name: chief, password: chief-secret, role: admin, tenant: acme }
--- { kind: Webhook, name: crm, tenant: acme, url: 'http://127.0.0.1:PORT/', secret: missing, events: call.ended }
";

#[test]
fn admins_see_the_health_of_their_own_dependencies() -> anyhow::Result<()> {
    let carrier = StoppableServer::sip()?;
    carrier.respond_with(503);
    let config = CONFIG.replace("PORT", &carrier.address.port().to_string());
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(&config))?;

    // The test fails for want of the secret, which makes the webhook down.
    cluster.cordctl(&["--tenant", "acme", "webhook", "test", "crm"])?;
    run_browser_script(&mut cluster, "health", "", |_, _| Ok(()))
}
