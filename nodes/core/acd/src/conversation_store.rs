//! Stores the routing state of the open conversations, and the position in the message journal.
//!
//! A tenant can have hundreds of thousands of open conversations, so every lookup has an index.

mod conversation;
pub(crate) mod conversation_snapshot_format;

use std::collections::{BTreeMap, BTreeSet, HashMap};

use core_types::v1::{ConversationState, ConversationUpdate};

use crate::deterministic_hashers::BuildCallIdHasher;
use crate::invariants::ensure;
use crate::slab_table::{AgentKey, ConversationKey, QueueKey, SlabTable};
use crate::{Name, Timestamp};
pub(crate) use conversation::{Contact, OpenConversation, RoutingState, RuleState};

/// The states of an open conversation.
pub(crate) const OPEN_STATES: [ConversationState; 5] = [
    ConversationState::Queued,
    ConversationState::Offered,
    ConversationState::Active,
    ConversationState::WaitingForCustomer,
    ConversationState::WrapUp,
];

/// Conversations in the order of [`OpenConversation::since`].
pub(crate) type ConversationList = BTreeSet<(Timestamp, ConversationKey)>;

#[derive(Clone, Debug, Default)]
pub(crate) struct ConversationStore {
    rows: SlabTable<ConversationKey, OpenConversation>,
    indexes: Indexes,
    /// The position in the message journal up to which updates have been applied.
    pub(crate) position: u64,
    /// The updates for inboxes that the shard does not know. A mailbox can deliver its first message
    /// before the shard has received its Inbox document.
    pub(crate) unrouted: Vec<ConversationUpdate>,
    /// When the inboxes of those updates count as deleted.
    pub(crate) unrouted_until: Option<Timestamp>,
    /// The agents who may have to give up offers or conversations. It is empty between commands.
    pub(crate) agents_to_review: Vec<AgentKey>,
}

#[derive(Clone, Debug, Default, PartialEq)]
struct Indexes {
    by_id: HashMap<u64, ConversationKey, BuildCallIdHasher>,
    /// No list in this map or the next is empty.
    by_queue: BTreeMap<(QueueKey, ConversationState), ConversationList>,
    by_agent: BTreeMap<(Name, ConversationState), ConversationList>,
    /// The number of each queue's conversations that can still be answered within the service level.
    undecided: BTreeMap<QueueKey, u64>,
    /// The number of visits in progress, by queue, the start of their interval, and whether they are overdue.
    waiting_visits: BTreeMap<(QueueKey, Timestamp, bool), u64>,
    /// The conversations whose flows wait for the leader.
    due_flows: ConversationList,
}

/// The fields of a conversation that decide its place in the indexes.
#[derive(PartialEq)]
struct IndexEntry {
    queue: QueueKey,
    state: ConversationState,
    since: Timestamp,
    agent: Option<Name>,
    is_undecided: bool,
    is_visiting: bool,
    is_flow_due: bool,
}

impl ConversationStore {
    fn from_rows(rows: SlabTable<ConversationKey, OpenConversation>) -> Self {
        ConversationStore { indexes: Indexes::of(&rows), rows, ..Self::default() }
    }

    pub(crate) fn find(&self, id: u64) -> Option<ConversationKey> {
        self.indexes.by_id.get(&id).copied()
    }

    pub(crate) fn insert(&mut self, row: OpenConversation) -> ConversationKey {
        let (id, entry) = (row.id, IndexEntry::of(&row));
        let key = self.rows.insert(row);
        let replaced = self.indexes.by_id.insert(id, key);
        debug_assert!(replaced.is_none(), "a conversation is open only once");
        self.indexes.add(key, entry);
        key
    }

    pub(crate) fn remove(&mut self, key: ConversationKey) -> OpenConversation {
        let row = self.rows.remove(key);
        self.indexes.by_id.remove(&row.id);
        self.indexes.remove(key, IndexEntry::of(&row));
        row
    }

    /// Changes a conversation, and keeps the indexes up to date.
    pub(crate) fn update(
        &mut self,
        key: ConversationKey,
        change: impl FnOnce(&mut OpenConversation),
    ) {
        let row = &mut self.rows[key];
        let before = IndexEntry::of(row);
        change(row);

        let after = IndexEntry::of(row);
        if after != before {
            self.indexes.remove(key, before);
            self.indexes.add(key, after);
        }
    }

    /// Returns the history of a conversation for modification. No index depends on it.
    pub(crate) fn contact_mut(&mut self, key: ConversationKey) -> &mut Contact {
        &mut self.rows[key].contact
    }

    /// Returns the deadline for which a conversation's timer is set.
    pub(crate) fn timer_mut(&mut self, key: ConversationKey) -> &mut Option<Timestamp> {
        &mut self.rows[key].timer
    }

    /// Returns the conversations of each queue in each state.
    pub(crate) fn lists(
        &self,
    ) -> impl Iterator<Item = (QueueKey, ConversationState, &ConversationList)> {
        self.indexes.by_queue.iter().map(|((queue, state), list)| (*queue, *state, list))
    }

    pub(crate) fn of_queue(
        &self,
        queue: QueueKey,
        state: ConversationState,
    ) -> Option<&ConversationList> {
        self.indexes.by_queue.get(&(queue, state))
    }

    /// Returns the conversations in a state whose [`OpenConversation::agent`] is this one.
    pub(crate) fn of_agent(
        &self,
        agent: &Name,
        state: ConversationState,
    ) -> Option<&ConversationList> {
        self.indexes.by_agent.get(&(agent.clone(), state))
    }

