//! Follows docs/guides/compliance/recording-retention.md with recorded calls, while the cluster's clock moves through
//! the grace period and the minimum retention period.

use std::{fs, sync::Arc};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    condition_polling::{wait_for, wait_for_command},
    fixtures::call_fixture::CallFixture,
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions},
        fake_clock::FakeClock,
    },
};

const DAY_SECONDS: i64 = 24 * 3_600;
const CALLED_BACK: &str = "+4915112345678";
/// `PORT` stands for the phone that answers the callback.
const CONFIG: &str = "\
--- { kind: Centre, name: main, country: DE, recording: { inbound: always }, recording_retention_days: 2 }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32], prefixes: ['+'], hosts: [{ host: 127.0.0.1, port: PORT }] }
--- { kind: Queue, name: support, wrap_up_seconds: 0, callback: true, recording_retention_days: 30, recording_minimum_retention_days: 10 }
";
const WITHOUT_PERIODS: &str = "{ kind: Queue, name: support, wrap_up_seconds: 5 }";

#[test]
fn recordings_are_deleted_only_when_nothing_keeps_them() -> anyhow::Result<()> {
    let folder = tempfile::tempdir()?;
    let clock = FakeClock::new(folder.path().join("clock"))?;
    let environment = clock.environment().to_vec();
    let options = DevClusterOptions { environment, ..DevClusterOptions::one_node("") };
    let mut it = CallFixture::start_with_options(Arc::new(ReservedPortRange::reserve()?), options)?;
    let cluster = &it.cluster;
    let config = CONFIG.replace("PORT", &it.boris.port().to_string());
    wait_for("the worker can store recordings", || cluster.apply(&config).ok())?;

    let called_back = record_callback(&it)?;
    let (call, anna_call) = it.connect_to_anna()?;
    let support = end_call(&it, || it.hang_up(&call, &it.anna, &anna_call))?;
    let call = it.dial("5002");
    let clara_call = it.clara.wait_for_new_call(0)?.id;
    it.check_two_way_audio(&call, &it.clara, &clara_call)?;
    let sales = end_call(&it, || it.hang_up(&call, &it.clara, &clara_call))?;

    check_minimum_retention(cluster, &called_back)?;
    run_hold_commands_of_the_manual(cluster, &support)?;

    // The expiry in `sales` shows that a round of retention has run with the new configuration.
    let cluster = &mut it.cluster;
    clock.move_single_node(cluster, 8 * DAY_SECONDS)?;
    cluster.query(&["clock", "confirm", "--force"])?;
    shorten_retention(cluster)?;
    wait_for_audit(cluster, "Recordings.Expire", &sales)?;
    ensure!(recording_ids(cluster)? == [support.as_str(), called_back.as_str()]);
    ensure!(!cluster.cordctl(&["recording", "delete", &support])?.status.success());

    // Any change of the periods starts a round, which would otherwise wait for an hour.
    clock.move_single_node(cluster, 16 * DAY_SECONDS)?;
    cluster.query(&["clock", "confirm", "--force"])?;
    cluster.apply("{ kind: Queue, name: other, recording_retention_days: 9 }")?;
    wait_for_audit(cluster, "Recordings.Erase", &called_back)?;
    wait_for_audit(cluster, "Recordings.Expire", &support)?;
    cluster.query_until(&["recording", "list"], |rows| *rows == json!([])).map(drop)
}

/// Returns the recording of a callback to another number than the caller's.
fn record_callback(it: &CallFixture) -> anyhow::Result<String> {
    it.cluster.query(&["agent", "not-ready", "anna"])?;
    let _ = it.dial("5000");
    let id = it.call_id()?;
    it.call_command(&["callback", &id, "--number", CALLED_BACK])?;
    it.cluster.query(&["agent", "ready", "anna"])?;
    it.anna.wait_for_new_call(0)?;
    it.cluster.query_until(&["recording", "list"], |rows| !rows[0].is_null())?;
    end_call(it, || it.call_command(&["hangup", &id]).map(drop))
}

/// Ends the only call, and returns the ID of its recording when that is ready.
fn end_call(it: &CallFixture, end: impl FnOnce() -> anyhow::Result<()>) -> anyhow::Result<String> {
    let call = it.call_id()?;
    end()?;
    let list = ["recording", "list", "--call", &call];
    let rows = it.cluster.query_until(&list, |rows| rows[0]["state"] == "ready")?;
    rows[0]["id"].as_str().map(str::to_owned).context("the recording has no ID")
}

