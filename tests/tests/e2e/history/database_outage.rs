//! Makes more calls during an outage of PostgreSQL than `--record-buffer` holds, once with room on
//! the node's disk and once without. The tests need root and `unshare`.

mod backlog;
mod bulk_calls;

use std::{fs, os::unix::fs::PermissionsExt as _, process::Command, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use serde_json::{Value, json};
use tempfile::TempDir;
use tests::{
    audio::recording_comparison::{Channel, DownloadedRecording},
    condition_polling::{unix_ms, wait_for, wait_for_command_with_timeout},
    fixtures::call_fixture::CallFixture,
    history_sql::query,
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions, binary},
    },
};

use bulk_calls::BulkCalls;

const RECORDED_CALLS: usize = 20;
const OTHER_CALLS: usize = 1_800;
const RECORDED_QUEUE: &str =
    "{ kind: Queue, name: support, wrap_up_seconds: 0, recording: always }";
const CATCH_UP_TIMEOUT: Duration = Duration::from_secs(120);

/// A cluster whose database has been down for all calls but the first.
struct Outage {
    bulk: BulkCalls,
    calls: CallFixture,
    database: TestDatabase,
    /// When the first and the last recorded call of the outage were made.
    recorded_ms: (u64, u64),
    _folder: TempDir,
}

impl Outage {
    fn start() -> anyhow::Result<Self> {
        // The cluster gets its own mount namespace, in which the node's records are on a small disk.
        let folder = tempfile::tempdir()?;
        let program = folder.path().join("cordboard");
        let real = binary("cordboard")?;
        fs::write(
            &program,
            format!("#!/bin/sh\nexec unshare --mount '{}' \"$@\"\n", real.display()),
        )?;
        fs::set_permissions(&program, fs::Permissions::from_mode(0o755))?;

        let mut database = TestDatabase::postgres();
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let options = DevClusterOptions {
            program: Some(program),
            dev_flags: vec!["--open".into(), format!("--database={}", database.url())],
            node_flags: vec!["--record-buffer=10000".into()],
            ..DevClusterOptions::one_node(&bulk_calls::config(ports.next_port()?))
        };
        let mut calls = CallFixture::start_with_options(ports, options)?;
        calls.cluster.terminate("n1")?;
        in_node_folder(
            &mut calls.cluster,
            "mv outbox old; mkdir outbox; mount -t tmpfs -o size=256m records outbox; cp -a old/. outbox",
        )?;
        calls.cluster.restart("n1")?;
        calls.cluster.query(&["status", "--wait"])?;
        wait_for("the worker can store recordings", || calls.cluster.apply(RECORDED_QUEUE).ok())?;
        record_call(&calls)?;
        calls.cluster.query_until(&["recording", "list"], |rows| rows[0]["state"] == "ready")?;

        database.stop();
        let began_ms = unix_ms();
        (0..RECORDED_CALLS).try_for_each(|_| record_call(&calls))?;
        let recorded_ms = (began_ms, unix_ms());
        let mut bulk = BulkCalls::attach(calls.cluster.process("n1")?.grpc)?;
        bulk.make(OTHER_CALLS)?;
        Ok(Self { bulk, calls, database, recorded_ms, _folder: folder })
    }

    /// Waits until the database has caught up, and returns the number of contacts that are missing.
    fn count_missing(&mut self) -> anyhow::Result<usize> {
        self.bulk.wait_for_export(&self.database, CATCH_UP_TIMEOUT)?;
        let stored = query(&self.database, "SELECT 1 FROM contacts")?.len();
        Ok(1 + RECORDED_CALLS + self.bulk.made - stored)
    }
}

