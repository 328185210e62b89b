//! Implements `cordctl legal-hold`, which keeps all recordings of a customer, an agent or a period.

use clap::{ArgGroup, Subcommand};
use proto::v1::{
    CreateLegalHoldRequest, DeleteLegalHoldRequest, ListLegalHoldsRequest, ScopedLegalHold,
    retention_client::RetentionClient,
};

use super::{
    history_queries::{DATABASE_TIMEOUT, PeriodArgs},
    recording_command::hex_id,
};
use crate::{
    cli_error::CliError,
    cluster_connection::ClusterConnection,
    json_output::{ToJson as _, format_id, impl_to_json, json_object},
    list_rendering::TableRow,
    output_rendering::{OutputRenderer, TenantScope, non_zero},
    table_columns::TableColumn,
};

/// Keep all call recordings of a customer, an agent or a period, including future ones.
///
/// A legal hold protects recordings from deletion, retention and `cordctl forget`. The commands
/// cover one tenant, which is `main` unless you pass --tenant. To hold a single recording, use
/// `cordctl recording hold`.
#[derive(Debug, Subcommand)]
pub(crate) enum LegalHoldCommand {
    /// Place a legal hold on the recordings that match all of the given criteria.
    ///
    /// Without --until or --date, the hold also covers future calls. Repeating the command returns
    /// the same hold. JSON output is an object with the fields of `cordctl legal-hold list`, and with
    /// `recordings`, the number of existing recordings that the hold covers.
    #[command(group = ArgGroup::new("criteria").required(true).multiple(true)
        .args(["customer", "agent", "from", "until", "date"]))]
    Create {
        /// Why the recordings must be kept, such as a case number. It is written to the audit log.
        #[arg(long, value_name = "TEXT")]
        reason: String,
        /// Cover the calls from and to this phone number, and the callbacks that it answered.
        #[arg(long, value_name = "NUMBER")]
        customer: Option<String>,
        /// Cover the calls in which this agent talked.
        #[arg(long)]
        agent: Option<String>,
        #[command(flatten)]
        period: PeriodArgs,
    },
    /// List the legal holds on customers, agents and periods.
    ///
    /// JSON output is an array with one object for each hold, with these fields:
    ///
    /// - `id`, `reason`, `created_at_ms`: The hold's ID, its reason, and when it was placed.
    ///
    /// - `customer`, `agent`, `from_ms`, `until_ms`: Its criteria. Those that are not set are null.
    List,
    /// Release a legal hold.
    ///
    /// Within an hour, the recordings that nothing else keeps are deleted if they have expired or
    /// been erased. JSON output is the hold's object, as in `cordctl legal-hold list`.
    Release {
        /// Hold ID, as `cordctl legal-hold list` shows it.
        #[arg(value_name = "ID", value_parser = hold_id)]
        id: u64,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl legal-hold create --reason case-4711 --customer +493055500
cordctl legal-hold create --reason audit-2026 --agent anna --from 2026-05-01 --until 2026-06-01
cordctl legal-hold list
cordctl legal-hold release 7c1e5a0b9d3f2468
";

impl_to_json! { ScopedLegalHold =>
    id: Hex, reason, customer: Nullable, agent: Nullable, from_ms: Nullable, until_ms: Nullable,
    created_at_ms,
}

pub(crate) async fn run(
    command: LegalHoldCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(DATABASE_TIMEOUT);
    match command {
        LegalHoldCommand::Create { reason, customer, agent, period } => {
            let [from, until, date] = period.into_fields();
            let (customer, agent) = (customer.unwrap_or_default(), agent.unwrap_or_default());
            let request = CreateLegalHoldRequest { reason, customer, agent, from, until, date };
            let created = cluster
                .send_change("legal-hold create", request, RetentionClient::create_legal_hold)
                .await?;

            let recordings = created.is_counted.then_some(created.recordings);
            let hold = created.hold.unwrap_or_default();
            let json = json_object! { created => hold: Flatten = hold, recordings = recordings };
            output.show(&json, |page| {
                page.line(format!("legal hold {} is in force", format_id(hold.id)));
                page.line(match recordings {
                    Some(count) => format!("existing recordings that it covers: {count}"),
                    None => "counting the recordings that it covers took too long".to_owned(),
                });
            })
        }
        LegalHoldCommand::List => {
            let list = cluster.send(
                "legal-hold list",
                ListLegalHoldsRequest {},
                RetentionClient::list_legal_holds,
            );
            output.list(TenantScope::One, list.await?.holds)
        }
        LegalHoldCommand::Release { id } => {
            let what = format!("legal-hold release {id:016x}");
            let released = cluster
                .send_change(
                    &what,
                    DeleteLegalHoldRequest { id },
                    RetentionClient::delete_legal_hold,
                )
                .await?;

            output.show(&released.to_json(), |page| {
                page.line(format!("legal hold {} is released", format_id(released.id)))
            })
        }
    }
}

fn hold_id(text: &str) -> Result<u64, String> {
    hex_id(text).map_err(|_| {
        "an ID has up to 16 hex digits; `cordctl legal-hold list` shows the IDs".to_owned()
    })
}

impl TableRow for ScopedLegalHold {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("ID", |it| format_id(it.id)),
        TableColumn::text("REASON", |it| it.reason.clone()),
        TableColumn::text("CUSTOMER", |it| it.customer.clone()),
        TableColumn::text("AGENT", |it| it.agent.clone()),
        TableColumn::timestamp("FROM", |it| non_zero(it.from_ms)),
        TableColumn::timestamp("UNTIL", |it| non_zero(it.until_ms)),
        TableColumn::timestamp("CREATED", |it| Some(it.created_at_ms)),
    ];
}
