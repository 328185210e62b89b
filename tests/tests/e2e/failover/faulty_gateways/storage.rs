//! Faults of the recording store, the spool and the folder of prompts.

use std::{
    fs,
    io::{Read as _, Write as _},
    net::{SocketAddr, TcpListener},
    process::Command,
    thread,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use nix::{
    fcntl::{AT_FDCWD, RenameFlags, renameat2},
    sys::signal::Signal,
};
use tests::{
    condition_polling::{DEFAULT_TIMEOUT, hold_for, wait_for},
    phones::sip_test_phone::CallAnswerPolicy,
    processes::cluster_process::ClusterProcess,
    servers::stoppable_servers::StoppableServer,
};

use super::{COMPARISON_TIME, Installation};
use crate::recording::recording_audio::download;

const STORE_FAULT: &str = "another gateway can use the recording store, but this one cannot";

impl Installation {
    fn restart_with_s3(&mut self, server: SocketAddr) -> anyhow::Result<()> {
        let endpoint = format!("http://{server}");
        self.restart(
            1,
            &[
                ("CORDBOARD_RECORDING_STORE", "s3://recordings/acme"),
                ("AWS_ENDPOINT_URL", &endpoint),
                ("AWS_ENDPOINT_URL_S3", &endpoint),
                ("AWS_ACCESS_KEY_ID", "outdated"),
                ("AWS_SECRET_ACCESS_KEY", "outdated"),
                ("NO_PROXY", "127.0.0.1"),
            ],
        )
    }

    /// Makes every gateway's writes fail, by putting a file in the place of the chunks' folder.
    fn break_store(&self) -> anyhow::Result<()> {
        let chunks = self.calls.cluster.dir().join("recordings/chunks");
        wait_for("the folder is replaced", || {
            let _ = fs::remove_dir_all(&chunks);
            fs::write(&chunks, "").ok()
        })
    }
}

#[test]
fn gateway_with_a_wrong_key_takes_only_emergency_calls_until_it_is_the_last() -> anyhow::Result<()>
{
    let mut it = Installation::start()?;
    let refusing = StoppableServer::http(|_| Vec::new())?;
    refusing.respond_with(403);
    it.restart_with_s3(refusing.address)?;
    it.check_left_to_peer(STORE_FAULT)?;
    it.wait_for_status("faults", "gateway g1 cannot write to the recording store")?;
    it.check_call(1, "112")?;
    it.check_call(2, "5000")?;

    it.calls.call_command(&["place", "5002", "--agent", "boris"])?;
    ensure!(it.calls.boris.wait_for_new_call(0)?.target == it.calls.cluster.sip(2));

    let registrar = StoppableServer::sip()?;
    let port = registrar.address.port();
    for (registration, status) in [("registration: { aor: 'sip:1@127.0.0.1' },", 200), ("", 503)] {
        it.calls.cluster.apply(&format!(
            "{{ kind: Trunk, name: carrier, addresses: [127.0.0.1/32], {registration} \
             login: {{ user: account, realm: carrier, password: secret }}, \
             hosts: [{{ host: 127.0.0.1, port: {port} }}] }}"
        ))?;
        wait_for("only a registered trunk is served", || {
            (it.options_status(1)? == status).then_some(())
        })?;
    }

    it.gateways[1].stop(Signal::SIGKILL)?;
    wait_for("the last gateway serves", || it.is_serving(1).then_some(()))?;
    it.check_call(1, "5000")
}

#[test]
fn gateway_with_another_store_stands_back_until_the_right_one_is_mounted() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    let [right, mount] = ["recordings", "mount"].map(|name| it.calls.cluster.dir().join(name));
    it.restart(1, &[("CORDBOARD_RECORDING_STORE", &mount.to_string_lossy())])?;
    it.check_left_to_peer("--recording-store is not the cluster's store")?;

    wait_for("the folder is replaced", || {
        let _ = fs::remove_dir_all(&mount);
        std::os::unix::fs::symlink(&right, &mount).ok()
    })?;
    it.wait_until_both_serve()
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn hung_store_is_a_fault_but_a_slow_one_is_not() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    let server = TcpListener::bind("127.0.0.1:0")?;
    it.restart_with_s3(server.local_addr()?)?;
    it.check_left_to_peer(STORE_FAULT)?;

    thread::spawn(move || {
        for mut stream in server.incoming().take(100).flatten() {
            thread::spawn(move || {
                thread::sleep(Duration::from_secs(2));
                stream.write_all(
                    b"HTTP/1.1 200 OK\r\nETag: 1\r\nConnection: close\r\nContent-Length: 0\r\n\r\n",
                )?;
                stream.read_to_end(&mut Vec::new())
            });
        }
    });
    it.wait_until_both_serve()?;
    it.check_call(1, "5000")?;
    it.check_both_keep_serving(COMPARISON_TIME)
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn outage_of_the_store_turns_no_call_away() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    let probes = it.calls.cluster.dir().join("recordings/chunks/doctor");
    wait_for("both have used the store", || {
        (fs::read_dir(&probes).ok()?.count() == 2).then_some(())
    })?;
    it.break_store()?;
    // Only g1 has calls, so g2 would not notice the outage by itself.
    it.check_call(1, "5000")?;
    it.check_both_keep_serving(COMPARISON_TIME)?;
    it.restart(2, &[])?;
    it.wait_until_both_serve()
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn deletion_after_a_lost_mount_reaches_the_store_when_that_is_back() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    let mut worker = ClusterProcess::take_over(&mut it.calls.cluster, "w1")?;
    let cluster = &it.calls.cluster;
    let (call, agent_call) = it.calls.connect_to_anna()?;
    let call_id = it.calls.call_id()?;
    it.calls.hang_up(&call, &it.calls.anna, &agent_call)?;
    let recording = download(cluster, &call_id, DEFAULT_TIMEOUT, |_| true)?.details;
    let delete =
        ["recording", "delete", recording["id"].as_str().context("it has an ID")?, "--yes"];

    let [mount, other] = ["recordings", "other"].map(|name| cluster.dir().join(name));
    let has_file = || {
        let found = Command::new("find").arg(&mount).args(["-name", "*.ogg.enc"]).output();
        found.map(|it| !it.stdout.is_empty())
    };
    let swap = || renameat2(AT_FDCWD, &mount, AT_FDCWD, &other, RenameFlags::RENAME_EXCHANGE);
    wait_for("the database has the store's marker", || {
        let mut sqlite = Command::new("sqlite3");
        sqlite.arg(cluster.dir().join("history.db")).arg("SELECT marker FROM store_folders");
        sqlite.output().ok()?.stdout.pop()
    })?;
    ensure!(has_file()?);
    fs::create_dir(&other)?;

    // Two comparisons can each write a marker, and the database may have the newer one.
    let markers = fs::read_dir(mount.join("recordings/markers"))?.next().context("a folder")??;
    let add_older_marker = || {
        let folder = other.join("recordings/markers").join(markers.file_name());
        fs::write(folder.join("000000000000001-00000000"), "")
    };

    swap()?;
    ensure!(!cluster.cordctl(&delete)?.status.success(), "the bare folder took the deletion");
    it.wait_for_status("dependencies", "is not the cluster's store")?;
    let is_unmarked = || !mount.join("recordings/markers").exists();
    hold_for("the bare folder does not become the store", COMPARISON_TIME, is_unmarked)?;

    worker.stop(Signal::SIGKILL)?;
    worker.start()?;
    let is_refused = || cluster.cordctl(&delete).is_ok_and(|it| !it.status.success());
    hold_for("a worker that starts alone refuses the bare folder", COMPARISON_TIME, is_refused)?;
    it.wait_for_status("dependencies", "worker w1")?;
    let doctor = String::from_utf8(cluster.cordctl(&["doctor"])?.stdout)?;
    ensure!(doctor.contains("is not the cluster's") && !doctor.contains("read it back"), doctor);

    add_older_marker()?;
    swap()?;
    wait_for("the audio is deleted", || {
        cluster.cordctl(&delete).ok()?;
        (!has_file().ok()?).then_some(())
    })
}

