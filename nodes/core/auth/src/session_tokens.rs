//! Signed session tokens, which every node can verify and none stores. The signature also covers
//! the tenant and the password digests, so changing either ends existing sessions.

use hmac::{Hmac, KeyInit as _, Mac as _};
use mtls::phone_credentials;
use proto::v1::{Agent, Document, PhoneLogin, document};
use sha2::Sha256;
use tonic::Status;

use crate::login_policy::{LoginMethod, SessionLimits};
use crate::revoked_sessions::{CLOCK_SKEW_MS, SESSION_LIFETIME_MS};

/// Under an idle timeout, a token is replaced if that extends it by this much.
const RENEWAL_MS_MIN: u64 = 30_000;
/// Maximum length of a valid session token.
const TOKEN_CHARS_MAX: usize = 256;
/// Maximum length of a password in characters.
const PASSWORD_CHARS_MAX: usize = config::limits::PASSWORD_CHARS_MAX;

/// The contents of a session token. Times are Unix milliseconds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct SessionClaims {
    /// The user's agent name.
    pub name: String,
    /// The ID by which this session can be revoked. It stays the same on renewal.
    pub id: u64,
    /// When the user logged in.
    pub issued_ms: u64,
    /// When the session expires.
    pub until_ms: u64,
    /// The user's revocation epoch at login. Revoking all of the user's sessions raises the epoch,
    /// which invalidates this token. See [`RevokedSessions`](crate::RevokedSessions).
    pub epoch: u64,
    /// For the token of an embedded phone, a digest of the origin for which it was issued.
    pub embed_origin_digest: Option<u64>,
    /// How the user logged in. Sessions from before cluster version 16 do not say.
    pub method: Option<LoginMethod>,
}

impl SessionClaims {
    /// Creates a session with a random ID.
    pub(crate) fn new(name: &str, known: u64, now_ms: u64) -> Result<Self, Status> {
        let mut id = [0; 8];
        getrandom::fill(&mut id)
            .map_err(|_| Status::internal("cannot get random bytes from the operating system"))?;
        // Never use 0 as a session ID, because revoking session 0 means revoking all of the user's
        // sessions.
        let id = u64::from_le_bytes(id).max(1);
        Ok(Self {
            name: name.to_owned(),
            id,
            issued_ms: now_ms,
            until_ms: now_ms + SESSION_LIFETIME_MS,
            epoch: known,
            embed_origin_digest: None,
            method: None,
        })
    }

    /// Parses a token without verifying its signature.
    pub(crate) fn parse(token: &str) -> Option<Self> {
        let (text, _) = token.rsplit_once(':').filter(|_| token.len() <= TOKEN_CHARS_MAX)?;
        let (numbers, last) = text.rsplit_once(':')?;
        let method = LoginMethod::parse(last);
        let mut parts = if method.is_some() { numbers } else { text }.split(':');
        let name = parts.next()?.to_owned();
        let mut number = || u64::from_str_radix(parts.next()?, 16).ok();
        let claims = Self {
            name,
            id: number()?,
            issued_ms: number()?,
            until_ms: number()?,
            epoch: number()?,
            embed_origin_digest: number(),
            method,
        };
        // Accept only the canonical spelling of a token. Formatting the parsed fields must
        // reproduce the input, which rules out variants such as numbers with leading zeros.
        (claims.text() == text).then_some(claims)
    }

    fn text(&self) -> String {
        let Self { name, id, issued_ms, until_ms, epoch: known, embed_origin_digest, method } =
            self;
        let method = method.map(|method| format!(":{}", method.word())).unwrap_or_default();
        let origin = embed_origin_digest.map(|digest| format!(":{digest:x}")).unwrap_or_default();
        format!("{name}:{id:x}:{issued_ms:x}:{until_ms:x}:{known:x}{origin}{method}")
    }

    /// Returns whether the session has not expired yet. One that would outlast a revocation was issued
    /// while the time was ahead, and does not count.
    pub const fn is_valid_at(&self, now_ms: u64) -> bool {
        now_ms < self.until_ms && self.until_ms - now_ms <= SESSION_LIFETIME_MS + CLOCK_SKEW_MS
    }

    /// Returns a copy of the session with a new expiry time, if that is due. Without an idle timeout, it
    /// is due when the token is halfway to its expiry. `idle_ms` is the time since the last activity.
    pub(crate) fn renewed(&self, limits: SessionLimits, idle_ms: u64, now_ms: u64) -> Option<Self> {
        let latest_ms = (now_ms + limits.token_ms()).min(self.issued_ms + limits.total_ms);
        let (until_ms, is_due) = match limits.idle_ms {
            // The token is older than the timeout.
            Some(_) if self.until_ms > latest_ms + CLOCK_SKEW_MS => (latest_ms, true),
            // An idle tab must not shorten the session that it shares with an active one.
            Some(timeout_ms) => {
                let until_ms = (now_ms + timeout_ms).saturating_sub(idle_ms).min(latest_ms);
                (until_ms, until_ms >= self.until_ms + RENEWAL_MS_MIN)
            }
            None => {
                let is_halfway = self.until_ms.saturating_sub(now_ms) < SESSION_LIFETIME_MS / 2;
                (latest_ms, is_halfway && latest_ms > self.until_ms)
            }
        };
        is_due.then(|| Self { until_ms, ..self.clone() })
    }
}

