//! Stores all configuration documents in memory. It also keeps indexes, so that validating a change
//! does not require scanning the whole configuration. The validation itself is done by other
//! modules.
//!
//! Clones are cheap, because they share their data.

use std::{ops::Bound, sync::Arc};

use api_types::TenantName;
use api_types::v1::{Centre, Document, document};
use imbl::{HashMap, OrdMap, OrdSet, ordmap::DiffItem};

use super::assignment_index::AssignmentIndex;
use super::document_index::{DocumentIndex, IndexTerm};
use super::document_kinds::{ConfigKey, DocumentKind, key};
use super::scim_index::ScimIndex;
use crate::values::country_dial_plans::find_country;
use crate::values::{country_dial_plans, time_zones};

/// All configuration documents by key, with indexes for validation.
#[derive(Debug, Default, Clone)]
pub struct DocumentStore {
    documents: OrdMap<ConfigKey, Arc<Document>>,
    /// The number of documents per kind and tenant, per time zone and per country, for checking
    /// limits without a scan.
    property_counts: OrdMap<CountedDocumentProperty, usize>,
    /// The number of agents and teams in each tier of each queue.
    tier_members: HashMap<QueueTier, usize>,
    assignments: AssignmentIndex,
    index: DocumentIndex,
    unique_values: OrdMap<UniqueFieldValue, String>,
    /// The digits and the name of each Number document whose name has separators.
    separated_numbers: OrdSet<(String, String)>,
}

/// A property, such as the kind or the time zone, by which `DocumentStore` counts configuration
/// documents to enforce limits.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
enum CountedDocumentProperty {
    /// The counter for the documents of one kind, such as `Queue`, that belong to one tenant.
    KindInTenant(DocumentKind, String),
    /// Counts the configuration documents that use the named time zone.
    Zone(String),
    /// Counts the configuration documents that use the named country's dialling rules.
    Country(String),
}

/// One agent tier (priority group) of a tenant's queue.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct QueueTier {
    tenant: String,
    queue: String,
    tier: u32,
}

/// A field value that must be unique within a tenant, such as an agent's extension or a phone
/// number listed in a `Caller` document.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct UniqueFieldValue {
    pub(crate) tenant: String,
    pub(crate) field: &'static str,
    pub(crate) name: String,
}

/// The name of the YAML field for an agent's SIP contact. A duplicate in this field causes only a
/// warning, whereas duplicates in other unique fields are errors.
pub(crate) const CONTACT_FIELD: &str = "contact";

impl DocumentStore {
    /// Returns all documents in key order.
    pub fn documents(&self) -> impl Iterator<Item = &Arc<Document>> {
        self.documents.values()
    }

    /// Returns the documents after a key, or all documents, in key order.
    pub fn after(
        &self,
        key: Option<&ConfigKey>,
    ) -> impl Iterator<Item = (&ConfigKey, &Arc<Document>)> {
        let from = key.map_or(Bound::Unbounded, Bound::Excluded);
        self.documents.range::<_, ConfigKey>((from, Bound::Unbounded))
    }

