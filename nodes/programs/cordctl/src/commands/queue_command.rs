//! Implements `cordctl queue`, which lists, shows, closes and opens queues.

use api_types::{TenantName, call_statistics::permille};
use clap::{Args, Subcommand};
use proto::v1::{
    Channel, ChannelFilter, GetQueueRequest, ListQueuesRequest, QueueInfo, SwitchQueueRequest,
    WaitAccuracy, WaitingCall, admin_client::AdminClient,
};

use super::history_queries::ChannelArgs;
use crate::{
    call_statistics::{counts_or_zero, summarize_counts},
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{ToJson as _, impl_to_json, json_object},
    list_rendering::TableRow,
    local_time_parsing::{TimeArg, parse_time},
    output_rendering::{
        OutputRenderer, TenantScope, TextOutputBuffer, format_duration, format_percent, non_zero,
        or_dash, text_cell,
    },
    table_columns::TableColumn,
    time_zone,
};

/// Show live queue statistics, and open or close queues.
#[derive(Debug, Subcommand)]
pub(crate) enum QueueCommand {
    /// List queues with their live statistics.
    ///
    /// Service level (SL), average speed of answer (ASA) and abandonment cover the current
    /// 15-minute interval. The estimated wait time is a range, or `unknown` if too few calls have
    /// been handled or no agents are available.
    ///
    /// JSON output is an array with one object for each queue, with these fields:
    ///
    /// - `tenant`, `name`, `title`, `strategy`: The queue's tenant, name, display name and routing
    ///   strategy.
    ///
    /// - `channel`: `voice`, `chat`, `sms` or `email`. Without --channel, only the queues for calls
    ///   are listed. In the others, the numbers of calls count conversations.
    ///
    /// - `calls_waiting`: The number of queued calls that are not yet ringing an agent.
    ///
    /// - `calls_ringing` (also output as `calls_reserved`): The number of queued calls that are
    ///   ringing an agent, waiting for an external routing service or being called back.
    ///
    /// - `calls_in_line`: The number of all queued calls, which is `calls_waiting` plus
    ///   `calls_ringing`.
    ///
    /// - `calls_talking`: The number of the queue's calls that are connected to an agent.
    ///
    /// - `calls_offered`, `calls_answered`, `calls_abandoned`: The number of calls offered,
    ///   answered and abandoned since the queue was created.
    ///
    /// - `callbacks`: The number of pending callbacks in the queue.
    ///
    /// - `agents_ready`, `agents_logged_in`, `agents_total`: How many of the queue's agents are
    ///   ready, how many are logged in, and how many there are in total.
    ///
    /// - `longest_wait_ms`: How long the oldest call in the queue has waited.
    ///
    /// - `estimate`: The estimated wait time for a new call, as a range from `low_ms` to `high_ms`,
    ///   or `null` if unknown.
    ///
    /// - `open`, `closed_until_ms`: Whether the queue is open, and when a manual closure of the
    ///   queue ends.
    ///
    /// - `now`: The queue's statistics for the current 15-minute interval, in the format of
    ///   `cordctl stats`.
    List(QueueFilter),
    /// Show a queue's statistics, waiting calls and agents.
    ///
    /// Waiting calls are listed in the order in which they will be answered.
    ///
    /// JSON output is one object with the fields of `cordctl queue list`, plus the queue's `agents`
    /// in the format of `cordctl agent list`. The JSON array `waiting` has one object for each
    /// waiting call, with these fields:
    ///
    /// - `call`, `caller`: The call ID and the caller's phone number.
    ///
    /// - `position`, `priority`: The call's position and priority in the queue.
    ///
    /// - `waited_ms`, `estimate`: How long the call has waited, and the call's estimated wait time.
    ///
    /// - `offered`: True if the call is ringing an agent, waiting for an external routing service
    ///   or being called back.
    ///
    /// - `skills`: The skills that an agent currently needs to receive the call.
    ///
    /// - `tier`: The last tier (overflow group of agents) that can currently receive the call.
    ///
    /// - `waits_for`: The agent that the call is waiting for, if the call waits for one specific
    ///   agent.
    ///
    /// - `callback`: True if the caller has requested a callback instead of waiting on the line.
    ///
    /// The object `wait_accuracy` shows how often today's wait estimates held:
    ///
    /// - `estimated`, `within_estimate`, `error_ms`: The answered calls whose wait was estimated,
    ///   those answered within the upper bound, and the sum of the absolute errors of the median.
    ///
    /// - `announced`, `within_announcement`: The answered calls to which a wait was announced, and
    ///   those answered within that time.
    ///
    /// - `abandoned_overdue`: The callers who hung up after the announced wait had passed.
    #[command(alias = "get")]
    Show {
        /// Queue name.
        name: String,
        /// Maximum number of waiting calls to show, or 0 for all.
        #[arg(long, value_name = "N", default_value_t = 0)]
        limit: u32,
    },
    /// Close a queue temporarily, overriding its opening hours.
    ///
    /// New calls are treated as out-of-hours calls until the queue reopens, by default at midnight.
    Close {
        /// Queue name.
        name: String,
        /// Time at which the manual closure ends, in the contact centre's time zone, such as 18:00
        /// or "tomorrow 9:00".
        #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true, default_value = "tomorrow 0:00")]
        until: TimeArg,
    },
    /// Reopen a queue that was closed with `cordctl queue close`, so that the queue follows its
    /// opening hours again.
    Open {
        /// Queue name.
        name: String,
    },
}

