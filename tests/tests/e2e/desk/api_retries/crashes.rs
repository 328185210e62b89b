//! Kills nodes and the desk while requests with idempotency keys are running.

use std::{
    fs,
    sync::atomic::{AtomicBool, AtomicUsize, Ordering::Relaxed},
    thread,
    time::Duration,
};

use anyhow::{Context as _, ensure};
use serde_json::json;
use tests::{
    condition_polling::wait_for, processes::dev_cluster::DevCluster, servers::mock_crm::MockCrm,
};

use super::{Client, Reply, start};

/// Sends one request whose key is `name`, and checks that it has had its effect exactly once.
type Workload = fn(&Client, &str) -> anyhow::Result<()>;

const WORKLOADS: [Workload; 4] = [create_skill, create_token, send_sms, take_break];

#[test]
fn requests_run_once_while_nodes_and_the_desk_are_killed() -> anyhow::Result<()> {
    kill_during_requests(3, &["n1", "d1", "n2", "n3"]).map(drop)
}

/// With one node, the desk cannot hide a crash by failing over, so the client itself retries.
#[test]
#[ignore = "kills 50 processes; `make nightly` runs it"]
fn requests_run_once_across_many_crashes() -> anyhow::Result<()> {
    let mut log = kill_during_requests(3, &["n1", "n2", "n3", "d1"].repeat(5))?;
    log += &kill_during_requests(1, &["n1"; 30])?;
    for method in ["Apply", "CreateToken", "SendSms", "ChangeAgent"] {
        let is_resumed =
            |line: &&str| line.contains("interrupted request") && line.contains(method);
        let count = log.lines().filter(is_resumed).count();
        eprintln!("{method}: {count} interrupted requests were completed");
        ensure!(count > 0, "no crash has interrupted {method}");
    }
    Ok(())
}

/// Kills and restarts each process in turn, and returns the nodes' logs.
fn kill_during_requests(nodes: u64, victims: &[&str]) -> anyhow::Result<String> {
    let crm = MockCrm::start()?;
    let (mut cluster, api) = start(nodes, &crm)?;
    // An API token may not create tokens, and a session has a low rate limit.
    let root = Client::log_in(api.desk, "root")?;
    let (is_done, counts) = (AtomicBool::new(false), WORKLOADS.map(|_| AtomicUsize::new(0)));
    let work = |index: usize| {
        let client = if index == 1 { &root } else { &api };
        while !is_done.load(Relaxed) {
            let name = format!("w{index}-{}", counts[index].load(Relaxed));
            WORKLOADS[index](client, &name)?;
            counts[index].fetch_add(1, Relaxed);
        }
        anyhow::Ok(())
    };
    let wait_for_progress = || {
        let before = counts.each_ref().map(|count| count.load(Relaxed));
        let has_progress =
            || counts.iter().zip(before).all(|(now, before)| now.load(Relaxed) > before + 1);
        wait_for("every client makes progress", || has_progress().then_some(()))
    };

    thread::scope(|scope| {
        let clients = [0, 1, 2, 3].map(|index| scope.spawn(move || work(index)));
        let killed = victims.iter().try_for_each(|victim| {
            wait_for_progress()?;
            crash(&mut cluster, victim, nodes > 1 && *victim != "d1", &wait_for_progress)
        });
        let killed = killed.and_then(|()| wait_for_progress());
        is_done.store(true, Relaxed);
        clients.into_iter().try_for_each(|client| client.join().expect("no client panics"))?;
        killed
    })?;

    let logs =
        (1..=nodes).map(|node| fs::read_to_string(cluster.dir().join(format!("n{node}.log"))));
    Ok(logs.collect::<Result<_, _>>()?)
}

fn crash(
    cluster: &mut DevCluster,
    victim: &str,
    has_failover: bool,
    wait_for_progress: &dyn Fn() -> anyhow::Result<()>,
) -> anyhow::Result<()> {
    cluster.kill(victim)?;
    if has_failover {
        wait_for_progress()?;
    }
    cluster.restart(victim)?;
    let http = cluster.http_address(victim)?;
    wait_for("the process is ready", || tests::http_client::is_ready(http).ok()?.then_some(()))
}

