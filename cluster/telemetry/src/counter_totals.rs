//! Exports totals that are counted elsewhere as Prometheus counters.

use std::sync::atomic::Ordering::Relaxed;

use prometheus_client::metrics::counter::Counter;

/// Raises a counter to `total`. Concurrent scrapes cannot count anything twice.
pub fn raise_counter(counter: &Counter, total: u64) {
    counter.inner().fetch_max(total, Relaxed);
}