    /// Returns the conversations whose flows wait for the leader, oldest first.
    pub(crate) fn due_flows(&self) -> impl Iterator<Item = &OpenConversation> {
        self.indexes.due_flows.iter().map(|(_, key)| &self.rows[*key])
    }

    /// Returns the number of a queue's conversations that agents handle.
    pub(crate) fn active_count(&self, queue: QueueKey) -> u32 {
        self.of_queue(queue, ConversationState::Active).map_or(0, |list| list.len() as u32)
    }

    /// Returns the number of a queue's conversations that can still be answered within its service
    /// level threshold.
    pub(crate) fn undecided_count(&self, queue: QueueKey) -> u64 {
        self.indexes.undecided.get(&queue).copied().unwrap_or(0)
    }

    /// Returns a queue's visits in progress as the start of an interval in which some began, whether
    /// those are overdue, and their number.
    pub(crate) fn waiting_visits(
        &self,
        queue: QueueKey,
    ) -> impl Iterator<Item = (Timestamp, bool, u64)> {
        let visits = self.indexes.waiting_visits.range((queue, 0, false)..=(queue, u64::MAX, true));
        visits.map(|(&(_, from, is_overdue), &count)| (from, is_overdue, count))
    }

    /// Has an agent's offers and conversations checked before the next distribution.
    pub(crate) fn schedule_agent_review(&mut self, agent: AgentKey) {
        if !self.rows.is_empty() {
            self.agents_to_review.push(agent);
        }
    }

    pub(crate) fn begin_freeze(&mut self) {
        self.rows.begin_freeze();
    }

    pub(crate) fn read_frozen(
        &mut self,
        slots_max: usize,
        write: impl FnMut(u32, &OpenConversation),
    ) -> bool {
        self.rows.read_frozen(slots_max, write)
    }

    pub(crate) fn check_indexes(&self) -> Result<(), String> {
        ensure!(self.indexes.by_id.len() == self.rows.len(), "a conversation is open twice");
        ensure!(self.indexes == Indexes::of(&self.rows), "an index of conversations is wrong");
        Ok(())
    }
}

/// Returns a copy of a list's keys, so that a loop over them can change the conversations.
pub(crate) fn keys_of(list: Option<&ConversationList>) -> Vec<ConversationKey> {
    list.into_iter().flatten().map(|(_, key)| *key).collect()
}

impl std::ops::Deref for ConversationStore {
    type Target = SlabTable<ConversationKey, OpenConversation>;

    fn deref(&self) -> &Self::Target {
        &self.rows
    }
}

impl IndexEntry {
    fn of(row: &OpenConversation) -> Self {
        IndexEntry {
            queue: row.item.queue,
            state: row.state.public(),
            since: row.since,
            agent: row.agent.clone(),
            is_undecided: row.overdue_at.is_some(),
            is_visiting: row.state.is_in_queue() && !row.is_return,
            is_flow_due: row.is_flow_due(),
        }
    }

    fn visit_key(&self) -> Option<(QueueKey, Timestamp, bool)> {
        let from = self.since - self.since % crate::tenant_limits::INTERVAL_MS;
        self.is_visiting.then_some((self.queue, from, !self.is_undecided))
    }
}

impl Indexes {
    fn of(rows: &SlabTable<ConversationKey, OpenConversation>) -> Self {
        let mut indexes = Indexes::default();
        for (key, row) in rows.iter() {
            indexes.by_id.insert(row.id, key);
            indexes.add(key, IndexEntry::of(row));
        }
        indexes
    }

    fn add(&mut self, key: ConversationKey, entry: IndexEntry) {
        if entry.is_flow_due {
            self.due_flows.insert((entry.since, key));
        }
        if let Some(visit) = entry.visit_key() {
            *self.waiting_visits.entry(visit).or_default() += 1;
        }
        let IndexEntry { queue, state, since, agent, is_undecided, .. } = entry;
        self.by_queue.entry((queue, state)).or_default().insert((since, key));
        if let Some(agent) = agent {
            self.by_agent.entry((agent, state)).or_default().insert((since, key));
        }
        if is_undecided {
            *self.undecided.entry(queue).or_default() += 1;
        }
    }

    fn remove(&mut self, key: ConversationKey, entry: IndexEntry) {
        self.due_flows.remove(&(entry.since, key));
        if let Some(visit) = entry.visit_key() {
            uncount(&mut self.waiting_visits, &visit);
        }
        let IndexEntry { queue, state, since, agent, is_undecided, .. } = entry;
        unlist(&mut self.by_queue, &(queue, state), (since, key));
        if let Some(agent) = agent {
            unlist(&mut self.by_agent, &(agent, state), (since, key));
        }
        if is_undecided {
            uncount(&mut self.undecided, &queue);
        }
    }
}

fn uncount<K: Ord>(counts: &mut BTreeMap<K, u64>, key: &K) {
    if let Some(count) = counts.get_mut(key) {
        *count -= 1;
        if *count == 0 {
            counts.remove(key);
        }
    }
}

fn unlist<K: Ord>(
    lists: &mut BTreeMap<K, ConversationList>,
    owner: &K,
    entry: (Timestamp, ConversationKey),
) {
    let Some(list) = lists.get_mut(owner) else { return };
    let was_listed = list.remove(&entry);
    debug_assert!(was_listed, "an indexed field changes only through `update`");
    if list.is_empty() {
        lists.remove(owner);
    }
}
