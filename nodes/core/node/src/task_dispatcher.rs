//! Sends the node's slow and external tasks to workers, and returns their results.
//!
//! - `api_types::worker_tasks` declares each task's output, capability, budget and timeout.
//! - A worker attaches one stream for each priority and announces its capabilities. Tasks that a
//!   call or a login waits for have their own streams.
//! - Each tenant gets a fair share of every budget, and a bounded queue for it (ADR 0111).
//! - A task goes to the capable worker with the fewest unfinished tasks. The embedded worker is
//!   used only if no separate worker is capable. For text-to-speech, a worker with a configured engine
//!   comes before all workers that fall back to espeak-ng, so that prompts keep one voice.
//! - A worker that cannot use what a task needs gets it only if no other worker can. See
//!   `worker_health`.
//! - A task fails at once if no capable worker is attached, so that the caller takes its fallback.
//!   Only speech recognition waits for a worker that has just gone. See `stt_workers`.
//! - If a worker's stream ends, its repeatable tasks go to another separate worker until their
//!   deadline.
//! - Database tasks go only to workers that have the cluster's history database. See
//!   `database_workers`, `recording_workers` and `transcription_workers`.
//! - A rehearsal refuses the tasks that have an outside effect (ADR 0161).
//!
//! The dispatcher never waits for a worker to read a message, and it stores nothing. The shards and
//! the directory own the retries of e-mails.

mod database_workers;
mod doctor_tasks;
mod embedded_worker;
mod errors;
mod recording_workers;
mod stt_workers;
mod transcription_workers;
mod tts_workers;
mod worker_health;
mod worker_requests;
mod worker_streams;

use std::{
    collections::BTreeMap,
    sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError},
};

use api_types::worker_tasks::{
    Budget, BudgetLimits, TaskProperties, TaskRequest, WorkerTask, tenant_of,
};
use audio::AudioClip;
use fair_share::{FairSemaphore, Limits};
use health::HealthTracker;
use prometheus_client::metrics::gauge::Gauge;
use proto::v1::{
    DatabaseContents, Task, TaskPriority, TaskResult, WorkerCapability, node_message, task::Kind,
};
use telemetry::{Span, TraceSpanKind};
use tokio::{
    sync::{oneshot, watch},
    time::{Instant, timeout_at},
};
use tonic::Code;

pub use self::worker_streams::EmbeddedWorkerStream;
pub use self::{
    database_workers::DatabaseAttachment, errors::WorkerTaskError, tts_workers::TtsLanguages,
};
pub(crate) use self::{worker_health::WorkerRequirements, worker_streams::WorkerStreamHandle};
use self::{worker_requests::RequestQueues, worker_streams::WorkerStream};
use crate::{idempotent_attempt, monotonic_clock::now_ms};

/// Maximum number of workers that one task is sent to, in case the task is what crashes them.
const ATTEMPTS_MAX: usize = 3;
const REHEARSAL: &str = "this cluster is a rehearsal, which sends and deletes nothing";

/// Runs this node's slow and external tasks on workers. Clones share the same workers and
/// concurrency limits.
#[derive(Clone)]
pub struct TaskDispatcher(Arc<TaskDispatcherInner>);

struct TaskDispatcherInner {
    state: Mutex<TaskDispatcherState>,
    /// The hash of the node's `--voicemail-store` URL, if one is set. Only workers that report the
    /// same hash are given object store tasks.
    store_hash: Option<String>,
    /// The permits of each `Budget`, by its discriminant.
    budgets: [FairSemaphore; Budget::ALL.len()],
    health: HealthTracker,
    is_rehearsal: OnceLock<watch::Receiver<bool>>,
}

#[derive(Default)]
struct TaskDispatcherState {
    streams: BTreeMap<u64, WorkerStream>,
    /// The most recently allocated ID. Worker streams and tasks take their IDs from this one
    /// counter.
    last_id: u64,
    is_closed: bool,
    /// The gauge of connected standalone worker processes. A worker opens several streams, so only
    /// its `TaskPriority::Live` stream is counted.
    separate_workers: Gauge,
    database: DatabaseAttachment,
    /// What the database held at this node's last check.
    database_contents: DatabaseContents,
    /// The workers' latest count, which only the directory's leader has.
    quarantined_audio: Vec<proto::v1::QuarantinedAudio>,
    /// The cluster version, or 0 until this node has caught up with the directory.
    cluster_version: u32,
    requests: RequestQueues,
    requirements: WorkerRequirements,
    /// What the embedded worker was last told about the other workers.
    other_workers: Option<proto::v1::ClusterNodes>,
    /// When a worker with a speech-to-text engine last lost its connection.
    stt_worker_lost_at: Option<Instant>,
}

