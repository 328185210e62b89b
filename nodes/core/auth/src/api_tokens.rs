//! Generates and authenticates API tokens, the bearer tokens with which programs call the API.
//!
//! A token is a prefix and 256 random bits, which is too many to guess, so a plain SHA-256 hash
//! protects it. Refusing a wrong token costs one hash and one lookup, and stores nothing.

use std::sync::Arc;

use api_types::TenantName;
use mtls::{API_TOKEN_PREFIX, AccessRole};
use proto::v1::{ApiToken, Document};
use sha2::{Digest as _, Sha256};
use tonic::{Status, metadata::MetadataValue};

use super::{
    AuthConfigSnapshot, AuthenticatedUser, Authenticator, SessionClaims, session_tokens::hex,
};

/// The prefix of the user name under which a token acts. The names of agents and certificates
/// cannot contain a colon, so they never collide with it.
pub const API_TOKEN_USER_PREFIX: &str = "token:";
const RANDOM_BYTES: usize = 32;
/// The gRPC metadata key that tells a rate-limited client how many seconds to wait.
const RETRY_AFTER_HEADER: &str = "retry-after";

/// Returns the value of a new API token and its hash.
///
/// # Errors
///
/// Fails if the operating system provides no random bytes.
pub fn generate_api_token() -> Result<(String, Vec<u8>), Status> {
    let mut random = [0; RANDOM_BYTES];
    getrandom::fill(&mut random)
        .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
    let value = format!("{API_TOKEN_PREFIX}{}", hex(&random));
    let sha256 = Sha256::digest(&value).to_vec();
    Ok((value, sha256))
}

/// Returns whether a text can be the name of an API token. A text that contains the token prefix
/// cannot, so a token's value that was pasted by mistake is never stored, audited or echoed.
#[must_use]
pub fn is_api_token_name(name: &str) -> bool {
    config::limits::is_name(name) && !name.contains(API_TOKEN_PREFIX)
}

/// Returns the name of a token's role, which a token with scopes stores in a field of its own.
#[must_use]
pub fn api_token_role(token: &ApiToken) -> &str {
    if token.scopes.is_empty() { &token.role } else { &token.scoped_role }
}

/// Returns whether a credential is meant to be an API token, without verifying it.
pub(crate) fn is_api_token(credential: &str) -> bool {
    // A session token starts with the agent's name, which may have the same prefix. Only session
    // tokens contain a colon.
    credential.starts_with(API_TOKEN_PREFIX) && !credential.contains(':')
}

impl AuthConfigSnapshot {
    /// Returns the user that the API token with this value acts as.
    pub(crate) fn authenticate_api_token(
        &self,
        value: &str,
        now_ms: u64,
    ) -> Result<AuthenticatedUser, Status> {
        if value.len() != API_TOKEN_PREFIX.len() + 2 * RANDOM_BYTES {
            return Err(invalid_token());
        }
        // The lookup need not take constant time, because a hash reveals nothing about a token.
        self.api_token_user(&Sha256::digest(value), now_ms)
    }

    /// Returns the user that the API token with this hash acts as.
    pub(crate) fn api_token_user(
        &self,
        sha256: &[u8],
        now_ms: u64,
    ) -> Result<AuthenticatedUser, Status> {
        let token = self.valid_api_token(sha256, now_ms)?;
        // The document has no agent, so the token has no team, queues or SIP credentials.
        let document = Document {
            tenant: token.tenant.clone(),
            title: token.name.clone(),
            ..Document::default()
        };
        Ok(AuthenticatedUser {
            name: format!("{API_TOKEN_USER_PREFIX}{}", token.name),
            tenant: TenantName::new(&token.tenant).into_owned(),
            role: AccessRole::parse_user_role(api_token_role(token)).ok_or_else(invalid_token)?,
            session: SessionClaims {
                name: String::new(),
                id: 0,
                issued_ms: token.created_at_ms,
                until_ms: token.expires_at_ms,
                epoch: 0,
                embed_origin_digest: None,
                method: None,
            },
            api_token: Some(Arc::clone(token)),
            recording_link: None,
            document: Arc::new(document),
            documents: Arc::clone(&self.documents),
            reach: Default::default(),
        })
    }

    fn valid_api_token(&self, sha256: &[u8], now_ms: u64) -> Result<&Arc<ApiToken>, Status> {
        let token = self.api_tokens.with_hash(sha256).ok_or_else(invalid_token)?;
        if (1..=now_ms).contains(&token.expires_at_ms) {
            return Err(Status::unauthenticated(
                "the API token has expired; create a new one with `cordctl token create`",
            ));
        }
        Ok(token)
    }
}

