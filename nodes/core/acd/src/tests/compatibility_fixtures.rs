//! Checks that the snapshots and command logs of earlier cluster versions can still be restored and
//! replayed.
//!
//! `WRITE_FIXTURES=1 cargo test -p acd fixtures` regenerates the fixtures of the current version
//! only.

use std::fs;
use std::path::{Path, PathBuf};

use super::script_runner::GoldenScriptRunner;
use crate::Tenant;

fn fixture(name: &str) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("fixtures").join(name)
}

/// Parses a recorded command log into its commands, each with its indented output lines.
fn commands(log: &str) -> Vec<(&str, Vec<&str>)> {
    let mut commands: Vec<(&str, Vec<&str>)> = Vec::new();
    for line in log.lines().filter(|line| !line.is_empty() && !line.starts_with('#')) {
        match line.strip_prefix("  ") {
            Some(output) => {
                commands.last_mut().expect("an output line follows a command").1.push(output)
            }
            None => commands.push((line, Vec::new())),
        }
    }
    commands
}

/// Extracts the output that must be stable across releases: gateway instructions, call ends, chosen
/// agents and rejections. The details of routing decisions may change.
fn stable_output<'a>(lines: impl IntoIterator<Item = &'a str>) -> Vec<String> {
    let mut stable: Vec<String> = Vec::new();
    for line in lines {
        let words: Vec<&str> = line.split_whitespace().collect();
        match words.as_slice() {
            ["?", call, "to", agent, ..] => stable.push(format!("{call} to {agent}")),
            ["counted", ..] => {} // Ignore statistics lines, because the recorded output of cluster version 1 has none.
            // For a rejected command, keep only the error code. The message after it may be
            // reworded between releases.
            ["refused:", code, ..] => stable.push(format!("refused: {code}")),
            [agent, _, "->", to, ..] => stable.push(format!("{agent} is {to}")),
            _ => stable.push(line.to_owned()),
        }
    }
    stable.sort();
    stable
}

/// Runs the commands and asserts that their stable output matches the recorded output.
fn run_and_compare(script: &mut GoldenScriptRunner, log: &str, commands: &[(&str, Vec<&str>)]) {
    for (command, output) in commands.iter().filter(|(command, _)| *command != "save") {
        let actual = script.run_line(command);
        assert_eq!(
            stable_output(actual.iter().map(String::as_str)),
            stable_output(output.iter().copied()),
            "{log}: {command}"
        );
    }
}

fn replay(cluster_version: u32) {
    let (log, snapshot) =
        (format!("rules{cluster_version}.log"), format!("rules{cluster_version}.snapshot"));
    let text = fs::read_to_string(fixture(&log)).expect("the command log fixture is readable");
    let commands = commands(&text);
    let at = commands
        .iter()
        .position(|(command, _)| *command == "save")
        .expect("the command log has a `save` line");
    let mut script = GoldenScriptRunner::new();
    run_and_compare(&mut script, &log, &commands);

    let mut script = GoldenScriptRunner::new();
    run_and_compare(&mut script, &log, &commands[..at]);
    let bytes = fs::read(fixture(&snapshot)).expect("the snapshot fixture is readable");
    let tenant =
        Tenant::restore_with_limits(&bytes, script.limits()).expect("the snapshot can be restored");
    tenant.check().expect("the restored tenant satisfies its invariants");
    script.set_tenant(tenant);
    let replay_from = commands[..at]
        .iter()
        .rposition(|(command, _)| !command.starts_with("show "))
        .expect("a command precedes the `save` line")
        + 1;
    run_and_compare(&mut script, &snapshot, &commands[replay_from..]);
}

#[test]
fn version_1_is_restored_and_replayed() {
    replay(1);
}

#[test]
fn version_2_is_restored_and_replayed() {
    replay(2);
}

#[test]
fn version_4_is_restored_and_replayed() {
    replay(4);
}

#[test]
fn version_5_is_restored_and_replayed() {
    replay(5);
}

#[test]
fn version_6_is_restored_and_replayed() {
    replay(6);
}

#[test]
fn version_7_is_restored_and_replayed() {
    replay(7);
}

#[test]
fn version_8_is_restored_and_replayed() {
    replay(8);
}

#[test]
fn version_9_is_restored_and_replayed() {
    replay(9);
}

#[test]
fn version_10_is_restored_and_replayed() {
    replay(10);
}

#[test]
fn version_11_is_restored_and_replayed() {
    replay(11);
}

#[test]
fn version_12_is_restored_and_replayed() {
    replay(12);
}

#[test]
fn version_13_is_restored_and_replayed() {
    replay(13);
}

#[test]
fn version_14_is_restored_and_replayed() {
    replay(14);
}

#[test]
fn version_15_is_restored_and_replayed() {
    replay(15);
}

#[test]
fn current_version_is_restored_and_replayed() {
    if std::env::var_os("WRITE_FIXTURES").is_some() {
        write(crate::LATEST_VERSION);
    }
    replay(crate::LATEST_VERSION);
}

/// Regenerates the test fixtures of one cluster version. It replays the recorded commands, stores
/// their new output, and writes a snapshot file when it reaches the `save` command.
fn write(cluster_version: u32) {
    let path = fixture(&format!("rules{cluster_version}.log"));
    let text = fs::read_to_string(&path).expect("the command log fixture is readable");
    let mut script = GoldenScriptRunner::new();
    let mut transcript = String::new();
    for line in text.lines().filter(|line| !line.starts_with("  ")) {
        transcript += &format!("{line}\n");
        match line {
            "save" => {
                fs::write(fixture(&format!("rules{cluster_version}.snapshot")), script.save())
                    .expect("the write succeeds")
            }
            _ if line.is_empty() || line.starts_with('#') => {}
            _ => script
                .run_line(line)
                .iter()
                .for_each(|output| transcript += &format!("  {output}\n")),
        }
    }
    fs::write(path, transcript).expect("the write succeeds");
}
