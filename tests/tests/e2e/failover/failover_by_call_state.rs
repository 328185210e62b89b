//! Kills or pauses a gateway in each call state, and checks whether the call survives and how long
//! the audio gap is. docs/concepts/high-availability.md describes the expected results. With `--nocapture`,
//! the tests print their measurements.

use std::{
    sync::Arc,
    time::{Duration, Instant},
};

use anyhow::{Context as _, ensure};
use tests::{
    audio::{
        rtp_peer::RtpPeer,
        test_tones::{G711Law, sine_second},
    },
    condition_polling::{DEFAULT_TIMEOUT, wait_with_timeout},
    phones::sip_test_phone::{
        CallAnswerPolicy, CallEndReason, SipTestPhone, TestCallState, TestPhoneCall,
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum CallPhaseAtFailure {
    Trying,
    Ringing,
    Waiting,
    Talking,
    Reinvite,
    Refer,
    Bye,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum GatewayFault {
    Killed,
    Frozen,
}

struct GatewayFailoverFixture {
    cluster: DevCluster,
    caller: SipTestPhone,
    agent: SipTestPhone,
    caller_rtp: RtpPeer,
    agent_rtp: RtpPeer,
    calls: u32,
}

fn config_yaml(agent_port: u16) -> String {
    format!(
        "kind: Number\nname: \"5000\"\nroute: {{ queue: support }}\n---\n\
         kind: Number\nname: \"6000\"\nroute: {{ queue: late }}\n---\n\
         kind: Queue\nname: support\nanswer: on-entry\nring_seconds: 60\nwrap_up_seconds: 0\n---\n\
         kind: Queue\nname: late\nanswer: on-agent\nring_seconds: 60\nwrap_up_seconds: 0\n---\n\
         kind: Agent\nname: anna\ncontact: sip:anna@127.0.0.1:{agent_port}\nstart: ready\n\
         queues: [{{ name: support }}, {{ name: late }}]\n"
    )
}

impl GatewayFailoverFixture {
    fn start() -> anyhow::Result<Self> {
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let (caller_rtp, agent_rtp) =
            (RtpPeer::new(ports.socket()?)?, RtpPeer::new(ports.socket()?)?);
        let agent = SipTestPhone::new(
            ports.socket()?,
            agent_rtp.address,
            &[G711Law::Mu],
            CallAnswerPolicy::Ring,
        )?;
        let caller = SipTestPhone::new(
            ports.socket()?,
            caller_rtp.address,
            &[G711Law::Mu],
            CallAnswerPolicy::Reject(603),
        )?;
        let options = DevClusterOptions {
            gateways: 2,
            rtp_ports: 100,
            ..DevClusterOptions::with_config(&config_yaml(agent.address.port()))
        };
        let cluster = DevCluster::start_on(ports, options)?;
        Ok(Self { cluster, caller, agent, caller_rtp, agent_rtp, calls: 0 })
    }

    /// Places a call through the first gateway and brings it to `phase`, the call state in which
    /// the gateway will fail. Returns the SIP Call-IDs of the caller's leg and, if there is one,
    /// the agent's leg.
    fn place_call(
        &mut self,
        phase: CallPhaseAtFailure,
    ) -> anyhow::Result<(String, Option<String>)> {
        self.calls += 1;
        let number = if phase == CallPhaseAtFailure::Ringing { "6000" } else { "5000" };
        let policy = if matches!(phase, CallPhaseAtFailure::Ringing) {
            CallAnswerPolicy::Ring
        } else {
            CallAnswerPolicy::Answer
        };
        self.agent.set_policy(policy);
        if phase == CallPhaseAtFailure::Waiting {
            let output = self.cluster.cordctl(&["agent", "not-ready", "anna"])?;
            ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        }
        let name = format!("{}", 100 + self.calls);
        // A gateway that has just been resumed may refuse calls until its next check of the nodes.
        let call = wait_with_timeout("the gateway accepts a call", DEFAULT_TIMEOUT, || {
            let call = self.caller.call(self.cluster.sip(1), number, &name);
            let is_decided = |call: &tests::phones::sip_test_phone::TestPhoneCall| {
                call.responses.iter().any(|it| it.1 > 100)
            };
            let decided = self.caller.wait(&call, "the gateway responds", is_decided).ok()?;
            decided.responses.iter().all(|it| it.1 != 503).then_some(call)
        })?;
        if phase == CallPhaseAtFailure::Ringing {
            self.caller.wait(&call, "the caller receives a ringing response", |call| {
                call.responses.iter().any(|(method, status)| method == "INVITE" && *status == 180)
            })?;
        } else {
            self.caller
                .wait(&call, "the caller is answered", |call| call.state == TestCallState::Up)?;
        }
        if phase == CallPhaseAtFailure::Waiting {
            return Ok((call, None));
        }
        let wanted = if phase == CallPhaseAtFailure::Ringing {
            TestCallState::Ringing
        } else {
            TestCallState::Up
        };
        let rung = self.agent.wait_any("the agent's phone rings", |call| {
            call.remote_user == name && call.state == wanted
        })?;
        if wanted == TestCallState::Up {
            // Waits until the agent's answer is committed. Otherwise, the gateway that takes over
            // would treat the agent's phone as still ringing.
            self.cluster.wait_for_agent("anna", "talking")?;
        }
        Ok((call, Some(rung.id)))
    }

    fn inject_fault(&mut self, fault: GatewayFault) -> anyhow::Result<()> {
        match fault {
            GatewayFault::Killed => self.cluster.kill("g1"),
            GatewayFault::Frozen => self.cluster.pause("g1"),
        }
    }

    /// Brings the failed gateway back, hangs up all calls and makes the agent ready, so that the
    /// next case starts from a clean state.
    fn recover(&mut self, fault: GatewayFault) -> anyhow::Result<()> {
        match fault {
            GatewayFault::Killed => self.cluster.restart("g1")?,
            GatewayFault::Frozen => self.cluster.resume("g1")?,
        }
        // The status may still count the killed process as up, until its lease expires.
        wait_with_timeout("the gateway is ready", DEFAULT_TIMEOUT, || {
            self.cluster.is_ready("g1").ok()?.then_some(())
        })?;
        for phone in [&self.caller, &self.agent] {
            for call in phone.calls().into_iter().filter(|call| call.state == TestCallState::Up) {
                phone.hang_up(&call.id);
            }
        }
        self.cluster.query_until(&["status"], |status| {
            status["gateways_up"] == 2
                && status["calls_waiting"] == 0
                && status["calls_talking"] == 0
        })?;
        let output = self.cluster.cordctl(&["agent", "ready", "anna"])?;
        ensure!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        self.cluster.wait_for_agent("anna", "ready").map(drop)
    }

    /// Injects the fault and measures the time until the caller receives audio again.
    fn measure_audio_gap(
        &mut self,
        call: &str,
        agent: Option<&String>,
        fault: GatewayFault,
    ) -> anyhow::Result<Duration> {
        self.caller_rtp.clear();
        let before = self.caller_rtp.received().len();
        wait_with_timeout("the caller receives audio", DEFAULT_TIMEOUT, || {
            (self.caller_rtp.received().len() > before).then_some(())
        })?;
        let began = Instant::now();
        self.inject_fault(fault)?;
        self.caller.wait_with_timeout(
            call,
            "the call fails over to the other gateway",
            DEFAULT_TIMEOUT * 2,
            |call| call.target == self.cluster.sip(2),
        )?;
        if let Some(agent) = agent {
            self.agent.wait_with_timeout(
                agent,
                "the agent's leg fails over to the other gateway",
                DEFAULT_TIMEOUT * 2,
                |call| call.target == self.cluster.sip(2),
            )?;
        }
        self.send_tones(call, agent)?;
        self.caller_rtp.clear();
        wait_with_timeout("the caller's audio resumes", DEFAULT_TIMEOUT, || {
            (self.caller_rtp.received().len() > 3).then_some(())
        })?;
        let gap = began.elapsed();
        if agent.is_some() {
            self.agent_rtp.clear();
            wait_with_timeout("the agent's audio resumes", DEFAULT_TIMEOUT, || {
                (self.agent_rtp.received().len() > 3).then_some(())
            })?;
        }
        Ok(gap)
    }

    fn send_tones(&self, call: &str, agent: Option<&String>) -> anyhow::Result<()> {
        let of = |phone: &SipTestPhone, id: &str| {
            phone.get_call(id).and_then(|call| call.media).context("the call has no media address")
        };
        self.caller_rtp.play(
            of(&self.caller, call)?,
            G711Law::Mu,
            sine_second(500, 8_000.0, G711Law::Mu),
        );
        if let Some(agent) = agent {
            self.agent_rtp.play(
                of(&self.agent, agent)?,
                G711Law::Mu,
                sine_second(900, 8_000.0, G711Law::Mu),
            );
        }
        Ok(())
    }

    /// Tests a gateway crash at the very start of call setup, before any node knows about the call.
    /// Such a call cannot fail over, so the caller must dial again through the other gateway.
    fn run_trying_phase(&mut self) -> anyhow::Result<String> {
        self.agent.set_policy(CallAnswerPolicy::Answer);
        for node in ["n1", "n2", "n3"] {
            self.cluster.pause(node)?;
        }
        let call = self.caller.call(self.cluster.sip(1), "5000", "99");
        self.caller
            .wait(&call, "the caller receives 100 Trying", |call| !call.responses.is_empty())?;
        self.cluster.kill("g1")?;
        for node in ["n1", "n2", "n3"] {
            self.cluster.resume(node)?;
        }
        self.cluster.leader(1)?;
        let again = self.caller.call(self.cluster.sip(2), "5000", "98");
        self.caller
            .wait(&again, "the other gateway answers", |call| call.state == TestCallState::Up)?;
        let first = self
            .caller
            .get_call(&call)
            .context("the caller's phone has no record of the first call")?;
        ensure!(
            first.state == TestCallState::Calling,
            "a call that no node learned of must stay unanswered: {first:#?}"
        );
        self.caller.remove_call(&call);
        self.recover(GatewayFault::Killed)?;
        Ok("the call is lost; a retry through the other gateway succeeds".to_owned())
    }

    fn run_phase(
        &mut self,
        phase: CallPhaseAtFailure,
        fault: GatewayFault,
    ) -> anyhow::Result<String> {
        if phase == CallPhaseAtFailure::Trying {
            return self.run_trying_phase();
        }
        let (call, agent) = self.place_call(phase)?;
        let new_gateway = self.cluster.sip(2);
        let summary = match phase {
            CallPhaseAtFailure::Waiting | CallPhaseAtFailure::Talking => {
                self.send_tones(&call, agent.as_ref())?;
                let gap = self.measure_audio_gap(&call, agent.as_ref(), fault)?;
                format!("the call continues; audio resumed after {gap:.1?}")
            }
            CallPhaseAtFailure::Ringing => {
                self.inject_fault(fault)?;
                let first = agent.context("no agent is ringing")?;
                let again = self.agent.wait_any("the other gateway rings the agent", |call| {
                    call.state == TestCallState::Ringing && call.id != first
                })?;
                let old = self
                    .agent
                    .get_call(&first)
                    .context("the agent's phone has no record of the first INVITE")?;
                ensure!(
                    old.state == TestCallState::Ended(CallEndReason::Cancelled),
                    "the first INVITE to the agent was not cancelled: {old:#?}"
                );
                self.agent.answer(&again.id);
                self.caller.wait(&call, "the caller is answered by the other gateway", |call| {
                    call.state == TestCallState::Up && call.target == new_gateway
                })?;
                self.agent.wait(&again.id, "the agent is connected", |call| {
                    call.state == TestCallState::Up
                })?;
                "the agent's phone rings again immediately; the first INVITE is cancelled"
                    .to_owned()
            }
            CallPhaseAtFailure::Trying => unreachable!("run_trying_phase handles this phase"),
            CallPhaseAtFailure::Reinvite | CallPhaseAtFailure::Refer | CallPhaseAtFailure::Bye => {
                // The gateway is paused first, so that it never processes the re-INVITE, REFER or
                // BYE that is sent next.
                self.cluster.pause("g1")?;
                let agent = agent.context("no agent is connected")?;
                match phase {
                    CallPhaseAtFailure::Reinvite => {
                        self.caller.reinvite(&call, "sendonly", self.caller_rtp.address)
                    }
                    CallPhaseAtFailure::Refer => self.agent.send_request(&agent, "REFER", "", ""),
                    _ => self.caller.hang_up(&call),
                }
                if fault == GatewayFault::Killed {
                    self.inject_fault(fault)?;
                }
                if phase == CallPhaseAtFailure::Bye {
                    self.agent.wait_with_timeout(
                        &agent,
                        "the remote party receives a BYE",
                        DEFAULT_TIMEOUT * 2,
                        |call| call.state == TestCallState::Ended(CallEndReason::RemoteBye),
                    )?;
                    "the call ends; the other gateway detects the caller's hang-up and disconnects the agent"
                        .to_owned()
                } else {
                    for (phone, id) in [(&self.caller, &call), (&self.agent, &agent)] {
                        phone.wait_with_timeout(
                            id,
                            "the call fails over to the other gateway",
                            DEFAULT_TIMEOUT * 2,
                            |call: &TestPhoneCall| {
                                call.state == TestCallState::Up && call.target == new_gateway
                            },
                        )?;
                    }
                    "the call continues; the request sent to the failed gateway is lost".to_owned()
                }
            }
        };
        self.recover(fault)?;
        Ok(summary)
    }
}

fn run_all_phases(fault: GatewayFault) -> anyhow::Result<()> {
    let mut fixture = GatewayFailoverFixture::start()?;
    let first = (fault == GatewayFault::Killed).then_some(CallPhaseAtFailure::Trying);
    let rest = [
        CallPhaseAtFailure::Ringing,
        CallPhaseAtFailure::Waiting,
        CallPhaseAtFailure::Talking,
        CallPhaseAtFailure::Reinvite,
        CallPhaseAtFailure::Refer,
        CallPhaseAtFailure::Bye,
    ];
    for phase in first.into_iter().chain(rest) {
        let summary =
            fixture.run_phase(phase, fault).with_context(|| format!("{phase:?}, {fault:?}"))?;
        eprintln!("| {phase:?} | {fault:?} | {summary} |");
    }
    Ok(())
}

#[test]
fn gateway_crash_in_every_call_state() -> anyhow::Result<()> {
    run_all_phases(GatewayFault::Killed)
}

#[test]
fn gateway_pause_in_every_call_state() -> anyhow::Result<()> {
    run_all_phases(GatewayFault::Frozen)
}
