//! Simulates the database, gateways, contacts and agents of campaigns that share one queue.
//!
//! A contact who answers does so after 5 to 20 seconds, and other calls ring for 25 seconds. Talk
//! times are log-normal, with a standard deviation of 80% of their mean. Wrap-up takes 20 seconds.

use std::collections::{BTreeMap, BTreeSet};

use core_types::v1::{
    AdvanceClock, AnswerLeg, AttachGateway, AttemptOutcome, AttemptStage, Campaign, ClearCall,
    DialPermit, EndAnnouncement, EndLeg, HearAudio, LoseGateway, MachineDetectionResult,
    MakeAgentNotReady, MakeAgentReady, OfferCall, OfferPermits, ReportMachineDetection,
    RevokePermits, SetClusterVersion, StartLeadership,
};
use router::AgentState;

use crate::tests::timeline_checker::TimelineChecker;
use crate::*;

/// 04:00 UTC, so that eight hours fit into one day.
const START: Timestamp = 20_000 * 86_400_000 + 4 * 3_600_000;
/// How often the leader reads the demand. A real leader does so more often.
const POLL_MS: u64 = 500;
/// How long an agent's phone takes to answer by itself.
const AUTO_ANSWER_MS: u64 = 150;

pub(super) struct SimulatedCentre {
    pub(super) answer_percent: u32,
    /// The mean talk time.
    pub(super) talk_ms: f64,
    pub(super) agents_answer: bool,
    pub(super) abandon_prompts: usize,
    /// The number of contacts that each campaign has connected to an agent.
    pub(super) reached: BTreeMap<String, usize>,
    /// The number of calls that were cancelled before they had rung for 15 seconds.
    pub(super) cancelled_early: usize,
    /// The campaigns that got a permit when they last asked for one.
    active: BTreeSet<String>,
    conversations: usize,
    tenant: Tenant,
    rng: fastrand::Rng,
    now: Timestamp,
    agents: usize,
    cap_percent: usize,
    /// Gateway reports by their time and a sequence number.
    reports: BTreeMap<(Timestamp, u64), Command>,
    sequence: u64,
    /// The only leg on which each contact has been dialled.
    dialled: BTreeMap<CallId, u32>,
    /// When each person answered, or was recognised by machine detection.
    answered_at: BTreeMap<CallId, Timestamp>,
    /// The legs whose answer has been decided.
    ringing: BTreeSet<(CallId, u32)>,
    /// The accepted attempts that have not ended.
    in_progress: BTreeSet<CallId>,
    ended: BTreeSet<CallId>,
    outcomes: BTreeMap<AttemptOutcome, usize>,
    last_offer: OfferPermits,
    /// It is set if faults are injected, and all invariants are then checked after each command.
    checker: Option<TimelineChecker>,
}

impl SimulatedCentre {
    pub(super) fn new(settings: Campaign, agents: usize, seed: u64) -> Self {
        Self::with_campaigns(&[settings], agents, seed)
    }

    /// The campaigns are named `c0`, `c1` and so on, and must have the same abandonment cap.
    pub(super) fn with_campaigns(campaigns: &[Campaign], agents: usize, seed: u64) -> Self {
        let mut centre = SimulatedCentre {
            answer_percent: 30,
            talk_ms: 100_000.0,
            agents_answer: true,
            abandon_prompts: 0,
            reached: BTreeMap::new(),
            cancelled_early: 0,
            active: BTreeSet::new(),
            conversations: 0,
            tenant: Tenant::new(),
            rng: fastrand::Rng::with_seed(seed),
            now: START,
            agents,
            cap_percent: campaigns[0].with_defaults().abandon_percent_max as usize,
            reports: BTreeMap::new(),
            sequence: 0,
            dialled: BTreeMap::new(),
            answered_at: BTreeMap::new(),
            ringing: BTreeSet::new(),
            in_progress: BTreeSet::new(),
            ended: BTreeSet::new(),
            outcomes: BTreeMap::new(),
            last_offer: OfferPermits::default(),
            checker: None,
        };
        let queue = Queue { name: "q".into(), wrap_up_seconds: 20, ..Queue::default() };
        let number = Number { name: "5000".into(), queue: "q".into(), ..Number::default() };
        let mut documents = vec![Document::Queue(Box::new(queue)), Document::Number(number)];
        documents.extend(campaigns.iter().enumerate().map(|(index, settings)| {
            let (name, queue) = (format!("c{index}"), "q".to_owned());
            Document::Campaign(Box::new(Campaign { name, queue, ..settings.clone() }))
        }));
        documents.extend((0..agents).map(|index| {
            Document::Agent(Agent {
                name: format!("a{index}"),
                contact: format!("sip:a{index}"),
                queues: vec![Membership { queue: "q".into(), ..Membership::default() }],
                start: StartState::Ready.into(),
                ..Agent::default()
            })
        }));
        centre.apply(Command::SetRules(SetClusterVersion { version: LATEST_VERSION }));
        centre.apply(configuration(1, documents));
        centre.attach("g1");
        centre
    }

