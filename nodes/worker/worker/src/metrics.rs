//! Defines the Prometheus metrics of the worker process. The outcomes of HTTP lookups and e-mails
//! are in the nodes' metrics instead.

use api_types::worker_tasks;
use health::HealthTracker;
use prometheus_client::{
    encoding::text::encode,
    metrics::{counter::Counter, family::Family, gauge::Gauge},
    registry::Registry,
};
use proto::v1::task::Kind;
use telemetry::CertificateMetrics;

use crate::{recordings::RecordingMetrics, stt::SttMetrics, task_durations::TaskDurations};

/// The prefix of the names of a worker's metrics.
pub(crate) const PREFIX: &str = "cordboard_worker";

/// All metrics of the worker process.
pub(crate) struct WorkerMetrics {
    registry: Registry,
    pub(crate) nodes_connected: Gauge,
    pub(crate) tasks: TaskMetrics,
    pub(crate) certificates: CertificateMetrics,
}

/// What tasks update, in separate and embedded workers alike. Clones share the counters.
#[derive(Clone)]
pub(crate) struct TaskMetrics {
    /// The number of started tasks by kind.
    started: Family<[(&'static str, &'static str); 1], Counter>,
    pub(crate) durations: TaskDurations,
    pub(crate) recordings: RecordingMetrics,
    pub(crate) stt: SttMetrics,
    /// The outcomes of the uses of dependencies. The nodes export them as metrics.
    pub(crate) health: HealthTracker,
}

impl TaskMetrics {
    /// Adds the metrics to a registry that has the prefix [`PREFIX`].
    pub(crate) fn register(worker: &mut Registry) -> Self {
        let (started, health) = (Family::default(), HealthTracker::default());
        // A series that starts at zero lets a query see its first increase.
        for label in common_task_labels() {
            let _: Counter = started.get_or_create_owned(&[("kind", label)]);
        }
        worker.register("tasks", "Tasks that this worker has started", started.clone());
        let recordings = RecordingMetrics::register(worker, health.clone());
        let stt = SttMetrics::register(worker, health.clone());
        let durations = TaskDurations::register(worker, &common_task_labels());
        Self { started, durations, recordings, stt, health }
    }

    pub(crate) fn count(&self, label: &'static str) {
        self.started.get_or_create_owned(&[("kind", label)]).inc();
    }
}

impl WorkerMetrics {
    pub(crate) fn new(id: &str) -> Self {
        let mut registry = Registry::default();
        registry.register_collector(Box::new(telemetry::ProcessMetrics::start()));
        let certificates = CertificateMetrics::register(&mut registry);
        let worker = registry.sub_registry_with_prefix(PREFIX);
        let build: Family<[(&'static str, String); 2], Gauge> = Family::default();
        let labels = [("id", id.to_owned()), ("version", telemetry::release().to_owned())];
        build.get_or_create_owned(&labels).set(1);
        let help = "Always 1. The labels give the worker's ID and release version";
        worker.register("build_info", help, build);
        let nodes_connected = Gauge::default();
        let help = "Number of nodes from which this worker accepts tasks";
        worker.register("nodes_connected", help, nodes_connected.clone());
        fair_share::register_metrics(worker);
        let tasks = TaskMetrics::register(worker);
        Self { registry, nodes_connected, tasks, certificates }
    }

    /// Returns example metrics that contain every label value, for generating the documentation.
    pub(crate) fn sample() -> Self {
        let metrics = Self::new("w1");
        fair_share::add_sample_metrics();
        metrics
    }

    /// Returns the metrics in the OpenMetrics text format.
    pub(crate) fn text(&self) -> String {
        let mut text = String::new();
        // Writing to a String cannot fail.
        let _ = encode(&mut text, &self.registry);
        text
    }
}

/// Returns the `kind` labels of the tasks that call outside services, and of some database tasks.
fn common_task_labels() -> Vec<&'static str> {
    let tasks = [
        Kind::ExternalRouting(Default::default()),
        Kind::HttpLookup(Default::default()),
        Kind::SynthesizeSpeech(Default::default()),
        Kind::DecodeAudio(Default::default()),
        Kind::VoicemailEmail(Default::default()),
        Kind::GetObject(Default::default()),
        Kind::Recording(Default::default()),
        Kind::Recognize(Default::default()),
        Kind::Transcription(Default::default()),
        Kind::BeginSso(Default::default()),
        Kind::StoreHistory(Default::default()),
        Kind::ExpireHistory(Default::default()),
    ];
    tasks.iter().map(|task| worker_tasks::properties(Some(task)).label).collect()
}
