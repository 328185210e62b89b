//! Turns callers away for causes inside Cordboard, each of which must fire an alert in two minutes.

use std::{io::Read as _, net::TcpStream, time::Duration};

use anyhow::{bail, ensure};
use nix::sys::{
    resource::{Resource, getrlimit, setrlimit},
    signal::Signal,
};
use tests::{
    condition_polling::{DEFAULT_TIMEOUT, wait_for},
    fixtures::{alert_fixture::TWO_MINUTES, call_fixture::CallFixture},
    http_client,
    phones::sip_test_phone::{CallEndReason, TestCallState, TestPhoneCall},
    processes::{
        cluster_process::ClusterProcess,
        dev_cluster::DevClusterOptions,
        faulty_machines::{FaultyMachines, exhaust_file_descriptors},
    },
};

use super::start;

const CALLS_MAX: usize = 30;
const CONNECTIONS_PER_ADDRESS_MAX: usize = 1_024;

/// Returns the options of a cluster whose callers come from a trunk with these settings.
fn with_trunk(settings: &str) -> DevClusterOptions {
    DevClusterOptions::one_node(&format!(
        "--- {{ kind: Trunk, name: carrier, addresses: [127.0.0.1/32], {settings} }}"
    ))
}

fn is_refused(call: &TestPhoneCall) -> bool {
    call.state == TestCallState::Ended(CallEndReason::Refused(503))
}

