//! Keeps a user whom SCIM lets in from inheriting what another person has left outside the
//! configuration documents.

use std::collections::BTreeSet;

use api_types::TenantName;
use config::{ConfigChangePlan, DocumentStore};
use proto::v1::{Document, PasswordStatus, SetLoginPassword, directory_entry, document::Kind};
use tonic::Status;

use super::ScimService;

/// The hash that locks a login password in the directory. Unlike a removal, it also keeps a SIP
/// password from logging in after an old file or a rollback has restored it.
const LOCKED_HASH: &str = "!";

/// What must be done for an agent before a change is committed.
pub(super) enum UserCheck {
    /// The change reactivates the agent, whose password must not log in again.
    LockPassword(String),
}

/// The agents for whom one request has done its checks.
#[derive(Clone, Default)]
pub(super) struct CheckedUsers {
    passed: BTreeSet<String>,
}

impl CheckedUsers {
    /// Returns a check that a plan needs and that has not been done yet.
    pub(super) fn missing_check(
        &self,
        stored: &DocumentStore,
        plan: &ConfigChangePlan,
    ) -> Option<UserCheck> {
        let check_of = |document: &Document| {
            let Some(Kind::Agent(agent)) = &document.kind else { return None };
            match stored.find("Agent", &document.tenant, &agent.name) {
                _ if self.passed.contains(&agent.name) => None,
                Some(old) if config::is_deactivated(old) && !agent.deactivated => {
                    Some(UserCheck::LockPassword(agent.name.clone()))
                }
                _ => None,
            }
        };
        plan.upserts.iter().find_map(check_of)
    }
}

impl ScimService {
    pub(super) async fn check_user(
        &self,
        tenant: &TenantName,
        check: UserCheck,
        checked: &mut CheckedUsers,
    ) -> Result<(), Status> {
        match check {
            UserCheck::LockPassword(agent) => {
                self.lock_password(tenant, &agent).await?;
                checked.passed.insert(agent);
            }
        }
        Ok(())
    }

    async fn lock_password(&self, tenant: &TenantName, agent: &str) -> Result<(), Status> {
        if self.authenticator.password_status(agent)? == Some(PasswordStatus::default()) {
            return Ok(());
        }
        let lock = SetLoginPassword {
            tenant: tenant.wire_name().to_owned(),
            agent: agent.to_owned(),
            hash: LOCKED_HASH.to_owned(),
            ..SetLoginPassword::default()
        };
        self.config.querier.commit(directory_entry::Kind::SetLoginPassword(lock)).await
    }
}
