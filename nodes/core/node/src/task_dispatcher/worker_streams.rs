//! Attaches and detaches workers' task streams, and receives their messages.

use std::{collections::BTreeMap, sync::Arc};

use api_types::worker_tasks::Budget;
use proto::v1::{
    DatabaseStatus, DependencyReport, NodeMessage, Task, TaskPriority, TaskResult,
    WorkerCapability, WorkerHello, WorkerMessage, node_message, worker_message,
};
use tokio::sync::{mpsc, oneshot};

use super::{TaskDispatcher, TaskDispatcherState, worker_requests::enqueue};
use crate::{
    monotonic_clock::now_us,
    ping_pace::{FastPings, PingPace},
};

/// Maximum number of task streams that workers may attach to this node.
const STREAMS_MAX: usize = 1_024;
/// Maximum length of a worker's ID in characters.
const NAME_CHARS_MAX: usize = 128;

/// The node's end of a stream to the worker in the same process: the worker's first message, the
/// channel for tasks and the channel for results.
pub type EmbeddedWorkerStream =
    (WorkerHello, mpsc::Sender<NodeMessage>, mpsc::Receiver<WorkerMessage>);

/// One worker's task stream to this node. Dropping it ends the stream and fails its unfinished
/// tasks.
pub(super) struct WorkerStream {
    /// The worker's ID.
    pub(super) name: String,
    pub(super) priority: TaskPriority,
    pub(super) capabilities: Vec<WorkerCapability>,
    pub(super) uses_default_tts: bool,
    /// The languages of the worker's text-to-speech voices. It is empty if they are unknown.
    pub(super) tts_languages: Vec<String>,
    /// The state of the worker's history database, if it has one.
    pub(super) database: Option<DatabaseStatus>,
    /// What the worker has last reported about its dependencies, with the times of this node's clock.
    pub(super) dependencies: Arc<DependencyReport>,
    pub(super) is_embedded: bool,
    pub(super) is_draining: bool,
    pub(super) sender: mpsc::Sender<NodeMessage>,
    pings: PingPace,
    /// A frozen worker must be noticed quickly only while tasks wait for it.
    pub(super) unfinished: BTreeMap<u64, (oneshot::Sender<TaskResult>, FastPings)>,
    /// The ID of the last task that was sent to this worker. It breaks ties between equally loaded
    /// workers, which gives round-robin assignment.
    pub(super) last_task: u64,
}

impl TaskDispatcher {
    /// Attaches a separate worker's stream, and returns the messages to send on it. Returns `None`
    /// if the node is stopping or has too many streams.
    pub(crate) fn attach(
        &self,
        hello: &WorkerHello,
    ) -> Option<(WorkerStreamHandle, mpsc::Receiver<NodeMessage>)> {
        // Size the channel for two messages per task: the task itself and a possible cancellation.
        let budgets = Budget::ALL.into_iter().filter(|it| it.priority() == hello.priority());
        let (sender, receiver) = mpsc::channel(2 * budgets.map(Budget::tasks_max).sum::<usize>());
        Some((self.insert_stream(hello, sender, false)?, receiver))
    }

    /// Registers a task stream of the worker that runs inside this process. The worker can take
    /// tasks immediately, but the returned future must be polled to receive their results.
    pub(crate) fn attach_embedded(
        &self,
        (hello, sender, mut results): EmbeddedWorkerStream,
    ) -> impl Future<Output = ()> + use<> {
        let stream = self.insert_stream(&hello, sender, true);
        async move {
            let Some(stream) = stream else { return };
            while let Some(message) = results.recv().await {
                stream.receive(message);
            }
        }
    }

    pub(super) fn insert_stream(
        &self,
        hello: &WorkerHello,
        sender: mpsc::Sender<NodeMessage>,
        is_embedded: bool,
    ) -> Option<WorkerStreamHandle> {
        let mut capabilities: Vec<_> = hello.capabilities().collect();
        capabilities.sort_unstable();
        capabilities.dedup();
        if self.0.store_hash.as_ref() != Some(&hello.voicemail_store_hash)
            && capabilities.contains(&WorkerCapability::ObjectStore)
        {
            capabilities.retain(|capability| *capability != WorkerCapability::ObjectStore);
            tracing::error!(
                "a worker's --voicemail-store differs from this node's, so the node does not use \
                 that worker for voicemail storage; set the same URL on all nodes and workers"
            );
        }
        capabilities.shrink_to_fit();

        let mut state = self.state();
        if state.is_closed || state.streams.len() >= STREAMS_MAX {
            return None;
        }

        state.last_id += 1;
        let id = state.last_id;
        let name: String = hello.id.chars().take(NAME_CHARS_MAX).collect();
        let process = format!("worker {name}");
        let stream = WorkerStream {
            name,
            priority: hello.priority(),
            capabilities,
            uses_default_tts: hello.uses_default_tts,
            tts_languages: hello.tts_languages.clone(),
            database: hello.database.clone(),
            dependencies: Arc::new(DependencyReport { process, ..DependencyReport::default() }),
            is_embedded,
            is_draining: false,
            sender,
            pings: PingPace::default(),
            unfinished: BTreeMap::new(),
            last_task: 0,
        };
        state.streams.insert(id, stream);
        state.update_metric();
        Some(WorkerStreamHandle { dispatcher: self.clone(), id })
    }

