//! Adds, configures and removes agents, and keeps each queue's member list and member counts.

use std::collections::BTreeMap;

use crate::agent::ChannelAvailability;
use crate::keys::ChannelSet;
use crate::queue::{AvailabilityCounts, MemberCounts};
use crate::{
    Agent, AgentAvailability, AgentConfig, AgentKey, AgentPresence, AgentStatus, Channel, Load,
    Name, QueueKey, ReadyOrder, Router, SkillLevel, Strategy, Timestamp, Workload,
};

/// The most agents who are inserted into a member list one by one. For more, sorting is faster.
const INSERTIONS_MAX: usize = 64;

/// An agent's membership in a queue.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Membership {
    /// The queue.
    pub queue: QueueKey,
    /// The agent's tier, from 1 to 9. A higher tier gets an item only if no lower one is available.
    pub tier: u8,
    /// How much the agent prefers this queue to their others, from 1 to 100.
    pub weight: u8,
    /// The load with which the agent was credited on logging in or joining the queue.
    pub baseline: Load,
}

impl Membership {
    /// Creates a membership. The tier and the weight are clamped to their ranges.
    pub fn new(queue: QueueKey, tier: u32, weight: u32) -> Self {
        Membership {
            queue,
            tier: tier.clamp(1, 9) as u8,
            weight: weight.clamp(1, 100) as u8,
            baseline: Load::default(),
        }
    }

    /// Returns true if one of `others` has the same place in the same member list.
    fn is_among(&self, others: &[Membership]) -> bool {
        let place = |it: &Membership| (it.queue, it.tier, it.weight);
        others.iter().any(|other| place(other) == place(self))
    }
}

/// The agents that one configuration change affects, with their earlier memberships. Collecting
/// them lets the router sort each member list only once.
#[derive(Debug, Default)]
pub struct AgentChanges(BTreeMap<AgentKey, Vec<Membership>>);

/// How a configuration change affects one member list. An agent whose tier or weight has changed
/// both leaves and joins.
#[derive(Default)]
struct MemberListChange {
    /// The agents who leave, in key order.
    left: Vec<AgentKey>,
    joined: Vec<AgentKey>,
}

impl AgentChanges {
    /// Returns the affected agents in key order.
    pub fn agents(&self) -> impl Iterator<Item = AgentKey> + '_ {
        self.0.keys().copied()
    }

    /// Returns true if a current member of the queue was a member before the change.
    fn was_member(&self, agent: AgentKey, queue: QueueKey) -> bool {
        self.0.get(&agent).is_none_or(|before| before.iter().any(|it| it.queue == queue))
    }
}

impl<A: Clone, Q: Clone> Router<A, Q> {
    /// Adds an agent, who gets no work until [`Router::configure_agent`] has run.
    pub fn add_agent(
        &mut self,
        name: Name,
        presence: AgentPresence,
        data: A,
        now: Timestamp,
    ) -> AgentKey {
        let is_ready = presence == AgentPresence::Ready;
        let status = AgentStatus {
            presence,
            since: now,
            counted_until: now,
            ready_order: if is_ready { self.next_ready_order(now) } else { ReadyOrder::default() },
            shift: Workload::starting_at(now),
            day: Workload::starting_at(now),
            ..AgentStatus::default()
        };
        self.agents.insert(name.clone(), Agent::restore(name, status, data))
    }

    /// Replaces an agent's settings and queues, and reinstates a retired agent. The change takes
    /// effect with [`Router::apply_agent_changes`].
    pub fn configure_agent(
        &mut self,
        key: AgentKey,
        config: AgentConfig,
        mut memberships: Vec<Membership>,
        changes: &mut AgentChanges,
    ) {
        self.leave_pools(key, ChannelSet::default());
        self.move_member_counts(key, Some(self.agents[key].availability), None);

        // The agent keeps their workload in the queues that they stay in.
        let agent = &mut self.agents[key];
        for member in &mut memberships {
            if let Some(previous) = agent.membership(member.queue) {
                member.baseline = previous.baseline;
            }
        }
        let previous = std::mem::replace(&mut agent.status.memberships, memberships);
        changes.0.entry(key).or_insert(previous);
        agent.status.is_retired = false;

        self.restore_agent_config(key, config);
        self.move_member_counts(key, None, Some(self.agents[key].availability));
    }

