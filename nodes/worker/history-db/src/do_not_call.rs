//! The do-not-call (DNC) list of each tenant. Neither retention nor `cordctl forget` removes entries.
//!
//! Numbers are in E.164 format. Single changes go to the journal. If a rewind loses an entry whose
//! number has since been erased, the journal has only the number's hash, so the entry continues in
//! `do_not_call_hashes`.

pub(crate) mod campaign_contacts;
pub(crate) mod registry;
pub(crate) mod scopes;

use std::collections::{BTreeMap, HashMap, HashSet};

use api_types::{
    TenantName,
    v1::{DoNotCallEntry, JournalDoNotCall, journal_change::Kind, journal_total},
};

use crate::{
    Error, Transaction, Value, columns,
    row::{self, Time},
    value::to_hex,
};

/// The source of an entry that a person has asked for in a text message.
pub const SMS_SOURCE: &str = "sms";
/// The source of an entry for a number that has rejected a call with 607 Unwanted.
pub(crate) const UNWANTED_SOURCE: &str = "unwanted";
/// The source of an entry whose contact has opted out on another number.
const CONTACT_SOURCE: &str = "contact";
/// The same source for an SMS opt-out, which START from that other number lifts.
const SMS_CONTACT_SOURCE: &str = "sms-contact";
/// A request with more entries is an import, which the journal only counts.
const SINGLE_ENTRIES_MAX: usize = 100;
/// The number of entries that one statement reads when a number is sought by its hash.
const PAGE_ROWS: usize = 20_000;

/// The result of [`lift_sms_opt_out`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum LiftOutcome {
    /// The opt-out was lifted, and the number is no longer listed.
    Lifted,
    /// The number was not listed.
    NotListed,
    /// The number stays listed, because something else has asked for that too.
    StillListed,
}

sql_row! {
    impl DoNotCallEntry: Encode {
        number: String as Name,
        source: String as Name,
        reason: String as OrDefault<Text>,
        added_by: String as OrDefault<Name>,
        added_at_ms: u64 as Time = "added_at",
    }
}

/// What [`insert`] has changed.
struct Inserted {
    added: usize,
    /// The existing SMS opt-outs that another request has confirmed.
    confirmed: usize,
}

sql_row! {
    /// A row of `do_not_call_hashes`, with the number that has its hash.
    struct HashedChange {
        number: String = "$3",
        is_listed: bool,
        changed_ms: u64 as Time = "changed_at",
    }
}

/// Adds entries, and returns how many were new. A number that is already listed keeps its entry.
/// The other numbers of each contact that has opted out are listed too, but not counted.
#[async_macros::boxed]
pub async fn add(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entries: &[DoNotCallEntry],
) -> Result<usize, Error> {
    let mut entries = without_outdated(tx, tenant, entries).await?;
    if !tx.has_journal_tables() {
        // The previous release applies 607 Unwanted only to the campaign that received it.
        entries.retain(|entry| entry.source != UNWANTED_SOURCE);
        return insert_and_record(tx, tenant, &entries).await;
    }
    let count = insert_and_record(tx, tenant, &entries).await?;

    // These sources speak for one number, and not for a person.
    entries.retain(|it| it.source != UNWANTED_SOURCE && !scopes::covers_only_marketing(&it.source));
    let mut others = Vec::new();
    for entry in entries {
        // If START cannot lift the opt-out itself, it must not lift the other numbers either.
        let can_be_lifted =
            entry.source == SMS_SOURCE && has_only_sms_opt_outs(tx, tenant, &entry.number).await?;
        let source = if can_be_lifted { SMS_CONTACT_SOURCE } else { CONTACT_SOURCE };
        for (number, campaign) in
            campaign_contacts::other_numbers(tx, tenant, &entry.number).await?
        {
            others.push(DoNotCallEntry {
                number,
                source: source.to_owned(),
                reason: contact_reason(&campaign),
                added_by: entry.added_by.clone(),
                added_at_ms: entry.added_at_ms,
            });
        }
    }
    let others = without_outdated(tx, tenant, &others).await?;
    insert_and_record(tx, tenant, &others).await?;
    Ok(count)
}

fn contact_reason(campaign: &str) -> String {
    format!("the contact in campaign {campaign} opted out on another number")
}

