//! Implements `cordctl contact performance`.

use clap::Args;
use proto::v1::{
    GetPerformanceReportRequest, PerformanceRow, VisitCounts, WorkCounts,
    history_client::HistoryClient,
};

use crate::{
    call_statistics::{FigureRow, MESSAGE_COLUMNS, note_differing_visits, with_figure_columns},
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    commands::history_queries::{ChannelArgs, PeriodArgs},
    json_output::{impl_to_json, json_object},
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, TenantScope},
    table_columns::{TableColumn, scaled},
    time_zone,
};

/// Report service level, ASA, AHT, abandonment, FCR and CSAT, by queue, agent or team and by interval.
///
/// The period is today unless you choose another. The figures are those of `cordctl stats`, and a
/// call appears in them when it has ended. `cordctl contact list --figure` lists the calls behind a
/// figure. Requires cluster version 15.
///
/// JSON output is an object with the period in `from_ms` and `until_ms`, an array of `rows`, and
/// their `total`. Each row has a `name`, its interval in `from_ms` and `until_ms`, and these fields.
/// A rate is from 0 to 1, and a rate or mean is `null` if it has no data.
///
/// - `offered`, `answered`, `abandoned`, `abandoned_short`, `within_threshold`: The number of calls
///   that entered the queue, and what happened to them. Agents and teams have only `offered` and `answered`.
///
/// - `visits`, `work`: The visits by their outcome, and the agents' work. The rates and averages are
///   computed from these.
///
/// - `service_level`, `abandonment_rate`, `asa_ms`, `aht_ms`: The service level, the abandonment
///   rate, the average speed of answer and the average handle time.
///
/// - `wait_ms`, `talk_ms`, `hold_ms`, `wrap_up_ms`: The times of the calls that were answered or ended in the interval.
///
/// - `first_contacts`, `resolved`, `first_contact_resolution`, `csat_responses`, `csat`: As in
///   `cordctl contact report`.
///
/// - `first_reply_ms`, `messages_received`, `messages_sent`: For chat, SMS and e-mail, the mean time to
///   the first reply, and the number of customers' messages and of replies.
#[derive(Debug, Args)]
pub(crate) struct PerformanceArgs {
    /// Show separate rows for each queue, agent, team or channel. Without --group-by, --interval and a
    /// filter, there is one row for each queue.
    #[arg(long, value_name = "SUBJECT", value_parser = ["queue", "agent", "team", "channel"])]
    group_by: Option<String>,
    /// Show separate rows for each interval in the tenant's time zone. Weeks start on Monday.
    #[arg(long, value_parser = ["15m", "30m", "hour", "day", "week", "month"])]
    interval: Option<String>,
    /// Count only this queue. Repeat the option or use commas for several.
    #[arg(long, value_delimiter = ',', conflicts_with_all = ["agent", "team"])]
    queue: Vec<String>,
    /// Count only this agent. Repeat the option or use commas for several.
    #[arg(long, value_delimiter = ',', conflicts_with = "team")]
    agent: Vec<String>,
    /// Count only the work that agents did in this team. Repeat the option or use commas for several.
    #[arg(long, value_delimiter = ',')]
    team: Vec<String>,
    #[command(flatten)]
    channel: ChannelArgs,
    #[command(flatten)]
    period: PeriodArgs,
}

impl_to_json! { PerformanceRow =>
    name, from_ms, until_ms, offered, answered, abandoned, abandoned_short, within_threshold,
    service_level, abandonment_rate, asa_ms, aht_ms, wait_ms, talk_ms, hold_ms, wrap_up_ms,
    first_contacts, resolved, first_contact_resolution, csat_responses, csat, first_reply_ms,
    messages_received, messages_sent, visits, work,
}

