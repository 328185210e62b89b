//! Logs users in with a password, and prepares changes of login passwords.
//!
//! A user who has a login password can log in only with that. Any other user logs in with the SIP
//! password in their `Agent` document.

use std::{net::IpAddr, sync::Arc};

use proto::v1::{Document, LoginPassword, PasswordStatus, SetLoginPassword};
use sha2::{Digest as _, Sha256};
use tonic::{Code, Status};

use super::{
    AuthConfigSnapshot, AuthenticatedUser, Authenticator, agent_in,
    login_rate_limit::LoginError,
    password_hashing::{HashPermit, HashPurpose, validate_new_password},
    session_tokens::verify_password,
};

/// Returns a value that identifies a password hash without revealing it.
#[must_use]
pub fn password_fingerprint(hash: &str) -> Vec<u8> {
    Sha256::digest(hash).to_vec()
}

/// What a user has entered to prove who they are.
struct Credentials<'a> {
    /// The name under which the login rate limits count the attempt.
    name: &'a str,
    /// The user's document, or `None` if there is no such user.
    user: Option<Arc<Document>>,
    password: &'a str,
}

impl Authenticator {
    /// Verifies a username and password, and returns the user with a session token. `page_tenant` is
    /// the tenant whose login page was opened, or empty.
    pub async fn log_in(
        &self,
        username: &str,
        page_tenant: &str,
        password: &str,
        from: Option<IpAddr>,
        now_ms: u64,
    ) -> Result<(AuthenticatedUser, String), Status> {
        let permit = self.hash_pool.acquire(HashPurpose::Login).await?;
        let snapshot = self.current()?;
        let user = snapshot.documents.find_user(username, page_tenant);

        // All usernames of an agent share one limit, so that other spellings give no extra guesses.
        let folded = config::fold_login_name(username);
        let name = user.and_then(|user| agent_in(user)).map_or(&folded, |agent| &agent.name);
        let credentials = Credentials { name, user: user.cloned(), password };
        let found = self.check_password(permit, &snapshot, credentials, from, now_ms).await?;
        snapshot.begin_session(found, name, now_ms)
    }

    /// Verifies a user's current password within the login rate limits, and returns the directory
    /// entry that sets the new one.
    pub async fn prepare_password_change(
        &self,
        user: &AuthenticatedUser,
        current_password: &str,
        new_password: &str,
        from: Option<IpAddr>,
        now_ms: u64,
    ) -> Result<SetLoginPassword, Status> {
        validate_new_password(new_password)?;
        let snapshot = self.current()?;
        if snapshot.password_status(&user.document) == PasswordStatus::default() {
            return Err(Status::failed_precondition(
                "you log in with single sign-on and have no password to change",
            ));
        }
        let current = snapshot.find(&user.name).filter(|it| it.tenant == user.tenant.wire_name());
        let credentials =
            Credentials { name: &user.name, user: current, password: current_password };
        let permit = self.hash_pool.acquire(HashPurpose::Change).await?;
        let checked = self.check_password(permit, &snapshot, credentials, from, now_ms);
        // `Unauthenticated` would tell the client that its session has ended.
        checked.await.map_err(|status| match status.code() {
            Code::Unauthenticated => Status::permission_denied("the current password is incorrect"),
            _ => status,
        })?;
        Ok(SetLoginPassword {
            tenant: user.tenant.wire_name().to_owned(),
            agent: user.name.clone(),
            hash: self.hash_new_password(new_password).await?,
            by_operator: false,
            session: user.session.id,
            session_epoch: user.session.epoch,
            link_sha256: Vec::new(),
        })
    }

    /// Checks the length of a new login password, and returns its hash.
    pub async fn hash_new_password(&self, password: &str) -> Result<String, Status> {
        validate_new_password(password)?;
        self.hash_pool.acquire(HashPurpose::Change).await?.hash(password).await
    }

    /// Returns which passwords an agent has, or `None` if there is no such agent.
    pub fn password_status(&self, agent: &str) -> Result<Option<PasswordStatus>, Status> {
        let snapshot = self.current()?;
        Ok(snapshot.find(agent).map(|document| snapshot.password_status(&document)))
    }

    /// Returns whether this node stores the hash with this [`password_fingerprint`] for the agent.
    pub fn has_login_password(&self, agent: &str, fingerprint: &[u8]) -> bool {
        self.current().is_ok_and(|snapshot| snapshot.has_login_password(agent, fingerprint))
    }

    /// Begins the session that replaces the one in which a user changed their password. Returns
    /// `None` if this node does not store the new hash.
    pub fn log_in_after_password_change(
        &self,
        agent: &str,
        fingerprint: &[u8],
        now_ms: u64,
    ) -> Result<Option<(AuthenticatedUser, String)>, Status> {
        let snapshot = self.current()?;
        let found =
            snapshot.find(agent).filter(|_| snapshot.has_login_password(agent, fingerprint));
        found.map(|found| snapshot.begin_session(found, agent, now_ms)).transpose()
    }

    /// Returns the user's document if the password is correct. Every failure costs one Argon2id
    /// hash, so that timing reveals neither which users exist nor which kind of password they have.
    ///
    /// The attempt is charged only once it holds `permit`. Logins that merely wait for a hash
    /// therefore use up no limit, and no password is checked before it has been counted.
    async fn check_password(
        &self,
        permit: HashPermit,
        snapshot: &AuthConfigSnapshot,
        Credentials { name, user, password }: Credentials<'_>,
        from: Option<IpAddr>,
        now_ms: u64,
    ) -> Result<Arc<Document>, Status> {
        let attempt = self.rate_limiter.charge_attempt(name, from, now_ms);
        let attempt = attempt.map_err(|error| self.login_error(error))?;
        let found = user.filter(|user| !config::is_deactivated(user));
        let stored = found.as_deref().and_then(|document| snapshot.login_password(document));
        let hash = stored.map(|stored| stored.hash.clone());
        let sip_account = found.as_deref().and_then(agent_in).filter(|_| hash.is_none());
        let is_correct =
            verify_password(sip_account, name, password) || permit.verify(hash, password).await?;
        let found = found.filter(|_| is_correct);
        let found = found.ok_or_else(|| self.login_error(LoginError::BadCredentials))?;
        self.rate_limiter.record_success(attempt, now_ms);
        Ok(found)
    }
}

impl AuthConfigSnapshot {
    pub(crate) fn login_password(&self, document: &Document) -> Option<&LoginPassword> {
        self.login_passwords.get(&document.tenant, &agent_in(document)?.name)
    }

    fn has_login_password(&self, agent: &str, fingerprint: &[u8]) -> bool {
        let stored = self.find(agent).and_then(|document| self.login_password(&document));
        password_fingerprint(stored.map_or("", |stored| &stored.hash)) == fingerprint
    }

    fn password_status(&self, document: &Document) -> PasswordStatus {
        PasswordStatus {
            login_password_set_at_ms: self.login_password(document).map_or(0, |it| it.set_at_ms),
            has_sip_password: agent_in(document)
                .is_some_and(|agent| !agent.ha1_md5.is_empty() || !agent.ha1_sha256.is_empty()),
            ..PasswordStatus::default()
        }
    }
}

#[cfg(test)]
mod tests;
