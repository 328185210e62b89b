use std::{collections::BTreeMap, time::Instant};

use api_types::TenantName;
use proto::v1::{Agent, document};

use super::*;
use crate::{
    ApiTokenStore, LoginPasswords, NoticesAndWallboards, RevokedSessions, SsoBindings,
    TokenSigningKeys,
};

const NOW: u64 = 1_766_620_800_000;

/// Returns a snapshot with the agent `anna`, who has this SIP password unless it is empty.
fn snapshot(sip_password: &str, login_hash: &str) -> AuthConfigSnapshot {
    let mut agent = Agent { name: "anna".into(), ..Agent::default() };
    if !sip_password.is_empty() {
        (agent.ha1_md5, agent.ha1_sha256) =
            config::hash_password("anna", config::REALM, sip_password);
    }
    let anna = Document { kind: Some(document::Kind::Agent(agent)), ..Document::default() };
    let mut login_passwords = LoginPasswords::default();
    if !login_hash.is_empty() {
        let (agent, hash) = ("anna".into(), login_hash.into());
        login_passwords.insert(LoginPassword {
            agent,
            hash,
            set_at_ms: NOW,
            ..LoginPassword::default()
        });
    }
    AuthConfigSnapshot {
        documents: Arc::new([anna].into_iter().collect()),
        revoked_sessions: RevokedSessions::default(),
        desk_displays: NoticesAndWallboards::default(),
        login_passwords,
        sso: SsoBindings::default(),
        accounts: Default::default(),
        api_tokens: ApiTokenStore::default(),
        keys: TokenSigningKeys::derive(&[7; 32]),
        cluster_version: cluster_version::LATEST_VERSION,
        suspended_tenants: Default::default(),
        tenants: BTreeMap::new(),
    }
}

fn authenticator(snapshot: AuthConfigSnapshot) -> Authenticator {
    let authenticator = Authenticator::new(|| ());
    authenticator.update(snapshot);
    authenticator
}

#[tokio::test]
async fn login_password_replaces_the_sip_password_and_its_sessions_outlast_it() -> Result<(), Status>
{
    let auth = authenticator(snapshot("sip", ""));
    auth.log_in("anna", "", "sip", None, NOW).await?;
    let hash = auth.hash_new_password(&Document::default(), "correct horse").await?;
    auth.update(snapshot("sip", &hash));
    for (name, password) in [("anna", "sip"), ("anna", ""), ("anna@acme", "correct horse")] {
        let refused = auth.log_in(name, "", password, None, NOW).await.expect_err(password);
        assert_eq!(refused.code(), Code::Unauthenticated);
    }
    let (user, token) = auth.log_in("anna", "", "correct horse", None, NOW).await?;
    auth.update(snapshot("another", &hash));
    auth.authenticate(&token, NOW)?;
    auth.reload(&user, NOW).map(drop)
}

#[tokio::test]
async fn no_password_logs_in_to_a_locked_account() -> Result<(), Status> {
    let auth = authenticator(snapshot("sip", ""));
    let mut locked =
        snapshot("sip", &auth.hash_new_password(&Document::default(), "correct horse").await?);
    assert!(locked.login_passwords.lock("anna", NOW));
    auth.update(locked);
    for password in ["sip", "correct horse", "!", ""] {
        let refused = auth.log_in("anna", "", password, None, NOW).await.expect_err(password);
        assert_eq!(refused.code(), Code::Unauthenticated);
    }
    Ok(())
}

#[tokio::test]
async fn only_the_changing_session_gets_a_grace_period() -> Result<(), Status> {
    let auth = authenticator(snapshot("sip", ""));
    let (user, changing) = auth.log_in("anna", "", "sip", None, NOW).await?;
    let (_, other) = auth.log_in("anna", "", "sip", None, NOW).await?;
    let change = auth.prepare_password_change(&user, "sip", "correct horse", None, NOW).await?;
    let fingerprint = password_fingerprint(&change.hash);
    assert!(auth.log_in_after_password_change(&user.session, &fingerprint, NOW)?.is_none());

    let mut changed = snapshot("sip", &change.hash);
    changed.revoked_sessions.revoke_with_grace("anna", change.session, NOW);
    let mut revoked_sessions = changed.revoked_sessions.clone();
    auth.update(changed);
    let replacement = auth.log_in_after_password_change(&user.session, &fingerprint, NOW)?;
    let (_, replacement) = replacement.expect("the node has the new password");
    let valid_at = |now_ms| {
        [&changing, &other, &replacement].map(|token| auth.authenticate(token, now_ms).is_ok())
    };
    assert_eq!(valid_at(NOW + 1_000), [true, false, true]);
    assert_eq!(valid_at(NOW + 60_000), [false, false, true]);

    revoked_sessions.revoke("anna".into(), 0, NOW + 1);
    auth.update(AuthConfigSnapshot { revoked_sessions, ..snapshot("sip", &change.hash) });
    assert_eq!(valid_at(NOW + 1_000), [false; 3], "a reset also ends the grace period");
    Ok(())
}

#[tokio::test]
async fn wrong_current_passwords_count_as_failed_logins() -> Result<(), Status> {
    let auth = authenticator(snapshot("sip", ""));
    let (user, _) = auth.log_in("anna", "", "sip", None, NOW).await?;
    let guess = || auth.prepare_password_change(&user, "guess", "correct horse", None, NOW);
    for _ in 0..10 {
        assert_eq!(guess().await.map_err(|status| status.code()), Err(Code::PermissionDenied));
    }
    assert_eq!(guess().await.map_err(|status| status.code()), Err(Code::ResourceExhausted));
    let refused = auth.log_in("anna", "", "sip", None, NOW).await.expect_err("the limit is shared");
    assert_eq!(refused.code(), Code::ResourceExhausted);
    Ok(())
}

