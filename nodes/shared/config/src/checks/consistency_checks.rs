//! Checks a change for unknown tenants, broken references, duplicate values and exceeded limits.

use std::collections::{BTreeMap, BTreeSet};

use api_types::TenantName;
use api_types::v1::{DocumentError, document};

use super::pending_change::PendingConfigChange;
use crate::documents::audio_prompt_yaml::is_built_in;
use crate::model::{
    document_kinds::{DocumentKind, DocumentScope, kind_noun},
    document_references::references,
    document_store::{
        CONTACT_FIELD, DocumentStore, UniqueFieldValue, is_draining, memberships, unique_values,
    },
    parsed_document::{ParsedDocument, field_error},
};
use crate::yaml::parse_diagnostics::QuotedInput;
use crate::{limits, values::time_zones};

impl PendingConfigChange<'_> {
    /// Reports documents that name an unknown tenant, reuse another tenant's phone number or agent
    /// name, or set cluster-wide settings outside the default tenant, `main`.
    pub(super) fn tenant_errors(&self) -> Vec<DocumentError> {
        let mut errors = Vec::new();
        for sourced in self.incoming {
            let tenant = sourced.document.tenant.as_str();
            if !tenant.is_empty() && self.after.find("Tenant", "", tenant).is_none() {
                let message = format!("tenant {} does not exist", QuotedInput(tenant));
                errors.push(field_error(
                    sourced,
                    "tenant",
                    message,
                    self.allowed_names("Tenant", "", &[]),
                ));
            }
            let kind = sourced.key.kind;
            let owner = self.before.get(&sourced.key).map(|document| document.tenant.as_str());
            if let Some(owner) = owner.filter(|owner| {
                kind.scope == DocumentScope::TenantWithUniqueName && *owner != tenant
            }) {
                let message = format!(
                    "{} {} already belongs to tenant {}",
                    kind.name,
                    sourced.key.name,
                    TenantName::new(owner).display_name()
                );
                let allowed =
                    format!("{} names that are unique across tenants", kind.name.to_lowercase());
                errors.push(field_error(sourced, "name", message, allowed));
            }
            if let Some(document::Kind::Centre(centre)) = &sourced.document.kind
                && !tenant.is_empty()
            {
                let cluster_settings = [
                    ("egress_deny", centre.egress_deny.is_empty()),
                    ("egress_allow", centre.egress_allow.is_empty()),
                    ("emergency", centre.emergency.is_empty()),
                    ("names", centre.names.is_empty()),
                ];
                for (field, _) in cluster_settings.into_iter().filter(|(_, empty)| !empty) {
                    let allowed = "only in the Centre of tenant main".to_owned();
                    errors.push(field_error(
                        sourced,
                        field,
                        "this setting applies to the whole cluster",
                        allowed,
                    ));
                }
            }
        }
        errors
    }

    /// Reports references that do not resolve within the document's own tenant.
    pub(super) fn reference_errors(&self, units: &[String]) -> Vec<DocumentError> {
        let mut errors = Vec::new();
        let mut allowed: BTreeMap<(&str, &str), String> = BTreeMap::new();
        for sourced in self.incoming {
            let tenant = sourced.document.tenant.as_str();
            for reference in
                references(&sourced.document).into_iter().filter(|reference| reference.is_required)
            {
                let kind = reference.kind;
                if kind == "Prompt" && is_built_in(reference.name) {
                    continue;
                }
                let named = self.after.find(kind, tenant, reference.name);
                if named.is_some_and(|named| {
                    is_draining(named) && !has_queue_memberships(sourced.key.kind)
                }) {
                    let message = format!(
                        "queue {} is being deleted and accepts no new calls",
                        QuotedInput(reference.name)
                    );
                    let allowed =
                        "another queue; or cancel the deletion by applying the queue without `going`".to_owned();
                    errors.push(field_error(sourced, &reference.field, message, allowed));
                }
                if named.is_none() {
                    let allowed = allowed
                        .entry((kind, tenant))
                        .or_insert_with(|| self.allowed_names(kind, tenant, units));
                    let message = format!(
                        "{} {} does not exist",
                        kind_noun(kind),
                        QuotedInput(reference.name)
                    );
                    errors.push(field_error(sourced, &reference.field, message, allowed.clone()));
                }
            }
        }
        errors
    }

    /// Reports each queue tier that the queue configures but that would have no agent after this
    /// change. A tier is a group of agents who are offered calls after a set delay.
    ///
    /// The error points to the queue if it was submitted, and otherwise to the agent who left the
    /// tier.
    pub(super) fn empty_tier_errors(&self) -> Vec<DocumentError> {
        let mut errors = Vec::new();
        let allowed = |queue: &str, tier: u32| {
            format!(
                "tiers that have an agent, assigned with queues: [{{ name: {queue}, tier: {tier} }}]"
            )
        };
        let mut vacated_tiers: BTreeMap<(&str, &str, u32), &ParsedDocument> = BTreeMap::new();
        for (key, sourced) in &self.incoming_by_key {
            let tenant = sourced.document.tenant.as_str();
            if let Some(document::Kind::Queue(queue)) = &sourced.document.kind {
                for tier in queue
                    .tiers
                    .iter()
                    .filter(|tier| !self.after.tier_has_agent(tenant, &queue.name, tier.tier))
                {
                    let message = format!("no agent is in tier {}", tier.tier);
                    let field = format!("tiers.{}", tier.tier);
                    errors.push(field_error(
                        sourced,
                        &field,
                        message,
                        allowed(&queue.name, tier.tier),
                    ));
                }
            }
            let Some(before) = self.before.get(key) else { continue };
            let tenant = before.tenant.as_str();
            let vacated = memberships(before)
                .filter(|(queue, tier)| !self.after.tier_has_agent(tenant, queue, *tier));
            vacated_tiers.extend(vacated.map(|(queue, tier)| ((tenant, queue, tier), *sourced)));
        }
        for ((tenant, name, tier), agent) in vacated_tiers {
            // Look only at queues that are not part of this submission. The submitted queues were
            // already checked for empty tiers above.
            let queue =
                self.after.find("Queue", tenant, name).filter(|queue| !self.is_incoming(queue));
            if let Some(document::Kind::Queue(queue)) = queue.and_then(|queue| queue.kind.as_ref())
                && queue.tiers.iter().any(|stored| stored.tier == tier)
            {
                let message =
                    format!("tier {tier} of queue {} would have no agent", QuotedInput(name));
                errors.push(field_error(agent, "queues", message, allowed(name, tier)));
            }
        }
        errors
    }

    /// Reports agent extensions that equal one of the tenant's DIDs or an emergency number, because
    /// calls to them would never reach the agent.
    pub(super) fn hidden_extension_errors(&self) -> Vec<DocumentError> {
        let mut errors = Vec::new();
        for sourced in self.incoming {
            let tenant = sourced.document.tenant.as_str();
            if let Some(document::Kind::Agent(agent)) = &sourced.document.kind
                && self.after.find("Number", tenant, &agent.extension).is_some()
            {
                let message =
                    format!("{} is already the name of a Number", QuotedInput(&agent.extension));
                errors.push(field_error(
                    sourced,
                    "extension",
                    message,
                    "an extension that is not used for anything else",
                ));
            }
            if let Some(document::Kind::Agent(agent)) = &sourced.document.kind
                && self.is_emergency_number(tenant, &agent.extension)
            {
                let message = format!("{} is an emergency number", QuotedInput(&agent.extension));
                errors.push(field_error(
                    sourced,
                    "extension",
                    message,
                    "an extension that is not used for anything else",
                ));
            }
        }
        errors
    }

    fn is_emergency_number(&self, tenant: &str, number: &str) -> bool {
        let centres = self
            .after
            .of_kind(DocumentKind::from_name("Centre").expect("Centre is a known document kind"))
            .filter(|centre| centre.tenant == tenant);
        centres.filter_map(|centre| centre.kind.as_ref()).any(|kind| match kind {
            document::Kind::Centre(centre) => {
                centre.emergency.iter().any(|stored| stored == number)
            }
            _ => false,
        })
    }

    /// Reports values that must be unique, such as an agent's extension, but are used by two
    /// documents. Each error is paired with the name of the field.
    pub(super) fn duplicate_value_errors(&self) -> Vec<(&'static str, DocumentError)> {
        let mut errors = Vec::new();
        let mut claimed: BTreeMap<UniqueFieldValue, &str> = BTreeMap::new();
        for sourced in self.incoming {
            let (kind, tenant) = (sourced.key.kind.name, sourced.document.tenant.as_str());
            for (field, unique_value, owner) in unique_values(&sourced.document) {
                let present = self.before.owner_of(&unique_value);
                // Ignore the value's current owner if this change submits a new version of that
                // document. The new version may give the value up, and is checked for duplicates
                // separately.
                let present = present.filter(|owner| {
                    self.before
                        .find(kind, tenant, owner)
                        .is_some_and(|owner| !self.is_incoming(owner))
                });
                if let Some(other) =
                    claimed.get(&unique_value).copied().or(present).filter(|other| *other != owner)
                {
                    let message = format!(
                        "{} {} is already used by {kind} {other}",
                        unique_value.field,
                        QuotedInput(&unique_value.name)
                    );
                    let allowed = match unique_value.field {
                        CONTACT_FIELD => {
                            "one phone per agent; a shared phone rings for one agent while the other is on a call"
                        }
                        _ => "each value in only one document",
                    };
                    errors.push((
                        unique_value.field,
                        field_error(sourced, &field, message, allowed.to_owned()),
                    ));
                }
                claimed.insert(unique_value, owner);
            }
        }
        errors
    }

    /// Reports an error if the configuration would have too many documents of one kind, or too many
    /// time zones. Each error points to the last submitted document that counts towards the limit.
    pub(super) fn limit_errors(&self) -> Vec<DocumentError> {
        let mut errors = Vec::new();
        let (mut checked, mut reported): (BTreeSet<(DocumentKind, &str)>, BTreeSet<DocumentKind>) =
            Default::default();
        for sourced in self.incoming.iter().rev() {
            let (kind, tenant) = (sourced.key.kind, sourced.document.tenant.as_str());
            if !checked.insert((kind, tenant)) {
                continue;
            }
            let count = self.after.count(kind, tenant);
            if count > kind.max_count && reported.insert(kind) {
                let message = format!("too many {} documents: there would be {count}", kind.name);
                errors.push(field_error(sourced, "", message, format!("up to {}", kind.max_count)));
            }
        }
        let count = self.after.zones().count();
        let last = self
            .incoming
            .iter()
            .rev()
            .find(|sourced| time_zones::zone_of(&sourced.document).is_some());
        if let (true, Some(last)) = (count > limits::ZONES_MAX, last) {
            let message = format!("too many time zones: there would be {count}");
            errors.push(field_error(last, "zone", message, format!("up to {}", limits::ZONES_MAX)));
        }
        errors
    }

    /// Returns the first few names of the tenant's documents of this kind. The error for a broken
    /// reference shows them as the valid choices.
    fn allowed_names(&self, kind: &str, tenant: &str, units: &[String]) -> String {
        let Some(kind) = DocumentKind::from_name(kind) else { return String::new() };
        if !units.is_empty() {
            return format!("an existing {}", kind_noun(kind.name));
        }
        let names = list_names(&self.after, kind, tenant);
        if kind.name != "Prompt" {
            return names;
        }
        let own = if self.after.count(kind, tenant) == 0 {
            "the name of a Prompt document"
        } else {
            names.as_str()
        };
        format!(
            "{own}, or a built-in prompt such as welcome or goodbye; docs/reference/ivr.md lists the built-in prompts"
        )
    }
}

/// Returns true for the kinds that list queue memberships. These documents may
/// keep referring to a queue that is being deleted, because its remaining calls still need agents.
fn has_queue_memberships(kind: DocumentKind) -> bool {
    ["Agent", "Team", "RoutingProfile"].contains(&kind.name)
}

/// Lists the first few names of a tenant's documents of a kind, for an error message.
pub(crate) fn list_names(store: &DocumentStore, kind: DocumentKind, tenant: &str) -> String {
    let mut text =
        store.names(kind, tenant).take(limits::NAMES_SHOWN_MAX).collect::<Vec<_>>().join(", ");
    if text.is_empty() {
        return format!(
            "none, because no {} exist yet; create one with `kind: {}`",
            kind.cli_names[1], kind.name
        );
    }
    let more = store.count(kind, tenant).saturating_sub(limits::NAMES_SHOWN_MAX);
    if more > 0 {
        text.push_str(&format!(" and {more} more"));
    }
    text
}
