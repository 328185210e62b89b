//! Keeps recent configuration versions for comparison and rollback. To save space, each version
//! stores only the previous contents of the documents that it changed.
//!
//! Changes by provisioning are not versions of the history, however many there are. If one replaces
//! a document that a version wrote, that version also keeps what it wrote.

mod version_changes;

use std::{
    collections::{BTreeMap, BTreeSet, VecDeque},
    sync::Arc,
};

use config::{ConfigKey, DocumentKind, DocumentStore, ShortenedRetention, retention_settings};
use imbl::OrdMap;
use prost::Message as _;
use proto::v1::{ConfigVersion, DirectorySnapshot, Document, DocumentKey, ReplacedDocument};

pub use self::version_changes::VersionFilter;

/// Maximum number of configuration versions in the history.
const VERSIONS_MAX: usize = 1_000;
/// Maximum total size in bytes of the old configuration documents in the history, enough for one
/// change to each of 100,000 agents.
const BYTES_MAX: usize = 32 * 1024 * 1024;

/// The recent configuration versions, oldest first. The configuration can be rolled back as far as
/// the oldest one.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct ConfigHistory {
    entries: VecDeque<ConfigHistoryEntry>,
    bytes: usize,
}

#[derive(Debug, Clone, PartialEq)]
struct ConfigHistoryEntry {
    metadata: ConfigVersion,
    replaced: Arc<ReplacedDocuments>,
    /// The documents as this version wrote them, if their next change was made by provisioning. `None`
    /// marks a document that this version removed.
    superseded: OrdMap<ConfigKey, Option<Arc<Document>>>,
}

/// The documents as they were before a change. `None` marks a document that the change created.
#[derive(Debug, Default, PartialEq)]
pub(super) struct ReplacedDocuments {
    documents: Vec<(ConfigKey, Option<Arc<Document>>)>,
    /// The keys in `documents`, which is in the order of the change.
    keys: BTreeSet<ConfigKey>,
    bytes: usize,
}

impl ReplacedDocuments {
    pub(super) fn push(&mut self, key: ConfigKey, before: Option<Arc<Document>>) {
        self.bytes += key.name.len()
            + key.tenant.len()
            + before.as_ref().map_or(0, |before| before.encoded_len());
        self.keys.insert(key.clone());
        self.documents.push((key, before));
    }

    /// Returns the number of replaced documents.
    pub(super) const fn len(&self) -> usize {
        self.documents.len()
    }
}

impl ConfigHistory {
    /// Starts a new history whose only version is the current configuration.
    pub(super) fn starting_at(metadata: ConfigVersion) -> Self {
        let mut versions = Self::default();
        versions.push(metadata, ReplacedDocuments::default());
        versions
    }

    /// Appends a version that changes no configuration document, and returns the extended history.
    pub(super) fn continued(mut self, metadata: ConfigVersion) -> Self {
        self.push(metadata, ReplacedDocuments::default());
        self
    }

    /// Adds a version, and drops the oldest versions that exceed the limits.
    pub(super) fn add_version(&mut self, metadata: ConfigVersion, replaced: ReplacedDocuments) {
        if self.entries.is_empty() {
            // Start an empty history with the version before this change, so that this first change
            // can be rolled back too.
            *self = Self::starting_at(ConfigVersion {
                number: metadata.number.saturating_sub(1),
                ..ConfigVersion::default()
            });
        }
        self.push(metadata, replaced);
        while self.entries.len() > 1
            && (self.entries.len() > VERSIONS_MAX || self.bytes > BYTES_MAX)
        {
            self.entries.pop_front();
            if let Some(oldest) = self.entries.front_mut() {
                self.bytes -= std::mem::take(&mut oldest.replaced).bytes;
                oldest.superseded.clear();
            }
        }
    }

    fn push(&mut self, metadata: ConfigVersion, replaced: ReplacedDocuments) {
        self.bytes += replaced.bytes;
        let (replaced, superseded) = (replaced.into(), OrdMap::new());
        self.entries.push_back(ConfigHistoryEntry { metadata, replaced, superseded });
    }