impl AuthenticatedUser {
    /// Returns whether this user is an API token rather than a person.
    pub const fn is_api_token(&self) -> bool {
        self.api_token.is_some()
    }
}

impl Authenticator {
    /// Returns whether this node knows an API token of this tenant and name.
    pub fn has_api_token(&self, tenant: TenantName<&str>, name: &str) -> bool {
        self.current().is_ok_and(|snapshot| snapshot.api_tokens.contains(tenant.wire_name(), name))
    }

    /// Counts a request against the rate limit of the user's API token. Users without one always
    /// pass.
    ///
    /// # Errors
    ///
    /// Returns `ResourceExhausted`, with the seconds to wait in the metadata `retry-after`.
    pub fn count_api_request(&self, user: &AuthenticatedUser, now_ms: u64) -> Result<(), Status> {
        let Some(token) = &user.api_token else { return Ok(()) };

        // A token's links share a second bucket, so that their users cannot block the token.
        let links = user.recording_link.map(|_| ApiToken {
            sha256: [token.sha256.as_slice(), b"links".as_slice()].concat(),
            requests_per_minute: token.requests_per_minute,
            ..ApiToken::default()
        });
        let bucket: &ApiToken = links.as_ref().unwrap_or(&**token);
        self.api_token_rate_limiter.acquire(bucket, now_ms).map_err(|seconds| {
            let mut status = Status::resource_exhausted(format!(
                "the API token has exceeded its rate limit of {} requests per minute; try again in {seconds} s",
                token.requests_per_minute
            ));
            status.metadata_mut().insert(RETRY_AFTER_HEADER, MetadataValue::from(seconds));
            status
        })
    }
}

