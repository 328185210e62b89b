//! Implements `cordctl gateway`, which lists and drains gateways.

use std::time::Duration;

use clap::{Args, Subcommand, builder::PossibleValuesParser};
use proto::v1::{DrainGatewayRequest, GatewayInfo, ListGatewaysRequest, admin_client::AdminClient};
use tokio::time::{Instant, sleep};

use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::{ClusterConnection, current_user},
    json_output::{ToJson as _, impl_to_json},
    list_rendering::{TableRow, matches_any},
    output_rendering::{OutputRenderer, number_cell, state_cell, text_cell},
    table_columns::TableColumn,
    terminal_text::sanitize,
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
    ///
    /// - `spool_bytes`: The recorded audio that waits in the gateway's spool for the recording
    ///   store, or null if the gateway has reported no spool. For a gateway that is down, this is
    ///   the last size that it reported.
    ///
    /// - `calls_kept`: The calls that stay on a draining gateway, because another gateway could not
    ///   reach one of their parties.
    List(GatewayFilter),
    /// Drain a SIP gateway: move its calls to other gateways and stop sending new calls to the
    /// drained gateway.
    ///
    /// The gateway stays drained until it restarts or you run this command with `--undo`. cordctl
    /// waits until the gateway has no calls and has uploaded its recording spool, and prints what
    /// is left to stderr. A call stays while it is ringing, or if another gateway cannot reach one of
    /// its parties. If anything is left when --deadline expires, the remaining calls fail over as if
    /// the gateway had stopped, and cordctl exits with code 1.
    /// JSON output is one object with the fields of `cordctl gateway list`.
    Drain {
        /// Gateway ID, such as g1.
        id: String,
        /// How long to wait for the gateway's calls to move and for its spool to be uploaded. The
        /// gateway continues to drain after --deadline has passed.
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
/// How long a gateway must have had no call. Another gateway returns one after two seconds, or
/// later if it is taking over thousands.
const RETURN_PERIOD: Duration = Duration::from_secs(5);

impl_to_json! { GatewayInfo as it =>
    id, sip, up, legs, since_ms, calls, draining, overloaded = it.up && it.overloaded, spool_bytes,
    calls_kept,
}

pub(crate) async fn run(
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
    Ok(cluster
        .send("gateway list", ListGatewaysRequest {}, AdminClient::list_gateways)
        .await?
        .gateways)
}

async fn list(
    filter: &GatewayFilter,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let gateways = fetch(cluster).await?.into_iter();
    output.list(
        cluster.tenant_scope(),
        gateways.filter(|gateway| matches_any(&filter.state, state(gateway))).collect(),
    )
}

impl TableRow for GatewayInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ID", |it| it.id.clone()),
        TableColumn::state("STATE", |it| state(it).to_owned()),
        TableColumn::count("CALLS", |it| Some(it.calls.into())),
        TableColumn::count("LEGS", |it| Some(it.legs.into())),
        TableColumn::timestamp("SINCE", |it| Some(it.since_ms)),
        TableColumn::text("SIP", |it| it.sip.clone()),
        TableColumn::count("SPOOL KIB", |it| it.spool_bytes.map(kibibytes)),
    ];
}

/// Starts a drain and waits until the gateway has no calls and an empty spool, or the deadline
/// passes. Prints progress on stderr.
async fn drain(
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
    id: &str,
    deadline: u32,
    undo: bool,
) -> Result<String, CliError> {
    let what = format!("gateway drain {}", sanitize(id));
    let until = Instant::now() + Duration::from_secs(deadline.into());
    let request = DrainGatewayRequest { id: id.to_owned(), undo, by: current_user(), force: false };
    let mut gateway = cluster.send(&what, request.clone(), AdminClient::drain_gateway).await?;
    let mut reported = String::new();
    let mut had_calls_at = Instant::now();
    loop {
        if gateway.calls > 0 {
            had_calls_at = Instant::now();
        }
        let left = left_to_drain(&gateway);
        let may_get_calls_back = gateway.up && had_calls_at.elapsed() < RETURN_PERIOD;
        if undo || (left.is_none() && !may_get_calls_back) {
            break;
        }

        if let Some(left) = left.as_ref().filter(|left| **left != reported) {
            eprintln!("cordctl: {what}: {left} left");
            reported.clone_from(left);
        }
        if let Some(left) = left.filter(|_| Instant::now() >= until) {
            if gateway.up && gateway.calls > 0 {
                eprintln!(
                    "cordctl: {what}: the deadline has passed; forcing the calls to fail over"
                );
                let forced = DrainGatewayRequest { force: true, ..request };
                cluster.send(&what, forced, AdminClient::drain_gateway).await?;
            }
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

    output.show(&gateway.to_json(), |page| {
        page.table(
            ["ID", "STATE", "CALLS", "LEGS"],
            [[
                text_cell(&gateway.id),
                state_cell(state(&gateway)),
                number_cell(gateway.calls),
                number_cell(gateway.legs),
            ]],
        );
    })
}

/// Describes what a drain still waits for, or returns `None` if the drain is complete.
fn left_to_drain(gateway: &GatewayInfo) -> Option<String> {
    // Other gateways take over the calls of a gateway that is down, but not its spool.
    let has_calls = gateway.up && gateway.calls > 0;
    let calls = has_calls.then(|| {
        let calls = pluralize(gateway.calls as usize, "call");
        match gateway.calls_kept {
            0 => calls,
            kept => format!("{calls} ({kept} unreachable from another gateway)"),
        }
    });
    let spool_bytes = gateway.spool_bytes.filter(|bytes| *bytes > 0);
    let spool = spool_bytes.map(|bytes| format!("{} KiB of spooled recordings", kibibytes(bytes)));
    calls.into_iter().chain(spool).reduce(|calls, spool| format!("{calls} and {spool}"))
}

fn kibibytes(bytes: u64) -> u64 {
    bytes.div_ceil(1_024)
}

fn state(gateway: &GatewayInfo) -> &'static str {
    match (gateway.up, gateway.draining) {
        (false, _) => "down",
        (true, true) => "draining",
        (true, false) if gateway.overloaded => "overloaded",
        (true, false) => "up",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_running_gateway_is_overloaded() {
        for (up, draining, expected) in
            [(true, false, "overloaded"), (true, true, "draining"), (false, false, "down")]
        {
            let info = GatewayInfo { up, draining, overloaded: true, ..GatewayInfo::default() };
            let json = serde_json::to_value(info.to_json()).expect("the gateway serializes");
            assert_eq!((state(&info), json["overloaded"].as_bool()), (expected, Some(up)));
        }
    }
}
