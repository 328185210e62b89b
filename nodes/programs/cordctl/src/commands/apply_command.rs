//! Implements `cordctl apply` and `cordctl diff`, which send configuration files to the cluster and
//! show the result. Only the server parses the YAML, so that every client gets the same errors.

use std::time::Duration;

use api_types::TenantName;
use clap::Args;
use proto::v1::{
    ApplyReply, ApplyRequest, DocumentChange, DocumentError, FieldChange, SourceFile,
    admin_client::AdminClient,
};

use super::{
    apply_with_prune::{self, ApplyOptions},
    audio_files, audio_prompt_command,
    config_files::{self, ConfigFileArgs},
};
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    json_output::{impl_to_json, json_object},
    object_names::{self, DID_YOU_MEAN},
    output_rendering::{OutputFormat, OutputRenderer, non_empty, state_cell, text_cell},
    terminal_text::sanitize,
};

/// Create or update configuration documents from YAML or JSON files.
///
/// The configuration files are validated together with the existing configuration and applied
/// atomically: if any document is invalid, nothing changes. Each validation error names the
/// file, line and field that caused it. An applied document replaces the existing document of
/// the same kind and name, and omitted fields return to their defaults. The output lists the
/// changed documents, with the old and new value of each changed field.
///
/// JSON output is an object with these fields:
///
/// - `version`, `dry_run`: The configuration's version number, and whether the command was a
///   dry run.
///
/// - `changes`: The affected configuration documents, each identified by its `kind`, `name` and
///   `tenant`.
///
/// - `changes[].action`: What happened to the document: `created`, `changed`, `unchanged`,
///   `removed` or `kept` (not deleted by --prune).
///
/// - `changes[].fields`: Each changed `field` of the document, with its value `before` and
///   `after` the change. A `before` or `after` value of `null` means that the field has its
///   default value.
///
/// - `errors`, `warnings`: The validation problems, each with a `message` and the `allowed`
///   values. The JSON fields `file`, `line`, `document` and `field` give the location of each
///   validation problem. Validation warnings do not prevent the configuration from being
///   applied.
#[derive(Debug, Args)]
pub(crate) struct ApplyArgs {
    /// The configuration files to read.
    #[command(flatten)]
    sources: ConfigFileArgs,
    /// Validate the files and show what would change, without applying them.
    #[arg(long)]
    dry_run: bool,
    /// Wait until text-to-speech (TTS) has finished generating the audio for all prompts.
    #[arg(long, conflicts_with = "dry_run")]
    wait: bool,
    /// Options that delete obsolete documents or add a comment to the configuration history.
    #[command(flatten)]
    with: ApplyOptions,
}

/// Compare configuration files with the cluster's configuration, like `cordctl apply
/// --dry-run`.
#[derive(Debug, Args)]
pub(crate) struct DiffArgs {
    /// The configuration files to read.
    #[command(flatten)]
    sources: ConfigFileArgs,
    /// Compare the files as `apply --unit` would apply them.
    #[arg(long, value_name = "NAME")]
    unit: Option<String>,
    /// Exit with 1 if the files differ from the cluster's configuration, and with 2 or more if they
    /// cannot be compared.
    #[arg(long)]
    exit_code: bool,
}

pub(crate) const EXAMPLES: &str = "\
cordctl apply -f centre.yaml
cordctl apply -f centre/ --dry-run
cordctl apply --prune -f centre/
cordctl diff -f centre.yaml
cordctl diff -f centre/ --exit-code                     # detect drift in a pipeline
";

/// Time added to the request timeout for each byte of configuration sent. This allows one second
/// per megabyte, which is more than a node needs to validate it.
const TIMEOUT_PER_BYTE: Duration = Duration::from_micros(1);

impl_to_json! { DocumentChange => action, kind, name, tenant: Tenant, fields }

impl_to_json! { FieldChange => field, before: Nullable, after: Nullable }

impl_to_json! { DocumentError => file, line: Nullable, document, field, message, allowed }

pub(crate) async fn run(
    args: ApplyArgs,
    cluster: impl Fn() -> Result<ClusterConnection, CliError>,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let (mut files, mut cluster) = (config_files::read_all("apply", &args.sources)?, cluster()?);
    audio_files::upload_referenced("apply", &mut files, &mut cluster).await?;
    let reply = apply_with_prune::run(files, args.dry_run, args.with, &mut cluster).await?;
    let applied = show(&reply, args.dry_run, output)?;
    if args.wait {
        audio_prompt_command::wait_for_all(&mut cluster).await?;
    }
    Ok(applied)
}

pub(crate) async fn diff(
    args: DiffArgs,
    cluster: impl Fn() -> Result<ClusterConnection, CliError>,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let compare = async {
        let mut files = config_files::read_all("diff", &args.sources)?;
        let mut cluster = cluster()?;
        audio_files::upload_referenced("diff", &mut files, &mut cluster).await?;
        let reply =
            apply_with_prune::run(files, true, ApplyOptions::for_unit(args.unit), &mut cluster)
                .await?;
        let differs = reply.changes.iter().any(|change| change.action != "unchanged");
        Ok((show(&reply, true, output)?, differs))
    };
    match compare.await {
        Ok((data, true)) if args.exit_code => Err(CliError::Differs { data }),
        Ok((data, _)) => Ok(data),
        Err(error) if args.exit_code => Err(CliError::NotCompared(Box::new(error))),
        Err(error) => Err(error),
    }
}