/// Leaves out the entries whose numbers have changed since. After a rewind, the record of an opt-out
/// arrives again, and must not undo a later change.
async fn without_outdated<'a>(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entries: &'a [DoNotCallEntry],
) -> Result<Vec<&'a DoNotCallEntry>, Error> {
    let numbers: Vec<&str> = entries.iter().map(|entry| entry.number.as_str()).collect();
    let hashed = hashed_changes(tx, tenant, &numbers).await?;
    let is_newer = |entry: &&DoNotCallEntry| {
        !entry.number.is_empty()
            && hashed.get(&entry.number).is_none_or(|change| change.changed_ms < entry.added_at_ms)
    };
    Ok(entries.iter().filter(is_newer).collect())
}

/// Inserts entries, adds them to the journal, and returns how many were new.
async fn insert_and_record(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entries: &[&DoNotCallEntry],
) -> Result<usize, Error> {
    let count = insert(tx, tenant, entries).await?.added;
    mark_open_attempts(tx, tenant, entries).await?;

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
    tenant: TenantName<&str>,
    entries: &[DoNotCallEntry],
) -> Result<usize, Error> {
    if entries.len() <= SINGLE_ENTRIES_MAX {
        return add(tx, tenant, entries).await;
    }
    let entries = Vec::from_iter(entries);
    let Inserted { added, confirmed } = insert(tx, tenant, &entries).await?;
    mark_open_attempts(tx, tenant, &entries).await?;
    tx.count(tenant, journal_total::Kind::ImportedDoNotCall, "", added + confirmed);
    Ok(added)
}

async fn mark_open_attempts(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entries: &[&DoNotCallEntry],
) -> Result<(), Error> {
    if entries.is_empty() || !tx.has_journal_tables() {
        return Ok(());
    }
    let numbers: HashSet<&str> = entries.iter().map(|entry| entry.number.as_str()).collect();
    campaign_contacts::mark_open_attempts(tx, tenant, &numbers).await
}

/// Lifts a person's own SMS opt-out, because they sent START at `at_ms`. The entries that the
/// opt-out made for their other numbers are lifted with it. While another number of the contact has
/// its own SMS opt-out, they all stay listed as `sms-contact`.
///
/// The entry stays if an import, a user, a flow or a disposition has also asked for it, before or
/// after the opt-out, or if the person has opted out again since `at_ms`. It also stays if it was
/// made before schema version 2 or is known only by its hash, because its other sources are unknown.
#[async_macros::boxed]
pub async fn lift_sms_opt_out(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    number: &str,
    at_ms: u64,
) -> Result<LiftOutcome, Error> {
    let is_lifted = tx.has_journal_tables() && lift_contact(tx, tenant, number, at_ms).await?;
    Ok(match contains(tx, tenant, number).await? {
        true => LiftOutcome::StillListed,
        false if is_lifted => LiftOutcome::Lifted,
        false => LiftOutcome::NotListed,
    })
}

async fn lift_contact(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    number: &str,
    at_ms: u64,
) -> Result<bool, Error> {
    if !lift(tx, tenant, number, SMS_SOURCE, at_ms).await? {
        return Ok(false);
    }
    if let Some(entry) = remaining_contact_entry(tx, tenant, number).await? {
        insert_and_record(tx, tenant, &[&entry]).await?;
    }
    for other in campaign_contacts::other_numbers(tx, tenant, number).await?.keys() {
        if remaining_contact_entry(tx, tenant, other).await?.is_none() {
            lift(tx, tenant, other, SMS_CONTACT_SOURCE, at_ms).await?;
        }
    }
    Ok(true)
}

/// Returns the `sms-contact` entry that a number needs if another number of its contact has an SMS
/// opt-out.
async fn remaining_contact_entry(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    number: &str,
) -> Result<Option<DoNotCallEntry>, Error> {
    let sql = "SELECT added_at FROM stored_do_not_call
        WHERE tenant = $1 AND number = $2 AND source = $3";
    for (other, campaign) in campaign_contacts::other_numbers(tx, tenant, number).await? {
        let key = [tenant.into(), other.into(), SMS_SOURCE.into()];
        if let Some(Time(added_at_ms)) = tx.fetch_optional(sql, &key).await? {
            return Ok(Some(DoNotCallEntry {
                number: number.to_owned(),
                source: SMS_CONTACT_SOURCE.to_owned(),
                reason: contact_reason(&campaign),
                added_by: String::new(),
                added_at_ms,
            }));
        }
    }
    Ok(None)
}

