//! Verifies SIP digest authentication (RFC 2617, 7616, 8760). Nonces are stateless, so any gateway
//! can verify one that another gateway issued.
//!
//! Only HA1 password hashes are needed. An unknown user gets the same result as a wrong password.

use hmac::{Hmac, KeyInit as _, Mac};
use md5::Md5;
use sha2::{Digest, Sha256};

use crate::public_types::{DigestHa1, TimestampMs};

/// Maximum time by which a nonce may lie in the future, because the clocks of gateways differ.
const CLOCK_SKEW_MS: u64 = 30_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DigestAlgorithm {
    Sha256,
    Md5,
}

/// Parameters of an `Authorization: Digest` header.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct DigestCredentials {
    pub(crate) username: String,
    pub(crate) realm: String,
    pub(crate) nonce: String,
    pub(crate) uri: String,
    pub(crate) response: String,
    pub(crate) algorithm: String,
    pub(crate) qop: String,
    pub(crate) nc: String,
    pub(crate) cnonce: String,
}

/// Result of verifying digest credentials.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum DigestVerdict {
    Valid,
    /// The credentials are correct but the nonce has expired, so the client can retry without
    /// asking the user.
    Stale,
    Invalid,
}

impl DigestCredentials {
    /// Parses a header value. Returns `None` if the scheme is not Digest or a parameter is
    /// repeated.
    pub(crate) fn parse(value: &str) -> Option<Self> {
        let (scheme, rest) = value.trim().split_once(|c: char| c.is_ascii_whitespace())?;
        if !scheme.eq_ignore_ascii_case("digest") {
            return None;
        }
        let mut credentials = Self::default();
        for part in crate::raw_headers::split_list(rest.as_bytes()) {
            let (name, value) = std::str::from_utf8(part).ok()?.split_once('=')?;
            let slot = match name.trim().to_ascii_lowercase().as_str() {
                "username" => &mut credentials.username,
                "realm" => &mut credentials.realm,
                "nonce" => &mut credentials.nonce,
                "uri" => &mut credentials.uri,
                "response" => &mut credentials.response,
                "algorithm" => &mut credentials.algorithm,
                "qop" => &mut credentials.qop,
                "nc" => &mut credentials.nc,
                "cnonce" => &mut credentials.cnonce,
                _ => continue,
            };
            if !slot.is_empty() {
                return None;
            }
            *slot = unquote(value.trim());
        }
        Some(credentials)
    }

    /// Verifies the credentials against an agent's HA1. For an unknown user, pass `None`: the check
    /// takes the same time and returns `Invalid`.
    pub(crate) fn verify(
        &self,
        secret: &[u8; 32],
        realm: &str,
        method: &str,
        ha1: Option<&DigestHa1>,
        now: TimestampMs,
        nonce_lifetime_ms: u64,
    ) -> DigestVerdict {
        let algorithm = match self.algorithm.to_ascii_uppercase().as_str() {
            "SHA-256" => DigestAlgorithm::Sha256,
            "MD5" | "" => DigestAlgorithm::Md5,
            _ => return DigestVerdict::Invalid,
        };
        let has_nonce_count = self.nc.len() == 8
            && self.nc.bytes().all(|b| b.is_ascii_hexdigit())
            && !self.cnonce.is_empty();
        let well_formed =
            self.realm == realm && self.qop.eq_ignore_ascii_case("auth") && has_nonce_count;
        let dummy_ha1 = DigestHa1 { md5: [0; 16], sha256: [0; 32], tenant: 0 };
        let known = ha1.is_some();
        let ha1 = ha1.unwrap_or(&dummy_ha1);
        let ha1 = match algorithm {
            DigestAlgorithm::Sha256 => hex(&ha1.sha256),
            DigestAlgorithm::Md5 => hex(&ha1.md5),
        };
        let ha2 = hash(algorithm, &[method, ":", &self.uri]);
        let expected = hash(
            algorithm,
            &[&ha1, ":", &self.nonce, ":", &self.nc, ":", &self.cnonce, ":auth:", &ha2],
        );
        let same =
            constant_time_eq(expected.as_bytes(), self.response.to_ascii_lowercase().as_bytes());
        let Some(issued_at) = nonce_time(secret, &self.nonce) else {
            return DigestVerdict::Invalid;
        };
        if !(same && known && well_formed) {
            return DigestVerdict::Invalid;
        }
        let fresh = issued_at <= now.0.saturating_add(CLOCK_SKEW_MS)
            && now.0.saturating_sub(issued_at) <= nonce_lifetime_ms;
        if fresh { DigestVerdict::Valid } else { DigestVerdict::Stale }
    }
}

