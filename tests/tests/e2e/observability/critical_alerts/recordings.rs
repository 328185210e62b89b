//! Breaks the recording store, its files and its master key.

use std::{fs, process::Command};

use anyhow::{Context as _, ensure};
use nix::sys::signal::Signal;
use tests::{
    audio::recording_comparison::DownloadedRecording,
    condition_polling::DEFAULT_TIMEOUT,
    fixtures::alert_fixture::TWO_MINUTES,
    processes::{cluster_process::ClusterProcess, dev_cluster::DevClusterOptions},
};

use super::start;
use crate::recording::recording_audio::{RECORD_ALL, download};

const OTHER_MASTER_KEY: &str = "b3RoZXJvdGhlcm90aGVyb3RoZXJvdGhlcm90aGVyMDA=";

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn store_outage_that_outlasts_the_spool() -> anyhow::Result<()> {
    let gateway_flags = vec!["--recording-spool-mib=2".to_owned()];
    let (mut it, alerts) =
        start(DevClusterOptions { gateway_flags, ..DevClusterOptions::one_node(RECORD_ALL) })?;
    it.connect_to_anna()?;
    let silent = alerts.silent(&[
        "CordboardRecordingStoreFailing",
        "CordboardRecordingSpoolAlmostFull",
        "CordboardRecordingAudioDropped",
    ])?;
    let store = it.cluster.dir().join("recordings");
    fs::rename(&store, store.with_extension("original"))?;
    fs::write(&store, "")?;
    silent.fire_within(2 * TWO_MINUTES)?;

    let silent = alerts.silent(&["CordboardRecordingSpoolAbandoned"])?;
    ClusterProcess::take_over(&mut it.cluster, "g1")?.stop(Signal::SIGTERM)?;
    silent.fire_within(TWO_MINUTES)
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn altered_file_wrong_key_and_gateway_without_a_store() -> anyhow::Result<()> {
    let (mut it, alerts) = start(DevClusterOptions::one_node(RECORD_ALL))?;
    let (call, agent_call) = it.connect_to_anna()?;
    let id = it.call_id()?;
    it.hang_up(&call, &it.anna, &agent_call)?;
    let recording = download(&it.cluster, &id, 2 * DEFAULT_TIMEOUT, |_| true)?.details;

    let silent = alerts.silent(&["CordboardRecordingDamaged"])?;
    let store = it.cluster.dir().join("recordings");
    let files = Command::new("find").arg(store).args(["-name", "*.ogg.enc"]).output()?;
    for file in String::from_utf8(files.stdout)?.lines() {
        let mut bytes = fs::read(file)?;
        *bytes.last_mut().context("the file is empty")? ^= 1;
        fs::write(file, bytes)?;
    }
    let id = recording["id"].as_str().context("the recording has no ID")?;
    ensure!(DownloadedRecording::get(&it.cluster, id).is_err(), "the altered file was played");
    silent.fire_within(TWO_MINUTES)?;

    let silent =
        alerts.silent(&["CordboardRecordingKeyMissing", "CordboardRecordingStoreMissing"])?;
    it.cluster.kill("w1")?;
    fs::write(it.cluster.dir().join("recording-master.key"), OTHER_MASTER_KEY)?;
    it.cluster.restart("w1")?;
    let mut gateway = ClusterProcess::take_over(&mut it.cluster, "g1")?;
    gateway.environment.retain(|name, _| !name.starts_with("CORDBOARD_RECORDING_"));
    gateway.restart()?;
    it.connect_to_anna()?;
    silent.fire_within(2 * TWO_MINUTES)
}