fn succeed(api: &Client, key: &str, request: &str) -> anyhow::Result<Reply> {
    let reply = api.send_with_key(key, request)?;
    ensure!(reply.status == 200, "{request}: {reply:?}");
    Ok(reply)
}

/// Repeats a request that needs no key until it succeeds.
fn eventually(api: &Client, request: &str) -> anyhow::Result<Reply> {
    wait_for(request, || api.expect(200, request, &[]).ok())
}

/// A second run would report `unchanged`.
fn create_skill(api: &Client, name: &str) -> anyhow::Result<()> {
    let reply =
        succeed(api, name, &format!("POST /config {}", json!({ "kind": "Skill", "name": name })))?;
    ensure!(reply.json["changes"][0]["action"] == "created", "{reply:?}");
    Ok(())
}

/// A second run would fail, or return a value that the directory has not stored.
fn create_token(root: &Client, name: &str) -> anyhow::Result<()> {
    let reply =
        succeed(root, name, &format!("POST /tokens {}", json!({ "name": name, "role": "admin" })))?;
    let token = reply.json["token"].as_str().context("there is no token")?;
    let owner = Client { desk: root.desk, credentials: format!("Authorization: Bearer {token}") };
    eventually(&owner, "GET /queues")?;
    // This keeps the tenant below its limit of tokens, and may fail.
    drop(owner.send(&format!("DELETE /tokens/{name}"), &[]));
    Ok(())
}

fn send_sms(api: &Client, name: &str) -> anyhow::Result<()> {
    let number = format!("+491511{:07}", name[3..].parse::<u32>()?);
    let reply = succeed(
        api,
        name,
        &format!("POST /sms/messages {}", json!({ "to": number, "text": name })),
    )?;
    let list = eventually(api, &format!("GET /sms/messages?number={number}"))?.json;
    ensure!(
        list["messages"][0]["id"] == reply.json["id"] && list["messages"][1].is_null(),
        "{list}"
    );
    Ok(())
}

/// If the first try has had its effect, the retry must not overwrite a later reason.
fn take_break(api: &Client, name: &str) -> anyhow::Result<()> {
    let request =
        |reason: &str| format!("POST /agents/anna/not-ready {}", json!({ "reason": reason }));
    let reason = || anyhow::Ok(eventually(api, "GET /agents/anna")?.json["reason"].take());
    let first = api.send(&request(name), &[&format!("Idempotency-Key: {name}")]);
    let mut expected = name;
    if !first.is_ok_and(|reply| reply.status == 200) {
        if reason()? == name {
            expected = "later";
            eventually(api, &request(expected))?;
        }
        succeed(api, name, &request(name))?;
    }
    ensure!(reason()? == expected, "{name}: the reason is not {expected}");
    Ok(())
}

#[test]
fn interrupted_worker_task_is_not_repeated() -> anyhow::Result<()> {
    let receiver = MockCrm::start_with_delay(Duration::from_secs(20))?;
    let (mut cluster, api) = start(1, &MockCrm::start()?)?;
    let key = cluster.dir().join("signing.key");
    fs::write(&key, "whsec_bWFpbm1haW5tYWlubWFpbm1haW5tYWlu")?;
    cluster.query(&["secret", "set", "signing", "--from-file", &key.to_string_lossy()])?;
    let url = format!("http://{}/", receiver.address);
    let webhook =
        json!({ "url": url, "secret": "signing", "events": ["call.ended"], "timeout_seconds": 30 });
    api.expect(201, &format!("PUT /config/webhooks/crm {webhook}"), &[])?;

    let (test, header) = ("POST /webhooks/crm/test", "Idempotency-Key: test");
    thread::scope(|scope| {
        scope.spawn(|| api.send(test, &[header]));
        wait_for("the receiver has the request", || receiver.requests().pop())?;
        let concurrent = api.expect(409, test, &[header])?;
        ensure!(concurrent.outcome() == "409 request_in_progress" && !concurrent.is_final());
        cluster.kill("n1")
    })?;
    cluster.restart("n1")?;

    api.check("test", test, "410 outcome_unknown")?;
    ensure!(receiver.requests().len() == 1, "{:?}", receiver.requests());
    Ok(())
}
