//! Counts how often agents accepted the suggested summaries and dispositions.

use api_types::{
    TenantName,
    v1::{HistoryQueryTask, SuggestionReport, SuggestionReportRow},
};

use crate::{
    Database, Error, columns, migrations::ASSIST_SCHEMA, statement::Statement,
    visibility::call_agents,
};

sql_row! {
    impl SuggestionReportRow {
        queue: String as OrDefault,
        summaries: u64,
        accepted: u64,
        edited: u64,
        dismissed: u64,
        dispositions: u64,
        dispositions_chosen: u64,
    }
}

pub(crate) async fn run(db: &Database, task: &HistoryQueryTask) -> Result<SuggestionReport, Error> {
    if db.schema_version().await? < ASSIST_SCHEMA {
        return Ok(SuggestionReport::default());
    }

    let mut statement = Statement::new(db, TenantName::new(&task.tenant));
    let mut conditions =
        vec![format!("s.created_ms >= {}", statement.bind(columns::duration(task.from_ms)))];
    if task.until_ms != 0 {
        conditions
            .push(format!("s.created_ms < {}", statement.bind(columns::duration(task.until_ms))));
    }
    if let Some(visibility) = &task.visibility {
        let [agents, teams, queues] =
            [call_agents(visibility), &visibility.teams, &visibility.unit_queues]
                .map(|it| statement.bind_list(it));
        conditions
            .push(format!("(s.agent IN {agents} OR s.team IN {teams} OR s.queue IN {queues})"));
    }

    let chosen = "(SELECT d.disposition FROM stored_dispositions d
        WHERE d.tenant = s.tenant AND d.call_id = s.call_id AND d.agent = s.agent ORDER BY d.set_at DESC LIMIT 1)";
    let sql = format!(
        "SELECT s.queue, COUNT(s.state) AS summaries,
            COUNT(CASE WHEN s.state = 'accepted' THEN 1 END) AS accepted,
            COUNT(CASE WHEN s.state = 'edited' THEN 1 END) AS edited,
            COUNT(CASE WHEN s.state = 'dismissed' THEN 1 END) AS dismissed,
            COUNT(s.suggested_disposition) AS dispositions,
            COUNT(CASE WHEN s.suggested_disposition = {chosen} THEN 1 END) AS dispositions_chosen
        FROM stored_summaries s WHERE s.tenant = $1 AND {} GROUP BY s.queue ORDER BY COALESCE(s.queue, '')",
        conditions.join(" AND ")
    );
    Ok(SuggestionReport { rows: statement.fetch_all(&sql).await? })
}
