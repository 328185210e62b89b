//! Runs `cordctl apply`. With `--prune`, it lists the configuration resources that the server would
//! delete and asks for confirmation first.

use clap::Args;
use proto::v1::{
    ApplyReply, ApplyRequest, GetDocumentsRequest, ListVersionsRequest, SourceFile,
    admin_client::AdminClient,
};

use super::{apply_command, confirmation_prompt};
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::{ClusterConnection, current_user},
    terminal_text::sanitize,
};

/// Pruning and annotation options of `cordctl apply`.
#[derive(Debug, Default, Args)]
pub(crate) struct ApplyOptions {
    /// Delete configuration documents that an earlier `apply --prune` created but that are no
    /// longer in the files being applied. The --prune option deletes documents only in the tenants
    /// and business units that appear in the applied files. If another command has modified a
    /// document since the last `apply --prune`, --prune does not delete that document.
    #[arg(long)]
    prune: bool,
    /// Confirm that --prune deletes exactly N documents; if the count differs, nothing is applied.
    /// If --prune would delete documents and neither --remove nor --yes is given, cordctl asks for
    /// confirmation in a terminal, or applies nothing when run from a script.
    #[arg(long, value_name = "N", requires = "prune")]
    remove: Option<u32>,
    /// Let --prune delete any number of documents without confirmation, as a GitOps pipeline needs.
    #[arg(short, long, requires = "prune", conflicts_with = "remove")]
    yes: bool,
    /// Comment to record with this change in `cordctl history`.
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
    /// Apply the files as an admin of this business unit would: new documents join the unit, and
    /// nothing outside it is changed or pruned.
    #[arg(long, value_name = "NAME")]
    unit: Option<String>,
}

impl ApplyOptions {
    pub(super) fn for_unit(unit: Option<String>) -> Self {
        Self { unit, ..Self::default() }
    }
}

pub(super) async fn run(
    files: Vec<SourceFile>,
    dry_run: bool,
    options: ApplyOptions,
    cluster: &mut ClusterConnection,
) -> Result<ApplyReply, CliError> {
    let ApplyOptions { prune, remove, yes, note, unit } = options;
    if let Some(name) = unit.clone() {
        // This also fails on an older node, which would ignore the unit.
        let request = GetDocumentsRequest { kind: "Unit".to_owned(), name };
        cluster.send("apply --unit", request, AdminClient::get_documents).await?;
    }

    let note = note.unwrap_or_default();
    if prune || !note.is_empty() {
        // Older nodes silently ignore `--prune` and `--note`. They also lack the `ListVersions`
        // RPC, so call it first to fail early on such a node.
        cluster
            .send(
                "apply --prune or --note",
                ListVersionsRequest::default(),
                AdminClient::list_versions,
            )
            .await?;
    }
    let mut request = ApplyRequest {
        files,
        dry_run,
        by: current_user(),
        note,
        prune,
        remove: remove.unwrap_or_default(),
        base: 0,
        unit: unit.unwrap_or_default(),
    };
    if prune && !dry_run && remove.is_none() && (yes || confirmation_prompt::is_interactive()) {
        let preview =
            apply_command::send(ApplyRequest { dry_run: true, ..request.clone() }, cluster).await?;
        if !preview.errors.is_empty() {
            return Ok(preview);
        }
        request.remove = if yes {
            let removed = preview.changes.iter().filter(|change| change.action == "removed");
            u32::try_from(removed.count()).unwrap_or(u32::MAX)
        } else {
            confirm_removals("apply", &preview)?
        };
    }
    apply_command::send(request, cluster).await
}

/// Lists the configuration resources that a change would delete, asks for confirmation if there are
/// any, and returns their number.
pub(super) fn confirm_removals(what: &str, preview: &ApplyReply) -> Result<u32, CliError> {
    let with_action =
        |action: &'static str| preview.changes.iter().filter(move |change| change.action == action);
    for change in with_action("kept") {
        eprintln!(
            "{} {} will be kept because it was modified since the last apply --prune",
            change.kind,
            sanitize(&apply_command::name(change))
        );
    }
    let mut count = 0;
    for change in with_action("removed") {
        eprintln!("{} {} will be removed", change.kind, sanitize(&apply_command::name(change)));
        count += 1;
    }
    if count == 0
        || confirmation_prompt::confirm(&format!("Remove {}?", pluralize(count, "document")))
    {
        return Ok(u32::try_from(count).unwrap_or(u32::MAX));
    }
    Err(CliError::Local(format!("{what}: cancelled; nothing was changed")))
}
