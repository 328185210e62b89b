//! Authenticates wallboard links. A link shows only its tenant's wallboard, needs no login and
//! stays valid until it is revoked.

use std::sync::Arc;

use api_types::TenantName;
use proto::v1::{Agent, Document, Notice, UserRole, Wallboard, WallboardLink, document};
use tonic::Status;

use super::{
    AuthConfigSnapshot, AuthenticatedUser, Authenticator, SessionClaims, role_in,
    session_tokens::TokenSigningKeys,
};

/// The prefix that distinguishes wallboard tokens from session tokens.
const TOKEN_PREFIX: &str = "tv-";
/// The prefix of the synthetic user name that a wallboard is logged in under. Agent names cannot
/// start with it, so the two never collide.
pub const WALLBOARD_USER_PREFIX: &str = "tv:";

/// Returns the link ID in a wallboard token, without verifying the token.
pub(crate) fn link_id(token: &str) -> Option<u64> {
    // A session token starts with the agent's name, which may look like a wallboard token. Only
    // session tokens contain a colon.
    if token.contains(':') {
        return None;
    }
    let (id, _) = token.strip_prefix(TOKEN_PREFIX)?.split_once('-')?;
    u64::from_str_radix(id, 16).ok()
}

/// Returns the access token for a wallboard link, signed with a key derived from the cluster secret
/// `secret`.
pub fn wallboard_token(secret: &[u8], row: &Wallboard) -> String {
    TokenSigningKeys::derive(secret).wallboard_token(row)
}

impl TokenSigningKeys {
    /// Returns a wallboard link's token. A link that was restored from a backup keeps its token
    /// from the original cluster.
    fn wallboard_token(&self, row: &Wallboard) -> String {
        if !row.token.is_empty() {
            return row.token.clone();
        }
        let id = format!("{TOKEN_PREFIX}{:016x}", row.id);
        let signature = self.signature(&id);
        format!("{id}-{signature}")
    }

    pub(crate) fn verify_wallboard_token(&self, row: &Wallboard, token: &str) -> bool {
        super::session_tokens::constant_time_eq(
            self.wallboard_token(row).as_bytes(),
            token.as_bytes(),
        )
    }
}

impl AuthConfigSnapshot {
    /// Returns the read-only user of a wallboard link, or `None` if the link is revoked.
    pub(crate) fn wallboard_user(&self, id: u64) -> Option<AuthenticatedUser> {
        let row = self.desk_displays.wallboard(id)?;
        let agent = Agent { role: UserRole::Viewer.into(), ..Agent::default() };
        let (tenant, title) = (row.tenant.clone(), row.name.clone());
        let document = Document {
            kind: Some(document::Kind::Agent(agent)),
            tenant,
            title,
            ..Document::default()
        };
        Some(AuthenticatedUser {
            name: format!("{WALLBOARD_USER_PREFIX}{}", row.name),
            tenant: TenantName::new(&row.tenant).into_owned(),
            role: role_in(&document),
            session: SessionClaims {
                name: String::new(),
                id,
                issued_ms: row.at_ms,
                until_ms: 0,
                epoch: 0,
                embed_origin_digest: None,
                method: None,
            },
            api_token: None,
            recording_link: None,
            document: Arc::new(document),
            documents: Arc::clone(&self.documents),
            reach: Default::default(),
        })
    }
}

impl AuthenticatedUser {
    /// Returns whether this user is a wallboard link rather than a person.
    pub fn is_wallboard(&self) -> bool {
        self.name.starts_with(WALLBOARD_USER_PREFIX)
    }
}

impl Authenticator {
    /// Returns a tenant's wallboard links with their tokens.
    pub fn wallboard_links(&self, tenant: TenantName<&str>) -> Result<Vec<WallboardLink>, Status> {
        let snapshot = self.current()?;
        let link = |row: &Wallboard| WallboardLink {
            name: row.name.clone(),
            token: snapshot.keys.wallboard_token(row),
            by: row.by.clone(),
            at_ms: row.at_ms,
        };
        Ok(snapshot.desk_displays.wallboards(tenant.wire_name()).map(link).collect())
    }

    /// Returns the current notices that the web application shows to a user, each with its author's
    /// display name.
    pub fn notices(&self, user: &AuthenticatedUser, now_ms: u64) -> Vec<(Notice, String)> {
        let Ok(snapshot) = self.current() else { return Vec::new() };
        let title =
            |by: &str| snapshot.find(by).map(|document| document.title.clone()).unwrap_or_default();
        let team =
            user.agent().map(|it| config::recorded_team(&user.document, it)).unwrap_or_default();
        let current = snapshot.desk_displays.notices(user.tenant.wire_name(), &team, now_ms);
        current.into_iter().map(|notice| (notice.clone(), title(&notice.by))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn session_of_an_agent_named_like_a_link_is_not_a_wallboard() {
        let keys = TokenSigningKeys::derive(&[7; 32]);
        let link = keys.wallboard_token(&Wallboard { id: 1, ..Wallboard::default() });
        assert_eq!(link_id(&link), Some(1));
        for name in ["tv-1-x", "tv-abc-", &link] {
            let claims = SessionClaims::new(name, 0, 0).expect("random bytes are available");
            assert_eq!(link_id(&keys.sign(&claims, &Document::default())), None, "{name}");
        }
    }
}
