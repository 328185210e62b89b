//! Implements `cordctl upgrade`, which shows each node's release and raises the cluster version
//! once all nodes are upgraded.

use std::time::Duration;

use clap::Subcommand;
use proto::v1::{
    ClusterView, GetDatabaseMigrationRequest, RaiseClusterVersionRequest,
    cluster_client::ClusterClient, history_database_client::HistoryDatabaseClient,
};
use serde::Serialize;
use tokio::time::timeout;

use super::{node_command, secret_command};
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    output_rendering::{OutputRenderer, format_duration, number_cell, state_cell, text_cell},
};

/// How long the commands wait for the database, which an upgrade does not need.
const MIGRATION_TIMEOUT: Duration = Duration::from_secs(3);

/// Check the progress of a rolling upgrade and finalise it.
#[derive(Debug, Subcommand)]
pub(crate) enum UpgradeCommand {
    /// Show each node's software release, and whether a rolling upgrade is ready for `cordctl
    /// upgrade finish`.
    ///
    /// The output includes the current cluster version, which is the feature level that all nodes
    /// use.
    ///
    /// JSON output is an object with these fields:
    ///
    /// - `rules`: The current cluster version (the feature level that all nodes use).
    ///
    /// - `rules_possible`: The highest cluster version that all nodes support.
    ///
    /// - `can_finish`: True if `cordctl upgrade finish` can raise the cluster version now.
    ///
    /// - `nodes`: Each node's `id`, its software `release`, and whether the node is `up`.
    ///
    /// - `nodes[].rules_max`: The highest cluster version that the node supports.
    ///
    /// - `migration`: Absent unless the history database's migration is running or would be the next
    ///   step. It has `is_running`, `indexes_left`, `contacts_total`, `contacts_done` and the estimate
    ///   `seconds_left`.
    Status,
    /// Finish a rolling upgrade by raising the cluster version, which enables the new release's
    /// features. Raising the cluster version cannot be undone.
    ///
    /// Run `cordctl upgrade finish` after every node has been upgraded. After `cordctl upgrade
    /// finish`, you can no longer roll back to the previous release. The command first prints how long
    /// the history database's migration will take in the background.
    Finish {
        /// Cluster version (the feature level that all nodes use) to enable. Without
        /// --cluster-version, cordctl enables the highest version that all nodes support.
        #[arg(long = "cluster-version", alias = "rules", value_name = "VERSION")]
        #[arg(default_value_t = 0, hide_default_value = true)]
        rules: u32,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl upgrade status
cordctl upgrade finish
";

#[derive(Serialize)]
pub(super) struct UpgradeStatusView {
    pub(super) rules: u32,
    rules_possible: u32,
    /// True if every node is up and supports a higher cluster version than the current one.
    can_finish: bool,
    pub(super) nodes: Vec<NodeReleaseView>,
    #[serde(skip_serializing_if = "Option::is_none")]
    migration: Option<MigrationView>,
}

#[derive(Serialize)]
struct MigrationView {
    is_running: bool,
    indexes_left: u32,
    contacts_total: u64,
    contacts_done: u64,
    seconds_left: u64,
}

#[derive(Serialize)]
pub(super) struct NodeReleaseView {
    pub(super) id: String,
    pub(super) up: bool,
    pub(super) release: String,
    rules_max: u32,
}

pub(crate) async fn run(
    command: &UpgradeCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let view = match command {
        UpgradeCommand::Status => {
            let view = node_command::fetch_cluster_view("upgrade status", cluster).await?;
            let migration = fetch_migration(cluster, view.rules_possible).await;
            UpgradeStatusView { migration, ..view.into() }
        }
        UpgradeCommand::Finish { rules } => finish(cluster, *rules).await?.into(),
    };
    output.show(&view, |page| {
        page.table(
            ["NODE", "STATE", "RELEASE", "MAX CLUSTER VERSION"],
            view.nodes.iter().map(|node| {
                let state = state_cell(if node.up { "up" } else { "down" });
                [text_cell(&node.id), state, text_cell(&node.release), number_cell(node.rules_max)]
            }),
        );
        page.line(if view.can_finish {
            format!(
                "The cluster version is {}; run `cordctl upgrade finish` to raise it to {}.",
                view.rules, view.rules_possible
            )
        } else if view.rules_possible > view.rules {
            format!(
                "The cluster version is {}; it can be raised to {} once every node is up.",
                view.rules, view.rules_possible
            )
        } else {
            format!("The cluster version is {}, the highest that all nodes support.", view.rules)
        });
        if let Some(migration) = &view.migration {
            page.line(migration.describe());
        }
    })
}

async fn finish(cluster: &mut ClusterConnection, version: u32) -> Result<ClusterView, CliError> {
    let wanted = match version {
        0 => node_command::fetch_cluster_view("upgrade finish", cluster).await?.rules_possible,
        version => version,
    };
    if let Some(migration) = fetch_migration(cluster, wanted).await {
        eprintln!("{}", migration.describe());
    }

    let request = RaiseClusterVersionRequest { version, dry_run: false, by: current_user() };
    let view = cluster.send("upgrade finish", request, ClusterClient::raise_rules).await?;
    secret_command::warn_of_inherited(cluster).await;
    Ok(view)
}

/// Returns `None` if there is nothing to migrate, or if no worker of this release has a database.
async fn fetch_migration(cluster: &mut ClusterConnection, version: u32) -> Option<MigrationView> {
    let request = GetDatabaseMigrationRequest { cluster_version: version };
    let asking = cluster.send("upgrade", request, HistoryDatabaseClient::get_migration);
    let found = match timeout(MIGRATION_TIMEOUT, asking).await {
        Ok(Ok(found)) => found,
        Err(_) | Ok(Err(CliError::Unreachable { .. })) => {
            eprintln!(
                "warning: no worker answered, so a migration of the database may be unfinished"
            );
            return None;
        }
        Ok(Err(_)) => return None,
    };
    (found.is_running || found.next_schema_version > found.schema_version).then_some(
        MigrationView {
            is_running: found.is_running,
            indexes_left: found.indexes_left,
            contacts_total: found.contacts_total,
            contacts_done: found.contacts_done,
            seconds_left: found.seconds_left,
        },
    )
}

impl MigrationView {
    fn describe(&self) -> String {
        let Self { indexes_left, contacts_total, contacts_done, .. } = self;
        let time = format_duration(self.seconds_left.max(1) * 1_000);
        if !self.is_running {
            return format!(
                "Migrating the history database takes about {time}, in the background."
            );
        }
        let contacts = (*contacts_total > 0)
            .then(|| format!("{contacts_done} of about {contacts_total} contacts done, "));
        let indexes = if *indexes_left == 1 { "index" } else { "indexes" };
        format!(
            "The history database is being migrated: {}{indexes_left} {indexes} and about {time} left.",
            contacts.unwrap_or_default()
        )
    }
}

impl From<ClusterView> for UpgradeStatusView {
    fn from(cluster_view: ClusterView) -> Self {
        let nodes: Vec<NodeReleaseView> = cluster_view
            .nodes
            .iter()
            .filter(|node| node.state != "removed")
            .filter_map(|node| {
                let row = node.row.as_ref()?;
                let (id, release) = (row.id.clone(), row.release.clone());
                Some(NodeReleaseView { id, up: node.up, release, rules_max: row.rules_max })
            })
            .collect();
        let can_finish =
            cluster_view.rules_possible > cluster_view.rules && nodes.iter().all(|node| node.up);
        Self {
            rules: cluster_view.rules,
            rules_possible: cluster_view.rules_possible,
            can_finish,
            nodes,
            migration: None,
        }
    }
}
