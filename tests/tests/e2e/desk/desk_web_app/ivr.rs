//! Tests the IVR editor. The browser builds a flow, and SIP callers then go through it.

use std::{fs, net::SocketAddr, path::Path, sync::Arc};

use anyhow::{Context as _, anyhow, bail, ensure};
use tests::{
    audio::test_tones,
    condition_polling::{wait_for, wait_for_command},
    fixtures::speech_fixture::{synthesise, wait_for_prompts},
    phones::{sip_test_phone::TestCallState, test_caller::TestCaller},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
    servers::stt_server::{SttReply, SttServer},
};

use super::run_browser_script;

const CONFIG: &str = "\
--- { kind: Centre, name: main, zone: Europe/Berlin }
--- { kind: Queue, name: sales, title: Sales }
--- { kind: Queue, name: support, title: Customer Service }
--- { kind: Prompt, name: hello, text: { en: Hello., de: Hallo. } }
--- { kind: Flow, name: old, steps: [{ say: hello }, { message: { queue: support } }] }
--- { kind: Agent, name: otto, password: otto-secret, role: operator }
--- { kind: Agent, name: olga, title: Olga Berg, password: olga-secret, role: operator }
--- { kind: Agent, name: petra, password: petra-secret, role: supervisor }
--- { kind: Tenant, name: acme }
--- { kind: Agent, name: ada, tenant: acme, password: ada-secret, role: admin }
";

/// A speech menu that gives callers one attempt. Its question and its confirmation are tones.
const SPEECH_MENU: &str = "\
--- { kind: Prompt, name: question, file: question.wav }
--- { kind: Prompt, name: confirmation, file: confirmation.wav }
--- { kind: Number, name: '7000', route: { flow: front } }
---
kind: Flow
name: front
title: Front desk
steps:
  - ask: question
    tries: 1
    intents:
      billing: { phrases: [billing, invoice], confirm-prompt: confirmation, queue: sales }
      support: { phrases: [support, broken], queue: support }
    otherwise: hang-up
";
const QUESTION_HZ: u32 = 700;
const CONFIRMATION_HZ: u32 = 1_100;

fn apply(cluster: &DevCluster, yaml: &str) -> anyhow::Result<()> {
    let file = cluster.dir().join("change.yaml");
    fs::write(&file, yaml)?;
    let applied = cluster.cordctl(&["apply", "--wait", "-f", &file.to_string_lossy()])?;
    ensure!(applied.status.success(), "{applied:?}");
    Ok(())
}

/// Places two calls that choose the submenu. The first hangs up there, and the second chooses the
/// support queue.
fn call_twice(cluster: &DevCluster, caller: &TestCaller) -> anyhow::Result<()> {
    // The business hours from the browser must not decide whether this test passes at night.
    apply(cluster, "{ kind: Schedule, name: business-hours, hours: mon-sun 00:00-24:00 }")?;
    for keys in ["2", "21"] {
        let (call, _) = caller.call(cluster.sip(1), "7000")?;
        caller.send_dtmf(&call, keys)?;
        if keys.len() > 1 {
            wait_for_command("the caller waits in the support queue", || {
                (cluster.queued_callers("support").ok()?.len() == 1).then_some(())
            })?;
        } else {
            wait_for_submenu(cluster)?;
        }
        caller.phone.hang_up(&call);
    }
    Ok(())
}

/// A gateway acknowledges a digit before the flow has read it, so a hang-up could overtake the digit.
fn wait_for_submenu(cluster: &DevCluster) -> anyhow::Result<()> {
    let prompts = cluster.query(&["prompt", "list"])?;
    let mut rows = prompts.as_array().into_iter().flatten();
    let submenu = rows.find(|row| row["text"].to_string().contains("Press 1 for an agent"));
    let prompt = submenu.and_then(|row| row["name"].as_str()).context("it has no prompt")?;

    let calls = cluster.query_until(&["call", "list"], |calls| calls[0]["call"].is_string())?;
    let show = ["call", "show", calls[0]["call"].as_str().unwrap_or_default()];
    cluster.query_until(&show, |call| call.to_string().contains(prompt)).map(drop)
}