#[test]
#[ignore = "takes a minute; `make nightly` runs it"]
fn nothing_is_lost_while_the_disk_has_room() -> anyhow::Result<()> {
    let mut outage = Outage::start()?;
    outage.database.start();
    ensure!(outage.count_missing()? == 0);
    let cluster = &mut outage.calls.cluster;
    wait_for_recordings(cluster, "recording list", "ready", 1 + RECORDED_CALLS)?;

    let status = cluster.query_until(&["status"], |it| it["history"]["lag_ms"] == 0)?;
    ensure!(
        status["losses"].is_null() && status["history"]["quarantined_audio"].is_null(),
        "{status}"
    );
    expect(cluster, "status", &["up to date", "reaches back 36d00h, and holds 36d00h"])?;
    ensure!(cluster.metric("n1", "cordboard_node_journal_reach_seconds")? > 35.0 * 86_400.0);
    ensure!(cluster.metric("n1", "cordboard_node_directory_size_bytes")? > 10_000.0);
    Ok(())
}

#[test]
#[ignore = "takes a minute; `make nightly` runs it"]
fn a_full_disk_is_named_as_a_loss_and_the_audio_waits_in_quarantine() -> anyhow::Result<()> {
    let mut outage = Outage::start()?;
    // The node can give the number of lost records only if it has had the time to count them.
    outage
        .calls
        .cluster
        .query_until(&["status"], |it| it["history"]["buffer_percent"].as_u64() >= Some(3))?;
    let fill = "fallocate -l $(($(df -m --output=avail outbox | tail -1) - 24))M outbox/filler";
    in_node_folder(&mut outage.calls.cluster, fill)?;
    outage.bulk.make(bulk_calls::AGENTS)?;
    outage.calls.cluster.query_until(&["status"], |it| it["history"]["buffer_percent"] == 100)?;
    in_node_folder(&mut outage.calls.cluster, "rm outbox/filler")?;
    outage.database.start();
    check_erasure_awaits_reindex(&outage.calls.cluster)?;
    let missing = outage.count_missing()? as u64;

    let cluster = &mut outage.calls.cluster;
    let ids =
        wait_for_recordings(cluster, "recording quarantine list", "quarantined", RECORDED_CALLS)?;
    cluster.kill("n1")?;
    cluster.restart("n1")?;
    let status = cluster.query_until(&["status"], |it| {
        it["history"]["quarantined_audio"]
            == json!([{ "tenant": "main", "recordings": RECORDED_CALLS }])
    })?;
    let [amount, from_ms, until_ms] = ["amount", "from_ms", "until_ms"]
        .map(|name| status["losses"][0][name].as_u64().unwrap_or(0));
    ensure!(
        (5 * missing..20 * missing).contains(&amount),
        "{missing} contacts are missing: {status}"
    );
    ensure!(from_ms <= outage.recorded_ms.0 && outage.recorded_ms.1 <= until_ms, "{status}");

    let loss = format!("shard 1 lost {amount} CDRs and events between");
    expect(cluster, "status", &[&loss, "but data was lost", "20 recordings of tenant main"])?;
    expect(cluster, "doctor", &[&loss, "recordings in quarantine: 20"])?;
    expect(cluster, "audit --limit 200", &[&loss])?;
    wait_for("the metric shows the loss", || {
        (cluster.metric("n1", "cordboard_node_data_losses").ok()? > 0.0).then_some(())
    })?;

    check_another_tenant(cluster, &ids[0])?;
    decide(cluster, &ids)?;
    cluster.query(&["database", "resume"])?;
    cluster.query_until(&["status"], |it| {
        it["losses"].is_null() && it["history"]["quarantined_audio"].is_null()
    })?;
    Ok(())
}

/// The first attempts come before the export has noticed its gap.
fn check_erasure_awaits_reindex(cluster: &DevCluster) -> anyhow::Result<()> {
    wait_for_command_with_timeout("an erasure reaches the database", CATCH_UP_TIMEOUT, || {
        let output = cluster.cordctl(&["forget", "+4915112349999", "--dry-run"]).ok()?;
        let text = combined_output(&output);
        assert!(text.contains("incomplete"), "{text}");
        text.contains("pending reindex").then_some(())
    })
}

fn check_another_tenant(cluster: &DevCluster, id: &str) -> anyhow::Result<()> {
    cluster.apply("{ kind: Tenant, name: acme }")?;
    let status = cluster.query_until(&["status", "--tenant", "acme"], Value::is_object)?;
    ensure!(status["history"]["quarantined_audio"].is_null(), "{status}");
    ensure!(status["losses"][0].is_object() && status["losses"][0]["amount"].is_null(), "{status}");
    for action in ["release", "delete"] {
        expect(
            cluster,
            &format!("recording quarantine {action} {id} --tenant acme"),
            &["no such recording"],
        )?;
    }
    Ok(())
}