    /// Returns each created, changed or deleted document since `before`, with its old and new
    /// value. The cost is proportional to the diff.
    pub fn changes_since<'a>(
        &'a self,
        before: &'a Self,
    ) -> impl Iterator<Item = (&'a ConfigKey, Option<&'a Arc<Document>>, Option<&'a Arc<Document>>)>
    {
        before.documents.diff(&self.documents).map(|item| match item {
            DiffItem::Add(key, new) => (key, None, Some(new)),
            DiffItem::Update { old: (_, old), new: (key, new) } => (key, Some(old), Some(new)),
            DiffItem::Remove(key, old) => (key, Some(old), None),
        })
    }

    /// Returns the documents of a kind from all tenants.
    pub fn of_kind(&self, kind: DocumentKind) -> impl Iterator<Item = &Arc<Document>> {
        let from = ConfigKey { kind, tenant: String::new(), name: String::new() };
        self.documents
            .range(from..)
            .take_while(move |(key, _)| key.kind == kind)
            .map(|(_, document)| document)
    }

    /// Returns the documents of the kind with this name, such as `Centre`, from all tenants.
    pub fn of_kind_named(&self, kind: &str) -> impl Iterator<Item = &Arc<Document>> + use<'_> {
        DocumentKind::from_name(kind).into_iter().flat_map(|kind| self.of_kind(kind))
    }

    /// Returns the Agent documents of a tenant's supervisors and admins.
    pub fn users_who_may_monitor(&self, tenant: &str) -> impl Iterator<Item = &Arc<Document>> {
        let agents = DocumentKind::from_name("Agent").into_iter();
        let may_monitor = |user: &Document| matches!(&user.kind, Some(document::Kind::Agent(user)) if user.role().may_monitor());
        let users = agents.flat_map(move |kind| self.of_tenant(kind, tenant));
        users.filter(move |(_, user)| may_monitor(user)).filter_map(|(key, _)| self.get(key))
    }

    /// Returns a tenant's documents of a kind.
    pub(crate) fn of_tenant(
        &self,
        kind: DocumentKind,
        tenant: &str,
    ) -> impl Iterator<Item = (&ConfigKey, &Document)> + use<'_> {
        // The keys of agents and numbers have no tenant, so the documents themselves decide.
        let from = ConfigKey::new(kind, tenant, String::new());
        let (key_tenant, owner) = (from.tenant.clone(), tenant.to_owned());
        self.documents
            .range(from..)
            .take_while(move |(key, _)| key.kind == kind && key.tenant == key_tenant)
            .filter(move |(_, document)| document.tenant == owner)
            .map(|(key, document)| (key, &**document))
    }

    /// Returns the documents that have an indexed property, in key order.
    pub(crate) fn indexed(
        &self,
        term: IndexTerm,
    ) -> impl Iterator<Item = (&ConfigKey, &Arc<Document>)> + use<'_> {
        self.index.find(term).filter_map(|key| Some((key, self.get(key)?)))
    }

    /// Returns the Agent documents of a team's members, including the deactivated ones.
    pub fn agents_of_team(
        &self,
        tenant: &str,
        team: &str,
    ) -> impl Iterator<Item = &Arc<Document>> + use<'_> {
        let term = IndexTerm::TeamMember { tenant: tenant.to_owned(), team: team.to_owned() };
        self.indexed(term).map(|(_, document)| document)
    }

    /// Returns the agents of all tenants who have reserved a login, in any case.
    pub(crate) fn login_owners(
        &self,
        login: &str,
    ) -> impl Iterator<Item = &Arc<Document>> + use<'_> {
        self.index.find_login(login).filter_map(|key| self.get(key))
    }

    /// Returns the indexes of agents' queue memberships and temporary assignments.
    #[must_use]
    pub const fn assignments(&self) -> &AssignmentIndex {
        &self.assignments
    }

    /// Returns the index of the users and groups that an identity provider has provisioned.
    #[must_use]
    pub const fn scim(&self) -> ScimIndex<'_> {
        ScimIndex(&self.index)
    }

    /// Returns the number of documents.
    #[must_use]
    pub fn len(&self) -> usize {
        self.documents.len()
    }

    /// Returns whether the store has no documents.
    #[must_use]
    pub fn is_empty(&self) -> bool {
        self.documents.is_empty()
    }

    /// Returns the document with this key.
    #[must_use]
    pub fn get(&self, key: &ConfigKey) -> Option<&Arc<Document>> {
        self.documents.get(key)
    }

    /// Inserts a document and returns the one that it replaces. A document without a kind is
    /// ignored.
    pub fn put(&mut self, document: &Arc<Document>) -> Option<Arc<Document>> {
        let key = key(document)?;
        let before = self.documents.insert(key, Arc::clone(document));
        self.index.update(before.as_deref(), Some(&**document));
        if let Some(before) = &before {
            self.remove_from_indexes(before);
        }
        for property in counted_properties(document) {
            *self.property_counts.entry(property).or_default() += 1;
        }
        for tier in queue_tiers(document) {
            *self.tier_members.entry(tier).or_default() += 1;
        }
        for (_, claim, owner) in unique_values(document) {
            self.unique_values.insert(claim, owner.to_owned());
        }
        self.separated_numbers.extend(separated_number(document));
        self.assignments.add(document);
        before
    }

    /// Removes a document.
    pub fn remove(&mut self, key: &ConfigKey) -> Option<Arc<Document>> {
        let removed = self.documents.remove(key)?;
        self.index.update(Some(&*removed), None);
        self.remove_from_indexes(&removed);
        Some(removed)
    }

    fn remove_from_indexes(&mut self, document: &Document) {
        self.assignments.remove(document);
        if let Some(number) = separated_number(document) {
            self.separated_numbers.remove(&number);
        }
        for property in counted_properties(document) {
            match self.property_counts.get_mut(&property) {
                Some(count) if *count > 1 => *count -= 1,
                _ => drop(self.property_counts.remove(&property)),
            }
        }
        for tier in queue_tiers(document) {
            match self.tier_members.get_mut(&tier) {
                Some(count) if *count > 1 => *count -= 1,
                _ => drop(self.tier_members.remove(&tier)),
            }
        }
        for (_, claim, owner) in unique_values(document) {
            // Release a unique value, such as an extension, only if the index still assigns it to
            // the document being removed. The same configuration change may already have given the
            // value to another document.
            if self.unique_values.get(&claim).is_some_and(|known| known == owner) {
                self.unique_values.remove(&claim);
            }
        }
    }

    /// Returns the time zone in a tenant's general settings. An empty string means UTC.
    #[must_use]
    pub fn zone_of(&self, tenant: &str) -> String {
        let tenant = TenantName::new(tenant).wire_name();
        tenant_settings(self, tenant).map_or_else(String::new, |centre| centre.zone.clone())
    }

    /// Returns the document that has a tenant's general settings, if there is one.
    #[must_use]
    pub fn centre_of(&self, tenant: &str) -> Option<&Document> {
        let centres = self.of_tenant(DocumentKind::from_name("Centre")?, tenant);
        centres.map(|(_, document)| document).next()
    }

    /// Returns a tenant's login policy, if it has one.
    #[must_use]
    pub fn login_policy_of(&self, tenant: &str) -> Option<&api_types::v1::LoginPolicy> {
        match &self.centre_of(tenant)?.kind {
            Some(document::Kind::Centre(centre)) => centre.login_policy.as_ref(),
            _ => None,
        }
    }

    /// Returns whether a tenant's login policy names this user as an emergency account.
    #[must_use]
    pub fn is_emergency_account(&self, tenant: &str, agent: &str) -> bool {
        let policy = self.login_policy_of(tenant);
        policy.is_some_and(|policy| policy.emergency_accounts.iter().any(|name| name == agent))
    }

    /// Returns the language in a tenant's general settings, or an empty string if it is unset.
    #[must_use]
    pub fn language_of(&self, tenant: &str) -> String {
        let tenant = TenantName::new(tenant).wire_name();
        tenant_settings(self, tenant).map_or_else(String::new, |centre| centre.language.clone())
    }

    /// Returns the address of the web application for a tenant's users, if the tenant or the default
    /// tenant has one.
    #[must_use]
    pub fn public_url_of(&self, tenant: &str) -> Option<String> {
        [TenantName::new(tenant).wire_name(), ""]
            .into_iter()
            .filter_map(|tenant| Some(tenant_settings(self, tenant)?.public_url.clone()))
            .find(|url| !url.is_empty())
    }

    /// Returns the dialling rules of the country in a tenant's general settings, if it is set.
    #[must_use]
    pub fn country_of(&self, tenant: &str) -> Option<api_types::v1::Country> {
        let tenant = TenantName::new(tenant).wire_name();
        find_country(&tenant_settings(self, tenant)?.country)
    }

    /// Returns the display title of a tenant's document, or an empty string if it is unset.
    #[must_use]
    pub fn title(&self, kind: &str, tenant: &str, name: &str) -> &str {
        self.find(kind, tenant, name).map_or("", |document| document.title.as_str())
    }

    /// Returns an agent's `Forwarding` document.
    #[must_use]
    pub fn forwarding_of(&self, tenant: &str, agent: &str) -> Option<&Document> {
        let claim =
            UniqueFieldValue { tenant: tenant.to_owned(), field: "agent", name: agent.to_owned() };
        self.find("Forwarding", tenant, self.owner_of(&claim)?)
    }

    /// Returns whether any agent or team of a tenant serves a queue.
    #[must_use]
    pub fn has_queue_members(&self, tenant: &str) -> bool {
        self.tier_members.keys().any(|tier| tier.tenant == tenant)
    }

    /// Returns a tenant's document of this kind and name.
    #[must_use]
    pub fn find(&self, kind: &str, tenant: &str, name: &str) -> Option<&Document> {
        let document =
            self.get(&ConfigKey::new(DocumentKind::from_name(kind)?, tenant, name.to_owned()))?;
        (document.tenant == tenant).then_some(&**document)
    }

    /// Returns the Number documents of all tenants whose names, without separators, are `digits`.
    pub(crate) fn numbers_spelt(&self, digits: &str) -> Vec<&Document> {
        let Some(kind) = DocumentKind::from_name("Number") else { return Vec::new() };
        let separated = self.separated_numbers.range((digits.to_owned(), String::new())..);
        let separated =
            separated.take_while(|(key, _)| key == digits).map(|(_, name)| name.as_str());
        let keys = separated.chain([digits]).map(|name| ConfigKey::new(kind, "", name.to_owned()));
        keys.filter_map(|key| self.get(&key)).map(|document| &**document).collect()
    }

    /// Returns the number of documents of a kind that a tenant has.
    pub fn count(&self, kind: DocumentKind, tenant: &str) -> usize {
        self.property_counts
            .get(&CountedDocumentProperty::KindInTenant(kind, tenant.to_owned()))
            .copied()
            .unwrap_or_default()
    }

    /// Returns whether a tier of a tenant's queue has an agent.
    pub(crate) fn tier_has_agent(&self, tenant: &str, queue: &str, tier: u32) -> bool {
        self.tier_members.contains_key(&QueueTier {
            tenant: tenant.to_owned(),
            queue: queue.to_owned(),
            tier,
        })
    }

    /// Returns the time zones that documents refer to, sorted and without duplicates.
    pub(crate) fn zones(&self) -> impl Iterator<Item = &str> {
        let zones = self.property_counts.range(
            CountedDocumentProperty::Zone(String::new())
                ..CountedDocumentProperty::Country(String::new()),
        );
        zones.filter_map(|(property, _)| {
            if let CountedDocumentProperty::Zone(name) = property {
                Some(name.as_str())
            } else {
                None
            }
        })
    }

    /// Returns the countries that documents refer to, sorted and without duplicates.
    pub(crate) fn countries(&self) -> impl Iterator<Item = &str> {
        let countries =
            self.property_counts.range(CountedDocumentProperty::Country(String::new())..);
        countries.filter_map(|(property, _)| {
            if let CountedDocumentProperty::Country(name) = property {
                Some(name.as_str())
            } else {
                None
            }
        })
    }

    /// Returns the name of the document that uses a value that must be unique, such as the agent
    /// who has a given extension.
    pub(crate) fn owner_of(&self, claim: &UniqueFieldValue) -> Option<&str> {
        self.unique_values.get(claim).map(String::as_str)
    }

    /// Returns the sorted names of a tenant's documents of a kind.
    pub(crate) fn names<'a>(
        &'a self,
        kind: DocumentKind,
        tenant: &'a str,
    ) -> impl Iterator<Item = &'a str> {
        let from = ConfigKey::new(kind, tenant, String::new());
        let of_kind = self.documents.range(from.clone()..);
        let of_kind = of_kind
            .take_while(move |(key, _)| (key.kind, &key.tenant) == (from.kind, &from.tenant));
        of_kind
            .filter(move |(_, document)| document.tenant == tenant)
            .map(|(key, _)| key.name.as_str())
    }
}

