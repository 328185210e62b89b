//! The trait for durable Raft storage, and the types that it reads and writes. This module performs
//! no IO.

use std::{ops::RangeInclusive, path::PathBuf};

use bytes::Bytes;
use raft::eraftpb::{ConfState, Entry, EntryType, HardState, Snapshot};

use crate::{SnapshotRestoreError, StateMachine};

/// Durable storage for all Raft groups of one node.
///
/// After startup, the log writer is its only caller, so it needs no lock.
pub trait RaftStore: Send {
    /// Reads a shard's durable state. It must be called before the shard's first write.
    ///
    /// # Errors
    /// Fails if the data is unreadable or inconsistent, in which case the replica must not start.
    fn recover(&mut self, shard: u32) -> Result<RecoveredRaftState, RaftStoreError>;

    /// Returns the shards that have any durable state, in order.
    ///
    /// # Errors
    /// Fails if the disk cannot be read.
    fn replicas(&mut self) -> Result<Vec<u32>, RaftStoreError>;

    /// Permanently deletes a shard's data, so that a later replica of the shard starts empty. The
    /// deletion is atomic, even if power is lost. The caller must stop the shard's replica first.
    ///
    /// # Errors
    /// See [`RaftStore::write`].
    fn destroy(&mut self, shard: u32) -> Result<(), RaftStoreError>;

    /// Durably stores a small metadata value for the node. An empty value deletes the key.
    ///
    /// # Errors
    /// See [`RaftStore::write`].
    fn put_metadata(&mut self, key: &str, value: &[u8]) -> Result<(), RaftStoreError>;

    /// Returns the metadata value stored under `key`.
    ///
    /// # Errors
    /// Fails if the disk cannot be read.
    fn get_metadata(&mut self, key: &str) -> Result<Option<Vec<u8>>, RaftStoreError>;

    /// Writes a batch. After `Ok`, the batch survives a power loss.
    ///
    /// # Errors
    /// Any error stops the node. A failed flush must never be retried, because the kernel may have
    /// dropped the pages.
    fn write(&mut self, batch: &RaftWriteBatch) -> Result<(), RaftStoreError>;
}

/// Metadata key for the random ID, as text, of the cluster that this disk belongs to. See
/// [`RaftStore::put_metadata`].
pub const CLUSTER_ID_KEY: &str = "founded";

/// The writes of all groups from one [`crate::RaftHost::drain`], which are flushed together.
#[derive(Debug, Default, Clone)]
pub struct RaftWriteBatch {
    pub(crate) number: u64,
    pub(crate) groups: Vec<RaftGroupWrite>,
}

impl RaftWriteBatch {
    /// Returns the approximate size of the batch's entries and snapshots in bytes.
    pub fn bytes(&self) -> usize {
        self.groups.iter().map(RaftGroupWrite::bytes).sum()
    }

    /// Returns the value to pass to [`crate::RaftHost::persisted`] once this batch is durable. It
    /// is for tests that have no log writer.
    pub fn done(&self) -> PersistedWriteBatch {
        PersistedWriteBatch { batch: self.number }
    }

    /// Returns whether the batch contains a snapshot. Before writing such a batch, the store must
    /// flush the call detail records to disk. They can be recreated only from log entries, which
    /// the snapshot allows to be deleted.
    pub fn has_snapshot(&self) -> bool {
        self.groups.iter().any(|group| group.taken.is_some() || group.restored.is_some())
    }

    /// Returns the shards that the batch writes, in order.
    pub fn shards(&self) -> impl Iterator<Item = u32> + '_ {
        self.groups.iter().map(|group| group.shard)
    }

    /// Adds the writes of a later batch to this one, so that both are written in one disk flush.
    /// The merged batch keeps this batch's sequence number.
    pub(crate) fn merge(&mut self, later: Self) {
        self.groups.extend(later.groups);
    }
}

