//! Tests that one tenant's reports delay nobody else, and that a report stops in PostgreSQL when its
//! client goes away. A table lock holds the reports, so the test needs no large history.

use std::{
    io::Write as _,
    net::TcpStream,
    process::{Command, Stdio},
    time::Duration,
};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use tests::{
    condition_polling::{wait_for, wait_with_timeout},
    http_client,
    processes::dev_cluster::{DevCluster, DevClusterOptions, binary},
};
use tokio::runtime::Runtime;

const CONFIG: &str = "\
--- { kind: Queue, name: support }
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: sales, tenant: acme }
";
/// This is shorter than the 15 seconds after which a report would end anyway.
const STOP_TIMEOUT: Duration = Duration::from_secs(7);

#[test]
fn abandoned_reports_stop_with_a_separate_worker() -> anyhow::Result<()> {
    let database = TestDatabase::postgres();
    let dev_flags = vec![format!("--database={}", database.url())];
    let options = DevClusterOptions { dev_flags, ..DevClusterOptions::one_node(CONFIG) };
    abandon_reports(DevCluster::start(options)?, &database)
}

#[test]
fn abandoned_reports_stop_with_an_embedded_worker() -> anyhow::Result<()> {
    let database = TestDatabase::postgres();
    let flags = vec![format!("--database={}", database.url())];
    let options = DevClusterOptions {
        dev_flags: flags.clone(),
        node_flags: flags,
        ..DevClusterOptions::one_node(CONFIG)
    };
    let mut cluster = DevCluster::start(options)?;
    cluster.kill("w1")?;
    abandon_reports(cluster, &database)
}

fn abandon_reports(mut cluster: DevCluster, database: &TestDatabase) -> anyhow::Result<()> {
    let desk = cluster.desk()?;
    let (busy, quiet) = (authorization(&cluster, "acme")?, authorization(&cluster, "main")?);
    let succeeds = |authorization: &str, path: &str| {
        let response = http_client::send(desk, &format!("GET /api/v1{path}"), authorization, "");
        response.is_ok_and(|(head, _)| head.contains(" 200 "))
    };
    wait_for("the database is attached", || succeeds(&busy, "/reports/agents").then_some(()))?;

    let (runtime, db) = (Runtime::new()?, database.open());
    let mut lock = runtime.block_on(db.begin())?;
    runtime.block_on(lock.execute("SET LOCAL idle_in_transaction_session_timeout = 0", &[]))?;
    runtime.block_on(lock.execute("LOCK TABLE stored_agent_states", &[]))?;
    let wait_for_reports = |step: &str, expected: usize| {
        // A background job that waits for the same lock is in a write transaction.
        let sql = "SELECT query FROM pg_stat_activity
            WHERE wait_event_type = 'Lock' AND backend_xid IS NULL";
        let mut running = Ok(Vec::<String>::new());
        let reached = wait_with_timeout(step, STOP_TIMEOUT, || {
            running = runtime.block_on(db.fetch_all(sql, &[]));
            running.as_ref().is_ok_and(|running| running.len() == expected).then_some(())
        });
        reached.with_context(|| format!("expected {expected} statements, but found {running:?}"))
    };

    let mut clients = Vec::new();
    for _ in 0..12 {
        let mut client = TcpStream::connect(desk)?;
        write!(client, "GET /api/v1/reports/agents HTTP/1.1\r\nHost: {desk}\r\n{busy}\r\n\r\n")?;
        clients.push(client);
    }
    wait_for_reports("the reports start", 3)?;
    ensure!(succeeds(&busy, "/contacts"), "a tenant's reports do not block its searches");
    ensure!(succeeds(&quiet, "/reports/contacts"), "another tenant's report finds a connection");
    wait_for_reports("the reports still run", 3)?;
    drop(clients);
    wait_for_reports("the reports stop", 0)?;

    let mut cordctl = Command::new(binary("cordctl")?);
    cordctl.arg("--dev").arg(cluster.dir()).args(["--tenant", "acme", "agent", "activity"]);
    let mut cordctl = cordctl.stdout(Stdio::null()).spawn()?;
    let started = wait_for_reports("the query of cordctl starts", 1);
    cordctl.kill()?;
    cordctl.wait()?;
    started?;
    wait_for_reports("the query of cordctl stops", 0)?;

    runtime.block_on(lock.rollback())?;
    ensure!(succeeds(&busy, "/reports/agents"), "the next report is not cancelled");
    Ok(())
}

/// Creates an API token, and returns its header line.
fn authorization(cluster: &DevCluster, tenant: &str) -> anyhow::Result<String> {
    let created =
        cluster.query(&["--tenant", tenant, "token", "create", "bi", "--role", "admin"])?;
    Ok(format!("Authorization: Bearer {}", created["token"].as_str().context("no token")?))
}
