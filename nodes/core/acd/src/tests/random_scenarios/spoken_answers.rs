//! Runs the random scenarios with IVR steps that accept speech or collect slots, and with valid, invalid and stale
//! recognition reports.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};

use core_types::v1::command::Kind;
use core_types::v1::{
    EndAnnouncement, FlowStep, PressDigits, RecognitionResult, ReportSpeech, SlotChoice,
    SpeechIntent, flow_step,
};

use super::{RandomScenario, STEPS, small_limits};
use crate::{
    CommandEntry, Document, LATEST_VERSION, LegInstruction, StateMachineOutput, Tenant, ivr,
    voicemail,
};

const SEEDS: u64 = 24;

impl RandomScenario {
    /// Puts a question that accepts speech near the start of a flow.
    fn add_spoken_question(&mut self, steps: &mut Vec<FlowStep>) {
        let (queues, agents) = (["q0".to_owned()], ["a1".to_owned()]);
        let mut question = self.question(&queues, &agents);
        (question.speech, question.wait_seconds) = (self.rng.bool(), 30);
        question.secret &= self.rng.bool();
        question.keys.retain(|_| self.rng.bool());
        for name in ["a", "b", "yes"] {
            question.intents.push(SpeechIntent {
                name: name.to_owned(),
                phrases: (name != "yes").then(|| name.to_owned()).into_iter().collect(),
                action: self.action(&queues, &agents),
                confirm_prompt: self.text(&["", "", "p0"]),
                always_confirm: self.rng.u8(..4) == 0,
            });
        }
        if self.rng.bool() {
            (question.keep, question.slot_type) = ("k0".to_owned(), self.rng.i32(1..=6));
            (question.dates, question.keypad_prompt) = (self.rng.i32(0..3), self.text(&["", "p0"]));
            let choice = |value: &str| SlotChoice { value: value.into(), ..SlotChoice::default() };
            question.choices = ["a", "b"].map(choice).into();
        }
        question.always_confirm = self.rng.u8(..4) == 0;
        let step = FlowStep { kind: Some(flow_step::Kind::Ask(question)), ..FlowStep::default() };
        steps.insert(self.rng.usize(..=steps.len().min(1)), step);
    }

    fn entry_with_speech(&mut self) -> CommandEntry {
        let mut entry = self.entry();
        let documents = match &mut entry.command {
            Kind::Configure(configure) => &mut configure.documents,
            Kind::ChangeDocuments(change) => &mut change.upserts,
            Kind::AttachGateway(_) | Kind::LoseGateway(_) => return entry,
            _ => {
                let command = (self.rng.u8(..) < 90).then(|| self.speech_command()).flatten();
                return CommandEntry { command: command.unwrap_or(entry.command), ..entry };
            }
        };
        for document in documents.iter_mut().filter_map(|document| document.kind.as_mut()) {
            if let Document::Flow(flow) = document {
                self.add_spoken_question(&mut flow.steps);
                let action = self.action(&["q0".to_owned()], &["a1".to_owned()]);
                flow.agent_request = action.filter(|_| self.rng.bool());
            }
        }
        entry
    }

