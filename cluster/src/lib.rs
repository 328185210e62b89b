//! Multi-Raft replication: Raft groups (shards), their log, snapshots and transport, and the
//! outbox, which stores call detail records and events.
//!
//! This crate knows nothing about calls. [`RaftHost`] implements consensus without IO, clocks,
//! threads or randomness, [`LogWriter`] makes its writes durable, and [`peer_transport`] carries
//! its messages. The code that embeds this crate moves data between the three.
//!
//! # Layers
//!
//! Each module uses only those of its own layer and the ones before it, without cycles.
//!
//! 1. `raft_store`, `raft_output` and `raft_host_config` define what the other layers exchange.
//! 2. Storage: `kv_store`, `snapshot_store` and `cdr_outbox`, then `disk_store` and `log_writer`.
//! 3. `raft_group` is one replica, with `in_memory_log`, `linearizable_reads` and `peer_liveness`.
//! 4. `raft_host` drives the replicas of one thread.
//!
//! [`peer_transport`] and [`replica_placement`] use no other module.

mod cdr_outbox;
mod disk_space;
mod disk_store;
mod fsync;
mod in_memory_log;
mod kv_store;
mod linearizable_reads;
mod log_writer;
mod memory_raft_store;
mod node_identity;
mod peer_liveness;
pub mod peer_transport;
mod quorum_recovery;
mod raft_group;
mod raft_host;
mod raft_host_config;
mod raft_message_validation;
mod raft_output;
mod raft_store;
pub mod replica_placement;
mod snapshot_store;
mod storage_panic;

pub use cdr_outbox::{
    CdrOutbox, CdrOutboxLimits, OutboxEntry, OutboxRecordKey, OutboxUsage, PSEUDO_SHARD_MIN,
    TaggedOutboxRecord,
};
pub use disk_space::DiskSpace;
pub use disk_store::{RaftDiskConfig, RaftDiskStore};
pub use log_writer::{LogWriter, LogWriterCounters, LogWriterHandle, LogWriterStopped};
pub use memory_raft_store::MemoryRaftStore;
pub use node_identity::{DiskIdentity, NodeIdentity};
pub use proto::v1::PeerMessage;
pub use quorum_recovery::{QuorumRecoveryReport, recover};
pub use raft_group::{FollowerProgress, RaftGroupStatus, RaftRole};
pub use raft_host::RaftHost;
pub use raft_host_config::{MembershipChange, ProposeError, RaftHostConfig, RaftHostCounters};
pub use raft_output::{
    AppliedLogEntry, LeaderEstablished, LinearizableReadToken, RaftHostOutput, RaftRoleChange,
    ReplicaFailure, SnapshotRestored,
};
pub use raft_store::{
    BOOTSTRAP_INDEX, CLUSTER_ID_KEY, PersistedWriteBatch, RaftStore, RaftStoreError,
    RaftWriteBatch, RecoveredRaftState,
};
pub use snapshot_store::SNAPSHOT_BYTES_MAX;
pub use storage_panic::is_disk_panic;

/// A replicated state machine, which interprets the otherwise opaque log entries.
///
/// Replicas that applied the same entries must reach the same state, so implementations must not
/// use clocks, randomness or IO.
pub trait StateMachine {
    /// The result of applying one log entry, which is passed on in [`RaftHostOutput::applied`].
    type Output;
    /// Does the slow preparation for applying a large log entry, such as decoding it, in steps of a
    /// few milliseconds. It is called repeatedly until it returns true, so that the Raft thread can
    /// do other work in between.
    ///
    /// Implementing this method is optional. It must not change any state that can be read, saved
    /// or hashed. [`StateMachine::restore`] must discard whatever was prepared.
    fn prepare(&mut self, index: u64, data: &[u8]) -> bool {
        let _ = (index, data);
        true
    }
    /// Applies a committed entry. It is called once per index, in order; a restart replays the
    /// entries after the last snapshot.
    fn apply(&mut self, index: u64, data: &[u8]) -> Self::Output;
    /// Returns a replicated counter that rises when earlier log entries hold data that must leave the
    /// disk. The replica then takes a snapshot, discards those entries and rewrites the log files.
    fn purge_epoch(&self) -> u64 {
        0
    }

    /// Starts a snapshot of the current state and abandons any snapshot in progress. The snapshot
    /// is serialized by repeated calls to [`StateMachine::save_slice`]; entries may be applied
    /// between those calls, but not before the first.
    fn begin_save(&mut self);
    /// Spends a few milliseconds on serializing the snapshot that [`StateMachine::begin_save`]
    /// started. Returns `None` while work remains, and finally the complete snapshot, which holds
    /// the state as it was when the snapshot started.
    ///
    /// [`StateMachine::restore`] must be able to read the result in this and all later releases.
    fn save_slice(&mut self) -> Option<Vec<u8>>;
    /// Replaces the whole state and abandons any snapshot in progress. `data` is never empty.
    ///
    /// # Errors
    /// Fails if the data cannot be decoded. The replica then stops, because guessing would make it
    /// diverge.
    fn restore(&mut self, data: &[u8]) -> Result<(), SnapshotRestoreError>;
}

/// The error for a snapshot that the state machine cannot decode.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("cannot restore the state machine from the Raft snapshot: {0}")]
pub struct SnapshotRestoreError(pub String);
