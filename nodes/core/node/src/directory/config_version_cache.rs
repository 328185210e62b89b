//! Caches recent configuration versions, so that a tenant's shard can be sent only what has changed
//! since the version that it has.
//!
//! The cache is local to each node. It is not part of the replicated state or of Raft snapshots.

use std::{
    collections::{BTreeSet, VecDeque},
    sync::Arc,
};

use api_types::TenantName;
use config::{ConfigKey, DocumentStore};
use proto::v1::Document;

use super::{Directory, tenant_registry::tenant_row_name};

/// Maximum number of cached configuration versions. A tenant that is further behind receives its
/// whole configuration instead of a diff.
const VERSIONS_MAX: usize = 256;
/// Maximum total number of changed documents across the cached configuration versions.
const CHANGES_MAX: usize = 20_000;
/// Number of configuration versions that stay cached even if they exceed `CHANGES_MAX`. A new
/// tenant is usually configured with a few very large changes, which should still be sent as diffs.
const VERSIONS_MIN: usize = 4;

/// Recent configuration versions in ascending order. The cache is empty before bootstrap.
#[derive(Debug, Default, Clone)]
pub(super) struct ConfigVersionCache(VecDeque<CachedConfigVersion>);

#[derive(Debug, Clone)]
struct CachedConfigVersion {
    number: u64,
    documents: Arc<DocumentStore>,
    /// The number of documents that this version wrote or removed.
    changes: usize,
}

/// Consecutive versions of the configuration, oldest first, from which a diff for a tenant is
/// computed.
#[derive(Debug, Clone)]
pub struct ConfigVersionRange(Vec<Arc<DocumentStore>>);

/// A tenant's configuration document that was changed or removed.
#[derive(Debug, Clone, PartialEq)]
pub struct ChangedDocument {
    /// The document's key.
    pub key: ConfigKey,
    /// The name of the tenant that owns or owned the document.
    pub tenant: TenantName,
    /// The current document, or `None` if the tenant no longer has it.
    pub document: Option<Arc<Document>>,
}

impl ConfigVersionCache {
    /// Creates a cache that holds only the given version.
    pub(super) fn starting_at(number: u64, documents: &Arc<DocumentStore>) -> Self {
        Self(VecDeque::from([CachedConfigVersion {
            number,
            documents: Arc::clone(documents),
            changes: 0,
        }]))
    }

    pub(super) fn remember(&mut self, number: u64, documents: &Arc<DocumentStore>, changes: usize) {
        self.0.push_back(CachedConfigVersion { number, documents: Arc::clone(documents), changes });
        let mut all: usize = self.0.iter().map(|version| version.changes).sum();
        while self.0.len() > VERSIONS_MAX || (all > CHANGES_MAX && self.0.len() > VERSIONS_MIN) {
            all -= self.0.pop_front().map_or(0, |version| version.changes);
        }
    }
}

/// Any two caches compare as equal, because the cache is not replicated and must not affect
/// comparisons between replicas.
impl PartialEq for ConfigVersionCache {
    fn eq(&self, _: &Self) -> bool {
        true
    }
}

impl Directory {
    /// Returns the configurations since a version, or `None` if that version is no longer cached.
    #[must_use]
    pub fn configs_since(&self, version: u64) -> Option<ConfigVersionRange> {
        let ConfigVersionCache(versions) = &self.recent_configs;
        let first = versions.binary_search_by_key(&version, |version| version.number).ok()?;
        Some(ConfigVersionRange(
            versions.range(first..).map(|version| Arc::clone(&version.documents)).collect(),
        ))
    }
}

impl ConfigVersionRange {
    /// Returns the configuration documents that changed anywhere in this range of versions, ordered
    /// by key and without duplicates. A document that was changed and then changed back is
    /// included, because a tenant may have the intermediate version.
    #[must_use]
    pub fn changes(&self) -> Vec<ChangedDocument> {
        let mut changed = BTreeSet::new();
        for pair in self.0.windows(2) {
            for (key, before, after) in pair[1].changes_since(&pair[0]) {
                changed.extend(
                    [before, after]
                        .into_iter()
                        .flatten()
                        .map(|document| (key, tenant_row_name(document))),
                );
                let dependents = config::dependent_documents(
                    &pair[1],
                    before.map(|it| &**it),
                    after.map(|it| &**it),
                );
                changed.extend(
                    dependents.into_iter().map(|(key, document)| (key, tenant_row_name(document))),
                );
            }
        }
        let now = self.0.last();
        let change = |(key, row_name): (&ConfigKey, &str)| {
            let found = now.and_then(|now| Some((now, now.get(key)?)));
            let found = found.filter(|(_, document)| tenant_row_name(document) == row_name);
            let document = found.map(|(now, document)| config::effective_document(now, document));
            ChangedDocument {
                key: key.clone(),
                tenant: TenantName::new(row_name).into_owned(),
                document,
            }
        };
        changed.into_iter().map(change).collect()
    }
}
