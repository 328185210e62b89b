//! Implements `cordctl database`, which manages the cluster's link to its history database.

use clap::Subcommand;
use proto::v1::{DetachDatabaseRequest, cluster_client::ClusterClient};
use serde::Serialize;
use tonic::transport::Channel;

use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, output_rendering::OutputRenderer,
};

/// Manage the SQL database that holds the contact history.
#[derive(Debug, Subcommand)]
pub(crate) enum DatabaseCommand {
    /// Stop using the current history database, in order to replace it or to continue without one.
    ///
    /// A cluster uses only the database that its first worker brought. Stop the workers or change
    /// their --database before you detach it. The cluster then attaches the next database that a
    /// worker brings, and writes all the records to it that the nodes still hold. The detached
    /// database is not changed.
    ///
    /// JSON output is an object whose field `detached` is false if the cluster had no database.
    Detach,
}

pub(crate) const EXAMPLES: &str = "\
cordctl database detach                                 # after changing the workers' --database
";

#[derive(Serialize)]
struct DetachView {
    detached: bool,
}

pub(super) async fn run(
    command: &DatabaseCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let DatabaseCommand::Detach = command;
    let rpc = async |channel: &mut Channel, request| {
        ClusterClient::new(channel.clone()).detach_database(request).await
    };
    let reply = cluster.send_to_service("database detach", DetachDatabaseRequest {}, rpc).await?;
    let view = DetachView { detached: !reply.id.is_empty() };
    output.show(&view, |page| {
        page.line(match view.detached {
            true => "Detached the history database. The next --database of a worker replaces it.",
            false => "The cluster has no history database.",
        });
    })
}
