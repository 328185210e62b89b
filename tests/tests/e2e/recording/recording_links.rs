//! Downloads a recording as WAV and through links, as `docs/guides/integrators/contact-reports.md` describes.

use std::{fs, net::SocketAddr};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    condition_polling::wait_for,
    http_client,
    processes::{
        dev_cluster::{DevCluster, binary},
        doc_command_runner::{DocCommandShell, read_page, section, steps},
    },
};

use super::recording_formats::record_call;

const NO_TOKEN: &str = "Accept: */*";

fn create_token(cluster: &DevCluster, name: &str) -> anyhow::Result<String> {
    let create = ["token", "create", name, "--role=supervisor", "--scope=recordings:read"];
    Ok(cluster.query(&create)?["token"].as_str().context("there is no token")?.to_owned())
}

/// Creates a link, and returns its path and its ID.
fn create_link(desk: SocketAddr, token: &str, id: &str, body: &str) -> anyhow::Result<[String; 2]> {
    let headers = format!("Authorization: Bearer {token}\r\nContent-Type: application/json");
    let line = format!("POST /api/v1/recordings/{id}/links");
    let link: Value = serde_json::from_slice(&http_client::send(desk, &line, &headers, body)?.1)?;
    let path = link["url"].as_str().and_then(|url| url.strip_prefix(&format!("http://{desk}")));
    let (path, link_id) = path.zip(link["link_id"].as_str()).with_context(|| link.to_string())?;
    Ok([path, link_id].map(str::to_owned))
}

/// Requests a path, which must have this status, and returns the body.
fn fetch(desk: SocketAddr, status: u16, path: &str, headers: &str) -> anyhow::Result<Vec<u8>> {
    let (head, body) = http_client::send(desk, &format!("GET {path}"), headers, "")?;
    ensure!(head.contains(&format!(" {status} ")), "{path}: expected {status}: {head}");
    Ok(body)
}

#[test]
fn recording_is_served_as_wav_and_by_links_until_they_end() -> anyhow::Result<()> {
    let (mut it, details) = record_call("opus")?;
    let id = details["id"].as_str().context("the recording has no ID")?;
    let (desk, token) = (it.cluster.desk()?, create_token(&it.cluster, "crm")?);
    let wav = follow_manual(desk, &token, &details)?;
    // `record_call` has found both parties' tones in this file, which cordctl decoded.
    let decoded = fs::read(it.cluster.dir().join("recording.wav"))?;
    ensure!(
        wav.len() == decoded.len() && wav.iter().take(900_000).eq(decoded.iter().take(900_000))
    );

    let [link, link_id] = create_link(desk, &token, id, r#"{"format": "wav"}"#)?;
    ensure!(fetch(desk, 200, &link, "Origin: https://crm.example.com")? == wav);
    ensure!(fetch(desk, 200, &format!("{link}&utm_source=crm&download"), NO_TOKEN)? == wav);
    ensure!(fetch(desk, 206, &link, "Range: bytes=20001-30000")? == wav[20_001..=30_000]);
    ensure!(fetch(desk, 206, &link, "Range: bytes=-3")? == wav[wav.len() - 3..]);
    fetch(desk, 416, &link, &format!("Range: bytes={}-", wav.len()))?;
    let audit = it.cluster.query(&["audit"])?.to_string();
    for entry in [format!("done: link {link_id}"), format!("download with link {link_id}")] {
        ensure!(audit.contains(&entry), "{entry}: {audit}");
    }

    // A link opens nothing else, and a token does not work in its place.
    let (path, credential) = link.split_once("&link=").context("the link has no credential")?;
    fetch(desk, 403, &link.replacen(id, "0000000000000001", 1), NO_TOKEN)?;
    fetch(desk, 403, "/api/v1/recordings", &format!("Authorization: Bearer {credential}"))?;
    fetch(desk, 401, &link[..link.len() - 1], NO_TOKEN)?;
    fetch(desk, 401, &format!("{path}&link={token}"), NO_TOKEN)?;
    ensure!(!audit.contains(credential) && !it.cluster.logs().contains(credential));

    let [brief, _] = create_link(desk, &token, id, r#"{"expires_at": "+2s"}"#)?;
    wait_for("the link expires", || fetch(desk, 401, &brief, NO_TOKEN).ok())?;
    ensure!(create_link(desk, &token, id, r#"{"expires_at": "+91d"}"#).is_err());

    let [other, _] = create_link(desk, &create_token(&it.cluster, "other")?, id, "{}")?;
    it.cluster.query(&["token", "revoke", "crm"])?;
    create_token(&it.cluster, "crm")?;
    fetch(desk, 401, &link, NO_TOKEN)?;
    ensure!(fetch(desk, 200, &other, NO_TOKEN)?.starts_with(b"OggS"));
    it.cluster.query(&["recording", "delete", id, "--yes"])?;
    fetch(desk, 404, &other, NO_TOKEN).map(drop)
}

/// Runs the manual's commands, checks their WAV file with sox, and returns it.
fn follow_manual(desk: SocketAddr, token: &str, recording: &Value) -> anyhow::Result<Vec<u8>> {
    let page = read_page("guides/integrators/contact-reports.md")?;
    let programs = binary("cordboard")?;
    let mut shell = DocCommandShell::open_on_loopback(programs.parent().context("no folder")?)?;
    let call = &recording["call_id"];
    shell
        .run(&format!("export no_proxy=127.0.0.1 DESK=http://{desk} TOKEN={token} CALL={call}"))?;
    steps(section(&page, "Download recordings and link to them")?)?
        .iter()
        .try_for_each(|step| shell.run_step(step))?;

    let samples = recording["duration_ms"].as_u64().context("there is no duration")? * 16;
    let (status, report) = shell.run("sox -V2 call.wav -n stat 2>&1")?;
    let read = report.lines().find_map(|line| line.strip_prefix("Samples read:"));
    let is_complete = read.is_some_and(|count| count.trim() == (2 * samples).to_string());
    ensure!(status == 0 && is_complete && !report.contains("WARN"), "{report}");
    Ok(fs::read(shell.dir().join("call.wav"))?)
}
