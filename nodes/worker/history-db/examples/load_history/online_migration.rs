//! Times each migration after schema version 1, and how long it holds up ingest and searches.

use std::{
    cell::Cell,
    time::{Duration, Instant},
};

use api_types::v1::{
    ContactSearchQuery, HistoryQueryTask, StoreHistoryTask, history_query_task::Query,
};
use history_db::Database;
use serde_json::{Map, Value};

use crate::call_generator::{Centre, DAY_MS, LAST_DAY_MS};

/// The time between two rounds of a call and a search.
const ROUND_INTERVAL: Duration = Duration::from_millis(250);
/// The first cluster version of each later schema.
const CLUSTER_VERSIONS: [u32; 2] = [15, 16];
const TIME_MAX: Duration = Duration::from_secs(24 * 3_600);

pub(crate) async fn measure(db: &Database, centre: &Centre) -> Map<String, Value> {
    let mut figures = Map::new();
    let mut calls = 0;
    for cluster_version in CLUSTER_VERSIONS {
        let estimate = db.migration(cluster_version).await.unwrap();
        let started = Instant::now();
        let is_finished = Cell::new(false);
        db.set_cluster_version(cluster_version);
        let migrating = async {
            db.finish_migration().await.unwrap();
            is_finished.set(true);
        };
        let working = async {
            let mut slowest = [Duration::ZERO; 2];
            while !is_finished.get() {
                assert!(started.elapsed() < TIME_MAX, "the migration does not end");
                let [ingest, search] = store_and_search(db, centre, calls).await;
                slowest = [slowest[0].max(ingest), slowest[1].max(search)];
                calls += 1;
                tokio::time::sleep(ROUND_INTERVAL).await;
            }
            slowest
        };
        let ((), [ingest, search]) = tokio::join!(migrating, working);

        for (name, value) in [
            ("estimated s", estimate.seconds_left),
            ("migration s", started.elapsed().as_secs()),
            ("slowest ingest ms", ingest.as_millis() as u64),
            ("slowest search ms", search.as_millis() as u64),
        ] {
            let name = format!("schema {}, {name}", estimate.next_schema_version);
            println!("{name}: {value}");
            figures.insert(name, value.into());
        }
    }
    figures
}

/// Stores a call of a later day and searches at the same time, and returns how long each took.
async fn store_and_search(db: &Database, centre: &Centre, index: u64) -> [Duration; 2] {
    let mut task = StoreHistoryTask {
        cluster: "meanwhile".into(),
        previous_cursor: index.checked_sub(1).map(|it| it.to_string()).unwrap_or_default(),
        cursor: index.to_string(),
        ..StoreHistoryTask::default()
    };
    let day_ms = LAST_DAY_MS + (2 + index / centre.calls_per_day) * DAY_MS;
    centre.add_call(day_ms, index % centre.calls_per_day, &mut task.records);
    let query = Some(Query::Search(ContactSearchQuery::default()));
    let search = HistoryQueryTask { query, page_size: 50, ..Default::default() };

    let started = Instant::now();
    let storing = async {
        assert_eq!(db.store(&task).await.unwrap(), task.cursor);
        started.elapsed()
    };
    let searching = async {
        db.answer(&search).await.unwrap();
        started.elapsed()
    };
    tokio::join!(storing, searching).into()
}
