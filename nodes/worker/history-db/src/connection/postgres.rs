//! The PostgreSQL engine: connecting, running requests and classifying errors.
//!
//! Any number of statements take one round trip. Each is planned for its actual values, unless its
//! caller allows [`Planning::Cached`].

mod cancellation;
mod commands;
mod login;
mod socket;
mod statement_cache;
mod tls;
mod wire_values;

use std::{
    error::Error as _,
    sync::Arc,
    time::{Duration, Instant},
};

use futures::future::join_all;
use tokio::task::AbortHandle;
use tokio_postgres::{
    Client, Statement,
    error::SqlState,
    types::{ToSql, Type},
};

use crate::{
    Error, Value,
    connection::{Planning, Request},
    database_url::PostgresUrl,
    row::{self, Decode, ResultSet},
};
pub(crate) use cancellation::CancelOnDrop;
use cancellation::CancelTarget;
use commands::{Command, Output};
use login::Login;
pub(crate) use login::check_files;
use socket::Address;
use statement_cache::StatementCache;

/// Views that respect their reader's row-level security need PostgreSQL 15.
const SERVER_VERSION_MIN: i64 = 150_000;
/// A resolver waits five seconds for each dead name server, and can have three servers.
const LOOKUP_TIMEOUT_MIN: Duration = Duration::from_secs(12);

/// A statement's parameters with their types.
type Params<'a> = [(&'a (dyn ToSql + Sync), Type)];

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
    /// Connects to the first address of the URL's servers that accepts writes.
    pub(crate) async fn open(url: &PostgresUrl, timeout: Duration) -> Result<Self, Error> {
        let no_answer = |limit: Duration| format!("no answer within {} s", limit.as_secs());
        let lookup_timeout = url.connect_timeout.max(LOOKUP_TIMEOUT_MIN);
        let mut failures = Vec::new();
        for server in &url.servers {
            let resolving = Address::resolve(server, url.tcp);
            let addresses = match tokio::time::timeout(lookup_timeout, resolving).await {
                Ok(addresses) => addresses.map_err(|error| error.to_string()),
                Err(_) => Err(format!("looking up the name got {}", no_answer(lookup_timeout))),
            };
            let addresses = addresses.unwrap_or_else(|cause| {
                failures.push(format!("{server}: {cause}"));
                Vec::new()
            });

            for address in &addresses {
                let connecting = Box::pin(async {
                    let connection = Login { url, server, address }.run().await?;
                    connection.prepare_session(timeout).await?;
                    Ok::<_, Error>(connection)
                });
                let cause = match tokio::time::timeout(url.connect_timeout, connecting).await {
                    Ok(Err(Error::Unavailable(cause))) => cause,
                    Ok(result) => return result,
                    Err(_) => no_answer(url.connect_timeout),
                };
                failures.push(format!("{server}: {cause}"));
            }
        }

        // The addresses of one name often fail alike.
        failures.dedup();
        Err(Error::Unavailable(failures.join("; ")))
    }

    pub(crate) fn is_closed(&self) -> bool {
        self.client.is_closed()
    }

    /// Returns a guard that asks the server to cancel the running statement, unless it is disarmed.
    pub(crate) fn cancel_on_drop(&self) -> CancelOnDrop {
        CancelOnDrop::new(&self.cancel_target)
    }

    /// Sends all requests without waiting for an answer. Returns their results, or the first error.
    pub(crate) async fn run(
        &self,
        requests: Vec<(Request, Planning)>,
    ) -> Result<Vec<ResultSet>, Error> {
        let commands: Vec<Command> = requests.into_iter().flat_map(Command::of).collect();
        // Preparing waits for an answer, so it must not come between the statements.
        let mut prepared = Vec::with_capacity(commands.len());
        for command in &commands {
            prepared.push(self.prepared(command).await?);
        }

        // A future sends its statement when it is first polled, which happens in this order.
        let running = commands.iter().zip(prepared).map(|(it, prepared)| self.send(it, prepared));
        let mut results = Vec::new();
        for (command, result) in commands.iter().zip(join_all(running).await) {
            results.extend((command.output != Output::Setting).then_some(result?));
        }
        Ok(results)
    }

    async fn prepared(&self, command: &Command) -> Result<Option<Statement>, Error> {
        if command.planning == Planning::EachTime {
            return Ok(None);
        }
        let types = command.params().into_iter().map(|(_, kind)| kind).collect();
        let statement =
            self.statements.get(&self.client, &command.sql, types, Instant::now()).await;
        statement.map_err(|error| to_error(&error))
    }

    async fn send(
        &self,
        command: &Command,
        prepared: Option<Statement>,
    ) -> Result<ResultSet, Error> {
        let client = &self.client;
        let sql = command.sql.as_str();
        let params = command.params();
        let changed = match (command.output, prepared) {
            (Output::Nothing | Output::Setting, _) => client.batch_execute(sql).await.map(|()| 0),
            (Output::Count, Some(statement)) => client.execute(&statement, &values(&params)).await,
            (Output::Count, None) => client.execute_typed(sql, &params).await,
            (Output::Rows, Some(statement)) => {
                return result_set(client.query(&statement, &values(&params)).await);
            }
            (Output::Rows, None) => return result_set(client.query_typed(sql, &params).await),
        };
        Ok(ResultSet { changed: changed.map_err(|it| to_error(&it))?, ..ResultSet::default() })
    }

    async fn prepare_session(&self, timeout: Duration) -> Result<(), Error> {
        let sql = row::expand("SELECT @columns", <ServerSettings as Decode>::COLUMNS);
        for server in
            result_set(self.client.query_typed(&sql, &[]).await)?.decode::<ServerSettings>()?
        {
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
                return Err(Error::read_only());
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

fn result_set(
    found: Result<Vec<tokio_postgres::Row>, tokio_postgres::Error>,
) -> Result<ResultSet, Error> {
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

fn values<'a>(params: &Params<'a>) -> Vec<&'a (dyn ToSql + Sync)> {
    params.iter().map(|(value, _)| *value).collect()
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
        // A prepared statement is missing or exists already only in another client's session.
        _ if *state == SqlState::INVALID_SQL_STATEMENT_NAME
            || *state == SqlState::DUPLICATE_PSTATEMENT =>
        {
            Error::transaction_pooling()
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
