//! Implements `cordctl stats`, which shows call counts and the metrics derived from them.

use std::time::Duration;

use api_types::TenantName;
use clap::{Args, ValueEnum};
use config::is_local_time;
use proto::v1::{
    ChannelFilter, Counts, IntervalRecord, StatsRequest, VisitCounts, WorkCounts,
    admin_client::AdminClient,
};

use super::history_queries::{ChannelArgs, PeriodArgs};
use crate::{
    call_statistics::{
        DEFINITIONS, FigureRow, MESSAGE_COLUMNS, counts_or_zero, note_differing_visits,
        wait_quantile, with_figure_columns,
    },
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{impl_to_json, json_object},
    list_rendering::TableRow,
    local_time_parsing::{calendar, now_ms},
    object_names::NamedObjectKind,
    output_rendering::OutputRenderer,
    table_columns::TableColumn,
    time_formats::parse_seconds,
};

/// Show historical statistics, such as service level, abandonment and average handle time.
///
/// The output has one row per queue, agent, number, team or region. Without --from or --date, it
/// covers today in the tenant's time zone. Statistics are stored in
/// 15-minute intervals for 400 days, regardless of call volume. A team's statistics include an
/// agent's activity only for the time when the agent was a member of the team. In statistics
/// grouped by the caller's region, each call is counted once, with the first outcome that the
/// call reached (such as answered or abandoned). If a caller ID matches the prefixes of several
/// regions, the call counts towards the region with the longest matching prefix.
///
/// Only calls count unless you pass --channel. With `--channel all`, an agent's occupancy includes
/// chat, SMS and e-mail, and counts time with several contacts once.
///
/// JSON output is an object whose `rows` array holds the statistics, with the time of the query
/// in `at_ms` and the grouping (such as `queue`) in `subject`. If statistics for part of the
/// requested period have expired or were lost in a restore from backup, cordctl prints a
/// warning and sets the JSON field `complete` to false.
///
/// Each row of statistics in the JSON output has these fields:
///
/// - `subject`, `name`: The type (such as `queue` or `agent`) and the name of the item that the
///   statistics describe.
///
/// - `tenant`, `team`: The tenant that the statistics belong to and, for an agent's statistics,
///   the agent's team.
///
/// - `from_ms`, `until_ms`: The start and end of the period that the statistics cover.
///
/// - `offered`, `answered`, `abandoned` and the other call counters are described in the manual
///   page "Call detail records (CDRs) and events".
///
/// - `visits`, `work`: The visits to queues by their outcome, and the agents' work. The rates and
///   averages are computed from these.
///
/// - `state_ms`: The time that an agent spent in each state.
///
/// - `service_level_permille`, `abandonment_permille`, `occupancy_permille`: The service level,
///   abandonment rate and agent occupancy, in thousandths.
///
/// - `asa_ms`, `aht_ms`: The average speed of answer (ASA) and the average handle time (AHT).
///
/// - `mean_mark_hundredths`: The average customer satisfaction (CSAT) score, multiplied by 100.
///
/// - `wait_p50`, `wait_p95`: The 50th and 95th percentiles of the callers' wait time. Each
///   wait-time percentile is a range from `at_least_ms` to `below_ms`, where `below_ms` is
///   `null` if the range has no upper bound.
///
/// The JSON fields `waits` and `handles` are non-cumulative histograms of wait time and handle
/// time. The exclusive upper bounds of the wait-time and handle-time histogram buckets are 0.5,
/// 1, 2, 3, 5, 7.5, 10, 15, 20, 30 and 45 seconds; 1, 1.5, 2, 3, 5, 7.5, 10, 15 and 30 minutes;
/// and 1, 2 and 4 hours. The last bucket of the wait-time and handle-time histograms has no
/// upper bound.
#[derive(Debug, Args)]
#[command(after_help = DEFINITIONS)]
pub(crate) struct StatsArgs {
    /// Whether to group the statistics by queue, agent, dialled number, team or caller region.
    #[arg(value_enum, ignore_case = true)]
    subject: StatsSubject,
    /// Show only the queue, agent, number, team or region with this name.
    name: Option<String>,
    #[command(flatten)]
    channel: ChannelArgs,
    #[command(flatten)]
    period: PeriodArgs,
    /// Show one row per 15-minute interval instead of totals for the period.
    #[arg(long)]
    intervals: bool,
    /// Show one row per interval of this length: `15m`, `30m` or `1h`.
    #[arg(long, value_name = "DURATION", value_parser = parse_interval_minutes)]
    interval: Option<u32>,
}

/// The type of object by which statistics are grouped.
#[derive(Debug, Clone, Copy, PartialEq, Eq, ValueEnum)]
pub(crate) enum StatsSubject {
    /// Statistics per queue.
    #[value(alias = "queues")]
    Queue,
    /// Statistics per agent.
    #[value(alias = "agents")]
    Agent,
    /// Statistics per dialled number (DID).
    #[value(alias = "numbers")]
    Number,
    /// Statistics per team of agents.
    #[value(alias = "teams")]
    Team,
    /// Statistics per caller region, based on the caller ID prefix.
    #[value(alias = "regions")]
    Region,
}

