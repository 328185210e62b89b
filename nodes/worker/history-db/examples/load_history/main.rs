//! `make load-history` benchmarks the history database: searches, reports, the ingest rate and
//! memory. It asserts no thresholds, and its last output line is JSON.
//!
//! The arguments are the database and the number of contacts. The database is `sqlite` or `postgres`
//! for a temporary one, or the `--database` value of an empty one.
//!
//! One day of calls is stored as a worker would store it, and SQL copies it to the earlier days.
//! Ingest is then measured with the next day's calls, so it updates full-size indexes. Call
//! recordings are added last, so that they do not affect the other figures.
//!
//! With the third argument `transcripts`, it instead benchmarks the search in that number of
//! transcripts, in a temporary database. With `campaigns`, it benchmarks the import and the
//! dialling of a campaign with that number of contacts. With `ingest`, it measures how fast recorded
//! calls with webhooks are stored beside that number of contacts. With `reports`, it times the
//! monthly reports of a centre with that number of agents. With `age`, it stores that number of one small
//! centre's recorded calls in schema version 1, with PostgreSQL 2 ms away. It then times each migration
//! beside ingest and searches, and the routine work afterwards.
#![allow(clippy::print_stdout, reason = "this benchmark prints its results")]
#![allow(clippy::unwrap_used, reason = "the benchmark aborts if it cannot continue")]

mod call_generator;
mod campaign_dialling;
mod day_copies;
mod history_age;
mod ingest_rate;
mod monthly_reports;
mod online_migration;
mod query_timing;
mod recording_search;
mod transcript_search;

use std::time::{Duration, Instant};

use api_types::v1::StoreHistoryTask;
use history_db::{Database, testing::TestDatabase};

use call_generator::{Centre, DAY_MS, LAST_DAY_MS};
use query_timing::Timing;
use recording_search::Recordings;

/// The number of records in one transaction while the exporter catches up, less than its 3 MiB.
const BATCH_RECORDS: usize = 5_000;
/// The number of contacts over which the ingest rate is measured.
const INGEST_CONTACTS_MAX: u64 = 100_000;
/// These replace the settings that make PostgreSQL fast and small for tests.
const POSTGRES_SETTINGS: [&str; 4] =
    ["fsync=on", "shared_buffers=1GB", "max_wal_size=4GB", TestDatabase::PROFILE_SETTINGS[0]];
/// Reports only read, so their data is generated without most of the write-ahead log.
const REPORT_SETTINGS: [&str; 4] =
    ["shared_buffers=1GB", "wal_level=minimal", "max_wal_senders=0", "max_wal_size=256MB"];

fn main() {
    let arguments: Vec<String> = std::env::args().skip(1).collect();
    let [database, count, subject @ ..] = arguments.as_slice() else { exit_with_usage() };
    let count = count.parse().unwrap_or_else(|_| exit_with_usage());
    let temporary = match database.as_str() {
        "sqlite" => Some(TestDatabase::sqlite()),
        "postgres" if subject == ["reports"] => Some(TestDatabase::postgres_with(&REPORT_SETTINGS)),
        "postgres" => Some(TestDatabase::postgres_with(&POSTGRES_SETTINGS)),
        _ => None,
    };
    let url = temporary.as_ref().map_or(database.as_str(), TestDatabase::url);
    let runtime = tokio::runtime::Runtime::new().unwrap();
    let figures = match (subject, &temporary) {
        ([], _) => runtime.block_on(Box::pin(measure(url, &Centre::with_history(count)))),
        ([subject], Some(temporary)) if subject == "transcripts" => {
            let timings = runtime.block_on(Box::pin(transcript_search::measure(temporary, count)));
            let mut figures = serde_json::Map::from_iter([(subject.clone(), count.into())]);
            report(timings, &mut figures);
            figures
        }
        ([subject], Some(temporary)) if subject == "campaigns" => {
            let mut figures = serde_json::Map::from_iter([("contacts".to_owned(), count.into())]);
            let db = temporary.open();
            let timings =
                runtime.block_on(Box::pin(campaign_dialling::measure(&db, count, &mut figures)));
            report(timings, &mut figures);
            figures
        }
        ([subject], Some(temporary)) if subject == "ingest" => {
            runtime.block_on(Box::pin(ingest_rate::measure(temporary, count)))
        }
        ([subject], Some(temporary)) if subject == "reports" => {
            let mut figures = serde_json::Map::from_iter([("agents".to_owned(), count.into())]);
            let measuring = monthly_reports::measure(temporary, count, &mut figures);
            let timings = runtime.block_on(Box::pin(measuring));
            report(timings, &mut figures);
            figures
        }
        ([subject], Some(temporary)) if subject == "age" && database == "postgres" => {
            let mut figures = serde_json::Map::from_iter([("contacts".to_owned(), count.into())]);
            let measuring = history_age::measure(temporary, count, &mut figures);
            let timings = runtime.block_on(Box::pin(measuring));
            report(timings, &mut figures);
            figures
        }
        _ => {
            drop(temporary);
            exit_with_usage()
        }
    };
    println!("{}", serde_json::Value::Object(figures));
}

