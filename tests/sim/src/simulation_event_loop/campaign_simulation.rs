//! Runs outbound campaigns: the leader's leasing loop, the export of records to the database model,
//! its rewinds, do-not-call requests, and the contacts' phones.

use fastrand::Rng;
use proto::v1::{
    AttemptOutcome, AttemptStage, CampaignDemand, DecidePreview, MachineDetectionResult,
    OfferPermits, PreviewDecision, RevokePermits, command::Kind, record,
};

use super::{SimulatedSystem, SimulationEvent};
use crate::{
    campaign_database_model::CampaignDatabase,
    injected_bugs::Mutant,
    invariant_checker::campaign_invariants::CarrierInvite,
    invariants::InvariantCheckResult,
    shard_connection::TENANT,
    simulated_users::{CallLegKey, SimulatedUserAction},
    simulation_scenario::{MILLI, Micros, SECOND, SimulationScenario},
};

/// The interval at which leaders lease permits and export records.
const TICK_US: Micros = 100 * MILLI;
/// The campaigns run for this long after the faults have ended.
const RUN_AFTER_HEAL_US: Micros = 10 * SECOND;

#[derive(Debug)]
pub(super) enum CampaignEvent {
    Tick,
    /// A worker runs the lease task that a leader sent at its time `now_ms`.
    Lease {
        now_ms: u64,
        demand: CampaignDemand,
    },
    /// A user adds a number to the do-not-call list.
    AddDoNotCall(String),
    /// The database fails over to a lagging standby, or is restored from a backup.
    Rewind,
    Submit(Box<Kind>),
    Contact(SimulatedUserAction),
    Detect(CallLegKey, MachineDetectionResult),
}

/// What the campaigns of a run did.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct CampaignCounts {
    /// Number of INVITEs that the carrier received.
    pub dialled: u64,
    /// Number of attempts in which a contact reached an agent.
    pub connected: u64,
    /// Number of attempts whose outcome a fault has hidden.
    pub unknown: u64,
    /// Number of permits that were released without being dialled.
    pub not_dialled: u64,
    /// Number of do-not-call entries.
    pub do_not_call: u64,
    /// Number of campaigns that a user has stopped.
    pub stops: u64,
    /// Number of times that the database has gone back in time.
    pub rewinds: u64,
}

#[derive(Debug)]
pub(super) struct SimulatedCampaigns {
    rng: Rng,
    database: CampaignDatabase,
    /// The shard's committed campaign records.
    records: Vec<record::Kind>,
    /// The nodes no longer hold the records before this index.
    first_held: usize,
    /// The database cannot be reached before this time.
    down_until_us: Micros,
    /// No records are exported before this time, although permits are leased.
    export_from_us: Micros,
    /// For each node, the time at which its lease task has returned or timed out.
    leasing_until_us: Vec<Micros>,
}

impl SimulatedCampaigns {
    pub(super) fn new(scenario: &SimulationScenario, mutant: Option<Mutant>) -> Self {
        Self {
            rng: Rng::with_seed(scenario.seed ^ 0x1ea5e),
            database: CampaignDatabase::new(&scenario.contacts, mutant),
            records: Vec::new(),
            first_held: 0,
            down_until_us: 0,
            export_from_us: 0,
            leasing_until_us: vec![0; scenario.nodes],
        }
    }

    pub(super) fn open_attempts(&self) -> Vec<u64> {
        self.database.open_attempts().collect()
    }

    fn one_in(&mut self, count: u32) -> bool {
        self.rng.u32(0..count) == 0
    }

    /// Returns the delay of a task or its result, which sometimes outlasts a permit.
    fn delay_us(&mut self) -> Micros {
        let limit_us = if self.one_in(150) { 7 * SECOND } else { 30 * MILLI };
        self.rng.u64(MILLI..limit_us)
    }

    /// Stores the waiting records. While `has_faults` is set, the database sometimes fails, and the
    /// export lags or loses records.
    fn export_records(&mut self, now_us: Micros, has_faults: bool) {
        if has_faults && self.one_in(500) {
            self.down_until_us = now_us + self.rng.u64(SECOND..5 * SECOND);
        }
        if has_faults && self.one_in(200) {
            self.export_from_us = now_us + self.rng.u64(SECOND..8 * SECOND);
        }
        if now_us < self.down_until_us.max(self.export_from_us) || self.is_exported() {
            return;
        }
        if has_faults && self.one_in(150) {
            self.first_held = self.records.len();
        }
        self.database.ingest(&self.records, self.first_held);
    }

    fn is_exported(&self) -> bool {
        self.database.export_cursor() == self.records.len()
    }
}

