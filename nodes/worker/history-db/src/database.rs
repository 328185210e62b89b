//! The handle through which a worker uses the history database.

mod backlog_cache;
pub(crate) mod batches;
mod copy_progress;
pub(crate) mod journal;
mod migration_work;
mod rehearsal_guard;
mod schema_cache;
pub(crate) mod transaction;

use std::{
    fmt,
    sync::{
        Arc, OnceLock,
        atomic::{AtomicI64, AtomicU32, Ordering},
    },
    time::{Duration, Instant},
};

use api_types::TenantName;
use fair_share::Limits;
use futures::future::BoxFuture;

pub(crate) use self::copy_progress::is_running;
use self::{
    backlog_cache::BacklogCache, batches::Batches, copy_progress::CopyProgress,
    rehearsal_guard::RehearsalGuard, schema_cache::SchemaCache,
};
use crate::{
    DatabaseUrl, Dialect, Error, JournalService, Row, Transaction, Value,
    connection::{Access, Connection, Connector, Request, within},
    connection_pool::{ConnectionPool, PooledConnection},
    migrations::{self, BASE_SCHEMA, JOURNAL_SCHEMA, MIGRATIONS},
    row::{self, Decode, ResultSet},
};

/// The longest that one statement may run.
const STATEMENT_TIMEOUT: Duration = Duration::from_secs(30);
const READ_CONNECTIONS: Limits = Limits::new(4, 4);
/// A report can keep a core of the database server busy for seconds.
const REPORT_CONNECTIONS: Limits = Limits::new(3, 4);
const POSTGRES_WRITE_CONNECTIONS: Limits = Limits::new(4, 4);
const ONE_CONNECTION: Limits = Limits::new(1, 0);

/// Repairs a tenant's rows after a rewind. That involves every feature, so the module `recovery`
/// supplies it together with the journal.
pub(crate) type Recover = fn(Database, TenantName) -> BoxFuture<'static, Result<(), Error>>;

/// A history database with its connection pools. Clones share the pools.
#[derive(Clone)]
pub struct Database {
    dialect: Dialect,
    readers: Arc<ConnectionPool>,
    report_readers: Arc<ConnectionPool>,
    writers: Arc<ConnectionPool>,
    /// A connection of its own keeps slow reports from delaying health checks and cursor reads.
    status_reader: Arc<ConnectionPool>,
    /// The schema version that the cluster version calls for.
    schema_wanted: Arc<AtomicI64>,
    schema_cache: SchemaCache,
    pub(crate) rehearsal_guard: RehearsalGuard,
    pub(crate) cluster_version: Arc<AtomicU32>,
    pub(crate) journal: Option<(Arc<dyn JournalService>, Recover)>,
    /// The database's ID, once the journal has accepted it.
    pub(crate) journaled_id: Arc<OnceLock<String>>,
    pub(crate) copy: CopyProgress,
    batches: Batches,
    /// Locked while a task does the work that a migration has left.
    migration_work: Arc<tokio::sync::Mutex<()>>,
    pub(crate) recording_backlog: BacklogCache,
    pub(crate) quarantine_counts: BacklogCache<Vec<api_types::v1::QuarantinedAudio>>,
    pub(crate) transcript_backlog: BacklogCache,
}

impl Database {
    /// Prepares to use a database. Connecting and creating the schema happen on first use and are retried, so
    /// the server need not be up. A SQLite file is created if necessary, and stays locked against
    /// other workers until the last clone is dropped.
    pub fn open(url: &DatabaseUrl) -> Result<Self, Error> {
        let connector = Connector::new(url)?;
        let (dialect, write_connections) = match connector {
            // SQLite allows one writer, and waiting in the pool is fairer than its busy handler.
            Connector::Sqlite(_) => (Dialect::Sqlite, ONE_CONNECTION),
            Connector::Postgres(_) => (Dialect::Postgres, POSTGRES_WRITE_CONNECTIONS),
        };
        let pool = |access, resource, limits| {
            ConnectionPool::new(connector.clone(), access, resource, limits, STATEMENT_TIMEOUT)
        };
        Ok(Self {
            dialect,
            readers: pool(Access::Read, "read_connections", READ_CONNECTIONS),
            report_readers: pool(Access::Read, "report_connections", REPORT_CONNECTIONS),
            writers: pool(Access::Write, "write_connections", write_connections),
            status_reader: pool(Access::Read, "status_connections", ONE_CONNECTION),
            schema_wanted: Arc::new(AtomicI64::new(BASE_SCHEMA)),
            schema_cache: SchemaCache::default(),
            rehearsal_guard: RehearsalGuard::default(),
            cluster_version: Arc::default(),
            journal: None,
            journaled_id: Arc::default(),
            copy: CopyProgress::default(),
            batches: Batches::default(),
            migration_work: Arc::default(),
            recording_backlog: BacklogCache::default(),
            quarantine_counts: BacklogCache::default(),
            transcript_backlog: BacklogCache::default(),
        })
    }

