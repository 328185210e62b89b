//! Decides what keeps a recording from being deleted or erased: its own legal holds, the scoped
//! holds that cover it, and its minimum retention period.

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    v1::{CallRecording, RecordingLegalHold, RetainedRecording, RetentionPolicy},
};

use super::{retention::periods, scoped_holds};
use crate::{Error, Transaction, statement::hex_id_list, value::DAY_MS};

sql_row! {
    struct ProtectionRow {
        id: u64 as Hex = "recording_id",
        legal_hold: String as OrDefault,
        queue_set: String,
        queues: Vec<String> as JsonText,
        ended_ms: Option<u64> as Time = "ended_at",
    }
}

/// Returns those of the recordings that something keeps. The transaction must hold the tenant's lock.
pub(super) async fn kept(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recordings: &[u64],
    now_ms: u64,
) -> Result<BTreeMap<u64, RetainedRecording>, Error> {
    let mut kept = BTreeMap::new();
    if recordings.is_empty() {
        return Ok(kept);
    }
    let policy = tx.retention_policy(tenant).await?;
    let mut scoped = scoped_holds::covering(tx, tenant, recordings).await?;
    let sql = format!(
        "SELECT @columns FROM stored_recordings WHERE tenant = $1 AND recording_id IN {}",
        hex_id_list(recordings)
    );

    for row in tx.fetch_all::<ProtectionRow>(&sql, &[tenant.into()]).await? {
        let id = row.id;
        let mut legal_holds = own_holds(&row.legal_hold);
        legal_holds.extend(scoped.remove(&id).unwrap_or_default());

        let minimum_days = periods(&policy, &row.queue_set, &row.queues).minimum_days;
        let ended_ms = row.ended_ms.unwrap_or(now_ms);
        let until_ms = ended_ms.saturating_add(u64::from(minimum_days) * DAY_MS);
        let retained_until_ms = if minimum_days > 0 && until_ms > now_ms { until_ms } else { 0 };
        if retained_until_ms > 0 || !legal_holds.is_empty() {
            kept.insert(id, RetainedRecording { id, legal_holds, retained_until_ms });
        }
    }
    Ok(kept)
}

/// Returns true if the tenant has a scoped hold or a minimum retention period. Whether they keep a
/// recording is known only when its row has all of its queues and agents.
pub(super) async fn has_tenant_rules(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
) -> Result<bool, Error> {
    Ok(scoped_holds::has_any(tx, tenant).await? || tx.retention_policy(tenant).await?.has_minimum())
}

sql_row! {
    struct QueueSetEnd {
        queue_set: String,
        queues: Vec<String> as JsonText = "MIN(CAST(queues AS TEXT))",
        ended_ms: u64 as Time = "MAX(COALESCE(ended_at, started_at))",
    }
}

/// Returns the number of a tenant's legal holds, and when its last minimum retention period ends.
pub(crate) async fn of_tenant(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    policy: &RetentionPolicy,
) -> Result<(u64, u64), Error> {
    let sql = "SELECT (SELECT COUNT(*) FROM stored_recordings WHERE tenant = $1 AND legal_hold IS NOT NULL)
        + (SELECT COUNT(*) FROM scoped_legal_holds WHERE tenant = $1 AND NOT is_released)";
    let holds: Vec<u64> = tx.fetch_all(sql, &[tenant.into()]).await?;
    let holds = holds.into_iter().sum();
    if !policy.has_minimum() {
        return Ok((holds, 0));
    }

    let sql = "SELECT @columns FROM stored_recordings WHERE tenant = $1 GROUP BY queue_set";
    let ends =
        tx.fetch_all::<QueueSetEnd>(sql, &[tenant.into()]).await?.into_iter().filter_map(|row| {
            let days = periods(policy, &row.queue_set, &row.queues).minimum_days;
            (days > 0).then(|| row.ended_ms.saturating_add(u64::from(days) * DAY_MS))
        });
    Ok((holds, ends.max().unwrap_or(0)))
}

/// Parses the column `legal_hold`, which has one reason per line.
pub(super) fn own_holds(column: &str) -> Vec<RecordingLegalHold> {
    let hold = |reason: &str| RecordingLegalHold { reason: reason.to_owned(), hold_id: 0 };
    column.lines().map(hold).collect()
}

/// Sets both fields in which the API shows a recording's holds.
pub(super) fn set_holds(recording: &mut CallRecording, holds: Vec<RecordingLegalHold>) {
    let reasons: Vec<&str> = holds.iter().map(|hold| hold.reason.as_str()).collect();
    recording.legal_hold = reasons.join("; ");
    recording.legal_holds = holds;
}
