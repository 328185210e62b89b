//! Sessions of the embedded phone, which runs in a frame of another web application.
//!
//! Its token is a copy of a login session that also names an origin. The copy keeps the session's ID
//! and epoch, so whatever ends the login session also ends the embedded one.

use api_types::TenantName;
use mtls::AccessRole;
use sha2::{Digest as _, Sha256};
use tonic::Status;

use crate::{AuthenticatedUser, Authenticator, SessionClaims, session_ended, tenant_settings};

impl Authenticator {
    /// Returns the origins that may embed a tenant's phone.
    pub fn embed_origins(&self, tenant: TenantName<&str>) -> Result<Vec<String>, Status> {
        let snapshot = self.current()?;
        let centre = tenant_settings(&snapshot.documents, tenant);
        Ok(centre.map(|centre| centre.embed_origins.clone()).unwrap_or_default())
    }

    /// Derives the session and the token for `tenant`'s phone in a page of `origin`.
    ///
    /// # Errors
    ///
    /// Fails if the user belongs to another tenant, or if the tenant does not list the origin.
    pub fn begin_embed_session(
        &self,
        user: &AuthenticatedUser,
        tenant: TenantName<&str>,
        origin: &str,
    ) -> Result<(AuthenticatedUser, String), Status> {
        if user.tenant.as_ref() != tenant {
            return Err(Status::permission_denied(
                "this phone belongs to another tenant; log in as a user of that tenant",
            ));
        }
        if !user.embed_origins().iter().any(|listed| listed == origin) {
            return Err(Status::permission_denied(
                "this origin may not embed the phone; add it to `embed_origins` in the Centre document",
            ));
        }

        let snapshot = self.current()?;
        let embed_origin_digest = Some(origin_digest(origin));
        let claims = SessionClaims { embed_origin_digest, ..user.session.clone() };
        let token = snapshot.keys.sign(&claims, &snapshot.signed_part(&user.document));
        let embedded = snapshot.user(claims, user.document.clone()).restrict_if_embedded()?;
        Ok((embedded, token))
    }
}

impl AuthenticatedUser {
    /// Returns the origin of the embedding page, if this is the session of an embedded phone.
    pub fn embed_origin(&self) -> Option<&str> {
        let digest = self.session.embed_origin_digest?;
        self.embed_origins().iter().map(String::as_str).find(|it| origin_digest(it) == digest)
    }

    /// Limits the session of an embedded phone to the agent role. Other sessions are unchanged.
    pub(crate) fn restrict_if_embedded(self) -> Result<Self, Status> {
        if self.session.embed_origin_digest.is_none() {
            return Ok(self);
        }
        // The other roles cannot take calls, so the agent role would add to their permissions.
        let takes_calls =
            matches!(self.role, AccessRole::Agent | AccessRole::Supervisor | AccessRole::Admin);
        if !takes_calls || self.embed_origin().is_none() {
            return Err(session_ended());
        }
        Ok(Self { role: AccessRole::Agent, ..self })
    }

    fn embed_origins(&self) -> &[String] {
        self.tenant_settings().map_or(&[], |centre| centre.embed_origins.as_slice())
    }
}

