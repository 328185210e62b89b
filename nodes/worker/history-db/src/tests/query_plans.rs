//! Counts what PostgreSQL reads for ingest, the change feed and the agent report while its statistics
//! are missing or wrong, and the round trips of a batch.

use std::{
    ops::Range,
    time::{Duration, Instant},
};

use api_types::v1::{
    AgentRecord, CallSegment, Channel, GetAgentReportRequest, HistoryQueryTask,
    ListContactChangesRequest, Record, RecordingRecord, RecordingSpan, RecordingSpanKind,
    SegmentKind, WebhookSubscription, history_query_task::Query, record::Kind,
};

use super::{
    START_MS, answered_call, batch, cdr, disposition, record, text_contacts::text_contact,
};
use crate::{Database, testing::TestDatabase};

/// The calls that are stored first. Each has its own agent.
const STORED_CALLS: u64 = 1_000;
const BATCH_CALLS: u64 = 50;
/// What a call or a report's agent may read from one table. A wrong plan reads thousands of rows.
const ROWS_MAX: u64 = 40;
/// The same limit for index pages, because the entries that an index scan rejects count as no rows.
const INDEX_PAGES_MAX: u64 = 150;

/// Each state of the statistics, and the superuser's statement that leads to it from the one before.
pub(super) const STATISTICS: [(&str, &str); 3] = [
    ("never analysed", "SELECT 1"),
    // A vacuum sees this while the first transaction is open.
    (
        "seen without rows",
        "UPDATE pg_class SET reltuples = 0, relpages = 1
        WHERE relnamespace = 'public'::regnamespace AND relkind IN ('r', 'i')",
    ),
    ("analysed", "ANALYZE"),
];

#[tokio::test]
async fn the_rows_read_do_not_depend_on_statistics() {
    let test = TestDatabase::postgres_with(&["autovacuum=off"]);
    store(&test.open(), calls(0..STORED_CALLS)).await;

    let mut next_call = STORED_CALLS;
    for (statistics, sql) in STATISTICS {
        test.run_script(sql);
        reset_counters(&test).await;
        let (starts, ends) = starts_and_ends(next_call..next_call + BATCH_CALLS);
        next_call += BATCH_CALLS;
        let db = test.open();
        store(&db, starts.clone()).await;
        store(&db, ends).await;
        // Records that are repeated or late take other statements.
        store(&db, starts).await;
        drop(db);
        assert_few_reads(&test, "stored_agent_states", &format!("ingest, {statistics}")).await;

        reset_counters(&test).await;
        let emails = (next_call - BATCH_CALLS..next_call)
            .map(|id| text_contact(Channel::Email, id, 1, START_MS + id * 1_000));
        store(&test.open(), emails.collect()).await;
        assert_few_reads(&test, "stored_contacts", &format!("e-mails, {statistics}")).await;

        reset_counters(&test).await;
        let task = HistoryQueryTask {
            tenant: "main".into(),
            page_size: BATCH_CALLS as u32,
            query: Some(Query::Changes(ListContactChangesRequest::default())),
            ..HistoryQueryTask::default()
        };
        test.open().answer(&task).await.expect("the change feed is read");
        assert_few_reads(&test, "contact_changes", &format!("change feed, {statistics}")).await;

        for team in ["", "team1"] {
            reset_counters(&test).await;
            let filter = GetAgentReportRequest { team: team.into(), ..Default::default() };
            let task = HistoryQueryTask {
                tenant: "main".into(),
                page_size: BATCH_CALLS as u32,
                query: Some(Query::AgentReport(filter)),
                ..HistoryQueryTask::default()
            };
            test.open().answer(&task).await.expect("the report succeeds");
            assert_few_reads(
                &test,
                "stored_agent_states",
                &format!("report of {team:?}, {statistics}"),
            )
            .await;
        }
    }
}

#[tokio::test]
async fn a_lookup_uses_its_index_although_a_scan_looks_cheaper() {
    let test = TestDatabase::postgres();
    let db = test.open();
    store(&db, calls(0..3)).await;
    test.run_script("ANALYZE");

    let mut tx = db.begin().await.expect("the transaction starts");
    let scans = "SELECT seq_scan FROM pg_stat_xact_user_tables WHERE relname = 'last_calls'";
    let before: u64 = tx.fetch_one(scans, &[]).await.expect("the counter is read");
    let lookup = "SELECT caller_key FROM last_calls WHERE tenant = $1 ORDER BY caller_key";
    let found = tx.fetch_each::<String>(lookup, vec![vec!["main".into()]]).await;
    assert_eq!(found.map(|keys| keys.len()), Ok(3));
    assert_eq!(tx.fetch_one(scans, &[]).await, Ok(before));

    // Other statements may scan again.
    tx.query(lookup, &["main".into()]).await.expect("the query succeeds");
    assert_eq!(tx.fetch_one(scans, &[]).await, Ok(before + 1));
}

#[tokio::test]
async fn the_round_trips_do_not_depend_on_the_size_of_a_batch() {
    let test = TestDatabase::postgres();
    let (db, proxy) = test.open_through_proxy(Duration::ZERO);
    store(&db, calls(0..1)).await;

    let before = proxy.round_trips();
    let (starts, ends) = starts_and_ends(1..201);
    store(&db, starts).await;
    store(&db, ends).await;
    // Two batches take about 50. Statements that are sent together can count as up to three.
    let round_trips = proxy.round_trips() - before;
    assert!(round_trips < 150, "two batches took {round_trips} round trips");
}

