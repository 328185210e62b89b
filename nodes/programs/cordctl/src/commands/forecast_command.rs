//! Implements `cordctl forecast`, which shows forecasts and staffing plans and manages their history.

mod forecast_views;
mod publication;

use std::time::Duration;

use clap::{ArgGroup, Args, Subcommand, value_parser};
use proto::v1::{
    DeleteForecastHistoryRequest, GetForecastRequest, ListForecastOverridesRequest,
    ListForecastsRequest, SetForecastOverrideRequest, SimulateStaffingRequest,
    forecasts_client::ForecastsClient,
};

use super::{
    confirmation_prompt,
    planning_import::{self, PLANNING_TIMEOUT, PlanningFileArgs},
};
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    json_output::{ToJson as _, json_object},
    local_time_parsing::parse_day,
    output_rendering::{OutputRenderer, TenantScope},
    time_formats::parse_seconds,
};

/// The time that a simulation may take, in addition to [`PLANNING_TIMEOUT`].
const SIMULATION_TIMEOUT: Duration = Duration::from_secs(180);

/// Forecast the calls of queues and the agents that they need.
///
/// The commands cover one tenant, which is `main` unless you pass --tenant. Dates are days in the
/// tenant's time zone, such as `2027-03-02`.
#[derive(Debug, Subcommand)]
pub(crate) enum ForecastCommand {
    /// Show a queue's expected calls, and the needed and planned agents of each interval.
    ///
    /// The table ends with each day's total, the past error and the assumptions. Warnings go to
    /// stderr. JSON output is an array with one object for each interval, with these fields:
    ///
    /// - `start`: The start as an RFC 3339 time with the tenant's UTC offset.
    ///
    /// - `calls`, `calls_low`, `calls_high`: The expected calls and their likely range.
    ///
    /// - `actual_calls`: The calls that arrived, or null until the interval has ended.
    ///
    /// - `published_calls`: The calls of the published forecast, or null without one.
    ///
    /// - `aht_seconds`: The expected average handle time.
    ///
    /// - `agents_needed`: The agents to plan, including shrinkage.
    ///
    /// - `agents_planned`, `service_level`: The agents on shift, and their predicted service level
    ///   from 0 to 1. Both are null without shifts.
    Show {
        /// Queue name.
        queue: String,
        #[command(flatten)]
        day: DayArgs,
        /// Number of days to show.
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u32).range(1..=84))]
        days: u32,
        #[command(flatten)]
        what_if: WhatIfArgs,
    },
    /// List the expected calls and the needed and planned hours of every queue.
    ///
    /// JSON output is an array of objects with `queue`, `channel`, `calls`, `hours_needed`,
    /// `hours_planned`, `hours_understaffed`, the last four weeks' `error` and `last_week_error` (0.1
    /// means 10%), and `problem`, which says why a queue has no forecast.
    List {
        #[command(flatten)]
        day: DayArgs,
        /// Number of days to sum up.
        #[arg(long, value_name = "N", default_value_t = 7, value_parser = value_parser!(u32).range(1..=84))]
        days: u32,
    },
    /// Run a day's forecast and shifts through the routing code, with all queues that share agents.
    ///
    /// JSON output is an array with one object for each interval, with `start`, `calls`,
    /// `service_level` and `abandonment_rate` (from 0 to 1), and `asa_seconds`.
    Simulate {
        /// Queue name.
        queue: String,
        #[command(flatten)]
        day: DayArgs,
    },
    /// Import queues' history from another system.
    ///
    /// The file has the columns `start`, `calls` and optionally `queue` and `aht_seconds`, which
    /// docs/reference/planning-files.md describes. It replaces earlier imports of the same times. If a row has
    /// an error, nothing is imported. JSON output is an object with `intervals`, `interval_minutes`,
    /// `calls`, `days`, `first_date`, `last_date`, `time_zone`, `queues`, `unknown_names`, `dry_run` and
    /// `warnings`.
    #[command(allow_missing_positional = true)]
    Import {
        /// Queue name. Leave it out if the file names its queues.
        queue: Option<String>,
        #[command(flatten)]
        file: PlanningFileArgs,
        /// Length of the file's intervals, such as 15m or 1h. Without --interval, it follows from
        /// their starts.
        #[arg(long, value_name = "DURATION", value_parser = interval_minutes)]
        interval: Option<u32>,
    },
    /// Keep the forecast on which you plan your shifts, so that past days show and score it.
    ///
    /// A day can be published again until it begins. JSON output is an object with `queues`,
    /// `first_date`, `last_date`, and `problems`, which says why queues were left out.
    Publish(publication::PublishArgs),
    /// Exclude an unusual day, such as one with an outage, from the history that forecasts use.
    ///
    /// JSON output is the day's object, as in `cordctl forecast overrides`.
    Exclude {
        #[command(flatten)]
        day: QueueDayArgs,
        /// Reason for the exclusion.
        #[arg(long, value_name = "TEXT")]
        note: Option<String>,
    },
    /// Raise or lower the forecast of today or a future day.
    ///
    /// The adjustment replaces the day's earlier one. JSON output is the day's object, as in
    /// `cordctl forecast overrides`.
    #[command(group = ArgGroup::new("change").required(true).multiple(true).args(["calls", "aht"]))]
    Adjust {
        #[command(flatten)]
        day: QueueDayArgs,
        /// Change to the expected calls, from -100% to +1000%.
        #[arg(long, value_name = "PERCENT", value_parser = percent_change, allow_hyphen_values = true)]
        calls: Option<i32>,
        /// Change to the expected average handle time, from -90% to +1000%.
        #[arg(long, value_name = "PERCENT", value_parser = percent_change, allow_hyphen_values = true)]
        aht: Option<i32>,
        /// Reason for the adjustment.
        #[arg(long, value_name = "TEXT")]
        note: Option<String>,
    },
    /// Remove a day's exclusion or adjustment.
    ///
    /// JSON output is the day's object, as in `cordctl forecast overrides`.
    Reset {
        #[command(flatten)]
        day: QueueDayArgs,
    },
    /// List a queue's excluded and adjusted days.
    ///
    /// JSON output is an array of objects with `date`, `excluded`, `calls_percent`, `aht_percent`
    /// and `note`.
    Overrides {
        /// Queue name.
        queue: String,
    },
    /// Delete all imported history of a queue. The queue's own statistics remain.
    ///
    /// JSON output is an object with `deleted`, the number of quarter hours.
    DeleteHistory {
        /// Queue name.
        queue: String,
        /// Delete without asking for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
}