    /// Records that provisioning has changed a document, whose previous content is `before`. A
    /// version keeps at most one such document for each that it replaced, and it does not count
    /// towards [`BYTES_MAX`], so that provisioning pushes no version out.
    pub(super) fn supersede(&mut self, key: &ConfigKey, before: Option<&Arc<Document>>) {
        let mut newest_first = self.entries.iter_mut().rev();
        let latest = newest_first.find(|entry| entry.replaced.keys.contains(key));
        if let Some(entry) = latest.filter(|entry| !entry.superseded.contains_key(key)) {
            entry.superseded.insert(key.clone(), before.cloned());
        }
    }

    /// Returns the stored earlier versions of all documents, oldest first.
    pub(super) fn earlier_documents(&self) -> impl Iterator<Item = &Arc<Document>> {
        let replaced = self.entries.iter().flat_map(|entry| &entry.replaced.documents);
        replaced.filter_map(|(_, before)| before.as_ref())
    }

    /// Removes every trace of some documents, so that no rollback brings them back.
    pub(super) fn forget(
        &mut self,
        current: &DocumentStore,
        is_forgotten: impl Fn(&Document) -> bool,
    ) {
        // A version stores only what it replaced. What it wrote is what the next change replaced.
        let mut written: BTreeMap<ConfigKey, Option<Arc<Document>>> = BTreeMap::new();
        self.bytes = 0;
        for entry in self.entries.iter_mut().rev() {
            let mut kept = Vec::new();
            for (key, before) in entry.replaced.documents.iter().rev() {
                let next = written
                    .insert(key.clone(), before.clone())
                    .unwrap_or_else(|| current.get(key).cloned());
                let after = entry.superseded.get(key).cloned().unwrap_or(next);
                if before.iter().chain(&after).any(|it| is_forgotten(it)) {
                    entry.superseded.remove(key);
                } else {
                    kept.push((key.clone(), before.clone()));
                }
            }

            if kept.len() < entry.replaced.len() {
                let mut replaced = ReplacedDocuments::default();
                kept.into_iter().rev().for_each(|(key, before)| replaced.push(key, before));
                entry.metadata.documents = u32::try_from(replaced.len()).unwrap_or(u32::MAX);
                entry.metadata.note.clear();
                entry.replaced = replaced.into();
            }
            self.bytes += entry.replaced.bytes;
        }
    }

    /// Returns the metadata of all versions, newest first.
    pub fn list(&self) -> impl DoubleEndedIterator<Item = &ConfigVersion> {
        self.entries.iter().rev().map(|version| &version.metadata)
    }

    /// Reconstructs the documents of a version from the current ones, by undoing the later versions.
    /// What provisioning has created or deleted stays as it is now. Returns `None` if the version is no
    /// longer stored.
    #[must_use]
    pub fn documents_at(&self, number: u64, current: &DocumentStore) -> Option<DocumentStore> {
        self.entries.front().filter(|oldest| oldest.metadata.number <= number)?;
        let (mut store, mut provisioned) = (current.clone(), BTreeSet::new());
        for entry in self.entries.iter().rev().take_while(|it| it.metadata.number > number) {
            for (key, before) in entry.replaced.documents.iter().rev() {
                let written = entry.superseded.get(key);
                if written.is_some_and(|written| written.is_some() != store.get(key).is_some()) {
                    provisioned.insert(key);
                }
                if !provisioned.contains(key) {
                    restore_document(&mut store, key, before.as_ref());
                }
            }
        }
        Some(store)
    }

    /// Returns two sets of documents whose differences are what the versions after `from`, up to and
    /// including `to`, have changed. Later changes by provisioning are not among them.
    #[must_use]
    pub fn changed_between(
        &self,
        from: u64,
        to: u64,
        current: &DocumentStore,
    ) -> [DocumentStore; 2] {
        let (mut before, mut after) = (current.clone(), current.clone());
        let mut in_range = BTreeSet::new();
        for entry in self.entries.iter().rev().take_while(|it| it.metadata.number > from) {
            for (key, replaced) in entry.replaced.documents.iter().rev() {
                restore_document(&mut before, key, replaced.as_ref());
                if entry.metadata.number > to {
                    restore_document(&mut after, key, replaced.as_ref());
                } else if in_range.insert(key)
                    && let Some(written) = entry.superseded.get(key)
                {
                    restore_document(&mut after, key, written.as_ref());
                }
            }
        }
        [before, after]
    }

