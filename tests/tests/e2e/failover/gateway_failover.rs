//! Tests gateway failover with connected and queued calls while gateways are killed, paused,
//! drained and terminated. No call may be lost, reordered or offered twice, and every call must be
//! able to end through the surviving gateway.

use std::{net::UdpSocket, sync::Arc};

use anyhow::{Context as _, ensure};
use tests::{
    audio::test_tones::G711Law,
    condition_polling::{
        DEFAULT_TIMEOUT, wait_for, wait_for_command, wait_for_command_with_timeout,
        wait_with_timeout,
    },
    phones::sip_test_phone::{
        CallAnswerPolicy, CallEndReason, SipTestPhone, TestCallState, TestPhoneCall,
    },
    port_reservation::ReservedPortRange,
    processes::dev_cluster::{DevCluster, DevClusterOptions},
};

const AGENTS: usize = 12;
const WAITING: usize = 40;
const QUEUE: &str = "support";

struct BusyContactCentre {
    cluster: DevCluster,
    callers: SipTestPhone,
    agents: SipTestPhone,
    /// A socket that receives and ignores all RTP.
    _rtp_sink: UdpSocket,
    queue_order: Vec<String>,
}

fn config_yaml(agents_port: u16) -> String {
    let mut text = "kind: Number\nname: \"5000\"\nroute: { queue: support }\n---\nkind: Queue\nname: support\n\
                    answer: on-entry\nring_seconds: 30\nwrap_up_seconds: 0\n"
        .to_owned();
    for agent in 1..=AGENTS {
        text += &format!(
            "---\nkind: Agent\nname: agent{agent:02}\ncontact: sip:agent{agent:02}@127.0.0.1:{agents_port}\n\
             queues: [{{ name: support }}]\nstart: ready\n"
        );
    }
    text
}

impl BusyContactCentre {
    /// Starts a cluster in which all agents are on calls and the other callers are queued. Calls
    /// alternate between the gateways.
    fn start(gateways: u16) -> anyhow::Result<Self> {
        let ports = Arc::new(ReservedPortRange::reserve()?);
        let rtp_sink = ports.socket()?;
        let media = rtp_sink.local_addr()?;
        let agents =
            SipTestPhone::new(ports.socket()?, media, &[G711Law::Mu], CallAnswerPolicy::Answer)?;
        let callers = SipTestPhone::new(
            ports.socket()?,
            media,
            &[G711Law::Mu],
            CallAnswerPolicy::Reject(603),
        )?;
        let options = DevClusterOptions {
            gateways,
            rtp_ports: 300,
            ..DevClusterOptions::with_config(&config_yaml(agents.address.port()))
        };
        let cluster = DevCluster::start_on(ports, options)?;
        let mut centre =
            Self { cluster, callers, agents, _rtp_sink: rtp_sink, queue_order: Vec::new() };
        for number in 0..AGENTS + WAITING {
            let gateway = centre.cluster.sip(u16::try_from(number % usize::from(gateways))? + 1);
            let call = centre.callers.call(gateway, "5000", &format!("{}", 1_000 + number));
            centre
                .callers
                .wait(&call, "the caller is answered", |call| call.state == TestCallState::Up)?;
        }
        wait_for("all agents are connected", || {
            (centre.connected_agents() == AGENTS).then_some(())
        })?;
        centre.queue_order = wait_for_command("all other callers are queued", || {
            centre.cluster.queued_callers(QUEUE).ok().filter(|queued| queued.len() == WAITING)
        })?;
        Ok(centre)
    }

    fn connected_agents(&self) -> usize {
        self.agents.count(|call| call.state == TestCallState::Up)
    }

