//! Implements `cordctl node`, which lists nodes and changes cluster membership. `--wait` polls
//! until the change is complete.

use std::{collections::BTreeMap, time::Duration};

use clap::{Args, Subcommand};
use proto::v1::{
    ChangeNodeRequest, ClusterView, GetClusterRequest, ListNodesRequest, NodeDesiredState,
    NodeInfo, NodeView, admin_client::AdminClient, cluster_client::ClusterClient,
};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, non_empty, number_cell, state_cell, text_cell},
    table_columns::TableColumn,
    terminal_text::sanitize,
    time_formats::parse_seconds,
};

/// List, add, drain, replace and remove cluster nodes.
#[derive(Debug, Subcommand)]
pub(crate) enum NodeCommand {
    /// List nodes with their health, membership state and shard counts.
    ///
    /// JSON output is an array with one object for each node, with these fields:
    ///
    /// - `id`, `grpc`, `zone`: The node's ID, gRPC address and availability zone.
    ///
    /// - `up`, `uptime_ms`: Whether the responding node can reach the node, and how long the node
    ///   has been running.
    ///
    /// - `version`: The software release that the node runs.
    ///
    /// - `replicas`, `leads`: How many shards (Raft groups) the node stores, and how many shards
    ///   the node leads.
    ///
    /// - `place`: The node's cluster membership state, such as `drained`.
    ///
    /// - `slow`: True if the node's disk is much slower than the other nodes' disks.
    ///
    /// - `disk_stalled_ms`: For how long the node's disk has not finished a write, or 0.
    ///
    /// - `clock_error_ms`: How far the node's clock is ahead of the cluster's time, or behind it if
    ///   negative. It is 0 if the two agree within five seconds.
    List,
    /// Register a node before it joins the cluster. Running `cordctl node add` is optional, because
    /// a node can join the cluster without being registered first.
    Add {
        /// ID of the new node, such as n4.
        id: String,
        /// gRPC address of the new node. A new node also reports its own gRPC address when it joins
        /// the cluster.
        #[arg(long, value_name = "HOST:PORT", default_value = "", hide_default_value = true)]
        at: String,
        /// Availability zone of the new node. The cluster spreads the replicas of each shard (Raft
        /// group) across availability zones.
        #[arg(long, default_value = "", hide_default_value = true)]
        zone: String,
    },
    /// Move a node's replicas of tenant data (shards) to other nodes, so that the node can be
    /// stopped safely.
    ///
    /// A drained node remains a cluster member and keeps its replica of the cluster metadata.
    Drain {
        /// Node ID, such as n4.
        id: String,
        /// Cancel the drain, so that the node can host shard replicas again.
        #[arg(long, conflicts_with = "force")]
        undo: bool,
        /// Drain the node even if too few nodes remain to hold every shard's replicas.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        /// Options that make cordctl wait for the operation to finish.
        wait: WaitOptions,
    },
    /// Rebuild the shard replicas of a permanently failed node on other nodes.
    ///
    /// When `cordctl node list` shows the failed node as `drained`, remove the node with `cordctl
    /// node remove`.
    Replace {
        /// ID of the failed node.
        id: String,
        /// ID of the node that takes over the failed node's shard replicas. Without --with, the
        /// failed node's shard replicas are rebuilt on the nodes with the most free capacity.
        #[arg(long, value_name = "NODE", default_value = "", hide_default_value = true)]
        with: String,
        /// Replace the node even if too few nodes remain to hold every shard's replicas.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        /// Options that make cordctl wait for the operation to finish.
        wait: WaitOptions,
    },
    /// Permanently remove a drained node from the cluster. The ID of a removed node cannot be
    /// reused.
    Remove {
        /// Node ID, such as n4.
        id: String,
        /// Remove a node that is down even if it still holds shard replicas.
        #[arg(long)]
        force: bool,
        #[command(flatten)]
        /// Wait for the operation to finish, and print its progress.
        wait: WaitOptions,
    },
}

/// Options for waiting until a cluster operation has finished.
#[derive(Debug, Clone, Args)]
pub(crate) struct WaitOptions {
    /// Wait for the operation to finish, and print its progress.
    #[arg(long)]
    pub(super) wait: bool,
    /// Maximum time that --wait waits for the operation to finish. If --deadline expires, cordctl
    /// stops waiting, but the cluster still completes the requested change in the background.
    #[arg(long, value_name = "DURATION", default_value = "10m", value_parser = parse_seconds)]
    pub(super) deadline: u32,
}

pub(crate) const EXAMPLES: &str = "\
cordctl node list
cordctl node list -o wide
cordctl node add n4 --zone west
cordctl node drain n5 --wait
cordctl node replace n4 --with n6 --wait
cordctl node remove n5 --wait
";

