//! Deletes recordings on request or for an erasure, unless a legal hold or the minimum retention
//! period keeps them.
//!
//! The transaction deletes the rows with the data key, and queues the jobs that write the deletion
//! marker and delete the objects.

use std::collections::BTreeSet;

use api_types::{
    TenantName,
    erasure::is_external_party,
    v1::{
        CallRecording, ErasedCall, ErasedHistory, HistoryVisibility, RecordingSpan, journal_change,
    },
};

use super::{
    JobKind, deferred_erasures, files,
    jobs::RESTART,
    json_columns::{format_names, format_spans},
    manifest_jobs::{self, ERASED_AUDIO, ERASED_PARTIES},
    protection, scoped_holds,
};
use crate::{
    Database, Error, Transaction, Value, columns,
    erased_calls::{covers, erases_audio, stored_erasures},
    statement::{hex_id_list, recording_values, with_key},
    transcripts,
    value::{system_time_ms, time_text},
};

/// Selects a call's recordings.
const OF_CALL: &str = "SELECT @columns FROM stored_recordings
    WHERE tenant = $1 AND call_id BETWEEN $2 AND $2 ORDER BY call_id";

sql_row! {
    /// A recording as an erasure sees it.
    pub(crate) struct CallRecordingRow {
        id: u64 as Hex = "recording_id",
        call: u64 as Hex = "call_id",
        pub(crate) call_started_ms: u64 as Time = "call_started_at",
        has_own_hold: bool = "legal_hold IS NOT NULL",
        has_ended: bool = "ended_at IS NOT NULL",
    }

    struct Consent { call: u64 as Hex = "call_id", is_discarded: bool }

    /// Where the store has the objects of a recording.
    struct Location {
        id: u64 as Hex = "r.recording_id",
        started_ms: u64 as Time = "r.started_at",
        file: String as OrDefault = "f.name",
    }

    struct Agents { agents: Vec<String> as JsonText }
}

impl CallRecordingRow {
    fn loses_audio(&self, erased: &ErasedCall) -> bool {
        erases_audio(erased, self.call, self.call_started_ms)
    }

    fn loses_parties(&self, erased: &ErasedCall) -> bool {
        (erased.targets || erased.connected_party)
            && covers(erased, self.call, self.call_started_ms)
    }
}

impl Database {
    /// Deletes a recording that the user may see, and returns it as it was. If the result has a
    /// legal hold, nothing has been deleted. Within its minimum retention period, the request fails.
    #[async_macros::boxed]
    pub async fn delete_recording(
        &self,
        tenant: TenantName<&str>,
        visibility: Option<&HistoryVisibility>,
        id: u64,
    ) -> Result<Option<CallRecording>, Error> {
        let Some(mut recording) = self.recording(tenant, visibility, id).await? else {
            return Ok(None);
        };
        let mut tx = self.begin_for(tenant).await?;
        // The recording may have changed before the transaction got its lock.
        let sql = "SELECT 1 FROM stored_recordings WHERE tenant = $1 AND recording_id = $2";
        if tx.query(sql, &with_key(tenant, id, [])).await?.is_empty() {
            return tx.rollback().await.map(|()| None);
        }

        let kept = protection::kept(&mut tx, tenant, &[id], system_time_ms()).await?.remove(&id);
        if kept.is_none() {
            delete(&mut tx, tenant, &[id]).await?;
            tx.record(tenant, journal_change::Kind::RecordingDeleted(id));
        }
        tx.commit().await?;

        let kept = kept.unwrap_or_default();
        if kept.retained_until_ms > 0 {
            return Err(Error::InvalidRequest(format!(
                "recording {id:016x} was not deleted, because its minimum retention period lasts \
                 until {}; `cordctl recording retention` shows the periods",
                time_text(kept.retained_until_ms)
            )));
        }
        protection::set_holds(&mut recording, kept.legal_holds);
        Ok(Some(recording))
    }
}

