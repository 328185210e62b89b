//! Counts the transcribed calls of a period by category, and adds up their conversation metrics.

use api_types::{
    TenantName,
    v1::{
        CategoryReport, CategoryReportRow, ConversationMetrics, GetCategoryReportRequest,
        HistoryQueryTask,
    },
};

use super::{is_in_period, is_visible, transcript_rows::with_talk_share};
use crate::{
    Database, Error,
    statement::{Statement, sums_of},
    visibility::has_recording_participant,
};

/// A call can have several recordings, and calls that started at different times can share an ID.
const CALLS: &str = "COUNT(DISTINCT t.call_id || COALESCE(CAST(t.call_started_at AS TEXT), ''))";

sql_row! {
    impl CategoryReportRow {
        category: String as OrDefault,
        calls: u64,
        metrics: Option<ConversationMetrics>,
        ..Self::default()
    }
}

pub(crate) async fn run(
    db: &Database,
    task: &HistoryQueryTask,
    request: &GetCategoryReportRequest,
) -> Result<CategoryReport, Error> {
    let mut statement = Statement::new(db, TenantName::new(&task.tenant));
    let mut conditions = vec![
        "t.tenant = $1 AND t.source = 'recording' AND t.state = 'ready'".to_owned(),
        is_in_period(&mut statement, (task.from_ms, task.until_ms), "t.started_at"),
        is_visible(&mut statement, task.visibility.as_ref()),
    ];
    for (kind, name) in [("agent", &request.agent), ("queue", &request.queue)] {
        if !name.is_empty() {
            let name = statement.bind(name.as_str());
            let is_named = format!("v.kind || '' = '{kind}' AND v.name = {name}");
            conditions.push(has_recording_participant("t", &is_named));
        }
    }
    let conditions = conditions.join(" AND ");
    let sums = sums_of::<ConversationMetrics>("t");
    let transcripts =
        format!("stored_transcripts t {}", statement.indexed_by("transcripts_by_time"));
    // One statement gives the rows and their total the same snapshot. The total has no name.
    let sql = format!(
        "SELECT k.category, {CALLS} AS calls, {sums} FROM {transcripts}
            CROSS JOIN stored_transcript_categories k
            WHERE k.transcript_id = t.transcript_id AND {conditions} GROUP BY k.category
        UNION ALL SELECT NULL, {CALLS}, {sums} FROM {transcripts} WHERE {conditions}
        ORDER BY 2 DESC, 1"
    );
    let mut rows: Vec<CategoryReportRow> = statement.fetch_all(&sql).await?;

    let total_at = rows.iter().position(|row| row.category.is_empty());
    let all_calls = total_at.map_or(0, |at| rows[at].calls);
    for row in &mut rows {
        row.share = (all_calls > 0).then(|| row.calls as f64 / all_calls as f64);
        row.metrics = row.metrics.map(with_talk_share);
    }
    let total = total_at.map(|at| rows.remove(at));
    Ok(CategoryReport { rows, total })
}
