//! Tests that invitations and deactivation survive the loss of the directory's leader, and what
//! deactivation does to a user's calls, phones and sessions.

use std::{net::SocketAddr, sync::Arc};

use anyhow::{Context as _, ensure};
use serde_json::{Value, json};
use tests::{
    audio::{rtp_peer::RtpPeer, test_tones::G711Law},
    condition_polling::wait_for,
    http_client,
    phones::{
        sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState},
        test_caller::TestCaller,
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

const CONFIG: &str = "
--- { kind: Queue, name: support }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Agent, name: tom, title: Tom Weber, password: tom-secret, queues: [support], start: ready }
--- { kind: Agent, name: nora }
";

/// Calls a method through the desk, and returns the response and its session cookie.
fn rpc(
    desk: SocketAddr,
    method: &str,
    cookie: &str,
    request: &Value,
) -> anyhow::Result<(Value, String)> {
    let (head, body) =
        http_client::post(desk, &format!("/api/{method}"), cookie, &request.to_string())?;
    let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
    Ok((serde_json::from_str(&body)?, cookie.unwrap_or_default().to_owned()))
}

/// Waits until a request gets a response with this error code, or without one if it is null.
fn wait_for_code(
    desk: SocketAddr,
    method: &str,
    cookie: &str,
    request: &Value,
    code: &Value,
) -> anyhow::Result<String> {
    wait_for(&format!("{method} answers with the code {code}"), || {
        let (reply, cookie) = rpc(desk, method, cookie, request).ok()?;
        (reply["code"] == *code).then_some(cookie)
    })
}

#[test]
fn deactivation_spares_the_current_call_and_outlasts_failover_and_rollback() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let (caller, rtp) = (TestCaller::open(&ports)?, RtpPeer::new(ports.socket()?)?);
    let phone =
        SipTestPhone::new(ports.socket()?, rtp.address, &[G711Law::Mu], CallAnswerPolicy::Answer)?;
    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::with_config(CONFIG))?;
    let desk = cluster.desk()?;
    let (accepted, refused) = (Value::Null, json!("Unauthenticated"));
    let (login, empty) = (json!({ "name": "tom", "password": "tom-secret" }), json!({}));

    let session = wait_for_code(desk, "Desk/LogIn", "", &login, &accepted)?;
    phone.register(cluster.sip(1), "tom", "tom-secret")?;
    let (first_call, _) = caller.call(cluster.sip(1), "5000")?;
    cluster.wait_for_agent("tom", "talking")?;
    let before = cluster.query(&["history"])?[0]["version"].to_string();
    let invitation = cluster.query(&["agent", "invite", "nora"])?;
    let token = invitation[0]["link"].as_str().and_then(|link| link.strip_prefix("#password="));
    let link = json!({ "token": token.context("no link was printed")?, "password": "nora-secret" });

    // The customer stays connected, but Tom loses his session and his registration.
    cluster.query(&["agent", "deactivate", "tom"])?;
    let tom = cluster.query(&["agent", "show", "tom"])?;
    ensure!(tom["state"] == "talking" && tom["contacts"] == json!([]), "{tom}");
    wait_for_code(desk, "Desk/GetSession", &session, &empty, &refused)?;
    wait_for_code(desk, "Desk/LogIn", "", &login, &refused)?;
    ensure!(!cluster.cordctl(&["agent", "invite", "tom"])?.status.success());

    let leader = cluster.leader(0)?;
    cluster.kill(&leader)?;
    caller.call(cluster.sip(1), "5000")?;
    ensure!(caller.phone.get_call(&first_call).is_some_and(|call| call.state == TestCallState::Up));
    caller.phone.hang_up(&first_call);
    cluster.wait_for_agent("tom", "logged-out")?;

    // The new leader accepts Nora's link once.
    wait_for_code(desk, "Users/UsePasswordLink", "", &link, &accepted)?;
    wait_for_code(desk, "Users/UsePasswordLink", "", &link, &json!("FailedPrecondition"))?;
    let nora = json!({ "name": "nora", "password": "nora-secret" });
    wait_for_code(desk, "Desk/LogIn", "", &nora, &accepted)?;

    // Neither the old file nor a rollback reactivates Tom, even after he has been deleted.
    cluster.apply(CONFIG)?;
    cluster.query(&["history", "restore", &before, "--yes"])?;
    ensure!(cluster.query(&["agent", "show", "tom"])?["deactivated"] == true);
    cluster.query(&["delete", "agent", "tom", "--yes"])?;
    cluster.query(&["history", "restore", &before, "--yes"])?;
    let tom = cluster.query(&["agent", "show", "tom"])?;
    ensure!(tom["deactivated"] == true && tom["title"] == "Tom Weber", "{tom}");
    ensure!(!cluster.cordctl(&["agent", "login", "tom"])?.status.success());
    ensure!(cluster.queued_callers("support")?.len() == 1 && phone.calls().len() == 1);

    // After his reactivation, he takes the waiting call, but his old session stays ended.
    cluster.query(&["agent", "reactivate", "tom"])?;
    wait_for_code(desk, "Desk/LogIn", "", &login, &accepted)?;
    wait_for_code(desk, "Desk/GetSession", &session, &empty, &refused)?;
    phone.register(cluster.sip(1), "tom", "tom-secret")?;
    cluster.query(&["agent", "login", "tom"])?;
    cluster.query(&["agent", "ready", "tom"])?;
    cluster.wait_for_agent("tom", "talking").map(drop)
}