/// Polling interval for `--wait`.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

struct NodeSummary {
    id: String,
    grpc: String,
    up: bool,
    leads: u32,
    replicas: u32,
    version: String,
    uptime_ms: u64,
    /// The node's membership state, such as `active` or `drained`. It is `None` if shard 0, which
    /// stores the membership, is unavailable.
    place: Option<String>,
    zone: Option<String>,
    slow: bool,
    disk_stalled_ms: u64,
    clock_error_ms: i64,
}

impl_to_json! { NodeSummary =>
    id, grpc, up, leads, replicas, version, uptime_ms, place, zone, slow, disk_stalled_ms,
    clock_error_ms,
}

pub(crate) async fn run(
    command: NodeCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let request = |id: String, desired_state: NodeDesiredState| ChangeNodeRequest {
        id,
        wish: desired_state.into(),
        by: current_user(),
        ..ChangeNodeRequest::default()
    };
    match command {
        NodeCommand::List => list(cluster, output).await,
        NodeCommand::Add { id, at, zone } => {
            let request =
                ChangeNodeRequest { endpoint: at, zone, ..request(id, NodeDesiredState::Added) };
            change(cluster, output, "add", request, None).await
        }
        NodeCommand::Drain { id, undo: true, wait, .. } => {
            change(
                cluster,
                output,
                "drain --undo",
                request(id, NodeDesiredState::Unspecified),
                Some((wait, "active")),
            )
            .await
        }
        NodeCommand::Drain { id, force, wait, .. } => {
            let request = ChangeNodeRequest { force, ..request(id, NodeDesiredState::Drained) };
            change(cluster, output, "drain", request, Some((wait, "drained"))).await
        }
        NodeCommand::Replace { id, with, force, wait } => {
            let request = ChangeNodeRequest {
                force,
                replacement: with,
                ..request(id, NodeDesiredState::Replaced)
            };
            change(cluster, output, "replace", request, Some((wait, "drained"))).await
        }
        NodeCommand::Remove { id, force, wait } => {
            let request = ChangeNodeRequest { force, ..request(id, NodeDesiredState::Removed) };
            change(cluster, output, "remove", request, Some((wait, "removed"))).await
        }
    }
}

pub(super) async fn fetch(cluster: &mut ClusterConnection) -> Result<Vec<NodeInfo>, CliError> {
    Ok(cluster.send("node list", ListNodesRequest {}, AdminClient::list_nodes).await?.nodes)
}

/// Fetches the cluster's nodes, shards and planned membership changes from the Raft leader of shard
/// 0, which stores the membership.
pub(super) async fn fetch_cluster_view(
    what: &str,
    cluster: &mut ClusterConnection,
) -> Result<ClusterView, CliError> {
    cluster.send(what, GetClusterRequest {}, ClusterClient::get_cluster).await
}

async fn list(cluster: &mut ClusterConnection, output: OutputRenderer) -> Result<String, CliError> {
    let reported = fetch(cluster).await?;
    // Fetching the membership fails while shard 0, which stores it, has no leader. Ignore that
    // error, so that the nodes that reported their status are still listed.
    let known =
        fetch_cluster_view("node list", cluster).await.map(|view| view.nodes).unwrap_or_default();
    let mut known: BTreeMap<u64, NodeView> =
        known.into_iter().filter_map(|node| Some((node.row.as_ref()?.number, node))).collect();
    let mut nodes: Vec<NodeSummary> = Vec::new();
    for node in reported {
        let number =
            node.id.strip_prefix('n').and_then(|number| number.parse().ok()).unwrap_or_default();
        nodes.push(NodeSummary::new(node, known.remove(&number)));
    }
    // The remaining cluster members sent no status report, because they have not joined yet or are
    // being removed. List them too.
    for node in known.into_values().filter(|node| node.state != "removed") {
        let row = node.row.clone().unwrap_or_default();
        let info = NodeInfo { id: row.id, grpc: row.endpoint, ..NodeInfo::default() };
        nodes.push(NodeSummary::new(info, Some(node)));
    }
    output.list(cluster.tenant_scope(), nodes)
}

impl TableRow for NodeSummary {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ID", |it| it.id.clone()),
        TableColumn::state("STATE", |it| it.state().to_owned()),
        TableColumn::<Self>::state("PLACE", |it| it.place.clone().unwrap_or_default())
            .titled("MEMBERSHIP"),
        TableColumn::text("ZONE", |it| it.zone.clone().unwrap_or_default()),
        TableColumn::<Self>::count("LEADS", |it| Some(it.leads.into())).titled("LEADERS"),
        TableColumn::count("REPLICAS", |it| Some(it.replicas.into())),
        TableColumn::duration("UPTIME", |it| Some(it.uptime_ms)),
        TableColumn::text("VERSION", |it| it.version.clone()),
        TableColumn::text("GRPC", |it| it.grpc.clone()),
    ];
}

