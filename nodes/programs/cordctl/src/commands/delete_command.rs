//! Implements `cordctl delete`. On a terminal, it shows the effect on calls and agents and asks for
//! confirmation.

mod from_files;

use std::path::PathBuf;

use clap::Args;
use proto::v1::{
    DeleteRequest, DocumentError, GetAgentRequest, GetQueueRequest, admin_client::AdminClient,
};

use super::{apply_command, confirmation_prompt, get_config_command::DocumentKindArg};
use crate::{
    cli_error::CliError,
    cluster_connection::{ClusterConnection, current_user},
    output_rendering::OutputRenderer,
    terminal_text::sanitize,
};

/// Delete configuration documents.
///
/// A configuration document cannot be deleted while another document depends on it. Deleting a
/// document does not interrupt calls in progress. Deleting a queue or a skill also removes that
/// queue or skill from every agent. If you delete a queue that still has waiting calls, the
/// queue stops accepting new calls and is deleted once it is empty. The output of `cordctl
/// delete` marks a queue that still has waiting calls as `changed`.
///
/// With --file, cordctl deletes the documents that the files have, in their own tenants. It checks that
/// all of them can be deleted, and then deletes them in several changes, each before those that it needs.
///
/// When run in a terminal, `cordctl delete` shows how the deletion affects calls and agents,
/// and asks for confirmation. JSON output is the same as for `cordctl apply`.
#[derive(Debug, Args)]
pub(crate) struct DeleteArgs {
    /// Kind of configuration document to delete, such as `queue` or `agent`.
    #[arg(value_enum, ignore_case = true, required_unless_present = "files")]
    kind: Option<DocumentKindArg>,
    /// Names of the configuration documents to delete.
    #[arg(required_unless_present = "files", value_name = "NAME")]
    names: Vec<String>,
    /// Configuration file, directory of `*.yaml` and `*.yml` files, or - for stdin.
    #[arg(short = 'f', long = "file", num_args = 1.., value_name = "FILE", conflicts_with_all = ["kind", "move_to"])]
    pub(crate) files: Vec<PathBuf>,
    /// With --file, skip the documents that do not exist.
    #[arg(long, conflicts_with = "kind")]
    ignore_not_found: bool,
    /// Do not ask for confirmation. cordctl asks for confirmation only when stdin is a terminal.
    #[arg(short, long)]
    yes: bool,
    /// Show what would be deleted, and any references that prevent it, without changing anything.
    #[arg(long)]
    dry_run: bool,
    /// When deleting a queue, first move its waiting calls to this queue. Calls moved by --move-to
    /// keep their accumulated wait time.
    #[arg(long, value_name = "QUEUE")]
    move_to: Option<String>,
    /// Comment to record with this change in `cordctl history`.
    #[arg(long, value_name = "TEXT")]
    note: Option<String>,
}

pub(crate) const EXAMPLES: &str = "\
cordctl delete queue old --move-to support
cordctl delete number 5001 5002 --yes
cordctl delete -f campaign.yaml
";

pub(crate) async fn run(
    args: DeleteArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let Some(kind) = args.kind else { return from_files::run(args, cluster, output).await };
    let DeleteArgs { names, yes, dry_run, move_to, note, .. } = args;
    let kind = kind.name();
    let move_to = move_to.unwrap_or_default();
    if !move_to.is_empty() && (kind != "Queue" || names.contains(&move_to)) {
        return Err(CliError::Usage(
            "delete: --move-to applies only when deleting queues, and must name a queue that is not being deleted"
                .to_owned(),
        ));
    }
    if !yes && !dry_run && confirmation_prompt::is_interactive() {
        for name in &names {
            let what = describe_impact(kind, name, cluster).await;
            eprintln!("{} {}: {what}", kind, sanitize(name));
        }
        if !confirmation_prompt::confirm("Delete these documents?") {
            return Err(CliError::Local("delete: cancelled; nothing was removed".to_owned()));
        }
    }
    let (kind, note) = (kind.to_owned(), note.unwrap_or_default());
    let request = DeleteRequest {
        kind: kind.clone(),
        names: names.clone(),
        dry_run,
        by: current_user(),
        tenant: String::new(),
        move_to,
        note,
    };
    // A delete request is sent only once, because a retry would report that the deleted resources
    // do not exist.
    let response = match dry_run {
        true => cluster.send("delete", request, AdminClient::delete).await?,
        false => cluster.send_once("delete", request, AdminClient::delete).await?,
    };
    if !response.errors.is_empty() {
        return Err(still_referenced(&response.errors));
    }
    if response.changes.iter().any(|change| {
        change.kind == kind && names.contains(&change.name) && change.action == "changed"
    }) {
        eprintln!(
            "the queue still has waiting calls; it accepts no new calls and will be deleted once it is empty"
        );
    }
    apply_command::show(&response, dry_run, output)
}

fn still_referenced(errors: &[DocumentError]) -> CliError {
    CliError::StillReferenced(errors.iter().map(apply_command::describe_error).collect())
}

/// Describes how deleting a configuration resource, such as a queue or an agent, affects calls and
/// agents.
async fn describe_impact(kind: &str, name: &str, cluster: &mut ClusterConnection) -> String {
    let impact = match kind {
        "Queue" => {
            let request = GetQueueRequest { name: name.to_owned(), limit: 1 };
            let line = cluster.send("delete", request, AdminClient::get_queue).await;
            return line.ok().and_then(|queue| queue.info).map_or_else(String::new, |info| {
                let (waiting_calls, talking) = (info.waiting + info.offered, info.talking);
                format!(
                    "waiting calls: {waiting_calls}; connected calls, which will continue: {talking}; agents to be removed \
                     from the queue: {}",
                    info.agents_total
                )
            });
        }
        "Agent" => {
            let agent = cluster
                .send("delete", GetAgentRequest { name: name.to_owned() }, AdminClient::get_agent)
                .await;
            let state = agent.map(|agent| agent.state).unwrap_or_default();
            return format!(
                "currently {state}; any active call will continue, but the agent's login is revoked immediately"
            );
        }
        "Number" => "calls to this number will be rejected",
        "Trunk" => {
            "the trunk will carry no new inbound or outbound calls; established calls will continue"
        }
        "Centre" => "all contact centre settings will return to their defaults",
        _ => "the document will be removed from the configuration",
    };
    impact.to_owned()
}