/// Places calls until one gets 503. That one refusal must be enough for an alert.
pub(super) fn call_until_refused(it: &CallFixture) -> anyhow::Result<()> {
    for _ in 0..CALLS_MAX {
        let has_response = |call: &TestPhoneCall| call.state != TestCallState::Calling;
        if is_refused(&it.customer.phone.wait(&it.dial("5000"), "a response", has_response)?) {
            return Ok(());
        }
    }
    bail!("none of {CALLS_MAX} calls was refused")
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn no_rtp_port() -> anyhow::Result<()> {
    let (it, alerts) = start(DevClusterOptions { rtp_ports: 8, ..with_trunk("") })?;
    let silent = alerts.silent(&["CordboardPortsMissing", "CordboardCallsRefused"])?;
    call_until_refused(&it)?;
    silent.fire_within(TWO_MINUTES)
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn no_file_descriptor() -> anyhow::Result<()> {
    let (mut it, alerts) = start(with_trunk(""))?;
    let silent = alerts.silent(&["CordboardCallsRefused"])?;
    exhaust_file_descriptors(it.cluster.pid("g1")?)?;
    call_until_refused(&it)?;
    silent.fire_within(TWO_MINUTES)
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn trunk_call_limit() -> anyhow::Result<()> {
    let (it, alerts) = start(with_trunk("calls_max: 1"))?;
    let silent = alerts.silent(&["CordboardCallsRefused"])?;
    call_until_refused(&it)?;
    silent.fire_within(TWO_MINUTES)
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn trunk_rate_limit() -> anyhow::Result<()> {
    let (mut it, alerts) = start(with_trunk("calls_per_second_max: 1"))?;
    let silent = alerts.silent(&["CordboardCallsRefused"])?;
    (0..CALLS_MAX).for_each(|_| drop(it.dial("5000")));
    silent.fire_within(TWO_MINUTES)?;

    // Admission control refuses most of the burst, and the trunk's own limit the rest.
    let refused = it.customer.phone.count(is_refused) as f64;
    let counted = it.cluster.metric("g1", "cordboard_gateway_calls_refused_total")?;
    ensure!(counted >= refused, "only {counted} of {refused} refusals were counted");
    Ok(())
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn connection_limit() -> anyhow::Result<()> {
    let (_, files_max) = getrlimit(Resource::RLIMIT_NOFILE)?;
    setrlimit(Resource::RLIMIT_NOFILE, files_max, files_max)?;
    let (it, alerts) = start(with_trunk(""))?;
    let silent = alerts.silent(&["CordboardCallsRefused"])?;

    let open = (0..CONNECTIONS_PER_ADDRESS_MAX).map(|_| TcpStream::connect(it.sip()));
    let _open = open.collect::<Result<Vec<_>, _>>()?;
    let mut refused = TcpStream::connect(it.sip())?;
    refused.set_read_timeout(Some(DEFAULT_TIMEOUT))?;
    ensure!(refused.read(&mut [0])? == 0, "the gateway did not close the connection");
    silent.fire_within(TWO_MINUTES)
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn overloaded_gateway() -> anyhow::Result<()> {
    let (mut it, alerts) = start(with_trunk(""))?;
    let silent = alerts.silent(&["CordboardCallsRefused"])?;
    wait_for("a gateway that gets too little CPU time sheds a call", || {
        it.cluster.pause("g1").ok()?;
        (0..5).for_each(|_| drop(it.dial("5000")));
        std::thread::sleep(Duration::from_millis(400));
        it.cluster.resume("g1").ok()?;
        (it.customer.phone.count(is_refused) > 0).then_some(())
    })?;
    silent.fire_within(TWO_MINUTES)?;

    let overload = ["call", "list", "--refused", "--cause", "overload"];
    it.cluster.query_until(&overload, |rows| rows[0].is_object()).map(drop)
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn overloaded_media_threads() -> anyhow::Result<()> {
    let (mut it, alerts) = start(DevClusterOptions { rtp_ports: 100, ..with_trunk("") })?;
    let mut gateway = ClusterProcess::take_over(&mut it.cluster, "g1")?;
    gateway.stop(Signal::SIGKILL)?;
    gateway.arguments.push("--media-load-max=1".to_owned());
    gateway.start()?;
    let http = it.cluster.http_address("g1")?;
    wait_for("g1 is ready", || http_client::is_ready(http).ok()?.then_some(()))?;

    let silent = alerts.silent(&["CordboardCallsRefused"])?;
    // The load is an average, so it follows the calls with a delay.
    for _ in (0..3 * CALLS_MAX).take_while(|_| it.customer.phone.count(is_refused) == 0) {
        drop(it.dial("5000"));
        std::thread::sleep(Duration::from_millis(200));
    }
    ensure!(it.customer.phone.count(is_refused) > 0, "the calls did not overload the gateway");
    silent.fire_within(TWO_MINUTES)?;

    let overload = ["call", "list", "--refused", "--cause", "overload"];
    it.cluster.query_until(&overload, |rows| rows[0].is_object()).map(drop)
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn stalled_disk_of_the_only_node() -> anyhow::Result<()> {
    let machines = FaultyMachines::new()?;
    let environment = machines.environment();
    let (it, alerts) = start(DevClusterOptions { environment, ..with_trunk("") })?;
    let silent = alerts.silent(&["CordboardCallsRefused"])?;
    machines.stall_disk("n1")?;
    call_until_refused(&it)?;
    silent.fire_within(TWO_MINUTES)?;
    machines.resume_disk("n1")
}

#[cfg(debug_assertions)]
#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn quarantined_tenant() -> anyhow::Result<()> {
    let environment = vec![("TEST_PANIC_COMMAND", "offer_call".to_owned())];
    let (it, alerts) = start(DevClusterOptions { environment, ..with_trunk("") })?;
    let silent = alerts.silent(&["CordboardTenantQuarantined", "CordboardCallsRefused"])?;
    call_until_refused(&it)?;
    silent.fire_within(TWO_MINUTES)
}

/// A carrier whose OPTIONS get 503 sends no more calls, so no gateway counts a refusal.
#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn every_gateway_drained() -> anyhow::Result<()> {
    let (it, alerts) = start(with_trunk(""))?;
    let silent = alerts.silent(&["CordboardNoGatewayReady"])?;
    it.cluster.query(&["gateway", "drain", "g1"])?;
    silent.fire_within(TWO_MINUTES)?;
    call_until_refused(&it)
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn carrier_calls_only_the_drained_gateway() -> anyhow::Result<()> {
    let (it, alerts) = start(DevClusterOptions { gateways: 2, ..with_trunk("") })?;
    it.connect_to_anna()?;
    it.cluster.query(&["gateway", "drain", "g1"])?;
    let silent = alerts.silent(&["CordboardCallsRefused"])?;
    silent.fire_during(TWO_MINUTES, || call_until_refused(&it))
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn gateway_without_configuration() -> anyhow::Result<()> {
    let (mut it, alerts) = start(with_trunk(""))?;
    let silent = alerts.silent(&["CordboardNoGatewayReady", "CordboardCallsRefused"])?;
    it.cluster.kill("n1")?;
    it.cluster.kill("g1")?;
    it.cluster.restart("g1")?;
    silent.fire_during(TWO_MINUTES, || call_until_refused(&it))
}
