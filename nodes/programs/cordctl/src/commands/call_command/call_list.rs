//! Implements `cordctl call list` and its filters.

use clap::{
    Args,
    builder::{PossibleValue, PossibleValuesParser},
};
use proto::{
    RefusalCause,
    v1::{CallInfo, ListCallsRequest, admin_client::AdminClient},
};

use super::ended_call_search;
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::ToJson as _,
    list_rendering::matches_any,
    object_names::NamedObjectKind,
    output_rendering::{OutputRenderer, non_empty},
    time_formats::parse_seconds,
};

/// Filters of `cordctl call list`. A call must match all of them.
#[derive(Debug, Default, Args)]
pub(crate) struct CallFilter {
    /// Show only calls in this queue.
    #[arg(long)]
    queue: Option<String>,
    /// List ended calls, newest first, followed by calls that gateways rejected. cordctl searches
    /// all call detail records (CDRs) that the nodes hold, and says on stderr how far back they
    /// reach. If the cluster has several tenants, only recent calls are searched unless you select
    /// a tenant with --tenant.
    #[arg(long)]
    ended: bool,
    /// List only the calls that were turned away in the last seven days, for example because of an
    /// unknown number, a limit, an overload or a block list.
    #[arg(long, visible_alias = "rejected", conflicts_with_all = FILTERS)]
    refused: bool,
    /// Show only rejected calls with this cause. Use with --refused.
    #[arg(long, requires = "refused", conflicts_with_all = FILTERS, value_parser = refusal_causes())]
    cause: Option<String>,
    /// Maximum number of calls to show.
    #[arg(long, value_name = "N", default_value_t = LIMIT_DEFAULT)]
    limit: u32,
    /// Show only calls in these states (comma-separated).
    #[arg(long, value_delimiter = ',', ignore_case = true, value_parser = call_states())]
    state: Vec<String>,
    /// Show only calls handled by this agent.
    #[arg(long)]
    agent: Option<String>,
    /// Show only calls to this dialled number (DID).
    #[arg(long)]
    number: Option<String>,
    /// Show only calls whose caller ID contains these digits.
    #[arg(long, value_name = "DIGITS")]
    caller: Option<String>,
    /// Show only calls handled by the SIP gateway with this ID.
    #[arg(long)]
    gateway: Option<String>,
    /// Show only calls that ended with these outcomes (comma-separated). Use with --ended.
    #[arg(long, value_delimiter = ',', ignore_case = true, value_parser = PossibleValuesParser::new(OUTCOMES))]
    outcome: Vec<String>,
    /// Show only calls that have waited at least this long, such as 2m, including time spent in the
    /// IVR.
    #[arg(long, value_name = "DURATION", value_parser = parse_seconds)]
    waited: Option<u32>,
}

/// The `cordctl call list` options that conflict with `--refused`, because its rows are groups
/// of calls.
const FILTERS: [&str; 9] =
    ["ended", "queue", "state", "agent", "number", "caller", "gateway", "outcome", "waited"];

/// The call states that `call list` shows, each with its help text.
const CALL_STATES: [(&str, &str); 12] = [
    ("in-flow", "The caller is in an IVR flow or voicemail"),
    ("waiting", "The caller is waiting in a queue"),
    ("asking", "An external routing service is choosing an agent"),
    ("offered", "An agent's phone is ringing"),
    ("calling", "The customer is being dialled for a callback"),
    ("moving", "A transfer or forwarding destination is ringing"),
    ("talking", "The call is connected"),
    ("held", "The caller is on hold"),
    ("consulting", "The agent is consulting another party"),
    ("conference", "The call is a three-way conference"),
    ("leaving", "A final prompt is playing before the call is disconnected"),
    ("ended", "The call has ended; ended calls are listed only with --ended"),
];

const OUTCOMES: [&str; 4] = ["completed", "abandoned", "refused", "failed"];

pub(super) const LIST_COMMAND: &str = "call list";
const LIMIT_DEFAULT: u32 = 1000;

