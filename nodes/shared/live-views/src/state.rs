//! A copy of one tenant's live rows, kept current by the updates of its shard leader.

use std::{
    collections::{BTreeMap, HashMap, HashSet},
    sync::Arc,
};

use api_types::v1::{DeskUpdate, ViewTable};

use crate::row::{Row, RowData, Topic};

/// A tenant's agents, queues, calls and voicemails.
#[derive(Debug, Default)]
pub struct LiveState {
    agents: BTreeMap<String, Arc<Row>>,
    queues: BTreeMap<String, Arc<Row>>,
    calls: BTreeMap<String, Arc<Row>>,
    voicemails: BTreeMap<u64, Arc<Row>>,
    by_topic: HashMap<Topic, Vec<Arc<Row>>>,
    at_ms: u64,
    version: u64,
}

/// A row that was added, changed or removed.
#[derive(Debug, Clone)]
pub struct RowChange {
    /// The earlier row, unless the row is new.
    pub before: Option<Arc<Row>>,
    /// The current row, unless the row was removed.
    pub after: Option<Arc<Row>>,
}

impl LiveState {
    /// Applies an update, and returns the rows that differ from before. A full state, as a new
    /// leader sends it, therefore costs the tabs no more than what has changed.
    pub fn apply(&mut self, update: DeskUpdate) -> Vec<RowChange> {
        let agents = update.agents.into_iter().map(|row| RowData::Agent(row.into()));
        let queues = update.queues.into_iter().map(|row| RowData::Queue(row.into()));
        let calls = update.calls.into_iter().map(|row| RowData::Call(row.into()));
        let voicemails = update.messages.into_iter().map(|row| RowData::Voicemail(row.into()));
        let rows: Vec<_> =
            agents.chain(queues).chain(calls).chain(voicemails).map(Row::new).collect();

        let mut gone: Vec<Arc<Row>> = Vec::new();
        if update.whole {
            let kept: HashSet<_> = rows.iter().map(|row| (row.table(), row.key())).collect();
            gone.extend(
                self.rows().filter(|row| !kept.contains(&(row.table(), row.key()))).cloned(),
            );
        }
        gone.extend(update.agents_gone.iter().filter_map(|key| self.agents.get(key)).cloned());
        gone.extend(update.queues_gone.iter().filter_map(|key| self.queues.get(key)).cloned());
        gone.extend(update.calls_gone.iter().filter_map(|key| self.calls.get(key)).cloned());
        gone.extend(update.messages_gone.iter().filter_map(|id| self.voicemails.get(id)).cloned());

        let mut changes: Vec<_> = gone.iter().filter_map(|row| self.remove(row)).collect();
        changes.extend(rows.into_iter().filter_map(|row| self.insert(row)));

        self.at_ms = update.at_ms;
        self.version += 1;
        changes
    }

    /// Returns all agents, queues, calls and voicemails, in that order.
    pub fn rows(&self) -> impl Iterator<Item = &Arc<Row>> {
        let named =
            [&self.agents, &self.queues, &self.calls].into_iter().flat_map(BTreeMap::values);
        named.chain(self.voicemails.values())
    }

    /// Returns the leader's time of the latest update in Unix milliseconds, or 0 before the first.
    pub const fn at_ms(&self) -> u64 {
        self.at_ms
    }

    /// Returns the number of updates that have been applied.
    pub(crate) const fn version(&self) -> u64 {
        self.version
    }

    pub(crate) fn agent_count(&self) -> usize {
        self.agents.len()
    }

    pub(crate) fn table(&self, table: ViewTable) -> Vec<&Arc<Row>> {
        match table {
            ViewTable::Agents => self.agents.values().collect(),
            ViewTable::Queues => self.queues.values().collect(),
            ViewTable::Calls => self.calls.values().collect(),
            ViewTable::Voicemails => self.voicemails.values().collect(),
            ViewTable::Unspecified => Vec::new(),
        }
    }

    pub(crate) fn get(&self, table: ViewTable, key: &str) -> Option<&Arc<Row>> {
        match table {
            ViewTable::Agents => self.agents.get(key),
            ViewTable::Queues => self.queues.get(key),
            ViewTable::Calls => self.calls.get(key),
            ViewTable::Voicemails => self.voicemails.get(&key.parse().ok()?),
            ViewTable::Unspecified => None,
        }
    }

    pub(crate) fn of_topic(&self, topic: &Topic) -> &[Arc<Row>] {
        self.by_topic.get(topic).map_or(&[], Vec::as_slice)
    }

    fn insert(&mut self, row: Arc<Row>) -> Option<RowChange> {
        if self.get(row.table(), row.key()) == Some(&row) {
            return None;
        }

        let (key, stored) = (row.key().to_owned(), Arc::clone(&row));
        let before = match row.data() {
            RowData::Agent(_) => self.agents.insert(key, stored),
            RowData::Queue(_) => self.queues.insert(key, stored),
            RowData::Call(_) => self.calls.insert(key, stored),
            RowData::Voicemail(voicemail) => self.voicemails.insert(voicemail.id, stored),
        };

        before.iter().for_each(|before| self.remove_from_topics(before));
        for topic in row.topics() {
            self.by_topic.entry(topic.clone()).or_default().push(Arc::clone(&row));
        }
        Some(RowChange { before, after: Some(row) })
    }

    fn remove(&mut self, row: &Row) -> Option<RowChange> {
        let before = match row.data() {
            RowData::Agent(_) => self.agents.remove(row.key()),
            RowData::Queue(_) => self.queues.remove(row.key()),
            RowData::Call(_) => self.calls.remove(row.key()),
            RowData::Voicemail(voicemail) => self.voicemails.remove(&voicemail.id),
        }?;
        self.remove_from_topics(&before);
        Some(RowChange { before: Some(before), after: None })
    }

    fn remove_from_topics(&mut self, row: &Arc<Row>) {
        for topic in row.topics() {
            let Some(rows) = self.by_topic.get_mut(topic) else { continue };
            let position = rows.iter().position(|known| Arc::ptr_eq(known, row));
            debug_assert!(position.is_some(), "a stored row is listed under each of its topics");
            if let Some(position) = position {
                rows.swap_remove(position);
            }
            if rows.is_empty() {
                self.by_topic.remove(topic);
            }
        }
    }
}

/// Removes the repetitions of rows that were found under several topics.
pub(crate) fn deduplicate(rows: &mut Vec<&Arc<Row>>) {
    rows.sort_unstable_by_key(|row| Arc::as_ptr(row));
    rows.dedup_by_key(|row| Arc::as_ptr(row));
}
