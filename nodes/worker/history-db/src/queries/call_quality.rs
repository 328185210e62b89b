//! Ranks agents or trunks by the quality of their legs.
//!
//! Whole days in UTC are read from their totals, and only the rest of the period from the legs.

use api_types::v1::{
    CallQualityReport, CallQualityRow, GetCallQualityReportRequest, HistoryPagePosition,
    HistoryQueryTask,
};

use super::{cut_page, not_migrated, tenant_of};
use crate::{
    Database, Error, Value,
    call_legs::totals::{DAY_MS, LegFigures},
    columns::unsigned,
    migrations::CALL_LEG_SCHEMA,
    row::column_names,
    statement::{Statement, sums_of},
    value::TIME_MS_MAX,
    visibility::call_agents,
};

sql_row! {
    struct NamedFigures {
        name: String = COMPUTED,
        figures: LegFigures,
    }
}

pub(super) async fn run(
    db: &Database,
    task: &HistoryQueryTask,
    request: &GetCallQualityReportRequest,
) -> Result<(CallQualityReport, Option<HistoryPagePosition>), Error> {
    if db.schema_version().await? < CALL_LEG_SCHEMA {
        return Err(not_migrated("the call quality report"));
    }
    let kind = if request.group_by == "trunk" { "trunk" } else { "agent" };
    let mut statement = Statement::new(db, tenant_of(task));
    let mut is_selected = match &task.visibility {
        None => "TRUE".to_owned(),
        Some(_) if kind == "trunk" => {
            let why = "the quality of trunks requires access to the whole tenant";
            return Err(Error::InvalidRequest(why.to_owned()));
        }
        Some(visible) => {
            let agents = statement.bind_list(call_agents(visible));
            format!("(t.name IN {agents} OR t.team IN {})", statement.bind_list(&visible.teams))
        }
    };
    for (column, name) in [("t.name", &request.agent), ("t.team", &request.team)] {
        if !name.is_empty() && kind == "trunk" {
            return Err(Error::InvalidRequest(
                "trunks cannot be selected by agent or team".to_owned(),
            ));
        } else if !name.is_empty() {
            is_selected += &format!(" AND {column} = {}", statement.bind(name.as_str()));
        }
    }

    let until_ms = if task.until_ms == 0 { TIME_MS_MAX } else { task.until_ms.min(TIME_MS_MAX) };
    let from_ms = task.from_ms.min(until_ms);
    let first_day_ms = from_ms.next_multiple_of(DAY_MS).min(until_ms);
    let end_day_ms = (until_ms - until_ms % DAY_MS).max(first_day_ms);
    let [from, first_day, end_day, until] =
        [from_ms, first_day_ms, end_day_ms, until_ms].map(|ms| statement.bind(Value::Time(ms)));

    // A rank is computed, so a page's position is the number of rows before it.
    let skipped = task.after.as_ref().map_or(0, |it| it.started_ms.min(u32::MAX.into()));
    let index = statement.indexed_by("call_legs_by_time");
    let legs = |from: &str, until: &str| {
        format!(
            "SELECT * FROM stored_call_legs {index}
            WHERE tenant = $1 AND ended_at >= {from} AND ended_at < {until} AND {kind} IS NOT NULL"
        )
    };
    let sql = format!(
        "SELECT t.name, {sums} FROM (
            SELECT {kind} AS name, team, @columns FROM ({} UNION ALL {}) l
            UNION ALL SELECT name, team, {totals} FROM call_leg_totals
            WHERE tenant = $1 AND day >= {first_day} AND day < {end_day} AND kind = '{kind}') t
        WHERE t.legs > 0 AND {is_selected} GROUP BY t.name
        ORDER BY CASE WHEN SUM(t.rated) = 0 THEN 1000 ELSE SUM(t.mos_sum) / SUM(t.rated) END, t.name
        LIMIT {} OFFSET {skipped}",
        legs(&from, &first_day),
        legs(&end_day, &until),
        task.page_size + 1,
        sums = sums_of::<LegFigures>("t"),
        totals = column_names::<LegFigures>().collect::<Vec<_>>().join(", "),
    );
    let mut rows: Vec<NamedFigures> = statement.fetch_all(&sql).await?;
    let started_ms = skipped + u64::from(task.page_size);
    let next =
        cut_page(&mut rows, task).map(|_| HistoryPagePosition { started_ms, ..Default::default() });
    let rows = rows.into_iter().map(report_row).collect();
    Ok((CallQualityReport { rows, next_page_token: String::new() }, next))
}

fn report_row(NamedFigures { name, figures }: NamedFigures) -> CallQualityRow {
    let ratio = |part: i64, whole: i64| (whole > 0).then(|| part as f64 / whole as f64);
    CallQualityRow {
        name,
        legs: unsigned(figures.legs),
        mos: ratio(figures.mos_sum, figures.rated).map(|mos_x100| mos_x100.round() / 100.0),
        poor: unsigned(figures.poor),
        dropped: unsigned(figures.dropped),
        failed: unsigned(figures.failed),
        received_loss: ratio(figures.lost_in, figures.packets_in),
        received_late: ratio(figures.late_in, figures.packets_in),
        sent_loss: ratio(figures.lost_out, figures.packets_out),
        no_audio_ms: unsigned(figures.no_audio_ms),
        round_trip_ms: unsigned(figures.round_trip_sum / figures.round_trips.max(1)),
    }
}
