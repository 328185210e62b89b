//! The requests with which users add, list and remove do-not-call entries.

use std::collections::BTreeMap;

use api_types::{
    TenantName,
    v1::{
        AddDoNotCallRequest, CampaignTask, DoNotCallEntry, DoNotCallList, ListDoNotCallRequest,
        ListImportResult, RemoveRegistryNumbersReply, RemoveRegistryNumbersRequest,
        campaign_refusal::Cause,
    },
};

use super::{
    Failure, check_batch_size, invalid,
    listings::{invalid_token, page_size},
    tenant_of,
    validation::{row_error, row_number, to_e164},
};
use crate::{Database, do_not_call};

const REASON_CHARS_MAX: usize = 200;

/// Adds numbers. Returns the result, and the valid numbers unless the request is a dry run.
pub(super) async fn add(
    db: &Database,
    task: &CampaignTask,
    request: &AddDoNotCallRequest,
) -> Result<(ListImportResult, Vec<String>), Failure> {
    check_batch_size(request.entries.len())?;
    let (mut result, mut entries) = (ListImportResult::default(), BTreeMap::new());
    // The first row of a number counts, and a row from the registry is the weakest.
    let mut rows: Vec<_> = request.entries.iter().enumerate().collect();
    rows.sort_by_key(|(_, row)| (row.from_registry, row.marketing_only));
    for (index, row) in rows {
        match to_e164(row.number.trim(), task.country.as_ref()) {
            Ok(number) => {
                // A long reason is cut, because it must not keep a number off the list.
                entries.entry(number.clone()).or_insert_with(|| DoNotCallEntry {
                    number,
                    source: match (row.from_registry, row.marketing_only) {
                        (true, _) => do_not_call::registry::SOURCE,
                        (false, true) => do_not_call::scopes::MARKETING_SOURCE,
                        (false, false) => "user",
                    }
                    .into(),
                    reason: row.reason.chars().take(REASON_CHARS_MAX).collect(),
                    added_by: task.user.clone(),
                    added_at_ms: task.now_ms,
                });
            }
            Err(message) => {
                result.errors.push(row_error(row_number(row.row, index), "invalid", message));
            }
        }
    }
    let (mut numbers, mut entries): (Vec<String>, Vec<DoNotCallEntry>) =
        entries.into_iter().unzip();
    let mut tx = db.begin_for(tenant_of(task)).await?;
    // A worker of the previous release would not note a later opt-out in a registry's entry.
    if !tx.has_journal(tenant_of(task)) {
        entries.iter_mut().for_each(|entry| "user".clone_into(&mut entry.source));
    }
    let added = do_not_call::add_or_import(&mut tx, tenant_of(task), &entries).await?;
    if request.dry_run {
        tx.rollback().await?;
        numbers.clear();
    } else {
        tx.commit().await?;
    }
    result.errors.sort_by_key(|error| error.row);
    result.added = added as u32;
    result.duplicates = (request.entries.len() - result.errors.len() - added) as u32;
    Ok((result, numbers))
}

pub(super) async fn remove_registry_numbers(
    db: &Database,
    task: &CampaignTask,
    request: &RemoveRegistryNumbersRequest,
) -> Result<RemoveRegistryNumbersReply, Failure> {
    check_batch_size(request.numbers.len())?;
    let numbers =
        request.numbers.iter().map(|number| to_e164(number.trim(), task.country.as_ref()));
    let numbers = numbers.collect::<Result<_, _>>().map_err(invalid)?;

    let mut tx = db.begin_for(tenant_of(task)).await?;
    let reply = do_not_call::registry::remove(&mut tx, tenant_of(task), &numbers).await?;
    if request.dry_run {
        tx.rollback().await?;
    } else {
        tx.commit().await?;
    }
    Ok(reply)
}

pub(super) async fn list(
    db: &Database,
    task: &CampaignTask,
    request: &ListDoNotCallRequest,
) -> Result<DoNotCallList, Failure> {
    let (comparison, number) = match (request.number.as_str(), request.page_token.as_str()) {
        ("", "") => (">", String::new()),
        ("", token) => (">", format!("+{}", token.parse::<u64>().map_err(|_| invalid_token())?)),
        (number, _) => ("=", to_e164(number, task.country.as_ref()).map_err(invalid)?),
    };
    let size = page_size(request.page_size);
    let sql = format!(
        "SELECT @columns FROM stored_do_not_call WHERE tenant = $1 AND number {comparison} $2
         ORDER BY number LIMIT {}",
        size + 1
    );
    let params = [tenant_of(task).into(), number.as_str().into()];
    let mut entries: Vec<DoNotCallEntry> = db.fetch_all(&sql, &params).await?;
    let has_more = entries.len() > size;
    entries.truncate(size);
    if entries.is_empty() && !request.number.is_empty() {
        entries.extend(hashed_entry(db, tenant_of(task), number).await?);
    }
    let last = entries.last().filter(|_| has_more);
    let next_page_token = last.map_or("", |it| it.number.trim_start_matches('+')).to_owned();
    Ok(DoNotCallList { entries, next_page_token })
}

pub(super) async fn remove(
    db: &Database,
    task: &CampaignTask,
    written: &str,
) -> Result<(), Failure> {
    let number = to_e164(written, task.country.as_ref()).map_err(invalid)?;
    let mut tx = db.begin_for(tenant_of(task)).await?;
    let was_listed = do_not_call::remove(&mut tx, tenant_of(task), &number, task.now_ms).await?;
    tx.commit().await?;
    if !was_listed {
        let message = format!("{number} is not on the do-not-call list");
        return Err(Failure::Refused(Cause::NotFound, message));
    }
    Ok(())
}

/// Returns an entry for a number that is listed only by its hash.
async fn hashed_entry(
    db: &Database,
    tenant: TenantName<&str>,
    number: String,
) -> Result<Option<DoNotCallEntry>, Failure> {
    let mut tx = db.begin_for(tenant).await?;
    let added_ms = do_not_call::hashed_entry_time(&mut tx, tenant, &number).await?;
    tx.rollback().await?;
    Ok(added_ms.map(|added_at_ms| DoNotCallEntry {
        number,
        source: "user".into(),
        reason: "the details were erased".into(),
        added_by: String::new(),
        added_at_ms,
    }))
}
