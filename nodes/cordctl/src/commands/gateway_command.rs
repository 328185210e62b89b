//! Implements `cordctl gateway`, which lists and drains gateways.

use std::time::Duration;

use clap::{Args, Subcommand, builder::PossibleValuesParser};
use proto::v1::{DrainGatewayRequest, GatewayInfo, ListGatewaysRequest};
use serde::Serialize;
use tokio::time::{Instant, sleep};

use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::{AdminGrpcClient, ClusterConnection, current_user},
    list_rendering::{TableRow, matches_any},
    output_rendering::{OutputRenderer, number_cell, sanitize, state_cell, text_cell},
    table_columns::TableColumn,
    time_formats::parse_seconds,
};

/// List and drain SIP gateways.
#[derive(Debug, Subcommand)]
pub(crate) enum GatewayCommand {
    /// List gateways with their state and call counts.
    ///
    /// JSON output is an array with one object for each gateway, with these fields:
    ///
    /// - `id`, `sip`: The gateway's ID and SIP address.
    ///
    /// - `up`, `since_ms`: Whether the gateway is up or down, and since when.
    ///
    /// - `calls`, `legs`: The number of calls and call legs that the gateway is handling.
    ///
    /// - `draining`: True if the gateway is being drained, and therefore receives no new calls.
    ///
    /// - `overloaded`: True if the gateway refuses new calls because its media threads are nearly
    ///   full.
    List(GatewayFilter),
    /// Drain a SIP gateway: move its calls to other gateways and stop sending new calls to the
    /// drained gateway.
    ///
    /// The gateway stays drained until it restarts or you run this command with `--undo`. While the
    /// gateway drains, cordctl prints the number of calls left on the gateway to stderr. If the
    /// gateway still has calls when --deadline expires, cordctl exits with code 1. JSON output is
    /// one object with the fields of `cordctl gateway list`.
    Drain {
        /// Gateway ID, such as g1.
        id: String,
        /// How long to wait for the gateway's calls to move. The gateway continues to drain after
        /// --deadline has passed.
        #[arg(long, value_name = "DURATION", default_value = "30s", value_parser = parse_seconds)]
        deadline: u32,
        /// Stop draining, so that the gateway accepts calls again.
        #[arg(long)]
        undo: bool,
    },
}

/// Filters of `cordctl gateway list`.
#[derive(Debug, Default, Args)]
pub(crate) struct GatewayFilter {
    /// Show only gateways in these states (comma-separated).
    #[arg(long, value_delimiter = ',', ignore_case = true, value_parser = PossibleValuesParser::new(GATEWAY_STATES))]
    state: Vec<String>,
}

/// The gateway states that `gateway list --state` accepts.
const GATEWAY_STATES: [&str; 4] = ["up", "overloaded", "draining", "down"];

pub(crate) const EXAMPLES: &str = "\
cordctl gateway list
cordctl gateway list --state up
cordctl gateway drain g1 --deadline 2m
cordctl gateway drain g1 --undo
";

/// Interval at which a draining gateway is polled.
const POLL_INTERVAL: Duration = Duration::from_millis(250);

#[derive(Serialize)]
struct GatewayView {
    id: String,
    sip: String,
    up: bool,
    legs: u32,
    since_ms: u64,
    calls: u32,
    draining: bool,
    overloaded: bool,
}

pub(super) async fn run(
    command: GatewayCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        GatewayCommand::List(filter) => list(&filter, cluster, output).await,
        GatewayCommand::Drain { id, deadline, undo } => {
            drain(cluster, output, &id, deadline, undo).await
        }
    }
}

pub(super) async fn fetch(cluster: &mut ClusterConnection) -> Result<Vec<GatewayInfo>, CliError> {
    let rpc = async |admin: &mut AdminGrpcClient, request| admin.list_gateways(request).await;
    Ok(cluster.send("gateway list", ListGatewaysRequest {}, rpc).await?.gateways)
}

async fn list(
    filter: &GatewayFilter,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let gateways = fetch(cluster).await?.into_iter().map(GatewayView::from);
    output.list(
        cluster.tenant_scope(),
        gateways.filter(|gateway| matches_any(&filter.state, gateway.state())).collect(),
    )
}

impl TableRow for GatewayView {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ID", |it| it.id.clone()),
        TableColumn::state("STATE", |it| it.state().to_owned()),
        TableColumn::count("CALLS", |it| Some(it.calls.into())),
        TableColumn::count("LEGS", |it| Some(it.legs.into())),
        TableColumn::timestamp("SINCE", |it| Some(it.since_ms)),
        TableColumn::text("SIP", |it| it.sip.clone()),
    ];

    fn name(&self) -> String {
        self.id.clone()
    }
}

/// Starts a drain and waits until the gateway has no calls or the deadline passes. Prints progress
/// on stderr.
async fn drain(
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
    id: &str,
    deadline: u32,
    undo: bool,
) -> Result<String, CliError> {
    let what = format!("gateway drain {}", sanitize(id));
    let until = Instant::now() + Duration::from_secs(deadline.into());
    let rpc = async |admin: &mut AdminGrpcClient, request| admin.drain_gateway(request).await;
    let request = DrainGatewayRequest { id: id.to_owned(), undo, by: current_user() };
    let mut gateway = cluster.send(&what, request, rpc).await?;
    let mut reported_calls = None;
    while !undo && gateway.up && gateway.calls > 0 {
        if reported_calls.replace(gateway.calls) != Some(gateway.calls) {
            eprintln!("cordctl: {what}: {} left", pluralize(gateway.calls as usize, "call"));
        }
        if Instant::now() >= until {
            let left = pluralize(gateway.calls as usize, "call");
            let left = format!(
                "{left} left after {deadline} s; the gateway is still draining (use --undo to cancel)"
            );
            return Err(CliError::Incomplete { what, left });
        }
        sleep(POLL_INTERVAL).await;
        let found = fetch(cluster).await?.into_iter().find(|gateway| gateway.id == id);
        // A gateway that is no longer listed has no calls left.
        let Some(found) = found else { break };
        gateway = found;
    }
    let view = GatewayView::from(gateway);
    output.show(&view, |page| {
        page.table(
            ["ID", "STATE", "CALLS", "LEGS"],
            [[
                text_cell(&view.id),
                state_cell(view.state()),
                number_cell(view.calls),
                number_cell(view.legs),
            ]],
        );
    })
}

impl GatewayView {
    fn state(&self) -> &'static str {
        match (self.up, self.draining) {
            (false, _) => "down",
            (true, true) => "draining",
            (true, false) if self.overloaded => "overloaded",
            (true, false) => "up",
        }
    }
}

impl From<GatewayInfo> for GatewayView {
    fn from(gateway: GatewayInfo) -> Self {
        let GatewayInfo { id, sip, up, legs, since_ms, calls, draining, overloaded } = gateway;
        Self { id, sip, up, legs, since_ms, calls, draining, overloaded: up && overloaded }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_running_gateway_is_overloaded() {
        for (up, draining, state) in
            [(true, false, "overloaded"), (true, true, "draining"), (false, false, "down")]
        {
            let info = GatewayInfo { up, draining, overloaded: true, ..GatewayInfo::default() };
            let view = GatewayView::from(info);
            assert_eq!((view.state(), view.overloaded), (state, up));
        }
    }
}
