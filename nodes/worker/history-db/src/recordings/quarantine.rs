//! Keeps audio whose records are missing until an admin releases or deletes it (ADR 0155).
//!
//! Such audio is a recording with unknown queues and without a file. Retention, legal holds and
//! deletion therefore apply to it as to any other, and there is nothing that could be played.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    sync::atomic::Ordering,
};

use api_types::{
    TenantName,
    v1::{
        QuarantineDecision, QuarantineOutcome, QuarantinedAudio, RecordingRecord, RefusedRecording,
        RetainedRecording, journal_change::Kind as Change,
    },
};
use cluster_version::Feature;

use super::{
    Job, JobKind,
    deletion::delete,
    ingest::{self, RecordingWrite},
    jobs::{self, NewJob},
    legal_holds, participants, protection,
};
use crate::{
    Database, Error, Transaction, Value, columns,
    statement::{distinct_values, hex_id_list, with_key},
    value::time_text,
};

/// The call ID of a recording whose records are missing.
pub(super) const UNKNOWN_CALL: u64 = 0;
/// The column `queue_set` of a recording that has been in quarantine, and still lacks its end record.
pub(super) const UNKNOWN_QUEUES: &str = "unknown";
/// The condition that the recording `r` is in quarantine. Schema version 3 has its index.
pub(super) const IS_QUARANTINED: &str = "r.state = 'quarantined'";

const MAY_BE_ERASED: &str = "it may belong to a person whose data has been erased since; delete it, \
                             or release it with --despite-erasures";

sql_row! {
    impl QuarantinedAudio {
        tenant: String,
        recordings: u64,
    }

    struct QuarantinedRow { id: u64 as Hex = "recording_id", started_ms: u64 as Time = "started_at" }
}

impl Database {
    /// Returns true if every worker of the cluster knows the quarantine.
    #[must_use]
    pub fn has_quarantine(&self) -> bool {
        Feature::RecordingQuarantine.is_enabled(self.cluster_version.load(Ordering::Relaxed))
    }

    /// Like [`Self::has_quarantine`], but also waits for the migration.
    pub(super) async fn has_quarantine_schema(&self) -> Result<bool, Error> {
        Ok(self.has_quarantine() && self.has_journal_tables().await?)
    }

    /// Returns true if a contact that began after this time is stored. A tenant's records arrive in
    /// order, so the earlier ones are then no longer on their way.
    #[async_macros::boxed]
    pub async fn has_contact_after(
        &self,
        tenant: TenantName<&str>,
        at_ms: u64,
    ) -> Result<bool, Error> {
        let sql = "SELECT 1 FROM stored_contacts WHERE tenant = $1 AND started_at > $2
            ORDER BY started_at LIMIT 1";
        Ok(!self.query(sql, &[tenant.into(), Value::Time(at_ms)]).await?.is_empty())
    }

    /// Puts a job's audio in quarantine, unless a record or a deletion has replaced the job. A
    /// recording of which only the start is known keeps its call and its caller, for erasures.
    #[async_macros::boxed]
    pub async fn quarantine_audio(
        &self,
        job: &Job,
        period_ms: Range<u64>,
        now_ms: u64,
    ) -> Result<(), Error> {
        let tenant = job.tenant.as_ref();
        let mut tx = self.begin_for(tenant).await?;
        if !jobs::renew(&mut tx, job, now_ms).await? {
            return tx.rollback().await;
        }

        let record = RecordingRecord {
            recording: job.recording,
            call: UNKNOWN_CALL,
            call_started_at_ms: period_ms.start,
            started_at_ms: period_ms.start,
            ..RecordingRecord::default()
        };
        let has_start = job.kind == JobKind::Assemble;
        let write =
            RecordingWrite { record: &record, teams: BTreeSet::new(), may_exist: has_start };
        if has_start {
            participants::replace(&mut tx, tenant, &[write]).await?;
            let keeping = NewJob::for_chunks(job.recording, JobKind::Quarantine, now_ms);
            jobs::replace(&mut tx, tenant, vec![keeping]).await?;
        } else {
            ingest::write_rows(&mut tx, tenant, &[write]).await?;
        }

        let sql = "UPDATE stored_recordings
            SET state = 'quarantined', queue_set = 'unknown', ended_at = $3, duration_ms = $4
            WHERE tenant = $1 AND recording_id = $2";
        let duration = columns::duration(period_ms.end.saturating_sub(period_ms.start));
        tx.execute(sql, &with_key(tenant, job.recording, [Value::Time(period_ms.end), duration]))
            .await?;

        // After a rewind, the journal restores a hold before the audio is found again.
        for (id, hold) in legal_holds::remembered(&mut tx, tenant, &[job.recording]).await? {
            legal_holds::store(&mut tx, tenant, id, &hold).await?;
        }
        tx.commit().await
    }

