//! Encrypts the SRTP keys of SIP messages that pass between gateways.
//!
//! A gateway reaches a phone that is connected to another gateway by relaying its messages over
//! UDP. SDES puts keys into the SDP as plain text, so RFC 4568 8.3 requires that every hop protects
//! them. On this hop, each key is encrypted with a key that derives from the cluster secret.

use base64::{Engine as _, engine::general_purpose::STANDARD_NO_PAD};
use bytes::Bytes;
use ring::{aead, hkdf, hmac};

use crate::raw_headers::{self, RawHeaderName};

/// Precedes each key in a `crypto` attribute (RFC 4568 6.1).
const INLINE: &[u8] = b"inline:";
/// Starts a wrapped key. No plain key has a dot, which is not in the base64 alphabet.
const WRAPPED: &[u8] = b"cbk.";

/// Wraps and unwraps the SRTP keys in the body of a SIP message.
pub(crate) struct KeyWrap {
    cipher: aead::LessSafeKey,
    nonce_key: hmac::Key,
}

impl KeyWrap {
    #[allow(clippy::expect_used)] // HKDF refuses only an output of more than 255 blocks.
    pub(crate) fn new(secret: &[u8; 32]) -> Self {
        let root = hkdf::Salt::new(hkdf::HKDF_SHA256, b"SRTP key wrap").extract(secret);
        let cipher = root.expand(&[b"cipher"], &aead::CHACHA20_POLY1305).expect("one block");
        let nonce_key = root.expand(&[b"nonce"], hmac::HMAC_SHA256).expect("one block");
        Self { cipher: aead::LessSafeKey::new(cipher.into()), nonce_key: nonce_key.into() }
    }

    /// Returns the message with its plain keys encrypted, or `None` if it has none.
    pub(crate) fn wrap(&self, message: &[u8]) -> Option<Bytes> {
        replace_keys(message, |key| {
            if key.starts_with(WRAPPED) {
                return None;
            }

            // The nonce derives from the key, so that a retransmission has the same bytes and
            // different keys never share a nonce.
            let nonce = *hmac::sign(&self.nonce_key, key).as_ref().first_chunk()?;
            let mut sealed = key.to_vec();
            let unique = aead::Nonce::assume_unique_for_key(nonce);
            self.cipher.seal_in_place_append_tag(unique, aead::Aad::empty(), &mut sealed).ok()?;
            let text = STANDARD_NO_PAD.encode([&nonce[..], &sealed].concat());
            Some([WRAPPED, text.as_bytes()].concat())
        })
    }

    /// Returns the message with its wrapped keys decrypted, or `None` if it has none. A forged key
    /// stays as it is, and its receiver finds it invalid.
    pub(crate) fn unwrap(&self, message: &[u8]) -> Option<Bytes> {
        replace_keys(message, |key| {
            let mut bytes = STANDARD_NO_PAD.decode(key.strip_prefix(WRAPPED)?).ok()?;
            let (nonce, sealed) = bytes.split_first_chunk_mut()?;
            let nonce = aead::Nonce::assume_unique_for_key(*nonce);
            Some(self.cipher.open_in_place(nonce, aead::Aad::empty(), sealed).ok()?.to_vec())
        })
    }
}

/// Replaces the keys for which `replace` returns a value. Returns `None` if there is no such key.
fn replace_keys(message: &[u8], replace: impl Fn(&[u8]) -> Option<Vec<u8>>) -> Option<Bytes> {
    let (head, body) = message.split_at(find(message, b"\r\n\r\n")? + 4);
    find(body, INLINE)?;

    let mut changed = Vec::with_capacity(body.len() + 64);
    let mut rest = body;
    while let Some(at) = find(rest, INLINE) {
        let (before, after) = rest.split_at(at + INLINE.len());
        let length = after.iter().take_while(|b| !b"|; \t\r\n".contains(b)).count();
        let key = &after[..length];
        changed.extend_from_slice(before);
        changed.extend_from_slice(replace(key).as_deref().unwrap_or(key));
        rest = &after[length..];
    }
    changed.extend_from_slice(rest);
    (changed != body).then(|| with_body(head, &changed))
}

/// Joins a message's head and a new body, with the Content-Length of that body.
fn with_body(head: &[u8], body: &[u8]) -> Bytes {
    let is_length = |line: &[u8]| {
        let name = line.split(|&b| b == b':').next().unwrap_or_default();
        raw_headers::known_header(name.trim_ascii_end()) == Some(RawHeaderName::ContentLength)
    };
    let lines = head.split_inclusive(|&b| b == b'\n');
    let mut out: Vec<u8> =
        lines.filter(|line| !is_length(line) && *line != b"\r\n").flatten().copied().collect();
    out.extend_from_slice(format!("Content-Length: {}\r\n\r\n", body.len()).as_bytes());
    out.extend_from_slice(body);
    Bytes::from(out)
}

fn find(bytes: &[u8], wanted: &[u8]) -> Option<usize> {
    bytes.windows(wanted.len()).position(|window| window == wanted)
}

#[cfg(test)]
#[allow(clippy::unwrap_used)]
mod tests {
    use super::*;

    const KEYS: [&str; 3] = [
        "d0RmdmcmVCspeEc3QGZiNWpVLFJhQX1cfHAwJSoj",
        "NzB4d1BINUAvLEw6UzF3WSJ+PSdFcGdUJShpX1Zj",
        "cGFkZGVkIGtleSBvZiBhbm90aGVyIHN1aXRlIQ==",
    ];

    fn message() -> String {
        let [first, second, third] = KEYS;
        let body = format!(
            "v=0\r\na=crypto:1 AES_CM_128_HMAC_SHA1_80 inline:{first}|2^20|1:4;inline:{second}|2:4\r\n\
             a=crypto:2 AEAD_AES_128_GCM inline:{third}\r\na=sendrecv\r\n"
        );
        format!("SIP/2.0 200 OK\r\nCSeq: 1 INVITE\r\nContent-Length: {}\r\n\r\n{body}", body.len())
    }

    #[test]
    fn every_key_is_hidden_and_restored() {
        let key_wrap = KeyWrap::new(&[7; 32]);
        let wrapped = key_wrap.wrap(message().as_bytes()).unwrap();
        let text = std::str::from_utf8(&wrapped).unwrap();
        assert!(KEYS.iter().all(|key| !text.contains(key)), "{text}");
        let length = text.split_once("\r\n\r\n").unwrap().1.len();
        assert!(text.contains(&format!("Content-Length: {length}\r\n")), "{text}");

        assert_eq!(key_wrap.wrap(&wrapped), None);
        assert_eq!(key_wrap.unwrap(&wrapped).unwrap(), message());
        assert_eq!(key_wrap.unwrap(message().as_bytes()), None);
    }

    #[test]
    fn another_cluster_cannot_unwrap_a_key() {
        let wrapped = KeyWrap::new(&[7; 32]).wrap(message().as_bytes()).unwrap();
        assert_eq!(KeyWrap::new(&[8; 32]).unwrap(&wrapped), None);
    }

    #[test]
    fn truncated_message_does_not_panic() {
        let key_wrap = KeyWrap::new(&[7; 32]);
        let wrapped = key_wrap.wrap(message().as_bytes()).unwrap();
        for length in 0..wrapped.len() {
            let restored = key_wrap.unwrap(&wrapped[..length]);
            assert!(restored.is_none_or(|it| find(&it, KEYS[0].as_bytes()).is_some()));
        }
    }
}
