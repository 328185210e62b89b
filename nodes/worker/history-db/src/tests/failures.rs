//! Competing workers, crashes, full disks, hangs and wrong setups.

use std::{future::poll_fn, net::TcpListener, pin::pin, task::Poll, time::Duration};

use futures::future::join_all;

use super::*;
use crate::{
    DatabaseUrl, Error,
    connection::{Access, Connection, Connector},
    migrations::{MIGRATIONS, Migration, Script, migrate},
    testing::TestDatabase,
};

fn url(text: &str) -> DatabaseUrl {
    text.parse().expect("the URL is valid")
}

/// Returns the batch with the given number in a series that has one call per batch.
fn numbered_batch(tenant: &str, number: u64) -> StoreHistoryTask {
    let previous = if number == 1 { String::new() } else { (number - 1).to_string() };
    let records = vec![cdr(tenant, answered_call(number, START_MS))];
    batch(tenant, &previous, &number.to_string(), records)
}

async fn execute(db: &Database, sql: &str) {
    let mut tx = db.begin().await.expect("a transaction starts");
    tx.query(sql, &[]).await.expect("the statement succeeds");
    tx.commit().await.expect("the transaction commits");
}

async fn connect(test: &TestDatabase) -> Connection {
    let connector = Connector::new(&url(test.url())).expect("the database opens");
    connector.connect(Access::Write, Duration::from_secs(60)).await.expect("the connection opens")
}

/// Returns the error that a worker with this URL reports.
async fn setup_error(text: &str) -> Error {
    match Database::open(&url(text)) {
        Ok(db) => db.id().await.expect_err("the database is unusable"),
        Err(error) => error,
    }
}

#[tokio::test]
async fn sqlite_stores_exactly_once_through_failures() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    competing_workers_store_each_batch_once(&[db.clone(), db.clone(), db.clone()]).await;
    cancelled_batches_are_stored_completely_or_not_at_all(&db).await;

    // The limit applies to the write connection, which is replaced after the error.
    execute(&db, "PRAGMA max_page_count = 1").await;
    let calls = (0..200).map(|call| cdr("full", answered_call(call, START_MS))).collect();
    let task = batch("full", "", "1", calls);
    assert_eq!(db.store(&task).await, Err(Error::DiskFull));
    assert_eq!(row_counts(&db, "full").await, "0|0|0|0|0");
    assert_eq!(db.store(&task).await.as_deref(), Ok("1"));
    assert_eq!(row_counts(&db, "full").await, "200|800|200|0|0");

    assert_eq!(select(&db, "PRAGMA journal_mode").await, ["wal"]);
    assert_eq!(select(&db, "PRAGMA synchronous").await, ["2"]);
}

#[tokio::test]
async fn postgres_stores_exactly_once_through_failures() {
    let mut test = TestDatabase::postgres();
    let db = test.open();
    competing_workers_store_each_batch_once(&[db.clone(), test.open(), test.open()]).await;
    cancelled_batches_are_stored_completely_or_not_at_all(&db).await;

    // The server fails as it does on a full disk, after the cursor and the contact were written.
    let full_disk =
        "CREATE FUNCTION fail() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN RAISE disk_full; END';
        CREATE TRIGGER full_disk BEFORE INSERT ON stored_surveys EXECUTE FUNCTION fail()";
    test.psql("cordboard", full_disk).expect("the trigger is created");
    let task = numbered_batch("outage", 1);
    assert_eq!(db.store(&task).await, Err(Error::DiskFull));
    assert_eq!(row_counts(&db, "outage").await, "0|0|0|0|0");
    execute(&db, "DROP FUNCTION fail CASCADE").await;
    assert_eq!(db.store(&task).await.as_deref(), Ok("1"));

    let id = db.id().await.expect("the database has an ID");
    test.stop();
    let task = numbered_batch("outage", 2);
    assert!(matches!(db.store(&task).await, Err(Error::Unavailable(_))));
    test.start();
    assert_eq!(db.store(&task).await.as_deref(), Ok("2"));
    assert_eq!(row_counts(&db, "outage").await, "2|8|2|0|0");
    assert_eq!(db.id().await, Ok(id));
}

