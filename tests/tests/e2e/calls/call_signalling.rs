//! Tests call signalling with SIPp against real processes: setup, queueing, answer, teardown and
//! rejection. `call_audio.rs` tests the audio.

use std::{net::UdpSocket, ops::Deref, sync::Arc, time::Duration};

use anyhow::{Context as _, ensure};
use serde_json::Value;
use tests::{
    condition_polling::{hold_for, wait_for_command},
    phones::sipp_runner::SippScenario,
    port_reservation::ReservedPortRange,
    processes::{
        cluster_client::ClusterClient,
        dev_cluster::{DevCluster, DevClusterOptions},
        test_tenant::TestTenant,
    },
};

/// Returns a YAML configuration with one phone number, one queue and the given agents. `answer` is
/// the queue's setting for when calls get 200 OK. Each agent has a SIP port and an initial state.
fn config_yaml(answer: &str, ports: &[u16], starts: &[&str]) -> String {
    let mut text = format!(
        "kind: Number\nname: \"5000$\"\nroute: {{ queue: support }}\n---\n\
         kind: Queue\nname: support\nanswer: {answer}\nring_seconds: 2\nbusy_delay_seconds: 60\n\
         unreachable_delay_seconds: 60\n"
    );
    for ((name, port), start) in ["anna", "boris", "clara"].iter().zip(ports).zip(starts) {
        text += &format!(
            "---\nkind: Agent\nname: {name}$\ncontact: sip:{name}@127.0.0.1:{port}\n\
             queues: [{{ name: support }}]\nstart: {start}\n"
        );
    }
    text
}

/// The agents `anna`, `boris` and `clara`, or the first of them, in a tenant or in a private cluster.
struct SippCallFixture<Cluster> {
    cluster: Cluster,
    ports: Arc<ReservedPortRange>,
    agents: Vec<u16>,
    number: String,
}

/// Reserves a SIP port for each agent.
fn agent_ports(ports: &ReservedPortRange, count: usize) -> anyhow::Result<Vec<u16>> {
    (0..count).map(|_| ports.next_port()).collect()
}

impl SippCallFixture<TestTenant> {
    /// Creates a tenant with one agent for each initial state in `starts`.
    fn start(answer: &str, starts: &[&str]) -> anyhow::Result<Self> {
        let tenant = TestTenant::lease()?;
        let ports = tenant.ports.clone();
        let agents = agent_ports(&ports, starts.len())?;
        tenant.configure(&config_yaml(answer, &agents, starts))?;
        let number = tenant.expand("5000$");
        Ok(Self { cluster: tenant, ports, agents, number })
    }
}

impl SippCallFixture<DevCluster> {
    /// Starts a private cluster, whose names and number have no `$`. The configuration in `options`
    /// is added to the fixture's own.
    fn start_private(starts: &[&str], options: DevClusterOptions) -> anyhow::Result<Self> {
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let agents = agent_ports(&ports, starts.len())?;
        let config = config_yaml("on-entry", &agents, starts).replace('$', "") + &options.config;
        let cluster = DevCluster::start_on(ports.clone(), DevClusterOptions { config, ..options })?;
        Ok(Self { cluster, ports, agents, number: "5000".to_owned() })
    }
}

impl<Cluster: Deref<Target = ClusterClient>> SippCallFixture<Cluster> {
    fn caller(&self, scenario: &str) -> SippScenario {
        SippScenario::new(scenario, self.cluster.sip(1)).number(&self.number)
    }

    fn wait_for_queued(&self, callers: usize) -> anyhow::Result<Vec<String>> {
        wait_for_command(&format!("{callers} callers are waiting in the queue"), || {
            self.cluster.queued_callers("support").ok().filter(|waiting| waiting.len() == callers)
        })
    }

    /// Waits until this number of calls has ended and returns their CDRs, newest first.
    fn wait_for_cdrs(&self, calls: usize) -> anyhow::Result<Vec<Value>> {
        let list = self.cluster.query_until(&["call", "list", "--ended"], |list| {
            list.as_array().is_some_and(|list| list.len() == calls)
        })?;
        list.as_array().cloned().context("the output of `cordctl call list` is not an array")
    }
}

