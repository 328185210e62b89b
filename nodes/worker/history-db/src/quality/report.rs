//! Reports the scores of submitted evaluations, with one statement for each day, week or month.

use api_types::v1::{
    EvaluationReport, EvaluationReportQuery, EvaluationReportRow, EvaluationSearch,
    HistoryPagePosition,
};

use super::{Context, Failure, SUBMITTED, invalid, scoring::percent, search};
use crate::{Database, Error, columns::unsigned, statement::Statement};

/// What a report's rows stand for.
#[derive(Clone, Copy)]
struct Grouping {
    /// The expression for a row's name.
    name: &'static str,
    /// The tables, which include the evaluation `e`.
    source: &'static str,
    /// The table whose scores and critical failures are counted.
    scored: &'static str,
}

const BY_QUESTION: Grouping = Grouping {
    name: "e.form || '/' || a.question",
    source: "stored_evaluations e
        JOIN stored_evaluation_answers a ON a.evaluation_id = e.evaluation_id",
    scored: "a",
};
/// Puts all of a tenant's evaluations into one row.
const TOTAL: Grouping = Grouping { name: "e.tenant", source: "stored_evaluations e", scored: "e" };

sql_row! {
    struct ScoreTotals {
        name: String,
        evaluations: i64,
        scored: i64,
        score_sum: i64 as OrDefault,
        passed: i64,
        critical_failures: u64,
    }
}

pub(super) async fn run(
    db: &Database,
    context: Context<'_>,
    query: &EvaluationReportQuery,
) -> Result<(EvaluationReport, Option<HistoryPagePosition>), Failure> {
    let grouping = match query.group_by.as_str() {
        "agent" => Grouping { name: "e.agent", ..TOTAL },
        "team" => Grouping { name: "COALESCE(e.team, '')", ..TOTAL },
        "form" => Grouping { name: "e.form", ..TOTAL },
        "evaluator" => Grouping { name: "COALESCE(e.evaluator, '')", ..TOTAL },
        "question" => BY_QUESTION,
        "channel" if context.has_channels => {
            Grouping { name: "COALESCE(e.channel, 'voice')", ..TOTAL }
        }
        _ => return Err(invalid("the worker does not support this report; upgrade the worker")),
    };
    let mut filter = query.search.clone().unwrap_or_default();
    SUBMITTED.clone_into(&mut filter.state);
    let (after, size) = (filter.after.take(), filter.page_size as usize);

    // Each row is paired with the start of its interval, by which the next page continues.
    let mut rows: Vec<(u64, EvaluationReportRow)> = Vec::new();
    for (date, start_ms, part) in intervals(query, &filter) {
        let after_name = match &after {
            Some(after) if start_ms < after.started_ms => continue,
            Some(after) if start_ms == after.started_ms => Some(after.name.as_str()),
            _ => None,
        };
        let found = select(db, context, &part, grouping, after_name, size + 1 - rows.len()).await?;
        rows.extend(found.iter().map(|row| (start_ms, figures(date, &row.name, row))));
        if rows.len() > size {
            break;
        }
    }
    let has_more = rows.len() > size;
    rows.truncate(size);
    let next = rows.last().filter(|_| has_more).map(|(start_ms, last)| HistoryPagePosition {
        started_ms: *start_ms,
        name: last.name.clone(),
        ..HistoryPagePosition::default()
    });
    let total = select(db, context, &filter, TOTAL, None, 1).await?.pop();
    let report = EvaluationReport {
        tenant: context.tenant.display_name().to_owned(),
        group_by: query.group_by.clone(),
        from_ms: filter.from_ms,
        until_ms: filter.until_ms,
        rows: rows.into_iter().map(|(_, row)| row).collect(),
        total: Some(total.map(|row| figures("", "", &row)).unwrap_or_default()),
        ..EvaluationReport::default()
    };
    Ok((report, next))
}

/// Returns the date and the start of each interval, and the filter for its part of the period.
fn intervals<'a>(
    query: &'a EvaluationReportQuery,
    filter: &EvaluationSearch,
) -> Vec<(&'a str, u64, EvaluationSearch)> {
    if query.intervals.is_empty() {
        return vec![("", 0, filter.clone())];
    }
    let ends = query.intervals.iter().skip(1).map(|next| next.from_ms).chain([filter.until_ms]);
    let parts = query.intervals.iter().zip(ends).map(|(interval, until_ms)| {
        let from_ms = interval.from_ms.max(filter.from_ms);
        let part = EvaluationSearch { from_ms, until_ms, ..filter.clone() };
        (interval.date.as_str(), interval.from_ms, part)
    });
    parts.collect()
}

/// Returns the rows that [`figures`] reads, in the order of their names.
async fn select(
    db: &Database,
    context: Context<'_>,
    filter: &EvaluationSearch,
    Grouping { name, source, scored }: Grouping,
    after_name: Option<&str>,
    limit: usize,
) -> Result<Vec<ScoreTotals>, Error> {
    let mut statement = Statement::new(db, context.tenant);
    let mut condition = search::matches(&mut statement, context, filter);
    if let Some(after_name) = after_name {
        condition += &format!(" AND ({name}) > {}", statement.bind(after_name));
    }
    let sql = format!(
        "SELECT {name} AS name, COUNT(*) AS evaluations, COUNT({scored}.score_hundredths) AS scored,
             CAST(SUM({scored}.score_hundredths) AS BIGINT) AS score_sum,
             COUNT(*) FILTER (WHERE e.passed) AS passed,
             COUNT(*) FILTER (WHERE {scored}.critical_failure) AS critical_failures
         FROM {source} WHERE {condition} GROUP BY 1 ORDER BY 1 LIMIT {limit}"
    );
    statement.fetch_all(&sql).await
}

fn figures(date: &str, name: &str, row: &ScoreTotals) -> EvaluationReportRow {
    let ScoreTotals { evaluations, scored, score_sum, passed, critical_failures, .. } = *row;
    let rounded = |sum: i64, count: i64| (sum + count / 2).checked_div(count);
    EvaluationReportRow {
        date: date.to_owned(),
        name: name.to_owned(),
        evaluations: unsigned(evaluations),
        mean_score: rounded(score_sum, scored).map(percent),
        passed: unsigned(passed),
        pass_rate: rounded(passed * 10_000, evaluations).map(|rate| rate as f64 / 10_000.0),
        critical_failures,
        not_applicable: unsigned(evaluations - scored),
    }
}
