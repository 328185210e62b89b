//! One connection to either engine, with a deadline on every round trip.
//!
//! Requests wait in a pipeline until somebody needs a result, and are then sent together.

mod postgres;
mod sqlite;
mod statement_spans;

use std::{sync::Arc, time::Duration};

use futures::future::BoxFuture;
use spans::Span;

use self::{
    postgres::{CancelOnDrop, PostgresConnection},
    sqlite::{SqliteConnection, SqliteFile},
};
use crate::{
    DatabaseUrl, Error, Row, Value,
    database_url::{Location, PostgresUrl},
    row::{self, Decode, ResultSet},
};

/// The rows after which deferred statements are sent. It bounds the memory and the time of a round trip.
const DEFERRED_ROWS_MAX: usize = 5_000;

/// The database engine, for the few statements that cannot be portable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dialect {
    /// SQLite.
    Sqlite,
    /// PostgreSQL.
    Postgres,
}

/// What a connection is used for. It selects the session's settings.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Access {
    Read,
    Write,
}

/// When PostgreSQL plans a statement.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Planning {
    /// For each run and its values.
    EachTime,
    /// Once for a few seconds. This suits only statements whose best plan is the same for all values,
    /// such as a lookup by key.
    Cached,
}

/// Opens connections to one database.
#[derive(Clone)]
pub(crate) enum Connector {
    Sqlite(Arc<SqliteFile>),
    Postgres(Arc<PostgresUrl>),
}

/// The work that an engine is asked to do.
pub(crate) enum Request {
    /// Several statements without parameters.
    Script(String),
    /// One statement whose rows are wanted.
    Query(String, Vec<Value>),
    /// One statement whose number of changed rows is wanted.
    Execute(String, Vec<Value>),
    /// A SELECT statement that runs once for each list of parameters.
    QueryEach(String, Vec<Vec<Value>>),
    /// `INSERT INTO target`, with the rows as its source, followed by `suffix`.
    Insert { target: String, rows: Vec<Vec<Value>>, suffix: String },
}

/// A request that has not been sent yet.
struct Queued {
    request: Request,
    planning: Planning,
    parent: Span,
}

enum Engine {
    Sqlite(SqliteConnection),
    Postgres(PostgresConnection),
}

pub(crate) struct Connection {
    engine: Engine,
    pub(crate) timeout: Duration,
    /// The pool resets this for each user.
    pub(crate) planning: Planning,
    /// True if the session has the lock that marks the database as a real cluster's.
    pub(crate) holds_live_lock: bool,
    /// True while a request runs, and for good once one has failed or was cancelled. A late cancel
    /// request therefore cannot hit the statement of another user.
    failed: bool,
    access: Access,
    pipeline: Vec<Queued>,
    pipeline_rows: usize,
}

impl Request {
    /// Returns a query whose select list is that of `T`.
    pub(crate) fn query<T: Decode>(sql: &str, params: Vec<Value>) -> Self {
        Self::Query(row::expand(sql, T::COLUMNS).into_owned(), params)
    }

    const fn rows(&self) -> usize {
        match self {
            Self::Script(_) | Self::Query(..) | Self::Execute(..) => 1,
            Self::QueryEach(_, rows) | Self::Insert { rows, .. } => rows.len(),
        }
    }
}

impl Connector {
    /// Checks what can be checked without a server, and locks a SQLite file.
    pub(crate) fn new(url: &DatabaseUrl) -> Result<Self, Error> {
        match &url.0 {
            Location::Sqlite(path) => Ok(Self::Sqlite(Arc::new(SqliteFile::lock(path)?))),
            Location::Postgres(url) => {
                postgres::check_files(url)?;
                Ok(Self::Postgres(Arc::new(PostgresUrl::clone(url))))
            }
        }
    }

    pub(crate) async fn connect(
        &self,
        access: Access,
        timeout: Duration,
    ) -> Result<Connection, Error> {
        let engine = match self {
            Self::Sqlite(file) => {
                let opening = SqliteConnection::open(file.clone(), access, timeout);
                Engine::Sqlite(within(timeout, opening).await?)
            }
            Self::Postgres(url) => Engine::Postgres(PostgresConnection::open(url, timeout).await?),
        };
        Ok(Connection {
            engine,
            timeout,
            planning: Planning::EachTime,
            holds_live_lock: false,
            failed: false,
            access,
            pipeline: Vec::new(),
            pipeline_rows: 0,
        })
    }
}

impl Connection {
    pub(crate) fn dialect(&self) -> Dialect {
        match self.engine {
            Engine::Sqlite(_) => Dialect::Sqlite,
            Engine::Postgres(_) => Dialect::Postgres,
        }
    }

    /// Returns false if the connection is closed or in an unknown state.
    pub(crate) fn is_usable(&self) -> bool {
        !self.failed
            && self.pipeline.is_empty()
            && !matches!(&self.engine, Engine::Postgres(engine) if engine.is_closed())
    }

    /// Adds a request to the next round trip.
    pub(crate) fn queue(&mut self, request: Request) {
        self.pipeline_rows += request.rows();
        self.pipeline.push(Queued { request, planning: self.planning, parent: Span::current() });
    }

