//! Decides which tabs receive each change to a tenant's rows.
//!
//! Tabs are indexed by the topics of their own rows. A change therefore costs only as much as the
//! tabs that show it, and a new tab only as much as the rows that it shows.

use std::{
    collections::{BTreeMap, BTreeSet, HashMap, VecDeque},
    sync::Arc,
    time::Duration,
};

use api_types::v1::{DeskNotice, DeskNotices, DeskUpdate, ViewQuery, ViewTable};
use prost::Message as _;

use crate::{
    access::{Access, Visibility},
    row::{Row, Topic},
    state::{LiveState, RowChange, deduplicate},
    views::{ViewKey, Views},
};

/// How often [`Subscriptions::tick`] should be called.
pub const TICK_INTERVAL: Duration = Duration::from_millis(50);
/// The number of tabs that receive their first rows in one tick.
pub(crate) const ADMISSIONS_PER_TICK: usize = 100;
/// The number of their rows after which a tick admits no further tab. A user may be in every queue.
const ADMITTED_ROWS_PER_TICK: usize = 1_000;
/// The number of tabs above which changes to queues are sent only with the heartbeat. Each call
/// changes its queue several times, and each change concerns all of the queue's agents.
pub(crate) const COALESCE_THRESHOLD: usize = 1_000;
/// The time between heartbeats. It is just below the second after which an idle leader sends one.
const HEARTBEAT_MS: u64 = 900;

/// Identifies a browser tab.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct TabId {
    /// The stream of the tab's desk server.
    pub stream: u64,
    /// The tab's number on that stream.
    pub tab: u64,
}

/// Data for one or more tabs. Deliveries must reach a tab in order.
#[derive(Debug)]
pub struct Delivery {
    /// The recipients, in ascending order.
    pub tabs: Vec<TabId>,
    /// The data.
    pub payload: Payload,
    /// True if the delivery may be held back briefly, to be sent together with later ones.
    pub can_wait: bool,
}

/// The content of a [`Delivery`].
#[derive(Debug, Clone)]
pub enum Payload {
    /// An encoded `DeskUpdate` with own rows or notices.
    Update(Vec<u8>),
    /// An encoded `ViewUpdate`.
    View(Vec<u8>),
    /// Says that the data is still current.
    Heartbeat,
}

impl Payload {
    /// Returns the fields `update` and `view` of a `TabDelivery`.
    pub fn into_update_and_view(self) -> (Vec<u8>, Vec<u8>) {
        match self {
            Self::Update(update) => (update, Vec::new()),
            Self::View(view) => (Vec::new(), view),
            Self::Heartbeat => (Vec::new(), Vec::new()),
        }
    }
}

struct Tab<A> {
    access: A,
    views: Vec<(ViewKey, ViewQuery)>,
    notices: Vec<DeskNotice>,
}

/// The open tabs of one tenant.
pub struct Subscriptions<A> {
    tabs: HashMap<TabId, Tab<A>>,
    /// The tabs that have not received their first rows, oldest first. Some may have closed.
    waiting: VecDeque<TabId>,
    /// The tabs that have. Only these are in `by_topic` and `views`.
    admitted: BTreeSet<TabId>,
    by_topic: HashMap<Topic, BTreeSet<TabId>>,
    views: Views,
    /// The queues whose changes wait for the next heartbeat.
    changed_queues: BTreeMap<String, Arc<Row>>,
    heartbeat_ms: u64,
    /// The time of the latest tick.
    now_ms: u64,
    deliveries: Vec<Delivery>,
}

impl<A> Default for Subscriptions<A> {
    fn default() -> Self {
        Self {
            tabs: HashMap::new(),
            waiting: VecDeque::new(),
            admitted: BTreeSet::new(),
            by_topic: HashMap::new(),
            views: Views::default(),
            changed_queues: BTreeMap::new(),
            heartbeat_ms: 0,
            now_ms: 0,
            deliveries: Vec::new(),
        }
    }
}