#[cfg(test)]
impl DocumentStore {
    /// Formats the documents and indexes deterministically, so that tests can compare stores.
    pub(crate) fn debug_dump(&self) -> String {
        let tier_members: std::collections::BTreeMap<_, _> = self.tier_members.iter().collect();
        format!(
            "{:?} {:?} {tier_members:?} {:?} {:?}",
            self.documents, self.property_counts, self.unique_values, self.index
        )
    }
}

/// Stores are equal if their documents are, because the indexes are derived from the documents.
impl PartialEq for DocumentStore {
    fn eq(&self, other: &Self) -> bool {
        self.documents == other.documents
    }
}

impl FromIterator<Document> for DocumentStore {
    fn from_iter<T: IntoIterator<Item = Document>>(documents: T) -> Self {
        let mut store = Self::default();
        for document in documents {
            store.put(&document.into());
        }
        store
    }
}

fn counted_properties(document: &Document) -> impl Iterator<Item = CountedDocumentProperty> {
    let tenant = &document.tenant;
    let has = DocumentKind::of(document)
        .map(|(kind, _)| CountedDocumentProperty::KindInTenant(kind, tenant.clone()));
    let zone =
        time_zones::zone_of(document).map(|zone| CountedDocumentProperty::Zone(zone.to_owned()));
    let country = country_dial_plans::country_of(document)
        .map(|country| CountedDocumentProperty::Country(country.to_owned()));
    has.into_iter().chain(zone).chain(country)
}

