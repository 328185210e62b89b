//! Tests that calls which are turned away are listed for their tenant, and stay listed after failures.

use std::{collections::BTreeSet, net::SocketAddr, sync::Arc};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    condition_polling::wait_for,
    http_client,
    phones::{sip_test_phone::TestCallState, test_caller::TestCaller},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

const CONFIG: &str = "\
--- { kind: Trunk, name: carrier, addresses: [127.0.0.0/8], calls_max: 2 }
--- { kind: Queue, name: support, waiting_max: 1 }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Team, name: north, queues: [support] }
--- { kind: Agent, name: lead, password: lead-secret, role: supervisor, leads: [north] }
--- { kind: Tenant, name: acme }
--- { kind: Queue, name: sales, tenant: acme }
--- { kind: Number, name: '6000', tenant: acme, route: { queue: sales } }
--- { kind: Caller, name: pests, tenant: acme, numbers: ['+49900*'], refuse: true }
";
const CUSTOMER: &str = "+493012345";
const PEST: &str = "+4990012345";
const LIST: [&str; 3] = ["call", "list", "--refused"];

/// Places a call, and waits until it has been rejected.
fn call_in_vain(
    caller: &TestCaller,
    gateway: SocketAddr,
    number: &str,
    caller_id: &str,
) -> anyhow::Result<()> {
    let call = caller.phone.call(gateway, number, caller_id);
    let ended =
        caller.phone.wait(&call, "rejected", |it| matches!(it.state, TestCallState::Ended(_)));
    ended.map(drop)
}

/// Returns the tenant, cause, dialled number and SIP status of each row.
fn summary(rows: &Value) -> BTreeSet<String> {
    let line = |row: &Value| {
        let fields = ["tenant", "cause", "number", "sip_status"].map(|name| row[name].to_string());
        fields.join(" ").replace('"', "")
    };
    rows.as_array().into_iter().flatten().map(line).collect()
}

fn lines(expected: &[&str]) -> BTreeSet<String> {
    expected.iter().map(|line| (*line).to_owned()).collect()
}

/// Returns the rejected calls that the REST API shows an admin of a tenant.
fn rest_list(cluster: &mut DevCluster, tenant: &str) -> anyhow::Result<Value> {
    let created =
        cluster.query(&["--tenant", tenant, "token", "create", "t", "--role", "admin"])?;
    let token = created["token"].as_str().context("cordctl printed no token")?;
    let (desk, header) = (cluster.desk()?, format!("Authorization: Bearer {token}"));
    wait_for("the desk's node accepts the token", || {
        let (_, body) = http_client::send(desk, "GET /api/v1/rejected-calls", &header, "").ok()?;
        serde_json::from_slice::<Value>(&body).ok()?.get("rejected_calls").cloned()
    })
}

#[test]
fn rejected_calls_are_listed_for_their_tenant_and_outlast_a_machine() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let caller = TestCaller::open(&ports)?;
    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::with_config(CONFIG))?;
    let gateway = cluster.sip(1);

    // The first answered call fills the queue, and the second one the trunk.
    call_in_vain(&caller, gateway, "4711", CUSTOMER)?;
    call_in_vain(&caller, gateway, "6000", PEST)?;
    caller.call(gateway, "5000")?;
    call_in_vain(&caller, gateway, "5000", CUSTOMER)?;
    caller.call(gateway, "6000")?;
    call_in_vain(&caller, gateway, "6000", CUSTOMER)?;

    let of_main = ["main unknown-number 4711 404", "main queue-full 5000 486"];
    let of_acme = ["acme blocked-caller 6000 603", "acme trunk-limit 6000 503"];
    let all = lines(&[of_main, of_acme].concat());
    let rows = cluster.query_until(&LIST, |rows| summary(rows) == all)?;
    ensure!(!rows.to_string().contains(&CUSTOMER[3..]), "no caller ID is kept: {rows}");
    let blocked = cluster.query(&[&LIST[..], &["--cause", "blocked-caller"]].concat())?;
    ensure!(
        summary(&blocked) == lines(&of_acme[..1]) && blocked[0]["has_cdr"] == true,
        "{blocked}"
    );

    let main = rest_list(&mut cluster, "main")?;
    ensure!(summary(&main) == lines(&of_main) && main[0]["trunk"] == "carrier", "{main}");
    let acme = rest_list(&mut cluster, "acme")?;
    ensure!(summary(&acme) == lines(&of_acme) && !acme.to_string().contains("carrier"), "{acme}");

    // Rejected calls belong to no team.
    let (desk, login) = (cluster.desk()?, r#"{"name":"lead","password":"lead-secret"}"#);
    let (head, body) = http_client::post(desk, "/api/Desk/LogIn", "", login)?;
    let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
    let cookie = cookie.context(body)?;
    let (head, body) = http_client::post(desk, "/api/Admin/ListRejectedCalls", cookie, "{}")?;
    ensure!(head.contains(" 200 ") && !body.contains("4711"), "{head} {body}");

    // The gateway has reported to n1 first, so these two are the worst pair to lose together.
    cluster.kill("g1")?;
    cluster.kill("n1")?;
    cluster.query_until(&LIST, |rows| summary(rows) == all)?;

    // The list of the gateway's new process does not replace that of the old one.
    cluster.restart("g1")?;
    wait_for("the gateway is ready", || cluster.is_ready("g1").ok()?.then_some(()))?;
    call_in_vain(&caller, gateway, "4712", CUSTOMER)?;
    let with_new_call = |rows: &Value| summary(rows).contains("main unknown-number 4712 404");
    let rows = cluster.query_until(&LIST, with_new_call)?;
    ensure!(summary(&rows).is_superset(&all), "{rows}");
    Ok(())
}
