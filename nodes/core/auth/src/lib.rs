//! Authenticates users and resolves their roles: passwords, session tokens, login rate limits, SSO
//! state, wallboard links and API tokens.
//!
//! The [`Authenticator`] works on an [`AuthConfigSnapshot`] of the node's replica of the directory,
//! the Raft group that stores the cluster's configuration. It contacts no other node, so it works
//! while shards have no leader. Every request is checked again, so a role change takes effect
//! immediately. The result is an [`AuthenticatedUser`].
//!
//! [`RevokedSessions`], [`LoginPasswords`], [`SsoBindings`], [`NoticesAndWallboards`] and
//! [`ApiTokenStore`] are replicated tables. The directory in the crate `node` owns them and changes
//! them when it applies a log entry, so their methods must be deterministic.

mod access_review;
mod api_token_rate_limit;
mod api_token_store;
mod api_tokens;
mod chat_visitors;
mod embed_sessions;
mod former_users;
mod login_passwords;
mod login_policy;
mod login_rate_limit;
mod notices_and_wallboards;
mod password_hashing;
mod password_login;
mod recording_links;
mod revoked_sessions;
mod secrets_keys;
mod session_tokens;
mod sso_bindings;
mod sso_login;
mod sso_state;
mod totp;
mod user_activity;
mod user_reach;
mod wallboards;

use std::{
    borrow::Cow,
    collections::{BTreeMap, BTreeSet},
    fmt,
    net::IpAddr,
    sync::{Arc, PoisonError, RwLock},
};

use api_types::TenantName;
use cluster_version::Feature;
use config::{ConfigKey, DocumentKind, DocumentStore};
use mtls::AccessRole;
use proto::v1::{Agent, ApiToken, Centre, Document, Flow, Provider, Queue, UserRole, document};
use tonic::Status;

use api_token_rate_limit::ApiTokenRateLimiter;
pub use api_token_store::ApiTokenStore;
pub use api_tokens::{
    API_TOKEN_USER_PREFIX, api_token_role, generate_api_token, is_api_token_name,
};
pub use chat_visitors::ChatInbox;
pub use former_users::{FormerUsers, differing_field};
pub use login_passwords::LoginPasswords;
use login_policy::SessionLimits;
pub use login_policy::{LoginMethod, allows_passwords};
use login_rate_limit::{LoginError, LoginRateLimiter};
pub use notices_and_wallboards::NoticesAndWallboards;
use password_hashing::PasswordHashPool;
pub use password_login::{FailedLogin, SecondFactor, VerifiedLogin, password_fingerprint};
pub use recording_links::RecordingLinkClaims;
pub use revoked_sessions::{
    CLOCK_SKEW_MS, RevokedSessions, SESSION_LIFETIME_MS, SINGLE_REVOCATIONS_MAX,
};
pub use secrets_keys::{SecretSlot, SecretsKey, SecretsKeys};
pub use session_tokens::{SessionClaims, TokenSigningKeys};
pub use sso_bindings::SsoBindings;
pub use sso_login::SsoAgentMatch;
pub use sso_state::PendingSsoLogin;
pub use totp::TotpSeeds;
pub use user_activity::LastActivity;
use user_reach::UserReach;
pub use wallboards::{WALLBOARD_USER_PREFIX, wallboard_token};

/// Verifies passwords and sessions against the users in the cluster's configuration. Clones share
/// the state.
#[derive(Clone)]
pub struct Authenticator {
    snapshot: Arc<RwLock<Option<Arc<AuthConfigSnapshot>>>>,
    rate_limiter: LoginRateLimiter,
    hash_pool: PasswordHashPool,
    api_token_rate_limiter: ApiTokenRateLimiter,
    codes: totp::CodeChecker,
    activity: user_activity::PendingActivity,
    on_rate_limited: fn(),
}

/// The replicated tables about users that cluster version 16 has added. A clone is cheap.
#[derive(Debug, Default, Clone, PartialEq)]
pub struct UserAccounts {
    /// The deleted users.
    pub former_users: FormerUsers,
    /// The seeds of the users' authenticator apps.
    pub totp_seeds: TotpSeeds,
    /// When each user, token and link was last active.
    pub activity: LastActivity,
}

