//! Stores the gateways' reports of their recording spools.
//!
//! A gateway sends each report to every node, and repeats it, so the reports need not be replicated.
//! They outlive the gateway, which lets an operator see what a stopped gateway has left behind.

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
};

use proto::v1::{GatewayInfo, SpoolReport};

use crate::{metrics::recording_metrics::RecordingMetrics, monotonic_clock::now_ms};

/// Maximum number of gateways with a stored report. The oldest report is evicted first.
const GATEWAYS_MAX: usize = 256;
/// How long a forecast counts. A gateway that is recording repeats it every few seconds.
const FORECAST_TTL_MS: u64 = 15_000;

/// The latest spool report from each gateway. Clones share the state.
#[derive(Debug, Clone)]
pub struct SpoolReports {
    reports: Arc<Mutex<BTreeMap<String, SpoolReport>>>,
    metrics: RecordingMetrics,
}

impl SpoolReports {
    /// Creates an empty set of reports.
    #[must_use]
    pub fn new(metrics: RecordingMetrics) -> Self {
        Self { reports: Arc::default(), metrics }
    }

    /// Stores a gateway's report, replacing its previous one.
    pub fn store(&self, report: SpoolReport) {
        // The node logs and counts this, because the gateway's log and metrics may end with its pod.
        if report.abandoned_recordings > 0 {
            self.metrics.spools_abandoned.inc();
            tracing::error!(
                gateway = report.gateway,
                recordings = report.abandoned_recordings,
                spool_bytes = report.bytes,
                "a gateway stopped with recorded audio that is not in the recording store; repair \
                 the store, and start a gateway with the same --recording-spool"
            );
        }

        let mut reports = self.lock();
        reports.insert(report.gateway.clone(), SpoolReport { at_ms: now_ms(), ..report });
        if reports.len() > GATEWAYS_MAX
            && let Some(oldest) = reports.values().min_by_key(|report| report.at_ms).cloned()
        {
            reports.remove(&oldest.gateway);
        }
    }

    /// Returns the reports of all gateways.
    #[must_use]
    pub fn all(&self) -> Vec<SpoolReport> {
        self.lock().values().cloned().collect()
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, SpoolReport>> {
        self.reports.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Sets each gateway's spool size from the latest of its reports, because a node may have missed one.
pub fn set_spool_sizes(gateways: &mut [GatewayInfo], reports: &[SpoolReport]) {
    for gateway in gateways {
        let own_reports = reports.iter().filter(|report| report.gateway == gateway.id);
        let latest = own_reports.max_by_key(|report| report.at_ms);
        gateway.spool_bytes = latest.map(|report| report.bytes);
    }
}

/// Returns the shortest time for which a running gateway's spool has room.
pub fn shortest_time_left_ms<'a>(reports: impl Iterator<Item = &'a SpoolReport>) -> Option<u64> {
    let recent = reports.filter(|it| now_ms().saturating_sub(it.at_ms) < FORECAST_TTL_MS);
    recent.filter_map(|it| it.left_ms).min()
}
