//! The queue of work in the recording store, which any number of workers share.
//!
//! A recording has at most one job for its chunks, one for each file that must be deleted, and a
//! few for its manifest. A tenant has at most one job for its shared objects.
//! Claiming a job moves its due time to the end of a lease, so the job of a lost worker simply
//! becomes due again. Every change raises the job's lease number, and a result that carries an
//! older number is ignored.
//!
//! A claim takes no tenant's lock. It cannot deadlock, because it never waits for a row.

use api_types::TenantName;

use crate::{
    Database, Dialect, Error, Transaction, Value, columns, row,
    statement::{distinct_values, with_key},
};

/// The length of a job's first lease.
const LEASE_MS: u64 = 10_000;
/// A lease grows with each unsuccessful attempt up to this multiple, so that a job which crashes
/// its worker cannot keep all workers down.
const LEASE_FACTOR_MAX: u64 = 60;
/// The most jobs of one kind that one claim takes.
const CLAIMS_MAX: usize = 1_000;
/// The most recordings that one transaction queues jobs for.
const BATCH_ROWS: usize = 1_000;

/// Gives an existing job a fresh start, and revokes its lease.
pub(super) const RESTART: &str = "lease = recording_jobs.lease + 1, waited_ms = 0, attempts = 0, fingerprint = NULL, key_error = NULL";
/// Selects a job while its holder has the lease. The parameters are those of [`Job::fence`].
///
/// The tenant and the kind are expressions, which leaves only the primary key. With the statistics of a
/// short queue, PostgreSQL would take their index, and read the whole backlog for each job.
pub(super) const FENCE: &str =
    "tenant || '' = $1 AND recording_id = $2 AND file = $3 AND kind || '' = $4 AND lease = $5";
/// Selects a job by its key, in the same way.
pub(super) const JOB_KEY: &str = "tenant || '' = $1 AND recording_id = $2 AND file = $3";

/// What a job does.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum JobKind {
    /// Assembles the chunks, and again when more arrive. When it is done, the recording's file
    /// never changes again and the job becomes [`Self::DeleteChunks`].
    Assemble,
    /// Deletes the chunks of a finished or deleted recording.
    DeleteChunks,
    /// Deletes a file that is no longer used, or whose assembly did not finish.
    DeleteFile,
    /// Puts the chunks of an unknown recording in quarantine, and stays with them, so that they are
    /// not taken for strays. The recording's record, its release or its deletion replaces the job.
    Quarantine,
    /// Brings a recording's manifest or deletion marker and its rows in line with each other.
    SyncManifest,
    /// Does the same for a manifest that is missing or has earlier keys. The job's fingerprint
    /// identifies the new keys.
    RefreshManifest,
    /// Deletes the tenant's shared objects whose chunks no recording needs. It belongs to no recording.
    DeleteSharedObjects,
    /// Reindexes a period whose records are lost, a page at a time. It belongs to no recording, and
    /// its fingerprint is the cursor.
    Reindex,
}

sql_row! {
    /// A job that a worker has leased.
    #[derive(Debug, Clone, PartialEq, Eq)]
    pub struct Job {
        /// The tenant's name.
        pub tenant: TenantName,
        /// The recording's ID.
        pub recording: u64 as Hex = "recording_id",
        /// What to do.
        pub kind: JobKind,
        /// For [`JobKind::DeleteFile`], the object's name.
        pub file: String,
        /// The number of runs since the last successful one, including this one.
        pub attempts: u64,
        /// What the previous run left for this one.
        pub state: JobState,
        lease: i64,
    }

    /// What a job remembers between its runs.
    #[derive(Debug, Clone, Default, PartialEq, Eq)]
    pub struct JobState {
        /// How long the job has waited for chunks or records while the store and the database worked.
        pub waited_ms: u64,
        /// Identifies the input of the last successful run.
        pub fingerprint: String as OrDefault,
        /// Why the last assembly could not decrypt all chunks, or empty.
        pub key_error: String as OrDefault,
    }
}

/// How a run of a job has ended.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum JobOutcome {
    /// Nothing remains to be done.
    Done,
    /// The job must run again.
    Again {
        /// The time until the next run.
        delay_ms: u64,
        /// The state for that run.
        state: JobState,
        /// If the run failed, the cause and the remedy. The recording shows it.
        error: Option<String>,
    },
}

