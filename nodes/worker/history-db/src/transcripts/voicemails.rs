//! Keeps the transcripts in step with voicemail, whose records may repeat or arrive out of order.
//! Each function needs the tenant's lock.

use api_types::{
    TenantName,
    v1::{
        ErasedCall, JournalVoicemail, Record, VoicemailRecord, VoicemailState, journal_change,
        record::Kind,
    },
};

use super::{delete, queue_jobs};
use crate::{
    Error, Transaction, Value,
    columns::{self, name},
    erased_calls::{erases_audio, stored_erasures},
    value::system_time_ms,
};

/// Selects a voicemail's transcript, or that of an earlier voicemail with the same ID.
const WITH_ID: &str =
    "SELECT transcript_id FROM stored_transcripts WHERE tenant = $1 AND voicemail_id = $2";

sql_row! { struct Voicemail { voicemail_id: i64, left_ms: u64 as Time = "started_at" } }

/// Queues the transcripts of a batch's new voicemails, and deletes those of its deleted ones.
pub(crate) async fn store_voicemails(
    tx: &mut Transaction,
    records: &[Record],
) -> Result<(), Error> {
    for record in records {
        let Some(Kind::Message(voicemail)) = &record.kind else { continue };
        let tenant = columns::tenant(record);
        match voicemail.state() {
            // A voicemail also becomes new again when an agent gives it back.
            VoicemailState::New if voicemail.left_ms == record.at_ms => {
                queue(tx, tenant.as_ref(), voicemail).await?;
            }
            VoicemailState::Deleted => {
                let (id, left_ms) = (voicemail.message, voicemail.left_ms);
                if remove_voicemail(tx, tenant.as_ref(), id.cast_signed(), left_ms).await? {
                    let deleted = JournalVoicemail { voicemail: id, left_ms };
                    tx.record(tenant.as_ref(), journal_change::Kind::VoicemailDeleted(deleted));
                }
            }
            _ => {}
        }
    }
    Ok(())
}

/// Deletes the transcripts of the voicemail that an erased person has left.
pub(crate) async fn erase_voicemails(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    calls: &[ErasedCall],
) -> Result<(), Error> {
    let sql = "SELECT @columns FROM stored_transcripts
        WHERE tenant = $1 AND call_id = $2 AND source = 'voicemail'";
    for erased in calls.iter().filter(|erased| erased.caller || erased.number) {
        for row in tx
            .fetch_all::<Voicemail>(sql, &[tenant.into(), columns::call_id(erased.call).into()])
            .await?
        {
            if erases_audio(erased, erased.call, row.left_ms) {
                remove_voicemail(tx, tenant, row.voicemail_id, row.left_ms).await?;
            }
        }
    }
    Ok(())
}

async fn queue(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    voicemail: &VoicemailRecord,
) -> Result<(), Error> {
    let (id, left_ms) = (voicemail.message.cast_signed(), voicemail.left_ms);
    let erasures = stored_erasures(tx, [voicemail.call].into()).await?;
    let is_erased = erasures.iter().any(|(owner, erased)| {
        owner.as_ref() == tenant && erases_audio(erased, voicemail.call, left_ms)
    });
    let known = format!(
        "{WITH_ID} AND started_at >= $3 UNION ALL SELECT voicemail_id FROM deleted_voicemails
        WHERE tenant = $1 AND voicemail_id = $2 AND left_ms = $4"
    );
    let params = [tenant.into(), id.into(), Value::Time(left_ms), columns::duration(left_ms)];
    if is_erased || !tx.query(&known, &params).await?.is_empty() {
        return Ok(());
    }
    // A cluster that was restored from a backup reuses the IDs of the voicemail that it has lost.
    let replaced = tx.fetch_all(WITH_ID, &params[..2]).await?;
    delete(tx, &replaced).await?;

    let row = vec![
        ("source", "voicemail".into()),
        ("state", "pending".into()),
        ("tenant", tenant.into()),
        ("voicemail_id", id.into()),
        ("started_at", Value::Time(left_ms)),
        ("duration_ms", columns::duration(voicemail.length_ms)),
        ("call_id", columns::call_id(voicemail.call).into()),
        ("language", name(&voicemail.language)),
        ("caller", name(&voicemail.caller)),
        ("queue", name(&voicemail.queue)),
        ("agent", name(&voicemail.agent)),
    ];
    let ids =
        tx.insert_returning("stored_transcripts", vec![row], "RETURNING transcript_id").await?;
    queue_jobs(tx, &ids, left_ms).await
}

/// Deletes a voicemail's transcript for good, and returns whether it had one.
pub(crate) async fn remove_voicemail(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    id: i64,
    left_ms: u64,
) -> Result<bool, Error> {
    let sql = format!("{WITH_ID} AND started_at <= $3");
    let ids = tx.fetch_all(&sql, &[tenant.into(), id.into(), Value::Time(left_ms)]).await?;
    delete(tx, &ids).await?;
    let sql = "INSERT INTO deleted_voicemails (tenant, voicemail_id, left_ms, deleted_ms)
        VALUES ($1, $2, $3, $4) ON CONFLICT DO NOTHING";
    let (left, now) = (columns::duration(left_ms), columns::duration(system_time_ms()));
    tx.execute(sql, &[tenant.into(), id.into(), left, now]).await?;
    Ok(!ids.is_empty())
}
