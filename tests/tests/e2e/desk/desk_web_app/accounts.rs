//! Tests invitations, password resets, deactivation, the user import, the version history and the
//! audit log in a browser.

use std::{fs, sync::Arc};

use anyhow::{bail, ensure};
use tests::{
    phones::test_caller::TestCaller,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::third_party_servers::SmtpTestServer,
};

use super::run_browser_script;

const CONFIG: &str = "
--- { kind: Queue, name: support, title: Support }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Tenant, name: acme }
--- { kind: Agent, name: ada, title: Ada Brandt, password: ada-secret, role: admin, email: ada@example.com }
--- { kind: Agent, name: otto, password: otto-secret, role: operator }
--- { kind: Agent, name: aldo, password: aldo-secret, role: auditor }
--- { kind: Agent, name: tom, title: Tom Weber, password: tom-secret, queues: [support], email: tom@example.com }
--- { kind: Agent, name: sso-user, email: sso@example.com }
--- { kind: Agent, name: zoe, password: zoe-secret, role: admin, tenant: acme }
";

#[test]
fn users_are_invited_deactivated_and_audited() -> anyhow::Result<()> {
    let (server, ports) = (SmtpTestServer::start()?, Arc::new(ReservedPortRange::reserve()?));
    let caller = TestCaller::open(&ports)?;
    let options = DevClusterOptions {
        node_flags: server.node_flags(),
        ..DevClusterOptions::one_node(CONFIG)
    };
    let mut cluster = DevCluster::start_on(ports, options)?;
    run_browser_script(
        &mut cluster,
        "accounts",
        &server.folder(),
        |cluster, request| match request {
            "a customer calls" => caller.call(cluster.sip(1), "5000").map(drop),
            "the call is still up" => {
                let calls = cluster.query(&["call", "list"])?;
                ensure!(calls[0]["state"] == "talking" && calls[0]["agent"] == "tom", "{calls}");
                Ok(())
            }
            other => bail!("unknown request from the browser script: {other}"),
        },
    )?;

    // A certificate's request belongs to the tenant that it names, unless it changes another one. A
    // name that a client supplies cannot put an entry into a tenant's log.
    let file = cluster.dir().join("tenant acme, forged.yaml");
    fs::write(&file, "{ kind: Queue, name: only-for-main }")?;
    let path = file.display().to_string();
    cluster.query(&["--tenant", "acme", "apply", "-f", &path])?;
    cluster.query(&["apply", "-f", &path])?;
    cluster.query(&["--tenant", "acme", "agent", "deactivate", "zoe"])?;
    let own = cluster.query_until(&["--tenant", "acme", "audit", "search"], |entries| {
        entries[0]["subject"] == "agent zoe: deactivate" && entries[0]["outcome"] == "done"
    })?;
    ensure!(!own.to_string().contains("forged"), "{own}");
    let main = cluster.query(&["audit", "search"])?.to_string();
    ensure!(main.contains("only-for-main") && !main.contains("zoe: deactivate"), "{main}");

    let audit = cluster.query(&["audit", "--limit", "0"])?.to_string();
    for text in [audit, cluster.logs()] {
        ensure!(!text.contains("password=") && !text.contains("horse"), "a secret was logged");
    }
    Ok(())
}