/// The result of [`Database::due_recording_jobs`].
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct DueJobs {
    /// The tenants that have a due job.
    pub tenants: Vec<TenantName>,
    /// The number of recordings that have ended but are not ready.
    pub backlog: u64,
    /// The earliest end among them, or 0.
    pub backlog_since_ms: u64,
}

sql_row! {
    /// A job to be queued.
    pub(super) struct NewJob: Encode {
        recording: u64 as Hex = "recording_id",
        file: String,
        kind: JobKind,
        due_ms: u64 as Millis,
    }
}

column_type! {
    JobKind as Plain,
    parse("a kind of job", |name| JobKind::ALL.into_iter().find(|kind| kind.name() == name)),
    encode(|kind| kind.name().into())
}

sql_row! {
    impl DueJobs {
        backlog: u64 = "COUNT(*)",
        backlog_since_ms: u64 as OrDefault<Time> = "MIN(ended_at)",
        ..Self::default()
    }

    pub(super) struct JobKey {
        pub(super) recording: u64 as Hex = "recording_id",
        pub(super) file: String,
    }

    struct RecordedCall { call_id: u64 as OrDefault<Hex> }

    struct StrayChunks { recording: u64 as Hex = "$2", is_known: bool = COMPUTED }
}

impl JobKind {
    /// All kinds.
    pub const ALL: [Self; 8] = [
        Self::Assemble,
        Self::DeleteChunks,
        Self::DeleteFile,
        Self::Quarantine,
        Self::SyncManifest,
        Self::RefreshManifest,
        Self::DeleteSharedObjects,
        Self::Reindex,
    ];

    /// Returns the kind's name in the database and in metrics.
    #[must_use]
    pub const fn name(self) -> &'static str {
        match self {
            Self::Assemble => "assemble",
            Self::DeleteChunks => "delete_chunks",
            Self::DeleteFile => "delete_file",
            // Stored jobs and released metrics have this name.
            Self::Quarantine => "delete_orphans",
            Self::SyncManifest => "sync_manifest",
            Self::RefreshManifest => "refresh_manifest",
            Self::DeleteSharedObjects => "delete_shared_objects",
            Self::Reindex => "reindex",
        }
    }
}

impl Job {
    /// How often the holder must renew its lease.
    pub const RENEWAL_INTERVAL_MS: u64 = LEASE_MS / 4;
    /// How often a recording without an end is checked for new chunks.
    pub const ACTIVE_CALL_INTERVAL_MS: u64 = 30 * 60_000;

    /// Returns the parameters of [`FENCE`], followed by others.
    pub(super) fn fence<const N: usize>(&self, others: [Value; N]) -> Vec<Value> {
        let identity = [self.file.as_str().into(), self.kind.name().into(), self.lease.into()];
        let mut params = with_key(self.tenant.as_ref(), self.recording, identity);
        params.extend(others);
        params
    }
}

impl JobOutcome {
    pub(super) fn error(&self) -> Option<&str> {
        match self {
            Self::Done => None,
            Self::Again { error, .. } => error.as_deref(),
        }
    }
}

impl NewJob {
    pub(super) const fn for_chunks(recording: u64, kind: JobKind, due_ms: u64) -> Self {
        Self { recording, file: String::new(), kind, due_ms }
    }

    pub(super) fn for_file(recording: u64, file: &str, due_ms: u64) -> Self {
        Self { recording, file: file.to_owned(), kind: JobKind::DeleteFile, due_ms }
    }

    pub(super) fn for_period(period: &str, due_ms: u64) -> Self {
        Self { recording: 0, file: period.to_owned(), kind: JobKind::Reindex, due_ms }
    }

    /// `name` takes the place of a file's name.
    pub(super) fn for_manifest(recording: u64, name: &str) -> Self {
        Self { recording, file: name.to_owned(), kind: JobKind::SyncManifest, due_ms: 0 }
    }
}

