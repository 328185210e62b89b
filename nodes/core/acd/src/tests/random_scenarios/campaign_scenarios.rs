//! Random scenarios in which campaigns of every voice mode dial while everything else goes on.

use std::collections::BTreeSet;

use core_types::v1::command::Kind;
use core_types::v1::{
    Action, AnswerLeg, AttemptOutcome, CallVariable, Campaign, DecidePreview, DialPermit, FlowStep,
    OfferPermits, ReportMachineDetection, RetryAction, RetryRule, RevokePermits, SmsStep, action,
    flow_step,
};

use super::{RandomScenario, STEPS};
use crate::call_store::CallLeg;
use crate::{Command, Document, LATEST_VERSION, RecordKind};

const CAMPAIGNS: [&str; 3] = ["k0", "k1", "k2"];

impl RandomScenario {
    /// Replaces some of the usual commands with campaign commands, and configures campaigns.
    pub(super) fn add_campaigns(&mut self, mut command: Command) -> Command {
        let documents = match &mut command {
            Kind::Configure(configure) => &mut configure.documents,
            Kind::ChangeDocuments(change) => {
                change.removals.retain(|key| !CAMPAIGNS.contains(&key.name.as_str()));
                &mut change.upserts
            }
            Kind::AttachGateway(_) | Kind::LogInAgent(_) | Kind::MakeAgentReady(_) => {
                return command;
            }
            Kind::OfferCall(_) if self.rng.u8(..) < 200 => return self.permits(),
            _ if self.rng.u8(..) < 70 => return self.campaign_command().unwrap_or(command),
            _ => return command,
        };
        for document in documents.iter_mut() {
            if let Some(Document::Flow(flow)) = &mut document.kind {
                let opt_out = Action { kind: Some(action::Kind::DoNotCall(true)) };
                let sms = SmsStep { template: "t".into(), ..SmsStep::default() };
                let steps = [flow_step::Kind::Act(opt_out), flow_step::Kind::Sms(sms)];
                let kind = steps.into_iter().nth(self.rng.usize(..4));
                flow.steps
                    .splice(..0, kind.map(|it| FlowStep { kind: Some(it), ..Default::default() }));
            }
        }
        for name in CAMPAIGNS {
            if self.rng.u8(..) < 230 {
                let kind = Some(Document::Campaign(Box::new(self.campaign(name))));
                documents.push(core_types::v1::Document { kind, ..Default::default() });
            }
        }
        command
    }

    fn campaign(&mut self, name: &str) -> Campaign {
        let opt_out = RetryRule {
            disposition: "lost".into(),
            action: RetryAction::DoNotCall.into(),
            ..RetryRule::default()
        };
        Campaign {
            name: name.to_owned(),
            mode: [1, 2, 3, 3, 3, 4][self.rng.usize(..6)],
            queue: self.text(&["q0", "q1", "q2"]),
            flow: self.text(&["f0", "f1"]),
            caller_id: "+4930555000".into(),
            blending: self.rng.i32(1..=2),
            // This cap is higher than users can set, so that a few answers allow overdialling.
            abandon_percent_max: 70,
            machine_detection: [0, 1, 2, 3, 250][self.rng.usize(..5)],
            compliance: self.rng.i32(0..=1),
            opt_out_key: self.rng.u32(..3),
            machine_prompt: "p0".into(),
            preview_seconds: self.rng.u32(..3),
            retries: vec![opt_out],
            ..Campaign::default()
        }
    }

    fn contact_number(&mut self) -> String {
        format!("+4930{}", self.rng.u8(..))
    }

    fn permits(&mut self) -> Command {
        let permits = (0..self.rng.usize(1..4)).map(|_| DialPermit {
            attempt: self.rng.u64(100..1_000_000),
            campaign: self.text(&CAMPAIGNS),
            number: self.contact_number(),
            name: self.text(&["", "Ada"]),
            data: vec![CallVariable { name: "k0".into(), value: "1".into() }],
            agent: self.text(&["", "", "", "", "a1"]),
            offer_by_ms: self.clock + 5_000,
            dial_by_ms: self.clock + self.rng.u64(..90_000),
            agent_guaranteed: self.rng.u8(..) < 30,
            ..DialPermit::default()
        });
        let permits = permits.collect();
        let epoch = self.tenant.campaign_demand(self.clock).permit_epoch;
        Kind::OfferPermits(OfferPermits { epoch, permits, confirm: self.rng.bool() })
    }