impl SimulatedSystem {
    pub(super) fn handle_campaign_event(&mut self, event: CampaignEvent) {
        match event {
            CampaignEvent::Tick => self.tick_campaigns(),
            CampaignEvent::Lease { now_ms, demand } => self.lease_permits(now_ms, &demand),
            CampaignEvent::AddDoNotCall(number) => self.add_do_not_call(number),
            CampaignEvent::Rewind => self.rewind_database(),
            CampaignEvent::Submit(kind) => self.submit_admin_command(*kind),
            CampaignEvent::Contact(action) => self.perform_action(action),
            CampaignEvent::Detect(leg, result) => {
                _ = self.leg_owner(leg).map(|gateway| gateway.report_detection(leg, result));
            }
        }
    }

    /// Checks an INVITE that has reached the carrier, and decides how the contact responds.
    pub(super) fn ring_contact(&mut self, number: &str, leg: CallLegKey) -> InvariantCheckResult {
        use MachineDetectionResult::{Beep, Machine, Person};
        self.statistics.campaigns.dialled += 1;
        let rng = &mut self.campaigns.rng;
        let (draw, ring_us) = (rng.u8(0..20), rng.u64(200 * MILLI..3 * SECOND));
        let talk_us = rng.u64(500 * MILLI..5 * SECOND);
        let answer = (0, CampaignEvent::Contact(SimulatedUserAction::Answer(leg)));
        let hang_up = CampaignEvent::Contact(SimulatedUserAction::HangUp(leg));
        let reject = |status| (0, CampaignEvent::Contact(SimulatedUserAction::Reject(leg, status)));
        let detect = |after_us, result| (after_us, CampaignEvent::Detect(leg, result));
        let events = match draw {
            0 | 1 => vec![reject(486)],
            2 => vec![reject(503)],
            // The carrier does not respond or reports a timeout, so the phone may have rung.
            3 => vec![reject([0, 408, 504][rng.usize(0..3)])],
            4 => Vec::new(),
            5..=7 => {
                vec![
                    answer,
                    detect(SECOND, Machine),
                    detect(2 * SECOND, Beep),
                    (4 * SECOND, hang_up),
                ]
            }
            _ => vec![answer, detect(800 * MILLI, Person), (talk_us, hang_up)],
        };
        for (after_us, event) in events {
            self.schedule_campaign_event(ring_us + after_us, event);
        }
        let invite = CarrierInvite { attempt: leg.0, is_rejected: draw <= 2 };
        self.checker.campaigns.check_invite(self.now_us, number, invite)
    }

    /// Returns true if no campaign runs any more and every attempt has an outcome.
    pub(super) fn campaigns_are_done(&self) -> bool {
        self.scenario.contacts.is_empty()
            || !self.campaigns_are_running()
                && self.campaigns.is_exported()
                && self.campaigns.database.open_attempts().count() == 0
    }

    pub(super) fn finish_campaigns(&mut self) -> InvariantCheckResult {
        let outcomes = self.campaigns.database.outcomes();
        let count = |outcome| outcomes.values().filter(|it| **it == outcome).count() as u64;
        self.statistics.campaigns.unknown = count(AttemptOutcome::Unknown);
        self.statistics.campaigns.not_dialled = count(AttemptOutcome::NotDialled);
        self.checker.campaigns.check_outcomes(outcomes, self.campaigns.database.is_suspended())
    }

    pub(super) fn schedule_campaign_event(&mut self, delay_us: Micros, event: CampaignEvent) {
        self.schedule(delay_us, SimulationEvent::Campaign(event));
    }

    const fn campaigns_are_running(&self) -> bool {
        self.now_us < self.scenario.heal_us + RUN_AFTER_HEAL_US
    }

    fn tick_campaigns(&mut self) {
        self.schedule_campaign_event(TICK_US, CampaignEvent::Tick);
        for record in self.checker.campaigns.take_records() {
            self.observe_record(&record);
            self.campaigns.records.push(record);
        }
        if self.now_us < self.scenario.heal_us {
            self.plan_rewinds();
        }
        self.campaigns.export_records(self.now_us, self.now_us < self.scenario.heal_us);
        // A deposed leader that has not noticed it yet leases permits too.
        for index in 0..self.nodes.len() {
            let node = &mut self.nodes[index];
            let is_idle = self.campaigns.leasing_until_us[index] <= self.now_us;
            if !(is_idle && node.is_running() && node.leads_tenant()) {
                continue;
            }
            let now_ms = node.local_us(self.now_us) / MILLI;
            let Some(tenant) = node.core.as_ref().and_then(|core| core.tenant(TENANT)) else {
                continue;
            };
            let demand = tenant.campaign_demand(now_ms);
            let delay_us = self.campaigns.delay_us();
            self.campaigns.leasing_until_us[index] = self.now_us + delay_us.min(2 * SECOND);
            self.schedule_campaign_event(delay_us, CampaignEvent::Lease { now_ms, demand });
        }
    }

