//! Lists the due transcription jobs of all tenants, and keeps the backlog bounded.

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    v1::{TranscriptionResult, VoicemailAudio},
};

use super::{TranscriptSource, delete};
use crate::{
    Database, Error, columns, row,
    statement::{distinct_values, id_list},
    value::DAY_MS,
};

/// How long a job is kept and retried.
pub const JOB_LIFETIME_MS: u64 = 7 * DAY_MS;
/// How long the ID of a deleted voicemail is remembered.
const DELETED_ID_MS: u64 = 90 * DAY_MS;
/// The most jobs that one transaction deletes.
const BATCH_ROWS: usize = 1_000;
/// The most due voicemails that are listed for one tenant.
const VOICEMAILS_PER_TENANT_MAX: usize = 4;
const EXPIRED: &str = "the transcript was not finished within 7 days; check the workers' logs and \
    their speech-to-text engine";

sql_row! {
    struct DueTenant { tenant: TenantName, has_recordings: bool, has_voicemails: bool }

    struct Backlog {
        jobs: u64 = "COUNT(*)",
        since_ms: u64 as OrDefault = "MIN(queued_ms)",
    }

    struct ExpiredJob {
        transcript_id: i64,
        tenant: TenantName,
        was_tried: bool = "lease <> 0",
    }
}

impl Database {
    /// Expires a batch of old jobs. Then it lists the work that is due, and measures the backlog.
    #[async_macros::boxed]
    pub async fn due_transcripts(&self, now_ms: u64) -> Result<TranscriptionResult, Error> {
        let has_more = self.expire_transcript_jobs(now_ms).await?
            | self.expire_deleted_voicemails(now_ms).await?
            | self.expire_live_transcripts(now_ms).await?;
        let mut result = TranscriptionResult { has_more, ..TranscriptionResult::default() };
        let has_due = |source: TranscriptSource| {
            format!(
                "EXISTS (SELECT 1 FROM transcript_jobs WHERE tenant = each_value.value
                    AND source = '{}' AND due_ms <= $1 LIMIT 1 OFFSET 0)",
                source.name()
            )
        };
        let tenants = format!(
            "{} SELECT value AS tenant, {} AS has_recordings, {} AS has_voicemails
             FROM each_value WHERE value IS NOT NULL",
            distinct_values("transcript_jobs", "tenant", "TRUE"),
            has_due(TranscriptSource::Recording),
            has_due(TranscriptSource::Voicemail)
        );
        let voicemails = format!(
            "SELECT t.voicemail_id FROM transcript_jobs j
            JOIN stored_transcripts t ON t.transcript_id = j.transcript_id
            WHERE j.tenant = $1 AND j.source = 'voicemail' AND j.due_ms <= $2
            ORDER BY j.due_ms LIMIT {VOICEMAILS_PER_TENANT_MAX}"
        );
        let now = columns::duration(now_ms);
        for row in self.fetch_status::<DueTenant>(&tenants, std::slice::from_ref(&now)).await? {
            let tenant = row.tenant.as_ref();
            if row.has_recordings {
                result.due_tenants.push(tenant.display_name().to_owned());
            }
            if row.has_voicemails {
                let due: Vec<i64> =
                    self.fetch_status(&voicemails, &[tenant.into(), now.clone()]).await?;
                result.due_voicemails.extend(due.iter().map(|id| VoicemailAudio {
                    tenant: tenant.display_name().to_owned(),
                    id: id.cast_unsigned(),
                    ..VoicemailAudio::default()
                }));
            }
        }

        let count = async {
            let sql = "SELECT @columns FROM transcript_jobs";
            let backlog: Backlog = row::only(self.fetch_status(sql, &[]).await?)?;
            Ok((backlog.jobs, backlog.since_ms))
        };
        (result.backlog, result.backlog_since_ms) =
            self.transcript_backlog.get(now_ms, count).await?;
        Ok(result)
    }

    /// Deletes a batch of pending transcripts, for a tenant that does not want this source
    /// transcribed. Returns true if more may remain.
    #[async_macros::boxed]
    pub async fn discard_pending_transcripts(
        &self,
        tenant: TenantName<&str>,
        source: TranscriptSource,
    ) -> Result<bool, Error> {
        let sql = format!(
            "SELECT transcript_id FROM transcript_jobs WHERE tenant = $1 AND source = $2
            LIMIT {BATCH_ROWS}"
        );
        let mut tx = self.begin_for(tenant).await?;
        let ids = tx.fetch_all(&sql, &[tenant.into(), source.name().into()]).await?;
        delete(&mut tx, &ids).await?;
        tx.commit().await.map(|()| ids.len() == BATCH_ROWS)
    }

    /// Deletes a batch of expired jobs, and returns true if more may remain. A transcript that no
    /// worker has ever tried is deleted, so that a cluster without an engine accumulates nothing.
    async fn expire_transcript_jobs(&self, now_ms: u64) -> Result<bool, Error> {
        let sql = format!(
            "SELECT @columns FROM transcript_jobs WHERE queued_ms < $1
             ORDER BY queued_ms LIMIT {BATCH_ROWS}"
        );
        let before = columns::duration(now_ms.saturating_sub(JOB_LIFETIME_MS));
        let expired: Vec<ExpiredJob> = self.fetch_status(&sql, &[before]).await?;
        let mut by_tenant = BTreeMap::<TenantName<&str>, Vec<i64>>::new();
        for row in &expired {
            by_tenant.entry(row.tenant.as_ref()).or_default().push(row.transcript_id);
        }
        for (tenant, ids) in by_tenant {
            let mut tx = self.begin_for(tenant).await?;
            let sql = format!(
                "DELETE FROM transcript_jobs WHERE transcript_id IN {} RETURNING @columns",
                id_list(&ids)
            );
            let jobs: Vec<ExpiredJob> = tx.fetch_all(&sql, &[]).await?;
            let (tried, untried): (Vec<_>, Vec<_>) = jobs.iter().partition(|job| job.was_tried);
            let ids_of =
                |jobs: &[&ExpiredJob]| Vec::from_iter(jobs.iter().map(|job| job.transcript_id));
            delete(&mut tx, &ids_of(&untried)).await?;
            if !tried.is_empty() {
                let sql = format!(
                    "UPDATE stored_transcripts SET state = 'failed', error = COALESCE(error, $1)
                    WHERE transcript_id IN {}",
                    id_list(&ids_of(&tried))
                );
                tx.execute(&sql, &[EXPIRED.into()]).await?;
            }
            tx.commit().await?;
        }
        Ok(expired.len() == BATCH_ROWS)
    }

    /// Forgets a batch of old IDs of deleted voicemail, and returns true if more may remain.
    async fn expire_deleted_voicemails(&self, now_ms: u64) -> Result<bool, Error> {
        let (old, before) =
            ("deleted_ms < $1", [columns::duration(now_ms.saturating_sub(DELETED_ID_MS))]);
        let sql = format!("SELECT 1 FROM deleted_voicemails WHERE {old} LIMIT 1");
        if self.fetch_status::<i64>(&sql, &before).await?.is_empty() {
            return Ok(false);
        }
        let mut tx = self.begin().await?;
        let deleted = tx.delete_some("deleted_voicemails", old, &before, BATCH_ROWS as u64).await?;
        tx.commit().await.map(|()| deleted == BATCH_ROWS as u64)
    }
}
