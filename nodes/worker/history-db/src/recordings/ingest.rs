//! Stores the records of the start and the end of recordings. They may repeat, arrive in either
//! order, or be lost.

use std::collections::{BTreeMap, BTreeSet};

use api_types::{
    TenantName, number_key,
    v1::{Record, RecordingRecord, record::Kind},
};

use super::{
    Job, JobKind,
    deletion::{delete, delete_if_unwanted, locate_deleted},
    durations,
    jobs::{self, NewJob},
    json_columns::{format_names, format_spans},
    legal_holds, manifest_jobs, participants, protection,
    quarantine::{self, UNKNOWN_CALL, UNKNOWN_QUEUES},
    retention::record_expiry,
    teams,
};
use crate::{
    Error, Transaction, Value,
    columns::{self, name, stored_ms},
    contacts::agent_teams::AgentTeams,
    erased_calls::{erases_audio, stored_erasures},
    row::NamedValues,
    statement::{recording_values, with_key},
    value::system_time_ms,
    webhook_outbox::short_hash,
};

/// The time that a gateway usually needs to upload the last chunk.
const LAST_CHUNK_DELAY_MS: u64 = 300;

/// Updates a row with the record of the end. A ready recording keeps its state and duration until
/// it is assembled again. The phone numbers stay if a legal hold kept them from an erasure, which
/// has removed them from the record. A recording that was released from quarantine learns its call.
const APPLY_END: &str = "ON CONFLICT (tenant, recording_id) DO UPDATE SET
    call_id = CASE WHEN stored_recordings.queue_set = 'unknown'
        THEN excluded.call_id ELSE stored_recordings.call_id END,
    call_started_at = CASE WHEN stored_recordings.queue_set = 'unknown'
        THEN excluded.call_started_at ELSE stored_recordings.call_started_at END,
    started_by = COALESCE(stored_recordings.started_by, excluded.started_by),
    direction = COALESCE(stored_recordings.direction, excluded.direction),
    state = CASE WHEN stored_recordings.state = 'ready' THEN 'ready' ELSE excluded.state END,
    duration_ms = COALESCE(stored_recordings.duration_ms, excluded.duration_ms),
    caller = COALESCE(excluded.caller, stored_recordings.caller),
    caller_e164 = COALESCE(excluded.caller_e164, stored_recordings.caller_e164),
    caller_key = COALESCE(excluded.caller_key, stored_recordings.caller_key),
    number = COALESCE(excluded.number, stored_recordings.number),
    number_key = COALESCE(excluded.number_key, stored_recordings.number_key),
    started_at = excluded.started_at, ended_at = excluded.ended_at,
    has_end_record = excluded.has_end_record, is_discarded = excluded.is_discarded,
    queue = excluded.queue, queues = excluded.queues, queue_set = excluded.queue_set,
    agent = excluded.agent, agents = excluded.agents, language = excluded.language";

/// The columns that schema version 2 adds to [`APPLY_END`].
const APPLY_PAUSES: &str = ", stopped_ms = excluded.stopped_ms, paused_ms = excluded.paused_ms";

/// A record that is about to become a recording's rows.
pub(super) struct RecordingWrite<'a> {
    pub(super) record: &'a RecordingRecord,
    /// The teams that the agents were in at the time.
    pub(super) teams: BTreeSet<String>,
    /// False if the recording is known to have no rows, which makes writing them faster.
    pub(super) may_exist: bool,
}

/// What the database already knows about a recording.
#[derive(Clone, Copy)]
enum Known {
    Deleted,
    Stored { has_end_record: bool, is_held: bool, is_ready: bool, has_assembly_job: bool },
}

sql_row! {
    struct KnownRow {
        id: u64 as Hex,
        is_deleted: bool,
        has_end_record: bool,
        is_held: bool,
        is_ready: bool,
        is_quarantined: bool,
        job: Option<String>,
    }
}

/// Stores a batch's recordings. The transaction must hold their tenants' locks.
pub(crate) async fn store(
    tx: &mut Transaction,
    records: &[Record],
    teams: &AgentTeams<'_>,
) -> Result<(), Error> {
    let mut tenants = BTreeMap::<TenantName, BTreeMap<u64, &RecordingRecord>>::new();
    for record in records {
        let Some(Kind::Recording(recording)) = &record.kind else { continue };
        let of_tenant = tenants.entry(columns::tenant(record)).or_default();
        let kept = of_tenant.entry(recording.recording).or_insert(recording);
        if !is_end(kept) {
            *kept = recording;
        }
    }
    for (tenant, recordings) in &tenants {
        store_tenant(tx, tenant.as_ref(), recordings, teams).await?;
    }
    Ok(())
}

