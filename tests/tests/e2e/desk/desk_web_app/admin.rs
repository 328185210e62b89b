//! Tests the administration pages: users, the forms that are derived from the schema, concurrent
//! edits, bulk changes, the version history, API tokens and webhooks.

use std::{fmt::Write as _, fs, sync::Arc};

use anyhow::ensure;
use tests::{
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::run_browser_script;

const CONFIG: &str = "
--- { kind: Centre, name: main, zone: Europe/Berlin, results: [Solved] }
--- { kind: Skill, name: english }
--- { kind: Queue, name: support, title: '=1+1 <b>Übel</b>', keys: { '#': hang-up, 1: { message: { queue: support } } } }
--- { kind: Queue, name: sales, title: Sales }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Webhook, name: crm, url: 'http://127.0.0.1:PORT/hook', secret: missing, events: call.ended }
--- { kind: Agent, name: ada, password: ada-secret, role: admin }
--- { kind: Agent, name: otto, password: otto-secret, role: operator }
--- { kind: Agent, name: petra, password: petra-secret, role: supervisor, extension: '21' }
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: orders, title: Orders, tenant: acme }
--- { kind: Agent, name: chief, password: chief-secret, role: admin, tenant: acme }
";

/// Starts a cluster. It also returns a reserved port, which stands for the peer of a webhook or a
/// trunk.
fn start() -> anyhow::Result<(DevCluster, String)> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let port = ports.socket()?.local_addr()?.port().to_string();
    let options = DevClusterOptions::with_config(&CONFIG.replace("PORT", &port));
    Ok((DevCluster::start_on(ports, DevClusterOptions { nodes: 1, ..options })?, port))
}

#[test]
fn manager_administers_the_centre_without_yaml() -> anyhow::Result<()> {
    let (mut cluster, port) = start()?;
    run_browser_script(&mut cluster, "admin", &port, |_, _| Ok(()))
}

#[test]
fn tenant_admin_creates_a_scoped_token_and_sets_up_a_webhook() -> anyhow::Result<()> {
    let (mut cluster, _) = start()?;
    run_browser_script(&mut cluster, "integrations", "", |_, _| Ok(()))
}

#[test]
#[ignore = "measures the time from input to paint, which needs an idle machine"]
fn list_of_ten_thousand_users_stays_responsive() -> anyhow::Result<()> {
    let (mut cluster, _) = start()?;
    let mut users = String::new();
    for n in 0..10_000 {
        writeln!(users, "--- {{ kind: Agent, name: u{n}, title: User {n}, queues: [sales] }}")?;
    }
    let file = cluster.dir().join("users.yaml");
    fs::write(&file, users)?;
    ensure!(cluster.cordctl(&["apply", "-f", &file.to_string_lossy()])?.status.success());
    run_browser_script(&mut cluster, "admin", "many-users", |_, _| Ok(()))
}