/// A read-only copy of everything that is needed to authenticate users: their configuration, the
/// revoked sessions and the signing keys. It is taken from this node's replica of the cluster
/// configuration.
pub struct AuthConfigSnapshot {
    /// The configuration documents, which include the users.
    pub documents: Arc<DocumentStore>,
    /// The sessions that were ended before they expired.
    pub revoked_sessions: RevokedSessions,
    /// The links that open a wallboard (a read-only statistics display) without a login, and the
    /// notices that supervisors have posted to agents.
    pub desk_displays: NoticesAndWallboards,
    /// The passwords that replace those in the documents for logging in.
    pub login_passwords: LoginPasswords,
    /// The SSO accounts that are bound to agents.
    pub sso: SsoBindings,
    /// Deleted users, TOTP seeds and last activity.
    pub accounts: UserAccounts,
    /// The API tokens.
    pub api_tokens: ApiTokenStore,
    /// The keys that are derived from the cluster secret.
    pub keys: TokenSigningKeys,
    /// The cluster version.
    pub cluster_version: u32,
    /// The numeric ID of each tenant.
    pub tenants: BTreeMap<TenantName, u32>,
    /// The tenants that are waiting for their deletion, whose users and visitors are refused.
    pub suspended_tenants: BTreeSet<TenantName>,
}

/// A logged-in user, with the role and settings from the current configuration.
pub struct AuthenticatedUser {
    /// The user's agent name, or `token:NAME` for an API token.
    pub name: String,
    /// The user's tenant.
    pub tenant: TenantName,
    /// The user's current role.
    pub role: AccessRole,
    /// The session with which the user logged in.
    pub session: SessionClaims,
    /// The API token that acts as this user, if it is not a person.
    api_token: Option<Arc<ApiToken>>,
    /// The recording link through which the client uses that token, if it has only a link.
    pub recording_link: Option<RecordingLinkClaims>,
    document: Arc<Document>,
    documents: Arc<DocumentStore>,
    reach: UserReach,
}

impl fmt::Debug for Authenticator {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("People")
    }
}

impl fmt::Debug for AuthenticatedUser {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Person({})", self.role)
    }
}

impl Authenticator {
    /// Creates an authenticator that refuses everyone until the first [`update`](Self::update).
    /// `on_rate_limited` is called for each login that the rate limit refuses.
    #[must_use]
    pub fn new(on_rate_limited: fn()) -> Self {
        Self {
            snapshot: Arc::default(),
            rate_limiter: LoginRateLimiter::default(),
            hash_pool: PasswordHashPool::default(),
            api_token_rate_limiter: ApiTokenRateLimiter::default(),
            codes: totp::CodeChecker::default(),
            activity: user_activity::PendingActivity::default(),
            on_rate_limited,
        }
    }

    /// Replaces the copy of the users, revoked sessions and keys that logins are checked against,
    /// after the replicated cluster configuration has changed.
    pub fn update(&self, snapshot: AuthConfigSnapshot) {
        *self.snapshot.write().unwrap_or_else(PoisonError::into_inner) = Some(Arc::new(snapshot));
    }

    /// Returns this node's copy of the users and their credentials.
    pub fn current(&self) -> Result<Arc<AuthConfigSnapshot>, Status> {
        let snapshot = self.snapshot.read().unwrap_or_else(PoisonError::into_inner).clone();
        let snapshot = snapshot.ok_or_else(|| {
            Status::unavailable(
                "this node has not loaded the cluster configuration yet; try another node",
            )
        })?;
        if !Feature::Desk.is_enabled(snapshot.cluster_version) {
            return Err(Status::failed_precondition(format!(
                "logging in requires cluster version {}; run `cordctl upgrade finish`",
                Feature::Desk.since()
            )));
        }
        Ok(snapshot)
    }

    /// Returns the cluster version in this node's replica of the configuration.
    pub fn cluster_version(&self) -> Result<u32, Status> {
        Ok(self.current()?.cluster_version)
    }

    /// Returns the tenant's OIDC provider, or `None` if its users log in only with passwords.
    pub fn provider(&self, tenant: TenantName<&str>) -> Result<Option<Provider>, Status> {
        let mut provider = tenant_settings(&self.current()?.documents, tenant)
            .and_then(|centre| centre.log_in.clone());
        provider.iter_mut().for_each(|provider| api_types::fill_defaults(provider));
        Ok(provider)
    }