impl<A: Access> Subscriptions<A> {
    /// Opens a tab, which receives its first rows in a later tick. If the tab is already open, its
    /// access is replaced, and it receives its own rows and its views again.
    pub fn open(&mut self, id: TabId, access: A) {
        let is_waiting = self.tabs.contains_key(&id) && !self.admitted.contains(&id);
        let (views, notices) = self.remove(id).map(|it| (it.views, it.notices)).unwrap_or_default();

        let scope = &access.viewer().scope;
        let views = views.into_iter().map(|(_, query)| (ViewKey::new(id, scope, &query), query));
        let views = views.collect();
        self.tabs.insert(id, Tab { access, views, notices });
        if !is_waiting {
            self.waiting.push_back(id);
        }
    }

    /// Closes a tab.
    pub fn close(&mut self, id: TabId) {
        self.remove(id);

        // Nothing leaves `waiting` while the tenant has no leader, however many tabs come and go.
        if self.waiting.len() > 2 * self.tabs.len() {
            self.waiting.retain(|id| self.tabs.contains_key(id));
        }
    }

    /// Replaces a tab's views with queries that have passed [`validate_views`](crate::validate_views).
    pub fn set_views(&mut self, id: TabId, queries: Vec<ViewQuery>) {
        let Some(tab) = self.tabs.get_mut(&id) else { return };
        let scope = &tab.access.viewer().scope;
        let views = queries.into_iter().map(|query| (ViewKey::new(id, scope, &query), query));
        let before = std::mem::replace(&mut tab.views, views.collect());
        if !self.admitted.contains(&id) {
            return;
        }

        for (key, _) in before.iter().filter(|view| !tab.views.contains(view)) {
            self.views.leave(key, id);
        }
        for (key, query) in tab.views.iter().filter(|view| !before.contains(view)) {
            self.views.join(key.clone(), query, id, self.now_ms);
        }
    }

    /// Sets the notices for a tab's user, and sends them if they have changed.
    pub fn set_notices(&mut self, id: TabId, notices: Vec<DeskNotice>) {
        let Some(tab) = self.tabs.get_mut(&id).filter(|tab| tab.notices != notices) else { return };
        tab.notices.clone_from(&notices);
        if self.admitted.contains(&id) {
            let notices = Some(DeskNotices { notices });
            let update = DeskUpdate { notices, ..DeskUpdate::default() };
            self.send(vec![id], Payload::Update(update.encode_to_vec()), false);
        }
    }

    /// Sends the changes that [`LiveState::apply`] has just returned. Call it after every update,
    /// because heartbeats follow the leader's updates, and stop when those stop.
    pub fn publish(&mut self, state: &LiveState, changes: &[RowChange]) {
        let is_busy = self.admitted.len() > COALESCE_THRESHOLD;
        for RowChange { before, after } in changes {
            let Some(row) = after.as_ref().or(before.as_ref()) else { continue };
            if row.table() == ViewTable::Queues {
                self.changed_queues.remove(row.key());
                if is_busy && before.is_some() && after.is_some() {
                    self.changed_queues.insert(row.key().to_owned(), Arc::clone(row));
                    continue;
                }
            }

            let owners = after.as_ref().map(|row| self.owners(row)).unwrap_or_default();
            if let Some(before) = before {
                let mut former = self.owners(before);
                former.retain(|id| owners.binary_search(id).is_err());
                if !former.is_empty() {
                    self.send(former, Payload::Update(before.encode_removal()), false);
                }
            }
            self.send_row(owners, row, false);
        }

        // A new leader's clock may be behind its predecessor's.
        if state.at_ms().abs_diff(self.heartbeat_ms) >= HEARTBEAT_MS {
            self.heartbeat_ms = state.at_ms();
            for row in std::mem::take(&mut self.changed_queues).into_values() {
                self.send_row(self.owners(&row), &row, true);
            }
            self.send(self.admitted.iter().copied().collect(), Payload::Heartbeat, true);
        }
    }

