//! The worker's Prometheus metrics about speech-to-text (STT) requests, and the engines' health.

use std::sync::atomic::AtomicU64;

use health::{DependencyKind, HealthTracker};
use prometheus_client::{
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};
use tokio::time::Instant;

use super::{SttError, SttPriority, SttText};

type Labels<const N: usize> = [(&'static str, &'static str); N];
type Seconds = Family<Labels<2>, Counter<f64, AtomicU64>>;

/// Clones share the counters.
#[derive(Clone, Default)]
pub(crate) struct SttMetrics {
    requests: Family<Labels<3>, Counter>,
    audio_seconds: Seconds,
    request_seconds: Seconds,
    pub(super) health: HealthTracker,
}

/// Counts one request when it is dropped, so that a request to a hung engine is counted too.
pub(super) struct RequestMeasurement<'a> {
    metrics: &'a SttMetrics,
    labels: Labels<2>,
    started: Instant,
    result: &'static str,
}

impl SttMetrics {
    pub(crate) fn register(worker: &mut Registry, health: HealthTracker) -> Self {
        let metrics = Self { health, ..Self::default() };
        // A series that starts at zero lets an alert see its first increase.
        for engine in ["primary", "fallback"] {
            for priority in [SttPriority::Live, SttPriority::Turn, SttPriority::Background] {
                let labels = [("engine", engine), ("priority", priority.name())];
                metrics.audio_seconds.get_or_create_owned(&labels);
                metrics.request_seconds.get_or_create_owned(&labels);
                for result in ["ok", "failed", "rate_limited", "unanswered"] {
                    metrics.requests_of(labels, result);
                }
            }
        }
        let help = "Requests to speech-to-text (STT) engines. An unanswered request timed out, or \
                    its result was no longer needed";
        worker.register("stt_requests", help, metrics.requests.clone());
        let help = "Length of the audio that STT engines have transcribed";
        worker.register("stt_audio_seconds", help, metrics.audio_seconds.clone());
        let help = "Time spent waiting for STT engines";
        worker.register("stt_request_seconds", help, metrics.request_seconds.clone());
        metrics
    }

    pub(super) fn start(
        &self,
        engine: &'static str,
        priority: SttPriority,
    ) -> RequestMeasurement<'_> {
        let labels = [("engine", engine), ("priority", priority.name())];
        RequestMeasurement { metrics: self, labels, started: Instant::now(), result: "unanswered" }
    }

    /// Records what the outcome of a request says about its engine.
    pub(super) fn record_health(
        &self,
        engine: &str,
        priority: SttPriority,
        result: &Result<SttText, SttError>,
    ) {
        let dependency = DependencyKind::SpeechToText.named(engine);
        match result {
            Ok(_) => self.health.record_success(dependency),
            Err(error) if error.concerns_only_request() => {}
            // A busy engine is expected to put background requests off.
            Err(SttError::RateLimited(_)) if priority != SttPriority::Live => {}
            Err(error) => self.health.record_failure(dependency, &error.to_string()),
        }
    }

    pub(super) fn requests_of(&self, labels: Labels<2>, result: &'static str) -> Counter {
        let [engine, priority] = labels;
        self.requests.get_or_create_owned(&[engine, priority, ("result", result)])
    }
}

impl RequestMeasurement<'_> {
    pub(super) fn finish(mut self, result: &Result<SttText, SttError>, audio_ms: u64) {
        self.result = match result {
            Ok(_) => "ok",
            Err(SttError::RateLimited(_)) => "rate_limited",
            Err(_) => "failed",
        };
        if result.is_ok() {
            let seconds = self.metrics.audio_seconds.get_or_create_owned(&self.labels);
            seconds.inc_by(audio_ms as f64 / 1_000.0);
        }
    }
}

impl Drop for RequestMeasurement<'_> {
    fn drop(&mut self) {
        self.metrics.requests_of(self.labels, self.result).inc();
        let seconds = self.metrics.request_seconds.get_or_create_owned(&self.labels);
        seconds.inc_by(self.started.elapsed().as_secs_f64());
    }
}