/// Returns a nonce that consists of a timestamp and its MAC.
pub(crate) fn nonce(secret: &[u8; 32], now: TimestampMs) -> String {
    format!("{:012x}{}", now.0 & 0xffff_ffff_ffff, nonce_mac(secret, now.0 & 0xffff_ffff_ffff))
}

fn nonce_time(secret: &[u8; 32], nonce: &str) -> Option<u64> {
    let (time, mac) = nonce.split_at_checked(12)?;
    if !time.bytes().all(|b| b.is_ascii_hexdigit()) {
        return None;
    }
    let time = u64::from_str_radix(time, 16).ok()?;
    constant_time_eq(nonce_mac(secret, time).as_bytes(), mac.as_bytes()).then_some(time)
}

fn nonce_mac(secret: &[u8; 32], time: u64) -> String {
    let Ok(mut mac) = Hmac::<Sha256>::new_from_slice(secret) else { return String::new() };
    mac.update(b"nonce");
    mac.update(&time.to_be_bytes());
    hex(&mac.finalize().into_bytes()[..16])
}

/// Returns the SHA-256 and MD5 challenges, the stronger one first (RFC 8760 section 2.4).
pub(crate) fn challenges(
    secret: &[u8; 32],
    realm: &str,
    now: TimestampMs,
    stale: bool,
) -> [String; 2] {
    let nonce = nonce(secret, now);
    let stale = if stale { ", stale=true" } else { "" };
    ["SHA-256", "MD5"].map(|algorithm| {
        format!("Digest realm=\"{realm}\", nonce=\"{nonce}\", algorithm={algorithm}, qop=\"auth\"{stale}")
    })
}

pub(crate) fn unquote(value: &str) -> String {
    let Some(inner) = value.strip_prefix('"').and_then(|rest| rest.strip_suffix('"')) else {
        return value.to_owned();
    };
    let mut out = String::with_capacity(inner.len());
    let mut chars = inner.chars();
    while let Some(c) = chars.next() {
        out.extend(if c == '\\' { chars.next() } else { Some(c) });
    }
    out
}

pub(crate) fn hash(algorithm: DigestAlgorithm, parts: &[&str]) -> String {
    fn run<D: Digest>(parts: &[&str]) -> String {
        let mut digest = D::new();
        for part in parts {
            digest.update(part.as_bytes());
        }
        hex(&digest.finalize())
    }
    match algorithm {
        DigestAlgorithm::Sha256 => run::<Sha256>(parts),
        DigestAlgorithm::Md5 => run::<Md5>(parts),
    }
}

/// Returns `H(A1)` (RFC 7616) as MD5 and as SHA-256.
pub(crate) fn ha1(user: &str, realm: &str, password: &str) -> ([u8; 16], [u8; 32]) {
    let text = format!("{user}:{realm}:{password}");
    (Md5::digest(&text).into(), Sha256::digest(&text).into())
}

pub(crate) fn hex(bytes: &[u8]) -> String {
    const DIGITS: &[u8; 16] = b"0123456789abcdef";
    bytes
        .iter()
        .flat_map(|b| [DIGITS[usize::from(b >> 4)], DIGITS[usize::from(b & 15)]])
        .map(char::from)
        .collect()
}

/// Compares two byte strings in constant time.
fn constant_time_eq(a: &[u8], b: &[u8]) -> bool {
    a.len() == b.len() && a.iter().zip(b).fold(0u8, |differs, (a, b)| differs | (a ^ b)) == 0
}