/// The keys for session, SSO, wallboard and phone credentials, derived from the cluster secret.
pub struct TokenSigningKeys {
    secret: Vec<u8>,
    sessions: [u8; 32],
    sso: [u8; 32],
}

impl TokenSigningKeys {
    /// Derives the keys from the cluster secret.
    #[must_use]
    pub fn derive(secret: &[u8]) -> Self {
        let [sessions, sso] =
            ["sessions", "log-ins"].map(|purpose| phone_credentials::derive_key(secret, purpose));
        Self { secret: secret.to_vec(), sessions, sso }
    }

    /// Returns the signed token for a session of the agent whose configuration is `document`.
    pub(crate) fn sign(&self, claims: &SessionClaims, document: &Document) -> String {
        let text = claims.text();
        let mac = self.mac(&text, document).finalize().into_bytes();
        format!("{text}:{}", hex(&mac))
    }

    /// Returns whether the token is signed for this agent and the agent's current password.
    pub(crate) fn verify(&self, token: &str, claims: &SessionClaims, document: &Document) -> bool {
        // Only the exact spelling is valid, because the desk's rate limits are per token.
        constant_time_eq(self.sign(claims, document).as_bytes(), token.as_bytes())
    }

    /// Returns the HMAC of a text in hexadecimal.
    pub(crate) fn signature(&self, text: &str) -> String {
        hex(&new_mac(&self.sessions).chain_update(text).finalize().into_bytes())
    }

    /// Derives a secret for an SSO login by computing an HMAC of its OAuth `state` value. `what` is
    /// a label that selects the secret: the PKCE verifier, the nonce or the signature.
    pub(crate) fn derive_sso_value(&self, what: &str, state: &str) -> String {
        let mac = new_mac(&self.sso).chain_update(what).chain_update([0_u8]).chain_update(state);
        hex(&mac.finalize().into_bytes())
    }

    fn mac(&self, text: &str, document: &Document) -> Hmac<Sha256> {
        let mut mac = new_mac(&self.sessions);
        // End each text with a zero byte, so that different inputs can never produce the same HMAC
        // input. The texts contain no zero bytes, and the password digests that follow have fixed
        // lengths.
        for part in [text, &document.tenant] {
            mac.update(part.as_bytes());
            mac.update(&[0]);
        }
        if let Some(document::Kind::Agent(agent)) = &document.kind {
            mac.update(&agent.ha1_md5);
            mac.update(&agent.ha1_sha256);
        }
        mac
    }

    /// Returns SIP credentials that expire at the given Unix time in seconds.
    pub(crate) fn phone(&self, agent: &Agent, reset_at_ms: u64, until_seconds: u64) -> PhoneLogin {
        let user = phone_credentials::user(&agent.name, until_seconds);
        let ended_at_ms = agent.ended_credentials.as_ref().map_or(0, |ended| ended.at_ms);
        let password =
            phone_credentials::password(&self.secret, &user, ended_at_ms.max(reset_at_ms));
        PhoneLogin { user, password, ice_servers: Vec::new() }
    }
}

/// Encodes bytes as lowercase hexadecimal.
pub(crate) fn hex(octets: &[u8]) -> String {
    octets.iter().fold(String::new(), |text, octet| format!("{text}{octet:02x}"))
}

fn new_mac(key: &[u8; 32]) -> Hmac<Sha256> {
    Hmac::new_from_slice(key).expect("HMAC takes keys of any length")
}

/// Returns whether the password is the agent's. It takes the same time for an unknown agent.
pub(crate) fn verify_password(agent: Option<&Agent>, name: &str, password: &str) -> bool {
    if password.chars().nth(PASSWORD_CHARS_MAX).is_some() {
        return false;
    }
    let (md5, sha256) = config::hash_password(name, config::REALM, password);
    let placeholder = Agent::default();
    let known = agent.unwrap_or(&placeholder);
    // Compare against the agent's SHA-256 password digest if there is one, and otherwise against
    // the MD5 digest. An agent's configuration may supply only one of the two.
    let (known, given) = if known.ha1_sha256.is_empty() {
        (&known.ha1_md5, md5)
    } else {
        (&known.ha1_sha256, sha256)
    };
    let is_equal = constant_time_eq(known, &given);
    is_equal && !known.is_empty()
}

