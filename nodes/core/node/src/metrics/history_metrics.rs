//! Metrics about the export of records to the history database.

use std::sync::atomic::AtomicU64;

use prometheus_client::{
    metrics::{counter::Counter, gauge::Gauge},
    registry::Registry,
};
use proto::v1::{HistoryExportStatus, JournalReach};

/// The time that is reported for the buffer of an idle node.
const BUFFER_LEFT_SECONDS_MAX: u64 = 365 * 86_400;

/// The state of this node's export. Clones share the values.
#[derive(Debug, Clone, Default)]
pub struct HistoryMetrics {
    configured: Gauge,
    up: Gauge,
    lag: Gauge<f64, AtomicU64>,
    buffer: Gauge<f64, AtomicU64>,
    buffer_left: Gauge<f64, AtomicU64>,
    refused_workers: Gauge,
    recent_rewinds: Gauge,
    suspended_tenants: Gauge,
    quarantined_recordings: Gauge,
    losses: Gauge,
    scim_refusals: Gauge,
    journal_reach: Gauge,
    journal_forecast: Gauge,
    directory_size: Gauge,
    /// Records that this node has written to the database.
    pub records: Counter,
    /// Ranges of records that were lost before they reached the database.
    pub gaps: Counter,
    /// Failed attempts to delete expired rows.
    pub retention_failures: Counter,
}

impl HistoryMetrics {
    pub(super) fn register(&self, registry: &mut Registry) {
        self.register_directory(registry);

        registry.register(
            "history_database_configured",
            "1 if the cluster has a history database, otherwise 0",
            self.configured.clone(),
        );
        registry.register(
            "history_database_up",
            "1 if this node can write to the history database, otherwise 0. `cordctl status` shows \
             why it cannot",
            self.up.clone(),
        );
        registry.register(
            "history_lag_seconds",
            "Age of the oldest record that is not in the history database yet, among the shards \
             that this node leads",
            self.lag.clone(),
        );
        registry.register(
            "history_buffer_ratio",
            "Share of this node's room for records that is waiting for the history database. \
             At 1, the oldest records are dropped",
            self.buffer.clone(),
        );
        registry.register(
            "history_buffer_left_seconds",
            "How long this node can buffer further records for the history database, at the rate \
             of the last five minutes. At most a year",
            self.buffer_left.clone(),
        );
        registry.register(
            "history_refused_workers",
            "Number of workers connected to this node whose `--database` the cluster does not use",
            self.refused_workers.clone(),
        );
        registry.register(
            "history_recent_rewinds",
            "Number of reports in the last 24 hours that the history database has gone back in time. \
             `cordctl status` shows them, and `cordctl database resume` acknowledges them",
            self.recent_rewinds.clone(),
        );
        registry.register(
            "history_suspended_tenants",
            "Number of tenants whose campaigns, SMS and retention wait for `cordctl database resume`",
            self.suspended_tenants.clone(),
        );
        registry.register(
            "quarantined_recordings",
            "Number of recordings whose call records are missing, and which wait for an admin. Only \
             the leader of shard 0 reports it",
            self.quarantined_recordings.clone(),
        );

        registry.register(
            "history_records",
            "Records that this node has written to the history database",
            self.records.clone(),
        );
        registry.register(
            "history_gaps",
            "Ranges of records that were lost before they reached the history database. The node's \
             log gives their times",
            self.gaps.clone(),
        );
        registry.register(
            "history_retention_failures",
            "Failed attempts to delete expired rows from the history database",
            self.retention_failures.clone(),
        );
    }

    fn register_directory(&self, registry: &mut Registry) {
        registry.register(
            "data_losses",
            "Number of reports of lost data. `cordctl status` shows them, and `cordctl database \
             resume` acknowledges them",
            self.losses.clone(),
        );
        registry.register(
            "scim_refused_users",
            "Number of users whom an identity provider was not allowed to change. `cordctl agent \
             access` lists them",
            self.scim_refusals.clone(),
        );
        registry.register(
            "journal_reach_seconds",
            "How far back the journal of the history database is complete for every tenant. At most \
             36 days",
            self.journal_reach.clone(),
        );
        registry.register(
            "journal_forecast_seconds",
            "How far back the journal will reach at the rate of the last 24 hours. At most 36 days",
            self.journal_forecast.clone(),
        );
        registry.register(
            "directory_size_bytes",
            "Size of a snapshot of the directory (shard 0), measured every ten minutes",
            self.directory_size.clone(),
        );
    }

    /// Reports the number of losses that no admin has acknowledged.
    pub fn set_losses(&self, count: usize) {
        self.losses.set(super::gauge_value(count as u64));
    }

    /// Reports the number of users with a refused SCIM request about which no admin has decided.
    pub fn set_scim_refusals(&self, count: usize) {
        self.scim_refusals.set(super::gauge_value(count as u64));
    }

    /// Reports the journal's reach. `None` means that it is empty, so it lacks nothing.
    pub fn set_journal_reach(&self, reach: Option<JournalReach>) {
        let seconds =
            |ms: Option<u64>| super::gauge_value(ms.unwrap_or(journal::RETENTION_MS) / 1_000);
        self.journal_reach.set(seconds(reach.map(|reach| reach.current_ms)));
        self.journal_forecast.set(seconds(reach.map(|reach| reach.forecast_ms)));
    }

    /// Reports the size of the directory's snapshot.
    pub fn set_directory_size(&self, bytes: usize) {
        self.directory_size.set(super::gauge_value(bytes as u64));
    }

    /// Reports how often the database has gone back in time, and for how many tenants work is
    /// suspended.
    pub fn set_rewinds(&self, recent_rewinds: usize, suspended_tenants: usize) {
        self.recent_rewinds.set(super::gauge_value(recent_rewinds as u64));
        self.suspended_tenants.set(super::gauge_value(suspended_tenants as u64));
    }

    /// Sets the gauges. `None` means that the cluster has no history database.
    pub fn set(&self, status: Option<&HistoryExportStatus>) {
        self.configured.set(status.is_some().into());
        self.up.set(status.is_some_and(|status| status.error.is_empty()).into());
        self.lag.set(status.map_or(0.0, |status| status.lag_ms as f64 / 1_000.0));
        self.buffer.set(status.map_or(0.0, |status| f64::from(status.buffer_percent) / 100.0));
        let left_ms = status.and_then(|status| status.buffer_left_ms).unwrap_or(u64::MAX);
        self.buffer_left.set((left_ms / 1_000).min(BUFFER_LEFT_SECONDS_MAX) as f64);
        self.refused_workers.set(status.map_or(0, |status| status.refused_workers.into()));
        let quarantined = status.iter().flat_map(|status| &status.quarantined_audio);
        self.quarantined_recordings
            .set(super::gauge_value(quarantined.map(|it| it.recordings).sum()));
    }
}
