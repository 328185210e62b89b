//! Adds warm transfers, conferences, whispers, open connections, script answers and forwarding to a mobile to the random
//! scenarios, which rarely get that far by chance.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use core_types::v1::command::Kind;
use core_types::v1::{
    AnswerLeg, ConsultCall, ControlCall, ControlParticipant, EndAnnouncement, PressDigits,
    ScriptAnswer, ScriptField, SetDisposition,
};

use super::{RandomScenario, STEPS};
use crate::call_store::{Call, CallLeg, CallState, ConsultationStage, PromptKind};
use crate::tests::proto_target;
use crate::{CallControl, Command, Document, LATEST_VERSION, Target};

const NIGHTLY_SEEDS: u64 = 120;

impl RandomScenario {
    /// Replaces some of the usual commands, and adds the settings for the new ones to documents.
    pub(super) fn add_consultations(&mut self, mut command: Command) -> Command {
        let documents = match &mut command {
            Kind::Configure(configure) => &mut configure.documents,
            Kind::ChangeDocuments(change) => &mut change.upserts,
            Kind::AttachGateway(_) | Kind::LoseGateway(_) => return command,
            _ if self.rng.u8(..) < 70 => return self.next_consultation_step().unwrap_or(command),
            _ => return command,
        };
        let is_latest = self.tenant.cx.cluster_version == LATEST_VERSION;
        for document in documents {
            match &mut document.kind {
                Some(Document::Agent(agent)) if is_latest => {
                    agent.auto_answer = self.rng.bool();
                    agent.keep_connected_seconds = [0, 5, 600, 600][self.rng.usize(..4)];
                    if self.rng.bool() {
                        (agent.contact, agent.phone) = (String::new(), "+4966".to_owned());
                    }
                }
                Some(Document::Centre(centre)) if is_latest => {
                    centre.external_parties_max = self.rng.u32(..8);
                }
                Some(Document::Queue(queue)) if is_latest && self.rng.u8(..) < 80 => {
                    queue.whisper = "name".to_owned();
                }
                Some(Document::Forwarding(forwarding)) => {
                    forwarding.mobile = "+4930123456".to_owned();
                    forwarding.mobile_when = self.rng.i32(0..4);
                }
                Some(Document::Queue(queue)) if self.rng.u8(..) < 60 => {
                    let (name, required) = ("order".to_owned(), self.rng.bool());
                    queue.script_fields =
                        vec![ScriptField { name, required, ..Default::default() }];
                }
                _ => {}
            }
        }
        command
    }

