//! Implements `cordctl flow export`, which writes flows with what they need for another cluster.

use std::{collections::BTreeSet, fs, path::PathBuf};

use api_types::TenantName;
use clap::Args;
use config::{DocumentKind, DocumentStore};
use proto::v1::{Document, document::Kind};
use serde_json::json;

use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::ClusterConnection,
    commands::{audio_files, simulate_command::simulation_config},
    output_rendering::OutputRenderer,
    terminal_text::sanitize,
};

const COMMAND: &str = "flow export";
const FILE_NAME: &str = "flows.yaml";
/// The kinds that belong to a flow. Queues, agents and numbers differ from one cluster to the next.
const KINDS: [&str; 9] =
    ["Flow", "Prompt", "Table", "Switch", "Schedule", "Calendar", "Region", "Skill", "SmsTemplate"];

/// Write flows to a directory, with their sub-flows, prompts, audio, tables, switches and schedules.
///
/// `cordctl apply -f DIRECTORY/flows.yaml` installs them in another cluster, or with --for-tenant in another tenant.
/// The recordings keep their hashes.
///
/// JSON output is an object with the `file`, and the numbers of `documents` and `recordings`.
#[derive(Debug, Args)]
pub(crate) struct ExportArgs {
    /// The directory, which is created if necessary.
    directory: PathBuf,
    /// Flow names. The default is all flows, and all prompts.
    flows: Vec<String>,
    /// Also export the queues that the flows name, with their prompts and their inboxes for voicemail.
    #[arg(long)]
    queues: bool,
    /// Write this tenant into the documents. Without it, they name none, and so belong to the tenant of whoever applies them.
    #[arg(long, value_name = "NAME")]
    for_tenant: Option<String>,
}

pub(super) async fn run(
    args: ExportArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let store: DocumentStore =
        simulation_config::fetch_current(cluster).await?.into_iter().collect();
    let mut documents = choose(&args, &store, TenantName::new(&cluster.tenant()).wire_name())?;

    let write = |name: &str, bytes: &[u8]| {
        let path = args.directory.join(name);
        let written = fs::create_dir_all(path.parent().unwrap_or(&path))
            .and_then(|()| fs::write(&path, bytes));
        written.map_err(|error| {
            CliError::Local(format!("{COMMAND}: cannot write {}: {error}", path.display()))
        })
    };
    let mut recordings = BTreeSet::new();
    let mut texts = Vec::new();
    for document in &mut documents {
        document.tenant =
            TenantName::new(args.for_tenant.as_deref().unwrap_or_default()).wire_name().to_owned();
        let Some(Kind::Prompt(prompt)) = &mut document.kind else {
            texts.push(config::to_yaml(std::slice::from_ref(document)));
            continue;
        };
        for wording in prompt.wordings.iter_mut().filter(|it| !it.sound.is_empty()) {
            let name = format!("audio/{}.wav", wording.sound);
            if recordings.insert(name.clone()) {
                let what = format!("{COMMAND}: the recording of prompt {}", sanitize(&prompt.name));
                write(&name, &audio_files::fetch(&what, &wording.sound, cluster).await?)?;
            }
            wording.sound = name;
        }
        texts.push(
            config::to_yaml(std::slice::from_ref(document)).replacen("\nsound:", "\nfile:", 1),
        );
    }
    write(FILE_NAME, texts.join("---\n").as_bytes())?;

    let file = args.directory.join(FILE_NAME).display().to_string();
    let counts = [pluralize(documents.len(), "document"), pluralize(recordings.len(), "recording")];
    let summary =
        json!({ "file": file, "documents": documents.len(), "recordings": recordings.len() });
    output.show(&summary, |page| {
        page.line(format!("exported {} to {}", counts.join(" and "), sanitize(&file)))
    })
}

fn choose(
    args: &ExportArgs,
    store: &DocumentStore,
    tenant: &str,
) -> Result<Vec<Document>, CliError> {
    let find = |name: &String| {
        store.find("Flow", tenant, name).ok_or_else(|| CliError::NotFound {
            what: format!("{COMMAND} {}", sanitize(name)),
            why: "no IVR flow has this name; see `cordctl get flows`".to_owned(),
        })
    };
    let mut starts: Vec<&Document> = args.flows.iter().map(find).collect::<Result<_, _>>()?;
    if starts.is_empty() {
        let all = store.of_kind_named("Flow").chain(store.of_kind_named("Prompt"));
        starts.extend(all.map(|it| -> &Document { it }).filter(|it| it.tenant == tenant));
    }

    let queues: &[&str] = if args.queues { &["Queue", "Inbox"] } else { &[] };
    let kinds = [&KINDS, queues].concat();
    let mut documents = config::reached_documents(store, starts, &kinds);
    documents.sort_by_key(|it| DocumentKind::of(it));
    Ok(documents.into_iter().cloned().collect())
}