    /// Sometimes backs up the database, stops a campaign or schedules a rewind.
    fn plan_rewinds(&mut self) {
        if self.campaigns.one_in(30) {
            self.campaigns.database.back_up();
        }
        let is_late = self.now_us > self.scenario.heal_us / 2;
        let stops = is_late && self.statistics.campaigns.stops == 0 && self.campaigns.one_in(200);
        if stops {
            self.stop_campaign();
        }
        // A rewind matters most just after a user's change.
        if self.campaigns.one_in(if stops { 2 } else { 300 }) {
            let delay_us = self.campaigns.rng.u64(0..SECOND);
            self.schedule_campaign_event(delay_us, CampaignEvent::Rewind);
        }
    }

    fn rewind_database(&mut self) {
        self.log(|| "-- the database goes back in time".to_owned());
        self.statistics.campaigns.rewinds += 1;
        self.campaigns.database.rewind();
        // The export may notice that its cursor has gone back only after the next lease.
        self.campaigns.export_from_us = self.now_us + self.campaigns.rng.u64(0..2 * SECOND);
    }

    /// Stores the campaign's state and then revokes its permits, in the same order as a node.
    fn stop_campaign(&mut self) {
        let Some(contact) = self.campaigns.rng.choice(&self.scenario.contacts) else { return };
        let campaign = contact.campaign.clone();
        self.log(|| format!("campaign {campaign} is stopped"));
        self.statistics.campaigns.stops += 1;
        self.campaigns.database.stop_campaign(campaign.clone());
        let revoke = RevokePermits { campaign, numbers: Vec::new() };
        self.submit_admin_command(Kind::RevokePermits(revoke));
    }

    /// Counts the connected attempts, and lets some agents decide about a preview.
    fn observe_record(&mut self, record: &record::Kind) {
        let record::Kind::CampaignAttempt(attempt) = record else { return };
        self.log(|| {
            let (id, stage, outcome) = (attempt.attempt, attempt.stage(), attempt.outcome());
            format!(
                "attempt {id:x} for {}: {stage:?} {outcome:?} {}",
                attempt.number, attempt.reason
            )
        });
        self.statistics.campaigns.connected += u64::from(attempt.connected_ms > 0);
        let has_agent = attempt.stage() == AttemptStage::Accepted && !attempt.agent.is_empty();
        if has_agent && self.campaigns.one_in(2) {
            let skips = self.campaigns.one_in(4);
            let decision = if skips { PreviewDecision::Skip } else { PreviewDecision::Dial }.into();
            let decide =
                DecidePreview { call: attempt.attempt, agent: attempt.agent.clone(), decision };
            self.submit_admin_command(Kind::DecidePreview(decide));
        }
    }

    fn lease_permits(&mut self, now_ms: u64, demand: &CampaignDemand) {
        if self.now_us < self.campaigns.down_until_us {
            return;
        }
        let is_running = self.campaigns_are_running();
        let database = &mut self.campaigns.database;
        let wanted = demand.campaigns.iter().filter(|_| is_running);
        let permits: Vec<_> = wanted.flat_map(|wanted| database.lease(now_ms, wanted)).collect();
        let confirm = database.needs_watermark(now_ms);
        if permits.is_empty() && !confirm {
            return;
        }
        // Do-not-call entries matter most while a permit for the number is on its way or is held.
        for permit in &permits {
            if self.campaigns.one_in(6) {
                let limit_us = if self.campaigns.rng.bool() { 20 * MILLI } else { 2 * SECOND };
                let delay_us = self.campaigns.rng.u64(0..limit_us);
                let add = CampaignEvent::AddDoNotCall(permit.number.clone());
                self.schedule_campaign_event(delay_us, add);
            }
        }
        // The result is sometimes lost, and sometimes offered twice under different command IDs.
        let copies = match self.campaigns.rng.u8(0..20) {
            0 => 0,
            1 | 2 => 2,
            _ => 1,
        };
        let offer = OfferPermits { epoch: demand.permit_epoch, permits, confirm };
        for copy in 0..copies {
            let delay_us = self.campaigns.delay_us() + copy * self.campaigns.rng.u64(0..6 * SECOND);
            let submit = CampaignEvent::Submit(Box::new(Kind::OfferPermits(offer.clone())));
            self.schedule_campaign_event(delay_us, submit);
        }
    }

    /// Stores the entry and then revokes the number's permits, in the same order as a node.
    fn add_do_not_call(&mut self, number: String) {
        if self.now_us < self.campaigns.down_until_us {
            return;
        }
        self.log(|| format!("{number} is added to the do-not-call list"));
        self.statistics.campaigns.do_not_call += 1;
        self.campaigns.database.add_do_not_call(number.clone());
        let revoke = RevokePermits { campaign: String::new(), numbers: vec![number] };
        self.submit_admin_command(Kind::RevokePermits(revoke));
    }
}
