//! Temporary SIP credentials for WebRTC phones in the browser. The user name contains an expiry
//! time, and nodes and gateways derive the password from it and a shared secret. Neither is stored,
//! and the agent's permanent SIP password never reaches the browser.

use hmac::{Hmac, KeyInit as _, Mac as _};
use sha2::Sha256;

/// Separates the agent name from the expiry time in a SIP user name. An agent's name cannot contain
/// this character.
const EXPIRY_SEPARATOR: char = '~';

/// Returns the SIP user name for an agent's browser phone, which expires at `until_seconds` (Unix
/// time).
#[must_use]
pub fn user(agent: &str, until_seconds: u64) -> String {
    format!("{agent}{EXPIRY_SEPARATOR}{until_seconds}")
}

/// Splits a browser phone's SIP user name into the agent name and the expiry time. Returns `None`
/// for any other user name, such as that of a hardware phone.
#[must_use]
pub fn parse_user(user: &str) -> Option<(&str, u64)> {
    let (agent, until) = user.rsplit_once(EXPIRY_SEPARATOR)?;
    let is_plain = !agent.is_empty()
        && !until.starts_with('0')
        && until.bytes().all(|octet| octet.is_ascii_digit());
    Some((agent, until.parse().ok().filter(|_| is_plain)?))
}

/// Derives the SIP password for a browser phone's user name from the cluster-wide secret. `ended_at_ms`
/// is when the agent's credentials last ended, or 0 if they never have.
#[must_use]
pub fn password(secret: &[u8], user: &str, ended_at_ms: u64) -> String {
    let purpose = if ended_at_ms == 0 { "phone".into() } else { format!("phone {ended_at_ms}") };
    let mac = hmac(&derive_key(secret, &purpose), user.as_bytes());
    mac.iter().map(|octet| format!("{octet:02x}")).collect()
}

/// Derives a key for one purpose from the cluster-wide secret. The key reveals neither the secret
/// nor the keys for other purposes.
#[must_use]
pub fn derive_key(secret: &[u8], purpose: &str) -> [u8; 32] {
    hmac(secret, purpose.as_bytes())
}

fn hmac(key: &[u8], message: &[u8]) -> [u8; 32] {
    let mut mac = Hmac::<Sha256>::new_from_slice(key).expect("HMAC takes keys of any length");
    mac.update(message);
    mac.finalize().into_bytes().into()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn user_name_encodes_agent_and_expiry() {
        assert_eq!(user("anna", 1_766_620_800), "anna~1766620800");
        assert_eq!(parse_user("anna~1766620800"), Some(("anna", 1_766_620_800)));
        for other in [
            "anna",
            "anna~",
            "~1766620800",
            "anna~+1",
            "anna~01",
            "anna~1x",
            "anna~99999999999999999999999",
        ] {
            assert_eq!(parse_user(other), None, "{other}");
        }
    }

    #[test]
    fn password_depends_on_secret_user_and_end_of_credentials() {
        // The expected password was computed independently with openssl, in two steps: `key =
        // HMAC-SHA256(secret, "phone")`, then `HMAC-SHA256(key, user name)`.
        let expected = "8b724a3e044eb8a2ec963f72e57fa6e6ca3fae3fca3852c491d5cc82a0f41f77";
        assert_eq!(password(&[7; 32], "anna~1766620800", 0), expected);
        assert_ne!(password(&[7; 32], "anna~1766620801", 0), expected);
        assert_ne!(password(&[8; 32], "anna~1766620800", 0), expected);
        assert_ne!(password(&[7; 32], "anna~1766620800", 1), expected);
    }
}
