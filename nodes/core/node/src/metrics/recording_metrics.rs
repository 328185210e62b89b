//! Metrics about stored call recordings and their keys.

use prometheus_client::{
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};

use super::gauge_value;

/// The state of the recordings' background work, as the leader of shard 0 sees it.
#[derive(Debug, Clone, Default)]
pub struct RecordingMetrics {
    backlog: Gauge,
    delay: Gauge,
    /// The number of tenants that cannot use their recording key.
    pub keys_unavailable: Gauge,
    /// The number of times that a gateway has stopped before all recorded audio was in the store.
    pub(crate) spools_abandoned: Counter,
    failures: Family<[(&'static str, &'static str); 1], Counter>,
}

impl RecordingMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        registry.register(
            "recording_backlog",
            "Recordings of ended calls that cannot be played yet. Only the leader of shard 0 \
             reports this metric",
            self.backlog.clone(),
        );
        registry.register(
            "recording_delay_seconds",
            "How long the oldest recording in the backlog has waited, or how long no worker has \
             reported the backlog. Only the leader of shard 0 reports this metric",
            self.delay.clone(),
        );
        registry.register(
            "recording_keys_unavailable",
            "Tenants whose recording key has not been created, or needs a master key that a worker \
             lacks. Only the leader of shard 0 reports this metric",
            self.keys_unavailable.clone(),
        );
        registry.register(
            "recording_failures",
            "Failures of the background work on recordings. The `operation` label is `process`, \
             `expire`, `rewrap`, `create_key` or `manifests`",
            self.failures.clone(),
        );
        registry.register(
            "recording_spools_abandoned",
            "Times that a gateway stopped with recorded audio that was not in the recording store. \
             Every node counts each of them",
            self.spools_abandoned.clone(),
        );

        // A series that starts at zero lets a query see its first increase.
        for operation in ["process", "expire", "rewrap", "create_key", "manifests"] {
            self.count_failures(operation, 0);
        }
    }

    /// Reports how many recordings wait to be processed.
    pub fn set_backlog(&self, recordings: u64) {
        self.backlog.set(gauge_value(recordings));
    }

    /// Reports how long the oldest of them has waited.
    pub fn set_delay(&self, delay_ms: u64) {
        self.delay.set(gauge_value(delay_ms / 1_000));
    }

    /// Counts failures of one kind of background work.
    pub fn count_failures(&self, operation: &'static str, count: u64) {
        self.failures.get_or_create_owned(&[("operation", operation)]).inc_by(count);
    }
}
