//! Compares the agent report with totals that are added up from the lists of activities and contacts.

use std::collections::BTreeMap;

use api_types::v1::{
    AgentBreakTotal, AgentDispositionTotal, AgentRecord, AgentReportRow, ExpireHistoryTask,
    GetAgentReportRequest, HistoryQueryTask, HistoryVisibility, ListAgentActivityRequest, Record,
    history_query_result::Reply, history_query_task::Query, record::Kind,
};

use super::{START_MS, answered_call, append, cdr, disposition, record, select};
use crate::{Database, testing::TestDatabase, value::time_text};

const MINUTE_MS: u64 = 60_000;
const MINUTES: u64 = 300;
const AGENTS: usize = 12;
const TEAMS: [&str; 4] = ["north", "south", "night", ""];
const STATES: [&str; 7] =
    ["logged-out", "logged-out", "absent", "ready", "not-ready", "not-ready", "talking"];

#[tokio::test]
async fn every_page_matches_the_activities_and_contacts() {
    for test in TestDatabase::both() {
        let mut rng = fastrand::Rng::with_seed(7);
        let mut records = random_history(&mut rng);
        // Records that arrive late change intervals, sessions and dispositions that are stored.
        rng.shuffle(&mut records);
        let (early, late) = records.split_at(records.len() / 2);

        let db = test.open_before_upgrade();
        append(&db, "test", early.to_vec()).await;
        Box::pin(compare(&db, &mut rng, "on schema 1")).await;
        db.set_cluster_version(cluster_version::LATEST_VERSION);
        assert_eq!(db.finish_migration().await, Ok(()));
        Box::pin(compare(&db, &mut rng, "after the migration")).await;

        let backup = test.back_up("before-late-records");
        append(&db, "test", late.to_vec()).await;
        Box::pin(compare(&db, &mut rng, "after late records")).await;

        expire(&db, MINUTES / 2).await;
        Box::pin(compare(&db, &mut rng, "after retention")).await;

        // Only the agents' current states outlast the retention period.
        expire(&db, 2 * MINUTES).await;
        let names = |table| {
            format!("SELECT DISTINCT agent FROM {table} WHERE tenant = 'main' ORDER BY agent")
        };
        let remaining = select(&db, &names("stored_agent_states")).await;
        assert_eq!(select(&db, &names("team_members")).await, remaining);

        drop(db);
        test.restore(&backup);
        let db = test.open();
        Box::pin(compare(&db, &mut rng, "after a rewind")).await;
        append(&db, "test", records.clone()).await;
        Box::pin(compare(&db, &mut rng, "after the repeated export")).await;
    }
}

/// Returns states and calls with random teams. The first agent has only states, the last only calls,
/// and another tenant has agents with the same names.
fn random_history(rng: &mut fastrand::Rng) -> Vec<Record> {
    let mut records = Vec::new();
    for (number, tenant) in (0..AGENTS).map(|it| (it, "")).chain([(1, "other"), (AGENTS, "other")])
    {
        let agent = format!("agent{number}");
        let (mut from, mut since_ms, mut team) = ("absent", START_MS, TEAMS[number % 3]);
        // Some agents work only briefly, so that pages have to skip them.
        let minutes = if number % 3 == 2 { MINUTES / 10 } else { MINUTES };
        for minute in (1..minutes).step_by(7) {
            let at_ms = START_MS + minute * MINUTE_MS + rng.u64(..2) * rng.u64(..1_000);
            if rng.u8(..15) == 0 {
                team = TEAMS[rng.usize(..TEAMS.len())];
            }
            let to = STATES[rng.usize(..STATES.len())];
            let change = AgentRecord {
                agent: agent.clone(),
                team: team.into(),
                from: std::mem::replace(&mut from, to).into(),
                to: to.into(),
                reason: ["", "lunch", "Coffee"][rng.usize(..3)].into(),
                spent_ms: at_ms - std::mem::replace(&mut since_ms, at_ms),
                ..AgentRecord::default()
            };
            if number + 1 != AGENTS {
                records.push(record(tenant, at_ms, Kind::Agent(change)));
            }

            if number > 0 && rng.bool() {
                let mut call = answered_call(rng.u64(1..), at_ms);
                (call.parts[0].agent, call.parts[0].team) =
                    (agent.clone(), TEAMS[number % 2].into());
                for later_ms in 1..rng.u64(1..4) {
                    let code = ["sold", "lost", "Open"][rng.usize(..3)];
                    records.push(disposition(tenant, call.call, call.ended_ms + later_ms, code));
                }
                records.push(cdr(tenant, call));
            }
        }
    }
    records
}

async fn expire(db: &Database, minute: u64) {
    let before_ms_by_tenant = [("main".to_owned(), START_MS + minute * MINUTE_MS)].into();
    assert_eq!(
        db.expire(&ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 }).await,
        Ok(false)
    );
}

