//! Compares recordings with what both sides sent, while gateways, workers and the store fail.

use std::{fs, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::recording_comparison::{DownloadedRecording, SentTone, exchange_tones},
    condition_polling::{
        DEFAULT_TIMEOUT, unix_ms, wait_for, wait_for_command_with_timeout, wait_with_timeout,
    },
    fixtures::call_fixture::{CallFixture, CallParticipant},
    phones::sip_test_phone::{CallAnswerPolicy, TestCallState},
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions},
    },
    servers::s3_server::{BUCKET, S3Server},
};

pub(crate) const RECORD_ALL: &str =
    "---\nkind: Centre\nname: main\nrecording: { inbound: always }\n";
pub(crate) const SHORT: Duration = Duration::from_millis(400);
/// A killed gateway loses up to one chunk, so part of this much audio is stored.
pub(crate) const LONGER_THAN_A_CHUNK: Duration = Duration::from_millis(2_300);
/// How long a recording may take to become complete after an outage of the store.
const RECOVERY_TIMEOUT: Duration = Duration::from_secs(300);

/// Waits until the call's recording is ready and satisfies `is_final`, and downloads it.
pub(crate) fn download(
    cluster: &DevCluster,
    call: &str,
    timeout: Duration,
    is_final: impl Fn(&Value) -> bool,
) -> anyhow::Result<DownloadedRecording> {
    let mut rows = Value::Null;
    let ready = wait_for_command_with_timeout("the recording is ready", timeout, || {
        rows = cluster.query(&["recording", "list", "--call", call]).ok()?;
        (rows[0]["state"] == "ready" && is_final(&rows[0])).then_some(())
    });
    ready.with_context(|| rows.to_string())?;
    ensure!(rows[1].is_null(), "the call has several recordings: {rows}");
    DownloadedRecording::get(cluster, rows[0]["id"].as_str().context("the recording has no ID")?)
}

#[test]
fn recording_matches_the_call_through_hold_transfer_and_crashes() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let mut it = CallFixture::start_with_gateways(ports, 2, RECORD_ALL)?;
    let (call, anna_call) = it.connect_to_anna()?;
    let id = it.call_id()?;
    let mut sent = Vec::<SentTone>::new();
    let with_anna = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
    sent.extend(exchange_tones(with_anna, [300, 1_300], SHORT)?);

    let before_hold = unix_ms();
    it.call_command(&["hold", &id, "anna"])?;
    it.customer.wait_for_music(&[&it.anna])?;
    it.call_command(&["resume", &id, "anna"])?;
    it.customer.wait_to_hear(&[&it.anna], &[])?;
    let after_hold = unix_ms();
    let with_anna = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
    sent.extend(exchange_tones(with_anna, [600, 1_600], SHORT)?);

    it.call_command(&["transfer", &id, "anna", "agent:boris"])?;
    let boris_call = it.boris.wait_for_new_call(0)?.id;
    it.check_two_way_audio(&call, &it.boris, &boris_call)?;
    let with_boris = [(&mut it.customer, call.as_str()), (&mut it.boris, boris_call.as_str())];
    sent.extend(exchange_tones(with_boris, [1_100, 1_900], LONGER_THAN_A_CHUNK)?);

    it.cluster.kill("g1")?;
    let killed_ms = unix_ms();
    it.cluster.kill("w1")?;
    it.customer.phone.wait_reinvited(1)?;
    it.boris.phone.wait_reinvited(1)?;
    it.customer.rtp.clear();
    it.boris.rtp.clear();
    it.check_two_way_audio(&call, &it.boris, &boris_call)?;
    let with_boris = [(&mut it.customer, call.as_str()), (&mut it.boris, boris_call.as_str())];
    sent.extend(exchange_tones(with_boris, [400, 1_400], SHORT)?);
    it.hang_up(&call, &it.boris, &boris_call)?;
    it.cluster.restart("w1")?;

    let recording = download(&it.cluster, &id, DEFAULT_TIMEOUT, |_| true)?;
    let details = &recording.details;
    sent.iter().try_for_each(|tone| recording.check(tone))?;
    // The gap covers up to one chunk and the failover, which is slower on a busy machine.
    let is_the_failover = |gap: &std::ops::Range<u64>| {
        gap.contains(&killed_ms) && gap.start >= killed_ms - 2_000 && gap.end <= killed_ms + 3_000
    };
    ensure!(matches!(&recording.gaps[..], [gap] if is_the_failover(gap)), "{killed_ms}: {details}");
    ensure!(details["agents"] == json!(["anna", "boris"]), "{details}");
    let hold = recording.spans("hold", None).into_iter().next().context("there is no hold")?;
    ensure!(before_hold <= hold.start && hold.end <= after_hold, "{details}");
    let [anna, boris] = ["anna", "boris"].map(|name| recording.spans("party", Some(name)));
    let (anna, boris) = anna.last().zip(boris.first()).context("an agent is missing")?;
    ensure!(after_hold < anna.end && anna.end <= boris.start, "{details}");
    Ok(())
}

