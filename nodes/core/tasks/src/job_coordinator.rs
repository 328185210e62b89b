//! Tells the workers which background jobs exist, authorizes their tasks and records the results
//! (ADR 0099). Only the directory's leader does so.
//!
//! The workers decide when a job runs, and the crate `jobs` says what it does. No schedule is sent
//! and no task is authorized until the database has passed the check in `erasure_replay`.

mod job_list;
mod mailboxes;
mod node_scheduler;
mod task_results;
mod task_settings;

use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    time::Duration,
};

use api_types::TenantName;
use cluster_version::Feature;
use jobs::Scheduler;
use node::{
    directory::Directory, metrics::NodeMetrics, monotonic_clock::now_us, poll_timer::next_poll,
    shard_router::ShardRouter, task_dispatcher::TaskDispatcher,
};
use proto::v1::{
    JobReply, JobRequest, JobSchedule, ScheduledJobKind, job_request::Kind, node_message,
};

use self::node_scheduler::NodeJobHost;
use crate::{
    erasure_replay::ErasureReplay, recording_archive::RecordingTasks, sms_delivery::SmsPolls,
    transcription::TranscriptionTasks, webhook_delivery::WebhookTasks,
};

/// How often the workers receive the schedule.
const SCHEDULE_INTERVAL: Duration = Duration::from_secs(1);
/// How often the SMS spools are counted.
const SPOOL_COUNT_INTERVAL: Duration = Duration::from_secs(15);
/// The most requests that are answered at once. A worker has one for each running round.
const REQUESTS_MAX: usize = 2_048;

/// The leader's side of the background jobs.
pub(crate) struct JobCoordinator {
    pub(crate) shards: ShardRouter,
    pub(crate) dispatcher: TaskDispatcher,
    pub(crate) metrics: Arc<NodeMetrics>,
    pub(crate) erasures: ErasureReplay,
    pub(crate) recordings: RecordingTasks,
    pub(crate) transcriptions: TranscriptionTasks,
    pub(crate) webhooks: WebhookTasks,
    pub(crate) sms: SmsPolls,
    pub(crate) state: Mutex<CoordinatorState>,
}

/// What the leader remembers between two requests. A new leader needs none of it.
#[derive(Default)]
pub(crate) struct CoordinatorState {
    /// Since when the oldest recording has waited, or no worker has reported the backlog.
    recordings_waiting_since_ms: Option<u64>,
    /// The backlog of transcripts is still reported after the last engine has gone, for the alert.
    has_seen_engine: bool,
    /// A tenant stays here until a round without sampling rules has removed their state.
    sampled_tenants: BTreeSet<TenantName>,
}

impl JobCoordinator {
    /// Runs until the node stops.
    pub(crate) async fn run(self) {
        let coordinator = Arc::new(self);
        let scheduler = Scheduler::default();
        let answer = |request: JobRequest, stream: u64| {
            let coordinator = Arc::clone(&coordinator);
            async move { node_message::Kind::JobReply(coordinator.answer(request, Some(stream)).await) }
        };
        tokio::join!(
            coordinator.publish_schedules(&scheduler),
            coordinator.measure_sms_spools(),
            coordinator.dispatcher.answer_requests(|it| &mut it.jobs, REQUESTS_MAX, answer),
            scheduler.run(Arc::new(NodeJobHost(Arc::clone(&coordinator)))),
        );
    }

    async fn publish_schedules(&self, node_scheduler: &Scheduler) {
        loop {
            next_poll(SCHEDULE_INTERVAL).await;
            let schedule = self.schedule_as_leader().await;
            self.update_gauges(schedule.as_ref());

            let checked_at_us = self.erasures.catch_up(schedule.is_some()).await;
            let Some((schedule, checked_at_us)) = schedule.zip(checked_at_us) else {
                self.sms.update_gauges(&BTreeSet::new());
                continue;
            };

            let polled = schedule.jobs.iter().filter(|it| it.kind() == ScheduledJobKind::SmsOutbox);
            self.sms.update_gauges(&polled.filter_map(job_list::tenant_of).collect());
            let schedule = JobSchedule { checked_at_us, ..schedule };
            if Feature::JobQueue.is_enabled(schedule.cluster_version) {
                self.dispatcher.send_job_schedule(&schedule);
            } else {
                node_scheduler.set_schedule(self.dispatcher.runnable_jobs(&schedule, None));
            }
        }
    }