    fn campaign_command(&mut self) -> Option<Command> {
        let calls = self.tenant.cx.calls.iter().map(|(_, call)| call);
        let call =
            self.rng.choice(calls.filter(|it| it.dialling().is_some()).collect::<Vec<_>>())?;
        let (id, contact_leg, number) = (call.id(), call.caller_leg, call.caller().to_string());
        let agent = call.assigned_agents().next().map(|key| self.tenant.cx.router[key].name());
        let ringing = call.legs().iter().find(|leg| leg.is_ringing()).map(CallLeg::number);
        Some(match (self.rng.u8(..20), ringing) {
            (0, _) => {
                let numbers = self.rng.bool().then_some(number).into_iter().collect();
                Kind::RevokePermits(RevokePermits { campaign: self.text(&["", "k0"]), numbers })
            }
            (_, Some(leg)) => Kind::AnswerLeg(AnswerLeg {
                call: id,
                leg,
                passport: vec![1],
                tenure: 0,
                connected_ms: 0,
            }),
            _ if call.legs().is_empty() => Kind::DecidePreview(DecidePreview {
                call: id,
                agent: agent?.to_string(),
                decision: self.rng.i32(0..3),
            }),
            _ => Kind::ReportMachineDetection(ReportMachineDetection {
                call: id,
                leg: contact_leg,
                owner_epoch: 0,
                result: self.rng.i32(0..5),
                silence_ms: contact_leg * 600,
            }),
        })
    }

    /// Counts the calls that campaigns have created, and notes the outcomes of their attempts.
    pub(super) fn count_attempts(&mut self, records: &[crate::Record]) {
        for record in records {
            if let Some(RecordKind::CampaignAttempt(attempt)) = &record.kind {
                let is_new = attempt.stage() == core_types::v1::AttemptStage::Accepted;
                self.calls_created += u64::from(is_new);
                self.attempt_outcomes.insert(attempt.outcome());
            }
        }
    }
}

/// Returns the outcomes that occurred.
fn run_seeds(seeds: std::ops::Range<u64>) -> BTreeSet<AttemptOutcome> {
    let mut outcomes = BTreeSet::new();
    for seed in seeds {
        eprintln!("seed {seed}");
        let mut scenario = RandomScenario::new(seed);
        (scenario.has_campaigns, scenario.has_monitoring) = (true, seed % 4 == 3);
        for tenant in [&mut scenario.tenant, &mut scenario.replica] {
            tenant.set_cluster_version(LATEST_VERSION).expect("it is the latest");
        }
        let run = std::panic::AssertUnwindSafe(|| (0..STEPS).for_each(|_| scenario.step()));
        if let Err(panic) = std::panic::catch_unwind(run) {
            let last = &scenario.history[scenario.history.len().saturating_sub(6)..];
            eprintln!("{}", last.join("\n"));
            std::panic::resume_unwind(panic);
        }
        outcomes.append(&mut scenario.attempt_outcomes);
    }
    outcomes
}

#[test]
fn invariants_hold_while_campaigns_dial() {
    use AttemptOutcome::{Abandoned, Answered, Cancelled, Machine, Skipped, Unknown};
    let outcomes = run_seeds(0..6);
    let expected = BTreeSet::from([Answered, Abandoned, Machine, Skipped, Unknown, Cancelled]);
    assert!(outcomes.is_superset(&expected), "the scenarios reached only {outcomes:?}");
}

#[test]
#[ignore = "`make nightly` runs it; the first seeds check the same invariants"]
fn invariants_hold_while_campaigns_dial_for_more_seeds() {
    assert!(run_seeds(6..40).contains(&AttemptOutcome::Answered));
}
