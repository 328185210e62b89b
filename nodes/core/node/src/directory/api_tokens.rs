//! Applies the log entries that create and revoke API tokens.

use auth::ApiTokenStore;
use cluster_version::Feature;
use proto::v1::{ApiToken, Rejection, RejectionCode, RevokeApiToken};

use super::{Directory, reject};

/// Maximum number of API tokens per tenant, including expired ones.
const API_TOKENS_MAX: usize = 100;

impl Directory {
    /// Returns the API tokens of all tenants.
    pub const fn api_tokens(&self) -> &ApiTokenStore {
        &self.api_tokens
    }

    pub(super) fn create_api_token(&mut self, token: ApiToken) -> Result<(), Rejection> {
        self.require_api_tokens()?;
        if !self.tenant_numbers().contains_key(token.tenant.as_str()) {
            let why = "there is no such tenant; run `cordctl tenant list` to see the tenants";
            return Err(reject(RejectionCode::Invalid, why));
        }
        if self.api_tokens.contains(&token.tenant, &token.name) {
            let why =
                "an API token with this name already exists; revoke it or choose another name";
            return Err(reject(RejectionCode::WrongState, why));
        }
        if self.api_tokens.of_tenant(&token.tenant).count() >= API_TOKENS_MAX {
            let why = format!(
                "the tenant already has the maximum of {API_TOKENS_MAX} API tokens; revoke one first"
            );
            return Err(reject(RejectionCode::LimitReached, &why));
        }
        self.api_tokens.insert(token);
        Ok(())
    }

    /// Removes a token. The rejection has the code `Invalid` only if the token does not exist.
    pub(super) fn revoke_api_token(&mut self, revoke: &RevokeApiToken) -> Result<(), Rejection> {
        self.require_api_tokens()?;
        if self.api_tokens.remove(&revoke.tenant, &revoke.name) {
            let user = format!("{}{}", auth::API_TOKEN_USER_PREFIX, revoke.name);
            self.accounts.activity.remove(&revoke.tenant, user);
            self.remove_orphaned_preferences();
            return Ok(());
        }
        Err(reject(RejectionCode::Invalid, "there is no such API token"))
    }

    fn require_api_tokens(&self) -> Result<(), Rejection> {
        let why = "API tokens require cluster version 14; run `cordctl upgrade finish`";
        self.require(Feature::ApiTokens, why)
    }
}

#[cfg(test)]
mod tests {
    use proto::v1::{DirectoryEntry, RestoreDirectory, directory_entry::Kind};

    use super::*;
    use crate::directory::tests::{at_cluster_version, put, tenant};

    const VERSION: u32 = Feature::ApiTokens.since();

    fn apply(directory: &mut Directory, kind: Kind) -> Result<(), RejectionCode> {
        let entry = DirectoryEntry { at_ms: 9, id: None, kind: Some(kind) };
        directory.apply(entry).map_err(|rejection| rejection.code())
    }

    fn create(directory: &mut Directory, tenant: &str, name: &str) -> Result<(), RejectionCode> {
        let token = ApiToken {
            tenant: tenant.into(),
            name: name.into(),
            sha256: format!("{tenant}/{name}").into_bytes(),
            ..ApiToken::default()
        };
        apply(directory, Kind::CreateApiToken(token))
    }

    fn revoke(directory: &mut Directory, tenant: &str, name: &str) -> Result<(), RejectionCode> {
        let revoke = RevokeApiToken { tenant: tenant.into(), name: name.into() };
        apply(directory, Kind::RevokeApiToken(revoke))
    }

    fn names<'a>(directory: &'a Directory, tenant: &'a str) -> Vec<&'a str> {
        directory.api_tokens().of_tenant(tenant).map(|token| token.name.as_str()).collect()
    }

    #[test]
    fn tokens_are_unique_and_limited_per_tenant() {
        let mut directory = at_cluster_version(VERSION);
        assert_eq!(create(&mut directory, "acme", "crm"), Err(RejectionCode::Invalid));
        directory
            .apply(put(directory.version(), vec![tenant("acme", "")]))
            .expect("the tenant is created");
        assert_eq!(create(&mut directory, "", "crm"), Ok(()));
        assert_eq!(create(&mut directory, "", "crm"), Err(RejectionCode::WrongState));
        assert_eq!(revoke(&mut directory, "acme", "crm"), Err(RejectionCode::Invalid));
        for number in 1..API_TOKENS_MAX {
            assert_eq!(create(&mut directory, "", &number.to_string()), Ok(()));
        }
        assert_eq!(create(&mut directory, "", "more"), Err(RejectionCode::LimitReached));
        assert_eq!(create(&mut directory, "acme", "crm"), Ok(()));
        assert_eq!(revoke(&mut directory, "", "crm"), Ok(()));
        assert_eq!(create(&mut directory, "", "more"), Ok(()));
        assert_eq!(names(&directory, "").len(), API_TOKENS_MAX);
        assert_eq!(names(&directory, "acme"), ["crm"]);
        assert_eq!(
            Directory::restore(&directory.save()).expect("the snapshot is restored"),
            directory
        );
    }

    #[test]
    fn restore_brings_back_exactly_the_tokens_in_the_backup() {
        let mut original = at_cluster_version(VERSION);
        assert_eq!(create(&mut original, "", "kept"), Ok(()));
        assert_eq!(create(&mut original, "", "revoked"), Ok(()));
        assert_eq!(revoke(&mut original, "", "revoked"), Ok(()));
        let snapshot = original.begin_backup(|_| String::new()).finish();
        let restore = Kind::Restore(RestoreDirectory { snapshot, ..RestoreDirectory::default() });

        let mut current = at_cluster_version(VERSION);
        assert_eq!(create(&mut current, "", "replaced"), Ok(()));
        assert_eq!(apply(&mut current, restore.clone()), Ok(()));
        assert_eq!(names(&current, ""), ["kept"]);

        let mut earlier = at_cluster_version(VERSION - 1);
        assert_eq!(apply(&mut earlier, restore), Ok(()));
        assert_eq!(create(&mut earlier, "", "crm"), Err(RejectionCode::WrongState));
        assert_eq!(earlier.api_tokens, ApiTokenStore::default());
    }
}
