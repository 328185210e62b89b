//! The worker, a stateless executor of slow and external tasks: HTTP lookups, external routing,
//! SSO, text-to-speech (TTS), speech-to-text (STT), audio decoding, e-mail, SMS, call recordings,
//! and access to the object store and the history database.
//!
//! Nodes send each task with everything that it needs (`worker.proto`). A
//! `TaskExecutor` runs the tasks of each stream. [`run`] connects it to all nodes over gRPC, and
//! [`embed`] connects it to one node in the same process. The worker schedules the background
//! jobs itself, with the crate `jobs`.
//!
//! To add a kind of task, add it to the `Task` message, declare it in `api_types::worker_tasks`, and
//! run it in `TaskExecutor::execute`.

mod assist;
mod email;
mod external_routing;
mod history_tasks;
mod http_transport;
mod job_link;
mod journal_link;
mod mailboxes;
mod metrics;
mod node_connections;
mod oidc;
mod outbound_http;
mod recordings;
mod sms;
mod stt;
mod task_durations;
mod task_executor;
mod task_spans;
#[cfg(test)]
mod test_servers;
mod transcription;
mod tts_engine;
mod voicemail_store;
mod webhooks;
mod worker_config;

use std::{fmt, sync::Arc, time::Duration};

use anyhow::Context as _;
use futures::{StreamExt as _, future::LocalBoxFuture};
use prometheus_client::registry::Registry;
use proto::v1::{ClusterNodes, NodeMessage, WorkerHello, WorkerMessage, node_message};
use tokio::{
    net::TcpListener,
    sync::{mpsc, watch},
    task::JoinSet,
    time::timeout,
};
use tokio_stream::wrappers::ReceiverStream;

pub use mail::is_parser_panic;

pub use crate::{
    assist::LanguageModelConfig,
    email::{SmtpConfig, SmtpOAuthConfig, SmtpTlsMode},
    http_transport::OutboundHttpConfig,
    recordings::{RecordingConfig, create_master_key_file, generate_first_master_key},
    stt::SttConfig,
    tts_engine::TtsConfig,
    worker_config::{TaskExecutorConfig, WorkerConfig},
};
use crate::{
    metrics::{TaskMetrics, WorkerMetrics},
    node_connections::NodeConnections,
    task_executor::{PRIORITIES, STREAM_CAPACITY, TaskExecutor},
};

/// Maximum time that a stopped node waits for the responses to its embedded worker's text messages.
const EMBEDDED_STOP_TIMEOUT: Duration = Duration::from_secs(10);

/// The node's end of an in-process stream: the worker's first message, the channel for tasks and
/// the channel for results.
pub type EmbeddedWorkerStream =
    (WorkerHello, mpsc::Sender<NodeMessage>, mpsc::Receiver<WorkerMessage>);

/// A worker in a node's process.
pub struct EmbeddedWorker {
    executor: Arc<TaskExecutor>,
    jobs: JoinSet<()>,
    registry: Arc<Registry>,
}

impl EmbeddedWorker {
    /// Returns the metrics of the worker's tasks, which the node exports under the same names as a
    /// separate worker does.
    #[must_use]
    pub fn metrics(&self) -> Arc<Registry> {
        Arc::clone(&self.registry)
    }

    /// Waits for the outcomes of the text messages that are being sent, and unbinds from SMSCs.
    #[async_macros::boxed]
    pub async fn stop(self) {
        // Without its node, a round could neither reach the journal nor report its result.
        drop(self.jobs);
        if timeout(EMBEDDED_STOP_TIMEOUT, self.executor.sms.stop()).await.is_err() {
            tracing::warn!("an SMS provider did not respond in time; stopping the worker anyway");
        }
    }
}

impl fmt::Debug for EmbeddedWorker {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("EmbeddedWorker").finish_non_exhaustive()
    }
}