    /// Gives an agent their settings during [`Router::restore`], without updating their queues.
    pub fn restore_agent_config(&mut self, key: AgentKey, config: AgentConfig) {
        let agent = &mut self.agents[key];
        agent.met_requirements = self.skills.met_by(&config.skills);
        agent.config = config;
        agent.refresh_availability(&self.interruptions);
    }

    /// Updates the member lists that a configuration change affects, and schedules the changed
    /// agents and queues for distribution.
    pub fn apply_agent_changes(&mut self, changes: &AgentChanges, now: Timestamp) {
        let mut lists: BTreeMap<QueueKey, MemberListChange> = BTreeMap::new();
        for (key, before) in &changes.0 {
            let agent = &self.agents[*key];
            for left in before.iter().filter(|it| !it.is_among(agent.memberships())) {
                lists.entry(left.queue).or_default().left.push(*key);
            }
            for joined in agent.memberships().iter().filter(|it| !it.is_among(before)) {
                lists.entry(joined.queue).or_default().joined.push(*key);
            }
            if agent.has_free_capacity() {
                self.worklist.agents.push(*key);
            }
        }

        for (queue, change) in lists {
            self.change_members(queue, &change);
            self.review_members(queue, now);
        }
    }

    /// Replaces [`Router::apply_agent_changes`] after the whole configuration was replaced. It
    /// rebuilds all member lists, and the next distribution ranks all available agents afresh.
    pub fn rebuild_all_queues(&mut self) {
        self.rebuild_member_lists();
        for queue in self.queues.keys() {
            self.reset_pools(queue);
        }

        for key in self.agents.keys() {
            self.agents[key].status.pool_entries.clear();
            if self.agents[key].has_free_capacity() {
                self.worklist.agents.push(key);
            }
        }
    }

    /// Credits each agent who has just joined a queue with the load of its least busy earlier
    /// member. `stays` returns false for an agent whom the same change is about to retire.
    pub fn credit_new_members(
        &mut self,
        changes: &AgentChanges,
        now: Timestamp,
        stays: impl Fn(&Agent<A>) -> bool,
    ) {
        // The lowest load is computed once per queue, and is `None` if all members are new.
        let mut lowest: BTreeMap<QueueKey, Option<Load>> = BTreeMap::new();

        for key in changes.agents() {
            // A logged-out agent is credited when they log in.
            if self.agents[key].is_logged_out() {
                continue;
            }

            for index in 0..self.agents[key].memberships().len() {
                let queue = self.agents[key].memberships()[index].queue;
                if changes.was_member(key, queue) {
                    continue;
                }

                let load = *lowest.entry(queue).or_insert_with(|| {
                    let was_member = |other| changes.was_member(other, queue);
                    let is_peer = |other| was_member(other) && stays(&self.agents[other]);
                    let had_members = self.queues[queue].members.iter().copied().any(was_member);
                    had_members.then(|| self.lowest_load(queue, now, is_peer))
                });
                let Some(mut load) = load else { continue };
                if self.legacy.new_members_are_peers {
                    load = self.lowest_load(queue, now, |other| other != key);
                }
                self.set_baseline(key, index, load, now);
            }
        }
    }

    /// Ends all memberships of an agent, who may still finish their items. Afterwards, call
    /// [`Router::review_members`] for the queues that the agent was in.
    pub fn retire_agent(&mut self, key: AgentKey) {
        self.leave_pools(key, ChannelSet::default());
        self.move_member_counts(key, Some(self.agents[key].availability), None);

        let agent = &mut self.agents[key];
        agent.status.is_retired = true;
        agent.refresh_availability(&self.interruptions);
        for member in agent.status.memberships.drain(..) {
            let queue = &mut self.queues[member.queue];
            let Some(at) = queue.members.iter().position(|other| *other == key) else { continue };
            queue.members.remove(at);

            // Round robin continues with the member who was next.
            if let Some(last) = queue.cursor.filter(|last| *last >= at as u32) {
                queue.cursor = last.checked_sub(1);
            }
        }
    }

    /// Removes and returns a retired agent.
    pub fn remove_agent(&mut self, key: AgentKey) -> Agent<A> {
        let name = self.agents[key].name().clone();
        let agent = self.agents.remove(&name);
        debug_assert!(agent.status.is_retired, "only a retired agent is removed");
        debug_assert!(agent.status.pool_entries.is_empty(), "a retired agent is in no pool");
        agent
    }

