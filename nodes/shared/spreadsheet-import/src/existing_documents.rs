//! Indexes the cluster's configuration for an import: the resources that rows may update, the
//! resources that cells may refer to, and the tenant's country and time zone.

use std::collections::{HashMap, HashSet};

use api_types::TenantName;
use api_types::v1::{Country, Document, document::Kind};
use config::DocumentScope;
use serde_json::{Map, Value};

use super::{
    ImportKind, UserImportOptions,
    document_names::{comparable, document_name},
};
use config::TimeZone;

/// The part of the cluster's configuration that an import depends on.
#[derive(Debug, Default)]
pub struct ExistingDocuments {
    /// The resources of the imported kind.
    by_name: HashMap<String, Document>,
    /// The names of the tenant's agents, by case-folded login name.
    by_login_name: HashMap<String, String>,
    /// The names of the tenant's active agents, by case-folded e-mail address. `None` marks a shared one.
    by_email: HashMap<String, Option<String>>,
    /// The names of the tenant's agents, by the comparable form of their display name.
    by_title: HashMap<String, Vec<String>>,
    /// The names that deleted users had.
    pub(super) deleted_agents: Vec<String>,
    /// The resources of the other kinds, by tenant and kind.
    references: HashMap<String, HashMap<&'static str, ReferenceIndex>>,
    /// The tenant in which the import creates new resources. It is empty for the default tenant.
    pub(super) tenant: String,
    pub(super) options: UserImportOptions,
    pub(super) country: Option<Country>,
    zone: String,
    /// The value of `--name`, which names the holiday calendar that all rows are imported into.
    pub(super) explicit_name: Option<String>,
    /// The file's name without its extension, which names a calendar that has no other name.
    pub(super) file: String,
}

/// Who an existing user with the full name of a row is.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Namesake {
    Nobody,
    SamePerson,
    AnotherPerson,
    /// Only the name is known to be the same.
    Unclear,
}

/// The names of one tenant's resources of one kind. In the maps, `None` marks a key that several
/// resources share.
#[derive(Debug, Default)]
struct ReferenceIndex {
    names: HashSet<String>,
    by_title: HashMap<String, Option<String>>,
    by_lowercase_name: HashMap<String, Option<String>>,
}

impl ExistingDocuments {
    /// Indexes the existing configuration resources. `tenant` is the selected tenant, or empty if
    /// none was selected.
    pub fn new(import_kind: ImportKind, documents: Vec<Document>, tenant: String) -> Self {
        let tenant = if TenantName::new(&tenant).is_default() { String::new() } else { tenant };
        let mut existing = Self { tenant, ..Self::default() };
        for document in documents {
            let Some(key) = config::key(&document) else { continue };
            let is_in_tenant = document.tenant == existing.tenant;
            if key.kind.name == import_kind.document_kind() {
                if let Some(login_name) = login_name(&document).filter(|_| is_in_tenant) {
                    let folded = config::fold_login_name(login_name);
                    existing.by_login_name.insert(folded, key.name.clone());
                }
                if let Some(Kind::Agent(agent)) = &document.kind
                    && is_in_tenant
                    && !agent.deactivated
                    && !agent.email.is_empty()
                {
                    let owner = existing.by_email.entry(config::fold_login_name(&agent.email));
                    owner.and_modify(|it| *it = None).or_insert_with(|| Some(key.name.clone()));
                }
                if is_in_tenant && matches!(document.kind, Some(Kind::Agent(_))) {
                    existing
                        .by_title
                        .entry(comparable(&document.title))
                        .or_default()
                        .push(key.name.clone());
                }

                // Names of per-tenant resources, such as callers, can repeat across tenants, so
                // only those of the selected tenant are used.
                if is_in_tenant || key.kind.scope != DocumentScope::Tenant {
                    existing.by_name.insert(key.name, document);
                }
            } else if let Some(Kind::Centre(centre)) = &document.kind {
                if is_in_tenant {
                    existing.country = config::find_country(&centre.country);
                    existing.zone.clone_from(&centre.zone);
                }
            } else {
                let kinds = existing.references.entry(document.tenant).or_default();
                kinds.entry(key.kind.name).or_default().add(&key.name, &document.title);
            }
        }
        existing
    }

    /// Sets the calendar name from `--name`, and the file name to use if no name is given.
    pub fn with_names(self, explicit_name: Option<String>, file: String) -> Self {
        Self { explicit_name: explicit_name.filter(|name| !name.is_empty()), file, ..self }
    }

    /// Sets the names of the deleted users, which no new user gets.
    pub fn with_deleted_agents(self, deleted_agents: Vec<String>) -> Self {
        Self { deleted_agents, ..self }
    }

    /// Sets the options of an import of agents.
    pub fn with_options(self, options: UserImportOptions) -> Self {
        Self { options, ..self }
    }

    /// Returns the contact centre's time zone.
    pub fn zone(&self) -> TimeZone {
        TimeZone::from_name(&self.zone).unwrap_or_else(TimeZone::utc)
    }

