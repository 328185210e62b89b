//! Measures how fast one tenant's backlog is stored, and what a contact costs PostgreSQL.
//!
//! Records arrive in the order of their time and in the exporter's batches. A call's records are
//! therefore spread over several transactions, and later ones update the rows of earlier ones. Each
//! answered call is recorded, and a webhook subscribes to `call.answered` and `call.ended`. A last
//! measurement leaves out the recordings and the webhook.

use std::{
    collections::BTreeMap,
    time::{Duration, Instant},
};

use api_types::v1::{
    CallEventKind, CallEventRecord, CallRecord, Record, RecordingRecord, RecordingSpan,
    RecordingSpanKind, StoreHistoryTask, WebhookSubscription, record::Kind,
};
use history_db::{Database, Dialect, testing::TestDatabase};
use prost::Message as _;

use crate::{
    call_generator::{Centre, LAST_DAY_MS},
    day_copies::{CALLER_CYCLE_DAYS, DayCopy, columns_of, drop_indexes},
};

/// 10,000 agents who take 25 calls a second.
const CENTRE: Centre = Centre { days: 1, calls_per_day: 1_440_000, agents: 10_000, queues: 300 };
/// The size of the exporter's batches while it catches up.
const BATCH_BYTES: usize = 3 << 20;
/// Every agent has had a call before the measurement starts.
const WARM_UP_CONTACTS: u64 = 5_000;
const MEASURED_CONTACTS: u64 = 8_000;
const LATENCY: Duration = Duration::from_millis(2);

/// The tables with indexes that new rows do not just append to, and the most copies that each gets.
const COPIED_TABLES: [(&str, u64); 7] = [
    ("stored_contacts", u64::MAX),
    ("stored_dispositions", u64::MAX),
    ("stored_recordings", u64::MAX),
    ("recording_participants", u64::MAX),
    ("recording_timelines", u64::MAX),
    ("stored_agent_states", 40),
    ("last_calls", CALLER_CYCLE_DAYS - 1),
];

/// Stands in for a shard's exporter.
struct Exporter {
    task: StoreHistoryTask,
    calls: u64,
    /// The records that are not exported yet, by their time and a serial number.
    pending: BTreeMap<(u64, u64), Record>,
    records: u64,
    has_recordings: bool,
}

/// What a number of batches has stored, and the time that the database took.
#[derive(Default)]
struct Progress {
    contacts: u64,
    batches: u64,
    spent: Duration,
}

pub(crate) async fn measure(
    test: &TestDatabase,
    history: u64,
) -> serde_json::Map<String, serde_json::Value> {
    let (db, mut exporter) = (test.open(), Exporter::new());
    let started = Instant::now();
    let stored = exporter.export(&db, WARM_UP_CONTACTS).await.contacts;
    copy_to_earlier_days(test, &db, history.div_ceil(stored).saturating_sub(1)).await;
    println!("filled in {} s", started.elapsed().as_secs());

    let mut figures = serde_json::Map::new();
    let mut add = |name: &str, value: f64| {
        println!("{name:<52}{value:>10.0}");
        figures.insert(name.to_owned(), value.round().into());
    };
    let count = "SELECT COUNT(*) FROM stored_contacts";
    add("contacts before", db.fetch_one::<u64>(count, &[]).await.unwrap() as f64);

    if db.dialect() == Dialect::Postgres {
        test.reset_profile();
    }
    let (cpu_before, sizes_before) = (test.server_cpu_time(), sizes(&db).await);
    let near = exporter.export(&db, MEASURED_CONTACTS).await;
    let (cpu, sizes_after) = (test.server_cpu_time() - cpu_before, sizes(&db).await);
    let per_contact = |amount: f64| amount / near.contacts as f64;
    add("contacts per second", near.rate());
    add("contacts per batch", near.contacts as f64 / near.batches as f64);
    for ((name, before), (_, after)) in sizes_before.into_iter().zip(sizes_after) {
        add(name, per_contact((after - before) as f64));
    }

    if db.dialect() == Dialect::Postgres {
        add("PostgreSQL CPU per contact in microseconds", per_contact(cpu.as_secs_f64() * 1e6));
        test.costliest_statements(near.contacts).iter().for_each(|line| println!("    {line}"));

        // Connecting does not count.
        let (db, proxy) = test.open_through_proxy(LATENCY);
        db.begin().await.unwrap().rollback().await.unwrap();
        let round_trips_before = proxy.round_trips();
        let far = exporter.export(&db, MEASURED_CONTACTS).await;
        let round_trips = proxy.round_trips() - round_trips_before;
        add("contacts per second, 2 ms away", far.rate());
        add("round trips per batch", round_trips as f64 / far.batches as f64);
    }

    // The first export also has the ends of the recordings that are in progress.
    exporter.has_recordings = false;
    exporter.task.subscriptions.clear();
    exporter.export(&db, WARM_UP_CONTACTS).await;
    let plain = exporter.export(&db, 2 * MEASURED_CONTACTS).await;
    add("contacts per second without recording or webhook", plain.rate());
    figures
}

