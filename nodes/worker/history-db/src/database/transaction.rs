//! Write transactions, with statements that handle many rows at once.

use std::fmt;

use api_types::TenantName;

use crate::{
    Dialect, Error, Row, Value,
    connection::{Connection, Planning, Request},
    connection_pool::PooledConnection,
    database::journal::{self, TransactionJournal},
    error::Failure,
    migrations,
    row::{self, Decode, NamedValues, ResultSet},
};

/// The most rows that one transaction selects for deletion in each table.
pub(crate) const ROWS_PER_STEP: u64 = 2_000;

/// A write transaction. Dropping it rolls it back by closing its connection, which costs more than
/// [`Self::commit`] or [`Self::rollback`]. After a statement has failed, all others fail too.
///
/// A statement without a result travels with the next one that has one, or with the commit. That one
/// then reports its error.
pub struct Transaction {
    connection: PooledConnection,
    schema_version: i64,
    /// Set if the transaction has compared its tenants' positions with the journal.
    pub(crate) journal: Option<Box<TransactionJournal>>,
}

impl Transaction {
    pub(crate) async fn begin(mut connection: PooledConnection) -> Result<Self, Error> {
        connection.in_transaction = true;
        connection.begin();
        // A worker of a later release may have migrated the database since we connected.
        let schema_version = migrations::check_version(&mut connection).await?;
        Ok(Self { connection, schema_version, journal: None })
    }

    pub(crate) const fn schema_version(&self) -> i64 {
        self.schema_version
    }

    pub(crate) fn connection(&mut self) -> &mut Connection {
        &mut self.connection
    }

    /// Returns true if the schema has the tables of cluster version 15.
    #[must_use]
    pub const fn has_journal_tables(&self) -> bool {
        self.schema_version >= migrations::JOURNAL_SCHEMA
    }

    /// Returns true if every worker knows the events of conversations, and the purposes of messages.
    pub(crate) const fn has_conversation_turns(&self) -> bool {
        self.schema_version >= migrations::CONVERSATION_TURN_SCHEMA
    }

    /// Lets PostgreSQL reuse the plans of the following statements, which must find their rows by key.
    pub(crate) fn with_cached_plans(mut self) -> Self {
        self.connection.planning = Planning::Cached;
        self
    }

    /// Runs a statement whose plan PostgreSQL may reuse, because it finds its rows by key.
    pub(crate) async fn fetch_by_key<T: Decode>(
        &mut self,
        sql: &str,
        params: &[Value],
    ) -> Result<Vec<T>, Error> {
        self.connection.fetch_by_key(sql, params).await
    }

    /// Returns the database engine.
    #[must_use]
    pub fn dialect(&self) -> Dialect {
        self.connection.dialect()
    }

    /// Runs a statement and returns its rows without decoding them.
    #[async_macros::boxed]
    pub async fn query(&mut self, sql: &str, params: &[Value]) -> Result<Vec<Row>, Error> {
        self.connection.query(sql, params).await
    }

    /// Runs a statement, and decodes its rows as [`crate::row`] describes.
    pub async fn fetch_all<T: Decode>(
        &mut self,
        sql: &str,
        params: &[Value],
    ) -> Result<Vec<T>, Error> {
        self.connection.fetch_all(sql, params).await
    }

    /// Runs a statement that returns at most one row.
    pub async fn fetch_optional<T: Decode>(
        &mut self,
        sql: &str,
        params: &[Value],
    ) -> Result<Option<T>, Error> {
        Ok(self.fetch_all(sql, params).await?.pop())
    }

    /// Runs a statement that returns exactly one row.
    pub async fn fetch_one<T: Decode>(&mut self, sql: &str, params: &[Value]) -> Result<T, Error> {
        row::only(self.fetch_all(sql, params).await?)
    }

    /// Runs a statement and returns the number of rows that it changed.
    #[async_macros::boxed]
    pub async fn execute(&mut self, sql: &str, params: &[Value]) -> Result<u64, Error> {
        Ok(self.connection.run(Request::Execute(sql.to_owned(), params.to_vec())).await?.changed)
    }

    /// Runs a statement whose result is not needed, without a round trip of its own.
    pub(crate) async fn defer(&mut self, sql: &str, params: &[Value]) -> Result<(), Error> {
        self.connection.defer(Request::Execute(sql.to_owned(), params.to_vec())).await
    }

