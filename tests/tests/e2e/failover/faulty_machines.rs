//! Tests nodes whose machines are faulty but alive: a disk that finishes no write, and a wrong clock.
//! A real Prometheus evaluates the shipped alerts, with shorter delays.

use std::{sync::Arc, time::Instant};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    condition_polling::{unix_ms, wait_for},
    fixtures::call_fixture::CallFixture,
    phones::sip_test_phone::TestCallState,
    port_reservation::ReservedPortRange,
    processes::{dev_cluster::DevClusterOptions, faulty_machines::FaultyMachines},
    servers::prometheus_server::PrometheusServer,
};

const RULES: &str = include_str!("../../../../k8s/chart/files/alerts.yaml");
const HOUR_SECONDS: i64 = 3_600;
const DAY_SECONDS: i64 = 24 * HOUR_SECONDS;

struct Installation {
    // This comes first, so that a stalled node can stop after a failed test.
    machines: FaultyMachines,
    prometheus: PrometheusServer,
    calls: CallFixture,
}

impl Installation {
    fn start(nodes: u64) -> anyhow::Result<Self> {
        let machines = FaultyMachines::new()?;
        let options = DevClusterOptions {
            nodes,
            environment: machines.environment(),
            ..DevClusterOptions::with_config("")
        };
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let mut calls = CallFixture::start_with_options(ports, options)?;
        let rules = RULES.replace("interval: 15s", "interval: 1s").replace("for: 45s", "for: 0s");
        let rules = rules.replace("for: 1m", "for: 0s").replace("for: 30s", "for: 0s");
        let prometheus = PrometheusServer::start(&mut calls.cluster, &rules)?;
        Ok(Self { machines, prometheus, calls })
    }

