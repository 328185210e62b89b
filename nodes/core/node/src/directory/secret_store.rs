//! Stores the secrets of HTTP lookups and SSO clients, by tenant and name. They are kept apart from
//! the configuration, so no configuration version, diff or backup contains them.

use std::collections::BTreeMap;

use api_types::TenantName;
use cluster_version::Feature;
use config::limits::{NAME_ALLOWED, is_name};
use proto::v1::{DirectorySnapshot, Rejection, RejectionCode, SecretRow, SecretValue, SetSecret};

use super::{Directory, reject};

/// Maximum number of secrets per tenant.
const SECRETS_MAX: usize = 1_000;
/// Maximum size of a secret in bytes, so that it fits into an HTTP header.
const SECRET_BYTES_MAX: usize = 8_192;

/// The stored secrets, by their tenant's wire name and their own name.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct SecretStore(BTreeMap<(String, String), SecretRow>);

/// The result of looking up a secret on behalf of a tenant.
#[derive(Default)]
pub struct SecretAccess {
    /// The secret's value, if one is stored in the cluster. It may be encrypted.
    pub value: Option<SecretValue>,
    /// Whether the tenant may read this secret from a file directly in a node's `--secrets`
    /// directory. This is allowed for the default tenant, and for tenants that used the secret
    /// before secrets became per-tenant.
    pub may_use_shared_file: bool,
}

impl SecretStore {
    pub(super) fn save(&self) -> DirectorySnapshot {
        DirectorySnapshot {
            secrets: self.0.values().cloned().collect(),
            ..DirectorySnapshot::default()
        }
    }

    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let mut secrets = Self::default();
        std::mem::take(&mut snapshot.secrets).into_iter().for_each(|row| secrets.insert(row));
        secrets
    }

    pub(super) fn get(&self, tenant_key: &str, name: &str) -> Option<&SecretRow> {
        self.0.get(&(tenant_key.to_owned(), name.to_owned()))
    }

    pub(super) fn get_mut(&mut self, tenant_key: String, name: String) -> Option<&mut SecretRow> {
        self.0.get_mut(&(tenant_key, name))
    }

    fn insert(&mut self, row: SecretRow) {
        self.0.insert((row.tenant.clone(), row.name.clone()), row);
    }

    pub(super) fn remove(&mut self, tenant_key: &str, name: &str) {
        self.0.remove(&(tenant_key.to_owned(), name.to_owned()));
    }

    fn count(&self, tenant_key: &str) -> usize {
        self.0
            .range((tenant_key.to_owned(), String::new())..)
            .take_while(|((owner, _), _)| owner == tenant_key)
            .count()
    }

    /// Forgets a deleted tenant.
    pub(super) fn remove_tenant(&mut self, tenant: &str) {
        self.0.retain(|key, _| key.0 != tenant);
    }
}

impl Directory {
    /// Returns the secrets that a tenant can use, or those of all tenants.
    pub fn secrets(&self, tenant: Option<TenantName<&str>>) -> impl Iterator<Item = &SecretRow> {
        let owner = tenant.map(|tenant| self.secret_owner(tenant.wire_name()));
        self.secrets.0.values().filter(move |row| owner.is_none_or(|owner| row.tenant == owner))
    }

    /// Looks up a tenant's secret by name. The caller must use the value only in HTTP requests that
    /// it makes for that tenant.
    pub fn secret(&self, tenant: TenantName<&str>, name: &str) -> SecretAccess {
        self.stored_secret(tenant.wire_name(), name)
    }

    pub(super) fn stored_secret(&self, tenant_key: &str, name: &str) -> SecretAccess {
        let owner = self.secret_owner(tenant_key);
        let row = self.secrets.get(owner, name);
        SecretAccess {
            value: row.and_then(|row| row.value.clone()),
            may_use_shared_file: owner.is_empty() || row.is_some_and(|row| row.inherited),
        }
    }

