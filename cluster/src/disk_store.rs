//! The on-disk Raft store: the log and hard state are in raft-engine, and snapshots are stored
//! beside it. This is the only file that uses raft-engine. It orders its writes so that a crash at
//! any point is safe.

mod log_corruption;

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use raft::eraftpb::{ConfState, Entry, HardState};
use raft_engine::internals::LogQueue;
use raft_engine::{Command, Config, Engine, LogBatch, MessageExt, ReadableSize};

use self::log_corruption::RewriteCheckpoint;
use crate::cdr_outbox::CdrOutbox;
use crate::fsync::{sync_dir, sync_tree};
use crate::kv_store::{KvStore, KvTable};
use crate::node_identity::{DiskIdentity, NodeIdentity};
use crate::raft_store::{
    CLUSTER_ID_KEY, RaftGroupWrite, RaftStore, RaftStoreError, RaftWriteBatch, RawShardState,
    RecoveredRaftState,
};
use crate::snapshot_store::SnapshotStore;
use crate::storage_panic::catch_storage_panic;

const HARD_STATE: &[u8] = b"hard-state";
const BOOTSTRAP: &[u8] = b"bootstrap";
/// The metadata key for the synced length of raft-engine's rewrite log, to which raft-engine moves
/// entries that are still needed from old log files.
///
/// At startup, this length distinguishes corruption of synced data from an incomplete write at the
/// end of the file.
const REWRITE_CHECKPOINT: &[u8] = b"rewritten";
const INITIAL_SYNC_DONE: &[u8] = b"seeded";

/// The maximum number of calls to raft-engine's `purge_expired_files` in one purge. Ten are needed
/// because raft-engine may only report the shards that still use an old log file on the first nine
/// calls. On the tenth, it moves their entries and can delete the file.
const PURGES_MAX: usize = 10;

/// Size limits for the Raft log files.
#[derive(Debug, Clone, Copy)]
pub struct RaftDiskConfig {
    /// Size in bytes at which a log file is rotated.
    pub log_file_bytes: u64,
    /// Total size in bytes above which old log files are purged.
    pub log_bytes_max: u64,
}

impl Default for RaftDiskConfig {
    fn default() -> Self {
        Self { log_file_bytes: 16 << 20, log_bytes_max: 96 << 20 }
    }
}

/// The Raft storage for all shards of one node, in one data directory.
pub struct RaftDiskStore {
    engine: Engine,
    kv: KvStore,
    snapshots: SnapshotStore,
    /// Small named values that belong to the node rather than to a shard.
    metadata: KvTable,
    /// The shards whose replica is being deleted from this node. After a crash, the next start
    /// removes whatever remains of them.
    tombstones: KvTable,
    disk: DiskIdentity,
    outbox: Option<CdrOutbox>,
    /// The first and last index of each shard's Raft log. They are used to reject an append that
    /// would leave a gap, on which raft-engine panics.
    index_ranges: BTreeMap<u32, (u64, u64)>,
    batch: LogBatch,
    log_file_bytes: u64,
    written_since_purge: u64,
    rewritten: Option<RewriteCheckpoint>,
    log_path: PathBuf,
}

struct EngineEntryCodec;

impl MessageExt for EngineEntryCodec {
    type Entry = Entry;

    fn index(entry: &Entry) -> u64 {
        entry.index
    }
}

impl RaftDiskStore {
    /// Opens or creates a node's data directory.
    ///
    /// # Errors
    /// Fails if the directory belongs to another node, is open in another process, or cannot be
    /// read.
    pub fn open(
        folder: &Path,
        identity: &NodeIdentity,
        config: RaftDiskConfig,
    ) -> Result<Self, RaftStoreError> {
        catch_storage_panic(|| Self::open_unguarded(folder, identity, config))
    }

