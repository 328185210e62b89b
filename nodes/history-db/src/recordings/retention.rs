//! Deletes the recordings that have passed their retention period.
//!
//! Recordings with the same set of queues have the same period, and an index sorts each set by age.
//! A batch therefore never reads the recordings that a longer period or a legal hold keeps.

use api_types::v1::{RecordingExpiry, RecordingProgress};

use super::{deletion::delete, distinct_values, json_columns::parse_names, parse_id};
use crate::{Database, Error, Value, ingest::columns};

const DAY_MS: u64 = 24 * 3_600_000;
/// The most recordings that one transaction deletes.
const BATCH_ROWS: usize = if cfg!(test) { 3 } else { 1_000 };
/// How long the ID of a deleted recording is remembered.
const DELETED_ID_DAYS: u64 = 90;
/// The condition of the index `recordings_by_retention`. A recording without an end is left out,
/// because its queues are not all known.
const EXPIRABLE: &str = "tenant = $1 AND legal_hold IS NULL AND ended_at IS NOT NULL";

impl Database {
    /// Deletes a batch of a tenant's expired recordings, unless its retention is suspended.
    pub async fn expire_recordings(
        &self,
        tenant: &str,
        rules: &RecordingExpiry,
        now_ms: u64,
    ) -> Result<RecordingProgress, Error> {
        let oldest_of_each_set = format!(
            "{} SELECT r.queue_set, r.queues, r.ended_at FROM each_value CROSS JOIN stored_recordings r
            WHERE r.tenant = $1 AND r.recording_id = (SELECT recording_id FROM stored_recordings
                WHERE {EXPIRABLE} AND queue_set = each_value.value ORDER BY ended_at LIMIT 1)",
            distinct_values("stored_recordings", "queue_set", EXPIRABLE)
        );
        let sets = self.query(&oldest_of_each_set, &[tenant.into()]).await?;

        let mut tx = self.begin_strictly(&[tenant]).await?;
        if tx.is_suspended(tenant) {
            return tx.rollback().await.map(|()| RecordingProgress::default());
        }
        let mut expired = Vec::new();
        for set in sets {
            let Some(days) = retention_days(rules, &parse_names(set.text(1))) else { continue };
            let before_ms = now_ms.saturating_sub(u64::from(days) * DAY_MS);
            if set.time(2) >= before_ms || expired.len() == BATCH_ROWS {
                continue;
            }
            let sql = format!(
                "SELECT recording_id FROM stored_recordings
                WHERE {EXPIRABLE} AND queue_set = $2 AND ended_at < $3 ORDER BY ended_at LIMIT {}",
                BATCH_ROWS - expired.len()
            );
            let params = [tenant.into(), set.text(0).into(), Value::Time(before_ms)];
            expired.extend(tx.query(&sql, &params).await?.iter().map(|row| parse_id(row.text(0))));
        }
        let before = columns::duration(now_ms.saturating_sub(DELETED_ID_DAYS * DAY_MS));
        // A job that has yet to write the deletion marker needs the row.
        let old = "tenant = $1 AND deleted_ms < $2 AND NOT EXISTS (SELECT 1 FROM recording_jobs j
            WHERE j.recording_id = deleted_recordings.recording_id AND j.tenant = $1
                AND j.kind || '' = 'sync_manifest')";
        let params = [tenant.into(), before];
        let forgotten =
            tx.delete_some("deleted_recordings", old, &params, BATCH_ROWS as u64).await?;
        delete(&mut tx, tenant, &expired).await?;
        tx.commit().await?;
        Ok(RecordingProgress {
            done: expired.len() as u64,
            has_more: expired.len() == BATCH_ROWS || forgotten == BATCH_ROWS as u64,
            ..RecordingProgress::default()
        })
    }
}

/// Returns the longest period that one of the queues sets, or else the default. `None` means no
/// limit.
fn retention_days(rules: &RecordingExpiry, queues: &[String]) -> Option<u32> {
    let own = queues.iter().filter_map(|queue| rules.days_by_queue.get(queue).copied());
    let longest = own.max_by_key(|days| (*days == 0, *days));
    Some(longest.unwrap_or(rules.default_days)).filter(|days| *days != 0)
}
