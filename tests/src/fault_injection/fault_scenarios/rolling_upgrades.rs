//! Rolling upgrade and rollback under load, with two releases running side by side.

use std::{
    path::{Path, PathBuf},
    process::Output,
};

use anyhow::{Context as _, ensure};
use cluster_version::LATEST_VERSION;

use crate::{
    condition_polling::wait_for,
    fault_injection::fault_runner::{FaultEvidence, FaultTestRun},
};

/// YAML configuration with fields that need cluster version 14. An older cluster must reject it until
/// `cordctl upgrade finish` has run.
const NEW_VERSION_CONFIG: &str = "kind: Caller\nname: paris\nnumbers: \"0033123\"\nlanguage: patience\n---\n\
                   kind: Queue\nname: leaves\ngoing: true\n---\n\
                   kind: Centre\nname: main\noffline_logout_seconds: 600\n";
/// The cluster version that introduced the command `cordctl agent result`.
const DISPOSITIONS_VERSION: u64 = 10;
/// The cluster version that accepts all of `NEW_VERSION_CONFIG`.
const CONFIG_VERSION: u64 = 14;

/// Upgrades every node except the last, then rolls the first node back and upgrades it again.
pub fn partial_upgrade_and_rollback(
    test_run: &mut FaultTestRun,
    old_binary: &Path,
    next: &Path,
) -> anyhow::Result<FaultEvidence> {
    let nodes = test_run.cluster.nodes();
    let (last, first) =
        (nodes.len().checked_sub(1).context("the cluster has no nodes")?, nodes[0].clone());
    for id in &nodes[..last] {
        switch_node(test_run, id, next)?;
    }
    let forward = count_upgraded(test_run, next)?;
    ensure!(
        forward.1 == last && forward.0 > last,
        "{} of {} processes run the new release after the partial upgrade",
        forward.1,
        forward.0
    );
    switch_node(test_run, &first, old_binary)?;
    let back = count_upgraded(test_run, next)?;
    ensure!(
        back.1 + 1 == forward.1,
        "{} of {} processes run the new release after one node was rolled back",
        back.1,
        back.0
    );
    switch_node(test_run, &first, next)?;
    Ok(FaultEvidence(format!(
        "{} of {} processes were upgraded, then {first} was rolled back and upgraded again",
        forward.1, forward.0
    )))
}

/// Upgrades the remaining nodes and the gateways.
pub fn upgrade_remaining(
    test_run: &mut FaultTestRun,
    next: &Path,
) -> anyhow::Result<FaultEvidence> {
    for id in test_run.cluster.nodes() {
        if running_binary(test_run, &id)? != next {
            switch_node(test_run, &id, next)?;
        }
    }
    for id in ["g1", "g2"] {
        // A stopping gateway moves its calls to another gateway by re-INVITE. The SIPp callers do
        // not support that, so they are stopped first.
        test_run.stop_callers(id)?;
        restart_with_binary(test_run, id, next)?;
        test_run.cluster.wait_until_healthy()?;
        test_run.start_callers(id)?;
    }
    let (all, new) = count_upgraded(test_run, next)?;
    ensure!(all == new, "only {new} of {all} processes run the new release");
    Ok(FaultEvidence(format!("{new} of {all} processes were upgraded")))
}

/// Finishes the upgrade, which raises the cluster version and rules out a rollback.
pub fn finish_upgrade(test_run: &mut FaultTestRun) -> anyhow::Result<FaultEvidence> {
    let before = test_run.cluster.query_until(&["upgrade", "status"], |_| true)?;
    let after = test_run.cluster.query_until(&["upgrade", "finish"], |_| true)?;
    ensure!(after["rules"] == LATEST_VERSION, "the cluster version is not the latest: {after}");
    Ok(FaultEvidence(format!(
        "the cluster version was {} and is {}",
        before["rules"], after["rules"]
    )))
}