/// Carries out a refusal of consent and the stored erasures, unless something keeps the recording.
pub(super) async fn delete_if_unwanted(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    id: u64,
    now_ms: u64,
) -> Result<(), Error> {
    let sql = "SELECT @columns FROM stored_recordings
        WHERE tenant = $1 AND recording_id = $2 AND legal_hold IS NULL";
    let Some(row) = tx.fetch_optional::<Consent>(sql, &with_key(tenant, id, [])).await? else {
        return Ok(());
    };
    // Only a legal hold justifies keeping a recording to which the customer did not consent.
    if row.is_discarded {
        return match scoped_holds::covering(tx, tenant, &[id]).await?.is_empty() {
            true => delete(tx, tenant, &[id]).await,
            false => deferred_erasures::add(tx, tenant, &[id]).await,
        };
    }

    let erasures = stored_erasures(tx, BTreeSet::from([row.call])).await?;
    let own = erasures.into_iter().filter(|(owner, _)| owner.as_ref() == tenant);
    let calls: Vec<ErasedCall> = own.map(|(_, call)| call).collect();
    let mut affected = affected_recordings(tx, tenant, &calls).await?;
    affected.retain(|(recording, _)| recording.id == id);
    erase_recordings(tx, tenant, affected, now_ms).await
}

/// Returns the recordings of all calls with this ID.
pub(crate) async fn recordings_of_call(
    db: &Database,
    tenant: TenantName<&str>,
    call: u64,
) -> Result<Vec<CallRecordingRow>, Error> {
    db.fetch_all(OF_CALL, &[tenant.into(), columns::call_id(call).into()]).await
}

/// Deletes the recordings of a person's own calls. A recording of somebody else's call only loses
/// the numbers of its external parties. The transaction must hold the tenant's lock.
pub(crate) async fn erase(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    calls: &[ErasedCall],
) -> Result<(), Error> {
    let affected = affected_recordings(tx, tenant, calls).await?;
    erase_recordings(tx, tenant, affected, system_time_ms()).await
}

/// Returns what [`erase`] would delete and what it would keep.
pub(crate) async fn preview_erasure(
    db: &Database,
    tenant: TenantName<&str>,
    calls: &[ErasedCall],
) -> Result<ErasedHistory, Error> {
    // A transaction would start the journal of a tenant that has no data, and a search changes nothing.
    if calls.is_empty() {
        return Ok(ErasedHistory::default());
    }
    let mut tx = db.begin_for(tenant).await?;
    let affected = affected_recordings(&mut tx, tenant, calls).await?;
    let ids: Vec<u64> = affected.iter().map(|(recording, _)| recording.id).collect();
    let kept = protection::kept(&mut tx, tenant, &ids, system_time_ms()).await?;
    tx.rollback().await?;

    let deleted =
        affected.iter().filter(|(it, loses_audio)| *loses_audio && !kept.contains_key(&it.id));
    let held = kept.values().filter(|recording| !recording.legal_holds.is_empty());
    Ok(ErasedHistory {
        calls_of_deleted_recordings: deleted.map(|(recording, _)| recording.call).collect(),
        held_recordings: held.map(|recording| recording.id).collect(),
        kept_recordings: kept.into_values().collect(),
        ..ErasedHistory::default()
    })
}

/// Returns the recordings that erasing the calls changes. The flag is true if one loses its audio.
async fn affected_recordings(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    calls: &[ErasedCall],
) -> Result<Vec<(CallRecordingRow, bool)>, Error> {
    let ids: BTreeSet<u64> = calls.iter().map(|erased| erased.call).collect();
    let keys = ids.into_iter().map(|call| vec![tenant.into(), columns::call_id(call).into()]);
    let rows = tx.fetch_each(OF_CALL, keys.collect()).await?;
    let affected = |recording: CallRecordingRow| {
        let loses_audio = calls.iter().any(|erased| recording.loses_audio(erased));
        let is_affected = loses_audio || calls.iter().any(|erased| recording.loses_parties(erased));
        is_affected.then_some((recording, loses_audio))
    };
    Ok(rows.into_iter().filter_map(affected).collect())
}

