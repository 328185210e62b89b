//! Collects the statistics of a what-if simulation from the call and agent records that the
//! tenant's ACD emits.

use std::collections::{BTreeMap, BTreeSet};

use acd::tenant_views::id_from_hex;
use acd::{AgentRecord, CallOutcome, CallRecord, Document, Record, RecordKind, Tenant};

use super::service_level_thresholds::ServiceLevelThresholds;
use super::simulation_report::{AgentStatistics, CallStatistics, SimulationReport};
use crate::call_party_events::CallPartyAction;
use core_types::{
    call_statistics::AGENT_STATES,
    v1::{
        ConversationEventRecord, ConversationState, ListCallsRequest, LiveConversationQuery,
        ServiceLevelResult, Visit, VisitOutcome, WaitingCall,
    },
};

/// Maximum number of waiting calls per queue whose queue positions are read in each periodic
/// sample.
const POSITIONS_MAX: u32 = 1_000;

/// Queue index and position of each waiting call, by call ID.
type QueuePositions = BTreeMap<u64, (usize, u32)>;

/// What an agent is doing, for counting their time on conversations.
#[derive(Clone, Copy, Debug, Default)]
struct ConversationWork {
    /// The agent's state, as an index of [`AGENT_STATES`].
    state: usize,
    conversations: u32,
    counted_until: u64,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct StatisticsCollector {
    total: CallStatistics,
    conversations: CallStatistics,
    /// The agent of each conversation that is active or in wrap-up.
    handlers: BTreeMap<u64, String>,
    conversation_work: BTreeMap<String, ConversationWork>,
    queues: BTreeMap<String, (ServiceLevelThresholds, CallStatistics)>,
    /// The members of each queue.
    queue_members: BTreeMap<String, BTreeSet<String>>,
    agents: BTreeMap<String, AgentStatistics>,
    /// Queue positions of the waiting calls when `sample_positions` last ran.
    positions: QueuePositions,
    positions_lost: u64,
    rejected_actions: u64,
}

impl StatisticsCollector {
    pub(crate) fn new(documents: &[Document]) -> Self {
        let queues = documents.iter().filter_map(|document| match document {
            Document::Queue(queue) => Some((
                queue.name.clone(),
                (ServiceLevelThresholds::from_queue(queue), CallStatistics::default()),
            )),
            _ => None,
        });
        let mut queue_members: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
        for document in documents {
            let Document::Agent(agent) = document else { continue };
            for membership in &agent.queues {
                queue_members
                    .entry(membership.queue.clone())
                    .or_default()
                    .insert(agent.name.clone());
            }
        }
        StatisticsCollector {
            queues: queues.collect(),
            queue_members,
            ..StatisticsCollector::default()
        }
    }

    pub(crate) fn on_action(&mut self, action: &CallPartyAction, rejected: bool) {
        if rejected {
            self.rejected_actions += 1;
            if matches!(action, CallPartyAction::Dial { .. }) {
                self.total.counts.offered += 1;
                self.total.counts.refused += 1;
                self.total.add_visit(&Visit {
                    outcome: VisitOutcome::Refused.into(),
                    service_level: ServiceLevelResult::Missed.into(),
                    ..Visit::default()
                });
            }
        }
    }

    pub(crate) fn on_record(&mut self, record: &Record) {
        match &record.kind {
            Some(RecordKind::Call(call)) => self.on_call_record(call),
            Some(RecordKind::Agent(agent)) => {
                self.on_agent_record(agent);
                let state = AGENT_STATES.iter().position(|known| *known == agent.to);
                self.count_conversation_time(&agent.agent, record.at_ms).state = state.unwrap_or(0);
            }
            Some(RecordKind::ConversationEvent(event)) => {
                self.on_conversation_event(event, record.at_ms);
            }
            Some(RecordKind::ConversationContact(record)) => {
                record.contact.iter().for_each(|contact| self.on_contact_record(contact));
            }
            _ => {}
        }
    }