impl Progress {
    fn rate(&self) -> f64 {
        self.contacts as f64 / self.spent.as_secs_f64()
    }
}

impl Exporter {
    fn new() -> Self {
        let webhook = WebhookSubscription {
            name: "crm".into(),
            events: vec!["call.answered".into(), "call.ended".into()],
            ..WebhookSubscription::default()
        };
        let (cluster, subscriptions) = ("benchmark".into(), vec![webhook]);
        let task = StoreHistoryTask { cluster, subscriptions, ..StoreHistoryTask::default() };
        Self { task, calls: 0, pending: BTreeMap::new(), records: 0, has_recordings: true }
    }

    /// Stores whole batches until they have had at least this number of contacts.
    async fn export(&mut self, db: &Database, contacts: u64) -> Progress {
        let mut progress = Progress::default();
        while progress.contacts < contacts {
            self.task.records.clear();
            let mut bytes = 0;
            while bytes < BATCH_BYTES {
                let record = self.next_record();
                bytes += record.encoded_len();
                progress.contacts += u64::from(matches!(record.kind, Some(Kind::Call(_))));
                self.task.records.push(record);
            }
            let cursor = self.records.to_string();
            self.task.previous_cursor = std::mem::replace(&mut self.task.cursor, cursor);

            let started = Instant::now();
            assert_eq!(db.store(&self.task).await.unwrap(), self.task.cursor);
            progress.spent += started.elapsed();
            progress.batches += 1;
        }
        progress
    }

    fn next_record(&mut self) -> Record {
        // A call has no record before its start, so later calls cannot precede the first record.
        let next_call_ms = |calls| CENTRE.offered_ms(LAST_DAY_MS, calls);
        while self.pending.keys().next().is_none_or(|key| key.0 >= next_call_ms(self.calls)) {
            let mut records = Vec::new();
            CENTRE.add_call(LAST_DAY_MS, self.calls, &mut records);
            self.calls += 1;
            if let Some(Kind::Call(call)) = records.last().and_then(|last| last.kind.as_ref())
                && self.has_recordings
            {
                records.extend(answer_and_recording(call));
            }
            for record in records {
                self.records += 1;
                self.pending.insert((record.at_ms, self.records), record);
            }
        }
        self.pending.pop_first().unwrap().1
    }
}

