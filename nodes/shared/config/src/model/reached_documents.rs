//! Finds the documents that a call or a conversation can come across after a given one.

use std::collections::BTreeSet;

use api_types::v1::Document;

use super::{document_references::references, document_store::DocumentStore};

/// Returns the `starts`, and then the documents that they refer to, directly or through others. It follows only
/// the references to `kinds`.
pub fn reached_documents<'a>(
    store: &'a DocumentStore,
    starts: impl IntoIterator<Item = &'a Document>,
    kinds: &[&str],
) -> Vec<&'a Document> {
    let mut seen = BTreeSet::new();
    let mut is_new = |document: &&Document| seen.insert(super::document_kinds::key(document));
    let mut found: Vec<&Document> = starts.into_iter().filter(&mut is_new).collect();

    let mut next = 0;
    while let Some(document) = found.get(next).copied() {
        let named = references(document).into_iter().filter(|it| kinds.contains(&it.kind));
        let named = named.filter_map(|it| store.find(it.kind, &document.tenant, it.name));
        found.extend(named.filter(&mut is_new));
        next += 1;
    }
    found
}
