//! Tests what tabs show, by applying their deliveries as a browser does.

mod random_changes;

use std::{cell::Cell, collections::BTreeMap, rc::Rc};

use api_types::v1::{
    Channel, DeskAgent, DeskCall, DeskQueue, DeskUpdate, ViewColumn, ViewOrder, ViewQuery,
    ViewSearchTerm, ViewTable, ViewThresholds, ViewUpdate,
};
use prost::Message as _;

use crate::{
    subscriptions::{ADMISSIONS_PER_TICK, COALESCE_THRESHOLD},
    *,
};

/// A user whose access follows the node's rules. An agent's team is the first letter of the name.
#[derive(Clone)]
struct User {
    viewer: Viewer,
    /// Counts the visibility checks of all users, as a measure of work.
    checks: Rc<Cell<usize>>,
}

impl User {
    fn sees(&self, row: &RowData) -> Visibility {
        let Viewer { name, queues, scope, .. } = &self.viewer;
        let has_agent = |agent: &String| {
            agent == name || matches!(scope, Scope::Teams(teams) if teams.contains(&team_of(agent)))
        };
        let is_visible = match (scope, row) {
            (Scope::Tenant, _) => true,
            (Scope::Wallboard, row) => matches!(row, RowData::Agent(_) | RowData::Queue(_)),
            (Scope::Agent, RowData::Agent(it)) if it.name != *name => return Visibility::Colleague,
            (_, RowData::Agent(agent)) => has_agent(&agent.name),
            (_, RowData::Queue(queue)) => queues.contains(&queue.name),
            (_, RowData::Call(call)) => {
                let by_queue =
                    if *scope == Scope::Agent { call.callback } else { call.hands.is_empty() };
                call.hands.iter().any(has_agent) || by_queue && queues.contains(&call.queue)
            }
            (_, RowData::Voicemail(it)) => has_agent(&it.agent) || queues.contains(&it.queue),
        };
        if is_visible { Visibility::Full } else { Visibility::Hidden }
    }
}

impl Access for User {
    fn viewer(&self) -> &Viewer {
        &self.viewer
    }

    fn visibility(&self, row: &Row) -> Visibility {
        self.checks.set(self.checks.get() + 1);
        self.sees(row.data())
    }
}

type Rows = BTreeMap<(ViewTable, String), RowData>;

#[derive(Default)]
struct Browser {
    own: Rows,
    views: BTreeMap<String, (ViewUpdate, Rows)>,
    bytes: usize,
}

impl Browser {
    fn receive(&mut self, payload: &Payload) {
        match payload {
            Payload::Update(bytes) => {
                self.bytes += bytes.len();
                merge(&mut self.own, DeskUpdate::decode(&bytes[..]).expect("a valid update"));
            }
            Payload::View(bytes) => {
                let update = ViewUpdate::decode(&bytes[..]).expect("a valid view update");
                let (summary, rows) = self.views.entry(update.id.clone()).or_default();
                let ViewUpdate { agents, calls, queues, messages, query, .. } = update.clone();
                let whole = query.is_some();
                merge(rows, DeskUpdate { whole, agents, calls, queues, messages, ..no_change() });

                let mut shown = update.keys.clone();
                for ((_, key), row) in &*rows {
                    if let (RowData::Agent(agent), true) = (row, update.keys.contains(key)) {
                        shown.extend(agent.calls.clone());
                    }
                }
                rows.retain(|(_, key), _| shown.contains(key));
                *summary = update;
            }
            Payload::Heartbeat => {}
        }
    }
}

