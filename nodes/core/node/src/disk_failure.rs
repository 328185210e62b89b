//! Stops a node immediately, with a distinct exit code, when its disk fails.

use cluster::RaftStoreError;

/// Exits the process after a disk failure, so that unflushed data is never acknowledged.
pub(crate) fn exit_on_disk_failure(error: &RaftStoreError) {
    tracing::error!(%error, "the disk failed; stopping this node so that the cluster can continue without it");
    telemetry::flush_log();
    std::process::exit(EXIT_DISK_FAILED);
}

/// The exit code after a disk failure (`EX_IOERR`).
pub const EXIT_DISK_FAILED: i32 = 74;

/// Returns whether a disk failure prevented the node from starting. Another node's data directory
/// does not count as a failure.
pub fn is_disk_failure(error: &anyhow::Error) -> bool {
    let mut causes = error.chain().filter_map(|cause| cause.downcast_ref::<RaftStoreError>());
    causes.any(|cause| !matches!(cause, RaftStoreError::Foreign { .. }))
}
