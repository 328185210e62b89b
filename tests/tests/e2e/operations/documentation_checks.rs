//! Checks the user documentation in `README.md` and `docs/`. Its links and its first call must
//! work, and it must mention the terms that users search for.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
    sync::Arc,
};

use anyhow::{Context as _, ensure};
use tests::{
    condition_polling::wait_for,
    fixtures::call_fixture::CallFixture,
    phones::sip_test_phone::TestPhoneCall,
    port_reservation::ReservedPortRange,
    processes::{
        dev_cluster::{DevCluster, DevClusterOptions},
        doc_command_runner::{manual_files, read_page},
    },
};

/// The terms that users search for, grouped by the file in `docs/` that must mention them.
const TERMS: [(&str, &[&str]); 15] = [
    ("reference/ivr.md", &["IVR", "DTMF", "TTS", "text-to-speech", "CSAT"]),
    ("guides/managers/voicemail.md", &["voicemail"]),
    ("concepts/routing.md", &["ACD", "ACW", "after-call work", "RONA"]),
    ("concepts/statistics.md", &["SLA", "ASA", "AHT", "occupancy"]),
    ("reference/records.md", &["CDR", "call detail record"]),
    ("guides/agents/desk.md", &["disposition", "WebRTC"]),
    ("guides/agents/phones.md", &["BLF", "MWI"]),
    ("guides/telephony/trunks.md", &["DID", "caller ID"]),
    ("guides/telephony/media.md", &["NAT", "load balancer"]),
    ("guides/telephony/media.md", &["music on hold"]),
    ("guides/integrators/voice-bots.md", &["voice bot"]),
    ("guides/security/sso.md", &["SSO", "OIDC"]),
    ("guides/security/security.md", &["RBAC", "CA", "unencrypted"]),
    (
        "concepts/high-availability.md",
        &["HA", "high availability", "failover", "quorum", "bootstrap"],
    ),
    ("guides/sres/upgrade.md", &["cluster version"]),
];

fn root() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("..")
}

fn link_targets(page: &str) -> impl Iterator<Item = &str> {
    page.split("](")
        .skip(1)
        .filter_map(|rest| Some(rest.split_once(')')?.0))
        .filter(|target| !target.contains("://"))
}

fn has_anchor(page: &str, anchor: &str) -> bool {
    let mut headings = page.lines().filter(|line| line.starts_with('#'));
    headings.any(|heading| {
        let mut text = heading.trim_start_matches('#').trim().to_lowercase().replace(' ', "-");
        text.retain(|character| character.is_alphanumeric() || "-_".contains(character));
        text == anchor
    })
}

#[test]
fn every_link_resolves() -> anyhow::Result<()> {
    let top_level = ["README", "ARCHITECTURE", "CHANGELOG", "CONTRIBUTING", "SECURITY"];
    let top_level = top_level.map(|name| root().join(name).with_extension("md"));
    for path in manual_files()?.iter().chain(&top_level) {
        for target in link_targets(&fs::read_to_string(path)?) {
            let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
            let file = if file.is_empty() { path.clone() } else { path.with_file_name(file) };
            let resolves = file.exists()
                && (anchor.is_empty() || has_anchor(&fs::read_to_string(&file)?, anchor));
            ensure!(resolves, "{}: broken link to {target}", path.display());
        }
    }
    Ok(())
}

#[test]
fn every_page_is_in_the_contents_and_every_guide_on_a_short_path() -> anyhow::Result<()> {
    let contents = read_page("SUMMARY.md")?;
    for file in manual_files()? {
        let path = file.strip_prefix(root().join("docs"))?;
        if path.starts_with("adr") || path == "SUMMARY.md" {
            continue;
        }
        let is_listed = link_targets(&contents).any(|target| path == target);
        ensure!(is_listed, "docs/SUMMARY.md does not list {}", path.display());

        if path.starts_with("guides") && !path.ends_with("README.md") {
            let steps = fs::read_to_string(file.with_file_name("README.md"))?;
            let is_on_path = link_targets(&steps).any(|target| path.ends_with(target));
            ensure!(is_on_path, "the README beside {} does not list it", path.display());
            ensure!(link_targets(&steps).count() <= 10, "merge {} with another", path.display());
        }
    }
    Ok(())
}

#[test]
fn only_the_upgrade_guide_speaks_of_releases() -> anyhow::Result<()> {
    let docs = root().join("docs");
    let is_guide =
        |file: &PathBuf| ["tutorials", "guides"].iter().any(|it| file.starts_with(docs.join(it)));
    for file in
        manual_files()?.into_iter().filter(is_guide).filter(|it| !it.ends_with("upgrade.md"))
    {
        // A command's output may name a version.
        let page = fs::read_to_string(&file)?.to_lowercase().replace('\n', " ");
        let prose: String = page.split("```").step_by(2).collect();
        for phrase in ["cluster version", "previous release", "earlier release"] {
            ensure!(!prose.contains(phrase), "{} mentions the {phrase}", file.display());
        }
    }
    Ok(())
}

