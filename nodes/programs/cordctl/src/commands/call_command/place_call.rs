//! Implements `cordctl call place`, which starts a click to call or requests a callback.

use std::hash::{BuildHasher as _, RandomState};

use clap::Args;
use proto::v1::{
    GetCallRequest, GetStatusRequest, PlaceCallRequest, admin_client::AdminClient,
    calls_client::CallsClient,
};

use super::{call_view::show, parse_variable};
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    local_time_parsing::{TimeArg, parse_time},
    output_rendering::OutputRenderer,
};

/// Arguments of `cordctl call place`.
#[derive(Debug, Args)]
#[command(group = clap::ArgGroup::new("caller").required(true))]
pub(crate) struct PlaceArgs {
    /// Phone number to call. With --agent, it can also be an extension, the name of an agent or a
    /// queue, or a SIP URI.
    to: String,
    /// Ring this agent's phone, and dial when the agent has answered.
    #[arg(long, group = "caller", value_name = "NAME")]
    agent: Option<String>,
    /// Request a callback, which waits in this queue for the next agent.
    #[arg(long, group = "caller", value_name = "NAME")]
    queue: Option<String>,
    /// Earliest time of the callback, in the contact centre's time zone, such as "tomorrow 9:00".
    #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true, conflicts_with = "agent")]
    at: Option<TimeArg>,
    /// Set a call variable. Repeat it for each.
    #[arg(long = "set", value_name = "NAME=VALUE", value_parser = parse_variable)]
    variables: Vec<(String, String)>,
    /// Ask the agent's phone to answer by itself.
    #[arg(long, conflicts_with = "queue")]
    auto_answer: bool,
    /// Place no second call if the command is repeated with this key within 24 hours.
    #[arg(long, value_name = "KEY")]
    idempotency_key: Option<String>,
}

pub(super) async fn run(
    args: PlaceArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let zone = match &args.at {
        Some(at) if at.is_local() => {
            cluster
                .send("call place", GetStatusRequest::default(), AdminClient::get_status)
                .await?
                .time_zone
        }
        _ => String::new(),
    };

    // The request is repeated on another node if one fails, which must not place a second call.
    let random_key = || format!("cordctl-{:016x}", RandomState::new().hash_one(0));
    let request = PlaceCallRequest {
        agent: args.agent.unwrap_or_default(),
        queue: args.queue.unwrap_or_default(),
        to: args.to,
        variables: args.variables.into_iter().collect(),
        auto_answer: args.auto_answer,
        request_id: args.idempotency_key.filter(|key| !key.is_empty()).unwrap_or_else(random_key),
        by: current_user(),
        at_ms: args.at.map_or(0, |at| at.future_ms(&zone)),
        at: String::new(),
    };
    let placed = cluster.send("call place", request, CallsClient::place_call).await?;

    let what = format!("call show {}", placed.call);
    let query = GetCallRequest { call: placed.call };
    show(cluster.send(&what, query, AdminClient::get_call).await?, output)
}
