//! What a node knows about its own machine: the state of its disk, its clock and its file descriptors.
//!
//! Reading these needs neither the disk nor a shard actor, which may both be stuck.

use std::{
    sync::{
        Arc, Mutex, OnceLock, PoisonError,
        atomic::{AtomicBool, AtomicU64, Ordering::Relaxed},
    },
    time::{Duration, Instant},
};

use cluster::LogWriterCounters;
use proto::v1::{NodeClock, NodeDescription};

use crate::monotonic_clock::{TOLERANCE_US, difference_us, now_us, system_us};

/// A flush of the Raft log that takes this long shows a stalled disk. A Raft leader then yields.
pub(crate) const DISK_STALL: Duration = Duration::from_secs(2);
/// How long a lack of file descriptors is remembered, because at the limit one is free now and then.
const FILE_SHORTAGE_HOLD: Duration = Duration::from_secs(60);
/// `ENFILE` and `EMFILE`, for which the standard library has no error kind.
const OUT_OF_FILES: [Option<i32>; 2] = [Some(23), Some(24)];

/// The state of a node's disk and clock. Clones share it.
#[derive(Debug, Clone, Default)]
pub struct NodeVitals(Arc<Vitals>);

#[derive(Debug, Default)]
struct Vitals {
    log_writer: OnceLock<Arc<LogWriterCounters>>,
    mean_flush_us: AtomicU64,
    is_clock_checked: AtomicBool,
    is_clock_confirmed: AtomicBool,
    is_clock_wrong: AtomicBool,
    out_of_files_at: Mutex<Option<Instant>>,
}

impl NodeVitals {
    /// Starts to observe the disk through the thread that writes the Raft log.
    pub(crate) fn observe_log_writer(&self, counters: Arc<LogWriterCounters>) {
        // A node has only one such thread.
        let _ = self.0.log_writer.set(counters);
    }

    /// Returns how long the current flush of the Raft log has taken so far.
    pub(crate) fn pending_flush_time(&self) -> Duration {
        self.0.log_writer.get().map_or(Duration::ZERO, |counters| counters.pending_flush_time())
    }

    /// Returns for how long the disk has been stalled, or `None` if it responds.
    pub(crate) fn disk_stall(&self) -> Option<Duration> {
        Some(self.pending_flush_time()).filter(|pending| *pending >= DISK_STALL)
    }

    /// Returns the mean time of recent flushes in microseconds, or 0 if there were none.
    pub(crate) fn mean_flush_us(&self) -> u64 {
        self.0.mean_flush_us.load(Relaxed)
    }

    pub(crate) fn set_mean_flush_us(&self, mean_us: u64) {
        self.0.mean_flush_us.store(mean_us, Relaxed);
    }

    /// Returns whether the clock has been compared with another node's since the start.
    pub(crate) fn is_clock_checked(&self) -> bool {
        self.0.is_clock_checked.load(Relaxed)
    }

    /// Stores the result of a comparison with other nodes, after the clock has been corrected.
    pub(crate) fn set_clock_verdict(&self, is_confirmed: bool, is_wrong: bool) {
        self.0.is_clock_confirmed.store(is_confirmed, Relaxed);
        self.0.is_clock_wrong.store(is_wrong, Relaxed);
        self.0.is_clock_checked.store(true, Relaxed);
    }

    /// Tries to open a file, and returns whether that has recently failed for lack of a descriptor.
    pub(crate) fn lacks_file_descriptors(&self) -> bool {
        let opened = std::fs::File::open("/dev/null");
        let mut failed_at = self.0.out_of_files_at.lock().unwrap_or_else(PoisonError::into_inner);
        if opened.is_err_and(|error| OUT_OF_FILES.contains(&error.raw_os_error())) {
            *failed_at = Some(Instant::now());
        }
        failed_at.is_some_and(|at| at.elapsed() < FILE_SHORTAGE_HOLD)
    }

    /// Reads the node's clocks.
    pub(crate) fn clock(&self) -> NodeClock {
        NodeClock {
            system_us: system_us(),
            node_us: now_us(),
            is_confirmed: self.0.is_clock_confirmed.load(Relaxed),
            is_wrong: self.0.is_clock_wrong.load(Relaxed),
        }
    }
}

/// Returns how far a node's system clock is ahead of the time that it works with, or behind it if
/// the result is negative. A harmless difference counts as 0.
#[must_use]
pub fn clock_error_ms(node: &NodeDescription) -> i64 {
    let error_us = node.clock.map_or(0, |clock| difference_us(clock.system_us, clock.node_us));
    if error_us.unsigned_abs() > TOLERANCE_US { error_us / 1_000 } else { 0 }
}
