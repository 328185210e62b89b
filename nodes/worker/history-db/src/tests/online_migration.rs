//! Tests the work that a migration leaves to the background.

use api_types::v1::{
    ContactReportQuery, ExpireHistoryTask, HistoryQueryTask, history_query_task::Query,
};

use super::*;
use crate::{backfill, testing::TestDatabase, value::DAY_MS};

const CALLS: u64 = 60;
/// What the backfill derives. The IDs of contacts depend only on the order of the records.
const DERIVED: [&str; 6] = [
    "SELECT * FROM stored_contact_series",
    "SELECT contact_id, result FROM stored_contacts",
    "SELECT * FROM team_members",
    "SELECT tenant, subject, name, span_ms, start_ms, offered, answers, abandoned, talk_ms, hold_ms,
        wrap_up_ms, csat_responses, csat_sum FROM contact_totals
     WHERE subject IN ('agent', 'team') AND answers + wrap_up_ms + csat_sum > 0",
    "SELECT tenant, span_ms, start_ms, offered, answers, abandoned, within_threshold, answer_wait_ms
     FROM contact_totals WHERE subject = 'queue' AND offered + answers + abandoned > 0",
    "SELECT tenant, contact_id FROM contact_changes WHERE contact_id > 0",
];

/// Returns the records of each call. Three callers call two tenants, up to four days apart.
fn history(seed: u64) -> Vec<Vec<Record>> {
    let (mut rng, mut start_ms) = (fastrand::Rng::with_seed(seed), START_MS);
    let one_call = |id: u64| {
        start_ms += rng.u64(300_000..2 * DAY_MS);
        let tenant = if id.is_multiple_of(5) { "acme" } else { "" };
        let caller_normal = format!("+4930{}", rng.u8(1..4));
        let mut call = CallRecord { caller_normal, ..answered_call(id, start_ms) };
        if rng.u8(..3) == 0 {
            call.segments.retain(|segment| segment.kind() == SegmentKind::Queue);
            call.segments[0].result = "abandoned".into();
            (call.segments[0].within_threshold, call.answered_ms) = (false, 0);
            (call.agent, call.team, call.parts, call.surveys) = Default::default();
            call.set_outcome(CallOutcome::Abandoned);
            return vec![cdr(tenant, call)];
        }

        let change = |from: &str, to: &str, after_ms: u64| {
            let (agent, team) = ("agent1".to_owned(), "day".to_owned());
            let (from, to) = (from.to_owned(), to.to_owned());
            let change = AgentRecord { agent, team, from, to, call: id, ..Default::default() };
            record(tenant, start_ms + after_ms, Kind::Agent(change))
        };
        vec![
            change("ready", "wrap-up", 60_000),
            cdr(tenant, call),
            change("wrap-up", "ready", 90_000),
        ]
    };
    (1..=CALLS).map(one_call).collect()
}

async fn derived(db: &Database) -> Vec<Vec<String>> {
    let mut tables = Vec::new();
    for sql in DERIVED {
        let mut rows = select(db, sql).await;
        rows.sort_unstable();
        tables.push(rows);
    }
    tables
}

async fn run_batch(db: &Database, is_committed: bool) {
    let mut tx = db.begin_for(MAIN).await.expect("the database works");
    backfill::run_batch(tx.connection(), MAIN).await.expect("the batch succeeds");
    if is_committed {
        tx.commit().await.expect("the database works");
    }
}