#[test]
fn answered_call_completes_when_caller_hangs_up() -> anyhow::Result<()> {
    for answer in ["on-entry", "on-agent"] {
        let fixture = SippCallFixture::start(answer, &["ready"])?;
        let agent =
            SippScenario::agent("agent_answers", fixture.agents[0]).start(&fixture.ports)?;
        fixture.caller("caller_talks").substitute("talk_ms", "1000").run(&fixture.ports)?;
        agent.finish()?;
        let record = &fixture.wait_for_cdrs(1)?[0];
        ensure!(
            record["outcome"] == "completed" && record["agent"] == fixture.cluster.expand("anna$"),
            "{answer}: {record}"
        );
        fixture.cluster.wait_for_agent("anna$", "ready")?;
    }
    Ok(())
}

#[test]
fn agent_hangup_sends_bye_to_caller() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-entry", &["ready"])?;
    let agent = SippScenario::agent("agent_hangs_up", fixture.agents[0])
        .substitute("talk_ms", "500")
        .start(&fixture.ports)?;
    fixture.caller("caller_until_bye").run(&fixture.ports)?;
    agent.finish()?;
    ensure!(fixture.wait_for_cdrs(1)?[0]["outcome"] == "completed");
    Ok(())
}

#[test]
fn cancel_before_answer_is_recorded_as_abandoned() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-agent", &["logged-out"])?;
    fixture.caller("caller_cancels").substitute("wait_ms", "700").run(&fixture.ports)?;
    ensure!(fixture.wait_for_cdrs(1)?[0]["outcome"] == "abandoned");
    ensure!(fixture.wait_for_queued(0)?.is_empty());
    Ok(())
}

#[test]
fn hangup_in_queue_is_recorded_as_abandoned() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-entry", &["logged-out"])?;
    let caller =
        fixture.caller("caller_talks").substitute("talk_ms", "1500").start(&fixture.ports)?;
    fixture.wait_for_queued(1)?;
    caller.finish()?;
    ensure!(fixture.wait_for_cdrs(1)?[0]["outcome"] == "abandoned");
    ensure!(fixture.wait_for_queued(0)?.is_empty());
    Ok(())
}

#[test]
fn caller_cancel_stops_agent_ringing() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-agent", &["ready"])?;
    let agent =
        SippScenario::agent("agent_lets_it_ring", fixture.agents[0]).start(&fixture.ports)?;
    fixture.caller("caller_cancels").substitute("wait_ms", "700").run(&fixture.ports)?;
    agent.finish()?;
    fixture.cluster.wait_for_agent("anna$", "ready")?;
    Ok(())
}

#[test]
fn busy_agent_is_skipped_and_caller_keeps_position() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-entry", &["ready", "not-ready"])?;
    let busy = SippScenario::agent("agent_refuses", fixture.agents[0])
        .substitute("status", "486")
        .start(&fixture.ports)?;
    let first = fixture.caller("caller_until_bye").start(&fixture.ports)?;
    busy.finish()?;
    let queued = fixture.wait_for_queued(1)?;
    let second =
        fixture.caller("caller_talks").substitute("talk_ms", "4000").start(&fixture.ports)?;
    let both = fixture.wait_for_queued(2)?;
    ensure!(
        both[0] == queued[0],
        "the caller whom the busy agent rejected must stay first in the queue: {both:?}"
    );
    let free = SippScenario::agent("agent_hangs_up", fixture.agents[1])
        .substitute("talk_ms", "500")
        .start(&fixture.ports)?;
    fixture.cluster.query(&["agent", "ready", "boris$"])?;
    first.finish()?;
    free.finish()?;
    drop(second);
    Ok(())
}

