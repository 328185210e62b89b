//! Times the migrations and routine work in one centre after a number of calls. Two runs show what grows with its age.

use std::time::{Duration, Instant};

use api_types::{
    TenantName,
    v1::{
        EraseHistoryTask, ExpireHistoryTask, NumberSearch, RecordingManifest, StoreHistoryTask,
        Tombstone, WrappedDataKey, erase_history_task::Step, record::Kind,
    },
};
use futures::future::join_all;
use history_db::{Database, testing::TestDatabase};

use crate::{
    call_generator::{Centre, DAY_MS, LAST_DAY_MS},
    day_copies::{Detail, copy_to_earlier_days, drop_indexes},
    online_migration,
    query_timing::{self, RUNS, Timing},
    recording_search::Recordings,
    store_day,
};

/// 100,000 calls are a month, which the reports need.
const CALLS_PER_DAY: u64 = 3_300;
const CALLS_PER_HOUR: u64 = CALLS_PER_DAY / 24;
const CALLS_PER_PERSON: u64 = 5;
const LATENCY: Duration = Duration::from_millis(2);
const HOUR_MS: u64 = DAY_MS / 24;
/// The tables whose indexes are built after they have been filled.
const LARGE_TABLES: [&str; 4] =
    ["stored_contacts", "stored_segments", "stored_recordings", "recording_participants"];

pub(crate) async fn measure(
    test: &TestDatabase,
    calls: u64,
    figures: &mut serde_json::Map<String, serde_json::Value>,
) -> Vec<Timing> {
    let centre = fill(test, &test.open_before_upgrade(), calls).await;
    let recordings = Recordings::of(&centre, centre.days);
    let (db, _proxy) = test.open_distant_before_upgrade(LATENCY);
    figures.extend(online_migration::measure(&db, &centre).await);

    store_people(&db, &centre).await;
    settle(test);
    let mut timings = profiled(test, "queries", query_timing::measure(&db, &centre)).await;
    timings.extend(profiled(test, "recordings", recordings.measure(&db)).await);
    timings.push(profiled(test, "erasure", erase_people(&db)).await);
    timings.push(profiled(test, "reindex", reindex_hours(&db, &recordings)).await);
    timings.push(profiled(test, "retention", expire_hours(&db, &centre)).await);
    timings
}

/// Stores a small centre's history of at least this number of recorded calls.
async fn fill(test: &TestDatabase, db: &Database, calls: u64) -> Centre {
    let days = calls.div_ceil(CALLS_PER_DAY).max(31);
    let centre = Centre { days, calls_per_day: CALLS_PER_DAY, agents: 33, queues: 4 };
    store_day(db, &centre, LAST_DAY_MS, CALLS_PER_DAY).await;

    let mut indexes = Vec::new();
    for table in LARGE_TABLES {
        indexes.extend(drop_indexes(db, table).await);
    }
    // The recordings are marked as ready through this one.
    let backlog = indexes.extract_if(.., |sql| sql.contains("recordings_in_backlog"));
    backlog.for_each(|sql| test.run_script(&sql));

    copy_to_earlier_days(db, &centre, Detail::Complete).await;
    Recordings::of(&centre, days).fill(db).await;
    indexes.iter().for_each(|sql| test.run_script(sql));
    settle(test);
    centre
}

/// Does now what PostgreSQL would otherwise do during a measurement.
fn settle(test: &TestDatabase) {
    ["VACUUM ANALYZE", "CHECKPOINT"].iter().for_each(|sql| test.run_script(sql));
}

/// Prints the pages that some work reads. Unlike its time, they show a scan that fits in memory.
async fn profiled<T>(test: &TestDatabase, name: &str, work: impl Future<Output = T>) -> T {
    test.reset_profile();
    let result = work.await;
    println!("{name}: {} pages per run", test.pages_read() / RUNS);
    test.costliest_statements(RUNS).iter().take(5).for_each(|line| println!("    {line}"));
    result
}

/// Times the database's part of a reindex. The store's part lists only the days of its period.
async fn reindex_hours(db: &Database, recordings: &Recordings<'_>) -> Timing {
    let adopt = async |index| {
        let record = recordings.recording(recordings.count + index);
        let seen = db.indexed_recording(TenantName::DEFAULT, record.recording).await.unwrap();
        let manifest = RecordingManifest {
            file: format!("{index}.ogg.enc"),
            data_key: Some(WrappedDataKey::default()),
            ended_at_ms: record.ended_at_ms,
            record: Some(record),
            ..RecordingManifest::default()
        };
        assert!(db.adopt_manifest(TenantName::DEFAULT, &seen, &manifest, &[], 0).await.unwrap());
    };

    let mut times = Vec::new();
    for hour in 0..RUNS {
        let started = Instant::now();
        join_all((hour * CALLS_PER_HOUR..(hour + 1) * CALLS_PER_HOUR).map(adopt)).await;
        times.push(started.elapsed());
    }
    Timing::new("reindex of an hour", times, CALLS_PER_HOUR as usize)
}

/// Deletes the oldest hours of the history, one at a time.
async fn expire_hours(db: &Database, centre: &Centre) -> Timing {
    let first_ms = LAST_DAY_MS - (centre.days - 1) * DAY_MS;
    let mut times = Vec::new();
    for hour in 0..RUNS {
        let before_ms_by_tenant = [("main".to_owned(), first_ms + (9 + hour) * HOUR_MS)].into();
        let task = ExpireHistoryTask { before_ms_by_tenant, audit_before_ms: 0 };

        let started = Instant::now();
        while db.expire(&task).await.unwrap() {}
        times.push(started.elapsed());
    }
    Timing::new("retention of an hour", times, CALLS_PER_HOUR as usize)
}

fn number(person: u64) -> String {
    format!("+49409{person:06}")
}

/// Stores the next day's first calls, whose callers have no earlier ones.
async fn store_people(db: &Database, centre: &Centre) {
    let mut task = StoreHistoryTask { cluster: "people".into(), ..Default::default() };
    task.cursor = "1".into();
    for index in 0..RUNS * CALLS_PER_PERSON {
        centre.add_call(LAST_DAY_MS + DAY_MS, index, &mut task.records);
        if let Some(Kind::Call(call)) = task.records.last_mut().and_then(|it| it.kind.as_mut()) {
            (call.caller, call.caller_normal) = (number(index % RUNS), number(index % RUNS));
        }
    }
    assert_eq!(db.store(&task).await.unwrap(), task.cursor);
}

async fn erase_people(db: &Database) -> Timing {
    let run = async |step| db.erase(&EraseHistoryTask { step: Some(step) }).await.unwrap();
    let mut times = Vec::new();
    for person in 0..RUNS {
        let until_ms = LAST_DAY_MS + 2 * DAY_MS;
        let search = NumberSearch { number: number(person), until_ms, ..Default::default() };

        let started = Instant::now();
        let calls = run(Step::Find(search.clone())).await.found.unwrap().calls;
        assert_eq!(calls.len() as u64, CALLS_PER_PERSON);
        run(Step::Erase(Tombstone { id: person + 1, calls, ..Default::default() })).await;
        run(Step::EraseCampaignContacts(search)).await;
        times.push(started.elapsed());
    }
    Timing::new("erasure of a person", times, CALLS_PER_PERSON as usize)
}
