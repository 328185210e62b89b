//! Tests nodes whose DNS, peers or file descriptors fail. The nodes know each other by name, and
//! use the system's resolver with the test's own name server.

use std::{fs, net::UdpSocket, time::Duration};

use anyhow::{Context as _, ensure};
use tests::{
    audio::test_tones::G711Law,
    condition_polling::wait_for,
    fault_injection::{
        namespace_cluster::{BinariesUnderTest, NamespaceCluster},
        packet_delay::PacketDelay,
        simulated_machine::GRPC_PORT,
        test_network::TestNetwork,
    },
    fixtures::alert_fixture::{AlertFixture, TWO_MINUTES},
    http_client,
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState, TestPhoneCall},
    port_reservation::ReservedPortRange,
    processes::faulty_machines::exhaust_file_descriptors,
    servers::dns_server::DnsServer,
};

const NODES: [&str; 3] = ["n1", "n2", "n3"];
/// Runs a program with the resolver configuration `$0`, in a mount namespace of its own.
const WITH_RESOLVER: [&str; 4] =
    ["--mount", "sh", "-c", r#"mount --bind "$0" /etc/resolv.conf && exec "$@""#];

struct Installation {
    dns: DnsServer,
    phone: SipTestPhone,
    cluster: NamespaceCluster,
    ports: ReservedPortRange,
}

fn config(net: &TestNetwork) -> String {
    format!(
        "--- {{ kind: Trunk, name: carrier, addresses: [{}/32] }}\n\
         --- {{ kind: Number, name: '5000', route: {{ queue: support }} }}\n\
         --- {{ kind: Queue, name: support, answer: on-entry }}\n",
        net.host_address()
    )
}

fn run(test: impl FnOnce(&mut Installation) -> anyhow::Result<()>) -> anyhow::Result<()> {
    let cluster = NamespaceCluster::start(BinariesUnderTest::current()?, 3, 1, &[], config)?;
    let host = cluster.net.host_address();
    let rtp = UdpSocket::bind((host, 0))?;
    let sip = UdpSocket::bind((host, 0))?;
    let phone =
        SipTestPhone::new(sip, rtp.local_addr()?, &[G711Law::Mu], CallAnswerPolicy::Answer)?;
    let ports = ReservedPortRange::reserve()?;
    let mut it = Installation { dns: DnsServer::start(host)?, phone, cluster, ports };
    it.use_names().and_then(|()| test(&mut it)).with_context(|| it.cluster.logs())
}

impl Installation {
    fn use_names(&mut self) -> anyhow::Result<()> {
        let resolver = self.cluster.dir().join("resolv.conf");
        fs::write(&resolver, format!("nameserver {}\n", self.cluster.net.host_address()))?;
        NODES.into_iter().try_for_each(|id| self.point_name(id, id))?;
        let endpoints = self.cluster.endpoints();
        for machine in &mut self.cluster.machines {
            for argument in &mut machine.arguments {
                for (id, endpoint) in NODES.iter().zip(&endpoints) {
                    *argument = argument.replace(endpoint, &format!("{id}.test:{GRPC_PORT}"));
                }
            }
            if machine.id != "g1" {
                machine.arguments.push(format!("--grpc={}", machine.grpc()));
            }

            let paths = [&resolver, &machine.binary].map(|it| it.display().to_string());
            machine.arguments.splice(..0, WITH_RESOLVER.map(String::from).into_iter().chain(paths));
            machine.binary = "unshare".into();
        }
        self.restart(&["n1", "n2", "n3", "g1"])?;
        self.wait_until_whole()
    }

    fn point_name(&self, name: &str, machine: &str) -> anyhow::Result<()> {
        self.dns.zone().hosts.insert(name.to_owned(), self.cluster.net.address_of(machine)?);
        Ok(())
    }

    fn restart(&mut self, ids: &[&str]) -> anyhow::Result<()> {
        ids.iter().try_for_each(|id| self.cluster.machine(id)?.kill())?;
        ids.iter().try_for_each(|id| self.cluster.start_machine(id))
    }

    fn watch_warnings(&self) -> anyhow::Result<AlertFixture> {
        let targets: Vec<_> = self.cluster.machines.iter().map(|it| it.http()).collect();
        AlertFixture::start(self.cluster.dir(), &self.ports, &targets, "warning")
    }

    /// Places a call, and fails unless it is answered.
    fn call(&mut self) -> anyhow::Result<()> {
        let id = self.phone.call(self.cluster.machine("g1")?.sip(), "5000", "1234");
        let has_response = |call: &TestPhoneCall| call.state != TestCallState::Calling;
        let state = self.phone.wait(&id, "a response", has_response)?.state;
        ensure!(state == TestCallState::Up, "the call was not answered: {state:?}");
        self.phone.hang_up(&id);
        Ok(())
    }

    fn wait_for_routing(&mut self) -> anyhow::Result<()> {
        wait_for("a call is answered", || self.call().ok())
    }

    fn wait_for_readiness(&mut self, id: &str, expected: bool) -> anyhow::Result<()> {
        let http = self.cluster.machine(id)?.http();
        wait_for(&format!("the readiness of {id} is {expected}"), || {
            (http_client::is_ready(http).ok()? == expected).then_some(())
        })
    }

    /// Waits until all nodes take part and calls are routed.
    fn wait_until_whole(&mut self) -> anyhow::Result<()> {
        NODES.into_iter().try_for_each(|id| self.wait_for_readiness(id, true))?;
        self.wait_for_routing()
    }

    /// Drops the packets to all nodes until their connections have timed out.
    fn interrupt_network(&mut self) -> anyhow::Result<()> {
        let queries = self.dns.zone().queries;
        NODES.into_iter().try_for_each(|id| self.cluster.net.add_packet_loss(id, 99))?;
        wait_for("the nodes try to reconnect", || {
            (self.dns.zone().queries > queries + 60).then_some(())
        })?;
        NODES.into_iter().try_for_each(|id| self.cluster.net.heal(id))
    }
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn cluster_starts_with_slow_dns_and_reconnects_without_dns() -> anyhow::Result<()> {
    run(|it| {
        it.dns.zone().delay = Duration::from_secs(2);
        it.restart(&["n1", "n2", "n3", "g1"])?;
        it.wait_until_whole().context("slow DNS")?;

        // To a resolver, a server that hangs is the same as one whose answers are lost.
        for (delay, is_failing) in [(Duration::MAX, false), (Duration::ZERO, true)] {
            it.dns.zone().is_failing = is_failing;
            it.dns.zone().delay = delay;
            it.call()?;
            it.interrupt_network()?;
            it.wait_until_whole().with_context(|| format!("DNS with a delay of {delay:?}"))?;
        }

        // A new process knows no address.
        it.restart(&["n1"])?;
        it.wait_for_routing()?;
        it.wait_for_readiness("n1", false)?;
        it.dns.zone().is_failing = false;
        it.wait_until_whole()
    })
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn node_whose_name_is_wrong_or_deleted_is_left_out_and_reported() -> anyhow::Result<()> {
    run(|it| {
        let alerts = it.watch_warnings()?;
        let silent = alerts.silent(&["CordboardPeerUnreachable"])?;
        it.point_name("n1", "n2")?;
        it.restart(&["n1"])?;
        it.wait_for_routing()?;
        silent.fire_during(2 * TWO_MINUTES, || it.call())?;
        it.wait_for_readiness("n1", false)?;
        let log = it.cluster.machine("n3")?.full_log();
        ensure!(log.lines().any(|it| it.contains("n1.test") && it.contains("certificate")));
        it.point_name("n1", "n1")?;
        it.wait_until_whole()?;

        it.dns.zone().hosts.remove("n1");
        it.restart(&["n1"])?;
        it.wait_for_routing()?;
        it.wait_for_readiness("n1", false)?;
        it.point_name("n1", "n1")?;
        it.wait_until_whole()
    })
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn calls_are_routed_past_a_hung_slow_or_half_connected_peer() -> anyhow::Result<()> {
    run(|it| {
        let leader = it.cluster.leader()?;
        it.cluster.machine(&leader)?.pause()?;
        it.wait_for_routing().context("a hung leader")?;
        it.cluster.machine(&leader)?.resume()?;
        it.wait_until_whole()?;

        let leader = it.cluster.leader()?;
        let delay = Duration::from_millis(400);
        let delay = PacketDelay::start(&it.cluster, &leader, delay, Duration::ZERO)?;
        (0..10).try_for_each(|_| it.call()).context("a slow leader")?;
        ensure!(delay.stop()? > 0, "no packet was delayed");
        it.wait_until_whole()?;

        // Both nodes still reach the third one, and Prometheus reaches all.
        let alerts = it.watch_warnings()?;
        let silent = alerts.silent(&["CordboardPeerUnreachable"])?;
        let leader = it.cluster.leader()?;
        let follower = if leader == "n1" { "n2" } else { "n1" };
        it.cluster.net.block(&leader, follower)?;
        silent.fire_during(TWO_MINUTES, || it.call()).context("a one-way link")?;
        it.cluster.net.heal(follower)?;
        it.wait_until_whole()
    })
}

#[test]
#[ignore = "takes minutes; `make nightly` runs it"]
fn leader_without_file_descriptors_yields_and_is_reported() -> anyhow::Result<()> {
    run(|it| {
        let alerts = it.watch_warnings()?;
        let silent = alerts.silent(&["CordboardFileDescriptorsLow"])?;
        let leader = it.cluster.leader()?;
        exhaust_file_descriptors(it.cluster.machine(&leader)?.pid()?.as_raw())?;
        silent.fire_during(TWO_MINUTES, || it.call())?;

        // A new gateway process could not connect to that node.
        it.restart(&["g1"])?;
        it.wait_for_routing()?;
        let fault = format!("{leader} has run out of file descriptors");
        it.cluster
            .query_until(&["status"], |status| status["faults"].to_string().contains(&fault))?;

        let http = it.cluster.machine(&leader)?.http();
        let probe = http_client::get(http, "/health", Duration::from_secs(3));
        ensure!(probe.is_err(), "the liveness probe succeeded");
        it.restart(&[&leader])?;
        it.wait_until_whole()
    })
}