    /// Checks that all calls are still connected and the queue order is unchanged. Every SIP dialog
    /// must be on one of the gateways whose numbers are listed in `at`.
    fn check(&self, at: &[u16]) -> anyhow::Result<()> {
        let addresses: Vec<_> = at.iter().map(|number| self.cluster.sip(*number)).collect();
        let is_misplaced = |call: &TestPhoneCall| {
            call.state == TestCallState::Up && !addresses.contains(&call.target)
        };
        let moved = wait_with_timeout("all calls have failed over", DEFAULT_TIMEOUT * 2, || {
            (self.callers.count(is_misplaced) + self.agents.count(is_misplaced) == 0).then_some(())
        });
        moved.with_context(|| {
            let affected = |phone: &SipTestPhone| {
                phone.calls().into_iter().filter(is_misplaced).collect::<Vec<_>>()
            };
            format!(
                "calls on the wrong gateway: {:#?} and {:#?}",
                affected(&self.callers),
                affected(&self.agents)
            )
        })?;
        let affected =
            |call: &TestPhoneCall| call.state == TestCallState::Ended(CallEndReason::RemoteBye);
        let hung_up: Vec<TestPhoneCall> =
            self.callers.calls().into_iter().filter(affected).collect();
        ensure!(hung_up.is_empty(), "some callers were disconnected: {hung_up:#?}");
        let mut last = Vec::new();
        let same = wait_for_command_with_timeout(
            "the queue has its original callers and order",
            DEFAULT_TIMEOUT * 2,
            || {
                last = self.cluster.queued_callers(QUEUE).ok()?;
                (last == self.queue_order).then_some(())
            },
        );
        same.with_context(|| {
            format!("expected queue: {:?}\nactual queue: {last:?}", self.queue_order)
        })
    }

    /// Ends one connected call and checks that its agent, and nobody else, is then offered the
    /// first call in the queue. `by_agent` selects whether the agent or the caller hangs up.
    fn serve_next(&mut self, by_agent: bool) -> anyhow::Result<()> {
        let known = self.agents.count(|_| true);
        let talking = self
            .agents
            .calls()
            .into_iter()
            .find(|call| call.state == TestCallState::Up)
            .context("no agent is connected")?;
        let caller = self.callers.wait_any("the caller's leg of this call", |call| {
            call.local_user == talking.remote_user
        })?;
        let (sender, receiver) = if by_agent {
            self.agents.hang_up(&talking.id);
            ((&self.agents, &talking.id), (&self.callers, &caller.id))
        } else {
            self.callers.hang_up(&caller.id);
            ((&self.callers, &caller.id), (&self.agents, &talking.id))
        };
        sender.0.wait(sender.1, "BYE is answered with 200", |call| {
            call.response_to("BYE") == Some(200)
        })?;
        receiver.0.wait(receiver.1, "the remote party receives a BYE", |call| {
            call.state == TestCallState::Ended(CallEndReason::RemoteBye)
        })?;
        if by_agent {
            self.callers.remove_call(&caller.id);
        }
        let next = self.queue_order.remove(0);
        let served =
            wait_with_timeout("the available agent's phone rings", DEFAULT_TIMEOUT * 2, || {
                self.agents.calls().into_iter().nth(known)
            })?;
        ensure!(
            served.remote_user == next,
            "{} was served, but {next} was first in the queue",
            served.remote_user
        );
        self.agents
            .wait(&served.id, "the agent is connected", |call| call.state == TestCallState::Up)?;
        let rung = self.agents.count(|call| call.remote_user == next);
        ensure!(rung == 1, "{rung} agents were rung for one caller");
        Ok(())
    }

    fn wait_for_gateways(&self, wanted: u64) -> anyhow::Result<()> {
        self.cluster.query_until(&["status"], |status| status["gateways_up"] == wanted).map(drop)
    }
}

#[test]
fn gateway_crash_loses_no_calls() -> anyhow::Result<()> {
    let mut centre = BusyContactCentre::start(2)?;
    centre.cluster.kill("g1")?;
    centre.check(&[2])?;
    centre.serve_next(true)?;
    centre.serve_next(false)?;
    // The calls must also fail over in the other direction, from g2 back to the restarted g1.
    centre.cluster.restart("g1")?;
    centre.wait_for_gateways(2)?;
    centre.cluster.kill("g2")?;
    centre.check(&[1])?;
    centre.serve_next(true)?;
    centre.serve_next(false)?;
    centre.check(&[1])
}

