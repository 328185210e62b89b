//! Lists login sessions and breaks, newest first. Both are derived from the agents' state intervals.
//!
//! A session starts where a `logged-out` interval ends, or at an agent's oldest stored interval,
//! and lasts until the next `logged-out` interval. An agent who is logged out can still make a
//! call, so a session must also contain a state that only a logged-in agent can have.

use api_types::v1::{
    AgentActivity, HistoryPagePosition, HistoryQueryTask, ListAgentActivityRequest,
    ListAgentActivityResponse,
};

use super::{cut_page, tenant_of};
use crate::{Database, Error, Value, statement::Statement, value::TIME_MS_MAX};

const SESSION: &str = "session";
const BREAK: &str = "break";
/// These conditions must match those of the partial indexes in `0001_queries.sql`.
pub(super) const IS_LOGGED_OUT: &str = "state IN ('logged-out', 'absent')";
pub(super) const IS_BREAK: &str = "state = 'not-ready'";
/// The states that tell whether an agent is logged in. Those of a call do not.
pub(super) const SHOWS_LOGIN_STATUS: &str =
    "state IN ('ready', 'not-ready', 'wrap-up', 'logged-out', 'absent')";

/// Where the starts of sessions are found.
#[derive(Clone, Copy)]
enum Logins {
    AfterLogout,
    OldestInterval,
}

sql_row! {
    impl AgentActivity {
        agent: String,
        team: String as OrDefault,
        started_at_ms: u64 as Time = "started_at",
        ended_at_ms: u64 as OrDefault<Time> = "ended_at",
        ..Self::default()
    }

    struct BreakRow { activity: AgentActivity, reason: String as OrDefault }

    struct SessionRow {
        activity: AgentActivity,
        ended_breaks_ms: u64 as OrDefault = COMPUTED,
        break_started_ms: Option<u64> as Time = COMPUTED,
    }
}

pub(super) async fn run(
    db: &Database,
    task: &HistoryQueryTask,
    filter: &ListAgentActivityRequest,
) -> Result<(ListAgentActivityResponse, Option<HistoryPagePosition>), Error> {
    // The sessions of other teams' agents are skipped before their states are looked up.
    let has_team_members = !filter.team.is_empty() && db.has_journal_tables().await?;
    let mut activities = Vec::new();
    if filter.kind != BREAK {
        for logins in [Logins::AfterLogout, Logins::OldestInterval] {
            let mut statement = Statement::new(db, tenant_of(task));
            let sql = select_sessions(&mut statement, task, filter, logins, has_team_members);
            let rows = statement.fetch_all(&sql).await?;
            activities.extend(rows.into_iter().map(|row| session_from(row, task)));
        }
    }
    if filter.kind != SESSION {
        let mut statement = Statement::new(db, tenant_of(task));
        let sql = select_breaks(&mut statement, task, filter);
        let rows = statement.fetch_all(&sql).await?;
        activities.extend(rows.into_iter().map(|row| break_from(row, task)));
    }
    activities.sort_unstable_by(|a, b| {
        (b.started_at_ms, &b.agent, &b.kind).cmp(&(a.started_at_ms, &a.agent, &a.kind))
    });
    let next = cut_page(&mut activities, task).map(|last| HistoryPagePosition {
        started_ms: last.started_at_ms,
        name: last.agent.clone(),
        kind: last.kind.clone(),
        ..HistoryPagePosition::default()
    });
    let page = ListAgentActivityResponse { activities, next_page_token: String::new() };
    Ok((page, next))
}

fn select_breaks(
    statement: &mut Statement<'_>,
    task: &HistoryQueryTask,
    filter: &ListAgentActivityRequest,
) -> String {
    let index = if filter.agent.is_empty() { "breaks_by_time" } else { "breaks_by_agent" };
    let index = statement.indexed_by(index);
    let agents = agent_condition(statement, task, filter);
    let page = page_clauses(statement, task, filter, BREAK, "a.team");
    format!(
        "SELECT @columns FROM stored_agent_states a {index}
         WHERE tenant = $1 AND {IS_BREAK} {agents} AND {page}"
    )
}