fn exit_with_usage() -> ! {
    eprintln!("usage: load_history sqlite|postgres|DATABASE CONTACTS");
    eprintln!("       load_history sqlite|postgres COUNT transcripts|campaigns|ingest|reports|age");
    std::process::exit(2)
}

async fn measure(url: &str, centre: &Centre) -> serde_json::Map<String, serde_json::Value> {
    let db = Database::open(&url.parse().unwrap()).unwrap();
    db.set_cluster_version(cluster_version::LATEST_VERSION);
    let used = db.query("SELECT 1 FROM export_cursors", &[]).await.unwrap();
    assert!(used.is_empty(), "the database must be empty, because the benchmark fills it");
    println!(
        "{:?}: {} days of {} calls, {} agents, {} queues",
        db.dialect(),
        centre.days,
        centre.calls_per_day,
        centre.agents,
        centre.queues
    );
    let started = Instant::now();
    store_day(&db, centre, LAST_DAY_MS, centre.calls_per_day).await;
    day_copies::copy_to_earlier_days(&db, centre, day_copies::Detail::Searchable).await;
    println!("filled in {} s", started.elapsed().as_secs());

    let mut figures = serde_json::Map::new();
    figures.insert("contacts".into(), (centre.days * centre.calls_per_day).into());
    report(query_timing::measure(&db, centre).await, &mut figures);

    let contacts = centre.calls_per_day.min(INGEST_CONTACTS_MAX);
    let spent = store_day(&db, centre, LAST_DAY_MS + DAY_MS, contacts).await;
    let (rate, peak_mib) = (contacts as f64 / spent.as_secs_f64(), peak_memory_kib() / 1024);
    println!("ingest: {rate:.0} contacts a second; peak memory of this process: {peak_mib} MiB");
    figures.insert("contacts per second".into(), rate.floor().into());
    figures.insert("peak MiB".into(), peak_mib.into());

    let recordings = Recordings::of(centre, 30);
    recordings.fill(&db).await;
    figures.insert("recordings".into(), recordings.count.into());
    report(recordings.measure(&db).await, &mut figures);
    figures
}

/// Prints timings as a table, and adds the slowest runs to the figures.
fn report(timings: Vec<Timing>, figures: &mut serde_json::Map<String, serde_json::Value>) {
    println!("{:<32}{:>12}{:>12}{:>8}", "query", "median ms", "slowest ms", "rows");
    for timing in timings {
        let [median, slowest] = [timing.median, timing.slowest].map(|it| it.as_secs_f64() * 1e3);
        println!("{:<32}{median:>12.1}{slowest:>12.1}{:>8}", timing.name, timing.rows);
        figures.insert(format!("{} ms", timing.name), slowest.ceil().into());
    }
}

/// Stores the records of a day's first `calls` calls, and returns the time that the database took.
async fn store_day(db: &Database, centre: &Centre, day_ms: u64, calls: u64) -> Duration {
    let mut task = StoreHistoryTask { cluster: "benchmark".into(), ..Default::default() };
    task.cursor = db.store(&task).await.unwrap();
    let mut spent = Duration::ZERO;
    for index in 0..calls {
        centre.add_call(day_ms, index, &mut task.records);
        if task.records.len() >= BATCH_RECORDS || index + 1 == calls {
            task.previous_cursor = std::mem::replace(&mut task.cursor, format!("{day_ms}/{index}"));
            let started = Instant::now();
            assert_eq!(db.store(&task).await.unwrap(), task.cursor);
            spent += started.elapsed();
            task.records.clear();
        }
    }
    spent
}

fn peak_memory_kib() -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let peak = status.lines().find_map(|line| line.strip_prefix("VmHWM:")).unwrap();
    peak.trim().trim_end_matches(" kB").parse().unwrap()
}
