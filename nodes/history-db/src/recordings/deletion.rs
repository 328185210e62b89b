//! Deletes recordings on request or for an erasure, unless a legal hold keeps them.
//!
//! The transaction deletes the rows with the data key, and queues the jobs that write the deletion
//! marker and delete the objects.

use std::collections::BTreeSet;

use api_types::{
    erasure::is_external_party,
    v1::{CallRecording, ErasedCall, HistoryVisibility, journal_change},
};

use super::{
    JobKind, files, id_list,
    jobs::RESTART,
    json_columns::{format_names, format_spans, parse_names, parse_spans},
    manifest_jobs::{self, ERASED_AUDIO, ERASED_PARTIES},
    parse_id, with_key,
};
use crate::{
    Database, Error, Row, Transaction, Value, erasure::stored_erasures, ingest::columns,
    transcripts, value::system_time_ms,
};

/// Selects a call's recordings, for [`CallRecordingRow::from_row`].
const OF_CALL: &str = "SELECT recording_id, call_id, call_started_at, legal_hold IS NOT NULL
    FROM stored_recordings WHERE tenant = $1 AND call_id = $2";

/// A recording as an erasure sees it.
pub(crate) struct CallRecordingRow {
    pub(crate) id: u64,
    call: u64,
    pub(crate) call_started_ms: u64,
    is_held: bool,
}

impl CallRecordingRow {
    /// Returns true if a legal hold keeps this erasure from changing the recording.
    pub(crate) fn is_kept_from(&self, erased: &ErasedCall) -> bool {
        self.is_held && (self.loses_audio(erased) || self.loses_parties(erased))
    }

    fn loses_audio(&self, erased: &ErasedCall) -> bool {
        erases_audio(erased, self.call, self.call_started_ms)
    }

    fn loses_parties(&self, erased: &ErasedCall) -> bool {
        (erased.targets || erased.connected_party)
            && covers(erased, self.call, self.call_started_ms)
    }

    fn from_row(row: &Row) -> Self {
        let (id, call) = (parse_id(row.text(0)), parse_id(row.text(1)));
        Self { id, call, call_started_ms: row.time(2), is_held: row.bool(3) }
    }
}

impl Database {
    /// Deletes a recording that the user may see, and returns it as it was. If the result has a
    /// legal hold, nothing has been deleted.
    pub async fn delete_recording(
        &self,
        tenant: &str,
        visibility: Option<&HistoryVisibility>,
        id: u64,
    ) -> Result<Option<CallRecording>, Error> {
        let Some(recording) = self.recording(tenant, visibility, id).await? else {
            return Ok(None);
        };
        let mut tx = self.begin_for(tenant).await?;
        // The hold may have changed before the transaction got its lock.
        let sql =
            "SELECT legal_hold FROM stored_recordings WHERE tenant = $1 AND recording_id = $2";
        let rows = tx.query(sql, &with_key(tenant, id, [])).await?;
        let legal_hold = rows.first().map(|row| row.text(0).to_owned());
        if legal_hold.as_deref() == Some("") {
            delete(&mut tx, tenant, &[id]).await?;
            tx.record(tenant, journal_change::Kind::RecordingDeleted(id));
        }
        tx.commit().await?;
        Ok(legal_hold.map(|legal_hold| CallRecording { legal_hold, ..recording }))
    }
}

/// Applies a deletion from the journal. If the recording has no row yet, it never gets one.
pub(crate) async fn replay_deletion(
    tx: &mut Transaction,
    tenant: &str,
    recording: u64,
) -> Result<(), Error> {
    delete(tx, tenant, &[recording]).await
}

