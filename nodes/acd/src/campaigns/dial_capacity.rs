//! Computes how many attempts a campaign can start: its limits, blending with inbound calls, and
//! pacing within the abandonment budget.

use api_types::v1::{Blending, CampaignMode, MachineDetection};

use super::campaign_store::{AttemptPhase, CampaignState};
use super::predictive_pacing::PacingInput;
use crate::Timestamp;
use crate::agents::{AfterCallState, AgentState};
use crate::slab_table::{AgentKey, QueueKey};
use crate::tenant_state_machine::Tenant;

/// Campaigns start calls only while the tenant is below this percentage of its call limit.
const TENANT_CALLS_PERCENT: usize = 80;
/// The accepted risk of one more call is a multiple of the cap, which grows with the spare budget.
/// This feedback spends unused budget, and slows dialling down when many calls are abandoned.
const RISK_PER_SPARE_BUDGET: f64 = 0.6;
const RISK_MIN: f64 = 0.3;
const RISK_MAX: f64 = 2.5;

/// The attempts that a campaign can start now.
#[derive(Debug, Default)]
pub(super) struct DialCapacity {
    /// The limit on both kinds of attempt together.
    pub(super) total: usize,
    /// The attempts that can be dialled without reserving an agent.
    pub(super) without_agent: usize,
    /// The attempts for which an agent can be reserved.
    pub(super) with_agent: usize,
    /// The agents who can be reserved, in the order of the queue's strategy.
    pub(super) idle_agents: Vec<AgentKey>,
    /// See `CampaignLiveStatus.limited_by`.
    pub(super) limited_by: &'static str,
}

impl DialCapacity {
    pub(super) fn permits(&self) -> usize {
        self.total.min(self.without_agent.max(self.with_agent))
    }

    fn none(limited_by: &'static str) -> Self {
        DialCapacity { limited_by, ..DialCapacity::default() }
    }
}

impl Tenant {
    pub(super) fn dial_capacity(&self, campaign: &CampaignState, now: Timestamp) -> DialCapacity {
        let settings = &campaign.settings;
        if self.gateways.least_loaded(&self.calls).is_none() || now < campaign.backoff_until {
            return DialCapacity::none("no-gateway");
        }
        let tenant_max = self.limits.calls_max * TENANT_CALLS_PERCENT / 100;
        let calls = (settings.calls_max as usize).saturating_sub(campaign.call_count());
        let calls = calls.min(tenant_max.saturating_sub(self.calls.len()));
        let per_second = settings.calls_per_second_max as usize;
        let total = calls.min(per_second.saturating_sub(campaign.accepted_in_last_second(now)));
        if total == 0 {
            return DialCapacity::none(if calls == 0 { "calls-max" } else { "calls-per-second" });
        }
        if !settings.mode().uses_agents() {
            return DialCapacity { total, without_agent: total, ..DialCapacity::default() };
        }
        let Some(queue) = self.campaign_queue(campaign) else {
            return DialCapacity::none("no-agents");
        };
        if settings.blending() != Blending::OutboundFirst && self.queues[queue].waiting() > 0 {
            return DialCapacity::none("inbound-first");
        }
        let idle_agents: Vec<AgentKey> = self.idle_agents(queue).collect();
        let agents_needed = self.agents_needed_elsewhere(campaign);
        let spare_agents = idle_agents.len().saturating_sub(agents_needed);
        let ringing = campaign.count(AttemptPhase::RingingWithoutAgent);
        let mut with_agent = spare_agents.saturating_sub(ringing);
        let mut without_agent = 0;
        if let Some(overdial_max) = overdial_max(campaign, now) {
            let input = self.pacing_input(campaign, queue, agents_needed, now);
            // The budget must survive the abandonment of every call for which no agent is idle or
            // about to finish wrap-up.
            let covering = input.free_in_ms.iter().filter(|ms| **ms <= input.ring_ms).count();
            let affordable = (covering + overdial_max).saturating_sub(agents_needed + ringing);
            if affordable > 0 {
                without_agent = campaign.history.calls_to_add(&input).min(affordable);
            }
            // Lets a contact who is guaranteed an agent take the place of a paced call.
            with_agent = with_agent.max(spare_agents.min(without_agent));
            without_agent = without_agent.max(with_agent);
        }
        let limited_by = match without_agent + with_agent {
            0 if idle_agents.is_empty() => "no-agents",
            0 => "pacing",
            _ => "",
        };
        DialCapacity { total, without_agent, with_agent, idle_agents, limited_by }
    }

