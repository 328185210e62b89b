//! Tests the stopped, paused and one-way time of recordings, and the report of missed recordings.

use std::time::Instant;

use api_types::v1::{
    HistoryQueryTask, ListMissedRecordingsRequest, MissedRecording, history_query_result::Reply,
    history_query_task::Query,
};

use super::*;
use crate::{Dialect, columns::parse_id};

fn span(kind: RecordingSpanKind, detail: &str, from_s: u64, until_s: u64) -> RecordingSpan {
    let [from_ms, until_ms] = [from_s, until_s].map(|seconds| START_MS + seconds * 1_000);
    let (kind, detail) = (kind.into(), detail.into());
    RecordingSpan { kind, detail, from_ms, until_ms, ..RecordingSpan::default() }
}

/// Returns a recording with pauses, each given by its detail, its start and its end in seconds.
fn with_pauses(id: u64, pauses: &[(&str, u64, u64)]) -> RecordingRecord {
    let mut recording = ended(id);
    for &(detail, from_s, until_s) in pauses {
        recording.timeline.push(span(RecordingSpanKind::Pause, detail, from_s, until_s));
    }
    recording.timeline.push(span(RecordingSpanKind::Hold, "", 1, 2));
    recording
}

fn missed_call(call: u64, reason: &str) -> Record {
    let recording_missed_reason = reason.into();
    cdr("", CallRecord { recording_missed_reason, ..answered_call(call, START_MS) })
}

async fn durations(db: &Database, id: u64) -> [Option<u64>; 3] {
    let recording = get(db, id).await.expect("the recording exists");
    [recording.stopped_ms, recording.paused_ms, recording.one_way_ms]
}

async fn found(db: &Database, change: fn(&mut RecordingSearch)) -> Vec<u64> {
    let mut search = RecordingSearch::default();
    change(&mut search);
    let page = db.search_recordings(MAIN, None, &search).await.expect("the search succeeds");
    assert!(page.recordings.iter().all(|recording| recording.stopped_ms.is_some()));
    page.recordings.iter().rev().map(|recording| recording.id).collect()
}

fn report_task(
    change: fn(&mut HistoryQueryTask, &mut ListMissedRecordingsRequest),
) -> HistoryQueryTask {
    let mut task = HistoryQueryTask { tenant: "main".into(), page_size: 2, ..Default::default() };
    let mut filter = ListMissedRecordingsRequest::default();
    change(&mut task, &mut filter);
    HistoryQueryTask { query: Some(Query::MissedRecordings(filter)), ..task }
}

/// Returns the calls of all pages, oldest first.
async fn report(db: &Database, mut task: HistoryQueryTask) -> Vec<MissedRecording> {
    let mut calls = Vec::new();
    loop {
        let result = db.answer(&task).await.expect("the query succeeds");
        let Some(Reply::MissedRecordings(page)) = result.reply else { panic!("it is no page") };
        calls.extend(page.calls);
        task.after = result.next;
        if task.after.is_none() {
            calls.reverse();
            return calls;
        }
    }
}

async fn reported_ids(
    db: &Database,
    change: fn(&mut HistoryQueryTask, &mut ListMissedRecordingsRequest),
) -> Vec<u64> {
    report(db, report_task(change)).await.iter().map(|call| parse_id(&call.call_id)).collect()
}

/// Stores one call for each reason, and three that are not missed: 1, 2 and 4.
async fn store_calls(db: &Database) {
    let on_demand = with_pauses(4, &[("stopped", 50, 60)]);
    let recordings = [
        ended(1),
        with_pauses(2, &[("manual", 10, 14), ("secret", 20, 22)]),
        with_pauses(3, &[("manual", 40, 50), ("stopped", 47, 60)]),
        RecordingRecord { trigger: "on-demand".into(), ..on_demand },
        RecordingRecord { agents: names(&["ben"]), queues: names(&["sales"]), ..ended(5) },
        with_pauses(6, &[("manual", 0, 10)]),
        ended(7),
        // The callback of call 7 has a recording of its own.
        RecordingRecord { call: 7, ..ended(17) },
        ended(8),
    ];
    store(db, "", recordings).await;
    store(db, "acme", [with_pauses(20, &[("stopped", 0, 60)])]).await;
    for job in claim(db, LATER_MS).await {
        let gap_ms = match job.recording {
            5 | 17 => 1_500,
            6 => 50_000,
            8 => {
                let (error, state) = (Some("the master key is wrong".into()), job.state.clone());
                let failed = JobOutcome::Again { delay_ms: DAY_MS, state, error };
                assert_eq!(db.end_recording_job(&job, &failed, LATER_MS).await, Ok(true));
                continue;
            }
            _ => 0,
        };
        let mut file = announce(db, &job, "file", gap_ms).await;
        if job.recording == 7 {
            let no_audio = RecordingSpanKind::NoAudio;
            file.timeline = vec![span(no_audio, "", 10, 18), span(no_audio, "", 16, 19)];
        }
        assert!(publish(db, &job, &file).await);
    }
    let reasons = [(1, ""), (3, "stopped"), (9, "never-policy"), (10, "consent-refused")];
    append(db, "c", reasons.map(|(call, reason)| missed_call(call, reason)).into()).await;
}