#[test]
fn rona_makes_agent_not_ready_and_rings_next_agent() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-entry", &["ready", "not-ready"])?;
    let silent =
        SippScenario::agent("agent_lets_it_ring", fixture.agents[0]).start(&fixture.ports)?;
    let other = SippScenario::agent("agent_hangs_up", fixture.agents[1])
        .substitute("talk_ms", "300")
        .start(&fixture.ports)?;
    let caller = fixture.caller("caller_until_bye").start(&fixture.ports)?;
    fixture.cluster.wait_for_agent("anna$", "reserved")?;
    fixture.cluster.query(&["agent", "ready", "boris$"])?;
    silent.finish()?;
    caller.finish()?;
    other.finish()?;
    let anna = fixture.cluster.wait_for_agent("anna$", "not-ready")?;
    ensure!(anna["reason"] == "rona", "{anna}");
    let record = &fixture.wait_for_cdrs(1)?[0];
    ensure!(
        record["agent"] == fixture.cluster.expand("boris$") && record["outcome"] == "completed",
        "{record}"
    );
    let explained = fixture.cluster.query(&[
        "call",
        "explain",
        record["call"].as_str().context("the CDR has no call ID")?,
    ])?;
    let decisions = explained["records"].as_array().context("the records are not a JSON array")?;
    ensure!(decisions.iter().filter(|r| r["type"] == "decision").count() >= 2, "{explained}");
    Ok(())
}

#[test]
fn unreachable_agent_is_skipped() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-entry", &["ready", "not-ready"])?;
    // SIPp is started only for the second agent, Boris, so the first agent's phone is unreachable.
    let other = SippScenario::agent("agent_hangs_up", fixture.agents[1])
        .substitute("talk_ms", "300")
        .start(&fixture.ports)?;
    let caller = fixture.caller("caller_until_bye").start(&fixture.ports)?;
    fixture.wait_for_queued(1)?;
    fixture.cluster.query(&["agent", "ready", "boris$"])?;
    caller.finish()?;
    other.finish()?;
    ensure!(fixture.wait_for_cdrs(1)?[0]["agent"] == fixture.cluster.expand("boris$"));
    Ok(())
}

#[test]
fn caller_waits_until_agent_logs_in() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-entry", &["logged-out"])?;
    let agent = SippScenario::agent("agent_answers", fixture.agents[0]).start(&fixture.ports)?;
    let caller =
        fixture.caller("caller_talks").substitute("talk_ms", "6000").start(&fixture.ports)?;
    fixture.wait_for_queued(1)?;
    hold_for("no agent's phone rings", Duration::from_millis(500), || agent.messages().is_empty())?;
    fixture.cluster.query(&["agent", "login", "anna$"])?;
    fixture.cluster.query(&["agent", "ready", "anna$"])?;
    agent.wait_for("ACK")?;
    fixture.wait_for_queued(0)?;
    fixture.cluster.wait_for_agent("anna$", "talking")?;
    caller.finish()?;
    agent.finish()
}

#[test]
fn unknown_did_is_rejected_with_404() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-entry", &[])?;
    fixture.caller("caller_refused").number("4711").substitute("status", "404").run(&fixture.ports)
}

#[test]
fn call_from_unknown_address_is_challenged() -> anyhow::Result<()> {
    let trunk = "---\nkind: Trunk\nname: carrier\naddresses: [192.0.2.0/24]\n";
    let fixture = SippCallFixture::start_private(&[], DevClusterOptions::one_node(trunk))?;
    fixture.caller("caller_refused").substitute("status", "401").run(&fixture.ports)
}

