//! Work items, and their positions in queues.

use crate::slab_table::SlabKey as _;
use crate::{
    AgentKey, CHANNELS, Channel, ItemKey, QueueKey, RequirementsId, Router, TIERS, Timestamp,
};

/// An item's position in a queue. The lowest key is served first.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct QueueSortKey {
    /// The item's priority, where 1 is the highest.
    pub priority: u8,
    /// The time at which the item joined, minus its boost. It is stored, so that later
    /// configuration changes do not reorder items.
    pub effective_join_ms: i64,
    /// The router's sequence number, which breaks ties.
    pub sequence: u64,
}

/// The only agent who may take an item for now.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct PreferredAgent {
    /// The agent, who need not be a member of the queue.
    pub agent: AgentKey,
    /// The time at which the client will open the item to other agents.
    pub until: Option<Timestamp>,
    /// The reason for the preference.
    pub preference: AgentPreference,
}

/// The reason why an item goes to one particular agent. The discriminants are stored in snapshots.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AgentPreference {
    /// The agent served this customer before.
    Sticky = 1,
    /// The customer addressed this agent.
    Direct = 2,
    /// The agent or a supervisor picked the item.
    Pull = 3,
}

/// What the router must know about a piece of work: its position, and who may take it.
///
/// The client stores this with the rest of the item. To change a queued item, it dequeues the item
/// and enqueues it again.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct WorkItem {
    /// The primary queue.
    pub queue: QueueKey,
    /// Further queues whose members may take the item.
    pub extra_queues: Vec<QueueKey>,
    /// The item's position in all of those queues.
    pub sort_key: QueueSortKey,
    /// The time at which the item began to wait.
    pub joined_at: Timestamp,
    /// The skills that an agent needs.
    pub requirements: RequirementsId,
    /// The highest tier for which the item has waited long enough.
    pub tier: u8,
    /// The only agent who may take the item.
    pub preferred_agent: Option<PreferredAgent>,
    /// An agent who must not be offered the item.
    pub excluded_agent: Option<AgentKey>,
}

impl WorkItem {
    /// Returns the queues in which the item is listed, the primary one first. An item that waits
    /// for one agent is only in that queue.
    pub(crate) fn queues(&self) -> impl Iterator<Item = QueueKey> + '_ {
        let extra = if self.preferred_agent.is_some() { &[][..] } else { &self.extra_queues };
        std::iter::once(self.queue).chain(extra.iter().copied())
    }

    pub(crate) fn waiting_list_key(&self) -> WaitingListKey {
        match self.preferred_agent {
            Some(preferred) => WaitingListKey::Preferred(preferred.agent),
            None => WaitingListKey::Shared {
                requirements: self.requirements,
                tier: self.tier,
                excluded_agent: self.excluded_agent,
            },
        }
    }
}

/// The state of a queued item. It keeps its position in every state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ItemState {
    /// The item is routable.
    Waiting,
    /// The client has postponed the item, so agents do not find it. A distribution that was
    /// already due for the item still takes place.
    Deferred,
    /// The item's wait has not begun, so it does not count as queued.
    Scheduled,
    /// An external routing service is choosing an agent.
    AwaitingDecision,
    /// The item is offered to agents, or the client cannot deliver it at the moment.
    Held,
}

/// Identifies one of a queue's waiting lists. Items share a list if the same agents may take them,
/// so an agent needs to look only at the first item of each list.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum WaitingListKey {
    Shared { requirements: RequirementsId, tier: u8, excluded_agent: Option<AgentKey> },
    Preferred(AgentKey),
}

#[derive(Clone, Debug)]
pub(crate) struct QueuedItem {
    pub(crate) item: WorkItem,
    pub(crate) state: ItemState,
}

/// The queued items, indexed by channel and then by slot.
#[derive(Clone, Debug, Default)]
pub(crate) struct ItemTable([Vec<Option<QueuedItem>>; CHANNELS]);

impl ItemTable {
    #[inline]
    pub(crate) fn get(&self, key: ItemKey) -> Option<&QueuedItem> {
        self.0[key.channel().index()].get(key.slot() as usize)?.as_ref()
    }

    pub(crate) fn iter(&self) -> impl Iterator<Item = (ItemKey, &QueuedItem)> {
        Channel::all().flat_map(move |channel| {
            let rows = (0..).zip(&self.0[channel.index()]);
            rows.filter_map(move |(slot, row)| Some((ItemKey::new(channel, slot), row.as_ref()?)))
        })
    }

    fn insert(&mut self, key: ItemKey, queued: QueuedItem) {
        let rows = &mut self.0[key.channel().index()];
        let slot = key.slot() as usize;
        if rows.len() <= slot {
            rows.resize(slot + 1, None);
        }
        rows[slot] = Some(queued);
    }

    fn remove(&mut self, key: ItemKey) -> Option<QueuedItem> {
        self.0[key.channel().index()].get_mut(key.slot() as usize)?.take()
    }
}

impl std::ops::Index<ItemKey> for ItemTable {
    type Output = WorkItem;

    #[inline]
    fn index(&self, key: ItemKey) -> &WorkItem {
        &self.get(key).expect("the item must be queued").item
    }
}

impl<A: Clone, Q: Clone> Router<A, Q> {
    /// Creates an item that requires no skills and is behind all equal items that were created
    /// before it.
    pub fn new_item(&mut self, queue: QueueKey, priority: u8, joined_at: Timestamp) -> WorkItem {
        let sequence = self.next_sequence();
        WorkItem {
            queue,
            extra_queues: Vec::new(),
            sort_key: QueueSortKey { priority, effective_join_ms: joined_at as i64, sequence },
            joined_at,
            requirements: RequirementsId::default(),
            tier: 1,
            preferred_agent: None,
            excluded_agent: None,
        }
    }