/// Runs a worker until `stop` completes, then finishes the tasks in progress.
///
/// # Errors
/// Fails if a flag is invalid, the HTTP address is in use, or this is a second SQLite worker.
// An `async fn` would compile every task again in the crate that awaits it.
#[inline(never)]
pub fn run(
    config: WorkerConfig,
    stop: LocalBoxFuture<'_, ()>,
) -> LocalBoxFuture<'_, anyhow::Result<()>> {
    Box::pin(run_until_stopped(config, stop))
}

async fn run_until_stopped(
    mut config: WorkerConfig,
    stop: impl Future<Output = ()>,
) -> anyhow::Result<()> {
    config.executor.speech.check_command()?;
    let metrics = WorkerMetrics::new(&config.id);
    let own_port = config.http.map(|address| address.port());
    // A standalone worker must not use a local folder as the voicemail store. Each worker would see
    // a different folder, so uploaded audio could be lost once the nodes delete their copies.
    if config.executor.voicemail_store.take_if(|url| url.starts_with("file:")).is_some() {
        tracing::warn!(
            "ignoring --voicemail-store: a local folder works only with the nodes' embedded workers"
        );
    }
    let mut executor = TaskExecutor::new(&config.executor, own_port, metrics.tasks.clone())?;
    executor.trust = config.trust.clone();
    let connections = Arc::new(NodeConnections::new(&config, executor, metrics)?);
    let mut background = JoinSet::new();
    background.spawn(config.trust.clone().watch());
    if let Some(address) = config.http {
        let listener = TcpListener::bind(address)
            .await
            .with_context(|| format!("cannot listen on {address}"))?;
        let source = Arc::clone(&connections);
        background.spawn(telemetry::serve_health(listener, source, axum::Router::new()));
    }
    tracing::info!(id = config.id, "worker started");
    connections.run(stop).await
}

/// Starts a worker on the current Tokio runtime, for a node in the same process. It takes tasks
/// until the returned streams are dropped, and runs jobs until the worker is dropped. Call
/// [`EmbeddedWorker::stop`] before the process exits.
///
/// # Errors
/// Fails if a flag is invalid.
pub fn embed(
    config: &TaskExecutorConfig,
) -> anyhow::Result<(EmbeddedWorker, Vec<EmbeddedWorkerStream>)> {
    let database = config.database.as_deref().map(history_tasks::parse_url).transpose()?;
    anyhow::ensure!(
        database.is_none_or(|url| url.sqlite_path().is_none()),
        "a node's --database cannot be a SQLite file, because each node would write its own; use \
         PostgreSQL, or give the file to one `cordboard worker`"
    );
    let mut registry = Registry::with_prefix(metrics::PREFIX);
    let metrics = TaskMetrics::register(&mut registry);
    let executor = Arc::new(TaskExecutor::new(config, None, metrics)?);
    let (announce, announced) = watch::channel(ClusterNodes::default());
    let open_stream = |priority| {
        let (task_sender, tasks) = mpsc::channel(STREAM_CAPACITY);
        let (results, result_receiver) = mpsc::channel(STREAM_CAPACITY);
        let announce = announce.clone();
        let messages = ReceiverStream::new(tasks).inspect(move |message: &NodeMessage| {
            if let Some(node_message::Kind::Nodes(nodes)) = &message.kind {
                announce.send_replace(nodes.clone());
            }
        });
        tokio::spawn(Arc::clone(&executor).serve(messages, results));
        (executor.hello("embedded", priority), task_sender, result_receiver)
    };
    let streams = PRIORITIES.map(open_stream).into();

    let mut jobs = JoinSet::from_iter([Arc::clone(&executor).run_jobs()]);
    let prober = Arc::clone(&executor);
    jobs.spawn(async move { Box::pin(prober.run_probes(&|| announced.borrow().clone())).await });
    Ok((EmbeddedWorker { executor, jobs, registry: Arc::new(registry) }, streams))
}

/// Returns the worker's metrics with example values, for generating the documentation.
#[must_use]
pub fn metrics_sample() -> String {
    WorkerMetrics::sample().text()
}