#[test]
fn callers_who_hang_up_on_a_dead_gateway_are_not_counted_as_dropped() -> anyhow::Result<()> {
    let mut centre = BusyContactCentre::start(2)?;
    let mut leaving = centre.callers.calls();
    leaving.retain(|call| call.target == centre.cluster.sip(1));
    let waiting = leaving.iter().filter(|it| centre.queue_order.contains(&it.local_user)).count();
    ensure!(waiting > 0 && waiting < leaving.len(), "some of them wait, and some talk");

    centre.cluster.kill("g1")?;
    for call in &leaving {
        centre.callers.hang_up(&call.id);
    }

    let ended = centre.cluster.query_until(&["call", "list", "--ended"], |list| {
        list.as_array().is_some_and(|list| list.len() == leaving.len())
    })?;
    let records = ended.as_array().context("a list")?;
    let count = |outcome: &str| records.iter().filter(|it| it["outcome"] == outcome).count();
    ensure!(count("abandoned") == waiting, "{ended:#}");
    ensure!(count("completed") == leaving.len() - waiting, "{ended:#}");
    ensure!(!ended.to_string().contains("failover-failed"), "{ended:#}");
    Ok(())
}

#[test]
fn only_gateway_recovers_calls_after_restart() -> anyhow::Result<()> {
    let mut centre = BusyContactCentre::start(1)?;
    centre.cluster.kill("g1")?;
    centre.wait_for_gateways(0)?;
    centre.cluster.restart("g1")?;
    centre.callers.wait_reinvited(AGENTS + WAITING)?;
    centre.check(&[1])?;
    centre.serve_next(true)?;
    centre.serve_next(false)
}

#[test]
fn paused_gateway_yields_its_calls_after_resuming() -> anyhow::Result<()> {
    let mut centre = BusyContactCentre::start(2)?;
    centre.cluster.pause("g1")?;
    centre.check(&[2])?;
    centre.serve_next(true)?;
    centre.cluster.resume("g1")?;
    centre.wait_for_gateways(2)?;
    centre.serve_next(false)?;
    centre.check(&[1, 2])?;
    let yielded_legs = centre.cluster.metric("g1", "cordboard_gateway_legs_yielded_total")?;
    ensure!(
        yielded_legs > 0.0,
        "the resumed gateway must release the legs that another gateway took over"
    );
    Ok(())
}

#[test]
fn drained_gateway_hands_over_calls_and_rejects_new_ones() -> anyhow::Result<()> {
    let mut centre = BusyContactCentre::start(2)?;
    let output = centre.cluster.cordctl(&["gateway", "drain", "g1", "--deadline", "20s"])?;
    ensure!(
        output.status.success(),
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    centre.check(&[2])?;
    wait_for("the drained gateway g1 reports not ready", || {
        (!centre.cluster.is_ready("g1").ok()?).then_some(())
    })?;
    let late = centre.callers.call(centre.cluster.sip(1), "5000", "1999");
    centre.callers.wait(&late, "the draining gateway turns the new call away", |call| {
        call.state == TestCallState::Ended(CallEndReason::Refused(503))
    })?;
    centre.serve_next(true)?;
    centre.serve_next(false)?;
    // The drain of g1 is undone and g2 is terminated, so the calls must move back to g1.
    let output = centre.cluster.cordctl(&["gateway", "drain", "g1", "--undo"])?;
    ensure!(
        output.status.success(),
        "{}{}",
        String::from_utf8_lossy(&output.stdout),
        String::from_utf8_lossy(&output.stderr)
    );
    wait_for("g1 is ready again", || centre.cluster.is_ready("g1").ok()?.then_some(()))?;
    centre.cluster.terminate("g2")?;
    centre.check(&[1])?;
    centre.serve_next(true)?;
    centre.serve_next(false)
}

#[test]
fn calls_survive_simultaneous_gateway_and_leader_crash() -> anyhow::Result<()> {
    let mut centre = BusyContactCentre::start(2)?;
    let leader = centre.cluster.leader(1)?;
    centre.cluster.kill(&leader)?;
    centre.cluster.kill("g2")?;
    centre.check(&[1])?;
    centre.serve_next(true)?;
    centre.serve_next(false)?;
    Ok(())
}