#[test]
fn registration_requires_correct_password() -> anyhow::Result<()> {
    let dora = "---\nkind: Agent\nname: dora\npassword: dora-secret\nqueues: [{ name: support }]\n";
    let fixture = SippCallFixture::start_private(&[], DevClusterOptions::one_node(dora))?;
    let phone = fixture.ports.next_port()?;
    let register = |user: &str, password: &str, status: &str| {
        fixture
            .caller("register")
            .number(user)
            .credentials(user, password)
            .substitute("status", status)
            .substitute("contact_port", &phone.to_string())
            .run(&fixture.ports)
    };
    register("dora", "guessed", "401")?;
    register("nobody", "dora-secret", "401")?;
    let shown = fixture.cluster.query(&["agent", "show", "dora"])?;
    ensure!(shown["contacts"].as_array().is_some_and(Vec::is_empty), "{shown}");
    register("dora", "dora-secret", "200")?;
    fixture.cluster.query_until(&["agent", "show", "dora"], |shown| {
        shown["contacts"].as_array().is_some_and(|contacts| contacts.len() == 1)
    })?;
    let agent = SippScenario::agent("agent_answers", phone).start(&fixture.ports)?;
    // Registration may already have logged the agent in, so the result of `login` is ignored.
    fixture.cluster.cordctl(&["agent", "login", "dora"])?;
    fixture.cluster.query(&["agent", "ready", "dora"])?;
    fixture.caller("caller_talks").substitute("talk_ms", "500").run(&fixture.ports)?;
    agent.finish()
}

#[test]
fn tcp_caller_reaches_udp_agent() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-entry", &["ready"])?;
    let agent = SippScenario::agent("agent_answers", fixture.agents[0]).start(&fixture.ports)?;
    fixture.caller("caller_talks").tcp().substitute("talk_ms", "800").run(&fixture.ports)?;
    agent.finish()
}

#[test]
fn caller_can_hold_and_resume() -> anyhow::Result<()> {
    let fixture = SippCallFixture::start("on-entry", &["ready"])?;
    let agent = SippScenario::agent("agent_answers", fixture.agents[0]).start(&fixture.ports)?;
    fixture.caller("caller_holds").run(&fixture.ports)?;
    agent.finish()
}

#[test]
fn malformed_sip_is_rejected_without_crashing() -> anyhow::Result<()> {
    let mut fixture = SippCallFixture::start_private(&["ready"], DevClusterOptions::one_node(""))?;
    let socket: UdpSocket = fixture.ports.socket()?;
    socket.connect(fixture.cluster.sip(1))?;
    socket.set_read_timeout(Some(Duration::from_millis(200)))?;
    let local_address = socket.local_addr()?;
    let valid_invite = format!(
        "INVITE sip:5000@127.0.0.1 SIP/2.0\r\nVia: SIP/2.0/UDP {local_address};branch=z9hG4bK-odd\r\nMax-Forwards: 70\r\n\
         From: <sip:1@x>;tag=1\r\nTo: <sip:5000@x>\r\nCall-ID: odd\r\nCSeq: 1 INVITE\r\nContact: <sip:1@{local_address}>\r\n\
         Content-Type: application/sdp\r\nContent-Length: 4\r\n\r\nv=0\n"
    );
    let mut malformed: Vec<Vec<u8>> = vec![
        b"\r\n\r\n".to_vec(),
        vec![0; 1_400],
        b"\xff\xfe INVITE".to_vec(),
        valid_invite.replace("CSeq: 1 INVITE", "CSeq: many INVITE").into_bytes(),
        valid_invite.replace("Content-Length: 4", "Content-Length: -4").into_bytes(),
        valid_invite
            .replace("Content-Length: 4", "Content-Length: 99999999999999999999")
            .into_bytes(),
        valid_invite.replace("Call-ID: odd\r\n", "").into_bytes(),
        valid_invite.replace("SIP/2.0\r\nVia", "SIP/7.0\r\nVia").into_bytes(),
        valid_invite.replace("v=0\n", "m=au").into_bytes(),
        valid_invite.replace("INVITE", &"A".repeat(3_000)).into_bytes(),
        valid_invite
            .replace("Max-Forwards: 70", &"Via: SIP/2.0/UDP 127.0.0.1\r\n".repeat(200))
            .into_bytes(),
    ];
    malformed.extend(
        (0..valid_invite.len()).step_by(7).map(|end| valid_invite.as_bytes()[..end].to_vec()),
    );
    let mut responses = Vec::new();
    for datagram in &malformed {
        socket.send(datagram)?;
        let mut buffer = [0; 4_096];
        if let Ok(length) = socket.recv(&mut buffer) {
            responses.push(
                String::from_utf8_lossy(&buffer[..length])
                    .lines()
                    .next()
                    .unwrap_or_default()
                    .to_owned(),
            );
        }
    }
    ensure!(responses.iter().any(|queued| queued.starts_with("SIP/2.0 400")), "{responses:?}");
    let refused = |queued: &String| {
        queued.starts_with("SIP/2.0 4")
            || queued.starts_with("SIP/2.0 5")
            || queued.contains(" 100 ")
    };
    ensure!(responses.iter().all(refused), "{responses:?}");
    ensure!(fixture.cluster.all_alive()?);
    let agent = SippScenario::agent("agent_answers", fixture.agents[0]).start(&fixture.ports)?;
    fixture.caller("caller_talks").substitute("talk_ms", "300").run(&fixture.ports)?;
    agent.finish()
}

