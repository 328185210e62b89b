//! Fills an empty history database with four weeks of generated calls for `cordboard dev --demo`.
//!
//! The records pass through the normal ingest, so searches and reports agree. They have an export
//! cursor of their own, which no shard uses. The nodes get the same calls as interval statistics.

mod agent_shifts;
mod call_generator;
mod call_records;
mod evaluations;
pub(super) mod interval_statistics;
pub(super) mod staffing_plan;

use std::time::SystemTime;

use anyhow::Context as _;
use history_db::Database;
use proto::{
    call_statistics::INTERVAL_MS,
    v1::{IntervalRecord, StoreHistoryTask},
};

/// Takes the place of a cluster ID in the export cursor.
const CURSOR_OWNER: &str = "generated-demo-history";
const SECOND_MS: u64 = 1_000;
const MINUTE_MS: u64 = 60 * SECOND_MS;
const HOUR_MS: u64 = 60 * MINUTE_MS;
const DAY_MS: u64 = 24 * HOUR_MS;

/// Generates the history unless the database has or once had generated calls, or has real ones.
/// Returns its statistics, which are empty if nothing was generated. The worker must not be running,
/// because it locks a SQLite file.
pub(super) async fn fill_if_empty(url: &str) -> anyhow::Result<Vec<IntervalRecord>> {
    let database = Database::open(&url.parse().context("invalid --database")?)?;
    Box::pin(fill(&database, now_ms()?)).await.context("cannot generate the demo's history")
}

fn now_ms() -> anyhow::Result<u64> {
    Ok(u64::try_from(SystemTime::UNIX_EPOCH.elapsed()?.as_millis())?)
}

async fn fill(database: &Database, now_ms: u64) -> anyhow::Result<Vec<IntervalRecord>> {
    // A task without a cursor only reads the stored one.
    let mut task = StoreHistoryTask { cluster: CURSOR_OWNER.into(), ..Default::default() };
    let has_contacts = !database.query("SELECT 1 FROM contacts LIMIT 1", &[]).await?.is_empty();
    if has_contacts || !database.store(&task).await?.is_empty() {
        return Ok(Vec::new());
    }
    // The worker would migrate in the background, too late for the visits and the staffing plan.
    database.set_cluster_version(u32::MAX);
    database.finish_migration().await?;

    // Statistics can be imported only for intervals that have ended.
    let until_ms = now_ms - now_ms % INTERVAL_MS;
    // One transaction ensures that an interrupted start leaves no partial history.
    (task.cursor, task.records) = (now_ms.to_string(), call_generator::generate(until_ms));
    database.store(&task).await?;
    evaluations::add(database, &task.records, now_ms).await?;

    let mut statistics = interval_statistics::count(&task.records);
    statistics.retain(|row| row.until_ms <= until_ms);
    Ok(statistics)
}

#[cfg(test)]
mod tests {
    use history_db::testing::TestDatabase;
    use proto::v1::{
        Counts, HistoryQueryTask, PerformanceQuery, history_query_result::Reply,
        history_query_task::Query, record::Kind,
    };

    use super::*;

    /// Wednesday, 2026-12-02, 14:00 UTC.
    const NOW_MS: u64 = 1_796_220_000_000;

    /// Compares the statistics with the performance report, in a period that cuts through calls.
    async fn check_statistics(database: &Database, rows: &[IntervalRecord]) -> anyhow::Result<()> {
        let (from_ms, until_ms) = (NOW_MS - 7 * DAY_MS, NOW_MS - DAY_MS);
        for subject in ["queue", "agent"] {
            let query = PerformanceQuery {
                subject: subject.into(),
                is_grouped: true,
                ..Default::default()
            };
            let task = HistoryQueryTask {
                tenant: "main".into(),
                from_ms,
                until_ms,
                now_ms: NOW_MS,
                page_size: 100,
                query: Some(Query::Performance(query)),
                ..Default::default()
            };
            let Some(Reply::Performance(report)) = database.answer(&task).await?.reply else {
                anyhow::bail!("the reply is not a performance report");
            };
            assert!(report.rows.len() >= 3, "{report:?}");
            for reported in report.rows {
                let mut sum = Counts::default();
                for row in rows.iter().filter(|row| (from_ms..until_ms).contains(&row.from_ms)) {
                    if row.subject == subject && row.name == reported.name {
                        sum.add(row.counts.as_ref().context("the row has no counters")?);
                    }
                }
                assert_eq!(
                    (sum.answered, sum.abandoned, sum.within_threshold, sum.marks),
                    (
                        reported.answered,
                        reported.abandoned,
                        reported.within_threshold,
                        reported.csat_responses
                    ),
                    "{reported:?}"
                );
                assert_eq!(sum.aht_ms(), reported.aht_ms, "{reported:?}");
                if subject == "queue" {
                    assert_eq!((sum.offered, sum.asa_ms()), (reported.offered, reported.asa_ms));
                }
            }
        }
        Ok(())
    }