    fn secret_owner<'a>(&self, tenant_key: &'a str) -> &'a str {
        if !Feature::TenantSecrets.is_enabled(self.cluster_version) { "" } else { tenant_key }
    }

    pub(super) fn set_secret(&mut self, set: SetSecret) -> Result<(), Rejection> {
        let SetSecret { name, value, by, tenant, by_admin } = set;
        let why = "secrets require cluster version 11; run `cordctl upgrade finish`";
        self.require(Feature::Secrets, why)?;
        let tenant = self.secret_owner(&tenant).to_owned();
        if !tenant.is_empty() && self.tenants().all(|row| row.name != tenant) {
            return Err(reject(
                RejectionCode::Invalid,
                "there is no such tenant; run `cordctl tenant list` to see the tenants",
            ));
        }
        if !by_admin && config::signs_audit_events(&self.documents, &tenant, &name) {
            let why =
                "only an admin may change this secret, because it signs the audit log's events";
            return Err(reject(RejectionCode::Invalid, why));
        }
        let key = (tenant.clone(), name.clone());
        self.replace_secret(tenant, name, value, by)?;
        if by_admin {
            self.secret_protection.forget(&key);
        }
        Ok(())
    }

    fn replace_secret(
        &mut self,
        tenant: String,
        name: String,
        value: Option<SecretValue>,
        by: String,
    ) -> Result<(), Rejection> {
        let Some(value) = value else {
            let removed = self.secrets.0.remove(&(tenant, name));
            return removed.map(drop).ok_or_else(|| {
                reject(
                    RejectionCode::Invalid,
                    "there is no such secret; run `cordctl secret list` to see the secrets",
                )
            });
        };
        if !is_name(&name) {
            let why = format!("invalid secret name (allowed: {NAME_ALLOWED})");
            return Err(reject(RejectionCode::Invalid, &why));
        }
        self.store_secret(SecretRow {
            name,
            value: Some(value),
            by,
            tenant,
            ..SecretRow::default()
        })
    }

    /// Stores a secret with the current time, if its value is valid and its tenant has room.
    pub(super) fn store_secret(&mut self, row: SecretRow) -> Result<(), Rejection> {
        // The node that encrypts a value has checked it.
        let plain = row.value.as_ref().filter(|value| value.key_id.is_empty());
        if let Some(why) = plain.and_then(|value| secret_text_error(&value.text)) {
            return Err(reject(RejectionCode::Invalid, &why));
        }
        let is_new = self.secrets.get(&row.tenant, &row.name).is_none();
        if is_new && self.secrets.count(&row.tenant) >= SECRETS_MAX {
            return Err(reject(
                RejectionCode::LimitReached,
                &format!(
                    "the tenant already has the maximum of {SECRETS_MAX} secrets; remove one first"
                ),
            ));
        }
        row.value.iter().for_each(|value| self.note_stored_value(value));
        self.secrets.insert(SecretRow { at_ms: self.at_ms, ..row });
        Ok(())
    }

    /// Gives each tenant a copy of the shared secrets that its configuration uses, so that the
    /// upgrade to per-tenant secrets breaks no HTTP lookup or SSO login.
    pub(super) fn copy_secrets_to_tenants(&mut self) {
        for (tenant, name) in
            config::secrets_in_use(&self.documents).filter(|(tenant, _)| !tenant.is_empty())
        {
            // Create the tenant's entry even if the cluster stores no value for the secret. The
            // value may be in a file in the nodes' `--secrets` directory, and the entry permits the
            // tenant to keep reading that file.
            let shared = self.secrets.get("", name).cloned();
            let shared =
                shared.unwrap_or_else(|| SecretRow { at_ms: self.at_ms, ..SecretRow::default() });
            self.secrets.insert(SecretRow {
                name: name.to_owned(),
                tenant: tenant.to_owned(),
                inherited: true,
                ..shared
            });
        }
    }
}

/// Returns why a secret is invalid. The message never contains the value.
pub fn secret_text_error(text: &str) -> Option<String> {
    let fits = (1..=SECRET_BYTES_MAX).contains(&text.len());
    let is_plain = text.bytes().all(|byte| byte == b' ' || byte.is_ascii_graphic());
    (!fits || !is_plain).then(|| {
        format!("a secret must be one line of 1 to {SECRET_BYTES_MAX} printable ASCII characters")
    })
}

#[cfg(test)]
mod tests {
    use proto::v1::{DirectoryEntry, RaiseClusterVersion, SourceFile, directory_entry::Kind};

    use super::*;
    use crate::directory::tests::{at_cluster_version, put};

    fn set(directory: &mut Directory, name: &str, value: Option<&str>) -> Result<(), Rejection> {
        set_in(directory, "", name, value)
    }

    fn set_in(
        directory: &mut Directory,
        tenant: &str,
        name: &str,
        value: Option<&str>,
    ) -> Result<(), Rejection> {
        let value = value.map(|text| SecretValue { text: text.into(), ..SecretValue::default() });
        let set = SetSecret {
            name: name.into(),
            value,
            by: "anna".into(),
            tenant: tenant.into(),
            by_admin: true,
        };
        directory.apply(DirectoryEntry { at_ms: 7, id: None, kind: Some(Kind::SetSecret(set)) })
    }

    #[test]
    fn secret_is_replicated_but_absent_from_debug_and_backups() {
        let mut directory = at_cluster_version(11);
        set(&mut directory, "crm", Some("Bearer first")).expect("the secret is set");
        set(&mut directory, "crm", Some("Bearer hush"))
            .expect("an existing secret can be overwritten");
        assert_eq!(
            directory.secret(TenantName::DEFAULT, "crm").value.map(|it| it.text).as_deref(),
            Some("Bearer hush")
        );
        assert_eq!(
            directory.secrets(None).map(|row| (row.by.as_str(), row.at_ms)).collect::<Vec<_>>(),
            [("anna", 7)]
        );
        assert!(!format!("{directory:?}").contains("hush"));
        assert_eq!(
            Directory::restore(&directory.save()).expect("the snapshot is restored"),
            directory
        );
        let backup = directory.begin_backup(|_| String::new()).finish();
        assert!(!backup.windows(4).any(|bytes| bytes == b"hush"));
        set(&mut directory, "crm", None).expect("the removal succeeds");
        assert_eq!(directory.secret(TenantName::DEFAULT, "crm").value, None);
        set(&mut directory, "crm", None).expect_err("a removed secret cannot be removed again");
    }