    pub(super) fn run(&mut self, duration_ms: u64) {
        for _ in 0..duration_ms / POLL_MS {
            self.offer_permits();
            self.advance(POLL_MS);
        }
    }

    pub(super) fn run_with_faults(&mut self, duration_ms: u64) {
        self.checker = Some(TimelineChecker::default());
        for _ in 0..duration_ms / 2_000 {
            self.run(2_000);
            self.inject_fault();
        }
    }

    /// Lets all calls end, and checks that every accepted attempt has reported its outcome.
    pub(super) fn finish(&mut self) {
        self.attach("g1");
        self.advance(30 * 60_000);
        assert_eq!(self.in_progress, BTreeSet::new());
    }

    pub(super) fn count(&self, outcome: AttemptOutcome) -> usize {
        self.outcomes.get(&outcome).copied().unwrap_or(0)
    }

    /// Returns the share of the time that agents have spent talking or in wrap-up.
    pub(super) fn occupancy_percent(&self) -> f64 {
        use AgentState::{Handling, WrapUp};
        let times =
            self.tenant.cx.router.agents().iter().map(|(_, agent)| agent.state_times(self.now));
        let busy_ms: u64 = times.map(|ms| ms[Handling as usize] + ms[WrapUp as usize]).sum();
        100.0 * busy_ms as f64 / (self.now - START) as f64 / self.agents as f64
    }

    /// Returns the share of the answered calls that were abandoned.
    pub(super) fn abandoned_percent(&self) -> f64 {
        100.0 * self.abandon_prompts as f64 / (self.abandon_prompts + self.conversations) as f64
    }

    pub(super) fn dial_count(&self) -> usize {
        self.dialled.len()
    }

    /// Sends all agents on a break, which begins after their current calls.
    pub(super) fn pause_agents(&mut self) {
        for index in 0..self.agents {
            let (agent, reason) = (format!("a{index}"), "break".to_owned());
            self.apply(Command::MakeAgentNotReady(MakeAgentNotReady { agent, reason }));
        }
    }

    pub(super) fn offer_inbound_call(&mut self, gateway: &str) {
        let (call, gateway, number) = (self.next_sequence(), gateway.into(), "5000".into());
        let offer = OfferCall { call, gateway, incarnation: 1, number, ..Default::default() };
        self.apply(Command::OfferCall(offer));
    }

    fn offer_permits(&mut self) {
        let demand = self.tenant.shared_campaign_demand(self.now, &self.active);
        let wanted = demand.campaigns.iter().filter(|it| it.permits > 0);
        self.active.extend(wanted.clone().map(|it| it.campaign.clone()));
        let permits: Vec<DialPermit> = wanted
            .flat_map(|it| (0..it.permits).map(|_| it.campaign.clone()))
            .map(|campaign| {
                let id = self.next_sequence();
                DialPermit {
                    attempt: id,
                    campaign,
                    number: format!("+4930{id}"),
                    offer_by_ms: self.now + 5_000,
                    dial_by_ms: self.now + 60_000,
                    ..DialPermit::default()
                }
            })
            .collect();
        if !permits.is_empty() {
            self.last_offer = OfferPermits { epoch: demand.permit_epoch, permits, confirm: false };
            self.apply(Command::OfferPermits(self.last_offer.clone()));
        }
    }

