//! Combines encrypted chunks of several recordings in one shared object (ADR 0110).
//!
//! The object consists of its slices, a `RecordingSliceTable`, the table's length in four bytes, and
//! the SHA-256 hash of the object's name and the table. A slice is a stored chunk, encrypted once more
//! with its capture's [`SliceKey`].

use api_types::v1::{RecordingSlice, RecordingSliceTable};
use prost::Message as _;
use ring::digest::{Context, Digest, SHA256, SHA256_OUTPUT_LEN};

use crate::cipher::{Cipher, KEY_BYTES, TAG_BYTES, counter_nonce, random_bytes};
use crate::{CHUNK_BYTES_MAX, ChunkName, EncryptionError, SharedObjectName};

/// The largest size of a shared object.
pub const SHARED_OBJECT_BYTES_MAX: usize = 8 << 20;
/// The number of bytes at the end of a shared object that are sure to include its table.
pub const SLICE_TABLE_BYTES_MAX: usize = 16 << 10;
/// The most slices of an object. An entry of the table has at most 60 bytes.
const SLICES_MAX: usize = 256;

const _: () =
    assert!(CHUNK_BYTES_MAX + TAG_BYTES + SLICE_TABLE_BYTES_MAX <= SHARED_OBJECT_BYTES_MAX);

/// The key of one capture's slices. Deleting its only stored copy erases the slices from all shared
/// objects. It is stored without encryption, because the chunk in a slice still needs the tenant's key.
pub struct SliceKey {
    bytes: [u8; KEY_BYTES],
    cipher: Cipher,
}

/// A shared object that is being filled.
#[derive(Debug)]
pub struct SharedObjectBuilder {
    name: SharedObjectName,
    bytes: Vec<u8>,
    table: RecordingSliceTable,
}

impl std::fmt::Debug for SliceKey {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("SliceKey")
    }
}

impl SliceKey {
    /// Generates a key.
    pub fn generate() -> Result<SliceKey, EncryptionError> {
        random_bytes().map(Self::new)
    }

    /// Reads a stored key. Returns `None` if the object has the wrong size.
    pub fn from_bytes(object: &[u8]) -> Option<SliceKey> {
        object.try_into().ok().map(Self::new)
    }

    /// Returns the contents of the key's object.
    pub fn as_bytes(&self) -> &[u8] {
        &self.bytes
    }

    /// Returns the stored chunk in a slice, or `None` if the slice is damaged or has another chunk.
    pub fn decrypt(&self, name: &ChunkName, slice: &[u8]) -> Option<Vec<u8>> {
        self.cipher.decrypt(counter_nonce(name.sequence.into()), name.to_string().as_bytes(), slice)
    }

    fn new(bytes: [u8; KEY_BYTES]) -> SliceKey {
        SliceKey { bytes, cipher: Cipher::new(&bytes) }
    }
}

impl SharedObjectBuilder {
    /// Starts an empty object.
    pub fn new(name: SharedObjectName) -> SharedObjectBuilder {
        SharedObjectBuilder { name, bytes: Vec::new(), table: RecordingSliceTable::default() }
    }

    /// Returns the object's name.
    pub fn name(&self) -> SharedObjectName {
        self.name
    }

    /// Returns true if a stored chunk fits into the object. Any chunk fits into an empty object.
    pub fn has_room_for(&self, chunk: &[u8]) -> bool {
        let size = self.bytes.len() + chunk.len() + TAG_BYTES + SLICE_TABLE_BYTES_MAX;
        self.table.slices.len() < SLICES_MAX && size <= SHARED_OBJECT_BYTES_MAX
    }

    /// Appends a stored chunk, and returns its position. A key must be used for only one capture,
    /// because the chunk's sequence number is the nonce.
    pub fn push(&mut self, key: &SliceKey, name: &ChunkName, chunk: &[u8]) -> RecordingSlice {
        debug_assert!(self.has_room_for(chunk) && name.tenant == self.name.tenant);
        let offset = self.bytes.len();
        let nonce = counter_nonce(name.sequence.into());
        key.cipher.encrypt_into(nonce, name.to_string().as_bytes(), chunk, &mut self.bytes);

        let slice = RecordingSlice {
            recording: name.recording,
            capture: name.capture,
            sequence: name.sequence,
            from_ms: name.from_ms,
            object: self.name.number,
            offset: offset as u32,
            length: (self.bytes.len() - offset) as u32,
        };
        self.table.slices.push(slice);
        slice
    }