    /// Returns the versions since a time that have shortened a tenant's retention, oldest first.
    pub(super) fn shortened_retention(
        &self,
        current: &DocumentStore,
        since_ms: u64,
    ) -> Vec<(&ConfigVersion, ShortenedRetention)> {
        let (mut store, mut found) = (current.clone(), Vec::new());
        for entry in self.entries.iter().rev().take_while(|it| it.metadata.at_ms >= since_ms) {
            let (after, mut tenants) = (store.clone(), BTreeSet::new());
            let replaced = entry.replaced.documents.iter().rev();
            // Only the documents that matter for retention are taken back.
            for (key, before) in replaced.filter(|it| ["Centre", "Queue"].contains(&it.0.kind.name))
            {
                let current = store.get(key).map(|document| &**document);
                if retention_settings(current) == retention_settings(before.as_deref()) {
                    continue;
                }
                tenants.extend(current.or(before.as_deref()).map(|it| it.tenant.clone()));
                restore_document(&mut store, key, before.as_ref());
            }
            let shortened =
                tenants.iter().filter_map(|it| ShortenedRetention::between(&store, &after, it));
            found.extend(shortened.map(|change| (&entry.metadata, change)));
        }
        found.reverse();
        found
    }

    /// Returns the next batch of old configuration documents to write to a Raft snapshot: up to
    /// `limit` of them, skipping the first `after`.
    pub(super) fn snapshot_slice(&self, after: usize, limit: usize) -> Vec<ReplacedDocument> {
        let all = self.entries.iter().flat_map(|entry| {
            entry.replaced.documents.iter().map(move |(key, before)| (entry, key, before))
        });
        let written = all.skip(after).take(limit).map(|(entry, key, before)| {
            let superseded = entry.superseded.get(key);
            ReplacedDocument {
                version: entry.metadata.number,
                key: Some(key_to_proto(key)),
                before: before.as_deref().cloned(),
                is_superseded: superseded.is_some(),
                after: superseded.and_then(|written| written.as_deref().cloned()),
            }
        });
        written.collect()
    }

    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let mut all = std::mem::take(&mut snapshot.replaced).into_iter().peekable();
        let mut versions = Self::default();
        for metadata in std::mem::take(&mut snapshot.versions) {
            let (mut replaced, mut superseded) = (ReplacedDocuments::default(), OrdMap::new());
            while let Some(next) = all.next_if(|next| next.version == metadata.number) {
                if let Some(key) = next.key.and_then(key_from_proto) {
                    if next.is_superseded {
                        superseded.insert(key.clone(), next.after.map(Arc::new));
                    }
                    replaced.push(key, next.before.map(Arc::new));
                }
            }
            versions.bytes += replaced.bytes;
            let replaced = replaced.into();
            versions.entries.push_back(ConfigHistoryEntry { metadata, replaced, superseded });
        }
        versions
    }
}

/// Puts an earlier content of a document into a store, or removes the document if it had none.
fn restore_document(store: &mut DocumentStore, key: &ConfigKey, content: Option<&Arc<Document>>) {
    match content {
        Some(content) => store.put(content),
        None => store.remove(key),
    };
}

/// Converts a document key to its protobuf form.
pub fn key_to_proto(key: &ConfigKey) -> DocumentKey {
    DocumentKey {
        kind: key.kind.name.to_owned(),
        name: key.name.clone(),
        tenant: key.tenant.clone(),
    }
}

/// Parses a protobuf document key. Returns `None` if its kind is unknown.
pub(super) fn key_from_proto(DocumentKey { kind, name, tenant }: DocumentKey) -> Option<ConfigKey> {
    Some(ConfigKey { kind: DocumentKind::from_name(&kind)?, tenant, name })
}

#[cfg(test)]
mod tests;