    fn inject_fault(&mut self) {
        let gateway = ["g1", "g2"][self.rng.usize(..2)];
        let agent = format!("a{}", self.rng.usize(..self.agents));
        let call = self.rng.choice(&self.in_progress).copied().unwrap_or(0);
        match self.rng.u32(..60) {
            0 => {
                let (gateway, incarnation) = (gateway.to_owned(), 1);
                self.apply(Command::LoseGateway(LoseGateway {
                    gateway,
                    incarnation,
                    are_all_cut_off: false,
                }));
            }
            1..=8 => self.attach(gateway),
            9 => {
                let reason = "break".to_owned();
                self.apply(Command::MakeAgentNotReady(MakeAgentNotReady { agent, reason }));
            }
            10..=24 => self.apply(Command::MakeAgentReady(MakeAgentReady { agent })),
            25..=30 => self.apply(Command::OfferPermits(self.last_offer.clone())),
            31 | 32 => {
                let numbers = self.rng.bool().then(|| format!("+4930{call}")).into_iter().collect();
                self.apply(Command::RevokePermits(RevokePermits {
                    campaign: "c0".into(),
                    numbers,
                }));
            }
            33 => self.apply(Command::ClearCall(ClearCall { call, by: String::new() })),
            34..=39 => {
                let end = end_leg(call, self.rng.u32(2..=3), EndCause::Failed);
                self.apply(end);
            }
            40 => {
                self.now += 3_000;
                self.apply(Command::TakeLead(StartLeadership {}));
            }
            41 | 42 => self.offer_inbound_call(gateway),
            43..=48 => {
                let restored = Tenant::restore(&self.tenant.save()).expect("the snapshot restores");
                assert_eq!(restored.hash(), self.tenant.hash());
                assert_eq!(
                    restored.campaign_demand(self.now),
                    self.tenant.campaign_demand(self.now)
                );
                self.tenant = restored;
            }
            _ => {}
        }
    }

    fn attach(&mut self, name: &str) {
        let (gateway, sip) = (name.to_owned(), format!("{name}:5060"));
        self.apply(Command::AttachGateway(AttachGateway { gateway, incarnation: 1, sip }));
    }

    /// Delivers the gateway reports and fires the timers of the next `ms`.
    fn advance(&mut self, ms: u64) {
        let end = self.now + ms;
        loop {
            let report = self.reports.first_key_value().map(|((at, _), _)| *at);
            let next = report.into_iter().chain(self.tenant.next_deadline()).min();
            let Some(at) = next.filter(|at| *at <= end) else { break };
            self.now = self.now.max(at);
            let due = self.reports.first_entry().filter(|entry| entry.key().0 == at);
            let command = due.map_or(Command::AdvanceClock(AdvanceClock {}), |it| it.remove());
            self.apply(command);
        }
        self.now = end;
    }

    fn apply(&mut self, command: Command) {
        let number = self.next_sequence();
        let id = CommandId { sender: 1, number };
        let entry =
            CommandEntry { at: self.now, id, acknowledged_below: number, trace: None, command };
        let mut out = StateMachineOutput::default();
        // A report about a leg that has ended is rejected, as it would be from a real gateway.
        let _ = self.tenant.apply(entry, &mut out);
        if let Some(checker) = &mut self.checker {
            self.tenant.check().expect("the tenant's invariants hold");
            checker.check(&self.tenant, &out.records);
        }
        for record in out.records {
            let Some(RecordKind::CampaignAttempt(attempt)) = record.kind else { continue };
            assert!(!self.ended.contains(&attempt.attempt), "an attempt ends only once");
            if attempt.stage() == AttemptStage::Ended {
                self.in_progress.remove(&attempt.attempt);
                self.ended.insert(attempt.attempt);
                *self.outcomes.entry(attempt.outcome()).or_default() += 1;
                let is_early = attempt.ended_ms < attempt.dialled_ms + 15_000;
                let is_cancelled = attempt.outcome() == AttemptOutcome::Cancelled;
                self.cancelled_early += usize::from(is_cancelled && is_early);
                if attempt.outcome() == AttemptOutcome::Answered {
                    *self.reached.entry(attempt.campaign).or_default() += 1;
                }
            } else {
                self.in_progress.insert(attempt.attempt);
            }
        }
        out.orders.into_iter().for_each(|(_, order)| self.carry_out(&order));
        // Faults can abandon a call whose agent was connected first, which pacing cannot prevent.
        if self.checker.is_none() {
            let (abandoned, answered) = (self.abandon_prompts, self.conversations);
            let is_within_cap = 100 * abandoned <= self.cap_percent * (answered + abandoned);
            assert!(is_within_cap, "{abandoned} calls were abandoned and {answered} connected");
        }
    }

