//! [`CampaignStore`] owns a tenant's campaigns, the IDs of recent permits and recent opt-outs, and
//! indexes the attempts in progress. This file also has their snapshot format.

use std::collections::{BTreeMap, BTreeSet, VecDeque};

use core_types::v1::{Campaign, CampaignAttemptRecord, CampaignMode, RevokePermits};

use super::abandonment_budget::{AbandonmentBudget, SavedBudget};
use super::opt_outs::{OptOuts, SavedOptOuts};
use super::predictive_pacing::{CallHistory, SavedCallHistory};
use super::recent_dial_orders::{RecentDialOrders, SavedDialOrders};
use crate::call_store::{Call, CallStore, DialStage};
use crate::invariants::ensure;
use crate::snapshot_encoding::{Result, SnapshotValue};
use crate::{CallId, Name, Timestamp};

/// The maximum number of unexpired permit IDs. Further permits are ignored.
const PERMITS_REMEMBERED_MAX: usize = 20_000;

#[derive(Clone, Debug, Default)]
pub(crate) struct CampaignStore {
    /// Permits that were leased in an earlier epoch are refused.
    pub(super) permit_epoch: u64,
    campaigns: BTreeMap<Name, CampaignState>,
    /// The `offer_by_ms` of each permit that has been accepted or refused.
    seen_permits: BTreeMap<CallId, Timestamp>,
    /// The attempt in progress for each phone number. It is not saved.
    by_number: BTreeMap<Name, CallId>,
    pub(super) opt_outs: OptOuts,
    pub(super) dial_orders: RecentDialOrders,
    /// The last records of the calls whose CANCEL has not been confirmed yet.
    pub(super) cancelled_calls: Vec<CampaignAttemptRecord>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct CampaignState {
    /// The campaign's document with its defaults filled in.
    pub(super) settings: Campaign,
    /// True if the document was deleted. The campaign is kept until its last call ends.
    pub(super) removed: bool,
    pub(super) budget: AbandonmentBudget,
    pub(super) history: CallHistory,
    /// The times at which the latest permits were accepted, oldest first.
    accepted_at: VecDeque<Timestamp>,
    /// No permit is accepted before this time, because a gateway had no capacity.
    pub(super) backoff_until: Timestamp,
    /// The attempt reason `trunk-limit` or `no-route` if no trunk took the latest call, or else empty.
    pub(super) trunk_refusal: String,
    /// True if an agent's phone has failed to answer, until another phone succeeds.
    pub(super) has_phone_failure: bool,
    attempts: AttemptIndex,
}

/// The attempts of one campaign that are in progress.
#[derive(Clone, Debug, Default, PartialEq)]
struct AttemptIndex {
    /// Each attempt's phase, and the time at which its contact answered, or else 0.
    phases: BTreeMap<CallId, (AttemptPhase, Timestamp)>,
    /// The attempts of each phase, in the order in which their contacts answered.
    by_phase: [BTreeSet<(Timestamp, CallId)>; AttemptPhase::Connected as usize + 1],
}

impl AttemptIndex {
    /// Returns false if the call was not in the index.
    fn remove(&mut self, id: CallId) -> bool {
        let Some((phase, answered_at)) = self.phases.remove(&id) else { return false };
        self.by_phase[phase as usize].remove(&(answered_at, id))
    }

    fn insert(&mut self, call: &Call) {
        let phase = AttemptPhase::of(call);
        let answered_at = call.campaign.as_ref().map_or(0, |attempt| attempt.answered_at);
        self.phases.insert(call.id(), (phase, answered_at));
        self.by_phase[phase as usize].insert((answered_at, call.id()));
    }
}

/// What an attempt means for pacing.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum AttemptPhase {
    Preview,
    ConnectingAgent,
    /// The call rings or is in machine detection, and has its agent or needs none.
    RingingSafely,
    RingingWithoutAgent,
    DetectingWithoutAgent,
    /// A person has answered, and no agent is free.
    AwaitingAgent,
    /// A person has answered, and an agent's phone is about to answer too.
    AwaitingPhone,
    /// The call has reached an agent, an IVR flow or a recorded message.
    Connected,
}

