//! The table `erased_calls`, which keeps late records from bringing erased data back.

use std::collections::{BTreeMap, BTreeSet};

use api_types::{
    TenantName,
    v1::{ContactRecord, ErasedCall},
};

use crate::{
    Database, Error, Transaction, columns,
    row::{self, NamedValues},
};

const ERASURES_OF_CALL: &str = "SELECT @columns FROM erased_calls WHERE call_id = $1";

sql_row! {
    impl ErasedCall: Encode {
        call: u64 as Hex = "call_id",
        from_ms: u64 as Millis,
        until_ms: u64 as Millis,
        notes_until_ms: u64 as Millis,
        caller: bool,
        number: bool,
        targets: bool,
        variables: bool,
        connected_party: bool,
    }

    struct Erasure { tenant: TenantName, erased: ErasedCall }
}

/// Stores erasures, and returns those that are new.
pub(crate) async fn insert(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    calls: &[ErasedCall],
) -> Result<Vec<ErasedCall>, Error> {
    let rows = calls.iter().map(|call| to_row(tenant, call)).collect();
    tx.insert_returning("erased_calls", rows, "ON CONFLICT DO NOTHING RETURNING @columns").await
}

/// Makes the next vacuum step rebuild a SQLite file, after an erasure that concerns no call. The row
/// that it stores selects no data.
pub(crate) async fn request_vacuum(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
) -> Result<(), Error> {
    let row = to_row(tenant, &ErasedCall::default());
    let key: Vec<&str> = row.iter().map(|(column, _)| *column).collect();
    let suffix = format!("ON CONFLICT ({}) DO UPDATE SET vacuumed = FALSE", key.join(", "));
    tx.insert("erased_calls", vec![row], &suffix).await
}

/// Returns the erasures of the calls with these IDs, each with its tenant.
pub(crate) async fn stored_erasures(
    tx: &mut Transaction,
    calls: BTreeSet<u64>,
) -> Result<Vec<(TenantName, ErasedCall)>, Error> {
    let keys = calls.into_iter().map(|call| vec![columns::call_id(call).into()]).collect();
    let rows: Vec<Erasure> = tx.fetch_each(ERASURES_OF_CALL, keys).await?;
    Ok(rows.into_iter().map(|row| (row.tenant, row.erased)).collect())
}

/// Returns the IDs of those contacts of a tenant from which personal data has been erased.
pub(crate) async fn erased_contacts(
    db: &Database,
    contacts: &[ContactRecord],
) -> Result<BTreeSet<u64>, Error> {
    let calls: BTreeSet<&str> = contacts.iter().map(|contact| contact.call_id.as_str()).collect();
    let keys = calls.into_iter().map(|call| vec![call.into()]).collect();
    let rows: Vec<Erasure> = db.fetch_each(ERASURES_OF_CALL, keys).await?;

    let mut periods = BTreeMap::<_, Vec<_>>::new();
    for Erasure { tenant, erased } in rows {
        let key = (tenant, columns::call_id(erased.call));
        periods.entry(key).or_default().push(erased.from_ms..=erased.until_ms);
    }
    let is_erased = |contact: &&ContactRecord| {
        let tenant = TenantName::new(&contact.tenant).into_owned();
        let periods = periods.get(&(tenant, contact.call_id.clone()));
        periods.into_iter().flatten().any(|period| period.contains(&contact.started_at_ms))
    };
    Ok(contacts.iter().filter(is_erased).map(|contact| contact.contact_id).collect())
}

fn to_row(tenant: TenantName<&str>, call: &ErasedCall) -> NamedValues {
    row::encode(call, [("tenant", tenant.into())])
}

/// Returns true if the erased person was the customer of the call with this ID and start.
pub(crate) fn erases_audio(erased: &ErasedCall, call: u64, call_started_ms: u64) -> bool {
    (erased.caller || erased.number) && covers(erased, call, call_started_ms)
}

pub(crate) fn covers(erased: &ErasedCall, call: u64, call_started_ms: u64) -> bool {
    erased.call == call && (erased.from_ms..=erased.until_ms).contains(&call_started_ms)
}
