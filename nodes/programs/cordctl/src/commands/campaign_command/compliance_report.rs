//! Implements `cordctl campaign compliance`.

use clap::Args;
use proto::v1::{
    CampaignCompliancePeriod, CampaignComplianceReport, GetCampaignComplianceReportRequest,
    campaigns_client::CampaignsClient,
};

use super::CampaignName;
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    commands::history_queries::PeriodArgs,
    json_output::{ToJson as _, impl_to_json},
    output_rendering::{
        OutputRenderer, TableCell, TextOutputBuffer, non_empty, number_cell, or_dash, text_cell,
    },
    time_zone::format_timestamp,
};

const HEADINGS: [&str; 12] = [
    "FROM",
    "DIALLED",
    "LIVE",
    "ABANDONED",
    "RATE",
    "MACHINES",
    "EST. FALSE",
    "EST. RATE",
    "LIMIT",
    "SILENT",
    "SHORT RINGS",
    "BLOCKED",
];

#[derive(Debug, Args)]
pub(crate) struct ComplianceArgs {
    #[command(flatten)]
    campaign: CampaignName,
    #[command(flatten)]
    period: PeriodArgs,
    /// The day from which the 30-day periods are counted, such as `2027-05-04`. By default, it is the
    /// day of the oldest stored call.
    #[arg(long, value_name = "DAY", value_parser = crate::local_time_parsing::parse_day)]
    first_day: Option<String>,
}

impl_to_json! { CampaignComplianceReport =>
    name, compliance: Nullable, period_days, abandon_percent_max, machine_false_positive_percent,
    periods,
}

impl_to_json! { CampaignCompliancePeriod =>
    starts_at_ms, ends_at_ms, dialled, live_answers, abandoned, abandonment_rate, silent_calls,
    machines, messages_left, estimated_false_machines, estimated_abandonment_rate, exceeds_limit,
    short_rings, blocked, opt_outs,
}

pub(super) async fn run(
    args: ComplianceArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let name = args.campaign.name;
    let what = format!("campaign compliance {name}");
    let [from, until, date] = args.period.into_fields();
    let first_day = args.first_day.unwrap_or_default();
    let request = GetCampaignComplianceReportRequest { name, from, until, date, first_day };

    let report =
        cluster.send(&what, request, CampaignsClient::get_campaign_compliance_report).await?;
    output.show(&report.to_json(), |page| draw(&report, page))
}

fn draw(report: &CampaignComplianceReport, page: &mut TextOutputBuffer) {
    let false_positives = format!("{}% of live answers", report.machine_false_positive_percent);
    page.pairs([
        ("campaign", text_cell(&report.name)),
        ("compliance", text_cell(or_dash(non_empty(&report.compliance)))),
        ("period", text_cell(pluralize(report.period_days as usize, "day"))),
        ("abandonment limit", text_cell(format!("{}%", report.abandon_percent_max))),
        ("assumed false machines", text_cell(false_positives)),
    ]);
    page.line("");
    if report.periods.is_empty() {
        page.line("no calls were dialled");
    } else {
        page.table(HEADINGS, report.periods.iter().map(cells));
    }
}

fn cells(period: &CampaignCompliancePeriod) -> [TableCell; HEADINGS.len()] {
    // Two decimal places tell 3.04% from a limit of 3%.
    let percent =
        |rate: Option<f64>| number_cell(or_dash(rate.map(|it| format!("{:.2}%", it * 100.0))));
    [
        text_cell(format_timestamp(period.starts_at_ms)),
        number_cell(period.dialled),
        number_cell(period.live_answers),
        number_cell(period.abandoned),
        percent(period.abandonment_rate),
        number_cell(period.machines),
        number_cell(format!("{:.1}", period.estimated_false_machines)),
        percent(period.estimated_abandonment_rate),
        text_cell(if period.exceeds_limit { "exceeded" } else { "met" }),
        number_cell(period.silent_calls),
        number_cell(period.short_rings),
        number_cell(period.blocked),
    ]
}