    /// Begins an SSO login that redirects the browser to `redirect_url`.
    pub fn begin_sso(
        &self,
        tenant: TenantName<&str>,
        redirect_url: &str,
        now_ms: u64,
    ) -> Result<PendingSsoLogin, Status> {
        self.current()?.keys.begin_sso(tenant, redirect_url, now_ms)
    }

    /// Returns the SSO login that an OAuth `state` value describes.
    ///
    /// # Errors
    ///
    /// Fails if the state has expired or was not issued by this cluster.
    pub fn resume_sso(&self, state: &str, now_ms: u64) -> Result<PendingSsoLogin, Status> {
        let login = self.current()?.keys.resume_sso(state, now_ms);
        login.ok_or_else(|| {
            Status::failed_precondition("the SSO login has expired or is invalid; log in again")
        })
    }

    /// Applies the login rate limit to an SSO attempt from the IP address `from`. The attempt is
    /// counted as a failure in advance. Call `refund_attempt` to undo that if it succeeds.
    ///
    /// # Errors
    ///
    /// Fails if the address has too many failed logins.
    pub fn begin_attempt(&self, from: Option<IpAddr>, now_ms: u64) -> Result<(), Status> {
        self.rate_limiter.begin(from, now_ms).map_err(|error| self.login_error(error))
    }

    /// Undoes `begin_attempt`, so that the SSO attempt no longer counts towards the IP address's
    /// limit on failed logins. Call it when the login succeeded, or failed through no fault of the
    /// user.
    pub fn refund_attempt(&self, from: Option<IpAddr>) {
        self.rate_limiter.refund(from);
    }

    /// Records that `agent` has logged in with SSO from the IP address `from`, which raises that
    /// address's limit on failed logins as a password login does.
    pub fn record_sso_success(&self, agent: &str, from: Option<IpAddr>, now_ms: u64) {
        self.rate_limiter.record_sso_success(agent, from, now_ms);
    }

    /// Returns the user that a session token, a wallboard token, an API token or a recording link
    /// belongs to.
    ///
    /// # Errors
    ///
    /// Fails if the token is invalid, expired or revoked.
    pub fn authenticate(&self, token: &str, now_ms: u64) -> Result<AuthenticatedUser, Status> {
        let snapshot = self.current()?;
        let user = Self::verify_token(&snapshot, token, now_ms)?;
        snapshot.require_active(user.tenant.as_ref()).map(|()| user)
    }

    fn verify_token(
        snapshot: &AuthConfigSnapshot,
        token: &str,
        now_ms: u64,
    ) -> Result<AuthenticatedUser, Status> {
        if recording_links::is_link(token) {
            return snapshot.authenticate_recording_link(token, now_ms);
        }
        if api_tokens::is_api_token(token) {
            return snapshot.authenticate_api_token(token, now_ms);
        }
        if let Some(id) = wallboards::link_id(token) {
            let is_signed = snapshot
                .desk_displays
                .wallboard(id)
                .is_some_and(|row| snapshot.keys.verify_wallboard_token(row, token));
            return is_signed
                .then(|| snapshot.wallboard_user(id))
                .flatten()
                .ok_or_else(session_ended);
        }
        let claims = SessionClaims::parse(token)
            .filter(|claims| claims.is_valid_at(now_ms))
            .ok_or_else(session_ended)?;
        let found = snapshot.find_active(&claims.name).ok_or_else(session_ended)?;
        // A token from before the user had a login password is signed for the whole document.
        let is_signed_by_us = snapshot.keys.verify(token, &claims, &snapshot.signed_part(&found))
            || snapshot.keys.verify(token, &claims, &found);
        if !is_signed_by_us || snapshot.has_ended(&claims, &found, now_ms) {
            return Err(session_ended());
        }
        snapshot.user(claims, found).restrict_if_embedded()
    }

    /// Extends a login session and returns it with a new token, or returns `None` if that is not due.
    /// `idle_ms` is the time since the user's last activity.
    pub fn renew_session(
        &self,
        user: &AuthenticatedUser,
        idle_ms: u64,
        now_ms: u64,
    ) -> Result<Option<(SessionClaims, String)>, Status> {
        if user.is_api_token() || user.is_wallboard() {
            return Ok(None);
        }
        let renewed = user.session.renewed(user.session_limits(), idle_ms, now_ms);
        let Some(claims) = renewed else { return Ok(None) };
        let snapshot = self.current()?;
        let token = snapshot.keys.sign(&claims, &snapshot.signed_part(&user.document));
        Ok(Some((claims, token)))
    }

