//! Finds agents by their login name, team or recording policy, and the documents that refer to an
//! agent, a team or a phone number. A change to one agent then needs no scan of all agents.

use api_types::RecordingPolicy;
use api_types::v1::{Agent, CustomerHistoryAudience, Document, document::Kind};
use imbl::OrdSet;

use super::{
    document_kinds::{ConfigKey, DocumentKind, key},
    document_references::references,
    scim_keys::{self, ScimKey},
    unit_fields::{granted_units, history_audience, recorded_team},
};
use crate::values::login_names::fold_login_name;

/// The kinds of documents to which references are indexed. Queues and skills are left out, because
/// most agents refer to several, and deleting one changes all of those agents anyway.
pub(crate) const REFERENCED_KINDS: [&str; 5] = ["Agent", "Team", "Number", "Forwarding", "Table"];

/// A property by which documents are found.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum IndexTerm {
    /// The agents whose [`reserved_login`] has this case-folded form.
    Login { folded: String, tenant: String },
    /// The agents in a team.
    TeamMember { tenant: String, team: String },
    /// The documents that refer to another one, except for the members of a team.
    Reference { tenant: String, kind: &'static str, name: String },
    /// A tenant's agents who have `recording: mandatory`.
    AlwaysRecorded(String),
    /// A tenant's agents who have `recording: never`.
    NeverRecorded(String),
    /// The documents of one kind that name a business unit in `unit`. Agents are found by their team.
    UnitMember { tenant: String, unit: String, kind: &'static str },
    /// A tenant's queues, live or deleted, that are kept out of some agents' customer history.
    PrivateHistory(String),
    /// The documents that a SCIM request finds by this value.
    Scim { tenant: String, key: ScimKey, value: String },
}

/// The keys of the documents that have each [`IndexTerm`]. A clone is cheap.
#[derive(Debug, Default, Clone)]
pub(crate) struct DocumentIndex(OrdSet<(IndexTerm, Option<ConfigKey>)>);

impl DocumentIndex {
    /// Updates the index for a document that was created, changed or removed.
    pub(super) fn update(&mut self, before: Option<&Document>, after: Option<&Document>) {
        let all_terms = |document: &Document| [terms(document), scim_terms(document)].concat();
        let [old, new] = [before, after].map(|it| it.map(all_terms).unwrap_or_default());
        if old == new {
            return;
        }
        let key = after.or(before).and_then(key);
        for term in old {
            self.0.remove(&(term, key.clone()));
        }
        self.0.extend(new.into_iter().map(|term| (term, key.clone())));
    }

    /// Returns all entries in order, beginning with those of a term.
    pub(super) fn entries_from(
        &self,
        first: IndexTerm,
    ) -> impl Iterator<Item = &(IndexTerm, Option<ConfigKey>)> + use<'_> {
        self.0.range((first, None::<ConfigKey>)..)
    }

    /// Returns the keys of the documents that have a term, in key order.
    pub(crate) fn find(&self, term: IndexTerm) -> impl Iterator<Item = &ConfigKey> + use<'_> {
        let entries = self.entries_from(term.clone());
        entries.take_while(move |(found, _)| *found == term).filter_map(|(_, key)| key.as_ref())
    }

    /// Returns the keys of the agents of all tenants who have reserved a login, in any case.
    pub(super) fn find_login(&self, login: &str) -> impl Iterator<Item = &ConfigKey> + use<'_> {
        let wanted = fold_login_name(login);
        let first = IndexTerm::Login { folded: wanted.clone(), tenant: String::new() };
        let entries = self.entries_from(first).take_while(
            move |(term, _)| matches!(term, IndexTerm::Login { folded, .. } if *folded == wanted),
        );
        entries.filter_map(|(_, key)| key.as_ref())
    }
}

/// Returns the username that no other agent of the tenant may have as their `login_name`. A
/// deactivated agent does not reserve their name, so that a person who returns can be given it.
pub(crate) fn reserved_login(agent: &Agent) -> Option<&str> {
    match agent.login_name.as_str() {
        "" if agent.deactivated => None,
        "" => Some(&agent.name),
        login_name => Some(login_name),
    }
}

fn scim_terms(document: &Document) -> Vec<IndexTerm> {
    let values = scim_keys::indexed_values(document).into_iter();
    values
        .map(|(key, value)| IndexTerm::Scim { tenant: document.tenant.clone(), key, value })
        .collect()
}

fn unit_terms(document: &Document) -> impl Iterator<Item = IndexTerm> {
    let kind = DocumentKind::of(document).filter(|_| !document.unit.is_empty());
    let member = kind.map(|(kind, _)| IndexTerm::UnitMember {
        tenant: document.tenant.clone(),
        unit: document.unit.clone(),
        kind: kind.name,
    });
    let private = history_audience(document).filter(|it| it.1 != CustomerHistoryAudience::Tenant);
    member.into_iter().chain(private.map(|_| IndexTerm::PrivateHistory(document.tenant.clone())))
}

fn terms(document: &Document) -> Vec<IndexTerm> {
    let tenant = || document.tenant.clone();
    let reference = |kind: &'static str, name: &str| IndexTerm::Reference {
        tenant: tenant(),
        kind,
        name: name.to_owned(),
    };
    let Some(Kind::Agent(agent)) = &document.kind else {
        let all = references(document).into_iter();
        let indexed = all.filter(|it| REFERENCED_KINDS.contains(&it.kind) || it.kind == "Role");
        return indexed.map(|it| reference(it.kind, it.name)).chain(unit_terms(document)).collect();
    };

    let mut terms: Vec<_> = agent.leads.iter().map(|team| reference("Team", team)).collect();
    if let Some(login) = reserved_login(agent) {
        terms.push(IndexTerm::Login { folded: fold_login_name(login), tenant: tenant() });
    }
    let team = recorded_team(document, agent);
    if !team.is_empty() {
        terms.push(IndexTerm::TeamMember { tenant: tenant(), team: team.into_owned() });
    }

    let named = [("Role", &agent.custom_role), ("RoutingProfile", &agent.routing_profile)];
    let named = named.into_iter().filter(|(_, name)| !name.is_empty());
    let units = granted_units(document).iter().map(|unit| ("Unit", unit));
    terms.extend(named.chain(units).map(|(kind, name)| reference(kind, name)));
    for policy in document.kind.iter().flat_map(Kind::recording_policies) {
        if policy == RecordingPolicy::Mandatory {
            terms.push(IndexTerm::AlwaysRecorded(tenant()));
        } else if policy == RecordingPolicy::Never {
            terms.push(IndexTerm::NeverRecorded(tenant()));
        }
    }
    terms
}