pub(super) async fn run(
    args: PerformanceArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    // The rows of a filter carry its name.
    let default_group = match (&args.agent[..], &args.team[..]) {
        ([_, ..], _) => "agent",
        (_, [_, ..]) => "team",
        _ if !args.queue.is_empty() || args.interval.is_none() => "queue",
        _ => "",
    };
    let [from, until, date] = args.period.into_fields();
    let (queue, queues) = one_or_several(args.queue);
    let (agent, agents) = one_or_several(args.agent);
    let (team, teams) = one_or_several(args.team);
    let has_list = queues.len() + agents.len() + teams.len() > 0;
    let mut request = GetPerformanceReportRequest {
        group_by: args.group_by.unwrap_or_else(|| default_group.to_owned()),
        interval: args.interval.unwrap_or_default(),
        queue,
        queues,
        agent,
        agents,
        team,
        teams,
        channel: args.channel.filter().into(),
        from,
        until,
        date,
        ..GetPerformanceReportRequest::default()
    };

    let mut rows = Vec::new();
    let report = loop {
        let mut page = cluster
            .send("contact performance", request.clone(), HistoryClient::get_performance_report)
            .await?;
        if has_list && page.names.is_empty() {
            return Err(CliError::Usage(
                "this node cannot limit a report to several names; upgrade it, or name only one"
                    .into(),
            ));
        }
        rows.extend(std::mem::take(&mut page.rows));
        if page.next_page_token.is_empty() {
            break page;
        }
        request.page_token = page.next_page_token;
    };

    let rows = output.sorted(rows)?;
    let total = report.total.unwrap_or_default();
    let json = json_object! { report =>
        tenant, group_by, interval, from_ms, until_ms, time_zone, rows = rows, total = total,
    };
    output.show_rows(&json, &rows, |page| {
        let mut rows = rows.clone();
        if rows.len() > 1 {
            rows.push(PerformanceRow { name: "(total)".to_owned(), ..total });
        }
        let [from, until] = [report.from_ms, report.until_ms].map(time_zone::format_timestamp);
        page.line(format!("From {from} until {until} ({})", time_zone::name()));
        page.row_table(TenantScope::One, &rows);
        note_differing_visits(page, &rows);
    })
}

/// Returns a filter as a request's single field, which every release reads, or else as its list.
fn one_or_several(mut names: Vec<String>) -> (String, Vec<String>) {
    let one = if names.len() == 1 { names.pop() } else { None };
    (one.unwrap_or_default(), names)
}

impl FigureRow for PerformanceRow {
    fn visits(&self) -> Option<VisitCounts> {
        self.visits
    }

    fn work(&self) -> Option<WorkCounts> {
        self.work
    }

    fn events(&self) -> [u64; 3] {
        [self.offered, self.answered, self.abandoned]
    }
}

impl TableRow for PerformanceRow {
    const COLUMNS: &'static [TableColumn<Self>] = with_figure_columns![
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::timestamp("FROM", |it| Some(it.from_ms)),
        TableColumn::count("OFFERED", |it| Some(it.offered)),
        TableColumn::count("ANSWERED", |it| Some(it.answered)),
        TableColumn::count("ABANDONED", |it| Some(it.abandoned)),
        TableColumn::percentage("SL", |it| scaled(it.service_level, 1_000.0)),
        TableColumn::percentage("ABANDONMENT", |it| scaled(it.abandonment_rate, 1_000.0)),
        TableColumn::duration("ASA", |it| it.asa_ms),
        TableColumn::duration("AHT", |it| it.aht_ms),
        TableColumn::percentage("FCR", |it| scaled(it.first_contact_resolution, 1_000.0)),
        TableColumn::mean("CSAT", |it| scaled(it.csat, 100.0)),
        TableColumn::<Self>::count("SHORT ABANDONS", |it| Some(it.abandoned_short)).wide(),
        TableColumn::<Self>::count("WITHIN THRESHOLD", |it| Some(it.within_threshold)).wide(),
        TableColumn::<Self>::count("FIRST CONTACTS", |it| Some(it.first_contacts)).wide(),
        TableColumn::<Self>::count("RESOLVED", |it| Some(it.resolved)).wide(),
        TableColumn::<Self>::count("CSAT RESPONSES", |it| Some(it.csat_responses)).wide(),
        TableColumn::duration("FIRST REPLY", |it| it.first_reply_ms),
        TableColumn::count("MESSAGES IN", |it| Some(it.messages_received)),
        TableColumn::count("MESSAGES OUT", |it| Some(it.messages_sent)),
    ];

    fn has_column(header: &str, rows: &[Self]) -> bool {
        let has_messages = |row: &Self| row.messages_received > 0 || row.first_reply_ms.is_some();
        (!MESSAGE_COLUMNS.contains(&header) || rows.iter().any(has_messages))
            && rows.first().is_none_or(|row| row.has_figure(header))
    }
}
