//! Implements `cordctl edit` and `cordctl patch`, which change one configuration document.

use std::{
    env, fs,
    path::{Path, PathBuf},
    process::Command,
};

use api_types::TenantName;
use clap::Args;
use proto::v1::{
    ApplyReply, ApplyRequest, ChangeDocumentRequest, SourceFile, change_document_request::Change,
    document_changes_client::DocumentChangesClient,
};

use super::{
    apply_command, config_files, confirmation_prompt,
    get_config_command::{DocumentKindArg, fetch_yaml},
};
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    config_field_docs,
    object_names::{NamedObjectKind, UnknownNameError},
    output_rendering::OutputRenderer,
};

const EDITOR_VARIABLES: [&str; 3] = ["CORDCTL_EDITOR", "VISUAL", "EDITOR"];

/// Change a configuration document in a text editor.
///
/// The editor is the command in `CORDCTL_EDITOR`, `VISUAL` or `EDITOR`, or else `vi`. The document is
/// applied when the editor ends. If it is invalid, or somebody else has changed it meanwhile, nothing is
/// applied, and cordctl names the file that has your version. JSON output is the same as for `cordctl apply`.
#[derive(Debug, Args)]
pub(crate) struct EditArgs {
    /// The document.
    #[command(flatten)]
    target: Target,
}

/// Change some fields of a configuration document.
///
/// The patch is a JSON Merge Patch (RFC 7396), in JSON or YAML: mappings are merged, lists are replaced,
/// and `null` returns a field to its default. JSON output is the same as for `cordctl apply`.
#[derive(Debug, Args)]
pub(crate) struct PatchArgs {
    /// The document.
    #[command(flatten)]
    target: Target,
    /// The patch.
    #[arg(short, long, value_name = "TEXT", required_unless_present = "patch_file")]
    patch: Option<String>,
    /// File that has the patch, or - for stdin.
    #[arg(long, value_name = "FILE", conflicts_with = "patch")]
    patch_file: Option<PathBuf>,
    /// Validate the result and show what would change, without applying it.
    #[arg(long)]
    dry_run: bool,
}