    /// Returns the SIP credentials for the user's browser phone, valid until `until_ms`.
    pub fn phone_credentials(
        &self,
        user: &AuthenticatedUser,
        until_ms: u64,
    ) -> Result<Option<proto::v1::PhoneLogin>, Status> {
        // Issue browser phone credentials only to an agent who has no static SIP contact. Calls for
        // an agent with a static contact always go to that address.
        let agent = user.agent().filter(|agent| !user.is_wallboard() && agent.contact.is_empty());
        let Some(agent) = agent else { return Ok(None) };
        let snapshot = self.current()?;
        let reset_at_ms = snapshot.login_passwords.reset_at_ms(&agent.name);
        Ok(Some(snapshot.keys.phone(agent, reset_at_ms, until_ms / 1_000)))
    }

    /// Reloads a logged-in user's role and settings from the current configuration.
    ///
    /// # Errors
    /// Fails if the session has ended.
    pub fn reload(
        &self,
        user: &AuthenticatedUser,
        now_ms: u64,
    ) -> Result<AuthenticatedUser, Status> {
        let snapshot = self.current()?;
        snapshot.require_active(user.tenant.as_ref())?;
        if let Some(token) = &user.api_token {
            return snapshot.api_token_user(&token.sha256, now_ms);
        }
        if user.is_wallboard() {
            return snapshot.wallboard_user(user.session.id).ok_or_else(session_ended);
        }
        let claims = user.session.clone();
        let found = snapshot.find_active(&claims.name).filter(|found| {
            let digests = |document: &Document| {
                agent_in(document).map(|it| (it.ha1_md5.clone(), it.ha1_sha256.clone()))
            };
            found.tenant == user.tenant.wire_name()
                && (snapshot.login_password(found).is_some()
                    || digests(found) == digests(&user.document))
        });
        let is_valid = |it: &Arc<Document>| {
            claims.is_valid_at(now_ms) && !snapshot.has_ended(&claims, it, now_ms)
        };
        let found = found.filter(is_valid).ok_or_else(session_ended)?;
        snapshot.user(claims, found).restrict_if_embedded()
    }

    /// Returns a tenant's numeric ID.
    pub fn tenant_number(&self, name: TenantName<&str>) -> Result<u32, Status> {
        let tenants = &self.current()?.tenants;
        tenants.get(&name.into_owned()).copied().ok_or_else(|| {
            Status::not_found(format!("there is no tenant {:?}", name.display_name()))
        })
    }

    /// Returns whether this node knows the session to be revoked.
    pub fn is_revoked(&self, claims: &SessionClaims) -> bool {
        self.current().is_ok_and(|snapshot| {
            snapshot.revoked_sessions.is_revoked(&claims.name, claims.epoch, claims.id)
        })
    }

    fn login_error(&self, error: LoginError) -> Status {
        match error {
            LoginError::BadCredentials => {
                Status::unauthenticated("incorrect user name or password")
            }
            LoginError::RateLimited { seconds } => {
                (self.on_rate_limited)();
                Status::resource_exhausted(format!(
                    "too many failed logins; try again in {seconds} s"
                ))
            }
        }
    }
}

impl AuthConfigSnapshot {
    fn find(&self, name: &str) -> Option<Arc<Document>> {
        find(&self.documents, name).cloned()
    }

    fn require_active(&self, tenant: TenantName<&str>) -> Result<(), Status> {
        if self.suspended_tenants.iter().all(|suspended| suspended.as_ref() != tenant) {
            return Ok(());
        }
        Err(Status::unauthenticated(
            "this tenant is suspended and will be deleted; ask the cluster's admin",
        ))
    }

    fn find_active(&self, name: &str) -> Option<Arc<Document>> {
        self.find(name).filter(|document| !config::is_deactivated(document))
    }

