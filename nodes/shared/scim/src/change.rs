//! Collects the documents that one request writes, and describes them for the audit log.

use std::{collections::BTreeSet, sync::Arc};

use api_types::v1::{Agent, Document, ScimRecord, UserRole, document::Kind};
use config::{ConfigChangePlan, ConfigKey, DocumentKind, DocumentStore, limits::TITLE_CHARS_MAX};
use serde_json::{Map, Value};

use crate::{
    error::{Result, ScimError, quoted},
    resources::{self, Context, DocumentKeys, name_of, record_of},
    schema::ResourceType,
};

/// The maximum size of a resource's stored attributes, as JSON.
const ATTRIBUTES_BYTES_MAX: usize = 8 << 10;
/// The maximum number of documents that an audit record names.
const AUDITED_DOCUMENTS_MAX: usize = 10;
/// The highest number that is appended to a name which is taken. After that, random digits are
/// appended, so that many namesakes do not make the search for a name slow.
const NAME_SUFFIX_MAX: u32 = 9;
/// The kinds of documents, apart from agents, to which a call can be placed by name.
const DESTINATION_KINDS: [&str; 3] = ["Queue", "Flow", "Number"];

/// The configuration change that a request makes.
pub(crate) struct Change<'a> {
    pub(crate) before: Context<'a>,
    store: DocumentStore,
    plan: ConfigChangePlan,
    pub(crate) now_ms: u64,
    random: u128,
    former_agents: &'a BTreeSet<String>,
}

impl<'a> Change<'a> {
    pub(crate) fn new(
        before: Context<'a>,
        now_ms: u64,
        random: u128,
        former_agents: &'a BTreeSet<String>,
    ) -> Self {
        Self {
            before,
            store: before.store.clone(),
            plan: ConfigChangePlan::default(),
            now_ms,
            random,
            former_agents,
        }
    }

    /// Returns the configuration with the documents that have been written so far.
    pub(crate) const fn after(&self) -> Context<'_> {
        Context { store: &self.store, tenant: self.before.tenant, base_url: self.before.base_url }
    }

    pub(crate) fn into_plan(self) -> ConfigChangePlan {
        self.plan
    }

    /// Runs a further step, which writes other documents and sees those written so far as stored.
    pub(crate) fn then<T>(&mut self, step: impl FnOnce(&mut Change<'_>) -> Result<T>) -> Result<T> {
        let mut next = Change::new(self.after(), self.now_ms, self.random, self.former_agents);
        let result = step(&mut next)?;
        let Change { store, plan, .. } = next;
        self.store = store;
        self.plan.upserts.extend(plan.upserts);
        self.plan.removals.extend(plan.removals);
        Ok(result)
    }

    /// Writes a document, unless it is unchanged.
    pub(crate) fn put(&mut self, document: &Document) {
        let stored = config::key(document).and_then(|key| self.store.get(&key));
        if stored.is_none_or(|stored| **stored != *document) {
            self.store.put(&Arc::new(document.clone()));
            self.plan.upserts.push(document.clone());
        }
    }

    pub(crate) fn remove(&mut self, document: &Document) {
        if let Some(key) = config::key(document) {
            self.store.remove(&key);
            self.plan.removals.push(key);
        }
    }

    /// Returns a document of the client's tenant.
    pub(crate) fn document(&self, title: String, kind: Kind) -> Document {
        let tenant = self.before.tenant.to_owned();
        Document { kind: Some(kind), tenant, title, ..Document::default() }
    }

    /// Returns a readable name for a new document, which is derived from `text`.
    pub(crate) fn new_name(&self, kind_name: &str, text: &str) -> Result<String> {
        let Context { store, tenant, .. } = self.before;
        let kind = DocumentKind::from_name(kind_name).ok_or_else(ScimError::no_such_path)?;
        let [noun, plural] = kind.cli_names;
        if store.count(kind, tenant) >= kind.max_count {
            let max = kind.max_count;
            return Err(ScimError::forbidden(format!(
                "a tenant can have at most {max} {plural}; an admin must delete unused ones"
            )));
        }

        // A name without letters could be mistaken for an extension.
        let mut stem = config::slug(text);
        if !stem.contains(|letter: char| letter.is_ascii_alphabetic()) {
            stem = config::slug(&format!("{noun} {stem}"));
        }
        let numbered = (2..=NAME_SUFFIX_MAX).map(|number| format!("{stem}-{number}"));
        let random =
            (0..5).map(|part| format!("{stem}-{:06x}", (self.random >> (24 * part)) & 0xff_ffff));
        let is_free = |name: &String| {
            // An agent's name is also a login, a destination and the key of their history.
            let is_destination = |kind: &&str| store.find(kind, tenant, name).is_some();
            let is_used = kind_name == "Agent"
                && (store.login_owner(tenant, name).is_some()
                    || self.former_agents.contains(name)
                    || DESTINATION_KINDS.iter().any(is_destination));
            !is_used && store.get(&ConfigKey::new(kind, tenant, name.clone())).is_none()
        };
        let mut names = [stem.clone()].into_iter().chain(numbered).chain(random);
        names.find(is_free).ok_or_else(|| ScimError::new(503, "", "no name was free; try again"))
    }

    /// Returns the record of a document with new attributes. A document that is not provisioned yet
    /// gets a new `id`.
    pub(crate) fn record(
        &self,
        of: &ResourceType,
        stored: &Document,
        mut attributes: Map<String, Value>,
    ) -> Result<ScimRecord> {
        let mut record = record_of(stored).clone();
        let is_changed = attributes != resources::attributes(of, stored);
        let unique_name = unique_name(of, &attributes)?.to_owned();
        let owner = self.before.first(DocumentKeys::of(of).unique_name, &unique_name);
        if owner.is_some_and(|owner| owner != name_of(stored)) {
            return Err(name_in_use(of, &unique_name));
        }
        if !is_changed {
            return Ok(record);
        }

        if record.id.is_empty() {
            (record.id, record.created_at_ms) = (self.new_id(), self.now_ms);
        }
        attributes.remove(of.unique_name);
        let external_id = attributes.remove("externalId");
        external_id
            .as_ref()
            .and_then(Value::as_str)
            .unwrap_or_default()
            .clone_into(&mut record.external_id);
        record.unique_name = unique_name;
        record.attributes = Value::Object(attributes).to_string();
        record.modified_at_ms = self.now_ms;
        if record.attributes.len() > ATTRIBUTES_BYTES_MAX {
            return Err(ScimError::invalid_value(format!(
                "the attributes have more than {ATTRIBUTES_BYTES_MAX} bytes; send fewer of them"
            )));
        }
        Ok(record)
    }

    /// Returns a UUID of version 7 (RFC 9562). It begins with the time, so that a new resource sorts
    /// last and does not shift the pages that a client is reading.
    fn new_id(&self) -> String {
        let (time, random) = (self.now_ms, self.random);
        format!(
            "{:08x}-{:04x}-7{:03x}-{:04x}-{:012x}",
            (time >> 16) & 0xffff_ffff,
            time & 0xffff,
            (random >> 64) & 0xfff,
            ((random >> 48) & 0x3fff) | 0x8000,
            random & 0xffff_ffff_ffff,
        )
    }

    /// Describes the change for the audit log. It names documents, but no other personal data.
    pub(crate) fn summary(&self) -> String {
        let ConfigChangePlan { upserts, removals, .. } = &self.plan;
        let removed = removals.iter().map(|key| format!("deleted {} {}", key.kind.name, key.name));
        let all = removed.chain(upserts.iter().map(|document| self.describe(document)));
        let mut parts: Vec<String> = all.take(AUDITED_DOCUMENTS_MAX).collect();
        match removals.len() + upserts.len() - parts.len() {
            0 if parts.is_empty() => parts.push("no change".to_owned()),
            0 => {}
            more => parts.push(format!("and {more} more")),
        }
        format!("done: {}", parts.join("; "))
    }

    fn describe(&self, document: &Document) -> String {
        let kind = DocumentKind::of(document).map_or("", |(kind, _)| kind.name);
        let name = name_of(document);
        let Some(stored) = self.before.store.find(kind, self.before.tenant, name) else {
            return format!("created {kind} {name}");
        };
        let verb = match (config::scim_record(stored), config::scim_record(document)) {
            (None, Some(_)) => "linked",
            (Some(_), None) => "deleted",
            _ => "changed",
        };
        let details = match (&stored.kind, &document.kind) {
            (Some(Kind::Agent(old)), Some(Kind::Agent(new))) => access_changes(old, new),
            _ => Vec::new(),
        };
        if details.is_empty() {
            format!("{verb} {kind} {name}")
        } else {
            format!("{verb} {kind} {name} ({})", details.join(", "))
        }
    }
}