#[derive(Debug, Args)]
struct Target {
    /// Kind of the configuration document, such as `queue` or `agent`.
    #[arg(value_enum, ignore_case = true)]
    kind: DocumentKindArg,
    /// Name of the configuration document.
    name: String,
    /// Comment to record with this change in `cordctl history`.
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

pub(crate) const EXAMPLES: &str = "\
cordctl edit queue support
cordctl patch queue support -p 'ring_seconds: 20'
cordctl patch agent anna --patch-file anna.json --dry-run
";

pub(crate) async fn patch(
    args: PatchArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let PatchArgs { target: Target { kind, name, note }, patch, patch_file, dry_run } = args;
    let patch = match patch_file {
        Some(path) => read_file("patch", &path)?.text,
        None => patch.unwrap_or_default(),
    };

    check_removed_fields(kind, &patch)?;

    let what = format!("patch {} {name}", kind.name());
    let request = ChangeDocumentRequest {
        kind: kind.name().to_owned(),
        name,
        change: Some(Change::Patch(patch)),
        dry_run,
        note: note.unwrap_or_default(),
        by: current_user(),
        ..ChangeDocumentRequest::default()
    };
    let mut reply =
        cluster.send_change(&what, request, DocumentChangesClient::change_document).await?;
    // The node's file is the merged document, which the user has not seen.
    reply.errors.iter_mut().chain(&mut reply.warnings).for_each(|it| it.file.clear());
    apply_command::show(&reply, dry_run, output)
}

/// Refuses `null` for an unknown field. The merge would drop it, so the node would not see the misspelling.
fn check_removed_fields(kind: DocumentKindArg, patch: &str) -> Result<(), CliError> {
    let fields: serde_json::Map<_, _> = serde_saphyr::from_str(patch).unwrap_or_default();
    let existing = config_field_docs::child_names(kind.0, &[]);
    let is_known = |name: &str| existing.iter().any(|it| config_field_docs::is_same_key(it, name));
    let Some((name, _)) =
        fields.into_iter().find(|(name, value)| value.is_null() && !is_known(name))
    else {
        return Ok(());
    };
    let error = UnknownNameError { kind: NamedObjectKind::Field, name, existing };
    Err(CliError::Local(format!("patch: {error}")))
}

pub(crate) async fn edit(
    EditArgs { target }: EditArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let original = fetch_yaml("edit", target.kind, &target.name, cluster).await?;
    // Only its owner can read this file, which may have password hashes.
    let mut path = tempfile::Builder::new()
        .prefix("cordctl-edit-")
        .suffix(".yaml")
        .tempfile()
        .and_then(|file| fs::write(&file, &original).map(|()| file.into_temp_path()))
        .map_err(|error| {
            CliError::Local(format!("edit: cannot write a temporary file: {error}"))
        })?;

    let result = edit_file(&path, &target, &original, cluster, output).await;
    if result.is_err() && fs::read(&path).is_ok_and(|text| text != original.as_bytes()) {
        path.disable_cleanup(true);
        eprintln!("your version of the document is in {}", path.display());
    }
    result
}

async fn edit_file(
    path: &Path,
    target: &Target,
    original: &str,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    loop {
        run_editor(path)?;
        let file = read_file("edit", path)?;
        if file.text.trim().is_empty() || fs::read(path).is_ok_and(|it| it == original.as_bytes()) {
            eprintln!("edit cancelled; nothing was changed");
            return Ok(String::new());
        }

        let preview = apply_command::send_files(vec![file.clone()], true, cluster).await?;
        if preview.errors.is_empty() {
            let reply = apply_edit(file, &preview, target, original, cluster).await?;
            return apply_command::show(&reply, false, output);
        }
        if confirmation_prompt::is_interactive() {
            preview
                .errors
                .iter()
                .for_each(|error| eprintln!("{}", apply_command::describe_error(error)));
            if confirmation_prompt::confirm("Edit the document again?") {
                continue;
            }
        }
        return apply_command::show(&preview, true, output);
    }
}

/// Applies a valid file, unless it has another document or the stored one has changed.
async fn apply_edit(
    file: SourceFile,
    preview: &ApplyReply,
    target: &Target,
    original: &str,
    cluster: &mut ClusterConnection,
) -> Result<ApplyReply, CliError> {
    let stored = match fetch_yaml("edit", target.kind, &target.name, cluster).await {
        Err(CliError::NotFound { .. }) => String::new(),
        stored => stored?,
    };
    if stored != original {
        let why = "edit: somebody else has changed or deleted the document meanwhile, so nothing was applied";
        return Err(CliError::Local(why.to_owned()));
    }

    let tenant = cluster.tenant();
    let is_target = preview.changes.first().is_some_and(|it| {
        it.kind == target.kind.name()
            && it.name == target.name
            && TenantName::new(&it.tenant).display_name() == tenant
    });
    if !is_target || preview.changes.iter().any(|it| it.action == "created") {
        let why = "edit: the kind, the name and the tenant cannot be changed; create a document with `cordctl apply`";
        return Err(CliError::Local(why.to_owned()));
    }

    // The base is older than that comparison, so a change between the two is noticed too.
    let request = ApplyRequest {
        files: vec![file],
        by: current_user(),
        note: target.note.clone().unwrap_or_default(),
        base: preview.version,
        ..ApplyRequest::default()
    };
    apply_command::send(request, cluster).await
}

fn read_file(what: &str, path: &Path) -> Result<SourceFile, CliError> {
    let mut files = config_files::read(what, &[path.to_owned()])?;
    let file = files.pop().filter(|_| !path.is_dir());
    file.ok_or_else(|| CliError::Usage(format!("{what}: {} is not a file", path.display())))
}

/// The editor may have arguments, as in `code --wait`, so a shell runs it.
fn run_editor(path: &Path) -> Result<(), CliError> {
    let editor =
        EDITOR_VARIABLES.iter().find_map(|name| env::var(name).ok().filter(|it| !it.is_empty()));
    let editor = editor.as_deref().unwrap_or("vi");
    let status =
        Command::new("sh").args(["-c", &format!("{editor} \"$1\""), "sh"]).arg(path).status();
    let why = match status {
        Ok(status) if status.success() => return Ok(()),
        Ok(status) => status.to_string(),
        Err(error) => error.to_string(),
    };
    Err(CliError::Local(format!(
        "edit: the editor `{editor}` failed ({why}), so nothing was changed; set EDITOR to another"
    )))
}
