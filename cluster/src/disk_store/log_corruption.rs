//! Checks the Raft log files for corruption before raft-engine opens them, and removes log files
//! that have no header.
//!
//! raft-engine discards everything from the first unreadable batch of its last file onwards. That
//! is correct after a torn write, which a crash interrupted before it was acknowledged. After a bit
//! flip, however, it would silently lose acknowledged writes.
//!
//! The two cases can be told apart because each batch is synced before the next is written. An
//! intact batch after a damaged one therefore means corruption.

use std::fs;
use std::path::{Path, PathBuf};

use crate::fsync::{sync_and_evict_file, sync_dir};
use crate::raft_store::RaftStoreError;

/// The magic bytes at the start of every raft-engine log file. They are followed by the file format
/// version, which is 1 or 2.
const MAGIC: &[u8] = b"RAFT-LOG-FILE-HEADER-9986AB3E47F320B394C8E84916EB0ED5";
const VERSION_1: &[u8] = b"\0\0\0\0\0\0\0\x01";
const VERSION_2: &[u8] = b"\0\0\0\0\0\0\0\x02\0\0\0\0\0\0\0\0";
/// The size in bytes of the header of a raft-engine write batch, which holds its length, its
/// compression type and the offset of its items.
const BATCH_HEADER: usize = 16;
const CHECKSUM: usize = 4;

/// Records how much of raft-engine's rewrite log has been synced to disk, as a file number and a
/// length in bytes. Damage before this position is corruption, not an interrupted write.
///
/// The rewrite log is where raft-engine copies entries that are still needed, so that it can delete
/// old log files.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct RewriteCheckpoint {
    pub(super) file: u64,
    pub(super) bytes: u64,
}

impl RewriteCheckpoint {
    pub(super) fn encode(self) -> Vec<u8> {
        [self.file.to_be_bytes(), self.bytes.to_be_bytes()].concat()
    }

    pub(super) fn decode(bytes: &[u8]) -> Option<Self> {
        let (file, bytes) = bytes.split_first_chunk()?;
        Some(Self {
            file: u64::from_be_bytes(*file),
            bytes: u64::from_be_bytes(bytes.try_into().ok()?),
        })
    }

    /// Syncs the newest `.rewrite` file in the directory `log`, and returns its file number and the
    /// length of its valid data. Returns `None` if there is no such file. The sync is needed
    /// because raft-engine does not sync a newly created file.
    pub(super) fn read(log: &Path) -> Result<Option<Self>, RaftStoreError> {
        let Some((file, path)) = list_files(log, "rewrite")?.pop() else { return Ok(None) };
        fs::File::open(&path)
            .and_then(|file| file.sync_all())
            .map_err(|source| RaftStoreError::Io { path: path.clone(), source })?;
        Ok(Some(Self { file, bytes: intact_length(&read(&path)?, file, false) as u64 }))
    }
}

/// Syncs raft-engine's newest `.raftlog` file and newest `.rewrite` file. Older files need no sync,
/// because raft-engine syncs each file before it creates the next.
pub(super) fn sync_last_files(log: &Path) -> Result<(), RaftStoreError> {
    for kind in ["raftlog", "rewrite"] {
        if let Some((_, path)) = list_files(log, kind)?.pop() {
            sync_and_evict_file(&path)?;
        }
    }
    Ok(())
}

/// Returns an error if the Raft log files in the directory `log` are corrupt. `rewritten` tells how
/// much of the newest `.rewrite` file is known to have been synced, and must therefore be intact.
pub(super) fn check(
    log: &Path,
    rewritten: Option<RewriteCheckpoint>,
) -> Result<(), RaftStoreError> {
    for kind in ["raftlog", "rewrite"] {
        let mut files = list_files(log, kind)?;
        let last = files.pop();
        for (number, path) in files {
            // Every log file except the last was synced before its successor was created. It cannot
            // end in a torn write, so any damage in it is corruption.
            let bytes = read(&path)?;
            let intact = intact_length(&bytes, number, true);
            if intact < bytes.len() {
                return Err(corruption_error(path, intact));
            }
        }
        let Some((number, path)) = last else { continue };
        let bytes = read(&path)?;
        let intact = intact_length(&bytes, number, true);
        let is_corrupt = if kind == "raftlog" {
            has_intact_batch_after(&bytes, intact, number)
        } else {
            // In a `.rewrite` file, many batches are synced together, so a power loss can leave
            // intact batches after a torn one. Damage counts as corruption only in the part that
            // was recorded as durable.
            rewritten.is_some_and(|checkpoint| {
                checkpoint.file == number && (intact as u64) < checkpoint.bytes
            })
        };
        if is_corrupt {
            return Err(corruption_error(path, intact));
        }
        if bytes[intact..].iter().any(|byte| *byte != 0) {
            // Leftover bytes at the end of the log are normal after a crash. Say so, because
            // raft-engine's own warning about them sounds like data loss.
            tracing::info!(
                file = %path.display(), at = intact,
                "ignoring an incomplete write or stale data at the end of the Raft log; this is normal after a crash, \
                 and no acknowledged write was lost"
            );
        }
    }
    Ok(())
}

/// Returns the number and path of each raft-engine log file with the given extension, in order.
fn list_files(log: &Path, kind: &str) -> Result<Vec<(u64, PathBuf)>, RaftStoreError> {
    let failed = |source| RaftStoreError::Io { path: log.to_owned(), source };
    let mut files = Vec::new();
    if !log.exists() {
        return Ok(files);
    }
    for entry in fs::read_dir(log).map_err(failed)? {
        let path = entry.map_err(failed)?.path();
        let parts = path.file_name().and_then(|name| name.to_str()?.split_once('.'));
        let number =
            parts.filter(|(_, extension)| *extension == kind).map(|(stem, _)| stem.parse());
        if let Some(Ok(number)) = number {
            files.push((number, path));
        }
    }
    files.sort_unstable();
    Ok(files)
}

