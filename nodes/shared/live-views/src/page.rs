//! Filters, counts and sorts a table to find the page of one view.
//!
//! Rows are reduced to what the user may see before anything else happens to them. Otherwise the
//! order or the number of matches would reveal a hidden field.

use std::{
    cmp::Ordering,
    collections::{BTreeMap, BTreeSet, HashSet},
    sync::Arc,
};

use api_types::v1::{
    ActiveAlert, AlertSeverity, Channel, DeskAgent, DeskCall, ViewColumn, ViewQuery,
    ViewStateCount, ViewTable, ViewThresholds, ViewTitle, ViewUpdate,
};

use crate::{
    access::{Access, Scope, Visibility},
    fold_for_search,
    query::SORT_COLUMNS_MAX,
    row::{Row, RowData, Topic, placed_by},
    state::{LiveState, deduplicate},
};

/// Agents' states, from the most available to the least.
const STATE_ORDER: [&str; 9] = [
    "ready",
    "reserved",
    "talking",
    "held",
    "consulting",
    "wrap-up",
    "not-ready",
    "offline",
    "logged-out",
];

/// The result of a view.
#[derive(Debug, Default, PartialEq)]
pub(crate) struct Page {
    /// The keys, totals and titles, without any rows.
    pub(crate) summary: ViewUpdate,
    /// The page's rows, followed by the calls of its agents.
    pub(crate) rows: Vec<Arc<Row>>,
}

/// The rows that one user may see.
pub(crate) struct VisibleRows<'a, A> {
    pub(crate) state: &'a LiveState,
    pub(crate) access: &'a A,
    /// True if the user's own row is reduced like a colleague's, so that agents can share the view.
    pub(crate) is_directory: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum SortValue<'a> {
    Number(u64),
    Text(&'a str),
}

impl<'a, A: Access> VisibleRows<'a, A> {
    /// Returns the page of a view, and the number of rows that were examined for it.
    pub(crate) fn page(&self, query: &ViewQuery) -> (Page, usize) {
        let candidates = self.candidates(query);
        let examined = candidates.len();

        let queues: HashSet<&str> = query.queues.iter().map(String::as_str).collect();
        let visible = candidates.into_iter().filter_map(|row| self.visible(row));
        let mut rows: Vec<_> = visible.filter(|row| is_selected(row, query, &queues)).collect();
        let mut summary = totals(&rows, query);

        for term in &query.search {
            let text = fold_for_search(&term.text);
            rows.retain(|row| self.contains(row, &text) || has_state(row, &term.states));
        }
        if let Some(thresholds) = &query.thresholds {
            rows.retain(|row| self.has_reached(row, thresholds));
        }
        if query.alert_severity() != AlertSeverity::Unspecified {
            rows.retain(|row| self.alert_severity(row) >= query.alert_severity());
        }
        summary.total = rows.len() as u32;

        if query.table() == ViewTable::Agents && query.limit == 0 && !query.keys.is_empty() {
            rows.sort_unstable_by_key(|row| row.key());
            summary.agent_titles = rows.into_iter().map(title_of).collect();
            return (Page { summary, rows: Vec::new() }, examined);
        }

        let mut rows = self.sorted_page(rows, query);
        summary.keys = rows.iter().map(|row| row.key().to_owned()).collect();
        let mut calls: Vec<_> = rows.iter().flat_map(|row| self.calls_of(row)).collect();
        calls.sort_unstable_by_key(|call| call.key());
        calls.dedup_by_key(|call| Arc::as_ptr(call));
        rows.extend(calls);
        summary.agent_titles = self.agent_titles(&rows);

        (Page { summary, rows: rows.into_iter().cloned().collect() }, examined)
    }

    /// Returns the rows that the view might show. For a user with limited access, their number
    /// does not depend on the size of the tenant.
    fn candidates(&self, query: &ViewQuery) -> Vec<&'a Arc<Row>> {
        let (state, table, viewer) = (self.state, query.table(), self.access.viewer());
        let teams = match &viewer.scope {
            _ if !query.keys.is_empty() => {
                let mut rows = query.keys.iter().filter_map(|key| state.get(table, key)).collect();
                deduplicate(&mut rows);
                return rows;
            }
            Scope::Tenant | Scope::Wallboard if table == ViewTable::Agents => {
                return self.members_of(&query.queues);
            }
            Scope::Tenant | Scope::Wallboard => return state.table(table),
            Scope::Agent if table == ViewTable::Agents => return state.table(table),
            Scope::Teams(teams) if table != ViewTable::Queues => teams.as_slice(),
            // The user's own topics include the queues of their teams.
            Scope::Agent | Scope::Teams(_) => &[],
        };

