//! Copies a SQLite database to PostgreSQL, and checks that every table has a class.

use std::{collections::BTreeSet, time::Duration};

use api_types::v1::{DatabaseCopy, DoNotCallEntry, database_copy::State};

use super::*;
use crate::{
    Error, do_not_call,
    tables::{TABLES, TableClass},
    testing::TestDatabase,
};

async fn copy(source: &Database, url: &str) -> DatabaseCopy {
    Box::pin(source.start_copy(url)).await.expect("the copy starts");
    let paused = source.begin().await.expect_err("changes wait for the copy");
    assert!(paused.to_string().contains("database copy"), "{paused}");
    for _ in 0..12_000 {
        let copy = source.copy_progress().expect("a copy has started");
        if matches!(copy.state(), State::Done | State::Failed) {
            return copy;
        }
        tokio::time::sleep(Duration::from_millis(10)).await;
    }
    panic!("the copy does not end");
}

async fn execute(db: &Database, sql: &str) {
    let mut tx = db.begin().await.expect("a transaction starts");
    tx.execute(sql, &[]).await.expect("the statement succeeds");
    tx.commit().await.expect("the transaction commits");
}

#[tokio::test]
async fn copy_is_verified_and_fences_its_source() {
    let [sqlite, postgres] = TestDatabase::both();
    let source = sqlite.open();
    append(&source, "first", (1..=8).map(|call| cdr("", answered_call(call, START_MS))).collect())
        .await;
    execute(&source, "DELETE FROM stored_contacts WHERE contact_id = 8").await;
    execute(&source, "INSERT INTO transcript_index VALUES (1, '2026-01-31T09:00:00.000Z', 'main', 'en', '', '', 'b a b')").await;
    let mut tx = source.begin_for(MAIN).await.expect("a transaction starts");
    let entry = DoNotCallEntry {
        number: "+4930555123".into(),
        reason: "Zoë's \"wish\"".into(),
        ..Default::default()
    };
    do_not_call::add(&mut tx, MAIN, &[entry]).await.expect("the entry is added");
    tx.commit().await.expect("the transaction commits");
    let views = ["contacts", "contact_segments", "surveys", "do_not_call"];
    let contents = async |db: &Database| {
        let mut rows = Vec::new();
        for view in views {
            rows.extend(
                select(db, &format!("SELECT tenant, COUNT(*) FROM {view} GROUP BY 1")).await,
            );
        }
        rows.extend(
            select(db, "SELECT call_id, started_at, callback FROM stored_contacts ORDER BY 1")
                .await,
        );
        rows.extend(select(db, "SELECT number, reason FROM do_not_call").await);
        rows
    };
    let expected = contents(&source).await;

    for url in ["history.db", "mysql://host/db", &postgres.url_for("nobody")] {
        let refused = Box::pin(source.start_copy(url)).await.expect_err("the target is unusable");
        assert!(refused.is_permanent(), "{refused}");
    }

    // A target that changes a value fails the verification, and stays empty.
    let target = postgres.open();
    target.has_journal_tables().await.expect("the schema is created");
    let trigger = "CREATE FUNCTION change() RETURNS trigger LANGUAGE plpgsql AS 'BEGIN NEW.reason = 1; RETURN NEW; END';
        CREATE TRIGGER change BEFORE INSERT ON stored_do_not_call FOR EACH ROW EXECUTE FUNCTION change()";
    postgres.psql("cordboard", trigger).expect("the trigger is created");
    let failed = copy(&source, postgres.url()).await;
    assert!(failed.error.contains("stored_do_not_call differs"), "{failed:?}");
    assert_eq!(sqlite.journal().state().successor, None);
    execute(&source, "UPDATE stored_do_not_call SET added_at = 'yesterday'").await;
    let failed = copy(&source, postgres.url()).await;
    assert!(failed.error.contains("stored_do_not_call.added_at"), "{failed:?}");
    execute(&source, "UPDATE stored_do_not_call SET added_at = '2026-01-31T09:00:00.000Z'").await;
    postgres.psql("cordboard", "DROP FUNCTION change CASCADE").expect("the trigger is dropped");

    let done = copy(&source, postgres.url()).await;
    assert_eq!(
        (done.state(), done.rows_copied, done.rows_verified),
        (State::Done, done.rows_total, done.rows_total),
        "{done:?}"
    );
    let target_id = target.id().await.ok();
    assert_eq!(sqlite.journal().state().successor, target_id);
    assert_ne!(done.source_id, done.target_id);
    assert_eq!(contents(&target).await, expected);
    assert_eq!(select(&target, "SELECT tokens::text FROM transcript_index").await, ["'a' 'b'"]);
    assert!(matches!(source.id().await, Err(Error::Misconfigured(_))));
    assert!(matches!(source.begin().await, Err(Error::Misconfigured(_))));

    // The copy continues the journal, the cursors and the IDs.
    let target = target.with_journal(std::sync::Arc::new(sqlite.journal().clone()));
    append(&target, "first", vec![cdr("", answered_call(9, START_MS))]).await;
    assert_eq!(select(&target, "SELECT MAX(contact_id) FROM stored_contacts").await, ["9"]);
    assert_eq!(select(&target, "SELECT cursor FROM export_cursors").await, ["2"]);
    assert_eq!(sqlite.journal().state().journal.rewinds(0).count(), 0);

    let second = TestDatabase::sqlite();
    let failed = copy(&second.open(), postgres.url()).await;
    assert!(failed.error.contains("already has rows"), "{failed:?}");
}

#[tokio::test]
async fn every_table_has_a_class_in_the_adr() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    db.has_journal_tables().await.expect("the schema is created");
    let sql = "SELECT name FROM pragma_table_list WHERE type = 'table' AND name NOT LIKE 'sqlite%'";
    let stored: BTreeSet<String> = select(&db, sql).await.into_iter().collect();
    assert_eq!(stored, TABLES.iter().map(|(name, _)| (*name).to_owned()).collect());

    let path = concat!(env!("CARGO_MANIFEST_DIR"), "/../../../docs/adr/0083-database-journal.md");
    let adr = std::fs::read_to_string(path).expect("the ADR exists");
    for (table, class) in TABLES {
        let class = match class {
            TableClass::Rebuilt => "| Rebuilt from records |",
            TableClass::Recomputed => "| Recomputed |",
            TableClass::WrittenByUsers => "| Written by users |",
        };
        let rows: Vec<&str> = adr
            .lines()
            .filter(|line| line.starts_with('|') && line.contains(&format!("`{table}`")))
            .collect();
        assert!(
            rows.len() == 1 && rows[0].starts_with(class),
            "{table} needs one row with {class} in the ADR"
        );
    }
}
