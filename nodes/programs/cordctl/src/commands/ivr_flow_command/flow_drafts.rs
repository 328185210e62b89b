//! Implements `cordctl flow draft`, which lists, shows, publishes and discards the unpublished
//! changes that users have saved in the IVR editor.

use std::time::Duration;

use api_types::TenantName;
use clap::Subcommand;
use proto::v1::{
    DiscardFlowDraftRequest, FlowDraftDetail, FlowDraftInfo, GetFlowDraftRequest,
    ListFlowDraftsRequest, PublishFlowDraftRequest, SourceFile,
    flow_drafts_client::FlowDraftsClient,
};
use serde_json::Value as Json;

use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    commands::{apply_command, confirmation_prompt},
    json_output::{impl_to_json, json_object},
    list_rendering::TableRow,
    output_rendering::OutputRenderer,
    table_columns::TableColumn,
    terminal_text::sanitize,
};

/// The extra time that a node gets to publish, because it waits for the tenant's shard.
const PUBLISH_TIMEOUT: Duration = Duration::from_secs(10);

/// List, show, publish and discard the drafts that users have saved in the IVR editor.
///
/// Calls do not use a draft until it is published. A draft is in the tenant `main` unless you pass
/// --tenant.
#[derive(Debug, Subcommand)]
pub(crate) enum DraftCommand {
    /// List the IVR flows that have unpublished changes.
    ///
    /// JSON output is an array with one object for each draft, with these fields:
    ///
    /// - `tenant`, `flow`, `title`: The flow's tenant, name and display name.
    ///
    /// - `is_new`: True if the flow has never been published.
    ///
    /// - `saved_at_ms`, `saved_by`: When the draft was saved last, and by which user.
    ///
    /// - `etag`: An ID that changes whenever the draft is saved.
    List,
    /// Print the documents of a draft as YAML. An unfinished document is printed as JSON.
    ///
    /// To see how they differ from the live documents, run `cordctl flow draft publish --dry-run`.
    ///
    /// JSON output is an object with the fields of `cordctl flow draft list` and `documents`.
    Show {
        /// Flow name.
        name: String,
    },
    /// Make a draft live, and remove it.
    ///
    /// Nothing changes if the draft is invalid, or if one of its live documents has been changed
    /// since it was saved. The IVR editor merges such changes.
    ///
    /// JSON output is the same as for `cordctl apply`.
    Publish {
        /// Flow name.
        name: String,
        /// Show the changes without publishing them.
        #[arg(long)]
        dry_run: bool,
        /// Description of the change for the configuration history.
        #[arg(long, value_name = "TEXT")]
        note: Option<String>,
    },
    /// Delete a draft. The live flow does not change.
    ///
    /// JSON output is an object with the field `flow`.
    Discard {
        /// Flow name.
        name: String,
        /// Do not ask for confirmation.
        #[arg(short, long)]
        yes: bool,
    },
}

impl_to_json! { FlowDraftInfo =>
    tenant: Tenant, flow, title: Nullable, is_new, saved_at_ms, saved_by: Nullable, etag,
}

pub(super) async fn run(
    command: DraftCommand,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    match command {
        DraftCommand::List => {
            let request = ListFlowDraftsRequest {};
            let listed = cluster
                .send("flow draft list", request, FlowDraftsClient::list_flow_drafts)
                .await?;
            output.list(cluster.tenant_scope(), listed.drafts)
        }
        DraftCommand::Show { name } => show(fetch("flow draft show", name, cluster).await?, output),
        DraftCommand::Publish { name, dry_run, note } => {
            publish(name, dry_run, note.unwrap_or_default(), cluster, output).await
        }
        DraftCommand::Discard { name, yes } => discard(name, yes, cluster, output).await,
    }
}

/// Returns the documents of a draft as files, with the tenant that they belong to.
pub(super) async fn files(
    what: &'static str,
    flow: String,
    cluster: &mut ClusterConnection,
) -> Result<(String, Vec<SourceFile>), CliError> {
    let FlowDraftDetail { info, documents } = fetch(what, flow, cluster).await?;
    let files = documents.into_iter().map(|document| file(document.json));
    Ok((info.unwrap_or_default().tenant, files.collect()))
}

