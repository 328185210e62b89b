//! Encrypts what the directory stores about a request with an idempotency key.
//!
//! The encryption key is derived from the client's token and the idempotency key. The cluster stores
//! neither, so a Raft log or a snapshot does not reveal a response.

use prost::Message;
use ring::{aead, hmac};

/// The secret of one idempotency key of one client.
pub struct ResultCipher(hmac::Key);

impl ResultCipher {
    /// Derives the secret from a session or API token, and from everything else that a retry must
    /// have in common with the first request.
    pub fn new(token: &[u8], context: &[&[u8]]) -> Self {
        let mut secret = hmac::Context::with_key(&hmac::Key::new(hmac::HMAC_SHA256, token));
        for part in context {
            secret.update(&(part.len() as u64).to_be_bytes());
            secret.update(part);
        }
        Self(hmac::Key::new(hmac::HMAC_SHA256, secret.sign().as_ref()))
    }

    /// Returns a keyed hash, which cannot be used to guess the data.
    pub fn hash(&self, data: &[u8]) -> u64 {
        let tag = hmac::sign(&self.0, &[b"hash:".as_slice(), data].concat());
        tag.as_ref().first_chunk().copied().map_or(0, u64::from_be_bytes)
    }

    /// Encrypts a message. It fails only if the operating system provides no random bytes.
    pub fn encrypt(&self, message: &impl Message) -> Option<Vec<u8>> {
        let mut nonce = [0; aead::NONCE_LEN];
        getrandom::fill(&mut nonce).ok()?;
        let mut bytes = message.encode_to_vec();
        let unique = aead::Nonce::assume_unique_for_key(nonce);
        self.key()?.seal_in_place_append_tag(unique, aead::Aad::empty(), &mut bytes).ok()?;
        bytes.extend(nonce);
        Some(bytes)
    }

    /// Returns `None` if the result is damaged, or was encrypted with another key.
    pub fn decrypt<T: Message + Default>(&self, encrypted: &[u8]) -> Option<T> {
        let (bytes, nonce) = encrypted.split_last_chunk()?;
        let (mut bytes, nonce) = (bytes.to_vec(), aead::Nonce::assume_unique_for_key(*nonce));
        let plain = self.key()?.open_in_place(nonce, aead::Aad::empty(), &mut bytes).ok()?;
        T::decode(&*plain).ok()
    }

    fn key(&self) -> Option<aead::LessSafeKey> {
        let key = hmac::sign(&self.0, b"encryption");
        aead::UnboundKey::new(&aead::CHACHA20_POLY1305, key.as_ref())
            .ok()
            .map(aead::LessSafeKey::new)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_same_token_and_context_decrypt_a_result() {
        let cipher = |token: &str, key: &str, role: &str| {
            ResultCipher::new(token.as_bytes(), &[key.as_bytes(), role.as_bytes()])
        };
        let number = "+4930555123".to_owned();
        let encrypted = cipher("token", "key", "admin").encrypt(&number).expect("it is encrypted");
        assert!(!String::from_utf8_lossy(&encrypted).contains("555123"));
        assert_eq!(cipher("token", "key", "admin").decrypt(&encrypted), Some(number));
        for other in
            [("other", "key", "admin"), ("token", "other", "admin"), ("token", "keya", "dmin")]
        {
            assert_eq!(cipher(other.0, other.1, other.2).decrypt::<String>(&encrypted), None);
        }
        assert_eq!(cipher("token", "key", "admin").decrypt::<String>(b""), None);
    }
}
