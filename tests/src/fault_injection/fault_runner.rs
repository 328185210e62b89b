//! Runs the fault-injection tests on one cluster. It generates calls continuously while the
//! scenarios inject faults. At the end, it checks what the callers and clients observed against the
//! cluster's records.

use std::{
    collections::{BTreeMap, BTreeSet},
    io::Write as _,
    net::{SocketAddr, UdpSocket},
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use serde_json::Value;

use super::{
    fault_history_checker::{FaultRunHistory, check_history},
    linearizability_clients::{LinearizabilityClients, REGISTERS},
    namespace_cluster::{BinariesUnderTest, NamespaceCluster},
    sipp_load::{CallerOutcome, SippLoadProcess},
    test_network::TestNetwork,
};
use crate::{
    audio::test_tones::G711Law,
    condition_polling::{DEFAULT_TIMEOUT, wait_for_command_with_timeout, wait_with_timeout},
    phones::sip_test_phone::{CallAnswerPolicy, SipTestPhone, TestCallState},
};

/// Number of agents who answer the test calls from SIPp. There are few enough that calls queue up
/// during an outage, which lets the test check their order.
const AGENTS: u16 = 8;
/// The SIP port of the SIPp process that simulates the agents' phones. The test's other ports are
/// numbered consecutively after it.
const AGENTS_PORT: u16 = 6_000;
const CALLERS_PORT: u16 = 6_100;
/// Duration of each SIPp call.
const TALK_TIME: Duration = Duration::from_millis(400);
/// Number of test calls that must succeed through each gateway before the next fault is injected.
const CALLS_BETWEEN_FAULTS: u64 = 12;

/// The background load of a fault run.
#[derive(Clone, Copy, Debug)]
pub struct BackgroundCallLoad {
    /// SIPp calls per second through each gateway.
    pub rate: u32,
    /// Number of callers who stay queued for the whole run.
    pub waiting: usize,
}

impl Default for BackgroundCallLoad {
    fn default() -> Self {
        Self { rate: 5, waiting: 20 }
    }
}

/// A human-readable proof that an injected fault really took effect, such as the measured offset of
/// a shifted clock.
#[derive(Clone, Debug)]
pub struct FaultEvidence(pub String);

/// A running fault-injection test: a cluster and the callers that put load on it.
///
/// Fields are dropped in declaration order, so the callers must be declared before the cluster.
#[derive(Debug)]
pub struct FaultTestRun {
    callers: BTreeMap<String, SippLoadProcess>,
    agents: SippLoadProcess,
    clients: Option<LinearizabilityClients>,
    queued_phone: SipTestPhone,
    queue_agent: SipTestPhone,
    /// A socket that receives and ignores all RTP.
    _rtp_sink: UdpSocket,
    /// The cluster into which faults are injected.
    pub cluster: NamespaceCluster,
    load: BackgroundCallLoad,
    /// The queued callers in arrival order.
    waiting: Vec<String>,
    /// The outcome of each call placed by a SIPp process that has finished, by caller ID.
    outcomes: BTreeMap<String, CallerOutcome>,
    /// The nodes whose disk has been filled.
    pub(super) filled_nodes: BTreeSet<String>,
    last_port: u16,
    began: Instant,
    evidence: Vec<(String, FaultEvidence)>,
}

impl FaultTestRun {
    /// Starts three nodes, two gateways and the load. Fails if calls do not succeed before the
    /// first fault.
    pub fn start(binaries: BinariesUnderTest, load: BackgroundCallLoad) -> anyhow::Result<Self> {
        let cluster = NamespaceCluster::start(binaries, 3, 2, &[], config_yaml)?;
        let host_address = cluster.net.host_address();
        let agents = SippLoadProcess::agents(cluster.dir(), "agents", (host_address, AGENTS_PORT))?;
        let at = |port| SocketAddr::from((host_address, port));
        let rtp_sink = UdpSocket::bind(at(AGENTS_PORT + 3))?;
        let phone = |port, policy| {
            SipTestPhone::new(
                UdpSocket::bind(at(port))?,
                at(AGENTS_PORT + 3),
                &[G711Law::Mu],
                policy,
            )
        };
        let queue_agent = phone(AGENTS_PORT + 1, CallAnswerPolicy::Answer)?;
        let queued_phone = phone(AGENTS_PORT + 2, CallAnswerPolicy::Reject(603))?;
        let clients = Some(LinearizabilityClients::start(&cluster.endpoints(), &cluster.ca)?);
        let mut test_run = Self {
            callers: BTreeMap::new(),
            agents,
            clients,
            queued_phone,
            queue_agent,
            _rtp_sink: rtp_sink,
            cluster,
            load,
            waiting: Vec::new(),
            outcomes: BTreeMap::new(),
            last_port: CALLERS_PORT,
            began: Instant::now(),
            filled_nodes: BTreeSet::new(),
            evidence: Vec::new(),
        };
        let begun = test_run.start_load();
        begun.with_context(|| test_run.cluster.logs())?;
        Ok(test_run)
    }

    fn start_load(&mut self) -> anyhow::Result<()> {
        for number in 0..self.load.waiting {
            let gateway = if number % 2 == 0 { "g1" } else { "g2" };
            let (caller, sip) = (format!("line-{number:03}"), self.cluster.machine(gateway)?.sip());
            let call = self.queued_phone.call(sip, "6000", &caller);
            self.queued_phone.wait(&call, "the queued call is answered", |call| {
                call.state == TestCallState::Up
            })?;
            self.waiting.push(caller);
        }
        self.check_queue()?;
        for gateway in ["g1", "g2"] {
            self.start_callers(gateway)?;
        }
        self.wait_for_traffic()
    }

    /// Starts SIPp callers that call through this gateway.
    pub fn start_callers(&mut self, gateway: &str) -> anyhow::Result<()> {
        self.last_port += 1;
        let (name, to) =
            (format!("{gateway}p{}", self.last_port), self.cluster.machine(gateway)?.sip());
        let from = (self.cluster.net.host_address(), self.last_port);
        let sipp = SippLoadProcess::callers(
            self.cluster.dir(),
            &name,
            from,
            to,
            "5000",
            self.load.rate,
            TALK_TIME,
        )?;
        self.callers.insert(gateway.to_owned(), sipp);
        Ok(())
    }

    /// Stops new SIPp calls through this gateway and waits for the active ones to finish.
    pub fn stop_callers(&mut self, gateway: &str) -> anyhow::Result<()> {
        let mut sipp = self
            .callers
            .remove(gateway)
            .with_context(|| format!("no SIPp callers are running for {gateway}"))?;
        let finished = sipp.finish();
        self.outcomes.extend(sipp.outcomes());
        finished
    }

    /// Waits until `CALLS_BETWEEN_FAULTS` more calls have succeeded through every gateway that has
    /// SIPp callers.
    pub fn wait_for_traffic(&mut self) -> anyhow::Result<()> {
        self.wait_for_calls(CALLS_BETWEEN_FAULTS)
    }

    /// Waits until `calls` more calls have succeeded through every gateway that has callers.
    pub fn wait_for_calls(&mut self, calls: u64) -> anyhow::Result<()> {
        let goals: Vec<(&SippLoadProcess, u64)> =
            self.callers.values().map(|sipp| (sipp, sipp.successful_calls() + calls)).collect();
        goals.into_iter().try_for_each(|(sipp, goal)| sipp.wait_for_successful_calls(goal))
    }

    /// Runs one fault scenario and then checks that the cluster has recovered. All processes must
    /// be healthy, new calls must succeed, and queued callers must have kept their positions.
    pub fn run_scenario(
        &mut self,
        name: &str,
        scenario: impl FnOnce(&mut Self) -> anyhow::Result<FaultEvidence>,
    ) -> anyhow::Result<()> {
        let began = Instant::now();
        let result = scenario(self).and_then(|evidence| {
            self.cluster.wait_until_healthy()?;
            self.wait_for_traffic()?;
            self.check_queue()?;
            Ok(evidence)
        });
        let evidence = match result {
            Ok(evidence) => evidence,
            Err(error) => {
                self.cluster.preserve_dir();
                return Err(error.context(format!(
                    "scenario {name} failed; its files are kept in {}{}",
                    self.cluster.dir().display(),
                    self.cluster.logs()
                )));
            }
        };
        self.log(&format!("{name}: {} ({:.1} s)", evidence.0, began.elapsed().as_secs_f64()));
        self.evidence.push((name.to_owned(), evidence));
        Ok(())
    }

    /// Prints a timestamped progress line.
    pub fn log(&self, message: &str) {
        let _ =
            writeln!(std::io::stderr(), "{:7.1} s  {message}", self.began.elapsed().as_secs_f64());
    }

    /// Checks that every queued caller is still connected and has the same queue position.
    pub fn check_queue(&self) -> anyhow::Result<()> {
        let up = self.queued_phone.count(|call| call.state == TestCallState::Up);
        ensure!(
            up == self.waiting.len(),
            "only {up} of {} queued callers are still connected",
            self.waiting.len()
        );
        let mut last = Vec::new();
        wait_for_command_with_timeout(
            "the queue has its original callers and order",
            DEFAULT_TIMEOUT,
            || {
                let shown = self.cluster.query(&["queue", "show", "line"]).ok()?;
                let callers =
                    shown["waiting"].as_array()?.iter().filter_map(|call| call["caller"].as_str());
                last = callers.map(ToOwned::to_owned).collect();
                (last == self.waiting).then_some(())
            },
        )
        .with_context(|| format!("expected queue: {:?}\nactual queue: {last:?}", self.waiting))
    }

    /// Ends the fault-injection run. It stops new calls, has an agent answer the queued callers,
    /// and checks the invariants over the whole run. An error lists the invariants that were
    /// violated.
    pub fn finish(mut self) -> anyhow::Result<Vec<(String, FaultEvidence)>> {
        let verdict = self.stop_and_check();
        if verdict.is_err() {
            self.cluster.preserve_dir();
        }
        verdict.with_context(|| {
            format!(
                "the final checks failed; the run's files are kept in {}{}",
                self.cluster.dir().display(),
                self.cluster.logs()
            )
        })?;
        Ok(self.evidence)
    }

    fn stop_and_check(&mut self) -> anyhow::Result<()> {
        for gateway in self.callers.keys().cloned().collect::<Vec<_>>() {
            self.stop_callers(&gateway)?;
        }
        let operations =
            self.clients.take().map(LinearizabilityClients::finish).unwrap_or_default();
        self.serve_queue()?;
        self.cluster.wait_until_healthy()?;
        let nodes = self.cluster.nodes();
        let mut history = FaultRunHistory {
            outcomes: self.outcomes.clone(),
            answer_counts: self.agents.answer_counts(),
            queued_callers: self.waiting.clone(),
            records: BTreeMap::new(),
            filled_nodes: self.filled_nodes.clone(),
            operations,
        };
        // A record can still appear between two reads, for example when an alert resolves. The
        // timeout must allow for another round of reads, which take longer after a longer run.
        let timeout = DEFAULT_TIMEOUT + self.began.elapsed() / 10;
        wait_with_timeout("all nodes have the same number of records", timeout, || {
            for id in &nodes {
                history.records.insert(id.clone(), self.cluster.records_of(id).ok()?);
            }
            let lengths: BTreeSet<usize> = history
                .records
                .iter()
                .map(|(id, all)| all.len() + history.pruned_records(id))
                .collect();
            (lengths.len() == 1).then_some(())
        })
        .with_context(|| {
            let counts: Vec<_> = history.records.iter().map(|(id, all)| (id, all.len())).collect();
            format!("the nodes have these numbers of records: {counts:?}")
        })?;
        let summary = check_history(&history)?;
        self.log(&summary);
        let compared = self.cluster.compare_disks()?;
        self.log(&compared);
        Ok(())
    }

    /// Makes the agent `lina` ready and checks that the callers who waited throughout the run are
    /// served in arrival order.
    fn serve_queue(&mut self) -> anyhow::Result<()> {
        self.check_queue()?;
        self.cluster.query_until(&["agent", "ready", "lina"], |_| true)?;
        for (position, caller) in self.waiting.clone().into_iter().enumerate() {
            let call =
                wait_with_timeout("the next queued call rings the agent", DEFAULT_TIMEOUT, || {
                    self.queue_agent.calls().into_iter().nth(position)
                })?;
            ensure!(
                call.remote_user == caller,
                "{} was served, but {caller} was next in the queue",
                call.remote_user
            );
            self.queue_agent
                .wait(&call.id, "the agent is connected", |call| call.state == TestCallState::Up)?;
            self.queue_agent.hang_up(&call.id);
        }
        wait_with_timeout("all queued calls are served and ended", DEFAULT_TIMEOUT, || {
            (self.queued_phone.count(|call| call.state == TestCallState::Up) == 0).then_some(())
        })
    }
}

fn config_yaml(net: &TestNetwork) -> String {
    let host_address = net.host_address();
    let mut text = format!(
        "kind: Trunk\nname: outside\naddresses: [{host_address}/32]\n---\n\
         kind: Number\nname: \"5000\"\nroute: {{ queue: talk }}\n---\n\
         kind: Number\nname: \"6000\"\nroute: {{ queue: line }}\n---\n\
         kind: Queue\nname: talk\nanswer: on-agent\nring_seconds: 30\nwrap_up_seconds: 0\nbusy_delay_seconds: 1\n\
         unreachable_delay_seconds: 1\nrona: stay-ready\nrona_delay_seconds: 1\n---\n\
         kind: Queue\nname: line\nanswer: on-entry\nring_seconds: 30\nwrap_up_seconds: 0\n---\n\
         kind: Queue\nname: registers\n---\n\
         kind: Agent\nname: lina\ncontact: sip:lina@{host_address}:{}\nqueues: [line]\nstart: not-ready\n",
        AGENTS_PORT + 1
    );
    for agent in 1..=AGENTS {
        text += &format!(
            "---\nkind: Agent\nname: talk{agent}\ncontact: sip:talk{agent}@{host_address}:{AGENTS_PORT}\nqueues: [talk]\n\
             start: ready\n"
        );
    }
    for register in 1..=REGISTERS {
        text += &format!(
            "---\nkind: Agent\nname: reg{register}\ncontact: sip:reg@{host_address}:9\nqueues: [registers]\nstart: not-ready\n"
        );
    }
    text
}

/// Returns a string field of a JSON CDR or event, or an empty string if the field is missing.
pub(super) fn text<'a>(record: &'a Value, field: &str) -> &'a str {
    record[field].as_str().unwrap_or_default()
}