/// The first day of a forecast and the length of its intervals.
#[derive(Debug, Args)]
pub(crate) struct DayArgs {
    /// Day, such as `2027-03-02`. The default is today.
    #[arg(long, value_name = "DAY", value_parser = parse_day)]
    date: Option<String>,
    /// Length of an interval.
    #[arg(long, default_value = "30m", value_parser = ["15m", "30m"])]
    interval: String,
}

/// The day of an override.
#[derive(Debug, Args)]
pub(crate) struct QueueDayArgs {
    /// Queue name.
    queue: String,
    /// Day, such as `2027-03-02`.
    #[arg(value_name = "DAY", value_parser = parse_day)]
    date: String,
}

/// Values that replace the queue's staffing settings for one request.
#[derive(Debug, Args)]
#[command(next_help_heading = "What-if options")]
pub(crate) struct WhatIfArgs {
    /// Share of calls to answer within the threshold, such as 80%.
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    service_level: Option<u32>,
    /// Service level threshold, such as 20s.
    #[arg(long, value_name = "DURATION", value_parser = parse_seconds)]
    threshold: Option<u32>,
    /// Share of planned time in which agents are not available, such as 30%.
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    shrinkage: Option<u32>,
    /// Highest acceptable occupancy, such as 85%.
    #[arg(long, value_name = "PERCENT", value_parser = percent)]
    max_occupancy: Option<u32>,
    /// Mean time after which a waiting customer gives up, such as 3m. With 0, nobody does (Erlang C).
    #[arg(long, value_name = "DURATION", value_parser = seconds_or_zero)]
    patience: Option<u32>,
    /// Average handle time to use instead of the forecast one, such as 240s.
    #[arg(long, value_name = "DURATION", value_parser = parse_seconds)]
    aht: Option<u32>,
    /// Number of contacts, such as chats, that an agent handles at once.
    #[arg(long, value_name = "N")]
    concurrency: Option<u32>,
}

pub(crate) const EXAMPLES: &str = "\
cordctl forecast show support --date 2027-03-02
cordctl forecast list
cordctl forecast import support history.csv --yes
cordctl forecast simulate support --date 2027-03-02
cordctl forecast adjust support 2027-03-02 --calls +20% --aht -10% --note newsletter
cordctl forecast show support --days 7 --interval 15m -o csv > forecast.csv
cordctl forecast show support --service-level 90% --threshold 15s --shrinkage 30%
cordctl forecast publish support --date 2027-03-01 --days 28
cordctl forecast publish --all
cordctl forecast exclude support 2026-11-17 --note outage
cordctl forecast reset support 2027-03-02
cordctl forecast overrides support
cordctl forecast delete-history support --yes
";