#[test]
fn manager_builds_tests_and_publishes_a_two_level_menu() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let options = DevClusterOptions::one_node(CONFIG);
    let mut cluster = DevCluster::start_on(ports, options)?;
    run_browser_script(&mut cluster, "ivr", "", |cluster, request| match request {
        "two customers call" => call_twice(cluster, &caller),
        "a colleague changes the English text" => {
            apply(cluster, "{ kind: Prompt, name: hello, text: { en: Good day., de: Hallo. } }")
        }
        other => bail!("unknown request from the browser script: {other}"),
    })?;

    let prompts = cluster.query(&["prompt", "list"])?;
    let rows = prompts.as_array().into_iter().flatten();
    let hello = rows.filter(|row| row["name"] == "hello");
    let texts: Vec<_> = hello.map(|row| (row["language"].as_str(), row["text"].as_str())).collect();
    let expected = [(Some("de"), None), (Some("en"), Some("Good day.")), (Some("fr"), None)];
    ensure!(texts == expected, "{prompts}");
    let saved = cluster.dir().join("saved.wav");
    let save = ["prompt", "save", "hello", &saved.to_string_lossy(), "--language=de"];
    ensure!(cluster.cordctl(&save)?.status.success());
    ensure!(
        fs::metadata(&saved)?.len().abs_diff(5 * 16_000) < 1_600,
        "the saved prompt must contain five seconds of audio"
    );
    let flow = cluster.query(&["get", "flows", "old"])?.to_string();
    let step = r#"{"message":{"queue":"support"}}"#;
    ensure!(
        flow.contains(step),
        "publishing a prompt must leave its flow as it was written: {flow}"
    );
    Ok(())
}

#[test]
fn manager_fills_a_table_and_routes_by_it() -> anyhow::Result<()> {
    let flows = "--- { kind: Flow, name: identify, steps: [{ set: { data: { branch: '007' } } }] }\n\
                 --- { kind: Flow, name: front, steps: [{ say: sorry }] }\n";
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(&format!("{CONFIG}{flows}")))?;
    run_browser_script(&mut cluster, "ivr-expressions", "", |_, request| {
        bail!("unknown request: {request}")
    })
}

/// Runs `ivr-drafts.mjs`, which asks for changes to the live configuration as `apply YAML`.
fn run_drafts_script(cluster: &mut DevCluster, scenario: &str) -> anyhow::Result<()> {
    run_browser_script(cluster, "ivr-drafts", scenario, |cluster, request| {
        match request.strip_prefix("apply ") {
            Some(yaml) => cluster.apply(yaml),
            None => bail!("unknown request from the browser script: {request}"),
        }
    })
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn two_managers_share_a_draft_and_start_flows_from_templates() -> anyhow::Result<()> {
    run_drafts_script(&mut DevCluster::start(DevClusterOptions::one_node(CONFIG))?, "drafts")
}

/// Places a call that is not understood, and one in which the caller declines the offered intent.
fn call_speech_menu(
    caller: &TestCaller,
    gateway: SocketAddr,
    engine: &SttServer,
) -> anyhow::Result<()> {
    for (sentence, is_offered) in [("Where is my <b>parcel</b>?", false), ("Not my invoice", true)]
    {
        engine.reply(SttReply::text(sentence));
        let (call, _) = caller.call(gateway, "7000")?;
        caller.wait_for_tone("the question", QUESTION_HZ.into())?;
        caller.rtp.say(&synthesise("I have a question")?);
        if is_offered {
            caller.wait_for_tone("the request for confirmation", CONFIRMATION_HZ.into())?;
        }
        wait_for("the flow hangs up", || {
            if is_offered {
                // The key counts only once the caller can have heard the request, and sending it
                // fails once the call has ended.
                let _ = caller.send_dtmf(&call, "2");
            }
            matches!(caller.phone.get_call(&call)?.state, TestCallState::Ended(_)).then_some(())
        })?;
    }
    Ok(())
}

#[test]
fn manager_improves_a_speech_menu_and_tests_slot_questions() -> anyhow::Result<()> {
    let engine = SttServer::start()?;
    let dev_flags = vec!["--stt-url".to_owned(), engine.url()];
    let options = DevClusterOptions { dev_flags, ..DevClusterOptions::one_node(CONFIG) };
    let mut cluster = DevCluster::start(options)?;
    test_tones::write_wav(&cluster.dir().join("question.wav"), QUESTION_HZ, 30_000)?;
    test_tones::write_wav(&cluster.dir().join("confirmation.wav"), CONFIRMATION_HZ, 30_000)?;
    apply(&cluster, SPEECH_MENU)?;
    wait_for_prompts(&mut cluster, "g1")?;
    let (caller, gateway) = (TestCaller::open(&cluster.ports)?, cluster.sip(1));
    std::thread::scope(|scope| {
        let calls = scope.spawn(|| call_speech_menu(&caller, gateway, &engine));
        let script = run_browser_script(&mut cluster, "ivr-speech", "", |cluster, request| {
            cluster.apply(request.trim_start_matches("apply "))
        });
        calls.join().map_err(|_| anyhow!("the callers' thread panicked"))?.and(script)
    })
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn editor_publishes_before_the_upgrade_is_finished() -> anyhow::Result<()> {
    let disks = Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures/version-14/disks.tar.gz");
    let options = DevClusterOptions::with_config("kind: Queue\nname: support\n");
    let mut cluster = DevCluster::start_with_disks(&disks, options)?;
    ensure!(cluster.query(&["upgrade", "status"])?["rules"] == 14);
    run_drafts_script(&mut cluster, "before the upgrade")
}
