//! Runs the jobs' scheduler on the directory's leader before cluster version 15. The workers may
//! still be of the previous release then, and the database has no job queue.

use std::sync::Arc;

use api_types::worker_tasks;
use futures::future::BoxFuture;
use jobs::{JobHost, JobKind, JobQueue};
use node::monotonic_clock::now_us;
use proto::v1::{
    JobReply, JobRequest, ScheduledJobKind, Task, TaskFailure, TaskResult, task_failure::Reason,
};

use super::JobCoordinator;

/// The most transcription rounds. The dispatcher's budget also has to admit the polls and e-mails.
const TRANSCRIPTION_ROUNDS_MAX: usize = 48;

/// Sends the jobs' tasks to workers.
pub(super) struct NodeJobHost(pub(super) Arc<JobCoordinator>);

impl JobHost for NodeJobHost {
    fn now_ms(&self) -> u64 {
        now_us() / 1_000
    }

    fn queue(&self) -> Option<&dyn JobQueue> {
        None
    }

    fn ask_leader(&self, request: JobRequest) -> BoxFuture<'_, Option<JobReply>> {
        Box::pin(async { Some(self.0.answer(request, None).await) })
    }

    fn execute(&self, task: Task) -> BoxFuture<'_, Result<TaskResult, TaskFailure>> {
        Box::pin(async {
            let properties = worker_tasks::properties(task.kind.as_ref());
            let result = self.0.dispatcher.dispatch(task, properties).await;
            result.map_err(|error| Reason::Temporary(error.to_string()).into())
        })
    }

    fn rounds_max(&self, kind: &JobKind) -> usize {
        if kind.id != ScheduledJobKind::Transcription {
            return kind.rounds_max;
        }
        (kind.rounds_max * self.0.dispatcher.transcription_workers()).min(TRANSCRIPTION_ROUNDS_MAX)
    }
}
