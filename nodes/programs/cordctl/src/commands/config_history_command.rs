//! Implements `cordctl history`, which lists, compares and restores configuration versions.

use api_types::TenantName;
use clap::{Args, Subcommand};
use proto::v1::{
    ApplyReply, ConfigVersion, GetVersionChangesRequest, ListVersionsRequest,
    RestoreVersionRequest, VersionChange, admin_client::AdminClient,
};

use super::{apply_command, apply_with_prune, confirmation_prompt};
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::{ToJson as _, impl_to_json},
    output_rendering::{OutputRenderer, non_zero, number_cell, text_cell},
    terminal_text::sanitize,
    time_zone,
};

/// List, compare and restore earlier versions of the configuration.
///
/// Without a subcommand, `cordctl history` lists the stored configuration versions, newest
/// first.
///
/// `history diff` and `history restore` output the same JSON as `cordctl apply`. The JSON
/// output of `cordctl history` itself is an array of configuration versions, with these fields:
///
/// - `version`: The number of the configuration version.
///
/// - `at_ms`, `by`: When the configuration was changed, and by which user.
///
/// - `documents`: The number of configuration documents that changed in this version.
///
/// - `note`: The comment that was given with --note when the configuration was changed.
///
/// - `changes`: The first 20 documents that changed, each with its `action`, `kind`, `name`, `title`
///   and `tenant`. It is omitted if they are unknown.
#[derive(Debug, Args)]
pub(crate) struct ConfigHistoryArgs {
    /// The subcommand to run. Without a subcommand, cordctl lists the stored configuration
    /// versions.
    #[command(subcommand)]
    command: Option<ConfigHistoryCommand>,
    /// List only the versions that changed a document of this kind, such as `queue`.
    #[arg(long, value_name = "KIND", value_parser = parse_kind)]
    kind: Option<String>,
    /// List only the versions that changed a document with this name.
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
}

/// The subcommands of `cordctl history`.
#[derive(Debug, Subcommand)]
pub(crate) enum ConfigHistoryCommand {
    /// Show which fields changed between two configuration versions.
    Diff {
        /// Configuration version to compare from, as shown by `cordctl history`.
        #[arg(value_name = "FROM")]
        from: u64,
        /// Configuration version to compare to. If you omit TO, cordctl compares FROM with the
        /// current configuration.
        #[arg(value_name = "TO")]
        to: Option<u64>,
    },
    /// Roll the configuration back to an earlier version.
    ///
    /// The restored configuration is validated in the same way as by `cordctl apply` and `cordctl
    /// delete`, and is saved as a new version in the history. A version covers all tenants, so with
    /// --tenant, the command fails if it would change another tenant.
    Restore {
        /// Configuration version to restore, as shown by `cordctl history`.
        #[arg(value_name = "VERSION")]
        number: u64,
        /// Do not ask for confirmation. cordctl asks for confirmation only when stdin is a
        /// terminal.
        #[arg(short, long)]
        yes: bool,
        /// Show what would change, without restoring the version.
        #[arg(long)]
        dry_run: bool,
        /// Comment to record with this change in `cordctl history`.
        #[arg(long, value_name = "TEXT")]
        note: Option<String>,
    },
}

pub(crate) const EXAMPLES: &str = "\
cordctl history
cordctl history --kind queue --name support
cordctl history diff 12
cordctl history restore 12 --dry-run
";

impl_to_json! { ConfigVersion as it =>
    version = it.number, at_ms: Nullable, by: Nullable, documents, note: Nullable,
    changes: OmitEmpty,
}

impl_to_json! { VersionChange => action, kind, name, title: Nullable, tenant: Tenant }

pub(crate) async fn run(
    args: ConfigHistoryArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match args.command {
        None => {
            let [kind, name] = [args.kind, args.name].map(Option::unwrap_or_default);
            list(ListVersionsRequest { kind, name, search: String::new() }, cluster, output).await
        }
        Some(ConfigHistoryCommand::Diff { from, to }) => {
            let args = GetVersionChangesRequest { from, to: to.unwrap_or_default() };
            apply_command::show(
                &reject_errors(
                    "diff",
                    cluster.send("history diff", args, AdminClient::get_version_changes).await?,
                )?,
                true,
                output,
            )
        }
        Some(ConfigHistoryCommand::Restore { number, yes, dry_run, note }) => {
            let note = note.unwrap_or_default();
            let request = RestoreVersionRequest { number, dry_run, by: current_user(), note };
            let asks = !yes && !dry_run && confirmation_prompt::is_interactive();
            if asks || !cluster.tenant().is_empty() {
                let preview =
                    restore(RestoreVersionRequest { dry_run: true, ..request.clone() }, cluster)
                        .await?;
                require_one_tenant(&preview, &cluster.tenant())?;
                if asks {
                    apply_with_prune::confirm_removals("history restore", &preview)?;
                }
            }
            apply_command::show(&restore(request, cluster).await?, dry_run, output)
        }
    }
}

async fn restore(
    request: RestoreVersionRequest,
    cluster: &mut ClusterConnection,
) -> Result<ApplyReply, CliError> {
    reject_errors(
        "restore",
        cluster.send_change("history restore", request, AdminClient::restore_version).await?,
    )
}

/// Repeats the node's check, because a leader of release 0.1.0 ignores the selected tenant.
fn require_one_tenant(preview: &ApplyReply, selected: &str) -> Result<(), CliError> {
    match config::describe_changes_outside(TenantName::new(selected), &preview.changes) {
        Some(outside) if !selected.is_empty() => Err(CliError::Local(sanitize(&format!(
            "history restore: this would change {outside}; to restore all tenants, use --tenant \"\""
        )))),
        _ => Ok(()),
    }
}

fn reject_errors(subcommand: &str, reply: ApplyReply) -> Result<ApplyReply, CliError> {
    if reply.errors.is_empty() {
        return Ok(reply);
    }
    let lines: Vec<String> =
        reply.errors.iter().map(|error| sanitize(&config::format_error(error))).collect();
    Err(CliError::Local(format!(
        "history {subcommand}: cannot use the requested configuration version\n{}",
        lines.join("\n")
    )))
}

fn parse_kind(text: &str) -> Result<String, String> {
    let kind = config::DocumentKind::user_kinds()
        .find(|kind| kind.name.eq_ignore_ascii_case(text) || kind.cli_names.contains(&text));
    kind.map(|kind| kind.name.to_owned())
        .ok_or_else(|| "unknown kind; `cordctl explain` lists the kinds".to_owned())
}

async fn list(
    filter: ListVersionsRequest,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let versions = cluster.send("history", filter, AdminClient::list_versions).await?.versions;

    output.show(&versions.to_json(), |page| {
        page.table(
            ["VERSION", &format!("AT ({})", time_zone::name()), "BY", "DOCUMENTS", "NOTE"],
            versions.iter().map(|version| {
                [
                    number_cell(version.number),
                    text_cell(
                        non_zero(version.at_ms)
                            .map(time_zone::format_timestamp)
                            .unwrap_or_default(),
                    ),
                    text_cell(&version.by),
                    number_cell(version.documents),
                    text_cell(&version.note),
                ]
            }),
        );
    })
}
