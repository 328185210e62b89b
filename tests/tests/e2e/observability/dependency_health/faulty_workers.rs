//! Adds workers with one wrong setting each to an installation whose first worker is correct.

use std::{fs, time::Duration};

use anyhow::{Context as _, ensure};
use history_db::testing::TestDatabase;
use tests::{
    condition_polling::{DEFAULT_TIMEOUT, hold_for, wait_for},
    http_client,
    processes::dev_cluster::ExtraWorkerProcess,
    servers::stoppable_servers::StoppableServer,
};

use super::{
    dependencies,
    installation::{Installation, OTHER_MASTER_KEY},
    wait_for_state,
};

/// Longer than the workers take to compare their stores.
const COMPARISON_TIME: Duration = Duration::from_secs(4);

/// Starts a worker with the installation's flags, of which `flag` replaces one. `s3` is its S3 server.
fn start_worker(
    installation: &mut Installation,
    id: &str,
    flag: &str,
    s3: &StoppableServer,
) -> anyhow::Result<ExtraWorkerProcess> {
    let mut flags = installation.worker_flags.clone();
    flags.retain(|other| other.split('=').next() != flag.split('=').next());
    flags.push(flag.to_owned());

    let endpoint = format!("http://{}", s3.address);
    let environment = [
        ("AWS_ENDPOINT_URL", endpoint.as_str()),
        ("AWS_ENDPOINT_URL_S3", &endpoint),
        ("AWS_ACCESS_KEY_ID", "outdated"),
        ("AWS_SECRET_ACCESS_KEY", "outdated"),
        ("NO_PROXY", "127.0.0.1"),
    ];
    installation.cluster.start_worker_with_environment(id, &flags, &environment)
}

/// Waits until the worker's `/ready` has this text.
fn wait_for_readiness(worker: &ExtraWorkerProcess, text: &str) -> anyhow::Result<()> {
    let mut body = String::new();
    wait_for(&format!("/ready says {text}"), || {
        (_, body) = http_client::get(worker.http, "/ready", DEFAULT_TIMEOUT).ok()?;
        body.contains(text).then_some(())
    })
    .context(body)
}

/// Waits until the status names a worker, which shows that the node knows about its failure.
fn wait_until_named(installation: &Installation, kind: &str, id: &str) -> anyhow::Result<()> {
    let process = format!("worker {id}");
    wait_for(&format!("the status of {kind} names {id}"), || {
        let worst = dependencies(&installation.cluster, kind).ok()?.into_iter().next()?;
        worst["processes"].as_array()?.iter().any(|it| *it == process).then_some(())
    })
}

/// Counts the tasks of one kind that a worker has run.
fn tasks(worker: &ExtraWorkerProcess, kind: &str) -> anyhow::Result<u64> {
    let (_, metrics) = http_client::get(worker.http, "/metrics", DEFAULT_TIMEOUT)?;
    let label = format!("=\"{kind}\"}} ");
    let series = metrics.lines().filter(|line| line.starts_with("cordboard_worker_tasks_total"));
    Ok(series.filter_map(|line| line.split_once(&label)?.1.parse::<u64>().ok()).sum())
}

#[test]
fn worker_with_any_wrong_setting_is_not_ready_but_alive() -> anyhow::Result<()> {
    let mut installation = Installation::start(1, TestDatabase::postgres())?;
    for kind in ["smtp", "speech_to_text", "text_to_speech"] {
        installation.use_once(kind)?;
        wait_for_state(&installation.cluster, kind, &["up"], DEFAULT_TIMEOUT)?;
    }

    let (refusing, other_database) =
        (StoppableServer::http(|_| Vec::new())?, TestDatabase::postgres());
    refusing.respond_with(403);
    let wrong_key = installation.cluster.dir().join("wrong-key");
    fs::write(&wrong_key, OTHER_MASTER_KEY)?;
    let closed_port = installation.cluster.ports.next_port()?;

    let faults = [
        ("database", format!("--database=postgres://nobody@127.0.0.1:{closed_port}/history")),
        ("database", format!("--database={}", other_database.url())),
        ("recording store", "--recording-store=s3://recordings/acme".to_owned()),
        ("master key", format!("--recording-master-key={}", wrong_key.display())),
        ("speech-to-text engine", format!("--stt-url=http://{}", refusing.address)),
        ("text-to-speech engine", format!("--tts-url=http://{}", refusing.address)),
        ("SMTP server", format!("--mail-password-file={}", wrong_key.display())),
    ];
    for (number, (title, flag)) in (2..).zip(faults) {
        let worker = start_worker(&mut installation, &format!("w{number}"), &flag, &refusing)?;
        wait_for_readiness(&worker, &format!("another worker can use the {title}, but"))?;
        let (head, _) = http_client::get(worker.http, "/health", DEFAULT_TIMEOUT)?;
        ensure!(head.contains(" 200 "), "{flag}: {head}");
    }

    // A correct worker becomes ready through its probes alone.
    let flag = installation.worker_flags[0].clone();
    let worker = start_worker(&mut installation, "w9", &flag, &refusing)?;
    wait_for("w9 is ready", || http_client::is_ready(worker.http).ok()?.then_some(()))
}