/// Returns true if only SMS opt-outs have asked for a number's entry.
async fn has_only_sms_opt_outs(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    number: &str,
) -> Result<bool, Error> {
    let sql = "SELECT 1 FROM stored_do_not_call
        WHERE tenant = $1 AND number = $2 AND sms_opt_out_at IS NOT NULL";
    Ok(!tx.query(sql, &[tenant.into(), number.into()]).await?.is_empty())
}

/// Deletes an entry from `source` that only SMS opt-outs have asked for, unless the latest of them
/// is after `at_ms`. Returns true if it was deleted.
async fn lift(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    number: &str,
    source: &str,
    at_ms: u64,
) -> Result<bool, Error> {
    let sql = "DELETE FROM stored_do_not_call
        WHERE tenant = $1 AND number = $2 AND source = $3 AND sms_opt_out_at <= $4";
    let params = [tenant.into(), number.into(), source.into(), Value::Time(at_ms)];
    let is_deleted = tx.execute(sql, &params).await? > 0;
    if let Some(hasher) = tx.number_hasher(tenant).filter(|_| is_deleted) {
        let removal = JournalDoNotCall {
            number: number.to_owned(),
            number_hash: hasher.hash(number),
            is_removed: true,
            source: source.to_owned(),
            at_ms,
            ..JournalDoNotCall::default()
        };
        tx.record(tenant, Kind::DoNotCall(removal));
    }
    Ok(is_deleted)
}

fn is_sms_source(source: &str) -> bool {
    source == SMS_SOURCE || source == SMS_CONTACT_SOURCE
}