#[test]
fn index_of_design_decisions_lists_each_once() -> anyhow::Result<()> {
    let folder = root().join("docs/adr");
    let index = fs::read_to_string(folder.join("README.md"))?;
    for entry in fs::read_dir(&folder)? {
        let name = entry?.file_name().to_string_lossy().into_owned();
        let rows =
            index.lines().filter(|line| line.starts_with(&format!("| [{}]({name})", &name[..4])));
        ensure!(
            rows.count() == 1 || name == "README.md",
            "docs/adr/README.md needs one row for {name}"
        );
    }
    link_targets(&index).try_for_each(|target| {
        let file = target.split('#').next().unwrap_or_default();
        ensure!(folder.join(file).exists(), "docs/adr/README.md: broken link to {target}");
        Ok(())
    })
}

#[test]
fn standard_terms_lead_to_their_pages() -> anyhow::Result<()> {
    for (name, terms) in TERMS {
        let page = read_page(name)?;
        for term in terms {
            ensure!(
                page.contains(term) || page.to_lowercase().contains(term),
                "{name} does not mention {term}"
            );
        }
    }
    Ok(())
}

#[test]
fn sipp_command_of_the_readme_succeeds_against_the_demo() -> anyhow::Result<()> {
    let readme = fs::read_to_string(root().join("README.md"))?;
    let line = readme.split('`').find_map(|code| code.strip_prefix("sipp "));
    let line = line.context("the README has no SIPp command")?;

    let options = DevClusterOptions { demo: true, ..DevClusterOptions::one_node("") };
    let mut cluster = DevCluster::start(options)?;
    let gateway = cluster.process("g1")?.sip.context("the gateway has no SIP address")?;

    // The further flags keep SIPp on loopback and away from the ports of other tests.
    let ports = &cluster.ports;
    let output = Command::new("sipp")
        .args(line.replace("127.0.0.1:5060", &gateway.to_string()).split_whitespace())
        .args(["-i", "127.0.0.1", "-nostdin", "-timeout", "90s", "-timeout_error"])
        .args(["-p", &ports.next_port()?.to_string()])
        .args(["-mp", &ports.next_range(4)?.to_string()])
        .args(["-cp", &ports.next_port()?.to_string()])
        .output()?;
    ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    Ok(())
}

#[test]
fn call_survives_the_exercise_of_the_readme() -> anyhow::Result<()> {
    let readme = fs::read_to_string(root().join("README.md"))?;
    let exercise = readme.split("```sh\n").nth(1).context("the README has no exercise")?;
    let commands = exercise.lines().map(|line| line.split('#').next().unwrap_or_default().trim());
    let [calls, shards, kill] = Vec::from_iter(commands.take(3))[..] else {
        anyhow::bail!("the exercise has fewer than three commands");
    };

    let options = DevClusterOptions { gateways: 2, ..DevClusterOptions::with_config("") };
    let it = CallFixture::start_with_options(Arc::new(ReservedPortRange::reserve()?), options)?;
    let (call, agent_call) = it.connect_to_anna()?;
    let banner = fs::read_to_string(it.cluster.dir().join("dev.out"))?;
    let pid_in_last_row = |command: &str, column: &str| {
        let arguments = command.strip_prefix("cordctl --dev dev ")?.split_whitespace();
        let table =
            String::from_utf8(it.cluster.cordctl(&Vec::from_iter(arguments)).ok()?.stdout).ok()?;
        let position = table.lines().next()?.split_whitespace().position(|it| it == column)?;
        let id = table.lines().last()?.split_whitespace().nth(position)?;
        Some(banner.split_once(&format!(" ({id})"))?.0.rsplit(' ').next()?.to_owned())
    };
    let find_both = || pid_in_last_row(calls, "GATEWAY").zip(pid_in_last_row(shards, "LEADER"));

    let (gateway, leader) = wait_for("both commands name a process", find_both)?;
    let kill = kill.replace("GATEWAY_PID", &gateway).replace("LEADER_PID", &leader);
    ensure!(Command::new("bash").args(["-c", &kill]).status()?.success());

    let has_failed_over = |call: &TestPhoneCall| call.target == it.cluster.sip(2);
    it.customer.phone.wait(&call, "the caller fails over", has_failed_over)?;
    it.anna.phone.wait(&agent_call, "the agent fails over", has_failed_over)?;
    it.check_two_way_audio(&call, &it.anna, &agent_call)?;
    wait_for("both commands name other processes", || {
        find_both().filter(|now| now.0 != gateway && now.1 != leader)
    })?;
    Ok(())
}
