//! Verifies the router's indexes against the agents and items from which they are derived.

use std::collections::BTreeMap;

use crate::queue::MemberCounts;
use crate::work_items::WaitingListKey;
use crate::{
    Agent, AgentKey, AssignmentStage, ItemKey, ItemState, NextPresence, QueueKey, QueueSortKey,
    Router, Timestamp,
};

macro_rules! ensure {
    ($holds:expr, $($what:tt)*) => { if !$holds { return Err(format!($($what)*)); } };
}

/// An item's place in a queue. The list is `None` for an item that is not routable.
type Place = (QueueKey, Option<WaitingListKey>, QueueSortKey, ItemKey);

impl<A: Clone, Q: Clone> Router<A, Q> {
    /// Verifies all invariants after a distribution. This is slow, and meant for tests and restores.
    ///
    /// # Errors
    /// Returns a description of the first violation.
    pub fn check(&self, now: Timestamp) -> Result<(), String> {
        ensure!(!self.needs_distribution(), "a distribution is due");
        ensure!(self.state_changes.is_empty(), "a state change was not polled");
        self.check_members()?;
        self.check_waiting_lists()?;
        self.check_pools()?;

        for (key, agent) in self.agents.iter() {
            let checked = self.check_agent(key, agent, now);
            checked.map_err(|what| format!("agent {}: {what}", agent.name()))?;
        }
        Ok(())
    }

    fn check_agent(&self, key: AgentKey, agent: &Agent<A>, now: Timestamp) -> Result<(), String> {
        let status = &agent.status;
        ensure!(self.agents.find(agent.name()) == Some(key), "the name index entry is wrong");
        ensure!(status.since.max(status.counted_until) <= now, "the state began in the future");
        ensure!(agent.until().is_none_or(|until| until > now), "a pause or wrap-up is overdue");
        let availability = status.availability(&agent.config, &self.interruptions);
        ensure!(agent.availability == availability, "stale availability");

        let offers = status.assigned.iter().filter(|it| it.stage == AssignmentStage::Reserved);
        ensure!(offers.count() <= 1, "has several open offers");
        ensure!(
            status.next_presence == NextPresence::Ready
                || !status.assigned.is_empty()
                || agent.is_in_wrap_up()
                || status.next_presence != NextPresence::LoggedOut && status.delays_break(),
            "a break or logout is pending without an item or a wrap-up"
        );
        ensure!(
            !status.is_retired || !status.assigned.is_empty() && status.memberships.is_empty(),
            "still exists after removal"
        );

        let missed = self.best_available_item(key, now);
        ensure!(missed.is_none(), "is available while an eligible item waits: {missed:?}");
        Ok(())
    }

    fn check_members(&self) -> Result<(), String> {
        let mut expected: BTreeMap<QueueKey, (Vec<AgentKey>, MemberCounts)> = BTreeMap::new();
        for (key, agent) in self.agents.iter() {
            for member in agent.memberships() {
                let availability = agent.availability.of(self.queues[member.queue].channel);
                let (members, counts) = expected.entry(member.queue).or_default();
                members.push(key);
                counts[usize::from(member.tier)][availability as usize] += 1;
            }
        }

        for (key, queue) in self.queues.iter() {
            let name = queue.name();
            let (members, counts) = expected.remove(&key).unwrap_or_default();
            let mut listed = queue.members.clone();
            listed.sort_unstable();
            ensure!(self.queues.find(name) == Some(key), "queue {name}: wrong name index entry");
            ensure!(listed == members, "queue {name}: the member list is wrong");
            let is_sorted = queue.members.is_sorted_by_key(|it| self.member_order(key, *it));
            ensure!(is_sorted, "queue {name}: the member list is not sorted");
            ensure!(queue.member_counts == counts, "queue {name}: the member counts are wrong");
        }
        Ok(())
    }

    fn check_waiting_lists(&self) -> Result<(), String> {
        let mut expected: Vec<Place> = Vec::new();
        for (key, queued) in self.items.iter() {
            let item = &queued.item;
            let list = (queued.state == ItemState::Waiting).then(|| item.waiting_list_key());
            expected.extend(item.queues().map(|queue| (queue, list, item.sort_key, key)));
        }
        expected.sort_unstable();

        let mut listed: Vec<Place> = Vec::new();
        for (key, queue) in self.queues.iter() {
            let name = queue.name();
            let indexed = queue.by_join_time.len();
            ensure!(indexed == queue.queued_count(), "queue {name}: the join time index is wrong");

            let first = listed.len();
            let unroutable = queue.held.iter().chain(&queue.scheduled);
            listed.extend(unroutable.map(|(sort_key, item)| (key, None, *sort_key, *item)));
            listed[first..].sort_unstable();
            for (list_key, list) in &queue.waiting_lists {
                listed.extend(list.iter().map(|(at, item)| (key, Some(*list_key), at, item)));
                if let WaitingListKey::Preferred(agent) = list_key {
                    let agent = self.agents.get(*agent);
                    let is_known = agent.is_some_and(|agent| agent.preferred_in.contains(&key));
                    ensure!(is_known, "queue {name}: an item is unknown to its preferred agent");
                }
            }
        }
        ensure!(listed == expected, "the queues list {listed:?} instead of {expected:?}");
        Ok(())
    }

    /// Checks that the pools hold exactly the available agents who meet their requirements.
    fn check_pools(&self) -> Result<(), String> {
        let mut entries = 0;
        for (key, agent) in self.agents.iter() {
            let name = agent.name();
            let queues = agent.memberships().iter().map(|member| &self.queues[member.queue]);
            let queues = queues.filter(|queue| agent.is_available(queue.channel));
            let pools = queues.flat_map(|queue| &queue.pools);
            let expected = pools.filter(|pool| agent.meets(pool.requirements)).count();
            let own = &agent.status.pool_entries;
            ensure!(own.len() == expected, "agent {name}: is not in {expected} pools: {own:?}");

            for entry in own {
                let queue = self.queues.get(entry.queue);
                let pool = queue.and_then(|queue| queue.pools.get(usize::from(entry.pool)));
                let listed = pool.and_then(|pool| pool.ready.get(&entry.rank));
                ensure!(listed == Some(&key), "agent {name}: a pool entry does not match its pool");
            }
            entries += own.len();
        }

        let pools = self.queues.iter().flat_map(|(_, queue)| &queue.pools);
        let pooled: usize = pools.map(|pool| pool.ready.len()).sum();
        ensure!(pooled == entries, "the pools hold {pooled} entries instead of {entries}");
        Ok(())
    }
}