/// Releases three recordings, and deletes the others.
fn decide(cluster: &DevCluster, ids: &[String]) -> anyhow::Result<()> {
    let [first, second, held, ..] = ids else { anyhow::bail!("too few recordings: {ids:?}") };
    let file = cluster.dir().join("refused.ogg");
    expect(
        cluster,
        &format!("recording get {first} --to {}", file.display()),
        &["is in quarantine"],
    )?;
    wait_for_recordings(cluster, "recording list", "ready", 1)?;

    expect(cluster, &format!("recording quarantine release {first} {second}"), &["2 released"])?;
    wait_for_recordings(cluster, "recording list", "ready", 3)?;
    let shown = cluster.query(&["recording", "show", first])?;
    let [start_ms, duration_ms] =
        ["started_at_ms", "duration_ms"].map(|name| shown[name].as_u64().unwrap_or(0));
    let audio = DownloadedRecording::get(cluster, first)?;
    ensure!(
        audio.has_frequency(Channel::Customer, 500, start_ms..start_ms + duration_ms),
        "{shown}"
    );

    expect(
        cluster,
        "forget +4930999999 --yes --tenant main",
        &["quarantined audio", "may include this person"],
    )?;
    cluster.query(&["recording", "hold", held, "--reason", "case-7"])?;
    expect(
        cluster,
        "recording quarantine delete --from=-1h",
        &["17 deleted, 1 refused", "case-7"],
    )?;
    expect(cluster, "recording quarantine release --all", &["0 released", "--despite-erasures"])?;
    expect(cluster, "recording quarantine release --all --despite-erasures", &["1 released"])?;
    wait_for_recordings(cluster, "recording list", "ready", 4)?;
    expect(
        cluster,
        "audit --limit 200 -o json",
        &ids.iter().map(String::as_str).collect::<Vec<_>>(),
    )
}

fn record_call(calls: &CallFixture) -> anyhow::Result<()> {
    calls.customer.rtp.clear();
    calls.anna.rtp.clear();
    let (call, agent_call) = calls.connect_to_anna()?;
    calls.hang_up(&call, &calls.anna, &agent_call)
}

/// Runs a script in the node's data directory, as the cluster's processes see it.
fn in_node_folder(cluster: &mut DevCluster, script: &str) -> anyhow::Result<()> {
    let mut command = Command::new("nsenter");
    command.args(["--mount", "--target", &cluster.pid("g1")?.to_string(), "sh", "-ec"]);
    let output =
        command.arg(format!("cd \"$0\"; {script}")).arg(cluster.dir().join("n1")).output()?;
    ensure!(output.status.success(), "{script}: {}", combined_output(&output));
    Ok(())
}

/// Runs `cordctl`, whose output must contain each of the texts.
fn expect(cluster: &DevCluster, line: &str, texts: &[&str]) -> anyhow::Result<()> {
    let output = combined_output(&cluster.cordctl(&line.split(' ').collect::<Vec<_>>())?);
    ensure!(
        texts.iter().all(|text| output.contains(text)),
        "{line}: expected {texts:?} in {output}"
    );
    Ok(())
}

/// Waits until a list has this many recordings, all in one state, and returns their IDs.
fn wait_for_recordings(
    cluster: &DevCluster,
    list: &str,
    state: &str,
    count: usize,
) -> anyhow::Result<Vec<String>> {
    let mut rows = Value::Null;
    let ids = wait_for_command_with_timeout(
        &format!("{count} recordings are {state}"),
        CATCH_UP_TIMEOUT,
        || {
            rows = cluster.query(&list.split(' ').collect::<Vec<_>>()).ok()?;
            let id = |row: &Value| {
                row["id"].as_str().filter(|_| row["state"] == state).map(str::to_owned)
            };
            rows.as_array().filter(|rows| rows.len() == count)?.iter().map(id).collect()
        },
    );
    ids.with_context(|| rows.to_string())
}
