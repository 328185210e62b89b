//! Finds the user whom a username stands for. A username is a `login_name` or an agent's name,
//! optionally followed by `@TENANT`.

use std::sync::Arc;

use api_types::TenantName;
use api_types::v1::{Agent, Document};

use super::{
    document_index::IndexTerm,
    document_kinds::{ConfigKey, DocumentKind, agent_in},
    document_store::DocumentStore,
};
use crate::values::login_names::fold_login_name;

impl DocumentStore {
    /// Returns the name of the tenant's agent who has this `login_name`, in any case.
    #[must_use]
    pub fn agent_by_login_name(&self, tenant: &str, login_name: &str) -> Option<&str> {
        let mut agents = self.tenant_login_owners(tenant, login_name);
        agents.find(|agent| !agent.login_name.is_empty()).map(|agent| agent.name.as_str())
    }

    /// Returns the name of the tenant's agent because of whom no other agent can have this
    /// `login_name`. That agent either has it, or has none and is active under that name.
    #[must_use]
    pub fn login_owner(&self, tenant: &str, login_name: &str) -> Option<&str> {
        let by_name = || Some(self.tenant_login_owners(tenant, login_name).next()?.name.as_str());
        self.agent_by_login_name(tenant, login_name).or_else(by_name)
    }

    /// Returns the user, active or not, whom a username stands for. `page_tenant` is the tenant whose
    /// login page was opened, or empty.
    #[must_use]
    pub fn find_user(&self, username: &str, page_tenant: &str) -> Option<&Arc<Document>> {
        let page_tenant = TenantName::new(page_tenant).wire_name();
        let on_page = Some(page_tenant).filter(|tenant| !tenant.is_empty());
        let qualified = username.rsplit_once('@').filter(|(_, tenant)| !tenant.is_empty());
        let in_only_tenant = || {
            let has_login_name = |user: &&Arc<Document>| {
                agent_in(user).is_some_and(|agent| !agent.login_name.is_empty())
            };
            let mut users = self.login_owners(username).filter(has_login_name);
            users.next().filter(|_| users.next().is_none())
        };

        // `NAME@TENANT` comes before other tenants' login names, so that none of them can shadow it.
        on_page
            .and_then(|tenant| self.user_in_tenant(tenant, username))
            .or_else(|| qualified.and_then(|(name, tenant)| self.user_in_tenant(tenant, name)))
            .or_else(|| self.user_in_tenant("", username))
            .or_else(in_only_tenant)
    }

    /// Returns the shortest username that identifies a user on every login page without a tenant.
    #[must_use]
    pub fn username_of(&self, user: &Document) -> String {
        let Some(agent) = agent_in(user) else { return String::new() };
        let login = if agent.login_name.is_empty() { &agent.name } else { &agent.login_name };
        let found = self.find_user(login, "").and_then(|found| agent_in(found));
        if found.is_some_and(|found| found.name == agent.name) {
            login.clone()
        } else {
            format!("{login}@{}", TenantName::new(&user.tenant).display_name())
        }
    }

    /// Returns the tenant's agents who have reserved a login, in any case.
    pub(crate) fn tenant_login_owners(
        &self,
        tenant: &str,
        login: &str,
    ) -> impl Iterator<Item = &Agent> + use<'_> {
        let term = IndexTerm::Login { folded: fold_login_name(login), tenant: tenant.to_owned() };
        self.indexed(term).filter_map(|(_, user)| agent_in(user))
    }

    fn user_in_tenant(&self, tenant: &str, login: &str) -> Option<&Arc<Document>> {
        let tenant = TenantName::new(tenant).wire_name();
        let name = self.agent_by_login_name(tenant, login).unwrap_or(login);
        let key = ConfigKey::new(DocumentKind::from_name("Agent")?, tenant, name.to_owned());
        self.get(&key).filter(|user| user.tenant == tenant)
    }
}
