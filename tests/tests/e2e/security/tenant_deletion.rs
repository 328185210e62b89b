//! Deletes a tenant: the preview, the grace period, a legal hold, a failover and a restored database.

use std::{fs, path::Path, sync::Arc};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use serde_json::Value;
use tests::{
    condition_polling::{wait_for, wait_for_command},
    history_sql,
    phones::{sip_test_phone::TestCallState, test_caller::TestCaller},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::browser::{Browser, ensure_refused};

const CONFIG: &str = "
--- { kind: Queue, name: support }
--- { kind: Flow, name: front, steps: [{ recording: start }, { queue: support }] }
--- { kind: Number, name: '5000', route: { flow: front } }
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: zebra, tenant: acme }
--- { kind: Flow, name: front, tenant: acme, steps: [{ recording: start }, { queue: zebra }] }
--- { kind: Number, name: '6000', tenant: acme, route: { flow: front } }
--- { kind: Agent, name: eve, tenant: acme, role: admin, password: eve-secret }
";

/// Makes a recorded call, and returns the recording's ID.
fn record(
    cluster: &DevCluster,
    caller: &TestCaller,
    tenant: &str,
    number: &str,
) -> anyhow::Result<String> {
    caller.phone.hang_up(&caller.call(cluster.sip(1), number)?.0);
    cluster.query_until(&["--tenant", tenant, "contact", "list"], |it| it[0].is_object())?;
    let list = ["--tenant", tenant, "recording", "list"];
    let recordings = cluster.query_until(&list, |it| it[0]["state"] == "ready")?;
    Ok(recordings[0]["id"].as_str().context("the recording has no ID")?.to_owned())
}

fn wait_for_state(cluster: &DevCluster, state: &str) -> anyhow::Result<Value> {
    let wait = || cluster.query_until(&["tenant", "deletions"], |all| all[0]["state"] == state);
    wait().or_else(|_| wait())
}

/// Returns the paths of all files below a folder.
fn files(folder: &Path) -> String {
    let entries = fs::read_dir(folder).into_iter().flatten().flatten().map(|entry| entry.path());
    entries
        .map(|path| if path.is_dir() { files(&path) } else { format!("{}\n", path.display()) })
        .collect()
}

