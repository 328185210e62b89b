//! Signs and authenticates recording links, which play one recording without a token (ADR 0131).
//!
//! No link is stored. Its signature covers the hash of the API token that created it, so the link
//! ends with that token, and its holder acts as that token.

use api_types::token_scopes::RECORDING_LINK_PREFIX as LINK_PREFIX;
use proto::v1::ApiToken;
use tonic::Status;

use super::{
    AuthConfigSnapshot, AuthenticatedUser, Authenticator,
    session_tokens::{constant_time_eq, hex},
};

/// The number of bytes of the token's hash by which a link finds its token.
const HASH_PREFIX_BYTES: usize = 8;
/// The number of hexadecimal digits in each field of a link.
const FIELD_DIGITS: usize = 16;

/// What a recording link gives access to.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct RecordingLinkClaims {
    /// The random ID under which the audit log shows the link.
    pub id: u64,
    /// The recording's ID.
    pub recording: u64,
    /// The ID of the recording's call. A recording with the same ID but another call is refused.
    pub call: u64,
    /// When the link expires, in Unix milliseconds.
    pub expires_at_ms: u64,
}

impl RecordingLinkClaims {
    /// Creates the claims of a new link.
    ///
    /// # Errors
    ///
    /// Fails if the operating system provides no random bytes.
    pub fn new(recording: u64, call: u64, expires_at_ms: u64) -> Result<Self, Status> {
        let mut id = [0; 8];
        getrandom::fill(&mut id)
            .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
        Ok(Self { id: u64::from_le_bytes(id), recording, call, expires_at_ms })
    }
}

/// Returns whether a credential is meant to be a recording link, without verifying it.
pub(crate) fn is_link(credential: &str) -> bool {
    // A session token starts with the agent's name, and is the only credential with a colon.
    credential.starts_with(LINK_PREFIX) && !credential.contains(':')
}

impl Authenticator {
    /// Returns the credential of a link that the user's API token creates.
    ///
    /// # Errors
    ///
    /// Fails if the user is not an API token.
    pub fn sign_recording_link(
        &self,
        user: &AuthenticatedUser,
        claims: &RecordingLinkClaims,
    ) -> Result<String, Status> {
        let token = user.api_token.as_ref();
        let token = token.ok_or_else(|| Status::internal("a recording link needs an API token"))?;
        Ok(self.current()?.signed_link(token, claims))
    }
}

impl AuthConfigSnapshot {
    /// Returns the creator of a link, limited to the link's recording.
    pub(crate) fn authenticate_recording_link(
        &self,
        link: &str,
        now_ms: u64,
    ) -> Result<AuthenticatedUser, Status> {
        let invalid = || {
            Status::unauthenticated(
                "the recording link is invalid, or its API token was revoked; ask for a new link",
            )
        };
        let (hash_prefix, claims) = parse(link).ok_or_else(invalid)?;
        let has_signed = |token: &&ApiToken| {
            constant_time_eq(self.signed_link(token, &claims).as_bytes(), link.as_bytes())
        };
        let mut candidates = self.api_tokens.with_hash_prefix(hash_prefix);
        let token = candidates.find(has_signed).ok_or_else(invalid)?;
        if now_ms >= claims.expires_at_ms {
            let why = "the recording link has expired; ask for a new link";
            return Err(Status::unauthenticated(why));
        }

        let creator = self.api_token_user(&token.sha256, now_ms)?;
        Ok(AuthenticatedUser { recording_link: Some(claims), ..creator })
    }

    fn signed_link(&self, token: &ApiToken, claims: &RecordingLinkClaims) -> String {
        let RecordingLinkClaims { id, recording, call, expires_at_ms } = claims;
        let hash_prefix = hex(token.sha256.get(..HASH_PREFIX_BYTES).unwrap_or_default());
        let text = format!(
            "{LINK_PREFIX}{hash_prefix}{id:016x}{recording:016x}{call:016x}{expires_at_ms:016x}"
        );
        let signature = self.keys.signature(&format!("{text}/{}", hex(&token.sha256)));
        text + &signature
    }
}

/// Returns the start of the token's hash and the claims, without verifying the signature.
fn parse(link: &str) -> Option<([u8; HASH_PREFIX_BYTES], RecordingLinkClaims)> {
    let fields = link.strip_prefix(LINK_PREFIX)?;
    let field = |index: usize| {
        let digits = fields.get(index * FIELD_DIGITS..(index + 1) * FIELD_DIGITS)?;
        u64::from_str_radix(digits, 16).ok()
    };
    let claims = RecordingLinkClaims {
        id: field(1)?,
        recording: field(2)?,
        call: field(3)?,
        expires_at_ms: field(4)?,
    };
    Some((field(0)?.to_be_bytes(), claims))
}