async fn store_tenant(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recordings: &BTreeMap<u64, &RecordingRecord>,
    agent_teams: &AgentTeams<'_>,
) -> Result<(), Error> {
    let known = read_known(tx, tenant, recordings.keys().copied().collect()).await?;
    let erasures = stored_erasures(tx, recordings.values().map(|it| it.call).collect()).await?;
    let is_erased = |record: &RecordingRecord| {
        erasures.iter().any(|(owner, erased)| {
            owner.as_ref() == tenant && erases_audio(erased, record.call, record.call_started_at_ms)
        })
    };
    // After a rewind, the journal may have restored a hold before the recording's row.
    let unknown: Vec<u64> =
        recordings.keys().copied().filter(|id| !known.contains_key(id)).collect();
    let holds = BTreeMap::from_iter(legal_holds::remembered(tx, tenant, &unknown).await?);

    // A scoped hold or the minimum retention period can only be checked against a stored row.
    let is_unwanted = |record: &RecordingRecord| record.discard || is_erased(record);
    let may_be_kept = recordings.values().any(|record| is_unwanted(record))
        && protection::has_tenant_rules(tx, tenant).await?;

    let (mut stored, mut unwanted, mut new_jobs) = (Vec::new(), Vec::new(), Vec::new());
    let (mut deleted, mut changed, mut undecided) = (Vec::new(), Vec::new(), Vec::new());
    let mut repeated_teams = BTreeMap::new();
    for (&id, &record) in recordings {
        // The migration to schema version 2 adds the teams of the recordings before it.
        let teams = match tx.has_journal_tables() {
            true => agent_teams.of_recording(tenant, record),
            false => BTreeSet::new(),
        };
        let (is_held, may_assemble) = match known.get(&id).copied() {
            // The gateway has been writing chunks since the deletion.
            Some(Known::Deleted) => {
                deleted.push(record);
                new_jobs.push(NewJob::for_chunks(id, JobKind::DeleteChunks, 0));
                continue;
            }
            Some(Known::Stored { has_end_record, .. }) if has_end_record || !is_end(record) => {
                repeated_teams.insert(id, teams);
                continue;
            }
            Some(Known::Stored { is_held, is_ready, has_assembly_job, .. }) => {
                changed.extend(is_ready.then_some(id));
                (is_held, has_assembly_job)
            }
            None => (holds.get(&id).is_some_and(|hold| !hold.reason.is_empty()), true),
        };
        if may_be_kept && is_unwanted(record) {
            undecided.push(id);
        } else if !is_held && is_unwanted(record) {
            unwanted.push(id);
            deleted.push(record);
            new_jobs.push(NewJob::for_chunks(id, JobKind::DeleteChunks, 0));
            continue;
        }
        stored.push(RecordingWrite { record, teams, may_exist: known.contains_key(&id) });
        if may_assemble {
            let due_ms = match is_end(record) {
                // A tenant's time can be in the future.
                true => stored_ms(record.ended_at_ms).min(system_time_ms()) + LAST_CHUNK_DELAY_MS,
                false => stored_ms(record.started_at_ms) + Job::ACTIVE_CALL_INTERVAL_MS,
            };
            new_jobs.push(NewJob::for_chunks(id, JobKind::Assemble, due_ms));
        }
    }
    delete(tx, tenant, &unwanted).await?;
    // A legal hold keeps the audio of a customer who has refused consent, but no text.
    let refused =
        stored.iter().filter(|write| write.record.discard).map(|write| write.record.recording);
    crate::assist::delete_for_recordings(tx, tenant, &Vec::from_iter(refused)).await?;
    for record in deleted {
        locate_deleted(tx, tenant, record.recording, record.started_at_ms).await?;
    }
    write_rows(tx, tenant, &stored).await?;
    teams::add(tx, tenant, repeated_teams).await?;
    for (id, hold) in &holds {
        legal_holds::store(tx, tenant, *id, hold).await?;
    }
    manifest_jobs::queue_sync(tx, tenant, &changed).await?;
    jobs::replace(tx, tenant, new_jobs).await?;
    Box::pin(delete_unwanted(tx, tenant, recordings, &undecided)).await
}

/// Deletes those of the stored recordings `ids` that nothing keeps. A refusal of consent overrides
/// the minimum retention period, so such a deletion is audited.
async fn delete_unwanted(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recordings: &BTreeMap<u64, &RecordingRecord>,
    ids: &[u64],
) -> Result<(), Error> {
    let refused: Vec<u64> = ids.iter().copied().filter(|id| recordings[id].discard).collect();
    let kept = protection::kept(tx, tenant, &refused, system_time_ms()).await?;
    let within_minimum = kept.values().filter(|recording| recording.legal_holds.is_empty());
    let audited: Vec<(u64, u64)> =
        within_minimum.map(|it| (it.id, stored_ms(recordings[&it.id].ended_at_ms))).collect();

    for &id in ids {
        delete_if_unwanted(tx, tenant, id, system_time_ms()).await?;
    }
    record_expiry(tx, tenant, &audited, true);
    Ok(())
}