    /// Queues a request whose result nobody needs. A later request may report its error.
    pub(crate) async fn defer(&mut self, request: Request) -> Result<(), Error> {
        self.queue(request);
        if self.pipeline_rows >= DEFERRED_ROWS_MAX {
            self.flush().await?;
        }
        Ok(())
    }

    /// Drops the requests that have not been sent.
    pub(crate) fn discard_queued(&mut self) {
        (self.pipeline, self.pipeline_rows) = (Vec::new(), 0);
    }

    /// Runs the queued requests in order and in one round trip, and returns their results or the
    /// first error. The future is boxed to keep the futures of all callers small.
    pub(crate) fn flush(&mut self) -> BoxFuture<'_, Result<Vec<ResultSet>, Error>> {
        Box::pin(async move {
            // After an error, SQLite may have rolled back and PostgreSQL ignores a COMMIT.
            if self.failed {
                return Err(Error::Statement(
                    "an earlier statement of the transaction failed".into(),
                ));
            }
            if self.pipeline.is_empty() {
                return Ok(Vec::new());
            }

            (self.failed, self.pipeline_rows) = (true, 0);
            let mut requests = Vec::new();
            let mut spans = Vec::new();
            for Queued { request, planning, parent } in std::mem::take(&mut self.pipeline) {
                spans.push(parent.in_scope(|| statement_spans::start(self.dialect(), &request)));
                requests.push((request, planning));
            }

            let results = within(self.timeout, self.send(requests)).await.inspect_err(|error| {
                spans.iter().for_each(|span| statement_spans::fail(span, error));
            })?;
            self.failed = false;
            Ok(results)
        })
    }

    async fn send(&self, requests: Vec<(Request, Planning)>) -> Result<Vec<ResultSet>, Error> {
        match &self.engine {
            Engine::Sqlite(engine) => {
                engine.run(requests.into_iter().map(|(request, _)| request).collect()).await
            }
            Engine::Postgres(engine) => {
                // An abandoned write gets no cancel request. Closing its connection ends it.
                let cancel = (self.access == Access::Read).then(|| engine.cancel_on_drop());
                let results = engine.run(requests).await;
                cancel.into_iter().for_each(CancelOnDrop::disarm);
                results
            }
        }
    }

    /// Runs requests after the queued ones, in one round trip, and returns the result of each.
    pub(crate) async fn run_all(
        &mut self,
        requests: Vec<Request>,
    ) -> Result<Vec<ResultSet>, Error> {
        if requests.is_empty() {
            return Ok(Vec::new());
        }
        let earlier = self.pipeline.len();
        requests.into_iter().for_each(|request| self.queue(request));
        Ok(self.flush().await?.split_off(earlier))
    }

    pub(crate) async fn run(&mut self, request: Request) -> Result<ResultSet, Error> {
        self.queue(request);
        Ok(self.flush().await?.pop().unwrap_or_default())
    }

    pub(crate) async fn script(&mut self, sql: &str) -> Result<(), Error> {
        self.run(Request::Script(sql.to_owned())).await.map(drop)
    }

    pub(crate) async fn query(&mut self, sql: &str, params: &[Value]) -> Result<Vec<Row>, Error> {
        Ok(self.run(Request::Query(sql.to_owned(), params.to_vec())).await?.rows)
    }

    pub(crate) async fn fetch_all<T: Decode>(
        &mut self,
        sql: &str,
        params: &[Value],
    ) -> Result<Vec<T>, Error> {
        self.run(Request::query::<T>(sql, params.to_vec())).await?.decode()
    }

    /// Runs one statement with [`Planning::Cached`].
    pub(crate) async fn fetch_by_key<T: Decode>(
        &mut self,
        sql: &str,
        params: &[Value],
    ) -> Result<Vec<T>, Error> {
        let planning = std::mem::replace(&mut self.planning, Planning::Cached);
        let rows = self.fetch_all(sql, params).await;
        self.planning = planning;
        rows
    }

    pub(crate) async fn fetch_each<T: Decode>(
        &mut self,
        sql: &str,
        params: Vec<Vec<Value>>,
    ) -> Result<Vec<T>, Error> {
        if params.is_empty() {
            return Ok(Vec::new());
        }
        self.run(Request::QueryEach(row::expand(sql, T::COLUMNS).into_owned(), params))
            .await?
            .decode()
    }

    pub(crate) async fn has_table(&mut self, name: &str) -> Result<bool, Error> {
        let sql = match self.dialect() {
            Dialect::Sqlite => "SELECT name FROM sqlite_schema WHERE name = $1",
            Dialect::Postgres => "SELECT $1 WHERE to_regclass($1) IS NOT NULL",
        };
        Ok(!self.fetch_by_key::<String>(sql, &[name.into()]).await?.is_empty())
    }

    /// Queues the start of a transaction that may write.
    pub(crate) fn begin(&mut self) {
        let sql = match self.dialect() {
            Dialect::Sqlite => "BEGIN IMMEDIATE",
            // Each statement must see what was committed before the transaction got its locks.
            Dialect::Postgres => "BEGIN ISOLATION LEVEL READ COMMITTED",
        };
        self.queue(Request::Script(sql.to_owned()));
    }
}

/// Fails with [`Error::Timeout`] unless `work` finishes in time.
pub(crate) async fn within<T>(
    timeout: Duration,
    work: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    tokio::time::timeout(timeout, work).await.unwrap_or_else(|_| Err(Error::Timeout(timeout)))
}
