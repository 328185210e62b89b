//! The replicated table of API tokens. It holds the hashes of the tokens, never their values.

use std::sync::Arc;

use imbl::OrdMap;
use proto::v1::{ApiToken, DirectorySnapshot};

/// The API tokens of all tenants. The tenant `main` has an empty name. A clone is an immutable
/// snapshot.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct ApiTokenStore {
    /// The tokens by tenant and name.
    by_name: OrdMap<(String, String), Arc<ApiToken>>,
    by_hash: OrdMap<Vec<u8>, Arc<ApiToken>>,
}

impl ApiTokenStore {
    /// Returns the rows for a Raft snapshot or a backup.
    pub fn save(&self) -> Vec<ApiToken> {
        self.by_name.values().map(|token| ApiToken::clone(token)).collect()
    }

    /// Moves the tokens out of a Raft snapshot or a backup.
    pub fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let mut store = Self::default();
        std::mem::take(&mut snapshot.api_tokens).into_iter().for_each(|token| store.insert(token));
        store
    }

    /// Returns a tenant's tokens, ordered by name.
    pub fn of_tenant<'a>(&'a self, tenant: &'a str) -> impl Iterator<Item = &'a ApiToken> {
        let tokens = self.by_name.range((tenant.to_owned(), String::new())..);
        tokens.map(|(_, token)| &**token).take_while(move |token| token.tenant == tenant)
    }

    /// Returns whether the tenant has a token with this name.
    pub fn contains(&self, tenant: &str, name: &str) -> bool {
        self.by_name.contains_key(&(tenant.to_owned(), name.to_owned()))
    }

    pub(crate) fn with_hash(&self, sha256: &[u8]) -> Option<&Arc<ApiToken>> {
        self.by_hash.get(sha256)
    }

    /// Returns the tokens whose hashes begin with these bytes.
    pub(crate) fn with_hash_prefix(&self, prefix: [u8; 8]) -> impl Iterator<Item = &ApiToken> {
        let tokens = self.by_hash.range(prefix.to_vec()..).map(|(_, token)| &**token);
        tokens.take_while(move |token| token.sha256.starts_with(&prefix))
    }

    /// Adds a token, replacing any token of the same tenant and name.
    pub fn insert(&mut self, token: ApiToken) {
        self.remove(&token.tenant, &token.name);
        let token = Arc::new(token);
        self.by_hash.insert(token.sha256.clone(), Arc::clone(&token));
        self.by_name.insert((token.tenant.clone(), token.name.clone()), token);
    }

    /// Removes a token, and returns whether it existed.
    pub fn remove(&mut self, tenant: &str, name: &str) -> bool {
        let Some(token) = self.by_name.remove(&(tenant.to_owned(), name.to_owned())) else {
            return false;
        };
        self.by_hash.remove(&token.sha256);
        true
    }

    /// Forgets a deleted tenant.
    pub fn remove_tenant(&mut self, tenant: &str) {
        let names: Vec<String> = self.of_tenant(tenant).map(|token| token.name.clone()).collect();
        for name in names {
            self.remove(tenant, &name);
        }
    }
}
