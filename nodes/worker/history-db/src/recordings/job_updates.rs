//! Stores what the holder of a recording job reports, in batches (ADR 0159).
//!
//! A batch first locks its jobs' rows, which tells it whose leases are lost. Renewals and the ordinary
//! ends of short jobs change nothing else, so they run without the tenant's lock. They cannot deadlock,
//! because they never wait for a row: an update whose row is busy moves to a batch that has the lock.

use api_types::{TenantName, v1::WebhookSubscription};
use futures::future::BoxFuture;

use super::{
    AssembledFile, Job, JobKind, JobOutcome,
    files::{self, CallSummary},
    jobs::{self, FENCE, NewJob},
    manifest_jobs,
};
use crate::{
    Database, Dialect, Error, Transaction, Value, columns, database::batches::Batched,
    statement::with_key, transcripts, webhook_outbox,
};

/// The most unfinished files of one recording whose failing deletion is retried. A store that
/// refuses both writing and deleting would otherwise add a job with every attempt.
const FAILED_DELETIONS_MAX: u64 = 32;
const SKIP_LOCKED: &str = "FOR UPDATE SKIP LOCKED";

/// An update that runs under the tenant's lock. Its result is false if it has changed nothing.
#[derive(Clone)]
struct JobUpdate {
    job: Job,
    now_ms: u64,
    change: Change,
}

/// An update that changes only its job. Its result is false if it must be repeated under the lock.
struct WithoutLock(JobUpdate);

/// The renewal of a lease at a time. Its result is false if it must be repeated under the lock.
struct Renewal(Job, u64);

#[derive(Clone)]
enum Change {
    Renewal,
    /// A file is about to be written.
    Announcement(NewFile),
    End(JobOutcome),
    Publication(Box<Publication>),
}

#[derive(Clone)]
struct NewFile {
    name: String,
    expires_ms: u64,
}

#[derive(Clone)]
struct Publication {
    assembled: AssembledFile,
    outcome: JobOutcome,
    webhooks: Vec<WebhookSubscription>,
}

sql_row! {
    /// The recording of a job that still has its lease.
    struct LeasedRecording {
        has_error: bool = "r.job_error IS NOT NULL",
        file: Option<String> = "f.name",
        call: Option<CallSummary>,
    }
}

type Publishable<'a> = (&'a JobUpdate, &'a Publication, &'a LeasedRecording);

impl Database {
    /// Extends a lease. Returns false if it has been lost, so that the work is no longer wanted.
    #[async_macros::boxed]
    pub async fn renew_recording_job(&self, job: &Job, now_ms: u64) -> Result<bool, Error> {
        Ok(self.run_batched(job.tenant.as_ref(), Renewal(job.clone(), now_ms)).await?
            || self.update_job(job, now_ms, Change::Renewal).await?)
    }

    /// Records the outcome of a run. Returns false and changes nothing if the lease has been lost.
    #[async_macros::boxed]
    pub async fn end_recording_job(
        &self,
        job: &Job,
        outcome: &JobOutcome,
        now_ms: u64,
    ) -> Result<bool, Error> {
        self.update_job(job, now_ms, Change::End(outcome.clone())).await
    }

    /// Announces a file before it is written. It is deleted at `expires_ms` unless it has been
    /// published. Returns false if the job's lease has been lost.
    #[async_macros::boxed]
    pub async fn announce_recording_file(
        &self,
        job: &Job,
        name: &str,
        expires_ms: u64,
        now_ms: u64,
    ) -> Result<bool, Error> {
        let file = NewFile { name: name.to_owned(), expires_ms };
        self.update_job(job, now_ms, Change::Announcement(file)).await
    }

    /// Makes an announced file the recording's audio, ends the job's run, and queues the webhook
    /// event `recording.ready` and the transcript. Returns false and changes nothing if it is too
    /// late for that.
    #[async_macros::boxed]
    pub async fn publish_recording(
        &self,
        job: &Job,
        assembled: &AssembledFile,
        outcome: &JobOutcome,
        webhooks: &[WebhookSubscription],
        now_ms: u64,
    ) -> Result<bool, Error> {
        let assembled = assembled.clone();
        let outcome = outcome.clone();
        let publication = Publication { assembled, outcome, webhooks: webhooks.to_vec() };
        self.update_job(job, now_ms, Change::Publication(Box::new(publication))).await
    }

    async fn update_job(&self, job: &Job, now_ms: u64, change: Change) -> Result<bool, Error> {
        let tenant = job.tenant.as_ref();
        let update = JobUpdate { job: job.clone(), now_ms, change };
        if !update.needs_lock() && self.run_batched(tenant, WithoutLock(update.clone())).await? {
            return Ok(true);
        }
        self.run_batched(tenant, update).await
    }
}