/// One Raft group's part of a [`RaftWriteBatch`]. A store applies the fields in the order of
/// declaration.
#[derive(Debug, Default, Clone)]
pub(crate) struct RaftGroupWrite {
    pub(crate) shard: u32,
    /// The sequence number of the raft crate's `Ready` that this write makes durable.
    pub(crate) ready: u64,
    /// The initial membership, which is written once.
    pub(crate) bootstrap: Option<ConfState>,
    /// A snapshot received from the leader, which replaces the whole log.
    pub(crate) restored: Option<Snapshot>,
    /// The Raft log entries to append. They replace all stored entries at or after the index of the
    /// first new one.
    pub(crate) entries: Vec<Entry>,
    pub(crate) hard_state: Option<HardState>,
    /// True if this replica, which started with an empty disk, has now caught up with the group and
    /// may vote.
    pub(crate) initial_sync_done: bool,
    /// A chunk of a local snapshot that is not yet complete.
    pub(crate) chunk: Option<SnapshotChunk>,
    /// A completed local snapshot, which must be durable before the log is compacted.
    pub(crate) taken: Option<LocalSnapshot>,
    /// Entries below this index may be discarded.
    pub(crate) compact_below: Option<u64>,
    /// The [purge epoch](crate::StateMachine::purge_epoch) whose entries that compaction discards, or 0.
    pub(crate) purge_epoch: u64,
}

impl RaftGroupWrite {
    fn bytes(&self) -> usize {
        let entries: usize = self.entries.iter().map(|entry| entry.data.len() + 64).sum();
        let chunk = self.chunk.as_ref().map_or(0, |chunk| chunk.data.len());
        let taken =
            self.taken.as_ref().map_or(0, |taken| taken.snapshot.data.len() - taken.written);
        entries + self.restored.as_ref().map_or(0, |snapshot| snapshot.data.len()) + chunk + taken
    }
}

/// One piece of a snapshot that is written to disk in several steps. Chunks must be written in
/// order, and a chunk at offset 0 discards any unfinished snapshot. Recovery ignores the chunks
/// until the whole snapshot is durable.
#[derive(Debug, Clone)]
pub(crate) struct SnapshotChunk {
    pub(crate) index: u64,
    pub(crate) offset: usize,
    pub(crate) data: Bytes,
}

/// A complete snapshot taken on this node.
#[derive(Debug, Default, Clone)]
pub(crate) struct LocalSnapshot {
    pub(crate) snapshot: Snapshot,
    /// Bytes of the snapshot that were already written as chunks.
    pub(crate) written: usize,
}

/// A notification that all write batches of one `RaftHost`, up to and including this one, are
/// durable.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct PersistedWriteBatch {
    pub(crate) batch: u64,
}

/// The consistent state of one shard, as recovered from storage.
#[derive(Debug, Clone, Default)]
pub struct RecoveredRaftState {
    pub(crate) hard_state: HardState,
    pub(crate) conf_state: ConfState,
    /// The log index of the recovered snapshot. It is 1 for a new group, which starts from an empty
    /// snapshot, and 0 for a replica that has no data at all.
    pub(crate) index: u64,
    pub(crate) term: u64,
    pub(crate) snapshot: Bytes,
    /// The recovered Raft log entries, without gaps. They may overlap the snapshot, and start no
    /// later than the entry that follows it.
    pub(crate) entries: Vec<Entry>,
    /// Index and term of the entry before the first of `entries`.
    pub(crate) before: (u64, u64),
    pub(crate) initial_sync_done: bool,
    /// True if the initial membership has not been written yet.
    pub(crate) needs_bootstrap_write: bool,
    /// True if a crash left a log that is older than the snapshot. The store must discard that log
    /// before it appends again.
    pub(crate) stale_log: bool,
}

/// A shard's Raft state exactly as it was read from disk. After a crash, its snapshot, log and hard
/// state may disagree; [`RecoveredRaftState::reconcile`] resolves that.
#[derive(Debug, Default)]
pub(crate) struct RawShardState {
    pub(crate) hard_state: HardState,
    pub(crate) bootstrap: Option<ConfState>,
    pub(crate) snapshot: Option<Snapshot>,
    pub(crate) entries: Vec<Entry>,
    pub(crate) initial_sync_done: bool,
}