impl AttemptPhase {
    fn of(call: &Call) -> Self {
        let Some(dialling) = call.dialling() else { return Self::Connected };
        let is_safe = dialling.agent.is_some()
            || call.campaign.as_ref().is_some_and(|attempt| !attempt.mode.uses_agents());
        match dialling.stage {
            DialStage::Preview => Self::Preview,
            DialStage::ConnectingAgent => Self::ConnectingAgent,
            DialStage::Ringing | DialStage::Detecting if is_safe => Self::RingingSafely,
            DialStage::Ringing => Self::RingingWithoutAgent,
            DialStage::Detecting => Self::DetectingWithoutAgent,
            DialStage::AwaitingAgent if is_safe => Self::AwaitingPhone,
            DialStage::AwaitingAgent => Self::AwaitingAgent,
            DialStage::AwaitingBeep => Self::Connected,
        }
    }
}

impl CampaignState {
    /// Returns true if the campaign is configured and places calls.
    pub(super) fn dials(&self) -> bool {
        !self.removed && self.settings.mode() != CampaignMode::Sms
    }

    pub(super) fn ring_ms(&self) -> u64 {
        u64::from(self.settings.ring_seconds) * 1000
    }

    pub(super) fn call_count(&self) -> usize {
        self.attempts.phases.len()
    }

    pub(super) fn count(&self, phase: AttemptPhase) -> usize {
        self.attempts.by_phase[phase as usize].len()
    }

    pub(super) fn calls_in(&self, phase: AttemptPhase) -> impl Iterator<Item = CallId> {
        self.attempts.by_phase[phase as usize].iter().map(|(_, id)| *id)
    }

    /// Returns the number of answered calls that need an agent and have none.
    pub(super) fn answered_without_agent(&self) -> usize {
        self.count(AttemptPhase::DetectingWithoutAgent) + self.count(AttemptPhase::AwaitingAgent)
    }

    /// Returns the cap on the abandonment rate that pacing keeps. With `compliance`, the people whom
    /// answering machine detection is expected to mistake for machines use up part of it.
    pub(super) fn cap_percent(&self) -> u32 {
        let settings = &self.settings;
        let counts_mistakes = settings.is_regulated() && settings.detects_machines();
        let mistakes = if counts_mistakes { settings.machine_false_positive_percent } else { 0 };
        settings.abandon_percent_max.saturating_sub(mistakes)
    }

    /// Returns true if cancelling a call cannot be relied on to prevent its abandonment, so that every
    /// call without an agent needs a place in the budget. `compliance` forbids cancelling, and during
    /// answering machine detection it is too late.
    pub(super) fn budgets_every_call(&self) -> bool {
        self.settings.is_regulated() || self.settings.detects_machines()
    }

    /// Returns how many more calls may be abandoned if all answered calls without an agent are.
    /// With `compliance` or after a phone has failed, calls whose agent's phone has not answered yet
    /// count as well.
    pub(super) fn spare_budget(&self) -> usize {
        let remaining = self.budget.remaining(self.cap_percent());
        let distrusts_phones = self.has_phone_failure || self.settings.is_regulated();
        let doubtful = if distrusts_phones { self.count(AttemptPhase::AwaitingPhone) } else { 0 };
        remaining.saturating_sub(self.answered_without_agent() + doubtful)
    }

    /// Returns the sort key by which campaigns take turns with their queue's agents. The campaign
    /// that occupies the fewest agents goes first, and then the one that has waited longest.
    pub(super) fn turn(&self) -> (usize, Option<Timestamp>) {
        let agents = self.call_count() - self.count(AttemptPhase::RingingWithoutAgent);
        (agents, self.accepted_at.back().copied())
    }

    pub(super) fn accepted_in_last_second(&self, now: Timestamp) -> usize {
        self.accepted_at.len() - self.accepted_at.partition_point(|at| at + 1000 <= now)
    }

    pub(super) fn count_accepted(&mut self, now: Timestamp) {
        let expired = self.accepted_at.len() - self.accepted_in_last_second(now);
        self.accepted_at.drain(..expired);
        self.accepted_at.push_back(now);
    }
}

impl CampaignStore {
    pub(super) fn get(&self, name: &str) -> Option<&CampaignState> {
        self.campaigns.get(name)
    }

