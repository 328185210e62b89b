//! Tests what happens to a flow's audio when the flow is copied to another cluster.

use std::fs;

use anyhow::ensure;
use tests::{
    audio::test_tones,
    condition_polling::wait_for_command,
    phones::test_caller::TestCaller,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

const NOTICE_HZ: u32 = 700;
const MUSIC_HZ: f64 = 262.0;

const SITE: &str = "kind: Queue\nname: support\n";
const NUMBER: &str = "kind: Number\nname: '5002'\nroute: { flow: front }\n";
const FLOWS: &str = "
--- { kind: Prompt, name: we-record, file: notice.wav }
--- { kind: Prompt, name: unused, text: Unused }
--- { kind: Flow, name: notice, steps: [{ say: we-record }, { recording: start }] }
--- { kind: Flow, name: front, steps: [{ call: notice }, { queue: support }] }
";

/// Returns what a command has printed, with its warnings.
fn run(cluster: &DevCluster, arguments: &[&str]) -> anyhow::Result<String> {
    let output = cluster.cordctl(arguments)?;
    let text = String::from_utf8([output.stdout, output.stderr].concat())?;
    ensure!(output.status.success(), "{arguments:?}: {text}");
    Ok(text)
}

#[test]
fn export_carries_the_audio_without_which_no_call_is_recorded() -> anyhow::Result<()> {
    let test = DevCluster::start(DevClusterOptions::one_node(SITE))?;
    let path = |name: &str| test.dir().join(name).display().to_string();
    test_tones::write_wav(path("notice.wav").as_ref(), NOTICE_HZ, 2_000)?;
    fs::write(path("flows.yaml"), FLOWS)?;
    wait_for_command("a worker decodes the audio", || {
        run(&test, &["apply", "-f", &path("flows.yaml")]).ok()
    })?;
    fs::write(path("printed.yaml"), run(&test, &["get", "prompt", "we-record", "-o", "yaml"])?)?;
    let exported = run(&test, &["flow", "export", &path("release"), "front"])?;
    ensure!(exported.contains("3 documents and 1 recording"), "{exported}");

    let options = DevClusterOptions { gateways: 1, ..DevClusterOptions::one_node(SITE) };
    let production = DevCluster::start(options)?;
    let applied = run(&production, &["apply", "-f", &path("printed.yaml")])?;
    ensure!(applied.contains("this cluster does not have the recording"), "{applied}");
    let flows: Vec<&str> = FLOWS.lines().filter(|line| line.contains("Flow")).collect();
    let flows = format!("{}\n---\n{NUMBER}", flows.join("\n"));
    wait_for_command("a worker can record", || production.apply(&flows).ok())?;

    let caller = TestCaller::open(&production.ports)?;
    let (call, _) =
        wait_for_command("the number is served", || caller.call(production.sip(1), "5002").ok())?;
    caller.wait_for_tone("music on hold", MUSIC_HZ)?;
    let calls = production.query(&["call", "list"])?;
    let id = calls[0]["call"].as_str().unwrap_or_default();
    let shown = production.query(&["call", "show", id])?;
    ensure!(shown["recording_id"].is_null(), "{shown:#}");
    caller.phone.hang_up(&call);
    production
        .query_until(&["call", "explain", id], |it| it.to_string().contains("is not recorded"))?;

    // The prompt has the hash that it had, so only its audio is new.
    let applied = production.query(&["apply", "-f", &path("release/flows.yaml")])?;
    let mut changes = applied["changes"].as_array().into_iter().flatten();
    ensure!(changes.all(|it| it["action"] == "unchanged"), "{applied:#}");
    wait_for_command("callers hear the notice", || {
        let (call, _) = caller.call(production.sip(1), "5002").ok()?;
        let heard = caller.wait_for_any_tone("the first sound", &[NOTICE_HZ.into(), MUSIC_HZ]);
        caller.phone.hang_up(&call);
        heard.ok().filter(|index| *index == 0).map(drop)
    })
}
