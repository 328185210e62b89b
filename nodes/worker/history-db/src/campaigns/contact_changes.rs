//! Edits or removes one contact. The node then revokes the permits of the numbers that are returned.
//!
//! The journal has only hashes of the contact's former numbers. After a rewind, a contact whose
//! numbers or time zones had changed is therefore removed too, which is the only safe choice
//! (ADR 0095).

use std::collections::BTreeSet;

use api_types::{
    TenantName,
    v1::{
        CampaignContactInfo, CampaignTask, ContactImportRow, JournalContact, JournalContactRemoval,
        RemoveCampaignContactRequest, UpdateCampaignContactRequest, campaign_refusal::Cause,
        journal_change, journal_total,
    },
};

use super::{
    Failure,
    attempt_row::{Attempt, Stage},
    campaign_row::CampaignRow,
    cleanup::delete_contacts,
    contact_row::{Contact, ContactKey, ContactState},
    document_of,
    import::ZONE_LISTS_MAX,
    invalid, listings, tenant_of, time_zones,
    validation::to_contact,
};
use crate::{Database, Error, Transaction, Value, columns, do_not_call};

/// Returns the edited contact, and the numbers whose permits must be revoked.
pub(super) async fn update(
    db: &Database,
    task: &CampaignTask,
    request: &UpdateCampaignContactRequest,
) -> Result<(CampaignContactInfo, Vec<String>), Failure> {
    let mut tx = db.begin_for(tenant_of(task)).await?;
    let result = store_update(&mut tx, task, request).await;
    let (key, revoked) = tx.finish(result).await?;
    let contact = listings::contact(db, key).await?.ok_or_else(|| not_found(&request.name))?;
    Ok((contact, revoked))
}

/// Returns the numbers whose permits must be revoked.
pub(super) async fn remove(
    db: &Database,
    task: &CampaignTask,
    request: &RemoveCampaignContactRequest,
) -> Result<Vec<String>, Failure> {
    let mut tx = db.begin_for(tenant_of(task)).await?;
    let result = store_removal(&mut tx, task, request).await;
    tx.finish(result).await
}

/// Removes a contact again after a rewind.
pub(crate) async fn replay_contact_removal(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    removal: &JournalContactRemoval,
    at_ms: u64,
) -> Result<(), Error> {
    let (Some(named), Some(hasher)) = (&removal.contact, tx.number_hasher(tenant)) else {
        return Ok(());
    };
    let campaigns = CampaignRow::load_all(tx, tenant).await?;
    let Some(campaign) = campaigns.iter().find(|it| it.name == named.campaign) else {
        return Ok(());
    };

    let key = (campaign.id, named.contact.cast_signed());
    let stored = Contact::load(tx, [key].into()).await?;
    let mut numbers = stored.iter().flat_map(|contact| &contact.numbers);
    if numbers.any(|number| removal.number_hashes.contains(&hasher.hash(number))) {
        withdraw_attempts(tx, tenant, key, &[], at_ms).await?;
        delete_contacts(tx, &[key]).await?;
    } else if !campaign.document.return_abandoned.is_empty() {
        // The record of the abandoned call is stored again, and adds the contact under another ID.
        let reason = format!(
            "campaign {} may have a return call again that was removed or edited; check its contacts",
            campaign.name
        );
        tx.suspend(tenant, reason);
    }
    Ok(())
}

async fn store_update(
    tx: &mut Transaction,
    task: &CampaignTask,
    request: &UpdateCampaignContactRequest,
) -> Result<(ContactKey, Vec<String>), Failure> {
    let tenant = tenant_of(task);
    let key = contact_key(tx, task, &request.name, request.contact_id).await?;
    let old =
        Contact::load(tx, [key].into()).await?.pop().ok_or_else(|| not_found(&request.name))?;
    let new = edited(&old, task, request)?;
    check_zones(tx, &new).await?;

    let removed = old.numbers.iter().filter(|number| !new.numbers.contains(number));
    let mut revoked: BTreeSet<String> = removed.cloned().collect();
    let changes_numbers = !revoked.is_empty() || new.numbers.len() != old.numbers.len();
    if changes_numbers {
        check_numbers(tx, tenant, &old, &new).await?;
    }
    // Resolving the time zones that an earlier release stored does not change them.
    if changes_numbers || new.zones != time_zones::of_contact(&old.zones, &old.numbers) {
        record_removal(tx, tenant, &request.name, &old, true);
    }
    // A permit was issued for the calling hours of the former time zones.
    let kept: &[String] = if new.zones == old.zones { &new.numbers } else { &[] };
    revoked.extend(withdraw_attempts(tx, tenant, key, kept, task.now_ms).await?);

    delete_contacts(tx, &[key]).await?;
    Contact::insert(tx, tenant, &[new]).await?;
    tx.count(tenant, journal_total::Kind::ContactEdits, &request.name, 1);
    Ok((key, revoked.into_iter().collect()))
}