impl Database {
    /// Finds the tenants that have due jobs, and measures the backlog.
    #[async_macros::boxed]
    pub async fn due_recording_jobs(&self, now_ms: u64) -> Result<DueJobs, Error> {
        let sql = format!(
            "{} SELECT value FROM each_value WHERE EXISTS (SELECT 1 FROM recording_jobs
                WHERE tenant = each_value.value AND kind IN {} AND due_ms <= $1 LIMIT 1 OFFSET 0)",
            distinct_values("recording_jobs", "tenant", "TRUE"),
            kind_list(&JobKind::ALL)
        );
        let tenants = self.fetch_status(&sql, &[columns::duration(now_ms)]).await?;

        let count = async {
            let sql = "SELECT @columns FROM stored_recordings WHERE state = 'processing'";
            let counted: DueJobs = row::only(self.fetch_status(sql, &[]).await?)?;
            Ok((counted.backlog, counted.backlog_since_ms))
        };
        let (backlog, backlog_since_ms) = self.recording_backlog.get(now_ms, count).await?;
        Ok(DueJobs { tenants, backlog, backlog_since_ms })
    }

    /// Leases up to `limit` due jobs of a tenant. The earlier kinds come first, and within a kind
    /// the jobs that have been due longest.
    #[async_macros::boxed]
    pub async fn claim_recording_jobs(
        &self,
        tenant: TenantName<&str>,
        kinds: &[JobKind],
        limit: usize,
        now_ms: u64,
    ) -> Result<Vec<Job>, Error> {
        let mut tx = self.begin_checked(tenant).await?.with_cached_plans();
        let locking = match tx.dialect() {
            Dialect::Sqlite => "",
            Dialect::Postgres => "FOR UPDATE SKIP LOCKED",
        };
        // Both engines read the parts in order, and stop at the outer limit.
        let of_kind = |kind: &JobKind| {
            format!(
                "SELECT * FROM (SELECT * FROM recording_jobs WHERE tenant = $1 AND kind = '{}'
                    AND due_ms <= $2 ORDER BY due_ms LIMIT {CLAIMS_MAX} {locking}) due",
                kind.name()
            )
        };
        let parts: Vec<String> = kinds.iter().map(of_kind).collect();
        let due = format!("SELECT @columns FROM ({}) jobs LIMIT $3", parts.join(" UNION ALL "));
        let params = [tenant.into(), columns::duration(now_ms), columns::duration(limit as u64)];
        let mut jobs: Vec<Job> = tx.fetch_all(&due, &params).await?;

        let claim = format!(
            "UPDATE recording_jobs SET lease = lease + 1, attempts = attempts + 1, due_ms = {}
             WHERE {FENCE}",
            lease_end("$6", "attempts + 1")
        );
        for job in &mut jobs {
            tx.defer(&claim, &job.fence([columns::duration(now_ms)])).await?;
            (job.lease, job.attempts) = (job.lease + 1, job.attempts + 1);
        }
        tx.commit().await?;
        Ok(jobs)
    }

    /// Returns the ID of the call whose recording a job concerns, or 0 if it is not known.
    #[async_macros::boxed]
    pub async fn call_of_recording_job(&self, job: &Job) -> Result<u64, Error> {
        let sql = "SELECT @columns FROM stored_recordings WHERE tenant = $1 AND recording_id = $2";
        let key = with_key(job.tenant.as_ref(), job.recording, []);
        let found: Vec<RecordedCall> = self.look_up(job.tenant.as_ref(), sql, key).await?;
        Ok(found.first().map_or(0, |recording| recording.call_id))
    }

    /// Queues the job that deletes a tenant's unused shared objects, unless it is queued already.
    #[async_macros::boxed]
    pub async fn queue_shared_object_deletion(
        &self,
        tenant: TenantName<&str>,
        due_ms: u64,
    ) -> Result<(), Error> {
        let kind = JobKind::DeleteSharedObjects;
        let job = NewJob { recording: 0, file: kind.name().to_owned(), kind, due_ms };
        let row = row::encode(&job, [("tenant", tenant.into())]);

        let mut tx = self.begin().await?;
        tx.insert("recording_jobs", vec![row], "ON CONFLICT DO NOTHING").await?;
        tx.commit().await
    }

    /// Takes the recordings that have chunks in the store, and queues the deletion or the quarantine
    /// of the chunks that no job looks after.
    #[async_macros::boxed]
    pub async fn queue_stray_chunks(
        &self,
        tenant: TenantName<&str>,
        recordings: &[u64],
    ) -> Result<(), Error> {
        let sql = "SELECT @columns,
                EXISTS (SELECT 1 FROM stored_recordings WHERE tenant = $1 AND recording_id = $2)
                OR EXISTS (SELECT 1 FROM deleted_recordings WHERE tenant = $1 AND recording_id = $2)
                AS is_known
            WHERE NOT EXISTS
                (SELECT 1 FROM recording_jobs WHERE tenant || '' = $1 AND recording_id = $2 AND file = '')";
        for recordings in recordings.chunks(BATCH_ROWS) {
            let mut tx = self.begin_for(tenant).await?;
            let keys = recordings.iter().map(|id| with_key(tenant, *id, [])).collect();
            let stray = tx.fetch_each(sql, keys).await?;
            let job = |row: &StrayChunks| {
                let kind = if row.is_known { JobKind::DeleteChunks } else { JobKind::Quarantine };
                NewJob::for_chunks(row.recording, kind, 0)
            };
            replace(&mut tx, tenant, stray.iter().map(job).collect()).await?;
            tx.commit().await?;
        }
        Ok(())
    }
}