fn separated_number(document: &Document) -> Option<(String, String)> {
    let Some(document::Kind::Number(number)) = &document.kind else { return None };
    Some((api_types::without_separators(&number.name)?, number.name.clone()))
}

fn queue_tiers(document: &Document) -> impl Iterator<Item = QueueTier> {
    memberships(document).map(|(queue, tier)| QueueTier {
        tenant: document.tenant.clone(),
        queue: queue.to_owned(),
        tier,
    })
}

/// Returns the queue and tier of each membership of an agent, a team or a routing profile.
pub(crate) fn memberships(document: &Document) -> impl Iterator<Item = (&str, u32)> {
    let queues = match &document.kind {
        Some(document::Kind::Agent(agent)) => agent.queues.as_slice(),
        Some(document::Kind::Team(team)) => team.queues.as_slice(),
        Some(document::Kind::RoutingProfile(profile)) => profile.queues.as_slice(),
        _ => &[],
    };
    queues.iter().map(|membership| (membership.queue.as_str(), membership.tier.max(1)))
}

const SSO_NAME_FIELD: &str = "sso_name";

/// Lowercases an SSO name if it is an email address, since those are case-insensitive.
fn normalize_sso_name(sso_name: &str) -> String {
    if sso_name.contains('@') { sso_name.to_ascii_lowercase() } else { sso_name.to_owned() }
}