#[tokio::test]
async fn interrupted_backfill_beside_ingest_derives_what_ingest_would_have() {
    for (seed, test) in (1..).zip(TestDatabase::both()) {
        let (records, native) = (history(seed).concat(), TestDatabase::sqlite());
        let expected = native.open();
        append(&expected, "test", records.clone()).await;

        // The upgrade falls into a wrap-up.
        let is_wrap_up =
            |it: &Record| matches!(&it.kind, Some(Kind::Agent(it)) if it.to == "wrap-up");
        let half = records.len() / 2;
        let upgrade = half + records[half..].iter().position(is_wrap_up).expect("there is one") + 1;
        append(&test.open_before_upgrade(), "test", records[..upgrade].to_vec()).await;

        for (number, records) in records[upgrade..].chunks(12).enumerate() {
            let db = test.open();
            append(&db, "test", records.to_vec()).await;
            run_batch(&db, number % 3 != 1).await;
            assert!(db.migration(0).await.is_ok_and(|it| it.is_running));
        }

        let db = test.open();
        assert_eq!(db.finish_migration().await, Ok(()));
        for (found, expected) in derived(&db).await.into_iter().zip(derived(&expected).await) {
            assert!(!expected.is_empty());
            assert_eq!(found, expected);
        }
    }
}

#[tokio::test]
async fn incomplete_periods_are_neither_reported_nor_expired() {
    let test = TestDatabase::postgres();
    let (db, records) = (test.open_before_upgrade(), history(3).concat());
    let last_ms = records.last().expect("there are records").at_ms;
    append(&db, "test", records).await;
    let estimate = db.migration(cluster_version::LATEST_VERSION).await.expect("it succeeds");
    assert_eq!((estimate.schema_version, estimate.is_running), (1, false));
    assert_eq!((estimate.contacts_total, estimate.indexes_left), (CALLS, 28));

    db.set_cluster_version(cluster_version::LATEST_VERSION);
    let report = async |from_ms| {
        let query = ContactReportQuery { subject: "queue".into(), ..Default::default() };
        let (query, until_ms) = (Some(Query::Report(query)), last_ms + DAY_MS);
        let task =
            HistoryQueryTask { query, from_ms, until_ms, page_size: 9, ..Default::default() };
        db.answer(&task).await.map(drop).map_err(|error| error.to_string())
    };
    for _ in 0..8 {
        run_batch(&db, true).await;
    }
    assert_eq!(report(last_ms - DAY_MS).await, Ok(()));
    assert!(report(START_MS).await.is_err_and(|error| error.contains("still being migrated")));
    let progress = db.migration(0).await.expect("it succeeds");
    assert!(
        (8..CALLS).contains(&progress.contacts_done) && progress.indexes_left > 0,
        "{progress:?}"
    );

    let expiry = ExpireHistoryTask {
        before_ms_by_tenant: [("main".to_owned(), last_ms)].into(),
        audit_before_ms: 0,
    };
    assert_eq!(db.expire(&expiry).await, Ok(false));
    assert_eq!(select(&db, "SELECT COUNT(*) FROM contacts").await, [CALLS.to_string()]);

    assert_eq!(db.finish_migration().await, Ok(()));
    assert_eq!(report(START_MS).await, Ok(()));
    assert!(db.migration(0).await.is_ok_and(|it| !it.is_running));
}

#[tokio::test]
async fn indexes_that_are_built_later_are_those_of_a_new_database() {
    let indexes = "SELECT pg_get_indexdef(indexrelid), indisvalid FROM pg_index
        JOIN pg_class ON oid = indexrelid WHERE relnamespace = 'public'::regnamespace ORDER BY 1";
    let (new, old) = (TestDatabase::postgres(), TestDatabase::postgres());
    append(&old.open_before_upgrade(), "test", history(4).concat()).await;
    let (expected, db) = (new.open(), old.open());
    for db in [&expected, &db] {
        assert_eq!(db.has_journal_tables().await, Ok(true));
    }
    assert_ne!(select(&db, indexes).await, select(&expected, indexes).await);

    // A build that fails leaves an invalid index, like that of a killed worker.
    let failing = "CREATE UNIQUE INDEX CONCURRENTLY long_contacts ON stored_contacts (tenant)";
    assert!(old.psql("cordboard", failing).is_err());
    let other = old.open();
    assert_eq!(tokio::join!(db.finish_migration(), other.finish_migration()), (Ok(()), Ok(())));
    assert_eq!(select(&db, indexes).await, select(&expected, indexes).await);
}
