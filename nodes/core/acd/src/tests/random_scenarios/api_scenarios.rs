//! Adds clicks to call, requested callbacks and changes of call variables to the random scenarios.

use std::collections::BTreeSet;

use core_types::v1::command::Kind;
use core_types::v1::{AnswerLeg, CallVariable, ChangeCall, OriginateCall};

use super::{RandomScenario, STEPS};
use crate::call_store::{Call, CallState};
use crate::{Command, LATEST_VERSION};

const SEEDS: u64 = 6;
const NIGHTLY_SEEDS: u64 = 200;

impl RandomScenario {
    /// Replaces some of the usual commands with those of a CRM.
    pub(super) fn add_api_calls(&mut self, command: Command) -> Command {
        if matches!(command, Kind::Configure(_) | Kind::ChangeDocuments(_) | Kind::AttachGateway(_))
        {
            return command;
        }
        match self.rng.u8(..) {
            0..45 => self.originate(),
            45..60 => self.answer_origination().unwrap_or(command),
            60..70 => {
                let (call, variables) = (self.random_leg().0, self.variables());
                Kind::ChangeCall(ChangeCall { call, variables, ..ChangeCall::default() })
            }
            _ => command,
        }
    }

    fn originate(&mut self) -> Command {
        let is_callback = self.rng.u8(..) < 60;
        let (agent, queue) = match is_callback {
            true => (String::new(), format!("q{}", self.rng.u8(..4))),
            false => (format!("a{}", self.rng.u8(..9)), String::new()),
        };
        Kind::OriginateCall(OriginateCall {
            // These IDs differ from those of offered calls, as random ones would.
            call: self.rng.u64(1 << 32..),
            agent,
            queue,
            to: self.text(&[
                "+49 30 123456",
                "+4960123456",
                "a1",
                "101",
                "q0",
                "5000",
                "sip:x@1",
                "*11",
            ]),
            variables: self.variables(),
            auto_answer: !is_callback && self.rng.bool(),
            request_key: self.rng.u64(..300),
            request_digest: self.rng.u64(..2),
            ..OriginateCall::default()
        })
    }

    fn variables(&mut self) -> Vec<CallVariable> {
        let name = self.text(&["k0", "k1", "caller-name", "lead"]);
        vec![CallVariable { name, value: self.text(&["1", "2", ""]) }]
    }

    fn answer_origination(&mut self) -> Option<Command> {
        let calls = self.tenant.cx.calls.iter().map(|(_, call)| call);
        let calls: Vec<&Call> = calls.filter(|call| call.requested_by().is_some()).collect();
        let row = self.rng.choice(calls)?;
        let (call, leg, tenure) = row.gateway_leg_id(row.legs().iter().find(|it| it.is_ringing())?);
        Some(Kind::AnswerLeg(AnswerLeg { call, leg, passport: vec![1], tenure, connected_ms: 0 }))
    }
}

fn run_scenarios(seeds: u64) {
    let mut seen = BTreeSet::new();
    for seed in 0..seeds {
        eprintln!("seed {seed}");
        let mut scenario = RandomScenario::new(seed);
        (scenario.has_api_calls, scenario.has_monitoring) = (true, seed % 4 == 0);
        for tenant in [&mut scenario.tenant, &mut scenario.replica] {
            tenant.set_cluster_version(LATEST_VERSION).expect("it is the latest");
        }
        for _ in 0..STEPS {
            scenario.step();
            let calls = scenario.tenant.cx.calls.iter().map(|(_, call)| call);
            for call in calls.filter(|call| call.requested_by().is_some()) {
                seen.extend(match call.state {
                    CallState::Originating(_) => Some("originating"),
                    CallState::Talking(_) => Some("talking"),
                    _ => call.awaits_callback().then_some("callback"),
                });
            }
        }
    }
    // The scenarios must have reached these states, or the test proves little.
    assert_eq!(seen, BTreeSet::from(["callback", "originating", "talking"]));
}

#[test]
fn invariants_hold_for_calls_that_the_api_starts() {
    run_scenarios(SEEDS);
}

#[test]
#[ignore = "`make nightly` runs it"]
fn invariants_hold_for_many_calls_that_the_api_starts() {
    run_scenarios(NIGHTLY_SEEDS);
}