async fn store_removal(
    tx: &mut Transaction,
    task: &CampaignTask,
    request: &RemoveCampaignContactRequest,
) -> Result<Vec<String>, Failure> {
    let tenant = tenant_of(task);
    let key = contact_key(tx, task, &request.name, request.contact_id).await?;
    let mut revoked = withdraw_attempts(tx, tenant, key, &[], task.now_ms).await?;
    match Contact::load(tx, [key].into()).await?.pop() {
        Some(contact) => {
            delete_contacts(tx, &[key]).await?;
            record_removal(tx, tenant, &request.name, &contact, false);
            revoked.extend(contact.numbers);
        }
        None if revoked.is_empty() => return Err(not_found(&request.name)),
        // The request is repeated, perhaps because its revocation failed.
        None => {}
    }
    Ok(revoked.into_iter().collect())
}

/// Returns the key of a contact, if contacts can be changed now.
async fn contact_key(
    tx: &mut Transaction,
    task: &CampaignTask,
    campaign: &str,
    contact_id: u64,
) -> Result<ContactKey, Failure> {
    let tenant = tenant_of(task);
    document_of(task, campaign)?;
    if !tx.has_journal(tenant) {
        return Err(failed_precondition(
            "changing a contact requires cluster version 15; run `cordctl upgrade finish`",
        ));
    } else if tx.awaited_records(tenant).is_some() {
        return Err(failed_precondition(
            "the campaign attempts that the history database has lost are being restored; try \
             again in a few seconds",
        ));
    }
    let campaigns = CampaignRow::load_all(tx, tenant).await?;
    let row = campaigns.iter().find(|it| it.name == campaign).ok_or_else(|| not_found(campaign))?;
    Ok((row.id, contact_id.cast_signed()))
}

/// Applies a request to a contact, with the validation of an import.
fn edited(
    old: &Contact,
    task: &CampaignTask,
    request: &UpdateCampaignContactRequest,
) -> Result<Contact, Failure> {
    let mut data = old.data();
    for (name, value) in &request.data {
        match value.as_str() {
            "" => data.remove(name),
            _ => data.insert(name.clone(), value.clone()),
        };
    }
    let imported_zones = if old.zones.starts_with('+') { "" } else { &old.zones };
    // The web application sends the time zone even if the user has not changed it.
    let changed_zones = request.time_zone.as_deref().filter(|zones| *zones != imported_zones);
    let row = ContactImportRow {
        row: 1,
        numbers: if request.numbers.is_empty() { &old.numbers } else { &request.numbers }.clone(),
        name: request.contact_name.as_deref().unwrap_or(&old.name).to_owned(),
        time_zone: changed_zones.unwrap_or_default().to_owned(),
        data: data.into_iter().collect(),
    };
    let valid = to_contact(1, &row, task.country.as_ref(), task.now_ms);
    let Contact { name, numbers, zones, data, .. } =
        valid.map_err(|error| invalid(error.message))?;
    let keeps_zones = changed_zones.is_none() && !imported_zones.is_empty();
    let zones = if keeps_zones { with_zones_of_new_numbers(old, &numbers) } else { zones };

    // Both fields refer to the positions of numbers.
    let mut new = Contact { name, numbers, zones, data, ..old.clone() };
    if new.numbers != old.numbers {
        new.next_number = 0;
        new.invalid_numbers = 0;
        for (position, number) in new.numbers.iter().enumerate() {
            let former = old.numbers.iter().position(|it| it == number);
            let is_invalid = former.is_some_and(|former| old.invalid_numbers & (1 << former) != 0);
            new.invalid_numbers |= i64::from(is_invalid) << position;
        }
    }
    Ok(new)
}

