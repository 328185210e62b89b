//! Builds the original and proposed configurations that `cordctl simulate` compares, without
//! changing the cluster.

use std::collections::BTreeMap;

use config::{ConfigSubmitter, DocumentStore};
use proto::v1::{
    Document, DocumentError, GetDocumentsRequest, SourceFile, admin_client::AdminClient, document,
};
use simulator::what_if_analysis;

use crate::{cli_error::CliError, cluster_connection::ClusterConnection};

/// The original and proposed configurations for a simulation, in the form that the ACD state
/// machine accepts.
pub(super) struct SimulatedConfigurations {
    pub(super) before: Vec<what_if_analysis::Document>,
    pub(super) after: Vec<what_if_analysis::Document>,
}

/// Fetches the cluster's current configuration.
pub(in crate::commands) async fn fetch_current(
    cluster: &mut ClusterConnection,
) -> Result<Vec<Document>, CliError> {
    Ok(cluster
        .send(
            "reading the current configuration",
            GetDocumentsRequest::default(),
            AdminClient::get_documents,
        )
        .await?
        .documents)
}

/// Returns the configuration that results from applying the YAML `files` to `current`, or all
/// errors that `cordctl apply` would report. `command` is the command to name in the error.
pub(in crate::commands) fn apply_files(
    command: &'static str,
    author: &ConfigSubmitter,
    current: &[Document],
    files: &[SourceFile],
) -> Result<Vec<Document>, CliError> {
    // Validate against the highest possible cluster version (`u32::MAX`), so that a simulation can
    // try features that the real cluster has not enabled yet.
    let plan = config::check_as(author, &document_store(current), u32::MAX, files)
        .map_err(|errors| invalid_configuration(command, &errors))?;
    Ok(merge(current, plan.upserts))
}

/// Returns the two configurations to compare: `base` as it is, and `base` with the `changes` files
/// applied. If there are `staff` files, the second configuration contains only the agents defined
/// in them.
pub(super) fn baseline_and_proposed(
    base: &[Document],
    changes: &[SourceFile],
    staff: &[SourceFile],
) -> Result<SimulatedConfigurations, CliError> {
    let after = if staff.is_empty() {
        apply_files("simulate", &ConfigSubmitter::Cluster, base, changes)?
    } else {
        let (changes, staff) = (config::parse(changes), config::parse(staff));
        let (mut incoming, staff) = match (changes, staff) {
            (Ok(changes), Ok(staff)) => (changes, staff),
            (changes, staff) => {
                return Err(invalid_configuration(
                    "simulate",
                    &[changes.err(), staff.err()]
                        .into_iter()
                        .flatten()
                        .flatten()
                        .collect::<Vec<_>>(),
                ));
            }
        };
        incoming.retain(|sourced| !is_agent(&sourced.document));
        incoming.extend(staff.into_iter().filter(|sourced| is_agent(&sourced.document)));
        let others: Vec<Document> =
            base.iter().filter(|document| !is_agent(document)).cloned().collect();
        merge(
            &others,
            config::plan(&document_store(&others), incoming)
                .map_err(|errors| invalid_configuration("simulate", &errors))?
                .upserts,
        )
    };
    Ok(SimulatedConfigurations { before: for_shard(base), after: for_shard(&after) })
}

fn document_store(documents: &[Document]) -> DocumentStore {
    documents.iter().cloned().collect()
}

fn is_agent(document: &Document) -> bool {
    matches!(document.kind, Some(document::Kind::Agent(_)))
}

/// Adds the new or changed configuration resources in `upserts` to `current`. The result is sorted
/// by kind and name, so that the order of files has no effect.
fn merge(current: &[Document], upserts: Vec<Document>) -> Vec<Document> {
    let all = current.iter().cloned().chain(upserts);
    let named: BTreeMap<_, _> =
        all.filter_map(|document| Some((config::key(&document)?, document))).collect();
    named.into_values().collect()
}

/// Converts a configuration into the form that the ACD state machine accepts, adding this release's
/// time zone data as a real cluster would.
pub(in crate::commands) fn for_shard(documents: &[Document]) -> Vec<what_if_analysis::Document> {
    let zones = config::time_zones(documents);
    let mut documents = merge(documents, Vec::new());
    documents.retain(|document| !matches!(document.kind, Some(document::Kind::Zone(_))));
    documents.into_iter().chain(zones).filter_map(|document| document.kind).collect()
}

pub(in crate::commands) fn invalid_configuration(
    what: &'static str,
    errors: &[DocumentError],
) -> CliError {
    let errors = errors.iter().map(crate::commands::apply_command::describe_error).collect();
    CliError::InvalidSimulation { what, errors }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn error_names_the_command_that_failed() {
        let file = SourceFile { name: "menu.yaml".to_owned(), text: "kind: Flow".to_owned() };
        let error = apply_files("flow try", &ConfigSubmitter::Cluster, &[], &[file])
            .expect_err("the flow has no name");
        assert!(error.to_string().contains("cordctl: flow try: nothing was simulated"), "{error}");
    }
}