/// Compares reports with random periods, filters, visibilities and page sizes.
async fn compare(db: &Database, rng: &mut fastrand::Rng, stage: &str) {
    let mut row_count = 0;
    for _ in 0..12 {
        let agent = |rng: &mut fastrand::Rng| format!("agent{}", rng.usize(..=AGENTS));
        let filter = GetAgentReportRequest {
            agent: if rng.u8(..6) == 0 { agent(rng) } else { String::new() },
            team: if rng.bool() { TEAMS[rng.usize(..3)] } else { "" }.into(),
            ..GetAgentReportRequest::default()
        };
        let agents = (0..6).map(|_| agent(rng)).collect();
        // The bounds often equal the start of a state.
        let time = |step: u64| START_MS + (1 + 7 * step) * MINUTE_MS;
        let task = HistoryQueryTask {
            tenant: "main".into(),
            from_ms: time(rng.u64(..25)),
            until_ms: if rng.bool() { time(rng.u64(25..45)) } else { 0 },
            now_ms: time(rng.u64(40..45)),
            page_size: rng.u32(1..6),
            visibility: (rng.u8(..4) == 0)
                .then(|| HistoryVisibility { agents, ..Default::default() }),
            query: Some(Query::AgentReport(filter.clone())),
            ..Default::default()
        };

        let (mut page_task, mut rows) = (task.clone(), Vec::new());
        for _ in 0..=AGENTS {
            let result = db.answer(&page_task).await.expect("the report succeeds");
            let Some(Reply::AgentReport(page)) = result.reply else { panic!("it is no report") };
            assert!(result.next.is_none() || page.rows.len() == task.page_size as usize);
            assert!(page_task.after.is_none() || !page.rows.is_empty());
            rows.extend(page.rows);
            page_task.after = result.next;
            if page_task.after.is_none() {
                break;
            }
        }
        assert_eq!(rows, expected_rows(db, &task, &filter).await, "{stage}: {task:?}");
        row_count += rows.len();
    }
    assert!(row_count > 15, "{stage}, the reports had only {row_count} rows");
}

async fn expected_rows(
    db: &Database,
    task: &HistoryQueryTask,
    filter: &GetAgentReportRequest,
) -> Vec<AgentReportRow> {
    let mut rows: BTreeMap<String, AgentReportRow> = BTreeMap::new();
    let is_counted = |agent: &str, team: &str| {
        [("", ""), (agent, ""), ("", team), (agent, team)].contains(&(&filter.agent, &filter.team))
            && task.visibility.as_ref().is_none_or(|it| it.agents.iter().any(|name| name == agent))
    };

    let query = Some(Query::Activity(ListAgentActivityRequest::default()));
    let list = HistoryQueryTask { query, page_size: 10_000, visibility: None, ..task.clone() };
    let reply = db.answer(&list).await.expect("the list is read").reply;
    let Some(Reply::Activity(mut page)) = reply else { panic!("it is no list of activities") };
    page.activities.retain(|it| is_counted(&it.agent, &it.team));
    page.activities.sort_by(|a, b| a.reason.cmp(&b.reason));
    for activity in page.activities {
        let row = rows.entry(activity.agent).or_default();
        if activity.kind == "session" {
            row.sessions += 1;
            row.logged_in_ms += activity.duration_ms;
            continue;
        }
        if row.breaks.last().is_none_or(|last| last.reason != activity.reason) {
            row.breaks.push(AgentBreakTotal { reason: activity.reason, ..Default::default() });
        }
        let total = row.breaks.last_mut().expect("the reason has a total");
        (total.count, total.duration_ms) =
            (total.count + 1, total.duration_ms + activity.duration_ms);
        row.break_ms += activity.duration_ms;
    }

    let until_ms = if task.until_ms == 0 { u64::MAX } else { task.until_ms };
    let sql = format!(
        "SELECT agent, team, disposition FROM contacts WHERE tenant = 'main'
            AND disposition IS NOT NULL AND started_at >= '{}' AND started_at < '{}'
        ORDER BY disposition",
        time_text(task.from_ms),
        time_text(until_ms)
    );
    for line in select(db, &sql).await {
        let [agent, team, code] = line.split('|').collect::<Vec<_>>()[..] else { panic!("{line}") };
        if is_counted(agent, team) {
            let totals = &mut rows.entry(agent.to_owned()).or_default().dispositions;
            match totals.last_mut().filter(|last| last.disposition == code) {
                Some(total) => total.count += 1,
                None => totals.push(AgentDispositionTotal { disposition: code.into(), count: 1 }),
            }
        }
    }
    rows.into_iter().map(|(agent, row)| AgentReportRow { agent, ..row }).collect()
}