#[test]
fn two_gateways_share_the_queue() -> anyhow::Result<()> {
    let options = DevClusterOptions { gateways: 2, ..DevClusterOptions::one_node("") };
    let fixture = SippCallFixture::start_private(&["ready"], options)?;
    let agent = SippScenario::agent("agent_hangs_up", fixture.agents[0])
        .calls(2)
        .substitute("talk_ms", "500")
        .start(&fixture.ports)?;
    let callers = [1, 2].map(|gateway| {
        SippScenario::new("caller_until_bye", fixture.cluster.sip(gateway)).start(&fixture.ports)
    });
    for caller in callers {
        caller?.finish()?;
    }
    agent.finish()?;
    let mut gateways: Vec<String> = fixture
        .wait_for_cdrs(2)?
        .iter()
        .filter_map(|call| call["gateway"].as_str().map(ToOwned::to_owned))
        .collect();
    gateways.sort();
    ensure!(gateways == ["g1", "g2"], "{gateways:?}");
    Ok(())
}

#[test]
fn calls_without_quorum_are_rejected_with_retry_after() -> anyhow::Result<()> {
    reject_a_call_without_quorum(false)
}

/// The remaining leader has the call in its log, and commits it when the quorum returns.
#[test]
fn rejected_call_that_is_committed_later_leaves_the_queue() -> anyhow::Result<()> {
    reject_a_call_without_quorum(true)
}

fn reject_a_call_without_quorum(leader_survives: bool) -> anyhow::Result<()> {
    let mut fixture =
        SippCallFixture::start_private(&["ready"], DevClusterOptions::with_config(""))?;
    let mut nodes: Vec<String> = fixture
        .cluster
        .processes()?
        .into_iter()
        .filter(|row| row.role == "node")
        .map(|row| row.id)
        .collect();
    let leader = fixture.cluster.leader(1)?;
    nodes.sort_by_key(|id| (*id == leader) == leader_survives);
    let killed_nodes = &nodes[..2];
    for id in killed_nodes {
        fixture.cluster.kill(id)?;
    }
    fixture.caller("caller_comes_back_later").run(&fixture.ports)?;

    // Of two nodes, the one with the longer log wins the election.
    for id in killed_nodes {
        fixture.cluster.restart(id)?;
        fixture.cluster.leader(1)?;
    }

    // The call that was rejected while the cluster had no quorum may still appear in the call list.
    // Wait until it has been cleaned up before placing the next call.
    fixture
        .cluster
        .query_until(&["call", "list"], |calls| calls.as_array().is_some_and(Vec::is_empty))?;
    // Raft may have committed the rejected call after the quorum returned, and briefly reserved the
    // agent for it. Her phone never rang, so she must be ready again and not penalised for a missed
    // call.
    let anna =
        fixture.cluster.query_until(&["agent", "show", "anna"], |it| it["state"] != "reserved")?;
    ensure!(anna["state"] == "ready", "{anna}");

    let agent = SippScenario::agent("agent_hangs_up", fixture.agents[0])
        .substitute("talk_ms", "300")
        .start(&fixture.ports)?;
    let caller = fixture.caller("caller_until_bye").start(&fixture.ports)?;
    agent.wait_for("ACK")?;
    caller.finish()?;
    agent.finish()
}
