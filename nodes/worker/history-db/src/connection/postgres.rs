//! The PostgreSQL engine: connecting, running requests and classifying errors.
//!
//! A statement takes one round trip. It is planned for its actual values, unless its caller allows
//! [`Planning::Cached`].

mod cancellation;
mod statement_cache;
mod tls;
mod wire_values;

use std::{
    error::Error as _,
    io,
    path::Path,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::try_join3;
use socket2::{SockRef, TcpKeepalive};
use tokio::{
    net::{TcpStream, UnixStream},
    task::AbortHandle,
};
use tokio_postgres::{
    Client, Statement,
    config::SslMode as Encryption,
    error::SqlState,
    types::{ToSql, Type},
};
use tokio_util::either::Either;

use crate::{
    Error, Value,
    connection::{Planning, Request},
    database_url::{PostgresUrl, SslMode, server_name},
    row::{self, Decode, ResultSet},
};
pub(crate) use cancellation::CancelOnDrop;
use cancellation::CancelTarget;
use statement_cache::StatementCache;
pub(crate) use tls::check_certificate_files;
use wire_values::ColumnArrays;

/// Views that respect their reader's row-level security need PostgreSQL 15.
const SERVER_VERSION_MIN: i64 = 150_000;
/// Keepalive probes detect a dead server while a connection is idle or waits for a migration.
const KEEPALIVE_INTERVAL: Duration = Duration::from_secs(10);

/// Leaves the planner only the indexes that have a statement's order.
const FORCE_INDEX_ORDER: &str =
    "SET enable_seqscan = off; SET enable_sort = off; SET enable_incremental_sort = off";
const RESET_PLANNER: &str =
    "RESET enable_seqscan; RESET enable_sort; RESET enable_incremental_sort";

/// A statement's parameters with their types.
type Params<'a> = [(&'a (dyn ToSql + Sync), Type)];

/// A TCP or Unix socket.
type Socket = Either<TcpStream, UnixStream>;

sql_row! {
    struct ServerSettings {
        version: i64 = "current_setting('server_version_num')::int",
        encoding: String = "current_setting('server_encoding')",
        is_read_only: bool = "current_setting('transaction_read_only')::bool",
    }
}

pub(crate) struct PostgresConnection {
    client: Client,
    /// The task that owns the socket.
    driver: AbortHandle,
    cancel_target: Arc<CancelTarget>,
    statements: StatementCache,
}

impl PostgresConnection {
    /// Connects to the first of the URL's servers that accepts writes.
    pub(crate) async fn open(url: &PostgresUrl, timeout: Duration) -> Result<Self, Error> {
        let mut failures = Vec::new();
        for (host, port) in &url.servers {
            let connecting = async {
                let connection = Self::log_in(url, host, *port).await?;
                connection.prepare_session(timeout).await?;
                Ok::<_, Error>(connection)
            };
            let cause = match tokio::time::timeout(url.connect_timeout, connecting).await {
                Ok(Err(Error::Unavailable(cause))) => cause,
                Ok(result) => return result,
                Err(_) => format!("no answer within {} s", url.connect_timeout.as_secs()),
            };
            failures.push(format!("{}: {cause}", server_name(host, *port)));
        }
        Err(Error::Unavailable(failures.join("; ")))
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.client.is_closed()
    }

    /// Returns a guard that asks the server to cancel the running statement, unless it is disarmed.
    pub(crate) fn cancel_on_drop(&self) -> CancelOnDrop {
        CancelOnDrop::new(&self.cancel_target)
    }

    pub(crate) async fn run(
        &self,
        request: Request<'_>,
        planning: Planning,
    ) -> Result<ResultSet, Error> {
        let failed = |error| to_error(&error);
        match request {
            Request::Script(sql) => {
                self.client.batch_execute(sql).await.map_err(failed)?;
                Ok(ResultSet::default())
            }
            Request::Query(sql, params) => {
                self.query(sql, &wire_values::typed(params), planning).await
            }
            Request::Execute(sql, params) => {
                let params = wire_values::typed(params);
                let changed = match self.prepared(sql, &params, planning).await? {
                    Some(statement) => self.client.execute(&statement, &values(&params)).await,
                    None => self.client.execute_typed(sql, &params).await,
                };
                Ok(ResultSet { changed: changed.map_err(failed)?, ..ResultSet::default() })
            }
            Request::QueryEach(sql, lists) => {
                let arrays = ColumnArrays::new(lists);
                // OFFSET 0 keeps the planner from replacing the index lookups with a table scan.
                let sql = format!(
                    "SELECT found.* FROM ({}) batch, LATERAL (SELECT * FROM ({}) one OFFSET 0) found",
                    arrays.select(),
                    sql.replace('$', "batch.c"),
                );

                // The three requests are sent in this order, without waiting for an answer.
                let params = arrays.typed();
                let script = async |sql| self.client.batch_execute(sql).await.map_err(failed);
                let lookups = self.query(&sql, &params, Planning::EachTime);
                let all = try_join3(script(FORCE_INDEX_ORDER), lookups, script(RESET_PLANNER));
                Ok(all.await?.1)
            }
            Request::Insert { target, rows, suffix } => {
                let arrays = ColumnArrays::new(rows);
                let sql = format!("INSERT INTO {target} {} {suffix}", arrays.select());
                self.query(&sql, &arrays.typed(), planning).await
            }
        }
    }

