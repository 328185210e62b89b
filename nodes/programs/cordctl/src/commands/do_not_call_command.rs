//! Implements `cordctl do-not-call`, which manages the numbers that campaigns never call or text.

use clap::Subcommand;
use proto::v1::{
    AddDoNotCallRequest, DoNotCallEntry, DoNotCallImportRow, ListDoNotCallRequest,
    RemoveDoNotCallRequest, campaigns_client::CampaignsClient,
};
use serde_json::json;

use super::{
    campaign_command::EXTRA_TIMEOUT,
    history_queries::{self, LimitArgs},
    list_import::{self, ImportTarget, ListFileArgs},
    number_lookup,
};
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    json_output::impl_to_json,
    list_rendering::TableRow,
    output_rendering::OutputRenderer,
    table_columns::TableColumn,
    terminal_text::sanitize,
    write_stdout,
};

/// Manage the do-not-call (DNC) list: the numbers that campaigns never call or text.
#[derive(Debug, Subcommand)]
pub(crate) enum DoNotCallCommand {
    /// Add phone numbers. No campaign dials them after the command returns.
    ///
    /// The exit code is 1 if a number is invalid; the other numbers are still added. JSON output is
    /// an object with the counts `added` and `duplicates`.
    Add {
        /// The phone numbers. A national number needs `country` in the Centre document.
        #[arg(value_name = "NUMBER", required = true)]
        numbers: Vec<String>,
        /// Why the numbers are listed.
        #[arg(long)]
        reason: Option<String>,
        /// Block only marketing. Service messages and answers to a customer's own message are still sent.
        #[arg(long)]
        marketing_only: bool,
    },
    /// Add the phone numbers in a spreadsheet.
    ///
    /// The file has phone columns and an optional `reason` column, or just one number on each line,
    /// or it is a full list or a change list of the US National Do Not Call Registry. Every sheet is
    /// read. Each number that is invalid or outside the phone columns is reported by row on stderr and
    /// makes the exit code 1; the other numbers are still added.
    ///
    /// JSON output is the same as for `cordctl campaign import`. It also counts the rows that a status
    /// column has `excluded`, a change list's `deletions`, the entries that they `removed`, and those
    /// that were `kept` because they have another source than the registry.
    Import(ListFileArgs),
    /// List the entries, ordered by number.
    ///
    /// JSON output is an array with one object for each entry, with its `number`, `source` (`user`,
    /// `marketing`, `registry`, `flow`, `disposition`, `sms`, `unwanted`, `contact` or `sms-contact`),
    /// `reason`, `added_by` and `added_at_ms`.
    List {
        /// Show only the entry of this phone number.
        #[arg(long)]
        number: Option<String>,
        #[command(flatten)]
        rows: LimitArgs,
    },
    /// Show whether campaigns may call a phone number, with its attempts in all campaigns.
    ///
    /// JSON output is an object with `number`, `do_not_call` (an entry or null), `time_zones`,
    /// `attempts`, `attempts_max`, `attempts_days`, `last_attempt_at_ms`, `last_campaign`,
    /// `last_outcome`, `last_contact_at_ms`, `limited_by`, `next_attempt_at_ms` and
    /// `agent_guarantee_ends_at_ms`.
    Lookup {
        /// The phone number.
        number: String,
    },
    /// Remove a phone number, so that campaigns can call and text it again.
    ///
    /// JSON output is an object whose `removed` field is the number.
    Remove {
        /// The phone number.
        number: String,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl do-not-call add +4915112345678 --reason complaint
cordctl do-not-call import opt-outs.csv --yes
cordctl do-not-call import leads.txt --column status=status --yes
cordctl do-not-call list --number +4915112345678
cordctl do-not-call list --all -o csv > do-not-call.csv
cordctl do-not-call lookup +4915112345678
cordctl do-not-call remove +4915112345678
";

impl_to_json! { DoNotCallEntry =>
    number, source, reason: Nullable, added_by: Nullable, added_at_ms,
}

pub(crate) async fn run(
    command: DoNotCallCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(EXTRA_TIMEOUT);
    match command {
        DoNotCallCommand::Add { numbers, reason, marketing_only } => {
            add(numbers, &reason.unwrap_or_default(), marketing_only, cluster, output).await
        }
        DoNotCallCommand::Import(args) => {
            let what = "do-not-call import";
            let summary = list_import::run(what, ImportTarget::DoNotCall, &args, cluster).await?;
            let text = summary.render(output)?;
            if summary.rejected == 0 {
                return Ok(text);
            }
            write_stdout(&text)?;
            let rejected = pluralize(summary.rejected as usize, "error");
            let left =
                format!("the file has {rejected}; correct the rows above and import it again");
            Err(CliError::Incomplete { what: what.to_owned(), left })
        }
        DoNotCallCommand::List { number, rows } => {
            let (what, number) = ("do-not-call list", number.unwrap_or_default());
            let fetch = async |page_size: u32, page_token: String| {
                let request =
                    ListDoNotCallRequest { number: number.clone(), page_size, page_token };
                let page = cluster.send(what, request, CampaignsClient::list_do_not_call).await?;
                Ok::<_, CliError>((page.entries, page.next_page_token))
            };
            history_queries::list(what, rows, output, fetch).await
        }
        DoNotCallCommand::Lookup { number } => number_lookup::run(number, cluster, output).await,
        DoNotCallCommand::Remove { number } => {
            let request = RemoveDoNotCallRequest { number: number.clone() };
            cluster
                .send_change("do-not-call remove", request, CampaignsClient::remove_do_not_call)
                .await?;
            output.show(&json!({ "removed": number }), |page| {
                page.line(format!("removed {number} from the do-not-call list"));
            })
        }
    }
}

async fn add(
    numbers: Vec<String>,
    reason: &str,
    marketing_only: bool,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let what = "do-not-call add";
    let entry = |number| DoNotCallImportRow {
        row: 0,
        number,
        reason: reason.to_owned(),
        from_registry: false,
        marketing_only,
    };
    let entries = numbers.into_iter().map(entry).collect();
    let request = AddDoNotCallRequest { entries, dry_run: false };
    let result = cluster.send_change(what, request, CampaignsClient::add_do_not_call).await?;
    let text = output.show(
        &json!({ "added": result.added, "duplicates": result.duplicates }),
        |page| {
            let listed = match result.duplicates {
                0 => String::new(),
                count => format!("; {count} already listed"),
            };
            let added = pluralize(result.added as usize, "number");
            page.line(format!("added {added} to the do-not-call list{listed}"));
        },
    )?;
    if result.errors.is_empty() {
        return Ok(text);
    }
    write_stdout(&text)?;
    let errors: Vec<_> = result.errors.iter().map(|error| sanitize(&error.message)).collect();
    Err(CliError::Incomplete { what: what.to_owned(), left: errors.join("\n") })
}

impl TableRow for DoNotCallEntry {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NUMBER", |it| it.number.clone()),
        TableColumn::text("SOURCE", |it| it.source.clone()),
        TableColumn::timestamp("ADDED", |it| Some(it.added_at_ms)),
        TableColumn::text("ADDED BY", |it| it.added_by.clone()),
        TableColumn::text("REASON", |it| it.reason.clone()),
    ];
}