/// The workers start together on an empty database, so they also compete to create the schema.
async fn competing_workers_store_each_batch_once(workers: &[Database]) {
    for number in 1..=4 {
        let task = numbered_batch("competing", number);
        for stored in join_all(workers.iter().map(|worker| worker.store(&task))).await {
            assert_eq!(stored, Ok(number.to_string()));
        }
    }
    // Neither an outdated batch nor one that skips records is stored.
    for previous in ["", "3", "5"] {
        let task =
            StoreHistoryTask { previous_cursor: previous.into(), ..numbered_batch("competing", 6) };
        assert_eq!(workers[0].store(&task).await.as_deref(), Ok("4"));
    }
    assert_eq!(row_counts(&workers[0], "competing").await, "4|16|4|0|0");
}

/// Cancels a batch at one await point after another, as a task's deadline would.
async fn cancelled_batches_are_stored_completely_or_not_at_all(db: &Database) {
    const BATCHES: u64 = 15;
    for number in 1..=BATCHES {
        let task = numbered_batch("cancelled", number);
        {
            let (mut storing, mut polls) = (pin!(db.store(&task)), 0);
            poll_fn(|context| {
                polls += 1;
                let is_over = storing.as_mut().poll(context).is_ready() || polls == number;
                if is_over { Poll::Ready(()) } else { Poll::Pending }
            })
            .await;
        }
        assert_eq!(db.store(&task).await, Ok(number.to_string()));
    }
    assert_eq!(row_counts(db, "cancelled").await, "15|60|15|0|0");
}

#[tokio::test]
async fn migrations_are_atomic_and_newer_schemas_are_refused() {
    let added = Migration(&[Script::Portable("CREATE TABLE added (at TIMESTAMPTZ)")]);
    let broken = Migration(&[Script::Portable("CREATE TABLE contacts (at TIMESTAMPTZ)")]);
    let supported = MIGRATIONS.len() as i64;
    for test in TestDatabase::both() {
        let db = test.open();
        append(&db, "first", vec![cdr("", answered_call(1, START_MS))]).await;
        drop(db);

        let failed = migrate(
            &mut connect(&test).await,
            &[MIGRATIONS, &[added, broken]].concat(),
            supported + 2,
        )
        .await;
        let error = failed.expect_err("the table exists").to_string();
        assert!(error.contains("already exists") && error.contains("of its own"), "{error}");
        // This would fail if the first attempt had left the table behind.
        let mut connection = connect(&test).await;
        assert_eq!(
            migrate(&mut connection, &[MIGRATIONS, &[added]].concat(), supported + 1).await,
            Ok(())
        );
        drop(connection);

        let newer = Error::NewerSchema { found: supported + 1, supported };
        assert_eq!(setup_error(test.url()).await, newer);

        // A worker that is connected already stops writing too.
        let undo = format!("DELETE FROM cordboard_migrations WHERE version > {supported}");
        connect(&test).await.script(&undo).await.expect("the version is lowered");
        let db = test.open();
        execute(&db, &format!("INSERT INTO cordboard_migrations VALUES ({})", supported + 1)).await;
        assert_eq!(db.store(&numbered_batch("late", 1)).await, Err(newer));
    }
}

#[tokio::test]
async fn a_second_worker_cannot_open_a_sqlite_file() {
    let test = TestDatabase::sqlite();
    let first = test.open();
    let id = first.id().await.expect("the database has an ID");
    let link = format!("{}.link", test.url());
    std::os::unix::fs::symlink(test.url(), &link).expect("the link is created");
    for path in [test.url(), link.as_str()] {
        assert_eq!(setup_error(path).await, Error::InUse(path.into()));
    }
    drop(first);
    assert_eq!(test.open().id().await.as_ref(), Ok(&id));
    let other = TestDatabase::sqlite();
    assert_ne!(other.open().id().await.expect("the database has an ID"), id);
}

