//! Tests voicemail by its audio: callers send a tone, which must appear in the stored recording.

use std::{fs, net::SocketAddr, path::Path, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use tests::{
    audio::test_tones::{self, G711Law},
    condition_polling::{DEFAULT_TIMEOUT, hold_for, wait_for, wait_for_command},
    http_client,
    phones::{sip_test_phone::TestCallState, softphone::Softphone, test_caller::TestCaller},
    port_reservation::ReservedPortRange,
    processes::{
        dev_cluster::{DevCluster, DevClusterOptions},
        standalone_node::StandaloneNode,
    },
    servers::third_party_servers::{PythonTestServer, SmtpTestServer},
};

const BEEP_HZ: f64 = 1_000.0;
const FIRST_HZ: u32 = 500;
const SECOND_HZ: u32 = 1_900;
/// Number of audio samples (half a second) that are analysed together when searching a recording
/// for a tone.
const WINDOW_SAMPLES: usize = 4_000;

const CONFIG: &str = "\
kind: Queue
name: support
---
kind: Agent
name: anna
password: anna-secret
queues: [support]
---
kind: Flow
name: mailbox
steps:
  - message: { queue: support }
---
kind: Number
name: \"5002\"
route: { flow: mailbox }
";

/// Calls the mailbox, waits for the beep and sends a tone for a few seconds.
fn record_voicemail(
    caller: &TestCaller,
    gateway: SocketAddr,
    hz: u32,
) -> anyhow::Result<(String, SocketAddr)> {
    let (call, media) = caller.call(gateway, "5002")?;
    caller.wait_for_tone("the voicemail beep", BEEP_HZ)?;
    caller.rtp.play(media, G711Law::Mu, test_tones::sine_second(hz, 8_000.0, G711Law::Mu));
    keep_recording(caller, &call)?;
    Ok((call, media))
}

/// Lets the voicemail record for three more seconds, and checks that the call stays connected
/// during that time.
fn keep_recording(caller: &TestCaller, call: &str) -> anyhow::Result<()> {
    let is_up = || caller.phone.get_call(call).is_some_and(|call| call.state == TestCallState::Up);
    hold_for("the call stays connected", Duration::from_secs(3), is_up)
}

fn start_cluster(nodes: u64, gateways: u16) -> anyhow::Result<(DevCluster, TestCaller)> {
    start_cluster_with(DevClusterOptions {
        nodes,
        gateways,
        ..DevClusterOptions::with_config(CONFIG)
    })
}

fn start_cluster_with(options: DevClusterOptions) -> anyhow::Result<(DevCluster, TestCaller)> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    Ok((DevCluster::start_on(ports, options)?, caller))
}

/// Returns the voicemails that `cordctl` lists.
fn list_voicemails(cluster: &DevCluster) -> Option<Vec<serde_json::Value>> {
    cluster.query(&["message", "list"]).ok()?.as_array().cloned()
}

/// Waits until exactly one voicemail exists and returns its audio samples.
fn saved_audio(cluster: &DevCluster) -> anyhow::Result<Vec<i16>> {
    wait_for_command("one voicemail is listed", || {
        list_voicemails(cluster).filter(|all| all.len() == 1)
    })?;
    let file = cluster.dir().join("message.wav");
    let done = cluster.cordctl(&["message", "save", "1", &file.display().to_string()])?;
    ensure!(done.status.success(), "{}", String::from_utf8_lossy(&done.stderr));
    samples(&file)
}

fn samples(wav: &Path) -> anyhow::Result<Vec<i16>> {
    let bytes = fs::read(wav)?;
    let audio = bytes.get(44..).context("the file is shorter than a WAV header")?;
    Ok(audio.as_chunks().0.iter().map(|octets| i16::from_le_bytes(*octets)).collect())
}

/// Splits the audio into half-second windows and returns how many of them contain a tone of `hz`
/// hertz.
fn windows_with_tone(audio: &[i16], hz: u32) -> usize {
    audio
        .as_chunks::<WINDOW_SAMPLES>()
        .0
        .iter()
        .filter(|window| test_tones::amplitude(*window, hz.into()) > 600.0)
        .count()
}

