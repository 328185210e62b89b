//! Implements `cordctl shard`, which lists shards, adds shards and transfers leadership.

use clap::Subcommand;
use proto::v1::{
    AddShardsRequest, ListShardsRequest, MoveLeaderRequest, ShardInfo, admin_client::AdminClient,
    cluster_client::ClusterClient,
};

use super::node_command::{WaitOptions, is_stable, wait_until};
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, non_empty},
    table_columns::TableColumn,
};

/// List and add shards (Raft groups), and transfer shard leadership.
#[derive(Debug, Subcommand)]
pub(crate) enum ShardCommand {
    /// List shards (Raft groups) with their leaders and replicas.
    ///
    /// JSON output is an array with one object for each shard, with these fields:
    ///
    /// - `id`: The ID of the shard (Raft group).
    ///
    /// - `role`: `directory` for the shard that stores the cluster metadata, or `tenant` for a
    ///   shard that stores tenants' calls and agents.
    ///
    /// - `leader`: The ID of the node that is the shard's Raft leader, or `null` if there is no
    ///   leader.
    ///
    /// - `replicas`: The IDs of the nodes that store a replica of the shard.
    ///
    /// - `term`, `committed`, `applied`: The shard's Raft term, commit index and applied index.
    ///
    /// - `config_version`: The version number of the configuration that the shard uses.
    List,
    /// Add shards (the Raft groups that store tenant data) to the cluster.
    Add {
        /// Number of shards to add, from 1 to 256.
        #[arg(default_value_t = 1, value_parser = clap::value_parser!(u32).range(1..=256))]
        count: u32,
        #[command(flatten)]
        /// Options that make cordctl wait for the operation to finish.
        wait: WaitOptions,
    },
    /// Transfer the Raft leadership of a shard to another node.
    Lead {
        /// Shard ID, as shown by `cordctl shard list`.
        shard: u32,
        /// ID of the node that should become the shard's Raft leader.
        #[arg(long, value_name = "NODE")]
        to: String,
        #[command(flatten)]
        /// Options that make cordctl wait for the operation to finish.
        wait: WaitOptions,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl shard list
cordctl shard add 2 --wait
cordctl shard lead 1 --to n2
";

impl_to_json! { ShardInfo =>
    id, role, leader: Nullable, replicas, term, committed, applied, config_version,
}

pub(super) async fn fetch(cluster: &mut ClusterConnection) -> Result<Vec<ShardInfo>, CliError> {
    Ok(cluster.send("shard list", ListShardsRequest {}, AdminClient::list_shards).await?.shards)
}

pub(crate) async fn run(
    command: ShardCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        ShardCommand::List => {}
        ShardCommand::Add { count, wait } => {
            let what = "shard add";
            let before = fetch(cluster).await?.len();
            let request = AddShardsRequest { count, by: current_user() };
            let view = cluster.send_change(what, request, ClusterClient::add_shards).await?;
            if wait.wait {
                let wanted = before + count as usize;
                wait_until(cluster, what, view, wait.deadline, |view| {
                    view.shards.len() >= wanted && is_stable(view)
                })
                .await?;
            }
        }
        ShardCommand::Lead { shard, to, wait } => {
            let what = format!("shard lead {shard}");
            let number = to
                .strip_prefix('n')
                .and_then(|number| number.parse::<u64>().ok())
                .unwrap_or_default();
            let request = MoveLeaderRequest { shard, to, by: current_user() };
            let view = cluster.send(&what, request, ClusterClient::move_lead).await?;
            if wait.wait {
                let is_leader = |view: &proto::v1::ClusterView| {
                    view.shards.iter().any(|view| view.shard == shard && view.leader == number)
                };
                wait_until(cluster, &what, view, wait.deadline, is_leader).await?;
            }
        }
    }
    list(cluster, output).await
}

async fn list(cluster: &mut ClusterConnection, output: OutputRenderer) -> Result<String, CliError> {
    output.list(cluster.tenant_scope(), fetch(cluster).await?)
}

impl TableRow for ShardInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::count("ID", |it| Some(it.id.into())),
        TableColumn::text("ROLE", |it| it.role.clone()),
        TableColumn::state("LEADER", |it| {
            non_empty(it.leader.as_str()).unwrap_or("none").to_owned()
        }),
        TableColumn::text("REPLICAS", |it| it.replicas.join(",")),
        TableColumn::count("TERM", |it| Some(it.term)),
        TableColumn::count("COMMITTED", |it| Some(it.committed)),
        TableColumn::count("APPLIED", |it| Some(it.applied)),
        TableColumn::count("CONFIG", |it| Some(it.config_version)),
    ];
}
