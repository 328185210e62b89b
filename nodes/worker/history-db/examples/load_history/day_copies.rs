//! Fills the database by copying the last day's rows to earlier days, which is several times faster
//! than ingest.

use history_db::{Database, Dialect, Value};

use crate::call_generator::{Centre, DAY_MS, LAST_DAY_MS};

/// A day is copied in this many statements for each table, so that none of them times out.
const SLICES: u64 = 8;
/// Each caller calls again after this number of days.
pub(crate) const CALLER_CYCLE_DAYS: u64 = 20;

const TABLES: [&str; 5] = [
    "stored_contacts",
    "contact_participants",
    "stored_agent_states",
    "contact_totals",
    "last_calls",
];

/// What the earlier days have.
#[derive(Clone, Copy, PartialEq)]
pub(crate) enum Detail {
    /// What the timed searches and reports read.
    Searchable,
    /// Also the segments, the disposition events and the agent states of single calls.
    Complete,
}

pub(crate) async fn copy_to_earlier_days(db: &Database, centre: &Centre, detail: Detail) {
    let further: &[&str] = match detail {
        Detail::Searchable => &[],
        Detail::Complete => &["stored_segments", "stored_dispositions"],
    };
    let is_postgres = db.dialect() == Dialect::Postgres;
    let ids: i64 = db.fetch_one("SELECT MAX(contact_id) FROM stored_contacts", &[]).await.unwrap();
    let ids = u64::try_from(ids).unwrap();
    let overriding = if is_postgres { "OVERRIDING SYSTEM VALUE" } else { "" };
    analyze(db).await;

    for days_ago in (1..centre.days).rev() {
        let copy = DayCopy { is_postgres, days_ago, id_offset: (centre.days - days_ago) * ids };
        // `last_calls` has one row for each caller, and the callers recur.
        let tables =
            TABLES.iter().filter(|it| **it != "last_calls" || days_ago < CALLER_CYCLE_DAYS);
        for table in tables.chain(further) {
            let columns = columns_of(db, table).await;
            let values: Vec<String> = columns.iter().map(|column| copy.value(column)).collect();
            let (columns, values) = (columns.join(", "), values.join(", "));
            for slice in 0..SLICES {
                let (condition, params) = source_rows(table, slice, ids, detail);
                let sql = format!(
                    "INSERT INTO {table} ({columns}) {overriding}
                    SELECT {values} FROM {table} WHERE {condition}"
                );
                execute(db, &sql, &params).await;
            }
        }
        if days_ago.is_multiple_of(10) {
            println!("{days_ago} days remain to be copied");
        }
    }
    if is_postgres {
        let next_id = centre.days * ids + 1;
        let sql = format!("ALTER TABLE stored_contacts ALTER contact_id RESTART WITH {next_id}");
        execute(db, &sql, &[]).await;
    }
    analyze(db).await;
}

/// How the last day's values change in one copy.
pub(crate) struct DayCopy {
    pub(crate) is_postgres: bool,
    pub(crate) days_ago: u64,
    pub(crate) id_offset: u64,
}

impl DayCopy {
    /// Returns the SQL expression for a column's new value.
    pub(crate) fn value(&self, column: &str) -> String {
        let days = self.days_ago;
        match column {
            "contact_id" => format!("contact_id + {}", self.id_offset),
            "call_id" => format!("substr(call_id, 1, 12) || '{days:04x}'"),
            // The letter x keeps a copy's key from being that of its source.
            "recording_id" => format!("substr(recording_id, 1, 12) || 'x{days:03x}'"),
            "caller" | "caller_e164" | "caller_key" => {
                format!("'+4930{:02}' || substr({column}, 8)", days % CALLER_CYCLE_DAYS)
            }
            "start_ms" | "started_ms" => format!("{column} - {}", days * DAY_MS),
            _ if !column.ends_with("_at") => column.to_owned(),
            _ if self.is_postgres => format!("{column} - INTERVAL '{days} days'"),
            _ => format!("strftime('%Y-%m-%dT%H:%M:%fZ', {column}, '-{days} days')"),
        }
    }
}