/// Checks that another tenant's admin, who knows the hash of the only voicemail's audio, cannot turn
/// it into a prompt.
fn check_other_tenant_cannot_use_the_audio(cluster: &mut DevCluster) -> anyhow::Result<()> {
    let hash = wait_for("a node has the audio", || {
        let folders = (1..=3).map(|node| cluster.dir().join(format!("n{node}/sounds")));
        let files = folders.flat_map(fs::read_dir).flatten().flatten();
        files.filter_map(|file| file.file_name().into_string().ok()).find(|name| name.len() == 64)
    })?;
    cluster.apply(
        "kind: Tenant\nname: acme\n---\nkind: Agent\nname: boss\ntenant: acme\npassword: a-secret\nrole: admin\n",
    )?;
    let desk = cluster.desk()?;
    let cookie = wait_for("the admin can log in", || {
        crate::security::tenant_isolation::log_in(desk, "boss").ok()
    })?;
    let text = format!("kind: Prompt\nname: copy\nsound: '{hash}'\n");
    let request =
        serde_json::json!({ "files": [{ "name": "copy.yaml", "text": text }] }).to_string();
    wait_for("the prompt is refused", || {
        let (_, body) =
            tests::http_client::post(desk, "/api/Admin/Apply", &cookie, &request).ok()?;
        body.contains("is not audio of this tenant").then_some(())
    })
}

#[test]
fn hangup_during_recording_saves_voicemail() -> anyhow::Result<()> {
    let (mut cluster, caller) = start_cluster(1, 1)?;
    let (call, _) = record_voicemail(&caller, cluster.sip(1), FIRST_HZ)?;
    caller.phone.hang_up(&call);
    let audio = saved_audio(&cluster)?;
    ensure!(
        windows_with_tone(&audio, FIRST_HZ) >= 4,
        "the caller's tone is missing from the voicemail's {} samples",
        audio.len()
    );
    ensure!(
        windows_with_tone(&audio, BEEP_HZ as u32) == 0,
        "the voicemail must not contain the beep"
    );
    check_other_tenant_cannot_use_the_audio(&mut cluster)?;
    let result = cluster.cordctl(&["message", "delete", "1"])?;
    ensure!(result.status.success(), "{}", String::from_utf8_lossy(&result.stderr));
    ensure!(list_voicemails(&cluster).is_some_and(|all| all.is_empty()));
    Ok(())
}

#[test]
fn recording_continues_across_gateway_failover() -> anyhow::Result<()> {
    let (mut cluster, caller) = start_cluster(1, 2)?;
    let (call, first) = record_voicemail(&caller, cluster.sip(1), FIRST_HZ)?;
    cluster.kill("g1")?;
    let is_other = |media: SocketAddr| media != first;
    let result = caller.phone.wait(&call, "the call fails over to another gateway", |call| {
        call.media.is_some_and(is_other)
    })?;
    let media = result.media.context("the call has no RTP address")?;
    caller.rtp.play(media, G711Law::Mu, test_tones::sine_second(SECOND_HZ, 8_000.0, G711Law::Mu));
    keep_recording(&caller, &call)?;
    caller.phone.hang_up(&call);
    let audio = saved_audio(&cluster)?;
    let heard = (windows_with_tone(&audio, FIRST_HZ), windows_with_tone(&audio, SECOND_HZ));
    ensure!(
        heard.0 >= 3 && heard.1 >= 2,
        "the voicemail must contain both tones, found {heard:?} matching windows in {} samples",
        audio.len()
    );
    Ok(())
}

#[test]
fn voicemail_survives_loss_of_gateway_and_one_node() -> anyhow::Result<()> {
    const CALLS: usize = 9;
    let (mut cluster, caller) = start_cluster(3, 2)?;
    // Record several voicemails at once, so that some are being streamed to the node that will be
    // killed. The call ID determines which node receives a recording.
    let mut others = Vec::new();
    for _ in 1..CALLS {
        let other = TestCaller::open(&cluster.ports)?;
        let (call, media) = other.call(cluster.sip(1), "5002")?;
        other.rtp.play(media, G711Law::Mu, test_tones::sine_second(FIRST_HZ, 8_000.0, G711Law::Mu));
        others.push((other, call));
    }
    let (call, _) = record_voicemail(&caller, cluster.sip(1), FIRST_HZ)?;
    others.push((caller, call));
    ["n2", "g1"].into_iter().try_for_each(|id| cluster.kill(id))?;
    for (caller, call) in &others {
        caller.phone.wait(call, "the call fails over to the other gateway", |call| {
            call.target == cluster.sip(2)
        })?;
        caller.phone.hang_up(call);
    }
    let all = wait_for_command("all voicemails are listed", || {
        list_voicemails(&cluster).filter(|all| all.len() == CALLS)
    })?;
    ensure!(all.iter().all(|voicemail| voicemail["length_ms"].as_u64() >= Some(2_000)), "{all:?}");
    Ok(())
}