/// Carries out a refusal of consent and the stored erasures, unless the recording has a legal hold.
pub(super) async fn delete_if_unwanted(
    tx: &mut Transaction,
    tenant: &str,
    id: u64,
) -> Result<(), Error> {
    let sql = "SELECT call_id, is_discarded FROM stored_recordings
        WHERE tenant = $1 AND recording_id = $2 AND legal_hold IS NULL";
    let Some(row) = tx.query(sql, &with_key(tenant, id, [])).await?.pop() else { return Ok(()) };
    if row.bool(1) {
        return delete(tx, tenant, &[id]).await;
    }
    let erasures = stored_erasures(tx, BTreeSet::from([parse_id(row.text(0))])).await?;
    let own = erasures.into_iter().filter(|(owner, _)| owner == tenant);
    let calls: Vec<ErasedCall> = own.map(|(_, call)| call).collect();
    erase(tx, tenant, &calls).await
}

/// Returns the recordings of all calls with this ID.
pub(crate) async fn recordings_of_call(
    db: &Database,
    tenant: &str,
    call: u64,
) -> Result<Vec<CallRecordingRow>, Error> {
    let rows = db.query(OF_CALL, &[tenant.into(), columns::call_id(call).into()]).await?;
    Ok(rows.iter().map(CallRecordingRow::from_row).collect())
}

/// Deletes the recordings of a person's own calls. A recording of somebody else's call only loses
/// the numbers of its external parties. The transaction must hold the tenant's lock.
pub(crate) async fn erase(
    tx: &mut Transaction,
    tenant: &str,
    calls: &[ErasedCall],
) -> Result<(), Error> {
    let ids: BTreeSet<u64> = calls.iter().map(|erased| erased.call).collect();
    let keys = ids.into_iter().map(|call| vec![tenant.into(), columns::call_id(call).into()]);
    let rows = tx.query_each(OF_CALL, keys.collect()).await?;
    let mut deleted = Vec::new();
    for recording in rows.iter().map(CallRecordingRow::from_row).collect::<Vec<_>>() {
        if recording.is_held {
            continue;
        } else if calls.iter().any(|erased| recording.loses_audio(erased)) {
            deleted.push(recording.id);
        } else if calls.iter().any(|erased| recording.loses_parties(erased)) {
            remove_external_parties(tx, tenant, recording.id).await?;
        }
    }
    manifest_jobs::queue_named(tx, tenant, &deleted, ERASED_AUDIO).await?;
    delete(tx, tenant, &deleted).await
}

/// Returns true if the erased person was the customer of the call with this ID and start.
pub(crate) fn erases_audio(erased: &ErasedCall, call: u64, call_started_ms: u64) -> bool {
    (erased.caller || erased.number) && covers(erased, call, call_started_ms)
}

/// Deletes recordings whatever their legal hold. The transaction must hold the tenant's lock.
pub(super) async fn delete(tx: &mut Transaction, tenant: &str, ids: &[u64]) -> Result<(), Error> {
    if ids.is_empty() {
        return Ok(());
    }
    remember_deletion(tx, tenant, ids).await?;
    files::remove(tx, tenant, ids).await?;
    transcripts::delete_for_recordings(tx, tenant, ids).await?;
    let selected = format!("tenant = $1 AND recording_id IN {}", id_list(ids));
    for table in ["stored_recordings", "recording_participants", "recording_timelines"] {
        tx.execute(&format!("DELETE FROM {table} WHERE {selected}"), &[tenant.into()]).await?;
    }
    // A recording without this job has no chunks left.
    let sql = format!(
        "UPDATE recording_jobs SET kind = $2, due_ms = 0, {RESTART} WHERE {selected} AND file = ''"
    );
    tx.execute(&sql, &[tenant.into(), JobKind::DeleteChunks.name().into()]).await.map(drop)
}

/// Records the start of a deleted recording that had no row, and queues its deletion marker.
pub(super) async fn locate_deleted(
    tx: &mut Transaction,
    tenant: &str,
    id: u64,
    started_at_ms: u64,
) -> Result<(), Error> {
    if !tx.has_journal_tables() {
        return Ok(());
    }
    let sql = "UPDATE deleted_recordings SET started_ms = $3
        WHERE tenant = $1 AND recording_id = $2 AND started_ms IS NULL";
    if tx.execute(sql, &with_key(tenant, id, [columns::duration(started_at_ms)])).await? > 0 {
        manifest_jobs::queue_sync(tx, tenant, &[id]).await?;
    }
    Ok(())
}

