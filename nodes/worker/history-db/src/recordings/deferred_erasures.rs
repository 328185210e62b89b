//! Carries out an erasure when the scoped hold or the minimum retention period that blocked it has
//! ended. Releasing a recording's own hold does so at once, and needs no row here.

use api_types::{TenantName, v1::RecordingProgress};

use super::{deletion::delete_if_unwanted, manifest_jobs, protection, retention::record_expiry};
use crate::{
    Database, Error, Transaction, columns,
    statement::{hex_id_list, recording_values, with_key},
};

/// The most recordings that one transaction examines.
const BATCH_ROWS: usize = if cfg!(test) { 2 } else { 100 };

sql_row! {
    struct DeferredErasure {
        id: u64 as Hex = "recording_id",
        ended_ms: u64 as Time = "ended_at",
        is_discarded: bool,
    }
}

impl Database {
    /// Examines a batch of the deferred erasures after `cursor`, unless retention is suspended.
    #[async_macros::boxed]
    pub async fn resume_erasures(
        &self,
        tenant: TenantName<&str>,
        cursor: &str,
        now_ms: u64,
    ) -> Result<RecordingProgress, Error> {
        let mut tx = self.begin_strictly(&[tenant]).await?;
        if !tx.has_journal_tables() || tx.is_suspended(tenant) {
            return tx.rollback().await.map(|()| RecordingProgress::default());
        }
        let sql = format!(
            "SELECT r.@columns FROM deferred_erasures d CROSS JOIN stored_recordings r
            WHERE d.tenant = $1 AND d.recording_id > $2 AND r.tenant = $1
                AND r.recording_id = d.recording_id AND r.ended_at IS NOT NULL
            ORDER BY d.recording_id LIMIT {BATCH_ROWS}"
        );
        let rows: Vec<DeferredErasure> =
            tx.fetch_all(&sql, &[tenant.into(), cursor.into()]).await?;
        let ids: Vec<u64> = rows.iter().map(|row| row.id).collect();
        let kept = protection::kept(&mut tx, tenant, &ids, now_ms).await?;

        let mut deleted = Vec::new();
        for DeferredErasure { id, ended_ms, is_discarded } in rows {
            // The minimum retention period does not keep a recording that lacks consent.
            if kept.get(&id).is_some_and(|it| !it.legal_holds.is_empty() || !is_discarded) {
                continue;
            }
            remove(&mut tx, tenant, &[id]).await?;
            delete_if_unwanted(&mut tx, tenant, id, now_ms).await?;
            let sql = "SELECT 1 FROM stored_recordings WHERE tenant = $1 AND recording_id = $2";
            if tx.query(sql, &with_key(tenant, id, [])).await?.is_empty() {
                deleted.push((id, ended_ms));
            }
        }
        record_expiry(&mut tx, tenant, &deleted, true);
        tx.commit().await?;

        let last = ids.get(BATCH_ROWS - 1);
        Ok(RecordingProgress {
            done: deleted.len() as u64,
            has_more: last.is_some(),
            next_cursor: last.map(|id| columns::call_id(*id)).unwrap_or_default(),
            ..RecordingProgress::default()
        })
    }
}

/// Remembers that these recordings wait for their erasure.
pub(super) async fn add(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<(), Error> {
    debug_assert!(ids.is_empty() || tx.has_journal_tables(), "only schema version 2 defers");
    let rows = ids.iter().map(|id| recording_values(tenant, *id, [])).collect();
    tx.insert("deferred_erasures", rows, "ON CONFLICT DO NOTHING").await?;
    // After a rewind, the store may show that a recording was erased before anything kept it.
    manifest_jobs::queue_sync(tx, tenant, ids).await
}

/// Forgets the deferred erasures of these recordings.
pub(super) async fn remove(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<(), Error> {
    if ids.is_empty() || !tx.has_journal_tables() {
        return Ok(());
    }
    let sql = format!(
        "DELETE FROM deferred_erasures WHERE tenant = $1 AND recording_id IN {}",
        hex_id_list(ids)
    );
    tx.execute(&sql, &[tenant.into()]).await.map(drop)
}