    /// Waits until the deferred statements have run.
    pub(crate) async fn flush(&mut self) -> Result<(), Error> {
        self.connection.flush().await.map(drop)
    }

    /// Runs any statement once for each list of parameters, in one round trip, and returns the rows
    /// of each run.
    pub(crate) async fn fetch_pipelined<T: Decode>(
        &mut self,
        sql: &str,
        params: impl IntoIterator<Item = Vec<Value>>,
    ) -> Result<Vec<Vec<T>>, Error> {
        let requests = params.into_iter().map(|it| Request::query::<T>(sql, it)).collect();
        self.connection.run_all(requests).await?.into_iter().map(ResultSet::decode).collect()
    }

    /// Runs a SELECT statement once for each list of parameters, in one round trip, and returns all
    /// rows. The statement must use `$` only for parameters.
    ///
    /// PostgreSQL plans it without table scans and sorts, so its ORDER BY clause selects the index,
    /// whatever the statistics say (ADR 0112). Where several indexes start with the tenant, write
    /// `tenant = $1 AND key BETWEEN $2 AND $2 ORDER BY key`. After `key = $2`, the order would mean
    /// nothing, and each lookup could read all of the tenant's rows from another index.
    pub async fn fetch_each<T: Decode>(
        &mut self,
        sql: &str,
        params: Vec<Vec<Value>>,
    ) -> Result<Vec<T>, Error> {
        self.connection.fetch_each(sql, params).await
    }

    /// Inserts rows that have the same columns, in order, as a deferred statement. `suffix` is empty
    /// or an ON CONFLICT clause. With DO UPDATE, PostgreSQL requires the rows to have different keys.
    #[async_macros::boxed]
    pub async fn insert(
        &mut self,
        table: &str,
        rows: Vec<NamedValues>,
        suffix: &str,
    ) -> Result<(), Error> {
        if rows.is_empty() {
            return Ok(());
        }
        self.connection.defer(insertion(table, rows, suffix)).await
    }

    /// Inserts rows like [`Self::insert`], and decodes the result of the RETURNING clause in `suffix`.
    pub async fn insert_returning<T: Decode>(
        &mut self,
        table: &str,
        rows: Vec<NamedValues>,
        suffix: &str,
    ) -> Result<Vec<T>, Error> {
        if rows.is_empty() {
            return Ok(Vec::new());
        }
        self.connection
            .run(insertion(table, rows, &row::expand(suffix, T::COLUMNS)))
            .await?
            .decode()
    }

    /// Inserts rows. If one with the same `key` exists, it gets all values but the `constant` ones.
    pub(crate) async fn upsert(
        &mut self,
        table: &str,
        key: &[&str],
        constant: &[&str],
        rows: Vec<NamedValues>,
    ) -> Result<(), Error> {
        let columns = rows.iter().take(1).flatten().map(|(column, _)| column);
        let changing = columns.filter(|column| !key.contains(column) && !constant.contains(column));
        let assignments: Vec<_> = changing.map(|it| format!("{it} = excluded.{it}")).collect();
        let suffix =
            format!("ON CONFLICT ({}) DO UPDATE SET {}", key.join(", "), assignments.join(", "));
        self.insert(table, rows, &suffix).await
    }

    /// Writes the other values of `row` to the row that has the same value in the column `key`.
    pub(crate) async fn update(
        &mut self,
        table: &str,
        key: &str,
        row: NamedValues,
    ) -> Result<(), Error> {
        let mut assignments = Vec::new();
        let mut condition = String::new();
        for (number, (column, _)) in (1..).zip(&row) {
            let equation = format!("{column} = ${number}");
            if *column == key { condition = equation } else { assignments.push(equation) }
        }

        let sql = format!("UPDATE {table} SET {} WHERE {condition}", assignments.join(", "));
        let params: Vec<Value> = row.into_iter().map(|(_, value)| value).collect();
        self.defer(&sql, &params).await
    }

