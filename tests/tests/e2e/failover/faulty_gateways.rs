//! Tests gateways that are faulty but alive. The fault is on `g1`, which would otherwise be the first
//! choice for new calls. The outcomes are listed in `docs/concepts/high-availability.md`.

mod clocks;
mod handover;
mod network;
mod storage;

use std::{net::UdpSocket, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use nix::sys::signal::Signal;
use tests::{
    condition_polling::{DEFAULT_TIMEOUT, hold_for, wait_for},
    fixtures::call_fixture::CallFixture,
    http_client,
    phones::sip_test_phone::{CallEndReason, TestCallState},
    port_reservation::ReservedPortRange,
    processes::{
        cluster_process::ClusterProcess, dev_cluster::DevClusterOptions,
        faulty_machines::FaultyMachines,
    },
};

const CONFIG: &str = "\
--- { kind: Centre, name: main, recording: { inbound: always }, emergency: ['112'] }
--- { kind: Number, name: '112', route: { queue: support } }
--- { kind: Agent, name: dora, password: dora-secret, queues: [back] }
";
/// Longer than the gateways take to compare themselves.
const COMPARISON_TIME: Duration = Duration::from_secs(8);

struct Installation {
    // This comes first, so that a stalled gateway can stop after a failed test.
    machines: FaultyMachines,
    gateways: [ClusterProcess; 2],
    calls: CallFixture,
}

impl Installation {
    fn start() -> anyhow::Result<Self> {
        Self::start_with_flags(Vec::new())
    }

    fn start_with_flags(dev_flags: Vec<String>) -> anyhow::Result<Self> {
        let machines = FaultyMachines::new()?;
        let options = DevClusterOptions {
            gateways: 2,
            rtp_ports: 20,
            dev_flags,
            environment: machines.environment(),
            ..DevClusterOptions::one_node(CONFIG)
        };
        let mut calls =
            CallFixture::start_with_options(Arc::new(ReservedPortRange::reserve()?), options)?;
        let [g1, g2] = ["g1", "g2"].map(|id| ClusterProcess::take_over(&mut calls.cluster, id));
        let mut it = Self { machines, gateways: [g1?, g2?], calls };
        it.wait_until_both_serve()?;
        Ok(it)
    }

    /// Restarts a gateway with more environment variables, and waits until it answers SIP.
    fn restart(&mut self, gateway: u16, variables: &[(&str, &str)]) -> anyhow::Result<()> {
        let process = &mut self.gateways[usize::from(gateway) - 1];
        process.stop(Signal::SIGKILL)?;
        process
            .environment
            .extend(variables.iter().map(|&(name, value)| (name.into(), value.into())));
        process.start()?;
        wait_for("the gateway answers", || self.options_status(gateway).map(drop))
    }

    /// Sends a carrier's health check.
    fn options_status(&self, gateway: u16) -> Option<u16> {
        let socket = UdpSocket::bind("127.0.0.1:0").ok()?;
        socket.set_read_timeout(Some(Duration::from_secs(2))).ok()?;
        let to = self.calls.cluster.sip(gateway);
        socket.connect(to).ok()?;
        let from = socket.local_addr().ok()?;
        let id = fastrand::u64(..);
        let request = format!(
            "OPTIONS sip:{to} SIP/2.0\r\nVia: SIP/2.0/UDP {from};branch=z9hG4bK{id}\r\nMax-Forwards: 70\r\n\
             From: <sip:{from}>;tag=1\r\nTo: <sip:{to}>\r\nCall-ID: {id}\r\nCSeq: 1 OPTIONS\r\n\
             Content-Length: 0\r\n\r\n"
        );
        socket.send(request.as_bytes()).ok()?;
        let mut response = [0; 11];
        socket.recv(&mut response).ok()?;
        String::from_utf8_lossy(&response[8..]).parse().ok()
    }

    fn http(&mut self, gateway: u16, path: &str) -> anyhow::Result<String> {
        let address = self.calls.cluster.http_address(&format!("g{gateway}"))?;
        Ok(http_client::get(address, path, DEFAULT_TIMEOUT)?.1)
    }

    fn is_serving(&mut self, gateway: u16) -> bool {
        self.http(gateway, "/ready").is_ok_and(|it| it.starts_with("ready"))
            && self.options_status(gateway) == Some(200)
    }

    fn wait_until_both_serve(&mut self) -> anyhow::Result<()> {
        wait_for("both gateways serve", || (self.is_serving(1) && self.is_serving(2)).then_some(()))
    }

    fn check_both_keep_serving(&mut self, duration: Duration) -> anyhow::Result<()> {
        hold_for("both gateways serve", duration, || self.is_serving(1) && self.is_serving(2))?;
        self.check_call(1, "5000")
    }

    fn check_call(&self, gateway: u16, number: &str) -> anyhow::Result<()> {
        let CallFixture { customer, anna, cluster, .. } = &self.calls;
        let before = anna.phone.calls().len();
        let call = customer.phone.call(cluster.sip(gateway), number, "1234");
        let agent_call = anna.wait_for_new_call(before)?.id;
        customer.rtp.clear();
        anna.rtp.clear();
        self.calls.check_two_way_audio(&call, anna, &agent_call)?;
        self.calls.hang_up(&call, anna, &agent_call)
    }

    /// Checks that `g1` is alive, and turns carriers away for this reason while `g2` does not.
    fn check_left_to_peer(&mut self, reason: &str) -> anyhow::Result<()> {
        let mut body = String::new();
        wait_for(&format!("g1 refuses OPTIONS, and /ready says {reason}"), || {
            body = self.http(1, "/ready").ok()?;
            (body.contains(reason) && self.options_status(1)? == 503).then_some(())
        })
        .context(body)?;
        ensure!(self.http(1, "/health")? == "ok\n" && self.is_serving(2));
        ensure!(self.calls.cluster.metric("g1", "cordboard_gateway_faulty")? > 0.0);

        let refused = TestCallState::Ended(CallEndReason::Refused(503));
        let call = self.calls.dial("5002");
        self.calls
            .customer
            .phone
            .wait(&call, "g1 refuses the call", |it| it.state == refused)
            .map(drop)
    }

    fn wait_for_status(&self, field: &str, text: &str) -> anyhow::Result<()> {
        self.calls
            .cluster
            .query_until(&["status"], |it| it[field].to_string().contains(text))
            .map(drop)
    }
}
