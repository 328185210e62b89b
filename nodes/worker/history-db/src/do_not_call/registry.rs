//! The do-not-call entries that come from a national registry.
//!
//! A registry's change list deletes numbers, but must never lift a person's own opt-out. An entry
//! therefore keeps the source `registry` only as long as nothing else has asked for it.

use std::{
    cmp::Reverse,
    collections::{BTreeSet, HashMap, HashSet},
};

use api_types::{
    TenantName,
    v1::{DoNotCallEntry, RemoveRegistryNumbersReply, journal_total},
};

use super::scopes::{sources, strength};
use crate::{Error, Transaction, Value, columns, do_not_call};

/// The source of an entry that only a registry has asked for.
pub(crate) const SOURCE: &str = "registry";

/// Replaces the entries for these numbers that have a weaker source, and returns how many it replaced.
pub(crate) async fn replace_entries(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entries: &[&DoNotCallEntry],
) -> Result<usize, Error> {
    let mut others = entries.to_vec();
    others.retain(|entry| entry.source != SOURCE);
    let numbers: Vec<&str> = others.iter().map(|entry| entry.number.as_str()).collect();
    let mut listed = HashMap::<_, _>::from_iter(sources(tx, tenant, &numbers).await?);
    others.sort_by_key(|entry| Reverse(strength(&entry.source)));
    others.retain(|entry| {
        listed.remove(&entry.number).is_some_and(|it| strength(&it) < strength(&entry.source))
    });

    for entry in &others {
        let sql =
            "UPDATE stored_do_not_call SET source = $3, reason = $4, added_by = $5, added_at = $6
            WHERE tenant = $1 AND number = $2";
        let params = [
            tenant.into(),
            entry.number.as_str().into(),
            columns::stored_name(&entry.source).into(),
            columns::text(&entry.reason),
            columns::name(&entry.added_by),
            Value::Time(entry.added_at_ms),
        ];
        tx.execute(sql, &params).await?;
    }
    Ok(others.len())
}

/// Removes the registry's entries for these E.164 numbers. The journal only counts them, because a
/// lost deletion leaves a number listed, which calls nobody.
pub(crate) async fn remove(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    numbers: &BTreeSet<String>,
) -> Result<RemoveRegistryNumbersReply, Error> {
    let numbers: Vec<&str> = numbers.iter().map(String::as_str).collect();
    let removed = entries_among(tx, tenant, &numbers).await?;
    for number in &removed {
        let sql = "DELETE FROM stored_do_not_call WHERE tenant = $1 AND number = $2";
        tx.execute(sql, &[tenant.into(), number.as_str().into()]).await?;
    }
    tx.count(tenant, journal_total::Kind::RegistryDeletions, "", removed.len());

    let kept = do_not_call::listed_among(tx, tenant, &numbers).await?;
    let removed = removed.difference(&kept).count();
    Ok(RemoveRegistryNumbersReply { removed: removed as u32, kept: kept.len() as u32 })
}

/// Returns those of the numbers that only the registry has listed.
async fn entries_among(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    numbers: &[&str],
) -> Result<HashSet<String>, Error> {
    let keys =
        numbers.iter().map(|number| vec![tenant.into(), (*number).into(), SOURCE.into()]).collect();
    let sql =
        "SELECT number FROM stored_do_not_call WHERE tenant = $1 AND number = $2 AND source = $3";
    tx.fetch_each(sql, keys).await.map(HashSet::from_iter)
}