/// Returns a contact's imported time zones together with those of the numbers that an edit adds.
fn with_zones_of_new_numbers(old: &Contact, numbers: &[String]) -> String {
    let imported = time_zones::of_contact(&old.zones, &old.numbers);
    let mut zones: BTreeSet<String> = imported.split(' ').map(str::to_owned).collect();
    for number in numbers.iter().filter(|number| !old.numbers.contains(number)) {
        let own = time_zones::of_contact("", std::slice::from_ref(number));
        let country = own.split(' ').next().unwrap_or_default();
        let is_same_country = old.numbers.iter().any(|it| it.starts_with(country));
        // A toll-free number, for example, does not suggest that the person is elsewhere.
        if !is_same_country || time_zones::of_number(number).next().is_some() {
            zones.extend(time_zones::to_check(&own, "", "").into_iter().map(str::to_owned));
        }
    }
    Vec::from_iter(zones).join(" ")
}

/// Refuses numbers that an import would refuse, and a change that would evade an opt-out.
async fn check_numbers(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    old: &Contact,
    new: &Contact,
) -> Result<(), Failure> {
    let all: Vec<&str> = old.numbers.iter().chain(&new.numbers).map(String::as_str).collect();
    let listed = do_not_call::listed_among(tx, tenant, &all).await?;
    if old.state == ContactState::DoNotCall || old.numbers.iter().any(|it| listed.contains(it)) {
        return Err(failed_precondition(
            "the contact is on the do-not-call list, so its numbers cannot be changed",
        ));
    } else if !listed.is_empty() {
        return Err(failed_precondition("a new number is on the do-not-call list; leave it out"));
    }

    let owners = Contact::ids_by_number(tx, new.key.0, &all).await?;
    match owners.into_values().find(|id| *id != new.key.1) {
        Some(other) => Err(failed_precondition(&format!(
            "contact {other} of the campaign already has one of these numbers; remove it there first"
        ))),
        None => Ok(()),
    }
}

async fn check_zones(tx: &mut Transaction, contact: &Contact) -> Result<(), Failure> {
    let lists = Contact::zone_lists(tx, contact.key.0).await?;
    if lists.len() >= ZONE_LISTS_MAX && !lists.contains(&contact.zones) {
        return Err(invalid(format!(
            "a campaign can have at most {ZONE_LISTS_MAX} combinations of time zones"
        )));
    }
    Ok(())
}

/// Returns the numbers of a contact's unfinished attempts, except the `kept` ones, and takes their
/// text messages out of the outbox.
async fn withdraw_attempts(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    key: ContactKey,
    kept: &[String],
    now_ms: u64,
) -> Result<BTreeSet<String>, Error> {
    let mut attempts = Attempt::load_for_contacts(tx, [key].into()).await?;
    attempts.retain(|it| {
        it.stage != Stage::Ended && !it.number.is_empty() && !kept.contains(&it.number)
    });
    for attempt in attempts.iter().filter(|attempt| attempt.stage == Stage::Queued) {
        // The message counts as expired, so an edited contact returns to the list.
        let sql = "UPDATE sms_messages SET state = 'failed', variables = NULL, updated_at = $3,
                expires_at = $3, error = 'the contact was edited or removed'
            WHERE tenant = $1 AND attempt_id = $2 AND state IN ('new', 'queued')";
        let params = [tenant.into(), columns::call_id(attempt.id).into(), Value::Time(now_ms)];
        tx.execute(sql, &params).await?;
    }
    Ok(attempts.into_iter().map(|attempt| attempt.number).collect())
}

fn record_removal(
    tx: &mut Transaction,
    tenant: TenantName<&str>,
    campaign: &str,
    old: &Contact,
    is_edit: bool,
) {
    let Some(hasher) = tx.number_hasher(tenant) else { return };
    let contact =
        JournalContact { campaign: campaign.to_owned(), contact: old.key.1.cast_unsigned() };
    let removal = JournalContactRemoval {
        contact: Some(contact),
        number_hashes: old.numbers.iter().map(|number| hasher.hash(number)).collect(),
        is_edit,
    };
    tx.record(tenant, journal_change::Kind::ContactRemoved(removal));
}

fn failed_precondition(message: &str) -> Failure {
    Failure::Refused(Cause::FailedPrecondition, message.to_owned())
}

fn not_found(campaign: &str) -> Failure {
    let message =
        format!("campaign {campaign} has no such contact; list its contacts to find the ID");
    Failure::Refused(Cause::NotFound, message)
}
