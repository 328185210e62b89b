//! Authenticates web chat visitors: their origin, their visitor token, and the identity that a
//! website has signed (ADR 0143).
//!
//! No token is stored. The checks read only this node's copy of the configuration, so a flood of
//! invalid requests never reaches the thread that routes calls.

mod signed_identity;

use std::sync::Arc;

use api_types::TenantName;
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use prost::Message as _;
use proto::v1::{ChatSettings, ChatTokenClaims, ChatVisitor, InboxType, document};
use tonic::Status;

use super::{
    AuthConfigSnapshot, Authenticator,
    session_tokens::{constant_time_eq, hex},
};

/// How long an anonymous visitor can return to a chat. Each new session renews the token.
const ANONYMOUS_LIFETIME_MS: u64 = 30 * 24 * 3_600_000;
/// How long a token outlasts the signed identity for which it was issued.
const SIGNED_LIFETIME_MS: u64 = 12 * 3_600_000;

/// A chat inbox that accepts a request's origin.
pub struct ChatInbox {
    /// The inbox's tenant.
    pub tenant: TenantName,
    /// The tenant's number.
    pub tenant_number: u32,
    /// The inbox's name.
    pub name: String,
    /// The widget's settings.
    pub settings: ChatSettings,
    config: Arc<AuthConfigSnapshot>,
}

impl Authenticator {
    /// Returns the inbox to which a visitor writes.
    ///
    /// # Errors
    ///
    /// Fails if there is no such chat inbox, or if it does not list the visitor's origin.
    pub fn chat_inbox(&self, visitor: &ChatVisitor) -> Result<ChatInbox, Status> {
        let config = self.current()?;
        let unknown = || {
            Status::not_found(
                "there is no such chat inbox; check `data-tenant` and `data-inbox` in the script tag",
            )
        };
        let tenant = TenantName::new(&visitor.tenant).into_owned();
        let tenant_number = *config.tenants.get(&tenant).ok_or_else(unknown)?;
        config.require_active(tenant.as_ref()).map_err(|_| unknown())?;
        let found = config.documents.find("Inbox", tenant.wire_name(), &visitor.inbox);
        let inbox = match found.and_then(|document| document.kind.as_ref()) {
            Some(document::Kind::Inbox(inbox)) if inbox.r#type() == InboxType::Chat => inbox,
            _ => return Err(unknown()),
        };

        // Only browsers send an origin. Any other client could invent one.
        let is_listed = inbox.origins.iter().any(|it| it.eq_ignore_ascii_case(&visitor.origin));
        if !is_listed && !visitor.origin.is_empty() {
            return Err(Status::permission_denied(
                "this website may not use the chat; add its origin to the Inbox's `origins`",
            ));
        }
        let settings = inbox.chat.clone().unwrap_or_default();
        Ok(ChatInbox { tenant, tenant_number, name: visitor.inbox.clone(), settings, config })
    }
}

impl ChatInbox {
    /// Returns the claims of a visitor token.
    ///
    /// # Errors
    ///
    /// Fails if the token was not issued for this inbox, has expired, or lacks a required identity.
    pub fn authenticate(&self, token: &str, now_ms: u64) -> Result<ChatTokenClaims, Status> {
        let invalid = || {
            Status::unauthenticated(
                "the visitor token is invalid or has expired; open a new session",
            )
        };
        let (payload, signature) = token.split_once('.').ok_or_else(invalid)?;
        if !constant_time_eq(self.signature(payload).as_bytes(), signature.as_bytes()) {
            return Err(invalid());
        }
        let payload = URL_SAFE_NO_PAD.decode(payload).map_err(|_| invalid())?;
        let claims = ChatTokenClaims::decode(payload.as_slice()).map_err(|_| invalid())?;
        if now_ms >= claims.expires_ms {
            return Err(invalid());
        }
        if claims.external_id.is_empty() {
            self.allow_anonymous()?;
        }
        Ok(claims)
    }

    /// Returns the visitor token with these claims.
    #[must_use]
    pub fn sign(&self, claims: &ChatTokenClaims) -> String {
        let payload = URL_SAFE_NO_PAD.encode(claims.encode_to_vec());
        format!("{payload}.{}", self.signature(&payload))
    }

    /// Renews an anonymous visitor's token. Any other token, such as that of a user who has logged
    /// out, is replaced with a new visitor's.
    ///
    /// # Errors
    ///
    /// Fails if the inbox requires a signed identity.
    pub fn anonymous_visitor(&self, token: &str, now_ms: u64) -> Result<ChatTokenClaims, Status> {
        self.allow_anonymous()?;
        let expires_ms = now_ms + ANONYMOUS_LIFETIME_MS;
        if let Ok(claims) = self.authenticate(token, now_ms)
            && claims.external_id.is_empty()
        {
            return Ok(ChatTokenClaims { expires_ms, ..claims });
        }
        let mut id = [0; 16];
        getrandom::fill(&mut id)
            .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
        let address = format!("visitor-{}", hex(&id));
        Ok(ChatTokenClaims { address, expires_ms, ..ChatTokenClaims::default() })
    }

