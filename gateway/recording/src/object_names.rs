//! The names of the objects in the recording store.
//!
//! Chunks and finished files have different top-level folders, so that a bucket policy can limit
//! gateways to writing chunks. Everything that must last is under `recordings`.

use std::fmt;

use api_types::v1::RecordingPublicKey;
use jiff::Timestamp;
use jiff::civil::Date;
use jiff::tz::Offset;

use crate::EncryptionError;
use crate::cipher::{random_bytes, to_hex};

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

/// The name of a finished file: `recordings/TENANT/YYYY-MM-DD/RECORDING-REVISION.FORMAT.enc`.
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
    /// What the file holds.
    pub format: FileFormat,
}

/// The format of a recording's file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum FileFormat {
    /// Ogg Opus.
    Ogg,
    /// G.711 in a WAV file. It requires cluster version 15.
    Wav,
}

/// The folder beside a recording's files: `recordings/TENANT/YYYY-MM-DD/RECORDING`. It holds
/// `REVISION.manifest` for each Ogg file and `REVISION.wav.manifest` for each WAV file, or the
/// marker `deleted`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct RecordingFolder {
    /// The tenant's number.
    pub tenant: u32,
    /// The day on which the recording started, in UTC.
    pub day: Date,
    /// The recording's ID.
    pub recording: u64,
}

/// The name of one version of a tenant's key: `recordings/keys/NAME/NUMBER-VERSION-KEY`. It starts
/// with the tenant's name, because a rebuilt cluster may give the tenant another number.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct KeyName {
    tenant_name: String,
    /// The tenant's number.
    pub tenant: u32,
    /// The key's version.
    pub version: u32,
    /// The start of the public key, so that one key never overwrites another.
    key: String,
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

impl FileFormat {
    /// Returns the extension of such a file, which is also the format's name in the API.
    pub const fn extension(self) -> &'static str {
        match self {
            FileFormat::Ogg => "ogg",
            FileFormat::Wav => "wav",
        }
    }

    /// Returns the format with this name. Workers of the previous release name none.
    pub fn named(name: &str) -> FileFormat {
        if name == FileFormat::Wav.extension() { FileFormat::Wav } else { FileFormat::Ogg }
    }
}

impl FileName {
    /// Returns the name of an Ogg file with a new revision.
    pub fn generate(
        tenant: u32,
        recording: u64,
        started_at_ms: u64,
    ) -> Result<FileName, EncryptionError> {
        let day = RecordingFolder::new(tenant, recording, started_at_ms).day;
        let revision = u64::from_be_bytes(random_bytes()?);
        Ok(FileName { tenant, day, recording, revision, format: FileFormat::Ogg })
    }

    /// Returns the folder that holds the file's manifest.
    pub fn folder(&self) -> RecordingFolder {
        RecordingFolder { tenant: self.tenant, day: self.day, recording: self.recording }
    }

    /// Returns the name of the file's manifest.
    pub fn manifest(&self) -> String {
        let extension = match self.format {
            FileFormat::Ogg => "manifest",
            FileFormat::Wav => "wav.manifest",
        };
        format!("{}/{:016x}.{extension}", self.folder(), self.revision)
    }

    /// Returns the folder that has a subfolder for each day with files of this tenant.
    pub fn tenant_prefix(tenant: u32) -> String {
        format!("recordings/{tenant}")
    }

    /// Parses a name relative to the root of the store. Returns `None` for any other object.
    pub fn parse(text: &str) -> Option<FileName> {
        let (path, extension) = text.strip_suffix(".enc")?.rsplit_once('.')?;
        let mut parts = path.strip_prefix("recordings/")?.split('/');
        let (tenant, day) = (parts.next()?.parse().ok()?, parts.next()?.parse().ok()?);
        let (recording, revision) = parts.next()?.split_once('-')?;
        let name = FileName {
            tenant,
            day,
            recording: parse_id(recording)?,
            revision: parse_id(revision)?,
            format: FileFormat::named(extension),
        };
        (name.to_string() == text).then_some(name)
    }
}

impl fmt::Display for FileName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = Self::tenant_prefix(self.tenant);
        let FileName { day, recording, revision, format, .. } = self;
        write!(f, "{prefix}/{day}/{recording:016x}-{revision:016x}.{}.enc", format.extension())
    }
}

impl RecordingFolder {
    /// Returns the folder of the recording that started at this time.
    pub fn new(tenant: u32, recording: u64, started_at_ms: u64) -> RecordingFolder {
        let start =
            i64::try_from(started_at_ms).ok().and_then(|ms| Timestamp::from_millisecond(ms).ok());
        let day = Offset::UTC.to_datetime(start.unwrap_or(Timestamp::MAX)).date();
        RecordingFolder { tenant, day, recording }
    }

    /// Parses a name relative to the root of the store. Returns `None` for any other folder.
    pub fn parse(text: &str) -> Option<RecordingFolder> {
        let mut parts = text.strip_prefix("recordings/")?.split('/');
        let folder = RecordingFolder {
            tenant: parts.next()?.parse().ok()?,
            day: parts.next()?.parse().ok()?,
            recording: parse_id(parts.next()?)?,
        };
        (folder.to_string() == text).then_some(folder)
    }

    /// Returns the name of the empty object which says that the recording has been deleted.
    pub fn deletion_marker(&self) -> String {
        format!("{self}/deleted")
    }

    /// Returns the file that an object describes, if it is a manifest in this folder.
    pub fn file_of_manifest(&self, object: &str) -> Option<FileName> {
        let stem = object.strip_suffix(".manifest")?.rsplit_once('/')?.1;
        let (revision, extension) = stem.split_once('.').unwrap_or((stem, ""));
        let file = FileName {
            tenant: self.tenant,
            day: self.day,
            recording: self.recording,
            revision: parse_id(revision)?,
            format: FileFormat::named(extension),
        };
        (file.manifest() == object).then_some(file)
    }
}

impl fmt::Display for RecordingFolder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}/{:016x}", FileName::tenant_prefix(self.tenant), self.day, self.recording)
    }
}

impl KeyName {
    /// The folder of all tenants' keys.
    pub const FOLDER: &str = "recordings/keys";

    /// Returns the name of a key of the tenant with this name.
    pub fn new(tenant_name: &str, key: &RecordingPublicKey) -> KeyName {
        KeyName {
            tenant_name: tenant_name.to_owned(),
            tenant: key.tenant,
            version: key.version,
            key: to_hex(&key.key[..key.key.len().min(8)]),
        }
    }

    /// Returns the folder of a tenant's keys.
    pub fn tenant_prefix(tenant_name: &str) -> String {
        format!("{}/{tenant_name}", Self::FOLDER)
    }

    /// Parses the name of an object in that folder. Returns `None` if it is not a key.
    pub fn parse(tenant_name: &str, object: &str) -> Option<KeyName> {
        let mut parts = object.rsplit_once('/')?.1.splitn(3, '-');
        Some(KeyName {
            tenant_name: tenant_name.to_owned(),
            tenant: parts.next()?.parse().ok()?,
            version: parts.next()?.parse().ok()?,
            key: parts.next().filter(|key| parse_id(key).is_some())?.to_owned(),
        })
    }
}

impl fmt::Display for KeyName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let prefix = Self::tenant_prefix(&self.tenant_name);
        write!(f, "{prefix}/{}-{}-{}", self.tenant, self.version, self.key)
    }
}

pub(crate) fn parse_id(text: &str) -> Option<u64> {
    u64::from_str_radix(text, 16).ok()
}
