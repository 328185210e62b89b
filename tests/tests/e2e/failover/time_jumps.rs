//! Follows docs/guides/sres/runbooks.md after the only node has started with a clock that is far ahead.

use std::sync::Arc;

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::{unix_ms, wait_for, wait_for_command},
    fixtures::call_fixture::CallFixture,
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output, dev_cluster::DevClusterOptions,
        faulty_machines::FaultyMachines,
    },
};

/// With a longer jump, the node would not start, because its certificate has expired.
const JUMP_SECONDS: i64 = 300 * 24 * 3_600;
const CONFIG: &str = "\
--- { kind: Centre, name: main, recording: { inbound: always }, history_retention_days: 180,
      recording_retention_days: 90, recording_minimum_retention_days: 90 }
--- { kind: Tenant, name: acme }";

struct Installation {
    calls: CallFixture,
    machines: FaultyMachines,
}

impl Installation {
    fn start() -> anyhow::Result<Self> {
        let machines = FaultyMachines::new()?;
        let environment = machines.environment();
        let options = DevClusterOptions { environment, ..DevClusterOptions::one_node("") };
        let calls =
            CallFixture::start_with_options(Arc::new(ReservedPortRange::reserve()?), options)?;
        wait_for_command("the worker can store recordings", || calls.cluster.apply(CONFIG).ok())?;
        calls.cluster.query_until(&["--tenant", "acme", "agent", "list"], Value::is_array)?;
        Ok(Self { calls, machines })
    }

    fn restart_with_offset(&mut self, seconds: i64, fault: &str) -> anyhow::Result<()> {
        let cluster = &mut self.calls.cluster;
        cluster.terminate("n1")?;
        self.machines.set_clock_offset("n1", seconds)?;
        cluster.restart("n1")?;
        wait_for("the node is ready", || cluster.is_ready("n1").ok()?.then_some(()))?;
        cluster.query_until(&["status"], |it| it["faults"].to_string().contains(fault))?;
        wait_for("the gateway is ready", || cluster.is_ready("g1").ok()?.then_some(()))
    }

    /// Makes a call, and returns its recording.
    fn record_call(&self) -> anyhow::Result<Value> {
        let (call, agent_call) = self.calls.connect_to_anna()?;
        let id = self.calls.call_id()?;
        self.calls.hang_up(&call, &self.calls.anna, &agent_call)?;
        let list = ["recording", "list", "--call", &id];
        Ok(self.calls.cluster.query_until(&list, |rows| rows[0]["state"] == "ready")?[0].take())
    }

    fn expect_refusal(&self, command: &[&str], reason: &str) -> anyhow::Result<()> {
        wait_for_command(&format!("{command:?} is refused with: {reason}"), || {
            let output = self.calls.cluster.cordctl(command).ok()?;
            assert!(!output.status.success(), "{command:?} has succeeded");
            combined_output(&output).contains(reason).then_some(())
        })
    }

    /// Waits until both retention jobs have finished a round after the jump.
    fn wait_for_retention(&self) -> anyhow::Result<()> {
        let sql = format!(
            "SELECT COUNT(*) FROM job_leases WHERE kind LIKE '%retention' AND tenant = 'main' \
             AND NOT is_running AND due_ms - started_ms >= 3600000 AND started_ms > {}",
            unix_ms() + 86_400_000
        );
        wait_for_command("retention has run", || (self.sql(&sql).ok()? == "2").then_some(()))
    }

    fn sql(&self, sql: &str) -> anyhow::Result<String> {
        let mut sqlite = std::process::Command::new("sqlite3");
        sqlite.args(["-cmd", ".timeout 10000"]).arg(self.calls.cluster.dir().join("history.db"));
        Ok(combined_output(&sqlite.arg(sql).output()?).trim().to_owned())
    }
}

#[test]
fn skipped_time_deletes_nothing_until_an_admin_confirms_it() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    let recording = it.record_call()?;
    let recording = recording["id"].as_str().context("the recording has no ID")?;

    it.restart_with_offset(JUMP_SECONDS, "the time has jumped by 300 days")?;
    it.wait_for_retention()?;
    it.expect_refusal(&["recording", "delete", recording], "minimum retention period")?;
    it.expect_refusal(&["clock", "confirm"], "differs from this machine's")?;
    let counts = "SELECT COUNT(*), (SELECT COUNT(*) FROM recordings) FROM contacts";
    assert_eq!(it.sql(counts)?, "1|1");
    let skipped = it.calls.cluster.metric("n1", "cordboard_node_time_skipped_seconds")?;
    ensure!(skipped >= JUMP_SECONDS as f64, "{skipped}");

    it.calls.cluster.query(&["clock", "confirm", "--force"])?;
    it.calls.cluster.query_until(&["status"], |status| status["faults"].is_null())?;
    wait_for_command("retention deletes the call", || (it.sql(counts).ok()? == "0|0").then_some(()))
}

#[test]
fn repair_sets_the_time_back_during_a_call() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    it.restart_with_offset(JUMP_SECONDS, "the time has jumped")?;
    it.calls.cluster.apply("{ kind: Queue, name: added }")?;
    it.restart_with_offset(0, "the time of tenant acme is 300 days ahead")?;
    it.expect_refusal(&["clock", "confirm"], "cordctl clock repair")?;

    let cluster = &it.calls.cluster;
    // This is the length of each recording, and more than one chunk.
    let talk = || std::thread::sleep(std::time::Duration::from_secs(2));
    let before_ms = unix_ms();
    let (call, agent_call) = it.calls.connect_to_anna()?;
    let id = it.calls.call_id()?;
    talk();
    let changes = cluster.query(&["clock", "repair"])?;
    ensure!(
        changes.as_array().map(Vec::len) == Some(3),
        "the directory and two tenants: {changes}"
    );
    talk();
    it.calls.check_two_way_audio(&call, &it.calls.anna, &agent_call)?;
    it.calls.hang_up(&call, &it.calls.anna, &agent_call)?;

    let shown = cluster.query_until(&["call", "show", &id], |call| call["record"].is_object())?;
    for field in ["offered_at_ms", "ended_at_ms"] {
        let at_ms = shown["record"][field].as_u64().unwrap_or(0);
        ensure!((before_ms - 1_000..unix_ms() + 1_000).contains(&at_ms), "{field}: {shown}");
    }
    ensure!(cluster.query(&["status"])?["faults"].is_null());
    ensure!(cluster.query(&["clock", "repair"])? == json!([]));

    // The call has one recording from before the repair, and one from after it.
    let is_whole = |it: &Value| it["duration_ms"].as_u64() > Some(1_500) && it["gaps"] == json!([]);
    let are_whole =
        |rows: &Value| (0..2).all(|at| rows[at]["state"] == "ready" && is_whole(&rows[at]));
    cluster.query_until(&["recording", "list", "--call", &id], are_whole).map(drop)
}
