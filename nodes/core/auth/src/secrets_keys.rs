//! The keys of `--secrets-key`, which encrypt secrets and TOTP seeds before they enter the Raft log.

use std::{fmt, path::Path};

use proto::v1::SecretValue;
use ring::{
    aead::{AES_256_GCM, Aad, LessSafeKey, NONCE_LEN, Nonce, UnboundKey},
    hmac,
};
use tonic::Status;

/// The contents of one key file. Its `Debug` output has only the fingerprint.
#[derive(Clone)]
pub struct SecretsKey {
    id: String,
    key: hmac::Key,
}

/// A node's keys, in the order of its flags. There may be none.
#[derive(Debug, Clone, Default)]
pub struct SecretsKeys(Vec<SecretsKey>);

/// Where a value is stored. The encryption covers it, so a value cannot be moved elsewhere.
#[derive(Debug, Clone, Copy)]
pub enum SecretSlot<'a> {
    /// A tenant's secret.
    Secret {
        /// The tenant's wire name.
        tenant: &'a str,
        /// The secret's name.
        name: &'a str,
    },
    /// The TOTP seed of the agent with this name.
    TotpSeed(&'a str),
}

impl SecretsKey {
    /// Reads a key file. The error is for the operator who has named it.
    pub fn read(path: impl AsRef<Path>) -> Result<Self, String> {
        let file = std::fs::read(path).map_err(|error| format!("cannot read the file: {error}"))?;
        let bytes = api_types::key_file::parse(&file).ok_or(
            "the file must hold 32 random bytes in base64 or hexadecimal, such as the output of \
             `openssl rand -base64 32`",
        )?;
        Ok(Self::new(bytes))
    }

    fn new(bytes: [u8; 32]) -> Self {
        let key = hmac::Key::new(hmac::HMAC_SHA256, &bytes);
        let tag = hmac::sign(&key, b"cordboard secrets key fingerprint v1");
        let id = tag.as_ref().first_chunk().copied().map_or(0, u64::from_be_bytes);
        Self { id: format!("{id:016x}"), key }
    }

    /// Each slot has its own AES-256-GCM key, so that random nonces are safe for any number of values.
    fn cipher(&self, slot: SecretSlot<'_>) -> Option<LessSafeKey> {
        let key = hmac::sign(&self.key, format!("cordboard secret v1 {}", slot.name()).as_bytes());
        UnboundKey::new(&AES_256_GCM, key.as_ref()).ok().map(LessSafeKey::new)
    }

    fn encrypt(&self, slot: SecretSlot<'_>, text: &str) -> Option<Vec<u8>> {
        let mut nonce = [0; NONCE_LEN];
        getrandom::fill(&mut nonce).ok()?;
        let mut bytes = text.as_bytes().to_vec();
        self.cipher(slot)?
            .seal_in_place_append_tag(Nonce::assume_unique_for_key(nonce), Aad::empty(), &mut bytes)
            .ok()?;
        Some([&nonce[..], &bytes].concat())
    }

    fn decrypt(&self, slot: SecretSlot<'_>, ciphertext: &[u8]) -> Option<String> {
        let (nonce, bytes) = ciphertext.split_first_chunk()?;
        let mut bytes = bytes.to_vec();
        let text = self
            .cipher(slot)?
            .open_in_place(Nonce::assume_unique_for_key(*nonce), Aad::empty(), &mut bytes)
            .ok()?;
        String::from_utf8(text.to_vec()).ok()
    }
}

impl fmt::Debug for SecretsKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "SecretsKey({})", self.id)
    }
}

impl SecretsKeys {
    /// Takes the keys, of which the first encrypts.
    #[must_use]
    pub fn new(keys: &[SecretsKey]) -> Self {
        Self(keys.to_vec())
    }

    /// Returns the keys' fingerprints.
    #[must_use]
    pub fn ids(&self) -> Vec<String> {
        self.0.iter().map(|key| key.id.clone()).collect()
    }

    /// Encrypts a text with the key that has this fingerprint.
    pub fn encrypt(
        &self,
        key_id: &str,
        slot: SecretSlot<'_>,
        text: &str,
    ) -> Result<SecretValue, Status> {
        let ciphertext = self.find(key_id)?.encrypt(slot, text);
        let ciphertext = ciphertext.ok_or_else(|| Status::internal("cannot encrypt the value"))?;
        Ok(SecretValue { text: String::new(), ciphertext, key_id: key_id.to_owned() })
    }

    /// Returns the text of a stored value, which need not be encrypted.
    pub fn decrypt(&self, slot: SecretSlot<'_>, value: &SecretValue) -> Result<String, Status> {
        if value.key_id.is_empty() {
            return Ok(value.text.clone());
        }
        let text = self.find(&value.key_id)?.decrypt(slot, &value.ciphertext);
        text.ok_or_else(|| Status::data_loss("the encrypted value is damaged; set it again"))
    }

    fn find(&self, key_id: &str) -> Result<&SecretsKey, Status> {
        self.0.iter().find(|key| key.id == key_id).ok_or_else(|| missing_key(key_id))
    }
}

impl SecretSlot<'_> {
    fn name(self) -> String {
        match self {
            Self::Secret { tenant, name } => format!("secret/{tenant}/{name}"),
            Self::TotpSeed(agent) => format!("totp/{agent}"),
        }
    }
}

fn missing_key(key_id: &str) -> Status {
    Status::unavailable(format!(
        "this node lacks the key with the fingerprint {key_id}; start it with that --secrets-key"
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn value_opens_only_in_its_slot_and_with_its_key() -> Result<(), Box<dyn std::error::Error>> {
        let [old, new] = [[1; 32], [2; 32]].map(SecretsKey::new);
        let (before, rotating) = (SecretsKeys::new(std::slice::from_ref(&old)), [new, old]);
        let slot = SecretSlot::Secret { tenant: "acme", name: "crm" };
        let value = before.encrypt(&before.ids()[0], slot, "Bearer 4711")?;
        assert!(value.text.is_empty() && !value.ciphertext.windows(4).any(|it| it == b"4711"));

        assert_eq!(SecretsKeys::new(&rotating).decrypt(slot, &value)?, "Bearer 4711");
        assert!(SecretsKeys::new(&rotating[..1]).decrypt(slot, &value).is_err());
        assert!(before.decrypt(SecretSlot::Secret { tenant: "", name: "crm" }, &value).is_err());
        Ok(())
    }
}