    /// Inserts rows into PostgreSQL through the expressions in `outputs`, in which `c1`, `c2` and so
    /// on stand for a row's values.
    pub(crate) async fn insert_converted(
        &mut self,
        target: &str,
        outputs: &str,
        rows: Vec<Vec<Value>>,
    ) -> Result<(), Error> {
        debug_assert_eq!(self.dialect(), Dialect::Postgres);
        let target = format!("{target} SELECT {outputs} FROM (");
        self.connection.defer(Request::Insert { target, rows, suffix: ") batch".to_owned() }).await
    }

    /// Deletes at most `limit` of the rows that match `condition`, and returns their number. The
    /// condition may end with an ORDER BY clause.
    #[async_macros::boxed]
    pub async fn delete_some(
        &mut self,
        table: &str,
        condition: &str,
        params: &[Value],
        limit: u64,
    ) -> Result<u64, Error> {
        let source = format!("FROM {table} WHERE {condition} LIMIT {limit}");
        let selected = match self.dialect() {
            Dialect::Sqlite => format!("rowid IN (SELECT rowid {source})"),
            Dialect::Postgres => format!("ctid = ANY (ARRAY(SELECT ctid {source}))"),
        };
        self.execute(&format!("DELETE FROM {table} WHERE {selected}"), params).await
    }

    /// Waits until no other transaction has locked any of the tenants, and locks them until this
    /// one ends. Call it once, before changing their rows, so that transactions cannot deadlock.
    #[async_macros::boxed]
    pub async fn lock_tenants(&mut self, tenants: &[TenantName<&str>]) -> Result<(), Error> {
        self.defer_locks(tenants).await?;
        self.flush().await
    }

    /// Locks tenants like [`Self::lock_tenants`], as a deferred statement.
    pub(crate) async fn defer_locks(&mut self, tenants: &[TenantName<&str>]) -> Result<(), Error> {
        if self.dialect() == Dialect::Sqlite {
            return Ok(()); // The transaction has locked the whole database.
        }
        let mut tenants = tenants.to_vec();
        // Workers of every release must lock in the same order, which is that of the stored names.
        tenants.sort_unstable_by_key(|tenant| tenant.display_name());
        tenants.dedup();
        let rows = tenants.into_iter().map(|tenant| vec![("tenant", tenant.into())]).collect();
        // PostgreSQL locks a conflicting row even if the condition prevents its update.
        let lock = "ON CONFLICT (tenant) DO UPDATE SET tenant = excluded.tenant WHERE false";
        self.insert("tenant_locks", rows, lock).await
    }

    /// Commits the transaction. After an error, it is unknown whether the transaction committed.
    #[async_macros::boxed]
    pub async fn commit(mut self) -> Result<(), Error> {
        match self.journal.take() {
            Some(entries) => Box::pin(journal::commit(self, entries)).await,
            None => self.end("COMMIT").await,
        }
    }

    /// Commits the transaction if its request has succeeded, and returns the request's result.
    pub(crate) async fn finish<T, Cause>(
        self,
        result: Result<T, Failure<Cause>>,
    ) -> Result<T, Failure<Cause>> {
        match &result {
            Ok(_) => self.commit().await?,
            Err(Failure::Refused(..)) => self.rollback().await?,
            Err(Failure::Database(_)) => {}
        }
        result
    }

    /// Rolls the transaction back and keeps the connection for reuse.
    #[async_macros::boxed]
    pub async fn rollback(mut self) -> Result<(), Error> {
        self.connection.discard_queued();
        self.end("ROLLBACK").await
    }

    pub(crate) async fn end(mut self, sql: &str) -> Result<(), Error> {
        self.connection.script(sql).await?;
        self.connection.in_transaction = false;
        Ok(())
    }
}

/// Returns the request that inserts at least one row.
fn insertion(table: &str, rows: Vec<NamedValues>, suffix: &str) -> Request {
    let columns: Vec<&str> = rows[0].iter().map(|(column, _)| *column).collect();
    debug_assert!(rows.iter().all(|row| row.iter().map(|(column, _)| column).eq(&columns)));

    let target = format!("{table} ({})", columns.join(", "));
    let values = |row: NamedValues| row.into_iter().map(|(_, value)| value).collect();
    let rows = rows.into_iter().map(values).collect();
    Request::Insert { target, rows, suffix: suffix.to_owned() }
}

impl fmt::Debug for Transaction {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Transaction").finish_non_exhaustive()
    }
}
