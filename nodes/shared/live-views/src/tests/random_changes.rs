//! Compares what each tab shows with a plain computation from the full state, while rows, views
//! and users' access change at random.

use api_types::v1::{VoicemailInfo, VoicemailState};
use fastrand::Rng;

use super::*;

const AGENTS: [&str; 8] = ["a0", "a1", "a2", "b0", "b1", "b2", "c0", "c1"];
const QUEUES: [&str; 3] = ["q0", "q1", "q2"];
const STATES: [&str; 4] = ["ready", "talking", "not-ready", "logged-out"];
const TABLES: [ViewTable; 4] =
    [ViewTable::Agents, ViewTable::Calls, ViewTable::Queues, ViewTable::Voicemails];

#[test]
fn each_tab_shows_its_part_of_the_full_state() {
    let mut rows_compared = 0;
    for seed in 0..25 {
        let mut rng = Rng::with_seed(seed);
        let mut centre = Centre { now_ms: 1_000_000, ..Centre::default() };
        let mut full = Rows::new();
        let mut tabs = BTreeMap::<u64, (User, Vec<ViewQuery>)>::new();

        for step in 0..200 {
            let tab = rng.u64(0..8);
            match rng.u8(0..12) {
                0 | 1 => {
                    let views = tabs.remove(&tab).map(|(_, views)| views).unwrap_or_default();
                    tabs.insert(tab, (open(&mut centre, &mut rng, tab), views));
                }
                2 | 3 => {
                    let views: Vec<_> = (0..rng.u8(0..4)).map(|id| query(&mut rng, id)).collect();
                    centre.tabs.set_views(id(tab), views.clone());
                    tabs.entry(tab).and_modify(|(_, known)| *known = views);
                }
                4 if rng.bool() => {
                    centre.tabs.close(id(tab));
                    centre.browsers.remove(&tab);
                    tabs.remove(&tab);
                }
                5 => centre.pass(rng.u64(0..300)),
                _ => {
                    let update = change(&mut rng);
                    merge(&mut full, update.clone());
                    centre.apply(update);
                }
            }

            if step % 10 == 9 {
                // A tenant never removes an agent who has calls or voicemails.
                let is_gone =
                    |name: &&str| !full.contains_key(&(ViewTable::Agents, (*name).into()));
                let agents = AGENTS.into_iter().filter(is_gone).map(|name| agent(name, "ready"));
                let update = DeskUpdate { agents: agents.collect(), ..no_change() };
                merge(&mut full, update.clone());
                centre.apply(update);

                centre.pass(1_000);
                for (tab, (user, views)) in &tabs {
                    let context = format!("seed {seed}, step {step}, {:?}", user.viewer);
                    rows_compared += compare(&centre.browsers[tab], user, views, &full, &context);
                }
            }
        }
    }
    assert!(rows_compared > 3_000, "only {rows_compared} rows were compared");
}

fn compare(
    browser: &Browser,
    user: &User,
    views: &[ViewQuery],
    full: &Rows,
    context: &str,
) -> usize {
    let mut own = full.clone();
    own.retain(|_, row| user.sees(row) == Visibility::Full && is_own(&user.viewer, row));
    assert_eq!(browser.own, own, "{context}");

    let mut compared = own.len();
    for query in views {
        let matches = matching_rows(user, query, full);
        let page = matches.iter().skip(query.offset as usize).take(query.limit as usize);
        let expected: Vec<&RowData> = page.map(|(_, row)| row).collect();

        let (summary, rows) = &browser.views[&query.id];
        let shown: Vec<_> =
            summary.keys.iter().map(|key| &rows[&(query.table(), key.clone())]).collect();
        assert_eq!(
            (shown, summary.total as usize),
            (expected, matches.len()),
            "{context}: {query:?}"
        );
        compared += summary.keys.len();
    }
    compared
}

fn is_own(Viewer { name, queues, .. }: &Viewer, row: &RowData) -> bool {
    match row {
        RowData::Agent(agent) => agent.name == *name,
        RowData::Queue(queue) => queues.contains(&queue.name),
        RowData::Call(it) => it.hands.contains(name) || it.callback && queues.contains(&it.queue),
        RowData::Voicemail(it) => {
            it.state() != VoicemailState::Done && (it.agent == *name || queues.contains(&it.queue))
        }
    }
}

