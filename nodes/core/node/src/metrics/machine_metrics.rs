//! Metrics about the disk and the clock of the node's machine.

use std::sync::atomic::AtomicU64;

use prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::Registry,
};

use super::RegistryExt as _;
use crate::{monotonic_clock::difference_us, node_vitals::NodeVitals};

const US_PER_SECOND: f64 = 1e6;

/// The metrics that show a machine that is faulty but alive.
#[derive(Debug)]
pub(crate) struct MachineMetrics {
    flush_seconds: Counter<f64, AtomicU64>,
    pending_flush_seconds: Gauge<f64, AtomicU64>,
    clock_offset_seconds: Gauge<f64, AtomicU64>,
    pub(crate) skipped_seconds: Gauge,
    pub(crate) directory_ahead_seconds: Gauge,
}

impl MachineMetrics {
    pub(super) fn register(registry: &mut Registry) -> Self {
        Self {
            flush_seconds: registry.add(
                "raft_log_flush_seconds",
                "Time spent in finished flushes of the Raft log. Divide its rate by that of \
                 `cordboard_node_raft_log_flushes_total` for the mean duration of an fsync",
            ),
            pending_flush_seconds: registry.add(
                "raft_log_pending_flush_seconds",
                "How long the current flush of the Raft log has been waiting for the disk, or 0 if there is none",
            ),
            skipped_seconds: registry.add(
                "time_skipped_seconds",
                "The most time that one of this node's logs has skipped. Retention does not count it until an admin confirms it",
            ),
            directory_ahead_seconds: registry.add(
                "directory_time_ahead_seconds",
                "How far the time of the directory's latest entry is in the future",
            ),
            clock_offset_seconds: registry.add(
                "clock_offset_seconds",
                "How far the machine's clock is ahead of the time that the node works with, or behind it if negative",
            ),
        }
    }

    /// Sets the total time of all finished flushes.
    pub(crate) fn set_flush_time_us(&self, total_us: u64) {
        let added = total_us as f64 / US_PER_SECOND - self.flush_seconds.get();
        self.flush_seconds.inc_by(added.max(0.0));
    }

    /// Updates the gauges for a scrape.
    pub(crate) fn update(&self, vitals: &NodeVitals) {
        self.pending_flush_seconds.set(vitals.pending_flush_time().as_secs_f64());
        let clock = vitals.clock();
        let offset_us = difference_us(clock.system_us, clock.node_us);
        self.clock_offset_seconds.set(offset_us as f64 / US_PER_SECOND);
    }
}