/// Shortens an origin, so that a token has a bounded length.
fn origin_digest(origin: &str) -> u64 {
    Sha256::digest(origin).iter().take(8).fold(0, |digest, byte| (digest << 8) | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use std::{collections::BTreeMap, sync::Arc};

    use proto::v1::{Agent, Centre, Document, UserRole, document::Kind};
    use tonic::Code;

    use super::*;
    use crate::{
        ApiTokenStore, AuthConfigSnapshot, LoginPasswords, NoticesAndWallboards, RevokedSessions,
        SESSION_LIFETIME_MS, SsoBindings, TokenSigningKeys,
    };

    const NOW: u64 = 1_766_620_800_000;
    const CRM: &str = "https://crm.example";

    fn ada(role: UserRole) -> Agent {
        Agent { name: "ada".into(), role: role.into(), ..Agent::default() }
    }

    fn snapshot(user: Agent, origin: &str) -> AuthConfigSnapshot {
        let embed_origins = vec![origin.to_owned()];
        let centre = Centre { name: "main".into(), embed_origins, ..Centre::default() };
        let documents = [Kind::Agent(user), Kind::Centre(Box::new(centre))]
            .map(|kind| Document { kind: Some(kind), ..Document::default() });
        AuthConfigSnapshot {
            documents: Arc::new(documents.into_iter().collect()),
            revoked_sessions: RevokedSessions::default(),
            desk_displays: NoticesAndWallboards::default(),
            login_passwords: LoginPasswords::default(),
            sso: SsoBindings::default(),
            accounts: Default::default(),
            api_tokens: ApiTokenStore::default(),
            keys: TokenSigningKeys::derive(&[7; 32]),
            cluster_version: cluster_version::LATEST_VERSION,
            suspended_tenants: Default::default(),
            tenants: BTreeMap::new(),
        }
    }

    /// Returns an admin's login session, and the token of their embedded phone.
    fn embedded_admin() -> Result<(Authenticator, AuthenticatedUser, String), Status> {
        let auth = Authenticator::new(|| ());
        auth.update(snapshot(ada(UserRole::Admin), CRM));
        let (admin, _) = auth.log_in_as(TenantName::new(""), "ada", NOW)?;
        let (_, token) = auth.begin_embed_session(&admin, TenantName::new("main"), CRM)?;
        Ok((auth, admin, token))
    }

    #[test]
    fn admin_has_only_the_agent_role_also_after_renewal() -> Result<(), Status> {
        let (auth, _, token) = embedded_admin()?;
        let user = auth.authenticate(&token, NOW)?;
        assert_eq!((user.role, user.embed_origin()), (AccessRole::Agent, Some(CRM)));
        assert_eq!(auth.reload(&user, NOW)?.role, AccessRole::Agent);

        let expiry = NOW + SESSION_LIFETIME_MS;
        let (_, renewed) = auth.renew_session(&user, 0, expiry - 1)?.expect("the renewal is due");
        assert!(auth.authenticate(&token, expiry).is_err());
        assert_eq!(auth.authenticate(&renewed, expiry)?.role, AccessRole::Agent);

        let unrestricted = token.replace(&format!(":{:x}", origin_digest(CRM)), "");
        assert!(auth.authenticate(&unrestricted, NOW).is_err(), "the origin is signed");
        Ok(())
    }

    #[test]
    fn token_is_issued_only_for_a_listed_origin_of_the_own_tenant() -> Result<(), Status> {
        let (auth, admin, _) = embedded_admin()?;
        for (tenant, origin) in [("", "https://other.example"), ("", ""), ("acme", CRM)] {
            let refused = auth.begin_embed_session(&admin, TenantName::new(tenant), origin);
            assert_eq!(refused.expect_err(origin).code(), Code::PermissionDenied);
        }
        Ok(())
    }

    #[test]
    fn token_ends_with_its_login_origin_role_or_account() -> Result<(), Status> {
        let (auth, admin, token) = embedded_admin()?;
        let user = auth.authenticate(&token, NOW)?;
        let mut logged_out = snapshot(ada(UserRole::Admin), CRM);
        logged_out.revoked_sessions.revoke("ada".into(), admin.session.id, NOW);
        let unlisted = snapshot(ada(UserRole::Admin), "https://other.example");
        let viewer = snapshot(ada(UserRole::Viewer), CRM);
        let deactivated = snapshot(Agent { deactivated: true, ..ada(UserRole::Admin) }, CRM);

        for (case, changed) in [logged_out, unlisted, viewer, deactivated].into_iter().enumerate() {
            auth.update(changed);
            assert!(auth.authenticate(&token, NOW).is_err(), "case {case}");
            assert!(auth.reload(&user, NOW).is_err(), "case {case}");
        }
        Ok(())
    }
}