fn select_sessions(
    statement: &mut Statement<'_>,
    task: &HistoryQueryTask,
    filter: &ListAgentActivityRequest,
    logins: Logins,
    has_team_members: bool,
) -> String {
    let mut agents = agent_condition(statement, task, filter);
    if has_team_members {
        agents += &format!(
            " AND (agent IN (SELECT agent FROM team_members WHERE tenant = $1 AND team = {})) IS TRUE",
            statement.bind(filter.team.as_str())
        );
    }
    let logins = match logins {
        Logins::AfterLogout => {
            let index = if filter.agent.is_empty() { "logouts_by_end" } else { "logouts_by_agent" };
            format!(
                "SELECT agent, ended_at AS started_at FROM stored_agent_states {}
                WHERE tenant = $1 AND {IS_LOGGED_OUT} {agents}",
                statement.indexed_by(index)
            )
        }
        // The recursion skips from agent to agent in the primary key. LIMIT keeps the planner from
        // copying the subquery into each use of `started_at`.
        Logins::OldestInterval => {
            let next_agent = "SELECT MIN(agent) FROM stored_agent_states WHERE tenant = $1";
            let names = match filter.agent.as_str() {
                "" => format!(
                    "{next_agent} UNION ALL SELECT ({next_agent} AND agent > names.agent)
                    FROM names WHERE names.agent IS NOT NULL"
                ),
                agent => format!("{next_agent} AND agent = {}", statement.bind(agent)),
            };
            format!(
                "WITH RECURSIVE names (agent) AS ({names})
                SELECT agent, (SELECT MIN(started_at) FROM stored_agent_states
                    WHERE tenant = $1 AND agent = names.agent) AS started_at
                FROM names WHERE agent IS NOT NULL {agents} LIMIT {}",
                i32::MAX
            )
        }
    };
    let same_agent = "tenant = $1 AND agent = a.agent";
    let team = format!(
        "(SELECT team FROM stored_agent_states WHERE {same_agent} AND started_at = a.started_at)"
    );
    let logout = format!(
        "(SELECT MIN(started_at) FROM stored_agent_states {}
        WHERE {same_agent} AND {IS_LOGGED_OUT} AND started_at > a.started_at)",
        statement.indexed_by("logouts_by_agent")
    );
    let is_logged_in = format!(
        "(SELECT state FROM stored_agent_states WHERE {same_agent} AND started_at >= a.started_at
            AND {SHOWS_LOGIN_STATUS}
        ORDER BY started_at LIMIT 1) NOT IN ('logged-out', 'absent')"
    );
    let breaks = format!(
        "stored_agent_states {} WHERE tenant = $1 AND agent = s.agent AND {IS_BREAK}
        AND started_at >= s.started_at AND started_at < COALESCE(s.ended_at, {})",
        statement.indexed_by("breaks_by_agent"),
        statement.bind(Value::Time(TIME_MS_MAX))
    );
    let page = page_clauses(statement, task, filter, SESSION, &team);
    format!(
        "SELECT @columns,
            (SELECT CAST(SUM(duration_ms) AS BIGINT) FROM {breaks}) AS ended_breaks_ms,
            (SELECT MAX(started_at) FROM {breaks} AND ended_at IS NULL) AS break_started_ms
        FROM (SELECT a.agent, {team} AS team, a.started_at, {logout} AS ended_at
            FROM ({logins}) a WHERE {is_logged_in} AND {page}) s"
    )
}

/// Returns the conditions on the column `agent`, each preceded by AND.
fn agent_condition(
    statement: &mut Statement<'_>,
    task: &HistoryQueryTask,
    filter: &ListAgentActivityRequest,
) -> String {
    let mut sql = String::new();
    if !filter.agent.is_empty() {
        sql += &format!(" AND agent = {}", statement.bind(filter.agent.as_str()));
    }
    if let Some(visible) = &task.visibility {
        // IS TRUE makes this a filter on the index scan. A join would read all rows before sorting.
        sql += &format!(" AND (agent IN {}) IS TRUE", statement.bind_list(&visible.agents));
    }
    sql
}

/// Returns the conditions, the order and the limit that select a page and one more row of a `kind`
/// from the table `a`. `team` is the expression for a row's team.
fn page_clauses(
    statement: &mut Statement<'_>,
    task: &HistoryQueryTask,
    filter: &ListAgentActivityRequest,
    kind: &str,
    team: &str,
) -> String {
    let mut last_ms = task.until_ms.checked_sub(1).unwrap_or(TIME_MS_MAX);
    let mut sql = format!("a.started_at >= {}", statement.bind(Value::Time(task.from_ms)));
    if !filter.team.is_empty() {
        sql += &format!(" AND {team} = {}", statement.bind(filter.team.as_str()));
    }
    if let Some(after) = task.after.as_ref().filter(|after| after.started_ms <= last_ms) {
        last_ms = after.started_ms;
        // A session and its first break can have the same agent and start.
        let operator = if kind < after.kind.as_str() { "<=" } else { "<" };
        let started = statement.bind(Value::Time(last_ms));
        let agent = statement.bind(after.name.as_str());
        sql += &format!(" AND (a.started_at <> {started} OR a.agent {operator} {agent})");
    }
    format!(
        "{sql} AND a.started_at <= {} ORDER BY a.started_at DESC, a.agent DESC LIMIT {}",
        statement.bind(Value::Time(last_ms)),
        u64::from(task.page_size) + 1
    )
}

fn session_from(row: SessionRow, task: &HistoryQueryTask) -> AgentActivity {
    let current_break_ms = row.break_started_ms.map_or(0, |ms| task.now_ms.saturating_sub(ms));
    let break_ms = row.ended_breaks_ms.saturating_add(current_break_ms);
    AgentActivity { break_ms, ..completed(row.activity, task, SESSION) }
}

fn break_from(row: BreakRow, task: &HistoryQueryTask) -> AgentActivity {
    AgentActivity { reason: row.reason, ..completed(row.activity, task, BREAK) }
}

/// Adds the fields that are not stored. An activity without an end lasts until now.
fn completed(activity: AgentActivity, task: &HistoryQueryTask, kind: &str) -> AgentActivity {
    let until_ms = if activity.ended_at_ms == 0 { task.now_ms } else { activity.ended_at_ms };
    let duration_ms = until_ms.saturating_sub(activity.started_at_ms);
    AgentActivity {
        tenant: tenant_of(task).display_name().to_owned(),
        kind: kind.to_owned(),
        duration_ms,
        ..activity
    }
}