fn read(path: &Path) -> Result<Vec<u8>, RaftStoreError> {
    fs::read(path).map_err(|source| RaftStoreError::Io { path: path.to_owned(), source })
}

/// Deletes the newest `.raftlog` file and the newest `.rewrite` file if they have no header, which
/// can happen after a full disk or a power loss.
///
/// raft-engine would otherwise write to such a file in its old format, version 1, whose checksums
/// cannot detect stale data in a reused file.
pub(super) fn remove_headerless_files(log: &Path) -> Result<(), RaftStoreError> {
    for kind in ["raftlog", "rewrite"] {
        let Some((number, path)) = list_files(log, kind)?.pop() else { continue };
        if LogFileHeader::parse(&read(&path)?, number).is_none() {
            fs::remove_file(&path)
                .map_err(|source| RaftStoreError::Io { path: path.clone(), source })?;
            sync_dir(log)?;
            tracing::info!(file = %path.display(), "removed a Raft log file that has no header");
        }
    }
    Ok(())
}

/// Cuts the files that raft-engine keeps for reuse down to their headers, oldest first. It leaves their
/// entries in them, and renames them only when it closes.
pub(super) fn empty_recycled_files(log: &Path, first_in_use: u64) -> Result<(), RaftStoreError> {
    let unused =
        list_files(log, "raftlog")?.into_iter().filter(|(number, _)| *number < first_in_use);
    for (_, path) in list_files(log, "raftlog.reserved")?.into_iter().chain(unused) {
        let file = fs::OpenOptions::new().write(true).open(&path);
        let header_bytes = (MAGIC.len() + VERSION_2.len()) as u64;
        file.and_then(|file| file.set_len(header_bytes).and_then(|()| file.sync_all()))
            .map_err(|source| RaftStoreError::Io { path, source })?;
    }
    sync_dir(log)
}

/// The parsed header of a log file.
struct LogFileHeader {
    bytes: usize,
    /// The value that raft-engine XORs into the checksum of each write batch in this file.
    signature: u32,
}

impl LogFileHeader {
    fn parse(bytes: &[u8], file: u64) -> Option<Self> {
        let version = bytes.strip_prefix(MAGIC)?;
        if version.starts_with(VERSION_1) {
            return Some(Self { bytes: MAGIC.len() + VERSION_1.len(), signature: 0 });
        }
        let is_version_2 = version.starts_with(VERSION_2);
        is_version_2
            .then_some(Self { bytes: MAGIC.len() + VERSION_2.len(), signature: file as u32 })
    }
}

/// Returns the offset of the first invalid write batch in a raft-engine log file, or the end of the
/// last batch if all are valid. Checksums are checked only if `verify` is true.
fn intact_length(bytes: &[u8], file: u64, verify: bool) -> usize {
    let Some(LogFileHeader { bytes: mut at, signature }) = LogFileHeader::parse(bytes, file) else {
        return 0;
    };
    while let Some(length) = batch_length(&bytes[at..], signature, verify) {
        at += length;
    }
    at
}

/// Returns whether an intact raft-engine write batch starts anywhere after the offset `broken`.
fn has_intact_batch_after(bytes: &[u8], broken: usize, file: u64) -> bool {
    // Each batch's checksum is XORed with a signature, which is the file number in format version 2
    // and 0 in version 1. If the file header is unreadable, the version is unknown, so try both.
    let signatures = LogFileHeader::parse(bytes, file)
        .map_or(vec![file as u32, 0], |header| vec![header.signature]);
    let rest = bytes.get(broken + 1..).unwrap_or_default();
    let intact = |at: usize| {
        signatures.iter().any(|signature| batch_length(&rest[at..], *signature, true).is_some())
    };
    (0..rest.len()).any(intact)
}

/// Returns the length of the raft-engine write batch at the start of `bytes`, or `None` if no valid
/// batch starts there.
///
/// If `verify` is true, the batch's checksums must match too. They include the file's `signature`,
/// so batches left over from an earlier use of a recycled file are rejected.
fn batch_length(bytes: &[u8], signature: u32, verify: bool) -> Option<usize> {
    let (first, rest) = bytes.split_first_chunk::<8>()?;
    let (items, _) = rest.split_first_chunk::<8>()?;
    let length = usize::try_from(u64::from_be_bytes(*first) >> 8).ok()?;
    let items = usize::try_from(u64::from_be_bytes(*items)).ok()?;
    if first[7] > 1 || items < BATCH_HEADER || length < items + CHECKSUM || bytes.len() < length {
        return None;
    }
    let checksum_matches = |part: &[u8], signature: u32| {
        part.split_last_chunk::<CHECKSUM>().is_some_and(|(part, wanted)| {
            crc32fast::hash(part) == u32::from_le_bytes(*wanted) ^ signature
        })
    };
    let intact = !verify
        || checksum_matches(&bytes[items..length], signature)
            && (items == BATCH_HEADER || checksum_matches(&bytes[BATCH_HEADER..items], 0));
    intact.then_some(length)
}

fn corruption_error(path: PathBuf, at: usize) -> RaftStoreError {
    RaftStoreError::Damaged { path, at: at as u64 }
}
