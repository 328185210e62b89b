//! A queue: its waiting items, its members and its pools of available agents.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::{Deref, DerefMut};

use crate::agent_pools::AgentPool;
use crate::waiting_list::WaitingList;
use crate::work_items::WaitingListKey;
use crate::{
    Agent, AgentAvailability, AgentKey, Channel, ItemKey, Membership, Name, QueueConfig,
    QueueSortKey, RequirementsId, TIERS, Timestamp,
};

/// The number of a queue's members, indexed by tier and then by availability.
pub(crate) type MemberCounts = [[u32; AgentAvailability::COUNT]; TIERS];

/// The number of some of a queue's members with each availability.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AvailabilityCounts(pub(crate) [u32; AgentAvailability::COUNT]);

impl AvailabilityCounts {
    /// Returns the number of members with this availability.
    pub fn of(&self, availability: AgentAvailability) -> u32 {
        self.0[availability as usize]
    }

    /// Returns the number of members who are logged in.
    pub fn logged_in(&self) -> u32 {
        self.0.iter().sum::<u32>() - self.of(AgentAvailability::LoggedOut)
    }
}

/// The part of a queue that a snapshot must store, so that its strategy continues where it was.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QueueStatus {
    /// The position in the member list of the agent who got the last offer, for round robin.
    pub cursor: Option<u32>,
    /// The requirements of each pool of agents, and the number with which a random strategy's last
    /// winner was chosen there. The first pool requires no skills.
    pub pools: Vec<(RequirementsId, u64)>,
}

impl Default for QueueStatus {
    fn default() -> Self {
        QueueStatus { cursor: None, pools: vec![(RequirementsId::default(), 0)] }
    }
}

/// A queue. It dereferences to `Q`, the data that the client keeps for each queue.
#[derive(Clone, Debug)]
pub struct Queue<Q> {
    name: Name,
    pub(crate) channel: Channel,
    pub(crate) config: QueueConfig,
    /// The routable items, grouped by which agents may take them. No list is empty.
    pub(crate) waiting_lists: BTreeMap<WaitingListKey, WaitingList>,
    /// The items that keep their position but are not routable, for example because they are
    /// offered.
    pub(crate) held: BTreeMap<QueueSortKey, ItemKey>,
    /// The items whose wait has not begun.
    pub(crate) scheduled: BTreeMap<QueueSortKey, ItemKey>,
    /// All items by the time at which they joined. The waiting lists cannot tell which has waited
    /// longest, because they are sorted by priority and boost.
    pub(crate) by_join_time: BTreeSet<(Timestamp, ItemKey)>,
    /// The available members, in one pool for each set of requirements that was asked for.
    pub(crate) pools: Vec<AgentPool>,
    pub(crate) members: Vec<AgentKey>,
    pub(crate) member_counts: MemberCounts,
    pub(crate) cursor: Option<u32>,
    /// True while only the items that wait for one agent are offered.
    pub(crate) is_paused: bool,
    data: Q,
}

impl<Q> Queue<Q> {
    /// Creates a queue from a snapshot, for [`Router::restore`](crate::Router::restore).
    pub fn restore(
        name: Name,
        channel: Channel,
        config: QueueConfig,
        status: &QueueStatus,
        data: Q,
    ) -> Self {
        let pool = |&(requirements, random_floor)| AgentPool::new(requirements, random_floor);
        Queue {
            name,
            channel,
            config,
            waiting_lists: BTreeMap::new(),
            held: BTreeMap::new(),
            scheduled: BTreeMap::new(),
            by_join_time: BTreeSet::new(),
            pools: status.pools.iter().map(pool).collect(),
            members: Vec::new(),
            member_counts: MemberCounts::default(),
            cursor: status.cursor,
            is_paused: false,
            data,
        }
    }

    /// Returns the queue's unique name.
    pub fn name(&self) -> &Name {
        &self.name
    }

    /// Returns the channel of the queue's items.
    pub fn channel(&self) -> Channel {
        self.channel
    }

    /// Returns true after [`Router::set_queue_paused`](crate::Router::set_queue_paused) has paused
    /// the queue.
    pub fn is_paused(&self) -> bool {
        self.is_paused
    }

    /// Pauses a queue that is being restored.
    pub fn restore_paused(&mut self, is_paused: bool) {
        self.is_paused = is_paused;
    }

    /// Returns the queue's settings.
    pub fn config(&self) -> &QueueConfig {
        &self.config
    }

    /// Replaces the queue's settings. If the order of its agents changes, call
    /// [`Router::rerank_agents`](crate::Router::rerank_agents) before the next distribution.
    pub fn set_config(&mut self, config: QueueConfig) {
        self.config = config;
    }

    /// Returns everything that a snapshot must store.
    pub fn status(&self) -> QueueStatus {
        let pools = self.pools.iter().map(|pool| (pool.requirements, pool.random_floor));
        QueueStatus { cursor: self.cursor, pools: pools.collect() }
    }