    fn on_conversation_event(&mut self, event: &ConversationEventRecord, now: u64) {
        if let Some(previous) = self.handlers.remove(&event.conversation) {
            self.count_conversation_time(&previous, now).conversations -= 1;
        }
        if matches!(event.state(), ConversationState::Active | ConversationState::WrapUp) {
            self.count_conversation_time(&event.agent, now).conversations += 1;
            self.handlers.insert(event.conversation, event.agent.clone());
        }
    }

    /// Counts an agent's time on conversations until `now`, and returns their work for changing it.
    fn count_conversation_time(&mut self, name: &str, now: u64) -> &mut ConversationWork {
        let work = self.conversation_work.entry(name.to_owned()).or_default();
        if work.conversations > 0
            && let Some(agent) = self.agents.get_mut(name)
        {
            agent.counts.add_conversation_time(work.state, now.saturating_sub(work.counted_until));
        }
        work.counted_until = now;
        work
    }

    fn on_contact_record(&mut self, contact: &CallRecord) {
        // The time in which a conversation waits for the customer is not talk time.
        let mut contact = contact.clone();
        if contact.answered_ms > 0 {
            let handled_ms: u64 = contact.parts.iter().map(|it| it.until_ms - it.from_ms).sum();
            contact.ended_ms = contact.answered_ms + handled_ms;
        }
        if let Some((thresholds, statistics)) = self.queues.get_mut(&contact.queue) {
            statistics.add_call(&contact, *thresholds);
            self.conversations.add_call(&contact, *thresholds);
        }
        count_visits(&contact, &mut self.conversations, &mut self.queues);
    }

    fn on_call_record(&mut self, call: &CallRecord) {
        let queue: &str = &call.queue;
        let thresholds =
            self.queues.get(queue).map(|(thresholds, _)| *thresholds).unwrap_or_default();
        self.total.add_call(call, thresholds);
        if let Some((_, statistics)) = self.queues.get_mut(queue) {
            statistics.add_call(call, thresholds);
        }
        count_visits(call, &mut self.total, &mut self.queues);
    }

    fn on_agent_record(&mut self, change: &AgentRecord) {
        let name: &str = &change.agent;
        let agent = match self.agents.get_mut(name) {
            Some(agent) => agent,
            None => self.agents.entry(name.to_owned()).or_insert_with(|| AgentStatistics {
                name: name.to_owned(),
                ..AgentStatistics::default()
            }),
        };
        agent.add_state_time(&change.from, change.spent_ms);
        if change.from == "reserved" && change.to == "talking" {
            agent.counts.answered += 1;
        }
    }

    /// Samples all queue positions and counts the callers who have moved back within the same
    /// queue.
    pub(crate) fn sample_positions(&mut self, tenant: &Tenant) {
        let mut positions = QueuePositions::new();
        let view = tenant.view_at(0);
        for (index, info) in view.queues().into_iter().enumerate() {
            if info.waiting == 0 {
                continue;
            }
            let name: &str = &info.name;
            let Some(queue) = view.queue(name, POSITIONS_MAX) else { continue };
            let position_of = |waiting: &WaitingCall| {
                Some((id_from_hex(&waiting.call)?, (index, waiting.position)))
            };
            positions.extend(queue.waiting.iter().filter_map(position_of));
        }
        self.positions_lost += positions_lost(&self.positions, &positions);
        self.positions = positions;
    }