impl JobUpdate {
    fn needs_lock(&self) -> bool {
        match &self.change {
            // Ingest relies on an assembly job staying one, and a failure is noted in the recording's row.
            Change::End(outcome) => self.job.kind == JobKind::Assemble || outcome.error().is_some(),
            Change::Renewal | Change::Announcement(_) | Change::Publication(_) => true,
        }
    }

    /// Returns true if the recording's row must show another error after this outcome.
    fn changes_error(&self, outcome: &JobOutcome, recording: &LeasedRecording) -> bool {
        self.job.file.is_empty() && (recording.has_error || outcome.error().is_some())
    }

    /// Writes everything but a published file.
    async fn apply(&self, tx: &mut Transaction, recording: &LeasedRecording) -> Result<(), Error> {
        let outcome = match &self.change {
            Change::Renewal => return self.renew(tx).await,
            Change::Announcement(file) => return self.announce(tx, file).await,
            Change::End(outcome) => outcome,
            Change::Publication(publication) => &publication.outcome,
        };
        jobs::end(tx, &self.job, outcome, self.now_ms).await?;
        if self.changes_error(outcome, recording) {
            let sql = "UPDATE stored_recordings SET job_error = NULLIF($3, '')
                WHERE tenant = $1 AND recording_id = $2 AND COALESCE(job_error, '') <> $3";
            let error = columns::stored_text(outcome.error().unwrap_or_default());
            tx.defer(sql, &self.key([error.into()])).await?;
        }
        Ok(())
    }

    async fn renew(&self, tx: &mut Transaction) -> Result<(), Error> {
        tx.defer(&jobs::renewal(), &self.job.fence([columns::duration(self.now_ms)])).await
    }

    async fn announce(&self, tx: &mut Transaction, file: &NewFile) -> Result<(), Error> {
        self.renew(tx).await?;
        if self.job.attempts > 1 {
            let failing = "tenant || '' = $1 AND recording_id = $2 AND kind || '' = 'delete_file'
                AND attempts > 1";
            let sql = format!(
                "DELETE FROM recording_jobs WHERE {failing} AND file NOT IN
                    (SELECT file FROM recording_jobs WHERE {failing} ORDER BY attempts DESC LIMIT {})",
                FAILED_DELETIONS_MAX - 1
            );
            tx.defer(&sql, &self.key([])).await?;
        }
        let deletion = NewJob::for_file(self.job.recording, &file.name, file.expires_ms);
        jobs::replace(tx, self.job.tenant.as_ref(), vec![deletion]).await
    }

    fn key<const N: usize>(&self, others: [Value; N]) -> Vec<Value> {
        with_key(self.job.tenant.as_ref(), self.job.recording, others)
    }
}

impl Batched for Renewal {
    type Output = bool;

    fn run_all<'a>(
        db: &'a Database,
        _: TenantName<&'a str>,
        renewals: &'a [Self],
    ) -> BoxFuture<'a, Result<Vec<bool>, Error>> {
        Box::pin(async move {
            let mut tx = db.begin().await?.with_cached_plans();
            let locking = if tx.dialect() == Dialect::Postgres { SKIP_LOCKED } else { "" };
            let sql = format!(
                "{} AND EXISTS (SELECT 1 FROM recording_jobs WHERE {FENCE} {locking}) RETURNING lease",
                jobs::renewal()
            );
            let params = renewals.iter().map(|Self(job, at)| job.fence([columns::duration(*at)]));
            let renewed: Vec<Vec<i64>> =
                tx.fetch_pipelined(&sql, params.collect::<Vec<_>>()).await?;

            tx.commit().await?;
            Ok(renewed.iter().map(|rows| !rows.is_empty()).collect())
        })
    }
}

impl Batched for WithoutLock {
    type Output = bool;

    fn run_all<'a>(
        db: &'a Database,
        _: TenantName<&'a str>,
        updates: &'a [Self],
    ) -> BoxFuture<'a, Result<Vec<bool>, Error>> {
        Box::pin(async move {
            let mut tx = db.begin().await?.with_cached_plans();
            let fences = updates.iter().map(|Self(update)| update.job.fence([])).collect();
            let recordings = lock_jobs(&mut tx, fences, SKIP_LOCKED).await?;

            let mut results = Vec::new();
            for (Self(update), recording) in updates.iter().zip(recordings) {
                let recording = recording.filter(|recording| {
                    !matches!(&update.change, Change::End(it) if update.changes_error(it, recording))
                });
                if let Some(recording) = &recording {
                    update.apply(&mut tx, recording).await?;
                }
                results.push(recording.is_some());
            }
            tx.commit().await.map(|()| results)
        })
    }
}

impl Batched for JobUpdate {
    type Output = bool;