    /// Releases or deletes recordings, and names those for which that is not allowed.
    #[async_macros::boxed]
    pub async fn resolve_quarantine(
        &self,
        tenant: TenantName<&str>,
        decision: &QuarantineDecision,
        now_ms: u64,
    ) -> Result<QuarantineOutcome, Error> {
        let mut tx = self.begin_for(tenant).await?;
        let starts = starts(&mut tx, tenant, &decision.ids).await?;
        let kept = protection::kept(&mut tx, tenant, &decision.ids, now_ms).await?;

        let mut outcome = QuarantineOutcome::default();
        for id in decision.ids.iter().copied().collect::<BTreeSet<_>>() {
            let refusal = match starts.get(&id) {
                None => Some("the tenant has no such recording in quarantine".to_owned()),
                Some(_) if decision.is_deletion => kept.get(&id).map(why_kept),
                Some(ms) => (*ms < decision.erased_until_ms).then(|| MAY_BE_ERASED.to_owned()),
            };
            match refusal {
                Some(reason) => outcome.refused.push(RefusedRecording { id, reason }),
                None => outcome.done.push(id),
            }
        }

        let change = if decision.is_deletion {
            delete(&mut tx, tenant, &outcome.done).await?;
            Change::RecordingDeleted
        } else {
            release(&mut tx, tenant, &outcome.done).await?;
            Change::RecordingReleased
        };
        for id in &outcome.done {
            tx.record(tenant, change(*id));
        }
        tx.commit().await.map(|()| outcome)
    }

    /// Returns the tenants that have recordings in quarantine.
    #[async_macros::boxed]
    pub async fn quarantined_audio(&self, now_ms: u64) -> Result<Vec<QuarantinedAudio>, Error> {
        if !self.has_quarantine_schema().await? {
            return Ok(Vec::new());
        }
        // Each of those recordings has a job, and few other tenants have any. Without its index, the
        // count would read all recordings.
        let sql = format!(
            "{} SELECT @columns FROM (SELECT value AS tenant, (SELECT COUNT(*) FROM stored_recordings r
                WHERE r.tenant = each_value.value AND {IS_QUARANTINED}) AS recordings
            FROM each_value WHERE NOT EXISTS
                (SELECT 1 FROM pending_indexes WHERE statement LIKE '%recordings_in_quarantine%')
            ) counts WHERE recordings > 0",
            distinct_values("recording_jobs", "tenant", "TRUE")
        );
        let count = async {
            let counts: Vec<QuarantinedAudio> = self.fetch_status(&sql, &[]).await?;
            Ok((counts.iter().map(|it| it.recordings).sum::<u64>(), counts))
        };
        Ok(self.quarantine_counts.get(now_ms, count).await?.1)
    }

    /// Counts the recordings in quarantine whose caller is unknown.
    pub(crate) async fn count_quarantined(&self, tenant: TenantName<&str>) -> Result<u64, Error> {
        let sql = format!(
            "SELECT COUNT(*) FROM stored_recordings r
            WHERE r.tenant = $1 AND r.call_id = '{UNKNOWN_CALL:016x}' AND {IS_QUARANTINED}"
        );
        self.fetch_one(&sql, &[tenant.into()]).await
    }
}

/// Queues the assembly of those recordings that are in quarantine.
pub(crate) async fn release(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<(), Error> {
    if ids.is_empty() {
        return Ok(());
    }
    let sql = format!(
        "UPDATE stored_recordings SET state = 'processing' WHERE {} RETURNING @columns",
        selection(ids)
    );
    let released: Vec<QuarantinedRow> = tx.fetch_all(&sql, &[tenant.into()]).await?;
    let assemblies =
        released.iter().map(|row| NewJob::for_chunks(row.id, JobKind::Assemble, 0)).collect();
    jobs::replace(tx, tenant, assemblies).await
}

/// Makes way for the rows of records that have arrived after all. Legal holds are remembered.
pub(super) async fn remove_rows(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<(), Error> {
    if ids.is_empty() {
        return Ok(());
    }
    let sql = format!("DELETE FROM stored_recordings WHERE {}", selection(ids));
    tx.execute(&sql, &[tenant.into()]).await.map(drop)
}

/// Returns the start of each of the recordings that is in quarantine.
async fn starts(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<BTreeMap<u64, u64>, Error> {
    let sql = format!("SELECT @columns FROM stored_recordings WHERE {}", selection(ids));
    let rows: Vec<QuarantinedRow> = tx.fetch_all(&sql, &[tenant.into()]).await?;
    Ok(rows.iter().map(|row| (row.id, row.started_ms)).collect())
}

fn selection(ids: &[u64]) -> String {
    format!("tenant = $1 AND recording_id IN {} AND state = 'quarantined'", hex_id_list(ids))
}

fn why_kept(kept: &RetainedRecording) -> String {
    match kept.legal_holds.first() {
        Some(hold) => format!("a legal hold keeps it: {}", hold.reason),
        None => format!(
            "its minimum retention period lasts until {}",
            time_text(kept.retained_until_ms)
        ),
    }
}
