//! Logs users in with a password, and prepares changes of login passwords.
//!
//! A user who has a login password can log in only with that. Any other user logs in with the SIP
//! password in their `Agent` document, unless the tenant has a login policy.

use std::{net::IpAddr, sync::Arc};

use proto::v1::{
    Document, LoginPassword, PasswordStatus, SetLoginPassword, TotpChallenge, TotpSeed,
};
use sha2::{Digest as _, Sha256};
use tonic::{Code, Status};

use super::{
    AuthConfigSnapshot, AuthenticatedUser, Authenticator, LoginMethod, SessionClaims, agent_in,
    login_policy,
    login_rate_limit::LoginError,
    password_hashing::{HashPermit, HashPurpose, validate_new_password},
    session_tokens::verify_password,
    totp,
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

/// A user whose password was right. Only this becomes a session.
pub struct VerifiedLogin {
    snapshot: Arc<AuthConfigSnapshot>,
    /// The user's document.
    pub user: Arc<Document>,
    /// The user's agent name.
    pub name: String,
    method: LoginMethod,
}

/// What a user must still prove after their password.
pub enum SecondFactor<'a> {
    /// Nothing.
    None,
    /// That they have set up an authenticator app with a new seed.
    Enrolment,
    /// That they have the app with this seed.
    Code(&'a TotpSeed),
}

/// Why a login was refused.
#[derive(Debug)]
pub struct FailedLogin {
    /// The document of the user who was named, if there is one.
    pub user: Option<Arc<Document>>,
    /// The cause, for the audit log.
    pub cause: &'static str,
    /// The response, which does not reveal the cause.
    pub status: Status,
}

impl VerifiedLogin {
    /// Returns what the login policy still asks for.
    pub fn second_factor(&self) -> SecondFactor<'_> {
        let policy = self.snapshot.documents.login_policy_of(&self.user.tenant);
        if self.method == LoginMethod::Totp || !policy.is_some_and(|policy| policy.require_totp) {
            return SecondFactor::None;
        }
        let seed = self.snapshot.accounts.totp_seeds.get(&self.name);
        seed.map_or(SecondFactor::Enrolment, SecondFactor::Code)
    }

    /// Returns the challenge with which the user sets up an authenticator app.
    pub fn enrolment(&self) -> Result<TotpChallenge, Status> {
        totp::enrolment("Cordboard", &self.snapshot.documents.username_of(&self.user))
    }

    /// Returns the user with a session token, unless a second factor is missing.
    pub fn begin_session(self, now_ms: u64) -> Result<(AuthenticatedUser, String), Status> {
        if !matches!(self.second_factor(), SecondFactor::None) {
            return Err(Status::unauthenticated("a code from the authenticator app is required"));
        }
        self.snapshot.begin_session(self.user, &self.name, Some(self.method), now_ms, now_ms)
    }
}

impl From<Status> for FailedLogin {
    fn from(status: Status) -> Self {
        Self { user: None, cause: "", status }
    }
}

impl Authenticator {
    /// Verifies a username and password. `page_tenant` is the tenant whose login page was opened, or
    /// empty. A failure that is not the client's has no cause.
    pub async fn verify_login(
        &self,
        username: &str,
        page_tenant: &str,
        password: &str,
        from: Option<IpAddr>,
        now_ms: u64,
    ) -> Result<VerifiedLogin, FailedLogin> {
        let permit = self.hash_pool.acquire(HashPurpose::Login).await?;
        let snapshot = self.current()?;
        let user = snapshot.documents.find_user(username, page_tenant).cloned();
        // All usernames of an agent share one limit, so that other spellings give no extra guesses.
        let agent = user.as_deref().and_then(agent_in);
        let name = agent.map_or_else(|| config::fold_login_name(username), |it| it.name.clone());

        let credentials = Credentials { name: &name, user: user.clone(), password };
        match self.check_password(permit, &snapshot, credentials, from, now_ms).await {
            Ok((user, method)) => Ok(VerifiedLogin { snapshot, user, name, method }),
            Err(status) => {
                let cause = snapshot.cause_of_failure(user.as_deref(), status.code());
                Err(FailedLogin { user, cause, status })
            }
        }
    }

