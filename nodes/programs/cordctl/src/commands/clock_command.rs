//! Implements `cordctl clock`, with which an admin says whether a jump of the cluster's time was right.

use clap::{Args, Subcommand};
use proto::v1::{ConfirmClockRequest, RepairClockRequest, cluster_client::ClusterClient};
use serde::Serialize;

use super::status_command;
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    local_time_parsing::now_ms,
    output_rendering::{OutputRenderer, format_duration},
};

/// The most by which this machine's clock may differ from the nodes' time.
const DIFFERENCE_MS_MAX: u64 = 300_000;

/// Confirm or undo a jump of the cluster's time.
#[derive(Debug, Subcommand)]
pub(crate) enum ClockCommand {
    /// Confirm that skipped time has really passed, so that retention deletes what has expired in it.
    ///
    /// A cluster that was stopped for over an hour cannot tell that from a wrong clock. Until you
    /// confirm the time, retention periods do not count it.
    ///
    /// JSON fields: `tenant`, which is null for the directory, and `duration_ms`.
    Confirm(ClockArgs),
    /// Set the cluster's time back after wrong clocks have moved it into the future.
    ///
    /// Correct the nodes' clocks first. Calls continue, and each deadline keeps its remaining time.
    /// Records that are already stored keep their wrong times.
    ///
    /// JSON fields: `tenant`, which is null for the directory, and `duration_ms`.
    Repair(ClockArgs),
}

#[derive(Debug, Args)]
pub(crate) struct ClockArgs {
    /// Trust the nodes' time even if this machine's clock differs by more than five minutes.
    #[arg(long)]
    force: bool,
}

pub(crate) const EXAMPLES: &str = "\
cordctl clock confirm
cordctl clock repair
";

#[derive(Serialize)]
struct ChangeView {
    tenant: Option<String>,
    duration_ms: u64,
}

pub(crate) async fn run(
    command: &ClockCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (ClockCommand::Confirm(args) | ClockCommand::Repair(args)) = command;
    if !args.force {
        compare_clocks(cluster).await?;
    }

    let (reply, change, nothing) = match command {
        ClockCommand::Confirm(_) => (
            cluster
                .send("clock confirm", ConfirmClockRequest {}, ClusterClient::confirm_clock)
                .await?,
            "confirmed a jump of",
            "No time was skipped, so nothing was changed.",
        ),
        ClockCommand::Repair(_) => (
            cluster
                .send("clock repair", RepairClockRequest {}, ClusterClient::repair_clock)
                .await?,
            "set back by",
            "No log's time is in the future.",
        ),
    };

    let changes = reply.changes.into_iter().map(|it| ChangeView {
        tenant: Some(it.tenant).filter(|name| !name.is_empty()),
        duration_ms: it.duration_ms,
    });
    let changes: Vec<ChangeView> = changes.collect();
    output.show(&changes, |page| {
        for ChangeView { tenant, duration_ms } in &changes {
            let log = tenant.as_ref().map_or("Directory".into(), |name| format!("Tenant {name}"));
            page.line(format!("{log}: {change} {}.", format_duration(*duration_ms)));
        }
        if changes.is_empty() {
            page.line(nothing);
        }
    })
}

/// Uses this machine as a second witness, because both commands rely on the nodes' time.
async fn compare_clocks(cluster: &mut ClusterConnection) -> Result<(), CliError> {
    let difference_ms = status_command::fetch(cluster).await?.at_ms.abs_diff(now_ms());
    if difference_ms <= DIFFERENCE_MS_MAX {
        return Ok(());
    }
    Err(CliError::Local(format!(
        "the nodes' time differs from this machine's by {}; correct the nodes' clocks, and restart the \
         node if there is only one, or add --force if the nodes are right",
        format_duration(difference_ms)
    )))
}
