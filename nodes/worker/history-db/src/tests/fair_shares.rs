//! Tests that tenants share the connections fairly, and that abandoned statements stop.

use std::time::{Duration, Instant};

use fair_share::on_behalf_of;
use futures::FutureExt as _;
use tokio::{
    task::JoinSet,
    time::{sleep, timeout},
};

use super::*;
use crate::{
    connection::{Access, Connector},
    testing::TestDatabase,
};

const SLOW: &str = "SELECT COUNT(*) FROM pg_sleep(600)";
/// This is shorter than the statement timeout, which would also end the slow statements.
const WAIT_TIMEOUT: Duration = Duration::from_secs(20);

/// Waits until `pg_stat_activity` shows this many slow statements.
async fn wait_for_slow_statements(db: &Database, expected: i64) {
    wait_for_sessions(db, "wait_event = 'PgSleep'", expected).await;
}

async fn wait_for_sessions(db: &Database, condition: &str, expected: i64) {
    let sql = &format!("SELECT COUNT(*) FROM pg_stat_activity WHERE {condition}");
    let polling = async {
        while db.fetch_status::<i64>(sql, &[]).await != Ok(vec![expected]) {
            sleep(Duration::from_millis(10)).await;
        }
    };
    timeout(WAIT_TIMEOUT, polling)
        .await
        .unwrap_or_else(|_| panic!("no {expected} with {condition}"));
}

#[tokio::test]
async fn reports_of_three_tenants_delay_no_other_report_and_no_search() {
    let test = TestDatabase::postgres();
    let db = test.open();
    let mut reports = JoinSet::new();
    for (tenant, running) in [("a", 3), ("b", 5), ("c", 6)] {
        for _ in 0..12 {
            let db = db.for_reports();
            reports.spawn(on_behalf_of(tenant, async move { db.query(SLOW, &[]).await }));
        }
        wait_for_slow_statements(&db, running).await;
    }

    assert_eq!(on_behalf_of("quiet", select(&db.for_reports(), "SELECT 1")).await, ["1"]);
    assert_eq!(on_behalf_of("a", select(&db, "SELECT 2")).await, ["2"]);
    append(&db, "cluster", vec![cdr("a", answered_call(1, START_MS))]).await;
    assert!(reports.try_join_next().is_none(), "no report has had to end");

    // The cancel requests hit none of the statements that take the reports' places.
    reports.shutdown().await;
    let next = "SELECT COUNT(*) FROM pg_sleep(0.05)";
    assert_eq!(on_behalf_of("a", select(&db.for_reports(), next)).await, ["1"]);
    wait_for_slow_statements(&db, 0).await;
}

#[tokio::test]
async fn open_transactions_of_a_tenant_do_not_block_the_ingest() {
    let test = TestDatabase::postgres();
    let db = test.open();
    let mut open = Vec::new();
    for _ in 0..4 {
        open.push(on_behalf_of("busy", db.begin()).await.expect("a transaction starts"));
    }
    let mut fifth = on_behalf_of("busy", db.begin()).boxed();
    assert!((&mut fifth).now_or_never().is_none());

    let storing = append(&db, "cluster", vec![cdr("busy", answered_call(1, START_MS))]);
    timeout(WAIT_TIMEOUT, storing).await.expect("the ingest finds a connection");

    // The fifth connection stays open for the next busy moment, but not for long.
    drop(fifth);
    for transaction in open {
        transaction.commit().await.expect("the transaction commits");
    }
    for (seconds, connections) in [(0, 5), (60, 4)] {
        db.close_unused_connections(Instant::now() + Duration::from_secs(seconds));
        wait_for_sessions(&db, "query = 'COMMIT'", connections).await;
    }
}

#[tokio::test]
async fn only_an_abandoned_read_gets_a_cancel_request() {
    let test = TestDatabase::postgres();
    let db = test.open();
    let url = test.url().parse().expect("the URL is valid");
    let connector = Connector::new(&url).expect("the database opens");

    // The connections stay open, so only a cancel request can end their statements.
    let mut connections = Vec::new();
    for (access, running) in [(Access::Write, 1), (Access::Read, 2)] {
        let connecting = connector.connect(access, Duration::from_secs(600));
        let mut connection = connecting.await.expect("the connection opens");
        tokio::select! {
            result = connection.query(SLOW, &[]) => panic!("{result:?}"),
            () = wait_for_slow_statements(&db, running) => {}
        }
        assert!(!connection.is_usable(), "a late cancel request must find no other user");
        connections.push(connection);
    }

    wait_for_slow_statements(&db, 1).await;
    let sql = "SELECT COUNT(*) FROM pg_stat_activity WHERE wait_event = 'PgSleep'
        AND backend_start = (SELECT MIN(backend_start) FROM pg_stat_activity WHERE query = $1)";
    assert_eq!(db.fetch_one::<i64>(sql, &[SLOW.into()]).await, Ok(1), "the write still runs");
}

/// The test cannot end unless SQLite's threads stop, because the runtime waits for them.
#[tokio::test]
async fn abandoned_sqlite_reports_stop_and_free_their_connections() {
    let test = TestDatabase::sqlite();
    let db = test.open().for_reports();
    let endless = "WITH RECURSIVE endless AS (SELECT 1 UNION ALL SELECT 1 FROM endless)
        SELECT COUNT(*) FROM endless";

    for _ in 0..5 {
        // This leaves an idle connection, so the report starts when it is first polled.
        assert_eq!(select(&db, "SELECT 1").await, ["1"]);
        assert!(db.query(endless, &[]).now_or_never().is_none());
    }
}