pub(super) async fn run(
    filter: &CallFilter,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let CallFilter { ended, refused, .. } = *filter;
    // If cordctl filters or sorts the calls itself, it must request all of them from the server and
    // apply `--limit` afterwards.
    let is_arranged = output.options.sort_by.is_some() || output.options.selector.is_some();
    let needs_all_calls = filter.filters_locally() || is_arranged;
    let limit = if needs_all_calls { u32::MAX } else { filter.limit };
    let queue = filter.queue.clone().unwrap_or_default();
    let request = ListCallsRequest {
        queue,
        ended,
        refused: refused || ended,
        limit,
        ..ListCallsRequest::default()
    };
    let response = if ended {
        // The node's caller and agent filters match more calls than those of cordctl, so they only
        // reduce what is sent.
        let [caller, agent] =
            [&filter.caller, &filter.agent].map(|it| it.clone().unwrap_or_default());
        let is_wanted = |call: &CallInfo| matches_filter(call, filter);
        let limit = match filter.limit {
            _ if is_arranged => u32::MAX,
            0 if needs_all_calls => u32::MAX,
            0 => LIMIT_DEFAULT,
            limit => limit,
        };
        let request = ListCallsRequest { caller, agent, ..request };
        ended_call_search::search(request, is_wanted, limit as usize, cluster).await?
    } else {
        cluster.send(LIST_COMMAND, request, AdminClient::list_calls).await?
    };
    let mut refusals = response.refused;
    if refused {
        // Unlike `ListRejectedCalls`, `ListCalls` also works with nodes of earlier releases.
        refusals.retain(|row| matches_exactly(filter.cause.as_deref(), Some(&row.cause)));
        return output.list(cluster.tenant_scope(), refusals);
    }
    let calls = response.calls.into_iter().filter(|call| matches_filter(call, filter));
    let mut calls = output.sorted(output.selected(calls.collect())?)?;
    if needs_all_calls && filter.limit > 0 {
        calls.truncate(filter.limit as usize);
    }
    if calls.is_empty() {
        check_filter_names(filter, cluster).await?;
    }
    let scope = cluster.tenant_scope();
    output.show_rows(&calls.to_json(), &calls, |page| {
        page.row_table(scope, &calls);
        if !refusals.is_empty() && !filter.filters_locally() {
            page.line("");
            page.row_table(scope, &refusals);
        }
    })
}

/// Checks that the queue, agent, number and gateway named in the filter exist, because an empty
/// call list may be caused by a typo.
async fn check_filter_names(
    filter: &CallFilter,
    cluster: &mut ClusterConnection,
) -> Result<(), CliError> {
    let CallFilter { queue, agent, number, gateway, .. } = filter;
    let names = [
        (NamedObjectKind::Queue, queue),
        (NamedObjectKind::Agent, agent),
        (NamedObjectKind::NUMBER, number),
        (NamedObjectKind::Gateway, gateway),
    ];
    NamedObjectKind::check_all_exist(LIST_COMMAND, names, cluster).await
}

impl CallFilter {
    /// Returns true if cordctl filters the calls itself and must therefore fetch more calls than it
    /// shows.
    fn filters_locally(&self) -> bool {
        let Self { state, agent, number, caller, gateway, outcome, waited, .. } = self;
        let named = [agent, number, caller, gateway].iter().any(|name| name.is_some());
        named || waited.is_some() || !state.is_empty() || !outcome.is_empty()
    }
}

/// Returns true if the call matches the filter. The server has already filtered by queue.
fn matches_filter(call: &CallInfo, filter: &CallFilter) -> bool {
    matches_any(&filter.state, &call.state)
        && matches_any(&filter.outcome, &call.outcome)
        && matches_exactly(filter.agent.as_deref(), non_empty(call.agent.as_str()))
        && matches_exactly(filter.number.as_deref(), Some(&call.number))
        && matches_exactly(filter.gateway.as_deref(), non_empty(call.gateway.as_str()))
        && filter.caller.as_ref().is_none_or(|digits| call.caller.contains(digits))
        && filter.waited.is_none_or(|seconds| call.waited_ms >= u64::from(seconds) * 1000)
}

/// Returns true if the value equals the requested value, or if the filter is unset.
fn matches_exactly(wanted: Option<&str>, value: Option<&str>) -> bool {
    wanted.is_none() || wanted == value
}

fn refusal_causes() -> PossibleValuesParser {
    PossibleValuesParser::new(RefusalCause::ALL.map(RefusalCause::name))
}

fn call_states() -> PossibleValuesParser {
    PossibleValuesParser::new(CALL_STATES.map(|(name, help)| PossibleValue::new(name).help(help)))
}