    /// Returns a handle that reads through the connections for reports, so that slow statements delay
    /// no search.
    #[must_use]
    pub fn for_reports(&self) -> Self {
        Self { readers: Arc::clone(&self.report_readers), ..self.clone() }
    }

    /// Closes the connections that only a busy period needed, because they count towards the
    /// server's `max_connections`. Call it regularly.
    pub fn close_unused_connections(&self, now: Instant) {
        for pool in [&self.readers, &self.report_readers, &self.writers] {
            pool.shrink(now);
        }
    }

    /// Closes every connection that is not in use.
    pub fn close_idle_connections(&self) {
        for pool in [&self.readers, &self.report_readers, &self.writers, &self.status_reader] {
            pool.close_idle();
        }
    }

    /// Lets the next transaction migrate the schema to the version of this cluster version. That
    /// also happens to an older backup when it is restored.
    pub fn set_cluster_version(&self, cluster_version: u32) {
        self.cluster_version.fetch_max(cluster_version, Ordering::Relaxed);
        self.schema_wanted.fetch_max(migrations::schema_for(cluster_version), Ordering::Relaxed);
    }

    /// Says whether the cluster is a rehearsal, which must not write to a real cluster's database.
    pub fn set_rehearsal(&self, is_rehearsal: bool) {
        self.rehearsal_guard.set(is_rehearsal);
    }

    /// Returns true if the schema has the tables of cluster version 15. It migrates the schema first
    /// if the cluster version allows that.
    #[async_macros::boxed]
    pub async fn has_journal_tables(&self) -> Result<bool, Error> {
        Ok(self.schema_version().await? >= JOURNAL_SCHEMA)
    }

    /// Returns the schema version, after migrating the schema if the cluster version allows that.
    #[async_macros::boxed]
    pub(crate) async fn schema_version(&self) -> Result<i64, Error> {
        if let Some(version) = self.schema_cache.recent_version(Instant::now()) {
            return Ok(version);
        }

        let version = self.check_version(&mut *self.status_reader.get().await?).await?;
        if version >= self.schema_wanted.load(Ordering::Relaxed) {
            return Ok(version);
        }
        self.migrate().await
    }

    async fn check_version(&self, connection: &mut Connection) -> Result<i64, Error> {
        let checked = migrations::check_version(connection).await;
        self.schema_cache.record(checked.as_ref().ok().copied(), Instant::now());
        checked
    }

    pub(crate) fn journal(&self) -> Option<Arc<dyn JournalService>> {
        self.journal.as_ref().map(|(service, _)| service.clone())
    }

    /// Returns the database engine.
    #[must_use]
    pub fn dialect(&self) -> Dialect {
        self.dialect
    }

    /// Returns the random ID that the database was given when it was created. Each call reads the
    /// database and checks its schema version, so it also serves as a health check.
    #[async_macros::boxed]
    pub async fn id(&self) -> Result<String, Error> {
        let mut connection = self.status_reader.get().await?;
        self.rehearsal_guard.announce(&mut connection).await?;
        self.rehearsal_guard.check(&mut connection).await?;
        self.check_version(&mut connection).await?;

        // A new connection checks this, but a provider also sets it on a running server whose disk is full.
        let read_only = "SELECT 1 WHERE current_setting('transaction_read_only')::bool";
        if self.dialect == Dialect::Postgres
            && !connection.fetch_by_key::<i64>(read_only, &[]).await?.is_empty()
        {
            return Err(Error::read_only());
        }

        let id = connection.fetch_by_key("SELECT id FROM database_identity", &[]).await?.pop();
        id.ok_or_else(|| Error::Misconfigured("its table database_identity is empty".into()))
    }

    /// Commits a write that changes no value. Unlike [`Self::id`], it fails without the permission to
    /// write. It never migrates the schema.
    #[async_macros::boxed]
    pub async fn check_write(&self) -> Result<(), Error> {
        let mut tx = Transaction::begin(self.writer().await?).await?;
        let sql = "UPDATE cordboard_migrations SET version = version WHERE version = 1";
        tx.execute(sql, &[]).await?;
        tx.commit().await
    }

    /// Fails if a connection pooler lets connections share a session, which breaks prepared
    /// statements and session settings only now and then.
    #[async_macros::boxed]
    pub async fn check_sessions(&self) -> Result<(), Error> {
        const SESSION: &str = "SELECT pg_backend_pid()::bigint";
        if self.dialect != Dialect::Postgres {
            return Ok(());
        }

        // Such a pooler gives the second connection the session that the first has just used, or
        // else the first one another session next time.
        let mut second = self.readers.get().await?;
        let mut first = self.status_reader.get().await?;
        let own: Vec<i64> = first.fetch_all(SESSION, &[]).await?;
        let other: Vec<i64> = second.fetch_all(SESSION, &[]).await?;
        let mut is_shared = own == other;
        for _ in 0..2 {
            is_shared |= first.fetch_all::<i64>(SESSION, &[]).await? != own;
        }
        if is_shared { Err(Error::transaction_pooling()) } else { Ok(()) }
    }

