//! Keeps the open views current. Tabs with equal access and equal queries share one computation.

use std::{
    collections::{BTreeSet, HashMap, HashSet},
    sync::Arc,
};

use api_types::v1::{DeskCall, ViewQuery, ViewTable, ViewUpdate};
use prost::Message as _;

use crate::{
    access::{Access, Scope},
    page::{Page, VisibleRows},
    row::RowData,
    state::LiveState,
    subscriptions::{Delivery, Payload, TabId},
};

/// The number of rows after which one step starts no further view. It takes a few milliseconds, for
/// which an offer may have to wait.
const ROWS_PER_STEP: usize = 2_000;
/// The cost of a view apart from the rows that it examines, in rows.
const ROWS_PER_VIEW: usize = 100;
/// The time between two refreshes of a view grows with the tenant, by a millisecond for each agent,
/// from this time to the next.
const REFRESH_MS_MIN: u64 = 200;
const REFRESH_MS_MAX: u64 = 1_000;

/// The tabs that may share a view.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
enum Audience {
    Tenant,
    Wallboards,
    Agents,
    Tab(TabId),
}

/// Identifies a view by its audience and its encoded query.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub(crate) struct ViewKey(Audience, Arc<[u8]>);

impl ViewKey {
    pub(crate) fn new(tab: TabId, scope: &Scope, query: &ViewQuery) -> Self {
        let audience = match scope {
            Scope::Tenant => Audience::Tenant,
            Scope::Wallboard => Audience::Wallboards,
            Scope::Agent if query.table() == ViewTable::Agents => Audience::Agents,
            Scope::Agent | Scope::Teams(_) => Audience::Tab(tab),
        };
        Self(audience, query.encode_to_vec().into())
    }
}

#[derive(Default)]
struct View {
    query: ViewQuery,
    /// The tabs that have `page`.
    tabs: BTreeSet<TabId>,
    /// The tabs that wait for their first page.
    new_tabs: BTreeSet<TabId>,
    page: Page,
    /// The version of the state from which `page` was computed.
    version: Option<u64>,
    due_ms: u64,
}

/// The open views of one tenant.
#[derive(Default)]
pub(crate) struct Views(HashMap<ViewKey, View>);

impl Views {
    #[cfg(test)]
    pub(crate) fn len(&self) -> usize {
        self.0.len()
    }

    pub(crate) fn join(&mut self, key: ViewKey, query: &ViewQuery, tab: TabId, now_ms: u64) {
        let new = || View { query: query.clone(), due_ms: now_ms, ..View::default() };
        self.0.entry(key).or_insert_with(new).new_tabs.insert(tab);
    }

    pub(crate) fn leave(&mut self, key: &ViewKey, tab: TabId) {
        let Some(view) = self.0.get_mut(key) else { return };
        view.tabs.remove(&tab);
        view.new_tabs.remove(&tab);
        if view.tabs.is_empty() && view.new_tabs.is_empty() {
            self.0.remove(key);
        }
    }

    /// Refreshes the views that are due, longest overdue first, and sends new tabs their first page.
    /// Returns true if it has left some for another step.
    pub(crate) fn refresh<'a, A: Access + 'a>(
        &mut self,
        state: &LiveState,
        access_of: impl Fn(TabId) -> Option<&'a A>,
        now_ms: u64,
        deliveries: &mut Vec<Delivery>,
    ) -> bool {
        let is_due = |view: &View| view.due_ms <= now_ms && view.version != Some(state.version());
        let mut due: Vec<_> = self.0.iter_mut().filter(|(_, view)| is_due(view)).collect();
        due.sort_unstable_by_key(|(_, view)| view.due_ms);

        let refresh_ms = (state.agent_count() as u64).clamp(REFRESH_MS_MIN, REFRESH_MS_MAX);
        let mut work = 0;
        let mut has_more = false;
        for (ViewKey(audience, _), view) in due {
            if work >= ROWS_PER_STEP {
                has_more = true;
                break;
            }
            // All tabs of a view see the same rows, so the access of any of them will do.
            let tab = view.tabs.first().or(view.new_tabs.first());
            let Some(access) = tab.and_then(|tab| access_of(*tab)) else { continue };
            let rows = VisibleRows { state, access, is_directory: *audience == Audience::Agents };
            let (page, examined) = rows.page(&view.query);
            work += examined + ROWS_PER_VIEW;

            if page != view.page && !view.tabs.is_empty() {
                let update = update_between(&view.page, &page);
                deliveries.push(delivery(&view.tabs, &update));
            }
            view.page = page;
            view.version = Some(state.version());
            view.due_ms = now_ms + refresh_ms;
        }

        let is_awaited = |view: &&mut View| view.version.is_some() && !view.new_tabs.is_empty();
        for view in self.0.values_mut().filter(is_awaited) {
            let update = update_between(&Page::default(), &view.page);
            let update = ViewUpdate { query: Some(view.query.clone()), ..update };
            deliveries.push(delivery(&view.new_tabs, &update));
            view.tabs.extend(std::mem::take(&mut view.new_tabs));
        }
        has_more
    }
}

fn delivery(tabs: &BTreeSet<TabId>, update: &ViewUpdate) -> Delivery {
    let payload = Payload::View(update.encode_to_vec());
    Delivery { tabs: tabs.iter().copied().collect(), payload, can_wait: false }
}

/// Returns the update that turns one page into the next.
fn update_between(before: &Page, page: &Page) -> ViewUpdate {
    // Rows are immutable, and `before` keeps its rows alive, so an equal address is an equal row.
    let known: HashSet<_> = before.rows.iter().map(Arc::as_ptr).collect();

    let mut update = page.summary.clone();
    for row in page.rows.iter().filter(|row| !known.contains(&Arc::as_ptr(row))) {
        match row.data().clone() {
            RowData::Agent(agent) => update.agents.push(*agent),
            RowData::Queue(queue) => update.queues.push(*queue),
            RowData::Call(call) => {
                let (kept, steps, notes) = Default::default();
                update.calls.push(DeskCall { kept, steps, notes, ..*call });
            }
            RowData::Voicemail(voicemail) => update.messages.push(*voicemail),
        }
    }
    update
}
