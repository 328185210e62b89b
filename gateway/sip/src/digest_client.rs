//! Client-side digest authentication (RFC 3261 section 22, RFC 7616, 8760). It works on HA1 hashes
//! and answers challenges only for the configured realm.

use crate::digest_auth::{DigestAlgorithm, hash, hex, unquote};
use crate::leg_tag::ClusterSecretKeys;
use crate::message_parser::{HeaderFields, SipHeaderName};
use crate::message_writer;
use crate::public_types::ClientCredentials;
use crate::raw_headers;

/// Maximum length of a challenge in bytes.
const CHALLENGE_BYTES_MAX: usize = 1_024;
/// Maximum number of challenges that are read from one response.
const CHALLENGES_MAX: usize = 8;

/// A parsed `WWW-Authenticate` or `Proxy-Authenticate` header.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct DigestChallenge {
    realm: String,
    nonce: String,
    opaque: Option<String>,
    algorithm: String,
    /// Offered quality of protection. `None` selects RFC 2069 digest without a client nonce.
    qop: Option<String>,
    pub(crate) stale: bool,
    /// True if the challenge came in Proxy-Authenticate.
    pub(crate) proxy: bool,
}

impl DigestChallenge {
    /// Parses a header value. Returns `None` if it is not Digest, is too long or has no nonce.
    pub(crate) fn parse(value: &str, proxy: bool) -> Option<Self> {
        let (scheme, rest) = value.trim().split_once(|c: char| c.is_ascii_whitespace())?;
        if !scheme.eq_ignore_ascii_case("digest") || value.len() > CHALLENGE_BYTES_MAX {
            return None;
        }
        let mut challenge = Self { proxy, ..Self::default() };
        for part in raw_headers::split_list(rest.as_bytes()) {
            let (name, value) = std::str::from_utf8(part).ok()?.split_once('=')?;
            let value = unquote(value.trim());
            // These values are copied into the next request, so control characters would allow
            // header injection.
            if value.chars().any(char::is_control) {
                return None;
            }
            match name.trim().to_ascii_lowercase().as_str() {
                "realm" => challenge.realm = value,
                "nonce" => challenge.nonce = value,
                "opaque" => challenge.opaque = Some(value),
                "algorithm" => challenge.algorithm = value.to_ascii_uppercase(),
                "qop" => challenge.qop = Some(value),
                "stale" => challenge.stale = value.eq_ignore_ascii_case("true"),
                _ => {}
            }
        }
        (!challenge.nonce.is_empty()).then_some(challenge)
    }

    /// Returns the algorithm if it is supported.
    fn algorithm(&self) -> Option<DigestAlgorithm> {
        match self.algorithm.as_str() {
            "SHA-256" => Some(DigestAlgorithm::Sha256),
            "MD5" | "" => Some(DigestAlgorithm::Md5),
            _ => None,
        }
    }

    fn can_answer(&self, login: &ClientCredentials) -> bool {
        let auth = self
            .qop
            .as_ref()
            .is_none_or(|qop| qop.split(',').any(|one| one.trim().eq_ignore_ascii_case("auth")));
        self.realm == login.realm && self.algorithm().is_some() && auth
    }

    /// Returns the Authorization or Proxy-Authorization header line that answers this challenge.
    /// The client nonce is derived from the cluster secret, so every gateway produces the same
    /// line.
    pub(crate) fn authorization_header(
        &self,
        login: &ClientCredentials,
        keys: &ClusterSecretKeys,
        method: &str,
        uri: &str,
        cseq: u32,
    ) -> Option<Vec<u8>> {
        let algorithm = self.algorithm()?;
        let ha1 = match algorithm {
            DigestAlgorithm::Sha256 => hex(&login.sha256),
            DigestAlgorithm::Md5 => hex(&login.md5),
        };
        let ha2 = hash(algorithm, &[method, ":", uri]);
        let cnonce_hash = keys.keyed_hash(
            b'N',
            &[self.nonce.as_bytes(), method.as_bytes(), uri.as_bytes(), &cseq.to_le_bytes()],
        );
        let cnonce = format!("{cnonce_hash:016x}");
        let response = match self.qop {
            Some(_) => {
                hash(algorithm, &[&ha1, ":", &self.nonce, ":00000001:", &cnonce, ":auth:", &ha2])
            }
            None => hash(algorithm, &[&ha1, ":", &self.nonce, ":", &ha2]),
        };
        let name: &[u8] = if self.proxy { b"Proxy-Authorization" } else { b"Authorization" };
        let mut out = [name, b": Digest username="].concat();
        message_writer::quoted(&mut out, &login.user);
        for (name, value) in [(", realm=", &self.realm), (", nonce=", &self.nonce)] {
            out.extend_from_slice(name.as_bytes());
            message_writer::quoted(&mut out, value);
        }
        out.extend_from_slice(b", uri=");
        message_writer::quoted(&mut out, uri);
        out.extend_from_slice(format!(", response=\"{response}\"").as_bytes());
        if !self.algorithm.is_empty() {
            out.extend_from_slice(format!(", algorithm={}", self.algorithm).as_bytes());
        }
        if self.qop.is_some() {
            out.extend_from_slice(
                format!(", qop=auth, nc=00000001, cnonce=\"{cnonce}\"").as_bytes(),
            );
        }
        if let Some(opaque) = &self.opaque {
            out.extend_from_slice(b", opaque=");
            message_writer::quoted(&mut out, opaque);
        }
        out.extend_from_slice(b"\r\n");
        Some(out)
    }
}