#[tokio::test]
async fn sso_only_user_cannot_give_themselves_a_password() -> Result<(), Status> {
    let auth = authenticator(snapshot("", ""));
    let (user, _) = auth.log_in_as(TenantName::DEFAULT, "anna", NOW)?;
    let change = auth.prepare_password_change(&user, "", "correct horse", None, NOW).await;
    assert_eq!(change.map_err(|status| status.code()), Err(Code::FailedPrecondition));
    Ok(())
}

#[tokio::test]
async fn every_failed_login_takes_the_time_of_a_hash() {
    let auth = authenticator(snapshot("sip", ""));
    for name in ["anna", "nobody"] {
        let started = Instant::now();
        auth.log_in(name, "", "wrong", None, NOW).await.expect_err("the password is wrong");
        // No machine makes two passes over 19 MiB in a millisecond; a SIP digest takes microseconds.
        assert!(started.elapsed().as_millis() >= 1, "{name}");
    }
}

/// Starts 40 logins of `anna` at once, and returns how many ended with each of these codes.
async fn concurrent_logins(
    auth: &Authenticator,
    password: &'static str,
    codes: [Code; 2],
) -> [usize; 2] {
    let mut logins = tokio::task::JoinSet::new();
    for _ in 0..40 {
        let auth = auth.clone();
        logins.spawn(async move {
            let result = auth.log_in("anna", "", password, None, NOW).await;
            result.map_or_else(|status| status.code(), |_| Code::Ok)
        });
    }
    let results = logins.join_all().await;
    codes.map(|code| results.iter().filter(|result| **result == code).count())
}

#[tokio::test]
async fn waiting_logins_use_up_no_limit_and_concurrent_guesses_do() -> Result<(), Status> {
    let auth = authenticator(snapshot("", ""));
    auth.update(snapshot(
        "",
        &auth.hash_new_password(&Document::default(), "correct horse").await?,
    ));

    let correct = concurrent_logins(&auth, "correct horse", [Code::Ok, Code::ResourceExhausted]);
    assert_eq!(correct.await, [40, 0]);
    let wrong = concurrent_logins(&auth, "guess", [Code::Unauthenticated, Code::ResourceExhausted]);
    assert_eq!(wrong.await, [10, 30]);
    Ok(())
}

/// Returns a snapshot in which `anna` has the SIP password `sip` and this login name.
fn with_login_name(login_name: &str) -> AuthConfigSnapshot {
    let snapshot = snapshot("sip", "");
    let mut anna = snapshot.documents.find("Agent", "", "anna").cloned();
    if let Some(document::Kind::Agent(agent)) = anna.as_mut().and_then(|it| it.kind.as_mut()) {
        login_name.clone_into(&mut agent.login_name);
    }
    AuthConfigSnapshot { documents: Arc::new(anna.into_iter().collect()), ..snapshot }
}

#[tokio::test]
async fn login_name_can_change_without_ending_the_session() -> Result<(), Status> {
    let auth = authenticator(with_login_name("Anna@example.com"));
    let (user, token) = auth.log_in("anna@EXAMPLE.com", "", "sip", None, NOW).await?;
    assert_eq!(user.name, "anna");

    auth.update(with_login_name("berg@example.com"));
    assert_eq!(auth.authenticate(&token, NOW)?.login_name(), "berg@example.com");
    auth.log_in("anna@example.com", "", "sip", None, NOW).await.expect_err("the name has changed");
    auth.log_in("berg@example.com", "", "sip", None, NOW).await?;
    auth.log_in("anna", "", "sip", None, NOW).await.map(drop)
}

#[tokio::test]
async fn all_usernames_of_a_user_share_one_rate_limit() {
    let auth = authenticator(with_login_name("anna@example.com"));
    let mut code = Code::Unauthenticated;
    while code == Code::Unauthenticated {
        let refused = auth.log_in("ANNA@example.com", "", "wrong", None, NOW).await;
        code = refused.expect_err("the password is wrong").code();
    }
    let refused = auth.log_in("anna", "", "sip", None, NOW).await.expect_err("anna must wait");
    assert_eq!(refused.code(), Code::ResourceExhausted);
}

#[test]
fn sso_claim_matches_the_login_name_instead_of_the_name() {
    let auth = authenticator(with_login_name("a.berg@example.com"));
    let provider = proto::v1::Provider { domain: "example.com".into(), ..Default::default() };
    let matched = |claim: &str| {
        let (name, subject) = (claim.to_owned(), "1".to_owned());
        let account = proto::v1::OidcAccount { name, subject, is_verified: true };
        auth.match_account(TenantName::DEFAULT, &provider, &account).ok().map(|it| it.agent)
    };
    assert_eq!(matched("A.Berg@example.com").as_deref(), Some("anna"));
    assert_eq!(matched("anna@example.com"), None);
}

impl Authenticator {
    pub(crate) async fn log_in(
        &self,
        username: &str,
        page_tenant: &str,
        password: &str,
        from: Option<IpAddr>,
        now_ms: u64,
    ) -> Result<(AuthenticatedUser, String), Status> {
        let login = self.verify_login(username, page_tenant, password, from, now_ms).await;
        login.map_err(|failed| failed.status)?.begin_session(now_ms)
    }
}