    fn begin_session(
        &self,
        found: Arc<Document>,
        name: &str,
        method: Option<LoginMethod>,
        issued_ms: u64,
        now_ms: u64,
    ) -> Result<(AuthenticatedUser, String), Status> {
        if config::is_deactivated(&found) {
            return Err(Status::unauthenticated("this account is deactivated; ask an admin"));
        }
        self.require_active(TenantName::new(&found.tenant))?;
        let limits = SessionLimits::of(self.documents.login_policy_of(&found.tenant));
        let claims = SessionClaims {
            // A node of the previous release cannot read a token with a method.
            method: method.filter(|_| self.has_identities()),
            issued_ms,
            until_ms: (now_ms + limits.token_ms()).min(issued_ms + limits.total_ms),
            ..SessionClaims::new(name, self.revoked_sessions.epoch(name), now_ms)?
        };
        let token = self.keys.sign(&claims, &self.signed_part(&found));
        Ok((self.user(claims, found), token))
    }

    /// Returns the part of a user's document that session tokens are signed for. It includes the
    /// document's password only while that password logs in, so that a new SIP password does not end
    /// the sessions of a user who has a login password.
    fn signed_part<'a>(&self, document: &'a Document) -> Cow<'a, Document> {
        match self.login_password(document) {
            Some(_) => {
                Cow::Owned(Document { tenant: document.tenant.clone(), ..Document::default() })
            }
            None => Cow::Borrowed(document),
        }
    }

    const fn has_identities(&self) -> bool {
        Feature::UserIdentities.is_enabled(self.cluster_version)
    }

    /// Returns whether a session was revoked, or is one that the login policy no longer allows.
    fn has_ended(&self, claims: &SessionClaims, user: &Document, now_ms: u64) -> bool {
        let is_revoked = self.revoked_sessions.is_revoked(&claims.name, claims.epoch, claims.id)
            && !self.revoked_sessions.is_in_grace_period(&claims.name, claims.id, now_ms);
        let policy = self.documents.login_policy_of(&user.tenant);
        is_revoked
            || !login_policy::allows_session(
                policy,
                &claims.name,
                claims.method.or_else(|| self.only_method(user, &claims.name)),
            )
            || now_ms >= claims.issued_ms.saturating_add(SessionLimits::of(policy).total_ms)
    }

    fn user(&self, claims: SessionClaims, document: Arc<Document>) -> AuthenticatedUser {
        AuthenticatedUser {
            name: claims.name.clone(),
            tenant: TenantName::new(&document.tenant).into_owned(),
            role: role_in(&document),
            session: claims,
            api_token: None,
            recording_link: None,
            document,
            documents: Arc::clone(&self.documents),
            reach: Default::default(),
        }
    }
}

fn session_ended() -> Status {
    Status::unauthenticated("the session has ended; log in again")
}

/// Returns the configuration document of an agent. Agent names are unique across tenants.
fn find<'a>(documents: &'a DocumentStore, name: &str) -> Option<&'a Arc<Document>> {
    documents.get(&ConfigKey::new(DocumentKind::from_name("Agent")?, "", name.to_owned()))
}

/// Returns a tenant's general settings, which its `Centre` configuration document holds.
fn tenant_settings<'a>(
    documents: &'a DocumentStore,
    tenant: TenantName<&str>,
) -> Option<&'a Centre> {
    match &documents.centre_of(tenant.wire_name())?.kind {
        Some(document::Kind::Centre(centre)) => Some(centre),
        _ => None,
    }
}

fn agent_in(document: &Document) -> Option<&Agent> {
    if let Some(document::Kind::Agent(agent)) = &document.kind { Some(agent) } else { None }
}

impl AuthenticatedUser {
    fn agent(&self) -> Option<&Agent> {
        agent_in(&self.document)
    }

    fn session_limits(&self) -> SessionLimits {
        SessionLimits::of(self.documents.login_policy_of(self.tenant.wire_name()))
    }

    /// Returns when a person's session ends however often it is renewed, or else 0.
    pub fn session_end_ms(&self) -> u64 {
        match self.is_api_token() || self.is_wallboard() {
            true => 0,
            false => self.session.issued_ms.saturating_add(self.session_limits().total_ms),
        }
    }

    /// Returns the user's display name.
    pub fn title(&self) -> &str {
        &self.document.title
    }

    /// Returns the `login_name` in the user's document, or an empty string.
    pub fn login_name(&self) -> &str {
        self.agent().map_or("", |agent| agent.login_name.as_str())
    }

    /// Returns the user's team, or an empty string.
    pub fn team(&self) -> &str {
        self.agent().map_or("", |agent| agent.team.as_str())
    }

