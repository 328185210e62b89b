//! The worker's Prometheus metrics about call recordings.

use std::sync::atomic::AtomicU64;

use health::HealthTracker;
use history_db::recordings::JobKind;
use prometheus_client::{
    metrics::{counter::Counter, family::Family},
    registry::Registry,
};

type Seconds = Counter<f64, AtomicU64>;

/// Clones share the counters.
#[derive(Clone, Default)]
pub(crate) struct RecordingMetrics {
    jobs: Family<[(&'static str, &'static str); 2], Counter>,
    pub(super) ready: Counter,
    pub(super) audio_seconds: Seconds,
    pub(super) gap_seconds: Seconds,
    pub(super) compute_seconds: Seconds,
    pub(super) damaged_objects: Counter,
    pub(super) objects_written: Counter,
    /// Receives the outcomes of the uses of the recording store and the master keys.
    pub(super) health: HealthTracker,
}

impl RecordingMetrics {
    pub(crate) fn register(worker: &mut Registry, health: HealthTracker) -> Self {
        let metrics = Self { health, ..Self::default() };
        // A series that starts at zero lets an alert see its first increase.
        for kind in JobKind::ALL {
            metrics.jobs_of(kind, true);
            metrics.jobs_of(kind, false);
        }
        let help = "Runs of the jobs that assemble and delete call recordings and write their manifests. A \
                    failed job is retried";
        worker.register("recording_jobs", help, metrics.jobs.clone());
        let help = "Call recordings that this worker has made playable";
        worker.register("recordings_ready", help, metrics.ready.clone());
        let help = "Length of those recordings";
        worker.register("recording_audio_seconds", help, metrics.audio_seconds.clone());
        let help = "Audio that those recordings lacked at first. Late chunks may fill the gaps";
        worker.register("recording_gap_seconds", help, metrics.gap_seconds.clone());
        let help =
            "Time that threads have spent decoding, compressing and encrypting call recordings";
        worker.register("recording_compute_seconds", help, metrics.compute_seconds.clone());
        let help =
            "Reads of recording chunks and files that were damaged or had been tampered with";
        worker.register("recording_damaged_objects", help, metrics.damaged_objects.clone());
        let help = "Objects that were written to the recording store: files, manifests, deletion markers, \
                    keys and legal holds";
        worker.register("recording_objects_written", help, metrics.objects_written.clone());
        metrics
    }

    /// Returns the counter of one kind's successful or failed runs.
    pub(super) fn jobs_of(&self, kind: JobKind, is_success: bool) -> Counter {
        let result = if is_success { "ok" } else { "failed" };
        self.jobs.get_or_create_owned(&[("kind", kind.name()), ("result", result)])
    }
}
