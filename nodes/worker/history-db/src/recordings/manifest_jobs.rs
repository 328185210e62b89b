//! Queues the jobs that write manifests and deletion markers, and reports how many remain.
//!
//! Before schema version 2, the store has no such objects and nothing is queued.

use api_types::{TenantName, v1::TenantRecordingStatus};

use super::{
    JobKind,
    jobs::{self, JobKey, NewJob},
};
use crate::{Database, Error, Transaction, columns, statement::with_key};

/// The most jobs that one step of a refresh queues. The next step waits until fewer remain.
const BATCH_ROWS: usize = if cfg!(test) { 2 } else { 1_000 };

/// The values of the column `file` that tell a recording's manifest jobs apart.
const SYNC: &str = "sync";
const REFRESH: &str = "refresh";
/// An erasure has jobs of its own, so that `cordctl forget` waits for no others.
pub(super) const ERASED_AUDIO: &str = "erased audio";
pub(super) const ERASED_PARTIES: &str = "erased parties";

sql_row! {
    impl TenantRecordingStatus {
        pending_manifests: u64 = "COUNT(DISTINCT recording_id)",
        failing_manifests: u64 = "COUNT(DISTINCT CASE WHEN attempts > 1 THEN recording_id END)",
        ..Self::default()
    }
}

impl Database {
    /// Queues the next batch of jobs that write every manifest with the keys that `key_fingerprint`
    /// identifies. Another fingerprint starts again. Returns false if all jobs have been queued.
    #[async_macros::boxed]
    pub async fn refresh_manifests(
        &self,
        tenant: TenantName<&str>,
        key_fingerprint: &str,
    ) -> Result<bool, Error> {
        // A manifest has the teams and the callback number that the backfill derives.
        if self.is_backfilling(tenant).await? {
            return Ok(true);
        }
        let mut tx = self.begin_for(tenant).await?;
        let of_kind = [tenant.into(), JobKind::RefreshManifest.name().into()];
        let progress =
            tx.fetch_optional(PROGRESS, &[tenant.into(), key_fingerprint.into()]).await?;
        if progress.is_none() {
            tx.execute("DELETE FROM recording_jobs WHERE tenant = $1 AND kind = $2", &of_kind)
                .await?;
        }
        let Some(after) = position(progress) else { return tx.rollback().await.map(|()| false) };
        let sql = "SELECT COUNT(*) FROM recording_jobs WHERE tenant = $1 AND kind = $2";
        if tx.fetch_one::<usize>(sql, &of_kind).await? >= BATCH_ROWS {
            return tx.rollback().await.map(|()| true);
        }

        let sql = format!(
            "SELECT recording_id FROM recording_files WHERE tenant = $1 AND recording_id > $2
            ORDER BY recording_id LIMIT {BATCH_ROWS}"
        );
        let files: Vec<String> = tx.fetch_all(&sql, &[tenant.into(), after.into()]).await?;
        let job = |id: &String| {
            vec![
                ("tenant", tenant.into()),
                ("recording_id", id.as_str().into()),
                ("file", REFRESH.into()),
                ("kind", JobKind::RefreshManifest.name().into()),
                ("due_ms", columns::duration(0)),
                ("fingerprint", key_fingerprint.into()),
            ]
        };
        tx.insert("recording_jobs", files.iter().map(job).collect(), "").await?;

        let last = files.get(BATCH_ROWS - 1).cloned();
        let has_more = last.is_some();
        let progress = vec![
            ("tenant", tenant.into()),
            ("key_fingerprint", key_fingerprint.into()),
            ("after_id", last.into()),
        ];
        tx.upsert("recording_manifest_refreshes", &["tenant"], &[], vec![progress]).await?;
        tx.commit().await.map(|()| has_more)
    }