        let members = teams.iter().flat_map(|team| state.of_topic(&Topic::Team(team.clone())));
        let members = members.map(|agent| Topic::Agent(agent.key().to_owned()));
        let unassigned = viewer.queues.iter().cloned().map(Topic::UnassignedCalls);
        let assigned = viewer.owned_queues.iter().cloned().map(Topic::AssignedCalls);
        let topics = viewer.own_topics().chain(members).chain(unassigned).chain(assigned);

        let rows = topics.flat_map(|topic| state.of_topic(&topic));
        let mut rows = rows.filter(|row| row.table() == table).collect();
        deduplicate(&mut rows);
        rows
    }

    /// Returns the agents of some queues, or all agents if no queue is given.
    fn members_of(&self, queues: &[String]) -> Vec<&'a Arc<Row>> {
        if queues.is_empty() {
            return self.state.table(ViewTable::Agents);
        }

        let of_queue = |queue: &String| self.state.of_topic(&Topic::QueueMembers(queue.clone()));
        let lists: Vec<_> = queues.iter().map(of_queue).collect();
        // Where agents serve many queues, the whole table is shorter than the lists together.
        if lists.iter().map(|list| list.len()).sum::<usize>() > self.state.agent_count() {
            return self.state.table(ViewTable::Agents);
        }

        let mut rows = lists.into_iter().flatten().collect();
        deduplicate(&mut rows);
        rows
    }

    fn visible(&self, row: &'a Arc<Row>) -> Option<&'a Arc<Row>> {
        match self.access.visibility(row) {
            Visibility::Full if self.is_directory => Visibility::Colleague.apply(row),
            visibility => visibility.apply(row),
        }
    }

    fn get(&self, table: ViewTable, key: &str) -> Option<&'a Arc<Row>> {
        self.visible(self.state.get(table, key)?)
    }

    fn calls_of(&self, row: &'a Row) -> impl Iterator<Item = &'a Arc<Row>> {
        let calls = if let RowData::Agent(agent) = row.data() { &agent.calls[..] } else { &[] };
        calls.iter().filter_map(|call| self.get(ViewTable::Calls, call))
    }

    /// Returns whether a row, or the queue or agent that it shows, contains a lowercase text.
    fn contains(&self, row: &Row, text: &str) -> bool {
        let related_contains = |(table, name): (ViewTable, &str)| match self.get(table, name) {
            Some(related) if table == ViewTable::Queues => related.search_text().contains(text),
            // An agent's team and reason code are not shown beside a call.
            Some(related) => fold_for_search(related.title()).contains(text),
            None => fold_for_search(name).contains(text),
        };
        row.search_text().contains(text)
            || [queue_column(row), agent_column(row)].into_iter().flatten().any(related_contains)
    }

    /// Returns when the row's current activity began. A hold or a consultation changes an agent's
    /// state, but does not restart the conversation.
    fn since_ms(&self, row: &'a Row) -> u64 {
        let first_set = |times: &[u64]| times.iter().copied().find(|ms| *ms > 0).unwrap_or(0);
        match row.data() {
            RowData::Agent(agent) if is_in_conversation(agent) => {
                let call = agent.calls.first().and_then(|call| self.get(ViewTable::Calls, call));
                match call.map(|call| call.data()) {
                    Some(RowData::Call(call)) => first_set(&[call.talks_since_ms, agent.since_ms]),
                    _ => agent.since_ms,
                }
            }
            RowData::Agent(agent) => agent.since_ms,
            RowData::Call(call) => {
                first_set(&[call.talks_since_ms, call.waits_since_ms, call.since_ms])
            }
            RowData::Voicemail(voicemail) => voicemail.left_ms,
            RowData::Queue(_) => 0,
        }
    }

    fn has_reached(&self, row: &'a Row, thresholds: &ViewThresholds) -> bool {
        let threshold = match row.data() {
            RowData::Agent(agent) if is_in_conversation(agent) => thresholds.talking_ms,
            RowData::Agent(agent) if agent.state == "wrap-up" => thresholds.wrap_up_ms,
            RowData::Agent(agent) if agent.state == "not-ready" => thresholds.not_ready_ms,
            RowData::Call(call) if call.talks_since_ms > 0 => thresholds.talking_ms,
            RowData::Call(call) if call.waits_since_ms > 0 && !call.callback => {
                thresholds.waiting_ms
            }
            _ => None,
        };
        threshold.is_some_and(|ms| self.state.at_ms().saturating_sub(self.since_ms(row)) >= ms)
    }

    /// Returns the severity of the row's most serious alert.
    fn alert_severity(&self, row: &Row) -> AlertSeverity {
        let highest = |alerts: &[ActiveAlert]| alerts.iter().map(ActiveAlert::severity).max();
        let has_passed = |at_ms: u64| (1..=self.state.at_ms()).contains(&at_ms);
        let severity = match row.data() {
            RowData::Agent(agent) => highest(&agent.alerts),
            RowData::Queue(queue) => highest(&queue.alerts),
            RowData::Call(call) => match call.alert_times {
                Some(times) if has_passed(times.critical_at_ms) => Some(AlertSeverity::Critical),
                Some(times) if has_passed(times.warning_at_ms) => Some(AlertSeverity::Warning),
                _ => None,
            },
            RowData::Voicemail(_) => None,
        };
        severity.unwrap_or_default()
    }

    fn sort_value(&self, row: &'a Row, column: ViewColumn) -> SortValue<'a> {
        let title = |related: Option<(ViewTable, &'a str)>| {
            let title = |(table, name)| self.get(table, name).map_or(name, |row| row.sort_title());
            SortValue::Text(related.map_or("", title))
        };
        match (column, row.data()) {
            (ViewColumn::Title, _) => SortValue::Text(row.sort_title()),
            (ViewColumn::Duration, _) => SortValue::Number(u64::MAX - self.since_ms(row)),
            (ViewColumn::Queue, _) => title(queue_column(row)),
            (ViewColumn::Agent, _) => title(agent_column(row)),
            (ViewColumn::State, RowData::Agent(agent)) => {
                let rank = STATE_ORDER.iter().position(|state| *state == shown_state(agent));
                SortValue::Number(rank.unwrap_or(STATE_ORDER.len()) as u64)
            }
            (ViewColumn::State, RowData::Call(call)) => SortValue::Text(shown_call_state(call)),
            (ViewColumn::State, RowData::Voicemail(it)) => SortValue::Number(it.state() as u64),
            (ViewColumn::Team, RowData::Agent(agent)) => SortValue::Text(&agent.team),
            (ViewColumn::Answered, RowData::Agent(it)) => SortValue::Number(it.answered.into()),
            (ViewColumn::Answered, RowData::Queue(it)) => SortValue::Number(it.answered.into()),
            (ViewColumn::Priority, RowData::Call(call)) => SortValue::Number(call.priority.into()),
            (ViewColumn::Length, RowData::Voicemail(it)) => SortValue::Number(it.length_ms),
            _ => SortValue::Number(0),
        }
    }

    /// Returns the rows of the requested page in order. The other pages are not sorted.
    fn sorted_page(&self, rows: Vec<&'a Arc<Row>>, query: &ViewQuery) -> Vec<&'a Arc<Row>> {
        let start = query.offset as usize;
        let end = start.saturating_add(query.limit as usize).min(rows.len());
        if start >= end {
            return Vec::new();
        }

        type Entry<'a> = ([SortValue<'a>; SORT_COLUMNS_MAX], &'a str, &'a Arc<Row>);
        let entry = |row: &'a Arc<Row>| -> Entry<'a> {
            let column = |index: usize| query.order_by.get(index).map(|order| order.column());
            let value = |index| self.sort_value(row, column(index).unwrap_or_default());
            (std::array::from_fn(value), row.sort_title(), row)
        };
        let compare = |one: &Entry<'a>, other: &Entry<'a>| {
            let columns = query.order_by.iter().zip(one.0.iter().zip(&other.0));
            let mut orderings = columns.map(|(order, (one, other))| match order.descending {
                true => other.cmp(one),
                false => one.cmp(other),
            });
            let by_columns = orderings.find(|it| it.is_ne()).unwrap_or(Ordering::Equal);
            by_columns.then_with(|| one.1.cmp(other.1)).then_with(|| one.2.key().cmp(other.2.key()))
        };

        let mut entries: Vec<_> = rows.into_iter().map(entry).collect();
        entries.select_nth_unstable_by(end - 1, compare);
        entries[..end].select_nth_unstable_by(start, compare);
        entries[start..end].sort_unstable_by(compare);
        entries[start..end].iter().map(|(_, _, row)| *row).collect()
    }

    fn agent_titles(&self, rows: &[&'a Arc<Row>]) -> Vec<ViewTitle> {
        let mut names = BTreeSet::new();
        for row in rows {
            match row.data() {
                RowData::Agent(agent) => names.extend(agent.monitoring.iter().map(|it| &it.agent)),
                RowData::Call(call) => {
                    names.extend(&call.hands);
                    names.extend([&call.agent, &call.placed_by, &call.calling]);
                }
                RowData::Voicemail(voicemail) => names.extend([&voicemail.agent, &voicemail.by]),
                RowData::Queue(_) => {}
            }
        }

        let agents = names.into_iter().filter_map(|name| self.get(ViewTable::Agents, name));
        agents.map(title_of).collect()
    }
}

fn title_of(row: &Arc<Row>) -> ViewTitle {
    ViewTitle { name: row.key().to_owned(), title: row.title().to_owned() }
}

fn is_selected(row: &Row, query: &ViewQuery, queues: &HashSet<&str>) -> bool {
    let is_chosen = |queue: &String| queues.contains(queue.as_str());
    match row.data() {
        _ if row.is_done() => false,
        // A deactivated user can be looked up, and is listed until their last call ends.
        RowData::Agent(agent) if agent.deactivated && agent.state == "logged-out" => {
            let is_looked_up = !query.keys.is_empty() || !query.search.is_empty();
            is_looked_up && !query.logged_in && queues.is_empty() && query.not_in_queue.is_empty()
        }
        RowData::Agent(agent) if query.logged_in && agent.state == "logged-out" => false,
        RowData::Agent(agent) if agent.queues.contains(&query.not_in_queue) => false,
        _ if queues.is_empty() => true,
        RowData::Agent(agent) => agent.queues.iter().any(is_chosen),
        RowData::Queue(queue) => is_chosen(&queue.name),
        RowData::Call(call) => is_chosen(&call.queue),
        RowData::Voicemail(voicemail) => is_chosen(&voicemail.queue),
    }
}

/// Returns the figures that describe a table before it is searched.
fn totals(rows: &[&Arc<Row>], query: &ViewQuery) -> ViewUpdate {
    let mut counts = BTreeMap::<&str, u32>::new();
    let mut teams = BTreeSet::new();
    for row in rows {
        let RowData::Agent(agent) = row.data() else { continue };
        *counts.entry(shown_state(agent)).or_default() += 1;
        if query.with_teams && !agent.team.is_empty() {
            teams.insert(&agent.team);
        }
    }

    let count = |(state, count): (&str, u32)| ViewStateCount { state: state.to_owned(), count };
    ViewUpdate {
        id: query.id.clone(),
        unfiltered_total: rows.len() as u32,
        state_counts: counts.into_iter().map(count).collect(),
        teams: teams.into_iter().cloned().collect(),
        ..ViewUpdate::default()
    }
}

fn has_state(row: &Row, states: &[String]) -> bool {
    states.iter().any(|state| match row.data() {
        RowData::Agent(agent) => state == shown_state(agent) || *state == agent.reason,
        RowData::Call(call) => state == shown_call_state(call),
        RowData::Voicemail(voicemail) => state == voicemail.state().as_str_name(),
        RowData::Queue(_) => false,
    })
}

/// Returns the queue of a call, or the mailbox of a voicemail.
fn queue_column(row: &Row) -> Option<(ViewTable, &str)> {
    match row.data() {
        RowData::Call(call) => Some((ViewTable::Queues, &call.queue)),
        RowData::Voicemail(it) if it.agent.is_empty() => Some((ViewTable::Queues, &it.queue)),
        RowData::Voicemail(voicemail) => Some((ViewTable::Agents, &voicemail.agent)),
        RowData::Agent(_) | RowData::Queue(_) => None,
    }
}

/// Returns the agent who handles a call or has claimed a voicemail.
fn agent_column(row: &Row) -> Option<(ViewTable, &str)> {
    let name = match row.data() {
        RowData::Call(call) if call.hands.iter().any(|it| it == placed_by(call)) => placed_by(call),
        RowData::Call(call) => &call.agent,
        RowData::Voicemail(voicemail) => &voicemail.by,
        RowData::Agent(_) | RowData::Queue(_) => return None,
    };
    Some((ViewTable::Agents, name))
}

fn is_in_conversation(agent: &DeskAgent) -> bool {
    matches!(agent.state.as_str(), "talking" | "held" | "consulting")
}

/// Returns an agent's state. An agent who is ready, but has neither a phone that can ring nor a text
/// queue, is offline.
fn shown_state(agent: &DeskAgent) -> &str {
    let is_reachable = agent.reachable || agent.channels().any(|it| it != Channel::Voice);
    if agent.state == "ready" && !is_reachable { "offline" } else { &agent.state }
}

/// Returns a call's state, or the stage of a campaign call that has not been answered.
fn shown_call_state(call: &DeskCall) -> &str {
    let card = call.campaign.as_ref().filter(|card| card.stage != "answered");
    card.map_or(&call.state, |card| &card.stage)
}
