//! Cordboard's admin CLI. It talks to the cluster only through gRPC and does not depend on node
//! internals. What-if simulations run locally, using the `config` and `simulator` crates.
//!
//! - `cli_args` defines the global options and lists the commands, and `command_dispatch` runs them.
//! - `commands` has one module per command, with its arguments, help text, examples and code.
//! - `cluster_connection` finds a node that responds, and `connection_contexts` manages saved
//!   connection settings.
//! - `output_rendering` does all rendering, and `list_rendering` renders rows that define
//!   `table_columns`. `selectors` filters them.
//! - `json_output` converts API messages to JSON, from the lists of fields in the commands' modules.
//! - `call_statistics` and `record_views` format statistics, CDRs and events.
//! - `cli_error` defines all exit codes.
//! - `backup_store` stores backups remotely.

mod backup_store;
pub mod call_statistics;
pub mod cli_args;
pub mod cli_error;
pub mod cluster_connection;
mod command_dispatch;
mod commands;
mod config_field_docs;
pub mod connection_contexts;
pub mod connection_options;
pub mod grpc_clients;
pub mod json_output;
pub mod list_rendering;
pub mod local_time_parsing;
mod object_name_args;
pub mod object_name_lookup;
pub mod object_names;
pub mod output_rendering;
mod record_views;
pub mod selectors;
pub mod table_columns;
pub mod terminal_text;
pub mod time_formats;
pub mod time_zone;

use std::{
    io::{self, Write as _},
    process::ExitCode,
};

use cli_error::CliError;

/// Runs the command given on the command line and returns its exit code.
pub fn run() -> ExitCode {
    let (args, names) = cli_args::read();
    // The command runs on this thread, and blocks it while it waits for a confirmation or converts a
    // large file. The worker thread meanwhile answers the nodes' keep-alive pings, without which they
    // close the connection.
    let result = tokio::runtime::Builder::new_multi_thread()
        .worker_threads(1)
        .enable_all()
        .build()
        .map_err(|error| CliError::Local(format!("cannot start the async runtime: {error}")))
        .and_then(|runtime| runtime.block_on(Box::pin(command_dispatch::dispatch(args, &names))));
    let result = result.and_then(|text| write_stdout(&text));
    let Err(failure) = result else { return ExitCode::SUCCESS };
    let _ = write_stdout(failure.output());
    eprintln!("{failure}");
    ExitCode::from(failure.exit_code())
}

/// Writes to stdout. Returns false if the reader has closed the pipe, as in `cordctl call list |
/// head`, which is not an error.
fn write_stdout(text: &str) -> Result<bool, CliError> {
    let mut stdout = io::stdout().lock();
    match stdout.write_all(text.as_bytes()).and_then(|()| stdout.flush()) {
        Ok(()) => Ok(true),
        Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(false),
        Err(error) => Err(CliError::Local(format!("cannot write to stdout: {error}"))),
    }
}