pub(crate) const EXAMPLES: &str = "\
cordctl stats queue --from today
cordctl stats queue support --date yesterday --interval 30m
cordctl stats agent --from monday --sort-by=-occupancy
cordctl stats team --from 2026-01-01
cordctl stats agent --channel all
";

const DAY_MS: u64 = 24 * 3_600_000;

/// A row of statistics, and the channels that it counts. Unlike an interval record, it is printed with
/// its tenant.
struct StatsRow(IntervalRecord, ChannelFilter);

impl_to_json! { StatsRow as it => tenant: Tenant = it.0.tenant, interval: Flatten = it.0 }

pub(crate) async fn run(
    asked: StatsArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let StatsArgs { subject, name, channel, period, intervals, interval } = asked;
    let [mut from, until, date] = period.into_fields();
    if from.is_empty() && date.is_empty() {
        "today".clone_into(&mut from);
    }
    let (from_ms, until_ms) = match calendar("").parse_period(&from, &until, &date) {
        Ok(period) => period,
        // The order of a local time and a timestamp depends on the tenant's time zone.
        Err(_) if is_local_time(&from) != is_local_time(&until) => (now_ms(), now_ms()),
        Err(_) => {
            return Err(CliError::Usage("stats: --from must be earlier than --until".to_owned()));
        }
    };
    let (subject_name, object_kind) = match subject {
        StatsSubject::Queue => ("queue", NamedObjectKind::Queue),
        StatsSubject::Agent => ("agent", NamedObjectKind::Agent),
        StatsSubject::Number => ("number", NamedObjectKind::NUMBER),
        StatsSubject::Team => ("team", NamedObjectKind::Document("Team")),
        StatsSubject::Region => ("region", NamedObjectKind::Document("Region")),
    };
    let request = StatsRequest {
        together: false,
        subject: subject_name.to_owned(),
        name: name.clone().unwrap_or_default(),
        from,
        until,
        date,
        from_ms: from_ms.max(1),
        until_ms,
        intervals: intervals || interval.is_some(),
        interval_minutes: interval.unwrap_or(0),
        channel: channel.filter().into(),
    };
    // Extend the timeout by 100 ms per day of the requested period. A large contact centre can need
    // that long to aggregate one day's statistics.
    let end_ms = if until_ms == 0 { now_ms() } else { until_ms };
    let days = end_ms.saturating_sub(from_ms) / DAY_MS;
    cluster.extend_timeout(Duration::from_millis(100 * days));
    let what = format!("stats {subject_name} {}", request.name).trim_end().to_owned();
    let response = cluster.send(&what, request, AdminClient::get_stats).await?;
    if !response.complete {
        eprintln!(
            "cordctl: {what}: the statistics are incomplete because data for part of this period has expired or was \
             lost"
        );
    }
    if response.rows.is_empty() {
        NamedObjectKind::check_all_exist(&what, [(object_kind, &name)], cluster).await?;
    }

    let rows = output
        .sorted(response.rows.into_iter().map(|row| StatsRow(row, channel.filter())).collect())?;
    let json = json_object! { response => subject = subject_name, at_ms, complete, rows = rows };
    let asked = cluster.tenant_scope();
    output.show_rows(&json, &rows, |page| {
        page.row_table(asked, &rows);
        note_differing_visits(page, &rows);
    })
}

fn parse_interval_minutes(text: &str) -> Result<u32, String> {
    match parse_seconds(text) {
        Ok(seconds @ (900 | 1_800 | 3_600)) => Ok(seconds / 60),
        _ => Err(format!("invalid interval {text:?}; use 15m, 30m or 1h")),
    }
}

impl StatsRow {
    fn counts(&self) -> &Counts {
        counts_or_zero(&self.0.counts)
    }
}

impl FigureRow for StatsRow {
    fn visits(&self) -> Option<VisitCounts> {
        (!matches!(self.0.subject.as_str(), "agent" | "team")).then(|| self.counts().visits())
    }

    fn work(&self) -> Option<WorkCounts> {
        (!matches!(self.0.subject.as_str(), "number" | "region")).then(|| self.counts().work())
    }

    fn events(&self) -> [u64; 3] {
        [self.counts().offered, self.counts().answered, self.counts().abandoned]
    }
}

