//! Collects samples from concurrent tasks, and formats them and their targets for the report.

use std::{
    collections::BTreeMap,
    io::Write as _,
    sync::Mutex,
    time::{Duration, Instant, SystemTime},
};

use anyhow::ensure;
use serde_json::{Value, json};
use tests::benchmark_statistics::{percentile, round};

use super::load_test_phones::lock;

/// Messages that contain IDs would otherwise flood the report.
const ERROR_MESSAGES_MAX: usize = 12;

/// Latencies or sizes. They are stored in thousandths of the reported unit.
#[derive(Default)]
pub(super) struct Samples(Mutex<Vec<u64>>);

impl Samples {
    /// Records a latency, which is reported in milliseconds.
    pub(super) fn record(&self, latency: Duration) {
        lock(&self.0).push(latency.as_micros() as u64);
    }

    /// Records the time since a timestamp of the cluster, which has the same clock.
    pub(super) fn record_since_unix_ms(&self, unix_ms: u64) {
        let then = SystemTime::UNIX_EPOCH + Duration::from_millis(unix_ms);
        self.record(then.elapsed().unwrap_or_default());
    }

    /// Records a size, which is reported in kilobytes.
    pub(super) fn record_bytes(&self, bytes: usize) {
        lock(&self.0).push(bytes as u64);
    }

    /// Returns the percentiles of the samples since the last call.
    pub(super) fn take(&self) -> Value {
        let values = std::mem::take(&mut *lock(&self.0));
        let at = |percent| (!values.is_empty()).then(|| round(percentile(&values, percent) / 1e3));
        json!({ "p50": at(50.0), "p95": at(95.0), "p99": at(99.0), "max": at(100.0), "samples": values.len() })
    }
}

/// The number of errors with each message.
#[derive(Default)]
pub(super) struct ErrorCounts(Mutex<BTreeMap<String, u64>>);

impl ErrorCounts {
    pub(super) fn count(&self, error: &anyhow::Error) {
        let mut counts = lock(&self.0);
        let message = format!("{error:#}");
        let has_room = counts.len() < ERROR_MESSAGES_MAX || counts.contains_key(&message);
        *counts.entry(if has_room { message } else { "other".into() }).or_default() += 1;
    }

    /// Returns the counts since the last call.
    pub(super) fn take(&self) -> BTreeMap<String, u64> {
        std::mem::take(&mut *lock(&self.0))
    }
}

/// Returns a value beside its upper limit. A missing value does not meet the target.
pub(super) fn at_most(value: impl Into<Option<f64>>, limit: f64) -> Value {
    let value = value.into();
    let is_met = value.is_some_and(|value| value <= limit);
    json!({ "value": value.map(round), "at_most": limit, "met": is_met })
}

/// Fails if a row of the report has no samples. The error contains the other rows.
pub(super) fn ensure_sampled(report: Value) -> anyhow::Result<Value> {
    let rows = report.as_object().into_iter().flatten();
    let empty: Vec<_> = rows.filter(|(_, row)| row["samples"] == 0).map(|(name, _)| name).collect();
    ensure!(empty.is_empty(), "nothing was measured for {empty:?}; the results are {report}");
    Ok(report)
}

/// Polls until `is_done` returns true, and returns whether that happened in time.
pub(super) async fn poll_until(
    limit: Duration,
    interval: Duration,
    mut is_done: impl AsyncFnMut() -> anyhow::Result<bool>,
) -> anyhow::Result<bool> {
    let began = Instant::now();
    while !is_done().await? {
        if began.elapsed() > limit {
            return Ok(false);
        }
        tokio::time::sleep(interval).await;
    }
    Ok(true)
}

/// Prints the steps of a long scenario to stderr.
pub(super) struct Progress(Instant);

impl Progress {
    pub(super) fn start() -> Self {
        Self(Instant::now())
    }

    pub(super) fn log(&self, step: &str) {
        let _ = writeln!(std::io::stderr(), "  {:>4} s  {step}", self.0.elapsed().as_secs());
    }
}