/// Requests a membership change and, with `--wait`, waits until the node reaches the given state.
async fn change(
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
    verb: &str,
    request: ChangeNodeRequest,
    until: Option<(WaitOptions, &str)>,
) -> Result<String, CliError> {
    let id = request.id.clone();
    let what = format!("node {verb} {}", sanitize(&id));
    let mut cluster_view = cluster.send(&what, request, ClusterClient::change_node).await?;
    if let Some((wait, state)) = until.filter(|(wait, _)| wait.wait) {
        let done = |cluster_view: &ClusterView| {
            let node = find(cluster_view, &id);
            (node.is_none() && state == "removed")
                || (node.is_some_and(|node| node.state == state) && is_stable(cluster_view))
        };
        cluster_view = wait_until(cluster, &what, cluster_view, wait.deadline, done).await?;
    }
    let node = find(&cluster_view, &id).cloned().unwrap_or_default();
    let view = MembershipChangeView {
        id,
        state: node.state,
        replicas: node.replicas,
        leads: node.leads,
        next_steps: cluster_view.next_steps,
    };
    output.show(&view, |page| {
        page.table(
            ["ID", "MEMBERSHIP", "LEADERS", "REPLICAS"],
            [[
                text_cell(&view.id),
                state_cell(&view.state),
                number_cell(view.leads),
                number_cell(view.replicas),
            ]],
        );
    })
}

#[derive(Serialize)]
struct MembershipChangeView {
    id: String,
    state: String,
    replicas: u32,
    leads: u32,
    next_steps: Vec<String>,
}

/// Polls the cluster until `done` returns true, or fails after `deadline` seconds. Each step that
/// the cluster plans to take next is printed on stderr as progress.
pub(super) async fn wait_until(
    cluster: &mut ClusterConnection,
    what: &str,
    mut cluster_view: ClusterView,
    deadline: u32,
    done: impl Fn(&ClusterView) -> bool,
) -> Result<ClusterView, CliError> {
    let until = Instant::now() + Duration::from_secs(deadline.into());
    let mut reported_steps = Vec::new();
    while !done(&cluster_view) {
        for step in cluster_view.next_steps.iter().filter(|step| !reported_steps.contains(*step)) {
            eprintln!("cordctl: {what}: {}", sanitize(step));
        }
        reported_steps.clone_from(&cluster_view.next_steps);
        if Instant::now() >= until {
            let left = format!(
                "not finished after {deadline} s; the cluster continues the operation in the background"
            );
            return Err(CliError::Incomplete { what: what.to_owned(), left });
        }
        sleep(POLL_INTERVAL).await;
        // Ignore errors: the cluster may be briefly unavailable during a leadership transfer.
        if let Ok(next) = fetch_cluster_view(what, cluster).await {
            cluster_view = next;
        }
    }
    Ok(cluster_view)
}

/// Returns true if every shard has a leader and no membership change is planned or in progress.
pub(super) fn is_stable(cluster_view: &ClusterView) -> bool {
    cluster_view.next_steps.is_empty()
        && cluster_view.shards.iter().all(|shard| !shard.changing && shard.leader != 0)
}

fn find<'a>(cluster_view: &'a ClusterView, id: &str) -> Option<&'a NodeView> {
    cluster_view.nodes.iter().find(|node| node.row.as_ref().is_some_and(|row| row.id == id))
}

impl NodeSummary {
    const fn state(&self) -> &'static str {
        match (self.up, self.slow) {
            (true, _) if self.disk_stalled_ms > 0 => "stalled",
            (true, _) if self.clock_error_ms != 0 => "wrong-clock",
            (true, true) => "slow",
            (true, false) => "up",
            (false, _) => "down",
        }
    }

    fn new(node: NodeInfo, known: Option<NodeView>) -> Self {
        let NodeInfo { id, grpc, up, leads, replicas, version, uptime_ms } = node;
        let NodeView { row, state: membership, slow, disk_stalled_ms, clock_error_ms, .. } =
            known.unwrap_or_default();
        let zone = row.map(|row| row.zone).unwrap_or_default();
        Self {
            id,
            grpc,
            up,
            leads,
            replicas,
            version,
            uptime_ms,
            place: non_empty(membership),
            zone: non_empty(zone),
            slow,
            disk_stalled_ms,
            clock_error_ms,
        }
    }
}
