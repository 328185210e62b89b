//! Answers the workers' requests to the journal and to the job coordinator, and sends the job schedule.

use proto::v1::{
    JobRequest, JobSchedule, JournalRequest, ScheduledJob, ScheduledJobKind, WorkerCapability,
    node_message,
};
use tokio::{sync::mpsc, task::JoinSet};

use super::TaskDispatcher;
use crate::monotonic_clock::now_ms;

/// The most requests of one type that wait for their turn. A worker repeats a dropped one.
const WAITING_MAX: usize = 2_048;

/// Where one type of request goes, each with the ID of its stream.
pub(crate) type RequestQueue<R> = Option<mpsc::Sender<(u64, R)>>;

/// The queues are separate, because the answer to a job's request can wait for the journal.
#[derive(Default)]
pub struct RequestQueues {
    pub journal: RequestQueue<JournalRequest>,
    pub jobs: RequestQueue<JobRequest>,
}

impl TaskDispatcher {
    /// Answers the requests in one queue until the node stops, at most `running_max` at once.
    pub async fn answer_requests<R, F>(
        &self,
        queue: fn(&mut RequestQueues) -> &mut RequestQueue<R>,
        running_max: usize,
        answer: impl Fn(R, u64) -> F,
    ) where
        F: Future<Output = node_message::Kind> + Send + 'static,
    {
        let (sender, mut requests) = mpsc::channel(WAITING_MAX);
        *queue(&mut self.state().requests) = Some(sender);

        let mut running = JoinSet::new();
        while let Some((stream, request)) = requests.recv().await {
            while running.try_join_next().is_some() {}
            if running.len() >= running_max {
                running.join_next().await;
            }

            let dispatcher = self.clone();
            let reply = Box::pin(answer(request, stream));
            running.spawn(async move {
                let reply = reply.await;
                dispatcher.update_stream(stream, |stream| stream.send(reply));
            });
        }
    }

    /// Sends each worker that has the history database the jobs that it may run.
    pub fn send_job_schedule(&self, schedule: &JobSchedule) {
        for id in self.database_streams() {
            let schedule = node_message::Kind::JobSchedule(self.runnable_jobs(schedule, Some(id)));
            self.update_stream(id, |stream| stream.send(schedule));
        }
    }

    /// Returns the jobs that the worker with this stream may run, or that any worker may run.
    pub fn runnable_jobs(&self, schedule: &JobSchedule, stream: Option<u64>) -> JobSchedule {
        let state = self.state();
        let now_ms = now_ms();
        let kinds = jobs::KINDS.iter().filter(|kind| {
            let mut capable = match kind.capability {
                WorkerCapability::Recordings => state.recording_streams(),
                WorkerCapability::Transcription => state.transcription_streams(),
                _ => state.database_streams(),
            };

            // As with tasks, a failing or embedded worker gets only what no other can run.
            let is_sms = kind.id == ScheduledJobKind::SmsOutbox;
            let needed = if is_sms { WorkerCapability::Recordings } else { kind.capability };
            let rank = |id: &u64| state.streams.get(id).map(|it| it.rank(needed, now_ms));
            let best = capable.iter().filter_map(rank).min();
            capable.retain(|id| rank(id) == best);
            capable.iter().any(|id| stream.is_none_or(|stream| stream == *id))
        });
        let kinds: Vec<_> = kinds.map(|kind| kind.id).collect();

        let is_runnable = |job: &&ScheduledJob| kinds.contains(&job.kind());
        JobSchedule {
            jobs: schedule.jobs.iter().filter(is_runnable).cloned().collect(),
            sent_at_ms: now_ms,
            ..*schedule
        }
    }
}

/// Adds a request to its queue, unless that is full.
pub(super) fn enqueue<R>(queue: &RequestQueue<R>, stream: u64, request: R) {
    if let Some(queue) = queue {
        let _ = queue.try_send((stream, request));
    }
}
