//! Creates and parses the tokens in invitations and password reset links. A token is a random secret,
//! a dot and the agent's name.

use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use config::{DocumentKind, DocumentStore};
use proto::v1::{Document, PasswordLinkUser};
use sha2::{Digest as _, Sha256};
use tonic::Status;
use url::Url;

const SECRET_BYTES: usize = 24;

/// The token of a link.
pub(super) struct LinkToken(String);

impl LinkToken {
    pub(super) fn generate(agent: &str) -> Result<Self, Status> {
        let mut secret = [0; SECRET_BYTES];
        getrandom::fill(&mut secret)
            .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
        // The name is encoded too, because mail clients leave a trailing dot or dash out of a link.
        let agent: String = agent.bytes().map(|byte| format!("{byte:02x}")).collect();
        Ok(Self(format!("{}.{agent}", URL_SAFE_NO_PAD.encode(secret))))
    }

    pub(super) fn new(text: &str) -> Self {
        Self(text.to_owned())
    }

    /// Returns the agent's name that the token claims, or an empty string if it is malformed.
    pub(super) fn agent(&self) -> String {
        let hex = self.0.split_once('.').map_or("", |(_, agent)| agent);
        let byte = |at: usize| u8::from_str_radix(hex.get(at..at + 2)?, 16).ok();
        let bytes: Option<Vec<u8>> = (0..hex.len()).step_by(2).map(byte).collect();
        bytes.and_then(|bytes| String::from_utf8(bytes).ok()).unwrap_or_default()
    }

    pub(super) fn sha256(&self) -> Vec<u8> {
        Sha256::digest(&self.0).to_vec()
    }

    /// Returns the link, which is relative if there is no public URL. The token is in the fragment,
    /// which a browser sends to no server or proxy.
    pub(super) fn link(&self, public_url: Option<&str>) -> String {
        let fragment = format!("password={}", self.0);
        match public_url.and_then(|url| Url::parse(url).ok()) {
            Some(mut url) => {
                url.set_fragment(Some(&fragment));
                url.into()
            }
            None => format!("#{fragment}"),
        }
    }
}

/// Returns the name of a user's document.
pub(super) fn user_name(user: &Document) -> &str {
    DocumentKind::of(user).map_or("", |(_, name)| name)
}

/// Returns what a user enters to log in, and their display name.
pub(super) fn link_user(documents: &DocumentStore, user: &Document) -> PasswordLinkUser {
    PasswordLinkUser { login: documents.username_of(user), title: user.title.clone() }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn link_starts_with_the_public_url_and_carries_the_user() {
        let token = LinkToken::generate("anna.berg+1").expect("random bytes are available");
        let link = token.link(Some("https://desk.example#old"));
        let text = link.strip_prefix("https://desk.example/#password=").expect("the URL matches");
        assert_eq!(LinkToken::new(text).agent(), "anna.berg+1");
        assert_eq!(LinkToken::new(text).sha256(), token.sha256());
        assert_eq!(token.link(None), format!("#password={text}"));

        for malformed in ["", ".", "a.6", "a.é1", "a.ff"] {
            assert_eq!(LinkToken::new(malformed).agent(), "");
        }
    }
}
