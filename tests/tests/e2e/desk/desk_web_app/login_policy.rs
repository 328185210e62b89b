//! Tests the login policy and the access review in a browser.

use std::{fs, sync::Arc};

use anyhow::{bail, ensure};
use tests::{
    fixtures::call_fixture::CallParticipant,
    phones::sip_test_phone::{CallAnswerPolicy, TestCallState},
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

use super::{run_browser_script, session_end::wait_for_noras_tone};

const USERS: &str = "
--- { kind: Agent, name: ada, password: ada-secret, role: admin }
--- { kind: Agent, name: otto, password: otto-secret, role: operator }
--- { kind: Agent, name: aldo, password: aldo-secret, role: auditor }
";

const SSO_CENTRE: &str = "
---
kind: Centre
name: main
sso: { issuer: 'http://localhost:SSO_PORT', client: cordboard, secret: desk, title: Acme }
";

/// Continues [`SSO_CENTRE`].
const SESSION_LIMITS: &str = "login_policy: { require_sso: true, idle_timeout_minutes: 5 }
--- { kind: Queue, name: support }
--- { kind: Number, name: '5000', route: { queue: support } }
--- { kind: Trunk, name: carrier, addresses: [127.0.0.1/32] }
--- { kind: Agent, name: nora, queues: [support] }
";

#[test]
fn admin_requires_authenticator_apps_and_then_sso() -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let port = ports.next_port()?.to_string();
    let config = format!("{USERS}--- {{ kind: Agent, name: tom }}{SSO_CENTRE}");
    let options = DevClusterOptions::one_node(&config.replace("SSO_PORT", &port));
    let mut cluster = DevCluster::start_on(ports, options)?;
    run_browser_script(&mut cluster, "login-policy", &port, |_, request| {
        bail!("unknown request from the browser script: {request}")
    })?;
    let methods = ["log in with SSO", "log in with a password and a code"];
    let has_all = |log: &serde_json::Value| methods.iter().all(|it| log.to_string().contains(it));
    cluster.query_until(&["audit", "--limit", "0"], has_all).map(drop)
}

#[test]
fn access_review_shows_what_leavers_left_behind() -> anyhow::Result<()> {
    let config = format!("{USERS}--- {{ kind: Agent, name: tom-weber, title: Tom Weber }}");
    let mut cluster = DevCluster::start(DevClusterOptions::one_node(&config))?;
    run_browser_script(&mut cluster, "access-review", "", |_, request| {
        bail!("unknown request from the browser script: {request}")
    })
}

#[test]
#[ignore = "takes half a minute; `make nightly` runs it"]
fn session_limits_warn_and_never_end_a_call() -> anyhow::Result<()> {
    run_with_session_limits("")
}

#[test]
#[ignore = "slow; `make test` moves the browser's clock, and `make nightly` runs this test"]
fn idle_user_is_logged_out_while_a_ready_agent_is_not() -> anyhow::Result<()> {
    run_with_session_limits("real-time")
}

fn run_with_session_limits(variant: &str) -> anyhow::Result<()> {
    let ports = Arc::new(ReservedPortRange::reserve()?);
    let port = ports.next_port()?.to_string();
    let customer = CallParticipant::new(&ports, 500, CallAnswerPolicy::Reject(603))?;
    let config = format!("{USERS}{SSO_CENTRE}{SESSION_LIMITS}").replace("SSO_PORT", &port);
    let mut cluster = DevCluster::start_on(ports, DevClusterOptions::one_node(&config))?;

    let secret = cluster.dir().join("client.secret");
    fs::write(&secret, "hush")?;
    let set =
        cluster.cordctl(&["secret", "set", "desk", "--from-file", &secret.to_string_lossy()])?;
    ensure!(set.status.success(), "{}", String::from_utf8_lossy(&set.stderr));

    let argument = format!("{port} {variant}");
    run_browser_script(&mut cluster, "session-limits", &argument, |cluster, step| match step {
        "a customer calls" => {
            let call = customer.phone.call(cluster.sip(1), "5000", "+4930123");
            customer.phone.wait(&call, "the queue answers", |it| it.state == TestCallState::Up)?;
            customer.send_tone(&call)
        }
        "the customer hears the agent" => wait_for_noras_tone(cluster, &customer),
        other => bail!("unknown request from the browser script: {other}"),
    })
}
