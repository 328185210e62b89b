//! Implements `cordctl tenant`, which lists tenants, moves, recovers and deletes them.

use clap::Subcommand;
use proto::v1::{
    ClusterView, MoveTenantRequest, RecoverTenantRequest, TenantRow, cluster_client::ClusterClient,
};

use super::{
    node_command::{WaitOptions, fetch_cluster_view, wait_until},
    tenant_deletion::{self, TenantDeletionCommand},
};
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::{impl_to_json, json_object},
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, TenantScope, non_empty},
    table_columns::TableColumn,
};

/// List and delete tenants, and move them between shards (the Raft groups that store tenant data).
#[derive(Debug, Subcommand)]
pub(crate) enum TenantCommand {
    /// List tenants and the shard (Raft group) that hosts each tenant.
    ///
    /// JSON output is an array with one object for each tenant, with these fields:
    ///
    /// - `name`, `number`: The tenant's name and permanent numeric ID.
    ///
    /// - `shard`: The ID of the shard (Raft group) that hosts the tenant.
    ///
    /// - `own`: True if the tenant requires a dedicated shard.
    ///
    /// - `moves`: The number of attempts to move the tenant to another shard. Restoring a backup also
    ///   increases this counter.
    ///
    /// - `state`: The progress of the tenant's move to another shard, or `lives` if the tenant is
    ///   not being moved. The `state` text is `moves to shard N` during a move, `came from shard N`
    ///   until the tenant's data is deleted from the old shard, and `stays, shard N could not take
    ///   it` while a failed move is being rolled back. It is `suspended` while the tenant waits for
    ///   its deletion.
    List,
    /// Move a tenant to another shard (Raft group) without interrupting its calls.
    Move {
        /// Tenant name.
        name: String,
        /// ID of the destination shard. Without --to, the cluster chooses the destination shard.
        #[arg(long, value_name = "SHARD", conflicts_with = "own")]
        to: Option<u32>,
        /// Move the tenant to a dedicated shard, and create a new shard if no empty shard exists.
        #[arg(long)]
        own: bool,
        #[command(flatten)]
        /// Options that make cordctl wait until the tenant has moved.
        wait: WaitOptions,
    },
    /// Resume a tenant that was quarantined because one of its commands panicked.
    ///
    /// The command that panicked is rejected, and every replica continues from the same state. The
    /// tenant keeps its calls unless you pass --end-calls or --reset. Use those options, in that
    /// order, only if the tenant panics again.
    ///
    /// JSON output is an object with the `tenant`, the node whose state was used as the `source`,
    /// and the `rejected_command`. Both are `null` if the tenant was not quarantined.
    Recover {
        /// Tenant name.
        name: String,
        /// Hang up all of the tenant's calls and cancel its callbacks. Their call detail records are
        /// written, and agents stay logged in.
        #[arg(long, conflicts_with = "reset")]
        end_calls: bool,
        /// Discard the tenant's calls without call detail records, and its agent states, phone
        /// registrations and live statistics. The configuration and the voicemails are kept.
        #[arg(long)]
        reset: bool,
    },
    #[command(flatten)]
    Deletion(TenantDeletionCommand),
}

pub(crate) const EXAMPLES: &str = "\
cordctl tenant list
cordctl tenant move acme --to 3 --wait
cordctl tenant move acme --own
cordctl tenant recover acme                             # after `cordctl status` shows a quarantine
cordctl tenant delete acme --dry-run
cordctl tenant delete acme --at +90d
cordctl tenant deletions
cordctl tenant cancel-deletion acme
";

struct TenantView {
    name: String,
    number: u32,
    shard: u32,
    /// True if the tenant has a dedicated shard.
    own: bool,
    /// Whether the tenant is active or moving to another shard. JSON and CSV output show this
    /// value, and tables show `label` instead.
    state: String,
    moves: u64,
    /// The text that tables show for whether the tenant is active or moving to another shard.
    label: String,
}

impl_to_json! { TenantView => name, number, shard, own, state, moves }