    /// Returns a directory at cluster version 13, in which all tenants share secrets. Tenant `acme`
    /// uses the secrets `crm` (stored in the cluster) and `sso` (read from a file). Tenant `globex`
    /// uses none.
    fn shared_secrets() -> Directory {
        let text = "kind: Tenant\nname: acme\n---\nkind: Tenant\nname: globex\n---\nkind: Flow\nname: f\ntenant: acme\n\
                    steps: [{ look-up: http://crm/, keep: { a: b }, headers: { X: { secret: crm } } }]\n---\n\
                    kind: Centre\nname: acme\ntenant: acme\n\
                    log_in: { issuer: https://login.example, client: c, secret: sso }\n";
        let mut directory = at_cluster_version(13);
        let files = [SourceFile { name: "acme.yaml".into(), text: text.into() }];
        let plan = config::check(directory.document_store(), 13, &files)
            .expect("the configuration is valid");
        directory.apply(put(directory.version(), plan.upserts)).expect("the write is accepted");
        set(&mut directory, "crm", Some("shared")).expect("the secret is set");
        set(&mut directory, "bank", Some("private")).expect("the secret is set");
        directory
    }

    fn finish_upgrade(directory: &mut Directory) {
        let kind = Some(Kind::RaiseRules(RaiseClusterVersion {
            version: Feature::TenantSecrets.since(),
            by: String::new(),
        }));
        directory
            .apply(DirectoryEntry { at_ms: 8, id: None, kind })
            .expect("the cluster version is raised");
    }

    fn access(directory: &Directory, tenant: &str, name: &str) -> (Option<String>, bool) {
        let SecretAccess { value, may_use_shared_file } =
            directory.secret(TenantName::new(tenant), name);
        let value = value.map(|it| it.text);
        (value, may_use_shared_file)
    }

    #[test]
    fn the_upgrade_leaves_each_tenant_only_the_secrets_that_it_uses() {
        let mut directory = shared_secrets();
        assert_eq!(
            access(&directory, "globex", "bank"),
            (Some("private".into()), true),
            "all tenants share the secrets before the upgrade"
        );
        finish_upgrade(&mut directory);
        assert_eq!(access(&directory, "acme", "crm"), (Some("shared".into()), true));
        assert_eq!(access(&directory, "acme", "sso"), (None, true));
        for (tenant, name) in
            [("acme", "bank"), ("globex", "bank"), ("globex", "crm"), ("globex", "sso")]
        {
            assert_eq!(
                access(&directory, tenant, name),
                (None, false),
                "{tenant} has no access to the secret {name}"
            );
        }
        assert_eq!(access(&directory, "", "bank"), (Some("private".into()), true));
        assert_eq!(
            Directory::restore(&directory.save()).expect("the snapshot is restored"),
            directory
        );
    }

    #[test]
    fn a_tenants_secret_is_independent_of_others_with_its_name() {
        let mut directory = shared_secrets();
        finish_upgrade(&mut directory);
        set(&mut directory, "crm", Some("rotated")).expect("the secret is set");
        assert_eq!(access(&directory, "acme", "crm").0.as_deref(), Some("shared"));
        set_in(&mut directory, "acme", "crm", Some("theirs")).expect("the secret is set");
        assert_eq!(access(&directory, "acme", "crm"), (Some("theirs".into()), false));
        set_in(&mut directory, "globex", "crm", None)
            .expect_err("globex cannot remove a secret that it does not have");
        set_in(&mut directory, "acme", "crm", None).expect("the removal succeeds");
        assert_eq!(access(&directory, "acme", "crm"), (None, false));
        assert_eq!(access(&directory, "", "crm").0.as_deref(), Some("rotated"));
        set_in(&mut directory, "nobody", "crm", Some("x"))
            .expect_err("a secret for an unknown tenant is rejected");
    }

    #[test]
    fn invalid_secret_is_rejected_without_echoing_it() {
        let mut directory = at_cluster_version(11);
        for (name, value) in [("a b", "x"), ("crm", ""), ("crm", "hush\nX: y"), ("crm", "hüsh")] {
            let refused = set(&mut directory, name, Some(value)).expect_err(value);
            assert!(
                refused.code() == RejectionCode::Invalid && !refused.detail.contains("hush"),
                "{refused:?}"
            );
        }
        assert_eq!(
            set(&mut at_cluster_version(10), "crm", Some("x"))
                .expect_err("the entry is rejected at an older cluster version")
                .code(),
            RejectionCode::WrongState
        );
    }
}
