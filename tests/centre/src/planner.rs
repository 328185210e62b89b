//! Plans before the opening, and checks afterwards that the plan has outlasted the faults and knows the day.

use std::fs;

use anyhow::{Context as _, ensure};
use serde_json::Value;

use crate::{
    installation::{Installation, retry},
    ledger::{Event, Ledger, OPERATOR},
};

/// Four weeks of half hours for two queues that share agents.
const HISTORY: &str = "\
    SELECT queue || to_char(start AT TIME ZONE 'UTC', ',YYYY-MM-DD\"T\"HH24:MI:SS\"Z\",') || '60,30' \
    FROM unnest(ARRAY['support', 'billing']) queue, generate_series( \
        date_trunc('hour', now()) - interval '30 days', now() - interval '2 days', '30 minutes') start";
/// One shift that covers the whole day.
const SHIFT: &str = "\
    SELECT 'emil,' || string_agg(to_char((date_trunc('hour', now()) + after) AT TIME ZONE 'UTC', \
        'YYYY-MM-DD\"T\"HH24:MI:SS\"Z\"'), ',' ORDER BY after) \
    FROM unnest(ARRAY[interval '0', interval '4 hours']) after";

pub(crate) fn plan(installation: &Installation) -> anyhow::Result<()> {
    let files = [
        ("forecast", "queue,start,calls,aht_seconds", HISTORY),
        ("shift", "agent,start,end", SHIFT),
    ];
    for (command, header, sql) in files {
        let path = installation.site.output.join(format!("{command}.csv"));
        fs::write(&path, format!("{header}\n{}\n", installation.database.query(sql)?.trim()))?;
        let import = format!("{command} import {} --yes", path.display());
        retry("the file is imported", || installation.cluster.cordctl(&import))?;
    }
    installation.cluster.cordctl("forecast publish support --date tomorrow --days 2").map(drop)
}

pub(crate) fn review(installation: &Installation, ledger: &Ledger) {
    for result in [check_forecast(installation), check_adherence(installation)] {
        let problem = result.err().map(|error| format!("{error:#}")).unwrap_or_default();
        ledger.write(OPERATOR, Event::Reviewed { problem });
    }
}

/// The published forecast must still exist, and each finished quarter hour must have its visits.
fn check_forecast(installation: &Installation) -> anyhow::Result<()> {
    let show = "forecast show support --date yesterday --days 3 --interval 15m";
    let forecast = installation.cluster.cordctl(show)?;
    let rows = forecast.as_array().context("the forecast has no intervals")?;
    let is_published =
        |row: &Value| row["published_calls"].as_f64().is_some_and(|calls| calls > 0.0);
    ensure!(rows.iter().any(is_published), "the published forecast is gone");

    for row in rows.iter().rev().filter(|row| !row["actual_calls"].is_null()).take(4) {
        let start = row["start"].as_str().unwrap_or_default();
        let sql = format!(
            "SELECT count(*) FROM visits WHERE queue = 'support' AND outcome <> 'closed' \
             AND started_at >= '{start}' AND started_at < '{start}'::timestamptz + interval '15 minutes'"
        );
        let visits: f64 = installation.database.query(&sql)?.trim().parse()?;
        ensure!(row["actual_calls"].as_f64() == Some(visits), "{visits} visits, but {row}");
    }
    Ok(())
}

/// The shift has no break, so all of the agent's time in the state `not-ready` is a deviation.
fn check_adherence(installation: &Installation) -> anyhow::Result<()> {
    let days =
        installation.cluster.cordctl("shift adherence --agent emil --date yesterday --days 2")?;
    let days = days.as_array().into_iter().flatten();
    let reported_ms: u64 = days.filter_map(|day| day["not_ready_ms"].as_u64()).sum();

    let sql =
        "SELECT sum(duration_ms) FROM agent_states WHERE agent = 'emil' AND state = 'not-ready'";
    let stored_ms: u64 = installation.database.query(sql)?.trim().parse()?;
    ensure!(reported_ms == stored_ms, "emil was not ready for {stored_ms} ms, not {reported_ms}");
    Ok(())
}
