//! Sets and releases legal holds.
//!
//! The index, the journal and a recording's manifest can each have a hold. Every change carries its
//! time, so the latest one wins whichever of them is out of date.

use api_types::v1::{
    CallRecording, HistoryVisibility, JournalLegalHold, LegalHoldChange, RecordingManifest,
    journal_change,
};

use super::{deletion::delete_if_unwanted, manifest_jobs, parse_id, with_key};
use crate::{Database, Error, Row, Transaction, ingest::columns, value::system_time_ms};

/// The latest change of a recording's legal hold. A later change compares as greater.
#[derive(Debug, Clone, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct LegalHold {
    /// When the hold was set or released. It is 0 if that happened before schema version 2, or never.
    pub changed_at_ms: u64,
    /// Empty if the recording has no hold.
    pub reason: String,
}

impl LegalHold {
    /// Returns the hold that a manifest has.
    #[must_use]
    pub fn of(manifest: &RecordingManifest) -> Self {
        Self {
            changed_at_ms: manifest.legal_hold_changed_at_ms,
            reason: manifest.legal_hold.clone(),
        }
    }
}

impl Database {
    /// Sets or releases the legal hold of a recording that the user may see, and returns the
    /// recording. A release carries out the erasures and the refusal of consent that the hold had
    /// overridden, so the recording may no longer exist.
    pub async fn set_legal_hold(
        &self,
        tenant: &str,
        visibility: Option<&HistoryVisibility>,
        change: &LegalHoldChange,
    ) -> Result<Option<CallRecording>, Error> {
        let Some(recording) = self.recording(tenant, visibility, change.id).await? else {
            return Ok(None);
        };
        let mut tx = self.begin_for(tenant).await?;
        // The change follows the previous one even if that one came from a clock that is ahead.
        let previous = remembered(&mut tx, tenant, &[change.id]).await?.pop();
        let earliest_ms = previous.map_or(0, |(_, hold)| hold.changed_at_ms + 1);
        let hold = LegalHold {
            changed_at_ms: system_time_ms().max(earliest_ms),
            reason: columns::stored_text(&change.reason),
        };
        if !apply(&mut tx, tenant, change.id, &hold).await? {
            return tx.rollback().await.map(|()| None);
        }

        let entry = JournalLegalHold {
            recording: change.id,
            reason: hold.reason.clone(),
            at_ms: hold.changed_at_ms,
        };
        tx.record(tenant, journal_change::Kind::LegalHold(entry));
        tx.commit().await?;
        Ok(Some(CallRecording { legal_hold: hold.reason, ..recording }))
    }
}

/// Applies a change from the journal, unless a manifest has supplied a later one. If the recording
/// has no row yet, the change is remembered for it.
pub(crate) async fn replay_legal_hold(
    tx: &mut Transaction,
    tenant: &str,
    change: &JournalLegalHold,
) -> Result<(), Error> {
    let previous = remembered(tx, tenant, &[change.recording]).await?.pop();
    if previous.is_some_and(|(_, hold)| hold.changed_at_ms > change.at_ms) {
        return Ok(());
    }
    let hold = LegalHold { changed_at_ms: change.at_ms, reason: change.reason.clone() };
    apply(tx, tenant, change.recording, &hold).await.map(drop)
}

/// Returns the latest change for those of the recordings that have had one.
pub(super) async fn remembered(
    tx: &mut Transaction,
    tenant: &str,
    recordings: &[u64],
) -> Result<Vec<(u64, LegalHold)>, Error> {
    if !tx.has_journal_tables() {
        return Ok(Vec::new());
    }
    let sql = "SELECT recording_id, changed_ms, reason FROM recording_holds
        WHERE tenant = $1 AND recording_id = $2";
    let keys = recordings.iter().map(|id| with_key(tenant, *id, [])).collect();
    let hold = |row: &Row| LegalHold {
        changed_at_ms: row.int(1).cast_unsigned(),
        reason: row.text(2).to_owned(),
    };
    let rows = tx.query_each(sql, keys).await?;
    Ok(rows.iter().map(|row| (parse_id(row.text(0)), hold(row))).collect())
}

/// Stores a hold, and returns whether the recording has a row.
pub(super) async fn store(
    tx: &mut Transaction,
    tenant: &str,
    recording: u64,
    hold: &LegalHold,
) -> Result<bool, Error> {
    let reason = columns::text(&hold.reason);
    if tx.has_journal_tables() && *hold != LegalHold::default() {
        let sql = "INSERT INTO recording_holds (tenant, recording_id, changed_ms, reason)
            VALUES ($1, $2, $3, $4) ON CONFLICT (tenant, recording_id)
            DO UPDATE SET changed_ms = excluded.changed_ms, reason = excluded.reason";
        let others = [columns::duration(hold.changed_at_ms), reason.clone()];
        tx.execute(sql, &with_key(tenant, recording, others)).await?;
    }
    let sql =
        "UPDATE stored_recordings SET legal_hold = $3 WHERE tenant = $1 AND recording_id = $2";
    Ok(tx.execute(sql, &with_key(tenant, recording, [reason])).await? > 0)
}

/// Stores a hold with its consequences, and returns whether the recording had a row.
async fn apply(
    tx: &mut Transaction,
    tenant: &str,
    recording: u64,
    hold: &LegalHold,
) -> Result<bool, Error> {
    let has_row = store(tx, tenant, recording, hold).await?;
    // Without a row, the job may restore a recording that was deleted while its hold was lost.
    manifest_jobs::queue_sync(tx, tenant, &[recording]).await?;
    delete_if_unwanted(tx, tenant, recording).await?;
    Ok(has_row)
}