/// Keeps late records from bringing the recordings back, and queues their deletion markers.
async fn remember_deletion(tx: &mut Transaction, tenant: &str, ids: &[u64]) -> Result<(), Error> {
    let now = columns::duration(system_time_ms());
    let rows = ids.iter().map(|id| with_key(tenant, *id, [now.clone()])).collect();
    let names = ["tenant", "recording_id", "deleted_ms"];
    tx.upsert_rows("deleted_recordings", &names, rows, "ON CONFLICT DO NOTHING").await?;
    if !tx.has_journal_tables() {
        return Ok(());
    }

    let sql = format!(
        "SELECT r.recording_id, r.started_at, f.name FROM stored_recordings r
        LEFT JOIN recording_files f ON f.tenant = r.tenant AND f.recording_id = r.recording_id
        WHERE r.tenant = $1 AND r.recording_id IN {}",
        id_list(ids)
    );
    let location = |row: &Row| {
        let others = [now.clone(), columns::duration(row.time(1)), columns::text(row.text(2))];
        with_key(tenant, parse_id(row.text(0)), others)
    };
    let rows = tx.query(&sql, &[tenant.into()]).await?.iter().map(location).collect();
    let names = ["tenant", "recording_id", "deleted_ms", "started_ms", "file"];
    let update = "ON CONFLICT (tenant, recording_id)
        DO UPDATE SET started_ms = excluded.started_ms, file = excluded.file";
    tx.upsert_rows("deleted_recordings", &names, rows, update).await?;
    manifest_jobs::queue_sync(tx, tenant, ids).await
}

fn covers(erased: &ErasedCall, call: u64, call_started_ms: u64) -> bool {
    erased.call == call && (erased.from_ms..=erased.until_ms).contains(&call_started_ms)
}

/// Removes the numbers of external parties from a recording, its transcript and its manifest.
pub(super) async fn remove_external_parties(
    tx: &mut Transaction,
    tenant: &str,
    id: u64,
) -> Result<(), Error> {
    const KEY: &str = "tenant = $1 AND recording_id = $2";
    let key = with_key(tenant, id, []);
    // An assembly in progress has read the old timeline, so it must start again.
    let revoke = format!("UPDATE recording_jobs SET lease = lease + 1 WHERE {KEY} AND file = ''");
    tx.execute(&revoke, &key).await?;
    for (table, column) in [("recording_timelines", "spans"), ("recording_files", "speech")] {
        for row in tx.query(&format!("SELECT {column} FROM {table} WHERE {KEY}"), &key).await? {
            let mut spans = parse_spans(row.text(0));
            for span in spans.iter_mut().filter(|span| is_external_party(&span.party)) {
                span.party.clear();
            }
            let sql = format!("UPDATE {table} SET {column} = $3 WHERE {KEY}");
            tx.execute(&sql, &with_key(tenant, id, [format_spans(&spans).into()])).await?;
        }
    }
    for row in tx.query(&format!("SELECT agents FROM stored_recordings WHERE {KEY}"), &key).await? {
        let (external, agents): (Vec<String>, Vec<String>) =
            parse_names(row.text(0)).into_iter().partition(|name| is_external_party(name));
        let sql = format!("UPDATE stored_recordings SET agent = $3, agents = $4 WHERE {KEY}");
        let columns = [Value::from(agents.last().cloned()), format_names(&agents).into()];
        tx.execute(&sql, &with_key(tenant, id, columns)).await?;
        for name in external {
            let sql = format!(
                "DELETE FROM recording_participants WHERE {KEY} AND kind = 'agent' AND name = $3"
            );
            tx.execute(&sql, &with_key(tenant, id, [name.into()])).await?;
        }
    }
    transcripts::remove_external_parties(tx, tenant, id).await?;
    manifest_jobs::queue_named(tx, tenant, &[id], ERASED_PARTIES).await
}
