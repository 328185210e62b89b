//! Stores the number at which a customer answered a callback with the call's recordings.
//!
//! Only the CDR has that number. Erasures and legal holds must still find the recordings by it
//! after the contact has expired or been erased, so it becomes a participant of the kind `callback`.

use std::collections::{BTreeMap, BTreeSet};

use api_types::{
    TenantName,
    erasure::callback_number,
    number_key,
    v1::{Record, record::Kind},
};

use super::{manifest_jobs, participants::participant_row};
use crate::{Error, Transaction, Value, columns, statement::with_key};

sql_row! {
    struct CallbackRecording {
        tenant: TenantName,
        id: u64 as Hex = "recording_id",
        started_ms: u64 as Time = "started_at",
        is_ready: bool = "state = 'ready'",
        number_key: String = "$4",
    }
}

/// Stores the callbacks in a batch's CDRs. The transaction must hold their tenants' locks.
pub(crate) async fn store_callbacks(tx: &mut Transaction, records: &[Record]) -> Result<(), Error> {
    let mut callbacks = Vec::new();
    for record in records {
        let Some(Kind::Call(call)) = &record.kind else { continue };
        let Some(number) = callback_number(call) else { continue };
        callbacks.push(vec![
            columns::tenant(record).into(),
            columns::call_id(call.call).into(),
            Value::Time(call.offered_ms),
            columns::stored_name(&number_key(number)).into(),
        ]);
    }

    let sql = "SELECT @columns FROM stored_recordings
        WHERE tenant = $1 AND call_id BETWEEN $2 AND $2 AND call_started_at = $3 ORDER BY call_id";
    let (mut rows, mut ready) = (Vec::new(), BTreeMap::<TenantName, BTreeSet<u64>>::new());
    for recording in tx.fetch_each(sql, callbacks).await? {
        let CallbackRecording { tenant, id, started_ms, is_ready, number_key } = recording;
        rows.push(participant_row(tenant.as_ref(), id, started_ms, "callback", number_key));
        if is_ready {
            ready.entry(tenant).or_default().insert(id);
        }
    }
    tx.insert("recording_participants", rows, "ON CONFLICT DO NOTHING").await?;

    for (tenant, ids) in ready {
        manifest_jobs::queue_sync(tx, tenant.as_ref(), &Vec::from_iter(ids)).await?;
    }
    Ok(())
}

/// Adds the number to a recording that has a row.
pub(super) async fn store(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    recording: u64,
    number: &str,
) -> Result<(), Error> {
    let sql = "INSERT INTO recording_participants (started_at, tenant, recording_id, kind, name)
        SELECT started_at, tenant, recording_id, 'callback', CAST($3 AS TEXT) FROM stored_recordings
        WHERE tenant = $1 AND recording_id = $2 ON CONFLICT DO NOTHING";
    let name = columns::stored_name(&number_key(number));
    tx.defer(sql, &with_key(tenant, recording, [name.into()])).await
}
