//! Derives what schema version 2 has for the rows of version 1, a batch at a time and newest first
//! (ADR 0160).
//!
//! A batch is a period of one tenant's history, and commits together with its progress. In the
//! scripts, `$1` is the tenant, `$2` and `$3` are the period, `$4` is [`Backfill::last_state_ms`], and
//! `@ids` lists the period's contacts.

use std::time::Instant;

use api_types::TenantName;

use crate::{
    Dialect, Error, Value,
    connection::{Connection, Request},
    portable_sql::{self, distinct_values, id_list},
    row::{self, Time},
    value::{TIME_MS_MAX, system_time_ms},
};

/// The most rows of each table that begin in one batch's period.
const BATCH_ROWS: u64 = if cfg!(test) { 2 } else { 1_000 };
/// The migration itself completes a history that has no more full batches than this.
const IMMEDIATE_BATCHES_MAX: u64 = 2;
/// The tables whose rows a period selects.
const TABLES: [&str; 3] = ["stored_contacts", "stored_agent_states", "stored_recordings"];

const CONTACTS: &str = include_str!("../migrations/0002_backfill_contacts.sql");
const RECORDINGS: &str = include_str!("../migrations/0002_backfill_recordings.sql");
const POSTGRES_PAUSES: &str = include_str!("../migrations/0002_backfill_pauses_postgres.sql");
const SQLITE_PAUSES: &str = include_str!("../migrations/0002_backfill_pauses_sqlite.sql");
/// Any other join would read a whole table for each batch.
const ONLY_INDEX_LOOKUPS: &str = "SET LOCAL enable_seqscan = off; SET LOCAL enable_hashjoin = off;
    SET LOCAL enable_mergejoin = off";

sql_row! {
    /// A tenant's row in `pending_backfills`.
    pub(crate) struct Backfill {
        pub(crate) tenant: TenantName,
        /// The rows that began at or after this time are complete.
        pub(crate) until_ms: u64 as Time = "until_at",
        /// Later contacts were stored with schema version 2.
        last_contact_id: i64,
        /// Ingest counts the wrap-ups that end after this time.
        last_state_ms: u64 as Time = "last_state_at",
        /// The approximate number of all tenants' contacts.
        pub(crate) contacts_total: u64,
        /// The finished contacts of this tenant, and of those whose rows it has taken over.
        pub(crate) contacts_done: u64,
        /// The time that the batches of those contacts have taken.
        pub(crate) spent_ms: u64,
    }
}

/// Notes the tenants that have a history, and completes it if it is short.
pub(crate) async fn begin(connection: &mut Connection) -> Result<(), Error> {
    let (last_id, total) = contact_range(connection).await?;
    let note = "INSERT INTO pending_backfills VALUES ($1, $2, $3, COALESCE(
            (SELECT MAX(started_at) FROM stored_agent_states WHERE tenant = $1), $5), $4, 0, 0)
        ON CONFLICT DO NOTHING";
    // This change has no contact. It makes the new ones follow the backfill's in the change feed.
    let reserve = "INSERT INTO contact_changes (position, contact_id, changed_at, tenant)
        VALUES ($2, 0, $3, $1)";

    for table in TABLES {
        let tenants = distinct_values(table, "tenant", "TRUE");
        let sql = format!("{tenants} SELECT value FROM each_value WHERE value IS NOT NULL");
        for tenant in connection.fetch_all::<String>(&sql, &[]).await? {
            let params = [tenant.as_str().into(), Value::Time(TIME_MS_MAX), last_id.into()];
            connection
                .query(note, &[&params[..], &[total.into(), Value::Time(0)]].concat())
                .await?;
            if table == TABLES[0] {
                let params = [tenant.into(), (last_id + 1).into(), Value::Time(system_time_ms())];
                connection.query(reserve, &params).await?;
            }
        }
    }

    let is_short = total.unsigned_abs() <= IMMEDIATE_BATCHES_MAX * BATCH_ROWS;
    let mut batches_left = if is_short { IMMEDIATE_BATCHES_MAX } else { 0 };
    for tenant in pending(connection).await?.into_iter().map(|backfill| backfill.tenant) {
        while batches_left > 0 && run_batch(connection, tenant.as_ref()).await? {
            batches_left -= 1;
        }
    }
    Ok(())
}