/// Compares two byte strings in constant time.
pub(crate) fn constant_time_eq(one: &[u8], other: &[u8]) -> bool {
    let mac = |bytes: &[u8]| new_mac(&[0; 32]).chain_update(bytes);
    mac(one).verify_slice(&mac(other).finalize().into_bytes()).is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NOW: u64 = 1_766_620_800_000;

    fn anna(password: &str) -> Document {
        let (ha1_md5, ha1_sha256) = config::hash_password("anna", config::REALM, password);
        let agent = Agent { name: "anna".into(), ha1_md5, ha1_sha256, ..Agent::default() };
        Document { kind: Some(document::Kind::Agent(agent)), ..Document::default() }
    }

    fn agent(document: &Document) -> Agent {
        if let Some(document::Kind::Agent(agent)) = &document.kind {
            agent.clone()
        } else {
            panic!("the document is not an agent")
        }
    }

    #[test]
    fn only_activity_extends_a_session_with_an_idle_timeout() {
        const MINUTE: u64 = 60_000;
        let limits = SessionLimits { idle_ms: Some(15 * MINUTE), total_ms: 60 * MINUTE };
        let claims = SessionClaims::new("anna", 0, NOW).expect("there are random bytes");
        let claims = claims.renewed(limits, 0, NOW).expect("an older token is cut to the timeout");
        let expiry = |idle, now| {
            claims
                .renewed(limits, idle * MINUTE, NOW + now * MINUTE)
                .map(|it| (it.until_ms - NOW) / MINUTE)
        };
        assert_eq!(
            [expiry(10, 10), expiry(99, 10), expiry(4, 10), expiry(0, 50)],
            [None, None, Some(21), Some(60)]
        );
    }

    #[test]
    fn only_an_unmodified_session_token_verifies() {
        let (keys, anna) = (TokenSigningKeys::derive(&[7; 32]), anna("secret"));
        let claims = SessionClaims::new("anna", 3, NOW).expect("random bytes are available");
        let token = keys.sign(&claims, &anna);
        assert!(
            token.bytes().all(|octet| octet.is_ascii_alphanumeric() || octet == b':'),
            "{token}"
        );
        assert_eq!(SessionClaims::parse(&token), Some(claims.clone()));
        assert!(keys.verify(&token, &claims, &anna));
        let (text, signature) = token.rsplit_once(':').expect("the token has a signature");
        assert!(!keys.verify(&format!("{text}:{}", signature.to_uppercase()), &claims, &anna));
        assert!(!TokenSigningKeys::derive(&[8; 32]).verify(&token, &claims, &anna));
        assert!(
            !keys.verify(&token, &claims, &self::anna("another")),
            "a password change invalidates the token"
        );
        assert!(!keys.verify(&token, &claims, &Document { tenant: "acme".into(), ..anna.clone() }));
        for at in 0..token.len() {
            let mut other = token.clone().into_bytes();
            other[at] = if other[at] == b'1' { b'2' } else { b'1' };
            let other = String::from_utf8(other).expect("the token is valid UTF-8");
            let verified = SessionClaims::parse(&other)
                .is_some_and(|claims| keys.verify(&other, &claims, &anna));
            assert!(!verified, "{other}");
        }
        for invalid in [
            "",
            ":",
            "anna",
            "anna:1:2:3:4",
            "anna:+1:2:3:4:",
            "anna:01:2:3:4:ab",
            &"x:".repeat(1_000),
        ] {
            assert!(
                SessionClaims::parse(invalid)
                    .is_none_or(|claims| !keys.verify(invalid, &claims, &anna)),
                "{invalid}"
            );
        }
    }

    #[test]
    fn session_renews_at_half_life_up_to_a_limit() {
        let claims = SessionClaims::new("anna", 0, NOW).expect("random bytes are available");
        assert!(
            claims.is_valid_at(NOW + SESSION_LIFETIME_MS - 1)
                && !claims.is_valid_at(NOW + SESSION_LIFETIME_MS)
        );
        assert_eq!(claims.renewed(SessionLimits::of(None), 0, NOW + SESSION_LIFETIME_MS / 2), None);
        let later = claims
            .renewed(SessionLimits::of(None), 0, NOW + SESSION_LIFETIME_MS / 2 + 1)
            .expect("the session is renewed");
        assert_eq!(
            (later.id, later.until_ms),
            (claims.id, NOW + SESSION_LIFETIME_MS / 2 + 1 + SESSION_LIFETIME_MS)
        );
        let mut last = later;
        while let Some(next) = last.renewed(SessionLimits::of(None), 0, last.until_ms - 1) {
            last = next;
        }
        assert_eq!(last.until_ms, NOW + 7 * 24 * 3_600_000);
    }

    #[test]
    fn password_verifies_against_either_digest() {
        let both_digests = agent(&anna("secret"));
        let md5 = Agent { ha1_sha256: Vec::new(), ..both_digests.clone() };
        let sha256 = Agent { ha1_md5: Vec::new(), ..both_digests.clone() };
        for known in [&both_digests, &md5, &sha256] {
            assert!(verify_password(Some(known), "anna", "secret"));
            assert!(
                !verify_password(Some(known), "anna", "Secret")
                    && !verify_password(Some(known), "anna", "")
            );
        }
        assert!(
            !verify_password(None, "anna", "secret")
                && !verify_password(Some(&Agent::default()), "anna", "")
        );
        assert!(!verify_password(Some(&both_digests), "anna", &"x".repeat(100_000)));
    }
}