#[tokio::test]
async fn lists_and_the_report_show_every_kind_of_missing_audio() {
    for test in TestDatabase::both() {
        let db = test.open();
        Box::pin(store_calls(&db)).await;
        Box::pin(check_lists(&db)).await;
        Box::pin(check_report(&db)).await;
    }
}

async fn check_lists(db: &Database) {
    assert_eq!(durations(db, 1).await, [Some(0); 3]);
    assert_eq!(durations(db, 2).await, [Some(0), Some(6_000), Some(0)]);
    assert_eq!(durations(db, 3).await, [Some(13_000), Some(10_000), Some(0)]);
    assert_eq!(durations(db, 7).await, [Some(0), Some(0), Some(9_000)]);
    assert_eq!(durations(db, 8).await, [Some(0), Some(0), None]);
    assert_eq!(found(db, |it| it.only_with_stops = true).await, [3, 4]);
    assert_eq!(found(db, |it| it.only_with_pauses = true).await, [2, 3, 6]);
    assert_eq!(found(db, |it| it.only_with_one_way_audio = true).await, [7]);
    assert_eq!(found(db, |it| (it.only_with_stops, it.only_with_pauses) = (true, true)).await, [3]);

    let sql = "SELECT recording_missed_reason, stopped_ms, paused_ms, one_way_ms
        FROM contacts LEFT JOIN recordings USING (contact_id) ORDER BY contact_id";
    let rows = ["-|0|0|0", "stopped|13000|10000|0", "never-policy|-|-|-", "consent-refused|-|-|-"];
    assert_eq!(select(db, sql).await, rows);
    store(db, "", [started(&ended(30))]).await;
    assert_eq!(durations(db, 30).await, [None; 3]);
}

async fn check_report(db: &Database) {
    let line = |call: &MissedRecording| {
        let MissedRecording { recording_ms, stopped_ms, one_way_ms, gap_ms, .. } = call;
        let (id, reasons) = (parse_id(&call.call_id), call.reasons.join("+"));
        let recordings = call.recording_ids.len();
        format!("{id} {reasons}: {recordings}, {recording_ms} {stopped_ms} {one_way_ms} {gap_ms}")
    };
    let calls = report(db, report_task(|_, _| {})).await;
    assert_eq!(
        calls.iter().map(line).collect::<Vec<_>>(),
        [
            "3 stopped: 1, 60000 13000 0 0",
            "5 gaps: 1, 60000 0 0 1500",
            "6 no-audio: 1, 60000 0 0 50000",
            "7 one-way+gaps: 2, 120000 0 9000 1500",
            "8 no-audio: 1, 60000 0 0 0",
            "9 never-policy: 0, 0 0 0 0",
            "10 consent-refused: 0, 0 0 0 0",
        ]
    );
    assert!(calls[5].contact_id > 0 && calls[5].agent == "agent1", "{:?}", calls[5]);

    assert_eq!(reported_ids(db, |_, it| it.reason = "stopped".into()).await, [3]);
    assert_eq!(reported_ids(db, |_, it| it.reason = "gaps".into()).await, [5, 7]);
    assert_eq!(reported_ids(db, |_, it| it.reason = "no-audio".into()).await, [6, 8]);
    assert_eq!(reported_ids(db, |_, it| it.reason = "never-policy".into()).await, [9]);
    assert_eq!(reported_ids(db, |_, it| it.agent = "agent1".into()).await, [3, 9, 10]);
    assert_eq!(reported_ids(db, |_, it| it.queue = "sales".into()).await, [5]);
    assert_eq!(reported_ids(db, |task, _| task.tenant = "acme".into()).await, [20]);
    assert_eq!(reported_ids(db, |task, _| task.until_ms = START_MS).await, [0; 0]);
    assert_eq!(reported_ids(db, |task, _| task.from_ms = START_MS + 1).await, [0; 0]);
    let of_day_team = reported_ids(db, |task, _| {
        let (teams, user) = (names(&["day"]), "ben".into());
        task.visibility = Some(HistoryVisibility { teams, user, ..HistoryVisibility::default() });
    });
    assert_eq!(of_day_team.await, [3, 5, 9, 10]);
}

#[tokio::test]
async fn never_policy_is_not_reported_as_a_stop() {
    let stopped = |id| with_pauses(id, &[("stopped", 10, 20), ("stopped", 25, 30)]);
    let mut also_by_agent = stopped(2);
    let stop = span(RecordingSpanKind::Pause, "stopped", 40, 60);
    also_by_agent.timeline.push(RecordingSpan { party: "anna".into(), ..stop });
    for test in TestDatabase::both() {
        let db = test.open();
        // A flow stopped the recordings 3 and 4. The latter has no contact.
        store(&db, "", [stopped(1), also_by_agent.clone(), stopped(3), stopped(4)]).await;
        let reasons = [(1, "never-policy"), (2, "never-policy"), (3, "stopped")];
        append(&db, "c", reasons.map(|(call, reason)| missed_call(call, reason)).into()).await;

        let calls = report(&db, report_task(|_, _| {})).await;
        let reasons: Vec<String> = calls.iter().map(|call| call.reasons.join(",")).collect();
        assert_eq!(reasons, ["never-policy", "never-policy,stopped", "stopped", "stopped"]);
        assert_eq!(reported_ids(&db, |_, it| it.reason = "stopped".into()).await, [2, 3, 4]);
    }
}

