//! Starts a cluster on a database of schema version 1 that is too large to migrate at once, and kills
//! the worker on the way.

use anyhow::ensure;
use history_db::testing::TestDatabase;
use proto::v1::{CallDirection, CallRecord, Record, StoreHistoryTask, record::Kind};
use serde_json::Value;
use tests::{
    condition_polling::{unix_ms, wait_for_command_with_timeout},
    processes::{
        cli_runner::combined_output,
        dev_cluster::{DevCluster, DevClusterOptions},
    },
};

use super::database_faults::select_number;

const CALLS: u64 = 40_000;
const BATCH_CALLS: u64 = 5_000;
const CALL_INTERVAL_MS: u64 = 10_000;
const REPORT: [&str; 5] = ["contact", "report", "--group-by=day", "--from=-7d", "--until=+1d"];

#[test]
#[ignore = "fills PostgreSQL; `make nightly` runs it"]
fn migration_shows_its_progress_and_resumes_after_a_kill() -> anyhow::Result<()> {
    let database = TestDatabase::postgres();
    tokio::runtime::Runtime::new()?.block_on(fill(&database))?;
    let mut options = DevClusterOptions::one_node("{ kind: Queue, name: support }");
    options.dev_flags.push(format!("--database={}", database.url()));
    let mut cluster = DevCluster::start(options)?;

    let done = |status: &Value| status["migration"]["contacts_done"].as_u64().unwrap_or(0);
    let status = cluster.query_until(&["upgrade", "status"], |status| done(status) > 0)?;
    ensure!(status["migration"]["contacts_total"] == CALLS && done(&status) < CALLS, "{status}");
    let found = cluster.query(&["contact", "list", "--from=-7d", "--caller", &caller(0)])?;
    ensure!(found.to_string().contains(&caller(0)), "the oldest call is not found: {found}");
    let refused = combined_output(&cluster.cordctl(&REPORT)?);
    ensure!(refused.contains("still being migrated"), "{refused}");

    cluster.kill("w1")?;
    let pending = "SELECT (SELECT COUNT(*) FROM pending_backfills) + COUNT(*) FROM pending_indexes";
    ensure!(select_number(&database, pending)? > 0, "the kill came after the migration");
    cluster.restart("w1")?;
    let timeout = std::time::Duration::from_secs(600);
    wait_for_command_with_timeout("the migration ends", timeout, || {
        (select_number(&database, pending).ok()? == 0).then_some(())
    })?;

    let status = cluster.query(&["upgrade", "status"])?;
    ensure!(status["migration"].is_null(), "{status}");
    let report = cluster.query(&REPORT)?;
    ensure!(report["total"]["contacts"] == CALLS, "{report}");
    let invalid = select_number(&database, "SELECT COUNT(*) FROM pg_index WHERE NOT indisvalid")?;
    ensure!(invalid == 0, "{invalid} indexes are invalid");
    Ok(())
}

fn caller(index: u64) -> String {
    format!("+4930555{index:06}")
}

async fn fill(database: &TestDatabase) -> anyhow::Result<()> {
    let db = database.open_before_upgrade();
    let first_ms = unix_ms() - (CALLS + 10) * CALL_INTERVAL_MS;
    let record = |index: u64| {
        let offered_ms = first_ms + index * CALL_INTERVAL_MS;
        let call = CallRecord {
            call: index + 1,
            direction: CallDirection::Inbound.into(),
            caller: caller(index),
            caller_normal: caller(index),
            offered_ms,
            ended_ms: offered_ms + 5_000,
            ..CallRecord::default()
        };
        Record { at_ms: call.ended_ms, kind: Some(Kind::Call(call)), ..Record::default() }
    };

    let mut task = StoreHistoryTask { cluster: "earlier".into(), ..StoreHistoryTask::default() };
    for first in (0..CALLS).step_by(BATCH_CALLS as usize) {
        task.records = (first..first + BATCH_CALLS).map(record).collect();
        task.previous_cursor = std::mem::replace(&mut task.cursor, first.to_string());
        db.store(&task).await?;
    }
    Ok(())
}