/// Filters of `cordctl queue list`. A queue must match all of them.
#[derive(Debug, Default, Args)]
pub(crate) struct QueueFilter {
    /// Show only queues with waiting calls.
    #[arg(long)]
    waiting: bool,
    /// Show only queues with no ready agents.
    #[arg(long)]
    unstaffed: bool,
    /// Show only queues that are currently open.
    #[arg(long, conflicts_with = "closed")]
    open: bool,
    /// Show only queues that are currently closed.
    #[arg(long)]
    closed: bool,
    #[command(flatten)]
    channel: ChannelArgs,
}

pub(crate) const EXAMPLES: &str = "\
cordctl queue list --sort-by=-waiting                   # longest queue first
cordctl queue list
cordctl queue list --waiting --unstaffed                # queues with waiting calls but no ready agent
cordctl queue list -o csv > queues.csv
cordctl queue show support
cordctl queue show support --limit 10 --watch
cordctl queue close support --until 14:00
cordctl queue open support
";

/// The text shown in place of a queue's estimated wait time when the server has no estimate.
const UNKNOWN: &str = "unknown";

/// The lower and upper bound of the estimated wait time, for a queued caller or for one who would
/// join the queue now.
#[derive(Clone, Copy)]
struct WaitEstimate {
    low_ms: u64,
    high_ms: u64,
}

impl_to_json! { WaitEstimate => low_ms, high_ms }

impl_to_json! { WaitAccuracy =>
    estimated, within_estimate, error_ms, announced, within_announcement, abandoned_overdue,
}

impl_to_json! { QueueInfo as it =>
    tenant: Tenant, name, title: Nullable, strategy, calls_waiting = it.waiting,
    calls_reserved = it.offered, calls_ringing = it.offered, calls_in_line = calls_in_line(it),
    calls_talking = it.talking, agents_ready, agents_logged_in, agents_total, longest_wait_ms,
    calls_offered, calls_answered, calls_abandoned, open, closed_until_ms: Nullable, callbacks,
    estimate = estimate(it.estimate_low_ms, it.estimate_high_ms), now = counts_or_zero(&it.now),
    channel = it.channel().word(),
}

impl_to_json! { WaitingCall as it =>
    call, caller, waited_ms, position, offered, priority, skills: Nullable, tier,
    waits_for: Nullable, callback, estimate = estimate(it.estimate_low_ms, it.estimate_high_ms),
}

pub(crate) async fn run(
    command: QueueCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        QueueCommand::List(filter) => list(&filter, cluster, output).await,
        QueueCommand::Show { name, limit } => show(name, limit, cluster, output).await,
        QueueCommand::Close { name, until } => {
            open_or_close("queue close", name, until.text(), cluster, output).await
        }
        QueueCommand::Open { name } => {
            open_or_close("queue open", name, String::new(), cluster, output).await
        }
    }
}