    /// Returns the general settings of the user's tenant, if it has a `Centre` configuration
    /// document.
    pub fn tenant_settings(&self) -> Option<&Centre> {
        tenant_settings(&self.documents, self.tenant.as_ref())
    }

    fn colleague(&self, name: &str) -> Option<&Document> {
        self.documents.find("Agent", self.tenant.wire_name(), name)
    }

    /// Returns the role of another agent, or `None` if the user's tenant has no such agent.
    pub fn role_of(&self, name: &str) -> Option<AccessRole> {
        self.colleague(name).map(role_in)
    }

    /// Returns the configuration of a queue in the user's tenant.
    pub fn queue(&self, name: &str) -> Option<&Queue> {
        match &self.documents.find("Queue", self.tenant.wire_name(), name)?.kind {
            Some(document::Kind::Queue(queue)) => Some(queue),
            _ => None,
        }
    }

    /// Returns an IVR flow of the user's tenant.
    pub fn flow(&self, name: &str) -> Option<&Flow> {
        match &self.documents.find("Flow", self.tenant.wire_name(), name)?.kind {
            Some(document::Kind::Flow(flow)) => Some(flow),
            _ => None,
        }
    }

    /// Returns the display name of a queue, agent or other configured object in the user's tenant.
    pub fn title_of(&self, kind: &str, name: &str) -> &str {
        self.documents.title(kind, self.tenant.wire_name(), name)
    }

    /// Returns the name and display name of the tenant's documents of a kind. Auditors get none.
    pub fn titles_of(&self, kind: &str) -> impl Iterator<Item = (String, String)> {
        let kind = DocumentKind::from_name(kind).filter(|_| self.role != AccessRole::Auditor);
        let all = kind.into_iter().flat_map(|kind| self.documents.of_kind(kind));
        let own = all.filter(|document| document.tenant == self.tenant.wire_name());
        own.filter_map(|document| {
            Some((DocumentKind::of(document)?.1.to_owned(), document.title.clone()))
        })
    }

    /// Returns true if the user's tenant has an `SmsProvider` document.
    pub fn has_sms_provider(&self) -> bool {
        let mut providers = self.documents.of_kind_named("SmsProvider");
        providers.any(|document| document.tenant == self.tenant.wire_name())
    }

    /// Returns true if the user is an admin of a tenant in which nobody serves a queue yet.
    pub fn needs_setup(&self) -> bool {
        self.role == AccessRole::Admin
            && !self.is_limited()
            && self.scopes().is_empty()
            && !self.documents.has_queue_members(self.tenant.wire_name())
    }

    /// Returns the dialling rules of the tenant's country, if it has one.
    pub fn country(&self) -> Option<proto::v1::Country> {
        self.documents.country_of(self.tenant.wire_name())
    }

    /// Returns the time zone of the user's tenant.
    pub fn zone(&self) -> String {
        self.documents.zone_of(self.tenant.wire_name())
    }

    /// Returns true if both users were loaded from the same version of the configuration.
    pub fn has_same_configuration(&self, other: &Self) -> bool {
        Arc::ptr_eq(&self.documents, &other.documents)
    }

    /// Returns true if the user is sure to see the same data after a configuration change as
    /// before. `self` and `other` are the same user, loaded before and after the change.
    pub fn has_same_visibility(&self, other: &Self) -> bool {
        let alike = || {
            self.document == other.document
                && self.limits() == other.limits()
                && self.scopes() == other.scopes()
                && self.queues() == other.queues()
                && self.permanent_queues() == other.permanent_queues()
        };
        // Team membership is set on each agent, so a change to any agent can alter what a
        // supervisor who is limited to certain teams may see.
        let same_agents = || self.supervised_agents().eq(other.supervised_agents());
        self.has_same_configuration(other) || alike() && same_agents()
    }
}

/// Returns the RBAC role that an agent's configuration grants.
fn role_in(document: &Document) -> AccessRole {
    match agent_in(document).map(Agent::role).unwrap_or_default() {
        UserRole::Unspecified | UserRole::Agent => AccessRole::Agent,
        UserRole::Viewer => AccessRole::Viewer,
        UserRole::Supervisor => AccessRole::Supervisor,
        UserRole::Operator => AccessRole::Operator,
        UserRole::Admin => AccessRole::Admin,
        UserRole::Auditor => AccessRole::Auditor,
    }
}
