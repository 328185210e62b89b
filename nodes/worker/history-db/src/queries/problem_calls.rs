//! Lists the legs that were dropped, failed or had poor audio, newest first. They have a partial index,
//! so the cost of a page does not depend on the number of good calls.

use api_types::mos;
use api_types::v1::{
    HistoryPagePosition, HistoryQueryTask, ListProblemCallsRequest, ListProblemCallsResponse,
    ProblemCall,
};

use super::{cut_page, not_migrated, tenant_of};
use crate::{
    Database, Error, migrations::CALL_LEG_SCHEMA, statement::Statement,
    visibility::is_contact_visible,
};

/// Orders the legs that ended in the same millisecond.
const LEG_KEY: &str = "(l.call_id || CAST(l.leg AS TEXT))";

sql_row! {
    impl ProblemCall {
        ended_at_ms: u64 as Time = "l.ended_at",
        call_id: String = "l.call_id",
        problem: String = "l.problem",
        role: String = "l.role",
        agent: String as OrDefault = "l.agent",
        trunk: String as OrDefault = "l.trunk",
        drop_cause: String as OrDefault = "l.drop_cause",
        end_cause: String as OrDefault = "l.end_cause",
        sip_status: u32 as OrDefault = "l.sip_status",
        q850_cause: u32 as OrDefault = "l.q850_cause",
        no_audio_ms: u64 as OrDefault = "l.received_no_audio_ms + l.sent_no_audio_ms",
        caller: String as OrDefault = "c.caller",
        number: String as OrDefault = "c.number",
        contact_id: u64 = "c.contact_id",
        leg: u32 = "l.leg",
        ..Self::default()
    }

    struct ProblemRow {
        call: ProblemCall,
        mos_x100: u32 as OrDefault = "l.mos_x100",
    }
}

pub(super) async fn run(
    db: &Database,
    task: &HistoryQueryTask,
    filter: &ListProblemCallsRequest,
) -> Result<(ListProblemCallsResponse, Option<HistoryPagePosition>), Error> {
    if db.schema_version().await? < CALL_LEG_SCHEMA {
        return Err(not_migrated("the list of problem calls"));
    }
    let mut statement = Statement::new(db, tenant_of(task));
    let mut conditions = vec!["l.tenant = $1 AND l.problem IS NOT NULL".to_owned()];
    match filter.problem.as_str() {
        "" => {}
        "poor-audio" => conditions.push("l.poor_audio".to_owned()),
        problem => conditions.push(format!("l.problem = {}", statement.bind(problem))),
    }
    for (column, name) in [("agent", &filter.agent), ("trunk", &filter.trunk)] {
        if !name.is_empty() {
            conditions.push(format!("l.{column} = {}", statement.bind(name.as_str())));
        }
    }
    conditions.extend(is_contact_visible(&mut statement, task.visibility.as_ref()));
    let after = task.after.as_ref().map(|it| (it.started_ms, it.name.as_str().into()));
    let key = ("l.ended_at", LEG_KEY);
    conditions.push(statement.page_bounds(key, task.from_ms, task.until_ms, after));

    let sql = format!(
        "SELECT @columns FROM stored_call_legs l {} CROSS JOIN stored_contacts c {}
        WHERE c.tenant = l.tenant AND c.call_id = l.call_id AND c.started_at = l.call_started_at
            AND {} ORDER BY l.ended_at DESC, {LEG_KEY} DESC LIMIT {}",
        statement.indexed_by("call_legs_with_problem"),
        statement.indexed_by("contacts_by_call"),
        conditions.join(" AND "),
        u64::from(task.page_size) + 1
    );
    let rows: Vec<ProblemRow> = statement.fetch_all(&sql).await?;
    let mut calls: Vec<_> =
        rows.into_iter().map(|row| ProblemCall { mos: mos(row.mos_x100), ..row.call }).collect();

    let next = cut_page(&mut calls, task).map(|last| HistoryPagePosition {
        started_ms: last.ended_at_ms,
        name: format!("{}{}", last.call_id, last.leg),
        ..HistoryPagePosition::default()
    });
    Ok((ListProblemCallsResponse { calls, next_page_token: String::new() }, next))
}