impl DocumentStore {
    /// Returns the tenant's agent whose `sso_name` matches this SSO claim value.
    #[must_use]
    pub fn agent_by_sso_name(&self, tenant: &str, claim: &str) -> Option<&str> {
        self.owner_of(&UniqueFieldValue {
            tenant: tenant.to_owned(),
            field: SSO_NAME_FIELD,
            name: normalize_sso_name(claim),
        })
    }
}

/// Returns the values in a document that must be unique within its tenant, such as an agent's
/// extension. Each result holds the field's path, the value and the name of the document.
pub(crate) fn unique_values(document: &Document) -> Vec<(String, UniqueFieldValue, &str)> {
    let claim = |field, name: &String| UniqueFieldValue {
        tenant: document.tenant.clone(),
        field,
        name: name.clone(),
    };
    match &document.kind {
        Some(document::Kind::Forwarding(forwarding)) if !forwarding.agent.is_empty() => {
            vec![("agent".to_owned(), claim("agent", &forwarding.agent), &forwarding.name)]
        }
        Some(document::Kind::Inbox(inbox)) if !inbox.provider.is_empty() => {
            vec![("provider".to_owned(), claim("provider", &inbox.provider), &inbox.name)]
        }
        Some(document::Kind::SavedReply(reply)) if !reply.shortcut.is_empty() => {
            vec![("shortcut".to_owned(), claim("shortcut", &reply.shortcut), &reply.name)]
        }
        Some(document::Kind::Caller(caller)) => {
            let numbers = caller.numbers.iter().enumerate();
            let to_unique_value = |(index, number)| {
                (format!("numbers[{index}]"), claim("number", number), caller.name.as_str())
            };
            numbers.map(to_unique_value).collect()
        }
        Some(document::Kind::Agent(agent)) => {
            let sso_name = normalize_sso_name(&agent.sso_name);
            let values = [
                (CONTACT_FIELD, &agent.contact),
                ("extension", &agent.extension),
                (SSO_NAME_FIELD, &sso_name),
            ];
            let values = values.into_iter().filter(|(_, name)| !name.is_empty());
            values
                .map(|(field, name)| (field.to_owned(), claim(field, name), agent.name.as_str()))
                .collect()
        }
        _ => Vec::new(),
    }
}

