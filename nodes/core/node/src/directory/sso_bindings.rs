//! Applies the log entries that bind an account at an OIDC provider to an agent.

use cluster_version::Feature;
use proto::v1::{DocumentKey, EndSessions, Rejection, RejectionCode, SsoBinding};

use super::{Directory, reject};

/// Maximum length in bytes of an OIDC subject, the provider's user ID (OpenID Connect Core 1.0,
/// section 2).
const SUBJECT_BYTES_MAX: usize = 255;

impl Directory {
    /// Links an OIDC account to an agent for single sign-on, or unlinks the agent if `subject` is
    /// empty. An existing link to a different OIDC issuer is replaced, because that means the
    /// tenant has switched providers.
    pub(super) fn bind_sso(&mut self, binding: SsoBinding) -> Result<(), Rejection> {
        let why = "single sign-on bindings need cluster version 14: run `cordctl upgrade finish`";
        self.require(Feature::SsoBindings, why)?;
        let SsoBinding { tenant, agent, subject, .. } = &binding;
        if agent.is_empty() && Feature::UserIdentities.is_enabled(self.cluster_version) {
            self.sso.remove_tenant(tenant);
            return Ok(());
        }
        if self.documents.find("Agent", tenant, agent).is_none() {
            return Err(reject(RejectionCode::UnknownAgent, "there is no such agent"));
        }
        if subject.is_empty() {
            self.sso.remove(agent);
            return self
                .end_sessions(EndSessions { name: binding.agent, ..EndSessions::default() });
        }
        if subject.len() > SUBJECT_BYTES_MAX {
            return Err(reject(
                RejectionCode::Invalid,
                "SSO login failed: the user ID (sub claim) from the identity provider is too long",
            ));
        }

        // The account of a deactivated agent may move to the agent who replaces them.
        let mut bindings = self.sso.clone();
        let previous = self.sso.agent(tenant, &binding.issuer, subject);
        let previous = previous.filter(|name| {
            self.documents.find("Agent", tenant, name).is_some_and(config::is_deactivated)
        });
        if let Some(previous) = previous {
            bindings.remove(previous);
        }
        if bindings.conflicts_with(&binding) {
            let why = "another account already logs in as this agent; an admin can run `cordctl agent reset-sso`";
            return Err(reject(RejectionCode::WrongState, why));
        }
        bindings.insert(binding);
        self.sso = bindings;
        Ok(())
    }

    /// Removes the bindings of deleted agents and ends their sessions, because an agent who is
    /// recreated under the same name is a new person.
    pub(super) fn unbind_removed_agents(&mut self, removed: &[DocumentKey]) {
        for key in removed.iter().filter(|key| key.kind == "Agent") {
            if self.sso.remove(&key.name) && Feature::UserAccounts.is_enabled(self.cluster_version)
            {
                self.revoked_sessions.revoke(key.name.clone(), 0, self.at_ms);
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use auth::SsoBindings;
    use proto::v1::{
        Agent, DirectoryEntry, Document, PutDocuments, directory_entry::Kind as EntryKind, document,
    };

    use super::*;
    use crate::directory::tests::{at_cluster_version, put};

    fn with_anna(cluster_version: u32) -> Directory {
        let mut directory = at_cluster_version(cluster_version);
        let anna = document::Kind::Agent(Agent { name: "anna".into(), ..Agent::default() });
        directory
            .apply(put(
                directory.version(),
                vec![Document { kind: Some(anna), ..Document::default() }],
            ))
            .expect("the write is accepted");
        directory
    }

    fn bind(
        directory: &mut Directory,
        tenant: &str,
        issuer: &str,
        subject: &str,
    ) -> Result<(), Rejection> {
        let binding = SsoBinding {
            tenant: tenant.into(),
            agent: "anna".into(),
            issuer: issuer.into(),
            subject: subject.into(),
        };
        directory.apply(DirectoryEntry {
            at_ms: 9,
            id: None,
            kind: Some(EntryKind::BindSso(binding)),
        })
    }

    #[test]
    fn the_first_account_keeps_the_agent_until_a_reset_or_a_new_provider() {
        let mut directory = with_anna(Feature::SsoBindings.since());
        bind(&mut directory, "", "https://a", "1").expect("the first login binds the account");
        bind(&mut directory, "", "https://a", "1").expect("the bound account can log in again");
        bind(&mut directory, "", "https://a", "2")
            .expect_err("a second account cannot bind to the same agent");
        bind(&mut directory, "acme", "https://b", "2")
            .expect_err("another tenant's account cannot bind to the agent");
        bind(&mut directory, "acme", "", "").expect_err("another tenant cannot reset the binding");
        assert_eq!(
            Directory::restore(&directory.save()).expect("the snapshot is restored"),
            directory
        );

        bind(&mut directory, "", "", "").expect("the binding can be reset");
        assert!(
            directory.revoked_sessions.is_revoked("anna", 0, 7),
            "a reset revokes the agent's sessions"
        );
        bind(&mut directory, "", "https://a", "2").expect("another account can bind after a reset");
        bind(&mut directory, "", "https://b", "1")
            .expect("an account at a new provider replaces the binding");
        let agents = [("https://a", "1"), ("https://a", "2"), ("https://b", "1")];
        assert_eq!(
            agents.map(|(issuer, subject)| directory.sso.agent("", issuer, subject)),
            [None, None, Some("anna")]
        );
    }

    #[test]
    fn a_removed_agent_loses_the_binding_and_version_13_has_none() {
        let mut directory = with_anna(Feature::SsoBindings.since());
        bind(&mut directory, "", "https://a", "1").expect("the socket has a local address");
        let removals =
            vec![DocumentKey { kind: "Agent".into(), name: "anna".into(), tenant: String::new() }];
        let put =
            PutDocuments { base_version: directory.version(), removals, ..PutDocuments::default() };
        directory
            .apply(DirectoryEntry { at_ms: 9, id: None, kind: Some(EntryKind::PutDocuments(put)) })
            .expect("the removal succeeds");
        assert_eq!(directory.sso, SsoBindings::default());
        bind(&mut with_anna(Feature::SsoBindings.since() - 1), "", "https://a", "1")
            .expect_err("the entry is rejected at an older cluster version");
    }

    #[test]
    fn account_moves_to_a_new_agent_only_from_a_deactivated_one() {
        let user = |name: &str, deactivated: bool| {
            let agent = Agent { name: name.into(), deactivated, ..Agent::default() };
            vec![Document { kind: Some(document::Kind::Agent(agent)), ..Document::default() }]
        };
        let binding = |agent: &str| SsoBinding {
            agent: agent.into(),
            issuer: "issuer".into(),
            subject: "1".into(),
            ..SsoBinding::default()
        };
        let mut directory = with_anna(Feature::UserAccounts.since());
        directory.apply(put(directory.version(), user("anna-2", false))).expect("it is accepted");
        directory.bind_sso(binding("anna")).expect("the first login binds the account");
        directory.bind_sso(binding("anna-2")).expect_err("anna is still active");

        directory.apply(put(directory.version(), user("anna", true))).expect("it is accepted");
        directory.bind_sso(binding("anna-2")).expect("anna has left");
        assert_eq!(directory.sso.agent("", "issuer", "1"), Some("anna-2"));

        // A user who has no password must not get their session back when the name is used again.
        let key =
            DocumentKey { kind: "Agent".into(), name: "anna-2".into(), tenant: String::new() };
        directory.unbind_removed_agents(&[key]);
        assert!(directory.revoked_sessions.is_revoked("anna-2", 0, 7));
    }
}
