//! Keeps track of the objects that should be deleted, but that S3 Object Lock still protects.

use api_types::TenantName;

use super::{Job, JobState, jobs::NewJob, manifest_jobs};
use crate::{Database, Error, row};

/// The fingerprint of a job that waits for the end of a lock.
const LOCKED: &str = "locked";

impl JobState {
    /// Returns the state of a deletion job that waits for the end of a lock.
    #[must_use]
    pub fn locked(waited_ms: u64) -> Self {
        Self { waited_ms, fingerprint: LOCKED.to_owned(), ..Self::default() }
    }
}

impl Job {
    /// Returns true if `cordctl forget` waits for this job.
    #[must_use]
    pub fn is_erasure(&self) -> bool {
        [manifest_jobs::ERASED_AUDIO, manifest_jobs::ERASED_PARTIES].contains(&self.file.as_str())
    }
}

impl Database {
    /// Queues the deletion of a locked file, unless it has a job. That job knows the file's name, so it
    /// outlasts the index's memory of the recording.
    #[async_macros::boxed]
    pub async fn queue_locked_file(
        &self,
        tenant: TenantName<&str>,
        recording: u64,
        file: &str,
    ) -> Result<(), Error> {
        let job = NewJob::for_file(recording, file, 0);
        let row = row::encode(&job, [("tenant", tenant.into()), ("fingerprint", LOCKED.into())]);
        let mut tx = self.begin_for(tenant).await?;
        tx.insert("recording_jobs", vec![row], "ON CONFLICT DO NOTHING").await?;
        tx.commit().await
    }

    /// Counts the recordings with a job that waits for the end of a lock.
    pub(super) async fn locked_recordings(&self, tenant: TenantName<&str>) -> Result<u64, Error> {
        let sql = "SELECT COUNT(DISTINCT recording_id) FROM recording_jobs
            WHERE tenant = $1 AND fingerprint = $2";
        self.fetch_one(sql, &[tenant.into(), LOCKED.into()]).await
    }
}
