//! One connection to either engine, with a deadline on every request.

mod postgres;
mod sqlite;
mod statement_spans;

use std::{sync::Arc, time::Duration};

use futures::future::BoxFuture;

use self::{
    postgres::{CancelOnDrop, PostgresConnection},
    sqlite::{SqliteConnection, SqliteFile},
};
use crate::{
    DatabaseUrl, Error, Row, Value,
    database_url::{Location, PostgresUrl},
    row::{self, Decode, ResultSet},
};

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
pub(crate) enum Request<'a> {
    /// Several statements without parameters.
    Script(&'a str),
    /// One statement whose rows are wanted.
    Query(&'a str, &'a [Value]),
    /// One statement whose number of changed rows is wanted.
    Execute(&'a str, &'a [Value]),
    /// A SELECT statement that runs once for each list of parameters.
    QueryEach(&'a str, Vec<Vec<Value>>),
    /// `INSERT INTO target`, with the rows as its source, followed by `suffix`.
    Insert { target: &'a str, rows: Vec<Vec<Value>>, suffix: &'a str },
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
    /// True while a request runs, and for good once one has failed or was cancelled. A late cancel
    /// request therefore cannot hit the statement of another user.
    failed: bool,
    access: Access,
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
        Ok(Connection { engine, timeout, planning: Planning::EachTime, failed: false, access })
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
        !self.failed && !matches!(&self.engine, Engine::Postgres(engine) if engine.is_closed())
    }

    /// Runs a request. The future is boxed to keep the futures of all callers small.
    pub(crate) fn run<'a>(
        &'a mut self,
        request: Request<'a>,
    ) -> BoxFuture<'a, Result<ResultSet, Error>> {
        Box::pin(async move {
            // After an error, SQLite may have rolled back and PostgreSQL ignores a COMMIT.
            if self.failed {
                return Err(Error::Statement(
                    "an earlier statement of the transaction failed".into(),
                ));
            }
            self.failed = true;
            let span = statement_spans::start(self.dialect(), &request);
            let response = match &self.engine {
                Engine::Sqlite(engine) => within(self.timeout, engine.run(request)).await,
                Engine::Postgres(engine) => {
                    // An abandoned write gets no cancel request. Closing its connection ends it.
                    let cancel = (self.access == Access::Read).then(|| engine.cancel_on_drop());
                    let planning = self.planning;
                    let running = async move {
                        let result = engine.run(request, planning).await;
                        cancel.into_iter().for_each(CancelOnDrop::disarm);
                        result
                    };
                    within(self.timeout, running).await
                }
            };
            let response = response.inspect_err(|error| statement_spans::fail(&span, error))?;
            self.failed = false;
            Ok(response)
        })
    }

    pub(crate) async fn script(&mut self, sql: &str) -> Result<(), Error> {
        self.run(Request::Script(sql)).await.map(drop)
    }

    pub(crate) async fn query(&mut self, sql: &str, params: &[Value]) -> Result<Vec<Row>, Error> {
        Ok(self.run(Request::Query(sql, params)).await?.rows)
    }

    pub(crate) async fn fetch_all<T: Decode>(
        &mut self,
        sql: &str,
        params: &[Value],
    ) -> Result<Vec<T>, Error> {
        self.run(Request::Query(&row::expand(sql, T::COLUMNS), params)).await?.decode()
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
        self.run(Request::QueryEach(&row::expand(sql, T::COLUMNS), params)).await?.decode()
    }

    /// Starts a transaction that may write.
    pub(crate) async fn begin(&mut self) -> Result<(), Error> {
        self.script(match self.dialect() {
            Dialect::Sqlite => "BEGIN IMMEDIATE",
            // Each statement must see what was committed before the transaction got its locks.
            Dialect::Postgres => "BEGIN ISOLATION LEVEL READ COMMITTED",
        })
        .await
    }
}

/// Fails with [`Error::Timeout`] unless `work` finishes in time.
pub(crate) async fn within<T>(
    timeout: Duration,
    work: impl Future<Output = Result<T, Error>>,
) -> Result<T, Error> {
    tokio::time::timeout(timeout, work).await.unwrap_or_else(|_| Err(Error::Timeout(timeout)))
}
