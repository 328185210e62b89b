//! The state of the reference model, and how commands and records change it.

use std::collections::BTreeMap;

use core_types::v1::command::Kind;
use core_types::v1::{Channel, ConversationState, Inbox, InterruptionRules, OfferCall};

use super::model_conversations::ModelConversation;
use crate::*;

/// The reason of the breaks that agents request.
pub(super) const BREAK_REASON: &str = "tea";

#[derive(Debug, Default)]
pub(super) struct RoutingReferenceModel {
    pub(super) now: u64,
    pub(super) counter: u64,
    pub(super) queues: BTreeMap<String, Queue>,
    numbers: BTreeMap<String, Number>,
    pub(super) inboxes: BTreeMap<String, Inbox>,
    pub(super) documents: BTreeMap<String, Agent>,
    pub(super) rules: InterruptionRules,
    /// The members of each queue, sorted by tier, weight and name.
    pub(super) member_lists: BTreeMap<String, Vec<Agent>>,
    pub(super) agents: BTreeMap<String, ModelAgent>,
    /// The calls, and the conversations that are queued or offered.
    pub(super) items: BTreeMap<u64, ModelItem>,
    pub(super) conversations: BTreeMap<u64, ModelConversation>,
    /// The last chosen agent of each queue, for round robin.
    pub(super) last: BTreeMap<String, String>,
    /// The agents whose requested break began in the current command.
    pub(super) breaks_begun: Vec<String>,
    /// How often each kind of situation has been checked.
    pub(super) coverage: BTreeMap<&'static str, u64>,
}

#[derive(Clone, Debug, Default)]
pub(super) struct ModelAgent {
    pub(super) state: String,
    pub(super) state_since: u64,
    /// The call that rings for the agent. It is valid only in the reserved state.
    pub(super) rings_for: CallId,
    pub(super) ready_order: u64,
    pub(super) ready_since: u64,
    pub(super) last_call_end: u64,
    pub(super) shift_from: u64,
    /// The number of calls in `handled` that ended before the agent's current login.
    pub(super) handled_before_shift: usize,
    /// The (end time, talk milliseconds) of all the agent's calls.
    pub(super) handled: Vec<(u64, u64)>,
    /// The talk time of the current call so far, excluding hold.
    pub(super) talk_ms: u64,
    /// The (start, end) times of the finished periods of work on calls and conversations.
    busy: Vec<(u64, u64)>,
    /// The start of the current period of work.
    busy_since: Option<u64>,
    /// True while a break or a logout waits for the end of the agent's work.
    pub(super) is_stopping: bool,
    /// The conversations that are offered to the agent, active or in wrap-up.
    pub(super) conversations: BTreeMap<u64, (Channel, ConversationState)>,
    /// The extra workload credited to the agent in each queue, as a call count and a talk time in
    /// milliseconds. It is set at login, so that the agent starts level with the queue's least busy
    /// agent.
    pub(super) baseline: BTreeMap<String, (u64, u64)>,
}

impl ModelAgent {
    pub(super) fn is_on_call(&self) -> bool {
        self.state == "talking" || self.state == "held"
    }

    pub(super) fn update_busy_time(&mut self, now: u64) {
        let is_busy = self.is_on_call()
            || self.state == "wrap-up"
            || self.conversations.values().any(|(_, state)| *state != ConversationState::Offered);
        if is_busy {
            self.busy_since.get_or_insert(now);
        } else if let Some(since) = self.busy_since.take() {
            self.busy.push((since, now));
        }
    }

    /// Returns how much of a period the agent has spent on any work.
    pub(super) fn busy_ms(&self, from: u64, until: u64) -> u64 {
        let periods = self.busy.iter().copied().chain(self.busy_since.map(|since| (since, until)));
        periods.map(|(start, end)| end.min(until).saturating_sub(start.max(from))).sum()
    }
}

/// A call or a conversation that has a position in a queue.
#[derive(Debug)]
pub(super) struct ModelItem {
    pub(super) queue: String,
    pub(super) channel: Channel,
    pub(super) skills: BTreeMap<String, u32>,
    pub(super) priority: u32,
    pub(super) effective: i64,
    pub(super) joined: u64,
    pub(super) order: u64,
    pub(super) restriction: Option<Restriction>,
    pub(super) is_waiting: bool,
    pub(super) is_queued: bool,
}

/// An agent who is the only one to get an item for a while, or the only one not to get it.
#[derive(Debug)]
pub(super) struct Restriction {
    pub(super) agent: String,
    pub(super) is_preferred: bool,
    pub(super) until: u64,
}

impl RoutingReferenceModel {
    pub(super) fn new(documents: &[Document]) -> Self {
        let mut model = Self::default();
        for document in documents.iter().cloned() {
            match document {
                Document::Queue(it) => _ = model.queues.insert(it.name.clone(), *it),
                Document::Number(it) => _ = model.numbers.insert(it.name.clone(), it),
                Document::Inbox(it) => _ = model.inboxes.insert(it.name.clone(), *it),
                Document::Agent(it) => _ = model.documents.insert(it.name.clone(), it),
                Document::Centre(it) => model.rules = it.interrupted_by.unwrap_or_default(),
                _ => {}
            }
        }

        for queue in model.queues.keys() {
            let place = |agent: &Agent| {
                let member = agent.queues.iter().find(|member| member.queue == *queue)?;
                Some((member.tier.max(1), 101 - member.weight.max(1), agent.name.clone()))
            };
            let members = model.documents.values().filter(|agent| place(agent).is_some());
            let mut members: Vec<Agent> = members.cloned().collect();
            members.sort_by_key(place);
            model.member_lists.insert(queue.clone(), members);
        }
        model
    }

