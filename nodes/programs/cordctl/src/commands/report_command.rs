//! Implements `cordctl report`, which shows the delivery status of scheduled e-mail reports and
//! resends them.

use api_types::TenantName;
use clap::Subcommand;
use proto::v1::{ListReportsRequest, ReportMail, ResendReportRequest, admin_client::AdminClient};

use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, non_zero},
    table_columns::TableColumn,
};

/// Check the delivery of scheduled e-mail reports, and resend them.
#[derive(Debug, Subcommand)]
pub(crate) enum ReportCommand {
    /// Show the latest delivery status of each scheduled report for each recipient.
    ///
    /// JSON output is an array with one object for each report and recipient, with these fields:
    ///
    /// - `tenant`, `report`, `to`: The scheduled report's tenant and name, and the recipient's
    ///   e-mail address.
    ///
    /// - `day`: The date on which the report was last due, or `null` if the report has not been due
    ///   yet.
    ///
    /// - `state`: The e-mail's delivery status: `waiting`, `sent`, `refused` (by the SMTP server)
    ///   or `given-up` (no more retries).
    ///
    /// - `tries`, `due_at_ms`: The number of attempts to e-mail the report, and the time of the
    ///   next attempt.
    ///
    /// - `why`: The reason why the last attempt to e-mail the report failed.
    List,
    /// Send a report's latest e-mail again to the recipients for whom it was refused or given up.
    ///
    /// The command prints those recipients in the same format as `cordctl report list`.
    Resend {
        /// Name of the report.
        name: String,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl report list
cordctl report resend weekly
";

const DAY_MS: u64 = 24 * 3_600_000;

impl_to_json! { ReportMail as it =>
    tenant: Tenant, report, to, day = day(it), state: Nullable = it.state().word(), tries,
    due_at_ms: Nullable = it.due_ms, why: Nullable,
}

pub(crate) async fn run(
    command: ReportCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let found = match command {
        ReportCommand::List => {
            cluster.send("report list", ListReportsRequest {}, AdminClient::list_reports).await?
        }
        ReportCommand::Resend { name } => {
            let what = format!("report resend {name}");
            cluster
                .send_change(&what, ResendReportRequest { name }, AdminClient::resend_report)
                .await?
        }
    };
    output.list(cluster.tenant_scope(), found.mails)
}

impl TableRow for ReportMail {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("REPORT", |it| it.report.clone()),
        TableColumn::text("TO", |it| it.to.clone()),
        TableColumn::text("DUE", |it| day(it).unwrap_or_default()),
        TableColumn::state("STATE", |it| it.state().word().to_owned()),
        TableColumn::count("TRIES", |it| Some(it.tries.into())),
        TableColumn::<Self>::timestamp("AGAIN", |it| non_zero(it.due_ms)).titled("NEXT TRY"),
        TableColumn::<Self>::text("WHY", |it| it.why.clone()).titled("ERROR"),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}

/// Returns the date on which the report was due.
fn day(mail: &ReportMail) -> Option<String> {
    non_zero(mail.day).map(|day| config::format_local_minute(day * DAY_MS, 0)[..10].to_owned())
}