#[test]
fn calls_that_share_objects_survive_a_crash_and_the_erasure_of_one() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let mut it = CallFixture::start_with_gateways(ports, 2, RECORD_ALL)?;
    let (call, anna_call) = it.connect_to_anna()?;
    let id = it.call_id()?;
    let other = CallParticipant::new(&it.ports, 900, CallAnswerPolicy::Answer)?;
    let other_call = other.phone.call(it.sip(), "5002", "5678");
    other.phone.wait(&other_call, "the call is answered", |it| it.state == TestCallState::Up)?;

    let chunks = it.cluster.dir().join("recordings/chunks");
    let folders = || -> Vec<_> {
        let entries = |folder| fs::read_dir(folder).into_iter().flatten().flatten();
        let folders = entries(chunks.clone()).flat_map(|tenant| entries(tenant.path()));
        folders.filter(|it| it.path().is_dir()).map(|folder| folder.file_name()).collect()
    };
    wait_for("a shared object", || folders().iter().any(|name| name == "shared").then_some(()))?;
    let parties = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
    let mut sent = exchange_tones(parties, [300, 1_300], LONGER_THAN_A_CHUNK)?.to_vec();

    it.cluster.kill("g1")?;
    let killed_ms = unix_ms();
    it.customer.phone.wait_reinvited(1)?;
    it.anna.phone.wait_reinvited(1)?;
    it.customer.rtp.clear();
    it.anna.rtp.clear();
    it.check_two_way_audio(&call, &it.anna, &anna_call)?;
    let parties = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
    sent.extend(exchange_tones(parties, [600, 1_600], LONGER_THAN_A_CHUNK)?);

    other.phone.hang_up(&other_call);
    it.cluster
        .query_until(&["recording", "list", "--caller", "5678"], |it| it[0]["state"] == "ready")?;
    it.cluster.query(&["forget", "5678", "--yes"])?;
    wait_for("only the other call's folder and the shared one are left", || {
        (folders().len() == 2).then_some(())
    })?;

    it.hang_up(&call, &it.anna, &anna_call)?;
    let recording = download(&it.cluster, &id, DEFAULT_TIMEOUT, |_| true)?;
    sent.iter().try_for_each(|tone| recording.check(tone))?;
    let is_the_failover =
        |gap: &std::ops::Range<u64>| gap.start >= killed_ms - 2_000 && gap.end <= killed_ms + 3_000;
    ensure!(matches!(&recording.gaps[..], [gap] if is_the_failover(gap)), "{}", recording.details);
    Ok(())
}

#[test]
#[ignore = "talks for five minutes; `make nightly` runs it"]
fn five_minute_call_can_be_played_within_ten_seconds() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let mut it =
        CallFixture::start_with_options(ports, DevClusterOptions::with_config(RECORD_ALL))?;
    let (call, anna_call) = it.connect_to_anna()?;
    let id = it.call_id()?;
    let mut sent = Vec::<SentTone>::new();
    for (hertz, length) in [([300, 1_300], Duration::from_secs(300)), ([600, 1_600], SHORT)] {
        let parties = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
        sent.extend(exchange_tones(parties, hertz, length)?);
    }
    let hung_up_ms = unix_ms();
    it.hang_up(&call, &it.anna, &anna_call)?;
    wait_for_command_with_timeout("the recording is ready", Duration::from_secs(10), || {
        let rows = it.cluster.query(&["recording", "list", "--call", &id]).ok()?;
        (rows[0]["state"] == "ready").then_some(())
    })?;
    eprintln!("the recording was ready {} ms after the call", unix_ms() - hung_up_ms);
    let recording = download(&it.cluster, &id, DEFAULT_TIMEOUT, |_| true)?;
    ensure!(recording.gaps.is_empty(), "{}", recording.details);
    sent.iter().try_for_each(|tone| recording.check(tone))
}