fn file(text: String) -> SourceFile {
    SourceFile { name: "draft".to_owned(), text }
}

async fn fetch(
    what: &str,
    flow: String,
    cluster: &mut ClusterConnection,
) -> Result<FlowDraftDetail, CliError> {
    cluster.send(what, GetFlowDraftRequest { flow }, FlowDraftsClient::get_flow_draft).await
}

fn show(draft: FlowDraftDetail, output: OutputRenderer) -> Result<String, CliError> {
    let texts: Vec<String> = draft.documents.into_iter().map(|document| document.json).collect();
    let documents: Vec<Json> =
        texts.iter().filter_map(|text| serde_json::from_str(text).ok()).collect();
    let info = draft.info.unwrap_or_default();
    let json = json_object! { info => info: Flatten = info, documents = documents };
    output.show(&json, |page| {
        for text in &texts {
            page.line("---");
            as_yaml(text).lines().for_each(|line| page.line(sanitize(line)));
        }
    })
}

/// Returns a document as YAML, or unchanged if it is not valid yet.
fn as_yaml(json: &str) -> String {
    let Ok(parsed) = config::parse(&[file(json.to_owned())]) else { return json.to_owned() };
    let documents: Vec<_> = parsed.iter().map(|it| (*it.document).clone()).collect();
    config::to_yaml(&documents)
}

async fn publish(
    flow: String,
    dry_run: bool,
    note: String,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    const WHAT: &str = "flow draft publish";
    cluster.extend_timeout(PUBLISH_TIMEOUT);

    // Only a dry run reports every error with its field.
    let (etag, by) = (String::new(), current_user());
    let request = PublishFlowDraftRequest { flow, etag, dry_run: true, note, by };
    let preview = cluster.send(WHAT, request.clone(), FlowDraftsClient::publish_flow_draft).await?;
    if dry_run || !preview.errors.is_empty() {
        return apply_command::show(&preview, dry_run, output);
    }
    let request = PublishFlowDraftRequest { dry_run: false, ..request };
    let reply = cluster.send_once(WHAT, request, FlowDraftsClient::publish_flow_draft).await?;
    apply_command::show(&reply, false, output)
}

async fn discard(
    flow: String,
    is_confirmed: bool,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    const WHAT: &str = "flow draft discard";
    let FlowDraftInfo { flow, etag, saved_by, .. } =
        fetch(WHAT, flow, cluster).await?.info.unwrap_or_default();
    if !is_confirmed {
        if !confirmation_prompt::is_interactive() {
            let why = format!("{WHAT}: cannot ask for confirmation without a terminal; use --yes");
            return Err(CliError::Usage(why));
        }
        let question = format!("Discard the draft of {flow}, which {saved_by} saved last?");
        if !confirmation_prompt::confirm(&sanitize(&question)) {
            return Err(CliError::Local(format!("{WHAT}: cancelled; nothing was discarded")));
        }
    }

    let request = DiscardFlowDraftRequest { flow: flow.clone(), etag, by: current_user() };
    cluster.send_once(WHAT, request, FlowDraftsClient::discard_flow_draft).await?;
    let json = json_object! { () => flow = flow };
    output.show(&json, |page| page.line(format!("the draft of flow {flow} was discarded")))
}

impl TableRow for FlowDraftInfo {
    const COLUMNS: &'static [TableColumn<Self>] = &[
        TableColumn::text("FLOW", |it| it.flow.clone()),
        TableColumn::text("TITLE", |it| it.title.clone()),
        TableColumn::state("STATE", |it| if it.is_new { "new" } else { "changed" }.to_owned()),
        TableColumn::timestamp("SAVED", |it| Some(it.saved_at_ms)),
        TableColumn::text("BY", |it| it.saved_by.clone()),
    ];
    const HAS_TENANT: bool = true;

    fn tenant(&self) -> &str {
        TenantName::new(&self.tenant).display_name()
    }
}