pub(crate) async fn run(
    command: ForecastCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(PLANNING_TIMEOUT);
    match command {
        ForecastCommand::Show { queue, day, days, what_if } => {
            let request = GetForecastRequest {
                queue,
                date: day.date.unwrap_or_default(),
                days,
                interval: day.interval,
                service_level_goal_percent: what_if.service_level,
                service_level_seconds: what_if.threshold,
                shrinkage_percent: what_if.shrinkage,
                occupancy_max_percent: what_if.max_occupancy,
                patience_seconds: what_if.patience,
                aht_seconds: what_if.aht,
                concurrency: what_if.concurrency,
            };
            let forecast = cluster.send("forecast show", request, ForecastsClient::get_forecast);
            forecast_views::show_forecast(forecast.await?, output)
        }
        ForecastCommand::List { day: DayArgs { date, interval }, days } => {
            let date = date.unwrap_or_default();
            let request = ListForecastsRequest { date, days, interval, ..Default::default() };
            let list = cluster.send("forecast list", request, ForecastsClient::list_forecasts);
            output.list(TenantScope::One, list.await?.forecasts)
        }
        ForecastCommand::Simulate { queue, day: DayArgs { date, interval } } => {
            cluster.extend_timeout(SIMULATION_TIMEOUT);
            let request =
                SimulateStaffingRequest { queue, date: date.unwrap_or_default(), interval };
            let result =
                cluster.send("forecast simulate", request, ForecastsClient::simulate_staffing);
            forecast_views::show_simulation(result.await?, output)
        }
        ForecastCommand::Import { queue, file, interval } => {
            planning_import::import_history(
                queue.unwrap_or_default(),
                interval,
                &file,
                cluster,
                output,
            )
            .await
        }
        ForecastCommand::Publish(args) => publication::run(args, cluster, output).await,
        ForecastCommand::Exclude { day, note } => {
            let request = SetForecastOverrideRequest { excluded: true, ..day.into_request(note) };
            set_override("forecast exclude", request, cluster, output).await
        }
        ForecastCommand::Adjust { day, calls, aht, note } => {
            let request = SetForecastOverrideRequest {
                calls_percent: calls.unwrap_or_default(),
                aht_percent: aht.unwrap_or_default(),
                ..day.into_request(note)
            };
            set_override("forecast adjust", request, cluster, output).await
        }
        ForecastCommand::Reset { day } => {
            set_override("forecast reset", day.into_request(None), cluster, output).await
        }
        ForecastCommand::Overrides { queue } => {
            let request = ListForecastOverridesRequest { queue };
            let list = cluster.send(
                "forecast overrides",
                request,
                ForecastsClient::list_forecast_overrides,
            );
            output.list(TenantScope::One, list.await?.overrides)
        }
        ForecastCommand::DeleteHistory { queue, yes } => {
            let what = "forecast delete-history";
            if !yes {
                let question = format!("Delete all imported history of queue {queue}?");
                confirmation_prompt::require(what, &question)?;
            }
            let request = DeleteForecastHistoryRequest { queue };
            let reply = cluster
                .send_change(what, request, ForecastsClient::delete_forecast_history)
                .await?;
            output.show(&json_object! { reply => deleted }, |page| {
                let count = pluralize(reply.deleted as usize, "quarter hour");
                page.line(format!("deleted {count} of imported history"));
            })
        }
    }
}

impl QueueDayArgs {
    fn into_request(self, note: Option<String>) -> SetForecastOverrideRequest {
        let (Self { queue, date }, note) = (self, note.unwrap_or_default());
        SetForecastOverrideRequest { queue, date, note, ..Default::default() }
    }
}

async fn set_override(
    what: &str,
    request: SetForecastOverrideRequest,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let day = cluster.send(what, request, ForecastsClient::set_forecast_override).await?;
    output.show(&day.to_json(), |page| {
        page.line(format!("{}: {}", day.date, forecast_views::describe_override(&day)));
    })
}

fn percent(text: &str) -> Result<u32, &'static str> {
    text.trim_end_matches('%').parse().map_err(|_| "use a whole percentage, such as 80%")
}

/// Requires a sign and `%`, because 120% could be the new level and +20 a number of calls.
fn percent_change(text: &str) -> Result<i32, &'static str> {
    let number = text.strip_suffix('%').filter(|it| it.starts_with(['+', '-']) || *it == "0");
    number.and_then(|it| it.parse().ok()).ok_or("use a signed percentage, such as +20% or -10%")
}

fn seconds_or_zero(text: &str) -> Result<u32, String> {
    if matches!(text, "0" | "0s") { Ok(0) } else { parse_seconds(text) }
}

fn interval_minutes(text: &str) -> Result<u32, &'static str> {
    let seconds = parse_seconds(text).ok().filter(|it| *it > 0 && text.ends_with(['m', 'h']));
    seconds.map(|seconds| seconds / 60).ok_or("use minutes or hours, such as 15m or 1h")
}