fn merge(rows: &mut Rows, update: DeskUpdate) {
    if update.whole {
        rows.clear();
    }
    for row in update.agents {
        rows.insert((ViewTable::Agents, row.name.clone()), RowData::Agent(row.into()));
    }
    for row in update.queues {
        rows.insert((ViewTable::Queues, row.name.clone()), RowData::Queue(row.into()));
    }
    for row in update.calls {
        rows.insert((ViewTable::Calls, row.call.clone()), RowData::Call(row.into()));
    }
    for row in update.messages {
        rows.insert((ViewTable::Voicemails, row.id.to_string()), RowData::Voicemail(row.into()));
    }
    for (table, keys) in [
        (ViewTable::Agents, update.agents_gone),
        (ViewTable::Queues, update.queues_gone),
        (ViewTable::Calls, update.calls_gone),
        (ViewTable::Voicemails, update.messages_gone.iter().map(u64::to_string).collect()),
    ] {
        keys.into_iter().for_each(|key| drop(rows.remove(&(table, key))));
    }
}

#[derive(Default)]
struct Centre {
    state: LiveState,
    tabs: Subscriptions<User>,
    browsers: BTreeMap<u64, Browser>,
    checks: Rc<Cell<usize>>,
    now_ms: u64,
}

impl Centre {
    /// Returns a tenant with two queues and this many agents, who are called `a0`, `a1` and so on.
    fn with_agents(count: usize) -> Self {
        let agents = (0..count).map(|n| agent(&format!("a{n}"), "ready")).collect();
        let mut centre = Self { now_ms: 1_000_000, ..Self::default() };
        centre.apply(DeskUpdate {
            agents,
            queues: vec![queue("q0", 0), queue("q1", 0)],
            ..no_change()
        });
        centre
    }

    fn open(&mut self, tab: u64, name: &str, queues: &[&str], scope: Scope) -> User {
        let queues = queues.iter().map(ToString::to_string).collect();
        let viewer = Viewer { name: name.to_owned(), queues, owned_queues: Vec::new(), scope };
        let user = User { viewer, checks: Rc::clone(&self.checks) };
        self.tabs.open(id(tab), user.clone());
        self.browsers.entry(tab).or_default();
        user
    }

    fn apply(&mut self, update: DeskUpdate) -> usize {
        let changes = self.state.apply(DeskUpdate { at_ms: self.now_ms, ..update });
        self.tabs.publish(&self.state, &changes);
        self.deliver()
    }

    /// Lets time pass, with a heartbeat from the leader and one tick.
    fn pass(&mut self, ms: u64) {
        self.now_ms += ms;
        self.apply(no_change());
        self.tabs.tick(&self.state, self.now_ms);
        while self.tabs.refresh_views(&self.state) {}
        self.deliver();
    }

    /// Hands the deliveries to the browsers, and returns their number.
    fn deliver(&mut self) -> usize {
        let deliveries = self.tabs.take_deliveries();
        for delivery in &deliveries {
            for id in &delivery.tabs {
                self.browsers.get_mut(&id.tab).expect("the tab is open").receive(&delivery.payload);
            }
        }
        deliveries.len()
    }

    /// Opens a view in a tab, and returns its first page.
    fn view(&mut self, tab: u64, query: ViewQuery) -> ViewUpdate {
        self.tabs.set_views(id(tab), vec![query]);
        self.pass(1_000);
        self.browsers[&tab].views[""].0.clone()
    }
}

const fn id(tab: u64) -> TabId {
    TabId { stream: 0, tab }
}

fn no_change() -> DeskUpdate {
    DeskUpdate::default()
}

fn team_of(agent: &str) -> String {
    agent.chars().take(1).collect()
}

fn agent(name: &str, state: &str) -> DeskAgent {
    let (team, state) = (team_of(name), state.to_owned());
    DeskAgent { name: name.to_owned(), team, state, reachable: true, ..DeskAgent::default() }
}

fn queue(name: &str, waiting: u32) -> DeskQueue {
    DeskQueue { name: name.to_owned(), waiting, ..DeskQueue::default() }
}

fn first_page(table: ViewTable) -> ViewQuery {
    ViewQuery { table: table.into(), limit: 25, ..ViewQuery::default() }
}

fn order(column: ViewColumn, descending: bool) -> Vec<ViewOrder> {
    vec![ViewOrder { column: column.into(), descending }]
}