/// Returns the condition that selects a slice of the last day's rows, and its parameters.
fn source_rows(table: &str, slice: u64, ids: u64, detail: Detail) -> (String, Vec<Value>) {
    let [from, until] = [slice, slice + 1].map(|slice| LAST_DAY_MS + slice * DAY_MS / SLICES);
    let condition = match table {
        "stored_contacts" | "contact_participants" | "stored_segments" => {
            let [after, last] = [slice, slice + 1].map(|slice| slice * ids / SLICES);
            format!("contact_id > {after} AND contact_id <= {last}")
        }
        "contact_totals" => format!(
            "tenant = 'main' AND subject IN ('tenant', 'queue', 'agent', 'team')
            AND span_ms IN (900000, {DAY_MS}) AND start_ms >= {from} AND start_ms < {until}"
        ),
        "stored_dispositions" => {
            let condition = "tenant = 'main' AND set_at >= $1 AND set_at < $2";
            return (condition.to_owned(), [from, until].map(Value::Time).to_vec());
        }
        "last_calls" => {
            format!("tenant = 'main' AND started_ms >= {from} AND started_ms < {until}")
        }
        // A day's states begin with the logout of the evening before, and end before the next one.
        _ => {
            let condition = format!(
                "tenant = 'main' AND started_at >= $1 AND started_at < $2 AND ended_at >= $3
                AND ({} OR state IN ('logged-out', 'not-ready', 'ready'))",
                detail == Detail::Complete
            );
            let from = if slice == 0 { from - DAY_MS / 2 } else { from };
            return (condition, [from, until, LAST_DAY_MS].map(Value::Time).to_vec());
        }
    };
    (condition, Vec::new())
}

pub(crate) async fn columns_of(db: &Database, table: &str) -> Vec<String> {
    let sql = match db.dialect() {
        Dialect::Sqlite => "SELECT name FROM pragma_table_info($1)",
        Dialect::Postgres => {
            "SELECT attname FROM pg_attribute
            WHERE attrelid = to_regclass($1) AND attnum > 0 AND NOT attisdropped"
        }
    };
    db.fetch_all(sql, &[table.into()]).await.unwrap()
}

/// Updates PostgreSQL's statistics, as autovacuum would have while the history grew.
async fn analyze(db: &Database) {
    if db.dialect() == Dialect::Postgres {
        for table in TABLES {
            execute(db, &format!("ANALYZE {table}"), &[]).await;
        }
    }
}

pub(crate) async fn execute(db: &Database, sql: &str, params: &[Value]) {
    let mut tx = db.begin().await.unwrap();
    tx.execute(sql, params).await.unwrap();
    tx.commit().await.unwrap();
}

/// Drops the indexes of a table, except its primary key, and returns the statements that create them.
/// Building an index afterwards is several times faster than filling it row by row.
pub(crate) async fn drop_indexes(db: &Database, table: &str) -> Vec<String> {
    let sql = match db.dialect() {
        Dialect::Sqlite => {
            "SELECT name, sql FROM sqlite_schema WHERE type = 'index' AND tbl_name = $1
                AND sql IS NOT NULL"
        }
        Dialect::Postgres => {
            "SELECT indexname, indexdef FROM pg_indexes WHERE tablename = $1
                AND indexname NOT LIKE '%pkey'"
        }
    };
    let mut definitions = Vec::new();
    for row in db.query(sql, &[table.into()]).await.unwrap() {
        let [Value::Text(name), Value::Text(definition)] = &row[..] else { panic!("{row:?}") };
        execute(db, &format!("DROP INDEX {name}"), &[]).await;
        definitions.push(definition.clone());
    }
    definitions
}
