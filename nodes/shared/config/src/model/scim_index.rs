//! Finds the documents that a SCIM request names, without scanning all agents.

use super::{
    document_index::{DocumentIndex, IndexTerm},
    scim_keys::ScimKey,
};

/// The part of the documents' index that [`ScimKey`] looks up.
#[derive(Debug, Clone, Copy)]
pub struct ScimIndex<'a>(pub(super) &'a DocumentIndex);

impl<'a> ScimIndex<'a> {
    /// Returns the names of a tenant's documents that have this value.
    pub fn find(
        self,
        tenant: &str,
        key: ScimKey,
        value: &str,
    ) -> impl Iterator<Item = &'a str> + use<'a> {
        self.0.find(term(tenant, key, value)).map(|key| key.name.as_str())
    }

    /// Returns the names of all of a tenant's documents that have this key, ordered by its value.
    pub fn all(self, tenant: &str, key: ScimKey) -> Vec<&'a str> {
        let is_wanted = |term: &IndexTerm| match term {
            IndexTerm::Scim { tenant: owner, key: found, .. } => owner == tenant && *found == key,
            _ => false,
        };
        let entries =
            self.0.entries_from(term(tenant, key, "")).take_while(|(term, _)| is_wanted(term));
        entries.filter_map(|(_, key)| Some(key.as_ref()?.name.as_str())).collect()
    }
}

fn term(tenant: &str, key: ScimKey, value: &str) -> IndexTerm {
    IndexTerm::Scim { tenant: tenant.to_owned(), key, value: key.normalise(value) }
}