fn search(text: &str) -> Vec<ViewSearchTerm> {
    vec![ViewSearchTerm { text: text.to_owned(), states: Vec::new() }]
}

#[test]
fn a_tab_and_a_change_cost_the_same_in_a_tenant_of_any_size() {
    let cost = |agents: usize| {
        let mut centre = Centre::with_agents(agents);
        for tab in 1..agents as u64 {
            centre.open(tab, &format!("a{tab}"), &["q0"], Scope::Agent);
        }
        (0..agents.div_ceil(ADMISSIONS_PER_TICK)).for_each(|_| centre.pass(0));

        centre.checks.set(0);
        centre.open(0, "a0", &["q0"], Scope::Agent);
        centre.pass(0);
        let deliveries =
            centre.apply(DeskUpdate { agents: vec![agent("a0", "reserved")], ..no_change() });
        (centre.checks.get(), centre.browsers[&0].bytes, deliveries)
    };
    assert_eq!(cost(10), cost(2_000));
    assert_eq!(cost(10).2, 1);
}

#[test]
fn a_view_can_omit_the_members_of_a_queue() {
    let mut centre = Centre::with_agents(0);
    let member =
        |name, queue: &str| DeskAgent { queues: vec![queue.into()], ..agent(name, "ready") };
    centre
        .apply(DeskUpdate { agents: vec![member("b1", "q1"), member("b2", "q2")], ..no_change() });
    centre.open(0, "wallboard", &[], Scope::Wallboard);

    let query = ViewQuery { not_in_queue: "q1".into(), ..first_page(ViewTable::Agents) };
    assert_eq!(centre.view(0, query).keys, ["b2"]);
}

#[test]
fn an_agent_of_a_text_queue_is_ready_without_a_phone() {
    let mut centre = Centre::with_agents(0);
    let without_phone =
        |name, channels| DeskAgent { reachable: false, channels, ..agent(name, "ready") };
    let agents =
        vec![without_phone("b1", Vec::new()), without_phone("b2", vec![Channel::Chat.into()])];
    centre.apply(DeskUpdate { agents, ..no_change() });
    centre.open(0, "c1", &[], Scope::Agent);

    let query =
        ViewQuery { order_by: order(ViewColumn::State, false), ..first_page(ViewTable::Agents) };
    assert_eq!(centre.view(0, query).keys, ["b2", "b1"], "the offline agent comes last");
}

#[test]
fn a_view_of_some_queues_examines_only_their_agents() {
    let checks = |others: usize| {
        let mut centre = Centre::with_agents(others);
        let member = |name| DeskAgent { queues: vec!["q1".into()], ..agent(name, "ready") };
        centre.apply(DeskUpdate { agents: vec![member("b1"), member("b2")], ..no_change() });
        centre.open(0, "wallboard", &[], Scope::Wallboard);

        let (table, queues) = (ViewTable::Agents.into(), vec!["q0".into(), "q1".into()]);
        let page = centre.view(0, ViewQuery { table, queues, limit: 9, ..ViewQuery::default() });
        assert_eq!(page.keys, ["b1", "b2"]);
        centre.checks.get()
    };
    assert_eq!(checks(10), checks(2_000));
}

#[test]
fn tabs_are_admitted_gradually() {
    let mut centre = Centre::with_agents(1);
    for tab in 0..250 {
        centre.open(tab, "a0", &[], Scope::Agent);
    }
    let admitted = [(); 3].map(|()| {
        centre.pass(50);
        centre.browsers.values().filter(|browser| !browser.own.is_empty()).count()
    });
    assert_eq!(admitted, [ADMISSIONS_PER_TICK, 2 * ADMISSIONS_PER_TICK, 250]);
}