/// Checks that the new release's configuration fields and commands are rejected while the upgrade
/// is unfinished. The error must tell the user to run `cordctl upgrade finish`, and the stored
/// configuration must not change. Fields that the old release also supports must still be accepted.
pub fn new_features_are_rejected(test_run: &mut FaultTestRun) -> anyhow::Result<FaultEvidence> {
    let known = apply(test_run, "kind: Skill\nname: patience\n")?;
    ensure!(known.status.success(), "{}", String::from_utf8_lossy(&known.stderr));
    let before = test_run.cluster.query_until(&["get"], |_| true)?;
    let status = test_run.cluster.query_until(&["upgrade", "status"], |_| true)?;
    let version = status["rules"].as_u64().context("no cluster version")?;
    if version == u64::from(LATEST_VERSION) {
        return Ok(FaultEvidence(format!("not run: both releases have cluster version {version}")));
    }
    let mut requests = vec![if version < CONFIG_VERSION {
        ("documents", apply(test_run, NEW_VERSION_CONFIG)?)
    } else {
        ("database resume", test_run.cluster.run(&["database", "resume"])?)
    }];
    if version < DISPOSITIONS_VERSION {
        requests.push(("a command", test_run.cluster.run(&["agent", "result", "lina", "sold"])?));
    }
    let mut refused = 0;
    for (what, out) in requests {
        let stderr = String::from_utf8_lossy(&out.stderr).into_owned();
        ensure!(
            !out.status.success() && stderr.contains("cordctl upgrade finish"),
            "{what}: {} {stderr}",
            out.status
        );
        refused += stderr.lines().count();
    }
    let after = test_run.cluster.query_until(&["get"], |_| true)?;
    ensure!(
        before == after,
        "a rejected request changed the configuration\nbefore: {before}\nafter: {after}"
    );
    Ok(FaultEvidence(format!(
        "new features were rejected with {refused} lines of errors that name `cordctl upgrade finish`"
    )))
}

/// Checks that configuration fields and commands added in the new release are accepted once the
/// upgrade is finished.
pub fn new_features_are_accepted(test_run: &mut FaultTestRun) -> anyhow::Result<FaultEvidence> {
    let out = apply(test_run, NEW_VERSION_CONFIG)?;
    ensure!(out.status.success(), "{}", String::from_utf8_lossy(&out.stderr));
    let result = test_run.cluster.run(&["agent", "result", "reg1", "sold"])?;
    let stderr = String::from_utf8_lossy(&result.stderr).into_owned();
    ensure!(stderr.contains("no dispositions"), "agent result: {} {stderr}", result.status);
    test_run.cluster.query_until(&["database", "resume"], |_| true)?;
    let caller = test_run.cluster.query_until(&["get", "caller", "paris"], |_| true)?;
    ensure!(caller.to_string().contains("language"), "{caller}");
    Ok(FaultEvidence("new fields and a new command were recognised".to_owned()))
}

fn apply(test_run: &mut FaultTestRun, yaml: &str) -> anyhow::Result<Output> {
    let file = test_run.cluster.dir().join("more.yaml");
    std::fs::write(&file, yaml)?;
    test_run.cluster.run(&["apply", "-f", &file.display().to_string()])
}

fn switch_node(test_run: &mut FaultTestRun, id: &str, binary: &Path) -> anyhow::Result<()> {
    restart_with_binary(test_run, id, binary)?;
    test_run.cluster.wait_until_healthy()?;
    test_run.wait_for_traffic()
}

fn restart_with_binary(test_run: &mut FaultTestRun, id: &str, binary: &Path) -> anyhow::Result<()> {
    let machine = test_run.cluster.machine(id)?;
    let status = machine.terminate()?;
    ensure!(status.success(), "{id} exited with an unexpected status ({status})");
    machine.binary = binary.to_owned();
    test_run.cluster.start_machine(id)?;
    // The process is launched through `ip netns exec`, so at first its executable is `ip`. Wait
    // until it has switched to the requested binary.
    wait_for(&format!("{id} runs the binary {}", binary.display()), || {
        running_binary(test_run, id).ok().filter(|file| file == binary).map(drop)
    })
}

/// Returns the executable that a node or gateway process is running, according to `/proc`.
fn running_binary(test_run: &mut FaultTestRun, id: &str) -> anyhow::Result<PathBuf> {
    let pid = test_run.cluster.machine(id)?.pid()?;
    Ok(std::fs::read_link(format!("/proc/{pid}/exe"))?)
}

/// Returns the total number of nodes and gateways, and the number that run the new binary `next`.
fn count_upgraded(test_run: &mut FaultTestRun, next: &Path) -> anyhow::Result<(usize, usize)> {
    let ids: Vec<String> =
        test_run.cluster.machines.iter().map(|machine| machine.id.clone()).collect();
    let mut new = 0;
    for id in &ids {
        new += usize::from(running_binary(test_run, id)? == next);
    }
    Ok((ids.len(), new))
}
