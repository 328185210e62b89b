//! Erases a person from both engines, and then searches every table for what is left.

use api_types::v1::{
    CallDirection, CallEventKind, CallEventRecord, CallPart, CallRecord, CallSegment, CallVariable,
    Country, DispositionRecord, EraseHistoryTask, ErasedCall, NumberSearch, Record, SegmentKind,
    StoreHistoryTask, Tombstone, WebhookSubscription, erase_history_task::Step, record::Kind,
};

use crate::{Database, Dialect, testing::TestDatabase};

const NUMBER: &str = "+4930555123";
const OTHER: &str = "+4940111222";
const SEARCHED_MS: u64 = 100_000;
/// Texts that only the erased data contains.
const SECRETS: [&str; 4] = ["555123", "555 123", "Lovelace", "carrier-id"];

fn record(tenant: &str, at_ms: u64, kind: Kind) -> Record {
    Record { at_ms, tenant: tenant.into(), kind: Some(kind), imported: false }
}

fn inbound(call: u64, caller: &str, offered_ms: u64) -> CallRecord {
    let (queue, until_ms) = ("support".to_owned(), offered_ms + 500);
    let stay = CallSegment {
        kind: SegmentKind::Queue.into(),
        from_ms: offered_ms,
        until_ms,
        queue: queue.clone(),
        result: "answered".into(),
        ..CallSegment::default()
    };
    CallRecord {
        call,
        caller: caller.into(),
        number: "5000".into(),
        queue,
        agent: "anna".into(),
        offered_ms,
        ended_ms: until_ms,
        direction: CallDirection::Inbound.into(),
        segments: vec![stay],
        ..CallRecord::default()
    }
}

fn cdr(call: CallRecord) -> Record {
    record("", call.ended_ms, Kind::Call(call))
}

fn note(call: u64, at_ms: u64, note: &str) -> Record {
    let (agent, result, note) = ("anna".into(), "sold".into(), note.into());
    record(
        "",
        at_ms,
        Kind::Result(DispositionRecord {
            call,
            agent,
            result,
            note,
            ..DispositionRecord::default()
        }),
    )
}

fn variable(value: &str) -> Vec<CallVariable> {
    vec![CallVariable { name: "customer".into(), value: value.into() }]
}

/// Returns calls 1 to 6, which contain the number, and calls of others that must stay as they are.
fn history() -> Vec<Record> {
    let dialled = || "004930555123".to_owned();
    let talk = CallSegment {
        kind: SegmentKind::Talk.into(),
        target: dialled(),
        from_ms: 2_000,
        until_ms: 2_500,
        ..CallSegment::default()
    };
    let outbound = CallRecord {
        number: dialled(),
        agent: dialled(),
        made_by: "anna".into(),
        queue: String::new(),
        direction: CallDirection::Outbound.into(),
        parts: vec![CallPart { agent: dialled(), from_ms: 2_000, ..CallPart::default() }],
        segments: vec![talk.clone()],
        ..inbound(2, "101", 2_000)
    };
    let mut transferred = inbound(3, OTHER, 3_000);
    transferred.segments.push(CallSegment { from_ms: 3_100, until_ms: 3_500, ..talk });
    let offered = CallEventRecord {
        call: 6,
        kind: CallEventKind::Offered.into(),
        caller: NUMBER.into(),
        ..CallEventRecord::default()
    };
    vec![
        cdr(CallRecord {
            kept: variable("Ada Lovelace"),
            sip_call_id: "carrier-id".into(),
            ..inbound(1, "030555123", 1_000)
        }),
        note(1, 1_600, "Mrs Lovelace complained"),
        cdr(outbound),
        cdr(transferred),
        note(3, 3_600, "kept note 3"),
        cdr(CallRecord { kept: variable("(030) 555 123"), ..inbound(4, OTHER, 4_000) }),
        cdr(inbound(5, OTHER, 5_000)),
        note(5, 5_600, "call her on 030 555 123"),
        record("", 6_000, Kind::CallEvent(offered)),
        // Another person's call reuses the ID of call 1.
        cdr(CallRecord { kept: variable("kept variable"), ..inbound(1, OTHER, 7_000) }),
        note(1, 7_600, "kept note 1"),
    ]
}

async fn store(db: &Database, previous: &str, cursor: &str, records: Vec<Record>) {
    let events = ["call.offered", "call.ended", "disposition.set"].map(str::to_owned).into();
    let webhook = WebhookSubscription { name: "crm".into(), events, ..Default::default() };
    let task = StoreHistoryTask {
        cluster: "c".into(),
        shard: 1,
        previous_cursor: previous.into(),
        cursor: cursor.into(),
        records,
        subscriptions: vec![webhook],
        follows_gap: false,
    };
    assert_eq!(db.store(&task).await.expect("the batch is stored"), cursor);
}

async fn run(db: &Database, step: Step) -> Vec<ErasedCall> {
    let result = db.erase(&EraseHistoryTask { step: Some(step) }).await;
    result.expect("the step succeeds").found.unwrap_or_default().calls
}