async fn open_or_close(
    what: &str,
    name: String,
    until: String,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let queue = cluster
        .send(what, SwitchQueueRequest { name, until, until_ms: 0 }, AdminClient::switch_queue)
        .await?;
    output.show(&queue.to_json(), |page| {
        page.row_table(cluster.tenant_scope(), std::slice::from_ref(&queue));
        draw_manual_closure(page, &queue);
    })
}

fn draw_manual_closure(page: &mut TextOutputBuffer, queue: &QueueInfo) {
    if let Some(until) = non_zero(queue.closed_until_ms) {
        page.pairs([(
            "closed manually until",
            text_cell(format!("{} ({})", time_zone::format_timestamp(until), time_zone::name())),
        )]);
    }
}

pub(super) async fn fetch(
    cluster: &mut ClusterConnection,
    channel: ChannelFilter,
) -> Result<Vec<QueueInfo>, CliError> {
    let request = ListQueuesRequest { channel: channel.into() };
    Ok(cluster.send("queue list", request, AdminClient::list_queues).await?.queues)
}

async fn list(
    filter: &QueueFilter,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let queues = fetch(cluster, filter.channel.filter())
        .await?
        .into_iter()
        .filter(|queue| matches_filter(queue, filter))
        .collect();
    output.list(cluster.tenant_scope(), queues)
}

fn matches_filter(queue: &QueueInfo, filter: &QueueFilter) -> bool {
    let QueueFilter { waiting, unstaffed, open, closed, .. } = *filter;
    let is_wanted = |requested: bool, holds: bool| !requested || holds;
    is_wanted(waiting, calls_in_line(queue) > 0)
        && is_wanted(unstaffed, queue.agents_ready == 0)
        && is_wanted(open, queue.open)
        && is_wanted(closed, !queue.open)
}

pub(super) async fn show(
    name: String,
    limit: u32,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = format!("queue show {name}");
    let detail =
        cluster.send(&what, GetQueueRequest { name, limit }, AdminClient::get_queue).await?;
    let info = detail.info.unwrap_or_default();
    let json = json_object! { detail =>
        info: Flatten = info, waiting, agents, wait_accuracy = info.wait_accuracy.unwrap_or_default(),
    };
    let queue = std::slice::from_ref(&info);
    output.show_rows(&json, queue, |page| {
        page.row_table(cluster.tenant_scope(), queue);
        draw_manual_closure(page, &info);
        page.line("");
        draw_statistics(page, &info);
        draw_wait_accuracy(page, &info);
        page.line("");
        page.row_table(TenantScope::One, &detail.waiting);
        page.line("");
        // The agents belong to the queue's tenant, so no tenant column is needed.
        page.row_table(TenantScope::One, &detail.agents);
    })
}

impl TableRow for QueueInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::<Self>::text("TITLE", |it| it.title.clone()).wide(),
        TableColumn::text("OPEN", |it| if it.open { "yes" } else { "no" }.to_owned()),
        TableColumn::count("WAITING", |it| Some(it.waiting.into())),
        TableColumn::count("RINGING", |it| Some(it.offered.into())),
        TableColumn::<Self>::count("CALLBACKS", |it| Some(it.callbacks.into())).wide(),
        TableColumn::count("TALKING", |it| Some(it.talking.into())),
        TableColumn::count("READY", |it| Some(it.agents_ready.into())),
        TableColumn::<Self>::count("LOGGED IN", |it| Some(it.agents_logged_in.into())).wide(),
        TableColumn::count("AGENTS", |it| Some(it.agents_total.into())),
        TableColumn::duration("LONGEST", |it| Some(it.longest_wait_ms)),
        TableColumn::range("ESTIMATE", UNKNOWN, |it| {
            estimate(it.estimate_low_ms, it.estimate_high_ms).map(WaitEstimate::range)
        }),
        TableColumn::percentage("SL", |it| counts_or_zero(&it.now).service_level_permille()),
        TableColumn::<Self>::duration("ASA", |it| counts_or_zero(&it.now).asa_ms()).wide(),
        TableColumn::<Self>::percentage("ABANDONMENT", |it| {
            counts_or_zero(&it.now).abandonment_permille()
        })
        .wide(),
        TableColumn::<Self>::text("STRATEGY", |it| it.strategy.clone()).wide(),
        TableColumn::text("CHANNEL", |it| it.channel().word().to_owned()),
    ];
    const HAS_TENANT: bool = true;

    fn has_column(header: &str, rows: &[Self]) -> bool {
        header != "CHANNEL" || rows.iter().any(|queue| queue.channel() != Channel::Voice)
    }

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