    fn run_all<'a>(
        db: &'a Database,
        tenant: TenantName<&'a str>,
        updates: &'a [Self],
    ) -> BoxFuture<'a, Result<Vec<bool>, Error>> {
        Box::pin(async move {
            let mut tx = db.begin_for(tenant).await?.with_cached_plans();
            let fences = updates.iter().map(|update| update.job.fence([])).collect();
            let recordings = lock_jobs(&mut tx, fences, "FOR UPDATE").await?;

            let mut results = vec![false; updates.len()];
            let mut positions = Vec::new();
            let mut offered = Vec::new();
            for (position, (update, recording)) in updates.iter().zip(&recordings).enumerate() {
                let Some(recording) = recording else { continue };
                if let Change::Publication(publication) = &update.change {
                    positions.push(position);
                    offered.push((update, &**publication, recording));
                } else {
                    update.apply(&mut tx, recording).await?;
                    results[position] = true;
                }
            }

            let published = publish(&mut tx, tenant, &offered).await?;
            positions.into_iter().zip(published).for_each(|(at, is_done)| results[at] = is_done);
            tx.commit().await.map(|()| results)
        })
    }
}

/// Locks the jobs that still have their leases, and returns their recordings.
async fn lock_jobs(
    tx: &mut Transaction,
    fences: Vec<Vec<Value>>,
    locking: &str,
) -> Result<Vec<Option<LeasedRecording>>, Error> {
    // A SQLite transaction has already locked the whole database.
    let locking = if tx.dialect() == Dialect::Postgres { locking } else { "" };
    let sql = format!(
        "SELECT @columns FROM (SELECT 1 AS one FROM recording_jobs WHERE {FENCE} {locking}) job
        LEFT JOIN stored_recordings r ON r.tenant = $1 AND r.recording_id = $2
        LEFT JOIN recording_files f ON f.tenant = $1 AND f.recording_id = $2"
    );
    let found: Vec<Vec<LeasedRecording>> = tx.fetch_pipelined(&sql, fences).await?;
    Ok(found.into_iter().map(|mut rows| rows.pop()).collect())
}

/// Publishes files and ends their jobs. Returns whether each was still in time.
async fn publish(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    offered: &[Publishable<'_>],
) -> Result<Vec<bool>, Error> {
    // A deletion that has ever been claimed may have removed the file.
    let cancel =
        format!("DELETE FROM recording_jobs WHERE {} AND lease = 0 RETURNING lease", jobs::JOB_KEY);
    let name = |publication: &Publication| publication.assembled.file.object.name.clone();
    let keys: Vec<_> =
        offered.iter().map(|(update, it, _)| update.key([name(it).into()])).collect();
    let cancelled: Vec<Vec<i64>> = tx.fetch_pipelined(&cancel, keys).await?;

    let mut results = Vec::new();
    let mut new_files = Vec::new();
    let mut published = Vec::new();
    for (&(update, publication, recording), cancelled) in offered.iter().zip(cancelled) {
        // Another task may have adopted the file since its manifest was written.
        let is_in_time = !cancelled.is_empty() || recording.file == Some(name(publication));
        if is_in_time {
            update.apply(tx, recording).await?;
            published.push(update.job.recording);
            new_files.extend((!cancelled.is_empty()).then_some((update, publication, recording)));
        }
        results.push(is_in_time);
    }

    set_files(tx, tenant, &new_files).await?;
    // A recording may have changed since its manifest was written.
    manifest_jobs::queue_sync(tx, tenant, &published).await?;
    Ok(results)
}

/// Makes files their recordings' audio, and queues their events and their transcripts.
async fn set_files(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    new_files: &[Publishable<'_>],
) -> Result<(), Error> {
    let replacing = new_files.iter().filter(|(_, _, recording)| recording.file.is_some());
    let replaced: Vec<u64> = replacing.map(|(update, ..)| update.job.recording).collect();
    if !replaced.is_empty() {
        files::remove(tx, tenant, &replaced).await?;
        transcripts::delete_for_recordings(tx, tenant, &replaced).await?;
    }
    for (update, publication, _) in new_files {
        files::insert(tx, tenant, &publication.assembled).await?;
        transcripts::queue_recording(tx, tenant, update.job.recording, update.now_ms).await?;
    }

    // The lists of webhooks differ only just after a change.
    for group in new_files.chunk_by(|one, other| one.1.webhooks == other.1.webhooks) {
        let events = group.iter().filter_map(|(update, publication, recording)| {
            Some(recording.call.as_ref()?.ready_event(&publication.assembled, update.now_ms))
        });
        let events = events.collect();
        webhook_outbox::enqueue_worker_events(tx, &group[0].1.webhooks, tenant, events).await?;
    }
    Ok(())
}