    /// Returns a command that takes a random call one step closer to a conference, or out of it.
    fn next_consultation_step(&mut self) -> Option<Command> {
        let is_under_way = |call: &&Call| {
            call.legs().iter().any(|leg| leg.desired.is_whisper())
                || matches!(call.state, CallState::Offered(_))
                || call.conversation().is_some()
        };
        let calls: Vec<&Call> =
            self.tenant.cx.calls.iter().map(|it| it.1).filter(is_under_way).collect();
        let row = self.rng.choice(calls)?;
        if let Some(leg) = row.legs().iter().find(|leg| leg.is_ringing())
            && self.rng.u8(..) < 200
        {
            let (call, leg, tenure) = row.gateway_leg_id(leg);
            return Some(Kind::AnswerLeg(AnswerLeg {
                call,
                leg,
                passport: vec![1],
                tenure,
                connected_ms: 0,
            }));
        }
        let is_connecting =
            |leg: &&CallLeg| leg.desired.is_whisper() || leg.desired.awaits_confirmation();
        if let Some(own) = row.legs().iter().find(is_connecting) {
            let (call, leg, tenure) = row.gateway_leg_id(own);
            let number = own.announcement_number(PromptKind::Whisper);
            return Some(match own.desired.is_whisper() {
                true => Kind::EndSpeech(EndAnnouncement {
                    call,
                    leg,
                    tenure,
                    number,
                    ..Default::default()
                }),
                false => Kind::PressDigits(PressDigits { call, leg, digits: "1".into(), tenure }),
            });
        }

        let call = row.id();
        let agent = self.tenant.cx.router[row.conversation()?.party.agent()?].name().to_string();
        let is_consulting = row.consultation().is_some();
        let parties = row.consultation().into_iter().flat_map(|it| it.parties());
        let names: Vec<_> = parties.map(|it| self.tenant.cx.party_name(it).to_string()).collect();
        let party = self.rng.choice(names).filter(|_| self.rng.bool()).unwrap_or_default();
        Some(match self.rng.u8(..16) {
            10.. => {
                let target = proto_target(match self.rng.bool() {
                    true => Target::Agent(format!("a{}", self.rng.u8(..6))),
                    false => Target::Number(format!("+49{}", self.rng.u8(3..10))),
                });
                Kind::ConsultCall(ConsultCall { call, agent, target })
            }
            0 => {
                let value = ["", "4711"][self.rng.usize(..2)].to_owned();
                let answers =
                    vec![ScriptAnswer { field: "order".into(), value, ..Default::default() }];
                let request =
                    SetDisposition { agent, call_id: call, answers, ..Default::default() };
                Kind::SetDisposition(request)
            }
            1..8 if is_consulting => {
                let (participant, control) =
                    (self.rng.i32(1..3), [1, 1, 1, 2, 2, 3][self.rng.usize(..6)]);
                Kind::ControlParticipant(ControlParticipant {
                    call,
                    agent,
                    participant,
                    control,
                    party,
                })
            }
            _ if is_consulting || row.waiting_agent().is_some() => {
                let controls = [
                    CallControl::Complete,
                    CallControl::TakeBack,
                    CallControl::Swap,
                    CallControl::Conference,
                ];
                let control = controls[self.rng.usize(..4)].into();
                Kind::ControlCall(ControlCall { call, agent, control })
            }
            _ => {
                let target = proto_target(Target::Queue(format!("q{}", self.rng.u8(..4))));
                Kind::ConsultCall(ConsultCall { call, agent, target })
            }
        })
    }
}

/// `ACD_SEED=7` begins with that seed, and prints the history of a failure.
#[test]
#[ignore = "`make nightly` runs it; a third of the other scenarios' seeds send the same commands"]
fn invariants_hold_during_warm_transfers_and_conferences() {
    let mut seen = BTreeSet::new();
    let first = std::env::var("ACD_SEED").ok().and_then(|seed| seed.parse().ok());
    for seed in first.unwrap_or(0)..NIGHTLY_SEEDS {
        eprintln!("seed {seed}");
        let mut scenario = RandomScenario::new(seed);
        (scenario.has_consultations, scenario.has_monitoring) = (true, seed % 4 == 0);
        for tenant in [&mut scenario.tenant, &mut scenario.replica] {
            tenant.set_cluster_version(LATEST_VERSION).expect("it is the latest");
        }
        for _ in 0..STEPS {
            let step = catch_unwind(AssertUnwindSafe(|| scenario.step()));
            assert!(
                step.is_ok(),
                "{}",
                first.map_or_else(String::new, |_| scenario.history.join("\n"))
            );
            for (_, call) in scenario.tenant.cx.calls.iter() {
                let is_warm = call.warm_transfer.is_some();
                seen.extend(match call.consultation_stage() {
                    None if is_warm => Some("waiting"),
                    Some(ConsultationStage::Conference) if is_warm => Some("conference"),
                    Some(ConsultationStage::BothHeld) => Some("both held"),
                    _ => None,
                });
                seen.extend(call.consultation().filter(|it| it.earlier.len() == 3).map(|_| "six"));
                let is_reused = |leg: &CallLeg| leg.connection.is_some() && leg.origin().is_some();
                seen.extend(call.legs().iter().any(is_reused).then_some("reused connection"));
            }
        }
    }
    // The scenarios must have reached these states, or the test proves little.
    assert_eq!(
        seen,
        BTreeSet::from(["both held", "conference", "reused connection", "six", "waiting"])
    );
}
