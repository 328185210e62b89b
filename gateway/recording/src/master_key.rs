//! The operator's master keys, which encrypt the tenants' private keys.

use api_types::v1::{RecordingKey, RecordingPublicKey};
use base64::Engine as _;
use base64::engine::general_purpose::STANDARD;
use ring::hmac;
use x25519_dalek::{PublicKey, StaticSecret};

use crate::EncryptionError;
use crate::cipher::{Cipher, KEY_BYTES, random_bytes, to_hex};

/// One master key. Its file holds 32 random bytes in base64 or hexadecimal, and may have comment
/// lines that start with `#`.
#[derive(Clone)]
pub struct MasterKey([u8; KEY_BYTES]);

/// A worker's master keys. The first one encrypts, and all of them decrypt.
#[derive(Clone, Debug)]
pub struct MasterKeys {
    current: MasterKey,
    previous: Vec<MasterKey>,
}

impl std::fmt::Debug for MasterKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "MasterKey({})", self.fingerprint())
    }
}

impl MasterKey {
    /// Generates a random key.
    pub fn generate() -> Result<MasterKey, EncryptionError> {
        random_bytes().map(MasterKey)
    }

    /// Parses the contents of a key file.
    pub fn parse(file: &[u8]) -> Result<MasterKey, EncryptionError> {
        api_types::key_file::parse(file).map(MasterKey).ok_or(EncryptionError::InvalidMasterKey)
    }

    /// Returns the contents of the key's file, which are secret.
    pub fn to_file_contents(&self) -> String {
        format!(
            "# Cordboard recording master key {}\n\
             # Keep a backup of this file. Recordings cannot be played without it.\n{}\n",
            self.fingerprint(),
            STANDARD.encode(self.0)
        )
    }

    /// Returns 16 hexadecimal digits that identify the key and are not secret.
    pub fn fingerprint(&self) -> String {
        to_hex(&self.derive(b"cordboard recording master key fingerprint v1")[..8])
    }

    fn cipher(&self) -> Cipher {
        Cipher::new(&self.derive(b"cordboard recording tenant key v1"))
    }

    /// Derives an independent key for one purpose.
    pub(crate) fn derive(&self, purpose: &[u8]) -> [u8; KEY_BYTES] {
        let tag = hmac::sign(&hmac::Key::new(hmac::HMAC_SHA256, &self.0), purpose);
        std::array::from_fn(|index| tag.as_ref()[index])
    }
}

impl MasterKeys {
    /// Takes the keys in the order of the worker's flags. There must be at least one.
    pub fn new(keys: impl IntoIterator<Item = MasterKey>) -> Result<MasterKeys, EncryptionError> {
        let mut keys = keys.into_iter();
        let current = keys.next().ok_or(EncryptionError::NoMasterKey)?;
        Ok(MasterKeys { current, previous: keys.collect() })
    }

    /// Returns the key that encrypts.
    pub fn current(&self) -> &MasterKey {
        &self.current
    }

    /// Returns the fingerprints of all keys, starting with the one that encrypts.
    pub fn fingerprints(&self) -> Vec<String> {
        std::iter::once(&self.current).chain(&self.previous).map(MasterKey::fingerprint).collect()
    }

    /// Returns the key with this fingerprint.
    pub fn find(&self, fingerprint: &str) -> Option<&MasterKey> {
        let mut all = std::iter::once(&self.current).chain(&self.previous);
        all.find(|master| master.fingerprint() == fingerprint)
    }

    /// Generates one version of a tenant's key pair.
    pub fn create_tenant_key(
        &self,
        tenant: u32,
        version: u32,
        now_ms: u64,
    ) -> Result<RecordingKey, EncryptionError> {
        let private = StaticSecret::from(random_bytes::<KEY_BYTES>()?);
        let key = PublicKey::from(&private).as_bytes().to_vec();
        self.encrypt(RecordingPublicKey { tenant, version, key }, &private, now_ms)
    }

    /// Returns the same key pair, with its private key encrypted with the current master key.
    pub fn rewrap_tenant_key(&self, key: &RecordingKey) -> Result<RecordingKey, EncryptionError> {
        let private = self.decrypt(key)?;
        if key.master_key_id == self.current.fingerprint() {
            return Ok(key.clone());
        }
        self.encrypt(key.public.clone().unwrap_or_default(), &private, key.created_at_ms)
    }

    /// Decrypts a tenant's private key, which also authenticates the public key and its numbers.
    pub(crate) fn decrypt(&self, key: &RecordingKey) -> Result<StaticSecret, EncryptionError> {
        let public = key.public.as_ref().ok_or(EncryptionError::DamagedTenantKey(0))?;
        let master =
            self.find(&key.master_key_id).ok_or_else(|| EncryptionError::UnknownMasterKey {
                version: public.version,
                fingerprint: key.master_key_id.clone(),
            })?;
        key.encrypted_private_key
            .split_first_chunk()
            .and_then(|(nonce, rest)| master.cipher().decrypt(*nonce, &aad(public), rest))
            .and_then(|bytes| <[u8; KEY_BYTES]>::try_from(bytes).ok())
            .map(StaticSecret::from)
            .ok_or(EncryptionError::DamagedTenantKey(public.version))
    }

    fn encrypt(
        &self,
        public: RecordingPublicKey,
        private: &StaticSecret,
        created_at_ms: u64,
    ) -> Result<RecordingKey, EncryptionError> {
        let (nonce, mut ciphertext) = (random_bytes()?, private.as_bytes().to_vec());
        self.current.cipher().encrypt(nonce, &aad(&public), &mut ciphertext);
        Ok(RecordingKey {
            public: Some(public),
            encrypted_private_key: [&nonce[..], &ciphertext].concat(),
            master_key_id: self.current.fingerprint(),
            created_at_ms,
        })
    }
}

/// Returns the associated data that binds a private key to its tenant, version and public key.
fn aad(public: &RecordingPublicKey) -> Vec<u8> {
    [&public.tenant.to_be_bytes()[..], &public.version.to_be_bytes(), &public.key].concat()
}
