//! Writes and expires the change feed, which lists the contacts that were added or changed.
//!
//! Every function needs the tenants' locks. A tenant's positions are therefore committed in order,
//! and a reader that has seen one can never miss a lower one (ADR 0130).

use std::collections::{BTreeMap, BTreeSet};

use api_types::{
    TenantName,
    v1::{Record, record::Kind},
};

use super::NewContact;
use crate::{
    Error, Transaction, Value, columns, database::transaction::ROWS_PER_STEP,
    statement::key_equals, value::system_time_ms,
};

sql_row! {
    struct ContactKey { tenant: TenantName, contact_id: i64 }

    struct LastChange { tenant: TenantName, position: i64 }
}

/// Records the new contacts of a batch, and those that get a disposition, a note or an answer.
pub(crate) async fn record_batch(
    tx: &mut Transaction,
    records: &[Record],
    new_contacts: &[NewContact<'_>],
) -> Result<(), Error> {
    let call_of = |record: &Record| match &record.kind {
        Some(Kind::Result(set)) => Some((columns::tenant(record), columns::call_id(set.call))),
        _ => None,
    };
    let mut contacts = contacts_of(tx, records.iter().filter_map(call_of).collect()).await?;
    contacts.extend(new_contacts.iter().map(|new| (new.tenant.clone(), new.contact_id)));
    append(tx, contacts).await
}

/// Records a change of a tenant's contacts with these call IDs. A call that has no contact yet needs
/// none.
pub(crate) async fn record_calls(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    call_ids: Vec<String>,
) -> Result<(), Error> {
    let calls = call_ids.into_iter().map(|call_id| (tenant.into_owned(), call_id)).collect();
    let contacts = contacts_of(tx, calls).await?;
    append(tx, contacts).await
}

/// Deletes some of the changes before a time, and returns their number. The last of them stays, so
/// that the cursor of a client who has read them all remains valid.
pub(crate) async fn expire(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    before_ms: u64,
) -> Result<u64, Error> {
    let sql = format!(
        "SELECT position FROM contact_changes WHERE tenant = $1 AND changed_at < $2
        ORDER BY changed_at, position LIMIT {}",
        ROWS_PER_STEP + 1
    );
    let expired: Vec<i64> = tx.fetch_all(&sql, &[tenant.into(), Value::Time(before_ms)]).await?;
    let Some(&last) = expired.iter().max() else { return Ok(0) };

    // Only the start of the feed is deleted, because a gap would be skipped without an error.
    let earlier = "tenant = $1 AND position < $2 ORDER BY position";
    tx.delete_some("contact_changes", earlier, &[tenant.into(), last.into()], ROWS_PER_STEP).await
}

async fn contacts_of(
    tx: &mut Transaction,
    calls: BTreeSet<(TenantName, String)>,
) -> Result<BTreeSet<(TenantName, i64)>, Error> {
    if calls.is_empty() || !tx.has_journal_tables() {
        return Ok(BTreeSet::new());
    }
    let sql = format!(
        "SELECT @columns FROM stored_contacts WHERE tenant = $1 AND {} ORDER BY call_id",
        key_equals(tx.dialect(), "call_id", "$2")
    );
    let keys = calls.into_iter().map(|(tenant, call)| vec![tenant.into(), call.into()]).collect();
    let rows: Vec<ContactKey> = tx.fetch_each(&sql, keys).await?;
    Ok(rows.into_iter().map(|row| (row.tenant, row.contact_id)).collect())
}

async fn append(tx: &mut Transaction, contacts: BTreeSet<(TenantName, i64)>) -> Result<(), Error> {
    if contacts.is_empty() || !tx.has_journal_tables() {
        return Ok(());
    }
    let tenants: BTreeSet<&TenantName> = contacts.iter().map(|(tenant, _)| tenant).collect();
    let keys = tenants.into_iter().map(|tenant| vec![tenant.into()]).collect();
    let sql =
        "SELECT @columns FROM contact_changes WHERE tenant = $1 ORDER BY position DESC LIMIT 1";
    let last: Vec<LastChange> = tx.fetch_each(sql, keys).await?;
    let mut positions: BTreeMap<TenantName, i64> =
        last.into_iter().map(|row| (row.tenant, row.position)).collect();

    let now_ms = system_time_ms();
    let mut rows = Vec::with_capacity(contacts.len());
    for (tenant, contact_id) in contacts {
        let position = positions.entry(tenant.clone()).or_default();
        *position += 1;
        rows.push(vec![
            ("position", Value::Int(*position)),
            ("contact_id", contact_id.into()),
            ("changed_at", Value::Time(now_ms)),
            ("tenant", tenant.into()),
        ]);
    }
    tx.insert("contact_changes", rows, "").await
}