/// Removes a number, and returns whether it was listed.
pub(crate) async fn remove(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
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
#[async_macros::boxed]
pub async fn contains(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    number: &str,
) -> Result<bool, Error> {
    Ok(!listed_among(tx, tenant, &[number]).await?.is_empty())
}

/// Returns those of the numbers that are listed.
#[async_macros::boxed]
pub async fn listed_among(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    numbers: &[&str],
) -> Result<HashSet<String>, Error> {
    let keys = numbers.iter().map(|number| vec![tenant.into(), (*number).into()]).collect();
    let sql = "SELECT number FROM stored_do_not_call WHERE tenant = $1 AND number = $2";
    let mut listed = HashSet::from_iter(tx.fetch_each(sql, keys).await?);

    let hashed = hashed_changes(tx, tenant, numbers).await?.into_iter();
    listed.extend(hashed.filter(|(_, change)| change.is_listed).map(|(number, _)| number));
    Ok(listed)
}

/// Returns when a number that is listed only by its hash was added.
pub(crate) async fn hashed_entry_time(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    number: &str,
) -> Result<Option<u64>, Error> {
    let change = hashed_changes(tx, tenant, &[number]).await?.remove(number);
    Ok(change.filter(|change| change.is_listed).map(|change| change.changed_ms))
}

/// Applies a change from the journal again.
pub(crate) async fn replay(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    change: &JournalDoNotCall,
) -> Result<(), Error> {
    if change.is_removed {
        let number = match change.number.as_str() {
            "" => find_by_hash(tx, tenant, &change.number_hash).await?,
            number => Some(number.to_owned()),
        };
        // START leaves no hash, which would suppress the late record of an opt-out in a call.
        if is_sms_source(&change.source) {
            let Some(number) = number else { return Ok(()) };
            return lift(tx, tenant, &number, &change.source, change.at_ms).await.map(drop);
        }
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

/// Inserts entries. A number that is listed keeps its entry, which notes the second request.
async fn insert(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    entries: &[&DoNotCallEntry],
) -> Result<Inserted, Error> {
    let has_opt_out_times = tx.has_journal_tables();
    let to_row = |entry: &DoNotCallEntry| {
        let mut row = row::encode(entry, [("tenant", tenant.into())]);
        if has_opt_out_times {
            let opt_out_at = is_sms_source(&entry.source).then_some(Value::Time(entry.added_at_ms));
            row.push(("sms_opt_out_at", opt_out_at.into()));
        }
        row
    };
    let rows = entries.iter().map(|entry| to_row(entry)).collect();
    let suffix = "ON CONFLICT DO NOTHING RETURNING 1";
    let added = tx.insert_returning::<i64>("stored_do_not_call", rows, suffix).await?.len();
    if added == entries.len() || !tx.has_journal_tables() {
        return Ok(Inserted { added, confirmed: 0 });
    }

    // One statement can update a row only once, so the requests for each number are merged.
    let mut merged: BTreeMap<String, DoNotCallEntry> = BTreeMap::new();
    for &entry in entries {
        let request =
            merged.entry(columns::stored_name(&entry.number)).or_insert_with(|| entry.clone());
        request.added_at_ms = request.added_at_ms.max(entry.added_at_ms);
        if request.source != entry.source {
            request.source.clear();
        }
    }
    let rows = merged.values().map(to_row).collect();
    // A number's own SMS opt-out replaces the `sms-contact` entry of another number's opt-out, but
    // not the other way round. Any other source makes the entry permanent.
    let is_own = format!(
        "excluded.source = '{SMS_SOURCE}' AND stored_do_not_call.source = '{SMS_CONTACT_SOURCE}'"
    );
    let replacements = ["source", "reason", "added_by"].map(|it| {
        format!("{it} = CASE WHEN {is_own} THEN excluded.{it} ELSE stored_do_not_call.{it} END")
    });
    let suffix = format!(
        "ON CONFLICT (tenant, number) DO UPDATE SET sms_opt_out_at = excluded.sms_opt_out_at, {}
         WHERE stored_do_not_call.sms_opt_out_at IS NOT NULL
            AND (excluded.sms_opt_out_at IS NULL OR ({is_own})
                OR (excluded.source = stored_do_not_call.source
                    AND excluded.sms_opt_out_at > stored_do_not_call.sms_opt_out_at))
         RETURNING 1",
        replacements.join(", ")
    );
    let confirmed = tx.insert_returning::<i64>("stored_do_not_call", rows, &suffix).await?.len();
    let replaced = registry::replace_entries(tx, tenant, entries).await?;
    Ok(Inserted { added, confirmed: confirmed + replaced })
}

async fn delete(tx: &mut Transaction, tenant: TenantName<&str>, number: &str) -> Result<(), Error> {
    let sql = "DELETE FROM stored_do_not_call WHERE tenant = $1 AND number = $2";
    tx.execute(sql, &[tenant.into(), number.into()]).await.map(drop)
}

async fn store_hash(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    change: &JournalDoNotCall,
) -> Result<(), Error> {
    let row = vec![
        ("tenant", tenant.into()),
        ("number_hash", to_hex(&change.number_hash).into()),
        ("is_listed", (!change.is_removed).into()),
        ("changed_at", Value::Time(change.at_ms)),
    ];
    tx.upsert("do_not_call_hashes", &["tenant", "number_hash"], &[], vec![row]).await
}

/// Returns the rows of `do_not_call_hashes` that these numbers have, by number.
async fn hashed_changes(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    numbers: &[&str],
) -> Result<HashMap<String, HashedChange>, Error> {
    let Some(hasher) = tx.number_hasher(tenant).filter(|_| tx.has_number_hashes(tenant)) else {
        return Ok(HashMap::new());
    };
    let key =
        |number: &&str| vec![tenant.into(), to_hex(&hasher.hash(number)).into(), (*number).into()];
    let keys = numbers.iter().map(key).collect();
    let sql = "SELECT @columns FROM do_not_call_hashes WHERE tenant = $1 AND number_hash = $2";
    let changes: Vec<HashedChange> = tx.fetch_each(sql, keys).await?;
    Ok(changes.into_iter().map(|change| (change.number.clone(), change)).collect())
}

/// Returns the listed number that has a hash. It reads the whole list.
async fn find_by_hash(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    hash: &[u8],
) -> Result<Option<String>, Error> {
    let Some(hasher) = tx.number_hasher(tenant) else { return Ok(None) };
    let sql = format!(
        "SELECT number FROM stored_do_not_call WHERE tenant = $1 AND number > $2
         ORDER BY number LIMIT {PAGE_ROWS}"
    );
    let mut after = String::new();
    loop {
        let mut page: Vec<String> = tx.fetch_all(&sql, &[tenant.into(), after.into()]).await?;
        if let Some(found) = page.iter().find(|number| hasher.hash(number) == hash) {
            return Ok(Some(found.clone()));
        }
        let Some(last) = page.pop() else { return Ok(None) };
        after = last;
    }
}
