//! Implements `cordctl apply --prune`, which deletes the documents that have been removed from the
//! YAML files.
//!
//! A document is deleted only if an earlier `apply --prune` submitted it and no other command has
//! changed it since. Tenants and business units that do not appear in the files are not affected.

use std::{collections::BTreeSet, ops::Bound, sync::Arc};

use api_types::v1::{
    Document, DocumentChange, DocumentError, SourceFile, UserRole, document::Kind,
};
use imbl::OrdMap;
use prost::Message as _;
use sha2::{Digest as _, Sha256};

use super::{
    ConfigChangePlan,
    atomic_changeset::plan_changeset,
    config_diff,
    document_deletion::is_deletable,
    submitted_files::{parse_restricted, sort_diagnostics},
    unit_defaults,
};
use crate::checks::{config_submitter::ConfigSubmitter, pending_change::RemovedDocuments};
use crate::model::{
    document_kinds::{ConfigKey, DocumentScope},
    document_store::DocumentStore,
    parsed_document::ParsedDocument,
    temporary_assignments,
    user_rights::DocumentAccess,
};

/// The maximum number of document names that an error lists when `cordctl apply --prune` would
/// delete a different number of documents than `--remove` specifies.
const LISTED_MAX: usize = 100;

/// The documents that were submitted with `cordctl apply --prune`, which a later prune may
/// therefore delete. A hash of each document's submitted content is stored, so that documents
/// edited since then can be detected and kept.
#[derive(Debug, Default, Clone, PartialEq, Eq)]
pub struct PrunableDocuments(OrdMap<ConfigKey, u64>);

impl PrunableDocuments {
    /// Records that `cordctl apply --prune` submitted the document `key` with this content digest.
    pub fn mark(&mut self, key: ConfigKey, digest: u64) {
        self.0.insert(key, digest);
    }

    /// Forgets a deleted document, so that `cordctl apply --prune` does not delete a new document
    /// of the same name.
    pub fn unmark(&mut self, key: &ConfigKey) {
        self.0.remove(key);
    }

    /// Returns the keys and digests of the prunable documents that sort after `key`, or of all of
    /// them for `None`, in key order.
    pub fn after(&self, key: Option<&ConfigKey>) -> impl Iterator<Item = (&ConfigKey, u64)> {
        let from = key.map_or(Bound::Unbounded, Bound::Excluded);
        self.0.range::<_, ConfigKey>((from, Bound::Unbounded)).map(|(key, digest)| (key, *digest))
    }

    /// Returns the key and content hash of each submitted document that must be recorded as
    /// prunable. Documents that are already recorded with the same hash are skipped.
    fn new_marks(&self, incoming: &[ParsedDocument]) -> Vec<(ConfigKey, u64)> {
        let marks = incoming.iter().map(|sourced| (&sourced.key, digest(&sourced.document)));
        marks
            .filter(|(key, digest)| self.0.get(*key) != Some(digest))
            .map(|(key, digest)| (key.clone(), digest))
            .collect()
    }
}

/// Plans `cordctl apply --prune`. It works like [`crate::check`], but also deletes the previously
/// submitted documents (`prune_marks`) that are no longer in the files. If `count` is set, exactly
/// that many documents must be deleted.
///
/// # Errors
///
/// Fails like [`crate::check`], or if a deleted document is still referenced, or if the number of
/// deletions differs from `count`.
pub fn prune(
    author: &ConfigSubmitter,
    stored: &DocumentStore,
    prune_marks: &PrunableDocuments,
    cluster_version: u32,
    files: &[SourceFile],
    count: Option<usize>,
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    let (documents, errors) = parse_restricted(author, stored, cluster_version, files);
    if documents.is_empty() && errors.is_empty() {
        let message = "the files contain no documents, so nothing was pruned; check the file paths"
            .to_owned();
        return Err(vec![DocumentError { message, ..DocumentError::default() }]);
    }
    let mut marks = prune_marks.new_marks(&documents);
    // A unit's files may repeat a shared document, but must not expose it to the tenant's prune.
    marks.retain(|(key, _)| {
        stored
            .get(key)
            .is_none_or(|it| stored.access_to(author.units(), it) == DocumentAccess::Change)
    });
    // Nothing is pruned if the files have errors, because a document that failed to parse would
    // look as if it had been removed from them.
    let (removed, kept) = if errors.is_empty() {
        find_absent(stored, prune_marks, &documents, author.units())
    } else {
        Default::default()
    };
    let mut plan =
        sort_diagnostics(plan_changeset(stored, documents, removed, errors, author), files)?;
    if let Some(count) = count.filter(|count| *count != plan.removals.len()) {
        return Err(vec![count_mismatch_error(&plan.removals, count)]);
    }
    plan.warnings.extend(kept.iter().filter_map(|change| kept_role_warning(stored, change)));
    plan.changes.extend(kept);
    plan.prune_marks = marks;
    Ok(plan)
}