/// Appends a queue's statistics for the current interval and its all-time totals to the text
/// output.
fn draw_statistics(page: &mut TextOutputBuffer, queue: &QueueInfo) {
    let now = counts_or_zero(&queue.now);
    let QueueInfo { calls_offered, calls_answered, calls_abandoned, .. } = queue;
    let level = or_dash(now.service_level_permille().map(format_percent));
    page.pairs([
        ("current interval", text_cell(summarize_counts(now))),
        ("service level", text_cell(format!("{level} answered within the threshold"))),
        ("ASA", text_cell(or_dash(now.asa_ms().map(format_duration)))),
        ("AHT", text_cell(or_dash(now.aht_ms().map(format_duration)))),
        ("abandonment", text_cell(or_dash(now.abandonment_permille().map(format_percent)))),
        (
            "callbacks",
            text_cell(format!(
                "{} requested, {} completed",
                now.callbacks_asked, now.callbacks_done
            )),
        ),
        (
            "all-time totals",
            text_cell(format!(
                "offered {calls_offered}, answered {calls_answered}, abandoned {calls_abandoned}"
            )),
        ),
    ]);
}

/// Appends how often today's estimated and announced waits held.
fn draw_wait_accuracy(page: &mut TextOutputBuffer, queue: &QueueInfo) {
    let Some(today) = queue.wait_accuracy else { return };
    let share = |held: u64, calls: u64| {
        let percent = permille(held, calls).map(format_percent);
        text_cell(or_dash(percent.map(|it| format!("{it} ({held} of {calls} today)"))))
    };
    let mean_error = today.error_ms.checked_div(today.estimated).map(format_duration);

    page.line("");
    page.pairs([
        ("answered within estimate", share(today.within_estimate, today.estimated)),
        ("mean error of estimate", text_cell(or_dash(mean_error))),
        ("answered within announced wait", share(today.within_announcement, today.announced)),
        ("abandoned after announced wait", text_cell(today.abandoned_overdue.to_string())),
    ]);
}

impl TableRow for WaitingCall {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::count("POSITION", |it| Some(it.position.into())),
        TableColumn::text("CALL", |it| it.call.clone()),
        TableColumn::text("CALLER", |it| it.caller.clone()),
        TableColumn::duration("WAITED", |it| Some(it.waited_ms)),
        TableColumn::<Self>::count("PRIORITY", |it| {
            (it.priority > 0).then_some(it.priority.into())
        })
        .wide(),
        TableColumn::text("SKILLS", |it| it.skills.clone()),
        TableColumn::<Self>::count("TIER", |it| (it.tier > 0).then_some(it.tier.into())).wide(),
        TableColumn::text("WAITS FOR", |it| it.waits_for.clone()),
        TableColumn::<Self>::text("CALLBACK", |it| if it.callback { "yes" } else { "" }.to_owned())
            .wide(),
        TableColumn::range("ESTIMATE", UNKNOWN, |it| {
            estimate(it.estimate_low_ms, it.estimate_high_ms).map(WaitEstimate::range)
        }),
        TableColumn::text("OFFERED", |it| if it.offered { "ringing" } else { "" }.to_owned()),
    ];

    fn name(&self) -> String {
        self.call.clone()
    }
}

impl WaitEstimate {
    fn range(self) -> (u64, Option<u64>) {
        (self.low_ms, Some(self.high_ms))
    }
}

fn estimate(low_ms: u64, high_ms: u64) -> Option<WaitEstimate> {
    // The server sends zero for both bounds when it has no wait time estimate.
    (low_ms > 0 || high_ms > 0).then_some(WaitEstimate { low_ms, high_ms })
}

/// Returns the number of callers whom no agent has answered yet, including those being offered.
const fn calls_in_line(queue: &QueueInfo) -> u32 {
    queue.waiting.saturating_add(queue.offered)
}