#[test]
fn failing_worker_gets_no_such_work_until_it_recovers_or_all_fail() -> anyhow::Result<()> {
    let mut installation = Installation::start(1, TestDatabase::postgres())?;
    let refusing = StoppableServer::http(|_| Vec::new())?;
    refusing.respond_with(403);

    let other_store = installation.cluster.dir().join("other-store");
    for (id, store, cause) in [
        ("w2", "s3://recordings/acme", "the recording store"),
        ("w4", &other_store.to_string_lossy(), "is not the cluster's store"),
    ] {
        let worker =
            start_worker(&mut installation, id, &format!("--recording-store={store}"), &refusing)?;
        wait_for_readiness(&worker, cause)?;
        wait_until_named(&installation, "recording_store", id)?;
        for _ in 0..4 {
            installation.cordctl(&["recording", "list"])?;
        }
        ensure!(tasks(&worker, "recording")? == 0, "{store}");
    }

    // This worker has a password file of its own, which the test corrects.
    installation.use_once("smtp")?;
    wait_for_state(&installation.cluster, "smtp", &["up"], DEFAULT_TIMEOUT)?;
    let password = installation.cluster.dir().join("own-password");
    fs::write(&password, "expired")?;
    let flag = format!("--mail-password-file={}", password.display());
    let worker = start_worker(&mut installation, "w3", &flag, &refusing)?;
    wait_until_named(&installation, "smtp", "w3")?;
    fs::write(&password, "a-secret")?;
    wait_for("w3 is ready", || http_client::is_ready(worker.http).ok()?.then_some(()))?;
    wait_for("w3 gets recording tasks", || {
        installation.cordctl(&["recording", "list"]).ok()?;
        (tasks(&worker, "recording").ok()? > 0).then_some(())
    })?;

    // Both workers meet an outage of the shared database, and are ready in spite of it.
    installation.set_working("database", false)?;
    wait_for_state(&installation.cluster, "database", &["down"], DEFAULT_TIMEOUT)?;
    let workers = [worker.http, installation.cluster.http_address("w1")?];
    wait_for("both workers are ready", || {
        workers.iter().all(|http| http_client::is_ready(*http).unwrap_or(false)).then_some(())
    })
}

#[test]
fn another_store_stays_wrong_while_the_right_worker_restarts_without_a_database()
-> anyhow::Result<()> {
    let mut installation = Installation::start(1, TestDatabase::postgres())?;
    wait_for_state(&installation.cluster, "recording_store", &["up"], DEFAULT_TIMEOUT)?;
    let unused = StoppableServer::http(|_| Vec::new())?;
    let flag = format!("--recording-store={}", installation.cluster.dir().join("other").display());
    let wrong = start_worker(&mut installation, "w2", &flag, &unused)?;
    wait_for_readiness(&wrong, "is not the cluster's store")?;

    installation.set_working("database", false)?;
    installation.cluster.kill("w1")?;
    let is_ready =
        |worker: &ExtraWorkerProcess| http_client::is_ready(worker.http).unwrap_or(false);
    hold_for("w2 is not ready", COMPARISON_TIME, || !is_ready(&wrong))?;

    let flag = installation.worker_flags[0].clone();
    let right = start_worker(&mut installation, "w3", &flag, &unused)?;
    wait_for("w3 is ready", || is_ready(&right).then_some(()))?;
    hold_for("only w3 is ready", COMPARISON_TIME, || is_ready(&right) && !is_ready(&wrong))
}
