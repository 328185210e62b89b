//! Stops processes and a carrier, and sets a wrong clock and an expiring certificate.

use std::{
    io::Write as _,
    net::{SocketAddr, TcpStream},
};

use anyhow::Context as _;
use mtls::{AccessRole, certificate_authority::CertificateAuthority};
use serde_json::Value;
use tests::{
    condition_polling::wait_for,
    fixtures::alert_fixture::TWO_MINUTES,
    http_client,
    processes::{dev_cluster::DevClusterOptions, faulty_machines::FaultyMachines},
    servers::stoppable_servers::StoppableServer,
};

use super::start;

/// An empty WebSocket pong, which tells the desk that a tab is still open.
const PONG: [u8; 6] = [0x8A, 0x80, 0, 0, 0, 0];

/// Logs an agent in, and returns the WebSocket of a browser tab.
fn open_tab(desk: SocketAddr) -> anyhow::Result<TcpStream> {
    let login = r#"{"name":"boris","password":"boris-secret"}"#;
    let (head, body) = http_client::post(desk, "/api/Desk/LogIn", "", login)?;
    let cookie = head.lines().find_map(|it| it.strip_prefix("set-cookie: ")?.split(';').next());
    http_client::open_live_socket(desk, cookie.context(body)?)
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn frozen_processes() -> anyhow::Result<()> {
    let (mut it, alerts) = start(DevClusterOptions::one_node(""))?;
    let silent =
        alerts.silent(&["CordboardNoGateways", "CordboardNoDesks", "CordboardNoWorkers"])?;
    let frozen = ["g1", "d1", "w1"];
    frozen.into_iter().try_for_each(|id| it.cluster.pause(id))?;
    silent.fire_within(TWO_MINUTES)?;
    frozen.into_iter().try_for_each(|id| it.cluster.resume(id))
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn no_node() -> anyhow::Result<()> {
    let (mut it, alerts) = start(DevClusterOptions::one_node(""))?;
    let mut tab = open_tab(it.cluster.desk()?)?;
    let silent = alerts.silent(&["CordboardNoNodes", "CordboardPagesOld"])?;
    it.cluster.kill("n1")?;
    silent.fire_during(TWO_MINUTES, || Ok(tab.write_all(&PONG)?))
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn no_quorum() -> anyhow::Result<()> {
    let (mut it, alerts) = start(DevClusterOptions::with_config(""))?;
    let mut tab = open_tab(it.cluster.desk()?)?;
    let leader = it.cluster.leader(1)?;
    let silent = alerts.silent(&[
        "CordboardShardWithoutLeader",
        "CordboardNoGatewayReady",
        "CordboardCallsRefused",
        "CordboardPagesOld",
    ])?;

    let mut followers = ["n1", "n2", "n3"].into_iter().filter(|id| *id != leader);
    followers.try_for_each(|id| it.cluster.kill(id))?;
    super::refused_callers::call_until_refused(&it)?;
    silent.fire_during(TWO_MINUTES, || Ok(tab.write_all(&PONG)?))
}

/// The certificate's alert has a delay of five minutes, which the other two faults use.
#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn expiring_certificate_silent_carrier_and_wrong_clock() -> anyhow::Result<()> {
    let machines = FaultyMachines::new()?;
    let carrier = StoppableServer::sip()?;
    let trunk = format!(
        "--- {{ kind: Trunk, name: carrier, addresses: [127.0.0.1/32], options_seconds: 5, \
         hosts: [{{ host: 127.0.0.1, port: {} }}] }}",
        carrier.address.port()
    );
    let environment = machines.environment();
    let (mut it, alerts) =
        start(DevClusterOptions { environment, ..DevClusterOptions::one_node(&trunk) })?;

    let certificate = alerts.silent(&["CordboardCertificateExpiring"])?;
    CertificateAuthority::open(&it.cluster.dir().join("tls"))?.issue(
        "g1",
        AccessRole::Gateway,
        1,
    )?;

    let trunk = alerts.silent(&["CordboardCarrierDown"])?;
    carrier.respond_with(StoppableServer::STOPPED);
    trunk.fire_within(2 * TWO_MINUTES)?;

    // Nothing contradicts the clock with which the only node starts.
    let log_time = alerts.silent(&["CordboardLogTimeAhead"])?;
    for offset_seconds in [8 * 3_600, 0] {
        it.cluster.kill("n1")?;
        machines.set_clock_offset("n1", offset_seconds)?;
        it.cluster.restart("n1")?;
        it.cluster.query_until(&["agent", "list"], Value::is_array)?;
        wait_for("the node is ready", || it.cluster.is_ready("n1").ok()?.then_some(()))?;
    }
    log_time.fire_within(2 * TWO_MINUTES)?;
    certificate.fire_within(4 * TWO_MINUTES)
}