#[test]
fn wiped_node_is_ready_only_after_fetching_voicemails() -> anyhow::Result<()> {
    let (mut cluster, caller) = start_cluster(3, 1)?;
    let (call, _) = record_voicemail(&caller, cluster.sip(1), FIRST_HZ)?;
    caller.phone.hang_up(&call);
    let before = saved_audio(&cluster)?;
    wait_for("every node has the voicemail's audio file", || {
        (count_audio_files(&cluster).ok()? == 3).then_some(())
    })?;
    for node in ["n1", "n2", "n3"] {
        cluster.kill(node)?;
        fs::remove_dir_all(cluster.dir().join(node))?;
        cluster.restart(node)?;
        wait_for("the wiped node is ready", || {
            cluster.is_ready(node).ok().filter(|is_ready| *is_ready)
        })?;
        ensure!(
            count_audio_files(&cluster)? == 3,
            "{node} became ready before it fetched the voicemail's audio"
        );
    }
    ensure!(saved_audio(&cluster)? == before);
    Ok(())
}

#[test]
fn agent_phone_shows_mwi_and_plays_voicemail() -> anyhow::Result<()> {
    let (cluster, caller) = start_cluster(1, 1)?;
    let mut phone =
        Softphone::start_with_mwi(&cluster.ports, cluster.sip(1), "anna", "anna-secret")?;
    phone.wait_for("Messages-Waiting: no")?;
    let (call, _) = record_voicemail(&caller, cluster.sip(1), FIRST_HZ)?;
    caller.phone.hang_up(&call);
    phone.wait_for("Messages-Waiting: yes")?;
    phone.send_command_with("dial", "*98")?;
    let heard = wait_for("the agent's phone plays the voicemail", || {
        let audio = phone.received_audio();
        (windows_with_tone(&audio, FIRST_HZ) >= 3).then_some(())
    });
    heard.with_context(|| phone.output())?;
    phone.send_command_with("sndcode", "3")?;
    wait_for_command("the voicemail is marked as done", || {
        list_voicemails(&cluster)?
            .first()
            .filter(|voicemail| voicemail["state"] == "done")
            .map(drop)
    })
}

const MAIL_TO: &str = "\
name: support
mail_to: [first@example.com, busy@example.com, gone@example.com, relayed@example.com, new@example.com]
---
kind: Caller
name: ada
title: Ada Li
numbers: ['+493012345']
---
kind: Centre
name: main
zone: Asia/Kathmandu
language: de
";

#[test]
fn voicemail_email_is_sent_once_across_leader_failover() -> anyhow::Result<()> {
    let server = SmtpTestServer::start()?;
    let config = CONFIG.replacen("name: support\n", MAIL_TO, 1);
    let (mut cluster, caller) = start_cluster_with(DevClusterOptions {
        node_flags: server.oauth_flags(false)?,
        ..DevClusterOptions::with_config(&config)
    })?;
    let (call, _) = record_voicemail(&caller, cluster.sip(1), FIRST_HZ)?;
    caller.phone.hang_up(&call);

    let state = |list: &serde_json::Value, to: &str| {
        let emails = list[0]["mails"].as_array().cloned().unwrap_or_default();
        emails
            .into_iter()
            .find(|email| email["to"] == format!("{to}@example.com"))
            .unwrap_or_default()
    };
    let is = |to: &'static str, wanted: &'static str, tries: u32| {
        move |list: &serde_json::Value| {
            state(list, to)["state"] == wanted && state(list, to)["tries"] == tries
        }
    };
    let list = cluster.query_until(&["message", "list"], |list| {
        is("first", "sent", 1)(list)
            && is("gone", "refused", 1)(list)
            && is("busy", "waiting", 1)(list)
            && is("new", "refused", 1)(list)
    })?;
    ensure!(state(&list, "gone")["why"].as_str().is_some_and(|why| why.contains("550")), "{list}");
    wait_for("a refusal to relay is logged", || {
        cluster.logs().contains("refused our sender or relaying with 554 5.7.1").then_some(())
    })?;
    // After the Raft leader is killed, its successor must retry only the undelivered voicemail
    // e-mail and send no duplicates.
    let leader = cluster.leader(1)?;
    cluster.kill(&leader)?;
    cluster.query_until(&["message", "list"], is("busy", "sent", 2))?;
    cluster.query_until(&["message", "list"], is("relayed", "sent", 2))?;
    // The recipient `new` exists by now, while `gone` is refused again.
    for selection in ["1", "--all"] {
        let resent = cluster.query(&["voicemail", "resend", selection])?;
        ensure!(resent[0]["id"] == 1, "{resent}");
        cluster.query_until(&["message", "list"], |list| {
            is("new", "sent", 1)(list) && is("gone", "refused", 1)(list)
        })?;
    }

    let emails = server.received();
    let mut to: Vec<&str> = emails.iter().filter_map(|email| email["to"][0].as_str()).collect();
    to.sort_unstable();
    let expected = ["busy", "first", "new", "relayed"].map(|name| format!("{name}@example.com"));
    ensure!(to == expected, "{emails:?}");
    for email in &emails {
        ensure!(
            email["subject"] == "Sprachnachricht für support von Ada Li (+493012345)",
            "{email}"
        );
        ensure!(
            email["text"].as_str().is_some_and(|text| text.contains("(Asia/Kathmandu)")),
            "{email}"
        );
    }
    let audio = samples(&server.attachment(&emails[1]))?;
    ensure!(
        windows_with_tone(&audio, FIRST_HZ) >= 4,
        "the caller's tone is missing from the attachment's {} samples",
        audio.len()
    );
    Ok(())
}

