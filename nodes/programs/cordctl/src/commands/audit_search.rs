//! Implements `cordctl audit search`, which searches one tenant's audit log.

use clap::Args;
use proto::v1::{AuditEntry, ListAuditEntriesRequest, audit_log_client::AuditLogClient};

use super::history_queries::{self, DATABASE_TIMEOUT, LimitArgs, PeriodArgs};
use crate::{
    cli_error::CliError, cluster_connection::ClusterConnection, json_output::impl_to_json,
    list_rendering::TableRow, output_rendering::OutputRenderer, table_columns::TableColumn,
};

/// Search a tenant's audit log, newest first.
///
/// Each request is listed once, with its outcome. Without --tenant, the search covers the tenant
/// `main` and the entries that name no tenant. Without a history database, it covers the cluster's
/// latest 10,000 records.
///
/// JSON output is an array with one object for each entry, with these fields:
///
/// - `number`, `at_ms`: The sequence number and the time of the audit record.
///
/// - `user`, `user_title`, `role`, `client_address`: The login name, display name, role and IP
///   address of the user who made the request.
///
/// - `method`, `subject`: The gRPC method that was called, and what the request concerned.
///
/// - `outcome`: The result of the request, or `null` if none was recorded.
#[derive(Debug, Args)]
pub(crate) struct AuditSearchArgs {
    /// Show only entries whose user, subject or outcome contains this text.
    #[arg(value_name = "TEXT")]
    text: Option<String>,
    /// Show only the requests of this user, certificate or `token:NAME`.
    #[arg(long, value_name = "NAME")]
    user: Option<String>,
    /// Show only methods that start with one of these texts (comma-separated), such as `Admin.Apply`
    /// or `Recordings.`.
    #[arg(long, value_name = "METHOD", value_delimiter = ',')]
    method: Vec<String>,
    /// Show only requests that failed, were refused or have no recorded outcome.
    #[arg(long)]
    failed: bool,
    #[command(flatten)]
    period: PeriodArgs,
    #[command(flatten)]
    limit: LimitArgs,
}

impl_to_json! { AuditEntry =>
    number, at_ms, user, user_title: Nullable, role, client_address: Nullable, method, subject,
    outcome: Nullable,
}

pub(super) async fn run(
    args: AuditSearchArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let [from, until, date] = args.period.into_fields();
    let filter = ListAuditEntriesRequest {
        user: args.user.unwrap_or_default(),
        methods: args.method,
        search: args.text.unwrap_or_default(),
        failed_only: args.failed,
        from,
        until,
        date,
        ..ListAuditEntriesRequest::default()
    };
    cluster.extend_timeout(DATABASE_TIMEOUT);
    history_queries::list("audit search", args.limit, output, async |page_size, page_token| {
        let request = ListAuditEntriesRequest { page_size, page_token, ..filter.clone() };
        let page =
            cluster.send("audit search", request, AuditLogClient::list_audit_entries).await?;
        Ok((page.entries, page.next_page_token))
    })
    .await
}

impl TableRow for AuditEntry {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::timestamp("AT", |it| Some(it.at_ms)),
        TableColumn::text("USER", |it| it.user.clone()),
        TableColumn::<Self>::text("ROLE", |it| it.role.clone()).wide(),
        TableColumn::text("METHOD", |it| it.method.clone()),
        TableColumn::text("SUBJECT", |it| it.subject.clone()),
        TableColumn::text("OUTCOME", |it| it.outcome.clone()),
        TableColumn::<Self>::text("ADDRESS", |it| it.client_address.clone()).wide(),
    ];
}
