//! Plans the deletion of configuration documents. A document cannot be deleted while another one
//! refers to it. The exception is that a deleted queue or skill is automatically removed from the
//! agents and teams that list it, and that an agent's own forwarding is deleted with the agent.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
};

use api_types::TenantName;
use api_types::v1::{Document, DocumentError, document};

use super::{ConfigChangePlan, config_diff, scim_ownership};
use crate::checks::{consistency_checks::list_names, pending_change::RemovedDocuments};
use crate::model::{
    document_index::{IndexTerm, REFERENCED_KINDS},
    document_kinds::{ConfigKey, DocumentKind, DocumentScope, kind_noun},
    document_references::{DocumentReference, assignment_subject, references},
    document_store::{DocumentStore, UniqueFieldValue, is_draining, memberships},
};
use crate::{checks::recording_retention, model::document_kinds};

/// The document kind that only `cordctl tenant delete` removes, because all of a tenant's data goes
/// with it.
const PERMANENT_KIND: &str = "Tenant";

/// Returns whether documents of a kind can be deleted.
pub(crate) fn is_deletable(kind: DocumentKind) -> bool {
    kind.is_user_kind() && kind.name != PERMANENT_KIND
}

/// Plans the deletion of a tenant's documents by kind and name.
///
/// # Errors
///
/// Returns an error for each document that does not exist and for each field that still refers to
/// one.
pub fn plan_removal(
    stored: &DocumentStore,
    kind: DocumentKind,
    tenant: &str,
    names: &[String],
) -> Result<ConfigChangePlan, Vec<DocumentError>> {
    let mut removed = RemovedDocuments::new();
    let mut errors = Vec::new();
    for name in names {
        let key = ConfigKey::new(kind, tenant, name.clone());
        let own = |document: &Arc<Document>| {
            kind.scope == DocumentScope::Cluster || document.tenant == tenant
        };
        match stored.get(&key).filter(|document| own(document)) {
            Some(_) if !is_deletable(kind) => {
                errors.push(removal_error(
                    &key,
                    "",
                    "a tenant is deleted with all of its data, after a grace period",
                    "`cordctl tenant delete`".to_owned(),
                ));
            }
            Some(document) => drop(removed.insert(key, Arc::clone(document))),
            None => {
                let message = format!(
                    "the document does not exist in tenant {}",
                    TenantName::new(tenant).display_name()
                );
                errors.push(removal_error(&key, "", &message, list_names(stored, kind, tenant)));
            }
        }
    }
    let (plan, blockers) = plan_without(removed, stored.clone());
    errors.extend(blockers);
    if errors.is_empty() { Ok(plan) } else { Err(errors) }
}

/// Returns the queues that are being deleted and are waiting for their calls to drain.
#[must_use]
pub fn draining_queues(stored: &DocumentStore) -> Vec<ConfigKey> {
    let queues = DocumentKind::from_name("Queue").into_iter().flat_map(|kind| stored.of_kind(kind));
    queues
        .filter(|document| is_draining(document))
        .filter_map(|document| document_kinds::key(document))
        .collect()
}

/// Plans the first step of deleting queues that still have waiting calls, which is to mark them as
/// draining. A draining queue accepts no new calls, but keeps its agents to answer the remaining
/// ones.
#[must_use]
pub fn plan_queue_drain(stored: &DocumentStore, queues: &[ConfigKey]) -> ConfigChangePlan {
    let mut plan = ConfigChangePlan::default();
    for key in queues {
        let Some(before) = stored.get(key) else { continue };
        let mut draining = Document::clone(before);
        if let Some(document::Kind::Queue(queue)) = &mut draining.kind {
            queue.going = true;
        }
        if draining != **before {
            plan.changes.push(config_diff::document_change(
                "changed",
                key,
                before,
                config_diff::field_changes(before, &draining),
            ));
            plan.upserts.push(draining);
        }
    }
    plan
}

