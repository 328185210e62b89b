//! Receives chunked snapshots from other nodes, within limits on their number and total size. Only
//! complete snapshots are delivered.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering::Relaxed};

use proto::v1::RaftSnapshotChunk;
use tokio::time::timeout;
use tonic::{Status, Streaming};

use super::SNAPSHOT_STALL_TIMEOUT;
use crate::{PeerMessage, SNAPSHOT_BYTES_MAX};

/// Maximum snapshots that a node receives concurrently. Further ones are rejected, and their
/// senders retry.
pub const SNAPSHOTS_IN_MAX: usize = 4;
/// Maximum total bytes of the snapshots being received.
pub const SNAPSHOTS_IN_BYTES_MAX: u64 = SNAPSHOT_BYTES_MAX as u64;

/// The number and total size of the snapshots being received.
#[derive(Debug, Default)]
pub(super) struct IncomingSnapshots {
    count: AtomicUsize,
    bytes: AtomicU64,
}

/// Capacity reserved for one incoming snapshot, which is released on drop.
struct SnapshotReservation {
    owner: Arc<IncomingSnapshots>,
    bytes: u64,
}

impl IncomingSnapshots {
    fn reserve(self: &Arc<Self>, bytes: u64) -> Option<SnapshotReservation> {
        let more = |count: usize| (count < SNAPSHOTS_IN_MAX).then_some(count + 1);
        self.count.try_update(Relaxed, Relaxed, more).ok()?;
        let mut reservation = SnapshotReservation { owner: Arc::clone(self), bytes: 0 };
        let fits = |held: u64| held.checked_add(bytes).filter(|sum| *sum <= SNAPSHOTS_IN_BYTES_MAX);
        self.bytes.try_update(Relaxed, Relaxed, fits).ok()?;
        reservation.bytes = bytes;
        Some(reservation)
    }

    pub(super) fn bytes(&self) -> u64 {
        self.bytes.load(Relaxed)
    }
}

impl Drop for SnapshotReservation {
    fn drop(&mut self) {
        self.owner.count.fetch_sub(1, Relaxed);
        self.owner.bytes.fetch_sub(self.bytes, Relaxed);
    }
}

/// Receives one snapshot, after `check` has authenticated its first chunk.
pub(super) async fn receive_snapshot(
    incoming: &Arc<IncomingSnapshots>,
    mut chunks: Streaming<RaftSnapshotChunk>,
    check: impl FnOnce(&RaftSnapshotChunk) -> Result<(), Status>,
) -> Result<(u64, PeerMessage), Status> {
    let first = next_chunk(&mut chunks).await?.ok_or_else(|| {
        Status::invalid_argument("cannot receive a Raft snapshot: the stream is empty")
    })?;
    check(&first)?;
    let total = first.bytes_total;
    if total == 0 || total > SNAPSHOT_BYTES_MAX as u64 {
        return Err(Status::out_of_range(format!(
            "invalid snapshot size of {total} bytes; the limit is {SNAPSHOT_BYTES_MAX}"
        )));
    }
    let busy = || {
        Status::resource_exhausted("this node is already receiving the maximum number of snapshots")
    };
    let _reservation = incoming.reserve(total).ok_or_else(busy)?;
    let (from, shard, raft) = (first.from, first.shard, first.raft.clone());
    let mut data: Vec<u8> = Vec::with_capacity(total as usize);
    let mut chunk = first;
    loop {
        let fits = chunk.offset == data.len() as u64
            && data.len() as u64 + chunk.data.len() as u64 <= total;
        if !fits || chunk.data.is_empty() || chunk.shard != shard {
            return Err(Status::data_loss(
                "cannot receive a Raft snapshot: a chunk does not match the preceding chunks",
            ));
        }
        data.extend_from_slice(&chunk.data);
        if data.len() as u64 == total {
            break;
        }
        chunk = next_chunk(&mut chunks).await?.ok_or_else(|| {
            Status::data_loss("cannot receive a Raft snapshot: the stream was truncated")
        })?;
    }
    if crc32fast::hash(&data) != chunk.crc {
        return Err(Status::data_loss("the snapshot was corrupted in transit"));
    }
    Ok((from, PeerMessage { shard, raft, snapshot: data.into(), ..PeerMessage::default() }))
}

async fn next_chunk(
    chunks: &mut Streaming<RaftSnapshotChunk>,
) -> Result<Option<RaftSnapshotChunk>, Status> {
    let chunk = timeout(SNAPSHOT_STALL_TIMEOUT, chunks.message()).await;
    chunk.map_err(|_| Status::deadline_exceeded("timed out waiting for the next snapshot chunk"))?
}