    /// Returns the contents of the object.
    pub fn finish(mut self) -> Vec<u8> {
        let table = self.table.encode_to_vec();
        self.bytes.extend_from_slice(&table);
        self.bytes.extend_from_slice(&(table.len() as u32).to_be_bytes());
        self.bytes.extend_from_slice(checksum(&self.name, &table).as_ref());
        self.bytes
    }
}

/// Returns the slices of a shared object, given its last [`SLICE_TABLE_BYTES_MAX`] bytes. Returns
/// `None` if the table is damaged or belongs to another object.
pub fn parse_slice_table(name: &SharedObjectName, end: &[u8]) -> Option<Vec<RecordingSlice>> {
    let (rest, stored_checksum) = end.split_last_chunk::<SHA256_OUTPUT_LEN>()?;
    let (rest, length) = rest.split_last_chunk()?;
    let table = rest.get(rest.len().checked_sub(u32::from_be_bytes(*length) as usize)?..)?;

    if checksum(name, table).as_ref() != stored_checksum {
        return None;
    }
    RecordingSliceTable::decode(table).ok().map(|table| table.slices)
}

fn checksum(name: &SharedObjectName, table: &[u8]) -> Digest {
    let mut hash = Context::new(&SHA256);
    hash.update(name.to_string().as_bytes());
    hash.update(table);
    hash.finish()
}

#[cfg(test)]
mod tests {
    use super::*;

    const NAME: SharedObjectName = SharedObjectName { tenant: 1, group: 2, number: u64::MAX };

    fn chunk_name(recording: u64) -> ChunkName {
        ChunkName { tenant: 1, recording, from_ms: u64::MAX, capture: 3, sequence: u32::MAX }
    }

    fn key() -> SliceKey {
        SliceKey::generate().expect("random bytes are available")
    }

    #[test]
    fn slice_opens_only_with_its_own_key_and_name() {
        let (keys, mut builder) = ([key(), key()], SharedObjectBuilder::new(NAME));
        let slices = [0, 1].map(|n| builder.push(&keys[n], &chunk_name(n as u64), b"stored chunk"));
        let object = builder.finish();
        assert!(!object.windows(6).any(|bytes| bytes == b"stored"));
        assert_eq!(parse_slice_table(&NAME, &object), Some(slices.to_vec()));

        let slice = &object[slices[1].offset as usize..][..slices[1].length as usize];
        let stored_key = SliceKey::from_bytes(keys[1].as_bytes()).expect("the size is right");
        assert_eq!(stored_key.decrypt(&chunk_name(1), slice), Some(b"stored chunk".to_vec()));
        assert_eq!(stored_key.decrypt(&chunk_name(0), slice), None);
        assert_eq!(keys[0].decrypt(&chunk_name(1), slice), None);
    }

    #[test]
    fn changed_truncated_or_moved_table_is_refused() {
        let mut builder = SharedObjectBuilder::new(NAME);
        let slice = builder.push(&key(), &chunk_name(1), b"stored chunk");
        let object = builder.finish();

        assert_eq!(parse_slice_table(&SharedObjectName { number: 0, ..NAME }, &object), None);
        for index in slice.length as usize..object.len() {
            let mut changed = object.clone();
            changed[index] ^= 1;
            assert_eq!(parse_slice_table(&NAME, &changed), None);
            assert_eq!(parse_slice_table(&NAME, &object[..index]), None);
        }
    }

    #[test]
    fn full_object_keeps_its_limits() {
        for chunk in [vec![0; 32_000], vec![0; CHUNK_BYTES_MAX]] {
            let (key, mut builder, mut count) = (key(), SharedObjectBuilder::new(NAME), 0);
            while builder.has_room_for(&chunk) {
                builder.push(&key, &chunk_name(1), &chunk);
                count += 1;
            }

            let object = builder.finish();
            assert!(count > 0 && object.len() <= SHARED_OBJECT_BYTES_MAX);
            let end = &object[object.len() - SLICE_TABLE_BYTES_MAX..];
            assert_eq!(parse_slice_table(&NAME, end).map(|slices| slices.len()), Some(count));
        }
    }
}
