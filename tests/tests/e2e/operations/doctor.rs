//! Runs `cordctl doctor` against real processes, with one fault after another.

use std::{
    env, fs,
    path::{Path, PathBuf},
    sync::Arc,
};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use nix::sys::signal::Signal;
use serde_json::Value;
use tests::{
    condition_polling::wait_for_command,
    fixtures::call_fixture::CallParticipant,
    phones::sip_test_phone::CallAnswerPolicy,
    port_reservation::ReservedPortRange,
    processes::{
        cli_runner::{self, combined_output, issue_certificate},
        cluster_process::ClusterProcess,
        dev_cluster::{DevCluster, DevClusterOptions, binary},
        fake_clock::FakeClock,
    },
    servers::{
        pgbouncer::PgBouncer,
        stt_server::{SttReply, SttServer},
        third_party_servers::SmtpTestServer,
    },
};

const RECORDED_QUEUE: &str = "--- { kind: Queue, name: support, recording: always }\n";

/// Runs the checks once, and verifies that the exit code and the remedies fit the results.
fn doctor(cluster: &DevCluster) -> anyhow::Result<Vec<Value>> {
    let output = cluster.cordctl(&["doctor", "-o", "json"])?;
    let report: Value =
        serde_json::from_slice(&output.stdout).with_context(|| combined_output(&output))?;
    let checks = report["checks"].as_array().context("the report has no checks")?;

    let has_failure = checks.iter().any(|check| check["status"] == "failed");
    ensure!(output.status.code() == Some(has_failure.into()), "{}: {report}", output.status);
    ensure!(report["ok"] == !has_failure, "{report}");
    for check in checks {
        let needs_remedy = check["status"] == "failed" || check["status"] == "warning";
        ensure!(check["remedy"].is_string() == needs_remedy, "{check}");
    }
    Ok(checks.clone())
}

/// Describes a result without its message, as in `failed trunk carrier gateway g1`.
fn heading(check: &Value) -> String {
    let words = ["status", "check", "target", "process"].map(|field| check[field].as_str());
    words.into_iter().flatten().collect::<Vec<_>>().join(" ")
}

/// Repeats the checks until their warnings and failures are exactly these, and returns all results.
fn expect_findings(cluster: &DevCluster, expected: &[&str]) -> anyhow::Result<Vec<Value>> {
    let mut last = String::new();
    let found = wait_for_command(&format!("the findings are {expected:?}"), || {
        let checks = doctor(cluster).map_err(|error| last = format!("{error:#}")).ok()?;
        let findings: Vec<&Value> = checks.iter().filter(|it| it["remedy"].is_string()).collect();
        last = format!("{findings:#?}");
        findings.into_iter().map(heading).eq(expected.iter().copied()).then_some(checks)
    });
    found.context(last)
}

fn message_of<'a>(checks: &'a [Value], wanted: &str) -> &'a str {
    let check = checks.iter().find(|check| heading(check) == wanted);
    check.and_then(|check| check["message"].as_str()).unwrap_or_default()
}

/// Returns the names of the probes that a recording store holds.
fn probes_in(store: &Path) -> Vec<String> {
    let folders =
        ["chunks/doctor", "recordings/doctor"].map(|folder| fs::read_dir(store.join(folder)));
    let files = folders.into_iter().flatten().flatten().flatten();
    files.map(|file| file.file_name().to_string_lossy().into_owned()).collect()
}

fn flag(name: &str, path: &Path) -> String {
    format!("--{name}={}", path.display())
}