    /// Returns the queue's agents who can take a campaign call, in the order of its strategy.
    pub(super) fn idle_agents(&self, queue: QueueKey) -> impl Iterator<Item = AgentKey> {
        let ready = self.queues[queue].pools().iter().take(1).flat_map(|pool| pool.ready.values());
        ready.copied().filter(move |agent| self.is_idle_in(queue, *agent))
    }

    pub(super) fn is_idle_in(&self, queue: QueueKey, key: AgentKey) -> bool {
        self.agents.get(key).is_some_and(|agent| agent.available() && agent.assigned().is_empty())
            && self.is_qualified(queue, key)
    }

    /// Returns true if the agent is a member of the queue and has the skills that it requires.
    fn is_qualified(&self, queue: QueueKey, key: AgentKey) -> bool {
        let agent = &self.agents[key];
        let has = |&(skill, level): &(u16, u8)| {
            agent.policy.skills.iter().any(|own| own.0 == skill && own.1 >= level)
        };
        agent.membership(queue).is_some() && self.queues[queue].policy.skills.iter().all(has)
    }

    /// Returns the number of idle agents to leave for inbound calls, for contacts who have answered,
    /// and for the ringing calls of other campaigns with the same queue.
    fn agents_needed_elsewhere(&self, campaign: &CampaignState) -> usize {
        let sharing =
            self.campaigns.iter().filter(|it| it.settings.queue == campaign.settings.queue);
        let calls = sharing
            .map(|other| other.answered_at_risk() + other.count(AttemptPhase::RingingWithoutAgent));
        calls.sum::<usize>() - campaign.count(AttemptPhase::RingingWithoutAgent)
            + campaign.settings.inbound_reserve_agents as usize
    }

    fn pacing_input(
        &self,
        campaign: &CampaignState,
        queue: QueueKey,
        agents_needed: usize,
        now: Timestamp,
    ) -> PacingInput {
        let mut input = PacingInput {
            ring_ms: campaign.ring_ms(),
            wrap_up_ms: u64::from(self.queues[queue].policy.document.wrap_up_seconds) * 1000,
            agents_needed,
            ..PacingInput::default()
        };
        for &key in self.queues[queue].members() {
            let agent = &self.agents[key];
            let stays = *agent.after_call() == AfterCallState::Ready && agent.reachable();
            match agent.state() {
                _ if !stays || !self.is_qualified(queue, key) => {}
                AgentState::Ready if agent.available() => input.free_in_ms.push(0),
                AgentState::WrapUp => {
                    input.free_in_ms.extend(agent.until().map(|until| until.saturating_sub(now)));
                }
                AgentState::Talking => input.talking += 1,
                _ => {}
            }
        }
        let ringing = campaign.calls_in(AttemptPhase::RingingWithoutAgent);
        let attempts = ringing.filter_map(|id| self.calls[self.calls.find(id)?].campaign.as_ref());
        input.ringing_for_ms = attempts.map(|it| now.saturating_sub(it.dialled_at)).collect();
        input.ringing_for_ms.sort_unstable();
        let agents = (input.free_in_ms.len() + input.talking).max(1);
        // Chance varies with the square root of the number of agents, and so does the budget that
        // overdialling needs.
        let spare = campaign.spare_budget() as f64 / (agents as f64).sqrt();
        let multiple = (RISK_PER_SPARE_BUDGET * spare).clamp(RISK_MIN, RISK_MAX);
        input.risk_max = multiple * f64::from(campaign.settings.abandon_percent_max) / 100.0;
        input
    }
}

/// Returns how many calls a predictive campaign may ring beyond its agents. It returns `None`
/// if the budget is too small to dial without an agent, and the campaign then works progressively.
fn overdial_max(campaign: &CampaignState, now: Timestamp) -> Option<usize> {
    let settings = &campaign.settings;
    // An answered call is at risk until its agent is connected, which takes longer with machine
    // detection. The margin pays for that time, so that the other calls can keep ringing.
    let margin = if settings.machine_detection() == MachineDetection::Off { 1 } else { 3 };
    let is_predictive = settings.mode() == CampaignMode::Predictive;
    let overdial = campaign.spare_budget().saturating_sub(margin);
    (is_predictive && now < campaign.budget.day_ends && overdial > 0).then_some(overdial)
}
