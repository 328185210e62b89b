//! Single-shot HPKE (RFC 9180) in base mode, with DHKEM(X25519, HKDF-SHA256), HKDF-SHA256 and
//! AES-256-GCM. Names follow the RFC.

use ring::hkdf::{HKDF_SHA256, KeyType, Prk};
use ring::hmac;
use x25519_dalek::{PublicKey, SharedSecret, StaticSecret};

use crate::cipher::{Cipher, NONCE_BYTES};

const VERSION_LABEL: &[u8] = b"HPKE-v1";
const KEM_SUITE_ID: &[u8] = b"KEM\x00\x20";
const HPKE_SUITE_ID: &[u8] = b"HPKE\x00\x20\x00\x01\x00\x02";
const MODE_BASE: u8 = 0;

/// Encrypts a message and returns the encapsulated key and the ciphertext. `ephemeral` must be
/// fresh. Returns `None` if the recipient's key is a point of low order.
pub(crate) fn seal(
    ephemeral: &StaticSecret,
    recipient: &PublicKey,
    info: &[u8],
    aad: &[u8],
    plaintext: &[u8],
) -> Option<(PublicKey, Vec<u8>)> {
    let enc = PublicKey::from(ephemeral);
    let shared_secret = extract_and_expand(&ephemeral.diffie_hellman(recipient), &enc, recipient)?;
    let (cipher, nonce) = key_schedule(&shared_secret, info);
    let mut ciphertext = plaintext.to_vec();
    cipher.encrypt(nonce, aad, &mut ciphertext);
    Some((enc, ciphertext))
}

/// Decrypts a message. Returns `None` if authentication fails.
pub(crate) fn open(
    recipient: &StaticSecret,
    enc: &PublicKey,
    info: &[u8],
    aad: &[u8],
    ciphertext: &[u8],
) -> Option<Vec<u8>> {
    let dh = recipient.diffie_hellman(enc);
    let shared_secret = extract_and_expand(&dh, enc, &PublicKey::from(recipient))?;
    let (cipher, nonce) = key_schedule(&shared_secret, info);
    cipher.decrypt(nonce, aad, ciphertext)
}

/// Derives the KEM's shared secret (section 4.1), after the check that section 7.1.4 requires.
fn extract_and_expand(
    dh: &SharedSecret,
    enc: &PublicKey,
    recipient: &PublicKey,
) -> Option<[u8; 32]> {
    dh.was_contributory().then(|| {
        let prk = labeled_extract(KEM_SUITE_ID, b"", b"eae_prk", dh.as_bytes());
        let kem_context = [enc.to_bytes(), recipient.to_bytes()];
        labeled_expand(KEM_SUITE_ID, prk.as_ref(), b"shared_secret", kem_context.as_flattened())
    })
}

/// Derives the key and the nonce of the first message (section 5.1).
fn key_schedule(shared_secret: &[u8], info: &[u8]) -> (Cipher, [u8; NONCE_BYTES]) {
    let psk_id_hash = labeled_extract(HPKE_SUITE_ID, b"", b"psk_id_hash", b"");
    let info_hash = labeled_extract(HPKE_SUITE_ID, b"", b"info_hash", info);
    let context = [&[MODE_BASE], psk_id_hash.as_ref(), info_hash.as_ref()].concat();
    let secret = labeled_extract(HPKE_SUITE_ID, shared_secret, b"secret", b"");
    let key = labeled_expand(HPKE_SUITE_ID, secret.as_ref(), b"key", &context);
    (Cipher::new(&key), labeled_expand(HPKE_SUITE_ID, secret.as_ref(), b"base_nonce", &context))
}

/// HKDF-Extract is one HMAC (RFC 5869 2.2). ring's own function hides the result, which HPKE needs.
fn labeled_extract(suite_id: &[u8], salt: &[u8], label: &[u8], ikm: &[u8]) -> hmac::Tag {
    let salt = hmac::Key::new(hmac::HMAC_SHA256, salt);
    hmac::sign(&salt, &[VERSION_LABEL, suite_id, label, ikm].concat())
}

fn labeled_expand<const N: usize>(
    suite_id: &[u8],
    prk: &[u8],
    label: &[u8],
    info: &[u8],
) -> [u8; N] {
    struct Length(usize);
    impl KeyType for Length {
        fn len(&self) -> usize {
            self.0
        }
    }
    let mut output = [0; N];
    Prk::new_less_safe(HKDF_SHA256, prk)
        .expand(&[&(N as u16).to_be_bytes(), VERSION_LABEL, suite_id, label, info], Length(N))
        .and_then(|okm| okm.fill(&mut output))
        .expect("keys and nonces are far below HKDF's limit");
    output
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cipher::to_hex;

    fn private_key(hex: &str) -> StaticSecret {
        let bytes = api_types::key_file::parse(hex.as_bytes());
        StaticSecret::from(bytes.expect("the key should have 64 hexadecimal digits"))
    }

    /// The vector has mode 0, KEM 32, KDF 1 and AEAD 2 in the RFC's `test-vectors.json`.
    #[test]
    fn matches_the_test_vector_of_rfc_9180() {
        let ephemeral =
            private_key("179d4b53b6365c45b600c4163b61d95cbc2f4d9e36f1695558dce265ab8bab11");
        let recipient =
            private_key("497b4502664cfea5d5af0b39934dac72242a74f8480451e1aee7d6a53320333d");
        let (info, aad) = (b"Ode on a Grecian Urn", b"Count-0");
        let plaintext = b"Beauty is truth, truth beauty";
        let (enc, ciphertext) =
            seal(&ephemeral, &PublicKey::from(&recipient), info, aad, plaintext)
                .expect("the key should be valid");
        assert_eq!(
            to_hex(enc.as_bytes()),
            "6c93e09869df3402d7bf231bf540fadd35cd56be14f97178f0954db94b7fc256"
        );
        assert_eq!(
            to_hex(&ciphertext),
            "e5d84cd531cfb583096e7cfa9641bd3079cf3a91cda813c52deb5f512be9931980a41de125a925cdad859d5b7a"
        );
        assert_eq!(open(&recipient, &enc, info, aad, &ciphertext), Some(plaintext.to_vec()));
        assert_eq!(open(&recipient, &enc, b"other", aad, &ciphertext), None);
    }

    #[test]
    fn low_order_public_key_is_refused() {
        let ephemeral = StaticSecret::from([7; 32]);
        assert!(seal(&ephemeral, &PublicKey::from([0; 32]), b"", b"", b"secret").is_none());
    }
}