    /// Tells the router whether the client can deliver offers of a channel to the agent. An agent
    /// keeps their idle time while they are unreachable.
    pub fn set_reachable(&mut self, key: AgentKey, channel: Channel, is_reachable: bool) {
        self.agents[key].config.reachable[channel.index()] = is_reachable;
        self.update_availability(key);
        if !is_reachable {
            self.reconsider_held_back_agents();
        }
    }

    /// Blocks offers while the agent monitors a colleague. Their state and idle time do not change.
    pub fn set_monitoring(&mut self, key: AgentKey, is_monitoring: bool) {
        self.agents[key].status.is_monitoring = is_monitoring;
        self.update_availability(key);
    }

    /// Updates the member counts and the pools after an agent's availability may have changed.
    pub(crate) fn update_availability(&mut self, key: AgentKey) {
        let agent = &mut self.agents[key];
        let previous = agent.refresh_availability(&self.interruptions);
        let current = agent.availability;
        if current == previous {
            return;
        }

        self.move_member_counts(key, Some(previous), Some(current));
        if !previous.ready.is_subset(current.ready) {
            self.leave_pools(key, current.ready);
        }
        if !current.ready.is_subset(previous.ready) {
            self.worklist.agents.push(key);
        }

        // The first login to a tier closes the later tiers again.
        if previous.of(Channel::VOICE) == AgentAvailability::LoggedOut {
            self.reconsider_held_back_agents();
        }
    }

    /// Moves an agent from one count to another in each of their queues. `None` stands for not
    /// being counted.
    fn move_member_counts(
        &mut self,
        key: AgentKey,
        from: Option<ChannelAvailability>,
        to: Option<ChannelAvailability>,
    ) {
        for member in self.agents[key].memberships() {
            let queue = &mut self.queues[member.queue];
            let from = from.map(|it| it.of(queue.channel));
            let to = to.map(|it| it.of(queue.channel));
            if from == to {
                continue;
            }

            let counts = &mut queue.member_counts[usize::from(member.tier)];
            if let Some(from) = from {
                debug_assert!(counts[from as usize] > 0, "the agent must have been counted");
                counts[from as usize] -= 1;
            }
            if let Some(to) = to {
                counts[to as usize] += 1;
            }

            // When the last agent of a tier logs out, waiting items may go to the next tier.
            let needs_review =
                to == Some(AgentAvailability::LoggedOut) || queue.config.reviews_staffing;
            if needs_review && !queue.waiting_lists.is_empty() {
                self.worklist.queues.insert(member.queue);
            }
        }
    }

    /// Counts a queue's members who have these skills. Unless none is required, it visits every member.
    pub fn count_members(&self, key: QueueKey, required: &[SkillLevel]) -> AvailabilityCounts {
        let queue = &self.queues[key];
        if required.is_empty() {
            let in_all_tiers =
                |index| queue.member_counts.iter().map(|tier| tier[index]).sum::<u32>();
            return AvailabilityCounts(std::array::from_fn(in_all_tiers));
        }

        let mut counts = AvailabilityCounts::default();
        let members = queue.members.iter().map(|agent| &self.agents[*agent]);
        for agent in members.filter(|agent| agent.has_skills(required)) {
            counts.0[agent.availability.of(queue.channel) as usize] += 1;
        }
        counts
    }

    /// Reviews a queue's waiting items and its agents' ranks after agents have left it or joined.
    pub fn review_members(&mut self, key: QueueKey, now: Timestamp) {
        // A tier may have lost its last member, or gained its first.
        self.worklist.queues.insert(key);
        let Some(queue) = self.queues.get(key) else { return };

        // These strategies rank agents by their position in the list.
        if matches!(queue.config.strategy, Strategy::RoundRobin | Strategy::Linear) {
            self.rerank_agents(key, now);
        }
    }

    /// Changes the channel of a queue, which must have no items.
    pub fn set_queue_channel(&mut self, key: QueueKey, channel: Channel) {
        if self.queues[key].channel == channel {
            return;
        }
        debug_assert_eq!(self.queues[key].queued_count(), 0, "a queue serves one channel");
        self.queues[key].channel = channel;
        self.reset_pools(key);

        // The member list can be out of date while a configuration change is being applied.
        let mut counts = MemberCounts::default();
        for agent in self.agents.keys() {
            let row = &mut self.agents[agent];
            let Some(member) = row.membership(key).copied() else { continue };
            row.status.pool_entries.retain(|entry| entry.queue != key);
            counts[usize::from(member.tier)][row.availability.of(channel) as usize] += 1;
            if row.is_available(channel) {
                self.worklist.agents.push(agent);
            }
        }
        self.queues[key].member_counts = counts;
    }