    /// Returns the number of routable items.
    pub fn waiting_count(&self) -> usize {
        self.waiting_lists.values().map(WaitingList::len).sum()
    }

    /// Returns the number of items that keep their position but are not routable.
    pub fn held_count(&self) -> usize {
        self.held.len()
    }

    /// Returns the number of all items in the queue.
    pub fn queued_count(&self) -> usize {
        self.waiting_count() + self.held_count()
    }

    /// Returns the number of queued items ahead of this sort key.
    pub fn count_ahead(&self, sort_key: QueueSortKey) -> usize {
        let waiting = self.waiting_lists.values().map(|list| list.count_ahead(sort_key));
        waiting.sum::<usize>() + self.held.range(..sort_key).count()
    }

    /// Returns all queued items, list by list. It is cheaper than [`Queue::items_in_order`].
    pub fn items(&self) -> impl Iterator<Item = (QueueSortKey, ItemKey)> + '_ {
        let held = self.held.iter().map(|(sort_key, item)| (*sort_key, *item));
        self.waiting_lists.values().flat_map(WaitingList::iter).chain(held)
    }

    /// Returns all queued items by position, followed by the scheduled ones.
    pub fn items_in_order(&self) -> Vec<(QueueSortKey, ItemKey)> {
        let mut items: Vec<_> = self.items().collect();
        items.sort_unstable();
        items.extend(self.scheduled.iter().map(|(sort_key, item)| (*sort_key, *item)));
        items
    }

    /// Returns the time at which the longest-waiting item joined.
    pub fn oldest_join_time(&self) -> Option<Timestamp> {
        self.by_join_time.first().map(|(joined_at, _)| *joined_at)
    }

    /// Returns the members, sorted by tier, weight and name.
    pub fn members(&self) -> &[AgentKey] {
        &self.members
    }

    /// Returns the members who were available at the last distribution and still are, in the order
    /// of the strategy.
    pub fn ready_agents(&self) -> impl Iterator<Item = AgentKey> + '_ {
        self.pools[0].ready.values().copied()
    }

    /// Returns the number of members with this availability.
    pub fn count(&self, availability: AgentAvailability) -> u32 {
        self.member_counts.iter().map(|tier| tier[availability as usize]).sum()
    }

    /// Returns the number of members who are logged in.
    pub fn logged_in(&self) -> u32 {
        (1..TIERS as u8).map(|tier| self.logged_in_at(tier)).sum()
    }

    /// Returns the highest tier that may take an item that has waited long enough for `tier`. The
    /// result can exceed `tier`, because no item waits at a tier in which nobody is logged in.
    pub fn open_tier(&self, tier: u8) -> u8 {
        let mut open = tier;
        while let Some(next_delay) = self.config.tier_delays_ms.get(usize::from(open) + 1)
            && (next_delay.is_none() || self.logged_in_at(open) == 0)
        {
            open += 1;
        }
        open
    }

    fn logged_in_at(&self, tier: u8) -> u32 {
        let counts = &self.member_counts[usize::from(tier)];
        counts.iter().sum::<u32>() - counts[AgentAvailability::LoggedOut as usize]
    }

    /// Returns the requirements of the routable items, except those that wait for one agent.
    pub fn waiting_requirements(&self) -> BTreeSet<RequirementsId> {
        let shared = self.waiting_lists.keys().map_while(|list| match list {
            WaitingListKey::Shared { requirements, .. } => Some(*requirements),
            WaitingListKey::Preferred(_) => None,
        });
        shared.collect()
    }

    /// Returns the lists whose items the members may take. A paused queue has none.
    #[inline]
    pub(crate) fn shared_lists(&self) -> impl Iterator<Item = (&WaitingListKey, &WaitingList)> {
        // The shared lists sort first, so the lists of preferred agents are never visited.
        let is_shared = |list: &WaitingListKey| matches!(list, WaitingListKey::Shared { .. });
        self.waiting_lists.iter().take_while(move |(list, _)| is_shared(list) && !self.is_paused)
    }

    /// Returns true if a member has the skills and the tier for the items of a shared list.
    #[inline]
    pub(crate) fn admits<A>(
        &self,
        key: AgentKey,
        agent: &Agent<A>,
        member: &Membership,
        list: WaitingListKey,
    ) -> bool {
        let WaitingListKey::Shared { requirements, tier, excluded_agent } = list else {
            return false;
        };
        agent.meets(requirements)
            && excluded_agent != Some(key)
            && (tier >= member.tier || self.open_tier(tier) >= member.tier)
    }

    pub(crate) fn pool(&self, requirements: RequirementsId) -> Option<&AgentPool> {
        self.pools.iter().find(|pool| pool.requirements == requirements)
    }
}

impl<Q> Deref for Queue<Q> {
    type Target = Q;

    fn deref(&self) -> &Q {
        &self.data
    }
}

impl<Q> DerefMut for Queue<Q> {
    fn deref_mut(&mut self) -> &mut Q {
        &mut self.data
    }
}
