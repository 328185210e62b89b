//! Runs the random scenarios with recording policies, recording actions and recording controls.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use core_types::v1::command::Kind;
use core_types::v1::{
    ControlRecording, FlowStep, PressDigits, Question, RecordingDefaults, ReferLeg,
    ReportRecordingCode, flow_step,
};
use fastrand::Rng;

use super::{RandomScenario, STEPS, small_limits};
use crate::call_store::CallState;
use crate::tests::proto_target;
use crate::tests::recording_checker::RecordingChecker;
use crate::{Action, CommandEntry, Document, LATEST_VERSION, StateMachineOutput, Target, Tenant};

const SEEDS: u64 = 60;

fn policy(rng: &mut Rng) -> String {
    let policies =
        ["", "", "", "", "", "always", "always", "mandatory", "50%", "on-demand", "never"];
    policies[rng.usize(..policies.len())].to_owned()
}

fn add_recording_settings(document: &mut Document, rng: &mut Rng) {
    match document {
        Document::Queue(queue) => queue.recording = policy(rng),
        Document::Number(number) => number.recording = policy(rng),
        Document::Agent(agent) => agent.recording = policy(rng),
        Document::Centre(centre) => {
            let [inbound, outbound, internal] = [(); 3].map(|()| policy(rng));
            centre.recording = Some(RecordingDefaults { inbound, outbound, internal });
            centre.recording_auto_resume_seconds = [0, 2, 20][rng.usize(..3)];
            centre.recording_dtmf_masking = rng.bool();
            centre.recording_after_external_transfer = rng.bool();
            centre.recording_announcement = ["", "notice"][rng.usize(..2)].to_owned();
        }
        Document::Flow(flow) => {
            let step = |kind| FlowStep { kind: Some(kind), ..FlowStep::default() };
            let action = |action| step(flow_step::Kind::Act(Action::Recording(action).into()));
            let secret = Question {
                keep: "pin".into(),
                digits_min: 1,
                digits_max: 2,
                tries: 1,
                secret: true,
                ..Question::default()
            };
            for step in [step(flow_step::Kind::Ask(secret)), action(rng.i32(1..=3)), action(1)] {
                if rng.bool() {
                    flow.steps.insert(rng.usize(..=flow.steps.len().min(1)), step);
                }
            }
        }
        _ => {}
    }
}

impl RandomScenario {
    /// Returns the next random entry, with recording settings in its documents. Some entries are
    /// replaced by a command that concerns the recording of a conversation.
    fn entry_with_recording(&mut self) -> CommandEntry {
        let mut entry = self.entry();
        let documents = match &mut entry.command {
            Kind::Configure(configure) => &mut configure.documents,
            Kind::ChangeDocuments(change) => &mut change.upserts,
            Kind::AttachGateway(_) | Kind::LoseGateway(_) => return entry,
            _ => {
                let command = (self.rng.u8(..) < 24).then(|| self.recording_command()).flatten();
                return CommandEntry { command: command.unwrap_or(entry.command), ..entry };
            }
        };
        for document in documents.iter_mut().filter_map(|document| document.kind.as_mut()) {
            add_recording_settings(document, &mut self.rng);
        }
        entry
    }

    fn recording_command(&mut self) -> Option<Kind> {
        let conversations = self.tenant.cx.calls.iter().filter_map(|(_, call)| match &call.state {
            CallState::Talking(conversation) => Some((call.id(), conversation.leg)),
            _ => None,
        });
        let conversations: Vec<_> = conversations.collect();
        let (call, leg) = *self.rng.choice(&conversations)?;
        let (with_call, with_leg) = *self.rng.choice(&conversations)?;
        Some(match self.rng.u8(..6) {
            0 => {
                let digits = format!("*3{}{}", self.rng.u8(..5), self.text(&["#", "#", ""]));
                Kind::PressDigits(PressDigits { call, leg, digits, tenure: 0 })
            }
            1 => Kind::ReferLeg(ReferLeg {
                call,
                leg,
                target: proto_target(Target::Number("+4930".into())),
                with_call,
                with_leg: if self.rng.bool() { with_leg } else { 1 },
                ..ReferLeg::default()
            }),
            2 | 3 => Kind::ReportRecordingCode(ReportRecordingCode {
                call,
                leg: if self.rng.u8(..8) == 0 { with_leg } else { leg },
                tenure: self.rng.u32(..3),
                control: self.rng.i32(0..=4),
                number: self.rng.u32(..),
                delay_ms: [0, 5, 4_000, u64::MAX][self.rng.usize(..4)],
                has_resumed: self.rng.bool(),
            }),
            _ => Kind::ControlRecording(ControlRecording {
                call,
                agent: self.text(&["", "", "", "a1"]),
                control: self.rng.i32(0..=4),
                by: self.text(&["", "kim"]),
            }),
        })
    }

    fn run_with_recording(&mut self, checker: &mut RecordingChecker) {
        self.tenant.set_cluster_version(LATEST_VERSION).expect("it is the latest");
        self.replica = self.tenant.clone();
        for step in 0..STEPS {
            if step % 100 == 99 {
                assert_eq!(self.tenant.check(), Ok(()));
                self.replica = Tenant::restore_with_limits(&self.tenant.save(), small_limits())
                    .expect("a fresh snapshot can be restored");
            }
            let entry = self.entry_with_recording();
            let (mut out, mut other) = <(StateMachineOutput, StateMachineOutput)>::default();
            let reply = self.tenant.apply(entry.clone(), &mut out);
            assert_eq!(reply, self.replica.apply(entry.clone(), &mut other));
            assert_eq!(out, other, "a restored replica produces the same output");
            self.check_orders(&entry, reply.is_ok(), &out);
            checker.check(&self.tenant, &out);
        }
    }
}

#[test]
fn recordings_follow_their_calls_under_random_commands() {
    let mut seen = BTreeSet::new();
    for seed in 0..SEEDS {
        let (mut scenario, mut checker) = (RandomScenario::new(seed), RecordingChecker::default());
        let run = catch_unwind(AssertUnwindSafe(|| scenario.run_with_recording(&mut checker)));
        assert!(run.is_ok(), "seed {seed} failed");
        seen.append(&mut checker.seen);
    }
    // The scenarios must have produced these recordings, or the test proves little.
    let expected = [
        "trigger queue",
        "trigger number",
        "trigger agent",
        "trigger flow",
        "hold",
        "manual",
        "secret",
        "stopped",
    ];
    let missing: Vec<_> = expected.into_iter().filter(|it| !seen.contains(*it)).collect();
    assert!(missing.is_empty(), "no recording had {missing:?}, only {seen:?}");
}