    /// Rebuilds the member lists and member counts of all queues, without changing any rank.
    pub fn rebuild_member_lists(&mut self) {
        let mut by_queue: BTreeMap<QueueKey, Vec<AgentKey>> = BTreeMap::new();
        for (key, agent) in self.agents.iter() {
            for member in agent.memberships() {
                by_queue.entry(member.queue).or_default().push(key);
            }
        }

        for key in self.queues.keys() {
            self.set_members(key, &by_queue.remove(&key).unwrap_or_default());
        }
    }

    /// Returns an agent's index in a queue's member list, or `None` if the agent is not a member.
    pub(crate) fn member_position(&self, queue: QueueKey, agent: AgentKey) -> Option<u32> {
        let (members, order) = (&self.queues[queue].members, self.member_order(queue, agent)?);
        let position = members.partition_point(|it| self.member_order(queue, *it) < Some(order));
        debug_assert_eq!(members.get(position), Some(&agent), "the list is up to date");
        Some(position as u32)
    }

    /// Returns the key by which a queue's member list is sorted, or `None` for a non-member.
    pub(crate) fn member_order(&self, queue: QueueKey, agent: AgentKey) -> Option<(u8, u8, &str)> {
        let row = self.agents.get(agent)?;
        let member = row.membership(queue)?;
        Some((member.tier, u8::MAX - member.weight, &**row.name()))
    }

    /// Updates a queue's member list without reading the rows of all members. The member counts are
    /// already up to date.
    fn change_members(
        &mut self,
        key: QueueKey,
        MemberListChange { left, joined }: &MemberListChange,
    ) {
        let Some(queue) = self.queues.get(key) else { return };
        if joined.len() > INSERTIONS_MAX {
            let members: Vec<AgentKey> = queue.members.iter().chain(joined).copied().collect();
            return self.set_members(key, &members);
        }

        let last_chosen = self.last_chosen_member(key);
        let mut members = std::mem::take(&mut self.queues[key].members);
        if !left.is_empty() {
            members.retain(|agent| left.binary_search(agent).is_err());
        }
        for agent in joined {
            let order = self.member_order(key, *agent);
            let position = members.partition_point(|it| self.member_order(key, *it) < order);
            members.insert(position, *agent);
        }

        self.queues[key].members = members;
        self.queues[key].cursor = last_chosen.and_then(|agent| self.member_position(key, agent));
    }

    /// Returns the agent after whom round robin continues. That is the one who was chosen last or, if
    /// that agent has left the queue, the nearest earlier one who remains.
    fn last_chosen_member(&self, key: QueueKey) -> Option<AgentKey> {
        let queue = &self.queues[key];
        let earlier = queue.members.iter().take(queue.cursor? as usize + 1);
        earlier.rev().copied().find(|agent| self.member_order(key, *agent).is_some())
    }

    /// Sets a queue's member list to those of `agents` who are members, without duplicates.
    fn set_members(&mut self, key: QueueKey, agents: &[AgentKey]) {
        let with_order = |agent: &AgentKey| Some((self.member_order(key, *agent)?, *agent));
        let mut order: Vec<_> = agents.iter().filter_map(with_order).collect();
        // The stable sort is fast here, because only the new members are out of order.
        order.sort();
        order.dedup();
        let members: Vec<AgentKey> = order.into_iter().map(|(_, agent)| agent).collect();

        // A restored queue has its cursor before it has members.
        let last_chosen = self.last_chosen_member(key);
        let queue = &mut self.queues[key];
        if !queue.members.is_empty() {
            let position = last_chosen.and_then(|agent| members.iter().position(|it| *it == agent));
            queue.cursor = position.map(|at| at as u32);
        }

        queue.member_counts = MemberCounts::default();
        for agent in members.iter().map(|agent| &self.agents[*agent]) {
            let availability = agent.availability.of(queue.channel);
            if let Some(member) = agent.membership(key) {
                queue.member_counts[usize::from(member.tier)][availability as usize] += 1;
            }
        }
        queue.members = members;
    }
}