impl TaskDispatcher {
    /// Creates a dispatcher that reports the number of separate workers in `separate_workers`.
    pub(crate) fn new(separate_workers: Gauge, voicemail_store: Option<&str>) -> Self {
        Self(Arc::new(TaskDispatcherInner {
            state: Mutex::new(TaskDispatcherState {
                separate_workers,
                ..TaskDispatcherState::default()
            }),
            store_hash: voicemail_store.map(audio::store_hash),
            budgets: Budget::ALL.map(|budget| {
                let BudgetLimits { name, tenant_max, reserve, waiting_max } = budget.limits();
                FairSemaphore::new(name, Limits { tenant_max, reserve, waiting_max })
            }),
            health: HealthTracker::default(),
            is_rehearsal: OnceLock::new(),
        }))
    }

    /// Lets the dispatcher follow whether the cluster is a rehearsal.
    pub(crate) fn with_rehearsal(self, is_rehearsal: watch::Receiver<bool>) -> Self {
        self.0.is_rehearsal.get_or_init(|| is_rehearsal);
        self
    }

    /// Returns true if the cluster is a rehearsal.
    #[must_use]
    pub fn is_rehearsal(&self) -> bool {
        self.0.is_rehearsal.get().is_some_and(|it| *it.borrow())
    }

    /// Returns the tracker in which callers record what their tasks' results say about a dependency.
    pub fn health(&self) -> &HealthTracker {
        &self.0.health
    }

    /// Returns whether the node is stopping.
    pub fn is_closed(&self) -> bool {
        self.state().is_closed
    }

    /// Returns whether the node is configured to keep voicemail in an object store.
    pub fn uses_object_store(&self) -> bool {
        self.0.store_hash.is_some()
    }

    /// Returns whether any worker, embedded or separate, accepts tasks.
    pub fn has_worker(&self) -> bool {
        self.check(WorkerCapability::Basic, TaskPriority::Live).is_ok()
    }

    /// Checks that a worker with this capability is attached, before a task is prepared.
    pub fn check(
        &self,
        capability: WorkerCapability,
        priority: TaskPriority,
    ) -> Result<(), WorkerTaskError> {
        let state = self.state();
        match capability {
            WorkerCapability::Database => return state.check_database(),
            WorkerCapability::Recordings => return state.check_recordings(),
            WorkerCapability::Transcription => return state.check_transcription(),
            _ => {}
        }

        let accepting = || state.streams.values().filter(|stream| stream.accepts(priority));
        if accepting().any(|stream| stream.capabilities.contains(&capability)) {
            Ok(())
        } else if accepting().next().is_some() {
            Err(WorkerTaskError::NotConfigured(capability))
        } else {
            Err(WorkerTaskError::NoWorker)
        }
    }

    /// Runs a task on a worker, and returns its declared output. Dropping the future cancels the
    /// task.
    ///
    /// A database task fails with `NotConfigured` only if the cluster has no database. A database
    /// that is down, or whose workers are down, gives a `Temporary` error.
    pub fn run<T: WorkerTask>(
        &self,
        request: impl Into<TaskRequest<T>>,
    ) -> impl Future<Output = Result<T::Output, WorkerTaskError>> {
        // A task is large, so it stays out of the caller's future.
        let (task, properties) = request.into().into_parts();
        let running = self.dispatch(task, properties);
        async move { T::decode(running.await?).ok_or(WorkerTaskError::InvalidResult) }
    }

    /// Runs a task that produces a WAV file, such as text-to-speech, and parses the file. Such a task
    /// names no tenant, so the caller gives the key of the fair share that it uses: a tenant's
    /// display name, or its number if the request has no name.
    pub async fn run_for_audio<T: WorkerTask<Output = Vec<u8>>>(
        &self,
        share: &str,
        request: impl Into<TaskRequest<T>>,
    ) -> Result<AudioClip, WorkerTaskError> {
        let (task, properties) = request.into().into_parts();
        let result = Box::pin(self.dispatch_for(share, &task, properties)).await?;
        let file = T::decode(result).ok_or(WorkerTaskError::InvalidResult)?;
        audio::parse_stored_wav(&file).ok_or(WorkerTaskError::InvalidResult)
    }

    /// Runs a task whose type only the caller knows.
    #[async_macros::boxed]
    pub async fn dispatch(
        &self,
        task: Task,
        properties: TaskProperties,
    ) -> Result<TaskResult, WorkerTaskError> {
        self.dispatch_for(&tenant_of(&task), &task, properties).await
    }

    async fn dispatch_for(
        &self,
        share: &str,
        task: &Task,
        properties: TaskProperties,
    ) -> Result<TaskResult, WorkerTaskError> {
        let span =
            Span::child(format_args!("dispatch {}", properties.label), TraceSpanKind::Client);
        span.set("cordboard.task", properties.label);

        let result = span.scope(self.run_in_time(share, task, properties)).await;
        if let Err(error) = &result {
            error.record_in(&span);
        }
        result
    }