pub(super) async fn store(db: &Database, records: Vec<Record>) {
    let previous = db.store(&batch("test", "", "", Vec::new())).await.expect("the cursor is read");
    let mut task = batch("test", &previous, &format!("{previous}+"), records);
    let events = ["call.ended", "agent.state_changed"].map(String::from).to_vec();
    task.subscriptions.push(WebhookSubscription {
        name: "crm".into(),
        events,
        ..Default::default()
    });
    assert_eq!(db.store(&task).await, Ok(task.cursor.clone()));
}

pub(super) fn calls(numbers: Range<u64>) -> Vec<Record> {
    let (starts, ends) = starts_and_ends(numbers);
    [starts, ends].concat()
}

/// Returns the records of the starts of calls, and those of their ends. Every call takes each path
/// that could need a statement of its own: a callback, a pause, a missed recording and a late
/// disposition.
fn starts_and_ends(numbers: Range<u64>) -> (Vec<Record>, Vec<Record>) {
    let (mut starts, mut ends) = (Vec::new(), Vec::new());
    for number in numbers {
        let id = fastrand::Rng::with_seed(number).u64(1..);
        let agent_number = number % STORED_CALLS;
        let (agent, team) = (format!("agent{agent_number}"), format!("team{}", agent_number / 20));
        let mut call = answered_call(id, START_MS + number * 1_000);
        call.caller_normal = format!("+4930{}", id % 10_000_000);
        call.recording_missed_reason = "stopped".into();
        call.parts[0].agent.clone_from(&agent);
        call.segments.iter_mut().for_each(|segment| segment.agent.clone_from(&agent));
        // Without a team in the CDR, it is looked up in the agent's states.
        call.parts[0].team.clear();
        call.callback = true;
        let ring = CallSegment { agent: String::new(), ..call.segments[1].clone() };
        debug_assert_eq!(ring.kind(), SegmentKind::Ring);
        call.segments.insert(1, CallSegment { target: call.caller_normal.clone(), ..ring });

        let change = |at_ms: u64, from: &str, to: &str| {
            let (agent, team, from, to) = (agent.clone(), team.clone(), from.into(), to.into());
            let change = AgentRecord { agent, team, from, to, spent_ms: 1, ..Default::default() };
            record("", at_ms, Kind::Agent(change))
        };
        let start = RecordingRecord {
            recording: id.swap_bytes(),
            call: id,
            call_started_at_ms: call.offered_ms,
            started_at_ms: call.offered_ms,
            queues: vec![call.queue.clone()],
            agents: vec![agent.clone()],
            ..RecordingRecord::default()
        };
        let pause = RecordingSpan {
            kind: RecordingSpanKind::Pause.into(),
            from_ms: call.answered_ms,
            until_ms: call.ended_ms,
            ..RecordingSpan::default()
        };
        let end =
            RecordingRecord { ended_at_ms: call.ended_ms, timeline: vec![pause], ..start.clone() };

        starts.extend([
            change(call.offered_ms, "logged-out", "ready"),
            change(call.answered_ms, "ready", "talking"),
            record("", call.offered_ms, Kind::Recording(start)),
            cdr("", call.clone()),
        ]);
        ends.extend([
            change(call.ended_ms, "talking", "not-ready"),
            record("", call.ended_ms, Kind::Recording(end)),
            disposition("", id, call.ended_ms + 1, "sold"),
        ]);
    }
    (starts, ends)
}

/// Waits until the worker's connections have closed, which is when they report their counters.
async fn wait_for_counters(test: &TestDatabase) {
    let sql = "SELECT COUNT(*) FROM pg_stat_activity WHERE usename = 'cordboard'";
    let deadline = Instant::now() + Duration::from_secs(60);
    while test.psql("postgres", sql).as_deref() != Ok("0") {
        assert!(Instant::now() < deadline, "the connections did not close");
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
}

pub(super) async fn reset_counters(test: &TestDatabase) {
    wait_for_counters(test).await;
    test.run_script("SELECT pg_stat_reset()");
}

/// The work must have read rows of `read_table`, which shows that the counters have been reported.
pub(super) async fn assert_few_reads(test: &TestDatabase, read_table: &str, work: &str) {
    wait_for_counters(test).await;
    let sql = format!(
        "SELECT * FROM (SELECT t.relname, io.idx_blks_hit + io.idx_blks_read AS index_pages,
            t.seq_tup_read + (SELECT SUM(idx_tup_read) FROM pg_stat_user_indexes i
                WHERE i.relid = t.relid) AS rows
        FROM pg_stat_user_tables t JOIN pg_statio_user_tables io USING (relid)) reads
        WHERE rows > {} OR index_pages > {} OR relname = '{read_table}' AND rows = 0",
        BATCH_CALLS * ROWS_MAX,
        BATCH_CALLS * INDEX_PAGES_MAX
    );
    assert_eq!(test.psql("postgres", &sql).as_deref(), Ok(""), "{work}: table|index pages|rows");
}