    fn wait_for_alert(&self, name: &str) -> anyhow::Result<()> {
        let query = format!(r#"ALERTS{{alertname="{name}",alertstate="firing"}}"#);
        wait_for(&format!("{name} fires"), || self.prometheus.query(&query).ok()?.pop()).map(drop)
    }

    fn wait_for_fault(&self, text: &str) -> anyhow::Result<()> {
        let names_it = |status: &Value| status["faults"].to_string().contains(text);
        self.calls.cluster.query_until(&["status"], names_it).map(drop)
    }

    fn wait_for_leader_other_than(&self, node: &str) -> anyhow::Result<()> {
        let has_moved = |shards: &Value| {
            let mut leaders =
                shards.as_array().into_iter().flatten().map(|it| it["leader"].as_str());
            leaders.all(|leader| leader.is_some_and(|it| it != node && !it.is_empty()))
        };
        self.calls.cluster.query_until(&["shard", "list"], has_moved).map(drop)
    }

    /// Makes a call, and checks that the cluster dates it by the real time.
    fn check_call_time(&self) -> anyhow::Result<()> {
        let before_ms = unix_ms();
        let (call, agent_call) = self.calls.connect_to_anna()?;
        let listed = self.calls.cluster.query(&["call", "list"])?;
        let id = listed[0]["call"].as_str().with_context(|| listed.to_string())?;
        self.calls.hang_up(&call, &self.calls.anna, &agent_call)?;
        let has_record = |call: &Value| call["record"].is_object();
        let shown = self.calls.cluster.query_until(&["call", "show", id], has_record)?;
        let time = |name: &str| shown["record"][name].as_u64().with_context(|| shown.to_string());
        let real_ms = before_ms - 10_000..unix_ms() + 10_000;
        let is_right =
            real_ms.contains(&time("offered_at_ms")?) && real_ms.contains(&time("ended_at_ms")?);
        ensure!(is_right, "the call is not within {real_ms:?}: {shown}");
        Ok(())
    }
}

#[test]
fn leader_with_a_stalled_disk_yields_and_is_reported() -> anyhow::Result<()> {
    let mut it = Installation::start(3)?;
    let stalled = it.calls.cluster.leader(1)?;
    let stalled_at = Instant::now();
    it.machines.stall_disk(&stalled)?;

    // The call that runs into the stall waits for the next leader, unless this machine is very slow.
    let phone = &it.calls.customer.phone;
    let call = wait_for("a call is answered", || {
        let call = it.calls.dial("5002");
        let is_over =
            |state: &TestCallState| matches!(state, TestCallState::Up | TestCallState::Ended(_));
        let result = phone.wait(&call, "the call gets a response", |call| is_over(&call.state));
        (result.ok()?.state == TestCallState::Up).then_some(call)
    })?;
    eprintln!("a call was answered {:?} after the disk had stalled", stalled_at.elapsed());
    let agent_call = it.calls.clara.wait_for_new_call(0)?.id;

    ensure!(!it.calls.cluster.is_ready(&stalled)?, "a node with a stalled disk is not ready");
    it.wait_for_fault(&format!("the disk of {stalled} has not finished a write"))?;
    it.wait_for_alert("CordboardDiskStalled")?;

    // A change reaches the gateway, whichever node it had followed.
    it.calls.cluster.apply("{ kind: Queue, name: added }")?;
    let version = it.calls.cluster.query(&["status"])?["config_version"].as_f64();
    wait_for("the gateway has the change", || {
        let loaded = it.calls.cluster.metric("g1", "cordboard_gateway_directory_version").ok();
        (loaded >= version).then_some(())
    })?;

    it.machines.resume_disk(&stalled)?;
    wait_for("the node is ready again", || {
        it.calls.cluster.is_ready(&stalled).ok()?.then_some(())
    })?;
    it.calls.hang_up(&call, &it.calls.clara, &agent_call)
}

#[test]
fn callers_who_are_turned_away_raise_an_alert() -> anyhow::Result<()> {
    let it = Installation::start(1)?;
    let counter = "cordboard_gateway_calls_refused_total";
    wait_for("Prometheus scrapes the gateway", || it.prometheus.query(counter).ok()?.pop())?;

    // The only node keeps its connections, but commits nothing.
    it.machines.stall_disk("n1")?;
    let call = it.calls.dial("5002");
    let is_over = |state: &TestCallState| matches!(state, TestCallState::Ended(_));
    it.calls.customer.phone.wait(&call, "the call is refused", |call| is_over(&call.state))?;
    it.wait_for_alert("CordboardCallsRefused")
}

#[test]
fn leader_with_a_wrong_clock_yields_and_changes_no_time() -> anyhow::Result<()> {
    let mut it = Installation::start(3)?;
    for (offset_seconds, error) in [
        (8 * HOUR_SECONDS, "8 h ahead of"),
        (-8 * HOUR_SECONDS, "8 h behind"),
        (400 * DAY_SECONDS, "400 days ahead of"),
        (-400 * DAY_SECONDS, "400 days behind"),
    ] {
        let wrong = it.calls.cluster.leader(1)?;
        it.machines.set_clock_offset(&wrong, offset_seconds)?;
        it.check_call_time()?;
        it.wait_for_leader_other_than(&wrong)?;
        it.wait_for_fault(&format!("the clock of {wrong} is {error} the cluster's time"))?;
        it.wait_for_alert("CordboardClockWrong")?;
        it.machines.set_clock_offset(&wrong, 0)?;
    }

    // A node that starts with a wrong clock has no earlier time of its own to keep.
    it.calls.cluster.kill("n1")?;
    it.machines.set_clock_offset("n1", 8 * HOUR_SECONDS)?;
    it.calls.cluster.restart("n1")?;
    it.wait_for_fault("the clock of n1 is 8 h ahead of the cluster's time")?;
    it.check_call_time()
}

#[test]
fn single_node_keeps_its_time_until_it_restarts() -> anyhow::Result<()> {
    let mut it = Installation::start(1)?;
    it.machines.set_clock_offset("n1", 8 * HOUR_SECONDS)?;
    it.wait_for_alert("CordboardClockWrong")?;
    it.check_call_time()?;

    // After a start, nothing contradicts the wrong clock, and the log keeps its time.
    for offset_seconds in [8 * HOUR_SECONDS, 0] {
        it.calls.cluster.kill("n1")?;
        it.machines.set_clock_offset("n1", offset_seconds)?;
        it.calls.cluster.restart("n1")?;
        it.calls.cluster.query_until(&["agent", "list"], Value::is_array)?;
        wait_for("the node is ready", || it.calls.cluster.is_ready("n1").ok()?.then_some(()))?;
    }
    it.wait_for_fault("the time of tenant main is 8 h ahead")?;
    it.wait_for_alert("CordboardLogTimeAhead")
}
