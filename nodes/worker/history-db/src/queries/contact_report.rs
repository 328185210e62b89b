//! Computes first-contact resolution, first response time, repeat callers and CSAT from the totals.

use std::{collections::BTreeMap, ops::Range};

use api_types::{
    call_statistics::INTERVAL_MS,
    v1::{
        ContactReport, ContactReportQuery, ContactReportRow, HistoryPagePosition, HistoryQueryTask,
    },
};

use super::{cut_page, report_totals::Counters};
use crate::{
    Database, Error,
    columns::signed,
    statement::{Statement, sums_of},
    value::DAY_MS,
};

sql_row! {
    /// The totals of one name, or of one interval in a report by day.
    struct GroupTotals {
        name: String,
        start_ms: u64,
        counters: Counters,
    }
}

pub(super) async fn run(
    db: &Database,
    task: &HistoryQueryTask,
    query: &ContactReportQuery,
) -> Result<(ContactReport, Option<HistoryPagePosition>), Error> {
    let is_daily = !query.days.is_empty();
    let mut groups: BTreeMap<String, Counters> = BTreeMap::new();
    let mut total = Counters::default();
    for (span_ms, period) in spans(task.from_ms..task.until_ms, is_daily) {
        let mut statement = Statement::new(db, &task.tenant);
        let sql = select(&mut statement, task, query, span_ms, &period);
        for row in statement.fetch_all::<GroupTotals>(&sql).await? {
            let name = if is_daily { day_of(query, row.start_ms) } else { &row.name };
            groups.entry(name.to_owned()).or_default().add(&row.counters);
            total.add(&row.counters);
        }
    }
    let after = task.after.as_ref().map_or("", |after| after.name.as_str());
    let mut rows: Vec<ContactReportRow> = groups
        .into_iter()
        .filter(|(name, _)| name.as_str() > after)
        .take((task.page_size as usize).saturating_add(1))
        .map(|(name, counters)| metrics(name, &counters))
        .collect();
    let next = cut_page(&mut rows, task)
        .map(|last| HistoryPagePosition { name: last.name.clone(), ..Default::default() });
    let report = ContactReport {
        tenant: task.tenant.clone(),
        group_by: if is_daily { "day".to_owned() } else { query.subject.clone() },
        from_ms: task.from_ms,
        until_ms: task.until_ms,
        rows,
        total: Some(metrics(String::new(), &total)),
        ..ContactReport::default()
    };
    Ok((report, next))
}

/// Divides a period into whole UTC days and the 15-minute intervals before and after them. A report
/// by day uses only intervals, because the tenant's days need not be UTC days.
fn spans(period: Range<u64>, is_daily: bool) -> Vec<(u64, Range<u64>)> {
    let first_day_ms = period.start.div_ceil(DAY_MS).saturating_mul(DAY_MS);
    let days = first_day_ms..period.end - period.end % DAY_MS;
    if is_daily || days.is_empty() {
        return vec![(INTERVAL_MS, period)];
    }
    vec![
        (INTERVAL_MS, period.start..days.start),
        (INTERVAL_MS, days.end..period.end),
        (DAY_MS, days),
    ]
}

/// Returns the statement that adds up the visible totals by name, or by start for a report by day.
fn select(
    statement: &mut Statement<'_>,
    task: &HistoryQueryTask,
    query: &ContactReportQuery,
    span_ms: u64,
    period: &Range<u64>,
) -> String {
    let mut conditions = format!(
        "tenant = $1 AND subject = {} AND span_ms = {span_ms} AND start_ms >= {} AND start_ms < {}",
        statement.bind(query.subject.as_str()),
        statement.bind(signed(period.start)),
        statement.bind(signed(period.end))
    );
    if !query.name.is_empty() {
        conditions += &format!(" AND name = {}", statement.bind(query.name.as_str()));
    }
    if let Some(visible) = &task.visibility {
        let names: &[String] = match query.subject.as_str() {
            "queue" => &visible.queues,
            "agent" => &visible.agents,
            "team" => &visible.teams,
            _ => &[],
        };
        conditions += &format!(" AND name IN {}", statement.bind_list(names));
    }
    let (group, other) = match query.days.is_empty() {
        true => ("name", "0 AS start_ms"),
        false => ("start_ms", "'' AS name"),
    };
    let sums = sums_of::<Counters>("contact_totals");
    format!(
        "SELECT {group}, {other}, {sums} FROM contact_totals WHERE {conditions} GROUP BY {group}"
    )
}

/// Returns the name of the day or hour that contains a time.
fn day_of(query: &ContactReportQuery, at_ms: u64) -> &str {
    let started = query.days.partition_point(|day| day.from_ms <= at_ms);
    query.days.get(started.saturating_sub(1)).map_or("", |day| &day.date)
}

fn metrics(name: String, counters: &Counters) -> ContactReportRow {
    let ratio = |part: u64, whole: u64| {
        // Four decimal places keep JSON and CSV readable.
        (whole != 0).then(|| (part as f64 / whole as f64 * 10_000.0).round() / 10_000.0)
    };
    let resolved = counters.first_contacts.saturating_sub(counters.unresolved);
    ContactReportRow {
        name,
        contacts: counters.contacts,
        answered: counters.answered,
        identified: counters.identified,
        first_contacts: counters.first_contacts,
        resolved,
        first_contact_resolution: ratio(resolved, counters.first_contacts),
        first_response_ms: counters.response_ms.checked_div(counters.answered),
        repeat_callers: counters.repeat_callers,
        repeat_calls: counters.repeat_calls,
        repeat_call_rate: ratio(counters.repeat_calls, counters.identified),
        csat_responses: counters.csat_responses,
        csat: ratio(counters.csat_sum, counters.csat_responses),
        abandoned: counters.abandoned,
        mean_wait_ms: counters.wait_ms.checked_div(counters.answered),
    }
}