/// The log index of the empty snapshot from which every Raft group starts. Starting from a snapshot
/// forces the leader to send one to any node that joins later, which is how that node learns the
/// group's members.
pub const BOOTSTRAP_INDEX: u64 = 1;
/// The Raft term of the empty snapshot with which every group starts.
pub(crate) const BOOTSTRAP_TERM: u64 = 1;

impl RecoveredRaftState {
    /// Returns whether the store had no data for the shard.
    pub fn is_empty(&self) -> bool {
        self.index == 0 && self.entries.is_empty()
    }

    /// Returns the range of log indexes at which the state machine can be reconstructed: from the
    /// snapshot's index to the last known commit index.
    pub const fn replay_range(&self) -> RangeInclusive<u64> {
        self.index..=self.hard_state.commit
    }

    /// Rebuilds the state as of log index `until` in an empty state machine. `until` must be within
    /// [`Self::replay_range`].
    ///
    /// # Errors
    ///
    /// Fails if the state machine cannot decode the snapshot.
    pub fn replay<M: StateMachine>(
        &self,
        machine: &mut M,
        until: u64,
    ) -> Result<(), SnapshotRestoreError> {
        if !self.snapshot.is_empty() {
            machine.restore(&self.snapshot)?;
        }
        let commands = self.entries.iter().filter(|entry| {
            entry.entry_type == EntryType::EntryNormal
                && !entry.data.is_empty()
                && entry.index > self.index
        });
        for entry in commands.take_while(|entry| entry.index <= until) {
            machine.apply(entry.index, &entry.data);
        }
        Ok(())
    }

    /// Gives an empty replica the group's initial membership, and leaves any other replica
    /// unchanged. All initial voters must receive the same list.
    #[must_use]
    pub fn or_bootstrap(mut self, voters: &[u64]) -> Self {
        if self.is_empty() {
            let mut voters = voters.to_vec();
            voters.sort_unstable();
            voters.dedup();
            self.conf_state.set_voters(voters);
            self.set_bootstrap_state();
            self.needs_bootstrap_write = true;
        }
        self
    }

    fn set_bootstrap_state(&mut self) {
        (self.index, self.term) = (BOOTSTRAP_INDEX, BOOTSTRAP_TERM);
        self.before = (BOOTSTRAP_INDEX, BOOTSTRAP_TERM);
        self.hard_state.term = self.hard_state.term.max(BOOTSTRAP_TERM);
        self.hard_state.commit = self.hard_state.commit.max(BOOTSTRAP_INDEX);
    }