#[test]
fn hung_spool_loses_no_audio_and_sends_new_calls_elsewhere() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    let (call, agent_call) = it.calls.connect_to_anna()?;
    let id = it.calls.call_id()?;
    it.machines.stall_disk("g1")?;
    it.check_left_to_peer("the recording spool does not finish its writes")?;
    it.calls.hang_up(&call, &it.calls.anna, &agent_call)?;
    let recording = download(&it.calls.cluster, &id, DEFAULT_TIMEOUT, |_| true)?;
    ensure!(recording.gaps.is_empty(), "{}", recording.details);

    it.machines.resume_disk("g1")?;
    it.wait_until_both_serve()
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn failed_disk_keeps_no_gateway_from_playing_prompts_or_stopping() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    let spool = it.calls.cluster.dir().join("g1-spool");
    it.restart(1, &[("CORDBOARD_PROMPTS", &spool.to_string_lossy())])?;
    it.wait_until_both_serve()?;
    fs::rename(&spool, spool.with_extension("gone"))?;
    it.check_left_to_peer("the recording spool cannot be written")?;

    it.machines.stall_disk("g1")?;
    it.check_left_to_peer("does not finish its writes")?;
    it.calls.anna.phone.set_policy(CallAnswerPolicy::Ring);
    let _call = it.calls.dial("112");
    it.calls.customer.wait_for_music(&[])?;
    it.gateways[0].stop(Signal::SIGTERM)
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn slow_spool_loses_no_audio_and_turns_nobody_away() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    it.machines.slow_down_spool("g1")?;
    let (call, agent_call) = it.calls.connect_to_anna()?;
    let id = it.calls.call_id()?;
    hold_for("g1 serves", 2 * super::COMPARISON_TIME, || it.is_serving(1))?;
    it.calls.hang_up(&call, &it.calls.anna, &agent_call)?;
    let recording = download(&it.calls.cluster, &id, DEFAULT_TIMEOUT, |_| true)?;
    ensure!(recording.gaps.is_empty(), "{}", recording.details);
    Ok(())
}