    fn carry_out(&mut self, order: &Order) {
        let (call, leg) = (order.call, order.leg);
        let answer = Command::AnswerLeg(AnswerLeg {
            call,
            leg,
            passport: vec![1],
            tenure: 0,
            connected_ms: 0,
        });
        match &order.want {
            Some(LegInstruction::Dial(dial)) if self.ringing.insert((call, leg)) => {
                assert!(dial.campaign.is_some_and(|campaign| self.now < campaign.dial_by_ms));
                assert_eq!(self.dialled.insert(call, leg), None, "a contact is dialled only once");
                if self.rng.u32(..100) < self.answer_percent {
                    let delay_ms = self.rng.u64(5_000..20_000);
                    self.answered_at.insert(call, self.now + delay_ms);
                    self.report(delay_ms, answer);
                }
            }
            Some(LegInstruction::Ring(_))
                if self.agents_answer && self.ringing.insert((call, leg)) =>
            {
                self.report(AUTO_ANSWER_MS, answer);
            }
            Some(LegInstruction::Hear(hear)) => self.play(call, leg, hear),
            Some(LegInstruction::Gone(_)) => self.report(10, end_leg(call, leg, EndCause::Ordered)),
            _ => {}
        }
    }

    fn play(&mut self, call: CallId, leg: u32, hear: &HearAudio) {
        use MachineDetectionResult::{Beep, Machine, Person};
        if hear.detect_machine {
            let is_machine = self.rng.u32(..4) == 0;
            self.answered_at.insert(call, self.now + 2_000);
            let results: &[_] = if is_machine { &[Machine, Beep] } else { &[Person] };
            for (delay_ms, result) in [2_000, 9_000].into_iter().zip(results) {
                let result = (*result).into();
                let report =
                    ReportMachineDetection { call, leg, owner_epoch: 0, result, silence_ms: 0 };
                self.report(delay_ms, Command::ReportMachineDetection(report));
            }
        }
        if let Some(announcement) = &hear.announcement {
            if announcement.parts == ["all-busy"] {
                self.abandon_prompts += 1;
                let waited_ms = self.answered_at.get(&call).map(|at| self.now - at);
                assert!(self.checker.is_some() || waited_ms.is_some_and(|ms| ms < 2_000));
            }
            let end = EndAnnouncement {
                call,
                leg,
                tenure: 0,
                number: announcement.number,
                ..Default::default()
            };
            self.report(3_000, Command::EndSpeech(end));
        }
        let is_customer = leg == self.dialled.get(&call).copied().unwrap_or(1);
        if is_customer && !hear.legs.is_empty() {
            self.conversations += usize::from(self.dialled.contains_key(&call));
            let talk_ms = self.random_talk_ms();
            self.report(talk_ms, end_leg(call, leg, EndCause::Hangup));
        }
    }

    /// Draws a log-normal talk time with the Box-Muller transform.
    fn random_talk_ms(&mut self) -> u64 {
        let variance = (1.0_f64 + 0.8 * 0.8).ln();
        let radius = (-2.0 * (1.0 - self.rng.f64()).ln()).sqrt();
        let normal = radius * (std::f64::consts::TAU * self.rng.f64()).cos();
        (self.talk_ms * (variance.sqrt() * normal - variance / 2.0).exp()) as u64
    }

    fn report(&mut self, delay_ms: u64, command: Command) {
        let sequence = self.next_sequence();
        self.reports.insert((self.now + delay_ms, sequence), command);
    }

    fn next_sequence(&mut self) -> u64 {
        self.sequence += 1;
        self.sequence
    }
}

fn end_leg(call: CallId, leg: u32, cause: EndCause) -> Command {
    Command::EndLeg(EndLeg { call, leg, cause: cause.into(), ..EndLeg::default() })
}
