//! Deletes a tenant from every table, and leaves the other tenants alone.

use api_types::v1::TenantHistoryQuery;

use super::*;
use crate::{
    tables::{OWN_TABLES, TABLES},
    testing::TestDatabase,
};

async fn delete(db: &Database) {
    for _ in 0..100 {
        if !db.delete_tenant(TenantName::new("acme")).await.expect("a batch is deleted") {
            return;
        }
    }
    panic!("the deletion does not end");
}

#[tokio::test]
async fn deletion_takes_several_batches_and_spares_other_tenants() {
    for test in TestDatabase::both() {
        let db = test.open();
        let calls =
            |tenant, count| (1..=count).map(move |it| cdr(tenant, answered_call(it, START_MS)));
        let many = crate::database::transaction::ROWS_PER_STEP + 1;
        append(&db, "first", calls("acme", many).chain(calls("", 2)).collect()).await;
        let query = TenantHistoryQuery { tenant: "acme".into(), with_counts: true, policy: None };
        assert_eq!(db.describe_tenant(&query).await.map(|it| it.contacts), Ok(many));

        delete(&db).await;
        for view in ["contacts", "contact_segments", "surveys"] {
            assert_eq!(select(&db, &format!("SELECT DISTINCT tenant FROM {view}")).await, ["main"]);
        }
        assert!(db.delete_tenant(MAIN).await.is_err());
    }
}

/// Gives each of two tenants a made-up row in each table, so that a new table is covered too.
#[tokio::test]
async fn no_table_keeps_a_row() {
    let test = TestDatabase::sqlite();
    let db = test.open();
    db.has_journal_tables().await.expect("the schema is created");
    let of_cluster =
        [&OWN_TABLES[..], &["export_cursors", "job_leases", "stored_audit_log"]].concat();
    let tables = || TABLES.iter().map(|it| it.0).filter(|table| !of_cluster.contains(table));

    let mut script = "PRAGMA ignore_check_constraints = ON; PRAGMA foreign_keys = OFF;".to_owned();
    for table in tables() {
        let sql = format!("SELECT name || ':' || UPPER(type) FROM pragma_table_info('{table}')");
        let columns = select(&db, &sql).await;
        for (tenant, id) in [("acme", 1), ("other", 2)] {
            let value = |column: &String| match column.split_once(':') {
                Some(("tenant", _)) => format!("'{tenant}'"),
                Some((_, kind)) if kind.contains("INT") || kind == "REAL" => id.to_string(),
                Some((_, "BLOB")) => format!("x'0{id}'"),
                _ => format!("'{id:016x}'"),
            };
            let values: Vec<String> = columns.iter().map(value).collect();
            script += &format!("INSERT OR REPLACE INTO {table} VALUES ({});", values.join(", "));
        }
    }
    test.run_script(&script);

    delete(&db).await;
    for table in tables() {
        let rows = select(&db, &format!("SELECT * FROM {table}")).await;
        let is_deleted = |row: &String| row.contains("acme") || row.contains("0000000000000001");
        assert!(rows.len() == 1 && !is_deleted(&rows[0]), "{table}: {rows:?}");
    }
}