    async fn prepared(
        &self,
        sql: &str,
        params: &Params<'_>,
        planning: Planning,
    ) -> Result<Option<Statement>, Error> {
        if planning == Planning::EachTime {
            return Ok(None);
        }
        let types = params.iter().map(|(_, kind)| kind.clone()).collect();
        let statement = self.statements.get(&self.client, sql, types, Instant::now()).await;
        statement.map_err(|error| to_error(&error))
    }

    async fn query(
        &self,
        sql: &str,
        params: &Params<'_>,
        planning: Planning,
    ) -> Result<ResultSet, Error> {
        let found = match self.prepared(sql, params, planning).await? {
            Some(statement) => self.client.query(&statement, &values(params)).await,
            None => self.client.query_typed(sql, params).await,
        };
        let found = found.map_err(|error| to_error(&error))?;

        let columns = found.first().map_or(&[][..], tokio_postgres::Row::columns);
        let names = columns.iter().map(|column| column.name().to_owned()).collect();

        let mut rows = Vec::with_capacity(found.len());
        for row in found {
            let values: Result<Vec<Value>, _> = (0..row.len()).map(|at| row.try_get(at)).collect();
            rows.push(values.map_err(|error| Error::Statement(with_cause(&error)))?);
        }
        Ok(ResultSet { names, rows, changed: 0 })
    }

    /// Logs in with or without TLS, in the order that libpq uses for the URL's `sslmode`.
    async fn log_in(url: &PostgresUrl, host: &str, port: u16) -> Result<Self, Error> {
        let (first, fallback) = match url.ssl_mode {
            _ if host.starts_with('/') => (Encryption::Disable, None),
            SslMode::Disable => (Encryption::Disable, None),
            SslMode::Allow => (Encryption::Disable, Some(Encryption::Require)),
            SslMode::Prefer => (Encryption::Require, Some(Encryption::Disable)),
            SslMode::Require | SslMode::VerifyCa | SslMode::VerifyFull => {
                (Encryption::Require, None)
            }
        };
        let error = match Self::start_session(url, host, port, first).await? {
            Ok(connection) => return Ok(connection),
            Err(error) => error,
        };
        let Some(fallback) = fallback else { return Err(to_login_error(&error)) };
        // If the server itself rejected the first attempt, that is the more useful reason.
        let second = Self::start_session(url, host, port, fallback).await?;
        second.map_err(|last| to_login_error(if error.code().is_some() { &error } else { &last }))
    }

    /// The outer error means that no login was attempted, and the inner one that it failed.
    async fn start_session(
        url: &PostgresUrl,
        host: &str,
        port: u16,
        encryption: Encryption,
    ) -> Result<Result<Self, tokio_postgres::Error>, Error> {
        let mut login = url.login.clone();
        login.ssl_mode(encryption);
        if login.get_password().is_none()
            && let Ok(password) = std::env::var("PGPASSWORD")
        {
            login.password(password);
        }
        let tls = tls::TlsHandshake::new(url, host)?;
        let socket = open_socket(host, port).await;
        let socket = socket.map_err(|error| Error::Unavailable(error.to_string()))?;

        // A name can stand for several servers, and a cancel request must reach this one.
        let address = match &socket {
            Either::Left(tcp) => tcp.peer_addr().ok().map(|peer| peer.ip().to_string()),
            Either::Right(_) => None,
        };
        let address = address.unwrap_or_else(|| host.to_owned());

        let connected = Box::pin(login.connect_raw(socket, tls.clone())).await;
        Ok(connected.map(|(client, connection)| Self {
            cancel_target: Arc::new(CancelTarget {
                token: client.cancel_token(),
                address,
                port,
                tls,
            }),
            client,
            statements: StatementCache::default(),
            driver: tokio::spawn(connection).abort_handle(),
        }))
    }