    /// Counts the spools apart from the jobs, because those do not run without the database.
    async fn measure_sms_spools(&self) {
        loop {
            next_poll(SPOOL_COUNT_INTERVAL).await;
            let sizes = match self.shards.queries().read_local(0, |core| core.leads(0)).await {
                Some(true) => node::spooled_sms::count(&self.shards, &self.dispatcher, None).await,
                Some(false) | None => Vec::new(),
            };
            self.metrics.sms.set_spools(&sizes);
        }
    }

    /// Returns `None` unless this node leads the directory of a cluster that has jobs.
    async fn schedule_as_leader(&self) -> Option<JobSchedule> {
        // The local read comes first, so that a cluster without jobs sends no Raft messages.
        let queries = self.shards.queries();
        let has_jobs = |it: &Directory| it.history_database().is_some() || it.has_recording_keys();
        queries.read_local_directory(has_jobs).await?.then_some(())?;

        let sampled = self.state().sampled_tenants.clone();
        let list = move |directory: &Directory| job_list::schedule(directory, sampled);
        let schedule = queries.read_directory_as_leader(list).await.ok()?;

        let sampling = schedule.jobs.iter().filter(|job| job_list::has_sampling_rules(job));
        let tenants = sampling.filter_map(job_list::tenant_of).map(TenantName::into_owned);
        self.state().sampled_tenants.extend(tenants);
        Some(schedule)
    }

    /// Updates the gauges that change without a result. Only the leader reports them.
    fn update_gauges(&self, schedule: Option<&JobSchedule>) {
        let NodeMetrics { recordings, transcripts, webhooks, .. } = &*self.metrics;
        let mut state = self.state();
        state.has_seen_engine |= self.dispatcher.transcription_workers() > 0;
        if schedule.is_none() {
            transcripts.set_backlog(0, 0);
            webhooks.set(&[], 0);
        }

        let now_ms = now_us() / 1_000;
        let mut jobs = schedule.iter().flat_map(|schedule| &schedule.jobs);
        if !jobs.any(|job| job.kind() == ScheduledJobKind::RecordingProcessing) {
            state.recordings_waiting_since_ms = None;
            recordings.set_backlog(0);
            self.dispatcher.set_quarantined_audio(Vec::new());
            return recordings.set_delay(0);
        }
        let since_ms = *state.recordings_waiting_since_ms.get_or_insert(now_ms);
        recordings.set_delay(now_ms.saturating_sub(since_ms));
    }

    /// Answers a request from a worker's stream, or without a stream from this node's own scheduler.
    async fn answer(&self, request: JobRequest, stream: Option<u64>) -> JobReply {
        let job = request.job.unwrap_or_default();
        let mut reply = JobReply { id: request.id, is_accepted: false, task: None };
        match request.kind {
            Some(Kind::Authorize(task)) if self.erasures.has_caught_up(stream) => {
                match Box::pin(self.add_settings(&job, task)).await {
                    Ok(task) => reply.task = task,
                    Err(error) => self.record_failure(&job, 1, &error),
                }
                reply.is_accepted = reply.task.is_some();
            }
            Some(Kind::Report(result)) => {
                let recorded = Box::pin(self.record(&job, result)).await;
                let recorded = recorded.inspect_err(|error| self.record_failure(&job, 1, error));
                reply.is_accepted = recorded.is_ok();
            }
            Some(Kind::Authorize(_)) | None => {}
        }
        reply
    }

    fn state(&self) -> MutexGuard<'_, CoordinatorState> {
        self.state.lock().unwrap_or_else(PoisonError::into_inner)
    }
}