/// Plans the deletions and their effects on the remaining documents, and returns the errors that
/// block them.
pub(crate) fn plan_without(
    mut removed: RemovedDocuments,
    mut remaining: DocumentStore,
) -> (ConfigChangePlan, Vec<DocumentError>) {
    let forwardings: Vec<_> =
        removed.values().filter_map(|it| own_forwarding(it, &remaining)).collect();
    removed.extend(forwardings);
    removed.keys().for_each(|key| drop(remaining.remove(key)));
    let mut plan = scim_ownership::plan_leaving(&removed, &mut remaining);
    let removed_names = DeletedReferenceTargets::new(&removed, &remaining);
    let mut errors = Vec::new();
    let unchanged = remaining.clone();
    for (key, document) in removed_names.possible_referrers(&unchanged) {
        let is_broken = |it: &DocumentReference<'_>| removed_names.contains(it, &document.tenant);
        if !references(document).iter().any(is_broken) {
            continue;
        }
        let changed = removed_names.without_removed(document);
        let mut broken_references = references(changed.as_ref().unwrap_or(document));
        broken_references.retain(is_broken);
        if broken_references.is_empty()
            && let Some(changed) = changed.clone()
        {
            plan.changes.push(config_diff::document_change(
                "changed",
                key,
                document,
                config_diff::field_changes(document, &changed),
            ));
            remaining.put(&Arc::new(changed.clone()));
            plan.upserts.push(changed);
            continue;
        }
        for reference in broken_references {
            let (kind, name) = (kind_noun(reference.kind), reference.name);
            let message = format!(
                "still refers to {kind} {name}, which would be deleted; remove this reference first"
            );
            errors.push(removal_error(key, &reference.field, &message, String::new()));
        }
    }
    errors.extend(removed.values().flat_map(|document| empty_tier_errors(document, &remaining)));
    errors.extend(recording_retention::deletion_errors(&removed, &remaining));
    plan.changes.splice(
        0..0,
        removed.iter().map(|(key, document)| {
            config_diff::document_change("removed", key, document, Vec::new())
        }),
    );
    plan.removals = removed.into_keys().collect();
    (plan, errors)
}

/// Returns whether a change of a document only removes the queues and skills that are being deleted.
pub(super) fn is_cleanup(
    stored: &DocumentStore,
    removals: &[ConfigKey],
    before: &Document,
    after: &Document,
) -> bool {
    let listed = removals.iter().filter(|key| ["Queue", "Skill"].contains(&key.kind.name));
    let removed: RemovedDocuments =
        listed.filter_map(|key| Some((key.clone(), Arc::clone(stored.get(key)?)))).collect();
    !removed.is_empty()
        && DeletedReferenceTargets::new(&removed, stored).without_removed(before).as_ref()
            == Some(after)
}

/// Returns the `Forwarding` document of an agent, if it has only the mobile that the agent has set.
fn own_forwarding(agent: &Document, store: &DocumentStore) -> Option<(ConfigKey, Arc<Document>)> {
    let Some(document::Kind::Agent(user)) = &agent.kind else { return None };
    let forwarding = store.forwarding_of(&agent.tenant, &user.name)?;
    let has_no_rules =
        matches!(&forwarding.kind, Some(document::Kind::Forwarding(it)) if it.rules.is_empty());
    document_kinds::key(forwarding)
        .filter(|_| has_no_rules)
        .map(|key| (key, Arc::new(forwarding.clone())))
}

/// The deleted documents and agent extensions, which the remaining configuration must no longer
/// refer to.
struct DeletedReferenceTargets<'a> {
    removed: &'a RemovedDocuments,
    /// The tenant and extension of each deleted agent whose extension no other agent takes over.
    extensions: BTreeSet<(&'a str, &'a str)>,
}

impl<'a> DeletedReferenceTargets<'a> {
    fn new(removed: &'a RemovedDocuments, remaining: &DocumentStore) -> Self {
        let is_reassigned = |(tenant, number): &(&str, &str)| {
            let unique_value = UniqueFieldValue {
                tenant: (*tenant).to_owned(),
                field: "extension",
                name: (*number).to_owned(),
            };
            remaining.owner_of(&unique_value).is_some()
        };
        let agent_extension = removed.values().filter_map(|document| extension(document));
        Self {
            removed,
            extensions: agent_extension
                .filter(|agent_extension| !is_reassigned(agent_extension))
                .collect(),
        }
    }