async fn find(db: &Database, tenant: &str) -> Vec<ErasedCall> {
    let germany = Country {
        name: "DE".into(),
        code: 49,
        international: vec!["00".into()],
        national: "0".into(),
        digits_min: 5,
        digits_max: 15,
    };
    let (tenant, number, countries) = (tenant.into(), NUMBER.into(), vec![germany]);
    run(db, Step::Find(NumberSearch { tenant, number, countries, until_ms: SEARCHED_MS })).await
}

async fn erase(db: &Database, calls: Vec<ErasedCall>) {
    run(db, Step::Erase(Tombstone { calls, ..Tombstone::default() })).await;
    run(db, Step::Vacuum(true)).await;
}

async fn select(db: &Database, sql: &str) -> String {
    format!("{:?}", db.query(sql, &[]).await.expect("the query succeeds"))
}

/// Returns all rows of all tables, including those that later releases add.
async fn dump(db: &Database) -> String {
    let tables = match db.dialect() {
        Dialect::Sqlite => "SELECT name FROM sqlite_schema WHERE type = 'table'",
        Dialect::Postgres => {
            "SELECT CAST(tablename AS TEXT) FROM pg_tables WHERE schemaname = current_schema()"
        }
    };
    let mut all = String::new();
    for table in db.fetch_all::<String>(tables, &[]).await.expect("the tables are listed") {
        all += &select(db, &format!("SELECT * FROM {table}")).await;
    }
    all
}

fn assert_erased(data: &str) {
    for secret in SECRETS {
        let at = data.find(secret);
        let context = at.and_then(|at| data.get(at.saturating_sub(200)..at + secret.len()));
        assert_eq!(at, None, "{secret} remains: {context:?}");
    }
}

#[tokio::test]
async fn erasure_leaves_anonymous_rows_and_outlasts_late_records() {
    const TOTALS: &str = "SELECT kind, queue, result, COUNT(*) FROM contact_segments
        GROUP BY kind, queue, result ORDER BY kind";
    for test in TestDatabase::both() {
        let db = test.open();
        store(&db, "", "1", history()).await;
        let (before, totals) = (dump(&db).await, select(&db, TOTALS).await);
        assert!(SECRETS.iter().all(|secret| before.contains(secret)));
        let mut calls = find(&db, "").await;
        assert_eq!(calls.iter().map(|it| it.call).collect::<Vec<_>>(), [1, 2, 3, 4, 5, 6]);
        assert_eq!(find(&db, "acme").await, []);
        assert_eq!(dump(&db).await, before, "a search changes nothing");

        // The nodes have found call 8, which is still on its way to the database.
        let in_flight = ErasedCall { caller: true, ..ErasedCall::new(8, 8_000) }.completed();
        calls.extend(in_flight.map(|call| call.bounded(SEARCHED_MS, None)));
        erase(&db, calls.clone()).await;
        let after = dump(&db).await;
        assert_erased(&after);
        assert_eq!(select(&db, TOTALS).await, totals);
        let others = format!("SELECT call_id FROM contacts WHERE caller = '{OTHER}'");
        assert_eq!(db.query(&others, &[]).await.expect("the query succeeds").len(), 4);
        for kept in ["kept note 1", "kept note 3", "kept variable"] {
            assert!(after.contains(kept), "{kept} is another person's");
        }
        let owed = "SELECT event_type FROM webhook_deliveries WHERE call_id = '0000000000000005'";
        assert!(select(&db, owed).await.contains("disposition.set"));
        assert_eq!(find(&db, "").await, []);
        erase(&db, calls).await;
        assert_eq!(dump(&db).await, after, "a repeated erasure changes nothing");

        let late = [cdr(inbound(8, NUMBER, 8_000)), note(8, SEARCHED_MS + 1, "Lovelace again")];
        store(&db, "1", "2", history().into_iter().chain(late).collect()).await;
        assert_erased(&dump(&db).await);
        let anonymous = "SELECT disposition FROM contacts WHERE call_id = '0000000000000008'";
        assert!(select(&db, anonymous).await.contains("sold"));

        let in_acme = record("acme", 8_500, Kind::Call(inbound(8, NUMBER, 8_000)));
        store(&db, "2", "3", vec![in_acme, cdr(inbound(9, NUMBER, 9_000))]).await;
        assert_eq!((find(&db, "acme").await.len(), find(&db, "").await.len()), (1, 1));
    }
}

#[tokio::test]
async fn sqlite_files_contain_no_trace_of_erased_data() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    let files = || {
        let read = |suffix| std::fs::read(format!("{}{suffix}", test.url())).unwrap_or_default();
        String::from_utf8_lossy(&[read(""), read("-wal")].concat()).into_owned()
    };
    // Interleaved callers make rows move between index pages.
    let caller = |call: u64| match call % 3 {
        0 => NUMBER.to_owned(),
        _ => format!("+4930{:06}", call * 7_919 % 500_000 + call % 2 * 499_000),
    };
    let calls = (10..400).map(|call| cdr(inbound(call, &caller(call), call * 100)));
    store(&db, "", "1", history().into_iter().chain(calls).collect()).await;
    assert!(files().contains(NUMBER));
    erase(&db, find(&db, "").await).await;
    assert_erased(&files());
}
