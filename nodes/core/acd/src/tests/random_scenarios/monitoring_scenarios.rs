//! Random scenarios in which supervisors monitor calls while everything else goes on.

use std::collections::BTreeSet;

use core_types::v1::command::Kind;
use core_types::v1::{
    AnswerLeg, ConfirmAudit, FollowAgentRequest, MonitorCallRequest, OfferCall, PressDigits,
    StopMonitoringRequest, UserRole,
};

use super::{RandomScenario, STEPS};
use crate::call_store::{Call, CallLeg, CallState};
use crate::{CallId, Command, Document, LATEST_VERSION, monitoring};

const QUICK_SEEDS: u64 = 4;
const NIGHTLY_SEEDS: u64 = 10;

impl RandomScenario {
    /// Replaces some of the usual commands with monitoring commands, and gives some agents a role.
    pub(super) fn add_monitoring(&mut self, mut command: Command) -> Command {
        let documents = match &mut command {
            Kind::Configure(configure) => &mut configure.documents,
            Kind::ChangeDocuments(change) => &mut change.upserts,
            _ if self.rng.u8(..) < 90 => return self.monitoring_command().unwrap_or(command),
            _ => return command,
        };
        for document in documents {
            if let Some(Document::Agent(agent)) = &mut document.kind
                && agent.name.as_str() >= "a4"
                && self.rng.u8(..) < 240
            {
                agent.set_role(UserRole::Supervisor);
                agent.leads =
                    (self.rng.u8(..) < 80).then(|| "day".to_owned()).into_iter().collect();
            }
        }
        command
    }

    fn monitoring_command(&mut self) -> Option<Command> {
        let supervisor = format!("a{}", self.rng.u8(3..8));
        let (mode, by) = (self.rng.i32(0..6), String::new());
        let calls = || self.tenant.cx.calls.iter().map(|(_, call)| call);
        let is_talking = |call: &&Call| matches!(call.state, CallState::Talking(_));
        let talking = self.rng.choice(calls().filter(is_talking).collect::<Vec<_>>());
        Some(match self.rng.u8(0..16) {
            0..5 => {
                Kind::MonitorCall(MonitorCallRequest { call: talking?.id(), supervisor, mode, by })
            }
            5 => {
                let agent = format!("a{}", self.rng.u8(0..8));
                Kind::FollowAgent(FollowAgentRequest { agent, supervisor, mode, by })
            }
            6 => Kind::StopMonitoring(StopMonitoringRequest { supervisor, by }),
            7 => {
                let agent = self.tenant.cx.router[talking?.assigned_agents().next()?].name();
                let gateway = format!("g{}", self.rng.u8(1..4));
                let agent = agent.to_string();
                Kind::OfferCall(OfferCall {
                    call: self.offered_call_id(),
                    incarnation: *self.incarnations.get(&gateway)?,
                    gateway,
                    number: format!("*5{}{agent}", self.rng.u8(4..9)),
                    agent: supervisor,
                    passport: vec![1],
                    ..OfferCall::default()
                })
            }
            8 => Kind::ConfirmAudit(ConfirmAudit { ask: self.tenant.cx.last_request_id }),
            9..12 => {
                let (call, leg) = self.random_leg_where(|leg| leg.is_monitor)?;
                let digits = self.text(&["4", "5", "6", "56", "7", "8", "0"]);
                Kind::PressDigits(PressDigits { call, leg, digits, tenure: 0 })
            }
            _ => {
                let (call, leg) = self.random_leg_where(CallLeg::is_ringing)?;
                Kind::AnswerLeg(AnswerLeg {
                    call,
                    leg,
                    passport: vec![1],
                    tenure: 0,
                    connected_ms: 0,
                })
            }
        })
    }

    /// Returns the gateway's ID of a random leg that meets the condition.
    fn random_leg_where(&mut self, condition: fn(&CallLeg) -> bool) -> Option<(CallId, u32)> {
        let legs = self.tenant.cx.calls.iter().flat_map(|(_, call)| {
            call.legs().iter().filter(|leg| condition(leg)).map(|leg| call.gateway_leg_id(leg))
        });
        self.rng.choice(legs.collect::<Vec<_>>()).map(|(call, leg, _)| (call, leg))
    }
}

#[test]
fn invariants_hold_while_supervisors_monitor_calls() {
    run_seeds(QUICK_SEEDS);
}

#[test]
#[ignore = "`make nightly` runs it; the first seeds check the same invariants"]
fn invariants_hold_while_supervisors_monitor_calls_for_more_seeds() {
    run_seeds(NIGHTLY_SEEDS);
}

fn run_seeds(seed_count: u64) {
    let mut modes = BTreeSet::new();
    for seed in 0..seed_count {
        eprintln!("seed {seed}");
        let mut scenario = RandomScenario { has_monitoring: true, ..RandomScenario::new(seed) };
        for tenant in [&mut scenario.tenant, &mut scenario.replica] {
            tenant.set_cluster_version(LATEST_VERSION).expect("it is the latest");
        }
        for _ in 0..STEPS {
            scenario.step();
            let tenant = &scenario.tenant;
            let monitors = tenant
                .cx
                .calls
                .iter()
                .flat_map(|(_, call)| monitoring::connected_monitors(&tenant.cx, call));
            modes.extend(monitors.map(|monitor| monitor.mode.word()));
        }
    }
    // The scenarios must have connected supervisors in every mode, or the test proves little.
    assert_eq!(modes, BTreeSet::from(["barge", "listen", "whisper"]));
}