/// Returns the last contact's ID, and the number of IDs since the first.
pub(crate) async fn contact_range(connection: &mut Connection) -> Result<(i64, i64), Error> {
    let mut ends = [0, 0];
    for (end, function) in ends.iter_mut().zip(["MIN", "MAX"]) {
        let sql = format!("SELECT COALESCE({function}(contact_id), 0) FROM stored_contacts");
        *end = row::only(connection.fetch_all(&sql, &[]).await?)?;
    }
    let [first, last] = ends;
    Ok((last, if last == 0 { 0 } else { last - first + 1 }))
}

/// Returns the unfinished backfills. The table must exist.
pub(crate) async fn pending(connection: &mut Connection) -> Result<Vec<Backfill>, Error> {
    connection.fetch_by_key("SELECT @columns FROM pending_backfills", &[]).await
}

/// Completes a tenant's next period, in a transaction that holds its lock. Returns true if more remain.
pub(crate) async fn run_batch(
    connection: &mut Connection,
    tenant: TenantName<&str>,
) -> Result<bool, Error> {
    let started = Instant::now();
    let sql = "SELECT @columns FROM pending_backfills WHERE tenant = $1";
    let Some(backfill) = connection.fetch_all::<Backfill>(sql, &[tenant.into()]).await?.pop()
    else {
        return Ok(false);
    };
    let dialect = connection.dialect();
    if dialect == Dialect::Postgres {
        connection.queue(Request::Script(ONLY_INDEX_LOOKUPS.to_owned()));
    }

    let from_ms = backfill.next_start(connection).await?;
    let times = [from_ms.unwrap_or(0), backfill.until_ms, backfill.last_state_ms].map(Value::Time);
    let params = [&[tenant.into()], &times[..]].concat();
    let sql = format!(
        "SELECT contact_id FROM stored_contacts
        WHERE tenant = $1 AND started_at >= $2 AND started_at < $3 AND contact_id + 0 <= {}",
        backfill.last_contact_id
    );
    let ids: Vec<i64> = connection.fetch_all(&sql, &params[..3]).await?;

    let pauses = if dialect == Dialect::Postgres { POSTGRES_PAUSES } else { SQLITE_PAUSES };
    for sql in [CONTACTS, RECORDINGS, pauses].into_iter().flat_map(portable_sql::statements) {
        let sql = portable_sql::translate(&sql, dialect).replace("@ids", &id_list(&ids));
        connection.queue(Request::Execute(sql, params.clone()));
    }
    connection.flush().await?;

    let spent_ms = started.elapsed().as_millis() as u64;
    backfill.advance(connection, from_ms, (ids.len() as u64, spent_ms)).await?;
    Ok(from_ms.is_some())
}

impl Backfill {
    /// Returns the start of the next period, or `None` if all remaining rows fit into it.
    async fn next_start(&self, connection: &mut Connection) -> Result<Option<u64>, Error> {
        let mut from_ms = None;
        for table in TABLES {
            let sql = format!(
                "SELECT started_at FROM {table} WHERE tenant = $1 AND started_at < $2
                ORDER BY started_at DESC LIMIT 1 OFFSET {BATCH_ROWS}"
            );
            let params = [self.tenant.as_ref().into(), Value::Time(self.until_ms)];
            let found: Vec<Time> = connection.fetch_all(&sql, &params).await?;
            from_ms = from_ms.max(found.first().map(|Time(ms)| *ms));
        }
        Ok(from_ms)
    }

    /// Records a batch. After the last one, another tenant's row takes over the counts.
    async fn advance(
        &self,
        connection: &mut Connection,
        from_ms: Option<u64>,
        (contacts, spent_ms): (u64, u64),
    ) -> Result<(), Error> {
        let counts = |contacts: u64, ms: u64| [contacts, ms].map(|it| it.cast_signed().into());
        let add = "UPDATE pending_backfills
            SET contacts_done = contacts_done + $1, spent_ms = spent_ms + $2";
        let tenant = Value::from(self.tenant.as_ref());
        let Some(from_ms) = from_ms else {
            connection.query("DELETE FROM pending_backfills WHERE tenant = $1", &[tenant]).await?;
            let sql = format!("{add} WHERE tenant = (SELECT MIN(tenant) FROM pending_backfills)");
            let all = counts(self.contacts_done + contacts, self.spent_ms + spent_ms);
            return connection.query(&sql, &all).await.map(drop);
        };

        let sql = format!("{add}, until_at = $3 WHERE tenant = $4");
        let params = [counts(contacts, spent_ms), [Value::Time(from_ms), tenant]].concat();
        connection.query(&sql, &params).await.map(drop)
    }
}