pub(super) async fn send(
    request: ApplyRequest,
    cluster: &mut ClusterConnection,
) -> Result<ApplyReply, CliError> {
    let bytes: usize = request.files.iter().map(|file| file.text.len()).sum();
    cluster.extend_timeout(TIMEOUT_PER_BYTE * u32::try_from(bytes).unwrap_or(u32::MAX));
    // Never retry a request that deletes resources (`--prune`). The request states how many
    // deletions the user confirmed, and a node of an earlier release would count them again.
    let mut reply = match (request.dry_run, request.remove) {
        (true, _) => cluster.send("apply", request, AdminClient::apply).await?,
        (false, 0) => cluster.send_change("apply", request, AdminClient::apply).await?,
        (false, _) => cluster.send_once("apply", request, AdminClient::apply).await?,
    };

    let selected = cluster.tenant();
    if !selected.is_empty()
        && let Some(outside) =
            config::describe_changes_outside(TenantName::new(&selected), &reply.changes)
    {
        let message = format!(
            "this changes {outside}; --tenant has no effect on files, whose documents belong to \
             `main` unless they have the field `tenant`"
        );
        reply.warnings.push(DocumentError { message, ..DocumentError::default() });
    }
    Ok(reply)
}

/// Applies configuration files with default options and returns the server's reply.
pub(super) async fn send_files(
    files: Vec<SourceFile>,
    dry_run: bool,
    cluster: &mut ClusterConnection,
) -> Result<ApplyReply, CliError> {
    send(ApplyRequest { files, dry_run, by: current_user(), ..ApplyRequest::default() }, cluster)
        .await
}

/// Renders the changes, warnings and errors in the server's reply to an `Apply` request.
pub(super) fn show(
    response: &ApplyReply,
    dry_run: bool,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let lines: Vec<String> = response.errors.iter().map(describe_error).collect();
    for warning in &response.warnings {
        eprintln!("warning: {}", sanitize(&config::format_error(warning)));
    }

    let reply = json_object! { response => version, dry_run = dry_run, changes, errors, warnings };
    if !lines.is_empty() {
        let data = if output.format == OutputFormat::Table {
            String::new()
        } else {
            output.show(&reply, |_| {})?
        };
        return Err(CliError::Invalid { lines, data });
    }
    eprintln!("{}", summary(response, dry_run));
    output.show(&reply, |page| {
        let changes = response.changes.iter().filter(|change| change.action != "unchanged");
        page.table(
            ["KIND", "NAME", "CHANGE"],
            changes.map(|change| {
                [text_cell(&change.kind), text_cell(name(change)), state_cell(&change.action)]
            }),
        );
        for change in response.changes.iter().filter(|change| !change.fields.is_empty()) {
            page.line("");
            page.line(format!("{} {}", change.kind, name(change)));
            for FieldChange { field, before, after } in &change.fields {
                let [before, after] =
                    [before, after].map(|it| non_empty(it.as_str()).unwrap_or("(default)"));
                page.line(format!("  {field}: {before} -> {after}"));
            }
        }
    })
}

/// Formats an error for the terminal. A misspelt field gets a suggestion instead of the list of all fields.
pub(super) fn describe_error(error: &DocumentError) -> String {
    let fields = Vec::from_iter(error.allowed.split(", ").map(str::to_owned));
    let written = error.field.rsplit('.').next().filter(|_| error.message == "unknown field");
    let Some(meant) = written.and_then(|it| object_names::closest(it, &fields)) else {
        return sanitize(&config::format_error(error));
    };

    let message = format!("{}; {DID_YOU_MEAN} {}?", error.message, config::standard_key(meant));
    sanitize(&config::format_error(&DocumentError {
        message,
        allowed: String::new(),
        ..error.clone()
    }))
}

/// Returns the name of a changed configuration resource, prefixed with its tenant unless that is
/// the default tenant, `main`.
pub(super) fn name(change: &DocumentChange) -> String {
    if change.tenant.is_empty() {
        change.name.clone()
    } else {
        format!("{}/{}", change.tenant, change.name)
    }
}

fn summary(reply: &ApplyReply, dry_run: bool) -> String {
    let count =
        |action: &str| reply.changes.iter().filter(|change| change.action == action).count();
    let mut counts = format!(
        "{} created, {} changed, {} unchanged",
        count("created"),
        count("changed"),
        count("unchanged")
    );
    for (action, what) in
        [("removed", "removed"), ("kept", "kept (modified since the last apply --prune)")]
    {
        if count(action) > 0 {
            counts.push_str(&format!(", {} {what}", count(action)));
        }
    }
    if dry_run {
        format!("dry run, nothing was changed: {counts}; the current version is {}", reply.version)
    } else {
        format!("applied as version {}: {counts}", reply.version)
    }
}
