//! Warns about the released defaults that are unsafe, and about access that leavers still have.

use std::collections::BTreeSet;

use api_types::TenantName;
use auth::AuthConfigSnapshot;
use health::checks::Check;
use node::{directory::Directory, monotonic_clock::now_ms, secret_encryption::NodeKeys};
use proto::v1::{AccessEntry, AccessStatus, CheckResult};
use tokio::task::spawn_blocking;

use super::DoctorService;

const POLICY_REMEDY: &str =
    "Add `login_policy` to the tenant's Centre document. See docs/guides/security/login-policy.md.";
const LEAVER_REMEDY: &str = "Review them with `cordctl agent access`. See docs/guides/managers/users.md#when-somebody-leaves.";
const KEY_REMEDY: &str = "Give all nodes the same --secrets-key files, in the same order. See docs/guides/security/secrets.md.";
/// The most names in one message.
const NAMES_MAX: usize = 10;

impl DoctorService {
    pub(super) async fn check_security(&self) -> Vec<CheckResult> {
        let read = |directory: &Directory| {
            let keys = directory.stored_values().filter_map(|stored| Some(stored.value?.key_id));
            Some((directory.auth_snapshot()?, keys.collect()))
        };
        let Some((users, keys)) =
            self.querier.shards.queries().read_local_directory(read).await.flatten()
        else {
            return Vec::new();
        };
        let mut results = spawn_blocking(move || check_users(&users)).await.unwrap_or_default();
        results.push(check_keys(&keys, &self.encryption.keys_of_nodes().await));
        results.extend(self.check_missing_secrets().await);
        results
    }

    /// A restore brings no secret back, and nothing else shows a lookup's or the SSO client's.
    async fn check_missing_secrets(&self) -> Option<CheckResult> {
        let read = |directory: &Directory| {
            let used: BTreeSet<_> = config::secrets_in_use(directory.document_store()).collect();
            let used = used.into_iter().map(|(tenant, name)| (TenantName::new(tenant), name));
            let used = used.map(|(tenant, name)| {
                (tenant.into_owned(), name.to_owned(), directory.secret(tenant, name))
            });
            used.filter(|(.., access)| access.value.is_none()).collect::<Vec<_>>()
        };
        let mut missing = Vec::new();
        for (tenant, name, access) in
            self.querier.shards.queries().read_local_directory(read).await?
        {
            if missing.len() < NAMES_MAX
                && self.contexts.secret(tenant.as_ref(), &name, access).await.is_none()
            {
                missing.push(format!("{}/{name}", tenant.display_name()));
            }
        }
        let message = format!("documents use secrets that do not exist: {}", missing.join(", "));
        let warning = Check::Security.warning(
            message,
            "Store them with `cordctl secret set`. See docs/guides/security/secrets.md.",
        );
        (!missing.is_empty()).then(|| CheckResult { target: "secrets".to_owned(), ..warning })
    }
}

fn check_users(users: &AuthConfigSnapshot) -> Vec<CheckResult> {
    let tenants: BTreeSet<&str> =
        users.documents.of_kind_named("Agent").map(|it| it.tenant.as_str()).collect();
    let mut results = Vec::new();
    for tenant in tenants {
        let mut warn = |message: String, remedy| {
            let target = TenantName::new(tenant).display_name().to_owned();
            results.push(CheckResult { target, ..Check::Security.warning(message, remedy) });
        };
        match users.documents.login_policy_of(tenant) {
            None => warn(
                "there is no login policy, so SIP passwords and common passwords can log in"
                    .to_owned(),
                POLICY_REMEDY,
            ),
            Some(policy) if policy.allow_sip_passwords || policy.allow_common_passwords => {
                let remedy = "Remove `allow_sip_passwords` and `allow_common_passwords`. See docs/guides/security/login-policy.md.";
                warn(
                    "the login policy allows SIP passwords or common passwords".to_owned(),
                    remedy,
                );
            }
            Some(policy) if users.lacks_emergency_access(tenant, policy) => {
                let remedy = "Give an active user in `emergency_accounts` a login password. See docs/guides/security/login-policy.md.";
                warn("SSO is required, and no emergency account can log in".to_owned(), remedy);
            }
            Some(_) => {}
        }

        let entries = users.access_review(tenant, now_ms());
        let names = |is_listed: fn(&AccessEntry) -> bool| {
            let listed = entries.iter().filter(|it| is_listed(it)).take(NAMES_MAX);
            Some(listed.map(|it| it.name.as_str()).collect::<Vec<_>>().join(", "))
                .filter(|it| !it.is_empty())
        };
        if let Some(names) = names(|it| it.creator_has_left && it.status() == AccessStatus::Active)
        {
            warn(
                format!("users who have left created these tokens or links: {names}"),
                LEAVER_REMEDY,
            );
        }
        if let Some(names) = names(|it| !it.refused_action.is_empty()) {
            warn(format!("SCIM was not allowed to change these users: {names}"), LEAVER_REMEDY);
        }
    }
    if results.is_empty() {
        results.push(Check::Security.ok("every tenant with users has a login policy"));
    }
    results
}

/// `used` has the keys that encrypt the stored values, and an empty text if one is not encrypted.
fn check_keys(used: &BTreeSet<String>, nodes: &[NodeKeys]) -> CheckResult {
    let answered = || nodes.iter().filter_map(|it| Some((&it.node, it.key_ids.as_ref()?)));
    let missing = answered().find_map(|(node, ids)| {
        Some((node, used.iter().find(|id| !id.is_empty() && !ids.contains(id))?))
    });
    let first_keys: BTreeSet<Option<&String>> = answered().map(|(_, ids)| ids.first()).collect();

    let check = Check::Security;
    let result = match (missing, first_keys.first().copied().flatten()) {
        (Some((node, id)), _) => check.failed(format_args!("node {node} lacks the key {id}, which encrypts stored secrets"), KEY_REMEDY),
        _ if first_keys.len() > 1 => check.warning("the nodes do not have the same first key", KEY_REMEDY),
        (None, None) if used.is_empty() => check.skipped("no secret is stored, and no key is configured"),
        (None, None) => check.warning("secrets or TOTP seeds are stored unencrypted on the nodes' disks", KEY_REMEDY),
        (None, Some(first)) if used.iter().all(|id| id == first) => check.ok(format_args!("all secrets are encrypted with the key {first}")),
        (None, Some(first)) => check.warning(
            format_args!("not all secrets are encrypted with the key {first} yet"),
            "Keep the earlier keys. Encryption needs all nodes to be up, and `cordctl upgrade finish`.",
        ),
    };
    CheckResult { target: "secrets".to_owned(), ..result }
}