    /// Returns the latest report of the embedded worker, or those of all separate workers.
    pub(crate) fn dependency_reports(&self, is_embedded: bool) -> Vec<Arc<DependencyReport>> {
        // A worker sends the same reports on each of its streams.
        let state = self.state();
        let live = state.streams.values().filter(|it| it.priority == TaskPriority::Live);
        let wanted = live.filter(|stream| stream.is_embedded == is_embedded);
        wanted.map(|stream| Arc::clone(&stream.dependencies)).collect()
    }

    /// Ends the streams of separate workers and refuses new ones, because the node is stopping.
    pub(crate) fn close(&self) {
        let mut state = self.state();
        state.is_closed = true;
        state.streams.retain(|_, stream| stream.is_embedded);
    }

    /// Runs `change` on the worker stream with this ID, or returns `None` if the worker has
    /// disconnected.
    ///
    /// Afterwards, it closes the stream if the worker is shutting down (draining) and has no tasks
    /// left.
    pub(super) fn update_stream<T>(
        &self,
        id: u64,
        change: impl FnOnce(&mut WorkerStream) -> T,
    ) -> Option<T> {
        let mut state = self.state();
        let stream = state.streams.get_mut(&id)?;
        let result = change(stream);
        if stream.is_draining && stream.unfinished.is_empty() {
            state.remove_stream(id);
        }
        Some(result)
    }
}

impl TaskDispatcherState {
    fn remove_stream(&mut self, id: u64) {
        if let Some(stream) = self.streams.remove(&id) {
            self.note_lost_stream(&stream);
        }
        self.update_metric();
    }

    fn update_metric(&self) {
        let streams = self.streams.values();
        let live = streams.filter(|it| !it.is_embedded && it.priority == TaskPriority::Live);
        self.separate_workers.set(i64::try_from(live.count()).unwrap_or(i64::MAX));
    }
}

impl WorkerStream {
    pub(super) fn accepts(&self, priority: TaskPriority) -> bool {
        self.priority == priority && !self.is_draining && !self.sender.is_closed()
    }

    /// Sends a task, and returns the receiver of its result. A failed send means that the worker has
    /// just disconnected, and all of its unfinished tasks are then handled together.
    pub(super) fn start(&mut self, task: Task) -> oneshot::Receiver<TaskResult> {
        let (sender, result) = oneshot::channel();
        self.unfinished.insert(task.id, (sender, self.pings.fast()));
        self.send(node_message::Kind::Task(task));
        result
    }

    /// Queues a message without waiting, and returns whether there was room for it.
    pub(super) fn send(&self, message: node_message::Kind) -> bool {
        self.sender.try_send(NodeMessage { kind: Some(message) }).is_ok()
    }
}

/// The handle of a worker's stream to the task dispatcher. Dropping it detaches the stream.
pub(crate) struct WorkerStreamHandle {
    pub(super) dispatcher: TaskDispatcher,
    pub(super) id: u64,
}

impl WorkerStreamHandle {
    /// Lets the stream's tasks speed up the pings of its connection.
    pub(crate) fn set_pings(&self, pings: PingPace) {
        self.dispatcher.update_stream(self.id, |stream| stream.pings = pings);
    }

    /// Handles a message from the worker. A task result is ignored unless the task is currently
    /// assigned to this stream.
    pub(crate) fn receive(&self, message: WorkerMessage) {
        let Self { dispatcher, id } = self;
        match message.kind {
            Some(worker_message::Kind::Result(result)) => {
                let waiting = dispatcher.update_stream(*id, |it| it.unfinished.remove(&result.id));
                if let Some((waiting, _)) = waiting.flatten() {
                    let _ = waiting.send(result);
                }
            }
            Some(worker_message::Kind::Draining(_)) => {
                dispatcher.update_stream(*id, |stream| stream.is_draining = true);
            }
            Some(worker_message::Kind::DatabaseStatus(status)) => {
                dispatcher.update_stream(*id, |stream| stream.database = Some(status));
            }
            Some(worker_message::Kind::Journal(request)) => {
                enqueue(&dispatcher.state().requests.journal, *id, request);
            }
            Some(worker_message::Kind::JobRequest(request)) => {
                enqueue(&dispatcher.state().requests.jobs, *id, request);
            }
            Some(worker_message::Kind::Dependencies(report)) => self.store_dependencies(report),
            Some(worker_message::Kind::Hello(_)) | None => {}
        }
    }

    fn store_dependencies(&self, mut report: DependencyReport) {
        report.observations.truncate(health::DEPENDENCIES_MAX);
        let mut report = health::to_local_clock(report, now_us() / 1_000);
        let is_embedded = self.dispatcher.update_stream(self.id, |stream| {
            report.process.clone_from(&stream.dependencies.process);
            stream.dependencies = Arc::new(report);
            stream.is_embedded
        });

        // The other nodes learn about an embedded worker from this node's report.
        if is_embedded == Some(true) {
            self.dispatcher.health().request_report();
        }
    }

    /// Queues a message for the worker, and returns whether there was room for it.
    pub(crate) fn send(&self, message: node_message::Kind) -> bool {
        self.dispatcher.update_stream(self.id, |stream| stream.send(message)) == Some(true)
    }

    /// Returns whether the worker's stream is still registered with the dispatcher. It is removed
    /// when the worker or the node shuts down.
    pub(crate) fn is_attached(&self) -> bool {
        self.dispatcher.state().streams.contains_key(&self.id)
    }
}

impl Drop for WorkerStreamHandle {
    fn drop(&mut self) {
        self.dispatcher.state().remove_stream(self.id);
    }
}