/// Returns what is known about recordings whose records have arrived, which ends their quarantine.
async fn read_known(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    ids: Vec<u64>,
) -> Result<BTreeMap<u64, Known>, Error> {
    let sql = "SELECT * FROM (SELECT r.recording_id AS id, FALSE AS is_deleted, r.has_end_record,
                r.legal_hold IS NOT NULL AS is_held,
                (SELECT j.kind FROM recording_jobs j
                    WHERE j.recording_id BETWEEN $2 AND $2 AND j.tenant = $1 AND j.file = ''
                    ORDER BY j.recording_id LIMIT 1) AS job,
                r.state = 'ready' AS is_ready, r.state = 'quarantined' AS is_quarantined
            FROM stored_recordings r WHERE r.tenant = $1 AND r.recording_id BETWEEN $2 AND $2
            ORDER BY r.recording_id) stored
        UNION ALL SELECT * FROM (SELECT recording_id, TRUE, FALSE, FALSE, CAST(NULL AS TEXT), FALSE, FALSE
            FROM deleted_recordings WHERE tenant = $1 AND recording_id BETWEEN $2 AND $2
            ORDER BY recording_id) deleted";
    let keys = ids.into_iter().map(|id| with_key(tenant, id, [])).collect();
    let known = |row: &KnownRow| match row.is_deleted {
        true => Known::Deleted,
        false => Known::Stored {
            has_end_record: row.has_end_record,
            is_held: row.is_held,
            is_ready: row.is_ready,
            has_assembly_job: row.job.as_deref() == Some(JobKind::Assemble.name()),
        },
    };
    let rows: Vec<KnownRow> = tx.fetch_each(sql, keys).await?;
    let (quarantined, rows): (Vec<_>, Vec<_>) =
        rows.into_iter().partition(|row| row.is_quarantined);
    let quarantined: Vec<u64> = quarantined.iter().map(|row| row.id).collect();
    quarantine::remove_rows(tx, tenant, &quarantined).await?;
    Ok(rows.iter().map(|row| (row.id, known(row))).collect())
}

/// Writes the rows of recordings that are new, or whose end has been reported.
pub(super) async fn write_rows(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    writes: &[RecordingWrite<'_>],
) -> Result<(), Error> {
    let (mut new_rows, mut other_rows, mut timelines) = (Vec::new(), Vec::new(), Vec::new());
    for &RecordingWrite { record, may_exist, .. } in writes {
        let mut row = recording_row(tenant, record);
        if tx.has_journal_tables() {
            row.extend(durations::pause_columns(record));
        }
        if may_exist {
            other_rows.push(row)
        } else {
            new_rows.push(row)
        }

        // The record of the start has no timeline, and a missing row means the same.
        if may_exist || !record.timeline.is_empty() {
            let spans = format_spans(&record.timeline);
            timelines.push(recording_values(tenant, record.recording, [("spans", spans.into())]));
        }
    }

    let pauses = if tx.has_journal_tables() { APPLY_PAUSES } else { "" };
    tx.insert("stored_recordings", new_rows, "").await?;
    tx.insert("stored_recordings", other_rows, &format!("{APPLY_END}{pauses}")).await?;
    tx.upsert("recording_timelines", &["tenant", "recording_id"], &[], timelines).await?;
    participants::replace(tx, tenant, writes).await
}

fn recording_row(tenant: TenantName<&str>, record: &RecordingRecord) -> NamedValues {
    let started_ms = stored_ms(record.started_at_ms);
    let ended_ms = is_end(record).then(|| stored_ms(record.ended_at_ms).max(started_ms));
    let caller =
        if record.caller_normal.is_empty() { &record.caller } else { &record.caller_normal };
    let last = |names: &[String]| name(names.last().map_or("", String::as_str));
    let queue_set: BTreeSet<String> = record.queues.iter().cloned().collect();
    let queue_set = match record.call {
        UNKNOWN_CALL => UNKNOWN_QUEUES.to_owned(),
        _ => short_hash(&format_names(&Vec::from_iter(queue_set))),
    };

    vec![
        ("tenant", tenant.into()),
        ("recording_id", columns::call_id(record.recording).into()),
        ("call_id", columns::call_id(record.call).into()),
        ("call_started_at", Value::Time(record.call_started_at_ms)),
        ("started_at", Value::Time(started_ms)),
        ("ended_at", ended_ms.map(Value::Time).into()),
        ("duration_ms", ended_ms.map(|ms| columns::duration(ms - started_ms)).into()),
        ("has_end_record", is_end(record).into()),
        ("is_discarded", record.discard.into()),
        ("state", if is_end(record) { "processing" } else { "recording" }.into()),
        ("started_by", name(&record.trigger)),
        ("direction", name(&record.direction)),
        ("caller", name(&record.caller)),
        ("caller_e164", name(&record.caller_normal)),
        ("caller_key", name(&number_key(caller))),
        ("number", name(&record.number)),
        ("number_key", name(&number_key(&record.number))),
        ("queue", last(&record.queues)),
        ("agent", last(&record.agents)),
        ("language", name(&record.language)),
        ("queue_set", queue_set.into()),
        ("queues", format_names(&record.queues).into()),
        ("agents", format_names(&record.agents).into()),
    ]
}

const fn is_end(record: &RecordingRecord) -> bool {
    record.ended_at_ms != 0
}
