//! Implements `cordctl database`, which manages the cluster's history database.

mod copy;
pub(super) mod rewind_views;

use clap::Subcommand;
use proto::v1::{
    DetachDatabaseRequest, GetDatabaseContentsRequest, ResumeDatabaseRequest,
    cluster_client::ClusterClient, history_database_client::HistoryDatabaseClient,
};
use serde::Serialize;

use super::confirmation_prompt::{confirm, is_interactive};
use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, json_output::json_object,
    output_rendering::OutputRenderer, terminal_text::sanitize,
};

/// Manage the SQL database that holds the contact history.
#[derive(Debug, Subcommand)]
pub(crate) enum DatabaseCommand {
    /// Resume the campaigns, SMS and retention that were suspended after a restore or a failover.
    ///
    /// The cluster suspends them when it cannot prove who was contacted or who opted out. `cordctl
    /// status` gives the reasons. Deal with them first, for example by importing a do-not-call list
    /// again or stopping a campaign. This command also acknowledges the rewinds and the losses that
    /// `cordctl status` reports. It applies to all tenants, unless you select one with --tenant.
    ///
    /// JSON output is an object whose field `resumed` lists each suspension that has ended, with its
    /// `tenant`, `since_ms` and `reasons`.
    Resume,
    /// Move the history database from SQLite to PostgreSQL.
    ///
    /// The worker copies all tables into the empty PostgreSQL database, reads them back and compares
    /// their checksums. The cluster then switches to the copy, and refuses the SQLite file for good.
    /// Restart the worker with the new --database afterwards.
    ///
    /// Inbound calls and their recording continue. Campaigns, SMS, webhooks and changes to the
    /// database wait until the worker has restarted. The copy continues if cordctl is interrupted;
    /// repeat the command to follow it again.
    ///
    /// JSON output is an object with the number of `rows` that were copied and verified.
    Copy {
        /// The PostgreSQL URL, as the worker must use it.
        #[arg(long, value_name = "URL", env = "CORDCTL_DATABASE_TO", hide_env_values = true)]
        to: String,
    },
    /// Stop using the current history database, in order to replace it or to continue without one.
    ///
    /// A cluster uses only the database that its first worker brought. Stop the workers or change
    /// their --database before you detach it. The cluster then attaches the next database that a
    /// worker brings, and writes all the records to it that the nodes still hold. The detached
    /// database is not changed, and its other data stays behind. To keep everything, use `cordctl
    /// database copy`.
    ///
    /// JSON output is an object whose field `detached` is false if the cluster had no database or
    /// with --dry-run. Its field `left_behind` lists the kinds of data in the database.
    Detach {
        /// Show what would be left behind, and change nothing.
        #[arg(long)]
        dry_run: bool,
        /// Do not ask for confirmation on a terminal.
        #[arg(long, short, alias = "force")]
        yes: bool,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl database resume                                 # after dealing with what `cordctl status` reports
cordctl database copy --to postgres://cordboard:PASSWORD@db.example.com/cordboard
cordctl database detach                                 # after changing the workers' --database
";

/// What a database that cannot be reached may hold.
const UNKNOWN_CONTENTS: &str = "any do-not-call list, recording index, legal holds, campaign contacts, evaluations and text messages";

#[derive(Serialize)]
struct DetachView {
    detached: bool,
    left_behind: Vec<String>,
}

pub(crate) async fn run(
    command: &DatabaseCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        DatabaseCommand::Resume => resume(cluster, output).await,
        DatabaseCommand::Copy { to } => copy::run(to, cluster, output).await,
        DatabaseCommand::Detach { dry_run, yes } => detach(*dry_run, *yes, cluster, output).await,
    }
}

async fn resume(
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let reply = cluster
        .send("database resume", ResumeDatabaseRequest {}, HistoryDatabaseClient::resume)
        .await?;

    output.show(&json_object! { reply => resumed }, |page| {
        for suspension in &reply.resumed {
            page.line(format_args!(
                "Resumed the campaigns, SMS and retention of tenant {}.",
                suspension.tenant
            ));
        }
        if reply.resumed.is_empty() {
            page.line("Nothing was suspended. Any recovery reports are now acknowledged.");
            page.line("A restored database is checked only when a worker has reached it.");
        }
    })
}

async fn detach(
    dry_run: bool,
    yes: bool,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    // An earlier release does not have this request.
    let contents = cluster
        .send("database detach", GetDatabaseContentsRequest {}, HistoryDatabaseClient::get_contents)
        .await;
    let contents = contents.ok().filter(|contents| contents.is_known);
    let left_behind =
        contents.map_or_else(|| vec![UNKNOWN_CONTENTS.to_owned()], |contents| contents.kinds);
    if !left_behind.is_empty() {
        eprintln!(
            "warning: detaching leaves this behind in the old database: {}. To move it to PostgreSQL, use `cordctl \
             database copy` instead",
            sanitize(&left_behind.join(", "))
        );
        if !dry_run && !yes && is_interactive() && !confirm("Detach the history database?") {
            return Err(CliError::Local("database detach: cancelled".into()));
        }
    }

    let mut view = DetachView { detached: false, left_behind };
    if !dry_run {
        let reply = cluster
            .send("database detach", DetachDatabaseRequest {}, ClusterClient::detach_database)
            .await?;
        view.detached = !reply.id.is_empty();
    }
    output.show(&view, |page| {
        page.line(match view.detached {
            true => "Detached the history database. The cluster attaches the next one that a worker connects to.",
            false if dry_run => "Nothing was changed.",
            false => "The cluster has no history database.",
        });
    })
}
