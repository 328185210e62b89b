//! Runs the background jobs on this worker, with the queue in its history database (ADR 0099).

use std::sync::Arc;

use futures::future::BoxFuture;
use jobs::{JobHost, JobKind, JobQueue};
use proto::v1::{JobReply, JobRequest, ScheduledJobKind, Task, TaskFailure, TaskResult};

use super::{OutboundClients, TaskExecutor};
use crate::history_tasks;

struct WorkerJobHost {
    executor: Arc<TaskExecutor>,
    clients: OutboundClients,
}

impl TaskExecutor {
    /// Runs the jobs that the directory's leader lists, until the future is dropped.
    pub(crate) async fn run_jobs(self: Arc<Self>) {
        if self.history.is_some() {
            let host =
                WorkerJobHost { clients: self.outbound_clients(), executor: Arc::clone(&self) };
            self.jobs.scheduler.run(Arc::new(host)).await;
        }
    }
}

impl JobHost for WorkerJobHost {
    fn now_ms(&self) -> u64 {
        history_tasks::now_ms()
    }

    fn queue(&self) -> Option<&dyn JobQueue> {
        Some(self.executor.history.as_ref()?.database())
    }

    fn rounds_max(&self, kind: &JobKind) -> usize {
        match (kind.id, &self.executor.stt) {
            // One further round prepares its audio while the others wait for the engine.
            (ScheduledJobKind::Transcription, Some(engine)) => {
                engine.backlog_requests_max() + 1 + kind.reserve
            }
            _ => kind.rounds_max,
        }
    }

    fn ask_leader(&self, request: JobRequest) -> BoxFuture<'_, Option<JobReply>> {
        Box::pin(self.executor.jobs.ask(request))
    }

    fn execute(&self, task: Task) -> BoxFuture<'_, Result<TaskResult, TaskFailure>> {
        Box::pin(async {
            let result = self.executor.execute_and_log(task, &self.clients).await?;
            Ok(TaskResult { id: 0, output: Some(result.into_output()) })
        })
    }
}
