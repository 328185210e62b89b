//! Tests that an operator can tell two builds apart.

use std::process::Command;

use anyhow::{bail, ensure};
use tests::{
    condition_polling::DEFAULT_TIMEOUT,
    http_client,
    processes::dev_cluster::{DevCluster, DevClusterOptions, binary},
};

const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Returns a program's `--version` as its processes report it, such as `1.2.3+0a1b2c3d`.
pub(crate) fn release_of(program: &str) -> anyhow::Result<String> {
    let text = String::from_utf8(Command::new(binary(program)?).arg("--version").output()?.stdout)?;
    match text.split_whitespace().collect::<Vec<_>>()[..] {
        [_, VERSION] => Ok(VERSION.to_owned()),
        [_, VERSION, commit] => Ok(format!("{VERSION}+{}", commit.trim_matches(['(', ')']))),
        _ => bail!("unexpected version: {text}"),
    }
}

#[test]
fn programs_status_metrics_and_backups_name_the_commit() -> anyhow::Result<()> {
    let release = release_of("cordboard")?;
    ensure!(release_of("cordctl")? == release);
    // A source archive has no commit.
    let git = |commit: &str| {
        let check = ["--git-dir=../.git", "rev-parse", "--verify", commit];
        Command::new("git").args(check).output().is_ok_and(|output| output.status.success())
    };
    let has_commit = release.split_once('+').is_some_and(|(_, commit)| git(commit));
    ensure!(has_commit == git("HEAD"), "{release}");

    let mut cluster = DevCluster::start(DevClusterOptions::one_node("{ kind: Queue, name: q }"))?;
    let status = cluster.query(&["upgrade", "status"])?;
    ensure!(status["nodes"][0]["release"] == release, "{status}");

    for id in ["n1", "g1", "w1", "d1"] {
        let address = cluster.http_address(id)?;
        let (_, metrics) = http_client::get(address, "/metrics", DEFAULT_TIMEOUT)?;
        let series = format!("_build_info{{id=\"{id}\",version=\"{release}\"}} 1");
        ensure!(metrics.contains(&series), "{id} does not report {series}");
    }

    let file = cluster.dir().join("centre.backup").display().to_string();
    cluster.query(&["backup", "save", &file])?;
    let backup = cluster.query(&["backup", "inspect", &file])?;
    ensure!(backup["release"] == release, "{backup}");
    let table = cluster.cordctl(&["backup", "inspect", &file])?.stdout;
    ensure!(String::from_utf8(table)?.contains(&format!("created by release {release}")));
    Ok(())
}

#[test]
fn changelog_and_chart_have_this_version() {
    let changelog = include_str!("../../../../CHANGELOG.md");
    let releases: Vec<&str> = changelog.lines().filter_map(|it| it.strip_prefix("## ")).collect();
    assert!(releases[0] == VERSION && !releases[1..].contains(&VERSION), "{releases:?}");

    let chart = include_str!("../../../../k8s/chart/Chart.yaml");
    assert!(chart.contains(&format!("\nversion: {VERSION}\nappVersion: {VERSION}\n")), "{chart}");
}