    fn open_unguarded(
        folder: &Path,
        identity: &NodeIdentity,
        config: RaftDiskConfig,
    ) -> Result<Self, RaftStoreError> {
        fs::create_dir_all(folder)
            .map_err(|source| RaftStoreError::Io { path: folder.to_owned(), source })?;
        let kv = KvStore::open(&folder.join("state"))?;
        let disk = identity.claim(&kv, folder)?;
        let log_path = folder.join("log");
        let dir = log_path
            .to_str()
            .ok_or_else(|| RaftStoreError::Log("the directory path is not valid UTF-8".into()))?;
        let metadata = kv.table("facts")?;
        // Sync the log files before reading them, because Raft treats recovered entries as durable
        // and acknowledges them without writing them again.
        log_corruption::sync_last_files(&log_path)?;
        log_corruption::check(
            &log_path,
            metadata.get(REWRITE_CHECKPOINT)?.as_deref().and_then(RewriteCheckpoint::decode),
        )?;
        log_corruption::remove_headerless_files(&log_path)?;
        let engine = Engine::open(Config {
            dir: dir.to_owned(),
            // Disable compression, because batches of small commands compress poorly and CPU is the
            // scarce resource.
            batch_compression_threshold: ReadableSize(0),
            target_file_size: ReadableSize(config.log_file_bytes),
            purge_threshold: ReadableSize(config.log_bytes_max.max(config.log_file_bytes)),
            purge_rewrite_threshold: Some(ReadableSize(config.log_file_bytes)),
            ..Config::default()
        })
        .map_err(read_error)?;
        // raft-engine does not sync the directory entry or the header of its first file, although
        // later writes depend on both.
        sync_tree(&log_path)?;
        sync_dir(folder)?;
        let mut store = Self {
            engine,
            snapshots: SnapshotStore::open(&kv, &folder.join("snapshots"))?,
            metadata,
            tombstones: kv.table("doomed")?,
            kv,
            disk,
            outbox: None,
            index_ranges: BTreeMap::new(),
            batch: LogBatch::default(),
            log_file_bytes: config.log_file_bytes,
            written_since_purge: 0,
            rewritten: None,
            log_path,
        };
        for shard in store.tombstones.keys().collect::<Result<Vec<_>, _>>()? {
            if let Ok(shard) = shard.try_into() {
                store.finish_destroying(u32::from_be_bytes(shard))?;
            }
        }
        Ok(store)
    }

    /// Returns the data directory's random ID and the number of times that it has been opened.
    /// Peers use them to detect a replaced disk or a stale copy.
    pub fn disk(&self) -> DiskIdentity {
        self.disk
    }

    /// Returns the random cluster ID stored on this disk, if any.
    ///
    /// # Errors
    /// Fails if the disk cannot be read.
    pub fn cluster_id(&self) -> Result<Option<String>, RaftStoreError> {
        Ok(self
            .metadata
            .get(CLUSTER_ID_KEY.as_bytes())?
            .map(|id| String::from_utf8_lossy(&id).into_owned()))
    }

    /// Overwrites a replica's Raft membership and the tail of its log. Only offline quorum recovery
    /// ([`crate::recover`]) uses this.
    pub(crate) fn replace_members(
        &mut self,
        shard: u32,
        conf_state: &ConfState,
        entries: &[Entry],
    ) -> Result<(), RaftStoreError> {
        let (region, failed) =
            (region(shard), |error: raft_engine::Error| RaftStoreError::Log(error.to_string()));
        // Write the new log entries first, and update the member list in the snapshot last. If
        // power is lost in between, the new log is still consistent with the old member list.
        self.batch.add_entries::<EngineEntryCodec>(region, entries).map_err(failed)?;
        self.batch.put_message(region, BOOTSTRAP.to_vec(), conf_state).map_err(failed)?;
        self.batch.put(region, INITIAL_SYNC_DONE.to_vec(), vec![1]).map_err(failed)?;
        self.engine.write(&mut self.batch, true).map_err(failed)?;
        self.snapshots.replace_members(shard, conf_state)
    }

    /// Removes all data of a shard that is marked for deletion. It is safe to repeat after a power
    /// loss at any point.
    fn finish_destroying(&mut self, shard: u32) -> Result<(), RaftStoreError> {
        self.batch.add_command(region(shard), Command::Clean);
        self.engine
            .write(&mut self.batch, true)
            .map_err(|error| RaftStoreError::Log(error.to_string()))?;
        self.index_ranges.remove(&shard);
        self.snapshots.destroy(shard)?;
        self.tombstones.remove(&shard.to_be_bytes())?;
        self.kv.sync()
    }

    /// Makes the store flush `outbox`, the database of call detail records and events, before it
    /// saves a Raft snapshot. After the snapshot, the log may be compacted, so replaying it could
    /// no longer recreate records lost in a crash.
    ///
    /// Callers must write the records of a log entry to `outbox` before they submit a snapshot that
    /// includes the entry.
    #[must_use]
    pub fn with_outbox(mut self, outbox: CdrOutbox) -> Self {
        self.outbox = Some(outbox);
        self
    }

    /// Returns the total size of the log files in bytes.
    pub fn log_bytes(&self) -> u64 {
        let files = fs::read_dir(&self.log_path).into_iter().flatten().flatten();
        files.filter_map(|file| file.metadata().ok()).map(|metadata| metadata.len()).sum()
    }