#[test]
fn healthy_cluster_passes_without_side_effects_and_each_service_fault_is_named()
-> anyhow::Result<()> {
    let (smtp, folder) = (SmtpTestServer::start()?, tempfile::tempdir()?);
    let (primary, fallback) = (SttServer::start()?, SttServer::start()?);
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let carrier = CallParticipant::new(&ports, 700, CallAnswerPolicy::Answer)?;
    let store = folder.path().join("store");

    let port = carrier.port();
    let trunk = format!(
        "--- {{ kind: Trunk, name: carrier, hosts: [{{ host: 127.0.0.1, port: {port} }}] }}"
    );
    let mut options = DevClusterOptions::one_node(&format!("{RECORDED_QUEUE}{trunk}\n"));
    options.dev_flags =
        vec![flag("recording-store", &store), format!("--stt-url={}", primary.url())];
    options.node_flags = smtp.node_flags();
    options.node_flags.push(format!("--voicemail-store=file://{}/mail", folder.path().display()));
    options.environment = vec![("CORDBOARD_STT_FALLBACK_URL", fallback.url())];
    let cluster = DevCluster::start_on(ports, options)?;

    // An interrupted run has left a probe, and an operator has left a note.
    fs::create_dir_all(store.join("chunks/doctor"))?;
    fs::write(store.join("chunks/doctor/1-0000000000000001"), "")?;
    fs::write(store.join("chunks/doctor/note"), "")?;

    let checks = expect_findings(&cluster, &[])?;
    for passed in [
        "ok clock gateway g1",
        "ok certificate cluster worker w1",
        "ok certificate cluster_ca node n1",
        "ok database worker w1",
        "ok recording_store gateway g1",
        "ok recording_store worker w1",
        "ok master_key worker w1",
        "ok voicemail_store worker in n1",
        "ok speech_to_text fallback worker w1",
        "ok text_to_speech worker w1",
        "ok smtp worker w1",
        "ok trunk carrier gateway g1",
    ] {
        ensure!(!message_of(&checks, passed).is_empty(), "{passed} is missing: {checks:#?}");
    }
    ensure!(probes_in(&store) == ["note"], "{:?}", probes_in(&store));
    ensure!(smtp.received().is_empty() && carrier.phone.calls().is_empty());

    // The fallback engine must not hide the primary one, and the engine that hangs must hide nothing.
    primary.reply(SttReply::Hang);
    carrier.phone.set_options_status(503);
    let password = smtp
        .node_flags()
        .into_iter()
        .find_map(|flag| flag.strip_prefix("--mail-password-file=").map(PathBuf::from));
    fs::write(password.context("the server has a password")?, "expired")?;
    let checks = expect_findings(
        &cluster,
        &[
            "failed speech_to_text primary worker in n1",
            "failed speech_to_text primary worker w1",
            "failed smtp worker in n1",
            "failed smtp worker w1",
            "failed trunk carrier gateway g1",
        ],
    )?;
    let message = message_of(&checks, "failed speech_to_text primary worker w1");
    ensure!(message == "no answer within 10 s", "{message}");
    Ok(())
}

#[test]
fn process_with_another_store_key_database_or_clock_is_named() -> anyhow::Result<()> {
    // The second worker gets PostgreSQL, because one with another SQLite file is told to exit.
    let (folder, database) = (tempfile::tempdir()?, TestDatabase::postgres());
    let path = |name: &str| folder.path().join(name);
    let mut options = DevClusterOptions::one_node(RECORDED_QUEUE);
    options.dev_flags = vec![flag("recording-store", &path("store"))];
    let mut cluster = DevCluster::start(options)?;

    // A certificate that expires soon only warns, unless the pipeline is strict.
    let tls = cluster.dir().join("tls");
    ["g1.pem", "g1.key"].iter().try_for_each(|file| fs::remove_file(tls.join(file)))?;
    issue_certificate(&tls, &["gateway", "g1", "--days", "7"])?;
    let expiring = "warning certificate cluster gateway g1";
    expect_findings(&cluster, &[expiring])?;
    let strict = cluster.cordctl(&["doctor", "--strict"])?;
    let text = combined_output(&strict);
    ensure!(strict.status.code() == Some(1), "{text}");
    ensure!(text.contains("- certificate cluster (gateway g1): Renew"), "{text}");

    // Not even root can create a folder inside a file.
    fs::write(path("file"), "")?;
    let recording = |store: &str, spool: &str| {
        [flag("recording-store", &path(store)), flag("recording-spool", &path(spool))]
    };
    let clock = FakeClock::new(path("clock"))?;
    clock.set_offset(-60)?;
    let _gateways = [
        cluster.start_gateway("g2", &recording("other", "spool2"))?,
        cluster.start_gateway("g3", &recording("file/store", "spool3"))?,
        cluster.start_gateway_with_environment("g4", &[], &clock.environment())?,
    ];

    let generated = cli_runner::run(
        "cordboard",
        &["recording-key", "generate", &path("key").to_string_lossy()],
    )?;
    ensure!(generated.status.success(), "{}", combined_output(&generated));
    let mut flags = vec![flag("recording-store", &path("store"))];
    flags.push(flag("recording-master-key", &path("key")));
    flags.push(format!("--database={}", database.url()));
    let _worker = cluster.start_worker("w2", &flags)?;

    let checks = expect_findings(
        &cluster,
        &[
            "warning process gateway g2",
            "warning process gateway g3",
            "failed clock gateway g4",
            expiring,
            "failed database worker w2",
            "failed recording_store gateway g2",
            "failed recording_store gateway g3",
            "failed recording_store gateway g4",
            "failed master_key worker w1",
            "failed master_key worker w2",
            "failed master_key worker w2",
        ],
    )?;
    for (gateway, cause) in
        [("g2", "uses another store"), ("g3", "cannot write"), ("g4", "no --recording-store")]
    {
        let message = message_of(&checks, &format!("failed recording_store gateway {gateway}"));
        ensure!(message.contains(cause), "{gateway}: {message}");
    }
    Ok(())
}