    /// Verifies the code of a login, and returns its time step. `seed` is the user's decrypted seed, or
    /// for an enrolment the new one.
    pub fn verify_code(
        &self,
        login: &mut VerifiedLogin,
        seed: &str,
        code: &str,
        now_ms: u64,
    ) -> Result<u64, Status> {
        let new = TotpSeed { agent: login.name.clone(), ..TotpSeed::default() };
        let stored = login.snapshot.accounts.totp_seeds.get(&login.name).unwrap_or(&new);
        let step = self.codes.check(stored, seed, code, now_ms)?;
        login.method = LoginMethod::Totp;
        Ok(step)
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
        let policy = snapshot.documents.login_policy_of(user.tenant.wire_name());
        if snapshot.password_method(&user.document, policy).is_none() {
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
            hash: self.hash_new_password(&user.document, new_password).await?,
            by_operator: false,
            session: user.session.id,
            session_epoch: user.session.epoch,
            link_sha256: Vec::new(),
        })
    }

    /// Checks a user's new login password against the login policy, and returns its hash.
    pub async fn hash_new_password(
        &self,
        user: &Document,
        password: &str,
    ) -> Result<String, Status> {
        validate_new_password(password)?;
        let permit = self.hash_pool.acquire(HashPurpose::Change).await?;
        let snapshot = self.current()?;
        let policy = snapshot.documents.login_policy_of(&user.tenant);
        if policy.is_some_and(|policy| !policy.allow_common_passwords) {
            let user = user.clone();
            let password = password.to_owned();
            let check = move || login_policy::refuse_common_password(&user, &password);
            let checked = tokio::task::spawn_blocking(check).await;
            checked
                .map_err(|_| Status::unavailable("the node is stopping; try another node"))??;
        }
        permit.hash(password).await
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
        previous: &SessionClaims,
        fingerprint: &[u8],
        now_ms: u64,
    ) -> Result<Option<(AuthenticatedUser, String)>, Status> {
        let agent = previous.name.as_str();
        let method = match previous.method {
            Some(LoginMethod::SipPassword) | None => Some(LoginMethod::Password),
            method => method,
        };
        let snapshot = self.current()?;
        let found =
            snapshot.find(agent).filter(|_| snapshot.has_login_password(agent, fingerprint));
        found
            .map(|found| snapshot.begin_session(found, agent, method, previous.issued_ms, now_ms))
            .transpose()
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
    ) -> Result<(Arc<Document>, LoginMethod), Status> {
        let attempt = self.rate_limiter.charge_attempt(name, from, now_ms);
        let attempt = attempt.map_err(|error| self.login_error(error))?;
        let found = user.filter(|user| !config::is_deactivated(user));
        let method = found.as_deref().and_then(|user| {
            snapshot.password_method(user, snapshot.documents.login_policy_of(&user.tenant))
        });
        let found = found.filter(|_| method.is_some());
        let stored = found.as_deref().and_then(|document| snapshot.login_password(document));
        let hash = stored.map(|stored| stored.hash.clone());
        let sip_account = found.as_deref().and_then(agent_in).filter(|_| hash.is_none());
        let is_correct =
            verify_password(sip_account, name, password) || permit.verify(hash, password).await?;
        let found = found.zip(method).filter(|_| is_correct);
        let found = found.ok_or_else(|| self.login_error(LoginError::BadCredentials))?;
        self.rate_limiter.record_success(attempt, now_ms);
        Ok(found)
    }
}

impl AuthConfigSnapshot {
    fn cause_of_failure(&self, user: Option<&Document>, code: Code) -> &'static str {
        let (user, policy) = match (code, user) {
            (Code::ResourceExhausted, _) => return "too many attempts",
            (Code::Unauthenticated, None) => return "no such user",
            (Code::Unauthenticated, Some(it)) => (it, self.documents.login_policy_of(&it.tenant)),
            _ => return "",
        };
        match (self.password_method(user, policy), self.password_method(user, None)) {
            _ if config::is_deactivated(user) => "the user is deactivated",
            (Some(_), _) => "wrong password",
            (None, Some(_)) => "the login policy does not allow the user's password",
            (None, None) => "the user has no password",
        }
    }

    pub(crate) fn login_password(&self, document: &Document) -> Option<&LoginPassword> {
        self.login_passwords.get(&document.tenant, &agent_in(document)?.name)
    }

    fn has_login_password(&self, agent: &str, fingerprint: &[u8]) -> bool {
        let stored = self.find(agent).and_then(|document| self.login_password(&document));
        password_fingerprint(stored.map_or("", |stored| &stored.hash)) == fingerprint
    }

    fn password_status(&self, document: &Document) -> PasswordStatus {
        let name = agent_in(document).map_or("", |agent| agent.name.as_str());
        PasswordStatus {
            totp_enrolled_at_ms: self
                .accounts
                .totp_seeds
                .get(name)
                .map_or(0, |it| it.enrolled_at_ms),
            has_sso_account: self.sso.is_bound(name),
            login_password_set_at_ms: self.login_password(document).map_or(0, |it| it.set_at_ms),
            has_sip_password: agent_in(document)
                .is_some_and(|agent| !agent.ha1_md5.is_empty() || !agent.ha1_sha256.is_empty()),
            ..PasswordStatus::default()
        }
    }
}

#[cfg(test)]
mod tests;