    /// Saves the batch's snapshots to disk, both those received from a leader and those taken
    /// locally. This must finish before the Raft log is changed to depend on them.
    fn save_snapshots(&self, batch: &RaftWriteBatch) -> Result<(), RaftStoreError> {
        if batch.has_snapshot()
            && let Some(outbox) = &self.outbox
        {
            outbox.sync()?;
        }
        for group in &batch.groups {
            if let Some(snapshot) = &group.restored {
                self.snapshots.save(group.shard, snapshot, 0)?;
            }
            if let Some(chunk) = &group.chunk {
                self.snapshots.put_chunk(group.shard, chunk)?;
            }
            if let Some(taken) = &group.taken {
                self.snapshots.save(group.shard, &taken.snapshot, taken.written)?;
            }
        }
        Ok(())
    }

    fn add_to_batch(&mut self, write: &RaftGroupWrite) -> Result<(), RaftStoreError> {
        let (shard, region) = (write.shard, region(write.shard));
        let failed = |error: raft_engine::Error| RaftStoreError::Log(error.to_string());
        let batch = &mut self.batch;
        if let Some(conf_state) = &write.bootstrap {
            batch.put_message(region, BOOTSTRAP.to_vec(), conf_state).map_err(failed)?;
        }
        if let Some(snapshot) = &write.restored {
            // A snapshot from the leader replaces the whole local log. Entries after the snapshot's
            // index are discarded too, because they belong to a divergent history.
            let index = snapshot.get_metadata().index;
            let last = self.index_ranges.get(&shard).map_or(0, |(_, last)| *last);
            batch.add_command(region, Command::Compact { index: last.max(index) + 1 });
            self.index_ranges.remove(&shard);
        }
        if let (Some(first), Some(last)) = (write.entries.first(), write.entries.last()) {
            self.index_ranges.insert(
                shard,
                extend_range(
                    self.index_ranges.get(&shard).copied(),
                    shard,
                    first.index,
                    last.index,
                )?,
            );
            batch.add_entries::<EngineEntryCodec>(region, &write.entries).map_err(failed)?;
        }
        if let Some(hard_state) = &write.hard_state {
            batch.put_message(region, HARD_STATE.to_vec(), hard_state).map_err(failed)?;
        }
        if write.initial_sync_done {
            batch.put(region, INITIAL_SYNC_DONE.to_vec(), vec![1]).map_err(failed)?;
        }
        if let Some(index) = write.compact_below {
            batch.add_command(region, Command::Compact { index });
            if let Some((first, last)) = self.index_ranges.remove(&shard)
                && index <= last
            {
                self.index_ranges.insert(shard, (first.max(index), last));
            }
        }
        Ok(())
    }

    /// Deletes obsolete Raft log files. It does nothing until `log_file_bytes` bytes have been
    /// written since the last purge, because a purge may have to copy entries that are still
    /// needed.
    fn purge(&mut self, written: usize) -> Result<(), RaftStoreError> {
        self.written_since_purge += written as u64;
        if self.written_since_purge < self.log_file_bytes {
            return Ok(());
        }
        self.written_since_purge = 0;
        // Repeat the purge so that idle shards cannot keep old log files alive. At first,
        // raft-engine only asks those shards to compact their logs, which an idle shard never does.
        // After several calls, it moves their entries itself.
        for _ in 0..PURGES_MAX {
            if self
                .engine
                .purge_expired_files()
                .map_err(|error| RaftStoreError::Log(error.to_string()))?
                .is_empty()
            {
                break;
            }
        }
        self.save_rewrite_checkpoint()
    }

    /// Moves all entries that are still needed to a new file, and empties the old files. It does that
    /// once for each purge epoch of a shard.
    fn erase_discarded_entries(&mut self, shard: u32, epoch: u64) -> Result<(), RaftStoreError> {
        let key = format!("purged-{shard}");
        let epoch = epoch.to_be_bytes();
        if self.metadata.get(key.as_bytes())?.is_some_and(|done| done[..] == epoch) {
            return Ok(());
        }

        self.engine.purge_manager().must_rewrite_append_queue(None, None);
        self.engine.purge_manager().must_rewrite_rewrite_queue();
        self.save_rewrite_checkpoint()?;
        let (first_in_use, _) = self.engine.file_span(LogQueue::Append);
        log_corruption::empty_recycled_files(&self.log_path, first_in_use)?;

        self.metadata.put(key.as_bytes(), &epoch)?;
        self.kv.sync()
    }