/// Lists the changes to what a user can access and how they log in.
fn access_changes(old: &Agent, new: &Agent) -> Vec<String> {
    let group_count = |agent: &Agent| agent.scim.as_ref().map_or(0, |record| record.groups.len());
    let role = if new.role() == UserRole::Unspecified { UserRole::Agent } else { new.role() };
    let team =
        if new.team.is_empty() { "no team".to_owned() } else { format!("team {}", new.team) };
    let changes = [
        (new.deactivated && !old.deactivated, "deactivated".to_owned()),
        (old.deactivated && !new.deactivated, "reactivated".to_owned()),
        (group_count(new) > group_count(old), "joined".to_owned()),
        (group_count(new) < group_count(old), "left".to_owned()),
        (new.role != old.role, format!("role {}", role.word())),
        (new.team != old.team, team),
        (new.login_name != old.login_name, "login name".to_owned()),
        (new.email != old.email, "e-mail address".to_owned()),
    ];
    changes.into_iter().filter(|(applies, _)| *applies).map(|(_, text)| text).collect()
}

/// Returns the `userName` or `displayName`, which a resource must have.
pub(crate) fn unique_name<'a>(
    of: &ResourceType,
    attributes: &'a Map<String, Value>,
) -> Result<&'a str> {
    let name = attributes.get(of.unique_name).and_then(Value::as_str);
    name.filter(|name| !title_from(name).is_empty())
        .ok_or_else(|| ScimError::invalid_value(format!("`{}` is required", of.unique_name)))
}

pub(crate) fn name_in_use(of: &ResourceType, name: &str) -> ScimError {
    let (attribute, name) = (of.unique_name, quoted(name));
    ScimError::uniqueness(format!("the {attribute} {name} is already in use; choose another one"))
}

/// Converts a name to a document's title, which is one line of limited length.
pub(crate) fn title_from(name: &str) -> String {
    let words = name.split(|letter: char| letter.is_whitespace() || letter.is_control());
    let line = words.filter(|word| !word.is_empty()).collect::<Vec<_>>().join(" ");
    line.chars().take(TITLE_CHARS_MAX).collect::<String>().trim_end().to_owned()
}