    fn speech_command(&mut self) -> Option<Kind> {
        let calls = self.tenant.cx.calls.iter().filter(|(_, call)| call.is_in_flow());
        let calls = calls.filter_map(|(_, call)| {
            Some((call.id(), call.caller_leg, call.speech()?.number, call.announcement.number))
        });
        let calls: Vec<_> = calls.collect();
        let (call, leg, number, announcement) = *self.rng.choice(&calls)?;
        let result = RecognitionResult {
            outcome: [1, 1, 1, 2, 2, 2, 3, 4, 4, 5, 0, 99][self.rng.usize(..12)],
            text: self.text(&["", "words", "\u{100000}\n"]),
            intent: self.text(&["a", "b", "yes", "no", "other"]),
            alternative: self.text(&["", "a", "b", "other", "03:00"]),
            digits: self.text(&["", "1", "10", "123", "1234567", "x"]),
            value: self.text(&["", "2099-03-02", "1970-01-01", "15:00", "49.90", "\u{100000}"]),
            command: [0, 0, 0, 0, 0, 0, 0, 1, 2, 9][self.rng.usize(..10)],
            times: Vec::from_iter(
                (0..self.rng.u8(..3)).map(|_| self.text(&["03:00", "15:00", "x"])),
            ),
        };
        Some(match self.rng.u8(..8) {
            0 => {
                let digits = self.text(&["1", "2", "9", "#", "*", "1203#", "4*5#1"]);
                Kind::PressDigits(PressDigits { call, leg, digits, tenure: 0 })
            }
            // A call that does not listen is usually reading a value back.
            choice if choice == 1 || (number == 0 && choice > 4) => {
                Kind::EndSpeech(EndAnnouncement {
                    call,
                    leg,
                    tenure: 0,
                    number: announcement,
                    ..Default::default()
                })
            }
            choice => Kind::ReportSpeech(ReportSpeech {
                call,
                leg,
                owner_epoch: 0,
                number: number.saturating_sub(u32::from(choice == 2)),
                result: (choice != 3).then_some(result),
            }),
        })
    }

    /// Runs the scenario, and adds the announcement parts that callers heard to `seen`.
    fn run_with_speech(&mut self, seen: &mut BTreeSet<String>) {
        self.tenant.set_cluster_version(LATEST_VERSION).expect("it is the latest");
        self.replica = self.tenant.clone();
        for step in 0..STEPS {
            if step % 50 == 49 {
                self.replica = Tenant::restore_with_limits(&self.tenant.save(), small_limits())
                    .expect("a fresh snapshot can be restored");
            }
            let entry = self.entry_with_speech();
            let (mut out, mut other) = <(StateMachineOutput, StateMachineOutput)>::default();
            let reply = self.tenant.apply(entry.clone(), &mut out);
            assert_eq!(reply, self.replica.apply(entry.clone(), &mut other));
            assert_eq!(out, other, "a restored replica produces the same output");
            assert_eq!(self.tenant.check(), Ok(()), "after {entry:?}");
            self.check_orders(&entry, reply.is_ok(), &out);
            self.check_speech_ends_with_its_step();
            for (_, order) in out.orders {
                if let Some(LegInstruction::Hear(hear)) = order.want {
                    seen.extend(hear.announcement.into_iter().flat_map(|it| it.parts));
                }
            }
        }
    }

    fn check_speech_ends_with_its_step(&self) {
        for (key, call) in self.tenant.cx.calls.iter().filter(|(_, call)| !call.is_ended()) {
            let (Some(speech), Some(execution)) = (call.speech(), &call.execution) else {
                continue;
            };
            assert!(
                ivr::is_at_question(&self.tenant.cx, key)
                    && !voicemail::is_in_voicemail(
                        &self.tenant.cx.parts.voicemail,
                        &self.tenant.cx.calls,
                        key
                    )
            );
            assert!(speech.number == 0 || execution.typed.is_empty(), "keys stop recognition");
        }
    }
}

#[test]
fn speech_recognition_keeps_the_invariants_under_random_commands() {
    let mut seen = BTreeSet::new();
    for seed in 0..SEEDS {
        let mut scenario = RandomScenario::new(seed);
        let run = catch_unwind(AssertUnwindSafe(|| scenario.run_with_speech(&mut seen)));
        assert!(run.is_ok(), "seed {seed} failed");
    }
    // The scenarios must have reached these prompts, or the test proves little.
    for part in [
        "did-you-mean",
        "=name:a",
        "=name:b",
        "not-understood",
        "use-keypad",
        "=date:",
        "=time:",
        "=money:",
        "=text:",
    ] {
        let is_seen = seen.iter().any(|heard| heard.starts_with(part));
        assert!(is_seen, "no caller heard {part}, only {seen:?}");
    }
}