/// Erases the results of [`affected_recordings`], or defers that while something keeps them.
async fn erase_recordings(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    mut affected: Vec<(CallRecordingRow, bool)>,
    now_ms: u64,
) -> Result<(), Error> {
    affected.retain(|(recording, _)| !recording.has_own_hold);
    let ids: Vec<u64> = affected.iter().map(|(recording, _)| recording.id).collect();
    let kept = protection::kept(tx, tenant, &ids, now_ms).await?;
    let waits_for_end = affected.iter().any(|(recording, _)| !recording.has_ended)
        && protection::has_tenant_rules(tx, tenant).await?;

    let (mut deleted, mut deferred) = (Vec::new(), Vec::new());
    for (recording, loses_audio) in affected {
        if kept.contains_key(&recording.id) || waits_for_end && !recording.has_ended {
            deferred.push(recording.id);
        } else if loses_audio {
            deleted.push(recording.id);
        } else {
            remove_external_parties(tx, tenant, recording.id).await?;
        }
    }
    deferred_erasures::add(tx, tenant, &deferred).await?;
    manifest_jobs::queue_named(tx, tenant, &deleted, ERASED_AUDIO).await?;
    delete(tx, tenant, &deleted).await
}

/// Deletes recordings whatever keeps them. One that has no row yet never gets one. The transaction
/// must hold the tenant's lock.
pub(crate) async fn delete(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<(), Error> {
    if ids.is_empty() {
        return Ok(());
    }
    remember_deletion(tx, tenant, ids).await?;
    deferred_erasures::remove(tx, tenant, ids).await?;
    files::remove(tx, tenant, ids).await?;
    transcripts::delete_for_recordings(tx, tenant, ids).await?;
    crate::assist::delete_for_recordings(tx, tenant, ids).await?;
    let selected = format!("tenant = $1 AND recording_id IN {}", hex_id_list(ids));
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
    tenant: TenantName<&str>,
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
async fn remember_deletion(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: &[u64],
) -> Result<(), Error> {
    let deleted = ("deleted_ms", columns::duration(system_time_ms()));
    let rows = ids.iter().map(|id| recording_values(tenant, *id, [deleted.clone()])).collect();
    tx.insert("deleted_recordings", rows, "ON CONFLICT DO NOTHING").await?;
    if !tx.has_journal_tables() {
        return Ok(());
    }

    let sql = format!(
        "SELECT @columns FROM stored_recordings r
         LEFT JOIN recording_files f ON f.tenant = r.tenant AND f.recording_id = r.recording_id
         WHERE r.tenant = $1 AND r.recording_id IN {}",
        hex_id_list(ids)
    );
    let location = |row: &Location| {
        let started = ("started_ms", columns::duration(row.started_ms));
        let file = ("file", columns::text(&row.file));
        recording_values(tenant, row.id, [deleted.clone(), started, file])
    };
    let rows = tx.fetch_all(&sql, &[tenant.into()]).await?.iter().map(location).collect();
    tx.upsert("deleted_recordings", &["tenant", "recording_id"], &["deleted_ms"], rows).await?;
    manifest_jobs::queue_sync(tx, tenant, ids).await
}

/// Removes the numbers of external parties from a recording, its transcript and its manifest.
pub(super) async fn remove_external_parties(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    id: u64,
) -> Result<(), Error> {
    const KEY: &str = "tenant = $1 AND recording_id = $2";
    let key = with_key(tenant, id, []);
    // An assembly in progress has read the old timeline, so it must start again.
    let revoke = format!("UPDATE recording_jobs SET lease = lease + 1 WHERE {KEY} AND file = ''");
    tx.execute(&revoke, &key).await?;
    for (table, column) in [("recording_timelines", "spans"), ("recording_files", "speech")] {
        let sql = format!("SELECT {column} FROM {table} WHERE {KEY}");
        for mut spans in tx.fetch_all::<Vec<RecordingSpan>>(&sql, &key).await? {
            for span in spans.iter_mut().filter(|span| is_external_party(&span.party)) {
                span.party.clear();
            }
            let sql = format!("UPDATE {table} SET {column} = $3 WHERE {KEY}");
            tx.execute(&sql, &with_key(tenant, id, [format_spans(&spans).into()])).await?;
        }
    }
    let sql = format!("SELECT agents FROM stored_recordings WHERE {KEY}");
    for row in tx.fetch_all::<Agents>(&sql, &key).await? {
        let (external, agents): (Vec<String>, Vec<String>) =
            row.agents.into_iter().partition(|name| is_external_party(name));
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