/// Columns that do not apply to agents and teams, because they describe callers in a queue.
const HIDDEN_FOR_AGENTS: [&str; 12] = [
    "ABANDONED",
    "SHORT",
    "SL",
    "ASA",
    "ABANDONMENT",
    "P50 WAIT",
    "P95 WAIT",
    "CALLBACKS ASKED",
    "CALLBACKS DONE",
    "OVERFLOWED",
    "REFUSED",
    "REPEATED",
];
/// Columns that apply only to agents and teams.
const AGENT_ONLY_COLUMNS: [&str; 4] = ["TALK", "HOLD", "WRAP-UP", "OCCUPANCY"];
/// Columns hidden when statistics are grouped by dialled number or caller region. These metrics,
/// such as handle time and transfers, do not apply to those groups.
const HIDDEN_FOR_NUMBERS: [&str; 8] = [
    "AHT",
    "RONA",
    "TRANSFERS IN",
    "TRANSFERS OUT",
    "CALLBACKS ASKED",
    "CALLBACKS DONE",
    "MARK",
    "MARKS",
];

impl TableRow for StatsRow {
    const COLUMNS: &'static [TableColumn<Self>] = with_figure_columns![
        TableColumn::text("NAME", |it| it.0.name.clone()),
        TableColumn::timestamp("FROM", |it| Some(it.0.from_ms)),
        TableColumn::<Self>::timestamp("UNTIL", |it| Some(it.0.until_ms)).wide(),
        TableColumn::count("OFFERED", |it| Some(it.counts().offered)),
        TableColumn::count("ANSWERED", |it| Some(it.counts().answered)),
        TableColumn::count("ABANDONED", |it| Some(it.counts().abandoned)),
        TableColumn::<Self>::count("SHORT", |it| Some(it.counts().abandoned_short))
            .titled("SHORT ABANDONS")
            .wide(),
        TableColumn::percentage("SL", |it| it.counts().service_level_permille()),
        TableColumn::duration("ASA", |it| it.counts().asa_ms()),
        TableColumn::duration("AHT", |it| it.counts().aht_ms()),
        TableColumn::<Self>::percentage("ABANDONMENT", |it| it.counts().abandonment_permille())
            .wide(),
        TableColumn::<Self>::range("P50 WAIT", "-", |it| wait_quantile(it.counts(), 500)).wide(),
        TableColumn::range("P95 WAIT", "-", |it| wait_quantile(it.counts(), 950)),
        TableColumn::duration("TALK", |it| Some(it.counts().talk_ms)),
        TableColumn::<Self>::duration("HOLD", |it| Some(it.counts().hold_ms)).wide(),
        TableColumn::<Self>::duration("WRAP-UP", |it| Some(it.counts().wrap_up_ms)).wide(),
        TableColumn::percentage("OCCUPANCY", |it| it.counts().occupancy_permille()),
        TableColumn::<Self>::mean("MARK", |it| it.counts().mean_csat_hundredths())
            .titled("CSAT")
            .wide(),
        TableColumn::<Self>::count("MARKS", |it| Some(it.counts().marks))
            .titled("CSAT RESPONSES")
            .wide(),
        TableColumn::<Self>::count("RONA", |it| Some(it.counts().rona)).wide(),
        TableColumn::<Self>::count("TRANSFERS IN", |it| Some(it.counts().transferred_in)).wide(),
        TableColumn::<Self>::count("TRANSFERS OUT", |it| Some(it.counts().transferred_out)).wide(),
        TableColumn::<Self>::count("CALLBACKS ASKED", |it| Some(it.counts().callbacks_asked))
            .titled("CALLBACKS REQUESTED")
            .wide(),
        TableColumn::<Self>::count("CALLBACKS DONE", |it| Some(it.counts().callbacks_done)).wide(),
        TableColumn::<Self>::count("REPEATED", |it| Some(it.counts().repeated_callers))
            .titled("REPEAT CALLERS")
            .wide(),
        TableColumn::<Self>::count("OVERFLOWED", |it| Some(it.counts().overflowed)).wide(),
        TableColumn::<Self>::count("REFUSED", |it| Some(it.counts().refused)).wide(),
        TableColumn::duration("FIRST REPLY", |it| it.counts().mean_first_reply_ms()),
        TableColumn::count("MESSAGES IN", |it| Some(it.counts().messages_received)),
        TableColumn::count("MESSAGES OUT", |it| Some(it.counts().messages_sent)),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.0.tenant).display_name()
    }

    fn has_column(header: &str, rows: &[Self]) -> bool {
        if rows.first().is_some_and(|row| !row.has_figure(header)) {
            return false;
        }
        if MESSAGE_COLUMNS.contains(&header) {
            return rows.first().is_some_and(|row| !row.1.is_calls_only());
        }
        match rows.first().map(|row| row.0.subject.as_str()) {
            Some("agent" | "team") => !HIDDEN_FOR_AGENTS.contains(&header),
            Some("number" | "region") => {
                !HIDDEN_FOR_NUMBERS.contains(&header) && !AGENT_ONLY_COLUMNS.contains(&header)
            }
            _ => !AGENT_ONLY_COLUMNS.contains(&header) && header != "REPEATED",
        }
    }
}
