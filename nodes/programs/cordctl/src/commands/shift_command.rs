//! Implements `cordctl shift`, which imports and lists shifts and reports schedule adherence.

mod shift_views;

use clap::{Args, Subcommand, value_parser};
use proto::v1::{
    AgentDaysRequest, DeleteShiftsRequest, ListAdherenceDeviationsRequest,
    shifts_client::ShiftsClient,
};

use super::{
    confirmation_prompt,
    history_queries::{self, LimitArgs},
    import_mappings::{self, ActivityArgs},
    planning_import::{self, PLANNING_TIMEOUT, PlanningFileArgs},
};
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    json_output::json_object,
    local_time_parsing::parse_day,
    output_rendering::{OutputRenderer, TenantScope},
};

/// The largest page that a node returns.
const PAGE_SIZE: u32 = 10_000;

/// Import agents' shifts, and report their schedule adherence.
///
/// The commands cover one tenant, which is `main` unless you pass --tenant. Dates are days in the
/// tenant's time zone, such as `2027-03-02`. For business hours, use `cordctl schedule`.
#[derive(Debug, Subcommand)]
pub(crate) enum ShiftCommand {
    /// Import shifts from a spreadsheet.
    ///
    /// The file has the columns `agent`, `start`, `end` and optionally `date` and `activity`, which
    /// docs/reference/planning-files.md describes. It replaces the shifts that its agents start on the same
    /// days. If a row has an error, nothing is imported. JSON output is an object with `shifts`,
    /// `agents`, `replaced`, `first_date`, `last_date`, `time_zone`, `work_hours`,
    /// `other_activities`, `unknown_names`, `dry_run` and `warnings`.
    Import(PlanningFileArgs),
    /// List the activities of the shifts that start on the given days.
    ///
    /// The CSV output can be edited and imported again. JSON output is an array of objects with
    /// `agent`, `date`, `activity`, and the RFC 3339 times `start` and `end`.
    List(AgentDaysArgs),
    /// Delete the shifts that start on the given days.
    ///
    /// JSON output is an object with `deleted`, the number of shifts.
    Delete {
        /// First day, such as `2027-03-02`.
        #[arg(long, value_name = "DAY", value_parser = parse_day)]
        date: String,
        /// Number of days.
        #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u32).range(1..=366))]
        days: u32,
        /// Delete only this agent's shifts.
        #[arg(long, value_parser = clap::builder::NonEmptyStringValueParser::new())]
        agent: Option<String>,
        /// Delete without asking for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
    /// Report how closely each agent followed their shifts on each calendar day.
    ///
    /// JSON output is an array with one object for each `agent` and `date`, with these fields:
    ///
    /// - `scheduled_ms`, `adherent_ms`, `adherence`: The scheduled time so far, the part of it in
    ///   which the agent followed the schedule, and their ratio from 0 to 1.
    ///
    /// - `logged_out_ms`, `not_ready_ms`, `worked_in_break_ms`: The time out of adherence, by cause.
    ///
    /// - `unscheduled_ms`: The time worked outside any shift.
    ///
    /// - `conformance`: All working time divided by the scheduled work, or null without any.
    Adherence(AgentDaysArgs),
    /// List the agents who are out of adherence now, starting with the longest deviation.
    ///
    /// JSON output is an array of objects with `agent`, `kind` (`logged-out`, `not-ready`,
    /// `working-in-break` or `unscheduled`), the scheduled `activity`, the agent's `state` and
    /// `reason`, and `since_ms`.
    Deviations {
        /// Show only the members of this team.
        #[arg(long)]
        team: Option<String>,
        /// Omit deviations that are shorter than this many seconds. The default is 60.
        #[arg(long, value_name = "SECONDS")]
        grace: Option<u32>,
    },
    /// Export every state that agents were in, for a workforce management (WFM) product.
    ///
    /// JSON output is an array of objects with `agent`, the RFC 3339 times `start` and `end`,
    /// `duration_ms`, `state`, `reason` and `team`.
    AgentStates(AgentDaysArgs),
    /// Say what an activity means, in stored shifts and in later imports.
    ///
    /// JSON output is the same as that of `cordctl shift mappings`.
    MapActivity(ActivityArgs),
    /// Show the mapped activities, and the saved mappings of history files and shift files.
    ///
    /// JSON output is an object with `activities`, each with `name`, `kind`, `queues` and `channels`,
    /// and `files`, each with `name`, `kind`, `columns`, `date_order`, `time_zone`, `rows_are_calls`,
    /// `skip_unknown` and `names`.
    Mappings {
        /// First delete this mapping of files.
        #[arg(long, value_name = "NAME")]
        delete_file: Vec<String>,
        /// First delete the mapping of this activity.
        #[arg(long, value_name = "NAME")]
        delete_activity: Vec<String>,
    },
}

/// The agents and days of a list.
#[derive(Debug, Args)]
pub(crate) struct AgentDaysArgs {
    /// First day, such as `2027-03-02`. The default is today.
    #[arg(long, value_name = "DAY", value_parser = parse_day)]
    date: Option<String>,
    /// Number of days.
    #[arg(long, value_name = "N", default_value_t = 1, value_parser = value_parser!(u32).range(1..=92))]
    days: u32,
    /// Show only this agent.
    #[arg(long)]
    agent: Option<String>,
    /// Show only the current members of this team.
    #[arg(long)]
    team: Option<String>,
}

pub(crate) const EXAMPLES: &str = "\
cordctl shift import shifts.xlsx
cordctl shift list --date 2027-03-01 --days 7 --agent anna
cordctl shift adherence --date 2027-03-02
cordctl shift deviations --watch
cordctl shift agent-states --date 2027-03-02 -o csv > states.csv
cordctl shift import shifts.csv --date-order mdy --yes
cordctl shift map-activity Email work --channel email
cordctl shift mappings
cordctl shift delete --date 2027-03-02 --agent anna --yes
";

pub(crate) async fn run(
    command: ShiftCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(PLANNING_TIMEOUT);
    match command {
        ShiftCommand::Import(file) => planning_import::import_shifts(&file, cluster, output).await,
        ShiftCommand::MapActivity(args) => {
            import_mappings::map_activity(args, cluster, output).await
        }
        ShiftCommand::Mappings { delete_file, delete_activity } => {
            import_mappings::list(delete_file, delete_activity, cluster, output).await
        }
        ShiftCommand::List(args) => {
            let what = "shift list";
            let fetch = async |_, token| {
                let page = cluster.send(what, args.page(token), ShiftsClient::list_shifts).await?;
                Ok((page.shifts, page.next_page_token))
            };
            history_queries::list(what, LimitArgs::ALL, output, fetch).await
        }
        ShiftCommand::Adherence(args) => {
            let what = "shift adherence";
            let fetch = async |_, token| {
                let page = cluster
                    .send(what, args.page(token), ShiftsClient::get_adherence_report)
                    .await?;
                Ok((page.rows, page.next_page_token))
            };
            history_queries::list(what, LimitArgs::ALL, output, fetch).await
        }
        ShiftCommand::AgentStates(args) => {
            let what = "shift agent-states";
            let fetch = async |_, token| {
                let page =
                    cluster.send(what, args.page(token), ShiftsClient::list_agent_states).await?;
                Ok((page.states, page.next_page_token))
            };
            history_queries::list(what, LimitArgs::ALL, output, fetch).await
        }
        ShiftCommand::Deviations { team, grace } => {
            let (what, team) = ("shift deviations", team.unwrap_or_default());
            let request = ListAdherenceDeviationsRequest { team, grace_seconds: grace };
            let list = cluster.send(what, request, ShiftsClient::list_adherence_deviations).await?;
            let (shown, total) = (list.deviations.len(), list.total as usize);
            if shown < total && !output.options.watch {
                eprintln!("cordctl: {what}: showing the longest {shown} of {total}; use --team");
            }
            output.list(TenantScope::One, list.deviations)
        }
        ShiftCommand::Delete { date, days, agent, yes } => {
            let what = "shift delete";
            if !yes {
                let whose = agent.as_deref().unwrap_or("all agents");
                let period = pluralize(days as usize, "day");
                let question = format!("Delete the shifts of {whose} for {period} from {date}?");
                confirmation_prompt::require(what, &question)?;
            }
            let request = DeleteShiftsRequest { date, days, agent: agent.unwrap_or_default() };
            let reply = cluster.send_change(what, request, ShiftsClient::delete_shifts).await?;
            output.show(&json_object! { reply => deleted }, |page| {
                page.line(format!("deleted {}", pluralize(reply.deleted as usize, "shift")));
            })
        }
    }
}

impl AgentDaysArgs {
    fn page(&self, page_token: String) -> AgentDaysRequest {
        let [date, agent, team] =
            [&self.date, &self.agent, &self.team].map(|it| it.clone().unwrap_or_default());
        AgentDaysRequest {
            date,
            days: self.days,
            agent,
            team,
            page_size: PAGE_SIZE,
            page_token,
            ..AgentDaysRequest::default()
        }
    }
}
