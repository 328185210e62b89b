//! Keeps a user whom SCIM lets in from inheriting what another person has left outside the
//! configuration documents.

use std::{collections::BTreeSet, sync::Arc};

use api_types::{
    TenantName,
    worker_tasks::{WorkerTask as _, history},
};
use config::{ConfigChangePlan, DocumentStore};
use node::{directory::Directory, monotonic_clock::now_ms};
use proto::v1::{
    ChannelFilter, ContactSearchQuery, Document, HistoryQueryTask, PasswordStatus,
    SearchContactsRequest, SetLoginPassword, directory_entry, document::Kind,
};
use tonic::Status;

use super::{ScimService, unexpected_failure};

/// The hash that locks a login password in the directory. Unlike a removal, it also keeps a SIP
/// password from logging in after an old file or a rollback has restored it.
const LOCKED_HASH: &str = "!";

/// What must be done for an agent before a change is committed.
pub(super) enum UserCheck {
    /// The change reactivates the agent, whose password must not log in again.
    LockPassword(String),
    /// The change creates the agent, whose name must not have a deleted agent's history.
    NameIsNew(String),
}

/// The agents for whom one request has done its checks.
#[derive(Clone, Default)]
pub(super) struct CheckedUsers {
    passed: BTreeSet<String>,
    /// The names that deleted agents are known to have had.
    pub(super) former_agents: BTreeSet<String>,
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
                Some(_) => None,
                None => Some(UserCheck::NameIsNew(agent.name.clone())),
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
            UserCheck::NameIsNew(agent) => {
                let (deleted, is_complete) = self.deleted_agents(tenant).await?;
                checked.former_agents.extend(deleted);
                let is_former = checked.former_agents.contains(&agent)
                    || !is_complete && self.has_contacts(tenant, &agent).await?;
                let names =
                    if is_former { &mut checked.former_agents } else { &mut checked.passed };
                names.insert(agent);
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

    /// Returns the names of the deleted agents, and whether the configuration
    /// history still begins with the cluster's first version.
    async fn deleted_agents(&self, tenant: &TenantName) -> Result<(Vec<String>, bool), Status> {
        let read = |directory: &Directory| {
            (
                directory.config_history().clone(),
                Arc::clone(directory.document_store()),
                directory.former_users().clone(),
            )
        };
        let read = self.config.querier.shards.queries().read_directory_as_leader(read).await;
        let (versions, current, former) =
            read.map_err(|_| Status::unavailable("a leader election is in progress; try again"))?;

        let tenant = tenant.wire_name().to_owned();
        let search = tokio::task::spawn_blocking(move || {
            let deleted = versions.deleted_documents(&current).into_iter();
            let agents =
                deleted.filter(|(key, it)| key.kind.name == "Agent" && it.tenant == tenant);
            let reserved = former.of_tenant(&tenant).map(|user| user.name.clone());
            let names: Vec<String> =
                agents.map(|(key, _)| key.name.clone()).chain(reserved).collect();
            let is_complete = versions.list().next_back().is_none_or(|oldest| oldest.number <= 1);
            (names, is_complete)
        });
        search.await.map_err(|_| unexpected_failure())
    }

    /// Returns whether the history database has a call or a conversation of an agent with this name.
    async fn has_contacts(&self, tenant: &TenantName, agent: &str) -> Result<bool, Status> {
        if !self.config.dispatcher.has_database() {
            return Ok(false);
        }
        let filter = SearchContactsRequest { agent: agent.to_owned(), ..Default::default() };
        let query = ContactSearchQuery { filter: Some(filter), ..Default::default() };
        let search = history::Search(query).with_context(HistoryQueryTask {
            tenant: tenant.display_name().to_owned(),
            now_ms: now_ms(),
            page_size: 1,
            channel: ChannelFilter::All.into(),
            ..HistoryQueryTask::default()
        });
        let (found, _) = self.config.dispatcher.run(search).await.map_err(|error| {
            Status::unavailable(format!(
                "cannot check that no deleted user had the new user's name: {error}"
            ))
        })?;
        Ok(!found.contacts.is_empty())
    }
}