    pub(crate) fn report(
        mut self,
        tenant: &Tenant,
        from_ms: u64,
        until_ms: u64,
        commands: u64,
    ) -> SimulationReport {
        for agent in tenant.view_at(0).agents("") {
            let name: &str = &agent.name;
            if let Some(statistics) = self.agents.get_mut(name) {
                statistics.add_state_time(&agent.state, agent.in_state_ms);
            }
        }
        for call in tenant.view_at(0).calls(&ListCallsRequest::default()) {
            self.total.unfinished += 1;
            let queue: &str = &call.queue;
            if let Some((_, statistics)) = self.queues.get_mut(queue) {
                statistics.unfinished += 1;
            }
        }
        for agent in std::mem::take(&mut self.handlers).into_values() {
            self.count_conversation_time(&agent, until_ms);
        }
        for (name, (_, statistics)) in &mut self.queues {
            let query = LiveConversationQuery { queues: vec![name.clone()], ..Default::default() };
            let open = u64::from(tenant.view_at(0).conversations(&query).total);
            statistics.unfinished += open;
            self.conversations.unfinished += open;
        }
        self.total.counts.make_total();
        self.conversations.counts.make_total();

        SimulationReport {
            from_ms,
            until_ms,
            total: self.total,
            conversations: self.conversations,
            queues: self
                .queues
                .into_iter()
                .map(|(name, (_, statistics))| (name, statistics))
                .collect(),
            agents: self
                .agents
                .into_values()
                .filter(|agent| agent.counts.signed_in_ms() > 0)
                .collect(),
            queue_members: self
                .queue_members
                .into_iter()
                .map(|(queue, members)| (queue, members.into_iter().collect()))
                .collect(),
            positions_lost: self.positions_lost,
            commands,
            rejected_actions: self.rejected_actions,
        }
    }
}

/// Counts a contact's visits, from which the rates are computed as in the real statistics.
fn count_visits(
    contact: &CallRecord,
    total: &mut CallStatistics,
    queues: &mut BTreeMap<String, (ServiceLevelThresholds, CallStatistics)>,
) {
    for segment in &contact.segments {
        let Some(visit) = &segment.visit else { continue };
        total.add_visit(visit);
        if let Some((_, statistics)) = queues.get_mut(&segment.queue) {
            statistics.add_visit(visit);
        }
    }
}

/// Compares two samples of queue positions, and returns the number of calls that have moved further
/// back in the same queue.
fn positions_lost(before: &QueuePositions, after: &QueuePositions) -> u64 {
    let lost = after.iter().filter(|(call, (queue, position))| {
        before.get(call).is_some_and(|(previous_queue, previous_position)| {
            previous_queue == queue && previous_position < position
        })
    });
    lost.count() as u64
}

impl CallStatistics {
    fn add_visit(&mut self, visit: &Visit) {
        self.counts.visits.get_or_insert_default().count(visit);
    }

    fn add_call(&mut self, call: &CallRecord, thresholds: ServiceLevelThresholds) {
        let counts = &mut self.counts;
        // A call without a visit must not fall back to the rates of the released counters.
        counts.visits.get_or_insert_default();
        counts.offered += 1;
        let answered = call.answered_ms > 0;
        let wait =
            if answered { call.answered_ms } else { call.ended_ms }.saturating_sub(call.offered_ms);
        self.longest_wait_ms = self.longest_wait_ms.max(wait);
        if answered {
            counts.answered += 1;
            counts.within_threshold += u64::from(wait <= thresholds.service_level_ms);
            counts.wait_ms += wait;
            counts.talk_ms += call.ended_ms.saturating_sub(call.answered_ms);
            return;
        }
        match CallOutcome::from_number(call.outcome) {
            Some(CallOutcome::Abandoned) => {
                counts.abandoned += 1;
                counts.abandoned_short += u64::from(wait <= thresholds.short_abandon_ms);
                counts.abandon_ms += wait;
            }
            Some(CallOutcome::Refused) => counts.refused += 1,
            _ => self.failed += 1,
        }
    }
}

impl AgentStatistics {
    /// Adds `ms` to the agent's time in the named state. States that are not in `AGENT_STATES`,
    /// such as `absent`, are ignored.
    fn add_state_time(&mut self, state: &str, ms: u64) {
        if let Some(state) = AGENT_STATES.iter().position(|known| *known == state) {
            self.counts.add_time(state, ms);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::{QueuePositions, positions_lost};

    #[test]
    fn position_is_lost_only_within_same_queue() {
        let before = QueuePositions::from([(1, (0, 1)), (2, (0, 2)), (3, (0, 3)), (4, (1, 1))]);
        // Call 1 was served, call 2 kept its position, call 3 fell behind a new call, and call 4
        // changed queues.
        let after = QueuePositions::from([(2, (0, 2)), (9, (0, 3)), (3, (0, 4)), (4, (0, 5))]);
        assert_eq!(positions_lost(&before, &after), 1);
        assert_eq!(positions_lost(&before, &before), 0);
        assert_eq!(positions_lost(&after, &before), 0);
    }
}