/// Counts the audio files on all nodes' disks.
fn count_audio_files(cluster: &DevCluster) -> anyhow::Result<usize> {
    let files =
        |node: u64| Ok(fs::read_dir(cluster.dir().join(format!("n{node}/sounds")))?.count());
    (1..=3).map(files).sum()
}

#[test]
fn voicemail_audio_moves_to_object_store() -> anyhow::Result<()> {
    let server = PythonTestServer::start("s3.py", &[])?;
    let environment = vec![
        ("AWS_ENDPOINT", server.address.clone()),
        ("AWS_ALLOW_HTTP", "true".to_owned()),
        ("AWS_ACCESS_KEY_ID", "somebody".to_owned()),
        ("AWS_SECRET_ACCESS_KEY", "secret".to_owned()),
        ("AWS_REGION", "us-east-1".to_owned()),
    ];
    let node_flags = vec!["--message-store=s3://sounds/acme/".to_owned()];
    let (cluster, caller) = start_cluster_with(DevClusterOptions {
        environment,
        node_flags,
        dev_flags: vec!["--no-database".to_owned()],
        ..DevClusterOptions::with_config(CONFIG)
    })?;
    let (call, _) = record_voicemail(&caller, cluster.sip(1), FIRST_HZ)?;
    caller.phone.hang_up(&call);
    wait_for_command("one voicemail is listed", || {
        list_voicemails(&cluster).filter(|all| all.len() == 1)
    })?;
    wait_for("the audio has moved from the nodes' disks to the object store", || {
        (count_audio_files(&cluster).ok()? == 0).then_some(())
    })?;
    let audio = saved_audio(&cluster)?;
    ensure!(
        windows_with_tone(&audio, FIRST_HZ) >= 4,
        "the caller's tone is missing from the voicemail's {} samples",
        audio.len()
    );

    // An erasure deletes the object at once, and needs no database.
    let s3: SocketAddr = server.address.trim_start_matches("http://").parse()?;
    let objects = || {
        let (_, listing) = http_client::get(s3, "/sounds", DEFAULT_TIMEOUT)?;
        anyhow::Ok(listing.matches("<Key>").count())
    };
    ensure!(objects()? == 1);
    let report = cluster.query(&["forget", "+493012345", "--yes"])?;
    ensure!(report.to_string().contains("no history database"), "{report}");
    ensure!(objects()? == 0, "{report}");
    Ok(())
}

#[test]
fn backup_restores_voicemails_with_audio() -> anyhow::Result<()> {
    let (cluster, caller) = start_cluster(3, 1)?;
    let (call, _) = record_voicemail(&caller, cluster.sip(1), FIRST_HZ)?;
    caller.phone.hang_up(&call);
    let before = saved_audio(&cluster)?;
    let (folder, file) = (tempfile::tempdir()?, cluster.dir().join("all.backup"));
    let backup = cluster.query(&["snapshot", "save", &file.display().to_string()])?;
    let has = |part: &str| {
        backup["parts"].as_array().is_some_and(|all| all.iter().any(|it| it["name"] == part))
    };
    ensure!(
        has("sounds of messages") && backup["lacks"].as_array().is_some_and(Vec::is_empty),
        "{backup}"
    );

    let node = StandaloneNode::start()?;
    node.restore(&file)?;
    let again = folder.path().join("message.wav");
    node.query_with_retry(&["message", "save", "1", &again.display().to_string()])?;
    ensure!(
        samples(&again)? == before && windows_with_tone(&before, FIRST_HZ) >= 4,
        "the restored voicemail must equal the original's {} samples and contain the caller's tone",
        before.len()
    );
    Ok(())
}
