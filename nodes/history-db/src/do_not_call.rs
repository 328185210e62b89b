//! The do-not-call (DNC) list of each tenant. Neither retention nor `cordctl forget` removes entries.
//!
//! Tenants are named as in the database, and numbers are in E.164 format.

use std::collections::HashSet;

use api_types::v1::DoNotCallEntry;

use crate::{Error, Transaction, Value, ingest::columns};

/// Adds entries, and returns how many were new. A number that is already listed keeps its entry.
pub async fn add(
    tx: &mut Transaction,
    tenant: &str,
    entries: &[DoNotCallEntry],
) -> Result<usize, Error> {
    let rows = entries.iter().filter(|entry| !entry.number.is_empty()).map(|entry| {
        vec![
            tenant.into(),
            columns::stored_name(&entry.number).into(),
            columns::stored_name(&entry.source).into(),
            columns::text(&entry.reason),
            columns::name(&entry.added_by),
            Value::Time(entry.added_at_ms),
        ]
    });
    let names = ["tenant", "number", "source", "reason", "added_by", "added_at"];
    let suffix = "ON CONFLICT DO NOTHING RETURNING 1";
    Ok(tx.upsert_rows("stored_do_not_call", &names, rows.collect(), suffix).await?.len())
}

/// Returns true if a number is listed.
pub async fn contains(tx: &mut Transaction, tenant: &str, number: &str) -> Result<bool, Error> {
    Ok(!listed_among(tx, tenant, &[number]).await?.is_empty())
}

/// Returns those of the numbers that are listed, in one round trip.
pub async fn listed_among(
    tx: &mut Transaction,
    tenant: &str,
    numbers: &[&str],
) -> Result<HashSet<String>, Error> {
    let keys = numbers.iter().map(|number| vec![tenant.into(), (*number).into()]).collect();
    let sql = "SELECT number FROM stored_do_not_call WHERE tenant = $1 AND number = $2";
    Ok(tx.query_each(sql, keys).await?.iter().map(|row| row.text(0).to_owned()).collect())
}