    /// Makes a shard's snapshot, log and hard state consistent with each other after they were read
    /// from disk.
    ///
    /// A snapshot is written before the other two, so after a crash it may be newer than they are.
    /// A gap between the snapshot and the start of the log is an error.
    pub(crate) fn reconcile(shard: u32, raw: RawShardState) -> Result<Self, RaftStoreError> {
        let RawShardState { hard_state, bootstrap, snapshot, mut entries, initial_sync_done } = raw;
        let mut recovered = Self { hard_state, initial_sync_done, ..Self::default() };
        if let Some(mut snapshot) = snapshot {
            let mut metadata = snapshot.take_metadata();
            (recovered.index, recovered.term) = (metadata.index, metadata.term);
            recovered.conf_state = metadata.take_conf_state();
            recovered.snapshot = snapshot.take_data();
        } else if let Some(conf_state) = bootstrap {
            recovered.conf_state = conf_state;
            recovered.set_bootstrap_state();
        } else if !entries.is_empty() || recovered.hard_state.term != 0 {
            // There is no snapshot. That is an error if there are log entries. It is valid if only
            // a term was stored, because a joining replica learns the term before it receives any
            // data.
            if !entries.is_empty() {
                return Err(RaftStoreError::Inconsistent {
                    shard,
                    what: "the snapshot that precedes the Raft log is missing".into(),
                });
            }
            return Ok(recovered);
        } else {
            return Ok(recovered);
        }

        let first = entries.first().map_or(recovered.index + 1, |entry| entry.index);
        if first > recovered.index + 1 {
            let what = format!(
                "the snapshot ends at index {}, but the Raft log begins at {first}",
                recovered.index
            );
            return Err(RaftStoreError::Inconsistent { shard, what });
        }
        // Keep the log only if it directly follows the snapshot or contains the snapshot's last
        // entry. Otherwise it is older than the snapshot or has diverged from it.
        let log_matches_snapshot = first == recovered.index + 1
            || entries
                .get((recovered.index - first) as usize)
                .is_some_and(|entry| entry.term == recovered.term);
        if !log_matches_snapshot {
            recovered.stale_log = true;
            entries.clear();
        }
        recovered.before = (recovered.index, recovered.term);
        if let Some(entry) = entries.first()
            && entry.index <= recovered.index
        {
            // Raft needs the index and term of the entry that precedes the log. That entry is no
            // longer stored, so let the oldest stored entry take its place. The snapshot already
            // covers its data.
            recovered.before = (entry.index, entry.term);
            entries.remove(0);
        }
        let last = entries.last().map_or(recovered.before.0, |entry| entry.index);
        let hard_state = &mut recovered.hard_state;
        if hard_state.term < recovered.term {
            // The node crashed after saving a snapshot from a newer term but before saving that
            // term. Adopt the snapshot's term and clear the vote, because this replica cannot have
            // voted in that term.
            hard_state.term = recovered.term;
            hard_state.vote = 0;
        }
        if hard_state.commit > last {
            let what = format!(
                "the commit index is {}, but the Raft log ends at {last}",
                hard_state.commit
            );
            return Err(RaftStoreError::Inconsistent { shard, what });
        }
        hard_state.commit = hard_state.commit.max(recovered.index);
        recovered.entries = entries;
        Ok(recovered)
    }
}

/// A storage failure. It is never retried; the node reports it and stops.
#[derive(Debug, thiserror::Error)]
pub enum RaftStoreError {
    /// raft-engine, which stores the Raft log, reported an error.
    #[error("Raft log: {0}")]
    Log(String),
    /// A file system operation failed.
    #[error("{}: {source}", path.display())]
    Io {
        /// The file or directory.
        path: PathBuf,
        /// The operating system's error.
        #[source]
        source: std::io::Error,
    },
    /// The embedded database failed or cannot be opened.
    #[error("{}: {what}", path.display())]
    Database {
        /// The database directory.
        path: PathBuf,
        /// The database's error message.
        what: String,
    },
    /// Stored data failed validation.
    #[error("shard {shard}: {what} is corrupt; restart this node with an empty data directory")]
    Corrupt {
        /// The shard number.
        shard: u32,
        /// The part of the data that is corrupt.
        what: String,
    },
    /// A Raft log file was corrupted after it was written.
    #[error("{}: the file is corrupt at byte {at}; restart this node with an empty data directory", path.display())]
    Damaged {
        /// The corrupt file.
        path: PathBuf,
        /// The byte offset of the first corrupt batch.
        at: u64,
    },
    /// Parts of the stored data contradict each other.
    #[error("shard {shard}: {what}; restart this node with an empty data directory")]
    Inconsistent {
        /// The shard number.
        shard: u32,
        /// A description of the inconsistency.
        what: String,
    },
    /// The data directory belongs to another node or cluster, or has another format.
    #[error("{}: this data directory was created for {found}, not for {wanted}", path.display())]
    Foreign {
        /// The data directory.
        path: PathBuf,
        /// The cluster name, node ID or format version that is stored in the data directory.
        found: String,
        /// The cluster name, node ID or format version of the node that tried to open the data
        /// directory.
        wanted: String,
    },
    /// An append would leave a gap, or would start in the compacted part of the log.
    #[error(
        "shard {shard}: cannot append entries from index {first} to a Raft log that holds {held}"
    )]
    Gap {
        /// The shard number.
        shard: u32,
        /// First index of the append.
        first: u64,
        /// The index range of the log.
        held: String,
    },
    /// The store panicked; its state is unknown.
    #[error("the Raft log storage panicked: {0}")]
    Panicked(String),
}
