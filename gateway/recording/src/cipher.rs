//! AES-256-GCM, random bytes and hexadecimal text, which the other encryption modules share.

use ring::aead::{AES_256_GCM, Aad, LessSafeKey, Nonce, UnboundKey};

use crate::EncryptionError;

/// The size of every key.
pub(crate) const KEY_BYTES: usize = 32;
pub(crate) const NONCE_BYTES: usize = 12;
/// The size of the authentication tag that follows each ciphertext.
pub(crate) const TAG_BYTES: usize = 16;

/// An AES-256-GCM key. The caller must never encrypt twice with the same nonce.
pub(crate) struct Cipher(LessSafeKey);

impl std::fmt::Debug for Cipher {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Cipher")
    }
}

impl Cipher {
    pub(crate) fn new(key: &[u8; KEY_BYTES]) -> Cipher {
        let key = UnboundKey::new(&AES_256_GCM, key).expect("an AES-256 key has 32 bytes");
        Cipher(LessSafeKey::new(key))
    }

    /// Encrypts `data` in place and appends the tag.
    pub(crate) fn encrypt(&self, nonce: [u8; NONCE_BYTES], aad: &[u8], data: &mut Vec<u8>) {
        data.reserve_exact(TAG_BYTES);
        self.0
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::from(aad), data)
            .expect("messages are far below GCM's limit of 64 GiB");
    }

    /// Appends the ciphertext of `data` and the tag to `output`.
    pub(crate) fn encrypt_into(
        &self,
        nonce: [u8; NONCE_BYTES],
        aad: &[u8],
        data: &[u8],
        output: &mut Vec<u8>,
    ) {
        let (nonce, start) = (Nonce::assume_unique_for_key(nonce), output.len());
        output.extend_from_slice(data);
        let tag = self.0.seal_in_place_separate_tag(nonce, Aad::from(aad), &mut output[start..]);
        output
            .extend_from_slice(tag.expect("messages are far below GCM's limit of 64 GiB").as_ref());
    }

    /// Returns the plaintext, or `None` if authentication fails.
    pub(crate) fn decrypt(
        &self,
        nonce: [u8; NONCE_BYTES],
        aad: &[u8],
        ciphertext: &[u8],
    ) -> Option<Vec<u8>> {
        let (nonce, mut data) = (Nonce::assume_unique_for_key(nonce), ciphertext.to_vec());
        let length = self.0.open_in_place(nonce, Aad::from(aad), &mut data).ok()?.len();
        data.truncate(length);
        Some(data)
    }
}

/// Returns the nonce of the message with this number.
pub(crate) fn counter_nonce(counter: u64) -> [u8; NONCE_BYTES] {
    let mut nonce = [0; NONCE_BYTES];
    nonce[4..].copy_from_slice(&counter.to_be_bytes());
    nonce
}

pub(crate) fn random_bytes<const N: usize>() -> Result<[u8; N], EncryptionError> {
    let mut bytes = [0; N];
    getrandom::fill(&mut bytes).map_err(|_| EncryptionError::NoRandomness)?;
    Ok(bytes)
}

pub(crate) fn to_hex(bytes: &[u8]) -> String {
    bytes.iter().map(|byte| format!("{byte:02x}")).collect()
}