pub(crate) fn tenant_settings<'a>(store: &'a DocumentStore, tenant: &'a str) -> Option<&'a Centre> {
    let kind = DocumentKind::from_name("Centre")?;
    let name = store.names(kind, tenant).next()?;
    match &store.find(kind.name, tenant, name)?.kind {
        Some(document::Kind::Centre(centre)) => Some(centre),
        _ => None,
    }
}

/// Returns whether a document is a draining queue: one that is being deleted and accepts no new
/// calls.
pub(crate) fn is_draining(document: &Document) -> bool {
    matches!(&document.kind, Some(document::Kind::Queue(queue)) if queue.going)
}

#[cfg(test)]
mod tests {
    use api_types::v1::Number;

    use super::*;

    fn number(name: u32, queue: u32) -> Arc<Document> {
        let number =
            Number { name: format!("{name:04}"), queue: queue.to_string(), ..Number::default() };
        Arc::new(Document { kind: Some(document::Kind::Number(number)), ..Document::default() })
    }

    #[test]
    fn changes_since_matches_a_full_comparison() {
        let mut rng = fastrand::Rng::with_seed(15);
        let mut store: DocumentStore = (0..3_000).map(|name| (*number(name, 0)).clone()).collect();
        for round in 0..200 {
            let before = store.clone();
            for _ in 0..rng.usize(..if round % 20 == 0 { 3_000 } else { 5 }) {
                let name = rng.u32(..4_000);
                if rng.u8(..3) == 0 {
                    store.remove(&key(&number(name, 0)).expect("a Number document has a key"));
                } else {
                    store.put(&number(name, rng.u32(..3)));
                }
            }
            let actual: Vec<_> = store
                .changes_since(&before)
                .map(|(key, old, new)| (key.clone(), old, new))
                .collect();
            let keys: std::collections::BTreeSet<_> =
                before.after(None).chain(store.after(None)).map(|(key, _)| key.clone()).collect();
            let both = keys.into_iter().map(|key| (before.get(&key), store.get(&key), key));
            let expected: Vec<_> = both
                .filter(|(old, new, _)| old != new)
                .map(|(old, new, key)| (key, old, new))
                .collect();
            assert_eq!(actual, expected, "round {round}");
        }
    }
}
