//! The do-not-call (DNC) list of each tenant. Neither retention nor `cordctl forget` removes entries.
//!
//! Tenants are named as in the database, and numbers are in E.164 format. Single changes go to the
//! journal. If a rewind loses an entry whose number has since been erased, the journal has only the
//! number's hash, so the entry continues in `do_not_call_hashes`.

use std::collections::{HashMap, HashSet};

use api_types::v1::{DoNotCallEntry, JournalDoNotCall, journal_change::Kind, journal_total};

use crate::{Error, Transaction, Value, ingest::columns, value::to_hex};

/// A request with more entries is an import, which the journal only counts.
const SINGLE_ENTRIES_MAX: usize = 100;
/// The number of entries that one statement reads when a number is sought by its hash.
const PAGE_ROWS: usize = 20_000;

/// A row of `do_not_call_hashes`.
#[derive(Clone, Copy)]
struct HashedChange {
    is_listed: bool,
    changed_ms: u64,
}

/// Adds entries, and returns how many were new. A number that is already listed keeps its entry.
pub async fn add(
    tx: &mut Transaction,
    tenant: &str,
    entries: &[DoNotCallEntry],
) -> Result<usize, Error> {
    // After a rewind, the record of an opt-out arrives again, and must not undo a later change.
    let numbers: Vec<&str> = entries.iter().map(|entry| entry.number.as_str()).collect();
    let hashed = hashed_changes(tx, tenant, &numbers).await?;
    let is_newer = |entry: &&DoNotCallEntry| {
        !entry.number.is_empty()
            && hashed.get(&entry.number).is_none_or(|change| change.changed_ms < entry.added_at_ms)
    };
    let entries: Vec<&DoNotCallEntry> = entries.iter().filter(is_newer).collect();
    let count = insert(tx, tenant, &entries).await?;

    // A number that is listed already may come from an import, which a rewind can lose.
    let Some(hasher) = tx.number_hasher(tenant) else { return Ok(count) };
    for entry in entries {
        let listing = JournalDoNotCall {
            number: entry.number.clone(),
            number_hash: hasher.hash(&entry.number),
            is_removed: false,
            source: columns::stored_name(&entry.source),
            reason: columns::stored_name(&entry.reason),
            added_by: columns::stored_name(&entry.added_by),
            at_ms: entry.added_at_ms,
        };
        tx.record(tenant, Kind::DoNotCall(listing));
    }
    Ok(count)
}

/// Adds the entries of a user's request, and returns how many were new.
pub(crate) async fn add_or_import(
    tx: &mut Transaction,
    tenant: &str,
    entries: &[DoNotCallEntry],
) -> Result<usize, Error> {
    if entries.len() <= SINGLE_ENTRIES_MAX {
        return add(tx, tenant, entries).await;
    }
    let added = insert(tx, tenant, &Vec::from_iter(entries)).await?;
    tx.count(tenant, journal_total::Kind::ImportedDoNotCall, "", added);
    Ok(added)
}

/// Removes a number, and returns whether it was listed.
pub(crate) async fn remove(
    tx: &mut Transaction,
    tenant: &str,
    number: &str,
    now_ms: u64,
) -> Result<bool, Error> {
    if !contains(tx, tenant, number).await? {
        return Ok(false);
    }
    delete(tx, tenant, number).await?;
    let Some(hasher) = tx.number_hasher(tenant) else { return Ok(true) };
    let removal = JournalDoNotCall {
        number: number.to_owned(),
        number_hash: hasher.hash(number),
        is_removed: true,
        at_ms: now_ms,
        ..JournalDoNotCall::default()
    };
    if tx.has_number_hashes(tenant) {
        store_hash(tx, tenant, &removal).await?;
    }
    tx.record(tenant, Kind::DoNotCall(removal));
    Ok(true)
}

/// Returns true if a number is listed.
pub async fn contains(tx: &mut Transaction, tenant: &str, number: &str) -> Result<bool, Error> {
    Ok(!listed_among(tx, tenant, &[number]).await?.is_empty())
}

/// Returns those of the numbers that are listed.
pub async fn listed_among(
    tx: &mut Transaction,
    tenant: &str,
    numbers: &[&str],
) -> Result<HashSet<String>, Error> {
    let keys = numbers.iter().map(|number| vec![tenant.into(), (*number).into()]).collect();
    let sql = "SELECT number FROM stored_do_not_call WHERE tenant = $1 AND number = $2";
    let rows = tx.query_each(sql, keys).await?;
    let mut listed: HashSet<String> = rows.iter().map(|row| row.text(0).to_owned()).collect();

    let hashed = hashed_changes(tx, tenant, numbers).await?.into_iter();
    listed.extend(hashed.filter(|(_, change)| change.is_listed).map(|(number, _)| number));
    Ok(listed)
}