    /// Follows one command, and checks its decisions and the resulting state.
    pub(super) fn observe(&mut self, entry: &CommandEntry, is_accepted: bool, records: &[Record]) {
        self.now = self.now.max(entry.at);
        if is_accepted {
            self.command_accepted(&entry.command);
        }

        for record in records {
            match &record.kind {
                Some(RecordKind::Call(call)) => _ = self.items.remove(&call.call),
                Some(RecordKind::Agent(change)) => self.agent_changed(change),
                Some(RecordKind::Decision(decision)) => {
                    self.check_decision(decision.call, decision);
                }
                Some(RecordKind::ConversationEvent(event)) => {
                    self.conversation_changed(event, &entry.command);
                }
                _ => {}
            }
        }
        self.check_nothing_is_overdue();
    }

    pub(super) fn cover(&mut self, situation: &'static str) {
        *self.coverage.entry(situation).or_default() += 1;
    }

    fn command_accepted(&mut self, command: &Kind) {
        let (agent, is_stopping) = match command {
            Kind::OfferCall(OfferCall { call, number, .. }) => {
                let Number { queue, priority, boost_seconds, skills, .. } =
                    self.numbers[number].clone();
                let boost_ms = u64::from(boost_seconds) * 1000;
                return self.join(*call, &queue, priority, boost_ms, &skills);
            }
            Kind::ApplyConversationUpdates(batch) => {
                return batch.updates.iter().for_each(|update| self.message_stored(update));
            }
            Kind::MakeAgentNotReady(command) => (&command.agent, true),
            Kind::LogOutAgent(command) => (&command.agent, true),
            Kind::MakeAgentReady(command) => (&command.agent, false),
            _ => return,
        };
        self.agent_mut(agent).is_stopping = is_stopping;
    }

    pub(super) fn agent_mut(&mut self, name: &str) -> &mut ModelAgent {
        self.agents.get_mut(name).expect("the agent has been created")
    }

    /// Puts an item at the end of a queue, and then credits it with `boost_ms` of waiting.
    pub(super) fn join(
        &mut self,
        id: u64,
        queue: &str,
        priority: u32,
        boost_ms: u64,
        required: &[RequiredSkill],
    ) {
        let queue = &self.queues[queue];
        let mut skills: BTreeMap<String, u32> = BTreeMap::new();
        for required in required.iter().chain(&queue.skills) {
            let level = skills.entry(required.skill.clone()).or_default();
            *level = (*level).max(required.level.max(1));
        }

        self.counter += 1;
        let ageing = if queue.ageing_permille == 0 { 1000 } else { queue.ageing_permille };
        let item = ModelItem {
            queue: queue.name.clone(),
            channel: queue.channel(),
            skills,
            priority: if priority == 0 { 5 } else { priority },
            effective: self.now as i64 - (boost_ms * 1000 / u64::from(ageing)) as i64,
            joined: self.now,
            order: self.counter,
            restriction: None,
            is_waiting: true,
            is_queued: true,
        };
        self.items.insert(id, item);
    }

    fn agent_changed(&mut self, change: &AgentRecord) {
        let name = change.agent.to_string();
        let now = self.now;
        let others =
            self.agents.iter().filter(|(other, _)| **other != name).map(|(_, agent)| agent);
        let still_ringing = others
            .filter(|agent| agent.state == "reserved")
            .any(|agent| agent.rings_for == change.call);
        if change.from == "reserved"
            && change.to != "talking"
            && !still_ringing
            && let Some(call) = self.items.get_mut(&change.call)
        {
            call.is_waiting = true;
        }
        if change.to == "talking"
            && let Some(call) = self.items.get_mut(&change.call)
        {
            (call.is_waiting, call.is_queued) = (false, false);
        }
        if change.to == "logged-out" {
            let restricted = self.items.values_mut().map(|item| &mut item.restriction);
            restricted.for_each(|it| _ = it.take_if(|it| it.agent == name));
        }
        if change.to == "not-ready" && change.from != "not-ready" && change.reason == BREAK_REASON {
            self.breaks_begun.push(name.clone());
        }
        let least = (change.from == "logged-out").then(|| self.baselines(&name));
        let agent = self.agents.entry(name).or_default();
        let spent = now - agent.state_since;
        if agent.state == "talking" {
            agent.talk_ms += spent;
        }
        if let Some(least) = least {
            (agent.shift_from, agent.handled_before_shift, agent.baseline) =
                (now, agent.handled.len(), least);
        }
        if change.from == "absent" {
            agent.shift_from = now;
        }
        if ["talking", "held"].contains(&&*change.from)
            && !["talking", "held"].contains(&&*change.to)
        {
            agent.handled.push((now, std::mem::take(&mut agent.talk_ms)));
            agent.last_call_end = now;
        }
        if change.to == "ready" && change.from != "reserved" {
            self.counter += 1;
            (agent.ready_order, agent.ready_since) = (self.counter, now);
        }
        assert!(
            change.from == "absent" || agent.state == change.from,
            "the previous state of {} matches the model",
            change.agent
        );
        (agent.state, agent.state_since, agent.rings_for) =
            (change.to.to_owned(), now, change.call);
        if ["not-ready", "logged-out"].contains(&agent.state.as_str()) {
            agent.is_stopping = false;
        }
        agent.update_busy_time(now);
    }
}