    async fn run_in_time(
        &self,
        share: &str,
        task: &Task,
        properties: TaskProperties,
    ) -> Result<TaskResult, WorkerTaskError> {
        let deadline = Instant::now() + properties.timeout;
        if properties.budget == Budget::Recognition {
            let _ = timeout_at(deadline, self.wait_for_stt_worker(true)).await;
        }
        self.check(properties.capability, properties.budget.priority())?;

        let attempts = timeout_at(deadline, self.run_until(share, task, properties, deadline));
        let result = attempts.await.map_err(|_| WorkerTaskError::TimedOut)??;

        match result.output.as_ref().and_then(WorkerTaskError::reported_in) {
            Some(error) => Err(error),
            None => Ok(result),
        }
    }

    async fn run_until(
        &self,
        share: &str,
        task: &Task,
        properties: TaskProperties,
        deadline: Instant,
    ) -> Result<TaskResult, WorkerTaskError> {
        let is_rehearsal = self.is_rehearsal();
        if is_rehearsal && properties.has_outside_effect {
            return Err(WorkerTaskError::Refused(Code::FailedPrecondition, REHEARSAL.to_owned()));
        }

        let _permit = self.0.budgets[properties.budget as usize].acquire(share).await?;
        idempotent_attempt::record_task()
            .await
            .map_err(|status| WorkerTaskError::Temporary(status.message().to_owned()))?;

        let attempts = if properties.is_repeatable { ATTEMPTS_MAX } else { 1 };
        for attempt in 0..attempts {
            // Never retry a task on the worker inside this node's process. The task may have
            // crashed the previous worker, for example with a malformed audio file, and could crash
            // the node too.
            let may_embed = attempt == 0;
            if properties.budget == Budget::Recognition {
                self.wait_for_stt_worker(may_embed).await;
            }

            let task = Task { is_rehearsal, ..task.clone() };
            let Some(mut assigned) = self.assign(task, properties, deadline, may_embed) else {
                return Err(if attempt == 0 {
                    WorkerTaskError::NoWorker
                } else {
                    WorkerTaskError::WorkerLost
                });
            };
            if let Ok(result) = (&mut assigned.result).await {
                return Ok(result);
            }
        }
        Err(WorkerTaskError::WorkerLost)
    }

    /// Sends a task to the least loaded worker that can run it, or returns `None` if there is none.
    /// The in-process worker is considered only if `may_embed` is true.
    fn assign(
        &self,
        task: Task,
        TaskProperties { capability, budget, .. }: TaskProperties,
        deadline: Instant,
        may_embed: bool,
    ) -> Option<AssignedWorkerTask<'_>> {
        let remaining = deadline.saturating_duration_since(Instant::now());
        let timeout_ms = u64::try_from(remaining.as_millis()).unwrap_or(u64::MAX);
        let traceparent = Span::current().traceparent().unwrap_or_default();
        let mut state = self.state();
        state.last_id += 1;
        let (id, cluster_version) = (state.last_id, state.cluster_version);
        let task =
            Task { id, timeout_ms, cluster_version, traceparent, sent_at_ms: now_ms(), ..task };

        let database_streams = match capability {
            WorkerCapability::Transcription => Some(state.transcription_streams()),
            WorkerCapability::Database | WorkerCapability::Recordings => {
                Some(state.database_streams())
            }
            _ => None,
        };

        // The text messages of an inbox are kept in the recording store.
        let is_sms = matches!(task.kind, Some(Kind::Sms(_)));
        let needed = if is_sms { WorkerCapability::Recordings } else { capability };
        let now_ms = now_ms();
        let (stream_id, stream) = state
            .streams
            .iter_mut()
            .filter(|(stream_id, stream)| {
                stream.accepts(budget.priority())
                    && database_streams.as_ref().is_none_or(|usable| usable.contains(*stream_id))
                    && stream.capabilities.contains(&capability)
                    && (may_embed || !stream.is_embedded)
                    && stream.sender.capacity() > 0
            })
            .min_by_key(|(_, stream)| {
                let has_other_voice =
                    capability == WorkerCapability::Tts && stream.uses_default_tts;
                let rank = stream.rank(needed, now_ms);
                (has_other_voice, rank, stream.unfinished.len(), stream.last_task)
            })?;

        let result = stream.start(task);
        stream.last_task = id;
        Some(AssignedWorkerTask { dispatcher: self, stream: *stream_id, id, result })
    }

    fn state(&self) -> MutexGuard<'_, TaskDispatcherState> {
        self.0.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// A task that was sent to a worker. Dropping it cancels the task if it is unfinished.
struct AssignedWorkerTask<'a> {
    dispatcher: &'a TaskDispatcher,
    stream: u64,
    id: u64,
    /// Receives the task's result, or an error if the worker's stream ends first.
    result: oneshot::Receiver<TaskResult>,
}

impl Drop for AssignedWorkerTask<'_> {
    fn drop(&mut self) {
        self.dispatcher.update_stream(self.stream, |stream| {
            if stream.unfinished.remove(&self.id).is_some() {
                stream.send(node_message::Kind::Cancel(self.id));
            }
        });
    }
}

#[cfg(test)]
mod tests;
