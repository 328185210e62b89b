//! Plans a configuration change that both writes and deletes documents in one atomic step, as
//! `cordctl apply --prune` and rollbacks do. It validates the new documents and checks that the
//! deletions do not break the remaining ones.

use std::sync::Arc;

use api_types::v1::DocumentError;

use super::{
    ConfigChangePlan, apply_planner,
    document_deletion::{is_deletable, plan_without},
    ended_credentials::keep_current_password,
    mobile_forwarding::with_mobile_of,
    scim_ownership::is_provisioned,
    submitted_files::sort_diagnostics,
};
use crate::checks::{config_submitter::ConfigSubmitter, pending_change::RemovedDocuments};
use crate::model::{
    document_index::IndexTerm,
    document_kinds::ConfigKey,
    document_store::DocumentStore,
    parsed_document::{ParsedDocument, SourceLocation},
};

/// Plans writing the `incoming` documents and deleting the `removed` ones as one change, or returns
/// the errors that prevent it.
pub(crate) fn plan_changeset(
    stored: &DocumentStore,
    incoming: Vec<ParsedDocument>,
    removed: RemovedDocuments,
    errors: Vec<DocumentError>,
    author: &ConfigSubmitter,
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    if removed.is_empty() {
        return apply_planner::plan(stored, incoming, errors, author);
    }
    let mut remaining = stored.clone();
    removed.keys().for_each(|key| drop(remaining.remove(key)));
    let mut plan = apply_planner::plan(&remaining, incoming, errors, author)?;
    plan.upserts.iter().for_each(|document| drop(remaining.put(&Arc::new(document.clone()))));
    let (removal_plan, errors) = plan_without(removed, remaining);
    if !errors.is_empty() {
        return Err(errors);
    }
    plan.upserts.extend(removal_plan.upserts);
    plan.changes.extend(removal_plan.changes);
    plan.removals = removal_plan.removals;
    Ok(plan)
}

/// Plans a rollback from the current configuration, `stored`, to an earlier one, `then`, whose
/// version number is `version`. Tenants that were created after that version are not deleted.
///
/// # Errors
///
/// Returns every error in the resulting configuration, as `cordctl apply` would.
pub fn plan_rollback(
    stored: &DocumentStore,
    then: &DocumentStore,
    version: u64,
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    let source = SourceLocation {
        file: format!("version {version}").into(),
        first_line: 0,
        field_lines: Vec::new(),
    };
    let (mut incoming, mut removed) = (Vec::new(), RemovedDocuments::new());
    // A team may have been created by hand, and then filled by a group of the identity provider.
    let is_team_of_group = |key: &ConfigKey| {
        let (tenant, name) = (key.tenant.clone(), key.name.clone());
        let mut referrers = then.indexed(IndexTerm::Reference { tenant, kind: "Team", name });
        key.kind.name == "Team" && referrers.any(|(_, referrer)| is_provisioned(referrer))
    };
    for (key, now, then) in then.changes_since(stored).filter(|(key, ..)| key.kind.is_user_kind()) {
        // Agents set their mobiles themselves, so a rollback must not restore an earlier number.
        let then = then.and_then(|then| with_mobile_of(then, now.map(|now| &**now)));
        match (now, then) {
            (_, Some(mut then)) => {
                keep_current_password(&mut then, now.map(|now| &**now));
                incoming.push(ParsedDocument {
                    document: Arc::new(then),
                    key: key.clone(),
                    source: source.clone(),
                });
            }
            (Some(now), None)
                if is_deletable(key.kind) && !is_provisioned(now) && !is_team_of_group(key) =>
            {
                drop(removed.insert(key.clone(), Arc::clone(now)))
            }
            (_, None) => {}
        }
    }
    sort_diagnostics(
        plan_changeset(stored, incoming, removed, Vec::new(), &ConfigSubmitter::Cluster),
        &[],
    )
}

#[cfg(test)]
mod tests;
