//! Implements `cordctl schedule`, which shows business hours and closes or opens a schedule
//! manually.

use api_types::TenantName;
use clap::Subcommand;
use proto::v1::{
    ListSchedulesRequest, ScheduleInfo, ScheduleRoute, SwitchScheduleRequest,
    admin_client::AdminClient,
};

use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{ToJson as _, impl_to_json},
    list_rendering::TableRow,
    local_time_parsing::{TimeArg, parse_time},
    output_rendering::{OutputRenderer, non_empty, non_zero, text_cell},
    table_columns::TableColumn,
    time_zone,
};

/// Check business-hours schedules, or override a schedule with a temporary closure.
#[derive(Debug, Subcommand)]
pub(crate) enum ScheduleCommand {
    /// List business-hours schedules, showing whether each schedule is open or closed now, why, and
    /// when the schedule next opens or closes.
    ///
    /// JSON output is an array with one object for each schedule, with these fields:
    ///
    /// - `tenant`, `name`, `title`: The schedule's tenant, name and display name.
    ///
    /// - `at_ms`: The time for which the schedule was checked.
    ///
    /// - `open`, `because`: Whether the schedule is open, and the reason why it is open or closed.
    ///
    /// - `until_ms`: When the schedule next opens or closes, or `null` if that is more than a year
    ///   away.
    ///
    /// - `closed_until_ms`: When a manual closure made with `cordctl schedule close` ends.
    ///
    /// - `ways`: The phone numbers that use the schedule, as listed by `cordctl schedule show`.
    ///   Each entry of `ways` has the phone `number`, and the destination of that number's calls in
    ///   the field `goes`.
    List,
    /// Show whether a business-hours schedule is open at a given time, and where calls are routed
    /// at that time.
    #[command(alias = "get")]
    Show {
        /// Schedule name.
        name: String,
        /// Time to check, in the contact centre's time zone, such as "6 May 10:00" or "friday
        /// 9:00". Without --at, cordctl checks the schedule at the current time.
        #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
        at: Option<TimeArg>,
    },
    /// Mark a business-hours schedule as closed temporarily, so that calls are routed as out of
    /// hours.
    Close {
        /// Schedule name.
        name: String,
        /// Time at which the manual closure ends, in the contact centre's time zone, such as 18:00
        /// or "tomorrow 9:00".
        #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true, default_value = "tomorrow 0:00")]
        until: TimeArg,
    },
    /// Reopen a schedule that was closed with `cordctl schedule close`, so that the regular opening
    /// hours apply again.
    Open {
        /// Schedule name.
        name: String,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl schedule list
cordctl schedule show office --at 2026-05-06T10:00      # check the routing at a given time
cordctl schedule close office --until 18:00
cordctl schedule open office
";

impl_to_json! { ScheduleInfo =>
    tenant: Tenant, name, title: Nullable, open, because, until_ms: Nullable,
    closed_until_ms: Nullable, at_ms, ways,
}

impl_to_json! { ScheduleRoute => number, goes }

pub(crate) async fn run(
    command: ScheduleCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (name, until, what) = match command {
        ScheduleCommand::List => return list(cluster, output).await,
        ScheduleCommand::Show { name, at } => return show(name, at, cluster, output).await,
        ScheduleCommand::Close { name, until } => (name, until.text(), "schedule close"),
        ScheduleCommand::Open { name } => (name, String::new(), "schedule open"),
    };
    let request = SwitchScheduleRequest { name, until, until_ms: 0 };
    let schedule = cluster.send(what, request, AdminClient::switch_schedule).await?;
    output.show(&schedule.to_json(), |page| draw(&schedule, page))
}

async fn list(cluster: &mut ClusterConnection, output: OutputRenderer) -> Result<String, CliError> {
    let found = cluster
        .send("schedule list", ListSchedulesRequest::default(), AdminClient::list_schedules)
        .await?;
    output.list(cluster.tenant_scope(), found.schedules)
}

pub(super) async fn show(
    name: String,
    at: Option<TimeArg>,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let at = at.as_ref().map(TimeArg::text).unwrap_or_default();
    let request = ListSchedulesRequest { name, at, at_ms: 0 };
    let found = cluster.send("schedule show", request, AdminClient::list_schedules).await?;
    let schedules = found.schedules;
    output.show_rows(&schedules.to_json(), &schedules, |page| {
        schedules.iter().for_each(|schedule| draw(schedule, page))
    })
}

fn state(schedule: &ScheduleInfo) -> &'static str {
    if schedule.open { "open" } else { "closed" }
}

/// Returns the reason why the schedule is open or closed, as shown in text output. For example,
/// the JSON value `the week` is shown as "weekly hours".
fn reason(schedule: &ScheduleInfo) -> String {
    match schedule.because.as_str() {
        "the week" => "weekly hours",
        "the season" => "seasonal hours",
        "its dates" => "special hours for this date",
        "closed by hand" => "closed manually",
        other => other,
    }
    .to_owned()
}

fn draw(schedule: &ScheduleInfo, page: &mut crate::output_rendering::TextOutputBuffer) {
    let format_time = |at: Option<u64>| {
        at.map_or_else(
            || "no change within a year".to_owned(),
            |at| format!("{} ({})", time_zone::format_timestamp(at), time_zone::name()),
        )
    };
    page.pairs([
        ("schedule", text_cell(non_empty(schedule.title.as_str()).unwrap_or(&schedule.name))),
        ("at", text_cell(format_time(Some(schedule.at_ms)))),
        ("state", text_cell(state(schedule))),
        ("reason", text_cell(reason(schedule))),
        ("until", text_cell(format_time(non_zero(schedule.until_ms)))),
    ]);
    if schedule.closed_until_ms > 0 {
        page.pairs([(
            "closed manually until",
            text_cell(format_time(non_zero(schedule.closed_until_ms))),
        )]);
    }
    if !schedule.ways.is_empty() {
        page.list(
            &["NUMBER", "CALLS GO TO"],
            schedule
                .ways
                .iter()
                .map(|route| vec![text_cell(&route.number), text_cell(&route.goes)]),
        );
    }
}

impl TableRow for ScheduleInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::text("TITLE", |it| it.title.clone()),
        TableColumn::state("STATE", |it| state(it).to_owned()),
        TableColumn::<Self>::text("BECAUSE OF", |it| it.because.clone())
            .titled("REASON")
            .shown_as(reason),
        TableColumn::timestamp("UNTIL", |it| non_zero(it.until_ms)),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}
