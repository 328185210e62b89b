//! Encrypts and decrypts chunks. The object's name is authenticated with the chunk, so a chunk that
//! was moved or swapped fails like one that was changed.

use api_types::v1::{EncryptedRecordingChunk, RecordingChunk, RecordingPublicKey, WrappedDataKey};
use prost::Message as _;

use crate::cipher::{Cipher, TAG_BYTES, counter_nonce, random_bytes};
use crate::tenant_keys::DataKey;
use crate::{ChunkName, EncryptionError, TenantKeys};

/// The duration of a chunk. A crash loses up to one chunk, the delay before its upload and the time
/// of the failover, which together must stay below three seconds.
pub const CHUNK_MS: u64 = 1_500;
/// The largest size of a stored chunk. A reader need not download a larger object.
pub const CHUNK_BYTES_MAX: usize = 4 << 20;
/// An upper bound on what encryption adds to a chunk: the wrapped key, the tag and the framing.
const OVERHEAD_BYTES: usize = 256;

/// Encrypts the chunks of one capture. It numbers them itself, so that no nonce is used twice.
#[derive(Debug)]
pub struct ChunkEncryptor {
    tenant: u32,
    recording: u64,
    capture: u64,
    next_sequence: u32,
    wrapped_key: WrappedDataKey,
    cipher: Cipher,
}

/// Decrypts a tenant's chunks. It keeps the latest data key, which a capture's chunks share.
#[derive(Debug)]
pub struct ChunkDecryptor {
    keys: TenantKeys,
    latest: Option<(u64, WrappedDataKey, Cipher)>,
}

impl ChunkEncryptor {
    /// Starts a capture with a random ID and a new data key.
    pub fn new(key: &RecordingPublicKey, recording: u64) -> Result<Self, EncryptionError> {
        let data_key = DataKey::generate()?;
        Ok(ChunkEncryptor {
            tenant: key.tenant,
            recording,
            capture: u64::from_be_bytes(random_bytes()?),
            next_sequence: 0,
            wrapped_key: data_key.wrap(key, recording)?,
            cipher: data_key.cipher(),
        })
    }

    /// Returns the capture's ID.
    pub fn capture(&self) -> u64 {
        self.capture
    }

    /// Encrypts the capture's next chunk, and returns the name and the contents of its object.
    pub fn encrypt(
        &mut self,
        chunk: &RecordingChunk,
    ) -> Result<(ChunkName, Vec<u8>), EncryptionError> {
        let length = chunk.encoded_len();
        if length > CHUNK_BYTES_MAX - OVERHEAD_BYTES {
            return Err(EncryptionError::TooLarge);
        }
        let name = ChunkName {
            tenant: self.tenant,
            recording: self.recording,
            from_ms: chunk.from_ms,
            capture: self.capture,
            sequence: self.next_sequence,
        };
        self.next_sequence = name.sequence.checked_add(1).ok_or(EncryptionError::TooLarge)?;
        let mut ciphertext = Vec::with_capacity(length + TAG_BYTES);
        chunk.encode(&mut ciphertext).map_err(|_| EncryptionError::TooLarge)?;
        let nonce = counter_nonce(name.sequence.into());
        self.cipher.encrypt(nonce, name.to_string().as_bytes(), &mut ciphertext);
        let stored = EncryptedRecordingChunk { key: Some(self.wrapped_key.clone()), ciphertext };
        Ok((name, stored.encode_to_vec()))
    }
}

impl ChunkDecryptor {
    /// Creates a decryptor for the tenant that has these keys.
    pub fn new(keys: &TenantKeys) -> ChunkDecryptor {
        ChunkDecryptor { keys: keys.clone(), latest: None }
    }

    /// Decrypts the object that is stored under `name`.
    pub fn decrypt(
        &mut self,
        name: &ChunkName,
        object: &[u8],
    ) -> Result<RecordingChunk, EncryptionError> {
        let damaged = || EncryptionError::DamagedObject(name.to_string());
        if object.len() > CHUNK_BYTES_MAX {
            return Err(damaged());
        }
        let stored = EncryptedRecordingChunk::decode(object).map_err(|_| damaged())?;
        let wrapped = stored.key.ok_or_else(damaged)?;
        let cipher = match self.latest.take() {
            Some((recording, key, cipher)) if recording == name.recording && key == wrapped => {
                cipher
            }
            _ => match self.keys.unwrap_data_key(name.recording, &wrapped) {
                Ok(key) => key.cipher(),
                Err(EncryptionError::DamagedDataKey) => return Err(damaged()),
                Err(error) => return Err(error),
            },
        };
        let nonce = counter_nonce(name.sequence.into());
        let plaintext = cipher.decrypt(nonce, name.to_string().as_bytes(), &stored.ciphertext);
        self.latest = Some((name.recording, wrapped, cipher));
        plaintext.and_then(|bytes| RecordingChunk::decode(&bytes[..]).ok()).ok_or_else(damaged)
    }
}