    /// Credits an item with extra waiting time.
    pub fn boost(&self, item: &mut WorkItem, boost_ms: u64) {
        // Agents multiply waiting time by the ageing factor, which must not apply to the boost.
        let ageing = self.queues[item.queue].config.ageing_permille.max(1);
        let credit_ms = boost_ms.saturating_mul(1000) / ageing;
        item.sort_key.effective_join_ms -= credit_ms.min(i64::MAX as u64 / 2) as i64;
    }

    /// Returns the highest tier for which an item has waited long enough at `now`.
    pub fn due_tier(&self, item: &WorkItem, now: Timestamp) -> u8 {
        let due = self.later_tiers(item).filter(|(_, opens_at)| *opens_at <= now);
        due.last().map_or(item.tier, |(tier, _)| tier)
    }

    /// Returns the time at which the next tier opens for an item.
    pub fn next_tier_at(&self, item: &WorkItem) -> Option<Timestamp> {
        self.later_tiers(item).next().map(|(_, opens_at)| opens_at)
    }

    /// Returns the tiers above the item's own that have a delay, and the times at which they open.
    fn later_tiers(&self, item: &WorkItem) -> impl Iterator<Item = (u8, Timestamp)> {
        let delays = &self.queues[item.queue].config.tier_delays_ms;
        (item.tier + 1..TIERS as u8)
            .filter_map(|tier| Some((tier, item.joined_at + delays[usize::from(tier)]?)))
    }

    /// Returns a queued item and its state, or `None` if it is not queued.
    pub fn queued_item(&self, key: ItemKey) -> Option<(&WorkItem, ItemState)> {
        self.items.get(key).map(|queued| (&queued.item, queued.state))
    }

    /// Puts an item into its queues, replacing an earlier version of it. A waiting item is routed
    /// by the next distribution.
    pub fn enqueue(&mut self, key: ItemKey, item: WorkItem, state: ItemState) {
        self.unlist(key);
        let queued = QueuedItem { item, state };
        let item = &queued.item;

        for queue in item.queues() {
            let Some(queue) = self.queues.rows.get_mut(queue) else { continue };
            debug_assert_eq!(queue.channel, key.channel(), "a queue serves one channel");
            if state == ItemState::Scheduled {
                queue.scheduled.insert(item.sort_key, key);
                continue;
            }
            queue.by_join_time.insert((item.joined_at, key));
            if state == ItemState::Waiting {
                let list = queue.waiting_lists.entry(item.waiting_list_key()).or_default();
                list.insert(item.sort_key, key);
            } else {
                queue.held.insert(item.sort_key, key);
            }
        }

        if state == ItemState::Waiting {
            self.worklist.items.push(key);
            if let Some(preferred) = item.preferred_agent {
                let preferred_in = &mut self.agents[preferred.agent].preferred_in;
                if !preferred_in.contains(&item.queue) {
                    preferred_in.push(item.queue);
                }
            }
        }
        self.items.insert(key, queued);
    }

    /// Takes an item out of its queues, if it is in them.
    pub fn dequeue(&mut self, key: ItemKey) {
        let Some(queued) = self.unlist(key) else { return };

        // Pending decisions are limited, so an available agent may now serve another item.
        if queued.state == ItemState::AwaitingDecision {
            for queue in queued.item.queues() {
                let pool = self.queues.get(queue).and_then(|it| it.pool(queued.item.requirements));
                self.worklist.agents.extend(pool.and_then(|pool| pool.ready.values().next()));
            }
        }
    }

    /// Changes the state of a queued item.
    pub(crate) fn set_item_state(&mut self, key: ItemKey, state: ItemState) {
        let queued = self.unlist(key).expect("the item must be queued");
        self.enqueue(key, queued.item, state);
    }

    /// Removes an item from the item table and from every list that it is in.
    fn unlist(&mut self, key: ItemKey) -> Option<QueuedItem> {
        let queued = self.items.remove(key)?;
        let item = &queued.item;
        let list_key = item.waiting_list_key();
        let mut emptied_list = false;

        for queue_key in item.queues() {
            let Some(queue) = self.queues.rows.get_mut(queue_key) else { continue };
            if queued.state == ItemState::Scheduled {
                queue.scheduled.remove(&item.sort_key);
                continue;
            }
            queue.by_join_time.remove(&(item.joined_at, key));
            if queued.state != ItemState::Waiting {
                let removed = queue.held.remove(&item.sort_key);
                debug_assert_eq!(removed, Some(key), "a position belongs to one item");
                continue;
            }

            let Some(list) = queue.waiting_lists.get_mut(&list_key) else { continue };
            let was_listed = list.remove(item.sort_key);
            debug_assert!(was_listed, "a waiting item is in the lists of all its queues");
            if list.is_empty() {
                queue.waiting_lists.remove(&list_key);
                emptied_list = true;
                if let WaitingListKey::Preferred(agent) = list_key
                    && let Some(agent) = self.agents.rows.get_mut(agent)
                {
                    agent.preferred_in.retain(|other| *other != queue_key);
                }
            }
        }

        if emptied_list && key.channel() != Channel::EMAIL {
            self.reconsider_held_back_agents();
        }
        Some(queued)
    }
}