/// Returns the strongest supported challenge for the credentials' realm.
pub(crate) fn select_challenge(
    fields: &HeaderFields,
    login: &ClientCredentials,
) -> Option<DigestChallenge> {
    let www = fields.lines(SipHeaderName::WwwAuthenticate).into_iter().map(|value| (value, false));
    let proxy =
        fields.lines(SipHeaderName::ProxyAuthenticate).into_iter().map(|value| (value, true));
    let supported: Vec<DigestChallenge> = www
        .chain(proxy)
        .take(CHALLENGES_MAX)
        .filter_map(|(value, proxy)| DigestChallenge::parse(&value, proxy))
        .filter(|challenge| challenge.can_answer(login))
        .collect();
    let strong =
        supported.iter().find(|challenge| challenge.algorithm() == Some(DigestAlgorithm::Sha256));
    strong.or(supported.first()).cloned()
}

/// Appends the Authorization and Proxy-Authorization headers of `request` to `out`.
pub(crate) fn copy_credentials(out: &mut Vec<u8>, request: &[u8]) {
    for (name, value) in raw_headers::fields(request) {
        match name {
            b"Authorization" => message_writer::line(out, "Authorization", value),
            b"Proxy-Authorization" => message_writer::line(out, "Proxy-Authorization", value),
            _ => {}
        }
    }
}

/// Returns the realms for which a response asks for credentials.
pub(crate) fn challenged_realms(fields: &HeaderFields) -> Vec<String> {
    let headers = [SipHeaderName::WwwAuthenticate, SipHeaderName::ProxyAuthenticate];
    let lines = headers.into_iter().flat_map(|name| fields.lines(name)).take(CHALLENGES_MAX);
    lines.filter_map(|line| Some(DigestChallenge::parse(&line, false)?.realm)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn login() -> ClientCredentials {
        use md5::Digest;
        let a1 = "Mufasa:http-auth@example.org:Circle of Life";
        ClientCredentials {
            user: "Mufasa".into(),
            realm: "http-auth@example.org".into(),
            md5: md5::Md5::digest(a1).into(),
            sha256: sha2::Sha256::digest(a1).into(),
        }
    }

    #[test]
    fn foreign_or_unsupported_challenge_is_not_answered() {
        let keys = ClusterSecretKeys::new(&[7; 32]);
        for (value, expected) in [
            ("Digest realm=\"http-auth@example.org\", nonce=\"n\"", true),
            ("Digest realm=\"http-auth@example.org\", nonce=\"n\", qop=\"auth-int, auth\"", true),
            ("Digest realm=\"http-auth@example.org\", nonce=\"n\", qop=\"auth-int\"", false),
            ("Digest realm=\"http-auth@example.org\", nonce=\"n\", algorithm=MD5-sess", false),
            ("Digest realm=\"other\", nonce=\"n\"", false),
            ("Digest realm=\"http-auth@example.org\"", false),
            ("Basic realm=\"http-auth@example.org\"", false),
            ("Digest nonce", false),
        ] {
            let read = DigestChallenge::parse(value, false)
                .filter(|challenge| challenge.can_answer(&login()));
            assert_eq!(read.is_some(), expected, "{value}");
            if let Some(challenge) = read {
                assert!(
                    challenge
                        .authorization_header(&login(), &keys, "INVITE", "sip:a@b", 2)
                        .is_some()
                );
            }
        }
    }

    #[test]
    fn challenge_without_qop_uses_rfc_2069_digest() {
        // The RFC 2069 form is response = H(H(A1):nonce:H(A2)).
        let challenge =
            DigestChallenge::parse("Digest realm=\"http-auth@example.org\", nonce=\"abc\"", true);
        let line = challenge.and_then(|c| {
            c.authorization_header(
                &login(),
                &ClusterSecretKeys::new(&[7; 32]),
                "REGISTER",
                "sip:x",
                1,
            )
        });
        let text = String::from_utf8(line.unwrap_or_default()).unwrap_or_default();
        let ha2 = hash(DigestAlgorithm::Md5, &["REGISTER", ":", "sip:x"]);
        let expected = hash(DigestAlgorithm::Md5, &[&hex(&login().md5), ":", "abc", ":", &ha2]);
        assert!(
            text.starts_with("Proxy-Authorization: Digest username=\"Mufasa\", realm="),
            "{text}"
        );
        assert!(
            text.contains(&format!("response=\"{expected}\"")) && !text.contains("cnonce"),
            "{text}"
        );
    }
}