fn invalid_token() -> Status {
    Status::unauthenticated(
        "the API token is invalid or has been revoked; create one with `cordctl token create`",
    )
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use proto::v1::{Agent, UserRole, document};
    use tonic::Code;

    use super::*;
    use crate::{
        ApiTokenStore, NoticesAndWallboards, RecordingLinkClaims, RevokedSessions, SsoBindings,
        TokenSigningKeys,
    };

    const NOW: u64 = 1_766_620_800_000;
    const EXPIRY: u64 = NOW + 60_000;

    /// Gives the authenticator these tokens, and the admins `crm` and `cbt_1` in the tenant `main`.
    fn update(authenticator: &Authenticator, tokens: Vec<ApiToken>) {
        let admin = |name: &str| {
            let (ha1_md5, ha1_sha256) = config::hash_password(name, config::REALM, "secret");
            let role = UserRole::Admin.into();
            let agent = Agent { name: name.into(), role, ha1_md5, ha1_sha256, ..Agent::default() };
            Document { kind: Some(document::Kind::Agent(agent)), ..Document::default() }
        };
        let mut api_tokens = ApiTokenStore::default();
        tokens.into_iter().for_each(|token| api_tokens.insert(token));
        authenticator.update(AuthConfigSnapshot {
            documents: Arc::new(["crm", "cbt_1"].map(admin).into_iter().collect()),
            revoked_sessions: RevokedSessions::default(),
            desk_displays: NoticesAndWallboards::default(),
            login_passwords: crate::LoginPasswords::default(),
            sso: SsoBindings::default(),
            accounts: Default::default(),
            api_tokens,
            keys: TokenSigningKeys::derive(&[7; 32]),
            cluster_version: cluster_version::LATEST_VERSION,
            suspended_tenants: Default::default(),
            tenants: BTreeMap::new(),
        });
    }

    /// Returns the value and the row of a viewer token named `crm` in the tenant `acme`.
    fn new_token() -> (String, ApiToken) {
        let (value, sha256) = generate_api_token().expect("random bytes are available");
        let token = ApiToken {
            tenant: "acme".into(),
            name: "crm".into(),
            sha256,
            role: "viewer".into(),
            created_at_ms: NOW,
            expires_at_ms: EXPIRY,
            requests_per_minute: 2,
            ..ApiToken::default()
        };
        (value, token)
    }

    fn with_token() -> (Authenticator, String, AuthenticatedUser) {
        let (authenticator, (value, token)) = (Authenticator::new(|| ()), new_token());
        update(&authenticator, vec![token]);
        let user = authenticator.authenticate(&value, NOW).expect("the token is valid");
        (authenticator, value, user)
    }

    #[test]
    fn token_is_not_the_agent_of_the_same_name() {
        let (authenticator, _, user) = with_token();
        let reloaded = authenticator.reload(&user, NOW).expect("the token is still valid");
        for user in [user, reloaded] {
            assert_eq!(
                (user.name.as_str(), user.tenant.wire_name(), user.role),
                ("token:crm", "acme", AccessRole::Viewer)
            );
            assert!(user.is_api_token() && !user.is_wallboard() && user.queues().is_empty());
            assert!(matches!(authenticator.phone_credentials(&user, EXPIRY), Ok(None)));
            assert!(matches!(authenticator.renew_session(&user, 0, NOW), Ok(None)));
        }
    }

    #[tokio::test]
    async fn session_of_an_agent_named_like_a_token_is_not_a_token() {
        let (authenticator, ..) = with_token();
        let (_, session) = authenticator
            .log_in("cbt_1", "", "secret", None, NOW)
            .await
            .expect("the password is correct");
        let user = authenticator.authenticate(&session, NOW).expect("the session is valid");
        assert!(user.name == "cbt_1" && !user.is_api_token());
        assert!((0..10).all(|_| authenticator.count_api_request(&user, NOW).is_ok()));
    }

    #[test]
    fn only_the_exact_value_is_accepted_and_errors_do_not_repeat_it() {
        let (authenticator, value, _) = with_token();
        let stored_hash = format!("{API_TOKEN_PREFIX}{}", hex(&Sha256::digest(&value)));
        let truncated = value[..value.len() - 1].to_owned();
        for wrong in
            [new_token().0, stored_hash, truncated, format!("{value}0"), API_TOKEN_PREFIX.into()]
        {
            let status = authenticator.authenticate(&wrong, NOW).expect_err("the token is wrong");
            assert_eq!(status.code(), Code::Unauthenticated);
            assert!(!status.message().contains(&wrong), "{status}");
        }
        assert!(is_api_token_name("crm") && !is_api_token_name(&value[..20]));
    }

    #[test]
    fn expiry_and_revocation_also_apply_to_a_user_who_is_already_authenticated() {
        let (authenticator, value, user) = with_token();
        let accepted = |now_ms| {
            [
                authenticator.authenticate(&value, now_ms).is_ok(),
                authenticator.reload(&user, now_ms).is_ok(),
            ]
        };
        assert_eq!((accepted(EXPIRY - 1), accepted(EXPIRY)), ([true; 2], [false; 2]));

        let (other, token) = new_token();
        update(&authenticator, vec![ApiToken { expires_at_ms: 0, ..token }]);
        assert_eq!(accepted(NOW), [false; 2], "a new token of the same name revives nothing");
        assert!(authenticator.authenticate(&other, u64::MAX).is_ok(), "0 means no expiry");
    }

    #[test]
    fn recording_link_is_valid_only_unchanged_and_while_its_token_is() {
        let (authenticator, _, user) = with_token();
        let claims = RecordingLinkClaims::new(7, 8, NOW + 1_000).expect("random bytes exist");
        let link = authenticator.sign_recording_link(&user, &claims).expect("the user is a token");
        let holder = authenticator.authenticate(&link, NOW).expect("the link is valid");
        assert_eq!((holder.name.as_str(), holder.recording_link), ("token:crm", Some(claims)));

        // The link's requests leave the token's rate limit untouched.
        assert!((0..2).all(|_| authenticator.count_api_request(&holder, NOW).is_ok()));
        assert!(authenticator.count_api_request(&holder, NOW).is_err());
        assert!(authenticator.count_api_request(&user, NOW).is_ok());

        for at in 0..link.len() {
            let other = if link.as_bytes()[at] == b'0' { "1" } else { "0" };
            let changed = format!("{}{other}{}", &link[..at], &link[at + 1..]);
            assert!(authenticator.authenticate(&changed, NOW).is_err(), "{changed}");
            assert!(authenticator.authenticate(&link[..at], NOW).is_err(), "{at}");
        }
        let expired = authenticator.authenticate(&link, NOW + 1_000).expect_err("it has expired");
        assert!(expired.message().contains("link has expired"), "{expired}");

        update(&authenticator, vec![new_token().1]);
        let revoked = authenticator.authenticate(&link, NOW);
        assert!(revoked.is_err(), "a new token of the same name revives no link");
    }

    #[test]
    fn rate_limited_request_is_told_when_to_retry() {
        let (authenticator, _, user) = with_token();
        assert!((0..2).all(|_| authenticator.count_api_request(&user, NOW).is_ok()));
        let status = authenticator.count_api_request(&user, NOW).expect_err("the limit is 2");
        assert_eq!(status.code(), Code::ResourceExhausted);
        let seconds = status.metadata().get(RETRY_AFTER_HEADER).and_then(|it| it.to_str().ok());
        assert_eq!(seconds, Some("30"));
    }
}
