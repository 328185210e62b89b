//! Tests that an office logs in at once from one address, from which guessing is still throttled.

use std::{net::SocketAddr, thread};

use anyhow::{Context as _, ensure};
use serde_json::json;
use tests::{
    http_client,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

/// This is more than a node's queue and than its limit of failed logins per address.
const AGENTS: usize = 400;

/// Returns the HTTP status of a login.
fn log_in(desk: SocketAddr, agent: usize, password: &str) -> anyhow::Result<u16> {
    let request = json!({ "name": format!("agent{agent}"), "password": password }).to_string();
    let (head, _) = http_client::post(desk, "/api/Desk/LogIn", "", &request)?;
    Ok(head.split(' ').nth(1).context("the response has no status")?.parse()?)
}

/// Runs `client` for all agents at once, and returns the results.
fn all_at_once(client: impl Fn(usize) -> anyhow::Result<u16> + Sync) -> anyhow::Result<Vec<u16>> {
    thread::scope(|scope| {
        let client = &client;
        let threads: Vec<_> = (0..AGENTS).map(|agent| scope.spawn(move || client(agent))).collect();
        threads.into_iter().map(|it| it.join().ok().context("a client panicked")?).collect()
    })
}

fn start_office() -> anyhow::Result<DevCluster> {
    let agent =
        |number| format!("--- {{ kind: Agent, name: agent{number}, password: a-secret }}\n");
    let config: String = (0..AGENTS).map(agent).collect();
    DevCluster::start(DevClusterOptions::one_node(&config))
}

#[test]
fn office_logs_in_at_once_despite_typing_errors() -> anyhow::Result<()> {
    let mut cluster = start_office()?;
    let desk = cluster.desk()?;
    let statuses = all_at_once(|agent| {
        ensure!(agent % 20 != 0 || log_in(desk, agent, "a-sercet")? == 401);
        log_in(desk, agent, "a-secret")
    })?;
    ensure!(statuses.iter().all(|status| *status == 200), "{statuses:?}");
    Ok(())
}

#[test]
#[ignore = "hashes 200 passwords; `make test` covers the limits in `auth`"]
fn concurrent_password_spraying_is_throttled() -> anyhow::Result<()> {
    let mut cluster = start_office()?;
    let (desk, started) = (cluster.desk()?, std::time::Instant::now());
    let statuses = all_at_once(|agent| log_in(desk, agent, "Winter2027"))?;

    // The node allows 200 failures, and one more each second.
    let count = |wanted| statuses.iter().filter(|status| **status == wanted).count();
    let allowed = 201 + usize::try_from(started.elapsed().as_secs())?;
    ensure!((200..=allowed).contains(&count(401)), "{statuses:?}");
    ensure!(count(401) + count(429) == AGENTS, "{statuses:?}");
    Ok(())
}