/// Returns all rows that match a query, in order. The title of each row sorts like its key.
fn matching_rows(user: &User, query: &ViewQuery, full: &Rows) -> Vec<(u64, RowData)> {
    let mut matches = Vec::new();
    for ((table, key), row) in full {
        let row = match row {
            _ if *table != query.table() || user.sees(row) == Visibility::Hidden => continue,
            RowData::Agent(it) if user.viewer.scope == Scope::Agent => {
                RowData::Agent(agent(&it.name, &it.state).into())
            }
            row => row.clone(),
        };
        let (is_listed, queues, since_ms) = match &row {
            RowData::Agent(it) => {
                (!query.logged_in || it.state != "logged-out", it.queues.clone(), it.since_ms)
            }
            RowData::Queue(it) => (true, vec![it.name.clone()], 0),
            RowData::Call(it) => (true, vec![it.queue.clone()], it.since_ms),
            RowData::Voicemail(it) => {
                (it.state() != VoicemailState::Done, vec![it.queue.clone()], it.left_ms)
            }
        };
        if is_listed
            && (query.keys.is_empty() || query.keys.contains(key))
            && (query.queues.is_empty() || query.queues.iter().any(|it| queues.contains(it)))
            && query.search.iter().all(|term| key.contains(&term.text))
        {
            matches.push((since_ms, row));
        }
    }

    match query.order_by.first() {
        Some(order) if order.descending => matches.sort_by_key(|(since_ms, _)| *since_ms),
        Some(_) => matches.sort_by_key(|(since_ms, _)| u64::MAX - since_ms),
        None => {}
    }
    matches
}

fn pick(rng: &mut Rng, names: &[&str]) -> String {
    names[rng.usize(..names.len())].to_owned()
}

fn some(rng: &mut Rng, names: &[&str], most: usize) -> Vec<String> {
    (0..rng.usize(..=most)).map(|_| pick(rng, names)).collect()
}

fn open(centre: &mut Centre, rng: &mut Rng, tab: u64) -> User {
    let scope = match rng.u8(0..6) {
        0 => Scope::Tenant,
        1 => Scope::Wallboard,
        2 | 3 => Scope::Teams(some(rng, &["a", "b", "c"], 2)),
        _ => Scope::Agent,
    };
    let queues: Vec<&str> = QUEUES.into_iter().filter(|_| rng.bool()).collect();
    centre.open(tab, &pick(rng, &AGENTS), &queues, scope)
}

/// Returns a query. Plain ones are frequent, so that tabs often share a view.
fn query(rng: &mut Rng, id: u8) -> ViewQuery {
    let table = TABLES[rng.usize(..TABLES.len())];
    let mut query = ViewQuery { id: id.to_string(), ..first_page(table) };
    if rng.bool() {
        return query;
    }

    (query.offset, query.limit) = (rng.u32(0..3), rng.u32(0..5));
    query.logged_in = rng.bool();
    query.queues = some(rng, &QUEUES, 1);
    match rng.u8(0..4) {
        0 => query.keys = some(rng, &["a0", "b1", "q1", "k1", "k2", "1", "2"], 6),
        1 if table == ViewTable::Agents => query.search = search(&pick(rng, &["0", "1", "b"])),
        _ => query.order_by = order(ViewColumn::Duration, rng.bool()),
    }
    query
}

fn change(rng: &mut Rng) -> DeskUpdate {
    // A new leader sends a full state.
    let mut update = DeskUpdate { whole: rng.u8(0..60) == 0, ..no_change() };
    let (name, queue_name) = (pick(rng, &AGENTS), pick(rng, &QUEUES));
    let (call, voicemail) = (format!("k{}", rng.u8(0..8)), rng.u64(1..6));
    if rng.u8(0..5) == 0 {
        match rng.u8(0..4) {
            0 => update.agents_gone.push(name),
            1 => update.queues_gone.push(queue_name),
            2 => update.calls_gone.push(call),
            _ => update.messages_gone.push(voicemail),
        }
        return update;
    }

    let (since_ms, queues) = (rng.u64(1..5), some(rng, &QUEUES, 2));
    update.agents.push(DeskAgent { since_ms, queues, ..agent(&name, &pick(rng, &STATES)) });
    update.queues.push(queue(&queue_name, rng.u32(0..3)));

    let (hands, queue, callback) = (some(rng, &AGENTS, 2), pick(rng, &QUEUES), rng.u8(0..4) == 0);
    update.calls.push(DeskCall { call, hands, queue, callback, since_ms, ..DeskCall::default() });

    let (agent, queue) =
        if rng.bool() { (name, String::new()) } else { (String::new(), queue_name) };
    let state = if rng.u8(0..4) == 0 { VoicemailState::Done } else { VoicemailState::New }.into();
    let base = VoicemailInfo { id: voicemail, left_ms: since_ms, ..VoicemailInfo::default() };
    update.messages.push(VoicemailInfo { agent, queue, state, ..base });
    update
}