/// Returns when a number that is listed only by its hash was added.
pub(crate) async fn hashed_entry_time(
    tx: &mut Transaction,
    tenant: &str,
    number: &str,
) -> Result<Option<u64>, Error> {
    let change = hashed_changes(tx, tenant, &[number]).await?.remove(number);
    Ok(change.filter(|change| change.is_listed).map(|change| change.changed_ms))
}

/// Applies a change from the journal again.
pub(crate) async fn replay(
    tx: &mut Transaction,
    tenant: &str,
    change: &JournalDoNotCall,
) -> Result<(), Error> {
    if change.is_removed {
        let number = match change.number.as_str() {
            "" => find_by_hash(tx, tenant, &change.number_hash).await?,
            number => Some(number.to_owned()),
        };
        if let Some(number) = number {
            delete(tx, tenant, &number).await?;
        }
    }
    if change.is_removed || change.number.is_empty() {
        return store_hash(tx, tenant, change).await;
    }

    let entry = DoNotCallEntry {
        number: change.number.clone(),
        source: change.source.clone(),
        reason: change.reason.clone(),
        added_by: change.added_by.clone(),
        added_at_ms: change.at_ms,
    };
    insert(tx, tenant, &[&entry]).await.map(drop)
}

/// Inserts entries, and returns how many were new.
async fn insert(
    tx: &mut Transaction,
    tenant: &str,
    entries: &[&DoNotCallEntry],
) -> Result<usize, Error> {
    let rows = entries.iter().map(|entry| {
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

async fn delete(tx: &mut Transaction, tenant: &str, number: &str) -> Result<(), Error> {
    let sql = "DELETE FROM stored_do_not_call WHERE tenant = $1 AND number = $2";
    tx.execute(sql, &[tenant.into(), number.into()]).await.map(drop)
}

async fn store_hash(
    tx: &mut Transaction,
    tenant: &str,
    change: &JournalDoNotCall,
) -> Result<(), Error> {
    let sql = "INSERT INTO do_not_call_hashes (tenant, number_hash, is_listed, changed_at)
        VALUES ($1, $2, $3, $4) ON CONFLICT (tenant, number_hash)
        DO UPDATE SET is_listed = excluded.is_listed, changed_at = excluded.changed_at";
    let hash = to_hex(&change.number_hash);
    let params =
        [tenant.into(), hash.into(), (!change.is_removed).into(), Value::Time(change.at_ms)];
    tx.execute(sql, &params).await.map(drop)
}

/// Returns the rows of `do_not_call_hashes` that these numbers have, by number.
async fn hashed_changes(
    tx: &mut Transaction,
    tenant: &str,
    numbers: &[&str],
) -> Result<HashMap<String, HashedChange>, Error> {
    let Some(hasher) = tx.number_hasher(tenant).filter(|_| tx.has_number_hashes(tenant)) else {
        return Ok(HashMap::new());
    };
    let key =
        |number: &&str| vec![tenant.into(), to_hex(&hasher.hash(number)).into(), (*number).into()];
    let keys = numbers.iter().map(key).collect();
    let sql = "SELECT $3 AS number, is_listed, changed_at FROM do_not_call_hashes
        WHERE tenant = $1 AND number_hash = $2";
    let rows = tx.query_each(sql, keys).await?;
    let changes = rows.iter().map(|row| {
        (row.text(0).to_owned(), HashedChange { is_listed: row.bool(1), changed_ms: row.time(2) })
    });
    Ok(changes.collect())
}

/// Returns the listed number that has a hash. It reads the whole list.
async fn find_by_hash(
    tx: &mut Transaction,
    tenant: &str,
    hash: &[u8],
) -> Result<Option<String>, Error> {
    let Some(hasher) = tx.number_hasher(tenant) else { return Ok(None) };
    let sql = format!(
        "SELECT number FROM stored_do_not_call WHERE tenant = $1 AND number > $2
         ORDER BY number LIMIT {PAGE_ROWS}"
    );
    let mut after = String::new();
    loop {
        let rows = tx.query(&sql, &[tenant.into(), after.into()]).await?;
        if let Some(found) = rows.iter().find(|row| hasher.hash(row.text(0)) == hash) {
            return Ok(Some(found.text(0).to_owned()));
        }
        let Some(last) = rows.last() else { return Ok(None) };
        after = last.text(0).to_owned();
    }
}