fn check_minimum_retention(cluster: &DevCluster, recording: &str) -> anyhow::Result<()> {
    let refused = combined_output(&cluster.cordctl(&["recording", "delete", recording])?);
    ensure!(refused.contains("minimum retention period lasts until"), "{refused}");

    // The caller's own number has all three calls, and the one in `sales` has no minimum.
    let preview = cluster.query(&["forget", "1234", "--dry-run"])?;
    ensure!(
        preview["deleted_recordings"] == 1 && preview["kept_recordings"][1].is_object(),
        "{preview}"
    );
    ensure!(store(&preview, "call recordings")["found"] == 1, "{preview}");

    let erased = cluster.cordctl(&["-o", "json", "forget", CALLED_BACK, "--yes"])?;
    let report: Value = serde_json::from_slice(&erased.stdout)?;
    ensure!(
        erased.status.code() == Some(1) && report["kept_recordings"][0]["id"] == recording,
        "{report}"
    );
    let detail = store(&report, "minimum retention")["detail"].to_string();
    ensure!(detail.contains(recording) && detail.contains("when its period ends"), "{report}");
    Ok(())
}

fn run_hold_commands_of_the_manual(cluster: &DevCluster, recording: &str) -> anyhow::Result<()> {
    let manual = include_str!("../../../../docs/guides/compliance/recording-retention.md");
    let mut hold = String::new();
    for line in manual.lines().filter_map(|line| line.strip_prefix("cordctl ")) {
        let line = line.replace("ID", recording).replace("HOLD", &hold);
        let output = cluster.query(&line.split(' ').collect::<Vec<_>>())?;
        if line.starts_with("legal-hold create") {
            output["id"].as_str().context("the hold has no ID")?.clone_into(&mut hold);
        } else if line.ends_with("case-4712") {
            let refused =
                combined_output(&cluster.cordctl(&["recording", "release", recording])?);
            ensure!(refused.contains("case-4711; case-4712"), "{refused}");
        }
    }
    wait_for_audit(cluster, "Recordings.ReleaseLegalHold", "case-4712")?;
    wait_for_audit(cluster, "Retention.DeleteLegalHold", "audit-2026")?;
    let audit = combined_output(&cluster.cordctl(&["audit", "--limit", "200"])?);
    ensure!(audit.contains("case-4713") && !audit.contains("555123"), "{audit}");

    let create = ["legal-hold", "create", "--reason", "case-5", "--customer", "0151 12345678"];
    let created = cluster.query(&create)?;
    ensure!(created["recordings"] == 1 && created["customer"] == CALLED_BACK, "{created}");
    let id = created["id"].as_str().context("the hold has no ID")?;
    cluster.query(&["legal-hold", "release", id]).map(drop)
}

/// Leaves out the periods of the queue `support`.
fn shorten_retention(cluster: &DevCluster) -> anyhow::Result<()> {
    let file = cluster.dir().join("queue.yaml").display().to_string();
    fs::write(&file, WITHOUT_PERIODS)?;
    let message = |reply: &Value| reply["warnings"][0]["message"].to_string();
    // A busy database may not count in time.
    cluster.query_until(&["apply", "-f", &file, "--dry-run"], |reply| {
        message(reply).contains("of 2 recordings")
            && message(reply).contains("deletes 2 recordings")
    })?;
    let applied = cluster.query(&["apply", "-f", &file])?;
    let periods = "(queue support: from 30 to 2 days, minimum from 10 to 0 days)";
    ensure!(message(&applied).contains(periods), "{applied}");

    let retention = cluster.query(&["recording", "retention"])?;
    let rule = &retention["rules"][1];
    ensure!(rule["days"] == 30 && rule["pending"]["days"] == 2, "{retention}");
    ensure!(rule["pending"]["version"] == applied["version"], "{retention}");
    ensure!(retention["expiring_recordings"] == 2, "{retention}");
    Ok(())
}

fn wait_for_audit(cluster: &DevCluster, method: &str, text: &str) -> anyhow::Result<()> {
    wait_for_command(&format!("the audit log has {method} with {text}"), || {
        let audit = combined_output(&cluster.cordctl(&["audit", "--limit", "200"]).ok()?);
        audit.lines().any(|line| line.contains(method) && line.contains(text)).then_some(())
    })
}

/// Returns the IDs of all recordings, newest first, once the last audited deletion has committed.
fn recording_ids(cluster: &DevCluster) -> anyhow::Result<Vec<String>> {
    let rows = cluster.query_until(&["recording", "list"], |rows| rows[2].is_null())?;
    let ids = rows.as_array().into_iter().flatten().filter_map(|row| row["id"].as_str());
    Ok(ids.map(str::to_owned).collect())
}

fn store<'a>(report: &'a Value, name: &str) -> &'a Value {
    let mut stores = report["stores"].as_array().into_iter().flatten();
    stores.find(|store| store["store"] == name).unwrap_or(&Value::Null)
}
