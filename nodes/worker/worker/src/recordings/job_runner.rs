//! Leases due jobs and runs them in the background.
//!
//! A job can take much longer than the `process` task that starts it, so it belongs to the worker
//! and not to the task. It renews its lease while it runs, and stops if the lease is lost.

use std::{
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

use fair_share::{FairSemaphore, Limits, on_behalf_of};
use history_db::recordings::{Job, JobKind, JobOutcome};
use proto::v1::RecordingProgress;
use recording::FileName;
use telemetry::{Span, TraceSpanKind};
use tokio::{
    sync::mpsc,
    task::JoinSet,
    time::{Instant, sleep, timeout_at},
};

use super::{
    RecordingError, TaskContext,
    assembly_job::{self, NewFile},
    deletion_jobs, manifest_jobs, quarantine, reindex, shared_object_deletion,
};

/// How long a `process` task starts jobs and waits for their results.
const PROCESS_TIME: Duration = Duration::from_secs(2);
/// The assemblies that may run beyond the number of threads. They wait for the database, with which
/// they share their round trips, or for their turn to write.
const EXTRA_ASSEMBLIES: usize = 30;
/// The most short jobs of one tenant that run at a time.
const SHORT_JOBS_MAX: usize = 48;
/// The further slots of each group, which one tenant's backlog leaves to the others.
const RESERVED_SLOTS: usize = 4;
/// The jobs that only wait for the store, most urgent first.
const SHORT_JOBS: &[JobKind] = &[
    JobKind::SyncManifest,
    JobKind::DeleteChunks,
    JobKind::DeleteFile,
    JobKind::Quarantine,
    JobKind::DeleteSharedObjects,
    JobKind::Reindex,
    JobKind::RefreshManifest,
];
/// The delay after a job's first failure. It doubles with each further one.
const RETRY_DELAY_MIN_MS: u64 = 1_000;
const RETRY_DELAY_MAX_MS: u64 = 5 * 60_000;

/// Whether a run has succeeded, or else why not.
type RunReport = Result<(), String>;

/// The jobs of one worker. Dropping it aborts them, and their leases then expire.
pub(super) struct JobRunner {
    /// Each group has slots of its own, so that neither kind of backlog holds up the other.
    assemblies: JobGroup,
    short_jobs: JobGroup,
    running: Mutex<JoinSet<()>>,
}

struct JobGroup {
    kinds: &'static [JobKind],
    slots: FairSemaphore,
}

/// What a run has produced.
pub(super) struct JobResult {
    pub(super) outcome: JobOutcome,
    /// A file to publish together with the outcome.
    pub(super) file: Option<NewFile>,
}

impl From<JobOutcome> for JobResult {
    fn from(outcome: JobOutcome) -> Self {
        Self { outcome, file: None }
    }
}

impl JobRunner {
    pub(super) fn new(threads: usize) -> Self {
        let group = |resource, kinds, slots| JobGroup {
            kinds,
            slots: FairSemaphore::new(resource, Limits::new(slots, RESERVED_SLOTS)),
        };
        Self {
            assemblies: group(
                "recording_assemblies",
                &[JobKind::Assemble],
                threads + EXTRA_ASSEMBLIES,
            ),
            short_jobs: group("recording_store_jobs", SHORT_JOBS, SHORT_JOBS_MAX),
            running: Mutex::default(),
        }
    }

    /// Starts a tenant's due jobs, and reports those that end within a short time.
    pub(super) async fn process(
        &self,
        context: &Arc<TaskContext>,
    ) -> Result<RecordingProgress, RecordingError> {
        let deadline = Instant::now() + PROCESS_TIME;
        let (sender, mut reports) = mpsc::unbounded_channel();
        let (assemblies, short_jobs) = tokio::join!(
            self.start_jobs(&self.assemblies, context, sender.clone(), deadline),
            self.start_jobs(&self.short_jobs, context, sender, deadline),
        );
        let has_more = assemblies? | short_jobs?;
        let mut progress = RecordingProgress { has_more, ..RecordingProgress::default() };
        while let Ok(Some(report)) = timeout_at(deadline, reports.recv()).await {
            match report {
                Ok(()) => progress.done += 1,
                Err(error) => (progress.failed, progress.error) = (progress.failed + 1, error),
            }
        }
        Ok(progress)
    }

    /// Waits until the jobs that have been started have ended.
    #[cfg(test)]
    pub(super) async fn finish_running(&self) {
        let next = || {
            std::future::poll_fn(|cx| self.running.lock().expect("it is intact").poll_join_next(cx))
        };
        while let Some(ended) = next().await {
            ended.expect("no job panics");
        }
    }

    /// Leases a job for each slot that becomes free before the deadline. Returns false if no more
    /// jobs are due.
    async fn start_jobs(
        &self,
        group: &JobGroup,
        context: &Arc<TaskContext>,
        reports: mpsc::UnboundedSender<RunReport>,
        deadline: Instant,
    ) -> Result<bool, RecordingError> {
        let database = &context.resources.database;
        let tenant = context.tenant();
        while Instant::now() < deadline {
            let waiting = timeout_at(deadline, group.slots.acquire(tenant.display_name()));
            let Ok(Ok(first)) = waiting.await else { break };
            let mut slots = vec![first];
            slots.extend(std::iter::from_fn(|| group.slots.try_acquire(tenant.display_name())));
            let jobs = database
                .claim_recording_jobs(tenant, group.kinds, slots.len(), context.now_ms())
                .await?;
            let is_drained = jobs.len() < slots.len();

            let mut running = self.running.lock().unwrap_or_else(PoisonError::into_inner);
            while running.try_join_next().is_some() {}
            for (job, slot) in jobs.into_iter().zip(slots) {
                let (context, reports) = (Arc::clone(context), reports.clone());
                running.spawn(async move {
                    let work = run_traced(&context, &job);
                    if let Some(report) = on_behalf_of(job.tenant.display_name(), work).await {
                        // The task that started the job may have ended.
                        let _ = reports.send(report);
                    }
                    drop(slot);
                });
            }
            if is_drained {
                return Ok(false);
            }
        }
        Ok(true)
    }
}

/// Returns the delay before a failed job runs again.
pub(super) fn retry_delay_ms(job: &Job) -> u64 {
    (RETRY_DELAY_MIN_MS << job.attempts.saturating_sub(1).min(20)).min(RETRY_DELAY_MAX_MS)
}

/// Runs a job within the trace of its recording's call, or else in a trace of its own.
async fn run_traced(context: &TaskContext, job: &Job) -> Option<RunReport> {
    // A key rotation refreshes all manifests, long after their calls' traces have expired.
    let call = match telemetry::is_tracing() && job.kind != JobKind::RefreshManifest {
        true => context.resources.database.call_of_recording_job(job).await.unwrap_or_default(),
        false => 0,
    };
    let span = Span::of_call(call, "recording job", TraceSpanKind::Internal);
    span.set("cordboard.job", job.kind.name());
    span.set("cordboard.recording", format!("{:016x}", job.recording));

    let report = span.scope(Box::pin(run(context, job))).await;
    if let Some(Err(error)) = &report {
        span.fail("job-failed", error);
    }
    report
}

/// Runs a job and records its outcome. Returns `None` if the job was taken over or cancelled.
async fn run(context: &TaskContext, job: &Job) -> Option<RunReport> {
    let work = async {
        match job.kind {
            JobKind::Assemble => assembly_job::run(context, job).await,
            JobKind::DeleteChunks => {
                deletion_jobs::delete_chunks(context, job).await.map(Into::into)
            }
            JobKind::DeleteFile => deletion_jobs::delete_file(context, job).await.map(Into::into),
            JobKind::Reindex => Box::pin(reindex::run_job(context, job)).await.map(Into::into),
            JobKind::Quarantine => quarantine::run(context, job).await.map(Into::into),
            JobKind::DeleteSharedObjects => {
                shared_object_deletion::run(context).await.map(Into::into)
            }
            JobKind::SyncManifest | JobKind::RefreshManifest => {
                manifest_jobs::run(context, job).await.map(Into::into)
            }
        }
    };
    let lease = async {
        keep_lease(context, job).await;
        // A job that may have written an outdated manifest must go on, because it corrects it.
        if matches!(
            job.kind,
            JobKind::SyncManifest
                | JobKind::RefreshManifest
                | JobKind::DeleteFile
                | JobKind::Reindex
        ) {
            std::future::pending::<()>().await;
        }
    };
    let result = tokio::select! {
        result = Box::pin(work) => result,
        () = lease => return None,
    };
    let result = result.unwrap_or_else(|error| {
        let (state, error) = (job.state.clone(), Some(error.to_string()));
        JobOutcome::Again { delay_ms: retry_delay_ms(job), state, error }.into()
    });
    let report = match (record(context, job, &result).await, result.outcome) {
        (Ok(false), _) => return None,
        (Err(error), _) => Err(error.to_string()),
        (Ok(true), JobOutcome::Again { error: Some(error), .. }) => Err(error),
        (Ok(true), _) => Ok(()),
    };
    context.resources.metrics.jobs_of(job.kind, report.is_ok()).inc();
    // An outage fails every job again and again, so the log thins out.
    if let Err(error) = &report
        && job.attempts.is_power_of_two()
    {
        let recording = format!("{:016x}", job.recording);
        tracing::warn!(job = job.kind.name(), recording, error, "a recording job failed; retrying");
    }
    Some(report)
}

/// Stores a run's result. Returns false if the job has lost its lease.
async fn record(
    context: &TaskContext,
    job: &Job,
    result: &JobResult,
) -> Result<bool, history_db::Error> {
    let (resources, outcome, now_ms) = (&context.resources, &result.outcome, context.now_ms());
    let Some(NewFile { assembled, is_first }) = &result.file else {
        return resources.database.end_recording_job(job, outcome, now_ms).await;
    };
    let webhooks = &context.task.subscriptions;
    let is_published =
        resources.database.publish_recording(job, assembled, outcome, webhooks, now_ms).await?;
    if is_published && *is_first {
        resources.metrics.ready.inc();
        resources.metrics.audio_seconds.inc_by(assembled.contents.duration_ms as f64 / 1e3);
        resources.metrics.gap_seconds.inc_by(assembled.contents.gap_ms() as f64 / 1e3);
    }
    if !is_published && let Some(name) = FileName::parse(&assembled.file.object.name) {
        // If this worker was suspended for long, the file's deletion job has already run.
        // Otherwise that job makes up for a failure here.
        let _ = Box::pin(deletion_jobs::delete_unless_best(context, name)).await;
    }
    Ok(is_published)
}

/// Renews a job's lease, and returns when it has been lost. The job continues while the database is
/// down, because it cannot record a result without its lease.
async fn keep_lease(context: &TaskContext, job: &Job) {
    loop {
        // All jobs renew at the same moments, so that they share a transaction.
        let now_ms = context.now_ms();
        let due_ms =
            (now_ms + Job::RENEWAL_INTERVAL_MS / 2).next_multiple_of(Job::RENEWAL_INTERVAL_MS);
        sleep(Duration::from_millis(due_ms - now_ms)).await;

        let database = &context.resources.database;
        if database.renew_recording_job(job, context.now_ms()).await == Ok(false) {
            return;
        }
    }
}