    /// Runs a SELECT statement on a read connection, and returns its rows without decoding them.
    #[async_macros::boxed]
    pub async fn query(&self, sql: &str, params: &[Value]) -> Result<Vec<Row>, Error> {
        Ok(self.result_set(sql, params).await?.rows)
    }

    /// Runs a SELECT statement whose caller chooses the row type at run time.
    pub(crate) async fn result_set(&self, sql: &str, params: &[Value]) -> Result<ResultSet, Error> {
        self.readers.get().await?.run(Request::Query(sql.to_owned(), params.to_vec())).await
    }

    /// Runs a statement, and decodes its rows as [`crate::row`] describes.
    pub async fn fetch_all<T: Decode>(&self, sql: &str, params: &[Value]) -> Result<Vec<T>, Error> {
        self.readers.get().await?.fetch_all(sql, params).await
    }

    /// Runs a statement like [`Transaction::fetch_by_key`], on a read connection.
    pub(crate) async fn fetch_by_key<T: Decode>(
        &self,
        sql: &str,
        params: &[Value],
    ) -> Result<Vec<T>, Error> {
        self.readers.get().await?.fetch_by_key(sql, params).await
    }

    /// Runs a statement like [`Transaction::fetch_each`], on a read connection.
    pub(crate) async fn fetch_each<T: Decode>(
        &self,
        sql: &str,
        params: Vec<Vec<Value>>,
    ) -> Result<Vec<T>, Error> {
        self.readers.get().await?.fetch_each(sql, params).await
    }

    /// Runs a statement that returns at most one row.
    pub async fn fetch_optional<T: Decode>(
        &self,
        sql: &str,
        params: &[Value],
    ) -> Result<Option<T>, Error> {
        Ok(self.fetch_all(sql, params).await?.pop())
    }

    /// Runs a statement that returns exactly one row.
    pub async fn fetch_one<T: Decode>(&self, sql: &str, params: &[Value]) -> Result<T, Error> {
        row::only(self.fetch_all(sql, params).await?)
    }

    /// Runs a quick SELECT statement that must not wait for slow reports. Most are polls, so their
    /// plans are cached.
    pub(crate) async fn fetch_status<T: Decode>(
        &self,
        sql: &str,
        params: &[Value],
    ) -> Result<Vec<T>, Error> {
        self.status_reader.get().await?.fetch_by_key(sql, params).await
    }

    /// Starts a transaction on a write connection. SQLite has only one, so a task must not start a
    /// second transaction before its first has ended.
    #[async_macros::boxed]
    pub async fn begin(&self) -> Result<Transaction, Error> {
        let tx = Transaction::begin(self.writer().await?).await?;
        self.schema_cache.record(Some(tx.schema_version()), Instant::now());
        if tx.schema_version() >= self.schema_wanted.load(Ordering::Relaxed) {
            return Ok(tx);
        }
        Box::pin(async {
            tx.rollback().await?;
            self.migrate().await?;
            Transaction::begin(self.writer().await?).await
        })
        .await
    }

    /// Returns a write connection, for the statements that cannot run in a transaction.
    pub(crate) async fn writer(&self) -> Result<PooledConnection, Error> {
        self.copy.check_not_running()?;
        let mut connection = self.writers.get().await?;
        self.rehearsal_guard.check(&mut connection).await?;
        Ok(connection)
    }

    /// Returns a write connection although a copy is running, for that copy itself.
    pub(crate) async fn writer_for_copy(&self) -> Result<PooledConnection, Error> {
        self.writers.get().await
    }

    /// Migrates to the wanted schema version, and returns it. The migration is a task of its own, so
    /// that a long one outlasts the caller's deadline.
    async fn migrate(&self) -> Result<i64, Error> {
        let wanted = self.schema_wanted.load(Ordering::Relaxed);
        let mut connection = self.writer().await?;
        let migrating = tokio::spawn(async move {
            connection.in_transaction = true;
            Box::pin(migrations::migrate(&mut connection, MIGRATIONS, wanted)).await?;
            connection.in_transaction = false;
            drop(connection);
            Ok(wanted)
        });
        within(STATEMENT_TIMEOUT, async { migrating.await.map_err(|_| Error::stopping())? }).await
    }

    /// Returns the stored cursor of a shard, which is empty if it has none.
    pub(crate) async fn cursor(&self, cluster: &str, shard: u32) -> Result<String, Error> {
        let sql = "SELECT cursor FROM export_cursors WHERE cluster = $1 AND shard = $2";
        let key = [cluster.into(), i64::from(shard).into()];
        Ok(self.fetch_status(sql, &key).await?.pop().unwrap_or_default())
    }
}

impl fmt::Debug for Database {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Database").field("dialect", &self.dialect).finish_non_exhaustive()
    }
}
