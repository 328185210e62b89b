//! Implements `cordctl audit`, which lists the audit log.

use clap::{Args, Subcommand};
use proto::v1::{AuditLine, ListAuditRequest, audit_trail_client::AuditTrailClient};

use super::{audit_search, audit_verification};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, non_empty, non_zero},
    record_views::hex,
    table_columns::TableColumn,
};

/// Show or verify the audit log.
///
/// The audit log has two entries for each change: one written before the change is attempted,
/// and one with the outcome.
///
/// JSON output is an array with one object for each audit log entry, with these fields:
///
/// - `number`, `at_ms`: The sequence number and the time of the audit log entry.
///
/// - `who`, `role`, `from`: The name, access role and network address of the user who made the
///   change.
///
/// - `method`, `subject`: The gRPC method that was called, and the objects that the change
///   affects.
///
/// - `outcome`: The result of the change, or `null` in the audit log entry that is written
///   before the change.
///
/// - `of`: In the entry that logs a change's result, the sequence number of the entry that
///   logged the attempt.
///
/// - `hash`, `before`: The hash of this audit log entry, and the hash of the previous entry.
///
/// The JSON output of `cordctl audit --verify` is an object with these fields:
///
/// - `whole`: Always true. If the audit log's hash chain is broken, the command fails with an
///   error instead of printing this object.
///
/// - `records`: The number of audit log entries that were verified.
///
/// - `first`, `last`: The sequence numbers of the first and last verified audit log entries.
///
/// - `hash`: The hash of the last audit log entry.
///
/// - `wrong`: Always empty. If verification fails, the error message lists up to 10 of the
///   invalid entries.
///
/// - `database`: The `records`, `first` and `last` of the copy in the history database, or `null` if
///   there is none. The other fields describe the latest entries, which the nodes keep.
///
/// - `warnings`: What may be tampering, but has harmless causes too. A scheduled check should
///   report them.
#[derive(Debug, Args)]
#[command(args_conflicts_with_subcommands = true)]
pub(crate) struct AuditArgs {
    /// The subcommand to run. Without one, cordctl lists the latest records of the whole cluster.
    #[command(subcommand)]
    command: Option<AuditCommand>,
    /// Show only audit log entries whose sequence number is greater than N. With --verify, accept
    /// gaps in the history database up to this entry.
    #[arg(long, value_name = "N", default_value_t = 0)]
    after: u64,
    /// Show only the N most recent audit log entries. A --limit of 0 shows all retained entries.
    #[arg(long, value_name = "N", default_value_t = 100)]
    limit: u32,
    /// Check the audit log's hash chain to detect modified, inserted or deleted entries. `cordctl
    /// audit --verify` exits with code 1 if the hash chain is broken.
    #[arg(long, conflicts_with = "limit")]
    pub(crate) verify: bool,
}

/// The subcommands of `cordctl audit`.
#[derive(Debug, Subcommand)]
pub(crate) enum AuditCommand {
    Search(Box<audit_search::AuditSearchArgs>),
}

pub(crate) const EXAMPLES: &str = "\
cordctl audit --limit 20
cordctl audit --verify
cordctl audit search --user anna --from monday
cordctl audit search --failed --all -o csv > refused.csv
";

impl_to_json! { AuditLine as it =>
    number, at_ms, who, role, method, subject, outcome: Nullable, of: Nullable, from,
    before = hex(&it.before), hash = hex(&it.hash),
}

pub(crate) async fn run(
    args: AuditArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    if let Some(AuditCommand::Search(search)) = args.command {
        return audit_search::run(*search, cluster, output).await;
    }
    let limit = if args.verify || args.limit == 0 { u32::MAX } else { args.limit };
    let wanted = ListAuditRequest { after: if args.verify { 0 } else { args.after }, limit };
    let lines = cluster.send("audit", wanted, AuditTrailClient::list).await?.lines;
    if args.verify {
        return audit_verification::run(&lines, args.after, cluster, output).await;
    }
    if !cluster.tenant().is_empty() {
        eprintln!(
            "warning: this list covers all tenants; for one tenant, use `cordctl audit search`"
        );
    }
    output.list(cluster.tenant_scope(), lines)
}

impl TableRow for AuditLine {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::count("NUMBER", |it| Some(it.number)),
        TableColumn::timestamp("AT", |it| Some(it.at_ms)),
        TableColumn::<Self>::text("WHO", |it| it.who.clone()).titled("USER"),
        TableColumn::<Self>::text("ROLE", |it| it.role.clone()).wide(),
        TableColumn::<Self>::text("WHAT", |it| it.method.clone()).titled("METHOD"),
        TableColumn::<Self>::text("OF", |it| it.subject.clone()).titled("SUBJECT"),
        TableColumn::<Self>::text("OUTCOME", |it| outcome_text(it, "of"))
            .shown_as(|it| outcome_text(it, "result of entry")),
        TableColumn::<Self>::text("FROM", |it| it.from.clone()).wide(),
    ];
}

/// Formats the outcome of an audited request. If an earlier audit entry recorded the request
/// itself, the text refers to that entry as `<outcome> (<link> <entry number>)`.
fn outcome_text(entry: &AuditLine, link: &str) -> String {
    match (non_empty(&entry.outcome), non_zero(entry.of)) {
        (Some(outcome), Some(of)) => format!("{outcome} ({link} {of})"),
        _ => entry.outcome.clone(),
    }
}