    /// Counts the recordings whose manifests are not up to date with the index and these keys.
    #[async_macros::boxed]
    pub async fn recording_status(
        &self,
        tenant: TenantName<&str>,
        key_fingerprint: &str,
    ) -> Result<TenantRecordingStatus, Error> {
        // The progress is read first, so that a batch which is queued meanwhile is not missed.
        let progress =
            self.fetch_optional(PROGRESS, &[tenant.into(), key_fingerprint.into()]).await?;
        let after = position(progress);
        let mut pending = "SELECT recording_id, attempts FROM recording_jobs
            WHERE tenant = $1 AND kind IN ($2, $3)"
            .to_owned();
        let kinds = [JobKind::SyncManifest, JobKind::RefreshManifest];
        let mut params = vec![tenant.into(), kinds[0].name().into(), kinds[1].name().into()];
        if let Some(after) = after {
            pending += " UNION ALL SELECT recording_id, 0 FROM recording_files
                WHERE tenant = $1 AND recording_id > $4";
            params.push(after.into());
        }
        let sql = format!("SELECT @columns FROM ({pending}) pending");
        let counts = self.fetch_one(&sql, &params).await?;
        Ok(TenantRecordingStatus {
            tenant: tenant.display_name().to_owned(),
            locked_recordings: self.locked_recordings(tenant).await?,
            pending_reindexes: self.pending_reindexes(tenant).await?,
            ..counts
        })
    }

    /// Returns the erasures that have not reached the recording store. Each is a recording and the
    /// name of its job.
    #[async_macros::boxed]
    pub async fn pending_recording_erasures(
        &self,
        tenant: TenantName<&str>,
    ) -> Result<Vec<(u64, String)>, Error> {
        let sql = "SELECT @columns FROM recording_jobs
            WHERE tenant = $1 AND kind = $2 AND file IN ($3, $4)";
        let kind = JobKind::SyncManifest.name();
        let params = [tenant.into(), kind.into(), ERASED_AUDIO.into(), ERASED_PARTIES.into()];
        let rows: Vec<JobKey> = self.fetch_all(sql, &params).await?;
        Ok(rows.into_iter().map(|job| (job.recording, job.file)).collect())
    }

    /// Removes the jobs of erasures that have reached the recording store.
    #[async_macros::boxed]
    pub async fn finish_recording_erasures(
        &self,
        tenant: TenantName<&str>,
        erasures: &[(u64, String)],
    ) -> Result<(), Error> {
        let sql = &format!("DELETE FROM recording_jobs WHERE {}", super::jobs::JOB_KEY);
        let mut tx = self.begin_for(tenant).await?;
        for (recording, job) in erasures {
            tx.defer(sql, &with_key(tenant, *recording, [job.as_str().into()])).await?;
        }
        tx.commit().await
    }

    /// Returns true if the tenant's retention must delete nothing until `cordctl database resume`.
    #[async_macros::boxed]
    pub async fn is_retention_suspended(&self, tenant: TenantName<&str>) -> Result<bool, Error> {
        let tx = self.begin_for(tenant).await?;
        let is_suspended = tx.is_suspended(tenant);
        tx.rollback().await.map(|()| is_suspended)
    }
}

/// Queues the jobs that carry changes of these recordings to the store.
pub(super) async fn queue_sync(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recordings: &[u64],
) -> Result<(), Error> {
    queue_named(tx, tenant, recordings, SYNC).await
}

/// Queues jobs like [`queue_sync`], under another name.
pub(super) async fn queue_named(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recordings: &[u64],
    name: &str,
) -> Result<(), Error> {
    if !tx.has_journal_tables() {
        return Ok(());
    }
    let new_jobs = recordings.iter().map(|id| NewJob::for_manifest(*id, name)).collect();
    jobs::replace(tx, tenant, new_jobs).await
}

/// Selects the progress of a tenant's refresh, if it is for the keys with this fingerprint.
const PROGRESS: &str =
    "SELECT after_id FROM recording_manifest_refreshes WHERE tenant = $1 AND key_fingerprint = $2";

/// Returns the ID after which a refresh continues, or `None` if it has queued all of its jobs.
fn position(progress: Option<Option<String>>) -> Option<String> {
    progress.unwrap_or_else(|| Some(String::new()))
}