/// Finds the documents that an earlier `apply --prune` submitted and that the files no longer
/// contain. Returns those to delete, and those to keep because another command has changed them.
fn find_absent(
    stored: &DocumentStore,
    prune_marks: &PrunableDocuments,
    documents: &[ParsedDocument],
    author_units: &[String],
) -> (RemovedDocuments, Vec<DocumentChange>) {
    let submitted: BTreeSet<&ConfigKey> = documents.iter().map(|sourced| &sourced.key).collect();
    let absent = prune_marks
        .after(None)
        .filter(|(key, _)| !submitted.contains(key) && is_deletable(key.kind));
    let absent = absent.filter_map(|(key, digest)| Some((key, stored.get(key)?, digest)));
    let absent: Vec<_> = absent
        .filter(|it| stored.access_to(author_units, it.1) == DocumentAccess::Change)
        .collect();

    // Only the tenants and units that have documents in the files are pruned. Cluster-wide documents,
    // such as trunks, do not count, because they can appear in any tenant's files.
    let known = unit_defaults::with_teams_and_agents(stored, documents);
    let own = documents.iter().filter(|sourced| sourced.key.kind.scope != DocumentScope::Cluster);
    let owners: BTreeSet<(&str, &str)> = own
        .map(|it| {
            let unit =
                if it.key.kind.name == "Unit" { &it.key.name } else { known.unit_of(&it.document) };
            (it.document.tenant.as_str(), unit)
        })
        .collect();

    let (mut removed, mut kept) = (RemovedDocuments::new(), Vec::new());
    for &(key, document, marked_digest) in &absent {
        if !owners.contains(&(document.tenant.as_str(), stored.unit_of(document))) {
            continue;
        }
        if digest(document) == marked_digest {
            removed.insert(key.clone(), Arc::clone(document));
        } else {
            kept.push(config_diff::document_change("kept", key, document, Vec::new()));
        }
    }
    (removed, kept)
}

/// Warns that removing a group or a user from the files has not withdrawn their role.
fn kept_role_warning(stored: &DocumentStore, kept: &DocumentChange) -> Option<DocumentError> {
    let (role, remedy) = match stored.find(&kept.kind, &kept.tenant, &kept.name)?.kind.as_ref()? {
        Kind::Group(group) => (group.role(), "apply the group without `role`"),
        Kind::Agent(agent) if !agent.deactivated => (agent.role(), "deactivate the user"),
        _ => return None,
    };
    (!matches!(role, UserRole::Unspecified | UserRole::Agent)).then(|| DocumentError {
        document: format!("{} {}", kept.kind, kept.name),
        field: "role".to_owned(),
        message: format!(
            "the role {} remains, because the document was changed in another way and is not \
             pruned; to withdraw it, {remedy}",
            role.word()
        ),
        ..DocumentError::default()
    })
}

fn count_mismatch_error(removed: &[ConfigKey], count: usize) -> DocumentError {
    let named =
        removed.iter().take(LISTED_MAX).map(|key| format!("{} {}", key.kind.name, key.name));
    let mut names = named.collect::<Vec<_>>().join(", ");
    if removed.len() > LISTED_MAX {
        names.push_str(&format!(" and {} more", removed.len() - LISTED_MAX));
    }
    let names = if names.is_empty() { "none".to_owned() } else { names };
    DocumentError {
        message: format!(
            "the number of documents to remove is {}, not {count}: {names}",
            removed.len()
        ),
        allowed: format!("--remove {}", removed.len()),
        ..DocumentError::default()
    }
}

/// Returns a digest of a document's content. It does not need to resist deliberate collisions.
fn digest(document: &Document) -> u64 {
    let hash = Sha256::digest(temporary_assignments::without(document).encode_to_vec());
    hash.first_chunk().map_or(0, |first| u64::from_le_bytes(*first))
}

#[cfg(test)]
mod tests;