#[tokio::test]
async fn upgrade_computes_the_stopped_and_paused_time_from_the_stored_timelines() {
    for test in TestDatabase::both() {
        let db = test.open_before_upgrade();
        let pauses = [("manual", 10, 14), ("secret", 20, 22), ("stopped", 47, 60)];
        store(&db, "", [ended(1), with_pauses(3, &pauses)]).await;
        publish_all(&db).await;
        assert_eq!(durations(&db, 3).await, [None; 3]);
        let refused = db.answer(&report_task(|_, _| {})).await.expect_err("the schema is too old");
        assert!(refused.to_string().contains("cordctl upgrade finish"), "{refused}");
        let is_postgres = db.dialect() == Dialect::Postgres;
        if is_postgres {
            let grant = "CREATE ROLE bi LOGIN; SELECT grant_history_access('bi', 'main')";
            test.psql("postgres", grant).expect("the role is created");
        }

        db.set_cluster_version(cluster_version::LATEST_VERSION);
        assert_eq!(durations(&db, 1).await, [Some(0), Some(0), None]);
        assert_eq!(durations(&db, 3).await, [Some(13_000), Some(6_000), None]);
        assert_eq!(reported_ids(&db, |_, _| {}).await, [3]);
        if is_postgres {
            let total = test.psql("bi", "SELECT SUM(stopped_ms) FROM recordings");
            assert_eq!(total.as_deref(), Ok("13000"), "a reader keeps its access");
        }
    }
}

/// Prints the time of the report's first page. One call in 1,000 has a reason in its contact, and
/// another one has a gap.
#[tokio::test]
#[ignore = "`make nightly` runs it; it fills each database with a million calls"]
#[expect(clippy::print_stdout, reason = "the times are the result")]
async fn report_is_quick_with_a_million_calls() {
    const NUMBERS: &str = "WITH RECURSIVE numbers (n) AS
        (SELECT CAST($1 AS BIGINT) UNION ALL SELECT n + 1 FROM numbers WHERE n < $1 + 19999)";
    const CONTACTS: &str =
        "INSERT INTO stored_contacts (started_at, ended_at, duration_ms, wait_ms,
            talk_ms, hold_ms, transfers, callback, tenant, call_id, direction, outcome,
            recording_missed_reason)
        SELECT $2, $2, 0, 0, 0, 0, 0, FALSE, 'main', CAST(n AS TEXT), 'inbound', 'completed',
            CASE WHEN n % 1000 = 0 THEN 'never-policy' END FROM numbers";
    const RECORDINGS: &str = "INSERT INTO stored_recordings (call_started_at, started_at,
            duration_ms, gap_ms, has_end_record, is_discarded, tenant, recording_id, call_id, state,
            queue_set, queues, agents)
        SELECT $2, $2, 60000, CASE WHEN n % 1000 = 1 THEN 900 ELSE 0 END, TRUE, FALSE, 'main',
            CAST(n AS TEXT), CAST(n AS TEXT), 'ready', '', '[]', '[]' FROM numbers";
    for test in TestDatabase::both() {
        let db = test.open();
        for day in 0..50 {
            let params =
                [Value::Int(1_000_000 + day * 20_000), Value::Time(START_MS + day as u64 * DAY_MS)];
            let mut tx = db.begin().await.expect("a transaction starts");
            for insert in [CONTACTS, RECORDINGS] {
                tx.execute(&format!("{NUMBERS} {insert}"), &params).await.expect("it inserts");
            }
            tx.commit().await.expect("the transaction commits");
        }
        if db.dialect() == Dialect::Postgres {
            test.psql("cordboard", "ANALYZE").expect("the tables are analysed");
        }

        for (name, task, expected) in [
            ("first page", report_task(|task, _| task.page_size = 100), 100),
            ("no match", report_task(|_, filter| filter.reason = "one-way".into()), 0),
        ] {
            let mut times = Vec::new();
            for _ in 0..5 {
                let started = Instant::now();
                let reply = db.answer(&task).await.expect("the query succeeds").reply;
                times.push(started.elapsed());
                assert!(
                    matches!(reply, Some(Reply::MissedRecordings(it)) if it.calls.len() == expected)
                );
            }
            times.sort();
            println!("{:?}, {name}: median {:?}", db.dialect(), times[2]);
            assert!(times[0].as_millis() < 100, "{name} reads too many rows: {times:?}");
        }
    }
}
