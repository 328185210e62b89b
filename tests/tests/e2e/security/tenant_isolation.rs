//! Tests that a tenant is a security boundary: neither its users nor its YAML configuration can
//! access another tenant.

mod every_method;
mod requests;
mod scim_routes;

use std::{
    fs,
    io::{BufRead as _, BufReader, Write as _},
    net::{SocketAddr, TcpListener},
    sync::Arc,
};

use anyhow::{Context as _, ensure};
use serde_json::json;
use tests::{
    condition_polling::{wait_for, wait_for_command},
    http_client,
    phones::test_caller::TestCaller,
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

/// Marker strings for detecting data leaks. They occur only in the owner's data, so they must never
/// appear in a response to an outsider. "zebra" is part of each resource name, and the digits are part
/// of a caller's phone number.
const MARKERS: [&str; 2] = ["zebra", "3012345"];

/// Logs in to the tenant `acme` and returns the session cookie.
pub(crate) fn log_in(desk: SocketAddr, name: &str) -> anyhow::Result<String> {
    log_in_as(desk, &format!("{name}@acme"))
}

fn log_in_as(desk: SocketAddr, name: &str) -> anyhow::Result<String> {
    let request = json!({ "name": name, "password": "a-secret" }).to_string();
    let (head, body) = http_client::post(desk, "/api/Desk/LogIn", "", &request)?;
    let cookie = head.lines().find_map(|line| line.strip_prefix("set-cookie: ")?.split(';').next());
    cookie.map(str::to_owned).with_context(|| format!("{name} cannot log in: {head} {body}"))
}

#[test]
fn team_supervisor_sees_only_that_teams_history() -> anyhow::Result<()> {
    let config = "\
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: sales, tenant: acme }
--- { kind: Queue, name: zebra-queue, tenant: acme }
--- { kind: Team, name: north, tenant: acme, queues: [sales] }
--- { kind: Agent, name: anna, tenant: acme, team: north, start: ready }
--- { kind: Agent, name: zebra-agent, tenant: acme, start: ready }
--- { kind: Agent, name: lead, tenant: acme, password: a-secret, role: supervisor, leads: [north] }
--- { kind: Number, name: '6000', tenant: acme, route: { queue: sales } }
--- { kind: Number, name: '6001', tenant: acme, route: { queue: zebra-queue } }
";
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let options = DevClusterOptions::one_node(config);
    let mut cluster = DevCluster::start_on(ports, options)?;
    for number in ["6000", "6001"] {
        caller.phone.hang_up(&caller.call(cluster.sip(1), number)?.0);
    }
    let all =
        cluster.query_until(&["--tenant", "acme", "contact", "list"], |all| all[1].is_object())?;
    ensure!(all[0]["queue"] == "zebra-queue", "{all}");
    let desk = cluster.desk()?;
    let cookie = log_in(desk, "lead")?;
    for (method, request, expected) in [
        ("SearchContacts", json!({}), "\"sales\""),
        ("GetContact", json!({ "call_id": all[1]["call_id"] }), "\"sales\""),
        ("GetContact", json!({ "call_id": all[0]["call_id"] }), " 404 "),
        ("ListAgentActivity", json!({}), "\"anna\""),
        ("ListAgentActivity", json!({ "agent": "zebra-agent" }), " 403 "),
        ("GetContactReport", json!({ "from": "yesterday" }), "\"sales\""),
        ("GetContactReport", json!({ "queue": "zebra-queue" }), " 403 "),
        ("GetContactReport", json!({ "group_by": "day" }), " 200 "),
        ("GetPerformanceReport", json!({ "from": "yesterday", "group_by": "queue" }), "\"sales\""),
        ("GetPerformanceReport", json!({ "queue": "zebra-queue" }), " 403 "),
        ("GetAgentReport", json!({ "from": "yesterday" }), "\"anna\""),
        ("GetAgentReport", json!({ "agent": "zebra-agent" }), " 403 "),
    ] {
        let path = format!("/api/History/{method}");
        let (head, body) = http_client::post(desk, &path, &cookie, &request.to_string())?;
        let response = format!("{head}\n{body}");
        ensure!(
            response.contains(expected) && !response.contains(MARKERS[0]),
            "{method} {request}: {response}"
        );
    }
    // The same limit applies to call monitoring. Status 409 means that the supervisor has no phone.
    for (method, request, expected) in [
        ("FollowAgent", json!({ "agent": "anna", "supervisor": "lead" }), " 409 "),
        ("FollowAgent", json!({ "agent": "zebra-agent", "supervisor": "lead" }), " 403 "),
        ("FollowAgent", json!({ "agent": "anna", "supervisor": "zebra-agent" }), " 403 "),
        ("StopMonitoring", json!({ "supervisor": "lead" }), " 200 "),
        ("StopMonitoring", json!({ "supervisor": "anna" }), " 403 "),
    ] {
        let path = format!("/api/Admin/{method}");
        let (head, body) = http_client::post(desk, &path, &cookie, &request.to_string())?;
        ensure!(head.contains(expected), "{method} {request}: {head} {body}");
    }
    Ok(())
}

/// Accepts the next HTTP request that an IVR flow sends to the mock CRM, answers it with 404 and
/// returns its Authorization header.
fn next_authorization(crm: &TcpListener) -> anyhow::Result<String> {
    let (mut stream, _) = wait_for("the mock CRM receives an HTTP lookup", || crm.accept().ok())?;
    stream.set_nonblocking(false)?;
    let head: Vec<String> = BufReader::new(&stream)
        .lines()
        .map_while(Result::ok)
        .take_while(|it| !it.is_empty())
        .collect();
    stream
        .write_all(b"HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n")?;
    head.iter()
        .find_map(|line| line.strip_prefix("authorization: "))
        .map(str::to_owned)
        .context("the HTTP lookup has no Authorization header")
}

#[test]
fn lookup_sends_only_its_own_tenants_secret() -> anyhow::Result<()> {
    let crm = TcpListener::bind("127.0.0.1:0")?;
    crm.set_nonblocking(true)?;
    let tenant = |tenant: &str, number: u32| {
        format!(
            "kind: Queue\nname: {tenant}\ntenant: {tenant}\n---\n\
             kind: Number\nname: '{number}'\ntenant: {tenant}\nroute: {{ flow: front }}\n---\n\
             kind: Flow\nname: front\ntenant: {tenant}\nsteps:\n\
             - {{ look-up: 'http://{}/', within: 5s, keep: {{ a: b }}, headers: {{ Authorization: {{ secret: crm }} }} }}\n\
             - queue: {tenant}\n---\n",
            crm.local_addr().map(|address| address.to_string()).unwrap_or_default()
        )
    };
    let rest =
        "kind: Tenant\nname: acme\n---\nkind: Centre\nname: main\negress_allow: [127.0.0.1]\n";
    let mounted = tempfile::tempdir()?;
    let node_flags = vec![format!("--secrets={}", mounted.path().display())];
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let config = format!("{}{}{rest}", tenant("main", 5000), tenant("acme", 6000));
    let cluster = DevCluster::start_on(
        ports,
        DevClusterOptions { node_flags, ..DevClusterOptions::one_node(&config) },
    )?;
    let set_secret = |tenant: &str, value: &str| {
        let file = cluster.dir().join("secret");
        fs::write(&file, value)?;
        cluster.query(&[
            "--tenant",
            tenant,
            "secret",
            "set",
            "crm",
            "--from-file",
            &file.to_string_lossy(),
        ])
    };
    let sent_for =
        |number: &str| caller.call(cluster.sip(1), number).and_then(|_| next_authorization(&crm));

    set_secret("main", "stored for main")?;
    ensure!(sent_for("5000")? == "stored for main");
    fs::write(mounted.path().join("crm"), "mounted for main")?;
    ensure!(sent_for("5000")? == "mounted for main");
    caller.call(cluster.sip(1), "6000")?;
    wait_for_command("the IVR flow continues and queues the caller", || {
        cluster.queued_callers("acme").ok().filter(|line| line.len() == 1)
    })?;
    ensure!(crm.accept().is_err(), "the tenant acme sent an HTTP lookup although it has no secret");
    set_secret("acme", "stored for acme")?;
    ensure!(sent_for("6000")? == "stored for acme");
    fs::create_dir_all(mounted.path().join("tenants/acme"))?;
    fs::write(mounted.path().join("tenants/acme/crm"), "mounted for acme")?;
    ensure!(sent_for("6000")? == "mounted for acme");

    // An OAuth client secret comes from the same place. The mock CRM acts as the token endpoint.
    let oauth = format!(
        "oauth: {{ token_url: 'http://{}/', client: ivr, secret: crm }}",
        crm.local_addr()?
    );
    let flow = tenant("acme", 6000).replace("headers: { Authorization: { secret: crm } }", &oauth);
    cluster.apply(&flow)?;
    // The header encodes `ivr:mounted+for+acme`.
    ensure!(sent_for("6000")? == "Basic aXZyOm1vdW50ZWQrZm9yK2FjbWU=");
    wait_for("the node logs why it has no token", || {
        cluster.logs().contains("cannot get an OAuth token from 127.0.0.1").then_some(())
    })?;
    Ok(())
}

#[test]
fn flow_try_simulates_only_the_tenant_of_the_flow() -> anyhow::Result<()> {
    let centre = |tenant: &str, flow: &str| {
        format!(
            "---\nkind: Centre\nname: centre\ntenant: {tenant}\n---\nkind: Queue\nname: {tenant}-queue\ntenant: {tenant}\n\
             ---\nkind: Flow\nname: {flow}\ntenant: {tenant}\nsteps: [queue: {tenant}-queue]\n"
        )
    };
    let config =
        format!("kind: Tenant\nname: acme\n{}{}", centre("main", "front"), centre("acme", "back"));
    let cluster = DevCluster::start(DevClusterOptions::one_node(&config))?;
    for (flow, queue) in [("front", "main-queue"), ("back", "acme-queue")] {
        let events = cluster.query(&["flow", "try", flow])?.to_string();
        ensure!(events.contains(queue), "{events}");
    }
    Ok(())
}

#[test]
fn prompt_audio_quota_is_per_tenant() -> anyhow::Result<()> {
    let cluster = DevCluster::start(DevClusterOptions::one_node("kind: Tenant\nname: acme\n"))?;
    // Fill a tenant's quota for prompt audio cheaply. The quota is based on file sizes, so each
    // prompt is a sparse file with the size of one hour of audio.
    let prompts = |tenant: &str, hours: std::ops::Range<u32>| {
        let prompt = |hour| {
            let audio_id = format!("{hour:064x}");
            fs::File::create(cluster.dir().join("n1/sounds").join(&audio_id))?
                .set_len(44 + 3_600 * 16_000)?;
            anyhow::Ok(format!(
                "kind: Prompt\nname: p{hour}\ntenant: {tenant}\nsound: '{audio_id}'\n---\n"
            ))
        };
        hours.map(prompt).collect::<anyhow::Result<String>>()
    };
    let error = cluster
        .apply(&prompts("acme", 0..5)?)
        .err()
        .context("five hours of prompt audio must exceed the quota")?
        .to_string();
    ensure!(error.contains("300 minutes") && error.contains("240 minutes"), "{error}");
    cluster.apply(&format!("{}{}", prompts("acme", 5..9)?, prompts("main", 9..13)?))
}
