//! Measures the start of a shift, in which thousands of agents log in at once from one address, and
//! then checks that guessing passwords from that address is still throttled.

use std::{
    fmt::Write as _,
    time::{Duration, Instant},
};

use anyhow::{Context as _, anyhow, ensure};
use argon2::{Argon2, PasswordHasher as _};
use futures::{StreamExt as _, TryStreamExt as _, stream};
use nix::sys::resource::{UsageWho, getrusage};
use reqwest::StatusCode;
use serde_json::{Value, json};
use tests::benchmark_statistics::round;

use super::{
    LoadTestOptions,
    desk_client::{Credentials, DeskClient, with_retries},
    load_test_cluster::{CallAnswerTiming, LoadTestCluster},
    measurements::{Progress, Samples, at_most},
    process_usage::raise_open_files_limit,
    role_usage::RoleMeter,
};

const GUESSES_AT_ONCE: usize = 64;
const PASSWORD_CHANGES_AT_ONCE: usize = 6;
/// Each admin sets this many passwords, which is below the request rate limit of a session.
const USERS_PER_ADMIN: u32 = 100;
/// Each guess is for another user, so that only the limit per address can stop it.
const GUESSES: u32 = 2_000;
const REFERENCE_HASHES: u32 = 40;

/// How the desk server answered a series of logins.
#[derive(Default)]
struct Outcomes {
    accepted: u32,
    wrong_password: u32,
    throttled: u32,
    failed: u32,
}

pub(super) fn run(options: &LoadTestOptions) -> anyhow::Result<Value> {
    ensure!(options.logins > 0, "--logins must be at least 1");
    raise_open_files_limit(u64::from(options.logins) + 256)?;
    let (cluster, _) = LoadTestCluster::start(options, CallAnswerTiming::OnAgent, 0)?;
    cluster.apply_documents(&config_yaml(options.logins)?)?;

    let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build()?;
    runtime.block_on(measure(&cluster, options.logins))
}

async fn measure(cluster: &LoadTestCluster, users: u32) -> anyhow::Result<Value> {
    let progress = Progress::start();
    let desk = DeskClient::new(cluster.desk.context("dev.json lists no desk server")?)?;
    set_login_passwords(&desk, users).await?;
    progress.log("the login passwords are set");

    let (meter, latency) = (RoleMeter::of_cluster(cluster), Samples::default());
    let before = meter.sample()?;
    let correct = (0..users).map(|number| (user(number), password(number)));
    let logins = attempt(&desk, correct, users as usize, &latency).await;
    let usage = meter.since(&before)?;
    ensure!(logins.accepted > 0, "no login was accepted");
    ensure!(logins.wrong_password == 0, "{} correct passwords failed", logins.wrong_password);
    progress.log("everybody has tried to log in");

    let began = Instant::now();
    let wrong = (0..GUESSES).map(|number| (user(number), "a wrong guess".to_owned()));
    let guesses = attempt(&desk, wrong, GUESSES_AT_ONCE, &Samples::default()).await;
    let guessing_s = began.elapsed().as_secs_f64();
    ensure!(guesses.accepted == 0, "{} wrong passwords were accepted", guesses.accepted);
    ensure!(guesses.throttled > 0, "none of {GUESSES} wrong passwords was throttled");

    let login_ms = usage.of_product() * 1e3 / f64::from(logins.accepted);
    let hash_ms = hash_cpu()?.as_secs_f64() * 1e3;
    Ok(json!({
        "logins": { "accepted": logins.accepted, "seconds": round(usage.elapsed_s) },
        "logins_per_s": round(f64::from(logins.accepted) / usage.elapsed_s),
        "login_ms": latency.take(),
        "target_refusals": at_most(f64::from(logins.throttled + logins.failed), 0.0),
        "cpu_ms": {
            "per_login": round(login_ms),
            "per_hash": round(hash_ms),
            "ratio": round(login_ms / hash_ms),
        },
        "cpu_cores": round(usage.of_product() / usage.elapsed_s),
        "guesses": {
            "checked": guesses.wrong_password,
            "throttled": guesses.throttled,
            "failed": guesses.failed,
            "seconds": round(guessing_s),
        },
    }))
}

/// Gives every user a login password. A document's SIP password would be checked without Argon2id.
async fn set_login_passwords(desk: &DeskClient, users: u32) -> anyhow::Result<()> {
    let mut admins: Vec<Credentials> = Vec::new();
    for number in 0..users.div_ceil(USERS_PER_ADMIN) {
        admins.push(desk.log_in(&format!("admin{number}"), "secret").await?);
    }

    let changes = stream::iter(0..users).map(async |number| {
        let request = json!({ "name": user(number), "password": password(number) });
        let admin = &admins[number as usize % admins.len()];
        with_retries(async || desk.rpc(admin, "Desk/SetPassword", &request).await).await.map(drop)
    });
    changes.buffer_unordered(PASSWORD_CHANGES_AT_ONCE).try_collect().await
}

/// Tries each name and password once.
async fn attempt(
    desk: &DeskClient,
    logins: impl Iterator<Item = (String, String)>,
    at_once: usize,
    latency: &Samples,
) -> Outcomes {
    let attempts = stream::iter(logins).map(async |(name, password)| {
        let began = Instant::now();
        let response = desk.try_log_in(&name, &password).await.ok()?;
        let status = response.status();
        response.bytes().await.ok()?;
        latency.record(began.elapsed());
        Some(status)
    });

    let mut outcomes = Outcomes::default();
    let mut statuses = std::pin::pin!(attempts.buffer_unordered(at_once));
    while let Some(status) = statuses.next().await {
        match status {
            Some(StatusCode::OK) => outcomes.accepted += 1,
            Some(StatusCode::UNAUTHORIZED) => outcomes.wrong_password += 1,
            Some(StatusCode::TOO_MANY_REQUESTS) => outcomes.throttled += 1,
            _ => outcomes.failed += 1,
        }
    }
    outcomes
}

/// Returns the CPU time of one hash. The library's default cost is the one that the nodes use.
fn hash_cpu() -> anyhow::Result<Duration> {
    let thread_cpu_us = || {
        let usage = getrusage(UsageWho::RUSAGE_THREAD)?;
        let total = usage.user_time() + usage.system_time();
        anyhow::Ok(u64::try_from(total.tv_sec() * 1_000_000 + total.tv_usec())?)
    };

    let before = thread_cpu_us()?;
    for number in 0..REFERENCE_HASHES {
        let hash = Argon2::default().hash_password_with_salt(password(number).as_bytes(), &[0; 16]);
        std::hint::black_box(hash.map_err(|error| anyhow!("cannot hash a password: {error}"))?);
    }
    Ok(Duration::from_micros(thread_cpu_us()? - before) / REFERENCE_HASHES)
}

fn config_yaml(users: u32) -> anyhow::Result<String> {
    let mut text = String::new();
    for number in 0..users.div_ceil(USERS_PER_ADMIN) {
        write!(text, "---\nkind: Agent\nname: admin{number}\nrole: admin\npassword: secret\n")?;
    }
    for number in 0..users {
        write!(text, "---\nkind: Agent\nname: {}\nqueues: [load]\n", user(number))?;
    }
    Ok(text)
}

fn user(number: u32) -> String {
    format!("user{number}")
}

fn password(number: u32) -> String {
    format!("login password {number}")
}