#[test]
fn tenant_is_suspended_and_then_deleted_unless_it_has_a_legal_hold() -> anyhow::Result<()> {
    let (database, ports) = (TestDatabase::sqlite(), Arc::new(ReservedPortRange::reserve()?));
    let caller = TestCaller::open(&ports)?;
    let dev_flags = vec![format!("--database={}", database.url())];
    let options = DevClusterOptions { dev_flags, ..DevClusterOptions::with_config(CONFIG) };
    let mut cluster = DevCluster::start_on(ports, options)?;
    let kept = record(&cluster, &caller, "main", "5000")?;
    let held = record(&cluster, &caller, "acme", "6000")?;
    cluster.query(&["--tenant", "acme", "recording", "hold", &held, "--reason", "lawsuit"])?;
    let mut eve = Browser::logged_in(cluster.desk()?, "eve@acme", "eve-secret")?;

    let preview = cluster.query(&["tenant", "delete", "acme", "--dry-run"])?;
    ensure!(
        preview["history"]["contacts"] == 1 && preview["phone_numbers"][0] == "6000",
        "{preview}"
    );
    ensure!(preview["waiting_for"][0] == "the release of 1 legal hold", "{preview}");
    ensure!(eve.has_session()?);
    ensure_refused(cluster.query(&["tenant", "delete", "main", "--yes"]), "cannot be deleted")?;

    // During the grace period nothing works, and everything can come back.
    let is_answered = |cluster: &DevCluster| {
        let call = caller.phone.call(cluster.sip(1), "6000", "1234");
        let state = caller.phone.wait(&call, "the call has a final response", |call| {
            matches!(call.state, TestCallState::Up | TestCallState::Ended(_))
        });
        caller.phone.hang_up(&call);
        state.is_ok_and(|call| call.state == TestCallState::Up)
    };
    cluster.query(&["tenant", "delete", "acme", "--yes"])?;
    eve.wait_for_logout()?;
    ensure!(eve.log_in("eve@acme", "eve-secret")?["name"].is_null());
    wait_for_command("the number is out of service", || (!is_answered(&cluster)).then_some(()))?;
    cluster.query(&["tenant", "cancel-deletion", "acme"])?;
    Browser::logged_in(cluster.desk()?, "eve@acme", "eve-secret")?;
    wait_for_command("the number is in service", || is_answered(&cluster).then_some(()))?;

    // The hold outlasts the grace period and the leader.
    cluster.query(&["tenant", "delete", "acme", "--at", "+5s", "--yes"])?;
    let leader = cluster.leader(0)?;
    cluster.kill(&leader)?;
    cluster.restart(&leader)?;
    ensure!(wait_for_state(&cluster, "suspended")?[0]["waiting_for"][0].is_string());
    let audio = |cluster: &DevCluster| files(&cluster.dir().join("recordings"));
    ensure!(audio(&cluster).contains(&held), "{}", audio(&cluster));
    let backup = database.back_up("before");
    cluster.query(&["--tenant", "acme", "recording", "release", &held])?;
    wait_for_state(&cluster, "deleted")?;

    let tenants = || history_sql::query(&database, "SELECT DISTINCT tenant FROM contacts");
    ensure!(tenants()? == ["main"]);
    ensure!(
        audio(&cluster).contains(&kept) && !audio(&cluster).contains(&held),
        "{}",
        audio(&cluster)
    );
    for command in [&["get"][..], &["queue", "list"], &["call", "list", "--ended"], &["history"]] {
        let output = cluster.cordctl(command)?;
        let text = String::from_utf8_lossy(&output.stdout);
        ensure!(output.status.success() && !text.contains("zebra"), "{command:?}: {output:?}");
    }
    wait_for_command("the record stream has nothing of the tenant", || {
        let records = cluster.cordctl(&["records", "-o", "json"]).ok()?;
        let text = String::from_utf8_lossy(&records.stdout);
        let is_left = |line: &str| line.contains("acme") && !line.contains(r#""type":"audit""#);
        (text.contains("support") && !text.lines().any(is_left)).then_some(())
    })?;
    ensure_refused(cluster.apply("{ kind: Tenant, name: acme }"), "stays reserved")?;

    // The number and the agent's name are free for another tenant.
    cluster.apply("--- { kind: Number, name: '6000', route: { queue: support } }\n--- { kind: Agent, name: eve }")?;
    wait_for_command("the number is in service", || is_answered(&cluster).then_some(()))?;
    ensure!(eve.log_in("eve", "eve-secret")?["name"].is_null());

    let users = history_sql::query(&database, "SELECT DISTINCT who FROM stored_audit_log")?;
    ensure!(users.iter().any(|it| it == "eve"), "the audit records are gone: {users:?}");

    // A restored database loses the tenant again.
    cluster.kill("w1")?;
    database.restore(&backup);
    ensure!(tenants()?.len() == 2);
    cluster.restart("w1")?;
    let is_gone = || {
        wait_for("the tenant's rows are deleted", || tenants().ok().filter(|it| it == &["main"]))
    };
    (0..3).find_map(|_| is_gone().ok()).map(drop).context("the tenant is back")
}

#[test]
fn minimum_retention_postpones_the_deletion() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let centre =
        "--- { kind: Centre, name: acme, tenant: acme, recording_minimum_retention_days: 1 }\n";
    let cluster =
        DevCluster::start_on(ports, DevClusterOptions::one_node(&format!("{CONFIG}{centre}")))?;
    record(&cluster, &caller, "acme", "6000")?;
    cluster.query(&["tenant", "delete", "acme", "--at", "+5s", "--yes"])?;
    wait_for("the deletion waits", || {
        let all = wait_for_state(&cluster, "suspended").ok()?;
        all[0]["waiting_for"].to_string().contains("minimum retention").then_some(())
    })
}