    /// Returns the name and title of each resource of the imported kind.
    pub(super) fn titles(&self) -> impl Iterator<Item = (&str, &str)> {
        self.by_name.iter().map(|(name, document)| (name.as_str(), document.title.as_str()))
    }

    /// Returns the name of the tenant's agent who has this login name, in any case.
    pub(super) fn agent_by_login_name(&self, login_name: &str) -> Option<&str> {
        self.by_login_name.get(&config::fold_login_name(login_name)).map(String::as_str)
    }

    /// Returns the name of the tenant's only agent whose login name or e-mail address this is.
    pub(super) fn agent_by_address(&self, address: &str) -> Option<&str> {
        let by_email = || self.by_email.get(&config::fold_login_name(address))?.as_deref();
        self.agent_by_login_name(address).or_else(by_email)
    }

    /// Returns the names of the tenant's agents who have this full name.
    pub(super) fn agents_titled(&self, title: &str) -> &[String] {
        self.by_title.get(&comparable(title)).map_or(&[], Vec::as_slice)
    }

    /// Compares a row with an agent who seems to have the row's full name. `address` is the
    /// row's login name or e-mail address, by which no agent was found.
    pub(super) fn compare_namesake(
        &self,
        name: &str,
        address: Option<&str>,
        extensions: &[String],
    ) -> Namesake {
        let Some(user @ Document { kind: Some(Kind::Agent(agent)), .. }) = self.by_name.get(name)
        else {
            return Namesake::Nobody;
        };
        let has_other_address = address.is_some_and(|address| {
            let known = [&agent.login_name, &agent.email].into_iter().filter(|it| !it.is_empty());
            known.map(|it| it.eq_ignore_ascii_case(address)).max() == Some(false)
        });
        if has_other_address || user.tenant != self.tenant {
            Namesake::AnotherPerson
        } else if self.options.matches_names
            || (!agent.deactivated && extensions.contains(&agent.extension))
        {
            Namesake::SamePerson
        } else {
            Namesake::Unclear
        }
    }

    /// Returns the phone numbers, prefixes or extension of the named resource.
    pub(super) fn numbers_of(&self, name: &str) -> &[String] {
        match self.by_name.get(name).and_then(|document| document.kind.as_ref()) {
            Some(Kind::Caller(caller)) => &caller.numbers,
            Some(Kind::Region(region)) => &region.numbers,
            Some(Kind::Agent(agent)) => std::slice::from_ref(&agent.extension),
            _ => &[],
        }
    }

    /// Returns the name of the existing resource of this kind that a cell's text refers to, by its
    /// name or its title and in any case. `from` is the name of the resource that the row describes.
    pub(super) fn find_reference(&self, from: &str, kind: &str, text: &str) -> Option<&str> {
        let tenant = self.by_name.get(from).map_or(&self.tenant, |document| &document.tenant);
        let index = self.references.get(tenant)?.get(kind)?;
        let found = index.names.get(text).or_else(|| {
            let name = document_name(text);
            let titled = index.by_title.get(&comparable(text)).and_then(Option::as_ref);
            titled
                .or_else(|| index.names.get(&name))
                .or_else(|| index.by_lowercase_name.get(&name.to_ascii_lowercase())?.as_ref())
        });
        found.map(String::as_str)
    }

    /// Returns the name by which a row refers to a resource that does not exist. A team or skill
    /// that the import creates gets a lowercase name, so `Early` and `early` are the same team.
    pub(super) fn name_of_missing(&self, kind: &str, text: &str) -> String {
        let is_created = self.options.creates_missing && matches!(kind, "Team" | "Skill");
        let name = document_name(text);
        if is_created { name.to_ascii_lowercase() } else { name }
    }

    /// Returns the fields of the named configuration resource, for a spreadsheet row to update. If
    /// the resource does not exist yet, only `kind`, `name` and `tenant` are filled in.
    pub(super) fn draft(&self, kind: &str, name: &str) -> Map<String, Value> {
        let written =
            self.by_name.get(name).map(|document| config::to_yaml(std::slice::from_ref(document)));
        let read =
            written.and_then(|yaml| serde_saphyr::from_str::<Map<String, Value>>(&yaml).ok());
        read.unwrap_or_else(|| {
            let fields =
                [("kind", kind), ("name", name), ("tenant", self.tenant.as_str())].into_iter();
            let entries = fields.filter(|(_, value)| !value.is_empty());
            entries.map(|(field, value)| (field.to_owned(), value.into())).collect()
        })
    }
}

fn login_name(document: &Document) -> Option<&str> {
    match &document.kind {
        Some(Kind::Agent(agent)) if !agent.login_name.is_empty() => Some(&agent.login_name),
        _ => None,
    }
}

impl ReferenceIndex {
    fn add(&mut self, name: &str, title: &str) {
        if !self.names.insert(name.to_owned()) {
            return;
        }
        for (index, key) in [
            (&mut self.by_title, comparable(title)),
            (&mut self.by_lowercase_name, name.to_ascii_lowercase()),
        ] {
            index
                .entry(key)
                .and_modify(|known| *known = None)
                .or_insert_with(|| Some(name.to_owned()));
        }
        self.by_title.remove("");
    }
}