    async fn prepare_session(&self, timeout: Duration) -> Result<(), Error> {
        let sql = row::expand("SELECT @columns", <ServerSettings as Decode>::COLUMNS);
        for server in self.query(&sql, &[], Planning::EachTime).await?.decode::<ServerSettings>()? {
            if server.version < SERVER_VERSION_MIN {
                return Err(Error::Misconfigured("it needs PostgreSQL 15 or later".into()));
            }
            // Any other encoding would reject some callers' names, and with them whole batches.
            if server.encoding != "UTF8" {
                let encoding = server.encoding;
                let reason = format!("its encoding is {encoding}; create it with ENCODING 'UTF8'");
                return Err(Error::Misconfigured(reason));
            }
            if server.is_read_only {
                return Err(Error::Unavailable("the server is a standby or read-only".into()));
            }
        }
        // The server releases the locks of a worker that hangs or has gone. JIT compilation takes
        // longer than our statements do.
        let ms = timeout.as_millis();
        let settings = format!(
            "SET statement_timeout = {ms}; SET idle_in_transaction_session_timeout = {ms};
             SET client_connection_check_interval = 1000; SET jit = off; SET TIME ZONE 'UTC'"
        );
        self.client.batch_execute(&settings).await.map_err(|error| to_error(&error))
    }
}

impl Drop for PostgresConnection {
    /// Closes the socket even if the server never answers.
    fn drop(&mut self) {
        self.driver.abort();
    }
}

fn values<'a>(params: &Params<'a>) -> Vec<&'a (dyn ToSql + Sync)> {
    params.iter().map(|(value, _)| *value).collect()
}

async fn open_socket(host: &str, port: u16) -> io::Result<Socket> {
    if host.starts_with('/') {
        let path = Path::new(host).join(format!(".s.PGSQL.{port}"));
        return Ok(Either::Right(UnixStream::connect(path).await?));
    }
    let socket = TcpStream::connect((host, port)).await?;
    socket.set_nodelay(true)?;
    let keepalive =
        TcpKeepalive::new().with_time(KEEPALIVE_INTERVAL).with_interval(KEEPALIVE_INTERVAL);
    SockRef::from(&socket).set_tcp_keepalive(&keepalive)?;
    Ok(Either::Left(socket))
}

fn to_login_error(error: &tokio_postgres::Error) -> Error {
    let io_error = error.source().and_then(|cause| cause.downcast_ref::<io::Error>());
    // rustls reports a rejected certificate as invalid data.
    let is_network_error = io_error.is_some_and(|io| io.kind() != io::ErrorKind::InvalidData);
    if error.code().is_some() || error.is_closed() || is_network_error {
        return to_error(error);
    }
    Error::Misconfigured(format!("{}; check the database URL", with_cause(error)))
}

/// Classifies an error by its SQLSTATE. The server's detail line is left out, as it quotes rows.
fn to_error(error: &tokio_postgres::Error) -> Error {
    let Some(report) = error.as_db_error() else { return Error::Unavailable(with_cause(error)) };
    let (state, message) = (report.code(), report.message());
    match state.code().get(..2).unwrap_or_default() {
        _ if *state == SqlState::DISK_FULL => Error::DiskFull,
        _ if *state == SqlState::INSUFFICIENT_PRIVILEGE => {
            Error::Misconfigured(format!("{message}; the worker's role must own the database"))
        }
        // The login was rejected, or the database or schema does not exist.
        "28" | "3D" | "3F" => Error::Misconfigured(format!("{message}; check the database URL")),
        // Connection failures, a read-only server, deadlocks, a lack of resources, lock timeouts,
        // shutdowns and I/O errors all pass.
        "08" | "25" | "40" | "53" | "55" | "57" | "58" => Error::Unavailable(message.to_owned()),
        // The message of a data exception can quote a value.
        "22" => Error::Statement(format!("a value is invalid (SQLSTATE {})", state.code())),
        _ => Error::Statement(format!("{message} (SQLSTATE {})", state.code())),
    }
}

fn with_cause(error: &tokio_postgres::Error) -> String {
    error.source().map_or_else(|| error.to_string(), |cause| format!("{error}: {cause}"))
}