pub(crate) async fn run(
    command: TenantCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        TenantCommand::List => {
            let cluster_view = fetch_cluster_view("tenant list", cluster).await?;
            show(&cluster_view, output)
        }
        TenantCommand::Move { name, to, own, wait } => {
            let what = format!("tenant move {name}");
            let request = MoveTenantRequest {
                tenant: name.clone(),
                to: to.unwrap_or(0),
                own,
                by: current_user(),
            };
            let mut cluster_view = cluster.send(&what, request, ClusterClient::move_tenant).await?;
            let target_shard = find(&cluster_view, &name)
                .map(|row| if row.moving_to == 0 { row.shard } else { row.moving_to });
            if wait.wait {
                cluster_view =
                    wait_until(cluster, &what, cluster_view, wait.deadline, |cluster_view| {
                        find(cluster_view, &name)
                            .is_some_and(|row| row.moving_to == 0 && row.moving_from == 0)
                    })
                    .await?;
                if find(&cluster_view, &name).map(|row| row.shard) != target_shard {
                    let left =
                        "the destination shard could not accept the tenant, so the tenant remains on its current shard"
                            .to_owned();
                    return Err(CliError::Incomplete { what, left });
                }
            }
            show(&cluster_view, output)
        }
        TenantCommand::Deletion(command) => tenant_deletion::run(command, cluster, output).await,
        TenantCommand::Recover { name, end_calls, reset } => {
            let request =
                RecoverTenantRequest { tenant: name, end_calls, reset, by: current_user() };
            recover(request, cluster, output).await
        }
    }
}

async fn recover(
    request: RecoverTenantRequest,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let tenant = request.tenant.clone();
    let reply = cluster
        .send(&format!("tenant recover {tenant}"), request, ClusterClient::recover_tenant)
        .await?;

    let json =
        json_object! { reply => tenant = tenant, source: Nullable, rejected_command: Nullable };
    output.show(&json, |page| {
        page.line(match non_empty(&reply.source) {
            Some(node) => format!("Tenant {tenant} has resumed from the state of {node}."),
            None => format!("Tenant {tenant} is not quarantined, so nothing was changed."),
        });
        if let Some(command) = non_empty(&reply.rejected_command) {
            page.line(format!("The command {command} that panicked was rejected."));
        }
    })
}

fn find<'a>(cluster_view: &'a ClusterView, name: &str) -> Option<&'a TenantRow> {
    cluster_view.tenants.iter().find(|row| row.name == name)
}

fn show(cluster_view: &ClusterView, output: OutputRenderer) -> Result<String, CliError> {
    output.list(TenantScope::All, cluster_view.tenants.iter().map(TenantView::from_row).collect())
}

impl TableRow for TenantView {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::count("NUMBER", |it| Some(it.number.into())),
        TableColumn::count("SHARD", |it| Some(it.shard.into())),
        TableColumn::text("PLACEMENT", |it| if it.own { "own" } else { "shared" }.to_owned()),
        TableColumn::<Self>::text("STATE", |it| it.state.clone()).shown_as(|it| it.label.clone()),
        TableColumn::count("MOVES", |it| Some(it.moves)),
    ];
}

impl TenantView {
    fn from_row(row: &TenantRow) -> Self {
        let (to, from) = (row.moving_to, row.moving_from);
        let (state, label) = if row.failing {
            (format!("stays, shard {to} could not take it"), format!("move to shard {to} failed"))
        } else if to != 0 {
            (format!("moves to shard {to}"), format!("moving to shard {to}"))
        } else if from != 0 {
            (format!("came from shard {from}"), format!("moved from shard {from}"))
        } else if row.delete_at_ms > 0 {
            ("suspended".to_owned(), "suspended".to_owned())
        } else {
            ("lives".to_owned(), "active".to_owned())
        };
        Self {
            name: row.name.clone(),
            number: row.number,
            shard: row.shard,
            own: row.own,
            state,
            moves: row.r#move,
            label,
        }
    }
}
