//! Finds the agent that an account at the tenant's OpenID provider logs in as.

use api_types::TenantName;
use cluster_version::Feature;
use proto::v1::{OidcAccount, Provider, SsoBinding};
use tonic::Status;

use super::{AuthConfigSnapshot, AuthenticatedUser, Authenticator, agent_in};

/// The agent that an account at an OpenID provider logs in as.
pub struct SsoAgentMatch {
    /// The agent's name.
    pub agent: String,
    /// The new link between the SSO account and the agent, if this is the account's first login. It
    /// must be committed through Raft before the session begins.
    pub binding: Option<SsoBinding>,
}

impl Authenticator {
    /// Finds the agent that an OIDC account logs in as. An existing link between the account and an
    /// agent is used first. Otherwise the agent is looked up by the user name in the ID token.
    pub fn match_account(
        &self,
        tenant: TenantName<&str>,
        provider: &Provider,
        account: &OidcAccount,
    ) -> Result<SsoAgentMatch, Status> {
        let tenant = tenant.wire_name();
        let snapshot = self.current()?;

        // A person who returns may have a new agent, while their account is bound to the old one.
        let bound = snapshot.sso.agent(tenant, &provider.issuer, &account.subject);
        let is_replaced = |agent: &str| {
            let successor = snapshot.documents.agent_by_login_name(tenant, &account.name);
            snapshot.find_active(agent).is_none()
                && successor.is_some_and(|name| snapshot.find_active(name).is_some())
        };
        if let Some(agent) = bound.filter(|agent| !is_replaced(agent)) {
            return Ok(SsoAgentMatch { agent: agent.to_owned(), binding: None });
        }
        let binds = Feature::SsoBindings.is_enabled(snapshot.cluster_version);
        if binds && !account.is_verified && !provider.trust_email {
            return Err(Status::unauthenticated(
                "the identity provider has not marked this e-mail address as verified",
            ));
        }
        let agent = snapshot.named_by(tenant, &account.name, &provider.domain);
        let agent = agent
            .ok_or_else(|| Status::not_found(format!("there is no agent {:?}", account.name)))?;
        let binding = binds.then(|| SsoBinding {
            tenant: tenant.to_owned(),
            agent: agent.clone(),
            issuer: provider.issuer.clone(),
            subject: account.subject.clone(),
        });
        Ok(SsoAgentMatch { agent, binding })
    }

    /// Begins a session for an agent whom the OpenID provider has identified.
    pub fn log_in_as(
        &self,
        tenant: TenantName<&str>,
        agent: &str,
        now_ms: u64,
    ) -> Result<(AuthenticatedUser, String), Status> {
        let tenant = tenant.wire_name();
        let snapshot = self.current()?;
        let found = snapshot.find(agent).filter(|document| document.tenant == tenant);
        let found =
            found.ok_or_else(|| Status::not_found(format!("there is no agent {agent:?}")))?;
        snapshot.begin_session(found, agent, Some(super::LoginMethod::Sso), now_ms, now_ms)
    }

    /// Returns the tenant of an agent.
    pub fn tenant_of(&self, agent: &str) -> Result<Option<TenantName>, Status> {
        Ok(self
            .current()?
            .find(agent)
            .map(|document| TenantName::new(&document.tenant).into_owned()))
    }
}

impl AuthConfigSnapshot {
    /// Finds the agent for `claim`, the user name in an OIDC ID token. An agent is matched only by the
    /// first of `sso_name`, `login_name` and name that they have.
    fn named_by(&self, tenant: &str, claim: &str, domain: &str) -> Option<String> {
        let agent = |name: &str| self.documents.find("Agent", tenant, name).and_then(agent_in);
        let by_login_name = || {
            let found = agent(self.documents.agent_by_login_name(tenant, claim)?);
            found.filter(|agent| agent.sso_name.is_empty())
        };
        let by_name = || {
            let mut found = candidate_names(claim, domain).into_iter().filter_map(|it| agent(&it));
            found.find(|agent| agent.sso_name.is_empty() && agent.login_name.is_empty())
        };
        let by_sso_name = self.documents.agent_by_sso_name(tenant, claim).and_then(agent);
        by_sso_name.or_else(by_login_name).or_else(by_name).map(|agent| agent.name.clone())
    }
}

/// Returns the agent names that the user name in an ID token (`claim`) can stand for. If the tenant
/// has an SSO `domain`, the claim must be an e-mail address in that domain.
fn candidate_names(claim: &str, domain: &str) -> Vec<String> {
    match claim.rsplit_once('@') {
        None if domain.is_empty() => vec![claim.to_owned()],
        Some((name, of)) if !domain.is_empty() && of.eq_ignore_ascii_case(domain) => {
            vec![name.to_owned(), name.to_ascii_lowercase()]
        }
        _ => Vec::new(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn address_in_another_domain_matches_no_agent() {
        assert_eq!(candidate_names("anna", ""), ["anna"]);
        assert_eq!(candidate_names("Anna.Li@Acme.example", "acme.example"), ["Anna.Li", "anna.li"]);
        for (claim, domain) in [
            ("anna@acme.example", ""),
            ("anna@evil.example", "acme.example"),
            ("anna@acme.example@evil.example", "acme.example"),
            ("anna", "acme.example"),
            ("anna@", ""),
        ] {
            assert!(
                !candidate_names(claim, domain).contains(&"anna".to_owned()),
                "{claim} {domain}"
            );
        }
    }
}