#[test]
#[ignore = "fills a spool in a minute; `make nightly` runs it"]
fn spool_lasts_as_forecast_and_its_losses_are_named() -> anyhow::Result<()> {
    let mut it = Installation::start()?;
    it.restart(1, &[("CORDBOARD_RECORDING_SPOOL_MIB", "1")])?;
    it.wait_until_both_serve()?;
    it.calls.connect_to_anna()?;

    // A call needs 1.1 MiB a minute.
    let is_about_a_minute = |ms: u64| (40_000..75_000).contains(&ms);
    it.calls.cluster.query_until(&["status"], |it| {
        it["spool_left_ms"].as_u64().is_some_and(is_about_a_minute)
    })?;
    it.break_store()?;
    for seconds in [40.0, 20.0, 5.0] {
        wait_for("the forecast falls", || {
            let left =
                it.calls.cluster.metric("g1", "cordboard_gateway_recording_spool_left_seconds");
            (left.ok()? < seconds).then_some(())
        })?;
    }
    it.check_left_to_peer("the recording spool is nearly full")?;

    it.wait_for_status("losses", "seconds of recorded audio")?;
    it.gateways[0].stop(Signal::SIGTERM)?;
    it.wait_for_status("losses", "starts with its spool")?;
    let audit = String::from_utf8(it.calls.cluster.cordctl(&["-o", "json", "audit"])?.stdout)?;
    ["seconds of recorded audio", "starts with its spool"]
        .iter()
        .try_for_each(|text| audit.find(text).map(drop).with_context(|| audit.clone()))
}