#[test]
fn a_busy_tenant_delays_queues_but_not_offers_or_removals() {
    let mut centre = Centre::with_agents(1);
    for tab in 0..=COALESCE_THRESHOLD as u64 {
        centre.open(tab, "a0", &["q0", "q1"], Scope::Agent);
    }
    (0..=COALESCE_THRESHOLD / ADMISSIONS_PER_TICK).for_each(|_| centre.pass(0));

    let queues = |waiting| vec![queue("q0", waiting), queue("q1", waiting)];
    assert_eq!(centre.apply(DeskUpdate { queues: queues(1), ..no_change() }), 0);
    let agents = vec![agent("a0", "reserved")];
    assert_eq!(centre.apply(DeskUpdate { queues: queues(2), agents, ..no_change() }), 1);
    assert_eq!(centre.apply(DeskUpdate { queues_gone: vec!["q1".into()], ..no_change() }), 1);

    centre.pass(1_000);
    let shown: Vec<_> = centre.browsers[&7].own.values().skip(1).cloned().collect();
    assert_eq!(shown, [RowData::Queue(queue("q0", 2).into())]);
}

#[test]
fn equal_views_are_computed_once_for_users_with_equal_access() {
    let mut centre = Centre::with_agents(30);
    let scopes = [Scope::Tenant, Scope::Wallboard, Scope::Agent];
    for (tab, scope) in (0..30).zip(scopes.iter().cycle()) {
        centre.open(tab, &format!("a{tab}"), &[], scope.clone());
        centre.tabs.set_views(id(tab), vec![first_page(ViewTable::Agents)]);
    }
    centre.pass(0);
    assert_eq!(centre.tabs.view_count(), scopes.len());

    centre.apply(DeskUpdate { agents: vec![agent("a3", "wrap-up")], ..no_change() });
    centre.pass(1_000);
    let update = &centre.browsers[&0].views[""].0;
    assert_eq!((update.keys.len(), update.agents.len()), (25, 1), "only the changed row is sent");

    (0..30).for_each(|tab| centre.tabs.close(id(tab)));
    assert_eq!(centre.tabs.view_count(), 0);
}

#[test]
fn an_agent_cannot_search_or_sort_colleagues_by_hidden_fields() {
    let mut centre = Centre::with_agents(3);
    let (reason, queues) = ("doctor".to_owned(), vec!["q1".to_owned()]);
    let away = DeskAgent { reason, queues, answered: 9, ..agent("a2", "not-ready") };
    centre.apply(DeskUpdate { agents: vec![away], ..no_change() });
    centre.open(0, "a0", &[], Scope::Agent);
    centre.open(1, "a1", &[], Scope::Tenant);

    let all = || first_page(ViewTable::Agents);
    for query in [
        ViewQuery { search: search("DOCTOR"), ..all() },
        ViewQuery { queues: vec!["q1".into()], ..all() },
        ViewQuery { order_by: order(ViewColumn::Answered, true), limit: 1, ..all() },
    ] {
        assert_eq!(centre.view(1, query.clone()).keys, ["a2"]);
        assert_ne!(centre.view(0, query).keys, ["a2"]);
    }
}

#[test]
fn thresholds_count_from_the_start_of_the_conversation() {
    let mut centre = Centre::with_agents(0);
    let start = centre.now_ms;
    let call =
        DeskCall { call: "c1".into(), talks_since_ms: start - 55_000, ..DeskCall::default() };
    let held = DeskAgent { calls: vec!["c1".into()], since_ms: start, ..agent("a0", "held") };
    let away = DeskAgent { since_ms: 1, ..agent("a1", "not-ready") };
    centre.apply(DeskUpdate { agents: vec![held, away], calls: vec![call], ..no_change() });
    centre.open(0, "boss", &[], Scope::Tenant);

    let thresholds = Some(ViewThresholds { talking_ms: Some(60_000), ..ViewThresholds::default() });
    let page = centre.view(0, ViewQuery { thresholds, ..first_page(ViewTable::Agents) });
    assert_eq!((page.total, page.unfiltered_total), (0, 2));

    centre.pass(4_000);
    let page = &centre.browsers[&0].views[""].0;
    assert_eq!((&page.keys[..], page.calls.len()), (&["a0".to_owned()][..], 1));
}