    async fn check_history(url: &str) -> anyhow::Result<()> {
        let database = Database::open(&url.parse()?)?;
        let statistics = Box::pin(fill(&database, NOW_MS)).await?;
        assert!(database.has_journal_tables().await?);
        Box::pin(check_statistics(&database, &statistics)).await?;
        let count = async |rows: &str| -> anyhow::Result<i64> {
            Ok(database.fetch_one(&format!("SELECT COUNT(*) FROM {rows}"), &[]).await?)
        };
        let contacts = count("contacts").await?;
        assert!((2_000..5_000).contains(&contacts), "{contacts}");
        let marked = "contacts WHERE sip_call_id LIKE '%@generated.invalid' \
                      AND variables LIKE '%generated%'";
        assert_eq!(count(marked).await?, contacts);
        let abandoned = count("contacts WHERE outcome = 'abandoned'").await?;
        assert!((contacts / 50..contacts / 5).contains(&abandoned), "{abandoned} of {contacts}");
        for rows in [
            "contacts WHERE direction = 'outbound' AND team <> ''",
            "contacts WHERE transfers > 0",
            "visits WHERE outcome = 'abandoned'",
            "agent_work WHERE kind = 'outbound' AND wrap_up_ms > 0",
            "contacts WHERE disposition = 'Complaint'",
            "contacts WHERE caller = '+441632960000'",
            "stored_surveys",
            "stored_agent_states WHERE reason = 'Lunch'",
            "stored_evaluations WHERE state = 'submitted'",
            "stored_evaluations WHERE state = 'pending'",
        ] {
            assert!(count(rows).await? > 0, "{rows}");
        }
        let still_logged_in =
            "stored_agent_states WHERE ended_at IS NULL AND state <> 'logged-out'";
        assert_eq!(count(still_logged_in).await?, 0);

        assert!(Box::pin(fill(&database, NOW_MS + DAY_MS)).await?.is_empty());
        assert_eq!(count("contacts").await?, contacts);
        Ok(())
    }

    #[tokio::test]
    async fn history_is_marked_and_generated_once() -> anyhow::Result<()> {
        Box::pin(check_history(TestDatabase::sqlite().url())).await
    }

    #[tokio::test]
    #[ignore = "starts a PostgreSQL server"]
    async fn history_is_generated_in_postgres() -> anyhow::Result<()> {
        Box::pin(check_history(TestDatabase::postgres().url())).await
    }

    #[test]
    fn history_uses_the_dispositions_and_break_reasons_of_the_demo_centre() {
        let listed = |key: &str, value: &str| {
            let mut lines = include_str!("demo_centre.yaml").lines();
            lines.any(|line| line.starts_with(key) && line.contains(value))
        };
        for record in call_generator::generate(NOW_MS) {
            match record.kind {
                Some(Kind::Result(set)) => assert!(listed("dispositions:", &set.result), "{set:?}"),
                Some(Kind::Agent(state)) => assert!(listed("breaks:", &state.reason), "{state:?}"),
                _ => {}
            }
        }
    }

    #[test]
    fn history_ends_before_now_at_any_hour() {
        for now_ms in [0, 3, 9, 13].map(|hours| NOW_MS + hours * HOUR_MS) {
            let records = call_generator::generate(now_ms);
            assert!(records.iter().all(|record| record.at_ms < now_ms), "{now_ms}");
        }
    }
}
