//! Stores the single-use links of invitations and password resets.
//!
//! A user has at most one link, of which only the hash is stored. Every rule is checked when the log
//! entry is applied, so it holds across nodes and for concurrent requests.

use std::sync::Arc;

use cluster_version::Feature;
use imbl::OrdMap;
use proto::v1::{
    Agent, CreatePasswordLink, DirectorySnapshot, Document, PasswordLink, Rejection, RejectionCode,
    document,
};

use super::{Directory, login_passwords::agent_key, reject};

/// The reason for refusing a link. It is the same for every cause, so that it reveals nothing.
pub const INVALID_LINK: &str =
    "the link has expired, has been used or is incomplete; request a new one";

const HOUR_MS: u64 = 3_600_000;
/// Maximum number of links that are e-mailed to one user within an hour.
const EMAILS_PER_HOUR_MAX: usize = 3;

/// Returns how long a password reset link or an invitation is valid. The e-mails state these periods.
pub const fn link_lifetime_ms(is_reset: bool) -> u64 {
    if is_reset { HOUR_MS } else { 7 * 24 * HOUR_MS }
}

/// The latest link of each user, by agent name.
#[derive(Debug, Default, Clone, PartialEq)]
pub(super) struct PasswordLinks(OrdMap<String, PasswordLink>);

impl PasswordLinks {
    pub(super) fn save(&self) -> DirectorySnapshot {
        let password_links = self.0.values().cloned().collect();
        DirectorySnapshot { password_links, ..DirectorySnapshot::default() }
    }

    pub(super) fn restore(snapshot: &mut DirectorySnapshot) -> Self {
        let rows = std::mem::take(&mut snapshot.password_links).into_iter();
        Self(rows.map(|row| (row.agent.clone(), row)).collect())
    }

    pub(super) fn remove(&mut self, agent: &str) {
        self.0.remove(agent);
    }
}

/// A user who was deleted or deactivated, or whose tenant, role or e-mail address has changed.
#[derive(Debug)]
pub(super) struct ChangedAccount {
    name: String,
    is_deactivated: bool,
}

impl ChangedAccount {
    /// Compares two versions of a document. `after` is `None` if the document was deleted.
    pub(super) fn between(before: &Document, after: Option<&Document>) -> Option<Self> {
        let old = agent_in(before)?;
        let new = after.filter(|after| after.tenant == before.tenant).and_then(agent_in);
        let is_deactivated = new.is_some_and(|new| new.deactivated && !old.deactivated);
        let is_same = new.is_some_and(|new| new.role == old.role && new.email == old.email);
        (is_deactivated || !is_same).then(|| Self { name: old.name.clone(), is_deactivated })
    }
}

impl Directory {
    pub(super) fn create_password_link(
        &mut self,
        create: CreatePasswordLink,
    ) -> Result<(), Rejection> {
        let why = "invitations require cluster version 15; run `cordctl upgrade finish`";
        self.require(Feature::UserAccounts, why)?;
        let CreatePasswordLink { tenant, agent, sha256, is_reset, email, by_operator } = create;
        let user = self.password_owner(&tenant, &agent, by_operator)?;
        if user.deactivated {
            let why = "the user is deactivated; reactivate the user first";
            return Err(reject(RejectionCode::WrongState, why));
        }
        if !email.is_empty() && email != user.email {
            return Err(reject(RejectionCode::Stale, "the e-mail address has changed; try again"));
        }

        // A reset must not give a password to a user whom an admin has left without one, such as an
        // SSO user.
        let policy = self.documents.login_policy_of(&tenant);
        let has_password = match self.login_passwords.get(&tenant, &agent) {
            Some(_) => !self.login_passwords.is_locked(&agent),
            None if policy.is_some_and(|policy| !policy.allow_sip_passwords) => false,
            None => !user.ha1_md5.is_empty() || !user.ha1_sha256.is_empty(),
        };
        if policy.is_some_and(|policy| !auth::allows_passwords(policy, &agent)) {
            let why = "the login policy requires single sign-on, so the user needs no password";
            return Err(reject(RejectionCode::WrongState, why));
        }
        if is_reset && !has_password {
            return Err(reject(RejectionCode::WrongState, "the user has no password to reset"));
        }

        let previous = self.password_links.0.get(&agent);
        let mut emailed_at_ms = previous.map(|link| link.emailed_at_ms.clone()).unwrap_or_default();
        emailed_at_ms.retain(|at_ms| at_ms.saturating_add(HOUR_MS) > self.at_ms);
        if !email.is_empty() {
            if emailed_at_ms.len() >= EMAILS_PER_HOUR_MAX {
                let why = format!(
                    "{EMAILS_PER_HOUR_MAX} links were e-mailed to this user in the last hour; wait, or copy the link instead"
                );
                return Err(reject(RejectionCode::LimitReached, &why));
            }
            emailed_at_ms.push(self.at_ms);
        }

        let expires_at_ms = self.at_ms.saturating_add(link_lifetime_ms(is_reset));
        let link = PasswordLink { agent: agent.clone(), sha256, expires_at_ms, emailed_at_ms };
        self.password_links.0.insert(agent, link);
        Ok(())
    }

    /// Returns the document of the user whom a link is for, if the link is valid at `now_ms`.
    pub fn link_owner(&self, agent: &str, sha256: &[u8], now_ms: u64) -> Option<&Arc<Document>> {
        let link = self.password_links.0.get(agent);
        link.filter(|link| link.sha256 == sha256 && now_ms < link.expires_at_ms)?;
        self.documents.get(&agent_key(agent)?)
    }

    /// Returns when a user's unused link expires, or 0 if there is none.
    pub fn link_expiry_ms(&self, agent: &str) -> u64 {
        self.password_links.0.get(agent).map_or(0, |link| link.expires_at_ms)
    }

    /// Invalidates the links of changed accounts. It also ends the sessions of deactivated users, so
    /// that a reactivation does not revive them.
    pub(super) fn revoke_changed_accounts(&mut self, accounts: Vec<ChangedAccount>) {
        for ChangedAccount { name, is_deactivated } in accounts {
            self.password_links.remove(&name);
            if is_deactivated {
                self.revoked_sessions.revoke(name, 0, self.at_ms);
            }
        }
    }
}

fn agent_in(document: &Document) -> Option<&Agent> {
    if let Some(document::Kind::Agent(agent)) = &document.kind { Some(agent) } else { None }
}

#[cfg(test)]
mod tests;