/// Returns the event of a call's answer, and the start and the end of its recording.
fn answer_and_recording(call: &CallRecord) -> Vec<Record> {
    if call.answered_ms == 0 {
        return Vec::new();
    }
    let answer = CallEventRecord {
        call: call.call,
        kind: CallEventKind::Answered.into(),
        caller: call.caller.clone(),
        caller_normal: call.caller_normal.clone(),
        number: call.number.clone(),
        queue: call.queue.clone(),
        agent: call.agent.clone(),
        direction: call.direction,
        sip_call_id: call.sip_call_id.clone(),
        variables: Vec::new(),
    };
    let start = RecordingRecord {
        recording: call.call.swap_bytes(),
        call: call.call,
        call_started_at_ms: call.offered_ms,
        started_at_ms: call.answered_ms,
        trigger: "queue".into(),
        direction: "inbound".into(),
        caller: call.caller.clone(),
        caller_normal: call.caller_normal.clone(),
        number: call.number.clone(),
        queues: vec![call.queue.clone()],
        agents: vec![call.agent.clone()],
        ..RecordingRecord::default()
    };
    let span = |kind: RecordingSpanKind, party: &str| RecordingSpan {
        kind: kind.into(),
        from_ms: call.answered_ms,
        until_ms: call.ended_ms,
        party: party.to_owned(),
        ..RecordingSpan::default()
    };
    let mut timeline =
        ["", &call.agent].map(|party| span(RecordingSpanKind::Party, party)).to_vec();
    // One recording in ten is paused for a card number.
    timeline.extend(call.call.is_multiple_of(10).then(|| span(RecordingSpanKind::Pause, "")));
    let end = RecordingRecord { ended_at_ms: call.ended_ms, timeline, ..start.clone() };

    let record = |at_ms, kind| Record { at_ms, kind: Some(kind), ..Record::default() };
    vec![
        record(call.answered_ms, Kind::CallEvent(answer)),
        record(call.answered_ms, Kind::Recording(start)),
        record(call.ended_ms, Kind::Recording(end)),
    ]
}

/// Multiplies the stored rows in SQL, which is much faster than ingest.
async fn copy_to_earlier_days(test: &TestDatabase, db: &Database, days: u64) {
    let is_postgres = db.dialect() == Dialect::Postgres;
    for (table, days_max) in COPIED_TABLES {
        let indexes = drop_indexes(db, table).await;
        let mut columns = columns_of(db, table).await;
        columns.retain(|column| column != "contact_id");

        test.run_script(&format!("CREATE TABLE source AS SELECT * FROM {table}"));
        let mut inserts = Vec::new();
        for days_ago in (1..=days.min(days_max)).rev() {
            let copy = DayCopy { is_postgres, days_ago, id_offset: 0 };
            let values: Vec<String> = columns.iter().map(|column| copy.value(column)).collect();
            let (columns, values) = (columns.join(","), values.join(","));
            inserts.push(format!("INSERT INTO {table} ({columns}) SELECT {values} FROM source"));
        }

        // A script is one argument of a command, so its length is limited.
        inserts.chunks(50).for_each(|inserts| test.run_script(&inserts.join(";\n")));
        test.run_script(&format!("DROP TABLE source; {}", indexes.join(";\n")));
    }
    if is_postgres {
        test.run_script("VACUUM ANALYZE");
        test.run_script("CHECKPOINT");
    }
}

/// Returns the bytes on disk, and for PostgreSQL also those that its write-ahead log has had.
async fn sizes(db: &Database) -> Vec<(&'static str, i64)> {
    let statements: &[(&str, &str)] = match db.dialect() {
        Dialect::Sqlite => &[(
            "bytes on disk per contact",
            "SELECT page_count * page_size FROM pragma_page_count, pragma_page_size",
        )],
        Dialect::Postgres => &[
            ("bytes on disk per contact", "SELECT pg_database_size(current_database())"),
            ("of these, bytes of webhooks", "SELECT pg_total_relation_size('webhook_deliveries')"),
            ("WAL bytes per contact", "SELECT CAST(pg_current_wal_lsn() - '0/0' AS BIGINT)"),
        ],
    };
    let mut sizes = Vec::new();
    for (name, sql) in statements {
        sizes.push((*name, db.fetch_one(sql, &[]).await.unwrap()));
    }
    sizes
}
