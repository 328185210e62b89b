//! Implements the subcommands of `cordctl tenant` that delete a tenant.

use std::{collections::BTreeMap, time::Duration};

use clap::Subcommand;
use proto::v1::{
    CancelTenantDeletionRequest, DeleteTenantRequest, ListTenantDeletionsRequest, TenantDeletion,
    TenantDeletionPreview, TenantHistory, tenants_client::TenantsClient,
};

use super::confirmation_prompt;
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::{Json, impl_to_json, json_object},
    list_rendering::TableRow,
    local_time_parsing::{TimeArg, parse_time},
    output_rendering::{OutputRenderer, TenantScope, non_zero},
    table_columns::TableColumn,
    terminal_text::sanitize,
};

/// The extra time that a node gets to count a tenant's history.
const COUNTING_TIMEOUT: Duration = Duration::from_secs(60);
/// The history database stops counting here.
const COUNT_MAX: u64 = 1_000_000;

#[derive(Debug, Subcommand)]
pub(crate) enum TenantDeletionCommand {
    /// Suspend a tenant now, and delete it with all of its data after a grace period.
    ///
    /// A suspended tenant's numbers, phones, logins and API tokens stop working. A legal hold or a
    /// minimum retention period postpones the deletion. The tenant's name is never used again.
    ///
    /// JSON output is an object with the fields of `cordctl tenant deletions`, and with what is
    /// deleted: `documents`, `phone_numbers`, `live_calls`, `voicemails`, `api_tokens` and `history`.
    Delete {
        /// Tenant name.
        name: String,
        /// End of the grace period, such as +90d or 2030-01-31. The default is in 30 days.
        #[arg(long, value_name = "TIME", value_parser = parse_time, allow_hyphen_values = true)]
        at: Option<TimeArg>,
        /// Show what would be deleted, and change nothing.
        #[arg(long)]
        dry_run: bool,
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
    /// Cancel a tenant's deletion during its grace period, and end its suspension.
    ///
    /// JSON output is an object with the tenant's `name`.
    CancelDeletion {
        /// Tenant name.
        name: String,
    },
    /// List the tenants that wait for their deletion or have been deleted.
    ///
    /// JSON output is an array with one object for each tenant, with these fields:
    ///
    /// - `name`, `state`: The tenant, and `suspended`, `deleting` or `deleted`.
    ///
    /// - `delete_at_ms`, `requested_by`: When the grace period ends, and who has scheduled that.
    ///
    /// - `deleted_at_ms`: When the tenant was deleted, or null.
    ///
    /// - `waiting_for`: What the deletion must wait for besides the grace period.
    Deletions,
}

impl_to_json! { TenantDeletion =>
    name, state, delete_at_ms, requested_by: Nullable, deleted_at_ms: Nullable, waiting_for,
}
impl_to_json! { TenantHistory =>
    contacts, recordings, conversations, text_messages, evaluations, campaign_contacts,
    do_not_call_entries, legal_holds, retained_until_ms: Nullable,
}

pub(super) async fn run(
    command: TenantDeletionCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    cluster.extend_timeout(COUNTING_TIMEOUT);
    match command {
        TenantDeletionCommand::Delete { name, at, dry_run, yes } => {
            let what = format!("tenant delete {name}");
            let request = DeleteTenantRequest {
                name,
                dry_run,
                delete_at: at.map(|it| it.text()).unwrap_or_default(),
                delete_at_ms: 0,
                by: current_user(),
            };
            if !dry_run && !yes {
                let preview = DeleteTenantRequest { dry_run: true, ..request.clone() };
                let preview = cluster.send(&what, preview, TenantsClient::delete_tenant).await?;
                contents(&preview).iter().for_each(|line| eprintln!("{}", sanitize(line)));
                confirmation_prompt::require(
                    &what,
                    "Suspend this tenant now, and delete it later?",
                )?;
            }
            show(
                &cluster.send(&what, request, TenantsClient::delete_tenant).await?,
                dry_run,
                output,
            )
        }

        TenantDeletionCommand::CancelDeletion { name } => {
            let request = CancelTenantDeletionRequest { name, by: current_user() };
            let what = "tenant cancel-deletion";
            cluster
                .send_change(what, request.clone(), TenantsClient::cancel_tenant_deletion)
                .await?;
            let json = json_object! { request => name };
            output
                .show(&json, |page| page.line(format!("Tenant {} is active again.", request.name)))
        }
        TenantDeletionCommand::Deletions => {
            let request = ListTenantDeletionsRequest {};
            let list = cluster
                .send("tenant deletions", request, TenantsClient::list_tenant_deletions)
                .await?;
            output.list(TenantScope::All, list.deletions)
        }
    }
}

fn show(
    preview: &TenantDeletionPreview,
    dry_run: bool,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let deletion = preview.deletion.clone().unwrap_or_default();
    let name = deletion.name.clone();
    let documents = Json::Value(serde_json::to_value(&preview.documents).unwrap_or_default());
    let json = json_object! { preview =>
        deletion: Flatten = deletion, documents = documents, phone_numbers, live_calls, voicemails, api_tokens, history,
    };
    output.show(&json, |page| {
        contents(preview).into_iter().for_each(|line| page.line(line));
        page.line(match dry_run {
            true => "This was a dry run, so nothing was changed.".to_owned(),
            false => format!(
                "The tenant is suspended. To keep it, run `cordctl tenant cancel-deletion {name}`."
            ),
        });
    })
}

/// Describes what a deletion removes, and when.
fn contents(preview: &TenantDeletionPreview) -> Vec<String> {
    let deletion = preview.deletion.clone().unwrap_or_default();
    let at = config::format_local_minute(deletion.delete_at_ms, 0);
    let mut lines = vec![format!("Deleting the tenant {} at {at} UTC removes:", deletion.name)];

    let documents: BTreeMap<_, _> = preview.documents.iter().collect();
    let documents: Vec<String> =
        documents.iter().map(|(kind, count)| format!("{kind} {count}")).collect();
    let history = preview.history.unwrap_or_default();
    let count = |count: u64| format!("{count}{}", if count >= COUNT_MAX { " or more" } else { "" });
    let rows = [
        ("Documents", documents.join(", ")),
        ("Phone numbers", preview.phone_numbers.join(", ")),
        ("API tokens", count(preview.api_tokens.into())),
        ("Voicemails", count(preview.voicemails.into())),
        ("Contacts", count(history.contacts)),
        ("Recordings", count(history.recordings)),
        ("Conversations", count(history.conversations)),
        ("Text messages", count(history.text_messages)),
        ("Evaluations", count(history.evaluations)),
        ("Campaign contacts", count(history.campaign_contacts)),
        ("Do-not-call entries", count(history.do_not_call_entries)),
    ];
    lines.extend(
        rows.iter()
            .filter(|it| !it.1.is_empty())
            .map(|(label, value)| format!("  {label:<21}{value}")),
    );

    lines.push(
        "From the suspension on, its phones cannot call, not even emergency numbers.".to_owned(),
    );
    if preview.live_calls > 0 {
        lines.push(format!("Calls in progress, which continue: {}", preview.live_calls));
    }
    lines.extend(deletion.waiting_for.iter().map(|it| format!("The deletion waits for {it}.")));
    lines
}

impl TableRow for TenantDeletion {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("NAME", |it| it.name.clone()),
        TableColumn::state("STATE", |it| it.state.clone()),
        TableColumn::timestamp("DUE", |it| non_zero(it.delete_at_ms)),
        TableColumn::timestamp("DELETED", |it| non_zero(it.deleted_at_ms)),
        TableColumn::text("BY", |it| it.requested_by.clone()),
        TableColumn::text("WAITING FOR", |it| it.waiting_for.join("; ")),
    ];
}