/// Queues jobs in place of any that exist for the same chunks or file.
pub(super) async fn replace(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    jobs: Vec<NewJob>,
) -> Result<(), Error> {
    let suffix = format!(
        "ON CONFLICT (recording_id, tenant, file)
        DO UPDATE SET kind = excluded.kind, due_ms = excluded.due_ms, {RESTART}"
    );
    let rows = jobs.into_iter().map(|job| row::encode(&job, [("tenant", tenant.into())])).collect();
    tx.insert("recording_jobs", rows, &suffix).await
}

/// Extends a lease, and returns whether the job still has it.
pub(super) async fn renew(tx: &mut Transaction, job: &Job, now_ms: u64) -> Result<bool, Error> {
    Ok(tx.execute(&renewal(), &job.fence([columns::duration(now_ms)])).await? == 1)
}

/// Returns the statement that extends a lease from the time `$6`.
pub(super) fn renewal() -> String {
    format!("UPDATE recording_jobs SET due_ms = {} WHERE {FENCE}", lease_end("$6", "attempts"))
}

/// Records the outcome of a run whose job the transaction has locked.
pub(super) async fn end(
    tx: &mut Transaction,
    job: &Job,
    outcome: &JobOutcome,
    now_ms: u64,
) -> Result<(), Error> {
    let (sql, params) = match outcome {
        JobOutcome::Done if job.kind == JobKind::Assemble => (
            format!("UPDATE recording_jobs SET kind = $6, due_ms = $7, {RESTART} WHERE {FENCE}"),
            job.fence([JobKind::DeleteChunks.name().into(), columns::duration(now_ms)]),
        ),
        JobOutcome::Done => (format!("DELETE FROM recording_jobs WHERE {FENCE}"), job.fence([])),
        JobOutcome::Again { delay_ms, state, error } => (
            format!(
                "UPDATE recording_jobs SET lease = lease + 1, due_ms = $6, attempts = $7,
                    waited_ms = $8, fingerprint = $9, key_error = $10 WHERE {FENCE}"
            ),
            job.fence([
                columns::duration(now_ms.saturating_add(*delay_ms)),
                columns::duration(if error.is_some() { job.attempts } else { 0 }),
                columns::duration(state.waited_ms),
                columns::name(&state.fingerprint),
                columns::text(&state.key_error),
            ]),
        ),
    };
    tx.defer(&sql, &params).await
}

/// Returns the SQL expression for the end of a lease, given those for its start and the attempts.
fn lease_end(start: &str, attempts: &str) -> String {
    format!(
        "{start} + {LEASE_MS} *
            CASE WHEN {attempts} < {LEASE_FACTOR_MAX} THEN {attempts} ELSE {LEASE_FACTOR_MAX} END"
    )
}

fn kind_list(kinds: &[JobKind]) -> String {
    let quoted: Vec<String> = kinds.iter().map(|kind| format!("'{}'", kind.name())).collect();
    format!("({})", quoted.join(", "))
}