    pub(super) fn get_mut(&mut self, name: &str) -> Option<&mut CampaignState> {
        self.campaigns.get_mut(name)
    }

    pub(crate) fn has_campaigns(&self) -> bool {
        self.iter().any(|campaign| !campaign.removed)
    }

    pub(crate) fn dial_orders_valid_ms(&self, revocation: &RevokePermits, now: Timestamp) -> u64 {
        self.dial_orders.valid_ms(revocation, now)
    }

    /// Returns the campaigns in name order.
    pub(super) fn iter(&self) -> impl Iterator<Item = &CampaignState> {
        self.campaigns.values()
    }

    /// Replaces the settings of all campaigns with those of the tenant's documents.
    pub(crate) fn configure<'a>(&mut self, documents: impl Iterator<Item = &'a Campaign>) {
        self.campaigns.values_mut().for_each(|campaign| campaign.removed = true);
        for document in documents {
            let campaign = self.campaigns.entry(document.name.as_str().into()).or_default();
            (campaign.settings, campaign.removed) = (document.with_defaults(), false);
            // A replica of the previous release knows no default for this field, and must have the same state.
            campaign.settings.machine_greeting_seconds = document.machine_greeting_seconds;
            // Only `compliance` needs this default, and earlier releases must reach the same state.
            if !document.is_regulated() {
                campaign.settings.machine_false_positive_percent = 0;
            }
        }
    }

    /// Drops removed campaigns that have no calls, and starts the abandonment budgets of a new day.
    pub(super) fn expire(&mut self, now: Timestamp, day_ends: Timestamp) {
        self.opt_outs.expire(now);
        self.dial_orders.expire(now);
        self.campaigns.retain(|_, campaign| {
            // Calls without an agent rely on the budget of the day on which they were dialled.
            let at_risk = campaign.count(AttemptPhase::RingingWithoutAgent)
                + campaign.count(AttemptPhase::AwaitingPhone)
                + campaign.answered_without_agent();
            if campaign.budget.day_ends <= now && at_risk == 0 {
                campaign.budget = AbandonmentBudget { day_ends, ..AbandonmentBudget::default() };
            }
            !campaign.removed || campaign.call_count() > 0
        });
    }

    pub(super) fn forget_expired_permits(&mut self, now: Timestamp) {
        self.seen_permits.retain(|_, offer_by| *offer_by > now);
    }

    /// Remembers a permit until it expires. Returns false for a duplicate, or if there is no room.
    pub(super) fn remember_permit(&mut self, id: CallId, offer_by: Timestamp) -> bool {
        let is_new = self.seen_permits.len() < PERMITS_REMEMBERED_MAX
            && !self.seen_permits.contains_key(&id);
        if is_new {
            self.seen_permits.insert(id, offer_by);
        }
        is_new
    }

    pub(super) fn call_to(&self, number: &str) -> Option<CallId> {
        self.by_number.get(number).copied()
    }

    /// Returns the calls whose contacts wait for an agent, in the order in which they answered.
    pub(super) fn waiting_calls(&self) -> Vec<CallId> {
        let waiting = AttemptPhase::AwaitingAgent as usize;
        let mut calls: Vec<_> = self.iter().flat_map(|it| &it.attempts.by_phase[waiting]).collect();
        calls.sort_unstable();
        calls.into_iter().map(|(_, id)| *id).collect()
    }

    /// Returns the ringing calls whose answer would exceed the cap if no agent took it. Pacing slows
    /// down as the budget shrinks, so such calls are rare unless agents leave unexpectedly. A campaign
    /// with `compliance` has budgeted for all its calls, and lets them ring.
    pub(super) fn calls_beyond_budget(&self) -> Vec<CallId> {
        let unregulated = self.iter().filter(|campaign| !campaign.settings.is_regulated());
        let exhausted = unregulated.filter(|campaign| campaign.spare_budget() == 0);
        exhausted.flat_map(|it| it.calls_in(AttemptPhase::RingingWithoutAgent)).collect()
    }

    /// Updates the indexes after a campaign call has begun or has changed its state.
    pub(super) fn index_call(&mut self, call: &Call) {
        let Some(index) = self.index_of(call) else { return };
        let is_new = !index.remove(call.id());
        index.insert(call);
        if is_new {
            self.by_number.insert(call.caller().clone(), call.id());
        }
    }

    pub(super) fn unindex_call(&mut self, call: &Call) {
        if self.index_of(call).is_some_and(|index| index.remove(call.id())) {
            self.by_number.remove(call.caller());
        }
    }

    fn index_of(&mut self, call: &Call) -> Option<&mut AttemptIndex> {
        Some(&mut self.get_mut(&call.campaign.as_ref()?.campaign)?.attempts)
    }

    fn index_calls(&mut self, calls: &CallStore) {
        let active = calls.iter().filter(|(_, call)| !call.is_ended());
        active.for_each(|(_, call)| self.index_call(call));
    }

    /// Verifies that the indexes match the calls.
    pub(super) fn check_indexes(&self, calls: &CallStore) -> Result<(), String> {
        let empty = self.campaigns.keys().map(|name| (name.clone(), CampaignState::default()));
        let mut rebuilt = CampaignStore { campaigns: empty.collect(), ..CampaignStore::default() };
        rebuilt.index_calls(calls);
        ensure!(rebuilt.by_number == self.by_number, "the index of dialled numbers is wrong");
        let attempts: usize = self.iter().map(CampaignState::call_count).sum();
        ensure!(attempts == self.by_number.len(), "a number has two campaign attempts");
        for (campaign, expected) in self.iter().zip(rebuilt.iter()) {
            let name = &campaign.settings.name;
            ensure!(campaign.attempts == expected.attempts, "campaign {name}: wrong attempt index");
        }
        Ok(())
    }

    /// Returns `None` for a tenant that has never used campaigns, whose snapshot is then unchanged.
    pub(crate) fn save(&self) -> Option<SavedCampaignStore> {
        let permit = |(&id, &offer_by): (&CallId, &Timestamp)| SavedPermit { id, offer_by };
        let saved = SavedCampaignStore {
            permit_epoch: self.permit_epoch,
            campaigns: self.iter().map(SnapshotValue::save).collect(),
            seen_permits: self.seen_permits.iter().map(permit).collect(),
            opt_outs: self.opt_outs.save(),
            dial_orders: self.dial_orders.save(),
            cancelled_calls: self.cancelled_calls.clone(),
        };
        (saved != SavedCampaignStore::default()).then_some(saved)
    }

    pub(crate) fn restore(saved: SavedCampaignStore, calls: &CallStore) -> Result<Self> {
        let campaigns: Vec<CampaignState> = SnapshotValue::restore(saved.campaigns)?;
        let named = campaigns.into_iter().map(|it| (Name::from(it.settings.name.as_str()), it));
        let mut store = CampaignStore {
            permit_epoch: saved.permit_epoch,
            campaigns: named.collect(),
            seen_permits: saved.seen_permits.iter().map(|it| (it.id, it.offer_by)).collect(),
            by_number: BTreeMap::new(),
            opt_outs: SnapshotValue::restore(saved.opt_outs)?,
            dial_orders: SnapshotValue::restore(saved.dial_orders)?,
            cancelled_calls: saved.cancelled_calls,
        };
        store.index_calls(calls);
        Ok(store)
    }
}

message! {
    SavedCampaignStore {
        permit_epoch: uint64 = 1,
        campaigns: repeated message<SavedCampaign> = 2,
        seen_permits: repeated message<SavedPermit> = 3,
        opt_outs: required message<SavedOptOuts> = 4,
        dial_orders: required message<SavedDialOrders> = 230,
        cancelled_calls: repeated message<CampaignAttemptRecord> = 250,
    }

    SavedPermit {
        id: fixed64 = 1,
        offer_by: uint64 = 2,
    }
}

stored! {
    CampaignState as SavedCampaign {
        settings: required message<Campaign> = 1,
        removed: bool = 2,
        budget: required message<SavedBudget> = 3,
        history: required message<SavedCallHistory> = 4,
        accepted_at: repeated uint64 = 5 as time,
        backoff_until: uint64 = 6 as time,
        has_phone_failure: bool = 7,
        trunk_refusal: string = 250,
    }
    save(_row) {}
    restore(saved) {
        attempts: AttemptIndex::default(), // `CampaignStore::restore` rebuilds it.
    }
}