    /// Returns the documents that may have a broken reference, in key order.
    fn possible_referrers<'s>(
        &self,
        store: &'s DocumentStore,
    ) -> BTreeMap<&'s ConfigKey, &'s Arc<Document>> {
        if !self.removed.keys().all(|key| REFERENCED_KINDS.contains(&key.kind.name)) {
            return store.after(None).collect();
        }
        let reference = |tenant: &str, kind: &'static str, name: &str| IndexTerm::Reference {
            tenant: tenant.to_owned(),
            kind,
            name: name.to_owned(),
        };
        let extensions = self.extensions.iter();
        let mut terms: Vec<_> =
            extensions.map(|(tenant, number)| reference(tenant, "Number", number)).collect();
        for (key, document) in self.removed {
            terms.push(reference(&document.tenant, key.kind.name, &key.name));
            if key.kind.name == "Team" {
                let (tenant, team) = (document.tenant.clone(), key.name.clone());
                terms.push(IndexTerm::TeamMember { tenant, team });
            }
        }
        terms.into_iter().flat_map(|term| store.indexed(term)).collect()
    }

    /// Returns whether the deletion would break this reference. That includes a phone number that
    /// is a deleted agent's extension, because it would then be dialled as an external number.
    fn contains(&self, reference: &DocumentReference<'_>, tenant: &str) -> bool {
        self.is_removed(reference.kind, tenant, reference.name)
            || reference.kind == "Number" && self.extensions.contains(&(tenant, reference.name))
    }

    fn is_removed(&self, kind: &str, tenant: &str, name: &str) -> bool {
        // Match only a deleted document of the same tenant. The key alone is not enough, because
        // the keys of phone numbers and agents omit the tenant. Another tenant that refers to a
        // deleted number simply dials it as an external number.
        let removed = DocumentKind::from_name(kind)
            .and_then(|kind| self.removed.get(&ConfigKey::new(kind, tenant, name.to_owned())));
        removed.is_some_and(|document| document.tenant == tenant)
    }

    /// Returns a copy of an agent, a team or a routing profile from which the deleted queues and
    /// skills have been removed, or `None` for any other kind of document.
    fn without_removed(&self, document: &Document) -> Option<Document> {
        let (tenant, mut changed) = (&document.tenant, document.clone());
        let (queues, skills) = match &mut changed.kind {
            Some(document::Kind::Agent(agent)) => {
                agent.excluded_queues.retain(|queue| !self.is_removed("Queue", tenant, queue));
                agent.excluded_skills.retain(|skill| !self.is_removed("Skill", tenant, skill));
                agent.temporary_assignments.retain(|assignment| {
                    let (kind, name) = assignment_subject(assignment);
                    !self.is_removed(kind, tenant, name)
                });
                (&mut agent.queues, &mut agent.skills)
            }
            Some(document::Kind::Team(team)) => (&mut team.queues, &mut team.skills),
            Some(document::Kind::RoutingProfile(it)) => (&mut it.queues, &mut it.skills),
            _ => return None,
        };
        queues.retain(|member| !self.is_removed("Queue", tenant, &member.queue));
        skills.retain(|level| !self.is_removed("Skill", tenant, &level.skill));
        Some(changed)
    }
}

/// Returns the tenant and extension of an Agent document.
fn extension(document: &Document) -> Option<(&str, &str)> {
    match &document.kind {
        Some(document::Kind::Agent(agent)) if !agent.extension.is_empty() => {
            Some((&document.tenant, &agent.extension))
        }
        _ => None,
    }
}

/// Checks that deleting the agent or team `removed` does not empty a queue's tier (a priority group
/// of agents). Returns an error for each tier that the queue still configures but that would have
/// no agent.
fn empty_tier_errors(removed: &Document, after: &DocumentStore) -> Vec<DocumentError> {
    let tenant = removed.tenant.as_str();
    let remaining =
        memberships(removed).filter(|(queue, tier)| !after.tier_has_agent(tenant, queue, *tier));
    let opened = remaining.filter_map(|(name, tier)| match &after.find("Queue", tenant, name)?.kind {
        Some(document::Kind::Queue(queue)) if queue.tiers.iter().any(|known| known.tier == tier) => {
            let key = ConfigKey::new(DocumentKind::from_name("Queue")?, tenant, name.to_owned());
            let message = "the deletion would leave this tier without an agent; assign another agent to the tier, or \
                           remove the tier";
            Some(removal_error(&key, &format!("tiers.{tier}"), message, String::new()))
        }
        _ => None,
    });
    opened.collect()
}

fn removal_error(key: &ConfigKey, field: &str, message: &str, allowed: String) -> DocumentError {
    DocumentError {
        document: format!("{} {}", key.kind.name, key.name),
        field: field.to_owned(),
        message: message.to_owned(),
        allowed,
        ..DocumentError::default()
    }
}