    fn save_rewrite_checkpoint(&mut self) -> Result<(), RaftStoreError> {
        match RewriteCheckpoint::read(&self.log_path)? {
            Some(now) if self.rewritten != Some(now) => {
                self.rewritten = Some(now);
                self.metadata.put(REWRITE_CHECKPOINT, &now.encode())?;
                self.kv.sync()
            }
            _ => Ok(()),
        }
    }
}

impl RaftStore for RaftDiskStore {
    fn recover(&mut self, shard: u32) -> Result<RecoveredRaftState, RaftStoreError> {
        let region = region(shard);
        let failed = read_error;
        let mut raw = RawShardState {
            hard_state: self
                .engine
                .get_message::<HardState>(region, HARD_STATE)
                .map_err(failed)?
                .unwrap_or_default(),
            bootstrap: self.engine.get_message::<ConfState>(region, BOOTSTRAP).map_err(failed)?,
            snapshot: self.snapshots.load(shard)?,
            entries: Vec::new(),
            initial_sync_done: self.engine.get(region, INITIAL_SYNC_DONE).is_some(),
        };
        if let (Some(first), Some(last)) =
            (self.engine.first_index(region), self.engine.last_index(region))
        {
            self.engine
                .fetch_entries_to::<EngineEntryCodec>(
                    region,
                    first,
                    last + 1,
                    None,
                    &mut raw.entries,
                )
                .map_err(failed)?;
            self.index_ranges.insert(shard, (first, last));
        }
        let recovered = RecoveredRaftState::reconcile(shard, raw)?;
        if recovered.stale_log
            && let Some((_, last)) = self.index_ranges.remove(&shard)
        {
            self.batch.add_command(region, Command::Compact { index: last + 1 });
            self.engine.write(&mut self.batch, true).map_err(failed)?;
        }
        Ok(recovered)
    }

    fn replicas(&mut self) -> Result<Vec<u32>, RaftStoreError> {
        let mut shards = self.snapshots.shards()?;
        shards.extend(
            self.engine
                .raft_groups()
                .into_iter()
                .filter_map(|region| u32::try_from(region.checked_sub(1)?).ok()),
        );
        Ok(shards.into_iter().collect())
    }

    fn destroy(&mut self, shard: u32) -> Result<(), RaftStoreError> {
        self.tombstones.put(&shard.to_be_bytes(), &[])?;
        self.kv.sync()?;
        self.finish_destroying(shard)
    }

    fn put_metadata(&mut self, key: &str, value: &[u8]) -> Result<(), RaftStoreError> {
        if value.is_empty() {
            self.metadata.remove(key.as_bytes())?;
        } else {
            self.metadata.put(key.as_bytes(), value)?;
        }
        self.kv.sync()
    }

    fn get_metadata(&mut self, key: &str) -> Result<Option<Vec<u8>>, RaftStoreError> {
        self.metadata.get(key.as_bytes())
    }

    fn write(&mut self, batch: &RaftWriteBatch) -> Result<(), RaftStoreError> {
        self.save_snapshots(batch)?;
        for write in &batch.groups {
            self.add_to_batch(write)?;
        }
        let written = self
            .engine
            .write(&mut self.batch, true)
            .map_err(|error| RaftStoreError::Log(error.to_string()))?;
        for write in batch.groups.iter().filter(|write| write.purge_epoch > 0) {
            self.erase_discarded_entries(write.shard, write.purge_epoch)?;
        }
        self.purge(written)
    }
}

/// Returns the index range of a log after an append, or an error if the append would leave a gap.
fn extend_range(
    range: Option<(u64, u64)>,
    shard: u32,
    first: u64,
    last: u64,
) -> Result<(u64, u64), RaftStoreError> {
    match range {
        None => Ok((first, last)),
        Some((low, high)) if first >= low && first <= high + 1 => Ok((low, last)),
        Some((low, high)) => {
            Err(RaftStoreError::Gap { shard, first, held: format!("{low}..={high}") })
        }
    }
}

fn read_error(error: raft_engine::Error) -> RaftStoreError {
    match error {
        raft_engine::Error::Corruption(what) => RaftStoreError::Log(format!(
            "data is corrupt ({what}); restart this node with an empty data directory"
        )),
        other => RaftStoreError::Log(other.to_string()),
    }
}

/// Returns the ID under which raft-engine stores a shard's log, which is the shard number plus 1.
/// raft-engine calls a Raft group a region.
fn region(shard: u32) -> u64 {
    u64::from(shard) + 1
}

#[cfg(test)]
mod tests;