    /// Sends some waiting tabs their first rows, and takes a first step like [`Self::refresh_views`].
    /// `now_ms` comes from a clock that never goes back.
    pub fn tick(&mut self, state: &LiveState, now_ms: u64) -> bool {
        self.now_ms = now_ms;
        if state.version() == 0 {
            return false;
        }

        let mut rows = 0;
        for _ in 0..ADMISSIONS_PER_TICK {
            let Some(id) = self.waiting.pop_front() else { break };
            rows += self.admit(state, id);
            if rows >= ADMITTED_ROWS_PER_TICK {
                break;
            }
        }

        self.refresh_views(state)
    }

    /// Refreshes some of the views that were due at the latest tick. Returns true if more remain.
    pub fn refresh_views(&mut self, state: &LiveState) -> bool {
        let access_of = |id| self.tabs.get(&id).map(|tab| &tab.access);
        self.views.refresh(state, access_of, self.now_ms, &mut self.deliveries)
    }

    /// Returns what has become ready to send since the previous call.
    pub fn take_deliveries(&mut self) -> Vec<Delivery> {
        std::mem::take(&mut self.deliveries)
    }

    /// Returns a tab's access, so that it can be renewed in a way that changes no row's visibility.
    pub fn access_mut(&mut self, id: TabId) -> Option<&mut A> {
        self.tabs.get_mut(&id).map(|tab| &mut tab.access)
    }

    /// Returns the number of distinct views that are being computed.
    #[cfg(test)]
    pub(crate) fn view_count(&self) -> usize {
        self.views.len()
    }

    /// Sends a tab its own rows, and returns their number.
    fn admit(&mut self, state: &LiveState, id: TabId) -> usize {
        let Some(tab) = self.tabs.get(&id) else { return 0 };
        self.admitted.insert(id);

        let mut rows = Vec::new();
        for topic in tab.access.viewer().own_topics() {
            rows.extend(state.of_topic(&topic));
            self.by_topic.entry(topic).or_default().insert(id);
        }
        rows.retain(|row| tab.access.visibility(row) == Visibility::Full);
        deduplicate(&mut rows);

        for (key, query) in &tab.views {
            self.views.join(key.clone(), query, id, self.now_ms);
        }

        let notices = Some(DeskNotices { notices: tab.notices.clone() });
        let mut update =
            DeskUpdate { whole: true, notices, ..DeskUpdate::default() }.encode_to_vec();
        rows.iter().for_each(|row| update.extend_from_slice(row.encoded()));
        self.send(vec![id], Payload::Update(update), false);
        rows.len()
    }

    fn remove(&mut self, id: TabId) -> Option<Tab<A>> {
        let tab = self.tabs.remove(&id)?;
        self.admitted.remove(&id);
        tab.views.iter().for_each(|(key, _)| self.views.leave(key, id));
        for topic in tab.access.viewer().own_topics() {
            let Some(tabs) = self.by_topic.get_mut(&topic) else { continue };
            tabs.remove(&id);
            if tabs.is_empty() {
                self.by_topic.remove(&topic);
            }
        }
        Some(tab)
    }

    /// Returns the tabs that have a row among their own rows, in ascending order.
    fn owners(&self, row: &Row) -> Vec<TabId> {
        let may_see = |id: &TabId| {
            self.tabs.get(id).is_some_and(|tab| tab.access.visibility(row) == Visibility::Full)
        };
        let subscribed = row.topics().iter().filter_map(|topic| self.by_topic.get(topic)).flatten();
        let mut owners: Vec<TabId> = subscribed.copied().filter(may_see).collect();
        owners.sort_unstable();
        owners.dedup();
        owners
    }

    fn send_row(&mut self, tabs: Vec<TabId>, row: &Row, can_wait: bool) {
        // A row that nobody shows is never encoded.
        if !tabs.is_empty() {
            self.send(tabs, Payload::Update(row.encoded().to_vec()), can_wait);
        }
    }

    fn send(&mut self, tabs: Vec<TabId>, payload: Payload, can_wait: bool) {
        if !tabs.is_empty() {
            self.deliveries.push(Delivery { tabs, payload, can_wait });
        }
    }
}
