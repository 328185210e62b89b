//! Links accounts at an OIDC provider to agents. An account is identified by its issuer and subject
//! claims, because user names and e-mail addresses can change or be reused (OpenID Connect Core
//! 1.0, section 5.7).

use imbl::OrdMap;
use proto::v1::{DirectorySnapshot, SsoBinding};

/// Identifies an account at an OIDC provider, as (tenant, issuer, subject).
type SsoAccountKey = (String, String, String);

/// The bindings between SSO accounts and agents. A clone is cheap.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct SsoBindings {
    by_agent: OrdMap<String, SsoAccountKey>,
    by_account: OrdMap<SsoAccountKey, String>,
}

impl SsoBindings {
    /// Returns all links between SSO accounts and agents, for a Raft snapshot of the cluster
    /// configuration.
    pub fn save(&self) -> Vec<SsoBinding> {
        let binding = |(agent, account): (&String, &SsoAccountKey)| {
            let (tenant, issuer, subject) = account.clone();
            SsoBinding { tenant, agent: agent.clone(), issuer, subject }
        };
        self.by_agent.iter().map(binding).collect()
    }

    /// Moves the links between SSO accounts and agents out of a Raft snapshot of the cluster
    /// configuration.
    pub fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let mut bindings = Self::default();
        std::mem::take(&mut snapshot.sso_bindings)
            .into_iter()
            .for_each(|binding| bindings.insert(binding));
        bindings
    }

    /// Returns the agent that this account logs in as.
    pub fn agent(&self, tenant: &str, issuer: &str, subject: &str) -> Option<&str> {
        self.by_account
            .get(&(tenant.to_owned(), issuer.to_owned(), subject.to_owned()))
            .map(String::as_str)
    }

    /// Returns whether the agent is bound to another account at the same issuer, or the account to
    /// another agent.
    pub fn conflicts_with(
        &self,
        SsoBinding { tenant, agent, issuer, subject }: &SsoBinding,
    ) -> bool {
        self.by_agent.get(agent).is_some_and(|(_, at, other)| at == issuer && other != subject)
            || self.agent(tenant, issuer, subject).is_some_and(|other| other != agent)
    }

    /// Adds a binding, which replaces the agent's previous one.
    pub fn insert(&mut self, SsoBinding { tenant, agent, issuer, subject }: SsoBinding) {
        self.remove(&agent);
        let account = (tenant, issuer, subject);
        self.by_account.insert(account.clone(), agent.clone());
        self.by_agent.insert(agent, account);
    }

    /// Returns whether an account is bound to the agent.
    pub fn is_bound(&self, agent: &str) -> bool {
        self.by_agent.contains_key(agent)
    }

    /// Removes the bindings of a tenant's agents.
    pub fn remove_tenant(&mut self, tenant: &str) {
        for (agent, _) in self.by_agent.clone().iter().filter(|(_, account)| account.0 == tenant) {
            self.remove(agent);
        }
    }

    /// Removes an agent's binding, and returns whether there was one.
    pub fn remove(&mut self, agent: &str) -> bool {
        let account = self.by_agent.remove(agent);
        account.is_some_and(|account| self.by_account.remove(&account).is_some())
    }
}
