//! Imports one batch of contacts.

use std::collections::{BTreeSet, HashMap};

use api_types::v1::{
    CampaignTask, ContactImportRow, ImportCampaignContactsRequest, ListImportError,
    ListImportResult, campaign_refusal::Cause, journal_total,
};

use super::{
    Failure,
    campaign_row::CampaignState,
    check_batch_size,
    contact_row::Contact,
    document_of, tenant_of, time_zones,
    validation::{row_error, row_number, to_contact},
    working_set::WorkingSet,
};
use crate::{Database, Transaction, columns::number_key, do_not_call};

/// The maximum number of contacts that are ever added to one campaign.
pub(super) const CONTACTS_MAX: i64 = 10_000_000;
/// The maximum number of distinct `zones` in a campaign. Each costs a lookup in every lease.
pub(super) const ZONE_LISTS_MAX: usize = 1_000;
/// A row with more numbers than this is rejected whole, which limits the warnings in a response.
const CHECKED_NUMBERS_MAX: usize = 20;

pub(super) async fn run(
    db: &Database,
    task: &CampaignTask,
    request: &ImportCampaignContactsRequest,
) -> Result<ListImportResult, Failure> {
    document_of(task, &request.name)?;
    check_batch_size(request.contacts.len())?;
    let (mut result, mut valid) = (ListImportResult::default(), Vec::new());
    for (index, imported) in request.contacts.iter().enumerate() {
        let row = row_number(imported.row, index);
        match with_valid_numbers(row, imported, task) {
            Ok((contact, warnings)) => {
                valid.push((row, with_area_code_zones(contact)));
                result.warnings.extend(warnings);
            }
            Err(error) => result.errors.push(error),
        }
    }
    let mut tx = db.begin_for(tenant_of(task)).await?;
    let stored = store(&mut tx, task, request, valid, &mut result).await;
    tx.finish(stored).await?;
    result.errors.sort_by_key(|error| error.row);
    Ok(result)
}

/// Converts a row to a contact that has only its valid numbers, and says why the others are not.
fn with_valid_numbers(
    row: u32,
    imported: &ContactImportRow,
    task: &CampaignTask,
) -> Result<(Contact, Vec<ListImportError>), ListImportError> {
    let convert =
        |imported: &ContactImportRow| to_contact(row, imported, task.country.as_ref(), task.now_ms);
    let error = match convert(imported) {
        Ok(contact) => return Ok((contact, Vec::new())),
        Err(error) if imported.numbers.len() > CHECKED_NUMBERS_MAX => return Err(error),
        Err(error) => error,
    };

    let (mut numbers, mut warnings) = (Vec::new(), Vec::new());
    for number in imported.numbers.iter().filter(|number| !number.trim().is_empty()) {
        let alone =
            ContactImportRow { numbers: vec![number.clone()], ..ContactImportRow::default() };
        match convert(&alone) {
            Ok(_) => numbers.push(number.clone()),
            Err(warning) => warnings.push(warning),
        }
    }
    if numbers.is_empty() {
        return Err(error);
    }
    Ok((convert(&ContactImportRow { numbers, ..imported.clone() })?, warnings))
}

/// Adds the time zones of the area codes to a contact that was imported with several time zones.
/// Such a list is only a guess at where the person is, as from VICIdial's UTC offset.
fn with_area_code_zones(mut contact: Contact) -> Contact {
    if !contact.zones.starts_with('+') && contact.zones.contains(' ') {
        let mut zones: BTreeSet<&str> = contact.zones.split(' ').collect();
        for number in &contact.numbers {
            zones.extend(time_zones::of_number(number).collect::<Vec<&str>>());
        }
        contact.zones = Vec::from_iter(zones).join(" ");
    }
    contact
}

/// Adds the contacts whose numbers are new and not on the do-not-call list, and reports the others.
async fn store(
    tx: &mut Transaction,
    task: &CampaignTask,
    request: &ImportCampaignContactsRequest,
    valid: Vec<(u32, Contact)>,
    result: &mut ListImportResult,
) -> Result<(), Failure> {
    let tenant = tenant_of(task);
    // New contacts would get the IDs of lost ones, whose records are still to come.
    if tx.awaited_records(tenant).is_some() {
        let message = "the campaign attempts that the history database has lost are being restored; \
            try again in a few seconds";
        return Err(Failure::Refused(Cause::FailedPrecondition, message.into()));
    }
    let mut set = WorkingSet::load(tx, tenant).await?;
    let campaign = set.confirm(tx, document_of(task, &request.name)?, task).await?;
    let mut numbers = Vec::new();
    for (_, contact) in &valid {
        numbers.extend(contact.numbers.iter().map(String::as_str));
    }
    let existing = Contact::ids_by_number(tx, campaign.id, &numbers).await?;
    let purpose = campaign.document.purpose();
    let listed = do_not_call::scopes::blocked_among(tx, tenant, &numbers, purpose).await?;
    let mut zones = BTreeSet::from_iter(Contact::zone_lists(tx, campaign.id).await?);

    let (mut rows_by_number, mut contacts) = (HashMap::<i64, u32>::new(), Vec::<Contact>::new());
    for (row, mut contact) in valid {
        let duplicate = contact.numbers.iter().find_map(|number| {
            let key = number_key(number);
            match rows_by_number.get(&key) {
                Some(first) => Some(format!("{number} is also in row {first}")),
                None => existing.get(&key).map(|_| format!("{number} is already in the campaign")),
            }
        });
        if let Some(message) = duplicate {
            result.duplicates += 1;
            result.errors.push(row_error(row, "duplicate", message));
        } else if let Some(number) = contact.numbers.iter().find(|it| listed.contains(*it)) {
            let message = format!("{number} is on the do-not-call list");
            result.errors.push(row_error(row, "do-not-call", message));
        } else if zones.len() >= ZONE_LISTS_MAX && !zones.contains(&contact.zones) {
            let message =
                format!("a campaign can have at most {ZONE_LISTS_MAX} combinations of time zones");
            result.errors.push(row_error(row, "invalid", message));
        } else {
            rows_by_number.extend(contact.numbers.iter().map(|it| (number_key(it), row)));
            zones.insert(contact.zones.clone());
            contact.key = (campaign.id, campaign.last_contact_id + contacts.len() as i64 + 1);
            contacts.push(contact);
        }
    }
    result.added = contacts.len() as u32;
    let last_contact_id = campaign.last_contact_id + contacts.len() as i64;
    if last_contact_id > CONTACTS_MAX {
        let message =
            format!("a campaign can have at most {CONTACTS_MAX} contacts; create another campaign");
        return Err(Failure::Refused(Cause::FailedPrecondition, message));
    }
    if request.dry_run || contacts.is_empty() {
        return Ok(());
    }
    Contact::insert(tx, tenant, &contacts).await?;
    tx.count(tenant, journal_total::Kind::ImportedContacts, &campaign.name, contacts.len());
    set.campaigns.current.entry(campaign.id).and_modify(|it| it.last_contact_id = last_contact_id);
    // A new list is not dialled until somebody starts the campaign.
    if campaign.state == CampaignState::Finished {
        set.set_state(campaign.id, CampaignState::Stopped, "", task.now_ms);
    }
    Ok(set.save(tx, &task.subscriptions).await?)
}
