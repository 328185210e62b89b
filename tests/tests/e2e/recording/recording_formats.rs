//! Checks that every client can play a recording that keeps the call's codec.

use std::{env, fs, path::Path, process::Command, sync::Arc};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    audio::recording_comparison::exchange_tones,
    condition_polling::DEFAULT_TIMEOUT,
    fixtures::call_fixture::CallFixture,
    http_client,
    port_reservation::ReservedPortRange,
    processes::{cli_runner::combined_output, dev_cluster::DevClusterOptions},
};

use crate::recording::recording_audio::{RECORD_ALL, SHORT, download};

/// Records a call, checks its audio, and returns the recording as `cordctl` shows it.
pub(super) fn record_call(format: &str) -> anyhow::Result<(CallFixture, Value)> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let options = DevClusterOptions::one_node(&format!("{RECORD_ALL}recording_format: {format}\n"));
    let mut it = CallFixture::start_with_options(ports, options)?;
    let (call, anna_call) = it.connect_to_anna()?;
    let id = it.call_id()?;
    let parties = [(&mut it.customer, call.as_str()), (&mut it.anna, anna_call.as_str())];
    let sent = exchange_tones(parties, [300, 1_300], SHORT)?;
    it.hang_up(&call, &it.anna, &anna_call)?;

    let recording = download(&it.cluster, &id, DEFAULT_TIMEOUT, |_| true)?;
    sent.iter().try_for_each(|tone| recording.check(tone))?;
    Ok((it, recording.details))
}

#[test]
fn kept_recording_is_wav_on_request_and_otherwise_ogg_opus() -> anyhow::Result<()> {
    let (mut it, details) = record_call("original")?;
    let id = details["id"].as_str().context("the recording has no ID")?;
    let wav = fs::read(it.cluster.dir().join("recording.wav"))?;
    ensure!(details["format"] == "wav" && details["size_bytes"] == wav.len(), "{details}");
    let file = it.cluster.dir().join("recording.ogg");
    it.cluster.query(&["recording", "get", id, "--to", &file.to_string_lossy()])?;
    let ogg = fs::read(file)?;
    ensure!(ogg.starts_with(b"OggS"));

    let token = it.cluster.query(&["token", "create", "player", "--role", "admin"])?;
    let token = token["token"].as_str().context("there is no token")?;
    let desk = it.cluster.desk()?;
    let get = |path: &str, header: &str| {
        let headers = format!("Authorization: Bearer {token}{header}");
        http_client::send(desk, &format!("GET /api/v1/recordings{path}"), &headers, "")
    };
    let (head, body) = get(&format!("/{id}/audio?original=true"), "\r\nRange: bytes=1000-")?;
    ensure!(head.contains("audio/wav") && body == wav[1_000..], "{head}");
    ensure!(get(&format!("/{id}/audio?format=wav"), "")?.1 == wav, "the stored file is served");
    let (ogg_head, body) = get(&format!("/{id}/audio"), "")?;
    ensure!(ogg_head.contains("audio/ogg") && body == ogg, "{ogg_head}");

    // A client that checks its download finds the hash of what it was sent.
    for (path, pointer, expected_head) in [
        (format!("/{id}"), "/sha256", &ogg_head),
        (format!("/{id}?original=true"), "/sha256", &head),
        (String::new(), "/recordings/0/sha256", &head),
        ("?page_size=200".to_owned(), "/recordings/0/sha256", &ogg_head),
    ] {
        let json: Value = serde_json::from_slice(&get(&path, "")?.1)?;
        let etag = format!("etag: {}", json.pointer(pointer).context("there is no hash")?);
        ensure!(expected_head.contains(&etag), "{path}: {json}");
    }
    Ok(())
}

#[test]
#[ignore = "needs an earlier release: `make nightly` builds it and sets CORDBOARD_VERSION_14"]
fn previous_cordctl_decodes_both_formats() -> anyhow::Result<()> {
    let previous =
        env::var_os("CORDBOARD_VERSION_14").context("CORDBOARD_VERSION_14 is not set")?;
    let cordctl = Path::new(&previous).with_file_name("cordctl");
    for format in ["opus", "original"] {
        let (it, details) = record_call(format)?;
        let id = details["id"].as_str().context("the recording has no ID")?;
        for arguments in [
            ["recording", "get", id, "--to", "previous.wav"],
            ["recording", "export", "--format=wav", "--to", "export"],
        ] {
            let mut command = Command::new(&cordctl);
            command
                .current_dir(it.cluster.dir())
                .arg("--dev")
                .arg(it.cluster.dir())
                .args(arguments);
            let output = command.output()?;
            ensure!(output.status.success(), "{format}: {}", combined_output(&output));
        }

        let pcm_bytes = details["duration_ms"].as_u64().context("there is no duration")? * 64;
        ensure!(fs::metadata(it.cluster.dir().join("previous.wav"))?.len() == 44 + pcm_bytes);
    }
    Ok(())
}