    /// Returns the claims, without a conversation, of the visitor whom a website's JWT describes.
    ///
    /// # Errors
    ///
    /// Fails if the JWT is not signed with `secret`, has expired or has an invalid claim.
    pub fn signed_visitor(
        &self,
        identity: &str,
        secret: &str,
        now_ms: u64,
    ) -> Result<ChatTokenClaims, Status> {
        let claims = signed_identity::verify(identity, secret, now_ms / 1_000)
            .map_err(|why| Status::unauthenticated(format!("the identity is invalid: {why}")))?;
        let country = self.config.documents.country_of(self.tenant.wire_name());
        let phone = match claims.phone.as_str() {
            "" => String::new(),
            phone => api_types::sms::normalise_number(phone, country.as_ref()),
        };
        let address = format!("user-{}", claims.external_id);
        Ok(ChatTokenClaims { address, phone, expires_ms: now_ms + SIGNED_LIFETIME_MS, ..claims })
    }

    /// Returns an agent's display name, or an empty string. Visitors never see a login name.
    #[must_use]
    pub fn agent_title(&self, agent: &str) -> String {
        self.config.documents.title("Agent", self.tenant.wire_name(), agent).to_owned()
    }

    fn allow_anonymous(&self) -> Result<(), Status> {
        match self.settings.identity_required {
            true => Err(Status::unauthenticated("this chat requires a signed identity; log in")),
            false => Ok(()),
        }
    }

    /// The tenant's number keeps a deleted tenant's tokens out of a new tenant of the same name.
    fn signature(&self, payload: &str) -> String {
        let (tenant, number) = (self.tenant.display_name(), self.tenant_number);
        self.config.keys.signature(&format!("chat/{tenant}/{number}/{}/{payload}", self.name))
    }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use super::*;
    use crate::TokenSigningKeys;

    fn inbox(tenant_number: u32, name: &str) -> ChatInbox {
        let config = AuthConfigSnapshot {
            documents: Arc::default(),
            revoked_sessions: crate::RevokedSessions::default(),
            desk_displays: crate::NoticesAndWallboards::default(),
            login_passwords: crate::LoginPasswords::default(),
            sso: crate::SsoBindings::default(),
            accounts: Default::default(),
            api_tokens: crate::ApiTokenStore::default(),
            keys: TokenSigningKeys::derive(&[7; 32]),
            cluster_version: 15,
            suspended_tenants: Default::default(),
            tenants: BTreeMap::new(),
        };
        ChatInbox {
            tenant: TenantName::new("acme").into_owned(),
            tenant_number,
            name: name.to_owned(),
            settings: ChatSettings::default(),
            config: Arc::new(config),
        }
    }

    #[test]
    fn token_is_bound_to_its_tenant_inbox_and_lifetime() -> Result<(), Status> {
        let mut website = inbox(1, "website");
        let claims = website.anonymous_visitor("", 0)?;
        let token = website.sign(&claims);
        assert_eq!(website.authenticate(&token, 1)?, claims);
        assert_eq!(website.anonymous_visitor(&token, 1)?.address, claims.address);

        assert!(website.authenticate(&token, ANONYMOUS_LIFETIME_MS).is_err());
        assert!(inbox(2, "website").authenticate(&token, 1).is_err());
        assert!(inbox(1, "portal").authenticate(&token, 1).is_err());
        let other = website.sign(&ChatTokenClaims { conversation: 7, ..claims });
        let parts = other.split_once('.').zip(token.split_once('.'));
        let ((payload, _), (_, signature)) = parts.expect("a token has two parts");
        assert!(website.authenticate(&format!("{payload}.{signature}"), 1).is_err());

        website.settings.identity_required = true;
        assert!(website.authenticate(&token, 1).is_err());
        assert!(website.anonymous_visitor("", 1).is_err());
        Ok(())
    }

    #[test]
    fn logged_out_user_becomes_a_new_visitor() -> Result<(), Status> {
        let website = inbox(1, "website");
        let user = ChatTokenClaims {
            address: "user-7".into(),
            external_id: "7".into(),
            conversation: 9,
            expires_ms: 2,
            ..ChatTokenClaims::default()
        };
        let visitor = website.anonymous_visitor(&website.sign(&user), 1)?;
        assert!(visitor.address.starts_with("visitor-") && visitor.conversation == 0);
        Ok(())
    }
}
