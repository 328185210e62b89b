//! Implements `cordctl database copy`, which starts a copy and follows its progress.

use std::time::Duration;

use proto::v1::{
    CopyDatabaseRequest, DatabaseCopy, GetDatabaseCopyRequest, database_copy::State,
    history_database_client::HistoryDatabaseClient,
};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, output_rendering::OutputRenderer,
    terminal_text::sanitize,
};

const COMMAND: &str = "database copy";
const POLL_INTERVAL: Duration = Duration::from_millis(250);
/// The time between two lines of progress.
const REPORT_INTERVAL: Duration = Duration::from_secs(2);
/// The time that the worker needs to give up on a server that does not answer.
const CONNECT_TIME: Duration = Duration::from_secs(35);

#[derive(Serialize)]
struct CopyView {
    rows: u64,
}

pub(super) async fn run(
    url: &str,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(CONNECT_TIME);
    let request = CopyDatabaseRequest { url: url.to_owned() };
    let mut copy = cluster.send(COMMAND, request, HistoryDatabaseClient::start_copy).await?;
    eprintln!("copying the history database");

    let request = GetDatabaseCopyRequest { source_id: copy.source_id.clone() };
    let mut next_report = Instant::now();
    while matches!(copy.state(), State::Copying | State::Verifying) {
        if copy.rows_total > 0 && Instant::now() >= next_report {
            eprintln!("{}", progress(&copy));
            next_report = Instant::now() + REPORT_INTERVAL;
        }
        sleep(POLL_INTERVAL).await;
        copy = cluster.send(COMMAND, request.clone(), HistoryDatabaseClient::get_copy).await?;
    }

    if copy.state() != State::Done {
        let error = sanitize(&copy.error);
        return Err(CliError::Local(format!(
            "{COMMAND}: {error}. The cluster still uses the SQLite file"
        )));
    }
    let view = CopyView { rows: copy.rows_verified };
    output.show(&view, |page| {
        page.line(format_args!("Copied and verified {} rows. The cluster now refuses the SQLite file.", view.rows));
        page.line("Restart the worker with the PostgreSQL URL as --database. Until then, the nodes buffer their records.");
    })
}

fn progress(copy: &DatabaseCopy) -> String {
    let (verb, rows) = match copy.state() {
        State::Verifying => ("verified", copy.rows_verified),
        _ => ("copied", copy.rows_copied),
    };
    let count = format!("{verb} {rows} of {} rows", copy.rows_total);
    if copy.table.is_empty() { count } else { format!("{count} ({})", sanitize(&copy.table)) }
}