#[test]
fn pooler_passes_in_session_mode_and_is_named_in_transaction_mode() -> anyhow::Result<()> {
    let (ports, database) = (Arc::new(ReservedPortRange::reserve()?), TestDatabase::postgres());
    let port = ports.next_port()?;
    let pooler = PgBouncer::start(database.url(), port, "session")?;
    let mut options = DevClusterOptions::one_node("kind: Queue\nname: support\n");
    options.dev_flags = vec![format!("--database={}", pooler.url())];
    let cluster = DevCluster::start_on(ports, options)?;
    let checks = expect_findings(&cluster, &[])?;
    ensure!(!message_of(&checks, "ok database worker w1").is_empty(), "{checks:#?}");

    drop(pooler);
    let _pooler = PgBouncer::start(database.url(), port, "transaction")?;
    wait_for_command("the pooler's mode is named", || {
        let checks = doctor(&cluster).ok()?;
        message_of(&checks, "failed database worker w1").contains("session mode").then_some(())
    })
}

#[test]
fn hanging_processes_are_named_even_without_a_quorum() -> anyhow::Result<()> {
    let options =
        DevClusterOptions { gateways: 2, ..DevClusterOptions::with_config(RECORDED_QUEUE) };
    let mut cluster = DevCluster::start(options)?;
    expect_findings(&cluster, &[])?;

    // cordctl tries `n1` first, and the gateways' streams are open there.
    cluster.pause("n1")?;
    cluster.pause("g2")?;
    let checks =
        expect_findings(&cluster, &["failed process gateway g2", "failed process node n1"])?;
    ensure!(!message_of(&checks, "ok recording_store gateway g1").is_empty(), "{checks:#?}");

    cluster.pause("n2")?;
    let checks = doctor(&cluster)?;
    for failed in ["failed cluster", "failed process node n1", "failed process node n2"] {
        ensure!(!message_of(&checks, failed).is_empty(), "{failed} is missing: {checks:#?}");
    }

    ["n1", "n2", "g2"].into_iter().try_for_each(|id| cluster.resume(id))?;
    let worker = ClusterProcess::take_over(&mut cluster, "w1")?;
    worker.signal(Signal::SIGSTOP)?;
    expect_findings(&cluster, &["failed database", "failed recording_store"])?;
    worker.signal(Signal::SIGCONT)?;
    expect_findings(&cluster, &[]).map(drop)
}

#[test]
#[ignore = "needs an earlier release: `make nightly` builds it and sets CORDBOARD_VERSION_14"]
fn processes_of_the_previous_release_only_warn() -> anyhow::Result<()> {
    let previous =
        env::var_os("CORDBOARD_VERSION_14").context("CORDBOARD_VERSION_14 is not set")?;
    let store = tempfile::tempdir()?;
    let mut options = DevClusterOptions::with_config(RECORDED_QUEUE);
    options.program = Some(previous.into());
    options.dev_flags = vec![flag("recording-store", store.path())];
    let mut cluster = DevCluster::start(options)?;

    let refused = cluster.cordctl(&["doctor"])?;
    let text = combined_output(&refused);
    ensure!(refused.status.code() == Some(1) && text.contains("upgrade a node first"), "{text}");

    // `n1` stays behind, so cordctl and the gateway must pass over it.
    let mut remaining = vec!["gateway g1", "node n1", "node n2", "node n3", "worker w1"];
    let mut upgraded = Vec::new();
    for id in ["n2", "g1", "w1", "n3"] {
        let mut process = ClusterProcess::take_over(&mut cluster, id)?;
        process.program = binary("cordboard")?;
        process.restart()?;
        upgraded.push(process);

        remaining.retain(|name| !name.ends_with(id));
        let warnings: Vec<_> = remaining.iter().map(|it| format!("warning process {it}")).collect();
        let warnings: Vec<&str> = warnings.iter().map(String::as_str).collect();
        expect_findings(&cluster, &warnings).with_context(|| format!("after upgrading {id}"))?;
        ensure!(probes_in(store.path()).is_empty(), "a probe was left after upgrading {id}");
    }

    let checks = doctor(&cluster)?;
    ensure!(!message_of(&checks, "ok recording_store gateway g1").is_empty(), "{checks:#?}");
    Ok(())
}