#[tokio::test]
async fn wrong_setups_and_hangs_get_clear_errors() {
    let [sqlite, postgres] = TestDatabase::both();
    std::fs::write(sqlite.url(), "some other file ".repeat(100)).expect("the file is written");
    let latin1 = "CREATE DATABASE latin1 OWNER cordboard ENCODING LATIN1 TEMPLATE template0";
    for sql in ["CREATE ROLE guest LOGIN", latin1] {
        postgres.psql("postgres", sql).expect("the superuser may do anything");
    }
    for (text, reason) in [
        (sqlite.url().to_owned(), "file is not a database"),
        (format!("{}.missing/history.db", sqlite.url()), "existing, writable folder"),
        (postgres.url_for("nobody"), "role \"nobody\" does not exist"),
        (postgres.url_for("guest"), "must own the database"),
        (format!("{}&dbname=typo", postgres.url()), "database \"typo\" does not exist"),
        (format!("{}&dbname=latin1", postgres.url()), "ENCODING 'UTF8'"),
        (format!("{}&sslmode=require", postgres.url()), "does not support TLS"),
    ] {
        let error = setup_error(&text).await;
        assert!(error.is_misconfiguration() && error.to_string().contains(reason), "{error}");
    }
    assert_eq!(std::fs::read(sqlite.url()).expect("the file is unchanged").len(), 1600);
    let standby = format!("{}&options=-c%20default_transaction_read_only=on", postgres.url());
    assert!(setup_error(&standby).await.to_string().contains("standby or read-only"));

    // This server accepts connections but never answers.
    let silent = TcpListener::bind("127.0.0.1:0").expect("a port is free");
    let address = silent.local_addr().expect("the listener has an address");
    let error = setup_error(&format!("postgres://u:secret@{address}/db?connect_timeout=1")).await;
    assert_eq!(error, Error::Unavailable(format!("{address}: no answer within 1 s")));
    // A server that is down is skipped in favour of the next one.
    let socket = format!("{}.missing", sqlite.url()).replace('/', "%2F");
    let two_servers = postgres.url().replace('@', &format!("@{socket},"));
    let db = Database::open(&url(&two_servers)).expect("the database opens");
    assert_eq!(db.id().await.map(|id| id.len()), Ok(32));

    // The test cannot end unless dropping the connection stops SQLite's thread.
    let endless = "WITH RECURSIVE endless AS (SELECT 1 UNION ALL SELECT 1 FROM endless)
        SELECT COUNT(*) FROM endless";
    for test in [TestDatabase::sqlite(), postgres] {
        let mut connection = connect(&test).await;
        connection.timeout = Duration::from_millis(50);
        assert_eq!(connection.query(endless, &[]).await, Err(Error::Timeout(connection.timeout)));
        assert!(!connection.is_usable());
    }
}

#[tokio::test]
async fn write_check_passes_on_both_engines_and_fails_on_a_standby() {
    let [sqlite, postgres] = [TestDatabase::sqlite(), TestDatabase::postgres()];
    for test in [&sqlite, &postgres] {
        let db = test.open_before_upgrade();
        let migrations = || db.query("SELECT * FROM cordboard_migrations", &[]);
        let before = migrations().await.expect("the schema is created");

        // A check must not be what ends the chance to roll back.
        db.set_cluster_version(cluster_version::LATEST_VERSION);
        db.check_write().await.expect("the database takes the write");
        assert_eq!(migrations().await.expect("the table is readable"), before);
    }

    let standby = postgres.start_standby();
    let db = Database::open(&url(standby.url())).expect("the URL is valid");
    db.check_write().await.expect_err("a standby takes no write");
}

#[tokio::test]
async fn health_check_notices_a_running_server_that_becomes_read_only() {
    let postgres = TestDatabase::postgres();
    let db = postgres.open();
    db.id().await.expect("the database is writable");

    for (setting, expected) in [("on", Err(Error::read_only())), ("off", Ok(()))] {
        let change = format!("ALTER SYSTEM SET default_transaction_read_only = {setting}");
        for sql in [change.as_str(), "SELECT pg_reload_conf()"] {
            postgres.psql("postgres", sql).expect("the superuser may change settings");
        }
        let noticed = async { while db.id().await.map(drop) != expected {} };
        tokio::time::timeout(Duration::from_secs(30), noticed).await.expect(setting);
    }
}