#[test]
fn operator_sees_the_spool_of_a_draining_and_a_stopped_gateway() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let mut it = CallFixture::start_with_gateways(ports, 1, RECORD_ALL)?;
    // The tenant's key is written to the store, so it must exist before the store fails.
    let has_key = |keys: &Value| keys.as_array().is_some_and(|keys| !keys.is_empty());
    it.cluster.query_until(&["recording", "key", "list"], has_key)?;

    // A file in the place of the store's folder makes every upload fail.
    let store = it.cluster.dir().join("recordings");
    let moved = store.with_extension("moved");
    fs::rename(&store, &moved)?;
    fs::write(&store, "")?;
    let (call, anna_call) = it.connect_to_anna()?;
    it.hang_up(&call, &it.anna, &anna_call)?;
    let has_spool = |gateways: &Value| gateways[0]["spool_bytes"].as_u64() > Some(0);
    it.cluster.query_until(&["gateway", "list"], has_spool)?;

    let drain = it.cluster.cordctl(&["gateway", "drain", "g1", "--deadline", "1s"])?;
    let output = combined_output(&drain);
    ensure!(
        drain.status.code() == Some(1) && output.contains("spooled recordings left"),
        "{output}"
    );

    it.cluster.terminate("g1")?;
    let recordings = it.cluster.query(&["recording", "list"])?;
    let id = recordings[0]["id"].as_str().context("the recording has no ID")?;
    let logs = it.cluster.logs();
    ensure!(logs.lines().any(|it| it.contains("only in the spool") && it.contains(id)), "{logs}");
    ensure!(it.cluster.metric("n1", "cordboard_node_recording_spools_abandoned_total")? == 1.0);
    it.cluster.query_until(&["gateway", "list"], |it| it[0]["up"] == false && has_spool(it))?;

    fs::remove_file(&store)?;
    fs::rename(&moved, &store)?;
    it.cluster.restart("g1")?;
    let is_uploaded = |it: &Value| it[0]["up"] == true && it[0]["spool_bytes"] == 0;
    it.cluster.query_until(&["gateway", "list"], is_uploaded)?;
    it.cluster.query(&["gateway", "drain", "g1"]).map(drop)
}

#[test]
#[ignore = "installs SeaweedFS and waits for its outages; `make nightly` runs it"]
fn recordings_survive_a_slow_down_and_full_s3_server() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let mut s3 = S3Server::start(&ports)?;
    let options = DevClusterOptions {
        environment: s3.environment(),
        dev_flags: vec![format!("--recording-store=s3://{BUCKET}/cordboard")],
        gateway_flags: vec!["--recording-spool-mib=1".to_owned()],
        ..DevClusterOptions::with_config(RECORD_ALL)
    };
    let mut it = CallFixture::start_with_options(ports, options)?;
    let has_no_gap = |row: &Value| row["gaps"] == json!([]);

    // The fault begins during each call, and is repaired only after the call has ended.
    for fault in ["slow", "down", "full"] {
        (it.customer.hz, it.anna.hz) = (500, 700);
        let (call, anna_call) = it.connect_to_anna()?;
        let (id, mut sent) = (it.call_id()?, Vec::new());
        for (round, hz) in [[300, 1_300], [600, 1_600], [900, 1_900]].into_iter().enumerate() {
            let parties = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
            sent.extend(exchange_tones(parties, hz, 2 * LONGER_THAN_A_CHUNK)?);
            match (fault, round) {
                ("slow", _) => s3.set_suspended(round == 0)?,
                ("down", 0) => s3.kill(),
                ("full", 0) => s3.restart(true)?,
                _ => {}
            }
        }
        it.hang_up(&call, &it.anna, &anna_call)?;
        if fault != "slow" {
            wait_for("the gateway has spooled audio", || {
                let bytes = it.cluster.metric("g1", "cordboard_gateway_recording_spool_bytes");
                bytes.is_ok_and(|bytes| bytes > 0.0).then_some(())
            })?;
            s3.restart(false)?;
        }
        let recording = download(&it.cluster, &id, RECOVERY_TIMEOUT, has_no_gap).context(fault)?;
        sent.iter().try_for_each(|tone| recording.check(tone)).context(fault)?;
    }

    // An outage that outlasts the spool costs audio, but not the call.
    let (call, anna_call) = it.connect_to_anna()?;
    let id = it.call_id()?;
    s3.kill();
    let parties = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
    let mut sent = exchange_tones(parties, [300, 1_300], SHORT)?.to_vec();
    let mut wait_for_metric = |name: &str, is_reached: fn(f64) -> bool| {
        wait_with_timeout(name, RECOVERY_TIMEOUT, || {
            it.cluster.metric("g1", name).is_ok_and(is_reached).then_some(())
        })
    };
    wait_for_metric("cordboard_gateway_recording_dropped_seconds_total", |seconds| seconds > 0.0)?;
    s3.restart(false)?;
    wait_for_metric("cordboard_gateway_recording_spool_bytes", |bytes| bytes == 0.0)?;
    let parties = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
    sent.extend(exchange_tones(parties, [600, 1_600], LONGER_THAN_A_CHUNK)?);
    it.hang_up(&call, &it.anna, &anna_call)?;
    let blames_the_spool = |row: &Value| {
        let gaps = row["gaps"].as_array().map(Vec::as_slice).unwrap_or_default();
        !gaps.is_empty() && gaps.iter().all(|gap| gap["cause"] == "spool-full")
    };
    let recording = download(&it.cluster, &id, RECOVERY_TIMEOUT, blames_the_spool)?;
    sent.iter().try_for_each(|tone| recording.check(tone))
}
