//! Names the documents that each configuration version changed.

use std::{collections::BTreeMap, sync::Arc};

use api_types::TenantName;
use config::{ConfigKey, DocumentStore};
use proto::v1::{ConfigVersion, Document, ListVersionsRequest, VersionChange};

use super::ConfigHistory;

/// Maximum number of documents that a listed version names.
const NAMED_DOCUMENTS_MAX: usize = 20;

/// The versions that a client asks for and may see.
#[derive(Debug, Default)]
pub struct VersionFilter {
    /// The only tenant whose documents are visible, or `None` for all tenants.
    pub tenant: Option<TenantName>,
    /// The only business units whose documents are visible, or none for all.
    pub units: Vec<String>,
    /// The time of the oldest visible version.
    pub since_ms: u64,
    /// The client's own filters and limit.
    pub request: ListVersionsRequest,
}

impl VersionFilter {
    /// Returns whether the client may see a document.
    pub fn is_visible(&self, current: &DocumentStore, document: &Document) -> bool {
        self.tenant.as_ref().is_none_or(|tenant| tenant.wire_name() == document.tenant)
            && current.access_to(&self.units, document) == config::DocumentAccess::Change
    }
}

impl ConfigHistory {
    /// Returns the matching versions with their changes, newest first. It reads the whole history,
    /// so it must not run on an actor's thread.
    pub fn list_with_changes(
        &self,
        current: &DocumentStore,
        filter: &VersionFilter,
    ) -> Vec<ConfigVersion> {
        let ListVersionsRequest { kind, name, search } = &filter.request;
        let search = search.to_lowercase();
        let is_wanted = |key: &ConfigKey, document: &Document| {
            let contains = |text: &str| text.to_lowercase().contains(&search);
            (kind.is_empty() || kind == key.kind.name)
                && (name.is_empty() || *name == key.name)
                && (search.is_empty() || contains(&key.name) || contains(&document.title))
        };
        let lists_all = filter.tenant.is_none() && filter.request == ListVersionsRequest::default();

        // A version stores only what it replaced. What it wrote is what the next change replaced.
        let mut written: BTreeMap<&ConfigKey, Option<&Arc<Document>>> = BTreeMap::new();
        let mut versions = Vec::new();
        for entry in self.entries.iter().rev().take_while(|it| it.metadata.at_ms >= filter.since_ms)
        {
            let (mut wanted, mut visible) = (Vec::new(), 0_u32);
            for (key, before) in entry.replaced.documents.iter().rev() {
                let before = before.as_ref();
                let next = written.insert(key, before).unwrap_or_else(|| current.get(key));
                let after = entry.superseded.get(key).map_or(next, Option::as_ref);
                let [before, after] =
                    [before, after].map(|it| it.filter(|it| filter.is_visible(current, it)));
                let (action, document) = match (before, after) {
                    (None, None) => continue,
                    (None, Some(after)) => ("created", after),
                    (Some(_), Some(after)) => ("changed", after),
                    (Some(before), None) => ("removed", before),
                };
                visible += 1;
                if is_wanted(key, document) {
                    wanted.push((action, key, document));
                }
            }
            if wanted.is_empty() && !lists_all {
                continue;
            }

            let mut version = entry.metadata.clone();
            if filter.tenant.is_some() && visible < version.documents {
                // The note may describe the changes to other tenants or units.
                (version.documents, version.note) = (visible, String::new());
            }
            let named = wanted.into_iter().rev().take(NAMED_DOCUMENTS_MAX);
            version.changes.extend(named.map(|(action, key, document)| VersionChange {
                action: action.to_owned(),
                kind: key.kind.name.to_owned(),
                name: key.name.clone(),
                title: document.title.clone(),
                tenant: document.tenant.clone(),
            }));
            versions.push(version);
        }
        versions
    }

    /// Returns the documents that are deleted now, as they were when they were last deleted.
    pub fn deleted_documents<'a>(
        &'a self,
        current: &DocumentStore,
    ) -> BTreeMap<&'a ConfigKey, &'a Arc<Document>> {
        let replaced = self.entries.iter().flat_map(|entry| &entry.replaced.documents);
        let deleted = replaced.filter(|(key, _)| current.get(key).is_none());
        let mut latest = BTreeMap::new();
        latest.extend(deleted.filter_map(|(key, before)| Some((key, before.as_ref()?))));
        latest
    }
}
