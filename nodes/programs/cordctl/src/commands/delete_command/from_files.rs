//! Implements `cordctl delete --file`. One request deletes documents of one kind and tenant, so the
//! requests are first put in order on a copy of the configuration.

use std::{collections::BTreeMap, sync::Arc};

use api_types::TenantName;
use config::{DocumentKind, DocumentStore, ParsedDocument};
use proto::v1::{
    ApplyReply, DeleteRequest, DocumentChange, DocumentError, GetDocumentsRequest,
    admin_client::AdminClient,
};

use super::{DeleteArgs, still_referenced};
use crate::{
    cli_error::{CliError, pluralize},
    cluster_connection::{ClusterConnection, current_user},
    commands::{apply_command, apply_with_prune, audio_files, config_files, confirmation_prompt},
    output_rendering::OutputRenderer,
};

/// Documents that one request can delete.
#[derive(Clone, Debug)]
struct Batch {
    kind: DocumentKind,
    tenant: String,
    names: Vec<String>,
}

/// The batches in a possible order, with their expected changes.
#[derive(Debug, Default)]
struct DeletionPlan {
    batches: Vec<Batch>,
    changes: Vec<DocumentChange>,
}

pub(super) async fn run(
    args: DeleteArgs,
    cluster: &mut ClusterConnection,
    output: OutputRenderer,
) -> Result<String, CliError> {
    let mut files = config_files::read("delete", &args.files)?;
    audio_files::read_referenced("delete", &mut files)?;
    let mut documents = config::parse(&files).map_err(|errors| still_referenced(&errors))?;
    check_tenant(&documents, &cluster.tenant())?;

    let stored =
        cluster.send("delete", GetDocumentsRequest::default(), AdminClient::get_documents).await?;
    let store: DocumentStore = stored.documents.into_iter().collect();
    documents.retain(|it| !args.ignore_not_found || store.get(&it.key).is_some());
    let DeletionPlan { batches, changes } =
        plan(store, &documents).map_err(|errors| still_referenced(&errors))?;

    let mut reply = ApplyReply { version: stored.version, changes, ..ApplyReply::default() };
    if args.dry_run {
        return apply_command::show(&reply, true, output);
    }
    if !args.yes && confirmation_prompt::is_interactive() {
        apply_with_prune::confirm_removals("delete", &reply)?;
    }

    reply.changes.clear();
    for batch in batches {
        match delete(batch, args.note.clone().unwrap_or_default(), cluster).await {
            Ok(step) => {
                reply.version = step.version;
                reply.changes.extend(step.changes);
                reply.warnings.extend(step.warnings);
            }
            Err(error) if reply.changes.is_empty() => return Err(error),
            Err(error) => return Err(stopped(&reply, &error)),
        }
    }
    apply_command::show(&reply, false, output)
}

async fn delete(
    batch: Batch,
    note: String,
    cluster: &mut ClusterConnection,
) -> Result<ApplyReply, CliError> {
    let request = DeleteRequest {
        kind: batch.kind.name.to_owned(),
        names: batch.names,
        tenant: batch.tenant,
        by: current_user(),
        note,
        ..DeleteRequest::default()
    };
    let reply = cluster.send_once("delete", request, AdminClient::delete).await?;
    if reply.errors.is_empty() { Ok(reply) } else { Err(still_referenced(&reply.errors)) }
}

fn stopped(done: &ApplyReply, error: &CliError) -> CliError {
    match error {
        CliError::StillReferenced(lines) => eprintln!("{}", lines.join("\n")),
        error => eprintln!("{error}"),
    }
    let removed =
        pluralize(done.changes.iter().filter(|it| it.action == "removed").count(), "document");
    let left =
        format!("stopped after removing {removed}; repeat the command with --ignore-not-found");
    CliError::Incomplete { what: "delete".to_owned(), left }
}

/// A file without the field `tenant` must not delete the selected tenant's documents of the same names.
fn check_tenant(documents: &[ParsedDocument], selected: &str) -> Result<(), CliError> {
    let tenant_of =
        |it: &ParsedDocument| TenantName::new(&it.document.tenant).display_name().to_owned();
    match documents.iter().find(|it| !selected.is_empty() && tenant_of(it) != selected) {
        None => Ok(()),
        Some(outside) => Err(CliError::Usage(format!(
            "delete: {} {} belongs to the tenant {}, but {selected} is selected; give it the field `tenant`, or pass --tenant \"\"",
            outside.key.kind.name,
            outside.key.name,
            tenant_of(outside)
        ))),
    }
}

fn plan(
    mut store: DocumentStore,
    documents: &[ParsedDocument],
) -> Result<DeletionPlan, Vec<DocumentError>> {
    let mut groups = BTreeMap::new();
    for ParsedDocument { document, key, .. } in documents {
        let new = || Batch { kind: key.kind, tenant: document.tenant.clone(), names: Vec::new() };
        groups
            .entry((&document.tenant, key.kind.name))
            .or_insert_with(new)
            .names
            .push(key.name.clone());
    }

    let mut pending = Vec::from_iter(groups.into_values());
    let mut plan = DeletionPlan::default();
    let mut is_split = false;
    while !pending.is_empty() {
        let count = pending.len();
        let mut errors = Vec::new();
        pending
            .retain(|batch| plan.add(&mut store, batch).map_err(|it| errors.extend(it)).is_err());
        if pending.len() < count {
            continue;
        }
        if is_split {
            return Err(errors);
        }

        // Two kinds can need each other, as a flow, its queue and that queue's overflow flow do.
        let singles = pending.iter().flat_map(|batch| {
            batch.names.iter().map(|name| Batch {
                kind: batch.kind,
                tenant: batch.tenant.clone(),
                names: vec![name.clone()],
            })
        });
        pending = singles.collect();
        is_split = true;
    }
    Ok(plan)
}

impl DeletionPlan {
    /// Deletes a batch from the copy of the configuration, unless that is not possible yet.
    fn add(&mut self, store: &mut DocumentStore, batch: &Batch) -> Result<(), Vec<DocumentError>> {
        // Deleting an agent also deletes their forwarding rules, for example.
        let is_removed = |name: &String| {
            store.find(batch.kind.name, &batch.tenant, name).is_none()
                && self.changes.iter().any(|it| {
                    it.kind == batch.kind.name && it.name == *name && it.tenant == batch.tenant
                })
        };
        let names = Vec::from_iter(batch.names.iter().filter(|name| !is_removed(name)).cloned());
        if names.is_empty() {
            return Ok(());
        }

        let removal = config::plan_removal(store, batch.kind, &batch.tenant, &names)?;
        removal.removals.iter().for_each(|key| drop(store.remove(key)));
        removal.upserts.into_iter().for_each(|document| drop(store.put(&Arc::new(document))));
        self.changes.extend(removal.changes);
        self.batches.push(Batch { kind: batch.kind, tenant: batch.tenant.clone(), names });
        Ok(())
    }
}
