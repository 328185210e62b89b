//! The names of the objects in the recording store.
//!
//! Chunks and finished files have different top-level folders, so that a bucket policy can limit
//! gateways to writing chunks.

use std::fmt;

use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;

use crate::EncryptionError;
use crate::cipher::random_bytes;

/// The name of a chunk: `chunks/TENANT/RECORDING/FROM_MS-CAPTURE-SEQUENCE`. A recording's chunks
/// sort by time, both as values and as text.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ChunkName {
    /// The tenant's number.
    pub tenant: u32,
    /// The recording's ID.
    pub recording: u64,
    /// The start of the chunk, in Unix milliseconds.
    pub from_ms: u64,
    /// The random ID of the capture.
    pub capture: u64,
    /// The chunk's number within the capture, from 0.
    pub sequence: u32,
}

/// The name of a finished file: `recordings/TENANT/YYYY-MM-DD/RECORDING-REVISION.ogg.enc`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct FileName {
    /// The tenant's number.
    pub tenant: u32,
    /// The day on which the recording started, in UTC.
    pub day: Date,
    /// The recording's ID.
    pub recording: u64,
    /// A random number, so that assembling a recording again never overwrites a file in use.
    pub revision: u64,
}

impl ChunkName {
    /// Returns the folder that has a subfolder for each of a tenant's recordings with chunks.
    pub fn tenant_prefix(tenant: u32) -> String {
        format!("chunks/{tenant}")
    }

    /// Returns the folder of a recording's chunks.
    pub fn recording_prefix(tenant: u32, recording: u64) -> String {
        format!("{}/{recording:016x}", Self::tenant_prefix(tenant))
    }

    /// Returns the tenant and the recording of a folder that [`Self::recording_prefix`] names.
    pub fn parse_recording_prefix(prefix: &str) -> Option<(u32, u64)> {
        let prefix = prefix.trim_end_matches('/');
        let (tenant, recording) = prefix.strip_prefix("chunks/")?.split_once('/')?;
        let (tenant, recording) = (tenant.parse().ok()?, parse_id(recording)?);
        (Self::recording_prefix(tenant, recording) == prefix).then_some((tenant, recording))
    }

    /// Parses a name relative to the root of the store. Returns `None` for any other object.
    pub fn parse(text: &str) -> Option<ChunkName> {
        let (prefix, file) = text.rsplit_once('/')?;
        let (tenant, recording) = Self::parse_recording_prefix(prefix)?;
        let mut parts = file.split('-');
        let name = ChunkName {
            tenant,
            recording,
            from_ms: parts.next()?.parse().ok()?,
            capture: parse_id(parts.next()?)?,
            sequence: parts.next()?.parse().ok()?,
        };
        (name.to_string() == text).then_some(name)
    }
}

impl fmt::Display for ChunkName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = Self::recording_prefix(self.tenant, self.recording);
        write!(f, "{prefix}/{:013}-{:016x}-{:06}", self.from_ms, self.capture, self.sequence)
    }
}

impl FileName {
    /// Returns a name with a new revision.
    pub fn generate(
        tenant: u32,
        recording: u64,
        started_at_ms: u64,
    ) -> Result<FileName, EncryptionError> {
        let start =
            i64::try_from(started_at_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        let day = Offset::UTC.to_datetime(start.unwrap_or(Timestamp::MAX)).date();
        Ok(FileName { tenant, day, recording, revision: u64::from_be_bytes(random_bytes()?) })
    }

    /// Returns the folder that has a subfolder for each day with files of this tenant.
    pub fn tenant_prefix(tenant: u32) -> String {
        format!("recordings/{tenant}")
    }

    /// Parses a name relative to the root of the store. Returns `None` for any other object.
    pub fn parse(text: &str) -> Option<FileName> {
        let mut parts = text.strip_prefix("recordings/")?.strip_suffix(".ogg.enc")?.split('/');
        let (tenant, day) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
        let (recording, revision) = parts.next()?.split_once('-')?;
        let name = FileName {
            tenant,
            day,
            recording: parse_id(recording)?,
            revision: parse_id(revision)?,
        };
        (name.to_string() == text).then_some(name)
    }
}

impl fmt::Display for FileName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = Self::tenant_prefix(self.tenant);
        write!(f, "{prefix}/{}/{:016x}-{:016x}.ogg.enc", self.day, self.recording, self.revision)
    }
}

fn parse_id(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok()
}