#[test]
fn calls_are_found_by_the_titles_that_the_table_shows() {
    let mut centre = Centre::with_agents(0);
    let agents = vec![DeskAgent { title: "Änne".into(), ..agent("a0", "talking") }];
    let queues = vec![DeskQueue { title: "Sales".into(), ..queue("q1", 0) }];
    let call = |call: &str, queue: &str, agent: &str| {
        let (call, queue, agent) = (call.into(), queue.into(), agent.into());
        DeskCall { call, queue, agent, ..DeskCall::default() }
    };
    let calls = vec![call("c1", "q0", "a0"), call("c2", "q1", "")];
    centre.apply(DeskUpdate { agents, queues, calls, ..no_change() });
    centre.open(0, "boss", &[], Scope::Tenant);

    let mut find =
        |text| centre.view(0, ViewQuery { search: search(text), ..first_page(ViewTable::Calls) });
    assert_eq!(find("sal").keys, ["c2"]);
    let page = find("änn");
    assert_eq!((page.keys[0].as_str(), page.agent_titles[0].title.as_str()), ("c1", "Änne"));
}

#[test]
fn many_views_are_refreshed_in_steps_of_bounded_work() {
    let mut centre = Centre::with_agents(3_000);
    for tab in 0..10 {
        centre.open(tab, "boss", &[], Scope::Tenant);
        centre.view(tab, ViewQuery { offset: tab as u32, ..first_page(ViewTable::Agents) });
    }
    centre.now_ms += 60_000;
    centre.apply(DeskUpdate { agents: vec![agent("a20", "talking")], ..no_change() });

    let mut has_more = centre.tabs.tick(&centre.state, centre.now_ms);
    let mut refreshed = vec![centre.deliver()];
    while has_more {
        has_more = centre.tabs.refresh_views(&centre.state);
        refreshed.push(centre.deliver());
    }
    assert_eq!(refreshed, [1; 10], "each of these views is a step's work");
}

#[test]
fn titles_sort_by_the_value_of_their_numbers() {
    let mut centre = Centre::with_agents(12);
    centre.open(0, "boss", &[], Scope::Tenant);
    let page = centre.view(0, ViewQuery { offset: 8, limit: 3, ..first_page(ViewTable::Agents) });
    assert_eq!(page.keys, ["a8", "a9", "a10"]);
}

#[test]
fn titles_are_looked_up_only_for_visible_agents() {
    let mut centre = Centre::with_agents(2);
    centre.apply(DeskUpdate { agents: vec![agent("b0", "ready")], ..no_change() });
    centre.open(0, "boss", &[], Scope::Teams(vec!["a".into()]));

    let keys = ["a1", "b0", "nobody"].map(String::from).to_vec();
    let page = centre.view(0, ViewQuery { keys, limit: 0, ..first_page(ViewTable::Agents) });
    let names: Vec<_> = page.agent_titles.iter().map(|it| it.name.as_str()).collect();
    assert_eq!((names, page.agents.len()), (vec!["a1"], 0));
}

#[test]
fn invalid_views_are_refused_with_the_reason() {
    let valid = || first_page(ViewTable::Calls);
    assert_eq!(validate_views(&[valid()]), Ok(()));
    for (views, reason) in [
        (vec![ViewQuery::default()], "no known table"),
        (vec![valid(), valid()], "same id"),
        (vec![valid(); 17], "number of views"),
        (vec![ViewQuery { limit: 201, ..valid() }], "limit is 201"),
        (vec![ViewQuery { search: search(&"x".repeat(40_000)), ..valid() }], "size of the views"),
        (vec![ViewQuery { order_by: vec![ViewOrder::default()], ..valid() }], "no known column"),
    ] {
        let error = validate_views(&views).expect_err(reason);
        assert!(error.contains(reason), "{error}");
    }
}
